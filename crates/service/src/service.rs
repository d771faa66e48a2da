//! Puts the bridge together: the store, the sessions, the routes and the listeners of one
//! configuration.

pub(crate) mod checkpoints;
pub(crate) mod listener;
mod recording;
pub(crate) mod run;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use bridge_core::{Backoff, BoxFuture, Clock, StateStore, Store, process_task};
use bridge_dlq_admin::{
    Admin, AdminSocket, Auditor, Monitor, ReloadError, ReloadPlan, resume_resends,
};
use bridge_files::StateFolder;
use bridge_runtime::{Control, QueueNames, QueueRecorder, Runtime, RuntimeParts, ShutdownReport};
use bridge_trail::TrailThread;
use bridge_transport_kit::Suffix;
use futures_util::future::OptionFuture;
use tokio::runtime::Handle;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::cluster::lease::{Lease, term, term_changed};
use crate::config::Config;
use crate::environment::Environment;
use crate::error::ServiceError;
use crate::observer::Observer;
use crate::reload::difference::ConfigDiff;
use crate::service::checkpoints::CheckpointTask;
use crate::service::listener::ListenerTask;
use crate::sessions::Sessions;
use crate::sessions::drain::SourceDrain;
use crate::storage::clock::{ClockRecorder, TrackedClock};
use crate::storage::shared::{Replica, StoreChange};
use crate::storage::{OpenStore, StoreContext};

/// The shortest and the longest delay before the next try, for a message that was refused for now
/// or could not be stored.
const RETRY: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(30));
/// How often the conditions are checked if nobody asks for them.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a stop waits for running calls of the admin API.
const ADMIN_GRACE: Duration = Duration::from_secs(11);
/// How long a stop waits for running requests to the monitor.
const MONITOR_GRACE: Duration = Duration::from_secs(2);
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
    /// Tasks that run until the service stops.
    background: JoinSet<()>,
    runtime: Runtime,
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
    /// These write to the data folder until they are dropped, which may block.
    files: (Option<ClockRecorder>, Vec<TrailThread>),
}

impl Service {
    /// Opens the store, starts the sessions and the routes, and listens.
    ///
    /// This future can be dropped before its end. After the first session has started, nothing is
    /// awaited, so a dropped start never leaves sessions running.
    ///
    /// # Errors
    /// A port is in use, or the data folder cannot be used. The bridge has accepted no message then.
    pub async fn start(config: Config, mut environment: Environment) -> Result<Self, ServiceError> {
        let (clock, tracked) = if let Some(clock) = &environment.clock {
            (clock.clone(), None)
        } else {
            let folder = config.data_dir.clone();
            let tracked = Arc::new(spawn_blocking(move || TrackedClock::open(&folder)).await?);
            (tracked.clone() as Arc<dyn Clock>, Some(tracked))
        };
        let lease = Lease::new(&config, environment.lease_store.clone(), &clock)?.map(Arc::new);
        if let Some(file) = &environment.file {
            environment.registry = file.registry().clone();
        }
        let context = StoreContext {
            config: &config,
            clock: &clock,
            lease: &|| Some(lease.as_ref()?.start()),
        };
        let started = async {
            let storage = environment.registry.store(&config)?.open(&context).await?;
            let (clock, lease) = (clock.clone(), lease.clone());
            let parts =
                Self::start_parts(&config, environment, clock, tracked, storage.clone(), lease);
            let started = Box::pin(parts).await;
            if started.is_err() {
                OptionFuture::from(storage.replica().map(Replica::hand_over)).await;
                // The error of the start says more than a store that does not close.
                let _ = timeout(CLOSE_TIMEOUT, storage.close()).await;
            }
            started
        };
        let started = started.await;
        // Otherwise a replica that fails at each start would keep the others on standby.
        if let (Err(_), Some(lease)) = (&started, lease) {
            lease.release().await;
        }
        started
    }

    async fn start_parts(
        config: &Config,
        environment: Environment,
        clock: Arc<dyn Clock>,
        tracked: Option<Arc<TrackedClock>>,
        storage: Arc<dyn OpenStore>,
        lease: Option<Arc<Lease>>,
    ) -> Result<Self, ServiceError> {
        let handle = environment.listeners.clone();
        let handle = handle.unwrap_or_else(Handle::current);
        let monitor = match config.monitor {
            Some(address) => Some(handle.spawn(Monitor::bind(address)).await??),
            None => None,
        };
        let clock_recorder = match tracked.map(|clock| (clock, config.data_dir.clone())) {
            Some((clock, folder)) => {
                Some(spawn_blocking(move || ClockRecorder::start(clock, &folder)).await??)
            }
            None => None,
        };
        let admin = match config.admin.clone().map(|options| (options, clock.clone())) {
            Some((options, clock)) => {
                let admin = handle.spawn(async move { Admin::bind(&options, clock).await });
                Some(admin.await??)
            }
            None => None,
        };
        let socket = if environment.has_socket {
            let folder = config.data_dir.clone();
            handle.spawn_blocking(move || bind_socket(&folder)).await?
        } else {
            None
        };
        let (trail, recording_threads) = recording::open(config, &*storage, &clock).await?;
        storage.use_trail(&trail);
        let folder = || Arc::new(StateFolder::of_data_dir(&config.data_dir)) as _;
        let state: Arc<dyn StateStore> = storage.state().unwrap_or_else(folder);
        let recorder = Arc::new(QueueRecorder::new(
            state.clone(),
            storage.replica().is_some(),
        ));
        let lease_permit = lease.as_ref().map(|lease| lease.start());
        let sessions = Sessions {
            readers: BTreeMap::new(),
            writers: BTreeMap::new(),
            lease_state: lease
                .as_ref()
                .and_then(|lease| lease.state())
                .filter(|it| !Arc::ptr_eq(it, &state)),
            state,
            exclusive_permit: storage
                .replica()
                .and_then(Replica::exclusive_permit)
                .or(lease_permit),
        };
        let stored = storage.store().bindings();
        if let Err(error) = recorder.refresh(&config.routes, &stored).await {
            warn!(
                event = "queue_record_unavailable",
                %error,
                "cannot read or write the record of the queues; retrying; until then, paused bindings may send, and reassigned queues may wait"
            );
        }

        // A start is a change from no routes.
        let metrics = prometheus::Registry::new();
        let runtime = Runtime::start(RuntimeParts {
            routes: Vec::new(),
            sources: BTreeMap::new(),
            sinks: BTreeMap::new(),
            store: storage.store(),
            clock: clock.clone(),
            registry: metrics.clone(),
            backoff: Backoff::try_new(RETRY.0, RETRY.1).unwrap_or_default(),
            trail,
            annotate: environment.traces.as_ref().map(|traces| traces.annotate()),
            memory: config.memory,
        })?;
        let control = runtime.control();
        control.use_record(&recorder);
        if let Some(peers) = storage.replica().and_then(Replica::peers) {
            control.search_peers(peers);
        }
        let traces = environment.traces.as_ref();
        let traces = traces
            .map(|traces| traces.start(&config.bridge_id, &runtime.control(), &metrics, &handle));
        let observer = Observer::new(
            &environment,
            runtime.overview(),
            metrics,
            (storage.clone(), recorder.clone(), lease.clone()),
            (config, &sessions),
            clock.clone(),
        );
        let mut service = Self {
            checkpoints: None,
            environment,
            clock,
            sessions,
            drains: JoinSet::new(),
            background: JoinSet::new(),
            runtime,
            observer,
            storage,
            recorder,
            refresh_at: Some(Instant::now() + REFRESH_INTERVAL),
            refreshing: JoinSet::new(),
            has_new_messages: false,
            lease,
            listeners: Vec::new(),
            traces,
            files: (clock_recorder, recording_threads),
        };
        service.start_missing(config)?;
        service.start_drains(config);
        service.start_background();
        control.use_record(&service.recorder);
        if let Some(replica) = service.storage.replica() {
            replica.begin();
        }
        if config.archive.is_some() {
            let resuming = resume_resends(control.clone(), service.clock.clone());
            service.background.spawn_on(resuming, &handle);
        }
        service.listen(config, admin, socket, monitor)?;
        // The first checkpoint is sent at once, so its binding has to run by now.
        service.checkpoints = config.audit.checkpoints.clone().map(|settings| {
            let bridge = config.bridge_id.clone();
            CheckpointTask::spawn(bridge, settings, control, service.observer())
        });
        if !service.environment.checks_conditions {
            service.watch_conditions();
        }
        log_start(config);
        Ok(service)
    }

    fn watch_conditions(&mut self) {
        let observer = self.observer();
        let checking = async move {
            loop {
                sleep(CHECK_INTERVAL).await;
                observer.check();
            }
        };
        let watch = async |stop: CancellationToken| {
            stop.run_until_cancelled(checking).await;
        };
        let task = ListenerTask::spawn("conditions", CHECK_INTERVAL, &self.listeners(), watch);
        self.listeners.push(task);
    }

    fn listen(
        &mut self,
        config: &Config,
        mut admin: Option<Admin>,
        socket: Option<AdminSocket>,
        monitor: Option<Monitor>,
    ) -> io::Result<()> {
        let handle = self.listeners();
        if let Some((admin, options)) = admin.as_ref().zip(config.admin.as_ref()) {
            let (address, encrypted) = (admin.address()?, options.tls.is_some());
            info!(event = "admin_listening", %address, encrypted, "the admin API listens");
        }
        if let Some(socket) = socket {
            let listening = admin.unwrap_or_else(|| Admin::closed(self.clock.clone()));
            admin = Some(listening.with_socket(socket, Handle::current()));
        }
        if let Some(admin) = admin {
            let serve = |stop| admin.serve(self.observer(), self.control(), stop);
            let task = ListenerTask::spawn("admin", ADMIN_GRACE, &handle, serve);
            self.listeners.push(task);
        }
        if let Some(monitor) = monitor {
            let address = monitor.address()?;
            info!(event = "monitor_listening", %address, "the monitor listens for GET /livez, /readyz and /metrics");
            let serve = |stop| monitor.serve(self.observer(), Handle::current(), stop);
            let task = ListenerTask::spawn("monitor", MONITOR_GRACE, &handle, serve);
            self.listeners.push(task);
        }
        Ok(())
    }

    /// Reads the status and the metrics. It may be kept while the service changes and stops.
    pub fn observer(&self) -> Arc<Observer> {
        self.observer.clone()
    }

    /// Does what operators do: find, pause, redrive, delete.
    pub fn control(&self) -> Control {
        self.runtime.control()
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
        let handle = self.environment.listeners.clone();
        handle.unwrap_or_else(Handle::current)
    }

    /// Applies another configuration, and returns what has changed. `force` confirms that messages
    /// are orphaned, left at a source or dropped.
    ///
    /// If this future is dropped before its end, the service can only be stopped.
    ///
    /// # Errors
    /// The change needs a restart or a confirmation, and nothing has changed. Or a route names a
    /// session that the configuration does not have.
    pub async fn reload(&mut self, config: Config, force: bool) -> Result<ReloadPlan, ReloadError> {
        let plan = self.observer.plan_for(&config, ConfigDiff::between).await;
        if !plan.restart.is_empty() {
            return Err(ReloadError::NeedsRestart(plan.restart));
        }
        if !force && !plan.refusals.is_empty() {
            return Err(ReloadError::Refused(plan.refusals));
        }
        if plan.changes.is_empty() {
            // A value may have moved into a variable, which `plan` may read from now on.
            self.observer.set_config(&config, &self.sessions);
            return Ok(plan);
        }
        self.drains.shutdown().await;
        if let Some(lease) = &self.lease {
            lease.reconfigure(&config);
        }
        let current = self.observer.config();
        self.sessions
            .close_changed(&current, &config, &mut self.runtime)
            .await;
        self.storage.reconfigure(&config);
        // A refresh that has begun earlier has the old configuration.
        self.refreshing = JoinSet::new();
        self.start_missing(&config)
            .map_err(|failure| ReloadError::Invalid(vec![failure.with_sources()]))?;
        self.refresh();
        self.sessions.resubscribe(&config).await;
        self.start_drains(&config);
        Ok(plan)
    }

    /// Starts the connections that do not exist yet, and lets the routes of `config` use them.
    fn start_missing(&mut self, config: &Config) -> Result<(), ServiceError> {
        self.use_names(config);
        let publishing = self.storage.replica().map(Replica::publish_permit);
        self.sessions.start_missing(
            config,
            (&self.clock, self.runtime.overview().events()),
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
                let (client_ids, name) = (self.observer.client_ids.clone(), name.clone());
                let draining =
                    drain.run(self.runtime.retirements(), move || client_ids.forget(&name));
                self.drains
                    .spawn(process_task(self.clock.clone(), draining));
            }
        }
    }

    fn start_background(&mut self) {
        let recording = self.observer.client_ids.clone().run(self.clock.clone());
        self.background
            .spawn(process_task(self.clock.clone(), recording));
        let (permit, control) = (self.sessions.exclusive_permit.clone(), self.control());
        let observer = self.observer();
        self.background
            .spawn(process_task(self.clock.clone(), async move {
                loop {
                    term_changed(permit.as_ref(), term(permit.as_ref())).await;
                    let config = observer.config();
                    control.forget_step_state(|session| config.is_exclusive(session));
                }
            }));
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
        self.control().use_record(&self.recorder);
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
    pub async fn shutdown(self) -> Result<ShutdownReport, ServiceError> {
        let drain_timeout = self.observer.config().drain_timeout;
        self.observer.set_stopping();
        drop(self.drains);
        if let Some(checkpoints) = self.checkpoints {
            checkpoints.stop().await;
        }
        let stopped = self.runtime.shutdown(drain_timeout).await;
        drop(self.background);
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
            let closed = match self.files {
                (None, threads) if threads.is_empty() => Ok(()),
                files => spawn_blocking(move || drop(files)).await,
            };
            self.storage.close().await;
            closed
        };
        let closed = timeout(CLOSE_TIMEOUT, closing).await;
        let stopped = stopped.map_err(ServiceError::Flush)?;
        closed.map_err(|_| ServiceError::CloseTimeout(CLOSE_TIMEOUT))??;
        info!(
            event = "stopped",
            unsettled = stopped.unsettled,
            queued = stopped.queued,
            "the bridge has stopped"
        );
        Ok(stopped)
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Service({})", self.observer.config().bridge_id)
    }
}

/// The bridge also runs without its socket.
fn bind_socket(data_dir: &Path) -> Option<AdminSocket> {
    let bound = AdminSocket::bind(data_dir).inspect_err(|error| {
        warn!(
            event = "socket_failed",
            path = %AdminSocket::path(data_dir).display(),
            %error,
            "cannot make the socket for commands on this machine; they need the sections `admin` \
             and `monitor`"
        );
    });
    bound.ok()
}

fn log_start(config: &Config) {
    info!(
        event = "started",
        bridge = %config.bridge_id,
        version = env!("CARGO_PKG_VERSION"),
        routes = config.routes.len(),
        data_dir = %config.data_dir.display(),
        "the bridge runs"
    );
    for (session, identity) in &config.identities {
        info!(
            event = "session_identity",
            %session,
            mode = identity.mode.as_str(),
            suffix = identity.suffix.map(Suffix::as_str),
            client_id = identity.client_id,
            publisher_client_id = identity.publisher_client_id,
            "the session uses this client id until the process ends"
        );
    }
}
