//! Runs a test beside a real Kubernetes or a real Docker engine. For the design see
//! `docs/dev/design-replicas.md#the-helm-chart`.
//!
//! A script starts the daemons in new namespaces for the network, the mounts and the processes.
//! There it starts the test program again, for this one test. So the test has all ports to itself,
//! changes nothing of the machine, and leaves no process behind. This needs root.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use std::{env, fs, thread};

use bridge_test_programs::{compose_folder, find_program, kubernetes_folder, root, tools_folder};
use tokio::process::Command;
use tokio::time::timeout;

/// The limit for a whole test.
const TEST_TIMEOUT: Duration = Duration::from_secs(900);
/// The limit for one command line.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(180);
/// This variable exists only in the namespaces. It names the file that a passed test writes.
const PASSED_FILE: &str = "BRIDGE_TEST_PASSED_FILE";

/// Runs `test` beside a Kubernetes of one node, which has the image of the program `mqtt-bridge`.
///
/// The namespace `default` enforces the Pod Security Standard `restricted`, and three volumes can
/// be claimed. All names below `example.com` lead to the node: see [`expose_to_pods`].
pub async fn with_kubernetes(bridge: &str, test: impl Future<Output = ()>) {
    run_in_namespaces("kubernetes.sh", bridge, test).await;
}

/// Runs `test` beside a Docker engine. It has the image of the program `mqtt-bridge`, and images with
/// the Mosquitto and the PostgreSQL of this machine, under the names in `docker-compose.yml`.
pub async fn with_docker(bridge: &str, test: impl Future<Output = ()>) {
    run_in_namespaces("docker.sh", bridge, test).await;
}

/// Lets pods reach `local_port` of 127.0.0.1 at `port` of the node.
pub async fn expose_to_pods(port: u16, local_port: u16) {
    shell(&format!(
        "iptables -t nat -A PREROUTING -d 10.96.0.1 -p tcp --dport {port} \
         -j DNAT --to-destination 127.0.0.1:{local_port}"
    ))
    .await;
}

/// Runs a command line in the root of the repository, and returns its output. It has to succeed.
pub async fn shell(line: &str) -> String {
    let result = try_shell(line).await;
    result.unwrap_or_else(|said| panic!("this failed: {line}\n{said}"))
}

/// Like [`shell`], for a command that may fail.
///
/// # Errors
/// Both outputs of the command, if it has failed.
pub async fn try_shell(line: &str) -> Result<String, String> {
    assert!(
        env::var_os(PASSED_FILE).is_some(),
        "outside of the namespaces, this would reach the machine or a real cluster: {line}"
    );
    let mut command = Command::new("bash");
    command.args(["-e", "-c", line]).current_dir(root());
    let running = command.stdin(Stdio::null()).kill_on_drop(true).output();
    let output = timeout(COMMAND_TIMEOUT, running).await;
    let output = output.unwrap_or_else(|_| panic!("this does not end: {line}"));
    let output = output.expect("bash runs");
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(said);
    }
    Err(said + &String::from_utf8_lossy(&output.stderr))
}

async fn run_in_namespaces(script: &str, bridge: &str, test: impl Future<Output = ()>) {
    if let Some(passed) = env::var_os(PASSED_FILE) {
        test.await;
        return fs::write(passed, "").expect("the folder is writable");
    }
    let folder = tempfile::Builder::new()
        .prefix("bridge-containers-")
        .tempdir();
    let folder = folder.expect("a temporary folder");
    let passed = folder.path().join("passed");
    // The scripts are written for these versions, so no other Docker or kubectl may be found.
    let conda = [
        kubernetes_folder().join("bin"),
        compose_folder().join("bin"),
    ];
    let debian = ["/usr/sbin", "/usr/bin", "/sbin", "/bin"].map(PathBuf::from);
    let path = env::join_paths(
        conda
            .into_iter()
            .chain(debian)
            .chain([tools_folder().join("bin")]),
    )
    .expect("folders without a colon");
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/containers");
    let thread = thread::current();
    // `unshare` ignores Ctrl-C, so it would outlive an interrupted test.
    let mut command = Command::new("setpriv");
    command
        .args(["--pdeathsig", "KILL", "unshare"])
        .args("--net --mount --pid --uts --ipc --fork --kill-child --mount-proc bash".split(' '))
        .arg(scripts.join(script))
        .arg(env::current_exe().expect("the test program has a path"))
        .args(["--include-ignored", "--nocapture", "--exact"])
        .arg(thread.name().expect("a thread has the name of its test"))
        .current_dir(&folder)
        .env("PATH", path)
        .env("WORK", folder.path())
        .env("REPOSITORY", root())
        .env("BRIDGE", bridge)
        .env("IMAGE", concat!("mqtt-bridge:", env!("CARGO_PKG_VERSION")))
        .env("TOOLS", tools_folder())
        .envs(find_program("initdb").map(|program| ("INITDB", program)))
        .env(PASSED_FILE, &passed)
        .stdin(Stdio::null())
        .kill_on_drop(true);
    let status = timeout(TEST_TIMEOUT, command.status()).await;
    let status = status.expect("the test ends").expect("unshare runs");
    assert!(
        status.success() && passed.exists(),
        "{status}: see the output above. This test needs root, and the programs that \
         `cargo xtask containers` installs"
    );
}
