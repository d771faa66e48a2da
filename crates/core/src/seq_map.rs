//! Values in the order of their numbers, for the indexes of stores.

use std::collections::VecDeque;

/// The number of entries per chunk, which takes 8 KiB.
const CHUNK: usize = 256;

/// A map from numbers to small values, in the order of the numbers.
///
/// Most values are added at the end and removed at the start. They are stored in chunks, so that a
/// growing map never has to double its memory.
#[derive(Debug)]
pub struct SeqMap<T> {
    /// No chunk is empty.
    chunks: VecDeque<Chunk<T>>,
    len: usize,
}

/// Entries with close numbers, stored relative to a common base.
#[derive(Debug)]
struct Chunk<T> {
    base: u64,
    /// Each row has its number minus `base`, in ascending order.
    rows: VecDeque<(u32, T)>,
}

impl<T: Copy> Chunk<T> {
    fn new(seq: u64, value: T, room: usize) -> Self {
        let mut rows = VecDeque::with_capacity(room);
        rows.push_back((0, value));
        Self { base: seq, rows }
    }

    fn last(&self) -> u64 {
        self.rows.back().map_or(self.base, |row| self.seq(row))
    }

    fn seq(&self, row: &(u32, T)) -> u64 {
        self.base + u64::from(row.0)
    }

    /// The number `seq` relative to `base`, if it can be stored in this chunk.
    fn delta(&self, seq: u64) -> Option<u32> {
        u32::try_from(seq.checked_sub(self.base)?).ok()
    }

    fn find(&self, seq: u64) -> Option<usize> {
        let delta = self.delta(seq)?;
        self.rows.binary_search_by_key(&delta, |row| row.0).ok()
    }

    /// Lowers the base to `base`. Returns whether this is possible.
    fn rebase(&mut self, base: u64) -> bool {
        let Some(more) = self.base.checked_sub(base) else {
            return false;
        };
        if u32::try_from(self.last() - base).is_err() {
            return false;
        }
        let more = u32::try_from(more).unwrap_or(u32::MAX);
        for row in &mut self.rows {
            row.0 += more;
        }
        self.base = base;
        true
    }

    /// Removes the second half and returns it as a new chunk.
    fn split(&mut self) -> Self {
        let rows = self.rows.split_off(self.rows.len() / 2);
        self.rows.shrink_to_fit();
        Self {
            base: self.base,
            rows,
        }
    }
}

impl<T> Default for SeqMap<T> {
    fn default() -> Self {
        Self {
            chunks: VecDeque::new(),
            len: 0,
        }
    }
}

impl<T: Copy> SeqMap<T> {
    /// The number of entries.
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Whether there is no entry.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The entry with the lowest number.
    pub fn first(&self) -> Option<(u64, T)> {
        let chunk = self.chunks.front()?;
        let row = chunk.rows.front()?;
        Some((chunk.seq(row), row.1))
    }

    fn last_seq(&self) -> Option<u64> {
        self.chunks.back().map(Chunk::last)
    }

    /// Inserts an entry, or replaces the one with the same number.
    pub fn insert(&mut self, seq: u64, value: T) {
        if self.last_seq().is_none_or(|last| last < seq) {
            self.push(seq, value);
            return;
        }
        let at = self.chunk_of(seq);
        let Some(chunk) = self.chunks.get_mut(at) else {
            return;
        };
        if let Some(row) = chunk
            .find(seq)
            .and_then(|within| chunk.rows.get_mut(within))
        {
            row.1 = value;
            return;
        }
        if chunk.rows.len() >= CHUNK {
            // Split before inserting, because one more entry would double the memory of the chunk.
            let tail = chunk.split();
            self.chunks.insert(at + 1, tail);
            return self.insert(seq, value);
        }
        self.len += 1;
        if seq < chunk.base && !chunk.rebase(seq) {
            // The numbers are too far apart for one base.
            self.chunks.insert(at, Chunk::new(seq, value, 1));
            return;
        }
        let Some(delta) = chunk.delta(seq) else {
            return;
        };
        let within = chunk.rows.partition_point(|row| row.0 < delta);
        chunk.rows.insert(within, (delta, value));
    }

    /// Adds an entry at the end.
    fn push(&mut self, seq: u64, value: T) {
        self.len += 1;
        let room = self.chunks.back_mut();
        let room = room.filter(|last| last.rows.len() < CHUNK);
        if let Some((delta, last)) = room.and_then(|last| Some((last.delta(seq)?, last))) {
            last.rows.push_back((delta, value));
        } else {
            // Most runs are short, so the first chunk starts small. A run that needs a second chunk
            // will probably grow.
            let room = if self.chunks.is_empty() { 1 } else { CHUNK };
            self.chunks.push_back(Chunk::new(seq, value, room));
        }
    }

    /// The value of an entry.
    pub fn get(&self, seq: u64) -> Option<&T> {
        let chunk = self.chunks.get(self.chunk_of(seq))?;
        chunk.rows.get(chunk.find(seq)?).map(|row| &row.1)
    }

    /// Removes an entry, and returns its value.
    pub fn remove(&mut self, seq: u64) -> Option<T> {
        let at = self.chunk_of(seq);
        let chunk = self.chunks.get_mut(at)?;
        let (_, value) = chunk.rows.remove(chunk.find(seq)?)?;
        self.len -= 1;
        if chunk.rows.is_empty() {
            self.chunks.remove(at);
        } else if chunk.rows.len() < chunk.rows.capacity() / 4 {
            chunk.rows.shrink_to(2 * chunk.rows.len());
            self.merge_chunks(at);
            if let Some(before) = at.checked_sub(1) {
                self.merge_chunks(before);
            }
        }
        Some(value)
    }

    /// Merges a chunk with the next one if both are small.
    fn merge_chunks(&mut self, at: usize) {
        let len = |chunk: &Chunk<T>| chunk.rows.len();
        let both = self
            .chunks
            .get(at)
            .map(len)
            .zip(self.chunks.get(at + 1).map(len));
        if both.is_none_or(|(this, next)| this + next > CHUNK / 2) {
            return;
        }
        let Some(mut next) = self.chunks.remove(at + 1) else {
            return;
        };
        match self.chunks.get_mut(at) {
            Some(chunk) if next.base == chunk.base || next.rebase(chunk.base) => {
                chunk.rows.append(&mut next.rows);
            }
            _ => self.chunks.insert(at + 1, next),
        }
    }

    /// The entries from the number `from` on, in ascending order.
    pub fn iter_from(&self, from: u64) -> impl Iterator<Item = (u64, T)> {
        self.chunks
            .range(self.chunk_of(from).min(self.chunks.len())..)
            .flat_map(|chunk| chunk.rows.iter().map(|row| (chunk.seq(row), row.1)))
            .skip_while(move |(seq, _)| *seq < from)
    }

    /// The entries with a number below `before`, in descending order.
    pub fn iter_back(&self, before: u64) -> impl Iterator<Item = (u64, T)> {
        let end = self.chunks.partition_point(|chunk| chunk.base < before);
        self.chunks
            .range(..end)
            .rev()
            .flat_map(|chunk| chunk.rows.iter().rev().map(|row| (chunk.seq(row), row.1)))
            .skip_while(move |(seq, _)| *seq >= before)
    }

    /// The index of the first chunk whose last number is at least `seq`, or the number of chunks if
    /// there is none.
    fn chunk_of(&self, seq: u64) -> usize {
        // Most searches are for entries at the start.
        if self.chunks.front().is_some_and(|first| first.last() >= seq) {
            return 0;
        }
        self.chunks.partition_point(|chunk| chunk.last() < seq)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn value(seq: u64) -> [u64; 3] {
        [seq % 1000; 3]
    }

    fn places<T>(run: &SeqMap<T>) -> usize {
        run.chunks.iter().map(|chunk| chunk.rows.capacity()).sum()
    }

    #[test]
    fn a_few_entries_take_the_memory_of_a_few() {
        let mut run = SeqMap::default();
        for seq in 0..5 {
            run.insert(seq, value(seq));
        }
        assert!(places(&run) <= 8, "{} for 5", places(&run));
    }

    #[test]
    fn a_long_view_takes_no_more_memory_than_its_entries() {
        let mut run = SeqMap::default();
        for seq in 0..100_000 {
            run.insert(seq, value(seq));
        }
        let places_held = places(&run);
        assert!(
            places_held <= 100_000 + 2 * CHUNK,
            "{places_held} for 100000"
        );
        for seq in 0..99_000 {
            run.remove(seq);
        }
        let places_held = places(&run);
        assert!(places_held <= 1_000 + 2 * CHUNK, "{places_held} for 1000");
    }

    #[test]
    fn what_is_put_in_the_middle_takes_no_more_memory_than_its_entries() {
        let mut run = SeqMap::default();
        for seq in (0..100_000).filter(|seq| seq % 4 == 0) {
            run.insert(seq, value(seq));
        }
        // This happens when deferred messages become dead letters later than newer messages that
        // were refused at once.
        for seq in (0..100_000).filter(|seq| seq % 4 != 0) {
            run.insert(seq, value(seq));
        }
        let places_held = places(&run);
        assert!(places_held <= 110_000, "{places_held} for 100000");
        let mut run = SeqMap::default();
        for number in 0..50_000_u64 {
            let seq = number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40;
            run.insert(seq, value(seq));
        }
        let (places_held, len) = (places(&run), run.len());
        assert!(places_held <= len * 3 / 2, "{places_held} for {len}");
    }

    #[test]
    fn what_is_taken_from_the_middle_gives_its_memory_back() {
        let mut run = SeqMap::default();
        for seq in 0..100_000 {
            run.insert(seq, value(seq));
        }
        for seq in (0..100_000).filter(|seq| seq % 100 != 0) {
            run.remove(seq);
        }
        let places_held = places(&run);
        assert!(places_held <= 4_000, "{places_held} for 1000");
        assert!(run.chunks.len() < 100, "{} chunks", run.chunks.len());
        let left: Vec<u64> = run.iter_from(0).map(|(seq, _)| seq).collect();
        assert!(left.iter().copied().eq((0..1000).map(|n| n * 100)));
    }

    proptest! {
        #[test]
        fn a_seq_map_behaves_like_an_ordered_map(
            steps in prop::collection::vec((any::<bool>(), 0_u64..600), 0..2_000),
            // The scales make numbers that are too far apart for one chunk, or almost so.
            scale in prop::sample::select(vec![1_u64, 7_000_000, 40_000_000, 1 << 34]),
        ) {
            let mut run = SeqMap::default();
            let mut model = BTreeMap::new();
            for (add, seq) in steps {
                let seq = seq * scale;
                if add {
                    run.insert(seq, value(seq));
                    model.insert(seq, value(seq));
                } else {
                    prop_assert_eq!(run.remove(seq), model.remove(&seq));
                }
                prop_assert_eq!(run.len(), model.len());
                let first = model.iter().next().map(|(seq, value)| (*seq, *value));
                prop_assert_eq!(run.first(), first);
                prop_assert_eq!(run.get(seq), model.get(&seq));
            }
            for from in [0, 17, 300, 599, 700] {
                let from = from * scale;
                let read: Vec<(u64, [u64; 3])> = run.iter_from(from).collect();
                let expected: Vec<_> = model.range(from..).map(|(seq, value)| (*seq, *value)).collect();
                prop_assert_eq!(read, expected);
                let read: Vec<(u64, [u64; 3])> = run.iter_back(from).collect();
                let before = model.range(..from).rev();
                let expected: Vec<_> = before.map(|(seq, value)| (*seq, *value)).collect();
                prop_assert_eq!(read, expected);
            }
        }
    }
}
