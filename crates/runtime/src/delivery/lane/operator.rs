//! What an operator does with a lane, and the room for the messages that an operator adds.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    DeadLetterInfo, DeferInfo, MessageId, Quantity, Reason, Seq, StoredMessage, Timestamp, Topic,
};
use bridge_trail::DropPolicy;

use super::{Lane, LaneEffect, UsageFn, WatchReceiver};
use crate::delivery::order::{
    DeliveryState, EntryGroup, EntryHandle, EntryOrigin, FailedAttempts, StorageState,
};
use crate::settlement::SettlementToken;

impl Lane {
    /// Adds a test message, or with `imported` a dead letter. The caller stores it at once; the answer
    /// goes to [`Lane::stored`].
    pub(crate) fn add(
        &mut self,
        message: &Arc<StoredMessage>,
        token: SettlementToken,
        imported: Option<DeadLetterInfo>,
    ) -> EntryHandle {
        let number = self.entries.next_number();
        let mut entry = self.new_entry(message.clone(), StorageState::Memory(number));
        (entry.origin, entry.token) = (EntryOrigin::Operator, Some(token));
        match imported.map(Box::new) {
            Some(info) => {
                entry.delivery = DeliveryState::GivenUp {
                    info,
                    requested: true,
                }
            }
            None => entry.begin_write(),
        }
        self.writer.requested();
        self.entries.insert(entry)
    }

    /// Whether the store fails, or dead letters wait for it. Then new messages of an operator would
    /// have to wait too.
    pub(crate) fn store_fails_or_waits(&self) -> bool {
        !self.writer.is_ready(self.now()) || self.entries.has(EntryGroup::GivenUp)
    }

    /// Whether the queue has room for a message of an operator. Messages that already wait for room
    /// go first.
    pub(crate) fn has_room_for_operator(&self, size: u64, usage: UsageFn<'_>) -> bool {
        let mut before = Quantity::default();
        if self
            .entries
            .first(EntryGroup::Unwritten)
            .is_some_and(|(_, entry)| self.is_write_due(entry))
        {
            before = self.entries.quantity(EntryGroup::Unwritten);
        }
        self.bounds(usage()).fit_queue(before, size)
    }

    /// Reserves room in the queue for a redrive. Returns whether there is room.
    pub(crate) fn reserve(&mut self, size: u64, usage: UsageFn<'_>) -> bool {
        let has_room = self.has_room_for_operator(size, usage);
        if has_room {
            self.writer.reserve(size);
        }
        has_room
    }

    /// A redrive has ended. `moved` is the number of the message, if it is in the queue now.
    pub(crate) fn redriven(&mut self, size: u64, moved: Option<Seq>) {
        self.writer.release(size);
        if let Some(seq) = moved {
            self.prefetcher.appended(seq, false);
        }
    }

    /// The undelivered messages that are only in memory, and whether each is in flight. Either their
    /// sources are not acknowledged yet, or they were sent with QoS 0 and are not confirmed yet.
    pub(crate) fn in_memory(&self) -> impl Iterator<Item = (Arc<StoredMessage>, bool)> {
        let entries = self.entries.all().filter(|entry| entry.token.is_some());
        let written = self.unconfirmed.messages().map(|it| (it.clone(), true));
        (entries.map(|entry| (entry.message.clone(), entry.offer().is_some()))).chain(written)
    }

    /// The key of each deferred message. For MQTT, that is its topic at the destination.
    pub(crate) fn deferred_keys(&self) -> impl Iterator<Item = &Topic> {
        self.deferrals.keys()
    }

    /// When the first deferred message with the key of `message` is retried.
    pub(crate) fn next_try(&self, message: &StoredMessage) -> Option<Timestamp> {
        let key = self.config.key_of(message);
        let left = self.scheduler.next_retry(&key)?.saturating_sub(self.now());
        Some(self.time.now().wall.after(left))
    }

    /// Retries at once the messages that a message waits behind: those of its key, and the first
    /// message of the queue.
    pub(crate) fn try_now(&mut self, seq: Seq, message: &StoredMessage) {
        let key = self.config.key_of(message);
        if self.deferrals.get(&key, seq).is_some() {
            self.reporter.watchers().defer_behind(message.id, &key);
        }
        self.scheduler.retry_by(&key, Duration::ZERO);
        if self.scheduler.oversized.contains(seq) {
            self.scheduler.oversized.retry_at(Duration::ZERO);
        }
        self.window.resume();
        self.head.retry_now();
    }

    /// Gives up a message that waits in the store. Returns whether that is possible. A message that
    /// is in flight, is being moved or has begun its QoS 2 exchange cannot be given up.
    pub(crate) fn give_up_waiting(
        &mut self,
        seq: Seq,
        message: &Arc<StoredMessage>,
        deferred: Option<&DeferInfo>,
    ) -> bool {
        if self.must_finish(seq, message) {
            return false;
        }
        let Some(handle) = self.load_waiting(seq, message, deferred) else {
            return false;
        };
        match self.entries.get(handle).map(|entry| &entry.delivery) {
            Some(DeliveryState::Waiting | DeliveryState::Parked) => {
                self.give_up(handle, Reason::GivenUpByOperator, None);
                true
            }
            // Another call has just given it up.
            Some(DeliveryState::GivenUp { info, .. }) => info.reason == Reason::GivenUpByOperator,
            _ => false,
        }
    }

    /// Starts to record which entries leave the store, so that [`Lane::purge_waiting`] can skip
    /// them.
    pub(crate) fn begin_purge(&mut self) {
        // These entries have settled, but the store has not removed them yet, so a read may still
        // return them.
        let settled = self.effects.iter().flat_map(|effect| match effect {
            LaneEffect::Settle { done, .. } => done.as_slice(),
            _ => &[],
        });
        let settled = settled.copied().collect();
        self.prefetcher.set_operator_read(Some(settled));
    }

    pub(crate) fn end_purge(&mut self) {
        self.prefetcher.set_operator_read(None);
    }

    /// Drops a message that was read from the store after [`Lane::begin_purge`]. Returns whether
    /// that is possible. It is not if the message is in flight, is being moved, has begun its QoS 2
    /// exchange, or may have left.
    pub(crate) fn purge_waiting(
        &mut self,
        seq: Seq,
        message: &Arc<StoredMessage>,
        deferred: Option<&DeferInfo>,
    ) -> bool {
        if !self.prefetcher.is_still_stored(seq) || self.must_finish(seq, message) {
            return false;
        }
        let waiting = self.load_waiting(seq, message, deferred).filter(|handle| {
            let delivery = self.entries.get(*handle).map(|entry| &entry.delivery);
            matches!(
                delivery,
                Some(DeliveryState::Waiting | DeliveryState::Parked)
            )
        });
        if let Some(handle) = waiting {
            self.drop_message(handle, DropPolicy::Purged);
        }
        waiting.is_some()
    }

    /// Finds or creates the entry of a stored message; `None` while the store is writing or
    /// deferring the message. A created entry is not scheduled, so the caller has to drop it or
    /// give it up.
    pub(super) fn load_waiting(
        &mut self,
        seq: Seq,
        message: &Arc<StoredMessage>,
        deferred: Option<&DeferInfo>,
    ) -> Option<EntryHandle> {
        let key = self.config.key_of(message);
        if self.entries.is_writing(message.id) || self.deferrals.is_pending(&key, Some(seq)) {
            return None;
        }
        Some(self.entries.find_stored(seq).unwrap_or_else(|| {
            let mut entry = self.parked_entry(&key, seq, message.clone());
            if let Some(info) = deferred.filter(|_| entry.origin != EntryOrigin::Deferred) {
                // The deferred messages of an earlier run have not been read yet.
                let (count, first) = (info.attempts, info.first_refusal);
                (entry.origin, entry.failures) = (
                    EntryOrigin::Deferred,
                    Some(FailedAttempts::new(count, first)),
                );
            }
            self.entries.insert(entry)
        }))
    }

    pub(crate) fn watch(&mut self, id: MessageId) -> WatchReceiver {
        self.reporter.watchers().watch(id)
    }
}
