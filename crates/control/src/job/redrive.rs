//! The work of one redrive. Each binding has its own progress, and only one binding at a time has its
//! turn.

mod report;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, StoreError};
use futures_util::future::{join, join_all};
use tokio::sync::Mutex;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

pub(crate) use self::report::RedriveReport;
use super::outcomes::OutcomeWatch;
use super::stall_timer::StallTimer;
use super::{JobId, JobObserver as _, JobState, JobStatus, JobTask};
use crate::moves::{DeadLetterAction, MessageFacts};
use crate::scan::{DeadLetterReader, ReadOrder, ScannedEntry};
use crate::{
    ControlError, ControlShared, DeadLetterFilter, EntryId, EntryOutcome, EntryResult, Selection,
};

/// How many entries a job moves at a time.
const BATCH_SIZE: usize = 32;
/// While a binding is sending, the job adds to its queue only if the queue is not longer than this.
const SHORT_QUEUE: u64 = 64;
/// The longest rest after a turn.
const MAX_PAUSE: Duration = Duration::from_millis(100);
/// How long a cancelled job waits for answers of the store.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(1);

/// How to redrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RedriveOptions {
    /// Only report what would happen.
    pub dry_run: bool,
    /// How long to wait for the verdict of each entry. `None` does not wait.
    pub wait: Option<Duration>,
}

/// A redrive that may become a job.
#[derive(Debug, Clone)]
pub struct Redrive {
    /// The dead letters.
    pub selection: Selection,
    /// The selection in words.
    pub about: String,
    /// A job does not wait for verdicts: it counts them.
    pub options: RedriveOptions,
}

pub(crate) struct RedriveWorker {
    shared: Arc<ControlShared>,
    job_id: JobId,
    selection: Selection,
    options: RedriveOptions,
    cancelled: CancellationToken,
    report: Arc<RedriveReport>,
    /// Locked by the binding that has its turn. The others wait for the lock, in order.
    turn: Mutex<()>,
}

/// The progress of the job at one binding.
struct BindingProgress<'a> {
    binding: BindingKey,
    unread: UnreadEntries<'a>,
    /// Entries that were read but not moved yet.
    pending: VecDeque<(EntryId, MessageFacts)>,
    stall_timer: StallTimer,
    outcomes: OutcomeWatch,
    /// If set, the job only counts the remaining entries, with this outcome.
    given_up: Option<EntryOutcome>,
}

/// The selected entries of a binding that the job has not read yet.
enum UnreadEntries<'a> {
    Named(VecDeque<EntryId>),
    Matching(DeadLetterReader, &'a DeadLetterFilter),
}

impl UnreadEntries<'_> {
    fn is_empty(&self) -> bool {
        match self {
            Self::Named(ids) => ids.is_empty(),
            Self::Matching(reader, _) => reader.is_at_end,
        }
    }
}

impl RedriveWorker {
    /// Starts the job. Returns its first state, and a handle that gives its last one.
    pub(crate) fn start(
        shared: &Arc<ControlShared>,
        redrive: Redrive,
        report: Arc<RedriveReport>,
    ) -> Result<(JobStatus, JoinHandle<JobStatus>), ControlError> {
        let (about, dry_run) = (redrive.about, redrive.options.dry_run);
        let usage = |key| shared.runtime.store.usage(&key).dead_letters.entries;
        let job = JobStatus {
            among: match &redrive.selection {
                Selection::All(filter) => {
                    shared.known_bindings(filter).into_iter().map(usage).sum()
                }
                Selection::Ids(_) | Selection::Matching { .. } => 0,
            },
            is_awaited: report.is_awaited(),
            ..JobStatus::new(shared.new_id(), JobTask::Redrive { about, dry_run })
        };
        let worker = Self {
            cancelled: shared.add_job(&job)?,
            shared: shared.clone(),
            job_id: job.id,
            selection: redrive.selection,
            options: redrive.options,
            report: report.clone(),
            turn: Mutex::default(),
        };
        let end = shared.run_job(job.clone(), report, worker.run());
        Ok((job, end))
    }

    async fn run(self) -> JobState {
        // Reading changes nothing, so it can be cancelled at any time.
        let unread = match self.cancelled.run_until_cancelled(self.select()).await {
            Some(Ok(unread)) => unread,
            Some(Err(failure)) => return JobState::Failed(failure.into()),
            None => return JobState::Cancelled,
        };
        let progress = |(binding, unread)| BindingProgress {
            binding,
            unread,
            pending: VecDeque::new(),
            stall_timer: StallTimer::default(),
            outcomes: OutcomeWatch::new(&self.shared, self.job_id),
            given_up: None,
        };
        let mut all: Vec<_> = unread.into_iter().map(progress).collect();
        let ended = join_all(all.iter_mut().map(|it| self.run_binding(it))).await;
        let failures = self.selection.take_expression_failures();
        self.shared.fail_expression(self.job_id, failures);
        // A call waits for the verdicts itself.
        if !self.report.is_awaited() {
            let outcomes = join_all(all.iter_mut().map(|it| it.outcomes.finish(&it.binding)));
            self.cancelled.run_until_cancelled(outcomes).await;
        }
        match ended.into_iter().find_map(Result::err) {
            _ if self.cancelled.is_cancelled() => JobState::Cancelled,
            Some(StoreError::Closed) => JobState::Cancelled,
            Some(failure) => JobState::Failed(ControlError::Store(failure)),
            None => JobState::Done,
        }
    }

    /// The entries of each binding.
    async fn select(&self) -> Result<Vec<(BindingKey, UnreadEntries<'_>)>, StoreError> {
        let Selection::All(filter) = &self.selection else {
            let ids = self.shared.select(&self.selection).await?;
            let among = ids.len() as u64;
            self.shared.change_job(self.job_id, |job| job.among = among);
            let mut named = BTreeMap::<_, VecDeque<_>>::new();
            for id in ids {
                named.entry(id.binding.clone()).or_default().push_back(id);
            }
            let named = named.into_iter();
            return Ok(named
                .map(|(key, ids)| (key, UnreadEntries::Named(ids)))
                .collect());
        };
        let store = &*self.shared.runtime.store;
        let bindings = self.shared.bindings(filter).await?;
        let reader = |key: &BindingKey| DeadLetterReader::new(ReadOrder::OldestFirst, key.clone());
        let mut readers: Vec<_> = bindings.iter().map(reader).collect();
        let ends = join_all(readers.iter_mut().map(|it| it.find_last(store, filter)));
        // If this fails, the turn of the binding does it again, and `among` keeps its first estimate.
        if let (Ok(among), _) = join(self.shared.count(&bindings, filter), ends).await {
            self.shared.change_job(self.job_id, |job| job.among = among);
        }
        let unread = readers
            .into_iter()
            .map(|it| UnreadEntries::Matching(it, filter));
        Ok(bindings.into_iter().zip(unread).collect())
    }

    /// Handles one binding. Returns an error if the binding could not be read to the end.
    async fn run_binding(&self, progress: &mut BindingProgress<'_>) -> Result<(), StoreError> {
        while !self.cancelled.is_cancelled() {
            let turn = self.turn.lock().await;
            let began = Instant::now();
            let wait = self.run_turn(progress).await?;
            let ended = Instant::now();
            // If there is new traffic, rest as long as the turn has taken.
            if self.shared.runtime.is_delivering {
                self.pause((ended - began).min(MAX_PAUSE)).await;
            }
            drop(turn);
            match wait {
                Some(wait) => self.pause(wait.saturating_sub(ended.elapsed())).await,
                None => break,
            }
            progress.outcomes.count_ready();
        }
        Ok(())
    }

    /// One turn of a binding. Returns how long to wait for the next turn; `None` at the end.
    async fn run_turn(
        &self,
        progress: &mut BindingProgress<'_>,
    ) -> Result<Option<Duration>, StoreError> {
        if progress.pending.is_empty() && !progress.unread.is_empty() {
            let read = self.read(&mut progress.unread);
            match self.cancelled.run_until_cancelled(read).await {
                None => return Ok(None),
                Some(Ok(found)) => progress.pending = found,
                Some(Err(failure)) => {
                    let by = EntryOutcome::from(failure.clone());
                    if by.is_transient()
                        && let Some(wait) = self.held_up(progress, &by)
                    {
                        return Ok(Some(wait));
                    }
                    self.moved(progress);
                    return Err(failure);
                }
            }
            self.moved(progress);
        }
        match &progress.given_up {
            _ if progress.pending.is_empty() => {}
            Some(by) => {
                let left = progress.pending.drain(..);
                let left = left.map(|(id, _)| (id, by.clone()));
                self.on_results(left.map(|(id, outcome)| EntryResult { id, outcome }));
            }
            None => {
                return Ok(Some(match self.is_behind(progress) {
                    Some(wait) => wait,
                    None => self.move_batch(progress).await,
                }));
            }
        }
        Ok((!progress.unread.is_empty()).then_some(Duration::ZERO))
    }

    /// Reads the next entries, and returns those that have to move.
    async fn read(
        &self,
        unread: &mut UnreadEntries<'_>,
    ) -> Result<VecDeque<(EntryId, MessageFacts)>, StoreError> {
        let (reader, filter) = match unread {
            UnreadEntries::Named(ids) => return self.read_named(ids).await,
            UnreadEntries::Matching(reader, filter) => (reader, *filter),
        };
        let mut found = reader.read(&self.shared, filter).await?;
        found.retain(|entry| !self.is_refused_again(entry));
        let looked_at = found.len() as u64;
        let taken = found.into_iter().filter_map(|found| {
            let facts = found.facts_if_matched(filter)?;
            Some((found.id, facts))
        });
        let taken: VecDeque<_> = taken.collect();
        self.count_read(looked_at, taken.len() as u64);
        Ok(taken)
    }

    /// Like [`Self::read`]. An entry that is gone or damaged gets its result at once.
    async fn read_named(
        &self,
        ids: &mut VecDeque<EntryId>,
    ) -> Result<VecDeque<(EntryId, MessageFacts)>, StoreError> {
        let read = async |id: EntryId| {
            let outcome = match self.shared.dead_letter(&id).await {
                Ok(Some(letter)) => return Ok(Ok((id, MessageFacts::of(&letter.stored)))),
                // This changes nothing, and says whether another redrive has moved the entry.
                Ok(None) => {
                    let gone = DeadLetterAction::DryRun { facts: None };
                    self.shared.begin_move(&id, gone).await.await
                }
                Err(failure) if failure.is_transient() => return Err(failure),
                Err(failure) => failure.into(),
            };
            Ok(Err(EntryResult { id, outcome }))
        };
        let batch = join_all(ids.iter().take(BATCH_SIZE).cloned().map(read)).await;
        let batch = batch.into_iter().collect::<Result<Vec<_>, _>>()?;
        ids.drain(..batch.len());
        self.count_read(batch.len() as u64, batch.len() as u64);
        self.on_results(batch.iter().filter_map(|it| it.clone().err()));
        Ok(batch.into_iter().flatten().collect())
    }

    fn count_read(&self, looked_at: u64, matched: u64) {
        self.shared.change_job(self.job_id, |job| {
            job.looked_at += looked_at;
            job.matched += matched;
        });
    }

    /// Whether the message was redriven after the job began. In a shared queue, each replica has its own
    /// range of numbers, so such a dead letter can have a number that the job has not passed yet.
    fn is_refused_again(&self, entry: &ScannedEntry) -> bool {
        let Ok(Some(letter)) = &entry.letter else {
            return false;
        };
        self.shared.running_peers().is_some()
            && letter.stored.cause.is_some()
            && letter.stored.id.created_at() >= self.job_id.created_at()
    }

    /// Whether the binding should first send a part of its queue, because new messages wait behind
    /// it. Returns how long to wait for that.
    fn is_behind(&self, progress: &mut BindingProgress<'_>) -> Option<Duration> {
        // If the binding is not served, everything waits anyway.
        let binding = self.shared.runtime.topology.binding(&progress.binding)?;
        let is_long = binding.is_sending() && binding.usage().queue.entries > SHORT_QUEUE;
        let now = self.shared.runtime.clock.monotonic();
        (is_long && !self.options.dry_run).then(|| progress.stall_timer.is_behind(now))?
    }

    /// Moves as many of the entries that were read as possible now. Returns how long to wait after
    /// that.
    async fn move_batch(&self, progress: &mut BindingProgress<'_>) -> Duration {
        let binding = self.shared.runtime.topology.binding(&progress.binding);
        let has_room = |size| {
            binding
                .as_ref()
                .is_none_or(|binding| binding.leaves_room(size))
        };
        let (mut begun, mut watched) = (Vec::with_capacity(BATCH_SIZE), Vec::new());
        for (id, facts) in progress.pending.iter().take(BATCH_SIZE) {
            if !self.options.dry_run && !has_room(facts.size) {
                break;
            }
            let change = if self.options.dry_run {
                DeadLetterAction::DryRun {
                    facts: Some(*facts),
                }
            } else {
                DeadLetterAction::redrive(self.shared.new_id(), Some(*facts))
            };
            // Start watching before the message moves, because its binding may be faster than this task.
            watched.push(match (change, &binding) {
                (DeadLetterAction::Redrive { message_id, .. }, Some(binding)) => {
                    if self.options.wait.is_some() {
                        self.report.watch(id, || binding.watch(message_id));
                    }
                    Some(binding.watch(message_id))
                }
                _ => None,
            });
            let begins = self.shared.begin_move(id, change);
            let Some(outcome) = self.cancelled.run_until_cancelled(begins).await else {
                break;
            };
            let cancelled = &self.cancelled;
            begun.push(async move {
                let given_up = async {
                    cancelled.cancelled().await;
                    sleep(CANCEL_TIMEOUT).await;
                };
                tokio::select! {
                    biased;
                    outcome = outcome => outcome,
                    // The store finishes the move or not, whether or not the job waits.
                    () = given_up => EntryOutcome::Unanswered,
                }
            });
        }
        let outcomes = join_all(begun).await;
        let batch: Vec<_> = progress.pending.drain(..outcomes.len()).collect();
        let mut held_up = batch.is_empty().then_some(EntryOutcome::QueueFull);
        let (mut results, mut again) = (Vec::new(), VecDeque::new());
        for (((id, facts), outcome), watched) in batch.into_iter().zip(outcomes).zip(watched) {
            if let Some(watched) = watched.filter(|_| outcome.is_success()) {
                progress.outcomes.add(watched);
            }
            if outcome.is_transient() && !self.options.dry_run {
                again.push_back((id, facts));
                held_up = held_up.or(Some(outcome));
            } else if outcome == EntryOutcome::Stopping {
                self.cancelled.cancel();
            } else {
                results.push(EntryResult { id, outcome });
            }
        }
        // Keep the order of the entries.
        again.append(&mut progress.pending);
        progress.pending = again;
        if !results.is_empty() {
            self.on_results(results);
            self.moved(progress);
        }
        let Some(by) = held_up else {
            return Duration::ZERO;
        };
        // If nothing is being sent, the queue gets no room.
        let wait = self
            .shared
            .runtime
            .is_delivering
            .then(|| self.held_up(progress, &by));
        wait.flatten().unwrap_or_else(|| {
            self.moved(progress);
            progress.given_up = Some(by);
            Duration::ZERO
        })
    }

    /// Nothing moves at a binding, for the reason `by`, which the job reports. Returns how long to
    /// wait; `None` if the job has waited long enough.
    fn held_up(&self, progress: &mut BindingProgress<'_>, by: &EntryOutcome) -> Option<Duration> {
        self.shared
            .hold_up_job(self.job_id, &progress.binding, by.clone());
        let now = self.shared.runtime.clock.monotonic();
        let wait = progress.stall_timer.is_held_up(now);
        // A call waits for a queue that becomes shorter, but not for a destination or a store that is away.
        let binding = self.shared.runtime.topology.binding(&progress.binding);
        let makes_room =
            *by == EntryOutcome::QueueFull && binding.is_some_and(|it| it.is_sending());
        wait.filter(|_| {
            makes_room || !self.report.is_awaited() || !progress.stall_timer.is_too_long_for_call()
        })
    }

    /// Something has moved at a binding, so it is not held up any more.
    fn moved(&self, progress: &mut BindingProgress<'_>) {
        progress.stall_timer = StallTimer::default();
        self.shared.change_job(self.job_id, |job| {
            job.held_up.remove(&progress.binding);
        });
    }

    /// Counts and reports the results of entries.
    fn on_results(&self, results: impl IntoIterator<Item = EntryResult>) {
        let results: Vec<_> = results.into_iter().collect();
        self.shared.change_job(self.job_id, |job| {
            job.count(&results);
        });
        if !self.options.dry_run {
            // An unanswered entry is counted when it moves.
            for result in results
                .iter()
                .filter(|r| r.outcome != EntryOutcome::Unanswered)
            {
                self.shared.count_refused(result);
            }
        }
        // A dry run has done nothing to an entry, so an observer has nothing to record.
        if !self.options.dry_run || self.report.is_awaited() {
            self.report.on_results(self.job_id, &results);
        }
    }

    async fn pause(&self, time: Duration) {
        // Skip the timer for a rest of zero: it takes at least a millisecond.
        if !time.is_zero() {
            // The rest ends after `time`, or when the job is cancelled.
            let _ = timeout(time, self.cancelled.cancelled()).await;
        }
    }
}
