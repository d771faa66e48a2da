//! Records which retained message of each one-way topic the bindings have, so that a fetch after a gap forwards only
//! the changes (I44). For the design see `docs/dev/design-mqtt.md#catching-up`.
//!
//! A record changes when a message arrives, and again when it has settled. So after a crash in between, the next
//! fetch forwards the message of the broker, whatever the destination has got.

#[cfg(test)]
mod tests;

use bridge_core::{
    Acknowledge, FilterTrie, Message, OneWayState, Receipt, RecordSequence, RetainedDigest,
    RetainedKey, RetainedReplay, short_digest_of,
};

use super::echoes::{ArrivalPath, SessionRecords};
use crate::DesiredSubscriptions;

/// In place of a topic, this record says that a fetch has overflowed the broker.
const OVERFLOW: u64 = 0;

/// The one-way topics of one session.
#[derive(Debug)]
pub(crate) struct OneWayTopics {
    records: SessionRecords,
    /// The digests of the audiences of the subscriptions that catch up.
    audiences: FilterTrie<u32>,
    /// Another replica uses the session too, and this one does not see its records.
    has_foreign_records: bool,
    /// The changes of the records up to this one are from before this process began to use the session.
    started: RecordSequence,
}

/// What happens to a message from the broker.
#[derive(Debug)]
pub(crate) enum OneWayDecision {
    /// A fetch has brought it, and the bindings have it already.
    Unchanged,
    /// The bindings have it already, and only those of this replay get it again.
    Replay(RetainedReplay),
    /// It goes to the routes. With a value, its record has to learn whether it settles.
    Forward(Option<UnsettledRecord>),
}

/// The record of a retained message that has not settled. If this is dropped, the message counts as left.
#[derive(Debug)]
pub(crate) struct UnsettledRecord {
    records: SessionRecords,
    key: RetainedKey,
    state: OneWayState,
    is_settled: bool,
}

/// The right to acknowledge a message with an [`UnsettledRecord`].
#[derive(Debug)]
struct OneWayReceipt(UnsettledRecord, Receipt);

// === impl OneWayTopics ===

impl OneWayTopics {
    /// `two_way` are the records of the same session for its two-way topics.
    pub(crate) fn new(two_way: &SessionRecords, is_exclusive: bool) -> Self {
        let records = SessionRecords {
            session: RetainedKey::session_digest(&format!("<{}", two_way.session)),
            ..two_way.clone()
        };
        let mut topics = Self {
            has_foreign_records: is_exclusive && !records.all.is_shared(),
            records,
            audiences: FilterTrie::default(),
            started: RecordSequence::default(),
        };
        topics.start();
        topics
    }

    /// Sets the subscriptions of the session.
    pub(crate) fn set_wanted(&mut self, wanted: &DesiredSubscriptions) {
        let filters = wanted.catching_up.iter();
        let audience = |text: &str| short_digest_of(wanted.audience(text).as_bytes());
        self.audiences = filters.map(|it| (it, audience(it.as_str()))).collect();
    }

    /// This process begins to use the session, perhaps after another replica.
    pub(crate) fn start(&mut self) {
        let now = RecordSequence::at(self.records.clock.wall());
        let before_now = RecordSequence(now.0.saturating_sub(1));
        self.started = self.records.all.latest().max(before_now);
    }

    /// Records a message from the broker, and decides whether the bindings need it.
    pub(crate) fn receive(&self, message: &Message, arrival: &ArrivalPath) -> OneWayDecision {
        if !message.retain {
            return OneWayDecision::Forward(None);
        }
        let key = RetainedKey::in_session(self.records.session, &message.topic);
        let audiences = self.audiences.matching(&message.topic);
        // An equal message may renew the expiry, so it is a change.
        if audiences.is_empty() || message.properties.message_expiry.is_some() {
            // An earlier record would be wrong for the next message that catches up.
            self.forget(key);
            return OneWayDecision::Forward(None);
        }
        let payload = Some(RetainedDigest::of(&message.payload));
        let receivers = audiences.iter().fold(0, |sum, it| it.wrapping_add(sum));
        let known = self.trusted_state(key);
        let same = known.filter(|it| it.payload == payload && it.receivers == receivers);
        if same.is_some()
            && let Some(replay) = arrival.requested_replay(message.qos)
        {
            return self.pass_unchanged(key, replay);
        }
        let (replay, needs_only_changes) = match arrival {
            ArrivalPath::Fetched(replay, rule) => (Some(replay), rule.skips_forwarded),
            ArrivalPath::Regular { replay, .. } => (replay.as_ref(), false),
        };
        let is_for_all = needs_only_changes || replay.is_none_or(|it| it.bindings.is_none());
        match same {
            Some(_) if needs_only_changes => return OneWayDecision::Unchanged,
            Some(state) if state.is_settled || !is_for_all => return OneWayDecision::Forward(None),
            None if !is_for_all => {
                // From now on, the bindings have different messages.
                self.forget(key);
                return OneWayDecision::Forward(None);
            }
            Some(_) | None => {}
        }
        let state = self.records.update_one_way(key, |state| {
            *state = OneWayState {
                payload,
                receivers,
                number: state.number.wrapping_add(1),
                is_settled: false,
            };
            *state
        });
        OneWayDecision::Forward(Some(UnsettledRecord {
            records: self.records.clone(),
            key,
            state,
            is_settled: false,
        }))
    }

    pub(crate) fn has_records(&self) -> bool {
        !self.records.is_empty()
    }

    /// Whether a fetch has overflowed the broker, and no resync has succeeded since.
    pub(crate) fn has_overflowed(&self) -> bool {
        self.records.all.mark(self.overflow_key()) != 0
    }

    pub(crate) fn set_overflowed(&self, has_overflowed: bool) {
        let now = self.records.clock.wall();
        self.records
            .all
            .set_mark(self.overflow_key(), has_overflowed.into(), now);
    }

    /// Some bindings have asked for a message that they all have already.
    fn pass_unchanged(&self, key: RetainedKey, mut replay: RetainedReplay) -> OneWayDecision {
        if replay.bindings.as_deref() == Some(&[]) {
            return OneWayDecision::Unchanged;
        }
        // A power cut may have lost the record of the destination, which is written later than this one.
        let changed = self.records.all.one_way(key).map(|(sequence, _)| sequence);
        (replay.written_since).take_if(|since| changed >= Some(RecordSequence::at(*since)));
        OneWayDecision::Replay(replay)
    }

    /// The state of a topic, if the bindings have its message or are getting it.
    fn trusted_state(&self, key: RetainedKey) -> Option<OneWayState> {
        let (sequence, state) = self.records.all.one_way(key)?;
        let outlasts_process = state.is_settled && !self.has_foreign_records;
        (outlasts_process || sequence > self.started).then_some(state)
    }

    fn forget(&self, key: RetainedKey) {
        self.records
            .update_one_way(key, |state| state.payload = None);
    }

    const fn overflow_key(&self) -> RetainedKey {
        RetainedKey {
            session: self.records.session,
            topic: OVERFLOW,
        }
    }
}

// === impl UnsettledRecord ===

impl UnsettledRecord {
    /// Lets the record learn what becomes of `receipt`.
    pub(crate) fn follow(self, receipt: Receipt) -> Receipt {
        Receipt::new(OneWayReceipt(self, receipt))
    }
}

impl Drop for UnsettledRecord {
    fn drop(&mut self) {
        self.records.update_one_way(self.key, |state| {
            if *state != self.state {
                // A newer message has arrived.
            } else if self.is_settled {
                state.is_settled = true;
            } else {
                state.payload = None;
            }
        });
    }
}

impl Acknowledge for OneWayReceipt {
    fn settled(self: Box<Self>) {
        let Self(mut record, receipt) = *self;
        record.is_settled = true;
        drop(record);
        receipt.settled();
    }

    fn leave(self: Box<Self>) {
        self.1.leave();
    }
}
