//! The step `time`, which says when a reading was taken. It is the only place that decides whether the clock
//! of a device is right.

use std::time::Duration;

use bridge_config::types::{Expression, duration, short_for};
use bridge_core::{
    DeviceFault, Durability, DurableState, EventTime, InvalidStep, Step, StepError, StepInput,
    StepOutput, StepState, Timestamp,
};
use bytes::Bytes;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::guard;
use crate::key::StateKey;
use crate::time_reader::{StatedTime, TimeReader, TimeUnit};

/// A reading is fresh if it arrives within a minute of its own time.
const FRESH_NANOS: i128 = 60_000_000_000;
/// How much the interval of a device may vary.
const JITTER_NANOS: i128 = 5_000_000_000;
/// How long the times from the repeated hour stay on disk. A backlog or an outage does not count.
const KEEP_HISTORY: Duration = Duration::from_hours(24);

/// Names the reading's own time, which later steps and `{time}` use in place of the time of arrival.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[schemars(transform = short_for("from"))]
pub struct TimeSettings {
    /// A jq expression for the time, such as `.ts`: a number since 1970, or a text as in RFC 3339 or RFC 2822.
    pub from: Expression,
    /// The time zone of a text that has no offset, such as `Europe/Berlin`, `UTC` or `+01:00`; without it, such a text is a failure.
    pub zone: Option<String>,
    /// The unit of a number; by default, the one that gives a time between 1973 and 5138.
    pub unit: Option<TimeUnit>,
    /// The format of any other text, as for `strptime`: `%d.%m.%Y %H:%M:%S`.
    pub format: Option<String>,
    /// A time is wrong if it is more than this before the arrival of its reading, or more than ten minutes after it.
    #[schemars(transform = duration("1s", "36500d"), extend("default" = "365d"))]
    pub max_age: Duration,
    /// What happens to a reading with a wrong time. The condition `wrong_clock` names its device. By default, the
    /// reading goes on with the time of its arrival, but becomes a dead letter at `aggregate`.
    pub on_wrong_clock: Option<WrongClockPolicy>,
    /// A jq expression for the device that has the clock, such as `.device`. The default is the topic.
    pub key: Option<Expression>,
}

/// What happens to a reading whose time cannot be right.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WrongClockPolicy {
    /// It gets the time of its arrival, also in a time window.
    UseArrival,
    /// It becomes a dead letter.
    DeadLetter,
}

/// The step `time`.
#[derive(Debug)]
pub struct OwnTime {
    reader: TimeReader,
    max_age: Duration,
    on_wrong_clock: Option<WrongClockPolicy>,
    key: StateKey,
    from: Expression,
}

impl OwnTime {
    /// # Errors
    /// An expression does not compile, or the zone or the format is not valid.
    pub fn new(settings: TimeSettings) -> Result<Self, InvalidStep> {
        Ok(Self {
            reader: TimeReader::new(
                ("time", &settings.from),
                settings.zone.as_deref(),
                settings.unit,
                settings.format,
            )?,
            max_age: settings.max_age,
            on_wrong_clock: settings.on_wrong_clock,
            key: StateKey::new("key", settings.key)?,
            from: settings.from,
        })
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
        _ if is_fresh(later, arrival) => true,
        // The device reports less often than the hour is long.
        Some([last, before, _]) if last - before > shift => {
            let expected = last + (last - before);
            later.abs_diff(expected) < earlier.abs_diff(expected)
        }
        // It is the first reading of the device in the repeated hour.
        _ => false,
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
        let time = match guard::run(input, || self.reader.stated(input))? {
            StatedTime::Absolute(nanos) => checked(nanos),
            StatedTime::Local { earlier, later } => {
                let key = self.key.of(input)?;
                let is_repeated = earlier != later;
                let known = state.recall(&key).map(|it| it.value);
                let known = known.or_else(|| state.durable().ok()?.load(&key));
                let history = known.and_then(|known| {
                    let times: [[u8; 8]; 3] = known.as_chunks().0.try_into().ok()?;
                    Some(times.map(u64::from_le_bytes))
                });
                let wide = history.map(|times| times.map(i128::from));
                let limits = [arrival, *plausible.end()].map(|it| it.as_nanos().into());
                let time = checked(choose([earlier, later], limits, wide));
                if let Some(nanos) = time.map(EventTime::as_nanos) {
                    let before = history.map_or(nanos, |[last, ..]| last);
                    let times = [nanos, before, arrival.as_nanos()];
                    let times = Bytes::from(times.map(u64::to_le_bytes).concat());
                    state.remember(&key, times.clone());
                    if is_repeated && let Ok(durable) = state.durable() {
                        // The state logs that it has no room. The copy in memory is still right until a restart.
                        let _ = durable.save(&key, times, Some(KEEP_HISTORY));
                    }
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
            None => {
                let mut payload = input.payload.clone();
                payload.has_wrong_time = true;
                Ok(StepOutput::Replace(vec![payload]))
            }
            Some(WrongClockPolicy::UseArrival) => Ok(StepOutput::Pass),
            Some(WrongClockPolicy::DeadLetter) => Err(StepError::new(format_args!(
                "the clock of the device is wrong: its time is not between {} (`max_age`) and {}",
                plausible.start(),
                plausible.end()
            ))),
        }
    }

    fn durability(&self) -> Durability {
        if self.reader.has_repeated_hours() {
            Durability::Optional
        } else {
            Durability::Volatile
        }
    }

    fn state_name(&self) -> &str {
        &self.from.0
    }

    fn on_timer(
        &self,
        key: &[u8],
        _: Timestamp,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        state.delete(key);
        Ok(())
    }
}
