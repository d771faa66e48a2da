//! A local broker and its remote brokers, bridged by Mosquitto itself or by the result of `import`.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::time::Duration;

use bridge_testkit::{
    BindingLedger, BridgeProcess, CertificateAuthority, ClientOptions, CutMode, Mosquitto,
    PortLease, Proxy, RawClient, RawPublish, ScrapedMetrics, wait_for,
};
use tempfile::TempDir;

use crate::fixture::{BRIDGE, RETAIN_AS_PUBLISHED, TIMEOUT, eventually};

const NO_LOCAL: u8 = 0x04;
/// The user of brokers that need a login.
const USER: (&str, &str) = ("plant", "pass word # 7");

/// A `mosquitto.conf`, and the topics to publish to.
#[derive(Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub(super) struct BridgeCase {
    /// Options of the local broker.
    pub(super) broker: &'static str,
    /// The options of each connection but its address. Each has a remote broker of its own.
    pub(super) connections: &'static [&'static str],
    /// Whether the connections are in files of an `include_dir`.
    pub(super) included: bool,
    /// Whether the remote brokers need a client certificate, and all brokers a login.
    pub(super) secure: bool,
    /// Whether topics go in both directions. What Mosquitto then makes of retained messages after an
    /// outage depends on timing, so only ours are judged.
    pub(super) two_way: bool,
    /// Whether the brokers keep their data over a restart.
    pub(super) persistence: bool,
    /// The topics at the local broker, and then those at each remote broker.
    pub(super) topics: &'static [&'static [&'static str]],
}

/// A broker with one client, which publishes and sees the messages of all others.
pub(super) struct WatchedBroker {
    pub(super) name: String,
    broker: Mosquitto,
    client: RawClient,
    pub(super) seen: Vec<RawPublish>,
}

pub(super) struct BridgedBrokers {
    /// The local broker first.
    pub(super) brokers: Vec<WatchedBroker>,
    lines: Vec<Proxy>,
    bridge: Option<(BridgeProcess, PortLease)>,
    markers: u64,
    files: (TempDir, CertificateAuthority),
}

/// Runs a command that writes `bridge.yaml` into `folder`, and then the bridge, with a monitor.
pub(super) async fn run_result_of(command: &[&str], folder: &Path) -> (BridgeProcess, PortLease) {
    run_edited_result_of(command, folder, |config| config).await
}

async fn run_edited_result_of(
    command: &[&str],
    folder: &Path,
    edit: impl FnOnce(String) -> String,
) -> (BridgeProcess, PortLease) {
    let mut program = std::process::Command::new(BRIDGE);
    program.args(command).current_dir(folder);
    let output = tokio::task::spawn_blocking(move || program.output());
    let output = output.await.unwrap().unwrap();
    let said = [output.stdout, output.stderr].concat();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&said)
    );
    fs::write(folder.join("report"), said).unwrap();
    let (file, monitor) = (folder.join("bridge.yaml"), PortLease::take());
    let mut config = edit(fs::read_to_string(&file).unwrap());
    writeln!(
        config,
        "monitor: {{ listen: \"127.0.0.1:{}\" }}",
        monitor.port()
    )
    .unwrap();
    fs::write(&file, config).unwrap();
    let bridge = BridgeProcess::builder(BRIDGE).arg("run").arg(file);
    (bridge.monitor_port(monitor.port()).spawn(), monitor)
}

impl BridgedBrokers {
    /// Starts everything, with the lines to the remote brokers down.
    pub(super) async fn start(case: &BridgeCase, is_imported: bool) -> Self {
        let (folder, authority) = (tempfile::tempdir().unwrap(), CertificateAuthority::new());
        let builder = || {
            Mosquitto::builder()
                .persistence(case.persistence)
                .users(case.secure.then_some(USER))
        };
        let (mut brokers, mut lines, mut conf) = (Vec::new(), Vec::new(), String::new());
        for (n, options) in (1..).zip(case.connections) {
            let remote = builder().mutual_tls(&authority.server(), authority.certificate());
            let remote = if case.secure { remote } else { builder() }.start().await;
            let port = if case.secure {
                remote.mutual_tls_port()
            } else {
                remote.port()
            };
            let mut line = Proxy::start(port).await;
            line.refuse().await;
            // `#` does not match the markers, so they leave the routes of the case alone.
            let mut block = format!(
                "connection c{n}\naddress localhost:{}\nrestart_timeout 1 1\n{options}\n\
                 topic $marker/out out 2\ntopic $marker/in in 2\n",
                line.port()
            );
            if case.secure {
                block += &login_and_certificates(&authority);
            }
            if case.included {
                fs::create_dir_all(folder.path().join("conf.d")).unwrap();
                fs::write(folder.path().join(format!("conf.d/{n}.conf")), block).unwrap();
                conf = format!("include_dir {}/conf.d\n", folder.path().display());
            } else {
                conf += &block;
            }
            brokers.push(WatchedBroker::new(format!("remote{n}"), remote).await);
            lines.push(line);
        }
        let local = builder().config_line(case.broker);
        let local = local
            .config_line(if is_imported { "" } else { &conf })
            .start()
            .await;
        let mut bridge = None;
        if is_imported {
            let head = format!(
                "listener {} 127.0.0.1\nallow_anonymous {}\npersistence {}",
                local.port(),
                !case.secure,
                case.persistence
            );
            let conf = format!("{head}\n{}\n{conf}", case.broker);
            fs::write(folder.path().join("mosquitto.conf"), conf).unwrap();
            let command = ["import", "mosquitto.conf"];
            bridge = Some(run_edited_result_of(&command, folder.path(), |it| it).await);
        }
        brokers.insert(0, WatchedBroker::new("local".to_owned(), local).await);
        Self {
            brokers,
            lines,
            bridge,
            markers: 0,
            files: (folder, authority),
        }
    }

    /// What `import` has printed.
    pub(super) fn report(&self) -> String {
        fs::read_to_string(self.files.0.path().join("report")).unwrap_or_default()
    }

    /// Our bridge; `None` if Mosquitto is the bridge.
    pub(super) fn process(&mut self) -> Option<&mut BridgeProcess> {
        self.bridge.as_mut().map(|(bridge, _)| bridge)
    }

    /// Repairs the lines, and waits until everything has crossed that is going to.
    pub(super) async fn connect(&mut self) {
        if let Some((bridge, _)) = &mut self.bridge {
            bridge.first_metrics().await;
        }
        // One after the other: Mosquitto can lose a message for a bridge that is just connecting.
        for remote in 1..self.brokers.len() {
            self.lines[remote - 1].accept().await;
            self.send_marker(remote, "$marker/in", 0).await;
        }
        if let Some((bridge, _)) = &mut self.bridge {
            bridge.ready().await;
            wait_for("the brokers are compared", TIMEOUT, async || {
                let metrics = bridge.metrics().await;
                (metrics.whole("bridge_source_comparing", &[]) == Some(0)).then_some(())
            })
            .await;
        }
        self.settle().await;
    }

    /// Breaks the lines, and waits until both ends of each have noticed it.
    pub(super) async fn disconnect(&mut self) {
        let before: Vec<_> = self
            .brokers
            .iter()
            .map(WatchedBroker::lost_connections)
            .collect();
        for line in &mut self.lines {
            line.refuse().await;
            line.cut(CutMode::Reset);
        }
        let count = self.lines.len();
        let local = if self.bridge.is_some() { 0 } else { count };
        let lost = [local].into_iter().chain(std::iter::repeat(1));
        for ((broker, before), lost) in self.brokers.iter().zip(before).zip(lost) {
            eventually("a broker notices the outage", || {
                broker.lost_connections() >= before + lost
            })
            .await;
        }
        let Some((bridge, _)) = &self.bridge else {
            return;
        };
        for n in 1..=count {
            let session = format!("c{n}-remote");
            wait_for("the bridge notices the outage", TIMEOUT, async || {
                let connected = bridge
                    .metrics()
                    .await
                    .whole("bridge_session_connected", &[("session", &session)]);
                (connected == Some(0)).then_some(())
            })
            .await;
        }
    }

    /// Waits until the bridge has received everything that was published at the local broker.
    pub(super) async fn until_received(&mut self) {
        let Some((bridge, _)) = &self.bridge else {
            return;
        };
        let local = &mut self.brokers[0];
        local.client.ping().await.unwrap();
        let log = local.broker.log_without_counter();
        let sent = log
            .lines()
            .filter(|it| it.contains("Sending PUBLISH to local."));
        // The replays of a comparison do not count as received.
        let sent = sent.filter(|it| !it.contains(", r1,")).count();
        wait_for("the bridge has received everything", TIMEOUT, async || {
            let metrics = bridge.metrics().await;
            let received = (1..=self.lines.len()).map(|n| {
                let session = format!("c{n}-local");
                metrics.whole("bridge_source_received_total", &[("session", &session)])
            });
            (received.flatten().sum::<u64>() >= sent as u64).then_some(())
        })
        .await;
    }

    /// Sends markers across each line until two rounds in a row bring no other message.
    pub(super) async fn settle(&mut self) {
        let mut quiet = 0;
        for _ in 0..20 {
            let seen = |bridged: &Self| {
                bridged
                    .brokers
                    .iter()
                    .map(|broker| broker.seen.len())
                    .sum::<usize>()
            };
            let before = seen(self);
            for remote in 1..self.brokers.len() {
                self.send_marker(0, "$marker/out", remote).await;
                self.send_marker(remote, "$marker/in", 0).await;
            }
            // A marker can pass the messages of another route.
            if let Some((bridge, _)) = &self.bridge {
                wait_for("nothing waits in the bridge", TIMEOUT, async || {
                    let metrics = bridge.metrics().await;
                    let ledger = |(route, binding): &(String, String)| {
                        BindingLedger::of(&metrics, route, binding)
                    };
                    let is_idle = |ledger: BindingLedger| ledger.balances() && ledger.is_drained();
                    bindings(&metrics)
                        .iter()
                        .map(ledger)
                        .all(is_idle)
                        .then_some(())
                })
                .await;
            }
            quiet = if seen(self) == before { quiet + 1 } else { 0 };
            if quiet == 2 {
                return;
            }
        }
        panic!("messages go round in a circle");
    }

    /// Repeats a marker until it arrives: a clean session drops it while the line is down.
    async fn send_marker(&mut self, from: usize, topic: &str, to: usize) {
        self.markers += 1;
        let marker = RawPublish::new(topic, self.markers.to_string()).qos(2);
        let repeated = async {
            loop {
                self.brokers[from].publish(marker.clone()).await;
                let receiver = &mut self.brokers[to];
                while let Ok(message) = receiver.client.recv(Duration::from_millis(250)).await {
                    if !message.topic.starts_with("$marker/") {
                        receiver.seen.push(message);
                    } else if message.payload == marker.payload {
                        return;
                    }
                }
            }
        };
        let arrived = tokio::time::timeout(TIMEOUT, repeated).await;
        let log = || self.bridge.as_ref().map(|(bridge, _)| bridge.output());
        assert!(
            arrived.is_ok(),
            "{topic} does not arrive\n{}",
            log().unwrap_or_default()
        );
    }
}

impl WatchedBroker {
    async fn new(name: String, broker: Mosquitto) -> Self {
        let client = watcher(&broker).await;
        Self {
            name,
            broker,
            client,
            seen: Vec::new(),
        }
    }

    pub(super) async fn restart(&mut self) {
        self.broker.restart().await;
        self.client = watcher(&self.broker).await;
    }

    pub(super) async fn publish(&mut self, message: RawPublish) {
        self.client
            .publish_all([message], 1)
            .await
            .expect_all_accepted();
    }

    pub(super) async fn retained_values(&self) -> Vec<RawPublish> {
        let mut client = subscriber(&self.broker, "late", 0).await;
        // Mosquitto answers the ping after it has sent the values.
        client.ping().await.unwrap();
        client
            .collect_until_quiet(Duration::from_millis(1))
            .await
            .unwrap()
    }

    fn lost_connections(&self) -> usize {
        let log = self.broker.log();
        let ends = ["closed its connection", "disconnected", "Socket error"];
        log.lines()
            .filter(|line| ends.iter().any(|end| line.contains(end)))
            .count()
    }
}

async fn watcher(broker: &Mosquitto) -> RawClient {
    let mut client = subscriber(broker, "watcher", 2 | RETAIN_AS_PUBLISHED | NO_LOCAL).await;
    client
        .subscribe(&[("$marker/#", 2 | NO_LOCAL)])
        .await
        .unwrap();
    client
}

async fn subscriber(broker: &Mosquitto, id: &str, options: u8) -> RawClient {
    let login = ClientOptions::new(id).user(USER.0, USER.1);
    let mut client = login.connect(broker.port()).await.unwrap();
    let filters = [("#", options), ("$SYS/broker/connection/#", options)];
    client.subscribe(&filters).await.unwrap();
    client
}

fn login_and_certificates(authority: &CertificateAuthority) -> String {
    let (client, (user, password)) = (authority.client("plant"), USER);
    format!(
        "bridge_cafile {}\nbridge_certfile {}\nbridge_keyfile {}\nremote_username {user}\n\
         remote_password {password}\nlocal_username {user}\nlocal_password {password}\n",
        authority.certificate().display(),
        client.certificate.display(),
        client.key.display()
    )
}

/// Each route with its binding.
fn bindings(metrics: &ScrapedMetrics) -> Vec<(String, String)> {
    let depths = metrics
        .samples()
        .iter()
        .filter(|sample| sample.name == "bridge_queue_depth");
    let all: BTreeSet<_> = depths
        .map(|sample| {
            let label = |name| {
                sample
                    .labels
                    .iter()
                    .find(|(key, _)| key == name)
                    .unwrap()
                    .1
                    .clone()
            };
            (label("route"), label("binding"))
        })
        .collect();
    all.into_iter().collect()
}
