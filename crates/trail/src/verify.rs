//! Checks that the trail has not been changed since it was written.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

use bridge_core::Timestamp;

use crate::block::TrailBlock;
use crate::file::{self, BlockReader, ChainHash, NextBlock};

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
    /// The file.
    pub file: PathBuf,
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
        write!(
            f,
            "{}: the block at byte {} {what}",
            self.file.display(),
            self.at
        )?;
        match self.after {
            Some(after) => write!(f, "; the last intact record before it is from {after}"),
            None => Ok(()),
        }
    }
}

/// Checks the whole trail in `folder`. `asked` is a chain that was noted earlier.
///
/// # Errors
///
/// Fails if the folder or one of its files cannot be read. Changed or missing blocks are not an
/// error: the report lists them.
pub fn verify(folder: &Path, asked: Option<&str>) -> io::Result<VerifyReport> {
    let mut verified = VerifyReport::default();
    let mut last = None;
    for number in file::list(folder)? {
        let path = file::path(folder, number);
        let problem = |at, after, kind| IntegrityError {
            file: path.clone(),
            at,
            after,
            kind,
        };
        let mut blocks = match BlockReader::open(folder, number) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            blocks => blocks?,
        };
        let after = verified.span.map(|(_, to)| to);
        let kind = match (blocks.header, last) {
            (None, _) => Some(IntegrityErrorKind::Changed),
            (Some(header), Some(last)) if header.before != last => Some(IntegrityErrorKind::Gap),
            // If this is the first file, older ones were deleted because of their age.
            _ => None,
        };
        let found = kind.map(|kind| problem(0, after, kind));
        verified.problems.extend(found);
        let header = blocks.header.map(|header| header.before);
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
                    if let Ok(block) = TrailBlock::read(&blocks.body) {
                        let summary = block.summary;
                        verified.records += summary.records as u64;
                        verified.lost += summary.lost;
                        if summary.records > 0 {
                            let from = verified.span.map_or(summary.earliest, |(from, _)| from);
                            verified.span = Some((from, summary.latest));
                        }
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
    Ok(verified)
}
