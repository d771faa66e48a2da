//! Remembers when the newest retained message of each topic was received, so that a redrive does
//! not replace it with an older one (I08).
//!
//! The file `retained` is a list of entries of 20 bytes: a digest of binding and topic, the time in
//! milliseconds, and the CRC-32C of both, all little-endian. The latest time of a digest counts. New
//! entries are appended, and the file is replaced when it has grown to twice the limit.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Timestamp, Topic};
use tracing::warn;

use crate::disk::{DiskFile, FileSystem, FolderLayout, OpenMode, replace_file};
use crate::shared::JournalShared;

/// How many topics are remembered. They take about 2 MB of memory.
const MAX_TOPICS: usize = 100_000;
const ENTRY_BYTES: usize = 20;
const MAX_FILE_BYTES: u64 = 2 * (MAX_TOPICS * ENTRY_BYTES) as u64;
/// The digest under which the latest time of the forgotten topics is kept.
const FORGOTTEN: u64 = 0;
/// How long a written entry waits for its sync, and a failed write for the next attempt.
const SYNC_DELAY: Duration = Duration::from_secs(5);

/// The times in memory.
#[derive(Debug, Default)]
pub(crate) struct RetainedTimes {
    newest: HashMap<u64, Timestamp>,
    /// The entries that the file does not have yet.
    unwritten: HashMap<u64, Timestamp>,
}

/// Keeps the file up to date. Only the writer of the journal uses it.
#[derive(Debug, Default)]
pub(crate) struct RetainedFile {
    /// The file and its length; `None` if it has to be replaced first.
    open: Option<(Arc<dyn DiskFile>, u64)>,
    /// When to sync, or to repeat a failed write.
    pub(crate) due_at: Option<Duration>,
    has_failed: bool,
}

// === impl RetainedTimes ===

impl RetainedTimes {
    /// Reads the file. Damaged entries are left out.
    pub(crate) fn read(disk: &dyn FileSystem, layout: &FolderLayout) -> Self {
        let read = || {
            let file = disk.open(&layout.retained(), OpenMode::Read)?;
            let length = file.len()?.min(MAX_FILE_BYTES);
            let mut bytes = vec![0; usize::try_from(length).unwrap_or_default()];
            file.read_at(&mut bytes, 0).map(|()| bytes)
        };
        let mut times = Self::default();
        match read() {
            Ok(bytes) => {
                for (digest, at) in bytes.chunks_exact(ENTRY_BYTES).filter_map(decode) {
                    times.raise(digest, at);
                }
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => log_failure(layout, &error),
        }
        times
    }

    /// Records that a message of `topic` that was received at `received` is retained.
    pub(crate) fn record(&mut self, binding: &BindingKey, topic: &Topic, received: Timestamp) {
        let digest = digest(binding, topic);
        let newest = self.raise(digest, received);
        if self.unwritten.len() < MAX_TOPICS {
            self.unwritten.insert(digest, newest);
        } else {
            self.unwritten.insert(FORGOTTEN, newest);
        }
    }

    /// Whether a message of `topic` that was received after `received` is retained. For a topic
    /// that may have been forgotten, the answer is yes.
    pub(crate) fn has_newer(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        received: Timestamp,
    ) -> bool {
        let newest = self.newest.get(&digest(binding, topic));
        let newest = newest.or_else(|| self.newest.get(&FORGOTTEN));
        newest.is_some_and(|newest| received < *newest)
    }

    fn raise(&mut self, digest: u64, at: Timestamp) -> Timestamp {
        if self.newest.len() >= MAX_TOPICS {
            self.forget_older_half();
        }
        let newest = self.newest.entry(digest).or_default();
        *newest = at.max(*newest);
        *newest
    }

    fn forget_older_half(&mut self) {
        let mut times: Vec<_> = self.newest.values().copied().collect();
        let (_, &mut median, _) = times.select_nth_unstable(self.newest.len() / 2);
        self.newest.retain(|_, at| *at > median);
        self.newest.entry(FORGOTTEN).or_insert(median);
    }
}

// === impl RetainedFile ===

impl RetainedFile {
    /// Writes the new entries, and syncs if that is due or the journal is `closing`.
    pub(crate) fn update(&mut self, shared: &JournalShared, now: Duration, closing: bool) {
        let is_due = self.due_at.is_some_and(|at| closing || at <= now);
        if self.has_failed && !is_due {
            return;
        }
        let new = std::mem::take(&mut shared.lock().retained.unwritten);
        if new.is_empty() && !is_due {
            return;
        }
        let syncs = is_due || closing;
        let result = self.write(shared, &new, syncs);
        if let Err(error) = &result
            && !self.has_failed
        {
            log_failure(&shared.layout, error);
        }
        self.has_failed = result.is_err();
        self.due_at = match result {
            Ok(()) if syncs => None,
            Ok(()) => self.due_at.or(Some(now + SYNC_DELAY)),
            Err(_) => Some(now + SYNC_DELAY),
        };
    }

    fn write(
        &mut self,
        shared: &JournalShared,
        new: &HashMap<u64, Timestamp>,
        syncs: bool,
    ) -> io::Result<()> {
        let bytes = encode(new);
        let added = bytes.len() as u64;
        self.open = Some(match self.open.take() {
            Some((file, length)) if length + added <= MAX_FILE_BYTES => {
                file.write_at(&bytes, length)?;
                if syncs {
                    file.sync()?;
                }
                (file, length + added)
            }
            _ => replace(shared)?,
        });
        Ok(())
    }
}

/// Replaces the file atomically by one with the times in memory.
fn replace(shared: &JournalShared) -> io::Result<(Arc<dyn DiskFile>, u64)> {
    let (disk, path) = (&shared.disk, shared.layout.retained());
    let bytes = encode(&shared.lock().retained.newest);
    let file = replace_file(&**disk, &path, |file| file.write_at(&bytes, 0))?;
    Ok((file, bytes.len() as u64))
}

fn log_failure(layout: &FolderLayout, error: &io::Error) {
    warn!(
        event = "retained_times_lost",
        file = %layout.retained().display(),
        %error,
        "cannot read or write when the retained messages were received: after a restart, a redrive \
         may replace a retained message with an older one"
    );
}

/// FNV-1a with 64 bits: the digest is stored, so it must be the same in every version.
fn digest(binding: &BindingKey, topic: &Topic) -> u64 {
    let texts = [
        binding.route.as_str(),
        binding.binding.as_str(),
        topic.as_str(),
    ];
    let bytes = texts.into_iter().flat_map(|text| text.bytes().chain([0]));
    bytes.fold(0xcbf2_9ce4_8422_2325, |digest, byte| {
        (digest ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

fn encode(times: &HashMap<u64, Timestamp>) -> Vec<u8> {
    let mut entries: Vec<_> = times.iter().collect();
    // The same times give the same file, so that a simulation can be repeated.
    entries.sort_unstable();
    let mut bytes = Vec::with_capacity(entries.len() * ENTRY_BYTES);
    for (digest, at) in entries {
        let body = (u128::from(at.as_millis()) << 64 | u128::from(*digest)).to_le_bytes();
        bytes.extend_from_slice(&body);
        bytes.extend_from_slice(&crc32c::crc32c(&body).to_le_bytes());
    }
    bytes
}

fn decode(entry: &[u8]) -> Option<(u64, Timestamp)> {
    let (body, checksum) = entry.split_last_chunk()?;
    let digest = u64::from_le_bytes(*body.first_chunk()?);
    let at = Timestamp::from_millis(u64::from_le_bytes(*body.last_chunk()?));
    (crc32c::crc32c(body) == u32::from_le_bytes(*checksum)).then_some((digest, at))
}

#[cfg(test)]
mod tests {
    use bridge_core::Name;

    use super::*;

    #[test]
    fn i34_a_forgotten_topic_counts_as_overtaken_and_a_recent_one_is_exact() {
        let binding = BindingKey::new(Name::parse("r").unwrap(), Name::parse("b").unwrap());
        let topic = |number: u64| Topic::parse(&format!("t/{number}")).unwrap();
        let (at, last) = (Timestamp::from_millis, 2 * MAX_TOPICS as u64);
        let mut times = RetainedTimes::default();
        for number in 10..=last {
            times.record(&binding, &topic(number), at(number));
        }
        assert!(times.newest.len().max(times.unwritten.len()) <= MAX_TOPICS + 1);
        assert!(times.has_newer(&binding, &topic(10), at(9)));
        assert!(times.has_newer(&binding, &topic(last), at(last - 1)));
        assert!(!times.has_newer(&binding, &topic(last), at(last)));
        assert!(!times.has_newer(&binding, &topic(0), at(last - 1)));
    }

    #[test]
    fn i25_a_damaged_entry_is_left_out() {
        let time = (7, Timestamp::from_millis(1 << 40));
        let bytes = encode(&HashMap::from([time]));
        assert_eq!(decode(&bytes), Some(time));
        for at in 0..ENTRY_BYTES {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert_eq!(decode(&changed), None, "changed at {at}");
        }
    }
}
