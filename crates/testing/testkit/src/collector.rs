//! Receives numbered messages, also across restarts of the broker.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::client::{ClientOptions, RawClient};
use crate::codec::RawPublish;
use crate::numbered::ArrivalCounts;
use crate::wait::wait_until;

/// The pause between two attempts to connect.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long the broker may be unreachable.
const TIMEOUT: Duration = Duration::from_secs(120);
/// The topic for [`MessageCollector::barrier`].
const BARRIER: &str = "testkit/barrier";

#[derive(Debug, Default)]
struct CollectorState {
    tally: ArrivalCounts,
    barriers: u64,
    connections: u64,
}

/// A subscriber that counts the messages that it receives. It is stopped on drop.
///
/// It reconnects by itself after the broker was away. It has its own session, in which the broker
/// keeps the messages in the meantime.
#[derive(Debug)]
pub struct MessageCollector {
    port: u16,
    shared: Arc<Mutex<CollectorState>>,
    task: JoinHandle<()>,
}

impl MessageCollector {
    /// Subscribes to `filter` with QoS 1 at this port of 127.0.0.1.
    ///
    /// # Panics
    /// If the broker refuses this.
    pub async fn start(port: u16, filter: &str) -> Self {
        let mut client = connect(port).await.expect("the broker accepts");
        let codes = client.subscribe(&[(filter, 1), (BARRIER, 1)]).await;
        assert_eq!(codes.expect("SUBACK"), [1, 1]);
        let shared = Arc::new(Mutex::new(CollectorState::default()));
        let task = tokio::spawn(collect(client, port, Arc::clone(&shared)));
        Self { port, shared, task }
    }

    /// How many times this has connected.
    pub fn connections(&self) -> u64 {
        lock(&self.shared).connections
    }

    /// The messages so far.
    pub fn tally(&self) -> ArrivalCounts {
        lock(&self.shared).tally.clone()
    }

    /// How many different numbers have arrived so far.
    pub fn distinct(&self) -> u64 {
        lock(&self.shared).tally.distinct()
    }

    /// Whether `number` or a higher one has arrived.
    pub fn has_reached(&self, number: u64) -> bool {
        number < lock(&self.shared).tally.end()
    }

    /// Waits until `distinct` different numbers have arrived.
    ///
    /// # Panics
    /// If they do not arrive in time; the message says which are missing.
    pub async fn until(&self, distinct: u64, deadline: Duration) {
        let end = Instant::now() + deadline;
        while self.distinct() < distinct {
            assert!(!self.task.is_finished(), "the collector has failed");
            if Instant::now() > end {
                let missing = self.tally().missing(distinct);
                panic!(
                    "only {} of {distinct} arrived within {deadline:?}; {} missing, {:?} to {:?}",
                    self.distinct(),
                    missing.len(),
                    missing.first(),
                    missing.last()
                );
            }
            sleep(Duration::from_millis(5)).await;
        }
    }

    /// Waits until all messages have arrived that the broker had for this subscriber before this
    /// call.
    ///
    /// # Panics
    /// If the broker does not answer.
    pub async fn barrier(&self) {
        let before = lock(&self.shared).barriers;
        let mut client = RawClient::connect(self.port, "testkit-barrier")
            .await
            .expect("the broker accepts");
        let code = client.publish(RawPublish::new(BARRIER, "")).await;
        assert!(code.expect("PUBACK") < 0x80);
        wait_until("the barrier comes", TIMEOUT, || {
            lock(&self.shared).barriers > before
        })
        .await;
    }
}

impl Drop for MessageCollector {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn connect(port: u16) -> io::Result<RawClient> {
    let options = ClientOptions::new("testkit-collector").resumed(Duration::from_secs(86_400));
    options.connect(port).await
}

async fn collect(mut client: RawClient, port: u16, shared: Arc<Mutex<CollectorState>>) {
    loop {
        lock(&shared).connections += 1;
        while let Ok(batch) = client.recv_batch().await {
            let mut shared = lock(&shared);
            for message in &batch {
                if message.topic == BARRIER {
                    shared.barriers += 1;
                    continue;
                }
                shared.tally.record(message);
            }
        }
        let end = Instant::now() + TIMEOUT;
        client = loop {
            match connect(port).await {
                Ok(client) => break client,
                Err(error) => assert!(Instant::now() < end, "the broker is away: {error}"),
            }
            sleep(POLL_INTERVAL).await;
        };
        assert!(
            client.connack().session_present,
            "the collector's session is lost: the broker needs persistence"
        );
    }
}

fn lock(shared: &Mutex<CollectorState>) -> MutexGuard<'_, CollectorState> {
    shared.lock()
}
