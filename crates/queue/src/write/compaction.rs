//! Frees disk space. Segments that are not needed any more are deleted. If little of a segment is
//! still needed, that part is copied forward in small steps, so that a dead letter that stays for a
//! month does not keep a whole segment on disk. A [`scrub`] uses the same copy.

mod scrub;

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use bridge_core::{Placement, StoreError};
use tracing::warn;

use self::scrub::Scrub;
use crate::format::frame::{JournalFrame, RecordKind};
use crate::format::record::{
    JournalRecord, MessageHead, SeqRange, encode_dead_letter_move, encode_deferral, encode_delete,
    encode_places, encode_seqs, encode_settle,
};
use crate::format::segment::SegmentHeader;
use crate::index::effect::IndexChange;
use crate::index::entry::{FrameLocation, IndexEntry};
use crate::index::segments::SegmentState;
use crate::index::{EntryView, JournalIndex, SlotId};
use crate::read::fetch::{FrameAddress, reason_in};
use crate::read::walk::{WalkItem, walk};
use crate::read::window::SegmentBuffer;
use crate::shared::JournalState;
use crate::write::JournalWriter;
use crate::write::draft::BatchBuffer;

/// About how many bytes are copied between two batches.
const COPY_STEP_BYTES: usize = 256 << 10;
/// How many such steps are made between two batches while the journal outgrows its budget.
const URGENT_STEPS: usize = 16;
/// The pause after a failure. It doubles with each further failure.
const MIN_RETRY_DELAY: Duration = Duration::from_secs(1);
/// The longest pause.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(32);

/// The state of compaction between its steps.
#[derive(Debug)]
pub(crate) struct Compaction {
    copying: Option<SegmentCopy>,
    scrub: Option<Scrub>,
    /// Segments with unreadable entries. They are not copied.
    stuck: BTreeSet<u32>,
    /// The end of the pause after a failure.
    not_before: Option<Duration>,
    /// The length of the last pause, if the last attempt failed.
    retry_delay: Option<Duration>,
    /// Whether there may be space to free: something was written since the last check, or the last
    /// attempt failed.
    pub(crate) may_be_due: bool,
}

impl Compaction {
    /// The first check covers the segments of earlier runs.
    pub(crate) const fn new() -> Self {
        Self {
            copying: None,
            scrub: None,
            stuck: BTreeSet::new(),
            not_before: None,
            retry_delay: None,
            may_be_due: true,
        }
    }

    fn is_backing_off(&self, now: Duration) -> bool {
        self.not_before.is_some_and(|end| end > now)
    }

    /// When compaction is retried, even if nothing is written before.
    pub(crate) fn due_at(&self) -> Option<Duration> {
        self.not_before.filter(|_| self.may_be_due)
    }

    /// Begins a pause after a failure. Returns its length.
    fn back_off(&mut self, now: Duration) -> Duration {
        let pause = self
            .retry_delay
            .map_or(MIN_RETRY_DELAY, |last| last.saturating_mul(2));
        let pause = pause.min(MAX_RETRY_DELAY);
        self.retry_delay = Some(pause);
        self.not_before = Some(now.saturating_add(pause));
        self.may_be_due = true;
        pause
    }
}

/// A segment that is being copied forward.
#[derive(Debug)]
struct SegmentCopy {
    id: u32,
    window: SegmentBuffer,
    /// The frames of the segment, and how many of them are finished.
    frames: Vec<FrameLocation>,
    done: usize,
}

/// A binding that still has the message that is copied.
struct RemainingEntry {
    slot: SlotId,
    placement: Placement,
}

fn unreadable(path: &Path, error: &io::Error) -> StoreError {
    StoreError::Io {
        action: "read",
        place: path.display().to_string(),
        error: error.to_string(),
    }
}

/// Whether the current segment has to end before it is full, so that it can be deleted. On a full
/// disk, this may be the only space that can be freed.
fn ends_early(state: &JournalState) -> bool {
    state.stats.full && state.index.segments.last_is_mostly_dead()
}

impl JournalWriter {
    /// Checks whether there is space to free, if anything was written since the last check. While
    /// the writer is `busy`, this is done only for more than `slack_bytes`.
    pub(crate) fn needs_compaction(&mut self, busy: bool) -> bool {
        if !self.compaction.may_be_due || self.compaction.is_backing_off(self.now) {
            return false;
        }
        let options = &self.options;
        let state = self.shared.lock();
        let dead = state.index.segments.count_dead();
        let wanted = self.compaction.copying.is_some()
            || self.compaction.scrub.is_some()
            || dead * options.segment_bytes > options.slack_bytes
            || (dead > 0 && (!busy || state.stats.full))
            || ends_early(&state)
            || self.candidate(&state).is_some();
        self.compaction.may_be_due = wanted || dead > 0;
        wanted
    }

    fn candidate<'a>(&self, state: &'a JournalState) -> Option<&'a SegmentState> {
        let (index, stuck) = (&state.index, &self.compaction.stuck);
        let most = index.space.max_unneeded(self.options.segment_bytes);
        (index.segments)
            .compaction_candidate(self.options.slack_bytes, most, |id| stuck.contains(&id))
    }

    /// Does the compaction between two batches.
    pub(crate) fn compact(&mut self) {
        for _ in 0..URGENT_STEPS {
            self.compact_once();
            if !(self.is_over_budget() && self.needs_compaction(true)) {
                return;
            }
        }
    }

    fn is_over_budget(&self) -> bool {
        let (state, segment) = (self.shared.lock(), self.options.segment_bytes);
        let index = &state.index;
        index.segments.unneeded_bytes().saturating_sub(segment) > index.space.max_unneeded(segment)
    }

    /// Does one step of compaction. After a failure it pauses for a while, because only disk space
    /// depends on it.
    fn compact_once(&mut self) {
        if self.compaction.is_backing_off(self.now) {
            return;
        }
        let mut result = self.compaction_step();
        if matches!(result, Err(StoreError::Full { .. })) {
            // This step frees more space than it needs.
            self.reserve.release();
            result = self.compaction_step();
        }
        self.compaction.not_before = None;
        // The next segment may be worth a copy too, even if nothing else is written.
        self.compaction.may_be_due = true;
        match result {
            Ok(()) => self.compaction.retry_delay = None,
            Err(error) => {
                self.compaction.copying = None;
                self.compaction.end_scrub(&Err(error.clone()));
                let pause = self.compaction.back_off(self.now);
                warn!(
                    event = "journal_not_tidied",
                    error = %error,
                    again_in = ?pause,
                    "cannot free disk space of the journal; retrying"
                );
            }
        }
    }

    fn compaction_step(&mut self) -> Result<(), StoreError> {
        self.retire_dead()?;
        let ends_early = ends_early(&self.shared.lock());
        if ends_early {
            self.begin_segment()?;
        }
        if self.compaction.copying.is_none() {
            self.choose_segment()?;
        }
        if self.compaction.copying.is_none() {
            self.scrub_step()?;
        }
        self.copy_next_frames()?;
        self.retire_dead()
    }

    /// Frees at once the space that would otherwise be freed later. Returns whether there was any.
    pub(super) fn reclaim(&mut self) -> bool {
        if !self.has_retired() && self.shared.lock().index.segments.count_dead() == 0 {
            return false;
        }
        self.reserve.release();
        let retired = self.retire_dead();
        self.unlink_retired();
        // A failure is retried, and reported, at the next step of compaction.
        retired.is_ok() && self.reserve.take().is_ok()
    }

    /// Retires all segments that are not needed any more.
    fn retire_dead(&mut self) -> Result<(), StoreError> {
        loop {
            let dead = self.shared.lock().index.segments.dead();
            if dead.is_empty() {
                return Ok(());
            }
            self.write_settles()?;
            let mut draft = self.draft()?;
            let seqs: Vec<u64> = dead.iter().map(|(_, first_seq)| *first_seq).collect();
            draft.append(RecordKind::Retire, |out| encode_seqs(out, &seqs));
            self.commit(&draft)?;
            for (id, first_seq) in dead {
                self.unlink_soon(self.shared.layout.segment(first_seq));
                let mut state = self.shared.lock();
                state.index.segments.remove(id);
                let segments = &state.index.segments;
                self.fetcher.close_all_but(|id| segments.get(id).is_some());
            }
        }
    }

    /// Writes the pending settles. They may be the reason why a segment is not needed any more. If
    /// that segment were deleted without them, an entry would come back in an earlier view after a
    /// crash. They are a separate batch: in a common batch, a power cut could destroy only this
    /// part.
    fn write_settles(&mut self) -> Result<(), StoreError> {
        let mut draft = self.draft()?;
        let settles = self.shared.lock().take_settles();
        for (slot, seqs) in &settles {
            draft.settle(&self.shared, *slot, seqs.clone());
        }
        let committed = self.commit(&draft);
        let mut state = self.shared.lock();
        match committed {
            Ok(()) => {
                for effect in draft.effects {
                    effect.apply(&mut state.index);
                }
                Ok(())
            }
            Err(error) => {
                state.return_settles(settles, self.now);
                Err(error)
            }
        }
    }

    /// Begins to copy a segment if too many bytes are unneeded.
    fn choose_segment(&mut self) -> Result<(), StoreError> {
        let victim = self.candidate(&self.shared.lock()).cloned();
        if let Some(victim) = victim {
            self.compaction.copying = Some(self.list_frames(&victim, |_, _| {})?);
        }
        Ok(())
    }

    /// Prepares the copy of a segment. `visit` sees each frame.
    fn list_frames(
        &self,
        victim: &SegmentState,
        mut visit: impl FnMut(FrameLocation, &JournalFrame<'_>),
    ) -> Result<SegmentCopy, StoreError> {
        let (id, first_seq, salt) = (victim.id, victim.first_seq, victim.salt);
        let limit = victim.numbers().end;
        let path = self.shared.layout.segment(first_seq);
        let failed = |error| unreadable(&path, &error);
        let mut window = SegmentBuffer::open(&*self.shared.disk, &path).map_err(failed)?;
        let mut frames = Vec::new();
        walk(
            &mut window,
            &SegmentHeader { first_seq, salt },
            limit,
            |step| {
                let WalkItem::Frame(at, frame) = step else {
                    return;
                };
                if let (Ok(offset), Ok(len)) = (u32::try_from(at), u32::try_from(frame.len)) {
                    let location = FrameLocation {
                        segment: id,
                        offset,
                        len,
                    };
                    visit(location, &frame);
                    frames.push(location);
                }
            },
        )
        .map_err(failed)?;
        Ok(SegmentCopy {
            id,
            window,
            frames,
            done: 0,
        })
    }

    /// Copies the part that is still needed of the next frames.
    fn copy_next_frames(&mut self) -> Result<(), StoreError> {
        let Some(mut copying) = self.compaction.copying.take() else {
            return Ok(());
        };
        let mut draft = self.draft()?;
        let mut done = copying.done;
        while draft.bytes.len() < COPY_STEP_BYTES
            && let Some(location) = copying.frames.get(done)
        {
            done += 1;
            let state = self.shared.lock();
            let Some(segment) = state.index.segments.get(copying.id) else {
                break;
            };
            let (first_seq, salt) = (segment.first_seq, segment.salt);
            drop(state);
            let start = usize::try_from(location.offset).unwrap_or(usize::MAX);
            let frame = copying.window.parse(start, &salt);
            let frame = frame.map_err(|error| {
                let path = self.shared.layout.segment(first_seq);
                unreadable(&path, &error)
            })?;
            if let Some(frame) = frame {
                self.copy_frame(&mut draft, *location, &frame);
            }
        }
        self.commit(&draft)?;
        copying.done = done;
        let mut state = self.shared.lock();
        state.stats.copied_bytes += draft.bytes.len() as u64;
        for effect in draft.effects {
            effect.apply_to_copied(&mut state.index);
        }
        if copying.done < copying.frames.len() {
            drop(state);
            self.compaction.copying = Some(copying);
        } else if !state.index.segments.copied(copying.id) {
            self.compaction.stuck.insert(copying.id);
        }
        Ok(())
    }

    /// Appends the part of one frame that is still needed.
    fn copy_frame(
        &mut self,
        draft: &mut BatchBuffer,
        location: FrameLocation,
        frame: &JournalFrame<'_>,
    ) {
        let Ok(record) = JournalRecord::decode(frame) else {
            return;
        };
        match record {
            JournalRecord::Put {
                seq,
                places,
                message,
                ..
            } => {
                let names: Vec<&str> = places.iter().map(|(name, _)| *name).collect();
                self.copy_message(draft, location, seq, &names, message);
            }
            JournalRecord::Redrive {
                binding,
                from,
                message,
            } => {
                self.copy_message(draft, location, frame.seq, &[binding], message);
                self.copy_tombstone(
                    draft,
                    location.segment,
                    binding,
                    &[one(from)],
                    RecordKind::Delete,
                );
            }
            JournalRecord::Settle { binding, ranges } => {
                self.copy_tombstone(
                    draft,
                    location.segment,
                    binding,
                    &ranges,
                    RecordKind::Settle,
                );
            }
            JournalRecord::Delete { binding, seq } => {
                self.copy_tombstone(
                    draft,
                    location.segment,
                    binding,
                    &[one(seq)],
                    RecordKind::Delete,
                );
            }
            JournalRecord::Defer { binding, seq, info } => {
                self.copy_info(draft, location, binding, seq, RecordKind::Defer, |out| {
                    encode_deferral(out, binding, seq, &info);
                });
            }
            JournalRecord::DeadLetter { binding, seq, info } => {
                self.copy_info(
                    draft,
                    location,
                    binding,
                    seq,
                    RecordKind::DeadLetter,
                    |out| {
                        encode_dead_letter_move(out, binding, seq, &info);
                    },
                );
            }
            JournalRecord::Segments(..)
            | JournalRecord::Exchanges(_)
            | JournalRecord::Retire(_)
            | JournalRecord::Gap => {}
        }
    }

    fn copy_message(
        &mut self,
        draft: &mut BatchBuffer,
        location: FrameLocation,
        seq: u64,
        names: &[&str],
        message: &[u8],
    ) {
        let Ok(MessageHead { received, size }) = MessageHead::decode(message) else {
            return;
        };
        let mut alive = Vec::new();
        for name in names {
            match self.remaining_placement(location, seq, name) {
                Ok(place) => alive.extend(place.map(|place| (*name, place))),
                // The refusal details cannot be read, so leave the entry in its segment.
                Err(()) => return,
            }
        }
        if alive.is_empty() {
            return;
        }
        let (_, at) = draft.append(RecordKind::Copy, |out| {
            out.extend_from_slice(&seq.to_le_bytes());
            encode_places(
                out,
                alive.iter().map(|(name, place)| (*name, &place.placement)),
            );
            out.extend_from_slice(message);
        });
        let entry = IndexEntry {
            seq,
            received,
            location: at,
            size,
        };
        for (_, RemainingEntry { slot, placement }) in alive {
            draft.effects.push(IndexChange::Copied {
                slot,
                entry,
                entry_view: EntryView::of(&placement),
            });
        }
    }

    /// The current placement of the entry, if its message is at this location.
    fn remaining_placement(
        &mut self,
        location: FrameLocation,
        seq: u64,
        name: &str,
    ) -> Result<Option<RemainingEntry>, ()> {
        let state = self.shared.lock();
        let found = state.index.slot(name).and_then(|slot| {
            let (_, entry, info) = state.index.find(slot, seq)?;
            (entry.location == location).then_some((slot, info))
        });
        let Some((slot, info)) = found else {
            return Ok(None);
        };
        let info = info.map(|info| FrameAddress::of(&state.index, info));
        drop(state);
        let placement = match info {
            None => Placement::Queue,
            Some(address) => {
                self.fetcher.clear_read_ahead();
                let address = address.ok_or(())?;
                let placement = self.fetcher.frame(address, |frame| reason_in(frame, name));
                placement.map_err(drop)?
            }
        };
        Ok(Some(RemainingEntry { slot, placement }))
    }

    /// Writes again that entries were removed, if an older segment may still contain them.
    fn copy_tombstone(
        &self,
        draft: &mut BatchBuffer,
        from: u32,
        name: &str,
        ranges: &[SeqRange],
        kind: RecordKind,
    ) {
        let state = self.shared.lock();
        let Some(slot) = state.index.slot(name) else {
            return;
        };
        let segments = &state.index.segments;
        let needed =
            |range: &&SeqRange| segments.segments_containing(**range, from).next().is_some();
        let ranges: Vec<SeqRange> = ranges.iter().filter(needed).copied().collect();
        drop(state);
        let Some(first) = ranges.first() else {
            return;
        };
        let (_, at) = draft.append(kind, |out| match kind {
            RecordKind::Delete => encode_delete(out, name, first.start),
            _ => encode_settle(out, name, &ranges),
        });
        let segments = &mut self.shared.lock().index.segments;
        segments.add_copied_tombstones(at.segment, at.len.into());
        draft
            .effects
            .extend(ranges.iter().map(|range| IndexChange::End {
                slot,
                range: *range,
                segment: at.segment,
            }));
    }

    /// Writes the refusal details of an entry again, if the current ones are at this location.
    fn copy_info(
        &self,
        draft: &mut BatchBuffer,
        location: FrameLocation,
        name: &str,
        seq: u64,
        kind: RecordKind,
        write: impl FnOnce(&mut Vec<u8>),
    ) {
        let state = self.shared.lock();
        let here = state.index.slot(name).filter(|slot| {
            let found = state.index.find(*slot, seq);
            found.is_some_and(|(_, _, info)| info == Some(location))
        });
        drop(state);
        if let Some(slot) = here {
            let (_, info) = draft.append(kind, write);
            draft
                .effects
                .push(IndexChange::InfoMoved { slot, seq, info });
        }
    }
}

impl IndexChange {
    /// Applies the effect of a copy. An entry that was settled during the copy stays removed; the
    /// record of this settle is written after the copy.
    fn apply_to_copied(self, index: &mut JournalIndex) {
        match self {
            Self::Copied { slot, entry, .. } if index.find(slot, entry.seq).is_none() => {
                let new = entry.location.segment;
                index.segments.add_copy(new, entry.seq, None);
            }
            effect => effect.apply(index),
        }
    }
}

const fn one(seq: u64) -> SeqRange {
    SeqRange {
        start: seq,
        end: seq,
    }
}
