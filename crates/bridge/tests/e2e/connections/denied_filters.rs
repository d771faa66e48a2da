//! A broker that denies topic filters (I27) and messages (I06) of a connection for both directions.

use std::time::Duration;

use bridge_testkit::{
    Aedes, ArrivalCounts, BindingLedger, ClientOptions, MessageCollector, Mosquitto, ProtocolLevel,
    Proxy, Rabbitmq, RawClient, RawPublish, TestConfig, numbered, wait_for,
};
use tokio::time::{Instant, interval};

use crate::fixture::{Bridge, BridgeBuilder, TIMEOUT, eventually, messages, publish};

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
    let builder = BridgeBuilder::from_yaml(&format!(
        r#"sessions:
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
    ));
    let arrived = MessageCollector::start(cloud.port(), "up/#").await;
    let sensor = ClientOptions::new("sensor").protocol(ProtocolLevel::V311);
    let mut sensor = sensor.connect(aedes.port()).await.unwrap();
    let mut operator = RawClient::connect(cloud.port(), "operator").await.unwrap();
    let mut bridge = builder.spawn();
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
        let named = bridge.logged("subscription_refused");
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
    let ledger = bridge
        .until_at(down, "drained", |ledger| {
            ledger.is_drained() && ledger.received >= 100
        })
        .await;
    assert_eq!(ledger.delivered, ledger.received);
    let log = bridge.output();
    for wrong in ["collision", "session_lost", "suspected_refusal"] {
        assert!(!log.contains(wrong), "{log}");
    }
}

/// The broker at `port` denies everything below `denied`: one filter, and the messages of three
/// topics. Neither a message nor a filter may be blamed for the refusal of the other.
async fn only_the_denied_are_blamed(port: u16, protocol: ProtocolLevel) {
    const FILTER: &str = "denied/commands/#";
    const ROUNDS: u64 = 6;
    let plant = Mosquitto::start().await;
    let version = if protocol == ProtocolLevel::V5 {
        "5"
    } else {
        "3.1.1"
    };
    let builder = BridgeBuilder::from_yaml(&format!(
        r#"sessions:
  plant: {{ url: "{}", client_id: bridge }}
  cloud: {{ url: "mqtt://127.0.0.1:{port}", client_id: bridge, protocol: {version} }}
routes:
  up:
    from: {{ session: plant, topics: ["up/#", "denied/up/#"] }}
    bindings: {{ out: {{ session: cloud }} }}
  down:
    from: {{ session: cloud, topics: ["down/#"] }}
    bindings: {{ out: {{ session: plant }} }}
  forbidden:
    from: {{ session: cloud, topics: ["{FILTER}"] }}
    bindings: {{ out: {{ session: plant }} }}
"#,
        plant.url()
    ));
    let bridge = builder.spawn();
    let refused_filters = || -> Vec<String> {
        let log = bridge.stderr();
        let lines = log.lines().filter(|it| it.contains("subscription_refused"));
        lines.map(str::to_owned).collect()
    };
    // The denied filter is the last one, so the other one is granted by then.
    eventually("a filter is refused", || !refused_filters().is_empty()).await;
    eventually("the plant has granted the filters", || {
        plant
            .log_without_counter()
            .contains("Sending SUBACK to bridge")
    })
    .await;
    let at_plant = MessageCollector::start(plant.port(), "down/#").await;
    let device = ClientOptions::new("device").protocol(protocol);
    let mut device = device.connect(port).await.unwrap();
    device.subscribe(&[("up/#", 1)]).await.unwrap();

    // Where the broker only closes, a message is found out when others are accepted around it.
    let mut sent = 0;
    wait_for(
        "every denied message is found out",
        TIMEOUT * 3,
        async || {
            let denied = RawPublish::new(format!("denied/up/{}", sent % 3), "x");
            let denied = (sent < ROUNDS).then_some(denied);
            publish(
                plant.port(),
                denied.into_iter().chain([numbered("up", sent, 64)]),
            )
            .await;
            device.publish(numbered("down", sent, 64)).await.unwrap();
            sent += 1;
            let ledger = BindingLedger::of(&bridge.metrics().await, "up", "out");
            (ledger.deferred + ledger.dead_letters >= ROUNDS).then_some(())
        },
    )
    .await;

    at_plant.until(sent, TIMEOUT).await;
    let mut at_cloud = ArrivalCounts::default();
    while at_cloud.distinct() < sent {
        at_cloud.record(&device.recv(TIMEOUT).await.unwrap());
    }
    for line in refused_filters() {
        assert!(line.contains(FILTER), "a granted filter is blamed: {line}");
    }
    bridge.assert_no_collision();
}

#[tokio::test]
async fn i06_i27_one_connection_to_mosquitto_carries_all_but_what_is_denied() {
    // With an unlimited queue, Mosquitto 2.0.11 closes the connection after each denied message.
    let broker = Mosquitto::builder()
        .denying("denied")
        .max_queued_messages(0);
    let broker = broker.start().await;
    only_the_denied_are_blamed(broker.port(), ProtocolLevel::V5).await;
}

#[tokio::test]
#[ignore = "long suite: it needs aedes"]
async fn i06_i27_one_connection_to_aedes_carries_all_but_what_is_denied() {
    let broker = Aedes::denying("denied").await;
    only_the_denied_are_blamed(broker.port(), ProtocolLevel::V311).await;
}

#[tokio::test]
#[ignore = "long suite: it needs RabbitMQ with MQTT"]
async fn i06_i27_one_connection_to_rabbitmq_carries_all_but_what_is_denied() {
    let broker = Rabbitmq::denying("denied").await;
    only_the_denied_are_blamed(broker.port(), ProtocolLevel::V311).await;
}

#[tokio::test]
async fn i27_a_denied_filter_is_named_and_costs_no_other_filter() {
    let (source, destination) = tokio::join!(
        Mosquitto::builder().denying("denied").start(),
        Mosquitto::start()
    );
    let config = TestConfig::between(source.url(), destination.url());
    let bridge = Bridge::builder(&config.topics(&["denied/#", "good/#"])).spawn();
    wait_for("/readyz names the filter", TIMEOUT, async || {
        let ready = bridge.get("/readyz").await.ok()?;
        let is_subscribed = source.log().contains("bridge-plant 2 good/#");
        (is_subscribed && ready.body.contains("denied/#")).then_some(())
    })
    .await;
    publish(source.port(), messages(&["good/1"])).await;
    bridge
        .until("it is delivered", |ledger| ledger.delivered == 1)
        .await;
    assert_eq!(bridge.get("/readyz").await.unwrap().status, 503);
    eventually("the log names the filter", || {
        let log = bridge.stderr();
        log.lines()
            .any(|line| line.contains("subscription_refused") && line.contains("denied/#"))
    })
    .await;
}
