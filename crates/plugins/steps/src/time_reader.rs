//! Reads a time from a payload, for the steps `time` and `deadline`.

use bridge_config::types::Expression;
use bridge_core::{InvalidStep, StepInput, decimal_to_nanos, parse_rfc2822};
use jaq_json::Val;
use jiff::civil::DateTime;
use jiff::fmt::strtime::BrokenDownTime;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::failure::Failure;
use crate::jq::{Program, type_name};
use crate::key::compile;
use crate::{guard, json};

const UNKNOWN_FORMAT: Failure =
    Failure::Time("is neither a number nor a date with a time of day; describe it with `format`");

/// The unit of a time since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TimeUnit {
    /// Seconds.
    S,
    /// Milliseconds.
    Ms,
    /// Microseconds.
    Us,
    /// Nanoseconds.
    Ns,
}

/// Finds a time in a payload, and reads its number or its text.
#[derive(Debug)]
pub(crate) struct TimeReader {
    /// The name of the step.
    step: &'static str,
    from: Program,
    zone: Option<TimeZone>,
    unit: Option<TimeUnit>,
    format: Option<String>,
}

/// What a payload says, in nanoseconds since 1970.
pub(crate) enum StatedTime {
    Absolute(i128),
    /// A local time, and its two meanings. They differ only while the clocks are changed.
    Local {
        earlier: i128,
        later: i128,
    },
}

impl TimeUnit {
    /// The unit has 10^`digits` nanoseconds.
    pub(crate) const fn digits(self) -> u32 {
        match self {
            Self::S => 9,
            Self::Ms => 6,
            Self::Us => 3,
            Self::Ns => 0,
        }
    }
}

/// The time zone with this name, for the setting `zone`.
pub(crate) fn zone_named(name: &str) -> Result<TimeZone, InvalidStep> {
    let zone = DateTimeParser::new()
        .parse_time_zone(name)
        .ok()
        .filter(|zone| !zone.is_unknown());
    zone.ok_or_else(|| {
        let remedy = "write a name such as Europe/Berlin or UTC, or an offset such as +01:00";
        InvalidStep::new("there is no such time zone", remedy).in_field("zone")
    })
}

impl TimeReader {
    pub(crate) fn new(
        (step, from): (&'static str, &Expression),
        zone: Option<&str>,
        unit: Option<TimeUnit>,
        format: Option<String>,
    ) -> Result<Self, InvalidStep> {
        if let Some(format) = &format
            && let Err(error) =
                BrokenDownTime::from(&jiff::ZonedDateTime::default()).to_string(format)
        {
            return Err(
                InvalidStep::new(error, "write it like %d.%m.%Y %H:%M:%S").in_field("format")
            );
        }
        Ok(Self {
            step,
            from: compile("from", from)?,
            zone: zone.map(zone_named).transpose()?,
            unit,
            format,
        })
    }

    /// Whether a local time can have two meanings.
    pub(crate) fn has_repeated_hours(&self) -> bool {
        self.zone
            .as_ref()
            .is_some_and(|it| it.to_fixed_offset().is_err())
    }

    pub(crate) fn stated(&self, input: &StepInput<'_>) -> Result<StatedTime, Failure> {
        let text = match self.from.output(input)? {
            Val::TStr(text) => text.to_vec(),
            number @ Val::Num(_) => json::to_vec(&number),
            other => {
                return Err(Failure::WrongType {
                    field: self.step,
                    got: type_name(&other),
                    wanted: "a number or a string",
                });
            }
        };
        guard::charge(100 + text.len());
        self.read(String::from_utf8_lossy(&text).trim())
    }

    fn read(&self, text: &str) -> Result<StatedTime, Failure> {
        let absolute = |time: jiff::Timestamp| Ok(StatedTime::Absolute(time.as_nanosecond()));
        if let Some(format) = &self.format {
            let unfit = |_| Failure::Time("does not match `format`");
            let parsed = BrokenDownTime::parse(format, text).map_err(unfit)?;
            return match parsed.to_timestamp() {
                Ok(time) => absolute(time),
                Err(_) => self.in_zone(parsed.to_datetime().map_err(unfit)?),
            };
        }
        if let Some(whole) = decimal_to_nanos(text, 0) {
            let unit = self.unit.unwrap_or(match whole {
                ..100_000_000_000 => TimeUnit::S,
                100_000_000_000..100_000_000_000_000 => TimeUnit::Ms,
                100_000_000_000_000..100_000_000_000_000_000 => TimeUnit::Us,
                _ => TimeUnit::Ns,
            });
            let nanos = decimal_to_nanos(text, unit.digits());
            return Ok(StatedTime::Absolute(nanos.unwrap_or(i128::MAX)));
        }
        match text.parse().ok().or_else(|| parse_rfc2822(text)) {
            Some(time) => absolute(time),
            None => self.in_zone(text.parse().map_err(|_| UNKNOWN_FORMAT)?),
        }
    }

    fn in_zone(&self, local: DateTime) -> Result<StatedTime, Failure> {
        let zone = self.zone.as_ref().ok_or(Failure::Time(
            "has no offset; name the `zone` of the device",
        ))?;
        let both = zone.to_ambiguous_timestamp(local);
        let [earlier, later] = [both.earlier(), both.later()]
            .map(|time| time.map_or(i128::MAX, jiff::Timestamp::as_nanosecond));
        Ok(StatedTime::Local { earlier, later })
    }
}
