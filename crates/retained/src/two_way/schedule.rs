//! Decides when the next comparison begins. Times are monotonic.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::FetchDamping;

/// The longest pause before a [`ComparisonReason::Difference`], for each message of the last comparison.
const PAUSE_PER_MESSAGE: Duration = Duration::from_millis(5);
/// The same for a few messages.
const SHORT_PAUSE: Duration = Duration::from_secs(2);

/// Why two brokers have to be compared. Each reason is damped by itself, so mere gaps delay no restore.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ComparisonReason {
    /// A session was missing, a CONNECT has had no answer, or the routes have changed.
    Loss,
    /// The records show a difference, or the last result is out of date.
    Difference,
    /// Topics that the last comparison had to leave out may be ready now, as after their deferred messages have left.
    Postponed,
    /// A connection was interrupted, so a message of QoS 0 may be missing.
    Gap,
    /// The same, on a route with `retained_replays: always`.
    Always,
    /// A client has written a topic after the bridge. The broker may have had them in the other order.
    Alternation,
}

/// The comparisons of one pair of brokers.
#[derive(Debug, Default)]
pub struct ComparisonSchedule {
    due: BTreeSet<ComparisonReason>,
    /// The reasons of the running comparison.
    running: BTreeSet<ComparisonReason>,
    damping: BTreeMap<ComparisonReason, FetchDamping>,
    /// How many messages the last comparison has fetched.
    messages: u32,
}

impl ComparisonSchedule {
    /// A comparison is needed.
    pub fn request(&mut self, reason: ComparisonReason) {
        self.due.insert(reason);
    }

    /// No comparison is needed for this reason any more. Returns whether one was.
    pub fn withdraw(&mut self, reason: ComparisonReason) -> bool {
        self.due.remove(&reason)
    }

    /// How long the next comparison has to wait; `None` if none is needed.
    pub fn delay(&self, now: Duration) -> Option<Duration> {
        self.due.iter().map(|it| self.delay_of(*it, now)).min()
    }

    /// Whether no comparison is due or running.
    pub fn is_idle(&self) -> bool {
        self.due.is_empty() && self.running.is_empty()
    }

    /// A comparison begins, and serves all reasons so far.
    pub fn begin(&mut self) {
        self.running = std::mem::take(&mut self.due);
    }

    /// The comparison has ended. It has fetched so many messages, unless it was interrupted.
    pub fn end(&mut self, messages: Option<u64>, now: Duration) {
        let mut reasons = std::mem::take(&mut self.running);
        if let Some(first) = reasons.iter().min_by_key(|it| self.delay_of(**it, now)) {
            // A cut often gives both reasons. If only one were damped, they would take turns.
            let cut = [ComparisonReason::Gap, ComparisonReason::Loss];
            let is_cause = |it| it == first || (cut.contains(it) && cut.contains(first));
            for reason in reasons.iter().filter(|it| is_cause(*it)) {
                self.damping.entry(*reason).or_default().fetched(now);
            }
        }
        match messages {
            Some(messages) => self.messages = messages.try_into().unwrap_or(u32::MAX),
            None => self.due.append(&mut reasons),
        }
    }

    fn delay_of(&self, reason: ComparisonReason, now: Duration) -> Duration {
        let Some(damping) = self.damping.get(&reason) else {
            return Duration::ZERO;
        };
        match reason {
            ComparisonReason::Difference => {
                damping.delay_within(SHORT_PAUSE.max(PAUSE_PER_MESSAGE * self.messages), now)
            }
            ComparisonReason::Always => damping.delay_within(SHORT_PAUSE, now),
            _ => damping.delay(now),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs twelve comparisons as early as possible, and returns the time.
    fn repeat(schedule: &mut ComparisonSchedule, reason: ComparisonReason, size: u64) -> Duration {
        let mut now = Duration::ZERO;
        for _ in 0..12 {
            schedule.request(reason);
            now += schedule.delay(now).unwrap();
            schedule.begin();
            schedule.end(Some(size), now);
        }
        assert_eq!(schedule.delay(now), None);
        now
    }

    #[test]
    fn a_flapping_line_is_damped_and_delays_no_restore() {
        let mut schedule = ComparisonSchedule::default();
        let now = repeat(&mut schedule, ComparisonReason::Gap, 10);
        schedule.request(ComparisonReason::Gap);
        assert_eq!(schedule.delay(now), Some(Duration::from_secs(512)));
        schedule.request(ComparisonReason::Loss);
        assert_eq!(schedule.delay(now), Some(Duration::ZERO));
    }

    #[test]
    fn i44_cuts_with_two_reasons_cause_no_more_comparisons_than_those_with_one() {
        let comparisons = |reasons: &[ComparisonReason]| {
            let (mut schedule, mut count) = (ComparisonSchedule::default(), 0);
            for now in (0..60).map(Duration::from_mins) {
                for reason in reasons {
                    schedule.request(*reason);
                }
                if schedule.delay(now) == Some(Duration::ZERO) {
                    schedule.begin();
                    schedule.end(Some(500), now);
                    count += 1;
                }
            }
            count
        };
        let (gap, loss) = (ComparisonReason::Gap, ComparisonReason::Loss);
        assert_eq!(comparisons(&[gap, loss]), comparisons(&[gap]));
    }

    #[test]
    fn the_pause_before_a_known_difference_follows_the_cost_of_a_fetch() {
        for (size, seconds) in [(10, 2), (10_000, 50), (200_000, 512)] {
            let mut schedule = ComparisonSchedule::default();
            let now = repeat(&mut schedule, ComparisonReason::Difference, size);
            schedule.request(ComparisonReason::Difference);
            assert_eq!(schedule.delay(now), Some(Duration::from_secs(seconds)));
        }
    }

    #[test]
    fn an_interrupted_comparison_stays_due() {
        let mut schedule = ComparisonSchedule::default();
        schedule.request(ComparisonReason::Gap);
        schedule.begin();
        schedule.end(None, Duration::ZERO);
        assert_eq!(schedule.delay(Duration::ZERO), Some(Duration::ZERO));
    }
}
