//! Sends numbered messages from one Mosquitto through a bridge to another, while something is
//! broken.

mod disturbance;
mod outcome;
mod trail;

use std::path::PathBuf;
use std::time::Duration;

use bridge_core::{Clock as _, SystemClock, Timestamp};
pub use outcome::{CrossingReport, DuplicateCauses};

use crate::collector::MessageCollector;
use crate::feeder::{FeedLoad, Feeder};
use crate::installation::{Installation, TestConfig};
use crate::ledger::BindingLedger;
use crate::mosquitto::Mosquitto;
use crate::process::BridgeProcess;
use crate::proxy::Proxy;

/// How long each part of a crossing may take.
const TIMEOUT: Duration = Duration::from_secs(300);

/// What is broken in the middle of a crossing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disturbance {
    /// Nothing is broken.
    None,
    /// The destination is stopped for at least this time, and then started again.
    DestinationStopped(Duration),
    /// The destination is halted with its connections open (SIGSTOP). This lasts until the bridge
    /// has given up the connection, and at least for this time.
    DestinationPaused(Duration),
    /// The source is restarted twice. It keeps sessions and messages on disk.
    SourceRestarted,
    /// The bridge is stopped in order (SIGTERM) and started again several times, while the source
    /// continues.
    BridgeRestarted {
        /// How many times.
        rounds: u32,
    },
    /// The bridge is killed (SIGKILL) at random moments. Between these, the connection to the
    /// destination is cut.
    BridgeKilled {
        /// How many times.
        rounds: u32,
        /// The seed for the random moments.
        seed: u64,
    },
}

/// The settings of a crossing.
#[derive(Debug, Clone)]
pub struct Crossing {
    /// The binary of the bridge.
    pub program: PathBuf,
    /// The messages.
    pub load: FeedLoad,
    /// The route's `delivery`.
    pub delivery: &'static str,
    /// What is broken in the middle.
    pub disturbance: Disturbance,
}

/// All participants of a crossing.
struct CrossingSetup {
    source: Mosquitto,
    destination: Mosquitto,
    line: Proxy,
    bridge: BridgeProcess,
    collector: MessageCollector,
    feeder: Feeder,
    messages: u64,
    /// The times at which the bridge was killed.
    killed: Vec<Timestamp>,
}

impl Crossing {
    /// Runs the crossing to its end.
    ///
    /// # Panics
    /// If messages do not arrive in time, or a participant fails.
    pub async fn run(&self) -> CrossingReport {
        let source = Mosquitto::builder().persistence(true).start().await;
        let destination = Mosquitto::builder().persistence(true).start().await;
        let line = Proxy::start(destination.port()).await;
        let mut config = TestConfig::between(source.url(), line.url())
            .topics(&["crossing/#"])
            .route(format!("delivery: {}", self.delivery));
        if matches!(self.disturbance, Disturbance::DestinationPaused(_)) {
            // With these settings, the bridge soon gives up a dead connection. On a busy machine,
            // it may also give up a working one; then messages arrive twice.
            config = config
                .cloud("keep_alive: 1s")
                .cloud("connect_timeout: 1s")
                .cloud("answer_timeout: 3s");
        }
        let installation = Installation::new(&config);
        let collector = MessageCollector::start(destination.port(), "crossing/#").await;
        let bridge = installation.bridge(&self.program).start().await;
        let first = self.disturbance.first_of(self.load.messages);
        let feeder = Feeder::start_with(source.port(), "crossing", self.load, first);
        let began = tokio::time::Instant::now();
        let started = SystemClock::new().wall();
        let mut stage = CrossingSetup {
            source,
            destination,
            line,
            bridge,
            collector,
            feeder,
            messages: self.load.messages,
            killed: Vec::new(),
        };
        let mut loss = stage.disturb(self.disturbance).await;
        stage.collector.until(self.load.messages, TIMEOUT).await;
        let elapsed = began.elapsed();
        let nothing_waits = "nothing waits in the bridge";
        let ledger = BindingLedger::until(
            &stage.bridge,
            ("all", "out"),
            nothing_waits,
            TIMEOUT,
            BindingLedger::is_drained,
        )
        .await;
        let metrics = stage.bridge.metrics().await;
        stage.collector.barrier().await;
        let tally = stage.collector.tally();
        let fed = stage.feeder.finish().await;
        loss.add_counters(&metrics);
        // A proper stop writes the part of the trail that is still in memory.
        stage.bridge.sigterm();
        let status = stage.bridge.wait().await;
        assert!(status.success(), "{status}\n{}", stage.bridge.output());
        let data = installation.data_dir();
        let trail = trail::faults(&self.program, &data, self.load, (started, &stage.killed));
        CrossingReport {
            load: self.load,
            tally,
            fed,
            loss,
            ledger,
            trail,
            elapsed,
        }
    }
}
