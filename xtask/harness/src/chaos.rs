//! Runs the fault test of `crates/testing/system-tests/src/chaos`, many plans side by side.

mod lines;
mod recipes;

use std::fs;
use std::hash::{BuildHasher as _, RandomState};
use std::num::NonZeroUsize;
use std::panic::{self, AssertUnwindSafe};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::{Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use bridge_system_tests::chaos::{self, ChaosPlan, FaultKind, Judgement, Profile, ScenarioError};
use bridge_testkit::ExceptionCounts;
use clap::{ValueEnum as _, value_parser};
use tokio::sync::watch;

use xtask::setup;
use xtask::step::root;

use crate::interruption;

#[derive(Debug, clap::Args)]
pub(crate) struct ChaosArgs {
    /// Run these scenarios instead of random plans
    #[arg(value_name = "SCENARIO", conflicts_with_all = ["profile", "seed", "seconds", "length", "without"])]
    scenarios: Vec<PathBuf>,
    /// Run on slow lines that carry IP packets, beside Mosquitto's bridge
    #[arg(long, conflicts_with_all = ["profile", "without"])]
    lines: bool,
    /// Run the recipes and the file in the README (`readme`), or only those named, with stock and with prepared brokers
    #[arg(long, value_name = "NAME", num_args = 0.., require_equals = true, value_delimiter = ',', conflicts_with_all = ["scenarios", "lines", "profile", "seconds", "length", "without"])]
    recipes: Option<Vec<String>>,
    /// Use only these profiles
    #[arg(long, value_delimiter = ',')]
    profile: Vec<Profile>,
    /// The seed of the first plan; the next plans count up from it. The default is a new one
    #[arg(long)]
    seed: Option<u32>,
    /// Keep starting runs for this long. The default is one run for each profile
    #[arg(long)]
    seconds: Option<u64>,
    /// For how many seconds each run has faults
    #[arg(long, default_value_t = 60, value_parser = value_parser!(u64).range(5..=3_600))]
    length: u64,
    /// Leave out these faults
    #[arg(long, value_delimiter = ',')]
    without: Vec<FaultKind>,
    /// How many runs go on at a time. The default is four for each core
    #[arg(long, short)]
    jobs: Option<NonZeroUsize>,
    /// Test this executable instead of building one
    #[arg(long, value_name = "FILE")]
    bridge: Option<PathBuf>,
}

impl ChaosArgs {
    fn first_seed(&self) -> u64 {
        self.seed
            .map_or_else(|| RandomState::new().hash_one(0) >> 33, u64::from)
    }

    fn jobs(&self) -> Result<usize> {
        Ok(self.jobs.map_or(
            4 * thread::available_parallelism()?.get(),
            NonZeroUsize::get,
        ))
    }
}

pub(crate) fn run(args: &ChaosArgs) -> Result<()> {
    if args.lines {
        return lines::run(args);
    }
    if let Some(names) = &args.recipes {
        return recipes::run(args, names);
    }
    let scenarios = args
        .scenarios
        .iter()
        .map(|path| scenario::<ChaosPlan>(path));
    let scenarios: Vec<_> = scenarios.collect::<Result<_>>()?;
    let mut profiles = args.profile.clone();
    profiles.extend(scenarios.iter().map(|(_, plan)| plan.profile));
    if profiles.is_empty() {
        profiles = Profile::value_variants().to_vec();
    }
    let mut without = args.without.clone();
    let needed: Vec<_> = profiles
        .iter()
        .flat_map(|profile| servers(*profile))
        .copied()
        .collect();
    let needed = setup::named(&[&["Mosquitto", "namespaces"], &*needed].concat());
    for unmet in setup::provide(&needed)? {
        ensure!(
            unmet.name == "namespaces",
            "{} is missing: install it, or choose other profiles",
            unmet.name
        );
        println!("this machine cannot mount a small volume, so no disk gets full");
        without.push(FaultKind::DiskFull);
    }
    let program = xtask::build::program_or(args.bridge.as_deref())?;
    if !scenarios.is_empty() {
        return run_all(args, &program, scenarios.into_iter());
    }

    let first = args.first_seed();
    let (began, length) = (Instant::now(), Duration::from_secs(args.length));
    let goes_on = |seed: &u64| match args.seconds {
        Some(seconds) => *seed == first || began.elapsed().as_secs() < seconds,
        None => seed - first < profiles.len() as u64,
    };
    println!("--seed {first}: each run has {length:?} of faults, and then waits for the recovery");
    let plans = (first..).take_while(goes_on).zip(profiles.iter().cycle());
    let plans = plans.map(|(seed, profile)| {
        (
            format!("{profile}-{seed}"),
            ChaosPlan::random(*profile, seed, length, &without),
        )
    });
    run_all(args, &program, plans)
}

fn run_all(
    args: &ChaosArgs,
    program: &Path,
    plans: impl Iterator<Item = (String, ChaosPlan)> + Send,
) -> Result<()> {
    let jobs = args.jobs()?;
    let (plans, interrupted) = (&Mutex::new(plans), &watch::Sender::new(false));
    let next = || plans.lock().ok()?.next().filter(|_| !*interrupted.borrow());
    let (mut passed, mut failed, mut exceptions) = (0, 0, ExceptionCounts::default());
    thread::scope(|scope| {
        let (sender, results) = mpsc::channel();
        for sender in vec![sender; jobs] {
            scope.spawn(move || {
                while let Some((name, plan)) = next() {
                    println!("started {name}, with {} faults", plan.fault_count());
                    let folder = root().join("target/chaos").join(&name);
                    let judgement = play(program, &plan, &folder, interrupted);
                    // The receiver lives until the last sender is gone.
                    let _ = sender.send((name, folder, judgement));
                }
            });
        }
        for (name, folder, judgement) in results {
            let has_passed = judgement.as_ref().is_ok_and(Judgement::passed);
            let (word, count) = if has_passed {
                ("passed ", &mut passed)
            } else {
                ("FAILED ", &mut failed)
            };
            *count += 1;
            match judgement {
                Ok(judgement) => {
                    println!("{word} {name}: {judgement}");
                    exceptions.merge(&judgement.exceptions);
                }
                Err(error) => println!("{word} {name}: {error:#}"),
            }
            if has_passed {
                // A folder that stays costs only space.
                let _ = fs::remove_dir_all(folder);
            } else {
                println!(
                    "  history and log are in target/chaos/{name}; repeat: cargo xtask chaos target/chaos/{name}/scenario.txt"
                );
            }
        }
    });
    println!("\n{exceptions}chaos: {passed} passed, {failed} failed");
    ensure!(failed == 0, "{failed} of {} runs failed", passed + failed);
    Ok(())
}

/// Runs one plan. A signal ends it together with its processes, of which some may be halted.
fn play(
    program: &Path,
    plan: &ChaosPlan,
    folder: &Path,
    interrupted: &watch::Sender<bool>,
) -> Result<Judgement> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let run = async {
        let mut others = interrupted.subscribe();
        tokio::select! {
            biased;
            result = interruption() => result?,
            _ = others.wait_for(|interrupted| *interrupted) => {}
            judgement = chaos::run(program, plan, folder) => return Ok(judgement),
        }
        interrupted.send_replace(true);
        bail!("interrupted")
    };
    panic::catch_unwind(AssertUnwindSafe(|| runtime.block_on(run)))
        .map_err(|_| anyhow!("the run could not be finished; the reason is above"))?
}

/// Reads a scenario. A saved plan keeps the name of its folder, so that its first history stays.
fn scenario<Plan: FromStr<Err = ScenarioError>>(path: &Path) -> Result<(String, Plan)> {
    let context = || format!("cannot use the scenario {}", path.display());
    let plan = fs::read_to_string(path)
        .with_context(context)?
        .parse()
        .with_context(context)?;
    let name = match path.parent().and_then(Path::file_name) {
        Some(folder) if path.ends_with("scenario.txt") => format!("{}-again", folder.display()),
        _ => path.file_stem().unwrap_or_default().display().to_string(),
    };
    Ok((name, plan))
}

/// The requirements of a profile beside Mosquitto.
const fn servers(profile: Profile) -> &'static [&'static str] {
    match profile {
        Profile::Replicas | Profile::MeterReplicas | Profile::Qos2Replicas | Profile::Postgres => {
            &["PostgreSQL"]
        }
        Profile::Http => &["nginx"],
        Profile::Kafka => &["Python", "Python clients", "Apache Kafka"],
        Profile::Redis => &["Redis"],
        Profile::Amqp => &["Python", "Python clients", "newer brokers"],
        Profile::Nats => &["Python", "Python clients", "NATS"],
        Profile::S3 => &["Python", "Python clients", "SeaweedFS"],
        _ => &[],
    }
}
