//! The calls that redrive dead letters. Each redrive is done by the worker of a job, whatever its size. A call only
//! waits for that worker, and the job is listed if the call cannot wait for its end.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, StoreError};
use bridge_runtime::operator::WatchReceiver;
use futures_util::future::join_all;
use tokio::time::{Instant, timeout_at};

use crate::job::{RedriveReport, RedriveWorker};
use crate::moves::DeadLetterAction;
use crate::scan::{DeadLetterScan, ReadOrder};
use crate::{
    Control, ControlError, ControlShared, EntryId, EntryOutcome, EntryResult, JobObserver,
    JobState, JobStatus, MAX_PER_CALL, Redrive, RedriveOptions, RedriveVerdict, Selection,
};

/// How long a call waits until its entries have moved. Then it returns the job.
const CALL_TIME: Duration = Duration::from_secs(20);

/// What [`Control::redrive_or_start_job`] returns.
#[derive(Debug, Clone)]
pub enum RedriveAnswer {
    /// The redrive has ended.
    Ended {
        /// The result of each entry, in the order of the given ids, or of the entries' numbers.
        results: Vec<EntryResult>,
        /// On how many dead letters the expression of the filter has failed. They stay.
        expression_failures: u64,
    },
    /// The redrive continues as this job.
    Job(Box<JobStatus>),
}

impl Control {
    /// Puts dead letters back at the end of their own bindings' queues, the oldest first, and waits for the end.
    /// Returns the result of each entry, in the order of the given ids, or in the order of the entries' numbers.
    ///
    /// A redrive that has begun is finished, also when the future is dropped.
    ///
    /// # Errors
    ///
    /// A failure of a single entry is part of its result. The whole call fails with:
    ///
    /// - [`ControlError::Stopping`] if the bridge is stopping.
    /// - [`ControlError::NoSuchBinding`] if the filter names an unknown route or binding.
    /// - [`ControlError::TooMany`] if the call selects more than [`MAX_PER_CALL`] entries.
    /// - [`ControlError::Busy`] if too many other calls are running.
    /// - [`ControlError::Store`] if the store cannot be read.
    /// - [`ControlError::Failed`] if the task of the call panics.
    pub async fn redrive(
        &self,
        selection: Selection,
        options: RedriveOptions,
    ) -> Result<Vec<EntryResult>, ControlError> {
        let redrive = Redrive {
            selection,
            about: String::new(),
            options,
        };
        match self.call_redrive(redrive, None).await? {
            RedriveAnswer::Ended { results, .. } => Ok(results),
            RedriveAnswer::Job(_) => Err(ControlError::TooMany),
        }
    }

    /// Like [`Self::redrive`], for any number of dead letters. If they are more than [`MAX_PER_CALL`], or have not all
    /// moved after 20 seconds, the redrive continues as a job. Only then does `observer` get its reports.
    ///
    /// # Errors
    ///
    /// The errors of [`Self::redrive`].
    pub async fn redrive_or_start_job(
        &self,
        redrive: Redrive,
        observer: Arc<dyn JobObserver>,
    ) -> Result<RedriveAnswer, ControlError> {
        self.call_redrive(redrive, Some(observer)).await
    }

    /// Starts a redrive as a job, and returns at once.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Busy`] if no further job may run, [`ControlError::NoSuchBinding`] if the
    /// filter names an unknown route or binding, or [`ControlError::Stopping`] if the bridge is stopping.
    pub fn start_redrive(
        &self,
        redrive: Redrive,
        observer: Arc<dyn JobObserver>,
    ) -> Result<JobStatus, ControlError> {
        let shared = self.running()?;
        shared.require_known(redrive.selection.filter())?;
        let report = RedriveReport::of_job(observer);
        Ok(RedriveWorker::start(&shared, redrive, report)?.0)
    }

    /// Deletes these dead letters from the store, and nothing else. Their bytes stay in its files, and their originals in
    /// the archive. This is for the simulator, which cannot run the thread of [`Self::delete_messages`].
    ///
    /// # Errors
    ///
    /// [`ControlError::Stopping`], [`ControlError::TooMany`] or [`ControlError::Busy`], as for [`Self::redrive`].
    #[doc(hidden)]
    pub async fn delete_dead_letters(
        &self,
        ids: Vec<EntryId>,
    ) -> Result<Vec<EntryResult>, ControlError> {
        let (shared, count) = (self.running()?, ids.len());
        let work = shared.clone();
        let deleting = async move {
            let delete = async |id: EntryId| {
                let outcome = match shared.dead_letter(&id).await {
                    Ok(letter) => {
                        let exists = letter.is_some();
                        let begun = shared.begin_move(&id, DeadLetterAction::Delete { exists });
                        begun.await.await
                    }
                    Err(failure) => failure.into(),
                };
                EntryResult { id, outcome }
            };
            Ok(join_all(ids.into_iter().map(delete)).await)
        };
        work.detached(count, deleting).await
    }

    async fn call_redrive(
        &self,
        redrive: Redrive,
        observer: Option<Arc<dyn JobObserver>>,
    ) -> Result<RedriveAnswer, ControlError> {
        let shared = self.running()?;
        shared.require_known(redrive.selection.filter())?;
        let (work, ids) = (shared.clone(), redrive.selection.most_ids());
        work.detached(ids, async move { shared.redrive(redrive, observer).await })
            .await
    }
}

impl ControlShared {
    /// Without `observer`, the call waits for the end, however long that takes.
    async fn redrive(
        self: &Arc<Self>,
        redrive: Redrive,
        observer: Option<Arc<dyn JobObserver>>,
    ) -> Result<RedriveAnswer, ControlError> {
        let deadline = observer.as_ref().map(|_| Instant::now() + CALL_TIME);
        let selected = until(deadline, self.select(&redrive.selection)).await;
        let expression_failures = redrive.selection.take_expression_failures();
        let Some(mut ids) = selected.transpose()?.filter(|it| it.len() <= MAX_PER_CALL) else {
            let observer = observer.ok_or(ControlError::TooMany)?;
            let (job, _) = RedriveWorker::start(self, redrive, RedriveReport::of_job(observer))?;
            return Ok(RedriveAnswer::Job(Box::new(job)));
        };
        let named = Redrive {
            selection: Selection::Ids(ids.clone()),
            about: redrive.about,
            options: redrive.options,
        };
        let report = RedriveReport::of_call();
        let (job, mut end) = RedriveWorker::start(self, named, report.clone())?;
        self.fail_expression(job.id, expression_failures);
        let ended = match until(deadline, &mut end).await {
            Some(ended) => ended,
            None => match observer
                .and_then(|it| report.hand_over(self, (job.id, redrive.options.dry_run), it))
            {
                Some(job) => return Ok(RedriveAnswer::Job(Box::new(job))),
                None => end.await,
            },
        };
        self.forget_job(job.id);
        let rest = match ended.map(|job| job.state) {
            Ok(JobState::Failed(ControlError::Store(failure))) => failure.into(),
            Ok(JobState::Cancelled) => EntryOutcome::Stopping,
            Ok(JobState::Failed(failure)) => return Err(failure),
            _ => EntryOutcome::Unanswered,
        };
        if let Selection::Ids(asked) = redrive.selection {
            ids = asked;
        }
        let (reported, mut watched) = report.take();
        let mut by_id: HashMap<_, _> = (ids.iter().map(|id| (id.clone(), rest.clone()))).collect();
        by_id.extend(reported.into_iter().map(|it| (it.id, it.outcome)));
        let verdicts_until = redrive.options.wait.map(|wait| Instant::now() + wait);
        let mut results = Vec::with_capacity(by_id.len());
        // An id that was given twice has one result.
        for (id, outcome) in ids.iter().filter_map(|id| by_id.remove_entry(id)) {
            let mut result = EntryResult { id, outcome };
            if let Some(deadline) = verdicts_until {
                let watched = watched.remove(&result.id);
                self.add_verdict(&mut result, watched, deadline).await;
            }
            results.push(result);
        }
        Ok(RedriveAnswer::Ended {
            results,
            expression_failures,
        })
    }

    /// Waits for what becomes of an entry that has moved.
    async fn add_verdict(
        &self,
        result: &mut EntryResult,
        watched: Option<WatchReceiver>,
        deadline: Instant,
    ) {
        let binding = &result.id.binding;
        let EntryOutcome::Moved {
            verdict,
            waits,
            seq,
            message_id,
        } = &mut result.outcome
        else {
            return;
        };
        if !self.runtime.store.queue_ownership().sends(binding) {
            *verdict = Some(RedriveVerdict::Queued);
            *waits = Some("the active replica sends it".into());
            return;
        }
        *verdict = self.verdict(binding, watched, deadline).await;
        if let Some(RedriveVerdict::Queued | RedriveVerdict::Deferred) = verdict {
            let entry = EntryId::new(binding, *seq, *message_id);
            *waits = self.find_view(&entry).await.map(Into::into);
        }
    }

    /// The selected entries, the oldest first, without duplicates. Of [`Selection::All`], this returns at most one more
    /// than [`MAX_PER_CALL`], so the caller sees that there are too many.
    pub(crate) async fn select(
        self: &Arc<Self>,
        selection: &Selection,
    ) -> Result<Vec<EntryId>, StoreError> {
        let (filter, limit) = match selection {
            Selection::Ids(ids) => {
                let mut ids = ids.clone();
                ids.sort_by(|a, b| (a.seq, a).cmp(&(b.seq, b)));
                ids.dedup();
                return Ok(ids);
            }
            Selection::Matching { filter, limit } => (filter, *limit),
            Selection::All(filter) => (filter, MAX_PER_CALL + 1),
        };
        let mut scan = DeadLetterScan::new(
            ReadOrder::OldestFirst,
            self.bindings(filter).await?,
            filter.clone(),
        );
        let mut chosen = Vec::new();
        while chosen.len() < limit
            && let Some(found) = scan.next(self).await?
        {
            if found.facts_if_matched(filter).is_some() {
                chosen.push(found.id);
            }
        }
        Ok(chosen)
    }

    /// Counts an entry that a redrive did not move. An entry that moved is counted where it moves.
    /// Nothing is counted for a binding that does not exist, because any caller may choose its
    /// name.
    pub(crate) fn count_refused(&self, EntryResult { id, outcome }: &EntryResult) {
        let is_there = self.runtime.topology.binding(&id.binding).is_some()
            || *outcome == EntryOutcome::BindingNotFound;
        if is_there && !matches!(outcome, EntryOutcome::Moved { .. }) {
            self.runtime.count_redrive(&id.binding, outcome.as_str());
        }
    }

    /// Waits for what becomes of a message, if it is watched.
    pub(crate) async fn verdict(
        &self,
        binding: &BindingKey,
        watched: Option<WatchReceiver>,
        deadline: Instant,
    ) -> Option<RedriveVerdict> {
        let watched = watched?;
        let result = tokio::select! {
            biased;
            result = watched => result.ok(),
            () = self.runtime.stopping.cancelled() => None,
            () = tokio::time::sleep_until(deadline) => None,
        };
        let mut verdict = result.map(|result| RedriveVerdict::of(binding, result));
        if let Some(RedriveVerdict::Refused {
            dead_letter,
            reason_string,
            ..
        }) = &mut verdict
        {
            // If the store fails, the verdict still has its reason.
            let letter = self.dead_letter(dead_letter).await.ok().flatten();
            *reason_string = letter.and_then(|it| it.info.reason_string).map(Into::into);
        }
        Some(verdict.unwrap_or(RedriveVerdict::Queued))
    }
}

/// Waits for `work`; `None` if the deadline comes first.
async fn until<T>(deadline: Option<Instant>, work: impl Future<Output = T>) -> Option<T> {
    match deadline {
        Some(deadline) => timeout_at(deadline, work).await.ok(),
        None => Some(work.await),
    }
}
