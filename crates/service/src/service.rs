//! Puts the bridge together: the store, the sessions, the routes and the listeners of one
//! configuration.

pub(crate) mod checkpoints;
pub(crate) mod first_start;
mod listener;
mod recording;
pub(crate) mod run;
mod start;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_control::{Control, Controller};
use bridge_core::{BoxFuture, Clock, Store, process_task};
use bridge_dlq_admin::{Auditor, ReloadError, ReloadPlan};
use bridge_runtime::{QueueNames, QueueRecorder, Runtime, ShutdownReport};
use bridge_trail::TrailThread;
use futures_util::future::OptionFuture;
use tokio::runtime::Handle;
use tokio::task::{JoinError, JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tracing::info;

use crate::cluster::lease::Lease;
use crate::cluster::leave::leaving;
use crate::config::Config;
use crate::environment::Environment;
use crate::error::ServiceError;
use crate::observer::Observer;
use crate::observer::credentials::continue_after_reload;
use crate::reload::difference::ConfigDiff;
use crate::service::checkpoints::CheckpointTask;
use crate::service::listener::ListenerTask;
use crate::sessions::Sessions;
use crate::sessions::drain::SourceDrain;
use crate::sessions::substitute::Substitute;
use crate::storage::OpenStore;
use crate::storage::clock::ClockRecorder;
use crate::storage::shared::{Replica, StoreChange};

/// How long a stop waits for the store to close, after it was flushed. The disk may not answer.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// How often the record of the queues is read for the changes of other replicas.
const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

/// A running bridge. Call [`Service::run_until`], or else [`Service::interrupted`] in a loop: a
/// replica learns of messages in a shared queue only while one of them is awaited.
///
/// Dropping it stops the routes at once, and no message that was acknowledged is lost. The
/// connections, the store and the lease stay until its last [`Observer`] is dropped too.
pub struct Service {
    environment: Environment,
    clock: Arc<dyn Clock>,
    sessions: Sessions,
    /// The drains of sources under the configuration in use.
    drains: JoinSet<()>,
    /// The drains of the sessions of absent members.
    substitutes: SubstituteTasks,
    /// Tasks that run until the service stops.
    background: JoinSet<()>,
    runtime: Runtime,
    controller: Controller,
    observer: Arc<Observer>,
    storage: Arc<dyn OpenStore>,
    recorder: Arc<QueueRecorder>,
    /// When the record of the queues is read again; `None` if it cannot have changed.
    refresh_at: Option<Instant>,
    refreshing: JoinSet<bool>,
    /// The store has more messages, and the bindings do not know this yet.
    has_new_messages: bool,
    lease: Option<Arc<Lease>>,
    listeners: Vec<ListenerTask>,
    checkpoints: Option<CheckpointTask>,
    /// Stops the export of traces.
    traces: Option<BoxFuture<'static, ()>>,
    folder_writers: FolderWriters,
}

/// The tasks that drain the sessions of absent members.
#[derive(Default)]
struct SubstituteTasks {
    tasks: JoinSet<()>,
    stop: CancellationToken,
}

impl SubstituteTasks {
    /// Ends the tasks in order, while the bindings still run.
    async fn stop(&mut self) -> Result<(), JoinError> {
        std::mem::take(&mut self.stop).cancel();
        while self.tasks.join_next().await.transpose()?.is_some() {}
        Ok(())
    }
}

/// The threads that write to the data folder until they are dropped.
struct FolderWriters {
    clock: Option<ClockRecorder>,
    trail: Vec<TrailThread>,
}

impl FolderWriters {
    /// Waits for the last writes, which may block.
    async fn close(self) -> Result<(), JoinError> {
        if self.clock.is_none() && self.trail.is_empty() {
            return Ok(());
        }
        spawn_blocking(move || drop(self)).await
    }
}

impl Service {
    /// Reads the status and the metrics. It may be kept while the service changes and stops.
    pub fn observer(&self) -> Arc<Observer> {
        self.observer.clone()
    }

    /// Does what operators do: find, pause, redrive, delete.
    pub fn control(&self) -> Control {
        self.controller.control()
    }

    /// The queues, for reading. Change them only through [`Service::control`].
    pub fn store(&self) -> Arc<dyn Store> {
        self.runtime.store()
    }

    pub(crate) fn auditor(&self) -> Auditor {
        Auditor::new(self.control().trail(), self.clock.clone())
    }

    pub(crate) const fn environment(&self) -> &Environment {
        &self.environment
    }

    /// The runtime for HTTP requests.
    pub(crate) fn listeners(&self) -> Handle {
        self.environment.listener_runtime()
    }

    /// Applies another configuration, and returns what has changed. `force` confirms that messages
    /// are orphaned, left at a source or dropped.
    ///
    /// If this future is dropped before its end, the service can only be stopped.
    ///
    /// # Errors
    /// The change needs a restart or a confirmation, and nothing has changed. Or a route names a
    /// session that the configuration does not have.
    pub fn reload(
        &mut self,
        config: Config,
        force: bool,
    ) -> BoxFuture<'_, Result<ReloadPlan, ReloadError>> {
        Box::pin(async move {
            if !config.open_choices.is_empty() {
                let choices = config.open_choices.iter().map(ToString::to_string);
                return Err(ReloadError::Invalid(choices.collect()));
            }
            let config = if self.observer.config().is_leaving {
                leaving(&config)
            } else {
                config
            };
            let plan = self.observer.plan_for(&config, ConfigDiff::between).await;
            if !plan.restart.is_empty() {
                return Err(ReloadError::NeedsRestart(plan.restart));
            }
            if !force && !plan.refusals.is_empty() {
                return Err(ReloadError::Refused(plan.refusals));
            }
            continue_after_reload(&self.observer.config(), &config);
            if plan.changes.is_empty() {
                // A value may have moved into a variable, which `plan` may read from now on.
                self.observer.set_config(&config, &self.sessions);
                return Ok(plan);
            }
            let applied = self.apply(&config).await;
            applied.map_err(|failure| ReloadError::Invalid(vec![failure.with_sources()]))?;
            Ok(plan)
        })
    }

    async fn apply(&mut self, config: &Config) -> Result<(), ServiceError> {
        self.drains.shutdown().await;
        self.substitutes.stop().await?;
        if let Some(lease) = &self.lease {
            lease.reconfigure(config);
        }
        let current = self.observer.config();
        self.sessions
            .close_changed(&current, config, &mut self.runtime)
            .await;
        self.storage.reconfigure(config);
        // A refresh that has begun earlier has the old configuration.
        self.refreshing = JoinSet::new();
        self.start_missing(config)?;
        self.refresh();
        self.sessions.resubscribe(config).await;
        self.start_drains(config);
        Ok(())
    }

    /// Retires the routes of this replica until the process ends. Like a reload, this must not be dropped.
    pub(crate) async fn leave(&mut self) -> Result<(), ServiceError> {
        info!(
            event = "leaving",
            "this replica is leaving its group; a restart lets it join again"
        );
        let config = leaving(&self.observer.config());
        self.apply(&config).await
    }

    /// Starts the connections that do not exist yet, and lets the routes of `config` use them.
    fn start_missing(&mut self, config: &Config) -> Result<(), ServiceError> {
        self.use_names(config);
        let publishing = self.storage.replica().map(Replica::publish_permit);
        self.sessions.start_missing(
            config,
            &self.clock,
            self.runtime.overview().events(),
            publishing.as_ref(),
        );
        let (sources, sinks) = (self.sessions.sources(), self.sessions.sinks());
        self.runtime
            .change(config.routes.clone(), &sources, sinks)?;
        self.observer.set_config(config, &self.sessions);
        Ok(())
    }

    fn start_drains(&mut self, config: &Config) {
        for name in config.sessions.keys() {
            if let Some(drain) = SourceDrain::new(config, &self.sessions, name) {
                let client_ids = self.observer.client_ids.clone();
                let draining = drain.run(self.runtime.retirements(), client_ids);
                self.drains
                    .spawn(process_task(self.clock.clone(), draining));
            }
            let (config, client_ids) = (self.observer.config(), &self.observer.client_ids);
            let substitute =
                Substitute::new(&config, name, &self.sessions, &self.runtime, client_ids);
            if let Some(substitute) = substitute {
                let draining = substitute.run(self.substitutes.stop.clone());
                (self.substitutes.tasks).spawn(process_task(self.clock.clone(), draining));
            }
        }
    }

    /// Waits until a part of the service has failed, which is a defect. The future can be dropped at
    /// any time.
    pub async fn interrupted(&mut self) -> ServiceError {
        loop {
            tokio::select! {
                biased;
                failure = self.runtime.failed() => return failure.into(),
                failure = ListenerTask::failed(&mut self.listeners) => return failure,
                Some(change) = OptionFuture::from(self.storage.replica().map(Replica::changed)) => match change {
                    StoreChange::Closed => return bridge_core::StoreError::Closed.into(),
                    StoreChange::MoreMessages => {
                        (self.has_new_messages, self.refresh_at) = (true, Some(Instant::now()));
                    }
                },
                Some(Err(panic)) = self.drains.join_next() => return panic.into(),
                Some(Err(panic)) = self.substitutes.tasks.join_next() => return panic.into(),
                Some(Err(panic)) = self.background.join_next() => return panic.into(),
                Some(Ok(is_final)) = self.refreshing.join_next() => self.refreshed(is_final),
                Some(()) = OptionFuture::from(self.refresh_at.map(sleep_until)), if self.refreshing.is_empty() => self.refresh(),
            }
        }
    }

    /// Begins to read the record of the queues again. Another replica may have reassigned a queue.
    fn refresh(&mut self) {
        self.refresh_at = None;
        let (recorder, config) = (self.recorder.clone(), self.observer.config());
        let stored = self.storage.store().bindings();
        self.refreshing
            .spawn(process_task(self.clock.clone(), async move {
                // A store that fails is a condition of its own.
                recorder.refresh(&config.routes, &stored).await.is_ok() && !recorder.is_shared()
            }));
    }

    fn refreshed(&mut self, is_final: bool) {
        if !is_final {
            self.refresh_at
                .get_or_insert_with(|| Instant::now() + REFRESH_INTERVAL);
        }
        self.use_names(&self.observer.config());
        self.runtime.handle().use_record(&self.recorder);
        if std::mem::take(&mut self.has_new_messages)
            && let Some(replica) = self.storage.replica()
        {
            self.runtime.leave_unstored(&replica.superseded_routes());
            replica.notify_new_messages(&|| self.runtime.read_again());
        }
    }

    fn use_names(&self, config: &Config) {
        if let Some(replica) = self.storage.replica() {
            replica.use_names(Arc::new(QueueNames::new(
                &config.routes,
                &self.recorder.record(),
            )));
        }
    }

    /// Stops in this order: `/readyz` answers 503, the bridge accepts no new messages, received
    /// messages settle, the store is flushed, the sessions disconnect, the lease is given back, the
    /// listeners close, and the store closes.
    ///
    /// # Errors
    /// The store could not be flushed or closed. The sources keep what was not written.
    pub fn shutdown(mut self) -> BoxFuture<'static, Result<ShutdownReport, ServiceError>> {
        Box::pin(async move {
            let drain_timeout = self.observer.config().drain_timeout;
            self.observer.set_stopping();
            drop(self.drains);
            let substitutes = self.substitutes.stop().await;
            if let Some(checkpoints) = self.checkpoints {
                checkpoints.stop().await;
            }
            let stopped = self.runtime.shutdown(drain_timeout).await;
            self.observer.end_timeline();
            drop((self.controller, self.background));
            OptionFuture::from(self.storage.replica().map(Replica::hand_over)).await;
            if let Some(lease) = &self.lease {
                lease.release().await;
            }
            if let Some(traces) = self.traces {
                traces.await;
            }
            for listener in self.listeners {
                listener.stop().await;
            }
            let closing = async {
                // The store has the lock of the data folder, so it closes last.
                let closed = self.folder_writers.close().await;
                self.storage.close().await;
                closed
            };
            let closed = timeout(CLOSE_TIMEOUT, closing).await;
            let stopped = stopped.map_err(ServiceError::Flush)?;
            substitutes?;
            closed.map_err(|_| ServiceError::CloseTimeout(CLOSE_TIMEOUT))??;
            info!(
                event = "stopped",
                unsettled = stopped.unsettled,
                queued = stopped.queued,
                "the bridge has stopped"
            );
            Ok(stopped)
        })
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Service({})", self.observer.config().bridge_id)
    }
}
