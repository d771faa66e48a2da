//! `delete`: afterwards no file of the journal or of the archive has the payloads. The tests read
//! these files by themselves.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Instant;

use bridge_core::{Clock as _, SystemClock};
use bridge_testkit::{
    BindingLedger, MessageCollector, Mosquitto, RawClient, RawPublish, trickle, wait_for,
};
use serde_json::{Value, json};
use tokio::sync::oneshot;

use super::cbor_of_customer;
use crate::fixture::{
    BridgeBuilder, CommandOutput, DESTINATION, Fixture, SOURCE, TIMEOUT, assert_says, stdout_of,
};

const CUSTOMERS: u64 = 100;
const ERASED: u64 = 42;
/// How many orders the gate and the long suite have.
const FEW: u64 = 3_000;
const MANY: u64 = 1_000_000;
/// So many orders are published before the test waits for the bridge.
const BATCH_SIZE: u64 = 5_000;

/// The text that only the orders of this customer have.
fn name(customer: u64) -> String {
    format!("person-{customer}-name")
}

fn payload(order: u64) -> String {
    let (customer, total) = (order % CUSTOMERS, order * 7_919 % 10_000);
    let name = name(customer);
    format!(r#"{{"order":{order},"customer":{customer},"name":"{name}","total":{total}}}"#)
}

/// Orders go through `steps` to the binding `all/out`. Other traffic shares its journal and its archive.
async fn shop(steps: &str) -> Fixture {
    let builder = BridgeBuilder::from_yaml(&format!(
        "archive: {{ keep: 24h }}
sessions:
  plant: {{ url: '{SOURCE}', client_id: bridge }}
  cloud: {{ url: '{DESTINATION}', client_id: bridge }}
routes:
  all:
    from: {{ session: plant, topics: [orders] }}
    delivery: outbox
    steps: [{steps}]
    bindings: {{ out: {{ session: cloud, queue: {{ max_entries: 2000000 }} }} }}
  live:
    from: {{ session: plant, topics: ['t/#'] }}
    delivery: outbox
    bindings: {{ out: {{ session: cloud }} }}
"
    ));
    builder.to(Mosquitto::builder()).await
}

async fn publish_orders(env: &Fixture, orders: Range<u64>) {
    for first in orders.clone().step_by(BATCH_SIZE.try_into().unwrap()) {
        let batch = first..orders.end.min(first + BATCH_SIZE);
        let end = batch.end;
        env.publish(batch.map(|order| RawPublish::new("orders", payload(order))))
            .await;
        env.until("all have arrived", |it| it.received == end).await;
    }
}

fn files_below(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(path) else {
        return vec![path.to_owned()];
    };
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.flat_map(|path| files_below(&path)).collect()
}

/// Whether a file in a part of the data folder has `text`, as it is or in a frame of Zstandard.
fn has(env: &Fixture, part: &str, text: &str) -> bool {
    let is_in = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains(text);
    let is_in_frame = |rest: &[u8]| {
        let mut bytes = Vec::with_capacity(4 << 20);
        let frame = &rest[..zstd_safe::find_frame_compressed_size(rest).unwrap_or(0)];
        zstd_safe::decompress(&mut bytes, frame).is_ok() && is_in(&bytes)
    };
    let mut files = files_below(&env.installation.data_dir().join(part)).into_iter();
    files.any(|path| {
        // The bridge may have deleted the file since it was listed.
        let bytes = fs::read(path).unwrap_or_default();
        let rests = (0..bytes.len()).map(|at| &bytes[at..]);
        let mut frames = rests.filter(|rest| matches!(rest, [0x28, 0xb5, 0x2f, 0xfd, ..]));
        is_in(&bytes) || frames.any(is_in_frame)
    })
}

/// Whether the journal and the archive have the text.
fn places(env: &Fixture, text: &str) -> [bool; 2] {
    ["journal", "archive"].map(|part| has(env, part, text))
}

/// Runs `delete`, and returns the counts of its job.
async fn delete(env: &Fixture, words: &str) -> Value {
    let words = format!("delete {words} --json");
    let said = CommandOutput::of(env.command_with_file(&words).spawn().unwrap()).await;
    assert_eq!(said.code, 0, "{}", said.all());
    said.json()["deleted"].clone()
}

/// Runs `delete` as a job that may take longer than a command of a test may. Returns its counts and
/// its report.
async fn delete_many(env: &Fixture, words: &str) -> (Value, String) {
    let job = env.json(&format!("delete {words} --detach")).await;
    let show = format!("jobs show {}", job["id"].as_str().unwrap());
    let job = wait_for("the end of the job", 60 * TIMEOUT, async || {
        Some(env.json(&show).await).filter(|job| job["state"] != "running")
    });
    let deleted = job.await["deleted"].clone();
    (deleted, env.run(&show).await)
}

fn counts(waiting: u64, dead_letters: u64, archived: u64) -> Value {
    json!({ "waiting": waiting, "dead_letters": dead_letters, "archived": archived, "with_other_data": 0 })
}

/// Resumes the binding. Exactly the orders of the other customers arrive, in their order.
async fn assert_the_others_arrive(env: &Fixture, orders: Range<u64>, sent: impl Fn(u64) -> String) {
    let client = RawClient::connect(env.destination.port(), "shop").await;
    let mut client = client.unwrap();
    client.subscribe(&[("orders", 1)]).await.unwrap();
    env.run("bindings resume all/out").await;
    for order in orders.filter(|order| order % CUSTOMERS != ERASED) {
        assert_eq!(client.recv(TIMEOUT).await.unwrap().text(), sent(order));
    }
    env.until("none waits", BindingLedger::is_drained).await;
}

/// A tenth of the orders is delivered, and the rest waits.
async fn erase_one_customer(orders: u64) {
    let (env, delivered) = (shop("").await, orders / 10);
    publish_orders(&env, 0..delivered).await;
    env.drained(delivered).await;
    env.run("bindings pause all/out").await;
    publish_orders(&env, delivered..orders).await;
    env.queued(orders - delivered).await;
    let arrived = MessageCollector::start(env.destination.port(), "t/#").await;
    let (stop, stopped) = oneshot::channel();
    let traffic = tokio::spawn(trickle(env.source.port(), stopped));
    arrived.until(1, TIMEOUT).await;

    let (secret, all) = (name(ERASED), orders / CUSTOMERS);
    let expected = counts((orders - delivered) / CUSTOMERS, 0, all);
    let (counted, _) = delete_many(&env, &format!("orders --text {secret} --dry-run")).await;
    assert_eq!(counted, expected);
    assert_eq!(places(&env, &secret), [true, true]);
    let (began, before) = (Instant::now(), arrived.distinct());
    let (_, said) = delete_many(&env, &format!("orders --text {secret} --yes")).await;
    let meanwhile = arrived.distinct() - before;
    println!(
        "{said}after {:?}; {meanwhile} other messages passed",
        began.elapsed()
    );
    assert!(meanwhile > 0 || orders == FEW, "traffic stood still");
    let summary = format!(
        "{} waiting messages, 0 dead letters and {all} archived",
        expected["waiting"]
    );
    assert_says(
        &said,
        &[
            &summary,
            "remains: the trail",
            "remains: the state of steps",
        ],
    );
    stop.send(()).unwrap();
    let published = traffic.await.unwrap();
    arrived.until(published, TIMEOUT).await;
    let tally = arrived.tally();
    assert_eq!((tally.duplicates(), tally.out_of_order()), (0, 0));

    assert_eq!(places(&env, &secret), [false, false]);
    assert_eq!(places(&env, &name(ERASED + 1)), [true, true]);
    assert_says(
        &env.run("actions").await,
        &[&format!("({all} in the archive)")],
    );
    assert_the_others_arrive(&env, delivered..orders, payload).await;
    let (rest, _) = delete_many(&env, "--all --dry-run").await;
    assert_eq!(rest["archived"], orders - all + published);
    stdout_of(&env.installation, "trail verify DATA").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_erased_customer_is_in_no_file_and_all_other_messages_are_untouched() {
    erase_one_customer(FEW).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it has a million messages"]
async fn one_of_100_customers_is_erased_among_a_million_messages_while_traffic_flows() {
    erase_one_customer(MANY).await;
}

#[tokio::test]
async fn after_a_kill_in_the_middle_the_same_delete_finds_the_rest() {
    // Only the archive knows the customer of a waiting message.
    let mut env = shop("transform: '{order, name}'").await;
    let sent = |order| {
        format!(
            r#"{{"order":{order},"name":"{}"}}"#,
            name(order % CUSTOMERS)
        )
    };
    env.run("bindings pause all/out").await;
    publish_orders(&env, 0..FEW).await;
    env.queued(FEW).await;
    let selection = format!("--where .customer=={ERASED}");
    env.run(&format!("delete {selection} --yes --detach")).await;
    env.until_logged("deleted by job", 1).await;
    env.bridge.kill().await;
    env.bridge.start_again().await;

    let rest = delete(&env, &format!("{selection} --yes")).await;
    println!("the second job has deleted {rest}");
    assert_eq!(places(&env, &name(ERASED)), [false, false]);
    assert_the_others_arrive(&env, 0..FEW, sent).await;
    let rest = delete(&env, "--all --dry-run").await;
    assert_eq!(rest, counts(0, 0, FEW - FEW / CUSTOMERS));
}

#[tokio::test]
async fn deleted_dead_letters_are_in_no_file_also_after_redrives_and_without_a_running_bridge() {
    let destination = Mosquitto::builder().config_line("max_packet_size 200");
    let builder = Fixture::builder(|config| config.top("archive: { keep: 24h }"));
    let mut env = builder.with_admin().to(destination).await;
    let large = |topic, customer| RawPublish::new(topic, name(customer).repeat(20));
    let letters = (0..20).map(|_| large("a", 1));
    let others = [large("b", 2), large("c", 3), RawPublish::new("d", name(4))];
    env.publish(letters.chain(others)).await;
    let are_refused = |it: &BindingLedger| it.dead_letters == 22 && it.is_drained();
    env.until("22 are refused", |it| it.delivered == 1 && are_refused(it))
        .await;
    // After the second redrive, a dead letter does not know the id of its original.
    let mut before_refusal = SystemClock::new().wall();
    for _ in 0..2 {
        env.run("bindings pause all/out").await;
        env.run("dead-letters redrive --all --yes").await;
        env.queued(22).await;
        before_refusal = SystemClock::new().wall();
        env.run("bindings resume all/out").await;
        env.until("all are refused again", are_refused).await;
    }

    // For dead letters, a time is the time when they were given up.
    let early = format!("--state dead_letter --until {before_refusal} --yes");
    assert_eq!(delete(&env, &early).await, counts(0, 0, 0));
    assert_eq!(
        delete(&env, "a --state dead_letter --yes").await,
        counts(0, 20, 20)
    );
    assert_eq!(places(&env, &name(1)), [false, false]);
    assert_eq!(
        delete(&env, "b --keep-archive --yes").await,
        counts(0, 1, 0)
    );
    assert_eq!(places(&env, &name(2)), [false, true]);
    // The page deletes like this.
    let all = "--state dead_letter --keep-archive --yes";
    assert_eq!(delete(&env, all).await, counts(0, 1, 0));
    assert_eq!(places(&env, &name(3)), [false, true]);
    // The archive knows no bindings, so this must not select all of it.
    assert_eq!(delete(&env, "--binding out --yes").await, counts(0, 0, 0));
    let delivered = "delete --state delivered --yes";
    assert_eq!(env.ask(delivered).await.code, 2);

    env.destination.stop().await;
    env.publish([RawPublish::new("d", name(4))]).await;
    env.queued(1).await;
    env.bridge.stop().await;
    assert_eq!(places(&env, &name(4)), [true, true]);
    assert_eq!(delete(&env, "d --offline --yes").await, counts(1, 0, 2));
    assert_eq!(places(&env, &name(4)), [false, false]);
    assert_eq!(places(&env, &name(3)), [false, true]);
}

#[tokio::test]
async fn a_delete_names_keep_archive_before_it_asks_and_the_expiry_of_its_record_at_its_end() {
    let env = shop("").await;
    env.publish([RawPublish::new("orders", payload(1))]).await;
    env.until("it is delivered", |it| it.delivered == 1).await;
    let (keeps, expires) = ("--keep-archive keeps them", "expires with `trail.keep`");
    for (option, code, expected) in [
        ("", 2, [true, false]),
        (" --keep-archive", 2, [false, false]),
        (" --yes", 0, [false, true]),
    ] {
        let said = env.ask(&format!("delete orders{option}")).await;
        let all = said.all();
        let found = [keeps, expires].map(|words| all.contains(words));
        assert_eq!((said.code, found), (code, expected), "{all}");
    }
}

#[tokio::test]
async fn a_key_also_deletes_the_copy_at_a_route_that_has_no_keys() {
    let env = shop("").await;
    env.installation.edit(|text| {
        text.replace("topics: ['t/#']", "topics: ['t/#', orders]")
            .replace("steps: []", "trail_key: .customer")
    });
    env.run("reload").await;
    for route in ["all", "live"] {
        env.run(&format!("bindings pause {route}/out")).await;
    }
    publish_orders(&env, 0..CUSTOMERS).await;
    env.queued(CUSTOMERS).await;
    let deleted = delete(&env, &format!("--key {ERASED} --yes")).await;
    assert_eq!(deleted, counts(2, 0, 1));
    assert_eq!(places(&env, &name(ERASED)), [false, false]);
}

#[tokio::test]
async fn a_delete_that_cannot_decide_about_a_message_is_no_success() {
    let mut env = shop("transform: '{order, name}'").await;
    env.destination.stop().await;
    publish_orders(&env, 0..CUSTOMERS).await;
    env.queued(CUSTOMERS).await;
    env.bridge.stop().await;
    fs::remove_dir_all(env.installation.data_dir().join("archive")).unwrap();
    env.bridge.start_again().await;
    env.publish([RawPublish::new("t/1", "no JSON")]).await;
    let is_archived = async || {
        let found = env.ask_with("find --text", "no JSON").await;
        (found.code == 0).then_some(())
    };
    wait_for("the text has arrived", TIMEOUT, is_archived).await;

    for (selection, failure) in [
        ("orders --where .customer==42", "original_missing 100"),
        ("t/1 --where .customer==42", "expression_failed"),
        ("--binding typo", "no such binding"),
    ] {
        let words = format!("delete {selection} --yes");
        let said = env.ask(&words).await;
        assert_says(&said.all(), &["exit 1", failure]);
    }
    let jobs = env.run("jobs show").await;
    assert_eq!(jobs.matches(" incomplete ").count(), 2, "{jobs}");
}

#[tokio::test]
async fn a_delete_names_the_waiting_alarms_that_may_quote_the_customer() {
    let mut env = shop("alarm: { key: .customer, raise: '.customer == 42' }").await;
    env.destination.stop().await;
    env.publish([RawPublish::new("orders", payload(ERASED))])
        .await;
    env.queued(1).await;
    let said = env.run("delete --where .customer==42 --yes").await;
    assert_says(
        &said,
        &["`alarm`, which can quote a message; --text finds those (1)"],
    );
    let by_text = format!("--text {} --yes", name(ERASED));
    assert_eq!(delete(&env, &by_text).await["waiting"], 1);
}

#[tokio::test]
async fn a_time_does_not_delete_the_result_of_a_window_that_has_ended_later() {
    let env = shop("time: .t, aggregate: { every: 1m, value: .v }").await;
    env.run("bindings pause all/out").await;
    let start = SystemClock::new().wall().as_millis() / 60_000 * 60 - 600;
    let reading =
        |after| RawPublish::new("orders", json!({ "t": start + after, "v": 1 }).to_string());
    env.publish([reading(0)]).await;
    let first = wait_for("the first reading", TIMEOUT, async || {
        let found = env.ask("find --where .v==1").await;
        (found.code == 0).then(|| SystemClock::new().wall())
    });
    let until = first.await;
    env.publish([reading(1), reading(60)]).await;
    env.queued(1).await;
    let deleted = delete(&env, &format!("--until {until} --yes")).await;
    assert_eq!(deleted, counts(0, 0, 1));
}

#[tokio::test]
async fn an_original_that_arrives_during_the_count_is_not_missing() {
    let env = shop("transform: '{order, name}'").await;
    env.run("bindings pause all/out").await;
    publish_orders(&env, 0..CUSTOMERS).await;
    let traffic = async {
        loop {
            env.publish([RawPublish::new("orders", payload(1))]).await;
        }
    };
    let deleted = tokio::select! {
        deleted = delete(&env, "--where .customer==42 --yes") => deleted,
        never = traffic => never,
    };
    assert_eq!(deleted, counts(1, 0, 1));
}

#[tokio::test]
async fn i41_a_delete_by_content_reads_the_payloads_that_a_step_decodes() {
    let env = shop("decode: cbor").await;
    let order = |customer| RawPublish::new("orders", cbor_of_customer(customer));
    env.publish([7, 13, 21].map(order)).await;
    env.drained(3).await;

    assert_says(&env.run("find --where .customer==7").await, &["delivered"]);
    for selection in ["--where .customer==7", "--text :13"] {
        let deleted = delete(&env, &format!("{selection} --yes")).await;
        assert_eq!(deleted, counts(0, 0, 1), "{selection}");
    }
    assert_eq!(delete(&env, "--all --dry-run").await, counts(0, 0, 1));
}

#[tokio::test]
async fn i41_a_delete_by_text_that_cannot_read_a_payload_is_no_success() {
    let env = shop("").await;
    env.publish([RawPublish::new("orders", cbor_of_customer(7))])
        .await;
    env.drained(1).await;

    let said = env.ask("delete --text 7 --yes").await;

    assert_says(&said.all(), &["exit 1", "not_text 1", "by their topic"]);
    assert_eq!(delete(&env, "t/# --text 7 --yes").await, counts(0, 0, 0));
}

/// Ten lists wait, each with a reading of 20 customers.
async fn shop_with_lists(steps: &str) -> Fixture {
    let env = shop(steps).await;
    env.run("bindings pause all/out").await;
    let reading = |list: u64, customer: u64| json!({ "customer": customer, "name": name(customer), "order": 20 * list + customer });
    let list =
        |list| json!({ "readings": (0..20).map(|it| reading(list, it)).collect::<Vec<_>>() });
    env.publish((0..10).map(|it| RawPublish::new("orders", list(it).to_string())))
        .await;
    env.queued(200).await;
    env
}

#[tokio::test]
async fn erasing_one_customer_of_a_split_list_leaves_the_readings_of_the_others() {
    // Only the archive knows the customer of a waiting part.
    for selection in ["--where .customer==7", "--text person-7-name"] {
        let env = shop_with_lists("split: '.readings[]', transform: .order").await;
        let counted = env.run(&format!("delete {selection} --dry-run")).await;
        let count =
            "10 waiting messages, 0 dead letters and 10 archived messages (10 of them with data";
        assert_says(&counted, &[count, "the archive loses each list as a whole"]);

        env.run(&format!("delete {selection} --yes")).await;

        assert_eq!(places(&env, &name(7)), [false, false]);
        let mut receiver = env.subscriber().await;
        env.run("bindings resume all/out").await;
        for order in (0..200).filter(|order| order % 20 != 7) {
            assert_eq!(
                receiver.recv(TIMEOUT).await.unwrap().text(),
                order.to_string()
            );
        }
    }
}

#[tokio::test]
async fn a_second_customer_is_erased_from_the_parts_of_lists_that_the_archive_has_lost() {
    let env = shop_with_lists("split: '.readings[]'").await;
    env.run("delete --where .customer==7 --yes").await;

    let said = env.run("delete --where .customer==8 --yes").await;

    assert_says(
        &said,
        &["10 waiting messages", "only the parts were searched"],
    );
    env.queued(180).await;
}

#[tokio::test]
async fn the_count_says_if_a_selection_for_whole_lists_takes_other_customers_along() {
    let env = shop_with_lists("split: '.readings[]'").await;

    let said = env
        .run("delete --where any(.readings[];.customer==7) --dry-run")
        .await;

    assert_says(
        &said,
        &[
            "200 waiting messages",
            "true for a part, and not for its list",
        ],
    );
}

const TWO_CUSTOMERS: &str =
    r#"{"site":5,"readings":[{"customer":42,"kwh":1.5},{"customer":7,"kwh":"n/a"}]}"#;

#[tokio::test]
async fn i41_a_delete_is_no_success_if_it_cannot_reach_a_customer_in_a_list() {
    for (steps, condition, failure) in [
        ("", ".customer==42", "matches_item"),
        (
            "split: '.readings[] | {kwh}'",
            ".customer==42",
            "matches_item",
        ),
        (
            "split: '.readings[] | {id: .customer, kwh: (.kwh | tonumber)}'",
            ".id==42",
            "expression_failed",
        ),
        (
            "split: '.readings[]'",
            "(.kwh//0|tonumber)==9",
            "expression_failed",
        ),
        // It fails on each part, and is false for the list.
        (
            "split: '.readings[]'",
            "(.customer//[]|.[0])==9",
            "expression_failed",
        ),
    ] {
        let env = shop(steps).await;
        env.publish([RawPublish::new("orders", TWO_CUSTOMERS)])
            .await;
        env.until("it has settled", |it| it.received > 0 && it.is_drained())
            .await;

        let said = env.ask(&format!("delete --where {condition} --yes")).await;

        assert_says(&said.all(), &["exit 1", failure]);
        env.ask("delete --where any(..|objects;.customer==42) --yes")
            .await;
        assert_eq!(places(&env, "n/a"), [false, false], "{steps}");
    }
}

#[tokio::test]
async fn i41_a_delete_is_no_success_if_it_cannot_reach_a_customer_in_an_object() {
    let env = shop("split: '.readings[] | {kwh}'").await;
    let readings = r#"{"readings":{"a":{"customer":42,"kwh":1},"b":{"customer":7,"kwh":2}}}"#;
    env.publish([RawPublish::new("orders", readings)]).await;
    env.drained(2).await;

    let said = env.ask("delete --where .customer==42 --yes").await;

    assert_says(&said.all(), &["exit 1", "matches_item"]);
}

#[tokio::test]
async fn the_count_names_a_list_that_goes_for_one_of_its_parts() {
    let part = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&part, "42").unwrap();
    for (split, selection) in [
        (
            ".readings[] | select(.customer == 42)",
            "--where .customer==42".to_owned(),
        ),
        (
            ".readings[].customer",
            format!("--payload-file {}", part.path().display()),
        ),
    ] {
        let env = shop(&format!("split: '{split}'")).await;
        env.run("bindings pause all/out").await;
        env.publish([RawPublish::new("orders", TWO_CUSTOMERS)])
            .await;
        env.until("it waits", |it| it.queued > 0).await;

        let counted = delete(&env, &format!("{selection} --dry-run")).await;

        assert_eq!(
            counted,
            json!({ "waiting": 1, "dead_letters": 0, "archived": 1, "with_other_data": 1 }),
            "{split}"
        );
    }
}

#[tokio::test]
async fn the_count_names_each_waiting_message_that_may_be_of_another_customer() {
    let whole_list = ("topics: ['t/#']", "topics: ['t/#', orders]");
    for (steps, edit, selection, waiting, with_other_data) in [
        // The steps make both parts equal.
        (
            "split: '.readings[]', transform: '1'",
            None,
            "--where .customer==42",
            2,
            3,
        ),
        // The text is also outside the parts, so it may name the owner of all.
        ("split: '.readings[]'", None, "--text 5", 2, 2),
        // Another route has the whole list.
        (
            "split: '.readings[]'",
            Some(whole_list),
            "--where .customer==42",
            2,
            2,
        ),
    ] {
        let env = shop(steps).await;
        if let Some((from, to)) = edit {
            env.replace(from, to);
            env.run("reload").await;
        }
        for route in ["all", "live"] {
            env.run(&format!("bindings pause {route}/out")).await;
        }
        env.publish([RawPublish::new("orders", TWO_CUSTOMERS)])
            .await;
        env.queued(2).await;

        let counted = delete(&env, &format!("{selection} --dry-run")).await;

        let counted = [&counted["waiting"], &counted["with_other_data"]];
        assert_eq!(counted, [waiting, with_other_data], "{steps}, {selection}");
    }
}
