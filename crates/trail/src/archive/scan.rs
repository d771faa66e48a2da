//! Reads the blocks of the archive in the order of their writing, forwards or backwards. The blocks
//! of all replicas are merged.

use std::collections::{BTreeMap, HashMap};
use std::io;

use bridge_core::{ClockHistory, Timestamp};
use tracing::warn;

use crate::block::BlockContent;
use crate::block::messages::{ArchivedMessage, MessageBlock};
use crate::gap::{GapCause, TrailGap};
use crate::query::{self, TrailPosition};
use crate::search::position;
use crate::segment::{BlockReader, NextBlock};
use crate::storage::{TrailSegment, TrailStorage};
use crate::text::TextSearch;
use crate::verify::archive::{ArchiveChecker, BlockVerdict, CheckedBlock};

/// Selects archived messages. The default selects all, the newest first.
#[derive(Debug, Clone, Default)]
pub struct ArchiveQuery {
    /// Only messages that arrived at this time or later.
    pub since: Option<Timestamp>,
    /// Only messages that arrived before this time.
    pub until: Option<Timestamp>,
    /// Also selects a message whose time is in that period after a correction of the clock.
    pub clock: ClockHistory,
    /// Only messages that contain this text.
    pub text: Option<TextSearch>,
    /// Whether the oldest message comes first.
    pub oldest_first: bool,
    /// Only messages that come after this position, in the order of the scan.
    pub after: Option<TrailPosition>,
}

/// What a scan has found in one block.
#[derive(Debug)]
pub struct ArchiveBlock {
    /// The selected messages, in the order of the scan.
    pub messages: Vec<(TrailPosition, ArchivedMessage)>,
    /// How many messages the block has. It is 0 if the scan began within the block.
    pub count: u64,
    /// Messages that are missing here.
    pub gap: Option<TrailGap>,
    /// The first and the last arrival in the block, if an operator has erased some of its messages.
    pub erased: Option<(Timestamp, Timestamp)>,
    /// The position at which a scan continues after this block.
    pub end: TrailPosition,
}

/// A running scan. Its methods block the thread.
#[derive(Debug)]
pub struct ArchiveScan<'a> {
    storage: &'a dyn TrailStorage,
    query: &'a ArchiveQuery,
    /// The segments whose blocks are not listed yet. The next one is the last.
    unlisted: Vec<TrailSegment>,
    /// The blocks that are still to be read.
    blocks: BTreeMap<TrailPosition, ListedBlock>,
    /// The segments of these blocks, each with the number of its blocks.
    readers: HashMap<u64, (BlockReader<'a>, usize)>,
    total_bytes: u64,
    remaining_bytes: u64,
    /// Compares each segment with the trail.
    checker: Option<ArchiveChecker<'a>>,
    reads_unverified: bool,
    /// What the checker has found in the segments of `readers`.
    checked: HashMap<u64, Vec<CheckedBlock>>,
}

/// Why the messages of a block are left out.
enum BlockFault {
    Damaged,
    /// With the period that it claims to cover.
    Forged((Timestamp, Timestamp)),
}

#[derive(Debug)]
struct ListedBlock {
    /// Its length; 0 if there is only a gap.
    bytes: u64,
    gap: Option<Box<TrailGap>>,
}

// === impl ArchiveQuery ===

impl ArchiveQuery {
    pub(super) fn overlaps(&self, span: (Timestamp, Timestamp)) -> bool {
        query::overlaps(span, (self.since, self.until), &self.clock)
    }

    /// Whether a segment may have messages of the period.
    pub(super) fn may_be_in(&self, segment: &TrailSegment) -> bool {
        let summary = segment.summary.filter(|summary| summary.damaged == 0);
        let span = summary.and_then(|summary| summary.span);
        !segment.is_missing && span.is_none_or(|span| self.overlaps(span))
    }

    /// Whether something between these positions is still to come.
    fn is_ahead(&self, (first, last): (TrailPosition, TrailPosition)) -> bool {
        self.after.is_none_or(|after| {
            if self.oldest_first {
                last > after
            } else {
                first < after
            }
        })
    }
}

// === impl ArchiveScan ===

impl<'a> ArchiveScan<'a> {
    pub(super) fn new(
        storage: &'a dyn TrailStorage,
        mut unlisted: Vec<TrailSegment>,
        query: &'a ArchiveQuery,
    ) -> Self {
        unlisted.retain(|segment| query.may_be_in(segment));
        let total_bytes = unlisted.iter().map(|segment| segment.length).sum();
        unlisted.retain(|segment| query.is_ahead(bounds(segment)));
        if query.oldest_first {
            unlisted.reverse();
        } else {
            unlisted.sort_by_key(|segment| bounds(segment).1);
        }
        Self {
            storage,
            query,
            total_bytes,
            remaining_bytes: unlisted.iter().map(|segment| segment.length).sum(),
            unlisted,
            blocks: BTreeMap::new(),
            readers: HashMap::new(),
            checker: None,
            reads_unverified: true,
            checked: HashMap::new(),
        }
    }

    pub(super) fn checked(self, checker: ArchiveChecker<'a>, reads_unverified: bool) -> Self {
        Self {
            checker: Some(checker),
            reads_unverified,
            ..self
        }
    }

    /// How much of the selected period is read, from 0 to 100.
    pub fn percent(&self) -> u8 {
        let done = self.total_bytes.saturating_sub(self.remaining_bytes);
        let percent = (done * 100).checked_div(self.total_bytes);
        percent.and_then(|it| it.try_into().ok()).unwrap_or(100)
    }

    /// The next block; `None` at the end. A damaged block has a gap in place of its messages.
    ///
    /// # Errors
    /// The storage cannot be read.
    pub fn next_block(&mut self) -> io::Result<Option<ArchiveBlock>> {
        let oldest_first = self.query.oldest_first;
        while let Some(segment) = self.unlisted.pop_if(|segment| {
            let (first, last) = bounds(segment);
            let mut listed = self.blocks.keys();
            if oldest_first {
                listed.next().is_none_or(|next| first < *next)
            } else {
                listed.next_back().is_none_or(|next| last > *next)
            }
        }) {
            self.remaining_bytes -= segment.length;
            match self.list(&segment) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    self.list_deleted(&segment);
                }
                listed => listed?,
            }
        }
        let next = if oldest_first {
            self.blocks.pop_first()
        } else {
            self.blocks.pop_last()
        };
        next.map(|(first, block)| self.read(first, block))
            .transpose()
    }

    /// Adds the blocks of a segment that the query is about.
    fn list(&mut self, segment: &TrailSegment) -> io::Result<()> {
        let mut reader = BlockReader::open(self.storage, segment)?;
        let (mut stamp, mut written) = (segment.number, Timestamp::from_millis(segment.number));
        // The end of the period of a damaged block is known only with the next intact one.
        let (mut listed, mut damaged) = (Vec::new(), Vec::new());
        let complete_length = segment.summary.map_or(0, |summary| summary.length);
        loop {
            let at = reader.at;
            let block = match reader.next()? {
                NextBlock::Block { .. } => reader.block().ok(),
                NextBlock::Damaged { .. } => None,
                NextBlock::Unfinished { .. } if at < complete_length => None,
                NextBlock::Unfinished { .. } | NextBlock::End => break,
            };
            let Some(block) = block else {
                damaged.push((position(stamp, segment.number, at), written));
                continue;
            };
            for (first, from) in damaged.drain(..) {
                listed.push((
                    first,
                    0,
                    Some(self.damage(first, from, Some(block.written))),
                ));
            }
            let (span, lost) = match block.content {
                BlockContent::Messages(it) => (
                    Some((it.summary.earliest, it.summary.latest)),
                    it.summary.lost,
                ),
                BlockContent::Close { lost, .. } => (None, lost),
                BlockContent::Records(_) | BlockContent::Seals(_) | BlockContent::Event { .. } => {
                    (None, 0)
                }
            };
            let gap = (lost > 0).then(|| TrailGap {
                from: span.map_or(written, |(earliest, _)| earliest.min(written)),
                to: Some(block.written),
                cause: GapCause::Lost(lost),
            });
            (stamp, written) = (block.stamp, block.written);
            let is_wanted = span.is_some_and(|span| self.query.overlaps(span));
            let bytes = if is_wanted { reader.at - at } else { 0 };
            listed.push((position(stamp, segment.number, at), bytes, gap));
        }
        for (first, from) in damaged {
            let to = segment.summary.map(|summary| summary.end());
            listed.push((first, 0, Some(self.damage(first, from, to))));
        }
        let added = listed
            .into_iter()
            .map(|(first, bytes, gap)| self.add(first, bytes, gap));
        let to_read = added.filter(|is_read| *is_read).count();
        if to_read > 0 {
            if let Some(checker) = &self.checker {
                (self.checked).insert(segment.number, checker.blocks(segment.number)?);
            }
            self.readers.insert(segment.number, (reader, to_read));
        }
        Ok(())
    }

    /// The retention has deleted a segment since the scan began.
    fn list_deleted(&mut self, segment: &TrailSegment) {
        if let Some(summary) = segment.summary.filter(|summary| summary.records > 0) {
            let gap = TrailGap::until(summary.end(), GapCause::Retention);
            self.add(bounds(segment).1, 0, Some(gap));
        }
    }

    /// Lists a block, unless the scan is past it. Returns whether it has to be read.
    fn add(&mut self, first: TrailPosition, bytes: u64, gap: Option<TrailGap>) -> bool {
        let never = Timestamp::from_millis(u64::MAX);
        let gap = gap.filter(|gap| self.query.overlaps((gap.from, gap.to.unwrap_or(never))));
        if (bytes == 0 && gap.is_none()) || !self.query.is_ahead((first, last_of(first))) {
            return false;
        }
        self.remaining_bytes += bytes;
        let gap = gap.map(Box::new);
        self.blocks.insert(first, ListedBlock { bytes, gap });
        bytes > 0
    }

    fn damage(&self, block: TrailPosition, from: Timestamp, to: Option<Timestamp>) -> TrailGap {
        let cause = GapCause::Damaged(self.storage.describe(block.segment));
        TrailGap { from, to, cause }
    }

    fn read(&mut self, first: TrailPosition, listed: ListedBlock) -> io::Result<ArchiveBlock> {
        let query = self.query;
        self.remaining_bytes -= listed.bytes;
        let mut found = ArchiveBlock {
            messages: Vec::new(),
            count: 0,
            erased: None,
            gap: listed.gap.map(|gap| *gap),
            end: if query.oldest_first {
                last_of(first)
            } else {
                first
            },
        };
        let written = Timestamp::from_millis(first.stamp);
        match (listed.bytes > 0).then(|| self.read_messages(first, &mut found)) {
            None | Some(Ok(None)) => {}
            Some(Ok(Some(BlockFault::Damaged))) => {
                found.gap = Some(self.damage(first, written, Some(written)));
            }
            Some(Ok(Some(BlockFault::Forged((from, to))))) => {
                let cause = GapCause::Forged(self.storage.describe(first.segment));
                let to = Some(to);
                found.gap = Some(TrailGap { from, to, cause });
            }
            Some(Err(error)) if error.kind() == io::ErrorKind::NotFound => {
                found.gap = Some(TrailGap::until(written, GapCause::Retention));
            }
            Some(Err(error)) => return Err(error),
        }
        if let Some(GapCause::Damaged(segment)) = found.gap.as_ref().map(|gap| &gap.cause) {
            warn!(
                event = "archive_damaged",
                segment,
                position = first.block,
                "a block of the archive is damaged, and its messages are missing; check the disk"
            );
        }
        if query
            .after
            .is_some_and(|after| last_of(after) == last_of(first))
        {
            // The scan that ended in this block has reported these.
            (found.count, found.gap) = (0, None);
        }
        Ok(found)
    }

    /// Adds the messages of a block to `found`, unless it has a fault.
    fn read_messages(
        &mut self,
        first: TrailPosition,
        found: &mut ArchiveBlock,
    ) -> io::Result<Option<BlockFault>> {
        let Some((mut reader, unread)) = self.readers.remove(&first.segment) else {
            return Err(io::ErrorKind::NotFound.into());
        };
        let query = self.query;
        let is_there = reader.block_at(first.block)?.is_some();
        let mut fault = BlockFault::Damaged;
        let messages = match reader.block().map(|block| block.content) {
            Ok(BlockContent::Messages(block)) if is_there => {
                found.count = block.summary.records as u64;
                let overflow = reader.overflow(&block)?;
                let may_read =
                    self.may_read(first, || block.content_hash(reader.body(), &overflow));
                if !may_read {
                    fault = BlockFault::Forged((block.summary.earliest, block.summary.latest));
                }
                let block = block.with_overflow(&overflow).ok().filter(|_| may_read);
                let mut read = |block: MessageBlock<'_>| {
                    let erased = block.erased()?.into_iter().filter(|it| *it).count();
                    found.count -= erased as u64;
                    found.erased =
                        (erased > 0).then_some((block.summary.earliest, block.summary.latest));
                    block.messages(query.text.as_ref())
                };
                block.and_then(|block| read(block).ok())
            }
            _ => None,
        };
        if unread > 1 {
            self.readers.insert(first.segment, (reader, unread - 1));
        } else {
            self.checked.remove(&first.segment);
        }
        let fault = messages.is_none().then_some(fault);
        for (record, message) in messages.into_iter().flatten() {
            let (at, arrived) = (TrailPosition { record, ..first }, message.id.created_at());
            if query.is_ahead((at, at)) && query.overlaps((arrived, arrived)) {
                found.messages.push((at, message));
            }
        }
        if !query.oldest_first {
            found.messages.reverse();
        }
        Ok(fault)
    }

    /// Whether the check allows this block, and has seen the same content. Somebody may have changed it since.
    fn may_read(&self, at: TrailPosition, content: impl FnOnce() -> blake3::Hash) -> bool {
        let Some(blocks) = self.checked.get(&at.segment) else {
            return true;
        };
        let found = blocks.binary_search_by_key(&at.block, |block| block.at);
        found
            .ok()
            .and_then(|it| blocks.get(it))
            .is_some_and(|block| {
                let is_allowed = match block.verdict {
                    BlockVerdict::Verified => true,
                    BlockVerdict::Unverified => self.reads_unverified,
                    BlockVerdict::Forged => false,
                };
                is_allowed && block.content == content()
            })
    }
}

/// All messages of a segment are between these positions.
fn bounds(segment: &TrailSegment) -> (TrailPosition, TrailPosition) {
    let last = segment.summary.map_or(u64::MAX, |summary| summary.stamp);
    (
        position(segment.number, segment.number, 0),
        position(last, segment.number, u64::MAX),
    )
}

const fn last_of(block: TrailPosition) -> TrailPosition {
    TrailPosition {
        record: usize::MAX,
        ..block
    }
}
