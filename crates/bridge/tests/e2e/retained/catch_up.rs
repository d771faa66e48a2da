//! One-way routes catch up on the retained messages that have changed in a gap.

use bridge_testkit::{
    ClientOptions, CutMode, Mosquitto, Nats, ProtocolLevel, Proxy, RawProperty, RawPublish,
    wait_for,
};

use super::{mqtt, retain, start_bridge, until_same_values};
use crate::fixture::{Bridge, TIMEOUT, eventually, publish, take_down, values};

const ALL: &str =
    "all: { from: { session: plant, topics: ['v/#'] }, bindings: { out: { session: cloud } } }";

fn plant_and_cloud(url: &str, fields: &str, cloud: &Mosquitto) -> [(&'static str, String); 2] {
    [mqtt("plant", url, fields), mqtt("cloud", &cloud.url(), "")]
}

async fn change_with_qos_0(source: &Mosquitto, count: usize, payload: &str) {
    let state = |number| RawPublish::new(format!("v/{number}"), payload.to_owned());
    let states = (0..count).map(|number| state(number).qos(0).retained());
    publish(source.port(), states).await;
}

/// Waits until the source has seen the end of this many fetches.
async fn until_fetched(source: &Mosquitto, fetches: usize) {
    eventually("the fetch has ended", || {
        source.log().matches(" plant v/+/#").count() >= fetches
    })
    .await;
}

/// Asserts that exactly `count` messages were delivered before a further one.
async fn has_delivered(bridge: &Bridge, source: &Mosquitto, count: u64) {
    publish(source.port(), [RawPublish::new("v/marker", "x")]).await;
    let ledger = bridge.drained(count + 1).await;
    assert_eq!(ledger.delivered, count + 1, "{ledger}");
}

#[tokio::test]
async fn i44_only_the_states_that_have_changed_in_a_gap_are_forwarded_after_it() {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let mut line = Proxy::start(source.port()).await;
    retain(source.port(), "v", 30, "first").await;
    let sessions = plant_and_cloud(&line.url(), "", &cloud);
    let mut bridge = start_bridge(&sessions, &[ALL]).await;
    until_same_values(cloud.port(), source.port()).await;

    bridge.stop().await;
    change_with_qos_0(&source, 20, "after a stop").await;
    bridge.start_with_empty_log().await;
    until_same_values(cloud.port(), source.port()).await;
    has_delivered(&bridge, &source, 20).await;

    take_down(&mut line).await;
    bridge.until_logged("session_connect_failed", 1).await;
    change_with_qos_0(&source, 5, "after an outage").await;
    line.accept().await;
    until_same_values(cloud.port(), source.port()).await;
    let before = bridge.drained(26).await.delivered;

    line.cut(CutMode::Reset);
    until_fetched(&source, 4).await;
    has_delivered(&bridge, &source, before).await;

    bridge.kill().await;
    change_with_qos_0(&source, 30, "first").await;
    bridge.relaunch();
    until_same_values(cloud.port(), source.port()).await;
}

#[tokio::test]
async fn i44_a_source_with_mqtt_3_1_1_keeps_its_retain_flags_and_catches_up() {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let mut line = Proxy::start(source.port()).await;
    retain(source.port(), "v", 30, "first").await;
    let sessions = plant_and_cloud(&line.url(), "protocol: 3.1.1", &cloud);
    let mut bridge = start_bridge(&sessions, &[ALL]).await;
    until_same_values(cloud.port(), source.port()).await;
    retain(source.port(), "v", 10, "live").await;
    until_same_values(cloud.port(), source.port()).await;
    bridge.drained(40).await;

    bridge.stop().await;
    change_with_qos_0(&source, 20, "after a stop").await;
    bridge.start_with_empty_log().await;
    until_same_values(cloud.port(), source.port()).await;
    has_delivered(&bridge, &source, 20).await;

    take_down(&mut line).await;
    bridge.until_logged("session_connect_failed", 1).await;
    change_with_qos_0(&source, 5, "after an outage").await;
    line.accept().await;
    until_same_values(cloud.port(), source.port()).await;
    has_delivered(&bridge, &source, 26).await;
}

#[tokio::test]
async fn i44_a_source_with_mqtt_3_1_1_keeps_its_retain_flags_with_steps_and_with_commands() {
    let with_steps = |steps| ALL.replace("bindings:", &format!("steps: [{steps}], bindings:"));
    let commands = "down: { from: { session: cloud, topics: ['commands/#'] }, \
                    bindings: { out: { session: plant } } }";
    let (filter, changes) = (
        with_steps("{ filter: 'true' }"),
        with_steps("{ on_change: {} }"),
    );
    for routes in [&[&*filter][..], &[&changes], &[ALL, commands]] {
        let (source, mut cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        retain(source.port(), "v", 30, "1").await;
        let sessions = plant_and_cloud(&source.url(), "protocol: 3.1.1", &cloud);
        let mut bridge = start_bridge(&sessions, routes).await;
        until_same_values(cloud.port(), source.port()).await;
        retain(source.port(), "v", 10, "2").await;
        until_same_values(cloud.port(), source.port()).await;

        bridge.stop().await;
        change_with_qos_0(&source, 20, "3").await;
        bridge.start_again().await;
        until_same_values(cloud.port(), source.port()).await;

        cloud.restart().await;
        until_same_values(cloud.port(), source.port()).await;
        bridge.until_logged("retained_restored", 1).await;
        assert_eq!(bridge.logged("retained_not_restored"), 0, "{routes:?}");
    }
}

#[tokio::test]
async fn a_route_still_reads_what_its_session_with_mqtt_3_1_1_publishes() {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let sessions = plant_and_cloud(&source.url(), "protocol: 3.1.1", &cloud);
    let local = "local: { from: { session: plant, topics: ['raw/#'] }, \
                 bindings: { out: { session: plant, add_prefix: v/ } } }";
    let bridge = start_bridge(&sessions, &[ALL, local]).await;
    publish(source.port(), [RawPublish::new("raw/1", "x")]).await;
    bridge.delivers("all", 1).await;
}

#[tokio::test]
async fn a_source_that_refuses_the_default_bridge_bit_is_read_without_it() {
    let (source, cloud) = (Nats::start().await, Mosquitto::start().await);
    let url = format!("mqtt://127.0.0.1:{}", source.port());
    let sessions = plant_and_cloud(&url, "protocol: 3.1.1", &cloud);
    let bridge = start_bridge(&sessions, &[ALL]).await;
    let device = ClientOptions::new("device").protocol(ProtocolLevel::V311);
    let mut device = device.connect(source.port()).await.unwrap();
    device.publish(RawPublish::new("v/1", "x")).await.unwrap();
    bridge.delivers("all", 1).await;
    assert_eq!(bridge.logged("bridge_bit_refused"), 1);
}

#[tokio::test]
async fn one_connection_that_is_cut_before_its_answer_does_not_end_the_bridge_bit() {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let line = Proxy::start(source.port()).await;
    line.cut_after(1);
    let sessions = plant_and_cloud(&line.url(), "protocol: 3.1.1", &cloud);
    let bridge = start_bridge(&sessions, &[ALL]).await;
    assert!(!line.will_cut());
    retain(source.port(), "v", 3, "live").await;
    until_same_values(cloud.port(), source.port()).await;
    assert_eq!(bridge.logged("bridge_bit_refused"), 0);
}

#[tokio::test]
async fn i44_two_partners_of_one_broker_get_their_messages_back() {
    let hub = Mosquitto::start().await;
    let mut partners = [Mosquitto::start().await, Mosquitto::start().await];
    let sessions = [
        mqtt("plant", &hub.url(), ""),
        mqtt("east", &partners[0].url(), ""),
        mqtt("west", &partners[1].url(), ""),
    ];
    let routes = ["east", "west"].map(|name| {
        format!(
            "{name}: {{ direction: both, from: {{ session: plant, topics: ['{name}/#'] }}, \
             bindings: {{ out: {{ session: {name} }} }} }}"
        )
    });
    retain(hub.port(), "east", 300, "1").await;
    retain(hub.port(), "west", 300, "1").await;
    let bridge = start_bridge(&sessions, &[&routes[0], &routes[1]]).await;
    for _ in 0..2 {
        for partner in &partners {
            wait_for("the partner has its messages", TIMEOUT, async || {
                (values(partner.port()).await.len() == 300).then_some(())
            })
            .await;
        }
        bridge.compared().await;
        let [east, west] = &mut partners;
        tokio::join!(east.restart(), west.restart());
    }
    assert_eq!(bridge.logged("retained_differs"), 0);
}

#[tokio::test]
async fn i44_an_ephemeral_source_forwards_no_unchanged_state_after_a_reconnect() {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let line = Proxy::start(source.port()).await;
    retain(source.port(), "v", 30, "1").await;
    let sessions = plant_and_cloud(&line.url(), "session_mode: ephemeral", &cloud);
    let bridge = start_bridge(&sessions, &[ALL]).await;
    until_fetched(&source, 1).await;
    bridge.drained(30).await;
    // The destination had no session. That restore needs no fetch only if it looks before the reconnect.
    let restores = bridge.installation.data_dir().join("state/restores.json");
    eventually("the first start is over", || restores.exists()).await;
    line.cut(CutMode::Reset);
    until_fetched(&source, 2).await;
    has_delivered(&bridge, &source, 30).await;
}

#[tokio::test]
async fn i44_a_state_whose_expiry_is_renewed_in_a_gap_is_forwarded() {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let online = |seconds| {
        let state = RawPublish::new("v/0", "online").qos(0).retained();
        state.with(RawProperty::MessageExpiry(seconds))
    };
    publish(source.port(), [online(100)]).await;
    let sessions = plant_and_cloud(&source.url(), "", &cloud);
    let mut bridge = start_bridge(&sessions, &[ALL]).await;
    bridge.drained(1).await;
    bridge.stop().await;
    publish(source.port(), [online(3_600)]).await;
    bridge.start_again().await;
    bridge.delivers("all", 1).await;
}

#[tokio::test]
async fn i44_no_fetch_after_a_gap_replaces_a_newer_message_that_the_source_does_not_retain_there() {
    for (binding, newer) in [
        ("topic: v/0", RawPublish::new("v/1", "newer").retained()),
        ("retain: always", RawPublish::new("v/0", "newer")),
    ] {
        let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        let sessions = plant_and_cloud(&source.url(), "", &cloud);
        let route = format!(
            "all: {{ from: {{ session: plant, topics: ['v/#'] }}, bindings: {{ \
             out: {{ session: cloud, {binding} }}, copy: {{ session: cloud, topic: 'copy/{{topic}}' }} }} }}"
        );
        let mut bridge = start_bridge(&sessions, &[&route]).await;
        until_fetched(&source, 1).await;
        bridge.stop().await;
        change_with_qos_0(&source, 1, "older").await;
        publish(source.port(), [newer]).await;
        bridge.start_again().await;
        let state = async |topic| values(cloud.port()).await.remove(topic);
        wait_for("the other binding has caught up", TIMEOUT, async || {
            state("copy/v/0").await
        })
        .await;
        bridge.stop().await;
        assert_eq!(state("v/0").await.unwrap(), "newer", "{binding}");
    }
}
