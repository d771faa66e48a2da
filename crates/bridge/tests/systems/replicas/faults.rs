//! Replicas under load, with random faults.

use std::collections::BTreeMap;
use std::os::unix::process::ExitStatusExt as _;
use std::time::Duration;

use bridge_core::{Clock as _, SystemClock};
use bridge_testkit::{
    MessageCollector, RawClient, SeededRng, numbered, trickle, wait_for, wait_until,
};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

use crate::replicas::group::{Group, LEASE, Reading, TIMEOUT, asked};

async fn a_fault(
    group: &mut Group,
    collector: &MessageCollector,
    chance: &mut SeededRng,
) -> &'static str {
    let who = usize::try_from(chance.below(group.replicas.len() as u64)).unwrap();
    let a_while = Duration::from_millis(chance.below(8_000));
    let bridge = &mut group.replicas[who].bridge;
    match chance.below(6) {
        0 => {
            bridge.kill().await;
            sleep(a_while).await;
            bridge.relaunch();
            "killed"
        }
        1 => {
            bridge.pause();
            sleep(a_while).await;
            bridge.resume();
            "halted"
        }
        2 => {
            bridge.sigterm();
            let status = bridge.wait().await;
            let output = bridge.output();
            // The database may still be away, or the process may not have begun to listen to signals.
            let is_told = output.contains("the waiting messages could not be written");
            let is_fine = match status.code() {
                Some(0) => true,
                Some(1) => is_told,
                Some(_) => false,
                None => status.signal() == Some(15),
            };
            assert!(is_fine, "{status}: {output}");
            bridge.relaunch();
            "stopped"
        }
        3 => {
            group.database.kill().await;
            sleep(a_while / 4).await;
            group.database.restart().await;
            "without the database"
        }
        4 => {
            group.database.pause();
            sleep(a_while).await;
            group.database.resume();
            "with a silent database"
        }
        _ => {
            let all: Vec<_> = (0..group.replicas.len()).collect();
            group.restart_destination(collector, &all).await;
            "with the destination restarted"
        }
    }
}

async fn rounds_of_faults(count: usize, reading: Reading) {
    let mut group = Group::with_follower(count, reading).await;
    let collector = group.collector().await;
    if reading == Reading::Exclusive {
        // After this, the source broker has a session, and keeps messages for it.
        group.active().await;
    }
    let rounds = asked("BRIDGE_REPLICA_ROUNDS").unwrap_or(3);
    let seed = asked("BRIDGE_REPLICA_SEED");
    let mut chance = SeededRng::new(seed.unwrap_or_else(|| SystemClock::new().wall().as_millis()));
    println!("{chance:?}");
    let (stop, stopped) = oneshot::channel();
    let trickle = tokio::spawn(trickle(group.source.port(), stopped));
    let mut faults = BTreeMap::<&str, u32>::new();
    let mut longest = Duration::ZERO;
    for round in 0..rounds {
        let fault = if round == rounds / 2 {
            group.fail_over().await;
            "with the database failed over"
        } else {
            a_fault(&mut group, &collector, &mut chance).await
        };
        *faults.entry(fault).or_default() += 1;
        let (before, over) = (collector.distinct(), Instant::now());
        wait_until("messages arrive again", TIMEOUT, || {
            collector.distinct() > before + 50
        })
        .await;
        longest = longest.max(over.elapsed());
    }
    stop.send(()).unwrap();
    let all = trickle.await.unwrap();
    collector.until(all, TIMEOUT).await;
    let tally = collector.tally();
    println!(
        "{all} messages, {} duplicates, {} out of order, at most {longest:.1?} without a message \
         after a fault: {faults:?}",
        tally.duplicates(),
        tally.out_of_order()
    );
    assert_eq!((tally.missing(all).len(), tally.damaged()), (0, 0));
    if reading == Reading::Exclusive {
        assert_eq!(tally.out_of_order(), 0);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: its faults are random and last up to 8 s"]
async fn i07_three_replicas_lose_nothing_in_rounds_of_faults() {
    rounds_of_faults(3, Reading::Shared).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: its faults are random and last up to 8 s"]
async fn i07_a_pair_loses_nothing_and_keeps_the_order_in_rounds_of_faults() {
    rounds_of_faults(2, Reading::Exclusive).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn a_replica_that_was_halted_past_its_lease_sends_nothing_of_its_old_queue() {
    const MESSAGES: u64 = 2_000;
    let mut group = Group::start(2, Reading::Shared).await;
    let collector = group.collector().await;
    group.destination.stop().await;
    group.publish_numbers(0..MESSAGES).await;
    group.until_stored(MESSAGES).await;
    group.replicas[0].bridge.pause();
    group.until_queued(&[1], MESSAGES).await;
    group.restart_destination(&collector, &[1]).await;
    collector.until(MESSAGES, TIMEOUT).await;
    group.replicas[0].bridge.resume();
    wait_until("it notices", TIMEOUT, || {
        group.replicas[0].bridge.output().contains("queue_lost")
    })
    .await;
    // It goes on with new messages.
    group.replicas[0].bridge.ready().await;
    group.publish_numbers(MESSAGES..MESSAGES + 100).await;
    collector.until(MESSAGES + 100, TIMEOUT).await;
    collector.barrier().await;
    assert_eq!(collector.tally().duplicates(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn after_a_long_outage_of_the_database_each_replica_goes_on_with_its_own_queue() {
    const MESSAGES: u64 = 1_000;
    let mut group = Group::start(2, Reading::Shared).await;
    let collector = group.collector().await;
    group.destination.stop().await;
    group.publish_numbers(0..MESSAGES).await;
    group.until_queued(&[0, 1], MESSAGES).await;
    group.database.kill().await;
    // All leases end, and nobody can renew one.
    sleep(Duration::from_secs(8)).await;
    group.database.restart().await;
    for replica in &group.replicas {
        wait_until("it notices both", TIMEOUT, || {
            let log = replica.bridge.output();
            let has = |event| {
                log.lines()
                    .any(|line| line.contains(event) && line.contains("store_failing"))
            };
            has("condition_began") && has("condition_ended")
        })
        .await;
    }
    group.restart_destination(&collector, &[0, 1]).await;
    collector.until(MESSAGES, TIMEOUT).await;
    let logs = group.logs();
    assert!(!logs.contains("queue_adopted") && !logs.contains("queue_lost"));
    assert_eq!(collector.tally().duplicates(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn a_replica_that_was_halted_past_its_lease_publishes_no_stored_message_from_its_memory() {
    const MESSAGES: u64 = 20;
    let messages = || (0..MESSAGES).map(|number| numbered("t", number, 64));
    let mut group = Group::start(0, Reading::Shared).await;
    group.max_in_flight = 5;
    let halted = group.add().await;
    let owner = group.first_owner().await;
    let collector = group.collector().await;
    // The first five are on their way, and the others wait in the memory of the replica.
    group.destination.pause();
    group.publish(messages()).await;
    // A message that is not stored is sent after the halt: no other replica may have it.
    group.until_stored(MESSAGES).await;
    group.replicas[halted].bridge.pause();
    group.destination.resume();
    // Some brokers give the messages of a client that is gone to the others of its group. Mosquitto
    // does not, so the test does it: it ends the session of the halted replica, and publishes again.
    let session = RawClient::connect(group.source.port(), "plant-0").await;
    session.unwrap().disconnect().await.unwrap();
    group.add().await;
    group.publish(messages()).await;
    collector.until(MESSAGES, TIMEOUT).await;
    let there = format!("SELECT count(*) FROM bridge_owner WHERE name = '{owner}'");
    wait_for("its queue is taken over", TIMEOUT, async || {
        (group.database.sql(&there).await == "0").then_some(())
    })
    .await;
    group.until_stored(0).await;
    collector.barrier().await;
    let before = collector.tally().duplicates();
    group.replicas[halted].bridge.resume();
    wait_until("it notices", TIMEOUT, || {
        group.replicas[halted]
            .bridge
            .output()
            .contains("queue_lost")
    })
    .await;
    group.replicas[halted].bridge.ready().await;
    collector.barrier().await;
    assert_eq!(collector.tally().duplicates(), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn new_messages_pass_while_the_database_is_away_for_longer_than_the_lease() {
    let mut group = Group::start(1, Reading::Shared).await;
    let collector = group.collector().await;
    let mut published = 0;
    for silent in [true, false] {
        if silent {
            group.database.pause();
        } else {
            group.database.resume();
            group.database.kill().await;
            // It also starts without the database.
            group.replicas[0].bridge.kill().await;
            group.replicas[0].bridge.relaunch();
        }
        let end = Instant::now() + 2 * LEASE;
        while Instant::now() < end {
            group.publish([numbered("t", published, 64)]).await;
            published += 1;
            collector.until(published, TIMEOUT).await;
            sleep(Duration::from_millis(100)).await;
        }
    }
    let output = group.replicas[0].bridge.output();
    assert!(!output.contains("session_stepped_down"), "{output}");
    assert!(published > 100, "only {published} messages passed");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i14_without_its_database_a_bridge_sends_what_it_can_and_acknowledges_nothing_else() {
    let mut group = Group::start(1, Reading::Shared).await;
    let collector = group.collector().await;
    group.database.kill().await;
    // The destination accepts these at once.
    group.publish_numbers(0..500).await;
    collector.until(500, TIMEOUT).await;
    // These have nowhere to go: they stay at the source.
    group.destination.stop().await;
    group.publish_numbers(500..1_000).await;
    wait_for("people can see why", TIMEOUT, async || {
        let conditions = group.ask(0, "GET", "conditions", "").await;
        (conditions["items"][0]["type"] == "store_failing").then_some(())
    })
    .await;
    sleep(Duration::from_secs(7)).await;
    group.replicas[0].bridge.kill().await;
    group.database.restart().await;
    group.restart_destination(&collector, &[]).await;
    group.replicas[0].bridge.relaunch();
    collector.until(1_000, TIMEOUT).await;
    assert_eq!(collector.tally().damaged(), 0);
}
