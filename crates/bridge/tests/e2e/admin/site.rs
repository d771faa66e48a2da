//! A bridge with an admin API, and commands that ask it.

use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};

use bridge_testkit::{
    BridgeProcess, Installation, Mosquitto, PortLease, RawPublish, TestConfig, open_terminal,
    wait_for,
};
use serde_json::Value;
use tokio::io::AsyncWriteExt as _;

use crate::fixture::{BRIDGE, TIMEOUT, publish, until_live};

pub(crate) const TOKEN: &str = "swordfish-0123456789abcdef";
pub(super) const DENYING: &str = "topic read #\ntopic write good/#\n";
pub(super) const GRANTING: &str = "topic readwrite #\n";

/// A bridge with an admin API, whose destination may refuse.
pub(super) struct Site {
    pub(super) source: Mosquitto,
    pub(super) destination: Mosquitto,
    pub(super) installation: Installation,
    pub(super) bridge: BridgeProcess,
    pub(super) admin: PortLease,
}

/// The exit status and the output of a command.
pub(crate) struct Said {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Said {
    pub(super) fn of(output: &Output) -> Self {
        Self {
            code: output.status.code().expect("it ends by itself"),
            out: String::from_utf8(output.stdout.clone()).expect("text"),
            err: String::from_utf8(output.stderr.clone()).expect("text"),
        }
    }

    pub(crate) fn all(&self) -> String {
        format!("exit {}\n{}---\n{}", self.code, self.out, self.err)
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.out).unwrap_or_else(|why| panic!("{why}: {}", self.all()))
    }
}

impl Site {
    pub(super) async fn start(section: impl FnOnce(u16) -> String) -> Self {
        Self::start_with(section, |config| config).await
    }

    pub(super) async fn start_with(
        section: impl FnOnce(u16) -> String,
        more: impl FnOnce(TestConfig) -> TestConfig,
    ) -> Self {
        let source = Mosquitto::start().await;
        let destination = Mosquitto::builder().acl(DENYING).start().await;
        let admin = PortLease::take();
        // If a refused message comes from the queue, it is deferred only for a short time.
        let config = TestConfig::between(source.url(), destination.url())
            .binding("deferred: { window: 1s, retry_interval: 1s }");
        let installation = Installation::new(&more(config.top(section(admin.port()))));
        std::fs::write(
            installation.config_path().with_file_name("token"),
            format!("{TOKEN}\n"),
        )
        .unwrap();
        let process = installation.bridge(BRIDGE).ready_path("/readyz?level=full");
        let bridge = process.start().await;
        // On the live path, refused messages become dead letters at once and in order.
        until_live(&bridge, "all/out", 1).await;
        Self {
            source,
            destination,
            installation,
            bridge,
            admin,
        }
    }

    pub(super) async fn plain() -> Self {
        Self::start(|port| format!("admin: {{ listen: \"127.0.0.1:{port}\", token_file: token }}"))
            .await
    }

    pub(super) fn token_file(&self) -> PathBuf {
        self.installation.config_path().with_file_name("token")
    }

    pub(super) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.admin.port())
    }

    pub(super) async fn ask(&self, words: &str) -> Said {
        ask(&self.admin, &self.installation, words).await
    }

    /// Publishes one message to each topic, waits until all are dead letters, and returns their
    /// ids.
    pub(super) async fn refused(&self, topics: &[&str]) -> Vec<String> {
        let messages = topics.iter().map(|topic| RawPublish::new(*topic, "21.5"));
        publish(self.source.port(), messages).await;
        wait_for("all are dead letters", TIMEOUT, async || {
            let listed = self.ask("dead-letters list --json --all").await;
            let ids = ids(&listed.json());
            (ids.len() == topics.len()).then_some(ids)
        })
        .await
    }
}

/// Runs a command with `--url` and `--token-file`.
pub(crate) async fn ask(admin: &PortLease, installation: &Installation, words: &str) -> Said {
    let url = format!("http://127.0.0.1:{}", admin.port());
    let token = installation.config_path().with_file_name("token");
    let place = ["--url", &url, "--token-file", token.to_str().unwrap()];
    let args: Vec<&str> = words.split(' ').chain(place).collect();
    run(&args, &[], b"").await
}

/// The ids of a list, in its order.
pub(crate) fn ids(listed: &Value) -> Vec<String> {
    let entries = listed["dead_letters"].as_array().expect("a list");
    let ids = entries
        .iter()
        .map(|entry| entry["id"].as_str().expect("an id"));
    ids.map(str::to_owned).collect()
}

/// Runs `mqtt-bridge` without a terminal, and with only these environment variables.
pub(crate) async fn run(args: &[&str], environment: &[(&str, &str)], input: &[u8]) -> Said {
    let mut child = tokio::process::Command::new(BRIDGE)
        .args(args)
        .env_clear()
        .env("TZ", "UTC")
        .envs(environment.iter().copied())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let mut stdin = child.stdin.take().unwrap();
    // Ignore errors: the command may not read its input.
    let _ = stdin.write_all(input).await;
    drop(stdin);
    let output = tokio::time::timeout(TIMEOUT, child.wait_with_output()).await;
    Said::of(&output.expect("it ends in time").unwrap())
}

pub(super) fn path(folder: &Path, name: &str) -> String {
    folder.join(name).to_str().unwrap().to_owned()
}

/// Runs a command on a terminal, and answers its question. Returns its exit status and its output.
pub(super) fn on_a_terminal(args: &[&str], answer: &str) -> (Option<i32>, String) {
    asked_on_a_terminal(args, || answer)
}

/// The same, but calls `answer` while the command waits for it.
pub(crate) fn asked_on_a_terminal<'a>(
    args: &[&str],
    answer: impl FnOnce() -> &'a str,
) -> (Option<i32>, String) {
    let (mut terminal, end) = open_terminal(24, 80).unwrap();
    let mut command = std::process::Command::new(BRIDGE);
    command.stdin(end.try_clone().unwrap());
    command
        .args(args)
        .stdout(end.try_clone().unwrap())
        .stderr(end);
    let mut child = command.spawn().unwrap();
    // Now only the child has this end of the terminal open, so reading ends when the child ends.
    drop(command);
    let mut shown = Vec::new();
    while !shown.ends_with(b"[y/N] ") {
        let mut byte = [0];
        assert_eq!(terminal.read(&mut byte).unwrap(), 1);
        shown.extend(byte);
    }
    terminal.write_all(answer().as_bytes()).unwrap();
    // When the other end of a terminal is closed, Linux returns EIO instead of end of file.
    let _ = terminal.read_to_end(&mut shown);
    let code = child.wait().unwrap().code();
    (code, String::from_utf8(shown).unwrap())
}
