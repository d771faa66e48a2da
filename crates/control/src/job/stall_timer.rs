//! How long a job waits for a binding that makes no progress. This part does no waiting itself: the
//! caller passes in the time.

use std::time::Duration;

/// How often a job checks whether a queue has become short enough.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// After this time, the job adds to a queue that does not become short. So a binding with steady
/// traffic does not hold up the job forever.
const MAX_BACKLOG_WAIT: Duration = Duration::from_secs(1);
/// The first delay between two attempts if nothing moves. It doubles each time.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(100);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(5);
/// How long the job waits for a binding at which nothing moves.
const STALL_TIMEOUT: Duration = Duration::from_secs(600);
/// While a call waits for a redrive, the job gives up after this many retries, which take three seconds.
const RETRIES_OF_CALL: u32 = 5;

/// How long a job has waited for one binding since something last moved there.
#[derive(Debug, Default)]
pub(super) struct StallTimer {
    /// Since when the queue has not been short.
    behind: Option<Duration>,
    /// Since when nothing has moved, and the number of failed attempts.
    held_up: Option<(Duration, u32)>,
}

impl StallTimer {
    /// Call this when the queue is being sent and is not short. Returns how long to wait before the
    /// next look; `None` if the job has waited long enough.
    pub(super) fn is_behind(&mut self, now: Duration) -> Option<Duration> {
        let since = *self.behind.get_or_insert(now);
        (now.saturating_sub(since) < MAX_BACKLOG_WAIT).then_some(POLL_INTERVAL)
    }

    /// Call this when nothing moves. Returns how long to wait before the next attempt; `None` if
    /// the job has waited long enough.
    pub(super) fn is_held_up(&mut self, now: Duration) -> Option<Duration> {
        let (since, tries) = self.held_up.get_or_insert((now, 0));
        let wait = MIN_RETRY_DELAY.saturating_mul(1 << (*tries).min(16));
        *tries = tries.saturating_add(1);
        (now.saturating_sub(*since) < STALL_TIMEOUT).then_some(wait.min(MAX_RETRY_DELAY))
    }

    /// Whether nothing has moved for longer than a call waits.
    pub(super) fn is_too_long_for_call(&self) -> bool {
        self.held_up
            .is_some_and(|(_, tries)| tries > RETRIES_OF_CALL)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Duration = Duration::from_secs(1_000);
    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn a_stalled_binding_is_retried_with_growing_delays() {
        let mut timeout = StallTimer::default();
        let waits = [(); 8].map(|()| timeout.is_held_up(START).unwrap().as_millis());
        assert_eq!(waits, [100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000]);
        timeout = StallTimer::default();
        assert_eq!(timeout.is_held_up(START), Some(MIN_RETRY_DELAY));
    }

    #[test]
    fn the_stall_timeout_counts_from_the_last_progress() {
        let mut timeout = StallTimer::default();
        assert!(timeout.is_held_up(START).is_some());
        let almost = (START + STALL_TIMEOUT).saturating_sub(MS);
        assert!(timeout.is_held_up(almost).is_some());
        timeout = StallTimer::default();
        assert!(timeout.is_held_up(almost + MS).is_some());
        let later = almost + MS + STALL_TIMEOUT;
        assert_eq!(timeout.is_held_up(later), None);
    }

    #[test]
    fn a_job_waits_only_a_limited_time_for_a_long_queue() {
        let mut timeout = StallTimer::default();
        assert_eq!(timeout.is_behind(START), Some(POLL_INTERVAL));
        let almost = (START + MAX_BACKLOG_WAIT).saturating_sub(MS);
        assert_eq!(timeout.is_behind(almost), Some(POLL_INTERVAL));
        assert_eq!(timeout.is_behind(START + MAX_BACKLOG_WAIT), None);
        timeout = StallTimer::default();
        assert_eq!(
            timeout.is_behind(START + MAX_BACKLOG_WAIT),
            Some(POLL_INTERVAL)
        );
    }
}
