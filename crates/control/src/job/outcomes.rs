//! Counts what becomes of the messages that a job has put into a queue.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, BoxFuture};
use bridge_runtime::operator::{WatchReceiver, WatchResult};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use super::JobId;
use crate::ControlShared;

/// How many messages a job watches at one binding. The outcomes of further ones are not counted.
pub(super) const MAX_WATCHED: usize = 4_096;
/// At its end, a job waits this long for each further outcome.
const OUTCOME_TIMEOUT: Duration = Duration::from_secs(3);

/// What became of the messages that a job has put into a queue. The other ones still waited there
/// when the job ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct JobOutcomes {
    /// How many messages the job has put into a queue, or would put there in a dry run.
    pub queued: u64,
    /// How many of them the destination has accepted.
    pub delivered: u64,
    /// How many have become dead letters.
    pub refused: u64,
    /// How many were refused, and are retried.
    pub deferred: u64,
    /// How many a step or a policy has dropped.
    pub dropped: u64,
}

/// The messages of a job at one binding that have no outcome yet.
pub(super) struct OutcomeWatch {
    shared: Arc<ControlShared>,
    job: JobId,
    /// Each result comes with the time that it took.
    waiting: FuturesUnordered<BoxFuture<'static, (Option<WatchResult>, Duration)>>,
}

impl OutcomeWatch {
    pub(super) fn new(shared: &Arc<ControlShared>, job: JobId) -> Self {
        Self {
            shared: shared.clone(),
            job,
            waiting: FuturesUnordered::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Adds a message that is in the queue now.
    pub(super) fn add(&mut self, watched: WatchReceiver) {
        self.shared
            .change_job(self.job, |job| job.outcomes.queued += 1);
        if self.len() < MAX_WATCHED {
            let began = Instant::now();
            let result = async move { (watched.await.ok(), began.elapsed()) };
            self.waiting.push(Box::pin(result));
        }
    }

    /// Forgets the messages: another replica has sent them, or an operator has deleted them.
    pub(super) fn clear(&mut self) {
        self.waiting.clear();
    }

    /// Counts the next outcome, and returns how long it took; `None` if no message is watched.
    pub(super) async fn next(&mut self) -> Option<Duration> {
        let (result, took) = self.waiting.next().await?;
        if let Some(WatchResult::Dead(_, _, reason)) = result {
            self.shared.note_job(self.job, format!("refused: {reason}"));
        }
        self.shared.change_job(self.job, |job| match result {
            Some(WatchResult::Delivered) => job.outcomes.delivered += 1,
            Some(WatchResult::Dead(..)) => job.outcomes.refused += 1,
            Some(WatchResult::Deferred) => job.outcomes.deferred += 1,
            Some(WatchResult::Dropped(_)) => job.outcomes.dropped += 1,
            None => {}
        });
        Some(took)
    }

    /// Counts the outcomes that are known now.
    pub(super) fn count_ready(&mut self) {
        while let Some(Some(_)) = self.next().now_or_never() {}
    }

    /// Waits for the remaining outcomes, as long as they keep coming.
    pub(super) async fn finish(&mut self, binding: &BindingKey) {
        let binding = self.shared.runtime.topology.binding(binding);
        while let Some(binding) = binding.as_ref().filter(|it| it.is_sending()) {
            let limit = OUTCOME_TIMEOUT + binding.config().spec.envelope.linger();
            if !matches!(timeout(limit, self.next()).await, Ok(Some(_))) {
                break;
            }
        }
        self.count_ready();
    }
}
