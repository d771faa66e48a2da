//! Everything that is published for a release: `cargo xtask dist` writes it to `target/packages`.

mod deb;
mod image;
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

use self::deb::Documents;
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
    program: Vec<u8>,
    /// The shared libraries that it needs. A static program needs none.
    libraries: Vec<String>,
}

impl Build {
    fn new(target: &str, path: PathBuf) -> Result<Self> {
        Ok(Self {
            target: target.to_owned(),
            program: read(&path)?,
            libraries: libraries(&path)?,
            path,
        })
    }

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
    let mut report = Report::new(false);
    let builds = if args.debug {
        // Debug information is most of its size.
        let program = root().join("target/debug/bridge-stripped");
        let mut strip = Command::new("strip");
        output(
            strip
                .arg("-o")
                .arg(&program)
                .arg(program.with_file_name("mqtt-bridge")),
        )?;
        vec![Build::new(&host()?, program)?]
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
            .try_for_each(|target| provide_standard_library(target))?;
        setup::provide(&[setup::PODMAN], setup::Consent::Given)?;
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
        let archive = archive(build, &documents, &licences, &name)?;
        write(format!("{name}.tar.gz"), &archive)?;
        write(
            format!("{name}.cdx.json"),
            sbom::sbom(&libraries)?.as_bytes(),
        )?;
        let architecture = build.architecture();
        let package = deb::package(build, &documents, &licences)?;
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

/// Installs the standard library for `target` if it is missing.
fn provide_standard_library(target: &str) -> Result<()> {
    let mut rustc = Command::new("rustc");
    let library = output(rustc.args(["--print=target-libdir", "--target", target]))?;
    if !Path::new(String::from_utf8(library.stdout)?.trim()).is_dir() {
        let host = host()?;
        output(Command::new("rustup").args(["target", "add", target])).with_context(|| {
            format!(
                "cannot build for {target}; `--target {host}` builds for machines like this one"
            )
        })?;
    }
    Ok(())
}

/// Builds the service for `target`, without symbols.
fn build(target: &str, report: &mut Report) -> Result<Build> {
    let features = FEATURES.join(" ");
    let arguments = format!("build --locked --package mqtt-bridge {features} --profile dist");
    let mut step = TaskStep::cargo("build", &format!("{arguments} --target {target}"));
    setup::provide(setup::BUILD, setup::Consent::Given)?;
    let cpu = target.split('-').next().unwrap_or_default();
    // The names of the cross compilers: `aarch64-linux-gnu-gcc`, but `arm-linux-gnueabihf-gcc`.
    let (family, abi) = if cpu == "armv7" {
        ("arm", "eabihf")
    } else {
        (cpu, "")
    };
    let mut compiler = "cc".to_owned();
    if !runs_here(target) {
        compiler = format!("{family}-linux-gnu{abi}-gcc");
        if find_program(&compiler).is_none() {
            setup::install(&format!("gcc-{}-linux-gnu{abi}", family.replace('_', "-")))?;
            setup::install(&format!("libc6-dev-{}-cross", debian_name(target)))?;
        }
        let linker = format!("CARGO_TARGET_{target}_LINKER");
        step = step.env(&linker.replace('-', "_").to_uppercase(), &compiler);
    }
    if target.contains("-musl") {
        // OpenSSL and librdkafka need the headers of musl.
        compiler = format!("{family}-linux-musl{abi}-gcc");
        if find_program(&compiler).is_none() {
            setup::install_for("musl-dev", debian_name(target))?;
        }
    }
    // The script `configure` of librdkafka reads only `CC`.
    report.run(step.env("CC", &compiler).env("HOST_CC", "cc"))?;
    Build::new(
        target,
        root().join(format!("target/{target}/dist/mqtt-bridge")),
    )
}

/// What the dynamic linker loads for a program.
fn libraries(program: &Path) -> Result<Vec<String>> {
    // It fails for a static program.
    let output = Command::new("ldd")
        .arg(program)
        .output()
        .context("cannot run ldd")?;
    let text = String::from_utf8(output.stdout)?;
    let libraries = text.split_whitespace().filter(|word| word.starts_with('/'));
    Ok(libraries.map(str::to_owned).collect())
}

/// The manual and the completion scripts. The program writes them itself, so it is also built for
/// this machine if none of `builds` runs here.
fn documents(builds: &[Build]) -> Result<Documents> {
    let native = builds.iter().find(|build| runs_here(&build.target));
    let program = crate::build::program_or(native.map(|build| build.path.as_path()))?;
    let folder = tempfile::tempdir()?;
    output(Command::new(&program).arg("manual").arg(folder.path()))?;
    let mut manual = Vec::new();
    for entry in folder.path().read_dir()? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        manual.push((name.into_owned(), read(&path)?));
    }
    manual.sort();
    let completions = [
        ("bash", "usr/share/bash-completion/completions/mqtt-bridge"),
        ("zsh", "usr/share/zsh/vendor-completions/_mqtt-bridge"),
        (
            "fish",
            "usr/share/fish/vendor_completions.d/mqtt-bridge.fish",
        ),
    ];
    let completions = completions.map(|(shell, path)| {
        let script = output(Command::new(&program).args(["completions", shell]))?.stdout;
        Ok((path, script))
    });
    Ok(Documents {
        manual,
        completions: completions.into_iter().collect::<Result<_>>()?,
    })
}

/// An archive for machines without Debian packages.
fn archive(build: &Build, documents: &Documents, licences: &str, name: &str) -> Result<Vec<u8>> {
    let files = Tree::new()?;
    files.program("mqtt-bridge", build.program.as_slice())?;
    for document in ["README.md", "CHANGELOG.md"] {
        files.file(document, read(&root().join(document))?)?;
    }
    files.file("LICENSE", licences)?;
    // The README links to these.
    files.copy(&root().join("docs/adr"), "docs/adr")?;
    files.copy(&root().join("docs/src"), "docs/src")?;
    files.copy(&root().join("config"), "config")?;
    for (page, text) in &documents.manual {
        files.file(&format!("man/{page}"), text)?;
    }
    for (path, script) in &documents.completions {
        let name = path.rsplit('/').next().unwrap_or_default();
        files.file(&format!("completions/{name}"), script)?;
    }
    gzip(&files.tar(name)?)
}

/// Builds the static program of the packages for this machine, and returns its path.
pub fn static_program() -> Result<PathBuf> {
    let target = format!("{}-unknown-linux-musl", std::env::consts::ARCH);
    provide_standard_library(&target)?;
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
