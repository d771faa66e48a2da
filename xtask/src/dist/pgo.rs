//! Profile-guided optimisation (PGO): the compiler learns from a training run which code messages pass.
//!
//! At ordinary rates the caches of the CPU are cold for each message. With the profile, the compiler puts that
//! code close together, so a message costs less CPU, and fewer pages of the program are in memory.
//! See <https://doc.rust-lang.org/rustc/profile-guided-optimization.html>.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

use super::{cargo_build, host};
use crate::setup;
use crate::step::{Report, TaskStep, output, root};

/// Builds the program for `target` with counters, trains it, and returns the file with the profile.
/// An unchanged program is not trained again.
pub(super) fn profile(target: &str, report: &mut Report) -> Result<PathBuf> {
    // Fail before the long build.
    let merger = llvm_profdata()?;
    setup::require(&setup::named(&["Mosquitto", "newer brokers"]))?;

    // In the folder of the final build, each of the two builds would replace the other.
    let folder = root().join("target/pgo");
    let counts = folder.join(target).join("counts");
    let build = cargo_build(target, Some(("generate", &counts)))?;
    report.run(build.env("CARGO_TARGET_DIR", &folder))?;
    let program = folder.join(target).join("dist/mqtt-bridge");
    let profile = folder.join(target).join("mqtt-bridge.profdata");
    let changed = |path: &Path| fs::metadata(path).and_then(|it| it.modified()).ok();
    if changed(&profile) > changed(&program) {
        return Ok(profile);
    }

    if counts.exists() {
        fs::remove_dir_all(&counts)?;
    }
    report.run(TaskStep::cargo("training", "xtask bench train").args([&program]))?;
    ensure!(
        counts.exists(),
        "the training has left no counts in {}. If RUSTFLAGS or LLVM_PROFILE_FILE is set, unset it",
        counts.display()
    );
    // An interrupted merge must not leave a file that looks up to date.
    let unfinished = profile.with_extension("tmp");
    report.run(TaskStep::new("profile", merger, "merge --output").args([&unfinished, &counts]))?;
    fs::rename(unfinished, &profile)?;
    Ok(profile)
}

/// The program that merges counts into a profile. It has to have the version of LLVM that rustc has. It is that
/// of rustup's component `llvm-tools`, or else it comes from conda-forge.
fn llvm_profdata() -> Result<PathBuf> {
    let rustc = |argument| -> Result<String> {
        let printed = output(Command::new("rustc").arg(argument))?.stdout;
        Ok(String::from_utf8(printed)?)
    };
    let of_rustup = Path::new(rustc("--print=sysroot")?.trim())
        .join(format!("lib/rustlib/{}/bin/llvm-profdata", host()?));
    if of_rustup.is_file() {
        return Ok(of_rustup);
    }
    let about = rustc("-vV")?;
    let version = llvm_version(&about).context("rustc does not name its version of LLVM")?;
    let folder = root().join("target/llvm-tools");
    setup::conda_environment(&folder, &[&format!("llvm-tools={version}")])
        .context("cannot fetch llvm-profdata: run `rustup component add llvm-tools`")?;
    Ok(folder.join("bin/llvm-profdata"))
}

/// The major version of LLVM in the output of `rustc -vV`.
fn llvm_version(about: &str) -> Option<&str> {
    let mut lines = about.lines();
    let version = lines.find_map(|line| line.strip_prefix("LLVM version: "))?;
    version.split('.').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_rustc_names_its_version_of_llvm() {
        let about = output(Command::new("rustc").arg("-vV")).unwrap().stdout;
        let about = String::from_utf8(about).unwrap();
        let version: u32 = llvm_version(&about).unwrap().parse().unwrap();
        assert!(version >= 19, "{about}");
    }
}
