//! One deadline for all steps of a connection attempt.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use super::DialError;

/// The steps of the latest connection attempt, with their durations.
#[derive(Debug, Clone, Default)]
pub struct DialTimings(Arc<Mutex<Vec<(&'static str, Duration)>>>);

impl DialTimings {
    /// All steps, in order.
    pub fn taken(&self) -> Vec<(&'static str, Duration)> {
        self.0.lock().clone()
    }

    fn begin(&self) {
        self.0.lock().clear();
    }

    fn took(&self, doing: &'static str, since: Instant) {
        let mut steps = self.0.lock();
        steps.push((doing, since.elapsed()));
    }
}

/// The time at which a connection attempt must be complete.
#[derive(Debug)]
pub struct Deadline {
    at: Instant,
    within: Duration,
    steps: DialTimings,
}

impl Deadline {
    /// Begins an attempt that may take the time `within`, and records its steps in `steps`.
    pub fn after(within: Duration, steps: &DialTimings) -> Self {
        steps.begin();
        Self {
            at: Instant::now() + within,
            within,
            steps: steps.clone(),
        }
    }

    /// Records a step that began at `since` and has ended now.
    pub(super) fn took(&self, doing: &'static str, since: Instant) {
        self.steps.took(doing, since);
    }

    /// The remaining time.
    pub(super) fn left(&self) -> Duration {
        self.at.saturating_duration_since(Instant::now())
    }

    /// Runs one step, and records its duration.
    ///
    /// # Errors
    /// Those of the step, and [`DialError::TimedOut`].
    pub async fn run<T, E: From<DialError>>(
        &self,
        doing: &'static str,
        step: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        let (began, within) = (Instant::now(), self.within);
        let ended = timeout_at(self.at, step).await;
        self.took(doing, began);
        ended.map_err(|_| DialError::TimedOut { doing, within })?
    }
}
