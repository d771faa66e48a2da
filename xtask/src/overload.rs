//! Checks with real servers that a destination that cannot keep up costs no message (I31).

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, ensure};
use bridge_testkit::overload::{
    DestinationFault, DestinationProtocol, Overload, RouteLayout, SourceProtocol,
};
use clap::{Args, ValueEnum, value_parser};

use crate::bench::build;
use crate::bench::stats::Spread;
use crate::step::root;

/// The limit for the latency of the healthy route.
const MAX_P99: Duration = Duration::from_millis(250);
/// With a halted destination, the source is read at least at this part of the rate of `outbox`.
const MIN_RATIO: f64 = 0.9;
/// The folder for the bridge's log and metrics of each failed run.
const LOGS: &str = "target/overload";

/// The arguments of `cargo xtask overload`.
#[derive(Debug, Args)]
pub(crate) struct OverloadArgs {
    /// The checks to run. Separate the values of a list with commas
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "matrix,read-rate,journal"
    )]
    only: Vec<Check>,
    /// The protocols of the source
    #[arg(long, value_delimiter = ',', default_value = "5,3.1.1")]
    source: Vec<SourceProtocol>,
    /// The faults in the matrix
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "slow,halted,half-open,200ms,128kbit"
    )]
    fault: Vec<DestinationFault>,
    /// The destinations in the matrix
    #[arg(long, value_delimiter = ',', default_value = "mqtt,http,kafka,redis")]
    destination: Vec<DestinationProtocol>,
    /// The routes in the matrix
    #[arg(long, value_delimiter = ',', default_value = "alone,beside")]
    routes: Vec<RouteLayout>,
    /// The messages per second in the matrix
    #[arg(long, value_delimiter = ',', default_value = "100,1000", value_parser = value_parser!(u32).range(10..=10_000))]
    rate: Vec<u32>,
    /// The QoS of the publisher in the matrix
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u8).range(0..=1))]
    qos: u8,
    /// Keep the queue in PostgreSQL, in the matrix and for the read rate
    #[arg(long)]
    postgres: bool,
    /// How many runs of the matrix take place at a time
    #[arg(long, default_value_t = 8, value_parser = value_parser!(u8).range(1..))]
    jobs: u8,
    /// How often each read rate is measured
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u8).range(1..))]
    rounds: u8,
    /// Test this program instead of a new release build
    #[arg(long, value_name = "FILE")]
    bridge: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Check {
    /// In each combination no message is lost, each topic keeps its order, and a healthy route is
    /// not delayed
    Matrix,
    /// With a halted destination, the source is read about as fast as with `outbox`
    ReadRate,
    /// With a healthy destination, nothing is written to the journal
    Journal,
}

/// A line of output, and whether its check has passed.
type Row = (String, bool);

pub(crate) fn run(args: &OverloadArgs) -> Result<()> {
    let program = match &args.bridge {
        Some(program) => program
            .canonicalize()
            .context("cannot find the file of --bridge")?,
        None if args.destination.contains(&DestinationProtocol::Kafka) => {
            build::bridge_with("http,kafka,redis")?
        }
        None => build::bridge_with("http,redis")?,
    };
    let (mut total, mut failed) = (0, 0);
    for check in &args.only {
        let sources = args.source.iter();
        let rows: Result<Vec<Row>> = match check {
            Check::Matrix => Ok(matrix(args, &program)),
            Check::ReadRate => sources
                .map(|source| read_rate(args, &program, *source))
                .collect(),
            Check::Journal => sources.map(|source| journal(&program, *source)).collect(),
        };
        for (line, passed) in rows? {
            println!("{line}");
            total += 1;
            failed += u32::from(!passed);
        }
        println!();
    }
    ensure!(
        failed == 0,
        "{failed} of {total} checks failed; the logs of the matrix are in {LOGS}"
    );
    println!("all {total} checks passed");
    Ok(())
}

/// The rate changes fastest, so that light and heavy runs take place side by side.
fn combinations(args: &OverloadArgs) -> Vec<Overload> {
    let (qos, postgres) = (args.qos, args.postgres);
    let mut all = Vec::new();
    for &source in &args.source {
        for &fault in &args.fault {
            for &destination in &args.destination {
                for &routes in &args.routes {
                    all.extend(args.rate.iter().map(|&rate| Overload {
                        source,
                        destination,
                        fault,
                        routes,
                        rate,
                        qos,
                        postgres,
                    }));
                }
            }
        }
    }
    all
}

/// Runs all combinations, prints the head of the table, and returns its rows.
fn matrix(args: &OverloadArgs, program: &Path) -> Vec<Row> {
    let runs = combinations(args).into_iter();
    let runs: Vec<_> = runs.map(|run| (run, OnceLock::new())).collect();
    let (next, done, began) = (AtomicUsize::new(0), AtomicUsize::new(1), Instant::now());
    eprintln!("{} runs, {} at a time", runs.len(), args.jobs);
    thread::scope(|scope| {
        for _ in 0..args.jobs {
            scope.spawn(|| {
                while let Some((run, result)) = runs.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let (line, _) = result.get_or_init(|| row(*run, program));
                    let done = done.fetch_add(1, Ordering::Relaxed);
                    eprintln!(
                        "{done:3}/{} {:3} s {line}",
                        runs.len(),
                        began.elapsed().as_secs()
                    );
                }
            });
        }
    });
    println!(
        "| source | fault     | to    | routes | rate/s |  sent |  lost | twice | queued | healthy p99 | result |\n\
         |--------|-----------|-------|--------|-------:|------:|------:|------:|-------:|------------:|--------|"
    );
    runs.into_iter()
        .filter_map(|(_, row)| row.into_inner())
        .collect()
}

fn row(run: Overload, program: &Path) -> Row {
    let (source, fault, to) = (name(&run.source), name(&run.fault), name(&run.destination));
    let (routes, rate) = (name(&run.routes), run.rate);
    let settings = format!("| {source:6} | {fault:9} | {to:5} | {routes:6} | {rate:6} |");
    let report = match block_on(run.run(program)) {
        Ok(report) => report,
        Err(error) => return (format!("{settings} | | | | | FAILED: {error} |"), false),
    };
    let failures = report.failures(MAX_P99);
    let mut result = "ok".to_owned();
    if !failures.is_empty() {
        result = format!(
            "FAILED: {} (publisher lag {} ms)",
            failures.join(", "),
            report.publisher_lag.as_millis()
        );
        let folder = root().join(LOGS);
        let file = folder.join(format!("{source}-{fault}-{to}-{routes}-{rate}.log"));
        let text = format!("{}\n{}", report.log, report.metrics);
        if let Err(error) = fs::create_dir_all(folder).and_then(|()| fs::write(file, text)) {
            eprintln!("cannot write to {LOGS}: {error}");
        }
    }
    let p99 = report
        .healthy_p99
        .map(|p99| format!("{} ms", p99.as_millis()));
    let line = format!(
        "{settings} {:5} | {:5} | {:5} | {:6} | {:>11} | {result} |",
        report.published,
        report.lost(),
        report.tally.duplicates(),
        report.backlog,
        p99.unwrap_or_default(),
    );
    (line, failures.is_empty())
}

fn read_rate(args: &OverloadArgs, program: &Path, source: SourceProtocol) -> Result<Row> {
    let run = Overload {
        postgres: args.postgres,
        ..Overload::new(source, DestinationFault::Halted)
    };
    let source = name(&source);
    let (mut default, mut outbox) = (Vec::new(), Vec::new());
    for round in 1..=args.rounds {
        eprintln!(
            "read rate on MQTT {source}: round {round} of {}",
            args.rounds
        );
        default.push(block_on(run.read_rate(program, "store_and_forward"))?);
        outbox.push(block_on(run.read_rate(program, "outbox"))?);
    }
    let (default, outbox) = Spread::of(default)
        .zip(Spread::of(outbox))
        .context("no rounds")?;
    let ratio = default.median / outbox.median;
    let text = format!(
        "MQTT {source}, halted destination: {} messages/s are stored, with outbox {}; the ratio is {ratio:.2}",
        default.shown(0),
        outbox.shown(0),
    );
    Ok(judged(&text, ratio >= MIN_RATIO))
}

fn journal(program: &Path, source: SourceProtocol) -> Result<Row> {
    let report = block_on(Overload::new(source, DestinationFault::None).run(program))?;
    let text = format!(
        "MQTT {}, healthy destination, {} messages at 100/s: {} lost, {} records in the journal",
        name(&source),
        report.published,
        report.lost(),
        report.journal_records,
    );
    Ok(judged(
        &text,
        report.journal_records == 0 && report.failures(MAX_P99).is_empty(),
    ))
}

fn judged(text: &str, passed: bool) -> Row {
    (
        format!("{text}: {}", if passed { "ok" } else { "FAILED" }),
        passed,
    )
}

/// Runs `work` on this thread. The test kit panics if a server fails; this ends only one run.
fn block_on<T>(work: impl Future<Output = T>) -> Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    catch_unwind(AssertUnwindSafe(|| runtime.block_on(work)))
        .map_err(|_| anyhow!("the run has panicked, see above"))
}

/// The name of a value on the command line.
fn name(value: &impl ValueEnum) -> String {
    value
        .to_possible_value()
        .map(|value| value.get_name().to_owned())
        .unwrap_or_default()
}
