//! Redis Pub/Sub.

use std::process::Stdio;

use bridge_system_tests::recipe::{self, PLANT, Recipe};
use bridge_system_tests::transports::{command, has_condition};
use bridge_testkit::systems::{RedisServer, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{CutMode, Mosquitto, RawPublish, executable};
use tokio::io::{AsyncBufReadExt as _, BufReader};

fn session(redis: &RedisServer) -> String {
    let url = redis.source().0.replace("redis:", "redis+pubsub:");
    format!("url: '{url}', username: me, password: pw, answer_timeout: 1500ms")
}

#[tokio::test]
async fn the_recipe_carries_a_reading_out_and_a_command_back_and_check_says_at_most_once() {
    let (plant, redis) = tokio::join!(Mosquitto::start(), RedisServer::start());
    let mut client = tokio::process::Command::new(bridge_testkit::require_program("redis-cli"));
    client.args([
        "--csv",
        "-p",
        &redis.port().to_string(),
        "PSUBSCRIBE",
        "sensors:*",
    ]);
    let mut client = client
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(client.stdout.take().unwrap()).lines();
    while !lines
        .next_line()
        .await
        .unwrap()
        .unwrap()
        .contains("psubscribe")
    {}
    let ports = [(PLANT, plant.port()), ("localhost:6379", redis.port())];
    let recipe = Recipe::run(executable(), "redis-pubsub.yaml", &ports).await;
    let said = recipe.command("check --connect").await;
    assert!(said.contains("at most once"), "{said}");
    let mut reader = recipe::subscriber(&plant, "commands/#").await;

    recipe::publish_as_in("docs/src/redis.md", &[&plant]).await;
    assert_eq!(redis.call("PUBLISH commands:pump stop").await, 1);

    let line = lines.next_line().await.unwrap().unwrap();
    assert!(line.ends_with(r#""sensors:boiler","21.5""#), "{line}");
    assert_eq!(recipe::next(&mut reader, 1).await, ["commands/pump stop"]);
    // Only the separator begins a level, or a filter with `+` would miss this channel.
    // Each of these channels has a topic of its own.
    for (name, level) in [
        ("a/b", "a%2Fb"),
        ("a+b", "a%2Bb"),
        ("a_b", "a_b"),
        ("a%2Fb", "a%252Fb"),
    ] {
        redis.call(&format!("PUBLISH commands:{name} go")).await;
        let expected = format!("commands/{level} go");
        assert_eq!(recipe::next(&mut reader, 1).await, [expected]);
    }
}

#[tokio::test]
async fn i27_i29_overlapping_filters_double_nothing_and_a_refusal_and_a_gap_are_reported() {
    let redis = RedisServer::start().await;
    (redis.call("ACL SETUSER me on >pw &a/* &a/*/b +subscribe +psubscribe")).await;
    let route = "from: { session: other, topics: [secret, a/+/b] }, bindings: { out: { session: mqtt } } }, \
        all: { from: { session: other, topics: ['a/#'] }, bindings: { out: { session: mqtt, add_prefix: all/ } }";
    let site = ConformanceSetup::start(executable(), &session(&redis), route).await;
    let mut subscriber = site.subscriber().await;
    has_condition(&site, "NOPERM").await;
    assert!(!command(&site, "check --connect").await.0);

    redis
        .call("PUBLISH a/1/b 1\nPUBLISH a/1/2/b 2\nPUBLISH a/# 3")
        .await;
    let mut arrivals = recipe::next(&mut subscriber, 4).await;
    arrivals.sort();
    assert_eq!(
        arrivals,
        ["a/1/b 1", "all/a/%23 3", "all/a/1/2/b 2", "all/a/1/b 1"]
    );

    redis.call("ACL SETUSER me &secret").await;
    site.subscribed().await;
    redis.source().1.cut(CutMode::Reset);
    has_condition(&site, "source_loss").await;
    redis.call("PUBLISH secret 4").await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "4");
}

#[tokio::test]
async fn i35_a_failed_login_holds_the_binding_and_a_forbidden_channel_is_deferred() {
    let redis = RedisServer::start().await;
    let site = ConformanceSetup::sending(executable(), &session(&redis), "").await;
    site.publish(["open", "secret", "open"].map(|topic| RawPublish::new(topic, "1")))
        .await;
    has_condition(&site, "WRONGPASS").await;
    redis.call("ACL SETUSER me on >pw &open +publish").await;
    site.until(|ledger| (ledger.dropped, ledger.deferred) == (2, 1))
        .await;
}

#[tokio::test]
async fn i43_a_message_without_a_subscriber_counts_as_dropped() {
    let redis = RedisServer::start().await;
    redis.call("ACL SETUSER me on >pw &* +@all").await;
    let site = ConformanceSetup::sending(executable(), &session(&redis), "").await;
    site.publish((0..10).map(|n| RawPublish::new("t", n.to_string())))
        .await;
    site.until(|ledger| (ledger.delivered, ledger.dropped) == (0, 10))
        .await;
    has_condition(&site, "had no subscriber").await;
}
