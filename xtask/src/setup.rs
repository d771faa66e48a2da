//! Installs the programs that the tests need.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use bridge_testkit::systems::{KAFKA_PACKAGES, kafka_folder};
use bridge_testkit::{AEDES_VERSION, aedes_folder, find_program, postgres_folder};

use crate::schemathesis;
use crate::step::shown;

/// Programs for tests that are skipped if the program is missing, each with its package.
const OPTIONAL: [(&str, &str); 6] = [
    ("rabbitmq-server", "rabbitmq-server"),
    ("nats-server", "nats-server"),
    ("prometheus", "prometheus"),
    ("systemd-nspawn", "systemd-container"),
    ("podman", "podman"),
    ("runc", "runc"),
];

/// A program that the tests need.
struct Needed {
    name: &'static str,
    package: &'static str,
    why: &'static str,
    /// The web page for machines without apt-get.
    from: &'static str,
    find: fn() -> Option<PathBuf>,
}

const NEEDED: [Needed; 11] = [
    Needed {
        name: "make",
        package: "make",
        why: "it builds librdkafka",
        from: "https://www.gnu.org/software/make",
        find: || find_program("make"),
    },
    Needed {
        name: "g++",
        package: "g++",
        why: "it builds librdkafka",
        from: "https://gcc.gnu.org",
        find: || find_program("g++"),
    },
    Needed {
        name: "pkg-config",
        package: "pkg-config",
        why: "it finds OpenSSL",
        from: "https://pkgconf.org",
        find: || find_program("pkg-config"),
    },
    Needed {
        name: "OpenSSL",
        package: "libssl-dev",
        why: "librdkafka needs its headers",
        from: "https://openssl-library.org",
        find: openssl_headers,
    },
    Needed {
        name: "nginx",
        package: "nginx-light",
        why: "the tests run against a real HTTP server",
        from: "https://nginx.org/en/download.html",
        find: || find_program("nginx"),
    },
    Needed {
        name: "redis-server",
        package: "redis-server",
        why: "the tests run against a real Redis (7.0 or newer)",
        from: "https://redis.io/downloads",
        find: || find_program("redis-server"),
    },
    Needed {
        name: "mosquitto",
        package: "mosquitto",
        why: "the tests run against a real broker (2.0 or newer)",
        from: "https://mosquitto.org/download",
        find: || find_program("mosquitto"),
    },
    Needed {
        name: "mosquitto_pub",
        package: "mosquitto-clients",
        why: "a test runs the commands of the book",
        from: "https://mosquitto.org/download",
        find: || find_program("mosquitto_pub"),
    },
    Needed {
        name: "PostgreSQL",
        package: "postgresql",
        why: "the tests store leases in a real database",
        from: "https://www.postgresql.org/download",
        find: postgres_folder,
    },
    Needed {
        name: "chromium",
        package: "chromium",
        why: "the tests open the operator's page in a real browser",
        from: "https://www.chromium.org/getting-involved/download-chromium",
        find: || find_program("chromium"),
    },
    Needed {
        name: "chromedriver",
        package: "chromium-driver",
        why: "it controls the browser, and needs the same version",
        from: "https://googlechromelabs.github.io/chrome-for-testing",
        find: || find_program("chromedriver"),
    },
];

/// Installs the missing programs. The tests need some of them; the others are optional.
pub(crate) fn run() -> Result<()> {
    for needed in &NEEDED {
        require(needed)?;
    }
    for (program, package) in OPTIONAL {
        if let Some(path) = find_program(program) {
            println!("{program} is already installed: {}", path.display());
        } else if let Err(error) = install(package) {
            println!("{program} cannot be installed, so its tests will be skipped: {error:#}");
        } else {
            println!("{program} is installed");
        }
    }
    if aedes_folder().is_dir() {
        println!("aedes is already installed: {}", aedes_folder().display());
    } else if let Err(error) = install_aedes() {
        println!("aedes cannot be installed, so its tests will be skipped: {error:#}");
    } else {
        println!("aedes is installed");
    }
    python_packages(&kafka_folder(), &KAFKA_PACKAGES)?;
    schemathesis::install()
}

/// Installs Python packages into a virtual environment of their own.
pub(crate) fn python_packages(folder: &Path, packages: &[&str]) -> Result<()> {
    let (names, complete) = (packages.join(" "), folder.join("installed"));
    if fs::read_to_string(&complete).is_ok_and(|installed| installed == names) {
        println!("already installed: {names}");
        return Ok(());
    }
    let python = find_program("python3").context("python3 is not installed")?;
    let make = || succeed(Command::new(&python).args(["-m", "venv"]).arg(folder));
    // The python3 package of Debian does not contain the module venv.
    make()
        .or_else(|_| install("python3-venv").and_then(|()| make()))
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

/// Runs a command that has to succeed.
pub(crate) fn succeed(command: &mut Command) -> Result<()> {
    let status = command.status();
    let status = status.with_context(|| format!("cannot run {}", shown(command)))?;
    if !status.success() {
        bail!("{} failed: {status}", shown(command));
    }
    Ok(())
}

/// The folder with the headers of OpenSSL.
fn openssl_headers() -> Option<PathBuf> {
    let found =
        crate::step::output(Command::new("pkg-config").args(["--variable=includedir", "openssl"]))
            .ok()?;
    Some(String::from_utf8_lossy(&found.stdout).trim().into())
}

/// Installs the broker aedes with npm, into a folder of its own below `target`.
fn install_aedes() -> Result<()> {
    let Some(npm) = find_program("npm") else {
        bail!("there is no npm on this machine");
    };
    let folder = aedes_folder();
    // Install into another folder first, and rename it at the end. So an existing aedes folder is
    // always complete.
    let unfinished = folder.with_file_name("aedes-unfinished");
    let mut command = Command::new(npm);
    command
        .args(["install", "--no-audit", "--no-fund", "--loglevel=error"])
        .arg("--prefix")
        .arg(&unfinished)
        .arg(format!("aedes@{AEDES_VERSION}"));
    let status = command.status();
    let status = status.with_context(|| format!("cannot run {}", shown(&command)))?;
    if !status.success() {
        bail!("{} failed: {status}", shown(&command));
    }
    fs::rename(&unfinished, &folder)
        .with_context(|| format!("cannot move {} to its place", unfinished.display()))
}

fn require(needed: &Needed) -> Result<()> {
    let Needed {
        name,
        package,
        why,
        from,
        ..
    } = needed;
    if let Some(path) = (needed.find)() {
        println!("{name} is already installed: {}", path.display());
        return Ok(());
    }
    println!("{name} is missing and will be installed: {why}");
    install(package).with_context(|| {
        format!(
            "the tests need {name}; install it by hand and make sure that it is in PATH: {from}"
        )
    })?;
    match (needed.find)() {
        Some(path) => println!("{name} is installed: {}", path.display()),
        None => bail!("the package {package} was installed, but {name} cannot be found"),
    }
    Ok(())
}

/// Installs a Debian package.
pub(crate) fn install(package: &str) -> Result<()> {
    let Some(apt) = find_program("apt-get") else {
        bail!("there is no apt-get on this machine");
    };
    let root = rustix::process::geteuid().is_root();
    let run = |arguments: &[&str]| -> Result<()> {
        let mut command = apt_get(&apt, root);
        let status = command
            .args(arguments)
            .status()
            .with_context(|| format!("cannot run {}", shown(&command)))?;
        if !status.success() {
            bail!("{} failed: {status}", shown(&command));
        }
        Ok(())
    };
    let options = ["install", "--yes", "--no-install-recommends", package];
    // Update the package lists only if the installation fails: they may be missing or too old.
    run(&options).or_else(|_| {
        run(&["update"])?;
        run(&options)
    })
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

    #[test]
    fn apt_get_asks_no_questions_with_and_without_sudo() {
        let line = |root| shown(&apt_get(Path::new("/usr/bin/apt-get"), root));
        let quiet = "env DEBIAN_FRONTEND=noninteractive /usr/bin/apt-get";
        assert_eq!(line(true), quiet);
        assert_eq!(line(false), format!("sudo {quiet}"));
    }
}
