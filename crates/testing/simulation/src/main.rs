//! Runs simulated worlds: a single one with its events, or as many as possible within some time.

mod many;
mod watchdog;

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use std::{fs, thread};

use bridge_simulation::{Finding, Plan, Without, world};
use clap::{Parser, ValueEnum};
use parking_lot::Mutex;

use crate::watchdog::NoResult;

/// How many findings of each promise are shown.
const EXAMPLES: usize = 5;

/// Run the whole bridge in simulated worlds, and report broken promises
#[derive(Debug, Parser)]
struct Args {
    /// Run the world of this scenario and show its events
    #[arg(conflicts_with_all = ["seed", "seconds"])]
    scenario: Option<PathBuf>,
    /// Run the world of this seed and show its events; with --seconds, begin with this seed
    #[arg(long)]
    seed: Option<u64>,
    /// Run worlds for this many seconds, on all cores; save those that fail in target/simulate
    #[arg(long)]
    seconds: Option<u64>,
    /// Omit parts of the world, in the form that a failure report prints
    #[arg(long, requires = "seed", default_value_t)]
    without: Without,
    /// Write the world of the seed to this scenario, instead of running it
    #[arg(
        long,
        value_name = "SCENARIO",
        requires = "seed",
        conflicts_with = "seconds"
    )]
    save: Option<PathBuf>,
    /// What to show of a single world
    #[arg(long, value_enum, default_value_t = Show::Events)]
    show: Show,
}

/// What to show of a world.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Show {
    /// Only the broken promises and the used exceptions
    Findings,
    /// All events with their virtual times
    Events,
    /// All events and the log of the bridge
    Log,
}

fn main() -> ExitCode {
    let args = Args::parse();
    run(&args).unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::from(2)
    })
}

fn run(args: &Args) -> Result<ExitCode, String> {
    let plan = match (&args.scenario, args.seconds, args.seed) {
        (Some(path), ..) => Plan::read(path).map_err(|error| error.to_string())?,
        (None, None, Some(seed)) => Plan::of(seed).without(&args.without),
        (None, seconds, first) => {
            let lasts = Duration::from_secs(seconds.unwrap_or(60));
            return Ok(many::run(first.unwrap_or_else(any_seed), lasts));
        }
    };
    let Some(path) = &args.save else {
        return Ok(one(plan, args.show));
    };
    fs::write(path, plan.to_scenario())
        .map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    Ok(ExitCode::SUCCESS)
}

/// Runs one world. The process must not have run another world before: some counters in libraries
/// last as long as the process, so a second world would not be repeated exactly.
fn one(plan: Plan, show: Show) -> ExitCode {
    if show == Show::Log {
        tracing_subscriber::fmt()
            .with_max_level(tracing::Level::DEBUG)
            .without_time()
            .with_ansi(false)
            .init();
    }
    let panics = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&panics);
    std::panic::set_hook(Box::new(move |panic| {
        let mut noted = noted.lock();
        noted.push(panic.to_string().replace('\n', " "));
    }));
    if show != Show::Findings {
        println!("{plan}");
    }
    let (ended, end) = mpsc::channel();
    thread::spawn(move || ended.send(world::run(&plan, show != Show::Findings)));
    let outcome = watchdog::wait_for(&end);
    let panics = std::mem::take(&mut *panics.lock());
    let panics = panics.into_iter().map(|seen| Finding::new("I25", seen));
    let mut findings: Vec<_> = panics.collect();
    match outcome {
        Ok(Ok(outcome)) => {
            print!("{}", many::end(&outcome));
            findings.extend(outcome.findings);
        }
        Ok(Err(error)) => {
            eprintln!("error: cannot start the world: {error}");
            return ExitCode::from(2);
        }
        // The panic is among the findings.
        Err(NoResult::Panicked) => {}
        Err(hang) => findings.push(Finding::new("I11", hang.to_string())),
    }
    let mut shown = BTreeMap::new();
    for finding in &findings {
        let count = shown.entry(finding.promise).or_insert(0);
        *count += 1;
        if *count <= EXAMPLES {
            println!("{finding}");
        }
    }
    ExitCode::from(u8::from(!findings.is_empty()))
}

/// Returns a random short seed, because people have to type it.
fn any_seed() -> u64 {
    RandomState::new().hash_one(()) % 1_000_000_000
}
