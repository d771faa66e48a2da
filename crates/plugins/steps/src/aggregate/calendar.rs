//! Where windows begin and end.

use std::time::Duration;

use bridge_core::quantity::parse_duration;
use bridge_core::{EventTime, InvalidStep};
use jiff::civil::{Date, DateTime, date};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span, Timestamp};

use crate::time_reader::zone_named;

const HOUR: Duration = Duration::from_secs(60 * 60);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// Local windows count from this Monday, so that those of `7d` are weeks.
const FIRST_DAY: Date = date(1969, 12, 29);

/// Divides the time into windows without gaps.
#[derive(Debug)]
pub(super) enum Calendar {
    /// Equal windows, which count from 1970 in UTC.
    Fixed(Duration),
    /// Equal windows of at most an hour, which count from each local midnight. A day on which the clocks are set
    /// back has more of them.
    PartsOfAnHour(Duration, TimeZone),
    /// Windows that begin at the same times on the local clock, so some are shorter or longer.
    LocalHours(Duration, TimeZone),
    /// This many months, which count from each January.
    Months(i8, TimeZone),
}

impl Calendar {
    pub(super) fn new(every: &str, zone: Option<&str>) -> Result<Self, InvalidStep> {
        let zone = zone.map(zone_named).transpose()?;
        let invalid = |message, remedy| InvalidStep::new(message, remedy).in_field("every");
        if let Some(months) = every.strip_suffix("mo") {
            let months = months
                .trim()
                .parse()
                .ok()
                .filter(|it| *it > 0 && 12 % it == 0);
            let months = months.ok_or_else(|| {
                invalid(
                    "these months do not divide a year",
                    "write 1mo, 2mo, 3mo, 4mo, 6mo or 12mo",
                )
            })?;
            return Ok(Self::Months(months, zone.unwrap_or(TimeZone::UTC)));
        }
        let length = parse_duration(every).ok();
        let length = length.filter(|it| (Duration::from_secs(1)..=365 * DAY).contains(it));
        let length = length.ok_or_else(|| {
            let remedy = "write a time from 1s to 365d, such as 15m, or months, such as 1mo";
            invalid("this is not the length of a window", remedy)
        })?;
        let divides =
            |part: Duration, whole: Duration| whole.as_nanos().is_multiple_of(part.as_nanos());
        match zone {
            None => Ok(Self::Fixed(length)),
            Some(zone) if divides(length, HOUR) => Ok(Self::PartsOfAnHour(length, zone)),
            Some(zone)
                if divides(DAY, length) || (divides(HOUR, length) && divides(length, DAY)) =>
            {
                Ok(Self::LocalHours(length, zone))
            }
            Some(_) => Err(invalid(
                "these windows do not fit the days of a `zone`",
                "write a part of an hour such as 15m, hours that divide a day such as 8h, or whole days",
            )),
        }
    }

    /// The length of most windows.
    pub(super) fn usual_length(&self) -> Duration {
        match self {
            Self::Fixed(length) | Self::PartsOfAnHour(length, _) | Self::LocalHours(length, _) => {
                *length
            }
            Self::Months(months, _) => 30 * DAY * months.unsigned_abs().into(),
        }
    }

    /// The start and the end of the window with `time`. The end is the start of the next one.
    pub(super) fn window_of(&self, time: EventTime) -> Option<(EventTime, EventTime)> {
        let instant = Timestamp::from_nanosecond(time.as_nanos().into()).ok()?;
        let at = |local: DateTime, zone: &TimeZone| {
            let nanos = zone.to_timestamp(local).ok()?.as_nanosecond();
            Some(EventTime::from_nanos(nanos.max(0).try_into().ok()?))
        };
        let counted_from = |origin: EventTime, length: Duration| {
            let into = time.since(origin).as_nanos() % length.as_nanos();
            let start = time.before(Duration::from_nanos(into.try_into().ok()?));
            Some((start, start.after(length)))
        };
        match self {
            Self::Fixed(length) => counted_from(EventTime::default(), *length),
            Self::PartsOfAnHour(length, zone) => {
                let day = zone.to_datetime(instant).date();
                let (start, end) = counted_from(at(day.into(), zone)?, *length)?;
                Some((start, end.min(at(day.tomorrow().ok()?.into(), zone)?)))
            }
            Self::LocalHours(length, zone) => {
                let (origin, length) = (DateTime::from(FIRST_DAY), length.as_secs().cast_signed());
                let passed = zone.to_datetime(instant).duration_since(origin).as_secs();
                let nth = |n: i64| {
                    at(
                        origin
                            .checked_add(SignedDuration::from_secs(n * length))
                            .ok()?,
                        zone,
                    )
                };
                // When the clocks are changed, they may show a time of the window before or after.
                let number = passed / length;
                let number =
                    number + i64::from(nth(number + 1)? <= time) - i64::from(nth(number)? > time);
                Some((nth(number)?, nth(number + 1)?))
            }
            Self::Months(months, zone) => {
                let day = zone.to_datetime(instant).date();
                let first =
                    Date::new(day.year(), (day.month() - 1) / months * months + 1, 1).ok()?;
                let next = first.checked_add(Span::new().months(*months)).ok()?;
                Some((at(first.into(), zone)?, at(next.into(), zone)?))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_weeks_and_months_begin_at_the_local_midnight() {
        for (every, time, start, end) in [
            (
                "1d",
                "2026-10-25T12:00",
                "2026-10-24T22:00",
                "2026-10-25T23:00",
            ),
            (
                "1d",
                "2026-03-29T12:00",
                "2026-03-28T23:00",
                "2026-03-29T22:00",
            ),
            (
                "7d",
                "2026-07-15T12:00",
                "2026-07-12T22:00",
                "2026-07-19T22:00",
            ),
            (
                "8h",
                "2026-10-25T06:30",
                "2026-10-24T22:00",
                "2026-10-25T07:00",
            ),
            (
                "15m",
                "2026-10-25T01:20",
                "2026-10-25T01:15",
                "2026-10-25T01:30",
            ),
            (
                "1mo",
                "2026-09-30T22:00",
                "2026-09-30T22:00",
                "2026-10-31T23:00",
            ),
            (
                "3mo",
                "2026-12-31T22:59",
                "2026-09-30T22:00",
                "2026-12-31T23:00",
            ),
        ] {
            let [time, start, end] = [time, start, end].map(|it| format!("{it}Z").parse().unwrap());
            let calendar = Calendar::new(every, Some("Europe/Berlin")).unwrap();
            assert_eq!(calendar.window_of(time), Some((start, end)), "{every}");
        }
    }

    #[test]
    fn the_windows_of_a_year_have_no_gap_and_no_overlap_in_any_zone() {
        let zones = [
            "Europe/Berlin",
            "America/Santiago",
            "Australia/Lord_Howe",
            "Antarctica/Troll",
        ];
        for (zone, every) in zones
            .iter()
            .flat_map(|zone| ["1h", "2h", "3h", "1d", "1mo"].map(|it| (zone, it)))
        {
            let calendar = Calendar::new(every, Some(zone)).unwrap();
            let first: EventTime = "2026-01-01T00:00Z".parse().unwrap();
            let mut window = calendar.window_of(first).unwrap();
            for step in 0..365 * 48 {
                let time = first.after(HOUR / 2 * step);
                let own = calendar.window_of(time).unwrap();
                let follows = own == window || own.0 == window.1;
                assert!(
                    follows && (own.0..own.1).contains(&time),
                    "{zone} {every} {time}: {own:?}"
                );
                window = own;
            }
        }
    }
}
