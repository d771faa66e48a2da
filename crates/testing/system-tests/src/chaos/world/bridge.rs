//! A process of the bridge, and its faults.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;
use std::process::ExitStatus;
use std::time::Duration;

use bridge_testkit::{BindingLedger, BridgeProcess, Installation, PortLease, ShiftedClock};
use serde_json::{Value, json};
use tokio::process::Child;

use super::clients::HistoryWriter;
use super::operations::{ReplicaAccess, ReplicaFile};
use super::operator::{OperatorApi, TOKEN, text};
use crate::chaos::meters;
use crate::chaos::plan::{ChaosPlan, FaultKind, TimedFault};
use crate::chaos::profile::{Node, Profile, name};

/// How long a stop or a start may take: the default of `drain_timeout`, and a margin.
const TIMEOUT: Duration = Duration::from_secs(50);
const VOLUME_MIB: u64 = 64;

pub(super) struct BridgeNode {
    node: Node,
    pub(super) process: BridgeProcess,
    /// Whether the process was told to end, and has not been started again.
    ending: bool,
    file: ReplicaFile,
    /// The main route before any edit.
    first_route: Value,
    reloads: usize,
    admin: PortLease,
    filler: Option<File>,
    /// The clock of a gateway.
    clock: Option<ShiftedClock>,
    _volume: Option<Child>,
    installation: Installation,
}

impl BridgeNode {
    pub(super) async fn start(
        program: &Path,
        node: Node,
        plan: &ChaosPlan,
        mut config: Value,
    ) -> Self {
        let admin = PortLease::take();
        let installation = Installation::with(|monitor| {
            config["bridge"] = json!({ "id": "chaos", "instance_id": name(&node) });
            config["data_dir"] = json!("data");
            // A volume that can be filled is a tmpfs.
            config["allow_temporary_data_dir"] = json!(true);
            config["monitor"] = json!({ "listen": format!("127.0.0.1:{monitor}") });
            config["admin"] =
                json!({ "listen": format!("127.0.0.1:{}", admin.port()), "token": TOKEN });
            format!("{config:#}")
        });
        let mut volume = None;
        if plan
            .faults
            .iter()
            .any(|fault| (fault.kind, fault.node) == (FaultKind::DiskFull, node))
        {
            volume = Some(installation.mount_volume(VOLUME_MIB).await);
        }
        let clock =
            (plan.profile == Profile::Gateway).then(|| ShiftedClock::showing(meters::GATEWAY_TIME));
        let process =
            (clock.iter()).fold(installation.bridge(program), |it, clock| clock.apply_to(it));
        let routes = &config["routes"];
        Self {
            node,
            first_route: routes.get("up").unwrap_or(&routes["unpack"]).clone(),
            process: process.start().await,
            ending: false,
            file: ReplicaFile::new(installation.config_path(), config),
            reloads: 0,
            admin,
            filler: None,
            clock,
            _volume: volume,
            installation,
        }
    }

    pub(super) const fn api(&self) -> OperatorApi {
        OperatorApi(self.admin.port())
    }

    pub(super) async fn begin(&mut self, fault: &TimedFault) {
        match fault.kind {
            FaultKind::Kill => {
                self.process.kill().await;
                if self.clock.is_some() {
                    ShiftedClock::reboot(&self.installation.data_dir());
                }
            }
            FaultKind::OldClock => self.jump_clock(-i64::from(fault.amount)),
            FaultKind::Stop => self.process.sigterm(),
            FaultKind::Halt => self.process.pause(),
            FaultKind::Reload => self.reload(),
            FaultKind::DiskFull => {
                self.filler =
                    Some(File::create(self.installation.data_dir().join("filler")).unwrap());
            }
            other => unreachable!("a bridge has no fault {other:?}"),
        }
        self.ending |= matches!(fault.kind, FaultKind::Kill | FaultKind::Stop);
    }

    /// Takes the next step to end `fault`, and returns whether it is over.
    /// `database_failed` says whether the database has had a fault since `fault` began.
    pub(super) async fn try_end(
        &mut self,
        fault: &TimedFault,
        database_failed: bool,
        history: &HistoryWriter,
    ) -> bool {
        match fault.kind {
            FaultKind::Kill | FaultKind::Stop if self.ending => {
                if let Some(status) = self.process.try_wait() {
                    let is_explained =
                        database_failed && self.has_reported_unwritten_messages(status);
                    if !status.success() && !is_explained {
                        self.report(history, &format!("has stopped with {status}"));
                    }
                    self.process.wait().await;
                } else if self.process.pid().is_some() {
                    if history.now() < fault.start + TIMEOUT {
                        return false;
                    }
                    self.report(history, &format!("has not stopped within {TIMEOUT:?}"));
                    self.process.kill().await;
                }
                self.process.relaunch();
                self.ending = false;
                return false;
            }
            FaultKind::Kill | FaultKind::Stop => {
                let live =
                    tokio::time::timeout(Duration::from_millis(200), self.process.get("/livez"));
                return matches!(live.await, Ok(Ok(_))) || history.now() > fault.end + 2 * TIMEOUT;
            }
            FaultKind::Halt => self.process.resume(),
            FaultKind::OldClock => self.jump_clock(fault.amount.into()),
            FaultKind::DiskFull => {
                self.filler = None;
                fs::remove_file(self.installation.data_dir().join("filler")).unwrap();
            }
            _ => {}
        }
        true
    }

    fn jump_clock(&self, minutes: i64) {
        self.clock.as_ref().expect("a gateway").jump(60 * minutes);
    }

    /// Whether the process has ended as the book says for a stop without a store. The judge still
    /// requires that those messages arrive.
    fn has_reported_unwritten_messages(&self, status: ExitStatus) -> bool {
        let log = self.process.stderr();
        // The log has all launches.
        let last_launch = log.rsplit("the bridge runs").next().unwrap_or_default();
        status.code() == Some(1)
            && last_launch.contains("the waiting messages could not be written")
    }

    /// Keeps a full disk full. Reports a bridge that has ended by itself, and starts it again.
    pub(super) async fn supervise(&mut self, history: &HistoryWriter) {
        while self
            .filler
            .as_mut()
            .is_some_and(|file| file.write_all(&[0; 16_384]).is_ok())
        {}
        if !self.ending && self.process.try_wait().is_some() {
            let status = self.process.wait().await;
            self.report(history, &format!("has ended by itself with {status}"));
            self.process.relaunch();
        }
    }

    /// Fails unless the bridge runs its latest file, each ledger balances (I24), and nothing waits.
    pub(super) async fn check_idle(&self) -> io::Result<()> {
        let routes = self.api().list("routes").await?;
        for route in self.file.content()["routes"].as_object().unwrap().keys() {
            if routes.iter().all(|running| running["name"] != **route) {
                return Err(io::Error::other(format!(
                    "the route {route} of the file does not run"
                )));
            }
        }
        let metrics = self.process.metrics().await;
        for view in self.api().list("bindings").await? {
            let (route, binding) = (text(&view, "route"), text(&view, "binding"));
            // A replica also lists the bindings that only the other one has.
            if routes.iter().any(|running| running["name"] == route) {
                let labels = [("route", &*route), ("binding", &*binding)];
                if metrics.whole("bridge_received_total", &labels).is_none() {
                    let problem = format!("{route}/{binding} runs only at the other replica");
                    return Err(io::Error::other(problem));
                }
                let ledger = BindingLedger::of(&metrics, &route, &binding);
                if !(ledger.balances() && ledger.is_drained()) {
                    return Err(io::Error::other(format!("{route}/{binding}: {ledger}")));
                }
            }
        }
        Ok(())
    }

    pub(super) fn report(&self, history: &HistoryWriter, incident: &str) {
        let incident = format!(
            "at {:.1?}, the {} {incident}",
            history.now(),
            name(&self.node)
        );
        history.lock().incidents.push(incident);
    }

    /// What an operator needs to work with this bridge.
    pub(super) fn access(&self) -> ReplicaAccess {
        ReplicaAccess {
            api: self.api(),
            file: self.file.clone(),
        }
    }

    /// Adds a route without traffic, and changes the sessions in turn so that they connect again.
    fn reload(&mut self) {
        self.reloads += 1;
        self.file.edit(|config| {
            let sessions = config["sessions"].as_object_mut().unwrap();
            let mqtt = sessions
                .iter_mut()
                .filter(|(_, session)| session["client_id"].is_string());
            let mut mqtt: Vec<_> = mqtt.collect();
            let (_, changed) = mqtt.swap_remove(self.reloads % mqtt.len());
            changed["keep_alive"] = json!(if changed["keep_alive"] == "29s" {
                "30s"
            } else {
                "29s"
            });

            let (main, added) = (&self.first_route, format!("added-{}", self.reloads));
            let from = json!({ "session": main["from"]["session"], "topics": [added] });
            config["routes"][&added] = json!({ "from": from, "bindings": main["bindings"] });
        });
        self.process.sighup();
    }
}
