//! The state of a service for the admin API, the monitor, and the program that runs it.

pub(crate) mod credentials;
pub(crate) mod symptoms;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bridge_core::{BoxFuture, Clock, LinkState, Name, QoS, Replicas, StateStore, Timestamp};
use bridge_dlq_admin::{
    BridgeInfo, LeaseStatus, ManagedBridge, NamedToken, ReloadError, ReloadPlan, SessionSummary,
};
use bridge_runtime::{
    ConditionType, LeaveFacts, QueueRecorder, RuntimeStatus, ServiceFacts, StatusReader, Symptom,
};
use bridge_transport_kit::{SessionReader, SessionStats, SessionWriter};
use parking_lot::{Mutex, RwLock};
use prometheus::proto::MetricFamily;
use tokio_util::sync::CancellationToken;

use crate::cluster::lease::Lease;
use crate::cluster::leave::{leave_warnings, leaving, member_ids};
use crate::config::Config;
use crate::environment::{Environment, Log};
use crate::expressions::ExpressionCompiler;
use crate::reload::config_file::{ConfigFile, Reloaded};
use crate::reload::difference::ConfigDiff;
use crate::reload::plan::{StoredQueues, plan_with};
use crate::sessions::client_ids::ClientIdRecorder;
use crate::sessions::{Sessions, has_one_connection, roles};
use crate::storage::OpenStore;
use crate::storage::documents::DocumentFaults;
use crate::storage::shared::Replica;
use crate::telemetry::metrics::Samples;

/// Reads the status and the metrics of a service.
pub struct Observer {
    overview: StatusReader,
    expressions: Arc<ExpressionCompiler>,
    /// The metrics of the routes.
    metrics: prometheus::Registry,
    clock: Arc<dyn Clock>,
    storage: Arc<dyn OpenStore>,
    recorder: Arc<QueueRecorder>,
    pub(crate) client_ids: Arc<ClientIdRecorder>,
    document_faults: DocumentFaults,
    lease: Option<Arc<Lease>>,
    file: Option<ConfigFile>,
    log: Option<Arc<dyn Log>>,
    applied: RwLock<Arc<Applied>>,
    stopping: AtomicBool,
    /// Cancelled when an operator tells this replica to leave its group.
    pub(crate) leave_request: CancellationToken,
    /// Why the latest checkpoint of the trail was not sent.
    checkpoint_problem: Mutex<Option<String>>,
    /// Held while the metrics of the routes are updated. Two updates at the same time would count
    /// twice, because each adds the difference to the last value.
    scraping: Mutex<()>,
}

/// The parts of a service that an [`Observer`] reads.
pub(crate) struct ObserverParts {
    pub(crate) overview: StatusReader,
    pub(crate) expressions: Arc<ExpressionCompiler>,
    pub(crate) metrics: prometheus::Registry,
    pub(crate) storage: Arc<dyn OpenStore>,
    pub(crate) recorder: Arc<QueueRecorder>,
    pub(crate) document_faults: DocumentFaults,
    pub(crate) lease: Option<Arc<Lease>>,
    pub(crate) clock: Arc<dyn Clock>,
}

/// The configuration that is in use, and its connections.
struct Applied {
    config: Arc<Config>,
    described: Arc<BridgeInfo>,
    certificates: credentials::Certificates,
    readers: BTreeMap<Name, Arc<dyn SessionReader>>,
    writers: BTreeMap<Name, Arc<dyn SessionWriter>>,
    /// The sessions whose reader and writer share a connection.
    one_connection: BTreeSet<Name>,
}

impl Applied {
    fn new(config: &Config, sessions: &Sessions) -> Arc<Self> {
        Arc::new(Self {
            config: Arc::new(config.clone()),
            described: Arc::new(describe(config)),
            certificates: credentials::Certificates::new(config),
            readers: sessions.readers.clone(),
            writers: sessions.writers.clone(),
            one_connection: (config.sessions.keys())
                .filter(|name| has_one_connection(config, name))
                .cloned()
                .collect(),
        })
    }

    /// Each connection with its session, its role and its counters.
    fn connections(&self) -> impl Iterator<Item = (&Name, &'static str, SessionStats)> {
        let is_shared = |name| self.one_connection.contains(name);
        let readers = self.readers.iter().map(move |(name, reader)| {
            let role = if is_shared(name) { "both" } else { "reader" };
            (name, role, reader.stats())
        });
        let writers = self
            .writers
            .iter()
            .filter(move |(name, _)| !is_shared(name));
        readers.chain(writers.map(|(name, writer)| (name, "writer", writer.stats())))
    }
}

impl Observer {
    pub(crate) fn new(
        parts: ObserverParts,
        environment: &Environment,
        config: &Config,
        sessions: &Sessions,
    ) -> Arc<Self> {
        let observer = Arc::new(Self {
            overview: parts.overview,
            expressions: parts.expressions,
            metrics: parts.metrics,
            storage: parts.storage,
            recorder: parts.recorder,
            client_ids: Arc::new(ClientIdRecorder::new(config, sessions)),
            document_faults: parts.document_faults,
            lease: parts.lease,
            file: environment.file.clone(),
            log: environment.log.clone(),
            applied: RwLock::new(Applied::new(config, sessions)),
            clock: parts.clock,
            stopping: AtomicBool::new(false),
            leave_request: CancellationToken::new(),
            checkpoint_problem: Mutex::default(),
            scraping: Mutex::new(()),
        });
        let weak = Arc::downgrade(&observer);
        let facts = move || weak.upgrade().map_or_default(|observer| observer.facts());
        observer.overview.add_service(facts);
        observer
    }

    /// What the routes cannot know of the conditions.
    fn facts(&self) -> ServiceFacts {
        let (mut facts, applied) = (ServiceFacts::default(), self.applied());
        facts.one_connection.clone_from(&applied.one_connection);
        facts.budgets.memory = Some(applied.config.memory.bytes());
        facts.leave = self.leave_request.is_cancelled().then(|| LeaveFacts {
            has_begun: applied.config.is_leaving,
            is_store_shared: self.storage.replica().is_some(),
        });
        if let Some(lease) = &self.lease {
            lease.add_facts(&mut facts);
        }
        // The store needs to know whether this replica is on standby.
        self.storage.add_facts(&mut facts);
        let found = &mut facts.symptoms;
        found.extend(self.file.as_ref().and_then(ConfigFile::symptom));
        found.extend(symptoms::open_choices(&applied.config));
        let problem = self.checkpoint_problem.lock().clone();
        found.extend(problem.map(|problem| {
            let summary = "the checkpoints of the trail are not sent";
            Symptom::new(ConditionType::TrailIncomplete, summary).because(problem)
        }));
        found.extend(self.client_ids.symptoms());
        found.extend(self.document_faults.symptom());
        for (session, _, stats) in applied.connections() {
            found.extend(symptoms::losses(session, &stats));
            if stats.downgraded_subscriptions > 0 {
                let cause = "the broker grants the subscriptions with a lower QoS";
                found.extend(symptoms::lowered_qos(&applied.config, session, cause));
            }
            found.extend(symptoms::destination_loss(session, &stats));
            found.extend(symptoms::takeovers(session, &stats));
            found.extend(symptoms::unexplained_closes(session, &stats));
        }
        for (session, writer) in &applied.writers {
            if matches!(writer.link(), LinkState::Up { limits, .. } if limits.maximum_qos < QoS::ExactlyOnce)
            {
                let cause = "the broker announces a lower Maximum QoS";
                found.extend(symptoms::lowered_qos(&applied.config, session, cause));
            }
        }
        found.extend(credentials::renewal_faults(&applied.config));
        found.extend((applied.certificates).symptoms(&applied.config, self.clock.wall()));
        facts
    }

    pub(crate) fn set_checkpoint_problem(&self, problem: Option<String>) {
        *self.checkpoint_problem.lock() = problem;
    }

    /// The configuration that is in use.
    pub fn config(&self) -> Arc<Config> {
        self.applied().config.clone()
    }

    /// The conditions, and the state of the sessions and bindings, also during a stop.
    pub fn snapshot(&self) -> RuntimeStatus {
        self.overview.status()
    }

    /// Checks the conditions, and logs those that have begun or ended. `None` during a stop.
    pub fn check(&self) -> Option<RuntimeStatus> {
        (!self.is_stopping()).then(|| self.overview.check())
    }

    /// Records the end of all conditions, and the counts of the last minute.
    pub(crate) fn end_timeline(&self) {
        self.overview.end();
    }

    /// The current values of all metrics, in the order of their names.
    pub fn metrics(&self) -> Vec<MetricFamily> {
        let (mut samples, applied) = (Samples::default(), self.applied());
        {
            let _one = self.scraping.lock();
            self.overview.carry_over(
                &self
                    .storage
                    .replica()
                    .map_or_default(Replica::take_carried_over),
            );
            let lease = self.lease.as_ref();
            let on_standby =
                |session: &Name| lease.is_some_and(|lease| lease.is_on_standby(session));
            self.overview.refresh_metrics(&on_standby);
            samples.extend(self.metrics.gather());
        }
        for (session, role, stats) in applied.connections() {
            // The alert `BridgeSessionDown` would fire for the gauges of a closed session.
            if !self.overview.is_closed(session) {
                samples.session_gauges(session, role, &stats);
            }
            samples.session_counters(session, role, &stats);
        }
        applied.certificates.metrics(&applied.config, &mut samples);
        samples.build_info(&applied.config.bridge_id);
        self.storage.metrics(&mut samples);
        let conditions = self.overview.status().conditions;
        samples.conditions(&conditions);
        let of_store = [ConditionType::DiskFull, ConditionType::StoreFailing];
        let fails = conditions.iter().any(|one| of_store.contains(&one.kind));
        samples.gauge(
            "bridge_database_failed",
            "1 while the database with the queue does not answer, or cannot be used.",
            &[],
            (fails && self.storage.replica().is_some()).into(),
        );
        if let Some(lease) = &self.lease {
            lease.metrics(&mut samples);
        }
        if let Some(file) = &self.file {
            file.metrics(&mut samples);
        }
        if let Some(log) = &self.log {
            samples.counter(
                "bridge_log_lines_lost_total",
                "Lines of the log that are lost, because the output was too slow or failed.",
                &[],
                log.lost_lines(),
            );
        }
        samples.into_families()
    }

    /// What a reload with `new` would do to the messages that wait now.
    pub(crate) async fn plan_for(
        &self,
        new: &Config,
        compare: fn(&Config, &Config) -> ConfigDiff,
    ) -> ReloadPlan {
        let (old, store) = (self.config(), self.storage.store());
        let stored = StoredQueues {
            store: &*store,
            record: self.recorder.record(),
            status: Some(self.snapshot()),
            now: self.clock.wall(),
        };
        let retired = old.is_leaving.then(|| leaving(new));
        let new = retired.as_ref().unwrap_or(new);
        plan_with(&compare(&old, new), &old, new, Some(&stored)).await
    }

    /// Called after a reload: from now on, `config` is the configuration in use.
    pub(crate) fn set_config(&self, config: &Config, sessions: &Sessions) {
        let applied = Applied::new(config, sessions);
        self.client_ids.set_config(applied.config.clone());
        self.expressions.set_config(config);
        self.overview.set_table_bytes(config.tables.content.bytes());
        *self.applied.write() = applied;
    }

    pub(crate) fn set_stopping(&self) {
        self.stopping.store(true, Ordering::SeqCst);
    }

    fn applied(&self) -> Arc<Applied> {
        self.applied.read().clone()
    }
}

impl fmt::Debug for Observer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Observer({})", self.config().bridge_id)
    }
}

impl ManagedBridge for Observer {
    fn status(&self) -> Option<RuntimeStatus> {
        (!self.is_stopping()).then(|| self.overview.status())
    }

    fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::SeqCst)
    }

    fn raised_alarms(&self) -> Vec<(Name, bridge_core::RaisedAlarm)> {
        self.overview.raised_alarms()
    }

    fn has_opened_stores(&self) -> bool {
        let lease = self.lease.as_ref();
        self.storage.replica().is_none_or(Replica::has_opened)
            && lease.is_none_or(|lease| lease.has_answered())
    }

    fn metrics(&self) -> Vec<MetricFamily> {
        Self::metrics(self)
    }

    fn message_counters(&self) -> Vec<MetricFamily> {
        self.overview.message_counters()
    }

    fn described(&self) -> Arc<BridgeInfo> {
        self.applied().described.clone()
    }

    fn session_bytes(&self) -> BTreeMap<Name, (u64, u64)> {
        let mut sums = BTreeMap::<_, (u64, u64)>::new();
        for (session, _, stats) in self.applied().connections() {
            if let Some(bytes) = stats.bytes {
                let sum = sums.entry(session.clone()).or_default();
                *sum = (sum.0 + bytes.sent, sum.1 + bytes.received);
            }
        }
        sums
    }

    fn lease(&self) -> Option<LeaseStatus> {
        self.lease.as_ref().map(|lease| lease.status())
    }

    fn replicas(&self) -> Option<Arc<dyn Replicas>> {
        self.storage.replica().map(Replica::replicas)
    }

    fn shared_state(&self) -> Option<Arc<dyn StateStore>> {
        Some(self.document_faults.watch(self.storage.replica()?.state()?))
    }

    fn member_ids(&self) -> Vec<String> {
        member_ids(&self.config())
    }

    fn leave_warnings(&self) -> Vec<String> {
        leave_warnings(&self.config())
    }

    fn leave(&self) {
        self.leave_request.cancel();
    }

    fn tokens(&self) -> Option<Vec<NamedToken>> {
        Some(self.config().admin.as_ref()?.tokens.clone())
    }

    fn redacted_configuration(&self) -> Option<Arc<str>> {
        Some(self.config().redacted.clone())
    }

    fn configured(&self) -> Option<Timestamp> {
        self.file.as_ref().map(ConfigFile::applied_at)
    }

    fn has_unapplied_file(&self) -> BoxFuture<'_, bool> {
        Box::pin(async {
            match &self.file {
                Some(file) => file.differs().await,
                None => false,
            }
        })
    }

    fn plan(&self, text: Vec<u8>) -> BoxFuture<'_, Result<ReloadPlan, ReloadError>> {
        Box::pin(async {
            let file = self.file.as_ref().ok_or(ReloadError::NoFile)?;
            let old = self.config();
            let new = file.parse(text, old.clone()).await?;
            let plan = self.plan_for(&new, ConfigDiff::without_guesses).await;
            let unchecked = new.references.missing_in(&old.references);
            Ok(ReloadPlan {
                unchecked: unchecked.map(str::to_owned).collect(),
                ..plan
            })
        })
    }

    fn reload(&self, force: bool) -> BoxFuture<'_, Reloaded> {
        Box::pin(async move {
            self.file
                .as_ref()
                .ok_or(ReloadError::NoFile)?
                .reload(force)
                .await
        })
    }
}

/// The facts about the configuration that the admin API shows. They contain no secrets.
pub fn describe(config: &Config) -> BridgeInfo {
    let sessions = config.sessions.iter().map(|(name, session)| {
        let roles = roles(config, name);
        let info = session.info(roles);
        let reader = info.reader_id.or(info.group).unwrap_or_default();
        SessionSummary {
            name: name.clone(),
            brokers: info.urls,
            transport: info.transport,
            protocol: info.protocol.unwrap_or_default(),
            reads_as: roles.source.then_some(reader),
            writes_as: roles
                .destination
                .then(|| info.writer_id.unwrap_or_default()),
            mode: info.mode.unwrap_or_default().to_owned(),
            is_exclusive: config.is_exclusive(name),
        }
    });
    let promises = crate::Promise::of_all(config).map(|(key, it)| (key, it.to_string()));
    BridgeInfo {
        bridge: config.bridge_id.clone(),
        replica: config.replica.clone(),
        has_shared_queue: config.shared_queue().is_some(),
        version: env!("CARGO_PKG_VERSION"),
        routes: config.routes.clone(),
        promises: promises.collect(),
        sessions: sessions.collect(),
    }
}
