//! The running routes, from their start until they are told to stop.

mod change;
mod offline;
mod sources;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Backoff, BindingKey, Clock, DeliveryStore, MemoryBudget, Name, Sink, Source, Store, StoreError,
};
use bridge_trail::Trail;
use futures_util::future::join_all;
use prometheus::Registry;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::{error, info, warn};

pub use self::offline::OfflineRuntime;
use self::sources::IntakeHandle;
pub use self::sources::SubstituteIntake;
use crate::delivery::queues::BindingQueues;
use crate::delivery::session::SinkSession;
use crate::intake::IntakeStop;
use crate::operator::RuntimeHandle;
use crate::telemetry::metrics::RuntimeMetrics;
use crate::two_way::BrokerPair;
use crate::{Annotate, Retirements, RouteSpec, StatusReader};

/// How long a stop waits until the store has written everything to disk.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(10);
/// After a stop has timed out, running calls get this long to return their error.
const CALL_GRACE: Duration = Duration::from_secs(1);
/// The part of the time for a stop that a source may use until it is empty. The rest is for the
/// last messages to settle.
const INTAKE_SHARE: f64 = 0.75;

/// Everything that a runtime needs.
#[derive(Debug)]
pub struct RuntimeParts {
    /// The routes. Every session that they name is in `sources` or `sinks`.
    pub routes: Vec<RouteSpec>,
    /// The source sessions. They have the subscriptions that [`crate::subscriptions_of`] returns
    /// for their routes.
    pub sources: BTreeMap<Name, Arc<dyn Source>>,
    /// The destination sessions.
    pub sinks: BTreeMap<Name, Arc<dyn Sink>>,
    /// Stores waiting messages.
    pub store: Arc<dyn Store>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The registry for the metrics.
    pub registry: Registry,
    /// The delays before a refused or failed step is retried.
    pub backoff: Backoff,
    /// Records what became of each message.
    pub trail: Trail,
    /// Changes the user properties of each message that is sent, for example to name its trace.
    pub annotate: Option<Annotate>,
    /// The budget of which the sources, the bindings and the index of the store get their shares.
    pub memory: MemoryBudget,
}

/// Why a runtime does not start.
#[derive(Debug, thiserror::Error)]
pub enum RuntimeStartError {
    /// A route names a session that does not exist.
    #[error("route {route} names the session {session}, which does not exist")]
    NoSuchSession {
        /// The route.
        route: Name,
        /// The session.
        session: Name,
    },
    /// The registry already has metrics with these names.
    #[error("cannot register the metrics")]
    Metrics(#[from] prometheus::Error),
}

/// Failures that should never happen.
#[derive(Debug, thiserror::Error)]
pub enum RuntimeFailure {
    /// A source has ended although the bridge did not close it.
    #[error("the session {session} has ended unexpectedly and delivers no more messages")]
    SourceEnded {
        /// The session.
        session: Name,
    },
    /// A task has panicked.
    #[error("a task of a route failed")]
    Task(#[source] tokio::task::JoinError),
}

/// Running routes.
#[derive(Debug)]
pub struct Runtime {
    overview: StatusReader,
    handle: Arc<RuntimeHandle>,
    store: Arc<BindingQueues>,
    backoff: Backoff,
    annotate: Option<Annotate>,
    /// The state that all bindings to one destination share.
    destinations: BTreeMap<Name, Arc<SinkSession>>,
    intake_handles: BTreeMap<Name, IntakeHandle>,
    /// Ends the task that watches the retired bindings.
    retirement: Option<DropGuard>,
    /// For each source and destination, the guard that ends its restorer.
    restorers: BTreeMap<(Name, Name), DropGuard>,
    /// Each pair of brokers, with the guard that ends its comparisons.
    comparers: Vec<(Arc<BrokerPair>, DropGuard)>,
    /// For each queue of step state, the guard that ends its writer.
    state_writers: BTreeMap<BindingKey, DropGuard>,
    intakes: JoinSet<Name>,
    workers: JoinSet<()>,
    /// The tasks of `state_writers`. They end after the workers, which settle their results.
    state_tasks: JoinSet<()>,
    stop_intake: IntakeStop,
    stop_workers: CancellationToken,
}

/// How a runtime ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ShutdownReport {
    /// Messages that were being sent or had not settled when the time was over. They are still at
    /// their sources, or in the queue if they came from there.
    pub unsettled: u64,
    /// Messages that stay in the queues for the next start.
    pub queued: u64,
}

impl Runtime {
    /// Starts a task for each source session and for each binding.
    ///
    /// # Errors
    ///
    /// Returns [`RuntimeStartError::NoSuchSession`] if a route names a session that `parts` does
    /// not have, or [`RuntimeStartError::Metrics`] if the registry already has the metrics of a
    /// runtime.
    pub fn start(parts: RuntimeParts) -> Result<Self, RuntimeStartError> {
        let metrics = RuntimeMetrics::register(&parts.registry)?;
        let handle = RuntimeHandle::new(
            parts.store,
            parts.memory,
            parts.clock.clone(),
            metrics,
            parts.trail,
            true,
        );
        let mut runtime = Self {
            overview: handle.status.clone(),
            store: handle.queues.clone(),
            handle,
            backoff: parts.backoff,
            annotate: parts.annotate,
            destinations: BTreeMap::new(),
            intake_handles: BTreeMap::new(),
            retirement: None,
            restorers: BTreeMap::new(),
            comparers: Vec::new(),
            state_writers: BTreeMap::new(),
            intakes: JoinSet::new(),
            workers: JoinSet::new(),
            state_tasks: JoinSet::new(),
            stop_intake: IntakeStop::default(),
            stop_workers: CancellationToken::new(),
        };
        runtime.change(parts.routes, &parts.sources, parts.sinks)?;
        Ok(runtime)
    }

    /// What the calls of an operator need.
    pub const fn handle(&self) -> &Arc<RuntimeHandle> {
        &self.handle
    }

    /// The queues by the names of their bindings, for reading.
    pub fn store(&self) -> Arc<dyn Store> {
        self.store.clone()
    }

    /// Takes the progress of the sources that are drained.
    pub fn retirements(&self) -> Retirements {
        Retirements(self.overview.topology.current())
    }

    /// The status of the runtime.
    pub fn overview(&self) -> StatusReader {
        self.overview.clone()
    }

    /// Returns when a task of the runtime has failed. This should never happen.
    pub async fn failed(&mut self) -> RuntimeFailure {
        loop {
            tokio::select! {
                Some(ended) = self.intakes.join_next() => match ended {
                    Ok(session) => {
                        // If a reload has ended this intake, another one may already run for the
                        // same session.
                        let intake_handle = self.intake_handles.get(&session);
                        if intake_handle.is_some_and(|intake_handle| intake_handle.ended.is_cancelled()) {
                            return RuntimeFailure::SourceEnded { session };
                        }
                    }
                    Err(failure) => return RuntimeFailure::Task(failure),
                },
                Some(ended) = self.workers.join_next() => if let Err(failure) = ended {
                    return RuntimeFailure::Task(failure);
                },
                Some(ended) = self.state_tasks.join_next() => if let Err(failure) = ended {
                    return RuntimeFailure::Task(failure);
                },
                else => std::future::pending().await,
            }
        }
    }

    /// Stops in this order: sources are only read if they would lose their messages; messages that
    /// are being sent settle, at most for `drain`; the store writes everything to disk; the
    /// sessions disconnect. Messages that have not settled stay with their source, if it keeps
    /// them.
    ///
    /// # Errors
    ///
    /// The error of [`DeliveryStore::flush`], or [`StoreError::Unanswered`] if the flush times out. The
    /// sessions are closed in both cases. Messages that do not settle in time are not an error: the
    /// result counts them.
    pub async fn shutdown(mut self, drain: Duration) -> Result<ShutdownReport, StoreError> {
        info!(
            event = "stopping",
            "no more messages are received; waiting until the current ones have settled"
        );
        let deadline = Instant::now() + drain;
        self.handle.stop_calls();
        self.end_intakes(drain.mul_f64(INTAKE_SHARE)).await;
        self.stop_workers.cancel();
        let settled = tokio::time::timeout_at(deadline, async {
            while let Some(ended) = self.workers.join_next().await {
                if let Err(failure) = ended {
                    error!(event = "worker_failed", error = %failure);
                }
            }
            self.handle.tasks.wait().await;
        });
        let mut unsettled = 0;
        if settled.await.is_err() {
            let topology = self.overview.topology.current();
            let bindings = topology.bindings.values().chain(&topology.removed);
            unsettled = bindings.map(|binding| binding.status().open).sum();
            warn!(
                event = "drain_timeout",
                unsettled,
                "some messages did not settle in time; they are sent again from the queue, or by \
                 their source brokers unless the session is ephemeral"
            );
            self.workers.shutdown().await;
            self.handle.given_up.cancel();
            // Calls wait for nothing now, except for a disk that does not answer a read.
            let _ = tokio::time::timeout(CALL_GRACE, self.handle.tasks.wait()).await;
        }
        // Do not wait for a disk that does not answer. The sources still have the messages that it
        // did not store.
        self.state_writers.clear();
        let flush = tokio::time::timeout(FLUSH_TIMEOUT, async {
            while self.state_tasks.join_next().await.is_some() {}
            self.store.flush().await
        });
        let flushed = flush.await.unwrap_or(Err(StoreError::Unanswered {
            after: FLUSH_TIMEOUT,
        }));
        let topology = self.overview.topology.current();
        join_all(topology.sinks.values().map(|sink| sink.close())).await;
        let sources = topology.sources.values().map(|(source, _)| source);
        join_all(sources.map(|source| source.close())).await;
        let queued = topology
            .bindings
            .values()
            .map(|binding| binding.usage().queue.entries)
            .sum();
        flushed.map(|()| ShutdownReport { unsettled, queued })
    }

    /// Ends the intakes. The workers continue, because a source that is emptied waits until all its
    /// messages have settled.
    async fn end_intakes(&mut self, timeout: Duration) {
        self.stop_intake.begun.cancel();
        let all = async |intakes: &mut JoinSet<Name>| {
            while let Some(ended) = intakes.join_next().await {
                if let Err(failure) = ended {
                    error!(event = "intake_failed", error = %failure);
                }
            }
        };
        if tokio::time::timeout(timeout, all(&mut self.intakes))
            .await
            .is_err()
        {
            self.stop_intake.deadline_passed.cancel();
            all(&mut self.intakes).await;
        }
    }
}
