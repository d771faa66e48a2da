//! Starts and ends the intakes of source sessions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Backoff, MessageIds, Name, Source, process_task};
use futures_util::future::join_all;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;

use super::Runtime;
use crate::RouteSpec;
use crate::intake::{Intake, IntakeStop, Router, UNSETTLED_PARTS};
use crate::operator::RuntimeHandle;
use crate::topology::Topology;

/// How long a reload waits for unsettled messages that the broker would deliver again.
const UNSETTLED_TIMEOUT: Duration = Duration::from_secs(3);

/// Controls the intake of one source session.
#[derive(Debug)]
pub(super) struct IntakeHandle {
    source: Arc<dyn Source>,
    /// Limits the unsettled messages.
    room: Arc<Semaphore>,
    router: Arc<Router>,
    stop: IntakeStop,
    pub(super) ended: CancellationToken,
}

/// Gives the messages of a further source to the routes of a session. That source reads in the place
/// of another member of the group. This value is valid until the routes change.
#[derive(Debug)]
pub struct SubstituteIntake {
    runtime: Arc<RuntimeHandle>,
    session: Name,
    /// The messages share the memory of the session's own ones.
    room: Arc<Semaphore>,
    backoff: Backoff,
}

impl SubstituteIntake {
    /// Takes messages until `source` is closed, or the future is dropped. It waits while a queue is
    /// half full, so that it neither displaces nor delays the messages of the session itself (I41).
    pub async fn run(&self, source: Arc<dyn Source>) {
        let memory = &self.runtime.queues.memory;
        source
            .flow_control()
            .limit_memory(memory.unsettled() / 2, 0);
        let router = Router::new(&self.session, &self.runtime.topology.current());
        let handle = IntakeHandle::new(source, router, self.room.clone(), IntakeStop::default());
        let mut intake = handle.intake(&self.session, &self.runtime, self.backoff);
        intake.is_substitute = true;
        intake.run(handle.stop).await;
    }

    /// Waits a short time until the messages that were taken have settled. The session itself takes no
    /// message meanwhile.
    pub async fn settled(&self) {
        drop(timeout(UNSETTLED_TIMEOUT, self.room.acquire_many(UNSETTLED_PARTS)).await);
    }
}

impl Runtime {
    /// `None` if no route reads from `session`.
    pub fn substitute_intake(&self, session: &Name) -> Option<SubstituteIntake> {
        Some(SubstituteIntake {
            runtime: self.handle.clone(),
            session: session.clone(),
            room: self.intake_handles.get(session)?.room.clone(),
            backoff: self.backoff,
        })
    }

    /// Ends these sources: nothing more is received from them, their messages settle, and they
    /// disconnect. The broker delivers messages again that have not settled after `timeout`. If a
    /// broker keeps unacknowledged messages, the wait is shorter.
    pub async fn end_sources(&mut self, names: &BTreeSet<Name>, timeout: Duration) {
        let ending = names
            .iter()
            .filter_map(|name| Some(self.intake_handles.remove(name)?.end(timeout)));
        join_all(ending.collect::<Vec<_>>()).await;
    }

    /// Lets the intake of each source serve the routes of `topology`, and adds the sources to it.
    pub(super) fn route_sources(
        &mut self,
        topology: &mut Topology,
        sources: &BTreeMap<Name, Arc<dyn Source>>,
    ) {
        for (name, source) in sources {
            if topology
                .routes
                .iter()
                .flat_map(RouteSpec::sources)
                .all(|it| it != name)
            {
                continue;
            }
            if let Some(IntakeHandle { router, .. }) = self.intake_handles.get(name) {
                router.set(name, topology);
            } else {
                let intake_handle = self.start_intake(name, source, Router::new(name, topology));
                self.intake_handles.insert(name.clone(), intake_handle);
            }
            if let Some(IntakeHandle { room, .. }) = self.intake_handles.get(name) {
                let entry = (source.clone(), room.clone());
                topology.sources.insert(name.clone(), entry);
            }
        }
        let intakes = self.intake_handles.values();
        let sources: Vec<_> = intakes.map(|intake| &intake.source).collect();
        self.store.memory.set_sources(&sources);
    }

    fn start_intake(
        &mut self,
        name: &Name,
        source: &Arc<dyn Source>,
        router: Router,
    ) -> IntakeHandle {
        let room = Arc::new(Semaphore::new(UNSETTLED_PARTS as usize));
        let intake_handle =
            IntakeHandle::new(source.clone(), router, room, self.stop_intake.child());
        let intake = intake_handle.intake(name, &self.handle, self.backoff);
        let work = intake.run(intake_handle.stop.clone());
        self.intakes
            .spawn(process_task(self.overview.clock.clone(), work));
        intake_handle
    }
}

impl IntakeHandle {
    fn new(
        source: Arc<dyn Source>,
        router: Router,
        room: Arc<Semaphore>,
        stop: IntakeStop,
    ) -> Self {
        Self {
            source,
            room,
            router: Arc::new(router),
            stop,
            ended: CancellationToken::new(),
        }
    }

    fn intake(&self, name: &Name, runtime: &RuntimeHandle, backoff: Backoff) -> Intake {
        Intake {
            session: name.clone(),
            ids: MessageIds::new(rand::random()),
            clock: runtime.clock.clone(),
            source: self.source.clone(),
            store: runtime.queues.store.clone(),
            router: self.router.clone(),
            backoff,
            metrics: runtime.status.metrics.source(name),
            unsettled: self.room.clone(),
            memory: runtime.queues.memory.clone(),
            trail: runtime.trail.clone(),
            taps: runtime.taps.clone(),
            is_substitute: false,
            _ended: self.ended.clone().drop_guard(),
        }
    }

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
