//! Moves topics from one source session to another without losing a message (I33, decision 38).
//!
//! The routing of each session is recorded. A start, a reload and a new term of the lease all compare
//! this record with the configuration. If a session has lost topics that another session now reads,
//! the bindings of those routes are its *heirs*: they get what the broker still holds for it.

mod document;
mod progress;
mod record;
mod term;

use std::collections::BTreeSet;
use std::future::pending;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use bridge_core::{
    BoxFuture, Clock, Name, Permit, Source, SourceState, StateStore, Timestamp, process_task,
};
use bridge_runtime::{ConditionType, Handover, Runtime, Symptom};
use bridge_transport_kit::{
    DesiredSubscriptions, Roles, Session, SessionInfo, SessionReader, SessionState, SessionUse,
};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use self::document::SourceDocument;
use self::progress::{HandoverProgress, HandoverStage, StepContext};
use self::record::{SourceRecord, SourcedRoute};
use self::term::TermPermit;
use crate::config::Config;
use crate::sessions::{self, SessionSupport, Sessions};

/// The document of the sessions that are not exclusive.
const SOURCES: &str = "sources";
/// The document of the exclusive sessions.
const EXCLUSIVE_SOURCES: &str = "exclusive-sources";
/// The time between two steps while heirs wait.
const STEP: Duration = Duration::from_millis(20);
/// The time between two steps otherwise.
const SLOW_STEP: Duration = Duration::from_millis(500);
const READING: Roles = Roles {
    source: true,
    destination: false,
};

/// The records of the source sessions, and their handovers.
#[derive(Debug)]
pub(crate) struct Handovers {
    clock: Arc<dyn Clock>,
    state: Arc<dyn StateStore>,
    document: SourceDocument,
    /// The name of this replica, if others share `state`.
    replica: Option<String>,
    lease: Option<LeaseRecords>,
    routes: Vec<SourcedRoute>,
    sources: Vec<TrackedSource>,
    /// Connections that are closing. No connection starts meanwhile, because it may have the same
    /// client id.
    closing: JoinSet<()>,
    /// Connections have ended or are missing.
    needs_start: bool,
    /// The records of the lease have arrived, and are not compared with the configuration yet.
    is_outdated: bool,
    last_step: Instant,
}

/// The records of the exclusive sessions. Only the holder of the lease has them.
#[derive(Debug)]
struct LeaseRecords {
    state: Arc<dyn StateStore>,
    permit: Arc<TermPermit>,
    token: Option<u64>,
    loading: JoinSet<(SourceDocument, Vec<SourceRecord>)>,
    document: Option<SourceDocument>,
}

#[derive(Debug)]
struct TrackedSource {
    record: SourceRecord,
    is_exclusive: bool,
    /// The reader, if the session is retired.
    retired: Option<Arc<dyn SessionReader>>,
    progress: HandoverProgress,
}

impl Handovers {
    /// Loads the records, and compares them with `config`. `lease` is the permit of the exclusive
    /// sessions, with the store for their records.
    pub(crate) async fn open(
        config: &Config,
        clock: &Arc<dyn Clock>,
        state: Arc<dyn StateStore>,
        lease: Option<(Arc<dyn Permit>, Arc<dyn StateStore>)>,
    ) -> Self {
        let replica = config.shared_queue().and(config.lease.as_ref());
        let replica = replica.map(|lease| lease.instance_id.as_str().to_owned());
        let is_own = |record: &SourceRecord| {
            replica.is_none()
                || record.replica == replica
                || has_client_id(config, record).is_some()
        };
        let opening = SourceDocument::open((state.clone(), SOURCES), clock.clone(), is_own);
        let (document, records) = opening.await;
        let mut handovers = Self {
            clock: clock.clone(),
            state,
            document,
            replica,
            lease: lease.map(|(permit, state)| LeaseRecords {
                state,
                permit: Arc::new(TermPermit::new(permit)),
                token: None,
                loading: JoinSet::new(),
                document: None,
            }),
            routes: Vec::new(),
            sources: (records.into_iter().map(|it| TrackedSource::new(it, false))).collect(),
            closing: JoinSet::new(),
            needs_start: false,
            is_outdated: false,
            last_step: Instant::now(),
        };
        handovers.compare(config);
        handovers.saved().await;
        handovers
    }

    /// Prepares a reload: records the change, and takes the readers out of `sessions` that are
    /// retired by it. Returns the readers that must not unsubscribe if the reload closes them.
    pub(crate) async fn reconfigure(
        &mut self,
        (old, new): (&Config, &Config),
        sessions: &mut Sessions,
        runtime: &mut Runtime,
    ) -> BTreeSet<Name> {
        self.compare(new);
        self.saved().await;
        let mut needed = BTreeSet::new();
        for source in self.sources.iter_mut().filter(|it| it.is_needed()) {
            let Some(name) = has_client_id(old, &source.record) else {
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
        needed
    }

    /// Replaces the records by those of `config`.
    fn compare(&mut self, config: &Config) {
        // At a reload, a session without heirs ends its subscriptions by itself.
        let is_start = self.routes.is_empty();
        let sourced = config.routes.iter().map(|route| SourcedRoute {
            route: route.clone(),
            source: reader_info(config, &route.source).unwrap_or_default(),
        });
        self.routes = sourced.collect();
        let present = config.sessions.keys();
        let present = present.filter_map(|name| SourceRecord::new(name, &self.routes));
        let mut present: Vec<_> = present.collect();
        let before: Vec<_> = self.sources.iter().map(|it| it.record.clone()).collect();
        for source in &mut self.sources {
            let old = &source.record;
            let is_claimed = |new: &SourceRecord| before.iter().any(|it| it.is_same(new));
            let found = present
                .iter()
                .position(|new| old.is_same(new) || (old.continues_as(new) && !is_claimed(new)));
            let new = old.changed(found.map(|at| present.remove(at)), &before, &self.routes);
            if old.expiry.is_some() && !old.is_same(&new) {
                log_left(
                    old,
                    "the session has another address now, which may be another broker",
                );
            } else if old.expiry.is_some() && new.is_retired() && new.earlier.is_empty() && is_start
            {
                log_left(old, "no route takes its topics any more");
            }
            if !new.earlier.is_empty() && old.earlier != new.earlier {
                info!(
                    event = "handover_started",
                    session = %new.session,
                    client_id = new.client_id,
                    "another session takes topics of this one: the messages that the broker holds \
                     for this session are still forwarded"
                );
            }
            if !new.is_retired() {
                source.is_exclusive = config.is_exclusive(&new.session);
            }
            // The heirs or their connections may be others now.
            (source.record, source.progress) = (new, HandoverProgress::default());
        }
        let is_active = self.is_active();
        self.sources
            .extend(present.into_iter().filter_map(|record| {
                let is_exclusive = config.is_exclusive(&record.session);
                (is_active || !is_exclusive).then(|| TrackedSource::new(record, is_exclusive))
            }));
        for source in &mut self.sources {
            source.record.replica.clone_from(&self.replica);
            if config
                .reload
                .abandon_sessions
                .contains(&source.record.client_id)
                && source.record.is_retired()
                && !source.record.earlier.is_empty()
            {
                log_left(
                    &source.record,
                    "its client id is in reload.abandon_sessions",
                );
                source.record.earlier.clear();
            }
        }
        self.last_step = Instant::now();
        self.save();
    }

    /// Whether the messages of a retired session cannot be read.
    pub(crate) fn has_left_behind(&self) -> bool {
        let mut records = self.sources.iter().map(|source| &source.record);
        records.any(|record| record.unreachable_since.is_some())
    }

    /// Whether this replica holds the lease, and has its records.
    fn is_active(&self) -> bool {
        self.lease.as_ref().is_some_and(|it| it.document.is_some())
    }

    fn save(&self) {
        let lease = self.lease.as_ref().and_then(|it| it.document.as_ref());
        let records = |in_lease: bool| {
            let sources = self
                .sources
                .iter()
                .filter(|it| (it.is_exclusive && lease.is_some()) == in_lease && it.is_needed());
            let records = sources.map(|source| source.record.clone());
            records.filter(SourceRecord::outlasts_process).collect()
        };
        self.document.set(records(false));
        if let Some(document) = lease {
            document.set(records(true));
        }
    }

    /// Waits a short time until the records are stored.
    pub(crate) async fn saved(&self) {
        if let Some(document) = self.lease.as_ref().and_then(|it| it.document.as_ref()) {
            document.saved().await;
        }
        self.document.saved().await;
    }

    /// Starts the readers of retired sessions. Returns them with their names, for the runtime.
    pub(crate) fn start_retired(&mut self, config: &Config) -> Vec<(Name, Arc<dyn Source>)> {
        self.needs_start = false;
        let mut started = Vec::new();
        for at in 0..self.sources.len() {
            let reader = self.sources.get(at).and_then(|source| {
                let session = source.missing_session(config)?;
                let usage = SessionUse {
                    roles: READING,
                    wanted: DesiredSubscriptions {
                        keeps_others: true,
                        ..DesiredSubscriptions::default()
                    },
                };
                let (permit, state) = (
                    self.permit(source.is_exclusive),
                    self.state(source.is_exclusive),
                );
                session.start_reader(&usage, self.clock.clone(), permit, state)
            });
            if let Some((source, reader)) = self.sources.get_mut(at).zip(reader) {
                started.push((source.record.session.clone(), reader.clone() as _));
                source.retired = Some(reader);
            }
        }
        started
    }

    /// Gives the runtime the handovers, which it has to apply.
    pub(crate) fn route(&self, sessions: &Sessions, runtime: &mut Runtime) {
        let mut handovers = Vec::new();
        for source in &self.sources {
            let Some(reader) = source.reader(sessions) else {
                continue;
            };
            handovers.extend(source.record.heirs(&self.routes).map(|heir| Handover {
                from: reader.clone(),
                to: heir.binding,
                topics: heir.of.feed.topics.clone(),
                unless: heir.unless,
                holds: source.holds(),
            }));
        }
        runtime.set_handovers(handovers);
    }

    /// Completes when [`Self::step`] has something to do. The future can be dropped at any time.
    pub(crate) async fn due(&mut self) {
        let handovers = self
            .sources
            .iter()
            .filter(|it| !it.record.earlier.is_empty());
        let pause = handovers.map(|it| if it.record.overtaken { SLOW_STEP } else { STEP });
        let next_step = pause.min().map(|pause| self.last_step + pause);
        let timer = async {
            match next_step {
                Some(at) => sleep_until(at).await,
                None => pending().await,
            }
        };
        let mut loaded = None;
        let term = async {
            let Some(lease) = &mut self.lease else {
                return pending().await;
            };
            tokio::select! {
                biased;
                () = lease.permit.token_changed(lease.token) => {}
                Some(Ok(result)) = lease.loading.join_next() => loaded = Some(result),
            }
        };
        tokio::select! {
            biased;
            () = term => {}
            Some(_) = self.closing.join_next() => {}
            () = timer => {}
        }
        if let Some(((document, records), lease)) = loaded.zip(self.lease.as_mut()) {
            lease.document = Some(document);
            // A stale copy is left if the session has become exclusive while another replica was active.
            self.sources.retain(|it| {
                it.retired.is_some() || !records.iter().any(|record| record.is_same(&it.record))
            });
            let records = records.into_iter();
            self.sources
                .extend(records.map(|it| TrackedSource::new(it, true)));
            self.is_outdated = true;
        }
    }

    /// Moves the handovers on. Returns whether the caller has to start the missing connections.
    pub(crate) fn step(
        &mut self,
        config: &Config,
        sessions: &mut Sessions,
        runtime: &mut Runtime,
    ) -> bool {
        let mut has_changed = self.follow_lease(config);
        let elapsed = std::mem::replace(&mut self.last_step, Instant::now()).elapsed();
        let holding = self.sources.iter().filter(|source| source.holds());
        let heirs = holding.flat_map(|source| source.record.heirs(&self.routes));
        let held: Vec<_> = heirs.map(|heir| heir.route.source.clone()).collect();
        let clock = self.clock.clone();
        let spawn = |work: BoxFuture<'static, ()>| {
            AbortOnDropHandle::new(tokio::spawn(process_task(clock.clone(), work)))
        };
        let ongoing = self
            .sources
            .iter_mut()
            .filter(|it| !it.record.earlier.is_empty());
        for source in ongoing.filter(|_| !self.needs_start) {
            let before = (source.record.clone(), source.progress.stage());
            let reader = source.reader(sessions).cloned();
            let context = StepContext {
                routes: &self.routes,
                readers: &sessions.readers,
                reader: reader.as_ref(),
                is_held: !source.record.is_retired() && held.contains(&source.record.session),
                // After a pause of the process, the old session needs time too.
                elapsed: elapsed.min(SLOW_STEP),
                spawn: &spawn,
            };
            source.progress.step(&mut source.record, &context);
            source.conclude(reader.as_deref(), clock.wall());
            has_changed |= before != (source.record.clone(), source.progress.stage());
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

    /// Loads the records at the beginning of a term, and drops them at its end. Returns whether the
    /// records have changed.
    fn follow_lease(&mut self, config: &Config) -> bool {
        let Some(lease) = &mut self.lease else {
            return false;
        };
        let token = lease.permit.token();
        if std::mem::replace(&mut lease.token, token) != token {
            lease.permit.admit(None);
            lease.loading = JoinSet::new();
            if token.is_some() {
                let (place, clock) = ((lease.state.clone(), EXCLUSIVE_SOURCES), self.clock.clone());
                let opening = SourceDocument::open(place, clock.clone(), |_| true);
                lease.loading.spawn(process_task(clock, opening));
            }
            self.is_outdated = false;
            let was_active = lease.document.take().is_some();
            for source in &mut self.sources {
                if was_active && source.is_exclusive {
                    (source.record.feeds, source.record.earlier) = (Vec::new(), Vec::new());
                }
            }
            return was_active;
        }
        if !std::mem::take(&mut self.is_outdated) {
            return false;
        }
        self.compare(config);
        for source in self.sources.iter_mut().filter(|it| it.is_exclusive) {
            // Sessions that are not exclusive have not waited for the lease.
            let heirs = source.record.heirs(&self.routes);
            if heirs
                .filter(|heir| !config.is_exclusive(&heir.route.source))
                .count()
                > 0
            {
                (source.record.caught_up, source.record.overtaken) = (true, true);
            }
        }
        self.needs_start = true;
        true
    }

    /// Closes the readers of retired sessions that are empty, that routes read from again, or for
    /// which `also` holds.
    fn close_retired(
        &mut self,
        config: &Config,
        sessions: &mut Sessions,
        runtime: &mut Runtime,
        also: fn(&TrackedSource) -> bool,
    ) {
        for source in &mut self.sources {
            let goes_on = source.record.is_retired() && source.is_needed() && !also(source);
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
    /// shows the sessions that cannot be read.
    pub(crate) fn subscribe(&self, config: &Config, sessions: &Sessions) {
        for (name, reader) in &sessions.readers {
            drop(reader.resubscribe(self.wanted(config, name)));
        }
        for source in &self.sources {
            if let Some(reader) = &source.retired {
                drop(reader.resubscribe(DesiredSubscriptions {
                    keeps_others: source.keeps_subscriptions(),
                    ..DesiredSubscriptions::default()
                }));
            }
        }
        if let Some(lease) = self
            .lease
            .as_ref()
            .filter(|_| self.is_active() && !self.needs_start && !self.is_outdated)
        {
            lease.permit.admit(lease.token);
        }
        let symptoms = self.sources.iter().filter_map(TrackedSource::symptom);
        let left_behind = sessions.left_behind.lock();
        *left_behind.unwrap_or_else(PoisonError::into_inner) = symptoms.collect();
    }
}

impl SessionSupport for Handovers {
    fn permit(&self, is_exclusive: bool) -> Option<Arc<dyn Permit>> {
        let lease = self.lease.as_ref().filter(|_| is_exclusive)?;
        Some(lease.permit.clone())
    }

    fn state(&self, is_exclusive: bool) -> SessionState {
        let (service, lease) = (self.state.clone(), self.lease.as_ref());
        // Without a store of its own, the lease uses that of the service.
        let lease = lease
            .map(|it| it.state.clone())
            .filter(|it| !Arc::ptr_eq(it, &service));
        let (own, other) = match lease {
            Some(lease) if is_exclusive => (lease, Some(service)),
            lease => (service, lease),
        };
        SessionState { own, other }
    }

    fn wanted(&self, config: &Config, name: &Name) -> DesiredSubscriptions {
        let catching_up = self.sources.iter().filter(|it| !it.record.caught_up);
        let heirs = catching_up.flat_map(|source| source.record.heirs(&self.routes));
        let waiting: Vec<_> = heirs
            .map(|heir| heir.route)
            .filter(|it| it.source == *name)
            .collect();
        let routes = config.routes.iter();
        let routes = routes.filter(|route| waiting.iter().all(|it| it.name != route.name));
        let hands_over = self.sources.iter().any(|source| {
            !source.record.is_retired()
                && source.record.session == *name
                && source.keeps_subscriptions()
        });
        DesiredSubscriptions {
            keeps_others: hands_over || !waiting.is_empty(),
            ..sessions::wanted(routes, name)
        }
    }

    fn retired_with_writer(&self, config: &Config, name: &Name) -> Option<&Arc<dyn SessionReader>> {
        let mut sources = self.sources.iter().filter(|it| it.retired.is_some());
        let source = sources.find(|it| writer_with(config, &it.record) == Some(name))?;
        source.retired.as_ref()
    }
}

impl TrackedSource {
    fn new(record: SourceRecord, is_exclusive: bool) -> Self {
        Self {
            record,
            is_exclusive,
            retired: None,
            progress: HandoverProgress::default(),
        }
    }

    const fn is_needed(&self) -> bool {
        !self.record.is_retired() || !self.record.earlier.is_empty()
    }

    fn reader<'a>(&'a self, sessions: &'a Sessions) -> Option<&'a Arc<dyn SessionReader>> {
        if self.record.is_retired() {
            self.retired.as_ref()
        } else {
            sessions.readers.get(&self.record.session)
        }
    }

    fn keeps_subscriptions(&self) -> bool {
        !self.record.earlier.is_empty() && self.progress.stage() == HandoverStage::Subscribing
    }

    /// Whether the sessions of the heirs hold their messages.
    const fn holds(&self) -> bool {
        !self.record.overtaken
    }

    /// The settings for a retired session without a reader. Its own ones are best, but the login of
    /// another session at the same broker may do.
    fn missing_session(&self, config: &Config) -> Option<Arc<dyn Session>> {
        let record = &self.record;
        if !record.is_retired() || record.earlier.is_empty() || self.retired.is_some() {
            return None;
        }
        let candidates = config.sessions.iter().filter_map(|(name, session)| {
            let info = session.info(READING);
            let is_other = (
                info.reader_id.as_ref() != Some(&record.client_id),
                *name != record.session,
            );
            record.is_at(&info.servers).then_some((is_other, session))
        });
        let (_, session) = candidates.min_by_key(|(is_other, _)| *is_other)?;
        session.resuming(&record.session, &record.client_id, record.expiry?)
    }

    /// Ends the handover if it is complete, or if the broker has nothing any more.
    fn conclude(&mut self, reader: Option<&dyn SessionReader>, now: Timestamp) {
        let record = &mut self.record;
        let is_down = reader.is_none_or(|reader| reader.state() == SourceState::Down);
        let since = record.unreachable_since.unwrap_or(now.as_millis());
        let is_left = is_down && record.overtaken && record.is_retired();
        record.unreachable_since = is_left.then_some(since);
        let waited = now.since(Timestamp::from_millis(since));
        if self.progress.stage() == HandoverStage::Done {
            info!(
                event = "handover_finished",
                session = %record.session,
                client_id = record.client_id,
                "the broker holds no more messages for the topics that another session has taken"
            );
        } else if is_left && waited >= record.expiry.unwrap_or_default() {
            log_left(record, "it is not connected, and its session has expired");
        } else {
            return;
        }
        record.earlier.clear();
        (record.caught_up, record.overtaken, record.unreachable_since) = (false, false, None);
        self.progress = HandoverProgress::default();
    }

    fn symptom(&self) -> Option<Symptom> {
        let record = &self.record;
        let summary = format!(
            "the broker {} may hold messages for the client id {} of the earlier session {}",
            record.servers.join(", "),
            record.client_id,
            record.session
        );
        let outage = self.retired.as_ref().map(|reader| reader.outage());
        let cause = match outage {
            None => "no session of the file connects to this broker".to_owned(),
            Some(None) => "the bridge is not connected with this client id".to_owned(),
            Some(Some(outage)) => outage.reason.to_string(),
        };
        let since = Timestamp::from_millis(record.unreachable_since?);
        let symptom = Symptom::new(ConditionType::SessionLeftBehind, summary);
        Some(symptom.because(cause).since(since))
    }
}

fn reader_info(config: &Config, name: &Name) -> Option<SessionInfo> {
    Some(config.sessions.get(name)?.info(READING))
}

/// The session of `config` that would read with the client id of `record`.
fn has_client_id<'a>(config: &'a Config, record: &SourceRecord) -> Option<&'a Name> {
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
/// would replace it by its last word.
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

fn log_left(record: &SourceRecord, why: &str) {
    warn!(
        event = "session_left_at_broker",
        session = %record.session,
        client_id = record.client_id,
        broker = record.servers.join(", "),
        why,
        "the bridge does not fetch the messages that this broker may still hold for this client id"
    );
}
