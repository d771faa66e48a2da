//! A server that takes batches and parallel requests, as an HTTP server or a database does. The bridge
//! sends to it with the real sink of the transport kit.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bridge_core::{Answer, BoxFuture, Name, Outgoing, Reason, Refusal, Topic};
use bridge_testkit::SeededRng;
use bridge_transport_kit::{
    Address, BatchParts, BatchSession, BatchSlot, Batching, Description, LinkFault, Sender,
    Session, SessionSettings, Transport, UrlScheme,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use crate::broker::number_of;
use crate::network::Uplink;
use crate::plan::{ServerFault, ServerSetup};
use crate::trace::Trace;

/// The simulated server.
#[derive(Debug)]
pub struct SimServer {
    setup: ServerSetup,
    trace: Arc<Trace>,
    state: Mutex<ServerState>,
}

#[derive(Debug)]
struct ServerState {
    chance: SeededRng,
    faults: Vec<ServerFault>,
    /// The keys of each open request, with its process and its binding.
    open: Vec<(u32, Name, BTreeSet<Topic>)>,
    /// The messages on which it has failed by chance. It does that once for each.
    unlucky: BTreeSet<(Name, u64)>,
    record: ServerRecord,
}

/// What the server has seen.
#[derive(Debug, Clone, Default)]
pub struct ServerRecord {
    /// The stored messages, in their order.
    pub stored: Vec<StoredRow>,
    /// The requests that the bridge must not send.
    pub violations: Vec<String>,
}

/// A message that the server has stored.
#[derive(Debug, Clone)]
pub struct StoredRow {
    /// The name of its binding.
    pub binding: Name,
    /// Its key.
    pub key: Topic,
    /// Its number.
    pub number: u64,
    /// When it was stored.
    pub at: Instant,
    /// Whether the answer said so.
    pub is_confirmed: bool,
}

/// Removes a request from the open ones, also if the bridge abandons it.
struct OpenRequest<'a>(&'a SimServer, (u32, Name, BTreeSet<Topic>));

impl Drop for OpenRequest<'_> {
    fn drop(&mut self) {
        self.0.state().open.retain(|open| *open != self.1);
    }
}

impl SimServer {
    /// A server without faults.
    pub fn new(setup: ServerSetup, trace: Arc<Trace>, seed: u64) -> Self {
        let state = Mutex::new(ServerState {
            chance: SeededRng::new(seed),
            faults: Vec::new(),
            open: Vec::new(),
            unlucky: BTreeSet::new(),
            record: ServerRecord::default(),
        });
        Self {
            setup,
            trace,
            state,
        }
    }

    fn state(&self) -> MutexGuard<'_, ServerState> {
        self.state.lock().unwrap()
    }

    /// What the server has seen so far.
    pub fn record(&self) -> ServerRecord {
        self.state().record.clone()
    }

    /// Begins or ends a fault.
    pub fn set_fault(&self, fault: ServerFault, begins: bool) {
        let faults = &mut self.state().faults;
        if begins {
            faults.push(fault);
        } else if let Some(index) = faults.iter().position(|other| *other == fault) {
            faults.remove(index);
        }
    }

    /// A session of the process that has `uplink`. A reload reconnects it if `timeout` differs.
    pub fn session(
        self: &Arc<Self>,
        name: &Name,
        uplink: &Arc<Uplink>,
        timeout: Duration,
    ) -> Arc<dyn Session> {
        let transport = &TRANSPORTS[usize::from(self.setup.is_parallel)];
        let (host, port) = ("server".to_owned(), 80);
        let line = Some(ServerLine(self.clone(), uplink.clone()));
        let mut settings = SessionSettings::new(
            name.clone(),
            &transport.0.schemes[0],
            Address { host, port },
            ServerOptions { line },
        );
        settings.answer_timeout = timeout;
        Arc::new(BatchSession {
            transport,
            settings: Arc::new(settings),
        })
    }

    async fn request(&self, uplink: &Uplink, messages: &[&Outgoing]) -> Result<Answer, LinkFault> {
        let binding = &messages[0].dispatch.as_ref().unwrap().binding.binding;
        let keys: BTreeSet<_> = messages.iter().map(|one| one.key().clone()).collect();
        let numbers: Vec<_> = messages
            .iter()
            .map(|one| number_of(&one.message.payload).unwrap())
            .collect();
        let (half, is_full) = {
            let state = &mut *self.state();
            let mut ours = state
                .open
                .iter()
                .filter(|open| (open.0, &open.1) == (uplink.life, binding));
            let overlaps = ours.any(|open| !open.2.is_disjoint(&keys));
            let most = match self.setup.batch {
                Some(batch) => batch.max_messages.into(),
                None if self.setup.is_parallel => 1,
                None => 1_000,
            };
            if overlaps || numbers.len() > most {
                let violation = format!(
                    "{numbers:?} of {binding} are too many, or their key has an open request"
                );
                state.record.violations.push(violation);
            }
            state
                .open
                .push((uplink.life, binding.clone(), keys.clone()));
            let quarter = self.setup.latency / 4;
            let extra = quarter * u32::try_from(state.chance.below(101)).unwrap() / 100;
            (quarter + extra, state.open.len() > self.setup.capacity)
        };
        let open = OpenRequest(self, (uplink.life, binding.clone(), keys));
        sleep(half).await;
        let answer = (!uplink.is_dead()).then(|| self.answer(binding, messages, &numbers, is_full));
        self.trace
            .note("server", format_args!("{binding} {numbers:?}: {answer:?}"));
        sleep(half).await;
        drop(open);
        match answer.filter(|_| !uplink.is_dead()) {
            Some(answer) => answer,
            None => std::future::pending().await,
        }
    }

    fn answer(
        &self,
        binding: &Name,
        messages: &[&Outgoing],
        numbers: &[u64],
        is_full: bool,
    ) -> Result<Answer, LinkFault> {
        let state = &mut *self.state();
        let failed = Answer::Failed {
            reason: Reason::DestinationFailed,
            detail: None,
        };
        let has = |kind: &str| {
            messages
                .iter()
                .any(|one| one.message.payload.ends_with(kind.as_bytes()))
        };
        let missing = Answer::Refused(Refusal::NotFound, "404".to_owned());
        let overloaded = |seconds: Option<u64>| Answer::Overloaded {
            detail: "429".to_owned(),
            retry_after: seconds.map(Duration::from_secs),
        };
        let mut answer = Answer::Accepted;
        for fault in &state.faults {
            return Ok(match *fault {
                ServerFault::Away => return Err(LinkFault::unavailable("away")),
                ServerFault::Login => Answer::Unavailable("401".to_owned()),
                ServerFault::Missing => missing,
                ServerFault::OneMissing
                    if messages.iter().any(|one| one.key().as_str() == "t/0") =>
                {
                    missing
                }
                ServerFault::Failing => failed,
                ServerFault::Overloaded(seconds) => overloaded(seconds),
                ServerFault::Flaky { stores }
                    if state.chance.below(10) == 0
                        && state.unlucky.insert((binding.clone(), numbers[0])) =>
                {
                    if stores {
                        answer = failed.clone();
                        continue;
                    }
                    failed
                }
                ServerFault::OneMissing | ServerFault::Flaky { .. } => continue,
            });
        }
        if is_full {
            return Ok(overloaded(None));
        } else if has("rejected") {
            return Ok(Answer::Refused(Refusal::Rejected, "400".to_owned()));
        } else if has("failing") {
            return Ok(failed);
        }
        for (one, number) in messages.iter().zip(numbers) {
            state.record.stored.push(StoredRow {
                binding: binding.clone(),
                key: one.key().clone(),
                number: *number,
                at: Instant::now(),
                is_confirmed: matches!(answer, Answer::Accepted),
            });
        }
        Ok(answer)
    }
}

// === the transport ===

#[derive(Debug)]
struct ServerTransport(Description);

static TRANSPORTS: [ServerTransport; 2] =
    [transport(Batching::Ordered), transport(Batching::Parallel)];

const fn transport(batching: Batching) -> ServerTransport {
    ServerTransport(Description {
        name: "simulated server",
        schemes: &[UrlScheme {
            name: "server",
            port: 80,
            encrypted: false,
        }],
        several_urls: false,
        proxy: false,
        target: "path",
        batching,
    })
}

/// No file describes these sessions and bindings.
#[derive(Debug, PartialEq, Deserialize, Serialize, JsonSchema)]
struct ServerOptions {
    #[serde(skip)]
    line: Option<ServerLine>,
}

/// The way from one process to the server.
#[derive(Debug, Clone)]
struct ServerLine(Arc<SimServer>, Arc<Uplink>);

impl PartialEq for ServerLine {
    fn eq(&self, other: &Self) -> bool {
        self.1.life == other.1.life
    }
}

impl Transport for ServerTransport {
    type Options = ServerOptions;
    type Binding = ServerOptions;

    fn description(&self) -> &'static Description {
        &TRANSPORTS[usize::from(self.0.batching == Batching::Parallel)].0
    }

    fn connect(
        &self,
        settings: Arc<SessionSettings<ServerOptions>>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async move {
            let line = settings.options.line.clone().unwrap();
            if line.0.state().faults.contains(&ServerFault::Away) {
                return Err(LinkFault::unavailable("away"));
            }
            Ok(Box::new(line) as _)
        })
    }
}

impl Sender for ServerLine {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async move {
            let mut parts = BatchParts::new(batch);
            while let Some(part) = parts.next_part() {
                let answer = self.0.request(&self.1, &part).await?;
                parts.answer(answer);
            }
            Ok(())
        })
    }
}
