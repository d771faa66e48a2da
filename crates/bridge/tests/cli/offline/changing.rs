//! Redriving and deleting dead letters in a data folder while no bridge runs.

use std::collections::BTreeMap;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use bridge_core::{DeliveryStore, View};
use bridge_queue::JournalSnapshot;
use rustix::process::{Pid, Signal, kill_process};

use super::*;

/// A configuration with all bindings of [`a_folder`] except `alarms/cloud`.
const CONFIG: &str = r#"bridge: { id: plant-7 }
data_dir: data
sessions:
  plant: { url: "mqtt://localhost:1", client_id: plant-7 }
  up: { url: "mqtt://localhost:1", client_id: plant-7-up }
routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      cloud: { session: up, topic: "7/{topic}" }
      levels: { session: up, topic: "levels/{topic}", queue: { max_entries: 3 } }
"#;

fn configured(folder: &Path) {
    std::fs::write(folder.join("bridge.yaml"), CONFIG).unwrap();
}

/// Runs the commands with `--offline`, and returns all their output without times and user numbers.
fn done(folder: &Path, commands: &[&str]) -> String {
    let commands: Vec<_> = commands
        .iter()
        .map(|command| command.replacen("redrive", "dead-letters redrive", 1))
        .map(|command| command + " --offline --config bridge.yaml")
        .collect();
    let commands: Vec<&str> = commands.iter().map(String::as_str).collect();
    let all = asked(folder, &commands);
    let instant = regex_lite::Regex::new(r"20\d\d-\d\d-\d\dT[0-9:.]+Z").unwrap();
    let all = instant.replace_all(&all, "[instant]");
    let own = regex_lite::Regex::new(r#"call=\S+|who=\S+ via="uid [^"]+""#).unwrap();
    let name = |found: &regex_lite::Captures<'_>| match &found[0][..4] {
        "call" => "call=[id]",
        _ => "who=[own]",
    };
    own.replace_all(&all, name).into_owned()
}

#[tokio::test]
async fn dead_letters_are_redriven_and_deleted_while_no_bridge_runs() {
    let (folder, journal) = a_folder().await;
    journal.close();
    configured(folder.path());
    let answers = done(
        folder.path(),
        &[
            "redrive --all --dry-run",
            "redrive --all",
            "redrive --all --yes",
            "redrive telemetry~cloud~7~80000000 alarms~cloud~9~80000000 --yes",
        ],
    );
    insta::assert_snapshot!("offline_changing", answers);
    for (command, code, words) in [
        (
            "delete --route alarms --dry-run",
            0,
            "1 of 1 would be deleted",
        ),
        (
            "delete --route alarms --yes",
            0,
            "what=\"alarms~cloud~9~80000000\" outcome=\"deleted",
        ),
        (
            "delete alarms~cloud~9~80000000 --yes",
            1,
            "1 not: not_found 1",
        ),
        ("delete --state dead_letter --yes", 0, "0 of 0 deleted"),
        ("delete --binding clout --yes", 1, "0 of 0 deleted"),
        ("delete --binding clout --dry-run", 1, "no such binding"),
        ("redrive --binding clout --yes", 1, "no such binding"),
        ("redrive --route telemetri --dry-run", 1, "no such binding"),
        ("redrive --binding levels --yes", 0, "0 of 0 moved"),
    ] {
        let answer = done(folder.path(), &[command]);
        let status = format!("exit status {code}");
        assert!(
            answer.contains(&status) && answer.contains(words),
            "{answer}"
        );
    }
    let mut snapshot = JournalSnapshot::of(&folder.path().join("data")).unwrap();
    let key: BindingKey = "telemetry/cloud@up@plant-7".parse().unwrap();
    let queue = snapshot.entries(&key, View::Queue);
    let last = snapshot.read(&key, *queue.last().unwrap()).unwrap();
    let stored = last.message.unwrap();
    let cause = Some(RedriveOrigin {
        id: id(20),
        redrives: 2,
    });
    assert_eq!((queue.len(), stored.cause), (4, cause), "i21");
}

#[tokio::test]
async fn an_offline_change_is_refused_while_a_bridge_runs() {
    let (folder, _journal) = a_folder().await;
    configured(folder.path());
    // The open journal writes its file `head` in the background, at any time.
    let stable_files = || {
        let mut all = files(folder.path());
        all.retain(|(path, _)| !path.to_string_lossy().contains("data/head"));
        all
    };
    let before = stable_files();
    for command in ["redrive --all --yes", "delete --all --yes"] {
        let answer = done(folder.path(), &[command]);
        let holder = format!("(process {} on ", std::process::id());
        assert!(answer.contains("exit status 3"), "{answer}");
        assert!(answer.contains(&holder), "{answer}");
        assert!(answer.contains("leave out --offline"), "{answer}");
    }
    assert_eq!(stable_files(), before);
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn an_offline_change_is_refused_with_a_shared_queue_also_if_an_old_journal_is_left() {
    let (folder, journal) = a_folder().await;
    journal.close();
    let store = "store: { postgres: { url: 'postgres://bridge@localhost:5433/bridge' } }";
    let file = folder.path().join("bridge.yaml");
    std::fs::write(file, format!("{CONFIG}{store}\n")).unwrap();
    let before = files(folder.path());
    for command in [
        "redrive --all --yes",
        "delete --all --keep-archive --yes",
        "queue reassign alarms/cloud --to telemetry/cloud --yes",
    ] {
        let answer = done(folder.path(), &[command]);
        assert!(answer.contains("exit status 3"), "{answer}");
        assert!(answer.contains("ask a running replica"), "{answer}");
    }
    assert_eq!(files(folder.path()), before);

    configured(folder.path());
    let answer = done(folder.path(), &["delete --route alarms --yes"]);
    assert!(answer.contains("exit status 0"), "{answer}");
}

#[tokio::test]
async fn actions_can_be_selected_by_each_kind_that_the_api_knows() {
    let (folder, journal) = a_folder().await;
    journal.close();
    let select = |kind: &str| {
        let args = ["actions", "--action", kind, "--data-dir", "data"];
        said(&bridge(folder.path(), &args))
    };
    for kind in bridge_dlq_admin::ACTIONS {
        let answer = select(kind);
        assert!(answer.starts_with("exit status 0"), "{answer}");
    }
    assert!(select("leaf").starts_with("exit status 2"));
}

#[test]
fn an_offline_command_creates_no_journal() {
    let folder = tempfile::tempdir().unwrap();
    configured(folder.path());
    let answer = done(folder.path(), &["redrive --all --yes"]);
    assert!(answer.contains("exit status 3"), "{answer}");
    assert!(!folder.path().join("data").exists());
    std::fs::create_dir(folder.path().join("data")).unwrap();
    let answer = done(folder.path(), &["delete --all --yes"]);
    assert!(answer.contains("exit status 3"), "{answer}");
    assert!(answer.contains("there is no journal in data"), "{answer}");
    assert_eq!(files(&folder.path().join("data")), []);
}

/// A folder with `count` dead letters at each of two bindings. The journal is closed.
async fn many(count: u64) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    configured(folder.path());
    let data = folder.path().join("data");
    let (journal, _) = Journal::open(&data, JournalOptions::default()).unwrap();
    let info = || refused(Reason::PacketTooLarge, None, 20);
    let puts: Vec<_> = (0..count)
        .map(|number| {
            let message = stored(number, "sensors/1", number.to_string().as_bytes());
            let to = ["telemetry/cloud@up@plant-7", "telemetry/levels@up@plant-7"].map(|key| {
                PutTarget {
                    binding: key.parse().unwrap(),
                    placement: Placement::DeadLetter(info()),
                }
            });
            journal.put(Arc::new(message), to.into())
        })
        .collect();
    for put in puts {
        put.await.unwrap();
    }
    journal.close();
    folder
}

fn redriving(folder: &Path) -> Child {
    Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"))
        .args(["dead-letters", "redrive", "--binding", "cloud", "--yes"])
        .args(["--offline", "--config", "bridge.yaml"])
        .current_dir(folder)
        .env_clear()
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

/// The messages of `telemetry/cloud`: the original id of each one, and whether it was redriven.
fn places(folder: &Path) -> Vec<(MessageId, bool)> {
    let mut snapshot = JournalSnapshot::of(&folder.join("data")).unwrap();
    let key: BindingKey = "telemetry/cloud@up@plant-7".parse().unwrap();
    let mut places = Vec::new();
    for (view, redriven) in [(View::Queue, true), (View::DeadLetters, false)] {
        snapshot.visit(&key, view, |_, entry| {
            let stored = entry.unwrap().message.unwrap();
            assert_eq!(stored.cause.is_some(), redriven);
            let original = stored.cause.map_or(stored.id, |cause| cause.id);
            places.push((original, redriven));
        });
    }
    places
}

fn redriven(folder: &Path) -> usize {
    places(folder).iter().filter(|(_, moved)| *moved).count()
}

/// Waits until the command has redriven some messages, but not all.
async fn begun(folder: &Path, child: &mut Child) {
    let deadline = Instant::now() + Duration::from_secs(30);
    while redriven(folder) == 0 {
        assert!(Instant::now() < deadline, "nothing was redriven");
        assert!(
            child.try_wait().unwrap().is_none(),
            "it is not in the middle"
        );
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

#[tokio::test]
async fn i21_a_kill_in_the_middle_of_an_offline_redrive_loses_and_doubles_nothing() {
    const COUNT: u64 = 6_000;
    let folder = many(COUNT).await;
    let folder = folder.path();
    let mut child = redriving(folder);
    begun(folder, &mut child).await;
    child.kill().unwrap();
    child.wait().unwrap();
    let halfway = redriven(folder);
    assert!((1..6_000).contains(&halfway), "{halfway}");
    let whole: BTreeMap<MessageId, bool> = places(folder).into_iter().collect();
    let all: Vec<MessageId> = (0..COUNT).map(id).collect();
    assert!(whole.keys().copied().eq(all.iter().copied()), "i09");
    assert_eq!(places(folder).len(), all.len(), "i09");
    let recorded = asked(folder, &["actions --config bridge.yaml"]);
    assert!(
        recorded.contains("the process died during it"),
        "{recorded}"
    );

    let rest = redriving(folder).wait_with_output().unwrap();
    let answer = said(&rest);
    let left = all.len() - halfway;
    assert!(rest.status.success(), "{answer}");
    assert!(
        answer.contains(&format!("done; {left} of {left} moved\n")),
        "{answer}"
    );
    let order: Vec<_> = places(folder).into_iter().map(|(id, _)| id).collect();
    assert_eq!(
        (redriven(folder), order),
        (all.len(), all),
        "the oldest first"
    );
}

#[tokio::test]
async fn an_interrupted_offline_redrive_reports_its_progress() {
    let folder = many(6_000).await;
    let mut child = redriving(folder.path());
    begun(folder.path(), &mut child).await;
    let pid = Pid::from_child(&child);
    kill_process(pid, Signal::INT).unwrap();
    let output = child.wait_with_output().unwrap();
    let answer = said(&output);
    assert_eq!(output.status.code(), Some(1), "{answer}");
    let moved = redriven(folder.path());
    assert!(moved < 6_000, "{answer}");
    let told = format!("binding=cloud: cancelled; {moved} of ");
    assert!(answer.contains(&told), "{told}: {answer}");
}

#[tokio::test]
async fn i13_the_bounds_of_the_configuration_hold_offline() {
    // A redrive fills at most half of the three places.
    let folder = many(5).await;
    let answer = done(folder.path(), &["redrive --binding levels --yes"]);
    assert!(answer.contains("exit status 1"), "{answer}");
    assert!(answer.contains("1 of 5 moved"), "{answer}");
    assert_eq!(answer.matches("  queue_full").count(), 4, "{answer}");
}
