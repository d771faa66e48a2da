//! Keeps a lane within its shares of the memory budget (I34). All values are bytes.
//!
//! Messages that are in flight or wait for the store are *pinned*. Messages that wait for their turn are
//! a cache of the store, and are evicted when memory is short. A message that has just arrived belongs
//! to the share of its source until it is offered or stored.
//!
//! A lane reserves memory before it offers a message or reads the store. If its share is used up,
//! it waits until its messages in flight are answered. If it has none, it waits for an overdraft:
//! extra memory for one message.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bridge_core::{BoxFuture, MemoryBudget, Quantity, ReadLimit, StoreUsage, Topic};
use futures_util::FutureExt as _;

use crate::delivery::order::{DEFERRAL_BYTES, Deferrals, Scheduler, key_bytes};
use crate::delivery::session::SinkSession;
use crate::memory::{ENTRY_OVERHEAD, Overdraft, PoolShare, RuntimeMemory};

/// Enough for a page of deferred messages, or for one with the longest topic.
const RESTORE_ROOM: u64 = 300_000;

/// The memory of the messages of a lane at one moment.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct MemoryUse {
    /// Pinned messages that are freed when the destination or the store answers.
    pub(crate) active: u64,
    /// Pinned messages that are delivered. They may wait for later offers, or for a disk that hangs.
    pub(crate) delivered: u64,
    pub(crate) cached: u64,
    /// Whether the destination takes messages.
    pub(crate) can_send: bool,
}

/// The share of one lane for its messages.
#[derive(Debug)]
pub(crate) struct MessageMemory {
    runtime: Arc<RuntimeMemory>,
    session: Arc<SinkSession>,
    share: PoolShare,
    /// The extra memory for one message, and whether that message has been offered. The next
    /// message needs a new overdraft.
    overdraft: Option<(Overdraft, bool)>,
    /// The memory of the message that was evicted last. The next read returns that message.
    evicted: u64,
    /// The size of the overdraft that the lane waits for; 0 if it needs none.
    wanted: u64,
    /// Whether an offer or a read has to wait until the active messages are answered.
    was_refused: bool,
}

/// The share of one lane for the keys that wait, and for their parked and deferred messages.
#[derive(Debug)]
pub(crate) struct KeyMemory {
    share: PoolShare,
    runtime: Arc<RuntimeMemory>,
    /// How many waiting messages another replica has received. If they are deferred, they take their memory
    /// from the index, so that a takeover makes no dead letters (I41).
    adopted: u64,
    /// The bytes that they have taken, and the most that they may take.
    from_index: u64,
    index_limit: u64,
}

/// The memory of these messages in a lane.
pub(crate) const fn memory_of(messages: Quantity) -> u64 {
    messages.bytes + messages.entries * ENTRY_OVERHEAD
}

// === impl MemoryUse ===

impl MemoryUse {
    const fn pinned(self) -> u64 {
        self.active + self.delivered
    }

    const fn all(self) -> u64 {
        self.pinned() + self.cached
    }
}

// === impl MessageMemory ===

impl MessageMemory {
    pub(crate) fn new(runtime: &Arc<RuntimeMemory>, session: &Arc<SinkSession>) -> Self {
        Self {
            runtime: runtime.clone(),
            session: session.clone(),
            share: PoolShare::new(&runtime.buffers, session.memory().borrowed.clone()),
            overdraft: None,
            evicted: 0,
            wanted: 0,
            was_refused: false,
        }
    }

    /// The most memory that the lane may use. A lane that cannot send gets only its guaranteed
    /// share, because it would keep borrowed memory for the whole outage, which may last for days.
    pub(crate) fn limit(&self, can_send: bool) -> u64 {
        if can_send {
            self.share.fair()
        } else {
            self.share.guaranteed()
        }
    }

    /// The memory for offers. A quarter of the limit is left for reading ahead.
    fn offer_limit(&self) -> u64 {
        self.share.fair() / 4 * 3
    }

    /// How much is read at once, and kept ahead of the offers: at most `entries` messages.
    pub(crate) fn page(&self, entries: usize, can_send: bool) -> ReadLimit {
        let bytes = (self.limit(can_send) / 8).max(self.share.guaranteed() / 4);
        let fitting = usize::try_from(bytes / ENTRY_OVERHEAD).unwrap_or(usize::MAX);
        ReadLimit {
            entries: entries.min(fitting).max(2),
            bytes,
        }
    }

    /// How many messages the lists of a lane and its worker keep room for while they are idle.
    pub(crate) fn idle_capacity(&self) -> usize {
        usize::try_from(self.share.guaranteed() / ENTRY_OVERHEAD).unwrap_or(usize::MAX)
    }

    /// Whether there may be no room for another offer after one of `size` bytes. The next message may
    /// be larger, so half of the memory counts as full.
    pub(crate) fn is_filled_by(&self, size: u64, used: MemoryUse) -> bool {
        used.pinned() + size + ENTRY_OVERHEAD > self.offer_limit() / 2
    }

    // === reserving ===

    /// Reserves the memory for the offer of a message.
    pub(crate) fn reserve_offer(&mut self, size: u64, used: MemoryUse) -> bool {
        let bytes = used.pinned() + size + ENTRY_OVERHEAD;
        self.reserve_within(bytes, self.offer_limit()) || self.reserve_for_one(bytes, used)
    }

    /// Reserves the memory for a read. `is_urgent` says that the next offer needs the result.
    pub(crate) fn reserve_read(&mut self, is_urgent: bool, used: MemoryUse) -> bool {
        let bytes = used.all() + self.evicted;
        self.reserve_within(bytes, self.limit(used.can_send))
            || (is_urgent && self.reserve_for_one(bytes, used))
    }

    /// Reserves the memory to keep all messages. `is_urgent` says that the next offer needs the message
    /// that would be evicted otherwise.
    pub(crate) fn reserve_cache(&mut self, is_urgent: bool, used: MemoryUse) -> bool {
        self.reserve_within(used.all(), self.limit(used.can_send))
            || (is_urgent && self.reserve_for_one(used.all(), used))
    }

    fn reserve_within(&mut self, bytes: u64, limit: u64) -> bool {
        bytes <= limit && self.share.reserve(bytes)
    }

    /// Reserves `bytes` for the only message that the lane works on, however large it is.
    fn reserve_for_one(&mut self, bytes: u64, used: MemoryUse) -> bool {
        // If an offer already waits for an overdraft, do not take one here. The worker has to
        // receive it, because only then does it wake up and repeat the offer.
        if !used.can_send || used.active > 0 || self.needs_overdraft() {
            self.was_refused = true;
            return false;
        }
        self.overdraft.take_if(|(_, was_offered)| *was_offered);
        if self.overdraft.is_none() && !self.reserve_within(bytes, self.share.fair()) {
            self.wanted = bytes;
            let Some(overdraft) = self.wait_for_overdraft().now_or_never().flatten() else {
                return false;
            };
            self.add_overdraft(overdraft);
        }
        self.wanted = 0;
        true
    }

    /// Forgets the need for an overdraft, before the lane chooses its next step again.
    pub(crate) const fn forget_wanted(&mut self) {
        (self.wanted, self.was_refused) = (0, false);
    }

    /// Whether the latest reservation has failed for lack of an overdraft.
    pub(crate) const fn needs_overdraft(&self) -> bool {
        self.wanted > 0
    }

    /// Whether this lane, or another one that needs an overdraft, may be waiting for the memory in use.
    pub(crate) fn is_short(&self, used: MemoryUse) -> bool {
        self.was_refused || self.overdraft.is_some() || self.is_filled_by(0, used)
    }

    /// Waits for the overdraft that the lane needs. The result goes to [`Self::add_overdraft`].
    pub(crate) fn wait_for_overdraft(&self) -> BoxFuture<'static, Option<Overdraft>> {
        self.runtime.overdraft(self.session.memory(), self.wanted)
    }

    pub(crate) fn add_overdraft(&mut self, overdraft: Overdraft) {
        self.overdraft = Some((overdraft, false));
    }

    // === giving back ===

    pub(crate) const fn evicted(&mut self, size: u64) {
        self.evicted = size + ENTRY_OVERHEAD;
    }

    pub(crate) const fn read_ended(&mut self) {
        self.evicted = 0;
    }

    /// Gives back the memory that the lane does not use.
    pub(crate) fn release(&mut self, used: MemoryUse, is_reading: bool, is_sending: bool) {
        let mut bytes = used.all() + u64::from(is_reading) * self.evicted;
        if let Some((mut overdraft, was_offered)) = self.overdraft.take()
            && !self.reserve_within(bytes, self.limit(used.can_send))
            && (used.active > 0 || (used.can_send && !was_offered))
        {
            if !is_sending && !is_reading {
                overdraft.end_turn();
            }
            bytes = bytes.saturating_sub(overdraft.bytes());
            self.overdraft = Some((overdraft, used.active > 0));
        }
        self.share.set_used(bytes);
    }
}

// === impl KeyMemory ===

impl KeyMemory {
    pub(crate) fn new(runtime: &Arc<RuntimeMemory>) -> Self {
        Self {
            share: PoolShare::new(&runtime.keys, Arc::default()),
            runtime: runtime.clone(),
            adopted: 0,
            from_index: 0,
            index_limit: 0,
        }
    }

    /// Learns how many messages are adopted, and how much room the index has for them.
    pub(crate) fn set_usage(&mut self, usage: &StoreUsage) {
        let room = usage.room.map_or(u64::MAX, |room| room.queue.entries);
        let room = MemoryBudget::index_bytes(room);
        self.adopted = usage.adopted.entries;
        self.index_limit = self.from_index.saturating_add(room);
    }

    /// The part of `bytes` that counts towards the share, if they are for so many `deferred` messages.
    fn own_part(&self, bytes: u64, deferred: u64, scheduler: &Scheduler) -> u64 {
        let of_deferred = bytes.saturating_sub(scheduler.parked_memory());
        let of_adopted = of_deferred.saturating_mul(self.adopted.min(deferred)) / deferred.max(1);
        bytes - of_adopted.min(self.index_limit)
    }

    fn used(&self, scheduler: &Scheduler, deferrals: &Deferrals) -> u64 {
        let bytes = key_memory(scheduler, deferrals);
        self.own_part(bytes, deferrals.quantity().entries, scheduler)
    }

    fn with_deferral(&self, key: &Topic, scheduler: &Scheduler, deferrals: &Deferrals) -> u64 {
        let is_new = scheduler.gate(key).is_none();
        let more = DEFERRAL_BYTES + u64::from(is_new) * key_bytes(key);
        let bytes = key_memory(scheduler, deferrals) + more;
        self.own_part(bytes, deferrals.quantity().entries + 1, scheduler)
    }

    fn take_from_index(&mut self, bytes: u64) {
        let before = std::mem::replace(&mut self.from_index, bytes);
        if bytes != before {
            let all = &self.runtime.adopted_deferrals;
            all.fetch_add(bytes.wrapping_sub(before), Ordering::Relaxed);
        }
    }

    /// Whether the keys use at least `percent` of the share.
    pub(crate) fn uses_percent(
        &self,
        percent: u64,
        scheduler: &Scheduler,
        deferrals: &Deferrals,
    ) -> bool {
        self.used(scheduler, deferrals) >= self.share.fair() * percent / 100
    }

    /// Whether there is memory for one more deferred message, with a reserve left for parked
    /// messages. The first deferred message always fits.
    pub(crate) fn can_defer(
        &self,
        key: &Topic,
        scheduler: &Scheduler,
        deferrals: &Deferrals,
    ) -> bool {
        let bytes = self.with_deferral(key, scheduler, deferrals) + self.share.guaranteed() / 4;
        // The memory of parked messages is not counted, because it is freed when they are deferred.
        deferrals.quantity().entries == 0
            || bytes.saturating_sub(scheduler.parked_memory()) <= self.share.fair()
    }

    /// Whether there is memory for a deferred message from before a restart, or with `None` for a page of
    /// them. The bindings may start in any order, so each binding may take all free memory.
    pub(crate) fn can_restore(
        &self,
        key: Option<&Topic>,
        scheduler: &Scheduler,
        deferrals: &Deferrals,
    ) -> bool {
        let bytes = match key {
            Some(key) => self.with_deferral(key, scheduler, deferrals),
            None => self.used(scheduler, deferrals) + RESTORE_ROOM,
        };
        deferrals.quantity().entries == 0 || bytes <= self.share.available()
    }

    /// Takes the memory that the keys use now, and gives back the rest.
    pub(crate) fn update(&mut self, scheduler: &Scheduler, deferrals: &Deferrals) {
        let used = self.used(scheduler, deferrals);
        self.take_from_index(key_memory(scheduler, deferrals) - used);
        self.share.set_used(used);
    }
}

impl Drop for KeyMemory {
    fn drop(&mut self) {
        self.take_from_index(0);
    }
}

fn key_memory(scheduler: &Scheduler, deferrals: &Deferrals) -> u64 {
    scheduler.memory() + deferrals.quantity().entries * DEFERRAL_BYTES
}

#[cfg(test)]
mod tests {
    use bridge_core::{DeferInfo, Reason, Seq};

    use super::*;
    use crate::delivery::order::Deferral;
    use crate::delivery::policy::fixture::at;

    const IDLE: MemoryUse = MemoryUse {
        active: 0,
        delivered: 0,
        cached: 0,
        can_send: true,
    };

    fn runtime() -> Arc<RuntimeMemory> {
        RuntimeMemory::new(MemoryBudget::default().with_cache_limit(100_000))
    }

    #[test]
    fn i34_offers_end_at_the_limit_but_a_single_message_may_have_any_size() {
        let mut memory = MessageMemory::new(&runtime(), &Arc::default());
        let active = memory.offer_limit();
        assert!(!memory.reserve_offer(1, MemoryUse { active, ..IDLE }));
        assert!(!memory.needs_overdraft(), "its own answers make room");
        assert!(memory.reserve_offer(100 * active, IDLE));
    }

    #[test]
    fn i34_the_bindings_of_a_session_take_turns_with_large_messages() {
        let (runtime, session) = (runtime(), Arc::default());
        let [mut one, mut other] = [(); 2].map(|()| MessageMemory::new(&runtime, &session));
        let active = 100 * one.offer_limit();
        assert!(one.reserve_offer(active, IDLE));
        one.release(MemoryUse { active, ..IDLE }, false, true);
        assert!(!other.reserve_offer(active, IDLE) && other.needs_overdraft());
        one.release(IDLE, false, false);
        other.forget_wanted();
        assert!(other.reserve_offer(active, IDLE));
    }

    #[test]
    fn i34_the_first_deferred_message_always_fits_and_later_ones_have_a_limit() {
        let (keys, scheduler) = (KeyMemory::new(&runtime()), Scheduler::default());
        let mut deferrals = Deferrals::default();
        let longest = Topic::parse(&"k".repeat(65_000)).unwrap();
        assert!(keys.can_defer(&longest, &scheduler, &deferrals));
        let key = Topic::parse("k").unwrap();
        while keys.can_defer(&key, &scheduler, &deferrals) {
            let info = DeferInfo {
                reason: Reason::SuspectedRefusal,
                first_refusal: at(0).wall,
                last_refusal: at(0).wall,
                attempts: 1,
                overtaken: false,
            };
            let (size, failures) = (1, None);
            let deferral = Deferral {
                size,
                info,
                failures,
            };
            deferrals.insert(&key, Seq::new(deferrals.quantity().entries), deferral, None);
        }
        assert!(keys.uses_percent(50, &scheduler, &deferrals));
        assert!(!keys.uses_percent(100, &scheduler, &deferrals));
    }
}
