//! Starts and ends the intakes of source sessions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{MessageIds, Name, Source, process_task};
use futures_util::future::join_all;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::Runtime;
use crate::RouteSpec;
use crate::intake::{Intake, IntakeStop, Router, UNSETTLED_PARTS};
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
            trail: self.handle.trail.clone(),
            taps: self.handle.taps.clone(),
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
