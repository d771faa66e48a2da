//! Retained messages.

mod fetch;
mod other_brokers;
mod redrive;
mod replays;
mod restore;
mod unavailable;
pub(crate) mod values;

use bridge_testkit::{Installation, Mosquitto, RawPublish, TestConfig};

use crate::fixture::{BRIDGE, Line, TIMEOUT, publish, subscriber, until};

/// The topic of a message that marks the end of the retained ones.
const BEHIND: &str = "behind";

/// The retained messages that a late subscriber at the destination gets.
async fn retained_at_the_destination(line: &Line) -> Vec<(String, String)> {
    let mut late = line.subscriber().await;
    // The broker sends the retained messages at once, and then this later message.
    publish(line.destination.port(), [RawPublish::new(BEHIND, "")]).await;
    let mut values = Vec::new();
    loop {
        let message = late.recv(TIMEOUT).await.unwrap();
        if message.topic == BEHIND {
            break;
        }
        assert!(message.retain, "{message:?}");
        values.push((message.topic.clone(), message.text().to_owned()));
    }
    values.sort();
    values
}

fn value(topic: &str, value: &str) -> (String, String) {
    (topic.to_owned(), value.to_owned())
}

#[tokio::test]
async fn the_newest_value_is_retained_though_the_one_before_it_has_a_higher_qos() {
    for away in [true, false] {
        let mut line = Line::start(|config| config).await;
        if away {
            line.destination.stop().await;
        }
        let topics: Vec<_> = (0..20).map(|number| format!("s/{number:02}")).collect();
        // Publish the old values first and wait, because the source broker may also change the
        // order of messages with a different QoS.
        for (text, qos) in [("old", 2), ("new", 1)] {
            let values = topics
                .iter()
                .map(|topic| RawPublish::new(topic, text).qos(qos).retained());
            line.publish(values).await;
        }
        if away {
            line.queued(40).await;
            line.destination.restart().await;
        }
        line.drained(40).await;
        let newest: Vec<_> = topics.iter().map(|topic| value(topic, "new")).collect();
        assert_eq!(
            retained_at_the_destination(&line).await,
            newest,
            "away: {away}"
        );
    }
}

#[tokio::test]
async fn a_value_cleared_while_the_destination_is_away_is_cleared_there_too() {
    let mut line = Line::start(|config| config).await;
    line.publish([
        RawPublish::new("status/pump", "on").retained(),
        RawPublish::new("status/valve", "open").retained(),
    ])
    .await;
    line.drained(2).await;
    assert_eq!(
        retained_at_the_destination(&line).await,
        [value("status/pump", "on"), value("status/valve", "open")]
    );
    line.destination.stop().await;
    line.publish([
        RawPublish::new("status/pump", "").retained(),
        RawPublish::new("status/valve", "shut").retained(),
    ])
    .await;
    line.queued(2).await;
    line.destination.restart().await;
    line.drained(4).await;
    assert_eq!(
        retained_at_the_destination(&line).await,
        [value("status/valve", "shut")]
    );
}

#[tokio::test]
async fn a_value_cleared_while_the_destination_is_there_is_cleared_there_too() {
    let line = Line::start(|config| config).await;
    line.publish([
        RawPublish::new("status/pump", "on").retained(),
        RawPublish::new("status/pump", "").retained(),
        RawPublish::new("status/valve", "open").retained(),
    ])
    .await;
    line.drained(3).await;
    assert_eq!(
        retained_at_the_destination(&line).await,
        [value("status/valve", "open")]
    );
}

#[tokio::test]
async fn a_late_subscriber_gets_what_was_retained() {
    let line = Line::start(|config| config).await;
    let mut early = line.subscriber().await;
    line.publish([
        RawPublish::new("status/pump", "on").retained(),
        RawPublish::new("event/pump", "started"),
    ])
    .await;
    let seen = early.collect(2, TIMEOUT).await.unwrap();
    let flags: Vec<_> = seen.iter().map(|m| (m.topic.as_str(), m.retain)).collect();
    assert_eq!(flags, [("status/pump", true), ("event/pump", false)]);
    assert_eq!(
        retained_at_the_destination(&line).await,
        [value("status/pump", "on")]
    );
}

#[tokio::test]
async fn a_binding_may_retain_always_or_never() {
    for (policy, topic, kept) in [
        ("always", "event/pump", vec![value("event/pump", "x")]),
        ("never", "status/pump", vec![]),
    ] {
        let line = Line::start(|config| config.binding(format!("retain: {policy}"))).await;
        let mut message = RawPublish::new(topic, "x");
        message.retain = policy == "never";
        line.publish([message]).await;
        line.drained(1).await;
        let values = retained_at_the_destination(&line).await;
        assert_eq!(values, kept, "{policy}");
    }
}

#[tokio::test]
async fn a_binding_that_is_new_gets_the_values_that_its_source_has_retained() {
    let (source, destination) = (Mosquitto::start().await, Mosquitto::start().await);
    let values = ["a", "b"].map(|topic| RawPublish::new(topic, "1").retained());
    publish(source.port(), values).await;
    let config = TestConfig::between(source.url(), destination.url());
    let moved = config.clone().binding("topic: \"moved/{topic}\"");
    let installation = Installation::new(&config);
    let mut received = Vec::new();
    for config in [&config, &config, &moved, &moved] {
        installation.reconfigure(config);
        let mut bridge = installation.bridge(BRIDGE).start().await;
        // Retained messages arrive before this one.
        publish(source.port(), [RawPublish::new("live", "x")]).await;
        let ledger = until(&bridge, "the live one is delivered", |ledger| {
            ledger.delivered == ledger.received && ledger.received % 2 == 1
        })
        .await;
        received.push(ledger.received);
        bridge.sigterm();
        bridge.wait().await;
    }
    assert_eq!(
        received,
        [3, 1, 3, 1],
        "with each new binding, and only then"
    );
    let line = "the destination has both";
    let mut late = subscriber(destination.port()).await;
    let values = late.collect(4, TIMEOUT).await.expect(line);
    let mut topics: Vec<_> = values.into_iter().map(|value| value.topic).collect();
    topics.sort();
    assert_eq!(topics, ["a", "b", "moved/a", "moved/b"]);
}

/// With `bridge_bit`, the session tells the broker that it is a bridge, as Mosquitto's own bridges
/// do. Then the broker keeps the retain flag.
#[tokio::test]
async fn a_source_on_mqtt_3_1_1_keeps_the_flag_for_a_bridge() {
    for (bit, expected) in [
        (true, vec![value("s", "new")]),
        (false, vec![value("s", "old")]),
    ] {
        let source = Mosquitto::start().await;
        publish(source.port(), [RawPublish::new("s", "old").retained()]).await;
        let line = Line::between(source, Mosquitto::start().await, |config| {
            config
                .plant("protocol: 3.1.1")
                .plant(format!("bridge_bit: {bit}"))
        })
        .await;
        line.drained(1).await;
        line.publish([RawPublish::new("s", "new").retained()]).await;
        line.drained(2).await;
        assert_eq!(retained_at_the_destination(&line).await, expected, "{bit}");
    }
}
