//! All checks that a change has to pass.

use anyhow::Result;
use bridge_testkit::find_program;

use crate::setup;
use crate::step::{Report, Step};

/// Runs every step, the fastest checks first.
///
/// Clippy and the tests cannot share compiled crates. All steps use the profile `dev`, so nothing
/// is compiled a third time.
pub(crate) fn run(keep_going: bool) -> Result<()> {
    setup::run()?;
    let mut report = Report::new(keep_going);
    report.run(Step::cargo("format", "fmt --all --check"))?;
    report.run(Step::cargo(
        "lints",
        "clippy --workspace --all-features --all-targets --locked -- -D warnings",
    ))?;
    // The smallest build: only MQTT, without the demo and without traces.
    report.run(Step::cargo(
        "lints, service",
        "clippy -p bridge --no-default-features --locked -- -D warnings",
    ))?;
    // This also runs the examples in the documentation. With INSTA_UPDATE=no, a snapshot that
    // differs fails the test and leaves no file behind.
    report.run(
        Step::cargo("tests", "test --workspace --all-features --locked").env("INSTA_UPDATE", "no"),
    )?;
    report.run(Step::cargo("admin API", "xtask schemathesis"))?;
    report.run(Step::cargo("packages", "xtask dist --debug --try"))?;
    report.run(
        Step::cargo(
            "documentation",
            "doc --workspace --all-features --no-deps --locked",
        )
        .env("RUSTDOCFLAGS", "-D warnings"),
    )?;
    if find_program("cargo-deny").is_some() {
        report.run(Step::cargo("dependencies", "deny --all-features check"))?;
    } else {
        report.skip("dependencies", "cargo-deny is not installed");
    }
    if find_program("mdbook").is_some() {
        report.run(Step::new("book", "mdbook", "build docs"))?;
    } else {
        report.skip("book", "mdbook is not installed");
    }
    report.finish()
}
