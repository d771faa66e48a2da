//! Collects records for a block. A record goes into the columns at once, where it takes about 17 bytes.

use std::collections::HashMap;
use std::fmt::Write as _;

use bridge_core::Timestamp;
use bridge_core::codec::{put_short, put_varint};
use foldhash::fast::RandomState;

use super::{BlockSummary, MAX_RECORDS, PathDictionary, arrival};
use crate::block::columns::{IdCompressor, pack, put_difference};
use crate::record::{MessageOutcome, MessagePath, OutcomeKind, PayloadDigest, TrailRecord};

/// A block ends after this many records, because a search decodes a whole block at once.
const FULL_RECORDS: usize = MAX_RECORDS / 4;
/// It also ends after this many bytes of topics, because encoding makes several copies of them.
const MAX_TOPIC_BYTES: usize = 1 << 20;
/// A reader expects this many sparse columns, also if they are empty.
const REQUIRED_SPARSE_COLUMNS: usize = 3;

/// The columns of a block of records that is not written yet.
///
/// In the block, "the other columns" are those from `ends` to `clock_periods`, in the order of these fields.
/// Of the last two, those that end the block empty are left out.
#[derive(Debug, Default)]
pub(crate) struct RecordColumns {
    /// Milliseconds after the end of the previous record. The first record counts from the earliest
    /// time of the block, so its entry is added only when the block is encoded.
    ends: Vec<u8>,
    /// In microseconds.
    durations: Vec<u8>,
    /// The difference between the arrival, and the end minus the duration.
    arrivals: Vec<u8>,
    /// Each id without its time.
    ids: Vec<u8>,
    sizes: Vec<u8>,
    /// The outcomes other than `delivered`, as text.
    outcomes: SparseColumn,
    causes: SparseColumn,
    /// The entry numbers of dead letters.
    entries: SparseColumn,
    /// The ids of originals, with one more byte after a resend.
    originals: SparseColumn,
    clock_periods: SparseColumn,

    digests: Vec<[u8; 8]>,
    /// The key of each record, up to the last record that has one.
    keys: Vec<Option<Box<str>>>,
    key_bytes: usize,
    /// The paths of this block with their numbers. Which segment gets the block is not known yet.
    paths: HashMap<MessagePath, u16, RandomState>,
    path_numbers: Vec<u16>,
    topic_bytes: usize,

    id_compressor: IdCompressor,
    /// The latest outcome in `outcomes` with its text. Steps give many records the same outcome.
    latest_outcome: (Option<MessageOutcome>, String),
    /// The ends of the first and of the latest record, in milliseconds.
    first_and_latest_end: Option<(u64, u64)>,
    span: Option<(Timestamp, Timestamp)>,
    failed: u64,
    redriven: u64,
}

/// A column in which few records have a value: their count, and each value with its distance to the
/// previous record that has one.
#[derive(Debug, Default)]
struct SparseColumn {
    count: u64,
    latest: usize,
    bytes: Vec<u8>,
}

// === impl RecordColumns ===

impl RecordColumns {
    /// About how much memory the records take, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let dense: usize = self.dense().iter().map(|it| it.len()).sum();
        dense
            + self.sparse().iter().map(|it| it.bytes.len()).sum::<usize>()
            + size_of_val(&*self.digests)
            + size_of_val(&*self.path_numbers)
            + size_of_val(&*self.keys)
            + self.key_bytes
            + self.paths.len() * 2 * size_of::<(MessagePath, u16)>()
            + self.topic_bytes
            + self.id_compressor.bytes()
    }

    const fn dense(&self) -> [&Vec<u8>; 5] {
        [
            &self.ends,
            &self.durations,
            &self.arrivals,
            &self.ids,
            &self.sizes,
        ]
    }

    const fn sparse(&self) -> [&SparseColumn; 5] {
        [
            &self.outcomes,
            &self.causes,
            &self.entries,
            &self.originals,
            &self.clock_periods,
        ]
    }

    pub(crate) const fn is_full(&self) -> bool {
        self.digests.len() >= FULL_RECORDS || self.topic_bytes >= MAX_TOPIC_BYTES
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.keys.iter().filter_map(Option::as_deref)
    }

    /// Adds a record to a block that is not full, and returns its position.
    pub(crate) fn push(&mut self, record: TrailRecord) -> usize {
        let at = self.digests.len();
        self.push_times(&record);
        self.push_rare_fields(at, &record);
        self.id_compressor.write(&mut self.ids, record.id);
        put_varint(&mut self.sizes, record.size);
        self.digests.push(record.digest.0);
        self.set_key(at, record.key);
        // A block has at most 65,536 records, so the number fits.
        let next = u16::try_from(self.paths.len()).unwrap_or(u16::MAX);
        let number = self
            .paths
            .entry(record.message_path)
            .or_insert_with_key(|path| {
                let topics = path.sent_to.iter().chain([&path.topic]);
                self.topic_bytes += topics.map(|it| it.as_str().len()).sum::<usize>();
                next
            });
        self.path_numbers.push(*number);
        at
    }

    fn push_times(&mut self, record: &TrailRecord) {
        // An imported dead letter ended before it arrived.
        let (received, ended) = (record.received(), record.ended);
        let (from, to) = self.span.unwrap_or((ended, ended));
        self.span = Some((from.min(received).min(ended), to.max(received).max(ended)));
        let end = ended.as_millis();
        match &mut self.first_and_latest_end {
            Some((_, latest)) => {
                put_difference(&mut self.ends, end, std::mem::replace(latest, end));
            }
            None => self.first_and_latest_end = Some((end, end)),
        }
        let took = u64::try_from(record.took.as_micros()).unwrap_or(u64::MAX);
        put_varint(&mut self.durations, took);
        let arrived = record.id.created_at().as_millis();
        put_difference(&mut self.arrivals, arrived, arrival(end, took));
    }

    fn push_rare_fields(&mut self, at: usize, record: &TrailRecord) {
        self.failed += u64::from(record.outcome.end() != OutcomeKind::Delivered);
        self.redriven += u64::from(record.cause.is_some() || record.is_emitted());
        if record.outcome != MessageOutcome::Delivered {
            let (latest, text) = &mut self.latest_outcome;
            if latest.replace(record.outcome) != Some(record.outcome) {
                text.clear();
                // Writing into a String cannot fail.
                let _ = write!(text, "{}", record.outcome);
            }
            self.outcomes.push(at, text.as_bytes());
        }
        if let Some(cause) = record.cause {
            self.causes.push(at, &cause.to_bytes());
        }
        if let Some(entry) = record.entry {
            self.entries.push(at, &entry.get().to_le_bytes());
        }
        if let Some(period) = record.clock_period {
            self.clock_periods.push(at, &period.to_le_bytes());
        }
        if let Some(original) = record.original {
            let mark: &[u8] = if record.is_resent { &[1] } else { &[] };
            self.originals
                .push(at, &[&original.to_bytes()[..], mark].concat());
        }
    }

    /// Gives the record at the position `at` the digest of its payload, and the key if one was found there.
    pub(crate) fn complete(&mut self, at: usize, digest: PayloadDigest, key: Option<String>) {
        if let Some(place) = self.digests.get_mut(at) {
            *place = digest.0;
            self.set_key(at, key);
        }
    }

    fn set_key(&mut self, at: usize, key: Option<String>) {
        let Some(key) = key else { return };
        self.keys.resize(self.keys.len().max(at + 1), None);
        if let Some(place) = self.keys.get_mut(at) {
            self.key_bytes += key.len();
            *place = Some(key.into());
        }
    }

    /// Appends the block. `lost` records could not be written since the previous one. `paths` are those
    /// of the segment, and get the new ones.
    pub(in crate::block) fn encode(
        &self,
        out: &mut Vec<u8>,
        lost: u64,
        now: Timestamp,
        paths: &mut PathDictionary,
    ) {
        let (earliest, latest) = self.span.unwrap_or((now, now));
        let (records, failed) = (self.digests.len(), self.failed);
        BlockSummary {
            records,
            failed,
            lost,
            earliest,
            latest,
        }
        .write(out);
        self.encode_paths(out, paths);
        let mut columns = Vec::new();
        if let Some((first, _)) = self.first_and_latest_end {
            put_difference(&mut columns, first, earliest.as_millis());
        }
        for column in self.dense() {
            columns.extend_from_slice(column);
        }
        let sparse = self.sparse();
        let used = sparse
            .iter()
            .rposition(|it| it.count > 0)
            .map_or(0, |last| last + 1);
        for column in sparse.iter().take(used.max(REQUIRED_SPARSE_COLUMNS)) {
            put_varint(&mut columns, column.count);
            columns.extend_from_slice(&column.bytes);
        }
        pack(out, &columns);
        put_varint(out, self.redriven);
        put_varint(out, self.keys().count() as u64);
        if !self.keys.is_empty() {
            columns.clear();
            for at in 0..records {
                let key = self.keys.get(at).and_then(Option::as_deref);
                put_short(&mut columns, key.unwrap_or_default().as_bytes());
            }
            pack(out, &columns);
        }
        out.extend_from_slice(self.digests.as_flattened());
    }

    fn encode_paths(&self, out: &mut Vec<u8>, segment: &mut PathDictionary) {
        put_varint(out, segment.numbers.len() as u64);
        let mut paths: Vec<_> = self.paths.iter().collect();
        paths.sort_unstable_by_key(|(_, number)| **number);
        let (mut added, mut numbers) = (Vec::new(), Vec::new());
        let in_segment = paths
            .iter()
            .map(|(path, _)| segment.number(path, &mut added));
        let in_segment: Vec<_> = in_segment.collect();
        for number in self
            .path_numbers
            .iter()
            .filter_map(|it| in_segment.get(usize::from(*it)))
        {
            put_varint(&mut numbers, *number);
        }
        pack(out, &added);
        pack(out, &numbers);
    }
}

impl From<Vec<TrailRecord>> for RecordColumns {
    fn from(records: Vec<TrailRecord>) -> Self {
        let mut columns = Self::default();
        for record in records {
            columns.push(record);
        }
        columns
    }
}

// === impl SparseColumn ===

impl SparseColumn {
    fn push(&mut self, at: usize, value: &[u8]) {
        put_varint(&mut self.bytes, (at - self.latest) as u64);
        put_short(&mut self.bytes, value);
        (self.count, self.latest) = (self.count + 1, at);
    }
}
