//! Checks and tags a release: `cargo xtask release VERSION`.

mod changes;

use std::fs;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use self::changes::breaking;
use crate::step::{Report, TaskStep, output, root};

/// The descriptions of what users and their programs rely on.
const DESCRIPTIONS: [&str; 2] = ["spec/openapi.yaml", "spec/configuration.json"];
/// The files that name the version of the image.
const WITH_IMAGE: [&str; 4] = [
    "Dockerfile",
    "docker-compose.yml",
    "config/helm/bridge/values.yaml",
    "docs/src/kubernetes.md",
];
const UNRELEASED: &str = "## Unreleased\n";

/// The arguments of `cargo xtask release`.
#[derive(Debug, clap::Args)]
pub(crate) struct ReleaseArgs {
    /// The new version, such as 0.2.0
    version: Version,
    /// Only check, without running the tests and without changing anything
    #[arg(long)]
    dry_run: bool,
}

/// A version without a pre-release, such as 0.2.0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Version([u64; 3]);

impl std::str::FromStr for Version {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let numbers: Result<Vec<u64>, _> = text.split('.').map(str::parse).collect();
        let numbers = numbers.ok().and_then(|numbers| numbers.try_into().ok());
        numbers
            .map(Self)
            .context("a version has three numbers, such as 0.2.0")
    }
}

impl std::fmt::Display for Version {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self([major, minor, patch]) = self;
        write!(f, "{major}.{minor}.{patch}")
    }
}

impl Version {
    /// The lowest version that may break what `self` promises.
    const fn next_breaking(self) -> Self {
        let Self([major, minor, _]) = self;
        if major == 0 {
            Self([0, minor + 1, 0])
        } else {
            Self([major + 1, 0, 0])
        }
    }
}

pub(crate) fn run(args: &ReleaseArgs) -> Result<()> {
    let version = args.version;
    ensure!(
        git("status --porcelain")?.is_empty(),
        "commit or remove your changes first"
    );
    let releases = git("tag --list v*")?;
    let last = releases
        .lines()
        .filter_map(|tag| tag.strip_prefix('v')?.parse::<Version>().ok())
        .max();
    if let Some(last) = last {
        ensure!(
            version > last,
            "{version} is not newer than the last release, {last}"
        );
        let mut broken = Vec::new();
        for path in DESCRIPTIONS {
            let old = git(&format!("show v{last}:{path}"))?;
            let new = fs::read_to_string(root().join(path))?;
            // JSON is YAML too.
            let (old, new): (Value, Value) =
                (serde_saphyr::from_str(&old)?, serde_saphyr::from_str(&new)?);
            broken.extend(
                breaking(&old, &new)
                    .into_iter()
                    .map(|place| format!("{path}: {place}")),
            );
        }
        if !broken.is_empty() {
            println!(
                "These changes break what {last} promises:\n  {}",
                broken.join("\n  ")
            );
            let needed = last.next_breaking();
            ensure!(
                version >= needed,
                "with these changes, the version has to be {needed} or higher"
            );
        }
    }
    let changelog = fs::read_to_string(root().join("CHANGELOG.md"))?;
    let changelog = with_heading(&changelog, version, git("log -1 --format=%cs")?.trim())?;
    if args.dry_run {
        println!("{version} can be released");
        return Ok(());
    }

    println!(
        "if a step fails, take back the changes with\n  \
         git restore . && git clean -fd crates/bridge/tests/releases"
    );
    let manifest = fs::read_to_string(root().join("Cargo.toml"))?;
    let current = format!("version = \"{}\"", env!("CARGO_PKG_VERSION"));
    let manifest = manifest.replacen(&current, &format!("version = \"{version}\""), 1);
    fs::write(root().join("Cargo.toml"), manifest)?;
    fs::write(root().join("CHANGELOG.md"), changelog)?;
    let (old, new) = (env!("CARGO_PKG_VERSION"), version.to_string());
    for path in WITH_IMAGE {
        let text = fs::read_to_string(root().join(path))?;
        let text = text.replace(&format!("mqtt-bridge:{old}"), &format!("mqtt-bridge:{new}"));
        fs::write(root().join(path), text)?;
    }
    let chart = root().join("config/helm/bridge/Chart.yaml");
    fs::write(&chart, fs::read_to_string(&chart)?.replace(old, &new))?;
    let mut report = Report::new(false);
    // This also writes the new version into Cargo.lock.
    report.run(TaskStep::cargo("build", "build --package bridge"))?;
    // The description of the API has the version.
    report.run(TaskStep::cargo("descriptions", "xtask spec"))?;
    // Later versions have to read the data of this one.
    report.run(
        TaskStep::cargo(
            "data folder",
            "test -p bridge --test e2e keep_the_data -- --ignored",
        )
        .env("RELEASE", &new),
    )?;
    report.run(TaskStep::new("gate", "bash", ".ci/run"))?;
    report.run(TaskStep::cargo("long suite", "xtask long"))?;
    git("add --all")?;
    run_git(&["commit", "--message", &format!("Release {version}")])?;
    run_git(&[
        "tag",
        "--annotate",
        &format!("v{version}"),
        "--message",
        &format!("bridge {version}"),
    ])?;
    println!(
        "v{version} is tagged. Next: `cargo xtask dist --try`, then push the branch and the tag"
    );
    report.finish()
}

/// The changelog, in which the changes so far belong to `version`.
fn with_heading(changelog: &str, version: Version, date: &str) -> Result<String> {
    let (before, changes) = changelog
        .split_once(UNRELEASED)
        .context("CHANGELOG.md has no section `## Unreleased`")?;
    let own = changes.split("\n## ").next().unwrap_or_default();
    ensure!(
        !own.trim().is_empty(),
        "CHANGELOG.md says nothing about this release"
    );
    Ok(format!(
        "{before}{UNRELEASED}\n## {version} - {date}\n{changes}"
    ))
}

/// The output of a git command whose arguments have no spaces.
fn git(arguments: &str) -> Result<String> {
    run_git(&arguments.split(' ').collect::<Vec<_>>())
}

fn run_git(arguments: &[&str]) -> Result<String> {
    let mut command = Command::new("git");
    let output = output(command.args(arguments).current_dir(root()))?;
    Ok(String::from_utf8(output.stdout)?)
}
