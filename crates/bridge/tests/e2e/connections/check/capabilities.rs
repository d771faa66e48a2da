//! `check --connect` fails for what a broker cannot do, and passes with the settings that it prints.

use bridge_testkit::{
    ActiveMq, Aedes, Behaviour, Ejabberd, Mosquitto, Nats, Proxy, PublishReply, Rabbitmq,
    RawProperty, RawPublish, ScriptedBroker, TestConfig,
};
use serde_json::Value;

use super::check;
use crate::fixture::{Bridge, TIMEOUT, publish, subscriber};

const V311: &str = "protocol: 3.1.1";
const DOWNGRADE: &str = "on_qos_unavailable: downgrade";
const MAX_QOS_1: &str = "limits: { max_qos: 1 }";
const NO_RESTORES: &str = "restore_retained: false";
const COUNTER: &str = "drop_counter: $SYS/broker/publish/messages/dropped";

/// One broker as source and as destination.
fn within(port: u16) -> TestConfig {
    let url = format!("mqtt://127.0.0.1:{port}");
    TestConfig::between(&url, &url)
        .topics(&["ok/in/#"])
        .binding("add_prefix: ok/out/")
}

fn within_311(port: u16) -> TestConfig {
    within(port).plant(V311).cloud(V311)
}

/// The check fails, prints exactly these settings, and passes with them.
async fn assert_needs(config: TestConfig, source: &[&str], destination: &[&str]) {
    let (fine, answer) = check(&config, &[]).await;
    let printed = [1, 0].map(|at| answer["brokers"][at]["settings"].clone());
    assert_eq!(
        printed,
        [source, destination].map(Value::from),
        "{}",
        answer["brokers"]
    );
    assert!(!fine, "{answer}");
    let config = source.iter().copied().fold(config, TestConfig::plant);
    let config = destination.iter().copied().fold(config, TestConfig::cloud);
    let (fine, answer) = check(&config, &["--publish"]).await;
    assert!(fine, "{answer}");
}

async fn assert_fails(config: &TestConfig, options: &[&str], text: &str) {
    let (fine, answer) = check(config, options).await;
    assert!(
        !fine && answer["brokers"].to_string().contains(text),
        "{text}: {answer}"
    );
}

async fn assert_names_denied_filters(config: TestConfig) {
    let config = config.topics(&["denied/a", "ok/in/a", "denied/b", "ok/in/b"]);
    let (fine, answer) = check(&config, &[]).await;
    let reads = answer["brokers"][1]["reads"].as_array().unwrap();
    let is_right = |read: &Value| read["granted"] == read["topic"].to_string().contains("ok/");
    assert!(
        !fine && reads.len() == 4 && reads.iter().all(is_right),
        "{answer}"
    );
}

#[tokio::test]
async fn a_lower_qos_and_no_retained_messages_are_found_with_both_versions() {
    let broker = Mosquitto::builder().config_line("max_qos 0\nretain_available false");
    let (broker, source) = tokio::join!(broker.start(), Mosquitto::start());
    let config = || TestConfig::between(source.url(), broker.url());
    assert_needs(config(), &[], &[DOWNGRADE, "on_retain_unavailable: strip"]).await;
    assert_fails(&config().cloud(V311), &[], "`retain: never`").await;
    assert_needs(
        config().cloud(V311).binding("retain: never"),
        &[],
        &["limits: { max_qos: 0 }", DOWNGRADE],
    )
    .await;
}

#[tokio::test]
async fn a_source_fails_for_each_thing_that_it_lacks() {
    let lacks = |property| Behaviour::new().connack([property]);
    let cases = [
        (
            lacks(RawProperty::WildcardAvailable(0)),
            "wildcard_subscriptions_not",
        ),
        (
            lacks(RawProperty::SharedAvailable(0)),
            "shared_subscriptions_not",
        ),
        (
            lacks(RawProperty::SubscriptionIdAvailable(0)),
            "no subscription identifiers",
        ),
        (lacks(RawProperty::SessionExpiry(300)), "session_expiry: 5m"),
        (
            lacks(RawProperty::SessionExpiry(0)),
            "\"session_mode: ephemeral\"",
        ),
        (Behaviour::new(), "says that it keeps no session"),
        (Behaviour::new().suback(|_| 0), "only with QoS 0"),
    ];
    futures_util::future::join_all(cases.map(async |(behaviour, text)| {
        let broker = ScriptedBroker::behaving(behaviour).await;
        let config = within(broker.port()).topics(&["a/+", "+/b", "$share/g/c"]);
        assert_fails(&config, &[], text).await;
    }))
    .await;
}

#[tokio::test]
async fn a_denied_fetch_is_named_and_fails_the_check_if_a_route_skips_replays() {
    let literal = Behaviour::new().suback(|filter| if filter == "ok/in/#" { 2 } else { 0x87 });
    let literal = literal.connack([RawProperty::SubscriptionIdAvailable(1)]);
    let broker = ScriptedBroker::behaving(literal).await;
    let config = || within(broker.port()).plant("session_mode: ephemeral");
    let (fine, answer) = check(&config(), &[]).await;
    let text = "denies `ok/in/+/#`";
    assert!(fine && answer.to_string().contains(text), "{answer}");
    let events = "  events: { from: { session: plant, topics: [ok/in/#], retained_replays: skip }, \
                  bindings: { out: { session: cloud, add_prefix: ok/events/ } } }";
    assert_fails(&config().binding(format!("\n{events}")), &[], text).await;
}

#[tokio::test]
async fn a_hidden_drop_counter_and_a_second_connection_that_ends_the_first_are_found() {
    let broker = Mosquitto::builder()
        .users([("u", "p")])
        .acl("user u\ntopic #\n");
    let broker = broker.config_line("use_username_as_clientid true");
    let (broker, other) = tokio::join!(broker.start(), Mosquitto::start());
    let config = TestConfig::between(broker.url(), other.url()).route("direction: both");
    let lines = [
        "username: u",
        "password: p",
        "publisher_client_id: out",
        COUNTER,
    ];
    let config = lines.into_iter().fold(config, TestConfig::plant);
    assert_fails(&config, &[], "remove `drop_counter`").await;
    assert_fails(&config, &[], "two connections at a time").await;
}

#[tokio::test]
async fn several_connections_fail_the_check_if_the_login_is_the_client_id() {
    let broker = Mosquitto::builder().users([("u", "p")]);
    let broker = broker.config_line("use_username_as_clientid true");
    let (broker, source) = tokio::join!(broker.start(), Mosquitto::start());
    let config = TestConfig::between(source.url(), broker.url());
    let lines = ["username: u", "password: p", "connections: 3"];
    let config = lines.into_iter().fold(config, TestConfig::cloud);
    assert_fails(&config, &[], "3 connections at a time do not work").await;
}

#[tokio::test]
async fn the_check_names_the_lowest_limit_of_a_backlog_on_a_long_line() {
    let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let line = Proxy::start(destination.port()).await;
    line.delay(std::time::Duration::from_millis(25));
    let config = || TestConfig::between(source.url(), line.url()).cloud("connections: 2");
    for (config, text) in [
        (config(), "at the broker, or raise `connections`"),
        (
            config().binding("max_in_flight: 5"),
            "raise its `max_in_flight`",
        ),
        (
            config().cloud("limits: { rate: 1/s }"),
            "up to 2 messages per second",
        ),
    ] {
        let (fine, answer) = check(&config, &[]).await;
        assert!(
            fine && answer.to_string().contains(text),
            "{text}: {answer}"
        );
    }
}

#[tokio::test]
async fn a_check_takes_nothing_from_a_running_bridge_and_leaves_no_session() {
    let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let config = TestConfig::between(source.url(), destination.url());
    let config = config.topics(&["$share/g/a/#"]).plant(V311);
    let bridge = Bridge::start(&config).await;
    let mut receiver = subscriber(destination.port()).await;
    let is_done = std::cell::Cell::new(false);
    let checking = async {
        let (fine, answer) = check(&config, &[]).await;
        assert!(fine, "{answer}");
        is_done.set(true);
    };
    tokio::join!(checking, async {
        while !is_done.get() {
            publish(source.port(), (0..10).map(|_| RawPublish::new("a/1", "x"))).await;
            receiver.collect(10, TIMEOUT).await.unwrap();
        }
    });
    assert_eq!(
        bridge.metric("bridge_session_connects_total", &[]).await,
        Some(2)
    );
    for broker in [source, destination] {
        let log = broker.log();
        let mut logins = log
            .lines()
            .filter(|it| it.contains("New client") && it.contains("-check-"));
        assert!(
            logins.next_back().unwrap().contains(" c1,"),
            "the last login has a clean start"
        );
    }
}

#[tokio::test]
async fn a_broker_that_ignores_the_bridge_bit_is_found_with_a_message() {
    let echoes = Behaviour::new().reply(|it| {
        let id = it.publish.id.to_be_bytes();
        PublishReply::Bytes([&b"\x30\x03\x00\x01t\x40\x02"[..], &id].concat())
    });
    let (source, broker) = tokio::join!(Mosquitto::start(), ScriptedBroker::behaving(echoes));
    let config = TestConfig::between(source.url(), broker.url()).topics(&["t"]);
    let config = config.route("direction: both").cloud(V311);
    assert_fails(&config, &["--publish"], "its own messages").await;
}

#[tokio::test]
async fn a_fallback_from_the_bridge_bit_on_both_sides_is_a_loop() {
    let mut config = TestConfig::between("mqtt://a", "mqtt://b").route("direction: both");
    for line in [V311, "bridge_bit_fallback: true"] {
        config = config.plant(line).cloud(line);
    }
    let (fine, answer) = check(&config, &[]).await;
    assert!(
        !fine && answer.to_string().contains("go round in a loop"),
        "{answer}"
    );
}

#[tokio::test]
async fn nats_needs_mqtt_3_1_1_without_the_bridge_bit_and_without_qos_2() {
    let (source, nats) = tokio::join!(Mosquitto::start(), Nats::denying("denied"));
    let url = format!("mqtt://127.0.0.1:{}", nats.port());
    let config = || {
        TestConfig::between(source.url(), &url)
            .topics(&["ok/#"])
            .route("direction: both")
    };
    let needed = ["bridge_bit: false", MAX_QOS_1, V311];
    assert_needs(config(), &[], &needed).await;
    assert_needs(config().cloud(V311), &[], &needed[..2]).await;
    assert_names_denied_filters(within_311(nats.port())).await;
}

#[tokio::test]
#[ignore = "long suite: it needs aedes"]
async fn aedes_denies_by_closing_and_grants_a_shared_subscription_that_it_lacks() {
    let broker = Aedes::denying("denied").await;
    assert_needs(within(broker.port()), &[V311], &[V311, NO_RESTORES]).await;
    assert_names_denied_filters(within_311(broker.port())).await;
    let shared = within_311(broker.port()).topics(&["$share/g/ok/in/#"]);
    assert_fails(&shared, &[], "--publish tries it").await;
    assert_fails(&shared, &["--publish"], "did not arrive").await;
}

#[tokio::test]
#[ignore = "long suite: it needs RabbitMQ with MQTT"]
async fn rabbitmq_shortens_the_session_and_keeps_none_for_a_publisher() {
    let broker = Rabbitmq::conda_denying("denied").await;
    assert_needs(
        within(broker.port()),
        &["session_expiry: 1d"],
        &[NO_RESTORES],
    )
    .await;
    assert_names_denied_filters(within(broker.port())).await;
}

#[tokio::test]
#[ignore = "long suite: it needs ActiveMQ"]
async fn activemq_keeps_a_session_and_does_not_say_so() {
    let broker = ActiveMq::permitting("ok").await;
    assert_needs(within(broker.port()), &[V311], &[V311, NO_RESTORES]).await;
    assert_names_denied_filters(within_311(broker.port())).await;
}

#[tokio::test]
#[ignore = "long suite: it needs ejabberd"]
async fn ejabberd_shortens_the_session() {
    let broker = Ejabberd::permitting("ok").await;
    let user = format!("username: {}", Ejabberd::USERNAME);
    let config = within(broker.port()).plant(&user).cloud(&user);
    assert_needs(
        config.plant("password: p").cloud("password: p"),
        &["session_expiry: 5m"],
        &[],
    )
    .await;
}
