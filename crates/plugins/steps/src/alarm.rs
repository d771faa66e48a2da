//! The step `alarm`: one message when an alarm is raised, and one when it is cleared.
//!
//! A key has two alarms that do not depend on each other, each with its own timer:
//!
//! ```text
//!  condition:  clear ──raise──► pending ──for──► raised ──clear──► clear
//!  silence:    heard ──silent_after──► silent ──any new reading──► heard
//! ```

use std::time::Duration;

use bridge_config::types::{Expression, duration};
use bridge_core::codec::{ByteReader, DecodeError, put_varint};
use bridge_core::{
    Durability, DurableState, InvalidStep, MessageId, Payload, Step, StepArrivalKind, StepError,
    StepInput, StepOutput, StepState, Timestamp,
};
use bytes::Bytes;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::jq::Program;
use crate::key::{StateKey, compile_field};
use crate::own_time::was_corrected;
use crate::{guard, json};

/// The first byte of a key of the state.
const CONDITION: u8 = b'c';
const SILENCE: u8 = b's';
/// A redelivery may be older than the reading that has raised the alarm, which then follows it. So, unless
/// its own time is later, a redelivery clears an alarm only after this time.
const REDELIVERY_DELAY: Duration = Duration::from_secs(5);
/// How long the time of an all-clear is remembered, so that older readings are recognised.
const FORGET_AFTER: Duration = Duration::from_secs(24 * 60 * 60);
/// A silent key has this value, until it is forgotten.
const SILENT: &[u8] = b"silent";
const FORGET_SILENT_AFTER: Duration = Duration::from_secs(90 * 24 * 60 * 60);
/// A result has `null` in place of a larger reading.
const MAX_READING_BYTES: usize = 16 << 10;

/// Replaces the readings of each key with one message when an alarm is raised, and one when it is cleared.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct AlarmSettings {
    /// A jq expression that is `true` for a reading that raises the alarm, such as `.temp > 80`.
    pub raise: Option<Expression>,
    /// A jq expression that is `true` for a reading that clears it, such as `.temp < 75`. By default, each
    /// reading that does not raise it.
    pub clear: Option<Expression>,
    /// `raise` has to hold for this long.
    #[serde(rename = "for")]
    #[schemars(transform = duration("1s", "365d"))]
    pub delay: Option<Duration>,
    /// Also raises an alarm if a key sends nothing for this long while the source is connected.
    #[schemars(transform = duration("1s", "365d"))]
    pub silent_after: Option<Duration>,
    /// A jq expression for what has alarms of its own, such as `.device`. The default is the topic.
    pub key: Option<Expression>,
    /// Tells its state from that of another such step in the same list.
    pub id: Option<String>,
}

/// Replaces the readings of each key with the changes of its alarms.
#[derive(Debug)]
pub struct Alarm {
    key: StateKey,
    raise: Option<Program>,
    clear: Option<Program>,
    delay: Duration,
    silent_after: Option<Duration>,
    /// Has `key` too. With another one, all known keys would fall silent.
    state_name: String,
}

/// The alarm of one key for its condition.
#[derive(Default)]
struct ConditionAlarm {
    /// The number of its changes. It is raised if this is odd.
    count: u64,
    /// The time of the last change.
    changed: Timestamp,
    /// The time of the next change, unless a reading prevents it, and the reading that has begun it.
    pending: Option<(Timestamp, Vec<u8>)>,
}

/// One alarm of one key, as a result names it.
struct AlarmKey(Vec<u8>);

impl Alarm {
    /// # Errors
    /// An expression does not compile, or nothing could raise the alarm.
    pub fn new(settings: AlarmSettings) -> Result<Self, InvalidStep> {
        if settings.raise.is_none()
            && (settings.silent_after.is_none()
                || settings.clear.is_some()
                || settings.delay.is_some())
        {
            return Err(InvalidStep::new(
                "the field `raise` is missing",
                "add it; without it, only `silent_after` and `key` are possible",
            ));
        }
        let key = settings
            .key
            .as_ref()
            .map(|key| key.0.split_whitespace().collect());
        Ok(Self {
            state_name: [settings.id, key]
                .map(Option::unwrap_or_default)
                .join("\n")
                .trim_end()
                .to_owned(),
            key: StateKey::new("key", settings.key)?,
            raise: compile_field("raise", settings.raise)?,
            clear: compile_field("clear", settings.clear)?,
            delay: settings.delay.unwrap_or_default(),
            silent_after: settings.silent_after,
        })
    }

    /// Returns the id of the change that the reading has caused.
    fn check_silence(
        &self,
        key: &AlarmKey,
        input: &StepInput<'_>,
        state: &mut dyn DurableState,
    ) -> Result<Option<MessageId>, StepError> {
        let is_silent = state.load(&key.0).is_some_and(|it| it == SILENT);
        // The broker also has a retained value of a device that is gone.
        if is_silent && input.arrival != StepArrivalKind::First {
            return Ok(None);
        }
        match self.silent_after {
            Some(timer) => state.save(&key.0, Bytes::new(), Some(timer))?,
            None => state.delete(&key.0),
        }
        Ok(is_silent.then(|| key.emit(2, input.received, &reading(input), state)))
    }

    /// Returns the id of the change that the reading has caused.
    fn check_condition(
        &self,
        key: &AlarmKey,
        raise: &Program,
        input: &StepInput<'_>,
        state: &mut dyn DurableState,
    ) -> Result<Option<MessageId>, StepError> {
        let (mut alarm, time) = (ConditionAlarm::load(key, state), input.time());
        let (raises, has_own_time) = (
            guard::run(input, || raise.holds(input))?,
            input.payload.time.is_some(),
        );
        if has_own_time && time < alarm.changed && !was_corrected(alarm.changed, input) {
            return Ok(None);
        }
        // In a backlog, this reading is here before the timer.
        if has_own_time {
            alarm.change_if_due(time, key, state);
        }
        let (wants_change, delay) = if alarm.is_raised() {
            let clears = self
                .clear
                .as_ref()
                .map(|clear| guard::run(input, || clear.holds(input)));
            let is_newer =
                input.arrival == StepArrivalKind::First || (has_own_time && time > alarm.changed);
            alarm.pending = None;
            (
                !raises && clears.transpose()?.unwrap_or(true),
                if is_newer {
                    Duration::ZERO
                } else {
                    REDELIVERY_DELAY
                },
            )
        } else {
            (raises, self.delay)
        };
        let pending = alarm
            .pending
            .take()
            .filter(|(due, _)| *due <= time.after(delay));
        alarm.pending =
            wants_change.then(|| pending.unwrap_or_else(|| (time.after(delay), reading(input))));
        let change = alarm.change_if_due(time, key, state);
        alarm.save(key, time, state).map(|()| change)
    }
}

impl Step for Alarm {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        if input.arrival == StepArrivalKind::Redriven {
            return Ok(StepOutput::Drop);
        }
        let (key, state) = (self.key.json(input)?, state.durable()?);
        let key = |cause| AlarmKey([&[cause], &key[..]].concat());
        let mut change = self.check_silence(&key(SILENCE), input, state)?;
        if let Some(raise) = &self.raise {
            change = self
                .check_condition(&key(CONDITION), raise, input, state)?
                .or(change);
        }
        Ok(change.map_or(StepOutput::Drop, StepOutput::Merge))
    }

    fn durability(&self) -> Durability {
        Durability::Results
    }

    fn state_name(&self) -> &str {
        &self.state_name
    }

    fn on_timer(
        &self,
        key: &[u8],
        now: Timestamp,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        let key = AlarmKey(key.to_vec());
        if key.0.first() == Some(&SILENCE) {
            if self.silent_after.is_some() && state.load(&key.0).is_some_and(|it| it != SILENT) {
                key.emit(1, now, b"null", state);
                return state.save(
                    &key.0,
                    Bytes::from_static(SILENT),
                    Some(FORGET_SILENT_AFTER),
                );
            }
        } else if let mut alarm @ ConditionAlarm {
            pending: Some((due, _)),
            ..
        } = ConditionAlarm::load(&key, state)
        {
            alarm.change_if_due(due, &key, state);
            return alarm.save(&key, due, state);
        }
        state.delete(&key.0);
        Ok(())
    }
}

// === impl ConditionAlarm ===

impl ConditionAlarm {
    const fn is_raised(&self) -> bool {
        self.count % 2 == 1
    }

    /// Makes the pending change if it is due at `time`, and returns its id.
    fn change_if_due(
        &mut self,
        time: Timestamp,
        key: &AlarmKey,
        state: &mut dyn DurableState,
    ) -> Option<MessageId> {
        let (due, reading) = self.pending.take_if(|(due, _)| *due <= time)?;
        (self.count, self.changed) = (self.count + 1, due);
        Some(key.emit(self.count, due, &reading, state))
    }

    fn load(key: &AlarmKey, state: &dyn DurableState) -> Self {
        let decode = |bytes: Bytes| {
            let mut from = ByteReader::new(&bytes);
            let (count, changed) = (from.varint()?, Timestamp::from_millis(from.varint()?));
            let pending = from
                .varint()
                .ok()
                .map(|due| (Timestamp::from_millis(due), from.rest().to_vec()));
            Ok::<_, DecodeError>(Self {
                count,
                changed,
                pending,
            })
        };
        state
            .load(&key.0)
            .and_then(|it| decode(it).ok())
            .unwrap_or_default()
    }

    /// `time` is that of the reading.
    fn save(
        &self,
        key: &AlarmKey,
        time: Timestamp,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        let (mut out, mut timer) = (Vec::new(), (!self.is_raised()).then_some(FORGET_AFTER));
        put_varint(&mut out, self.count);
        put_varint(&mut out, self.changed.as_millis());
        if let Some((due, reading)) = &self.pending {
            put_varint(&mut out, due.as_millis());
            out.extend(reading);
            timer = Some(due.since(time));
        } else if self.count == 0 {
            state.delete(&key.0);
            return Ok(());
        }
        state.save(&key.0, out.into(), timer)
    }
}

// === impl AlarmKey ===

impl AlarmKey {
    /// Emits the change with this number, which has happened at `time`. An odd one raises the alarm.
    fn emit(
        &self,
        change: u64,
        time: Timestamp,
        reading: &[u8],
        state: &mut dyn DurableState,
    ) -> MessageId {
        let (cause, key) = self.0.split_first().unwrap_or((&CONDITION, &[]));
        let cause = if *cause == SILENCE {
            "silence"
        } else {
            "condition"
        };
        let word = if change % 2 == 1 { "raised" } else { "cleared" };
        let (key, reading) = (
            String::from_utf8_lossy(key),
            String::from_utf8_lossy(reading),
        );
        let json = format!(
            r#"{{"key":{key},"state":"{word}","cause":"{cause}","time":"{time}","reading":{reading}}}"#
        );
        let id = state.result_id(&[&self.0[..], &change.to_le_bytes()].concat(), time);
        state.emit(id, Payload::new(json).at(time));
        id
    }
}

/// The payload as JSON, or `null`.
fn reading(input: &StepInput<'_>) -> Vec<u8> {
    let is_small = input.payload.bytes().len() <= MAX_READING_BYTES;
    let read = || {
        guard::run(input, || {
            Ok(json::to_vec(&json::payload_value(input.payload)?))
        })
        .ok()
    };
    is_small
        .then(read)
        .flatten()
        .unwrap_or_else(|| b"null".to_vec())
}
