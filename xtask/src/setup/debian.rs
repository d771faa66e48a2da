//! Unpacks the packages of the machine's apt sources into a folder, or installs them.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::Once;

use anyhow::Result;

use super::{cache_folder, command};
use crate::step::{output, succeed};

/// The hooks of a machine write to `/var`, and only root can take the locks there.
const SETTINGS: &str = r#"
#clear APT::Update;
#clear APT::Install;
#clear AptCli::Hooks;
#clear DPkg;
Debug::NoLocking "true";
Acquire::Languages "none";
Acquire::Retries "2";
"#;

/// The scripts of a package call these programs to enable and to start its services.
const SERVICE_HELPERS: [&str; 4] = [
    "deb-systemd-helper",
    "deb-systemd-invoke",
    "invoke-rc.d",
    "update-rc.d",
];

/// Unpacks packages into `folder`. None of their scripts runs.
pub(super) fn unpack(folder: &Path, packages: &[&str]) -> Result<()> {
    download_and_unpack(folder, "download", packages)
}

/// Like [`unpack`], together with the dependencies that this machine lacks.
pub(super) fn unpack_with_dependencies(folder: &Path, packages: &[&str]) -> Result<()> {
    let action = "install --download-only --reinstall --yes --no-install-recommends";
    download_and_unpack(folder, action, packages)
}

fn download_and_unpack(folder: &Path, action: &str, packages: &[&str]) -> Result<()> {
    static UPDATE: Once = Once::new();
    let downloads = folder.join("downloads");
    let (mut update, mut download) = (apt_get(&downloads)?, apt_get(&downloads)?);
    // One broken source fails the update, but the others may have the packages.
    UPDATE.call_once(|| match output(update.arg("update")) {
        Ok(_) => {}
        Err(error) => println!("{error:#}"),
    });
    output(download.args(action.split(' ')).args(packages))?;
    for file in fs::read_dir(&downloads)? {
        let file = file?.path();
        if file.extension().is_some_and(|it| it == "deb") {
            output(command("dpkg-deb")?.arg("--extract").arg(file).arg(folder))?;
        }
    }
    Ok(fs::remove_dir_all(downloads)?)
}

/// An apt-get that reads the sources and the installed packages of the machine, but writes only below `target`.
fn apt_get(downloads: &Path) -> Result<Command> {
    let mut apt = command("apt-get")?;
    let state = cache_folder().join("apt");
    fs::create_dir_all(state.join("lists/partial"))?;
    fs::create_dir_all(downloads.join("partial"))?;
    let folders = [
        ("State::Lists", &*state.join("lists")),
        ("State::Extended_States", &state.join("extended_states")),
        ("Cache", &state),
        ("Cache::Archives", downloads),
        ("Log", &state),
    ]
    .map(|(name, path)| format!("Dir::{name} \"{}\";\n", path.display()));
    let settings = state.join("apt.conf");
    fs::write(&settings, SETTINGS.to_owned() + &folders.concat())?;
    apt.args(["-qq", "--config-file"]).arg(settings);
    apt.current_dir(downloads);
    Ok(apt)
}

/// Installs packages on the machine. Their services are neither enabled nor started.
pub(super) fn install(packages: &[&str]) -> Result<()> {
    let helpers = cache_folder().join("no-services");
    fs::create_dir_all(&helpers)?;
    for name in SERVICE_HELPERS {
        fs::write(helpers.join(name), "#!/bin/sh\n")?;
        fs::set_permissions(helpers.join(name), fs::Permissions::from_mode(0o755))?;
    }
    let is_root = rustix::process::geteuid().is_root();
    let apt = command("apt-get")?;
    let apt = || as_root(Path::new(apt.get_program()), is_root);
    succeed(apt().args(["update", "-qq"])).unwrap_or_else(|error| println!("{error:#}"));
    let path = format!(
        "DPkg::Path={}:/usr/sbin:/usr/bin:/sbin:/bin",
        helpers.display()
    );
    let options = ["install", "-qq", "--yes", "--no-install-recommends", "-o"];
    succeed(apt().args(options).arg(path).args(packages))
}

/// A command that runs as root, and asks no questions. Containers rarely have sudo.
/// sudo removes variables from the environment, so `env` sets the variable after it.
fn as_root(program: &Path, is_root: bool) -> Command {
    let mut command = Command::new(if is_root { "env" } else { "sudo" });
    if !is_root {
        command.arg("env");
    }
    command.arg("DEBIAN_FRONTEND=noninteractive").arg(program);
    command
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::shown;

    #[test]
    fn apt_get_asks_no_questions_with_and_without_sudo() {
        let line = |is_root| shown(&as_root(Path::new("/usr/bin/apt-get"), is_root));
        let quiet = "env DEBIAN_FRONTEND=noninteractive /usr/bin/apt-get";
        assert_eq!(line(true), quiet);
        assert_eq!(line(false), format!("sudo {quiet}"));
    }
}
