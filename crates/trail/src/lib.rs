//! The trail: a record of what became of each message at each binding. It is kept after the message
//! has settled.
//!
//! [`Trail::record`] only appends to columns in memory. A separate thread writes them once a
//! second as one compressed block to a [`TrailStorage`], so the trail never holds up a message. If
//! the storage fails for long, or the bridge is killed, records are lost, and a search says so.
//! [`Trail::search`] reads the blocks while they are written. [`verify`] shows whether a block was
//! changed or removed.
//!
//! It also records what operators do ([`Trail::record_action`]) and what happens to the bridge itself
//! ([`Trail::incidents`]), and can be signed.
//!
//! The trail never contains a payload, only its length, its digest, and the key that a route names.
//! The [`Archive`] has the received messages themselves, in a chain of its own, which the trail covers.

mod archive;
mod audit;
mod block;
mod chain;
mod chain_event;
mod events;
mod folder;
mod gap;
mod key;
mod key_filter;
mod query;
mod record;
mod recorder;
mod seal;
mod search;
mod segment;
mod settings;
mod signing;
mod spool;
mod storage;
mod summary;
mod text;
mod timeline;
mod timeline_reader;
mod verify;
mod writer;
#[doc(hidden)]
pub mod testing {
    pub use crate::recorder::TrailDriver;
    pub use crate::writer::TrailWriter;
}

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use bridge_core::{Clock, ClockHistory, Message, Timestamp};
use tracing::warn;

use self::archive::sealer::Sealer;
pub use self::archive::{
    Archive, ArchiveBlock, ArchiveQuery, ArchiveScan, ArchiveSnapshot, ErasedPart, TrailOpener,
};
pub use self::audit::AuditOptions;
pub use self::block::messages::{ArchivedMessage, ReceiveKind};
pub use self::chain::{ChainHash, InvalidChainHash};
use self::chain_event::ChainEvent;
pub use self::chain_event::{ActionEnd, ActionEntries, Actor, OperatorAction, RetentionRecord};
pub use self::folder::TrailFolder;
pub use self::gap::{GapCause, TrailGap};
pub use self::key::{InvalidTrailKey, TrailKey};
pub use self::query::{InvalidTrailPosition, TrailPosition, TrailQuery};
pub use self::record::{
    DropPolicy, InvalidPayloadDigest, MessageOutcome, MessagePath, OutcomeKind, PayloadDigest,
    TrailRecord, UnknownOutcome,
};
use self::recorder::Recorder;
pub use self::recorder::TrailThread;
use self::seal::ArchiveSeals;
pub use self::search::{SearchResult, visit};
pub use self::settings::{ArchiveSection, AuditSettings, CheckpointSettings, TrailSection};
pub use self::signing::{Checkpoint, SigningKey, TrailKeyError, VerifyingKey};
use self::spool::SpoolWriter;
pub use self::spool::offline_action_files;
pub use self::storage::{
    BlockReplacement, ReplicaProgress, TrailCatalog, TrailSegment, TrailStorage,
};
pub use self::summary::SegmentSummary;
pub use self::text::TextSearch;
pub use self::timeline::{FoundIncidents, Incident, MessageCounts, RecordedTime};
pub use self::verify::archive::ArchiveReport;
pub use self::verify::{IntegrityError, IntegrityErrorKind, VerifyOptions, VerifyReport, verify};
pub use self::writer::TrailRetention;
use self::writer::TrailWriter;

/// Records and finds messages of a running bridge. Cheap to clone. The default records nothing.
#[derive(Debug, Clone, Default)]
pub struct Trail {
    storage: Option<Arc<dyn TrailStorage>>,
    recorder: Option<Arc<Recorder>>,
    /// Whether a bridge is writing the trail.
    is_written: bool,
    /// Where the messages that this value records have their key.
    key: Option<TrailKey>,
    audit: Arc<AuditOptions>,
    /// Where the actions go if this process does not write the chain.
    spool: Option<Arc<SpoolWriter>>,
    /// Why the trail could not be opened.
    open_problem: Option<Arc<str>>,
    archive: Archive,
}

/// The result of [`Trail::actions`].
#[derive(Debug, Clone)]
pub struct RecordedActions {
    /// The newest first.
    pub actions: Vec<OperatorAction>,
    /// Whether damaged blocks or lines were skipped that may have been parts of actions.
    pub is_damaged: bool,
}

impl Trail {
    /// Stands in for a trail that could not be opened. It records nothing, and says why.
    pub fn failed(error: &io::Error) -> Self {
        Self {
            open_problem: Some(format!("it could not be opened at the start: {error}").into()),
            ..Self::default()
        }
    }

    /// Opens the trail in `storage` and starts to write. Its chain must have no other writer.
    ///
    /// # Errors
    ///
    /// Fails if a folder cannot be read, or if the writer thread cannot be started. A storage that
    /// cannot be written is not an error: the thread retries, and [`Trail::problem`] says why.
    pub fn open(
        storage: Arc<dyn TrailStorage>,
        limits: TrailRetention,
        audit: AuditOptions,
        clock: Arc<dyn Clock>,
    ) -> io::Result<(Self, TrailThread)> {
        let writer = TrailWriter::open_now(storage.clone(), limits, audit.clone(), &*clock)?;
        if writer.was_killed {
            warn!(
                event = "trail_cut_short",
                "the previous run was killed or lost its power: the last second of its trail may \
                 be missing"
            );
        }
        let (recorder, thread) = TrailThread::start("trail", writer, storage.is_shared(), clock)?;
        let trail = Self {
            recorder: Some(recorder),
            audit: Arc::new(audit),
            ..Self::reading(storage, true)
        };
        Ok((trail, thread))
    }

    /// Like [`Trail::open`] without a thread: the trail is written only in the steps of the driver.
    ///
    /// # Errors
    ///
    /// Fails if a folder cannot be read.
    #[doc(hidden)]
    pub fn open_in_steps(
        storage: Arc<dyn TrailStorage>,
        limits: TrailRetention,
        audit: AuditOptions,
        clock: Arc<dyn Clock>,
    ) -> io::Result<(Self, testing::TrailDriver)> {
        let writer = TrailWriter::open_now(storage.clone(), limits, audit.clone(), &*clock)?;
        let (recorder, driver) = testing::TrailDriver::new(writer, clock);
        let trail = Self {
            recorder: Some(recorder),
            audit: Arc::new(audit),
            ..Self::reading(storage, true)
        };
        Ok((trail, driver))
    }

    /// Keeps the records that wait in memory within the share of the trail.
    pub fn limit_memory(&self, budget: bridge_core::MemoryBudget) {
        if let Some(recorder) = &self.recorder {
            recorder.limit_memory(budget);
        }
    }

    /// How often a caller that waits asks [`Trail::is_behind`].
    pub const BEHIND_CHECK: std::time::Duration = std::time::Duration::from_millis(10);

    /// Whether callers should wait before they cause more records, so that none is lost (I30). Nobody
    /// waits for a storage that fails or hangs.
    pub fn is_behind(&self) -> bool {
        self.recorder.as_ref().is_some_and(|it| it.is_behind())
    }

    /// Opens the trail in `storage` only for reading. `is_written` says whether a bridge is writing
    /// to a folder. A shared storage knows this by itself.
    pub fn reading(storage: Arc<dyn TrailStorage>, is_written: bool) -> Self {
        Self {
            is_written: is_written && !storage.is_shared(),
            storage: Some(storage),
            ..Self::default()
        }
    }

    /// The same trail for a command that works on `data_dir`. Its actions go to a file there, which
    /// the bridge moves into the chain.
    #[must_use]
    pub fn offline(self, data_dir: &Path, refuses_unrecorded: bool) -> Self {
        let audit = Arc::new(AuditOptions {
            signing_key: None,
            data_dir: Some(data_dir.to_owned()),
            refuses_unrecorded,
        });
        let spool = Some(Arc::new(SpoolWriter::new(data_dir)));
        Self {
            audit,
            spool,
            ..self
        }
    }

    /// The same trail with an archive beside it.
    #[must_use]
    pub fn with_archive(self, archive: Archive) -> Self {
        Self { archive, ..self }
    }

    /// The archive beside this trail. It may be off.
    pub const fn archive(&self) -> &Archive {
        &self.archive
    }

    /// Where the records about an archive go.
    fn sealer(&self) -> Sealer {
        match (&self.recorder, self.open_problem.clone()) {
            (Some(recorder), _) => Sealer::Running(recorder.clone()),
            (None, Some(why)) => {
                Sealer::OnDemand(Arc::new(move || Err(io::Error::other(why.to_string()))))
            }
            (None, None) => Sealer::Off,
        }
    }

    /// What this trail has recorded about the archive from the time `since` on, in milliseconds.
    /// `None` if the trail is off.
    fn archive_seals(&self, since: u64) -> io::Result<Option<ArchiveSeals>> {
        let options = VerifyOptions {
            keys: self
                .audit
                .signing_key
                .iter()
                .map(SigningKey::public)
                .collect(),
            ..VerifyOptions::default()
        };
        let storage = self.storage.as_deref();
        let seals = storage.map(|storage| verify::archive_seals(storage, &options, since));
        seals.transpose()
    }

    /// Whether this process signs the trail.
    pub fn is_signed(&self) -> bool {
        self.audit.signing_key.is_some()
    }

    /// The same trail for the messages of a route with this `trail_key`.
    pub fn with_key(&self, key: Option<TrailKey>) -> Self {
        Self {
            key,
            ..self.clone()
        }
    }

    /// Replaces [`TrailRetention::max_bytes`]. The oldest records that do not fit any more are deleted
    /// within about a second.
    pub fn set_max_bytes(&self, bytes: u64) {
        if let Some(recorder) = &self.recorder {
            recorder.set_max_bytes(bytes);
        }
    }

    /// Whether there is no trail.
    pub const fn is_off(&self) -> bool {
        self.storage.is_none()
    }

    /// Whether all replicas write to this trail.
    pub fn is_shared(&self) -> bool {
        self.storage.as_ref().is_some_and(|it| it.is_shared())
    }

    /// Searches for at most `most` records. This call blocks the thread.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be read. Damaged blocks and deleted segments are not an error:
    /// the result names them.
    pub fn search(&self, query: &TrailQuery, most: usize) -> io::Result<SearchResult> {
        match &self.storage {
            Some(storage) => search::search(&**storage, query, most.max(1), self.is_written),
            None => Ok(SearchResult::default()),
        }
    }

    /// Passes each record that matches `query` to `each`, the oldest segment first, until `each` returns `false`.
    /// Returns the number of damaged blocks and deleted segments. This call blocks the thread.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be read.
    pub fn visit(
        &self,
        query: &TrailQuery,
        each: impl FnMut(TrailRecord) -> bool,
    ) -> io::Result<u64> {
        let storage = self.storage.as_deref();
        storage.map_or(Ok(0), |it| search::visit_matching(it, query, each))
    }

    /// What is missing in this period: the result of a search, without records. This call blocks the
    /// thread.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be read.
    pub fn gaps(
        &self,
        since: Option<Timestamp>,
        until: Option<Timestamp>,
    ) -> io::Result<SearchResult> {
        let query = TrailQuery {
            since,
            until,
            ..TrailQuery::default()
        };
        match &self.storage {
            Some(storage) => search::search(&**storage, &query, 0, self.is_written),
            None => Ok(SearchResult::default()),
        }
    }

    /// When the trail begins, if there is one and it can be read. This call blocks the thread.
    pub fn begins(&self) -> Option<Timestamp> {
        let storage = self.storage.as_deref()?;
        search::earliest(storage, &storage.catalog().ok()?)
    }

    /// Adds a record of `message`. `record` is called only if the trail is on. The trail sets the
    /// digest, and the key if the record has none.
    pub fn record(&self, message: &Message, record: impl FnOnce() -> TrailRecord) {
        let Some(recorder) = &self.recorder else {
            return;
        };
        let (mut record, mut path) = (record(), None);
        match self.key.as_ref().filter(|_| record.key.is_none()) {
            Some(TrailKey::Field(to_key)) => path = Some(to_key),
            Some(header) => record.key = header.of(message),
            None => {}
        }
        recorder.add(record, Some((&message.payload, path)));
    }

    /// Adds the record of a message whose payload the bridge never had. `lost` records before it
    /// could not be made.
    pub fn record_without_payload(&self, record: TrailRecord, lost: u64) {
        if let Some(recorder) = &self.recorder {
            recorder.add_lost(lost);
            recorder.add(record, None);
        }
    }

    /// Adds a block with these bytes to the chain. The event is queued by the call, and the future
    /// is ready when it is durable.
    ///
    /// # Errors
    ///
    /// Fails if this process does not write a trail, or if the storage cannot be written. In the
    /// second case the event stays queued, unless too many events wait already.
    fn record_event(&self, bytes: Vec<u8>) -> impl Future<Output = io::Result<()>> + use<> {
        let written = self.recorder.as_ref().map(|it| it.flush(Some(bytes)));
        async {
            let off = || io::Error::other("this process does not write a trail");
            written.ok_or_else(off)?.await
        }
    }

    /// Records a part of an action. It is queued by the call, and the future is ready when it is
    /// durable. A trail that is off ignores it.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be written.
    pub fn record_action(
        &self,
        part: OperatorAction,
    ) -> impl Future<Output = io::Result<()>> + use<> {
        let failed = |why: &Arc<str>| Err(io::Error::other(why.to_string()));
        let spooled = self.spool.as_ref().map(|spool| spool.append(&part));
        let spooled = spooled.or_else(|| self.open_problem.as_ref().map(failed));
        let event = || Some(ChainEvent::Action(part).to_bytes());
        let queued = self.recorder.as_ref().map(|it| it.flush(event()));
        async {
            match queued {
                Some(queued) => queued.await,
                None => spooled.unwrap_or(Ok(())),
            }
        }
    }

    /// Whether an action is refused if it cannot be recorded.
    pub fn refuses_unrecorded(&self) -> bool {
        self.audit.refuses_unrecorded
    }

    /// Why an action of this offline command could not be recorded, if one could not.
    pub fn offline_problem(&self) -> Option<String> {
        self.spool.as_ref()?.problem()
    }

    /// The actions that have a part from `since` or later, the newest first, also those of offline
    /// commands that are not in the chain yet. This call blocks the thread.
    ///
    /// # Errors
    ///
    /// Fails if the storage or the data folder cannot be read.
    pub fn actions(&self, since: Option<Timestamp>) -> io::Result<RecordedActions> {
        // These files come first: each is deleted only when the chain has its content.
        let folder = self.audit.data_dir.as_deref();
        let offline = folder.map(spool::read_all).transpose()?.unwrap_or_default();
        let events = self.storage.as_deref().map(|it| events::read(it, since));
        let (events, damaged) = events.transpose()?.unwrap_or_default();
        let chained = events
            .iter()
            .filter_map(|event| match ChainEvent::from_bytes(event)? {
                ChainEvent::Action(part) => Some(part),
                _ => None,
            });
        Ok(RecordedActions {
            actions: OperatorAction::join(chained.chain(offline.parts)),
            is_damaged: damaged > 0 || offline.is_damaged,
        })
    }

    /// Records the present state of a condition. All its records have the same `id`. Nothing waits for the storage.
    pub fn record_incident(&self, id: u64, incident: Incident<RecordedTime>) {
        if let Some(recorder) = &self.recorder {
            // If the storage fails, the event stays queued, or counts as lost.
            drop(recorder.flush(Some(ChainEvent::Incident { id, incident }.to_bytes())));
        }
    }

    /// Records the counts of the minute in which `at` lies. Nothing waits for the storage.
    pub fn record_minute(&self, at: RecordedTime, counts: MessageCounts) {
        if let Some(recorder) = &self.recorder {
            recorder.add_minute((at, counts));
        }
    }

    /// The latest `most` incidents that are wanted, with the times that `clock` has corrected. This call blocks the
    /// thread.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be read.
    pub fn incidents(
        &self,
        clock: &ClockHistory,
        is_wanted: &dyn Fn(&Incident) -> bool,
        most: usize,
    ) -> io::Result<FoundIncidents> {
        let Some(storage) = self.storage.as_deref() else {
            return Ok(FoundIncidents::default());
        };
        let gaps = self.gaps(None, None)?.gaps;
        timeline_reader::incidents(storage, gaps, clock, (is_wanted, most))
    }

    /// Calls `each` with the counts of every minute from `since` on, and with their replica in a shared trail. A minute
    /// without messages has no counts, and one with a restart has several. This call blocks the thread.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be read.
    pub fn visit_minutes(
        &self,
        since: Timestamp,
        clock: &ClockHistory,
        each: &mut dyn FnMut(Timestamp, Option<String>, MessageCounts),
    ) -> io::Result<()> {
        let storage = self.storage.as_deref();
        storage.map_or(Ok(()), |it| {
            timeline_reader::visit_minutes(it, since, clock, each)
        })
    }

    /// Signs a checkpoint for everything that was recorded so far.
    ///
    /// # Errors
    ///
    /// Fails if the trail has no signing key, or if this process cannot write it.
    pub async fn checkpoint(&self, bridge: &str) -> io::Result<Checkpoint> {
        // If this fails, the checkpoint is for the blocks that were written.
        let works = self.flush().await;
        let head = || self.recorder.as_ref()?.head();
        if works && head().is_none() {
            self.record_event(ChainEvent::Start {}.to_bytes()).await?;
        }
        let why = || {
            self.problem()
                .unwrap_or_else(|| "it is not signed".to_owned())
        };
        let signable = head().zip(self.audit.signing_key.as_ref());
        let (head, key) = signable.ok_or_else(|| io::Error::other(why()))?;
        let bridge = bridge.to_owned();
        Ok(Checkpoint { bridge, ..head }.signed(key))
    }

    /// Waits until a search can find everything that this process has recorded so far. Returns
    /// `false` if the records could not be written, or if another process writes to the folder.
    pub async fn flush(&self) -> bool {
        match &self.recorder {
            Some(recorder) => recorder.flush(None).await.is_ok(),
            None => !self.is_written,
        }
    }

    /// Whether a search can find everything that other running replicas had recorded at the moment
    /// `since`. They need about a second for this. This call blocks the thread.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be read.
    pub fn replicas_have_written(&self, since: Instant) -> io::Result<bool> {
        match self.storage.as_deref().filter(|it| it.is_shared()) {
            Some(storage) => search::replicas_have_written(storage, since),
            None => Ok(true),
        }
    }

    /// The number of records that were lost since the start.
    pub fn lost(&self) -> u64 {
        self.recorder.as_ref().map_or(0, |it| it.lost())
    }

    /// Whether records were lost that a search does not report yet.
    pub fn has_unreported_loss(&self) -> bool {
        self.recorder
            .as_ref()
            .is_some_and(|it| it.has_unreported_loss())
    }

    /// Why the trail cannot be written at the moment, or its old records cannot be deleted.
    pub fn problem(&self) -> Option<String> {
        match &self.recorder {
            Some(recorder) => recorder.problem(),
            None => self.open_problem.as_deref().map(str::to_owned),
        }
    }
}

#[cfg(test)]
mod tests;
