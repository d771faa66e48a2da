//! The records that wait in memory, and the thread that writes them.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use bridge_core::{Clock, JsonPath, MemoryBudget, Timestamp};
use bytes::Bytes;
use futures_channel::oneshot;
use parking_lot::{Condvar, Mutex, MutexGuard};
use tracing::{error, warn};

use crate::block::messages::MessageColumns;
use crate::block::records::RecordColumns;
use crate::key;
use crate::record::{PayloadDigest, TrailRecord};
use crate::seal::ArchiveRecord;
use crate::signing::Checkpoint;
use crate::timeline::{MessageCounts, RecordedTime};
use crate::writer::{RETENTION_INTERVAL, TrailWriter};

/// How long records wait in memory. If the bridge is killed, these records are lost.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);
/// Messages wait this long for a writer that takes no records. Then they go on, and records are lost.
const MAX_WAIT: Duration = Duration::from_secs(2);
/// With more unwritten blocks than this, messages wait for the writer, because a kill would lose them all.
const MAX_WAITING_BLOCKS: usize = 3;

/// How long a seal of the archive may wait if the trail is neither signed nor shared. Each one costs a write to the disk.
const SEAL_INTERVAL: Duration = Duration::from_secs(60);

/// The counts of this many minutes wait for a storage that fails. The oldest ones are forgotten first.
const MAX_WAITING_MINUTES: usize = 1_440;

/// Up to this size, the digest of a payload costs less than handing the payload to the writer thread.
const SMALL_PAYLOAD_BYTES: usize = 512;
/// The thread reads the payloads that wait, and so frees them, when they take this much memory.
const READ_AT_BYTES: usize = 512 << 10;

/// The state that the callers of a [`Trail`](crate::Trail) share with its thread.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    buffer: Mutex<RecordBuffer>,
    changed: Condvar,
    /// Whether [`RecordBuffer::behind_since`] is set. It is read without the lock.
    is_behind: AtomicBool,
}

/// The payload of a record whose digest is still missing.
#[derive(Debug)]
struct UnreadPayload {
    /// The position of the record in its block.
    at: usize,
    payload: Bytes,
    key_path: Option<JsonPath>,
}

#[derive(Debug, Default)]
struct RecordBuffer {
    /// The blocks that are not written yet. Only the writer thread removes one.
    records: VecDeque<(RecordColumns, Vec<UnreadPayload>)>,
    /// The memory of their unread payloads in bytes.
    payload_bytes: usize,
    /// The memory of their columns in bytes.
    record_bytes: usize,
    /// Set while the writer [is behind](Self::is_behind): since when it has taken no records.
    behind_since: Option<Instant>,
    /// In the archive: the blocks that are not written yet, and their size in bytes.
    messages: VecDeque<MessageColumns>,
    message_bytes: usize,
    /// A copy of [`TrailWriter::begins`].
    begins: Option<Timestamp>,
    events: VecDeque<Vec<u8>>,
    /// Their size in bytes.
    event_bytes: usize,
    minutes: VecDeque<(RecordedTime, MessageCounts)>,
    /// The records about the archive that are not written yet, and since when the first one waits.
    archive_records: Vec<ArchiveRecord>,
    unsealed_since: Option<Instant>,
    /// A copy of [`TrailWriter::seals_at_once`].
    seals_at_once: bool,
    /// How many records were lost since the last block.
    lost: u64,
    /// How many were lost before that.
    lost_earlier: u64,
    /// Callers that wait until everything is written.
    flushes: Vec<oneshot::Sender<io::Result<()>>>,
    /// Why the latest attempt to write has failed.
    problem: Option<String>,
    /// Why old records cannot be deleted.
    retention_problem: Option<String>,
    /// A copy of [`TrailWriter::head`].
    head: Option<Checkpoint>,
    /// The latest limit from [`Recorder::set_max_bytes`], and whether the writer has yet to learn
    /// of a lower one.
    max_bytes: Option<u64>,
    has_less_space: bool,
    /// See [`TrailWriter::retention_limit`].
    retention_limit: u64,
    budget: MemoryBudget,
    closing: bool,
    /// The thread has ended, so nothing is recorded any more.
    has_ended: bool,
}

/// The thread that writes a trail. Dropping this value writes the remaining records.
#[derive(Debug)]
pub struct TrailThread {
    recorder: Arc<Recorder>,
    thread: Option<JoinHandle<()>>,
}

/// The work of a trail's thread, for a test in simulated time.
#[doc(hidden)]
pub struct TrailDriver {
    recorder: Arc<Recorder>,
    writer: TrailWriter,
    clock: Arc<dyn Clock>,
}

impl TrailDriver {
    pub(crate) fn new(writer: TrailWriter, clock: Arc<dyn Clock>) -> (Arc<Recorder>, Self) {
        let recorder = Arc::new(Recorder::default());
        recorder.lock().begins = writer.begins;
        let driver = Self {
            recorder: recorder.clone(),
            writer,
            clock,
        };
        (recorder, driver)
    }

    /// Writes the records if somebody waits for them, or if many have been collected.
    pub fn step(&mut self) {
        Recorder::read_payloads(&mut self.recorder.lock());
        if self.recorder.lock().should_flush() {
            self.recorder.write(&mut self.writer, &*self.clock);
        }
    }
}

impl std::fmt::Debug for TrailDriver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TrailDriver").finish_non_exhaustive()
    }
}

impl TrailThread {
    /// `is_shared` says whether other replicas wait for the heartbeats of this one.
    pub(crate) fn start(
        name: &str,
        writer: TrailWriter,
        is_shared: bool,
        clock: Arc<dyn Clock>,
    ) -> io::Result<(Arc<Recorder>, Self)> {
        let recorder = Arc::new(Recorder::default());
        recorder.lock().begins = writer.begins;
        recorder.lock().seals_at_once = writer.seals_at_once();
        let inner = recorder.clone();
        let thread = std::thread::Builder::new().name(name.to_owned());
        let thread = Some(thread.spawn(move || {
            let _over = WriterExitGuard(&inner);
            inner.run(writer, is_shared, &*clock);
        })?);
        Ok((recorder.clone(), Self { recorder, thread }))
    }
}

impl Drop for TrailThread {
    fn drop(&mut self) {
        self.recorder.lock().closing = true;
        self.recorder.changed.notify_one();
        if let Some(thread) = self.thread.take() {
            // A panic of the writer was logged when it happened.
            let _ = thread.join();
        }
    }
}

/// Marks the writer as ended, also when it has panicked.
struct WriterExitGuard<'a>(&'a Recorder);

impl Drop for WriterExitGuard<'_> {
    fn drop(&mut self) {
        let mut waiting = self.0.lock();
        if std::thread::panicking() {
            error!(
                event = "trail_failed",
                "a defect ended the writer of the trail: nothing is recorded until the next start; \
                 please report it"
            );
            waiting.problem = Some("a defect ended the writer of the trail".to_owned());
        }
        waiting.has_ended = true;
        // Dropping the senders ends the calls that wait.
        waiting.flushes.clear();
    }
}

impl UnreadPayload {
    /// The memory that `payload` takes while it waits, in bytes.
    fn bytes(payload: &Bytes) -> usize {
        size_of::<Self>() + payload.len()
    }

    fn total_bytes(all: &[Self]) -> usize {
        all.iter().map(|it| Self::bytes(&it.payload)).sum()
    }

    /// The position of the record, its digest and its key.
    fn read(self) -> (usize, PayloadDigest, Option<String>) {
        let key = self
            .key_path
            .and_then(|path| key::in_payload(&path, &self.payload));
        (self.at, PayloadDigest::of(&self.payload), key)
    }
}

impl RecordBuffer {
    /// A quarter of the memory of the trail, in bytes. Payloads may take one quarter while they wait
    /// for their digests and keys. Records may take three while the storage is slow or fails, and
    /// further ones are lost.
    fn quarter(&self) -> usize {
        usize::try_from(self.budget.trail() / 4).unwrap_or(usize::MAX)
    }

    /// Whether too many blocks wait, or the records take more than a third of their room. The rest of
    /// the room is for the messages in flight.
    fn is_behind(&self) -> bool {
        self.records.len() > MAX_WAITING_BLOCKS || self.record_bytes > self.quarter()
    }

    fn should_read_payloads(&self) -> bool {
        self.payload_bytes >= READ_AT_BYTES.min(self.quarter() / 2)
    }

    /// Whether to write at once. After a failure, records wait for the next regular attempt.
    fn should_flush(&self) -> bool {
        self.closing
            || self.has_less_space && self.max_bytes <= Some(self.retention_limit)
            || !self.flushes.is_empty()
            || self.problem.is_none()
                && (self
                    .records
                    .front()
                    .is_some_and(|(columns, _)| columns.is_full())
                    || self.record_bytes >= self.quarter() / 2
                    || self.messages.front().is_some_and(MessageColumns::is_full)
                    || self.message_bytes as u64 >= self.budget.archive() / 8)
    }

    fn should_seal(&self) -> bool {
        self.unsealed_since.is_some_and(|since| {
            self.seals_at_once
                || self.closing
                || !self.flushes.is_empty()
                || since.elapsed() >= SEAL_INTERVAL
        })
    }

    fn is_idle(&self) -> bool {
        self.records.is_empty()
            && self.messages.is_empty()
            && self.minutes.is_empty()
            && !self.should_seal()
            && self.problem.is_none()
            && !self.has_less_space
            && !self.should_flush()
    }
}

impl Recorder {
    fn lock(&self) -> MutexGuard<'_, RecordBuffer> {
        self.buffer.lock()
    }

    /// Adds a record, with its payload and the path of the key in it. The writer thread reads a large
    /// payload or one with a key, unless too many payloads wait already.
    pub(crate) fn add(
        &self,
        mut record: TrailRecord,
        mut payload: Option<(&Bytes, Option<&JsonPath>)>,
    ) {
        let read_here = payload.take_if(|(payload, key_path)| {
            (key_path.is_none() && payload.len() <= SMALL_PAYLOAD_BYTES) || {
                let waiting = self.lock();
                waiting.payload_bytes + UnreadPayload::bytes(payload) > waiting.quarter()
            }
        });
        if let Some((payload, key_path)) = read_here {
            record.digest = PayloadDigest::of(payload);
            if let Some(path) = key_path {
                record.key = key::in_payload(path, payload);
            }
        }
        let mut guard = self.lock();
        let waiting = &mut *guard;
        let (quarter, was_empty) = (waiting.quarter(), waiting.records.is_empty());
        if waiting.record_bytes >= 3 * quarter || waiting.has_ended {
            waiting.lost += 1;
            return;
        }
        if waiting
            .records
            .back()
            .is_none_or(|(columns, _)| columns.is_full())
        {
            waiting
                .records
                .push_back((RecordColumns::default(), Vec::new()));
        }
        if let Some((columns, unread)) = waiting.records.back_mut() {
            let (before, at) = (columns.bytes(), columns.push(record));
            waiting.record_bytes += columns.bytes() - before;
            if let Some((payload, key_path)) = payload {
                waiting.payload_bytes += UnreadPayload::bytes(payload);
                unread.push(UnreadPayload {
                    at,
                    payload: payload.clone(),
                    key_path: key_path.cloned(),
                });
            }
        }
        if waiting.is_behind() && waiting.behind_since.is_none() {
            waiting.behind_since = Some(Instant::now());
            self.is_behind.store(true, Ordering::Relaxed);
        }
        let wakes = was_empty || waiting.should_flush() || waiting.should_read_payloads();
        drop(guard);
        if wakes {
            self.changed.notify_one();
        }
    }

    /// Lets `push` add a message to the archive, unless too many wait already. One message may exceed
    /// that limit, but its `size` must not displace most of the archive.
    pub(crate) fn add_message(&self, size: u64, push: impl FnOnce(&mut MessageColumns)) {
        let mut guard = self.lock();
        let waiting = &mut *guard;
        let is_too_large = waiting.max_bytes.is_some_and(|max| size > max / 2);
        if waiting.has_ended {
            waiting.lost += 1;
            return;
        }
        let was_empty = waiting.messages.is_empty();
        // A loss needs a block too, which reports it.
        if waiting.messages.back().is_none_or(MessageColumns::is_full) {
            waiting.messages.push_back(MessageColumns::default());
        }
        if is_too_large || waiting.message_bytes as u64 >= waiting.budget.archive() {
            waiting.lost += 1;
        } else if let Some(columns) = waiting.messages.back_mut() {
            let before = columns.bytes();
            push(columns);
            waiting.message_bytes += columns.bytes() - before;
        }
        if was_empty || waiting.should_flush() {
            self.changed.notify_one();
        }
    }

    pub(crate) fn add_minute(&self, minute: (RecordedTime, MessageCounts)) {
        let mut waiting = self.lock();
        if waiting.minutes.len() >= MAX_WAITING_MINUTES {
            waiting.minutes.pop_front();
        }
        waiting.minutes.push_back(minute);
        self.changed.notify_one();
    }

    /// Returns `false` if the writer has ended.
    pub(crate) fn add_archive_records(&self, records: &[ArchiveRecord]) -> bool {
        let mut waiting = self.lock();
        for record in records {
            waiting.archive_records.retain(|it| !record.replaces(it));
            waiting.archive_records.push(*record);
        }
        waiting.unsealed_since.get_or_insert_with(Instant::now);
        if waiting.should_seal() {
            self.changed.notify_one();
        }
        !waiting.has_ended
    }

    pub(crate) fn begins(&self) -> Option<Timestamp> {
        self.lock().begins
    }

    pub(crate) fn is_behind(&self) -> bool {
        self.is_behind.load(Ordering::Relaxed) && {
            let waiting = self.lock();
            let since = waiting.behind_since.filter(|_| waiting.problem.is_none());
            since.is_some_and(|since| since.elapsed() < MAX_WAIT)
        }
    }

    pub(crate) fn set_max_bytes(&self, bytes: u64) {
        let mut waiting = self.lock();
        if waiting
            .max_bytes
            .replace(bytes)
            .is_none_or(|old| bytes < old)
        {
            waiting.has_less_space = true;
            self.changed.notify_one();
        }
    }

    pub(crate) fn limit_memory(&self, budget: MemoryBudget) {
        self.lock().budget = budget;
    }

    pub(crate) fn add_lost(&self, count: u64) {
        self.lock().lost += count;
    }

    /// Adds `event`, if there is one. The future is ready when everything that was added so far is
    /// durable, or an attempt to write it has failed.
    pub(crate) fn flush(
        &self,
        event: Option<Vec<u8>>,
    ) -> impl Future<Output = io::Result<()>> + use<> {
        let (sender, written) = oneshot::channel();
        let mut waiting = self.lock();
        let size = event.as_ref().map_or(0, Vec::len);
        if waiting.event_bytes + size > waiting.quarter() {
            waiting.lost += 1;
            let _ = sender.send(Err(io::Error::other("too many events wait for the trail")));
        } else if !waiting.has_ended {
            waiting.event_bytes += size;
            waiting.events.extend(event);
            waiting.flushes.retain(|flush| !flush.is_canceled());
            waiting.flushes.push(sender);
        } else if event.is_some() {
            waiting.lost += 1;
        } else if waiting.problem.is_none() {
            let _ = sender.send(Ok(()));
        }
        drop(waiting);
        self.changed.notify_one();
        async {
            let ended = |_| io::Error::other("the writer of the trail has ended");
            written.await.map_err(ended)?
        }
    }

    /// The number of records that were lost since the start.
    pub(crate) fn lost(&self) -> u64 {
        let waiting = self.lock();
        waiting.lost + waiting.lost_earlier
    }

    /// Whether records were lost that no block reports yet.
    pub(crate) fn has_unreported_loss(&self) -> bool {
        self.lock().lost > 0
    }

    /// `None` if this process has written no block yet.
    pub(crate) fn head(&self) -> Option<Checkpoint> {
        self.lock().head.clone()
    }

    pub(crate) fn problem(&self) -> Option<String> {
        let waiting = self.lock();
        let problem = waiting.problem.as_ref();
        problem.or(waiting.retention_problem.as_ref()).cloned()
    }

    fn run(&self, mut writer: TrailWriter, is_shared: bool, clock: &dyn Clock) {
        while !self.write(&mut writer, clock) {
            let mut waiting = self.lock();
            if !is_shared {
                let idle = |waiting: &mut RecordBuffer| waiting.is_idle();
                self.changed
                    .wait_while_for(&mut waiting, idle, RETENTION_INTERVAL);
            }
            let due = Instant::now() + FLUSH_INTERVAL;
            while !waiting.should_flush() && Instant::now() < due {
                if waiting.should_read_payloads() {
                    Self::read_payloads(&mut waiting);
                } else {
                    self.changed.wait_until(&mut waiting, due);
                }
            }
        }
    }

    /// Completes the records whose payloads wait, and frees these. The lock is released meanwhile.
    fn read_payloads(waiting: &mut MutexGuard<'_, RecordBuffer>) {
        let unread = waiting.records.iter_mut().map(|(_, it)| std::mem::take(it));
        let unread: Vec<_> = unread.collect();
        for (block, unread) in unread.into_iter().enumerate() {
            let bytes = UnreadPayload::total_bytes(&unread);
            let read = || unread.into_iter().map(UnreadPayload::read).collect();
            let read: Vec<_> = MutexGuard::unlocked(waiting, read);
            let waiting = &mut **waiting;
            waiting.payload_bytes -= bytes;
            if let Some((columns, _)) = waiting.records.get_mut(block) {
                let before = columns.bytes();
                for (at, digest, key) in read {
                    columns.complete(at, digest, key);
                }
                waiting.record_bytes += columns.bytes() - before;
            }
        }
    }

    /// Runs one cycle and answers the callers that wait for it. Returns whether the run has ended.
    fn write(&self, writer: &mut TrailWriter, clock: &dyn Clock) -> bool {
        let mut flushes = Vec::new();
        let written = self.cycle(writer, clock, &mut flushes);
        let mut waiting = self.lock();
        waiting.problem = written.as_ref().err().map(ToString::to_string);
        waiting
            .retention_problem
            .clone_from(&writer.retention_problem);
        waiting.head.clone_from(&writer.head);
        waiting.begins = writer.begins;
        waiting.retention_limit = writer.retention_limit();
        if written.is_err() {
            flushes.append(&mut waiting.flushes);
        }
        drop(waiting);
        for flush in flushes {
            let result = written.as_ref().map(|_| ());
            let _ = flush.send(result.map_err(|error| io::Error::other(error.to_string())));
        }
        // A stop does not wait for a storage that fails.
        written.unwrap_or_else(|error| {
            let is_closing = self.lock().closing;
            if is_closing {
                warn!(
                    event = "trail_not_completed",
                    %error,
                    "the bridge stops while the trail or the archive cannot be written, so its latest records are lost"
                );
            }
            is_closing
        })
    }

    /// Writes what has been added up to now. Moves the callers that wait for it to `flushes`.
    /// Returns whether the run has ended.
    fn cycle(
        &self,
        writer: &mut TrailWriter,
        clock: &dyn Clock,
        flushes: &mut Vec<oneshot::Sender<io::Result<()>>>,
    ) -> io::Result<bool> {
        let (began, mut waiting) = (Instant::now(), self.lock());
        let (record_blocks, events) = (waiting.records.len(), waiting.events.len());
        let (blocks, closing) = (waiting.messages.len(), waiting.closing);
        let should_seal = waiting.should_seal();
        waiting.has_less_space = false;
        if let Some(bytes) = waiting.max_bytes {
            writer.set_max_bytes(bytes);
        }
        writer.max_dictionary_bytes = waiting.quarter();
        flushes.append(&mut waiting.flushes);
        drop(waiting);
        writer.jumps = clock.history().jumps();
        // While this fails, the buffer keeps the rest, within its limits.
        writer.write_pending(clock.wall())?;
        for _ in 0..record_blocks {
            let mut waiting = self.lock();
            let (mut columns, unread) = waiting.records.pop_front().unwrap_or_default();
            waiting.payload_bytes -= UnreadPayload::total_bytes(&unread);
            waiting.record_bytes -= columns.bytes();
            let is_behind = waiting.is_behind();
            waiting.behind_since = is_behind.then(Instant::now);
            self.is_behind.store(is_behind, Ordering::Relaxed);
            let lost = std::mem::take(&mut waiting.lost);
            waiting.lost_earlier += lost;
            drop(waiting);
            for (at, digest, key) in unread.into_iter().map(UnreadPayload::read) {
                columns.complete(at, digest, key);
            }
            writer.write_records(columns, lost, clock.wall())?;
        }
        for _ in 0..blocks {
            let mut waiting = self.lock();
            let columns = waiting.messages.pop_front().unwrap_or_default();
            waiting.message_bytes -= columns.bytes();
            let lost = std::mem::take(&mut waiting.lost);
            waiting.lost_earlier += lost;
            drop(waiting);
            writer.write_messages(columns, lost, clock.wall())?;
        }
        for _ in 0..events {
            let mut waiting = self.lock();
            let event = waiting.events.pop_front().unwrap_or_default();
            waiting.event_bytes -= event.len();
            drop(waiting);
            writer.write_event(event, clock.wall())?;
        }
        if should_seal {
            let mut waiting = self.lock();
            waiting.unsealed_since = None;
            let records = std::mem::take(&mut waiting.archive_records);
            drop(waiting);
            writer.write_seals(records, clock.wall())?;
        }
        let next_minute = || self.lock().minutes.pop_front();
        while let Some(minute) = next_minute() {
            writer.write_minute(minute, clock.wall())?;
        }
        if closing {
            let lost = std::mem::take(&mut self.lock().lost);
            writer.end(lost, clock.wall())?;
        } else {
            writer.maintain(clock.wall())?;
            writer.heartbeat(began.elapsed())?;
        }
        Ok(closing)
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::{MessageId, Name, Timestamp, Topic};

    use super::*;
    use crate::record::{MessageOutcome, MessagePath};

    #[test]
    fn only_a_limit_that_deletes_records_is_applied_at_once() {
        let recorder = Recorder::default();
        recorder.lock().retention_limit = 2_000;
        recorder.set_max_bytes(3_000);
        assert!(!recorder.lock().should_flush());
        recorder.set_max_bytes(1_000);
        assert!(recorder.lock().should_flush());
    }

    #[test]
    fn i30_callers_wait_long_before_records_are_lost_but_not_for_a_storage_that_fails() {
        let record = TrailRecord {
            id: MessageId::new(Timestamp::default(), [0; 10]),
            cause: None,
            original: None,
            is_resent: false,
            clock_period: None,
            message_path: MessagePath {
                binding: None,
                session: Name::parse("s").unwrap(),
                topic: Topic::parse("t").unwrap(),
                sent_to: None,
            },
            ended: Timestamp::default(),
            took: Duration::ZERO,
            outcome: MessageOutcome::Delivered,
            entry: None,
            size: 0,
            digest: PayloadDigest::default(),
            key: None,
        };
        let with_much_memory = Recorder::default();
        (0..50_000).for_each(|_| with_much_memory.add(record.clone(), None));
        assert!(with_much_memory.is_behind());

        let (recorder, budget) = (Recorder::default(), MemoryBudget::new(0));
        recorder.limit_memory(budget);
        while !recorder.is_behind() && recorder.lost() == 0 {
            recorder.add(record.clone(), None);
        }
        recorder.lock().problem = Some("the disk is full".to_owned());
        assert!(!recorder.is_behind());
        // Each message in flight counts as at least 1 KiB.
        for _ in 0..budget.bindings() >> 10 {
            recorder.add(record.clone(), None);
        }
        assert_eq!(recorder.lost(), 0);
    }
}
