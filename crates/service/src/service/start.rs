//! Starts a service: first everything that can fail or wait, then the sessions and the listeners.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bridge_control::Controller;
use bridge_core::{Backoff, Clock, StateStore, process_task};
use bridge_dlq_admin::{
    Admin, AdminSocket, Monitor, remake_after_clock_corrections, resume_resends,
};
use bridge_files::StateFolder;
use bridge_runtime::{QueueRecorder, Runtime, RuntimeParts};
use bridge_trail::Trail;
use bridge_transport_kit::Suffix;
use futures_util::future::{LocalBoxFuture, OptionFuture};
use tokio::runtime::Handle;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::checkpoints::CheckpointTask;
use super::first_start;
use super::listener::ListenerTask;
use super::{CLOSE_TIMEOUT, FolderWriters, REFRESH_INTERVAL, Service, SubstituteTasks, recording};
use crate::cluster::lease::{Lease, term, term_changed};
use crate::cluster::pauses::PausesPermit;
use crate::config::Config;
use crate::environment::Environment;
use crate::error::ServiceError;
use crate::expressions::ExpressionCompiler;
use crate::observer::{Observer, ObserverParts};
use crate::sessions::Sessions;
use crate::storage::clock::{ClockRecorder, TrackedClock};
use crate::storage::documents::DocumentFaults;
use crate::storage::shared::Replica;
use crate::storage::{OpenStore, StoreContext};
use crate::telemetry::metrics;

/// The shortest and the longest delay before the next try, for a message that was refused for now
/// or could not be stored.
const RETRY: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(30));
/// How often the conditions are checked if nobody asks for them.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a stop waits for running calls of the admin API.
const ADMIN_GRACE: Duration = Duration::from_secs(11);
/// How long a stop waits for running requests to the monitor.
const MONITOR_GRACE: Duration = Duration::from_secs(2);

/// The clock of a service.
struct ServiceClock {
    clock: Arc<dyn Clock>,
    /// The same clock, if it is that of the system. Its jumps are recorded in the data folder.
    tracked: Option<Arc<TrackedClock>>,
}

/// The ports and the socket of a service. They are bound, and serve no request yet.
struct BoundListeners {
    monitor: Option<Monitor>,
    admin: Option<Admin>,
    socket: Option<AdminSocket>,
}

// === impl Service ===

impl Service {
    /// Opens the store, starts the sessions and the routes, and listens.
    ///
    /// This future can be dropped before its end. After the first session has started, nothing is
    /// awaited, so a dropped start never leaves sessions running.
    ///
    /// # Errors
    /// A port is in use, the data folder cannot be used, or this is the first start and the file leaves a
    /// choice open. The bridge has accepted no message then.
    pub fn start(
        config: Config,
        mut environment: Environment,
    ) -> LocalBoxFuture<'static, Result<Self, ServiceError>> {
        Box::pin(async move {
            if let Some(file) = &environment.file {
                environment.registry = file.registry().clone();
            }
            first_start::require_choices(&config).await?;
            let time = ServiceClock::open(&config, &environment).await?;
            let lease = Lease::new(&config, environment.lease_store.clone(), &time.clock)?;
            let lease = lease.map(Arc::new);
            let started = async {
                let context = StoreContext {
                    config: &config,
                    clock: &time.clock,
                    on_idle: environment.on_idle,
                    lease: &|| Some(lease.as_ref()?.start()),
                };
                let storage = environment.registry.store(&config)?.open(&context).await?;
                let start =
                    Self::start_on(storage.clone(), &config, environment, &time, lease.clone());
                let started = Box::pin(start).await;
                if started.is_err() {
                    OptionFuture::from(storage.replica().map(Replica::hand_over)).await;
                    // The error of the start says more than a store that does not close.
                    let _ = timeout(CLOSE_TIMEOUT, storage.close()).await;
                }
                started
            };
            let started = started.await;
            // Otherwise a replica that fails at each start would keep the others on standby.
            if started.is_err()
                && let Some(lease) = lease
            {
                lease.release().await;
            }
            started
        })
    }

    /// The part of the start that needs the open store.
    async fn start_on(
        storage: Arc<dyn OpenStore>,
        config: &Config,
        environment: Environment,
        time: &ServiceClock,
        lease: Option<Arc<Lease>>,
    ) -> Result<Self, ServiceError> {
        let clock = &time.clock;
        let listeners = BoundListeners::bind(config, &environment, clock).await?;
        let faults = DocumentFaults::default();
        let clock_recorder = time.record_in(&config.data_dir, faults.clone()).await?;
        let (trail, trail_threads) = recording::open(config, &*storage, clock).await?;
        storage.use_trail(&trail);
        let mut sessions = no_sessions_yet(config, &*storage, lease.as_deref(), &faults);
        // A shared queue has the pauses itself.
        let pair_state = (sessions.lease_state.clone()).filter(|_| storage.replica().is_none());
        let pauses = wait_for_pauses(&mut sessions, pair_state.is_some());
        let recorder = read_queue_record(config, &*storage, &sessions.state, pair_state).await;

        let metrics = metrics::new_registry();
        let runtime = idle_runtime(config, &environment, &*storage, clock, trail, &metrics)?;
        runtime.handle().use_record(&recorder);
        let expressions = ExpressionCompiler::new(Some(config));
        let controller =
            Controller::new(runtime.handle().clone()).with_expressions(expressions.clone());
        if let Some(peers) = storage.replica().and_then(Replica::peers) {
            controller.control().search_peers(peers);
        }
        let traces = environment.traces.as_ref().map(|traces| {
            let threads = environment.listener_runtime();
            traces.start(&config.bridge_id, &controller.control(), &metrics, &threads)
        });
        let observed = ObserverParts {
            overview: runtime.overview(),
            expressions,
            metrics,
            storage: storage.clone(),
            recorder: recorder.clone(),
            document_faults: faults,
            lease: lease.clone(),
            clock: clock.clone(),
        };
        let mut service = Self {
            observer: Observer::new(observed, &environment, config, &sessions),
            environment,
            clock: clock.clone(),
            sessions,
            drains: JoinSet::new(),
            substitutes: SubstituteTasks::default(),
            background: JoinSet::new(),
            runtime,
            controller,
            storage,
            recorder,
            refresh_at: Some(Instant::now() + REFRESH_INTERVAL),
            refreshing: JoinSet::new(),
            has_new_messages: false,
            lease,
            listeners: Vec::new(),
            checkpoints: None,
            traces,
            folder_writers: FolderWriters {
                clock: clock_recorder,
                trail: trail_threads,
            },
        };
        service.begin(config, listeners)?;
        if let Some(pauses) = pauses {
            let runtime = service.runtime.handle().clone();
            let following = pauses.follow(service.recorder.clone(), runtime);
            (service.background).spawn(process_task(clock.clone(), following));
        }
        Ok(service)
    }

    /// Starts the sessions, the routes and all tasks. Nothing is awaited from here on.
    fn begin(&mut self, config: &Config, listeners: BoundListeners) -> Result<(), ServiceError> {
        self.start_missing(config)?;
        self.start_drains(config);
        self.start_background();
        self.runtime.handle().use_record(&self.recorder);
        if let Some(replica) = self.storage.replica() {
            replica.begin();
        }
        if config.archive.is_some() {
            let resuming = resume_resends(self.control(), self.clock.clone());
            self.background.spawn_on(resuming, &self.listeners());
            let remaking = remake_after_clock_corrections(self.control(), self.clock.clone());
            self.background.spawn_on(remaking, &self.listeners());
        }
        self.listen(config, listeners)?;
        // The first checkpoint is sent at once, so its binding has to run by now.
        self.checkpoints = config.audit.checkpoints.clone().map(|settings| {
            let bridge = config.bridge_id.clone();
            CheckpointTask::spawn(bridge, settings, self.control(), self.observer())
        });
        if !self.environment.checks_conditions {
            self.watch_conditions();
        }
        log_start(config);
        Ok(())
    }

    fn start_background(&mut self) {
        let recording = self.observer.client_ids.clone().run(self.clock.clone());
        self.background
            .spawn(process_task(self.clock.clone(), recording));
        if let Some(replica) = self.storage.replica() {
            let transfers = replica.transfers(self.runtime.handle().clone());
            self.background
                .spawn(process_task(self.clock.clone(), transfers));
        }
        let permit = self.sessions.exclusive_permit.clone();
        let (runtime, observer) = (self.runtime.handle().clone(), self.observer());
        self.background
            .spawn(process_task(self.clock.clone(), async move {
                let mut seen = term(permit.as_ref());
                loop {
                    term_changed(permit.as_ref(), seen).await;
                    seen = term(permit.as_ref());
                    let config = observer.config();
                    runtime
                        .forget_step_state(seen.is_some(), |session| config.is_exclusive(session));
                }
            }));
    }

    fn listen(&mut self, config: &Config, bound: BoundListeners) -> io::Result<()> {
        let (handle, mut admin) = (self.listeners(), bound.admin);
        if let Some((admin, options)) = admin.as_ref().zip(config.admin.as_ref()) {
            let (address, encrypted) = (admin.address()?, options.tls.is_some());
            info!(event = "admin_listening", %address, encrypted, "the admin API listens");
        }
        if let Some(socket) = bound.socket {
            let listening = admin.unwrap_or_else(|| Admin::closed(self.clock.clone()));
            admin = Some(listening.with_socket(socket, Handle::current()));
        }
        if let Some(admin) = admin {
            let serve = |stop| admin.serve(self.observer(), self.control(), stop);
            let task = ListenerTask::spawn("admin", ADMIN_GRACE, &handle, serve);
            self.listeners.push(task);
        }
        if let Some(monitor) = bound.monitor {
            let address = monitor.address()?;
            info!(event = "monitor_listening", %address, "the monitor listens for GET /livez, /readyz and /metrics");
            let serve = |stop| monitor.serve(self.observer(), Handle::current(), stop);
            let task = ListenerTask::spawn("monitor", MONITOR_GRACE, &handle, serve);
            self.listeners.push(task);
        }
        Ok(())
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
}

// === impl ServiceClock ===

impl ServiceClock {
    async fn open(config: &Config, environment: &Environment) -> Result<Self, ServiceError> {
        if let Some(clock) = environment.clock.clone() {
            let tracked = None;
            return Ok(Self { clock, tracked });
        }
        let folder = config.data_dir.clone();
        let tracked = Arc::new(spawn_blocking(move || TrackedClock::open(&folder)).await?);
        Ok(Self {
            clock: tracked.clone(),
            tracked: Some(tracked),
        })
    }

    /// Begins to record the jumps of the clock. The data folder has to be locked by now.
    async fn record_in(
        &self,
        data_dir: &Path,
        faults: DocumentFaults,
    ) -> Result<Option<ClockRecorder>, ServiceError> {
        let Some(clock) = self.tracked.clone() else {
            return Ok(None);
        };
        let folder = data_dir.to_owned();
        let recorder = spawn_blocking(move || ClockRecorder::start(clock, &folder, &faults));
        Ok(Some(recorder.await??))
    }
}

// === impl BoundListeners ===

impl BoundListeners {
    async fn bind(
        config: &Config,
        environment: &Environment,
        clock: &Arc<dyn Clock>,
    ) -> Result<Self, ServiceError> {
        let threads = environment.listener_runtime();
        let monitor = match config.monitor {
            Some(address) => Some(threads.spawn(Monitor::bind(address)).await??),
            None => None,
        };
        let admin = match config.admin.clone() {
            Some(options) => {
                let clock = clock.clone();
                let admin = threads.spawn(async move { Admin::bind(&options, clock).await });
                Some(admin.await??)
            }
            None => None,
        };
        let socket = if environment.has_socket {
            let folder = config.data_dir.clone();
            threads.spawn_blocking(move || bind_socket(&folder)).await?
        } else {
            None
        };
        Ok(Self {
            monitor,
            admin,
            socket,
        })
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

/// What all sessions share. This begins to ask for the lease.
fn no_sessions_yet(
    config: &Config,
    storage: &dyn OpenStore,
    lease: Option<&Lease>,
    faults: &DocumentFaults,
) -> Sessions {
    let folder = || Arc::new(StateFolder::of_data_dir(&config.data_dir)) as _;
    let state: Arc<dyn StateStore> = storage.state().unwrap_or_else(folder);
    let lease_state = lease
        .and_then(Lease::state)
        .filter(|it| !Arc::ptr_eq(it, &state));
    let lease_permit = lease.map(Lease::start);
    Sessions {
        readers: BTreeMap::new(),
        writers: BTreeMap::new(),
        client_ids_are_behind: Arc::default(),
        retained: (storage.store().retained_store().records().cloned()).unwrap_or_default(),
        exchanges: storage.store().exchanges().cloned(),
        lease_state: lease_state.map(|it| faults.watch(it)),
        state: faults.watch(state),
        exclusive_permit: (storage.replica().and_then(Replica::exclusive_permit)).or(lease_permit),
    }
}

/// Lets the exclusive sessions of a pair wait until the pauses beside the lease are read.
fn wait_for_pauses(sessions: &mut Sessions, is_pair: bool) -> Option<Arc<PausesPermit>> {
    let lease = sessions.exclusive_permit.as_mut().filter(|_| is_pair)?;
    let pauses = Arc::new(PausesPermit::new(lease.clone()));
    *lease = pauses.clone();
    Some(pauses)
}

/// Reads which bindings are paused, and which queues were reassigned. A failure does not stop the start.
async fn read_queue_record(
    config: &Config,
    storage: &dyn OpenStore,
    state: &Arc<dyn StateStore>,
    pair_state: Option<Arc<dyn StateStore>>,
) -> Arc<QueueRecorder> {
    let recorder = QueueRecorder::new(state.clone(), storage.replica().is_some());
    let recorder = recorder.with_pauses_in(pair_state);
    let stored = storage.store().bindings();
    if let Err(error) = recorder.refresh(&config.routes, &stored).await {
        warn!(
            event = "queue_record_unavailable",
            %error,
            "cannot read or write the record of the queues; retrying; until then, paused bindings may send, and reassigned queues may wait"
        );
    }
    // The other replica may have paused a binding meanwhile. `PausesPermit` retries, and logs a failure.
    drop(recorder.share_pauses(false).await);
    Arc::new(recorder)
}

/// A runtime without routes. The start then adds the routes in the same way as a reload does.
fn idle_runtime(
    config: &Config,
    environment: &Environment,
    storage: &dyn OpenStore,
    clock: &Arc<dyn Clock>,
    trail: Trail,
    metrics: &prometheus::Registry,
) -> Result<Runtime, ServiceError> {
    Ok(Runtime::start(RuntimeParts {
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
    })?)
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
