//! Decides what is read from the store, and takes the results into the lane.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{DeferInfo, Reason, Seq, StoreError, StoredEntry, StoredMessage, Topic, View};

use super::prefetcher::{DeferredExcess, READ_AHEAD, ReadPurpose, is_below, low_water};
use super::{Lane, LaneEffect, UsageFn};
use crate::delivery::order::{
    Deferral, DeliveryState, EntryGroup, EntryHandle, EntryOrigin, KeyGate, LaneEntry, SendOrder,
    StorageState,
};

/// If a read returns a message whose id is still being written, the lane waits at most this long
/// for that write before it reads again.
const WRITE_WAIT: Duration = Duration::from_millis(20);

impl Lane {
    /// Begins a read, if something is needed for the next offers.
    pub(super) fn next_read(&mut self) -> Option<LaneEffect> {
        let lifecycle = &self.lifecycle;
        let is_idle = (lifecycle.is_stopping() && !self.reads_at_stop())
            || lifecycle.is_restarting()
            || (lifecycle.paused().is_some() && !self.finishes_in_pause());
        if is_idle || !self.link.get().is_up() {
            return None;
        }
        if self.is_restoring() {
            // If the deferred messages did not fit into memory, wait for the answers to the
            // messages in flight before reading more.
            let may_read = self.prefetcher.excess().is_none();
            return may_read.then(|| self.reserve_and_read(ReadPurpose::Deferrals, true))?;
        }
        let parked = self.next_parked().map(|next| (next.key, next.position));
        let is_parked_due = parked.is_some();
        match parked {
            Some((key, position @ SendOrder::Stored(seq)))
                if self.parked_message(position).is_none() =>
            {
                return self.reserve_and_read(ReadPurpose::parked(key, seq, &self.deferrals), true);
            }
            None if !self.entries.has(EntryGroup::InFlight) => self.prefetcher.clear_cache(),
            _ => {}
        }
        if !self.prefetcher.knows_deferrals() {
            return None;
        }
        if let Some(refill) = self.next_refill()
            && let Some(read) = self.reserve_and_read(refill, !is_parked_due)
        {
            return Some(read);
        }
        let next = self
            .entries
            .first(EntryGroup::Prefetched)
            .and_then(|(_, entry)| entry.seq());
        let is_low = self.prefetcher.is_behind()
            && is_below(
                self.entries.quantity(EntryGroup::Prefetched),
                low_water(self.page(READ_AHEAD)),
            );
        // The read is not urgent while a parked message is due. An urgent read could evict that
        // message, which would then have to be read again.
        let is_urgent = !is_parked_due && !self.prefetcher.reaches(next);
        (is_low || is_urgent).then(|| self.reserve_and_read(ReadPurpose::Queue, is_urgent))?
    }

    /// Whether the lane has to read deferred messages of an earlier run. It offers nothing meanwhile.
    pub(super) fn is_restoring(&self) -> bool {
        !self.prefetcher.knows_deferrals()
            && (self.prefetcher.excess().is_none()
                || self
                    .keys
                    .can_restore(None, &self.scheduler, &self.deferrals))
    }

    /// Decides how to go on while an earlier run has deferred more messages than fit into memory.
    /// The queue has to wait for all of them (I08). To make progress, a message that is refused
    /// again becomes a dead letter at once, but only if the dead letters have room for all deferred
    /// messages in memory.
    pub(super) fn review_excess(&mut self, usage: UsageFn<'_>) {
        if self.prefetcher.excess().is_none() {
            return;
        }
        let excess = if self
            .keys
            .can_restore(None, &self.scheduler, &self.deferrals)
            && !self.entries.has(EntryGroup::InFlight)
        {
            None
        } else if self
            .bounds(usage())
            .fit_dead_letters(self.deferrals.quantity(), 0)
        {
            Some(DeferredExcess::Overflows)
        } else {
            Some(DeferredExcess::Waits)
        };
        self.prefetcher.set_excess(excess);
    }

    fn reserve_and_read(&mut self, purpose: ReadPurpose, is_urgent: bool) -> Option<LaneEffect> {
        let may_read = self.prefetcher.may_read(self.now())
            && self.memory.reserve_read(is_urgent, self.memory_use());
        may_read.then(|| self.begin_read(purpose))?
    }

    pub(super) fn begin_read(&mut self, purpose: ReadPurpose) -> Option<LaneEffect> {
        self.prefetcher.may_read(self.now()).then(|| {
            let (view, after, entries) = self.prefetcher.begin(purpose);
            LaneEffect::Read(view, after, self.page(entries))
        })
    }

    /// Processes the result of an [`LaneEffect::Read`].
    pub(crate) fn read(&mut self, result: Result<Vec<StoredEntry>, StoreError>) {
        let now = self.now();
        let result = result.and_then(|page| self.prefetcher.readable_part(page, now));
        self.reporter.read_answered(result.as_ref().err());
        let Ok(mut page) = result else {
            return self.prefetcher.failed(self.now() + self.settings.delay(1));
        };
        self.memory.read_ended();
        let last = page.last().map(|entry| entry.seq);
        let purpose = self.prefetcher.finish(&mut page);
        if let Some(ReadPurpose::Spilled(key, range)) = purpose {
            return self.refill(&key, &range, page, last);
        }
        if let Some(ReadPurpose::Newest(view, after, _)) = purpose {
            return self.read_newest(view, after, page, last);
        }
        if let Some(ReadPurpose::Parked(view, key, seq)) = purpose {
            let is_wanted = match view {
                View::Deferred => self.deferrals.get(&key, seq).is_some(),
                View::Queue | View::DeadLetters => self.scheduler.is_parked(seq),
            };
            if is_wanted
                && self.entries.find_stored(seq).is_none()
                && self.load(&key, SendOrder::Stored(seq)).is_none()
            {
                // The message is damaged, or another replica has removed it.
                self.scheduler.remove(&key, SendOrder::Stored(seq));
                self.deferrals.remove(&key, seq);
            }
            page.retain(|entry| entry.seq == seq && entry.message.is_err());
        }
        for StoredEntry {
            seq,
            message,
            deferred,
            ..
        } in page
        {
            match (message, deferred) {
                (Err(failure), _) => self.reporter.unreadable(seq, &failure),
                _ if self.entries.find_stored(seq).is_some() => {}
                (Ok(message), Some(info)) => {
                    let key = self.config.key_of(&message);
                    if !self
                        .keys
                        .can_restore(Some(&key), &self.scheduler, &self.deferrals)
                    {
                        return self.prefetcher.not_restored(seq);
                    }
                    self.restore_deferral(&key, seq, message.message.size(), info);
                }
                // A read can return a message before the lane has the answer to its write. But this may
                // also be an older copy with the same id, from before a crash or a takeover. Only the
                // answer can tell, and later messages must not pass the entry (I08).
                (Ok(message), None) if self.entries.is_writing(message.id) => {
                    return self.prefetcher.await_write(seq, self.now() + WRITE_WAIT);
                }
                (Ok(message), None) => self.prefetched(seq, message),
            }
        }
    }

    /// The next read for a spilled key. Returns `None` while the queue waits for deferred messages.
    /// Otherwise the messages of a refused key would be deferred too, and would become dead letters
    /// when the memory runs out.
    pub(super) fn next_refill(&self) -> Option<ReadPurpose> {
        let (key, range) = self.scheduler.next_refill()?;
        (!self.awaits_deferred()).then_some(ReadPurpose::Spilled(key, range))
    }

    /// Parks the next messages of all spilled keys in a page. The read was for `key`, which had `range`
    /// then. `last` is the last entry that the store has returned.
    fn refill(
        &mut self,
        key: &Topic,
        range: &RangeInclusive<Seq>,
        page: Vec<StoredEntry>,
        last: Option<Seq>,
    ) {
        let (start, most) = (*range.start(), self.max_parked_per_key());
        for StoredEntry { seq, message, .. } in page {
            match message {
                Err(failure) if range.contains(&seq) => self.reporter.unreadable(seq, &failure),
                Err(_) => {}
                Ok(message) => {
                    let key = self.config.key_of(&message);
                    if !self.scheduler.takes_refill(&key, start, seq, most) {
                        continue;
                    }
                    if self.entries.find_stored(seq).is_none()
                        && self.deferrals.get(&key, seq).is_none()
                    {
                        let size = message.message.size();
                        self.scheduler.park(&key, SendOrder::Stored(seq), size);
                    }
                    self.scheduler.refilled(&key, seq);
                }
            }
        }
        let end = last.map_or(*range.end(), |last| last.min(*range.end()));
        if self.scheduler.takes_refill(key, start, end, most) {
            self.scheduler.refilled(key, end);
        }
    }

    pub(super) fn prefetched(&mut self, seq: Seq, message: Arc<StoredMessage>) {
        if !self.scheduler.is_parked(seq) {
            let entry = self.stored_entry(seq, message);
            let spilled = self.scheduler.spilled(entry.key());
            if self.deferrals.get(entry.key(), seq).is_none()
                && spilled.is_none_or(|range| !range.contains(&seq))
            {
                self.entries.insert(entry);
            }
        }
    }

    fn stored_entry(&self, seq: Seq, message: Arc<StoredMessage>) -> LaneEntry {
        let since = self.now().saturating_sub(self.time.age(message.arrived()));
        LaneEntry {
            since,
            ..self.new_entry(message, StorageState::Stored(seq))
        }
    }

    /// Adds a deferred message of an earlier run. It is retried at once, unless the broker is
    /// suspected of closing the connection on it.
    fn restore_deferral(&mut self, key: &Topic, seq: Seq, size: u64, info: DeferInfo) {
        let is_new = self.scheduler.gate(key).is_none();
        self.scheduler.park_deferred(key, seq, info.reason, true);
        // Deferred messages are restored page by page. A key that is known from an earlier page
        // keeps its gate. Otherwise each page would restart the key's wait for its retry.
        if info.reason == Reason::SuspectedRefusal && !self.scheduler.closes(key) {
            self.refuse_key(key, info.reason, true);
        } else if is_new {
            self.scheduler.set_gate(key, KeyGate::Until(Duration::ZERO));
        }
        let deferral = Deferral {
            size,
            info,
            failures: None,
        };
        self.deferrals.insert(key, seq, deferral, None);
    }

    // === the payloads of parked messages ===

    /// A parked message, unless it has to be read first.
    pub(super) fn parked_message(&self, position: SendOrder) -> Option<&Arc<StoredMessage>> {
        match (self.entries.find(EntryGroup::Parked, position), position) {
            (Some(handle), _) => self.entries.get(handle).map(|entry| &entry.message),
            (None, SendOrder::Stored(seq)) => self.prefetcher.cached(seq),
            (None, SendOrder::Memory(_)) => None,
        }
    }

    /// The entry of a parked message, unless the message has to be read first.
    pub(super) fn load(&mut self, key: &Topic, position: SendOrder) -> Option<EntryHandle> {
        match (self.entries.find(EntryGroup::Parked, position), position) {
            (None, SendOrder::Stored(seq)) => {
                let entry = self.parked_entry(key, seq, self.prefetcher.cached(seq)?.clone());
                Some(self.entries.insert(entry))
            }
            (found, _) => found,
        }
    }

    pub(super) fn parked_entry(
        &self,
        key: &Topic,
        seq: Seq,
        message: Arc<StoredMessage>,
    ) -> LaneEntry {
        let mut entry = self.stored_entry(seq, message);
        entry.delivery = DeliveryState::Parked;
        entry.failures = self.scheduler.failures(seq);
        if let Some(deferral) = self.deferrals.get(key, seq) {
            (entry.origin, entry.failures) = (EntryOrigin::Deferred, deferral.failures);
        }
        entry
    }
}
