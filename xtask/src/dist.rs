//! Everything that is published for a release: `cargo xtask dist` writes it to `target/packages`.

mod image;
mod pgo;
mod sbom;
mod tree;
mod trial;

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use bridge_test_programs::find_program;
use ring::digest::{SHA256, digest};

use self::tree::{Tree, gzip, read};
use crate::setup;
use crate::step::{Report, TaskStep, output, root};

/// Everything except the demo.
const FEATURES: [&str; 3] = ["--no-default-features", "--features", "full,kafka"];
const VERSION: &str = env!("CARGO_PKG_VERSION");
/// Static programs, which run on every Linux.
const TARGETS: [&str; 3] = [
    "x86_64-unknown-linux-musl",
    "aarch64-unknown-linux-musl",
    "armv7-unknown-linux-musleabihf",
];

#[derive(Debug, Clone, clap::Args)]
pub(crate) struct DistArgs {
    /// Build for this target instead of x86-64, arm64 and armv7 with musl. Can be given more than once
    #[arg(long, value_name = "TRIPLE", conflicts_with = "debug")]
    target: Vec<String>,
    /// Package `target/debug/mqtt-bridge` as it is, without a build. The tests have built it
    #[arg(long)]
    debug: bool,
    /// Then install, start, upgrade and remove the package in a container, and run the image
    #[arg(long = "try")]
    trial: bool,
}

/// A program, and what it runs on.
#[derive(Debug)]
struct Build {
    target: String,
    path: PathBuf,
}

impl Build {
    fn architecture(&self) -> &str {
        debian_name(&self.target)
    }
}

/// The name of a target's CPU in Debian.
fn debian_name(target: &str) -> &str {
    match target.split('-').next() {
        Some("x86_64") => "amd64",
        Some("aarch64") => "arm64",
        Some("armv7") => "armhf",
        other => other.unwrap_or_default(),
    }
}

fn runs_here(target: &str) -> bool {
    target.starts_with(std::env::consts::ARCH)
}

pub(crate) fn run(args: &DistArgs) -> Result<()> {
    setup::provide(&[setup::CARGO_DEB, setup::PODMAN])?;
    let mut report = Report::new(false);
    let builds = if args.debug {
        // Debug information is most of its size.
        let program = root().join("target/debug/mqtt-bridge-stripped");
        let mut strip = Command::new("strip");
        output(
            strip
                .arg("-o")
                .arg(&program)
                .arg(program.with_file_name("mqtt-bridge")),
        )?;
        vec![Build {
            target: host()?,
            path: program,
        }]
    } else {
        let targets = match args.target.as_slice() {
            [] => TARGETS.map(str::to_owned).to_vec(),
            chosen => chosen.to_vec(),
        };
        // Fail before the first long build.
        ensure!(
            !args.trial || targets.iter().any(|target| runs_here(target)),
            "--try needs a target that runs on this machine"
        );
        targets
            .iter()
            .try_for_each(|target| require_standard_library(target))?;
        let builds = targets.iter().map(|target| build(target, &mut report));
        builds.collect::<Result<_>>()?
    };

    let folder = root().join("target/packages");
    // Nothing of an earlier version may stay.
    if folder.exists() {
        fs::remove_dir_all(&folder)?;
    }
    fs::create_dir_all(&folder)?;
    let documents = documents(&builds)?;
    let mut checksums = String::new();
    let mut write = |name: String, bytes: &[u8]| -> Result<PathBuf> {
        let path = folder.join(&name);
        fs::write(&path, bytes).with_context(|| format!("cannot write {}", path.display()))?;
        writeln!(checksums, "{}  {name}", sha256(bytes))?;
        println!("{:>9} kB  {}", bytes.len() / 1000, path.display());
        Ok(path)
    };
    let mut to_try = None;
    for build in &builds {
        let name = format!("mqtt-bridge-{VERSION}-{}", build.target);
        let features: &[_] = if args.debug { &[] } else { &FEATURES };
        let libraries = sbom::libraries(&build.target, features)?;
        let licences = sbom::licences(&libraries)?;
        let archive = gzip(&files(build, &documents, &licences)?.tar(&name)?)?;
        write(format!("{name}.tar.gz"), &archive)?;
        write(
            format!("{name}.cdx.json"),
            sbom::sbom(&libraries)?.as_bytes(),
        )?;
        let architecture = build.architecture();
        let package = debian_package(&build.target, &mut report)?;
        let package = write(
            format!("mqtt-bridge_{VERSION}_{architecture}.deb"),
            &package,
        )?;
        let image = image::image(build, &licences)?;
        let image = write(
            format!("mqtt-bridge-{VERSION}-{architecture}.image.tar"),
            &image,
        )?;
        if args.trial && runs_here(&build.target) {
            to_try = Some((package, image));
        }
    }
    fs::write(folder.join("SHA256SUMS"), checksums)?;
    if let Some((package, image)) = to_try {
        trial::package(&package)?;
        trial::image(&image)?;
    }
    Ok(())
}

/// Fails if the standard library for `target` is missing.
fn require_standard_library(target: &str) -> Result<()> {
    let mut rustc = Command::new("rustc");
    let library = output(rustc.args(["--print=target-libdir", "--target", target]))?;
    ensure!(
        Path::new(String::from_utf8(library.stdout)?.trim()).is_dir(),
        "cannot build for {target}: run `rustup target add {target}`, or build for machines like this one with `--target {}`",
        host()?
    );
    Ok(())
}

/// Builds the service for `target`, without symbols. A program that runs on this machine is trained first.
fn build(target: &str, report: &mut Report) -> Result<Build> {
    let profile = runs_here(target).then(|| pgo::profile(target, report));
    let profile = profile.transpose()?;
    report.run(cargo_build(
        target,
        profile.as_deref().map(|it| ("use", it)),
    )?)?;
    Ok(Build {
        target: target.to_owned(),
        path: root().join(format!("target/{target}/dist/mqtt-bridge")),
    })
}

/// The command that builds the service for `target`. `pgo` has the end of the name of an option
/// `-Cprofile-…` of rustc, and its path.
fn cargo_build(target: &str, pgo: Option<(&str, &Path)>) -> Result<TaskStep> {
    let features = FEATURES.join(" ");
    let arguments = format!("build --locked --package mqtt-bridge {features} --profile dist");
    let mut step = TaskStep::cargo("build", &format!("{arguments} --target {target}"));
    if let Some((option, path)) = pgo {
        // RUSTFLAGS would replace the flags in `.cargo/config.toml`. A JSON string is also valid in TOML.
        let flag = serde_json::Value::from(format!("-Cprofile-{option}={}", path.display()));
        step = step.args(["--config", &format!("target.{target}.rustflags=[{flag}]")]);
    }
    setup::provide(setup::BUILD)?;
    let cpu = target.split('-').next().unwrap_or_default();
    // The names of the cross compilers: `aarch64-linux-gnu-gcc`, but `arm-linux-gnueabihf-gcc`.
    let (family, abi) = if cpu == "armv7" {
        ("arm", "eabihf")
    } else {
        (cpu, "")
    };
    let architecture = debian_name(target);
    let mut compiler = "cc".to_owned();
    if !runs_here(target) {
        compiler = format!("{family}-linux-gnu{abi}-gcc");
        ensure!(
            find_program(&compiler).is_some(),
            "{compiler} is missing. On Debian, run `sudo apt-get install gcc-{}-linux-gnu{abi} libc6-dev-{architecture}-cross`",
            family.replace('_', "-")
        );
        let linker = format!("CARGO_TARGET_{target}_LINKER");
        step = step.env(&linker.replace('-', "_").to_uppercase(), &compiler);
    }
    if target.contains("-musl") {
        // OpenSSL and librdkafka need the headers of musl.
        compiler = format!("{family}-linux-musl{abi}-gcc");
        ensure!(
            find_program(&compiler).is_some(),
            "{compiler} is missing. On Debian, run `sudo dpkg --add-architecture {architecture} && sudo apt-get update && sudo apt-get install musl-dev:{architecture}`"
        );
    }
    // The script `configure` of librdkafka reads only `CC`.
    Ok(step.env("CC", &compiler).env("HOST_CC", "cc"))
}

/// The manual and the completion scripts, by their paths in the archive. The program writes them
/// itself, so it is also built for this machine if none of `builds` runs here.
fn documents(builds: &[Build]) -> Result<Vec<(String, Vec<u8>)>> {
    let native = builds.iter().find(|build| runs_here(&build.target));
    let program = crate::build::program_or(native.map(|build| build.path.as_path()))?;
    let folder = tempfile::tempdir()?;
    output(Command::new(&program).arg("manual").arg(folder.path()))?;
    let mut documents = Vec::new();
    for entry in folder.path().read_dir()? {
        let entry = entry?;
        let path = format!("man/{}.gz", entry.file_name().display());
        documents.push((path, gzip(&read(&entry.path())?)?));
    }
    for (shell, name) in [
        ("bash", "mqtt-bridge"),
        ("zsh", "_mqtt-bridge"),
        ("fish", "mqtt-bridge.fish"),
    ] {
        let script = output(Command::new(&program).args(["completions", shell]))?.stdout;
        documents.push((format!("completions/{name}"), script));
    }
    Ok(documents)
}

/// The files of the archive. `[package.metadata.deb]` of the program takes some of them from there.
fn files(build: &Build, documents: &[(String, Vec<u8>)], licences: &str) -> Result<Tree> {
    let files = Tree::new(root().join(format!("target/{}/dist/files", build.target)))?;
    files.program("mqtt-bridge", read(&build.path)?)?;
    for document in ["README.md", "CHANGELOG.md"] {
        files.file(document, read(&root().join(document))?)?;
    }
    files.file("LICENSE", licences)?;
    // The README links to these.
    files.copy(&root().join("docs/src"), "docs/src")?;
    files.copy(&root().join("docs/dev"), "docs/dev")?;
    files.copy(&root().join("config"), "config")?;
    for (path, bytes) in documents {
        files.file(path, bytes)?;
    }
    Ok(files)
}

/// The package for Debian and Ubuntu. Call [`files`] first.
fn debian_package(target: &str, report: &mut Report) -> Result<Vec<u8>> {
    let package = tempfile::Builder::new().suffix(".deb").tempfile()?;
    let arguments = format!(
        "--locked --package mqtt-bridge --profile dist --target {target} --no-build --no-strip \
         --compress-type gzip --compress-system --output"
    );
    let step = TaskStep::new("Debian package", "cargo-deb", &arguments).args([package.path()]);
    // So equal files give an equal package.
    report.run(step.env("SOURCE_DATE_EPOCH", "0"))?;
    read(package.path())
}

/// Builds the program of the packages for this machine, and returns its path. That is the static program, or
/// else, if Rust has no standard library for that here, the one that uses the C library of this machine.
pub fn program() -> Result<PathBuf> {
    let mut target = format!("{}-unknown-linux-musl", std::env::consts::ARCH);
    if let Err(error) = require_standard_library(&target) {
        target = host()?;
        eprintln!("note: building for {target} in place of the static program ({error})");
    }
    Ok(build(&target, &mut Report::new(false))?.path)
}

/// The target of this machine.
fn host() -> Result<String> {
    let output = output(Command::new("rustc").args(["--print", "host-tuple"]))?;
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

fn sha256(bytes: &[u8]) -> String {
    let digest = digest(&SHA256, bytes);
    data_encoding::HEXLOWER.encode(digest.as_ref())
}
