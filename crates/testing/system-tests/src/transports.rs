//! What the tests of the transports share. These tests are in `crates/plugins`, and run the
//! [executable](executable()) between Mosquitto and a real server.

pub mod bad_devices;
pub mod slow_network;

use bridge_testkit::transport_conformance::{BoxedFuture, ConformanceSetup, TIMEOUT};
use bridge_testkit::{BindingLedger, executable, wait_for};

/// Runs a command with the configuration of `site`. Returns whether it succeeded, and its output.
pub fn command<'a>(
    site: &'a ConformanceSetup,
    arguments: &'a str,
) -> BoxedFuture<'a, (bool, String)> {
    Box::pin(async move {
        let mut command = tokio::process::Command::new(executable());
        command
            .args(arguments.split(' '))
            .env("BRIDGE_CONFIG", site.installation.config_path());
        let output = command.output().await.unwrap();
        (
            output.status.success(),
            String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
        )
    })
}

/// Waits until a condition has these words.
pub fn has_condition<'a>(site: &'a ConformanceSetup, words: &'a str) -> BoxedFuture<'a, ()> {
    Box::pin(async move {
        wait_for(
            &format!("a condition says `{words}`"),
            TIMEOUT,
            async || {
                let conditions = site.api("GET", "conditions").await.to_string();
                conditions.contains(words).then_some(())
            },
        )
        .await;
    })
}

/// Like [`ConformanceSetup::until`], while messages are in flight for a long time.
pub async fn has_counts(site: &ConformanceSetup, are_right: fn(BindingLedger) -> bool) {
    wait_for("the ledger has the numbers", TIMEOUT, async || {
        let metrics = site.bridge.metrics().await;
        are_right(BindingLedger::of(&metrics, "route", "out")).then_some(())
    })
    .await;
}

/// Changes the file, and reloads it.
pub async fn edit(site: &ConformanceSetup, from: &str, to: &str) {
    site.installation.edit(|text| text.replace(from, to));
    site.api("POST", "config/reload").await;
}

/// A bridge that reads `topics` from the session `other`, and publishes them to its broker.
pub fn receiving<'a>(
    session: &'a str,
    topics: &'a str,
    delivery: &'a str,
) -> BoxedFuture<'a, ConformanceSetup> {
    Box::pin(async move {
        let route = format!(
            "from: {{ session: other, topics: {topics} }}, delivery: {delivery}, bindings: {{ out: {{ session: mqtt }} }}"
        );
        ConformanceSetup::start(executable(), session, &route).await
    })
}

/// Like [`receiving`], with a queue for one message. During a pause, the source has to keep the others.
pub async fn holding(session: &str, topics: &str) -> ConformanceSetup {
    let route = format!(
        "from: {{ session: other, topics: {topics} }}, bindings: {{ out: {{ session: mqtt, queue: {{ max_entries: 1 }} }} }}"
    );
    ConformanceSetup::start(executable(), session, &route).await
}

/// The destination has repeated `value` in its refusal of a message. An admin sees it. A viewer does not, and
/// neither does a reader of the log or of the monitor.
pub async fn assert_hidden_from_viewers(site: &ConformanceSetup, value: &str) {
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
    // Nothing can erase the trail, so an incident has no text of a server for any role.
    let incidents = site.api("GET", "incidents").await.to_string();
    assert!(!incidents.contains(value), "{incidents}");
    let monitor = site.bridge.get("/readyz?level=full").await.unwrap().body;
    for text in [monitor, site.bridge.stderr()] {
        assert!(!text.contains(value), "{text}");
    }
}
