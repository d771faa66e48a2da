//! The archive: a search by content, and what it says about the messages that it cannot read.

mod delete;
mod resend;
mod resend_preview;
mod selection;

use std::fs;

use bridge_testkit::{Installation, Mosquitto, PortLease, RawProperty, RawPublish, TestConfig};
use serde_json::Value;

use crate::admin::api::{Admin, put_token};
use crate::admin::site::{Said, run};
use crate::fixture::{BRIDGE, Line, publish, until_drained};

const ARCHIVE: &str = "archive: { keep: 24h }";

/// Runs a command through the socket in the data folder.
pub(crate) async fn command(installation: &Installation, args: &[&str]) -> Said {
    let config = installation.config_path();
    run(args, &[("BRIDGE_CONFIG", config.to_str().unwrap())], b"").await
}

/// The output of a command that has to succeed. `words` has no argument with a space.
pub(crate) async fn output(installation: &Installation, words: &str) -> String {
    let said = command(installation, &words.split(' ').collect::<Vec<_>>()).await;
    assert_eq!(said.code, 0, "{words}: {}", said.all());
    said.all()
}

#[track_caller]
pub(crate) fn assert_says(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in:\n{text}");
    }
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

#[tokio::test]
async fn an_order_is_found_by_its_text_with_nothing_declared_whatever_became_of_it() {
    let mut line = Line::start(renaming).await;
    let unrouted = RawPublish::new("orders/test", "order 4713");
    let header = RawProperty::user("customer", "Müller-AG");
    line.publish([unrouted, order(4711, 90), order(4712, 20).with(header)])
        .await;
    line.drained(1).await;
    line.destination.stop().await;
    line.publish([order(4714, 90)]).await;
    line.queued(1).await;

    let place = &line.installation;
    let found = output(place, "find --text 4711").await;
    assert_says(
        &found,
        &[
            r#"received: {"order":4711,"temp":90}"#,
            "all/out to orders/new: delivered",
        ],
    );
    assert!(!found.contains("\"order\":4712"), "{found}");
    assert_says(
        &output(place, "find --text 4712").await,
        &["dropped", "filter"],
    );
    assert_says(
        &output(place, "find --text müller-ag").await,
        &["\"order\":4712"],
    );
    assert_says(
        &output(place, "find --text 4713").await,
        &["order 4713", "dropped on arrival"],
    );
    assert_says(
        &output(place, "find --where .order==4714").await,
        &["\"order\":4714", "queued"],
    );
    // Only the result of the steps has this text.
    assert_says(&output(place, "find --text 1004714").await, &["queued"]);
    assert_says(&output(place, "status").await, &["archive"]);
    assert_says(&output(place, "actions").await, &["search"]);

    let nothing = command(place, &["find", "--text", "9999"]).await;
    assert_eq!(nothing.code, 1, "{}", nothing.all());
    assert_says(
        &nothing.out,
        &[
            "among 4 archived messages",
            "it goes back to",
            "the queues and the dead letters",
        ],
    );
    let wrong = command(place, &["find", "--where", ".order =="]).await;
    assert_eq!(wrong.code, 2, "{}", wrong.all());

    line.bridge.sigterm();
    line.bridge.wait().await;
    assert_says(
        &output(place, "find --text 4711").await,
        &["\"order\":4711", "delivered"],
    );
}

#[tokio::test]
async fn trail_key_reads_the_payload_before_a_transform_renames_its_field() {
    let line = Line::start(|config| renaming(config).route("trail_key: .order")).await;
    line.publish([order(4711, 90)]).await;
    line.drained(1).await;
    assert_says(
        &output(&line.installation, "find --key 4711").await,
        &["delivered"],
    );
}

#[tokio::test]
async fn without_an_archive_a_search_and_a_resend_say_so() {
    let line = Line::start(|config| config).await;
    line.publish([order(4711, 90)]).await;
    line.drained(1).await;
    let found = command(&line.installation, &["find", "--text", "4711"]).await;
    assert_says(
        &found.all(),
        &[
            "exit 1",
            "the search is not complete",
            "there is no archive",
        ],
    );
    let resent = command(
        &line.installation,
        &["resend", "--binding", "out", "--all", "--yes"],
    )
    .await;
    assert_ne!(resent.code, 0);
    assert_says(&resent.err, &["archive: { keep: 24h }"]);
}

#[tokio::test]
async fn a_damaged_block_costs_that_block_and_is_reported() {
    let mut line = Line::start(|config| config.top(ARCHIVE)).await;
    for number in 0..3 {
        line.publish([RawPublish::new("t", format!("order-{number}"))])
            .await;
        line.drained(number + 1).await;
        // A search ends the block.
        output(&line.installation, "find --text order").await;
    }
    line.bridge.sigterm();
    line.bridge.wait().await;
    let files = fs::read_dir(line.installation.data_dir().join("archive")).unwrap();
    let damaged = files.filter_map(|file| {
        let path = file.unwrap().path();
        let mut bytes = fs::read(&path).ok()?;
        // Such a short payload is not compressed.
        let at = bytes.windows(7).position(|it| it == b"order-1")?;
        bytes[at] ^= 0xFF;
        fs::write(path, bytes).ok()
    });
    assert_eq!(damaged.count(), 1);
    line.bridge.relaunch();
    line.bridge.ready().await;

    let found = output(&line.installation, "find --text order").await;
    assert_says(&found, &["order-0", "order-2", "damaged"]);
    let resent = command(
        &line.installation,
        &["resend", "--binding", "out", "--all", "--yes", "--json"],
    )
    .await;
    assert_says(&resent.all(), &["damaged"]);
    assert_eq!(
        resent.json()["outcomes"]["delivered"],
        2,
        "{}",
        resent.all()
    );
}

#[tokio::test]
async fn a_viewer_cannot_search_payloads_and_sees_none_in_a_job() {
    let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let port = PortLease::take();
    let config = TestConfig::between(source.url(), destination.url()).top(ARCHIVE).top(format!(
        "admin: {{ listen: '127.0.0.1:{}', tokens: {{ desk: {{ role: viewer, token_file: token }} }} }}",
        port.port()
    ));
    let installation = Installation::new(&config);
    put_token(&installation);
    let bridge = installation.bridge(BRIDGE).start().await;
    publish(source.port(), [RawPublish::new("t", "secret-4711")]).await;
    until_drained(&bridge, 1).await;
    let dry_run = output(
        &installation,
        "resend --binding out --text secret --dry-run",
    )
    .await;
    assert_says(&dry_run, &["secret-4711"]);

    let viewer = Admin(port.port());
    for path in [
        "/messages?text=secret",
        "/messages?where=true",
        "/dead-letters?text=secret",
        "/dead-letters/total?key=4711",
        "/dead-letters/groups?where=true",
    ] {
        assert_eq!(viewer.ask("GET", path, "").await.status, 403, "{path}");
    }
    let topics = format!(
        "find --text t --url http://127.0.0.1:{} --token-file {}",
        port.port(),
        installation.config_path().with_file_name("token").display()
    );
    let topics = run(&topics.split(' ').collect::<Vec<_>>(), &[], b"")
        .await
        .all();
    assert_says(&topics, &["delivered", "only topics were searched"]);
    assert!(!topics.contains("secret"), "{topics}");
    output(&installation, "dead-letters list --text secret").await;
    for path in ["/jobs", "/actions", "/messages"] {
        let answer: Value = viewer.get(path).await;
        assert_ne!(answer["items"], Value::Array(Vec::new()), "{path}");
        assert!(!answer.to_string().contains("secret"), "{answer}");
    }
}
