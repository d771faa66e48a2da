//! The retained messages that a source sends because the bridge subscribes.

use bridge_testkit::systems::HttpApp;
use bridge_testkit::{BindingLedger, CutMode, Mosquitto, Proxy, RawPublish};

use super::{PROTOCOLS, mqtt, retain, start_bridge, until_same_values};
use crate::fixture::{Bridge, eventually, publish, take_down};

const ALL: &str =
    "all: { from: { session: plant, topics: ['v/#'] }, bindings: { out: { session: app } } }";

fn skipping(name: &str) -> String {
    ALL.replace("all", name)
        .replace("] }", "], retained_replays: skip }")
}

/// Cuts the line five times, the last two times with failed attempts to connect, and restarts the
/// bridge. After each of these, a retained message has to arrive `copies` times.
async fn disturb(
    bridge: &mut Bridge,
    line: &mut Proxy,
    source: &Mosquitto,
    app: &HttpApp,
    copies: usize,
) {
    for round in 1..=6 {
        // A message whose acknowledgement is lost may arrive twice.
        eventually("the source has all acknowledgements", || {
            let log = source.log();
            log.matches("Received PUBACK from plant").count()
                >= log.matches("Sending PUBLISH to plant (d0, q1").count()
        })
        .await;
        match round {
            1..=3 => line.cut(CutMode::Reset),
            4 | 5 => {
                let failed = bridge.logged("session_connect_failed");
                take_down(line).await;
                bridge
                    .until_logged("session_connect_failed", failed + 1)
                    .await;
            }
            _ => bridge.stop().await,
        }
        // It has the same payload as the value that it replaces.
        publish(source.port(), [RawPublish::new("v/0", "1").retained()]).await;
        match round {
            1..=3 => {}
            4 | 5 => line.accept().await,
            _ => bridge.start_again().await,
        }
        bridge.ready().await;
        let marker = format!("after {round}");
        publish(source.port(), [RawPublish::new("v/live", marker.clone())]).await;
        eventually(&marker, || {
            let accepted = app.accepted();
            accepted.iter().filter(|(_, body)| *body == marker).count() == copies
        })
        .await;
        bridge.until("none waits", BindingLedger::is_drained).await;
    }
}

#[cfg(feature = "http")]
#[tokio::test]
#[ignore = "long suite: it cuts the line or restarts the bridge 36 times"]
async fn a_resumed_source_sends_its_values_once_or_not_at_all_and_published_ones_always() {
    let (only_skipping, also_skipping) = (skipping("all"), skipping("events"));
    let forwarding = ALL.replace("] }", "], retained_replays: forward }");
    let cases: [(&[&str], usize); 3] = [
        (&[&forwarding], 200),
        (&[&only_skipping], 0),
        (&[&forwarding, &also_skipping], 200),
    ];
    // With the bridge bit, nothing marks a replay.
    for protocol in [PROTOCOLS[0], PROTOCOLS[1]] {
        for (routes, replayed) in cases {
            let (source, app) = (Mosquitto::start().await, HttpApp::start().await);
            let mut line = Proxy::start(source.port()).await;
            retain(source.port(), "v", 200, "1").await;
            let sessions = [
                mqtt("plant", &line.url(), protocol),
                ("app", format!("url: 'http://127.0.0.1:{}'", app.port())),
            ];
            let mut bridge = start_bridge(&sessions, routes).await;
            publish(source.port(), [RawPublish::new("v/live", "first")]).await;
            bridge.delivers("all", replayed as u64 + 1).await;
            let skipped = bridge
                .of_session("bridge_source_replays_skipped_total", "plant")
                .await;
            // An MQTT 5 broker does not send values that no route wants.
            let is_sent = protocol != PROTOCOLS[0] || replayed > 0;
            assert_eq!(
                skipped >= 200,
                is_sent && routes != [&forwarding],
                "{protocol} {routes:?}: {skipped}"
            );

            disturb(&mut bridge, &mut line, &source, &app, routes.len()).await;
            let expected = replayed + 13 * routes.len();
            eventually("all have arrived", || app.accepted().len() >= expected).await;
            assert_eq!(app.accepted().len(), expected, "{protocol} {routes:?}");
        }
    }
}

#[cfg(feature = "http")]
#[tokio::test]
async fn i43_by_default_a_broker_gets_the_replays_and_a_webhook_beside_it_does_not() {
    for protocol in [PROTOCOLS[0], PROTOCOLS[1]] {
        let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        let app = HttpApp::start().await;
        retain(source.port(), "v", 20, "old alarm").await;
        let sessions = [
            mqtt("plant", &source.url(), protocol),
            mqtt("cloud", &cloud.url(), protocol),
            ("app", format!("url: 'http://127.0.0.1:{}'", app.port())),
        ];
        let route = ALL.replace("out:", "states: { session: cloud }, out:");
        let _bridge = start_bridge(&sessions, &[&route]).await;
        until_same_values(cloud.port(), source.port()).await;
        publish(
            source.port(),
            [RawPublish::new("v/0", "new alarm").retained()],
        )
        .await;
        eventually("the new one is posted", || !app.accepted().is_empty()).await;
        let bodies: Vec<_> = app.accepted().into_iter().map(|(_, body)| body).collect();
        assert_eq!(bodies, ["new alarm"], "{protocol}");
    }
}

#[tokio::test]
async fn a_route_that_always_asks_gets_a_value_that_has_changed_with_qos_0_during_an_outage() {
    for (protocol, direction, again) in [
        (PROTOCOLS[0], "forward", 20),
        (PROTOCOLS[1], "forward", 20),
        (PROTOCOLS[0], "both", 1),
        (PROTOCOLS[2], "both", 1),
    ] {
        let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        let mut line = Proxy::start(source.port()).await;
        retain(source.port(), "v", 20, "1").await;
        let sessions = [
            mqtt("plant", &line.url(), protocol),
            mqtt("app", &cloud.url(), protocol),
        ];
        let route = ALL.replace(
            "] }",
            &format!("], retained_replays: always }}, direction: {direction}"),
        );
        let bridge = start_bridge(&sessions, &[&route]).await;
        bridge.delivers("all", 20).await;
        // A value that is delivered but not yet acknowledged would come again.
        eventually("the source has all acknowledgements", || {
            let log = source.log();
            log.matches("Received PUBACK from plant").count()
                >= log.matches("Sending PUBLISH to plant (d0, q1").count()
        })
        .await;
        take_down(&mut line).await;
        bridge.until_logged("session_connect_failed", 1).await;
        publish(
            source.port(),
            [RawPublish::new("v/1", "2").qos(0).retained()],
        )
        .await;
        line.accept().await;
        until_same_values(cloud.port(), source.port()).await;
        publish(source.port(), [RawPublish::new("v/live", "x")]).await;
        bridge.delivers("all", 21 + again).await;
    }
}

/// The backlog ends like a replay, and the broker has no room for the real one.
#[tokio::test]
async fn a_backlog_that_looks_like_a_replay_is_not_lost_with_the_bridge_bit() {
    let (source, cloud) = (
        Mosquitto::builder().stock().start().await,
        Mosquitto::start().await,
    );
    let sessions = [
        mqtt("plant", &source.url(), PROTOCOLS[2]),
        mqtt("app", &cloud.url(), PROTOCOLS[0]),
    ];
    let mut bridge = start_bridge(&sessions, &[ALL]).await;
    bridge.stop().await;
    let events = (0..300).map(|_| RawPublish::new("v/event", "x"));
    let values = (0..600).map(|n| RawPublish::new(format!("v/{n}"), "1").retained());
    publish(source.port(), events.chain(values)).await;
    bridge.start_again().await;
    until_same_values(cloud.port(), source.port()).await;
}
