//! A bridge with a thousand routes.

use std::fmt::Write as _;

use bridge_testkit::{Mosquitto, RawPublish, wait_for};

use crate::fixture::{BridgeBuilder, TIMEOUT, publish, subscriber};

#[tokio::test]
#[ignore = "long suite: it starts a bridge with a thousand routes"]
async fn a_thousand_routes_take_their_own_messages_and_have_small_metrics() {
    let (source, destination) = (Mosquitto::start().await, Mosquitto::start().await);

    let mut yaml = format!(
        "sessions:\n  plant: {{ url: \"{}\", client_id: plant }}\n  \
             cloud: {{ url: \"{}\", client_id: cloud }}\nroutes:\n",
        source.url(),
        destination.url()
    );
    for n in 0..1_000 {
        let _ = writeln!(
            yaml,
            "  r{n}:\n    from: {{ session: plant, topics: [\"t/{n}/#\"], except: [\"t/{n}/secret\"] }}\n    \
                 bindings: {{ out: {{ session: cloud, topic: \"t/{{route}}\" }} }}"
        );
    }
    let builder = BridgeBuilder::from_yaml(&yaml);
    let bridge = builder.ready_at("full").start().await;
    let mut receiver = subscriber(destination.port()).await;
    for (topics, route) in [
        (["t/7/secret", "t/70"], 70),
        (["t/70/secret", "t/999/a/b"], 999),
    ] {
        publish(
            source.port(),
            topics.map(|topic| RawPublish::new(topic, topic)),
        )
        .await;
        let message = receiver.recv(TIMEOUT).await.unwrap();
        assert_eq!(message.topic, format!("t/r{route}"));
        assert_eq!(message.text(), topics[1]);
    }

    let scrape = async |path| bridge.get(path).await.unwrap().body;
    wait_for("both messages are counted", TIMEOUT, async || {
        let text = scrape("/metrics").await;
        text.contains("\nbridge_delivery_duration_seconds_count 2\n")
            .then_some(())
    })
    .await;
    let text = scrape("/metrics").await;
    assert!(text.len() < 50_000, "{} bytes", text.len());
    for line in [
        "bridge_delivered_total{binding=\"out\",route=\"r70\"} 1\n",
        "bridge_delivery_duration_seconds_bucket{le=\"86400\"} 2\n",
        "bridge_queue_depth{binding=\"out\",route=\"r0\"} 0\n",
        "bridge_source_unrouted_total{session=\"plant\"} 2\n",
        "bridge_source_redelivered_total{session=\"plant\"} 0\n",
    ] {
        assert!(text.contains(line), "{line}{text}");
    }
    let idle = "bridge_delivered_total{binding=\"out\",route=\"r7\"} 0\n";
    assert!(!text.contains(idle));
    assert!(scrape("/metrics?detail=full").await.contains(idle));
}
