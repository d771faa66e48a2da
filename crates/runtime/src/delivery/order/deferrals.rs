//! What is known about the deferred messages, and which changes the store still has to save.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bridge_core::{DeferInfo, Quantity, Seq, StoredMessage, Timestamp, Topic};

use super::entry::{FailedAttempts, LaneEntry, SendOrder};

/// How many changes the store saves at a time.
const MAX_SAVING: usize = 1_024;
/// The memory for a deferred message, here and in the scheduler.
pub(crate) const DEFERRAL_BYTES: u64 = 200;

/// Identifies a deferred message: its key and its sequence number.
pub(crate) type DeferralId = (Topic, Seq);

/// A deferred message without its payload.
#[derive(Debug)]
pub(crate) struct Deferral {
    pub(crate) size: u64,
    pub(crate) info: DeferInfo,
    pub(crate) failures: Option<FailedAttempts>,
}

/// Why the store has to save a deferral.
#[derive(Debug)]
pub(crate) enum DeferralChange {
    /// The message leaves the queue.
    New(Arc<StoredMessage>),
    /// The destination has refused the message again.
    Refused(Arc<StoredMessage>),
    /// The destination has retained a newer message.
    Overtaken,
}

/// The deferred messages of a lane.
#[derive(Debug, Default)]
pub(crate) struct Deferrals {
    all: BTreeMap<DeferralId, Deferral>,
    bytes: u64,
    unsaved: BTreeMap<DeferralId, DeferralChange>,
    saving: BTreeMap<DeferralId, DeferralChange>,
    /// The size of the messages in these changes. A change that is removed before it is saved counts
    /// until all others are saved.
    unsaved_bytes: u64,
    /// When the destination last accepted a message of the lane, on the wall clock.
    last_accepted: Option<Timestamp>,
}

impl DeferralChange {
    fn size(&self) -> u64 {
        match self {
            Self::New(stored) | Self::Refused(stored) => stored.message.size(),
            Self::Overtaken => 0,
        }
    }
}

impl Deferrals {
    pub(crate) fn quantity(&self) -> Quantity {
        Quantity {
            entries: self.all.len() as u64,
            bytes: self.bytes,
        }
    }

    /// The key of each deferred message.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Topic> {
        self.all.keys().map(|(key, _)| key)
    }

    pub(crate) fn get(&self, key: &Topic, seq: Seq) -> Option<&Deferral> {
        self.all.get(&(key.clone(), seq))
    }

    pub(crate) fn contains(&self, key: &Topic, position: SendOrder) -> bool {
        matches!(position, SendOrder::Stored(seq) if self.get(key, seq).is_some())
    }

    /// The oldest deferred message of a key.
    pub(crate) fn first(&self, key: &Topic) -> Option<&Deferral> {
        self.all.range(all_of(key)).next().map(|(_, first)| first)
    }

    /// The deferral of an entry, if the entry is deferred.
    pub(crate) fn of(&self, entry: &LaneEntry) -> Option<(Seq, &Deferral)> {
        let seq = entry.deferred_seq()?;
        Some((seq, self.get(entry.key(), seq)?))
    }

    /// How many messages have failed without a verdict.
    pub(crate) fn failed(&self) -> usize {
        let all = self.all.values();
        all.filter(|deferral| deferral.failures.is_some()).count()
    }

    /// Adds or replaces a message. `change` is `None` if the store already has this state.
    pub(crate) fn insert(
        &mut self,
        key: &Topic,
        seq: Seq,
        deferral: Deferral,
        change: Option<DeferralChange>,
    ) {
        // The messages of a key share one copy of its text.
        let neighbour = self.all.range(all_of(key)).next();
        let id = (neighbour.map_or(key, |((known, _), _)| known).clone(), seq);
        self.unsaved_bytes = self.unsaved().bytes + change.as_ref().map_or(0, DeferralChange::size);
        self.unsaved
            .extend(change.map(|change| (id.clone(), change)));
        self.bytes += deferral.size;
        if let Some(before) = self.all.insert(id, deferral) {
            self.bytes -= before.size;
        }
    }

    /// The destination has accepted a message, deferred or not.
    pub(crate) const fn accepted(&mut self, now: Timestamp) {
        self.last_accepted = Some(now);
    }

    /// Whether the destination has accepted a message since the window of `entry` began.
    pub(crate) fn has_accepted_during_window(&self, entry: &LaneEntry) -> bool {
        self.of(entry)
            .is_some_and(|(_, it)| self.last_accepted >= Some(it.info.first_refusal))
    }

    pub(crate) fn restart_window(&mut self, entry: &LaneEntry, now: Timestamp) {
        let id = entry.deferred_seq().map(|seq| (entry.key().clone(), seq));
        if let Some(deferral) = id.and_then(|id| self.all.get_mut(&id)) {
            deferral.info.first_refusal = now;
        }
    }

    pub(crate) fn set_failures(&mut self, key: &Topic, seq: Seq, failures: Option<FailedAttempts>) {
        if let Some(deferral) = self.all.get_mut(&(key.clone(), seq)) {
            deferral.failures = failures;
        }
    }

    pub(crate) fn remove(&mut self, key: &Topic, seq: Seq) -> Option<Deferral> {
        let id = (key.clone(), seq);
        let deferral = self.all.remove(&id)?;
        self.unsaved.remove(&id);
        self.bytes -= deferral.size;
        Some(deferral)
    }

    /// The destination has retained the message at `position`. The older ones of its key are sent
    /// without their retain flag, after a restart too.
    pub(crate) fn overtake(&mut self, key: &Topic, position: SendOrder) {
        let last = match position {
            SendOrder::Stored(seq) => seq,
            SendOrder::Memory(_) => Seq::new(u64::MAX),
        };
        let older = self
            .all
            .range_mut((key.clone(), Seq::new(0))..(key.clone(), last));
        for (id, older) in older.rev().take_while(|(_, older)| !older.info.overtaken) {
            older.info.overtaken = true;
            self.unsaved
                .entry(id.clone())
                .or_insert(DeferralChange::Overtaken);
        }
    }

    // === saving ===

    /// How many changes are not saved yet.
    pub(crate) fn pending(&self) -> u64 {
        (self.unsaved.len() + self.saving.len()) as u64
    }

    /// The number of unsaved changes, and the size of the messages that they keep in memory.
    pub(crate) fn unsaved(&self) -> Quantity {
        let entries = self.pending();
        let bytes = if entries > 0 { self.unsaved_bytes } else { 0 };
        Quantity { entries, bytes }
    }

    /// Whether a change of this message, or with `None` of any message of the key, is not saved yet.
    pub(crate) fn is_pending(&self, key: &Topic, seq: Option<Seq>) -> bool {
        let ids = seq.map_or_else(
            || all_of(key),
            |seq| (key.clone(), seq)..=(key.clone(), seq),
        );
        self.unsaved
            .range(ids.clone())
            .chain(self.saving.range(ids))
            .next()
            .is_some()
    }

    /// Takes the next change for the store.
    pub(crate) fn begin_save(&mut self) -> Option<(DeferralId, DeferInfo)> {
        let first = self.unsaved.first_entry()?;
        if self.saving.len() >= MAX_SAVING || self.saving.contains_key(first.key()) {
            return None;
        }
        let (id, change) = first.remove_entry();
        let info = self.all.get(&id)?.info.clone();
        self.saving.insert(id.clone(), change);
        Some((id, info))
    }

    /// The store has saved a change.
    pub(crate) fn saved(&mut self, id: &DeferralId) -> Option<DeferralChange> {
        let change = self.saving.remove(id)?;
        self.unsaved_bytes = self.unsaved_bytes.saturating_sub(change.size());
        Some(change)
    }

    /// The store has failed, so the change is saved again.
    pub(crate) fn not_saved(&mut self, id: &DeferralId) {
        match self.saving.remove(id).filter(|_| self.all.contains_key(id)) {
            // A newer change of the message is waiting, and it saves the flag `overtaken` too.
            Some(DeferralChange::Overtaken) if self.unsaved.contains_key(id) => {}
            change => self
                .unsaved
                .extend(change.map(|change| (id.clone(), change))),
        }
    }
}

fn all_of(key: &Topic) -> RangeInclusive<DeferralId> {
    (key.clone(), Seq::new(0))..=(key.clone(), Seq::new(u64::MAX))
}
