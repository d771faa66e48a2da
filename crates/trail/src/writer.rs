//! Writing the trail: adds blocks, begins new segments, and deletes the oldest ones.

use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use bridge_core::{Clock, ClockJumps, Timestamp};
use tracing::{error, warn};

use crate::audit::AuditOptions;
use crate::block::messages::MessageColumns;
use crate::block::records::{PathDictionary, RecordColumns};
use crate::block::{BlockEncoder, TrailBlock};
use crate::chain::ChainHash;
use crate::chain_event::{ChainEvent, RetentionRecord};
use crate::gap::{GapCause, TrailGap};
use crate::record::TrailRecord;
use crate::seal::{ArchiveRecord, ArchiveRecorder, Seal};
use crate::segment::{self, BlockReader, HEADER};
use crate::signing::{Checkpoint, SigningKey};
use crate::storage::{TrailCatalog, TrailSegment, TrailStorage};
use crate::summary::SegmentSummary;
use crate::timeline::{MessageCounts, RecordedTime};
use crate::{key_filter, spool};

/// A chain is split into about this many segments, so that its oldest part can be deleted.
const TARGET_SEGMENT_COUNT: u32 = 16;
/// By size, the archive has more, because each page of a search reads its first segment twice.
const ARCHIVE_SEGMENT_COUNT: u32 = 64;
/// A search reads a whole segment before it can stop, and a database deletes it in one statement.
const MAX_SEGMENT_BYTES: u64 = 256 << 20;
/// The default of [`TrailWriter::max_dictionary_bytes`].
const MAX_DICTIONARY_BYTES: usize = 16 << 20;
/// A new segment begins after this many keys. The writer keeps eight bytes for each one, and a
/// search by key decompresses all keys of a segment whose filter has the key.
const MAX_SEGMENT_KEYS: usize = 1 << 19;
/// How often the retention looks for old segments while the trail has room.
pub(crate) const RETENTION_INTERVAL: Duration = Duration::from_secs(60);

/// How much of the trail is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TrailRetention {
    /// A segment is deleted when all its records are older than this.
    pub keep: Duration,
    /// The space for the segments of all chains.
    pub max_bytes: u64,
}

/// The only writer of a chain.
#[derive(Debug)]
pub struct TrailWriter {
    storage: Arc<dyn TrailStorage>,
    limits: TrailRetention,
    audit: AuditOptions,
    /// `Some` if the chain is that of the archive. The trail records its blocks and its deletions.
    sealer: Option<Arc<dyn ArchiveRecorder>>,
    /// The newest durable block of this process, without the name of the bridge and the signature.
    pub(crate) head: Option<Checkpoint>,
    /// The files of offline commands that could not be taken. They are tried again at the next start.
    failed_spools: BTreeSet<PathBuf>,
    current: Option<CurrentSegment>,
    /// The chain of the last block.
    chain: ChainHash,
    /// The lowest number that the next segment may have. Numbers and stamps increase even if the
    /// clock was set back.
    next_number: u64,
    /// The period without records before the next segment.
    gap: Option<TrailGap>,
    /// The blocks that are not written yet, because the storage has failed.
    pending: VecDeque<PendingBlock>,
    /// The retention runs again when this many bytes were written.
    bytes_until_retention: u64,
    /// It also runs again an interval after this time.
    last_retention: Timestamp,
    /// A jump of the clock makes no record older. Otherwise it would delete the messages that a repair needs (I42).
    pub(crate) jumps: ClockJumps,
    /// Why the latest run of the retention has failed.
    pub(crate) retention_problem: Option<String>,
    /// The segment that the retention could not read at its latest attempt.
    unreadable: Option<u64>,
    /// Segments for which the catalog has no summary, because an older program wrote them.
    unsummarised: Vec<TrailSegment>,
    /// Whether the previous run was killed.
    pub(crate) was_killed: bool,
    /// A new segment begins when the paths of the current one take more memory than this. The writer
    /// and each search keep them there.
    pub(crate) max_dictionary_bytes: usize,
    /// When the oldest segment begins, as of the latest retention.
    pub(crate) begins: Option<Timestamp>,
}

#[derive(Debug)]
struct CurrentSegment {
    number: u64,
    header: Vec<u8>,
    /// How many segments fill the space.
    segment_count: u32,
    signing_key: Option<SigningKey>,
    begun: Timestamp,
    summary: SegmentSummary,
    paths: PathDictionary,
    key_hashes: Vec<u64>,
    /// The positions of the latest minute and of the latest other event, or 0. See [`ChainEvent::Minute`].
    last_minute: u64,
    last_other_event: u64,
    /// The period without records that the header contains.
    gap: Option<TrailGap>,
    /// The bytes of the first pending block, and the summary with them. A write that has failed may
    /// have had its effect, so the next attempt writes the same bytes.
    attempt: Option<(Vec<u8>, SegmentSummary)>,
}

#[derive(Debug)]
enum PendingBlock {
    Records {
        columns: Box<RecordColumns>,
        lost: u64,
    },
    Messages {
        columns: Box<MessageColumns>,
        lost: u64,
    },
    Seals(Vec<ArchiveRecord>),
    Event(Vec<u8>),
    Minute(RecordedTime, MessageCounts),
    Close {
        ends_run: bool,
        lost: u64,
    },
}

impl CurrentSegment {
    const fn is_empty(&self) -> bool {
        self.summary.length <= HEADER as u64
    }

    fn is_full(&self, limits: TrailRetention, max_paths: usize, now: Timestamp) -> bool {
        let most = limits.max_bytes / u64::from(self.segment_count);
        !self.is_empty()
            && self.attempt.is_none()
            && (self.summary.length >= most.min(MAX_SEGMENT_BYTES)
                || now.since(self.begun) >= limits.keep / TARGET_SEGMENT_COUNT
                || self.paths.bytes > max_paths
                || self.key_hashes.len() >= MAX_SEGMENT_KEYS)
    }

    /// Appends `block` to this segment.
    fn append(
        &mut self,
        storage: &dyn TrailStorage,
        block: &PendingBlock,
        now: Timestamp,
    ) -> io::Result<()> {
        let attempt = match self.attempt.take() {
            Some(attempt) => attempt,
            None => self.encode(block, now)?,
        };
        let (bytes, summary) = self.attempt.insert(attempt);
        storage.append(self.number, bytes, summary)?;
        match block {
            PendingBlock::Close { ends_run, .. } => {
                storage.finish(self.number, summary, *ends_run)?;
            }
            PendingBlock::Event(_) => self.last_other_event = summary.last_event,
            PendingBlock::Minute(..) => self.last_minute = summary.last_event,
            PendingBlock::Records { .. }
            | PendingBlock::Messages { .. }
            | PendingBlock::Seals(_) => {}
        }
        self.summary = *summary;
        self.attempt = None;
        Ok(())
    }

    fn encode(
        &mut self,
        block: &PendingBlock,
        now: Timestamp,
    ) -> io::Result<(Vec<u8>, SegmentSummary)> {
        let mut summary = self.summary;
        let after = summary.stamp;
        let encoder = BlockEncoder { now, after };
        let mut body = match block {
            PendingBlock::Records { columns, lost } => {
                self.key_hashes.extend(columns.keys().map(key_filter::hash));
                encoder.records(columns, *lost, &mut self.paths)
            }
            PendingBlock::Messages { columns, lost } => encoder.messages(columns, *lost),
            PendingBlock::Seals(records) => encoder.seals(records),
            PendingBlock::Event(bytes) => encoder.event(summary.last_event, bytes),
            &PendingBlock::Minute(at, counts) => {
                let previous = self.last_minute;
                let minute = ChainEvent::Minute {
                    at,
                    counts,
                    previous,
                };
                encoder.event(self.last_other_event, &minute.to_bytes())
            }
            PendingBlock::Close { ends_run, lost } => {
                encoder.close(*ends_run, *lost, &key_filter::build(&mut self.key_hashes))
            }
        };
        if let Some(key) = &self.signing_key {
            segment::sign(&mut body, &self.header, summary.chain, key);
        }
        let (bytes, chain) = segment::frame(summary.chain, &body)?;
        let block = TrailBlock::read(&body).map_err(io::Error::other)?;
        let end = summary.length + bytes.len() as u64;
        summary.add(summary.length, end, chain, &block);
        Ok((bytes, summary))
    }
}

impl TrailWriter {
    /// Continues the chain of `storage`. In a shared storage each process has a new chain, so this
    /// does not wait for the database.
    ///
    /// # Errors
    ///
    /// Fails if a folder or its last file cannot be read.
    pub fn open(
        storage: Arc<dyn TrailStorage>,
        limits: TrailRetention,
        audit: AuditOptions,
        now: Timestamp,
    ) -> io::Result<Self> {
        Self::open_after(ClockJumps::default(), storage, limits, audit, None, now)
    }

    /// Like [`Self::open`], with the time of `clock` and the jumps that it has made.
    pub(crate) fn open_now(
        storage: Arc<dyn TrailStorage>,
        limits: TrailRetention,
        audit: AuditOptions,
        clock: &dyn Clock,
    ) -> io::Result<Self> {
        let jumps = clock.history().jumps();
        Self::open_after(jumps, storage, limits, audit, None, clock.wall())
    }

    /// Like [`Self::open_now`], for the chain of an archive.
    pub(crate) fn open_archive(
        storage: Arc<dyn TrailStorage>,
        limits: TrailRetention,
        sealer: Arc<dyn ArchiveRecorder>,
        clock: &dyn Clock,
    ) -> io::Result<Self> {
        let (jumps, audit) = (clock.history().jumps(), AuditOptions::default());
        Self::open_after(jumps, storage, limits, audit, Some(sealer), clock.wall())
    }

    fn open_after(
        jumps: ClockJumps,
        storage: Arc<dyn TrailStorage>,
        limits: TrailRetention,
        audit: AuditOptions,
        sealer: Option<Arc<dyn ArchiveRecorder>>,
        now: Timestamp,
    ) -> io::Result<Self> {
        let mut writer = Self {
            storage,
            limits,
            audit,
            sealer,
            head: None,
            failed_spools: BTreeSet::new(),
            current: None,
            chain: ChainHash::default(),
            next_number: 0,
            gap: None,
            pending: VecDeque::new(),
            bytes_until_retention: 0,
            last_retention: now,
            jumps,
            retention_problem: None,
            unreadable: None,
            unsummarised: Vec::new(),
            was_killed: false,
            max_dictionary_bytes: MAX_DICTIONARY_BYTES,
            begins: None,
        };
        if !writer.storage.is_shared() {
            writer.resume()?;
            // Begin a file now, so that the next run notices a kill even if nothing was recorded. If
            // this fails, the next write tries again and reports the error.
            let _ = writer.begin(now);
            writer.apply_retention(now);
        }
        Ok(writer)
    }

    /// Finds the last intact block, and since when nothing was recorded. Removes segments without a
    /// block, which were left by killed runs. Keeps damaged ones as evidence.
    fn resume(&mut self) -> io::Result<()> {
        let storage = &*self.storage;
        let mut segments = storage.catalog()?.segments;
        let gap = |from, cause| TrailGap {
            from,
            to: None,
            cause,
        };
        while let Some(last) = segments.pop() {
            let stamp = last.summary.map_or(last.number, |summary| summary.stamp);
            self.next_number = self.next_number.max(stamp.saturating_add(1));
            if let Some(summary) = last.summary.filter(|summary| last.length < summary.length) {
                // The chain goes on from the deleted block, so that it shows the deletion.
                self.chain = summary.chain;
                self.gap
                    .get_or_insert(gap(summary.end(), GapCause::Stopped));
                break;
            }
            if last.is_missing {
                continue;
            }
            let mut end = None;
            let scanned = BlockReader::open(storage, &last).and_then(|mut blocks| {
                blocks.scan(|_, block| {
                    end = Some((block.written, block.ends_run()));
                    Ok(())
                })
            });
            let summary = match scanned {
                Err(error) if error.kind() == io::ErrorKind::NotFound => None,
                summary => Some(summary?).filter(|summary| end.is_some() || summary.damaged > 0),
            };
            let Some(summary) = summary else {
                let begun = Timestamp::from_millis(last.number);
                self.gap = Some(gap(begun, GapCause::Killed));
                storage.delete(last.number, None)?;
                continue;
            };
            self.chain = summary.chain;
            self.next_number = self.next_number.max(summary.stamp.saturating_add(1));
            self.gap = end.map(|(from, ends_run)| match self.gap.take() {
                Some(TrailGap {
                    cause: GapCause::Killed,
                    ..
                }) => gap(from, GapCause::Killed),
                _ if ends_run => gap(from, GapCause::Stopped),
                _ => gap(from, GapCause::Killed),
            });
            // If this fails, the summary is made again later.
            if last.summary.is_none() && storage.finish(last.number, &summary, true).is_err() {
                segments.push(last);
            }
            break;
        }
        self.was_killed = self.gap.as_ref().map(|gap| &gap.cause) == Some(&GapCause::Killed);
        segments.retain(|segment| segment.summary.is_none() && !segment.is_missing);
        self.unsummarised = segments;
        Ok(())
    }

    /// Writes `records`, at most 65,536, as one block. `lost` earlier records could not be written.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be written, for example on a full disk. The writer keeps the
    /// block, and each later call tries it again first.
    pub fn write(
        &mut self,
        records: Vec<TrailRecord>,
        lost: u64,
        now: Timestamp,
    ) -> io::Result<()> {
        self.write_records(records.into(), lost, now)
    }

    /// Like [`TrailWriter::write`], for records that are already in columns.
    pub(crate) fn write_records(
        &mut self,
        columns: RecordColumns,
        lost: u64,
        now: Timestamp,
    ) -> io::Result<()> {
        let columns = Box::new(columns);
        self.pending
            .push_back(PendingBlock::Records { columns, lost });
        self.write_pending(now)
    }

    /// Writes received messages as one block, in the same way as [`TrailWriter::write`].
    pub(crate) fn write_messages(
        &mut self,
        columns: MessageColumns,
        lost: u64,
        now: Timestamp,
    ) -> io::Result<()> {
        let columns = Box::new(columns);
        self.pending
            .push_back(PendingBlock::Messages { columns, lost });
        self.write_pending(now)
    }

    /// Writes an event as one block, in the same way as [`TrailWriter::write`].
    pub(crate) fn write_event(&mut self, bytes: Vec<u8>, now: Timestamp) -> io::Result<()> {
        self.pending.push_back(PendingBlock::Event(bytes));
        self.write_pending(now)
    }

    /// Writes records about the archive as one block, in the same way as [`TrailWriter::write`].
    pub(crate) fn write_seals(
        &mut self,
        records: Vec<ArchiveRecord>,
        now: Timestamp,
    ) -> io::Result<()> {
        self.pending.push_back(PendingBlock::Seals(records));
        self.write_pending(now)
    }

    const fn is_archive(&self) -> bool {
        self.sealer.is_some()
    }

    /// Whether somebody relies on each seal at once: an auditor with the key, or another replica.
    pub(crate) fn seals_at_once(&self) -> bool {
        self.audit.signing_key.is_some() || self.storage.is_shared()
    }

    /// Writes the counts of a minute as one block, in the same way as [`TrailWriter::write`].
    pub(crate) fn write_minute(
        &mut self,
        (at, counts): (RecordedTime, MessageCounts),
        now: Timestamp,
    ) -> io::Result<()> {
        self.pending.push_back(PendingBlock::Minute(at, counts));
        self.write_pending(now)
    }

    /// Closes the segment. This shows that no records are missing after the last one of this run. A
    /// run that has recorded nothing leaves no segment.
    pub(crate) fn end(&mut self, lost: u64, now: Timestamp) -> io::Result<()> {
        self.write_pending(now)?;
        // After a full segment, only the next one can say that the run has ended.
        let is_first = self.gap.is_some() || self.chain == ChainHash::default();
        if lost == 0 && is_first && self.current.is_none() {
            return Ok(());
        }
        let is_unused = |current: &mut CurrentSegment| {
            lost == 0 && current.is_empty() && (is_first || current.gap.is_some())
        };
        if let Some(current) = self.current.take_if(is_unused) {
            return self.storage.delete(current.number, None);
        }
        let ends_run = true;
        self.pending
            .push_back(PendingBlock::Close { ends_run, lost });
        // The retention must not run now: its record would begin a segment that nothing ends.
        self.append_pending(now)
    }

    /// Writes the blocks that earlier calls could not write.
    pub(crate) fn write_pending(&mut self, now: Timestamp) -> io::Result<()> {
        let written = self.append_pending(now);
        if self.bytes_until_retention == 0 {
            self.apply_retention(now);
        }
        written
    }

    fn append_pending(&mut self, now: Timestamp) -> io::Result<()> {
        let mut may_replace_segment = true;
        while let Some(block) = self.pending.front() {
            let Some(current) = &mut self.current else {
                self.begin(now)?;
                continue;
            };
            let closes = matches!(block, PendingBlock::Close { .. });
            if !closes && current.is_full(self.limits, self.max_dictionary_bytes, now) {
                self.pending.push_front(NEXT_SEGMENT);
                continue;
            }
            let before = current.summary.length;
            match current.append(&*self.storage, block, now) {
                Err(error) if error.kind() == io::ErrorKind::NotFound && may_replace_segment => {
                    may_replace_segment = false;
                    self.abandon_segment()?;
                    continue;
                }
                appended => appended?,
            }
            let summary = current.summary;
            if let Some(sealer) = &self.sealer {
                let (end, chain) = (summary.length, summary.chain);
                sealer.seal(current.number, Seal { end, chain });
            }
            self.head = Some(Checkpoint {
                bridge: String::new(),
                chain: self.storage.chain().to_owned(),
                segment: current.number,
                hash: summary.chain.to_string(),
                at: Timestamp::from_millis(summary.stamp),
                signature: String::new(),
            });
            self.chain = summary.chain;
            self.next_number = summary.stamp.saturating_add(1);
            self.bytes_until_retention = self
                .bytes_until_retention
                .saturating_sub(summary.length - before);
            self.pending.pop_front();
            if closes {
                self.current = None;
            }
        }
        Ok(())
    }

    /// Gives up the current segment, which somebody has deleted. The catalog keeps its summary, so
    /// that a search can say which records are missing.
    fn abandon_segment(&mut self) -> io::Result<()> {
        let Some(current) = self.current.take() else {
            return Ok(());
        };
        error!(
            event = "trail_deleted",
            segment = self.storage.describe(current.number),
            "somebody has deleted, moved or shortened the current file of the trail: its records \
             are missing; a new file begins"
        );
        if current.is_empty() {
            self.gap = current.gap;
            return self.storage.delete(current.number, None);
        }
        self.storage.finish(current.number, &current.summary, false)
    }

    /// Begins a new segment.
    fn begin(&mut self, now: Timestamp) -> io::Result<()> {
        let mut number = now.as_millis().max(self.next_number);
        let (header, summary) = loop {
            let header = segment::header(number, self.chain, self.gap.as_ref());
            let summary = segment::empty_summary(number, self.chain);
            match self.storage.create(number, &header, &summary) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
                created => break created.map(|()| (header, summary))?,
            }
        };
        self.next_number = number.saturating_add(1);
        self.begins.get_or_insert(now);
        self.current = Some(CurrentSegment {
            number,
            header,
            segment_count: if self.is_archive() {
                ARCHIVE_SEGMENT_COUNT
            } else {
                TARGET_SEGMENT_COUNT
            },
            signing_key: self.audit.signing_key.clone(),
            begun: now,
            summary,
            paths: PathDictionary::default(),
            key_hashes: Vec::new(),
            last_minute: 0,
            last_other_event: 0,
            gap: self.gap.take(),
            attempt: None,
        });
        Ok(())
    }

    /// The work that is due also while no records arrive. The thread calls this after each cycle.
    pub(crate) fn maintain(&mut self, now: Timestamp) -> io::Result<()> {
        // An idle bridge finishes its segment too, so that the retention can delete it.
        let is_full =
            |current: &CurrentSegment| current.is_full(self.limits, self.max_dictionary_bytes, now);
        if self.pending.is_empty() && self.current.as_ref().is_some_and(is_full) {
            self.pending.push_back(NEXT_SEGMENT);
        }
        self.write_pending(now)?;
        if self.current.is_none() {
            self.begin(now)?;
        }
        self.take_offline_actions(now)?;
        if now < self.last_retention || now.since(self.last_retention) >= RETENTION_INTERVAL {
            self.apply_retention(now);
        }
        // One at a time, so that new records do not wait long.
        if let Some(old) = self.unsummarised.pop()
            && let Ok(summary) = BlockReader::open(&*self.storage, &old)
                .and_then(|mut blocks| blocks.scan(|_, _| Ok(())))
        {
            // A segment that cannot be read has no summary. A search reads it and reports the error.
            self.storage.finish(old.number, &summary, true)?;
        }
        Ok(())
    }

    /// Moves the actions of offline commands that have ended into the chain. After a crash, a part
    /// can be there twice, which readers notice.
    fn take_offline_actions(&mut self, now: Timestamp) -> io::Result<()> {
        let Some(folder) = self.audit.data_dir.clone() else {
            return Ok(());
        };
        let paths = spool::offline_action_files(&folder).unwrap_or_else(|error| {
            self.spool_failed(&folder, &error);
            Vec::new()
        });
        for path in paths {
            if self.failed_spools.contains(&path) {
                continue;
            }
            let taken = match spool::read_finished(&path) {
                Ok(None) => continue,
                Ok(Some(content)) => {
                    for part in content.parts {
                        self.write_event(ChainEvent::Action(part).to_bytes(), now)?;
                    }
                    if content.is_damaged {
                        let why = "it is damaged or too large, so only a part is in the trail";
                        Err(io::Error::other(why))
                    } else {
                        fs::remove_file(&path)
                    }
                }
                Err(error) => Err(error),
            };
            if let Err(error) = taken {
                self.spool_failed(&path, &error);
            }
        }
        Ok(())
    }

    fn spool_failed(&mut self, path: &Path, error: &io::Error) {
        if self.failed_spools.insert(path.to_owned()) {
            error!(
                event = "offline_actions_not_taken",
                file = %path.display(),
                %error,
                "cannot move the actions of an offline command into the trail: let the bridge read \
                 and delete the file, and restart it"
            );
        }
    }

    /// Tells other replicas that all records are written that are older than `age`.
    pub(crate) fn heartbeat(&mut self, age: Duration) -> io::Result<()> {
        let Some(current) = &self.current else {
            return Ok(());
        };
        match self.storage.heartbeat(current.number, age) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => self.abandon_segment(),
            other => other,
        }
    }

    /// Changes the space for the segments. The next write deletes what does not fit any more.
    pub(crate) const fn set_max_bytes(&mut self, bytes: u64) {
        let less = self.limits.max_bytes.saturating_sub(bytes);
        self.bytes_until_retention = self.bytes_until_retention.saturating_sub(less);
        self.limits.max_bytes = bytes;
    }

    /// A limit of this many bytes or fewer makes the retention run. It is about the size of the trail.
    pub(crate) const fn retention_limit(&self) -> u64 {
        (self.limits.max_bytes).saturating_sub(self.bytes_until_retention)
    }

    /// Deletes the segments that are too old, and the oldest ones while the trail is too large.
    fn apply_retention(&mut self, now: Timestamp) {
        let applied = self.storage.catalog().and_then(|mut catalog| {
            while let Some((expired, end)) = self.next_expired(&catalog, now) {
                self.expire(&expired, end, now)?;
                catalog
                    .segments
                    .retain(|kept| kept.number != expired.number);
            }
            Ok(catalog)
        });
        // Blocks that wait need the free space first: one may be the record of a deletion.
        if self.pending.is_empty() {
            self.storage.take_reserve();
        }
        let problem = |error| format!("its old records cannot be deleted: {error}");
        self.retention_problem = applied.as_ref().err().map(problem);
        let room = match applied {
            // Each replica may fill its share of the room before it looks again.
            Ok(catalog) => {
                let first = catalog.segments.first();
                self.begins = first
                    .map(|first| Timestamp::from_millis(first.number))
                    .max(catalog.deleted_until);
                let writers = catalog.segments.iter().filter(|it| is_being_written(it));
                let room = self.limits.max_bytes.saturating_sub(total_length(&catalog));
                room / writers.count().max(1) as u64
            }
            Err(error) => {
                warn!(
                    event = "trail_not_deleted",
                    trail = %self.storage,
                    %error,
                    "cannot delete old records of the trail; retrying"
                );
                self.limits.max_bytes / u64::from(TARGET_SEGMENT_COUNT)
            }
        };
        (self.bytes_until_retention, self.last_retention) = (room.max(1), now);
    }

    /// The segment to delete next, with the time of its last record. It is the first of its chain.
    fn next_expired(
        &self,
        catalog: &TrailCatalog,
        now: Timestamp,
    ) -> Option<(TrailSegment, Timestamp)> {
        let current = self.current.as_ref().map(|current| current.number);
        let firsts = catalog.chains().into_iter().filter_map(|chain| {
            let (first, next) = (*chain.first()?, chain.get(1));
            if current == Some(first.number) || (next.is_none() && is_being_written(first)) {
                return None;
            }
            // Everything in a segment was written before the next one began.
            let next = next.copied().or(first.is_missing.then_some(first));
            let next = next.map_or(now, |next| Timestamp::from_millis(next.number));
            Some((first, first.summary.map_or(next, |summary| summary.end())))
        });
        let (oldest, end) = firsts.min_by_key(|(_, end)| *end)?;
        // A replica whose clock is ahead must not delete the records of the others.
        let own_age = now.since(self.jumps.correct(end));
        let age = oldest.writer.as_ref().map_or(own_age, |it| it.age);
        (age > self.limits.keep || total_length(catalog) > self.limits.max_bytes)
            .then(|| (oldest.clone(), end))
    }

    /// The one place where records are deleted. `end` is the time of the last one. The chain first
    /// gets a record of it, which is made from the segment, because the catalog may be forged. A
    /// segment that somebody else has deleted, or that cannot be read, gets none, so that `verify`
    /// still reports it.
    fn expire(&mut self, segment: &TrailSegment, end: Timestamp, now: Timestamp) -> io::Result<()> {
        // While the storage fails, this returns here, so the records do not pile up.
        self.append_unless_full(now)?;
        let failed_before = self.unreadable.take() == Some(segment.number);
        let record = match self.retention_record(segment, now) {
            Ok(record) => record,
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            // Otherwise one segment would stop the retention for good, and fill the disk.
            Err(error) if failed_before => {
                error!(
                    event = "trail_unreadable",
                    segment = self.storage.describe(segment.number),
                    %error,
                    "the oldest part of the trail cannot be read, and is deleted without a record: \
                     `trail verify` will say that the beginning is missing"
                );
                None
            }
            Err(error) => {
                self.unreadable = Some(segment.number);
                return Err(error);
            }
        };
        if let Some(record) = record {
            let event = ChainEvent::Retention(record).to_bytes();
            self.pending.push_back(PendingBlock::Event(event));
            self.append_unless_full(now)?;
        }
        if let Some(sealer) = self.sealer.as_ref().filter(|_| !segment.is_missing) {
            // On a full disk, the trail needs this space first. It reports its failure, and writes the record later.
            let segment = segment.number;
            let _ = sealer.record(&[ArchiveRecord::Expiry { segment }]);
        }
        self.unsummarised.retain(|old| old.number != segment.number);
        self.storage.delete(segment.number, Some(end))?;
        // If the disk was full, the record is still waiting.
        self.append_unless_full(now)
    }

    /// On a full disk, the record of a deletion takes the space of the reserve. If that is gone too,
    /// nothing can be written before something is deleted, and messages need the space. Only then does
    /// the record follow the deletion.
    fn append_unless_full(&mut self, now: Timestamp) -> io::Result<()> {
        use io::ErrorKind::{QuotaExceeded, StorageFull};
        loop {
            match self.append_pending(now) {
                Err(error) if matches!(error.kind(), StorageFull | QuotaExceeded) => {}
                other => return other,
            }
            if !self.storage.release_reserve() {
                return Ok(());
            }
        }
    }

    /// `None` for a segment without blocks, and in the archive. Somebody else may have written the segment, and the
    /// record gets our signature, so it says whether the segment has it too.
    fn retention_record(
        &self,
        segment: &TrailSegment,
        now: Timestamp,
    ) -> io::Result<Option<RetentionRecord>> {
        if self.is_archive() {
            return Ok(None);
        }
        let mut blocks = BlockReader::open(&*self.storage, segment)?;
        let Some(last) = blocks.last_block()? else {
            return Ok(None);
        };
        let unsigned = match &self.audit.signing_key {
            // Without its own header, it may be a copy of a newer segment.
            Some(key) => {
                blocks.header.is_none()
                    || blocks.is_signed(last.at, last.before, last.hash, &[key.public()])?
                        != Some(true)
            }
            None => false,
        };
        Ok(Some(RetentionRecord {
            chain: segment.chain.clone(),
            segment: segment.number,
            hash: last.hash.to_string(),
            records: last.records,
            until: last.written.min(now),
            unsigned,
            keep_seconds: self.limits.keep.as_secs(),
            max_bytes: self.limits.max_bytes,
        }))
    }
}

/// Closes a segment after which the run goes on.
const NEXT_SEGMENT: PendingBlock = PendingBlock::Close {
    ends_run: false,
    lost: 0,
};

fn total_length(catalog: &TrailCatalog) -> u64 {
    catalog.segments.iter().map(|segment| segment.length).sum()
}

/// Whether a replica may still append to this segment.
fn is_being_written(segment: &TrailSegment) -> bool {
    let is_closed = segment.summary.is_some_and(|summary| summary.close > 0);
    let writer = segment.writer.as_ref();
    !is_closed && writer.is_some_and(|writer| writer.age < RETENTION_INTERVAL)
}
