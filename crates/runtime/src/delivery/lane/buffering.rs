//! Counts the memory of a lane for its [policy](crate::delivery::policy::MessageMemory), and evicts messages.

use bridge_core::ReadLimit;

use super::Lane;
use super::prefetcher::PARKED_PAGE;
use crate::delivery::order::{EntryGroup, EntryHandle, LaneEntry};
use crate::delivery::policy::{MemoryUse, MessageMemory, memory_of};

const ACTIVE: [EntryGroup; 3] = [
    EntryGroup::InFlight,
    EntryGroup::GivenUp,
    EntryGroup::DeadLetterMove,
];
const DELIVERED: [EntryGroup; 2] = [EntryGroup::Retained, EntryGroup::Done];
/// The groups that are only a cache of the store, in the order in which they are evicted.
const CACHED: [EntryGroup; 3] = [
    EntryGroup::Prefetched,
    EntryGroup::LiveFirst,
    EntryGroup::Parked,
];
/// A key parks at least this many messages before further ones are spilled.
const MIN_PARKED_PER_KEY: usize = 16;

impl Lane {
    /// The lane's share of memory. After [`Lane::next`] has returned `None`, the worker checks here
    /// whether it has to wait for an overdraft.
    pub(crate) const fn memory(&mut self) -> &mut MessageMemory {
        &mut self.memory
    }

    pub(super) fn memory_use(&self) -> MemoryUse {
        let of = |groups: &[EntryGroup]| -> u64 {
            let quantities = groups.iter().map(|group| self.entries.quantity(*group));
            quantities.map(memory_of).sum()
        };
        MemoryUse {
            active: of(&ACTIVE)
                + memory_of(self.deferrals.unsaved())
                + memory_of(self.unconfirmed.quantity()),
            delivered: of(&DELIVERED),
            cached: of(&CACHED) + memory_of(self.prefetcher.cache_size()),
            can_send: self.can_send(),
        }
    }

    /// See [`MessageMemory::page`].
    pub(super) fn page(&self, entries: usize) -> ReadLimit {
        self.memory.page(entries, self.can_send())
    }

    /// Evicts messages until the lane is within its limit, the newest first.
    pub(super) fn trim(&mut self) {
        if self.memory.reserve_cache(false, self.memory_use()) {
            return;
        }
        self.prefetcher.clear_cache();
        let next = match self.next_parked() {
            Some(next) => self.entries.find(EntryGroup::Parked, next.position),
            None => (self.entries.first(EntryGroup::LiveFirst))
                .or_else(|| self.entries.first(EntryGroup::Prefetched))
                .map(|(handle, _)| handle),
        };
        let mut evictable = self.evictable();
        evictable.sort_by_key(|(handle, _)| Some(*handle) == next);
        for (handle, group) in evictable {
            if self
                .memory
                .reserve_cache(Some(handle) == next, self.memory_use())
            {
                return;
            }
            if let Some(entry) = self.entries.remove(handle) {
                self.memory.evicted(entry.size());
                if let Some((seq, failures)) = entry.seq().zip(entry.failures) {
                    self.scheduler.keep_failures(seq, failures);
                }
                // The prefetcher has to read the evicted message again, unless it is parked. The
                // scheduler keeps the position of a parked message.
                if let Some(seq) = entry.seq().filter(|_| group != EntryGroup::Parked) {
                    self.prefetcher.evicted(seq);
                }
            }
        }
    }

    /// The cached messages that the lane can read again without any loss.
    fn evictable(&self) -> Vec<(EntryHandle, EntryGroup)> {
        // Keep the waiting messages that are older than the newest message in flight. If that
        // message is refused, the older messages of its key have to be parked with it.
        let mut in_flight = self.entries.of(EntryGroup::InFlight).rev();
        let newest = in_flight.find_map(|(_, it)| (!it.live_first).then(|| it.position()));
        // Eviction loses the flag `retain.offered`. Only a newer retained message of the same topic
        // needs that flag, so it may be lost if no message is in flight, parked or waiting to
        // settle.
        let has_no_newer = !self.entries.has(EntryGroup::InFlight)
            && !self.entries.has(EntryGroup::Retained)
            && self.scheduler.is_empty();
        let is_evictable = |handle: EntryHandle, entry: &LaneEntry, group: EntryGroup| {
            // The scheduler can keep the failures of a parked message.
            let has_only_failed = group == EntryGroup::Parked
                && entry.seq().is_some()
                && entry.deferred_seq().is_none()
                && !(entry.retain.offered || entry.retain.overtaken)
                && !self.blame.needs_entry(handle);
            let was_only_offered =
                entry.seq().is_some() && entry.failures.is_none() && !entry.retain.overtaken;
            (entry.is_evictable() || has_only_failed || (has_no_newer && was_only_offered))
                && (group == EntryGroup::Parked || Some(entry.position()) > newest)
        };
        let of_group = |group| {
            let entries = self.entries.of(group).rev();
            entries.filter_map(move |(handle, it)| {
                is_evictable(handle, it, group).then_some((handle, group))
            })
        };
        CACHED.into_iter().flat_map(of_group).collect()
    }

    /// Gives back the memory that the lane does not use.
    pub(super) fn release_memory(&mut self) {
        let (used, is_sending) = (self.memory_use(), self.is_sending());
        (self.memory).release(used, self.prefetcher.is_reading(), is_sending);
        self.keys.update(&self.scheduler, &self.deferrals);
        let capacity = self.memory.idle_capacity();
        self.entries.shrink(capacity);
        self.effects.shrink_to(capacity);
    }

    // === keys that wait ===

    /// Whether a message of the queue may be parked. If not, the rest of the queue waits behind it.
    pub(super) fn can_park(&self) -> bool {
        let is_full = || {
            self.keys
                .uses_percent(100, &self.scheduler, &self.deferrals)
        };
        !(self.awaits_deferred() || (self.scheduler.has_parked() && is_full()))
    }

    /// How many messages of a key are parked, before further ones are spilled.
    pub(super) fn max_parked_per_key(&self) -> usize {
        if self.keys.uses_percent(25, &self.scheduler, &self.deferrals) {
            MIN_PARKED_PER_KEY
        } else {
            self.page(PARKED_PAGE).entries.max(MIN_PARKED_PER_KEY)
        }
    }

    /// Whether the queue has to wait until the deferred messages are retried. This is the case if
    /// the waiting keys use half of their memory, and at least half of the deferred messages were
    /// refused in a row. The destination may then be refusing everything. If the lane went on, the
    /// rest of the backlog could not be deferred and would become dead letters (I35).
    pub(super) fn awaits_deferred(&self) -> bool {
        let deferred = self.deferrals.quantity().entries;
        self.config.orders_by_key()
            && deferred > 0
            && (self.reporter.activity().refusals.as_ref())
                .is_some_and(|refusals| u64::from(refusals.times) * 2 >= deferred)
            && self.keys.uses_percent(50, &self.scheduler, &self.deferrals)
    }
}
