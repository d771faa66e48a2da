//! Redriving or deleting any number of dead letters, at a pace that leaves room for live traffic.
//!
//! A job handles only dead letters that existed when it began, so a message that is refused again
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
//! the bridge does not know its earlier jobs, but everything that they moved stays moved.

mod purge;
mod stall_timer;
mod worker;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;

use bridge_core::{BindingKey, MessageId, Timestamp};
use parking_lot::MutexGuard;
use tokio_util::sync::CancellationToken;

use self::worker::JobWorker;
use super::{Control, ControlError, ControlShared, DeadLetterFilter, EntryOutcome, EntryResult};

/// How many jobs may run at a time, and how many are remembered.
const MAX_RUNNING: usize = 4;
const MAX_REMEMBERED: usize = 100;

/// The id of a job. Ids stay unique across restarts.
pub type JobId = MessageId;

/// What a job does with each entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobKind {
    /// Puts it back into its queue.
    Redrive,
    /// Deletes it.
    Delete,
    /// Deletes all messages of a binding that is not in the configuration: first the waiting ones,
    /// then the dead letters. The filter is [`DeadLetterFilter::of`] this binding.
    Purge,
}

impl JobKind {
    /// The name of the kind in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Redrive => "redrive",
            Self::Delete => "delete",
            Self::Purge => "purge",
        }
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
    /// The store could not be read to the end, or the task has panicked.
    Failed(ControlError),
}

impl JobState {
    /// The name of the state in the API.
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Done => "done",
            Self::Cancelled => "cancelled",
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
    /// [`EntryOutcome::StoreFailed`] if the store fails for a reason that may pass.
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
    pub kind: JobKind,
    /// Which entries it handles.
    pub filter: DeadLetterFilter,
    /// Its state.
    pub state: JobState,
    /// How many entries it has to look at: the dead letters that existed when it began and that
    /// match its bindings, its reason and its time.
    pub among: u64,
    /// How many of them it has looked at.
    pub looked_at: u64,
    /// How many of these match its filter.
    pub matched: u64,
    /// How many of these it has moved or deleted.
    pub done: u64,
    /// The entries that failed, counted by outcome, with the same names as the results of single
    /// entries. `unanswered` counts entries for which a cancelled job did not wait any longer.
    pub failed: BTreeMap<&'static str, u64>,
    /// The bindings at which it is held up now.
    pub held_up: BTreeMap<BindingKey, JobStall>,
    /// When it began.
    pub started: Timestamp,
    /// When it ended.
    pub ended: Option<Timestamp>,
}

/// The remembered jobs, the newest last, each with the token that cancels it.
pub(super) type JobTable = VecDeque<(JobStatus, CancellationToken)>;

impl ControlShared {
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
    /// Starts a job for everything that `filter` matches, and returns its state.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Busy`] if no further job may run, or [`ControlError::Stopping`] if
    /// the bridge is stopping. A purge also fails with [`ControlError::NoSuchQueue`] or
    /// [`ControlError::QueueInUse`].
    pub fn start_job(
        &self,
        kind: JobKind,
        filter: DeadLetterFilter,
    ) -> Result<JobStatus, ControlError> {
        self.start_observed_job(kind, filter, Arc::new(()))
    }

    /// Starts a job like [`Control::start_job`]. `observer` receives its reports.
    ///
    /// # Errors
    ///
    /// The errors of [`Control::start_job`].
    pub fn start_observed_job(
        &self,
        kind: JobKind,
        filter: DeadLetterFilter,
        observer: Arc<dyn JobObserver>,
    ) -> Result<JobStatus, ControlError> {
        let shared = self.running()?;
        if kind == JobKind::Purge {
            shared.require_unbound(&filter.whole_binding().ok_or(ControlError::NoSuchQueue)?)?;
        }
        let usage = |key| shared.store.usage(&key).dead_letters.entries;
        let job = JobStatus {
            id: shared.new_id(),
            kind,
            among: shared.bindings(&filter).into_iter().map(usage).sum(),
            filter,
            state: JobState::Running,
            looked_at: 0,
            matched: 0,
            done: 0,
            failed: BTreeMap::new(),
            held_up: BTreeMap::new(),
            started: shared.clock.wall(),
            ended: None,
        };
        let cancelled = shared.stopping.child_token();
        let mut jobs = shared.jobs();
        let is_running = |(job, _): &(JobStatus, _)| job.state == JobState::Running;
        let mut running = jobs.iter().filter(|job| is_running(job));
        // Two purges of one queue would count its messages twice.
        let is_same =
            |(other, _): &(JobStatus, _)| other.kind == kind && other.filter == job.filter;
        if running.clone().count() >= MAX_RUNNING || kind == JobKind::Purge && running.any(is_same)
        {
            return Err(ControlError::Busy);
        }
        if jobs.len() >= MAX_REMEMBERED
            && let Some(oldest) = jobs.iter().position(|job| !is_running(job))
        {
            jobs.remove(oldest);
        }
        jobs.push_back((job.clone(), cancelled.clone()));
        let worker = JobWorker {
            shared: shared.clone(),
            job: job.clone(),
            cancelled,
            observer: observer.clone(),
            turn: tokio::sync::Mutex::default(),
        };
        let (mut ended, work) = (job.clone(), shared.clone());
        shared.tasks.spawn(async move {
            // The job counts as ended also when its worker panics.
            let state = tokio::spawn(worker.run()).await.unwrap_or_else(|failure| {
                JobState::Failed(ControlError::Failed(failure.to_string()))
            });
            work.change_job(ended.id, |job| {
                job.state = state;
                job.ended = Some(work.clock.wall());
                job.held_up.clear();
                ended = job.clone();
            });
            observer.ended(&ended);
        });
        Ok(job)
    }

    /// The latest jobs, the newest first.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping.
    pub fn jobs(&self) -> Result<Vec<JobStatus>, ControlError> {
        let shared = self.running()?;
        let jobs = shared.jobs();
        Ok(jobs.iter().rev().map(|(job, _)| job.clone()).collect())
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
    /// Returns [`ControlError::Stopping`] if the bridge is stopping. An unknown `id` is not an
    /// error: the result is `None`.
    pub fn cancel_job(&self, id: JobId) -> Result<Option<JobStatus>, ControlError> {
        let shared = self.running()?;
        let jobs = shared.jobs();
        let found = jobs.iter().find(|(job, _)| job.id == id);
        Ok(found.map(|(job, cancelled)| {
            cancelled.cancel();
            job.clone()
        }))
    }
}
