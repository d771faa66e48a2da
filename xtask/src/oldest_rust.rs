//! Checks that the code compiles with the oldest Rust that `Cargo.toml` allows.

use anyhow::Result;

use crate::setup;
use crate::step::{Report, TaskStep, root};
use crate::test::{QUICK_PROGRAMS, quick_packages};

/// This package inherits the `rust-version` of the workspace.
const VERSION: &str = env!("CARGO_PKG_RUST_VERSION");

/// Unpacks that Rust below `target`, and checks the builds that the README names.
pub(crate) fn run() -> Result<()> {
    let folder = root().join("target/oldest-rust");
    let rust = folder.join(VERSION);
    setup::conda_environment(&rust, &[&format!("rust={VERSION}")])?;
    let cargo = rust.join("bin/cargo").display().to_string();
    let check = |name, arguments: &str| {
        TaskStep::cargo_extension(name, &cargo, &format!("check --locked {arguments}"))
            .env("RUSTC", rust.join("bin/rustc"))
            .env("CARGO_TARGET_DIR", folder.join("build"))
    };
    let mut report = Report::new(true);
    let quick = format!("{} {QUICK_PROGRAMS} --profile test", quick_packages());
    report.run(check("demo and tests", &quick))?;
    report.run(check("full build", "-p mqtt-bridge --features full"))?;
    report.finish()
}
