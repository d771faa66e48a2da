//! Sends many messages through a release build of the bridge while something is broken. Checks that
//! every message arrives, that the order is right, and that each duplicate has a reason.

use std::hash::{BuildHasher as _, RandomState};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use bridge_testkit::{Crossing, CrossingReport, Disturbance, FeedLoad};
use clap::{Args, value_parser};

use crate::bench::build;
use crate::step::{Report, TaskStep};

/// The delivery modes that must not lose a message when the bridge is killed.
const DURABLE: [&str; 2] = ["store_and_forward", "outbox"];

/// The arguments of `cargo xtask crossing`.
#[derive(Debug, Args)]
pub(crate) struct CrossingArgs {
    /// The number of messages in each run
    #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u64).range(1_000..=100_000_000))]
    messages: u64,
    /// The size of a payload in bytes
    #[arg(long, default_value_t = 256, value_parser = value_parser!(u32).range(12..=1 << 20))]
    payload: u32,
    /// For how many seconds the destination is stopped or halted
    #[arg(long, default_value_t = 10, value_parser = value_parser!(u64).range(1..=600))]
    away: u64,
}

/// The arguments of `cargo xtask crash`.
#[derive(Debug, Args)]
pub(crate) struct CrashArgs {
    /// How often the bridge is killed in each delivery mode [default: 20; with --journal: 200]
    #[arg(long, value_parser = value_parser!(u32).range(1..=10_000))]
    rounds: Option<u32>,
    /// Test only the journal: kill a process that writes all kinds of records, again and again, and
    /// compare the confirmed records with the files
    #[arg(long, conflicts_with_all = ["messages", "seed"])]
    journal: bool,
    /// The number of messages in each delivery mode
    #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u64).range(1_000..=100_000_000))]
    messages: u64,
    /// The seed for the random moments. Each run prints its seed; use it to repeat the run
    #[arg(long)]
    seed: Option<u64>,
}

/// Sends the messages several times: without a fault, and then with a different fault each time.
pub(crate) fn run(args: &CrossingArgs) -> Result<()> {
    let program = build::bridge()?;
    let load = FeedLoad {
        messages: args.messages,
        size: args.payload as usize,
    };
    let away = Duration::from_secs(args.away);
    let mut failures = 0;
    for (what, delivery, disturbance) in [
        ("no fault", DURABLE[0], Disturbance::None),
        ("no fault", DURABLE[1], Disturbance::None),
        (
            "the destination is stopped",
            DURABLE[0],
            Disturbance::DestinationStopped(away),
        ),
        (
            "the destination does not respond",
            DURABLE[0],
            Disturbance::DestinationPaused(away),
        ),
        (
            "the source restarts",
            DURABLE[0],
            Disturbance::SourceRestarted,
        ),
        (
            "the bridge is stopped and started",
            DURABLE[0],
            Disturbance::BridgeRestarted { rounds: 5 },
        ),
    ] {
        println!("\n=== {what}, {delivery}");
        let report = cross(&program, load, delivery, disturbance)?;
        let calm = disturbance == Disturbance::None;
        failures += judge(&report, calm);
    }
    verdict(failures)
}

/// Sends the messages in each durable delivery mode, and kills the bridge again and again.
pub(crate) fn crash(args: &CrashArgs) -> Result<()> {
    if args.journal {
        return crash_journal(args.rounds.unwrap_or(200));
    }
    let rounds = args.rounds.unwrap_or(20);
    let program = build::bridge()?;
    let seed = args
        .seed
        .unwrap_or_else(|| RandomState::new().hash_one("moments"));
    let load = FeedLoad {
        messages: args.messages,
        size: 256,
    };
    let mut failures = 0;
    for delivery in DURABLE {
        println!("\n=== killed {rounds} times, {delivery}, --seed {seed}");
        let killed = Disturbance::BridgeKilled { rounds, seed };
        failures += judge(&cross(&program, load, delivery, killed)?, false);
    }
    verdict(failures)
}

/// Runs the kill test of `bridge-queue`. Normal test runs do only a few rounds.
fn crash_journal(rounds: u32) -> Result<()> {
    let mut report = Report::new(false);
    let test = "test -p bridge-queue --test kill --locked -- --nocapture";
    let rounds = rounds.to_string();
    report.run(TaskStep::cargo("journal", test).env("BRIDGE_QUEUE_KILL_TEST_ROUNDS", &rounds))?;
    report.finish()
}

fn cross(
    program: &Path,
    load: FeedLoad,
    delivery: &'static str,
    disturbance: Disturbance,
) -> Result<CrossingReport> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("cannot start the threads of the load generator")?;
    let crossing = Crossing {
        program: program.to_owned(),
        load,
        delivery,
        disturbance,
    };
    Ok(runtime.block_on(crossing.run()))
}

/// Prints a report and its failures. Returns 1 if there are any, else 0.
fn judge(report: &CrossingReport, calm: bool) -> u32 {
    println!("{report}");
    let mut faults = report.faults();
    if calm && report.tally.duplicates() > 0 {
        faults.push("messages arrived twice although there was no fault".to_owned());
    }
    for fault in &faults {
        println!("FAILED: {fault}");
    }
    u32::from(!faults.is_empty())
}

fn verdict(failures: u32) -> Result<()> {
    if failures > 0 {
        bail!("{failures} of the runs failed");
    }
    println!("\nevery message arrived");
    Ok(())
}
