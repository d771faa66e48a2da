//! The broker aedes, which people embed in Node.js programs.

use std::time::Duration;

use bridge_test_programs::npm_folder;
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::Command;

use crate::port::PortLease;
use crate::program::{Server, find_program};
use crate::wait::wait_for;

const TIMEOUT: Duration = Duration::from_secs(30);

/// A running aedes, which supports MQTT 3.1.1. It is killed on drop.
#[derive(Debug)]
pub struct Aedes {
    mqtt: PortLease,
    _server: Server,
    _folder: TempDir,
}

impl Aedes {
    /// Starts a broker that lets nobody publish or subscribe to `denied` and the topics below it.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn denying(denied: &str) -> Self {
        let package = npm_folder().join("node_modules/aedes");
        let node = find_program("node").filter(|_| package.is_dir());
        let Some(node) = node else {
            panic!("node or its package is not installed: run `cargo xtask setup aedes`");
        };
        let mqtt = PortLease::take();
        let folder = tempfile::Builder::new()
            .prefix("bridge-aedes-")
            .tempdir()
            .expect("a temporary folder");
        let mut command = Command::new(node);
        command
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/src/aedes.mjs"))
            .arg(package)
            .arg(mqtt.port().to_string())
            .arg(denied);
        let mut server = Server::start(&mut command, &folder.path().join("log"));
        wait_for("aedes starts", TIMEOUT, async || {
            assert!(!server.has_ended(), "aedes ended:\n{}", server.log());
            TcpStream::connect(("127.0.0.1", mqtt.port())).await.ok()
        })
        .await;
        Self {
            mqtt,
            _server: server,
            _folder: folder,
        }
    }

    /// The MQTT port.
    pub const fn port(&self) -> u16 {
        self.mqtt.port()
    }
}
