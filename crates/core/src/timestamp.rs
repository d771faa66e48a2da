//! An instant of the wall clock.

use std::fmt;
use std::time::Duration;

/// A wall-clock instant: milliseconds since 1970-01-01T00:00:00Z.
///
/// Use it for times that are stored or shown. To measure how much time has passed, use
/// [`Clock::monotonic`](crate::Clock::monotonic), which nobody can set.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct Timestamp(pub(crate) u64);

impl Timestamp {
    /// 2020-01-01. A clock that shows an earlier time has not been set.
    pub const EARLIEST_VALID: Self = Self(1_577_836_800_000);

    /// The instant `millis` milliseconds after the epoch.
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis)
    }

    /// Milliseconds since the epoch.
    pub const fn as_millis(self) -> u64 {
        self.0
    }

    /// The time from `earlier` to this instant; zero if the wall clock was set back to before
    /// `earlier`.
    pub const fn since(self, earlier: Self) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }

    /// The instant `duration` later, limited to the largest value that the type can hold.
    pub fn after(self, duration: Duration) -> Self {
        let millis = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        Self(self.0.saturating_add(millis))
    }

    /// The time that lies `duration` before this one, but not before 1970.
    #[must_use]
    pub fn before(self, duration: Duration) -> Self {
        let millis = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        Self(self.0.saturating_sub(millis))
    }
}

impl fmt::Display for Timestamp {
    /// RFC 3339 in UTC, to the millisecond.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let instant = i64::try_from(self.0)
            .ok()
            .and_then(|millis| jiff::Timestamp::from_millisecond(millis).ok());
        match instant {
            Some(instant) => write!(f, "{instant:.3}"),
            None => write!(f, "{} ms after 1970", self.0),
        }
    }
}

impl fmt::Debug for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instant_reads_as_rfc_3339() {
        let instant = Timestamp::from_millis(1_764_486_000_042);
        assert_eq!(instant.to_string(), "2025-11-30T07:00:00.042Z");
        assert!(
            Timestamp::from_millis(u64::MAX)
                .to_string()
                .contains("after 1970")
        );
    }
}
