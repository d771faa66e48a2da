//! Provides the programs that the tests need.
//!
//! A program that is installed is used as it is. A missing one is unpacked below `target`, which needs
//! no root. Only `cargo xtask setup --system` changes anything outside the checkout.

mod debian;
mod requirements;
mod scripts;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, io};

use anyhow::{Context, Result, bail, ensure};
use bridge_test_programs::{
    NPM_PACKAGES, PREVIOUS_RELEASE, find_program, npm_folder, previous_release_folder, root,
    tools_folder,
};

pub use self::requirements::{
    APACHE_BENCH, BUILD, CARGO_DEB, CONTAINERS, GATE, LINTS, LONG, NEXTEST, PACKAGES, PODMAN,
    schemathesis_folder,
};
use crate::step::{cargo, output, succeed, without_package_variables};

#[derive(Debug, clap::Args)]
pub(crate) struct SetupArgs {
    /// Provide only what the gate needs
    #[arg(long, conflicts_with = "names")]
    gate: bool,
    /// Install what cannot be unpacked, such as compilers, with apt-get. This uses sudo, and starts no service
    #[arg(long)]
    system: bool,
    /// Provide only these programs, such as mosquitto
    names: Vec<String>,
}

/// Something that a test or a check needs.
#[derive(Debug, Clone, Copy)]
pub struct Requirement {
    /// The name that a developer knows it by.
    pub name: &'static str,
    why: &'static str,
    origin: Origin,
    /// If only a few tests need it: these tests, as a filterset of nextest.
    pub only_for: Option<&'static str>,
}

/// Where a requirement comes from. Spaces separate the names in a text.
#[derive(Debug, Clone, Copy)]
enum Origin {
    /// Programs that also run outside the folders of the system. They come from the first source that
    /// works. An empty text means that this source does not have them.
    Portable {
        programs: &'static str,
        debian: &'static str,
        conda: &'static str,
    },
    /// The crate with the name of the requirement, and the check whether it is usable.
    Crate(fn() -> bool),
    /// A crate that conda-forge does not have: the arguments for `cargo install`.
    Compiled(&'static [&'static str]),
    /// Debian packages that are unpacked into a folder without their dependencies.
    Unpacked(fn() -> PathBuf, &'static [&'static str]),
    /// Python packages, in a virtual environment of their own.
    Pip(fn() -> PathBuf, &'static [&'static str]),
    /// Packages of conda-forge, in an environment of their own.
    Conda(fn() -> PathBuf, &'static [&'static str]),
    /// Packages of npm.
    Npm,
    /// The previous release, from the history of this repository.
    History,
    /// Debian packages that work only if they are installed, and the check whether they are.
    System(&'static str, fn() -> bool),
    /// The machine has it or not.
    Machine(fn() -> bool),
}

/// Provides the requirements that `args` select.
pub(crate) fn run(args: &SetupArgs) -> Result<()> {
    let needed = if args.gate {
        [BUILD, LINTS, GATE].concat()
    } else if args.names.is_empty() {
        everything()
    } else {
        let found = args.names.iter().map(|name| {
            let mut all = everything().into_iter();
            let found = all.find(|one| one.answers_to(name));
            found.with_context(|| format!("no test needs {name}"))
        });
        found.collect::<Result<_>>()?
    };
    let packages = system_packages(&missing(&needed));
    if args.system && !packages.is_empty() {
        debian::install(&packages)?;
    }
    require(&needed)
}

/// The requirements of both suites.
pub fn everything() -> Vec<Requirement> {
    [BUILD, LINTS, GATE, LONG, CONTAINERS, PACKAGES].concat()
}

/// The requirements that have these names.
pub fn named(names: &[&str]) -> Vec<Requirement> {
    let all = everything().into_iter();
    all.filter(|one| names.contains(&one.name)).collect()
}

/// Like [`provide`], but fails if anything is still missing.
pub fn require(all: &[Requirement]) -> Result<()> {
    let unmet = provide(all)?;
    ensure!(unmet.is_empty(), "{}", missing_line(&unmet));
    Ok(())
}

/// Unpacks what is missing below `target`. Returns what is still missing, if only a few tests need it.
pub fn provide(all: &[Requirement]) -> Result<Vec<Requirement>> {
    let mut unmet = missing(all);
    if unmet.iter().any(Requirement::can_be_fetched) {
        fs::create_dir_all(cache_folder())?;
        // Another command may fetch the same programs now.
        let lock = File::create(tools_folder().join("lock"))?;
        lock.lock()?;
        for one in missing(&unmet).iter().filter(|one| one.can_be_fetched()) {
            println!("fetching {} into the folder target: {}", one.name, one.why);
            if let Err(error) = one.fetch() {
                println!("cannot fetch {}: {error:#}", one.name);
            }
        }
        unmet = missing(&unmet);
    }
    let is_optional = unmet.iter().all(|one| one.only_for.is_some());
    ensure!(is_optional, "{}", missing_line(&unmet));
    Ok(unmet)
}

/// Unpacks packages of conda-forge into `folder`, unless it has them.
pub(crate) fn conda_environment(folder: &Path, packages: &[&str]) -> Result<()> {
    if has_packages(folder, packages) {
        return Ok(());
    }
    println!("fetching {} into the folder target", packages.join(" "));
    fill(folder, packages, conda_packages)
}

fn missing(all: &[Requirement]) -> Vec<Requirement> {
    all.iter().filter(|one| !one.is_met()).copied().collect()
}

/// Names what is missing, and the command that installs the Debian packages among it.
pub(crate) fn missing_line(unmet: &[Requirement]) -> String {
    let names: Vec<_> = unmet.iter().map(|one| one.name).collect();
    let line = format!("missing on this machine: {}", names.join(", "));
    match system_packages(unmet).join(" ").as_str() {
        "" => line,
        packages => format!("{line}. On Debian, run `sudo apt-get install {packages}`"),
    }
}

/// The Debian packages of those requirements that cannot be unpacked.
fn system_packages(all: &[Requirement]) -> Vec<&'static str> {
    let packages = all.iter().flat_map(|one| match one.origin {
        Origin::System(packages, _) => packages.split_whitespace(),
        _ => "".split_whitespace(),
    });
    packages.collect()
}

// === impl Requirement ===

impl Requirement {
    /// Whether the tests can use it now.
    pub(crate) fn is_met(&self) -> bool {
        match self.origin {
            Origin::Portable { programs, .. } => programs.split(' ').all(has),
            Origin::Unpacked(folder, packages)
            | Origin::Pip(folder, packages)
            | Origin::Conda(folder, packages) => has_packages(&folder(), packages),
            Origin::Compiled(arguments) => {
                has_packages(&tools_folder().join(self.name), arguments) && has(self.name)
            }
            Origin::Npm => has_packages(&npm_folder(), &NPM_PACKAGES),
            Origin::History => has_packages(&previous_release_folder(), &[PREVIOUS_RELEASE]),
            Origin::Crate(check) | Origin::System(_, check) | Origin::Machine(check) => check(),
        }
    }

    /// Whether `name` is its name, or that of one of its programs.
    fn answers_to(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name)
            || matches!(self.origin, Origin::Portable { programs, .. } if programs.split(' ').any(|it| it == name))
    }

    const fn can_be_fetched(&self) -> bool {
        !matches!(self.origin, Origin::System(..) | Origin::Machine(_))
    }

    fn fetch(&self) -> Result<()> {
        let own_folder = tools_folder().join(self.name.to_lowercase());
        match self.origin {
            Origin::Portable {
                programs,
                debian,
                conda,
            } => {
                let from = |source: Source, packages: &str| {
                    let packages: Vec<_> = packages.split_whitespace().collect();
                    ensure!(!packages.is_empty(), "has no such package");
                    fill(&own_folder, &packages, source)
                };
                let unpacked = from(debian::unpack_with_dependencies, debian)
                    .and_then(|()| scripts::write_with_libraries(&own_folder, programs));
                unpacked.or_else(|first| {
                    from(conda_packages, conda)
                        .and_then(|()| scripts::write(&own_folder, programs))
                        .map_err(|second| {
                            anyhow::anyhow!("Debian: {first:#}; conda-forge: {second:#}")
                        })
                })
            }
            Origin::Crate(_) => {
                // conda-forge has it compiled, which saves minutes.
                if fill(&own_folder, &[self.name], conda_packages).is_err() {
                    println!("compiling it takes minutes; micromamba would download it");
                    fill(&own_folder, &[self.name], crates)?;
                }
                scripts::write(&own_folder, self.name)
            }
            Origin::Compiled(arguments) => {
                fill(&own_folder, arguments, crates)?;
                scripts::write(&own_folder, self.name)
            }
            Origin::Unpacked(folder, packages) => fill(&folder(), packages, debian::unpack),
            Origin::Pip(folder, packages) => fill(&folder(), packages, python_packages),
            Origin::Conda(folder, packages) => fill(&folder(), packages, conda_packages),
            Origin::Npm => fill(&npm_folder(), &NPM_PACKAGES, npm_packages),
            Origin::History => fill(&previous_release_folder(), &[PREVIOUS_RELEASE], release),
            Origin::System(..) | Origin::Machine(_) => bail!("it cannot be unpacked"),
        }
    }
}

/// Puts packages into a folder that does not exist yet.
type Source = fn(&Path, &[&str]) -> Result<()>;

/// Makes `folder` anew. The list of its packages is written last, so an interrupted run leaves none.
fn fill(folder: &Path, packages: &[&str], source: Source) -> Result<()> {
    let list = folder.join("installed");
    let removed = [fs::remove_file(&list), fs::remove_dir_all(folder)];
    for error in removed.into_iter().filter_map(Result::err) {
        let is_absent = error.kind() == io::ErrorKind::NotFound;
        ensure!(is_absent, "cannot delete {}: {error}", folder.display());
    }
    source(folder, packages)?;
    Ok(fs::write(list, packages.join(" "))?)
}

fn has_packages(folder: &Path, packages: &[&str]) -> bool {
    let installed = fs::read_to_string(folder.join("installed"));
    installed.is_ok_and(|installed| installed == packages.join(" "))
}

fn has(program: &str) -> bool {
    find_program(program).is_some()
}

fn command(program: &str) -> Result<Command> {
    let found = find_program(program).with_context(|| format!("{program} is not in PATH"))?;
    Ok(Command::new(found))
}

/// The package managers keep here what they would keep in the home folder or in `/var`.
pub(crate) fn cache_folder() -> PathBuf {
    tools_folder().join("cache")
}

fn python_packages(folder: &Path, packages: &[&str]) -> Result<()> {
    output(command("python3")?.args(["-m", "venv"]).arg(folder))?;
    let mut pip = Command::new(folder.join("bin/python"));
    pip.args("-m pip install --quiet --no-input --no-compile --no-cache-dir".split(' '))
        .args("--disable-pip-version-check --timeout 20 --retries 2".split(' '));
    output(pip.args(packages)).map(drop)
}

fn conda_packages(folder: &Path, packages: &[&str]) -> Result<()> {
    let mut micromamba = command("micromamba")?;
    // micromamba lists each environment in the home folder, so it gets another one. It still reads
    // the mirrors and proxies of the user.
    for (variable, file) in [("CONDARC", ".condarc"), ("MAMBARC", ".mambarc")] {
        let settings = env::home_dir().map(|home| home.join(file));
        if env::var_os(variable).is_none() {
            micromamba.envs(settings.filter(|it| it.is_file()).map(|it| (variable, it)));
        }
    }
    let home = cache_folder().join("micromamba");
    fs::create_dir_all(&home)?;
    micromamba
        .envs(["HOME", "XDG_CACHE_HOME", "MAMBA_ROOT_PREFIX"].map(|name| (name, &home)))
        .env("CONDA_PKGS_DIRS", home.join("pkgs"))
        .args("create --quiet --yes --override-channels --channel conda-forge".split(' '));
    output(micromamba.arg("--prefix").arg(folder).args(packages)).map(drop)
}

fn npm_packages(folder: &Path, packages: &[&str]) -> Result<()> {
    let mut npm = command("npm")?;
    npm.args("install --no-audit --no-fund --no-update-notifier --loglevel=error".split(' '))
        .arg("--cache")
        .arg(cache_folder().join("npm"));
    output(npm.arg("--prefix").arg(folder).args(packages)).map(drop)
}

fn crates(folder: &Path, names: &[&str]) -> Result<()> {
    let mut install = Command::new(cargo());
    without_package_variables(&mut install);
    install.args(["install", "--locked", "--root"]).arg(folder);
    succeed(install.args(names))
}

/// Compiles the commit with which `cargo xtask release` has made this version.
fn release(folder: &Path, version: &[&str]) -> Result<()> {
    let subject = format!("Release {}", version.concat());
    let mut git = command("git")?;
    git.args(["rev-list", "-1", "HEAD", "--grep", &format!("^{subject}$")]);
    let commit = String::from_utf8(output(git.current_dir(root()))?.stdout)?;
    ensure!(
        !commit.is_empty(),
        "no commit \"{subject}\": run `git fetch --unshallow`"
    );
    let repository = format!("file://{}", root().display());
    let mut arguments = vec!["mqtt-bridge", "--git", &repository, "--rev", commit.trim()];
    arguments.extend(["--debug", "--no-default-features", "--features", "postgres"]);
    // A newer compiler has lints that the release could not know.
    arguments.extend(["--config", "build.rustflags=['--cap-lints=allow']"]);
    crates(folder, &arguments)
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn absent(name: &'static str, origin: Origin) -> Requirement {
        Requirement {
            name,
            why: "",
            origin,
            only_for: None,
        }
    }

    const COMPILER: Requirement = absent("C++", Origin::System("g++ make", || false));
    const IPV6: Requirement = Requirement {
        only_for: Some("test(ipv6)"),
        ..absent("IPv6", Origin::Machine(|| false))
    };

    #[test]
    fn a_system_package_is_not_installed_but_named_with_its_command() {
        assert_eq!(
            provide(&[COMPILER, IPV6]).unwrap_err().to_string(),
            "missing on this machine: C++, IPv6. On Debian, run `sudo apt-get install g++ make`"
        );
    }

    #[test]
    fn what_few_tests_need_may_be_missing_unless_it_is_required() {
        assert_eq!(provide(&[IPV6]).unwrap()[0].name, "IPv6");
        let error = require(&[IPV6]).unwrap_err();
        assert_eq!(error.to_string(), "missing on this machine: IPv6");
    }

    #[test]
    fn a_folder_counts_only_when_it_is_complete_and_has_the_same_packages() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("packages");
        let complete: Source = |folder, _| Ok(fs::create_dir(folder)?);
        let interrupted: Source = |folder, _| {
            fs::create_dir_all(folder.join("half"))?;
            bail!("interrupted")
        };
        fill(&folder, &["a=1"], complete).unwrap();
        assert!(has_packages(&folder, &["a=1"]) && !has_packages(&folder, &["a=2"]));
        fill(&folder, &["a=1"], interrupted).unwrap_err();
        assert!(!has_packages(&folder, &["a=1"]));
        fill(&folder, &["a=1"], complete).unwrap();
        assert!(!folder.join("half").exists());
    }

    #[test]
    fn a_requirement_is_found_by_its_name_or_by_a_program() {
        for name in ["postgresql", "initdb"] {
            let found = everything().into_iter().find(|one| one.answers_to(name));
            assert_eq!(found.unwrap().name, "PostgreSQL");
        }
    }
}
