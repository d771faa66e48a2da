//! Retained messages return to a destination that has lost them, by themselves and with `resync`.

use std::fs;

use bridge_testkit::{CutMode, Mosquitto, PortLease, Proxy, RawPublish, wait_for};

use super::{PROTOCOLS, mqtt, retain, start_bridge, until_same_values};
use crate::fixture::{TIMEOUT, assert_says, eventually, publish, take_down, values};

const ALL: &str =
    "all: { from: { session: plant, topics: ['v/#'] }, bindings: { out: { session: cloud } } }";

#[tokio::test]
async fn values_return_when_the_destination_has_lost_them_and_only_then() {
    for protocol in [PROTOCOLS[0], PROTOCOLS[1]] {
        let (source, mut cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        let (line, other) = (Proxy::start(cloud.port()).await, Mosquitto::start().await);
        retain(source.port(), "v", 200, "1").await;
        let sessions = [
            mqtt("plant", &source.url(), protocol),
            mqtt("cloud", &line.url(), protocol),
            mqtt("other", &other.url(), protocol),
        ];
        let mut bridge = start_bridge(
            &sessions,
            &[ALL, &ALL.replace("all", "more").replace("cloud", "other")],
        )
        .await;
        let publish_new = async || publish(source.port(), [RawPublish::new("v/live", "x")]).await;
        bridge.delivers("all", 200).await;

        for cut in 1..=3 {
            line.cut(CutMode::Reset);
            publish_new().await;
            bridge.delivers("all", 200 + cut).await;
        }
        cloud.restart().await;
        until_same_values(cloud.port(), source.port()).await;
        publish_new().await;
        bridge.delivers("all", 404).await;
        bridge.delivers("more", 204).await;
        // The next process would repeat a restore whose end is not recorded.
        let record = bridge.installation.data_dir().join("state/restores.json");
        let has_ended = || !fs::read_to_string(&record).unwrap().contains("begun");
        eventually("the restore has ended", has_ended).await;

        bridge.restart().await;
        publish_new().await;
        bridge.delivers("all", 1).await;

        bridge.stop().await;
        cloud.restart().await;
        bridge.start_again().await;
        until_same_values(cloud.port(), source.port()).await;
        publish_new().await;
        bridge.delivers("all", 201).await;
        bridge.delivers("more", 1).await;
    }
}

#[tokio::test]
async fn i08_a_restore_that_has_begun_is_finished_after_a_kill_and_only_once() {
    for protocol in [PROTOCOLS[0], PROTOCOLS[1]] {
        let (source, mut cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        let mut line = Proxy::start(source.port()).await;
        retain(source.port(), "v", 200, "1").await;
        let sessions = [
            mqtt("plant", &line.url(), protocol),
            mqtt("cloud", &cloud.url(), protocol),
        ];
        let mut bridge = start_bridge(&sessions, &[ALL]).await;
        let file = bridge.installation.data_dir().join("state/restores.json");
        let is = |stage| fs::read_to_string(&file).is_ok_and(|text| text.contains(stage));
        bridge.delivers("all", 200).await;
        eventually("the first start is over", || is("finished")).await;

        take_down(&mut line).await;
        cloud.restart().await;
        eventually("the restore waits for the source", || is("begun")).await;
        bridge.kill().await;
        line.accept().await;
        bridge.start_again().await;
        until_same_values(cloud.port(), source.port()).await;
        eventually("the restore is over", || is("finished")).await;
        // After a kill, a route that catches up also sends its last save interval again.
        bridge.until_logged("retained_repaired", 1).await;

        bridge.stop().await;
        let earlier = source.log().len();
        bridge.start_again().await;
        publish(source.port(), [RawPublish::new("v/live", "x")]).await;
        bridge.delivers("all", 1).await;
        // On MQTT 3.1.1 the start causes a replay, which the bridge skips. If the line broke before the
        // acknowledgements have arrived, the source would repeat it, and it would look like new messages.
        let count = |line| source.log()[earlier..].matches(line).count();
        let has_all = || count("PUBLISH to plant (d0, q1") == count("PUBACK from plant");
        eventually("the source has all acknowledgements", has_all).await;

        // An operator can still turn a restore off that has begun.
        take_down(&mut line).await;
        cloud.restart().await;
        eventually("the next restore waits", || is("begun")).await;
        bridge.stop().await;
        line.accept().await;
        let url = cloud.url();
        bridge.replace(&url, &format!("{url}, restore_retained: false"));
        bridge.start_again().await;
        eventually("it is given up", || is("finished")).await;
        assert!(values(cloud.port()).await.is_empty());
    }
}

#[tokio::test]
async fn values_reach_the_next_broker_after_a_failover_and_wait_for_the_source() {
    let source = Mosquitto::start().await;
    let (mut first, second) = (Mosquitto::start().await, Mosquitto::start().await);
    let mut line = Proxy::start(source.port()).await;
    retain(source.port(), "v", 200, "1").await;
    let urls = format!("[{}, {}]", first.url(), second.url());
    let sessions = [
        mqtt("plant", &line.url(), PROTOCOLS[0]),
        mqtt("cloud", &urls, PROTOCOLS[0]),
    ];
    let bridge = start_bridge(&sessions, &[ALL]).await;
    bridge.delivers("all", 200).await;
    take_down(&mut line).await;
    first.kill().await;
    bridge.until_logged("session_connected", 3).await;
    let said = bridge.ask("resync all").await;
    assert_eq!(said.code, 1, "{}", said.all());
    assert_says(&said.err, &["is not connected"]);
    retain(source.port(), "v", 10, "2").await;
    line.accept().await;
    until_same_values(second.port(), source.port()).await;
}

#[tokio::test]
async fn a_restored_value_of_a_two_way_route_neither_returns_nor_replaces_a_newer_one() {
    for protocol in [PROTOCOLS[0], PROTOCOLS[2]] {
        let (plant, mut cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        let mut line = Proxy::start(cloud.port()).await;
        retain(plant.port(), "v", 100, "old").await;
        retain(cloud.port(), "v/c", 100, "old").await;
        let sessions = [
            mqtt("plant", &plant.url(), protocol),
            mqtt("cloud", &line.url(), protocol),
        ];
        let bridge = start_bridge(
            &sessions,
            &[&ALL.replace("from:", "direction: both, from:")],
        )
        .await;
        until_same_values(cloud.port(), plant.port()).await;
        bridge.delivers("all", 100).await;
        line.refuse().await;
        cloud.restart().await;
        retain(cloud.port(), "v", 1, "new").await;
        line.accept().await;
        bridge.until_logged("retained_restored", 1).await;
        until_same_values(cloud.port(), plant.port()).await;
        let restored = values(cloud.port()).await;
        assert_eq!((restored.len(), restored["v/0"].as_str()), (200, "new"));

        // An echo would arrive before these two.
        publish(cloud.port(), [RawPublish::new("v/down", "x")]).await;
        publish(plant.port(), [RawPublish::new("v/up", "x")]).await;
        bridge.delivers("all", 300).await;
        let back = ("all-back", "back");
        let back = bridge.until_at(back, "all are back", |it| it.delivered >= 102);
        assert_eq!(back.await.received, 102, "{protocol}");
    }
}

#[tokio::test]
async fn a_confirmed_message_of_qos_0_does_not_hide_a_newer_one_on_a_two_way_route() {
    let (plant, mut cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let mut line = Proxy::start(cloud.port()).await;
    let sessions = [
        mqtt("plant", &plant.url(), PROTOCOLS[0]),
        mqtt("cloud", &line.url(), PROTOCOLS[0]),
    ];
    let route = ALL.replace("from:", "direction: both, from:");
    let bridge = start_bridge(&sessions, &[&route]).await;
    let old = RawPublish::new("v/0", "old").qos(0).retained();
    publish(plant.port(), [old]).await;
    bridge.delivers("all", 1).await;

    line.refuse().await;
    cloud.restart().await;
    retain(cloud.port(), "v", 1, "new").await;
    line.accept().await;
    until_same_values(cloud.port(), plant.port()).await;
    assert_eq!(values(plant.port()).await["v/0"], "new");
}

#[tokio::test]
#[ignore = "long suite: it depends on the broker being faster than the bridge"]
async fn all_values_of_a_stock_source_cross_with_mqtt_5_and_3_1_1_warns_of_its_queue() {
    const VALUES: usize = 12_500;
    let source = Mosquitto::builder().stock().start().await;
    retain(source.port(), "v", VALUES, "1").await;
    for (protocol, client) in PROTOCOLS.into_iter().zip(["a", "b", "c"]) {
        let cloud = Mosquitto::builder().terse().start().await;
        let plant = format!("url: {}, client_id: {client}, {protocol}", source.url());
        let sessions = [("plant", plant), mqtt("cloud", &cloud.url(), PROTOCOLS[0])];
        let bridge = start_bridge(&sessions, &[ALL]).await;
        if protocol != PROTOCOLS[0] {
            bridge.until_logged("retained_incomplete", 1).await;
            continue;
        }
        bridge.delivers("all", VALUES as u64).await;
        assert_eq!(values(cloud.port()).await.len(), VALUES);
    }
}

/// The values are too large for the buffers of the sockets, so Mosquitto drops them with QoS 0 too.
#[tokio::test]
#[ignore = "long suite: it depends on the broker being faster than the bridge"]
async fn i29_values_that_the_source_drops_anyway_are_reported_and_resync_gets_them_later() {
    const VALUES: usize = 2_000;
    let mut source = Mosquitto::builder().stock().persistence(true).start().await;
    let cloud = Mosquitto::builder().terse().start().await;
    let line = Proxy::start(source.port()).await;
    let sessions = [
        mqtt("plant", &line.url(), PROTOCOLS[0]),
        mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
    ];
    let payload = "x".repeat(20_000);
    retain(source.port(), "v", VALUES, &payload).await;
    // The line is slower than the broker.
    line.bandwidth(Some(200_000_000));
    let bridge = start_bridge(&sessions, &[ALL]).await;
    bridge.until_logged("raise max_queued_messages", 2).await;
    // Mosquitto 2.0.11 reads this setting only at its start.
    source.reconfigure("max_queued_messages 10000").await;
    source.restart().await;
    line.bandwidth(None);
    let before = bridge
        .until("a value has come", |it| it.received > 0)
        .await
        .received;
    assert!(before < 2 * VALUES as u64, "two attempts");
    // The session may have to reconnect first.
    let said = wait_for("the resync succeeds", TIMEOUT, async || {
        Some(bridge.ask("resync all").await).filter(|said| said.code == 0)
    })
    .await;
    assert_eq!(
        said.out,
        "the source has sent 2000 retained messages for route all\n",
        "{}",
        said.all()
    );
    bridge
        .until("they are delivered", |it| {
            it.delivered >= before + VALUES as u64
        })
        .await;
}

#[tokio::test]
async fn resync_reaches_only_its_route_and_other_routes_miss_no_published_value() {
    // With the bridge bit, the replay of a topic that is being written looks like a new message.
    let without_bit = "protocol: 3.1.1, bridge_bit: false";
    for (protocol, most_duplicates) in [(PROTOCOLS[0], 0), (without_bit, 0), (PROTOCOLS[1], 5)] {
        let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        retain(source.port(), "v", 200, "1").await;
        let sessions = [
            mqtt("plant", &source.url(), protocol),
            mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
        ];
        let more = ALL
            .replace("all", "more")
            .replace("cloud", "cloud, add_prefix: more/");
        let bridge = start_bridge(&sessions, &[ALL, &more]).await;
        bridge.delivers("all", 200).await;

        let published = (0..1_000)
            .map(|n| RawPublish::new(format!("v/{}", n % 5 * 10), format!("live {n}")).retained());
        let (said, ()) = tokio::join!(
            bridge.ask("resync all --json"),
            publish(source.port(), published)
        );
        assert_eq!(said.json()["values"], 200, "{protocol}: {}", said.all());
        publish(source.port(), [RawPublish::new("v/last", "x")]).await;
        // On five topics, a published value may beat the fetched one.
        bridge
            .until("they are delivered", |it| it.delivered >= 1_396)
            .await;
        let more = bridge.until_at(("more", "out"), "delivered", |it| it.delivered >= 1_201);
        let received = more.await.received;
        assert!(
            received <= 1_201 + most_duplicates,
            "{protocol}: {received}"
        );
        let actions = bridge.ask("actions").await.out;
        assert!(
            actions.contains("resync") && actions.contains("200 retained"),
            "{actions}"
        );
    }
}

#[cfg(feature = "http")]
#[tokio::test]
async fn resync_says_why_a_route_has_no_values_to_fetch() {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let listener = PortLease::take();
    let sessions = [
        mqtt("plant", &source.url(), PROTOCOLS[0]),
        mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
        (
            "web",
            format!("url: 'http://127.0.0.1:{}'", listener.port()),
        ),
    ];
    let shared = ALL.replace("v/#", "$share/g/v/#");
    let web = ALL.replace("all", "web").replace("plant", "web");
    let bridge = start_bridge(&sessions, &[&shared, &web]).await;
    for (route, why) in [
        ("all", "only shared subscriptions"),
        ("web", "not an MQTT broker"),
        ("other", "no such route"),
    ] {
        let said = bridge.ask(&format!("resync {route}")).await;
        assert!(said.code == 1 && said.err.contains(why), "{}", said.all());
    }
}

/// The source replays its values by itself, but a two-way route leaves out the known ones.
#[tokio::test]
async fn a_two_way_route_restores_values_after_both_connections_were_lost() {
    for (session, replays) in [
        ("session_mode: ephemeral", "forward"),
        (PROTOCOLS[2], "always"),
    ] {
        let (plant, mut cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        let mut line = Proxy::start(plant.port()).await;
        retain(plant.port(), "v", 20, "1").await;
        let sessions = [
            mqtt("plant", &line.url(), session),
            mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
        ];
        let fields = format!("], retained_replays: {replays} }}, direction: both");
        let bridge = start_bridge(&sessions, &[&ALL.replace("] }", &fields)]).await;
        bridge.delivers("all", 20).await;
        take_down(&mut line).await;
        cloud.restart().await;
        line.accept().await;
        until_same_values(cloud.port(), plant.port()).await;
        assert_eq!(values(cloud.port()).await.len(), 20);
    }
}

/// Without the bridge bit, a published message does not show that the source has retained it.
#[tokio::test]
async fn values_are_restored_from_a_source_that_was_empty_at_first() {
    let (plant, mut cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let sessions = [
        mqtt("plant", &plant.url(), PROTOCOLS[1]),
        mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
    ];
    let route = ALL.replace("cloud", "cloud, retain: always");
    let bridge = start_bridge(&sessions, &[&route]).await;
    retain(plant.port(), "v", 20, "1").await;
    bridge.delivers("all", 20).await;
    cloud.restart().await;
    until_same_values(cloud.port(), plant.port()).await;
}
