//! The writer: the only thread that decides what is appended, and in which order. It takes the
//! pending requests, drafts a [batch], makes it durable with one write and one fdatasync, and
//! answers the callers. The [`pipeline`] keeps the disk busy: while the disk handles one batch, the
//! writer drafts the next one. Requests that depend on earlier ones wait until these are durable.

use std::collections::VecDeque;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use bridge_core::{ChangeNumber, Clock as _, StoreError, SystemClock};
use tracing::error;

use crate::disk::reserve::SpaceReserve;
use crate::index::space::JournalBudget;
use crate::options::JournalOptions;
use crate::read::fetch::FrameFetcher;
use crate::shared::retained::RetainedFile;
use crate::shared::{
    DelayedPuts, IDLE_AFTER, JournalShared, JournalWaker, SETTLE_RETRY_DELAY, Settles, WriteRequest,
};
use crate::write::active::{ActiveSegment, AppendResult};
use crate::write::background::BackgroundWork;
use crate::write::batch::WriteBatch;
use crate::write::batch::split;
use crate::write::compaction::Compaction;
use crate::write::draft::BatchBuffer;
use crate::write::pipeline::WritePipeline;

pub(crate) mod active;
mod background;
pub(crate) mod batch;
mod compaction;
mod completion;
pub(crate) mod draft;
pub(crate) mod pipeline;

/// A buffer that has grown beyond this size for one large message is dropped.
const MAX_POOLED_BUFFER: usize = 8 << 20;

/// On a full disk, each packet of a QoS 2 exchange waits this long for the next attempt to write.
const FULL_RETRY_DELAY: Duration = Duration::from_millis(100);

/// When the next call of the writer is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(unreachable_pub, reason = "the feature `simulation` makes it public")]
pub enum NextWake {
    /// At once, because there is more to do.
    Now,
    /// When a new request arrives or a batch is finished, and at this time at the latest, if there
    /// is one.
    Until(Option<Duration>),
    /// Never: the journal is closed, and all earlier requests are written.
    Never,
}

/// Requests and settles that could not be written, and the error.
type FailedWrite = (Vec<WriteRequest>, Settles, StoreError);

#[derive(Debug)]
pub(crate) struct JournalWriter {
    pub(crate) shared: Arc<JournalShared>,
    /// The options of the journal, with sizes that suit `budget`.
    pub(crate) options: JournalOptions,
    budget: Option<JournalBudget>,
    pub(crate) active: Option<ActiveSegment>,
    /// The number of the next record, after those that are still being written.
    pub(crate) next_seq: u64,
    /// Requests that were taken from the shared state and are not drafted yet.
    pub(crate) work: VecDeque<WriteRequest>,
    pub(crate) pipeline: WritePipeline,
    pub(crate) reserve: SpaceReserve,
    pub(crate) compaction: Compaction,
    background: BackgroundWork,
    retained: RetainedFile,
    /// The latest change of the exchanges that a batch in the pipeline has.
    pub(crate) exchanges_drafted: ChangeNumber,
    /// After a failure, the changes of the exchanges alone cause no write before this time.
    exchanges_retry_at: Duration,
    pub(crate) fetcher: FrameFetcher,
    /// The start of this turn, by a monotonic clock.
    pub(crate) now: Duration,
    /// Buffers for the next batches.
    buffers: Vec<Vec<u8>>,
    /// When these buffers are freed, unless another batch is written before.
    idle_at: Option<Duration>,
}

/// A journal that was read, and the place where writing continues.
#[derive(Debug)]
pub(crate) struct RecoveredJournal {
    pub(crate) shared: Arc<JournalShared>,
    /// The last segment, if more may be written to it.
    pub(crate) active: Option<ActiveSegment>,
    /// The number of the next record.
    pub(crate) next_seq: u64,
    /// Whether the last segment has an older version of the format.
    pub(crate) is_outdated: bool,
}

impl JournalWriter {
    pub(crate) fn new(opened: RecoveredJournal, pipeline: WritePipeline) -> Self {
        let RecoveredJournal {
            shared,
            active,
            next_seq,
            is_outdated,
        } = opened;
        let reserve = SpaceReserve::new(
            shared.disk.clone(),
            shared.layout.reserve(),
            shared.options.reserve_bytes,
        );
        let waker = Arc::new(JournalWaker(Arc::downgrade(&shared)));
        shared.exchanges.attach(waker.clone().into(), false);
        shared.retained.attach(waker.into(), false);
        shared.retained.mark_loaded();
        let mut writer = Self {
            retained: RetainedFile::open(&shared),
            exchanges_drafted: ChangeNumber::default(),
            exchanges_retry_at: Duration::ZERO,
            fetcher: FrameFetcher::new(shared.disk.clone(), shared.layout.clone()),
            options: shared.options,
            budget: None,
            shared,
            active,
            next_seq,
            work: VecDeque::new(),
            pipeline,
            reserve,
            compaction: Compaction::new(),
            background: BackgroundWork::default(),
            now: Duration::ZERO,
            buffers: Vec::new(),
            idle_at: None,
        };
        if is_outdated {
            // A new segment keeps older programs away from the whole folder, also from its trail.
            // If this fails, the first write tries again and reports the error.
            let _ = writer.begin_segment();
        }
        writer
    }

    /// Runs until the journal closes and all earlier requests are written.
    pub(crate) fn run(mut self) {
        let _closed = CloseGuard(self.shared.clone());
        let clock = SystemClock::new();
        self.shared.register_waker();
        loop {
            match self.step(clock.monotonic()) {
                NextWake::Now => {}
                NextWake::Until(due) => {
                    self.free_buffers_if_idle();
                    match due.into_iter().chain(self.idle_at).min() {
                        Some(due) => thread::park_timeout(due.saturating_sub(clock.monotonic())),
                        None => thread::park(),
                    }
                }
                NextWake::Never => return,
            }
        }
    }

    /// Does the next piece of work, up to the next batch for the disk.
    pub(crate) fn step(&mut self, now: Duration) -> NextWake {
        self.now = now;
        for (batch, appended) in self.pipeline.take_done() {
            self.complete_batch(batch, appended);
        }
        let (closing, settles_due) = self.take_requests();
        // Write the records of retained messages before the settles of the same messages.
        let stores = self
            .work
            .iter()
            .any(|it| matches!(it, WriteRequest::Put(_)));
        self.retained.update(&self.shared, now, closing, stores);
        let stages = self.pipeline.lock();
        let (idle, broken) = (stages.is_idle(), stages.is_broken());
        drop(stages);
        let compacts = self.needs_compaction(!idle || !self.work.is_empty());
        if broken {
            return NextWake::Never;
        }
        if !idle {
            return self.draft_while_busy(compacts);
        }
        if compacts {
            self.compact();
        }
        if !self.work.is_empty() || settles_due {
            self.write_pending();
        } else if closing {
            self.end();
            return NextWake::Never;
        } else if !(compacts || self.background_step()) {
            return NextWake::Until(self.due_at());
        }
        NextWake::Now
    }

    /// Takes the new requests. Returns whether the journal is closing, and whether the settles or
    /// the changes of the exchanges are due.
    fn take_requests(&mut self) -> (bool, bool) {
        let mut state = self.shared.lock();
        if let Some(budget) = state.index.space.budget()
            && self.budget.replace(budget) != Some(budget)
        {
            self.options = budget.fit(self.shared.options);
            self.compaction.may_be_due = true;
        }
        self.compaction.take_scrubs(&mut state.scrubs);
        let closing = state.closing;
        let is_due = |at: Duration| closing || at <= self.now;
        let settles = state.settles_due_at(&self.options, self.now);
        let exchanges_due = self.exchanges_due_at().is_some_and(|at| at <= self.now);
        let settles_due = settles.is_some_and(is_due) || exchanges_due;
        if settles_due || state.delayed_until(self.now).is_none_or(is_due) {
            state.delayed = DelayedPuts::default();
            self.work.append(&mut state.requests);
        }
        (closing, settles_due)
    }

    /// The time at which delayed puts, pending settles, a retry of compaction or the sync of the
    /// retained records are due.
    fn due_at(&self) -> Option<Duration> {
        let mut state = self.shared.lock();
        let settles = state.settles_due_at(&self.options, self.now);
        let puts = state.delayed_until(self.now);
        let others = [
            puts,
            self.compaction.due_at(),
            self.retained.due_at,
            self.exchanges_due_at(),
        ];
        others.into_iter().flatten().chain(settles).min()
    }

    fn exchanges_due_at(&self) -> Option<Duration> {
        (self.shared.exchanges.has_unsaved()).then_some(self.exchanges_retry_at)
    }

    /// Answers the requests that could not be written, and keeps the rest for a later attempt.
    fn give_up(&mut self, (requests, settles, error): FailedWrite) {
        self.return_settles(settles, requests.is_empty());
        self.fail(requests, &error);
        self.shared.exchanges.mark_failed(&error);
        if self.shared.exchanges.has_unsaved() {
            let is_full = matches!(error, StoreError::Full { .. });
            self.exchanges_retry_at = self.now
                + if is_full {
                    FULL_RETRY_DELAY
                } else {
                    SETTLE_RETRY_DELAY
                };
        }
    }

    /// Handles a failed write. On a full disk, requests that help to drain it are written with the
    /// reserved space. All others get the error.
    fn not_written(&mut self, failed: FailedWrite) {
        let (requests, settles, error) = match self.retry_after_reclaim(failed) {
            Ok(()) => return,
            Err(failed) => failed,
        };
        if !matches!(error, StoreError::Full { .. }) {
            return self.give_up((requests, settles, error));
        }
        let (refused, rest) = split(requests);
        self.fail(refused, &error);
        if rest.is_empty() && settles.is_empty() && !self.shared.exchanges.has_unsaved() {
            return;
        }
        self.reserve.release();
        if let Err(failed) = self.write_now(rest, settles) {
            self.give_up(failed);
        }
    }

    /// If the disk is full, tries to free space and writes again.
    fn retry_after_reclaim(&mut self, failed: FailedWrite) -> Result<(), FailedWrite> {
        let (requests, settles, error) = failed;
        if !matches!(error, StoreError::Full { .. }) {
            return Err((requests, settles, error));
        }
        // Put the settles back first. They may be the reason why a segment is not needed any more,
        // so they have to be written before that segment is deleted.
        self.shared.lock().return_settles(settles, self.now);
        let reclaimed = self.reclaim();
        let settles = self.shared.lock().take_settles();
        if reclaimed {
            self.write_now(requests, settles)
        } else {
            Err((requests, settles, error))
        }
    }

    /// Writes requests and settles and answers them. Nothing else may be in progress.
    fn write_now(
        &mut self,
        requests: Vec<WriteRequest>,
        settles: Settles,
    ) -> Result<(), FailedWrite> {
        let batch = self.draft_all(requests, settles)?;
        match self.commit(&batch.draft) {
            Ok(()) => {
                self.succeed(batch);
                Ok(())
            }
            Err(error) => Err((batch.requests, batch.settles, error)),
        }
    }

    /// Keeps unwritten settles for a later attempt. A closing journal tries once more with the
    /// settles `alone`, and then ends.
    fn return_settles(&self, settles: Settles, alone: bool) {
        let mut state = self.shared.lock();
        if !(alone && state.closing) {
            state.return_settles(settles, self.now);
        }
    }

    /// Sets the position of the next draft to the end of `draft`.
    pub(crate) fn advance_past(&mut self, draft: &BatchBuffer) {
        if let Some(active) = &mut self.active {
            active.len = draft.end();
        }
        self.next_seq = draft.next_seq;
    }

    /// Creates an empty draft at the end of the current segment.
    pub(crate) fn draft(&mut self) -> Result<BatchBuffer, StoreError> {
        let (segment, salt, len) = self.segment()?;
        let mut buffer = self.buffers.pop().unwrap_or_default();
        buffer.clear();
        Ok(BatchBuffer::new(segment, salt, len, self.next_seq, buffer))
    }

    /// Makes a draft durable. Nothing else may be in progress.
    pub(crate) fn commit(&mut self, draft: &BatchBuffer) -> Result<(), StoreError> {
        if draft.bytes.is_empty() {
            return Ok(());
        }
        self.advance_past(draft);
        let Some(active) = &self.active else {
            return Err(StoreError::Closed);
        };
        let appended = active.appender.append(&draft.bytes, draft.base);
        self.account(draft, appended)
    }

    /// Records the result of the last draft. After a failure, the next draft goes to the same
    /// place, or to a new segment.
    fn account(&mut self, draft: &BatchBuffer, appended: AppendResult) -> Result<(), StoreError> {
        let mut state = self.shared.lock();
        let failure = match appended {
            AppendResult::Done => {
                state.stats.written_bytes += draft.bytes.len() as u64;
                state.stats.syncs += u64::from(!draft.bytes.is_empty());
                state.stats.records += draft.next_seq - draft.first_seq;
                state.index.segments.grow(draft.segment, draft.end());
                self.compaction.may_be_due = true;
                return Ok(());
            }
            AppendResult::Truncated(failure) => {
                if let Some(active) = &mut self.active {
                    active.len = draft.base;
                }
                failure
            }
            AppendResult::Sealed(failure) => {
                state.stats.sealed_segments += 1;
                self.active = None;
                error!(
                    event = "journal_segment_sealed",
                    error = %failure,
                    "the disk failed to store the last records, which were not acknowledged; a new \
                     segment begins; check the disk"
                );
                failure
            }
        };
        self.next_seq = draft.first_seq;
        state.stats.write_failures += 1;
        Err(failure)
    }

    /// Handles a batch that the pipeline has finished.
    pub(crate) fn complete_batch(&mut self, batch: WriteBatch, appended: AppendResult) {
        let Err(error) = self.account(&batch.draft, appended) else {
            return self.succeed(batch);
        };
        let WriteBatch {
            requests,
            mut settles,
            ..
        } = batch;
        // Draft the following batch again, because its position has changed.
        let behind = self.pipeline.lock().take_back();
        if let Some(behind) = behind {
            settles.extend(behind.settles);
            for request in behind.requests.into_iter().rev() {
                self.work.push_front(request);
            }
        }
        self.not_written((requests, settles, error));
    }

    fn free_buffers_if_idle(&mut self) {
        if self.idle_at.take_if(|at| *at <= self.now).is_some() {
            self.buffers.clear();
            self.fetcher.clear_read_ahead();
            self.shared.on_idle.get().inspect(|on_idle| on_idle());
        }
    }

    /// Keeps a buffer for later batches.
    pub(crate) fn recycle_buffer(&mut self, buffer: Vec<u8>) {
        self.idle_at = Some(self.now + IDLE_AFTER);
        if buffer.capacity() <= MAX_POOLED_BUFFER && self.buffers.len() < 3 {
            self.buffers.push(buffer);
        }
    }
}

/// Marks the journal as closed when the writer ends, also after a panic.
#[derive(Debug)]
pub(crate) struct CloseGuard(pub(crate) Arc<JournalShared>);

impl Drop for CloseGuard {
    fn drop(&mut self) {
        let mut state = self.0.lock();
        state.closed = true;
        let unanswered = (
            std::mem::take(&mut state.requests),
            std::mem::take(&mut state.scrubs),
        );
        drop(state);
        // This also drops their answer channels, which the callers see as "closed".
        drop(unanswered);
        self.0.retained.detach();
    }
}
