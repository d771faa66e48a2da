//! Queues without a binding, spread over two replicas.

use bridge_testkit::{BindingLedger, RawClient, RawPublish, wait_for};

use crate::replicas::group::{Group, Reading, TIMEOUT};

const SENT: u64 = 400;
const PURGE: (&str, &str) = (
    "messages/delete",
    r#"{"filter":{"route":"all","binding":"out"}}"#,
);
const REASSIGN: (&str, &str) = ("queues/all/out/reassign", r#"{"to":"all/next"}"#);

/// Two replicas, each with messages of the paused binding `all/out`. The last one is a retained message.
async fn with_backlog() -> Group {
    let group = Group::start(2, Reading::Shared).await;
    for replica in 0..2 {
        group
            .ask(replica, "POST", "bindings/all/out/pause", "{}")
            .await;
    }
    group.publish_numbers(0..SENT).await;
    group
        .publish([RawPublish::new("t", "old").retained()])
        .await;
    group.until_stored(SENT + 1).await;
    group
}

impl Group {
    /// Replaces `all/out` by a binding with other topics.
    async fn replace_binding(&self, replica: usize) {
        let path = self.replicas[replica].installation.config_path();
        let text = std::fs::read_to_string(&path).unwrap();
        let next = text.replace(" out:\n", " next:\n        add_prefix: next/\n");
        assert_ne!(text, next);
        std::fs::write(path, next).unwrap();
        let changes = self
            .ask(replica, "POST", "config/reload?force=true", "{}")
            .await;
        assert!(
            changes.to_string().contains("all/out: is removed"),
            "{changes}"
        );
    }

    async fn until_answer(&self, replica: usize, path: &str, words: &str, is_there: bool) {
        wait_for(words, TIMEOUT, async || {
            let answer = self.ask(replica, "GET", path, "").await.to_string();
            (answer.contains(words) == is_there).then_some(())
        })
        .await;
    }

    /// Replaces the binding at both replicas, and waits until each knows that of the other.
    async fn finish_rollout(&self, replicas: &[usize]) {
        for replica in replicas {
            self.replace_binding(*replica).await;
        }
        for replica in 0..2 {
            self.until_answer(replica, "replicas", r#""binding":"next""#, true)
                .await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_queue_is_reassigned_at_all_replicas_but_not_during_the_rollout() {
    let group = with_backlog().await;
    let collector =
        bridge_testkit::MessageCollector::start(group.destination.port(), "next/t/+").await;
    group.replace_binding(0).await;
    group
        .until_answer(0, "replicas", r#""binding":"out""#, true)
        .await;
    for (path, body) in [PURGE, REASSIGN] {
        let refused = group.ask(0, "POST", path, body).await;
        assert_eq!(
            refused["type"], "urn:bridge:problem:queue-in-use",
            "{refused}"
        );
    }
    group.finish_rollout(&[1]).await;
    group
        .until_answer(0, "conditions", "claims the queue of all/out", true)
        .await;
    group.until_stored(SENT + 1).await;
    // A replica learns of the values of another one only after two seconds, so each sends one.
    let new = || RawPublish::new("t", "new").retained();
    group.publish([new(), new()]).await;
    for replica in &group.replicas {
        let is_sent = |ledger: &BindingLedger| ledger.delivered > 0;
        BindingLedger::until(&replica.bridge, ("all", "next"), "sent", TIMEOUT, is_sent).await;
    }

    let moved = group.ask(0, "POST", REASSIGN.0, REASSIGN.1).await;
    assert_eq!(moved["to"], "all/next", "{moved}");
    collector.until(SENT, TIMEOUT).await;
    let mut carried_over = 0;
    for (number, replica) in group.replicas.iter().enumerate() {
        group
            .until_answer(number, "conditions", "queue_orphaned", false)
            .await;
        let is_drained = BindingLedger::is_drained;
        let ledger = BindingLedger::until(
            &replica.bridge,
            ("all", "next"),
            "sent",
            TIMEOUT,
            is_drained,
        );
        carried_over += ledger.await.carried_over.cast_unsigned();
    }
    assert_eq!(
        (carried_over, collector.tally().duplicates()),
        (SENT + 1, 0)
    );
    let mut client = RawClient::connect(group.destination.port(), "later")
        .await
        .unwrap();
    client.subscribe(&[("next/t", 1)]).await.unwrap();
    assert_eq!(client.recv(TIMEOUT).await.unwrap().text(), "new");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_delete_takes_the_orphaned_messages_of_all_replicas() {
    let group = with_orphans().await;
    assert_one_delete_takes_all(&group).await;
    let dropped = [group.ledger(0).await.dropped, group.ledger(1).await.dropped];
    assert!(dropped[0] > 0 && dropped[1] > 0, "{dropped:?}");
    assert_eq!(dropped[0] + dropped[1], SENT + 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_orphaned_messages_of_a_replica_that_has_ended_stay_until_a_delete() {
    let mut group = with_orphans().await;
    group.replicas[1].bridge.sigterm();
    assert!(group.replicas[1].bridge.wait().await.success());
    let all = format!("waiting at all/out: {}", SENT + 1);
    group.until_answer(0, "conditions", &all, true).await;
    assert_one_delete_takes_all(&group).await;
    assert_eq!(group.ledger(0).await.dropped, SENT + 1);
}

/// Two replicas, at both of which messages wait for a binding that their file no longer has.
async fn with_orphans() -> Group {
    let group = with_backlog().await;
    group.finish_rollout(&[0, 1]).await;
    let at_both = "(at replica replica-0, and also at replica-1)";
    group.until_answer(0, "conditions", at_both, true).await;
    group
}

async fn assert_one_delete_takes_all(group: &Group) {
    let job = group.ask(0, "POST", PURGE.0, PURGE.1).await;
    let path = format!("jobs/{}", job["id"].as_str().unwrap());
    group
        .until_answer(0, &path, r#""state":"done""#, true)
        .await;
    let job = group.ask(0, "GET", &path, "").await;
    assert_eq!(job["done"], SENT + 1, "{job}");
    assert_eq!(job["failed"].to_string(), "{}", "{job}");
    group.until_stored(0).await;
    wait_for("the trail has them", TIMEOUT, async || {
        let found = group
            .ask(0, "GET", "messages?state=dropped&limit=1000", "")
            .await;
        (found["items"].as_array()?.len() as u64 == SENT + 1).then_some(())
    })
    .await;
}
