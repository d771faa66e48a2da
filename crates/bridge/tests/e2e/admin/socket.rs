//! Commands on the machine of a bridge whose file has neither `admin` nor `monitor`.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Output;

use bridge_testkit::{Installation, Mosquitto, RawPublish, TestConfig, wait_for};
use serde_json::Value;
use tokio::process::{Child, Command};

use crate::fixture::{BRIDGE, TIMEOUT, publish, subscriber};

fn command(file: &Path, line: &str) -> Command {
    let mut command = Command::new(BRIDGE);
    command
        .args(line.split(' '))
        .env("BRIDGE_CONFIG", file)
        .env("SUDO_USER", "alice")
        .kill_on_drop(true);
    command
}

async fn output(file: &Path, line: &str) -> Output {
    command(file, line).output().await.unwrap()
}

async fn json(file: &Path, line: &str) -> Value {
    let output = output(file, &format!("{line} --json")).await;
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{line}: {output:?}"))
}

async fn start(file: &Path) -> Child {
    let bridge = command(file, "run").spawn().unwrap();
    let is_ready = async || output(file, "health").await.status.success().then_some(());
    wait_for("the bridge is ready", TIMEOUT, is_ready).await;
    bridge
}

#[tokio::test]
async fn commands_reach_a_bridge_without_a_listener_also_in_a_deep_folder() {
    let (source, destination) = (Mosquitto::start().await, Mosquitto::start().await);
    let mut arrivals = subscriber(destination.port()).await;
    let installation = Installation::new(&TestConfig::between(source.url(), destination.url()));
    // The address of a socket has room for about 100 bytes.
    let folder = installation.data_dir().join("d".repeat(120));
    installation.edit(|yaml| {
        let yaml = yaml.replace("monitor:", "# monitor:");
        yaml.replace("data_dir: data", &format!("data_dir: {}", folder.display()))
    });
    let file = &installation.config_path();
    let mut bridge = start(file).await;
    let socket = folder.join("admin.sock").metadata().unwrap();
    assert_eq!(socket.permissions().mode() & 0o777, 0o600);
    assert_eq!(json(file, "bindings pause all/out").await["changed"], true);
    publish(source.port(), [RawPublish::new("t", "waits")]).await;
    let queued = async || {
        let status = json(file, "status").await;
        (status["bindings"][0]["queue"]["entries"] == 1).then_some(())
    };
    wait_for("the message waits", TIMEOUT, queued).await;

    // The socket of a killed bridge stays.
    bridge.kill().await.unwrap();
    assert_eq!(output(file, "health").await.status.code(), Some(1));
    assert_eq!(output(file, "status").await.status.code(), Some(3));
    queued().await.expect("status reads the folder");

    let _bridge = start(file).await;
    // A file that is being edited still leads to the bridge.
    installation.edit(|yaml| format!("{yaml}routes: [\n"));
    assert!(output(file, "health").await.status.success());
    assert_eq!(json(file, "bindings resume all/out").await["changed"], true);
    assert_eq!(arrivals.recv(TIMEOUT).await.unwrap().text(), "waits");
    let actions = json(file, "actions").await.to_string();
    assert!(actions.contains("sudo by alice"), "{actions}");
}

#[tokio::test]
async fn a_reload_of_a_configuration_in_a_variable_says_that_it_needs_a_restart() {
    let broker = Mosquitto::start().await;
    let config = TestConfig::between(broker.url(), broker.url()).topics(&["in/#"]);
    let installation = Installation::new(&config.binding("add_prefix: out/"));
    let yaml = std::fs::read_to_string(installation.config_path()).unwrap();
    let folder = format!("data_dir: {}", installation.data_dir().display());
    let yaml = yaml.replace("data_dir: data", &folder);
    let with_variable = |line| {
        let mut command = command(Path::new("env:BRIDGE_YAML"), line);
        command.env("BRIDGE_YAML", &yaml);
        command
    };
    let _bridge = with_variable("run").spawn().unwrap();
    let said = wait_for("the bridge answers", TIMEOUT, async || {
        let output = with_variable("reload").output().await.unwrap();
        output.status.success().then_some(output.stdout)
    });
    let said = String::from_utf8(said.await).unwrap();
    assert!(said.contains("its variables, so restart it"), "{said}");
}
