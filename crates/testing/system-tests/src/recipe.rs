//! Runs a recipe from its file in `config/`, with the commands of its page. Only the addresses are replaced,
//! and a monitor is added.

pub mod catalog;
pub mod site;

use std::fs;
use std::path::Path;
use std::time::Duration;

use bridge_testkit::{BridgeProcess, Installation, Mosquitto, RawClient, RawPublish, wait_for};
use tokio::process::Command;

use crate::deployment::{Deployment, Peers};

/// How long a test waits for anything.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// The first broker of the recipes.
pub const PLANT: &str = "localhost:1883";
/// Their second broker.
pub const CLOUD: &str = "localhost:1884";

/// The text of a file of the repository.
pub fn read(path: &str) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    fs::read_to_string(root.join(path)).unwrap()
}

/// The first fenced block of a language.
pub fn block(page: &str, language: &str) -> String {
    blocks(page, language).remove(0)
}

/// All fenced blocks of a language.
pub fn blocks(page: &str, language: &str) -> Vec<String> {
    let (page, fence) = (read(page), format!("```{language}\n"));
    let content = |rest: &str| rest.split_once("```").unwrap().0.to_owned();
    page.split(&fence).skip(1).map(content).collect()
}

/// The standard output of a command, which has to succeed.
pub async fn output_of(command: &mut Command) -> String {
    let output = command.output().await.unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Runs the `mosquitto_pub` lines of a page, and the line that sets their time `T`. The brokers stand for the ports 1883 and 1884.
pub async fn publish_as_in(page: &str, brokers: &[&Mosquitto]) {
    let page = read(page);
    let lines = page
        .lines()
        .filter(|it| it.starts_with("mosquitto_pub ") || it.starts_with("T="));
    let mut script = lines.collect::<Vec<_>>().join("\n");
    assert!(!script.is_empty(), "the page publishes nothing");
    for (shown, broker) in (1883..).zip(brokers) {
        let real = format!(" -h 127.0.0.1 -p {} ", broker.port());
        script = script.replace(&format!(" -p {shown} "), &real);
    }
    bridge_testkit::require_program("mosquitto_pub");
    let mut shell = Command::new("sh");
    shell.env("PATH", bridge_testkit::search_path());
    output_of(shell.args(["-ec", &script])).await;
}

/// Publishes these topics and payloads.
pub async fn publish<P: AsRef<str>>(broker: &Mosquitto, messages: &[(impl AsRef<str>, P)]) {
    let mut client = RawClient::connect(broker.port(), "sensor").await.unwrap();
    let messages = messages
        .iter()
        .map(|(topic, payload)| RawPublish::new(topic.as_ref(), payload.as_ref().to_owned()));
    let messages: Vec<_> = messages.collect();
    client.publish_all(messages, 20).await.expect_all_accepted();
    client.disconnect().await.unwrap();
}

/// A client that has subscribed with QoS 1.
pub async fn subscriber(broker: &Mosquitto, filter: &str) -> RawClient {
    let mut client = RawClient::connect(broker.port(), "reader").await.unwrap();
    assert_eq!(client.subscribe(&[(filter, 1)]).await.unwrap(), [1]);
    client
}

/// The next messages, each as `topic payload`.
pub async fn next(subscriber: &mut RawClient, count: usize) -> Vec<String> {
    let messages = subscriber.collect(count, TIMEOUT).await.unwrap();
    let line = |it: &RawPublish| format!("{} {}", it.topic, String::from_utf8_lossy(&it.payload));
    messages.iter().map(line).collect()
}

/// A running bridge with the file of a recipe.
pub struct Recipe {
    program: &'static str,
    /// The bridge.
    pub bridge: BridgeProcess,
    peers: Peers,
    /// Its configuration and its data.
    pub installation: Installation,
}

impl Recipe {
    /// Like [`Self::of_text`], with a file in `config/`.
    pub async fn run(program: &'static str, file: &str, ports: &[(&str, u16)]) -> Self {
        Self::of_text(program, read(&format!("config/{file}")), ports).await
    }

    /// Puts a port of 127.0.0.1 in place of each address. The file must pass `check`, which runs
    /// its `tests`, without a warning.
    pub async fn of_text(program: &'static str, text: String, ports: &[(&str, u16)]) -> Self {
        Self::deployed(program, text, ports, Deployment::Single, (0, "")).await
    }

    /// Like [`Self::of_text`]. `admin` has the port and the token of the admin API.
    pub async fn deployed(
        program: &'static str,
        mut text: String,
        ports: &[(&str, u16)],
        deployment: Deployment,
        admin: (u16, &str),
    ) -> Self {
        for (address, port) in ports {
            assert!(text.contains(address), "{address} is not in\n{text}");
            text = text.replace(address, &format!("127.0.0.1:{port}"));
        }
        let installation = Installation::with(|port| {
            format!("{text}monitor: {{ listen: \"127.0.0.1:{port}\" }}\n")
        });
        // These always have a warning.
        let strict = if text.contains("3.1.1") || text.contains("+pubsub://") {
            ""
        } else {
            " --deny-warnings"
        };
        command(program, &installation, &format!("check{strict}")).await;
        let (bridge, peers) = deployment
            .start(&installation, installation.bridge(program), admin)
            .await;
        Self {
            program,
            bridge,
            peers,
            installation,
        }
    }

    /// Runs a command with this configuration, and returns its output. It has to succeed.
    pub async fn command(&self, words: &str) -> String {
        command(self.program, &self.installation, words).await
    }

    /// Lets each process apply the file. `token` is that of the admin API.
    pub async fn reload(&self, token: &str) {
        if self.peers.is_empty() {
            self.command("reload").await;
        }
        for url in self.peers.admin_urls() {
            let mut reload = Command::new(self.program);
            reload.args(["reload", "--url", &url]);
            output_of(reload.env("BRIDGE_ADMIN_TOKEN", token)).await;
        }
    }

    /// Waits until a binding has delivered and given up exactly this many messages.
    pub async fn settled(&self, route: &str, binding: &str, delivered: u64, dead_letters: u64) {
        let what = format!("{delivered} are delivered, and {dead_letters} are dead letters");
        wait_for(&what, TIMEOUT, async || {
            let now = self.peers.ledger(&self.bridge, (route, binding)).await;
            let counts = (now.delivered, now.dead_letters);
            (counts == (delivered, dead_letters) && now.is_drained()).then_some(())
        })
        .await;
    }

    /// Waits until the answer of `find` has all of these words.
    pub async fn finds(&self, topic: &str, words: &[&str]) {
        wait_for(&format!("`find` says {words:?}"), TIMEOUT, async || {
            let answer = self.command(&format!("find {topic}")).await;
            words.iter().all(|it| answer.contains(it)).then_some(())
        })
        .await;
    }
}

async fn command(program: &str, installation: &Installation, words: &str) -> String {
    let mut command = Command::new(program);
    command.env("BRIDGE_CONFIG", installation.config_path());
    output_of(command.args(words.split(' '))).await
}
