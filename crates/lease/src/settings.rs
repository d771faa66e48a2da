//! The times of a lease: how long it is held, and how often it is renewed.

use std::time::Duration;

/// The times of a lease. Two renewals and the grace fit into it.
///
/// ```text
///   sent                                        until              fence  lease_ttl
///   ├──── renew_interval ──┼── renew_interval ──┼─ step_down_grace ─┼───────┤
///   │                      │ renewed            │ closes in order   │       │ another may
///   │                      │ a second attempt,  │                   │ nothing leaves
///   │                      │ at least           │                   │
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaseSettings {
    lease_ttl: Duration,
    renew_interval: Duration,
    step_down_grace: Duration,
}

impl LeaseSettings {
    /// The minimum of all three times.
    pub(crate) const SHORTEST: Duration = Duration::from_millis(100);
    /// The times that follow from `lease_ttl`, which is at least 500 ms: for 15 s, a renewal every 4 s
    /// and a grace of 3 s.
    pub fn of_ttl(lease_ttl: Duration) -> Self {
        let lease_ttl = lease_ttl.max(Self::SHORTEST * 5);
        Self {
            lease_ttl,
            renew_interval: lease_ttl / 5 * 4 / 3,
            step_down_grace: lease_ttl / 5,
        }
    }

    /// Other proportions. `None` if the times do not fit, or if the grace is less than 1 % of
    /// `lease_ttl`: clocks run at slightly different speeds.
    pub fn new(
        lease_ttl: Duration,
        renew_interval: Duration,
        step_down_grace: Duration,
    ) -> Option<Self> {
        let fits = renew_interval
            .checked_mul(2)?
            .checked_add(step_down_grace)?
            <= lease_ttl
            && renew_interval.min(step_down_grace) >= Self::SHORTEST
            && step_down_grace >= lease_ttl / 100;
        fits.then_some(Self {
            lease_ttl,
            renew_interval,
            step_down_grace,
        })
    }

    /// How long no other replica can get the lease after the last renewal.
    pub const fn lease_ttl(self) -> Duration {
        self.lease_ttl
    }

    /// How often the holder renews the lease.
    pub const fn renew_interval(self) -> Duration {
        self.renew_interval
    }

    /// Whether the holder should have renewed its lease more than a second ago. It has probably ended.
    pub fn is_overdue(&self, holder: &crate::store::CurrentHolder) -> bool {
        holder.remaining + self.renew_interval() + Duration::from_secs(1) < self.lease_ttl()
    }

    /// How long before the end of the lease the sessions begin to close.
    pub const fn step_down_grace(self) -> Duration {
        self.step_down_grace
    }

    /// When a holder has to begin to close its sessions, if it sent its latest renewal at `sent`.
    pub(crate) fn until(self, sent: Duration) -> Duration {
        sent + self.lease_ttl.saturating_sub(self.step_down_grace)
    }

    /// From when on the holder may not write anything.
    ///
    /// This is a quarter of the grace before the end of the lease. The reserve covers two things.
    /// First, the clocks of holder and store run at different speeds: the grace is at least a
    /// hundredth of the lease, so the reserve is at least 1 in 400, and clocks are accurate to 1 in
    /// 5,000. Second, some bytes may have passed the check of the fence but not the socket yet.
    pub(crate) fn fence(self, sent: Duration) -> Duration {
        sent + self.lease_ttl.saturating_sub(self.step_down_grace / 4)
    }

    /// How often a standby polls the lease. A look costs little, and a takeover has to wait for
    /// the next look.
    pub(crate) fn poll_interval(self) -> Duration {
        (self.renew_interval / 2).min(Duration::from_secs(1))
    }

    /// How soon a holder retries after a failed renewal.
    pub(crate) fn retry_interval(self) -> Duration {
        (self.renew_interval / 4).min(Duration::from_secs(1))
    }

    /// How long an attempt to acquire the lease may take: half of the time for which the lease
    /// could be used.
    pub(crate) fn acquire_timeout(self) -> Duration {
        self.lease_ttl.saturating_sub(self.step_down_grace) / 2
    }

    /// How long a renewal may take if `left` is the time until the sessions have to close. The
    /// result leaves time for a second attempt, and is never longer than `left`.
    pub(crate) fn renew_timeout(self, left: Duration) -> Duration {
        (left / 2)
            .max(Self::SHORTEST)
            .min(self.renew_interval)
            .min(left)
    }
}

impl Default for LeaseSettings {
    fn default() -> Self {
        Self::of_ttl(Duration::from_secs(15))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn new(ttl: u64, renew: u64, grace: u64) -> Option<LeaseSettings> {
        let [ttl, renew, grace] = [ttl, renew, grace].map(Duration::from_millis);
        LeaseSettings::new(ttl, renew, grace)
    }

    #[test]
    fn renewing_never_outlasts_the_lease() {
        assert!(new(15_000, 6_000, 3_000).is_some());
        assert_eq!(new(15_000, 6_001, 3_000), None);
        assert_eq!(new(30_000, 1_000, 299), None);
    }

    #[test]
    fn the_times_that_follow_from_any_ttl_fit() {
        assert_eq!(Some(LeaseSettings::default()), new(15_000, 4_000, 3_000));
        for ttl in [0, 500, 501, 1_000, 600_000] {
            let set = LeaseSettings::of_ttl(Duration::from_millis(ttl));
            let again = LeaseSettings::new(set.lease_ttl, set.renew_interval, set.step_down_grace);
            assert_eq!(again, Some(set));
        }
    }

    #[test]
    fn a_renewal_never_waits_beyond_what_is_left() {
        let settings = LeaseSettings::default();
        for left in [0, 1, 50, 150, 1_000, 5_000, 60_000].map(Duration::from_millis) {
            let timeout = settings.renew_timeout(left);
            assert!(
                timeout <= left && timeout <= settings.renew_interval,
                "{left:?}"
            );
        }
    }
}
