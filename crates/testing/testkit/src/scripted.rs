//! A broker whose answers the test defines.

mod behaviour;
mod connection;
mod limited;

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::task::{JoinHandle, JoinSet};

pub use behaviour::{Behaviour, PublishReply};
pub use connection::{BrokerConnection, ReceivedPublish};
pub use limited::{EnforcedLimits, LimitedBroker};

use crate::codec::{ProtocolLevel, RawConnect, RawDisconnect, RawPacket};
use crate::network::{Listener, MemoryPort, ServerPort};
use crate::port::PortLease;
use crate::socket::SharedSocket;

/// A scripted broker on 127.0.0.1 or in memory. On drop, all its connections are closed.
///
/// The broker uses the MQTT version in the client's CONNECT. For MQTT 3.1.1 it leaves out what this
/// version does not have: properties, reason codes, and a DISCONNECT from the broker.
///
/// If a script has panicked, for example because of a failed expectation, dropping the broker makes
/// the test fail.
#[derive(Debug)]
pub struct ScriptedBroker {
    port: ServerPort,
    shared: Arc<ScriptedBrokerShared>,
    acceptor: JoinHandle<()>,
}

/// The records and the open connections.
#[derive(Debug, Default)]
struct ScriptedBrokerShared {
    accepted: AtomicUsize,
    open: AtomicUsize,
    packets: Mutex<Vec<(usize, RawPacket)>>,
    publishes: Mutex<Vec<ReceivedPublish>>,
    sockets: Mutex<Vec<OpenConnection>>,
    failures: Mutex<Vec<String>>,
}

/// A connection that is open.
#[derive(Debug, Clone)]
struct OpenConnection {
    number: usize,
    socket: SharedSocket,
    protocol: ProtocolLevel,
    /// Known after CONNECT.
    client_id: Option<String>,
}

impl OpenConnection {
    async fn send(&self, packet: &RawPacket) {
        let bytes = packet.encode_as(self.protocol);
        // The connection may end at this moment; the script will notice.
        let _ = self.socket.write_all(&bytes).await;
    }

    /// Sends DISCONNECT if the version allows it, and ends the connection for the script.
    async fn disconnect_taken_over(&self, disconnect: RawDisconnect) {
        if self.protocol == ProtocolLevel::V5 {
            self.send(&RawPacket::Disconnect(disconnect)).await;
        }
        self.socket.end();
    }
}

impl ScriptedBroker {
    /// Runs `script` for each connection. The connection ends when the script returns.
    ///
    /// # Panics
    /// If the port cannot be bound.
    pub async fn start<S, F>(script: S) -> Self
    where
        S: Fn(BrokerConnection) -> F + Send + Sync + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let port = ServerPort::Tcp(PortLease::take());
        let listener = port.listen().await;
        Self::serving(port, listener, script)
    }

    /// Like [`ScriptedBroker::start`], but on a port in the memory of this process, for a test with
    /// a paused clock. [`MemoryStream::connect`](crate::MemoryStream::connect) and the
    /// [`RawClient`](crate::RawClient) reach it. A [`Proxy`](crate::Proxy), a
    /// [`TlsFront`](crate::TlsFront) or a [`WebSocketFront`](crate::WebSocketFront) in front of it
    /// is in memory too.
    pub fn in_memory<S, F>(script: S) -> Self
    where
        S: Fn(BrokerConnection) -> F + Send + Sync + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let port = MemoryPort::take();
        let listener = Listener::Memory(port.listen());
        Self::serving(ServerPort::Memory(port), listener, script)
    }

    fn serving<S, F>(port: ServerPort, listener: Listener, script: S) -> Self
    where
        S: Fn(BrokerConnection) -> F + Send + Sync + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let shared = Arc::new(ScriptedBrokerShared::default());
        let acceptor = tokio::spawn(serve(listener, Arc::clone(&shared), script));
        Self {
            port,
            shared,
            acceptor,
        }
    }

    /// Serves every connection with `behaviour`.
    pub async fn behaving(behaviour: Behaviour) -> Self {
        Self::start(move |mut connection| {
            let behaviour = behaviour.clone();
            async move { connection.behave(&behaviour).await }
        })
        .await
    }

    /// Like [`ScriptedBroker::behaving`], but [in memory](ScriptedBroker::in_memory).
    pub fn behaving_in_memory(behaviour: Behaviour) -> Self {
        Self::in_memory(move |mut connection| {
            let behaviour = behaviour.clone();
            async move { connection.behave(&behaviour).await }
        })
    }

    /// A broker that accepts everything.
    pub async fn accepting() -> Self {
        Self::behaving(Behaviour::new()).await
    }

    /// The port to connect to.
    pub const fn port(&self) -> u16 {
        self.port.number()
    }

    /// `mqtt://127.0.0.1:<port>`
    pub fn url(&self) -> String {
        format!("mqtt://127.0.0.1:{}", self.port())
    }

    /// How many connections have been accepted so far.
    pub fn connections(&self) -> usize {
        self.shared.accepted.load(Ordering::SeqCst)
    }

    /// How many connections are open.
    pub fn open_connections(&self) -> usize {
        self.shared.open.load(Ordering::SeqCst)
    }

    /// All packets received so far in order, each with the number of its connection (from 0).
    pub fn packets(&self) -> Vec<(usize, RawPacket)> {
        self.shared.packets.lock().clone()
    }

    /// All CONNECT packets received so far.
    pub fn connects(&self) -> Vec<RawConnect> {
        let packets = self.shared.packets.lock();
        let connects = packets.iter().filter_map(|(_, packet)| match packet {
            RawPacket::Connect(connect) => Some(connect.clone()),
            _ => None,
        });
        connects.collect()
    }

    /// All PUBLISH packets received so far in order, including repeated ones.
    pub fn publishes(&self) -> Vec<ReceivedPublish> {
        self.shared.publishes.lock().clone()
    }

    /// How many PUBLISH packets have been received so far.
    pub fn publish_count(&self) -> usize {
        self.shared.publishes.lock().len()
    }

    /// Sends a packet on every open connection, independently of its script.
    pub async fn send_packet_to_all(&self, packet: &RawPacket) {
        for open in self.sockets() {
            open.send(packet).await;
        }
    }

    /// Ends every connection for its script. The broker sends no DISCONNECT to the client.
    pub fn close_all(&self) {
        for open in self.sockets() {
            open.socket.end();
        }
    }

    /// Ends every connection for its script. When the script returns, the client gets a RST.
    pub fn reset_all(&self) {
        for open in self.sockets() {
            open.socket.close_with_reset();
            open.socket.end();
        }
    }

    fn sockets(&self) -> Vec<OpenConnection> {
        self.shared.sockets.lock().clone()
    }
}

impl Drop for ScriptedBroker {
    fn drop(&mut self) {
        self.acceptor.abort();
        let failures = self.shared.failures.lock();
        if !std::thread::panicking() {
            assert!(failures.is_empty(), "scripts failed: {failures:#?}");
        }
    }
}

/// Accepts connections and runs their scripts. The scripts end with this task.
async fn serve<S, F>(mut listener: Listener, shared: Arc<ScriptedBrokerShared>, script: S)
where
    S: Fn(BrokerConnection) -> F,
    F: Future<Output = ()> + Send + 'static,
{
    let mut scripts = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let Ok(socket) = accepted.map(SharedSocket::new) else { continue };
                let number = shared.accepted.fetch_add(1, Ordering::SeqCst);
                scripts.spawn(script(BrokerConnection::new(socket, number, Arc::clone(&shared))));
            }
            Some(ended) = scripts.join_next() => {
                if let Err(error) = ended {
                    shared.failures.lock().push(describe(error));
                }
            }
        }
    }
}

/// The panic message of a script.
fn describe(error: tokio::task::JoinError) -> String {
    let Ok(panic) = error.try_into_panic() else {
        return "cancelled".to_owned();
    };
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied())
        .unwrap_or("a panic without text")
        .to_owned()
}
