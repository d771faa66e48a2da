//! Retained messages at brokers that handle a SUBSCRIBE differently from Mosquitto.

use bridge_testkit::{
    Aedes, ClientOptions, Mosquitto, ProtocolLevel, Proxy, Rabbitmq, RawPublish, wait_for,
};

use super::{PROTOCOLS, mqtt, retain, start_bridge};
use crate::fixture::{Bridge, TIMEOUT, subscriber, take_down, values};

const ALL: &str =
    "all: { from: { session: plant, topics: ['v/#'] }, bindings: { out: { session: cloud } } }";

fn both() -> String {
    ALL.replace("from:", "direction: both, from:")
}

/// Publishes with MQTT 3.1.1, one message after the other.
async fn publish_311(port: u16, messages: impl IntoIterator<Item = RawPublish>) {
    let client = ClientOptions::new("device").protocol(ProtocolLevel::V311);
    let mut client = client.connect(port).await.unwrap();
    client.publish_all(messages, 1).await.expect_all_accepted();
    client.disconnect().await.unwrap();
}

fn retained(count: usize, payload: &'static str) -> impl Iterator<Item = RawPublish> {
    (0..count).map(move |n| RawPublish::new(format!("v/{n}"), payload).retained())
}

async fn start(port: u16, protocol: &str, cloud: &Mosquitto, route: &str) -> Bridge {
    let sessions = [
        mqtt("plant", &format!("mqtt://127.0.0.1:{port}"), protocol),
        mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
    ];
    start_bridge(&sessions, &[route]).await
}

/// RabbitMQ keeps a subscription for each QoS with which a filter was named.
#[tokio::test]
#[ignore = "long suite: it needs RabbitMQ with MQTT"]
async fn after_a_resync_rabbitmq_sends_each_published_message_once() {
    let (plant, cloud) = tokio::join!(Rabbitmq::start(), Mosquitto::start());
    let bridge = start(plant.port(), PROTOCOLS[1], &cloud, ALL).await;
    bridge.run("resync all").await;
    let published = (0..50).map(|n| RawPublish::new("v/live", n.to_string()));
    let last = RawPublish::new("v/last", "x");
    let mut at_cloud = subscriber(cloud.port()).await;
    publish_311(plant.port(), published.chain([last])).await;
    let arrived = at_cloud.collect(51, TIMEOUT).await.unwrap();
    assert_eq!(arrived[50].topic, "v/last");
    bridge.delivers("all", 51).await;
}

#[tokio::test]
#[ignore = "long suite: it needs aedes"]
async fn i28_a_resync_at_aedes_ends_and_keeps_the_connection() {
    for protocol in [PROTOCOLS[1], PROTOCOLS[2]] {
        let (plant, cloud) = tokio::join!(Aedes::denying("denied"), Mosquitto::start());
        let line = Proxy::start(plant.port()).await;
        publish_311(plant.port(), retained(20, "1")).await;
        let bridge = start(line.port(), protocol, &cloud, ALL).await;
        bridge.delivers("all", 20).await;
        bridge.run("resync all").await;
        bridge.delivers("all", 40).await;
        assert_eq!(line.connections(), 1, "{protocol}");
    }
}

#[tokio::test]
#[ignore = "long suite: it needs aedes"]
async fn after_a_restart_old_values_of_aedes_do_not_replace_newer_ones_at_the_other_broker() {
    let (plant, cloud) = tokio::join!(Aedes::denying("denied"), Mosquitto::start());
    publish_311(plant.port(), retained(20, "old")).await;
    let mut bridge = start(plant.port(), PROTOCOLS[2], &cloud, &both()).await;
    bridge.delivers("all", 20).await;
    bridge.stop().await;
    retain(cloud.port(), "v", 1, "new").await;
    bridge.start_again().await;
    publish_311(plant.port(), [RawPublish::new("v/last", "x").retained()]).await;
    wait_for("the last one arrives", TIMEOUT, async || {
        values(cloud.port()).await.remove("v/last")
    })
    .await;
    assert_eq!(values(cloud.port()).await["v/0"], "new");
}

/// aedes keeps the retain flag on the messages that it queues.
#[tokio::test]
#[ignore = "long suite: it needs aedes"]
async fn a_route_that_skips_replays_gets_the_retained_messages_that_aedes_has_queued() {
    let (plant, cloud) = tokio::join!(Aedes::denying("denied"), Mosquitto::start());
    let mut line = Proxy::start(plant.port()).await;
    let route = ALL.replace("] }", "], retained_replays: skip }");
    let mut bridge = start(line.port(), PROTOCOLS[1], &cloud, &route).await;
    bridge.stop().await;
    publish_311(plant.port(), retained(5, "stopped")).await;
    bridge.start_again().await;
    bridge.delivers("all", 5).await;

    take_down(&mut line).await;
    bridge.until_logged("session_connect_failed", 1).await;
    publish_311(plant.port(), retained(5, "away")).await;
    line.accept().await;
    wait_for("all have arrived", TIMEOUT, async || {
        let values = values(cloud.port()).await;
        values.values().all(|it| it == "away").then_some(())
    })
    .await;
}
