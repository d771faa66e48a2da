//! Commands for developers of this project: `cargo xtask <COMMAND>`.

mod bench;
mod ci;
mod crossing;
mod dist;
mod exclusive;
mod kubernetes;
mod overload;
mod record;
mod refusals;
mod release;
mod reload;
mod schemathesis;
mod screenshots;
mod setup;
mod simulate;
mod soak;
mod spec;
mod step;
mod test;
mod transports;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

#[derive(Debug, Parser)]
#[command(
    name = "cargo xtask",
    bin_name = "cargo xtask",
    about = "Commands for developers of this project"
)]
struct Cli {
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Run all tests, also those with real servers; first install what is missing
    Test(test::TestArgs),
    /// Run all checks that a change has to pass: format, lints, licences, book, all tests, packages
    Ci {
        /// Continue after a failed step, and report all failures at the end
        #[arg(long)]
        keep_going: bool,
    },
    /// Test the lease and the Helm chart against a real API server of Kubernetes; first install it
    Kubernetes(kubernetes::KubernetesArgs),
    /// Measure messages per second and CPU per message, and compare with Mosquitto's own bridge
    Bench(bench::BenchArgs),
    /// Measure HTTP, Kafka, Redis Streams and PostgreSQL beside a plain client of each
    Transports(transports::TransportsArgs),
    /// Send many messages through the bridge while a broker is stopped, halted or restarted
    Crossing(crossing::CrossingArgs),
    /// Send many messages through the bridge, and kill it again and again
    Crash(crossing::CrashArgs),
    /// Publish to a stock Mosquitto while the destination is slow, halted or far away: no message
    /// may be lost
    Overload(overload::OverloadArgs),
    /// Cause random faults in a pair of bridges that share a lease: only one may be active at a
    /// time
    Exclusive(exclusive::ExclusiveArgs),
    /// Change the configuration again and again under load
    Reload(reload::ReloadArgs),
    /// Cause all kinds of faults for a long time, and check that every message is accounted for
    Soak(soak::SoakArgs),
    /// Run the whole bridge in simulated worlds with faults, and check its guarantees
    Simulate(simulate::SimulateArgs),
    /// Let real brokers deny some topics, and measure the delay of the permitted messages
    Refusals(refusals::RefusalsArgs),
    /// Check that the admin API of a running bridge behaves as spec/openapi.yaml says
    Schemathesis,
    /// Build the packages of a release: archives, .deb files and a container image
    Dist(dist::DistArgs),
    /// Update the pictures of the operator's page in the book
    Screenshots,
    /// Update the animated picture in the README, by recording the demo
    Record,
    /// Check and tag a release
    Release(release::ReleaseArgs),
    /// Update the descriptions of the admin API and of the configuration file, in `spec` and in the book
    Spec,
    /// Install the programs that the tests and the checks need
    Setup,
}

fn main() -> ExitCode {
    let done = match Cli::parse().task {
        Task::Test(args) => test::run(&args),
        Task::Ci { keep_going } => ci::run(keep_going),
        Task::Kubernetes(args) => kubernetes::run(&args),
        Task::Transports(args) => transports::run(&args),
        Task::Bench(args) => bench::run(&args),
        Task::Crossing(args) => crossing::run(&args),
        Task::Crash(args) => crossing::crash(&args),
        Task::Exclusive(args) => exclusive::run(&args),
        Task::Overload(args) => overload::run(&args),
        Task::Release(args) => release::run(&args),
        Task::Reload(args) => reload::run(&args),
        Task::Soak(args) => soak::run(&args),
        Task::Simulate(args) => simulate::run(&args),
        Task::Refusals(args) => refusals::run(&args),
        Task::Dist(args) => dist::run(&args),
        Task::Record => record::run(),
        Task::Screenshots => screenshots::run(),
        Task::Spec => spec::run(),
        Task::Schemathesis => schemathesis::run(),
        Task::Setup => setup::run(),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
