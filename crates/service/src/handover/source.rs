//! One source session with its record, its heirs and the state of its handover.

use std::sync::Arc;

use bridge_core::{SourceState, Timestamp};
use bridge_runtime::{ConditionType, Symptom};
use bridge_transport_kit::{Roles, Session, SessionReader};
use tracing::{info, warn};

use super::progress::{HandoverProgress, HandoverStage, Readers, StepContext};
use super::record::{Heir, SourceRecord, SourcedRoute};
use crate::config::Config;

/// The roles of a session that is only read.
pub(super) const READING: Roles = Roles {
    source: true,
    destination: false,
};

#[derive(Debug)]
pub(super) struct TrackedSource {
    pub(super) record: SourceRecord,
    /// There are heirs exactly while a handover lasts.
    pub(super) heirs: Vec<Heir>,
    /// The reader, if the session is retired.
    pub(super) retired: Option<Arc<dyn SessionReader>>,
    progress: HandoverProgress,
}

impl TrackedSource {
    pub(super) fn new(record: SourceRecord) -> Self {
        Self {
            record,
            heirs: Vec::new(),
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
    ) {
        let (new, heirs) = self.record.changed(present, before, routes);
        if self.record.expiry.is_some() && !self.record.is_same(&new) {
            log_left(
                &self.record,
                "the session has another address now, which may be another broker",
            );
        }
        if !heirs.is_empty() && self.record.earlier != new.earlier {
            info!(
                event = "handover_started",
                session = %new.session,
                client_id = new.client_id,
                "another session takes topics of this one: the messages that the broker holds for \
                 this session are still forwarded"
            );
        }
        // The heirs or their connections may be others now.
        (self.record, self.heirs, self.progress) = (new, heirs, HandoverProgress::default());
    }

    pub(super) fn end_handover(&mut self) {
        self.record.forget_earlier();
        (self.heirs, self.progress) = (Vec::new(), HandoverProgress::default());
    }

    pub(super) const fn hands_over(&self) -> bool {
        !self.heirs.is_empty()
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
        self.hands_over() && self.progress.stage() == HandoverStage::Subscribing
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
        let state = |Self {
                         record, progress, ..
                     }: &Self| {
            (
                progress.stage(),
                record.caught_up,
                record.overtaken,
                record.unreachable_since,
            )
        };
        let heirs = self.heirs.len();
        let (before, reader) = (state(self), self.reader(context.readers).cloned());
        let record = &mut self.record;
        self.progress
            .step((record, &mut self.heirs), reader.as_ref(), context);
        let is_down = reader.is_none_or(|reader| reader.state() == SourceState::Down);
        let is_left = is_down && record.overtaken && record.is_retired();
        let since = record.unreachable_since.unwrap_or(now.as_millis());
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
            log_left(record, "it is not connected, and its session has ended");
        } else {
            return before != state(self) || heirs != self.heirs.len();
        }
        self.end_handover();
        true
    }

    pub(super) fn symptom(&self) -> Option<Symptom> {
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

pub(super) fn log_left(record: &SourceRecord, why: &str) {
    warn!(
        event = "session_left_at_broker",
        session = %record.session,
        client_id = record.client_id,
        broker = record.servers.join(", "),
        why,
        "the bridge does not fetch the messages that this broker may still hold for this client id"
    );
}
