//! A transport from outside the product passes the conformance suite for destinations.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use bridge_testkit::systems::{ServerMessage, SystemUnderTest};
use bridge_testkit::{PortLease, Proxy, RawPublish};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};

bridge_testkit::transport_conformance!(
    Server,
    env!("CARGO_BIN_EXE_json-lines-bridge"),
    destination
);

/// The server of the protocol. The list `letters` takes no message.
struct Server {
    port: PortLease,
    proxy: Proxy,
    list: Arc<List>,
    task: JoinHandle<()>,
}

#[derive(Default)]
struct List {
    arrivals: Mutex<Vec<ServerMessage>>,
    is_full: AtomicBool,
    missing: Mutex<Option<&'static str>>,
}

async fn listen(port: u16, list: Arc<List>) -> JoinHandle<()> {
    let listener = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
    tokio::spawn(async move {
        let mut connections = JoinSet::new();
        while let Ok((stream, _)) = listener.accept().await {
            connections.spawn(serve(stream, list.clone()));
        }
    })
}

/// Ends with the connection, also in the middle of a line.
async fn serve(stream: TcpStream, list: Arc<List>) -> Option<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let mut line = String::new();
        stream.read_line(&mut line).await.ok()?;
        let (name, headers, payload): (String, _, _) =
            serde_json::from_str(line.strip_suffix('\n')?).ok()?;
        let answer = if name == "letters" {
            "NO letters\n"
        } else if *list.missing.lock().unwrap() == Some(&name) {
            "MISSING\n"
        } else if list.is_full.load(Ordering::SeqCst) {
            "FULL\n"
        } else {
            list.arrivals
                .lock()
                .unwrap()
                .push(ServerMessage { payload, headers });
            "OK\n"
        };
        stream.write_all(answer.as_bytes()).await.ok()?;
    }
}

impl SystemUnderTest for Server {
    const BINDING: &str = "list: '{topic}'";
    const REFUSAL: (&str, &str) = ("rejected", "NO letters");
    // The protocol has only one message in flight.
    const BACKLOG: u64 = 500;
    const UNACKNOWLEDGED: u64 = 0;

    async fn start() -> Self {
        let (port, list) = (PortLease::take(), Arc::<List>::default());
        Self {
            task: listen(port.port(), list.clone()).await,
            proxy: Proxy::start(port.port()).await,
            port,
            list,
        }
    }

    fn destination(&self) -> (String, &Proxy) {
        (
            format!("jsonl://127.0.0.1:{}", self.proxy.port()),
            &self.proxy,
        )
    }

    fn bad_message() -> RawPublish {
        RawPublish::new("letters", "a")
    }

    async fn kill(&mut self) {
        self.task.abort();
        (&mut self.task).await.unwrap_err();
    }

    async fn restart(&mut self) {
        self.task = listen(self.port.port(), self.list.clone()).await;
    }

    async fn set_full(&self, full: bool) {
        self.list.is_full.store(full, Ordering::SeqCst);
    }

    async fn set_missing(&self, topic: &'static str, missing: bool) {
        *self.list.missing.lock().unwrap() = missing.then_some(topic);
    }

    async fn arrivals_at(&self, _: &str) -> Vec<ServerMessage> {
        self.list.arrivals.lock().unwrap().clone()
    }

    async fn feed(&mut self, _: Range<u64>) {
        unreachable!("the transport is only a destination");
    }
}
