//! A Redis server, a Sentinel, and `redis-cli`.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use serde_json::Value;
use tempfile::TempDir;
use tokio::process::Command;

use super::{
    EndlessAnswer, ServerMessage, SystemUnderTest, SystemWithAnswers, SystemWithLogin, TIMEOUT,
};
use crate::program::{Server, installed, run_client};
use crate::{PortLease, Proxy, RawPublish, wait_for};

/// A running Redis with an append-only file. It is killed on drop.
#[derive(Debug)]
pub struct RedisServer {
    server: Server,
    command: Command,
    port: PortLease,
    proxy: Proxy,
    folder: TempDir,
}

impl RedisServer {
    /// Starts a server with further command-line `options`.
    pub async fn start_with(options: &[&str]) -> Self {
        let (port, folder) = (PortLease::take(), TempDir::new().unwrap());
        let mut command = installed("redis-server");
        // By default, Redis may answer before it writes while an earlier sync is running.
        command
            .args(["--appendonly", "yes", "--appendfsync", "no"])
            .args(["--bind", "127.0.0.1", "--port", &port.port().to_string()])
            .args(options)
            .current_dir(&folder);
        let server = Server::listening(&mut command, &folder.path().join("log"), port.port()).await;
        let redis = Self {
            server,
            command,
            proxy: Proxy::start(port.port()).await,
            port,
            folder,
        };
        redis.loaded().await;
        redis.call("SET text 'not a stream'").await;
        redis
    }

    /// Halts the server (SIGSTOP), or resumes it.
    pub fn set_halted(&self, halted: bool) {
        self.server.set_halted(halted);
    }

    /// The port of the server itself.
    pub const fn port(&self) -> u16 {
        self.port.port()
    }

    /// Runs commands, one on each line, and returns the last reply. An error is a text.
    pub async fn call(&self, commands: &str) -> Value {
        call(self.port(), commands).await
    }

    /// Starts another server, and waits until it is a replica of this one.
    pub async fn replica(&self) -> Self {
        let replica = Self::start().await;
        self.call("CONFIG SET repl-diskless-sync-delay 0").await;
        replica
            .call(&format!("REPLICAOF 127.0.0.1 {}", self.port()))
            .await;
        wait_for("the replica has the data", TIMEOUT, async || {
            (replica.call("ROLE").await[3] == "connected").then_some(())
        })
        .await;
        replica
    }

    async fn loaded(&self) {
        wait_for(
            "Redis has loaded its data",
            Duration::from_secs(30),
            async || (self.call("PING").await == "PONG").then_some(()),
        )
        .await;
    }
}

/// A running Sentinel, which monitors a primary under the name `main`. It is killed on drop.
#[derive(Debug)]
pub struct RedisSentinel {
    _server: Server,
    port: PortLease,
    _folder: TempDir,
}

impl RedisSentinel {
    /// Starts the Sentinel, and waits until it knows this many `replicas`.
    pub async fn start(primary: &RedisServer, replicas: usize) -> Self {
        let (port, folder) = (PortLease::take(), TempDir::new().unwrap());
        let file = folder.path().join("sentinel.conf");
        let text = format!(
            "bind 127.0.0.1\nport {}\nsentinel monitor main 127.0.0.1 {} 1\n",
            port.port(),
            primary.port()
        );
        std::fs::write(&file, text).unwrap();
        let mut command = installed("redis-server");
        command.arg(&file).arg("--sentinel").current_dir(&folder);
        let sentinel = Self {
            _server: Server::listening(&mut command, &folder.path().join("log"), port.port()).await,
            port,
            _folder: folder,
        };
        wait_for("the Sentinel knows the replicas", TIMEOUT, async || {
            let known = sentinel.call("SENTINEL REPLICAS main").await;
            let follows = |replica: &&Value| pairs(replica)["master-link-status"] == "ok";
            (known.as_array()?.iter().filter(follows).count() == replicas).then_some(())
        })
        .await;
        sentinel
    }

    /// The URL of the Sentinel itself.
    pub fn url(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port.port())
    }

    /// Like [`RedisServer::call`].
    pub async fn call(&self, commands: &str) -> Value {
        call(self.port.port(), commands).await
    }
}

impl SystemWithLogin for RedisServer {
    const LOGIN_REFUSAL: &str = "WRONGPASS";

    async fn set_password(&mut self, password: &str) {
        let change = format!("ACL SETUSER rotating on resetpass >{password} ~* +@all");
        assert_eq!(self.call(&change).await, "OK");
    }
}

impl SystemWithAnswers for RedisServer {
    const URL: &str = "redis://127.0.0.1:PORT";
    const ENDLESS_ANSWERS: &[EndlessAnswer] = &[
        EndlessAnswer::after(b"+"),
        EndlessAnswer::after(b"$2000000000\r\n"),
        EndlessAnswer {
            beginning: b"*2000000000\r\n",
            repeated: b":1\r\n",
        },
    ];
}

impl SystemUnderTest for RedisServer {
    const BINDING: &str = "stream: '{topic}'";
    const UNACKNOWLEDGED: u64 = 40;
    const REFUSAL: (&str, &str) = ("not_found", "WRONGTYPE");

    async fn start() -> Self {
        Self::start_with(&[]).await
    }

    fn destination(&self) -> (String, &Proxy) {
        (
            format!("redis://127.0.0.1:{}", self.proxy.port()),
            &self.proxy,
        )
    }

    fn bad_message() -> RawPublish {
        RawPublish::new("text", "bad")
    }

    async fn kill(&mut self) {
        self.server.kill().await;
    }

    async fn restart(&mut self) {
        self.server = Server::listening(
            &mut self.command,
            &self.folder.path().join("log"),
            self.port.port(),
        )
        .await;
        self.loaded().await;
    }

    async fn set_full(&self, full: bool) {
        assert_eq!(
            self.call(&format!("CONFIG SET maxmemory {}", u8::from(full)))
                .await,
            "OK"
        );
    }

    async fn set_missing(&self, topic: &'static str, missing: bool) {
        let (command, value) = if missing {
            ("SET", "text")
        } else {
            ("DEL", "")
        };
        self.call(&format!("{command} {topic} {value}")).await;
    }

    async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage> {
        let entries = self.call(&format!("XRANGE {topic} - +")).await;
        let arrival = |entry: &Value| {
            let mut headers = pairs(&entry[1]);
            ServerMessage {
                payload: headers.remove("payload").unwrap(),
                headers,
            }
        };
        entries.as_array().unwrap().iter().map(arrival).collect()
    }

    async fn feed(&mut self, numbers: Range<u64>) {
        let commands: Vec<_> = numbers
            .map(|number| format!("XADD numbers * payload {number} unit K"))
            .collect();
        self.call(&commands.join("\n")).await;
    }
}

async fn call(port: u16, commands: &str) -> Value {
    let mut client = installed("redis-cli");
    client.args(["-2", "--json", "-p", &port.to_string()]);
    let output = run_client(&mut client, format!("{commands}\n").as_bytes()).await;
    let last = output.lines().last().unwrap_or_default();
    serde_json::from_str(last).unwrap_or_else(|_| last.into())
}

/// A map from a JSON list in which names and values alternate.
fn pairs(list: &Value) -> BTreeMap<String, String> {
    let texts: Vec<String> = serde_json::from_value(list.clone()).unwrap_or_default();
    texts
        .chunks(2)
        .map(|pair| (pair[0].clone(), pair[1].clone()))
        .collect()
}
