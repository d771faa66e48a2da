//! The status of running routes: the state of each session and binding, and the conditions.

mod clock;
pub(crate) mod diagnosis;
mod events;
mod retired;
mod throughput;
mod timeline;
pub(crate) mod trend;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bridge_core::quantity::show_duration;
use bridge_core::{
    BindingKey, Clock, DeliveryStore, LinkState, Name, RaisedAlarm, SourceState, Store, StoreUsage,
    Timestamp, TopicFilter,
};
use bridge_trail::{MessageCounts, Trail};
use parking_lot::{Mutex, MutexGuard};
use prometheus::proto::MetricFamily;
use tracing::{error, info, warn};

use crate::delivery::lane::LaneStatus;
use crate::delivery::queues::BindingQueues;
use crate::intake::UNSETTLED_PARTS;
use crate::reconcile::restore;
use crate::route::covered_outage::covered_outage;
use crate::status::diagnosis::{BindingFacts, SourceFacts};
use crate::status::throughput::Throughput;
use crate::status::timeline::{TimelineEntry, TimelineRecorder};
use crate::status::trend::{BindingTrend, StallWatch};
use crate::telemetry::ages::ClockReading;
use crate::telemetry::condition::{Condition, ConditionChange, ConditionList, Severity, Symptom};
use crate::telemetry::events::EventHub;
use crate::telemetry::metrics::RuntimeMetrics;
use crate::topology::{DrainStage, SharedTopology, Topology};
use crate::{BindingSpec, StepCounts};

/// Reads the status of running routes. It may be kept while they change and stop.
#[derive(Clone)]
pub struct StatusReader {
    pub(crate) topology: SharedTopology,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) metrics: RuntimeMetrics,
    store: Arc<BindingQueues>,
    trail: Trail,
    events: EventHub,
    service: Arc<OnceLock<Box<dyn Fn() -> ServiceFacts + Send + Sync>>>,
    memory: Arc<Mutex<StatusMemory>>,
}

/// What the service knows, and the routes do not.
#[derive(Debug, Default)]
pub struct ServiceFacts {
    /// What is wrong with its parts.
    pub symptoms: Vec<Symptom>,
    /// The sessions that wait for the lease. They are not expected to be connected.
    pub standby: BTreeSet<Name>,
    /// The sessions that read and write on one connection.
    pub one_connection: BTreeSet<Name>,
    /// The budgets for memory and disk.
    pub budgets: Budgets,
    /// The store has not been opened yet, so its queues only look empty.
    pub is_store_unread: bool,
    /// Set if an operator has told this replica to leave its group.
    pub leave: Option<LeaveFacts>,
}

/// What the service knows of a replica that leaves its group. For the design see
/// `docs/dev/design-replicas.md#leaving-a-group`.
#[derive(Debug, Clone, Copy)]
pub struct LeaveFacts {
    /// Whether the routes are retired by now.
    pub has_begun: bool,
    /// Whether the other replicas have the same store.
    pub is_store_shared: bool,
}

/// The budgets of the bridge in bytes (I34).
#[derive(Debug, Clone, Copy, Default)]
pub struct Budgets {
    /// For memory.
    pub memory: Option<u64>,
    /// For the journal, the trail and the archive; `None` if the messages wait elsewhere.
    pub disk: Option<u64>,
    /// What these take.
    pub disk_used: Option<u64>,
}

/// The status of the bridge, for health checks and the API. The default describes a bridge without
/// sessions and bindings.
#[derive(Debug, Clone, Default)]
pub struct RuntimeStatus {
    /// What is wrong now, the most severe condition first.
    pub conditions: Vec<Condition>,
    /// The source sessions, without those that wait for the lease, or are drained and closed.
    pub sources: BTreeMap<Name, SourceState>,
    /// The topic filters of each route that the source refuses, each with the reason.
    pub refused: BTreeMap<Name, Vec<(TopicFilter, String)>>,
    /// The link of each destination session, without those that wait for the lease.
    pub sinks: BTreeMap<Name, LinkState>,
    /// Every binding, sorted by the name of its route.
    pub bindings: Vec<BindingStatus>,
    /// The queues that no binding of the configuration claims.
    pub orphans: BTreeMap<BindingKey, StoreUsage>,
    /// The retired bindings that cannot be removed yet, each with the reason.
    pub draining_bindings: BTreeMap<BindingKey, String>,
    /// The sources that may still have messages for routes that are retired or have moved.
    pub draining_sources: BTreeSet<Name>,
    /// What is left to do, if this replica leaves its group. The list is empty when it has left.
    pub leave: Option<Vec<String>>,
    /// Whether sessions wait for the lease.
    pub is_standby: bool,
    /// The budgets for memory and disk.
    pub budgets: Budgets,
    /// How far back the archive reaches; `None` without one.
    pub archive_begins: Option<Timestamp>,
    /// How long all destinations may be away at the present rate before a queue is full; `None` while
    /// no messages arrive.
    pub covered_outage: Option<Duration>,
}

/// The status of one binding.
#[derive(Debug, Clone)]
pub struct BindingStatus {
    /// The binding.
    pub key: BindingKey,
    /// `live`, `replaying`, `blocked`, `link_down`, `overloaded`, `recalling` or `paused`.
    pub state: &'static str,
    /// Whether the first message of its queue could not be published at the latest attempt (I12).
    pub blocked: bool,
    /// The messages that wait there, and their size.
    pub usage: StoreUsage,
    /// Messages that are being sent, or have not settled.
    pub open: u64,
    /// Messages that were given up and wait until they can be stored as dead letters.
    pub held_dead_letters: u64,
    /// Whether an operator has paused the binding. Messages that are being sent still settle.
    /// Nothing more is sent until the binding is resumed.
    pub paused: bool,
    /// When the latest message came from the source, since the start.
    pub last_received: Option<Timestamp>,
    /// How many messages have come out of the steps since the start. Those on which a step has failed count too.
    pub received: u64,
    /// What each step has done since the start, in the order of the steps.
    pub steps: Vec<StepCounts>,
}

/// What one check remembers for the next one.
#[derive(Debug, Default)]
struct StatusMemory {
    conditions: ConditionList,
    timeline: TimelineRecorder,
    trends: BTreeMap<BindingKey, BindingTrend>,
    /// For how long each destination has given no verdict.
    answers: BTreeMap<Name, StallWatch>,
    /// For how long QoS 2 exchanges have waited for the store.
    exchanges: StallWatch,
    /// The queues without a binding that the metrics have shown.
    unbound: BTreeSet<BindingKey>,
}

impl StatusMemory {
    /// Notes what the destinations have answered. Returns the limit of each backlog that has reached one.
    fn measure<'a>(
        &mut self,
        topology: &Topology,
        lanes: impl Iterator<Item = (&'a BindingSpec, &'a BindingKey, &'a LaneStatus)>,
        now: Duration,
    ) -> BTreeMap<BindingKey, String> {
        let mut sessions: BTreeMap<&Name, (u64, Throughput)> = BTreeMap::new();
        let mut backlogs = Vec::new();
        for (spec, key, lane) in lanes {
            let trend = self.trends.entry(key.clone()).or_default();
            let own = trend.throughput.update(lane, now);
            let (verdicts, sum) = sessions.entry(&spec.sink).or_default();
            *verdicts += lane.activity.verdicts;
            // The messages of a bundle share one place in the window.
            if spec.bundling().is_none() {
                sum.include(own);
            }
            backlogs.extend(lane.is_slow.then_some((spec, key, own)));
        }
        self.answers.retain(|sink, _| sessions.contains_key(sink));
        for (&sink, (verdicts, _)) in &sessions {
            let answers = self.answers.entry(sink.clone()).or_default();
            answers.update(true, *verdicts, now);
        }
        let limits = backlogs.into_iter().filter_map(|(spec, key, own)| {
            let (sink, (_, sum)) = (topology.sinks.get(&spec.sink)?, sessions.get(&spec.sink)?);
            Some((key.clone(), own.limit(spec, &**sink, *sum)?))
        });
        limits.collect()
    }
}

impl StatusReader {
    pub(crate) fn new(
        topology: SharedTopology,
        store: Arc<BindingQueues>,
        clock: Arc<dyn Clock>,
        metrics: RuntimeMetrics,
        trail: Trail,
    ) -> Self {
        Self {
            topology,
            clock,
            metrics,
            store,
            trail,
            events: EventHub::default(),
            service: Arc::default(),
            memory: Arc::default(),
        }
    }

    /// From now on, each check calls `facts`, which must not block. Only the first call counts.
    pub fn add_service(&self, facts: impl Fn() -> ServiceFacts + Send + Sync + 'static) {
        self.service.get_or_init(|| Box::new(facts));
    }

    /// Says how many bytes the tables of expressions have: see [`MemoryBudget::tables`](bridge_core::MemoryBudget::tables).
    pub fn set_table_bytes(&self, bytes: u64) {
        let tables = &self.store.memory.tables;
        tables.store(3 * bytes, std::sync::atomic::Ordering::Relaxed);
    }

    /// The sources of the bridge's own events. [`Self::check`] feeds them.
    pub const fn events(&self) -> &EventHub {
        &self.events
    }

    /// Whether a source is drained, and has disconnected on purpose.
    pub fn is_closed(&self, session: &Name) -> bool {
        self.topology.current().retirement.stage(session) == DrainStage::Closed
    }

    /// The alarms of steps that are raised now, each with its route. The newest one comes first.
    pub fn raised_alarms(&self) -> Vec<(Name, RaisedAlarm)> {
        let mut all = Vec::new();
        for (route, state) in &self.topology.current().states {
            let alarms = state.raised_alarms(route).into_iter();
            all.extend(alarms.map(|alarm| (route.name.clone(), alarm)));
        }
        all.sort_by(|(_, a), (_, b)| (b.since, &a.key).cmp(&(a.since, &b.key)));
        all
    }

    /// The current status.
    pub fn status(&self) -> RuntimeStatus {
        let service = self.service.get().map_or_default(|facts| facts());
        let mut memory = self.memory();
        let (topology, now) = (self.topology.current(), self.now());
        let mut status = sessions(&topology, &service.standby);
        (status.budgets, status.is_standby) = (service.budgets, !service.standby.is_empty());
        memory
            .trends
            .retain(|key, _| topology.bindings.contains_key(key));
        let mut symptoms = self.check_routes(&topology, &service, &mut memory, &mut status);
        let stored = self.store.bindings().into_iter();
        for name in stored.filter(|name| !topology.bindings.contains_key(name)) {
            let usage = self.store.usage(&name);
            symptoms.extend(diagnosis::orphaned_queue(
                &name,
                &self.store.queue_key(&name),
                &usage,
            ));
            status.orphans.insert(name, usage);
        }
        for (route, state) in &topology.states {
            symptoms.extend(diagnosis::step_state(route, state, now.monotonic));
        }
        let clock = self.clock.history();
        symptoms.extend(clock::symptoms(clock, &topology.routes));
        for route in &topology.routes {
            let steps = route
                .keys()
                .find_map(|key| topology.bindings.get(&key)?.steps());
            symptoms.extend(
                steps
                    .into_iter()
                    .flat_map(|it| it.route.device_faults.symptoms(route, now.monotonic, clock)),
            );
        }
        symptoms.extend(retired::check(&topology, &service, &mut status));
        symptoms.extend(topology.unrouted.symptoms());
        for (session, (source, _)) in &topology.sources {
            symptoms.extend(diagnosis::refused_requests(session, &**source));
        }
        symptoms.extend(restore::unrecognised_replays(&topology));
        symptoms.extend(restore::overflowed_fetches(&topology));
        symptoms.extend(topology.pairs.iter().filter_map(|pair| pair.symptom()));
        let retained = self.store.retained.usage();
        symptoms.extend(restore::retained_records_full(retained, now.wall));
        symptoms.push(diagnosis::trail(self.trail.problem(), self.trail.lost()));
        let archive = self.trail.archive();
        symptoms.push(diagnosis::archive(archive.problem(), archive.lost()));
        status.archive_begins = archive.begins();
        let of_service = service.symptoms.into_iter();
        let of_service =
            of_service.map(|one| diagnosis::with_bindings(one, topology.bindings.keys()));
        symptoms.splice(0..0, of_service);
        memory.conditions.note_standby(service.standby, now.wall);
        status.conditions = memory.conditions.update(symptoms, now);
        status
    }

    /// Adds the bindings to `status`, and returns the symptoms of all bindings and sources.
    fn check_routes(
        &self,
        topology: &Topology,
        service: &ServiceFacts,
        memory: &mut StatusMemory,
        status: &mut RuntimeStatus,
    ) -> Vec<Symptom> {
        let now = self.now();
        let sinks = topology.sinks.iter();
        let outages: BTreeMap<_, _> = sinks
            .filter_map(|(name, sink)| Some((name, sink.outage()?)))
            .collect();
        let throttles: BTreeMap<_, _> = (topology.sinks.iter())
            .filter_map(|(name, sink)| sink.throttled_by().map(|_| (name, sink.buffered())))
            .collect();
        let mut sources: BTreeMap<_, _> = (status.sources.iter())
            .map(|(name, state)| {
                let source = topology.sources.get(name);
                let facts = SourceFacts {
                    name,
                    state: *state,
                    outage: source.and_then(|(source, _)| source.connection().outage()),
                    routes: Vec::new(),
                    holds: Vec::new(),
                    silences: Vec::new(),
                };
                (name, facts)
            })
            .collect();
        for route in &topology.routes {
            if let Some(source) = sources.get_mut(&route.source) {
                let refused = status.refused.get(&route.name);
                source
                    .routes
                    .push((route, refused.map_or(&[][..], Vec::as_slice)));
            }
        }
        let bindings: Vec<_> = topology
            .in_order()
            .map(|(route, spec, binding)| {
                (
                    route,
                    spec,
                    binding.key(),
                    binding.usage(),
                    binding.status(),
                )
            })
            .collect();
        let queued_bytes: u64 = bindings
            .iter()
            .map(|(.., usage, _)| usage.queue.bytes)
            .sum();
        status.covered_outage =
            covered_outage(bindings.iter().map(|(_, spec, key, usage, lane)| {
                let trend = memory.trends.entry(key.clone()).or_default();
                (&spec.queue, usage, trend.arrival_rate(lane, now.monotonic))
            }));
        let saves = self.store.exchanges.progress();
        (memory.exchanges).update(saves.is_awaited, saves.writes, now.monotonic);
        let mut symptoms = Vec::new();
        let lanes = bindings
            .iter()
            .map(|(_, spec, key, _, lane)| (*spec, key, lane));
        let mut limits = memory.measure(topology, lanes, now.monotonic);
        for (route, spec, key, usage, lane) in bindings {
            let source = sources.get_mut(&route.source);
            let trend = memory.trends.entry(key.clone()).or_default();
            let reads = source.is_some() && route.feeds(spec);
            // With a rate limit, the buffered messages and one more wait in the sink. If more are in flight, the
            // destination has not answered some of them. Bundles go to the sink one at a time.
            let buffered = throttles.get(&spec.sink);
            let awaits_turn =
                buffered.is_some_and(|it| spec.bundling().is_some() || lane.in_flight <= it + 1);
            trend.update(&lane, usage.queue, reads, awaits_turn, now.monotonic);
            let link = status.sinks.get(&spec.sink);
            let facts = BindingFacts {
                key: &key,
                route,
                spec,
                lane: &lane,
                usage: &usage,
                dead_letter_reasons: match usage.dead_letters.entries {
                    0 => Vec::new(),
                    _ => self.store.dead_letter_reasons(&key),
                },
                trend,
                link: link.map(|link| (*link, outages.get(&spec.sink))),
                is_throttled: buffered.is_some(),
                limit: limits.remove(&key),
                transfer_time: (topology.sinks.get(&spec.sink))
                    .map_or(Duration::ZERO, |sink| sink.transfer_time()),
                is_sent_here: self.store.queue_ownership().sends(&key),
                session_silent_for: memory
                    .answers
                    .get(&spec.sink)
                    .map_or(Duration::ZERO, |answers| answers.lasts(now.monotonic)),
                may_send: self.store.queue_ownership().may_send(&key),
                exchanges: (
                    memory.exchanges.lasts(now.monotonic),
                    saves.failure.as_ref(),
                ),
                queued_bytes,
                now,
            };
            let own = facts.symptoms();
            if let Some(source) = source {
                source.holds.extend(facts.holds_source(&own));
                source.silences.extend(facts.silence());
            }
            symptoms.extend(own);
            status.bindings.push(BindingStatus {
                key: key.clone(),
                state: lane.phase.as_str(),
                blocked: link.is_some() && lane.is_blocked(&usage),
                usage,
                open: lane.open,
                held_dead_letters: lane.held_dead_letters,
                paused: lane.paused.is_some(),
                last_received: lane.activity.last_received,
                received: (topology.bindings.get(&key))
                    .map_or(0, |it| it.config().metrics.received.get()),
                steps: lane.steps.clone(),
            });
        }
        symptoms.extend(sources.into_values().flat_map(SourceFacts::symptoms));
        for session in &service.one_connection {
            diagnosis::join_outages(&mut symptoms, session);
        }
        symptoms
    }

    /// Like [`Self::status`], and logs the conditions that have begun or ended, and makes events. Call it once a second:
    /// only several checks show that messages do not move.
    pub fn check(&self) -> RuntimeStatus {
        let status = self.status();
        let changes = self.memory().conditions.take_changes(self.now());
        changes.iter().for_each(log);
        self.record_timeline(false);
        let sources = self.events.sources();
        let is_events = |name: &Name| sources.iter().any(|source| source.session() == name);
        for source in &sources {
            let conditions = self.memory().conditions.logged();
            events::feed(
                source,
                &is_events,
                &self.topology.current(),
                &status,
                conditions,
                &|| self.raised_alarms(),
            );
        }
        status
    }

    /// Records the end of all conditions, and the counts of the last minute. Call it after the routes have stopped.
    pub fn end(&self) {
        self.record_timeline(true);
    }

    fn record_timeline(&self, is_last: bool) {
        let (topology, now, clock) = (self.topology.current(), self.now(), self.clock.history());
        let mut memory = self.memory();
        // The key of the queue stays the same when a binding is renamed.
        let counts = topology.in_order().map(|(_, spec, binding)| {
            let counts = counts_of(&binding.status(), &binding.usage());
            (spec.queue_key.clone(), counts)
        });
        let open = (!is_last).then(|| memory.conditions.open());
        let timeline = &mut memory.timeline;
        let mut records = timeline.note_conditions(open.unwrap_or_default(), now, clock);
        records.extend(timeline.note_counts(counts.collect(), now.wall, clock));
        records.extend(is_last.then(|| timeline.end_minute()).flatten());
        for record in records {
            match record {
                TimelineEntry::Incident(id, incident) => self.trail.record_incident(id, incident),
                TimelineEntry::Minute(at, counts) => self.trail.record_minute(at, counts),
            }
        }
    }

    /// Counts messages that bindings have got from other replicas, minus those that other replicas
    /// have taken.
    pub fn carry_over(&self, messages: &BTreeMap<BindingKey, i64>) {
        let (topology, names) = (self.topology.current(), self.topology.names.current());
        for (key, more) in messages {
            if let Some(binding) = names
                .owner(key)
                .and_then(|name| topology.bindings.get(name))
            {
                binding.config().metrics.add_carried_over(*more);
            }
        }
    }

    /// Updates the gauges. Call this before the metrics are read. `on_standby` says whether a
    /// session waits for its lease: then its queues are not blocked.
    pub fn refresh_metrics(&self, on_standby: &dyn Fn(&Name) -> bool) {
        let mut memory = self.memory();
        let (topology, now) = (self.topology.current(), self.clock.wall());
        for binding in topology.bindings.values() {
            binding.refresh_metrics(now, on_standby);
        }
        memory.unbound.extend(self.store.bindings());
        memory
            .unbound
            .retain(|key| !topology.bindings.contains_key(key));
        // A queue that has become empty keeps its metrics, because they count what was purged.
        let unbound = memory.unbound.iter().map(|key| {
            // For the former name of a renamed queue, the store returns the usage of that queue.
            // Report zero, or the messages would be counted under both names.
            let is_own = self.store.name_of(&self.store.queue_key(key)) == *key;
            let usage = is_own.then(|| self.store.usage(key));
            (key, usage.unwrap_or_default())
        });
        self.metrics.set_unbound(unbound, now);
        self.metrics.set_step_state(self.store.memory.steps.keys());
        let comparing: BTreeSet<_> = topology
            .pairs
            .iter()
            .flat_map(|it| it.comparing())
            .collect();
        for (session, (_, unsettled)) in &topology.sources {
            self.metrics
                .set_comparing(session, comparing.contains(session));
            let held =
                u64::from(UNSETTLED_PARTS).saturating_sub(unsettled.available_permits() as u64);
            let bytes = (held * self.store.memory.unsettled()).div_ceil(UNSETTLED_PARTS.into());
            self.metrics.set_unsettled(session, bytes);
        }
    }

    /// The counters of the messages that have reached each binding and left it, and those of its steps.
    /// With many routes, all metrics would cost twenty times as much.
    pub fn message_counters(&self) -> Vec<MetricFamily> {
        self.metrics.message_counters()
    }

    /// Lets the metrics show a queue without a binding, even if it is empty when they are read
    /// next.
    pub fn show_unbound(&self, key: &BindingKey) {
        self.memory().unbound.insert(key.clone());
    }

    /// Lets the status and the gauges wait until the result is dropped. In the middle of a change,
    /// they would see a renamed queue as orphaned, and set gauges under a name that is gone.
    pub(crate) fn suspend(&self) -> impl Drop {
        self.memory.lock()
    }

    fn memory(&self) -> MutexGuard<'_, StatusMemory> {
        self.memory.lock()
    }

    fn now(&self) -> ClockReading {
        ClockReading::of(&*self.clock)
    }
}

impl fmt::Debug for StatusReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StatusReader").finish_non_exhaustive()
    }
}

/// The status with only the sessions that should be connected.
fn sessions(topology: &Topology, standby: &BTreeSet<Name>) -> RuntimeStatus {
    let sources = topology.sources.iter().filter(|(name, _)| {
        !standby.contains(*name) && topology.retirement.stage(name) != DrainStage::Closed
    });
    let sinks = topology
        .sinks
        .iter()
        .filter(|(name, _)| !standby.contains(*name));
    let by_source: BTreeMap<_, _> = sources
        .clone()
        .map(|(name, (source, _))| (name, source.connection().refused()))
        .collect();
    // One filter of the subscription may cover narrower filters of several routes.
    let refused = topology.routes.iter().filter_map(|route| {
        let refused = by_source.get(&route.source)?;
        let filters = route.subscriptions.iter().map(|asked| &asked.filter);
        let of_this = filters.filter_map(|filter| {
            let (_, reason) = refused.iter().find(|(refused, _)| {
                refused.share_group() == filter.share_group() && refused.covers(filter)
            })?;
            Some((filter.clone(), reason.clone()))
        });
        let of_this: Vec<_> = of_this.collect();
        (!of_this.is_empty()).then(|| (route.name.clone(), of_this))
    });
    RuntimeStatus {
        refused: refused.collect(),
        sources: sources
            .map(|(name, (source, _))| (name.clone(), source.state()))
            .collect(),
        sinks: sinks
            .map(|(name, sink)| (name.clone(), sink.link()))
            .collect(),
        ..RuntimeStatus::default()
    }
}

/// What a binding has done since its start, and what waits there now.
fn counts_of(lane: &LaneStatus, usage: &StoreUsage) -> MessageCounts {
    MessageCounts {
        received: lane.activity.incoming,
        filtered: lane.activity.filtered,
        delivered: lane.activity.delivered,
        dropped: lane.activity.dropped,
        dead_lettered: lane.activity.dead_lettered,
        queued: usage.queue.entries,
        deferred: usage.deferred.entries,
        dead_letters: usage.dead_letters.entries,
    }
}

fn log(change: &ConditionChange) {
    match change {
        ConditionChange::Began(condition) => {
            let condition = condition.without_quotations();
            macro_rules! began {
                ($level:ident) => {
                    $level!(
                        event = "condition_began",
                        condition = condition.kind.as_str(),
                        severity = condition.severity.as_str(),
                        bindings = condition.bindings.len(),
                        remedy = condition.kind.remedy(),
                        runbook = condition.kind.runbook(),
                        "{condition}"
                    )
                };
            }
            match condition.severity {
                Severity::Critical => began!(error),
                Severity::Warning => began!(warn),
                Severity::Info => began!(info),
            }
        }
        ConditionChange::Ended(condition, lasted) => info!(
            event = "condition_ended",
            condition = condition.kind.as_str(),
            lasted = show_duration(Duration::from_secs(lasted.as_secs())),
            "this has ended: {}",
            condition.summary
        ),
    }
}
