//! Routes in both directions, response topics and overlapping filters, between real brokers.

mod one_connection;
mod retained;

use std::fmt::Display;
use std::fs;

use bridge_testkit::{
    Aedes, Behaviour, BindingLedger, BridgeProcess, ClientOptions, CutMode, Installation,
    Mosquitto, Nats, ProtocolLevel, Proxy, RawClient, RawPacket, RawProperty, RawPublish,
    ScriptedBroker, TestConfig, wait_for, wait_until,
};

use crate::fixture::{BRIDGE, TIMEOUT, of_session, publish, said, subscriber, until_drained};

const PLANT: usize = 0;
const CLOUD: usize = 1;
const PROTOCOLS: [&str; 2] = ["protocol: 5", "protocol: 3.1.1"];
/// If one session subscribes before the other has connected, a first start restores the values a second
/// later. With this field of a session, no subscriber gets such a late copy.
const NO_RESTORE: &str = ", restore_retained: false";

const FORWARD: &str =
    "xyz: { from: { session: plant, topics: [xyz/#] }, bindings: { out: { session: cloud } } }";
const BOTH: &str = "xyz: { direction: both, from: { session: plant, topics: [xyz/#] }, \
                    bindings: { out: { session: cloud } } }";
const BY_HAND: &str = "\
    up: { from: { session: plant, topics: [xyz/#] }, bindings: { out: { session: cloud } } }, \
    down: { from: { session: cloud, topics: [xyz/#] }, bindings: { out: { session: plant } } }";
const PREFIXED: &str = "xyz: { direction: both, from: { session: plant, topics: [xyz/#] }, \
                        bindings: { out: { session: cloud, strip_prefix: xyz/, add_prefix: p/7/ } } }";

/// Two brokers with a subscriber each, and a bridge that reaches the cloud through a proxy.
struct Site {
    brokers: [Mosquitto; 2],
    subscribers: [RawClient; 2],
    /// The prefix of the bridged topics at each broker.
    prefixes: [&'static str; 2],
    markers: u32,
    line: Proxy,
    installation: Installation,
    bridge: BridgeProcess,
}

impl Site {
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
        let line = Proxy::start(brokers[CLOUD].port()).await;
        let (plant, cloud) = (brokers[PLANT].url(), line.url());
        let common = format!("reconnect: {{ min: 20ms, max: 200ms }}, {session}");
        let installation = Installation::with(|port| {
            format!(
                "bridge: {{ id: test }}\n\
                 data_dir: data\n\
                 monitor: {{ listen: \"127.0.0.1:{port}\" }}\n\
                 sessions:\n\
                 \x20 plant: {{ url: \"{plant}\", client_id: bridge, {common} }}\n\
                 \x20 cloud: {{ url: \"{cloud}\", client_id: bridge, {common} }}\n\
                 routes: {{ {routes} }}\n"
            )
        });
        let bridge = installation.bridge(BRIDGE).start().await;
        let is_prefixed = routes.contains("p/7/");
        Self {
            brokers,
            subscribers,
            prefixes: ["xyz/", if is_prefixed { "p/7/" } else { "xyz/" }],
            markers: 0,
            line,
            installation,
            bridge,
        }
    }

    fn set_routes(&self, routes: &str) {
        let path = self.installation.config_path();
        let yaml = fs::read_to_string(&path).unwrap();
        let (head, _) = yaml.split_once("routes:").unwrap();
        let new = path.with_extension("new");
        fs::write(&new, format!("{head}routes: {{ {routes} }}\n")).unwrap();
        fs::rename(new, path).unwrap();
    }

    async fn stop(&mut self) {
        self.bridge.sigterm();
        self.bridge.wait().await;
    }

    async fn start_again(&mut self) {
        self.bridge = self.installation.bridge(BRIDGE).start().await;
    }

    /// A message on a bridged topic of one broker.
    fn message(&self, side: usize, name: &str, payload: impl Display) -> RawPublish {
        RawPublish::new(
            format!("{}{name}", self.prefixes[side]),
            payload.to_string(),
        )
    }

    async fn publish(&self, side: usize, messages: impl IntoIterator<Item = RawPublish>) {
        publish(self.brokers[side].port(), messages).await;
    }

    /// Sends a marker from each of `sides` in turn. Returns what each subscriber has received before
    /// the last one, as sorted `name=payload`. An echo would arrive before the next marker.
    async fn seen_after_markers(&mut self, sides: &[usize]) -> [Vec<String>; 2] {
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
        let log = self.brokers[CLOUD].log();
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
        BindingLedger::until(&self.bridge, binding, "drained", TIMEOUT, is_drained).await;
        self.line.refuse().await;
        self.line.cut(CutMode::Reset);
        wait_for("the bridge notices the cut", TIMEOUT, async || {
            let ready = self.bridge.get("/readyz").await.unwrap();
            (ready.status != 200).then_some(())
        })
        .await;
    }

    async fn repair(&mut self) {
        self.line.accept().await;
        self.bridge.ready().await;
    }

    async fn until_queued(&self, binding: (&str, &str), count: u64) {
        let is_queued = |ledger: &BindingLedger| ledger.queued == count;
        BindingLedger::until(&self.bridge, binding, "queued", TIMEOUT, is_queued).await;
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
async fn expect_each_message_once(site: &mut Site, case: &str) {
    let before = site.on_the_line();
    for (side, name) in [(PLANT, "up"), (CLOUD, "down")] {
        let messages = (0..50).map(|n| site.message(side, name, n).qos(n % 2));
        site.publish(side, messages).await;
    }
    let all = sorted(numbers("up", 50).chain(numbers("down", 50)));
    assert_eq!(site.seen().await, [all.clone(), all], "{case}");
    assert_eq!(site.on_the_line(), before.map(|count| count + 50), "{case}");
}

#[tokio::test]
async fn each_message_appears_once_at_each_broker_and_crosses_the_line_once() {
    for protocol in PROTOCOLS {
        for routes in [BOTH, BY_HAND, PREFIXED] {
            let mut site = Site::start(protocol, routes).await;
            expect_each_message_once(&mut site, &format!("{protocol}: {routes}")).await;
        }
    }
}

/// Mosquitto keeps the options of a subscription that exists.
#[tokio::test]
async fn a_route_that_becomes_two_way_has_no_echo_and_loses_nothing() {
    for protocol in PROTOCOLS {
        let mut site = Site::start(protocol, FORWARD).await;
        site.stop().await;
        site.publish(PLANT, [site.message(PLANT, "waited", 1)])
            .await;
        site.set_routes(BOTH);
        site.start_again().await;
        assert_eq!(site.seen().await, [["waited=1"], ["waited=1"]]);
        expect_each_message_once(&mut site, protocol).await;
        site.stop().await;
        site.start_again().await;
        let log = site.brokers[PLANT].log();
        let fetches = log.matches("xyz/+/# (QoS 0)").count();
        let ended = log.matches("Received UNSUBSCRIBE").count();
        assert_eq!(ended, 2 + fetches, "{log}");
    }
}

/// The bridge does not know the options of the subscriptions, so it makes them again.
#[tokio::test]
async fn after_a_lost_data_folder_no_old_value_returns_and_a_new_filter_gets_its_values() {
    let values = ["xyz/up", "more/kept"].map(|topic| (PLANT, RawPublish::new(topic, "1")));
    let mut site = Site::with_retained(&format!("protocol: 5{NO_RESTORE}"), BOTH, values).await;
    site.seen().await;
    site.stop().await;
    fs::remove_dir_all(site.installation.config_path().with_file_name("data")).unwrap();
    site.publish(PLANT, [site.message(PLANT, "up", 2).retained()])
        .await;
    site.set_routes(&BOTH.replace("xyz/#", "xyz/#, more/#"));
    site.start_again().await;
    let [at_plant, mut at_cloud] = site.seen().await;
    // The new filter may bring the value back once, if it has reached the cloud before the SUBSCRIBE.
    at_cloud.dedup_by(|a, b| a == b && a.starts_with("more"));
    assert_eq!(at_cloud, ["more/kept=1", "up=2"]);
    assert!(!at_plant.contains(&"up=1".to_owned()), "{at_plant:?}");
}

#[tokio::test]
async fn a_reload_that_removes_the_way_back_repeats_no_value_and_stops_that_direction() {
    let value = (PLANT, RawPublish::new("xyz/kept", "1"));
    let mut site = Site::with_retained(&format!("protocol: 5{NO_RESTORE}"), BOTH, [value]).await;
    site.seen().await;
    site.installation
        .edit(|yaml| yaml.replace(BOTH, FORWARD) + "removed: [xyz-back/back, cloud]\n");
    site.bridge.sighup();
    wait_until("the plant has replaced the subscription", TIMEOUT, || {
        site.bridge.stderr().contains("leftover_subscription_ended")
    })
    .await;
    site.publish(CLOUD, [site.message(CLOUD, "down", 1)]).await;
    site.publish(PLANT, [site.message(PLANT, "up", 1)]).await;
    let [at_plant, at_cloud] = site.seen_after_markers(&[PLANT, PLANT]).await;
    assert_eq!(at_plant, ["up=1"]);
    assert_eq!(at_cloud, ["down=1", "up=1"]);
}

#[tokio::test]
async fn messages_of_qos_2_cross_once_in_each_direction_and_keep_their_qos() {
    for protocol in PROTOCOLS {
        let mut site = Site::start(protocol, &BOTH.replace("#]", "#], qos: 2")).await;
        let messages = |side, name| -> Vec<_> {
            (0..50)
                .map(|n| site.message(side, name, n).qos(2))
                .collect()
        };
        tokio::join!(
            site.publish(PLANT, messages(PLANT, "up")),
            site.publish(CLOUD, messages(CLOUD, "down"))
        );
        for subscriber in &mut site.subscribers {
            let arrived = subscriber.collect(100, TIMEOUT).await.unwrap();
            let arrived = arrived
                .iter()
                .map(|it| format!("{}={}", it.topic, it.text()));
            let all = numbers("xyz/up", 50).chain(numbers("xyz/down", 50));
            assert_eq!(sorted(arrived), sorted(all), "{protocol}");
        }
        assert_eq!(site.seen().await, [[""; 0]; 2], "{protocol}");
        for broker in &site.brokers {
            let log = broker.log();
            let received = log.matches("Received PUBLISH from bridge (d0, q2");
            assert_eq!(received.count(), 50, "{protocol}");
        }
    }
}

#[tokio::test]
async fn i33_a_reload_to_both_directions_loses_no_message_of_a_busy_topic() {
    let mut site = Site::start("protocol: 5", FORWARD).await;
    let mut publisher = RawClient::connect(site.brokers[PLANT].port(), "busy")
        .await
        .unwrap();
    site.set_routes(BOTH);
    site.bridge.sighup();
    let (mut count, mut arrived) = (0, Vec::new());
    let is_done = |site: &Site| site.bridge.stderr().contains("leftover_subscription_ended");
    while !is_done(&site) {
        let batch = (count..count + 200).map(|n| site.message(PLANT, "busy", n));
        publisher.publish_all(batch, 20).await.expect_all_accepted();
        count += 200;
        assert!(count < 200_000, "{}", site.bridge.output());
        let [_, at_cloud] = site.seen_after_markers(&[PLANT]).await;
        arrived.extend(at_cloud);
    }
    let [_, at_cloud] = site.seen().await;
    let mut arrived = sorted(arrived.into_iter().chain(at_cloud));
    arrived.dedup();
    assert_eq!(arrived, sorted(numbers("busy", count)));
    expect_each_message_once(&mut site, "after the reload").await;
}

#[tokio::test]
async fn retained_messages_do_not_go_back_after_a_reconnect() {
    for protocol in PROTOCOLS {
        for mode in ["ephemeral", "persistent"] {
            let case = format!("{protocol}, session_mode: {mode}{NO_RESTORE}");
            let values = [(PLANT, "xyz/up"), (CLOUD, "xyz/down")];
            let values = values.map(|(side, topic)| (side, RawPublish::new(topic, "1")));
            let mut site = Site::with_retained(&case, BOTH, values).await;
            let first = ["down=1", "up=1"];
            assert_eq!(site.seen().await, [first, first], "{case}");

            // The cloud still has the old values when the bridge returns.
            site.cut().await;
            let newer = ["up", "down"].map(|name| site.message(PLANT, name, 2).retained());
            site.publish(PLANT, newer).await;
            site.publish(CLOUD, [site.message(CLOUD, "new", 2).retained()])
                .await;
            site.until_queued(("xyz", "out"), 2).await;
            site.repair().await;
            let second = ["down=2", "new=2", "up=2"];
            assert_eq!(site.seen().await, [second, second], "{case}");

            site.cut().await;
            site.repair().await;
            assert_eq!(site.seen().await, [[""; 0]; 2], "{case}");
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

/// Starts the bridge again, and waits for the restores that ephemeral sessions get at each start.
async fn start_and_restore(site: &mut Site, session: &str) {
    site.start_again().await;
    let restores = if session.contains("ephemeral") { 2 } else { 0 };
    wait_until("both brokers have their values", TIMEOUT, || {
        site.bridge.stderr().matches("retained_restored").count() >= restores
    })
    .await;
}

#[tokio::test]
#[ignore = "long suite: it restarts the bridge eight times, and waits for the restores"]
async fn i08_after_a_restart_no_old_value_replaces_one_that_was_published_meanwhile() {
    for (session, routes) in replaying_cases() {
        let mut site = Site::start(&session, &routes).await;
        let values = [(PLANT, "a"), (PLANT, "b"), (CLOUD, "c"), (CLOUD, "d")];
        for (side, name) in values {
            site.publish(side, [site.message(side, name, "old").retained()])
                .await;
        }
        site.seen().await;
        site.stop().await;
        // The second restart shows that the values of the file are saved again.
        start_and_restore(&mut site, &session).await;
        site.seen().await;
        site.stop().await;
        for (side, name) in [(PLANT, "a"), (CLOUD, "b"), (PLANT, "c"), (CLOUD, "d")] {
            site.publish(side, [site.message(side, name, "new").retained()])
                .await;
        }
        start_and_restore(&mut site, &session).await;
        for mut seen in site.seen().await {
            // A restore for an ephemeral session may repeat a value.
            seen.dedup();
            let new = ["a=new", "b=new", "c=new", "d=new"];
            assert_eq!(seen, new, "{session}: {routes}");
        }
    }
}

#[tokio::test]
async fn i08_with_new_client_ids_no_old_value_replaces_one_that_was_published_meanwhile() {
    let mut site = Site::start("protocol: 5", BOTH).await;
    for (side, name) in [(PLANT, "a"), (PLANT, "b"), (CLOUD, "c"), (CLOUD, "d")] {
        site.publish(side, [site.message(side, name, "old").retained()])
            .await;
    }
    site.seen().await;
    site.stop().await;
    for (side, name) in [(PLANT, "a"), (CLOUD, "b"), (PLANT, "c"), (CLOUD, "d")] {
        site.publish(side, [site.message(side, name, "new").retained()])
            .await;
    }
    let path = site.installation.config_path();
    let yaml = fs::read_to_string(&path).unwrap();
    fs::write(path, yaml.replace("client_id: bridge", "client_id: new")).unwrap();
    site.start_again().await;
    for mut seen in site.seen().await {
        seen.dedup();
        assert_eq!(seen, ["a=new", "b=new", "c=new", "d=new"]);
    }
}

#[tokio::test]
async fn new_client_ids_make_no_loop_while_the_record_cannot_be_saved() {
    let mut site = Site::start("protocol: 5", BOTH).await;
    site.seen().await;
    let state = site.installation.data_dir().join("state");
    fs::rename(&state, state.with_extension("aside")).unwrap();
    fs::write(&state, "").unwrap();
    let path = site.installation.config_path();
    let yaml = fs::read_to_string(&path).unwrap();
    fs::write(path, yaml.replace("client_id: bridge", "client_id: new")).unwrap();
    site.bridge.sighup();
    wait_until("both new clients have subscribed", TIMEOUT, || {
        site.brokers
            .iter()
            .all(|broker| broker.log().contains("Sending SUBACK to new"))
    })
    .await;
    site.publish(PLANT, [site.message(PLANT, "a", 1)]).await;
    assert_eq!(site.seen().await, [["a=1"], ["a=1"]]);
}

#[tokio::test]
async fn i08_after_a_kill_no_old_value_replaces_one_that_was_published_meanwhile() {
    for (session, routes) in replaying_cases() {
        let value = (PLANT, RawPublish::new("xyz/a", "old"));
        let first = format!("{session}{NO_RESTORE}");
        let mut site = Site::with_retained(&first, &routes, [value]).await;
        site.seen().await;
        let folder = site.installation.data_dir().join("sessions");
        let is_saved =
            || ["plant.values", "cloud.values"].map(|name| folder.join(name).exists()) == [true; 2];
        wait_until("the value is saved", TIMEOUT, is_saved).await;
        site.bridge.kill().await;
        site.installation.edit(|yaml| yaml.replace(NO_RESTORE, ""));
        site.publish(PLANT, [site.message(PLANT, "a", "new").retained()])
            .await;
        site.start_again().await;
        // The cloud may need no restore, because the plant has just sent it the only value.
        wait_until("the plant has its values", TIMEOUT, || {
            let restored = "\"retained_restored\" source=cloud";
            !session.contains("ephemeral") || site.bridge.stderr().contains(restored)
        })
        .await;
        for mut seen in site.seen().await {
            seen.dedup();
            assert_eq!(seen, ["a=new"], "{session}: {routes}");
        }
    }
}

#[tokio::test]
async fn after_a_kill_a_value_that_equals_an_earlier_one_still_crosses() {
    for protocol in PROTOCOLS {
        let routes = BOTH.replace("#]", "#], qos: 0, retained_replays: always");
        let value = (PLANT, RawPublish::new("xyz/lamp", "on"));
        let session = format!("{protocol}{NO_RESTORE}");
        let mut site = Site::with_retained(&session, &routes, [value]).await;
        site.seen().await;
        site.stop().await;
        site.start_again().await;
        let file = site.installation.data_dir().join("sessions/plant.values");
        let before = std::fs::read(&file).ok();
        site.publish(PLANT, [site.message(PLANT, "lamp", "").retained()])
            .await;
        assert_eq!(site.seen().await, [["lamp="], ["lamp="]], "{protocol}");
        let is_saved = || std::fs::read(&file).ok() != before;
        wait_until("the change is saved", TIMEOUT, is_saved).await;
        site.bridge.kill().await;
        site.publish(PLANT, [site.message(PLANT, "lamp", "on").retained()])
            .await;
        site.start_again().await;
        let [_, at_cloud] = site.seen().await;
        assert!(at_cloud.contains(&"lamp=on".to_owned()), "{at_cloud:?}");
    }
}

#[tokio::test]
async fn a_binding_that_is_changed_during_a_stop_gets_the_values_and_one_way_routes_save_none() {
    let value = (PLANT, RawPublish::new("xyz/kept", "1"));
    let session = "protocol: 5, session_mode: ephemeral";
    let mut site = Site::with_retained(session, BOTH, [value]).await;
    let config = site.installation.config_path();
    let file = config.with_file_name("data/sessions/plant.values");
    site.seen().await;
    site.stop().await;
    assert!(file.exists());
    site.set_routes(PREFIXED);
    site.prefixes[CLOUD] = "p/7/";
    site.start_again().await;
    let [_, at_cloud] = site.seen().await;
    assert!(at_cloud.contains(&"kept=1".to_owned()), "{at_cloud:?}");
    site.stop().await;
    site.set_routes(FORWARD);
    site.start_again().await;
    site.stop().await;
    assert!(!file.exists());
}

#[tokio::test]
async fn values_that_are_restored_at_one_broker_do_not_appear_again_at_the_other() {
    for protocol in PROTOCOLS {
        let values = [(PLANT, "xyz/up"), (CLOUD, "xyz/down")];
        let values = values.map(|(side, topic)| (side, RawPublish::new(topic, "1")));
        let mut site = Site::with_retained(&format!("{protocol}{NO_RESTORE}"), BOTH, values).await;
        site.seen().await;
        site.stop().await;
        site.installation.edit(|yaml| yaml.replace(NO_RESTORE, ""));
        site.start_again().await;
        site.seen().await;
        site.cut().await;
        site.brokers[CLOUD].restart().await;
        site.subscribers[CLOUD] = subscriber(site.brokers[CLOUD].port()).await;
        site.repair().await;
        let restored = site.subscribers[CLOUD].collect(2, TIMEOUT).await.unwrap();
        let restored = sorted(restored.iter().map(|value| &value.topic));
        assert_eq!(restored, ["xyz/down", "xyz/up"], "{protocol}");
        assert_eq!(site.seen().await, [[""; 0]; 2], "{protocol}");
    }
}

#[tokio::test]
async fn a_chain_through_one_session_gets_the_messages_that_the_session_publishes() {
    let chain = format!(
        "{BOTH}, there: {{ from: {{ session: plant, topics: [in/#] }}, bindings: {{ out: {{ session: cloud }} }} }}, \
         on: {{ from: {{ session: cloud, topics: [in/#] }}, bindings: {{ out: {{ session: plant, add_prefix: done/ }} }} }}"
    );
    let mut site = Site::start("protocol: 5", &chain).await;
    site.publish(PLANT, [RawPublish::new("in/1", "x")]).await;
    let at_plant = site.subscribers[PLANT].collect(2, TIMEOUT).await.unwrap();
    assert_eq!(at_plant[1].topic, "done/in/1");
}

#[tokio::test]
async fn a_broker_that_refuses_the_bridge_bit_is_named_with_the_remedy() {
    let (plant, cloud) = (Mosquitto::start().await, Nats::start().await);
    let config = TestConfig::between(plant.url(), format!("mqtt://127.0.0.1:{}", cloud.port()))
        .route("direction: both")
        .cloud("protocol: 3.1.1");
    let installation = Installation::new(&config);
    let bridge = installation.bridge(BRIDGE).spawn();
    wait_until("the log has the remedy", TIMEOUT, || {
        bridge.stderr().contains("bridge_bit: false")
    })
    .await;
}

#[tokio::test]
#[ignore = "long suite: it needs aedes"]
async fn aedes_sends_no_echo_to_a_session_with_the_bridge_bit() {
    let (plant, cloud) = (Mosquitto::start().await, Aedes::denying("denied").await);
    let config = TestConfig::between(plant.url(), format!("mqtt://127.0.0.1:{}", cloud.port()))
        .topics(&["xyz/#"])
        .route("direction: both")
        .cloud("protocol: 3.1.1");
    let installation = Installation::new(&config);
    let bridge = installation.bridge(BRIDGE).start().await;
    let mut at_plant = subscriber(plant.port()).await;
    publish(
        plant.port(),
        (0..20).map(|n| RawPublish::new("xyz/up", n.to_string())),
    )
    .await;
    until_drained(&bridge, 20).await;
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
    let mut site = Site::start("protocol: 5", PREFIXED).await;
    for (requester, responder, has_outage) in [
        (PLANT, CLOUD, false),
        (CLOUD, PLANT, false),
        (PLANT, CLOUD, true),
    ] {
        if has_outage {
            site.cut().await;
        }
        let requests = (0..20).map(|n| {
            let topic = format!("{}response/{n}", site.prefixes[requester]);
            site.message(requester, "request", n)
                .with(RawProperty::ResponseTopic(topic))
        });
        site.publish(requester, requests).await;
        if has_outage {
            site.until_queued(("xyz", "out"), 20).await;
            site.bridge.kill().await;
            site.line.accept().await;
            site.start_again().await;
        }
        let requests = site.subscribers[responder].collect(20, TIMEOUT).await;
        let requests = requests.unwrap();
        let responses = requests
            .iter()
            .map(|request| RawPublish::new(response_topic(request), request.payload.clone()));
        site.publish(responder, responses).await;
        let mut seen = site.seen().await[requester].clone();
        seen.retain(|message| !message.starts_with("request="));
        // The kill may repeat a request that was not acknowledged yet.
        seen.dedup();
        assert_eq!(seen, sorted((0..20).map(|n| format!("response/{n}={n}"))));
    }
    let elsewhere = RawProperty::ResponseTopic("no/route".to_owned());
    site.publish(PLANT, [site.message(PLANT, "request", 0).with(elsewhere)])
        .await;
    let request = site.subscribers[CLOUD].recv(TIMEOUT).await.unwrap();
    assert_eq!(response_topic(&request), "no/route");

    let config = site.installation.config_path();
    let command = format!("explain xyz/request --config {}", config.display());
    let explained = said(&site.installation, &command).await;
    for line in [
        "No Local: it does not take what plant itself has published",
        "response topic xyz/# becomes p/7/#, and xyz-back carries the response",
    ] {
        assert!(explained.contains(line), "{explained}");
    }
}

/// A route from the plant to the cloud.
fn route(name: &str, filters: &str, qos: u8, prefix: &str) -> String {
    format!(
        "{name}: {{ from: {{ session: plant, topics: [{filters}], qos: {qos} }}, \
         bindings: {{ out: {{ session: cloud, add_prefix: \"{prefix}\" }} }} }}"
    )
}

const OVERLAPPING: &str = "xyz/line1/#, xyz/+/alarm";

#[tokio::test]
async fn overlapping_filters_deliver_once_for_each_binding() {
    let one = route("one", OVERLAPPING, 1, "");
    let two = [
        route("line", "xyz/line1/#", 1, ""),
        route("alarms", "xyz/+/alarm", 2, "all/"),
    ];
    for (routes, names) in [
        (one, &["line1/alarm"][..]),
        (two.join(", "), &["line1/alarm", "all/xyz/line1/alarm"]),
    ] {
        let value = (PLANT, RawPublish::new("xyz/line1/alarm", "0"));
        let mut site = Site::with_retained("protocol: 5", &routes, [value]).await;
        let live = (1..100).map(|n| site.message(PLANT, "line1/alarm", n));
        site.publish(PLANT, live).await;
        let [_, mut arrived] = site.seen_after_markers(&[PLANT]).await;
        let copies = of_session(
            &site.bridge,
            r#"bridge_session_ignored_total{reason="overlap_copy"}"#,
            "plant",
        );
        assert_eq!(copies.await, 99, "{routes}");
        site.stop().await;
        // These wait at the broker, and arrive before the bridge has subscribed again.
        let waiting = (100..200).map(|n| site.message(PLANT, "line1/alarm", n));
        site.publish(PLANT, waiting).await;
        site.start_again().await;
        arrived.extend(site.seen_after_markers(&[PLANT]).await[CLOUD].clone());
        site.stop().await;
        let expected = sorted(names.iter().flat_map(|name| numbers(name, 200)));
        assert_eq!(site.on_the_line()[0], expected.len(), "{routes}");
        let late = site.subscribers[CLOUD].collect(expected.len() - arrived.len(), TIMEOUT);
        let late = late.await.unwrap().into_iter();
        arrived.extend(late.map(|message| format!("{}={}", message.topic, message.text())));
        assert_eq!(sorted(arrived), expected, "{routes}");
    }
}

#[tokio::test]
async fn messages_that_waited_for_other_subscriptions_are_not_lost() {
    let mut site = Site::start("protocol: 5", &route("r", "xyz/line1/#", 1, "")).await;
    // Each new filter comes before the others, and the last step removes the first one again.
    for (filters, at_most) in [
        (OVERLAPPING, 20),
        ("xyz/line1/#, xyz/+/alarm, +/line1/alarm", 40),
        (OVERLAPPING, 60),
    ] {
        site.stop().await;
        let waiting = (0..20).map(|n| site.message(PLANT, "line1/alarm", n));
        site.publish(PLANT, waiting).await;
        site.set_routes(&route("r", filters, 1, ""));
        site.start_again().await;
        let [_, mut arrived] = site.seen_after_markers(&[PLANT]).await;
        assert!(arrived.len() <= at_most, "{filters}: {arrived:?}");
        arrived.dedup();
        assert_eq!(arrived, sorted(numbers("line1/alarm", 20)), "{filters}");

        site.publish(PLANT, [site.message(PLANT, "line1/alarm", "live")])
            .await;
        let [_, arrived] = site.seen_after_markers(&[PLANT]).await;
        assert_eq!(arrived, ["line1/alarm=live"], "{filters}");
    }
}

#[tokio::test]
async fn a_reload_that_adds_an_overlapping_route_gives_it_the_retained_message_and_one_copy() {
    let alarms = route("alarms", "xyz/+/alarm", 1, "all/");
    let value = (PLANT, RawPublish::new("xyz/line1/alarm", "kept"));
    let mut site = Site::with_retained("protocol: 5", &alarms, [value]).await;
    site.subscribers[CLOUD].recv(TIMEOUT).await.unwrap();
    site.set_routes(&format!(
        "{alarms}, {}",
        route("line", "xyz/line1/#", 1, "")
    ));
    site.bridge.sighup();
    while site.subscribers[CLOUD].recv(TIMEOUT).await.unwrap().topic != "xyz/line1/alarm" {}
    site.bridge.ready().await;
    site.publish(PLANT, [site.message(PLANT, "line1/alarm", "live")])
        .await;
    let [_, mut arrived] = site.seen_after_markers(&[PLANT, PLANT]).await;
    arrived.retain(|message| message.ends_with("=live"));
    assert_eq!(arrived, ["all/xyz/line1/alarm=live", "line1/alarm=live"]);
}

#[tokio::test]
async fn without_subscription_identifiers_the_log_warns_and_nothing_is_lost() {
    let mut site = Site::start("protocol: 3.1.1", &route("r", OVERLAPPING, 1, "")).await;
    let alarms = (0..20).map(|n| site.message(PLANT, "line1/alarm", n));
    site.publish(PLANT, alarms).await;
    let [_, mut arrived] = site.seen_after_markers(&[PLANT]).await;
    arrived.dedup();
    assert_eq!(arrived, sorted(numbers("line1/alarm", 20)));
    assert!(site.bridge.stderr().contains("subscriptions_overlap"));

    let without = Behaviour::new().connack([RawProperty::SubscriptionIdAvailable(0)]);
    let source = ScriptedBroker::behaving(without).await;
    let config = TestConfig::between(source.url(), site.brokers[CLOUD].url());
    let installation = Installation::new(&config.topics(&["s/line1/#", "s/+/alarm"]));
    let bridge = installation.bridge(BRIDGE).start().await;
    wait_until("the log warns", TIMEOUT, || {
        bridge.stderr().contains("subscriptions_overlap")
    })
    .await;
    for (_, packet) in source.packets() {
        if let RawPacket::Subscribe(subscribe) = packet {
            assert_eq!(subscribe.properties, []);
        }
    }
}

#[tokio::test]
async fn a_new_filter_that_another_route_covers_gets_its_retained_message() {
    let routes = |filters| {
        [
            route("wide", "xyz/#", 1, ""),
            route("few", filters, 1, "few/"),
        ]
    };
    let value = (PLANT, RawPublish::new("xyz/y/1", "kept"));
    let mut site = Site::with_retained("protocol: 5", &routes("+/alarm").join(", "), [value]).await;
    site.subscribers[CLOUD].recv(TIMEOUT).await.unwrap();
    site.set_routes(&routes("+/alarm, xyz/y/#").join(", "));
    site.bridge.sighup();
    while site.subscribers[CLOUD].recv(TIMEOUT).await.unwrap().topic != "few/xyz/y/1" {}
}
