//! The program with the transports other than MQTT, each against its real server.

mod bad_devices;
#[cfg(feature = "kafka")]
mod configuration;
mod http;
mod http_load;
#[cfg(feature = "kafka")]
mod kafka;
mod postgres;
mod progress;
mod redis;
mod redis_failover;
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

/// A bridge that reads `topics` from the session `other`, and publishes them to its broker.
async fn receiving(session: &str, topics: &str, delivery: &str) -> ConformanceSetup {
    let route = format!(
        "from: {{ session: other, topics: {topics} }}, delivery: {delivery}, bindings: {{ out: {{ session: mqtt }} }}"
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
