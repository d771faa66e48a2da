//! Takes the pictures of the operator's page for the book, in a real browser.

use anyhow::Result;

use crate::step::{Report, TaskStep};

/// Runs the test of the bridge that writes the pictures to `docs/src/images`.
pub(crate) fn run() -> Result<()> {
    let test = "test --workspace --all-features --test systems --locked -- --ignored --exact page::screenshots::screenshots";
    let mut report = Report::new(false);
    report.run(TaskStep::cargo("screenshots", test))?;
    report.finish()
}
