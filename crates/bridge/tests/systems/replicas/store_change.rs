//! The steps of "Change the store" in the book: from the journal to PostgreSQL, and back.

use std::path::Path;

use bridge_core::{Clock as _, SystemClock};
use bridge_testkit::{
    BindingLedger, BridgeProcess, Installation, Postgres, TestConfig, numbered, wait_for,
    wait_until,
};
use serde_json::Value;

use crate::PROGRAM;
use crate::replicas::group::{Group, Reading, TIMEOUT};

/// The number of the message that is too large for the destination.
const LARGE: u64 = 0;

/// Runs a command, in which `FILE` is the export and `CONFIG` the configuration. Returns its output.
async fn run(installation: &Installation, line: &str) -> String {
    let config = installation.config_path();
    let file = config.with_extension("ndjson");
    let args = line.split(' ').map(|word| match word {
        "CONFIG" => config.clone(),
        "FILE" => file.clone(),
        "DATA" => installation.data_dir(),
        _ => Path::new(word).to_owned(),
    });
    let output = tokio::process::Command::new(PROGRAM)
        .args(args)
        .output()
        .await
        .unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

async fn until(bridge: &BridgeProcess, what: &str, is_reached: impl Fn(&BindingLedger) -> bool) {
    wait_for(what, TIMEOUT, async || {
        is_reached(&BindingLedger::of(&bridge.metrics().await, "all", "out")).then_some(())
    })
    .await;
}

async fn stop(mut bridge: BridgeProcess) {
    bridge.sigterm();
    assert!(bridge.wait().await.success(), "{}", bridge.output());
}

/// Steps 1 to 3.
async fn empty_and_stop(installation: &Installation, bridge: BridgeProcess) {
    until(&bridge, "nothing waits", |it| it.queued + it.deferred == 0).await;
    let selection = format!("--config CONFIG --until {}", SystemClock::new().wall());
    run(
        installation,
        &format!("dead-letters export {selection} --output FILE"),
    )
    .await;
    run(
        installation,
        &format!("delete --state dead_letter {selection} --keep-archive --yes"),
    )
    .await;
    stop(bridge).await;
}

/// Step 5.
async fn start_and_import(installation: &Installation, config: &TestConfig) -> BridgeProcess {
    installation.reconfigure(config);
    let bridge = installation.bridge(PROGRAM).start().await;
    run(installation, "dead-letters import --config CONFIG FILE").await;
    std::fs::remove_file(installation.config_path().with_extension("ndjson")).unwrap();
    bridge
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bridge_changes_to_postgresql_and_back_without_a_loss() {
    let mut group = Group::start(0, Reading::Shared).await;
    let collector = group.collector().await;
    let unlimited = TestConfig::between(group.source.url(), group.destination.url())
        .topics(&["t/#"])
        .plant("session_mode: persistent");
    let journal = unlimited
        .clone()
        .cloud("limits: { max_message_size: 2 KiB }");
    let url = group.database.socket_url(Postgres::USER);
    let postgres = (journal.clone()).top(format!("store: {{ postgres: {{ url: \"{url}\" }} }}"));
    let installation = Installation::new(&journal);

    // The journal has a dead letter and a queue.
    let bridge = installation.bridge(PROGRAM).start().await;
    group.publish([numbered("t", LARGE, 4_096)]).await;
    until(&bridge, "it is a dead letter", |it| it.dead_letters == 1).await;
    group.destination.stop().await;
    group.publish_numbers(1..100).await;
    until(&bridge, "they are queued", |it| it.queued == 99).await;
    stop(bridge).await;

    // An operator who changes the store too early is warned, and can go back.
    installation.reconfigure(&postgres);
    let bridge = installation.bridge(PROGRAM).start().await;
    wait_until("the log says what is left", TIMEOUT, || {
        bridge
            .stderr()
            .contains("event=\"journal_left\" messages=100")
    })
    .await;
    stop(bridge).await;
    group.restart_destination(&collector, &[]).await;
    installation.reconfigure(&journal);
    let bridge = installation.bridge(PROGRAM).start().await;
    wait_until("the queue arrives", TIMEOUT, || collector.distinct() == 99).await;

    empty_and_stop(&installation, bridge).await;
    let left = run(&installation, "status --data-dir DATA --json").await;
    let left: Value = serde_json::from_str(&left).unwrap();
    assert_eq!(left["bindings"], serde_json::json!([]), "{left}");
    group.publish_numbers(100..200).await;
    let bridge = start_and_import(&installation, &postgres).await;
    wait_until("they arrive", TIMEOUT, || collector.distinct() == 199).await;

    empty_and_stop(&installation, bridge).await;
    assert_eq!(group.database.sql("SELECT * FROM bridge_waiting").await, "");
    group.publish_numbers(200..300).await;
    let _bridge = start_and_import(&installation, &unlimited).await;
    run(
        &installation,
        "dead-letters redrive --config CONFIG --all --yes",
    )
    .await;
    collector.until(300, TIMEOUT).await;
    collector.barrier().await;
    assert_eq!(collector.tally().duplicates(), 0);
}
