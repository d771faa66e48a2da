//! The members of a group with a shared queue come and go, and nobody runs a command (I41).

use bridge_testkit::systems::HttpApp;
use bridge_testkit::{Mosquitto, Postgres, Proxy, TestConfig, numbered, wait_for, wait_until};

use super::leave::{Brokers, sharing_with, until_one_is_away};
use crate::fixture::{Bridge, BridgeBuilder, TIMEOUT, publish, take_down};

/// A member with the shortest waits, that reaches the database at `url`.
async fn member_at(config: &TestConfig, database: &Postgres, url: &str, number: usize) -> Bridge {
    let fields = format!("url: '{url}', lease_ttl: 5s, member_timeout: 15s");
    sharing_with(config, database, &fields, number).await
}

async fn member(config: &TestConfig, database: &Postgres, number: usize) -> Bridge {
    member_at(config, database, &database.url(), number).await
}

/// Waits until each of these members has this many messages in its queue.
async fn until_queued<const N: usize>(members: [&Bridge; N], counts: [u64; N]) {
    wait_for(
        &format!("the queues have {counts:?}"),
        TIMEOUT,
        async || {
            for (member, count) in members.iter().zip(counts) {
                (member.ledger().await.queued == count).then_some(())?;
            }
            Some(())
        },
    )
    .await;
}

#[tokio::test]
async fn i41_after_a_rollout_in_an_outage_the_limits_drop_what_they_would_have_dropped_without_it()
{
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let config = (brokers.config()).binding("queue: { max_entries: 1500, on_full: drop_oldest }");
    let mut group = Vec::new();
    for number in 0..3 {
        group.push(member(&config, &database, number).await);
    }
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..3_000).await;
    until_queued([&group[0], &group[1], &group[2]], [1_000; 3]).await;

    for number in 0..3 {
        let published = 3_000 + 300 * number as u64;
        group[number].stop().await;
        let others = [&group[(number + 1) % 3], &group[(number + 2) % 3]];
        wait_for(
            "another member has adopted the queue",
            TIMEOUT,
            async || {
                let queued = others[0].ledger().await.queued + others[1].ledger().await.queued;
                (queued == published).then_some(())
            },
        )
        .await;
        brokers.publish(published..published + 300).await;
        group[number].start_again().await;
        let stored = (published + 300).to_string();
        wait_for("all are stored", TIMEOUT, async || {
            (database.sql("SELECT count(*) FROM bridge_waiting").await == stored).then_some(())
        })
        .await;
    }
    let all = [&group[0], &group[1], &group[2]];
    until_queued(all, [1_300; 3]).await;

    // The limits still hold: each member gets 250 more, and has room for 200.
    brokers.publish(3_900..4_650).await;
    for member in all {
        let ledger = member
            .until("it drops", |it| it.dropped == 50 && it.queued == 1_500)
            .await;
        assert!(ledger.balances(), "{ledger:?}");
    }
    brokers.uplink.accept().await;
    brokers.collector.until(4_500, TIMEOUT).await;
    brokers.collector.barrier().await;
    assert_eq!(brokers.collector.tally().duplicates(), 0);
}

#[tokio::test]
async fn i14_a_queue_with_a_damaged_note_is_adopted_whole_and_the_log_has_the_note_once() {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let config = brokers.config();
    let mut gone = member(&config, &database, 0).await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..100).await;
    until_queued([&gone], [100]).await;
    gone.stop().await;
    let damage = r#"UPDATE bridge_owner SET note = '{"shares": "scrambled"}'"#;
    database.sql(damage).await;

    brokers.uplink.accept().await;
    let heir = member(&config, &database, 1).await;
    brokers.collector.until(100, TIMEOUT).await;
    heir.until_logged("owner_note_damaged", 1).await;
    let log = heir.stderr();
    let events = log.lines().filter(|it| it.contains("owner_note_damaged"));
    let events: Vec<_> = events.collect();
    assert_eq!(events.len(), 1, "{log}");
    assert!(events[0].contains("shares"), "{log}");
}

#[tokio::test]
async fn i41_the_backlog_of_a_member_without_a_connection_goes_to_another_one_only_if_that_can_deliver()
 {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let mut proxy = Proxy::start(brokers.destination.port()).await;
    let behind =
        TestConfig::between(brokers.source.url(), proxy.url()).topics(&["$share/group/t/#"]);
    let cut_off = member(&behind, &database, 0).await;
    // The other member has room for its own share only.
    let small = (brokers.config()).binding("queue: { max_entries: 1100, on_full: drop_oldest }");
    let other = member(&small, &database, 1).await;
    take_down(&mut proxy).await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..2_000).await;
    wait_for(
        "both know that the other one cannot deliver",
        TIMEOUT,
        async || {
            let query = "SELECT count(*) FROM bridge_owner WHERE note::text LIKE '%unreachable%'";
            (database.sql(query).await == "2").then_some(())
        },
    )
    .await;
    until_queued([&cut_off, &other], [1_000; 2]).await;
    assert_eq!(
        cut_off.logged("backlog_transferred") + other.logged("backlog_transferred"),
        0
    );

    brokers.uplink.accept().await;
    brokers.collector.until(2_000, TIMEOUT).await;
    brokers.publish(2_000..2_300).await;
    brokers.collector.until(2_300, TIMEOUT).await;
    brokers.collector.barrier().await;
    assert_eq!(brokers.collector.tally().duplicates(), 0);
    for member in [&cut_off, &other] {
        member
            .until("it is empty", |it| it.is_drained() && it.balances())
            .await;
    }
    assert_eq!(cut_off.logged("backlog_transferred"), 1);
}

#[tokio::test]
#[ignore = "long suite: a member keeps its backlog for ten seconds"]
async fn a_member_whose_proxy_has_no_server_behind_it_gives_its_backlog_away() {
    let (source, database) = tokio::join!(Mosquitto::start(), Postgres::start());
    let (broken, healthy) = tokio::join!(HttpApp::start(), HttpApp::start());
    broken.answer(|_, _| "502 Bad Gateway".to_owned());
    let (url, password) = (database.url(), database.password_file());
    let member = |name: &str, app: &HttpApp| {
        let builder = BridgeBuilder::from_yaml(&format!(
            "store: {{ postgres: {{ url: '{url}', password_file: '{}' }} }}
sessions:
  plant: {{ url: '{}', client_id: {name} }}
  app: {{ url: 'http://127.0.0.1:{}' }}
routes:
  all: {{ from: {{ session: plant, topics: ['$share/group/t/#'] }}, bindings: {{ out: {{ session: app }} }} }}",
            password.display(),
            source.url(),
            app.port()
        ));
        builder
            .replace("id: test", &format!("id: test, instance_id: {name}"))
            .start()
    };
    let _members = [member("a", &broken).await, member("b", &healthy).await];
    publish(source.port(), (0..200).map(|it| numbered("t", it, 64))).await;
    wait_until("all have arrived", TIMEOUT, || {
        healthy.accepted().len() == 200
    })
    .await;
}

#[tokio::test]
async fn i41_a_member_that_stays_away_is_drained_by_another_one_within_the_limits_of_that_one() {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let config = (brokers.config()).binding("queue: { max_entries: 1500, on_full: drop_oldest }");
    let staying = member(&config, &database, 0).await;
    let mut gone = [
        member(&config, &database, 1).await,
        member(&config, &database, 2).await,
    ];
    gone[0].stop().await;
    gone[1].kill().await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..1_800).await;
    staying.until_logged("member_drain_started", 2).await;
    staying.until_status("bridge-plant-edge-2 is away").await;
    staying
        .until("its queue is half full", |it| it.queued >= 750)
        .await;
    // The absent members get no more messages, although their backlogs still wait.
    wait_for(
        "the broker has ended both subscriptions",
        TIMEOUT,
        async || (staying.logged("member_unsubscribed") == 2).then_some(()),
    )
    .await;
    brokers.publish(1_800..2_400).await;
    staying
        .until("it has all new messages", |it| it.queued >= 1_350)
        .await;

    brokers.uplink.accept().await;
    brokers.collector.until(2_400, TIMEOUT).await;
    staying.until_logged("member_drained", 2).await;
    assert_eq!(brokers.collector.tally().duplicates(), 0);
    until_one_is_away(&staying, false).await;
    assert!(brokers.keeps_session_of("bridge-plant-edge-2").await);

    gone[0].start_again().await;
    brokers.publish(2_400..2_500).await;
    brokers.collector.until(2_500, TIMEOUT).await;
    gone[0]
        .until("it takes its share", |it| it.received == 50)
        .await;
}

#[tokio::test]
#[ignore = "long suite: a member counts as absent after 15 seconds"]
async fn an_absent_member_is_unsubscribed_also_if_its_backlog_finds_no_room() {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    brokers.source = Mosquitto::start().await;
    let config = (brokers.config()).binding("queue: { max_entries: 200 }");
    let staying = member(&config, &database, 0).await;
    member(&config, &database, 1).await.kill().await;
    take_down(&mut brokers.uplink).await;
    let large = (0..240).map(|number| numbered("t", number, 200_000));
    publish(brokers.source.port(), large).await;
    staying.until_logged("member_drain_started", 1).await;
    // The bridge has not read the UNSUBACK behind the backlog, so only the broker can tell.
    wait_until("the broker has got the UNSUBSCRIBE", TIMEOUT, || {
        brokers
            .source
            .log_without_counter()
            .contains("UNSUBSCRIBE from bridge-plant-edge-1")
    })
    .await;
    assert_eq!(staying.logged("member_drain_stopped"), 0);
    brokers.uplink.accept().await;
    brokers.collector.until(240, TIMEOUT).await;
}

#[tokio::test]
#[ignore = "long suite: a member counts as absent after 15 seconds"]
async fn an_absent_member_is_drained_also_after_its_routes_have_moved_to_another_session() {
    let (brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let staying = member(&brokers.config(), &database, 0).await;
    member(&brokers.config(), &database, 1).await.stop().await;
    let session = format!(
        "sessions:\n  new: {{ url: '{}', client_id: new }}",
        brokers.source.url()
    );
    staying.replace("sessions:", &session);
    staying.replace("{ session: plant,", "{ session: new, moved_from: plant,");
    staying.run("reload").await;
    staying.until_logged("source_drained", 1).await;
    brokers.publish(0..100).await;
    brokers.collector.until(100, TIMEOUT).await;
}

/// MQTT 3.1.1 is the harder case: there, a reader usually relies on the subscriptions of its session.
#[tokio::test]
#[ignore = "long suite: a member counts as absent after 15 seconds"]
async fn a_member_that_has_only_lost_its_database_takes_its_session_back_and_subscribes_again() {
    let (brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let config = brokers.config().plant("protocol: \"3.1.1\"");
    let mut proxy = Proxy::start(database.port()).await;
    let url = (database.url()).replace(&database.port().to_string(), &proxy.port().to_string());
    let mut other = member(&config, &database, 0).await;
    let cut_off = member_at(&config, &database, &url, 1).await;
    take_down(&mut proxy).await;
    // A halted process cannot come back before the other member has unsubscribed.
    cut_off.pause();
    other.until_logged("member_unsubscribed", 1).await;
    cut_off.resume();
    other.until_logged("member_drain_stopped", 1).await;
    cut_off.until_readyz("subscribed", 200).await;

    brokers.publish(0..100).await;
    brokers.collector.until(100, TIMEOUT).await;
    assert_eq!(cut_off.ledger().await.received, 50);
    assert_eq!(other.logged("member_drain_started"), 1);
    other.stop().await;
}

#[tokio::test]
async fn a_member_needs_at_most_seven_connections_to_the_database() {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let member = member(&brokers.config(), &database, 0).await;
    take_down(&mut brokers.uplink).await;
    brokers.publish(0..5_000).await;
    member.queued(5_000).await;
    let commands = ["find t/#", "status", "dead-letters list", "actions"];
    let calls = commands
        .iter()
        .cycle()
        .take(16)
        .map(|words| member.run(words));
    let (mut most, calls) = (0, futures_util::future::join_all(calls));
    let counting = async {
        loop {
            let query = "SELECT count(*) FROM pg_stat_activity \
                          WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
            most = most.max(database.sql(query).await.parse::<u32>().unwrap());
        }
    };
    tokio::select! {
        _ = calls => {}
        () = counting => {}
    }
    assert!((4..=7).contains(&most), "{most} connections");
}
