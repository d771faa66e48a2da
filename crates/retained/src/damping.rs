//! Spaces the fetches of retained messages, so that a flapping line does not carry them again and again.

use std::time::Duration;

/// Many brokers queue this many messages for a client by default, and drop further ones.
pub const USUAL_QUEUE_LIMIT: u64 = 1_000;

/// This many fetches in a row begin at once. The pause before each further one is twice as long.
const UNDAMPED_FETCHES: u32 = 3;
/// The longest pause. After twice this time without a fetch, the count begins again.
const MAX_PAUSE: Duration = Duration::from_secs(600);

/// The recent fetches for one purpose. Times are monotonic.
#[derive(Debug, Default)]
pub struct FetchDamping {
    in_a_row: u32,
    latest: Duration,
}

impl FetchDamping {
    /// How long the next fetch has to wait.
    pub fn delay(&self, now: Duration) -> Duration {
        self.delay_within(MAX_PAUSE, now)
    }

    /// The same, if no pause may be longer than `longest`.
    pub(crate) fn delay_within(&self, longest: Duration, now: Duration) -> Duration {
        let Some(doublings) = self.in_a_row.checked_sub(UNDAMPED_FETCHES) else {
            return Duration::ZERO;
        };
        let pause = Duration::from_secs(1 << doublings.min(10)).min(MAX_PAUSE);
        (self.latest + pause.min(longest)).saturating_sub(now)
    }

    /// A fetch has ended.
    pub fn fetched(&mut self, now: Duration) {
        if now > self.latest + MAX_PAUSE * 2 {
            self.in_a_row = 0;
        }
        self.in_a_row = self.in_a_row.saturating_add(1);
        self.latest = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i44_an_hour_of_gaps_has_few_fetches_and_a_calm_time_ends_the_pauses() {
        let (mut damping, mut now) = (FetchDamping::default(), Duration::ZERO);
        let mut seconds = Vec::new();
        while now < Duration::from_hours(1) {
            now += damping.delay(now);
            damping.fetched(now);
            seconds.push(now.as_secs());
        }
        assert_eq!(seconds[..7], [0, 0, 0, 1, 3, 7, 15]);
        assert_eq!(seconds.len(), 18);
        now += 3 * MAX_PAUSE;
        damping.fetched(now);
        assert_eq!(damping.delay(now), Duration::ZERO);
    }
}
