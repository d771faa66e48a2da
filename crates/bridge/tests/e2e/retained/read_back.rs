//! A destination that may have lost retained messages, although it has the session of the bridge.

use std::time::Duration;

use bridge_testkit::{CutMode, Mosquitto, Proxy, RawPublish};

use super::{PROTOCOLS, mqtt, retain, start_bridge, until_same_values};
use crate::fixture::{eventually, publish, take_down};

const ALL: &str =
    "all: { from: { session: plant, topics: ['v/#'] }, bindings: { out: { session: cloud } } }";

/// Waits until the bridge has read messages back on `count` connections.
async fn until_read_back(cloud: &Mosquitto, count: usize) {
    eventually("the read-back has ended", || {
        let log = cloud.log();
        let is_read_back =
            |request: &str| request.lines().nth(1).is_some_and(|it| it.contains("v/"));
        let has_read = |connection: &&str| {
            let mut requests = connection.split("Received UNSUBSCRIBE from cloud").skip(1);
            requests.any(is_read_back)
        };
        log.split(" as cloud").filter(has_read).count() >= count
    })
    .await;
}

#[tokio::test]
async fn i44_a_destination_that_returns_to_its_last_save_gets_the_newest_states_again() {
    for (protocol, session, kills_bridge) in [
        (PROTOCOLS[0], "", false),
        (PROTOCOLS[2], "protocol: 3.1.1", false),
        (PROTOCOLS[0], "", true),
        (PROTOCOLS[2], "save_interval: 1m", true),
    ] {
        let source = Mosquitto::start().await;
        let mut cloud = Mosquitto::builder().persistence(true).start().await;
        retain(source.port(), "v", 20, "old").await;
        let sessions = [
            mqtt("plant", &source.url(), protocol),
            mqtt("cloud", &cloud.url(), session),
        ];
        let mut bridge = start_bridge(&sessions, &[ALL]).await;
        until_same_values(cloud.port(), source.port()).await;
        // The broker saves at an orderly stop, and the bridge has no reason to send anything again.
        bridge.stop().await;
        cloud.restart().await;
        bridge.start_with_empty_log().await;
        retain(source.port(), "v", 20, "new").await;
        until_same_values(cloud.port(), source.port()).await;
        until_read_back(&cloud, 1).await;
        assert!(!bridge.stderr().contains("retained_re"));

        if kills_bridge {
            bridge.kill().await;
        }
        cloud.kill().await;
        cloud.restart().await;
        if kills_bridge {
            bridge.start_with_empty_log().await;
        }
        until_same_values(cloud.port(), source.port()).await;
    }
}

#[tokio::test]
async fn i44_a_broker_that_is_replaced_without_a_gap_gets_all_states_of_an_ephemeral_session() {
    let (source, mut cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let sessions = [
        mqtt("plant", &source.url(), ""),
        mqtt(
            "cloud",
            &cloud.url(),
            "client_id_suffix: nonce, save_interval: 1s",
        ),
    ];
    let bridge = start_bridge(&sessions, &[ALL]).await;
    retain(source.port(), "v", 20, "1").await;
    until_read_back(&cloud, 1).await;
    // No attempt to connect fails.
    bridge.pause();
    cloud.kill().await;
    cloud.restart().await;
    bridge.resume();
    until_same_values(cloud.port(), source.port()).await;
    bridge.until_logged("retained_restored", 1).await;
}

#[tokio::test]
async fn i44_a_destination_that_shows_its_states_gets_nothing_again() {
    for session in ["", "client_id_suffix: nonce", "protocol: 3.1.1"] {
        let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        let mut line = Proxy::start(cloud.port()).await;
        let sessions = [
            mqtt("plant", &source.url(), ""),
            mqtt("cloud", &line.url(), session),
        ];
        retain(source.port(), "v", 20, "1").await;
        let bridge = start_bridge(&sessions, &[ALL]).await;
        until_read_back(&cloud, 1).await;
        let before = bridge.drained(20).await.delivered;
        line.cut(CutMode::Reset);
        until_read_back(&cloud, 2).await;
        take_down(&mut line).await;
        bridge.until_logged("session_connect_failed", 1).await;
        line.accept().await;
        until_read_back(&cloud, 3).await;
        publish(source.port(), [RawPublish::new("v/marker", "x")]).await;
        assert_eq!(
            bridge.drained(before + 1).await.delivered,
            before + 1,
            "{session}"
        );
        assert!(!bridge.stderr().contains("retained_re"), "{session}");
    }
}

/// Mosquitto grants the subscription, and then sends nothing.
#[tokio::test]
async fn i44_a_destination_that_hides_its_states_gets_only_those_of_the_last_save_interval_again() {
    let source = Mosquitto::start().await;
    let cloud = Mosquitto::builder().acl("topic write v/#").start().await;
    let line = Proxy::start(cloud.port()).await;
    let sessions = [
        mqtt("plant", &source.url(), ""),
        mqtt("cloud", &line.url(), "save_interval: 1s"),
    ];
    let bridge = start_bridge(&sessions, &[ALL]).await;
    retain(source.port(), "v/saved", 20, "1").await;
    until_read_back(&cloud, 1).await;
    // The rule is about time, so the interval has to pass.
    tokio::time::sleep(Duration::from_secs(1)).await;
    retain(source.port(), "v/recent", 3, "1").await;
    bridge.delivers("all", 23).await;
    line.cut(CutMode::Reset);
    bridge.until_logged("retained_repaired", 1).await;
    bridge.delivers("all", 26).await;
}

#[tokio::test]
async fn i44_a_state_that_a_client_has_deleted_at_the_destination_restores_only_the_later_ones() {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let line = Proxy::start(cloud.port()).await;
    let sessions = [
        mqtt("plant", &source.url(), ""),
        mqtt("cloud", &line.url(), "save_interval: 1s"),
    ];
    let bridge = start_bridge(&sessions, &[ALL]).await;
    retain(source.port(), "v/saved", 20, "1").await;
    until_read_back(&cloud, 1).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    retain(source.port(), "v/recent", 1, "1").await;
    bridge.delivers("all", 21).await;
    publish(cloud.port(), [RawPublish::new("v/recent/0", "").retained()]).await;
    line.cut(CutMode::Reset);
    bridge.until_logged("retained_repaired", 1).await;
    bridge.delivers("all", 22).await;
}

#[tokio::test]
async fn i44_switches_that_are_back_in_their_saved_state_hide_no_loss() {
    for doors in [8, 100] {
        let source = Mosquitto::start().await;
        let mut cloud = Mosquitto::builder().persistence(true).start().await;
        let sessions = [
            mqtt("plant", &source.url(), ""),
            mqtt("cloud", &cloud.url(), ""),
        ];
        retain(source.port(), "v/pump", 1, "running").await;
        retain(source.port(), "v/door", doors, "closed").await;
        let bridge = start_bridge(&sessions, &[ALL]).await;
        until_read_back(&cloud, 1).await;
        // The broker saves at an orderly stop.
        cloud.restart().await;
        bridge.until_logged("session_connected", 3).await;
        retain(source.port(), "v/pump", 1, "stopped").await;
        retain(source.port(), "v/door", doors, "open").await;
        retain(source.port(), "v/door", doors, "closed").await;
        bridge.drained(3 * doors as u64 + 2).await;
        cloud.kill().await;
        cloud.restart().await;
        until_same_values(cloud.port(), source.port()).await;
    }
}

#[tokio::test]
async fn i44_a_destination_that_hides_some_states_is_not_restored_at_each_reconnect() {
    let source = Mosquitto::start().await;
    let acl = "topic readwrite v/shown/#\ntopic write v/hidden/#";
    let cloud = Mosquitto::builder().acl(acl).start().await;
    let line = Proxy::start(cloud.port()).await;
    let sessions = [
        mqtt("plant", &source.url(), ""),
        mqtt("cloud", &line.url(), "save_interval: 1s"),
    ];
    let bridge = start_bridge(&sessions, &[ALL]).await;
    retain(source.port(), "v/shown", 1, "1").await;
    until_read_back(&cloud, 1).await;
    retain(source.port(), "v/hidden", 40, "1").await;
    bridge.drained(41).await;
    let requests = || {
        cloud
            .log()
            .matches("Received UNSUBSCRIBE from cloud")
            .count()
    };
    let before = requests();
    line.cut(CutMode::Reset);
    bridge.until_logged("retained_restored", 1).await;
    // The read-back and the trial after the restore have four requests each.
    eventually("the trial has ended", || requests() >= before + 8).await;
    // The rule is about time, so the interval has to pass.
    tokio::time::sleep(Duration::from_secs(1)).await;
    line.cut(CutMode::Reset);
    bridge.until_logged("session_connected", 4).await;
    publish(source.port(), [RawPublish::new("v/shown/marker", "x")]).await;
    bridge.delivers("all", 83).await;
    assert_eq!(bridge.logged("retained_restored"), 1);
}

#[tokio::test]
#[ignore = "long suite: it waits for two save intervals"]
async fn i44_a_bridge_that_is_killed_long_after_its_last_write_sends_nothing_again() {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let sessions = [
        mqtt("plant", &source.url(), ""),
        mqtt("cloud", &cloud.url(), ""),
    ];
    retain(source.port(), "v", 20, "1").await;
    let mut bridge = start_bridge(&sessions, &[ALL]).await;
    bridge.drained(20).await;
    tokio::time::sleep(Duration::from_secs(125)).await;
    bridge.kill().await;
    bridge.start_with_empty_log().await;
    // A repair would begin within a second.
    tokio::time::sleep(Duration::from_secs(3)).await;
    publish(source.port(), [RawPublish::new("v/marker", "x")]).await;
    bridge.delivers("all", 1).await;
}
