//! The progress of retired routes and bindings, and of routes that move to another session
//! (decision 52).
//!
//! New messages never wait for an old backlog. Two things keep the retained values right: an old
//! value loses its retain flag if a newer one is known, and at the end the values are fetched again.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher as _, Hash};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bridge_core::{BindingKey, Name, RetainedError, RetainedRequest, Timestamp};
use tokio::time::sleep;
use tracing::warn;

use crate::binding::RunningBinding;
use crate::condition::diagnosis;
use crate::restore::{fetch, filters_of};
use crate::topology::Topology;
use crate::{
    BindingSpec, ConditionType, ReplayPolicy, RetainPolicy, RouteSpec, RuntimeStatus, ServiceFacts,
    Symptom,
};

/// How often a retired binding is looked at, and how soon a failed fetch is repeated.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// For how many topics the newest value is known: about 2 MiB. The fetch corrects the others.
const MAX_TOPICS: usize = 100_000;

/// How far a session is with the routes that only take its backlog.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum DrainStage {
    /// It keeps its subscriptions until the new sessions have theirs.
    #[default]
    Subscribed,
    /// It unsubscribes, and delivers its backlog.
    Draining,
    /// The new sessions fetch the retained values.
    Fetching,
    /// Nothing is left to do.
    Drained,
}

/// Lets the service report how far it has drained each source. It holds until the routes change.
#[derive(Debug, Clone)]
pub struct Retirements(pub(crate) Arc<Topology>);

/// The progress since the last change of the routes.
#[derive(Debug, Default)]
pub(crate) struct RetirementProgress {
    stages: Mutex<BTreeMap<Name, DrainStage>>,
    /// The queues of the retired bindings after which the retained values have been fetched.
    fetched: Mutex<BTreeSet<BindingKey>>,
}

/// When the newest retained value of each topic at each place was received, by a hash of both.
#[derive(Debug, Default)]
pub(crate) struct NewestValues(Mutex<HashMap<u64, Timestamp>>);

// === impl Retirements ===

impl Retirements {
    /// Says how far `session` is.
    pub fn set_stage(&self, session: &Name, stage: DrainStage) {
        lock(&self.0.retirement.stages).insert(session.clone(), stage);
    }

    /// Fetches the retained values for the routes that have moved away from `session`.
    pub async fn fetch_moved_values(&self, session: &Name) {
        let has_moved =
            |route: &RouteSpec, _: &BindingSpec| route.moved_from.as_ref() == Some(session);
        fetch_values(&self.0, has_moved).await;
    }
}

// === impl RetirementProgress ===

impl RetirementProgress {
    fn stage(&self, session: &Name) -> DrainStage {
        lock(&self.stages).get(session).copied().unwrap_or_default()
    }
}

// === impl NewestValues ===

impl NewestValues {
    pub(crate) fn insert(&self, place: impl Hash, received: Timestamp) {
        let mut values = lock(&self.0);
        let key = values.hasher().hash_one(place);
        if values.len() < MAX_TOPICS {
            values.insert(key, received);
        }
    }

    pub(crate) fn get(&self, place: impl Hash) -> Option<Timestamp> {
        let values = lock(&self.0);
        values.get(&values.hasher().hash_one(place)).copied()
    }

    pub(crate) fn clear(&self) {
        *lock(&self.0) = HashMap::new();
    }
}

/// Each time that a retired binding has become empty, fetches the retained values for the bindings
/// that send some of its topics to its session. Never returns if a binding is retired.
pub(crate) async fn watch_bindings(topology: Arc<Topology>) {
    let (topology, fetched) = (&*topology, &topology.retirement.fetched);
    let watching = topology.retired().map(|(route, spec, binding)| async move {
        let may_be_outdated = |other: &RouteSpec, other_spec: &BindingSpec| {
            other_spec.sink == spec.sink && filters_of(route).any(|it| other.overlaps(&it))
        };
        loop {
            if backlog(topology, route, binding, &BTreeSet::new()).is_some() {
                lock(fetched).remove(&spec.queue_key);
            } else if !lock(fetched).contains(&spec.queue_key) {
                fetch_values(topology, may_be_outdated).await;
                lock(fetched).insert(spec.queue_key.clone());
            }
            sleep(POLL_INTERVAL).await;
        }
    });
    futures_util::future::join_all(watching).await;
}

/// Adds to `status` what can be removed, and returns a symptom for everything that is retired. The
/// sessions on standby are drained by another replica.
pub(crate) fn check(
    topology: &Topology,
    service: &ServiceFacts,
    status: &mut RuntimeStatus,
) -> Vec<Symptom> {
    const FETCHING: &str = "the retained values are being fetched";
    let (mut symptoms, standby) = (Vec::new(), &service.standby);
    let is_uncertain = service.symptoms.iter().any(|it| {
        matches!(
            it.kind,
            ConditionType::StoreFailing | ConditionType::QueueUnattended
        )
    });
    let sessions = topology.sources.keys();
    for session in sessions.filter(|name| topology.routes.iter().any(|it| it.drains(name))) {
        let remaining = match topology.retirement.stage(session) {
            _ if standby.contains(session) => None,
            DrainStage::Subscribed => {
                Some("it stays subscribed until the new session has subscribed")
            }
            DrainStage::Draining => Some("its broker may still have messages"),
            DrainStage::Fetching => Some(FETCHING),
            DrainStage::Drained => None,
        };
        status
            .draining_sources
            .extend(remaining.map(|_| session.clone()));
        let is_standby = standby.contains(session);
        let mut symptom = diagnosis::retired_source(session, remaining, is_standby);
        let is_in_use = topology.routes.iter().any(|it| it.subscribes_at(session));
        if remaining.is_none() && !is_standby && is_in_use {
            symptom = symptom.because("a guess, because other routes still read with this session");
        }
        symptoms.push(symptom);
    }
    for (route, spec, binding) in topology.retired() {
        let (dead, is_standby) = (
            binding.usage().dead_letters.entries,
            standby.contains(&route.source),
        );
        // A standby cannot fetch from an exclusive source.
        let is_fetched =
            !standby.is_empty() || lock(&topology.retirement.fetched).contains(&spec.queue_key);
        let remaining = backlog(topology, route, binding, standby)
            .or_else(|| {
                is_uncertain
                    .then(|| "the store may have messages that this replica cannot see".to_owned())
            })
            .or_else(|| (dead > 0).then(|| format!("dead letters to redrive or delete: {dead}")))
            .or_else(|| (!is_fetched).then(|| FETCHING.to_owned()));
        status.draining_bindings.extend(
            remaining
                .clone()
                .map(|remaining| (binding.key(), remaining)),
        );
        symptoms.push(diagnosis::retired_binding(
            &binding.key(),
            remaining,
            is_standby,
        ));
    }
    symptoms
}

/// What a retired binding still has to deliver, in words.
fn backlog(
    topology: &Topology,
    route: &RouteSpec,
    binding: &RunningBinding,
    standby: &BTreeSet<Name>,
) -> Option<String> {
    let draining = route.sources().find(|source| {
        route.retired
            && topology.sources.contains_key(*source)
            && !standby.contains(*source)
            && topology.retirement.stage(source) < DrainStage::Fetching
    });
    let waiting = binding.status().open.max(binding.usage().waiting());
    let own = (waiting > 0).then(|| format!("waiting messages: {waiting}"));
    own.or_else(|| draining.map(|source| format!("source {source} may still have messages")))
}

/// Fetches the retained values for the chosen bindings, and waits until they have arrived.
async fn fetch_values(topology: &Topology, is_chosen: impl Fn(&RouteSpec, &BindingSpec) -> bool) {
    for route in &topology.routes {
        let chosen = route.keys().zip(&route.bindings).filter(|(_, spec)| {
            !spec.retired && spec.retain != RetainPolicy::Never && is_chosen(route, spec)
        });
        let request = RetainedRequest {
            filters: filters_of(route).collect(),
            bindings: chosen.map(|(key, _)| key).collect(),
            unless_sent_since: None,
        };
        let is_needed = !route.retired
            && route.retained_replays != ReplayPolicy::Skip
            && !request.bindings.is_empty();
        while let Some((source, _)) = topology.sources.get(&route.source).filter(|_| is_needed) {
            match fetch(&**source, request.clone(), route.has_steps()).await {
                Err(RetainedError::Disconnected | RetainedError::Interrupted) => {
                    sleep(POLL_INTERVAL).await;
                }
                Ok(_) | Err(RetainedError::Unsupported | RetainedError::Shared) => break,
                Err(error) => {
                    warn!(
                        event = "retained_not_restored",
                        route = %route.name,
                        %error,
                        "cannot fetch the retained values after an old backlog, so the destination may \
                         have old ones; run `mqtt-bridge resync ROUTE`"
                    );
                    break;
                }
            }
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
