//! The state that results from all records of the journal: the three views of each binding, and
//! where each message is stored.
//!
//! This module does no I/O and has no clock. A record is applied when it is durable, and again in
//! the same way when the journal is opened. An entry only moves forward: queue, deferred, dead
//! letters, gone. So it does no harm to apply a record twice.

use std::collections::HashMap;
use std::sync::Arc;

use bridge_core::{
    BindingKey, DeadLetterInfo, DeadLetterSelector, Placement, Quantity, ReadFrom, Reason, Seq,
    SeqMap, Timestamp, View,
};

use crate::format::record::SeqRange;
use crate::index::dead_letters::{DeadLetterCause, DeadLetterIndex};
use crate::index::entry::{EntryLocation, FrameLocation, IndexEntry, QueuedEntry, RefusedEntry};
use crate::index::segments::SegmentTable;
use crate::index::space::SpaceLedger;

pub(crate) mod dead_letters;
pub(crate) mod effect;
pub(crate) mod entry;
pub(crate) mod segments;
pub(crate) mod space;

/// The number of a binding in the index. It is valid while the journal is open.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct SlotId(usize);

impl SlotId {
    pub(crate) const fn new(number: usize) -> Self {
        Self(number)
    }

    pub(crate) const fn number(self) -> usize {
        self.0
    }
}

/// The view that contains an entry. For a dead letter, also its reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EntryView {
    Queue,
    Deferred,
    /// With the size of its refusal details, or 0 if the size of the entry already includes it.
    DeadLetter(DeadLetterCause, u32),
}

impl EntryView {
    /// The view that results from the placement in a record.
    pub(crate) fn of(placement: &Placement) -> Self {
        match placement {
            Placement::Queue => Self::Queue,
            Placement::Deferred(_) => Self::Deferred,
            Placement::DeadLetter(info) => Self::given_up(info),
        }
    }

    pub(crate) fn given_up(info: &DeadLetterInfo) -> Self {
        Self::DeadLetter(info.into(), info.size().try_into().unwrap_or(u32::MAX))
    }

    pub(crate) const fn view(self) -> View {
        match self {
            Self::Queue => View::Queue,
            Self::Deferred => View::Deferred,
            Self::DeadLetter(..) => View::DeadLetters,
        }
    }

    /// The position in the order of views; an entry never moves to a lower one.
    const fn rank(self) -> u8 {
        match self {
            Self::Queue => 0,
            Self::Deferred => 1,
            Self::DeadLetter(..) => 2,
        }
    }
}

/// The state of one binding.
#[derive(Debug)]
struct BindingIndex {
    key: BindingKey,
    /// The key as it is written in records.
    name: Arc<str>,
    queue: SeqMap<QueuedEntry>,
    deferred: SeqMap<RefusedEntry>,
    dead: DeadLetterIndex,
    queue_bytes: u64,
    deferred_bytes: u64,
    dead_bytes: u64,
    /// The highest number of any entry so far.
    highest: u64,
}

/// The data of an entry that was removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RemovedEntry {
    location: FrameLocation,
    size: u32,
}

/// The views of all bindings, and the table of segments.
#[derive(Debug, Default)]
pub(crate) struct JournalIndex {
    slots: Vec<BindingIndex>,
    by_key: HashMap<BindingKey, SlotId>,
    by_name: HashMap<Arc<str>, SlotId>,
    pub(crate) segments: SegmentTable,
    pub(crate) space: SpaceLedger,
    /// The number of entries in all views of all bindings.
    entries: u64,
}

impl JournalIndex {
    /// The number of the binding. The first call assigns it.
    pub(crate) fn intern(&mut self, key: &BindingKey) -> SlotId {
        if let Some(slot) = self.by_key.get(key) {
            return *slot;
        }
        let id = SlotId(self.slots.len());
        let name: Arc<str> = key.to_string().into();
        self.by_key.insert(key.clone(), id);
        self.by_name.insert(name.clone(), id);
        self.slots.push(BindingIndex {
            key: key.clone(),
            name,
            queue: SeqMap::default(),
            deferred: SeqMap::default(),
            dead: DeadLetterIndex::default(),
            queue_bytes: 0,
            deferred_bytes: 0,
            dead_bytes: 0,
            highest: 0,
        });
        id
    }

    /// The number of the binding whose name in records is `name`.
    pub(crate) fn slot(&self, name: &str) -> Option<SlotId> {
        self.by_name.get(name).copied()
    }

    /// The number of the binding, if it has one.
    pub(crate) fn slot_of(&self, key: &BindingKey) -> Option<SlotId> {
        self.by_key.get(key).copied()
    }

    /// The name of the binding in records.
    pub(crate) fn name(&self, id: SlotId) -> Arc<str> {
        let slot = self.slots.get(id.0);
        slot.map_or_else(|| "".into(), |slot| slot.name.clone())
    }

    /// The key of the binding with this slot.
    pub(crate) fn key(&self, id: SlotId) -> Option<&BindingKey> {
        self.slots.get(id.0).map(|binding| &binding.key)
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = (SlotId, &BindingKey)> {
        let numbered = self.slots.iter().enumerate();
        numbered.map(|(number, slot)| (SlotId(number), &slot.key))
    }

    /// Places an entry. If the entry exists, as after a copy, it gets the new location. It moves to
    /// `entry_view` only if that is a move forward.
    pub(crate) fn place(
        &mut self,
        id: SlotId,
        entry: IndexEntry,
        entry_view: EntryView,
        info: FrameLocation,
    ) {
        let (entry_view, info, size) = match self.find_deferred_or_dead(id, entry.seq) {
            Some((old, held)) if old.rank() > entry_view.rank() => (old, held.info, held.size),
            _ => (entry_view, info, entry.size),
        };
        self.remove(id, entry.seq);
        self.insert(id, IndexEntry { size, ..entry }, entry_view, info);
    }

    /// Inserts an entry that is in no view.
    fn insert(
        &mut self,
        id: SlotId,
        entry: IndexEntry,
        entry_view: EntryView,
        info: FrameLocation,
    ) {
        let IndexEntry {
            seq,
            received,
            location,
            size,
        } = entry;
        self.segments.add_entry(location);
        self.space
            .add(id, entry_view.view(), frame_bytes(location, info));
        let Some(slot) = self.slots.get_mut(id.0) else {
            return;
        };
        self.entries += 1;
        slot.highest = slot.highest.max(seq);
        let bytes = u64::from(size);
        let held = RefusedEntry {
            location,
            info,
            size,
        };
        match entry_view {
            EntryView::Queue => {
                let queued = QueuedEntry {
                    received,
                    location,
                    size,
                };
                slot.queue.insert(seq, queued);
                slot.queue_bytes += bytes;
                return;
            }
            EntryView::Deferred => {
                slot.deferred.insert(seq, held);
                slot.deferred_bytes += bytes;
            }
            EntryView::DeadLetter(why, more) => {
                let size = size.saturating_add(more);
                slot.dead.insert(seq, RefusedEntry { size, ..held }, why);
                slot.dead_bytes += u64::from(size);
            }
        }
        if info != location {
            self.segments.add_info(info);
        }
    }

    /// Places a new entry, unless it is already known.
    pub(crate) fn place_new(&mut self, id: SlotId, entry: IndexEntry, entry_view: EntryView) {
        let Some(slot) = self.slots.get(id.0) else {
            return;
        };
        if entry.seq > slot.highest || self.find(id, entry.seq).is_none() {
            self.insert(id, entry, entry_view, entry.location);
        }
    }

    /// Removes an entry from the view that contains it.
    pub(crate) fn remove(&mut self, id: SlotId, seq: u64) -> Option<RemovedEntry> {
        let slot = self.slots.get_mut(id.0)?;
        if let Some(QueuedEntry { location, size, .. }) = slot.queue.remove(seq) {
            slot.queue_bytes -= u64::from(size);
            self.entries -= 1;
            self.segments.remove_entry(location);
            self.space.subtract(id, View::Queue, location.len.into());
            return Some(RemovedEntry { location, size });
        }
        let (held, view) = if let Some(held) = slot.deferred.remove(seq) {
            slot.deferred_bytes -= u64::from(held.size);
            (held, View::Deferred)
        } else {
            let (held, _) = slot.dead.remove(seq)?;
            slot.dead_bytes -= u64::from(held.size);
            (held, View::DeadLetters)
        };
        let RefusedEntry {
            location,
            info,
            size,
        } = held;
        self.entries -= 1;
        self.segments.remove_entry(location);
        self.space.subtract(id, view, frame_bytes(location, info));
        if info != location {
            self.segments.remove_info(info);
        }
        Some(RemovedEntry { location, size })
    }

    /// Removes all entries of `range`, whichever view contains them.
    pub(crate) fn remove_range(&mut self, id: SlotId, range: SeqRange) {
        if range.start == range.end {
            self.remove(id, range.start);
            return;
        }
        let Some(slot) = self.slots.get(id.0) else {
            return;
        };
        let within = |seq: &u64| *seq <= range.end;
        let queued = slot.queue.iter_from(range.start).map(|(seq, _)| seq);
        let mut seqs: Vec<u64> = queued.take_while(within).collect();
        let deferred = slot.deferred.iter_from(range.start).map(|(seq, _)| seq);
        seqs.extend(deferred.take_while(within));
        let dead = slot.dead.iter_from(DeadLetterSelector::ALL, range.start);
        seqs.extend(dead.map(|(seq, _)| seq).take_while(within));
        for seq in seqs {
            self.remove(id, seq);
        }
    }

    /// Moves an entry forward, or updates the refusal details of a deferred one. Returns `false` if
    /// this move is not possible from the current view.
    pub(crate) fn advance(
        &mut self,
        id: SlotId,
        seq: u64,
        entry_view: EntryView,
        info: FrameLocation,
    ) -> bool {
        let from = self.view_of(id, seq);
        let may = match entry_view {
            EntryView::Queue => false,
            EntryView::Deferred | EntryView::DeadLetter(..) => {
                matches!(from, Some(View::Queue | View::Deferred))
            }
        };
        if !may {
            return false;
        }
        let Some(RemovedEntry { location, size }) = self.remove(id, seq) else {
            return false;
        };
        let entry = IndexEntry {
            seq,
            // Only the queue needs this time, and no entry moves back into the queue.
            received: Timestamp::default(),
            location,
            size,
        };
        self.insert(id, entry, entry_view, info);
        true
    }

    /// Updates the location of the refusal details of an entry.
    pub(crate) fn move_info(&mut self, id: SlotId, seq: u64, info: FrameLocation) {
        let Some((entry_view, held)) = self.find_deferred_or_dead(id, seq) else {
            return;
        };
        let Some(slot) = self.slots.get_mut(id.0) else {
            return;
        };
        let old = held.info;
        let own = held.location;
        let held = RefusedEntry { info, ..held };
        match entry_view {
            EntryView::DeadLetter(why, _) => {
                slot.dead.remove(seq);
                slot.dead.insert(seq, held, why);
            }
            _ => slot.deferred.insert(seq, held),
        }
        let view = entry_view.view();
        self.space.subtract(id, view, frame_bytes(own, old));
        self.space.add(id, view, frame_bytes(own, info));
        if old != own {
            self.segments.remove_info(old);
        }
        if info != own {
            self.segments.add_info(info);
        }
    }

    pub(crate) fn view_of(&self, id: SlotId, seq: u64) -> Option<View> {
        let slot = self.slots.get(id.0)?;
        if slot.queue.get(seq).is_some() {
            Some(View::Queue)
        } else if slot.deferred.get(seq).is_some() {
            Some(View::Deferred)
        } else {
            slot.dead.get(seq).map(|_| View::DeadLetters)
        }
    }

    /// Finds an entry in any view, with the location of its refusal details.
    pub(crate) fn find(
        &self,
        id: SlotId,
        seq: u64,
    ) -> Option<(View, EntryLocation, Option<FrameLocation>)> {
        let slot = self.slots.get(id.0)?;
        let entry_location = |location| EntryLocation { seq, location };
        if let Some(queued) = slot.queue.get(seq) {
            return Some((View::Queue, entry_location(queued.location), None));
        }
        let (entry_view, held) = self.find_deferred_or_dead(id, seq)?;
        let view = entry_view.view();
        Some((view, entry_location(held.location), Some(held.info)))
    }

    /// Finds an entry that is deferred or a dead letter.
    fn find_deferred_or_dead(&self, id: SlotId, seq: u64) -> Option<(EntryView, RefusedEntry)> {
        let slot = self.slots.get(id.0)?;
        if let Some(held) = slot.deferred.get(seq) {
            return Some((EntryView::Deferred, *held));
        }
        let (held, why) = slot.dead.get(seq)?;
        Some((EntryView::DeadLetter(why, 0), held))
    }

    /// How many dead letters match `which`.
    pub(crate) fn count_dead_letters(&self, id: SlotId, which: &DeadLetterSelector) -> u64 {
        let slot = self.slots.get(id.0);
        slot.map_or(0, |slot| slot.dead.count(which))
    }

    pub(crate) fn dead_letter_reasons(&self, id: SlotId) -> Vec<(Reason, u64)> {
        let slot = self.slots.get(id.0);
        slot.map_or_else(Vec::new, |slot| slot.dead.reasons())
    }

    /// The size of a dead letter with its refusal details; 0 if there is no such dead letter.
    pub(crate) fn size_of_dead_letter(&self, id: SlotId, seq: u64) -> u64 {
        let slot = self.slots.get(id.0);
        let held = slot.and_then(|slot| slot.dead.get(seq));
        held.map_or(0, |(held, _)| u64::from(held.size))
    }

    /// The entries of one view, beginning with the number `from`: at most `count`, and at most
    /// `bytes` in total. The first entry is returned whatever its size.
    pub(crate) fn page(
        &self,
        id: SlotId,
        view: View,
        from: u64,
        count: usize,
        bytes: u64,
    ) -> Vec<(EntryLocation, Option<FrameLocation>)> {
        let Some(slot) = self.slots.get(id.0) else {
            return Vec::new();
        };
        let mut page = IndexPage::new(count, bytes);
        match view {
            View::Queue => page.fill(slot.queue.iter_from(from).map(queued_row)),
            View::Deferred => page.fill(slot.deferred.iter_from(from).map(held_row)),
            View::DeadLetters => {
                page.fill(
                    slot.dead
                        .iter_from(DeadLetterSelector::ALL, from)
                        .map(held_row),
                );
            }
        }
        page.rows
    }

    /// The dead letters that match `which`, in ascending order: either after a number, or the last
    /// ones before a number. The limits are those of [`Self::page`].
    pub(crate) fn dead_letters(
        &self,
        id: SlotId,
        which: DeadLetterSelector,
        from: ReadFrom,
        count: usize,
        bytes: u64,
    ) -> Vec<(EntryLocation, Option<FrameLocation>)> {
        let Some(slot) = self.slots.get(id.0) else {
            return Vec::new();
        };
        let mut page = IndexPage::new(count, bytes);
        match from {
            ReadFrom::After(seq) => {
                let rows = slot.dead.iter_from(which, seq_after(seq));
                page.fill(rows.map(held_row));
            }
            ReadFrom::Before(seq) => {
                let before = seq.map_or(u64::MAX, Seq::get);
                page.fill(slot.dead.iter_back(which, before).map(held_row));
                page.rows.reverse();
            }
        }
        page.rows
    }

    /// The oldest entry of the queue, with its number.
    pub(crate) fn head(&self, id: SlotId) -> Option<(u64, QueuedEntry)> {
        self.slots.get(id.0)?.queue.first()
    }

    /// All entries of the queue.
    pub(crate) fn queued(&self, id: SlotId) -> impl Iterator<Item = QueuedEntry> {
        let slot = self.slots.get(id.0).into_iter();
        slot.flat_map(|slot| slot.queue.iter_from(0).map(|(_, queued)| queued))
    }

    /// The number of durable entries of all bindings.
    pub(crate) const fn entries(&self) -> u64 {
        self.entries
    }

    /// Whether any binding has a durable entry.
    pub(crate) const fn has_entries(&self) -> bool {
        self.entries > 0
    }

    /// The durable entries and bytes of each view: queue, deferred, dead letters.
    pub(crate) fn quantities(&self, id: SlotId) -> [Quantity; 3] {
        self.slots.get(id.0).map_or_else(Default::default, |slot| {
            let quantity = |entries: usize, bytes| Quantity {
                entries: entries as u64,
                bytes,
            };
            [
                quantity(slot.queue.len(), slot.queue_bytes),
                quantity(slot.deferred.len(), slot.deferred_bytes),
                quantity(slot.dead.len(), slot.dead_bytes),
            ]
        })
    }
}

/// The bytes on disk of a message and its refusal details, which may be in the same frame.
fn frame_bytes(message: FrameLocation, info: FrameLocation) -> u64 {
    u64::from(message.len) + if info == message { 0 } else { info.len.into() }
}

/// An entry, the location of its refusal details, and its size.
type IndexRow = (EntryLocation, Option<FrameLocation>, u32);

fn queued_row((seq, queued): (u64, QueuedEntry)) -> IndexRow {
    let location = queued.location;
    (EntryLocation { seq, location }, None, queued.size)
}

fn held_row((seq, held): (u64, RefusedEntry)) -> IndexRow {
    let location = held.location;
    (EntryLocation { seq, location }, Some(held.info), held.size)
}

/// A page of entries that are read together.
struct IndexPage {
    count: usize,
    /// How many more bytes fit into the page.
    room: u64,
    rows: Vec<(EntryLocation, Option<FrameLocation>)>,
}

impl IndexPage {
    const fn new(count: usize, bytes: u64) -> Self {
        Self {
            count,
            room: bytes,
            rows: Vec::new(),
        }
    }

    /// Adds rows while they fit. The first row is always added.
    fn fill(&mut self, rows: impl Iterator<Item = IndexRow>) {
        for (entry_location, info, size) in rows {
            let size = u64::from(size);
            let fits = self.rows.len() < self.count && size <= self.room;
            if !fits && !self.rows.is_empty() {
                return;
            }
            self.room = self.room.saturating_sub(size);
            self.rows.push((entry_location, info));
        }
    }
}

/// The number after `seq`, or 0 without one.
pub(crate) fn seq_after(seq: Option<Seq>) -> u64 {
    seq.map_or(0, |seq| seq.get().saturating_add(1))
}
