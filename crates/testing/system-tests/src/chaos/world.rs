//! Plays a plan with real processes, and records its history.

mod bridge;
mod clients;
mod operations;
mod operator;
mod server;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::time::Duration;

use bridge_testkit::{CutMode, PortLease, wait_for, wait_until};
use tokio::task::JoinSet;
use tokio::time::sleep;

use self::bridge::BridgeNode;
use self::clients::HistoryWriter;
use self::operations::Operation;
use self::server::ServerNode;
use crate::chaos::anomaly::Anomaly;
use crate::chaos::history::{RunHistory, number_in};
use crate::chaos::judge::{judge, recovery_deadline};
use crate::chaos::plan::{ChaosPlan, FaultKind, TimedFault};
use crate::chaos::profile::{MessageFlow, Node, name};

const TICK: Duration = Duration::from_millis(50);
const POLL: Duration = Duration::from_millis(500);
/// The plain subscriber returns this long after an outage: the two seconds that a source may wait, and one to connect.
const RETURN_DELAY: Duration = Duration::from_secs(3);
/// The same for replicas: the book gives a takeover about 20 s.
const TAKEOVER_DELAY: Duration = Duration::from_secs(23);
/// A flow has recovered when a message arrives that is younger than this.
const FRESH: Duration = Duration::from_secs(3);
/// How long the bridges may take to get ready at the start, and to become idle at the end.
const TIMEOUT: Duration = Duration::from_secs(90);

struct ChaosWorld<'a> {
    plan: &'a ChaosPlan,
    history: HistoryWriter,
    bridges: BTreeMap<Node, BridgeNode>,
    servers: BTreeMap<Node, ServerNode>,
    /// The faults that have begun and not ended, and how often each has cut its line.
    active: Vec<(TimedFault, u32)>,
    /// The latest time at which the database of the replicas had a fault.
    last_database_fault: Option<Duration>,
    /// The pause or the edit that is going on. There is at most one.
    operation: JoinSet<()>,
    _watchers: JoinSet<()>,
    _http_source: PortLease,
}

/// Returns the history, and the logs of the bridges.
pub(crate) async fn play(program: &Path, plan: &ChaosPlan) -> (RunHistory, String) {
    let mut world = ChaosWorld::start(program, plan).await;
    world.cause(plan.faults.clone()).await;
    world.recover().await;
    world.finish().await;
    let log = |(node, bridge): (_, &BridgeNode)| {
        format!("--- {}\n{}", name(node), bridge.process.stderr())
    };
    let logs: Vec<_> = world.bridges.iter().map(log).collect();
    (std::mem::take(&mut world.history.lock()), logs.concat())
}

impl<'a> ChaosWorld<'a> {
    async fn start(program: &Path, plan: &'a ChaosPlan) -> Self {
        let (nodes, http_source) = (plan.profile.nodes(), PortLease::take());
        let (mut servers, mut bridges) = (BTreeMap::new(), BTreeMap::new());
        let (history, mut watchers) = (HistoryWriter::default(), JoinSet::new());
        for node in nodes.iter().filter(|node| !node.is_bridge()) {
            servers.insert(*node, ServerNode::start(*node, plan, &history).await);
        }
        for node in nodes.iter().filter(|node| node.is_bridge()) {
            let port = |node| {
                servers
                    .get(&node)
                    .map_or(http_source.port(), ServerNode::port)
            };
            let bridge =
                BridgeNode::start(program, *node, plan, plan.profile.config(*node, port)).await;
            // A replica on standby is ready too, but nobody has subscribed yet.
            wait_for("the first bridge is active", TIMEOUT, async || {
                let ready = bridge.process.get("/readyz?level=full").await.ok()?;
                (ready.status == 200 && (*node == Node::Peer || !ready.body.contains("standby")))
                    .then_some(())
            })
            .await;
            bridges.insert(*node, bridge);
        }
        history.start_clock();
        for (node, bridge) in &bridges {
            watchers.spawn(bridge.api().watch(*node, history.clone()));
        }
        for (node, server) in &mut servers {
            history.lock().server(*node);
            server.start_receiver(&history).await;
        }
        for (node, server) in &mut servers {
            if plan.profile.flows().iter().any(|flow| flow.from == *node) {
                server
                    .start_publisher(plan, http_source.port(), &history)
                    .await;
            }
        }
        Self {
            plan,
            history,
            bridges,
            servers,
            active: Vec::new(),
            last_database_fault: None,
            operation: JoinSet::new(),
            _watchers: watchers,
            _http_source: http_source,
        }
    }

    /// Causes the faults, and returns when all have ended. A fault that has to wait keeps its length.
    async fn cause(&mut self, mut waiting: Vec<TimedFault>) {
        while !(waiting.is_empty() && self.active.is_empty()) {
            while let Some(due) = waiting.iter().position(|fault| self.may_begin(fault)) {
                let (fault, start) = (waiting.remove(due), self.history.now());
                let fault = TimedFault {
                    start,
                    end: start + fault.length(),
                    ..fault
                };
                self.active.push((fault, 0));
                self.supervise().await;
                self.begin(fault).await;
            }
            for (fault, mut cuts) in std::mem::take(&mut self.active) {
                let now = self.history.now();
                if fault.node == Node::Database {
                    self.last_database_fault = Some(now);
                }
                if fault.kind == FaultKind::Flap && now >= fault.start + fault.period() * cuts {
                    let how = [CutMode::Reset, CutMode::Finish][cuts as usize % 2];
                    self.servers[&fault.node].cut(how);
                    cuts += 1;
                }
                if now >= fault.end && self.try_end(&fault).await {
                    let end = self.history.now();
                    self.history.lock().faults.push(TimedFault { end, ..fault });
                } else {
                    self.active.push((fault, cuts));
                }
            }
            self.supervise().await;
            sleep(TICK).await;
        }
    }

    fn may_begin(&self, fault: &TimedFault) -> bool {
        fault.start <= self.history.now()
            && !self.active.iter().any(|(other, _)| other.excludes(fault))
    }

    async fn begin(&mut self, fault: TimedFault) {
        if fault.kind.is_operation() {
            let is_replica =
                |node: &&Node| **node != fault.node && self.plan.profile.has_replicas();
            let others = self.bridges.keys().filter(is_replica);
            let nodes = [&fault.node].into_iter().chain(others);
            let ends = self.plan.faults.iter().map(|it| it.end);
            let operation = Operation {
                fault,
                replicas: nodes.map(|node| self.bridges[node].access()).collect(),
                history: self.history.clone(),
                deadline: ends.fold(fault.end, Duration::max) + 2 * TIMEOUT,
            };
            self.operation.spawn(operation.run());
        } else if let Some(bridge) = self.bridges.get_mut(&fault.node) {
            bridge.begin(&fault).await;
        } else {
            let server = self.servers.get_mut(&fault.node).unwrap();
            server.begin(&fault).await;
        }
    }

    async fn try_end(&mut self, fault: &TimedFault) -> bool {
        if fault.kind.is_operation() {
            return self
                .operation
                .try_join_next()
                .transpose()
                .unwrap()
                .is_some();
        }
        if let Some(bridge) = self.bridges.get_mut(&fault.node) {
            let database_failed = self.last_database_fault >= Some(fault.start);
            return bridge.try_end(fault, database_failed, &self.history).await;
        }
        self.servers
            .get_mut(&fault.node)
            .unwrap()
            .end(fault, &self.history)
            .await;
        true
    }

    /// Looks after the bridges, and keeps each plain subscriber away while no bridge could read.
    async fn supervise(&mut self) {
        for bridge in self.bridges.values_mut() {
            bridge.supervise(&self.history).await;
        }
        let replicas = self.plan.profile.has_replicas();
        let (now, history) = (self.history.now(), self.history.lock());
        for (source, server) in &self.servers {
            let delay = |fault: &TimedFault| match fault.node {
                // New connections work, so the replicas have no reason to stay away.
                Node::Database if fault.kind == FaultKind::HalfOpen => None,
                Node::Database => Some(TAKEOVER_DELAY),
                _ if !fault.kind.is_outage() && fault.kind != FaultKind::DiskFull => None,
                Node::Bridge | Node::Peer if replicas => Some(TAKEOVER_DELAY),
                node => (node == Node::Bridge || node == *source).then_some(RETURN_DELAY),
            };
            let lasts =
                |fault: &TimedFault| delay(fault).is_some_and(|delay| now < fault.end + delay);
            let is_active = self.active.iter().any(|(fault, _)| delay(fault).is_some());
            server.set_plain_subscriber_absent(is_active || history.faults.iter().any(lasts));
        }
    }

    /// Waits, while the publishers go on, until every flow has caught up or its time is over.
    async fn recover(&mut self) {
        let mut behind = self.plan.profile.flows();
        let after_faults = self.history.lock().end_of_faults() + POLL;
        let has_slack = !self.plan.slack.is_zero();
        if has_slack {
            self.stop_publishers_after(after_faults).await;
        }
        loop {
            self.supervise().await;
            let now = self.history.now();
            for flow in behind
                .iter()
                .filter(|flow| !self.plan.profile.is_mqtt(flow.to))
            {
                self.servers[&flow.to].read(&self.history).await;
            }
            {
                let mut history = self.history.lock();
                // A message that was on its way at the end of the last fault shows nothing.
                let since = if has_slack {
                    after_faults
                } else {
                    now.saturating_sub(FRESH).max(after_faults)
                };
                behind.retain(|flow| !has_arrived_since(&history, flow, since));
                if behind.is_empty() {
                    history.recovered = Some(now);
                    return;
                }
                if now > recovery_deadline(self.plan, &history) {
                    return;
                }
            }
            // Reading a whole table or topic is expensive.
            sleep(POLL + 2 * self.history.now().saturating_sub(now)).await;
        }
    }

    /// Stops the publishers when each has sent some messages after `since`. On a busy machine, the
    /// bridge may be too slow to catch up while they go on.
    async fn stop_publishers_after(&mut self, since: Duration) {
        for flow in self.plan.profile.flows() {
            wait_until("messages after the faults", TIMEOUT, || {
                let history = self.history.lock();
                let tenth_last = history.servers[&flow.from].published.iter().nth_back(9);
                tenth_last.is_some_and(|sent| sent.at > since)
            })
            .await;
        }
        for server in self.servers.values_mut() {
            server.stop_publisher().await;
        }
    }

    /// Stops the traffic, does what an operator would do, and records the final state.
    async fn finish(&mut self) {
        for server in self.servers.values_mut() {
            server.stop_publisher().await;
        }
        if self.history.lock().recovered.is_none() {
            // After a restart, the judge can tell lost messages from those that were only stuck.
            let start = self.history.now();
            let stop = |node: &Node| TimedFault {
                start,
                end: start,
                kind: FaultKind::Stop,
                node: *node,
                amount: 0,
            };
            self.cause(self.bridges.keys().map(stop).collect()).await;
        }
        for server in self.servers.values() {
            server.set_plain_subscriber_absent(false);
        }
        let (deadline, mut before, mut quiet) = (self.history.now() + TIMEOUT, None, 0);
        // Nothing may change for longer than a message needs from end to end.
        while POLL * quiet < FRESH {
            sleep(POLL).await;
            let state = self.redrive_and_check_idle().await;
            if self.history.now() > deadline {
                let why = state.map_or_else(
                    |error| error.to_string(),
                    |_| "messages keep arriving".to_owned(),
                );
                self.history
                    .lock()
                    .incidents
                    .push(format!("the bridge does not become idle: {why}"));
                break;
            }
            let state = state.ok();
            quiet = if state.is_some() && state == before {
                quiet + 1
            } else {
                0
            };
            before = state;
        }
        for server in self.servers.values() {
            server.read(&self.history).await;
        }
        while self.awaits_last_values() {
            sleep(FRESH).await;
            for server in self.servers.values() {
                server.read(&self.history).await;
            }
        }
        for bridge in self.bridges.values() {
            match bridge.api().trail().await {
                Ok(trail) => self.history.lock().trail.extend(trail),
                Err(error) => bridge.report(&self.history, &format!("shows no trail: {error}")),
            }
        }
    }

    /// Whether a retained message or a window is wrong, and the time for the recovery is not over. No
    /// condition says that the bridge has yet to restore values, or to close idle windows.
    fn awaits_last_values(&self) -> bool {
        let (now, history) = (self.history.now(), self.history.lock());
        let judgement = judge(self.plan, &history);
        now < recovery_deadline(self.plan, &history)
            && (judgement.fails_with(Anomaly::WrongRetainedValue)
                || judgement.fails_with(Anomaly::WrongResult))
    }

    /// Sends on what was refused. If the bridges are idle, returns how much the subscribers have got.
    async fn redrive_and_check_idle(&self) -> io::Result<usize> {
        for bridge in self.bridges.values() {
            let letters = bridge.api().redrive().await?;
            self.history.lock().dead_letters.extend(letters);
            bridge.api().try_deferred().await?;
        }
        for bridge in self.bridges.values() {
            bridge.check_idle().await?;
        }
        let history = self.history.lock();
        let servers = history.servers.values();
        Ok(servers
            .map(|server| server.receipts.len() + server.reference.iter().flatten().count())
            .sum())
    }
}

/// Whether the receiver of `flow` has a message that was published after `since`. A retained one
/// does not count, because its replay can pass a backlog.
fn has_arrived_since(history: &RunHistory, flow: &MessageFlow, since: Duration) -> bool {
    let published = &history.servers[&flow.from].published;
    history.servers[&flow.to]
        .receipts
        .iter()
        .rev()
        .take(5_000)
        .any(|receipt| {
            let sent = number_in(&receipt.payload).and_then(|number| published.get(number));
            sent.is_some_and(|sent| {
                sent.at > since
                    && !sent.retain
                    && receipt.topic.strip_prefix(flow.prefix) == Some(&sent.topic)
            })
        })
}
