//! Topic filters of one session that match the same message.

use bridge_testkit::{Behaviour, RawPacket, RawProperty, RawPublish, ScriptedBroker, TestConfig};

use super::{CLOUD, PLANT, TwoWay, numbers, sorted};
use crate::fixture::{Bridge, TIMEOUT};

/// A route from the plant to the cloud.
fn route(name: &str, filters: &str, qos: u8, prefix: &str) -> String {
    format!(
        "{name}: {{ from: {{ session: plant, topics: [{filters}], qos: {qos} }}, \
         bindings: {{ out: {{ session: cloud, add_prefix: \"{prefix}\" }} }} }}"
    )
}

const OVERLAPPING: &str = "xyz/line1/#, xyz/+/alarm";

#[tokio::test]
async fn overlapping_filters_deliver_once_for_each_binding() {
    let one = route("one", OVERLAPPING, 1, "");
    let two = [
        route("line", "xyz/line1/#", 1, ""),
        route("alarms", "xyz/+/alarm", 2, "all/"),
    ];
    for (routes, names) in [
        (one, &["line1/alarm"][..]),
        (two.join(", "), &["line1/alarm", "all/xyz/line1/alarm"]),
    ] {
        let value = (PLANT, RawPublish::new("xyz/line1/alarm", "0"));
        let mut env = TwoWay::with_retained("protocol: 5", &routes, [value]).await;
        let published = (1..100).map(|n| env.message(PLANT, "line1/alarm", n));
        env.publish(PLANT, published).await;
        let [_, mut arrived] = env.seen_after_markers(&[PLANT]).await;
        let copies = env.of_session(
            r#"bridge_session_ignored_total{reason="overlap_copy"}"#,
            "plant",
        );
        assert_eq!(copies.await, 99, "{routes}");
        env.bridge.stop().await;
        // These wait at the broker, and arrive before the bridge has subscribed again.
        let waiting = (100..200).map(|n| env.message(PLANT, "line1/alarm", n));
        env.publish(PLANT, waiting).await;
        env.bridge.start_with_empty_log().await;
        arrived.extend(env.seen_after_markers(&[PLANT]).await[CLOUD].clone());
        env.bridge.stop().await;
        let expected = sorted(names.iter().flat_map(|name| numbers(name, 200)));
        assert_eq!(env.on_the_line()[0], expected.len(), "{routes}");
        let late = env.subscribers[CLOUD].collect(expected.len() - arrived.len(), TIMEOUT);
        let late = late.await.unwrap().into_iter();
        arrived.extend(late.map(|message| format!("{}={}", message.topic, message.text())));
        assert_eq!(sorted(arrived), expected, "{routes}");
    }
}

#[tokio::test]
async fn messages_that_waited_for_other_subscriptions_are_not_lost() {
    let mut env = TwoWay::start("protocol: 5", &route("r", "xyz/line1/#", 1, "")).await;
    // Each new filter comes before the others, and the last step removes the first one again.
    for (filters, at_most) in [
        (OVERLAPPING, 20),
        ("xyz/line1/#, xyz/+/alarm, +/line1/alarm", 40),
        (OVERLAPPING, 60),
    ] {
        env.bridge.stop().await;
        let waiting = (0..20).map(|n| env.message(PLANT, "line1/alarm", n));
        env.publish(PLANT, waiting).await;
        env.set_routes(&route("r", filters, 1, ""));
        env.bridge.start_with_empty_log().await;
        let [_, mut arrived] = env.seen_after_markers(&[PLANT]).await;
        assert!(arrived.len() <= at_most, "{filters}: {arrived:?}");
        arrived.dedup();
        assert_eq!(arrived, sorted(numbers("line1/alarm", 20)), "{filters}");

        env.publish(PLANT, [env.message(PLANT, "line1/alarm", "live")])
            .await;
        let [_, arrived] = env.seen_after_markers(&[PLANT]).await;
        assert_eq!(arrived, ["line1/alarm=live"], "{filters}");
    }
}

#[tokio::test]
async fn a_reload_that_adds_an_overlapping_route_gives_it_the_retained_message_and_one_copy() {
    let alarms = route("alarms", "xyz/+/alarm", 1, "all/");
    let value = (PLANT, RawPublish::new("xyz/line1/alarm", "kept"));
    let mut env = TwoWay::with_retained("protocol: 5", &alarms, [value]).await;
    env.subscribers[CLOUD].recv(TIMEOUT).await.unwrap();
    env.set_routes(&format!(
        "{alarms}, {}",
        route("line", "xyz/line1/#", 1, "")
    ));
    env.bridge.sighup();
    while env.subscribers[CLOUD].recv(TIMEOUT).await.unwrap().topic != "xyz/line1/alarm" {}
    env.bridge.ready().await;
    env.publish(PLANT, [env.message(PLANT, "line1/alarm", "live")])
        .await;
    let [_, mut arrived] = env.seen_after_markers(&[PLANT, PLANT]).await;
    arrived.retain(|message| message.ends_with("=live"));
    assert_eq!(arrived, ["all/xyz/line1/alarm=live", "line1/alarm=live"]);
}

#[tokio::test]
async fn without_subscription_identifiers_the_log_warns_and_nothing_is_lost() {
    let mut env = TwoWay::start("protocol: 3.1.1", &route("r", OVERLAPPING, 1, "")).await;
    let alarms = (0..20).map(|n| env.message(PLANT, "line1/alarm", n));
    env.publish(PLANT, alarms).await;
    let [_, mut arrived] = env.seen_after_markers(&[PLANT]).await;
    arrived.dedup();
    assert_eq!(arrived, sorted(numbers("line1/alarm", 20)));
    assert!(env.stderr().contains("subscriptions_overlap"));

    let without = Behaviour::new().connack([RawProperty::SubscriptionIdAvailable(0)]);
    let source = ScriptedBroker::behaving(without).await;
    let config = TestConfig::between(source.url(), env.destination.url());
    let bridge = Bridge::start(&config.topics(&["s/line1/#", "s/+/alarm"])).await;
    bridge.until_logged("subscriptions_overlap", 1).await;
    for (_, packet) in source.packets() {
        if let RawPacket::Subscribe(subscribe) = packet {
            assert_eq!(subscribe.properties, []);
        }
    }
}

#[tokio::test]
async fn a_new_filter_that_another_route_covers_gets_its_retained_message() {
    let routes = |filters| {
        [
            route("wide", "xyz/#", 1, ""),
            route("few", filters, 1, "few/"),
        ]
    };
    let value = (PLANT, RawPublish::new("xyz/y/1", "kept"));
    let mut env =
        TwoWay::with_retained("protocol: 5", &routes("+/alarm").join(", "), [value]).await;
    env.subscribers[CLOUD].recv(TIMEOUT).await.unwrap();
    env.set_routes(&routes("+/alarm, xyz/y/#").join(", "));
    env.bridge.sighup();
    while env.subscribers[CLOUD].recv(TIMEOUT).await.unwrap().topic != "few/xyz/y/1" {}
}
