//! Erases messages from the archive. Each block that has one is replaced by a block of the same
//! length without it, so the writer and all readers go on meanwhile. The trail records each
//! replacement first, so that it does not count as a forgery. For the design see
//! `docs/dev/design-storage.md#the-archive`.

use std::io;
use std::ops::ControlFlow;

use super::sealer::Sealer;
use super::{Archive, ArchiveQuery};
use crate::block::BlockContent;
use crate::block::messages::ArchivedMessage;
use crate::chain::ChainHash;
use crate::recorder::TrailThread;
use crate::seal::{ArchiveRecord, ArchiveRecorder as _, BlockDigest, Erasure};
use crate::segment::{BlockReader, NextBlock};
use crate::storage::{BlockReplacement, TrailSegment, TrailStorage};

/// Blocks are replaced together until they have this many bytes, because each call syncs the disk.
const BATCH_BYTES: usize = 1 << 20;
/// The progress is reported after this many messages at the latest.
const BATCH_MESSAGES: u64 = 50_000;

/// What [`Archive::erase`] has done in a part of the archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ErasedPart {
    /// How many messages it has looked at.
    pub looked_at: u64,
    /// How many of them are erased now, or would be in a dry run.
    pub erased: u64,
    /// How many blocks are damaged or incomplete, so that nobody knows their messages.
    pub damaged: u64,
}

struct Eraser<'a> {
    storage: &'a dyn TrailStorage,
    query: &'a ArchiveQuery,
    dry_run: bool,
    selects: &'a mut dyn FnMut(&ArchivedMessage) -> bool,
    report: &'a mut dyn FnMut(ErasedPart) -> ControlFlow<()>,
    /// What is not reported yet, and its blocks.
    part: ErasedPart,
    blocks: Vec<BlockReplacement>,
    records: Vec<ArchiveRecord>,
    sealer: Sealer,
    /// Set if this erasure has opened the trail.
    trail: Option<TrailThread>,
}

impl Archive {
    /// Erases the written messages in the period of `query` that have its text, and that `selects`
    /// chooses. `report` gets the progress, and may end the work. Only one call at a time may erase in
    /// a process. This call blocks the thread.
    ///
    /// # Errors
    /// The archive is off, another process writes to its folder, or its storage or the trail fails. What was
    /// reported is erased, and no other message is harmed.
    pub fn erase(
        &self,
        query: &ArchiveQuery,
        dry_run: bool,
        selects: &mut dyn FnMut(&ArchivedMessage) -> bool,
        report: &mut dyn FnMut(ErasedPart) -> ControlFlow<()>,
    ) -> io::Result<()> {
        let storage = self.storage()?;
        if self.is_written && self.recorder.is_none() {
            return Err(io::Error::other("another process writes the archive"));
        }
        if !dry_run {
            storage.recover()?;
        }
        let mut eraser = Eraser {
            storage,
            query,
            dry_run,
            selects,
            report,
            part: ErasedPart::default(),
            blocks: Vec::new(),
            records: Vec::new(),
            sealer: self.sealer.clone(),
            trail: None,
        };
        let segments = storage.catalog()?.segments;
        let growing = segments.last().filter(|_| self.is_written);
        for segment in segments.iter().filter(|it| query.may_be_in(it)) {
            let may_grow = growing.is_some_and(|it| it.number == segment.number);
            match eraser.erase_in(segment, may_grow) {
                // The retention has deleted the segment.
                Err(error) if error.kind() == io::ErrorKind::NotFound => eraser.blocks.clear(),
                Ok(ControlFlow::Continue(())) => {}
                ended => return ended.map(drop),
            }
        }
        let _ = (eraser.report)(eraser.part);
        Ok(())
    }
}

impl Eraser<'_> {
    fn erase_in(&mut self, segment: &TrailSegment, may_grow: bool) -> io::Result<ControlFlow<()>> {
        let mut reader = BlockReader::open(self.storage, segment)?;
        let mut before = reader.header.as_ref().map_or_default(|it| it.before);
        loop {
            match reader.next()? {
                NextBlock::Block { chain, .. } => {
                    self.erase_in_block(&reader, before, chain)?;
                    before = chain;
                }
                NextBlock::Unfinished { .. } if may_grow => {}
                NextBlock::Damaged { .. } | NextBlock::Unfinished { .. } => self.part.damaged += 1,
                NextBlock::End => return self.write(segment.number),
            }
            let bytes: usize = self.blocks.iter().map(|block| block.bytes.len()).sum();
            if (bytes >= BATCH_BYTES || self.part.looked_at >= BATCH_MESSAGES)
                && self.write(segment.number)?.is_break()
            {
                return Ok(ControlFlow::Break(()));
            }
        }
    }

    fn erase_in_block(
        &mut self,
        reader: &BlockReader<'_>,
        before: ChainHash,
        chain: ChainHash,
    ) -> io::Result<()> {
        let query = self.query;
        let block = match reader.block().map(|block| block.content) {
            Ok(BlockContent::Messages(it))
                if query.overlaps((it.summary.earliest, it.summary.latest)) =>
            {
                it
            }
            other => {
                self.part.damaged += u64::from(other.is_err());
                return Ok(());
            }
        };
        let overflow = reader.overflow(&block)?;
        let block = block.with_overflow(&overflow);
        let Ok((block, messages)) =
            block.and_then(|it| Ok((it, it.messages(query.text.as_ref())?)))
        else {
            self.part.damaged += 1;
            return Ok(());
        };
        self.part.looked_at += block.summary.records as u64;
        let selected = messages.into_iter().filter(|(_, it)| {
            query.overlaps((it.id.created_at(), it.id.created_at())) && (self.selects)(it)
        });
        let selected: Vec<_> = selected.map(|(at, _)| at).collect();
        if !self.dry_run && !selected.is_empty() {
            let new = block.without(reader.body(), &selected);
            let new = new.map_err(io::Error::other)?;
            let digest = |body: &[u8], overflow: &[u8]| {
                BlockDigest::new(before, chain, block.content_hash(body, overflow))
            };
            self.records.push(ArchiveRecord::Erasure(Erasure {
                is_first: reader.follows(before, chain),
                from: digest(reader.body(), &overflow),
                to: digest(&new.0, &new.1),
            }));
            self.blocks.push(reader.replacement(chain, new)?);
        }
        self.part.erased += selected.len() as u64;
        Ok(())
    }

    fn record(&mut self) -> io::Result<()> {
        if self.trail.is_none() {
            (self.sealer, self.trail) = self.sealer.open()?;
        }
        self.sealer.record(&std::mem::take(&mut self.records))
    }

    fn write(&mut self, segment: u64) -> io::Result<ControlFlow<()>> {
        if !self.blocks.is_empty() {
            self.record().map_err(|error| {
                io::Error::other(format!("the trail cannot record the erasure: {error}"))
            })?;
            self.storage.replace(segment, &self.blocks)?;
            self.blocks.clear();
        }
        Ok((self.report)(std::mem::take(&mut self.part)))
    }
}
