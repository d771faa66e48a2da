//! Replicas that share one configuration file. A suffix gives each its own client ids, and a shared
//! subscription gives each message to one of them.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bridge_testkit::{
    BindingLedger, BridgeProcess, BridgeProcessBuilder, MessageCollector, Mosquitto, PortLease,
    RawClient, numbered,
};
use tempfile::TempDir;
use tokio::time::Instant;

use crate::fixture::{BRIDGE, TIMEOUT, eventually};

const REPLICAS: usize = 3;
const MESSAGES: u64 = 30_000;
/// The size of a batch, in tests that publish until something has happened.
const AT_ONCE: u64 = 1_000;
/// How many messages such a test may be ahead of the destination.
const AHEAD: u64 = 5_000;
/// For replicas whose hostnames do not change.
const LASTING: &str = "session_mode: persistent, client_id_suffix: hostname, \
                       assert_stable_client_identity: true";

/// The configuration file of all replicas. The values that differ come from the environment.
fn file(broker: &Mosquitto, identity: &str) -> String {
    format!(
        "bridge: {{ id: plant-7 }}\n\
         data_dir: ${{BRIDGE_DATA}}\n\
         monitor: {{ listen: \"127.0.0.1:${{BRIDGE_MONITOR_PORT}}\" }}\n\
         sessions:\n\
         \x20 site: {{ url: \"{}\", client_id: bridge, {identity} }}\n\
         routes:\n\
         \x20 all:\n\
         \x20   from: {{ session: site, topics: [\"$share/bridge/in/#\"], qos: 1 }}\n\
         \x20   bindings:\n\
         \x20     out: {{ session: site, topic: \"out/{{topic}}\" }}\n",
        broker.url()
    )
}

/// Replicas with the same file. Each has its own data folder and its own monitor port.
struct Replicas {
    bridges: Vec<BridgeProcess>,
    _ports: Vec<PortLease>,
    folder: TempDir,
}

/// Installs the configuration file as Kubernetes does with a `ConfigMap`: each version has its own
/// folder, and a link to the current folder is replaced.
fn mount(folder: &Path, version: u32, file: &str) {
    let new = folder.join(format!("..{version}"));
    std::fs::create_dir(&new).unwrap();
    std::fs::write(new.join("bridge.yaml"), file).unwrap();
    let link = folder.join("..data_tmp");
    symlink(format!("..{version}"), &link).unwrap();
    std::fs::rename(link, folder.join("..data")).unwrap();
}

impl Replicas {
    /// Starts all replicas. `program` returns the command for the replica with a number.
    async fn start(file: &str, program: impl Fn(usize, &Path) -> BridgeProcessBuilder) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("bridge.yaml");
        mount(folder.path(), 1, file);
        symlink("..data/bridge.yaml", &path).unwrap();
        let mut ports = Vec::new();
        let mut bridges = Vec::new();
        for number in 0..REPLICAS {
            let port = PortLease::take();
            let bridge = program(number, &path)
                .env("BRIDGE_DATA", folder.path().join(format!("data-{number}")))
                .env("BRIDGE_MONITOR_PORT", port.port().to_string())
                .monitor_port(port.port())
                .spawn();
            ports.push(port);
            bridges.push(bridge);
        }
        for bridge in &mut bridges {
            bridge.ready().await;
            // The log line may appear a moment later.
            eventually("it tells its identity", || {
                bridge.stderr().contains("session_identity")
            })
            .await;
        }
        Self {
            bridges,
            _ports: ports,
            folder,
        }
    }

    /// The client ids of each replica from its log, the reading one first.
    fn client_ids(&self) -> Vec<String> {
        let of = |bridge: &BridgeProcess| {
            let log = bridge.stderr();
            let line = log.lines().find(|line| line.contains("session_identity"));
            let line = line.unwrap_or_else(|| panic!("no identity is told:\n{log}"));
            let field = |name: &str| {
                let (_, rest) = line.split_once(&format!(" {name}=")).unwrap();
                let value = rest.split(' ').next().unwrap();
                value.trim_matches('"').to_owned()
            };
            field("client_id")
        };
        self.bridges.iter().map(of).collect()
    }
}

/// Runs the binary directly.
fn plain(_number: usize, file: &Path) -> BridgeProcessBuilder {
    BridgeProcess::builder(BRIDGE).arg("run").arg(file)
}

/// Runs the binary with another hostname: in its own UTS namespace, as in a container.
pub(crate) fn on_host(name: &str, file: &Path) -> BridgeProcessBuilder {
    const RENAMED: &str = "hostname \"$1\" && shift && exec \"$@\"";
    let (program, options) = namespace().expect("this machine allows namespaces");
    BridgeProcess::builder(program)
        .args(options)
        .args(["sh", "-c", RENAMED, "sh", name, BRIDGE])
        .arg("run")
        .arg(file)
}

fn on_edge(number: usize, file: &Path) -> BridgeProcessBuilder {
    on_host(&format!("edge-{number}"), file)
}

/// The program and options that give a process its own hostname. `None` if this is not allowed
/// here.
fn namespace() -> Option<(PathBuf, Vec<&'static str>)> {
    let unshare = bridge_testkit::find_program("unshare")?;
    let root = rustix::process::geteuid().is_root();
    let options = if root {
        vec!["--uts"]
    } else {
        vec!["--user", "--map-root-user", "--uts"]
    };
    let tried = std::process::Command::new(&unshare)
        .args(&options)
        .args(["hostname", "edge"])
        .stderr(std::process::Stdio::null())
        .status();
    tried
        .is_ok_and(|status| status.success())
        .then_some((unshare, options))
}

/// Sends 1,500 messages through three replicas. Each message must be delivered once, every replica
/// must take part, and there must be no takeover.
async fn share_the_work(
    suffix: &str,
    program: impl Fn(usize, &Path) -> BridgeProcessBuilder,
) -> Vec<String> {
    const SHARED: u64 = 1_500;
    let broker = Mosquitto::builder().terse().start().await;
    let replicas = Replicas::start(
        &file(
            &broker,
            &format!("client_id_suffix: {suffix}, session_mode: ephemeral"),
        ),
        program,
    )
    .await;
    let ids = replicas.client_ids();
    let distinct: BTreeSet<_> = ids.iter().collect();
    assert_eq!(distinct.len(), REPLICAS, "{ids:?}");

    let collector = MessageCollector::start(broker.port(), "out/#").await;
    let mut client = RawClient::connect(broker.port(), "publisher")
        .await
        .unwrap();
    let messages = (0..SHARED).map(|number| numbered("in", number, 64));
    let report = client.publish_all(messages, 100).await;
    report.expect_all_accepted();
    collector.until(SHARED, 4 * TIMEOUT).await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!(tally.distinct(), SHARED);
    assert_eq!(tally.duplicates(), 0, "delivered more than once");

    let mut received = 0;
    for bridge in &replicas.bridges {
        let all_settled = |ledger: &BindingLedger| ledger.is_drained();
        let ledger =
            BindingLedger::until(bridge, ("all", "out"), "drained", TIMEOUT, all_settled).await;
        assert!(ledger.received > SHARED / 10, "hardly took part: {ledger}");
        assert_eq!(ledger.received, ledger.delivered, "{ledger}");
        received += ledger.received;
        let metrics = bridge.metrics().await;
        let takeovers = metrics.whole("bridge_session_takeover_total", &[]);
        assert_eq!(takeovers, Some(0));
    }
    assert_eq!(received, SHARED, "each was one replica's");
    // This broker does not tell a client about a takeover, but writes it to its log.
    let log = broker.log();
    assert!(!log.contains("already connected"), "a takeover:\n{log}");
    ids
}

#[tokio::test]
async fn i15_three_replicas_with_nonces_share_the_work() {
    let ids = share_the_work("nonce", plain).await;
    for id in ids {
        let nonce = id.strip_prefix("bridge-").unwrap();
        assert_eq!(nonce.len(), 8, "{id}");
    }
}

#[tokio::test]
async fn i15_three_replicas_on_three_hosts_share_the_work() {
    let ids = share_the_work("hostname", on_edge).await;
    let expected: Vec<_> = (0..REPLICAS)
        .map(|number| format!("bridge-edge-{number}"))
        .collect();
    assert_eq!(ids, expected);
}

/// As in a stateful set: the replica starts again with the same hostname, and gets the messages
/// that the broker has kept for it.
#[tokio::test]
#[ignore = "long suite: it keeps three replicas under load"]
async fn i07_a_replica_that_is_killed_and_comes_back_under_its_name_loses_nothing() {
    let broker = Mosquitto::builder().terse().start().await;
    let mut replicas = Replicas::start(&file(&broker, LASTING), on_edge).await;
    let collector = MessageCollector::start(broker.port(), "out/#").await;
    let port = broker.port();
    let feeding = tokio::spawn(async move {
        let mut client = RawClient::connect(port, "publisher").await.unwrap();
        let messages = (0..MESSAGES).map(|number| numbered("in", number, 64));
        let report = client.publish_all(messages, 1_000).await;
        report.expect_all_accepted();
    });
    collector.until(MESSAGES / 4, TIMEOUT).await;
    let one = &mut replicas.bridges[0];
    one.kill().await;
    one.relaunch();
    one.ready().await;
    feeding.await.unwrap();
    collector.until(MESSAGES, 4 * TIMEOUT).await;
}

/// As in a deployment that shrinks or is updated: the broker keeps no messages for a replica that
/// stops, so the replica has to settle all messages that it has received. With `queues`, it stores
/// them in its own folder, and sends them when it runs again.
async fn one_of_three_is_stopped_amid(delivery: &str, queue: &str, queues: bool) {
    let broker = Mosquitto::builder().terse().start().await;
    let file = file(&broker, "client_id_suffix: nonce, session_mode: ephemeral");
    let mut file = file.replace("out: { ", &format!("out: {{ queue: {{ {queue} }}, "));
    file.push_str("    delivery: ");
    file.push_str(delivery);
    let mut replicas = Replicas::start(&file, plain).await;
    if !queues {
        // Wait for the live path: otherwise some messages would stay in the folder of the replica.
        for bridge in &replicas.bridges {
            eventually("it is live", || bridge.stderr().contains("binding_live")).await;
        }
    }
    let collector = MessageCollector::start(broker.port(), "out/#").await;
    let stopped = Cell::new(false);
    // Publish until the replica has stopped, also on a fast machine.
    let feeding = async {
        let mut client = RawClient::connect(broker.port(), "publisher")
            .await
            .unwrap();
        let mut fed = 0;
        while fed < MESSAGES || !stopped.get() {
            let messages = (fed..fed + AT_ONCE).map(|number| numbered("in", number, 64));
            let report = client.publish_all(messages, 1_000).await;
            report.expect_all_accepted();
            fed += AT_ONCE;
            collector.until(fed.saturating_sub(AHEAD), TIMEOUT).await;
        }
        fed
    };
    let one = &mut replicas.bridges[0];
    let stopping = async {
        collector.until(MESSAGES / 4, TIMEOUT).await;
        let asked = Instant::now();
        one.sigterm();
        let status = one.wait().await;
        eprintln!("{delivery}: stopped in {:?}", asked.elapsed());
        assert_eq!(status.code(), Some(0), "{}", one.output());
        let log = one.stderr();
        // A stop sends its queue only for a second, which may be too short on a busy machine.
        let was_slow = delivery == "store_and_forward"
            && (asked.elapsed() > Duration::from_secs(1)
                || log.contains("queue_growing")
                || log.contains("catching_up"));
        if queues || was_slow {
            one.relaunch();
        }
        stopped.set(true);
        log
    };
    let (fed, log) = tokio::join!(feeding, stopping);
    collector.until(fed, 4 * TIMEOUT).await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!((tally.distinct(), tally.duplicates()), (fed, 0));
    assert!(log.contains("session_wound_down"), "{log}");
    assert!(!log.contains("intake_cut_off"), "{log}");
}

/// A `ConfigMap` changes. Each replica applies the change by itself, and then all are restarted one
/// after the other.
#[tokio::test]
#[ignore = "long suite: it keeps three replicas under load"]
async fn replicas_go_over_to_another_file_and_roll_and_nothing_is_lost() {
    let broker = Mosquitto::builder().terse().start().await;
    let file = file(&broker, "client_id_suffix: nonce, session_mode: ephemeral");
    let mut replicas = Replicas::start(&file, plain).await;
    for bridge in &replicas.bridges {
        eventually("it is live", || bridge.stderr().contains("binding_live")).await;
    }
    let collector = MessageCollector::start(broker.port(), "out/#").await;
    let rolled = Cell::new(false);
    let feeding = async {
        let mut client = RawClient::connect(broker.port(), "publisher")
            .await
            .unwrap();
        let mut fed = 0;
        while !rolled.get() {
            let messages = (fed..fed + AT_ONCE).map(|number| numbered("in", number, 64));
            client
                .publish_all(messages, 100)
                .await
                .expect_all_accepted();
            fed += AT_ONCE;
            collector.until(fed.saturating_sub(AHEAD), TIMEOUT).await;
        }
        fed
    };
    let rolling = async {
        collector.until(AT_ONCE, TIMEOUT).await;
        let changed = file.replace("out/{topic}", "out/2/{topic}");
        mount(replicas.folder.path(), 2, &changed);
        for bridge in &replicas.bridges {
            eventually("it has noticed", || {
                bridge.stderr().contains("config_reloaded")
            })
            .await;
        }
        for bridge in &mut replicas.bridges {
            bridge.sigterm();
            assert_eq!(bridge.wait().await.code(), Some(0), "{}", bridge.output());
            bridge.relaunch();
            bridge.ready().await;
        }
        rolled.set(true);
    };
    let (fed, ()) = tokio::join!(feeding, rolling);
    collector.until(fed, 4 * TIMEOUT).await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!((tally.distinct(), tally.duplicates()), (fed, 0));
}

#[tokio::test]
#[ignore = "long suite: it keeps three replicas under load"]
async fn a_graceful_stop_of_a_replica_with_an_ephemeral_session_loses_nothing() {
    one_of_three_is_stopped_amid("store_and_forward", "", false).await;
}

#[tokio::test]
#[ignore = "long suite: it keeps three replicas under load"]
async fn a_graceful_stop_of_a_replica_with_a_small_queue_loses_nothing() {
    one_of_three_is_stopped_amid("store_and_forward", "max_entries: 100", false).await;
}

#[tokio::test]
#[ignore = "long suite: it keeps three replicas under load"]
async fn a_graceful_stop_of_a_replica_in_outbox_mode_loses_nothing() {
    one_of_three_is_stopped_amid("outbox", "", true).await;
}

#[tokio::test]
async fn with_the_advice_of_check_a_member_loses_nothing_during_a_restart() {
    let (broker, folder) = (Mosquitto::start().await, tempfile::tempdir().unwrap());
    let (path, port) = (folder.path().join("bridge.yaml"), PortLease::take());
    let environment = [
        ("BRIDGE_DATA", "data".to_owned()),
        ("BRIDGE_MONITOR_PORT", port.port().to_string()),
    ];
    let check = |identity: &str| {
        std::fs::write(&path, file(&broker, identity)).unwrap();
        let mut check = std::process::Command::new(BRIDGE);
        let output = check
            .arg("check")
            .arg(&path)
            .envs(environment.clone())
            .output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    };
    assert!(check("client_id_suffix: hostname").contains("loses messages"));
    let said = check("keep_alive: 60s")
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    let (_, help) = said.split_once("help:").unwrap_or_else(|| panic!("{said}"));
    let advice = help
        .split('`')
        .skip(1)
        .step_by(2)
        .filter(|it| it.contains(": "));
    assert!(!check(&advice.collect::<Vec<_>>().join(", ")).contains("loses messages"));

    let start = || {
        let bridge = plain(0, &path).monitor_port(port.port());
        environment
            .iter()
            .fold(bridge, |it, (name, value)| it.env(name, value))
            .start()
    };
    let mut bridge = start().await;
    bridge.sigterm();
    assert!(bridge.wait().await.success());
    let collector = MessageCollector::start(broker.port(), "out/#").await;
    crate::fixture::publish(broker.port(), (0..100).map(|n| numbered("in", n, 64))).await;
    let _bridge = start().await;
    collector.until(100, TIMEOUT).await;
}
