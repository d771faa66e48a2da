//! The pipeline between the writer and the disk: while one batch is made durable, the writer drafts
//! the next one. The next batch goes to the disk as soon as the disk is free.
//!
//! ```text
//! writer ─ drafts ─► open batch ─ the disk is free ─► write, fdatasync ─► done ─► writer: answers
//! ```
//!
//! Each batch goes to the disk only when the one before is durable. So a crash leaves the same
//! result as if one thread did everything. If a batch fails, the pipeline stops until the writer
//! has taken back the batch behind it.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use parking_lot::{Mutex, MutexGuard};

use crate::shared::JournalShared;
use crate::write::active::AppendResult;
use crate::write::batch::WriteBatch;

/// The batches in the pipeline.
#[derive(Debug, Default)]
pub(crate) struct PipelineState {
    /// The batch that is being drafted. It grows until the disk is free.
    pub(crate) open: Option<WriteBatch>,
    /// The batch that goes to the disk next. It does not grow any more.
    next: Option<WriteBatch>,
    /// Whether the disk handles a batch, or is about to.
    in_flight: bool,
    /// Whether a batch has failed. Nothing goes to the disk until the writer has taken back the
    /// batch behind it.
    halted: bool,
    /// The finished batches with their results, in order. A failed one is always the last.
    done: VecDeque<(WriteBatch, AppendResult)>,
    closing: bool,
    /// Whether the other thread has panicked.
    broken: bool,
}

/// The state that both ends of the pipeline share.
#[derive(Debug, Default)]
pub(crate) struct PipelineShared {
    stages: Mutex<PipelineState>,
}

impl PipelineShared {
    pub(crate) fn lock(&self) -> MutexGuard<'_, PipelineState> {
        self.stages.lock()
    }
}

/// The writer's end of the pipeline. The other end is a thread that stops with the pipeline. A
/// journal without threads has none: there, the caller of `JournalDriver::step` does this work.
#[derive(Debug, Default)]
pub(crate) struct WritePipeline {
    inner: Arc<PipelineShared>,
    thread: Option<JoinHandle<()>>,
}

impl WritePipeline {
    pub(crate) fn start(shared: Arc<JournalShared>) -> io::Result<Self> {
        let inner = Arc::new(PipelineShared::default());
        let other = inner.clone();
        let thread = thread::Builder::new().name("journal-sync".to_owned());
        Ok(Self {
            inner,
            thread: Some(thread.spawn(move || run(&other, &shared))?),
        })
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, PipelineState> {
        self.inner.lock()
    }

    pub(crate) fn inner(&self) -> Arc<PipelineShared> {
        self.inner.clone()
    }

    /// Whether a separate thread makes the batches durable.
    pub(crate) const fn has_thread(&self) -> bool {
        self.thread.is_some()
    }

    /// Gives a batch to the other end, which makes it durable. The writer continues.
    pub(crate) fn submit(&self, batch: WriteBatch) {
        let mut stages = self.lock();
        stages.next = Some(batch);
        stages.in_flight = true;
        drop(stages);
        self.wake();
    }

    /// Takes the batches that were finished since the last call.
    pub(crate) fn take_done(&self) -> VecDeque<(WriteBatch, AppendResult)> {
        std::mem::take(&mut self.lock().done)
    }

    fn wake(&self) {
        if let Some(thread) = &self.thread {
            thread.thread().unpark();
        }
    }
}

impl PipelineState {
    /// The drafted batch, if the disk is free and all earlier batches are answered.
    pub(crate) fn take_ready(&mut self) -> Option<WriteBatch> {
        if self.in_flight || self.halted || !self.done.is_empty() {
            None
        } else {
            self.open.take()
        }
    }

    #[cfg(test)]
    pub(crate) const fn is_in_flight(&self) -> bool {
        self.in_flight
    }

    /// The next batch for the disk.
    pub(crate) const fn take_next(&mut self) -> Option<WriteBatch> {
        self.next.take()
    }

    /// Records the result of the batch at the disk. After a success, the next batch may go.
    pub(crate) fn complete(&mut self, batch: WriteBatch, appended: AppendResult) {
        if matches!(appended, AppendResult::Done) {
            self.next = self.open.take();
        } else {
            self.halted = true;
        }
        self.in_flight = self.next.is_some();
        self.done.push_back((batch, appended));
    }

    /// Takes back the batch that was drafted behind a failed one.
    pub(crate) fn take_back(&mut self) -> Option<WriteBatch> {
        self.halted = false;
        self.open.take()
    }

    /// Whether the other end has stopped working.
    pub(crate) const fn is_broken(&self) -> bool {
        self.broken
    }

    /// Whether the pipeline is empty, so that the writer may change the segment.
    pub(crate) fn is_idle(&self) -> bool {
        !self.in_flight && self.open.is_none() && self.done.is_empty()
    }
}

impl Drop for WritePipeline {
    fn drop(&mut self) {
        self.lock().closing = true;
        self.wake();
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!(
                event = "journal_thread_panicked",
                "a thread of the journal panicked; what it had not written is not stored"
            );
        }
    }
}

/// Tells the writer if the other thread panics. The batch at this thread is lost then, and the
/// journal ends.
struct PipelinePanicGuard<'a>(&'a PipelineShared, &'a JournalShared);

impl Drop for PipelinePanicGuard<'_> {
    fn drop(&mut self) {
        if thread::panicking() {
            self.0.lock().broken = true;
            self.1.wake();
        }
    }
}

/// Makes batches durable until the pipeline is closed.
fn run(inner: &PipelineShared, shared: &JournalShared) {
    let _broken = PipelinePanicGuard(inner, shared);
    let mut stages = inner.lock();
    loop {
        let Some(batch) = stages.take_next() else {
            if stages.closing {
                return;
            }
            drop(stages);
            thread::park();
            stages = inner.lock();
            continue;
        };
        drop(stages);
        let appended = batch.append();
        stages = inner.lock();
        stages.complete(batch, appended);
        shared.wake();
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use bridge_core::StoreError;

    use super::*;
    use crate::disk::{FileSystem as _, FolderLayout};
    use crate::testing::sim::SimDisk;
    use crate::write::active::PreparedSegment;
    use crate::write::draft::BatchBuffer;

    fn batch(base: u64) -> WriteBatch {
        let (disk, layout) = (SimDisk::default(), FolderLayout::new(Path::new("/data")));
        disk.create_folder(&layout.journal()).unwrap();
        let next = PreparedSegment::prepare(&disk, &layout, 1, Vec::new(), Vec::new()).unwrap();
        let active = next.begin(&disk, &layout).unwrap();
        let draft = BatchBuffer::new(0, active.salt, base, 2, Vec::new());
        WriteBatch::new(draft, active.appender)
    }

    fn at_the_disk() -> PipelineState {
        PipelineState {
            in_flight: true,
            open: Some(batch(200)),
            ..PipelineState::default()
        }
    }

    #[test]
    fn the_drafted_batch_leaves_when_the_disk_is_free() {
        let mut stages = at_the_disk();
        assert!(stages.take_ready().is_none(), "the disk is busy");
        stages.complete(batch(100), AppendResult::Done);
        assert_eq!(stages.next.take().map(|next| next.draft.base), Some(200));
        stages.complete(batch(200), AppendResult::Done);
        assert!(!stages.is_idle(), "two batches are not answered yet");
        assert_eq!(stages.done.len(), 2);
        stages.open = Some(batch(300));
        assert!(
            stages.take_ready().is_none(),
            "it would overtake the others"
        );
        stages.done.clear();
        assert_eq!(stages.take_ready().map(|next| next.draft.base), Some(300));
    }

    #[test]
    fn no_batch_is_written_after_a_failure_until_the_next_one_is_taken_back() {
        let mut stages = at_the_disk();
        stages.complete(batch(100), AppendResult::Truncated(StoreError::Closed));
        assert!(stages.next.is_none() && !stages.in_flight);
        assert!(
            stages.take_ready().is_none(),
            "it would leave a gap in the file"
        );
        assert_eq!(stages.take_back().map(|back| back.draft.base), Some(200));
        stages.open = Some(batch(100));
        stages.done.clear();
        assert!(stages.take_ready().is_some());
    }
}
