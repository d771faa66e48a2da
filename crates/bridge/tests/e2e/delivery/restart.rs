//! Restarts and kills of the bridge, and the restart of a destination.

use std::time::Duration;

use bridge_core::{QueueId, View};
use bridge_queue::JournalSnapshot;
use bridge_testkit::{
    Behaviour, BindingLedger, Installation, MessageCollector, Mosquitto, PublishReply, RawPublish,
    ScriptedBroker, TestConfig, numbered,
};

use crate::fixture::{
    Bridge, BridgeBuilder, Fixture, TIMEOUT, assert_says, eventually, messages, publish,
    until_acknowledged,
};

/// Live messages are stored too if their answers are late. After an earlier kill, they would be sent
/// again.
async fn until_queue_is_empty_on_disk(installation: &Installation, binding: &str) {
    eventually("the journal knows what was delivered", || {
        let mut snapshot = JournalSnapshot::of(&installation.data_dir()).unwrap();
        let mut queued = 0;
        for queue in snapshot.bindings() {
            if QueueId::binding_of(&queue).to_string() == binding {
                snapshot.visit(&queue, View::Queue, |_, _| queued += 1);
            }
        }
        queued == 0
    })
    .await;
}

#[tokio::test]
async fn a_bridge_killed_while_the_destination_is_away_delivers_all_that_waited() {
    let mut env = Fixture::start(|config| config).await;
    let collector = MessageCollector::start(env.destination.port(), "t/#").await;
    env.publish((0..10).map(|n| numbered("t", n, 256))).await;
    collector.until(10, TIMEOUT).await;
    env.drained(10).await;
    env.destination.stop().await;
    env.publish((10..300).map(|n| numbered("t", n, 256))).await;
    env.queued(290).await;
    until_acknowledged(&env.source, "bridge-plant", 300).await;
    env.bridge.kill().await;
    env.bridge.start_again().await;
    let carried = env.ledger().await;
    assert_eq!((carried.carried_over, carried.queued), (290, 290));
    assert!(carried.balances(), "{carried}");

    env.publish((300..400).map(|n| numbered("t", n, 256))).await;
    env.queued(390).await;
    env.destination.restart().await;
    collector.until(400, TIMEOUT).await;
    let after = env.drained(100).await;
    assert_eq!(after.delivered, 390, "{after}");
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!(tally.missing(400), [0_u64; 0]);
    assert_eq!((tally.duplicates(), tally.out_of_order()), (0, 0));
}

#[tokio::test]
async fn i24_the_ledger_balances_across_restarts_with_every_kind_of_end() {
    let refusing = Behaviour::new().reply(|received| {
        if received.publish.topic.starts_with("denied/") {
            PublishReply::Code(0x87)
        } else {
            PublishReply::Accept
        }
    });
    let source = Mosquitto::start().await;
    let destination = ScriptedBroker::behaving(refusing).await;
    let config = TestConfig::between(source.url(), destination.url());
    let mut bridge = Bridge::start(&config).await;
    for round in 1..=3_u64 {
        let topics = ["fine/1", "denied/1", "fine/2", "denied/2", "fine/3"];
        let messages = topics.map(|topic| RawPublish::new(topic, round.to_string()));
        bridge
            .until_live("all/out", usize::try_from(round).unwrap())
            .await;
        publish(source.port(), messages).await;
        let settled = bridge.drained(5).await;
        assert_eq!(
            settled.carried_over.cast_unsigned(),
            2 * (round - 1),
            "{settled}"
        );
        assert_eq!(
            (settled.delivered, settled.dead_letters),
            (3, 2 * round),
            "{settled}"
        );
        if round == 2 {
            until_acknowledged(&source, "bridge-plant", 10).await;
            until_queue_is_empty_on_disk(&bridge.installation, "all/out").await;
            bridge.kill().await;
        } else {
            bridge.stop().await;
        }
        bridge.start_again().await;
        let carried = bridge.ledger().await;
        assert!(carried.balances(), "{carried}");
    }
    eventually("all are sent once", || destination.publish_count() >= 15).await;
    assert_eq!(
        destination.publish_count(),
        15,
        "a dead letter is not sent again"
    );
}

#[tokio::test]
async fn i09_each_binding_of_a_fan_out_delivers_all_of_its_own_across_a_kill() {
    let source = Mosquitto::start().await;
    let up = Mosquitto::builder().persistence(true).start().await;
    let mut away = Mosquitto::builder().persistence(true).start().await;
    let collectors = [
        MessageCollector::start(up.port(), "t/#").await,
        MessageCollector::start(away.port(), "t/#").await,
    ];
    away.stop().await;
    let urls = [("up", up.url()), ("away", away.url())];
    let mut bridge = BridgeBuilder::fan_out(&source.url(), &urls, "")
        .start()
        .await;
    bridge.until_live("all/up", 1).await;
    publish(source.port(), (0..500).map(|n| numbered("t", n, 256))).await;
    collectors[0].until(500, TIMEOUT).await;
    bridge
        .until_at(("all", "up"), "its ledger", |ledger| {
            ledger.delivered == 500 && ledger.is_drained()
        })
        .await;
    bridge
        .until_at(("all", "away"), "its ledger", |ledger| ledger.queued == 500)
        .await;
    until_acknowledged(&source, "plant", 500).await;
    until_queue_is_empty_on_disk(&bridge.installation, "all/up").await;
    bridge.kill().await;
    bridge.start_again().await;
    bridge
        .until_at(("all", "away"), "its ledger", |ledger| {
            ledger.carried_over == 500
        })
        .await;
    publish(source.port(), (500..600).map(|n| numbered("t", n, 256))).await;
    away.restart().await;
    for (collector, binding) in collectors.iter().zip(["up", "away"]) {
        collector.until(600, TIMEOUT).await;
        bridge
            .until_at(("all", binding), "its ledger", |ledger| {
                ledger.is_drained() && ledger.received >= 100
            })
            .await;
        collector.barrier().await;
        let tally = collector.tally();
        assert_eq!(tally.missing(600), [0_u64; 0], "{binding}");
        assert_eq!(
            (tally.duplicates(), tally.out_of_order()),
            (0, 0),
            "{binding}"
        );
    }
}

#[tokio::test]
async fn a_second_bridge_on_the_same_data_is_refused_and_harms_nothing() {
    let env = Fixture::start(|config| config).await;
    let config = TestConfig::between(env.source.url(), env.destination.url());
    let same_data = format!("data_dir: {}", env.installation.data_dir().display());
    let second = Bridge::builder(&config).replace("data_dir: data", &same_data);
    assert_says(
        &second.fails_to_start().await,
        &[&env.bridge.pid().unwrap().to_string()],
    );
    let mut subscriber = env.subscriber().await;
    env.publish([RawPublish::new("t", "x")]).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "t");
}

#[tokio::test]
async fn a_monitor_port_in_use_stops_the_start_before_anything_connects() {
    let env = Fixture::start(|config| config).await;
    let taken = env.bridge.monitor_port();
    let source = ScriptedBroker::accepting().await;
    let config = TestConfig::between(source.url(), env.destination.url());
    let second = BridgeBuilder::new(&|_| config.to_yaml(taken));
    assert_says(&second.fails_to_start().await, &["monitor.listen"]);
    assert_eq!(source.connections(), 0);
}

#[tokio::test]
async fn i11_a_reconnect_wakes_a_binding_although_no_message_arrives() {
    let mut env = Fixture::start(|config| config).await;
    env.destination.stop().await;
    env.publish(messages(&["a"; 3])).await;
    env.queued(3).await;
    env.destination.restart().await;

    // After 30 seconds, the binding would wake without a reason.
    let (binding, limit) = (("all", "out"), Duration::from_secs(20));
    let is_sent = |ledger: &BindingLedger| ledger.delivered == 3;
    BindingLedger::until(&env.bridge, binding, "the queue is sent", limit, is_sent).await;
}
