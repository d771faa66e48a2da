//! Dates and times. As in jq, a time is a number of seconds since 1970, or a *broken-down time*:
//! `[year, month from 0, day, hour, minute, second, weekday from Sunday, day of the year from 0]`.
//!
//! jaq has these functions only together with `now` and `env`, and its errors repeat the payload.

use jaq_core::ValR;
use jaq_json::Val;
use jaq_std::ValT as _;
use jiff::civil::{DateTime, Time};
use jiff::fmt::strtime::{self, BrokenDownTime};
use jiff::tz::{Offset, TimeZone};
use jiff::{Timestamp, ZonedDateTime};

use super::value::{Metered, error};
use crate::guard::charge;

/// `localtime(zone)`.
pub(super) fn break_down(seconds: Metered, zone: Metered) -> ValR<Metered> {
    Ok(to_list(
        to_timestamp(&seconds)?
            .to_zoned_datetime(time_zone(&zone)?)
            .datetime(),
    ))
}

/// `mktime(zone)`. Of an hour that the clocks show twice, this takes the first one.
pub(super) fn to_seconds(time: Metered, zone: Metered) -> ValR<Metered> {
    Ok(seconds(from_list(&time, time_zone(&zone)?)?.timestamp()))
}

/// `strflocaltime(format; zone)`.
pub(super) fn format(time: &Metered, format: &Metered, zone: &Metered) -> ValR<Metered> {
    let (format, zone) = (format.as_str()?, time_zone(zone)?);
    // A few characters of the format can ask for 255 of padding.
    charge(format.len().saturating_mul(16));
    let time = match time.0 {
        Val::Arr(_) => from_list(time, zone)?,
        _ => to_timestamp(time)?.to_zoned_datetime(zone),
    };
    let posix = strtime::Config::new().custom(strtime::PosixCustom::new());
    let text = BrokenDownTime::from(&time).to_string_with_config(&posix, format);
    text.map(Metered::from).map_err(error)
}

/// `strptime`. A text with an offset gives the time in UTC.
pub(super) fn parse(text: Metered, format: Metered) -> ValR<Metered> {
    let (text, format) = (text.as_str()?, format.as_str()?);
    charge(100 + format.len().saturating_mul(4));
    let read = || {
        let parsed = BrokenDownTime::parse(format, text)?;
        let instant = match (parsed.timestamp(), parsed.offset()) {
            (Some(instant), _) => instant,
            (None, offset) => {
                let time = if parsed.hour().is_some() {
                    parsed.to_time()?
                } else {
                    Time::midnight()
                };
                offset
                    .unwrap_or(Offset::UTC)
                    .to_timestamp(parsed.to_date()?.to_datetime(time))?
            }
        };
        Ok::<_, jiff::Error>(Offset::UTC.to_datetime(instant))
    };
    read()
        .map(to_list)
        .map_err(|_| error("the string does not match the format, or has no complete date"))
}

/// `fromdate`.
pub(super) fn from_iso_8601(text: &Metered) -> ValR<Metered> {
    charge(50);
    let time = text.as_str()?.parse().map(seconds);
    time.map_err(|_| error("the string is not a time such as 2026-01-31T12:00:00Z"))
}

fn time_zone(name: &Metered) -> ValR<TimeZone, Metered> {
    let name = name.as_str()?;
    if name == "UTC" {
        return Ok(TimeZone::UTC);
    }
    // The first use of a zone parses its rules.
    charge(3_000);
    let zone = TimeZone::get(name).ok().filter(|zone| !zone.is_unknown());
    zone.ok_or_else(|| error("there is no such time zone; write a name such as Europe/Berlin"))
}

#[expect(clippy::cast_precision_loss, reason = "a time in jq is a float")]
fn seconds(time: Timestamp) -> Metered {
    (time.as_microsecond() as f64 / 1e6).into()
}

#[expect(
    clippy::cast_possible_truncation,
    reason = "a number that is too large is refused as a time"
)]
fn to_timestamp(seconds: &Metered) -> ValR<Timestamp, Metered> {
    charge(30);
    let micros = (seconds.as_float()? * 1e6).round();
    let time = Timestamp::from_microsecond(micros as i64).ok();
    time.filter(|_| micros.is_finite())
        .ok_or_else(|| error("the number is not a time in seconds since 1970"))
}

fn to_list(time: DateTime) -> Metered {
    let fields = [
        time.year().into(),
        f64::from(time.month() - 1),
        time.day().into(),
        time.hour().into(),
        time.minute().into(),
        f64::from(time.second()) + f64::from(time.subsec_nanosecond()) / 1e9,
        time.weekday().to_sunday_zero_offset().into(),
        f64::from(time.day_of_year() - 1),
    ];
    fields.into_iter().map(Metered::from).collect()
}

/// Like jq, this leaves out the fraction of a second.
fn from_list(list: &Metered, zone: TimeZone) -> ValR<ZonedDateTime, Metered> {
    charge(50);
    let read = || {
        let Val::Arr(items) = &list.0 else {
            return None;
        };
        let whole =
            |at: usize| Metered::from(Metered(items.get(at)?.clone()).as_f64()?.trunc()).as_isize();
        let small = |at| i8::try_from(whole(at)?).ok();
        let (year, month) = (whole(0)?.try_into().ok()?, small(1)?.checked_add(1)?);
        let time = DateTime::new(year, month, small(2)?, small(3)?, small(4)?, small(5)?, 0);
        time.ok()?.to_zoned_datetime(zone).ok()
    };
    read().ok_or_else(|| error("this is not a valid time as `gmtime` and `strptime` give it"))
}
