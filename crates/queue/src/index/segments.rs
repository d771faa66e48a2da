//! The table of segments: how much of each segment is still needed, and which segments depend on
//! each other.
//!
//! A record that removes an entry (a settle or a delete) is needed while any segment may still
//! contain this entry. Without the record, the entry would come back at the next start. Such a
//! segment is a *target* of the segment with the record, and has to be deleted first.

use std::collections::BTreeSet;

use crate::format::record::SeqRange;
use crate::format::segment::{FRAMES_AT, Salt};
use crate::index::entry::FrameLocation;

/// What the index knows about one segment.
#[derive(Debug, Clone)]
pub(crate) struct SegmentState {
    pub(crate) id: u32,
    pub(crate) first_seq: u64,
    pub(crate) salt: Salt,
    /// The number of the last frame, if nothing more is written to this segment.
    last_seq: Option<u64>,
    /// The length of the header and all frames.
    pub(crate) bytes: u64,
    /// The number of entries whose message is in this segment.
    entries: u32,
    /// The length of the frames with these messages. A frame counts once for each entry.
    needed_bytes: u64,
    /// The number of deferred messages and dead letters whose refusal details are in a separate
    /// frame of this segment.
    infos: u32,
    /// Segments that may contain entries which records in this segment remove.
    targets: BTreeSet<u32>,
    /// The length of such records that compaction has copied here. Another copy would free nothing.
    copied_tombstones: u64,
    /// The range of entries that were copied into this segment.
    copies: Option<SeqRange>,
}

impl SegmentState {
    /// About how many bytes are still needed.
    pub(crate) fn needed_bytes(&self) -> u64 {
        self.needed_bytes.min(self.bytes)
    }

    /// About how many bytes a copy of this segment would write.
    fn copy_bytes(&self) -> u64 {
        self.needed_bytes() + self.copied_tombstones * u64::from(!self.targets.is_empty())
    }

    /// The bytes that copying may free; the header is not one of them.
    fn frame_bytes(&self) -> u64 {
        self.bytes.saturating_sub(FRAMES_AT as u64)
    }

    /// The numbers of its frames, for the list of segments.
    pub(crate) fn numbers(&self) -> std::ops::Range<u64> {
        let end = self
            .last_seq
            .map_or(u64::MAX, |last| last.saturating_add(1));
        self.first_seq..end
    }

    fn is_dead(&self) -> bool {
        self.entries == 0 && self.infos == 0 && self.targets.is_empty()
    }

    fn may_hold(&self, range: SeqRange) -> bool {
        let home = SeqRange {
            start: self.first_seq,
            end: self.last_seq.unwrap_or(u64::MAX),
        };
        let meets = |other: SeqRange| other.start <= range.end && range.start <= other.end;
        meets(home) || self.copies.is_some_and(meets)
    }
}

/// The totals of several segments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
struct SegmentTotals {
    /// The number of segments that are not needed any more.
    dead: usize,
    frame_bytes: u64,
    needed_bytes: u64,
}

impl SegmentTotals {
    fn add(&mut self, segment: &SegmentState) {
        self.dead += usize::from(segment.is_dead());
        self.frame_bytes += segment.frame_bytes();
        self.needed_bytes += segment.needed_bytes();
    }

    fn subtract(&mut self, segment: &SegmentState) {
        self.dead -= usize::from(segment.is_dead());
        self.frame_bytes -= segment.frame_bytes();
        self.needed_bytes -= segment.needed_bytes();
    }
}

/// All segments in order.
#[derive(Debug, Default)]
pub(crate) struct SegmentTable {
    all: Vec<SegmentState>,
    /// The totals of all segments except the last. They are kept up to date, because they are
    /// needed after each batch and there may be thousands of segments.
    closed: SegmentTotals,
    next_id: u32,
    /// The few segments that contain copies. All others contain only their own numbers.
    with_copies: BTreeSet<u32>,
}

impl SegmentTable {
    /// Adds a segment at the end. Nothing more is written to the older ones.
    pub(crate) fn add(&mut self, first_seq: u64, salt: Salt, bytes: u64) -> u32 {
        self.seal(first_seq);
        if let Some(last) = self.all.last() {
            self.closed.add(last);
        }
        let id = self.next_id;
        self.next_id += 1;
        self.all.push(SegmentState {
            id,
            first_seq,
            salt,
            last_seq: None,
            bytes,
            entries: 0,
            needed_bytes: 0,
            infos: 0,
            targets: BTreeSet::new(),
            copied_tombstones: 0,
            copies: None,
        });
        id
    }

    /// Records that the last segment ends before the number `next_seq`, unless an earlier end is
    /// known.
    pub(crate) fn seal(&mut self, next_seq: u64) {
        if let Some(last) = self.all.last_mut() {
            last.last_seq
                .get_or_insert_with(|| next_seq.saturating_sub(1));
        }
    }

    pub(crate) fn get(&self, id: u32) -> Option<&SegmentState> {
        let at = self.all.binary_search_by_key(&id, |other| other.id).ok()?;
        self.all.get(at)
    }

    /// Changes a segment, and returns the result of `change`.
    fn change<T>(&mut self, id: u32, change: impl FnOnce(&mut SegmentState) -> T) -> Option<T> {
        let at = self.all.binary_search_by_key(&id, |other| other.id).ok()?;
        let is_closed = at + 1 < self.all.len();
        let segment = self.all.get_mut(at)?;
        if !is_closed {
            return Some(change(segment));
        }
        self.closed.subtract(segment);
        let result = change(segment);
        self.closed.add(segment);
        Some(result)
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = &SegmentState> {
        self.all.iter()
    }

    pub(crate) fn last(&self) -> Option<&SegmentState> {
        self.all.last()
    }

    pub(crate) fn remove(&mut self, id: u32) {
        self.all.retain(|segment| segment.id != id);
        self.with_copies.remove(&id);
        for segment in &mut self.all {
            segment.targets.remove(&id);
        }
        self.closed = self.sum_closed();
    }

    fn closed(&self) -> &[SegmentState] {
        self.all.split_last().map_or(&[], |(_, closed)| closed)
    }

    fn sum_closed(&self) -> SegmentTotals {
        let mut sum = SegmentTotals::default();
        for segment in self.closed() {
            sum.add(segment);
        }
        sum
    }

    pub(crate) fn grow(&mut self, id: u32, bytes: u64) {
        self.change(id, |segment| segment.bytes = bytes);
    }

    pub(crate) fn add_entry(&mut self, location: FrameLocation) {
        self.change(location.segment, |segment| {
            segment.entries += 1;
            segment.needed_bytes += u64::from(location.len);
        });
    }

    pub(crate) fn remove_entry(&mut self, location: FrameLocation) {
        self.change(location.segment, |segment| {
            segment.entries = segment.entries.saturating_sub(1);
            segment.needed_bytes = segment.needed_bytes.saturating_sub(u64::from(location.len));
        });
    }

    /// Records that refusal details are stored in a separate frame at `location`.
    pub(crate) fn add_info(&mut self, location: FrameLocation) {
        self.change(location.segment, |segment| {
            segment.infos += 1;
            segment.needed_bytes += u64::from(location.len);
        });
    }

    pub(crate) fn remove_info(&mut self, location: FrameLocation) {
        self.change(location.segment, |segment| {
            segment.infos = segment.infos.saturating_sub(1);
            segment.needed_bytes = segment.needed_bytes.saturating_sub(u64::from(location.len));
        });
    }

    /// Records that a record in the segment `id` removes the entries of `range`.
    pub(crate) fn add_tombstone(&mut self, id: u32, range: SeqRange) {
        let holders: Vec<u32> = self.segments_containing(range, id).collect();
        self.change(id, |segment| segment.targets.extend(holders));
    }

    /// Records that compaction has copied `bytes` of records that remove entries to the segment `id`.
    pub(crate) fn add_copied_tombstones(&mut self, id: u32, bytes: u64) {
        self.change(id, |segment| segment.copied_tombstones += bytes);
    }

    /// Records that the entry `seq` was copied from the segment `old` to `id`. `old` has to be
    /// deleted first: while it exists, the copy is needed to override it.
    pub(crate) fn add_copy(&mut self, id: u32, seq: u64, old: Option<u32>) {
        let there = self.change(id, |segment| {
            let range = segment.copies.get_or_insert(SeqRange {
                start: seq,
                end: seq,
            });
            range.start = range.start.min(seq);
            range.end = range.end.max(seq);
            segment.targets.extend(old.filter(|old| *old != id));
        });
        if there.is_some() {
            self.with_copies.insert(id);
        }
    }

    /// The segments older than `before` that may contain an entry of `range`. If a record in `before`
    /// has removed the entry, no newer segment has it: only entries that are still there are copied.
    pub(crate) fn segments_containing(
        &self,
        range: SeqRange,
        before: u32,
    ) -> impl Iterator<Item = u32> {
        let first = self
            .all
            .partition_point(|segment| segment.last_seq.is_some_and(|last| last < range.start));
        let homes = self
            .all
            .iter()
            .skip(first)
            .take_while(move |segment| segment.first_seq <= range.end);
        let copies = self.with_copies.iter().filter_map(|id| self.get(*id));
        homes
            .chain(copies)
            .filter(move |segment| segment.id < before && segment.may_hold(range))
            .map(|segment| segment.id)
    }

    /// How many segments are not needed any more.
    pub(crate) const fn count_dead(&self) -> u64 {
        self.closed.dead as u64
    }

    /// The number and the first record of each segment that is not needed any more.
    pub(crate) fn dead(&self) -> Vec<(u32, u64)> {
        if self.count_dead() == 0 {
            return Vec::new();
        }
        // The last segment is always needed.
        self.closed()
            .iter()
            .filter(|segment| segment.is_dead())
            .map(|segment| (segment.id, segment.first_seq))
            .collect()
    }

    /// Whether the last segment is not needed any more, and deleting it would free more space than
    /// its successor takes. The successor has a header and a list of all segments with two numbers
    /// each.
    pub(crate) fn last_is_mostly_dead(&self) -> bool {
        let follower = (FRAMES_AT + 16 * self.all.len()) as u64;
        self.last()
            .is_some_and(|last| last.is_dead() && last.frame_bytes() > follower)
    }

    /// The bytes of the closed segments that are not needed.
    pub(crate) const fn unneeded_bytes(&self) -> u64 {
        let closed = self.closed;
        closed.frame_bytes.saturating_sub(closed.needed_bytes)
    }

    /// The segment to copy forward first. Returns one if more bytes are unneeded than needed, and
    /// more than `slack`; then copying never writes more than it frees. If more than `most` bytes are
    /// unneeded, it may write seven times as much.
    pub(crate) fn compaction_candidate(
        &self,
        slack: u64,
        most: u64,
        but: impl Fn(u32) -> bool,
    ) -> Option<&SegmentState> {
        let eighths = match self.unneeded_bytes() {
            unneeded if unneeded > most => 7,
            unneeded if unneeded > self.closed.needed_bytes.max(slack) => 4,
            _ => return None,
        };
        let candidates = self.closed().iter().filter(|segment| !but(segment.id));
        // Among equal segments, take the oldest: other segments may have to wait for it.
        let ratio =
            |segment: &&SegmentState| segment.copy_bytes() * 1000 / segment.frame_bytes().max(1);
        candidates
            .min_by_key(ratio)
            .filter(|segment| segment.copy_bytes() * 8 <= segment.frame_bytes() * eighths)
    }

    /// After a copy: if no entry of the segment is left, the segment is not needed any more.
    /// Returns whether this is so.
    pub(crate) fn copied(&mut self, id: u32) -> bool {
        let copied = self.change(id, |segment| {
            let copied = segment.entries == 0 && segment.infos == 0;
            if copied {
                segment.targets.clear();
            }
            copied
        });
        copied.unwrap_or(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_dead(table: &SegmentTable, id: u32) -> bool {
        table.dead().iter().any(|(dead, _)| *dead == id)
    }

    fn salt() -> Salt {
        Salt::new([1; 16])
    }

    const fn one(seq: u64) -> SeqRange {
        SeqRange {
            start: seq,
            end: seq,
        }
    }

    const fn at(segment: u32) -> FrameLocation {
        FrameLocation {
            segment,
            offset: 0,
            len: 10,
        }
    }

    #[test]
    fn a_segment_that_ends_an_entry_outlives_the_one_that_holds_it() {
        let mut table = SegmentTable::default();
        let a = table.add(1, salt(), 100);
        table.add_entry(at(a));
        table.add_entry(at(a));
        let b = table.add(10, salt(), 100);
        table.remove_entry(at(a));
        table.add_tombstone(b, one(3));
        let _active = table.add(20, salt(), 100);
        assert!(!is_dead(&table, a), "one entry is left in it");
        assert!(
            !is_dead(&table, b),
            "without it the settled entry would come back"
        );
        table.remove_entry(at(a));
        assert!(is_dead(&table, a));
        table.remove(a);
        assert!(is_dead(&table, b));
    }

    #[test]
    fn an_entry_may_be_in_the_segment_that_it_was_copied_to() {
        let mut table = SegmentTable::default();
        let a = table.add(1, salt(), 100);
        let b = table.add(10, salt(), 100);
        table.add_copy(b, 3, Some(a));
        assert_eq!(
            table.segments_containing(one(3), 99).collect::<Vec<_>>(),
            [a, b]
        );
        let c = table.add(20, salt(), 100);
        assert_eq!(
            table.segments_containing(one(25), 99).collect::<Vec<_>>(),
            [c]
        );
        assert!(!is_dead(&table, b), "the old segment must be deleted first");
        table.remove(a);
        assert!(is_dead(&table, b));
    }

    #[test]
    fn a_removal_is_not_needed_for_the_copies_in_a_newer_segment() {
        let mut table = SegmentTable::default();
        let (old, new) = (table.add(10, salt(), 100), table.add(20, salt(), 100));
        table.add_copy(new, 1, Some(old));
        table.add_copy(new, 5, Some(old));
        // Otherwise compaction would copy the removal from segment to segment without end.
        assert_eq!(table.segments_containing(one(3), old).count(), 0);
    }

    #[test]
    fn the_totals_of_closed_segments_stay_up_to_date() {
        let mut table = SegmentTable::default();
        let mut random = crate::testing::sim::SimRng::new(11);
        for step in 1..4_000_u64 {
            let id = u32::try_from(random.below(1 + u64::from(table.next_id))).unwrap();
            match random.below(24) {
                0 => drop(table.add(10 * step, salt(), 9_000)),
                1 if table.all.len() > 4 => table.remove(id),
                2 => drop(table.copied(id)),
                3 => table.add_copy(id, random.below(10 * step), None),
                4 => table.grow(id, 9_000 + random.below(300)),
                5..8 => table.add_tombstone(id, one(random.below(10 * step))),
                8..12 => table.add_info(at(id)),
                12..16 => table.remove_info(at(id)),
                16..20 => table.add_entry(at(id)),
                _ => table.remove_entry(at(id)),
            }
            assert_eq!(table.closed, table.sum_closed(), "step {step}");
            assert_eq!(table.count_dead(), table.dead().len() as u64);
        }
    }
}
