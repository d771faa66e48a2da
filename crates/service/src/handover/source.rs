//! One source session with its record, its targets and the state of its handover.

use std::sync::Arc;

use bridge_core::{Name, SourceState, Timestamp};
use bridge_runtime::{ConditionType, QueueNames, Symptom};
use bridge_transport_kit::{Roles, Session, SessionInfo, SessionReader};
use tracing::{info, warn};

use super::progress::{HandoverProgress, Readers, StepContext};
use super::record::{HandoverStage, HandoverTarget, SourceRecord, SourcedRoute};
use crate::config::Config;

/// The roles of a session that is only read.
pub(super) const READING: Roles = Roles {
    source: true,
    destination: false,
};

#[derive(Debug)]
pub(super) struct TrackedSource {
    pub(super) record: SourceRecord,
    /// There are targets exactly while a handover lasts.
    pub(super) targets: Vec<HandoverTarget>,
    /// The reader, if the session is retired.
    pub(super) retired: Option<Arc<dyn SessionReader>>,
    progress: HandoverProgress,
}

impl TrackedSource {
    pub(super) fn new(record: SourceRecord) -> Self {
        Self {
            record,
            targets: Vec::new(),
            retired: None,
            progress: HandoverProgress::default(),
        }
    }

    /// See [`SourceRecord::changed`].
    pub(super) fn change(
        &mut self,
        present: Option<SourceRecord>,
        before: &[SourceRecord],
        routes: &[Arc<SourcedRoute>],
        names: &QueueNames,
    ) {
        let (new, targets) = self.record.changed(present, before, routes, names);
        if self.record.expiry.is_some() && !self.record.is_same(&new) {
            log_left(
                &self.record,
                "the session has another address now, which may be another broker",
            );
        }
        if !targets.is_empty() && !new.is_group && self.record.earlier != new.earlier {
            info!(
                event = "handover_started",
                session = %new.session,
                client_id = new.client_id,
                "another session takes topics of this one: the messages that the broker has for \
                 this session are still forwarded"
            );
        }
        if self.record.is_overtaken_in(&new) {
            warn!(
                event = "handover_out_of_order",
                session = %new.session,
                client_id = new.client_id,
                "a route returns to this session before its handover has finished: messages that the \
                 broker still has for this session may be forwarded behind newer ones"
            );
        }
        // The targets or their connections may be others now.
        (self.record, self.targets, self.progress) = (new, targets, HandoverProgress::default());
        if self.record.is_group && self.hands_over() {
            warn!(
                event = "group_not_handed_over",
                session = %self.record.session,
                group = self.record.client_id,
                "topics of this consumer group are now read by another group or session, which may \
                 repeat or skip messages; to go on where this group has stopped, set `group` to its name"
            );
            self.end_handover();
        }
    }

    /// The targets whose sessions wait for this one.
    pub(super) fn waiting(&self) -> impl Iterator<Item = &HandoverTarget> {
        let targets = self.targets.iter();
        targets.filter(|target| self.record.is_awaited_by(target))
    }

    /// The sessions of these targets.
    pub(super) fn waiting_sessions(&self) -> impl Iterator<Item = &Name> {
        self.waiting().map(|target| &target.route.spec.source)
    }

    pub(super) fn end_handover(&mut self) {
        self.record.forget_earlier();
        (self.targets, self.progress) = (Vec::new(), HandoverProgress::default());
    }

    pub(super) const fn hands_over(&self) -> bool {
        !self.targets.is_empty()
    }

    pub(super) const fn is_needed(&self) -> bool {
        !self.record.is_retired() || self.hands_over()
    }

    pub(super) fn reader<'a>(&'a self, readers: &'a Readers) -> Option<&'a Arc<dyn SessionReader>> {
        if self.record.is_retired() {
            self.retired.as_ref()
        } else {
            readers.get(&self.record.session)
        }
    }

    pub(super) fn keeps_subscriptions(&self) -> bool {
        self.hands_over() && self.record.stage <= HandoverStage::Subscribing
    }

    /// The settings for a retired session without a reader. Its own ones are best, but the login of
    /// another session at the same broker may do.
    pub(super) fn missing_session(&self, config: &Config) -> Option<Arc<dyn Session>> {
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
        session.with_client_id(&record.session, &record.client_id, Some(record.expiry?))
    }

    /// Moves the handover on. It ends if it is complete, or if the broker has nothing any more.
    /// Returns whether anything has changed.
    pub(super) fn step(&mut self, context: &StepContext<'_>, now: Timestamp) -> bool {
        let state = |it: &Self| {
            let record = &it.record;
            let handover = (record.stage, record.is_awaited(), it.targets.len());
            let waits = (it.progress.is_slow(), it.progress.awaits_store());
            (handover, record.unreachable_since, waits)
        };
        let (before, reader) = (state(self), self.reader(context.readers).cloned());
        let record = &mut self.record;
        let is_complete = if let Some(reader) = &reader {
            let handover = (&mut *record, &mut self.targets);
            self.progress.step(handover, reader, context)
        } else {
            record.stop_waiting();
            false
        };
        let is_down = reader.is_none_or(|reader| reader.state() == SourceState::Down);
        let is_left = is_down && !record.is_awaited() && record.is_retired();
        let since = record.unreachable_since.unwrap_or(now.as_millis());
        record.unreachable_since = is_left.then_some(since);
        let waited = now.since(Timestamp::from_millis(since));
        if is_complete {
            info!(
                event = "handover_finished",
                session = %record.session,
                client_id = record.client_id,
                "the broker has no more messages for the topics that another session has taken"
            );
        } else if is_left && waited >= record.expiry.unwrap_or_default() {
            log_left(record, "it is not connected, and its session has ended");
        } else {
            return before != state(self);
        }
        self.end_handover();
        true
    }

    pub(super) fn symptoms(&self) -> impl Iterator<Item = Symptom> {
        let held_up = self.waiting_sessions().filter(|_| self.progress.is_slow());
        let held_up = held_up.map(|session| {
            let cause = format!(
                "it takes topics of the client id {}, and waits for the older messages",
                self.record.client_id
            );
            let summary = format!("source {session} is held up");
            let symptom = Symptom::new(ConditionType::SourceHeldUp, summary);
            symptom.because(cause).of_session(session)
        });
        let unrecorded = (self.hands_over() && self.progress.awaits_store()).then(|| {
            let summary = format!(
                "the handover from the client id {} waits",
                self.record.client_id
            );
            Symptom::new(ConditionType::StoreFailing, summary).because(
                "the record of the new session cannot be saved, so messages may arrive twice; the \
                 log has the error as routing_not_remembered",
            )
        });
        held_up.chain(unrecorded).chain(self.left_behind())
    }

    fn left_behind(&self) -> Option<Symptom> {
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
            Some(Some(outage)) => outage.reason,
        };
        let since = Timestamp::from_millis(record.unreachable_since?);
        let symptom = Symptom::new(ConditionType::SessionLeftBehind, summary);
        Some(symptom.because(cause).since(since))
    }
}

pub(super) fn reader_info(config: &Config, name: &Name) -> Option<SessionInfo> {
    Some(config.sessions.get(name)?.info(READING))
}

pub(super) fn sourced_routes(config: &Config) -> Vec<Arc<SourcedRoute>> {
    SourcedRoute::all(&config.routes, |name| reader_info(config, name))
}

/// The records of the sessions that `routes` read from.
pub(super) fn present_records(config: &Config, routes: &[Arc<SourcedRoute>]) -> Vec<SourceRecord> {
    let record = |name| SourceRecord::new(name, config.is_exclusive(name), routes);
    config.sessions.keys().filter_map(record).collect()
}

pub(super) fn log_left(record: &SourceRecord, why: &str) {
    warn!(
        event = "session_left_at_broker",
        session = %record.session,
        client_id = record.client_id,
        broker = record.servers.join(", "),
        why,
        "the bridge does not fetch the messages that this broker may still have for this client id"
    );
}
