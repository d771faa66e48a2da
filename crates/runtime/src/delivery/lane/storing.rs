//! Decides what is written to the store and when, and processes the answers of the store.
//!
//! Messages that cannot be stored stay in memory, and their source is not acknowledged (I20).

use std::time::Duration;

use bridge_core::{LinkState, Placement, Quantity, Seq, StoreError, StoreUsage, View};
use bridge_trail::DropPolicy;

use super::prefetcher::{READ_AHEAD, ReadPurpose, is_below, low_water};
use super::{Lane, LaneEffect, UsageFn};
use crate::OnFull;
use crate::delivery::order::{
    DeferralChange, DeferralId, DeliveryState, EntryGroup, EntryHandle, EntryOrigin, LaneEntry,
    SendOrder, StorageState,
};
use crate::delivery::policy::{StoreBounds, WriteContext, memory_of};
use crate::settlement::SettlementToken;

/// How often a lane looks for expired messages while its destination is not connected.
pub(super) const EXPIRY_INTERVAL: Duration = Duration::from_secs(5);

impl Lane {
    /// Makes the next request to the store, or drops a message for which it has no room.
    pub(super) fn write_next(&mut self, usage: UsageFn<'_>) {
        if !self.writer.is_ready(self.now()) {
            return;
        }
        let request = self
            .write_dead_letter(usage)
            .or_else(|| {
                self.deferrals
                    .begin_save()
                    .map(|(id, info)| LaneEffect::Defer(id, info))
            })
            .or_else(|| {
                self.effects
                    .is_empty()
                    .then(|| self.write_to_queue(usage))?
            });
        if let Some(request) = request {
            self.writer.requested();
            self.effects.push_back(request);
        } else if self.effects.is_empty() {
            if (self.writer.failures_end_at()).is_some_and(|at| at <= self.now()) {
                self.end_write_failures();
            }
            self.expire_in_outage(usage);
        }
    }

    /// Forgets the failed writes, because the lane has nothing to retry. Their condition ends.
    fn end_write_failures(&mut self) {
        self.writer.end_failures();
        self.reporter.write_answered(None, false, self.now());
    }

    // === when a message is written ===

    /// When the oldest unwritten message is written, on the monotonic clock.
    pub(super) fn write_at(&self, entry: &LaneEntry) -> Option<Duration> {
        let (lifecycle, can_send) = (&self.lifecycle, self.can_send());
        if lifecycle.is_restarting() && !self.is_sending() {
            // The restart waits only for the pending requests to the store. Another write would
            // delay it.
            return None;
        }
        if lifecycle.is_removed() || entry.origin == EntryOrigin::Operator {
            return Some(Duration::ZERO);
        }
        if memory_of(self.entries.quantity(EntryGroup::Done)) > self.memory.limit(can_send) / 2 {
            // The store is slower than the destination. Delivered messages stay in memory until
            // their write ends, and the source's window does not limit them, because they are
            // acknowledged. So begin no further write.
            return None;
        }
        let cx = WriteContext {
            mode: self.config.mode,
            entries: &self.entries,
            deferrals: &self.deferrals,
            is_halted: !can_send || (lifecycle.is_stopping() && self.has_queue()),
        };
        self.writes.due_at(entry, &cx)
    }

    /// Lets the lane store the messages that it has only in memory, without waiting for their delivery.
    pub(crate) fn write_arrivals(&mut self) {
        let number = self.entries.next_number();
        self.writes.write_through(number);
    }

    pub(super) fn is_write_due(&self, entry: &LaneEntry) -> bool {
        self.write_at(entry).is_some_and(|at| at <= self.now())
    }

    /// Whether new messages have to wait, because the destination is away or the binding is paused.
    pub(crate) fn is_halted(&self) -> bool {
        !self.can_send()
    }

    /// Whether a delayed disk sync would delay messages, and not only acknowledgements. This is the
    /// case if messages have to be stored before they are sent. It is also the case if a message
    /// waits for room that can be made only after the pending writes have ended.
    pub(crate) fn waits_for_sync(&self) -> bool {
        let unwritten = self.entries.first(EntryGroup::Unwritten);
        (!self.config.sends_unstored() && self.can_send())
            || unwritten.is_some_and(|(_, entry)| self.is_write_due(entry) && !self.has_queue())
    }

    /// Writes messages in the order of their arrival, whether they wait or are in flight.
    fn write_to_queue(&mut self, usage: UsageFn<'_>) -> Option<LaneEffect> {
        let (handle, entry) = self
            .entries
            .first(EntryGroup::Unwritten)
            .filter(|(_, entry)| self.is_write_due(entry))?;
        if !self.queue_has_room(entry.size(), usage) {
            self.make_room(handle, usage);
            return None;
        }
        let message = entry.message.clone();
        self.entries.update(handle, LaneEntry::begin_write);
        Some(LaneEffect::Put(handle, message, Placement::Queue))
    }

    // === the bounds of the queue ===

    /// The room that is left in the store, counting the running redrives and the dead letters that
    /// are not stored yet.
    pub(crate) fn bounds(&self, usage: StoreUsage) -> StoreBounds<'_> {
        let mut given_up_first = self.entries.quantity(EntryGroup::GivenUp);
        given_up_first += self.entries.quantity(EntryGroup::DeadLetterMove);
        StoreBounds {
            queue: &self.config.spec.queue,
            dead_letters: &self.config.spec.dead_letters,
            usage,
            queued_first: self.writer.reserved(),
            given_up_first,
        }
    }

    pub(super) fn queue_has_room(&self, size: u64, usage: UsageFn<'_>) -> bool {
        self.lifecycle.is_removed() || self.bounds(usage()).fit_queue(Quantity::default(), size)
    }

    /// Removes the oldest message of the queue if it has expired or if `drops` is set. If the
    /// message is not in memory, begins to read it instead. Returns `false` if there is nothing to
    /// do.
    fn remove_oldest(&mut self, drops: bool, usage: UsageFn<'_>) -> bool {
        let oldest = self.load_oldest_waiting();
        let is_expired = |handle| {
            self.entries.get(handle).is_some_and(|entry| {
                let (stored, time) = (&entry.message, &self.time);
                self.config.exceeds_max_age(stored.arrived(), time)
                    || time.has_expired(stored.received, stored.message.properties.message_expiry)
            })
        };
        let may_find_none = !drops || (self.has_interrupted() && !self.prefetcher.is_reading());
        match oldest {
            // At the last check the oldest message had not expired, and it has been evicted since.
            // Wait for the next check, or each call would read it again.
            // The same holds if the last read has found only messages whose exchanges have begun.
            Err(_) if may_find_none && self.now() < self.writer.next_expiry_check() => {
                return false;
            }
            Err(purpose) => {
                if drops && may_find_none && self.prefetcher.may_read(self.now()) {
                    self.writer.check_expiry_at(self.now() + EXPIRY_INTERVAL);
                }
                let read = self.begin_read(purpose);
                self.effects.extend(read);
            }
            // The dead letter of an expired message makes room only when it is written.
            Ok(Some(oldest)) if is_expired(oldest) => {
                self.expire(oldest);
                let request = self
                    .write_dead_letter(usage)
                    .inspect(|_| self.writer.requested());
                self.effects.extend(request);
            }
            Ok(Some(oldest)) if drops => {
                self.writer.check_expiry_at(self.now());
                self.drop_message(oldest, DropPolicy::Oldest);
            }
            Ok(_) => {
                self.writer.check_expiry_at(self.now() + EXPIRY_INTERVAL);
                return false;
            }
        }
        true
    }

    /// Removes expired messages during an outage, if the store has a disk budget. Other bindings
    /// may need the space before the destination is back.
    fn expire_in_outage(&mut self, usage: UsageFn<'_>) {
        if !self.expires_in_outage() {
            return;
        }
        let stored = usage();
        if stored.room.is_some()
            && stored
                .oldest
                .is_some_and(|at| self.config.exceeds_max_age(at, &self.time))
        {
            self.remove_oldest(false, usage);
        }
    }

    pub(super) fn expires_in_outage(&self) -> bool {
        self.config.spec.queue.max_age.is_some()
            && self.link.get() == LinkState::Down
            && !(self.lifecycle.is_stopping() || self.lifecycle.is_restarting())
            && !self.entries.has(EntryGroup::GivenUp)
    }

    /// Takes one step to make room for the message `new`, as the settings say.
    fn make_room(&mut self, new: EntryHandle, usage: UsageFn<'_>) {
        if self.replace_for_room(new, usage) {
            return self.review_newest();
        }
        let (on_full, stored) = (self.config.spec.queue.on_full, usage());
        let drops = on_full == OnFull::DropOldest;
        if drops && self.has_interrupted() {
            self.reporter.must_finish(DropPolicy::Oldest, &self.time);
        }
        let may_have_expired = stored.oldest.is_some_and(|at| self.config.exceeds_max_age(at, &self.time))
            // The store's usage does not show the Message Expiry Interval, so the oldest message
            // has to be loaded to check it.
            || (stored.room.is_some() && !self.entries.has(EntryGroup::GivenUp));
        if (drops || may_have_expired) && self.remove_oldest(drops, usage) {
            return;
        }
        let is_idle = !self.entries.has(EntryGroup::InFlight) && self.writer.is_idle();
        // If all older messages have begun their exchanges, the new one is the oldest that can be dropped.
        let drops_new =
            on_full == OnFull::DropNewest || (drops && is_idle && self.has_interrupted());
        if drops_new && self.entries.get(new).is_some_and(LaneEntry::is_unsent) {
            self.drop_message(
                new,
                if drops {
                    DropPolicy::Oldest
                } else {
                    DropPolicy::Newest
                },
            );
        } else if self.lifecycle.is_stopping() && is_idle {
            // The lane is stopping and idle, so the queue stays full. Leave this message with its
            // source. Leave the later ones too, because they would otherwise overtake it.
            self.leave_unsent(|_| true);
        }
    }

    /// The oldest message of the queue that the destination cannot have yet, or the read that is needed to get it.
    fn load_oldest_waiting(&mut self) -> Result<Option<EntryHandle>, ReadPurpose> {
        if let Some(refill) = self.next_refill() {
            return Err(refill);
        }
        let mut waiting = self.entries.of(EntryGroup::Prefetched);
        let next = waiting.find(|(handle, _)| !self.has_begun(*handle));
        drop(waiting);
        let next_seq = next.and_then(|(_, entry)| entry.seq());
        let has_begun = |seq| self.config.exchanges.has_begun(self.queue.entry(seq));
        match self
            .scheduler
            .oldest_stored()
            .filter(|(seq, _)| !has_begun(*seq))
        {
            Some((seq, key)) if next_seq.is_none_or(|next| seq < next) => {
                let key = key.clone();
                let loaded = self.load(&key, SendOrder::Stored(seq));
                loaded
                    .map(Some)
                    .ok_or_else(|| ReadPurpose::parked(key, seq, &self.deferrals))
            }
            _ if !self.prefetcher.reaches(next_seq) => Err(ReadPurpose::Queue),
            _ => Ok(next.map(|(handle, _)| handle)),
        }
    }

    // === answers ===

    /// Processes the answer to an [`LaneEffect::Put`] or an [`LaneEffect::DeadLetter`]: the number
    /// of the entry, or `None` if the entry was not there any more.
    pub(crate) fn stored(
        &mut self,
        handle: EntryHandle,
        result: &Result<Option<Seq>, StoreError>,
        usage: UsageFn<'_>,
    ) {
        let Some(entry) = self.entries.get(handle) else {
            return;
        };
        let queues = matches!(entry.storage, StorageState::Writing(_));
        if !queues
            && !matches!(
                entry.delivery,
                DeliveryState::GivenUp {
                    requested: true,
                    ..
                }
            )
        {
            return;
        }
        let failure = result.as_ref().err();
        let permanent = failure.filter(|failure| entry.seq().is_none() && !failure.is_transient());
        self.store_answered(failure.filter(|_| permanent.is_none()));
        match *result {
            Ok(Some(seq)) if queues => self.queued(handle, seq, usage),
            Ok(seq) => {
                self.note_leaving(handle);
                if let Some(entry) = self.entries.remove(handle) {
                    entry.seq().inspect(|seq| self.prefetcher.removed(*seq));
                    self.reporter.dead_lettered(&entry, seq, &self.time);
                    self.effects
                        .extend(entry.token.map(LaneEffect::Acknowledge));
                }
            }
            Err(_) => self.not_stored(handle, permanent),
        }
    }

    /// Processes the answer to an [`LaneEffect::Defer`].
    pub(crate) fn deferral_saved(&mut self, id: &DeferralId, result: &Result<(), StoreError>) {
        self.store_answered(result.as_ref().err());
        if result.is_err() {
            return self.deferrals.not_saved(id);
        }
        let (key, seq) = id;
        self.newest
            .iter_mut()
            .for_each(|it| it.deferral_saved(*seq));
        let reason = self
            .deferrals
            .get(key, *seq)
            .map(|deferral| deferral.info.reason);
        match (self.deferrals.saved(id), reason) {
            (Some(DeferralChange::New(message)), Some(reason)) => {
                self.scheduler.park_deferred(key, *seq, reason, true);
                self.reporter.deferred(&message, reason, &self.time);
            }
            (Some(DeferralChange::Refused(message)), Some(_)) => {
                self.reporter.watchers().deferred(message.id);
            }
            _ => {}
        }
    }

    /// The acknowledgement of a retained message waits until the store has flushed.
    pub(crate) fn flush_began(&mut self) {
        self.writer.flush_began(self.now());
    }

    pub(crate) fn flush_ended(&mut self) {
        self.writer.flush_ended(self.now());
        self.reporter.flush_answered();
    }

    pub(super) fn store_answered(&mut self, failure: Option<&StoreError>) {
        if self
            .writer
            .answered(failure.is_some(), self.now(), |n| self.settings.delay(n))
        {
            self.effects.push_back(LaneEffect::Resume);
        }
        self.reporter
            .write_answered(failure, self.writer.has_failed(), self.now());
    }

    /// A message is in the queue now. Its delivery state does not change.
    fn queued(&mut self, handle: EntryHandle, seq: Seq, usage: UsageFn<'_>) {
        self.end_original(handle);
        let page = self.page(READ_AHEAD);
        let has_room = if self.prefetcher.is_behind() {
            // Keep the new message in memory if the queue is short. Otherwise, under steady
            // traffic, the reads would never catch up with the end of the queue.
            self.prefetcher.has_read(seq) || is_below(usage().queue, low_water(page))
        } else {
            self.prefetcher.has_read(seq)
                || is_below(self.entries.quantity(EntryGroup::Prefetched), page)
        };
        let stays_live = (self.entries.get(handle))
            .is_some_and(|it| (has_room || it.live_first) && self.stays_live(it));
        let before = self.entries.update(handle, |entry| {
            let before = entry.position();
            entry.storage = StorageState::Stored(seq);
            self.effects
                .extend(entry.token.take().map(LaneEffect::Acknowledge));
            before
        });
        self.newest.iter_mut().for_each(|it| it.appended(seq));
        self.note_waiting(handle, View::Queue);
        if !stays_live && self.entries.get(handle).is_some_and(LaneEntry::is_unsent) {
            self.join_queue(handle);
        }
        let Some((before, entry)) = before.zip(self.entries.get(handle)) else {
            return;
        };
        // A running redrive may get a lower sequence number than this message. The prefetcher then
        // has to read the queue, or it would skip the redriven message.
        let mut in_memory = self.writer.reserved().entries == 0;
        match entry.delivery {
            DeliveryState::Waiting if !has_room && entry.is_evictable() && !entry.live_first => {
                self.entries.remove(handle);
                in_memory = false;
            }
            DeliveryState::Parked => {
                self.scheduler.moved(entry.key(), before, entry.position());
                self.park(handle);
            }
            DeliveryState::Done => self.settle(handle),
            _ => {}
        }
        self.prefetcher.appended(seq, in_memory);
    }

    /// A request has failed. `permanent` is set if the store can never hold the message.
    fn not_stored(&mut self, handle: EntryHandle, permanent: Option<&StoreError>) {
        self.entries.update(handle, |entry| {
            if let StorageState::Writing(number) = entry.storage {
                entry.storage = StorageState::Memory(number);
            }
            match &mut entry.delivery {
                DeliveryState::GivenUp { requested, .. } => *requested = false,
                DeliveryState::InFlight(offer) => offer.unstorable = permanent.is_some(),
                _ => {}
            }
        });
        match (
            self.entries.get(handle).map(|entry| &entry.delivery),
            permanent,
        ) {
            (Some(DeliveryState::Done), _) | (Some(DeliveryState::Retained), Some(_)) => {
                self.settle(handle);
            }
            (Some(DeliveryState::InFlight(_)), _) | (_, None) => {}
            (_, Some(failure)) => {
                self.reporter.store_refused(failure);
                self.drop_message(handle, DropPolicy::TooLarge);
            }
        }
    }

    // === left with the source ===

    /// Another replica may have received the messages that have arrived so far. Those that are not
    /// stored are left with the source, as soon as they are not in flight.
    pub(crate) fn supersede_arrivals(&mut self) {
        let last = self.entries.next_number();
        self.writer.supersede(last);
    }

    pub(super) fn leave_superseded(&mut self) {
        let Some(last) = self.writer.superseded() else {
            return;
        };
        let is_superseded = |entry: &LaneEntry| {
            entry.origin == EntryOrigin::Source
                && entry.seq().is_none()
                && entry.position() <= SendOrder::Memory(last)
        };
        let unwritten = self.entries.of(EntryGroup::Unwritten);
        let idle = unwritten.filter(|(_, entry)| entry.is_unsent());
        let idle = idle.chain(self.entries.of(EntryGroup::GivenUp));
        let idle = idle.filter_map(|(handle, entry)| is_superseded(entry).then_some(handle));
        for handle in idle.collect::<Vec<_>>() {
            let token = self.leave(handle);
            self.effects.extend(token.map(LaneEffect::Leave));
        }
        if !self.entries.all().any(is_superseded) && self.writer.is_idle() {
            self.writer.end_superseded();
            self.end_write_failures();
        }
    }

    /// Leaves messages with their source if a reload has ended that source.
    pub(super) fn leave_after_reload(&mut self) {
        let source_ended = |entry: &LaneEntry| {
            entry
                .token
                .as_ref()
                .is_some_and(SettlementToken::is_left_behind)
        };
        if self
            .entries
            .first(EntryGroup::Unwritten)
            .is_some_and(|(_, entry)| source_ended(entry))
        {
            self.leave_unsent(source_ended);
        }
    }

    /// Leaves messages with their source that are neither stored nor sent, the oldest first. Stops
    /// at the first message for which `is_left` is false.
    fn leave_unsent(&mut self, is_left: impl Fn(&LaneEntry) -> bool) {
        while let Some((handle, _)) = self.entries.first_unsent().filter(|(_, it)| is_left(it)) {
            self.leave(handle);
        }
    }

    /// Removes a message that is only in memory, without settling it.
    pub(super) fn leave(&mut self, handle: EntryHandle) -> Option<SettlementToken> {
        self.unschedule(handle);
        self.note_leaving(handle);
        let entry = self.entries.remove(handle)?;
        self.config.metrics.left.inc();
        entry.token
    }
}
