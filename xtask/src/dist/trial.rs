//! Tries the results: the package in a copy of this machine, and the image in a container.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

use crate::step::root;

/// A script ends with this status if the machine does not allow the trial.
const NOT_HERE: i32 = 77;

/// Installs, starts, upgrades and removes the package. systemd boots in a container whose files are
/// those of this machine; all changes go to a temporary folder.
pub(super) fn package(package: &Path) -> Result<()> {
    let folder = tempfile::tempdir()?;
    for name in ["changes", "work", "root"] {
        fs::create_dir(folder.path().join(name))?;
    }
    let inner = scripts().join("package.sh");
    run("boot.sh", &[folder.path(), package, &inner])
}

/// Runs the image, as a user without rights and with a file system that cannot be written.
pub(super) fn image(image: &Path) -> Result<()> {
    run("image.sh", &[image])
}

fn scripts() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/dist")
}

fn run(script: &str, arguments: &[&Path]) -> Result<()> {
    println!("\n=== {script}");
    let mut command = Command::new("bash");
    command
        .arg(scripts().join(script))
        .args(arguments)
        .current_dir(root());
    let status = command.status().context("cannot run bash")?;
    ensure!(
        status.code() != Some(NOT_HERE),
        "this machine does not allow {script}"
    );
    ensure!(status.success(), "{script} failed: {status}");
    Ok(())
}
