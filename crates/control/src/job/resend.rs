//! Sending messages of the archive to one binding again, through its present steps. For the design
//! see `docs/dev/design-storage.md#the-archive`.
//!
//! ```text
//!   reader thread: archive ─► selection ─► steps ─┐ a few messages at a time
//!   task:          record ◄─ position ◄─ queue ◄──┘
//! ```
//!
//! The position is recorded only when the messages before it are durable. So after a crash the job
//! repeats some messages, and leaves none out.

mod reader;
mod record;
mod selection;
mod values;
mod worker;

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Timestamp};
use tokio::time::timeout;

pub use self::record::InterruptedResend;
use self::record::{RecordKeeper, ResendRecord};
use self::worker::ResendWorker;
use super::{JobId, JobObserver, JobState, JobStatus, JobTask};
use crate::{Control, ControlError, ControlShared, MessageFilter, MessageState, Selection};

/// How long a job that is interrupted tries to save its position.
const LAST_SAVE_TIMEOUT: Duration = Duration::from_secs(2);

/// Which messages of the archive go to which binding.
#[derive(Debug, Clone)]
pub struct Resend {
    /// The binding. It gets only messages that its route takes.
    pub binding: BindingKey,
    /// Selects originals. With a state, those of the messages that have this state at the binding.
    pub filter: MessageFilter,
    /// Only the originals of these dead letters of the binding. The dead letters stay.
    pub dead_letters: Option<Selection>,
    /// At most this many messages per second.
    pub rate: Option<NonZeroU32>,
    /// Only run the steps, and count.
    pub dry_run: bool,
    /// Also send the messages of blocks that the trail does not cover. See [`ControlError::Unverified`].
    pub allows_unverified: bool,
    /// Leave out the messages that have arrived or have reached their state after this time.
    pub counted_at: Option<Timestamp>,
    /// The selection in words.
    pub about: String,
    /// What the caller needs to make this value again after a restart: see
    /// [`InterruptedResend::request`]. It must have no time that counts from now.
    pub request: serde_json::Value,
}

impl Control {
    /// Starts a job that resends the messages that the archive has now, the oldest first. The job
    /// lasts beyond a restart: see [`Control::interrupted_resends`].
    ///
    /// # Errors
    ///
    /// - [`ControlError::NoArchive`] or [`ControlError::NoSuchBinding`].
    /// - [`ControlError::OnStandby`] if another replica sends the messages of the binding.
    /// - [`ControlError::NotRecorded`] if the job cannot be saved.
    /// - [`ControlError::Busy`] if no further job may run, or [`ControlError::Stopping`].
    pub async fn resend(
        &self,
        resend: Resend,
        observer: Arc<dyn JobObserver>,
    ) -> Result<JobStatus, ControlError> {
        let shared = self.running()?;
        let archive = shared.runtime.trail.archive();
        if archive.is_off() {
            return Err(archive
                .problem()
                .map_or(ControlError::NoArchive, ControlError::Archive));
        }
        let binding = shared.runtime.topology.binding(&resend.binding);
        let queue = binding
            .ok_or(ControlError::NoSuchBinding)?
            .queue_key
            .clone();
        if !resend.dry_run && !shared.sends_here(&queue) {
            return Err(ControlError::OnStandby);
        }
        let record = ResendRecord::new(&queue, resend.request.clone());
        shared
            .start_resend(shared.new_id(), resend, (None, record), observer)
            .await
    }

    /// Whether the configuration has `binding`, and another replica sends its messages.
    pub fn is_on_standby_for(&self, binding: &BindingKey) -> bool {
        self.running().is_ok_and(|shared| {
            let binding = shared.runtime.topology.binding(binding);
            binding.is_some_and(|it| !shared.sends_here(&it.queue_key))
        })
    }

    /// Continues a resend behind its recorded position.
    ///
    /// # Errors
    ///
    /// [`ControlError::Busy`] if another replica was faster, or no further job may run.
    /// [`ControlError::NotRecorded`] or [`ControlError::Stopping`].
    pub async fn resume_resend(
        &self,
        interrupted: InterruptedResend,
        resend: Resend,
        observer: Arc<dyn JobObserver>,
    ) -> Result<JobStatus, ControlError> {
        let InterruptedResend { id, record } = interrupted;
        let records = (Some(record.clone()), record);
        self.running()?
            .start_resend(id, resend, records, observer)
            .await
    }
}

impl ControlShared {
    /// Whether this replica sends the messages of the binding with this queue.
    fn sends_here(&self, queue: &BindingKey) -> bool {
        let sink = self
            .runtime
            .topology
            .binding(queue)
            .map(|it| it.config().spec.sink.clone());
        // The status leaves out the sessions that wait for the lease.
        self.runtime.store.queue_ownership().sends(queue)
            && sink.is_none_or(|sink| self.runtime.status.status().sinks.contains_key(&sink))
    }

    /// `stored` is the record that the store has now.
    async fn start_resend(
        self: &Arc<Self>,
        id: JobId,
        resend: Resend,
        (stored, mut record): (Option<ResendRecord>, ResendRecord),
        observer: Arc<dyn JobObserver>,
    ) -> Result<JobStatus, ControlError> {
        let task = JobTask::Resend {
            binding: resend.binding.clone(),
            about: resend.about.clone(),
            of_dead_letters: resend.dead_letters.is_some()
                || resend.filter.state == Some(MessageState::DeadLetter),
            dry_run: resend.dry_run,
        };
        let mut job = JobStatus::new(id, task);
        record.restore(&mut job);
        record.replica = self.replica.get().cloned();
        let queue = record.queue().ok_or(ControlError::NoSuchBinding)?;
        let (cancelled, position) = (self.add_job(&job)?, record.position());
        let state = self.runtime.recorder().filter(|_| !resend.dry_run);
        let keeper = RecordKeeper::new(state.map(|it| it.state().clone()), id, record);
        if let Err(error) = keeper.claim(stored).await {
            self.forget_job(id);
            return Err(error);
        }
        let mut worker = ResendWorker::new(self, id, queue, &resend);
        let shared = self.clone();
        self.run_job(job.clone(), observer, async move {
            let state = tokio::select! {
                biased;
                () = cancelled.cancelled() => JobState::Cancelled,
                () = keeper.keep_alive() => JobState::Interrupted,
                state = worker.run(resend, position, &keeper) => state,
            };
            let is_stopped = state != JobState::Done && shared.runtime.stopping.is_cancelled();
            if is_stopped || state == JobState::Interrupted {
                // If this fails, the next run repeats some messages.
                let _ = timeout(LAST_SAVE_TIMEOUT, worker.save(&keeper)).await;
                return JobState::Interrupted;
            }
            keeper.remove(&shared.runtime.given_up).await;
            state
        });
        Ok(job)
    }
}
