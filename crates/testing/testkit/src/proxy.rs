//! A TCP proxy that can break a connection in the ways in which networks do.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{fmt, io};

use bytes::BytesMut;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{broadcast, mpsc, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{Instant, sleep_until, timeout};

use crate::codec::{ProtocolLevel, RawFrame, RawPacket};
use crate::network::{ServerPort, Stream, Upstream};

/// The maximum number of pieces of data in the proxy in each direction. With a long delay, the
/// proxy has to hold everything that arrives during the delay. Otherwise it would slow down the
/// sender.
const MAX_CHUNKS: usize = 1 << 16;
/// With a limited bandwidth, data passes in pieces of at most this size, like TCP on Ethernet.
const SEGMENT: usize = 1_460;
/// A timer may be this late without costing bandwidth.
const TIMER_SLACK: Duration = Duration::from_millis(5);

/// How a connection ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CutMode {
    /// With a FIN to both sides: a normal end of the stream.
    Finish,
    /// With a RST to both sides: connection reset.
    Reset,
    /// Neither side is told, and no data passes any more: a router has forgotten the connection.
    HalfOpen,
}

/// An MQTT packet that has passed the proxy.
#[derive(Debug)]
pub struct ForwardedPacket {
    /// The number of its connection. The first one is 0.
    pub connection: usize,
    /// Whether the client has sent the packet, and not the server.
    pub is_from_client: bool,
    /// The decoded packet.
    pub packet: RawPacket,
}

struct PacketObserver {
    protocol: ProtocolLevel,
    observe: Box<dyn Fn(ForwardedPacket) + Send + Sync>,
}

impl fmt::Debug for PacketObserver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PacketObserver").finish_non_exhaustive()
    }
}

/// What the proxy does with bytes.
#[derive(Debug, Clone, Copy, Default)]
struct LinkConditions {
    to_server_stalled: bool,
    to_client_stalled: bool,
    delay: Duration,
    bits_per_second: Option<u32>,
}

/// One direction of the line. All connections share its bandwidth.
#[derive(Debug)]
struct ProxyDirection {
    is_from_client: bool,
    stalled: fn(&LinkConditions) -> bool,
    busy_until: Mutex<Instant>,
    bytes: AtomicUsize,
}

impl ProxyDirection {
    fn new(is_from_client: bool, stalled: fn(&LinkConditions) -> bool) -> Self {
        Self {
            is_from_client,
            stalled,
            busy_until: Mutex::new(Instant::now()),
            bytes: AtomicUsize::new(0),
        }
    }

    /// Reserves the line for `bytes`, and returns when they will have passed.
    fn reserve(&self, bytes: usize, bits_per_second: u32) -> Instant {
        let mut busy_until = self.busy_until.lock();
        *busy_until = (*busy_until).max(Instant::now() - TIMER_SLACK)
            + Duration::from_secs(8 * bytes as u64) / bits_per_second;
        *busy_until
    }
}

#[derive(Debug)]
struct ProxyShared {
    upstream: Upstream,
    line: watch::Sender<LinkConditions>,
    to_server: ProxyDirection,
    to_client: ProxyDirection,
    cut: broadcast::Sender<CutMode>,
    /// The number of bytes until a cut.
    until_cut: Mutex<Option<usize>>,
    /// The bytes of a client on which its connection is reset.
    forbidden: OnceLock<&'static [u8]>,
    accepted: AtomicUsize,
    connections: Mutex<JoinSet<()>>,
    observer: OnceLock<PacketObserver>,
}

/// A proxy in front of a port in memory or of 127.0.0.1. On drop, all its connections are closed.
#[derive(Debug)]
pub struct Proxy {
    port: ServerPort,
    shared: Arc<ProxyShared>,
    acceptor: Option<JoinHandle<()>>,
}

impl Proxy {
    /// Starts a proxy in front of the port `upstream`. Nothing has to listen there yet.
    ///
    /// # Panics
    /// If its own port cannot be bound.
    pub async fn start(upstream: u16) -> Self {
        let upstream = Upstream::find(upstream);
        let mut proxy = Self {
            port: ServerPort::in_front_of(upstream),
            shared: Arc::new(ProxyShared {
                upstream,
                line: watch::Sender::default(),
                to_server: ProxyDirection::new(true, |line| line.to_server_stalled),
                to_client: ProxyDirection::new(false, |line| line.to_client_stalled),
                cut: broadcast::Sender::new(16),
                until_cut: Mutex::default(),
                forbidden: OnceLock::new(),
                accepted: AtomicUsize::new(0),
                connections: Mutex::default(),
                observer: OnceLock::new(),
            }),
            acceptor: None,
        };
        proxy.accept().await;
        proxy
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

    /// How many bytes have come from the clients, and how many from the server.
    pub fn bytes(&self) -> [usize; 2] {
        [&self.shared.to_server, &self.shared.to_client].map(|it| it.bytes.load(Ordering::SeqCst))
    }

    /// Calls `observe` with each MQTT packet that has passed. Call this before the first connection.
    ///
    /// # Panics
    /// If the proxy already has an observer.
    pub fn observe_packets(
        &self,
        protocol: ProtocolLevel,
        observe: impl Fn(ForwardedPacket) + Send + Sync + 'static,
    ) {
        let observe = Box::new(observe);
        let observer = PacketObserver { protocol, observe };
        self.shared.observer.set(observer).expect("one observer");
    }

    /// Ends all open connections. New ones are accepted as before.
    pub fn cut(&self, how: CutMode) {
        // An error means that there is no connection.
        let _ = self.shared.cut.send(how);
    }

    /// Lets this many more bytes through, in both directions together, and resets the connection
    /// that carries the next one.
    pub fn cut_after(&self, bytes: usize) {
        *self.shared.until_cut.lock() = Some(bytes);
    }

    /// Resets each connection on which a client sends this text, like a firewall that looks into packets.
    /// The text does not reach the server.
    ///
    /// # Panics
    /// If the proxy already has such a text.
    pub fn cut_on(&self, text: &'static str) {
        self.shared
            .forbidden
            .set(text.as_bytes())
            .expect("one text");
    }

    /// Whether the cut of [`Proxy::cut_after`] is still to come.
    pub fn will_cut(&self) -> bool {
        self.shared.until_cut.lock().is_some()
    }

    /// Stops all data in both directions. Connections stay open, also new ones.
    pub fn stall(&self) {
        self.shared.line.send_modify(|line| {
            line.to_server_stalled = true;
            line.to_client_stalled = true;
        });
    }

    /// Holds the answers of the server. Data from the client still arrives.
    pub fn stall_answers(&self) {
        self.shared
            .line
            .send_modify(|line| line.to_client_stalled = true);
    }

    /// Holds the data of the clients. Data from the server still arrives.
    pub fn stall_clients(&self) {
        self.shared
            .line
            .send_modify(|line| line.to_server_stalled = true);
    }

    /// Lets data through again, beginning with the data that was held.
    pub fn resume(&self) {
        self.shared.line.send_modify(|line| {
            line.to_server_stalled = false;
            line.to_client_stalled = false;
        });
    }

    /// Delays all data in each direction. The throughput stays the same.
    pub fn delay(&self, delay: Duration) {
        self.shared.line.send_modify(|line| line.delay = delay);
    }

    /// Limits the bandwidth in each direction, for all connections together. `None` lifts the
    /// limit. The surplus waits in the buffers of the sockets, and then blocks the sender.
    pub fn bandwidth(&self, bits_per_second: Option<u32>) {
        self.shared
            .line
            .send_modify(|line| line.bits_per_second = bits_per_second);
    }

    /// Refuses new connections (connection refused). Open connections stay open.
    pub async fn refuse(&mut self) {
        if let Some(acceptor) = self.acceptor.take() {
            acceptor.abort();
            // The listener is closed when the task has ended.
            let _ = acceptor.await;
        }
    }

    /// Accepts new connections again.
    ///
    /// # Panics
    /// If the port cannot be bound.
    pub async fn accept(&mut self) {
        if self.acceptor.is_some() {
            return;
        }
        let mut listener = self.port.listen().await;
        let shared = Arc::clone(&self.shared);
        self.acceptor = Some(tokio::spawn(async move {
            while let Ok(client) = listener.accept().await {
                let number = shared.accepted.fetch_add(1, Ordering::SeqCst);
                let mut connections = shared.connections.lock();
                while connections.try_join_next().is_some() {}
                let cut = shared.cut.subscribe();
                connections.spawn(carry(client, number, Arc::clone(&shared), cut));
            }
        }));
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        if let Some(acceptor) = &self.acceptor {
            acceptor.abort();
        }
        self.shared.connections.lock().abort_all();
    }
}

/// Forwards one connection until it ends or is cut.
async fn carry(
    client: Stream,
    connection: usize,
    shared: Arc<ProxyShared>,
    mut cut: broadcast::Receiver<CutMode>,
) {
    let Ok(server) = shared.upstream.connect().await else {
        return client.close_with_reset();
    };
    let how = tokio::select! {
        // If the connection is cut while data is held, this data must not arrive, even if `resume`
        // is called at once.
        biased;
        how = cut.recv() => how.unwrap_or(CutMode::Reset),
        ended = async {
            tokio::try_join!(
                pump(&client, &server, connection, &shared, &shared.to_server),
                pump(&server, &client, connection, &shared, &shared.to_client),
            )
        } => match ended {
            Ok(_) => return,
            Err(_) => CutMode::Reset,
        },
    };
    for stream in [client, server] {
        match how {
            // Both sockets stay open until the proxy is dropped.
            CutMode::HalfOpen => std::future::pending().await,
            CutMode::Reset => stream.close_with_reset(),
            CutMode::Finish => {
                stream.finish();
                // Closing a socket with unread bytes would send a RST, so first read what the other
                // side has sent.
                let _ = timeout(Duration::from_millis(200), drain(&stream)).await;
            }
        }
    }
}

async fn drain(mut stream: &Stream) {
    let mut buffer = [0; 4096];
    while matches!(stream.read(&mut buffer).await, Ok(read) if read > 0) {}
}

/// Forwards bytes in one direction. Also forwards the end of the stream.
async fn pump(
    mut from: &Stream,
    mut to: &Stream,
    connection: usize,
    shared: &ProxyShared,
    direction: &ProxyDirection,
) -> io::Result<()> {
    let stalled = direction.stalled;
    let (sender, mut receiver) = mpsc::channel::<(Instant, Vec<u8>)>(MAX_CHUNKS);
    let mut reading = shared.line.subscribe();
    let mut writing = shared.line.subscribe();
    let read = async move {
        let mut buffer = vec![0; 16 * 1024];
        loop {
            flowing(&mut reading, stalled).await;
            let read = from.read(&mut buffer).await?;
            if read == 0 {
                return io::Result::Ok(());
            }
            direction.bytes.fetch_add(read, Ordering::SeqCst);
            let size = reading.borrow().bits_per_second.map_or(read, |_| SEGMENT);
            for piece in buffer[..read].chunks(size) {
                let line = *reading.borrow();
                if let Some(bits_per_second) = line.bits_per_second {
                    sleep_until(direction.reserve(piece.len(), bits_per_second)).await;
                }
                let due = Instant::now() + line.delay;
                if sender.send((due, piece.to_vec())).await.is_err() {
                    return Ok(());
                }
            }
        }
    };
    let write = async move {
        let (mut undecoded, mut recent) = (BytesMut::new(), Vec::new());
        while let Some((due, bytes)) = receiver.recv().await {
            sleep_until(due).await;
            flowing(&mut writing, stalled).await;
            if let Some(text) = shared.forbidden.get().filter(|_| direction.is_from_client) {
                recent.drain(..recent.len().saturating_sub(text.len()));
                recent.extend_from_slice(&bytes);
                if recent.windows(text.len()).any(|part| part == *text) {
                    return Err(io::ErrorKind::ConnectionReset.into());
                }
            }
            let last = {
                let mut until_cut = shared.until_cut.lock();
                let last = until_cut.take_if(|left| *left < bytes.len());
                *until_cut = until_cut.map(|left| left - bytes.len());
                last
            };
            to.write_all(&bytes[..last.unwrap_or(bytes.len())]).await?;
            if last.is_some() {
                return Err(io::ErrorKind::ConnectionReset.into());
            }
            if let Some(observer) = shared.observer.get() {
                undecoded.extend_from_slice(&bytes);
                while let Some(frame) = RawFrame::take(&mut undecoded).expect("an MQTT frame") {
                    let packet = RawPacket::decode_as(frame, observer.protocol);
                    (observer.observe)(ForwardedPacket {
                        connection,
                        is_from_client: direction.is_from_client,
                        packet: packet.expect("an MQTT packet"),
                    });
                }
            }
        }
        to.shutdown().await
    };
    tokio::try_join!(read, write).map(|_| ())
}

/// Waits until this direction is not stalled.
async fn flowing(line: &mut watch::Receiver<LinkConditions>, stalled: fn(&LinkConditions) -> bool) {
    // An error means that the proxy is gone and its tasks are about to end.
    let _ = line.wait_for(|line| !stalled(line)).await;
}
