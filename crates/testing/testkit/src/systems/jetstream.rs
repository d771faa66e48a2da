//! A NATS server with JetStream, and the client `nats-py`.

use std::ops::Range;
use std::path::Path;

use rustix::process::Signal;
use tempfile::TempDir;
use tokio::process::Command;

use super::{PythonClient, ServerMessage, SystemUnderTest, SystemWithLogin, TIMEOUT};
use crate::program::{Server, installed};
use crate::{PortLease, Proxy, RawPublish, wait_until};

const SCRIPT: &str = include_str!("jetstream.py");

/// A running NATS server. It is killed on drop.
#[derive(Debug)]
pub struct JetStream {
    server: Server,
    command: Command,
    port: PortLease,
    proxy: Proxy,
    folder: TempDir,
}

impl JetStream {
    /// Starts a server without streams, with further lines of its configuration.
    pub async fn start_with(config: &str) -> Self {
        let (port, folder) = (PortLease::take(), TempDir::new().unwrap());
        let text = format!(
            "listen: 127.0.0.1:{}\njetstream {{ store_dir: data }}\n{config}",
            port.port()
        );
        std::fs::write(folder.path().join("nats.conf"), text).unwrap();
        let user = "user: rotating, password: unknown\n";
        std::fs::write(folder.path().join("rotating.conf"), user).unwrap();
        let mut command = installed("nats-server");
        command.args(["-c", "nats.conf"]).current_dir(&folder);
        Self {
            server: Server::listening(&mut command, &folder.path().join("log"), port.port()).await,
            command,
            proxy: Proxy::start(port.port()).await,
            port,
            folder,
        }
    }

    /// Writes `user.creds` into `folder`, and returns the configuration for a server that accepts it.
    pub async fn credentials(folder: &Path) -> String {
        let client = PythonClient {
            script: SCRIPT,
            port: 0,
        };
        (client.run(&format!("credentials {}", folder.display()), "")).await
    }

    /// The port of the server itself.
    pub const fn port(&self) -> u16 {
        self.port.port()
    }

    /// See `jetstream.py`.
    pub const fn client(&self) -> PythonClient {
        PythonClient {
            script: SCRIPT,
            port: self.port(),
        }
    }

    /// Halts the server (SIGSTOP), or resumes it.
    pub fn set_halted(&self, halted: bool) {
        self.server.set_halted(halted);
    }
}

impl SystemWithLogin for JetStream {
    const LOGIN_REFUSAL: &str = "authorization violation";

    async fn set_password(&mut self, password: &str) {
        const RELOADED: &str = "Reloaded server configuration";
        let file = self.folder.path().join("rotating.conf");
        std::fs::write(file, format!("user: rotating, password: {password}\n")).unwrap();
        let before = self.server.log().matches(RELOADED).count();
        self.server.signal(Signal::HUP);
        let has_reloaded = || self.server.log().matches(RELOADED).count() > before;
        wait_until("NATS reloads its configuration", TIMEOUT, has_reloaded).await;
    }
}

impl SystemUnderTest for JetStream {
    const BINDING: &str = "subject: '{topic}'";
    const REFUSAL: (&str, &str) = ("too_large", "message size exceeds maximum");
    const WHEN_FULL: &[&str] = &["overloaded", "retrying"];
    const UNACKNOWLEDGED: u64 = 40;
    /// It saves the position of a consumer a moment later. A plain client sees this too.
    const FORGETS_ACKNOWLEDGEMENTS: bool = true;

    fn session(url: &str) -> String {
        format!("url: '{url}', ack_wait: 1s")
    }

    /// The user of anonymous clients may not publish to subjects below `denied`, nor read the stream `secret`.
    async fn start() -> Self {
        let permissions =
            r#"{ publish: { deny: ["denied.>", "$JS.API.CONSUMER.INFO.secret.*"] } }"#;
        let server = Self::start_with(&format!(
            "authorization {{ users: [{{ user: anyone, password: anyone, permissions: {permissions} }}, {{\ninclude rotating.conf\n}}] }}\n\
             no_auth_user: anyone\n"
        ))
        .await;
        server.client().run("stream numbers", "").await;
        server
    }

    fn destination(&self) -> (String, &Proxy) {
        let url = format!("nats://127.0.0.1:{}", self.proxy.port());
        (url, &self.proxy)
    }

    fn bad_message() -> RawPublish {
        RawPublish::new("numbers", vec![b'1'; 500_001])
    }

    async fn kill(&mut self) {
        self.server.kill().await;
    }

    async fn restart(&mut self) {
        let log = self.folder.path().join("log");
        self.server = Server::listening(&mut self.command, &log, self.port.port()).await;
    }

    /// This deletes the messages of the stream.
    async fn set_full(&self, full: bool) {
        let config = if full { r#"{"max_bytes":1}"# } else { "{}" };
        (self.client().run(&format!("stream numbers {config}"), "")).await;
    }

    async fn set_missing(&self, topic: &'static str, missing: bool) {
        let action = if missing { "delete" } else { "stream" };
        self.client().run(&format!("{action} {topic}"), "").await;
    }

    async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage> {
        self.client().show(topic).await
    }

    async fn feed(&mut self, numbers: Range<u64>) {
        let lines: Vec<_> = numbers.map(|number| number.to_string()).collect();
        self.client().run("write numbers", &lines.join("\n")).await;
    }
}
