//! Exports the messages of a selection with their payloads, as a stream of rows. The job has a thread of its own, and
//! reads only as fast as its client takes the rows.
//!
//! | the selection has | the rows come from |
//! |---|---|
//! | a state of the store, a reason or entries | the queues and the dead letters |
//! | the state of a message that has left | the archive, for the ids that the trail has with this state |
//! | no state | the archive, and then the stored messages whose originals it does not keep |

mod rows;

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Bytes, MessageId, Step, Timestamp};
use bridge_runtime::{ArchivePolicy, RouteSpec};
use bridge_trail::{
    ArchiveQuery, ArchivedMessage, GapCause, MessageOutcome, OutcomeKind, TrailGap, TrailQuery,
};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

pub use self::rows::ExportFormat;
use self::rows::{ExportedMessage, RowWriter};
use super::{JobId, JobObserver, JobState, JobStatus, JobTask};
use crate::find::{StepSubject, selects_original};
use crate::{Control, ControlError, ControlShared, FoundMessage, MessageFilter, MessageState};

/// The rows go to the client when they have this many bytes.
const PIECE_BYTES: usize = 64 << 10;
/// A client that takes nothing for this long has gone.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(300);
/// The most ids of the trail in memory, at about 30 bytes each. For more, the job reads the trail again (I34).
const MAX_IDS: usize = 200_000;
/// How many waiting messages are read at once.
const PAGE_SIZE: usize = 1_000;

/// Which messages to export, and how.
#[derive(Debug, Clone)]
pub struct Export {
    /// The messages.
    pub filter: MessageFilter,
    /// The selection in words.
    pub about: String,
    /// The format of the rows.
    pub format: ExportFormat,
    /// Makes the rows of a payload: see [`Control::compile_columns`]. Without it, a row has the whole message.
    pub columns: Option<Arc<dyn Step>>,
}

/// A running export. Dropping it cancels its job.
#[derive(Debug)]
pub struct MessageExport {
    /// The job as it has begun.
    pub job: JobStatus,
    pieces: mpsc::Receiver<Bytes>,
    end: JoinHandle<JobStatus>,
}

struct ExportWorker {
    shared: Arc<ControlShared>,
    runtime: Handle,
    id: JobId,
    cancelled: CancellationToken,
    filter: MessageFilter,
    rows: RowWriter,
    pieces: mpsc::Sender<Bytes>,
    looked_at: u64,
    matched: u64,
    written_rows: u64,
}

// === impl MessageExport ===

impl MessageExport {
    /// The next rows, each with its line end; `None` at the end.
    pub async fn next(&mut self) -> Option<Bytes> {
        self.pieces.recv().await
    }

    /// Waits for the end of the job. Its state says whether the rows were all.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge has stopped first.
    pub async fn end(self) -> Result<JobStatus, ControlError> {
        drop(self.pieces);
        self.end.await.map_err(|_| ControlError::Stopping)
    }
}

// === impl Control ===

impl Control {
    /// Starts a job that exports messages. Its `failed` counts what is missing in the rows, and its notes say why.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Busy`] if no further job may run, or [`ControlError::Stopping`].
    pub fn export_messages(
        &self,
        export: Export,
        observer: Arc<dyn JobObserver>,
    ) -> Result<MessageExport, ControlError> {
        let (shared, about) = (self.running()?, export.about);
        let job = JobStatus::new(shared.new_id(), JobTask::Export { about });
        let (sender, pieces) = mpsc::channel(2);
        let mut worker = ExportWorker {
            cancelled: shared.add_job(&job)?,
            shared: shared.clone(),
            runtime: Handle::current(),
            id: job.id,
            filter: export.filter,
            rows: RowWriter::new(export.format, export.columns),
            pieces: sender,
            looked_at: 0,
            matched: 0,
            written_rows: 0,
        };
        worker.filter.with_payloads = true;
        let end = shared.run_job(job.clone(), observer, async move {
            JobState::of_thread(spawn_blocking(move || worker.run()).await)
        });
        Ok(MessageExport { job, pieces, end })
    }
}

// === impl ExportWorker ===

impl ExportWorker {
    fn run(mut self) -> Result<(), ControlError> {
        match self.filter.state.map(MessageState::end) {
            _ if self.filter.names_entries() => self.export_stored(|_| true)?,
            Some(None | Some(OutcomeKind::DeadLetter)) => self.export_stored(|_| true)?,
            Some(Some(end)) => self.export_by_outcome(end)?,
            None => self.export_all()?,
        }
        if let Some((count, error)) = self.filter.content.take_failures() {
            let why = format!("`where` fails on some messages, first with “{error}”");
            self.fail("expression_failed", count, &why);
        }
        self.rows.finish();
        self.send()?;
        self.show_progress(Some(0));
        Ok(())
    }

    /// Exports the originals, and the stored messages that have none.
    fn export_all(&mut self) -> Result<(), ControlError> {
        self.add_original_ids()?;
        let (shared, query) = (self.shared.clone(), self.filter.archive_query());
        let topology = shared.runtime.topology.current();
        let begins = self.open_archive(&query)?;
        let which = self.filter.which.clone();
        let is_named = |route: &&RouteSpec| route.keys().any(|key| which.matches_binding(&key));
        let routes: Vec<_> = topology.routes.iter().filter(is_named).collect();
        // Of a route that is not in the file any more, nobody knows which messages it took.
        let takes_all = routes.is_empty() || (which.route.is_none() && which.binding.is_none());
        self.export_archived(query, &mut |filter, original| {
            (takes_all || routes.iter().any(|route| route.takes_archived(original)))
                && selects_original(filter, routes.iter().copied(), original)
        })?;
        let is_off = |route: &RouteSpec| route.archive == ArchivePolicy::Off;
        let is_kept = |binding: Option<&BindingKey>| {
            let mut own = routes
                .iter()
                .filter(|it| binding.is_some_and(|key| key.route == it.name));
            !shared.runtime.trail.archive().is_off() && !own.any(|route| is_off(route))
        };
        self.export_stored(|found| {
            let arrived = found
                .original
                .or(found.cause)
                .unwrap_or(found.id)
                .created_at();
            !found.is_emitted && (!is_kept(found.binding.as_ref()) || Some(arrived) < begins)
        })?;
        if !is_kept(None) || routes.iter().any(|route| is_off(route)) {
            let mut count = 0;
            self.visit_trail(&which, &mut |record| {
                let is_stored = matches!(record.outcome, MessageOutcome::DeadLetter(_));
                count += u64::from(!is_stored && !is_kept(record.message_path.binding.as_ref()));
            })?;
            let why = "messages that have left the bridge have no payload, because their route has no archive; \
                       `archive: { keep: 24h }` keeps them from the next start on";
            self.fail("not_archived", count, why);
        }
        Ok(())
    }

    /// Exports the originals of the messages that have left the bridge with this outcome.
    fn export_by_outcome(&mut self, end: OutcomeKind) -> Result<(), ControlError> {
        if !self.wait(self.shared.flush_trail())? || self.shared.runtime.trail.is_off() {
            let why = "the trail is off, or its latest records are not written yet";
            self.fail("gaps", 1, why);
        }
        let begins = self.open_archive(&self.filter.archive_query())?;
        let which = TrailQuery {
            end: Some(end),
            ..self.filter.which.clone()
        };
        let missing = self.shared.runtime.trail.gaps(which.since, which.until);
        let missing = missing.map_err(|error| unreadable_trail(&error))?;
        self.add_gaps(&missing.gaps, TrailGap::to_string);
        // Without `since`, the operator asks for what the archive has.
        let first = begins.filter(|_| which.begins().is_none());
        let (mut after, mut is_last) = (None, false);
        while !is_last {
            let (mut ids, mut results) = (BTreeSet::new(), 0);
            is_last = true;
            self.visit_trail(&which, &mut |record| {
                let id = record.original.or(record.cause).unwrap_or(record.id);
                if record.is_emitted() {
                    results += 1;
                } else if Some(id) > after && Some(id.created_at()) >= first {
                    ids.insert(id);
                    is_last &= ids.len() <= MAX_IDS || ids.pop_last().is_none();
                }
            })?;
            let why =
                "the bridge does not keep the results of `aggregate` and `alarm` that have left it";
            self.fail("not_kept", if is_last { results } else { 0 }, why);
            after = ids.last().copied();
            self.export_originals(ids)?;
        }
        Ok(())
    }

    fn export_originals(&mut self, mut ids: BTreeSet<MessageId>) -> Result<(), ControlError> {
        let query = ArchiveQuery {
            since: ids.first().map(|id| id.created_at()),
            until: (ids.last()).map(|id| id.created_at().after(Duration::from_millis(1))),
            ..ArchiveQuery::default()
        };
        if !ids.is_empty() {
            self.export_archived(query, &mut |filter, original| {
                let at = filter.which.clock.arrival(original.id, original.received);
                ids.remove(&original.id) && filter.content.matches_original(original, at)
            })?;
        }
        let why = "the trail has these messages, but the archive lacks their payloads";
        self.fail("not_archived", ids.len() as u64, why);
        Ok(())
    }

    /// The archive has a part or a redriven message under the id of its original.
    fn add_original_ids(&mut self) -> Result<(), ControlError> {
        if !self.filter.which.ids.is_empty() {
            let found = self.wait(self.shared.all_with_ids(&self.filter.which.ids))??;
            let originals = found.iter().filter_map(|it| it.original.or(it.cause));
            self.filter.which.ids.extend(originals);
        }
        Ok(())
    }

    /// Waits for the latest messages, and reports what the archive lacks. Returns when the archive begins.
    fn open_archive(&self, query: &ArchiveQuery) -> Result<Option<Timestamp>, ControlError> {
        let archive = self.shared.runtime.trail.archive();
        if archive.is_off() {
            return archive
                .problem()
                .map_or(Ok(None), |it| Err(ControlError::Archive(it)));
        }
        if !self.wait(self.shared.flush_archive())? {
            let why = "the messages of the last seconds may be missing, because they are not in the archive yet";
            self.fail("gaps", 1, why);
        }
        let (begins, gaps) = self
            .shared
            .archive_gaps(query)
            .map_err(|it| unreadable(&it))?;
        self.add_gaps(&gaps, TrailGap::in_archive);
        Ok(begins)
    }

    fn add_gaps(&self, gaps: &[TrailGap], describe: fn(&TrailGap) -> String) {
        for gap in gaps.iter().filter(|gap| gap.cause != GapCause::Stopped) {
            // Old messages are always deleted, so that is only a gap if the selection begins before.
            let is_beginning = matches!(gap.cause, GapCause::Retention | GapCause::BeforeBeginning);
            if is_beginning && self.filter.which.begins().is_none() {
                self.shared.note_job(self.id, describe(gap));
            } else {
                self.fail("gaps", 1, &describe(gap));
            }
        }
    }

    fn export_archived(
        &mut self,
        mut query: ArchiveQuery,
        selects: &mut dyn FnMut(&MessageFilter, &ArchivedMessage) -> bool,
    ) -> Result<(), ControlError> {
        let archive = self.shared.runtime.trail.archive().clone();
        if archive.is_off() {
            return Ok(());
        }
        query.oldest_first = true;
        let (mut scan, before) = (
            archive.scan(&query).map_err(|it| unreadable(&it))?,
            self.looked_at,
        );
        while let Some(block) = scan.next_block().map_err(|it| unreadable(&it))? {
            if let Some(gap) = &block.gap {
                self.fail("gaps", 1, &gap.in_archive());
            }
            for (_, original) in &block.messages {
                self.require_client()?;
                if selects(&self.filter, original) {
                    let at = self
                        .filter
                        .which
                        .clock
                        .arrival(original.id, original.received);
                    let payloads = self.filter.content.payloads_of_original(original, at);
                    let subject = StepSubject {
                        message: &original.message,
                        received: at,
                    };
                    self.add(&ExportedMessage::new(original.id, subject), &payloads)?;
                }
            }
            self.looked_at += block.count;
            let all = ((self.looked_at - before) * 100).checked_div(scan.percent().into());
            self.show_progress(all.map(|all| before + all));
            self.require_client()?;
        }
        Ok(())
    }

    fn export_stored(
        &mut self,
        is_wanted: impl Fn(&FoundMessage) -> bool,
    ) -> Result<(), ControlError> {
        let (control, store) = (Control::of(&self.shared), self.shared.runtime.store.clone());
        let mut bindings = store.bindings();
        bindings.retain(|key| self.filter.which.matches_binding(key));
        let usage = bindings.iter().map(|key| store.usage(key));
        let stored: u64 = usage.map(|it| it.waiting() + it.dead_letters.entries).sum();
        let (all, mut cursor) = (self.looked_at + stored, None);
        loop {
            let page =
                self.wait(control.locate_stored(&self.filter, PAGE_SIZE, cursor.as_ref()))??;
            if let Some(problem) = page.store_problem {
                self.fail(
                    "gaps",
                    1,
                    &format!("the shared queue cannot be read: {problem}"),
                );
            }
            self.fail(
                "damaged",
                page.damaged,
                "the disk has lost some stored messages",
            );
            let why = "a route that is not in the file has messages, whose keys may not be known";
            self.fail(
                "unknown_keys",
                (page.has_unknown_keys && cursor.is_none()).into(),
                why,
            );
            self.looked_at += page.messages.len() as u64;
            for found in page.messages.iter().filter(|found| is_wanted(found)) {
                let Some((stored, binding)) = found.stored.as_ref().zip(found.binding.as_ref())
                else {
                    continue;
                };
                let at = self.filter.which.clock.arrival(stored.id, stored.received);
                let subject = StepSubject {
                    message: &stored.message,
                    received: at,
                };
                let message = ExportedMessage {
                    entry: found.place.entry(),
                    ..ExportedMessage::new(stored.id, subject)
                };
                let payloads = self.filter.content.payloads_of_stored(binding, stored, at);
                self.add(&message, &payloads)?;
            }
            self.show_progress(Some(all));
            self.require_client()?;
            cursor = page.next;
            if cursor.is_none() {
                return Ok(());
            }
        }
    }

    fn visit_trail(
        &self,
        query: &TrailQuery,
        each: &mut dyn FnMut(bridge_trail::TrailRecord),
    ) -> Result<(), ControlError> {
        let damaged = self.shared.runtime.trail.visit(query, |record| {
            each(record);
            self.require_client().is_ok()
        });
        if damaged.map_err(|error| unreadable_trail(&error))? > 0 {
            self.fail(
                "gaps",
                1,
                "a part of the trail is damaged; `mqtt-bridge trail verify` names it",
            );
        }
        self.require_client()
    }

    fn add(
        &mut self,
        message: &ExportedMessage<'_>,
        payloads: &[Bytes],
    ) -> Result<(), ControlError> {
        self.matched += 1;
        for payload in payloads {
            match self.rows.add(message, payload) {
                Ok(rows) => self.written_rows += rows,
                Err(error) => self.shared.change_job(self.id, |job| {
                    let count = job.failed.entry("columns_failed").or_default();
                    *count += 1;
                    if *count == 1 {
                        let id = message.id;
                        job.notes.push(format!(
                            "columns_failed: some messages have no row, first {id}: “{error}”"
                        ));
                    }
                }),
            }
            if self.rows.len() >= PIECE_BYTES {
                self.send()?;
            }
        }
        Ok(())
    }

    /// Gives the rows to the client, and waits if it is behind.
    fn send(&mut self) -> Result<(), ControlError> {
        let piece = self.rows.take();
        if !piece.is_empty() {
            let sent =
                self.wait(async { timeout(CLIENT_TIMEOUT, self.pieces.send(piece)).await })?;
            sent.ok()
                .and_then(Result::ok)
                .ok_or(ControlError::Stopping)?;
        }
        self.show_progress(None);
        Ok(())
    }

    /// `among` is a new estimate of how many messages the job has to look at.
    fn show_progress(&self, among: Option<u64>) {
        self.shared.change_job(self.id, |job| {
            (job.looked_at, job.matched, job.done) =
                (self.looked_at, self.matched, self.written_rows);
            job.among = among.unwrap_or(job.among).max(job.looked_at);
        });
    }

    /// Fails if the job is cancelled, or its client has disconnected.
    fn require_client(&self) -> Result<(), ControlError> {
        if self.cancelled.is_cancelled() || self.pieces.is_closed() {
            return Err(ControlError::Stopping);
        }
        Ok(())
    }

    /// Waits for `work`, unless the job is cancelled.
    fn wait<T>(&self, work: impl Future<Output = T>) -> Result<T, ControlError> {
        let work = self.cancelled.run_until_cancelled(work);
        self.runtime.block_on(work).ok_or(ControlError::Stopping)
    }

    fn fail(&self, outcome: &'static str, count: u64, why: &str) {
        self.shared.fail_job(self.id, outcome, count, why);
    }
}

fn unreadable(error: &io::Error) -> ControlError {
    ControlError::Archive(error.to_string())
}

fn unreadable_trail(error: &io::Error) -> ControlError {
    ControlError::Failed(format!("the trail cannot be read: {error}"))
}
