//! Tests the bridge with real brokers that deny some topics: permitted messages must still arrive.

use std::fs;

use anyhow::{Context, Result};
use clap::{Args, value_parser};

use crate::step::{Report, TaskStep, root};

const HEAD: &str = "\
| broker | MQTT | denied topics | median delay | longest delay | lost | result of denied messages |
|---|---|---|---|---|---|---|";

/// The arguments of `cargo xtask refusals`.
#[derive(Debug, Args)]
pub(crate) struct RefusalsArgs {
    /// Run only the tests whose name contains this text, such as `reach_aedes` or `served_by`
    #[arg(default_value = "")]
    tests: String,
    /// How many topics are denied. There is one run for each number
    #[arg(long, value_delimiter = ',', default_value = "0,1,10,100")]
    denied: Vec<usize>,
    /// For how many seconds each run is measured, after its first 15 s
    #[arg(long, default_value_t = 45, value_parser = value_parser!(u64).range(1..=86_400))]
    seconds: u64,
}

/// Runs the test `refusals` of the bridge. Normal test runs take only some seconds for each broker.
pub(crate) fn run(args: &RefusalsArgs) -> Result<()> {
    let table = root().join("target/refusals.md");
    fs::write(&table, "").with_context(|| format!("cannot write {}", table.display()))?;
    // The tests mostly wait, so they run at the same time, even on a machine with few cores.
    let test = format!(
        "test -p bridge --test refusals --locked -- --include-ignored --test-threads=12 {}",
        args.tests
    );
    let denied: Vec<_> = args.denied.iter().map(usize::to_string).collect();
    let step = TaskStep::cargo("refusals", &test)
        .env("BRIDGE_REFUSALS_DENIED", &denied.join(","))
        .env("BRIDGE_REFUSALS_SECONDS", &args.seconds.to_string())
        .env("BRIDGE_REFUSALS_TABLE", &table.to_string_lossy());
    let mut report = Report::new(true);
    report.run(step)?;
    let rows = fs::read_to_string(&table);
    let rows = rows.with_context(|| format!("cannot read {}", table.display()))?;
    // The rows are in the order in which the runs ended.
    let mut rows: Vec<_> = rows.lines().collect();
    rows.sort_unstable();
    println!("\n{HEAD}\n{}", rows.join("\n"));
    report.finish()
}
