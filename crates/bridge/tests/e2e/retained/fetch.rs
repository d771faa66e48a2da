//! Values come by a subscription of their own, and by the regular one where the broker denies that.

use bridge_testkit::systems::HttpApp;
use bridge_testkit::{
    Mosquitto, MosquittoBuilder, Proxy, RawConnAck, RawPacket, RawProperty, RawPublish, RawSubAck,
    ScriptedBroker, wait_for,
};

use super::{PROTOCOLS, mqtt, retain, start_bridge, until_same_values};
use crate::fixture::{
    Bridge, GRANTING, TIMEOUT, eventually, publish, subscriber, take_down, values,
};

const ALL: &str =
    "all: { from: { session: plant, topics: ['v/#'] }, bindings: { out: { session: cloud } } }";

async fn start(plant: &str, cloud: &Mosquitto, route: &str) -> Bridge {
    let sessions = [
        mqtt("plant", plant, PROTOCOLS[0]),
        mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
    ];
    start_bridge(&sessions, &[route]).await
}

async fn until_values(cloud: &Mosquitto, count: usize) {
    wait_for("the destination has all values", TIMEOUT, async || {
        (values(cloud.port()).await.len() == count).then_some(())
    })
    .await;
}

/// 50 values have crossed `on_change`, beside a webhook that skips replays.
async fn beside_a_webhook(
    plant: &Mosquitto,
    session: &str,
    filter: &str,
) -> (Bridge, Mosquitto, HttpApp) {
    let (cloud, app) = tokio::join!(Mosquitto::start(), HttpApp::start());
    retain(plant.port(), "v", 50, "1").await;
    let sessions = [
        mqtt("plant", &plant.url(), session),
        mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
        ("app", format!("url: 'http://127.0.0.1:{}'", app.port())),
    ];
    let all = ALL.replace("v/#", filter);
    let events = all.replace("all", "events").replace("cloud", "app");
    let events = events.replace("] }", "], retained_replays: skip }");
    let all = all.replace("bindings:", "steps: [{ on_change: {} }], bindings:");
    let bridge = start_bridge(&sessions, &[&all, &events]).await;
    bridge.delivers("all", 50).await;
    (bridge, cloud, app)
}

async fn restores_without_a_webhook(broker: MosquittoBuilder, session: &str, filter: &str) {
    let plant = broker.stock().start().await;
    let (_rig, mut cloud, app) = beside_a_webhook(&plant, session, filter).await;
    cloud.restart().await;
    until_values(&cloud, 50).await;
    publish(plant.port(), [RawPublish::new("v/0", "2").retained()]).await;
    eventually("the new value arrives", || {
        app.accepted().iter().any(|(_, body)| *body == "2")
    })
    .await;
    assert_eq!(app.accepted().len(), 1, "{session} {filter}");
}

#[cfg(feature = "http")]
#[tokio::test]
async fn i36_a_restore_passes_on_change_and_calls_no_webhook_whatever_the_source_announces() {
    let aliases = Mosquitto::builder().config_line("max_topic_alias 20");
    restores_without_a_webhook(aliases, PROTOCOLS[0], "v/#").await;
    let one_level = Mosquitto::builder().acl("topic readwrite v/+\n");
    restores_without_a_webhook(one_level, "session_mode: ephemeral", "v/+").await;
    restores_without_a_webhook(Mosquitto::builder(), PROTOCOLS[1], "#").await;
}

#[cfg(feature = "http")]
#[tokio::test]
#[ignore = "long suite: it needs a newer Mosquitto"]
async fn i36_a_restore_from_conda_mosquitto_passes_on_change_and_calls_no_webhook() {
    let broker = Mosquitto::builder()
        .conda()
        .config_line("max_topic_alias 0");
    restores_without_a_webhook(broker, PROTOCOLS[0], "#").await;
}

#[cfg(feature = "http")]
#[tokio::test]
async fn i32_where_replays_look_published_the_values_cross_and_the_bridge_says_what_it_cannot_do() {
    for (broker, session) in [
        (Mosquitto::builder().only_filter("v/#"), PROTOCOLS[0]),
        (Mosquitto::builder(), PROTOCOLS[2]),
        (Mosquitto::builder(), "limits: { max_filters: 2 }"),
    ] {
        let plant = broker.stock().start().await;
        let (bridge, mut cloud, _app) = beside_a_webhook(&plant, session, "v/#").await;
        until_values(&cloud, 50).await;
        cloud.restart().await;
        bridge.until_logged("retained_not_restored", 1).await;
        assert!(!bridge.stderr().contains("retained_restored"));
        let status = bridge.ask("status").await.all();
        assert!(status.contains("with its own login"), "{status}");
        assert_eq!(bridge.ask("resync all").await.code, 1);
    }
}

#[tokio::test]
async fn a_fetch_brings_exactly_the_values_of_the_filters() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let wanted = ["/a", "one", "v", "v/", "v/a", "v/a/b", "w/a"];
    let all = wanted.iter().chain(&["one/more", "w", "w/a/b"]);
    publish(
        plant.port(),
        all.map(|it| RawPublish::new(*it, "1").retained()),
    )
    .await;
    let bridge = start(
        &plant.url(),
        &cloud,
        &ALL.replace("'v/#'", "'v/#', '+/a', one, '/#'"),
    )
    .await;
    bridge.delivers("all", 7).await;
    assert!(values(cloud.port()).await.keys().eq(wanted));
    assert!(!bridge.ask("status").await.all().contains("no route takes"));
}

#[tokio::test]
#[ignore = "long suite: it needs a newer Mosquitto"]
async fn the_values_of_a_new_route_cost_no_published_message_at_a_stock_source() {
    for broker in [Mosquitto::builder(), Mosquitto::builder().conda()] {
        let (plant, cloud) =
            tokio::join!(broker.stock().start(), Mosquitto::builder().terse().start());
        retain(plant.port(), "v", 3_000, "1").await;
        let line = Proxy::start(plant.port()).await;
        let bridge = start(
            &line.url(),
            &cloud,
            &ALL.replace("all", "live").replace("v/#", "live"),
        )
        .await;
        line.delay(std::time::Duration::from_millis(20));
        let mut receiver = subscriber(cloud.port()).await;
        bridge.installation.edit(|file| format!("{file}  {ALL}\n"));
        let traffic = async {
            let (mut sent, mut arrived, mut fetched) = (0, 0, 0);
            while fetched < 3_000 || arrived < sent {
                if fetched < 3_000 {
                    publish(plant.port(), [RawPublish::new("live", "x")]).await;
                    sent += 1;
                }
                let batch = tokio::time::timeout(TIMEOUT, receiver.recv_batch()).await;
                for message in batch.expect("a message is lost").unwrap() {
                    arrived += usize::from(message.topic == "live");
                    fetched += usize::from(message.topic != "live");
                }
            }
        };
        tokio::join!(bridge.ask("reload"), traffic);
        assert!(!plant.log().contains("being dropped"));
    }
}

#[tokio::test]
#[ignore = "long suite: it waits for a fetch on a narrow line"]
async fn i29_a_slow_fetch_is_reported_and_one_reconnect_gets_what_the_source_has_withheld() {
    let (plant, cloud) = tokio::join!(Mosquitto::builder().stock().start(), Mosquitto::start());
    retain(plant.port(), "v", 50, &"x".repeat(1_000)).await;
    let line = Proxy::start(plant.port()).await;
    line.bandwidth(Some(80_000));
    let bridge = start(&line.url(), &cloud, ALL).await;
    eventually("it reconnects", || line.connections() == 2).await;
    assert!(bridge.stderr().contains("retained_fetch_slow"));
    publish(plant.port(), [RawPublish::new("v/live", "x")]).await;
    bridge.delivers("all", 51).await;
    assert_eq!(line.connections(), 2);
}

#[tokio::test]
#[ignore = "long suite: it needs a newer Mosquitto"]
async fn i08_an_older_message_in_the_full_queue_of_the_source_does_not_replace_a_restored_value() {
    let (plant, mut cloud) = tokio::join!(
        Mosquitto::builder().conda().stock().start(),
        Mosquitto::start()
    );
    let line = Proxy::start(plant.port()).await;
    let sessions = [
        mqtt("plant", &line.url(), "receive_maximum: 20"),
        mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
    ];
    let mut bridge = start_bridge(&sessions, &[ALL]).await;
    bridge.stop().await;
    let changes =
        (0..1_100).map(|n| RawPublish::new(format!("v/{}", n % 5), n.to_string()).retained());
    publish(plant.port(), changes).await;
    cloud.restart().await;
    line.delay(std::time::Duration::from_millis(15));
    bridge.start_again().await;
    bridge
        .until("they are delivered", |it| it.delivered >= 1_000)
        .await;
    until_same_values(cloud.port(), plant.port()).await;
}

#[tokio::test]
async fn a_fetch_that_a_cut_or_a_kill_interrupts_is_repeated_and_leaves_no_subscription() {
    for is_killed in [false, true] {
        let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
        let mut line = Proxy::start(plant.port()).await;
        retain(plant.port(), "v", 200, &"x".repeat(500)).await;
        let mut bridge = start(&line.url(), &cloud, &ALL.replace("'v/#'", "w")).await;
        line.refuse().await;
        line.cut_after(30_000);
        bridge.replace("[w]", "[w, 'v/#']");
        bridge.sighup();
        eventually("the line is cut", || !line.will_cut()).await;
        if is_killed {
            bridge.kill().await;
            bridge.relaunch();
        }
        line.accept().await;
        until_values(&cloud, 200).await;
        assert_eq!(bridge.ask("resync all").await.code, 0);
        publish(plant.port(), [RawPublish::new("v/last", "x").retained()]).await;
        until_values(&cloud, 201).await;
        let is_copy = |it: &&str| it.contains("PUBLISH to plant") && it.contains("v/last");
        assert_eq!(plant.log().lines().filter(is_copy).count(), 1);
    }
}

/// A broker with one value, which answers other filters than `v/#` with `code`, and then `closes`.
async fn denying_broker(code: Option<u8>, closes: bool) -> ScriptedBroker {
    ScriptedBroker::start(move |mut connection| async move {
        connection.expect_connect().await;
        let mut connack = RawConnAck::with_session(connection.number() > 0);
        connack
            .properties
            .push(RawProperty::SubscriptionIdAvailable(1));
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Subscribe(it) if it.filters[0].0 == "v/#" => {
                    connection.suback(it.id, &[1]).await;
                    let topic = if it.filters[0].1 >> 4 == 0 {
                        "v/old"
                    } else {
                        "v/live"
                    };
                    let value = RawPublish::new(topic, "1").qos(0).retained();
                    connection.send_packet(&RawPacket::Publish(value)).await;
                }
                RawPacket::Subscribe(it) => {
                    if let Some(code) = code {
                        connection.suback(it.id, &[code; 2]).await;
                    }
                    if closes {
                        break;
                    }
                }
                RawPacket::Unsubscribe(_) if code.is_none() => break,
                RawPacket::Unsubscribe(it) => {
                    let answer = RawSubAck {
                        id: it.id,
                        codes: vec![0; 2],
                        ..RawSubAck::default()
                    };
                    connection.send_packet(&RawPacket::UnsubAck(answer)).await;
                }
                RawPacket::PingReq => connection.send_packet(&RawPacket::PingResp).await,
                _ => {}
            }
        }
        connection.close();
    })
    .await
}

#[tokio::test]
async fn i36_a_fetch_that_is_denied_silently_or_by_closing_costs_neither_values_nor_the_filter() {
    for (code, closes, connections) in
        [(Some(0), false, 1), (Some(0x87), true, 4), (None, true, 10)]
    {
        let (plant, cloud) = tokio::join!(denying_broker(code, closes), Mosquitto::start());
        let bridge = start(&plant.url(), &cloud, ALL).await;
        until_values(&cloud, 2).await;
        assert_eq!(bridge.json("resync all").await["values"], 1);
        assert_eq!(plant.connections(), connections, "{code:?}");
        assert!(!bridge.stderr().contains("subscription_refused"));
    }
}

#[tokio::test]
async fn i36_a_destination_that_only_seems_to_have_lost_its_values_gets_them_once_more() {
    // The bridge cannot read its messages back.
    let cloud = Mosquitto::builder().acl("topic write v/#");
    let (plant, cloud) = tokio::join!(Mosquitto::start(), cloud.start());
    let mut line = Proxy::start(cloud.port()).await;
    retain(plant.port(), "v", 20, "1").await;
    let forgetful = "protocol: 3.1.1, session_mode: ephemeral";
    let sessions = [
        mqtt("plant", &plant.url(), PROTOCOLS[0]),
        mqtt("cloud", &line.url(), forgetful),
    ];
    let bridge = start_bridge(&sessions, &[ALL]).await;
    bridge.delivers("all", 20).await;
    take_down(&mut line).await;
    bridge.until_logged("session_connect_failed", 1).await;
    publish(plant.port(), [RawPublish::new("v/live", "x")]).await;
    line.accept().await;
    bridge.delivers("all", 41).await;
    cloud.reload(GRANTING).await;
    until_values(&cloud, 20).await;
}

#[tokio::test]
async fn i36_without_restore_retained_a_missing_session_sends_no_values_and_resync_does() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let mut line = Proxy::start(cloud.port()).await;
    retain(plant.port(), "v", 20, "1").await;
    let sessions = [
        mqtt("plant", &plant.url(), PROTOCOLS[0]),
        mqtt(
            "cloud",
            &line.url(),
            "protocol: 3.1.1, session_mode: ephemeral, restore_retained: false",
        ),
    ];
    let bridge = start_bridge(&sessions, &[ALL]).await;
    bridge.delivers("all", 20).await;
    take_down(&mut line).await;
    bridge.until_logged("session_connect_failed", 1).await;
    line.accept().await;
    publish(plant.port(), [RawPublish::new("v/live", "x")]).await;
    bridge.delivers("all", 21).await;
    assert_eq!(bridge.ask("resync all").await.code, 0);
    bridge.delivers("all", 41).await;
}
