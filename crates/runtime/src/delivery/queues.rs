//! The store as bindings and operators see it: a queue has the name of its binding, and includes
//! the queues that were reassigned to it. Nothing is copied. For the design see
//! `docs/dev/design-changes.md#changes-are-declared`.

mod names;
mod record;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bridge_core::{
    BindingKey, Clock, DeadLetterSelector, DeliveryStore, Exchanges, MemoryBudget, Move,
    MoveResult, PutTarget, QueueId, QueueOwnership, ReadFrom, ReadLimit, Reason, RetainedKey,
    RetainedRecords, RetainedStore, Seq, Store, StoreFuture, StoreUsage, StoredEntry,
    StoredMessage, Timestamp, Topic, View,
};
use bridge_retained::{ArrivalOrder, QueueOffer, RetainedOffers};
use futures_util::future::{join_all, try_join_all};
use parking_lot::{Mutex, RwLock};

pub use self::names::QueueNames;
pub use self::record::{QueueRecord, QueueRecorder};
use crate::memory::RuntimeMemory;

/// The current [`QueueNames`], shared by all readers.
#[derive(Debug, Clone, Default)]
pub(crate) struct SharedNames(Arc<RwLock<Arc<QueueNames>>>);

/// A store as the bindings see it.
#[derive(Debug)]
pub(crate) struct BindingQueues {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) names: SharedNames,
    /// The records of the store, or records in memory if the store keeps none.
    pub(crate) retained: Arc<RetainedRecords>,
    pub(crate) offers: Mutex<RetainedOffers>,
    /// The exchanges of the store, or none at all.
    pub(crate) exchanges: Arc<Exchanges>,
    pub(crate) memory: Arc<RuntimeMemory>,
}

impl SharedNames {
    pub(crate) fn current(&self) -> Arc<QueueNames> {
        self.0.read().clone()
    }

    /// Returns the names before the change.
    pub(crate) fn replace(&self, names: Arc<QueueNames>) -> Arc<QueueNames> {
        let mut current = self.0.write();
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
    /// The key of the queue with this name. An orphaned queue can also be named by the id of its
    /// binding, if no other queue has that id.
    pub(crate) fn queue_key(&self, name: &BindingKey) -> BindingKey {
        self.resolve(&self.names.current(), name).into_owned()
    }

    fn resolve<'a>(&self, names: &'a QueueNames, name: &'a BindingKey) -> Cow<'a, BindingKey> {
        if let Some(queue) = names.queue(name) {
            return Cow::Borrowed(queue);
        }
        let mut stored = self.store.bindings();
        stored.retain(|key| key.route == name.route && QueueId::binding_of(key) == *name);
        <[_; 1]>::try_from(stored).map_or(Cow::Borrowed(name), |[only]| Cow::Owned(only))
    }

    /// The name under which operators see the messages that are stored under this key.
    pub(crate) fn name_of(&self, stored: &BindingKey) -> BindingKey {
        let names = self.names.current();
        names.owner(stored).cloned().unwrap_or_else(|| {
            let queue = names.whole(stored);
            let short = QueueId::binding_of(queue);
            let is_unique = *self.resolve(&names, &short) == *queue;
            if is_unique { short } else { queue.clone() }
        })
    }

    /// Records a retained message that `queue` offers to `topic`. Returns whether it has to be sent without its
    /// retain flag, because another queue has offered a newer one to the same topic of the same session (I44).
    pub(crate) fn offer_value(
        &self,
        (queue, topic): (&BindingKey, &Topic),
        stored: &StoredMessage,
        is_live: bool,
        clock: &dyn Clock,
    ) -> bool {
        let is_shared = self.names.current().shares_destination.contains(queue);
        // The other queue may have been removed since its offer.
        if !is_shared && is_live && self.offers.lock().is_empty() {
            return false;
        }
        let key = RetainedKey::of_queue(queue, topic);
        let offer = QueueOffer::new(queue, stored);
        let order = ArrivalOrder {
            records: &self.retained,
            history: clock.history(),
            now: clock.wall(),
        };
        let mut offers = self.offers.lock();
        offers.is_overtaken((key, offer), is_shared, is_live, order)
    }

    fn any(&self, binding: &BindingKey, test: impl FnMut(&BindingKey) -> bool) -> bool {
        let names = self.names.current();
        names.parts(&self.resolve(&names, binding)).iter().any(test)
    }

    fn each<T>(&self, binding: &BindingKey, call: impl FnMut(&BindingKey) -> T) -> Vec<T> {
        let names = self.names.current();
        names
            .parts(&self.resolve(&names, binding))
            .iter()
            .map(call)
            .collect()
    }

    fn read_merged(
        &self,
        binding: &BindingKey,
        from: ReadFrom,
        limit: ReadLimit,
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

impl DeliveryStore for BindingQueues {
    fn put(&self, message: Arc<StoredMessage>, mut to: Vec<PutTarget>) -> StoreFuture<Seq> {
        let names = self.names.current();
        for PutTarget { binding, .. } in &mut to {
            *binding = self.resolve(&names, binding).into_owned();
        }
        self.store.put(message, to)
    }

    fn resume(&self, binding: &BindingKey) {
        self.each(binding, |name| self.store.resume(name));
    }

    fn settle(&self, binding: &BindingKey, done: &[Seq]) {
        self.each(binding, |name| self.store.settle(name, done));
    }

    /// Applies the move to each queue of the binding. The queues that do not have the entry answer
    /// `NotFound`.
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
        self.read_merged(binding, ReadFrom::After(after), limit, read)
    }

    fn usage(&self, binding: &BindingKey) -> StoreUsage {
        let mut all = StoreUsage::default();
        self.each(binding, |name| all += self.store.usage(name));
        let step_state = self.memory.steps.durable.used.load(Ordering::Relaxed);
        let others = step_state
            + self.memory.tables.load(Ordering::Relaxed)
            + self.memory.adopted_deferrals.load(Ordering::Relaxed)
            + self.retained.usage().records * MemoryBudget::RETAINED_RECORD_BYTES;
        let total =
            self.store.resources().indexed_entries() + MemoryBudget::as_index_entries(others);
        self.memory.index().restrict(&mut all, total);
        all
    }

    fn flush(&self) -> StoreFuture<()> {
        self.store.flush()
    }

    fn retained_store(&self) -> &dyn RetainedStore {
        self
    }

    fn queue_ownership(&self) -> &dyn QueueOwnership {
        self
    }
}

impl RetainedStore for BindingQueues {
    fn records(&self) -> Option<&Arc<RetainedRecords>> {
        Some(&self.retained)
    }

    fn retained(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        received: Timestamp,
        now: Timestamp,
    ) -> Option<StoreFuture<()>> {
        let names = self.names.current();
        let queue = self.resolve(&names, binding);
        (self.store.retained_store()).retained(&queue, topic, received, now)
    }

    fn has_newer(&self, binding: &BindingKey, topic: &Topic, message: &StoredMessage) -> bool {
        let names = self.names.current();
        let queue = self.resolve(&names, binding);
        let waits = |name: &BindingKey| self.store.usage(name).waiting() > 0;
        // A store may check only redriven messages, because all others are sent in order. But
        // messages of a reassigned queue can be out of order too. So while such messages wait, the
        // message is passed to the store as a redriven one.
        let may_be_late = names.parts(&queue).iter().skip(1).any(waits);
        let late = may_be_late.then(|| message.clone().redriven(message.id));
        let message = late.as_ref().unwrap_or(message);
        self.any(binding, |name| {
            self.store.retained_store().has_newer(name, topic, message)
        })
    }

    fn look_up_newer(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        message: &StoredMessage,
    ) -> Option<StoreFuture<bool>> {
        let lookups = self.each(binding, |name| {
            self.store
                .retained_store()
                .look_up_newer(name, topic, message)
        });
        let lookups: Vec<_> = lookups.into_iter().flatten().collect();
        let any = |lookups| async { Ok(try_join_all(lookups).await?.contains(&true)) };
        (!lookups.is_empty()).then(|| Box::pin(any(lookups)) as _)
    }
}

impl QueueOwnership for BindingQueues {
    fn may_send(&self, binding: &BindingKey) -> bool {
        !self.any(binding, |name| !self.store.queue_ownership().may_send(name))
    }

    fn sends(&self, binding: &BindingKey) -> bool {
        !self.any(binding, |name| !self.store.queue_ownership().sends(name))
    }
}

impl Store for BindingQueues {
    fn read_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        let read = |name: &BindingKey| self.store.read_dead_letters(name, which, from, limit);
        self.read_merged(binding, from, limit, read)
    }

    fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> StoreFuture<u64> {
        let counts = self.each(binding, |name| self.store.count_dead_letters(name, which));
        Box::pin(async { Ok(try_join_all(counts).await?.into_iter().sum()) })
    }

    fn dead_letter_reasons(&self, binding: &BindingKey) -> Vec<(Reason, u64)> {
        self.each(binding, |name| self.store.dead_letter_reasons(name))
            .concat()
    }

    fn count_dead_letters_by_reason(
        &self,
        binding: &BindingKey,
    ) -> StoreFuture<Vec<(Reason, u64)>> {
        let counts = self.each(binding, |name| {
            self.store.count_dead_letters_by_reason(name)
        });
        Box::pin(async { Ok(try_join_all(counts).await?.concat()) })
    }

    fn has_dead_letters(&self, binding: &BindingKey) -> bool {
        self.any(binding, |name| self.store.has_dead_letters(name))
    }

    fn bindings(&self) -> Vec<BindingKey> {
        let (mut stored, names) = (self.store.bindings(), self.names.current());
        stored.retain(|key| !names.states.contains_key(key));
        let names: BTreeSet<_> = stored.iter().map(|key| self.name_of(key)).collect();
        names.into_iter().collect()
    }

    fn scrub(&self) -> StoreFuture<Vec<String>> {
        self.store.scrub()
    }
}

const fn binding_of(change: &mut Move) -> &mut BindingKey {
    let (Move::Defer { binding, .. }
    | Move::DeadLetter { binding, .. }
    | Move::Redrive { binding, .. }
    | Move::Delete { binding, .. }) = change;
    binding
}
