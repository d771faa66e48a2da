//! A narrow line between real brokers.

use bridge_testkit::{Mosquitto, Proxy, RawPublish};

use crate::fixture::{Bridge, BridgeBuilder, TIMEOUT, assert_says, publish, subscriber};

/// The routes `pictures` and `alarms` share the session `cloud`. `queue` is that of the pictures.
async fn gateway(plant: &Mosquitto, line: &Proxy, queue: &str) -> Bridge {
    let (plant, cloud) = (plant.url(), line.url());
    let yaml = format!(
        "sessions:
  plant: {{ url: '{plant}', client_id: plant }}
  cloud: {{ url: '{cloud}', client_id: cloud }}
routes:
  pictures: {{ from: {{ session: plant, topics: ['pictures/#'] }}, bindings: {{ out: {{ session: cloud, queue: {queue} }} }} }}
  alarms: {{ from: {{ session: plant, topics: [alarm] }}, bindings: {{ out: {{ session: cloud }} }} }}
"
    );
    let bridge = BridgeBuilder::from_yaml(&yaml).with_admin().start().await;
    bridge.until_live("pictures/out", 1).await;
    bridge
}

fn pictures(count: u8) -> impl Iterator<Item = RawPublish> {
    (1..=count).map(|number| RawPublish::new("pictures/door", vec![number; 100_000]).retained())
}

#[tokio::test]
async fn i40_an_alarm_passes_the_backlog_of_another_route() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let line = Proxy::start(cloud.port()).await;
    let bridge = gateway(&plant, &line, "{}").await;
    let mut receiver = subscriber(cloud.port()).await;
    // The line stands still until the bridge has the alarm, so a busy machine cannot change the order.
    line.bandwidth(Some(800_000));
    line.stall();
    publish(
        plant.port(),
        pictures(30).chain([RawPublish::new("alarm", "!")]),
    )
    .await;
    bridge
        .until_metric("bridge_queue_depth", &[("route", "alarms")], 1)
        .await;
    line.resume();

    let mut pictures_before = 0;
    while receiver.recv(TIMEOUT).await.unwrap().topic != "alarm" {
        pictures_before += 1;
    }
    assert_eq!(pictures_before, 1);
}

#[tokio::test]
async fn after_a_pause_and_a_restart_only_the_newest_picture_crosses_the_line() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let line = Proxy::start(cloud.port()).await;
    let mut bridge = gateway(&plant, &line, "{ keep: newest }").await;
    let mut receiver = subscriber(cloud.port()).await;
    bridge.run("bindings pause pictures/out").await;
    publish(plant.port(), pictures(40)).await;
    bridge
        .until_metric("bridge_dropped_total", &[("policy", "replaced")], 39)
        .await;
    assert_says(
        &bridge.run("find pictures/door").await,
        &["a newer message has replaced it"],
    );
    bridge.restart().await;
    bridge.run("bindings resume pictures/out").await;

    assert_eq!(receiver.recv(TIMEOUT).await.unwrap().payload[0], 40);
}
