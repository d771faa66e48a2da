//! `find --export`: the rows are compared with what was published.

use std::time::Duration;

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{Mosquitto, RawProperty, RawPublish, TestConfig, wait_for};
use serde_json::{Value, json};

use super::{ARCHIVE, cbor_of_customer};
use crate::fixture::{
    BridgeBuilder, DESTINATION, Fixture, GRANTING, SHORT_DEFERRAL, SOURCE, TIMEOUT, assert_says,
    run,
};

/// Reads CSV as a spreadsheet does, and leaves out the id and the time of each row.
fn cells(text: &str) -> Vec<Vec<String>> {
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .from_reader(text.as_bytes());
    let rows = reader.records().map(Result::unwrap);
    rows.map(|row| row.iter().skip(2).map(str::to_owned).collect())
        .collect()
}

/// One field of each row of an export that has to succeed.
async fn column(env: &Fixture, words: &str, name: &str) -> Vec<Value> {
    let said = env.ask(&format!("find {words} --export jsonl")).await;
    assert_eq!(said.code, 0, "{words}: {}", said.all());
    let rows = said
        .out
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    rows.map(|row| row[name].clone()).collect()
}

async fn with_steps(steps: &str) -> Fixture {
    let builder = Fixture::builder(|config| config.top(ARCHIVE).route(format!("steps: [{steps}]")));
    builder.with_admin().to(Mosquitto::builder()).await
}

async fn many_payloads_are_one_stream_and_one_audit_record(deployment: Deployment) {
    const COUNT: u64 = 1_200;
    let builder = Fixture::builder(|config| config.top(ARCHIVE)).with_admin();
    let env = builder
        .deployed(deployment)
        .between_persistent_brokers()
        .await;
    let reading = |n: u64| RawPublish::new(format!("t/{}", n % 2), json!({ "n": n }).to_string());
    env.publish((0..COUNT).map(reading)).await;
    env.drained(COUNT).await;

    let mut numbers = column(&env, "t/1 --columns {n}", "n").await;

    // Replicas receive in any order.
    if deployment != Deployment::Single {
        numbers.sort_by_key(Value::as_u64);
    }
    assert_eq!(
        numbers,
        (1..COUNT).step_by(2).map(Value::from).collect::<Vec<_>>()
    );
    let actions = env.run("actions").await;
    assert_eq!(actions.matches("export").count(), 1, "{actions}");
    assert_says(&actions, &["topic=\"t/1\"", "600 rows"]);
}
in_both_deployments!(many_payloads_are_one_stream_and_one_audit_record);

#[tokio::test]
async fn a_spreadsheet_runs_no_formula_from_a_payload_and_numbers_stay_numbers() {
    let env = with_steps("").await;
    let payloads = [
        r#"{"=a":1,"v":"=1+1"}"#,
        r#"{"v":-3.20}"#,
        r#"{"v":"-2+3"}"#,
        r#"{"v":"a,\"b\"\n@c"}"#,
        r#"{"v":[1,null]}"#,
        "{}",
    ];
    env.publish(payloads.map(|it| RawPublish::new("=t", it)))
        .await;
    env.drained(6).await;

    let said = env
        .ask(r#"find # --export csv --columns {v,"=name":1}"#)
        .await;

    let values = ["'=1+1", "-3.20", "'-2+3", r#"a,"b"\n@c"#, "[1,null]", ""];
    let rows = values.map(|value| ["'=t", value, "1"]);
    assert_eq!(cells(&said.out)[0], ["topic", "v", "'=name"]);
    assert_eq!(cells(&said.out)[1..], rows);
    assert_eq!(column(&env, "#", "payload").await, payloads);
}

#[tokio::test]
async fn a_row_without_columns_has_the_whole_message() {
    let env = with_steps("").await;
    let mut binary = RawPublish::new("t", [0xff, 0].as_slice());
    binary.properties = vec![RawProperty::user("site", "7")];
    env.publish([binary]).await;
    env.drained(1).await;

    let said = env.ask("find t --export csv").await;

    let header = [
        "topic",
        "entry",
        "qos",
        "retain",
        "headers",
        "payload",
        "payload_base64",
    ];
    let row = ["t", "", "1", "false", r#"[["site","7"]]"#, "", "/wA="];
    assert_eq!(cells(&said.out), [header, row]);
}

#[tokio::test]
async fn a_state_selects_the_originals_of_messages_that_have_left_or_the_stored_results() {
    let env = with_steps("filter: '.n != 2', transform: '{m: .n}'").await;
    let reading = |n: u64| RawPublish::new("t", json!({ "n": n }).to_string());
    env.publish([1, 2].map(reading)).await;
    env.drained(1).await;
    env.run("bindings pause all/out").await;
    env.publish([reading(3)]).await;
    env.queued(1).await;

    for (selection, payloads) in [
        ("t", &[r#"{"n":1}"#, r#"{"n":2}"#, r#"{"n":3}"#][..]),
        ("--state delivered", &[r#"{"n":1}"#]),
        ("--state dropped --binding all/out", &[r#"{"n":2}"#]),
        ("--state queued", &[r#"{"m":3}"#]),
        ("--where .n>2", &[r#"{"n":3}"#]),
    ] {
        assert_eq!(
            column(&env, selection, "payload").await,
            payloads,
            "{selection}"
        );
    }
}

#[tokio::test]
async fn an_export_has_decoded_payloads_and_only_the_matching_parts_of_a_list() {
    let env = with_steps("decode: cbor, split: '.[]'").await;
    let list = [vec![0x82], cbor_of_customer(1), cbor_of_customer(2)].concat();
    env.publish([RawPublish::new("t", list)]).await;
    env.until("both parts are delivered", |it| it.delivered == 2)
        .await;

    let whole = r#"[{"customer":1},{"customer":2}]"#;
    assert_eq!(column(&env, "t", "payload").await, [whole]);
    assert_eq!(
        column(&env, "t --columns {customer}", "customer").await,
        [1, 2]
    );
    let part = column(
        &env,
        "--where .customer==2 --columns {customer}",
        "customer",
    )
    .await;
    assert_eq!(part, [2]);
    let part = column(&env, "--where .customer==2", "payload").await;
    assert_eq!(part, [r#"{"customer":2}"#]);
}

#[tokio::test]
async fn i41_an_export_that_lacks_rows_is_no_success() {
    let env = with_steps("").await;
    env.publish([r#"{"v":1}"#, "{broken"].map(|it| RawPublish::new("t", it)))
        .await;
    env.drained(2).await;

    let said = env.ask("find t --export csv --columns {v}").await;
    assert_eq!(cells(&said.out), [["topic", "v"], ["t", "1"]]);
    assert_says(&said.all(), &["exit 1", "columns_failed 1", "not JSON"]);
    let said = env.ask("find t --export csv --where .v==1").await;
    assert_says(&said.all(), &["exit 1", "expression_failed 1"]);
    assert_says(
        &env.ask("find u --export csv").await.all(),
        &["exit 1", "no such message"],
    );
    assert_eq!(env.ask("find t --export csv --columns {").await.code, 2);

    let (admin, path) = (env.admin(), "/messages/export?columns=%7Bv%7D");
    let cut_off = admin
        .try_ask_within(Duration::from_secs(30), "GET", path, "")
        .await;
    assert!(cut_off.is_err(), "{cut_off:?}");
    let allowed = admin
        .ask("GET", &format!("{path}&allow_incomplete=true"), "")
        .await;
    let job = admin
        .get(&format!("/jobs/{}", allowed.header("bridge-job").unwrap()))
        .await;
    assert_eq!(
        (allowed.body.lines().count(), &job["state"]),
        (1, &json!("incomplete"))
    );
}

#[tokio::test]
async fn i41_without_an_archive_an_export_has_the_waiting_messages_and_names_the_others() {
    let mut env = Fixture::builder(|config| config)
        .to(Mosquitto::builder())
        .await;
    env.publish([RawPublish::new("t", "delivered")]).await;
    env.drained(1).await;
    env.run("bindings pause all/out").await;
    env.publish([RawPublish::new("t", "waiting")]).await;
    env.queued(1).await;

    let running = env.ask("find t --export jsonl").await;
    env.bridge.stop().await;
    let stopped = env.ask("find t --export jsonl").await;

    for said in [running, stopped] {
        assert_eq!(said.json()["payload"], "waiting");
        assert_says(&said.all(), &["exit 1", "not_archived 1", "no archive"]);
    }
}

#[tokio::test]
async fn an_export_has_the_waiting_parts_of_an_erased_list_and_names_the_erased_ones() {
    let env = with_steps("split: '.[]'").await;
    let list = |first: u32| {
        RawPublish::new(
            "t",
            json!([{ "customer": first }, { "customer": 42 }]).to_string(),
        )
    };
    env.publish([list(1)]).await;
    env.drained(2).await;
    env.run("bindings pause all/out").await;
    env.publish([list(2)]).await;
    env.queued(2).await;
    env.run("delete --where .customer==42 --yes").await;

    let said = env.ask("find t --export jsonl --columns {customer}").await;

    assert_eq!(said.json()["customer"], 2);
    assert_says(
        &said.all(),
        &[
            "exit 0",
            "a delete has erased the originals of some messages (2)",
        ],
    );
}

#[tokio::test]
async fn an_export_finds_each_original_once_by_what_only_the_trail_knows() {
    let config = |config: TestConfig| {
        config
            .top(ARCHIVE)
            .binding("topic: 'bad/{topic}'")
            .binding(SHORT_DEFERRAL)
    };
    let mut env = Fixture::builder(config).start_denying().await;
    env.refused(&["t"]).await;
    env.ask("dead-letters redrive --all --yes --wait 20s").await;
    env.until("it is refused again", |it| {
        it.dead_letters == 1 && it.is_drained()
    })
    .await;
    env.destination.reload(GRANTING).await;
    env.run("dead-letters redrive --all --yes --wait 20s").await;

    for selection in ["t", "bad/t", "--state delivered"] {
        assert_eq!(
            column(&env, selection, "payload").await,
            ["21.5"],
            "{selection}"
        );
    }
    env.bridge.stop().await;
    let folder = env.installation.data_dir();
    for (route, rows) in [("all", 1), ("other", 0)] {
        let words = [
            "find",
            "--route",
            route,
            "--export",
            "jsonl",
            "--data-dir",
            folder.to_str().unwrap(),
        ];
        let said = run(&words, &[], b"").await;
        assert_eq!(said.out.lines().count(), rows, "{}", said.all());
    }
}

/// The route `all` has an archive, and two bindings that split differently. `off` has none.
async fn with_two_routes() -> Fixture {
    let builder = BridgeBuilder::from_yaml(&format!(
        "{ARCHIVE}
sessions:
  plant: {{ url: '{SOURCE}', client_id: bridge }}
  cloud: {{ url: '{DESTINATION}', client_id: bridge }}
routes:
  all:
    from: {{ session: plant, topics: ['kept/#'] }}
    delivery: outbox
    bindings:
      out: {{ session: cloud, steps: [split: '.[]'] }}
      high: {{ session: cloud, steps: [split: '.[] | select(.v > 1)'] }}
  off:
    from: {{ session: plant, topics: ['off/#'] }}
    delivery: outbox
    archive: off
    steps: [transform: '{{kwh}}']
    bindings: {{ out: {{ session: cloud }} }}
"
    ));
    builder.to(Mosquitto::builder()).await
}

/// Waits until a metric has this sum over all bindings.
async fn until_metric(env: &Fixture, name: &str, sum: u64) {
    let has_sum = async || (env.metrics().await.whole(name, &[]) == Some(sum)).then_some(());
    wait_for(name, TIMEOUT, has_sum).await;
}

#[tokio::test]
async fn a_part_that_two_bindings_make_is_one_row() {
    let env = with_two_routes().await;
    env.publish([RawPublish::new("kept/1", r#"[{"v":1},{"v":2},{"v":2}]"#)])
        .await;
    until_metric(&env, "bridge_delivered_total", 5).await;

    assert_eq!(column(&env, "kept/1 --columns {v}", "v").await, [1, 2, 2]);
}

#[tokio::test]
async fn i41_an_export_of_columns_is_no_success_if_a_split_fails() {
    let env = with_steps("split: '.[]', split: '.r[]'").await;
    env.publish([RawPublish::new(
        "t",
        r#"[{"r":[{"v":1}]},{"r":null,"v":2}]"#,
    )])
    .await;
    env.until("it has failed", |it| it.dead_letters == 1).await;

    let said = env.ask("find t --export jsonl --columns {v}").await;

    assert_eq!(said.json()["v"], 1);
    assert_says(&said.all(), &["exit 1", "split_failed 1"]);
}

#[tokio::test]
async fn i41_a_delete_does_not_excuse_the_payloads_of_a_route_without_an_archive() {
    let env = with_two_routes().await;
    let publish = |topic| {
        RawPublish::new(
            topic,
            if topic == "off/1" {
                "{}"
            } else {
                r#"[{"v":2}]"#
            },
        )
    };
    env.publish(["kept/1", "off/1", "kept/2"].map(publish))
        .await;
    until_metric(&env, "bridge_delivered_total", 5).await;
    env.run("delete kept/1 --yes").await;

    let said = env.ask("find # --export csv").await;

    assert_says(
        &said.all(),
        &["exit 1", "not_archived 1", "originals of some messages (1)"],
    );
}

#[tokio::test]
async fn an_export_by_content_names_the_changed_messages_whose_originals_it_cannot_search() {
    let env = with_two_routes().await;
    env.run("bindings pause off/out").await;
    env.publish([RawPublish::new("off/1", r#"{"customer":42,"kwh":5}"#)])
        .await;
    until_metric(&env, "bridge_queue_depth", 1).await;

    let said = env
        .ask("find off/1 --where .customer==42 --export csv")
        .await;

    assert_says(&said.all(), &["only what they contain now was searched"]);
}
