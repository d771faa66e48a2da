//! A package for Debian and Ubuntu, built by `dpkg-deb`.

use std::path::Path;
use std::process::Command;

use anyhow::Result;

use super::tree::{Tree, gzip, read};
use super::{Build, VERSION};
use crate::step::output;

/// The package with the program of `build`, and `shared`: what is the same on all machines.
pub(super) fn package(build: &Build, shared: &Documents, licences: &str) -> Result<Vec<u8>> {
    let data = Tree::new()?;
    data.program("usr/bin/mqtt-bridge", build.program.as_slice())?;
    data.file(
        "usr/lib/systemd/system/mqtt-bridge.service",
        include_str!("../../../config/systemd/mqtt-bridge.service"),
    )?;
    data.file(
        "usr/lib/sysusers.d/mqtt-bridge.conf",
        include_str!("../../../config/debian/sysusers.conf"),
    )?;
    data.private_folder("etc/bridge")?;
    for (name, page) in &shared.manual {
        data.file(&format!("usr/share/man/man1/{name}.gz"), gzip(page)?)?;
    }
    for (path, script) in &shared.completions {
        data.file(path, script)?;
    }
    data.file("usr/share/doc/mqtt-bridge/copyright", licences)?;
    let root = crate::step::root();
    data.copy(&root.join("docs/src"), "usr/share/doc/mqtt-bridge/docs/src")?;
    data.file(
        "usr/share/doc/mqtt-bridge/changelog.gz",
        gzip(include_bytes!("../../../CHANGELOG.md"))?,
    )?;
    data.copy(&root.join("config"), "usr/share/doc/mqtt-bridge/config")?;

    data.file("DEBIAN/control", description(build, data.path())?)?;
    data.program(
        "DEBIAN/postinst",
        include_str!("../../../config/debian/postinst"),
    )?;
    data.program("DEBIAN/prerm", include_str!("../../../config/debian/prerm"))?;
    data.program(
        "DEBIAN/postrm",
        include_str!("../../../config/debian/postrm"),
    )?;

    let package = tempfile::NamedTempFile::new()?;
    let mut dpkg = Command::new("dpkg-deb");
    dpkg.args(["--build", "--root-owner-group", "-Zgzip", "-z6"])
        .env("SOURCE_DATE_EPOCH", "0");
    output(dpkg.arg(data.path()).arg(package.path()))?;
    read(package.path())
}

/// The manual pages and completion scripts.
#[derive(Debug)]
pub(super) struct Documents {
    /// By file name.
    pub(super) manual: Vec<(String, Vec<u8>)>,
    /// By the path where the shell looks for it.
    pub(super) completions: Vec<(&'static str, Vec<u8>)>,
}

fn description(build: &Build, files: &Path) -> Result<String> {
    let usage = String::from_utf8(
        output(
            Command::new("du")
                .args(["-sk", "--apparent-size"])
                .arg(files),
        )?
        .stdout,
    )?;
    let libraries = if build.libraries.is_empty() {
        ""
    } else {
        "libc6, libgcc-s1, "
    };
    Ok(format!(
        "Package: mqtt-bridge\n\
         Version: {VERSION}\n\
         Architecture: {architecture}\n\
         Maintainer: The authors of bridge\n\
         Installed-Size: {kilobytes}\n\
         Depends: {libraries}ca-certificates, systemd\n\
         Section: net\n\
         Priority: optional\n\
         Description: durable bridge between MQTT brokers\n \
         It keeps messages on disk while a broker is unavailable, delivers them in order,\n \
         keeps refused ones with the reason, and can tell where each message is.\n",
        architecture = build.architecture(),
        kilobytes = usage.split_whitespace().next().unwrap_or_default(),
    ))
}
