//! The work of one job. Each binding has its own progress, and only one binding at a time has its
//! turn.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, StoreError};
use futures_util::future::{join, join_all};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::outcomes::OutcomeWatch;
use super::stall_timer::StallTimer;
use super::{JobId, JobKind, JobObserver, JobState};
use crate::moves::{DeadLetterAction, MessageFacts};
use crate::scan::{DeadLetterReader, ReadOrder, ScannedEntry};
use crate::{ControlError, ControlShared, DeadLetterFilter, EntryId, EntryOutcome, EntryResult};

/// How many entries a job moves at a time.
const BATCH_SIZE: usize = 32;
/// While a binding is sending, the job adds to its queue only if the queue is not longer than this.
const SHORT_QUEUE: u64 = 64;
/// The longest rest after a turn.
const MAX_PAUSE: Duration = Duration::from_millis(100);
/// How long a cancelled job waits for answers of the store.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct JobWorker {
    pub(super) shared: Arc<ControlShared>,
    pub(super) id: JobId,
    pub(super) kind: JobKind,
    pub(super) filter: DeadLetterFilter,
    pub(super) cancelled: CancellationToken,
    pub(super) observer: Arc<dyn JobObserver>,
    /// Locked by the binding that has its turn. The others wait for the lock, in order.
    pub(super) turn: Mutex<()>,
}

/// The progress of the job at one binding.
struct BindingProgress {
    reader: DeadLetterReader,
    /// Entries that were read but not moved yet.
    pending: VecDeque<(EntryId, MessageFacts)>,
    stall_timer: StallTimer,
    outcomes: OutcomeWatch,
    /// If set, the job only counts the remaining entries, with this outcome.
    given_up: Option<EntryOutcome>,
}

impl JobWorker {
    pub(super) async fn run(self) -> JobState {
        let store = &*self.shared.runtime.store;
        let bindings = self.shared.bindings(&self.filter);
        let bindings = match self.cancelled.run_until_cancelled(bindings).await {
            Some(Ok(bindings)) => bindings,
            Some(Err(failure)) => return JobState::Failed(failure.into()),
            None => return JobState::Cancelled,
        };
        let progress = |binding: &BindingKey| BindingProgress {
            reader: DeadLetterReader::new(ReadOrder::OldestFirst, binding.clone()),
            pending: VecDeque::new(),
            stall_timer: StallTimer::default(),
            outcomes: OutcomeWatch::new(&self.shared, self.id),
            given_up: None,
        };
        let mut tracks: Vec<_> = bindings.iter().map(progress).collect();
        let readers = tracks.iter_mut().map(|progress| &mut progress.reader);
        let ends = join_all(readers.map(|reader| reader.find_last(store, &self.filter)));
        let among = self.shared.count(&bindings, &self.filter);
        // If this fails, the turn of the binding does it again, and `among` keeps its first
        // estimate. Reading changes nothing, so it can be cancelled at any time.
        let found = self.cancelled.run_until_cancelled(join(among, ends)).await;
        if let Some((Ok(among), _)) = found {
            self.shared.change_job(self.id, |job| job.among = among);
        }
        let ended = join_all(
            tracks
                .into_iter()
                .map(|progress| self.run_binding(progress)),
        )
        .await;
        match ended.into_iter().find_map(Result::err) {
            _ if self.cancelled.is_cancelled() => JobState::Cancelled,
            Some(StoreError::Closed) => JobState::Cancelled,
            Some(failure) => JobState::Failed(ControlError::Store(failure)),
            None if self.kind == JobKind::Delete => self.scrub().await,
            None => JobState::Done,
        }
    }

    async fn scrub(&self) -> JobState {
        match self
            .cancelled
            .run_until_cancelled(self.shared.scrub())
            .await
        {
            None => JobState::Cancelled,
            Some(Err(failure)) => JobState::Failed(failure),
            Some(Ok(notes)) => {
                self.shared.change_job(self.id, |job| job.notes = notes);
                JobState::Done
            }
        }
    }

    /// Handles one binding. Returns an error if the binding could not be read to the end.
    async fn run_binding(&self, mut progress: BindingProgress) -> Result<(), StoreError> {
        while !self.cancelled.is_cancelled() {
            let turn = self.turn.lock().await;
            let began = Instant::now();
            let wait = self.run_turn(&mut progress).await?;
            let ended = Instant::now();
            // If there is live traffic, rest as long as the turn has taken.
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
        let outcomes = progress.outcomes.finish(&progress.reader.binding);
        self.cancelled.run_until_cancelled(outcomes).await;
        Ok(())
    }

    /// One turn of a binding. Returns how long to wait for the next turn; `None` at the end.
    async fn run_turn(
        &self,
        progress: &mut BindingProgress,
    ) -> Result<Option<Duration>, StoreError> {
        if progress.pending.is_empty() && !progress.reader.is_at_end {
            let read = progress.reader.read(&self.shared, &self.filter);
            let mut found = match self.cancelled.run_until_cancelled(read).await {
                None => return Ok(None),
                Some(Ok(found)) => found,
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
            };
            found.retain(|entry| !self.is_refused_again(entry));
            let looked_at = found.len() as u64;
            let taken = found.into_iter().filter_map(|found| {
                let facts = found.facts_if_matched(&self.filter)?;
                Some((found.id, facts))
            });
            progress.pending.extend(taken);
            self.shared.change_job(self.id, |job| {
                job.looked_at += looked_at;
                job.matched += progress.pending.len() as u64;
            });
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
        Ok((!progress.reader.is_at_end).then_some(Duration::ZERO))
    }

    /// Whether the message was redriven after the job began. In a shared queue, each replica has its own
    /// range of numbers, so such a dead letter can have a number that the job has not passed yet.
    fn is_refused_again(&self, entry: &ScannedEntry) -> bool {
        let Ok(Some(letter)) = &entry.letter else {
            return false;
        };
        self.shared.running_peers().is_some()
            && letter.stored.cause.is_some()
            && letter.stored.id.created_at() >= self.id.created_at()
    }

    /// Whether the binding should first send a part of its queue, because new messages wait behind
    /// it. Returns how long to wait for that.
    fn is_behind(&self, progress: &mut BindingProgress) -> Option<Duration> {
        // If the binding is not served, everything waits anyway.
        let binding = self
            .shared
            .runtime
            .topology
            .binding(&progress.reader.binding)?;
        let is_long = binding.is_sending() && binding.usage().queue.entries > SHORT_QUEUE;
        let now = self.shared.runtime.clock.monotonic();
        (self.kind == JobKind::Redrive && is_long).then(|| progress.stall_timer.is_behind(now))?
    }

    /// Moves as many of the entries that were read as possible now. Returns how long to wait after
    /// that.
    async fn move_batch(&self, progress: &mut BindingProgress) -> Duration {
        let binding = self
            .shared
            .runtime
            .topology
            .binding(&progress.reader.binding);
        let has_room = |size| {
            binding
                .as_ref()
                .is_none_or(|binding| binding.leaves_room(size))
        };
        let (mut begun, mut watched) = (Vec::with_capacity(BATCH_SIZE), Vec::new());
        for (id, facts) in progress.pending.iter().take(BATCH_SIZE) {
            if self.kind == JobKind::Redrive && !has_room(facts.size) {
                break;
            }
            let change = match self.kind {
                JobKind::Delete => DeadLetterAction::Delete { exists: true },
                JobKind::Redrive => DeadLetterAction::redrive(self.shared.new_id(), Some(*facts)),
            };
            watched.push(match (change, &binding) {
                (DeadLetterAction::Redrive { message_id, .. }, Some(binding)) => {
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
            if outcome.is_transient() {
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
    fn held_up(&self, progress: &mut BindingProgress, by: &EntryOutcome) -> Option<Duration> {
        self.shared
            .hold_up_job(self.id, &progress.reader.binding, by.clone());
        progress
            .stall_timer
            .is_held_up(self.shared.runtime.clock.monotonic())
    }

    /// Something has moved at a binding, so it is not held up any more.
    fn moved(&self, progress: &mut BindingProgress) {
        progress.stall_timer = StallTimer::default();
        self.shared.change_job(self.id, |job| {
            job.held_up.remove(&progress.reader.binding);
        });
    }

    /// Counts and reports the results of entries.
    fn on_results(&self, results: impl IntoIterator<Item = EntryResult>) {
        let results: Vec<_> = results.into_iter().collect();
        self.shared.change_job(self.id, |job| {
            job.count(&results);
        });
        if self.kind == JobKind::Redrive {
            // An unanswered entry is counted when it moves.
            for result in results
                .iter()
                .filter(|r| r.outcome != EntryOutcome::Unanswered)
            {
                self.shared.count_refused(result);
            }
        }
        self.observer.on_results(self.id, &results);
    }

    async fn pause(&self, time: Duration) {
        // Skip the timer for a rest of zero: it takes at least a millisecond.
        if !time.is_zero() {
            // The rest ends after `time`, or when the job is cancelled.
            let _ = timeout(time, self.cancelled.cancelled()).await;
        }
    }
}
