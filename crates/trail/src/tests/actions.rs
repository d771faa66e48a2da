//! Actions that are damaged, or that cannot be recorded.

use super::*;

fn action(what: &str) -> OperatorAction {
    let actor = r#"{"name":"alice","via":"a test"}"#;
    let text = format!(
        r#"{{"id":"{}","part":0,"at":{START},"actor":{actor},"action":"delete","what":""}}"#,
        what.len()
    );
    OperatorAction {
        what: what.to_owned(),
        ..serde_json::from_str(&text).unwrap()
    }
}

fn open(folder: &Path) -> (Trail, TrailThread) {
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(START)));
    let options = AuditOptions {
        data_dir: Some(folder.to_owned()),
        ..AuditOptions::default()
    };
    Trail::open(storage(folder), LIMITS, options, clock).unwrap()
}

#[test]
fn a_damaged_action_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    let (trail, thread) = open(folder.path());
    for what in ["a", "the second", "third"] {
        block_on(trail.record_action(action(what))).unwrap();
    }
    drop(thread);
    assert!(!trail.actions(None).unwrap().is_damaged);
    let path = file(folder.path(), START);
    let mut bytes = fs::read(&path).unwrap();
    let at = bytes.windows(6).position(|word| word == b"second").unwrap();
    bytes[at] ^= 1;
    fs::write(path, bytes).unwrap();
    let found = trail.actions(None).unwrap();
    assert_eq!((found.actions.len(), found.is_damaged), (2, true));
}

#[test]
fn an_action_without_room_counts_as_lost() {
    let folder = tempfile::tempdir().unwrap();
    let (trail, thread) = open(folder.path());
    assert!(block_on(trail.record_event(vec![0; 17 << 20])).is_err());
    assert_eq!((trail.lost(), trail.has_unreported_loss()), (1, true));
    drop(thread);
    assert!(trail.gaps(None, None).unwrap().is_incomplete);
}

#[test]
fn a_trail_that_could_not_be_opened_says_so_and_takes_no_action() {
    let trail = Trail::failed(&io::Error::other("no disk"));
    assert!(trail.problem().unwrap().ends_with("no disk"));
    assert!(block_on(trail.record_action(action("a"))).is_err());
}

#[test]
fn a_file_of_an_offline_command_is_kept_unless_only_its_last_line_is_torn() {
    let folder = tempfile::tempdir().unwrap();
    let line = |what| serde_json::to_string(&action(what)).unwrap();
    let [torn, damaged] = ["1.actions", "2.actions"].map(|name| folder.path().join(name));
    fs::write(&torn, format!("{}\n{{\"id", line("a"))).unwrap();
    fs::write(&damaged, format!("{{\"id\n{}\n", line("bb"))).unwrap();
    let (trail, _thread) = open(folder.path());
    assert!(block_on(trail.flush()));
    assert_eq!((torn.exists(), damaged.exists()), (false, true));
    let found = trail.actions(None).unwrap();
    assert_eq!((found.actions.len(), found.is_damaged), (2, true));
}

#[test]
fn a_run_without_a_trail_is_a_gap() {
    let folder = tempfile::tempdir().unwrap();
    let run = || {
        let (trail, _thread) = open(folder.path());
        block_on(trail.record_action(action("a"))).unwrap();
        let gaps = trail.gaps(None, None).unwrap().gaps;
        gaps.iter().filter(|gap| gap.cause == GapCause::Off).count()
    };
    assert_eq!((run(), run()), (0, 0));
    TrailFolder::new(folder.path()).mark_off().unwrap();
    assert_eq!((run(), run()), (1, 1));
}
