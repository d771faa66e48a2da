//! Two brokers end with the same retained messages, with no setting (I44).

use bridge_testkit::{CutMode, Mosquitto, Proxy, RawPublish, TestConfig, wait_for};

use super::retained::{TOPICS, all, retained};
use super::{BOTH, BY_HAND, CLOUD, PLANT, PREFIXED, PROTOCOLS, TwoWay};
use crate::fixture::{Bridge, TIMEOUT, assert_says, publish, subscriber, values_below};

const MODES: [&str; 2] = ["persistent", "ephemeral"];

fn sessions() -> impl Iterator<Item = String> {
    let of = |protocol| MODES.map(|mode| format!("{protocol}, session_mode: {mode}"));
    PROTOCOLS.into_iter().flat_map(of)
}

impl TwoWay {
    async fn values_at(&self, side: usize) -> Vec<String> {
        values_below(self.broker(side).port(), self.prefixes[side]).await
    }

    async fn until_both_have(&self, expected: &[String]) {
        wait_for("both brokers have the messages", TIMEOUT, async || {
            let both = [self.values_at(PLANT).await, self.values_at(CLOUD).await];
            (both == [expected, expected]).then_some(())
        })
        .await;
    }

    /// How many messages the bridge has published at each broker.
    fn published(&self) -> [usize; 2] {
        let count = |side| {
            let log = self.broker(side).log();
            log.matches("Received PUBLISH from bridge ").count()
        };
        [count(PLANT), count(CLOUD)]
    }
}

#[tokio::test]
async fn i44_both_brokers_end_with_one_message_after_both_have_written_in_an_outage() {
    for protocol in PROTOCOLS {
        for routes in [BOTH, PREFIXED] {
            let mut env = TwoWay::start(protocol, routes).await;
            env.cut().await;
            env.write(PLANT, "a", "plant").await;
            env.write(CLOUD, "a", "cloud").await;
            env.repair().await;
            env.until_both_have(&all("a", "plant")).await;
        }
    }
}

#[tokio::test]
async fn i44_messages_that_cross_on_the_line_leave_no_difference() {
    for routes in [BOTH, BY_HAND] {
        let mut env = TwoWay::start("protocol: 5", routes).await;
        env.uplink().stall();
        env.write(PLANT, "a", "plant").await;
        env.write(CLOUD, "a", "cloud").await;
        env.uplink().resume();
        env.until_logged("retained_compared", 1).await;
        assert_eq!(env.equal_values().await.len(), TOPICS);
    }
}

#[tokio::test]
async fn i44_a_first_start_overwrites_nothing_and_names_the_topics_until_a_resync() {
    for protocol in PROTOCOLS {
        let at = |side, payload| {
            retained("xyz/a", payload)
                .into_iter()
                .map(move |it| (side, it))
        };
        let values = at(PLANT, "plant").chain(at(CLOUD, "cloud"));
        let mut env = TwoWay::with_retained(protocol, BOTH, values).await;
        for _ in 0..2 {
            let status = env.bridge.until_status("different retained messages").await;
            assert_says(&status, &["“xyz/a", "15 more", "resync xyz-back"]);
            assert_eq!(env.published(), [0, 0], "{protocol}");
            env.bridge.restart().await;
        }
        env.bridge.compared().await;
        env.run("resync xyz-back").await;
        env.until_both_have(&all("a", "cloud")).await;
        env.bridge.compared().await;
        let status = env.bridge.ask("status").await.out;
        assert!(!status.contains("different retained"), "{status}");
    }
}

#[tokio::test]
async fn i44_a_change_of_qos_0_in_a_gap_crosses_and_a_gap_without_one_sends_nothing() {
    for session in sessions() {
        let mut env = TwoWay::start(&session, BOTH).await;
        env.write(PLANT, "a", "old").await;
        env.write(CLOUD, "b", "old").await;
        env.seen().await;
        env.bridge.stop().await;
        for (side, prefix) in [(PLANT, "xyz/a"), (CLOUD, "xyz/b")] {
            let changes = retained(prefix, "new").into_iter().map(|it| it.qos(0));
            env.publish(side, changes).await;
        }
        env.bridge.start_again().await;
        env.until_both_have(&[all("a", "new"), all("b", "new")].concat())
            .await;
        env.bridge.compared().await;
        let before = env.published();
        env.cut().await;
        env.repair().await;
        env.bridge.compared().await;
        assert_eq!(env.published(), before, "{session}");
    }
}

#[tokio::test]
async fn i44_a_deletion_that_the_bridge_has_missed_is_named_and_neither_undone_nor_guessed() {
    let mut env = TwoWay::start("protocol: 5", BOTH).await;
    let message = |payload| RawPublish::new("xyz/lamp", payload).retained();
    env.publish(PLANT, [message("on")]).await;
    env.seen().await;
    env.bridge.stop().await;
    env.publish(PLANT, [message("").qos(0)]).await;
    env.bridge.start_again().await;
    env.bridge.until_status("“xyz/lamp”").await;
    assert_eq!(env.values_at(PLANT).await, [""; 0]);
    assert_eq!(env.values_at(CLOUD).await, ["lamp=on"]);

    env.publish(PLANT, [message("")]).await;
    env.until_both_have(&[]).await;
    let status = env.bridge.ask("status").await.out;
    assert!(!status.contains("different retained"), "{status}");
}

#[tokio::test]
async fn i44_a_new_prefix_overwrites_no_message_that_the_bridge_has_never_seen() {
    for protocol in PROTOCOLS {
        let mut env = TwoWay::start(protocol, BOTH).await;
        env.write(PLANT, "a", "plant").await;
        env.seen().await;
        env.publish(CLOUD, retained("p/7/a", "cloud")).await;
        env.bridge.stop().await;
        env.set_routes(PREFIXED);
        env.prefixes[CLOUD] = "p/7/";
        env.bridge.start_again().await;
        for _ in 0..2 {
            env.bridge.until_status("different retained messages").await;
            assert_eq!(env.values_at(PLANT).await, all("a", "plant"), "{protocol}");
            assert_eq!(env.values_at(CLOUD).await, all("a", "cloud"), "{protocol}");
            env.bridge.restart().await;
        }
    }
}

#[tokio::test]
async fn i44_a_deletion_that_has_lost_its_retain_flag_is_named_and_not_undone() {
    let (plant, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let config = TestConfig::between(plant.url(), cloud.url()).route("direction: both");
    let config = config.cloud("protocol: 3.1.1").cloud("bridge_bit: false");
    let mut bridge = Bridge::start(&config.topics(&["xyz/#"])).await;
    let mut at_plant = subscriber(plant.port()).await;
    let message = |payload| RawPublish::new("xyz/lamp", payload).retained();
    bridge.compared().await;
    publish(plant.port(), [message("on")]).await;
    // The message comes back once.
    at_plant.collect(2, TIMEOUT).await.unwrap();
    publish(cloud.port(), [message("")]).await;
    assert_eq!(at_plant.recv(TIMEOUT).await.unwrap().text(), "");
    bridge.restart().await;
    bridge.until_status("“xyz/lamp”").await;
    assert_eq!(values_below(cloud.port(), "xyz/").await, [""; 0]);
    assert_eq!(values_below(plant.port(), "xyz/").await, ["lamp=on"]);
}

#[tokio::test]
async fn i44_a_repair_that_waits_does_not_replace_a_message_that_is_published_meanwhile() {
    let routes = BOTH.replace("session: cloud", "session: cloud, forward_headers: [unit]");
    let mut env = TwoWay::start("protocol: 5", &routes).await;
    env.write(PLANT, "a", "old").await;
    env.seen().await;
    env.cut().await;
    env.destination.restart().await;
    // The pause stands for the time that the repairs need to reach the cloud.
    env.run("bindings pause xyz/out").await;
    env.uplink_mut().accept().await;
    env.until_queued(("xyz", "out"), TOPICS as u64).await;
    env.write(CLOUD, "a", "new").await;
    let back = ("xyz-back", "back");
    let has_crossed = env
        .bridge
        .until_at(back, "crossed", |it| it.delivered > TOPICS as u64);
    has_crossed.await;
    env.run("bindings resume xyz/out").await;
    let is_skipped = env
        .bridge
        .until_at(("xyz", "out"), "skipped", |it| it.dropped == TOPICS as u64);
    is_skipped.await;
    env.until_both_have(&all("a", "new")).await;
}

#[tokio::test]
async fn i44_a_copy_that_returns_with_an_older_save_gets_the_changes_and_the_deletions_again() {
    for protocol in PROTOCOLS {
        let plant = Mosquitto::start().await;
        let mut cloud = Mosquitto::builder().persistence(true).start().await;
        let config = TestConfig::between(plant.url(), cloud.url()).route("direction: both");
        let bridge = Bridge::start(&config.cloud(protocol).topics(&["xyz/#"])).await;
        let until_cloud_has = async |cloud: &Mosquitto, expected: Vec<String>| {
            wait_for("the cloud has the messages", TIMEOUT, async || {
                (values_below(cloud.port(), "xyz/").await == expected).then_some(())
            })
            .await;
        };
        bridge.compared().await;
        publish(
            plant.port(),
            [retained("xyz/a", "old"), retained("xyz/b", "old")].concat(),
        )
        .await;
        until_cloud_has(&cloud, [all("a", "old"), all("b", "old")].concat()).await;
        // An orderly stop saves.
        cloud.restart().await;
        bridge.until_logged("session_connected", 3).await;
        bridge.compared().await;
        publish(
            plant.port(),
            [retained("xyz/a", "new"), retained("xyz/b", "")].concat(),
        )
        .await;
        until_cloud_has(&cloud, all("a", "new")).await;
        bridge.drained(4 * TOPICS as u64).await;

        cloud.kill().await;
        cloud.restart().await;
        bridge.until_logged("retained_compared", 1).await;
        until_cloud_has(&cloud, all("a", "new")).await;
        assert_eq!(values_below(plant.port(), "xyz/").await, all("a", "new"));
    }
}

#[tokio::test]
async fn i44_a_broker_that_hides_what_the_bridge_writes_gets_it_only_once_more() {
    let acl = "topic write xyz/#\ntopic read xyz/down/#\n";
    let (plant, cloud) = (
        Mosquitto::start().await,
        Mosquitto::builder().acl(acl).start().await,
    );
    let line = Proxy::start(cloud.port()).await;
    let config = TestConfig::between(plant.url(), line.url()).route("direction: both");
    let bridge = Bridge::start(&config.topics(&["xyz/#"])).await;
    bridge.compared().await;
    publish(plant.port(), retained("xyz/a", "1")).await;
    bridge.drained(TOPICS as u64).await;
    for cut in 1..=3 {
        line.cut(CutMode::Reset);
        bridge.until_logged("session_connected", 2 + cut).await;
        bridge.compared().await;
    }
    assert_eq!(
        cloud.log().matches("Received PUBLISH from").count(),
        2 * TOPICS
    );
}

#[tokio::test]
async fn i44_a_repair_on_which_the_broker_closes_does_not_hold_up_the_others() {
    let plant = Mosquitto::start().await;
    let cloud = Mosquitto::builder().config_line("max_packet_size 1000");
    let cloud = cloud.start().await;
    let large = RawPublish::new("xyz/a", "x".repeat(2_000)).retained();
    publish(plant.port(), [vec![large], retained("xyz/b", "1")].concat()).await;
    let config = TestConfig::between(plant.url(), cloud.url()).route("direction: both");
    let _bridge = Bridge::start(&config.cloud("protocol: 3.1.1").topics(&["xyz/#"])).await;
    wait_for("the cloud has the small messages", TIMEOUT, async || {
        (values_below(cloud.port(), "xyz/").await == all("b", "1")).then_some(())
    })
    .await;
}
