//! Restarts, kills and outages while messages are deferred.

use bridge_testkit::{RawPublish, TestConfig};
use serde_json::Value;

use crate::fixture::{
    Fixture, Grant, ScriptedFixture, eventually, json_of, refusing, until_acknowledged,
};

fn deferring(config: TestConfig, window: &str) -> TestConfig {
    config.binding(format!(
        "deferred: {{ window: {window}, retry_interval: 1s }}"
    ))
}

/// The answer of `mqtt-bridge status` for the only binding.
async fn binding(env: &ScriptedFixture) -> Value {
    json_of(&env.installation, "status DATA").await["bindings"][0].clone()
}

fn entries(binding: &Value) -> [u64; 3] {
    ["queue", "deferred", "dead_letters"].map(|view| binding[view]["entries"].as_u64().unwrap())
}

fn offers_of(env: &ScriptedFixture, topic: &str) -> usize {
    env.arrived().iter().filter(|t| *t == topic).count()
}

/// Waits until a message to `denied` is sent once more.
async fn offered_once_more(env: &ScriptedFixture) {
    let so_far = offers_of(env, "denied");
    eventually("it is offered again", || offers_of(env, "denied") > so_far).await;
}

#[tokio::test]
async fn i10_a_window_goes_on_from_its_stored_instant_through_restart_kill_and_outage() {
    let mut env =
        Fixture::scripted(refusing("denied", 0x87), |config| deferring(config, "10m")).await;
    env.publish_to_the_queue(&["denied", "a", "denied", "b"])
        .await;
    env.uplink_mut().accept().await;
    env.until("the others pass", |ledger| {
        (ledger.queued, ledger.deferred, ledger.delivered) == (0, 2, 2)
    })
    .await;
    let first = binding(&env).await["deferred"]["first_refusal"].clone();
    assert!(first.is_string(), "{first}");

    for killed in [false, true] {
        if killed {
            env.bridge.kill().await;
        } else {
            env.bridge.stop().await;
        }
        let waits = binding(&env).await;
        assert_eq!(entries(&waits), [0, 2, 0], "each is in one place: {waits}");
        assert_eq!(waits["deferred"]["first_refusal"], first, "{waits}");
        env.bridge.start_again().await;
        offered_once_more(&env).await;
        let waits = env.until("it stays", |ledger| ledger.deferred == 2).await;
        assert_eq!(waits.carried_over, 2, "{waits}");
    }
    env.cut_uplink().await;
    env.uplink_mut().accept().await;
    offered_once_more(&env).await;
    env.bridge.stop().await;
    let waits = binding(&env).await;
    assert_eq!(waits["deferred"]["first_refusal"], first, "{waits}");

    // Make the window so short that it has already ended. Then the next refusal makes dead letters.
    let shorter = TestConfig::between(env.source.url(), env.uplink().url());
    env.installation.reconfigure(&deferring(shorter, "1s"));
    env.bridge.start_again().await;
    let ledger = env
        .until("they are given up", |ledger| ledger.dead_letters == 2)
        .await;
    assert_eq!((ledger.queued, ledger.deferred), (0, 0), "{ledger}");
    let letters = json_of(&env.installation, "dead-letters list DATA").await;
    let oldest = &letters["dead_letters"].as_array().unwrap()[1];
    assert_eq!(oldest["first_refusal"], first, "{letters}");
    assert!(oldest["last_refusal"].as_str() > first.as_str());
    assert!(oldest["attempts"].as_u64().unwrap() >= 5, "{letters}");
}

#[tokio::test]
async fn i09_kills_in_the_middle_of_deferral_leave_every_message_in_one_place() {
    const MESSAGES: u64 = 300;
    const ROUNDS: u64 = 3;
    const DENIED: u64 = MESSAGES * ROUNDS / 3;
    let grant = Grant::default();
    let behaviour = grant.withholding(0x87, |message| message.topic.starts_with("denied/"));
    let mut env = Fixture::scripted(behaviour, |config| deferring(config, "10m")).await;
    let message = |number: u64| {
        let kind = if number.is_multiple_of(3) {
            "denied"
        } else {
            "open"
        };
        RawPublish::new(format!("{kind}/{}", number % 12), number.to_string())
    };
    for round in 0..ROUNDS {
        env.cut_uplink().await;
        let numbers = MESSAGES * round..MESSAGES * (round + 1);
        env.publish(numbers.map(message)).await;
        env.until("they are queued", |ledger| ledger.received == MESSAGES)
            .await;
        // Wait for the acknowledgements too: after a kill, the source sends the other messages
        // again.
        let heard = MESSAGES * (round + 1);
        until_acknowledged(&env.source, "bridge-plant", heard.try_into().unwrap()).await;
        let deferred = env.destination.publish_count();
        env.uplink_mut().accept().await;
        // Kill the bridge when some messages are deferred, but not all.
        eventually("it is under way", || {
            env.destination.publish_count() > deferred + 40
        })
        .await;
        env.bridge.kill().await;
        let verified = json_of(&env.installation, "journal verify DATA").await;
        assert_eq!(verified["whole"], true, "{verified}");
        let waits = binding(&env).await;
        let [queued, deferred, dead] = entries(&waits);
        let all = MESSAGES * (round + 1);
        assert!(queued + deferred <= all, "none is in two places: {waits}");
        assert!(deferred > 0 || queued > 0, "{waits}");
        assert_eq!(dead, 0, "{waits}");
        env.bridge.start_again().await;
        let carried = env.ledger().await.carried_over.cast_unsigned();
        assert_eq!(carried, queued + deferred, "{waits}");
    }
    grant.give();
    let after = env.drained(0).await;
    assert_eq!(
        after.delivered,
        after.carried_over.cast_unsigned(),
        "{after}"
    );
    let arrived = env.destination.publishes();
    let mut numbers: Vec<u64> = arrived
        .iter()
        .map(|received| received.publish.text().parse().unwrap())
        .collect();
    // For denied messages, only the last attempts were accepted.
    let denied = numbers.iter().filter(|number| **number % 3 == 0);
    let denied: Vec<u64> = denied.copied().collect();
    let offered = denied.len() - usize::try_from(DENIED).unwrap();
    let mut recovered = denied[offered..].to_vec();
    for topic in 0..12 {
        let of_topic: Vec<_> = recovered.iter().filter(|n| *n % 12 == topic).collect();
        assert!(of_topic.is_sorted(), "denied/{topic}: {of_topic:?}");
    }
    recovered.sort_unstable();
    let expected: Vec<u64> = (0..MESSAGES * ROUNDS).filter(|n| n % 3 == 0).collect();
    assert_eq!(recovered, expected, "each is accepted once");
    numbers.sort_unstable();
    numbers.dedup();
    assert_eq!(numbers, (0..MESSAGES * ROUNDS).collect::<Vec<_>>());
}
