//! Who did what, and the proof that nobody has changed the answer.

use std::fs;

use bridge_testkit::{RawClient, wait_for};
use serde_json::Value;

use crate::fixture::{CommandOutput, Fixture, SHORT_DEFERRAL, TIMEOUT, assert_says, run};

const ALICE: &str = "the-token-of-alice-0123";

async fn command(words: &str) -> CommandOutput {
    run(&words.split(' ').collect::<Vec<_>>(), &[], b"").await
}

/// Each action as "who action", the oldest first.
fn actions(listed: &CommandOutput) -> Vec<String> {
    let text = |action: &Value, field| action[field].as_str().unwrap().to_owned();
    let listed = listed.json();
    let items = listed["items"].as_array().unwrap().iter().rev();
    items
        .map(|action| match action["offline"].as_bool() {
            Some(true) => format!("offline {}", text(action, "action")),
            _ => format!("{} {}", text(action, "who"), text(action, "action")),
        })
        .collect()
}

#[tokio::test]
async fn actions_have_names_and_a_published_checkpoint_shows_that_they_were_removed() {
    let auditor = tempfile::tempdir().unwrap();
    let [key, public, kept] =
        ["key", "public", "kept"].map(|name| format!("{}/{name}", auditor.path().display()));
    assert_eq!(
        command(&format!("trail keygen {key} {public}")).await.code,
        0
    );
    assert_ne!(command(&format!("trail keygen {key} {kept}")).await.code, 0);
    let checkpoints = "checkpoints: { binding: all/out, topic: good/audit }";
    let trail = format!("trail: {{ signing_key: {key}, {checkpoints} }}");
    let tokens =
        format!("token_file: token, tokens: {{ alice: {{ role: admin, token: {ALICE} }} }}");
    let builder = Fixture::builder(|config| config.binding(SHORT_DEFERRAL).top(trail));
    let mut env = builder.with_admin_fields(&tokens).start_denying().await;
    let (config, data) = (env.installation.config_path(), env.installation.data_dir());
    let (config, data) = (config.display(), data.display());
    let mut receiver = RawClient::connect(env.destination.port(), "auditor")
        .await
        .unwrap();
    receiver.subscribe(&[("good/audit", 0)]).await.unwrap();
    let mut ids = env.refused(&["bad/1", "bad/2"]).await;
    ids.reverse();

    let delete = ["delete", &ids[0], "--yes", "--url", &env.admin_url()];
    let deleted = run(&delete, &[("BRIDGE_ADMIN_TOKEN", ALICE)], b"").await;
    assert_eq!(deleted.code, 0, "{}", deleted.all());
    let found = env.ask("find bad/1").await;
    assert_says(&found.out, &["; deleted by alice at 20"]);
    env.bridge.sighup();
    wait_for("the reload is recorded", TIMEOUT, async || {
        let listed = env.ask("actions --action reload").await;
        listed.out.contains("nothing changed").then_some(())
    })
    .await;
    let shown = command(&format!("dead-letters show {} --data-dir {data}", ids[1])).await;
    assert_eq!((shown.code, shown.err.as_str()), (0, ""));

    env.bridge.stop().await;
    let deleted = command(&format!("delete {} --yes --offline -c {config}", ids[1])).await;
    assert_eq!(deleted.code, 0, "{}", deleted.all());
    let found = command(&format!("find bad/2 --data-dir {data}")).await;
    let by_user = format!(
        "; deleted by {} (offline) at 20",
        whoami::username().unwrap()
    );
    assert!(found.out.contains(&by_user), "{}", found.all());
    let verify = format!("trail verify --data-dir {data} --public-key {public}");
    let early = command(&verify).await;
    assert_says(&early.out, &["not checked: 1 file"]);

    // The next run takes the offline actions into the chain. Then only the chain has them.
    env.bridge.start_again().await;
    let all = [
        "alice delete",
        "a signal reload",
        "offline read",
        "offline delete",
    ];
    assert_eq!(actions(&env.ask("actions --json").await), all);
    env.bridge.stop().await;
    assert_eq!(
        command(&format!("{verify} --json")).await.json()["actions"],
        4
    );
    assert_eq!(
        actions(&command(&format!("actions --json -c {config}")).await),
        all
    );

    // Those of the two stops and of the second start; the first start may have been too early.
    let checkpoints = receiver.collect(3, TIMEOUT).await.unwrap();
    let lines: Vec<_> = checkpoints.iter().map(|it| &it.payload[..]).collect();
    fs::write(&kept, lines.join(&b'\n')).unwrap();
    let with_checkpoints = format!("{verify} --checkpoint {kept}");
    let whole = command(&with_checkpoints).await;
    assert_eq!(whole.code, 0, "{}", whole.all());
    assert_says(&whole.out, &["the blocks of 3 checkpoints"]);

    let trail = env.installation.data_dir().join("trail");
    fs::remove_file(trail.join("catalog")).unwrap();
    let files = fs::read_dir(trail)
        .unwrap()
        .map(|file| file.unwrap().path());
    let segments = files.filter(|file| file.extension().is_some());
    fs::remove_file(segments.max().unwrap()).unwrap();
    assert_eq!(command(&verify).await.code, 0);
    let cut = command(&with_checkpoints).await;
    assert_eq!(cut.code, 1, "{}", cut.all());
    assert_says(&cut.out, &["the trail does not have this block"]);
}
