//! The step `aggregate`: mean, min, max, sum, count and last, by key, in fixed windows.
//!
//! Each key has one window, and follows only its own readings. A closed window stays for a while without
//! its sums, so that a late reading is recognised.

mod window;

use std::time::Duration;

use bridge_config::types::{Expression, duration};
use bridge_core::{
    Durability, DurableState, InvalidStep, Step, StepArrivalKind, StepError, StepInput, StepOutput,
    StepState, Timestamp,
};
use jaq_json::Val;
use jaq_std::ValT as _;
use schemars::JsonSchema;
use serde::Deserialize;

use self::window::{TimeWindow, WindowReading};
use crate::failure::Failure;
use crate::guard;
use crate::jq::{Program, type_name};
use crate::key::{StateKey, compile};
use crate::own_time::was_corrected;

/// How long a closed window is remembered.
const FORGET_AFTER: Duration = Duration::from_secs(24 * 60 * 60);

/// Replaces the readings of each key in a window of time with one result.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct AggregateSettings {
    /// The length of a window; windows count from 1970 in UTC, so those of `15m` begin at full quarter hours.
    #[schemars(transform = duration("1s", "365d"))]
    pub every: Duration,
    /// A jq expression for a number, or for an object of numbers, such as `{temp, humidity}`; a field that is
    /// `null` is left out.
    pub value: Expression,
    /// A jq expression for what has windows of its own, such as `.device`. The default is the topic.
    pub key: Option<Expression>,
    /// A window closes at the first later reading of its key, or after this time without a reading, while the
    /// source is connected; the default is twice `every`.
    #[schemars(transform = duration("1s", "730d"))]
    pub idle: Option<Duration>,
    /// What happens to a reading whose window is closed.
    #[schemars(extend("default" = "dead_letter"))]
    pub late: LatePolicy,
    /// Tells its state from that of another such step in the same list.
    pub id: Option<String>,
}

/// What happens to a reading whose window is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LatePolicy {
    /// It becomes a dead letter.
    DeadLetter,
    /// It is dropped and counted.
    Drop,
    /// It becomes a result of its own, with `"late": true`.
    Separate,
}

/// Replaces the readings of each key in a window of time with one result.
#[derive(Debug)]
pub struct Aggregate {
    key: StateKey,
    value: Program,
    every: Duration,
    idle: Duration,
    late: LatePolicy,
    id: String,
}

impl Aggregate {
    /// # Errors
    /// An expression does not compile.
    pub fn new(settings: AggregateSettings) -> Result<Self, InvalidStep> {
        Ok(Self {
            key: StateKey::new("key", settings.key)?,
            value: compile("value", &settings.value)?,
            every: settings.every,
            idle: settings.idle.unwrap_or(2 * settings.every),
            late: settings.late,
            id: settings.id.unwrap_or_default(),
        })
    }

    fn reading(&self, input: &StepInput<'_>) -> Result<WindowReading, Failure> {
        let wrong = |got| Failure::WrongType {
            field: "value",
            got,
            wanted: "a number or an object of numbers",
        };
        // A sum of such numbers stays finite.
        let number = |value: &Val| match value.as_f64() {
            Some(number) if number.abs() < 1e280 => Ok(number),
            Some(_) => Err(wrong("a number that is too large")),
            None => Err(wrong(type_name(value))),
        };
        let values = match self.value.output(input)? {
            Val::Obj(fields) => {
                guard::charge(fields.len() * 50);
                let fields = fields.iter().filter(|(_, value)| **value != Val::Null);
                let name = |name: &Val| {
                    String::from_utf8_lossy(name.as_bytes().unwrap_or_default()).into_owned()
                };
                fields
                    .map(|(it, value)| Ok((name(it), number(value)?)))
                    .collect::<Result<_, _>>()?
            }
            value => vec![(String::new(), number(&value)?)],
        };
        let reading = WindowReading {
            time: input.time(),
            values,
        };
        (!reading.values.is_empty())
            .then_some(reading)
            .ok_or(wrong("an object without a number"))
    }

    /// The id has the time of the first reading, so that a window that is opened again gets another one.
    fn open(&self, key: &[u8], input: &StepInput<'_>, state: &dyn DurableState) -> TimeWindow {
        let name = [key, &input.time().as_millis().to_le_bytes()].concat();
        TimeWindow::new(
            state.result_id(&name, input.time()),
            input.time(),
            self.every,
        )
    }
}

impl Step for Aggregate {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        // A retained value is the copy of an earlier reading.
        if input.arrival == StepArrivalKind::Replayed {
            return Ok(StepOutput::Drop);
        }
        let (key, state) = (self.key.json(input)?, state.durable()?);
        let reading = guard::run(input, || self.reading(input))?;
        let separate = |state: &dyn DurableState| {
            let mut window = self.open(&key, input, state);
            window.add(&reading);
            Ok(StepOutput::Replace(vec![window.result(&key, true)]))
        };
        let mut window = match state.load(&key).and_then(|it| TimeWindow::decode(&it).ok()) {
            _ if input.arrival == StepArrivalKind::Redriven => return separate(state),
            Some(last)
                if input.arrival == StepArrivalKind::Repeated && last.ends_with(&reading) =>
            {
                return Ok(StepOutput::Merge(last.id));
            }
            Some(last) if last.takes(reading.time) => last,
            Some(last) if reading.time < last.end && !was_corrected(last.start, input) => {
                return match (self.late, input.arrival) {
                    (LatePolicy::Drop, _) => Ok(StepOutput::Drop),
                    (LatePolicy::Separate, _) => separate(state),
                    (_, StepArrivalKind::Repeated) => Err(StepError::new(
                        "the window of this reading is closed; the source has delivered it before, so a result probably has it",
                    )),
                    _ => Err(StepError::new(
                        "the window of this reading is closed; see `late` and `idle`",
                    )),
                };
            }
            last => {
                if let Some(last) = last.filter(TimeWindow::is_open) {
                    state.emit(last.id, last.result(&key, false));
                }
                self.open(&key, input, state)
            }
        };
        window.add(&reading);
        state.save(&key, window.encode()?, Some(self.idle))?;
        Ok(StepOutput::Merge(window.id))
    }

    fn durability(&self) -> Durability {
        Durability::Results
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
        let window = state.load(key).and_then(|it| TimeWindow::decode(&it).ok());
        let Some(mut window) = window.filter(TimeWindow::is_open) else {
            state.delete(key);
            return Ok(());
        };
        state.emit(window.id, window.result(key, false));
        window.close();
        state.save(key, window.encode()?, Some(FORGET_AFTER.max(self.every)))
    }
}
