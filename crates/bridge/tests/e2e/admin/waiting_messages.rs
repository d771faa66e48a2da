//! Commands for single waiting messages, and `mqtt-bridge tap`.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{RawPublish, wait_for};

use crate::fixture::{Fixture, GRANTING, TIMEOUT, assert_says, run};

/// The `entry` of the first waiting message with this topic.
async fn entry(env: &Fixture, topic: &str) -> String {
    wait_for("it waits", TIMEOUT, async || {
        let found = env.json(&format!("find {topic}")).await;
        Some(found["messages"][0]["entry"].as_str()?.to_owned())
    })
    .await
}

async fn a_waiting_message_is_found_shown_tried_and_given_up(deployment: Deployment) {
    let mut env = Fixture::denying_in(deployment).await;
    env.destination.stop().await;
    let messages = ["good/1", "good/2"].map(|topic| RawPublish::new(topic, "21.5"));
    env.publish(messages).await;
    let one = entry(&env, "good/1").await;
    entry(&env, "good/2").await;
    // With a shared queue, a search says at which replica a message waits, but not behind how many.
    let places = match deployment {
        Deployment::Single => [
            "queued, the next one to be sent; ",
            "queued behind 1 other; ",
        ],
        Deployment::Replicas => ["queued at replica replica-"; 2],
    };
    let found = wait_for("the search names the obstacle", TIMEOUT, async || {
        Some(env.ask("find good/#").await.out).filter(|it| {
            it.lines()
                .skip(1)
                .take(2)
                .filter(|row| row.contains("Connection refused"))
                .count()
                == 2
        })
    })
    .await;
    for (line, place) in found.lines().skip(1).zip(places) {
        assert_says(line, &[place, "; destination cloud"]);
    }
    let status = env.ask("status").await;
    assert_says(
        &status.out,
        &["critical: destination cloud is not connected: "],
    );

    let shown = env.ask(&format!("queue show {one}")).await;
    assert!(shown.out.ends_with("\n\n21.5\n"), "{}", shown.all());
    assert_says(&shown.out, &["where it is:       queued"]);
    let tried = env.ask(&format!("queue try {one} --wait 1s")).await;
    assert!(
        tried
            .out
            .starts_with("queued; destination cloud is not connected"),
        "{}",
        tried.all()
    );
    assert_eq!(tried.code, 1);
    let given_up = env.ask(&format!("queue give-up {one}")).await;
    assert_eq!(given_up.out, format!("{one} is a dead letter now\n"));
    let again = env.ask(&format!("queue give-up {one}")).await;
    assert_eq!(again.code, 1, "{}", again.all());
    let letter = env.ask("find good/1").await;
    assert_says(&letter.out, &["given_up_by_operator"]);

    // When the bridge does not run, `mqtt-bridge find` reads the data folder.
    if deployment == Deployment::Replicas {
        return;
    }
    env.bridge.stop().await;
    let config = env.installation.config_path();
    let find = ["find", "good/+", "--config", config.to_str().unwrap()];
    let offline = run(&find, &[], b"").await;
    assert!(offline.err.starts_with(
        "the bridge does not answer, so new messages may wait at their source brokers; reading "
    ));
    assert_says(&offline.out, &["queued, the next one to be sent\n"]);
    assert_says(&offline.out, &["given_up_by_operator"]);
}
in_both_deployments!(a_waiting_message_is_found_shown_tried_and_given_up);

async fn a_redriven_message_says_behind_what_it_waits(deployment: Deployment) {
    let env = Fixture::denying_in(deployment).await;
    let ids = env.refused(&["bad/1"]).await;
    let pause = "bindings pause all/out";
    assert_eq!(env.ask(pause).await.code, 0);
    let redriven = env
        .ask(&format!("dead-letters redrive {} --yes --wait 1s", ids[0]))
        .await;
    assert_says(&redriven.out, &["queued; an operator has paused "]);
    env.destination.reload(GRANTING).await;
    assert_eq!(env.ask("bindings resume all/out").await.code, 0);
    wait_for("it is delivered", TIMEOUT, async || {
        let found = env.ask("find bad/1 --state delivered").await;
        found.out.contains("delivered 2").then_some(())
    })
    .await;
}
in_both_deployments!(gate_single: a_redriven_message_says_behind_what_it_waits);

#[tokio::test]
async fn messages_are_seen_while_they_pass() {
    let env = Fixture::denying().await;
    let tap = env.ask("tap all --payload --count 2");
    let publishing = async {
        // Publish until the tap is open: it shows only later messages.
        for n in 0..u64::MAX {
            env.publish([RawPublish::new("good/1", format!("value {n}"))])
                .await;
        }
    };
    let tapped = tokio::select! {
        tapped = tap => tapped,
        () = publishing => unreachable!(),
    };
    assert_eq!(tapped.code, 0, "{}", tapped.all());
    let lines: Vec<&str> = tapped.out.lines().collect();
    assert_eq!(lines.len(), 2, "{}", tapped.out);
    for line in lines {
        assert!(
            line.contains("  all/out  good/1  delivered after "),
            "{line}"
        );
        assert!(line.contains("  value "), "{line}");
    }
    let nonsense = env.ask("tap a/#/b").await;
    assert_eq!(nonsense.code, 3, "{}", nonsense.all());
}
