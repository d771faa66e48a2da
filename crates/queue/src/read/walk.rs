//! Walks over the frames of one segment, and reports damaged bytes between them.

use std::io;
use std::ops::Range;

use crate::format::frame::{self, JournalFrame, RecordKind};
use crate::format::segment::{FRAMES_AT, SegmentHeader};
use crate::read::window::SegmentBuffer;

/// A valid frame whose number is further ahead than this does not belong here.
const MAX_GAP: u64 = 1 << 32;

/// What the walk finds.
pub(crate) enum WalkItem<'a> {
    /// A valid frame and its offset.
    Frame(usize, JournalFrame<'a>),
    /// Bytes that are not a frame, followed by valid frames. Then the number of the frame that
    /// should begin there, and how many frames are missing.
    Bad(Range<usize>, u64, u64),
    /// Bytes up to the end of the file that are not a frame, and the number of the frame that
    /// should begin there.
    BadTail(usize, u64),
    /// From this offset on, all records are void, according to the next segment.
    Void(usize),
}

/// Walks over the frames of a segment that ends before the number `limit`. Returns the number after
/// the last valid frame.
pub(crate) fn walk(
    window: &mut SegmentBuffer,
    header: &SegmentHeader,
    limit: u64,
    mut visit: impl FnMut(WalkItem<'_>),
) -> io::Result<u64> {
    let mut expected = header.first_seq;
    let mut budget = frame::resync_budget(window.len());
    let mut at = FRAMES_AT;
    // The record after a gap has the number of the gap or any higher one.
    let mut gap = false;
    while at < window.len() {
        let first = expected - u64::from(gap);
        match window.parse(at, &header.salt)? {
            Some(frame) if frame.seq >= limit && frame.seq >= first => {
                visit(WalkItem::Void(at));
                return Ok(expected);
            }
            Some(frame)
                if frame.seq == expected
                    || (gap && (first..expected.saturating_add(MAX_GAP)).contains(&frame.seq)) =>
            {
                visit(WalkItem::Frame(at, frame));
                at += frame.len;
                expected = frame.seq + 1;
                gap = frame.kind == RecordKind::Gap;
            }
            Some(frame) if (expected..expected.saturating_add(MAX_GAP)).contains(&frame.seq) => {
                visit(WalkItem::Bad(at..at, expected, frame.seq - expected));
                expected = frame.seq;
            }
            _ => {
                // Do not limit this by the space that is left: if the file is cut later, the result
                // has to stay the same.
                let seqs = expected..expected.saturating_add(MAX_GAP).min(limit);
                let found = window.resync(at + 1, &header.salt, &seqs, &mut budget)?;
                let Some((found, seq)) = found else {
                    visit(WalkItem::BadTail(at, expected));
                    return Ok(expected);
                };
                visit(WalkItem::Bad(at..found, expected, seq - expected));
                at = found;
                expected = seq;
            }
        }
    }
    Ok(expected)
}
