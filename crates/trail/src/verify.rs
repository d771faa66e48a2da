//! Checks that the trail has not been changed since it was written.

use std::fmt;
use std::io;

use bridge_core::Timestamp;

use crate::block::BlockContent;
use crate::chain::ChainHash;
use crate::segment::{BlockReader, NextBlock};
use crate::storage::{TrailSegment, TrailStorage};

/// The result of checking the whole trail.
#[derive(Debug, Clone, Default)]
pub struct VerifyReport {
    /// The number of records.
    pub records: u64,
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
    /// Whether the trail has a block with the given chain.
    pub has_expected_chain: bool,
    /// All problems, oldest first.
    pub problems: Vec<IntegrityError>,
}

/// A change that the writer did not make.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IntegrityError {
    /// The name of the segment.
    pub segment: String,
    /// The position of the block in bytes.
    pub at: u64,
    /// When the last message before the block ended.
    pub after: Option<Timestamp>,
    /// The kind of the problem.
    pub kind: IntegrityErrorKind,
}

/// What is wrong with a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IntegrityErrorKind {
    /// The bytes of the block are not those that were written.
    Changed,
    /// The block does not follow the block before it, which was changed or removed.
    Gap,
}

impl fmt::Display for IntegrityError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self.kind {
            IntegrityErrorKind::Changed => "was changed",
            IntegrityErrorKind::Gap => {
                "does not follow the block before it, which was changed or removed"
            }
        };
        write!(f, "{}: the block at byte {} {what}", self.segment, self.at)?;
        match self.after {
            Some(after) => write!(f, "; the last intact record before it is from {after}"),
            None => Ok(()),
        }
    }
}

/// Checks all chains of the trail in `storage`. `asked` is a chain that was noted earlier.
///
/// # Errors
///
/// Fails if the storage cannot be read. Changed or missing blocks are not an
/// error: the report lists them.
pub fn verify(storage: &dyn TrailStorage, asked: Option<&str>) -> io::Result<VerifyReport> {
    let mut verified = VerifyReport::default();
    let catalog = storage.catalog()?;
    for chain in catalog.chains() {
        verify_chain(storage, &chain, asked, &mut verified)?;
    }
    Ok(verified)
}

fn verify_chain(
    storage: &dyn TrailStorage,
    chain: &[&TrailSegment],
    asked: Option<&str>,
    verified: &mut VerifyReport,
) -> io::Result<()> {
    let mut last = None;
    for segment in chain {
        let problem = |at, after, kind| IntegrityError {
            segment: storage.describe(segment.number),
            at,
            after,
            kind,
        };
        let mut blocks = match BlockReader::open(storage, segment) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            blocks => blocks?,
        };
        let after = verified.span.map(|(_, to)| to);
        let kind = match (&blocks.header, last) {
            (None, _) => Some(IntegrityErrorKind::Changed),
            (Some(header), Some(last)) if header.before != last => Some(IntegrityErrorKind::Gap),
            // If this is the first file, older ones were deleted because of their age.
            _ => None,
        };
        let found = kind.map(|kind| problem(0, after, kind));
        verified.problems.extend(found);
        let header = blocks.header.as_ref().map(|header| header.before);
        let mut before = header.or(last).unwrap_or_default();
        loop {
            let after = verified.span.map(|(_, to)| to);
            match blocks.next()? {
                NextBlock::Block { at, chain } => {
                    if !blocks.follows(before, chain) {
                        verified
                            .problems
                            .push(problem(at, after, IntegrityErrorKind::Gap));
                    }
                    before = chain;
                    verified.has_expected_chain |=
                        asked.is_some_and(|asked| asked == chain.to_string());
                    match blocks.block().map(|block| block.content) {
                        Ok(BlockContent::Records(block)) => {
                            let summary = block.summary;
                            verified.records += summary.records as u64;
                            verified.lost += summary.lost;
                            let span = (summary.earliest, summary.latest);
                            let (from, to) = verified.span.unwrap_or(span);
                            verified.span = Some((from.min(span.0), to.max(span.1)));
                        }
                        Ok(BlockContent::Close { lost, .. }) => verified.lost += lost,
                        Ok(BlockContent::Event { .. }) | Err(_) => {}
                    }
                }
                NextBlock::Damaged { at } => {
                    verified
                        .problems
                        .push(problem(at, after, IntegrityErrorKind::Changed));
                }
                NextBlock::Unfinished { at } => {
                    verified.unfinished += blocks.length.saturating_sub(at);
                    break;
                }
                NextBlock::End => break,
            }
        }
        last = Some(before);
        verified.chain = before;
    }
    Ok(())
}
