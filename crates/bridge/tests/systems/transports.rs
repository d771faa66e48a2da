//! The program with the transports other than MQTT, each against its real server.

#[cfg(feature = "amqp")]
mod amqp;
#[cfg(feature = "kafka")]
mod apache_kafka;
mod bad_devices;
#[cfg(all(
    feature = "amqp",
    feature = "kafka",
    feature = "nats",
    feature = "objects"
))]
mod configuration;
mod http;
mod http_load;
#[cfg(feature = "nats")]
mod jetstream;
#[cfg(feature = "kafka")]
mod kafka;
#[cfg(feature = "objects")]
mod objects;
mod postgres;
mod progress;
mod redis;
mod redis_failover;
mod redis_pubsub;
mod webhooks;

use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::wait_for;

const PROGRAM: &str = env!("CARGO_BIN_EXE_mqtt-bridge");

/// Runs a command with the configuration of `site`. Returns whether it succeeded, and its output.
async fn command(site: &ConformanceSetup, arguments: &str) -> (bool, String) {
    let mut command = tokio::process::Command::new(PROGRAM);
    command
        .args(arguments.split(' '))
        .env("BRIDGE_CONFIG", site.installation.config_path());
    let output = command.output().await.unwrap();
    (
        output.status.success(),
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
    )
}

/// Waits until a condition has these words.
async fn has_condition(site: &ConformanceSetup, words: &str) {
    wait_for(
        &format!("a condition says `{words}`"),
        TIMEOUT,
        async || {
            let conditions = site.api("GET", "conditions").await.to_string();
            conditions.contains(words).then_some(())
        },
    )
    .await;
}

/// Like [`ConformanceSetup::until`], while messages are in flight for a long time.
#[cfg(any(feature = "nats", feature = "objects"))]
async fn has_counts(site: &ConformanceSetup, are_right: fn(bridge_testkit::BindingLedger) -> bool) {
    wait_for("the ledger has the numbers", TIMEOUT, async || {
        let metrics = site.bridge.metrics().await;
        are_right(bridge_testkit::BindingLedger::of(&metrics, "route", "out")).then_some(())
    })
    .await;
}

/// Changes the file, and reloads it.
async fn edit(site: &ConformanceSetup, from: &str, to: &str) {
    site.installation.edit(|text| text.replace(from, to));
    site.api("POST", "config/reload").await;
}

/// A bridge that reads `topics` from the session `other`, and publishes them to its broker.
async fn receiving(session: &str, topics: &str, delivery: &str) -> ConformanceSetup {
    let route = format!(
        "from: {{ session: other, topics: {topics} }}, delivery: {delivery}, bindings: {{ out: {{ session: mqtt }} }}"
    );
    ConformanceSetup::start(PROGRAM, session, &route).await
}

/// Like [`receiving`], with a queue for one message. During a pause, the source has to keep the others.
async fn holding(session: &str, topics: &str) -> ConformanceSetup {
    let route = format!(
        "from: {{ session: other, topics: {topics} }}, bindings: {{ out: {{ session: mqtt, queue: {{ max_entries: 1 }} }} }}"
    );
    ConformanceSetup::start(PROGRAM, session, &route).await
}

/// The destination has repeated `value` in its refusal of a message. An admin sees it, and a viewer does not.
async fn assert_hidden_from_viewers(site: &ConformanceSetup, value: &str) {
    let config = site.installation.config_path();
    let token = config.with_file_name("viewer");
    std::fs::write(&token, "the-token-of-a-viewer").unwrap();
    let viewer = "admin: { tokens: { vera: { role: viewer, token_file: viewer } },";
    site.installation
        .edit(|text| text.replace("admin: {", viewer));
    let as_viewer = format!("--json --token-file {}", token.display());
    wait_for("the new token is accepted", TIMEOUT, async || {
        let (succeeded, said) = command(site, &format!("actions {as_viewer}")).await;
        (succeeded && said.contains("a changed file")).then_some(())
    })
    .await;
    for arguments in ["dead-letters list", "find t", "status"] {
        let (_, all) = command(site, &format!("{arguments} --json")).await;
        let (_, seen) = command(site, &format!("{arguments} {as_viewer}")).await;
        let is_hidden = seen.contains("needs the role reader");
        assert_eq!(all.contains(value), is_hidden, "{seen}");
        assert!(arguments == "status" || all.contains(value), "{all}");
        assert!(!seen.contains(value), "{seen}");
    }
    let events = site.api("GET", "events").await.to_string();
    let mut quotations = events.split('“').skip(1);
    assert!(quotations.any(|text| text.contains(value)), "{events}");
}
