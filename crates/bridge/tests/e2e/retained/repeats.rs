//! A source repeats two messages of one topic after a cut, and the bridge recognises only the newer one.

use std::convert::identity;

use bridge_testkit::{CutMode, Mosquitto, Proxy, RawPublish, TestConfig, wait_for};

use crate::fixture::{Bridge, TIMEOUT, publish, subscriber, take_down};

/// The source misses the acknowledgement of the older message, while the newer one waits for room in the queue.
/// After the cut, it repeats both. `as_published` turns a message for the destination into one for the source.
pub(crate) async fn expect_newer_message_last(
    start_bridge: impl AsyncFnOnce(TestConfig) -> Bridge,
    as_published: impl Fn(RawPublish) -> RawPublish,
) {
    let (source, home) = (Mosquitto::start().await, Mosquitto::start().await);
    let (line, mut way_home) = tokio::join!(Proxy::start(source.port()), Proxy::start(home.port()));
    let config = TestConfig::between(line.url(), way_home.url());
    let bridge = start_bridge(config.binding("queue: { max_entries: 1 }")).await;
    let mut subscriber = subscriber(home.port()).await;
    take_down(&mut way_home).await;
    line.stall_clients();
    let [sent, _] = line.bytes();
    let states = ["running", "stopped"].map(|state| RawPublish::new("sensors/pump", state));
    publish(source.port(), states.map(&as_published)).await;
    let has_answered = async || (line.bytes()[0] > sent).then_some(());
    wait_for("the first message is acknowledged", TIMEOUT, has_answered).await;
    let received = "bridge_source_received_total";
    bridge.until_metric(received, &[], 2).await;
    line.cut(CutMode::Finish);
    let has_reconnected = async || (line.connections() > 1).then_some(());
    wait_for("the bridge reconnects", TIMEOUT, has_reconnected).await;
    line.resume();
    let last = as_published(RawPublish::new("sensors/end", "end"));
    publish(source.port(), [last]).await;
    way_home.accept().await;

    let mut states = Vec::new();
    while states.last().is_none_or(|it| it != "end") {
        states.push(subscriber.recv(TIMEOUT).await.unwrap().text().to_owned());
    }
    assert_eq!(states[states.len() - 2], "stopped", "{states:?}");
}

#[tokio::test]
async fn i44_a_topic_without_retained_messages_ends_with_the_newer_of_two_repeated_ones() {
    let start = async |config: TestConfig| Bridge::start(&config).await;
    expect_newer_message_last(start, identity).await;
}

#[tokio::test]
async fn i08_a_binding_that_retains_every_message_ends_with_the_newer_of_two_repeated_ones() {
    let start = async |config: TestConfig| Bridge::start(&config.binding("retain: always")).await;
    expect_newer_message_last(start, identity).await;
}

#[tokio::test]
async fn i08_a_retained_message_of_qos_2_that_waits_for_room_follows_an_older_repeated_one() {
    let as_published = |it: RawPublish| {
        let qos = if it.text() == "running" { 1 } else { 2 };
        it.retained().qos(qos)
    };
    let start = async |config: TestConfig| Bridge::start(&config).await;
    expect_newer_message_last(start, as_published).await;
}
