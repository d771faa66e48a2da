//! A limit that is learnt from the answers of a destination: for a window, a batch or a bundle.

use std::time::Duration;

/// A limit that falls with a failure, and recovers with success (I36).
///
/// It remembers the value to which it was [reduced](Self::reduce). Below that value it doubles, like
/// the slow start of TCP (RFC 5681). Above it, it grows by its [`LimitGrowth`].
///
/// ```
/// use bridge_core::{AdaptiveLimit, LimitGrowth};
///
/// let mut calls = AdaptiveLimit::new(100, LimitGrowth::BY_ONE);
/// calls.reduce(10);
/// calls.restart(2);
/// let sizes = [(); 5].map(|()| {
///     calls.grow(calls.get());
///     calls.get()
/// });
/// assert_eq!(sizes, [4, 8, 10, 11, 12]);
/// ```
#[derive(Debug, Clone)]
pub struct AdaptiveLimit {
    growth: LimitGrowth,
    max: u64,
    value: u64,
    /// Below this, the limit doubles.
    threshold: u64,
    /// How long the latest reduction lasts before the limit may grow.
    cooldown: Duration,
    /// The time of the first success since the reduction, or of the latest step.
    since: Option<Duration>,
    has_grown: bool,
}

/// How an [`AdaptiveLimit`] grows beyond the value that it remembers. Only [`AdaptiveLimit::succeeded`]
/// applies the durations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LimitGrowth {
    /// Each step adds this share of the limit, in percent.
    pub percent: u64,
    /// Each step also adds this.
    pub increment: u64,
    /// The shortest time between two steps.
    pub interval: Duration,
    /// The time from the first success to the first step.
    pub min_cooldown: Duration,
    /// The maximum of that time, which doubles whenever growth ends in another reduction.
    pub max_cooldown: Duration,
}

impl LimitGrowth {
    /// Each step adds one, without any wait.
    pub const BY_ONE: Self = Self {
        percent: 0,
        increment: 1,
        interval: Duration::ZERO,
        min_cooldown: Duration::ZERO,
        max_cooldown: Duration::ZERO,
    };
}

impl AdaptiveLimit {
    /// A limit that is at its maximum.
    pub const fn new(max: u64, growth: LimitGrowth) -> Self {
        Self {
            growth,
            max,
            value: max,
            threshold: max,
            cooldown: growth.min_cooldown,
            since: None,
            has_grown: false,
        }
    }

    /// The limit; at least 1.
    pub const fn get(&self) -> u64 {
        self.value
    }

    /// The limit, if it is below its maximum.
    pub fn reduced(&self) -> Option<u64> {
        (self.value < self.max).then_some(self.value)
    }

    /// Lowers the limit after a failure that says nothing about the capacity of the destination.
    pub fn restart(&mut self, value: u64) {
        self.value = self.value.min(value.max(1));
    }

    /// Sets the limit after an overload, and remembers it.
    pub fn reduce(&mut self, value: u64) {
        if std::mem::take(&mut self.has_grown) {
            self.cooldown = self
                .cooldown
                .saturating_mul(2)
                .min(self.growth.max_cooldown);
        }
        let value = value.min(self.max).max(1);
        (self.value, self.threshold, self.since) = (value, value, None);
    }

    /// Changes how long the latest reduction holds, because there is more evidence for or against it.
    pub const fn set_cooldown(&mut self, cooldown: Duration) {
        self.cooldown = cooldown;
    }

    /// Raises the limit after a success that has `used` this much of it. Above the remembered value,
    /// the limit grows only if it was fully used.
    pub fn grow(&mut self, used: u64) {
        if self.value < self.threshold {
            self.value = used.saturating_mul(2).clamp(self.value, self.threshold);
        } else if self.value <= used && self.reduced().is_some() {
            let share = self.value.saturating_mul(self.growth.percent) / 100;
            let step = share.saturating_add(self.growth.increment);
            self.value = self.value.saturating_add(step).min(self.max);
            (self.threshold, self.has_grown) = (self.value, true);
        }
    }

    /// Takes a step after a success at the monotonic time `now`, if the [`LimitGrowth`] allows one.
    pub fn succeeded(&mut self, now: Duration) {
        let wait = if self.has_grown {
            self.growth.interval
        } else {
            self.cooldown
        };
        if self.since.get_or_insert(now).saturating_add(wait) <= now {
            self.since = Some(now);
            self.grow(self.value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_limit_that_is_not_used_does_not_grow() {
        let mut limit = AdaptiveLimit::new(100, LimitGrowth::BY_ONE);
        limit.reduce(10);
        limit.grow(9);
        assert_eq!(limit.get(), 10);
        limit.restart(4);
        limit.grow(1);
        assert_eq!(limit.get(), 4);
    }

    #[test]
    fn a_limit_stays_between_one_and_its_maximum() {
        let mut limit = AdaptiveLimit::new(3, LimitGrowth::BY_ONE);
        limit.reduce(0);
        assert_eq!(limit.reduced(), Some(1));
        (0..9).for_each(|_| limit.grow(u64::MAX));
        assert_eq!((limit.get(), limit.reduced()), (3, None));
    }

    #[test]
    fn i36_a_limit_holds_twice_as_long_each_time_that_growing_fails() {
        let growth = LimitGrowth {
            min_cooldown: 2 * SECOND,
            max_cooldown: 10 * SECOND,
            ..LimitGrowth::BY_ONE
        };
        let mut limit = AdaptiveLimit::new(100, growth);
        let holds = [(); 5].map(|()| {
            limit.reduce(10);
            (0..99).find(|seconds| {
                limit.succeeded(SECOND * *seconds);
                limit.get() > 10
            })
        });
        assert_eq!(holds, [2, 4, 8, 10, 10].map(Some));
    }
}
