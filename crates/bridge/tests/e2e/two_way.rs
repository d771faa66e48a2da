//! Routes in both directions, response topics and loops.

mod comparison;
mod one_connection;
mod overlapping_filters;
mod retained;

use std::fmt::Display;
use std::fs;
use std::ops::{Deref, DerefMut};

use bridge_testkit::{
    Aedes, BindingLedger, ClientOptions, Mosquitto, Nats, ProtocolLevel, RawClient, RawProperty,
    RawPublish, ScriptedBroker, TestConfig,
};

use crate::fixture::{
    Bridge, BridgeBuilder, DESTINATION, Fixture, SOURCE, TIMEOUT, assert_no_more, eventually,
    publish, stdout_of, subscriber, take_down, values_below,
};

const PLANT: usize = 0;
const CLOUD: usize = 1;
const PROTOCOLS: [&str; 2] = ["protocol: 5", "protocol: 3.1.1"];

const FORWARD: &str =
    "xyz: { from: { session: plant, topics: [xyz/#] }, bindings: { out: { session: cloud } } }";
const BOTH: &str = "xyz: { direction: both, from: { session: plant, topics: [xyz/#] }, \
                    bindings: { out: { session: cloud } } }";
const BY_HAND: &str = "\
    up: { from: { session: plant, topics: [xyz/#] }, bindings: { out: { session: cloud } } }, \
    down: { from: { session: cloud, topics: [xyz/#] }, bindings: { out: { session: plant } } }";
const PREFIXED: &str = "xyz: { direction: both, from: { session: plant, topics: [xyz/#] }, \
                        bindings: { out: { session: cloud, strip_prefix: xyz/, add_prefix: p/7/ } } }";

/// A fixture with an uplink, and with a subscriber at each broker.
struct TwoWay {
    fixture: Fixture,
    subscribers: [RawClient; 2],
    /// The prefix of the bridged topics at each broker.
    prefixes: [&'static str; 2],
    markers: u32,
}

impl Deref for TwoWay {
    type Target = Fixture;

    fn deref(&self) -> &Fixture {
        &self.fixture
    }
}

impl DerefMut for TwoWay {
    fn deref_mut(&mut self) -> &mut Fixture {
        &mut self.fixture
    }
}

impl TwoWay {
    /// Starts the bridge with these fields in both sessions.
    async fn start(session: &str, routes: &str) -> Self {
        Self::with_retained(session, routes, []).await
    }

    async fn with_retained(
        session: &str,
        routes: &str,
        values: impl IntoIterator<Item = (usize, RawPublish)>,
    ) -> Self {
        let brokers = [Mosquitto::start().await, Mosquitto::start().await];
        let subscribers = [
            subscriber(brokers[PLANT].port()).await,
            subscriber(brokers[CLOUD].port()).await,
        ];
        for (side, value) in values {
            publish(brokers[side].port(), [value.retained()]).await;
        }
        let common =
            format!("client_id: bridge, reconnect: {{ min: 20ms, max: 200ms }}, {session}");
        let builder = BridgeBuilder::from_yaml(&format!(
            "sessions:
  plant: {{ url: '{SOURCE}', {common} }}
  cloud: {{ url: '{DESTINATION}', {common} }}
routes: {{ {routes} }}
"
        ));
        let [plant, cloud] = brokers;
        let is_prefixed = routes.contains("p/7/");
        let fixture = builder.with_uplink().between(plant, cloud).await;
        fixture.bridge.compared().await;
        Self {
            fixture,
            subscribers,
            prefixes: ["xyz/", if is_prefixed { "p/7/" } else { "xyz/" }],
            markers: 0,
        }
    }

    fn broker(&self, side: usize) -> &Mosquitto {
        [&self.source, &self.destination][side]
    }

    fn set_routes(&self, routes: &str) {
        self.installation.edit(|yaml| {
            let (head, _) = yaml.split_once("routes:").unwrap();
            format!("{head}routes: {{ {routes} }}\n")
        });
    }

    /// A message on a bridged topic of one broker.
    fn message(&self, side: usize, name: &str, payload: impl Display) -> RawPublish {
        RawPublish::new(
            format!("{}{name}", self.prefixes[side]),
            payload.to_string(),
        )
    }

    fn publish<'a>(
        &'a self,
        side: usize,
        messages: impl IntoIterator<Item = RawPublish, IntoIter: 'a>,
    ) -> impl Future<Output = ()> {
        publish(self.broker(side).port(), messages)
    }

    /// Sends a marker from each of `sides` in turn. Returns what each subscriber has received before
    /// the last one, as sorted `name=payload`. An echo would arrive before the next marker.
    async fn seen_after_markers(&mut self, sides: &[usize]) -> [Vec<String>; 2] {
        self.bridge.compared().await;
        let mut seen = [Vec::new(), Vec::new()];
        for &from in sides {
            self.markers += 1;
            let marker = format!("marker {}", self.markers);
            self.publish(from, [self.message(from, "line1/marker", &marker)])
                .await;
            for side in [PLANT, CLOUD] {
                loop {
                    let message = self.subscribers[side].recv(TIMEOUT).await;
                    let message = message.unwrap_or_else(|_| panic!("{}", self.bridge.output()));
                    let name = message.topic.trim_start_matches(self.prefixes[side]);
                    if message.text() == marker {
                        break;
                    } else if name != "line1/marker" {
                        seen[side].push(format!("{name}={}", message.text()));
                    }
                }
            }
        }
        seen.map(sorted)
    }

    async fn seen(&mut self) -> [Vec<String>; 2] {
        self.seen_after_markers(&[PLANT, CLOUD, PLANT]).await
    }

    /// How many messages, without markers, the cloud has received from the bridge and sent to it.
    fn on_the_line(&self) -> [usize; 2] {
        let log = self.destination.log_without_counter();
        [
            "Received PUBLISH from bridge ",
            "Sending PUBLISH to bridge ",
        ]
        .map(|packet| {
            let packets = log.lines().filter(|line| line.contains(packet));
            packets.filter(|line| !line.contains("marker")).count()
        })
    }

    /// Cuts the line to the cloud, and keeps it down.
    async fn cut(&mut self) {
        // An unanswered message would be sent again.
        let (binding, is_drained) = (("xyz", "out"), BindingLedger::is_drained);
        self.bridge.until_at(binding, "drained", is_drained).await;
        take_down(self.uplink_mut()).await;
        self.until_readyz("subscribed", 503).await;
    }

    async fn repair(&mut self) {
        self.uplink_mut().accept().await;
        self.bridge.ready().await;
    }

    async fn until_queued(&self, binding: (&str, &str), count: u64) {
        let is_queued = |ledger: &BindingLedger| ledger.queued == count;
        self.bridge.until_at(binding, "queued", is_queued).await;
    }
}

fn sorted(texts: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    let mut texts: Vec<_> = texts.into_iter().map(|text| text.to_string()).collect();
    texts.sort();
    texts
}

fn numbers(name: &str, count: usize) -> impl Iterator<Item = String> {
    (0..count).map(move |number| format!("{name}={number}"))
}

/// Publishes 50 messages at each broker, and expects each one once at both, and once on the line.
async fn expect_each_message_once(env: &mut TwoWay, case: &str) {
    let before = env.on_the_line();
    for (side, name) in [(PLANT, "up"), (CLOUD, "down")] {
        let messages = (0..50).map(|n| env.message(side, name, n).qos(n % 2));
        env.publish(side, messages).await;
    }
    let all = sorted(numbers("up", 50).chain(numbers("down", 50)));
    assert_eq!(env.seen().await, [all.clone(), all], "{case}");
    assert_eq!(env.on_the_line(), before.map(|count| count + 50), "{case}");
}

#[tokio::test]
async fn each_message_appears_once_at_each_broker_and_crosses_the_line_once() {
    for protocol in PROTOCOLS {
        for routes in [BOTH, BY_HAND, PREFIXED] {
            let mut env = TwoWay::start(protocol, routes).await;
            expect_each_message_once(&mut env, &format!("{protocol}: {routes}")).await;
        }
    }
}

/// Mosquitto keeps the options of a subscription that exists.
#[tokio::test]
async fn a_route_that_becomes_two_way_has_no_echo_and_loses_nothing() {
    for protocol in PROTOCOLS {
        let mut env = TwoWay::start(protocol, FORWARD).await;
        env.bridge.stop().await;
        env.publish(PLANT, [env.message(PLANT, "waited", 1)]).await;
        env.set_routes(BOTH);
        env.bridge.start_with_empty_log().await;
        assert_eq!(env.seen().await, [["waited=1"], ["waited=1"]]);
        expect_each_message_once(&mut env, protocol).await;
        env.bridge.stop().await;
        env.bridge.start_with_empty_log().await;
        env.bridge.compared().await;
        let log = env.source.log_without_counter();
        let fetches = log.matches("xyz/+/# (QoS 0)").count();
        let probes = log.matches("\tmqtt-bridge/end-of-backlog").count();
        let ended = log.matches("Received UNSUBSCRIBE").count() - probes;
        // Only MQTT 5 has an option that changes, and a subscription that stands in meanwhile.
        let changes = if protocol.contains("3.1.1") { 0 } else { 2 };
        assert_eq!(ended, changes + fetches, "{log}");
    }
}

/// The bridge does not know the options of the subscriptions, so it makes them again.
#[tokio::test]
async fn after_a_lost_data_folder_no_old_value_returns_and_a_new_filter_gets_its_values() {
    let values = ["xyz/up", "more/kept"].map(|topic| (PLANT, RawPublish::new(topic, "1")));
    let mut env = TwoWay::with_retained("protocol: 5", BOTH, values).await;
    env.seen().await;
    env.bridge.stop().await;
    fs::remove_dir_all(env.installation.config_path().with_file_name("data")).unwrap();
    env.publish(PLANT, [env.message(PLANT, "up", 2).retained()])
        .await;
    env.set_routes(&BOTH.replace("xyz/#", "xyz/#, more/#"));
    env.bridge.start_with_empty_log().await;
    let [at_plant, at_cloud] = env.seen().await;
    assert_eq!(at_cloud, ["more/kept=1", "up=2"]);
    assert!(!at_plant.contains(&"up=1".to_owned()), "{at_plant:?}");
}

#[tokio::test]
async fn a_reload_that_removes_the_way_back_repeats_no_value_and_stops_that_direction() {
    let value = (PLANT, RawPublish::new("xyz/kept", "1"));
    let mut env = TwoWay::with_retained("protocol: 5", BOTH, [value]).await;
    env.seen().await;
    env.installation
        .edit(|yaml| yaml.replace(BOTH, FORWARD) + "removed: [xyz-back/back, cloud]\n");
    env.bridge.sighup();
    // The cloud ends its filter. The plant ends the subscription that covers the change of No Local, and doubles messages until then.
    env.until_logged("leftover_subscription_ended", 2).await;
    env.publish(CLOUD, [env.message(CLOUD, "down", 1)]).await;
    env.publish(PLANT, [env.message(PLANT, "up", 1)]).await;
    let [at_plant, at_cloud] = env.seen_after_markers(&[PLANT, PLANT]).await;
    assert_eq!(at_plant, ["up=1"]);
    assert_eq!(at_cloud, ["down=1", "up=1"]);
}

#[tokio::test]
async fn messages_of_qos_2_cross_once_in_each_direction_and_keep_their_qos() {
    for protocol in PROTOCOLS {
        let mut env = TwoWay::start(protocol, &BOTH.replace("#]", "#], qos: 2")).await;
        let messages =
            |side, name| -> Vec<_> { (0..50).map(|n| env.message(side, name, n).qos(2)).collect() };
        tokio::join!(
            env.publish(PLANT, messages(PLANT, "up")),
            env.publish(CLOUD, messages(CLOUD, "down"))
        );
        for subscriber in &mut env.subscribers {
            let arrived = subscriber.collect(100, TIMEOUT).await.unwrap();
            let arrived = arrived
                .iter()
                .map(|it| format!("{}={}", it.topic, it.text()));
            let all = numbers("xyz/up", 50).chain(numbers("xyz/down", 50));
            assert_eq!(sorted(arrived), sorted(all), "{protocol}");
        }
        assert_eq!(env.seen().await, [[""; 0]; 2], "{protocol}");
        for broker in [&env.source, &env.destination] {
            let log = broker.log();
            let received = log.matches("Received PUBLISH from bridge (d0, q2");
            assert_eq!(received.count(), 50, "{protocol}");
        }
    }
}

#[tokio::test]
async fn i33_a_reload_to_both_directions_loses_no_message_of_a_busy_topic() {
    let mut env = TwoWay::start("protocol: 5", FORWARD).await;
    let mut publisher = RawClient::connect(env.source.port(), "busy").await.unwrap();
    env.set_routes(BOTH);
    env.bridge.sighup();
    let (mut count, mut arrived) = (0, Vec::new());
    let is_done = |env: &TwoWay| env.stderr().contains("leftover_subscription_ended");
    while !is_done(&env) {
        let batch = (count..count + 200).map(|n| env.message(PLANT, "busy", n));
        publisher.publish_all(batch, 20).await.expect_all_accepted();
        count += 200;
        assert!(count < 200_000, "{}", env.output());
        let [_, at_cloud] = env.seen_after_markers(&[PLANT]).await;
        arrived.extend(at_cloud);
    }
    let [_, at_cloud] = env.seen().await;
    let mut arrived = sorted(arrived.into_iter().chain(at_cloud));
    arrived.dedup();
    assert_eq!(arrived, sorted(numbers("busy", count)));
    expect_each_message_once(&mut env, "after the reload").await;
}

#[tokio::test]
async fn retained_messages_do_not_go_back_after_a_reconnect() {
    for protocol in PROTOCOLS {
        for mode in ["ephemeral", "persistent"] {
            let case = format!("{protocol}, session_mode: {mode}");
            let values = [(PLANT, "xyz/up"), (CLOUD, "xyz/down")];
            let values = values.map(|(side, topic)| (side, RawPublish::new(topic, "1")));
            let mut env = TwoWay::with_retained(&case, BOTH, values).await;
            let first = ["down=1", "up=1"];
            assert_eq!(env.seen().await, [first, first], "{case}");

            // The cloud still has the old values when the bridge returns.
            env.cut().await;
            let newer = ["up", "down"].map(|name| env.message(PLANT, name, 2).retained());
            env.publish(PLANT, newer).await;
            env.publish(CLOUD, [env.message(CLOUD, "new", 2).retained()])
                .await;
            env.until_queued(("xyz", "out"), 2).await;
            env.repair().await;
            let second = ["down=2", "new=2", "up=2"];
            assert_eq!(env.seen().await, [second, second], "{case}");

            env.cut().await;
            env.repair().await;
            assert_eq!(env.seen().await, [[""; 0]; 2], "{case}");
        }
    }
}

/// The sessions of these cases get all retained messages when the bridge starts.
fn replaying_cases() -> impl Iterator<Item = (String, String)> {
    PROTOCOLS.into_iter().flat_map(|protocol| {
        let always = BOTH.replace("#]", "#], qos: 0, retained_replays: always");
        let ephemeral = format!("{protocol}, session_mode: ephemeral");
        [(ephemeral, BOTH.to_owned()), (protocol.to_owned(), always)]
    })
}

#[tokio::test]
#[ignore = "long suite: it restarts the bridge eight times"]
async fn i08_after_a_restart_no_old_value_replaces_one_that_was_published_meanwhile() {
    for (session, routes) in replaying_cases() {
        let mut env = TwoWay::start(&session, &routes).await;
        let values = [(PLANT, "a"), (PLANT, "b"), (CLOUD, "c"), (CLOUD, "d")];
        for (side, name) in values {
            env.publish(side, [env.message(side, name, "old").retained()])
                .await;
        }
        env.seen().await;
        env.bridge.stop().await;
        // The second restart shows that the values of the file are saved again.
        env.bridge.start_with_empty_log().await;
        env.seen().await;
        env.bridge.stop().await;
        for (side, name) in [(PLANT, "a"), (CLOUD, "b"), (PLANT, "c"), (CLOUD, "d")] {
            env.publish(side, [env.message(side, name, "new").retained()])
                .await;
        }
        env.bridge.start_with_empty_log().await;
        for mut seen in env.seen().await {
            // On MQTT 3.1.1, a second replay can pass for a new message.
            seen.dedup();
            let new = ["a=new", "b=new", "c=new", "d=new"];
            assert_eq!(seen, new, "{session}: {routes}");
        }
    }
}

#[tokio::test]
async fn i08_with_new_client_ids_no_old_value_replaces_one_that_was_published_meanwhile() {
    let mut env = TwoWay::start("protocol: 5", BOTH).await;
    for (side, name) in [(PLANT, "a"), (PLANT, "b"), (CLOUD, "c"), (CLOUD, "d")] {
        env.publish(side, [env.message(side, name, "old").retained()])
            .await;
    }
    env.seen().await;
    env.bridge.stop().await;
    for (side, name) in [(PLANT, "a"), (CLOUD, "b"), (PLANT, "c"), (CLOUD, "d")] {
        env.publish(side, [env.message(side, name, "new").retained()])
            .await;
    }
    let yaml = env.yaml().replace("client_id: bridge", "client_id: new");
    fs::write(env.installation.config_path(), yaml).unwrap();
    env.bridge.start_with_empty_log().await;
    for seen in env.seen().await {
        assert_eq!(seen, ["a=new", "b=new", "c=new", "d=new"]);
    }
}

#[tokio::test]
async fn new_client_ids_make_no_loop_while_the_record_cannot_be_saved() {
    let mut env = TwoWay::start("protocol: 5", BOTH).await;
    env.seen().await;
    let state = env.installation.data_dir().join("state");
    fs::rename(&state, state.with_extension("aside")).unwrap();
    fs::write(&state, "").unwrap();
    let yaml = env.yaml().replace("client_id: bridge", "client_id: new");
    fs::write(env.installation.config_path(), yaml).unwrap();
    env.bridge.sighup();
    eventually("both new clients have subscribed", || {
        [&env.source, &env.destination].iter().all(|broker| {
            broker
                .log_without_counter()
                .contains("Sending SUBACK to new")
        })
    })
    .await;
    env.publish(PLANT, [env.message(PLANT, "a", 1)]).await;
    assert_eq!(env.seen().await, [["a=1"], ["a=1"]]);
}

#[tokio::test]
async fn i08_after_a_kill_no_old_value_replaces_one_that_was_published_meanwhile() {
    for (session, routes) in replaying_cases() {
        let value = (PLANT, RawPublish::new("xyz/a", "old"));
        let mut env = TwoWay::with_retained(&session, &routes, [value]).await;
        env.seen().await;
        env.bridge.kill().await;
        env.publish(PLANT, [env.message(PLANT, "a", "new").retained()])
            .await;
        env.bridge.start_with_empty_log().await;
        // The kill may come before the delivery of the old value is recorded, so the cloud may get it again.
        let [mut at_plant, _] = env.seen().await;
        at_plant.dedup();
        assert_eq!(at_plant, ["a=new"], "{session}: {routes}");
        let at_cloud = values_below(env.destination.port(), "xyz/").await;
        assert_eq!(at_cloud, ["a=new"], "{session}: {routes}");
    }
}

#[tokio::test]
async fn after_a_kill_a_value_that_equals_an_earlier_one_still_crosses() {
    for protocol in PROTOCOLS {
        let routes = BOTH.replace("#]", "#], qos: 0, retained_replays: always");
        let value = (PLANT, RawPublish::new("xyz/lamp", "on"));
        let mut env = TwoWay::with_retained(protocol, &routes, [value]).await;
        env.seen().await;
        env.bridge.stop().await;
        env.bridge.start_with_empty_log().await;
        env.publish(PLANT, [env.message(PLANT, "lamp", "").retained()])
            .await;
        assert_eq!(env.seen().await, [["lamp="], ["lamp="]], "{protocol}");
        env.bridge.kill().await;
        env.publish(PLANT, [env.message(PLANT, "lamp", "on").retained()])
            .await;
        env.bridge.start_with_empty_log().await;
        let [_, at_cloud] = env.seen().await;
        assert!(at_cloud.contains(&"lamp=on".to_owned()), "{at_cloud:?}");
    }
}

#[tokio::test]
async fn a_binding_that_is_changed_during_a_stop_gets_the_values() {
    let value = (PLANT, RawPublish::new("xyz/kept", "1"));
    let session = "protocol: 5, session_mode: ephemeral";
    let mut env = TwoWay::with_retained(session, BOTH, [value]).await;
    env.seen().await;
    env.bridge.stop().await;
    env.set_routes(PREFIXED);
    env.prefixes[CLOUD] = "p/7/";
    env.bridge.start_with_empty_log().await;
    let [_, at_cloud] = env.seen().await;
    assert!(at_cloud.contains(&"kept=1".to_owned()), "{at_cloud:?}");
}

#[tokio::test]
async fn values_that_are_restored_at_one_broker_do_not_appear_again_at_the_other() {
    for protocol in PROTOCOLS {
        let values = [(PLANT, "xyz/up"), (CLOUD, "xyz/down")];
        let values = values.map(|(side, topic)| (side, RawPublish::new(topic, "1")));
        let mut env = TwoWay::with_retained(protocol, BOTH, values).await;
        env.seen().await;
        env.bridge.stop().await;
        env.bridge.start_with_empty_log().await;
        env.seen().await;
        env.cut().await;
        env.destination.restart().await;
        env.subscribers[CLOUD] = subscriber(env.destination.port()).await;
        env.repair().await;
        let restored = env.subscribers[CLOUD].collect(2, TIMEOUT).await.unwrap();
        let restored = sorted(restored.iter().map(|value| &value.topic));
        assert_eq!(restored, ["xyz/down", "xyz/up"], "{protocol}");
        assert_eq!(env.seen().await, [[""; 0]; 2], "{protocol}");
    }
}

#[tokio::test]
async fn a_chain_through_one_session_gets_the_messages_that_the_session_publishes() {
    let chain = format!(
        "{BOTH}, there: {{ from: {{ session: plant, topics: [in/#] }}, bindings: {{ out: {{ session: cloud }} }} }}, \
         on: {{ from: {{ session: cloud, topics: [in/#] }}, bindings: {{ out: {{ session: plant, add_prefix: done/ }} }} }}"
    );
    let mut env = TwoWay::start("protocol: 5", &chain).await;
    env.publish(PLANT, [RawPublish::new("in/1", "x")]).await;
    let at_plant = env.subscribers[PLANT].collect(2, TIMEOUT).await.unwrap();
    assert_eq!(at_plant[1].topic, "done/in/1");
}

#[tokio::test]
async fn a_broker_that_refuses_the_bridge_bit_is_named_with_the_remedy() {
    let (plant, cloud) = (Mosquitto::start().await, Nats::start().await);
    let config = TestConfig::between(plant.url(), format!("mqtt://127.0.0.1:{}", cloud.port()))
        .route("direction: both")
        .cloud("protocol: 3.1.1");
    let bridge = Bridge::builder(&config).spawn();
    bridge.until_logged("bridge_bit: false", 1).await;
}

#[tokio::test]
#[ignore = "long suite: it needs aedes"]
async fn aedes_sends_no_echo_to_a_session_with_the_bridge_bit() {
    let (plant, cloud) = (Mosquitto::start().await, Aedes::denying("denied").await);
    let config = TestConfig::between(plant.url(), format!("mqtt://127.0.0.1:{}", cloud.port()))
        .topics(&["xyz/#"])
        .route("direction: both")
        .cloud("protocol: 3.1.1");
    let bridge = Bridge::start(&config).await;
    let mut at_plant = subscriber(plant.port()).await;
    publish(
        plant.port(),
        (0..20).map(|n| RawPublish::new("xyz/up", n.to_string())),
    )
    .await;
    bridge.drained(20).await;
    let client = ClientOptions::new("device").protocol(ProtocolLevel::V311);
    let mut client = client.connect(cloud.port()).await.unwrap();
    client
        .publish(RawPublish::new("xyz/down", ""))
        .await
        .unwrap();
    let arrived = at_plant.collect(21, TIMEOUT).await.unwrap();
    assert_eq!(arrived[20].topic, "xyz/down");
}

fn response_topic(message: &RawPublish) -> &str {
    let topic = message.properties.iter().find_map(|p| match p {
        RawProperty::ResponseTopic(topic) => Some(topic),
        _ => None,
    });
    topic.unwrap()
}

#[tokio::test]
async fn responses_arrive_across_a_prefix_in_both_directions_also_after_an_outage() {
    let mut env = TwoWay::start("protocol: 5", PREFIXED).await;
    for (requester, responder, has_outage) in [
        (PLANT, CLOUD, false),
        (CLOUD, PLANT, false),
        (PLANT, CLOUD, true),
    ] {
        if has_outage {
            env.cut().await;
        }
        let requests = (0..20).map(|n| {
            let topic = format!("{}response/{n}", env.prefixes[requester]);
            env.message(requester, "request", n)
                .with(RawProperty::ResponseTopic(topic))
        });
        env.publish(requester, requests).await;
        if has_outage {
            env.until_queued(("xyz", "out"), 20).await;
            env.bridge.kill().await;
            env.uplink_mut().accept().await;
            env.bridge.start_with_empty_log().await;
        }
        let requests = env.subscribers[responder].collect(20, TIMEOUT).await;
        let requests = requests.unwrap();
        let responses = requests
            .iter()
            .map(|request| RawPublish::new(response_topic(request), request.payload.clone()));
        env.publish(responder, responses).await;
        let mut seen = env.seen().await[requester].clone();
        seen.retain(|message| !message.starts_with("request="));
        // The kill may repeat a request that was not acknowledged yet.
        seen.dedup();
        assert_eq!(seen, sorted((0..20).map(|n| format!("response/{n}={n}"))));
    }
    let elsewhere = RawProperty::ResponseTopic("no/route".to_owned());
    env.publish(PLANT, [env.message(PLANT, "request", 0).with(elsewhere)])
        .await;
    let request = env.subscribers[CLOUD].recv(TIMEOUT).await.unwrap();
    assert_eq!(response_topic(&request), "no/route");

    let explained = stdout_of(&env.installation, "explain xyz/request --config FILE").await;
    for line in [
        "No Local: it does not take what plant itself has published",
        "response topic xyz/# becomes p/7/#, and xyz-back carries the response",
    ] {
        assert!(explained.contains(line), "{explained}");
    }
}

/// With two connections, No Local cannot stop the echoes.
#[tokio::test]
async fn everything_in_both_directions_is_refused_before_anything_connects() {
    let one = ScriptedBroker::accepting().await;
    let other = ScriptedBroker::accepting().await;
    let builder = BridgeBuilder::from_yaml(&format!(
        "sessions:
  one: {{ url: '{}', client_id: one, publisher_client_id: a }}
  other: {{ url: '{}', client_id: other, publisher_client_id: b }}
routes:
  there: {{ from: {{ session: one, topics: ['#'] }}, bindings: {{ out: {{ session: other }} }} }}
  back: {{ from: {{ session: other, topics: ['#'] }}, bindings: {{ out: {{ session: one }} }} }}
",
        one.url(),
        other.url()
    ));
    let printed = builder.fails_to_start().await;
    for word in ["there", "back", "bridge.yaml:", "loop"] {
        assert!(printed.contains(word), "{word} is not in:\n{printed}");
    }
    assert_eq!((one.connections(), other.connections()), (0, 0));
}

#[tokio::test]
async fn a_message_loop_across_several_bridges_ends() {
    let [east, west] = [Mosquitto::start().await, Mosquitto::start().await];
    let mut subscriber = subscriber(east.port()).await;
    let mut bridges = Vec::new();
    for (from, to) in [(&east, &west), (&west, &east)] {
        let config = TestConfig::between(from.url(), to.url()).binding("max_hops: 6");
        bridges.push(Bridge::start(&config).await);
    }
    publish(east.port(), [RawPublish::new("t", "x")]).await;
    let came = subscriber.collect(4, TIMEOUT).await.unwrap();
    assert!(came.iter().all(|message| message.topic == "t"));
    let reason = [("reason", "too_many_hops")];
    bridges[0]
        .until_metric("bridge_queue_dead_lettered_total", &reason, 1)
        .await;
    // It has come as it was sent, and after 2, 4 and 6 bridges.
    assert_no_more(east.port(), &mut subscriber).await;
}
