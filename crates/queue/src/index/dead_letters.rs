//! The dead letters of one binding in memory, 32 bytes each. They are grouped by reason and time,
//! so that a search by reason and time does not need the disk.
//!
//! A *bucket* contains the dead letters of one reason and one period of 2³² ms (49.7 days), in the
//! order of their numbers. So the reason and the high half of the time are stored once per bucket.
//! To make room for the low half, two lengths are stored in 16 bits each: the length of the
//! separate record with the refusal details, and the overhead of the frames. Dead letters whose
//! lengths do not fit, or that would need too many buckets, take 44 bytes.

use std::collections::BTreeMap;

use bridge_core::{DeadLetterInfo, DeadLetterSelector, Reason, SeqMap, Timestamp};

use crate::index::entry::{FrameLocation, RefusedEntry};

/// The maximum number of buckets. A read has to look at each of them.
const MAX_BUCKETS: usize = 256;

/// Why and when a message became a dead letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DeadLetterCause {
    reason: Reason,
    at: Timestamp,
}

impl From<&DeadLetterInfo> for DeadLetterCause {
    fn from(info: &DeadLetterInfo) -> Self {
        Self {
            reason: info.reason,
            at: info.last_refusal,
        }
    }
}

/// What all dead letters in a bucket have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct BucketKey {
    reason: Reason,
    /// The high half of the time.
    period: u32,
}

impl BucketKey {
    /// The bucket for this reason and time, and the low half of the time.
    fn of(why: DeadLetterCause) -> (Self, u32) {
        let millis = why.at.as_millis();
        let period = u32::try_from(millis >> 32).unwrap_or(u32::MAX);
        let low = u32::try_from(millis & u64::from(u32::MAX)).unwrap_or(u32::MAX);
        let reason = why.reason;
        (Self { reason, period }, low)
    }

    fn instant(self, low: u32) -> Timestamp {
        Timestamp::from_millis(u64::from(self.period) << 32 | u64::from(low))
    }

    fn why(self, low: u32) -> DeadLetterCause {
        DeadLetterCause {
            reason: self.reason,
            at: self.instant(low),
        }
    }
}

/// A dead letter in a bucket.
#[derive(Debug, Clone, Copy)]
struct DeadLetterIndexEntry {
    location: FrameLocation,
    /// The location of its refusal details.
    info_segment: u32,
    info_offset: u32,
    /// The length of the frame with the refusal details, or 0 if it is the frame of the message.
    info_len: u16,
    /// The length of both frames minus the size of the entry.
    overhead: u16,
    /// The low half of the time at which the message became a dead letter.
    low: u32,
}

impl DeadLetterIndexEntry {
    /// Returns `None` if a length does not fit into its field.
    fn pack(held: RefusedEntry, low: u32) -> Option<Self> {
        let RefusedEntry {
            location,
            info,
            size,
        } = held;
        let info_len = if info == location { 0 } else { info.len };
        Some(Self {
            location,
            info_segment: info.segment,
            info_offset: info.offset,
            info_len: info_len.try_into().ok()?,
            overhead: (location.len.checked_add(info_len)?)
                .checked_sub(size)?
                .try_into()
                .ok()?,
            low,
        })
    }

    fn unpack(self) -> RefusedEntry {
        let location = self.location;
        let here = (self.info_segment, self.info_offset) == (location.segment, location.offset);
        let apart = FrameLocation {
            segment: self.info_segment,
            offset: self.info_offset,
            len: u32::from(self.info_len),
        };
        RefusedEntry {
            location,
            info: if here { location } else { apart },
            size: location.len + u32::from(self.info_len) - u32::from(self.overhead),
        }
    }
}

/// A dead letter that is in no bucket.
#[derive(Debug, Clone, Copy)]
struct OverflowEntry {
    held: RefusedEntry,
    label: BucketKey,
    low: u32,
}

impl OverflowEntry {
    fn unpack(self) -> (RefusedEntry, DeadLetterCause) {
        (self.held, self.label.why(self.low))
    }
}

/// The dead letters of one binding.
#[derive(Debug, Default)]
pub(crate) struct DeadLetterIndex {
    /// No bucket is empty.
    buckets: BTreeMap<BucketKey, SeqMap<DeadLetterIndexEntry>>,
    overflow: SeqMap<OverflowEntry>,
    len: usize,
}

impl DeadLetterIndex {
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    /// Inserts a dead letter. Its number must not be in use.
    pub(crate) fn insert(&mut self, seq: u64, held: RefusedEntry, why: DeadLetterCause) {
        let (label, low) = BucketKey::of(why);
        let room = self.buckets.len() < MAX_BUCKETS || self.buckets.contains_key(&label);
        self.len += 1;
        match DeadLetterIndexEntry::pack(held, low).filter(|_| room) {
            Some(row) => self.buckets.entry(label).or_default().insert(seq, row),
            None => self
                .overflow
                .insert(seq, OverflowEntry { held, label, low }),
        }
    }

    pub(crate) fn get(&self, seq: u64) -> Option<(RefusedEntry, DeadLetterCause)> {
        let mut buckets = self.buckets.iter();
        let found = buckets.find_map(|(label, run)| {
            let row = run.get(seq)?;
            Some((row.unpack(), label.why(row.low)))
        });
        found.or_else(|| Some(self.overflow.get(seq)?.unpack()))
    }

    pub(crate) fn remove(&mut self, seq: u64) -> Option<(RefusedEntry, DeadLetterCause)> {
        let mut buckets = self.buckets.iter_mut();
        let found = buckets.find_map(|(label, run)| {
            let row = run.remove(seq)?;
            Some((*label, run.len(), row))
        });
        let removed = match found {
            None => self.overflow.remove(seq)?.unpack(),
            Some((label, left, row)) => {
                if left == 0 {
                    self.buckets.remove(&label);
                }
                (row.unpack(), label.why(row.low))
            }
        };
        self.len -= 1;
        Some(removed)
    }

    /// How many dead letters have each reason.
    pub(crate) fn reasons(&self) -> Vec<(Reason, u64)> {
        let mut counts = BTreeMap::<_, u64>::new();
        let packed = self
            .buckets
            .iter()
            .map(|(label, run)| (label.reason, run.len()));
        let overflow = self
            .overflow
            .iter_from(0)
            .map(|(_, it)| (it.label.reason, 1));
        for (reason, count) in packed.chain(overflow) {
            *counts.entry(reason).or_default() += count as u64;
        }
        counts.into_iter().collect()
    }

    /// How many dead letters match `which`.
    pub(crate) fn count(&self, which: &DeadLetterSelector) -> u64 {
        let packed = self.matching_buckets(which).map(|(label, run)| {
            if matches_whole_bucket(label, which) {
                return run.len();
            }
            let rows = run.iter_from(0);
            let taken = rows.filter(|(_, row)| which.matches_time(label.instant(row.low)));
            taken.count()
        });
        let overflow = self.overflow.iter_from(0);
        let overflow = overflow.filter(|(_, other)| takes(which, other.unpack().1));
        (packed.sum::<usize>() + overflow.count()) as u64
    }

    /// The dead letters that match `which`, beginning with the number `from`, in ascending order.
    pub(crate) fn iter_from(
        &self,
        which: DeadLetterSelector,
        from: u64,
    ) -> impl Iterator<Item = (u64, RefusedEntry)> {
        let packed = self.matching_buckets(&which).map(|(label, run)| {
            let rows = run.iter_from(from);
            boxed(rows.filter_map(move |row| unpacked(label, &which, row)))
        });
        let overflow = self.overflow.iter_from(from);
        let overflow = boxed(overflow.filter_map(move |row| unpacked_overflow(&which, row)));
        MergeIter::new(packed.chain([overflow]), |next, than| next < than)
    }

    /// The dead letters that match `which` and have a number below `before`, in descending order.
    pub(crate) fn iter_back(
        &self,
        which: DeadLetterSelector,
        before: u64,
    ) -> impl Iterator<Item = (u64, RefusedEntry)> {
        let packed = self.matching_buckets(&which).map(|(label, run)| {
            let rows = run.iter_back(before);
            boxed(rows.filter_map(move |row| unpacked(label, &which, row)))
        });
        let overflow = self.overflow.iter_back(before);
        let overflow = boxed(overflow.filter_map(move |row| unpacked_overflow(&which, row)));
        MergeIter::new(packed.chain([overflow]), |next, than| next > than)
    }

    /// The buckets that may contain a match for `which`.
    fn matching_buckets(
        &self,
        which: &DeadLetterSelector,
    ) -> impl Iterator<Item = (BucketKey, &SeqMap<DeadLetterIndexEntry>)> {
        let which = *which;
        let buckets = self.buckets.iter().map(|(label, run)| (*label, run));
        buckets.filter(move |(label, _)| {
            which.matches_reason(label.reason)
                && which
                    .since
                    .is_none_or(|since| label.instant(u32::MAX) >= since)
                && which.until.is_none_or(|until| label.instant(0) < until)
        })
    }
}

/// Whether the whole bucket matches the times of `which`. The reason must match already.
fn matches_whole_bucket(label: BucketKey, which: &DeadLetterSelector) -> bool {
    which.matches_time(label.instant(0)) && which.matches_time(label.instant(u32::MAX))
}

fn takes(which: &DeadLetterSelector, why: DeadLetterCause) -> bool {
    which.matches_time(why.at) && which.matches_reason(why.reason)
}

fn unpacked(
    label: BucketKey,
    which: &DeadLetterSelector,
    (seq, row): (u64, DeadLetterIndexEntry),
) -> Option<(u64, RefusedEntry)> {
    let taken = which.matches_time(label.instant(row.low));
    taken.then(|| (seq, row.unpack()))
}

fn unpacked_overflow(
    which: &DeadLetterSelector,
    (seq, other): (u64, OverflowEntry),
) -> Option<(u64, RefusedEntry)> {
    let (held, why) = other.unpack();
    takes(which, why).then_some((seq, held))
}

type DeadLetterRows<'a> = Box<dyn Iterator<Item = (u64, RefusedEntry)> + 'a>;

fn boxed<'a>(rows: impl Iterator<Item = (u64, RefusedEntry)> + 'a) -> DeadLetterRows<'a> {
    Box::new(rows)
}

/// Merges the entries of several runs into one order.
struct MergeIter<'a, F> {
    /// Each run with its next entry.
    runs: Vec<((u64, RefusedEntry), DeadLetterRows<'a>)>,
    comes_before: F,
}

impl<'a, F: Fn(u64, u64) -> bool> MergeIter<'a, F> {
    fn new(runs: impl Iterator<Item = DeadLetterRows<'a>>, comes_before: F) -> Self {
        let begun = runs.filter_map(|mut rows| Some((rows.next()?, rows)));
        Self {
            runs: begun.collect(),
            comes_before,
        }
    }
}

impl<F: Fn(u64, u64) -> bool> Iterator for MergeIter<'_, F> {
    type Item = (u64, RefusedEntry);

    fn next(&mut self) -> Option<Self::Item> {
        let mut first = 0;
        let mut seq = self.runs.first()?.0.0;
        for (at, ((next, _), _)) in self.runs.iter().enumerate().skip(1) {
            if (self.comes_before)(*next, seq) {
                (first, seq) = (at, *next);
            }
        }
        let (next, rows) = self.runs.get_mut(first)?;
        match rows.next() {
            Some(behind) => Some(std::mem::replace(next, behind)),
            None => Some(self.runs.swap_remove(first).0),
        }
    }
}

#[cfg(test)]
mod tests;
