//! The versions of the external programs that tests use, and where they are installed.
//!
//! `xtask` provides these programs below `target`, and `bridge-testkit` starts them. This crate has no
//! dependencies, so that `xtask` can start before any part of the bridge is compiled.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// The brokers of which conda-forge has newer versions than Debian.
pub const CONDA_BROKERS: [&str; 2] = ["mosquitto=2.0.20", "rabbitmq-server=4.2"];

/// The package of conda-forge with a server for S3.
pub const SEAWEEDFS_PACKAGES: [&str; 1] = ["seaweedfs=4.18"];

/// The packages of conda-forge for the tests with Kubernetes.
pub const KUBERNETES_PACKAGES: [&str; 4] = [
    "kubernetes-server=1.34",
    "kubernetes-client=1.34",
    "kubernetes-helm=4",
    "etcd",
];

/// The package of conda-forge with `docker compose`. Debian has only its first version.
pub const COMPOSE_PACKAGES: [&str; 1] = ["docker-compose=5.5"];

/// The Python packages with the usual clients of IoT Hub, S3, Kafka, NATS and RabbitMQ.
pub const CLIENT_PACKAGES: [&str; 7] = [
    "azure-iot-device==2.14.0",
    "boto3==1.45.15",
    "confluent-kafka==2.16.2",
    "duckdb==2.0.1",
    "nats-py==2.17.0",
    "nkeys==0.2.1",
    "pika==1.5.2",
];

/// The packages of conda-forge with Apache Kafka. It has no package of its own there, but the connector of
/// Presto contains the broker (2.3.1) and `ZooKeeper`.
pub const APACHE_KAFKA_PACKAGES: [&str; 2] = ["presto-server=0.284", "openjdk=11"];

/// The packages of npm: a broker, a Sparkplug node, an OAuth 2 server, and what makes a client of the admin API in TypeScript.
pub const NPM_PACKAGES: [&str; 6] = [
    "aedes@1.2.0",
    "sparkplug-client@3.2.4",
    "oidc-provider@9.17.0",
    "openapi-fetch@0.17.0",
    "openapi-typescript@7.13.0",
    "typescript@5.9.3",
];

/// The Python package that generates a client of the admin API.
pub const GENERATOR_PACKAGES: [&str; 1] = ["openapi-python-client==0.29.1"];

/// The release from which the tests upgrade.
pub const PREVIOUS_RELEASE: &str = "0.3.0";

/// The environment variable in which `xtask` names the executable that it has just built.
pub const EXECUTABLE_VARIABLE: &str = "TESTED_EXECUTABLE";

/// The root of the workspace.
pub fn root() -> PathBuf {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
    folder.ancestors().nth(2).unwrap_or(folder).to_owned()
}

/// The folder with [`CONDA_BROKERS`].
pub fn conda_brokers_folder() -> PathBuf {
    root().join("target/conda-brokers")
}

/// The folder with [`SEAWEEDFS_PACKAGES`].
pub fn seaweedfs_folder() -> PathBuf {
    root().join("target/seaweedfs")
}

/// The folder with [`KUBERNETES_PACKAGES`].
pub fn kubernetes_folder() -> PathBuf {
    root().join("target/kubernetes-1.34")
}

/// The folder with [`COMPOSE_PACKAGES`].
pub fn compose_folder() -> PathBuf {
    root().join("target/docker-compose")
}

/// The virtual environment with [`CLIENT_PACKAGES`].
pub fn clients_folder() -> PathBuf {
    root().join("target/python-clients")
}

/// The virtual environment with [`GENERATOR_PACKAGES`].
pub fn generator_folder() -> PathBuf {
    root().join("target/openapi-python-client")
}

/// The folder with [`APACHE_KAFKA_PACKAGES`].
pub fn apache_kafka_folder() -> PathBuf {
    root().join("target/apache-kafka")
}

/// The folder whose `node_modules` has [`NPM_PACKAGES`].
pub fn npm_folder() -> PathBuf {
    root().join(format!("target/npm-{}", NPM_PACKAGES.join("-")))
}

/// The folder with the program of [`PREVIOUS_RELEASE`].
pub fn previous_release_folder() -> PathBuf {
    root().join("target/previous-release")
}

/// The program of [`PREVIOUS_RELEASE`].
pub fn previous_release() -> PathBuf {
    previous_release_folder().join("bin/mqtt-bridge")
}

/// The folder with the programs that this machine lacks. Each package has a folder in it, and `bin`
/// has a script that starts each program.
pub fn tools_folder() -> PathBuf {
    root().join("target/tools")
}

/// A `PATH` with all programs of the tests, for a shell or another program that starts them.
pub fn search_path() -> OsString {
    env::join_paths(program_folders()).unwrap_or_else(|_| env::var_os("PATH").unwrap_or_default())
}

/// Finds a program that is installed, or unpacked below `target`.
pub fn find_program(name: &str) -> Option<PathBuf> {
    let mut candidates = program_folders().map(|folder| folder.join(name));
    candidates.find(|candidate| candidate.is_file())
}

/// Like [`find_program`], for a test that cannot run without the program.
///
/// # Panics
/// If the program is missing. The message has the command that provides it.
#[expect(clippy::panic, reason = "a test fails by a panic")]
#[track_caller]
pub fn require_program(name: &str) -> PathBuf {
    let Some(program) = find_program(name) else {
        panic!("{name} is missing: run `cargo xtask setup {name}`");
    };
    program
}

/// The plugin `dynamic_security` of the Mosquitto that [`find_program`] finds.
pub fn mosquitto_security_plugin() -> Option<PathBuf> {
    let is_unpacked = find_program("mosquitto")?.starts_with(tools_folder());
    let unpacked = tools_folder().join("mosquitto");
    let root = if is_unpacked { unpacked } else { "/".into() };
    let debian = format!("usr/lib/{}-linux-gnu", env::consts::ARCH);
    let folders = [&*debian, "usr/lib64", "usr/lib", "usr/local/lib", "lib"];
    let files = folders.map(|folder| root.join(folder).join("mosquitto_dynamic_security.so"));
    files.into_iter().find(|file| file.is_file())
}

/// An unpacked program comes first, because it may replace one that is too old. On Debian, the
/// folders of servers are not in the `PATH` of a user.
fn program_folders() -> impl Iterator<Item = PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let mut folders = vec![tools_folder().join("bin")];
    folders.extend(postgres_folder());
    folders.extend(env::split_paths(&path));
    folders.extend(["/usr/sbin", "/usr/local/sbin", "/usr/bin"].map(PathBuf::from));
    folders.into_iter()
}

/// The folder with the programs of the newest PostgreSQL server of Debian.
fn postgres_folder() -> Option<PathBuf> {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten();
    let folders = versions.flatten().filter_map(|entry| {
        let version: u32 = entry.file_name().to_str()?.parse().ok()?;
        let folder = entry.path().join("bin");
        folder.join("initdb").is_file().then_some((version, folder))
    });
    folders.max().map(|(_, folder)| folder)
}
