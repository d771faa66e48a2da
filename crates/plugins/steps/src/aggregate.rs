//! The step `aggregate`: sums, means and the increase of counters, by key, in windows of time.
//!
//! Each key follows only its own readings. It keeps its windows for `lateness` after their end, so that a late
//! reading can correct a result. All sums are exact decimal numbers, so their order does not matter (I38).
//!
//! | to find | look at |
//! |---|---|
//! | where windows begin and end | `calendar` |
//! | the windows of one key, and when they are sent | `series` |
//! | one window, and its result | `window` |
//! | the arithmetic of one number | `field` |
//! | the outliers, the resets and the increase of a counter | `counter` |

mod calendar;
mod counter;
mod field;
mod series;
mod window;

use std::time::Duration;

use bigdecimal::{BigDecimal, Zero as _};
use bridge_config::types::{Expression, duration};
use bridge_core::codec::DecodeError;
use bridge_core::quantity::show_duration;
use bridge_core::{
    DeviceFault, Durability, DurableState, EventTime, InvalidStep, Step, StepArrivalKind,
    StepError, StepInput, StepOutput, StepState, Timestamp,
};
use bytes::Bytes;
use jaq_json::Val;
use jaq_std::ValT as _;
use schemars::JsonSchema;
use serde::Deserialize;

use self::calendar::Calendar;
use self::field::Ties;
use self::series::{Series, SeriesContext};
use crate::failure::Failure;
use crate::jq::{Program, type_name};
use crate::key::{StateKey, compile};
use crate::{guard, json};

/// The default of `lateness` is at most this.
const USUAL_LATENESS: Duration = Duration::from_secs(15 * 60);
const USUAL_FORGET_AFTER: Duration = Duration::from_hours(35 * 24);
/// `lateness` spans at most this many windows. Each reading rewrites all windows of its key.
const MAX_LATE_WINDOWS: u32 = 100;
const RESEND: &str = "to compute its window again from the archive, correct the step, reload, and run `mqtt-bridge resend ID` with the entry id of this dead letter";
/// A number has at most this many digits before its point, and as many count behind it.
const MAX_PLACES: i64 = 100;

/// Replaces the readings of each key in a window of time with one result.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct AggregateSettings {
    /// The length of a window, from `1s` to `365d`, or in months such as `1mo`; those of `15m` begin at full
    /// quarter hours.
    pub every: String,
    /// The time zone in which days, weeks and months begin, such as `Europe/Berlin`. The default is UTC.
    pub zone: Option<String>,
    /// A jq expression for a number, or for an object of numbers, such as `{temp, humidity}`; a field that is
    /// `null` is left out.
    pub value: Expression,
    /// What the numbers mean.
    #[schemars(extend("default" = "sample"))]
    pub kind: ReadingKind,
    /// A jq expression for what has windows of its own, such as `.device`. The default is the topic.
    pub key: Option<Expression>,
    /// A window closes when its key gets a reading of a later window, or after this time without a reading, while the
    /// source is connected; the default is twice `every`.
    #[schemars(transform = duration("1s", "730d"))]
    pub idle: Option<Duration>,
    /// A late reading corrects its window until two readings of its key in a row are this far past the end of that window.
    /// For a level, a reading can also be too late if it is more than this older than the newest one. The
    /// default is twice `every`, but at most `15m`.
    #[schemars(transform = duration("1s", "730d"))]
    pub lateness: Option<Duration>,
    /// What happens to a reading that is too late for its window.
    #[schemars(extend("default" = "dead_letter"))]
    pub late: LatePolicy,
    /// What happens if a reading is published twice, with the same topic, payload and own time.
    #[schemars(extend("default" = "drop"))]
    pub duplicates: DuplicatePolicy,
    /// A key is forgotten this long after its last window has closed. The default is `35d`, but a counter keeps its
    /// last count for ever.
    #[schemars(transform = duration("1s", "730d"))]
    pub forget_after: Option<Duration>,
    /// Tells its state from that of another such step in the same list.
    pub id: Option<String>,
}

/// What the numbers of readings mean.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReadingKind {
    /// Each one stands alone, like a temperature that is sent every minute, or the energy since the last reading.
    Sample,
    /// It only rises, or begins again at 0. A result also has its `increase`, its `rate` per second, `resets` and `outliers`.
    Counter,
    /// It holds until the next reading, like a power that is sent on change. The `mean` is the mean over time.
    Level,
}

/// What happens to a reading that is too late for its window.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LatePolicy {
    /// It becomes a dead letter.
    DeadLetter,
    /// It is dropped and counted.
    Drop,
}

/// What happens to a reading that is published twice. One that the source only delivers again never counts twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DuplicatePolicy {
    /// Both count: the device has taken two readings.
    Count,
    /// The second one is dropped and counted: the device, or a bridge before this one, has repeated it.
    Drop,
}

/// Replaces the readings of each key in a window of time with one result.
#[derive(Debug)]
pub struct Aggregate {
    key: StateKey,
    value: Program,
    kind: ReadingKind,
    calendar: Calendar,
    idle: Duration,
    lateness: Duration,
    late: LatePolicy,
    duplicates: DuplicatePolicy,
    forget_after: Duration,
    forgets_keys: bool,
    id: String,
}

/// The numbers of one reading. A single number has the empty name.
type Numbers = Vec<(String, BigDecimal)>;

impl Aggregate {
    /// # Errors
    /// An expression does not compile, or `every` does not fit `zone` or `lateness`.
    pub fn new(settings: AggregateSettings) -> Result<Self, InvalidStep> {
        let calendar = Calendar::new(&settings.every, settings.zone.as_deref())?;
        let every = calendar.usual_length();
        let lateness = settings.lateness.unwrap_or(USUAL_LATENESS.min(2 * every));
        if lateness > MAX_LATE_WINDOWS * every {
            let longest = show_duration(MAX_LATE_WINDOWS * every);
            let message = format!("each key would keep more than {MAX_LATE_WINDOWS} windows");
            let remedy = format!("write at most {longest}, or use longer windows");
            return Err(InvalidStep::new(message, remedy).in_field("lateness"));
        }
        Ok(Self {
            key: StateKey::new("key", settings.key)?,
            value: compile("value", &settings.value)?,
            kind: settings.kind,
            calendar,
            idle: settings.idle.unwrap_or(2 * every),
            lateness,
            late: settings.late,
            duplicates: settings.duplicates,
            forget_after: settings
                .forget_after
                .unwrap_or(USUAL_FORGET_AFTER)
                .max(lateness + every),
            forgets_keys: settings.forget_after.is_some() || settings.kind != ReadingKind::Counter,
            id: settings.id.unwrap_or_default(),
        })
    }

    fn numbers(&self, input: &StepInput<'_>) -> Result<Numbers, Failure> {
        let numbers = match self.value.output(input)? {
            Val::Obj(fields) => {
                guard::charge(fields.len() * 100);
                let fields = fields.iter().filter(|(_, value)| !json::is_no_value(value));
                let name = |name: &Val| {
                    String::from_utf8_lossy(name.as_bytes().unwrap_or_default()).into_owned()
                };
                fields
                    .map(|(it, value)| Ok((name(it), exact(value)?)))
                    .collect::<Result<_, _>>()?
            }
            value => vec![(String::new(), exact(&value)?)],
        };
        (!numbers.is_empty())
            .then_some(numbers)
            .ok_or(wrong_value("an object without a number"))
    }

    /// A time in the window of a reading. A counter has counted up to the time of its reading, so the end of a
    /// window still belongs to that window.
    fn within(&self, time: EventTime) -> EventTime {
        time.before(Duration::from_nanos(
            (self.kind == ReadingKind::Counter).into(),
        ))
    }

    fn too_late(&self, time: EventTime, series: &Series) -> Result<StepOutput, StepError> {
        if self.late == LatePolicy::Drop {
            return Ok(StepOutput::Drop);
        }
        let behind = series.watermark.after(self.lateness).since(time);
        let behind = show_duration(Duration::from_secs(behind.as_secs() + 1));
        let remedy = match self.kind {
            ReadingKind::Counter => "its increase is part of that between the readings around it",
            _ => RESEND,
        };
        Err(StepError::new(format_args!(
            "the reading is too late: it is about {behind} older than the latest ones of its key, and its window can be corrected for only {} (`lateness`); {remedy}",
            show_duration(self.lateness)
        )))
    }

    /// The timer of a key: until its windows close, or until it is forgotten.
    fn timer_of(&self, series: &Series) -> Option<Duration> {
        if series.has_unsent() {
            return Some(self.idle);
        }
        self.forgets_keys.then_some(self.forget_after)
    }

    /// The index of the window for a reading, and the time with which the reading counts there.
    fn place(
        series: &mut Series,
        input: &StepInput<'_>,
        cx: &mut SeriesContext<'_>,
    ) -> Result<(usize, EventTime), AddError> {
        let (step, is_doubted) = (cx.step, input.received.is_clock_behind());
        let estimate = input.received.estimate.filter(|_| !input.has_own_time());
        let mut time = estimate.map_or(input.time(), EventTime::from);
        // The counts of readings without a time of their own are in the order of their arrival, also if the clock of
        // the bridge was set back. If that clock was far ahead, the earlier counts give way.
        if !input.has_own_time() && series.next_count_time() > Some(input.latest_plausible()) {
            series.move_counts_before(time);
        }
        if let Some(next) = series.next_count_time().filter(|_| !input.has_own_time())
            && (is_doubted || next.since(time) <= step.forget_after)
        {
            time = time.max(next);
        }
        match series.window_at(step.within(time), cx) {
            Err(AddError::Late) => {}
            found => return Ok((found?, time)),
        }
        let is_far = series.watermark.since(time) > step.forget_after;
        if series.watermark > input.latest_plausible() && (input.has_own_time() || is_far) {
            // The clocks were ahead. Otherwise all readings would be too late until they have caught up.
            series.restart(step.within(time), cx)?;
        } else if !input.has_own_time() {
            // The clock of the bridge was set back, which must cost no reading (I42).
            time = series.latest();
        }
        Ok((series.window_at(step.within(time), cx)?, time))
    }
}

/// Why a reading is in no window.
#[derive(Debug, thiserror::Error)]
enum AddError {
    #[error("the reading is too late")]
    Late,
    #[error("the time window has too many different fields; name those that you need in `value`")]
    TooManyFields,
    #[error("the time of the reading is in no time window")]
    NoWindow,
    #[error("the state of this key cannot be read: {0}")]
    Damaged(#[from] DecodeError),
}

impl From<AddError> for StepError {
    fn from(error: AddError) -> Self {
        Self::new(error)
    }
}

const fn wrong_value(got: &'static str) -> Failure {
    Failure::WrongType {
        field: "value",
        got,
        wanted: "a number or an object of numbers",
    }
}

/// The number with the digits that the device has sent.
fn exact(value: &Val) -> Result<BigDecimal, Failure> {
    if json::is_no_value(value) {
        return Err(wrong_value(type_name(&Val::Null)));
    }
    if matches!(value, Val::TStr(_)) {
        return Err(Failure::WrongType {
            field: "value",
            got: type_name(value),
            wanted: "a number or an object of numbers; `tonumber` reads a number in a string",
        });
    }
    if !matches!(value, Val::Num(_)) {
        return Err(wrong_value(type_name(value)));
    }
    let text = json::to_vec(value);
    let number = str::from_utf8(&text)
        .ok()
        .and_then(|it| it.parse::<BigDecimal>().ok());
    let number = number.ok_or(wrong_value("a number that is too large"))?;
    let behind = number.fractional_digit_count();
    match number.digits().cast_signed().saturating_sub(behind) {
        _ if number.is_zero() => Ok(BigDecimal::default()),
        before if before > MAX_PLACES => Err(wrong_value("a number that is too large")),
        before if before < -MAX_PLACES => Ok(BigDecimal::default()),
        _ if behind > MAX_PLACES => Ok(number.with_scale(MAX_PLACES)),
        _ => Ok(number),
    }
}

impl Step for Aggregate {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let durable = state.durable()?;
        let may_be_counted = match input.arrival {
            // When the bridge subscribes, the broker sends its retained messages again. They are
            // old readings, so they are ignored.
            StepArrivalKind::Replayed => return Ok(StepOutput::Drop),
            // A redrive may affect only one binding, but several bindings may share this window.
            StepArrivalKind::Redriven => {
                return Err(StepError::new(format_args!(
                    "a redriven or injected reading cannot be added to its window; if it has come from the source: {RESEND}"
                )));
            }
            StepArrivalKind::Repeated | StepArrivalKind::Unmarked => true,
            StepArrivalKind::First => self.duplicates == DuplicatePolicy::Drop,
        };
        if may_be_counted && input.has_own_time() && durable.has_seen() {
            return Ok(StepOutput::Drop);
        }
        if input.payload.has_wrong_time {
            return Err(StepError::new(
                "the clock of the device is wrong, so the window of this reading is unknown; to count such readings at their arrival, write `on_wrong_clock: use_arrival` in the step `time`",
            ));
        }
        let key = self.key.json(input)?;
        let numbers = guard::run(input, || self.numbers(input))?;
        let cx = &mut SeriesContext {
            key: &key,
            step: self,
            state: durable,
        };
        let mut series = Series::load(cx)?;
        let (index, time) = match Self::place(&mut series, input, cx) {
            Err(AddError::Late) => return self.too_late(input.time(), &series),
            place => place?,
        };
        let ties = match self.kind {
            ReadingKind::Counter if input.has_own_time() => Ties::ByValue,
            _ => Ties::ByArrival,
        };
        let result = match series.add(index, (time, ties), numbers) {
            Err(AddError::Late) => return self.too_late(time, &series),
            result => result?,
        };
        // Limit the time to the arrival. Otherwise readings from a clock that is ahead would
        // make correct readings count as late.
        let newest = match input.received.estimate {
            Some(_) => self.within(time),
            None => self.within(time).min(input.received.time.into()),
        };
        let change = series.advance((index, time), (newest, input.has_own_time()), cx)?;
        durable.save(&key, series.encode(), self.timer_of(&series))?;
        for (count, fault) in [
            (change.outliers, DeviceFault::Outlier),
            (change.resets, DeviceFault::Reset),
        ] {
            if count > 0 {
                state.report(fault, &StateKey::shown(&key));
            }
        }
        Ok(StepOutput::Merge(result))
    }

    fn durability(&self) -> Durability {
        Durability::Results
    }

    fn revises_results(&self) -> bool {
        true
    }

    fn outputs_arrival(&self, input: &StepInput<'_>) -> bool {
        !input.has_own_time()
    }

    fn state_name(&self) -> &str {
        &self.id
    }

    fn on_timer(
        &self,
        key: &[u8],
        _: Timestamp,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        let cx = &mut SeriesContext {
            key,
            step: self,
            state,
        };
        let mut series = Series::load(cx)?;
        let is_forgotten = self.forgets_keys && !series.has_unsent();
        series.flush(is_forgotten, cx)?;
        if is_forgotten {
            state.delete(key);
            return Ok(());
        }
        state.save(key, series.encode(), self.timer_of(&series))
    }

    fn on_end(&self, key: &[u8], state: &mut dyn DurableState) -> Result<(), StepError> {
        let cx = &mut SeriesContext {
            key,
            step: self,
            state,
        };
        Ok(Series::load(cx)?.flush(true, cx)?)
    }

    fn longest_timer(&self, _: &[u8], value: &Bytes) -> Option<Duration> {
        self.timer_of(&Series::decode(value).ok()?)
    }
}
