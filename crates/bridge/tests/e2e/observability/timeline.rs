//! What has happened last night: incidents, the counts of each minute, and silent topics.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{Mosquitto, RawPublish, wait_for};
use serde_json::{Value, json};

use crate::fixture::{Fixture, TIMEOUT, assert_says, messages, run};

/// Waits until the latest incident of this type has ended, or has not.
async fn incident(env: &Fixture, kind: &str, has_ended: bool) -> Value {
    wait_for(&format!("an incident {kind}"), TIMEOUT, async || {
        let answer = env.admin().get("/incidents").await;
        let mut all = answer["items"].as_array()?.iter();
        let latest = all.find(|it| it["type"] == kind)?;
        (latest["until"].is_string() == has_ended).then(|| latest.clone())
    })
    .await
}

#[tokio::test]
async fn i32_a_loss_at_the_source_is_still_known_after_a_kill() {
    let source = Mosquitto::builder().persistence(false).start();
    let (source, destination) = tokio::join!(source, Mosquitto::start());
    let builder = Fixture::builder(|config| config).with_admin();
    let mut env = builder.between(source, destination).await;
    env.source.kill().await;
    env.source.restart().await;
    let loss = incident(&env, "source_loss", false).await;

    env.bridge.kill().await;
    let folder = env.installation.data_dir();
    let offline = ["find", "lost/topic", "--data-dir", folder.to_str().unwrap()];
    let offline = run(&offline, &[], b"").await;
    env.start_again().await;

    let kill = incident(&env, "bridge_killed", true).await;
    let ended = incident(&env, "source_loss", true).await;
    assert_eq!(ended["since"], loss["since"]);
    assert_eq!(ended["until"], kill["since"], "its process has ended");
    for said in [offline, env.ask("find lost/topic").await] {
        let words = ["incidents in this time", "no longer had the session"];
        assert_says(&said.out, &words);
    }
    let later = format!(
        "find lost/topic --since {}",
        kill["until"].as_str().unwrap()
    );
    assert!(!env.ask(&later).await.out.contains("no longer had"));
    let history = env.admin().get("/history").await;
    assert_says(
        &history["gaps"].to_string(),
        &["counts of the minute of the kill are too low"],
    );
}

async fn i32_an_outage_is_one_incident_from_its_beginning_to_its_end(deployment: Deployment) {
    let builder = Fixture::builder(|config| config).with_admin();
    let mut env = builder
        .deployed(deployment)
        .between_persistent_brokers()
        .await;
    env.destination.stop().await;
    let begun = incident(&env, "destination_down", false).await;
    env.publish(messages(&["a", "b", "c"])).await;

    env.destination.restart().await;

    let ended = incident(&env, "destination_down", true).await;
    assert_eq!(ended["bindings"], json!(["all/out"]));
    assert_eq!(ended["severity"], "critical");
    assert_eq!(
        ended["replica"].is_string(),
        deployment != Deployment::Single
    );
    let found = env.admin().get("/messages?binding=all/out").await;
    assert_eq!(found["items"].as_array().unwrap().len(), 3, "{found}");
    let named = found["incidents"].as_array().unwrap().iter();
    let mut named = named.filter(|it| it["replica"] == begun["replica"]);
    assert_eq!(named.next().unwrap()["since"], begun["since"], "{found}");
    assert_eq!(named.find(|it| it["type"] == "destination_down"), None);
}
in_both_deployments!(i32_an_outage_is_one_incident_from_its_beginning_to_its_end);

#[tokio::test]
#[ignore = "long suite: it waits for the end of a minute"]
async fn the_counts_of_each_minute_outlast_a_restart() {
    let steps = "steps: [split: '.[]', filter: '. > 1']";
    let builder = Fixture::builder(|config| config.route(steps)).with_admin();
    let mut env = builder.between_persistent_brokers().await;
    let lists = ["[1, 2, 3]", "[1]", "[5]"].map(|list| RawPublish::new("a", list));
    env.publish(lists).await;
    env.drained(3).await;

    env.restart().await;

    let sums = async || {
        let history = env.admin().get("/history").await;
        let points = history["points"].as_array()?.clone();
        let sum = |name| {
            points
                .iter()
                .map(|it| it[name].as_u64().unwrap())
                .sum::<u64>()
        };
        Some(["received", "filtered", "delivered"].map(sum)).filter(|it| it[2] >= 3)
    };
    assert_eq!(
        wait_for("the minute ends", 4 * TIMEOUT, sums).await,
        [3, 2, 3]
    );
}

#[tokio::test]
async fn a_search_finds_the_messages_of_a_binding_from_before_its_rename() {
    let env = Fixture::start(|config| config).await;
    env.publish(messages(&["before"])).await;
    env.drained(1).await;
    env.replace("      out:\n", "      new:\n        id: all/out\n");
    env.run("reload").await;

    assert_says(&env.run("find --binding all/new").await, &["before"]);
}

async fn the_longest_silent_topic_comes_first_wherever_its_messages_are(deployment: Deployment) {
    let builder =
        Fixture::builder(|config| config.route("steps: [filter: '$topic != \"dropped\"']"));
    let builder = builder.with_admin().deployed(deployment);
    let mut env = builder.between_persistent_brokers().await;
    let topics = async |env: &Fixture, total: u64| {
        wait_for("the messages are counted", TIMEOUT, async || {
            let found = env.admin().get("/topics").await;
            let count = |it: &Value| it["count"].as_u64().unwrap();
            let rows = found["items"].as_array()?.iter();
            let rows: Vec<_> = rows
                .map(|it| (it["topic"].as_str().unwrap().to_owned(), count(it)))
                .collect();
            (rows.iter().map(|it| it.1).sum::<u64>() == total).then_some(rows)
        })
        .await
    };
    env.publish(messages(&["silent", "silent", "waits", "dropped"]))
        .await;
    topics(&env, 4).await;
    env.destination.stop().await;

    env.publish(messages(&["waits"])).await;
    topics(&env, 5).await;
    env.publish(messages(&["dropped", "dropped"])).await;

    let expected = [("silent", 2), ("waits", 2), ("dropped", 3)];
    assert_eq!(
        topics(&env, 7).await,
        expected.map(|(topic, count)| (topic.to_owned(), count))
    );
    let said = env.run("find # --by-topic --limit 1").await;
    assert_says(&said, &["2  silent", "3 topics"]);
    let refused = env.admin().ask("GET", "/topics?text=a", "").await;
    assert_eq!(refused.status, 422, "{}", refused.body);
}
in_both_deployments!(the_longest_silent_topic_comes_first_wherever_its_messages_are);
