//! Replicas with a volume each: an answer covers one of them, and says so (I41).

use bridge_testkit::{RawPublish, wait_for};
use serde_json::{Value, json};

use crate::PROGRAM;
use crate::replicas::group::{ALLOWED, Group, Reading, TIMEOUT};

/// Two replicas, whose destination refuses the topic `t/secret`.
async fn start() -> Group {
    let mut group = Group::prepare(Reading::Shared).await;
    (group.has_shared_queue, group.route) = (false, "trail_key: .customer");
    group
        .destination
        .reload(&format!("{ALLOWED}topic deny t/secret\n"))
        .await;
    for _ in 0..2 {
        group.add().await;
    }
    group
}

/// Gives each replica `count` dead letters of one customer. Returns the id of the newest one at each.
async fn refuse_at_each(group: &Group, count: u64) -> Vec<String> {
    for number in 0..2 {
        wait_for("it sends at once", TIMEOUT, async || {
            (group.ask(number, "GET", "bindings", "").await["items"][0]["state"] == "live")
                .then_some(())
        })
        .await;
    }
    let order = |number| json!({ "customer": "ada", "number": number }).to_string();
    group
        .publish((0..2 * count).map(|it| RawPublish::new("t/secret", order(it))))
        .await;
    let mut ids = Vec::new();
    for number in 0..2 {
        let id = wait_for("they are refused", TIMEOUT, async || {
            let list = group.ask(number, "GET", "dead-letters", "").await;
            let id = list["items"][0]["id"].as_str()?.to_owned();
            (list["total"].as_u64() >= Some(count)).then_some(id)
        });
        ids.push(id.await);
    }
    ids
}

/// Checks that the first replica does nothing with `id`, although it has a dead letter with that number.
async fn assert_refused(group: &Group, id: &str, own: &str) {
    let number = |id: &str| id.rsplit_once('~').unwrap().0.to_owned();
    assert_eq!(number(id), number(own));
    let ids = json!({ "ids": [id] }).to_string();
    let answer = group.ask(0, "POST", "dead-letters/redrive", &ids).await;
    assert_eq!(answer["results"][0]["outcome"], "not_found", "{answer}");
    assert_eq!(answer["only_replica"], "replica-0");
    let shown = group.ask(0, "GET", &format!("dead-letters/{id}"), "").await;
    assert_eq!(
        (&shown["status"], &shown["only_replica"]),
        (&json!(404), &json!("replica-0"))
    );
    let port = group.replicas[0].admin.port();
    let (has_succeeded, said) = Group::command_at(port, &format!("delete {id} --yes")).await;
    assert!(!has_succeeded && said.contains("not_found"), "{said}");
    let own = group
        .ask(0, "GET", &format!("dead-letters/{own}"), "")
        .await;
    assert_eq!(own["status"], Value::Null, "{own}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i41_the_id_of_another_replica_or_of_an_earlier_data_folder_acts_on_no_message() {
    let mut group = start().await;
    let ids = refuse_at_each(&group, 1).await;
    assert_refused(&group, &ids[1], &ids[0]).await;

    let replica = &mut group.replicas[0];
    replica.bridge.sigterm();
    assert!(replica.bridge.wait().await.success());
    std::fs::remove_dir_all(replica.installation.data_dir()).unwrap();
    replica.bridge = replica.installation.bridge(PROGRAM).start().await;
    let later = refuse_at_each(&group, 1).await;
    assert_refused(&group, &ids[0], &later[0]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i41_a_delete_behind_a_balancer_stays_with_one_replica_and_says_so() {
    let group = start().await;
    refuse_at_each(&group, 5).await;
    let balancer = group.balancer().await;
    let (has_succeeded, said) = Group::command_at(balancer.port(), "delete --key ada --yes").await;
    assert!(has_succeeded && said.contains("5 of 5 deleted"), "{said}");
    for number in 0..2 {
        let is_named = said.contains(&format!("only replica replica-{number}"));
        let left = &group.ask(number, "GET", "dead-letters", "").await["total"];
        assert_eq!(left, if is_named { 0 } else { 5 }, "{said}");
    }
    let (_, status) = Group::command_at(balancer.port(), "status").await;
    assert!(status.contains("concerns only this replica"), "{status}");
}
