//! The first message of a queue is refused, and thousands of messages wait behind it.

use bridge_testkit::{MessageCollector, Mosquitto, Proxy, RawPublish, TestConfig, numbered};

use crate::fixture::{Bridge, TIMEOUT, json_of, publish};

/// The number of waiting messages in the real incident that this test repeats.
const BEHIND: u64 = 8_404;

fn behind_a_refused_one() -> impl Iterator<Item = RawPublish> {
    let rest = (0..BEHIND).map(|number| numbered("audit", number, 64));
    std::iter::once(RawPublish::new("denied", "x")).chain(rest)
}

#[tokio::test]
async fn i02_behind_what_an_acl_denies_8404_messages_arrive_in_the_same_pass() {
    let source = Mosquitto::start().await;
    let destination = Mosquitto::builder()
        .acl("topic read #\ntopic write audit/#\ntopic write testkit/#\n")
        .start()
        .await;
    let collector = MessageCollector::start(destination.port(), "audit/#").await;
    let mut line = Proxy::start(destination.port()).await;
    line.refuse().await;
    let config = TestConfig::between(source.url(), line.url());
    let bridge = Bridge::start(&config).await;
    publish(source.port(), behind_a_refused_one()).await;
    bridge.queued(BEHIND + 1).await;

    line.accept().await;
    let ledger = bridge
        .until("what is behind it arrives", |ledger| ledger.queued == 0)
        .await;
    assert_eq!((ledger.delivered, ledger.deferred), (BEHIND, 1), "{ledger}");
    assert_eq!(ledger.dead_letters, 0, "{ledger}");
    collector.until(BEHIND, TIMEOUT).await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!((tally.duplicates(), tally.out_of_order()), (0, 0));

    // All this happened on one connection, and the denied message was sent once.
    let log = destination.log();
    assert_eq!(log.matches(" as bridge-cloud ").count(), 1);
    assert_eq!(log.matches("Denied PUBLISH from bridge-cloud ").count(), 1);
    let status = json_of(&bridge.installation, "status DATA").await;
    assert_eq!(status["bindings"][0]["deferred"]["entries"], 1, "{status}");
    let metrics = bridge.metrics().await;
    assert_eq!(metrics.whole("bridge_queue_blocked", &[]), Some(0));
    assert_eq!(
        metrics.whole("bridge_queue_replayed_total", &[]),
        Some(BEHIND)
    );
}
