//! Searching for records, the latest ones first.

use std::fmt;
use std::io;
use std::path::Path;
use std::str::FromStr;
use std::time::{Duration, Instant};

use bridge_core::{BindingKey, MessageId, Name, Timestamp, TopicSearch};

use crate::block::{BlockSummary, TrailBlock};
use crate::file::{self, BlockReader, NextBlock, TrailGap};
use crate::record::{MessagePath, OutcomeKind, TrailRecord};

/// Selects records. Every field narrows the search. The default selects all records.
#[derive(Debug, Clone, Default)]
pub struct TrailQuery {
    /// Only messages of these topics, at the source or at the destination.
    pub topics: TopicSearch,
    /// Only messages with these ids, and messages that were redriven from them.
    pub ids: Vec<MessageId>,
    /// Only bindings of this route.
    pub route: Option<Name>,
    /// Only bindings of this name.
    pub binding: Option<Name>,
    /// Only messages that the bridge received at this time or later.
    pub since: Option<Timestamp>,
    /// Only messages that the bridge received before this time.
    pub until: Option<Timestamp>,
    /// Only messages with this outcome.
    pub end: Option<OutcomeKind>,
    /// Only records before this position.
    pub before: Option<TrailPosition>,
    /// Only records at this position or after it.
    pub from: TrailPosition,
}

impl TrailQuery {
    /// Whether the query matches messages of `binding`.
    pub fn matches_binding(&self, binding: &BindingKey) -> bool {
        let is = |wanted: &Option<Name>, name| wanted.as_ref().is_none_or(|wanted| wanted == name);
        is(&self.route, &binding.route) && is(&self.binding, &binding.binding)
    }

    /// Whether the query matches a message that has this id, or had it as a dead letter.
    pub fn matches_message(&self, id: MessageId, cause: Option<MessageId>) -> bool {
        let received = id.created_at();
        let is_wanted = |id| self.ids.contains(&id);
        (self.ids.is_empty() || is_wanted(id) || cause.is_some_and(is_wanted))
            && self.since.is_none_or(|since| received >= since)
            && self.until.is_none_or(|until| received < until)
    }

    /// Whether the query may match messages whose records are missing because of `gap`.
    fn overlaps_gap(&self, gap: &TrailGap) -> bool {
        let since = self.begins();
        since.is_none_or(|since| gap.to.is_none_or(|to| to >= since))
            && self.until.is_none_or(|until| gap.from < until)
    }

    fn matches_path(&self, message_path: &MessagePath) -> bool {
        self.matches_binding(&message_path.binding)
            && self
                .topics
                .matches_either(&message_path.topic, Some(&message_path.sent_to))
    }

    fn matches(&self, record: &TrailRecord) -> bool {
        self.matches_message(record.id, record.cause)
            && self.end.is_none_or(|end| end == record.outcome.end())
    }

    /// The query matches no message that was received before this time.
    fn begins(&self) -> Option<Timestamp> {
        let first = self.ids.iter().map(|id| id.created_at()).min();
        self.since.max(first)
    }

    /// Whether a block can contain a matching record.
    fn may_be_in(&self, block: &BlockSummary) -> bool {
        let since = self.begins();
        block.records > 0
            && since.is_none_or(|since| block.latest >= since)
            && self.until.is_none_or(|until| block.earliest < until)
            && match self.end {
                None => true,
                Some(OutcomeKind::Delivered) => block.failed < block.records as u64,
                Some(OutcomeKind::DeadLetter | OutcomeKind::Dropped) => block.failed > 0,
            }
    }
}

/// The position of a record in the trail. It does not change while the record exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct TrailPosition {
    file: u64,
    block: u64,
    record: usize,
}

impl fmt::Display for TrailPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}-{}", self.file, self.block, self.record)
    }
}

/// The text is not a [`TrailPosition`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid position in the trail: use a position that a search has returned")]
pub struct InvalidTrailPosition;

impl FromStr for TrailPosition {
    type Err = InvalidTrailPosition;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut numbers = text.split('-').map(str::parse::<u64>);
        let mut next = || {
            numbers
                .next()
                .and_then(Result::ok)
                .ok_or(InvalidTrailPosition)
        };
        let (file, block, record) = (next()?, next()?, next()?);
        let record = usize::try_from(record).map_err(|_| InvalidTrailPosition)?;
        Ok(Self {
            file,
            block,
            record,
        })
    }
}

/// The result of a search.
#[derive(Debug, Clone, Default)]
pub struct SearchResult {
    /// The records, latest first.
    pub records: Vec<(TrailPosition, TrailRecord)>,
    /// If there may be more records: the position at which the search has stopped. Pass it as
    /// [`TrailQuery::before`] to continue.
    pub next: Option<TrailPosition>,
    /// The number of damaged blocks that the search has skipped.
    pub damaged: u64,
    /// The position of the next record.
    pub end: TrailPosition,
    /// The latest periods without records that the query may be about.
    pub gaps: Vec<TrailGap>,
    /// Whether records are missing because they could not be written.
    pub is_incomplete: bool,
}

/// When this time is over, a search ends after the current file. But a search for an id continues:
/// a record in an older file may name another id, which then has to be searched in newer files too.
const TIME_BUDGET: Duration = Duration::from_secs(5);
/// The highest number of gaps in a result.
const MAX_GAPS: usize = 3;

/// Searches for at most `limit` records in the trail of `folder`. `is_written` says whether a
/// bridge is writing the trail.
pub(crate) fn search(
    folder: &Path,
    query: &TrailQuery,
    limit: usize,
    is_written: bool,
) -> io::Result<SearchResult> {
    let mut found = SearchResult::default();
    let mut files = match file::list(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(found),
        files => files?,
    };
    let began = Instant::now();
    let beginning = |number| TrailPosition {
        file: number,
        ..TrailPosition::default()
    };
    files.retain(|number| {
        *number >= query.from.file
            && query
                .before
                .is_none_or(|before| beginning(*number) < before)
    });
    for (at, number) in files.iter().enumerate().rev() {
        let searched = match search_file(folder, *number, query, limit, &mut found) {
            // The writer has just deleted this file.
            Err(error) if error.kind() == io::ErrorKind::NotFound => FileSummary::default(),
            other => other?,
        };
        if at + 1 == files.len() {
            found.end = TrailPosition {
                file: *number,
                block: searched.length,
                record: 0,
            };
        }
        // After the newest file there is a gap, unless a bridge is writing the trail.
        let behind = searched
            .behind
            .filter(|_| at + 1 == files.len() && !is_written);
        let gaps = behind.into_iter().chain(searched.before);
        let room = MAX_GAPS.saturating_sub(found.gaps.len());
        found
            .gaps
            .extend(gaps.filter(|gap| query.overlaps_gap(gap)).take(room));
        if found.records.len() >= limit {
            found.next = found.records.last().map(|(at, _)| *at);
            return Ok(found);
        }
        // All messages in older files ended before this file began.
        let since = query.begins();
        if at > 0 && since.is_some_and(|since| since.as_millis() > *number) {
            return Ok(found);
        }
        if at > 0 && query.ids.is_empty() && began.elapsed() >= TIME_BUDGET {
            found.next = Some(beginning(*number));
            return Ok(found);
        }
    }
    Ok(found)
}

/// Passes every record of the trail in `folder` to `each`, the oldest first, until `each` returns
/// `false`. Returns the number of damaged blocks, whose records are missing.
///
/// # Errors
///
/// Fails if the folder or one of its files cannot be read. A file that is deleted meanwhile is
/// skipped.
pub fn visit(folder: &Path, mut each: impl FnMut(TrailRecord) -> bool) -> io::Result<u64> {
    let mut damaged = 0;
    for number in file::list(folder)? {
        let mut blocks = match BlockReader::open(folder, number) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            blocks => blocks?,
        };
        damaged += u64::from(blocks.header.is_none());
        let mut paths = Vec::new();
        loop {
            match blocks.next()? {
                NextBlock::Block { .. } => {}
                NextBlock::Damaged { .. } => {
                    damaged += 1;
                    continue;
                }
                NextBlock::Unfinished { .. } | NextBlock::End => break,
            }
            let records = TrailBlock::read(&blocks.body).and_then(|block| {
                block.add_paths(&mut paths, |_| true)?;
                // Records whose path was in a damaged block are omitted.
                let records = block.records(&paths)?;
                damaged += u64::from(records.len() < block.summary.records);
                Ok(records)
            });
            damaged += u64::from(records.is_err());
            for (_, record) in records.unwrap_or_default() {
                if !each(record) {
                    return Ok(damaged);
                }
            }
        }
    }
    Ok(damaged)
}

/// When the trail begins: the arrival of its first message, or the start of its first file.
pub(crate) fn earliest(folder: &Path) -> Option<Timestamp> {
    let files = file::list(folder).ok()?.into_iter();
    let mut opened =
        files.filter_map(|number| Some((number, BlockReader::open(folder, number).ok()?)));
    let (first, mut blocks) = opened.next()?;
    let summary = match blocks.next().ok()? {
        NextBlock::Block { .. } => TrailBlock::read(&blocks.body).ok(),
        _ => None,
    };
    let earliest = summary.map(|block| block.summary.earliest);
    Some(earliest.unwrap_or(Timestamp::from_millis(first)))
}

/// What a search has found out about a file.
#[derive(Default)]
struct FileSummary {
    /// The position of the next block.
    length: u64,
    /// The gap before the file, and the gap after it if it is the last one.
    before: Option<TrailGap>,
    behind: Option<TrailGap>,
}

/// Searches one file: first finds the blocks and the paths, then reads the blocks backwards.
fn search_file(
    folder: &Path,
    number: u64,
    query: &TrailQuery,
    limit: usize,
    found: &mut SearchResult,
) -> io::Result<FileSummary> {
    let mut searched = FileSummary::default();
    let mut blocks = BlockReader::open(folder, number)?;
    found.damaged += u64::from(blocks.header.is_none());
    searched.before = blocks.header.and_then(|header| header.gap);
    searched.behind = Some(TrailGap {
        from: Timestamp::from_millis(number),
        to: None,
        was_killed: true,
    });
    let (mut paths, mut places) = (Vec::new(), Vec::new());
    let before = query.before.filter(|before| before.file == number);
    let is_asked = |at| {
        (number > query.from.file || at >= query.from.block)
            && before.is_none_or(|before| at <= before.block)
    };
    loop {
        let at = match blocks.next()? {
            NextBlock::Block { at, .. } => at,
            NextBlock::Damaged { .. } => {
                found.damaged += 1;
                continue;
            }
            NextBlock::Unfinished { at } => {
                searched.length = at;
                break;
            }
            NextBlock::End => {
                searched.length = blocks.length;
                break;
            }
        };
        let read = TrailBlock::read(&blocks.body).and_then(|block| {
            block.add_paths(&mut paths, |message_path| query.matches_path(message_path))?;
            Ok(block.summary)
        });
        let Ok(summary) = read else {
            found.damaged += 1;
            continue;
        };
        searched.behind = Some(TrailGap {
            from: summary.latest,
            to: None,
            was_killed: summary.records > 0,
        });
        found.is_incomplete |= summary.lost > 0;
        if query.may_be_in(&summary) && is_asked(at) {
            places.push((at, blocks.body.len()));
        }
    }
    if paths.iter().all(Option::is_none) {
        return Ok(searched);
    }
    for place in places.into_iter().rev() {
        let body = blocks.body_at(place)?;
        let Ok(records) = TrailBlock::read(body).and_then(|block| block.records(&paths)) else {
            found.damaged += 1;
            continue;
        };
        for (record, content) in records.into_iter().rev() {
            let position = TrailPosition {
                file: number,
                block: place.0,
                record,
            };
            if query.before.is_none_or(|before| position < before) && query.matches(&content) {
                found.records.push((position, content));
                if found.records.len() >= limit {
                    return Ok(searched);
                }
            }
        }
    }
    Ok(searched)
}
