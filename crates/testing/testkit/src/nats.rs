//! A NATS server with its MQTT listener.

use std::fs;
use std::time::Duration;

use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::Command;

use crate::port::PortLease;
use crate::program::{Server, require_program};
use crate::wait::wait_for;

const TIMEOUT: Duration = Duration::from_secs(30);

/// A running NATS server with default settings, except for `ack_wait`: it sends an unacknowledged
/// message again after 5 s instead of 30 s.
///
/// It supports MQTT 3.1.1, and keeps sessions and retained messages in `JetStream`. It is killed on
/// drop.
#[derive(Debug)]
pub struct Nats {
    mqtt: PortLease,
    _clients: PortLease,
    _folder: TempDir,
    server: Server,
}

impl Nats {
    /// Starts the server. If NATS is not installed, this prints a message to stderr and returns
    /// `None`.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn start() -> Self {
        Self::launch("").await
    }

    /// Like [`Nats::start`], but nobody may publish or subscribe to `denied` and the topics below
    /// it.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn denying(denied: &str) -> Self {
        // NATS subjects use dots instead of slashes.
        let denied = denied.replace('/', ".");
        let deny = format!("{{ deny: [\"{denied}\", \"{denied}.>\"] }}");
        Self::launch(&format!(
            "authorization {{ users: [{{\n\
             user: anyone, password: anyone\n\
             permissions: {{ publish: {deny}, subscribe: {deny} }}\n\
             }}] }}\n\
             no_auth_user: anyone\n"
        ))
        .await
    }

    async fn launch(more_config: &str) -> Self {
        let program = require_program("nats-server");
        let (mqtt, clients) = (PortLease::take(), PortLease::take());
        let folder = tempfile::Builder::new()
            .prefix("bridge-nats-")
            .tempdir()
            .expect("a temporary folder");
        let config = folder.path().join("nats.conf");
        let text = format!(
            "server_name: testkit\n\
             listen: 127.0.0.1:{}\n\
             max_payload: 8MB\n\
             jetstream {{ store_dir: \"{}\" }}\n\
             mqtt {{ listen: 127.0.0.1:{}, ack_wait: \"5s\" }}\n\
             {more_config}",
            clients.port(),
            folder.path().display(),
            mqtt.port()
        );
        fs::write(&config, text).expect("the config is writable");
        let mut command = Command::new(program);
        command.arg("-c").arg(&config);
        let mut server = Server::start(&mut command, &folder.path().join("log"));
        wait_for("NATS starts", TIMEOUT, async || {
            assert!(!server.has_ended(), "NATS ended:\n{}", server.log());
            TcpStream::connect(("127.0.0.1", mqtt.port())).await.ok()
        })
        .await;
        Self {
            mqtt,
            _clients: clients,
            _folder: folder,
            server,
        }
    }

    /// The MQTT port.
    pub const fn port(&self) -> u16 {
        self.mqtt.port()
    }

    /// The version of the server, for example `2.9.10`.
    ///
    /// # Panics
    /// If the version is not in its log.
    pub fn version(&self) -> String {
        self.server.log_word_after("Version:")
    }
}
