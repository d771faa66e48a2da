//! The program with the transports other than MQTT, each against its real server.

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

use bridge_testkit::transport_conformance::ConformanceSetup;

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
