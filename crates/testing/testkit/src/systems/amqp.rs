//! RabbitMQ 4 with quorum queues, and the client `pika`.

use std::collections::BTreeMap;
use std::ops::Range;

use parking_lot::Mutex;
use rustix::process::Signal;
use serde_json::json;

use super::{
    EndlessAnswer, PythonClient, ServerMessage, SystemUnderTest, SystemWithAnswers,
    SystemWithLogin, TIMEOUT,
};
use crate::program::run_client;
use crate::rabbitmq::{RabbitmqNode, conda_programs, definitions};
use crate::{PortLease, Proxy, RawPublish, wait_for};

/// A running RabbitMQ with the queue `numbers`. It is killed on drop.
///
/// The user `guest` may not publish to the exchange `amq.fanout`, nor to `amq.topic` with a routing
/// key below `denied`. It may not read the queue `secret`.
#[derive(Debug)]
pub struct RabbitmqServer {
    node: RabbitmqNode,
    port: PortLease,
    proxy: Proxy,
    /// The messages that were taken from each queue.
    taken: Mutex<BTreeMap<String, Vec<ServerMessage>>>,
}

impl RabbitmqServer {
    /// Starts a server with these `plugins`, and further lines of `rabbitmq.conf`.
    pub async fn start_with(plugins: &str, config: &str) -> Self {
        let (port, mut definitions) = (PortLease::take(), definitions("denied"));
        definitions["permissions"][0]["write"] = json!("^(?!amq\\.fanout$)");
        definitions["permissions"][0]["read"] = json!("^(?!secret$)");
        for (list, field) in [("users", "name"), ("permissions", "user")] {
            let mut copy = definitions[list][0].clone();
            copy[field] = json!("rotating");
            definitions[list].as_array_mut().unwrap().push(copy);
        }
        let config = format!(
            "listeners.tcp.default = 127.0.0.1:{}\n{config}\n",
            port.port()
        );
        let server = Self {
            node: RabbitmqNode::start(conda_programs(), plugins, config, Some(definitions)).await,
            proxy: Proxy::start(port.port()).await,
            port,
            taken: Mutex::default(),
        };
        server.listens().await;
        server.client().run("declare numbers", "").await;
        // RabbitMQ 4.2 saves a part of a new quorum queue only a moment later. After a kill before that, the
        // queue confirms no message of any client.
        server.control("eval [dets:sync(T)||T<-dets:all()].").await;
        server
    }

    /// The port of the server itself.
    pub const fn port(&self) -> u16 {
        self.port.port()
    }

    /// See `amqp.py`.
    pub const fn client(&self) -> PythonClient {
        PythonClient {
            script: include_str!("amqp.py"),
            port: self.port(),
        }
    }

    /// Runs `rabbitmqctl`, and returns its output.
    pub async fn control(&self, arguments: &str) -> String {
        let mut command = self.node.command("rabbitmqctl");
        run_client(command.args(arguments.split(' ')), b"").await
    }

    /// Halts the server (SIGSTOP), or resumes it.
    pub fn set_halted(&self, halted: bool) {
        let signal = if halted { Signal::STOP } else { Signal::CONT };
        self.node.server.signal_all(signal);
    }

    async fn listens(&self) {
        wait_for("RabbitMQ listens", TIMEOUT, async || {
            let address = ("127.0.0.1", self.port());
            tokio::net::TcpStream::connect(address).await.ok()
        })
        .await;
    }
}

impl SystemWithLogin for RabbitmqServer {
    const LOGIN_REFUSAL: &str = "ACCESS_REFUSED";

    async fn set_password(&mut self, password: &str) {
        self.control(&format!("change_password rotating {password}"))
            .await;
    }
}

impl SystemWithAnswers for RabbitmqServer {
    const URL: &str = "amqp://127.0.0.1:PORT";
    const ENDLESS_ANSWERS: &[EndlessAnswer] = &[EndlessAnswer::after(b"\x01\0\0\x7f\xff\xff\xf0")];
}

impl SystemUnderTest for RabbitmqServer {
    const BINDING: &str = "exchange: '', routing_key: '{topic}'";
    const REFUSAL: (&str, &str) = ("not_found", "NO_ROUTE");
    /// Each of the 12 cuts returns the unacknowledged messages to the queue.
    const UNACKNOWLEDGED: u64 = 12 * 20;
    /// A consumer that connects early gets newer messages first. `pika` sees this too.
    const KEEPS_ORDER_AFTER_KILL: bool = false;

    async fn start() -> Self {
        Self::start_with("", "").await
    }

    fn destination(&self) -> (String, &Proxy) {
        let url = format!("amqp://127.0.0.1:{}", self.proxy.port());
        (url, &self.proxy)
    }

    fn bad_message() -> RawPublish {
        RawPublish::new("unroutable", "bad")
    }

    async fn kill(&mut self) {
        self.node.server.signal_all(Signal::KILL);
        self.node.server.kill().await;
    }

    async fn restart(&mut self) {
        self.node.restart().await;
        self.listens().await;
    }

    async fn set_full(&self, full: bool) {
        let share = if full { "0.00001" } else { "0.6" };
        (self.control(&format!("set_vm_memory_high_watermark {share}"))).await;
    }

    async fn set_missing(&self, topic: &'static str, missing: bool) {
        let action = if missing { "delete" } else { "declare" };
        self.client().run(&format!("{action} {topic}"), "").await;
    }

    async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage> {
        let new = self.client().show(topic).await;
        let mut taken = self.taken.lock();
        let all = taken.entry(topic.to_owned()).or_default();
        all.extend(new);
        all.clone()
    }

    async fn stored(&self) -> usize {
        let count = self.client().run("count numbers", "").await;
        count.trim().parse().unwrap()
    }

    async fn feed(&mut self, numbers: Range<u64>) {
        let lines: Vec<_> = numbers.map(|number| number.to_string()).collect();
        self.client().run("write numbers", &lines.join("\n")).await;
    }
}
