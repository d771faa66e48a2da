//! Starts and ends the intakes of source sessions.
//!
//! A *retired* source has no route any more. It is read until its broker has delivered what it has
//! for an earlier configuration, and its messages go where the [`HandoverPlan`] says.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{BindingKey, MessageIds, Name, Source, process_task};
use futures_util::future::join_all;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::Runtime;
use crate::HandoverPlan;
use crate::intake::{Intake, IntakeStop, Router, UNSETTLED_PARTS};
use crate::pressure::SourcePressure;
use crate::topology::Topology;

/// How long a reload waits for unsettled messages that the broker would deliver again.
const UNSETTLED_TIMEOUT: Duration = Duration::from_secs(3);

/// Controls the intake of one source session.
#[derive(Debug)]
pub(super) struct IntakeHandle {
    pub(super) source: Arc<dyn Source>,
    /// Limits the unsettled messages.
    room: Arc<Semaphore>,
    router: Arc<Router>,
    stop: IntakeStop,
    pub(super) ended: CancellationToken,
}

impl Runtime {
    /// Ends these sources: nothing more is received from them, their messages settle, and they
    /// disconnect. The broker delivers messages again that have not settled after `timeout`. If a
    /// broker keeps unacknowledged messages, the wait is shorter.
    pub async fn end_sources(&mut self, names: &BTreeSet<Name>, timeout: Duration) {
        let ending = names
            .iter()
            .filter_map(|name| Some(self.intake_handles.remove(name)?.end(timeout)));
        join_all(ending.collect::<Vec<_>>()).await;
    }

    /// Makes a source a retired one. It keeps its routes until the next change, and another source
    /// may then have its name.
    pub fn retire_source(&mut self, name: &Name) {
        self.retired.extend(self.intake_handles.remove(name));
    }

    /// Reads from a source that no route names. The trail and the metrics call it `name`.
    pub fn add_retired(&mut self, name: &Name, source: &Arc<dyn Source>) {
        let (router, topology) = (Router::default(), self.overview.topology.current());
        router.set((None, source), &topology, &self.handovers);
        let intake_handle = self.start_intake(name, source, router);
        self.retired.push(intake_handle);
        self.share_memory();
    }

    /// Ends a retired source, like [`Runtime::end_sources`].
    pub fn end_retired(
        &mut self,
        source: &Arc<dyn Source>,
        timeout: Duration,
    ) -> impl Future<Output = ()> + use<> {
        let found = self
            .retired
            .extract_if(.., |it| Arc::ptr_eq(&it.source, source));
        let ending = join_all(found.map(|it| it.end(timeout)).collect::<Vec<_>>());
        async { drop(ending.await) }
    }

    /// Replaces the handovers. They take effect together with the next [`Runtime::change`], or with
    /// [`Runtime::apply_handovers`].
    pub fn set_handovers(&mut self, handovers: HandoverPlan) {
        self.handovers = handovers;
    }

    /// Lets the handovers take effect with the current routes.
    pub fn apply_handovers(&self) {
        self.set_routers(&self.overview.topology.current());
    }

    /// For how long a binding has kept a source waiting for an acknowledgement.
    pub fn source_wait(&self, binding: &BindingKey) -> Duration {
        let topology = self.overview.topology.current();
        let binding = topology.bindings.get(binding);
        let waited = binding.and_then(|binding| binding.status().unacknowledged_for);
        waited.unwrap_or_default()
    }

    /// Lets the intake of each source serve the routes of `topology`, and adds the sources to it.
    pub(super) fn route_sources(
        &mut self,
        topology: &mut Topology,
        sources: &BTreeMap<Name, Arc<dyn Source>>,
    ) {
        self.set_routers(topology);
        for (name, source) in sources {
            if topology.routes.iter().all(|route| route.source != *name) {
                continue;
            }
            if !self.intake_handles.contains_key(name) {
                let router = Router::default();
                router.set((Some(name), source), topology, &self.handovers);
                let intake_handle = self.start_intake(name, source, router);
                self.intake_handles.insert(name.clone(), intake_handle);
            }
            if let Some(IntakeHandle { room, .. }) = self.intake_handles.get(name) {
                let entry = (source.clone(), room.clone());
                topology.sources.insert(name.clone(), entry);
            }
        }
        self.share_memory();
    }

    fn share_memory(&self) {
        let intakes = self.intake_handles.values().chain(&self.retired);
        let sources: Vec<_> = intakes.map(|intake| &intake.source).collect();
        self.store.memory.set_sources(&sources);
    }

    fn set_routers(&self, topology: &Topology) {
        // No Local only holds for one client id. So until the old session has unsubscribed, the
        // messages of a two-way route would come back through it.
        let awaited = self
            .handovers
            .handovers
            .iter()
            .filter(|handover| handover.is_awaited);
        let moving: BTreeSet<_> = awaited.map(|handover| &handover.to.route).collect();
        let two_way = topology.routes.iter().filter(|route| {
            moving.contains(&route.name) && route.subscriptions.iter().any(|asked| asked.no_local)
        });
        let silent: BTreeSet<_> = two_way.map(|route| &route.source).collect();
        for (_, spec, binding) in topology.in_order() {
            binding
                .awaits_handover
                .store(silent.contains(&spec.sink), Ordering::Relaxed);
        }
        let named = self
            .intake_handles
            .iter()
            .map(|(name, it)| (Some(name), it));
        for (name, intake_handle) in named.chain(self.retired.iter().map(|it| (None, it))) {
            let IntakeHandle { router, source, .. } = intake_handle;
            router.set((name, source), topology, &self.handovers);
        }
    }

    fn start_intake(
        &mut self,
        name: &Name,
        source: &Arc<dyn Source>,
        router: Router,
    ) -> IntakeHandle {
        let intake_handle = IntakeHandle {
            source: source.clone(),
            room: Arc::new(Semaphore::new(UNSETTLED_PARTS as usize)),
            router: Arc::new(router),
            stop: self.stop_intake.child(),
            ended: CancellationToken::new(),
        };
        let intake = Intake {
            session: name.clone(),
            ids: MessageIds::new(rand::random()),
            clock: self.overview.clock.clone(),
            source: source.clone(),
            store: self.store.store.clone(),
            router: intake_handle.router.clone(),
            backoff: self.backoff,
            metrics: self.overview.metrics.source(name),
            unsettled: intake_handle.room.clone(),
            memory: self.store.memory.clone(),
            pressure: SourcePressure::new(self.overview.clock.clone()),
            trail: self.control.trail.clone(),
            _ended: intake_handle.ended.clone().drop_guard(),
        };
        let work = intake.run(intake_handle.stop.clone());
        self.intakes
            .spawn(process_task(self.overview.clock.clone(), work));
        intake_handle
    }
}

impl IntakeHandle {
    async fn end(self, timeout: Duration) {
        self.stop.begun.cancel();
        let redelivers = self.source.redelivers();
        let limit = if redelivers {
            UNSETTLED_TIMEOUT
        } else {
            timeout
        };
        let all = async {
            self.ended.cancelled().await;
            // If all permits are free, no message is unsettled.
            drop(self.room.acquire_many(UNSETTLED_PARTS).await);
        };
        // Messages that have not settled by then stay with the broker.
        let _ = timeout_at(Instant::now() + timeout.min(limit), all).await;
        self.stop.deadline_passed.cancel();
        self.ended.cancelled().await;
        self.source.close().await;
        if redelivers {
            self.room.close();
        }
    }
}
