//! The values of `--since` and `--until`. Only the command knows the zone of its user, so the bridge
//! always gets UTC.

use std::str::FromStr;

use bridge_core::quantity::TimeSpec;
use bridge_core::{Clock as _, SystemClock, Timestamp};
use jiff::civil::{DateTime, Time};
use jiff::tz::{AmbiguousOffset, TimeZone};

use super::error::InvalidArgument;
use crate::exit::UsageError;
use crate::output::{self, zone};

/// A time on the command line.
#[derive(Debug, Clone, Copy)]
pub(crate) enum TimeArg {
    /// A time with its zone, or an age.
    Universal(TimeSpec),
    /// A local date, with or without a time.
    Local(DateTime),
    /// The latest moment at which the local clock has shown this time.
    OfDay(Time),
}

impl FromStr for TimeArg {
    type Err = InvalidArgument;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Ok(time) = text.parse() {
            return Ok(Self::Universal(time));
        }
        // jiff would ignore a zone behind a local time, and would read `15` as a time of day.
        let of_day = |format| Time::strptime(format, text).map(Self::OfDay);
        let is_plain = |it: char| it.is_ascii_digit() || " -:.T".contains(it);
        let is_date = text.matches('-').count() == 2 && text.chars().all(is_plain);
        let local = text.parse().ok().filter(|_| is_date).map(Self::Local);
        let of_day = of_day("%H:%M").or_else(|_| of_day("%H:%M:%S")).ok();
        of_day.or(local).ok_or(InvalidArgument::Time)
    }
}

/// The two times for the admin API. Local ones are printed with their date and their zone.
pub(crate) fn period(
    since: Option<TimeArg>,
    until: Option<TimeArg>,
) -> anyhow::Result<[Option<String>; 2]> {
    let is_local = |time: &TimeArg| !matches!(time, TimeArg::Universal(_));
    let has_local = since.iter().chain(&until).any(is_local);
    let zone = if has_local {
        zone::local()?
    } else {
        TimeZone::UTC
    };
    let times = resolve(since, until, SystemClock::new().wall(), &zone)?;
    let times = times.map(|time| time.map(|time| time.to_string()));
    if has_local {
        let named = ["since", "until"].into_iter().zip(&times);
        let named = named.filter_map(|(name, time)| Some(format!("{name} {}", time.as_ref()?)));
        let named = named.collect::<Vec<_>>().join(", ");
        output::eprint(format!("{}\n", output::local_times(&named)))?;
    }
    Ok(times)
}

/// Ends a period at `end`, unless it ends earlier. Both times have the one format of the bridge.
pub(crate) fn end_at(until: &mut Option<String>, end: String) {
    *until = until.take().into_iter().chain([end]).min();
}

fn resolve(
    since: Option<TimeArg>,
    until: Option<TimeArg>,
    now: Timestamp,
    zone: &TimeZone,
) -> Result<[Option<Timestamp>; 2], UsageError> {
    let has_date = matches!(
        since,
        Some(TimeArg::Local(_) | TimeArg::Universal(TimeSpec::At(_)))
    );
    let since = since.map(|it| it.resolve(now, None, zone)).transpose()?;
    // After a date, a time of day belongs to that date and not to today.
    let today = since.filter(|_| has_date).unwrap_or(now);
    let until = until.map(|it| match it {
        TimeArg::OfDay(_) => it.resolve(today, since, zone),
        _ => it.resolve(now, since, zone),
    });
    let until = until.transpose()?;
    if since
        .zip(until)
        .is_some_and(|(since, until)| since >= until)
    {
        return Err(UsageError(
            "--since must be earlier than --until".to_owned(),
        ));
    }
    Ok([since, until])
}

impl TimeArg {
    /// A time of day that would not be after `since` means the next day. So at 03:30, the period from 03:00
    /// until 04:00 ends in the future.
    fn resolve(
        self,
        now: Timestamp,
        since: Option<Timestamp>,
        zone: &TimeZone,
    ) -> Result<Timestamp, UsageError> {
        let wrong = |error: jiff::Error| UsageError(error.to_string());
        let clock = |time: Timestamp| {
            let millis = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
            let time = jiff::Timestamp::from_millisecond(millis).unwrap_or(jiff::Timestamp::MAX);
            zone.to_datetime(time)
        };
        let local = match self {
            Self::Universal(time) => return Ok(time.resolve(now)),
            Self::Local(local) => local,
            Self::OfDay(time) => {
                let mut local = clock(now).date().to_datetime(time);
                // In the hour that the clock repeats, a later time may have been already.
                let first = zone
                    .to_ambiguous_timestamp(local)
                    .earlier()
                    .map_err(wrong)?;
                if i128::from(first.as_millisecond()) > i128::from(now.as_millis()) {
                    local = local.yesterday().map_err(wrong)?;
                }
                if since.is_some_and(|since| local <= clock(since)) {
                    local = local.tomorrow().map_err(wrong)?;
                }
                local
            }
        };
        match zone.to_ambiguous_timestamp(local).offset() {
            AmbiguousOffset::Unambiguous { offset } => {
                let millis = offset.to_timestamp(local).map_err(wrong)?.as_millisecond();
                Ok(Timestamp::from_millis(u64::try_from(millis).unwrap_or(0)))
            }
            AmbiguousOffset::Gap { before, after } | AmbiguousOffset::Fold { before, after } => {
                Err(UsageError(format!(
                    "the clocks change around {local}, so this time is not clear: write \
                     {local}{before} or {local}{after}"
                )))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The period in UTC, or the error, for a user in Berlin.
    fn in_berlin(now: &str, since: &str, until: &str) -> String {
        let now = now
            .parse::<TimeSpec>()
            .unwrap()
            .resolve(Timestamp::default());
        let [since, until] = [since, until].map(|it| (!it.is_empty()).then(|| it.parse().unwrap()));
        match resolve(since, until, now, &TimeZone::get("Europe/Berlin").unwrap()) {
            Ok(times) => {
                let times = times
                    .iter()
                    .flatten()
                    .map(|it| it.to_string().replace(":00.000Z", ""));
                times.collect::<Vec<_>>().join(" ")
            }
            Err(error) => error.0,
        }
    }

    #[test]
    fn a_time_of_day_is_the_latest_one_and_a_period_never_ends_before_it_begins() {
        // In Berlin, it is 03:30.
        let now = "2026-11-30T02:30:00Z";
        for (since, until, expected) in [
            ("03:00", "", "2026-11-30T02:00"),
            ("3:00", "", "2026-11-30T02:00"),
            ("04:00:00", "", "2026-11-29T03:00"),
            ("", "04:00", "2026-11-29T03:00"),
            ("1h", "2h", "--since must be earlier than --until"),
            ("23:00", "01:00", "2026-11-29T22:00 2026-11-30T00:00"),
            ("03:00", "04:00", "2026-11-30T02:00 2026-11-30T03:00"),
            ("3d", "03:00", "2026-11-27T02:30 2026-11-30T02:00"),
            (
                "2026-07-01",
                "2026-07-01 03:00",
                "2026-06-30T22:00 2026-07-01T01:00",
            ),
            ("2026-07-01T03:00Z", "", "2026-07-01T03:00"),
            (
                "2026-11-20 03:00",
                "04:00",
                "2026-11-20T02:00 2026-11-20T03:00",
            ),
            (
                "2026-11-20T22:00Z",
                "01:00",
                "2026-11-20T22:00 2026-11-21T00:00",
            ),
        ] {
            assert_eq!(in_berlin(now, since, until), expected, "{since} {until}");
        }
    }

    #[test]
    fn a_time_that_the_clock_shows_twice_or_never_is_refused_with_both_meanings() {
        let twice = in_berlin("2026-10-25T08:00:00Z", "02:30", "");
        assert!(
            twice.ends_with("2026-10-25T02:30:00+02 or 2026-10-25T02:30:00+01"),
            "{twice}"
        );
        let chosen = in_berlin("2026-10-25T08:00:00Z", "2026-10-25T02:30:00+02", "");
        assert_eq!(chosen, "2026-10-25T00:30");
        let never = in_berlin("2026-03-29T08:00:00Z", "02:30", "");
        assert!(never.contains("is not clear"), "{never}");
        let in_the_second_hour = in_berlin("2026-10-25T01:10:00Z", "02:30", "");
        assert!(in_the_second_hour.contains("is not clear"));
    }

    #[test]
    fn a_zone_is_never_ignored_and_a_number_is_no_time() {
        for text in [
            "15",
            "0300",
            "20261130",
            "03:00Z",
            "03:00+05",
            "25:00",
            "2026-11-30T03:00[Asia/Tokyo]",
        ] {
            assert!(text.parse::<TimeArg>().is_err(), "{text}");
        }
    }
}
