//! Jobs: work on any number of messages that reports its progress, and can be cancelled. A job redrives, resends,
//! deletes or exports.
//!
//! A redrive leaves room for new traffic. It handles only dead letters that existed when it began, so a message that is refused again
//! is not redriven again. The bindings take turns. Each begins with its oldest entry, and none
//! holds up another. The job keeps only a few numbers of each binding in memory, moves a few
//! entries at a time, and after each turn rests as long as the turn has taken.
//!
//! A redrive keeps the queue short while the binding is sending, because new messages wait behind
//! it. It fills no queue beyond half of its bounds, because new messages need room. If a queue has
//! no room, or the store fails for a reason that may pass, the binding is *held up*: the job
//! reports this, retries, and continues at other bindings. If nothing has moved at a binding for
//! ten minutes, the job leaves its remaining entries there and counts them with the reason. If the
//! bridge does not run, the job does this at once.
//!
//! If a job is cancelled or the bridge stops, the job begins nothing more. It waits only briefly
//! for the answers of the store, so the outcome of the last moves may stay unknown. After a restart
//! the bridge does not know its earlier jobs, but everything that they moved stays moved. Only a
//! [resend](Control::resend) continues.

mod delete;
mod export;
mod outcomes;
mod redrive;
mod resend;
mod stall_timer;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;

use bridge_core::{BindingKey, BoxFuture, MessageId, StoreError, Timestamp};
use parking_lot::MutexGuard;
use tokio::task::{JoinError, JoinHandle};
use tokio_util::sync::CancellationToken;

pub use self::delete::{DeleteRole, DeletedCounts, Deletion, PartResults, PartRunner};
pub use self::export::{Export, ExportFormat, MessageExport};
pub use self::outcomes::JobOutcomes;
pub use self::redrive::{Redrive, RedriveOptions};
pub(crate) use self::redrive::{RedriveReport, RedriveWorker};
pub use self::resend::{InterruptedResend, Resend};
use crate::{Control, ControlError, ControlShared, EntryOutcome, EntryResult};

/// How many jobs may run at a time, and how many are remembered.
const MAX_RUNNING: usize = 4;
const MAX_REMEMBERED: usize = 100;
/// No call begins a redrive while this many run. Such a redrive may become a job without a further check.
const MAX_WITH_CALLS: usize = 100;
/// The most notes of a job.
const MAX_NOTES: usize = 100;

/// The names in [`JobStatus::failed`] that count no messages. Each is a reason why the job may have missed some.
pub const JOB_WARNINGS: [&str; 3] = ["gaps", "resend_running", "unknown_keys"];

/// The id of a job. Ids stay unique across restarts.
pub type JobId = MessageId;

/// What a job does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JobTask {
    /// It puts dead letters back into their queues.
    Redrive {
        /// The selected dead letters, in words.
        about: String,
        /// Whether the job only counts what it would do.
        dry_run: bool,
    },
    /// It writes messages with their payloads to its client.
    Export {
        /// The selected messages, in words.
        about: String,
    },
    /// It deletes messages from queues, dead letters and the archive.
    Delete {
        /// The selected messages, in words.
        about: String,
        /// Whether the job only counts what it would do.
        dry_run: bool,
    },
    /// It sends messages of the archive to a binding again.
    Resend {
        /// The binding.
        binding: BindingKey,
        /// The selected messages, in words.
        about: String,
        /// Whether it resends the originals of dead letters.
        of_dead_letters: bool,
        /// Whether the job only counts what it would do.
        dry_run: bool,
    },
}

impl JobTask {
    /// A resend could put a message back into a queue behind a delete. And two deletes would write the
    /// same blocks of the archive.
    const fn conflicts_with(&self, other: &Self) -> bool {
        matches!(
            (self, other),
            (
                Self::Delete { dry_run: false, .. },
                Self::Delete { dry_run: false, .. } | Self::Resend { dry_run: false, .. }
            ) | (
                Self::Resend { dry_run: false, .. },
                Self::Delete { dry_run: false, .. }
            )
        )
    }
}

/// The state of a job.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JobState {
    /// It is running.
    Running,
    /// It has handled everything that its filter matches. Failed entries are counted.
    Done,
    /// An operator or a stop of the bridge has cancelled it.
    Cancelled,
    /// A stop has interrupted a resend, which continues at the next start or at another replica.
    Interrupted,
    /// The store could not be read to the end, or the task has panicked.
    Failed(ControlError),
}

impl JobState {
    /// The state of a job whose thread has ended.
    fn of_thread(ended: Result<Result<(), ControlError>, JoinError>) -> Self {
        match ended {
            Ok(Ok(())) => Self::Done,
            Ok(Err(ControlError::Stopping | ControlError::Store(StoreError::Closed))) => {
                Self::Cancelled
            }
            Ok(Err(failure)) => Self::Failed(failure),
            Err(panic) => Self::Failed(ControlError::Failed(panic.to_string())),
        }
    }

    /// The name of the state. See also [`JobStatus::state_name`].
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Done => "done",
            Self::Cancelled => "cancelled",
            Self::Interrupted => "interrupted",
            Self::Failed(_) => "failed",
        }
    }
}

/// Receives reports about jobs. `()` ignores them.
pub trait JobObserver: fmt::Debug + Send + Sync + 'static {
    /// The results of these entries.
    fn on_results(&self, _job: JobId, _results: &[EntryResult]) {}
    /// The job has ended in the state that `job` contains. This is called once for each job that
    /// began.
    fn ended(&self, _job: &JobStatus) {}
}

impl JobObserver for () {}

/// A binding at which a job is held up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JobStall {
    /// The reason: [`EntryOutcome::QueueFull`] if the job may not add more to the queue, or
    /// [`EntryOutcome::StoreFailed`] if the store fails for a reason that may pass. A resend also
    /// has [`EntryOutcome::DestinationBehind`].
    pub by: EntryOutcome,
    /// When something last moved there, or when the hold-up began.
    pub since: Timestamp,
}

/// A job and its progress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JobStatus {
    /// The id of the job.
    pub id: JobId,
    /// What it does.
    pub task: JobTask,
    /// Its state.
    pub state: JobState,
    /// How many entries it has to look at: the dead letters that existed when it began and that
    /// match its bindings, its reason and its time. A resend estimates the archived messages.
    pub among: u64,
    /// How many of them it has looked at.
    pub looked_at: u64,
    /// How many of these match its filter.
    pub matched: u64,
    /// How many of these it has moved, deleted or resent. An export counts its rows.
    pub done: u64,
    /// The entries that failed, counted by outcome, with the same names as the results of single
    /// entries. `unanswered` counts entries for which a cancelled job did not wait any longer.
    pub failed: BTreeMap<&'static str, u64>,
    /// What became of the messages that it has put into a queue.
    pub outcomes: JobOutcomes,
    /// Where the messages of a [`JobTask::Delete`] were.
    pub deleted: DeletedCounts,
    /// What else an operator should know, such as gaps in the archive, or what remains after a delete.
    pub notes: Vec<String>,
    /// The bindings at which it is held up now.
    pub held_up: BTreeMap<BindingKey, JobStall>,
    /// When it began.
    pub started: Timestamp,
    /// When it ended.
    pub ended: Option<Timestamp>,
    /// Whether it is a redrive whose call still waits for it. No list has it then.
    is_awaited: bool,
}

/// The remembered jobs, the newest last, each with the token that cancels it.
pub(crate) type JobTable = VecDeque<(JobStatus, CancellationToken)>;

impl JobStatus {
    /// A job that began when it got its id.
    fn new(id: JobId, task: JobTask) -> Self {
        Self {
            id,
            task,
            state: JobState::Running,
            among: 0,
            looked_at: 0,
            matched: 0,
            done: 0,
            failed: BTreeMap::new(),
            outcomes: JobOutcomes::default(),
            deleted: DeletedCounts::default(),
            notes: Vec::new(),
            held_up: BTreeMap::new(),
            started: id.created_at(),
            ended: None,
            is_awaited: false,
        }
    }

    /// The name of its state in the API. A job that has run to its end with failures is `incomplete` (I41).
    pub fn state_name(&self) -> &'static str {
        let is_dry_run = matches!(
            self.task,
            JobTask::Redrive { dry_run: true, .. }
                | JobTask::Delete { dry_run: true, .. }
                | JobTask::Resend { dry_run: true, .. }
        );
        if self.state == JobState::Done && !self.failed.is_empty() && !is_dry_run {
            return "incomplete";
        }
        self.state.as_str()
    }

    /// How many messages have failed.
    pub fn failed_messages(&self) -> u64 {
        let failed = self
            .failed
            .iter()
            .filter(|(name, _)| !JOB_WARNINGS.contains(name));
        failed.map(|(_, count)| count).sum()
    }

    /// Counts the results of entries. Returns how many are successes.
    fn count(&mut self, results: &[EntryResult]) -> u64 {
        let before = self.done;
        for EntryResult { outcome, .. } in results {
            if outcome.is_success() {
                self.done += 1;
            } else {
                *self.failed.entry(outcome.as_str()).or_insert(0) += 1;
            }
        }
        self.done - before
    }
}

impl ControlShared {
    /// Adds a job to the list, and returns the token that cancels it.
    fn add_job(&self, job: &JobStatus) -> Result<CancellationToken, ControlError> {
        let mut jobs = self.jobs();
        let is_running = |(job, _): &(JobStatus, _)| job.state == JobState::Running;
        let mut running = jobs.iter().filter(|job| is_running(job));
        if (running.clone()).any(|(other, _)| other.task.conflicts_with(&job.task)) {
            return Err(ControlError::DeleteConflict);
        }
        let is_full = if job.is_awaited {
            running.clone().count() >= MAX_WITH_CALLS
        } else {
            running
                .clone()
                .filter(|(other, _)| !other.is_awaited)
                .count()
                >= MAX_RUNNING
        };
        if is_full || running.any(|(other, _)| other.id == job.id) {
            return Err(ControlError::Busy);
        }
        // A resend may return from another replica.
        jobs.retain(|(other, _)| other.id != job.id);
        // A redrive that has become a job was added without this step, so there may be several too many.
        while jobs.len() >= MAX_REMEMBERED + usize::from(job.is_awaited)
            && let Some(oldest) = jobs.iter().position(|job| !is_running(job))
        {
            jobs.remove(oldest);
        }
        let cancelled = self.runtime.stopping.child_token();
        jobs.push_back((job.clone(), cancelled.clone()));
        Ok(cancelled)
    }

    /// Does the work of a job of the list. The job also ends if the work panics. The handle gives its last state.
    fn run_job(
        self: &Arc<Self>,
        mut job: JobStatus,
        observer: Arc<dyn JobObserver>,
        work: impl Future<Output = JobState> + Send + 'static,
    ) -> JoinHandle<JobStatus> {
        let shared = self.clone();
        let work: BoxFuture<'static, _> = Box::pin(work);
        let ending: BoxFuture<'static, _> = Box::pin(async move {
            let state = tokio::spawn(work).await.unwrap_or_else(|failure| {
                JobState::Failed(ControlError::Failed(failure.to_string()))
            });
            shared.change_job(job.id, |listed| {
                listed.state = state;
                listed.ended = Some(shared.runtime.clock.wall());
                listed.held_up.clear();
                job = listed.clone();
            });
            observer.ended(&job);
            job
        });
        self.runtime.tasks.spawn(ending)
    }

    /// Lists a redrive whose call no longer waits for it.
    fn list_job(&self, id: JobId) -> Option<JobStatus> {
        let mut listed = None;
        self.change_job(id, |job| {
            job.is_awaited = false;
            listed = Some(job.clone());
        });
        listed
    }

    /// Removes a job that no client knows.
    pub(crate) fn forget_job(&self, id: JobId) {
        self.jobs().retain(|(job, _)| job.id != id);
    }

    /// Adds a note to a job, unless the job has it.
    fn note_job(&self, id: JobId, note: String) {
        self.change_job(id, |job| {
            if job.notes.len() < MAX_NOTES && !job.notes.contains(&note) {
                job.notes.push(note);
            }
        });
    }

    /// Reports what a job has left out, and why. A `count` of 0 reports nothing.
    fn fail_job(&self, id: JobId, outcome: &'static str, count: u64, why: &str) {
        if count > 0 {
            self.change_job(id, |job| *job.failed.entry(outcome).or_default() += count);
            self.note_job(id, format!("{outcome}: {why}"));
        }
    }

    /// Reports the dead letters that a redrive leaves out, because its expression has failed on them.
    pub(crate) fn fail_expression(&self, id: JobId, count: u64) {
        let why = "the expression fails on some dead letters, which stay; `find` with the same selection says why";
        self.fail_job(id, "expression_failed", count, why);
    }

    /// Reports that nothing moves at a binding. A binding that was already held up keeps its first time.
    fn hold_up_job(&self, id: JobId, binding: &BindingKey, by: EntryOutcome) {
        let now = self.runtime.clock.wall();
        self.change_job(id, |job| {
            let since = job
                .held_up
                .get(binding)
                .map_or(now, |held_up| held_up.since);
            job.held_up.insert(binding.clone(), JobStall { by, since });
        });
    }

    fn jobs(&self) -> MutexGuard<'_, JobTable> {
        self.jobs.lock()
    }

    /// Changes a running job. A running job is always remembered.
    fn change_job(&self, id: JobId, change: impl FnOnce(&mut JobStatus)) {
        let mut jobs = self.jobs();
        let job = jobs.iter_mut().find(|(job, _)| job.id == id);
        if let Some((job, _)) = job {
            change(job);
        }
    }
}

impl Control {
    /// Sets the name under which other replicas report the resends of this one. Only the first call has an effect.
    pub fn name_replica(&self, name: &str) {
        if let Ok(shared) = self.running() {
            shared.replica.get_or_init(|| name.to_owned());
        }
    }

    /// The latest jobs, the newest first.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping.
    pub fn jobs(&self) -> Result<Vec<JobStatus>, ControlError> {
        let shared = self.running()?;
        let jobs = shared.jobs();
        let listed = jobs.iter().rev().filter(|(job, _)| !job.is_awaited);
        Ok(listed.map(|(job, _)| job.clone()).collect())
    }

    /// The state of one job; `None` if it is not remembered, for example after a restart.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping.
    pub fn job(&self, id: JobId) -> Result<Option<JobStatus>, ControlError> {
        Ok(self.jobs()?.into_iter().find(|job| job.id == id))
    }

    /// Cancels a job, and returns its last state. Everything that it has moved stays moved.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::OnStandby`] if
    /// another replica continues the job. An unknown `id` is not an error: the result is `None`.
    pub fn cancel_job(&self, id: JobId) -> Result<Option<JobStatus>, ControlError> {
        let shared = self.running()?;
        let jobs = shared.jobs();
        let found = jobs.iter().find(|(job, _)| job.id == id);
        if found.is_some_and(|(job, _)| job.state == JobState::Interrupted) {
            return Err(ControlError::OnStandby);
        }
        Ok(found.map(|(job, cancelled)| {
            cancelled.cancel();
            job.clone()
        }))
    }
}
