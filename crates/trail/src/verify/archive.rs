//! Compares the archive with what the trail has recorded about it.

use std::io;

use bridge_core::Timestamp;

use super::{IntegrityError, IntegrityErrorKind};
use crate::block::BlockContent;
use crate::seal::{ArchiveSeals, BlockDigest};
use crate::segment::{BlockReader, HEADER, NextBlock};
use crate::storage::{TrailSegment, TrailStorage};

/// What the trail says about a block of the archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BlockVerdict {
    /// The bridge wrote it. An operator may have erased messages from it.
    Verified,
    /// The trail has no record that covers it.
    Unverified,
    /// The trail says that the bridge wrote something else.
    Forged,
}

/// A block with messages, after the check of its segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CheckedBlock {
    pub(crate) at: u64,
    pub(crate) verdict: BlockVerdict,
    /// The hash of what was checked, for a reader that comes later.
    pub(crate) content: blake3::Hash,
    span: (Timestamp, Timestamp),
    is_erased: bool,
    /// See [`ArchiveSeals::is_outdated`].
    is_outdated: bool,
}

/// The result of comparing an archive with its trail.
#[derive(Debug, Clone, Default)]
pub struct ArchiveReport {
    /// The number of blocks with messages that the bridge has written.
    pub verified: u64,
    /// How many of them have lost messages by a recorded erasure.
    pub erased_blocks: u64,
    /// The number of blocks that no record covers. Blocks are unverified if version 0.2.0 wrote them, if a crash came
    /// before their record, if that record is deleted or signed with another key, or if they still have erased messages.
    pub unverified: u64,
    /// The first and the last arrival in these blocks.
    pub unverified_span: Option<(Timestamp, Timestamp)>,
    /// When the newest segment began that the retention has deleted.
    pub newest_deleted: Option<Timestamp>,
    /// What somebody else has changed or deleted.
    pub problems: Vec<IntegrityError>,
}

/// An archive with the records of its trail.
#[derive(Debug)]
pub(crate) struct ArchiveChecker<'a> {
    storage: &'a dyn TrailStorage,
    seals: ArchiveSeals,
    /// Listed after the trail was read, so each one is at least as long as its seal says.
    segments: Vec<TrailSegment>,
}

/// The check of one segment while it runs.
#[derive(Default)]
struct SegmentCheck {
    blocks: Vec<CheckedBlock>,
    problems: Vec<(u64, IntegrityErrorKind)>,
}

impl<'a> ArchiveChecker<'a> {
    /// `seals` has to be read before this call.
    pub(crate) fn new(storage: &'a dyn TrailStorage, seals: ArchiveSeals) -> io::Result<Self> {
        Ok(Self {
            storage,
            seals,
            segments: storage.catalog()?.segments,
        })
    }

    /// Checks the blocks that `segments` had when they were listed, if their period `is_wanted`.
    pub(crate) fn report<'s>(
        &self,
        segments: impl IntoIterator<Item = &'s TrailSegment>,
        is_wanted: impl Fn((Timestamp, Timestamp)) -> bool,
    ) -> io::Result<ArchiveReport> {
        let mut report = ArchiveReport {
            newest_deleted: self.seals.expired.map(Timestamp::from_millis),
            ..ArchiveReport::default()
        };
        let problem = |number, (at, kind)| IntegrityError {
            segment: self.storage.describe(number),
            at,
            after: None,
            kind,
        };
        for &number in self.seals.segments.keys() {
            if self.segment(number).is_none() && Some(number) > self.seals.expired {
                (report.problems).push(problem(number, (0, IntegrityErrorKind::FileMissing)));
            }
        }
        for segment in segments {
            let check = self.check(segment.number)?;
            let problems = check.problems.into_iter();
            (report.problems).extend(problems.map(|it| problem(segment.number, it)));
            for block in check.blocks {
                if block.at < segment.length && is_wanted(block.span) {
                    report.count(&block);
                }
            }
        }
        Ok(report)
    }

    /// The blocks with messages in a segment, in their order.
    pub(crate) fn blocks(&self, number: u64) -> io::Result<Vec<CheckedBlock>> {
        self.check(number).map(|check| check.blocks)
    }

    fn segment(&self, number: u64) -> Option<&TrailSegment> {
        let mut segments = self.segments.iter();
        segments.find(|it| it.number == number && !it.is_missing)
    }

    fn check(&self, number: u64) -> io::Result<SegmentCheck> {
        let Some(segment) = self.segment(number) else {
            return Ok(SegmentCheck::default());
        };
        let mut check = SegmentCheck::default();
        match self.follow_chain(segment, &mut check) {
            // The retention has deleted it meanwhile, or it lacks even its header.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                check = SegmentCheck::default();
                if segment.length < HEADER as u64 && self.seals.segments.contains_key(&number) {
                    (check.problems).push((0, IntegrityErrorKind::ArchiveShortened));
                }
            }
            followed => followed?,
        }
        Ok(check)
    }

    /// The seal proves the blocks before it, back to the last one that does not follow its predecessor.
    fn follow_chain(&self, segment: &TrailSegment, check: &mut SegmentCheck) -> io::Result<()> {
        let seal = self.seals.segments.get(&segment.number);
        let sealed_end = seal.map_or(0, |seal| seal.end);
        let mut reader = BlockReader::open(self.storage, segment)?;
        let mut before = reader.header.as_ref().map(|header| header.before);
        let (mut linked_from, mut sealed_chain, mut is_closed) = (0, None, false);
        if before.is_none() {
            check.problems.push((0, IntegrityErrorKind::Changed));
        }
        loop {
            let (at, chain) = match reader.next()? {
                NextBlock::Block { at, chain } => (at, chain),
                NextBlock::Damaged { at } => {
                    check.problems.push((at, IntegrityErrorKind::Changed));
                    before = None;
                    continue;
                }
                NextBlock::Unfinished { .. } | NextBlock::End => break,
            };
            let content = reader.block().map(|block| block.content);
            let mut block = match content {
                Ok(BlockContent::Messages(it)) => Some(CheckedBlock {
                    at,
                    verdict: BlockVerdict::Unverified,
                    content: it.content_hash(reader.body(), &reader.overflow(&it)?),
                    span: (it.summary.earliest, it.summary.latest),
                    is_erased: false,
                    is_outdated: false,
                }),
                _ => None,
            };
            let follows = before.is_some_and(|before| reader.follows(before, chain));
            let digest = before.zip(block);
            let digest = digest.map(|(before, it)| BlockDigest::new(before, chain, it.content));
            let is_erased = !follows && digest.is_some_and(|it| self.seals.is_erased(it));
            let mut is_forged = is_closed;
            if at < sealed_end && !follows && !is_erased {
                linked_from = reader.at;
                // After damage, nobody knows what this block should follow.
                is_forged =
                    before.is_some() && !self.seals.records_may_be_deleted(segment.number, at);
            }
            if is_forged {
                (check.problems).push((at, IntegrityErrorKind::ArchiveChanged));
            }
            if let Some(block) = &mut block {
                block.is_erased = is_erased;
                block.is_outdated = digest.is_some_and(|it| self.seals.is_outdated(it));
                if is_forged && (is_closed || !self.seals.has_gaps) {
                    block.verdict = BlockVerdict::Forged;
                }
            }
            check.blocks.extend(block);
            if reader.at == sealed_end {
                sealed_chain = Some(chain);
                is_closed = matches!(content, Ok(BlockContent::Close { .. }));
            }
            before = Some(chain);
        }
        match (seal, sealed_chain) {
            (None, _) => {}
            (Some(seal), Some(chain)) if chain == seal.chain => {
                let is_proven = |block: &&mut CheckedBlock| {
                    (linked_from..sealed_end).contains(&block.at) && !block.is_outdated
                };
                for block in check.blocks.iter_mut().filter(is_proven) {
                    block.verdict = BlockVerdict::Verified;
                }
            }
            (Some(_), None) if segment.length < sealed_end || before.is_none() => {
                if segment.length < sealed_end {
                    (check.problems).push((segment.length, IntegrityErrorKind::ArchiveShortened));
                }
            }
            (Some(_), _) => {
                check.problems = vec![(0, IntegrityErrorKind::ArchiveReplaced)];
                for block in &mut check.blocks {
                    block.verdict = BlockVerdict::Forged;
                }
            }
        }
        Ok(())
    }
}

impl ArchiveReport {
    fn count(&mut self, block: &CheckedBlock) {
        match block.verdict {
            BlockVerdict::Verified => {
                self.verified += 1;
                self.erased_blocks += u64::from(block.is_erased);
            }
            BlockVerdict::Unverified => {
                self.unverified += 1;
                let (from, to) = self.unverified_span.unwrap_or(block.span);
                self.unverified_span = Some((from.min(block.span.0), to.max(block.span.1)));
            }
            BlockVerdict::Forged => {}
        }
    }
}

/// Checks the whole archive in `storage`. `seals` has to be read before this call.
pub(crate) fn check_all(
    storage: &dyn TrailStorage,
    seals: ArchiveSeals,
) -> io::Result<ArchiveReport> {
    let checker = ArchiveChecker::new(storage, seals)?;
    checker.report(&checker.segments, |_| true)
}
