//! Measures how fast the bridge carries messages and how much CPU it needs, and compares it with
//! Mosquitto's own bridge and with a simple relay.
//!
//! Each run starts a source broker, a destination broker, and one contender between them. The load
//! generator publishes to the source and receives from the destination. The run fails unless every
//! message arrives once, and in the order of its topic. In each round, all contenders run one after the other, so
//! that a disturbance of the machine affects all of them. Ratios are calculated within a round.

pub(crate) mod build;
mod client;
mod config;
mod contender;
mod course;
mod figures;
mod generator;
mod journal;
mod load;
mod message;
mod minimal;
mod passage;
mod relay;
mod report;
pub(crate) mod stats;
mod suite;
mod training;
mod usage;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::{Args, Subcommand, value_parser};
use serde_json::Value;
use xtask::{dist, setup};

use contender::{Contender, Entrant, OtherBuild};
use course::Course;
use figures::Figures;
use load::{BrokerKind, Load};
use report::{NOTES, Report};
use usage::MachineInfo;

/// How long `--quiet` waits until the machine is quiet.
const TIMEOUT: Duration = Duration::from_secs(900);
/// For how long `--quiet` measures the CPU use of other processes.
const QUIET_CHECK: Duration = Duration::from_secs(1);
/// With `--rtt`, a run has at most this many windows of messages. With a small window, 100,000
/// messages would take minutes.
const MOST_WINDOWS: u64 = 30;

/// Without an option for one load, this measures all loads. With at least three rounds, it writes the results into the book
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct BenchArgs {
    #[command(subcommand)]
    what: Option<What>,
    /// Print the results as JSON: a list with an entry for each load
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    setup: SetupArgs,
    #[command(flatten)]
    load: Option<LoadArgs>,
}

#[derive(Debug, Args)]
#[command(next_help_heading = "Measure one load, and leave the book as it is")]
struct LoadArgs {
    /// The number of messages in one run
    #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u64).range(1_000..=100_000_000))]
    messages: u64,
    /// The brokers on both sides of the contender
    #[arg(long, value_enum, default_value_t = BrokerKind::Mosquitto)]
    brokers: BrokerKind,
    /// The number of routes. The messages take them in turn. Needs --brokers minimal
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u16).range(1..=9_999))]
    routes: u16,
    /// The number of destinations of each route. Needs --brokers minimal
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u8).range(1..=64))]
    fan_out: u8,
    /// Let each message pass a filter and a transform. Needs --brokers minimal
    #[arg(long, conflicts_with = "payload")]
    steps: bool,
    /// The QoS of the messages. QoS 0 and 2 need Mosquitto as brokers
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u8).range(0..=2))]
    qos: u8,
    /// Use TLS to the destination. Needs Mosquitto as brokers
    #[arg(long)]
    tls: bool,
    /// The size of a payload in bytes
    #[arg(long, default_value_t = 256, value_parser = value_parser!(u32).range(16..=1 << 20))]
    payload: u32,
    /// How many messages may be unanswered on each connection. You can compare several windows
    /// [default: 256; with --rtt 100,1000,10000]
    #[arg(long, value_delimiter = ',', value_name = "WINDOWS", value_parser = value_parser!(u16).range(1..))]
    window: Vec<u16>,
    /// Delay the traffic to the destination, as if it were far away. This is the time of a round
    /// trip, such as 100ms
    #[arg(long, value_name = "TIME", value_parser = load::round_trip)]
    rtt: Option<Duration>,
    /// Publish this many messages per second, instead of as many as possible
    #[arg(long, value_name = "MESSAGES", value_parser = value_parser!(u32).range(1..=1_000_000))]
    rate: Option<u32>,
    /// Run only these contenders [default: all; with --rtt live,relay]
    #[arg(long, value_enum, value_delimiter = ',', value_name = "CONTENDERS")]
    only: Vec<Contender>,
}

/// The arguments that do not describe the load.
#[derive(Debug, Args)]
struct SetupArgs {
    /// How many times each contender runs
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u16).range(1..=1_000))]
    rounds: u16,
    /// The folder for the journal. It has to be on a real disk [default: target/bench]
    #[arg(long, value_name = "FOLDER")]
    data_dir: Option<PathBuf>,
    /// Measure this program. Otherwise the program of the packages is built, which takes half an hour on two cores
    #[arg(long, value_name = "FILE")]
    bridge: Option<PathBuf>,
    /// Measure another build beside the present one: a file or a git revision. Can be given more than once
    #[arg(long, value_name = "BUILD")]
    compare: Vec<String>,
    /// Wait until other processes use at most this share of the CPUs, in percent. Repeat a run if
    /// they use more during the run
    #[arg(long, value_name = "PERCENT", value_parser = value_parser!(u8).range(1..=99))]
    quiet: Option<u8>,
}

#[derive(Debug, Subcommand)]
enum What {
    /// Measure only the journal, and compare it with a bare file
    Journal(journal::JournalArgs),
    /// Measure lists of a million dead letters, and new messages while a job moves 100,000
    DeadLetters,
    /// Pass the traffic of the training through a program. `cargo xtask dist` calls this
    #[command(hide = true)]
    Train { program: PathBuf },
    /// Run the relay of a measurement
    #[command(hide = true)]
    Relay(relay::RelayArgs),
}

/// Runs the measurement. Prints the results to standard output, and the progress to standard error.
pub(crate) fn run(args: &BenchArgs) -> Result<()> {
    match &args.what {
        Some(What::DeadLetters) => return build::dead_letters(),
        Some(What::Relay(args)) => return relay::run(args),
        Some(What::Journal(_) | What::Train { .. }) | None => {}
    }
    if cfg!(debug_assertions) {
        // A debug build of the load generator would take too much CPU away from the contenders.
        return build::again_in_release();
    }
    let reports = match (&args.what, &args.load) {
        (Some(What::Journal(args)), _) => return journal::run(args),
        (Some(What::Train { program }), _) => {
            let setup = SetupArgs {
                rounds: 1,
                data_dir: None,
                bridge: Some(program.clone()),
                compare: Vec::new(),
                quiet: None,
            };
            return measure(&setup, &training::loads()).map(drop);
        }
        (_, Some(load)) => measure(&args.setup, &loads(load)?)?,
        (_, None) => measure(&args.setup, &suite::loads())?,
    };
    if args.json {
        let reports = reports.iter().map(Report::to_json);
        println!("{:#}", reports.collect::<Value>());
    } else {
        let tables: String = reports.iter().map(Report::render).collect();
        print!("{tables}{NOTES}");
    }
    // With fewer rounds, one lucky run would decide the median.
    if args.load.is_none() && args.setup.rounds >= 3 {
        suite::write_into_book(&reports)?;
    }
    Ok(())
}

/// The load and the contenders for each window.
fn loads(args: &LoadArgs) -> Result<Vec<(Load, Vec<Contender>)>> {
    let (mut windows, mut contenders) = match args.rtt {
        None => (&[Load::DEFAULT.window][..], Contender::ALL.to_vec()),
        Some(_) => (
            &[100, 1_000, 10_000][..],
            vec![Contender::Live, Contender::Relay],
        ),
    };
    if !args.window.is_empty() {
        windows = &args.window;
    }
    if !args.only.is_empty() {
        contenders.clone_from(&args.only);
    }
    if (args.routes, args.fan_out, args.steps) != (1, 1, false)
        && args.brokers != BrokerKind::Minimal
    {
        bail!("--routes, --fan-out and --steps need --brokers minimal");
    }
    if (args.qos != 1 || args.tls) && args.brokers == BrokerKind::Minimal {
        bail!("the minimal brokers have only QoS 1, and no TLS: leave out --brokers minimal");
    }
    let load = |&window: &u16| {
        let is_held_by_window = args.rtt.is_some() && args.qos > 0;
        let most = is_held_by_window.then(|| MOST_WINDOWS * u64::from(window));
        let load = Load {
            messages: args.messages.min(most.unwrap_or(u64::MAX)),
            payload: usize::try_from(args.payload)?,
            window,
            round_trip: args.rtt.unwrap_or_default(),
            rate: args.rate,
            brokers: args.brokers,
            routes: args.routes,
            fan_out: args.fan_out,
            steps: args.steps,
            qos: args.qos,
            tls: args.tls,
        };
        let able = contenders.iter().filter(|it| it.can_run(load));
        let able: Vec<_> = able.copied().collect();
        if able.is_empty() {
            bail!("no contender of --only can run this load: add `live`");
        }
        Ok((load, able))
    };
    windows.iter().map(load).collect()
}

/// Builds the programs and runs all rounds. Returns a report for each load.
fn measure(setup: &SetupArgs, loads: &[(Load, Vec<Contender>)]) -> Result<Vec<Report>> {
    setup::require(&setup::named(&["Mosquitto", "newer brokers"]))?;
    let data_dir = build::data_dir(setup.data_dir.as_deref())?;
    let bridge = setup.bridge.clone().map_or_else(dist::program, Ok)?;
    let others = setup.compare.iter().map(|name| {
        let (name, program) = build::other(name)?;
        Ok(OtherBuild { name, program })
    });
    let others = others.collect::<Result<Vec<_>>>()?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        // For the proxy that delays the traffic, because the load generator blocks the main thread.
        .worker_threads(1)
        .enable_all()
        .build()
        .context("cannot start the load generator")?;
    let mut reports: Vec<_> = loads
        .iter()
        .map(|(load, contenders)| Report::new(*load, Entrant::all(contenders, &others)))
        .collect();
    let rounds = setup.rounds;
    for round in 1..=rounds {
        for (number, (&(load, _), report)) in (1..).zip(loads.iter().zip(&mut reports)) {
            let course = Course {
                bridge: bridge.clone(),
                data_dir: data_dir.clone(),
                load,
            };
            let place = format!("round {round}/{rounds}, load {number}/{}", loads.len());
            for entrant in report.entrants() {
                let (figures, broker) = runtime
                    .block_on(undisturbed(&course, &entrant, setup.quiet))
                    .with_context(|| format!("{place}, {entrant}"))?;
                eprintln!("{place}  {entrant:<28} {figures}");
                report.add(&entrant, figures, broker);
            }
        }
    }
    Ok(reports)
}

/// Does one run. Repeats it until other processes have used at most `limit` percent of the CPUs.
async fn undisturbed(
    course: &Course,
    entrant: &Entrant,
    limit: Option<u8>,
) -> Result<(Figures, String)> {
    let Some(limit) = limit.map(f64::from) else {
        return course.run(entrant).await;
    };
    let end = Instant::now() + TIMEOUT;
    while Instant::now() < end {
        if MachineInfo::elsewhere_within(QUIET_CHECK).await? > limit {
            continue;
        }
        let (figures, broker) = course.run(entrant).await?;
        if figures.elsewhere <= limit {
            return Ok((figures, broker));
        }
        eprintln!("disturbed, repeat: {entrant:<28} {figures}");
    }
    bail!("the machine was not quiet within {TIMEOUT:?}")
}
