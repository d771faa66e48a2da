//! Bindings without connections, for the calls of an operator while the bridge does not run.

use std::collections::BTreeMap;
use std::future::{pending, ready};
use std::sync::Arc;

use bridge_core::{
    AdmissionError, Backoff, BindingKey, BoxFuture, Clock, LinkState, MemoryBudget, Publication,
    Sink, Store, StoreError,
};
use bridge_trail::Trail;
use prometheus::Registry;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::RouteSpec;
use crate::delivery::binding::RunningBinding;
use crate::delivery::lane::LaneConfig;
use crate::delivery::session::SinkSession;
use crate::delivery::worker;
use crate::operator::RuntimeHandle;
use crate::telemetry::metrics::RuntimeMetrics;
use crate::telemetry::tap::Taps;
use crate::topology::Topology;

/// The bindings of a configuration over its store, without connections. Dead letters are read,
/// redriven and deleted by the same code and within the same bounds as in a running bridge.
/// Redriven messages wait in the queue until the bridge runs.
#[derive(Debug)]
pub struct OfflineRuntime {
    handle: Arc<RuntimeHandle>,
    /// They process the answers of the store, and have no connection.
    workers: JoinSet<()>,
    stop_workers: CancellationToken,
    store: Arc<dyn Store>,
}

/// A destination that never has a connection.
#[derive(Debug)]
struct DisconnectedSink;

impl Sink for DisconnectedSink {
    fn send(&self, run: Vec<Publication>) -> BoxFuture<'_, ()> {
        for publication in run {
            publication.reply.send(Err(AdmissionError::Unavailable));
        }
        Box::pin(ready(()))
    }

    fn link(&self) -> LinkState {
        LinkState::Down
    }

    fn changed(&self, _: LinkState) -> BoxFuture<'_, LinkState> {
        Box::pin(pending())
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(ready(()))
    }
}

impl OfflineRuntime {
    /// Opens a store that nobody else uses. Searches read the trail `found_in`.
    ///
    /// # Errors
    ///
    /// Fails only if the metrics cannot be registered. They get a registry of their own, so this
    /// would be a bug.
    pub fn open(
        routes: &[RouteSpec],
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        found_in: Trail,
    ) -> Result<Self, prometheus::Error> {
        // These counters are never exported. They end with this process.
        let metrics = RuntimeMetrics::register(&Registry::new())?;
        let (mut workers, stop_workers) = (JoinSet::new(), CancellationToken::new());
        let handle = RuntimeHandle::new(
            store,
            MemoryBudget::default(),
            clock,
            metrics,
            found_in,
            false,
        );
        handle.use_names(routes);
        let (store, clock, metrics) =
            (handle.queues.clone(), &handle.clock, &handle.status.metrics);
        let mut bindings = BTreeMap::new();
        for route in routes {
            for spec in &route.bindings {
                let key = BindingKey::new(route.name.clone(), spec.name.clone());
                let config = LaneConfig {
                    route: None,
                    steps: None,
                    metrics: metrics.binding(&key),
                    key,
                    spec: spec.clone(),
                    mode: route.mode,
                    backoff: Backoff::default(),
                    random: rand::random,
                    // Without a running bridge, no message leaves the store, so there is nothing to
                    // record.
                    trail: Trail::default(),
                    taps: Taps::default(),
                    events: crate::EventHub::default(),
                    annotate: None,
                    clock: clock.history().clone(),
                    memory: store.memory.clone(),
                    // No session can finish an exchange here.
                    exchanges: Arc::default(),
                };
                let wake = Arc::new(Notify::new());
                let session = Arc::new(SinkSession::default());
                let share = session.join(wake.clone());
                let (store, clock) = (store.clone(), clock.clone());
                let nowhere: Arc<dyn Sink> = Arc::new(DisconnectedSink);
                let binding =
                    RunningBinding::new(Arc::new(config), nowhere, share, wake, store, clock);
                let binding = Arc::new(binding);
                bindings.insert(binding.key(), binding.clone());
                workers.spawn(worker::run(binding, stop_workers.clone()));
            }
        }
        handle.topology.set(Topology {
            routes: routes.to_vec(),
            bindings,
            ..Topology::default()
        });
        Ok(Self {
            handle,
            workers,
            stop_workers,
            store,
        })
    }

    /// What the calls of an operator need.
    pub const fn handle(&self) -> &Arc<RuntimeHandle> {
        &self.handle
    }

    /// Waits for running calls, stops jobs where they are, and makes the store write everything to
    /// disk.
    ///
    /// # Errors
    ///
    /// The error of [`flush`](bridge_core::DeliveryStore::flush) if the store cannot make the changes durable.
    pub async fn end(mut self) -> Result<(), StoreError> {
        self.handle.stop_calls();
        self.handle.tasks.wait().await;
        self.stop_workers.cancel();
        while self.workers.join_next().await.is_some() {}
        self.store.flush().await
    }
}
