//! The trail: a record of what became of each message at each binding. It is kept after the message
//! has settled.
//!
//! [`Trail::record`] only appends to a list in memory. A separate thread writes this list once a
//! second as one compressed block, so the trail never holds up a message. If the disk is full or
//! slow, or the bridge is killed, records are lost, and the next block contains their number.
//! [`Trail::search`] reads the files while they are written. [`verify`] shows whether a block was
//! changed or removed.
//!
//! The trail never contains a payload, only its length and its digest.

mod block;
mod file;
mod record;
mod search;
mod verify;
mod writer;
#[doc(hidden)]
pub mod testing {
    pub use crate::writer::TrailWriter;
}

use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use bridge_core::{Clock, Timestamp};
use bytes::Bytes;
use futures_channel::oneshot;
use tracing::{error, info, warn};

pub use self::file::{ChainHash, TrailGap};
pub use self::record::{
    DropPolicy, MessageOutcome, MessagePath, OutcomeKind, PayloadDigest, TrailRecord,
    UnknownOutcome,
};
pub use self::search::{InvalidTrailPosition, SearchResult, TrailPosition, TrailQuery, visit};
pub use self::verify::{IntegrityError, IntegrityErrorKind, VerifyReport, verify};
pub use self::writer::TrailRetention;
use self::writer::TrailWriter;

/// How long records wait in memory. If the bridge is killed, these records are lost.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);
/// How many records may wait in memory while the disk is slow. Further ones are lost.
const MAX_BUFFERED_RECORDS: usize = 4 * block::MAX_RECORDS;
/// How many bytes of payloads may wait for their digests.
const MAX_BUFFERED_BYTES: usize = 32 << 20;

/// Records and finds messages of a running bridge. Cheap to clone. The default records nothing.
#[derive(Debug, Clone, Default)]
pub struct Trail {
    folder: Option<Arc<Path>>,
    writer: Option<Arc<TrailShared>>,
    /// Whether a bridge is writing the trail.
    is_written: bool,
}

#[derive(Debug, Default)]
struct TrailShared {
    buffer: Mutex<RecordBuffer>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct RecordBuffer {
    /// The records, with their payloads if the digests are still missing.
    records: VecDeque<(TrailRecord, Option<Bytes>)>,
    /// The size of these payloads in bytes.
    bytes: usize,
    /// How many records were lost since the last block.
    lost: u64,
    lost_total: u64,
    /// Callers of [`Trail::flush`] that wait.
    flushes: Vec<oneshot::Sender<()>>,
    closing: bool,
    /// The writer has ended, so nothing is recorded any more.
    has_ended: bool,
}

/// The thread that writes a trail. Dropping this value writes the remaining records.
#[derive(Debug)]
pub struct TrailThread {
    shared: Arc<TrailShared>,
    thread: Option<JoinHandle<()>>,
}

impl Trail {
    /// Opens the trail in `folder` and starts to write. There must be no other writer.
    ///
    /// # Errors
    ///
    /// Fails if the folder cannot be created or read, or if the writer thread cannot be started.
    pub fn open(
        folder: &Path,
        limits: TrailRetention,
        clock: Arc<dyn Clock>,
    ) -> io::Result<(Self, TrailThread)> {
        let writer = TrailWriter::open(folder, limits, clock.wall())?;
        if writer.was_killed {
            warn!(
                event = "trail_cut_short",
                "the previous run was killed or lost its power: the last second of its trail may \
                 be missing"
            );
        }
        let shared = Arc::new(TrailShared::default());
        let thread = std::thread::Builder::new()
            .name("trail".to_owned())
            .spawn({
                let shared = shared.clone();
                move || {
                    let _over = WriterExitGuard(&shared);
                    shared.write(writer, &*clock);
                }
            })?;
        let keeper = TrailThread {
            shared: shared.clone(),
            thread: Some(thread),
        };
        let trail = Self {
            folder: Some(folder.into()),
            writer: Some(shared),
            is_written: true,
        };
        Ok((trail, keeper))
    }

    /// Opens the trail in `folder` only for reading. `is_written` says whether a bridge is writing
    /// it.
    pub fn reading(folder: &Path, is_written: bool) -> Self {
        Self {
            folder: Some(folder.into()),
            writer: None,
            is_written,
        }
    }

    /// Searches for at most `most` records. This call blocks the thread.
    ///
    /// # Errors
    ///
    /// Fails if the folder or one of its files cannot be read. Damaged blocks are not an error: the
    /// result counts them.
    pub fn search(&self, query: &TrailQuery, most: usize) -> io::Result<SearchResult> {
        match &self.folder {
            Some(folder) => search::search(folder, query, most, self.is_written),
            None => Ok(SearchResult::default()),
        }
    }

    /// When the trail begins, if there is one.
    pub fn begins(&self) -> Option<Timestamp> {
        search::earliest(self.folder.as_ref()?)
    }

    /// Adds a record. `record` is called only if the trail is on. The writer computes the digest of
    /// `payload` later.
    pub fn record(&self, payload: &Bytes, record: impl FnOnce() -> TrailRecord) {
        let Some(shared) = &self.writer else { return };
        let mut record = record();
        let mut waiting = shared.lock();
        if waiting.records.len() >= MAX_BUFFERED_RECORDS || waiting.has_ended {
            waiting.lost += 1;
            return;
        }
        let payload = if waiting.bytes + payload.len() <= MAX_BUFFERED_BYTES {
            waiting.bytes += payload.len();
            Some(payload.clone())
        } else {
            drop(waiting);
            record.digest = PayloadDigest::of(payload);
            waiting = shared.lock();
            None
        };
        waiting.records.push_back((record, payload));
        let wakes = waiting.records.len() == 1 || waiting.should_flush();
        drop(waiting);
        if wakes {
            shared.changed.notify_one();
        }
    }

    /// Waits until a search can find everything that was recorded so far. Returns `false` if this
    /// cannot be known, because another process writes the trail.
    pub async fn flush(&self) -> bool {
        let Some(shared) = &self.writer else {
            return !self.is_written;
        };
        let (sender, written) = oneshot::channel();
        {
            let mut waiting = shared.lock();
            if waiting.has_ended {
                return true;
            }
            waiting.flushes.push(sender);
        }
        shared.changed.notify_one();
        // An error means that the writer has ended. It has written everything that it could.
        let _ = written.await;
        true
    }

    /// The number of records that could not be written since the start.
    pub fn lost(&self) -> u64 {
        self.writer.as_ref().map_or(0, |shared| {
            let waiting = shared.lock();
            waiting.lost_total + waiting.lost
        })
    }
}

impl Drop for TrailThread {
    fn drop(&mut self) {
        self.shared.lock().closing = true;
        self.shared.changed.notify_one();
        if let Some(thread) = self.thread.take() {
            // A panic of the writer was logged when it happened.
            let _ = thread.join();
        }
    }
}

/// Marks the writer as ended, also when it has panicked.
struct WriterExitGuard<'a>(&'a TrailShared);

impl Drop for WriterExitGuard<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            error!(
                event = "trail_failed",
                "a defect ended the writer of the trail: nothing is recorded until the next start; \
                 please report it"
            );
        }
        let mut waiting = self.0.lock();
        waiting.has_ended = true;
        // Dropping the senders ends the calls that wait.
        waiting.flushes.clear();
    }
}

impl RecordBuffer {
    /// Whether to write the records at once.
    fn should_flush(&self) -> bool {
        self.closing
            || !self.flushes.is_empty()
            || self.records.len() >= block::MAX_RECORDS
            || self.bytes >= MAX_BUFFERED_BYTES / 2
    }
}

impl TrailShared {
    fn lock(&self) -> MutexGuard<'_, RecordBuffer> {
        self.buffer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self, mut writer: TrailWriter, clock: &dyn Clock) {
        let mut fails = false;
        loop {
            let idle =
                |waiting: &mut RecordBuffer| waiting.records.is_empty() && !waiting.should_flush();
            let waiting = self.changed.wait_while(self.lock(), idle);
            let waiting = waiting.unwrap_or_else(PoisonError::into_inner);
            let collected = self
                .changed
                .wait_timeout_while(waiting, FLUSH_INTERVAL, |waiting| !waiting.should_flush());
            let (mut waiting, _) = collected.unwrap_or_else(PoisonError::into_inner);
            let count = waiting.records.len().min(block::MAX_RECORDS);
            let taken: Vec<_> = waiting.records.drain(..count).collect();
            let bytes: usize = taken
                .iter()
                .flat_map(|(_, payload)| payload)
                .map(Bytes::len)
                .sum();
            waiting.bytes -= bytes;
            let is_all = waiting.records.is_empty();
            let flushes = if is_all {
                std::mem::take(&mut waiting.flushes)
            } else {
                Vec::new()
            };
            let ends = waiting.closing && is_all;
            let lost = if taken.is_empty() && !ends {
                0
            } else {
                std::mem::take(&mut waiting.lost)
            };
            drop(waiting);
            let hashed = taken.into_iter().map(|(record, payload)| match payload {
                Some(payload) => TrailRecord {
                    digest: PayloadDigest::of(&payload),
                    ..record
                },
                None => record,
            });
            let records: Vec<TrailRecord> = hashed.collect();
            let written = if records.is_empty() {
                Ok(())
            } else {
                writer.write(&records, lost, clock.wall())
            };
            let written = written.and_then(|()| {
                // If there were records, the lost ones were already written with them.
                let lost = if records.is_empty() { lost } else { 0 };
                if ends {
                    writer.end(lost, clock.wall())
                } else {
                    Ok(())
                }
            });
            if ends || !records.is_empty() {
                self.log_result(&written, records.len() as u64, lost, &mut fails);
            }
            for flush in flushes {
                let _ = flush.send(());
            }
            if ends {
                return;
            }
        }
    }

    fn log_result(&self, written: &io::Result<()>, records: u64, lost: u64, fails: &mut bool) {
        match written {
            Ok(()) => {
                self.lock().lost_total += lost;
                if std::mem::take(fails) {
                    info!(event = "trail_recovered", "the trail is written again");
                }
            }
            Err(error) => {
                self.lock().lost += records + lost;
                if !std::mem::replace(fails, true) {
                    error!(
                        event = "trail_failed",
                        %error,
                        "cannot write the trail: retrying; until then, it does not record what \
                         becomes of messages. The messages themselves are not affected"
                    );
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
