//! Keeps the retained messages of the two brokers of two-way routes equal (I44). For the design see
//! `docs/dev/design-mqtt.md#comparing`.

mod compare;
mod observer;
mod triggers;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bridge_core::secrets::quote;
use bridge_core::{
    BindingKey, Clock, Name, RetainedKey, RetainedRecords, Sink, Source, Topic, TopicFilter,
    TwoWayObserver,
};
use bridge_retained::{BySide, Comparison, ComparisonReason, ComparisonSchedule, PairSide};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};

use self::observer::SideObserver;
use crate::delivery::binding::RunningBinding;
use crate::route::two_way::{CrossingRoutes, leads_to_partner};
use crate::{BindingSpec, ConditionType, ReplayPolicy, RouteSpec, Symptom};

/// A condition names so many topics.
const NAMES_IN_CONDITION: usize = 5;
/// So many names are kept, so that others can follow when these topics are repaired.
const MAX_NAMES: usize = 1_000;
/// The deferred repairs of so many earlier comparisons may still be published.
const MAX_EARLIER: usize = 2;

/// Two sessions with two-way routes between them.
#[derive(Debug)]
pub(crate) struct BrokerPair {
    brokers: BySide<PairedBroker>,
    ordered_by: Option<PairSide>,
    records: Arc<RetainedRecords>,
    clock: Arc<dyn Clock>,
    state: Mutex<PairState>,
    /// Notified when a session has changed `state`.
    changed: Notify,
    /// All pairs share it, and hold it for their fetches. Two pairs may have one session, whose replays do not say
    /// which pair has asked for them.
    fetch_turn: Arc<tokio::sync::Mutex<()>>,
}

/// One session of a pair, with the way from it to the other one.
#[derive(Debug)]
struct PairedBroker {
    name: Name,
    /// See [`RetainedKey::session`].
    session: u32,
    source: Arc<dyn Source>,
    unsettled: Arc<Semaphore>,
    sink: Arc<dyn Sink>,
    /// All routes that read from the session.
    routes: Vec<RouteSpec>,
    direction: CrossingRoutes,
    /// The bindings of `direction`.
    repairers: Arc<[BindingKey]>,
    /// The bindings to third destinations that catch up with the first fetch.
    followers: Arc<[BindingKey]>,
    /// The bindings of all two-way routes to the other session, also retired ones.
    lanes: Vec<Arc<RunningBinding>>,
}

#[derive(Debug, Default)]
struct PairState {
    schedule: ComparisonSchedule,
    /// The latest comparison, for as long as its repairs may be published.
    running: Option<RunningComparison>,
    /// Earlier ones whose repairs may be deferred, the oldest first.
    earlier: VecDeque<RunningComparison>,
    /// A connection has ended or begun since the latest comparison began.
    is_interrupted: bool,
    /// A lost connection has ended repairs, and no comparison has come to its end since.
    has_lost_repairs: bool,
    /// Topics that clients at both brokers write, and whose latest messages may have crossed.
    suspects: BTreeSet<BySide<u64>>,
    /// The topics that differ, with their names as far as they are known.
    differing: BTreeMap<(PairSide, u64), Option<Topic>>,
    /// The number of these names.
    names: usize,
}

#[derive(Debug, Default)]
struct RunningComparison {
    /// The value of [`REPAIR_PROPERTY`](bridge_core::REPAIR_PROPERTY).
    id: String,
    comparison: Comparison,
    /// The filters for which a broker shows no messages.
    unseen: BySide<Vec<TopicFilter>>,
    /// The topics to delete, each with its side.
    deletions: Vec<(PairSide, Topic)>,
    repairs: BySide<u64>,
}

/// The running routes and sessions among which the pairs are.
pub(crate) struct PairCandidates<'a> {
    pub(crate) routes: &'a [RouteSpec],
    pub(crate) sources: &'a BTreeMap<Name, (Arc<dyn Source>, Arc<Semaphore>)>,
    pub(crate) sinks: &'a BTreeMap<Name, Arc<dyn Sink>>,
    /// Sorted by the names of their routes.
    pub(crate) bindings: Vec<(&'a RouteSpec, &'a BindingSpec, &'a Arc<RunningBinding>)>,
}

/// The pairs among `candidates`. One of `known` stays if nothing has changed for it.
pub(crate) fn pairs(
    candidates: &PairCandidates<'_>,
    known: &[Arc<BrokerPair>],
    records: &Arc<RetainedRecords>,
    clock: &Arc<dyn Clock>,
) -> Vec<Arc<BrokerPair>> {
    let (mut pairs, mut paired) = (Vec::new(), BTreeSet::new());
    let fetch_turn = known.first().map_or_default(|it| it.fetch_turn.clone());
    // The route that `direction: both` adds has the longer name, and so comes second.
    for &(route, binding, _) in &candidates.bindings {
        let names = BySide::at(PairSide::From, &route.source, &binding.sink);
        if !leads_to_partner(candidates.routes, route, binding)
            || !paired.insert(BTreeSet::from([&route.source, &binding.sink]))
        {
            continue;
        }
        let broker =
            |side: PairSide| PairedBroker::new(candidates, names[side], names[side.other()]);
        let (Some(from), Some(to)) = (broker(PairSide::From), broker(PairSide::To)) else {
            continue;
        };
        let brokers = BySide::at(PairSide::From, from, to);
        let is_same = |old: &&Arc<BrokerPair>| {
            (PairSide::BOTH.into_iter()).all(|side| old.brokers[side].is_same(&brokers[side]))
        };
        pairs.push(match known.iter().find(is_same) {
            Some(old) => old.clone(),
            None => Arc::new(BrokerPair::new(
                brokers,
                records.clone(),
                clock.clone(),
                fetch_turn.clone(),
            )),
        });
    }
    pairs
}

// === impl BrokerPair ===

impl BrokerPair {
    fn new(
        brokers: BySide<PairedBroker>,
        records: Arc<RetainedRecords>,
        clock: Arc<dyn Clock>,
        fetch_turn: Arc<tokio::sync::Mutex<()>>,
    ) -> Self {
        let mut state = PairState::default();
        if brokers.iter().any(|it| !it.repairers.is_empty()) {
            state.schedule.request(ComparisonReason::Gap);
        }
        Self {
            ordered_by: brokers.only(|broker| {
                let mut routes = broker.direction.bindings.iter();
                routes.any(|(route, _)| route.ordered_by.as_ref() == Some(&broker.name))
            }),
            brokers,
            records,
            clock,
            state: Mutex::new(state),
            changed: Notify::new(),
            fetch_turn,
        }
    }

    /// Compares the brokers whenever they may differ. Returns only if no route takes replays.
    pub(crate) async fn run(self: Arc<Self>) {
        if self.brokers.iter().all(|it| it.repairers.is_empty()) {
            return;
        }
        let observers = BySide::new(|side| -> Arc<dyn TwoWayObserver> {
            let pair = self.clone();
            Arc::new(SideObserver { pair, side })
        });
        for side in PairSide::BOTH {
            let source = self.brokers[side].source.retained();
            source.observe(Arc::downgrade(&observers[side]));
        }
        self.records.loaded().await;
        self.compare_when_due().await;
    }

    /// The two sessions, if a comparison is due or running.
    pub(crate) fn comparing(&self) -> Vec<&Name> {
        if self.state.lock().schedule.is_idle() {
            return Vec::new();
        }
        self.brokers.iter().map(|it| &it.name).collect()
    }

    /// The condition that names the topics whose retained messages differ.
    pub(crate) fn symptom(&self) -> Option<Symptom> {
        let state = self.state.lock();
        if state.differing.is_empty() {
            return None;
        }
        let (from, to) = (&self.brokers[PairSide::From], &self.brokers[PairSide::To]);
        let summary = format!(
            "{} and {} have different retained messages, and nothing shows which are right",
            from.name, to.name
        );
        let names = state.differing.values().flatten().take(NAMES_IN_CONDITION);
        let mut names: Vec<_> = names
            .map(|it| quote(format_args!("{:.200}", it.as_str())))
            .collect();
        if state.differing.len() > names.len() {
            if names.len() < NAMES_IN_CONDITION && !state.schedule.is_idle() {
                // The second fetch brings the names.
                return None;
            }
            names.push(format!("{} more", state.differing.len() - names.len()));
        }
        let commands = self.brokers.iter().filter_map(|broker| {
            let route = &broker.repairers.first()?.route;
            Some(format!(
                "`mqtt-bridge resync {route}` copies those of {}",
                broker.name
            ))
        });
        let commands: Vec<_> = commands.collect();
        let cause = format!("{}; {}", names.join(", "), commands.join(", and "));
        let symptom = Symptom::new(ConditionType::RetainedDiffers, summary);
        Some(symptom.because(cause).of_session(&to.name))
    }

    fn lanes(&self) -> impl Iterator<Item = &Arc<RunningBinding>> {
        self.brokers.iter().flat_map(|broker| &broker.lanes)
    }

    const fn key(broker: &PairedBroker, topic: u64) -> RetainedKey {
        RetainedKey {
            session: broker.session,
            topic,
        }
    }
}

// === impl PairState ===

impl PairState {
    fn begin(&mut self, comparison: RunningComparison) {
        let last = self.running.replace(comparison);
        if let Some(last) = last.filter(|it| it.repairs != BySide::default()) {
            self.earlier.push_back(last);
            self.earlier.retain_back(MAX_EARLIER);
        }
    }

    /// Requests another comparison if this one has missed repairs.
    fn end_fetches(&mut self) {
        let running = self.running.as_mut();
        if running.is_some_and(|it| it.comparison.end_fetches()) {
            self.schedule.request(ComparisonReason::Postponed);
        }
    }

    /// A client may have written with QoS 0 in a gap, so the repairs end. But if that happens again, one of them may
    /// be the cause. The lane can only find it if they stay.
    fn interrupt_repairs(&mut self, has_session: bool) {
        if !(has_session && self.has_lost_repairs) {
            let running = self.running.as_ref();
            self.has_lost_repairs |= running.is_some_and(|it| it.repairs != BySide::default());
            self.end_repairs();
        }
    }

    /// No repair that waits may be published any more.
    fn end_repairs(&mut self) {
        self.running = None;
        self.earlier.clear();
    }
}

// === impl PairedBroker ===

impl PairedBroker {
    fn new(candidates: &PairCandidates<'_>, name: &Name, other: &Name) -> Option<Self> {
        let (source, unsettled) = candidates.sources.get(name)?.clone();
        let routes = candidates.routes.iter().filter(|it| it.source == *name);
        let routes: Vec<_> = routes.cloned().collect();
        let id = routes.iter().find_map(|it| it.source_id.as_ref());
        let direction = CrossingRoutes::new(&routes, name, other);
        let (mut followers, mut lanes) = (Vec::new(), Vec::new());
        for &(route, spec, binding) in &candidates.bindings {
            if route.source != *name {
                continue;
            }
            if spec.sink == *other && route.is_two_way() {
                lanes.push(binding.clone());
            }
            if !(route.retired || spec.retired)
                && route.retained_replays == ReplayPolicy::Auto
                && route.mirrors_to(spec)
                && !route.has_qos_2()
                && !leads_to_partner(candidates.routes, route, spec)
            {
                followers.push(binding.key());
            }
        }
        let repairers = direction.bindings.iter();
        let repairers =
            repairers.map(|(route, it)| BindingKey::new(route.name.clone(), it.name.clone()));
        Some(Self {
            name: name.clone(),
            session: RetainedKey::session_digest(id.unwrap_or(name).as_str()),
            source,
            unsettled,
            sink: candidates.sinks.get(name)?.clone(),
            repairers: repairers.collect(),
            followers: followers.into(),
            routes,
            direction,
            lanes,
        })
    }

    fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.source, &other.source)
            && Arc::ptr_eq(&self.sink, &other.sink)
            && self.routes == other.routes
    }
}
