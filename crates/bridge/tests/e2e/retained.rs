//! Retained messages.

mod catch_up;
mod fetch;
mod other_brokers;
mod read_back;
mod redrive;
pub(crate) mod repeats;
mod replays;
mod restore;
mod two_routes;
mod unavailable;

use bridge_testkit::{BindingLedger, Installation, Mosquitto, RawPublish, TestConfig, wait_for};

use crate::fixture::{
    BRIDGE, Bridge, BridgeBuilder, Fixture, TIMEOUT, publish, subscriber, values, values_below,
};

/// The ways to speak to a source: they differ in how a replay can be recognised.
const PROTOCOLS: [&str; 3] = [
    "protocol: 5",
    "protocol: 3.1.1",
    "protocol: 3.1.1, bridge_bit: true",
];

/// Starts a bridge with an admin API. `sessions` has the name and the fields of each session, and `routes`
/// a line for each route.
async fn start_bridge(sessions: &[(&str, String)], routes: &[&str]) -> Bridge {
    let session = |(name, fields): &(&str, String)| {
        format!("{name}: {{ {fields}, reconnect: {{ min: 20ms, max: 200ms }} }}")
    };
    let sessions: Vec<_> = sessions.iter().map(session).collect();
    let (sessions, routes) = (sessions.join("\n  "), routes.join("\n  "));
    let yaml = format!("sessions:\n  {sessions}\nroutes:\n  {routes}\n");
    let builder = BridgeBuilder::from_yaml(&yaml).with_admin();
    builder.ready_at("full").start().await
}

/// The fields of an MQTT session.
fn mqtt(name: &'static str, url: &str, more: &str) -> (&'static str, String) {
    let settings = format!("url: {url}, client_id: {name}, {more}");
    (name, settings.trim_end_matches([',', ' ']).to_owned())
}

/// Publishes `count` retained messages below `prefix`. Every tenth has QoS 0.
async fn retain(port: u16, prefix: &str, count: usize, payload: &str) {
    let value = |number| RawPublish::new(format!("{prefix}/{number}"), payload.to_owned());
    let qos = |number| u8::from(number % 10 != 1);
    publish(port, (0..count).map(|n| value(n).qos(qos(n)).retained())).await;
}

/// Waits until a broker has exactly the retained messages of another one.
async fn until_same_values(port: u16, as_at: u16) {
    wait_for("both have the same values", TIMEOUT, async || {
        (values(port).await == values(as_at).await).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_newest_value_is_retained_though_the_one_before_it_has_a_higher_qos() {
    for away in [true, false] {
        let mut env = Fixture::start(|config| config).await;
        if away {
            env.destination.stop().await;
        }
        let topics: Vec<_> = (0..20).map(|number| format!("s/{number:02}")).collect();
        // Publish the old values first and wait, because the source broker may also change the
        // order of messages with a different QoS.
        for (text, qos) in [("old", 2), ("new", 1)] {
            let values = topics
                .iter()
                .map(|topic| RawPublish::new(topic, text).qos(qos).retained());
            env.publish(values).await;
        }
        if away {
            env.queued(40).await;
            env.destination.restart().await;
        }
        env.drained(40).await;
        let newest: Vec<_> = topics.iter().map(|topic| format!("{topic}=new")).collect();
        assert_eq!(
            values_below(env.destination.port(), "").await,
            newest,
            "away: {away}"
        );
    }
}

#[tokio::test]
async fn a_value_cleared_while_the_destination_is_away_is_cleared_there_too() {
    let mut env = Fixture::start(|config| config).await;
    env.publish([
        RawPublish::new("status/pump", "on").retained(),
        RawPublish::new("status/valve", "open").retained(),
    ])
    .await;
    env.drained(2).await;
    assert_eq!(
        values_below(env.destination.port(), "").await,
        ["status/pump=on", "status/valve=open"]
    );
    env.destination.stop().await;
    env.publish([
        RawPublish::new("status/pump", "").retained(),
        RawPublish::new("status/valve", "shut").retained(),
    ])
    .await;
    env.queued(2).await;
    env.destination.restart().await;
    env.drained(4).await;
    assert_eq!(
        values_below(env.destination.port(), "").await,
        ["status/valve=shut"]
    );
}

#[tokio::test]
async fn a_value_cleared_while_the_destination_is_there_is_cleared_there_too() {
    let env = Fixture::start(|config| config).await;
    env.publish([
        RawPublish::new("status/pump", "on").retained(),
        RawPublish::new("status/pump", "").retained(),
        RawPublish::new("status/valve", "open").retained(),
    ])
    .await;
    env.drained(3).await;
    assert_eq!(
        values_below(env.destination.port(), "").await,
        ["status/valve=open"]
    );
}

#[tokio::test]
async fn a_late_subscriber_gets_what_was_retained() {
    let env = Fixture::start(|config| config).await;
    let mut early = env.subscriber().await;
    env.publish([
        RawPublish::new("status/pump", "on").retained(),
        RawPublish::new("event/pump", "started"),
    ])
    .await;
    let seen = early.collect(2, TIMEOUT).await.unwrap();
    let flags: Vec<_> = seen.iter().map(|m| (m.topic.as_str(), m.retain)).collect();
    assert_eq!(flags, [("status/pump", true), ("event/pump", false)]);
    assert_eq!(
        values_below(env.destination.port(), "").await,
        ["status/pump=on"]
    );
}

#[tokio::test]
async fn a_binding_may_retain_always_or_never() {
    for (policy, topic, kept) in [
        ("always", "event/pump", vec!["event/pump=x"]),
        ("never", "status/pump", vec![]),
    ] {
        let env = Fixture::start(|config| config.binding(format!("retain: {policy}"))).await;
        let mut message = RawPublish::new(topic, "x");
        message.retain = policy == "never";
        env.publish([message]).await;
        env.drained(1).await;
        let values = values_below(env.destination.port(), "").await;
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
        let ledger = BindingLedger::until(
            &bridge,
            ("all", "out"),
            "the new one is delivered",
            TIMEOUT,
            |ledger| ledger.delivered == ledger.received && ledger.received % 2 == 1,
        )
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
    for (bit, expected) in [(true, vec!["s=new"]), (false, vec!["s=old"])] {
        let source = Mosquitto::start().await;
        publish(source.port(), [RawPublish::new("s", "old").retained()]).await;
        let builder = Fixture::builder(|config| {
            config
                .plant("protocol: 3.1.1")
                .plant(format!("bridge_bit: {bit}"))
        });
        let env = builder.between(source, Mosquitto::start().await).await;
        env.drained(1).await;
        env.publish([RawPublish::new("s", "new").retained()]).await;
        env.drained(2).await;
        assert_eq!(
            values_below(env.destination.port(), "").await,
            expected,
            "{bit}"
        );
    }
}
