//! Actions and signatures with the trail in the database.

use bridge_testkit::{RawClient, RawPublish, wait_for, wait_until};

use crate::PROGRAM;
use crate::replicas::group::{ALLOWED, Group, Reading, TIMEOUT};

/// The exit status and the output of a command.
async fn command(words: &str) -> (i32, String) {
    let mut command = tokio::process::Command::new(PROGRAM);
    let done = command.args(words.split(' ')).output().await.unwrap();
    let text = String::from_utf8([done.stdout, done.stderr].concat());
    (done.status.code().unwrap(), text.unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_replica_says_who_deleted_and_a_checkpoint_shows_a_deleted_chain() {
    let auditor = tempfile::tempdir().unwrap();
    let [key, public, kept] = ["key", "public", "kept"].map(|name| auditor.path().join(name));
    let (key, public) = (key.display(), public.display());
    assert_eq!(command(&format!("trail keygen {key} {public}")).await.0, 0);
    let mut group = Group::prepare(Reading::Shared).await;
    group.top =
        format!("trail: {{ signing_key: {key}, checkpoints: {{ binding: all/out }} }}").leak();
    let denied = format!("{ALLOWED}topic deny t/secret\n");
    group.destination.reload(&denied).await;
    let mut receiver = RawClient::connect(group.destination.port(), "auditor")
        .await
        .unwrap();
    receiver
        .subscribe(&[("bridge/checkpoints", 0)])
        .await
        .unwrap();
    let mut checkpoints = Vec::new();
    for _ in 0..2 {
        group.add().await;
        checkpoints.push(receiver.recv(TIMEOUT).await.unwrap().payload.to_vec());
    }
    group.publish([RawPublish::new("t/secret", "1")]).await;
    wait_for("the message is a dead letter", TIMEOUT, async || {
        (group.ask(0, "GET", "dead-letters", "").await["total"] == 1).then_some(())
    })
    .await;
    let body = r#"{"filter":{"state":"dead_letter"}}"#;
    let job = group.ask(0, "POST", "messages/delete", body).await;
    let ended = format!("job {} done: 1 of 1, 0 failed", job["id"].as_str().unwrap());
    wait_for("the end of the delete is recorded", TIMEOUT, async || {
        let actions = group.ask(0, "GET", "actions?action=delete", "").await;
        actions.to_string().contains(&ended).then_some(())
    })
    .await;
    group.replicas[0].bridge.kill().await;
    let found = wait_for("the other replica finds it", TIMEOUT, async || {
        let found = group.ask(1, "GET", "messages?topic=t/secret", "").await;
        Some(found["items"][0]["whereabouts"].as_str()?.to_owned())
    })
    .await;
    assert!(found.contains("; deleted by admin "), "{found}");
    let actions = group.ask(1, "GET", "actions?action=delete", "").await;
    assert!(actions.to_string().contains(&ended), "{actions}");

    std::fs::write(&kept, checkpoints.join(&b'\n')).unwrap();
    let config = group.replicas[1].installation.config_path();
    let verify = format!("trail verify -c {} --public-key {public}", config.display());
    let with_checkpoints = format!("{verify} --checkpoint {}", kept.display());
    let (code, said) = command(&with_checkpoints).await;
    assert!(code == 0 && said.contains("2 checkpoints"), "{said}");
    assert_eq!(said.matches(": nothing before 20").count(), 2, "{said}");
    let first = "(SELECT min(number) FROM bridge_trail_segment)";
    let delete = format!("DELETE FROM bridge_trail_segment WHERE number = {first}");
    group.database.sql(&delete).await;
    let (code, said) = command(&verify).await;
    assert!(code == 1 && said.contains("it was deleted"), "{said}");
    let listed = "(SELECT number FROM bridge_trail_segment)";
    let delete = format!("DELETE FROM bridge_trail_block WHERE segment NOT IN {listed}");
    group.database.sql(&delete).await;
    assert_eq!(command(&verify).await.0, 0);
    let (code, said) = command(&with_checkpoints).await;
    assert!(
        code == 1 && said.contains("does not have this block"),
        "{said}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for retries of several seconds"]
async fn a_refused_checkpoint_and_an_unrecorded_reload_are_conditions_until_they_succeed() {
    let folder = tempfile::tempdir().unwrap();
    let key = folder.path().join("key").display().to_string();
    assert_eq!(command(&format!("trail keygen {key} {key}.pub")).await.0, 0);
    let mut group = Group::prepare(Reading::Shared).await;
    group.top = format!(
        "trail: {{ signing_key: {key}, on_audit_failure: refuse, \
         checkpoints: {{ binding: all/out, every: 1s }} }}"
    )
    .leak();
    let denied = format!("{ALLOWED}topic deny bridge/checkpoints\n");
    group.destination.reload(&denied).await;
    group.add().await;
    group.first_owner().await;
    let until = async |group: &Group, words: &str, is_shown: bool| {
        wait_for(words, TIMEOUT, async || {
            let conditions = group.ask(0, "GET", "conditions", "").await.to_string();
            (conditions.contains(words) == is_shown).then_some(())
        })
        .await;
    };
    let table = "ALTER TABLE bridge_trail_block";
    let refuse = format!("{table} ADD CONSTRAINT no_blocks CHECK (false) NOT VALID");
    group.database.sql(&refuse).await;
    let replica = &group.replicas[0];
    replica
        .installation
        .edit(|text| format!("{text}\ndrain_timeout: 7s\n"));
    let conditions = ["reload_rejected", "checkpoints of the trail are not sent"];
    for words in conditions {
        until(&group, words, true).await;
    }
    assert!(!replica.bridge.output().contains("config_reloaded"));

    let accept = format!("{table} DROP CONSTRAINT no_blocks");
    group.database.sql(&accept).await;
    group.destination.reload(ALLOWED).await;
    assert!(!replica.bridge.output().contains("checkpoint_sent"));
    // A new connection retries deferred messages at once.
    group.destination.restart().await;
    for words in conditions {
        until(&group, words, false).await;
    }
    let is_logged = || replica.bridge.output().contains("config_change");
    wait_until("the change is logged", TIMEOUT, is_logged).await;
}
