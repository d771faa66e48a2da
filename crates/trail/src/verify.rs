//! Checks that the trail and the archive have not been changed since they were written. The chapter "Who did what" of the
//! book says what this proves.

pub(crate) mod archive;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::{fmt, io};

use bridge_core::Timestamp;

use self::archive::ArchiveReport;
use crate::block::{BlockContent, TrailBlock};
use crate::chain::ChainHash;
use crate::chain_event::{ChainEvent, RetentionRecord};
use crate::seal::{ArchiveRecord, ArchiveSeals};
use crate::segment::{self, BlockReader, HEADER, NextBlock};
use crate::signing::{Checkpoint, VerifyingKey};
use crate::storage::{TrailSegment, TrailStorage};

/// How often the check begins if the retention deletes a segment meanwhile.
const ATTEMPTS: usize = 3;

/// What the person who checks has from other places than the trail.
#[derive(Debug, Clone, Default)]
pub struct VerifyOptions {
    /// If there are any, one of them must have signed each segment and each checkpoint.
    pub keys: Vec<VerifyingKey>,
    /// The trail must have the blocks that these name, unless the retention has deleted them.
    pub checkpoints: Vec<Checkpoint>,
    /// The hash of a block to look for.
    pub contains: Option<ChainHash>,
    /// The archive to compare with the trail.
    pub archive: Option<Arc<dyn TrailStorage>>,
}

/// The result of checking the whole trail.
#[derive(Debug, Clone, Default)]
pub struct VerifyReport {
    /// The number of records.
    pub records: u64,
    /// The number of actions of operators.
    pub actions: u64,
    /// The number of records that could not be written, according to later blocks.
    pub lost: u64,
    /// The size of unfinished blocks at the ends of files, in bytes. A kill leaves at most one such
    /// block.
    pub unfinished: u64,
    /// The period that the records cover.
    pub span: Option<(Timestamp, Timestamp)>,
    /// The chain of the last block. Keep it elsewhere to prove later that nothing before it was
    /// changed.
    pub chain: ChainHash,
    /// Whether the trail has the block of [`VerifyOptions::contains`].
    pub has_expected_chain: bool,
    /// The newest thing that the retention has deleted. Nothing is known about the time before it.
    pub retention: Option<RetentionRecord>,
    /// The number of checkpoints whose blocks are there.
    pub checkpoints: u64,
    /// The number of checkpoints that were skipped, because the retention has deleted their blocks.
    pub expired_checkpoints: u64,
    /// The number of those that were skipped, because none of the keys has signed them.
    pub foreign_checkpoints: u64,
    /// Whether the retention has deleted a segment before its `keep` was over.
    pub has_expired_early: bool,
    /// The name of each chain, with the time of its newest checkpoint.
    pub chains: BTreeMap<String, Option<Timestamp>>,
    /// The number of segments that are intact, and signed with one of the keys.
    pub signed_segments: u64,
    /// If a chain begins with intact segments without signatures, and a signed one follows them: when
    /// that one began. They were not changed after that.
    pub signed_since: Option<Timestamp>,
    /// Whether the trail has records about an archive.
    pub covers_archive: bool,
    /// The state of [`VerifyOptions::archive`]. Its problems are moved to `problems`.
    pub archive: Option<ArchiveReport>,
    /// All problems.
    pub problems: Vec<IntegrityError>,
}

/// A change that the writer did not make.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct IntegrityError {
    /// The name of the segment, or of the checkpoints.
    pub segment: String,
    /// The position of the block in bytes.
    pub at: u64,
    /// When the last message before the block ended.
    pub after: Option<Timestamp>,
    /// The kind of the problem.
    pub kind: IntegrityErrorKind,
}

/// What is wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum IntegrityErrorKind {
    /// The bytes of the block are not those that were written.
    Changed,
    /// The block does not follow the block before it, which was changed or removed.
    Gap,
    /// The chain had earlier segments, and no record of the retention explains their absence.
    BeginningMissing,
    /// The retention has deleted the segment before it, which the key of the bridge had not signed.
    BeginningNotSigned,
    /// The catalog lists a segment that does not exist.
    FileMissing,
    /// The catalog says something else about a segment than its blocks.
    CatalogDiffers,
    /// The segment has no signature.
    NotSigned,
    /// The segment has a signature that fits none of the keys.
    WrongSignature,
    /// The trail does not have the block of a checkpoint.
    CheckpointMissing,
    /// None of the keys has signed a checkpoint.
    CheckpointNotSigned,
    /// The retention has deleted the blocks of all checkpoints.
    CheckpointsTooOld,
    /// The block of the archive is neither what the bridge wrote, nor the result of a recorded erasure.
    ArchiveChanged,
    /// The segment of the archive has another chain than the trail has recorded.
    ArchiveReplaced,
    /// The segment of the archive ends before the block that the trail has recorded.
    ArchiveShortened,
}

/// One check while it runs.
struct Verifier<'a> {
    storage: &'a dyn TrailStorage,
    options: &'a VerifyOptions,
    report: VerifyReport,
    /// The hashes to look for, and whether they were found.
    wanted: HashMap<ChainHash, bool>,
    /// The first segment of each chain that had earlier ones, with the hash before it.
    beginnings: Vec<(u64, ChainHash)>,
    /// The records of the retention, by the last hash of the deleted segment.
    expired: HashMap<ChainHash, RetentionRecord>,
    /// The number of the first segment of each chain.
    first_segments: HashMap<String, u64>,
    /// Whether all segments of the current chain so far are intact and have no signature; `None`
    /// before the first one.
    begins_unsigned: Option<bool>,
    seals: ArchiveSeals,
}

impl fmt::Display for IntegrityError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use IntegrityErrorKind as Kind;
        let at = self.at;
        write!(f, "{}: ", self.segment)?;
        match self.kind {
            Kind::Changed => write!(f, "the block at byte {at} was changed"),
            Kind::Gap => write!(
                f,
                "the block at byte {at} does not follow the block before it, which was changed or \
                 removed"
            ),
            Kind::BeginningMissing => {
                f.write_str("the part of the trail before it was deleted, and not by the retention")
            }
            Kind::BeginningNotSigned => f.write_str(
                "the retention has deleted the file before it, which the key of the bridge had not \
                 signed: it was older than the key, or planted to hide a deletion",
            ),
            Kind::FileMissing => f.write_str("it was deleted, and not by the retention"),
            Kind::CatalogDiffers => f.write_str(
                "it is not what the catalog says: one of the two was changed, or its end was removed",
            ),
            Kind::NotSigned => f.write_str(
                "it has no signature: it was written without `trail.signing_key`, or not by the bridge",
            ),
            Kind::WrongSignature => f.write_str(
                "its signature does not fit this key: it is signed with another key, or was changed \
                 after it was signed",
            ),
            Kind::CheckpointMissing => f.write_str(
                "the trail does not have this block: it was changed or removed, or this is an older \
                 copy or another trail",
            ),
            Kind::CheckpointNotSigned => f.write_str("not signed with this key"),
            Kind::CheckpointsTooOld => {
                f.write_str("the retention has deleted this block, so it proves nothing: use a newer one")
            }
            Kind::ArchiveChanged => write!(
                f,
                "the bridge has not written the block at byte {at}, and the trail has no erasure that explains it: somebody \
                 has changed the block, or has erased from it while the trail was off"
            ),
            Kind::ArchiveReplaced => f.write_str(
                "it is not what the bridge wrote: its messages were changed, or it is from another archive",
            ),
            Kind::ArchiveShortened => write!(
                f,
                "it ends at byte {at}, but the bridge wrote more: its end was removed, or it is an older copy"
            ),
        }?;
        match self.after {
            Some(after) => write!(f, "; the last intact record before it is from {after}"),
            None => Ok(()),
        }
    }
}

/// Checks all chains of the trail in `storage`, and the archive of `options`.
///
/// # Errors
///
/// Fails if the storage cannot be read. Changed or missing blocks are not an error: the report lists
/// them.
pub fn verify(storage: &dyn TrailStorage, options: &VerifyOptions) -> io::Result<VerifyReport> {
    let check = || {
        let (mut report, seals) = check_trail(storage, options, 0)?;
        let stored = options.archive.as_deref();
        report.archive = stored.map(|it| archive::check_all(it, seals)).transpose()?;
        Ok::<_, io::Error>(report)
    };
    let take_problems = |report: &mut VerifyReport| {
        let problems = report.archive.as_mut().map(|it| &mut it.problems);
        problems.map_or_default(std::mem::take)
    };
    let mut report = check()?;
    let mut problems = take_problems(&mut report);
    if !problems.is_empty() {
        // An erasure or the retention may have come after the trail was read. By now the trail has its record.
        report = check()?;
        let still_there: HashSet<_> = take_problems(&mut report).into_iter().collect();
        problems.retain(|problem| still_there.contains(problem));
        report.problems.append(&mut problems);
    }
    Ok(report)
}

/// What the trail has recorded about the archive from the time `since` on, in milliseconds.
pub(crate) fn archive_seals(
    storage: &dyn TrailStorage,
    options: &VerifyOptions,
    since: u64,
) -> io::Result<ArchiveSeals> {
    use IntegrityErrorKind::{BeginningMissing, BeginningNotSigned};
    let (report, mut seals) = check_trail(storage, options, since)?;
    // The beginning was not read.
    let is_gap = |it: &IntegrityError| !matches!(it.kind, BeginningMissing | BeginningNotSigned);
    let segments = storage.catalog()?.segments;
    let was_off = segments.iter().any(|it| it.precedes_trail_off);
    seals.has_gaps = was_off || report.problems.iter().any(is_gap);
    Ok(seals)
}

/// Adds `records` to those of a segment. Of a run of seals only the first and the last stay, which saves memory.
fn add_archive_records(known: &mut Vec<ArchiveRecord>, records: Vec<ArchiveRecord>) {
    for record in records {
        if known
            .last_chunk::<2>()
            .is_some_and(|run| run.iter().all(|it| record.replaces(it)))
        {
            known.pop();
        }
        known.push(record);
    }
}

/// Checks the segments of the trail that end at the time `since` or later.
fn check_trail(
    storage: &dyn TrailStorage,
    options: &VerifyOptions,
    since: u64,
) -> io::Result<(VerifyReport, ArchiveSeals)> {
    let is_earlier = |it: &&TrailSegment| it.summary.is_some_and(|it| it.stamp < since);
    let attempt = || {
        let hashes = options.checkpoints.iter();
        let hashes = hashes.filter_map(|it| it.hash.parse().ok());
        let hashes = hashes.chain(options.contains);
        let mut verifier = Verifier {
            storage,
            options,
            report: VerifyReport::default(),
            wanted: hashes.map(|hash| (hash, false)).collect(),
            beginnings: Vec::new(),
            expired: HashMap::new(),
            first_segments: HashMap::new(),
            begins_unsigned: None,
            seals: ArchiveSeals::default(),
        };
        for chain in storage.catalog()?.chains() {
            let mut last = None;
            verifier.begins_unsigned = None;
            for segment in chain.into_iter().skip_while(is_earlier) {
                verifier.check_segment(segment, &mut last)?;
            }
        }
        Ok(verifier.finish())
    };
    for _ in 1..ATTEMPTS {
        match attempt() {
            Err::<_, io::Error>(error) if error.kind() == io::ErrorKind::NotFound => {}
            report => return report,
        }
    }
    attempt()
}

impl Verifier<'_> {
    /// Checks a segment. `last` is the hash of the last block of its chain so far.
    fn check_segment(
        &mut self,
        segment: &TrailSegment,
        last: &mut Option<ChainHash>,
    ) -> io::Result<()> {
        let (number, known) = (segment.number, self.report.problems.len());
        if segment.is_missing {
            self.segment_problem(number, IntegrityErrorKind::FileMissing);
            return Ok(());
        }
        // Its writer was killed, or is still writing the header.
        if segment.length < HEADER as u64 && segment.summary.is_none() {
            return Ok(());
        }
        if segment.length < HEADER as u64 {
            self.segment_problem(number, IntegrityErrorKind::CatalogDiffers);
            return Ok(());
        }
        let mut blocks = BlockReader::open(self.storage, segment)?;
        let header = blocks.header.as_ref().map(|header| header.before);
        if header.is_none() {
            self.block_problem(number, 0, IntegrityErrorKind::Changed);
        }
        let mut summary = segment::empty_summary(number, header.or(*last).unwrap_or_default());
        // The position of the last block, and the hash before it.
        let (mut end, mut retention, mut seals) = (None, Vec::new(), Vec::new());
        loop {
            let (at, chain) = match blocks.next()? {
                NextBlock::Block { at, chain } => (at, chain),
                NextBlock::Damaged { at } => {
                    self.block_problem(number, at, IntegrityErrorKind::Changed);
                    continue;
                }
                NextBlock::Unfinished { at } => {
                    self.report.unfinished += blocks.length.saturating_sub(at);
                    break;
                }
                NextBlock::End => break,
            };
            // Only a block signs the header, so a header without blocks links nothing.
            if end.is_none() {
                self.check_link(number, header, *last);
            }
            end = Some((at, summary.chain));
            if !blocks.follows(summary.chain, chain) {
                self.block_problem(number, at, IntegrityErrorKind::Gap);
            } else if let Some(found) = self.wanted.get_mut(&chain) {
                *found = true;
            }
            (*last, self.report.chain, summary.chain) = (Some(chain), chain, chain);
            match blocks.block() {
                Ok(block) => {
                    summary.add(at, blocks.at, chain, &block);
                    retention.extend(self.count(&block));
                    if let BlockContent::Seals(bytes) = block.content {
                        match ArchiveRecord::read_all(bytes) {
                            Ok(records) => add_archive_records(&mut seals, records),
                            Err(_) => self.block_problem(number, at, IntegrityErrorKind::Changed),
                        }
                    }
                }
                Err(_) => self.block_problem(number, at, IntegrityErrorKind::Changed),
            }
        }
        let is_intact = self.report.problems.len() == known;
        if is_intact && segment.summary.is_some_and(|listed| listed != summary) {
            self.segment_problem(number, IntegrityErrorKind::CatalogDiffers);
        }
        let Some((at, before)) = end else {
            return Ok(());
        };
        self.report.chains.entry(segment.chain.clone()).or_default();
        self.first_segments
            .entry(segment.chain.clone())
            .or_insert(number);
        if !self.options.keys.is_empty() {
            let is_signed = blocks.is_signed(at, before, summary.chain, &self.options.keys)?;
            self.note_signature(number, is_signed, is_intact);
            if is_signed != Some(true) {
                // Its records of the retention may be forged.
                return Ok(());
            }
        }
        // A signature covers only the blocks that are linked to it.
        if is_intact {
            for record in seals {
                self.seals.add(record);
            }
        }
        let hashed = |record: RetentionRecord| Some((record.hash.parse().ok()?, record));
        self.expired
            .extend(retention.into_iter().filter_map(hashed));
        Ok(())
    }

    /// `is_signed` is `None` for a segment without a signature.
    fn note_signature(&mut self, number: u64, is_signed: Option<bool>, is_intact: bool) {
        match is_signed {
            None => self.segment_problem(number, IntegrityErrorKind::NotSigned),
            Some(false) => self.segment_problem(number, IntegrityErrorKind::WrongSignature),
            Some(true) if is_intact => {
                self.report.signed_segments += 1;
                if self.begins_unsigned == Some(true) {
                    self.report.signed_since = Some(Timestamp::from_millis(number));
                }
            }
            Some(true) => {}
        }
        let so_far = self.begins_unsigned.unwrap_or(true);
        self.begins_unsigned = Some(so_far && is_intact && is_signed.is_none());
    }

    /// Checks the hash in the header of a segment against the end of the segment before it.
    fn check_link(&mut self, number: u64, header: Option<ChainHash>, last: Option<ChainHash>) {
        match (header, last) {
            (Some(before), Some(last)) if before != last => {
                self.block_problem(number, 0, IntegrityErrorKind::Gap);
            }
            (Some(before), None) if before != ChainHash::default() => {
                self.beginnings.push((number, before));
            }
            _ => {}
        }
    }

    /// Adds a block to the report. Returns its content if it is a record of the retention.
    fn count(&mut self, block: &TrailBlock<'_>) -> Option<RetentionRecord> {
        let report = &mut self.report;
        let written = block.written.max(Timestamp::from_millis(block.stamp));
        match &block.content {
            BlockContent::Records(block) => {
                let summary = block.summary;
                report.records += summary.records as u64;
                report.lost = report.lost.saturating_add(summary.lost);
                let (from, to) = report.span.unwrap_or((summary.earliest, summary.latest));
                report.span = Some((from.min(summary.earliest), to.max(summary.latest)));
            }
            BlockContent::Messages(_) | BlockContent::Seals(_) => {}
            BlockContent::Close { lost, .. } => report.lost = report.lost.saturating_add(*lost),
            BlockContent::Event { bytes, .. } => match ChainEvent::from_bytes(bytes)? {
                ChainEvent::Action(action) => report.actions += u64::from(action.part == 0),
                // The retention cannot have deleted what was written later.
                ChainEvent::Retention(record) if record.until > written => {}
                ChainEvent::Retention(record) => {
                    let age = written.since(record.until);
                    report.has_expired_early |= age.as_secs() < record.keep_seconds;
                    return Some(record);
                }
                ChainEvent::Start {} | ChainEvent::Incident { .. } | ChainEvent::Minute { .. } => {}
            },
        }
        None
    }

    fn finish(mut self) -> (VerifyReport, ArchiveSeals) {
        let has_key = !self.options.keys.is_empty();
        let is_trusted = |record: &RetentionRecord| !(has_key && record.unsigned);
        let trusted = self.expired.values().filter(|record| is_trusted(record));
        self.report.retention = trusted.max_by_key(|record| record.until).cloned();
        for (number, before) in std::mem::take(&mut self.beginnings) {
            // The record may have been in another chain, in a segment that is deleted by now. Then
            // the retention has passed the beginning of this segment.
            let record = self.expired.get(&before);
            let is_explained = record.is_some_and(is_trusted)
                || self.deleted_until() >= Some(Timestamp::from_millis(number));
            let kind = match record {
                Some(_) => IntegrityErrorKind::BeginningNotSigned,
                None => IntegrityErrorKind::BeginningMissing,
            };
            if !is_explained {
                self.segment_problem(number, kind);
            }
        }
        self.check_checkpoints();
        let contains = self.options.contains;
        self.report.has_expected_chain = contains.is_some_and(|hash| self.has_block(hash));
        self.report.covers_archive = !self.seals.segments.is_empty();
        self.seals.trail_deleted_until = self.deleted_until().map_or(0, Timestamp::as_millis);
        self.seals.prove_erasures();
        (self.report, self.seals)
    }

    fn check_checkpoints(&mut self) {
        let (options, mut failed) = (self.options, Vec::new());
        for checkpoint in &options.checkpoints {
            let is_signed = options.keys.iter().any(|key| checkpoint.is_signed_by(key));
            let kind = if !is_signed {
                IntegrityErrorKind::CheckpointNotSigned
            } else if checkpoint
                .hash
                .parse()
                .is_ok_and(|hash| self.has_block(hash))
            {
                let report = &mut self.report;
                report.checkpoints += 1;
                let newest = report.chains.entry(checkpoint.chain.clone()).or_default();
                *newest = Some(checkpoint.at).max(*newest);
                continue;
            } else if self.has_expired(checkpoint) {
                IntegrityErrorKind::CheckpointsTooOld
            } else {
                IntegrityErrorKind::CheckpointMissing
            };
            failed.push((kind, checkpoint));
        }
        // Anybody who may publish to the topic can add a checkpoint that is not signed.
        if self.report.checkpoints > 0 {
            let mut skip =
                |skipped| failed.extract_if(.., |(kind, _)| *kind == skipped).count() as u64;
            self.report.expired_checkpoints = skip(IntegrityErrorKind::CheckpointsTooOld);
            self.report.foreign_checkpoints = skip(IntegrityErrorKind::CheckpointNotSigned);
        }
        // One problem for each kind: a removed end makes all later checkpoints fail.
        failed.sort_by_key(|(kind, checkpoint)| (*kind, checkpoint.at));
        for same in failed.chunk_by(|a, b| a.0 == b.0) {
            let Some(((kind, first), later)) = same.split_first() else {
                continue;
            };
            let more = match later.len() {
                0 => String::new(),
                count => format!(" (and {count} more)"),
            };
            let name = format!("the checkpoint of {} from {}{more}", first.bridge, first.at);
            self.problem(name, *kind);
        }
    }

    fn deleted_until(&self) -> Option<Timestamp> {
        self.report.retention.as_ref().map(|record| record.until)
    }

    /// Whether the retention has deleted the block of `checkpoint`. It deletes the oldest segment of
    /// a chain first, so it has not while that segment or an earlier one is there.
    fn has_expired(&self, checkpoint: &Checkpoint) -> bool {
        let first = self.first_segments.get(&checkpoint.chain);
        Some(checkpoint.at) <= self.deleted_until()
            && first.is_none_or(|first| *first > checkpoint.segment)
    }

    fn has_block(&self, hash: ChainHash) -> bool {
        self.wanted.get(&hash) == Some(&true)
    }

    fn block_problem(&mut self, number: u64, at: u64, kind: IntegrityErrorKind) {
        self.report.problems.push(IntegrityError {
            segment: self.storage.describe(number),
            at,
            after: self.report.span.map(|(_, to)| to),
            kind,
        });
    }

    fn segment_problem(&mut self, number: u64, kind: IntegrityErrorKind) {
        self.problem(self.storage.describe(number), kind);
    }

    fn problem(&mut self, segment: String, kind: IntegrityErrorKind) {
        self.report.problems.push(IntegrityError {
            segment,
            at: 0,
            after: None,
            kind,
        });
    }
}

#[cfg(test)]
mod tests;
