//! Which refusals are final, and which messages the bridge does not even send.

use bridge_testkit::{Installation, Mosquitto, RawPublish, TestConfig};
use serde_json::Value;

use crate::fixture::{DENYING, Fixture, eventually, json_of, messages};

async fn oldest_dead_letter(installation: &Installation) -> Value {
    let list = json_of(installation, "dead-letters list DATA").await;
    list["dead_letters"]
        .as_array()
        .unwrap()
        .last()
        .unwrap()
        .clone()
}

#[tokio::test]
async fn i03_from_the_queue_a_denied_message_is_deferred_and_another_code_is_final() {
    let destination = Mosquitto::builder().acl(DENYING).message_size_limit(100);
    let env = Fixture::to(destination, |it| it.route("delivery: outbox")).await;
    env.publish([RawPublish::new("good/large", vec![0; 200])])
        .await;
    env.publish(messages(&["denied/1", "good/1"])).await;
    env.until("each has its verdict", |ledger| {
        (ledger.dead_letters, ledger.deferred, ledger.delivered) == (1, 1, 1)
    })
    .await;
    let letter = oldest_dead_letter(&env.installation).await;
    assert_eq!(letter["topic"], "good/large", "{letter}");
    assert!(letter["code"].as_u64() >= Some(0x80), "{letter}");
}

#[tokio::test]
async fn i05_a_packet_above_the_announced_limit_is_never_sent() {
    let destination = Mosquitto::builder().config_line("max_packet_size 1000");
    let env = Fixture::to(destination, |config| config).await;
    env.publish([
        RawPublish::new("large", vec![0; 2_000]),
        RawPublish::new("small", "x"),
    ])
    .await;
    let ledger = env.drained(2).await;
    assert_eq!((ledger.dead_letters, ledger.delivered), (1, 1), "{ledger}");
    let log = env.destination.log();
    assert_eq!(log.matches(" as bridge-cloud ").count(), 1, "{log}");
    assert!(!log.contains("'large'"), "{log}");
}

#[tokio::test]
async fn i05_on_qos_unavailable_decides_at_a_broker_that_has_only_qos_0() {
    for binding in ["qos: keep", "batch: { linger: 100ms }"] {
        for (policy, expected) in [
            ("downgrade_to_1", (3, 0)),
            ("refuse", (3, 0)),
            ("downgrade", (0, 3)),
        ] {
            let destination = Mosquitto::builder().config_line("max_qos 0");
            let setting = format!("on_qos_unavailable: {policy}");
            let config = |it: TestConfig| it.cloud(&setting).binding(binding);
            let env = Fixture::to(destination, config).await;
            env.publish(messages(&["a", "b", "c"])).await;
            let ledger = env.drained(3).await;
            let outcome = (ledger.dead_letters, ledger.delivered);
            assert_eq!(outcome, expected, "{binding}, {policy}: {ledger}");
        }
    }
}

#[tokio::test]
async fn i05_on_qos_unavailable_decides_at_a_broker_that_has_no_qos_2() {
    for (policy, expected) in [
        ("refuse", (3, 0)),
        ("downgrade_to_1", (0, 3)),
        ("downgrade", (0, 3)),
    ] {
        let destination = Mosquitto::builder().config_line("max_qos 1");
        let setting = format!("on_qos_unavailable: {policy}");
        let config = |it: TestConfig| it.cloud(&setting).binding("qos: 2");
        let env = Fixture::to(destination, config).await;
        env.publish(messages(&["a", "b", "c"])).await;
        let ledger = env.drained(3).await;
        assert_eq!(
            (ledger.dead_letters, ledger.delivered),
            expected,
            "{policy}"
        );
    }
}

#[tokio::test]
async fn i19_the_attempts_of_a_dead_letter_are_the_refusals_of_the_broker() {
    let deferred = "deferred: { window: 2s, retry_interval: 1s }";
    let env = Fixture::to(Mosquitto::builder().acl(DENYING), |config| {
        config.route("delivery: outbox").binding(deferred)
    })
    .await;
    env.publish(messages(&["denied/1"])).await;
    env.until("it is given up", |ledger| ledger.dead_letters == 1)
        .await;
    let refusals = env.destination.log().matches("Denied PUBLISH").count();
    assert!(refusals > 1, "it had a second chance");
    let letter = oldest_dead_letter(&env.installation).await;
    assert_eq!(letter["attempts"], refusals, "{letter}");
    assert_eq!(
        env.source
            .log_without_counter()
            .matches("Sending PUBLISH")
            .count(),
        1
    );
}

#[tokio::test]
async fn i35_a_failed_login_at_a_broker_makes_no_dead_letter() {
    let destination = Mosquitto::builder().users([("bridge", "old")]);
    let login = |it: TestConfig| it.cloud("username: bridge").cloud("password: new");
    let env = Fixture::to(destination, login).await;
    env.publish(messages(&["a"; 10])).await;
    env.queued(10).await;
    let failures = || env.destination.log().matches("Sending CONNACK").count();
    let before = failures();
    eventually("the login fails again", || failures() > before).await;
    assert_eq!(env.ledger().await.dead_letters, 0);
    env.destination.set_users(&[("bridge", "new")]).await;
    assert_eq!(env.drained(10).await.delivered, 10);
}
