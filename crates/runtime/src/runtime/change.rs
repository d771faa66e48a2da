//! Changing routes and sessions while messages are being sent. A start is a change from an empty
//! configuration.
//!
//! Unchanged parts continue: sessions keep their connections, and bindings keep the messages that
//! they are sending.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bridge_core::{BindingKey, Name, Sink, Source, Store as _, process_task};
use tokio::sync::Notify;

use super::{Runtime, RuntimeStartError};
use crate::binding::RunningBinding;
use crate::control::DisconnectedSink;
use crate::lane::LaneConfig;
use crate::restore::Restorer;
use crate::session::SinkSession;
use crate::steps::{BindingSteps, RouteSteps};
use crate::topology::Topology;
use crate::{AppliedConfig, BindingSpec, DeliveryMode, OnRemoved, RouteSpec, worker};

/// The source sessions.
type Sources = BTreeMap<Name, Arc<dyn Source>>;
/// The destination sessions.
type Sinks = BTreeMap<Name, Arc<dyn Sink>>;

impl Runtime {
    /// Changes to other routes and sessions. Every session that the routes name has to exist.
    ///
    /// An unchanged session is the same object as before. The caller has already closed each
    /// session that is replaced; sources are closed with [`Runtime::end_sources`]. A removed
    /// destination is closed here, as soon as no binding needs it.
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
        let before = self.overview.topology.current();
        let before_this = std::mem::take(&mut self.destinations);
        for (name, sink) in &sinks {
            let known = before_this.get(name).zip(before.sinks.get(name));
            let known = known.filter(|(_, old)| Arc::ptr_eq(old, sink));
            let session = known.map(|(session, _)| session.clone());
            self.destinations
                .insert(name.clone(), session.unwrap_or_default());
        }
        let mut topology = Topology::default();
        // The running bindings by their present names. If two bindings are merged, only one of them keeps running.
        let names = self.overview.topology.names.current();
        let running = before.removed.iter().filter(|binding| !binding.has_ended());
        let mut running: Vec<_> = running.chain(before.bindings.values()).collect();
        running.sort_by_key(|binding| *names.present(&binding.key()) == binding.key());
        let running: BTreeMap<_, _> = (running.into_iter())
            .map(|binding| (names.present(&binding.key()).clone(), binding))
            .collect();
        // New bindings need their share at once. Those that drain are counted below.
        let bindings = routes.iter().map(|route| route.bindings.len());
        self.store.memory.set_bindings(bindings.sum());
        for route in &routes {
            let first = route
                .keys()
                .next()
                .and_then(|key| before.bindings.get(&key));
            let steps = RouteSteps::new(route, first.and_then(|binding| binding.steps()));
            for (index, (key, spec)) in route.keys().zip(&route.bindings).enumerate() {
                if let Some(sink) = sinks.get(&spec.sink) {
                    let source = sources.get(&route.source);
                    let config = LaneConfig {
                        mode: route.mode,
                        steps: steps.clone().map(|route| BindingSteps { route, index }),
                        redelivers: source.is_none_or(|source| source.redelivers()),
                        trail: self.control.trail.with_key(route.trail_key.clone()),
                        ..self.config(key, spec)
                    };
                    let known = running.get(&config.key).copied();
                    let binding = self.binding(known, &Arc::new(config), sink);
                    topology.bindings.insert(binding.key(), binding);
                }
            }
        }
        topology.routes = routes;
        self.route_sources(&mut topology, sources);
        topology.removed = self.remove_bindings(&before, &topology.bindings);
        self.move_removed_bindings(&topology.removed, &sinks);
        for (name, session) in before_this {
            if let Some(sink) = before.sinks.get(&name)
                && !sinks.contains_key(&name)
            {
                self.close_when_unused(session, sink.clone());
            }
        }
        topology.sinks = sinks;
        let bindings = topology.bindings.len() + topology.removed.len();
        self.store.memory.set_bindings(bindings);
        let gone = before.sources.keys();
        let gone: Vec<_> = gone
            .filter(|name| !topology.sources.contains_key(*name))
            .collect();
        self.overview.topology.set(topology);
        self.store_at_predecessors();
        self.update_restorers(&before);
        for name in gone {
            self.overview.metrics.forget_source(name);
        }
        Ok(())
    }

    /// The store has more messages than before, because this replica owns the queues of another one
    /// now. Every binding reads its queue again, as after a restart.
    pub fn read_again(&self) {
        let topology = self.overview.topology.current();
        let draining = topology.removed.iter();
        for binding in topology.bindings.values().chain(draining) {
            binding.read_again();
        }
    }

    /// Lets the steps forget all messages, because another replica may have sent newer ones.
    pub fn forget_step_state(&self) {
        self.store.memory.steps.forget_all();
    }

    /// Another replica may have read the sources of these routes. Their messages that are only in
    /// memory are left to the source, so that they do not arrive again behind newer ones.
    pub fn leave_unstored(&self, routes: &BTreeSet<Name>) {
        for (key, binding) in &self.overview.topology.current().bindings {
            if routes.contains(&key.route) {
                binding.lane().supersede_arrivals();
                binding.wake.notify_one();
            }
        }
    }

    /// Lets the removed bindings of `applied` finish with their waiting messages, after a restart or
    /// a takeover. `connect` is asked for a destination that no configured binding uses; it is closed
    /// here when the last of these bindings has ended.
    pub fn resume_removals(
        &mut self,
        applied: &AppliedConfig,
        connect: &mut dyn FnMut(&Name) -> Option<Arc<dyn Sink>>,
    ) {
        let mut topology = Topology::clone(&self.overview.topology.current());
        let (mut opened, count) = (BTreeMap::new(), topology.removed.len());
        for (key, spec) in applied.removals() {
            let usage = self.store.usage(&key);
            if usage.queue.entries + usage.deferred.entries == 0 || topology.sending(&key).is_some()
            {
                continue;
            }
            let configured = self
                .destinations
                .get(&spec.sink)
                .zip(topology.sinks.get(&spec.sink));
            let destination = match (spec.on_removed, configured) {
                (OnRemoved::Drain, Some((session, sink))) => Some((session.clone(), sink.clone())),
                (OnRemoved::Drain, None) => {
                    let open = || Some((Arc::default(), connect(&spec.sink)?));
                    opened.entry(spec.sink.clone()).or_insert_with(open).clone()
                }
                _ => Some((Arc::default(), Arc::new(DisconnectedSink) as _)),
            };
            if let Some((session, sink)) = destination {
                let binding = self.start_binding(self.config(key, &spec), &session, &sink);
                binding.remove(spec.on_removed);
                topology.removed.push(binding);
            }
        }
        for (session, sink) in opened.into_values().flatten() {
            self.close_when_unused(session, sink);
        }
        if topology.removed.len() > count {
            topology.removed.retain(|binding| !binding.has_ended());
            self.overview.topology.set(topology);
        }
    }

    /// A binding that waits for another one stores its messages at once. So the other one has to store
    /// the older ones too. After a kill, the source would deliver them again behind the newer ones (I08).
    fn store_at_predecessors(&self) {
        let topology = self.overview.topology.current();
        let names = self.overview.topology.names.current();
        for binding in topology.bindings.values().chain(&topology.removed) {
            let key = binding.key();
            let mut predecessors = names.predecessors.values().flatten();
            if predecessors.any(|(other, _)| other == names.present(&key)) {
                binding.lane().write_arrivals();
                binding.wake.notify_one();
            }
        }
    }

    fn close_when_unused(&mut self, session: Arc<SinkSession>, sink: Arc<dyn Sink>) {
        self.closing.spawn(async move {
            session.unused().await;
            sink.close().await;
        });
    }

    /// Tells the bindings that are not in `configured` that they get no more messages. Returns all
    /// removed bindings that have not ended.
    fn remove_bindings(
        &mut self,
        before: &Topology,
        configured: &BTreeMap<BindingKey, Arc<RunningBinding>>,
    ) -> Vec<Arc<RunningBinding>> {
        let names = self.overview.topology.names.current();
        let earlier = before.removed.iter().map(|binding| (binding, true));
        let mut removed = Vec::new();
        for (binding, was_removed) in earlier.chain(before.bindings.values().map(|it| (it, false)))
        {
            match configured.get(names.present(&binding.key())) {
                _ if binding.has_ended() => continue,
                Some(present) if Arc::ptr_eq(present, binding) => continue,
                Some(successor) => {
                    // Another binding has its queue now, and gets the messages that it still stores.
                    binding.remove(OnRemoved::Keep);
                    let (ended, successor) = (binding.ended.clone(), successor.clone());
                    self.closing.spawn(async move {
                        ended.cancelled().await;
                        successor.read_again();
                    });
                }
                None if was_removed => {}
                None if names.superseded.contains(names.present(&binding.key())) => {
                    binding.remove(OnRemoved::Drain);
                }
                None => binding.remove(binding.config().spec.on_removed),
            }
            removed.push(binding.clone());
        }
        removed
    }

    /// The settings of a binding that gets no messages from a source.
    fn config(&self, key: BindingKey, spec: &BindingSpec) -> LaneConfig {
        LaneConfig {
            metrics: self.overview.metrics.binding(&key),
            key,
            spec: spec.clone(),
            mode: DeliveryMode::StoreAndForward,
            steps: None,
            backoff: self.backoff,
            redelivers: true,
            random: rand::random,
            trail: self.control.trail.clone(),
            taps: self.control.taps.clone(),
            annotate: self.annotate,
            memory: self.store.memory.clone(),
        }
    }

    /// The existing binding with new settings, or a new binding.
    fn binding(
        &mut self,
        known: Option<&Arc<RunningBinding>>,
        config: &Arc<LaneConfig>,
        sink: &Arc<dyn Sink>,
    ) -> Arc<RunningBinding> {
        let session = self
            .destinations
            .entry(config.spec.sink.clone())
            .or_default()
            .clone();
        let known = known.filter(|known| {
            let share = session.join(known.wake.clone());
            known.apply_settings(config, session.sink_handle(sink), share)
        });
        if let Some(known) = known {
            return known.clone();
        }
        // A removed binding with this key may just have deleted the metrics.
        let config = LaneConfig {
            metrics: self.overview.metrics.binding(&config.key),
            ..(**config).clone()
        };
        self.start_binding(config, &session, sink)
    }

    fn start_binding(
        &mut self,
        config: LaneConfig,
        session: &Arc<SinkSession>,
        sink: &Arc<dyn Sink>,
    ) -> Arc<RunningBinding> {
        let wake = Arc::new(Notify::new());
        let (sink_handle, share) = (session.sink_handle(sink), session.join(wake.clone()));
        let (store, clock) = (self.store.clone(), self.overview.clock.clone());
        let binding = RunningBinding::new(
            Arc::new(config),
            sink_handle,
            share,
            wake,
            store,
            clock.clone(),
        );
        let binding = Arc::new(binding);
        let work = worker::run(binding.clone(), self.stop_workers.clone());
        self.workers.spawn(process_task(clock, work));
        binding
    }

    /// Lets one [`Restorer`] run for each source and destination that a binding connects.
    fn update_restorers(&mut self, before: &Topology) {
        let topology = self.overview.topology.current();
        let pairs = topology.in_order();
        let pairs = pairs.map(|(route, spec, _)| (route.source.clone(), spec.sink.clone()));
        let mut running = std::mem::take(&mut self.restorers);
        for pair in pairs.collect::<BTreeSet<_>>() {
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
                backoff: self.backoff,
            };
            // A new binding gets the values anyway, so an earlier loss does not concern it.
            let work = restorer.run(sink.state_lost().filter(|_| is_kept));
            let stop = self.stop_workers.child_token();
            self.restorers.insert(pair, stop.clone().drop_guard());
            let work = async move { stop.run_until_cancelled(work).await.unwrap_or_default() };
            self.workers
                .spawn(process_task(self.overview.clock.clone(), work));
        }
    }

    /// If the session of a removed binding was replaced, and the binding still sends, it uses the
    /// new session.
    fn move_removed_bindings(&mut self, removed: &[Arc<RunningBinding>], sinks: &Sinks) {
        for binding in removed {
            let name = &binding.config().spec.sink;
            let both = sinks.get(name).zip(binding.sink());
            if let Some((sink, now)) = both
                && !Arc::ptr_eq(sink, &now)
            {
                let session = self.destinations.entry(name.clone()).or_default();
                let share = session.join(binding.wake.clone());
                binding.set_sink(session.sink_handle(sink), share);
            }
        }
    }
}

/// Checks that every session that a route names exists.
fn check(routes: &[RouteSpec], sources: &Sources, sinks: &Sinks) -> Result<(), RuntimeStartError> {
    for route in routes {
        let source = Some(&route.source).filter(|name| !sources.contains_key(*name));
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
