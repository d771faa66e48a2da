//! A source that closes the connection on each denied topic filter (I27).

use std::time::Duration;

use bridge_testkit::{
    Aedes, ClientOptions, Installation, MessageCollector, Mosquitto, ProtocolLevel, Proxy,
    RawClient, numbered,
};
use tokio::time::{Instant, interval};

use crate::setup::{BRIDGE, TIMEOUT};

const DENIED: usize = 10;

/// The granted filter is the last one, the line has a round trip of 40 ms, and the same connection
/// publishes.
#[tokio::test]
#[ignore = "long suite: it needs aedes"]
async fn both_directions_flow_while_ten_denied_filters_are_probed() {
    let aedes = Aedes::denying("denied").await;
    let line = Proxy::start(aedes.port()).await;
    line.delay(Duration::from_millis(20));
    let cloud = Mosquitto::start().await;
    let denied = (0..DENIED).map(|n| format!("denied/{n}"));
    let filters: Vec<_> = denied.chain(["up/#".to_owned()]).collect();
    let installation = Installation::with(|monitor| {
        format!(
            r#"bridge: {{ id: test }}
data_dir: data
monitor: {{ listen: "127.0.0.1:{monitor}" }}
sessions:
  plant: {{ url: "{}", client_id: bridge, protocol: 3.1.1 }}
  cloud: {{ url: "{}", client_id: bridge }}
routes:
  up:
    from: {{ session: plant, topics: {filters:?}, qos: 0 }}
    bindings: {{ out: {{ session: cloud }} }}
  down:
    from: {{ session: cloud, topics: ["down/#"] }}
    bindings: {{ out: {{ session: plant }} }}
"#,
            line.url(),
            cloud.url()
        )
    });
    let arrived = MessageCollector::start(cloud.port(), "up/#").await;
    let sensor = ClientOptions::new("sensor").protocol(ProtocolLevel::V311);
    let mut sensor = sensor.connect(aedes.port()).await.unwrap();
    let mut operator = RawClient::connect(cloud.port(), "operator").await.unwrap();
    let mut bridge = installation.bridge(BRIDGE).spawn();
    bridge.first_metrics().await;

    let (began, mut pace) = (Instant::now(), interval(Duration::from_millis(20)));
    let (mut published, mut before_the_first, mut since_all_are_named) = (0, 0, 0);
    while since_all_are_named < 100 {
        assert!(began.elapsed() < TIMEOUT * 3, "{}", bridge.output());
        pace.tick().await;
        let reading = numbered("up", published, 64).qos(0);
        sensor.publish(reading).await.unwrap();
        let command = numbered("down", published, 64);
        operator.publish(command).await.unwrap();
        published += 1;
        before_the_first += u64::from(arrived.distinct() == 0);
        let named = bridge.output().matches("subscription_refused").count();
        since_all_are_named += u64::from(named == DENIED);
    }
    let missing = arrived.tally().missing(published);
    println!(
        "{} of {published} arrived; the first after {before_the_first} were published",
        arrived.distinct()
    );
    assert!(before_the_first <= 250, "five seconds: {before_the_first}");
    // A QoS 0 message is lost while the session reconnects. The last ones are still on their way.
    let missed = |from: u64| {
        missing
            .iter()
            .filter(|n| (from..published - 20).contains(n))
            .count()
    };
    assert!(missed(before_the_first) <= 100, "{missing:?}");
    assert!(missed(published - 90) <= 20, "{missing:?}");

    let down = ("down", "out");
    let ledger =
        bridge_testkit::BindingLedger::until(&bridge, down, "drained", TIMEOUT, |ledger| {
            ledger.is_drained() && ledger.received >= 100
        })
        .await;
    assert_eq!(ledger.delivered, ledger.received);
    let log = bridge.output();
    for wrong in ["collision", "session_lost", "suspected_refusal"] {
        assert!(!log.contains(wrong), "{log}");
    }
}
