//! Durations, sizes, rates and times as people write them: `1h30m`, `64 KiB`, `500/s`.
//!
//! The configuration file, the command line and the admin API all use this grammar.

use std::fmt::Write as _;
use std::num::NonZeroU32;
use std::str::FromStr;
use std::time::Duration;

use bytesize::ByteSize;
use jiff::SpanRelativeTo;
use jiff::fmt::friendly::SpanParser;

use crate::Timestamp;

/// Why a text is not a duration, a size or a rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum QuantityError {
    /// A number without a unit.
    #[error("the number needs a unit")]
    MissingUnit,
    /// The text does not have the right form.
    #[error("this is not a number with a known unit")]
    Malformed,
    /// The number is too large, or it is a rate of 0.
    #[error("the number is out of range")]
    OutOfRange,
}

/// A point in time, or how long ago it was: `2026-11-30T08:00:00Z` or `2h`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimeSpec {
    /// A time in RFC 3339. A time before 1970 counts as the start of 1970.
    At(Timestamp),
    /// An age.
    Ago(Duration),
}

/// The text is neither a time nor an age.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("it must be a time such as 2026-11-30T08:00:00Z, or an age such as 90s, 15m, 2h or 7d")]
pub struct InvalidTimeSpec;

impl TimeSpec {
    /// The point in time. An age is counted back from `now`.
    pub fn resolve(self, now: Timestamp) -> Timestamp {
        match self {
            Self::At(time) => time,
            Self::Ago(age) => {
                let millis = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
                Timestamp::from_millis(now.as_millis().saturating_sub(millis))
            }
        }
    }
}

impl FromStr for TimeSpec {
    type Err = InvalidTimeSpec;

    fn from_str(text: &str) -> Result<Self, InvalidTimeSpec> {
        match parse_duration(text) {
            Ok(age) => Ok(Self::Ago(age)),
            Err(QuantityError::OutOfRange) => Ok(Self::Ago(Duration::MAX)),
            Err(_) => {
                let time: jiff::Timestamp = text.parse().map_err(|_| InvalidTimeSpec)?;
                let millis = u64::try_from(time.as_millisecond()).unwrap_or(0);
                Ok(Self::At(Timestamp::from_millis(millis)))
            }
        }
    }
}

/// Parses `30s`, `1h30m` or `1.5 hours`: units from weeks down to milliseconds, each at most once.
/// A day has 24 hours.
///
/// # Errors
/// If the text has no unit, has another form, or is longer than about 20,000 years.
pub fn parse_duration(text: &str) -> Result<Duration, QuantityError> {
    let unit = unit_of(text)?;
    // jiff would read `08:00:00` as eight hours, but `--since 08:00:00` does not mean that. And it
    // would read `86,400s` as 86.4 seconds.
    if text.contains([':', ',']) {
        return Err(QuantityError::Malformed);
    }
    let parse = |text: &str| {
        let span = SpanParser::new().parse_span(text).ok()?;
        let signed = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
        Duration::try_from(signed).ok()
    };
    match parse(text) {
        Some(duration) if duration.subsec_nanos().is_multiple_of(1_000_000) => Ok(duration),
        // The errors of jiff have no kinds. If a small number works, the number was the problem.
        None if unit != text && parse(&format!("1{unit}")).is_some() => {
            Err(QuantityError::OutOfRange)
        }
        _ => Err(QuantityError::Malformed),
    }
}

/// Parses `64 KiB`, `8MiB`, `1.5 GB` or `500 B`, and returns the bytes.
///
/// # Errors
/// If the text has no unit, has another form, or does not fit into 64 bits.
pub fn parse_size(text: &str) -> Result<u64, QuantityError> {
    // The library also accepts a number such as `1.5` without a unit.
    if unit_of(text)? == text || !text.ends_with(|c: char| c.is_ascii_alphabetic()) {
        return Err(QuantityError::Malformed);
    }
    match text.parse() {
        Ok(ByteSize(u64::MAX)) => Err(QuantityError::OutOfRange),
        Ok(ByteSize(bytes)) => Ok(bytes),
        Err(_) => Err(QuantityError::Malformed),
    }
}

/// Parses `500/s`.
///
/// # Errors
/// If the text has no unit or another form, or if the number is 0 or does not fit into 32 bits.
pub fn parse_rate(text: &str) -> Result<NonZeroU32, QuantityError> {
    let unit = unit_of(text)?;
    match text.strip_suffix(unit) {
        Some(number) if unit == "/s" && !number.is_empty() => {
            number.parse().map_err(|_| QuantityError::OutOfRange)
        }
        _ => Err(QuantityError::Malformed),
    }
}

/// The text after the first digits.
fn unit_of(text: &str) -> Result<&str, QuantityError> {
    match text.trim_start_matches(|c: char| c.is_ascii_digit()) {
        "" if !text.is_empty() => Err(QuantityError::MissingUnit),
        unit => Ok(unit),
    }
}

/// Shows a duration in the shortest form that [`parse_duration`] can read.
pub fn show_duration(duration: Duration) -> String {
    let units = [
        ("d", 86_400_000),
        ("h", 3_600_000),
        ("m", 60_000),
        ("s", 1_000),
        ("ms", 1),
    ];
    let mut millis = duration.as_millis();
    let mut out = String::new();
    for (name, unit) in units {
        if millis >= unit {
            // Writing into a String cannot fail.
            let _ = write!(out, "{}{name}", millis / unit);
            millis %= unit;
        }
    }
    if out.is_empty() { "0s".to_owned() } else { out }
}

/// Shows a size exactly, in the largest unit that divides it.
pub fn show_size(bytes: u64) -> String {
    let units = [
        ("GiB", bytesize::GIB),
        ("MiB", bytesize::MIB),
        ("KiB", bytesize::KIB),
    ];
    let divides = |(_, unit): &(&str, u64)| bytes >= *unit && bytes.is_multiple_of(*unit);
    let (name, unit) = units.into_iter().find(divides).unwrap_or(("B", 1));
    format!("{} {name}", bytes / unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_units() {
        for (text, millis) in [
            ("30s", 30_000),
            ("250ms", 250),
            ("15m", 900_000),
            ("1h30m", 5_400_000),
            ("1d", 86_400_000),
            ("1d2h3m4s5ms", 93_784_005),
            ("0s", 0),
        ] {
            assert_eq!(
                parse_duration(text),
                Ok(Duration::from_millis(millis)),
                "{text}"
            );
            assert_eq!(show_duration(Duration::from_millis(millis)), text);
        }
        for (text, millis) in [
            ("1.5s", 1_500),
            ("30 s", 30_000),
            ("90m", 5_400_000),
            ("1w", 604_800_000),
        ] {
            assert_eq!(
                parse_duration(text),
                Ok(Duration::from_millis(millis)),
                "{text}"
            );
        }
        for text in [
            "", "s", "-1s", "1m1h", "1s1s", "30S", "5M", "1mo", "1y", "1us", "1h30", "08:00:00",
            "2h ago", "é", "86,400s",
        ] {
            assert_eq!(
                parse_duration(text),
                Err(QuantityError::Malformed),
                "{text}"
            );
        }
        assert_eq!(parse_duration("30"), Err(QuantityError::MissingUnit));
        assert_eq!(
            parse_duration("99999999999999999999s"),
            Err(QuantityError::OutOfRange)
        );
        assert_eq!(
            parse_duration("18446744073709551615d"),
            Err(QuantityError::OutOfRange)
        );
    }

    #[test]
    fn a_time_is_a_date_or_an_age() {
        let now = Timestamp::from_millis(1_764_486_000_000);
        for (text, millis) in [
            ("2025-11-30T07:00:00Z", 1_764_486_000_000),
            ("2025-11-30T08:00:00.5+01:00", 1_764_486_000_500),
            ("90s", 1_764_485_910_000),
            ("15m", 1_764_485_100_000),
            ("1.5h", 1_764_480_600_000),
            ("1d", 1_764_399_600_000),
            ("7d", 1_763_881_200_000),
            ("4000000000d", 0),
            ("99999999999s", 0),
            ("1969-12-31T23:59:59Z", 0),
            ("1900-01-01T00:00:00Z", 0),
        ] {
            let time = text.parse().map(|time: TimeSpec| time.resolve(now));
            assert_eq!(time, Ok(Timestamp::from_millis(millis)), "{text}");
        }
        for text in [
            "",
            "s",
            "5",
            "yesterday",
            "-5m",
            "5ä",
            "2026-11-30",
            "08:00:00",
            "4000000000x",
        ] {
            assert_eq!(text.parse::<TimeSpec>(), Err(InvalidTimeSpec), "{text}");
        }
    }

    #[test]
    fn rates_are_by_the_second() {
        assert_eq!(parse_rate("500/s"), Ok(NonZeroU32::new(500).unwrap()));
        assert_eq!(parse_rate("500"), Err(QuantityError::MissingUnit));
        assert_eq!(parse_rate("0/s"), Err(QuantityError::OutOfRange));
        for text in ["", "/s", "5/m", "5 /s", "-1/s"] {
            assert_eq!(parse_rate(text), Err(QuantityError::Malformed), "{text}");
        }
    }

    #[test]
    fn sizes_have_units() {
        for (text, bytes) in [
            ("64 KiB", 65_536),
            ("8 MiB", 8 << 20),
            ("1 GiB", 1 << 30),
            ("500 B", 500),
        ] {
            assert_eq!(parse_size(text), Ok(bytes), "{text}");
            assert_eq!(show_size(bytes), text);
        }
        assert_eq!(parse_size("64KiB"), Ok(65_536));
        assert_eq!(parse_size("10 MB"), Ok(10_000_000));
        for (text, bytes) in [
            ("1.5 MiB", 3 << 19),
            ("8 mib", 8 << 20),
            ("8  MiB", 8 << 20),
            ("8 M", 8_000_000),
            ("2 kB", 2_000),
        ] {
            assert_eq!(parse_size(text), Ok(bytes), "{text}");
        }
        for text in ["", "MiB", "8 Mbit", "1.5", "+5", "-1 B", "8 MiB "] {
            assert_eq!(parse_size(text), Err(QuantityError::Malformed), "{text}");
        }
        assert_eq!(parse_size("1048576"), Err(QuantityError::MissingUnit));
        assert_eq!(
            parse_size("18446744073709551615 KiB"),
            Err(QuantityError::OutOfRange)
        );
    }
}
