//! Reading the events of a trail: the blocks that are not about messages.

use std::io;

use bridge_core::Timestamp;

use crate::block::{BlockContent, TrailBlock};
use crate::segment::BlockReader;
use crate::storage::{TrailSegment, TrailStorage};

/// Bytes that were added to the chain with [`Trail::record_event`](crate::Trail::record_event).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrailEvent {
    /// When the event was written.
    pub written: Timestamp,
    /// The number of its segment.
    pub segment: u64,
    /// Its position in the segment.
    pub at: u64,
    /// Its content.
    pub bytes: Vec<u8>,
}

/// The intact events of all chains that were written at `since` or later, the oldest first.
pub(crate) fn read(
    storage: &dyn TrailStorage,
    since: Option<Timestamp>,
) -> io::Result<Vec<TrailEvent>> {
    let (mut events, since) = (Vec::new(), since.map_or(0, Timestamp::as_millis));
    for segment in storage.catalog()?.segments {
        match read_segment(storage, &segment, since) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            found => events.append(&mut found?),
        }
    }
    events.retain(|(stamp, _)| *stamp >= since);
    events.sort_by_key(|(stamp, event)| (*stamp, event.segment, event.at));
    Ok(events.into_iter().map(|(_, event)| event).collect())
}

/// The events of a segment with their stamps, in any order.
fn read_segment(
    storage: &dyn TrailStorage,
    segment: &TrailSegment,
    since: u64,
) -> io::Result<Vec<(u64, TrailEvent)>> {
    let mut events = Vec::new();
    let summary = segment.summary;
    if summary.is_some_and(|summary| summary.last_event == 0 || summary.stamp < since) {
        return Ok(events);
    }
    let event = |at, block: &TrailBlock<'_>| match block.content {
        BlockContent::Event { previous, bytes } => {
            let event = TrailEvent {
                written: block.written,
                segment: segment.number,
                at,
                bytes: bytes.to_vec(),
            };
            Some((previous, (block.stamp, event)))
        }
        _ => None,
    };
    let mut blocks = BlockReader::open(storage, segment)?;
    // Each event names the one before it, so the blocks between them are not read.
    let mut next = summary.map(|summary| summary.last_event);
    while let Some(at) = next {
        let found = blocks.block_at(at)?.and_then(|block| event(at, &block));
        next = found.as_ref().map(|(previous, _)| *previous);
        next = next.filter(|previous| *previous < at);
        events.extend(found.map(|(_, event)| event));
        if next == Some(0) || events.last().is_some_and(|(stamp, _)| *stamp < since) {
            return Ok(events);
        }
    }
    events.clear();
    blocks.scan(|at, block| {
        events.extend(event(at, block).map(|(_, event)| event));
        Ok(())
    })?;
    Ok(events)
}
