//! Tests of `mqtt-bridge demo`, on a terminal and without one.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};

use bridge_testkit::open_terminal;
use rustix::process::{Pid, Signal, kill_process};

/// The demo, with its folder inside `tmp`.
fn demo(tmp: &Path, args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"));
    command
        .arg("demo")
        .args(args)
        .env("TMPDIR", tmp)
        .env("TERM", "xterm")
        .env_remove("CI")
        .env_remove("NO_COLOR")
        .stdin(Stdio::null());
    command
}

fn text(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).unwrap()
}

/// The files that are left in the temporary folder.
fn left_behind(tmp: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(tmp).unwrap();
    entries.map(|entry| entry.unwrap().path()).collect()
}

/// The numbers of the ledger line: received, then the places where messages are.
fn ledger(text: &str) -> (u64, Vec<u64>) {
    let line = text.lines().find(|line| line.contains("ledger: ")).unwrap();
    let mut numbers = line.split_whitespace().filter_map(|word| {
        let digits = word.replace(',', "");
        digits.parse::<u64>().ok()
    });
    (numbers.next().unwrap(), numbers.collect())
}

/// The number before this word in the table at the end of the demo.
fn counted(text: &str, word: &str) -> u64 {
    let (_, table) = text.split_once("Nothing was lost").unwrap();
    let (before, _) = table.split_once(&format!(" {word} ")).unwrap();
    let number = before.split_whitespace().last().unwrap();
    number.replace(',', "").parse().unwrap()
}

/// A demo that is killed when its test is over.
struct Running(Child);

impl Running {
    fn wait(&mut self) -> ExitStatus {
        self.0.wait().unwrap()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // Ignore errors: the demo has usually ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn i24_the_demo_redrives_and_finds_the_refused_messages_and_leaves_nothing_behind() {
    let tmp = tempfile::tempdir().unwrap();
    let output = demo(tmp.path(), &["--fast"]).output().unwrap();
    let text = text(&output);

    assert!(output.status.success(), "{output:?}");
    assert!(text.contains("Nothing was lost"), "{text}");
    let (received, places) = ledger(&text);
    let &[delivered, queued, deferred, dead, dropped] = places.as_slice() else {
        panic!("a ledger of five places was expected in {text}");
    };
    assert_eq!(received, places.iter().sum::<u64>(), "{text}");
    assert!(delivered > 100, "{text}");
    // The sensors, the bridge and the subscriber at the cloud each count for themselves.
    let [published, arrived] = ["published", "arrived"].map(|word| counted(&text, word));
    assert_eq!([received, delivered, arrived], [published; 3], "{text}");
    assert!(counted(&text, "waited") > 0, "{text}");
    assert_eq!(counted(&text, "refused"), 5, "{text}");
    assert_eq!((queued, deferred, dead, dropped), (0, 0, 0, 0), "{text}");
    assert!(
        text.contains("ACL corrected; 5 refused messages arrived"),
        "{text}"
    );
    let (_, answer) = text.split_once("mqtt-bridge find --id ").unwrap();
    let answer: Vec<&str> = answer.lines().skip(1).map(str::trim).collect();
    assert!(
        answer.first().unwrap().starts_with("delivered 20"),
        "{text}"
    );
    // A refusal on the live path makes a dead letter, and one on the queue path defers (I10). On a
    // busy machine, all five messages may be stored before they are sent.
    if text.contains("Refused: 0 dead letters") {
        assert!(text.contains("5 deferred"), "{text}");
    } else {
        let before = answer.get(1).unwrap();
        assert!(
            before.starts_with("became a dead letter") && before.contains("not_authorized"),
            "{text}"
        );
    }
    assert!(!text.contains('\u{1b}'), "no escape codes in a log: {text}");
    assert!(text.trim_end().ends_with("the real thing"), "{text}");
    assert_eq!(left_behind(tmp.path()), Vec::<PathBuf>::new());
}

#[test]
fn a_demo_that_is_kept_can_be_looked_at() {
    let tmp = tempfile::tempdir().unwrap();
    let output = demo(tmp.path(), &["--fast", "--keep"]).output().unwrap();
    assert!(output.status.success(), "{output:?}");

    let left = left_behind(tmp.path());
    let [folder] = left.as_slice() else {
        panic!("one folder was expected, not {left:?}");
    };
    assert!(text(&output).contains(&folder.display().to_string()));
    let log = fs::read_to_string(folder.join("bridge.log")).unwrap();
    assert!(
        log.contains("not_authorized"),
        "the refusal is in the log: {log}"
    );
    assert!(folder.join("data/journal").is_dir());
    let check = Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"))
        .arg("check")
        .arg(folder.join("bridge.yaml"))
        .output()
        .unwrap();
    assert!(check.status.success(), "{check:?}");
}

#[test]
fn an_interrupted_demo_says_so_and_leaves_nothing_behind() {
    // In the middle of a chapter, and while the bridge is being restarted.
    for (args, chapter) in [(&[][..], "1 Live"), (&["--fast"], "3 Restart")] {
        let tmp = tempfile::tempdir().unwrap();
        let mut command = demo(tmp.path(), args);
        let mut demo = Running(command.stdout(Stdio::piped()).spawn().unwrap());
        let mut lines = BufReader::new(demo.0.stdout.take().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap().contains(chapter)));

        let pid = Pid::from_child(&demo.0);
        kill_process(pid, Signal::INT).unwrap();

        assert_eq!(demo.wait().code(), Some(130), "{chapter}");
        assert!(lines.any(|line| line.unwrap().contains("interrupted")));
        assert_eq!(left_behind(tmp.path()), Vec::<PathBuf>::new());
    }
}

#[test]
fn on_a_terminal_a_panel_is_redrawn_and_the_cursor_comes_back() {
    let tmp = tempfile::tempdir().unwrap();
    let (mut terminal, end) = open_terminal(40, 80).unwrap();

    let mut command = demo(tmp.path(), &["--fast"]);
    let mut demo = Running(command.stdout(end).spawn().unwrap());
    // Now only the demo has this end of the terminal open, so reading ends when the demo ends.
    drop(command);
    let mut shown = Vec::new();
    // When the other end of a terminal is closed, Linux returns EIO instead of end of file.
    let _ = terminal.read_to_end(&mut shown);
    let shown = String::from_utf8(shown).unwrap();

    assert!(demo.wait().success(), "{shown}");
    assert!(
        shown.contains("\u{1b}[32m  ✔ \u{1b}[0m"),
        "colours: {shown}"
    );
    let frames = shown.matches("\u{1b}[?25l\u{1b}[").count();
    assert!(frames > 10, "{frames} redrawn frames in {shown}");
    let end = shown.trim_end();
    assert!(
        end.ends_with("\u{1b}[?25h"),
        "the cursor is hidden: {shown}"
    );
}

#[test]
fn the_terminal_and_the_environment_decide_on_the_panel_and_the_colours() {
    for (rows, (name, value), has_panel, has_colours) in [
        (40, ("TERM", "xterm"), true, true),
        (23, ("TERM", "xterm"), false, true),
        (40, ("NO_COLOR", "1"), true, false),
        (40, ("TERM", "dumb"), false, false),
        (40, ("CI", "true"), false, false),
    ] {
        let tmp = tempfile::tempdir().unwrap();
        let (terminal, end) = open_terminal(rows, 80).unwrap();
        let mut command = demo(tmp.path(), &["--fast"]);
        let running = Running(command.env(name, value).stdout(end).spawn().unwrap());
        // If the demo fails, reading ends, because only the demo has this end open.
        drop(command);
        let mut terminal = BufReader::new(terminal);
        let mut shown = String::new();
        while !shown.contains("1 Live") {
            let length = terminal.read_line(&mut shown).unwrap();
            assert!(length > 0, "the first chapter is missing: {shown}");
        }
        drop(running);

        let case = format!("{rows} rows and {name}={value}: {shown}");
        assert_eq!(shown.contains("\u{1b}[?25l"), has_panel, "{case}");
        assert_eq!(shown.contains("\u{1b}[0m"), has_colours, "{case}");
    }
}
