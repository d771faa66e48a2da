//! Keeps the [records of the retained topics](RetainedRecords) in the file `retained-records`.
//!
//! The file is a list of entries. All numbers are little-endian.
//!
//! | bytes | field |
//! |--:|---|
//! | 4 | the digest of the session |
//! | 8 | the digest of the topic |
//! | 8 | the sequence number of the change |
//! | 8 | the time of arrival, in milliseconds |
//! | 24 | the [two-way state](TwoWayState::to_bytes) |
//! | 4 | the CRC-32C of these fields |
//!
//! Changes are appended, and the file is replaced when most of its entries are outdated. With a two-way
//! route, zeros follow the last entry, so that a full disk still has room for some thousand changes.
//!
//! Version 0.2.0 wrote the file `retained`, with a digest of binding and topic and a time in each entry.
//! These entries become records of the session with the digest 0.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BindingKey, RecordSequence, RetainedEntry, RetainedKey, RetainedRecord, RetainedRecords,
    Timestamp, Topic, TwoWayState,
};
use tracing::warn;

use crate::disk::{DiskFile, FileSystem, FolderLayout, OpenMode, is_full, replace_file};
use crate::shared::JournalShared;

const ENTRY_BYTES: usize = 56;
const ENTRY_BYTES_OF_0_2: usize = 20;
/// How many entries are read or written at a time.
const CHUNK_ENTRIES: usize = 4_096;
/// The zeros that are added when fewer than these are left.
const RESERVE_BYTES: usize = CHUNK_ENTRIES * ENTRY_BYTES;
/// The key of the entry whose sequence number is that of the latest forgotten record.
const FORGOTTEN: RetainedKey = RetainedKey {
    session: 0,
    topic: 0,
};
/// How long a written entry waits for its sync, and a failed write for the next attempt.
const SYNC_DELAY: Duration = Duration::from_secs(5);

/// Keeps the file up to date. Only the writer of the journal uses it.
#[derive(Debug, Default)]
pub(crate) struct RetainedFile {
    /// `None` if the file has to be replaced first.
    open: Option<OpenFile>,
    /// The latest change that the file has.
    written: RecordSequence,
    /// The latest forgotten record that the file names.
    forgotten: RecordSequence,
    /// When to sync, or to repeat a failed write.
    pub(crate) due_at: Option<Duration>,
    /// The disk was full, so the file is neither compacted nor extended before this time.
    grows_from: Duration,
    /// The file is damaged, or lacks some times because they would have used up the reserve.
    is_incomplete: bool,
    has_failed: bool,
}

#[derive(Debug)]
struct OpenFile {
    file: Arc<dyn DiskFile>,
    /// The end of the last entry.
    end: u64,
    /// The length of the file, with its zeros.
    length: u64,
}

/// What a start has found in the file.
#[derive(Debug, Default)]
pub(crate) struct LoadedFile {
    /// The end of the last entry; `None` if the file has to be replaced.
    end: Option<u64>,
    /// Whether the file cannot be read, or has a damaged entry.
    pub(crate) is_damaged: bool,
}

/// Reads the records. Damaged entries are left out.
pub(crate) fn load(
    disk: &dyn FileSystem,
    layout: &FolderLayout,
    records: &RetainedRecords,
) -> LoadedFile {
    let read = |path, size, decode: fn(&[u8]) -> Option<RetainedEntry>| {
        let file = disk.open(path, OpenMode::Read);
        match file.and_then(|file| read_entries(&*file, size, decode, records)) {
            Ok(loaded) => loaded,
            Err(error) if error.kind() == io::ErrorKind::NotFound => LoadedFile::default(),
            Err(error) => {
                log_failure(layout, &error);
                LoadedFile {
                    end: None,
                    is_damaged: true,
                }
            }
        }
    };
    let (old, new) = (layout.retained_of_0_2(), layout.retained());
    let has_old = read(&old, ENTRY_BYTES_OF_0_2, decode_0_2).end.is_some();
    let mut loaded = read(&new, ENTRY_BYTES, decode);
    if loaded.is_damaged && loaded.end.is_some() {
        log_failure(layout, &io::Error::other("the file has damaged entries"));
    }
    if has_old {
        loaded.end = None;
    }
    loaded
}

/// The key under which version 0.2.0 has recorded a topic. Its digest is FNV-1a with 64 bits.
pub(crate) fn key_of_0_2(binding: &BindingKey, topic: &Topic) -> RetainedKey {
    let texts = [
        binding.route.as_str(),
        binding.binding.as_str(),
        topic.as_str(),
    ];
    let bytes = texts.into_iter().flat_map(|text| text.bytes().chain([0]));
    let topic = bytes.fold(0xcbf2_9ce4_8422_2325, |digest, byte| {
        (digest ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    RetainedKey { session: 0, topic }
}

// === impl RetainedFile ===

impl RetainedFile {
    /// Continues the file that the journal has read.
    pub(crate) fn open(shared: &JournalShared) -> Self {
        let open = shared.retained_file.end.and_then(|end| {
            let file = shared.disk.open(&shared.layout.retained(), OpenMode::Write);
            let file = file.ok()?;
            let length = file.len().ok()?;
            Some(OpenFile { file, end, length })
        });
        Self {
            open,
            forgotten: shared.retained.usage().forgotten,
            is_incomplete: shared.retained_file.is_damaged,
            ..Self::default()
        }
    }

    /// Writes the changes. Syncs if a caller waits, if the delay is over, or if the journal is `closing`.
    /// Two-way states are also synced before the journal `stores` a message.
    pub(crate) fn update(
        &mut self,
        shared: &JournalShared,
        now: Duration,
        closing: bool,
        stores: bool,
    ) {
        let records = &shared.retained;
        if closing {
            self.grows_from = now;
        }
        let is_due = records.is_awaited()
            || (stores && !self.has_failed && records.has_unsaved_two_way())
            || self.due_at.is_some_and(|at| closing || at <= now);
        let has_changes = !records.unsaved(self.written, 1).entries.is_empty();
        let needs_zeros = self.needs_zeros(records) && now >= self.grows_from;
        if !is_due && (self.has_failed || !(has_changes || needs_zeros)) {
            return;
        }
        let syncs = is_due || closing || needs_zeros;
        let result = self.write(shared, now, syncs);
        self.due_at = match &result {
            Ok(()) if syncs => self.is_incomplete.then_some(now + SYNC_DELAY),
            Ok(()) => self.due_at.or(Some(now + SYNC_DELAY)),
            Err(_) => Some(now + SYNC_DELAY),
        };
        let had_failed = std::mem::replace(&mut self.has_failed, result.is_err());
        if let Err(error) = result {
            // After a failed sync, the disk may lack any of the written entries.
            self.open.take_if(|_| !is_full(&error));
            records.release_waiting();
            if !had_failed {
                log_failure(&shared.layout, &error);
            }
        }
    }

    fn needs_zeros(&self, records: &RetainedRecords) -> bool {
        let left = self.open.as_ref().map_or(0, |it| it.length - it.end);
        left < RESERVE_BYTES as u64 && records.needs_reserve()
    }

    fn write(&mut self, shared: &JournalShared, now: Duration, syncs: bool) -> io::Result<()> {
        let records = &shared.retained;
        let most = 2 * (records.usage().records + CHUNK_ENTRIES as u64) * ENTRY_BYTES as u64;
        let may_grow = now >= self.grows_from;
        if self
            .open
            .as_ref()
            .is_none_or(|it| (it.end > most || self.is_incomplete) && may_grow)
        {
            match self.replace(shared) {
                Err(error) if is_full(&error) && self.open.is_some() => {
                    self.grows_from = now + SYNC_DELAY;
                }
                result => result?,
            }
        }
        let needs_zeros = self.needs_zeros(records) && now >= self.grows_from;
        let Some(open) = &mut self.open else {
            return Ok(());
        };
        if needs_zeros && open.add_zeros().is_err() {
            // The entries may still fit.
            self.grows_from = now + SYNC_DELAY;
        }
        // Changes that are made meanwhile are left for the next call.
        let latest = records.latest();
        loop {
            let mut changes = records.unsaved(self.written, CHUNK_ENTRIES);
            let forgotten = records.usage().forgotten;
            if records.needs_reserve() && now < self.grows_from {
                self.is_incomplete = true;
                changes.entries.retain(|(_, it)| it.two_way.is_two_way());
            }
            changes
                .entries
                .extend((forgotten > self.forgotten).then(|| forgotten_entry(forgotten)));
            open.append(&changes.entries)?;
            let is_last = changes.through == self.written || changes.through >= latest;
            (self.written, self.forgotten) = (changes.through, forgotten);
            if is_last {
                break;
            }
        }
        if syncs {
            open.file.sync()?;
            records.mark_saved(self.written);
        }
        Ok(())
    }

    /// Replaces the file atomically by one with the records in memory.
    fn replace(&mut self, shared: &JournalShared) -> io::Result<()> {
        let (disk, layout, records) = (&*shared.disk, &shared.layout, &shared.retained);
        let (latest, forgotten, mut end) = (records.latest(), records.usage().forgotten, 0);
        let replaced = replace_file(disk, &layout.retained(), |file| {
            let mut entries = vec![forgotten_entry(forgotten)];
            while let Some(&(last, _)) = entries.last() {
                let bytes = encode(&entries);
                file.write_at(&bytes, end)?;
                end += bytes.len() as u64;
                entries = records.page(last, CHUNK_ENTRIES);
            }
            Ok(())
        });
        // An incomplete draft would take the space that the journal frees.
        let file = replaced.inspect_err(|_| drop(disk.remove(&layout.retained_draft())))?;
        let length = end;
        self.open = Some(OpenFile { file, end, length });
        (self.written, self.forgotten, self.is_incomplete) = (latest, forgotten, false);
        // The new file has these entries. If the old file stays, the next start reads it again.
        let _ = disk.remove(&layout.retained_of_0_2());
        Ok(())
    }
}

// === impl OpenFile ===

impl OpenFile {
    fn append(&mut self, entries: &[RetainedEntry]) -> io::Result<()> {
        let bytes = encode(entries);
        if !bytes.is_empty() {
            self.file.write_at(&bytes, self.end)?;
        }
        self.end += bytes.len() as u64;
        self.length = self.length.max(self.end);
        Ok(())
    }

    fn add_zeros(&mut self) -> io::Result<()> {
        self.file.write_at(&vec![0; RESERVE_BYTES], self.length)?;
        self.length += RESERVE_BYTES as u64;
        Ok(())
    }
}

/// Adds the entries of a file to `records`.
fn read_entries(
    file: &dyn DiskFile,
    size: usize,
    decode: fn(&[u8]) -> Option<RetainedEntry>,
    records: &RetainedRecords,
) -> io::Result<LoadedFile> {
    let (length, mut end) = (file.len()?, 0);
    let mut is_damaged = false;
    for start in (0..length).step_by(CHUNK_ENTRIES * size) {
        let left = usize::try_from(length - start).unwrap_or(usize::MAX);
        let mut bytes = vec![0; left.min(CHUNK_ENTRIES * size)];
        file.read_at(&mut bytes, start)?;
        let (mut entries, mut forgotten) = (Vec::new(), RecordSequence::default());
        for (bytes, count) in bytes.chunks_exact(size).zip(1..) {
            match decode(bytes) {
                Some((FORGOTTEN, record)) => forgotten = forgotten.max(record.sequence),
                Some(entry) => entries.push(entry),
                None => {
                    is_damaged |= !is_unwritten(bytes);
                    continue;
                }
            }
            end = start + count * size as u64;
        }
        records.merge(&entries, forgotten, Timestamp::from_millis(u64::MAX));
    }
    Ok(LoadedFile {
        end: Some(end),
        is_damaged,
    })
}

/// Whether an entry with a wrong checksum is a part of the reserve, or a power cut has torn it. Sectors
/// begin at multiples of 8 bytes in an entry, and the unwritten part has zeros.
fn is_unwritten(entry: &[u8]) -> bool {
    entry.starts_with(&[0; 8]) || entry.ends_with(&[0; 4])
}

fn log_failure(layout: &FolderLayout, error: &io::Error) {
    warn!(
        event = "retained_records_lost",
        file = %layout.retained().display(),
        %error,
        "cannot read or write the records of the retained topics: after a restart, a redrive or a \
         two-way route may replace a retained message with an older one"
    );
}

fn forgotten_entry(sequence: RecordSequence) -> RetainedEntry {
    let record = RetainedRecord {
        sequence,
        ..RetainedRecord::default()
    };
    (FORGOTTEN, record)
}

fn encode(entries: &[RetainedEntry]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(entries.len() * ENTRY_BYTES);
    for (key, record) in entries {
        let start = bytes.len();
        bytes.extend(key.session.to_le_bytes());
        let numbers = [key.topic, record.sequence.0, record.received.as_millis()];
        bytes.extend(numbers.into_iter().flat_map(u64::to_le_bytes));
        bytes.extend(record.two_way.to_bytes());
        bytes.extend(crc32c::crc32c(bytes.split_at(start).1).to_le_bytes());
    }
    bytes
}

/// The fields of an entry, if its checksum is right.
fn checked(entry: &[u8]) -> Option<&[u8]> {
    let (fields, checksum) = entry.split_last_chunk()?;
    (crc32c::crc32c(fields) == u32::from_le_bytes(*checksum)).then_some(fields)
}

fn decode(entry: &[u8]) -> Option<RetainedEntry> {
    let (session, rest) = checked(entry)?.split_first_chunk()?;
    let (topic, rest) = rest.split_first_chunk()?;
    let (sequence, rest) = rest.split_first_chunk()?;
    let (received, rest) = rest.split_first_chunk()?;
    let key = RetainedKey {
        session: u32::from_le_bytes(*session),
        topic: u64::from_le_bytes(*topic),
    };
    let record = RetainedRecord {
        sequence: RecordSequence(u64::from_le_bytes(*sequence)),
        received: Timestamp::from_millis(u64::from_le_bytes(*received)),
        two_way: TwoWayState::from_bytes(rest)?,
    };
    Some((key, record))
}

fn decode_0_2(entry: &[u8]) -> Option<RetainedEntry> {
    let fields = checked(entry)?;
    let topic = u64::from_le_bytes(*fields.first_chunk()?);
    let received = Timestamp::from_millis(u64::from_le_bytes(*fields.last_chunk()?));
    let record = RetainedRecord {
        sequence: RecordSequence::at(received),
        received,
        two_way: TwoWayState::default(),
    };
    Some((RetainedKey { session: 0, topic }, record))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i25_a_damaged_entry_is_left_out() {
        let mut entry = forgotten_entry(RecordSequence(1 << 50));
        (entry.0.topic, entry.1.received) = (7, Timestamp::from_millis(1 << 40));
        let bytes = encode(&[entry]);
        assert_eq!((bytes.len(), decode(&bytes)), (ENTRY_BYTES, Some(entry)));
        assert_eq!(decode(&[0; ENTRY_BYTES]), None, "the reserve");
        for at in 0..ENTRY_BYTES {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert_eq!(decode(&changed), None, "changed at {at}");
        }
    }

    #[test]
    fn i14_a_changed_entry_is_damage_and_a_torn_entry_is_not() {
        let mut entry = forgotten_entry(RecordSequence(1 << 50));
        entry.0.topic = 7;
        let bytes = encode(&[entry]);
        for at in 0..ENTRY_BYTES {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(!is_unwritten(&changed), "changed at {at}");
        }
        for at in (8..ENTRY_BYTES).step_by(8) {
            for lost in [0..at, at..ENTRY_BYTES] {
                let mut torn = bytes.clone();
                torn[lost].fill(0);
                assert!(is_unwritten(&torn), "torn at {at}");
            }
        }
    }
}
