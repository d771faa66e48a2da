//! Lets a queue follow its binding. Nothing is copied: a binding also reads the queues of its former
//! names, merged in the order of arrival (decision 37).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::slice;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Duration;

use bridge_core::{
    BindingKey, Clock, DeadLetterSelector, Durability, Move, MoveResult, PutTarget, ReadFrom,
    ReadLimit, Seq, Store, StoreFuture, StoreUsage, StoredEntry, StoredMessage, Timestamp, Topic,
    View,
};
use futures_util::future::{join_all, try_join_all};

use crate::memory::RuntimeMemory;

/// After a split, the new binding keeps this distance from the messages of the old one. The old binding
/// may need this long to store the messages that it has in memory. And its retained messages may have
/// times this far in the future, because the intake gives the values of one topic rising times.
const MARGIN: Duration = Duration::from_secs(2);
/// How long the earlier routes may still get messages after a change has begun.
const CHANGE_TIME: Duration = Duration::from_secs(10);
/// How long another process may still run with the earlier routes.
const ROLLOUT_TIME: Duration = Duration::from_secs(3600);

/// The names under which the store has the messages of each binding. It only contains the bindings
/// that have other names than their own.
#[derive(Debug, PartialEq, Eq, Default)]
pub struct QueueNames {
    /// New messages get the first name.
    of_binding: BTreeMap<BindingKey, Vec<BindingKey>>,
    owners: BTreeMap<BindingKey, BindingKey>,
    /// The bindings that have got a queue that existed beside their own.
    pub(crate) merged: BTreeSet<BindingKey>,
    /// The removed bindings that drain because others have taken their topics.
    pub(crate) superseded: BTreeSet<BindingKey>,
    /// The bindings from which a binding has taken topics, each with the times of the first and the
    /// last such change.
    pub(crate) predecessors: BTreeMap<BindingKey, Vec<(BindingKey, RangeInclusive<Timestamp>)>>,
}

/// Says which messages of a binding wait for those of another one.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Barrier {
    /// Messages that were received before this time do not wait.
    from: Timestamp,
    /// Stored messages up to this number do not wait either.
    except_through: Option<Seq>,
    /// The binding stores no new messages while its predecessor retries a failed write. Otherwise,
    /// after a kill, the source would redeliver the older messages behind the newer ones (I08).
    pub(crate) holds_writes: bool,
}

/// The messages that a binding has only in memory.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Unstored {
    /// When the oldest one was received.
    pub(crate) since: Timestamp,
    /// The last write of the binding has failed.
    pub(crate) has_failed: bool,
}

/// The current [`QueueNames`], shared by all readers.
#[derive(Debug, Clone, Default)]
pub(crate) struct SharedNames(Arc<RwLock<Arc<QueueNames>>>);

/// A store as the bindings see it.
#[derive(Debug)]
pub(crate) struct BindingQueues {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) names: SharedNames,
    /// Since when this process sends the messages of each binding that has predecessors.
    pub(crate) sends_since: Mutex<BTreeMap<BindingKey, Timestamp>>,
    pub(crate) unstored: Mutex<BTreeMap<BindingKey, Unstored>>,
    pub(crate) memory: Arc<RuntimeMemory>,
}

// === impl Barrier ===

impl Barrier {
    const fn at(from: Timestamp) -> Self {
        Self {
            from,
            except_through: None,
            holds_writes: false,
        }
    }

    /// Whether a message has to wait. `seq` is its number, if it is stored.
    pub(crate) fn holds(self, received: Timestamp, seq: Option<Seq>) -> bool {
        received >= self.from && seq.is_none_or(|seq| Some(seq) > self.except_through)
    }

    /// A barrier that holds at least the messages of both.
    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            from: self.from.min(other.from),
            except_through: self.except_through.min(other.except_through),
            holds_writes: self.holds_writes || other.holds_writes,
        }
    }
}

// === impl QueueNames ===

impl QueueNames {
    pub(crate) fn new(all: impl Iterator<Item = (BindingKey, Vec<BindingKey>)>) -> Self {
        let mut names = Self::default();
        for (key, queues) in all.filter(|(key, queues)| queues.iter().any(|name| name != key)) {
            let owned = queues.iter().map(|name| (name.clone(), key.clone()));
            names.owners.extend(owned);
            names.of_binding.insert(key, queues);
        }
        names
    }

    /// The binding that has the messages that are stored under `name`.
    pub fn owner<'a>(&'a self, name: &'a BindingKey) -> &'a BindingKey {
        self.owners.get(name).unwrap_or(name)
    }

    /// The present name of a binding that may have been renamed.
    pub fn present<'a>(&'a self, key: &'a BindingKey) -> &'a BindingKey {
        if self.of_binding.contains_key(key) {
            key
        } else {
            self.owner(key)
        }
    }

    /// The names under which the messages of a binding are stored. `key` may be a former name.
    pub fn of<'a>(&'a self, key: &'a BindingKey) -> &'a [BindingKey] {
        let names = self.of_binding.get(self.present(key));
        names.map_or(slice::from_ref(key), Vec::as_slice)
    }

    /// The bindings that have taken topics from `binding` after `message` may have arrived. They cannot
    /// wait for a queue that is adopted later.
    fn successors<'a>(
        &'a self,
        binding: &'a BindingKey,
        message: &'a StoredMessage,
    ) -> impl Iterator<Item = &'a BindingKey> {
        let is_ours = move |(other, changes): &(BindingKey, RangeInclusive<Timestamp>)| {
            other == self.present(binding) && message.received < changes.end().after(CHANGE_TIME)
        };
        let all = self.predecessors.iter();
        all.filter_map(move |(key, all)| all.iter().any(is_ours).then_some(key))
    }

    /// Whether `later` has taken topics from `earlier`, or from a binding that has.
    pub fn succeeds(&self, later: &BindingKey, earlier: &BindingKey) -> bool {
        let (mut open, mut seen) = (vec![later], BTreeSet::new());
        while let Some(key) = open.pop() {
            let predecessors = self.predecessors.get(key).into_iter().flatten();
            open.extend(predecessors.map(|it| &it.0).filter(|it| seen.insert(*it)));
        }
        seen.contains(earlier)
    }
}

impl SharedNames {
    pub(crate) fn current(&self) -> Arc<QueueNames> {
        self.0
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Returns the names before the change.
    pub(crate) fn replace(&self, names: Arc<QueueNames>) -> Arc<QueueNames> {
        let mut current = self.0.write().unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut *current, names)
    }
}

/// Merges pages of entries that were read in the same direction. The result ends with the page that
/// ends first, because the queue of that page may have further entries before those of the other pages.
pub fn merge_pages(pages: Vec<Vec<StoredEntry>>, from: ReadFrom) -> Vec<StoredEntry> {
    let position = |entry: &StoredEntry| match from {
        ReadFrom::After(_) => entry.seq.get(),
        ReadFrom::Before(_) => u64::MAX - entry.seq.get(),
    };
    let end = pages
        .iter()
        .filter_map(|page| page.last().map(position))
        .min();
    let entries = pages.into_iter().flatten();
    let mut all: Vec<_> = entries
        .filter(|entry| Some(position(entry)) <= end)
        .collect();
    all.sort_unstable_by_key(position);
    // One record may have stored a message under several of the names.
    all.dedup_by_key(|entry| entry.seq);
    all
}

// === impl BindingQueues ===

impl BindingQueues {
    /// The binding that may still have older messages with the topics of `binding`, from before a
    /// change of the configuration. Until it has sent them, `binding` does not pass the barrier.
    pub(crate) fn waits_for(
        &self,
        binding: &BindingKey,
        clock: &dyn Clock,
    ) -> Option<(BindingKey, Barrier)> {
        let names = self.names.current();
        let predecessors = names.predecessors.get(binding)?.iter();
        let taken_over = self.taken_over(binding, clock.wall());
        let barriers = predecessors.filter_map(|(other, changes)| {
            let changed = changes.end();
            let margin = u64::try_from(MARGIN.as_millis()).unwrap_or_default();
            let before =
                |at: Timestamp| Timestamp::from_millis(at.as_millis().saturating_sub(margin));
            // Messages that were received just before the change may get the new routes.
            let is_recent = (*changed..changed.after(MARGIN)).contains(&clock.wall());
            let recent = is_recent.then(|| Barrier::at(before(*changed)));
            let unstored = self.unstored().get(other).copied();
            // A message stays in memory longer than half of `MARGIN` if the store hangs, if the queue
            // is full, or with `direct_hold`.
            let is_overdue = |it: &Unstored| it.since.after(MARGIN / 2) <= clock.wall();
            let unstored = unstored.filter(|it| it.has_failed || is_overdue(it));
            let usage = self.usage(other);
            let oldest = usage
                .oldest
                .into_iter()
                .chain(unstored.map(|it| it.since))
                .min();
            // A replica with another file may have filled a superseded queue at any time.
            let is_superseded = names.superseded.contains(other);
            // The process that had the queue before this one may have had the old file.
            let inherited = taken_over.after(MARGIN).min(changed.after(ROLLOUT_TIME));
            let end = inherited.max(changed.after(CHANGE_TIME));
            let oldest = oldest.filter(|at| is_superseded || *at < end);
            // The barrier follows `oldest`, because this binding may have got the topics long before
            // `changed`: from an earlier change, or because this replica applied the change first.
            let queued = oldest.map(|oldest| {
                if !names.succeeds(other, binding) {
                    return Barrier {
                        holds_writes: unstored.is_some_and(|it| it.has_failed && it.since < end),
                        ..Barrier::at(before(oldest))
                    };
                }
                // The bindings wait for each other. The one with the oldest message may send it.
                // That is slow, so it only applies to messages that a change may concern.
                let from = before(*changes.start());
                // Only the numbers in the store give the exact order. The messages of a burst have equal
                // times, and the intake may move the time of a retained message forward.
                match usage.first.zip(self.usage(binding).first) {
                    Some((first, _)) => Barrier {
                        except_through: Some(first),
                        ..Barrier::at(from)
                    },
                    None => Barrier::at(from.max(oldest.after(Duration::from_millis(1)))),
                }
            });
            Some((
                other.clone(),
                recent.into_iter().chain(queued).reduce(Barrier::and)?,
            ))
        });
        barriers.reduce(|(one, first), (other, second)| {
            let earliest = if first.from <= second.from {
                one
            } else {
                other
            };
            (earliest, first.and(second))
        })
    }

    /// Notes what `binding` has only in memory. `unstored` is called only if any binding may wait for
    /// another.
    pub(crate) fn note_unstored(
        &self,
        binding: &BindingKey,
        unstored: impl FnOnce() -> Option<Unstored>,
    ) {
        let names = self.names.current();
        let unstored = (!names.predecessors.is_empty()).then(unstored).flatten();
        let (mut all, present) = (self.unstored(), names.present(binding));
        all.remove(binding);
        all.remove(present);
        all.extend(unstored.map(|it| (present.clone(), it)));
    }

    fn unstored(&self) -> MutexGuard<'_, BTreeMap<BindingKey, Unstored>> {
        self.unstored.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Another process may have stored the messages that were received before the returned time.
    fn taken_over(&self, binding: &BindingKey, now: Timestamp) -> Timestamp {
        let sends = self.sends(binding);
        let since = self.sends_since.lock();
        let mut since = since.unwrap_or_else(PoisonError::into_inner);
        if sends {
            *since.entry(binding.clone()).or_insert(now)
        } else {
            since.remove(binding);
            now
        }
    }

    fn any(&self, binding: &BindingKey, test: impl FnMut(&BindingKey) -> bool) -> bool {
        self.names.current().of(binding).iter().any(test)
    }

    fn each<T>(&self, binding: &BindingKey, call: impl FnMut(&BindingKey) -> T) -> Vec<T> {
        self.names.current().of(binding).iter().map(call).collect()
    }

    fn read_merged(
        &self,
        binding: &BindingKey,
        (from, limit): (ReadFrom, ReadLimit),
        read: impl FnMut(&BindingKey) -> StoreFuture<Vec<StoredEntry>>,
    ) -> StoreFuture<Vec<StoredEntry>> {
        match <[_; 1]>::try_from(self.each(binding, read)) {
            Ok([page]) => page,
            Err(pages) => Box::pin(async move {
                let mut all = merge_pages(try_join_all(pages).await?, from);
                all.truncate(limit.entries.max(1));
                Ok(all)
            }),
        }
    }
}

impl Store for BindingQueues {
    fn durability(&self) -> Durability {
        self.store.durability()
    }

    fn put(&self, message: Arc<StoredMessage>, mut to: Vec<PutTarget>) -> StoreFuture<Seq> {
        let names = self.names.current();
        for PutTarget { binding, .. } in &mut to {
            if let Some(name) = names.of(binding).first().filter(|name| *name != binding) {
                *binding = name.clone();
            }
        }
        self.store.put(message, to)
    }

    fn resume(&self, binding: &BindingKey) {
        self.each(binding, |name| self.store.resume(name));
    }

    fn settle(&self, binding: &BindingKey, done: &[Seq]) {
        self.each(binding, |name| self.store.settle(name, done));
    }

    /// Only the queue that has the entry finds it.
    fn apply(&self, mut change: Move) -> StoreFuture<MoveResult> {
        let moves = self.each(&binding_of(&mut change).clone(), |name| {
            *binding_of(&mut change) = name.clone();
            self.store.apply(change.clone())
        });
        Box::pin(async move {
            let results = join_all(moves).await.into_iter();
            let best = results.min_by_key(|result| match result {
                Ok(MoveResult::Done { .. }) => 0,
                Err(_) => 1,
                Ok(MoveResult::NotFound) => 2,
            });
            best.unwrap_or(Ok(MoveResult::NotFound))
        })
    }

    fn read(
        &self,
        binding: &BindingKey,
        view: View,
        after: Option<Seq>,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        let read = |name: &BindingKey| self.store.read(name, view, after, limit);
        self.read_merged(binding, (ReadFrom::After(after), limit), read)
    }

    fn read_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        let read = |name: &BindingKey| self.store.read_dead_letters(name, which, from, limit);
        self.read_merged(binding, (from, limit), read)
    }

    fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> StoreFuture<u64> {
        let counts = self.each(binding, |name| self.store.count_dead_letters(name, which));
        Box::pin(async { Ok(try_join_all(counts).await?.into_iter().sum()) })
    }

    fn usage(&self, binding: &BindingKey) -> StoreUsage {
        let mut all = StoreUsage::default();
        self.each(binding, |name| all += self.store.usage(name));
        let total = self.store.indexed_entries();
        self.memory.index().restrict(&mut all, total);
        all
    }

    fn has_dead_letters(&self, binding: &BindingKey) -> bool {
        self.any(binding, |name| self.store.has_dead_letters(name))
    }

    fn bindings(&self) -> Vec<BindingKey> {
        let (names, stored) = (self.names.current(), self.store.bindings());
        let owners: BTreeSet<_> = stored.iter().map(|name| names.owner(name)).collect();
        owners.into_iter().cloned().collect()
    }

    fn may_send(&self, binding: &BindingKey) -> bool {
        !self.any(binding, |name| !self.store.may_send(name))
    }

    fn sends(&self, binding: &BindingKey) -> bool {
        !self.any(binding, |name| !self.store.sends(name))
    }

    /// A dead letter under any of the names may be redriven later.
    fn retained(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        received: Timestamp,
    ) -> Option<StoreFuture<()>> {
        let noted = self.each(binding, |name| self.store.retained(name, topic, received));
        let noted: Vec<_> = noted.into_iter().flatten().collect();
        (!noted.is_empty()).then(|| Box::pin(async { try_join_all(noted).await.map(drop) }) as _)
    }

    fn has_newer(&self, binding: &BindingKey, topic: &Topic, message: &StoredMessage) -> bool {
        let names = self.names.current();
        let waits = |name: &BindingKey| {
            let usage = self.store.usage(name);
            usage.queue.entries + usage.deferred.entries > 0
        };
        // A store may compare only redriven messages, because the others leave in their order. The
        // messages of a queue that was moved here come late in the same way.
        let may_be_late = names.merged.contains(names.present(binding))
            && names.of(binding).iter().skip(1).any(waits);
        let late = may_be_late.then(|| message.clone().redriven(message.id));
        let message = late.as_ref().unwrap_or(message);
        let has_newer = |key| self.any(key, |name| self.store.has_newer(name, topic, message));
        has_newer(binding) || names.successors(binding, message).any(has_newer)
    }

    fn look_up_newer(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        message: &StoredMessage,
    ) -> Option<StoreFuture<bool>> {
        let names = self.names.current();
        let keys = names.successors(binding, message).chain([binding]);
        let all = keys.flat_map(|key| names.of(key));
        any_is_newer(all.filter_map(|name| self.store.look_up_newer(name, topic, message)))
    }

    fn flush(&self) -> StoreFuture<()> {
        self.store.flush()
    }
}

const fn binding_of(change: &mut Move) -> &mut BindingKey {
    let (Move::Defer { binding, .. }
    | Move::DeadLetter { binding, .. }
    | Move::Redrive { binding, .. }
    | Move::Delete { binding, .. }) = change;
    binding
}

/// Combines several results of [`Store::look_up_newer`].
pub fn any_is_newer(lookups: impl Iterator<Item = StoreFuture<bool>>) -> Option<StoreFuture<bool>> {
    let lookups: Vec<_> = lookups.collect();
    let any = |lookups| async { Ok(try_join_all(lookups).await?.contains(&true)) };
    (!lookups.is_empty()).then(|| Box::pin(any(lookups)) as _)
}
