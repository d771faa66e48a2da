//! Builds the executable that a command tests.

use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context as _, Result};

use crate::setup;
use crate::step::{Report, TaskStep, root};

/// How our own crates are compiled. Both builds have debug assertions, and share the libraries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Build {
    /// Without optimisation, as in the gate.
    Plain,
    /// The crates that each message passes are optimised, as in the long suite.
    Optimized,
}

impl Build {
    /// The arguments for cargo or nextest.
    pub(crate) const fn arguments(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Optimized => "--config .cargo/optimized.toml",
        }
    }
}

/// Builds the executable with all features, and returns its path.
pub fn program(build: Build) -> Result<PathBuf> {
    binary("mqtt-bridge", build)
}

/// Builds a program of the workspace with the libraries of the tests, and returns its path.
pub(crate) fn binary(name: &str, build: Build) -> Result<PathBuf> {
    setup::provide(setup::BUILD)?;
    let arguments = format!(
        "build {} --workspace --all-features --locked --bin {name}",
        build.arguments()
    );
    Report::new(false).run(TaskStep::cargo("build", &arguments))?;
    Ok(program_path().with_file_name(name))
}

/// The executable that the user has `given`, or else an optimised build.
pub fn program_or(given: Option<&Path>) -> Result<PathBuf> {
    match given {
        Some(given) => {
            fs::canonicalize(given).with_context(|| format!("cannot find {}", given.display()))
        }
        None => program(Build::Optimized),
    }
}

/// The executable of the latest build.
pub(crate) fn program_path() -> PathBuf {
    let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    root().join(target).join("debug/mqtt-bridge")
}
