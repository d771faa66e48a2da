//! The time zone of the user. The bridge answers in UTC, and text for people has local times.

use std::sync::LazyLock;
use std::{env, fs};

use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};

use crate::exit::UsageError;

/// The shape of a time of the bridge; `0` stands for a digit.
const SHAPE: &[u8] = b"0000-00-00T00:00:00.000Z";

/// The zone that `TZ` names, or else that of the system. A container often has none, and uses UTC.
pub(crate) fn local() -> Result<TimeZone, UsageError> {
    let of_file = |path: &str| TimeZone::tzif(path, &fs::read(path).ok()?).ok();
    let Ok(name) = env::var("TZ") else {
        return Ok(of_file("/etc/localtime").unwrap_or(TimeZone::UTC));
    };
    let name = name.trim_start_matches(':');
    let zone = match name {
        "" => Some(TimeZone::UTC),
        path if path.starts_with('/') => of_file(path),
        name => TimeZone::get(name).or_else(|_| TimeZone::posix(name)).ok(),
    };
    zone.ok_or_else(|| {
        UsageError(format!(
            "the variable TZ has the unknown zone {name}: use a name such as Europe/Berlin"
        ))
    })
}

/// A sentence or a field of the bridge, with its times in the local zone. Each time names its offset, so
/// it is also right if the zone is not known. Do not use this on payloads or topics.
pub(crate) fn local_times(text: &str) -> String {
    static ZONE: LazyLock<TimeZone> = LazyLock::new(|| local().unwrap_or(TimeZone::UTC));
    in_zone(text, &ZONE)
}

fn in_zone(text: &str, zone: &TimeZone) -> String {
    let fits = |(byte, shape): (u8, &u8)| byte == *shape || *shape == b'0' && byte.is_ascii_digit();
    let convert = |part: &str| {
        let (before, time) = part.split_at_checked(part.len().checked_sub(SHAPE.len())?)?;
        let time: Timestamp = time
            .bytes()
            .zip(SHAPE)
            .all(fits)
            .then(|| time.parse())?
            .ok()?;
        let offset = Some(zone.to_offset(time)).filter(|it| *it != Offset::UTC)?;
        Some(format!("{before}{:.3}", time.display_with_offset(offset)))
    };
    let parts = text.split_inclusive('Z');
    parts
        .map(|part| convert(part).unwrap_or_else(|| part.to_owned()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_time_gets_the_offset_of_its_own_date() {
        let text = "Zone ü: 2026-07-01T23:30:00.120Z to 2026-12-01T08:00:00.000Z.";
        assert_eq!(
            in_zone(text, &TimeZone::get("Europe/Berlin").unwrap()),
            "Zone ü: 2026-07-02T01:30:00.120+02:00 to 2026-12-01T09:00:00.000+01:00."
        );
        assert_eq!(in_zone(text, &TimeZone::UTC), text);
    }
}
