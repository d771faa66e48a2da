//! Checks and tags a release: `cargo xtask release VERSION`.

mod changes;

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use self::changes::breaking;
use crate::setup;
use crate::step::{Report, TaskStep, output, root};

/// The descriptions of what users and their programs rely on, in the folder `spec`.
const DESCRIPTIONS: [&str; 2] = [API, "configuration.json"];
const API: &str = "openapi.yaml";
/// This folder in `spec` has the descriptions of the last release.
const RELEASED: &str = "released";
/// The files that name the version, each with the text before the version.
const WITH_VERSION: [(&str, &str); 15] = [
    ("Cargo.toml", "\nversion = \""),
    // Behind the path of each shipped crate.
    ("Cargo.toml", "\", version = \""),
    ("Dockerfile", "mqtt-bridge:"),
    ("docker-compose.yml", "mqtt-bridge:"),
    ("config/ecs/task-definition.json", "mqtt-bridge:"),
    ("config/helm/mqtt-bridge/Chart.yaml", "\nversion: \""),
    ("config/helm/mqtt-bridge/Chart.yaml", "\nappVersion: \""),
    ("config/helm/mqtt-bridge/values.yaml", "mqtt-bridge:"),
    ("docs/src/alerts.md", "bridge plant-7 "),
    ("docs/src/ecs.md", "mqtt-bridge:"),
    ("docs/src/events.md", "\"version\": \""),
    ("docs/src/introduction.md", "The book describes version "),
    ("docs/src/kubernetes.md", "mqtt-bridge:"),
    ("docs/src/scale-out.md", "bridge plant-7 "),
    ("docs/src/sizing.md", "bridge plant-7 "),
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
    let spec = root().join("spec");
    check_compatibility(&spec, version)?;
    let changelog = fs::read_to_string(root().join("CHANGELOG.md"))?;
    let changelog = with_heading(&changelog, version, git("log -1 --format=%cs")?.trim())?;
    if args.dry_run {
        println!("{version} can be released");
        return Ok(());
    }

    ensure!(
        git("status --porcelain")?.is_empty(),
        "commit or remove your changes first"
    );
    setup::require(&setup::everything())?;
    println!(
        "if a step fails, take back the changes with\n  \
         git restore . && git clean -fd crates/bridge/tests/releases"
    );
    fs::write(root().join("CHANGELOG.md"), changelog)?;
    for (path, before) in WITH_VERSION {
        fs::write(root().join(path), with_version(path, before, version)?)?;
    }
    let mut report = Report::new(false);
    for manifest in ["Cargo.toml", "fuzz/Cargo.toml"] {
        let update = TaskStep::cargo("lock file", "update --workspace --manifest-path");
        report.run(update.args([manifest]))?;
    }
    // The description of the API has the version.
    report.run(TaskStep::cargo("descriptions", "xtask spec"))?;
    keep_descriptions(&spec)?;
    // Later versions have to read the data of this one. The gate uses the same build.
    let keep = "test --workspace --all-features --locked --test e2e keep_the_data -- --ignored";
    report.run(TaskStep::cargo("data", keep).env("RELEASE", version.to_string()))?;
    report.run(TaskStep::new("gate", "bash", ".ci/run"))?;
    report.run(TaskStep::cargo("long suite", "xtask long"))?;
    git("add --all")?;
    run_git(&["commit", "--message", &format!("Release {version}")])?;
    run_git(&[
        "tag",
        "--annotate",
        &format!("v{version}"),
        "--message",
        &format!("mqtt-bridge {version}"),
    ])?;
    println!(
        "v{version} is tagged. Next: `cargo xtask dist --try`, then push the branch and the tag"
    );
    report.finish()
}

/// Prints the changes that break the last release, and checks that `version` allows them.
fn check_compatibility(spec: &Path, version: Version) -> Result<()> {
    let released = spec.join(RELEASED);
    let last = version_in(&released)?;
    ensure!(
        version > last,
        "{version} is not newer than the last release, {last}"
    );
    let mut broken = Vec::new();
    for name in DESCRIPTIONS {
        let places = breaking(&read(&released.join(name))?, &read(&spec.join(name))?);
        broken.extend(places.iter().map(|place| format!("{name}: {place}")));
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
    Ok(())
}

/// The version that the descriptions in `folder` describe.
fn version_in(folder: &Path) -> Result<Version> {
    let path = folder.join(API);
    let api = read(&path)?;
    let version = api.pointer("/info/version").and_then(Value::as_str);
    let version = version.unwrap_or_default().parse::<Version>();
    version.with_context(|| format!("correct `info.version` in {}", path.display()))
}

fn read(description: &Path) -> Result<Value> {
    let remedy = || {
        format!(
            "cannot read {}; restore it from the repository",
            description.display()
        )
    };
    let text = fs::read_to_string(description).with_context(remedy)?;
    // JSON is YAML too.
    serde_saphyr::from_str(&text).with_context(remedy)
}

/// Makes the present descriptions those of the last release.
fn keep_descriptions(spec: &Path) -> Result<()> {
    for name in DESCRIPTIONS {
        fs::copy(spec.join(name), spec.join(RELEASED).join(name))?;
    }
    Ok(())
}

/// The text of a file, with `version` in place of the present version behind `before`.
fn with_version(path: &str, before: &str, version: Version) -> Result<String> {
    let text = fs::read_to_string(root().join(path))?;
    let old = format!("{before}{}", env!("CARGO_PKG_VERSION"));
    ensure!(
        text.contains(&old),
        "{path} does not contain {old:?}; correct the file, or `WITH_VERSION`"
    );
    Ok(text.replace(&old, &format!("{before}{version}")))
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

#[cfg(test)]
mod tests {
    use super::*;

    fn describe(spec: &Path, version: &str, field: &str) {
        fs::write(spec.join(API), format!("info: {{ version: '{version}' }}")).unwrap();
        let schema = serde_json::json!({ "properties": { field: {} } });
        fs::write(spec.join("configuration.json"), schema.to_string()).unwrap();
    }

    /// A folder `spec` just after the release 0.1.0.
    fn released() -> tempfile::TempDir {
        let spec = tempfile::tempdir().unwrap();
        fs::create_dir(spec.path().join(RELEASED)).unwrap();
        describe(spec.path(), "0.1.0", "old");
        keep_descriptions(spec.path()).unwrap();
        spec
    }

    #[test]
    fn a_change_that_breaks_the_last_release_needs_a_new_minor_version() {
        let spec = released();
        let allows = |version| check_compatibility(spec.path(), Version(version)).is_ok();
        assert!(!allows([0, 1, 0]) && allows([0, 1, 1]));
        describe(spec.path(), "0.2.0", "new");
        assert!(!allows([0, 1, 1]) && allows([0, 2, 0]));
        keep_descriptions(spec.path()).unwrap();
        assert!(!allows([0, 2, 0]) && allows([0, 2, 1]));
    }

    #[test]
    fn a_missing_description_of_the_last_release_is_an_error() {
        for name in DESCRIPTIONS {
            let spec = released();
            fs::remove_file(spec.path().join(RELEASED).join(name)).unwrap();
            let error = check_compatibility(spec.path(), Version([1, 0, 0])).unwrap_err();
            assert!(error.to_string().contains(name), "{error}");
        }
    }

    #[test]
    fn the_repository_has_the_descriptions_and_the_data_of_the_last_release() {
        let last = version_in(&root().join("spec").join(RELEASED)).unwrap();
        assert_eq!(last.to_string(), env!("CARGO_PKG_VERSION"));
        assert!(
            root()
                .join(format!("crates/bridge/tests/releases/{last}"))
                .is_dir()
        );
    }

    /// `cargo package-shipped` shows the same and more, but it takes minutes and needs the registry.
    #[test]
    fn the_shipped_crates_can_be_packaged_one_after_the_other() {
        let mut cargo = Command::new(crate::step::cargo());
        cargo.args(["metadata", "--no-deps", "--offline", "--format-version=1"]);
        let metadata = output(cargo.current_dir(root())).unwrap().stdout;
        let metadata: Value = serde_json::from_slice(&metadata).unwrap();
        let aliases = fs::read_to_string(root().join(".cargo/config.toml")).unwrap();
        let mut waiting = Vec::new();
        for package in metadata["packages"].as_array().unwrap() {
            let name = package["name"].as_str().unwrap();
            let is_shipped = package["publish"].is_null();
            let is_excluded = aliases.split([' ', '\n', '"']).any(|word| word == name);
            assert_ne!(is_shipped, is_excluded, "{name} in `package-shipped`");
            // Cargo leaves out a dev-dependency that has no version.
            let needs = package["dependencies"].as_array().unwrap().iter();
            let needs: Vec<_> = needs
                .filter(|it| it["path"].is_string() && (it["kind"] != "dev" || it["req"] != "*"))
                .collect();
            if is_shipped {
                let has_versions = needs.iter().all(|it| it["req"] != "*");
                assert!(has_versions, "a dependency of {name} has no version");
                let needs = needs.iter().map(|it| it["name"].as_str().unwrap());
                waiting.push((name, needs.collect::<Vec<_>>()));
            }
        }
        while let Some(next) = waiting.iter().position(|(_, needs)| needs.is_empty()) {
            let (packaged, _) = waiting.remove(next);
            for (_, needs) in &mut waiting {
                needs.retain(|name| *name != packaged);
            }
        }
        assert!(
            waiting.is_empty(),
            "give a dev-dependency that closes a circle only a `path`: {waiting:?}"
        );
    }

    /// `cargo install` reads a package without its dev-dependencies, and would fail with such a feature.
    #[test]
    fn no_feature_of_the_program_names_a_dev_dependency() {
        let manifest = fs::read_to_string(root().join("crates/bridge/Cargo.toml")).unwrap();
        let (shipped, for_tests) = manifest.split_once("[dev-dependencies]").unwrap();
        for name in for_tests
            .lines()
            .filter_map(|it| it.split(['.', ' ']).next())
        {
            let is_named = shipped.contains(&format!("\"{name}/"));
            let is_dependency = shipped.contains(&format!("\n{name}"));
            assert!(is_dependency || !is_named, "{name}");
        }
    }

    #[test]
    fn each_file_with_the_version_gets_the_new_one() {
        for (path, before) in WITH_VERSION {
            let text = with_version(path, before, Version([98, 7, 6])).unwrap();
            assert!(text.contains("98.7.6"), "{path}");
        }
    }
}
