//! Runs a recipe, unchanged but for its addresses, through each fault once, and counts from the publisher to the
//! final receivers (I43).
//!
//! Each reading has a number of its own, as the name of its device and as its value. So it can be recognised in
//! whatever the steps make of it: a message, a row, a point or a file.

mod judge;
mod receivers;
mod world;

use std::fmt;
use std::path::Path;

use bridge_testkit::{Mosquitto, MosquittoBuilder, SeededRng};

pub use self::judge::RecipeJudgement;
use crate::recipe::block;

/// The rules of a broker that allows everything.
const ALLOW_ALL: &str = "topic readwrite #\ntopic read $SYS/#\n";

/// One run.
#[derive(Debug, Clone)]
pub struct RecipePlan {
    /// The name of the recipe.
    pub name: String,
    /// Its file.
    pub text: String,
    /// How its brokers are set up.
    pub brokers: BrokerSetup,
    /// This chooses the order of the faults, and the QoS of each reading.
    pub seed: u64,
}

/// The settings of Mosquitto.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BrokerSetup {
    /// Its defaults.
    Stock,
    /// Those of `docs/src/prepare-your-broker.md`.
    Prepared,
}

/// What happens while some readings are published.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    /// Nothing.
    Calm,
    /// The answers of the destinations are lost, and then the connections.
    LostAnswers,
    /// The requests to the destinations are lost, and then the connections.
    LostRequests,
    /// The destinations are away, and then the bridge is killed.
    OutageAndKill,
    /// The bridge is stopped or dead.
    Absence,
    /// The line from the source stalls, and is then cut.
    SourceCut,
    /// Each destination broker refuses all messages. The operator redrives them later.
    Refusal,
    /// One reading has 5 MiB.
    Large,
    /// The bridge is stopped, for more readings than a stock broker keeps.
    Overflow,
}

impl RecipePlan {
    /// The faults, in their order.
    fn phases(&self, random: &mut SeededRng) -> Vec<Phase> {
        let mut left = vec![
            Phase::LostAnswers,
            Phase::LostRequests,
            Phase::OutageAndKill,
            Phase::Absence,
            Phase::SourceCut,
            Phase::Refusal,
            Phase::Large,
        ];
        let mut phases = vec![Phase::Calm];
        while !left.is_empty() {
            let next = random.below(left.len() as u64);
            phases.push(left.swap_remove(usize::try_from(next).unwrap()));
        }
        // A restart resets the count of what the source has dropped, so nothing follows this phase.
        phases.push(Phase::Overflow);
        phases.retain(|it| !self.subscribes_with_qos_0() || !it.loses_qos_0());
        phases
    }

    fn subscribes_with_qos_0(&self) -> bool {
        let mut lines = self.text.lines();
        lines.any(|it| it.contains("from: {") && it.contains("qos: 0"))
    }
}

impl fmt::Display for RecipePlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let brokers = match self.brokers {
            BrokerSetup::Stock => "stock",
            BrokerSetup::Prepared => "prepared",
        };
        write!(f, "{}-{brokers}-{}", self.name, self.seed)
    }
}

impl BrokerSetup {
    fn builder(self) -> MosquittoBuilder {
        let stock = Mosquitto::builder().stock().acl(ALLOW_ALL);
        match self {
            Self::Stock => stock,
            Self::Prepared => {
                let settings = block("docs/src/prepare-your-broker.md", "text");
                let lines = settings.lines().filter(|it| *it != "persistence true");
                lines.fold(stock.persistence(true), MosquittoBuilder::config_line)
            }
        }
    }
}

impl Phase {
    /// Whether MQTT lets the source drop a message of QoS 0 now, because the bridge is not connected.
    const fn loses_qos_0(self) -> bool {
        matches!(self, Self::Absence | Self::SourceCut | Self::Overflow)
    }
}

/// Runs `plan` with the executable `program`, and judges the result. The logs are written to the folder `evidence`.
///
/// # Panics
/// If a server or the bridge does not start, or `evidence` cannot be written.
pub async fn run(program: &'static str, plan: &RecipePlan, evidence: &Path) -> RecipeJudgement {
    let (judgement, log) = Box::pin(world::play(program, plan)).await;
    std::fs::create_dir_all(evidence).unwrap();
    std::fs::write(evidence.join("bridge.log"), log).unwrap();
    judgement
}
