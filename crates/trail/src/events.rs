//! Reading the events of a trail: the blocks that are not about messages.

use std::io;

use bridge_core::Timestamp;

use crate::block::{BlockContent, TrailBlock};
use crate::segment::BlockReader;
use crate::storage::{TrailSegment, TrailStorage};

/// An event block.
struct TrailEvent {
    stamp: u64,
    segment: u64,
    /// Its position in the segment.
    at: u64,
    bytes: Vec<u8>,
}

/// The intact events of all chains that were written at `since` or later, the oldest first, and the
/// number of damaged blocks that may have been such events.
pub(crate) fn read(
    storage: &dyn TrailStorage,
    since: Option<Timestamp>,
) -> io::Result<(Vec<Vec<u8>>, u64)> {
    let (mut events, since) = (Vec::new(), since.map_or(0, Timestamp::as_millis));
    let mut damaged = 0;
    for segment in storage.catalog()?.segments {
        match read_segment(storage, &segment, since, &mut damaged) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            found => events.append(&mut found?),
        }
    }
    events.retain(|event| event.stamp >= since);
    events.sort_by_key(|event| (event.stamp, event.segment, event.at));
    Ok((events.into_iter().map(|it| it.bytes).collect(), damaged))
}

/// The events of a segment, in any order.
fn read_segment(
    storage: &dyn TrailStorage,
    segment: &TrailSegment,
    since: u64,
    damaged: &mut u64,
) -> io::Result<Vec<TrailEvent>> {
    let mut events = Vec::new();
    // A summary that was made from a damaged segment may not know its last event.
    let summary = segment.summary.filter(|summary| summary.damaged == 0);
    if summary.is_some_and(|summary| summary.last_event == 0 || summary.stamp < since) {
        return Ok(events);
    }
    let event = |at, block: &TrailBlock<'_>| match block.content {
        BlockContent::Event { previous, bytes } => {
            let event = TrailEvent {
                stamp: block.stamp,
                segment: segment.number,
                at,
                bytes: bytes.to_vec(),
            };
            Some((previous, event))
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
        if next == Some(0) || events.last().is_some_and(|event| event.stamp < since) {
            return Ok(events);
        }
    }
    events.clear();
    let scanned = blocks.scan(|at, block| {
        events.extend(event(at, block).map(|(_, event)| event));
        Ok(())
    })?;
    *damaged += scanned.damaged;
    Ok(events)
}
