//! Causes random faults in a pair of bridges with a lease, and checks that only one is active at a
//! time.

use anyhow::Result;
use clap::{Args, value_parser};

use crate::step::{Report, TaskStep};

/// The arguments of `cargo xtask exclusive`.
#[derive(Debug, Args)]
pub(crate) struct ExclusiveArgs {
    /// The number of rounds with a lease in a file, and again with a lease in PostgreSQL
    #[arg(long, default_value_t = 50, value_parser = value_parser!(u64).range(1..=10_000))]
    rounds: u64,
    /// The seed for the random faults. Each run prints its seed; use it to repeat the run
    #[arg(long)]
    seed: Option<u64>,
}

/// Runs the test of the bridge for exclusive pairs. Normal test runs play only a few rounds.
pub(crate) fn run(args: &ExclusiveArgs) -> Result<()> {
    let test =
        "test -p bridge --test e2e --locked i18_never_two_at_once -- --nocapture --test-threads=1";
    let rounds = args.rounds.to_string();
    let mut step = TaskStep::cargo("exclusive", test).env("BRIDGE_EXCLUSIVE_ROUNDS", &rounds);
    if let Some(seed) = args.seed {
        step = step.env("BRIDGE_EXCLUSIVE_SEED", &seed.to_string());
    }
    let mut report = Report::new(false);
    report.run(step)?;
    report.finish()
}
