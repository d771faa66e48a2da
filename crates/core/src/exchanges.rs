//! The state of unfinished QoS 2 exchanges, which a store keeps with its messages (I39). For the
//! design see `docs/dev/design-mqtt.md#the-exchanges-of-qos-2`.
//!
//! Each change is durable before the packet that follows from it:
//!
//! | the store has | before the session sends |
//! |---|---|
//! | the message, with the packet id of the source | PUBREC to the source |
//! | that this id is free again | PUBCOMP to the source |
//! | the packet id for the destination | PUBLISH |
//! | that the destination has accepted the message | PUBREL |
//!
//! [`Exchanges`] has this state for all sessions. A session changes its own part through
//! [`SessionExchanges`].

mod format;
pub(crate) mod session;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;
use std::task::Waker;

use parking_lot::Mutex;

use crate::codec::DecodeError;
use crate::{BindingKey, Seq, StoreError, digest_of};

/// Names a queue by a digest of its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct QueueDigest(u64);

/// Names a stored message at one binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryKey {
    /// The queue of the binding.
    pub queue: QueueDigest,
    /// The number of the entry.
    pub seq: Seq,
}

/// The QoS 2 exchange in which a source has sent a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SourceExchange {
    id: ExchangeId,
    /// A digest of the broker and the message. It tells a repeat from another message with the same id.
    digest: u64,
    /// [`ExchangeTable::generation`] when the record was made. It is not stored.
    generation: u32,
}

/// Counts the changes of [`Exchanges`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct ChangeNumber(u64);

/// How far the exchange of a stored message with its destination has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SentStage {
    /// The message has a packet id, and was not sent with it.
    Reserved,
    /// The present connection has sent the PUBLISH.
    Published,
    /// An earlier connection or process may have sent the PUBLISH.
    Interrupted,
    /// The broker has refused a repeated PUBLISH, but may still have the first one.
    Refused,
    /// The broker has accepted the message, so only the PUBREL may be repeated.
    Accepted,
    /// The broker has sent the PUBCOMP. The id stays taken until the removal of the entry is durable.
    Completed,
}

/// The unfinished QoS 2 exchanges of all sessions.
#[derive(Default)]
pub struct Exchanges(Mutex<ExchangeTable>);

/// Whether the changes of [`Exchanges`] get written.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SaveProgress {
    /// Whether a packet waits for a write.
    pub is_awaited: bool,
    /// A number that rises with each write.
    pub writes: u64,
    /// Why the latest write has failed.
    pub failure: Option<StoreError>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ExchangeId {
    /// A digest of the id of the session.
    session: u32,
    packet_id: u16,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum RecordKind {
    Received,
    Sent,
}

#[derive(Debug, Default)]
struct ReceivedRecord {
    digest: u64,
    generation: u32,
    /// The queues that have stored the message.
    queues: Vec<QueueDigest>,
    /// The store has this record, or is writing it.
    is_written: bool,
    /// It is from an earlier process, and the broker has not repeated the message.
    is_inherited: bool,
}

#[derive(Debug, Clone, Copy)]
struct SentRecord {
    /// `None` if no message needs this exchange any more, so that it only has to be released.
    entry: Option<EntryKey>,
    stage: SentStage,
    /// A digest of the broker and the client id.
    peer: u32,
    /// A digest of the topic of a retained message; otherwise zero.
    retained_topic: u32,
}

#[derive(Default)]
struct ExchangeTable {
    received: BTreeMap<ExchangeId, ReceivedRecord>,
    sent: BTreeMap<ExchangeId, SentRecord>,
    by_entry: BTreeMap<EntryKey, ExchangeId>,
    /// The records that the store has to write again, each with its latest change.
    unsaved: BTreeMap<(RecordKind, ExchangeId), ChangeNumber>,
    latest: ChangeNumber,
    saved: ChangeNumber,
    /// No packet waits for the changes up to this one. It is beyond `saved` only on a full disk.
    permitted: ChangeNumber,
    /// Rises each time that the store drops the records, because another replica may change them.
    epoch: u64,
    /// Rises when an equal message with the same packet id stops being a repeat: the source has lost its session,
    /// or the bindings get a message again on purpose (I08). The earlier message may still wait for room in a
    /// queue, and its write must not count for the later one.
    generation: u32,
    is_loaded: bool,
    is_shared: bool,
    /// See [`Exchanges::note_gap`].
    has_gap: bool,
    failure: Option<StoreError>,
    store: Option<Waker>,
    sessions: Vec<Waker>,
}

// === impl QueueDigest ===

impl QueueDigest {
    /// The digest of the queue with this key.
    pub fn of(queue: &BindingKey) -> Self {
        Self::of_name(&queue.to_string())
    }

    /// The same for the text of the key.
    pub fn of_name(name: &str) -> Self {
        Self(digest_of(name.as_bytes()))
    }

    /// The entry of this queue with the number `seq`.
    pub const fn entry(self, seq: Seq) -> EntryKey {
        EntryKey { queue: self, seq }
    }

    const fn entries(self, seqs: &RangeInclusive<u64>) -> RangeInclusive<EntryKey> {
        self.entry(Seq::new(*seqs.start()))..=self.entry(Seq::new(*seqs.end()))
    }
}

// === impl SentStage ===

impl SentStage {
    /// Whether the broker may have the message. MQTT cannot abort such an exchange.
    pub const fn has_begun(self) -> bool {
        !matches!(self, Self::Reserved | Self::Refused)
    }
}

// === impl Exchanges ===

impl Exchanges {
    // === for bindings ===

    /// Whether `queue` has stored the message of this exchange. It may have delivered it since.
    pub fn is_stored(&self, exchange: SourceExchange, queue: QueueDigest) -> bool {
        let mut table = self.0.lock();
        (table.record_of(exchange)).is_some_and(|record| record.queues.contains(&queue))
    }

    /// Whether the exchange of `entry` with its destination [has begun](SentStage::has_begun).
    pub fn has_begun(&self, entry: EntryKey) -> bool {
        let table = self.0.lock();
        (table.of_entry(entry)).is_some_and(|(_, record)| record.stage.has_begun())
    }

    /// Whether a message of `queue` has to be published again to finish its exchange.
    pub fn has_interrupted(&self, queue: QueueDigest) -> bool {
        let table = self.0.lock();
        let ids = table.by_entry.range(queue.entries(&(0..=u64::MAX)));
        let mut records = ids.filter_map(|(_, id)| table.sent.get(id));
        records.any(|record| record.stage == SentStage::Interrupted)
    }

    /// Whether the changes get written.
    pub fn progress(&self) -> SaveProgress {
        let table = self.0.lock();
        SaveProgress {
            is_awaited: table.latest > table.permitted,
            writes: table.permitted.0,
            failure: table.failure.clone(),
        }
    }

    // === for stores: reading ===

    /// Applies the result of [`Self::snapshot`] or [`Self::unsaved`] that the store has read.
    ///
    /// # Errors
    /// The bytes are not such a result. The records before the damage are applied.
    pub fn load(&self, bytes: &[u8]) -> Result<(), DecodeError> {
        format::apply(&mut self.0.lock(), bytes)
    }

    /// The store has read a message of this exchange, which was stored in `queue`.
    pub fn load_stored(&self, exchange: SourceExchange, queue: QueueDigest) {
        self.0.lock().load_stored(exchange, queue);
    }

    /// A power cut has left a message in the store, but not an earlier one that was written with it.
    pub fn note_gap(&self) {
        self.0.lock().has_gap = true;
    }

    /// The store has read all records. `waits` says whether an entry is queued or deferred; the records of other
    /// entries are dropped. `waits` must not call `Exchanges`, because the lock is held.
    pub fn finish_loading(&self, waits: impl Fn(EntryKey) -> bool) {
        let mut table = self.0.lock();
        table.by_entry.retain(|entry, _| waits(*entry));
        table.sent.retain(|_, it| it.entry.is_some_and(&waits));
        table.is_loaded = true;
        table.wake_sessions();
    }

    /// Drops all records. The sessions connect again when the store has read new ones.
    pub fn unload(&self) {
        let mut table = self.0.lock();
        let before = std::mem::take(&mut *table);
        (table.latest, table.saved, table.permitted) =
            (before.latest, before.latest, before.latest);
        (table.store, table.is_shared) = (before.store, before.is_shared);
        (table.epoch, table.generation) = (before.epoch + 1, before.generation);
        before.sessions.into_iter().for_each(Waker::wake);
    }

    // === for stores: writing ===

    /// From now on `store` is woken after each change. `is_shared` says that other replicas use the store too.
    pub fn attach(&self, store: Waker, is_shared: bool) {
        let mut table = self.0.lock();
        (table.store, table.is_shared) = (Some(store), is_shared);
    }

    /// Whether a change is not durable yet.
    pub fn has_unsaved(&self) -> bool {
        let table = self.0.lock();
        table.latest > table.saved
    }

    /// The changes behind `after` that are not durable yet, and the number for [`Self::mark_saved`]. The store
    /// has to write them atomically, and not later than a message that it gets afterwards.
    pub fn unsaved(&self, after: ChangeNumber) -> (Vec<u8>, ChangeNumber) {
        let table = self.0.lock();
        (format::changes(&table, after), table.latest)
    }

    /// All records, and the number for [`Self::mark_saved`]. The result is empty without records.
    pub fn snapshot(&self) -> (Vec<u8>, ChangeNumber) {
        let table = self.0.lock();
        (format::snapshot(&table), table.latest)
    }

    /// The store is about to write a message of this exchange. Returns whether it has to write the exchange with
    /// that message. If not, the source has finished the exchange, or has lost its session.
    pub fn begin_storing(&self, exchange: SourceExchange) -> bool {
        let mut table = self.0.lock();
        let record = table.record_of(exchange);
        record.map(|it| it.is_written = true).is_some()
    }

    /// The message of this exchange is durable in `queue`. Call this before the caller of the put gets its answer.
    pub fn mark_stored(&self, exchange: SourceExchange, queue: QueueDigest) {
        if let Some(record) = self.0.lock().record_of(exchange)
            && !record.queues.contains(&queue)
        {
            record.queues.push(queue);
        }
    }

    /// The changes up to `through` are durable.
    pub fn mark_saved(&self, through: ChangeNumber) {
        let mut table = self.0.lock();
        if through > table.saved {
            table.unsaved.retain(|_, change| *change > through);
            (table.saved, table.failure) = (through, None);
            table.permitted = table.permitted.max(through);
            table.wake_sessions();
        }
    }

    /// The changes could not be written. On a full disk the sessions go on without them, because only their
    /// deliveries can free the disk.
    pub fn mark_failed(&self, failure: &StoreError) {
        let mut table = self.0.lock();
        table.failure = (table.latest > table.saved).then(|| failure.clone());
        if matches!(failure, StoreError::Full { .. }) {
            table.permitted = table.latest;
            table.wake_sessions();
        }
    }

    /// The removal of these entries from `queue` is durable, so their packet ids are free. A store need not
    /// write that: [`Self::finish_loading`] comes to the same result.
    pub fn mark_removed(
        &self,
        queue: &BindingKey,
        seqs: impl IntoIterator<Item = RangeInclusive<u64>>,
    ) {
        let mut table = self.0.lock();
        if table.by_entry.is_empty() {
            return;
        }
        let (queue, before) = (QueueDigest::of(queue), table.by_entry.len());
        for seqs in seqs {
            let removed = table.by_entry.extract_if(queue.entries(&seqs), |_, _| true);
            for (_, id) in removed.collect::<Vec<_>>() {
                let Some(record) = table.sent.get_mut(&id) else {
                    continue;
                };
                record.entry = None;
                if matches!(record.stage, SentStage::Reserved | SentStage::Completed) {
                    table.sent.remove(&id);
                }
            }
        }
        if table.by_entry.len() < before {
            table.wake_sessions();
        }
    }
}

impl fmt::Debug for Exchanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Exchanges").finish_non_exhaustive()
    }
}

// === impl ReceivedRecord ===

impl ReceivedRecord {
    const fn exchange(&self, id: ExchangeId) -> SourceExchange {
        SourceExchange {
            id,
            digest: self.digest,
            generation: self.generation,
        }
    }
}

// === impl ExchangeTable ===

impl ExchangeTable {
    fn record_of(&mut self, exchange: SourceExchange) -> Option<&mut ReceivedRecord> {
        let record = self.received.get_mut(&exchange.id);
        record.filter(|it| it.exchange(exchange.id) == exchange)
    }

    fn of_entry(&self, entry: EntryKey) -> Option<(ExchangeId, SentRecord)> {
        let id = *self.by_entry.get(&entry)?;
        Some((id, *self.sent.get(&id)?))
    }

    fn load_stored(&mut self, exchange: SourceExchange, queue: QueueDigest) {
        let record = self.received.entry(exchange.id).or_default();
        if std::mem::replace(&mut record.digest, exchange.digest) != exchange.digest {
            record.queues.clear();
            record.generation = self.generation;
        }
        record.queues.push(queue);
        (record.is_written, record.is_inherited) = (true, true);
    }

    /// Adds a record in place of the one with this id. An earlier exchange of the same entry is abandoned.
    fn insert_sent(&mut self, id: ExchangeId, record: SentRecord) {
        self.remove_sent(id);
        let earlier = record.entry.and_then(|it| self.by_entry.insert(it, id));
        if let Some(earlier) = earlier.and_then(|it| self.sent.get_mut(&it)) {
            earlier.entry = None;
        }
        self.sent.insert(id, record);
    }

    fn remove_sent(&mut self, id: ExchangeId) {
        if let Some(entry) = self.sent.remove(&id).and_then(|record| record.entry) {
            self.by_entry.remove(&entry);
        }
    }

    fn remove_received(&mut self, id: ExchangeId) {
        if (self.received.remove(&id)).is_some_and(|record| record.is_written) {
            self.changed(RecordKind::Received, id);
        }
    }

    fn changed(&mut self, kind: RecordKind, id: ExchangeId) -> ChangeNumber {
        let change = self.next_change();
        self.unsaved.insert((kind, id), change);
        change
    }

    fn next_change(&mut self) -> ChangeNumber {
        self.latest.0 += 1;
        self.store.iter().for_each(Waker::wake_by_ref);
        self.latest
    }

    fn register(&mut self, waker: &Waker) {
        if !self.sessions.iter().any(|known| known.will_wake(waker)) {
            self.sessions.push(waker.clone());
        }
    }

    fn wake_sessions(&mut self) {
        self.sessions.drain(..).for_each(Waker::wake);
    }
}
