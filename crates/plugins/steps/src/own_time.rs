//! The step `time`, which says when a reading was taken. It is the only place that decides whether the clock
//! of a device is right.

use std::time::Duration;

use bridge_config::types::{Expression, duration, short_for};
use bridge_core::{
    DeviceFault, EventTime, InvalidStep, Step, StepError, StepInput, StepOutput, StepState,
    decimal_to_nanos,
};
use jaq_json::Val;
use jiff::civil::DateTime;
use jiff::fmt::strtime::BrokenDownTime;
use jiff::tz::TimeZone;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::failure::Failure;
use crate::jq::{Program, type_name};
use crate::key::{StateKey, compile};
use crate::{guard, json};

/// A reading is fresh if it arrives within a minute of its own time.
const FRESH_NANOS: i128 = 60_000_000_000;
/// How much the interval of a device may vary.
const JITTER_NANOS: i128 = 5_000_000_000;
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
    /// A time is wrong if it is more than this before the arrival of its reading, or more than ten minutes after it.
    #[schemars(transform = duration("1s", "36500d"), extend("default" = "365d"))]
    pub max_age: Duration,
    /// What happens to a reading with a wrong time. The condition `wrong_clock` names its device.
    #[schemars(extend("default" = "use_arrival"))]
    pub on_wrong_clock: WrongClockPolicy,
    /// A jq expression for the device that has the clock, such as `.device`. The default is the topic.
    pub key: Option<Expression>,
}

/// What happens to a reading whose time cannot be right.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WrongClockPolicy {
    /// It gets the time of its arrival.
    UseArrival,
    /// It becomes a dead letter.
    DeadLetter,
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
    max_age: Duration,
    on_wrong_clock: WrongClockPolicy,
    key: StateKey,
}

/// What a payload says, in nanoseconds since 1970.
enum StatedTime {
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
    let zone = TimeZone::get(name).ok().filter(|zone| !zone.is_unknown());
    zone.ok_or_else(|| {
        let remedy = "write a name such as Europe/Berlin, or UTC";
        InvalidStep::new("there is no such time zone", remedy).in_field("zone")
    })
}

impl OwnTime {
    /// # Errors
    /// An expression does not compile, or the zone or the format is not valid.
    pub fn new(settings: TimeSettings) -> Result<Self, InvalidStep> {
        if let Some(Err(error)) = settings
            .format
            .as_ref()
            .map(|it| BrokenDownTime::from(&jiff::ZonedDateTime::default()).to_string(it))
        {
            return Err(
                InvalidStep::new(error, "write it like %d.%m.%Y %H:%M:%S").in_field("format")
            );
        }
        Ok(Self {
            from: compile("from", &settings.from)?,
            zone: settings.zone.as_deref().map(zone_named).transpose()?,
            unit: settings.unit,
            format: settings.format,
            max_age: settings.max_age,
            on_wrong_clock: settings.on_wrong_clock,
            key: StateKey::new("key", settings.key)?,
        })
    }

    fn stated(&self, input: &StepInput<'_>) -> Result<StatedTime, Failure> {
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
        let time = text
            .parse()
            .or_else(|_| jiff::fmt::rfc2822::parse(text).map(|it| it.timestamp()));
        match time {
            Ok(time) => absolute(time),
            Err(_) => self.in_zone(text.parse().map_err(|_| UNKNOWN_FORMAT)?),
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

/// When summer time ends, a local time has two meanings. This chooses the one that keeps the times
/// of the device rising. `history` has the times of its last two readings, the latest one first,
/// and then the arrival of the latest one.
fn choose(
    [earlier, later]: [i128; 2],
    [arrival, latest_plausible]: [i128; 2],
    history: Option<[i128; 3]>,
) -> i128 {
    let (shift, is_possible) = (later - earlier, later <= latest_plausible);
    let is_fresh = |time: i128, arrival: i128| (time - arrival).abs() <= FRESH_NANOS;
    let is_later = match history {
        Some([last, _, arrived]) if is_fresh(last, arrived) && is_fresh(later, arrival) => true,
        // A device that reports once an hour sends the same local time twice.
        Some([last, before, _]) if (last - earlier).abs() <= JITTER_NANOS => {
            last - before >= shift - JITTER_NANOS
        }
        // The local time has gone back, and its later meaning matches the device's reporting
        // interval.
        Some([last, before, _])
            if earlier < last && ((later - last) - (last - before)).abs() <= FRESH_NANOS =>
        {
            true
        }
        // Readings may arrive out of order, so a time that is up to half an hour earlier than the
        // last one still follows it.
        Some([last, ..]) if earlier - last <= shift => later - last <= last - earlier,
        _ => later.abs_diff(arrival) <= earlier.abs_diff(arrival),
    };
    if is_later && is_possible {
        later
    } else {
        earlier
    }
}

impl Step for OwnTime {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let arrival = EventTime::from(input.received.time);
        let plausible = arrival.before(self.max_age)..=input.latest_plausible();
        let checked = |nanos: i128| {
            let time = u64::try_from(nanos).ok().map(EventTime::from_nanos);
            time.filter(|time| plausible.contains(time))
        };
        let time = match guard::run(input, || self.stated(input))? {
            StatedTime::Absolute(nanos) => checked(nanos),
            StatedTime::Local { earlier, later } => {
                let key = self.key.of(input)?;
                let history = state.recall(&key).and_then(|known| {
                    let times: [[u8; 8]; 3] = known.value.as_chunks().0.try_into().ok()?;
                    Some(times.map(u64::from_le_bytes))
                });
                let wide = history.map(|times| times.map(i128::from));
                let limits = [arrival, *plausible.end()].map(|it| it.as_nanos().into());
                let time = checked(choose([earlier, later], limits, wide));
                if let Some(nanos) = time.map(EventTime::as_nanos) {
                    let before = history.map_or(nanos, |[last, ..]| last);
                    let times = [nanos, before, arrival.as_nanos()];
                    state.remember(&key, times.map(u64::to_le_bytes).concat().into());
                }
                time
            }
        };
        if let Some(time) = time {
            return Ok(StepOutput::Replace(vec![input.payload.clone().at(time)]));
        }
        state.report(
            DeviceFault::WrongClock,
            &StateKey::shown(&self.key.json(input)?),
        );
        match self.on_wrong_clock {
            WrongClockPolicy::UseArrival => Ok(StepOutput::Pass),
            WrongClockPolicy::DeadLetter => Err(StepError::new(format_args!(
                "the clock of the device is wrong: its time is not between {} (`max_age`) and {}",
                plausible.start(),
                plausible.end()
            ))),
        }
    }
}
