//! How the disk space of the journal is divided. This module only calculates. For the design see
//! `docs/dev/design-storage.md#the-disk-budget`.
//!
//! ```text
//! ├─ reserve, open segments ─┼────────────────────── usable space ──────────────────────┤
//!                            ├─ guaranteed shares ─┼─── common pool ───┼─ not yet freed ─┤
//!                            0                    3/8                 3/4               1
//! ```

use bridge_core::{Quantity, StoreRoom, View};

use crate::index::SlotId;
use crate::options::JournalOptions;

/// A journal is split into at least this many segments, because it frees space one segment at a time.
const MIN_SEGMENTS: u64 = 64;
/// Smaller segments would be mostly headers.
const MIN_SEGMENT_BYTES: u64 = 256 << 10;

/// The bytes that all files of a journal may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JournalBudget(pub u64);

/// The bytes that each binding has on disk, and what it may add.
#[derive(Debug, Default)]
pub(crate) struct SpaceLedger {
    budget: Option<JournalBudget>,
    /// With more bytes than this, the volume itself would be nearly full.
    max_total: u64,
    accounts: Vec<SpaceAccount>,
    total: u64,
    /// The guaranteed share of one binding.
    share: u64,
    /// The parts of all guaranteed shares that are not used. No other binding gets them.
    unused_shares: u64,
}

/// A record that several bindings share counts for each of them.
#[derive(Debug, Clone, Copy, Default)]
struct SpaceAccount {
    queue: u64,
    deferred: u64,
    dead_letters: u64,
    /// False for a binding that is not in the configuration.
    has_share: bool,
}

// === impl JournalBudget ===

impl JournalBudget {
    /// The bytes for the messages of all bindings. The rest is room for compaction.
    pub fn for_messages(self) -> u64 {
        self.usable() / 4 * 3
    }

    /// The size for [`JournalOptions::reserve_bytes`]: room for the copy of one segment.
    pub fn reserve_bytes(self) -> u64 {
        self.segment_bytes().clamp(1 << 20, 8 << 20)
    }

    /// `options` with sizes that suit this budget.
    pub(crate) fn fit(self, options: JournalOptions) -> JournalOptions {
        let segment = self.segment_bytes();
        let batch = usize::try_from(segment).unwrap_or(usize::MAX);
        JournalOptions {
            segment_bytes: options.segment_bytes.min(segment),
            batch_bytes: options.batch_bytes.min(batch),
            slack_bytes: options.slack_bytes.min(self.usable() / 12),
            ..options
        }
    }

    /// A power of two, so that it seldom changes with the free space of the volume.
    fn segment_bytes(self) -> u64 {
        1 << (self.0 / MIN_SEGMENTS).max(MIN_SEGMENT_BYTES).ilog2()
    }

    /// The budget without the reserve, the segment that is written and the one that is copied.
    fn usable(self) -> u64 {
        let open = self.reserve_bytes() + 2 * self.segment_bytes();
        self.0.saturating_sub(open)
    }
}

// === impl SpaceLedger ===

impl SpaceLedger {
    pub(crate) const fn budget(&self) -> Option<JournalBudget> {
        self.budget
    }

    /// See [`crate::Journal::set_budget`].
    pub(crate) fn set_budget(&mut self, budget: JournalBudget, volume: u64, bindings: &[SlotId]) {
        self.budget = Some(budget);
        self.max_total = JournalBudget(volume).usable() / 16 * 15;
        for account in &mut self.accounts {
            account.has_share = false;
        }
        for slot in bindings {
            self.change(*slot, |account| account.has_share = true);
        }
        self.share = budget.for_messages() / 2 / bindings.len().max(1) as u64;
        let accounts = self.accounts.iter();
        self.unused_shares = accounts.map(|it| it.unused(self.share)).sum();
    }

    pub(crate) fn add(&mut self, slot: SlotId, view: View, bytes: u64) {
        self.change(slot, |account| *account.of(view) += bytes);
    }

    pub(crate) fn subtract(&mut self, slot: SlotId, view: View, bytes: u64) {
        self.change(slot, |account| {
            *account.of(view) = account.of(view).saturating_sub(bytes);
        });
    }

    fn change(&mut self, slot: SlotId, change: impl FnOnce(&mut SpaceAccount)) {
        if self.accounts.len() <= slot.number() {
            self.accounts
                .resize_with(slot.number() + 1, SpaceAccount::default);
        }
        let Some(account) = self.accounts.get_mut(slot.number()) else {
            return;
        };
        let before = *account;
        change(account);
        self.total = self.total + account.used() - before.used();
        self.unused_shares = (self.unused_shares + account.unused(self.share))
            .saturating_sub(before.unused(self.share));
    }

    /// What a binding may add; `None` without a budget.
    pub(crate) fn room(&self, slot: Option<SlotId>) -> Option<StoreRoom> {
        let budget = self.budget?;
        let account = slot.and_then(|slot| self.accounts.get(slot.number()));
        let account = account.copied().unwrap_or_default();
        let share = if account.has_share { self.share } else { 0 };
        let unused = account.unused(self.share);
        let taken = self.total + self.unused_shares - unused;
        let limit = budget.for_messages().saturating_sub(taken - account.used());
        // A binding gets its guaranteed share even if other bindings have taken more under an
        // earlier, larger budget.
        let guaranteed = unused.min(self.max_total.saturating_sub(self.total));
        // A full queue must not block dead letters, and full dead letters must not block the queue.
        // So together they may also use half of the room that is reserved for compaction.
        let headroom = (budget.usable() / 8 * 7).saturating_sub(taken);
        let queue = share.saturating_sub(account.queue).min(headroom);
        // Dead letters get half of the room of their binding, so they never hold up a source (I06).
        let dead_letters = (limit.max(share) / 2).saturating_sub(account.dead_letters);
        let quantity = |bytes: u64| Quantity {
            entries: u64::MAX,
            bytes,
        };
        Some(StoreRoom {
            queue: quantity(
                limit
                    .saturating_sub(account.used())
                    .max(queue)
                    .max(guaranteed),
            ),
            dead_letters: quantity(dead_letters.min(headroom.max(guaranteed))),
        })
    }

    /// How many bytes that are not needed may stay in segments of `segment_bytes`. A queue that is
    /// read in order has up to a segment of them, and copying would not help it.
    pub(crate) fn max_unneeded(&self, segment_bytes: u64) -> u64 {
        self.budget.map_or(u64::MAX, |budget| {
            let left = budget.usable().saturating_sub(self.total);
            left.min(budget.usable() / 6).max(2 * segment_bytes)
        })
    }
}

// === impl SpaceAccount ===

impl SpaceAccount {
    const fn of(&mut self, view: View) -> &mut u64 {
        match view {
            View::Queue => &mut self.queue,
            View::Deferred => &mut self.deferred,
            View::DeadLetters => &mut self.dead_letters,
        }
    }

    const fn used(&self) -> u64 {
        self.queue + self.deferred + self.dead_letters
    }

    const fn unused(&self, share: u64) -> u64 {
        if self.has_share {
            share.saturating_sub(self.used())
        } else {
            0
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUDGET: JournalBudget = JournalBudget(200 << 20);
    const SLOTS: [SlotId; 4] = [
        SlotId::new(0),
        SlotId::new(1),
        SlotId::new(2),
        SlotId::new(3),
    ];

    fn ledger(bindings: usize) -> SpaceLedger {
        let mut ledger = SpaceLedger::default();
        ledger.set_budget(BUDGET, BUDGET.0, &SLOTS[..bindings]);
        ledger
    }

    /// Fills the queue of a binding, and returns how much it has taken.
    fn fill(ledger: &mut SpaceLedger, binding: usize) -> u64 {
        let room = ledger.room(Some(SLOTS[binding])).unwrap().queue.bytes;
        ledger.add(SLOTS[binding], View::Queue, room);
        room
    }

    #[test]
    fn i34_the_first_binding_takes_what_is_free_and_the_others_keep_their_shares() {
        let (mut ledger, all) = (ledger(4), BUDGET.for_messages());
        let taken = [0, 1, 2, 3, 0].map(|binding| fill(&mut ledger, binding));
        assert_eq!(taken, [all - 3 * (all / 8), all / 8, all / 8, all / 8, 0]);
        ledger.subtract(SLOTS[0], View::Queue, 1_000);
        assert_eq!(fill(&mut ledger, 1), 1_000, "freed space is for all");
    }

    #[test]
    fn i34_a_queue_has_room_beside_dead_letters_or_a_removed_binding_that_fill_the_budget() {
        for (owner, view) in [
            (0, View::DeadLetters),
            (0, View::Deferred),
            (1, View::Queue),
        ] {
            let mut ledger = ledger(1);
            ledger.add(SLOTS[owner], view, BUDGET.for_messages());
            assert!(fill(&mut ledger, 0) > BUDGET.0 / 10, "{view:?}");
            assert_eq!(fill(&mut ledger, 0), 0);
            assert!(ledger.total < BUDGET.usable());
        }
    }

    #[test]
    fn i34_a_binding_has_its_share_beside_a_queue_that_exceeds_the_budget() {
        let share = BUDGET.for_messages() / 4;
        // A lowered limit on a large volume, and a volume that has little more than the queue.
        for (volume, expected) in [(10 * BUDGET.0, share..=share), (230 << 20, 1..=share / 2)] {
            let mut ledger = ledger(2);
            ledger.set_budget(BUDGET, volume, &SLOTS[..2]);
            ledger.add(SLOTS[0], View::Queue, BUDGET.0);
            let room = ledger.room(Some(SLOTS[1])).unwrap();
            assert!(
                (1..=share / 2).contains(&room.dead_letters.bytes),
                "{room:?}"
            );
            assert!(expected.contains(&fill(&mut ledger, 1)), "{room:?}");
            assert_eq!([0, 1].map(|binding| fill(&mut ledger, binding)), [0, 0]);
        }
    }

    #[test]
    fn i34_dead_letters_and_full_queues_together_leave_room_for_compaction() {
        let mut ledger = ledger(4);
        for (binding, slot) in SLOTS.into_iter().enumerate() {
            let room = ledger.room(Some(slot)).unwrap().dead_letters.bytes;
            ledger.add(slot, View::DeadLetters, room);
            assert!(room + fill(&mut ledger, binding) >= ledger.share);
        }
        assert!(ledger.total <= BUDGET.usable() / 8 * 7);
    }

    #[test]
    fn i06_dead_letters_get_half_of_the_room_of_their_binding_and_leave_the_rest_to_its_queue() {
        let all = fill(&mut ledger(2), 0);
        let mut ledger = ledger(2);
        let room = ledger.room(Some(SLOTS[0])).unwrap().dead_letters.bytes;
        assert_eq!(room, all / 2);
        ledger.add(SLOTS[0], View::DeadLetters, room);
        assert_eq!(ledger.room(Some(SLOTS[0])).unwrap().dead_letters.bytes, 0);
        assert_eq!(fill(&mut ledger, 0), all - room);
    }
}
