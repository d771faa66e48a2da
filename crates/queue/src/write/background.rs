//! Begins new segments, and does slow work in advance, so that no batch has to wait for it: it
//! writes the next segment and updates the head while the disk handles a batch or there is nothing
//! else to do.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use bridge_core::StoreError;
use tracing::warn;

use crate::disk::FileSystem;
use crate::disk::head::HeadFile;
use crate::format::segment::Salt;
use crate::write::JournalWriter;
use crate::write::active::{PreparedSegment, store_error};

/// The state of the work that is done in advance.
#[derive(Debug, Default)]
pub(super) struct BackgroundWork {
    next: Option<PreparedSegment>,
    /// The number for which the next segment was last prepared, successfully or not.
    tried: u64,
    /// The newest segment, until the head names it.
    not_in_head: Option<u64>,
    /// Files of retired segments that are not deleted yet.
    retired: VecDeque<PathBuf>,
}

impl JournalWriter {
    /// The current segment, its salt and its length. If the current segment is full, this begins a
    /// new one.
    pub(super) fn segment(&mut self) -> Result<(u32, Salt, u64), StoreError> {
        if self.wants_segment() {
            self.begin_segment()?;
        }
        let state = self.shared.lock();
        let last = state.index.segments.last().map(|segment| segment.id);
        match (&self.active, last) {
            (Some(active), Some(id)) => Ok((id, active.salt, active.len)),
            _ => Err(StoreError::Closed),
        }
    }

    /// Whether the next batch has to begin a new segment.
    pub(super) fn wants_segment(&self) -> bool {
        let limit = self.options.segment_bytes;
        !self.active.as_ref().is_some_and(|it| it.has_room(limit))
    }

    pub(super) fn begin_segment(&mut self) -> Result<(), StoreError> {
        // Delete the retired files first. The sync of the folder then makes both the deletions and
        // the new segment durable, so that a crash cannot leave only an outdated list of segments.
        self.unlink_retired();
        let first_seq = self.next_seq;
        let older = self.older_segments();
        let shared = self.shared.clone();
        let (disk, layout) = (&*shared.disk, &shared.layout);
        let (next, (exchanges, _)) = (self.background.next.take(), shared.exchanges.snapshot());
        let begun = match next.filter(|next| next.is_for(first_seq, &older, &exchanges)) {
            Some(next) => Ok(next),
            None => PreparedSegment::prepare(disk, layout, first_seq, older, exchanges),
        }
        .and_then(|next| next.begin(disk, layout));
        let mut state = shared.lock();
        match begun {
            Ok(active) => {
                state.index.segments.add(first_seq, active.salt, active.len);
                state.stats.written_bytes += active.len;
                state.stats.syncs += 1;
                self.active = Some(active);
                self.next_seq += 1;
                self.background.not_in_head = Some(first_seq);
                Ok(())
            }
            Err(error) => {
                state.stats.write_failures += 1;
                Err(store_error(layout, first_seq, "create", &error))
            }
        }
    }

    /// For each segment, its first number and the first number behind it: the list in the next
    /// segment.
    fn older_segments(&self) -> Vec<u64> {
        let state = self.shared.lock();
        let segments = state.index.segments.iter();
        let bounds = segments.flat_map(|segment| {
            let numbers = segment.numbers();
            [numbers.start, numbers.end.min(self.next_seq)]
        });
        bounds.collect()
    }

    /// Does one piece of work in advance. Returns whether there was any. Errors are ignored here:
    /// the same work is done again when it is needed, and reports its errors then.
    pub(super) fn background_step(&mut self) -> bool {
        let shared = self.shared.clone();
        let (disk, layout) = (&*shared.disk, &shared.layout);
        if self.active.is_some() && self.wants_segment() && self.background.tried != self.next_seq {
            self.background.tried = self.next_seq;
            let (older, (exchanges, _)) = (self.older_segments(), shared.exchanges.snapshot());
            self.background.next =
                PreparedSegment::prepare(disk, layout, self.next_seq, older, exchanges).ok();
        } else if let Some(path) = self.background.retired.pop_front() {
            unlink(disk, &path);
        } else if let Some(first_seq) = self.background.not_in_head.take() {
            HeadFile::update(disk, layout, first_seq, first_seq.saturating_add(1));
        } else {
            return false;
        }
        true
    }

    /// Deletes the file of a retired segment later, because deleting a large file takes
    /// milliseconds and batches go first. If the disk is full, this deletes it at once.
    pub(super) fn unlink_soon(&mut self, path: PathBuf) {
        self.background.retired.push_back(path);
        if self.shared.lock().stats.full {
            self.unlink_retired();
        }
    }

    pub(super) fn has_retired(&self) -> bool {
        !self.background.retired.is_empty()
    }

    pub(super) fn unlink_retired(&mut self) {
        for path in self.background.retired.drain(..) {
            unlink(&*self.shared.disk, &path);
        }
    }

    /// Finishes the folder for the next start.
    pub(super) fn end(&mut self) {
        self.unlink_retired();
        let state = self.shared.lock();
        let last = state.index.segments.last().map(|last| last.first_seq);
        drop(state);
        // If numbers were skipped and nothing was written since, the last number is not known.
        if let (Some(_), Some(first_seq)) = (&self.active, last) {
            let (disk, layout) = (&*self.shared.disk, &self.shared.layout);
            HeadFile::update(disk, layout, first_seq, self.next_seq);
        }
    }
}

fn unlink(disk: &dyn FileSystem, path: &Path) {
    if let Err(error) = disk.remove(path) {
        warn!(
            event = "journal_segment_not_removed",
            segment = %path.display(),
            error = %error,
            "cannot delete an empty segment; the next start deletes it"
        );
    }
}
