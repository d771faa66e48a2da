//! Windows and alarms in the running program: across restarts, outages and edits.

mod exact_results;

use std::sync::LazyLock;
use std::time::{Duration, Instant, UNIX_EPOCH};

use bridge_testkit::{Mosquitto, Proxy, RawClient, RawPublish, TestConfig, wait_for};
use serde_json::{Value, json};

use crate::fixture::{Bridge, Fixture, TIMEOUT, assert_says, publish, subscriber, take_down};

const AVERAGES: &str = "steps: [time: .t, aggregate: { every: 1m, value: .v, idle: 1h }, transform: '{n: .count, mean}']";

/// A full minute, about an hour ago, in seconds since 1970.
static FIRST: LazyLock<u64> =
    LazyLock::new(|| UNIX_EPOCH.elapsed().unwrap().as_secs() / 60 * 60 - 3_600);

fn reading(seconds: u64, value: u64) -> RawPublish {
    RawPublish::new(
        "t/a",
        json!({ "t": *FIRST + seconds, "v": value }).to_string(),
    )
}

async fn next(receiver: &mut RawClient) -> Value {
    serde_json::from_slice(&receiver.recv(TIMEOUT).await.unwrap().payload).unwrap()
}

/// The next change of an alarm.
async fn change(receiver: &mut RawClient) -> String {
    let result = next(receiver).await;
    ["key", "cause", "state"]
        .map(|name| result[name].as_str().unwrap())
        .join(" ")
}

/// Adds the route `held` for the topic `h`. Its queue takes one message, and is paused.
async fn add_a_paused_route(bridge: &Bridge) {
    let from = "from: { session: plant, topics: [h] }";
    let out = "out: { session: cloud, queue: { max_entries: 1 } }";
    let routes = format!("routes:\n  held: {{ {from}, bindings: {{ {out} }} }}\n");
    bridge.replace("routes:\n", &routes);
    bridge.run("reload").await;
    bridge.run("bindings pause held/out").await;
}

async fn until_merged(env: &Fixture, count: u64) {
    wait_for("the readings are merged", TIMEOUT, async || {
        let metrics = env.metrics().await;
        let is_settled = metrics.whole("bridge_source_unsettled_bytes", &[]) == Some(0);
        (metrics.whole("bridge_step_merged_total", &[]) == Some(count) && is_settled).then_some(())
    })
    .await;
}

#[tokio::test]
async fn i07_a_full_queue_and_a_stop_lose_neither_a_result_nor_a_reading_of_qos_0() {
    let mut env =
        Fixture::start(|config| config.route(AVERAGES).binding("queue: { max_entries: 1 }")).await;
    let mut receiver = env.subscriber().await;
    env.run("bindings pause all/out").await;
    let mut device = RawClient::connect(env.source.port(), "device")
        .await
        .unwrap();
    for (seconds, value) in [(0, 1), (60, 2), (120, 3), (180, 4), (181, 6)] {
        device
            .publish(reading(seconds, value).qos(0))
            .await
            .unwrap();
    }
    env.until_metric("bridge_step_merged_total", &[], 5).await;
    env.bridge.restart().await;
    env.run("bindings resume all/out").await;
    env.publish([reading(240, 0)]).await;
    for (count, mean) in [(1, 1), (1, 2), (1, 3), (2, 5)] {
        assert_eq!(
            next(&mut receiver).await,
            json!({ "n": count, "mean": mean })
        );
    }
}

#[tokio::test]
#[ignore = "long suite: it waits several times for a timer of 3 s"]
async fn only_a_source_that_is_held_up_stops_the_timers() {
    let env = Fixture::start(|config| {
        config
            .topics(&["t/#"])
            .route("steps: [alarm: { silent_after: 3s }]")
    })
    .await;
    add_a_paused_route(&env).await;
    let mut receiver = env.subscriber().await;
    let held = |count| vec![RawPublish::new("h", "1"); count];
    env.publish(held(3).into_iter().chain([reading(0, 1)]))
        .await;
    assert_eq!(change(&mut receiver).await, "t/a silence raised");

    env.publish([reading(1, 1)].into_iter().chain(held(20)))
        .await;
    assert_eq!(change(&mut receiver).await, "t/a silence cleared");
    assert!(
        receiver.recv(Duration::from_secs(5)).await.is_err(),
        "the window may be full"
    );
}

#[tokio::test]
async fn i07_a_kill_causes_no_second_alarm_and_no_false_all_clear() {
    let mut env = Fixture::start(|config| config.route("steps: [alarm: { raise: .v > 80 }]")).await;
    let mut receiver = env.subscriber().await;
    env.publish([reading(0, 20).retained(), reading(1, 90)])
        .await;
    assert_eq!(change(&mut receiver).await, "t/a condition raised");
    env.until_metric("bridge_source_unsettled_bytes", &[], 0)
        .await;
    env.bridge.kill().await;
    env.publish([
        reading(2, 91),
        RawPublish::new("t/b", r#"{"v": 99}"#),
        reading(3, 20),
    ])
    .await;
    env.bridge.start_again().await;
    let mut changes = vec![change(&mut receiver).await];
    // The kill may have come before the journal knew of the delivery.
    changes.retain(|it| it != "t/a condition raised");
    while changes.len() < 2 {
        changes.push(change(&mut receiver).await);
    }
    assert_eq!(changes, ["t/b condition raised", "t/a condition cleared"]);
}

#[tokio::test]
#[ignore = "long suite: it waits several times for a timer of 3 s"]
async fn an_outage_of_the_source_is_no_silence_even_if_the_connection_looks_alive() {
    const SILENT_AFTER: Duration = Duration::from_secs(3);
    let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let mut proxy = Proxy::start(source.port()).await;
    let config = TestConfig::between(proxy.url(), destination.url())
        .route("steps: [alarm: { silent_after: 3s }]");
    let bridge = Bridge::start(&config).await;
    let mut receiver = subscriber(destination.port()).await;
    let is_quiet =
        async |receiver: &mut RawClient| receiver.recv(SILENT_AFTER * 3 / 2).await.is_err();
    publish(source.port(), [reading(0, 1)]).await;
    bridge
        .until_metric("bridge_step_dropped_total", &[], 1)
        .await;

    proxy.stall();
    assert!(is_quiet(&mut receiver).await, "the line is dead");
    take_down(&mut proxy).await;
    proxy.resume();
    assert!(is_quiet(&mut receiver).await, "there is no connection");
    proxy.accept().await;

    let returned = Instant::now();
    assert_eq!(change(&mut receiver).await, "t/a silence raised");
    assert!(
        returned.elapsed() >= SILENT_AFTER / 2,
        "the time of the outage does not count"
    );
    publish(source.port(), [reading(1, 1)]).await;
    assert_eq!(change(&mut receiver).await, "t/a silence cleared");
}

#[tokio::test]
async fn the_result_of_a_timer_does_not_count_as_a_received_message() {
    let env = Fixture::start(|config| config.route("steps: [alarm: { silent_after: 1s }]")).await;
    let mut receiver = env.subscriber().await;
    env.publish([reading(0, 1)]).await;
    let alarm = next(&mut receiver).await;
    let status = env.json("status").await;
    let [latest, raised] = [&status["routes"][0]["last_received"], &alarm["time"]]
        .map(|time| time.as_str().unwrap().parse::<jiff::Timestamp>().unwrap());
    assert!(latest < raised, "{latest} is not before {raised}");
}

#[tokio::test]
async fn i21_a_redriven_reading_that_would_raise_an_alarm_stays_a_dead_letter() {
    let steps = "steps: [alarm: { raise: '(.wrong | tonumber) > 80' }]";
    let env = Fixture::start(|config| config.route(steps)).await;
    env.publish([reading(0, 20), reading(1, 99)]).await;
    env.until("both have failed", |it| it.dead_letters == 2)
        .await;
    env.replace(".wrong", ".v");
    env.run("reload").await;
    env.run("dead-letters redrive --all --yes").await;
    env.until("the hot one is given up again", |it| {
        it.dead_letters == 1 && it.is_drained()
    })
    .await;
    assert_says(
        &env.run("dead-letters list --json").await,
        &["cannot change an alarm"],
    );
}

#[tokio::test]
async fn i21_a_result_on_which_a_step_fails_is_the_dead_letter_and_its_redrive_counts_nothing_twice()
 {
    let env =
        Fixture::start(|config| config.route(AVERAGES.replace("mean}", "mean: (.mean | keys)}")))
            .await;
    let mut receiver = env.subscriber().await;
    env.publish([
        reading(0, 10),
        reading(30, 20),
        reading(180, 7),
        reading(181, 7),
        reading(59, 1),
    ])
    .await;
    env.until("a result and a late reading", |ledger| {
        ledger.dead_letters == 2
    })
    .await;
    assert_says(
        &env.run("dead-letters list --json").await,
        &["route.3.transform", "the reading is too late"],
    );

    // An export keeps which step has emitted a result.
    let file = env
        .installation
        .config_path()
        .with_file_name("letters.jsonl");
    env.run(&format!("dead-letters export --output {}", file.display()))
        .await;
    env.run("delete --state dead_letter --keep-archive --yes")
        .await;
    env.run(&format!("dead-letters import {}", file.display()))
        .await;

    env.installation.edit(|text| {
        text.replace("(.mean | keys)", ".mean")
            .replace("steps: [", "steps: [filter: 'true', ")
    });
    env.run("reload").await;
    env.run("dead-letters redrive --all --yes").await;
    assert_eq!(next(&mut receiver).await, json!({ "n": 2, "mean": 15 }));
    env.until("the late one is given up again", |it| {
        it.dead_letters == 1 && it.is_drained()
    })
    .await;
    assert_says(
        &env.run("dead-letters list --json").await,
        &["a redriven or injected reading"],
    );
    env.publish([reading(240, 0)]).await;
    assert_eq!(
        next(&mut receiver).await,
        json!({ "n": 2, "mean": 7 }),
        "the window has outlasted the edit"
    );
}

#[tokio::test]
async fn i33_an_open_window_outlasts_a_rename_and_is_a_condition_when_its_step_is_gone() {
    let mut env = Fixture::start(|config| config.route(AVERAGES).binding("id: all/out")).await;
    let mut receiver = env.subscriber().await;
    env.publish([reading(0, 10)]).await;
    until_merged(&env, 1).await;
    env.replace("  all:\n", "  renamed:\n");
    env.run("reload").await;
    assert!(!env.run("status").await.contains("steps"));

    env.replace("steps: [", "x-steps: [");
    assert_says(
        &env.ask("reload").await.all(),
        &["would lose its state", "removed: [all/steps]"],
    );
    env.bridge.kill().await;
    env.bridge.start_again().await;
    assert_says(
        &env.ask("status").await.all(),
        &["all/steps has the state of steps"],
    );
    let moved = env
        .ask("queue reassign all/steps --to renamed/out --yes")
        .await;
    assert_says(&moved.all(), &["the state of steps"]);

    // A restart with another durable step deletes nothing either.
    env.replace(
        "    x-steps: [",
        "    steps: [alarm: { raise: 'false' }]\n    x-steps: [",
    );
    env.run("reload").await;
    wait_for("the condition", TIMEOUT, async || {
        env.ask("status")
            .await
            .all()
            .contains("claims a part of its state")
            .then_some(())
    })
    .await;

    env.replace(
        "    steps: [alarm: { raise: 'false' }]\n    x-steps: [",
        "    steps: [",
    );
    env.run("reload --force").await;
    env.publish([reading(1, 20), reading(60, 0)]).await;
    assert_eq!(next(&mut receiver).await, json!({ "n": 2, "mean": 15 }));
}

#[tokio::test]
async fn a_changed_file_is_tried_on_the_archive_and_a_resend_leaves_the_open_window_alone() {
    let env = Fixture::start(|config| config.route(AVERAGES).top("archive: { keep: 1h }")).await;
    let mut receiver = env.subscriber().await;
    env.publish([reading(0, 10), reading(30, 20), reading(60, 7)])
        .await;
    let first = json!({ "n": 2, "mean": 15 });
    assert_eq!(next(&mut receiver).await, first);
    let copy = env
        .installation
        .config_path()
        .with_file_name("changed.yaml");
    let text = std::fs::read_to_string(env.installation.config_path()).unwrap();
    std::fs::write(&copy, text.replace("mean}", "max}")).unwrap();

    assert_says(
        &env.run("explain --since 1h").await,
        &["tried 3 messages", "all/out: 1 sent, 0 dead letters"],
    );
    let said = env
        .ask(&format!("explain --since 1h --changed {}", copy.display()))
        .await;
    assert_says(
        &said.all(),
        &[
            "2 differences",
            r#"before: t/a  {"n":2,"mean":15}"#,
            r#"after:  t/a  {"n":2,"max":20}"#,
            r#"{"n":1,"max":7}"#,
        ],
    );
    assert_eq!(said.code, 1);

    env.run("resend --since 1h --binding all/out --yes").await;
    assert_eq!(next(&mut receiver).await, first);
    env.publish([reading(120, 0)]).await;
    assert_eq!(next(&mut receiver).await, json!({ "n": 1, "mean": 7 }));
}

#[tokio::test]
async fn a_tap_shows_a_message_before_and_after_its_steps() {
    let env =
        Fixture::start(|config| config.route("steps: [transform: '{twice: (2 * .v)}']")).await;
    let tap = env.run("tap --payload --count 3");
    let traffic = async {
        loop {
            env.publish([reading(0, 21)]).await;
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    tokio::select! {
        shown = tap => assert_says(&shown, &["before_steps", r#""v":21}"#, "delivered", r#"{"twice":42}"#]),
        () = traffic => {}
    }
}
