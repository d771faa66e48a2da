//! Moves topics from one source session to another without losing a message (I33, decision 38).
//!
//! The routing of each session is recorded. A start, a reload and a new term of the lease all compare
//! this record with the configuration. If a session has lost topics that another session now reads,
//! the bindings of those routes are its *targets*: they get what the broker still has for it. A
//! session that has no routes any more is *retired*.

mod document;
mod plan;
mod progress;
mod record;
mod source;
mod temporary;
mod term;

use std::collections::BTreeSet;
use std::future::pending;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use bridge_config::{Host as _, SystemHost};
use bridge_core::{
    BindingKey, BoxFuture, Clock, Name, Permit, Source, StateStore, StoreError, process_task,
};
use bridge_runtime::{
    AppliedConfig, ConditionType, Handover, HandoverPlan, QueueNames, Runtime, Symptom,
};
use bridge_transport_kit::{DesiredSubscriptions, SessionReader, SessionState, SessionUse};
use futures_util::future::{OptionFuture, join_all};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use tokio_util::task::AbortOnDropHandle;

use self::document::SourceDocument;
pub(crate) use self::plan::PlannedHandover;
use self::progress::StepContext;
use self::record::{HandoverStage, HandoverTarget, SourceRecord, SourcedRoute};
use self::source::{
    READING, TrackedSource, log_left, present_records, reader_info, sourced_routes,
};
use self::term::TermPermit;
use crate::config::Config;
use crate::sessions::{self, SessionSupport, Sessions};

/// The time between two steps while targets wait.
const STEP: Duration = Duration::from_millis(20);
/// The time between two steps otherwise.
const SLOW_STEP: Duration = Duration::from_millis(500);
/// How long the bridge tries to read the records of a lease or a data folder, before it goes on without them.
const READ_TIMEOUT: Duration = Duration::from_secs(7);
/// A binding that has not settled a message for this long blocks its source.
const BLOCKED_AFTER: Duration = Duration::from_secs(1);
/// The document with the records of the sessions that are not exclusive.
const SOURCES: &str = "sources";
/// The document with the records of the exclusive sessions.
const EXCLUSIVE_SOURCES: &str = "exclusive-sources";

/// The records of the source sessions, and their handovers.
#[derive(Debug)]
pub(crate) struct Handovers {
    clock: Arc<dyn Clock>,
    /// The records of the sessions that are not exclusive.
    document: SourceDocument,
    /// The name of this replica, if others share `document`.
    replica: Option<String>,
    lease: Option<LeaseRecords>,
    routes: Vec<Arc<SourcedRoute>>,
    /// The present names of renamed bindings, and which bindings were split from which.
    names: QueueNames,
    sources: Vec<TrackedSource>,
    /// Retired readers that the runtime does not know yet.
    started: Vec<(Name, Arc<dyn Source>)>,
    /// Connections that are closing. No connection starts meanwhile, because it may have the same
    /// client id.
    closing: JoinSet<()>,
    /// Connections have ended or are missing.
    needs_start: bool,
    last_step: Instant,
}

/// The records of the exclusive sessions. Only the holder of the lease opens them.
#[derive(Debug)]
struct LeaseRecords {
    document: SourceDocument,
    permit: Arc<TermPermit>,
    token: Option<u64>,
}

/// Records that have just been read.
#[derive(Debug)]
pub(crate) struct LoadedRecords {
    records: Vec<SourceRecord>,
    are_exclusive: bool,
}

impl Handovers {
    /// Reads the records, for [`Self::begin`]. `lease` is the permit of the exclusive
    /// sessions, with the store for their records.
    pub(crate) async fn open(
        config: &Config,
        clock: &Arc<dyn Clock>,
        state: Arc<dyn StateStore>,
        lease: Option<(Arc<dyn Permit>, Arc<dyn StateStore>)>,
    ) -> (Self, Option<LoadedRecords>) {
        let handovers = Self {
            clock: clock.clone(),
            document: SourceDocument::new((state, SOURCES), clock.clone()),
            replica: replica_name(config),
            lease: lease.map(|(permit, state)| LeaseRecords {
                document: SourceDocument::new((state, EXCLUSIVE_SOURCES), clock.clone()),
                permit: Arc::new(TermPermit::new(permit)),
                token: None,
            }),
            routes: Vec::new(),
            names: QueueNames::default(),
            sources: Vec::new(),
            started: Vec::new(),
            closing: JoinSet::new(),
            needs_start: false,
            last_step: Instant::now(),
        };
        let loaded = handovers
            .document
            .read_now()
            .await
            .map(|records| LoadedRecords {
                records,
                are_exclusive: false,
            });
        (handovers, loaded)
    }

    /// Compares the records with the first configuration.
    pub(crate) async fn begin(&mut self, config: &Config, loaded: Option<LoadedRecords>) {
        if let Some(loaded) = loaded {
            self.add(config, loaded);
            return self.saved().await;
        }
        // A database that is down comes back, and no message can be stored before that.
        let limit = self.replica.is_none().then_some(READ_TIMEOUT);
        self.document.start_reading(limit);
        self.compare(config, 0);
    }

    /// Sets the renames and splits of the bindings, for the next comparison.
    pub(crate) fn set_names(&mut self, names: QueueNames) {
        self.names = names;
    }

    /// Prepares a reload: records the change, and takes the readers out of `sessions` that are
    /// retired by it. Returns the readers that must not unsubscribe if the reload closes them.
    pub(crate) async fn reconfigure(
        &mut self,
        (old, new): (&Config, &Config),
        sessions: &mut Sessions,
        runtime: &mut Runtime,
    ) -> BTreeSet<Name> {
        let before = self.compare(new, 0);
        self.saved().await;
        let mut needed = BTreeSet::new();
        for source in self.sources.iter_mut().filter(|it| it.is_needed()) {
            let Some(name) = session_with_client_id(old, &source.record) else {
                continue;
            };
            needed.insert(name.clone());
            // Without its status, a persistent session is resumed on a new connection.
            if source.record.is_retired()
                && !loses_status(old, new, &source.record)
                && let Some(reader) = sessions.readers.remove(name)
            {
                source.retired = Some(reader);
                runtime.retire_source(name);
            }
        }
        // The new configuration may have better settings for a session that cannot connect.
        let is_stuck = |it: &TrackedSource| it.record.unreachable_since.is_some();
        self.close_retired(old, sessions, runtime, is_stuck);
        self.free_client_ids(new, sessions);
        while self.closing.join_next().await.is_some() {}
        let temporary = before
            .iter()
            .map(|record| self.start_temporary(record, &before, (old, new), sessions));
        for source in join_all(temporary).await.into_iter().flatten() {
            let reader = source
                .retired
                .iter()
                .map(|it| (source.record.session.clone(), it.clone() as _));
            self.started.extend(reader);
            self.sources.push(source);
        }
        needed
    }

    /// Whether a reload should wait for an old session to deliver the rest. If it subscribed to
    /// the topics again, its messages would pass those that the new one holds back (I08). And a
    /// temporary client that is handing its topics back cannot cover another reload.
    pub(crate) fn is_draining(&self) -> bool {
        self.sources.iter().any(|source| {
            let mut others = self.sources.iter();
            source.record.stage >= HandoverStage::Draining
                && (source.waiting().next().is_some()
                    || others.any(|it| temporary::client_id(&it.record) == source.record.client_id))
        })
    }

    /// Starts the temporary client for the session of `record`, as a retired session.
    async fn start_temporary(
        &self,
        record: &SourceRecord,
        before: &[SourceRecord],
        configs: (&Config, &Config),
        sessions: &Sessions,
    ) -> Option<TrackedSource> {
        let records = || self.sources.iter().map(|source| &source.record);
        let next = records().find(|next| next.is_same(record) && !next.is_retired())?;
        let client_id = temporary::client_id(record);
        let last = before.iter().find(|it| it.client_id == client_id);
        if last.is_some_and(|it| it.stage < HandoverStage::Draining) {
            // The temporary client of the last reload still has its subscriptions.
            return None;
        }
        let reader = temporary::start(
            (record, next),
            configs,
            sessions,
            &self.clock,
            self.permit(record.is_exclusive),
            last.is_none(),
        );
        let others: Vec<_> = before.iter().filter(|it| *it != record).cloned().collect();
        let mut source = TrackedSource::new(SourceRecord {
            client_id,
            ..record.clone()
        });
        source.retired = Some(reader.await?);
        source.change(None, &others, &self.routes, &self.names);
        source.hands_over().then_some(source)
    }

    /// Takes over the records of a document, and compares them with `config`.
    fn add(&mut self, config: &Config, loaded: LoadedRecords) {
        let LoadedRecords {
            mut records,
            are_exclusive,
        } = loaded;
        if let Some(lease) = self.lease.as_mut().filter(|_| are_exclusive) {
            lease.document.open(&records);
        } else {
            records.retain(|record| is_own(record, self.replica.as_deref(), config));
            self.document.open(&records);
        }
        // A reload may have retired a session before its record was read. It keeps its one reader.
        let mut absorbed = Vec::new();
        for source in self.sources.iter_mut().filter(|it| it.retired.is_some()) {
            if let Some(at) = records.iter().position(|it| it.is_same(&source.record))
                && source.record.absorb(records.remove(at))
            {
                absorbed.push(source.record.clone());
            }
        }
        let is_replaced = |it: &TrackedSource| records.iter().any(|new| new.is_same(&it.record));
        self.sources.retain(|it| !is_replaced(it));
        let (first, is_running) = (self.sources.len(), !self.routes.is_empty());
        let added = records.into_iter().map(TrackedSource::new);
        self.sources.extend(added);
        // The other records already have the present routing, so they do not say what was before.
        self.compare(config, first);
        for source in &mut self.sources {
            // The new sessions have not waited for the messages of the stored routing.
            if absorbed.iter().any(|it| it.is_same(&source.record)) {
                source.record.stop_waiting();
            }
        }
        for source in self.sources.iter_mut().skip(first) {
            // At a reload, such a session ends its subscriptions by itself.
            if !source.is_needed() && source.record.expiry.is_some() {
                log_left(&source.record, "no route takes its topics any more");
            }
            // Only exclusive sessions have waited for the records.
            let has_waited = |name| are_exclusive && config.is_exclusive(name);
            if is_running
                && !source
                    .targets
                    .iter()
                    .all(|target| has_waited(&target.route.spec.source))
            {
                source.record.stop_waiting();
            }
        }
    }

    /// Replaces the records by those of `config`, and returns the old ones. Those from the index
    /// `first` on say which bindings already had a topic.
    fn compare(&mut self, config: &Config, first: usize) -> Vec<SourceRecord> {
        self.routes = sourced_routes(config);
        let mut present = present_records(config, &self.routes);
        for source in &mut self.sources {
            source.record.rename(|key| self.names.present(key).clone());
        }
        let before: Vec<_> = self.sources.iter().map(|it| it.record.clone()).collect();
        for (source, old) in self.sources.iter_mut().zip(&before) {
            let found = old.take_from(&mut present, &before);
            let is_abandoned =
                found.is_none() && config.reload.abandon_sessions.contains(&old.client_id);
            let earlier = before.get(first..).unwrap_or_default();
            source.change(found, earlier, &self.routes, &self.names);
            if is_abandoned && source.hands_over() {
                log_left(old, "its client id is in reload.abandon_sessions");
                source.end_handover();
            }
        }
        for record in present {
            if !record.is_exclusive || self.active_lease().is_some() {
                self.sources.push(TrackedSource::new(record));
            }
        }
        self.last_step = Instant::now();
        self.save();
        before
    }

    /// Whether the messages of a retired session cannot be read.
    pub(crate) fn has_left_behind(&self) -> bool {
        let mut records = self.sources.iter().map(|source| &source.record);
        records.any(|record| record.unreachable_since.is_some())
    }

    /// Whether the records are not known yet, because the shared store does not answer.
    const fn waits_for_database(&self) -> bool {
        self.replica.is_some() && !self.document.is_open()
    }

    fn unread_symptom(&self) -> Option<Symptom> {
        let mut records = self.sources.iter().map(|source| &source.record);
        (self.waits_for_database() && records.any(|it| it.expiry.is_some())).then(|| {
            let summary = "the record of the source sessions cannot be read from the database";
            Symptom::new(ConditionType::StoreFailing, summary).because(
                "a persistent session stops at the first message that no route takes, or that \
                 another session reads too",
            )
        })
    }

    /// The lease, if this replica holds it and has its records.
    fn active_lease(&self) -> Option<&LeaseRecords> {
        self.lease.as_ref().filter(|lease| lease.document.is_open())
    }

    /// The targets whose routes do not subscribe yet, because an old session is catching up.
    fn unsubscribed(&self) -> impl Iterator<Item = &HandoverTarget> {
        let sources = self.sources.iter();
        let catching_up = sources.filter(|it| it.record.stage == HandoverStage::CatchingUp);
        catching_up.flat_map(TrackedSource::waiting)
    }

    /// The persistent sessions whose present routing is not stored yet.
    fn unrecorded(&self) -> BTreeSet<Name> {
        let records = self.sources.iter().map(|source| &source.record);
        let unrecorded = records.filter(|record| {
            let lease = self.active_lease().filter(|_| record.is_exclusive);
            let document = lease.map_or(&self.document, |lease| &lease.document);
            record.expiry.is_some() && !record.is_retired() && !document.has_stored(record)
        });
        unrecorded.map(|record| record.session.clone()).collect()
    }

    fn save(&self) {
        let lease = self.active_lease();
        let records = |in_lease: bool| {
            let sources = self.sources.iter().filter(|it| it.is_needed());
            let sources =
                sources.filter(|it| (it.record.is_exclusive && lease.is_some()) == in_lease);
            let records = sources.map(|source| SourceRecord {
                replica: self.replica.clone().filter(|_| !in_lease),
                stage: source.record.stage.min(HandoverStage::Subscribing),
                ..source.record.clone()
            });
            records.filter(SourceRecord::outlasts_process).collect()
        };
        self.document.set(records(false));
        if let Some(lease) = lease {
            lease.document.set(records(true));
        }
    }

    /// Waits a short time until the records are stored.
    pub(crate) async fn saved(&self) {
        if let Some(lease) = &self.lease {
            lease.document.saved().await;
        }
        self.document.saved().await;
    }

    /// Starts the readers of retired sessions. Returns them with their names, for the runtime.
    pub(crate) fn start_retired(&mut self, config: &Config) -> Vec<(Name, Arc<dyn Source>)> {
        self.needs_start = false;
        let mut sources = std::mem::take(&mut self.sources);
        for source in &mut sources {
            let Some(session) = source.missing_session(config) else {
                continue;
            };
            let usage = SessionUse {
                roles: READING,
                wanted: retired_subscriptions(true),
            };
            let (permit, state) = (
                self.permit(source.record.is_exclusive),
                self.state(source.record.is_exclusive),
            );
            source.retired = session.start_reader(&usage, self.clock.clone(), permit, state);
            let reader = source
                .retired
                .iter()
                .map(|it| (source.record.session.clone(), it.clone() as _));
            self.started.extend(reader);
        }
        self.sources = sources;
        std::mem::take(&mut self.started)
    }

    /// Each reader whose record is not known yet, with the routes of other sessions at its broker.
    fn possible_handovers(&self, sessions: &Sessions) -> Vec<(Arc<dyn Source>, Name)> {
        let mut possible = Vec::new();
        for source in &self.sources {
            let record = &source.record;
            let is_unknown = self.waits_for_database() && !record.is_exclusive && !record.is_group;
            let Some(reader) = source.reader(&sessions.readers).filter(|_| is_unknown) else {
                continue;
            };
            for route in &self.routes {
                let is_own = !record.is_retired() && route.spec.source == record.session;
                if !is_own && record.is_at(&route.source.servers) {
                    let from: Arc<dyn Source> = reader.clone();
                    possible.push((from, route.spec.name.clone()));
                }
            }
        }
        possible
    }

    /// Gives the runtime the handovers, which it has to apply.
    pub(crate) fn route(&self, sessions: &Sessions, runtime: &mut Runtime) {
        let mut handovers = Vec::new();
        for source in &self.sources {
            let Some(reader) = source.reader(&sessions.readers) else {
                continue;
            };
            handovers.extend(source.targets.iter().map(|target| Handover {
                from: reader.clone(),
                to: target.binding.clone(),
                topics: target.topics.clone(),
                unless: target.unless.clone(),
                is_awaited: source.record.is_awaited_by(target),
            }));
        }
        runtime.set_handovers(HandoverPlan {
            handovers,
            is_incomplete: self.waits_for_database(),
            possible: self.possible_handovers(sessions),
        });
    }

    /// Completes when [`Self::step`] has something to do. The future can be dropped at any time.
    pub(crate) async fn due(&mut self) -> Option<LoadedRecords> {
        let handovers = self.sources.iter().filter(|it| it.hands_over());
        let pause = handovers.map(|it| {
            if it.record.is_awaited() {
                STEP
            } else {
                SLOW_STEP
            }
        });
        let timer = pause.min().map(|pause| sleep_until(self.last_step + pause));
        let term = async {
            let Some(lease) = &mut self.lease else {
                return pending().await;
            };
            tokio::select! {
                biased;
                () = lease.permit.token_changed(lease.token) => None,
                records = lease.document.records() => Some(LoadedRecords { records, are_exclusive: true }),
            }
        };
        tokio::select! {
            biased;
            loaded = term => loaded,
            records = self.document.records() => Some(LoadedRecords { records, are_exclusive: false }),
            Some(_) = self.closing.join_next() => None,
            Some(()) = OptionFuture::from(timer) => None,
        }
    }

    /// Moves the handovers on, with the result of [`Self::due`]. Returns whether the caller has to
    /// start the missing connections.
    pub(crate) fn step(
        &mut self,
        loaded: Option<LoadedRecords>,
        config: &Config,
        sessions: &mut Sessions,
        runtime: &mut Runtime,
    ) -> bool {
        let mut has_changed = loaded.is_some();
        if let Some(loaded) = loaded {
            self.add(config, loaded);
            self.needs_start = true;
        }
        has_changed |= self.follow_lease(runtime);
        let elapsed = std::mem::replace(&mut self.last_step, Instant::now()).elapsed();
        // In the first stage, the new sessions have not subscribed, and get nothing to hold back.
        let subscribed = self.sources.iter();
        let subscribed = subscribed.filter(|it| it.record.stage != HandoverStage::CatchingUp);
        let holding_back = subscribed.flat_map(TrackedSource::waiting_sessions);
        let spawn = |work: BoxFuture<'static, ()>| {
            AbortOnDropHandle::new(tokio::spawn(process_task(self.clock.clone(), work)))
        };
        let unsubscribed = self.unsubscribed().map(|it| it.binding.route.clone());
        let context = StepContext {
            unsubscribed: &unsubscribed.collect(),
            readers: &sessions.readers,
            unrecorded: &self.unrecorded(),
            holding_back: &holding_back.cloned().collect(),
            is_blocked: &|binding: &BindingKey| runtime.source_wait(binding) >= BLOCKED_AFTER,
            // After a pause of the process, the old session needs time too.
            elapsed: elapsed.min(SLOW_STEP),
            spawn: &spawn,
        };
        for source in self.sources.iter_mut().filter(|it| it.hands_over()) {
            has_changed |= !self.needs_start && source.step(&context, self.clock.wall());
        }
        if has_changed {
            self.close_retired(config, sessions, runtime, |_| false);
            self.free_client_ids(config, sessions);
            self.save();
            self.route(sessions, runtime);
            runtime.apply_handovers();
            self.subscribe(config, sessions);
        }
        self.needs_start && self.closing.is_empty()
    }

    /// Reads the records at the beginning of a term, and drops them at its end. Returns whether it has
    /// dropped them.
    fn follow_lease(&mut self, runtime: &Runtime) -> bool {
        let Some(lease) = &mut self.lease else {
            return false;
        };
        let (token, was_active) = (lease.permit.token(), lease.document.is_open());
        if std::mem::replace(&mut lease.token, token) == token {
            return false;
        }
        runtime.forget_step_state();
        lease.permit.admit(None);
        lease.document.close();
        if token.is_some() {
            lease.document.start_reading(Some(READ_TIMEOUT));
        }
        for source in self
            .sources
            .iter_mut()
            .filter(|it| was_active && it.record.is_exclusive)
        {
            source.record.feeds.clear();
            source.end_handover();
        }
        was_active
    }

    /// Closes the readers of retired sessions that are empty, that routes read from again, or for
    /// which `must_close` holds.
    fn close_retired(
        &mut self,
        config: &Config,
        sessions: &mut Sessions,
        runtime: &mut Runtime,
        must_close: fn(&TrackedSource) -> bool,
    ) {
        for source in &mut self.sources {
            let goes_on = source.record.is_retired() && source.is_needed() && !must_close(source);
            let Some(reader) = source.retired.take_if(|_| !goes_on) else {
                continue;
            };
            let ending = runtime.end_retired(&(reader as _), config.drain_timeout);
            let writer =
                writer_with(config, &source.record).and_then(|it| sessions.writers.remove(it));
            self.closing
                .spawn(process_task(self.clock.clone(), async move {
                    ending.await;
                    if let Some(writer) = writer {
                        writer.close().await;
                    }
                }));
            self.needs_start = true;
        }
        self.sources.retain(TrackedSource::is_needed);
    }

    /// Closes each writer whose client id a retired session needs. They then share one connection.
    fn free_client_ids(&mut self, config: &Config, sessions: &mut Sessions) {
        for source in &self.sources {
            let name = writer_with(config, &source.record);
            let name = name.filter(|_| source.missing_session(config).is_some());
            if let Some(writer) = name.and_then(|name| sessions.writers.remove(name)) {
                let closing = async move { writer.close().await };
                self.closing
                    .spawn(process_task(self.clock.clone(), closing));
                self.needs_start = true;
            }
        }
    }

    /// Tells each reader its subscriptions, lets the exclusive sessions connect if all is prepared, and
    /// shows the sessions that cannot be read or that wait.
    pub(crate) fn subscribe(&self, config: &Config, sessions: &Sessions) {
        for (name, reader) in &sessions.readers {
            drop(reader.resubscribe(self.wanted(config, name)));
        }
        for source in &self.sources {
            if let Some(reader) = &source.retired {
                drop(reader.resubscribe(retired_subscriptions(source.keeps_subscriptions())));
            }
        }
        if let Some(lease) = self.active_lease().filter(|_| !self.needs_start) {
            lease.permit.admit(lease.token);
        }
        let symptoms = self.sources.iter().flat_map(TrackedSource::symptoms);
        let symptoms = symptoms.chain(self.unread_symptom());
        let shown = sessions.handover_symptoms.lock();
        *shown.unwrap_or_else(PoisonError::into_inner) = symptoms.collect();
    }
}

impl SessionSupport for Handovers {
    fn permit(&self, is_exclusive: bool) -> Option<Arc<dyn Permit>> {
        let lease = self.lease.as_ref().filter(|_| is_exclusive)?;
        Some(lease.permit.clone())
    }

    fn state(&self, is_exclusive: bool) -> SessionState {
        let service = self.document.store().clone();
        let lease = self.lease.as_ref().map(|it| it.document.store().clone());
        // Without a store of its own, the lease uses that of the service.
        let (own, other) = match lease.filter(|it| !Arc::ptr_eq(it, &service)) {
            Some(lease) if is_exclusive => (lease, Some(service)),
            lease => (service, lease),
        };
        SessionState { own, other }
    }

    fn wanted(&self, config: &Config, name: &Name) -> DesiredSubscriptions {
        let waiting = self.unsubscribed();
        let waiting = waiting.filter(|target| target.route.spec.source == *name);
        let waiting: BTreeSet<_> = waiting.map(|target| &target.binding.route).collect();
        let routes = config
            .routes
            .iter()
            .filter(|it| !waiting.contains(&it.name));
        let mut own = self.sources.iter().filter(|it| !it.record.is_retired());
        let hands_over = own.any(|it| it.record.session == *name && it.keeps_subscriptions());
        DesiredSubscriptions {
            keeps_others: hands_over || !waiting.is_empty() || self.waits_for_database(),
            ..sessions::wanted(routes, name)
        }
    }

    fn retired_with_writer(&self, config: &Config, name: &Name) -> Option<&Arc<dyn SessionReader>> {
        let mut sources = self.sources.iter().filter(|it| it.retired.is_some());
        let source = sources.find(|it| writer_with(config, &it.record) == Some(name))?;
        source.retired.as_ref()
    }
}

/// The subscriptions of a retired session.
fn retired_subscriptions(keeps_others: bool) -> DesiredSubscriptions {
    DesiredSubscriptions {
        keeps_others,
        ..DesiredSubscriptions::default()
    }
}

/// The handovers that a start with `config` begins or continues, according to the records in `state`.
pub(crate) async fn planned_at_start(
    state: &Arc<dyn StateStore>,
    applied: &AppliedConfig,
    config: &Config,
) -> Result<BTreeSet<PlannedHandover>, StoreError> {
    let mut records = document::read(&(state.clone(), SOURCES)).await?;
    let replica = replica_name(config);
    records.retain(|record| is_own(record, replica.as_deref(), config));
    records.extend(document::read(&(state.clone(), EXCLUSIVE_SOURCES)).await?);
    Ok(PlannedHandover::since(&records, applied, config))
}

/// The name of this replica in a document that others share.
fn replica_name(config: &Config) -> Option<String> {
    let queue = config.shared_queue()?;
    // Pods may have the same name and folder, and replicas on one machine the same hostname.
    let hostname = SystemHost::default().hostname().unwrap_or_default();
    let folder = std::path::absolute(&config.data_dir);
    let folder = folder.as_ref().unwrap_or(&config.data_dir).display();
    Some(format!("{} {hostname} {folder}", queue.instance_id))
}

/// Whether a record belongs to `replica`. All replicas are members of a consumer group.
fn is_own(record: &SourceRecord, replica: Option<&str>, config: &Config) -> bool {
    replica.is_none()
        || record.is_group
        || record.replica.as_deref() == replica
        || session_with_client_id(config, record).is_some()
}

/// The session of `config` that would read with the client id of `record`.
fn session_with_client_id<'a>(config: &'a Config, record: &SourceRecord) -> Option<&'a Name> {
    config.sessions.keys().find(|name| {
        reader_info(config, name).is_some_and(|info| {
            info.reader_id.as_ref() == Some(&record.client_id) && record.is_at(&info.servers)
        })
    })
}

/// The session of `config` that publishes with the client id of `record`.
fn writer_with<'a>(config: &'a Config, record: &SourceRecord) -> Option<&'a Name> {
    let mut sessions = config.sessions.iter();
    let found = sessions.find(|(name, session)| {
        let info = session.info(sessions::roles(config, name));
        info.writer_id.as_ref() == Some(&record.client_id) && record.is_at(&info.servers)
    });
    found.map(|(name, _)| name)
}

/// Whether another client id publishes the status of a retired session from now on. The retired one
/// would replace it by its offline status.
fn loses_status(old: &Config, new: &Config, record: &SourceRecord) -> bool {
    let topic = reader_info(old, &record.session).and_then(|info| info.status_topic);
    let mut others = new.sessions.values().map(|session| session.info(READING));
    topic.is_some()
        && others.any(|it| {
            it.status_topic == topic
                && record.is_at(&it.servers)
                && it.reader_id.as_ref() != Some(&record.client_id)
        })
}

#[cfg(test)]
mod tests;
