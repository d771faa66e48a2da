//! The usual Python clients of RabbitMQ, NATS, S3 and IoT Hub, and DuckDB.

use std::process::Stdio;

use bridge_test_programs::clients_folder;
use serde_json::Value;
use tokio::process::{Child, Command};

use super::ServerMessage;
use crate::program::{provided, run_client};

/// A script with a client of one server. Its first line lists its actions.
#[derive(Debug, Clone, Copy)]
pub struct PythonClient {
    pub(super) script: &'static str,
    pub(super) port: u16,
}

impl PythonClient {
    /// See `azure.py`.
    pub const AZURE: Self = Self {
        script: include_str!("azure.py"),
        port: 0,
    };

    /// Runs an action, whose arguments follow after spaces, and returns its output.
    pub async fn run(self, action: &str, input: &str) -> String {
        run_client(&mut self.command(action), input.as_bytes()).await
    }

    /// Runs an action that prints one JSON value in each line.
    pub async fn values(self, action: &str) -> Vec<Value> {
        let output = self.run(action, "").await;
        let value = |line| serde_json::from_str(line).unwrap();
        output.lines().map(value).collect()
    }

    /// The messages in the place for `topic`.
    pub(super) async fn show(self, topic: &str) -> Vec<ServerMessage> {
        let message = |mut value: Value| ServerMessage {
            payload: value["payload"].as_str().unwrap().to_owned(),
            headers: serde_json::from_value(value["headers"].take()).unwrap(),
        };
        let values = self.values(&format!("show {topic}")).await;
        values.into_iter().map(message).collect()
    }

    /// Publishes each line of its input to `topic`, and prints `y` if the server has it, or else `n`.
    pub fn producer(self, topic: &str) -> Child {
        let mut python = self.command(&format!("write-each {topic}"));
        python.stdin(Stdio::piped()).stdout(Stdio::piped());
        let python = python.stderr(Stdio::null()).kill_on_drop(true);
        python.spawn().expect("the client starts")
    }

    fn command(self, action: &str) -> Command {
        let mut python = Command::new(provided(
            clients_folder().join("bin/python"),
            "Python clients",
        ));
        python.args(["-c", self.script, &self.port.to_string()]);
        python.args(action.split(' '));
        python
    }
}
