//! Every replica shows and changes the whole bridge.

use bridge_testkit::{RawClient, RawPublish, wait_for};
use serde_json::Value;

use crate::replicas::group::{ALLOWED, Group, Reading, TIMEOUT};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_replica_shows_the_bindings_of_all_and_pauses_them() {
    const MESSAGES: u64 = 1_000;
    let mut group = Group::start(2, Reading::Shared).await;
    let collector = group.collector().await;
    group.ask(0, "POST", "bindings/all/out/pause", "").await;
    let is_paused = async |group: &Group, number: usize, paused: bool| {
        wait_for("it follows", TIMEOUT, async || {
            let list = group.ask(number, "GET", "bindings", "").await;
            (list["items"][0]["paused"] == paused).then_some(())
        })
        .await;
    };
    is_paused(&group, 1, true).await;
    // A replica that starts later sends nothing either.
    let late = group.add().await;
    group.publish_numbers(0..MESSAGES).await;
    group.until_queued(&[0, 1, late], MESSAGES).await;
    assert_eq!(collector.tally().distinct(), 0);
    for number in [0, 1, late] {
        let own = group.ledger(number).await.queued;
        wait_for("it shows the others", TIMEOUT, async || {
            let list = group.ask(number, "GET", "replicas", "").await;
            let others = list["items"].as_array()?;
            let queued = |replica: &Value| replica["bindings"][0]["queue"]["entries"].as_u64();
            let queued: Option<u64> = others.iter().map(queued).sum();
            (others.len() == 2 && queued? + own == MESSAGES).then_some(())
        })
        .await;
    }
    group.ask(late, "POST", "bindings/all/out/resume", "").await;
    is_paused(&group, 0, false).await;
    collector.until(MESSAGES, TIMEOUT).await;
    assert_eq!(collector.tally().duplicates(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pause_during_an_outage_of_the_database_reaches_the_others_afterwards() {
    let mut group = Group::start(2, Reading::Shared).await;
    group.database.stop().await;
    let paused = group.ask(0, "POST", "bindings/all/out/pause", "").await;
    assert_eq!(paused["status"], 503, "{paused}");
    let detail = paused["detail"].as_str().unwrap();
    assert!(
        detail.contains("has followed the order") && detail.contains("other replicas follow"),
        "{detail}"
    );
    group.database.restart().await;
    for (asked, paused) in [(1, true), (0, false)] {
        wait_for("it follows", TIMEOUT, async || {
            let list = group.ask(asked, "GET", "bindings", "").await;
            (list["items"][0]["paused"] == paused).then_some(())
        })
        .await;
        group
            .ask(asked, "POST", "bindings/all/out/resume", "")
            .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i21_what_is_redriven_on_standby_is_sent_once_by_the_active_replica() {
    const MESSAGES: usize = 20;
    let group = Group::start(2, Reading::Exclusive).await;
    let standby = 1 - group.active().await;
    let port = group.destination.port();
    let mut subscriber = RawClient::connect(port, "subscriber").await.unwrap();
    subscriber.subscribe(&[("t/#", 1)]).await.unwrap();
    let denied = format!("{ALLOWED}topic deny t/secret\n");
    group.destination.reload(&denied).await;
    group
        .publish((0..MESSAGES).map(|number| RawPublish::new("t/secret", number.to_string())))
        .await;
    let letters = wait_for("the standby sees them all", TIMEOUT, async || {
        let list = group.ask(standby, "GET", "dead-letters", "").await;
        let letters = list["items"].as_array()?;
        (letters.len() == MESSAGES).then(|| letters.clone())
    })
    .await;
    assert!(letters.iter().all(|letter| letter["replica"].is_string()));
    group.destination.reload(ALLOWED).await;
    let delete = format!(r#"{{"filter":{{"entry":{}}}}}"#, letters[0]["id"]);
    let job = group.ask(standby, "POST", "messages/delete", &delete).await;
    let job = format!("jobs/{}", job["id"].as_str().unwrap());
    wait_for("one is deleted", TIMEOUT, async || {
        (group.ask(standby, "GET", &job, "").await["state"] == "done").then_some(())
    })
    .await;
    let body = r#"{"filter":{},"confirm":true}"#;
    // The standby does not wait for what it cannot see: a request times out before 60 s.
    let (one, other) = tokio::join!(
        group.ask(standby, "POST", "dead-letters/redrive?wait=60", body),
        group.ask(1 - standby, "POST", "dead-letters/redrive", body)
    );
    println!("{one} {other}");
    for moved in one["results"].as_array().unwrap() {
        let place = &moved["whereabouts"];
        assert!(
            moved["outcome"] != "moved" || *place == "the active replica sends it",
            "{moved}"
        );
    }
    let came = subscriber.collect(MESSAGES - 1, TIMEOUT).await;
    assert_eq!(came.unwrap().len(), MESSAGES - 1);
    group.assert_no_more(&mut subscriber).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_shows_the_roles_of_all_and_what_waits_at_the_active_replica() {
    let mut group = Group::start(2, Reading::Exclusive).await;
    let standby = 1 - group.active().await;
    group.destination.stop().await;
    group.publish_numbers(0..100).await;
    wait_for("it shows both", TIMEOUT, async || {
        let list = group.ask(standby, "GET", "replicas?all=true", "").await;
        let row = |it: &Value| {
            let queued = &it["bindings"][0]["queue"]["entries"];
            format!("{} {} {queued}", it["role"], it["is_self"])
        };
        let mut rows: Vec<_> = list["items"].as_array()?.iter().map(row).collect();
        rows.sort();
        (rows == [r#""active" false 100"#, r#""standby" true 0"#]).then_some(())
    })
    .await;
}
