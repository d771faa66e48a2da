//! The times of a lease: how long it is held, and how often it is renewed.

use std::time::Duration;

/// The times of a lease. They are checked against each other, so that the holder can renew the
/// lease before it runs out.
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

/// An error repeats durations up to this length, so that its arithmetic cannot overflow.
const MAX_PRINTED_DURATION: Duration = Duration::from_secs(24 * 3_600);

/// Why the times of a lease do not work.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidLeaseSettings {
    /// Shorter than what a scheduler and a disk can keep to.
    #[error(
        "{field} is {is:?}, but must be at least {:?}",
        LeaseSettings::SHORTEST
    )]
    TooShort {
        /// The name of the field.
        field: &'static str,
        /// The configured value.
        is: Duration,
    },
    /// After a crash, a takeover would take this long.
    #[error(
        "lease_ttl is {0:?}, but may be at most 10 minutes: after a crash, no replica is active \
         for this time"
    )]
    TooLong(Duration),
    /// Two renewals and the grace do not fit into `lease_ttl`.
    #[error(
        "the lease could run out before it is renewed: \
         two times renew_interval ({renew_interval:?}) and step_down_grace \
         ({step_down_grace:?}) are more than lease_ttl ({lease_ttl:?}); \
         set {}lease_ttl to at least {:?}",
        longest_interval(*lease_ttl, *step_down_grace),
        *renew_interval * 2 + *step_down_grace
    )]
    DoNotFit {
        /// The configured value.
        lease_ttl: Duration,
        /// The configured value.
        renew_interval: Duration,
        /// The configured value.
        step_down_grace: Duration,
    },
    /// The grace is so short that the clocks of holder and store may differ by more.
    #[error(
        "step_down_grace is {step_down_grace:?}, but must be at least a hundredth of lease_ttl \
         ({lease_ttl:?}), because clocks run at slightly different speeds; set it to at least {:?}",
        *lease_ttl / 100
    )]
    GraceTooSmall {
        /// The configured value.
        lease_ttl: Duration,
        /// The configured value.
        step_down_grace: Duration,
    },
}

/// The advice about `renew_interval`. Empty if the other two times leave no room for any value.
fn longest_interval(lease_ttl: Duration, step_down_grace: Duration) -> String {
    let longest = lease_ttl.saturating_sub(step_down_grace) / 2;
    if longest < LeaseSettings::SHORTEST {
        return String::new();
    }
    format!("renew_interval to at most {longest:?}, or ")
}

impl LeaseSettings {
    /// The minimum of all three times.
    pub const SHORTEST: Duration = Duration::from_millis(100);
    /// The maximum of `lease_ttl`.
    pub const LONGEST: Duration = Duration::from_secs(600);

    /// Checks the three times against each other.
    ///
    /// # Errors
    ///
    /// - [`InvalidLeaseSettings::TooShort`] if a time is below [`Self::SHORTEST`].
    /// - [`InvalidLeaseSettings::TooLong`] if `lease_ttl` is above [`Self::LONGEST`].
    /// - [`InvalidLeaseSettings::DoNotFit`] if two renewal intervals and the grace exceed
    ///   `lease_ttl`.
    /// - [`InvalidLeaseSettings::GraceTooSmall`] if the grace is less than 1 % of `lease_ttl`.
    pub fn new(
        lease_ttl: Duration,
        renew_interval: Duration,
        step_down_grace: Duration,
    ) -> Result<Self, InvalidLeaseSettings> {
        for (field, is) in [
            ("lease_ttl", lease_ttl),
            ("renew_interval", renew_interval),
            ("step_down_grace", step_down_grace),
        ] {
            if is < Self::SHORTEST {
                return Err(InvalidLeaseSettings::TooShort { field, is });
            }
        }
        if lease_ttl > Self::LONGEST {
            return Err(InvalidLeaseSettings::TooLong(lease_ttl));
        }
        let needed = renew_interval
            .saturating_mul(2)
            .saturating_add(step_down_grace);
        if needed > lease_ttl {
            return Err(InvalidLeaseSettings::DoNotFit {
                lease_ttl,
                renew_interval: renew_interval.min(MAX_PRINTED_DURATION),
                step_down_grace: step_down_grace.min(MAX_PRINTED_DURATION),
            });
        }
        if step_down_grace < lease_ttl / 100 {
            return Err(InvalidLeaseSettings::GraceTooSmall {
                lease_ttl,
                step_down_grace,
            });
        }
        Ok(Self {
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
    /// A lease of 15 s, renewed every 4 s, with a grace of 3 s.
    fn default() -> Self {
        Self {
            lease_ttl: Duration::from_secs(15),
            renew_interval: Duration::from_secs(4),
            step_down_grace: Duration::from_secs(3),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn new(ttl: u64, renew: u64, grace: u64) -> Result<LeaseSettings, InvalidLeaseSettings> {
        let [ttl, renew, grace] = [ttl, renew, grace].map(Duration::from_millis);
        LeaseSettings::new(ttl, renew, grace)
    }

    #[test]
    fn renewing_never_outlasts_the_lease() {
        assert!(new(15_000, 6_000, 3_000).is_ok());
        let error = new(15_000, 6_001, 3_000).unwrap_err().to_string();
        assert_eq!(
            error,
            "the lease could run out before it is renewed: two times renew_interval (6.001s) and \
             step_down_grace (3s) are more than lease_ttl (15s); \
             set renew_interval to at most 6s, or lease_ttl to at least 15.002s"
        );
    }

    #[test]
    fn every_wrong_time_is_named_with_what_would_be_right() {
        for (times, said) in [
            (
                (99, 100, 100),
                "lease_ttl is 99ms, but must be at least 100ms",
            ),
            ((15_000, 0, 100), "renew_interval is 0ns, but must be"),
            ((15_000, 100, 99), "step_down_grace is 99ms, but must be"),
            (
                (600_001, 100, 6_001),
                "lease_ttl is 600.001s, but may be at most 10 minutes",
            ),
            ((30_000, 1_000, 299), "set it to at least 300ms"),
            (
                (1_000, u64::MAX, 100),
                "set renew_interval to at most 450ms",
            ),
            // No valid renew_interval fits beside this grace.
            ((10_000, 1_000, 9_900), "; set lease_ttl to at least 11.9s"),
            ((1_000, 100, u64::MAX), "the lease could run out"),
        ] {
            let (ttl, renew, grace) = times;
            let error = new(ttl, renew, grace).unwrap_err().to_string();
            assert!(error.contains(said), "{error}");
        }
    }

    #[test]
    fn the_defaults_pass_their_own_check() {
        let set = LeaseSettings::default();
        let again = LeaseSettings::new(set.lease_ttl, set.renew_interval, set.step_down_grace);
        assert_eq!(again, Ok(set));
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
