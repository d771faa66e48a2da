//! A package for Debian and Ubuntu (`man 5 deb`): two archives inside an archive.

use anyhow::Result;

use super::tree::{Tree, gzip};
use super::{Build, VERSION};

/// The package with the program of `build`, and `shared`: what is the same on all machines.
pub(super) fn package(build: &Build, shared: &Documents, licences: &str) -> Result<Vec<u8>> {
    let mut data = Tree::default();
    data.program("usr/bin/mqtt-bridge", build.program.clone());
    data.file(
        "usr/lib/systemd/system/bridge.service",
        include_str!("../../../config/systemd/bridge.service"),
    );
    data.file(
        "usr/lib/sysusers.d/bridge.conf",
        include_str!("../../../config/debian/sysusers.conf"),
    );
    data.private_folder("etc/bridge", 0);
    for (name, page) in &shared.manual {
        data.file(&format!("usr/share/man/man1/{name}.gz"), gzip(page)?);
    }
    for (path, script) in &shared.completions {
        data.file(path, script.clone());
    }
    data.file("usr/share/doc/bridge/copyright", licences);
    let root = crate::step::root();
    data.copy(&root.join("docs/src"), "usr/share/doc/bridge/docs/src")?;
    data.file(
        "usr/share/doc/bridge/changelog.gz",
        gzip(include_bytes!("../../../CHANGELOG.md"))?,
    );
    data.copy(&root.join("config"), "usr/share/doc/bridge/config")?;

    let mut control = Tree::default();
    control.file("control", description(build, data.size()));
    control.program("postinst", include_str!("../../../config/debian/postinst"));
    control.program("prerm", include_str!("../../../config/debian/prerm"));
    control.program("postrm", include_str!("../../../config/debian/postrm"));

    let mut package = b"!<arch>\n".to_vec();
    for (name, bytes) in [
        ("debian-binary", b"2.0\n".to_vec()),
        ("control.tar.gz", gzip(&control.tar("./")?)?),
        ("data.tar.gz", gzip(&data.tar("./")?)?),
    ] {
        let (owner, mode, length) = (0, "100644", bytes.len());
        let header = format!(
            "{name:<16}{:<12}{owner:<6}{owner:<6}{mode:<8}{length:<10}`\n",
            0
        );
        package.extend(header.into_bytes());
        package.extend(bytes);
        // Each part begins at an even byte.
        package.extend(vec![b'\n'; length % 2]);
    }
    Ok(package)
}

/// The manual pages and completion scripts.
#[derive(Debug)]
pub(super) struct Documents {
    /// By file name.
    pub(super) manual: Vec<(String, Vec<u8>)>,
    /// By the path where the shell looks for it.
    pub(super) completions: Vec<(&'static str, Vec<u8>)>,
}

fn description(build: &Build, size: usize) -> String {
    let libraries = if build.libraries.is_empty() {
        ""
    } else {
        "libc6, libgcc-s1, "
    };
    format!(
        "Package: bridge\n\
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
        kilobytes = size.div_ceil(1024),
    )
}
