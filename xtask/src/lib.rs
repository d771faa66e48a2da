//! Commands for developers of this project: `cargo xtask <COMMAND>`.
//!
//! This crate depends on no part of the bridge, so a command starts without compiling it. The commands
//! that need such parts are in `xtask/harness`, which uses the public modules of this crate.

#![allow(
    clippy::missing_errors_doc,
    reason = "each error is a text for the developer, and ends the command"
)]

pub mod build;
pub mod dist;
pub mod setup;
pub mod step;

mod containers;
mod lint;
mod long;
mod release;
mod screenshots;
mod simulate;
#[cfg(test)]
mod structure;
mod test;

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

use anyhow::{Context as _, Result};
use clap::{Args, Parser};

/// Commands for developers of this project
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
enum Task {
    /// Run the quick tests, all tests of the gate, or single tests; first unpack missing servers into the folder target
    Test(test::TestArgs),
    /// Check the format, the lints, the licences of the dependencies, the page's JavaScript, and the book
    Lint,
    /// Run the long suite: rates, memory, other brokers, containers, packages and random faults
    Long(long::LongArgs),
    /// Test the Helm chart, the lease and docker-compose.yml in a real Kubernetes and a real Docker
    Containers,
    /// Measure messages per second and CPU per message, and compare with Mosquitto's own bridge
    Bench(HarnessArgs),
    /// Measure the transports other than MQTT beside a plain client of each
    Transports(HarnessArgs),
    /// Run the executable between real servers under overlapping faults, and judge it from outside
    Chaos(HarnessArgs),
    /// Try the brokers of the book, or your own one, as source and as destination
    Brokers(HarnessArgs),
    /// Run the whole bridge in simulated worlds with faults, and check its guarantees
    Simulate(simulate::SimulateArgs),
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
    /// Unpack the missing programs of both suites into the folder target
    Setup(setup::SetupArgs),
}

/// Any arguments, also `--help`. The harness reads them.
#[derive(Debug, Args)]
#[command(disable_help_flag = true)]
struct HarnessArgs {
    /// Call the command with --help to see its arguments
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

/// Runs the command that the arguments of this process name.
pub fn run() -> Result<()> {
    match Task::parse() {
        Task::Test(args) => test::run(&args),
        Task::Lint => lint::run(),
        Task::Long(args) => long::run(&args),
        Task::Containers => containers::run(),
        Task::Release(args) => release::run(&args),
        Task::Simulate(args) => simulate::run(&args),
        Task::Dist(args) => dist::run(&args),
        Task::Screenshots => screenshots::run(),
        Task::Setup(args) => setup::run(&args),
        // Each message of these runs passes the proxies of the harness.
        Task::Chaos(_) => become_harness(build::Build::Optimized),
        Task::Bench(_)
        | Task::Brokers(_)
        | Task::Record
        | Task::Schemathesis
        | Task::Spec
        | Task::Transports(_) => become_harness(build::Build::Plain),
    }
}

/// Prints the error of a command, if there is one.
pub fn exit_code(result: Result<()>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Builds the harness and replaces this process by it, so that signals reach it. The working
/// directory stays, because arguments may be relative paths.
fn become_harness(kind: build::Build) -> Result<()> {
    let harness = build::binary("bridge-harness", kind)?;
    let mut command = Command::new(&harness);
    step::without_package_variables(&mut command);
    Err(command.args(std::env::args_os().skip(1)).exec())
        .with_context(|| format!("cannot run {}", harness.display()))
}
