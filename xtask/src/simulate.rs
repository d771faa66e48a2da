//! Runs the whole bridge in simulated worlds. A world plays hours of faults in milliseconds, and
//! its seed repeats it.

use anyhow::Result;
use clap::Args;

use crate::step::{Report, TaskStep};

/// The arguments of `cargo xtask simulate`.
#[derive(Debug, Args)]
pub(crate) struct SimulateArgs {
    /// `--seconds <N>` sets how long it runs, `--seed <N>` runs one world, `-- --help` shows the
    /// rest
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<String>,
}

/// Runs the program of `crates/testing/simulation`, which takes the same arguments.
pub(crate) fn run(args: &SimulateArgs) -> Result<()> {
    let arguments = args.arguments.join(" ");
    let command = format!("run --release -p bridge-simulation --locked -- {arguments}");
    let mut report = Report::new(false);
    report.run(TaskStep::cargo("simulate", &command))?;
    report.finish()
}
