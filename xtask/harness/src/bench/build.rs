//! Builds the load generator and earlier revisions of the bridge, and finds the folder for its journal.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};

use xtask::step::{output, root};

/// The `f_type` of a tmpfs, see statfs(2). A tmpfs is in memory, so syncing it costs nothing.
const TMPFS_MAGIC: u64 = 0x0102_1994;

/// Runs the same command again with a release build of this program.
pub(crate) fn again_in_release() -> Result<()> {
    // Keep the working directory, because arguments may contain relative paths.
    let status = cargo()
        .args(["run", "--release", "--package", "bridge-harness"])
        .args(["--locked", "--"])
        .args(std::env::args_os().skip(1))
        .status()
        .context("cannot run cargo")?;
    if !status.success() {
        bail!("the release build of the load generator failed: {status}");
    }
    Ok(())
}

/// Runs the tests of the runtime that measure large numbers of dead letters, and print the results.
pub(crate) fn dead_letters() -> Result<()> {
    let status = cargo()
        .args(["test", "--release", "--locked", "-p", "bridge-runtime"])
        .args(["--test", "delivery", "large::", "--", "--ignored"])
        // One after the other, so that they do not disturb each other.
        .args(["--nocapture", "--test-threads", "1"])
        .current_dir(root())
        .status()
        .context("cannot run cargo")?;
    if !status.success() {
        bail!("the measurement failed: {status}");
    }
    Ok(())
}

/// The name and the program of another build: a file, or a git revision.
pub(crate) fn other(build: &str) -> Result<(String, PathBuf)> {
    let path = Path::new(build);
    if let Some(name) = path.file_name().filter(|_| path.is_file()) {
        return Ok((name.to_string_lossy().into(), fs::canonicalize(path)?));
    }
    let git = |arguments: &[&str]| output(Command::new("git").args(arguments).current_dir(root()));
    let commit = git(&["rev-parse", "--verify", &format!("{build}^{{commit}}")])
        .with_context(|| format!("{build} is neither a file nor a git revision"))?;
    let commit = String::from_utf8(commit.stdout)?;
    let folder = root().join("target/revisions").join(commit.trim());
    // The files get the time of their commit, so cargo builds a revision only once.
    let archive = git(&["archive", commit.trim()])?.stdout;
    tar::Archive::new(archive.as_slice()).unpack(&folder)?;
    let target = folder.join("target");
    let program = optimized(cargo().current_dir(folder).env("CARGO_TARGET_DIR", target))?;
    Ok((build.to_owned(), program))
}

/// Builds a revision with only MQTT, and without a training.
fn optimized(cargo: &mut Command) -> Result<PathBuf> {
    let output = cargo
        .args(["build", "--profile", "dist", "--bins"])
        // In earlier revisions, the package has another name.
        .args(["--manifest-path", "crates/bridge/Cargo.toml"])
        .args(["--no-default-features", "--locked"])
        .args(["--message-format", "json-render-diagnostics"])
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run cargo")?;
    if !output.status.success() {
        bail!("the release build failed: {}", output.status);
    }
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .find_map(executable)
        .context("cargo built no program `mqtt-bridge`")
}

/// The cargo that has started this program.
fn cargo() -> Command {
    Command::new(std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned()))
}

/// The path of the program `mqtt-bridge`, if this line of cargo's output contains it.
fn executable(line: &str) -> Option<PathBuf> {
    let message: serde_json::Value = serde_json::from_str(line).ok()?;
    // Earlier revisions call it `bridge`.
    if !["mqtt-bridge", "bridge"].contains(&message.pointer("/target/name")?.as_str()?) {
        return None;
    }
    Some(message.get("executable")?.as_str()?.into())
}

/// The folder for journals: `asked`, or else `target/bench`.
pub(crate) fn data_dir(asked: Option<&Path>) -> Result<PathBuf> {
    let folder = match asked {
        Some(folder) => folder.to_owned(),
        None => root().join("target").join("bench"),
    };
    fs::create_dir_all(&folder).with_context(|| format!("cannot create {}", folder.display()))?;
    let folder =
        fs::canonicalize(&folder).with_context(|| format!("cannot find {}", folder.display()))?;
    let system = rustix::fs::statfs(&folder)
        .with_context(|| format!("cannot find out the file system of {}", folder.display()))?;
    if u64::try_from(system.f_type) == Ok(TMPFS_MAGIC) {
        bail!(
            "{} is in memory (tmpfs), where fsync costs nothing: use --data-dir with a folder on a \
             disk",
            folder.display()
        );
    }
    Ok(folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_program_is_found_in_the_output_of_cargo() {
        for (line, path) in [
            (
                r#"{"reason":"compiler-artifact","target":{"name":"mqtt-bridge"},"executable":"/t/bridge"}"#,
                Some("/t/bridge"),
            ),
            (
                r#"{"reason":"compiler-artifact","target":{"name":"mqtt-bridge"},"executable":null}"#,
                None,
            ),
            (
                r#"{"reason":"compiler-artifact","target":{"name":"serde"},"executable":null}"#,
                None,
            ),
            (r#"{"reason":"build-finished","success":true}"#, None),
            ("not JSON", None),
        ] {
            assert_eq!(executable(line), path.map(PathBuf::from), "{line}");
        }
    }

    #[test]
    fn a_folder_in_memory_is_refused() {
        let memory = Path::new("/dev/shm");
        if !memory.is_dir() {
            return;
        }
        let folder = tempfile::tempdir_in(memory).unwrap();
        let error = data_dir(Some(folder.path())).unwrap_err();
        assert!(error.to_string().contains("--data-dir"), "{error}");
    }
}
