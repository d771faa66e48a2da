//! One run of a trial: a publisher, a forwarder and a receiver, below a topic of their own.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_testkit::{Proxy, RawClient, RawPublish};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::interop::broker::TestedBroker;
use crate::interop::forwarder::{ForwarderEnd, PlainRelay, TrialBridge};

/// How long something may take that has to happen. The bridge gives up a silent connection after 22 s.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(45);
/// A missing message counts as lost if nothing has arrived for this long, and later ones have passed.
pub(crate) const QUIET: Duration = Duration::from_secs(8);
pub(crate) const POLL: Duration = Duration::from_millis(100);
const NOTHING_CROSSES: &str = "no further message crosses";
const LOST: &str = "does not arrive";

/// What a run has found.
#[derive(Debug, Default)]
pub(crate) struct Observations {
    /// How many messages with each label had each problem.
    pub(crate) problems: BTreeMap<(String, String), usize>,
    /// What the broker cannot do, if plain clients have shown it.
    pub(crate) limit: Option<String>,
    /// How the broker behaves, if the trial passes.
    pub(crate) note: Option<String>,
    pub(crate) log: String,
}

/// Where the tested broker stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    Source,
    Destination,
}

pub(crate) struct TrialRun<'a> {
    pub(crate) tested: &'a TestedBroker,
    pub(crate) from: &'a TestedBroker,
    pub(crate) to: &'a TestedBroker,
    pub(crate) role: Role,
    /// The line from the forwarder to the tested broker.
    pub(crate) line: Proxy,
    /// The QoS of the subscriptions.
    pub(crate) qos: u8,
    /// The setting of the destination's session.
    pub(crate) restore_retained: bool,
    pub(crate) observations: Observations,
    /// The executable. Without it, a plain relay carries the messages.
    program: Option<&'a Path>,
    bridge: Option<TrialBridge>,
    relay: Option<(PlainRelay, JoinSet<()>)>,
    number: usize,
    /// How many messages and probes have been made.
    count: usize,
    clients: Cell<usize>,
    receivers: JoinSet<()>,
    received: Arc<Mutex<Vec<RawPublish>>>,
    /// The topics that have got a retained message.
    retained: BTreeSet<String>,
}

impl Observations {
    /// Whether `control` has each problem about as often, or has lost these messages.
    pub(crate) fn is_no_worse_than(&self, control: &Self) -> bool {
        self.problems.iter().all(|((label, problem), count)| {
            let in_control =
                |problem: &str| control.problems.get(&(label.clone(), problem.to_owned()));
            in_control(problem)
                .or(in_control(LOST))
                .is_some_and(|other| *count <= other + other.div_ceil(10))
        })
    }

    pub(crate) fn summary(&self) -> String {
        let problems = self
            .problems
            .keys()
            .map(|(label, problem)| format!("{label} {problem}"));
        problems.collect::<Vec<_>>().join(", ")
    }
}

impl<'a> TrialRun<'a> {
    pub(crate) async fn new(
        program: Option<&'a Path>,
        (tested, other): (&'a TestedBroker, &'a TestedBroker),
        role: Role,
        number: usize,
    ) -> Self {
        let (from, to) = match role {
            Role::Source => (tested, other),
            Role::Destination => (other, tested),
        };
        Self {
            tested,
            from,
            to,
            role,
            line: Proxy::start(tested.port).await,
            qos: 1,
            restore_retained: true,
            observations: Observations::default(),
            program,
            bridge: None,
            relay: None,
            number,
            count: 0,
            clients: Cell::new(0),
            receivers: JoinSet::new(),
            received: Arc::default(),
            retained: BTreeSet::new(),
        }
    }

    /// A topic of this run.
    pub(crate) fn topic(&self, rest: &str) -> String {
        format!(
            "{}/{}/{}/{rest}",
            self.tested.prefix, self.tested.run, self.number
        )
    }

    /// The name of a new client. So none takes over an earlier one that is still disconnecting.
    pub(crate) fn client(&self, letter: &str) -> String {
        let serial = self.clients.replace(self.clients.get() + 1);
        format!("{}{letter}{serial}", self.number)
    }

    pub(crate) fn forwarder_client(&self) -> String {
        format!("{}c", self.number)
    }

    /// A message that no other one equals. Reports call it `label`.
    pub(crate) fn message(&mut self, label: &str, rest: &str) -> RawPublish {
        self.count += 1;
        RawPublish::new(self.topic(rest), format!("{label}#{}#", self.count))
    }

    pub(crate) fn messages(&mut self, label: &str, count: usize) -> Vec<RawPublish> {
        (0..count)
            .map(|n| self.message(label, &format!("data/{}", n % 5)))
            .collect()
    }

    pub(crate) fn problem(&mut self, label: &str, problem: impl Into<String>) {
        let key = (label.to_owned(), problem.into());
        *self.observations.problems.entry(key).or_default() += 1;
    }

    /// The bridge of a trial that has no control run.
    pub(crate) fn bridge(&self) -> &TrialBridge {
        self.bridge.as_ref().expect("a bridge")
    }

    /// Starts the forwarder for all topics of the run.
    pub(crate) async fn start(&mut self) -> io::Result<()> {
        self.start_with(&[self.topic("#")], |_| ()).await
    }

    /// Starts the receiver and the forwarder, and waits until messages cross. `edit` changes the routes
    /// of the bridge, of which `main` has the `filters`.
    pub(crate) async fn start_with(
        &mut self,
        filters: &[String],
        edit: impl FnOnce(&mut Value),
    ) -> io::Result<()> {
        self.receive_at(self.to, "r").await?;
        let end = |broker: &'a TestedBroker| ForwarderEnd {
            broker,
            port: if std::ptr::eq(broker, self.tested) {
                self.line.port()
            } else {
                broker.port
            },
        };
        let (ends, client) = ([end(self.from), end(self.to)], self.forwarder_client());
        if let Some(program) = self.program {
            let mut routes = json!({ "main": {
                "from": { "session": "from", "topics": filters, "qos": self.qos },
                "bindings": { "out": { "session": "to", "qos": "keep" } },
            } });
            edit(&mut routes);
            self.bridge = Some(TrialBridge::start(
                program,
                ends,
                &client,
                &routes,
                self.restore_retained,
            ));
        } else {
            let relay = PlainRelay::new(ends, &client, filters, self.qos);
            let task = relay.spawn();
            self.relay = Some((relay, task));
        }
        self.barrier().await
    }

    /// Records all messages of the run at `broker`.
    pub(crate) async fn receive_at(&mut self, broker: &TestedBroker, name: &str) -> io::Result<()> {
        let mut client = broker.connect(&self.client(name)).await?;
        client.subscribe(&[(&self.topic("#"), self.qos)]).await?;
        let received = Arc::clone(&self.received);
        self.receivers.spawn(async move {
            while let Ok(messages) = client.recv_batch().await {
                received.lock().unwrap().extend(messages);
            }
        });
        Ok(())
    }

    pub(crate) async fn stop_receivers(&mut self) {
        self.receivers.shutdown().await;
    }

    /// Kills the forwarder.
    pub(crate) async fn kill(&mut self) {
        if let Some(bridge) = &mut self.bridge {
            bridge.process.kill().await;
        }
        if let Some((_, task)) = &mut self.relay {
            task.shutdown().await;
        }
    }

    pub(crate) fn restart(&mut self) {
        if let Some(bridge) = &mut self.bridge {
            bridge.process.relaunch();
        }
        if let Some((relay, task)) = &mut self.relay {
            *task = relay.spawn();
        }
    }

    pub(crate) async fn publish(&mut self, messages: &[RawPublish]) -> io::Result<()> {
        self.publish_at(self.from, messages).await
    }

    /// Publishes each message once. A message that the broker refuses is lost.
    pub(crate) async fn publish_at(
        &mut self,
        broker: &TestedBroker,
        mut messages: &[RawPublish],
    ) -> io::Result<()> {
        let values = messages.iter().filter(|message| message.retain);
        self.retained
            .extend(values.map(|message| message.topic.clone()));
        // One at a time, a close costs only the message that has caused it.
        let window = if messages.len() > 20 { 20 } else { 1 };
        let mut connection: Option<RawClient> = None;
        while let Some((now, later)) = messages.split_at_checked(window.min(messages.len()).max(1))
        {
            let mut client = match connection.take() {
                Some(client) => client,
                None => broker.connect(&self.client("p")).await?,
            };
            let report = timeout(QUIET, client.publish_all(now.iter().cloned(), window)).await;
            connection = report
                .is_ok_and(|report| report.lost.is_none())
                .then_some(client);
            messages = later;
        }
        match connection {
            Some(client) => client.disconnect().await,
            None => Ok(()),
        }
    }

    /// Waits until a new message has crossed. Earlier ones of its QoS have usually crossed then.
    pub(crate) async fn barrier(&mut self) -> io::Result<()> {
        let (began, mut probes) = (Instant::now(), Vec::new());
        let mut client = self.from.connect(&self.client("b")).await?;
        while probes.iter().all(|probe| self.copies(probe).is_empty()) {
            let has_ended = self
                .bridge
                .as_mut()
                .is_some_and(|it| it.process.try_wait().is_some());
            if has_ended {
                return Err(io::Error::other("the bridge has ended"));
            }
            if began.elapsed() > TIMEOUT {
                return Err(io::Error::other(NOTHING_CROSSES));
            }
            let probe = self.message("probe", "probe");
            client.publish(probe.clone()).await?;
            probes.push(probe);
            sleep(POLL + began.elapsed() / 10).await;
        }
        client.disconnect().await
    }

    /// Each arrival of `sent`, with its place among all arrivals.
    pub(crate) fn copies(&self, sent: &RawPublish) -> Vec<(usize, RawPublish)> {
        let received = self.received.lock().unwrap();
        let copies = received
            .iter()
            .enumerate()
            .filter(|(_, got)| name(got) == name(sent));
        copies.map(|(place, got)| (place, got.clone())).collect()
    }

    /// Waits for the messages, and records each one that does not arrive.
    pub(crate) async fn expect_at_least_once(&mut self, messages: &[RawPublish]) -> io::Result<()> {
        self.barrier().await?;
        let (mut missing, mut progress) = (messages.to_vec(), Instant::now());
        while !missing.is_empty() && progress.elapsed() < QUIET {
            let before = missing.len();
            missing.retain(|sent| self.copies(sent).is_empty());
            if missing.len() < before {
                progress = Instant::now();
            }
            sleep(POLL).await;
        }
        for sent in &missing {
            self.problem(&label(sent), LOST);
        }
        Ok(())
    }

    /// The same, and each message has to arrive once, unchanged, and in the order of its topic.
    pub(crate) async fn expect(&mut self, messages: &[RawPublish]) -> io::Result<()> {
        self.expect_at_least_once(messages).await?;
        self.barrier().await?;
        let (root, mut newest) = (self.topic(""), BTreeMap::new());
        for sent in messages {
            let copies = self.copies(sent);
            let Some((place, got)) = copies.first() else {
                continue;
            };
            let problem = match () {
                () if got.topic != sent.topic => {
                    format!("arrives as `{}`", got.topic.trim_start_matches(&root))
                }
                () if got.payload != sent.payload => "has another payload".to_owned(),
                () if got.qos != sent.qos => format!("arrives with QoS {}", got.qos),
                // After a lost connection, the guarantees allow a duplicate.
                () if copies.len() > 1 && self.line.connections() == 1 => {
                    "arrives twice".to_owned()
                }
                () if newest.insert(&sent.topic, *place) > Some(*place) => {
                    "arrives out of order".to_owned()
                }
                () => continue,
            };
            self.problem(&label(sent), problem);
        }
        Ok(())
    }

    /// The value that the destination retains for a topic. One that `is_expected` may take longer.
    pub(crate) async fn retained_value(
        &mut self,
        topic: &str,
        is_expected: bool,
    ) -> io::Result<Option<RawPublish>> {
        let mut client = self.to.connect(&self.client("v")).await?;
        client.subscribe(&[(topic, 1)]).await?;
        let value = client
            .recv(if is_expected { QUIET } else { QUIET / 8 })
            .await
            .ok();
        client.disconnect().await?;
        Ok(value.filter(|value| value.retain))
    }

    /// Ends the run, and removes its session and its retained messages from the tested broker.
    pub(crate) async fn finish(mut self, result: io::Result<()>) -> Observations {
        if let Err(error) = result {
            self.problem("the trial", format!("ends early: {error}"));
        }
        if let Some(bridge) = self.bridge.take() {
            self.observations.log = bridge.process.stderr();
        }
        self.relay = None;
        let topics = std::mem::take(&mut self.retained).into_iter();
        let cleared: Vec<_> = topics
            .map(|topic| RawPublish::new(topic, "").retained())
            .collect();
        let cleanup = async {
            self.publish_at(self.tested, &cleared).await?;
            let clean_start = self.tested.connect(&self.forwarder_client()).await?;
            clean_start.disconnect().await
        };
        if let Err(error) = cleanup.await {
            eprintln!("cannot clean up below {}: {error}", self.topic("#"));
        }
        self.observations
    }
}

/// The start of the payload, which tells the message from all others.
fn name(message: &RawPublish) -> &[u8] {
    let mut marks = message
        .payload
        .iter()
        .enumerate()
        .filter(|(_, byte)| **byte == b'#');
    let end = marks.nth(1).map_or(0, |(at, _)| at);
    message.payload.get(..end).unwrap_or_default()
}

pub(crate) fn label(message: &RawPublish) -> String {
    let label = name(message).split(|byte| *byte == b'#').next();
    String::from_utf8_lossy(label.unwrap_or_default()).into_owned()
}
