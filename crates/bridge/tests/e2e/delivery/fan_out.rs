//! One source and several destinations, which do not slow down each other.

use std::time::Duration;

use bridge_testkit::{BindingLedger, MessageCollector, Mosquitto, Proxy, numbered};

use crate::fixture::{BridgeBuilder, TIMEOUT, acknowledgements, publish, until_acknowledged};

#[tokio::test]
async fn one_destination_dead_one_slow_one_healthy_each_has_its_own_pace_and_policy() {
    const SENT: u64 = 1_000;
    const ROOM: u64 = 100;
    let source = Mosquitto::start().await;
    let healthy = Mosquitto::start().await;
    let slow = Mosquitto::builder().persistence(true).start().await;
    let mut dead = Mosquitto::builder().persistence(true).start().await;
    let at_healthy = MessageCollector::start(healthy.port(), "t/#").await;
    let at_slow = MessageCollector::start(slow.port(), "t/#").await;
    let at_dead = MessageCollector::start(dead.port(), "t/#").await;
    dead.stop().await;
    let far = Proxy::start(slow.port()).await;
    let urls = [
        ("healthy", healthy.url()),
        ("slow", far.url()),
        ("dead", dead.url()),
    ];
    let bounded = "session: dead, queue: { max_entries: 100, on_full: drop_oldest },";
    let bridge = BridgeBuilder::fan_out(&source.url(), &urls, "")
        .replace("client_id: slow,", "client_id: slow, max_in_flight: 1,")
        .replace("session: dead,", bounded)
        .start()
        .await;
    // Each message takes 40 ms, one after the other, so all of them take 40 s.
    far.delay(Duration::from_millis(20));
    publish(source.port(), (0..SENT).map(|n| numbered("t", n, 64))).await;
    at_healthy.until(SENT, TIMEOUT).await;
    let reached = at_slow.distinct();
    assert!(reached < SENT, "{reached}: not slow, so nothing is shown");
    let of_dead = bridge.until_at(("all", "dead"), "its bound holds", |l| l.received == SENT);
    let of_dead = of_dead.await;
    assert_eq!((of_dead.queued, of_dead.dropped), (ROOM, SENT - ROOM));
    // Every binding has settled its messages, so the source gets all acknowledgements.
    let all = usize::try_from(SENT).unwrap();
    until_acknowledged(&source, "plant", all).await;
    assert_eq!(acknowledgements(&source, "plant"), all);
    let all = |ledger: &BindingLedger| ledger.is_drained() && ledger.delivered == SENT;
    bridge
        .until_at(("all", "healthy"), "all is there", all)
        .await;

    far.delay(Duration::ZERO);
    dead.restart().await;
    // Each message needs a round trip of its own, which takes long on a busy machine.
    for hundreds in 1..=SENT / 100 {
        at_slow.until(hundreds * 100, TIMEOUT).await;
    }
    at_dead.until(ROOM, TIMEOUT).await;
    for (binding, collector, delivered) in [
        ("slow", &at_slow, SENT),
        ("dead", &at_dead, ROOM),
        ("healthy", &at_healthy, SENT),
    ] {
        let ledger = bridge.until_at(("all", binding), "it is drained", BindingLedger::is_drained);
        let ledger = ledger.await;
        assert_eq!(ledger.delivered, delivered, "{binding}: {ledger}");
        collector.barrier().await;
        let tally = collector.tally();
        assert_eq!(
            (tally.duplicates(), tally.out_of_order()),
            (0, 0),
            "{binding}"
        );
    }
    assert_eq!(
        at_dead.tally().missing(SENT),
        (0..SENT - ROOM).collect::<Vec<_>>()
    );
}
