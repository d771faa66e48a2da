//! All checks that a change has to pass.

use std::thread;

use anyhow::{Result, anyhow, bail};

use crate::setup::{self, BUILD, CHECKS, Consent, TESTS};
use crate::step::{Report, TaskStep, root};
use crate::test;

/// Runs every step, the fastest checks first. Nothing may be skipped.
///
/// Clippy and the tests cannot share compiled crates. All steps use the profile `dev`, so nothing
/// is compiled a third time.
pub(crate) fn run(keep_going: bool, skip_quick: bool) -> Result<()> {
    setup::provide(BUILD, Consent::Given)?;
    // The servers and the tools are downloaded while the lints run.
    let installing = thread::spawn(|| {
        let all = [TESTS, CHECKS].concat();
        let unmet = setup::provide(&all, Consent::Given)?;
        let names: Vec<_> = unmet.iter().map(|requirement| requirement.name).collect();
        if !names.is_empty() {
            bail!(
                "these are missing, and no test may be skipped: {}",
                names.join(", ")
            );
        }
        Ok(())
    });
    let mut report = Report::new(keep_going);
    let linted = lints(&mut report);
    let installed = installing.join();
    linted?;
    installed.map_err(|_| anyhow!("the installation has panicked"))??;

    // Advisories change without a change here, and need the network: see CONTRIBUTING.md.
    let deny = "deny --locked check --hide-inclusion-graph --allow duplicate licenses bans sources";
    report.run(TaskStep::cargo("dependencies", deny))?;
    // In this folder, a link that leaves the book is dead, as on a web server.
    let book = root().join("target/site/bridge/book");
    report.run(TaskStep::new("book", "mdbook", "build docs --dest-dir").args([&book]))?;
    let links = "--offline --include-fragments --no-progress --exclude-path 404.html";
    report.run(TaskStep::new("links", "lychee", links).args([&book]))?;
    test::steps(&mut report, skip_quick)?;
    report.run(TaskStep::cargo("admin API", "xtask schemathesis"))?;
    report.run(TaskStep::cargo("packages", "xtask dist --debug --try"))?;
    report.finish()
}

fn lints(report: &mut Report) -> Result<()> {
    report.run(TaskStep::cargo("format", "fmt --all --check"))?;
    // `--all-targets` leaves out the test programs that need servers, even with `--test *`.
    for (name, targets) in [("lints", "--all-targets"), ("lints, tests", "--test *")] {
        let all = format!("clippy --workspace --all-features --locked {targets} -- -D warnings");
        report.run(TaskStep::cargo(name, &all))?;
    }
    // The smallest build: only MQTT, without the demo and without traces.
    let smallest = "clippy -p bridge --no-default-features --locked -- -D warnings";
    report.run(TaskStep::cargo("lints, service", smallest))?;
    let documentation = "doc --workspace --all-features --no-deps --locked";
    report
        .run(TaskStep::cargo("documentation", documentation).env("RUSTDOCFLAGS", "-D warnings"))?;
    // With this variable, libFuzzer is not compiled. A check does not link it.
    let fuzz = TaskStep::cargo(
        "fuzz targets",
        "check --manifest-path fuzz/Cargo.toml --locked",
    );
    report.run(
        fuzz.env("RUSTFLAGS", "--cfg fuzzing")
            .env("CUSTOM_LIBFUZZER_PATH", "/libFuzzer.a"),
    )
}
