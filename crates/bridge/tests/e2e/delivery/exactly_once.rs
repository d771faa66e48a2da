//! QoS 2 with a process that ends amid its exchanges. The scenarios of `chaos.rs` have more kills and cuts.

mod endurance;

use std::fs;
use std::process::Command;
use std::time::Instant;

use bridge_testkit::{
    CutMode, MessageCollector, Mosquitto, Proxy, RawPublish, TestConfig, numbered,
};

use crate::fixture::{self, Bridge, CommandOutput, Fixture, TIMEOUT, eventually, subscriber};

/// The binding of [`TestConfig`].
const BINDING: &str = "      out:\n        session: cloud\n";

/// Kills a bridge whose first ten messages are at the destination, which waits for their PUBREL packets.
async fn killed_amid_ten_exchanges() -> (Fixture, MessageCollector) {
    let mut env = Fixture::builder(|config| config)
        .with_uplink()
        .between_persistent_brokers()
        .await;
    let collector = MessageCollector::start(env.destination.port(), "t/#").await;
    env.uplink().stall_answers();
    publish(&env, 0..10).await;
    let accepted = || env.destination.log().matches("Sending PUBREC").count();
    eventually("the destination has all messages", || accepted() == 10).await;
    env.bridge.kill().await;
    env.uplink().resume();
    (env, collector)
}

async fn publish(env: &Fixture, numbers: std::ops::Range<u64>) {
    let messages = numbers.map(|number| numbered("t", number, 64).qos(2));
    env.publish(messages).await;
}

#[tokio::test]
async fn i39_a_replaced_message_finishes_its_exchange() {
    let (mut env, collector) = killed_amid_ten_exchanges().await;
    // Two of the eight topics have two messages. The other binding lets the session keep its exchanges.
    let other = "      other: { session: cloud, add_prefix: other/ }\n";
    env.replace(
        BINDING,
        &format!("{BINDING}        queue: {{ keep: newest }}\n{other}"),
    );
    env.bridge.start_again().await;
    collector.until(10, TIMEOUT).await;
    env.drained(0).await;
    collector.barrier().await;
    assert_eq!(collector.tally().duplicates(), 0);
}

#[tokio::test]
async fn i39_an_empty_data_folder_costs_no_message_of_qos_2() {
    let (mut env, collector) = killed_amid_ten_exchanges().await;
    fs::remove_dir_all(env.installation.data_dir()).unwrap();
    env.bridge.start_again().await;
    // These get the packet ids that the destination still has.
    publish(&env, 10..60).await;
    collector.until(60, TIMEOUT).await;
}

#[tokio::test]
async fn i08_a_message_of_qos_1_does_not_replace_an_exchange_that_is_not_stored() {
    let (mut env, collector) = killed_amid_ten_exchanges().await;
    // So the destination has the only copy of the ten messages.
    fs::remove_dir_all(env.installation.data_dir()).unwrap();
    // A binding with this setting stores no exchanges.
    env.replace(
        BINDING,
        &format!("{BINDING}        queue: {{ keep: newest }}\n"),
    );
    env.bridge.start_again().await;
    env.publish([numbered("t", 10, 64).qos(1)]).await;
    collector.until(11, TIMEOUT).await;
}

#[tokio::test]
async fn i39_a_data_folder_from_a_backup_costs_no_message_of_qos_2() {
    let (mut env, collector) = killed_amid_ten_exchanges().await;
    let data = env.installation.data_dir();
    let backup = data.with_extension("backup");
    let copied = Command::new("cp").arg("-a").args([&data, &backup]).status();
    assert!(copied.unwrap().success());

    env.bridge.start_again().await;
    publish(&env, 10..60).await;
    collector.until(60, TIMEOUT).await;
    collector.barrier().await;
    assert_eq!(collector.tally().duplicates(), 0);

    env.bridge.stop().await;
    fs::remove_dir_all(&data).unwrap();
    fs::rename(&backup, &data).unwrap();
    env.bridge.start_again().await;
    publish(&env, 60..160).await;
    collector.until(160, TIMEOUT).await;
    collector.barrier().await;
    let duplicates = collector.tally().duplicates();
    assert!(duplicates <= 10, "only those of the backup: {duplicates}");
}

/// Kills a bridge that has delivered a message, while the source waits for its PUBREC. `edit` changes the file
/// before the next start. Returns the payloads that the destination gets of this message and of a later one.
async fn payloads_after_a_repeat(
    config: fn(TestConfig) -> TestConfig,
    edit: fn(&Bridge),
) -> Vec<String> {
    let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let line = Proxy::start(source.port()).await;
    let mut bridge =
        Bridge::start(&config(TestConfig::between(line.url(), destination.url()))).await;
    let mut receiver = subscriber(destination.port()).await;
    let order = |number: u8| [RawPublish::new("t/order", format!("{{\"n\":{number}}}")).qos(2)];
    let mut next = async || receiver.recv(TIMEOUT).await.unwrap().text().to_owned();

    line.stall_clients();
    fixture::publish(source.port(), order(1)).await;
    let mut payloads = vec![next().await];
    bridge.kill().await;
    line.cut(CutMode::Reset);
    line.resume();

    edit(&bridge);
    bridge.start_again().await;
    fixture::publish(source.port(), order(2)).await;
    while !payloads.iter().any(|it| it.contains('2')) {
        payloads.push(next().await);
    }
    let repeats = bridge.metric("bridge_source_redelivered_total", &[]).await;
    assert_eq!(repeats, Some(1), "the source has repeated the message");
    payloads
}

#[tokio::test]
async fn i39_a_message_that_the_source_repeats_passes_its_steps_once() {
    let steps = |config: TestConfig| config.route("steps: [{ transform: '[.n]' }]");
    assert_eq!(payloads_after_a_repeat(steps, |_| ()).await, ["[1]", "[2]"]);
}

#[tokio::test]
async fn i39_a_binding_that_replaces_another_one_does_not_get_its_repeats() {
    let replace = |bridge: &Bridge| {
        let new = "      new: { session: cloud }\n";
        bridge.replace(BINDING, &format!("{BINDING}        retired: true\n{new}"));
    };
    let payloads = payloads_after_a_repeat(|config| config, replace).await;
    assert_eq!(payloads, [r#"{"n":1}"#, r#"{"n":2}"#]);
}

#[tokio::test]
async fn i39_an_expired_message_finishes_its_exchange_and_the_log_says_so() {
    let mut env = Fixture::builder(|config| config)
        .with_uplink()
        .between_persistent_brokers()
        .await;
    let collector = MessageCollector::start(env.destination.port(), "t/#").await;
    env.uplink().stall_answers();
    publish(&env, 0..1).await;
    let is_accepted = || env.destination.log().contains("Sending PUBREC");
    eventually("the destination has the message", is_accepted).await;
    let accepted_at = Instant::now();
    env.bridge.kill().await;
    env.uplink().resume();

    env.replace(
        BINDING,
        &format!("{BINDING}        queue: {{ max_age: 1s }}\n"),
    );
    eventually("it has expired", || accepted_at.elapsed().as_secs() >= 2).await;
    env.bridge.start_again().await;
    collector.until(1, TIMEOUT).await;
    env.until_logged("exchange_must_finish", 1).await;
}

#[tokio::test]
async fn i39_check_and_a_condition_name_a_broker_without_qos_2() {
    let without_qos2 = || Mosquitto::builder().config_line("max_qos 1").start();
    for (source, destination, cause) in [
        (
            without_qos2().await,
            Mosquitto::start().await,
            "grants the subscriptions",
        ),
        (
            Mosquitto::start().await,
            without_qos2().await,
            "Maximum QoS",
        ),
    ] {
        let builder = Fixture::builder(|config| config).with_admin();
        let env = builder.between(source, destination).await;
        let mut check = env.command_with_file("check --connect --force-login");
        let checked = CommandOutput::of(check.spawn().unwrap()).await.all();
        assert!(checked.contains("and not exactly once"), "{checked}");
        assert!(env.until_status(cause).await.contains("can arrive twice"));
    }
}
