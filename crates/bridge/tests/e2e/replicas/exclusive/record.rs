//! Records what two replicas do. All their traffic to the brokers goes through a tap, which records
//! each write before the broker receives it.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock as _, SystemClock, Timestamp};
use bridge_testkit::PortLease;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::sleep;

/// After a halted replica continues: how long the tap waits before it closes the connection towards
/// the replica.
const KEPT_BACK: Duration = Duration::from_millis(500);

/// How long the tap holds the first bytes of a connection before it sends them to the broker.
const HELD_BACK: Duration = Duration::from_millis(50);

/// One of the two replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Who {
    A,
    B,
}

impl Who {
    pub(crate) const BOTH: [Self; 2] = [Self::A, Self::B];

    pub(crate) const fn other(self) -> Self {
        match self {
            Self::A => Self::B,
            Self::B => Self::A,
        }
    }
}

/// The name of a broker. Each replica has one connection to each broker, so this also identifies
/// the client id.
pub(crate) type Broker = &'static str;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum What {
    /// The replica wrote bytes: the broker, the number of the connection, and the number of bytes.
    /// The first write of a connection is its CONNECT.
    Wrote(Broker, u64, usize),
    /// This connection has ended.
    Closed(Broker, u64),
    /// The process was halted.
    Halted,
    /// The halted process continues.
    Resumed,
    /// The process has ended.
    Ended,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Event {
    pub(crate) at: Timestamp,
    pub(crate) who: Who,
    pub(crate) what: What,
}

/// The events of both replicas, in the order in which they were recorded.
#[derive(Debug, Clone, Default)]
pub(crate) struct Record(Arc<Mutex<(u64, Vec<Event>)>>);

impl Record {
    pub(crate) fn note(&self, who: Who, what: What) {
        let mut record = self.0.lock();
        let at = SystemClock::new().wall();
        record.1.push(Event { at, who, what });
    }

    pub(crate) fn events(&self) -> Vec<Event> {
        self.0.lock().1.clone()
    }

    fn is_halted(&self, who: Who) -> bool {
        let events = self.events();
        let of_it = events.iter().rev().filter(|event| event.who == who);
        let mut faults = of_it.filter_map(|event| match event.what {
            What::Halted => Some(true),
            What::Resumed | What::Ended => Some(false),
            What::Wrote(..) | What::Closed(..) => None,
        });
        faults.next().unwrap_or(false)
    }

    fn number(&self) -> u64 {
        let mut record = self.0.lock();
        record.0 += 1;
        record.0
    }
}

/// A proxy between one replica and one broker, which records the traffic.
pub(crate) struct Tap {
    port: PortLease,
    accepting: JoinHandle<()>,
}

impl Tap {
    pub(crate) async fn start(record: &Record, who: Who, broker: Broker, upstream: u16) -> Self {
        let port = PortLease::take();
        let listener = TcpListener::bind(("127.0.0.1", port.port())).await.unwrap();
        let record = record.clone();
        let accepting = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                let record = record.clone();
                connections.spawn(async move {
                    let number = record.number();
                    carry(client, upstream, &record, (who, broker, number)).await;
                    record.note(who, What::Closed(broker, number));
                });
            }
        });
        Self { port, accepting }
    }

    pub(crate) fn url(&self) -> String {
        format!("mqtt://127.0.0.1:{}", self.port.port())
    }
}

impl Drop for Tap {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

/// Forwards bytes until the replica closes the connection. If the broker closes it first, this
/// records the end, and continues to record what the replica writes.
async fn carry(
    mut client: TcpStream,
    upstream: u16,
    record: &Record,
    (who, broker, number): (Who, Broker, u64),
) {
    let Ok(mut server) = TcpStream::connect(("127.0.0.1", upstream)).await else {
        return;
    };
    for stream in [&client, &server] {
        let _ = stream.set_nodelay(true);
    }
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = server.split();
    let outwards = async {
        let mut buffer = vec![0; 64 * 1024];
        // Wait before the first bytes are recorded and sent. So earlier events of the other replica
        // are recorded first, even if this process was slow and sees both at the same time.
        let _ = from_client.readable().await;
        sleep(HELD_BACK).await;
        while let Ok(count @ 1..) = from_client.read(&mut buffer).await {
            record.note(who, What::Wrote(broker, number, count));
            let _ = to_server.write_all(&buffer[..count]).await;
        }
        let _ = to_server.shutdown().await;
    };
    let inwards = async {
        let _ = tokio::io::copy(&mut from_server, &mut to_client).await;
        record.note(who, What::Closed(broker, number));
        // A halted replica must not notice the closed connection as soon as it continues. This is
        // as if a firewall had dropped the close.
        if record.is_halted(who) {
            while record.is_halted(who) {
                sleep(Duration::from_millis(10)).await;
            }
            sleep(KEPT_BACK).await;
        }
        let _ = to_client.shutdown().await;
        std::future::pending::<()>().await;
    };
    tokio::select! {
        () = outwards => {}
        () = inwards => {}
    }
}
