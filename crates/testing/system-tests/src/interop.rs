//! Runs one list of trials with an MQTT broker, as source and as destination of the executable.
//! See `docs/src/interoperability.md`.
//!
//! The other side is a stock Mosquitto. If a trial finds a problem, it runs again with a plain relay
//! in the place of the bridge. A problem that the relay has too is a limit of the broker. Any other
//! one is a fault of the bridge.

mod broker;
mod forwarder;
mod report;
mod trial;
mod trial_run;

use std::io;
use std::path::Path;

use bridge_testkit::Mosquitto;
use clap::ValueEnum as _;
use futures_util::{StreamExt as _, stream};

pub use broker::{InstalledBroker, Login, TestedBroker};
pub use report::{BrokerReport, update_book};
pub use trial::Trial;

use crate::interop::report::Outcome;
use crate::interop::trial_run::TrialRun;

/// How many trials run at a time. They mostly wait.
const JOBS: usize = 8;

/// Runs `trials`, or all if there are none, with the executable `program`.
///
/// # Errors
/// If a plain client cannot connect to the broker, or cannot use its prefix.
pub async fn run(
    program: &Path,
    broker: &TestedBroker,
    trials: &[Trial],
) -> io::Result<BrokerReport> {
    broker.check().await?;
    let mosquitto = Mosquitto::builder().stock().terse().start().await;
    let other = TestedBroker::beside(broker, mosquitto.port());
    let trials = if trials.is_empty() {
        Trial::value_variants()
    } else {
        trials
    };
    let cells = trials
        .iter()
        .flat_map(|trial| trial.roles().iter().map(|role| (*role, *trial)));
    let outcomes = stream::iter(cells.enumerate()).map(async |(number, (role, trial))| {
        let play = async |program, control| {
            let mut run =
                TrialRun::new(program, (broker, &other), role, 2 * number + control).await;
            let observed = trial.run(&mut run).await;
            run.finish(observed).await
        };
        (
            (role, trial),
            Box::pin(judge(program, broker, trial, play)).await,
        )
    });
    Ok(BrokerReport {
        broker: broker.name.clone(),
        protocol: broker.version(),
        outcomes: outcomes.buffer_unordered(JOBS).collect().await,
    })
}

async fn judge<'a>(
    program: &'a Path,
    broker: &TestedBroker,
    trial: Trial,
    play: impl AsyncFn(Option<&'a Path>, usize) -> trial_run::Observations,
) -> Outcome {
    if !trial.is_possible(broker) {
        return Outcome::NotTried;
    }
    let seen = play(Some(program), 0).await;
    if seen.problems.is_empty() {
        return match seen.limit {
            Some(limit) => Outcome::BrokerLimit(limit),
            None => Outcome::Passed(seen.note),
        };
    }
    if trial.has_control() && seen.is_no_worse_than(&play(None, 1).await) {
        return Outcome::BrokerLimit(seen.summary());
    }
    Outcome::BridgeFault {
        problems: seen.summary(),
        log: seen.log,
    }
}
