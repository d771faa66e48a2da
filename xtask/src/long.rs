//! The long suite: everything that takes long, measures the machine, or searches at random.

use anyhow::Result;

use crate::setup;
use crate::step::{Report, TaskStep};
use crate::test::{self, Suite};

#[derive(Debug, clap::Args)]
pub(crate) struct LongArgs {
    /// For how many seconds `simulate` and `chaos` each search with new seeds
    #[arg(long, default_value_t = 600)]
    seconds: u64,
}

/// Runs all steps, also after one has failed. No test may be skipped.
pub(crate) fn run(args: &LongArgs) -> Result<()> {
    let mut report = Report::new(true);
    report.time("installation", || setup::require(&setup::everything()))?;
    // The searches are the steps that are most likely to find a defect, so they come first.
    let seconds = ["--seconds".to_owned(), args.seconds.to_string()];
    report.run(TaskStep::cargo("simulate", "xtask simulate").args(&seconds))?;
    report.run(TaskStep::cargo("chaos", "xtask chaos").args(&seconds))?;
    report.run(TaskStep::cargo("recipes", "xtask chaos --recipes"))?;
    other_builds(&mut report)?;
    test::build_and_run(&mut report, Suite::Long, test::ALL_PROGRAMS, "all()")?;
    report.run(TaskStep::cargo("admin API", "xtask schemathesis"))?;
    report.run(TaskStep::cargo("packages", "xtask dist --debug --try"))?;
    report.finish()
}

/// The checks that cannot use the build of the gate.
fn other_builds(report: &mut Report) -> Result<()> {
    report.run(TaskStep::cargo("quick tests", "xtask test"))?;
    report.run(TaskStep::cargo("plain cargo test", "test --locked"))?;
    // Only MQTT, without the demo and without traces.
    let smallest = "clippy -p mqtt-bridge --no-default-features --locked -- -D warnings";
    report.run(TaskStep::cargo("smallest build", smallest))?;
    let documentation = "doc --workspace --all-features --no-deps --locked";
    report
        .run(TaskStep::cargo("documentation", documentation).env("RUSTDOCFLAGS", "-D warnings"))?;
    report.run(TaskStep::cargo("crates", "package-shipped"))?;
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
