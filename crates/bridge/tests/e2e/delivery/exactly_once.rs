//! QoS 2 with a store whose exchanges are stale. The scenarios of `chaos.rs` have the kills and the cuts.

use std::fs;
use std::process::Command;

use bridge_testkit::{MessageCollector, numbered};

use crate::fixture::{Fixture, TIMEOUT, eventually};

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
async fn i39_an_empty_data_folder_costs_no_message_of_qos_2() {
    let (mut env, collector) = killed_amid_ten_exchanges().await;
    fs::remove_dir_all(env.installation.data_dir()).unwrap();
    env.bridge.start_again().await;
    // These get the packet ids that the destination still has.
    publish(&env, 10..60).await;
    collector.until(60, TIMEOUT).await;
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
