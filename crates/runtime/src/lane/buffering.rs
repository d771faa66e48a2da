//! Keeps a lane within its share of the memory budget (I34).
//!
//! Messages that are in flight or wait for the store are *pinned*. Messages that wait for their turn are
//! a cache of the store, and are evicted when memory is short. A message that has just arrived belongs
//! to the share of its source until it is offered or stored.
//!
//! A lane reserves memory before it offers a message or reads the store. Without memory it waits for its
//! own answers, or else for an overdraft.

use std::sync::Arc;

use bridge_core::{BoxFuture, Quantity, ReadLimit, Topic};
use futures_util::FutureExt as _;

use super::entries::{EntryGroup, EntryHandle};
use super::entry::LaneEntry;
use super::prefetcher::PARKED_PAGE;
use super::{Lane, deferrals, scheduler};
use crate::memory::{ENTRY_OVERHEAD, Overdraft, PoolShare, RuntimeMemory, SessionMemory};

/// Pinned messages that end with the next answer of the destination or of the store.
const ACTIVE: [EntryGroup; 3] = [
    EntryGroup::InFlight,
    EntryGroup::GivenUp,
    EntryGroup::DeadLetterMove,
];
/// Pinned messages that are delivered. They may wait for later offers, or for a disk that hangs.
const DELIVERED: [EntryGroup; 2] = [EntryGroup::Retained, EntryGroup::Done];
/// In the order of eviction.
const CACHED: [EntryGroup; 3] = [
    EntryGroup::Prefetched,
    EntryGroup::LiveFirst,
    EntryGroup::Parked,
];
/// Enough bytes for a page of deferred messages, or for one with the longest topic.
const RESTORE_ROOM: u64 = 300_000;
/// A key is spilled only behind at least this many parked messages.
const MIN_PARKED_PER_KEY: usize = 16;

/// The shares of one lane. All values are bytes.
#[derive(Debug)]
pub(super) struct LaneMemory {
    buffers: PoolShare,
    keys: PoolShare,
    /// The flag says whether its message was offered. The next message needs a new overdraft.
    overdraft: Option<(Overdraft, bool)>,
    /// The memory of the message that was evicted last. The next read returns that message.
    evicted: u64,
    /// The lane can do nothing until it has this much.
    wanted: u64,
}

impl LaneMemory {
    pub(super) fn new(memory: &RuntimeMemory, session: &SessionMemory) -> Self {
        Self {
            buffers: PoolShare::new(&memory.buffers, session.borrowed.clone()),
            keys: PoolShare::new(&memory.keys, Arc::default()),
            overdraft: None,
            evicted: 0,
            wanted: 0,
        }
    }

    /// The lane looks for its next step anew.
    pub(super) const fn forget_wanted(&mut self) {
        self.wanted = 0;
    }

    pub(super) const fn read_ended(&mut self) {
        self.evicted = 0;
    }
}

/// The memory of these messages in a lane.
pub(super) const fn memory_of(messages: Quantity) -> u64 {
    messages.bytes + messages.entries * ENTRY_OVERHEAD
}

impl Lane {
    /// Whether the lane needs an overdraft, after [`Lane::next`] has returned `None`.
    pub(crate) const fn needs_overdraft(&self) -> bool {
        self.memory.wanted > 0
    }

    /// Waits for that overdraft. The result goes to [`Lane::add_overdraft`].
    pub(crate) fn wait_for_overdraft(&self) -> BoxFuture<'static, Option<Overdraft>> {
        (self.config.memory).overdraft(self.session.memory(), self.memory.wanted)
    }

    pub(crate) fn add_overdraft(&mut self, overdraft: Overdraft) {
        self.memory.overdraft = Some((overdraft, false));
    }

    /// How many messages the lists of a lane and its worker keep room for while they are idle.
    pub(crate) fn idle_capacity(&self) -> usize {
        usize::try_from(self.memory.buffers.guaranteed() / ENTRY_OVERHEAD).unwrap_or(usize::MAX)
    }

    // === messages ===

    fn memory_of_groups(&self, groups: &[EntryGroup]) -> u64 {
        let quantities = groups.iter().map(|group| self.entries.quantity(*group));
        quantities.map(memory_of).sum()
    }

    fn active_memory(&self) -> u64 {
        self.memory_of_groups(&ACTIVE) + memory_of(self.deferrals.unsaved())
    }

    fn pinned_memory(&self) -> u64 {
        self.active_memory() + self.memory_of_groups(&DELIVERED)
    }

    fn used_memory(&self) -> u64 {
        let cached = self.memory_of_groups(&CACHED) + memory_of(self.prefetcher.cache_size());
        self.pinned_memory() + cached
    }

    /// A lane that cannot send borrows nothing, because an outage may last for days.
    pub(super) fn memory_limit(&self) -> u64 {
        if self.can_send() {
            self.memory.buffers.fair()
        } else {
            self.memory.buffers.guaranteed()
        }
    }

    /// How much is read at once, and kept ahead of the offers: at most so many `entries`.
    pub(super) fn page(&self, entries: usize) -> ReadLimit {
        let bytes = (self.memory_limit() / 8).max(self.memory.buffers.guaranteed() / 4);
        let fitting = usize::try_from(bytes / ENTRY_OVERHEAD).unwrap_or(usize::MAX);
        ReadLimit {
            entries: entries.min(fitting).max(2),
            bytes,
        }
    }

    fn reserve_within(&mut self, bytes: u64, limit: u64) -> bool {
        bytes <= limit && self.memory.buffers.reserve(bytes)
    }

    /// Reserves `bytes` for the only message that the lane works on, however large it is.
    fn reserve_for_one(&mut self, bytes: u64) -> bool {
        // If the offer has to wait, only the worker may take the overdraft: it then repeats the offer.
        if !self.can_send() || self.active_memory() > 0 || self.needs_overdraft() {
            return false;
        }
        self.memory
            .overdraft
            .take_if(|(_, was_offered)| *was_offered);
        if self.memory.overdraft.is_none() && !self.reserve_within(bytes, self.memory_limit()) {
            self.memory.wanted = bytes;
            let Some(overdraft) = self.wait_for_overdraft().now_or_never().flatten() else {
                return false;
            };
            self.add_overdraft(overdraft);
        }
        self.memory.wanted = 0;
        true
    }

    /// The memory for offers. A quarter of the limit is left for reading ahead.
    fn offer_limit(&self) -> u64 {
        self.memory.buffers.fair() / 4 * 3
    }

    /// Whether the lane may have no room for another offer after this one. The next message may be
    /// larger, so half of the memory counts as full.
    pub(super) fn fills_window(&self, entry: &LaneEntry) -> bool {
        let in_flight = self.entries.quantity(EntryGroup::InFlight).entries;
        in_flight + 1 >= u64::from(self.config.spec.max_in_flight.get())
            || self.pinned_memory() + entry.size() + ENTRY_OVERHEAD > self.offer_limit() / 2
    }

    /// Reserves the memory for an offer.
    pub(super) fn reserve_offer(&mut self, handle: EntryHandle) -> bool {
        let size = self.entries.get(handle).map_or(0, LaneEntry::size);
        let bytes = self.pinned_memory() + size + ENTRY_OVERHEAD;
        self.reserve_within(bytes, self.offer_limit()) || self.reserve_for_one(bytes)
    }

    /// Reserves the memory for a read. `is_urgent` says that the next offer needs the result.
    pub(super) fn reserve_read(&mut self, is_urgent: bool) -> bool {
        let bytes = self.used_memory() + self.memory.evicted;
        self.reserve_within(bytes, self.memory_limit())
            || (is_urgent && self.reserve_for_one(bytes))
    }

    /// Evicts messages until the lane is within its limit, the newest first.
    pub(super) fn trim(&mut self) {
        let fits = |lane: &mut Self| lane.reserve_within(lane.used_memory(), lane.memory_limit());
        if fits(self) {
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
            if fits(self) || (Some(handle) == next && self.reserve_for_one(self.used_memory())) {
                return;
            }
            if let Some(entry) = self.entries.remove(handle) {
                self.memory.evicted = entry.size() + ENTRY_OVERHEAD;
                if let Some((seq, failures)) = entry.seq().zip(entry.failures) {
                    self.scheduler.keep_failures(seq, failures);
                }
                // The scheduler still knows a parked message.
                if let Some(seq) = entry.seq().filter(|_| group != EntryGroup::Parked) {
                    self.prefetcher.evicted(seq);
                }
            }
        }
    }

    /// The cached messages that the lane can read again without any loss.
    fn evictable(&self) -> Vec<(EntryHandle, EntryGroup)> {
        // The answer to a newer message may let the older ones of its key wait with it.
        let mut in_flight = self.entries.of(EntryGroup::InFlight).rev();
        let newest = in_flight.find_map(|(_, it)| (!it.live_first).then(|| it.position()));
        // Only a newer retained value has to know that an older one was offered.
        let has_no_newer = !self.entries.has(EntryGroup::InFlight)
            && !self.entries.has(EntryGroup::Retained)
            && self.scheduler.is_empty();
        let is_evictable = |handle: EntryHandle, entry: &LaneEntry, group: EntryGroup| {
            // The scheduler can keep the failures of a parked message.
            let has_only_failed = group == EntryGroup::Parked
                && entry.seq().is_some()
                && entry.deferred_seq().is_none()
                && !(entry.retain.offered || entry.retain.overtaken)
                && !self.breaker.bypasses(handle);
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
        let reading = u64::from(self.prefetcher.is_reading()) * self.memory.evicted;
        let used = self.used_memory() + reading;
        let overdrawn = self.release_overdraft(used);
        self.memory.buffers.set_used(used.saturating_sub(overdrawn));
        self.memory.keys.set_used(self.key_memory());
        let capacity = self.idle_capacity();
        self.entries.shrink(capacity);
        self.effects.shrink_to(capacity);
    }

    /// Gives back an overdraft that the lane does not need for `used` bytes. Returns the bytes of one
    /// that it keeps.
    fn release_overdraft(&mut self, used: u64) -> u64 {
        let Some((mut overdraft, was_offered)) = self.memory.overdraft.take() else {
            return 0;
        };
        let is_active = self.active_memory() > 0;
        if self.reserve_within(used, self.memory_limit())
            || (!is_active && (was_offered || !self.can_send()))
        {
            return 0;
        }
        if !self.entries.has(EntryGroup::InFlight) && !self.prefetcher.is_reading() {
            overdraft.end_turn();
        }
        let bytes = overdraft.bytes();
        self.memory.overdraft = Some((overdraft, is_active));
        bytes
    }

    // === keys that wait ===

    fn key_memory(&self) -> u64 {
        self.scheduler.memory() + self.deferrals.quantity().entries * deferrals::DEFERRAL_BYTES
    }

    /// Whether a message of the queue may be parked. If not, the rest of the queue waits behind it.
    pub(super) fn can_park(&self) -> bool {
        !self.awaits_deferred()
            && (!self.scheduler.has_parked() || self.key_memory() < self.memory.keys.fair())
    }

    /// How many messages of a key are parked, before further ones are [spilled](scheduler).
    pub(super) fn max_parked_per_key(&self) -> usize {
        if self.key_memory() < self.memory.keys.fair() / 4 {
            self.page(PARKED_PAGE).entries.max(MIN_PARKED_PER_KEY)
        } else {
            MIN_PARKED_PER_KEY
        }
    }

    /// Whether the queue waits for the retry of the deferred messages. They have half of their memory,
    /// and most of them were refused in a row, so the destination may refuse everything. The rest of
    /// the backlog would overflow into dead letters (I35).
    pub(super) fn awaits_deferred(&self) -> bool {
        let deferred = self.deferrals.quantity().entries;
        self.config.orders_by_key()
            && deferred > 0
            && (self.reporter.activity().refusals.as_ref())
                .is_some_and(|refusals| u64::from(refusals.times) * 2 >= deferred)
            && self.key_memory() >= self.memory.keys.fair() / 2
    }

    fn key_memory_with_deferral(&self, key: &Topic) -> u64 {
        let is_new = self.scheduler.gate(key).is_none();
        self.key_memory()
            + deferrals::DEFERRAL_BYTES
            + u64::from(is_new) * scheduler::key_bytes(key)
    }

    /// Whether there is memory for one more deferred message. It leaves some for parked messages. The
    /// first one always fits.
    pub(super) fn can_defer(&self, key: &Topic) -> bool {
        let keys = &self.memory.keys;
        let bytes = self.key_memory_with_deferral(key) + keys.guaranteed() / 4;
        // Parked messages give up their place when they are deferred.
        self.deferrals.quantity().entries == 0
            || bytes.saturating_sub(self.scheduler.parked_memory()) <= keys.fair()
    }

    /// Whether there is memory for a deferred message of an earlier run. The bindings may start in any
    /// order, so each binding may take all free memory.
    pub(super) fn can_restore(&self, key: &Topic) -> bool {
        self.deferrals.quantity().entries == 0
            || self.key_memory_with_deferral(key) <= self.memory.keys.available()
    }

    /// Whether enough memory is free to read more deferred messages of an earlier run.
    pub(super) fn can_restore_more(&self) -> bool {
        self.deferrals.quantity().entries == 0
            || self.key_memory() + RESTORE_ROOM <= self.memory.keys.available()
    }
}
