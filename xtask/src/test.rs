//! Runs all tests, also those that need servers.

use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context as _, Result};

use crate::setup::{self, Consent, Requirement, TESTS};
use crate::step::{Report, TaskStep, root};

/// All test programs. `--test *` includes those that plain `cargo test` leaves out.
const TARGETS: &str = "--workspace --all-features --locked --lib --bins --test *";

#[derive(Debug, clap::Args)]
pub(crate) struct TestArgs {
    /// Install what is missing without asking
    #[arg(long, short)]
    yes: bool,
    /// Run only the tests whose names contain one of these texts
    names: Vec<String>,
}

/// Installs what is missing, and runs the tests that can run on this machine.
pub(crate) fn run(args: &TestArgs) -> Result<()> {
    let consent = if args.yes {
        Consent::Given
    } else {
        Consent::Ask
    };
    let unmet = setup::provide(&[setup::BUILD, TESTS].concat(), consent)?;
    let mut report = Report::new(true);
    steps(&mut report, &unmet, &args.names)?;
    report.finish()
}

/// Runs the tests, except those that need one of `unmet`.
pub(crate) fn steps(report: &mut Report, unmet: &[Requirement], names: &[String]) -> Result<()> {
    report.run(nextest("tests", &filterset(unmet)).args(names))?;
    if names.is_empty() {
        let examples = "test --workspace --all-features --locked --doc";
        report.run(TaskStep::cargo("examples", examples))?;
    }
    for requirement in unmet {
        report.skip(requirement.name, "it is missing, so its tests did not run");
    }
    Ok(())
}

/// The executable to test: `given`, or else a build with all features.
pub(crate) fn program(given: Option<&Path>) -> Result<PathBuf> {
    if let Some(given) = given {
        return fs::canonicalize(given).with_context(|| format!("cannot find {}", given.display()));
    }
    setup::provide(setup::BUILD, Consent::Ask)?;
    let build = "build --workspace --all-features --locked --bin mqtt-bridge";
    Report::new(false).run(TaskStep::cargo("build", build))?;
    let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    Ok(root().join(target).join("debug/mqtt-bridge"))
}

/// The step that runs the tests in `filterset`. All such steps use the same build.
pub(crate) fn nextest(name: &'static str, filterset: &str) -> TaskStep {
    let nextest = TaskStep::cargo(name, &format!("nextest run {TARGETS} --run-ignored all"));
    // A snapshot that differs fails its test, and leaves no file behind.
    nextest
        .args(["--filterset", filterset])
        .env("INSTA_UPDATE", "no")
}

/// The expression for nextest that leaves out the tests that need one of `unmet`.
fn filterset(unmet: &[Requirement]) -> String {
    let skipped = unmet.iter().filter_map(|requirement| requirement.only_for);
    skipped.fold("all()".to_owned(), |all, tests| {
        format!("{all} - ({tests})")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tests_of_a_missing_broker_are_left_out() {
        assert_eq!(filterset(&[]), "all()");
        let nats: Vec<_> = TESTS
            .iter()
            .copied()
            .filter(|one| one.name == "NATS")
            .collect();
        assert_eq!(filterset(&nats), "all() - (test(/(^|_)nats/))");
    }
}
