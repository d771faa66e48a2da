//! Any replica answers a search for all of them, or says what it could not search.

use std::ops::Range;
use std::time::Instant;

use bridge_testkit::{RawPublish, wait_for};
use serde_json::Value;

use crate::PROGRAM;
use crate::replicas::group::{ALLOWED, Group, Reading, TIMEOUT, asked};

/// All pages of a search.
#[derive(Debug, Default)]
struct Findings {
    items: Vec<Value>,
    gaps: String,
}

impl Group {
    async fn with_keys(count: usize) -> Self {
        let mut group = Self::prepare(Reading::Shared).await;
        group.route = "trail_key: .id";
        for _ in 0..count {
            group.add().await;
        }
        group
    }

    async fn publish_orders(&self, topic: &str, numbers: Range<u32>) {
        let order = |number| RawPublish::new(topic, format!(r#"{{"id":"ORDER-{number}"}}"#));
        self.publish(numbers.map(order)).await;
    }

    async fn find(&self, replica: usize, query: &str) -> Findings {
        let (mut found, mut cursor) = (Findings::default(), String::new());
        loop {
            let path = format!("messages?{query}{cursor}");
            let page = self.ask(replica, "GET", &path, "").await;
            let items = page["items"].as_array();
            found
                .items
                .extend_from_slice(items.unwrap_or_else(|| panic!("{page}")));
            for gap in page["gaps"].as_array().unwrap() {
                found.gaps += gap.as_str().unwrap();
            }
            match page["next"].as_str() {
                Some(next) => cursor = format!("&cursor={next}"),
                None => return found,
            }
        }
    }

    /// Waits until a search finds `count` messages and has no gap.
    async fn until_found(&self, replica: usize, query: &str, count: usize) -> Vec<Value> {
        wait_for(query, TIMEOUT, async || {
            let found = self.find(replica, query).await;
            (found.items.len() == count && found.gaps.is_empty()).then_some(found.items)
        })
        .await
    }

    async fn until_gap(&self, replica: usize, words: &str) -> Findings {
        wait_for(words, TIMEOUT, async || {
            let found = self.find(replica, "limit=100").await;
            found.gaps.contains(words).then_some(found)
        })
        .await
    }

    /// Stops a replica properly, and deletes its data folder as Kubernetes does.
    async fn remove(&mut self, replica: usize) {
        let replica = &mut self.replicas[replica];
        replica.bridge.sigterm();
        assert!(replica.bridge.wait().await.success());
        std::fs::remove_dir_all(replica.installation.data_dir()).unwrap();
    }

    /// Runs a command with the configuration of the first replica, and returns its output.
    async fn command(&self, words: &str) -> String {
        let config = self.replicas[0].installation.config_path();
        let mut command = tokio::process::Command::new(PROGRAM);
        let command = command.args(words.split(' ')).arg("--config").arg(config);
        let output = command.output().await.unwrap();
        assert!(output.status.success(), "{words}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }
}

fn keys(items: &[Value]) -> Vec<&str> {
    let mut keys: Vec<_> = items.iter().map(|it| it["key"].as_str().unwrap()).collect();
    keys.sort_unstable();
    keys.dedup();
    keys
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it starts six replicas"]
async fn every_replica_finds_30_of_30_also_after_all_were_replaced() {
    let mut group = Group::with_keys(3).await;
    group.until_found(0, "limit=100", 0).await;
    group.publish_orders("t/orders", 0..30).await;
    wait_for("all are delivered", TIMEOUT, async || {
        let mut shares = Vec::new();
        for replica in 0..3 {
            shares.push(group.ledger(replica).await.delivered);
        }
        assert!(!shares.contains(&30), "the replicas share the messages");
        (shares.iter().sum::<u64>() == 30).then_some(())
    })
    .await;
    // The records are still in the memory of the replicas.
    let at_once = group.find(0, "limit=100").await;
    let is_late = at_once.gaps.contains("not written yet");
    assert!(at_once.items.len() == 30 || is_late, "{at_once:?}");

    for old in 0..3 {
        group.add().await;
        group.remove(old).await;
    }
    for new in 3..6 {
        let found = group.until_found(new, "topic=t/orders", 30).await;
        assert_eq!(keys(&found).len(), 30);
        assert!(found.iter().all(|it| it["state"] == "delivered"));
    }
    let whole = group.until_found(3, "limit=100", 30).await;
    assert_eq!(group.until_found(4, "limit=4", 30).await, whole);
    let one = group.until_found(5, "key=ORDER-17", 1).await;
    assert_eq!(keys(&one), ["ORDER-17"]);

    for new in 3..6 {
        group.remove(new).await;
    }
    let offline = group.command("find t/orders").await;
    assert_eq!(offline.matches("delivered").count(), 30, "{offline}");
    let (table, _) = offline.split_once("incidents in this time").unwrap();
    assert_eq!(table.trim_end().lines().count(), 31, "{offline}");
    assert_eq!(group.command("trail export").await.lines().count(), 30);
    let verified = group.command("trail verify").await;
    assert!(verified.contains("30 records"), "{verified}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i30_messages_that_wait_at_another_replica_are_found_and_a_killed_one_is_named() {
    let mut group = Group::with_keys(2).await;
    let denied = format!("{ALLOWED}topic deny t/secret\n");
    group.destination.reload(&denied).await;
    group.until_found(0, "limit=100", 0).await;
    group.publish_orders("t/secret", 100..104).await;
    wait_for("they are refused", TIMEOUT, async || {
        let refused = "SELECT count(*) FROM bridge_waiting WHERE place <> 'queue'";
        (group.database.sql(refused).await == "4").then_some(())
    })
    .await;
    group.destination.stop().await;
    group.publish_orders("t/orders", 0..10).await;
    group.until_stored(14).await;
    for replica in 0..2 {
        let queued = group
            .until_found(replica, "topic=t/orders&limit=3", 10)
            .await;
        assert_eq!(keys(&queued).len(), 10);
        let at_first = queued.iter().filter(|it| it["replica"] == "replica-0");
        assert_eq!(at_first.count() as u64, group.ledger(0).await.queued);
        assert!(
            queued
                .iter()
                .all(|it| it["destination_topic"] == "t/orders")
        );
        group.until_found(replica, "topic=t/secret", 4).await;
    }

    group.replicas[0].bridge.kill().await;
    let found = group.until_gap(1, "was killed or cannot write").await;
    assert_eq!(keys(&found.items).len(), 14);
    let offline = group.command("find t/#").await;
    assert_eq!(offline.matches("ORDER-").count(), 14, "{offline}");
    assert!(!offline.contains("redriven or deleted"), "{offline}");

    group.database.stop().await;
    let blind = group.until_gap(1, "the trail cannot be read").await;
    assert!(blind.gaps.contains("the shared queue cannot be read"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_database_is_upgraded_and_the_retention_deletes_chains_of_gone_replicas() {
    let mut group = Group::prepare(Reading::Shared).await;
    group.route = "trail_key: .id";
    // A replica without a trail does not need the tables that an older database lacks.
    group.top = "trail: off";
    group.add().await;
    group.first_owner().await;
    let older = "DROP TABLE bridge_trail, bridge_trail_segment, bridge_trail_block";
    group.database.sql(older).await;
    group.top = "";
    group.add().await;
    group
        .until_gap(1, "not all replicas wrote their trail")
        .await;
    let recent = group.find(1, "since=0s").await;
    assert!(recent.gaps.contains("not all replicas"), "{recent:?}");
    group.remove(0).await;
    group.until_found(1, "since=0s", 0).await;
    group
        .until_gap(1, "not all replicas wrote their trail")
        .await;

    // The source may give some of them to the session of the replica that is gone.
    group.publish_orders("t/orders", 0..10).await;
    wait_for("one is recorded", TIMEOUT, async || {
        group.find(1, "state=delivered").await.items.pop()
    })
    .await;
    group.remove(1).await;
    group.add().await;
    let blocks = "DELETE FROM bridge_trail_block WHERE segment IN \
                  (SELECT number FROM bridge_trail_segment WHERE state = 'ended')";
    group
        .database
        .sql(&format!("{blocks} AND position > 0"))
        .await;
    group
        .until_gap(2, "somebody has deleted or shortened segment")
        .await;

    let age = "UPDATE bridge_trail_segment SET written = written - interval '8 days' \
               WHERE state = 'ended'";
    group.database.sql(age).await;
    group.add().await;
    let found = group.until_gap(2, "deleted because of trail.keep").await;
    assert!(!found.gaps.contains("somebody"), "{found:?}");
    assert!(!found.gaps.contains("not all replicas"), "{found:?}");
    let chains = "SELECT count(DISTINCT segment) FROM bridge_trail_block";
    assert_eq!(group.database.sql(chains).await, "2");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn records_that_the_database_refuses_are_written_later_and_once() {
    let group = Group::with_keys(1).await;
    group.until_found(0, "limit=100", 0).await;
    let table = "ALTER TABLE bridge_trail_block";
    let refuse = format!("{table} ADD CONSTRAINT no_blocks CHECK (position = 0)");
    group.database.sql(&refuse).await;
    group.publish_orders("t/orders", 0..5).await;
    group.until_gap(0, "missing").await;
    wait_for("it is a condition", TIMEOUT, async || {
        let conditions = group.ask(0, "GET", "conditions", "").await.to_string();
        conditions.contains("no_blocks").then_some(())
    })
    .await;
    group.publish_orders("t/orders", 5..10).await;
    group
        .database
        .sql(&format!("{table} DROP CONSTRAINT no_blocks"))
        .await;
    let found = group.until_found(0, "state=delivered", 10).await;
    assert_eq!(keys(&found).len(), 10);
    let verified = group.command("trail verify").await;
    assert!(verified.contains("10 records"), "{verified}");
}

/// With `TRAIL_MESSAGES` and `TRAIL_ROUNDS`, this measures the cost of the trail: see the chapter
/// "How fast it is" of the book.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it measures a rate and the space in the database"]
async fn a_record_needs_far_less_space_in_the_database_than_a_row() {
    let messages = asked("TRAIL_MESSAGES").unwrap_or(3_000);
    let mut ratios = Vec::new();
    for _ in 0..asked("TRAIL_ROUNDS").unwrap_or(0) {
        let ((without, _), (with, _)) = (
            carry("trail: off", messages).await,
            carry("", messages).await,
        );
        ratios.push(with / without);
    }
    ratios.sort_by(f64::total_cmp);
    println!("messages/s with the trail, as a ratio to those without: {ratios:.2?}");
    let (_, bytes) = carry("", messages).await;
    assert!(
        (4.0..100.0).contains(&bytes),
        "{bytes} bytes for each record"
    );
}

/// Sends messages through the queue of one replica. Returns the messages per second, and the bytes
/// that the table of the trail needs for each one.
#[expect(clippy::cast_precision_loss, reason = "a measurement")]
async fn carry(top: &'static str, messages: u64) -> (f64, f64) {
    let mut group = Group::prepare(Reading::Shared).await;
    (group.route, group.top) = ("delivery: outbox", top);
    group.add().await;
    group.first_owner().await;
    let sizes = "SELECT pg_total_relation_size('bridge_trail_block'), \
                        pg_current_wal_insert_lsn() - '0/0'";
    let (collector, before) = (group.collector().await, group.database.sql(sizes).await);
    let began = Instant::now();
    group.publish_numbers(0..messages).await;
    collector.until(messages, TIMEOUT).await;
    let rate = messages as f64 / began.elapsed().as_secs_f64();
    group.remove(0).await;
    let after = group.database.sql(sizes).await;
    let grown = |column| {
        let number = |row: &str| row.split('|').nth(column).unwrap().parse::<f64>().unwrap();
        (number(&after) - number(&before)) / messages as f64
    };
    let (table, log) = (grown(0), grown(1));
    println!(
        "{top:10} {rate:6.0} messages/s; for each, {table:.1} B of trail and {log:.0} B of WAL"
    );
    (rate, table)
}
