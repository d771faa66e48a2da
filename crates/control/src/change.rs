//! Redriving and deleting selected dead letters.

use std::collections::HashMap;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, BoxFuture, StoreError};
use bridge_runtime::operator::WatchReceiver;
use futures_util::future::{FutureExt, join_all};
use tokio::time::Instant;

use crate::moves::{DeadLetterAction, MessageFacts};
use crate::scan::{DeadLetterScan, ReadOrder};
use crate::{
    Control, ControlError, ControlShared, DeadLetterFilter, EntryId, EntryOutcome, EntryResult,
    RedriveVerdict,
};

/// What a job does with each entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobKind {
    /// Puts it back into its queue.
    Redrive,
    /// Deletes it.
    Delete,
}

impl JobKind {
    /// The name of the kind in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Redrive => "redrive",
            Self::Delete => "delete",
        }
    }
}

/// How many entries one call may select. A job takes any number.
pub const MAX_PER_CALL: usize = 10_000;
/// How many entries of one call the store handles at a time.
const BATCH_SIZE: usize = 64;

/// Which dead letters a call selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selection {
    /// These entries, at most [`MAX_PER_CALL`].
    Ids(Vec<EntryId>),
    /// The oldest `limit` entries that match the filter, at most [`MAX_PER_CALL`].
    Matching {
        /// The filter.
        filter: DeadLetterFilter,
        /// The highest number of entries.
        limit: usize,
    },
}

/// How to redrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RedriveOptions {
    /// Only report what would happen.
    pub dry_run: bool,
    /// How long to wait for the verdict of each entry. `None` does not wait.
    pub wait: Option<Duration>,
}

impl Control {
    /// Puts dead letters back at the end of their own bindings' queues, the oldest first. Returns
    /// the result of each entry, in the order of the given ids, or in the order of the entries'
    /// numbers.
    ///
    /// A redrive that has begun is finished, also when the future is dropped.
    ///
    /// # Errors
    ///
    /// A failure of a single entry is part of its result. The whole call fails with:
    ///
    /// - [`ControlError::Stopping`] if the bridge is stopping.
    /// - [`ControlError::NoSuchBinding`] if the filter names an unknown route or binding.
    /// - [`ControlError::TooMany`] if the call names more than [`MAX_PER_CALL`] entries.
    /// - [`ControlError::Busy`] if other running calls have selected too many entries.
    /// - [`ControlError::Store`] if the store cannot be read.
    /// - [`ControlError::Failed`] if the task of the call panics.
    pub async fn redrive(
        &self,
        selection: Selection,
        options: RedriveOptions,
    ) -> Result<Vec<EntryResult>, ControlError> {
        self.change(JobKind::Redrive, selection, options).await
    }

    /// Deletes dead letters; [`Control::scrub`] then removes their bytes. Returns the result of each entry, like [`Control::redrive`].
    ///
    /// # Errors
    ///
    /// The errors of [`Control::redrive`].
    pub async fn delete(&self, selection: Selection) -> Result<Vec<EntryResult>, ControlError> {
        let options = RedriveOptions::default();
        self.change(JobKind::Delete, selection, options).await
    }

    async fn change(
        &self,
        kind: JobKind,
        selection: Selection,
        options: RedriveOptions,
    ) -> Result<Vec<EntryResult>, ControlError> {
        let shared = self.running()?;
        let work = shared.clone();
        let asked = match &selection {
            Selection::Ids(ids) => ids.len(),
            Selection::Matching { filter, limit } => {
                shared.require_known(filter)?;
                *limit
            }
        };
        work.detached(asked, async move {
            let chosen = shared.select(&selection).await?;
            let deadline = Instant::now() + options.wait.unwrap_or_default();
            let mut results = Vec::with_capacity(chosen.len());
            for ids in chosen.chunks(BATCH_SIZE) {
                let begun = shared.begin_all(kind, ids, options).await;
                let (outcomes, watched): (Vec<_>, Vec<_>) = begun.into_iter().unzip();
                let outcomes = ids.iter().cloned().zip(join_all(outcomes).await);
                let ended = outcomes.map(|(id, outcome)| EntryResult { id, outcome });
                results.extend(ended.zip(watched));
            }
            // All entries are moved first. Only then does the loop wait for verdicts.
            for (result, watched) in &mut results {
                if kind == JobKind::Redrive && !options.dry_run {
                    shared.count_refused(result);
                }
                if let EntryOutcome::Moved {
                    verdict,
                    waits,
                    seq,
                    message_id,
                } = &mut result.outcome
                {
                    let binding = &result.id.binding;
                    if !shared.runtime.store.queue_ownership().sends(binding) {
                        *verdict = options.wait.map(|_| RedriveVerdict::Queued);
                        *waits = options
                            .wait
                            .map(|_| "the active replica sends it".to_owned());
                        continue;
                    }
                    *verdict = shared.verdict(binding, watched.take(), deadline).await;
                    if let Some(RedriveVerdict::Queued | RedriveVerdict::Deferred) = verdict {
                        let entry = EntryId::new(binding, *seq, *message_id);
                        *waits = shared.find_view(&entry).await;
                    }
                }
            }
            let results = results.into_iter().map(|(result, _)| result);
            let Selection::Ids(asked) = selection else {
                return Ok(results.collect());
            };
            // Return the results in the order of the given ids. An id that was given twice has one
            // result.
            let mut by_id: HashMap<_, _> =
                results.map(|result| (result.id.clone(), result)).collect();
            Ok(asked.iter().filter_map(|id| by_id.remove(id)).collect())
        })
        .await
    }
}

impl ControlShared {
    /// The selected entries, the oldest first, without duplicates.
    async fn select(self: &Arc<Self>, selection: &Selection) -> Result<Vec<EntryId>, StoreError> {
        let (filter, limit) = match selection {
            Selection::Ids(ids) => {
                let mut ids = ids.clone();
                ids.sort_by(|a, b| (a.seq, a).cmp(&(b.seq, b)));
                ids.dedup();
                return Ok(ids);
            }
            Selection::Matching { filter, limit } => (filter, *limit),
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

    /// Starts to change entries, in their order. Returns the future outcomes, and the watchers for
    /// the verdicts if the caller wants to wait for them.
    async fn begin_all(
        self: &Arc<Self>,
        kind: JobKind,
        ids: &[EntryId],
        options: RedriveOptions,
    ) -> Vec<(BoxFuture<'static, EntryOutcome>, Option<WatchReceiver>)> {
        let facts = async |id| {
            let letter = self.dead_letter(id).await?;
            Ok::<_, StoreError>(letter.map(|letter| MessageFacts::of(&letter.stored)))
        };
        let known = join_all(ids.iter().map(facts)).await;
        let mut begun = Vec::with_capacity(ids.len());
        for (id, facts) in ids.iter().zip(known) {
            let change = match (kind, facts) {
                (JobKind::Delete, Ok(facts)) => DeadLetterAction::Delete {
                    exists: facts.is_some(),
                },
                // A list gives this tag to an entry that cannot be read.
                (JobKind::Delete, Err(StoreError::Damaged { .. })) if id.tag == 0 => {
                    DeadLetterAction::Delete { exists: true }
                }
                (JobKind::Redrive, Ok(facts)) if options.dry_run => {
                    DeadLetterAction::DryRun { facts }
                }
                (JobKind::Redrive, Ok(facts)) => DeadLetterAction::redrive(self.new_id(), facts),
                (_, Err(failure)) => {
                    begun.push((ready(failure.into()).boxed(), None));
                    continue;
                }
            };
            // Start watching before the message moves, because its binding may be faster than this
            // task.
            let binding = self.runtime.topology.binding(&id.binding);
            let watched = match (&change, binding.filter(|_| options.wait.is_some())) {
                (DeadLetterAction::Redrive { message_id, .. }, Some(binding)) => {
                    Some(binding.watch(*message_id))
                }
                _ => None,
            };
            begun.push((self.begin_move(id, change).await, watched));
        }
        begun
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
        let verdict = result.map(|result| RedriveVerdict::of(binding, result));
        Some(verdict.unwrap_or(RedriveVerdict::Queued))
    }
}
