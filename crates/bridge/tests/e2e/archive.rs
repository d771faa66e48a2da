//! The archive: a search by content, and what it says about the messages that it cannot read.

mod delete;
mod export;
mod forgery;
mod resend;
mod resend_preview;
mod selection;

use std::fs;

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{Mosquitto, RawProperty, RawPublish, TestConfig};
use serde_json::Value;

use crate::fixture::{CommandOutput, Fixture, assert_says};

const ARCHIVE: &str = "archive: { keep: 24h }";

/// `{"customer": number}` in CBOR (RFC 8949), for a number below 24.
fn cbor_of_customer(number: u8) -> Vec<u8> {
    [&[0xa1, 0x68], b"customer".as_slice(), &[number]].concat()
}

fn order(number: u32, temp: u32) -> RawPublish {
    RawPublish::new(
        "orders/new",
        format!(r#"{{"order":{number},"temp":{temp}}}"#),
    )
}

/// A route that drops cold orders, and renames the field of the others.
fn renaming(config: TestConfig) -> TestConfig {
    let config = config
        .topics(&["orders/#"])
        .except(&["orders/test"])
        .top(ARCHIVE);
    config.route("steps: [{ filter: '.temp > 80' }, { transform: '{nr: (.order + 1000000)}' }]")
}

async fn an_order_is_found_by_its_text_with_nothing_declared_whatever_became_of_it(
    deployment: Deployment,
) {
    let mut env = Fixture::start_in(deployment, renaming).await;
    let unrouted = RawPublish::new("orders/test", "order 4713");
    let header = RawProperty::user("customer", "Müller-AG");
    env.publish([unrouted, order(4711, 90), order(4712, 20).with(header)])
        .await;
    env.drained(1).await;
    env.destination.stop().await;
    env.publish([order(4714, 90)]).await;
    env.queued(1).await;

    let found = env.run("find --text 4711").await;
    assert_says(
        &found,
        &[
            r#"received: {"order":4711,"temp":90}"#,
            "all/out to orders/new: delivered",
        ],
    );
    assert!(!found.contains("\"order\":4712"), "{found}");
    assert_says(&env.run("find --text 4712").await, &["dropped", "filter"]);
    assert_says(&env.run("find --text müller-ag").await, &["\"order\":4712"]);
    assert_says(
        &env.run("find --text 4713").await,
        &["order 4713", "dropped on arrival"],
    );
    assert_says(
        &env.run("find --where .order==4714").await,
        &["\"order\":4714", "queued"],
    );
    // Only the result of the steps has this text.
    assert_says(&env.run("find --text 1004714").await, &["queued"]);
    assert_says(&env.run("status").await, &["archive"]);
    assert_says(&env.run("actions").await, &["search"]);

    let nothing = env.ask("find --text 9999").await;
    assert_eq!(nothing.code, 1, "{}", nothing.all());
    assert_says(
        &nothing.out,
        &[
            "among 4 archived messages",
            "it goes back to",
            "the queues and the dead letters",
        ],
    );
    let wrong = env.ask_with("find --where", ".order ==").await;
    assert_eq!(wrong.code, 2, "{}", wrong.all());

    // The rest reads the data folder.
    if deployment == Deployment::Replicas {
        return;
    }
    env.bridge.stop().await;
    assert_says(
        &env.run("find --text 4711").await,
        &["\"order\":4711", "delivered"],
    );
}
in_both_deployments!(gate_single: an_order_is_found_by_its_text_with_nothing_declared_whatever_became_of_it);

async fn trail_key_reads_the_payload_before_a_transform_renames_its_field(deployment: Deployment) {
    let env = Fixture::start_in(deployment, |config| {
        renaming(config).route("trail_key: .order")
    })
    .await;
    env.publish([order(4711, 90)]).await;
    env.drained(1).await;
    assert_says(&env.run("find --key 4711").await, &["delivered"]);
}
in_both_deployments!(gate_single: trail_key_reads_the_payload_before_a_transform_renames_its_field);

async fn without_an_archive_a_search_and_a_resend_say_so(deployment: Deployment) {
    let env = Fixture::start_in(deployment, |config| config).await;
    env.publish([order(4711, 90)]).await;
    env.drained(1).await;
    let found = env.ask("find --text 4711").await;
    assert_says(
        &found.all(),
        &[
            "exit 1",
            "the search is not complete",
            "there is no archive",
        ],
    );
    let resent = env.ask("resend --binding out --all --yes").await;
    assert_ne!(resent.code, 0);
    assert_says(&resent.err, &["archive: { keep: 24h }"]);
}
in_both_deployments!(gate_single: without_an_archive_a_search_and_a_resend_say_so);

#[tokio::test]
async fn a_damaged_block_costs_that_block_and_is_reported() {
    let mut env = Fixture::start(|config| config.top(ARCHIVE)).await;
    for number in 0..3 {
        env.publish([RawPublish::new("t", format!("order-{number}"))])
            .await;
        env.drained(number + 1).await;
        // A search ends the block.
        env.run("find --text order").await;
    }
    env.bridge.stop().await;
    let files = fs::read_dir(env.installation.data_dir().join("archive")).unwrap();
    let damaged = files.filter_map(|file| {
        let path = file.unwrap().path();
        let mut bytes = fs::read(&path).ok()?;
        // Such a short payload is not compressed.
        let at = bytes.windows(7).position(|it| it == b"order-1")?;
        bytes[at] ^= 0xFF;
        fs::write(path, bytes).ok()
    });
    assert_eq!(damaged.count(), 1);
    env.bridge.start_again().await;

    let found = env.run("find --text order").await;
    assert_says(&found, &["order-0", "order-2", "damaged"]);
    let resent = env.ask("resend --binding out --all --yes --json").await;
    assert_says(&resent.all(), &["damaged"]);
    assert_eq!(
        resent.json()["outcomes"]["delivered"],
        2,
        "{}",
        resent.all()
    );
}

async fn a_viewer_cannot_search_payloads_and_sees_none_in_a_job(deployment: Deployment) {
    let builder = Fixture::builder(|config| config.top(ARCHIVE));
    let builder =
        builder.with_admin_fields("tokens: { desk: { role: viewer, token_file: token } }");
    let env = builder.deployed(deployment).to(Mosquitto::builder()).await;
    // The socket in the data folder has all rights.
    let as_owner = async |words| {
        let said = CommandOutput::of(env.command_with_file(words).spawn().unwrap()).await;
        assert_eq!(said.code, 0, "{}", said.all());
        said.all()
    };
    env.publish([RawPublish::new("t", "secret-4711")]).await;
    env.drained(1).await;
    let dry_run = as_owner("resend --binding out --text secret --dry-run").await;
    assert_says(&dry_run, &["secret-4711"]);

    let viewer = env.admin();
    for path in [
        "/messages?text=secret",
        "/messages?where=true",
        "/dead-letters?text=secret",
        "/dead-letters/total?key=4711",
        "/dead-letters/groups?where=true",
    ] {
        assert_eq!(viewer.ask("GET", path, "").await.status, 403, "{path}");
    }
    let topics = env.ask("find --text t").await.all();
    assert_says(&topics, &["delivered", "only topics were searched"]);
    assert!(!topics.contains("secret"), "{topics}");
    as_owner("dead-letters list --text secret").await;
    for path in ["/jobs", "/actions", "/messages"] {
        let answer: Value = viewer.get(path).await;
        assert_ne!(answer["items"], Value::Array(Vec::new()), "{path}");
        assert!(!answer.to_string().contains("secret"), "{answer}");
    }
}
in_both_deployments!(gate_single: a_viewer_cannot_search_payloads_and_sees_none_in_a_job);
