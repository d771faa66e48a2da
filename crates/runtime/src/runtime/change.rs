//! Changing routes and sessions while messages are being sent. A start is a change from an empty
//! configuration.
//!
//! Unchanged parts continue: sessions keep their connections, and bindings keep the messages that
//! they are sending.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bridge_core::{BindingKey, Durability, MemoryState, Name, Sink, Source, process_task};
use tokio::sync::Notify;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{Runtime, RuntimeStartError};
use crate::delivery::binding::RunningBinding;
use crate::delivery::lane::LaneConfig;
use crate::delivery::worker;
use crate::reconcile::restore::{RestoreRecord, Restorer, SaveIntervalRepair};
use crate::reconcile::retirement;
use crate::steps::{BindingSteps, RouteState, RouteSteps, StateWriter};
use crate::topology::Topology;
use crate::two_way;
use crate::{DurableStep, RouteSpec};

/// The source sessions.
type Sources = BTreeMap<Name, Arc<dyn Source>>;
/// The destination sessions.
type Sinks = BTreeMap<Name, Arc<dyn Sink>>;

impl Runtime {
    /// Changes to other routes and sessions. Every session that the routes name has to exist.
    ///
    /// An unchanged session is the same object as before. The caller has already closed each
    /// session that is replaced or removed; sources are closed with [`Runtime::end_sources`].
    ///
    /// # Errors
    ///
    /// Returns [`RuntimeStartError::NoSuchSession`] if a route names a session that is not in
    /// `sources` or `sinks`. Nothing is changed then.
    pub fn change(
        &mut self,
        routes: Vec<RouteSpec>,
        sources: &Sources,
        sinks: Sinks,
    ) -> Result<(), RuntimeStartError> {
        check(&routes, sources, &sinks)?;
        let overview = self.overview.clone();
        let _suspended = overview.suspend();
        let before = self.overview.topology.current();
        let before_this = std::mem::take(&mut self.destinations);
        for (name, sink) in &sinks {
            let known = before_this.get(name).zip(before.sinks.get(name));
            let known = known.filter(|(_, old)| Arc::ptr_eq(old, sink));
            let session = known.map(|(session, _)| session.clone());
            self.destinations
                .insert(name.clone(), session.unwrap_or_default());
        }
        let mut topology = Topology {
            unrouted: before.unrouted.clone(),
            ..Topology::default()
        };
        if routes.iter().any(|route| route.moved_from.is_some()) {
            topology.moved_values = before.moved_values.clone();
            (topology.moved_values).set_limit(self.store.memory.budget.retained_records() / 2);
        }
        self.handle.use_names(&routes);
        let names = self.overview.topology.names.current();
        for (key, binding) in &before.bindings {
            let name = names.owner(&binding.queue_key);
            // Another binding may get this name now.
            if name != Some(key) {
                self.overview.metrics.binding(key).forget();
            }
        }
        let running = before.removed.iter().chain(before.bindings.values());
        let mut running: BTreeMap<_, _> = running.map(|it| (&it.queue_key, it)).collect();
        // New bindings need their share at once. Removed ones are counted below.
        let bindings = routes.iter().map(|route| route.bindings.len());
        self.store.memory.set_bindings(bindings.sum());
        for route in &routes {
            let first = route.keys().find_map(|key| before.bindings.get(&key));
            let state = route
                .state_queue()
                .map(|queue| self.route_state(queue, &before));
            topology
                .states
                .extend(state.clone().map(|state| (route.clone(), state)));
            let steps = RouteSteps::new(route, first.and_then(|binding| binding.steps()), state);
            let shared = Arc::new(route.clone());
            for (index, (key, spec)) in route.keys().zip(&route.bindings).enumerate() {
                if let Some(sink) = sinks.get(&spec.sink) {
                    let config = LaneConfig {
                        metrics: self.overview.metrics.binding(&key),
                        key,
                        spec: spec.clone(),
                        route: Some(shared.clone()),
                        mode: route.mode,
                        steps: steps.clone().map(|route| BindingSteps { route, index }),
                        backoff: self.backoff,
                        random: rand::random,
                        trail: self.handle.trail.with_key(route.trail_key.clone()),
                        taps: self.handle.taps.clone(),
                        events: self.overview.events().clone(),
                        annotate: self.annotate,
                        memory: self.store.memory.clone(),
                        exchanges: self.store.exchanges.clone(),
                        clock: self.handle.clock.history().clone(),
                    };
                    let binding =
                        self.binding(running.remove(&spec.queue_key), Arc::new(config), sink);
                    topology.bindings.insert(binding.key(), binding);
                }
            }
        }
        topology.routes = routes;
        self.route_sources(&mut topology, sources);
        for (route, state) in &before.states {
            let is_kept = topology
                .states
                .iter()
                .any(|(_, it)| it.queue == state.queue);
            let is_optional = |it: &DurableStep| it.spec.step.durability() == Durability::Optional;
            // Nobody needs to be asked about such a state, so it must not stay behind as an orphaned queue.
            if !is_kept && route.durable_steps().iter().all(is_optional) {
                state.set_steps(route, &[]);
            }
        }
        self.state_writers
            .retain(|queue, _| topology.states.iter().any(|(_, it)| it.queue == *queue));
        for binding in running.into_values().filter(|it| !it.has_ended()) {
            binding.remove();
            topology.removed.push(binding.clone());
        }
        topology.sinks = sinks;
        let (records, clock) = (&self.store.retained, &self.overview.clock);
        let candidates = two_way::PairCandidates {
            routes: &topology.routes,
            sources: &topology.sources,
            sinks: &topology.sinks,
            bindings: topology.in_order().collect(),
        };
        topology.pairs = two_way::pairs(&candidates, &before.pairs, records, clock);
        let bindings = topology.bindings.len() + topology.removed.len();
        self.store.memory.set_bindings(bindings);
        let gone = before.sources.keys();
        let gone: Vec<_> = gone
            .filter(|name| !topology.sources.contains_key(*name))
            .collect();
        self.overview.topology.set(topology);
        self.retirement =
            Some(self.spawn(retirement::watch_bindings(self.overview.topology.current())));
        self.update_restorers(&before);
        self.update_comparers();
        for name in gone {
            self.overview.metrics.forget_source(name);
        }
        Ok(())
    }

    /// The store has more messages than before, because this replica owns the queues of another one
    /// now. Every binding reads its queue again, as after a restart.
    pub fn read_again(&self) {
        let topology = self.overview.topology.current();
        for binding in topology.bindings.values().chain(&topology.removed) {
            binding.read_after_adoption();
        }
    }

    /// Another replica may have read the sources of these routes. Their messages that are only in
    /// memory are left to the source, so that they do not arrive again behind newer ones.
    pub fn leave_unstored(&self, routes: &BTreeSet<Name>) {
        let topology = self.overview.topology.current();
        for binding in topology.bindings.values().chain(&topology.removed) {
            if routes.contains(&binding.key().route) {
                binding.lane().supersede_arrivals();
                binding.wake.notify_one();
            }
        }
    }

    /// The existing binding with new settings, or a new binding.
    fn binding(
        &mut self,
        known: Option<&Arc<RunningBinding>>,
        config: Arc<LaneConfig>,
        sink: &Arc<dyn Sink>,
    ) -> Arc<RunningBinding> {
        let session = self
            .destinations
            .entry(config.spec.sink.clone())
            .or_default();
        if let Some(known) = known
            && known.apply_settings(&config, sink.clone(), session.join(known.wake.clone()))
        {
            return known.clone();
        }
        let wake = Arc::new(Notify::new());
        let share = session.join(wake.clone());
        let (store, clock) = (self.store.clone(), self.overview.clock.clone());
        let binding = RunningBinding::new(config, sink.clone(), share, wake, store, clock.clone());
        let binding = Arc::new(binding);
        self.handle.follow_pause(&binding);
        let work = worker::run(binding.clone(), self.stop_workers.clone());
        self.workers.spawn(process_task(clock, work));
        binding
    }

    /// The existing state with this queue, or a new one.
    fn route_state(&mut self, queue: BindingKey, before: &Topology) -> Arc<RouteState> {
        if let Some((_, known)) = before.states.iter().find(|(_, it)| it.queue == queue) {
            return known.clone();
        }
        let (memory, clock) = (self.store.memory.clone(), self.overview.clock.clone());
        let state = RouteState::new(queue.clone(), memory.steps.durable.clone());
        let stop = CancellationToken::new();
        self.state_writers.insert(queue, stop.clone().drop_guard());
        let writer = StateWriter {
            state: state.clone(),
            store: self.store.store.clone(),
            clock: clock.clone(),
            state_lock: memory.steps.state_lock.clone(),
            stop,
        };
        self.state_tasks.spawn(process_task(clock, writer.run()));
        state
    }

    /// Runs `work` until the result is dropped or the runtime stops.
    fn spawn(&mut self, work: impl Future<Output = ()> + Send + 'static) -> DropGuard {
        let stop = self.stop_workers.child_token();
        let guard = stop.clone().drop_guard();
        let work = async move { stop.run_until_cancelled(work).await.unwrap_or_default() };
        self.workers
            .spawn(process_task(self.overview.clock.clone(), work));
        guard
    }

    /// Lets one task compare each pair of brokers.
    fn update_comparers(&mut self) {
        let topology = self.overview.topology.current();
        self.comparers
            .retain(|(old, _)| topology.pairs.iter().any(|it| Arc::ptr_eq(it, old)));
        for pair in &topology.pairs {
            if !self.comparers.iter().any(|(old, _)| Arc::ptr_eq(old, pair)) {
                let guard = self.spawn(pair.clone().run());
                self.comparers.push((pair.clone(), guard));
            }
        }
    }

    /// Lets one [`Restorer`] run for each source and destination that a binding connects.
    fn update_restorers(&mut self, before: &Topology) {
        let topology = self.overview.topology.current();
        let pairs = topology.in_order();
        let pairs = pairs.map(|(route, spec, _)| {
            let source_id = route.source_id.as_ref().unwrap_or(&route.source);
            (
                (route.source.clone(), spec.sink.clone()),
                (source_id, spec.sink_id()),
            )
        });
        let store = match self.handle.recorder() {
            Some(recorder) => recorder.state_of_all_replicas().clone(),
            None => Arc::new(MemoryState::default()),
        };
        let mut running = std::mem::take(&mut self.restorers);
        for (pair, (source_id, sink_id)) in pairs.collect::<BTreeMap<_, _>>() {
            let Some(sink) = topology.sinks.get(&pair.1) else {
                continue;
            };
            let old_sink = before.sinks.get(&pair.1);
            let is_kept = old_sink.is_some_and(|old| Arc::ptr_eq(old, sink));
            if let Some(guard) = running.remove(&pair).filter(|_| is_kept) {
                self.restorers.insert(pair, guard);
                continue;
            }
            let restorer = Restorer {
                source: pair.0.clone(),
                destination: pair.1.clone(),
                sink: sink.clone(),
                topology: self.overview.topology.clone(),
                clock: self.overview.clock.clone(),
                record: RestoreRecord::new(store.clone(), source_id, &sink_id),
            };
            let repair = SaveIntervalRepair::new(self.store.retained.clone(), source_id, &sink_id);
            // A new binding gets the retained messages anyway, so an earlier loss needs no restore.
            let handled = sink.state_lost().filter(|_| is_kept);
            let guard = self.spawn(async move {
                tokio::join!(restorer.run(handled), repair.keep_repairing(&restorer));
            });
            self.restorers.insert(pair, guard);
        }
    }
}

/// Checks that every session that a route names exists. A retired route needs no source.
fn check(routes: &[RouteSpec], sources: &Sources, sinks: &Sinks) -> Result<(), RuntimeStartError> {
    for route in routes {
        let source =
            Some(&route.source).filter(|name| !route.retired && !sources.contains_key(*name));
        let mut named = route.bindings.iter().map(|binding| &binding.sink);
        let missing = source.or_else(|| named.find(|name| !sinks.contains_key(*name)));
        if let Some(session) = missing {
            return Err(RuntimeStartError::NoSuchSession {
                route: route.name.clone(),
                session: session.clone(),
            });
        }
    }
    Ok(())
}
