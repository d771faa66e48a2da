//! The long test: random refusals, lost connections, restarts, kills and expired messages. At the
//! end, every message must be where the metrics say.

use anyhow::Result;
use clap::{Args, value_parser};

use crate::step::{Report, TaskStep};

/// The arguments of `cargo xtask soak`.
#[derive(Debug, Args)]
pub(crate) struct SoakArgs {
    /// How many minutes the test runs
    #[arg(long, default_value_t = 30, value_parser = value_parser!(u64).range(1..=10_080))]
    minutes: u64,
    /// The seed for the random faults. Each run prints its seed; use it to repeat the run
    #[arg(long)]
    seed: Option<u64>,
}

/// Runs the test `soak` of the bridge with a release build. In normal test runs it takes a minute.
pub(crate) fn run(args: &SoakArgs) -> Result<()> {
    let test = "test -p bridge --release --no-default-features --test soak --locked -- --nocapture";
    let seconds = (args.minutes * 60).to_string();
    let mut step = TaskStep::cargo("soak", test).env("BRIDGE_SOAK_SECONDS", &seconds);
    if let Some(seed) = args.seed {
        step = step.env("BRIDGE_SOAK_SEED", &seed.to_string());
    }
    let mut report = Report::new(false);
    report.run(step)?;
    report.finish()
}
