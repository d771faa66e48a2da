//! The running routes and sessions of the latest configuration, and a binding for each destination.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bridge_core::{BindingKey, Name, RetainedRecords, Sink, Source};
use parking_lot::{Mutex, RwLock};
use tokio::sync::Semaphore;

use crate::delivery::binding::RunningBinding;
use crate::delivery::queues::SharedNames;
use crate::steps::RouteState;
use crate::telemetry::unrouted::UnroutedMessages;
use crate::two_way::BrokerPair;
use crate::{BindingSpec, RouteSpec};

/// The routes, sessions and bindings at one moment.
#[derive(Debug, Default, Clone)]
pub struct Topology {
    /// In the order of the configuration.
    pub routes: Vec<RouteSpec>,
    /// Each source with the semaphore that limits its unsettled messages.
    pub(crate) sources: BTreeMap<Name, (Arc<dyn Source>, Arc<Semaphore>)>,
    /// The destinations.
    pub sinks: BTreeMap<Name, Arc<dyn Sink>>,
    /// The bindings of the routes.
    pub bindings: BTreeMap<BindingKey, Arc<RunningBinding>>,
    /// Bindings that are not in the configuration any more, until they have ended.
    pub removed: Vec<Arc<RunningBinding>>,
    /// The routes that have durable steps, with their state.
    pub(crate) states: Vec<(RouteSpec, Arc<RouteState>)>,
    /// The sessions with two-way routes between them.
    pub(crate) pairs: Vec<Arc<BrokerPair>>,
    pub(crate) retirement: Arc<RetirementProgress>,
    /// The retained messages that routes with `moved_from` have got from their new sessions. No
    /// store keeps these records: they end with the last move.
    pub(crate) moved_values: Arc<RetainedRecords>,
    pub(crate) unrouted: Arc<UnroutedMessages>,
}

/// How far a session is with the routes that only take its backlog.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum DrainStage {
    /// It keeps its subscriptions until the new sessions have theirs.
    #[default]
    Subscribed,
    /// It unsubscribes, and delivers its backlog.
    Draining,
    /// The new sessions fetch the retained messages.
    Fetching,
    /// The session is empty, and the record of client ids does not say so yet.
    Recording,
    /// The replica leaves its group, and the broker still has the empty session.
    Deleting,
    /// Nothing is left to do. The session still takes messages that come late.
    Drained,
    /// The session has no other use, and has disconnected.
    Closed,
}

/// The progress since the last change of the routes.
#[derive(Debug, Default)]
pub(crate) struct RetirementProgress {
    pub(crate) stages: Mutex<BTreeMap<Name, DrainStage>>,
    /// The queues of the retired bindings after which the retained messages have been fetched.
    /// The store has also recorded that they are empty.
    pub(crate) fetched: Mutex<BTreeSet<BindingKey>>,
}

impl Topology {
    /// The source of the session with this name.
    pub fn source(&self, session: &Name) -> Option<&Arc<dyn Source>> {
        self.sources.get(session).map(|(source, _)| source)
    }

    /// The bindings, sorted by the names of their routes, and within a route as in the
    /// configuration.
    pub(crate) fn in_order(
        &self,
    ) -> impl Iterator<Item = (&RouteSpec, &BindingSpec, &Arc<RunningBinding>)> {
        let mut routes: Vec<&RouteSpec> = self.routes.iter().collect();
        routes.sort_by_key(|route| &route.name);
        routes.into_iter().flat_map(move |route| {
            let bindings = route.bindings.iter().zip(route.keys());
            bindings.filter_map(move |(spec, key)| Some((route, spec, self.bindings.get(&key)?)))
        })
    }

    /// The bindings that are retired, or whose route is.
    pub(crate) fn retired(
        &self,
    ) -> impl Iterator<Item = (&RouteSpec, &BindingSpec, &Arc<RunningBinding>)> {
        self.in_order()
            .filter(|(route, spec, _)| route.retired || spec.retired)
    }
}

/// The current [`Topology`], shared by all readers.
#[derive(Debug, Clone, Default)]
pub struct SharedTopology {
    current: Arc<RwLock<Arc<Topology>>>,
    /// The queues of the bindings.
    pub(crate) names: SharedNames,
}

impl SharedTopology {
    /// The topology at this moment.
    pub fn current(&self) -> Arc<Topology> {
        self.current.read().clone()
    }

    /// The binding with this name, id or queue, if it is in the configuration.
    pub fn binding(&self, key: &BindingKey) -> Option<Arc<RunningBinding>> {
        let names = self.names.current();
        self.current()
            .bindings
            .get(names.owner(names.queue(key)?)?)
            .cloned()
    }

    pub(crate) fn set(&self, topology: Topology) {
        *self.current.write() = Arc::new(topology);
    }
}

impl RetirementProgress {
    pub(crate) fn stage(&self, session: &Name) -> DrainStage {
        self.stages.lock().get(session).copied().unwrap_or_default()
    }
}
