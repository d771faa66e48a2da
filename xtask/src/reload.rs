//! Reloads the configuration again and again under load.

use anyhow::Result;
use clap::{Args, value_parser};

use crate::step::{Report, TaskStep};

/// The arguments of `cargo xtask reload`.
#[derive(Debug, Args)]
pub(crate) struct ReloadArgs {
    /// The number of reloads. Every second file has an error
    #[arg(long, default_value_t = 200, value_parser = value_parser!(u64).range(1..=100_000))]
    reloads: u64,
    /// The number of messages per second
    #[arg(long, default_value_t = 5_000, value_parser = value_parser!(u64).range(100..=100_000))]
    rate: u64,
}

/// Runs the reload test of the bridge with a release build. Normal test runs do only a few reloads.
pub(crate) fn run(args: &ReloadArgs) -> Result<()> {
    let test = "test -p bridge --release --no-default-features --test e2e --locked reloads_under_load -- --nocapture";
    let step = TaskStep::cargo("reload", test)
        .env("BRIDGE_RELOADS", &args.reloads.to_string())
        .env("BRIDGE_RELOAD_RATE", &args.rate.to_string());
    let mut report = Report::new(false);
    report.run(step)?;
    report.finish()
}
