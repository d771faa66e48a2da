//! The queue, the deferred messages and the dead-letter counts of one binding.

use std::collections::VecDeque;

use bridge_core::{BindingKey, Placement, Quantity, Seq, SeqMap, StoreUsage, Timestamp};

use crate::database::{DeadLetterTotals, SettledRange, block_of};
use crate::note::MemberShares;

/// An entry of the queue or a deferred message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct EntryMetadata {
    pub(super) received: Timestamp,
    pub(super) size: u32,
    /// Whether it is in the table of kept messages, and not in its block.
    pub(super) kept: bool,
}

#[derive(Debug, Default)]
pub(super) struct ViewEntries {
    pub(super) rows: SeqMap<EntryMetadata>,
    pub(super) bytes: u64,
}

impl ViewEntries {
    /// Returns by how many entries the view has grown.
    #[must_use]
    pub(super) fn insert(&mut self, number: u64, row: EntryMetadata) -> u64 {
        let before = self.rows.len();
        self.rows.insert(number, row);
        self.bytes += u64::from(row.size);
        (self.rows.len() - before) as u64
    }

    pub(super) fn remove(&mut self, number: u64) -> Option<EntryMetadata> {
        let row = self.rows.remove(number)?;
        self.bytes = self.bytes.saturating_sub(u64::from(row.size));
        Some(row)
    }

    pub(super) fn quantity(&self) -> Quantity {
        Quantity {
            entries: self.rows.len() as u64,
            bytes: self.bytes,
        }
    }
}

/// One binding.
#[derive(Debug, Default)]
pub(super) struct BindingState {
    pub(super) queue: ViewEntries,
    pub(super) deferred: ViewEntries,
    /// The dead letters of this owner, and how many there are in all replicas.
    pub(super) dead: DeadLetterTotals,
    /// How often this replica has changed the number of dead letters.
    pub(super) dead_changes: u64,
    /// Puts that are not durable yet, by view.
    pub(super) pending_puts: [Quantity; 3],
    /// When the messages of these puts for the queue were received, in order.
    pub(super) received: VecDeque<Timestamp>,
    /// How many times `resume` has allowed puts again after a failure.
    pub(super) epoch: u64,
    /// Puts of this epoch and all earlier ones fail.
    pub(super) failed: Option<u64>,
    /// How many messages have come from other owners or earlier runs, minus those that other
    /// replicas have taken.
    pub(super) carried_over: i64,
    /// Settled entries that are not written yet: in blocks, and kept ones.
    pub(super) settled: Vec<u64>,
    pub(super) settled_kept: Vec<u64>,
    /// How many of the waiting messages other members have received.
    pub(super) shares: MemberShares,
    /// How many of them have become dead letters here.
    pub(super) adopted_dead_letters: Quantity,
    /// The entries that a running adoption has loaded so far.
    pub(super) incoming: Quantity,
    /// The entries of a transfer that is not durable yet. They are in neither view.
    pub(super) outgoing: Quantity,
}

impl BindingState {
    pub(super) fn remove(&mut self, number: u64) -> Option<EntryMetadata> {
        self.queue
            .remove(number)
            .or_else(|| self.deferred.remove(number))
    }

    pub(super) fn find(&self, number: u64) -> Option<EntryMetadata> {
        let row = self.queue.rows.get(number);
        row.or_else(|| self.deferred.rows.get(number)).copied()
    }

    pub(super) fn dead_letters(&mut self, size: u64, come: bool) {
        let DeadLetterTotals { own, all, .. } = &mut self.dead;
        if come {
            (own.entries, own.bytes, *all) = (own.entries + 1, own.bytes + size, *all + 1);
        } else {
            own.entries = own.entries.saturating_sub(1);
            own.bytes = own.bytes.saturating_sub(size);
            *all = all.saturating_sub(1);
        }
        self.dead_changes += 1;
    }

    /// The durable messages that are still to be sent.
    pub(super) fn waiting(&self) -> Quantity {
        let mut waiting = self.outgoing;
        waiting += self.queue.quantity();
        waiting += self.deferred.quantity();
        waiting
    }

    /// Lowers the shares of the other members to what still waits. Returns by how much.
    pub(super) fn limit_shares(&mut self) -> Quantity {
        self.shares.limit_to(self.waiting())
    }

    /// The part of [`Self::waiting`] that other members have received.
    pub(super) fn adopted(&self) -> Quantity {
        let mut adopted = self.shares.total();
        adopted += self.incoming;
        // The shares outlast an index that is loaded again.
        adopted.min(self.waiting())
    }

    pub(super) fn usage(&self) -> StoreUsage {
        let head = self.queue.rows.first().map(|(_, row)| row.received);
        let mut usage = StoreUsage {
            queue: self.queue.quantity(),
            deferred: self.deferred.quantity(),
            dead_letters: self.dead.own,
            adopted: self.adopted(),
            adopted_dead_letters: self.dead.adopted,
            oldest: head.or_else(|| self.received.front().copied()),
            first: self.queue.rows.first().map(|(number, _)| Seq::new(number)),
            room: None,
        };
        let [queue, deferred, dead] = self.pending_puts;
        usage.adopted_dead_letters += self.adopted_dead_letters;
        usage.queue += self.outgoing;
        usage.queue += queue;
        usage.deferred += deferred;
        usage.dead_letters += dead;
        usage
    }

    pub(super) fn has_none_between(&self, first: u64, last: u64) -> bool {
        let mut left = self.queue.rows.iter_from(first);
        left.next().is_none_or(|(number, _)| number > last)
    }

    /// Puts numbers into as few ranges as possible. A range may contain numbers of other bindings,
    /// but no entry that is left here.
    pub(super) fn ranges(&self, binding: &BindingKey, mut numbers: Vec<u64>) -> Vec<SettledRange> {
        numbers.sort_unstable();
        let mut ranges: Vec<SettledRange> = Vec::new();
        for number in numbers {
            if let Some(last) = ranges.last_mut()
                && block_of(last.last) == block_of(number)
                && self.has_none_between(last.last, number)
            {
                last.last = number;
                continue;
            }
            ranges.push(SettledRange {
                binding: binding.clone(),
                first: number,
                last: number,
            });
        }
        ranges
    }
}

pub(super) const fn view_of(placement: &Placement) -> usize {
    match placement {
        Placement::Queue => 0,
        Placement::Deferred(_) => 1,
        Placement::DeadLetter(_) => 2,
    }
}
