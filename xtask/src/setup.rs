//! Installs the programs that the tests need.

mod requirements;

use std::fs;
use std::io::{self, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use bridge_test_programs::{NPM_PACKAGES, find_program, npm_folder};

pub use self::requirements::{
    BUILD, CONTAINERS, GATE, LINTS, LONG, PACKAGES, PODMAN, SCHEMATHESIS, actionlint,
    schemathesis_folder,
};
use crate::step::{cargo, succeed, tools};

/// Something that a test or a check needs.
#[derive(Debug, Clone, Copy)]
pub struct Requirement {
    /// The name that a developer knows it by.
    pub name: &'static str,
    why: &'static str,
    origin: Origin,
    is_met: fn() -> bool,
    /// If only a few tests need it: these tests, as a filterset of nextest.
    pub only_for: Option<&'static str>,
}

/// Where a requirement comes from.
#[derive(Debug, Clone, Copy)]
enum Origin {
    /// A Debian package.
    Apt(&'static str),
    /// Debian packages that are only unpacked into a folder, so that none of their services starts.
    Unpacked(fn() -> PathBuf, &'static [&'static str]),
    /// Python packages, in a virtual environment of their own.
    Pip(fn() -> PathBuf, &'static [&'static str]),
    /// Packages of conda-forge, in an environment of their own.
    Conda(fn() -> PathBuf, &'static [&'static str]),
    /// The crate with the name of the requirement.
    Crate,
    /// Packages of npm.
    Npm,
    /// The kernel has it or not.
    Machine,
}

/// Whether programs may be installed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consent {
    /// Install without asking.
    Given,
    /// Ask if there is a terminal.
    Ask,
}

/// Installs everything that the two suites need.
pub fn run() -> Result<()> {
    provide(&everything(), Consent::Given).map(drop)
}

/// The requirements of both suites.
pub fn everything() -> Vec<Requirement> {
    [BUILD, LINTS, GATE, LONG, CONTAINERS, PACKAGES].concat()
}

/// Like [`provide`], but fails if anything is still missing.
pub fn require(all: &[Requirement], consent: Consent) -> Result<()> {
    let names: Vec<_> = provide(all, consent)?.iter().map(|one| one.name).collect();
    if !names.is_empty() {
        bail!(
            "these are missing, and no test may be skipped: {}",
            names.join(", ")
        );
    }
    Ok(())
}

/// The requirements of the tests that have these names.
pub fn named(names: &[&str]) -> Vec<Requirement> {
    let all = GATE.iter().chain(LONG).copied();
    all.filter(|one| names.contains(&one.name)).collect()
}

/// Lists and installs what is missing. Returns what is still missing, if only a few tests need it.
pub fn provide(all: &[Requirement], consent: Consent) -> Result<Vec<Requirement>> {
    let mut missing = all.to_vec();
    missing.retain(|requirement| !(requirement.is_met)());
    if missing.is_empty() {
        return Ok(missing);
    }
    println!("missing on this machine:");
    for requirement in &missing {
        let Requirement { name, why, .. } = requirement;
        println!("  {name:<15} {why} ({})", requirement.remedy());
    }
    let installable = missing
        .iter()
        .any(|one| !matches!(one.origin, Origin::Machine));
    if installable && (consent == Consent::Given || agrees()?) {
        install_all(&missing);
        missing.retain(|requirement| !(requirement.is_met)());
    }
    if let Some(needed) = missing.iter().find(|one| one.only_for.is_none()) {
        bail!(
            "{} is missing: install it and put it into PATH, or run plain `cargo test --workspace`, which needs no server",
            needed.name
        );
    }
    Ok(missing)
}

impl Requirement {
    fn remedy(&self) -> String {
        match self.origin {
            Origin::Apt(package) => format!("apt-get install {package}"),
            Origin::Unpacked(..) => "apt-get download, into the folder target".to_owned(),
            Origin::Pip(..) => "pip, into the folder target".to_owned(),
            Origin::Conda(..) => "conda-forge with micromamba, into the folder target".to_owned(),
            Origin::Crate => "conda-forge or crates.io, into the folder target".to_owned(),
            Origin::Npm => "npm, into the folder target".to_owned(),
            Origin::Machine => "cannot be installed".to_owned(),
        }
    }
}

/// Asks the person at the terminal. Without a terminal, the answer is yes.
fn agrees() -> Result<bool> {
    if !io::stdin().is_terminal() {
        return Ok(true);
    }
    print!("install them? [Y/n] ");
    io::stdout().flush()?;
    let mut answer = String::new();
    let is_end = io::stdin().read_line(&mut answer)? == 0;
    Ok(!is_end && matches!(answer.trim().to_lowercase().as_str(), "" | "y" | "yes"))
}

/// Prints each failure and goes on. The caller finds out what is still missing.
fn install_all(missing: &[Requirement]) {
    let report = |installed: Result<()>| installed.unwrap_or_else(|error| println!("{error:#}"));
    let (mut packages, mut crates) = (Vec::new(), Vec::new());
    for requirement in missing {
        match requirement.origin {
            Origin::Apt(package) => packages.push(package),
            Origin::Crate => crates.push(requirement.name),
            _ => {}
        }
    }
    // One unknown package fails the whole command.
    if !packages.is_empty() && install(&packages.join(" ")).is_err() {
        for package in packages {
            report(install(package));
        }
    }
    if !crates.is_empty() {
        report(install_crates(&crates));
    }
    for requirement in missing {
        match requirement.origin {
            Origin::Unpacked(folder, packages) => report(unpack(&folder(), packages)),
            Origin::Pip(folder, packages) => report(python_packages(&folder(), packages)),
            Origin::Conda(folder, packages) => report(conda_packages(&folder(), packages)),
            Origin::Npm => report(install_npm_packages()),
            Origin::Apt(_) | Origin::Crate | Origin::Machine => {}
        }
    }
}

/// Installs programs that are written in Rust. conda-forge has them compiled, which saves minutes.
fn install_crates(names: &[&str]) -> Result<()> {
    let folder = tools();
    if let Some(micromamba) = find_program("micromamba") {
        let mut command = Command::new(micromamba);
        let exists = folder.join("conda-meta").is_dir();
        command.arg(if exists { "install" } else { "create" });
        command.args(["--quiet", "--yes", "--channel", "conda-forge", "--prefix"]);
        if succeed(command.arg(&folder).args(names)).is_ok() {
            return Ok(());
        }
    }
    let mut command = Command::new(cargo());
    succeed(
        command
            .args(["install", "--locked", "--root"])
            .arg(folder)
            .args(names),
    )
}

fn has_packages(folder: &Path, packages: &[&str]) -> bool {
    let installed = fs::read_to_string(folder.join("installed"));
    installed.is_ok_and(|installed| installed == packages.join(" "))
}

/// Installs Python packages into a virtual environment of their own.
pub fn python_packages(folder: &Path, packages: &[&str]) -> Result<()> {
    let (names, complete) = (packages.join(" "), folder.join("installed"));
    if has_packages(folder, packages) {
        return Ok(());
    }
    let python = find_program("python3").context("python3 is not installed")?;
    succeed(Command::new(python).args(["-m", "venv"]).arg(folder))
        .context("the tests need python3 with its module venv")?;
    let mut pip = Command::new(folder.join("bin/python"));
    pip.args([
        "-m",
        "pip",
        "install",
        "--quiet",
        "--no-input",
        "--no-compile",
    ])
    .arg("--disable-pip-version-check")
    .args(["--timeout", "20", "--retries", "2"])
    .args(packages);
    succeed(&mut pip).with_context(|| format!("pip could not install {names}: can this machine reach PyPI, or the mirror in PIP_INDEX_URL?"))?;
    println!("installed: {names}");
    Ok(fs::write(complete, names)?)
}

/// Installs packages of conda-forge into an environment of their own.
pub fn conda_packages(folder: &Path, packages: &[&str]) -> Result<()> {
    let names = packages.join(" ");
    if has_packages(folder, packages) {
        return Ok(());
    }
    let micromamba = find_program("micromamba").with_context(|| {
        format!(
            "micromamba is missing, which installs {names}: put it into PATH, \
             see https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html"
        )
    })?;
    let mut command = Command::new(micromamba);
    command.args("create --quiet --yes --override-channels --channel conda-forge".split(' '));
    succeed(command.arg("--prefix").arg(folder).args(packages))?;
    println!("installed: {names}");
    Ok(fs::write(folder.join("installed"), names)?)
}

/// Installs the packages of npm, into a folder of its own below `target`.
fn install_npm_packages() -> Result<()> {
    let Some(npm) = find_program("npm") else {
        bail!("there is no npm on this machine");
    };
    let folder = npm_folder();
    // Install into another folder first, and rename it at the end. So an existing folder is
    // always complete.
    let unfinished = folder.with_file_name("npm-unfinished");
    let mut command = Command::new(npm);
    command
        .args(["install", "--no-audit", "--no-fund", "--loglevel=error"])
        .arg("--prefix")
        .arg(&unfinished)
        .args(NPM_PACKAGES);
    succeed(&mut command)?;
    fs::rename(&unfinished, &folder)
        .with_context(|| format!("cannot move {} to its place", unfinished.display()))
}

/// Installs Debian packages, whose names are separated by spaces.
pub fn install(packages: &str) -> Result<()> {
    let Some(apt) = find_program("apt-get") else {
        bail!("there is no apt-get on this machine");
    };
    let root = rustix::process::geteuid().is_root();
    let run = |arguments: &[&str]| succeed(apt_get(&apt, root).args(arguments));
    let mut options = vec!["install", "-qq", "--yes", "--no-install-recommends"];
    options.extend(packages.split(' '));
    // Update the package lists only if the installation fails: they may be missing or too old.
    run(&options).or_else(|_| {
        run(&["update"])?;
        run(&options)
    })
}

/// Unpacks Debian packages into a folder, without their dependencies. None of their scripts runs.
fn unpack(folder: &Path, packages: &[&str]) -> Result<()> {
    let downloads = tempfile::tempdir()?;
    let mut download = Command::new("apt-get");
    download.args(["download", "-qq"]).args(packages);
    succeed(download.current_dir(&downloads)).or_else(|_| {
        let root = rustix::process::geteuid().is_root();
        succeed(apt_get(Path::new("apt-get"), root).arg("update"))?;
        succeed(&mut download)
    })?;
    for file in fs::read_dir(&downloads)? {
        let mut dpkg = Command::new("dpkg");
        succeed(dpkg.arg("--extract").arg(file?.path()).arg(folder))?;
    }
    Ok(fs::write(folder.join("installed"), packages.join(" "))?)
}

/// Installs a Debian package of an architecture that need not be that of this machine.
pub fn install_for(package: &str, architecture: &str) -> Result<()> {
    let root = rustix::process::geteuid().is_root();
    let mut dpkg = apt_get(Path::new("dpkg"), root);
    succeed(dpkg.args(["--add-architecture", architecture]))?;
    install(&format!("{package}:{architecture}"))
}

/// An apt-get command that asks no questions. Root needs no sudo, and containers rarely have it.
/// sudo removes variables from the environment, so `env` sets the variable after it.
fn apt_get(apt: &Path, root: bool) -> Command {
    let mut command = Command::new(if root { "env" } else { "sudo" });
    if !root {
        command.arg("env");
    }
    command.arg("DEBIAN_FRONTEND=noninteractive").arg(apt);
    command
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::shown;

    #[test]
    fn apt_get_asks_no_questions_with_and_without_sudo() {
        let line = |root| shown(&apt_get(Path::new("/usr/bin/apt-get"), root));
        let quiet = "env DEBIAN_FRONTEND=noninteractive /usr/bin/apt-get";
        assert_eq!(line(true), quiet);
        assert_eq!(line(false), format!("sudo {quiet}"));
    }
}
