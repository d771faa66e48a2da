//! Exports the messages of a selection with their payloads, as a stream of rows. The job has a thread of its own, and
//! reads only as fast as its client takes the rows.
//!
//! A selection of stored messages, by their state, reason or entries, reads only the store. Any other one goes on like this:
//!
//! ```text
//! store, trail ─► ids of the originals ─► the archive ─► stored messages that had no original ─► report the rest
//! ```
//!
//! So the job knows which payloads are missing, whatever the configuration was when their messages came.

mod originals;
mod rows;

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Bytes, Step};
use bridge_runtime::RouteSpec;
use bridge_trail::OutcomeKind;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

pub use self::rows::ExportFormat;
use self::rows::{ExportedMessage, RowWriter};
use super::{JobId, JobObserver, JobState, JobStatus, JobTask};
use crate::find::{StepSubject, is_as_received};
use crate::{
    ContentFilter, Control, ControlError, ControlShared, FoundMessage, MessageFilter, MessageState,
};

/// The rows go to the client when they have this many bytes.
const CHUNK_BYTES: usize = 64 << 10;
/// A client that takes nothing for this long has gone.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(300);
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
    chunks: mpsc::Receiver<Bytes>,
    end: JoinHandle<JobStatus>,
}

struct ExportWorker {
    shared: Arc<ControlShared>,
    runtime: Handle,
    job_id: JobId,
    cancelled: CancellationToken,
    filter: MessageFilter,
    rows: RowWriter,
    chunks: mpsc::Sender<Bytes>,
    looked_at: u64,
    matched: u64,
    written_rows: u64,
}

// === impl MessageExport ===

impl MessageExport {
    /// The next rows, each with its line end; `None` at the end.
    pub async fn next(&mut self) -> Option<Bytes> {
        self.chunks.recv().await
    }

    /// Waits for the end of the job. Its state says whether the export is complete.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge has stopped first.
    pub async fn end(self) -> Result<JobStatus, ControlError> {
        drop(self.chunks);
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
        let (sender, chunks) = mpsc::channel(2);
        let worker = ExportWorker {
            cancelled: shared.add_job(&job)?,
            shared: shared.clone(),
            runtime: Handle::current(),
            job_id: job.id,
            filter: export.filter,
            rows: RowWriter::new(export.format, export.columns),
            chunks: sender,
            looked_at: 0,
            matched: 0,
            written_rows: 0,
        };
        let end = shared.run_job(job.clone(), observer, async move {
            JobState::of_thread(spawn_blocking(move || worker.run()).await)
        });
        Ok(MessageExport { job, chunks, end })
    }
}

// === impl ExportWorker ===

impl ExportWorker {
    fn run(mut self) -> Result<(), ControlError> {
        match self.filter.state.map(MessageState::end) {
            _ if self.filter.names_entries() => self.export_store()?,
            Some(None | Some(OutcomeKind::DeadLetter)) => self.export_store()?,
            end => self.export_originals(end.flatten())?,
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

    /// Exports the selected messages as the store has them.
    fn export_store(&mut self) -> Result<(), ControlError> {
        let store = &self.shared.runtime.store;
        let mut bindings = store.bindings();
        bindings.retain(|key| self.filter.which.matches_binding(key));
        let usage = bindings.iter().map(|key| store.usage(key));
        self.show_progress(Some(
            usage.map(|it| it.waiting() + it.dead_letters.entries).sum(),
        ));
        let (content, mut found_entries) = (self.filter.content.clone(), 0);
        self.visit_store(&mut |worker, found| {
            (worker.looked_at, found_entries) = (worker.looked_at + 1, found_entries + 1);
            worker.add_stored(found, &content).map(drop)
        })?;
        let named = std::collections::BTreeSet::from_iter(&self.filter.entries).len() as u64;
        let why = "a named entry is gone, belongs to another store, or does not match the rest of the selection";
        self.fail("not_found", named.saturating_sub(found_entries), why);
        Ok(())
    }

    /// Calls `each` with the stored messages that match the selection, whatever they say.
    fn visit_store(
        &mut self,
        each: &mut dyn FnMut(&mut Self, &FoundMessage) -> Result<(), ControlError>,
    ) -> Result<(), ControlError> {
        let filter = MessageFilter {
            content: ContentFilter::default(),
            with_payloads: true,
            ..self.filter.clone()
        };
        let (control, mut cursor) = (Control::of(&self.shared), None);
        loop {
            let page = self.wait(control.locate_stored(&filter, PAGE_SIZE, cursor.as_ref()))??;
            if let Some(problem) = page.store_problem {
                self.add_gap(&format!("the shared queue cannot be read: {problem}"));
            }
            if page.damaged > 0 {
                self.add_gap("the disk has lost some stored messages");
            }
            if page.has_unknown_keys {
                self.add_gap(
                    "a route that is not in the file has messages, whose trail keys may not be known",
                );
            }
            page.messages
                .iter()
                .try_for_each(|found| each(self, found))?;
            self.show_progress(None);
            self.require_client()?;
            cursor = page.next;
            if cursor.is_none() {
                return Ok(());
            }
        }
    }

    /// Exports a stored message if `content` matches it, and returns whether it does.
    fn add_stored(
        &mut self,
        found: &FoundMessage,
        content: &ContentFilter,
    ) -> Result<bool, ControlError> {
        let Some((stored, binding)) = found.stored.as_ref().zip(found.binding.as_ref()) else {
            return Ok(false);
        };
        let subject = StepSubject {
            message: &stored.message,
            received: self.filter.which.clock.arrival(stored.id, stored.received),
        };
        if !content.matches_stored(binding, stored, subject.received) {
            return Ok(false);
        }
        let message = ExportedMessage {
            entry: found.place.entry(),
            ..ExportedMessage::new(stored.id, subject)
        };
        self.add(&message, &|_, key| key == binding && is_as_received(stored))?;
        Ok(true)
    }

    /// Exports a message. `reads_it` says which bindings decode and split it.
    fn add(
        &mut self,
        message: &ExportedMessage<'_>,
        reads_it: &dyn Fn(&RouteSpec, &BindingKey) -> bool,
    ) -> Result<(), ControlError> {
        self.matched += 1;
        let (payloads, split_error) =
            (self.filter.content).payloads(message.subject, reads_it, self.rows.has_columns());
        if let Some(error) = split_error {
            self.report_missing_rows("split_failed", message, &error);
        }
        for payload in &payloads {
            match self.rows.add(message, payload) {
                Ok(rows) => self.written_rows += rows,
                Err(error) => self.report_missing_rows("columns_failed", message, &error),
            }
            if self.rows.len() >= CHUNK_BYTES {
                self.send()?;
            }
        }
        Ok(())
    }

    /// Counts a message that lacks rows. The first one with this `outcome` gets a note.
    fn report_missing_rows(
        &self,
        outcome: &'static str,
        message: &ExportedMessage<'_>,
        error: &dyn Display,
    ) {
        self.shared.change_job(self.job_id, |job| {
            let count = job.failed.entry(outcome).or_default();
            *count += 1;
            if *count == 1 {
                let id = message.message_id;
                job.notes.push(format!(
                    "{outcome}: some messages have no row, first {id}: “{error}”"
                ));
            }
        });
    }

    /// Gives the rows to the client, and waits if it is behind.
    fn send(&mut self) -> Result<(), ControlError> {
        let chunk = self.rows.take();
        if !chunk.is_empty() {
            let sent =
                self.wait(async { timeout(CLIENT_TIMEOUT, self.chunks.send(chunk)).await })?;
            sent.ok()
                .and_then(Result::ok)
                .ok_or(ControlError::Stopping)?;
        }
        self.show_progress(None);
        Ok(())
    }

    /// `among` is a new estimate of how many messages the job has to look at.
    fn show_progress(&self, among: Option<u64>) {
        self.shared.change_job(self.job_id, |job| {
            (job.looked_at, job.matched, job.done) =
                (self.looked_at, self.matched, self.written_rows);
            job.among = among.unwrap_or(job.among).max(job.looked_at);
        });
    }

    /// Fails if the job is cancelled, or its client has disconnected.
    fn require_client(&self) -> Result<(), ControlError> {
        if self.cancelled.is_cancelled() || self.chunks.is_closed() {
            return Err(ControlError::Stopping);
        }
        Ok(())
    }

    /// Waits for `work`, unless the job is cancelled.
    fn wait<T>(&self, work: impl Future<Output = T>) -> Result<T, ControlError> {
        let work = self.cancelled.run_until_cancelled(work);
        self.runtime.block_on(work).ok_or(ControlError::Stopping)
    }

    /// Reports why messages may be missing. Each reason counts once.
    fn add_gap(&self, why: &str) {
        let note = format!("gaps: {why}");
        let mut is_new = false;
        self.shared
            .change_job(self.job_id, |job| is_new = !job.notes.contains(&note));
        self.fail("gaps", is_new.into(), why);
    }

    fn fail(&self, outcome: &'static str, count: u64, why: &str) {
        self.shared.fail_job(self.job_id, outcome, count, why);
    }
}
