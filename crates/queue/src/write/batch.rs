//! Decides what goes into a batch. If the disk is free, the next batch takes all pending requests.
//! While the disk is busy, only messages are drafted, because they do not depend on anything that
//! is not durable yet.

use std::sync::Arc;

use bridge_core::{ChangeNumber, StoreError};

use crate::read::fetch::FrameFetcher;
use crate::shared::{JournalShared, JournalState, MoveKind, PutRequest, Settles, WriteRequest};
use crate::write::active::{AppendResult, SegmentAppender, error_at};
use crate::write::draft::{BatchBuffer, WriteOutcome};
use crate::write::{FailedWrite, JournalWriter, NextWake};

/// How many messages are drafted before the writer checks again whether the disk is free.
const DRAFT_CHUNK: usize = 16;

/// Requests with their drafted frames, and the file for these.
#[derive(Debug)]
pub(crate) struct WriteBatch {
    pub(crate) requests: Vec<WriteRequest>,
    pub(crate) outcomes: Vec<WriteOutcome>,
    pub(crate) settles: Settles,
    pub(crate) draft: BatchBuffer,
    pub(crate) appender: Arc<SegmentAppender>,
}

impl WriteBatch {
    pub(crate) const fn new(draft: BatchBuffer, appender: Arc<SegmentAppender>) -> Self {
        Self {
            requests: Vec::new(),
            outcomes: Vec::new(),
            settles: Vec::new(),
            draft,
            appender,
        }
    }

    fn settle(&mut self, shared: &JournalShared, settles: Settles) {
        for (slot, seqs) in &settles {
            self.draft.settle(shared, *slot, seqs.clone());
        }
        self.settles.extend(settles);
    }

    fn add(&mut self, shared: &JournalShared, fetcher: &mut FrameFetcher, request: WriteRequest) {
        if let WriteRequest::Flush(_) = &request {
            let settles = shared.lock().take_settles();
            self.settle(shared, settles);
        }
        self.outcomes
            .push(self.draft.request(shared, fetcher, &request));
        self.requests.push(request);
    }

    /// Writes the batch and makes it durable.
    pub(crate) fn append(&self) -> AppendResult {
        self.appender.append(&self.draft.bytes, self.draft.base)
    }
}

impl JournalWriter {
    /// Writes all new requests and the pending settles. Nothing else may be in progress.
    pub(super) fn write_pending(&mut self) {
        let mut requests = self.take_fitting(0, 0, usize::MAX, |_| true);
        let settles = self.shared.lock().take_settles();
        if requests.iter().any(WriteRequest::takes_space)
            && let Err(error) = self.reserve.take()
        {
            let place = self.reserve.path();
            let error = error_at(&self.shared.layout, place, "reserve space in", &error);
            let (refused, rest) = split(requests);
            self.fail(refused, &error);
            requests = rest;
        }
        match self.draft_all(requests, settles) {
            Ok(batch) => self.send(batch),
            Err(not_drafted) => self.not_written(not_drafted),
        }
    }

    /// Drafts requests and settles. Nothing else may be in progress.
    pub(super) fn draft_all(
        &mut self,
        requests: Vec<WriteRequest>,
        settles: Settles,
    ) -> Result<WriteBatch, FailedWrite> {
        let mut batch = match self.batch() {
            Ok(batch) => batch,
            Err(error) => return Err((requests, settles, error)),
        };
        batch.settle(&self.shared, settles);
        // An earlier draft with these changes may have failed.
        self.exchanges_drafted = ChangeNumber::default();
        batch
            .draft
            .exchanges(&self.shared, &mut self.exchanges_drafted);
        for request in requests {
            batch.add(&self.shared, &mut self.fetcher, request);
        }
        Ok(batch)
    }

    /// Drafts messages while the disk is busy, and sends them when the disk is free. If compaction
    /// needs the disk, nothing is drafted.
    pub(super) fn draft_while_busy(&mut self, compacts: bool) -> NextWake {
        while !compacts && self.may_draft_next() && self.draft_chunk() {}
        let ready = self.pipeline.lock().take_ready();
        match ready {
            Some(batch) => {
                self.send(batch);
                NextWake::Now
            }
            None if self.background_step() => NextWake::Now,
            None => NextWake::Until(None),
        }
    }

    /// Whether the next request may be drafted now. If a new segment or the reserved space is
    /// needed first, the request waits until the disk is free.
    fn may_draft_next(&self) -> bool {
        self.work.front().is_some_and(WriteRequest::is_independent)
            && self.reserve.is_held()
            && !self.wants_segment()
    }

    /// Drafts some messages into the open batch if they fit. Returns whether any request was taken.
    fn draft_chunk(&mut self) -> bool {
        let pipeline = self.pipeline.inner();
        let mut stages = pipeline.lock();
        let batch = match stages.open.take() {
            Some(batch) => batch,
            None => match self.batch() {
                Ok(mut batch) => {
                    let settles = self.shared.lock().take_settles();
                    batch.settle(&self.shared, settles);
                    batch
                }
                // The error is reported when this is tried again with a free disk.
                Err(_) => return false,
            },
        };
        let batch = stages.open.insert(batch);
        batch
            .draft
            .exchanges(&self.shared, &mut self.exchanges_drafted);
        let (records, bytes) = (batch.requests.len(), batch.draft.bytes.len());
        let waiting = self.work.len();
        let taken = self.take_fitting(records, bytes, DRAFT_CHUNK, WriteRequest::is_independent);
        for request in taken {
            batch.add(&self.shared, &mut self.fetcher, request);
        }
        self.advance_past(&batch.draft);
        self.work.len() < waiting
    }

    /// Takes requests from the front of `work` that fit into a batch which already has `records`
    /// and `bytes`: at most `count`, and only those for which `may` is true. An empty batch takes
    /// one request of any size.
    fn take_fitting(
        &mut self,
        records: usize,
        bytes: usize,
        count: usize,
        may: impl Fn(&WriteRequest) -> bool,
    ) -> Vec<WriteRequest> {
        let options = &self.options;
        let mut room = options.batch_bytes.saturating_sub(bytes) as u64;
        let count = count.min(options.batch_records.saturating_sub(records));
        let (mut taken, mut behind) = (Vec::new(), Vec::new());
        let mut state = self.shared.lock();
        while taken.len() < count
            && let Some(request) = self.work.front().filter(|request| may(request))
        {
            let size = request.size(&state);
            if size > room && !(records == 0 && taken.is_empty()) {
                break;
            }
            room = room.saturating_sub(size);
            match self.work.pop_front() {
                Some(WriteRequest::Put(put)) if state.is_behind(&put.places) => {
                    state.put_failed(&put);
                    behind.push(put);
                }
                Some(request) => taken.push(request),
                None => break,
            }
        }
        drop(state);
        refuse(behind);
        taken
    }

    /// Creates an empty batch at the end of the current segment.
    fn batch(&mut self) -> Result<WriteBatch, StoreError> {
        let draft = self.draft()?;
        let active = self.active.as_ref().ok_or(StoreError::Closed)?;
        Ok(WriteBatch::new(draft, active.appender.clone()))
    }

    /// Makes a batch durable. If there is more to draft, the other thread does it.
    fn send(&mut self, batch: WriteBatch) {
        self.advance_past(&batch.draft);
        let more = !self.work.is_empty() || !self.shared.lock().requests.is_empty();
        if more || !self.pipeline.has_thread() {
            self.pipeline.submit(batch);
        } else {
            let appended = batch.append();
            self.complete_batch(batch, appended);
        }
    }
}

/// Refuses puts that were made after a failed one.
fn refuse(behind: Vec<PutRequest>) {
    for put in behind {
        // The caller may have stopped waiting.
        let _ = put.answer.send(Err(StoreError::Behind));
    }
}

impl WriteRequest {
    /// Whether the request does not depend on requests that are still in progress.
    const fn is_independent(&self) -> bool {
        matches!(self, Self::Put(_) | Self::Flush(_))
    }

    /// About how many bytes the request takes in a batch.
    fn size(&self, state: &JournalState) -> u64 {
        match self {
            Self::Put(put) => put.message.message.size(),
            // A redrive writes the whole message again.
            Self::Move {
                slot,
                seq,
                change: MoveKind::Redrive(_),
                ..
            } => state.index.size_of_dead_letter(*slot, *seq),
            _ => 0,
        }
    }
}

/// Splits requests into those that need new space, and those that help to drain a full disk.
pub(super) fn split(requests: Vec<WriteRequest>) -> (Vec<WriteRequest>, Vec<WriteRequest>) {
    requests.into_iter().partition(WriteRequest::takes_space)
}
