//! Divides the memory budget among the sources and the bindings (I34). For the design see
//! `docs/dev/design-storage.md#the-memory-budget`.
//!
//! Sources get equal shares. That would not work for bindings: there may be a thousand, of which one
//! is busy. So each binding has a guaranteed share, and borrows from a [pool](MemoryPool) beyond it.
//! Nobody waits for the pool, because a destination that hangs may not give its part back. A binding
//! that has no room for its next message takes an [overdraft](Overdraft).

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bridge_core::{BoxFuture, MemoryBudget, Quantity, Source, StoreRoom, StoreUsage};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::steps::StepMemory;

/// The memory that a binding needs for a message, in addition to the size of the message.
pub(crate) const ENTRY_OVERHEAD: u64 = 1_024;
/// The most concurrent reads from the store. The size of a message is known only after the read, so
/// each read may exceed the budget by one message.
const MAX_READS: usize = 3;
/// The limit for all overdrafts together, and the most that a single overdraft counts toward it, in
/// bytes.
const ALL_OVERDRAFTS: usize = 12 << 20;
const LARGEST_OVERDRAFT: u32 = 4 << 20;
/// The most bytes that one source may have in reserve.
const MAX_SOURCE_RESERVE: u64 = 80 << 20;

/// The memory of all sources and bindings of a runtime.
#[derive(Debug)]
pub(crate) struct RuntimeMemory {
    pub(crate) budget: MemoryBudget,
    /// For messages that are in flight, or read ahead.
    pub(crate) buffers: Arc<MemoryPool>,
    /// For the keys that wait, and for their parked and deferred messages.
    pub(crate) keys: Arc<MemoryPool>,
    /// What the steps remember.
    pub(crate) steps: StepMemory,
    /// The bytes that the tables of expressions take from the index.
    pub(crate) tables: AtomicU64,
    /// The bytes that the deferred messages of other replicas take from the index.
    pub(crate) adopted_deferrals: AtomicU64,
    /// One permit for each read from the store, until its binding has counted the result.
    pub(crate) reads: Arc<Semaphore>,
    /// One permit for each byte.
    overdrafts: Arc<Semaphore>,
    /// The bytes for the unsettled messages of each source.
    unsettled: AtomicU64,
    bindings: AtomicU64,
}

/// Memory that bindings share. A quarter is guaranteed to them in equal parts.
#[derive(Debug)]
pub(crate) struct MemoryPool {
    bytes: u64,
    /// The part of each binding.
    guaranteed: AtomicU64,
    /// What is left of the other three quarters.
    free: AtomicU64,
}

/// The memory of all bindings to one destination session. If the destination hangs, none of them
/// frees memory, so they have a common limit.
#[derive(Debug)]
pub(crate) struct SessionMemory {
    /// The bytes that they have borrowed for messages.
    pub(crate) borrowed: Arc<AtomicU64>,
    /// Only one binding of the session has an overdraft at a time.
    turn: Arc<Semaphore>,
}

/// What one binding has of a pool. All values are bytes.
#[derive(Debug)]
pub(crate) struct PoolShare {
    pool: Arc<MemoryPool>,
    borrowed: u64,
    /// What the binding and the others of its group have borrowed. For messages, the group is the
    /// bindings to one destination session.
    group: Arc<AtomicU64>,
}

/// The right to have one message in memory, however large it is and whatever the pool has left.
#[derive(Debug)]
pub(crate) struct Overdraft {
    turn: Option<OwnedSemaphorePermit>,
    bytes: OwnedSemaphorePermit,
}

/// How many messages may wait in the store, because each one has an entry in its index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IndexLimits {
    /// A binding may queue a message while all bindings together have fewer entries.
    pub shared: u64,
    /// A binding may always have this many queued and deferred messages.
    pub guaranteed: u64,
    /// Like `shared` and `guaranteed`, for dead letters.
    shared_dead_letters: u64,
    guaranteed_dead_letters: u64,
}

// === impl RuntimeMemory ===

impl RuntimeMemory {
    pub(crate) fn new(budget: MemoryBudget) -> Arc<Self> {
        Arc::new(Self {
            budget,
            buffers: MemoryPool::new(budget.bindings()),
            keys: MemoryPool::new(budget.waiting_topics()),
            tables: AtomicU64::default(),
            adopted_deferrals: AtomicU64::default(),
            steps: StepMemory::new(budget),
            reads: Arc::new(Semaphore::new(MAX_READS)),
            overdrafts: Arc::new(Semaphore::new(ALL_OVERDRAFTS)),
            unsettled: AtomicU64::new(budget.sources()),
            bindings: AtomicU64::new(1),
        })
    }

    /// Gives these sources equal shares: a third for the inbox, and the rest for unsettled messages.
    pub(crate) fn set_sources(&self, sources: &[&Arc<dyn Source>]) {
        let count = sources.len().max(1) as u64;
        let inbox = self.budget.sources() / 3 / count;
        let reserve = (self.budget.source_reserve() / count).min(MAX_SOURCE_RESERVE);
        self.unsettled.store(2 * inbox, Ordering::Relaxed);
        for source in sources {
            source.flow_control().limit_memory(inbox, reserve);
        }
    }

    pub(crate) fn set_bindings(&self, count: usize) {
        let count = count.max(1) as u64;
        self.bindings.store(count, Ordering::Relaxed);
        for pool in [&self.buffers, &self.keys] {
            (pool.guaranteed).store(pool.bytes / 4 / count, Ordering::Relaxed);
        }
    }

    /// The bytes for the unsettled messages of one source.
    pub(crate) fn unsettled(&self) -> u64 {
        self.unsettled.load(Ordering::Relaxed).max(1)
    }

    pub(crate) fn index(&self) -> IndexLimits {
        IndexLimits::new(self.budget, self.bindings.load(Ordering::Relaxed))
    }

    /// Waits for an overdraft of `bytes`. Each session has one at a time, so a destination that
    /// hangs cannot use up the overdrafts of other sessions.
    pub(crate) fn overdraft(
        &self,
        session: &SessionMemory,
        bytes: u64,
    ) -> BoxFuture<'static, Option<Overdraft>> {
        let (turn, all) = (session.turn.clone(), self.overdrafts.clone());
        let bytes = u32::try_from(bytes).map_or(LARGEST_OVERDRAFT, |it| it.min(LARGEST_OVERDRAFT));
        Box::pin(async move {
            let turn = Some(turn.acquire_owned().await.ok()?);
            let bytes = all.acquire_many_owned(bytes).await.ok()?;
            Some(Overdraft { turn, bytes })
        })
    }
}

// === impl MemoryPool ===

impl MemoryPool {
    fn new(bytes: u64) -> Arc<Self> {
        Arc::new(Self {
            bytes,
            guaranteed: AtomicU64::new(bytes / 4),
            free: AtomicU64::new(bytes / 4 * 3),
        })
    }

    pub(crate) fn guaranteed(&self) -> u64 {
        self.guaranteed.load(Ordering::Relaxed)
    }

    fn free(&self) -> u64 {
        self.free.load(Ordering::Relaxed)
    }
}

// === impl SessionMemory ===

impl Default for SessionMemory {
    fn default() -> Self {
        Self {
            borrowed: Arc::default(),
            turn: Arc::new(Semaphore::new(1)),
        }
    }
}

// === impl PoolShare ===

impl PoolShare {
    pub(crate) fn new(pool: &Arc<MemoryPool>, group: Arc<AtomicU64>) -> Self {
        Self {
            pool: pool.clone(),
            borrowed: 0,
            group,
        }
    }

    pub(crate) fn guaranteed(&self) -> u64 {
        self.pool.guaranteed()
    }

    /// What the binding would have if it borrowed all that is free.
    pub(crate) fn available(&self) -> u64 {
        self.guaranteed() + self.borrowed + self.pool.free()
    }

    /// What the binding would have if it borrowed half of what the other bindings leave. If all busy
    /// bindings stay below this, they get equal parts, and one such part stays free for the next
    /// binding. In the same way, a group gets at most two thirds of what the other groups leave.
    pub(crate) fn fair(&self) -> u64 {
        let (free, group) = (self.pool.free(), self.group.load(Ordering::Relaxed));
        let in_group = ((group + free) / 3 * 2 + self.borrowed).saturating_sub(group);
        self.guaranteed() + self.borrowed.midpoint(free).min(in_group)
    }

    /// Borrows what is missing of `bytes`. Returns whether the binding has them now.
    pub(crate) fn reserve(&mut self, bytes: u64) -> bool {
        let missing = bytes.saturating_sub(self.guaranteed() + self.borrowed);
        if missing == 0 {
            return true;
        }
        let take = |free: u64| free.checked_sub(missing);
        let taken = (self.pool.free).try_update(Ordering::Relaxed, Ordering::Relaxed, take);
        if taken.is_ok() {
            self.borrowed += missing;
            self.group.fetch_add(missing, Ordering::Relaxed);
        }
        taken.is_ok()
    }

    /// The binding uses `bytes`. Gives the rest back, or borrows as much of it as is free.
    pub(crate) fn set_used(&mut self, bytes: u64) {
        let needed = bytes.saturating_sub(self.guaranteed());
        if needed < self.borrowed {
            let surplus = self.borrowed - needed;
            self.borrowed = needed;
            self.group.fetch_sub(surplus, Ordering::Relaxed);
            self.pool.free.fetch_add(surplus, Ordering::Relaxed);
        } else if needed > self.borrowed {
            self.reserve(bytes.min(self.available()));
        }
    }
}

impl Drop for PoolShare {
    fn drop(&mut self) {
        self.set_used(0);
    }
}

// === impl Overdraft ===

impl Overdraft {
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.num_permits() as u64
    }

    /// Lets another binding of the session take an overdraft. This one keeps its memory, but its
    /// message no longer waits for the destination.
    pub(crate) fn end_turn(&mut self) {
        self.turn = None;
    }
}

// === impl IndexLimits ===

impl IndexLimits {
    /// The limits of each binding, if there are `bindings` of them.
    pub fn new(budget: MemoryBudget, bindings: u64) -> Self {
        // The index has 48 parts. In the worst case, dead letters take 41, and then all bindings
        // use their guarantees: 5 parts for queues and 2 for dead letters.
        let (part, bindings) = (budget.index_entries() / 48, bindings.max(1));
        Self {
            shared: 36 * part,
            guaranteed: 5 * part / bindings,
            shared_dead_letters: 41 * part,
            guaranteed_dead_letters: 2 * part / bindings,
        }
    }

    /// Lowers the room of a binding to what the index leaves for it, if that has `total` entries. A
    /// store without a budget of its own has no limit that matters until the index is half full.
    pub(crate) fn restrict(&self, usage: &mut StoreUsage, total: u64) {
        if usage.room.is_none() && total < self.shared / 2 {
            return;
        }
        let (queue, dead_letters) = self.room(usage, total);
        let unlimited = Quantity {
            entries: u64::MAX,
            bytes: u64::MAX,
        };
        let room = usage.room.get_or_insert(StoreRoom {
            queue: unlimited,
            dead_letters: unlimited,
        });
        room.queue.entries = room.queue.entries.min(queue);
        room.dead_letters.entries = room.dead_letters.entries.min(dead_letters);
    }

    /// How many more messages a binding may queue, and how many more dead letters it may make, if
    /// the index has `total` entries.
    fn room(&self, usage: &StoreUsage, total: u64) -> (u64, u64) {
        let waiting = usage.waiting().saturating_sub(usage.adopted.entries);
        let queue =
            (self.shared.saturating_sub(total)).max(self.guaranteed.saturating_sub(waiting));
        let own = (self.guaranteed_dead_letters).saturating_sub(usage.dead_letters.entries);
        // Dead letters get half of what the other bindings leave, so they never hold up a source (I06).
        let kept = usage.dead_letters.entries;
        let of_others = total.saturating_sub(usage.waiting() + kept);
        let half = (self.shared.saturating_sub(of_others) / 2).saturating_sub(kept);
        let dead_letters = own.max(half.min(self.shared_dead_letters.saturating_sub(total)));
        // A stored message needs no new index entry to become a dead letter, so waiting messages
        // add to the room. Those within the guarantee do not: new messages would replace them in
        // the queue, and the index would grow.
        (
            queue,
            dead_letters + waiting.saturating_sub(self.guaranteed),
        )
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn i34_a_hundred_bindings_of_one_session_leave_a_third_of_the_pool() {
        let memory = RuntimeMemory::new(MemoryBudget::new(128 * MIB));
        memory.set_bindings(101);
        let session = SessionMemory::default();
        let mut hanging =
            [(); 100].map(|()| PoolShare::new(&memory.buffers, session.borrowed.clone()));
        for binding in &mut hanging {
            assert!(binding.reserve(binding.fair()));
        }
        let mut healthy = PoolShare::new(&memory.buffers, Arc::default());
        assert!(healthy.reserve(5 * MIB) && !healthy.reserve(6 * MIB));
        drop(hanging);
        assert_eq!(healthy.available(), healthy.guaranteed() + 15 * MIB);
    }

    #[test]
    fn i34_bindings_that_wait_for_an_overdraft_do_not_delay_those_of_another_session() {
        let memory = RuntimeMemory::new(MemoryBudget::new(128 * MIB));
        let [hanging, healthy] = [(); 2].map(|()| SessionMemory::default());
        let mut all = [(); 10].map(|()| memory.overdraft(&hanging, 100 * MIB));
        let mut taken: Vec<_> = all.iter_mut().filter_map(FutureExt::now_or_never).collect();
        assert_eq!(taken.len(), 1);
        assert!(
            memory
                .overdraft(&healthy, 100 * MIB)
                .now_or_never()
                .is_some()
        );
        taken.clear();
        assert!((&mut all[2]).now_or_never().is_none() && (&mut all[1]).now_or_never().is_some());
    }

    #[test]
    fn i34_the_index_stays_within_its_share_in_whatever_order_bindings_fill_it() {
        let budget = MemoryBudget::new(128 * MIB);
        let limits = IndexLimits::new(budget, 4);
        assert!(limits.shared > 1_000_000);
        let (mut all, mut total) = ([StoreUsage::default(); 4], 0);
        for (number, is_refused) in [(0, false), (1, true), (2, true), (3, false), (0, true)] {
            let usage = &mut all[number];
            loop {
                let added = limits.room(usage, total).0;
                (usage.queue.entries, total) = (usage.queue.entries + added, total + added);
                assert!(usage.queue.entries >= limits.guaranteed);
                let moved = limits.room(usage, total).1.min(usage.queue.entries);
                if !is_refused || moved == 0 {
                    break;
                }
                usage.queue.entries -= moved;
                usage.dead_letters.entries += moved;
            }
        }
        assert!(total <= budget.index_entries(), "{total}");
        assert!(all[0].dead_letters.entries > 900_000, "{all:?}");
    }

    #[test]
    fn i34_a_full_index_leaves_each_binding_its_guarantee_and_no_more() {
        let limits = IndexLimits::new(MemoryBudget::new(128 * MIB), 2);
        let takes = |queued| {
            let mut usage = StoreUsage::default();
            usage.queue.entries = queued;
            limits.restrict(&mut usage, limits.shared);
            usage.queue_takes(Quantity::one(1))
        };
        assert!(takes(limits.guaranteed - 1) && !takes(limits.guaranteed));
    }
}
