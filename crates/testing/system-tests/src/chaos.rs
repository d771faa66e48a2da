//! A black-box fault test, in the manner of Jepsen. See `docs/dev/testing.md`.
//!
//! A [`ChaosPlan`] names a [`Profile`] and its faults. [`run`] starts real servers and the executable,
//! publishes numbered messages, causes the faults, and records a history. The judge reads only this
//! history: what publishers had acknowledged, what has passed the line from the source, what receivers
//! got, the final retained messages, and what the bridge has told its operator.
//!
//! [`line`](mod@line) has the runs on a slow line, beside Mosquitto's bridge. [`recipes`] has those with the
//! files that users begin with.

mod anomaly;
mod history;
mod judge;
pub mod line;
mod meters;
mod plan;
mod profile;
pub mod recipes;
mod world;

use std::path::Path;

pub use anomaly::Anomaly;
pub use judge::Judgement;
pub use plan::{ChaosPlan, FaultKind, ScenarioError};
pub use profile::Profile;

/// Runs `plan` with the executable `program`, and judges the result.
///
/// The plan, the history and the logs of the bridges are written to the folder `evidence`.
///
/// # Panics
/// If a server is not installed or does not start, or `evidence` cannot be written.
pub async fn run(program: &Path, plan: &ChaosPlan, evidence: &Path) -> Judgement {
    let save = |name, text: String| std::fs::write(evidence.join(name), text).unwrap();
    std::fs::create_dir_all(evidence).unwrap();
    save("scenario.txt", plan.to_string());
    let (history, log) = Box::pin(world::play(program, plan)).await;
    save("history.txt", history.to_string());
    save("bridge.log", log);
    judge::judge(plan, &history)
}
