//! A block of records holds the records of about one second, column by column. Equal columns compress well,
//! and a search reads only the columns that it needs.
//!
//! | field | encoding |
//! |---|---|
//! | number of records, of those that were not delivered, of lost ones before this block | varint |
//! | earliest arrival, latest end | varint, in milliseconds; the second counts from the first |
//! | number of paths that the segment had before this block | varint |
//! | new paths | packed; each is route, binding, session (short), topic, topic at the destination (long). Route, binding and the last topic are empty if no binding had the message |
//! | path of each record | packed varints; they count the paths from the beginning of the segment |
//! | the other columns | packed; see [`RecordColumns`] |
//! | number of redriven or emitted messages, of records with a key | varint |
//! | keys, if there are any | packed; short for each record, empty if it has none |
//! | digests | eight bytes for each record |
//!
//! *Packed* is the length, the compressed length, and the bytes. If both lengths are equal, the
//! bytes are not compressed. Otherwise they are compressed with Zstandard, or by version 0.1.0 with Deflate.

mod encode;

use std::collections::HashMap;
use std::time::Duration;

use bridge_core::codec::{ByteReader, DecodeError, put_long, put_short, put_varint};
use bridge_core::{BindingKey, MessageId, Name, Seq, Timestamp, Topic};
use foldhash::fast::RandomState;

pub(crate) use self::encode::RecordColumns;
use super::columns::{CompressedBytes, IdCompressor, read_difference};
use crate::record::{MessageOutcome, MessagePath, PayloadDigest, TrailRecord};

/// The highest number of records in a block.
const MAX_RECORDS: usize = 1 << 16;
/// More paths than the writer puts into a segment. A damaged number must not cause a larger
/// allocation.
const MAX_PATHS: usize = 1 << 21;

/// The paths that the blocks of one segment refer to by their numbers.
#[derive(Debug, Default)]
pub(crate) struct PathDictionary {
    numbers: HashMap<MessagePath, u64, RandomState>,
    /// Their memory.
    pub(crate) bytes: usize,
}

impl PathDictionary {
    /// The number of `message_path`. A new path is appended to `added`.
    fn number(&mut self, message_path: &MessagePath, added: &mut Vec<u8>) -> u64 {
        if let Some(number) = self.numbers.get(message_path) {
            return *number;
        }
        let (number, before) = (self.numbers.len() as u64, added.len());
        let binding = message_path.binding.as_ref();
        for name in [
            binding.map(|key| &key.route),
            binding.map(|key| &key.binding),
            Some(&message_path.session),
        ] {
            put_short(added, name.map_or("", Name::as_str).as_bytes());
        }
        for topic in [Some(&message_path.topic), message_path.sent_to.as_ref()] {
            put_long(added, topic.map_or("", Topic::as_str).as_bytes());
        }
        self.bytes += added.len() - before + 2 * size_of::<(MessagePath, u64)>();
        self.numbers.insert(message_path.clone(), number);
        number
    }
}

/// What a search knows about a block before it reads the columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BlockSummary {
    pub(crate) records: usize,
    /// How many of the records were not delivered.
    pub(crate) failed: u64,
    /// How many earlier records could not be written.
    pub(crate) lost: u64,
    pub(crate) earliest: Timestamp,
    pub(crate) latest: Timestamp,
}

impl BlockSummary {
    pub(super) fn write(&self, out: &mut Vec<u8>) {
        let span = self.latest.since(self.earliest).as_millis();
        put_varint(out, self.records as u64);
        put_varint(out, self.failed);
        put_varint(out, self.lost);
        put_varint(out, self.earliest.as_millis());
        put_varint(out, u64::try_from(span).unwrap_or(u64::MAX));
    }

    pub(super) fn read(reader: &mut ByteReader<'_>) -> Result<Self, DecodeError> {
        let records = usize::try_from(reader.varint()?).unwrap_or(usize::MAX);
        if records > MAX_RECORDS {
            return Err(DecodeError("a block has too many records"));
        }
        let (failed, lost) = (reader.varint()?, reader.varint()?);
        let earliest = Timestamp::from_millis(reader.varint()?);
        let latest = earliest.after(Duration::from_millis(reader.varint()?));
        Ok(Self {
            records,
            failed,
            lost,
            earliest,
            latest,
        })
    }
}

/// The expected arrival of a message, calculated from its end and its duration.
const fn arrival(end: u64, took: u64) -> u64 {
    end.wrapping_sub(took / 1_000)
}

fn read_exceptions<'a>(
    reader: &mut ByteReader<'a>,
    records: usize,
    mut each: impl FnMut(usize, &'a [u8]) -> Result<(), DecodeError>,
) -> Result<(), DecodeError> {
    let mut at = 0_usize;
    for _ in 0..reader.varint()? {
        let distance = usize::try_from(reader.varint()?).unwrap_or(usize::MAX);
        at = at.saturating_add(distance);
        if at >= records {
            return Err(DecodeError(
                "a block refers to a record that it does not have",
            ));
        }
        each(at, reader.short()?)?;
    }
    Ok(())
}

/// A block whose columns are read only when they are needed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RecordBlock<'a> {
    pub(crate) summary: BlockSummary,
    /// How many of the messages were redriven or emitted. The time of their ids says nothing about the block.
    pub(crate) redriven: u64,
    /// How many of the records have a key.
    pub(crate) key_count: u64,
    first_path: u64,
    added: CompressedBytes<'a>,
    numbers: CompressedBytes<'a>,
    columns: CompressedBytes<'a>,
    keys: CompressedBytes<'a>,
    digests: &'a [u8],
}

impl<'a> RecordBlock<'a> {
    pub(super) fn read(mut reader: ByteReader<'a>) -> Result<Self, DecodeError> {
        let (summary, first_path) = (BlockSummary::read(&mut reader)?, reader.varint()?);
        let mut column = || CompressedBytes::read(&mut reader);
        let (added, numbers, columns) = (column()?, column()?, column()?);
        let (redriven, key_count) = (reader.varint()?, reader.varint()?);
        let keys = match key_count {
            0 => CompressedBytes::default(),
            _ => CompressedBytes::read(&mut reader)?,
        };
        Ok(Self {
            summary,
            redriven,
            key_count,
            first_path,
            added,
            numbers,
            columns,
            keys,
            digests: reader.rest(),
        })
    }

    /// Whether a record has this digest. This decompresses nothing.
    pub(crate) fn has_digest(&self, digest: PayloadDigest) -> bool {
        self.digests.as_chunks().0.contains(&digest.0)
    }

    /// Whether a record has this key. This decompresses only the keys.
    pub(crate) fn has_key(&self, key: &str) -> Result<bool, DecodeError> {
        Ok(split_keys(&self.keys.unpack()?)?.contains(&key.as_bytes()))
    }

    /// Adds the paths that are new in this block. If a path is not `wanted`, or was in a damaged
    /// block, it is added as `None`.
    pub(crate) fn add_paths(
        &self,
        paths: &mut Vec<Option<MessagePath>>,
        wanted: impl Fn(&MessagePath) -> bool,
    ) -> Result<(), DecodeError> {
        let bytes = self.added.unpack()?;
        if bytes.is_empty() {
            return Ok(());
        }
        let first = usize::try_from(self.first_path).unwrap_or(usize::MAX);
        if first < paths.len() || first > MAX_PATHS {
            return Err(DecodeError("the paths of a block are not the next ones"));
        }
        paths.resize(first, None);
        let mut reader = ByteReader::new(&bytes);
        while !reader.is_empty() {
            if paths.len() - first == self.summary.records {
                return Err(DecodeError("a block has more new paths than records"));
            }
            paths.push(Some(read_path(&mut reader)?).filter(&wanted));
        }
        Ok(())
    }

    /// The records whose paths are wanted, with their positions in the block. `paths` are the paths
    /// of the segment; `None` stands for a path that is not wanted.
    pub(crate) fn records(
        &self,
        paths: &[Option<MessagePath>],
    ) -> Result<Vec<(usize, TrailRecord)>, DecodeError> {
        let numbers = self.numbers.unpack()?;
        let mut reader = ByteReader::new(&numbers);
        let mut wanted = Vec::new();
        for at in 0..self.summary.records {
            let number = usize::try_from(reader.varint()?).unwrap_or(usize::MAX);
            if let Some(Some(message_path)) = paths.get(number) {
                wanted.push((at, message_path));
            }
        }
        if wanted.is_empty() {
            return Ok(Vec::new());
        }
        let columns = BlockColumns::read(&self.columns.unpack()?, &self.summary)?;
        let keys = self.keys.unpack()?;
        let keys = split_keys(&keys)?;
        let record = |(at, message_path): (usize, &MessagePath)| {
            let digest = self.digests.get(at * 8..).and_then(|d| d.first_chunk());
            let (ended, took) = columns.times.get(at)?;
            let key = keys.get(at).filter(|key| !key.is_empty());
            let original = columns.originals.get(&at);
            let record = TrailRecord {
                id: *columns.ids.get(at)?,
                cause: columns.causes.get(&at).copied(),
                original: original.map(|(id, _)| *id),
                is_resent: original.is_some_and(|(_, is_resent)| *is_resent),
                message_path: message_path.clone(),
                ended: *ended,
                clock_period: columns.clock_periods.get(&at).copied(),
                took: *took,
                entry: columns.entries.get(&at).copied(),
                outcome: *columns.outcomes.get(at)?,
                size: *columns.sizes.get(at)?,
                digest: PayloadDigest(*digest?),
                key: key.map(|key| String::from_utf8_lossy(key).into_owned()),
            };
            Some((at, record))
        };
        wanted
            .into_iter()
            .map(|wanted| record(wanted).ok_or(DecodeError("a column is too short")))
            .collect()
    }
}

fn read_path(reader: &mut ByteReader<'_>) -> Result<MessagePath, DecodeError> {
    let name = |bytes| {
        let text = std::str::from_utf8(bytes).unwrap_or_default();
        Name::parse_binding(text).map_err(|_| DecodeError("a name is invalid"))
    };
    let topic = |text| Topic::parse(text).map_err(|_| DecodeError("a topic is invalid"));
    Ok(MessagePath {
        binding: match (reader.short()?, reader.short()?) {
            ([], []) => None,
            (route, binding) => Some(BindingKey::new(name(route)?, name(binding)?)),
        },
        session: name(reader.short()?)?,
        topic: topic(reader.text()?)?,
        sent_to: match reader.text()? {
            "" => None,
            text => Some(topic(text)?),
        },
    })
}

fn split_keys(column: &[u8]) -> Result<Vec<&[u8]>, DecodeError> {
    let (mut reader, mut keys) = (ByteReader::new(column), Vec::new());
    while !reader.is_empty() && keys.len() < MAX_RECORDS {
        keys.push(reader.short()?);
    }
    Ok(keys)
}

/// The columns that [`RecordColumns`] has written.
struct BlockColumns {
    times: Vec<(Timestamp, Duration)>,
    ids: Vec<MessageId>,
    sizes: Vec<u64>,
    outcomes: Vec<MessageOutcome>,
    causes: HashMap<usize, MessageId>,
    entries: HashMap<usize, Seq>,
    /// With whether the message was resent.
    originals: HashMap<usize, (MessageId, bool)>,
    clock_periods: HashMap<usize, u32>,
}

impl BlockColumns {
    fn read(bytes: &[u8], summary: &BlockSummary) -> Result<Self, DecodeError> {
        let (count, mut reader) = (summary.records, ByteReader::new(bytes));
        let mut end = summary.earliest.as_millis();
        let mut ends = Vec::with_capacity(count);
        for _ in 0..count {
            end = read_difference(&mut reader, end)?;
            ends.push(end);
        }
        let mut times = Vec::with_capacity(count);
        for end in &ends {
            times.push((*end, reader.varint()?));
        }
        let mut arrivals = Vec::with_capacity(count);
        for (end, took) in &times {
            arrivals.push(read_difference(&mut reader, arrival(*end, *took))?);
        }
        let (mut ids, mut origins) = (Vec::with_capacity(count), IdCompressor::default());
        for arrived in arrivals {
            ids.push(origins.read(&mut reader, arrived)?);
        }
        let mut sizes = Vec::with_capacity(count);
        for _ in 0..count {
            sizes.push(reader.varint()?);
        }
        let mut outcomes = vec![MessageOutcome::Delivered; count];
        let mut causes = HashMap::new();
        read_exceptions(&mut reader, count, |at, text| {
            let outcome = std::str::from_utf8(text).ok().and_then(|t| t.parse().ok());
            let place = outcomes.get_mut(at);
            *place.ok_or(DecodeError("there is no such record"))? =
                outcome.ok_or(DecodeError("an outcome is unknown"))?;
            Ok(())
        })?;
        read_exceptions(&mut reader, count, |at, bytes| {
            let id = bytes
                .try_into()
                .map_err(|_| DecodeError("an id has 16 bytes"))?;
            causes.insert(at, MessageId::from_bytes(id));
            Ok(())
        })?;
        let mut entries = HashMap::new();
        read_exceptions(&mut reader, count, |at, bytes| {
            let number = bytes
                .try_into()
                .map_err(|_| DecodeError("a number has 8 bytes"))?;
            entries.insert(at, Seq::new(u64::from_le_bytes(number)));
            Ok(())
        })?;
        let mut originals = HashMap::new();
        if !reader.is_empty() {
            read_exceptions(&mut reader, count, |at, bytes| {
                let parts = bytes.split_first_chunk();
                let (id, rest) = parts.ok_or(DecodeError("an id has 16 bytes"))?;
                originals.insert(at, (MessageId::from_bytes(*id), !rest.is_empty()));
                Ok(())
            })?;
        }
        let mut clock_periods = HashMap::new();
        if !reader.is_empty() {
            read_exceptions(&mut reader, count, |at, bytes| {
                let period = bytes
                    .try_into()
                    .map_err(|_| DecodeError("a period has 4 bytes"))?;
                clock_periods.insert(at, u32::from_le_bytes(period));
                Ok(())
            })?;
        }
        let time = |(end, took)| (Timestamp::from_millis(end), Duration::from_micros(took));
        Ok(Self {
            times: times.into_iter().map(time).collect(),
            ids,
            sizes,
            outcomes,
            causes,
            entries,
            originals,
            clock_periods,
        })
    }
}

#[cfg(test)]
mod tests;
