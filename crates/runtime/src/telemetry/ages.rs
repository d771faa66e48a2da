//! The age of a stored timestamp, also when somebody has set the wall clock since.
//!
//! Stored timestamps are wall-clock times, because time has to count while the bridge is down. But
//! a machine without a battery starts with an old date, which is corrected later. With the wall
//! clock alone, every message that arrived before the correction would look hours old.
//!
//! [`AgeTracker`] notices the jumps during its own life. [`AgeTracker::inherit`] tells it the
//! earlier ones.

use std::collections::VecDeque;
use std::time::Duration;

use bridge_core::{Clock, ClockJumps, Timestamp};

/// If both clocks differ by no more than this, the wall clock has not jumped: the two clocks are
/// not read at exactly the same time.
const TOLERANCE: Duration = Duration::from_secs(1);
/// How many periods are remembered.
const MAX_PERIODS: usize = 16;

/// One reading of both clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct ClockReading {
    /// The wall clock, for everything that is stored or shown.
    pub(crate) wall: Timestamp,
    /// The monotonic clock, for measuring how long something takes.
    pub(crate) monotonic: Duration,
}

impl ClockReading {
    pub(crate) fn of(clock: &dyn Clock) -> Self {
        Self {
            wall: clock.wall(),
            monotonic: clock.monotonic(),
        }
    }
}

/// A period in which nobody set the wall clock.
#[derive(Debug, Clone, Copy)]
struct ClockPeriod {
    began: ClockReading,
    ended: ClockReading,
}

/// The periods between the jumps of the wall clock, since this value was created.
#[derive(Debug)]
pub(crate) struct AgeTracker {
    periods: VecDeque<ClockPeriod>,
    /// The jumps before the latest period, as far as the clock remembers them.
    earlier: ClockJumps,
}

impl AgeTracker {
    pub(crate) fn new(now: ClockReading) -> Self {
        let (began, ended) = (now, now);
        Self {
            periods: VecDeque::from([ClockPeriod { began, ended }]),
            earlier: ClockJumps::default(),
        }
    }

    /// Sets the jumps until now, also those before a restart. Call it again after each jump: the
    /// new jump may be the right one for a timestamp of an earlier run.
    pub(crate) fn inherit(&mut self, earlier: ClockJumps) {
        self.earlier = earlier;
    }

    /// Applies the earlier jumps to `then`, unless the clock has shown this time after them.
    fn corrected(&self, then: Timestamp) -> Timestamp {
        let has_it = |s: &ClockPeriod| (s.began.wall..=s.ended.wall).contains(&then);
        if self.periods.iter().any(has_it) {
            then
        } else {
            self.earlier.correct(then)
        }
    }

    /// Stores the current readings of both clocks. Begins a new period if the wall clock has
    /// jumped since the last call, and returns whether it has.
    pub(crate) fn advance(&mut self, now: ClockReading) -> bool {
        let Some(last) = self.periods.back_mut() else {
            return false;
        };
        let passed = now.monotonic.saturating_sub(last.ended.monotonic);
        let expected = last.ended.wall.after(passed);
        if now.wall.since(expected).max(expected.since(now.wall)) <= TOLERANCE {
            last.ended = now;
            return false;
        }
        if self.periods.len() >= MAX_PERIODS {
            self.periods.pop_front();
        }
        let (began, ended) = (now, now);
        self.periods.push_back(ClockPeriod { began, ended });
        true
    }

    /// The latest reading of both clocks.
    pub(crate) fn now(&self) -> ClockReading {
        self.periods
            .back()
            .map_or_else(ClockReading::default, |last| last.ended)
    }

    /// How long ago the wall clock showed `then`. In doubt it returns the shorter time, because a
    /// message that expires too late does less harm than one that expires too early.
    pub(crate) fn age(&self, then: Timestamp) -> Duration {
        let (corrected, now) = (self.corrected(then), self.now().wall);
        let age = if corrected == then {
            self.age_in_periods(then)
        } else {
            now.since(corrected)
        };
        if corrected < Timestamp::EARLIEST_VALID && now >= Timestamp::EARLIEST_VALID {
            // The clock of that boot was never set, so the age is unknown.
            return age.min(self.run_time());
        }
        age
    }

    /// Whether a message that was received at `received` has expired. `expiry` is its expiry interval
    /// in seconds.
    pub(crate) fn has_expired(&self, received: Timestamp, expiry: Option<u32>) -> bool {
        expiry.is_some_and(|seconds| self.age(received) >= Duration::from_secs(seconds.into()))
    }

    /// The time since the first period began.
    fn run_time(&self) -> Duration {
        self.periods.front().map_or(Duration::ZERO, |first| {
            self.now().monotonic.saturating_sub(first.began.monotonic)
        })
    }

    fn age_in_periods(&self, then: Timestamp) -> Duration {
        let now = self.now().monotonic;
        let since = |at: ClockReading| now.saturating_sub(at.monotonic) + at.wall.since(then);
        let mut latest_first = self.periods.iter().rev();
        let shown_in = latest_first.find(|it| (it.began.wall..=it.ended.wall).contains(&then));
        let if_shown = shown_in.map(|period| since(period.ended));
        for (n, period) in self.periods.iter().enumerate().rev() {
            if then >= period.began.wall {
                continue;
            }
            // `then` is not in the period before either. It was stored after a jump that had not
            // been noticed yet, or by an earlier run.
            let before = n.checked_sub(1).and_then(|before| self.periods.get(before));
            if before.is_none_or(|before| then > before.ended.wall) {
                return since(period.began).min(if_shown.unwrap_or(Duration::MAX));
            }
        }
        if_shown.unwrap_or_default()
    }

    /// How long ago a refusal was stored. Only this bridge stores refusals. If `then` is ahead of
    /// every clock reading of this run, the wall clock was ahead in an earlier run, and the refusal
    /// is at least as old as this run. This does not hold for messages, which may come from another
    /// machine.
    pub(crate) fn age_of_refusal(&self, then: Timestamp) -> Duration {
        let corrected = self.corrected(then);
        let ahead = self
            .periods
            .iter()
            .all(|s| corrected.since(s.ended.wall) > TOLERANCE);
        if ahead {
            self.run_time()
        } else {
            self.age(then)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3_600);

    fn at(wall: Duration, monotonic: Duration) -> ClockReading {
        ClockReading {
            wall: Timestamp::default().after(wall),
            monotonic,
        }
    }

    #[test]
    fn a_clock_correction_does_not_change_the_age_of_a_message() {
        let second = Duration::from_secs(1);
        let mut ages = AgeTracker::new(at(100 * HOUR, second));
        let received = Timestamp::default().after(100 * HOUR + 2 * second);
        ages.advance(at(100 * HOUR + 4 * second, 5 * second));
        // The clock jumps ahead by six hours. The jump is noticed two seconds later.
        ages.advance(at(106 * HOUR + 6 * second, 7 * second));
        assert_eq!(ages.age(received), 4 * second);
        let after = Timestamp::default().after(106 * HOUR + 5 * second);
        assert_eq!(ages.age(after), second);
        // An earlier run stored this timestamp when the clock was right.
        let before = Timestamp::default().after(105 * HOUR);
        assert_eq!(ages.age(before), HOUR + 6 * second);
    }

    #[test]
    fn an_earlier_jump_corrects_only_the_timestamps_of_earlier_runs() {
        let hour = |n: u32| Timestamp::default().after(n * HOUR);
        let mut jumps = ClockJumps::default();
        jumps.record(hour(5), hour(100));
        // The machine boots with an old date again.
        let mut ages = AgeTracker::new(at(HOUR, HOUR));
        ages.inherit(jumps);
        ages.advance(at(2 * HOUR, 2 * HOUR));
        assert_eq!(ages.age(hour(1)), HOUR);
        ages.advance(at(102 * HOUR, 2 * HOUR));
        assert_eq!(ages.age(hour(1)), HOUR);
        assert_eq!(ages.age(hour(4)), 3 * HOUR);
        assert_eq!(ages.age_of_refusal(hour(4)), 3 * HOUR);
    }

    #[test]
    fn a_clock_that_is_set_back_makes_nothing_older_than_it_is() {
        let minute = Duration::from_secs(60);
        let mut ages = AgeTracker::new(at(100 * HOUR, minute));
        let received = Timestamp::default().after(100 * HOUR);
        ages.advance(at(100 * HOUR + minute, 2 * minute));
        ages.advance(at(99 * HOUR, 3 * minute));
        assert_eq!(ages.age(received), 2 * minute);
        ages.advance(at(99 * HOUR + minute, 4 * minute));
        assert_eq!(ages.age(Timestamp::default().after(99 * HOUR)), minute);
        let future = Timestamp::default().after(200 * HOUR);
        assert_eq!(ages.age(future), Duration::ZERO);
        for n in 0..40 {
            ages.advance(at((n % 2) * 500 * HOUR, 5 * minute));
        }
        assert_eq!(ages.periods.len(), MAX_PERIODS);
    }

    #[test]
    fn i08_a_clock_that_is_set_back_and_then_far_ahead_makes_nothing_older_than_it_is() {
        let second = Duration::from_secs(1);
        let mut ages = AgeTracker::new(at(100 * HOUR, second));
        ages.advance(at(98 * HOUR, 2 * second));
        ages.advance(at(102 * HOUR, 3 * second));
        assert_eq!(ages.age(Timestamp::default().after(100 * HOUR)), 2 * second);
    }

    #[test]
    fn i10_a_refusal_noted_by_a_clock_that_was_ahead_ages_from_the_start_on() {
        let minute = Duration::from_secs(60);
        let mut ages = AgeTracker::new(at(100 * HOUR, minute));
        let ahead = Timestamp::default().after(90_000 * HOUR);
        assert_eq!(ages.age_of_refusal(ahead), Duration::ZERO);
        ages.advance(at(100 * HOUR + minute, 2 * minute));
        assert_eq!(ages.age_of_refusal(ahead), minute);
        assert_eq!(ages.age(ahead), Duration::ZERO, "from another machine");
        let soon = Timestamp::default().after(100 * HOUR + minute + TOLERANCE / 2);
        assert_eq!(
            ages.age_of_refusal(soon),
            Duration::ZERO,
            "both clocks are not read at once"
        );
    }

    #[test]
    fn a_jump_after_a_restart_counts_once_and_replaces_that_of_an_earlier_boot() {
        let hour = |n: u32| Timestamp::default().after(n * HOUR);
        for (earlier, set_to) in [(100, 900), (5, 5)] {
            let mut jumps = ClockJumps::default();
            jumps.record(hour(5), hour(earlier));
            let mut ages = AgeTracker::new(at(4 * HOUR, HOUR));
            assert!(ages.advance(at(set_to * HOUR, HOUR)));
            jumps.record(hour(4), hour(set_to));
            ages.inherit(jumps);
            assert_eq!(ages.age(hour(1)), 3 * HOUR);
        }
    }

    #[test]
    fn a_timestamp_of_a_clock_that_was_never_set_ages_from_the_start_on() {
        let mut ages = AgeTracker::new(at(490_000 * HOUR, HOUR));
        assert!(!ages.advance(at(490_001 * HOUR, 2 * HOUR)));
        assert_eq!(ages.age(Timestamp::default().after(5 * HOUR)), HOUR);
        assert!(ages.age(Timestamp::EARLIEST_VALID) > 50_000 * HOUR);
    }
}
