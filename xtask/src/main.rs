//! Commands for developers of this project: `cargo xtask <COMMAND>`.

mod bench;
mod brokers;
mod chaos;
mod ci;
mod dist;
mod kubernetes;
mod record;
mod refusals;
mod release;
mod schemathesis;
mod screenshots;
mod setup;
mod simulate;
mod spec;
mod step;
#[cfg(test)]
mod structure;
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
    /// Run the unit tests, each invariant against Mosquitto, and some faults; first install what is missing
    Test(test::TestArgs),
    /// Run all checks that a change has to pass: format, lints, licences, book, all tests, packages
    Ci {
        /// Continue after a failed step, and report all failures at the end
        #[arg(long)]
        keep_going: bool,
        /// Leave out the tests that `cargo xtask test` has just run
        #[arg(long)]
        skip_quick: bool,
    },
    /// Test the lease and the Helm chart against a real API server of Kubernetes; first install it
    Kubernetes(kubernetes::KubernetesArgs),
    /// Measure messages per second and CPU per message, and compare with Mosquitto's own bridge
    Bench(bench::BenchArgs),
    /// Measure the transports other than MQTT beside a plain client of each
    Transports(transports::TransportsArgs),
    /// Run the executable between real servers under overlapping faults, and judge it from outside
    Chaos(chaos::ChaosArgs),
    /// Try the brokers of the book, or your own one, as source and as destination
    Brokers(Box<brokers::BrokersArgs>),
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
        Task::Ci {
            keep_going,
            skip_quick,
        } => ci::run(keep_going, skip_quick),
        Task::Kubernetes(args) => kubernetes::run(&args),
        Task::Transports(args) => transports::run(&args),
        Task::Bench(args) => bench::run(&args),
        Task::Chaos(args) => chaos::run(&args),
        Task::Brokers(args) => brokers::run(&args),
        Task::Release(args) => release::run(&args),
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
