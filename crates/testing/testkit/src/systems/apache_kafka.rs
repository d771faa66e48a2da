//! A cluster of Apache Kafka with its `ZooKeeper`, and Confluent's client for Python.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use bridge_test_programs::{apache_kafka_folder, clients_folder};
use serde_json::Value;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use super::{ServerMessage, TIMEOUT};
use crate::program::{Server, run_client};
use crate::{PortLease, Proxy, wait_for};

/// The jars of the broker, and two libraries that it needs, below the folder of Presto.
const CLASS_PATH: [&str; 3] = [
    "plugin/kafka/*",
    "plugin/delta/scala-library-2.12.11.jar",
    "lib/jackson-annotations-2.10.0.jar",
];

/// The setting with the passwords, without its last `;`.
const PASSWORDS: &str = "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
    org.apache.kafka.common.security.plain.PlainLoginModule required user_bridge=\"its-password\"";

/// A running cluster. Anonymous clients may do everything. The user `bridge` has only the rights that the
/// action `allow` of the [client](Self::client) gives it.
#[derive(Debug)]
pub struct ApacheKafka {
    brokers: Vec<KafkaBroker>,
    zookeeper: (Server, PortLease),
    folder: TempDir,
}

#[derive(Debug)]
struct KafkaBroker {
    server: Server,
    command: Command,
    anonymous: PortLease,
    with_login: PortLease,
    _proxied: Option<PortLease>,
}

impl ApacheKafka {
    /// Starts this many brokers, whose ids begin at 0.
    pub async fn start(count: usize) -> Self {
        Self::launch(count, None).await
    }

    /// Starts one broker, and a proxy to a listener that sends its clients back to this proxy. The clients of the
    /// test do not use it.
    pub async fn behind_proxy() -> (Self, Proxy) {
        let listener = PortLease::take();
        let proxy = Proxy::start(listener.port()).await;
        let cluster = Self::launch(1, Some((listener, proxy.port()))).await;
        (cluster, proxy)
    }

    /// `proxied` is a further listener of the first broker, and the port that this listener advertises.
    async fn launch(count: usize, mut proxied: Option<(PortLease, u16)>) -> Self {
        let (folder, zookeeper_port) = (TempDir::new().unwrap(), PortLease::take());
        let (path, port) = (folder.path(), zookeeper_port.port());
        let settings = format!(
            "clientPort={port}\nclientPortAddress=127.0.0.1\ndataDir={}\ntickTime=1000\nforceSync=no\n4lw.commands.whitelist=dump\n",
            path.join("zookeeper").display()
        );
        let main = "org.apache.zookeeper.server.ZooKeeperServerMain";
        let mut command = java(main, &path.join("zookeeper.cfg"), &settings);
        let zookeeper = Server::listening(&mut command, &path.join("zookeeper.log"), port).await;
        let broker = |id| KafkaBroker::start(path, id, count, port, proxied.take());
        let mut brokers: Vec<_> = (0..count).map(broker).collect();
        for broker in &mut brokers {
            broker.server.until_logged("] started").await;
        }
        Self {
            brokers,
            zookeeper: (zookeeper, zookeeper_port),
            folder,
        }
    }

    /// The fields of a session without a login.
    pub fn session(&self) -> String {
        let url = |broker: &KafkaBroker| format!("'kafka://127.0.0.1:{}'", broker.anonymous.port());
        let urls: Vec<_> = self.brokers.iter().map(url).collect();
        format!("url: [{}]", urls.join(", "))
    }

    /// The fields of a session with the user `bridge`.
    pub fn session_with_login(&self) -> String {
        format!(
            "url: '{}', username: bridge, password: its-password",
            self.login_url()
        )
    }

    /// The listener with SASL. It takes passwords, and tokens without a signature. The user `rotating` may do
    /// everything. A connection ends with its token, unless it brings a new one (KIP-368).
    pub fn login_url(&self) -> String {
        format!("kafka://127.0.0.1:{}", self.brokers[0].with_login.port())
    }

    /// Restarts the first broker with this password for the user `rotating`.
    pub async fn set_password(&mut self, password: &str) {
        let file = self.folder.path().join("0.properties");
        // Of two lines for one setting, the later one counts.
        let settings = fs::read_to_string(&file).unwrap();
        let line = format!("{PASSWORDS} user_rotating=\"{password}\";");
        fs::write(file, format!("{settings}\n{line}")).unwrap();
        self.kill(0).await;
        self.restart(0).await;
    }

    /// Runs an action of `kafka.py`, whose first lines list them, and returns its output.
    pub async fn client(&self, action: &str, input: &str) -> String {
        run_client(&mut self.python(action), input.as_bytes()).await
    }

    fn python(&self, action: &str) -> Command {
        let mut python = Command::new(clients_folder().join("bin/python"));
        python.args(["-c", include_str!("kafka.py"), &self.addresses()]);
        python.args(action.split(' '));
        python
    }

    /// The host and the port of each broker, separated by commas.
    pub fn addresses(&self) -> String {
        let address = |broker: &KafkaBroker| format!("127.0.0.1:{}", broker.anonymous.port());
        let addresses: Vec<_> = self.brokers.iter().map(address).collect();
        addresses.join(",")
    }

    /// Starts a client that sends each line of its input once. It answers each one with the byte
    /// `y` if the broker has acknowledged it, and otherwise with `n`.
    pub fn producer(&self, topic: &str) -> Child {
        let mut python = self.python(&format!("write-each {topic}"));
        python.stdin(Stdio::piped()).stdout(Stdio::piped());
        let started = python.kill_on_drop(true).spawn();
        started.expect("the client starts")
    }

    /// The records of a topic that have headers.
    pub async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage> {
        let arrival = |line| {
            let mut record: Value = serde_json::from_str(line).unwrap();
            ServerMessage {
                payload: record["payload"].as_str().unwrap().to_owned(),
                headers: serde_json::from_value(record["headers"].take()).unwrap(),
            }
        };
        let output = self.client(&format!("show {topic}"), "").await;
        output.lines().map(arrival).collect()
    }

    /// Halts a broker (SIGSTOP), or resumes it.
    pub fn set_halted(&self, id: usize, halted: bool) {
        self.brokers[id].server.set_halted(halted);
    }

    /// The id of the broker that leads the only partition of `topic`. Waits until all replicas are in sync.
    pub async fn leader(&self, topic: &str) -> usize {
        let output = self.client(&format!("leader {topic}"), "").await;
        output.trim().parse().unwrap()
    }

    /// Kills a broker with SIGKILL.
    pub async fn kill(&mut self, id: usize) {
        self.brokers[id].server.kill().await;
    }

    /// Starts a broker again, as soon as `ZooKeeper` has noticed its end. Before that, the broker would exit.
    pub async fn restart(&mut self, id: usize) {
        let (port, node) = (self.zookeeper.1.port(), format!("/brokers/ids/{id}\n"));
        wait_for("ZooKeeper forgets the broker", TIMEOUT, async || {
            let mut stream = TcpStream::connect(("127.0.0.1", port)).await.ok()?;
            stream.write_all(b"dump").await.ok()?;
            let mut nodes = String::new();
            stream.read_to_string(&mut nodes).await.ok()?;
            (nodes.contains("ephemeral nodes") && !nodes.contains(&node)).then_some(())
        })
        .await;
        let (broker, log) = (
            &mut self.brokers[id],
            self.folder.path().join(format!("{id}.log")),
        );
        fs::remove_file(&log).unwrap();
        broker.server = Server::start(&mut broker.command, &log);
        broker.server.until_logged("] started").await;
    }
}

impl KafkaBroker {
    fn start(
        folder: &Path,
        id: usize,
        count: usize,
        zookeeper: u16,
        proxied: Option<(PortLease, u16)>,
    ) -> Self {
        let (anonymous, with_login) = (PortLease::take(), PortLease::take());
        let listeners = |proxied: Option<u16>| {
            let further = proxied.map(|port| format!(",PROXIED://127.0.0.1:{port}"));
            format!(
                "PLAINTEXT://127.0.0.1:{},SASL_PLAINTEXT://127.0.0.1:{}{}",
                anonymous.port(),
                with_login.port(),
                further.unwrap_or_default()
            )
        };
        let settings = format!(
            "broker.id={id}
             log.dirs={}
             zookeeper.connect=127.0.0.1:{zookeeper}
             zookeeper.connection.timeout.ms=60000
             listeners={}
             advertised.listeners={}
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,PROXIED:PLAINTEXT
             sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
             {PASSWORDS};
             listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"broker\";
             listener.name.sasl_plaintext.oauthbearer.connections.max.reauth.ms=60000
             authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer
             super.users=User:ANONYMOUS;User:rotating
             auto.create.topics.enable=false
             min.insync.replicas={}
             offsets.topic.replication.factor={count}
             offsets.topic.num.partitions=3
             group.initial.rebalance.delay.ms=0
             log.cleaner.enable=false",
            folder.join(id.to_string()).display(),
            listeners(proxied.as_ref().map(|(listener, _)| listener.port())),
            listeners(proxied.as_ref().map(|(_, advertised)| *advertised)),
            count / 2 + 1,
        );
        let mut command = java(
            "kafka.Kafka",
            &folder.join(format!("{id}.properties")),
            &settings,
        );
        Self {
            server: Server::start(&mut command, &folder.join(format!("{id}.log"))),
            command,
            anonymous,
            with_login,
            _proxied: proxied.map(|(listener, _)| listener),
        }
    }
}

/// Writes `settings` to `file`, and returns the command that runs the class `main` with it.
fn java(main: &str, file: &Path, settings: &str) -> Command {
    let folder = apache_kafka_folder();
    assert!(
        folder.is_dir(),
        "Apache Kafka is not installed: run `cargo xtask setup`"
    );
    fs::write(file, settings).unwrap();
    let mut command = Command::new(folder.join("bin/java"));
    // These options make the start quick on a small machine.
    command.args(["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]);
    command.args(["-Dzookeeper.jmx.log4j.disable=true", "-cp"]);
    let jars = CLASS_PATH.map(|jar| folder.join("opt/presto-server").join(jar));
    command.arg(std::env::join_paths(jars).unwrap());
    command.arg(main).arg(file);
    command
}
