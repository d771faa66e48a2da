//! The archive in a database that replicas share.

use bridge_testkit::{MessageCollector, RawPublish, wait_for};

use crate::replicas::group::{Group, Reading, TIMEOUT};

async fn with_archive() -> Group {
    let mut group = Group::prepare(Reading::Shared).await;
    group.top = "archive: { keep: 24h }";
    group.add().await;
    group.add().await;
    group
}

/// The payloads of the originals that a replica finds, once it says that the search is complete.
async fn originals(group: &Group, replica: usize, text: &str) -> Option<Vec<String>> {
    let (mut found, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = group
            .ask(replica, "GET", &format!("messages?text={text}{cursor}"), "")
            .await;
        if !page["gaps"].as_array().unwrap().is_empty() {
            return None;
        }
        let originals = page["originals"].as_array().into_iter().flatten();
        found.extend(originals.map(|it| it["payload_text"].as_str().unwrap().to_owned()));
        let Some(next) = page["next"].as_str() else {
            found.sort();
            return Some(found);
        };
        cursor = format!("&cursor={next}");
    }
}

#[tokio::test]
async fn i30_every_replica_finds_the_same_originals() {
    let group = with_archive().await;
    let payloads = (10..90)
        .map(|number| format!("order {number}"))
        .collect::<Vec<_>>();
    let arrived = MessageCollector::start(group.destination.port(), "t/#").await;
    group
        .publish(
            payloads
                .iter()
                .map(|it| RawPublish::new("t/orders", it.clone())),
        )
        .await;
    // Each replica gets one of these after its orders.
    group.publish_numbers(0..2).await;
    arrived.until(2, TIMEOUT).await;
    for replica in 0..2 {
        let found = wait_for("a complete answer", TIMEOUT, async || {
            originals(&group, replica, "order").await
        });
        assert_eq!(found.await, payloads);
    }
}

#[tokio::test]
async fn after_a_delete_at_one_replica_no_row_has_the_payloads() {
    let group = with_archive().await;
    group.ask(0, "POST", "bindings/all/out/pause", "{}").await;
    group.ask(1, "POST", "bindings/all/out/pause", "{}").await;
    // The members of the group take turns, so each gets both.
    let payloads = ["secret", "secret", "public", "public"].repeat(10);
    let messages = payloads.iter().map(|it| RawPublish::new("t/orders", *it));
    group.publish(messages).await;
    group.until_stored(40).await;
    let rows = async |text| {
        let query = format!("SELECT count(*) FROM bridge_message WHERE payload = '{text}'");
        group.database.sql(&query).await.trim().to_owned()
    };
    let request = r#"{"filter": {"text": "secret"}}"#;
    let job = group.ask(0, "POST", "messages/delete", request).await;
    let path = format!("jobs/{}", job["id"].as_str().unwrap());
    let job = wait_for("the end of the job", TIMEOUT, async || {
        let job = group.ask(0, "GET", &path, "").await;
        (job["state"] != "running").then_some(job)
    });
    let job = job.await;
    assert_eq!(job["state"], "done", "{job}");
    assert_eq!(job["failed"]["at_other_replica"].as_u64(), None, "{job}");
    assert!(job["notes"].to_string().contains("PostgreSQL's own files"));
    assert_eq!([rows("secret").await, rows("public").await], ["0", "20"]);
    for (text, count) in [("secret", 0), ("public", 20)] {
        let found = wait_for("a complete answer", TIMEOUT, async || {
            originals(&group, 0, text).await
        });
        assert_eq!(found.await.len(), count);
    }
}

#[tokio::test]
#[ignore = "long suite: it waits for a lease to end"]
async fn another_replica_continues_the_resend_of_one_that_was_killed() {
    const COUNT: u64 = 2_000;
    let mut group = with_archive().await;
    let first = MessageCollector::start(group.destination.port(), "t/#").await;
    group.publish_numbers(0..COUNT).await;
    first.until(COUNT, TIMEOUT).await;
    drop(first);
    let again = MessageCollector::start(group.destination.port(), "t/#").await;

    let request = r#"{"confirm": true, "rate": 300}"#;
    let job = group
        .ask(0, "POST", "bindings/all/out/resend", request)
        .await;
    assert_eq!(job["state"], "running", "{job}");
    again.until(COUNT / 4, TIMEOUT).await;
    group.replicas[0].bridge.kill().await;

    again.until(COUNT, 2 * TIMEOUT).await;
    assert!(
        again.tally().duplicates() < COUNT / 2,
        "{:?}",
        again.tally()
    );
}

#[tokio::test]
#[ignore = "long suite: it watches the record of a resend for ten seconds"]
async fn a_delete_is_refused_while_another_replica_resends() {
    let group = with_archive().await;
    let arrived = MessageCollector::start(group.destination.port(), "t/#").await;
    group.publish_numbers(0..200).await;
    arrived.until(200, TIMEOUT).await;
    let request = r#"{"confirm": true, "rate": 1}"#;
    group
        .ask(1, "POST", "bindings/all/out/resend", request)
        .await;

    let request = r#"{"confirm": true}"#;
    let job = group.ask(0, "POST", "messages/delete", request).await;
    let path = format!("jobs/{}", job["id"].as_str().unwrap());
    let job = wait_for("the end of the job", TIMEOUT, async || {
        let job = group.ask(0, "GET", &path, "").await;
        (job["state"] != "running").then_some(job)
    });
    let job = job.await;
    let note = job["notes"][0].as_str().unwrap();
    assert!(
        note.contains("cannot run beside") && note.contains("at replica replica-1"),
        "{job}"
    );
    assert_eq!(job["done"], 0, "{job}");
}
