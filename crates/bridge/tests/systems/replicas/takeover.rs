//! What happens to the queue of a replica that does not return.

use tokio::time::Instant;

use crate::replicas::group::{Group, Reading, TIMEOUT, asked};

/// `BRIDGE_REPLICA_MESSAGES` sets the number of messages.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn the_queue_of_a_replica_that_is_gone_arrives_through_the_others() {
    let messages = asked("BRIDGE_REPLICA_MESSAGES").unwrap_or(3_000);
    let mut group = Group::start(3, Reading::Shared).await;
    let collector = group.collector().await;
    group.destination.stop().await;
    group.publish_numbers(0..messages).await;
    group.until_stored(messages).await;
    group.replicas[0].bridge.kill().await;
    group.restart_destination(&collector, &[1, 2]).await;
    let killed = Instant::now();
    collector.until(messages, TIMEOUT).await;
    println!("{messages} messages arrived after {:?}", killed.elapsed());
    let tally = collector.tally();
    assert_eq!((tally.duplicates(), tally.damaged()), (0, 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_stops_leaves_its_queue_to_the_others() {
    const MESSAGES: u64 = 1_000;
    let mut group = Group::start(2, Reading::Shared).await;
    let collector = group.collector().await;
    group.destination.stop().await;
    group.publish_numbers(0..MESSAGES).await;
    group.until_queued(&[0, 1], MESSAGES).await;
    group.replicas[0].bridge.sigterm();
    let status = group.replicas[0].bridge.wait().await;
    assert_eq!(
        status.code(),
        Some(0),
        "{}",
        group.replicas[0].bridge.output()
    );
    group.until_queued(&[1], MESSAGES).await;
    group.restart_destination(&collector, &[1]).await;
    collector.until(MESSAGES, TIMEOUT).await;
    assert_eq!(collector.tally().duplicates(), 0);
}

/// Both files are in use at once, and each replica takes over a queue with the name of the other file.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn replicas_with_the_old_and_the_new_name_send_each_others_queues() {
    for survivor in [0, 1] {
        let mut group = Group::start(2, Reading::Shared).await;
        let collector = group.collector().await;
        group.destination.stop().await;
        let path = group.replicas[1].installation.config_path();
        let yaml = std::fs::read_to_string(&path).unwrap();
        let yaml = yaml.replace(" out:\n", " out:\n        id: all/out\n");
        std::fs::write(&path, yaml.replace("\n  all:", "\n  renamed:")).unwrap();
        let answer = group
            .ask(1, "POST", "config/reload", "{}")
            .await
            .to_string();
        assert!(answer.contains("binding renamed/out"), "{answer}");
        group.publish_numbers(0..400).await;
        group.until_stored(400).await;
        group.replicas[1 - survivor].bridge.kill().await;
        group.restart_destination(&collector, &[survivor]).await;
        collector.until(400, TIMEOUT).await;
    }
}
