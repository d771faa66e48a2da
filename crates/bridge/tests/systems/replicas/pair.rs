//! An exclusive pair shares one queue.

use std::fs;

use bridge_testkit::{Installation, Mosquitto, Postgres, trickle, wait_for, wait_until};
use tokio::sync::oneshot;

use crate::PROGRAM;
use crate::replicas::group::{Group, Reading, TIMEOUT};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_replica_with_an_empty_database_is_active_without_waiting_for_a_lease() {
    let group = Group::start(1, Reading::Exclusive).await;
    group.active().await;
    let output = group.replicas[0].bridge.output();
    assert!(!output.contains("lease_store_failed"), "{output}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i08_a_standby_goes_on_with_the_queue_of_the_active_replica_in_order() {
    goes_on_in_order(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i08_new_messages_do_not_overtake_the_queue_while_a_standby_takes_it_over() {
    goes_on_in_order(true).await;
}

/// `returns` says whether the destination is back before the standby has the queue.
async fn goes_on_in_order(returns: bool) {
    const MESSAGES: u64 = 2_000;
    let mut group = Group::start(2, Reading::Exclusive).await;
    let collector = group.collector().await;
    let active = group.active().await;
    group.destination.stop().await;
    group.publish_numbers(0..MESSAGES).await;
    group.until_queued(&[active], MESSAGES).await;
    group.replicas[active].bridge.kill().await;
    if returns {
        group.restart_destination(&collector, &[1 - active]).await;
    }
    // These reach the standby, behind the queue.
    group.publish_numbers(MESSAGES..2 * MESSAGES).await;
    if !returns {
        group.until_queued(&[1 - active], 2 * MESSAGES).await;
        group.restart_destination(&collector, &[1 - active]).await;
    }
    collector.until(2 * MESSAGES, TIMEOUT).await;
    let tally = collector.tally();
    // The source sends again what it did not know to be stored: under a flood, Mosquitto sends more
    // than the Receive Maximum.
    println!("{} duplicates", tally.duplicates());
    assert_eq!(tally.out_of_order(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it starts two databases and four replicas"]
async fn what_waits_arrives_after_the_session_has_become_exclusive_or_is_not_any_more() {
    const MESSAGES: u64 = 500;
    for before in [Reading::Exclusive, Reading::Shared] {
        let mut group = Group::start(1, before).await;
        let collector = group.collector().await;
        if before == Reading::Exclusive {
            group.active().await;
        }
        group.destination.stop().await;
        group.publish_numbers(0..MESSAGES).await;
        group.until_queued(&[0], MESSAGES).await;
        group.replicas[0].bridge.sigterm();
        group.replicas[0].bridge.wait().await;
        group.reading = match before {
            Reading::Exclusive => Reading::Shared,
            Reading::Shared | Reading::Ephemeral => Reading::Exclusive,
        };
        group.add().await;
        group.until_queued(&[1], MESSAGES).await;
        group.restart_destination(&collector, &[1]).await;
        collector.until(MESSAGES, TIMEOUT).await;
        assert_eq!(collector.tally().duplicates(), 0);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it keeps a slow database under load"]
async fn i11_a_route_that_moves_between_two_sessions_under_load_leaves_nothing_behind() {
    let database = Postgres::start().await;
    let source = Mosquitto::builder().terse().start().await;
    let mut destination = Mosquitto::builder().terse().start().await;
    let installation = Installation::with(|port| {
        format!(
            r#"bridge: {{ id: test }}
data_dir: data
monitor: {{ listen: "127.0.0.1:{port}" }}
store: {{ postgres: {{ url: "{}", password_file: "{}" }} }}
# `moved_from` cannot join an exclusive session and another one.
removed: [pair]
sessions:
  plant: {{ url: "{source}", client_id: plant }}
  pair: {{ url: "{source}", client_id: pair, session_mode: exclusive }}
  cloud: {{ url: "{}", client_id: cloud, reconnect: {{ min: 20ms, max: 200ms }} }}
routes:
  one: {{ from: {{ session: plant, topics: [one] }}, bindings: {{ out: {{ session: cloud }} }} }}
  two: {{ from: {{ session: pair, topics: [two] }}, bindings: {{ out: {{ session: cloud }} }} }}
  all: {{ from: {{ session: plant, topics: ["t/#"] }}, bindings: {{ out: {{ session: cloud }} }} }}
"#,
            database.url(),
            database.password_file().display(),
            destination.url(),
            source = source.url(),
        )
    });
    let bridge = installation.bridge(PROGRAM).start().await;
    wait_until("the exclusive session is connected", TIMEOUT, || {
        bridge.stderr().contains("session_admitted")
    })
    .await;
    // Messages are still being stored while the route moves.
    database
        .sql(
            "CREATE FUNCTION slowly() RETURNS trigger LANGUAGE plpgsql \
             AS 'BEGIN PERFORM pg_sleep(0.1); RETURN NEW; END'; \
             CREATE TRIGGER slowly BEFORE UPDATE ON bridge_owner FOR EACH ROW EXECUTE FUNCTION slowly()",
        )
        .await;
    let (stop, stopped) = oneshot::channel();
    let trickle = tokio::spawn(trickle(source.port(), stopped));
    for (round, (from, to)) in [("plant", "pair"), ("pair", "plant")].iter().enumerate() {
        destination.stop().await;
        until_more_wait(&database).await;
        let (before, path) = ("topics: [\"t/#\"]", installation.config_path());
        let yaml = fs::read_to_string(&path).unwrap();
        let moved = yaml.replace(
            &format!("session: {from}, {before}"),
            &format!("session: {to}, {before}"),
        );
        assert_ne!(yaml, moved);
        let moved = moved.replace(&format!("removed: [{to}]"), &format!("removed: [{from}]"));
        fs::write(path, moved).unwrap();
        bridge.sighup();
        wait_until("the reload", TIMEOUT, || {
            bridge.stderr().matches("config_reloaded").count() > round
        })
        .await;
        until_more_wait(&database).await;
        destination.restart().await;
    }
    stop.send(()).unwrap();
    trickle.await.unwrap();
    wait_for("all have been sent", TIMEOUT, async || {
        (waiting(&database).await == 0).then_some(())
    })
    .await;
}

async fn waiting(database: &Postgres) -> u64 {
    // Without `moved_from`, what the old session still gets is kept as a dead letter.
    let waiting = "SELECT count(*) FROM bridge_waiting WHERE reason IS DISTINCT FROM 'unrouted'";
    database.sql(waiting).await.parse().unwrap()
}

async fn until_more_wait(database: &Postgres) {
    let before = waiting(database).await;
    wait_for("more messages wait", TIMEOUT, async || {
        (waiting(database).await > before + 200).then_some(())
    })
    .await;
}
