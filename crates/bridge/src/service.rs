//! Puts the whole bridge together: the store, the sessions, the routes and the listeners of one
//! configuration. Only this module knows which transport and which store the bridge uses.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use bridge_config::Config;
use bridge_core::{Backoff, BindingKey, BoxFuture, Clock, Name, Replicas, Store};
use bridge_dlq_admin::{
    Admin, ConfigurationFacts, Described, LeaseFacts, LogEvent, Monitor, NotReloaded, Observed,
    Planned, SessionFacts,
};
use bridge_queue::{BindingInfo, Journal, Locked, RecoveryReport, Snapshot, lock_folder};
use bridge_runtime::{Annotate, Obstacle, Overview, Parts, Runtime, Status, Stopped};
use bridge_trail::{Keeper, Trail};
use bridge_transport::{SessionConfig, SessionKind};
use bridge_transport_kit::fields::GROUP;
use prometheus::proto::MetricFamily;
use prometheus::{Histogram, Registry};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use crate::clock::ClockRecorder;
use crate::difference::{Difference, SessionChange};
use crate::lease::Lease;
use crate::logging;
use crate::process_metrics::{self, ProcessMetrics};
use crate::reload::{Reloaded, Reloads};
use crate::replica::{Change, Changes, Replica};
use crate::resources::Resources;
use crate::sessions::{AnyReader, AnyWriter, Sessions, sinks, sources};
use crate::storage::Storage;
use crate::traces::{self, Exporter, Traces};

/// The shortest and the longest delay before the next try, for a message that was refused for now
/// or could not be stored.
const RETRY: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(30));

/// How long a stop waits for running calls of the admin API.
const ADMIN_PATIENCE: Duration = Duration::from_secs(11);
/// How long a stop waits for running requests to the monitor.
const MONITOR_PATIENCE: Duration = Duration::from_secs(2);

/// The folder of the trail in the data folder.
pub(crate) const TRAIL: &str = "trail";

/// How long received messages may settle when another replica has taken over the queue.
const WITHOUT_QUEUE: Duration = Duration::from_secs(2);

/// Why a service cannot go on.
pub(crate) enum End {
    /// A part has failed, which is a defect.
    Failed(anyhow::Error),
    /// Another replica has taken over the queue, because this one did not renew its lease in time.
    QueueLost,
}

/// A running bridge.
pub(crate) struct Service {
    clock: Arc<dyn Clock>,
    clock_recorder: ClockRecorder,
    sessions: Sessions,
    runtime: Runtime,
    observed: Arc<Observation>,
    storage: Storage,
    /// The lock of the data folder, unless the journal has it.
    folder: Option<Locked>,
    /// What happens to queues that replicas share.
    changes: Option<Changes>,
    trail: Option<Keeper>,
    traces: Option<Exporter>,
    lease: Option<Arc<Lease>>,
    admin: Option<Listening>,
    monitor: Option<Listening>,
}

struct Listening {
    stop: CancellationToken,
    task: JoinHandle<()>,
}

impl Service {
    /// Opens the store, starts the sessions and the routes, and listens. HTTP requests are answered
    /// in the runtime `listeners`.
    ///
    /// Errors such as a port in use, or a data folder that another process uses, are found before
    /// the bridge accepts the first message.
    ///
    /// This future can be dropped before its end. After the first session has started, nothing is
    /// awaited, so a dropped start never leaves sessions running.
    pub(crate) async fn start(
        config: Config,
        reloads: Option<Reloads>,
        listeners: &Handle,
    ) -> anyhow::Result<Self> {
        let syncs = process_metrics::journal_syncs()?;
        let journal = match config.shared_queue {
            None => Some(open_journal(&config, syncs.clone()).await?),
            Some(_) => None,
        };
        // The trail is in this folder also without a journal.
        let folder = match journal {
            None => Some(lock_folder(&config.data_dir).with_context(|| unusable(&config))?),
            Some(_) => None,
        };
        let monitor = match config.monitor {
            Some(address) => Some(listeners.spawn(Monitor::bind(address)).await??),
            None => None,
        };
        let data_dir = config.data_dir.clone();
        let (clock, clock_recorder) =
            tokio::task::spawn_blocking(move || ClockRecorder::start(&data_dir)).await??;
        let admin = match config.admin.clone() {
            Some(options) => {
                let clock = clock.clone();
                let admin = listeners.spawn(async move { Admin::bind(&options, clock).await });
                Some(admin.await??)
            }
            None => None,
        };
        let (trail, trail_keeper) = open_trail(&config, &clock).await;
        let registry = Registry::new();
        registry.register(Box::new(syncs))?;
        let lease = Lease::keep(&config, &clock, &registry)?.map(Arc::new);
        let (storage, opened) = match (journal, &config.shared_queue) {
            (Some((journal, opened)), _) => (Storage::Journal(journal), opened),
            (None, Some(queue)) => {
                let lease = lease.as_ref().map(|lease| lease.keeper());
                let replica = Replica::new(&config, queue, lease, &clock)?;
                (
                    Storage::Shared(Arc::new(replica)),
                    RecoveryReport::default(),
                )
            }
            (None, None) => anyhow::bail!("no store was opened; please report this"),
        };
        if let (Storage::Shared(replica), Some(lease)) = (&storage, &lease) {
            lease.wait_for(replica.permit());
        }
        let paused = match &storage {
            // Without the admin API, this replica would not learn that a binding is resumed.
            Storage::Shared(replica) if admin.is_some() => replica.paused().await,
            Storage::Shared(_) | Storage::Journal(_) => Vec::new(),
        };
        let permits = |session: &Name| lease.as_ref()?.permit(session);
        let mut sessions = Sessions::none();
        sessions.start_missing(&config, &clock, &permits, storage.permit().as_ref());
        let backoff = Backoff::try_new(RETRY.0, RETRY.1).context("the delays between retries")?;
        let traces = Traces::wanted();
        let runtime = Runtime::start(Parts {
            routes: config.routes.clone(),
            sources: sessions.sources(),
            sinks: sessions.sinks(),
            store: storage.store(),
            clock: clock.clone(),
            registry: registry.clone(),
            backoff,
            trail,
            annotate: traces.as_ref().map(|_| traces::pass_on as Annotate),
        })?;
        for binding in &paused {
            // The configuration may not have it any more.
            let _ = runtime.control().pause(binding);
        }
        let traces = traces
            .map(|traces| {
                traces.export(&config.bridge_id, &runtime.control(), &registry, listeners)
            })
            .transpose()?;
        let observed = Arc::new(Observation {
            overview: runtime.overview(),
            configured: RwLock::new(Arc::new(Configured::of(&config, &sessions))),
            reloads,
            storage: storage.clone(),
            process: ProcessMetrics::register(
                &registry,
                &config.bridge_id,
                &opened,
                &config.data_dir,
            )?,
            resources: Resources::register(&registry, clock.wall())?,
            registry,
            lease: lease.clone(),
            stopping: AtomicBool::new(false),
            scraping: Mutex::new(()),
        });
        let changes = match &storage {
            Storage::Journal(journal) => {
                warn_of_orphans(&config, &**journal);
                None
            }
            Storage::Shared(replica) => {
                warn_of_journal(config.data_dir.clone());
                let changes = replica.changes();
                replica.begin();
                Some(changes)
            }
        };
        let admin = match admin {
            Some(admin) => {
                let stop = CancellationToken::new();
                let address = admin.address()?;
                let encrypted = config
                    .admin
                    .as_ref()
                    .is_some_and(|admin| admin.tls.is_some());
                info!(event = "admin_listening", %address, encrypted, "the admin API listens");
                let serving = admin.serve(observed.clone(), runtime.control(), stop.clone());
                let task = listeners.spawn(serving);
                Some(Listening { stop, task })
            }
            None => None,
        };
        let monitor = match monitor {
            Some(monitor) => {
                let stop = CancellationToken::new();
                let address = monitor.address()?;
                info!(event = "monitor_listening", %address, "the monitor listens for GET /livez, /readyz and /metrics");
                let task = listeners.spawn(monitor.serve(
                    observed.clone(),
                    Handle::current(),
                    stop.clone(),
                ));
                Some(Listening { stop, task })
            }
            None => None,
        };
        info!(
            event = "started",
            bridge = %config.bridge_id,
            version = env!("CARGO_PKG_VERSION"),
            routes = config.routes.len(),
            data_dir = %config.data_dir.display(),
            "the bridge runs"
        );
        Ok(Self {
            clock,
            clock_recorder,
            sessions,
            runtime,
            observed,
            storage,
            folder,
            changes,
            trail: trail_keeper,
            traces,
            lease,
            admin,
            monitor,
        })
    }

    /// Applies another configuration, and returns the difference. If a change needs a restart,
    /// nothing changes.
    ///
    /// If this future is dropped before its end, the service can only be stopped.
    pub(crate) async fn reload(&mut self, config: Config) -> anyhow::Result<Difference> {
        let current = self.observed.configured();
        let difference = Difference::between(&current.config, &config);
        if difference.is_empty() || !difference.restart.is_empty() {
            return Ok(difference);
        }
        if let Some(lease) = &self.lease {
            lease.cover(&config);
        }
        let patience = current.config.drain_timeout;
        let closing = self
            .sessions
            .close_changed(&config, &mut self.runtime, patience);
        closing.await;
        if let Storage::Shared(replica) = &self.storage {
            replica.cover(&config);
        }
        let permits = |session: &Name| self.lease.as_ref()?.permit(session);
        let publishing = self.storage.permit();
        self.sessions
            .start_missing(&config, &self.clock, &permits, publishing.as_ref());
        let (sources, sinks) = (self.sessions.sources(), self.sessions.sinks());
        self.runtime
            .change(config.routes.clone(), &sources, sinks)?;
        self.observed
            .set_configured(&config, &self.sessions, &difference);
        self.sessions.subscribe(&config).await;
        Ok(difference)
    }

    /// How many messages wait at a binding. The binding does not have to be in the configuration.
    pub(crate) fn waiting(&self, binding: &BindingKey) -> u64 {
        self.storage.waiting(binding)
    }

    /// The current state of the sessions and the bindings.
    #[cfg_attr(
        not(feature = "demo"),
        expect(dead_code, reason = "only the demo uses it")
    )]
    pub(crate) fn status(&self) -> Status {
        self.observed.overview.status()
    }

    /// The current values of all metrics.
    #[cfg_attr(
        not(feature = "demo"),
        expect(dead_code, reason = "only the demo uses it")
    )]
    pub(crate) fn metrics(&self) -> Vec<MetricFamily> {
        self.observed.metrics()
    }

    /// Waits until the service cannot go on, and returns why.
    pub(crate) async fn ended(&mut self) -> End {
        loop {
            let (admin, monitor) = (ended(&mut self.admin), ended(&mut self.monitor));
            let failure = tokio::select! {
                failure = self.runtime.failed() => failure.into(),
                failure = admin => failure.context("the admin listener failed"),
                failure = monitor => failure.context("the monitor listener failed"),
                change = next(&mut self.changes) => match change {
                    Change::Lost => return End::QueueLost,
                    Change::More => {
                        self.read_again();
                        continue;
                    }
                },
            };
            return End::Failed(failure);
        }
    }

    /// The store that replicas share has more messages than before.
    fn read_again(&self) {
        if let Storage::Shared(replica) = &self.storage {
            replica.announce(|| self.runtime.read_again());
            warn_of_orphans(&self.observed.configured().config, &**replica);
        }
    }

    /// Stops in this order: `/readyz` answers 503, the bridge accepts no new messages, received
    /// messages settle, the store is flushed, the sessions disconnect, the lease is given back, the
    /// listeners close, and the journal closes.
    pub(crate) async fn shutdown(self) -> anyhow::Result<Stopped> {
        let drain_timeout = self.observed.configured().config.drain_timeout;
        self.stop(drain_timeout).await
    }

    /// Stops without its queue, which another replica has now. Returns the configuration for the
    /// next start.
    pub(crate) async fn stop_without_queue(self) -> Config {
        let config = self.observed.configured().config.clone();
        // The source brokers send again what has not settled.
        if let Err(failure) = self.stop(WITHOUT_QUEUE).await {
            info!(
                event = "stopped_without_queue",
                error = format!("{failure:#}")
            );
        }
        config
    }

    async fn stop(self, drain_timeout: Duration) -> anyhow::Result<Stopped> {
        self.observed.stopping.store(true, Ordering::SeqCst);
        let stopped = self.runtime.shutdown(drain_timeout).await;
        if let Storage::Shared(replica) = &self.storage {
            replica.close().await;
        }
        if let Some(lease) = &self.lease {
            lease.release().await;
        }
        if let Some(traces) = self.traces {
            traces.stop().await;
        }
        for (listener, patience) in [
            (self.admin, ADMIN_PATIENCE),
            (self.monitor, MONITOR_PATIENCE),
        ] {
            if let Some(listener) = listener {
                listener.stop.cancel();
                // A finished task has already given its result to `failed`, and must not be awaited
                // again.
                if !listener.task.is_finished() {
                    let _ = tokio::time::timeout(patience, listener.task).await;
                }
            }
        }
        let last = (self.clock_recorder, self.trail, self.folder);
        let closed = self.storage.close(last).await;
        let stopped = stopped.context("the waiting messages could not be written")?;
        closed?;
        info!(
            event = "stopped",
            unsettled = stopped.unsettled,
            queued = stopped.queued,
            "the bridge has stopped"
        );
        Ok(stopped)
    }
}

/// Waits until a listener ends, and returns why. A listener that ends by itself is a defect.
async fn ended(listener: &mut Option<Listening>) -> anyhow::Error {
    let Some(listener) = listener else {
        return std::future::pending().await;
    };
    match (&mut listener.task).await {
        Ok(()) => anyhow!("it ended by itself"),
        Err(failure) => failure.into(),
    }
}

async fn next(changes: &mut Option<Changes>) -> Change {
    match changes {
        Some(changes) => changes.next().await,
        None => std::future::pending().await,
    }
}

/// The state of the service for the admin API, the monitor and the demo.
struct Observation {
    overview: Overview,
    configured: RwLock<Arc<Configured>>,
    reloads: Option<Reloads>,
    storage: Storage,
    registry: Registry,
    process: ProcessMetrics,
    resources: Resources,
    lease: Option<Arc<Lease>>,
    stopping: AtomicBool,
    /// Held while the metrics are updated. Two updates at the same time would count twice, because
    /// each adds the difference to the last value.
    scraping: Mutex<()>,
}

/// The configuration that is in use, and its sessions.
struct Configured {
    config: Config,
    described: Arc<Described>,
    /// The source session of each route.
    sources: BTreeMap<Name, Name>,
    readers: BTreeMap<Name, AnyReader>,
    writers: BTreeMap<Name, AnyWriter>,
}

impl Configured {
    fn of(config: &Config, sessions: &Sessions) -> Self {
        let routes = config.routes.iter();
        Self {
            config: config.clone(),
            described: Arc::new(describe(config)),
            sources: routes
                .map(|route| (route.name.clone(), route.source.clone()))
                .collect(),
            readers: sessions.readers.clone(),
            writers: sessions.writers.clone(),
        }
    }
}

impl Observation {
    fn configured(&self) -> Arc<Configured> {
        let configured = self.configured.read();
        configured.unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Called after a reload: from now on, `config` is the configuration in use.
    fn set_configured(&self, config: &Config, sessions: &Sessions, difference: &Difference) {
        let _one = self.scraping.lock().unwrap_or_else(PoisonError::into_inner);
        let configured = Arc::new(Configured::of(config, sessions));
        let current = self.configured.write();
        *current.unwrap_or_else(PoisonError::into_inner) = configured;
        let sessions = difference.sessions.iter();
        for (session, _) in sessions.filter(|(_, change)| **change != SessionChange::Subscribes) {
            self.process.forget(session);
        }
    }
}

impl Observed for Observation {
    fn status(&self) -> Option<Status> {
        if self.stopping.load(Ordering::SeqCst) {
            return None;
        }
        let mut status = self.overview.status();
        if let Some(lease) = &self.lease {
            let expected = |session: &Name| !lease.is_on_standby(session);
            status.sources.retain(|session, _| expected(session));
            status.sinks.retain(|session, _| expected(session));
            for binding in &mut status.bindings {
                if let Some(Obstacle::NotConnected { session, .. }) = &binding.obstacle
                    && !expected(session)
                {
                    (binding.obstacle, binding.blocked, binding.held) = (None, false, None);
                }
            }
            let configured = self.configured();
            let source = |route: &Name| configured.sources.get(route);
            status
                .refused
                .retain(|route, _| source(route).is_none_or(expected));
        }
        Some(status)
    }

    fn metrics(&self) -> Vec<MetricFamily> {
        self.process.disk(&self.configured().config.data_dir);
        let _one = self.scraping.lock().unwrap_or_else(PoisonError::into_inner);
        let on_standby = |session: &Name| {
            let lease = self.lease.as_ref();
            lease.is_some_and(|lease| lease.is_on_standby(session))
        };
        if let Storage::Shared(replica) = &self.storage {
            self.overview.carry_over(&replica.take_carried_over());
        }
        self.overview.refresh_metrics(&on_standby);
        let configured = self.configured();
        for (session, reader) in &configured.readers {
            self.process.session(session, "reader", &reader.stats());
        }
        for (session, writer) in &configured.writers {
            self.process.session(session, "writer", &writer.stats());
        }
        if let Some(lease) = &self.lease {
            lease.refresh_metrics();
        }
        if let Some(facts) = self.configuration() {
            self.process.configuration(&facts);
        }
        match &self.storage {
            Storage::Journal(journal) => self.process.journal(&journal.stats()),
            Storage::Shared(replica) => self.process.database(replica.problem().is_some()),
        }
        self.process.log(logging::lost_lines());
        self.resources.refresh();
        self.registry.gather()
    }

    fn described(&self) -> Arc<Described> {
        self.configured().described.clone()
    }

    fn lease(&self) -> Option<LeaseFacts> {
        self.lease.as_ref().map(|lease| lease.facts())
    }

    fn replicas(&self) -> Option<Arc<dyn Replicas>> {
        match &self.storage {
            Storage::Journal(_) => None,
            Storage::Shared(replica) => Some(replica.clone()),
        }
    }

    fn events(&self) -> Vec<LogEvent> {
        logging::latest_events()
    }

    fn configuration(&self) -> Option<ConfigurationFacts> {
        self.reloads.as_ref().map(Reloads::facts)
    }

    fn plan(&self, text: Vec<u8>) -> BoxFuture<'_, Result<Planned, NotReloaded>> {
        Box::pin(async {
            let reloads = self.reloads.as_ref().ok_or(NotReloaded::Stopping)?;
            let new = reloads.parse(text).await?;
            let difference = Difference::between(&self.configured().config, &new);
            Ok(difference.planned(&|binding| self.storage.waiting(binding)))
        })
    }

    fn reload(&self) -> BoxFuture<'_, Reloaded> {
        Box::pin(async {
            match &self.reloads {
                Some(reloads) => reloads.reload().await,
                None => Err(NotReloaded::Stopping),
            }
        })
    }
}

/// The facts about the configuration that the admin API shows. They contain no secrets.
pub(crate) fn describe(config: &Config) -> Described {
    let (sources, sinks) = (sources(config), sinks(config));
    let facts = |session: &SessionConfig| {
        let (read, written) = (
            sources.contains(&session.name),
            sinks.contains(&session.name),
        );
        let writes_as = if read {
            &session.publisher_client_id
        } else {
            &session.client_id
        };
        SessionFacts {
            name: session.name.clone(),
            brokers: session.brokers.iter().map(ToString::to_string).collect(),
            transport: "MQTT",
            protocol: session.protocol.to_string(),
            reads_as: read.then(|| session.client_id.clone()),
            writes_as: written.then(|| writes_as.clone()),
            mode: match session.kind {
                SessionKind::Ephemeral => "ephemeral".to_owned(),
                SessionKind::Persistent { .. } => "persistent".to_owned(),
            },
        }
    };
    let others = config.other_sessions.iter().map(|(name, session)| {
        let (description, settings) = (session.transport.description(), &session.settings);
        let has_group = description
            .session_fields
            .iter()
            .any(|field| field.name == GROUP.name);
        SessionFacts {
            name: name.clone(),
            brokers: settings.urls().map(ToString::to_string).collect(),
            transport: description.name,
            protocol: String::new(),
            reads_as: sources.contains(name).then(|| {
                if has_group {
                    settings.group()
                } else {
                    String::new()
                }
            }),
            writes_as: sinks.contains(name).then(String::new),
            mode: String::new(),
        }
    });
    Described {
        bridge: config.bridge_id.clone(),
        version: env!("CARGO_PKG_VERSION"),
        routes: config.routes.clone(),
        sessions: config.sessions.values().map(facts).chain(others).collect(),
    }
}

/// Opens the journal; `syncs` counts how long each sync of its files takes.
async fn open_journal(
    config: &Config,
    syncs: Histogram,
) -> anyhow::Result<(Arc<Journal>, RecoveryReport)> {
    let options = journal_options(config);
    let data_dir = config.data_dir.clone();
    let on_sync = Arc::new(move |took: Duration| syncs.observe(took.as_secs_f64()));
    let opened =
        tokio::task::spawn_blocking(move || Journal::open_timed(&data_dir, options, on_sync));
    let (journal, report) = opened
        .await
        .context("opening the journal")?
        .with_context(|| unusable(config))?;
    Ok((Arc::new(journal), report))
}

fn unusable(config: &Config) -> String {
    let folder = config.data_dir.display();
    format!("cannot use the folder {folder} (data_dir)")
}

/// Opens the trail. If this fails, the bridge runs without a trail.
async fn open_trail(config: &Config, clock: &Arc<dyn Clock>) -> (Trail, Option<Keeper>) {
    let Some(limits) = config.trail else {
        return (Trail::default(), None);
    };
    let folder = config.data_dir.join(TRAIL);
    let (inner, clock) = (folder.clone(), clock.clone());
    let opened = tokio::task::spawn_blocking(move || Trail::open(&inner, limits, clock));
    match opened.await.map_err(io::Error::other).flatten() {
        Ok((trail, keeper)) => (trail, Some(keeper)),
        Err(error) => {
            error!(
                event = "trail_failed",
                folder = %folder.display(),
                %error,
                "cannot open the trail: the bridge does not record what becomes of messages until \
                 the next start"
            );
            (Trail::default(), None)
        }
    }
}

/// The options of the journal from the configuration.
pub(crate) fn journal_options(config: &Config) -> bridge_queue::JournalOptions {
    bridge_queue::JournalOptions {
        segment_bytes: config.journal.segment_size,
        ..bridge_queue::JournalOptions::default()
    }
}

/// Reads the journal in the background, and logs how many messages are still in it.
fn warn_of_journal(data_dir: PathBuf) {
    if !Snapshot::exists(&data_dir) {
        return;
    }
    tokio::task::spawn_blocking(move || {
        let snapshot = match Snapshot::of(&data_dir) {
            Ok(snapshot) => snapshot,
            Err(failure) => {
                warn!(
                    event = "journal_left",
                    error = %failure,
                    data_dir = %data_dir.display(),
                    "there still is a journal, but it cannot be read"
                );
                return;
            }
        };
        let bindings = snapshot.inspection().bindings;
        let left = bindings.iter().map(|binding| {
            let BindingInfo {
                queue,
                deferred,
                dead_letters,
                ..
            } = binding;
            [queue, deferred, dead_letters].map(|view| view.quantity.entries)
        });
        let left: u64 = left.flatten().sum();
        if left > 0 {
            warn!(
                event = "journal_left",
                messages = left,
                data_dir = %data_dir.display(),
                "messages were left in the journal and are not sent: stop the bridge, and move them \
                 with `bridge queue move --to postgres`"
            );
        }
    });
}

/// Logs the bindings that are in the store, but not in the configuration. Their messages are kept
/// and not sent.
fn warn_of_orphans(config: &Config, store: &dyn Store) {
    let named: BTreeSet<_> = config
        .routes
        .iter()
        .flat_map(|route| route.bindings.iter().map(|b| (&route.name, &b.name)))
        .collect();
    for key in store.bindings() {
        if !named.contains(&(&key.route, &key.binding)) {
            let usage = store.usage(&key);
            warn!(
                event = "orphaned_binding",
                binding = %key,
                queued = usage.queue.entries,
                deferred = usage.deferred.entries,
                dead_letters = usage.dead_letters.entries,
                "the configuration does not have this binding: its messages are kept, and sent when \
                 the binding is in the configuration again"
            );
        }
    }
}
