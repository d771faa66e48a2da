//! Blocks are the tables with messages. This module decides when to drop a block, and loads the
//! blocks of a queue that is opened or adopted.

use std::collections::HashMap;
use std::time::Duration;

use bridge_core::{BindingKey, Placement, Quantity, StoreError};

use super::slot::{BindingState, EntryMetadata};
use super::{
    BlockState, DROP_RETRY_DELAY, LARGE_BLOCK_BYTES, MAX_STRAGGLERS, PendingBatch, QueueState,
    RETRY_DELAY, STRAGGLER_AGE, signed,
};
use crate::database::{
    BlockIndex, BlockIndexEntry, DeadLetterTotals, KeptEntry, MovedEntry, SettledRange, block_of,
    numbers_of,
};

impl QueueState {
    // === blocks ===

    /// The blocks that get no more messages.
    pub(super) fn full_blocks(&self) -> impl Iterator<Item = (u64, &BlockState)> {
        let filling = self.active_block.as_ref().map(|filling| filling.block);
        let blocks = self.blocks.iter().map(|(id, block)| (*id, block));
        blocks.filter(move |(id, _)| Some(*id) != filling)
    }

    /// A full block that has had only a few entries left for some time.
    pub(super) fn block_to_compact(&self, now: Duration) -> Option<u64> {
        let mut full = self.full_blocks();
        let found = full.find(|(_, block)| {
            let since = now.saturating_sub(block.full_since);
            (1..=MAX_STRAGGLERS).contains(&block.entries) && since >= STRAGGLER_AGE
        });
        found.map(|(id, _)| id)
    }

    /// Whether the block that is being filled has nothing left, but takes space that is needed.
    pub(super) fn has_an_empty_block(&self) -> bool {
        let enough = if self.disk_is_full {
            1
        } else {
            LARGE_BLOCK_BYTES
        };
        let filling = self.active_block.as_ref();
        let filling = filling.filter(|filling| filling.bytes >= enough);
        let block = filling.and_then(|filling| self.blocks.get(&filling.block));
        block.is_some_and(|block| block.entries == 0)
    }

    /// Moves the last entries out of a full block, so that its table can be dropped. Otherwise one
    /// message of a slow destination would keep all the others of its block on disk.
    pub(super) fn compact_block(&self, now: Duration) -> PendingBatch {
        let mut draft = PendingBatch {
            only_compacts: true,
            ..PendingBatch::default()
        };
        let batch = &mut draft.batch;
        batch.number = self.batch + 1;
        let Some(block) = self.block_to_compact(now) else {
            return draft;
        };
        let numbers = numbers_of(block);
        for (binding, slot) in &self.slots {
            let rest = slot.queue.rows.iter_from(numbers.start);
            let rest = rest.take_while(|(number, _)| numbers.contains(number));
            let rest = rest.filter(|(_, row)| !row.kept);
            batch.moved.extend(rest.map(|(number, _)| MovedEntry {
                binding: binding.clone(),
                number,
                kept: false,
                to: Placement::Queue,
            }));
        }
        draft
    }

    pub(crate) fn dropped(&mut self, block: u64) {
        self.blocks.remove(&block);
        self.settled_since = None;
        // The settled ranges of a dropped block need not be written.
        for slot in self.slots.values_mut() {
            slot.settled.retain(|number| block_of(*number) != block);
        }
    }

    /// A block could not be dropped now. It does no harm to wait.
    pub(crate) fn drop_later(&mut self, now: Duration) {
        self.drop_not_before = now + DROP_RETRY_DELAY;
    }

    /// After a failure, the writer backs off, unless a caller waits for a write.
    pub(crate) fn back_off(&mut self, now: Duration) {
        self.not_before = now + RETRY_DELAY;
    }

    /// Whether the end only has to drop blocks.
    pub(super) fn leaves_nothing(&self) -> bool {
        let mut slots = self.slots.values();
        let noted = slots.all(|slot| slot.settled_kept.is_empty()) && !self.retained.has_unsaved();
        noted && self.blocks_if_empty().is_some()
    }

    /// All blocks, if nothing is left in any of them and nothing is kept.
    pub(crate) fn blocks_if_empty(&self) -> Option<Vec<u64>> {
        let empty = self.indexed_entries == 0
            // Entries of an adopted block may not be loaded yet.
            && self.blocks.values().all(|block| block.entries == 0);
        empty.then(|| self.blocks.keys().copied().collect())
    }

    // === opening and adopting ===

    /// Adds a block in which this many entries wait. [`Self::load`] adds the entries.
    pub(crate) fn add_block(&mut self, block: u64, entries: u64, now: Duration) {
        let full_since = now;
        self.blocks.insert(
            block,
            BlockState {
                entries,
                full_since,
            },
        );
    }

    /// Adds entries of a block.
    pub(crate) fn load(&mut self, entries: &[(&BindingKey, &BlockIndexEntry)]) {
        for (binding, message) in entries {
            let row = EntryMetadata {
                received: message.received,
                size: message.size,
                kept: false,
            };
            self.load_entry((*binding).clone(), message.number, row, false);
        }
    }

    /// Adds kept messages.
    pub(crate) fn load_kept(&mut self, kept: &[KeptEntry]) {
        for entry in kept {
            let row = EntryMetadata {
                received: entry.received,
                size: entry.size,
                kept: true,
            };
            self.load_entry(entry.binding.clone(), entry.number, row, entry.deferred);
        }
    }

    fn load_entry(&mut self, binding: BindingKey, number: u64, row: EntryMetadata, deferred: bool) {
        let slot = self.slots.entry(binding).or_default();
        let entries = if deferred {
            &mut slot.deferred
        } else {
            &mut slot.queue
        };
        self.indexed_entries += entries.insert(number, row);
        slot.carried_over += 1;
        if self.group.loads_adopted {
            slot.incoming += Quantity::one(row.size.into());
            self.group.adopted_entries += 1;
        }
    }

    /// Empties the index, because the database no longer has these queues for this owner. Waiting
    /// requests and the known retained messages stay.
    pub(crate) fn forget_queues(&mut self) {
        self.cancel_transfer(&StoreError::Closed);
        self.lost_blocks.clear();
        self.exchanges.unload();
        (self.indexed_entries, self.highest_adopted) = (0, 0);
        for slot in self.slots.values_mut() {
            for view in [&mut slot.queue, &mut slot.deferred] {
                let rows = std::mem::take(view).rows;
                slot.carried_over -= signed(rows.len() as u64);
                let blocks = rows.iter_from(0).map(|(number, _)| block_of(number));
                self.lost_blocks.extend(blocks);
            }
            slot.carried_over -= signed(std::mem::take(&mut slot.dead).own.entries);
            slot.dead_changes += 1;
            (slot.settled, slot.settled_kept) = Default::default();
        }
        self.blocks.clear();
        (self.active_block, self.unknown_retained, self.settled_since) = (None, None, None);
    }

    /// Continues after this batch.
    pub(crate) const fn begin_after(&mut self, batch: u64) {
        self.batch = batch;
    }

    /// Remembers how often this replica has changed the dead letters of each binding.
    pub(crate) fn dead_changes(&self) -> HashMap<BindingKey, u64> {
        let slots = self.slots.iter();
        slots
            .map(|(key, slot)| (key.clone(), slot.dead_changes))
            .collect()
    }

    /// Updates the numbers of dead letters, which other replicas change too. `before` has the
    /// changes of this replica before the numbers were read: a binding that has changed since keeps
    /// its number.
    pub(crate) fn set_dead_letter_totals(
        &mut self,
        totals: Vec<(BindingKey, DeadLetterTotals)>,
        before: &HashMap<BindingKey, u64>,
    ) {
        if self.moves_in_flight {
            return;
        }
        let mut totals: HashMap<_, _> = totals.into_iter().collect();
        for key in totals.keys() {
            if !self.slots.contains_key(key) {
                self.slots.insert(key.clone(), BindingState::default());
            }
        }
        for (key, slot) in &mut self.slots {
            let total = totals.remove(key).unwrap_or_default();
            if before.get(key).copied().unwrap_or_default() == slot.dead_changes {
                let change = signed(total.own.entries) - signed(slot.dead.own.entries);
                slot.carried_over += change;
                slot.dead = total;
                let made_here = total.own.saturating_sub(total.adopted);
                slot.adopted_dead_letters = slot.adopted_dead_letters.min(made_here);
            }
        }
    }
}

/// The entries of a block that still wait, in their order.
pub(crate) fn waiting_in(
    content: &BlockIndex,
) -> Box<dyn Iterator<Item = (&BindingKey, &BlockIndexEntry)> + Send + '_> {
    let mut done: HashMap<&BindingKey, Vec<(u64, u64)>> = HashMap::new();
    for SettledRange {
        binding,
        first,
        last,
    } in &content.done
    {
        done.entry(binding).or_default().push((*first, *last));
    }
    for ranges in done.values_mut() {
        ranges.sort_unstable();
        // A range may lie within an earlier one.
        let mut latest = 0;
        for (_, last) in ranges {
            latest = latest.max(*last);
            *last = latest;
        }
    }
    let is_done = move |binding: &BindingKey, number: u64| {
        let ranges = done.get(binding);
        ranges.is_some_and(|ranges| {
            let behind = ranges.partition_point(|(first, _)| *first <= number);
            let before = behind.checked_sub(1).and_then(|at| ranges.get(at));
            before.is_some_and(|(_, last)| *last >= number)
        })
    };
    let entries = content.messages.iter().flat_map(|message| {
        let bindings = content.bindings.get(message.bindings as usize);
        let bindings = bindings.into_iter().flatten();
        bindings.map(move |binding| (binding, message))
    });
    Box::new(entries.filter(move |(binding, message)| !is_done(binding, message.number)))
}
