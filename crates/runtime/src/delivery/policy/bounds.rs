//! Whether the bounds of a binding and the budget of the store have room for a message (I13).

use bridge_core::{Quantity, StoreUsage};

use crate::{DeadLetterBounds, QueueBounds};

/// The room of one binding at one moment. Sizes are bytes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StoreBounds<'a> {
    pub(crate) queue: &'a QueueBounds,
    pub(crate) dead_letters: &'a DeadLetterBounds,
    pub(crate) usage: StoreUsage,
    /// The messages that are about to enter the queue, and that `usage` does not count yet.
    pub(crate) queued_first: Quantity,
    /// The same for the dead letters.
    pub(crate) given_up_first: Quantity,
}

impl StoreBounds<'_> {
    /// Whether the queue has room for a message, behind the messages `before`.
    pub(crate) fn fit_queue(&self, mut before: Quantity, size: u64) -> bool {
        before += self.queued_first;
        let mut length = self.usage.own_queue();
        length += before;
        before += Quantity::one(size);
        self.queue.have_room(&length, size) && self.usage.queue_takes(before)
    }

    /// Whether the queue is at most half full after a message of `size` bytes is added.
    pub(crate) fn leave_half(&self, size: u64) -> bool {
        let mut length = self.usage.own_queue();
        length += self.queued_first;
        self.queue.leave_room(&length, size)
    }

    /// Whether there is room for a dead letter, behind the dead letters `before`.
    pub(crate) fn fit_dead_letters(&self, mut before: Quantity, size: u64) -> bool {
        before += self.given_up_first;
        let mut kept = self.usage.own_dead_letters();
        kept += before;
        before += Quantity::one(size);
        self.dead_letters.have_room(&kept, size) && self.usage.dead_letters_take(before)
    }

    /// The room for further dead letters, with the bytes of [`Quantity::on_disk`].
    pub(crate) fn dead_letter_room(&self) -> Quantity {
        let kept = self.usage.own_dead_letters().on_disk();
        let declared = self.dead_letters.limit().saturating_sub(kept);
        let budget = self.usage.room.map_or(Quantity::MAX, |it| it.dead_letters);
        declared.min(budget)
    }

    /// The room after a message has left the queue.
    pub(crate) fn without(mut self, size: u64) -> Self {
        let usage = &mut self.usage;
        usage.queue = usage.queue.saturating_sub(Quantity::one(size));
        if let Some(room) = &mut usage.room {
            let freed = Quantity::one(size).on_disk().bytes;
            room.queue.entries = room.queue.entries.saturating_add(1);
            room.queue.bytes = room.queue.bytes.saturating_add(freed);
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{OnDeadLettersFull, OnFull, Qos0Policy};

    const NONE: Quantity = messages(0);

    const fn messages(entries: u64) -> Quantity {
        Quantity { entries, bytes: 0 }
    }

    /// Bounds of ten messages, of which the store has `stored` and `first` are on their way.
    fn bounds(stored: u64, first: u64) -> StoreBounds<'static> {
        StoreBounds {
            queue: &QueueBounds {
                max_entries: 10,
                max_bytes: u64::MAX,
                on_full: OnFull::Backpressure,
                max_age: None,
                qos0: Qos0Policy::Keep,
                keep: crate::KeepPolicy::All,
            },
            dead_letters: &DeadLetterBounds {
                max_entries: 10,
                max_bytes: u64::MAX,
                on_full: OnDeadLettersFull::DiscardNewest,
            },
            usage: StoreUsage {
                queue: messages(stored),
                dead_letters: messages(stored),
                ..StoreUsage::default()
            },
            queued_first: messages(first),
            given_up_first: messages(first),
        }
    }

    #[test]
    fn i13_pending_messages_count_against_the_bounds() {
        for fits in [StoreBounds::fit_queue, StoreBounds::fit_dead_letters] {
            assert!(fits(&bounds(4, 3), messages(2), 1));
            assert!(!fits(&bounds(4, 3), messages(3), 1));
        }
        assert!(bounds(2, 2).leave_half(1) && !bounds(2, 3).leave_half(1));
    }

    #[test]
    fn i41_adopted_messages_do_not_count_against_the_bounds() {
        for fits in [StoreBounds::fit_queue, StoreBounds::fit_dead_letters] {
            let mut bounds = bounds(109, 0);
            bounds.usage.adopted = messages(100);
            assert!(fits(&bounds, NONE, 1));
            assert!(!fits(&bounds, messages(1), 1));
        }
    }

    #[test]
    fn i34_the_budget_of_the_store_counts_too_and_a_message_that_leaves_makes_room() {
        let mut full = bounds(2, 0);
        full.usage.room = Some(bridge_core::StoreRoom {
            queue: NONE,
            dead_letters: NONE,
        });
        assert!(!full.fit_queue(NONE, 5) && !full.fit_dead_letters(NONE, 5));
        assert!(full.without(5).fit_queue(NONE, 5) && !full.without(5).fit_queue(NONE, 6));
    }
}
