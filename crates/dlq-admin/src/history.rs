//! The rates and queues of the last hours, so that the page has complete curves when it is opened.

use std::collections::VecDeque;
use std::time::Duration;

use bridge_core::Timestamp;
use bridge_runtime::RuntimeStatus;

/// The time between two points.
pub(crate) const STEP: Duration = Duration::from_secs(30);
/// The number of points that are kept: six hours.
const KEPT: usize = 720;

/// The sums over all bindings at one moment.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Point {
    pub(crate) at: Timestamp,
    /// Messages per second since the previous point.
    pub(crate) received: f64,
    pub(crate) delivered: f64,
    /// Messages that wait at this moment.
    pub(crate) queued: u64,
    pub(crate) deferred: u64,
    pub(crate) dead_letters: u64,
}

/// The points, the oldest first.
#[derive(Debug, Default)]
pub(crate) struct History {
    points: VecDeque<Point>,
    /// The monotonic time of the latest point, and how many messages had been received and
    /// delivered then.
    latest: Option<(Duration, (u64, u64))>,
}

impl History {
    /// Adds a point if it is time for one. `totals` are the messages received and delivered since
    /// the start.
    pub(crate) fn record(
        &mut self,
        now: Duration,
        at: Timestamp,
        totals: (u64, u64),
        status: &RuntimeStatus,
    ) {
        let (before, counted) = *self.latest.get_or_insert((now, totals));
        let passed = now.saturating_sub(before);
        if passed < STEP {
            return;
        }
        self.latest = Some((now, totals));
        #[expect(
            clippy::cast_precision_loss,
            reason = "a difference within seconds is far below 2^52"
        )]
        let rate = |now: u64, before: u64| {
            (now.saturating_sub(before) as f64 / passed.as_secs_f64() * 10.0).round() / 10.0
        };
        let sum = |pick: fn(&bridge_core::StoreUsage) -> u64| {
            status
                .bindings
                .iter()
                .map(|binding| pick(&binding.usage))
                .sum()
        };
        if self.points.len() >= KEPT {
            self.points.pop_front();
        }
        self.points.push_back(Point {
            at,
            received: rate(totals.0, counted.0),
            delivered: rate(totals.1, counted.1),
            queued: sum(|usage| usage.queue.entries),
            deferred: sum(|usage| usage.deferred.entries),
            dead_letters: sum(|usage| usage.dead_letters.entries),
        });
    }

    pub(crate) fn points(&self) -> impl Iterator<Item = &Point> {
        self.points.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_has_the_rates_since_the_point_before() {
        let status = RuntimeStatus::default();
        let mut history = History::default();
        for second in (0..=60).step_by(2) {
            let now = Duration::from_secs(second);
            history.record(
                now,
                Timestamp::default(),
                (1_000 + 3 * second, 2 * second),
                &status,
            );
        }
        let rates: Vec<_> = history
            .points()
            .map(|p| (p.received, p.delivered))
            .collect();
        assert_eq!(rates, [(3.0, 2.0), (3.0, 2.0)]);
        for hour in 1..10 {
            for step in 0..120 {
                let now = Duration::from_secs(hour * 3_600 + step * 30);
                history.record(now, Timestamp::default(), (0, 0), &status);
            }
        }
        assert_eq!(history.points().count(), KEPT);
    }
}
