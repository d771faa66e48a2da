//! The step `time`, which says when a reading was taken.

use std::time::Duration;

use bridge_config::types::{Expression, short_for};
use bridge_core::{InvalidStep, Step, StepError, StepInput, StepOutput, StepState, Timestamp};
use jaq_json::Val;
use jiff::civil::DateTime;
use jiff::fmt::strtime::BrokenDownTime;
use jiff::tz::TimeZone;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::failure::Failure;
use crate::jq::{Program, type_name};
use crate::key::compile;
use crate::{guard, json};

/// A clock that is further ahead of that of the bridge is wrong.
const MAX_AHEAD: Duration = Duration::from_secs(10 * 60);
const UNKNOWN_FORMAT: Failure =
    Failure::Time("is neither a number nor a date with a time of day; describe it with `format`");

/// Names the reading's own time, which later steps and `{time}` use in place of the time of arrival.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[schemars(transform = short_for("from"))]
pub struct TimeSettings {
    /// A jq expression for the time, such as `.ts`: a number since 1970, or a text as in RFC 3339 or RFC 2822.
    pub from: Expression,
    /// The time zone of a text that has no offset, such as `Europe/Berlin` or `UTC`; without it, such a text is a failure.
    pub zone: Option<String>,
    /// The unit of a number; by default, the one that gives a time between 1973 and 5138.
    pub unit: Option<TimeUnit>,
    /// The format of any other text, as for `strptime`: `%d.%m.%Y %H:%M:%S`.
    pub format: Option<String>,
}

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

/// The step `time`.
#[derive(Debug)]
pub struct OwnTime {
    from: Program,
    zone: Option<TimeZone>,
    unit: Option<TimeUnit>,
    format: Option<String>,
}

impl TimeUnit {
    pub(crate) const fn nanoseconds(self) -> u32 {
        match self {
            Self::S => 1_000_000_000,
            Self::Ms => 1_000_000,
            Self::Us => 1_000,
            Self::Ns => 1,
        }
    }
}

impl OwnTime {
    /// # Errors
    /// The expression does not compile, or the zone or the format is not valid.
    pub fn new(settings: TimeSettings) -> Result<Self, InvalidStep> {
        let zone = settings.zone.map(|name| {
            let invalid = InvalidStep::new(
                "there is no such time zone",
                "write a name such as Europe/Berlin, or UTC",
            );
            TimeZone::get(&name)
                .ok()
                .filter(|zone| !zone.is_unknown())
                .ok_or(invalid.in_field("zone"))
        });
        if let Some(Err(error)) = settings
            .format
            .as_ref()
            .map(|it| BrokenDownTime::from(&jiff::Zoned::default()).to_string(it))
        {
            return Err(
                InvalidStep::new(error, "write it like %d.%m.%Y %H:%M:%S").in_field("format")
            );
        }
        Ok(Self {
            from: compile("from", &settings.from)?,
            zone: zone.transpose()?,
            unit: settings.unit,
            format: settings.format,
        })
    }

    /// Milliseconds since 1970.
    fn read(&self, text: &str, received: Timestamp) -> Result<i64, Failure> {
        if let Some(format) = &self.format {
            let unfit = |_| Failure::Time("does not match `format`");
            let parsed = BrokenDownTime::parse(format, text).map_err(unfit)?;
            return match parsed.to_timestamp() {
                Ok(time) => Ok(time.as_millisecond()),
                Err(_) => self.in_zone(parsed.to_datetime().map_err(unfit)?, received),
            };
        }
        if let Ok(number) = text.parse::<f64>() {
            let units = [
                (1e11, TimeUnit::S),
                (1e14, TimeUnit::Ms),
                (1e17, TimeUnit::Us),
            ];
            let guessed = units
                .iter()
                .find(|(below, _)| number < *below)
                .map_or(TimeUnit::Ns, |it| it.1);
            // A float lacks the last digits of nanoseconds, so they must not decide the millisecond.
            let micros =
                (number * f64::from(self.unit.unwrap_or(guessed).nanoseconds()) / 1e3).round();
            #[expect(
                clippy::cast_possible_truncation,
                reason = "the caller checks the range"
            )]
            return Ok(if micros.is_nan() {
                -1
            } else {
                (micros as i64).div_euclid(1_000)
            });
        }
        let time = text
            .parse()
            .or_else(|_| jiff::fmt::rfc2822::parse(text).map(|it| it.timestamp()));
        match time {
            Ok(time) => Ok(time.as_millisecond()),
            Err(_) => self.in_zone(text.parse().map_err(|_| UNKNOWN_FORMAT)?, received),
        }
    }

    /// Of an hour that the clocks show twice, this takes the one that is nearer to the arrival.
    fn in_zone(&self, local: DateTime, received: Timestamp) -> Result<i64, Failure> {
        let zone = self.zone.as_ref().ok_or(Failure::Time(
            "has no offset; name the `zone` of the device",
        ))?;
        let both = zone.to_ambiguous_timestamp(local);
        let both = [both.earlier(), both.later()]
            .into_iter()
            .flatten()
            .map(jiff::Timestamp::as_millisecond);
        both.min_by_key(|it| it.abs_diff(received.as_millis().cast_signed()))
            .ok_or(UNKNOWN_FORMAT)
    }
}

impl Step for OwnTime {
    fn apply(&self, input: &StepInput<'_>, _: &mut dyn StepState) -> Result<StepOutput, StepError> {
        guard::run(input, || {
            let text = match self.from.output(input)? {
                Val::TStr(text) => text.to_vec(),
                number @ Val::Num(_) => json::to_vec(&number),
                other => {
                    return Err(Failure::WrongType {
                        field: "time",
                        got: type_name(&other),
                        wanted: "a number or a string",
                    });
                }
            };
            guard::charge(100 + text.len());
            let millis = self.read(String::from_utf8_lossy(&text).trim(), input.received)?;
            let millis = u64::try_from(millis)
                .ok()
                .filter(|_| jiff::Timestamp::from_millisecond(millis).is_ok());
            let time = Timestamp::from_millis(millis.ok_or(Failure::Time(
                "is before 1970 in UTC, or after 9999; the clock of the device may not be set",
            ))?);
            Ok(StepOutput::Replace(vec![input.payload.clone().at(time)]))
        })
    }
}

/// Whether the clock of a device was set back to the right time, after it had shown `before`. Then `before` must
/// not make its readings late.
pub(crate) fn was_corrected(before: Timestamp, input: &StepInput<'_>) -> bool {
    let plausible = input.received.after(MAX_AHEAD);
    before > plausible && input.time() <= plausible
}
