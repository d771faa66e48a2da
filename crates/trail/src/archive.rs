//! The archive: each received message as it came, in the blocks and the storages of the trail. For
//! the design see `docs/dev/design-storage.md#the-archive`.

mod erase;
mod scan;
pub(crate) mod sealer;

use std::io;
use std::sync::Arc;
use std::time::Instant;

use bridge_core::{Clock, MemoryBudget, Name, StoredMessage, Timestamp};

pub use self::erase::ErasedPart;
pub use self::scan::{ArchiveBlock, ArchiveQuery, ArchiveScan};
use self::sealer::Sealer;
pub use self::sealer::TrailOpener;
use crate::Trail;
use crate::block::messages::ReceiveKind;
use crate::gap::{GapCause, TrailGap};
use crate::query::TrailQuery;
use crate::recorder::{Recorder, TrailThread};
use crate::search;
use crate::storage::{TrailSegment, TrailStorage};
use crate::verify::archive::{ArchiveChecker, ArchiveReport};
use crate::writer::{TrailRetention, TrailWriter};

/// Keeps and finds received messages. Cheap to clone. The default keeps nothing.
///
/// A message waits in memory for up to a second. If the storage is too slow or fails, further
/// messages are only counted: no caller ever waits for the archive.
#[derive(Debug, Clone, Default)]
pub struct Archive {
    storage: Option<Arc<dyn TrailStorage>>,
    recorder: Option<Arc<Recorder>>,
    /// Whether a bridge is writing to its folder.
    is_written: bool,
    /// Why it could not be opened.
    open_problem: Option<Arc<str>>,
    sealer: Sealer,
}

/// How far an archive was written at one moment.
#[derive(Debug, Clone)]
pub struct ArchiveSnapshot(Vec<TrailSegment>);

impl Archive {
    /// Opens the archive in `storage` and starts to write. Its chain must have no other writer. `trail` records
    /// what is written, so its thread has to end after that of the archive.
    ///
    /// # Errors
    /// A folder cannot be read, or the writer thread cannot be started.
    pub fn open(
        storage: Arc<dyn TrailStorage>,
        limits: TrailRetention,
        memory: MemoryBudget,
        trail: &Trail,
        clock: Arc<dyn Clock>,
    ) -> io::Result<(Self, TrailThread)> {
        let sealer = trail.sealer();
        storage.recover()?;
        let writer =
            TrailWriter::open_archive(storage.clone(), limits, Arc::new(sealer.clone()), &*clock)?;
        let (recorder, thread) = TrailThread::start("archive", writer, storage.is_shared(), clock)?;
        recorder.limit_memory(memory);
        let archive = Self {
            recorder: Some(recorder),
            sealer,
            ..Self::reading(storage, true)
        };
        Ok((archive, thread))
    }

    /// Opens the archive in `storage` only for reading. `is_written` says whether a bridge is writing
    /// to a folder.
    pub fn reading(storage: Arc<dyn TrailStorage>, is_written: bool) -> Self {
        Self {
            is_written: is_written && !storage.is_shared(),
            storage: Some(storage),
            ..Self::default()
        }
    }

    /// The same archive for a command that has locked the data folder. An erasure opens the trail with `open`.
    #[must_use]
    pub fn with_closed_trail(self, open: Arc<TrailOpener>) -> Self {
        let sealer = Sealer::OnDemand(open);
        Self { sealer, ..self }
    }

    /// Stands in for an archive that could not be opened. It keeps nothing, and says why.
    pub fn failed(error: &io::Error) -> Self {
        Self {
            open_problem: Some(format!("it could not be opened at the start: {error}").into()),
            ..Self::default()
        }
    }

    /// Whether there is no archive.
    pub const fn is_off(&self) -> bool {
        self.storage.is_none()
    }

    /// Keeps a copy of a message that the session with the id `session` has received.
    pub fn keep(&self, stored: &StoredMessage, session: &Name, kind: ReceiveKind) {
        if let Some(recorder) = &self.recorder {
            recorder.add_message(stored.message.size(), |columns| {
                columns.push(stored, session, kind);
            });
        }
    }

    /// Replaces [`TrailRetention::max_bytes`]. The oldest messages that do not fit any more are
    /// deleted within about a second.
    pub fn set_max_bytes(&self, bytes: u64) {
        if let Some(recorder) = &self.recorder {
            recorder.set_max_bytes(bytes);
        }
    }

    /// How far back the archive reaches, as its writer knows it. This does not read the storage.
    pub fn begins(&self) -> Option<Timestamp> {
        self.recorder.as_ref()?.begins()
    }

    /// The number of messages that could not be kept since the start.
    pub fn lost(&self) -> u64 {
        self.recorder.as_ref().map_or(0, |it| it.lost())
    }

    /// Why the archive cannot be written at the moment, or its old messages cannot be deleted.
    pub fn problem(&self) -> Option<String> {
        match &self.recorder {
            Some(recorder) => recorder.problem(),
            None => self.open_problem.as_deref().map(str::to_owned),
        }
    }

    /// Waits until a scan can find every message that this process has received so far. Returns
    /// `false` if some are not written, or if another process writes to the folder.
    pub async fn flush(&self) -> bool {
        match &self.recorder {
            Some(recorder) => recorder.flush(None).await.is_ok(),
            None => !self.is_written,
        }
    }

    /// Whether a scan can find every message that other running replicas had received at the moment
    /// `since`. This call blocks the thread.
    ///
    /// # Errors
    /// The storage cannot be read.
    pub fn replicas_have_written(&self, since: Instant) -> io::Result<bool> {
        let shared = self.storage.as_deref().filter(|it| it.is_shared());
        shared.map_or(Ok(true), |it| search::replicas_have_written(it, since))
    }

    /// When the archive begins, and what it lacks in the period of `query`. A scan finds further
    /// gaps in the blocks. This call blocks the thread.
    ///
    /// # Errors
    /// The storage cannot be read.
    pub fn coverage(&self, query: &ArchiveQuery) -> io::Result<(Option<Timestamp>, Vec<TrailGap>)> {
        let Some(storage) = self.storage.as_deref() else {
            return Ok((None, Vec::new()));
        };
        let period = TrailQuery {
            since: query.since,
            until: query.until,
            ..TrailQuery::default()
        };
        let mut found = search::search(storage, &period, 0, self.is_written)?;
        // Unlike a record of the trail, a message is archived when it arrives.
        found.gaps.retain(|gap| {
            !matches!(gap.cause, GapCause::Stopped | GapCause::NotShared)
                && query.until.is_none_or(|until| gap.from < until)
        });
        Ok((found.begins, found.gaps))
    }

    /// Begins to read the messages that are written by now. This call blocks the thread.
    ///
    /// # Errors
    /// The archive is off, or its storage cannot be read.
    pub fn scan<'a>(&'a self, query: &'a ArchiveQuery) -> io::Result<ArchiveScan<'a>> {
        Ok(ArchiveScan::new(self.storage()?, self.snapshot()?.0, query))
    }

    /// Notes which blocks are written by now. This call blocks the thread.
    ///
    /// # Errors
    /// The archive is off, or its storage cannot be read.
    pub fn snapshot(&self) -> io::Result<ArchiveSnapshot> {
        Ok(ArchiveSnapshot(self.storage()?.catalog()?.segments))
    }

    /// Compares the blocks of `written` in the period of `query` with `trail`, and begins to read them. The scan has a
    /// gap in place of each forged block, and of each unverified one unless `reads_unverified` agrees after the
    /// comparison. Before this call, take the snapshot, flush the archive, and then flush the trail. This call
    /// blocks the thread.
    ///
    /// # Errors
    /// The archive is off, or one of the two storages cannot be read.
    pub fn checked_scan<'a>(
        &'a self,
        written: ArchiveSnapshot,
        query: &'a ArchiveQuery,
        trail: &Trail,
        reads_unverified: impl FnOnce(&ArchiveReport) -> bool,
    ) -> io::Result<(ArchiveScan<'a>, ArchiveReport)> {
        let storage = self.storage()?;
        let first = written.0.iter().find(|it| query.may_be_in(it));
        let first = first.map_or(u64::MAX, |it| it.number);
        let since = query.since.map_or(0, Timestamp::as_millis).min(first);
        let Some(seals) = trail.archive_seals(since)? else {
            let scan = ArchiveScan::new(storage, written.0, query);
            return Ok((scan, ArchiveReport::default()));
        };
        let checker = ArchiveChecker::new(storage, seals)?;
        let selected = written.0.iter().filter(|it| query.may_be_in(it));
        let report = checker.report(selected, |span| query.overlaps(span))?;
        let scan = ArchiveScan::new(storage, written.0, query);
        Ok((scan.checked(checker, reads_unverified(&report)), report))
    }

    fn storage(&self) -> io::Result<&dyn TrailStorage> {
        let storage = self.storage.as_deref();
        storage.ok_or_else(|| io::Error::other("the archive is off"))
    }
}

#[cfg(test)]
mod tests;
