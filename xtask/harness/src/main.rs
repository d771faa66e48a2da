//! The commands of `cargo xtask` that need parts of the bridge or of `bridge-testkit`.
//!
//! `xtask` builds this program only when such a command is called, and passes the arguments on.

mod bench;
mod brokers;
mod chaos;
mod record;
mod schemathesis;
mod spec;
mod transports;

use std::io;
use std::process::ExitCode;

use clap::Parser;
use tokio::signal::unix::{SignalKind, signal};

// `cargo xtask --help` says what each command does.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
enum Task {
    Bench(bench::BenchArgs),
    Brokers(Box<brokers::BrokersArgs>),
    Chaos(chaos::ChaosArgs),
    Record,
    Schemathesis,
    Spec,
    Transports(transports::TransportsArgs),
}

fn main() -> ExitCode {
    xtask::exit_code(match Task::parse() {
        Task::Bench(args) => bench::run(&args),
        Task::Brokers(args) => brokers::run(&args),
        Task::Chaos(args) => chaos::run(&args),
        Task::Record => record::run(),
        Task::Schemathesis => schemathesis::run(),
        Task::Spec => spec::run(),
        Task::Transports(args) => transports::run(&args),
    })
}

/// Waits until this program is told to end, or its terminal is closed. A command that has started
/// servers then has to stop them.
async fn interruption() -> io::Result<()> {
    let (mut terminate, mut hangup) = (
        signal(SignalKind::terminate())?,
        signal(SignalKind::hangup())?,
    );
    tokio::select! {
        result = tokio::signal::ctrl_c() => result,
        _ = terminate.recv() => Ok(()),
        _ = hangup.recv() => Ok(()),
    }
}
