//! Brokers that limit what clients with one login can do.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bridge_testkit::codec::RawFrame;
use bridge_testkit::{Acceptor, Mosquitto, MosquittoBuilder, PortLease, RawConnAck, RawPacket};
use bytes::BytesMut;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;

/// MQTT 5 §3.2.2.2.
pub(super) const QUOTA_EXCEEDED: u8 = 0x97;

/// What a broker does with two clients that have the same login.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Logins {
    Unlimited,
    /// Mosquitto with `use_username_as_clientid`: both have one session.
    AreClientIds,
    /// Each has its own session, and the broker closes the older connection.
    NewerWins,
    /// Each has its own session, and the broker refuses the newer connection.
    OlderWins,
}

/// The port at which the bridge reaches a broker. The clients of a test use the usual port, which
/// needs no login.
pub(super) struct BridgePort {
    pub(super) number: u16,
    _lease: PortLease,
    _proxy: Option<Acceptor>,
}

/// The latest connection of each login. It ends when its sender is dropped.
type Connections = Mutex<BTreeMap<Option<String>, oneshot::Sender<()>>>;

impl Logins {
    pub(super) async fn start(self, mut builder: MosquittoBuilder) -> (Mosquitto, BridgePort) {
        let lease = PortLease::take();
        if self == Self::AreClientIds {
            let listener = format!("listener {} 127.0.0.1", lease.port());
            builder = builder.config_line(listener + "\nuse_username_as_clientid true");
        }
        let broker = builder.start().await;
        let (number, proxy) = match self {
            Self::Unlimited => (broker.port(), None),
            Self::AreClientIds => (lease.port(), None),
            Self::NewerWins | Self::OlderWins => {
                let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
                let (number, upstream) = (listener.local_addr().unwrap().port(), broker.port());
                let connections = Arc::<Connections>::default();
                let serve = move |client| self.forward(client, upstream, connections.clone());
                (number, Some(Acceptor::start(listener, serve)))
            }
        };
        let port = BridgePort {
            number,
            _lease: lease,
            _proxy: proxy,
        };
        (broker, port)
    }

    async fn forward(
        self,
        mut client: TcpStream,
        upstream: u16,
        connections: Arc<Connections>,
    ) -> io::Result<()> {
        let mut received = BytesMut::new();
        let connect = loop {
            if client.read_buf(&mut received).await? == 0 {
                return Ok(());
            }
            if let Some(frame) = RawFrame::take(&mut received.clone()).unwrap() {
                break RawPacket::decode(frame).unwrap();
            }
        };
        let RawPacket::Connect(connect) = connect else {
            panic!("the first packet is {connect:?}");
        };
        let is_in_use =
            (connections.lock().get(&connect.username)).is_some_and(|it| !it.is_closed());
        if is_in_use && self == Self::OlderWins {
            let refusal = RawConnAck {
                code: QUOTA_EXCEEDED,
                ..RawConnAck::default()
            };
            return client
                .write_all(&RawPacket::ConnAck(refusal).encode())
                .await;
        }
        let (sender, replaced) = oneshot::channel();
        connections.lock().insert(connect.username, sender);
        let mut server = TcpStream::connect(("127.0.0.1", upstream)).await?;
        client.set_nodelay(true).and(server.set_nodelay(true))?;
        server.write_all(&received).await?;
        tokio::select! {
            ended = copy_bidirectional(&mut client, &mut server) => ended.map(drop),
            _ = replaced => Ok(()),
        }
    }
}

impl BridgePort {
    pub(super) fn url(&self) -> String {
        format!("mqtt://127.0.0.1:{}", self.number)
    }
}
