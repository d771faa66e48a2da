//! The records of all retained topics, in memory. For the design see
//! `docs/dev/design-mqtt.md#retained-messages`.
//!
//! Bindings and sessions change the records, and the store writes the changes.
//!
//! ```text
//!   update ─► unsaved ─► the store writes and syncs ─► mark_saved ─► the callbacks of when_saved
//!   the file or the database ─► merge
//! ```

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Bound::{Excluded, Unbounded};
use std::task::Waker;

use futures_channel::oneshot;
use parking_lot::Mutex;

use super::record::{
    OneWayState, RecordSequence, RetainedDigest, RetainedKey, RetainedRecord, TwoWayState,
};
use crate::{MemoryBudget, Timestamp};

/// How many forgotten records may still wait for their write.
const MAX_FORGOTTEN_UNSAVED: usize = 10_000;

/// A record with its key.
pub type RetainedEntry = (RetainedKey, RetainedRecord);

type Callback = Box<dyn FnOnce() + Send>;

/// One record for each retained topic at each session. Above the limit, the half of the records that has not
/// changed for the longest time is forgotten.
///
/// Until a store calls [`Self::attach`], the records are only in memory, and count as loaded and saved.
pub struct RetainedRecords(Mutex<RecordTable>);

/// How full the [`RetainedRecords`] are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RetainedUsage {
    /// The number of records.
    pub records: u64,
    /// The most records that the memory budget allows.
    pub limit: u64,
    /// The latest change among the forgotten records; zero if none is forgotten.
    pub forgotten: RecordSequence,
    /// When this process has last forgotten records.
    pub overflowed_at: Option<Timestamp>,
}

/// What a store has to write.
#[derive(Debug, Clone, Default)]
pub struct UnsavedRecords {
    /// The changed records, in the order of their changes. A key may be there twice.
    pub entries: Vec<RetainedEntry>,
    /// The number of the latest of these changes, for [`RetainedRecords::mark_saved`].
    pub through: RecordSequence,
}

#[derive(Default)]
struct RecordTable {
    sessions: BTreeMap<u32, BTreeMap<u64, RetainedRecord>>,
    usage: RetainedUsage,
    latest: RecordSequence,
    /// The latest change of a two-way state.
    latest_two_way: RecordSequence,
    /// The records whose changes are not durable yet. A forgotten record is kept here.
    unsaved: BTreeMap<RecordSequence, (RetainedKey, Option<Box<RetainedRecord>>)>,
    /// Wakes the store; `None` without a store, and after it has ended.
    store: Option<Waker>,
    /// Whether replicas share the store.
    is_shared: bool,
    /// A session has two-way routes, so the store has to be able to write on a full disk too.
    needs_reserve: bool,
    after_save: Vec<(RecordSequence, Callback)>,
    /// `None` when the store has read its records.
    after_load: Option<Vec<oneshot::Sender<()>>>,
}

// === impl RetainedRecords ===

impl RetainedRecords {
    /// No records, with room for `limit` of them.
    pub fn new(limit: u64) -> Self {
        let records = Self(Mutex::default());
        records.set_limit(limit);
        records
    }

    /// Sets the limit. It applies from the next new record on.
    pub fn set_limit(&self, limit: u64) {
        self.0.lock().usage.limit = limit.max(1);
    }

    /// How full the records are.
    pub fn usage(&self) -> RetainedUsage {
        self.0.lock().usage
    }

    /// The number of the latest change.
    pub fn latest(&self) -> RecordSequence {
        self.0.lock().latest
    }

    /// Whether other replicas see these records too.
    pub fn is_shared(&self) -> bool {
        self.0.lock().is_shared
    }

    /// The record of a topic, unless there is none or it is forgotten.
    pub fn get(&self, key: RetainedKey) -> Option<RetainedRecord> {
        self.0.lock().get(key).copied()
    }

    /// When the newest retained message of a topic was received, if that is known.
    pub fn received(&self, key: RetainedKey) -> Option<Timestamp> {
        let received = self.get(key)?.received;
        (received != Timestamp::default()).then_some(received)
    }

    /// Whether a forgotten record may be newer than `received`.
    pub fn may_lack_newer(&self, received: Timestamp) -> bool {
        received < self.usage().forgotten.time()
    }

    /// Whether the broker has retained a message that was received after `received`. If the record may
    /// be forgotten, the answer is yes.
    pub fn has_newer(&self, key: RetainedKey, received: Timestamp) -> bool {
        let newest = self.received(key);
        newest.map_or_else(|| self.may_lack_newer(received), |it| received < it)
    }

    /// At most `count` records in the order of their keys, beginning behind `after`.
    pub fn page(&self, after: RetainedKey, count: usize) -> Vec<RetainedEntry> {
        let table = self.0.lock();
        let sessions = table.sessions.range(after.session..);
        let entries = sessions.flat_map(|(&session, topics)| {
            let start = if session == after.session {
                Excluded(after.topic)
            } else {
                Unbounded
            };
            let topics = topics.range((start, Unbounded));
            topics.map(move |(&topic, record)| (RetainedKey { session, topic }, *record))
        });
        entries.take(count).collect()
    }

    /// The keys of those records of a session that meet `condition`.
    pub fn find(
        &self,
        session: u32,
        condition: impl Fn(&RetainedRecord) -> bool,
    ) -> Vec<RetainedKey> {
        let table = self.0.lock();
        let topics = table.sessions.get(&session).into_iter().flatten();
        let found = topics.filter(|(_, record)| condition(record));
        found
            .map(|(&topic, _)| RetainedKey { session, topic })
            .collect()
    }

    /// Whether a record of a session meets `condition`.
    pub fn any(&self, session: u32, condition: impl Fn(&RetainedRecord) -> bool) -> bool {
        let table = self.0.lock();
        (table.sessions.get(&session)).is_some_and(|topics| topics.values().any(condition))
    }

    /// The latest change of a record of a session before `end`.
    pub fn latest_before(&self, session: u32, end: RecordSequence) -> Option<RecordSequence> {
        let table = self.0.lock();
        let changes = table.sessions.get(&session)?.values().map(|it| it.sequence);
        changes.filter(|it| *it < end).max()
    }

    /// Whether records were forgotten, also by an earlier process.
    pub fn has_forgotten(&self) -> bool {
        self.usage().forgotten > RecordSequence::default()
    }

    /// Records that the broker has retained, at the time `now`, a message that was received at `received`.
    pub fn note(&self, key: RetainedKey, received: Timestamp, now: Timestamp) {
        let mut table = self.0.lock();
        let mut record = table.get(key).copied().unwrap_or_default();
        record.received = record.received.max(received);
        table.change(key, record, now.max(received));
    }

    /// Changes the two-way state of a topic at the time `now`. Returns the result of `change`.
    pub fn update<T>(
        &self,
        key: RetainedKey,
        now: Timestamp,
        change: impl FnOnce(&mut TwoWayState) -> T,
    ) -> T {
        let mut table = self.0.lock();
        let before = table.get(key).copied().unwrap_or_default();
        let mut record = before;
        let result = change(&mut record.two_way);
        if record != before {
            table.change(key, record, now);
            table.latest_two_way = table.latest;
        }
        result
    }

    /// The one-way state of a topic, with the number of its latest change.
    pub fn one_way(&self, key: RetainedKey) -> Option<(RecordSequence, OneWayState)> {
        let record = self.get(key)?;
        Some((record.sequence, record.two_way.to_one_way()?))
    }

    /// Like [`Self::update`], for a one-way state. No message waits until this change is saved.
    pub fn update_one_way<T>(
        &self,
        key: RetainedKey,
        now: Timestamp,
        change: impl FnOnce(&mut OneWayState) -> T,
    ) -> T {
        let mut table = self.0.lock();
        let mut record = table.get(key).copied().unwrap_or_default();
        let before = record.two_way.to_one_way().unwrap_or_default();
        let mut state = before;
        let result = change(&mut state);
        if state != before {
            record.two_way = TwoWayState::of_one_way(state);
            table.change(key, record, now);
        }
        result
    }

    /// The number that is stored in the place of a topic; zero if there is none.
    pub fn mark(&self, key: RetainedKey) -> u64 {
        let payload = self.one_way(key).and_then(|(_, state)| state.payload);
        payload.map_or(0, RetainedDigest::number)
    }

    /// Sets a [mark](Self::mark). Returns whether that is a change.
    pub fn set_mark(&self, key: RetainedKey, number: u64, now: Timestamp) -> bool {
        let payload = RetainedDigest::from_number(number);
        self.update_one_way(key, now, |state| {
            std::mem::replace(&mut state.payload, payload) != payload
        })
    }

    /// Whether the record of a topic has no change that is not durable yet.
    pub fn is_saved(&self, key: RetainedKey) -> bool {
        let table = self.0.lock();
        (table.get(key)).is_none_or(|record| !table.unsaved.contains_key(&record.sequence))
    }

    /// Whether the changes up to `sequence` are durable.
    pub fn is_saved_through(&self, sequence: RecordSequence) -> bool {
        self.0.lock().unsaved.range(..=sequence).next().is_none()
    }

    /// Calls `then` when all changes so far are durable. It is also called when the store has given up
    /// or has ended, because messages must not wait for ever. It may run in any thread.
    pub fn when_saved(&self, then: impl FnOnce() + Send + 'static) {
        let mut table = self.0.lock();
        let Some((&latest, _)) = table.unsaved.last_key_value() else {
            drop(table);
            return then();
        };
        table.after_save.push((latest, Box::new(then)));
        table.wake();
    }

    /// Completes at the time of [`Self::when_saved`].
    pub fn saved(&self) -> impl Future<Output = ()> + use<> {
        let (sender, dropped) = oneshot::channel::<()>();
        self.when_saved(|| drop(sender));
        async { dropped.await.unwrap_or_default() }
    }

    /// Completes when the store has read its records, or has ended.
    pub async fn loaded(&self) {
        let (sender, dropped) = oneshot::channel();
        match &mut self.0.lock().after_load {
            Some(waiting) => waiting.push(sender),
            None => return,
        }
        dropped.await.unwrap_or_default();
    }

    /// Asks the store to keep some space for further changes.
    pub fn request_reserve(&self) {
        let mut table = self.0.lock();
        if !std::mem::replace(&mut table.needs_reserve, true) {
            table.wake();
        }
    }

    // === for stores ===

    /// From now on a store keeps the records. `store` is woken after each change, and when a caller begins
    /// to wait for a save. Call [`Self::mark_loaded`] later.
    pub fn attach(&self, store: Waker, is_shared: bool) {
        let mut table = self.0.lock();
        (table.store, table.is_shared) = (Some(store), is_shared);
        table.after_load.get_or_insert_default();
    }

    /// Adds records that the store has read. The records up to `forgotten` may be missing.
    pub fn merge(&self, entries: &[RetainedEntry], forgotten: RecordSequence, now: Timestamp) {
        let mut table = self.0.lock();
        table.usage.forgotten = table.usage.forgotten.max(forgotten);
        for &(key, stored) in entries {
            let known = table.get(key);
            let record = known.map_or(stored, |known| known.merged(stored, now));
            table.latest = table.latest.max(record.sequence);
            table.insert(key, record);
        }
    }

    /// The store has read its records.
    pub fn mark_loaded(&self) {
        let mut table = self.0.lock();
        if table.after_load.take().is_some() {
            // Single insertions leave the nodes of a tree a third or half empty. This fills them. All old
            // nodes are freed first, so that the allocator can return their pages.
            let sessions = std::mem::take(&mut table.sessions).into_iter();
            let lists: Vec<_> = sessions.map(|(id, it)| (id, Vec::from_iter(it))).collect();
            let trees = lists
                .into_iter()
                .map(|(id, it)| (id, BTreeMap::from_iter(it)));
            table.sessions = trees.collect();
        }
    }

    /// Whether [`Self::request_reserve`] was called.
    pub fn needs_reserve(&self) -> bool {
        self.0.lock().needs_reserve
    }

    /// Whether a change is not durable yet.
    pub fn has_unsaved(&self) -> bool {
        !self.0.lock().unsaved.is_empty()
    }

    /// Whether a change of a two-way state is not durable yet. Save it before a message is stored:
    /// after a power cut, the record must not be older than the queue.
    pub fn has_unsaved_two_way(&self) -> bool {
        let table = self.0.lock();
        table
            .unsaved
            .range(..=table.latest_two_way)
            .next()
            .is_some()
    }

    /// Whether a caller waits for a save.
    pub fn is_awaited(&self) -> bool {
        !self.0.lock().after_save.is_empty()
    }

    /// At most `count` of the changes behind `after` that are not durable yet.
    pub fn unsaved(&self, after: RecordSequence, count: usize) -> UnsavedRecords {
        let (table, mut found) = (self.0.lock(), UnsavedRecords::default());
        let changes = table.unsaved.range((Excluded(after), Unbounded));
        found.through = after;
        for (sequence, (key, forgotten)) in changes.take(count) {
            let record = forgotten.as_deref().or_else(|| table.get(*key));
            found.entries.extend(record.map(|record| (*key, *record)));
            found.through = *sequence;
        }
        found
    }

    /// The changes up to `through` are durable.
    pub fn mark_saved(&self, through: RecordSequence) {
        let mut table = self.0.lock();
        let next = RecordSequence(through.0.saturating_add(1));
        table.unsaved = table.unsaved.split_off(&next);
        let is_due = |(awaited, _): &mut (RecordSequence, _)| *awaited <= through;
        let due: Vec<_> = table.after_save.extract_if(.., is_due).collect();
        drop(table);
        for (_, then) in due {
            then();
        }
    }

    /// The store cannot write now, and the callers should not wait. The changes stay unsaved.
    pub fn release_waiting(&self) {
        let waiting = std::mem::take(&mut self.0.lock().after_save);
        for (_, then) in waiting {
            then();
        }
    }

    /// The store has ended. From now on the records are only in memory.
    pub fn detach(&self) {
        self.0.lock().store = None;
        self.mark_saved(RecordSequence(u64::MAX));
        self.mark_loaded();
    }
}

impl Default for RetainedRecords {
    fn default() -> Self {
        Self::new(MemoryBudget::default().retained_records())
    }
}

impl fmt::Debug for RetainedRecords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RetainedRecords").finish_non_exhaustive()
    }
}

// === impl RecordTable ===

impl RecordTable {
    fn get(&self, key: RetainedKey) -> Option<&RetainedRecord> {
        self.sessions.get(&key.session)?.get(&key.topic)
    }

    fn wake(&self) {
        self.store.iter().for_each(Waker::wake_by_ref);
    }

    fn change(&mut self, key: RetainedKey, mut record: RetainedRecord, now: Timestamp) {
        self.latest = self.latest.next(now);
        let before = std::mem::replace(&mut record.sequence, self.latest);
        if self.insert(key, record) {
            self.usage.overflowed_at = Some(now);
        }
        if self.store.is_some() {
            self.replace_unsaved(key, before);
            self.wake();
        }
    }

    /// The change `before` of a record is replaced by the latest change.
    fn replace_unsaved(&mut self, key: RetainedKey, before: RecordSequence) {
        // Keep the earlier change if a caller waits for it. Otherwise a topic that changes all the time
        // would never count as saved, or would count as saved too early.
        let is_awaited = (self.after_save.last()).is_some_and(|(it, _)| *it >= before);
        if !is_awaited && self.unsaved.get(&before).is_some_and(|it| it.0 == key) {
            self.unsaved.remove(&before);
            if before <= self.latest_two_way {
                self.latest_two_way = self.latest;
            }
        }
        self.unsaved.insert(self.latest, (key, None));
    }

    /// Returns whether other records had to be forgotten.
    fn insert(&mut self, key: RetainedKey, record: RetainedRecord) -> bool {
        let overflows = self.usage.records >= self.usage.limit && self.get(key).is_none();
        if overflows {
            self.forget_older_half();
        }
        let topics = self.sessions.entry(key.session).or_default();
        self.usage.records += u64::from(topics.insert(key.topic, record).is_none());
        overflows
    }

    fn forget_older_half(&mut self) {
        let records = self.sessions.values().flat_map(BTreeMap::values);
        let mut sequences: Vec<_> = records.map(|record| record.sequence).collect();
        let middle = sequences.len() / 2;
        let (_, &mut median, _) = sequences.select_nth_unstable(middle);
        drop(sequences);
        self.usage.forgotten = self.usage.forgotten.max(median);
        let (sessions, mut kept) = (&mut self.sessions, 0);
        self.unsaved.retain(|_, (key, forgotten)| {
            let record = sessions.get(&key.session).and_then(|it| it.get(&key.topic));
            let leaving = record.filter(|it| it.sequence <= median && forgotten.is_none());
            if let Some(record) = leaving {
                *forgotten = Some(Box::new(*record));
            }
            kept += usize::from(forgotten.is_some());
            forgotten.is_none() || kept <= MAX_FORGOTTEN_UNSAVED
        });
        for topics in sessions.values_mut() {
            topics.retain(|_, record| record.sequence > median);
        }
        self.usage.records = sessions.values().map(|it| it.len() as u64).sum();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;

    const START: RecordSequence = RecordSequence(0);

    const fn key(topic: u64) -> RetainedKey {
        RetainedKey { session: 1, topic }
    }

    const fn at(millis: u64) -> Timestamp {
        Timestamp::from_millis(millis)
    }

    fn attached(limit: u64) -> RetainedRecords {
        let records = RetainedRecords::new(limit);
        records.attach(Waker::noop().clone(), false);
        records
    }

    fn saved_flag(records: &RetainedRecords) -> impl Fn() -> bool + use<> {
        let flag = Arc::new(AtomicBool::new(false));
        let set = flag.clone();
        records.when_saved(move || set.store(true, Ordering::Relaxed));
        move || flag.load(Ordering::Relaxed)
    }

    #[test]
    fn i34_a_forgotten_topic_counts_as_overtaken_and_a_recent_one_is_exact() {
        let records = attached(100);
        for number in 10..=300 {
            records.note(key(number), at(number), at(number));
            assert!(records.usage().records <= 100);
        }
        assert!(records.has_newer(key(10), at(9)));
        assert!(records.has_newer(key(300), at(299)) && !records.has_newer(key(300), at(300)));
        assert!(!records.has_newer(key(0), at(299)));
        assert!(records.usage().overflowed_at.is_some());
        let unsaved = records.unsaved(START, usize::MAX);
        assert_eq!(unsaved.entries.len(), 291, "the store gets all of them");
    }

    #[test]
    fn a_caller_waits_until_its_change_is_saved_although_the_topic_changes_again() {
        let records = attached(100);
        records.note(key(1), at(1), at(1));
        let earlier = records.unsaved(START, usize::MAX);
        records.note(key(2), at(2), at(2));
        let is_saved = saved_flag(&records);
        records.note(key(2), at(3), at(3));
        records.mark_saved(earlier.through);
        assert!(!is_saved());
        let batch = records.unsaved(START, usize::MAX);
        records.note(key(2), at(4), at(4));
        records.mark_saved(batch.through);
        assert!(is_saved() && records.has_unsaved());
    }

    #[test]
    fn nobody_waits_for_a_store_that_has_ended() {
        let records = attached(100);
        records.note(key(1), at(1), at(1));
        let is_saved = saved_flag(&records);
        records.detach();
        records.note(key(1), at(2), at(2));
        assert!(is_saved() && saved_flag(&records)());
    }

    #[test]
    fn a_record_from_the_store_does_not_undo_a_later_change() {
        let records = attached(100);
        records.note(key(1), at(5), at(5));
        let stored = records.page(RetainedKey::default(), 10);
        records.update(key(1), at(1), |state| state.is_contested = true);
        records.merge(&stored, START, at(6));
        let record = records.get(key(1)).unwrap();
        assert!(record.two_way.is_contested && record.received == at(5));
    }
}
