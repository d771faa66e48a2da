//! The time at which a reading was taken.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::Timestamp;

const MILLISECOND: u64 = 1_000_000;

/// A reading's own time: nanoseconds since 1970-01-01T00:00:00Z, up to the year 2554.
///
/// A [`Timestamp`] comes from the clock of the bridge, and this comes from the clock of a device.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct EventTime(u64);

/// A text is not a time that an [`EventTime`] can hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("this is not a time of RFC 3339 between 1970 and 2554")]
pub struct InvalidEventTime;

impl EventTime {
    /// A time that is further ahead of the present comes from a wrong clock.
    pub const MAX_AHEAD: Duration = Duration::from_secs(10 * 60);

    /// The time `nanos` nanoseconds after the epoch.
    pub const fn from_nanos(nanos: u64) -> Self {
        Self(nanos)
    }

    /// Nanoseconds since the epoch.
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// The millisecond that has this time, and the nanoseconds within it.
    pub const fn to_parts(self) -> (Timestamp, u32) {
        let within = (self.0 % MILLISECOND) as u32;
        (Timestamp::from_millis(self.0 / MILLISECOND), within)
    }

    /// The opposite of [`Self::to_parts`].
    pub fn from_parts(millisecond: Timestamp, nanos: u32) -> Self {
        Self::from(millisecond).after(Duration::from_nanos(nanos.into()))
    }

    /// The time from `earlier` to this one; zero if that is later.
    pub const fn since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }

    /// This time plus `duration`, or the last possible time.
    #[must_use]
    pub fn after(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(nanos_of(duration)))
    }

    /// This time minus `duration`, or the epoch.
    #[must_use]
    pub fn before(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(nanos_of(duration)))
    }
}

fn nanos_of(duration: Duration) -> u64 {
    duration.as_nanos().try_into().unwrap_or(u64::MAX)
}

/// The nanoseconds in a decimal `number` of units, such as `1700000000.25` or `1.7E9`. One unit has
/// 10^`digits` nanoseconds. Smaller fractions are cut off.
///
/// A float would lose the last digits. Returns `None` for another text, and beyond 10^30.
pub fn decimal_to_nanos(number: &str, digits: u32) -> Option<i128> {
    let (number, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let unsigned = number.strip_prefix('-').unwrap_or(number);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    let all = whole.bytes().chain(fraction.bytes());
    if whole.is_empty() || !all.clone().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let shift = isize::from(exponent.parse::<i16>().ok()?) + isize::try_from(digits).ok()?;
    let mut kept =
        (all.chain(std::iter::repeat(b'0'))).take(whole.len().saturating_add_signed(shift));
    let nanos = kept.try_fold(0, |sum: i128, digit| {
        Some(sum * 10 + i128::from(digit - b'0')).filter(|sum| *sum < 10_i128.pow(30))
    })?;
    Some(if unsigned == number { nanos } else { -nanos })
}

impl From<Timestamp> for EventTime {
    fn from(time: Timestamp) -> Self {
        Self(time.as_millis().saturating_mul(MILLISECOND))
    }
}

impl FromStr for EventTime {
    type Err = InvalidEventTime;

    fn from_str(text: &str) -> Result<Self, InvalidEventTime> {
        let time: jiff::Timestamp = text.parse().map_err(|_| InvalidEventTime)?;
        let nanos = time.as_nanosecond().try_into();
        nanos.map(Self).map_err(|_| InvalidEventTime)
    }
}

impl fmt::Display for EventTime {
    /// RFC 3339 in UTC, with 3, 6 or 9 digits behind the seconds: as few as are needed.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let instant = jiff::Timestamp::from_nanosecond(self.0.into()).map_err(|_| fmt::Error)?;
        let digits = match self.to_parts().1 {
            0 => 3,
            nanos if nanos % 1_000 == 0 => 6,
            _ => 9,
        };
        write!(f, "{instant:.digits$}")
    }
}

impl fmt::Debug for EventTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Reads a time as in RFC 2822, unless a name of its zone leaves the offset open. jiff would take `CEST` for UTC,
/// and `CST` for the time of Chicago.
pub fn parse_rfc2822(text: &str) -> Option<jiff::Timestamp> {
    let (without_comment, _) = text.split_once('(').unwrap_or((text, ""));
    let zone = without_comment
        .split_whitespace()
        .next_back()?
        .to_ascii_uppercase();
    let is_clear = zone.starts_with(['+', '-'])
        || [
            "GMT", "UT", "UTC", "Z", "EST", "EDT", "CDT", "MST", "MDT", "PST", "PDT",
        ]
        .contains(&&*zone);
    if !is_clear {
        return None;
    }
    Some(jiff::fmt::rfc2822::parse(text).ok()?.timestamp())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_with_an_unclear_name_of_a_zone_is_not_read() {
        let read = |end| parse_rfc2822(&format!("Wed, 15 Jul 2026 {end}"));
        for end in ["10:00:00 GMT", "12:00:00 +0200 (CEST)", "06:00 EDT"] {
            assert_eq!(read(end), "2026-07-15T10:00:00Z".parse().ok(), "{end}");
        }
        for end in ["12:00:00 CEST", "18:00:00 CST", "12:00:00 B"] {
            assert_eq!(read(end), None, "{end}");
        }
    }

    #[test]
    fn a_number_keeps_its_digits_in_each_spelling() {
        for (number, digits, nanos) in [
            ("1700000000.123456789", 9, Some(1_700_000_000_123_456_789)),
            ("1.7E9", 9, Some(1_700_000_000_000_000_000)),
            (
                "17000000001234567891e-1",
                0,
                Some(1_700_000_000_123_456_789),
            ),
            ("-1.5", 3, Some(-1_500)),
            ("1e-999", 9, Some(0)),
            ("1e30", 9, None),
            ("NaN", 9, None),
            ("2026-01-01", 9, None),
            ("", 9, None),
        ] {
            assert_eq!(decimal_to_nanos(number, digits), nanos, "{number}");
        }
    }

    #[test]
    fn a_time_is_shown_with_all_its_digits_and_reads_back() {
        for fraction in ["000", "120", "000250", "123456789"] {
            let text = format!("2026-07-15T10:00:00.{fraction}Z");
            let time: EventTime = text.parse().unwrap();
            assert_eq!(time.to_string(), text);
            let (millisecond, nanos) = time.to_parts();
            assert_eq!(EventTime::from_parts(millisecond, nanos), time);
        }
    }
}
