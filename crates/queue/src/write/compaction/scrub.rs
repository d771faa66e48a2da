//! Removes settled and deleted messages from the files. A scrub ends the current segment, and lets
//! compaction copy each older segment that has such a message. It changes no file in place and has
//! no record of its own, so a crash is the same as one during any other compaction. For the design
//! see `docs/dev/design-operators.md#delete`.

use std::collections::{BTreeSet, VecDeque};
use std::path::Path;

use bridge_core::StoreError;

use super::{Compaction, unreadable};
use crate::format::frame::JournalFrame;
use crate::format::record::JournalRecord;
use crate::format::segment::{self, FRAMES_AT};
use crate::index::JournalIndex;
use crate::index::entry::FrameLocation;
use crate::shared::Responder;
use crate::write::JournalWriter;
use crate::write::active::error_at;

/// A running scrub.
#[derive(Debug)]
pub(super) struct Scrub {
    answers: Vec<Responder<Vec<String>>>,
    /// The segments that are still to be checked, the oldest first. `None` until the current
    /// segment has ended.
    segments: Option<VecDeque<u32>>,
    /// The first segment that compaction could not copy.
    failure: Option<StoreError>,
}

impl Compaction {
    /// Begins a scrub for these callers. If one is already running, they wait for the next, because
    /// a scrub does not cover messages that were removed after it began.
    pub(crate) fn take_scrubs(&mut self, callers: &mut Vec<Responder<Vec<String>>>) {
        if self.scrub.is_none() && !callers.is_empty() {
            self.scrub = Some(Scrub {
                answers: std::mem::take(callers),
                segments: None,
                failure: None,
            });
            // An operator may have deleted the unreadable entries.
            self.stuck.clear();
            self.may_be_due = true;
        }
    }

    pub(super) fn end_scrub(&mut self, result: &Result<Vec<String>, StoreError>) {
        for answer in self.scrub.take().into_iter().flat_map(|it| it.answers) {
            // The caller may have stopped waiting.
            let _ = answer.send(result.clone());
        }
    }
}

impl JournalWriter {
    /// Checks the next segment, and begins its copy if it needs one. No copy may be in progress.
    pub(super) fn scrub_step(&mut self) -> Result<(), StoreError> {
        let Some(mut scrub) = self.compaction.scrub.take() else {
            return Ok(());
        };
        let is_finished = self.check_next_segment(&mut scrub);
        let failure = scrub.failure.clone();
        self.compaction.scrub = Some(scrub);
        if is_finished? {
            let remains = self.delete_files();
            self.compaction.end_scrub(&failure.map_or(remains, Err));
        }
        Ok(())
    }

    /// Returns whether no segment is left.
    fn check_next_segment(&mut self, scrub: &mut Scrub) -> Result<bool, StoreError> {
        let Some(segments) = &mut scrub.segments else {
            let older = (self.shared.lock().index.segments.iter().map(|it| it.id)).collect();
            self.begin_segment()?;
            scrub.segments = Some(older);
            return Ok(false);
        };
        let Some(id) = segments.front() else {
            return Ok(true);
        };
        let segment = self.shared.lock().index.segments.get(*id).cloned();
        match segment {
            None => {}
            Some(segment) if self.compaction.stuck.contains(id) => {
                let path = self.shared.layout.segment(segment.first_seq);
                let why = "it has a damaged entry; restart the bridge, which sets the damage aside";
                scrub.failure.get_or_insert(refusal("rewrite", &path, why));
            }
            Some(segment) => {
                let (mut has_left, mut frame_bytes) = (false, 0);
                let copy = self.list_frames(&segment, |location, frame| {
                    has_left = has_left || is_leftover(&self.shared.lock().index, location, frame);
                    frame_bytes += frame.len;
                })?;
                // Bytes outside of the frames are damaged, or are from a write that has failed.
                if has_left || FRAMES_AT + frame_bytes < copy.window.len() {
                    // The segment stays in the list until it is gone or stuck.
                    self.compaction.copying = Some(copy);
                    return Ok(false);
                }
            }
        }
        segments.pop_front();
        Ok(false)
    }

    /// Deletes the files of all retired segments durably. Returns what else may have messages.
    fn delete_files(&mut self) -> Result<Vec<String>, StoreError> {
        self.unlink_retired();
        let (disk, layout) = (&*self.shared.disk, &self.shared.layout);
        let folder = layout.journal();
        (disk.sync_folder(&folder)).map_err(|error| error_at(layout, &folder, "sync", &error))?;
        let list = |folder: &Path| disk.list(folder).map_err(|it| unreadable(folder, &it));
        let state = self.shared.lock();
        let needed: BTreeSet<_> = state.index.segments.iter().map(|it| it.first_seq).collect();
        drop(state);
        let files = list(&folder)?;
        let mut numbers = files.iter().filter_map(|name| segment::seq_of_name(name));
        if let Some(left) = numbers.find(|number| !needed.contains(number)) {
            let why = "the log says why (journal_segment_not_removed); the next start deletes it";
            return Err(refusal("delete", &layout.segment(left), why));
        }
        // On a full disk, damaged files are set aside within the folder of the journal.
        let is_damaged = |name: &String| Path::new(name).extension() == Some("bad".as_ref());
        let quarantined = files.iter().any(is_damaged) || !list(&layout.quarantine())?.is_empty();
        let remains = "the damaged parts of the journal: the files `*.bad` in `quarantine` or \
                       `journal` of the data folder; delete them by hand";
        Ok(quarantined
            .then(|| remains.to_owned())
            .into_iter()
            .collect())
    }
}

fn refusal(action: &'static str, place: &Path, why: &str) -> StoreError {
    StoreError::Io {
        action,
        place: place.display().to_string(),
        error: why.to_owned(),
    }
}

/// Whether a frame contains a message that no entry of the index points to. The reason of a dead
/// letter counts too, because a destination may quote the payload in it.
fn is_leftover(index: &JournalIndex, location: FrameLocation, frame: &JournalFrame<'_>) -> bool {
    let find = |name: &str, seq| index.find(index.slot(name)?, seq);
    let has_message = |name, seq| find(name, seq).is_some_and(|(_, it, _)| it.location == location);
    match JournalRecord::decode(frame) {
        Ok(JournalRecord::Put { seq, places, .. }) => {
            !places.iter().any(|(name, _)| has_message(name, seq))
        }
        Ok(JournalRecord::Redrive { binding, .. }) => !has_message(binding, frame.seq),
        Ok(JournalRecord::DeadLetter { binding, seq, .. }) => {
            find(binding, seq).is_none_or(|(_, _, info)| info != Some(location))
        }
        Ok(
            JournalRecord::Settle { .. }
            | JournalRecord::Delete { .. }
            | JournalRecord::Defer { .. }
            | JournalRecord::Segments(..)
            | JournalRecord::Exchanges(_)
            | JournalRecord::Retire(_)
            | JournalRecord::Gap,
        ) => false,
        Err(_) => true,
    }
}
