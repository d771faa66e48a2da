//! A member of a `$share` group leaves, and no message stays behind.

use std::cell::Cell;
use std::ops::Range;
use std::time::Duration;

use bridge_testkit::{
    ClientOptions, MessageCollector, Mosquitto, Postgres, Proxy, TestConfig, numbered, wait_for,
};
use serde_json::Value;
use tokio::process::Child;

use super::share_group::on_host;
use crate::fixture::{
    Bridge, BridgeBuilder, CommandOutput, TIMEOUT, assert_says, publish, take_down,
};

const ALLOWED: &str = "topic readwrite #\n";

/// Two brokers. The members reach the destination through a proxy, and the collector does not.
pub(super) struct Brokers {
    pub(super) source: Mosquitto,
    pub(super) destination: Mosquitto,
    pub(super) uplink: Proxy,
    pub(super) collector: MessageCollector,
}

impl Brokers {
    pub(super) async fn start() -> Self {
        let broker = || Mosquitto::builder().max_queued_messages(1_000_000).terse();
        let destination = broker().acl(ALLOWED).start().await;
        Self {
            source: broker().start().await,
            uplink: Proxy::start(destination.port()).await,
            collector: MessageCollector::start(destination.port(), "t/#").await,
            destination,
        }
    }

    pub(super) fn config(&self) -> TestConfig {
        TestConfig::between(self.source.url(), self.uplink.url()).topics(&["$share/group/t/#"])
    }

    async fn member(&self, number: usize) -> Bridge {
        member_of(&self.config(), number).start().await
    }

    pub(super) async fn publish(&self, numbers: Range<u64>) {
        publish(self.source.port(), numbers.map(|it| numbered("t", it, 64))).await;
    }

    /// Whether the source keeps a session for a member that does not run.
    async fn has_session(&self, number: usize) -> bool {
        self.keeps_session_of(&format!("member-{number}")).await
    }

    pub(super) async fn keeps_session_of(&self, client_id: &str) -> bool {
        let options = ClientOptions::new(client_id).manual_acks();
        let client = options.resumed(TIMEOUT).connect(self.source.port()).await;
        let client = client.unwrap();
        let is_present = client.connack().session_present;
        client.disconnect().await.unwrap();
        is_present
    }
}

/// A replica with a persistent session.
fn member_of(config: &TestConfig, number: usize) -> BridgeBuilder {
    let builder = Bridge::builder(config).replace("bridge-plant", &format!("member-{number}"));
    builder.replace("bridge-cloud", &format!("up-{number}"))
}

/// A replica with a shared queue, on the host `edge-<number>`. It drains no absent member.
pub(crate) async fn sharing(config: &TestConfig, database: &Postgres, number: usize) -> Bridge {
    let fields = format!("url: '{}', member_timeout: 1h", database.url());
    sharing_with(config, database, &fields, number).await
}

/// The same with these fields of `store.postgres`.
pub(super) async fn sharing_with(
    config: &TestConfig,
    database: &Postgres,
    fields: &str,
    number: usize,
) -> Bridge {
    let login = format!("password_file: '{}'", database.password_file().display());
    let config = (config.clone())
        .top(format!("store: {{ postgres: {{ {fields}, {login} }} }}"))
        .plant("session_mode: persistent")
        .plant("client_id_suffix: hostname")
        .plant("assert_stable_client_identity: true")
        .cloud("client_id_suffix: hostname");
    let host = format!("edge-{number}");
    let builder = Bridge::builder(&config).launched_by(&|file| on_host(&host, file));
    builder.start().await
}

/// Waits until `status` has these rows in its table of the replicas.
async fn until_replicas(member: &Bridge, rows: &[&str]) {
    wait_for(&format!("the status has {rows:?}"), TIMEOUT, async || {
        let status = member.run("status").await;
        let lines = status.lines().filter(|line| line.starts_with("  edge-"));
        let lines = lines.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
        (lines.collect::<Vec<_>>() == rows).then_some(())
    })
    .await;
}

/// Waits until the condition `member_away` is there, or is not.
pub(crate) async fn until_one_is_away(member: &Bridge, is_away: bool) {
    wait_for("`member_away` changes", 4 * TIMEOUT, async || {
        let count = member.metric("bridge_conditions", &[("type", "member_away")]);
        (count.await.unwrap_or(0) == u64::from(is_away)).then_some(())
    })
    .await;
}

/// Runs a command that has to be refused with these words.
async fn refuses(member: &Bridge, command: &str, words: &str) {
    let said = member.ask(command).await;
    assert!(said.code == 1 && said.err.contains(words), "{}", said.all());
}

async fn is_leaving(member: &Bridge) -> bool {
    !member.json("status").await["bridge"]["leave"].is_null()
}

/// Waits until the lines of the progress have these words, in this order.
async fn until_remaining(member: &Bridge, words: &[&str]) {
    wait_for(&format!("{words:?} remains"), TIMEOUT, async || {
        let status = member.json("status").await;
        let lines = status["bridge"]["leave"]["remaining"].as_array()?;
        let mut pairs = lines.iter().zip(words);
        let are_same = pairs.all(|(line, words)| line.to_string().contains(words));
        (are_same && lines.len() == words.len()).then_some(())
    })
    .await;
}

/// Waits for the end of a command that has to succeed, and returns its output.
async fn succeeded(command: Child) -> String {
    let said = CommandOutput::of(command).await;
    assert_eq!(said.code, 0, "{}", said.all());
    said.out
}

/// The member has a backlog at the broker and one in its queue, and new messages keep coming.
#[tokio::test]
async fn three_members_are_scaled_down_to_two_and_nothing_is_stranded() {
    let mut brokers = Brokers::start().await;
    let _staying = [brokers.member(0).await, brokers.member(1).await];
    let small = brokers.config().binding("queue: { max_entries: 100 }");
    let mut third = member_of(&small, 2).start().await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..4_500).await;
    wait_for("its queue is full", TIMEOUT, async || {
        (third.ledger().await.queued == 100).then_some(())
    })
    .await;

    let leaving = third.command("leave").spawn().unwrap();
    until_remaining(
        &third,
        &["its broker may still have messages", "waiting messages"],
    )
    .await;
    brokers.uplink.accept().await;
    let is_gone = Cell::new(false);
    let feeding = async {
        let mut fed = 4_500;
        while !is_gone.get() {
            brokers.publish(fed..fed + 30).await;
            fed += 30;
            // This is the rate of the publisher.
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        fed
    };
    let removing = async {
        let said = succeeded(leaving).await;
        assert!(said.starts_with("member-2 has left the group"), "{said}");
        assert!(third.ledger().await.delivered >= 1_500);
        assert_eq!(third.get("/livez").await.unwrap().status, 200);
        third.kill().await;
        is_gone.set(true);
    };
    let (fed, ()) = tokio::join!(feeding, removing);
    brokers.publish(fed..fed + 300).await;
    brokers.collector.until(fed + 300, TIMEOUT).await;
    brokers.collector.barrier().await;
    assert_eq!(brokers.collector.tally().duplicates(), 0);
    assert!(!brokers.has_session(2).await);
}

#[tokio::test]
async fn a_bridge_without_a_group_refuses_to_leave() {
    let brokers = Brokers::start().await;
    let alone = member_of(&brokers.config().topics(&["t/#"]), 0)
        .start()
        .await;
    refuses(&alone, "leave --force", "no member of a group").await;
    brokers.publish(0..10).await;
    brokers.collector.until(10, TIMEOUT).await;
}

#[tokio::test]
async fn a_member_with_an_exclusive_session_refuses_to_leave() {
    let brokers = Brokers::start().await;
    let config = (brokers.config())
        .top("lease: { store: file, path: lease }")
        .cloud("session_mode: exclusive");
    let member = member_of(&config, 0).start().await;
    refuses(&member, "leave --force", "exclusive session").await;
    assert!(!is_leaving(&member).await);
}

#[tokio::test]
async fn a_member_that_leaves_is_not_ready_but_passes_the_health_check_of_its_container() {
    let brokers = Brokers::start().await;
    let member = brokers.member(0).await;
    let _leaving = member.command("leave").spawn().unwrap();
    until_remaining(&member, &["deletes its session"]).await;
    let live = member.get("/readyz?level=live").await.unwrap();
    assert_eq!(live.status, 200, "{}", live.body);
    for level in ["started", "connected", "subscribed", "full"] {
        let path = format!("/readyz?level={level}");
        let answer = member.get(&path).await.unwrap();
        assert_eq!(answer.status, 503, "{level}");
        assert!(answer.body.contains("leaving its group"), "{}", answer.body);
    }
}

#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn the_command_says_that_only_one_of_several_brokers_is_emptied() {
    let brokers = Brokers::start().await;
    let spare = Mosquitto::start().await;
    let first = brokers.source.url();
    let both = format!("['{first}', '{}']", spare.url());
    let member = member_of(&brokers.config(), 0)
        .replace(&first, &both)
        .start()
        .await;
    assert_says(
        &member.run("leave").await,
        &["only the connected one is emptied"],
    );
}

#[tokio::test]
async fn a_member_that_is_killed_while_it_leaves_joins_again_and_loses_nothing() {
    let mut brokers = Brokers::start().await;
    let mut member = brokers.member(0).await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..200).await;
    let leaving = member.command("leave").spawn().unwrap();
    until_remaining(&member, &["deletes its session", "waiting messages: 200"]).await;
    member.kill().await;
    assert_ne!(CommandOutput::of(leaving).await.code, 0);

    member.start_again().await;
    brokers.uplink.accept().await;
    brokers.publish(200..400).await;
    brokers.collector.until(400, TIMEOUT).await;
    assert_eq!(member.json("status").await["bridge"]["leave"], Value::Null);
}

#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn a_reload_does_not_let_a_member_join_again_but_a_start_with_its_volume_does() {
    let brokers = Brokers::start().await;
    let (staying, mut member) = (brokers.member(0).await, brokers.member(1).await);
    let leaving = member.command("leave").spawn().unwrap();
    until_remaining(&member, &["deletes its session"]).await;
    assert_eq!(member.ask("reload").await.out, "nothing has changed\n");
    let edit =
        |yaml: &str| yaml.replace("$share/group/t/#", "$share/group/t/#\", \"$share/group/u");
    member.installation.edit(edit);
    assert!(member.run("reload").await.contains("all/out: changes"));
    // The broker may still have messages for the topics that this edit removes.
    member.replace("/t/#", "/v");
    let refusal = member.ask("reload").await.err;
    assert!(refusal.contains("would leave its messages"), "{refusal}");
    member.replace("/v\"", "/t/#\"");
    member.run("reload").await;
    brokers.publish(0..100).await;
    succeeded(leaving).await;
    brokers.collector.until(100, TIMEOUT).await;
    assert_eq!(staying.ledger().await.received, 100);
    let conditions = member.json("status").await["conditions"].clone();
    let [only] = conditions.as_array().unwrap().as_slice() else {
        panic!("{conditions}");
    };
    assert_eq!(only["type"], "leaving");
    member.run("leave").await;
    let actions = member.run("actions").await;
    assert_eq!(actions.matches("client ids: ").count(), 1, "{actions}");

    member.restart().await;
    brokers.publish(100..200).await;
    brokers.collector.until(200, TIMEOUT).await;
    member
        .until("it takes its share", |it| it.received == 50)
        .await;
    assert_eq!(
        member.json("status").await["conditions"],
        serde_json::json!([])
    );
}

#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn a_member_has_not_left_while_its_volume_has_deferred_messages_or_dead_letters() {
    let mut brokers = Brokers::start().await;
    let config = brokers
        .config()
        .binding("deferred: { window: 20s, retry_interval: 1s }");
    let member = member_of(&config, 0).start().await;
    member.until_live("all/out", 1).await;
    let denied = format!("{ALLOWED}topic deny t/#\n");
    brokers.destination.reload(&denied).await;
    brokers.publish(0..1).await;
    member
        .until("a dead letter", |it| it.dead_letters == 1)
        .await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(1..2).await;
    member.until("one is queued", |it| it.queued == 1).await;
    brokers.uplink.accept().await;
    member.until("one is deferred", |it| it.deferred == 1).await;

    let mut leaving = member.command("leave").spawn().unwrap();
    until_remaining(&member, &["waiting messages: 1"]).await;
    until_remaining(&member, &["redrive or delete: 2"]).await;
    assert!(leaving.try_wait().unwrap().is_none());
    brokers.destination.reload(ALLOWED).await;
    member.run("dead-letters redrive --all --yes").await;
    succeeded(leaving).await;
    brokers.collector.until(2, TIMEOUT).await;
}

/// The procedure of the book: a bridge with the client id of the pod, and an empty data folder.
#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn the_share_of_a_member_that_is_already_gone_is_fetched_also_with_mqtt_3_1_1() {
    let brokers = Brokers::start().await;
    let config = brokers.config().plant("protocol: \"3.1.1\"");
    let _staying = member_of(&config, 0).start().await;
    member_of(&config, 1).start().await.kill().await;
    brokers.publish(0..1_000).await;
    brokers.collector.until(500, TIMEOUT).await;
    assert_eq!(
        brokers.collector.distinct(),
        500,
        "half of them are stranded"
    );

    let mut substitute = member_of(&config, 1).start().await;
    substitute.run("leave").await;
    substitute.kill().await;
    brokers.publish(1_000..1_100).await;
    brokers.collector.until(1_100, TIMEOUT).await;
    assert!(!brokers.has_session(1).await);
}

#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn a_member_that_also_publishes_with_its_session_delivers_its_queue_and_leaves() {
    let brokers = Brokers::start().await;
    let collector = MessageCollector::start(brokers.source.port(), "out/#").await;
    let config = brokers.config().binding("topic: \"out/{topic}\"");
    let builder = member_of(&config, 0).replace("session: cloud", "session: plant");
    let mut member = builder.start().await;
    member.run("bindings pause all/out").await;
    brokers.publish(0..500).await;
    let leaving = member.command("leave").spawn().unwrap();
    until_remaining(&member, &["deletes its session", "waiting messages: 500"]).await;
    member.run("bindings resume all/out").await;
    succeeded(leaving).await;
    collector.until(500, TIMEOUT).await;
    assert_eq!(collector.tally().duplicates(), 0);
    member.until_logged("session_deleted", 1).await;
    member.stop().await;
    assert!(!brokers.has_session(0).await);
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn with_a_shared_queue_each_replica_shows_all_and_the_last_one_refuses_to_leave() {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let first = sharing(&brokers.config(), &database, 0).await;
    let second = sharing(&brokers.config(), &database, 1).await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..100).await;
    let rows = ["edge-0 (this one) member 50 0 0", "edge-1 member 50 0 0"];
    until_replicas(&first, &rows).await;

    let _leaving = second.command("leave").spawn().unwrap();
    let rows = ["edge-0 member 50 0 0", "edge-1 (this one) leaving 50 0 0"];
    until_replicas(&second, &rows).await;
    until_remaining(&second, &["deletes", "messages: 50"]).await;
    brokers.publish(100..110).await;
    let rows = ["edge-0 (this one) member 60 0 0", "edge-1 leaving 50 0 0"];
    until_replicas(&first, &rows).await;

    refuses(&first, "leave", "no other replica stays").await;
    let _forced = first.command("leave --force").spawn().unwrap();
    let rows = ["edge-0 (this one) leaving 60 0 0", "edge-1 leaving 50 0 0"];
    until_replicas(&first, &rows).await;
    brokers.uplink.accept().await;
    brokers.collector.until(110, TIMEOUT).await;
}

/// Two members that know of each other that they are subscribed. One message waits at each.
async fn two_members(brokers: &mut Brokers, database: &Postgres) -> [Bridge; 2] {
    let first = sharing(&brokers.config(), database, 0).await;
    let second = sharing(&brokers.config(), database, 1).await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..2).await;
    let rows = ["edge-0 (this one) member 1 0 0", "edge-1 member 1 0 0"];
    until_replicas(&first, &rows).await;
    let rows = ["edge-0 member 1 0 0", "edge-1 (this one) member 1 0 0"];
    until_replicas(&second, &rows).await;
    [first, second]
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn of_two_members_that_are_told_to_leave_at_the_same_time_one_stays() {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let [first, second] = two_members(&mut brokers, &database).await;
    let refusal = async |member: &Bridge| refuses(member, "leave", "no other replica stays").await;
    tokio::select! {
        () = refusal(&first) => {}
        () = refusal(&second) => {}
    }
    assert!(!(is_leaving(&first).await && is_leaving(&second).await));
    brokers.uplink.accept().await;
    brokers.publish(2..10).await;
    brokers.collector.until(10, TIMEOUT).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: a killed replica counts as silent after ten seconds"]
async fn a_replica_that_was_just_killed_does_not_count_as_one_that_stays() {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let [first, mut second] = two_members(&mut brokers, &database).await;
    second.kill().await;
    refuses(&first, "leave", "no other replica stays").await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn the_other_replicas_are_silent_while_the_database_is_away() {
    let (mut brokers, mut database) = tokio::join!(Brokers::start(), Postgres::start());
    let [first, _second] = two_members(&mut brokers, &database).await;
    database.stop().await;
    let rows = ["edge-0 (this one) member 1 0 0", "edge-1 silent 1 0 0"];
    until_replicas(&first, &rows).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn a_replica_counts_as_one_that_stays_only_while_it_is_subscribed() {
    let (brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let mut line = Proxy::start(brokers.source.port()).await;
    let behind =
        TestConfig::between(line.url(), brokers.uplink.url()).topics(&["$share/group/t/#"]);
    let first = sharing(&brokers.config(), &database, 0).await;
    let second = sharing(&behind, &database, 1).await;
    take_down(&mut line).await;
    wait_for("the first one knows of the outage", TIMEOUT, async || {
        let conditions = first.json("status").await["conditions"].to_string();
        conditions.contains("source_down").then_some(())
    })
    .await;
    refuses(&first, "leave", "no other replica stays").await;

    line.accept().await;
    wait_for("the second one is subscribed", TIMEOUT, async || {
        let answer = second.get("/readyz?level=subscribed").await.unwrap();
        (answer.status == 200).then_some(())
    })
    .await;
    // For up to two seconds, the database still says that the second replica is not subscribed.
    tokio::select! {
        _ = first.run("leave") => {}
        () = until_remaining(&first, &["deletes its session"]) => {}
    }
}

#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn a_member_that_leaves_does_not_take_over_the_queue_of_another_one() {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let mut other = sharing(&brokers.config(), &database, 0).await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..50).await;
    other.until("all are queued", |it| it.queued == 50).await;
    let member = sharing(&brokers.config(), &database, 1).await;
    let leaving = member.command("leave --force").spawn().unwrap();
    until_remaining(&member, &["deletes its session"]).await;
    other.stop().await;
    // With that queue, the member could not finish while the uplink is cut.
    succeeded(leaving).await;
    assert_eq!(member.ledger().await.queued, 0);

    brokers.uplink.accept().await;
    other.start_again().await;
    brokers.collector.until(50, TIMEOUT).await;
}

/// The procedure of the book: a bridge without `store` fetches the share, and `removed` ends the condition.
#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: a member counts as away after 15 seconds"]
async fn with_a_shared_queue_the_share_of_a_member_that_cannot_return_is_fetched() {
    const GONE: &str = "bridge-plant-edge-1";
    let (brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let staying = sharing(&brokers.config(), &database, 0).await;
    let mut gone = sharing(&brokers.config(), &database, 1).await;
    gone.stop().await;
    brokers.publish(0..100).await;
    until_one_is_away(&staying, true).await;
    assert_eq!(brokers.collector.distinct(), 50);

    let substitute = Bridge::builder(&brokers.config()).replace("bridge-plant", GONE);
    let mut substitute = substitute.start().await;
    substitute.run("leave").await;
    substitute.stop().await;
    brokers.collector.until(100, TIMEOUT).await;

    let removed = format!("removed: [{GONE}]\n");
    staying.installation.edit(|yaml| format!("{yaml}{removed}"));
    staying.run("reload").await;
    until_one_is_away(&staying, false).await;
    staying.replace(&removed, "");
    staying.run("reload").await;
    brokers.publish(100..200).await;
    brokers.collector.until(200, TIMEOUT).await;
    assert_eq!(
        staying.json("status").await["conditions"],
        serde_json::json!([])
    );
}

#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: a member counts as away after 15 seconds"]
async fn i32_a_member_that_was_removed_is_a_condition_unless_it_has_left() {
    let (brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let staying = sharing(&brokers.config(), &database, 0).await;
    let mut removed = sharing(&brokers.config(), &database, 1).await;
    let mut left = sharing(&brokers.config(), &database, 2).await;
    let rows = [
        "edge-0 member 0 0 0",
        "edge-1 member 0 0 0",
        "edge-2 (this one) member 0 0 0",
    ];
    until_replicas(&left, &rows).await;
    left.run("leave").await;
    let rows = [
        "edge-0 (this one) member 0 0 0",
        "edge-1 member 0 0 0",
        "edge-2 left 0 0 0",
    ];
    until_replicas(&staying, &rows).await;
    left.stop().await;
    removed.stop().await;
    brokers.publish(0..100).await;
    until_one_is_away(&staying, true).await;
    let status = staying.run("status").await;
    assert!(status.contains("bridge-plant-edge-1 is away"), "{status}");
    assert!(!status.contains("edge-2"), "{status}");
    assert_eq!(brokers.collector.distinct(), 50);

    removed.start_again().await;
    until_one_is_away(&staying, false).await;
    removed.run("leave").await;
    brokers.collector.until(100, TIMEOUT).await;
}
