//! Divides the memory budget among the sources and the bindings (I34). For the design see
//! `docs/adr/0041-one-memory-budget.md`.
//!
//! Sources get equal shares. That would not work for bindings: there may be a thousand, of which one
//! is busy. So each binding has a guaranteed share, and borrows from a [pool](MemoryPool) beyond it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bridge_core::{BoxFuture, MemoryBudget, Quantity, Source, StoreRoom, StoreUsage};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The memory that a binding needs for a message, in addition to the size of the message.
pub(crate) const ENTRY_OVERHEAD: u64 = 1_024;
/// The size of a message is known only after it is read, so each read may exceed the budget by one.
const MAX_READS: usize = 3;
/// A permit of a pool is this many bytes.
const PERMIT_BYTES: u64 = 1_024;

/// The memory of all sources and bindings of a runtime.
#[derive(Debug)]
pub(crate) struct RuntimeMemory {
    budget: MemoryBudget,
    /// For messages that are in flight, or read ahead.
    pub(crate) buffers: Arc<MemoryPool>,
    /// For the keys that wait, and for their parked and deferred messages.
    pub(crate) keys: Arc<MemoryPool>,
    /// One permit for each read from the store, until its binding has counted the result.
    pub(crate) reads: Arc<Semaphore>,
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
    /// The other three quarters. Bindings that wait for them are served in their order.
    common: Arc<Semaphore>,
}

/// What one binding has of a pool. All values are bytes.
#[derive(Debug)]
pub(crate) struct PoolShare {
    pool: Arc<MemoryPool>,
    borrowed: Option<OwnedSemaphorePermit>,
}

/// How many messages may wait in the store, because each one has an entry in its index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IndexLimits {
    /// A binding may queue a message while all bindings together have fewer entries.
    pub shared: u64,
    /// A binding may always have this many queued and deferred messages.
    pub guaranteed: u64,
    /// The same two for dead letters.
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
            reads: Arc::new(Semaphore::new(MAX_READS)),
            unsettled: AtomicU64::new(budget.sources()),
            bindings: AtomicU64::new(1),
        })
    }

    /// Gives these sources equal shares: a third for the inbox, and the rest for unsettled messages.
    pub(crate) fn set_sources(&self, sources: &[&Arc<dyn Source>]) {
        let inbox = self.budget.sources() / 3 / sources.len().max(1) as u64;
        self.unsettled.store(2 * inbox, Ordering::Relaxed);
        for source in sources {
            source.limit_memory(inbox);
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
}

// === impl MemoryPool ===

impl MemoryPool {
    pub(crate) fn new(bytes: u64) -> Arc<Self> {
        Arc::new(Self {
            bytes,
            guaranteed: AtomicU64::new(bytes / 4),
            common: Arc::new(Semaphore::new(permits(bytes / 4 * 3) as usize)),
        })
    }

    pub(crate) fn guaranteed(&self) -> u64 {
        self.guaranteed.load(Ordering::Relaxed)
    }

    /// Waits until `bytes` can be borrowed. The result is for [`PoolShare::add`].
    pub(crate) fn borrow(&self, bytes: u64) -> BoxFuture<'static, Option<OwnedSemaphorePermit>> {
        let acquired = self.common.clone().acquire_many_owned(permits(bytes));
        Box::pin(async { acquired.await.ok() })
    }
}

fn permits(bytes: u64) -> u32 {
    u32::try_from(bytes.div_ceil(PERMIT_BYTES)).unwrap_or(u32::MAX)
}

// === impl PoolShare ===

impl PoolShare {
    pub(crate) fn new(pool: &Arc<MemoryPool>) -> Self {
        Self {
            pool: pool.clone(),
            borrowed: None,
        }
    }

    pub(crate) fn guaranteed(&self) -> u64 {
        self.pool.guaranteed()
    }

    /// What the binding would have if it borrowed all that is free.
    pub(crate) fn available(&self) -> u64 {
        self.guaranteed() + self.unused_by_others()
    }

    /// What the binding would have if it borrowed half of what the others leave. If all busy bindings
    /// stay below this, they get equal parts, and one such part stays free for the next binding.
    pub(crate) fn fair(&self) -> u64 {
        self.guaranteed() + self.unused_by_others() / 2
    }

    /// [`Self::fair`] while no other binding borrows.
    pub(crate) fn largest_fair(&self) -> u64 {
        self.guaranteed() + self.pool.bytes / 8 * 3
    }

    /// How much the binding has to borrow in order to have `bytes`.
    pub(crate) fn missing(&self, bytes: u64) -> u64 {
        bytes.saturating_sub(self.guaranteed() + self.borrowed())
    }

    /// Borrows what is missing of `bytes`. Returns whether the binding has them now.
    pub(crate) fn reserve(&mut self, bytes: u64) -> bool {
        let missing = self.missing(bytes);
        if missing == 0 {
            return true;
        }
        let permit = (self.pool.common.clone()).try_acquire_many_owned(permits(missing));
        permit.map(|permit| self.add(permit)).is_ok()
    }

    pub(crate) fn add(&mut self, permit: OwnedSemaphorePermit) {
        match &mut self.borrowed {
            Some(borrowed) => borrowed.merge(permit),
            None => self.borrowed = Some(permit),
        }
    }

    /// The binding uses `bytes`. Gives the rest back, or borrows as much of it as is free.
    pub(crate) fn set_used(&mut self, bytes: u64) {
        let needed = permits(bytes.saturating_sub(self.guaranteed())) as usize;
        match &mut self.borrowed {
            Some(borrowed) if borrowed.num_permits() > needed => {
                drop(borrowed.split(borrowed.num_permits() - needed));
            }
            _ if needed > 0 => {
                self.reserve(bytes.min(self.available()));
            }
            _ => {}
        }
    }

    fn borrowed(&self) -> u64 {
        let borrowed = self.borrowed.as_ref();
        borrowed.map_or(0, OwnedSemaphorePermit::num_permits) as u64 * PERMIT_BYTES
    }

    fn unused_by_others(&self) -> u64 {
        self.borrowed() + self.pool.common.available_permits() as u64 * PERMIT_BYTES
    }
}

// === impl IndexLimits ===

impl IndexLimits {
    /// The limits for each of so many `bindings`.
    pub fn new(budget: MemoryBudget, bindings: u64) -> Self {
        // At worst, dead letters take 41 parts, and then every binding uses both of its guarantees.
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
        let waiting = usage.queue.entries + usage.deferred.entries;
        let queue =
            (self.shared.saturating_sub(total)).max(self.guaranteed.saturating_sub(waiting));
        let own = (self.guaranteed_dead_letters).saturating_sub(usage.dead_letters.entries);
        let dead_letters = own.max(self.shared_dead_letters.saturating_sub(total));
        // A stored message keeps its entry when it becomes a dead letter. Within the guarantee, a new
        // message would take its place.
        (
            queue,
            dead_letters + waiting.saturating_sub(self.guaranteed),
        )
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn i34_a_binding_keeps_its_guarantee_and_one_that_waits_is_served_first() {
        let memory = RuntimeMemory::new(MemoryBudget::new(128 * MIB));
        memory.set_bindings(5);
        let [mut busy, mut other] = [(); 2].map(|()| PoolShare::new(&memory.buffers));
        assert!(busy.reserve(16 * MIB) && !busy.reserve(17 * MIB));
        assert!(other.reserve(MIB) && !other.reserve(MIB + 1));
        let mut waits = memory.buffers.borrow(other.missing(5 * MIB));
        assert!((&mut waits).now_or_never().is_none());
        busy.set_used(12 * MIB);
        assert!(!busy.reserve(13 * MIB), "it has taken the memory back");
        other.add(waits.now_or_never().flatten().unwrap());
        assert_eq!(other.missing(5 * MIB), 0);
        drop(busy);
        assert_eq!(other.available(), 16 * MIB);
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
