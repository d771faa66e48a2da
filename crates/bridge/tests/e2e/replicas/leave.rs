//! A member of a `$share` group leaves, and no message stays behind.

use std::cell::Cell;
use std::ops::Range;
use std::process::{Output, Stdio};
use std::time::Duration;

use bridge_testkit::{
    BridgeProcess, ClientOptions, CutMode, Installation, MessageCollector, Mosquitto, Postgres,
    Proxy, TestConfig, numbered, wait_for, wait_until,
};
use serde_json::Value;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::share_group::on_host;
use crate::fixture::{BRIDGE, TIMEOUT, ledger, publish, until, until_live};

const ALLOWED: &str = "topic readwrite #\n";

/// Two brokers. The members reach the destination through a proxy, and the collector does not.
struct Plant {
    source: Mosquitto,
    destination: Mosquitto,
    uplink: Proxy,
    collector: MessageCollector,
}

/// A replica with a persistent session, and its volume.
pub(crate) struct Member {
    pub(crate) bridge: BridgeProcess,
    installation: Installation,
}

impl Plant {
    async fn start() -> Self {
        let broker = || Mosquitto::builder().max_queued_messages(1_000_000).terse();
        let destination = broker().acl(ALLOWED).start().await;
        Self {
            source: broker().start().await,
            uplink: Proxy::start(destination.port()).await,
            collector: MessageCollector::start(destination.port(), "t/#").await,
            destination,
        }
    }

    fn config(&self) -> TestConfig {
        TestConfig::between(self.source.url(), self.uplink.url()).topics(&["$share/group/t/#"])
    }

    async fn member(&self, number: usize) -> Member {
        Member::start(&self.config(), number).await
    }

    async fn cut_uplink(&mut self) {
        self.uplink.refuse().await;
        self.uplink.cut(CutMode::Reset);
    }

    async fn publish(&self, numbers: Range<u64>) {
        publish(self.source.port(), numbers.map(|it| numbered("t", it, 64))).await;
    }

    /// Whether the source keeps a session for a member that does not run.
    async fn has_session(&self, number: usize) -> bool {
        let options = ClientOptions::new(&format!("member-{number}")).manual_acks();
        let client = options.resumed(TIMEOUT).connect(self.source.port()).await;
        let client = client.unwrap();
        let is_present = client.connack().session_present;
        client.disconnect().await.unwrap();
        is_present
    }
}

impl Member {
    async fn start(config: &TestConfig, number: usize) -> Self {
        Self::with(config, number, |yaml| yaml).await
    }

    async fn with(config: &TestConfig, number: usize, edit: impl Fn(String) -> String) -> Self {
        let installation = Installation::with(|port| {
            edit(config.to_yaml(port))
                .replace("bridge-plant", &format!("member-{number}"))
                .replace("bridge-cloud", &format!("up-{number}"))
        });
        Self {
            bridge: installation.bridge(BRIDGE).start().await,
            installation,
        }
    }

    /// A replica with a shared queue, on the host `edge-<number>`.
    pub(crate) async fn sharing(config: &TestConfig, database: &Postgres, number: usize) -> Self {
        let config = (config.clone())
            .top(format!(
                "store: {{ postgres: {{ url: '{}', password_file: '{}' }} }}",
                database.url(),
                database.password_file().display()
            ))
            .plant("session_mode: persistent")
            .plant("client_id_suffix: hostname")
            .plant("assert_stable_client_identity: true")
            .cloud("client_id_suffix: hostname");
        let mut monitor_port = 0;
        let installation = Installation::with(|port| {
            monitor_port = port;
            config.to_yaml(port)
        });
        let bridge = on_host(&format!("edge-{number}"), &installation.config_path());
        Self {
            bridge: bridge.monitor_port(monitor_port).start().await,
            installation,
        }
    }

    /// Waits until `status` has these rows in its table of the replicas.
    async fn until_replicas(&self, rows: &[&str]) {
        wait_for(&format!("the status has {rows:?}"), TIMEOUT, async || {
            let status = self.run("status").await;
            let lines = status.lines().filter(|line| line.starts_with("  edge-"));
            let lines = lines.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
            (lines.collect::<Vec<_>>() == rows).then_some(())
        })
        .await;
    }

    /// Runs a command that has to be refused with these words.
    async fn refuses(&self, args: &str, words: &str) {
        let output = ended(self.spawn(args)).await;
        assert_eq!(output.status.code(), Some(1));
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(said.contains(words), "{said}");
    }

    async fn is_leaving(&self) -> bool {
        !self.status().await["bridge"]["leave"].is_null()
    }

    /// Waits until the condition `member_away` is there, or is not.
    pub(crate) async fn until_one_is_away(&self, is_away: bool) {
        wait_for("`member_away` changes", 4 * TIMEOUT, async || {
            let metrics = self.bridge.metrics().await;
            let count = metrics.whole("bridge_conditions", &[("type", "member_away")]);
            (count.unwrap_or(0) == u64::from(is_away)).then_some(())
        })
        .await;
    }

    fn spawn(&self, args: &str) -> Child {
        let mut command = Command::new(BRIDGE);
        command.args(args.split(' '));
        command.arg("-c").arg(self.installation.config_path());
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        command.kill_on_drop(true).spawn().unwrap()
    }

    /// Runs a command that has to succeed, and returns its output.
    pub(crate) async fn run(&self, args: &str) -> String {
        succeeded(self.spawn(args)).await
    }

    async fn status(&self) -> Value {
        serde_json::from_str(&self.run("status --json").await).unwrap()
    }

    /// Waits until the lines of the progress have these words, in this order.
    async fn until_remaining(&self, words: &[&str]) {
        wait_for(&format!("{words:?} remains"), TIMEOUT, async || {
            let status = self.status().await;
            let lines = status["bridge"]["leave"]["remaining"].as_array()?;
            let mut pairs = lines.iter().zip(words);
            let are_same = pairs.all(|(line, words)| line.to_string().contains(words));
            (are_same && lines.len() == words.len()).then_some(())
        })
        .await;
    }

    async fn stop(&mut self) {
        self.bridge.sigterm();
        assert!(self.bridge.wait().await.success());
    }

    pub(crate) async fn restart(&mut self) {
        self.bridge.relaunch();
        self.bridge.ready().await;
    }
}

async fn ended(command: Child) -> Output {
    let output = timeout(2 * TIMEOUT, command.wait_with_output()).await;
    output.expect("the command ends").unwrap()
}

async fn succeeded(command: Child) -> String {
    let output = ended(command).await;
    assert!(output.status.success(), "{output:?}");
    print!("{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// The member has a backlog at the broker and one in its queue, and new messages keep coming.
#[tokio::test]
async fn three_members_are_scaled_down_to_two_and_nothing_is_stranded() {
    let mut plant = Plant::start().await;
    let _staying = [plant.member(0).await, plant.member(1).await];
    let small = plant.config().binding("queue: { max_entries: 100 }");
    let mut third = Member::start(&small, 2).await;
    plant.cut_uplink().await;
    plant.publish(0..4_500).await;
    wait_for("its queue is full", TIMEOUT, async || {
        (ledger(&third.bridge).await.queued == 100).then_some(())
    })
    .await;

    let leaving = third.spawn("leave");
    third
        .until_remaining(&["its broker may still have messages", "waiting messages"])
        .await;
    plant.uplink.accept().await;
    let is_gone = Cell::new(false);
    let feeding = async {
        let mut fed = 4_500;
        while !is_gone.get() {
            plant.publish(fed..fed + 30).await;
            fed += 30;
            // This is the rate of the publisher.
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        fed
    };
    let removing = async {
        let said = succeeded(leaving).await;
        assert!(said.starts_with("member-2 has left the group"), "{said}");
        assert!(ledger(&third.bridge).await.delivered >= 1_500);
        assert_eq!(third.bridge.get("/livez").await.unwrap().status, 200);
        third.bridge.kill().await;
        is_gone.set(true);
    };
    let (fed, ()) = tokio::join!(feeding, removing);
    plant.publish(fed..fed + 300).await;
    plant.collector.until(fed + 300, TIMEOUT).await;
    plant.collector.barrier().await;
    assert_eq!(plant.collector.tally().duplicates(), 0);
    assert!(!plant.has_session(2).await);
}

#[tokio::test]
async fn a_bridge_without_a_group_refuses_to_leave() {
    let plant = Plant::start().await;
    let alone = Member::start(&plant.config().topics(&["t/#"]), 0).await;
    alone.refuses("leave --force", "no member of a group").await;
    plant.publish(0..10).await;
    plant.collector.until(10, TIMEOUT).await;
}

#[tokio::test]
async fn a_member_with_an_exclusive_session_refuses_to_leave() {
    let plant = Plant::start().await;
    let config = (plant.config())
        .top("lease: { store: file, path: lease }")
        .cloud("session_mode: exclusive");
    let member = Member::start(&config, 0).await;
    member.refuses("leave --force", "exclusive session").await;
    assert!(!member.is_leaving().await);
}

#[tokio::test]
async fn a_member_that_leaves_is_not_ready_but_passes_the_health_check_of_its_container() {
    let plant = Plant::start().await;
    let member = plant.member(0).await;
    let _leaving = member.spawn("leave");
    member.until_remaining(&["deletes its session"]).await;
    let live = member.bridge.get("/readyz?level=live").await.unwrap();
    assert_eq!(live.status, 200, "{}", live.body);
    for level in ["started", "connected", "subscribed", "full"] {
        let path = format!("/readyz?level={level}");
        let answer = member.bridge.get(&path).await.unwrap();
        assert_eq!(answer.status, 503, "{level}");
        assert!(answer.body.contains("leaving its group"), "{}", answer.body);
    }
}

#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn the_command_says_that_only_one_of_several_brokers_is_emptied() {
    let plant = Plant::start().await;
    let spare = Mosquitto::builder().start().await;
    let first = plant.source.url();
    let both = |yaml: String| yaml.replace(&first, &format!("['{first}', '{}']", spare.url()));
    let member = Member::with(&plant.config(), 0, both).await;
    let output = ended(member.spawn("leave")).await;
    assert!(output.status.success(), "{output:?}");
    let said = String::from_utf8(output.stderr).unwrap();
    assert!(said.contains("only the connected one is emptied"), "{said}");
}

#[tokio::test]
async fn a_member_that_is_killed_while_it_leaves_joins_again_and_loses_nothing() {
    let mut plant = Plant::start().await;
    let mut member = plant.member(0).await;
    plant.cut_uplink().await;
    plant.publish(0..200).await;
    let leaving = member.spawn("leave");
    member
        .until_remaining(&["deletes its session", "waiting messages: 200"])
        .await;
    member.bridge.kill().await;
    assert!(!ended(leaving).await.status.success());

    member.restart().await;
    plant.uplink.accept().await;
    plant.publish(200..400).await;
    plant.collector.until(400, TIMEOUT).await;
    assert_eq!(member.status().await["bridge"]["leave"], Value::Null);
}

#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn a_reload_does_not_let_a_member_join_again_but_a_start_with_its_volume_does() {
    let plant = Plant::start().await;
    let (staying, mut member) = (plant.member(0).await, plant.member(1).await);
    let leaving = member.spawn("leave");
    member.until_remaining(&["deletes its session"]).await;
    assert_eq!(member.run("reload").await, "nothing has changed\n");
    let edit =
        |yaml: &str| yaml.replace("$share/group/t/#", "$share/group/t/#\", \"$share/group/u");
    member.installation.edit(edit);
    assert!(member.run("reload").await.contains("all/out: changes"));
    // The broker may still have messages for the topics that this edit removes.
    member.installation.edit(|yaml| yaml.replace("/t/#", "/v"));
    let refusal = String::from_utf8(ended(member.spawn("reload")).await.stderr).unwrap();
    assert!(refusal.contains("would leave its messages"), "{refusal}");
    member
        .installation
        .edit(|yaml| yaml.replace("/v\"", "/t/#\""));
    member.run("reload").await;
    plant.publish(0..100).await;
    succeeded(leaving).await;
    plant.collector.until(100, TIMEOUT).await;
    assert_eq!(ledger(&staying.bridge).await.received, 100);
    let conditions = member.status().await["conditions"].clone();
    let [only] = conditions.as_array().unwrap().as_slice() else {
        panic!("{conditions}");
    };
    assert_eq!(only["type"], "leaving");
    member.run("leave").await;
    let actions = member.run("actions").await;
    assert_eq!(actions.matches("client ids: ").count(), 1, "{actions}");

    member.stop().await;
    member.restart().await;
    plant.publish(100..200).await;
    plant.collector.until(200, TIMEOUT).await;
    until(&member.bridge, "it takes its share", |it| it.received == 50).await;
    assert_eq!(member.status().await["conditions"], serde_json::json!([]));
}

#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn a_member_has_not_left_while_its_volume_has_deferred_messages_or_dead_letters() {
    let mut plant = Plant::start().await;
    let config = plant
        .config()
        .binding("deferred: { window: 20s, retry_interval: 1s }");
    let member = Member::start(&config, 0).await;
    until_live(&member.bridge, "all/out", 1).await;
    let denied = format!("{ALLOWED}topic deny t/#\n");
    plant.destination.reload(&denied).await;
    plant.publish(0..1).await;
    until(&member.bridge, "a dead letter", |it| it.dead_letters == 1).await;
    plant.cut_uplink().await;
    plant.publish(1..2).await;
    until(&member.bridge, "one is queued", |it| it.queued == 1).await;
    plant.uplink.accept().await;
    until(&member.bridge, "one is deferred", |it| it.deferred == 1).await;

    let mut leaving = member.spawn("leave");
    member.until_remaining(&["waiting messages: 1"]).await;
    member.until_remaining(&["redrive or delete: 2"]).await;
    assert!(leaving.try_wait().unwrap().is_none());
    plant.destination.reload(ALLOWED).await;
    member.run("dead-letters redrive --all --yes").await;
    succeeded(leaving).await;
    plant.collector.until(2, TIMEOUT).await;
}

/// The procedure of the book: a bridge with the client id of the pod, and an empty data folder.
#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn the_share_of_a_member_that_is_already_gone_is_fetched_also_with_mqtt_3_1_1() {
    let plant = Plant::start().await;
    let config = plant.config().plant("protocol: \"3.1.1\"");
    let _staying = Member::start(&config, 0).await;
    Member::start(&config, 1).await.bridge.kill().await;
    plant.publish(0..1_000).await;
    plant.collector.until(500, TIMEOUT).await;
    assert_eq!(plant.collector.distinct(), 500, "half of them are stranded");

    let mut substitute = Member::start(&config, 1).await;
    substitute.run("leave").await;
    substitute.bridge.kill().await;
    plant.publish(1_000..1_100).await;
    plant.collector.until(1_100, TIMEOUT).await;
    assert!(!plant.has_session(1).await);
}

#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn a_member_that_also_publishes_with_its_session_delivers_its_queue_and_leaves() {
    let plant = Plant::start().await;
    let collector = MessageCollector::start(plant.source.port(), "out/#").await;
    let config = plant.config().binding("topic: \"out/{topic}\"");
    let back = |yaml: String| yaml.replace("session: cloud", "session: plant");
    let mut member = Member::with(&config, 0, back).await;
    member.run("bindings pause all/out").await;
    plant.publish(0..500).await;
    let leaving = member.spawn("leave");
    member
        .until_remaining(&["deletes its session", "waiting messages: 500"])
        .await;
    member.run("bindings resume all/out").await;
    succeeded(leaving).await;
    collector.until(500, TIMEOUT).await;
    assert_eq!(collector.tally().duplicates(), 0);
    let is_logged = || member.bridge.stderr().contains("session_deleted");
    wait_until("the log has the deletion", TIMEOUT, is_logged).await;
    member.stop().await;
    assert!(!plant.has_session(0).await);
}

#[tokio::test]
async fn with_a_shared_queue_each_replica_shows_all_and_the_last_one_refuses_to_leave() {
    let (mut plant, database) = tokio::join!(Plant::start(), Postgres::start());
    let first = Member::sharing(&plant.config(), &database, 0).await;
    let second = Member::sharing(&plant.config(), &database, 1).await;
    plant.cut_uplink().await;
    plant.publish(0..100).await;
    let rows = ["edge-0 (this one) member 50 0 0", "edge-1 member 50 0 0"];
    first.until_replicas(&rows).await;

    let _leaving = second.spawn("leave");
    let rows = ["edge-0 member 50 0 0", "edge-1 (this one) leaving 50 0 0"];
    second.until_replicas(&rows).await;
    second.until_remaining(&["deletes", "messages: 50"]).await;
    plant.publish(100..110).await;
    let rows = ["edge-0 (this one) member 60 0 0", "edge-1 leaving 50 0 0"];
    first.until_replicas(&rows).await;

    first.refuses("leave", "no other replica stays").await;
    let _forced = first.spawn("leave --force");
    let rows = ["edge-0 (this one) leaving 60 0 0", "edge-1 leaving 50 0 0"];
    first.until_replicas(&rows).await;
    plant.uplink.accept().await;
    plant.collector.until(110, TIMEOUT).await;
}

/// Two members that know of each other that they are subscribed. One message waits at each.
async fn two_members(plant: &mut Plant, database: &Postgres) -> [Member; 2] {
    let first = Member::sharing(&plant.config(), database, 0).await;
    let second = Member::sharing(&plant.config(), database, 1).await;
    plant.cut_uplink().await;
    plant.publish(0..2).await;
    let rows = ["edge-0 (this one) member 1 0 0", "edge-1 member 1 0 0"];
    first.until_replicas(&rows).await;
    let rows = ["edge-0 member 1 0 0", "edge-1 (this one) member 1 0 0"];
    second.until_replicas(&rows).await;
    [first, second]
}

#[tokio::test]
async fn of_two_members_that_are_told_to_leave_at_the_same_time_one_stays() {
    let (mut plant, database) = tokio::join!(Plant::start(), Postgres::start());
    let [first, second] = two_members(&mut plant, &database).await;
    let refusal = async |member: &Member| member.refuses("leave", "no other replica stays").await;
    tokio::select! {
        () = refusal(&first) => {}
        () = refusal(&second) => {}
    }
    assert!(!(first.is_leaving().await && second.is_leaving().await));
    plant.uplink.accept().await;
    plant.publish(2..10).await;
    plant.collector.until(10, TIMEOUT).await;
}

#[tokio::test]
#[ignore = "long suite: a killed replica counts as silent after ten seconds"]
async fn a_replica_that_was_just_killed_does_not_count_as_one_that_stays() {
    let (mut plant, database) = tokio::join!(Plant::start(), Postgres::start());
    let [first, mut second] = two_members(&mut plant, &database).await;
    second.bridge.kill().await;
    first.refuses("leave", "no other replica stays").await;
}

#[tokio::test]
async fn the_other_replicas_are_silent_while_the_database_is_away() {
    let (mut plant, mut database) = tokio::join!(Plant::start(), Postgres::start());
    let [first, _second] = two_members(&mut plant, &database).await;
    database.stop().await;
    let rows = ["edge-0 (this one) member 1 0 0", "edge-1 silent 1 0 0"];
    first.until_replicas(&rows).await;
}

#[tokio::test]
async fn a_replica_counts_as_one_that_stays_only_while_it_is_subscribed() {
    let (plant, database) = tokio::join!(Plant::start(), Postgres::start());
    let mut line = Proxy::start(plant.source.port()).await;
    let behind = TestConfig::between(line.url(), plant.uplink.url()).topics(&["$share/group/t/#"]);
    let first = Member::sharing(&plant.config(), &database, 0).await;
    let second = Member::sharing(&behind, &database, 1).await;
    line.refuse().await;
    line.cut(CutMode::Reset);
    wait_for("the first one knows of the outage", TIMEOUT, async || {
        let conditions = first.status().await["conditions"].to_string();
        conditions.contains("source_down").then_some(())
    })
    .await;
    first.refuses("leave", "no other replica stays").await;

    line.accept().await;
    wait_for("the second one is subscribed", TIMEOUT, async || {
        let answer = second.bridge.get("/readyz?level=subscribed").await.unwrap();
        (answer.status == 200).then_some(())
    })
    .await;
    // For up to two seconds, the database still says that the second replica is not subscribed.
    tokio::select! {
        _ = first.run("leave") => {}
        () = first.until_remaining(&["deletes its session"]) => {}
    }
}

#[tokio::test]
#[ignore = "long suite: a session is deleted after ten quiet seconds"]
async fn a_member_that_leaves_does_not_take_over_the_queue_of_another_one() {
    let (mut plant, database) = tokio::join!(Plant::start(), Postgres::start());
    let mut other = Member::sharing(&plant.config(), &database, 0).await;
    plant.cut_uplink().await;
    plant.publish(0..50).await;
    until(&other.bridge, "all are queued", |it| it.queued == 50).await;
    let member = Member::sharing(&plant.config(), &database, 1).await;
    let leaving = member.spawn("leave --force");
    member.until_remaining(&["deletes its session"]).await;
    other.stop().await;
    // With that queue, the member could not finish while the uplink is cut.
    succeeded(leaving).await;
    assert_eq!(ledger(&member.bridge).await.queued, 0);

    plant.uplink.accept().await;
    other.restart().await;
    plant.collector.until(50, TIMEOUT).await;
}

/// The procedure of the book: a bridge without `store` fetches the share, and `removed` ends the condition.
#[tokio::test]
#[ignore = "long suite: a member counts as away after a minute"]
async fn with_a_shared_queue_the_share_of_a_member_that_cannot_return_is_fetched() {
    const GONE: &str = "bridge-plant-edge-1";
    let (plant, database) = tokio::join!(Plant::start(), Postgres::start());
    let staying = Member::sharing(&plant.config(), &database, 0).await;
    let mut gone = Member::sharing(&plant.config(), &database, 1).await;
    gone.stop().await;
    plant.publish(0..100).await;
    staying.until_one_is_away(true).await;
    assert_eq!(plant.collector.distinct(), 50);

    let installation =
        Installation::with(|port| plant.config().to_yaml(port).replace("bridge-plant", GONE));
    let mut substitute = Member {
        bridge: installation.bridge(BRIDGE).start().await,
        installation,
    };
    substitute.run("leave").await;
    substitute.stop().await;
    plant.collector.until(100, TIMEOUT).await;

    let removed = format!("removed: [{GONE}]\n");
    staying.installation.edit(|yaml| format!("{yaml}{removed}"));
    staying.run("reload").await;
    staying.until_one_is_away(false).await;
    staying.installation.edit(|yaml| yaml.replace(&removed, ""));
    staying.run("reload").await;
    plant.publish(100..200).await;
    plant.collector.until(200, TIMEOUT).await;
    assert_eq!(staying.status().await["conditions"], serde_json::json!([]));
}

#[tokio::test]
#[ignore = "long suite: a member counts as away after a minute"]
async fn i32_a_member_that_was_removed_is_a_condition_unless_it_has_left() {
    let (plant, database) = tokio::join!(Plant::start(), Postgres::start());
    let staying = Member::sharing(&plant.config(), &database, 0).await;
    let mut removed = Member::sharing(&plant.config(), &database, 1).await;
    let mut left = Member::sharing(&plant.config(), &database, 2).await;
    let rows = [
        "edge-0 member 0 0 0",
        "edge-1 member 0 0 0",
        "edge-2 (this one) member 0 0 0",
    ];
    left.until_replicas(&rows).await;
    left.run("leave").await;
    let rows = [
        "edge-0 (this one) member 0 0 0",
        "edge-1 member 0 0 0",
        "edge-2 left 0 0 0",
    ];
    staying.until_replicas(&rows).await;
    left.stop().await;
    removed.stop().await;
    plant.publish(0..100).await;
    staying.until_one_is_away(true).await;
    let status = staying.run("status").await;
    assert!(status.contains("bridge-plant-edge-1 is away"), "{status}");
    assert!(!status.contains("edge-2"), "{status}");
    assert_eq!(plant.collector.distinct(), 50);

    removed.restart().await;
    staying.until_one_is_away(false).await;
    removed.run("leave").await;
    plant.collector.until(100, TIMEOUT).await;
}
