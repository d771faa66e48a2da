//! Retained messages that both sides write, and values of QoS 0 on a dead line.

use std::time::Duration;

use bridge_testkit::{BindingLedger, CutMode, Mosquitto, Proxy, RawPublish, TestConfig, wait_for};

use super::{
    BOTH, CLOUD, FORWARD, PLANT, PREFIXED, PROTOCOLS, TwoWay, expect_each_message_once, numbers,
    sorted,
};
use crate::fixture::{
    Bridge, BridgeBuilder, TIMEOUT, eventually, publish, subscriber, take_down, values,
    values_below,
};

pub(super) const TOPICS: usize = 20;

fn ordered(routes: &str, by: &str) -> String {
    routes.replace("both,", &format!("both, ordered_by: {by},"))
}

/// A retained message for each of the topics that begin with `prefix`.
pub(super) fn retained(prefix: &str, payload: &str) -> Vec<RawPublish> {
    let value = |n| RawPublish::new(format!("{prefix}{n}"), payload.to_owned()).retained();
    (0..TOPICS).map(value).collect()
}

pub(super) fn all(name: &str, payload: &str) -> Vec<String> {
    sorted((0..TOPICS).map(|n| format!("{name}{n}={payload}")))
}

impl TwoWay {
    pub(super) async fn write(&self, side: usize, name: &str, payload: &str) {
        let prefix = format!("{}{name}", self.prefixes[side]);
        self.publish(side, retained(&prefix, payload)).await;
    }

    /// The values that both brokers have when everything has crossed.
    pub(super) async fn equal_values(&mut self) -> Vec<String> {
        self.seen_after_markers(&[CLOUD, PLANT, CLOUD, PLANT]).await;
        let at = |side: usize| values_below(self.broker(side).port(), self.prefixes[side]);
        let (plant, cloud) = tokio::join!(at(PLANT), at(CLOUD));
        assert_eq!(plant, cloud, "{}", self.bridge.output());
        plant
    }

    async fn reload(&self, routes: &str) {
        let event = "leftover_subscription_ended";
        let before = self.logged(event);
        self.set_routes(routes);
        self.bridge.sighup();
        self.until_logged(event, before + 1).await;
    }
}

#[tokio::test]
async fn ordered_brokers_end_equal_after_the_first_start_and_after_an_outage() {
    let always = BOTH.replace("#]", "#], qos: 0, retained_replays: always");
    for (session, routes, prefix) in [
        ("", ordered(PREFIXED, "cloud"), "p/7/a"),
        ("", ordered(BOTH, "plant"), "xyz/a"),
        (
            "",
            ordered(&BOTH.replace("#]", "#, +/a1], qos: 2"), "cloud"),
            "xyz/a",
        ),
        ("", ordered(&always, "cloud"), "xyz/a"),
        ("session_mode: ephemeral", ordered(BOTH, "cloud"), "xyz/a"),
    ] {
        println!("{session} {routes}");
        let at_plant = retained("xyz/a", "plant").into_iter().map(|it| (PLANT, it));
        let at_cloud = retained(prefix, "cloud").into_iter().map(|it| (CLOUD, it));
        let mut env = TwoWay::with_retained(session, &routes, at_plant.chain(at_cloud)).await;
        assert_eq!(env.equal_values().await.len(), TOPICS);
        env.cut().await;
        for (name, plant, cloud) in [
            ("a", "1", "2"),
            ("b", "1", "2"),
            ("c", "", "2"),
            ("d", "1", ""),
        ] {
            env.write(PLANT, name, plant).await;
            env.write(CLOUD, name, cloud).await;
        }
        env.repair().await;
        assert_eq!(env.equal_values().await.len(), 3 * TOPICS);
    }
}

/// Waits until the way back has had its chance, and expects that neither broker is set back.
async fn expect_no_old_value(env: &mut TwoWay, case: &str) {
    let back = ("xyz-back", "back");
    let before = env
        .bridge
        .until_at(back, "it runs", |_| true)
        .await
        .delivered;
    env.publish(CLOUD, [env.message(CLOUD, "line1/marker", "back")])
        .await;
    let has_passed = |it: &BindingLedger| it.delivered > before && it.is_drained();
    env.bridge.until_at(back, "it has passed", has_passed).await;
    env.run("bindings resume xyz/out").await;
    assert_eq!(env.equal_values().await, all("a", "new"), "{case}");
}

#[tokio::test]
async fn i08_no_old_retained_message_comes_back_after_a_route_was_retired() {
    for (protocol, restarts) in PROTOCOLS
        .into_iter()
        .flat_map(|it| [(it, false), (it, true)])
    {
        let mut env = TwoWay::start(protocol, BOTH).await;
        // The pause keeps a backlog for the retired route.
        env.run("bindings pause xyz/out").await;
        env.write(PLANT, "a", "old").await;
        env.until_queued(("xyz", "out"), TOPICS as u64).await;
        env.reload(&BOTH.replace("both,", "both, retired: true,"))
            .await;
        env.run("bindings resume xyz/out").await;
        env.bridge.delivers("xyz", TOPICS as u64).await;
        env.until_logged("source_drained", 2).await;
        // Now it stands for the time that the new messages need to reach the cloud.
        env.run("bindings pause xyz/out").await;
        env.write(PLANT, "a", "new").await;
        env.set_routes(BOTH);
        if restarts {
            env.bridge.restart().await;
        } else {
            env.run("reload").await;
        }
        // On MQTT 3.1.1, a subscription that is replaced can bring its retained messages twice.
        let has_new = |it: &BindingLedger| it.queued >= TOPICS as u64;
        env.bridge.until_at(("xyz", "out"), "queued", has_new).await;
        env.bridge.ready().await;
        expect_no_old_value(&mut env, &format!("{protocol}, restart: {restarts}")).await;
    }
}

#[tokio::test]
async fn i08_a_wider_filter_does_not_set_the_broker_of_the_writer_back() {
    for (protocol, restarts) in PROTOCOLS
        .into_iter()
        .flat_map(|it| [(it, false), (it, true)])
    {
        let narrow = BOTH.replace("xyz/#", "xyz/+, xyz/line1/marker");
        let mut env = TwoWay::start(protocol, &narrow).await;
        env.write(PLANT, "a", "old").await;
        assert_eq!(env.equal_values().await.len(), TOPICS);
        // The pause stands for the time that the new messages need to reach the cloud.
        env.run("bindings pause xyz/out").await;
        if restarts {
            env.bridge.stop().await;
        }
        env.write(PLANT, "a", "new").await;
        env.set_routes(BOTH);
        if restarts {
            env.bridge.start_again().await;
        } else {
            env.run("reload").await;
        }
        env.until_logged("leftover_subscription_ended", 4).await;
        env.bridge.ready().await;
        expect_no_old_value(&mut env, &format!("{protocol}, restart: {restarts}")).await;
    }
}

#[tokio::test]
async fn i08_a_filter_that_is_added_after_a_kill_sets_no_broker_back_on_mqtt_3_1_1() {
    let narrow = BOTH.replace("xyz/#", "xyz/+, xyz/line1/marker");
    let mut env = TwoWay::start(PROTOCOLS[1], &narrow).await;
    env.write(PLANT, "a", "old").await;
    assert_eq!(env.equal_values().await.len(), TOPICS);
    env.run("bindings pause xyz/out").await;
    // The stop saves the record. After the kill, the session has to repeat its subscriptions.
    env.bridge.restart().await;
    env.bridge.kill().await;
    env.write(PLANT, "a", "new").await;
    env.set_routes(&narrow.replace("xyz/+,", "xyz/+, xyz/line2/+,"));
    env.bridge.start_again().await;
    expect_no_old_value(&mut env, "after a kill").await;
}

#[tokio::test]
async fn i08_a_broker_that_loses_its_data_while_the_route_is_retired_gets_it_back() {
    let mut env = TwoWay::start(PROTOCOLS[0], BOTH).await;
    env.write(PLANT, "a", "old").await;
    assert_eq!(env.equal_values().await.len(), TOPICS);
    env.reload(&BOTH.replace("both,", "both, retired: true,"))
        .await;
    env.until_logged("source_drained", 2).await;
    let connected = env.logged("session_connected");
    env.source.restart().await;
    env.until_logged("session_connected", connected + 1).await;
    env.set_routes(BOTH);
    env.run("reload").await;
    wait_for("the plant has its messages", TIMEOUT, async || {
        (values(env.source.port()).await.len() == TOPICS).then_some(())
    })
    .await;
}

/// The fetch at the empty hub ends after the bridge has begun to publish there.
#[tokio::test]
#[ignore = "long suite: it publishes at a fixed rate for seconds"]
async fn i08_no_value_comes_back_from_a_distant_hub_that_was_empty_at_first() {
    let (plant, hub) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let line = Proxy::start(hub.port()).await;
    line.delay(Duration::from_millis(350));
    let config = TestConfig::between(plant.url(), line.url()).route("direction: both");
    let config = config.topics(&["t/#"]);
    let mut watcher = subscriber(plant.port()).await;
    let mut pace = tokio::time::interval(Duration::from_millis(100));
    let writing = async {
        for number in 0..60 {
            pace.tick().await;
            let value = RawPublish::new(format!("t/{}", number % 20), number.to_string());
            publish(plant.port(), [value.retained()]).await;
        }
    };
    let (_bridge, ()) = tokio::join!(Bridge::start(&config), writing);
    publish(hub.port(), [RawPublish::new("t/marker", "end")]).await;
    let seen = watcher.collect(61, TIMEOUT).await.unwrap();
    let expected = (0..60).map(|it| it.to_string()).chain(["end".to_owned()]);
    assert_eq!(
        seen.iter().map(RawPublish::text).collect::<Vec<_>>(),
        expected.collect::<Vec<_>>()
    );
}

#[tokio::test]
#[ignore = "long suite: it publishes at a fixed rate for seconds"]
async fn i08_a_restore_waits_for_the_newer_values_in_a_backlog() {
    let (mut plant, hub) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let mut line = Proxy::start(hub.port()).await;
    let config = TestConfig::between(plant.url(), line.url()).route("direction: both");
    let _bridge = Bridge::start(&config.topics(&["t/#"])).await;
    let mut at_hub = subscriber(hub.port()).await;
    publish(plant.port(), retained("t/", "old")).await;
    at_hub.collect(TOPICS, TIMEOUT).await.unwrap();
    take_down(&mut line).await;
    line.delay(Duration::from_millis(100));
    let subscriptions = |plant: &Mosquitto| {
        plant
            .log_without_counter()
            .matches("SUBACK to bridge")
            .count()
    };
    let before = subscriptions(&plant);
    plant.restart().await;
    eventually("the bridge has subscribed again", || {
        subscriptions(&plant) > before
    })
    .await;
    let mut pace = tokio::time::interval(Duration::from_millis(100));
    for round in 0..40 {
        pace.tick().await;
        let count = if round < 25 { 1 } else { 60 };
        let others = (0..count).map(|_| RawPublish::new("t/other", "x"));
        publish(plant.port(), others).await;
    }
    publish(plant.port(), retained("t/", "new")).await;
    let mut watcher = subscriber(plant.port()).await;
    watcher.collect(TOPICS, TIMEOUT).await.unwrap();
    line.accept().await;
    let restored = watcher.collect(TOPICS, TIMEOUT).await.unwrap();
    assert!(restored.iter().all(|it| it.text() == "new"), "{restored:?}");
}

#[tokio::test]
async fn a_conflict_is_resolved_after_a_kill_and_other_messages_still_appear_once() {
    let mut env = TwoWay::start("", &ordered(BOTH, "cloud")).await;
    env.write(PLANT, "own", "1").await;
    assert_eq!(env.seen().await, [all("own", "1"), all("own", "1")]);
    // The values of the cloud replace those of the plant, which are still on their way up.
    env.uplink().delay(Duration::from_millis(50));
    env.cut().await;
    env.publish(PLANT, (0..900).map(|n| env.message(PLANT, "backlog", n)))
        .await;
    env.write(PLANT, "a", "plant").await;
    env.write(CLOUD, "a", "cloud").await;
    let acknowledged = |env: &TwoWay| env.destination.log().matches("PUBACK from bridge").count();
    let before = acknowledged(&env);
    env.repair().await;
    eventually("the cloud has forgotten its messages", || {
        acknowledged(&env) > before + 2 * TOPICS
    })
    .await;
    env.bridge.kill().await;
    env.uplink().delay(Duration::ZERO);
    env.bridge.start_with_empty_log().await;
    assert_eq!(
        env.equal_values().await,
        [all("a", "plant"), all("own", "1")].concat()
    );

    env.write(PLANT, "own", "2").await;
    env.publish(
        PLANT,
        (0..9).map(|n| env.message(PLANT, "a1", n).qos(n % 3)),
    )
    .await;
    let once = sorted(numbers("a1", 9).chain(all("own", "2")));
    assert_eq!(env.seen().await, [once.clone(), once]);
}

#[tokio::test]
async fn two_plants_and_their_hub_end_equal_when_all_write_at_once() {
    let mut env = TwoWay::start("", &ordered(PREFIXED, "cloud")).await;
    let second = Mosquitto::builder().stock().start().await;
    let yaml = env.yaml();
    let rest = yaml[yaml.find("sessions:").unwrap()..]
        .replace(&env.source.url(), &second.url())
        .replacen("client_id: bridge", "client_id: second, protocol: 3.1.1", 1)
        .replace("client_id: bridge", "client_id: second");
    let builder = BridgeBuilder::from_yaml(&rest).replace("id: test", "id: second");
    let _bridge = builder.start().await;
    let mut at_second = subscriber(second.port()).await;
    env.uplink().delay(Duration::from_millis(20));
    for [one, hub, two] in [["1", "2", "3"], ["", "1", "1"], ["4", "5", "6"]] {
        tokio::join!(
            env.write(PLANT, "a", one),
            env.write(CLOUD, "a", hub),
            publish(second.port(), retained("xyz/a", two)),
        );
    }
    publish(second.port(), [RawPublish::new("xyz/up", "")]).await;
    while env.subscribers[PLANT].recv(TIMEOUT).await.unwrap().topic != "xyz/up" {}
    let expected = env.equal_values().await;
    let marker = format!("marker {}", env.markers);
    while at_second.recv(TIMEOUT).await.unwrap().text() != marker {}
    assert_eq!(expected.len(), TOPICS);
    assert_eq!(values_below(second.port(), "xyz/").await, expected);
    assert_eq!(env.seen().await, [[""; 0]; 2], "nothing goes round");
}

#[tokio::test]
async fn ordered_by_can_be_added_and_removed() {
    for by_reload in [true, false] {
        let mut env = TwoWay::start("", BOTH).await;
        for (routes, is_ordered) in [(&*ordered(BOTH, "cloud"), true), (BOTH, false)] {
            env.cut().await;
            env.write(PLANT, "a", &format!("plant {is_ordered}")).await;
            env.write(CLOUD, "a", &format!("cloud {is_ordered}")).await;
            env.repair().await;
            env.seen().await;
            if by_reload {
                env.reload(routes).await;
            } else {
                env.bridge.stop().await;
                env.set_routes(routes);
                env.bridge.start_with_empty_log().await;
            }
            // The values are fetched after the subscription is replaced, so markers can pass them.
            wait_for("the fetched values have crossed", TIMEOUT, async || {
                let at = |side: usize| values_below(env.broker(side).port(), env.prefixes[side]);
                (at(PLANT).await == at(CLOUD).await).then_some(())
            })
            .await;
            assert_eq!(env.equal_values().await.len(), TOPICS);
        }
        expect_each_message_once(&mut env, "No Local is back").await;
    }
}

#[tokio::test]
async fn a_plant_that_has_lost_its_values_gets_its_own_ones_back_from_the_hub() {
    let mut env = TwoWay::start("", &ordered(BOTH, "cloud")).await;
    env.write(PLANT, "a", "1").await;
    env.seen().await;
    env.source.restart().await;
    wait_for("the values are restored", TIMEOUT, async || {
        (values_below(env.source.port(), "xyz/").await == all("a", "1")).then_some(())
    })
    .await;
}

#[tokio::test]
async fn i08_a_retained_qos_0_message_lost_on_a_dead_connection_is_sent_again() {
    let always = BOTH.replace("#]", "#], qos: 0, retained_replays: always");
    for protocol in ["protocol: 5", "protocol: 3.1.1, bridge_bit: true"] {
        for (routes, restarts) in [(FORWARD, false), (&always, false), (&always, true)] {
            let mut env = TwoWay::start(protocol, routes).await;
            env.write(PLANT, "a", "old").await;
            env.write(PLANT, "b", "old").await;
            env.seen_after_markers(&[PLANT, PLANT]).await;
            env.uplink_mut().refuse().await;
            env.uplink().stall();
            let newer = [retained("xyz/a", "new"), retained("xyz/b", "")].concat();
            env.publish(PLANT, newer.into_iter().map(|it| it.qos(0)))
                .await;
            wait_for("the bridge has the values", TIMEOUT, async || {
                let ledger = BindingLedger::of(&env.metrics().await, "xyz", "out");
                (ledger.received >= 4 * TOPICS as u64 + 2).then_some(())
            })
            .await;
            env.uplink().cut(CutMode::Reset);
            if restarts {
                env.bridge.stop().await;
            }
            let log = || env.destination.log();
            let is_closed =
                || log().contains("Client bridge closed") || log().contains("Client bridge disc");
            eventually("the line is cut", is_closed).await;
            env.uplink().resume();
            env.uplink_mut().accept().await;
            if restarts {
                env.bridge.start_with_empty_log().await;
            }
            env.seen_after_markers(&[PLANT]).await;
            let values = if routes == FORWARD {
                values_below(env.destination.port(), "xyz/").await
            } else {
                env.equal_values().await
            };
            assert_eq!(values, all("a", "new"), "{protocol}, {routes}, {restarts}");
        }
    }
}

#[tokio::test]
async fn i08_the_record_of_version_0_2_keeps_an_old_message_from_coming_back() {
    let mut env = TwoWay::start("protocol: 5, session_mode: ephemeral", BOTH).await;
    env.bridge.stop().await;
    // Version 0.2.0 has copied `old` to the cloud. The plant gets `new` during the upgrade.
    publish(env.broker(CLOUD).port(), retained("xyz/a", "old")).await;
    publish(env.broker(PLANT).port(), retained("xyz/a", "new")).await;
    let digest = |text: &str| bridge_core::digest_of(text.as_bytes()).to_le_bytes();
    let mut bytes = b"bridge-values-1\0\0\0\0\0\0\0\0\0".to_vec();
    bytes.extend((0..TOPICS).flat_map(|n| [digest(&format!("xyz/a{n}")), digest("old")].concat()));
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    let file = env.installation.data_dir().join("sessions/cloud.values");
    std::fs::create_dir_all(file.parent().unwrap()).unwrap();
    std::fs::write(&file, bytes).unwrap();
    env.bridge.start_with_empty_log().await;
    assert_eq!(env.equal_values().await, all("a", "new"));
    eventually("the old file is removed", || !file.exists()).await;
}

#[tokio::test]
async fn i14_a_damaged_record_of_values_is_a_condition_and_is_kept() {
    const DAMAGED: &[u8] = b"bridge-values-1\0 cut";
    let mut env = TwoWay::start("protocol: 5, session_mode: ephemeral", BOTH).await;
    env.bridge.stop().await;
    publish(env.broker(PLANT).port(), retained("xyz/a", "new")).await;
    let folder = env.installation.data_dir().join("sessions");
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join("cloud.values"), DAMAGED).unwrap();
    env.bridge.start_with_empty_log().await;
    env.bridge.until_status("cloud.values is damaged").await;
    assert_eq!(env.bridge.logged("document_unreadable"), 1);
    assert_eq!(env.equal_values().await, all("a", "new"));
    let copy = format!("cloud.values.{:08x}.bad", crc32c::crc32c(DAMAGED));
    assert_eq!(std::fs::read(folder.join(copy)).unwrap(), DAMAGED);
    assert!(!folder.join("cloud.values").exists());
}
