//! The state of steps in a shared queue.

use bridge_testkit::{RawClient, RawPublish};

use crate::replicas::group::{Group, Reading, TIMEOUT};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits three times for a lease to end"]
async fn i07_an_open_window_moves_to_the_next_active_replica_and_back() {
    let mut group = Group::prepare(Reading::Exclusive).await;
    group.route = "steps: [time: { from: .t, max_age: 36500d }, aggregate: { every: 1m, value: .v, idle: 1h }, transform: .sum]";
    group.add().await;
    group.add().await;
    let mut receiver = RawClient::connect(group.destination.port(), "receiver")
        .await
        .unwrap();
    receiver.subscribe(&[("t/#", 1)]).await.unwrap();
    let reading = |key, seconds: u64, value: u64| {
        RawPublish::new(
            key,
            format!(r#"{{"t": {}, "v": {value}}}"#, 1_700_000_040 + seconds),
        )
    };
    let mut next =
        async |expected: &str| while receiver.recv(TIMEOUT).await.unwrap().text() != expected {};
    for (round, value) in [1, 10, 100].into_iter().enumerate() {
        let active = group.active().await;
        group.replicas[active].bridge.ready().await;
        // The result of the other key shows that this replica has taken the reading.
        let (round, marker) = (round as u64, (1_000 + round).to_string());
        group
            .publish([
                reading("t/a", round, value),
                reading("t/b", 120 * round, 1_000 + round),
                reading("t/b", 120 * round + 60, 0),
            ])
            .await;
        next(&marker).await;
        let bridge = &group.replicas[active].bridge;
        bridge.pause();
        let other = &group.replicas[1 - active].bridge;
        bridge_testkit::wait_for("the other one is active", TIMEOUT, async || {
            (other.metrics().await.whole("bridge_lease_held", &[]) == Some(1)).then_some(())
        })
        .await;
        bridge.resume();
    }
    group.publish([reading("t/a", 60, 0)]).await;
    next("111").await;
}
