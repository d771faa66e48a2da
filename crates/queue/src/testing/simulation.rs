//! A journal without threads on a disk in memory. It is for a simulator that runs a whole bridge in
//! one thread, with its own clock and faults.
//!
//! [`Journal::open_in_steps`] returns the journal, and the work of its threads as
//! [`JournalDriver`]. This is the same code that the threads run. Random numbers come from the seed
//! of the [`SimDisk`] and from `rand`; the caller passes in the time.
//!
//! ```
//! use std::time::Duration;
//! use bridge_core::{Seq, DeliveryStore as _};
//! use bridge_queue::simulation::{NextWake, SimDisk};
//! use bridge_queue::{Journal, JournalOptions};
//!
//! let disk = SimDisk::new(7);
//! let folder = "/data".as_ref();
//! let (journal, mut steps, _) =
//!     Journal::open_in_steps(&disk, folder, JournalOptions::default())?;
//! let mut flushed = journal.flush();
//! let mut now = Duration::ZERO;
//! while steps.step(now) == NextWake::Now || steps.unsynced_bytes().is_some() {
//!     now += Duration::from_millis(3);
//!     steps.complete_write();
//! }
//! assert_eq!(futures_executor::block_on(flushed), Ok(()));
//! // The process is killed: written data stays, durable or not.
//! drop((steps, journal));
//! // The machine loses power.
//! disk.cut_power();
//! # Ok::<(), bridge_queue::OpenError>(())
//! ```

use std::path::Path;
use std::sync::Arc;
use std::task::{Wake, Waker};
use std::time::Duration;

use parking_lot::Mutex;

use crate::open::open;
use crate::read::JournalReader;
pub use crate::testing::sim::{CrashPoint, SimDisk};
pub use crate::write::NextWake;
use crate::write::active::AppendResult;
use crate::write::batch::WriteBatch;
use crate::write::pipeline::WritePipeline;
use crate::write::{CloseGuard, JournalWriter};
use crate::{Journal, JournalOptions, OpenError, RecoveryReport};

/// The work of the threads of a journal. The caller does it with [`JournalDriver::step`]. Dropping
/// this value has the same effect on the journal as killing the process.
#[derive(Debug)]
pub struct JournalDriver {
    /// `None` when the journal is closed.
    closed: Option<CloseGuard>,
    writer: JournalWriter,
    reader: JournalReader,
    /// The batch that is written but not durable yet.
    in_flight: Option<WriteBatch>,
    alarm: Arc<DriverWaker>,
}

impl Journal {
    /// Opens the journal in `folder` of `disk` without threads: it writes and reads only in
    /// [`JournalDriver::step`]. [`Journal::close`] returns at once, and later steps finish the
    /// work.
    ///
    /// # Errors
    ///
    /// The errors of [`Journal::open`], caused by the faults of `disk`.
    pub fn open_in_steps(
        disk: &SimDisk,
        folder: &Path,
        options: JournalOptions,
    ) -> Result<(Self, JournalDriver, RecoveryReport), OpenError> {
        let (opened, lock, report) = open(Arc::new(disk.clone()), folder, options)?;
        let shared = opened.shared.clone();
        let alarm = Arc::new(DriverWaker(Mutex::new(Waker::noop().clone())));
        shared.wake_for_all(&alarm.clone().into());
        let writer = JournalWriter::new(opened, WritePipeline::default());
        let closed = Some(CloseGuard(shared.clone()));
        let (journal, reader) = Self::new(shared, lock);
        let steps = JournalDriver {
            closed,
            writer,
            reader,
            in_flight: None,
            alarm,
        };
        Ok((journal, steps, report))
    }
}

impl JournalDriver {
    /// Sets the waker that is woken for each new request. It replaces the one before.
    pub fn wake(&self, waker: &Waker) {
        waker.clone_into(&mut self.alarm.0.lock());
    }

    /// Does the next piece of work, and returns when to call this again. `now` is the time by a
    /// monotonic clock.
    pub fn step(&mut self, now: Duration) -> NextWake {
        if self.closed.is_none() {
            return NextWake::Never;
        }
        let rest = self.writer.step(now);
        self.reader.catch_up();
        if rest == NextWake::Never {
            self.closed = None;
        }
        if self.submit_next() {
            NextWake::Now
        } else {
            rest
        }
    }

    /// How many bytes are written but not durable yet, if any. The disk is busy with them until
    /// [`JournalDriver::complete_write`] is called. Everything else continues during this time.
    pub fn unsynced_bytes(&self) -> Option<usize> {
        self.in_flight.as_ref().map(|batch| batch.draft.bytes.len())
    }

    /// Finishes the batch at the disk, successfully or with the failure that was set for the disk.
    /// The next step answers its callers. To simulate a disk that hangs, call neither this function
    /// nor `step`.
    pub fn complete_write(&mut self) {
        if let Some(batch) = self.in_flight.take() {
            let synced = batch.appender.sync();
            self.writer.pipeline.lock().complete(batch, synced);
            self.submit_next();
        }
    }

    /// Gives the next batch to the disk if the disk is free. Returns whether a batch was finished
    /// at once, because there was nothing to write or the write failed.
    fn submit_next(&mut self) -> bool {
        let mut landed = false;
        while self.in_flight.is_none() {
            let Some(batch) = self.writer.pipeline.lock().take_next() else {
                break;
            };
            let written = batch.appender.write(&batch.draft.bytes, batch.draft.base);
            if matches!(written, AppendResult::Done) && !batch.draft.bytes.is_empty() {
                self.in_flight = Some(batch);
            } else {
                self.writer.pipeline.lock().complete(batch, written);
                landed = true;
            }
        }
        landed
    }
}

/// Wakes the caller of [`JournalDriver::step`].
#[derive(Debug)]
struct DriverWaker(Mutex<Waker>);

impl Wake for DriverWaker {
    fn wake(self: Arc<Self>) {
        let waker = self.0.lock().clone();
        waker.wake();
    }
}
