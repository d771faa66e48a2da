//! Publishes at a steady rate to a stock Mosquitto while the destination cannot keep up, and counts
//! the messages at the final receiver (I31).
//!
//! ```text
//! publisher ─► stock Mosquitto ─► bridge ─┬─► proxy ─► destination with a fault
//!                                         └─► healthy Mosquitto (optional)
//! ```
//!
//! The ledger of the bridge cannot show this loss: Mosquitto drops the messages before the bridge
//! sees them.

mod destination;
mod report;

use std::path::Path;
use std::time::Duration;

use clap::ValueEnum;
use serde_json::json;
use tokio::time::{Instant, interval, sleep};

use self::destination::DestinationServer;
pub use self::destination::{DestinationFault, DestinationProtocol};
pub use self::report::OverloadReport;
use crate::{
    ArrivalCounts, BindingLedger, BridgeProcess, FeedLoad, Feeder, Installation, MessageCollector,
    Mosquitto, MosquittoBuilder, Postgres, RawClient, numbered,
};

/// The healthy route gets one message for this many of the other route.
const HEALTHY_EVERY: u64 = 5;
/// The route and the binding to the destination with the fault.
const BINDING: (&str, &str) = ("telemetry", "to-cloud");
/// How long a bridge that has messages may make no progress.
const TIMEOUT: Duration = Duration::from_secs(90);
/// Missing messages count as lost when the bridge is empty and nothing has arrived for this time.
const QUIET: Duration = Duration::from_secs(5);

/// The protocol between the source broker and the bridge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum SourceProtocol {
    /// MQTT 5
    #[value(name = "5")]
    V5,
    /// MQTT 3.1.1, on which Mosquitto has a window of 20 messages
    #[value(name = "3.1.1")]
    V311,
}

/// The routes of the source session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum RouteLayout {
    /// Only the route with the fault
    Alone,
    /// Also a route to a healthy Mosquitto
    Beside,
}

/// The settings of one run.
#[derive(Debug, Clone, Copy)]
pub struct Overload {
    /// The protocol of the source.
    pub source: SourceProtocol,
    /// The protocol of the destination.
    pub destination: DestinationProtocol,
    /// The fault of the destination. It lasts as long as the publisher sends.
    pub fault: DestinationFault,
    /// Whether there is a healthy route too.
    pub routes: RouteLayout,
    /// Messages per second on the route with the fault.
    pub rate: u32,
    /// The QoS of the publisher: 0 or 1.
    pub qos: u8,
    /// Whether the queue is in PostgreSQL instead of the journal.
    pub postgres: bool,
}

/// All participants of a run.
struct OverloadSetup {
    bridge: BridgeProcess,
    source: Mosquitto,
    destination: DestinationServer,
    healthy: Option<(MessageCollector, Mosquitto)>,
    publisher: RawClient,
    _installation: Installation,
    _database: Option<Postgres>,
}

impl Overload {
    /// One route from MQTT to MQTT with the journal, and 100 messages/s of QoS 1.
    pub const fn new(source: SourceProtocol, fault: DestinationFault) -> Self {
        Self {
            source,
            destination: DestinationProtocol::Mqtt,
            fault,
            routes: RouteLayout::Alone,
            rate: 100,
            qos: 1,
            postgres: false,
        }
    }

    /// Causes the fault, publishes, lifts the fault, and waits until the backlog has drained.
    pub async fn run(self, program: &Path) -> OverloadReport {
        let mut stage = self
            .start(program, Mosquitto::builder().stock(), None)
            .await;
        let records = stage.journal_records().await;
        stage.destination.cause(self.fault, self.rate * self.size());
        let (healthy_sent, publisher_lag) = self.publish(&mut stage.publisher).await;
        let backlog = stage.ledger().await.queued;
        stage.destination.lift();

        let published = self.messages();
        let ledger = stage.drain(published).await;
        let mut healthy_latencies = Vec::new();
        let mut healthy = ArrivalCounts::default();
        if let Some((collector, _)) = &stage.healthy {
            collector
                .until_quiet(healthy_sent.len() as u64, QUIET)
                .await;
            healthy = collector.tally();
            healthy_latencies = collector.latencies(&healthy_sent);
            healthy_latencies.sort();
        }
        OverloadReport {
            settings: self,
            published,
            tally: stage.destination.tally(ledger.delivered).await,
            healthy_published: healthy_sent.len() as u64,
            healthy,
            healthy_p99: healthy_latencies
                .get(healthy_latencies.len() * 99 / 100)
                .copied(),
            backlog,
            publisher_lag,
            journal_records: stage.journal_records().await - records,
            ledger,
            log: stage.bridge.stderr(),
            metrics: stage.bridge.get("/metrics").await.unwrap().body,
        }
    }

    /// How many messages per second the bridge stores during the fault, with this `delivery`. The
    /// messages already wait at the source, so the speed of the publisher does not matter.
    pub async fn read_rate(self, program: &Path, delivery: &str) -> f64 {
        // Enough for some seconds: `store_and_forward` waits once for 50 ms before it writes.
        const BACKLOG: u32 = 250_000;
        const MAX_DURATION: Duration = Duration::from_secs(3);
        let source = Mosquitto::builder().stock().max_queued_messages(BACKLOG);
        let stage = self.start(program, source, Some(delivery)).await;
        stage.destination.cause(self.fault, self.rate * self.size());
        stage.bridge.pause();
        let load = FeedLoad {
            messages: BACKLOG.into(),
            size: 64,
        };
        Feeder::start(stage.source.port(), "sensors", load)
            .finish()
            .await;
        stage.bridge.resume();
        let began = Instant::now();
        loop {
            sleep(Duration::from_millis(50)).await;
            let stored = u32::try_from(stage.ledger().await.queued).unwrap();
            // Stop before the source is empty, so that no idle time is measured.
            if stored >= BACKLOG * 3 / 4 || began.elapsed() > MAX_DURATION {
                return f64::from(stored) / began.elapsed().as_secs_f64();
            }
        }
    }

    /// The size of a payload in bytes. QoS 0 has no window, so its surplus first has to fill the
    /// buffers of the sockets, which hold megabytes.
    const fn size(self) -> u32 {
        if self.qos == 0 { 4_096 } else { 512 }
    }

    /// Enough for the surplus to exceed Mosquitto's queue of 1,000 and the bridge's window of 256.
    fn messages(self) -> u64 {
        let least = match self.fault {
            DestinationFault::None => 1_000,
            DestinationFault::Slow => 3_200,
            _ => 2_000,
        };
        // The bridge and the sockets hold more than 8,000 messages of QoS 0 in memory.
        let least = if self.qos == 0 { 8 * least } else { least };
        (4 * u64::from(self.rate)).max(least)
    }

    /// Starts everything, and sends the message 0, so that the fault hits a working connection.
    async fn start(
        self,
        program: &Path,
        source: MosquittoBuilder,
        delivery: Option<&str>,
    ) -> OverloadSetup {
        let source = source.start().await;
        let destination = DestinationServer::start(self.destination).await;
        let (url, address) = destination.url_and_address();
        // The configuration of the README, with a monitor instead of the admin API.
        let mut config = json!({
            "bridge": { "id": "bridge-7" },
            "data_dir": "data",
            "sessions": {
                "plant": { "url": source.url(), "client_id": "plant-7" },
                "cloud": { "url": url },
            },
            "routes": { BINDING.0: {
                "from": { "session": "plant", "topics": ["sensors/#"] },
                "bindings": { BINDING.1: { "session": "cloud", address.0: address.1 } },
            } },
        });
        if self.destination == DestinationProtocol::Mqtt {
            config["sessions"]["cloud"]["client_id"] = "plant-7-up".into();
        }
        if self.source == SourceProtocol::V311 {
            config["sessions"]["plant"]["protocol"] = "3.1.1".into();
        }
        if let Some(delivery) = delivery {
            config["routes"][BINDING.0]["delivery"] = delivery.into();
        }
        let mut healthy = None;
        if self.routes == RouteLayout::Beside {
            let broker = Mosquitto::builder().stock().start().await;
            config["sessions"]["near"] = json!({ "url": broker.url(), "client_id": "near" });
            config["routes"]["alarms"] = json!({
                "from": { "session": "plant", "topics": ["alarms/#"] },
                "bindings": { "to-near": { "session": "near" } },
            });
            healthy = Some((
                MessageCollector::start(broker.port(), "alarms/#").await,
                broker,
            ));
        }
        let mut database = None;
        if self.postgres {
            let server = database.insert(Postgres::start().await);
            config["store"]["postgres"] =
                json!({ "url": server.url(), "password_file": server.password_file() });
        }
        let installation = Installation::with(|port| {
            config["monitor"]["listen"] = format!("127.0.0.1:{port}").into();
            format!("{config:#}")
        });
        let bridge = installation.bridge(program).start().await;
        let mut publisher = RawClient::connect(source.port(), "publisher")
            .await
            .unwrap();
        publisher
            .publish(numbered("sensors", 0, self.size() as usize))
            .await
            .unwrap();
        let delivered = |ledger: &BindingLedger| ledger.delivered > 0;
        BindingLedger::until(&bridge, BINDING, "the first message", TIMEOUT, delivered).await;
        OverloadSetup {
            bridge,
            source,
            destination,
            healthy,
            publisher,
            _installation: installation,
            _database: database,
        }
    }

    /// Keeps the rate without waiting for acknowledgements, like many independent devices. Returns
    /// when each message of the healthy route was sent, and the longest lag behind the schedule.
    async fn publish(self, publisher: &mut RawClient) -> (Vec<Instant>, Duration) {
        let mut ticks = interval(Duration::from_millis(10));
        let began = Instant::now();
        let mut ids = (1..=u16::MAX).cycle();
        let mut healthy_sent = Vec::new();
        let mut lag = Duration::ZERO;
        let mut next = 1_u64;
        while next < self.messages() {
            let tick = ticks.tick().await;
            lag = lag.max(tick.elapsed());
            let due = ((tick - began) * self.rate).as_secs() + 1;
            let mut bytes = Vec::new();
            let mut put = |topic, number| {
                let message = numbered(topic, number, self.size() as usize).qos(self.qos);
                message.id(ids.next().unwrap()).put(&mut bytes);
            };
            while next < due.min(self.messages()) {
                put("sensors", next);
                if self.routes == RouteLayout::Beside && next.is_multiple_of(HEALTHY_EVERY) {
                    put("alarms", healthy_sent.len() as u64);
                    healthy_sent.push(Instant::now());
                }
                next += 1;
            }
            publisher.send(&bytes).await.unwrap();
        }
        publisher
            .ping()
            .await
            .expect("the source has read everything");
        (healthy_sent, lag)
    }
}

impl OverloadSetup {
    async fn ledger(&self) -> BindingLedger {
        BindingLedger::of(&self.bridge.metrics().await, BINDING.0, BINDING.1)
    }

    /// Zero if the queue is in PostgreSQL.
    async fn journal_records(&self) -> u64 {
        let metrics = self.bridge.metrics().await;
        metrics
            .whole("bridge_journal_records_total", &[])
            .unwrap_or(0)
    }

    /// Waits until the bridge has passed on all messages, or makes no more progress.
    async fn drain(&self, published: u64) -> BindingLedger {
        let (mut delivered, mut since) = (0, Instant::now());
        loop {
            let ledger = self.ledger().await;
            if ledger.delivered != delivered {
                (delivered, since) = (ledger.delivered, Instant::now());
            }
            let no_more = ledger.received >= published || since.elapsed() > QUIET;
            if (ledger.is_drained() && no_more) || since.elapsed() > TIMEOUT {
                return ledger;
            }
            sleep(Duration::from_millis(500)).await;
        }
    }
}
