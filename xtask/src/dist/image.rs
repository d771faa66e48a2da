//! The container image as an archive that `docker load` and `podman load` read. `Dockerfile` defines
//! it; only its stage `files` is replaced, by a program that is already built.

use std::fs;
use std::process::Command;

use anyhow::Result;

use super::tree::read;
use super::{Build, VERSION};
use crate::step::{output, root};

/// The image for one architecture.
pub(super) fn image(build: &Build, licences: &str) -> Result<Vec<u8>> {
    let folder = tempfile::tempdir()?;
    let [files, licence, archive, empty] =
        ["files", "licence", "image.tar", "empty"].map(|it| folder.path().join(it));
    fs::write(&licence, licences)?;
    fs::create_dir(&empty)?;
    let mut collect = Command::new("sh");
    collect.arg(root().join("xtask/src/dist/files.sh"));
    output(collect.args([&build.path, &licence, &files]))?;
    let podman = || {
        let mut podman = Command::new("podman");
        podman
            .args(["--storage-driver=vfs", "--root"])
            .arg(folder.path().join("root"));
        podman.arg("--runroot").arg(folder.path().join("run"));
        podman
    };
    let name = format!("docker.io/library/mqtt-bridge:{VERSION}");
    // Only Docker's format has a health check.
    let options = [
        "build",
        "--format=docker",
        "--layers=false",
        "--timestamp=0",
        "--tag",
        &name,
    ];
    let result = output(
        podman()
            .args(options)
            .arg(format!(
                "--platform=linux/{}",
                build.architecture().replace("armhf", "arm/v7")
            ))
            .arg(format!("--build-context=files={}", files.display()))
            .arg("--file")
            .arg(root().join("Dockerfile"))
            .arg(empty),
    );
    let saved =
        result.and_then(|_| output(podman().args(["save", &name, "--output"]).arg(&archive)));
    // Without root, only podman can delete the files of other users in its store.
    output(podman().args(["rmi", "--all", "--force"]))?;
    saved.and_then(|_| read(&archive))
}
