//! Runs many worlds, each in its own process, and saves those that fail as scenarios.

mod reduce;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use bridge_simulation::plan::{
    BATCHING, CHANGING, EXACTLY_ONCE, GROUPING, METERING, STATES, STEPPING, TWO_WAY, WAY_BACK,
};
use bridge_simulation::{Plan, Without, WorldOutcome};
use bridge_testkit::ExceptionCounts;
use parking_lot::Mutex;

/// How many seeds are listed for each broken promise.
const LISTED: usize = 10;
/// How many failures of each promise are simplified. Further ones are saved as they are.
const REDUCED: usize = 1;
/// Where the worlds that fail are saved.
const FAILED_WORLDS: &str = "target/simulate";

/// The result that a process has printed for its world.
#[derive(Debug)]
struct WorldReport {
    /// The findings, one per line. Each begins with the promise.
    findings: Vec<String>,
    lasted: Duration,
    exceptions: ExceptionCounts,
}

#[derive(Debug, Default)]
struct Sum {
    worlds: u64,
    lasted: Duration,
    exceptions: ExceptionCounts,
    /// For each promise: the seeds of the worlds that broke it.
    failures: BTreeMap<String, Vec<u64>>,
}

/// The summary in the output of a process.
pub(crate) fn end(outcome: &WorldOutcome) -> String {
    let millis = outcome.lasted.as_millis();
    format!(
        "ended after {millis} ms with digest {:016x}\n{}",
        outcome.digest, outcome.exceptions
    )
}

/// Runs worlds for the time `lasts`, beginning with the seed `first`, one at a time on each core.
/// `docs/dev/testing.md#simulated-faults` has the share of each kind of world.
pub(crate) fn run(first: u64, lasts: Duration) -> ExitCode {
    println!("running worlds for {lasts:?}, beginning with seed {first}");
    let end = Instant::now() + lasts;
    let next = AtomicU64::new(first);
    let sum = Mutex::new(Sum::default());
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let work = || -> io::Result<()> {
        while Instant::now() < end {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            // 97, 13 and 5 have no factor in common with the periods in which seeds choose kinds of worlds.
            let seed = if seed >= CHANGING {
                seed
            } else if (seed / 97).is_multiple_of(3) {
                seed % WAY_BACK + TWO_WAY
            } else if seed % 13 < 4 {
                seed % WAY_BACK + CHANGING
            } else if seed % 13 == 4 {
                seed % WAY_BACK + BATCHING
            } else if seed % 13 == 5 {
                seed % WAY_BACK + STEPPING
            } else if seed % 13 == 6 {
                seed % WAY_BACK + METERING
            } else if seed % 13 == 7 {
                seed % WAY_BACK + GROUPING
            } else if seed % 13 == 8 {
                seed % WAY_BACK + EXACTLY_ONCE
            } else if seed % 13 == 9 {
                seed % WAY_BACK + STATES
            } else if seed % 5 < 2 {
                seed % WAY_BACK + WAY_BACK
            } else {
                seed
            };
            let report = world(seed, &Without::default())?;
            let new = sum.lock().add(seed, &report);
            if report.findings.is_empty() {
                continue;
            }
            // The whole world is saved first, because the user may not wait for the smaller one.
            let path = save(&Plan::of(seed), &report)?;
            println!("seed {seed} fails, and is saved as {}", path.display());
            if let Some(promise) = new {
                let (without, report) = reduce::reduce(seed, &promise, report)?;
                let plan = Plan::of(seed).without(&without);
                save(&plan, &report)?;
                println!("\n{plan}  {}\n", report.findings.join("\n  "));
            }
        }
        Ok(())
    };
    let worked: io::Result<Vec<()>> = thread::scope(|scope| {
        let workers: Vec<_> = (0..cores).map(|_| scope.spawn(work)).collect();
        let ended = workers.into_iter().map(thread::ScopedJoinHandle::join);
        ended
            .map(|ended| ended.unwrap_or_else(|_| Err(io::Error::other("a thread has panicked"))))
            .collect()
    });
    let sum = sum.into_inner();
    let hours = sum.lasted.as_secs() / 3600;
    println!(
        "{}{} worlds, {hours} simulated hours",
        sum.exceptions, sum.worlds
    );
    for (promise, seeds) in &sum.failures {
        let first = seeds.get(..LISTED).unwrap_or(seeds);
        println!(
            "{promise} was broken in {} of them; the first seeds are {first:?}",
            seeds.len()
        );
    }
    if !sum.failures.is_empty() {
        println!(
            "repeat a world with: cargo xtask simulate {FAILED_WORLDS}/SEED.yaml\n\
             correct each failure, or list it as a known one: docs/dev/testing.md#scenarios"
        );
    }
    if let Err(error) = worked {
        eprintln!("error: cannot run worlds: {error}");
        return ExitCode::from(2);
    }
    ExitCode::from(u8::from(!sum.failures.is_empty()))
}

impl Sum {
    /// Counts a world. Returns a broken promise that should be simplified, if there is one.
    fn add(&mut self, seed: u64, report: &WorldReport) -> Option<String> {
        self.worlds += 1;
        self.lasted += report.lasted;
        self.exceptions.merge(&report.exceptions);
        let mut new = None;
        let mut promises: Vec<_> = report.findings.iter().map(|line| promise(line)).collect();
        promises.sort_unstable();
        promises.dedup();
        for promise in promises {
            let seeds = self.failures.entry(promise.to_owned()).or_default();
            seeds.push(seed);
            if seeds.len() <= REDUCED {
                new.get_or_insert(promise.to_owned());
            }
        }
        new
    }
}

/// Writes a world that has failed to a scenario, with its findings as a comment.
fn save(plan: &Plan, report: &WorldReport) -> io::Result<PathBuf> {
    let path = Path::new(FAILED_WORLDS).join(format!("{}.yaml", plan.seed));
    let findings = report.findings.join("\n# ");
    fs::create_dir_all(FAILED_WORLDS)?;
    fs::write(&path, format!("# {findings}\n{}", plan.to_scenario()))?;
    Ok(path)
}

/// The promise in the text of a finding.
fn promise(finding: &str) -> &str {
    finding.split(':').next().unwrap_or(finding)
}

/// Runs one world in its own process.
fn world(seed: u64, without: &Without) -> io::Result<WorldReport> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["--show", "findings", "--seed", &seed.to_string()]);
    command.args(["--without", &without.to_string()]);
    let output = command.output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let mut report = WorldReport {
        findings: Vec::new(),
        lasted: Duration::ZERO,
        exceptions: ExceptionCounts::default(),
    };
    for line in text.lines() {
        let ended = line.strip_prefix("ended after ");
        match ended.and_then(|rest| rest.split(' ').next()?.parse().ok()) {
            Some(millis) => report.lasted = Duration::from_millis(millis),
            None if report.exceptions.read_line(line) => {}
            None => report.findings.push(line.to_owned()),
        }
    }
    match output.status.code() {
        Some(0 | 1) => Ok(report),
        // For example, the stack has overflowed.
        None => {
            let finding = format!("I25: the process ended with {}", output.status);
            report.findings.push(finding);
            Ok(report)
        }
        _ => Err(io::Error::other(format!(
            "the process of seed {seed} ended with {}: {}",
            output.status,
            String::from_utf8_lossy(&output.stderr)
        ))),
    }
}
