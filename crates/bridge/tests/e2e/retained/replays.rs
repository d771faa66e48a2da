//! The retained messages that a source sends because the bridge subscribes.

use bridge_testkit::systems::HttpApp;
use bridge_testkit::{CutMode, Mosquitto, Proxy, RawPublish, wait_until};

use super::values::{PROTOCOLS, Rig, mqtt, retain, until_same_values};
use crate::fixture::{TIMEOUT, of_session, publish};

const ALL: &str =
    "all: { from: { session: plant, topics: ['v/#'] }, bindings: { out: { session: app } } }";

fn skipping(name: &str) -> String {
    ALL.replace("all", name)
        .replace("] }", "], retained_replays: skip }")
}

/// Cuts the line five times, the last two times with failed attempts to connect, and restarts the
/// bridge. After each of these, a retained message has to arrive `copies` times.
async fn disturb(
    rig: &mut Rig,
    line: &mut Proxy,
    source: &Mosquitto,
    app: &HttpApp,
    copies: usize,
) {
    for round in 1..=6 {
        // A message whose acknowledgement is lost may arrive twice.
        wait_until("the source has all acknowledgements", TIMEOUT, || {
            let log = source.log();
            log.matches("Received PUBACK from plant").count()
                >= log.matches("Sending PUBLISH to plant (d0, q1").count()
        })
        .await;
        match round {
            1..=3 => line.cut(CutMode::Reset),
            4 | 5 => {
                let failed = rig
                    .bridge
                    .stderr()
                    .matches("session_connect_failed")
                    .count();
                line.refuse().await;
                line.cut(CutMode::Reset);
                rig.logs("session_connect_failed", failed + 1).await;
            }
            _ => rig.stop().await,
        }
        // It has the same payload as the value that it replaces.
        publish(source.port(), [RawPublish::new("v/0", "1").retained()]).await;
        match round {
            1..=3 => {}
            4 | 5 => line.accept().await,
            _ => rig.start_again().await,
        }
        rig.bridge.ready().await;
        let marker = format!("after {round}");
        publish(source.port(), [RawPublish::new("v/live", marker.clone())]).await;
        wait_until(&marker, TIMEOUT, || {
            let accepted = app.accepted();
            accepted.iter().filter(|(_, body)| *body == marker).count() == copies
        })
        .await;
        rig.until("all", bridge_testkit::BindingLedger::is_drained)
            .await;
    }
}

#[tokio::test]
#[ignore = "long suite: it cuts the line or restarts the bridge 36 times"]
async fn a_resumed_source_sends_its_values_once_or_not_at_all_and_live_ones_always() {
    let (only_skipping, also_skipping) = (skipping("all"), skipping("events"));
    let cases: [(&[&str], usize); 3] = [
        (&[ALL], 200),
        (&[&only_skipping], 0),
        (&[ALL, &also_skipping], 200),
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
            let mut rig = Rig::start(&sessions, routes).await;
            publish(source.port(), [RawPublish::new("v/live", "first")]).await;
            rig.delivers("all", replayed as u64 + 1).await;
            let skipped =
                of_session(&rig.bridge, "bridge_source_replays_skipped_total", "plant").await;
            // An MQTT 5 broker does not send values that no route wants.
            let is_sent = protocol != PROTOCOLS[0] || replayed > 0;
            assert_eq!(
                skipped >= 200,
                is_sent && routes != [ALL],
                "{protocol} {routes:?}: {skipped}"
            );

            disturb(&mut rig, &mut line, &source, &app, routes.len()).await;
            let expected = replayed + 13 * routes.len();
            wait_until("all have arrived", TIMEOUT, || {
                app.accepted().len() >= expected
            })
            .await;
            assert_eq!(app.accepted().len(), expected, "{protocol} {routes:?}");
        }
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
        let rig = Rig::start(&sessions, &[&route]).await;
        rig.delivers("all", 20).await;
        // A value that is delivered but not yet acknowledged would come again.
        wait_until("the source has all acknowledgements", TIMEOUT, || {
            let log = source.log();
            log.matches("Received PUBACK from plant").count()
                >= log.matches("Sending PUBLISH to plant (d0, q1").count()
        })
        .await;
        line.refuse().await;
        line.cut(CutMode::Reset);
        rig.logs("session_connect_failed", 1).await;
        publish(
            source.port(),
            [RawPublish::new("v/1", "2").qos(0).retained()],
        )
        .await;
        line.accept().await;
        until_same_values(cloud.port(), source.port()).await;
        publish(source.port(), [RawPublish::new("v/live", "x")]).await;
        rig.delivers("all", 21 + again).await;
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
    let mut rig = Rig::start(&sessions, &[ALL]).await;
    rig.stop().await;
    let events = (0..300).map(|_| RawPublish::new("v/event", "x"));
    let values = (0..600).map(|n| RawPublish::new(format!("v/{n}"), "1").retained());
    publish(source.port(), events.chain(values)).await;
    rig.start_again().await;
    until_same_values(cloud.port(), source.port()).await;
}
