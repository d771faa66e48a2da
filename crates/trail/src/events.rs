//! Reading the events of a trail: the blocks that are not about messages.

use std::io;

use bridge_core::Timestamp;

use crate::block::{BlockContent, TrailBlock};
use crate::segment::BlockReader;
use crate::storage::{TrailSegment, TrailStorage};

/// An event block.
pub(crate) struct TrailEvent {
    stamp: u64,
    segment: u64,
    /// Its position in the segment.
    at: u64,
    /// The position of an earlier event, or 0. Only minutes lie between the two.
    pub(crate) previous: u64,
    pub(crate) bytes: Vec<u8>,
}

/// The intact events of all chains that were written at `since` or later, the oldest first, and the
/// number of damaged blocks that may have been such events. Most minutes are left out.
pub(crate) fn read(
    storage: &dyn TrailStorage,
    since: Option<Timestamp>,
) -> io::Result<(Vec<Vec<u8>>, u64)> {
    let (mut events, since) = (Vec::new(), since.map_or(0, Timestamp::as_millis));
    let mut damaged = 0;
    for segment in storage.catalog()?.segments {
        let mut found = of_segment(storage, &segment, since, |it| it.previous)?;
        events.append(&mut found.0);
        damaged += found.1;
    }
    events.sort_by_key(|event| (event.stamp, event.segment, event.at));
    Ok((events.into_iter().map(|it| it.bytes).collect(), damaged))
}

/// The same for one segment. `next` gives the position of the event to read after this one, or 0.
pub(crate) fn of_segment(
    storage: &dyn TrailStorage,
    segment: &TrailSegment,
    since: u64,
    next: impl Fn(&TrailEvent) -> u64,
) -> io::Result<(Vec<TrailEvent>, u64)> {
    let mut damaged = 0;
    let mut events = match read_segment(storage, segment, since, next, &mut damaged) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        found => found?,
    };
    events.retain(|event| event.stamp >= since);
    events.sort_by_key(|event| event.at);
    Ok((events, damaged))
}

/// The events of a segment, in any order.
fn read_segment(
    storage: &dyn TrailStorage,
    segment: &TrailSegment,
    since: u64,
    next_of: impl Fn(&TrailEvent) -> u64,
    damaged: &mut u64,
) -> io::Result<Vec<TrailEvent>> {
    let mut events = Vec::new();
    // A summary that was made from a damaged segment may not know its last event.
    let summary = segment.summary.filter(|summary| summary.damaged == 0);
    if summary.is_some_and(|summary| summary.last_event == 0 || summary.stamp < since) {
        return Ok(events);
    }
    let event = |at, block: &TrailBlock<'_>| match block.content {
        BlockContent::Event { previous, bytes } => Some(TrailEvent {
            stamp: block.stamp,
            segment: segment.number,
            at,
            previous,
            bytes: bytes.to_vec(),
        }),
        _ => None,
    };
    let mut blocks = BlockReader::open(storage, segment)?;
    // Each event names the one before it, so the blocks between them are not read.
    let mut next = summary.map(|summary| summary.last_event);
    while let Some(at) = next {
        let found = blocks.block_at(at)?.and_then(|block| event(at, &block));
        next = found.as_ref().map(&next_of);
        next = next.filter(|previous| *previous < at);
        events.extend(found);
        if next == Some(0) || events.last().is_some_and(|event| event.stamp < since) {
            return Ok(events);
        }
    }
    events.clear();
    let scanned = blocks.scan(|at, block| {
        events.extend(event(at, block));
        Ok(())
    })?;
    *damaged += scanned.damaged;
    Ok(events)
}
