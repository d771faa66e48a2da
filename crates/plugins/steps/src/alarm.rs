//! The step `alarm`: one message when an alarm is raised, and one when it is cleared.
//!
//! A key has two alarms that do not depend on each other, each with its own timer:
//!
//! ```text
//!  condition:  clear ──raise──► pending ──for──► raised ──clear──► clear
//!  silence:    heard ──silent_after──► silent ──any new reading──► heard
//! ```
//!
//! In doubt, the alarm is raised: a new reading that raises it always does so, whatever its time, and only the
//! newest reading of the key clears it (I38).

use std::time::Duration;

use bridge_config::types::{Expression, duration};
use bridge_core::codec::{ByteReader, DecodeError, put_varint};
use bridge_core::{
    Durability, DurableState, EventTime, InvalidStep, MessageId, Payload, RaisedAlarm, Step,
    StepArrivalKind, StepError, StepInput, StepOutput, StepState, Timestamp,
};
use bytes::Bytes;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::jq::{Program, with_certainty};
use crate::key::StateKey;
use crate::{DuplicatePolicy, guard, json};

/// The first byte of a key of the state.
const CONDITION: u8 = b'c';
const SILENCE: u8 = b's';
/// A redelivered reading without its own time may be older than the reading that raised the alarm.
/// That reading is then redelivered soon after it. So such a redelivery clears the alarm only after
/// this delay.
const REDELIVERY_DELAY: Duration = Duration::from_secs(1);
/// The state of a condition begins with this byte and 0. That of version 0.1.0 began with a varint, which never
/// has these two.
const VERSION: [u8; 2] = [0x80, 0];
/// How long the time of an all-clear is remembered, so that older readings are recognised.
const FORGET_AFTER: Duration = Duration::from_secs(24 * 60 * 60);
/// A silent key has this value, followed by the time of its alarm, until it is forgotten.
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
    /// reading that does not raise it, unless it has none of the values that `raise` compares with `<` or `>`.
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
    /// What happens if a reading is published twice, with the same topic, payload and own time.
    #[schemars(extend("default" = "drop"))]
    pub duplicates: DuplicatePolicy,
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
    duplicates: DuplicatePolicy,
    /// Includes the setting `key`, so that changing it starts an empty state. Otherwise the old
    /// keys would get no more readings and would all be reported as silent.
    state_name: String,
}

/// The alarm of one key for its condition.
#[derive(Default)]
struct ConditionAlarm {
    /// The number of its changes. It is raised if this is odd.
    count: u64,
    /// The time of the last change.
    changed: EventTime,
    /// The latest time of a reading that has come while the alarm was raised or pending.
    newest: EventTime,
    /// The time of the next change, unless a reading prevents it, and the reading that has begun it.
    pending: Option<(EventTime, Vec<u8>)>,
    /// When that change is due on the clock of the bridge. The clock of a device may stand still.
    pending_until: EventTime,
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
            raise: compile_condition("raise", settings.raise)?,
            clear: compile_condition("clear", settings.clear)?,
            delay: settings.delay.unwrap_or_default(),
            silent_after: settings.silent_after,
            duplicates: settings.duplicates,
        })
    }

    /// Returns the id of the change that the reading has caused.
    fn check_silence(
        &self,
        key: &AlarmKey,
        input: &StepInput<'_>,
        state: &mut dyn DurableState,
    ) -> Result<Option<MessageId>, StepError> {
        let known = state.load(&key.0);
        // A replayed retained message does not show that the device is alive: the broker keeps it
        // after the device is gone.
        if known.is_some() && input.arrival == StepArrivalKind::Replayed {
            return Ok(None);
        }
        let is_silent = known.is_some_and(|it| it.starts_with(SILENT));
        match self.silent_after {
            Some(timer) => state.save(&key.0, Bytes::new(), Some(timer))?,
            None => state.delete(&key.0),
        }
        Ok(is_silent.then(|| key.emit(2, input.received.ordered.into(), &reading(input), state)))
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
        let judge =
            |condition: &Program| with_certainty(|| guard::run(input, || condition.holds(input)));
        let (raises, is_certain) = judge(raise)?;
        if !raises && !is_certain && !alarm.is_raised() {
            return Ok(None);
        }
        // The clocks were ahead. Otherwise no reading could clear the alarm until they have caught up.
        if alarm.newest > input.latest_plausible() {
            (alarm.newest, alarm.changed) = (EventTime::default(), alarm.changed.min(time));
        }
        let is_newest = match input.arrival {
            _ if input.has_own_time() && time != alarm.newest => time > alarm.newest,
            StepArrivalKind::First | StepArrivalKind::Unmarked => true,
            StepArrivalKind::Repeated => !input.has_own_time(),
            StepArrivalKind::Replayed | StepArrivalKind::Redriven => false,
        };
        if !raises && !is_newest {
            return Ok(None);
        }
        let is_new = matches!(
            input.arrival,
            StepArrivalKind::First | StepArrivalKind::Unmarked
        );
        let is_in_doubt = !is_new && !input.has_own_time();
        // Without an own time, only the timer ends `for`. The clock of the bridge may have been set meanwhile.
        if raises && !input.has_own_time() && !alarm.is_raised() && alarm.pending.is_some() {
            return Ok(None);
        }
        // Apply a pending change first. A pending all-clear is due when a new reading shows that
        // the redelivery has ended. A pending alarm is due when the reading's own time shows that
        // `for` has passed, as in a backlog.
        let due_until = if alarm.is_raised() {
            (!is_in_doubt).then_some(EventTime::from_nanos(u64::MAX))
        } else {
            input.has_own_time().then_some(time)
        };
        let earlier = due_until.and_then(|until| alarm.change_if_due(until, key, state));
        let (wants_change, delay) = if alarm.is_raised() {
            let clear = self.clear.as_ref().filter(|_| !raises);
            let clears = clear.map(judge).transpose()?;
            let clears = clears.map_or(is_certain, |(holds, is_certain)| holds && is_certain);
            let delay = if is_in_doubt {
                REDELIVERY_DELAY
            } else {
                Duration::ZERO
            };
            // If neither `raise` nor `clear` is true, a pending all-clear stays pending.
            let was_cleared = alarm.pending.is_some();
            (!raises && (clears || was_cleared), delay)
        } else {
            (raises, self.delay)
        };
        // A clock that stands still or has jumped back must not delay the change.
        let sets_deadline = time > alarm.newest || alarm.pending.is_none();
        if raises || alarm.is_raised() || alarm.pending.is_some() {
            alarm.newest = alarm.newest.max(time);
        }
        alarm.pending.take_if(|_| !wants_change);
        let arrival = EventTime::from(input.received.time);
        // The clock of the bridge may have been set back.
        alarm.pending_until = alarm
            .pending_until
            .min(arrival.after(self.delay.max(delay)));
        if wants_change && sets_deadline {
            let first = || (time.after(delay), reading(input));
            let (due, _) = alarm.pending.get_or_insert_with(first);
            alarm.pending_until = arrival.after(due.since(time));
        }
        let change = alarm.change_if_due(time, key, state);
        alarm
            .save(key, (time, arrival), state)
            .map(|()| change.or(earlier))
    }
}

impl Step for Alarm {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        if input.arrival == StepArrivalKind::Redriven {
            // A redrive may affect only one binding, but several bindings may share this alarm. So it
            // changes nothing, and a reading that would raise the alarm stays a dead letter.
            if let Some(raise) = &self.raise
                && guard::run(input, || raise.holds(input))?
            {
                return Err(StepError::new(
                    "this reading meets `raise`, but a redriven or injected reading cannot change an alarm; \
                     if it still matters, publish it at the source",
                ));
            }
            return Ok(StepOutput::Drop);
        }
        let (key, state) = (self.key.json(input)?, state.durable()?);
        let key = |cause| AlarmKey([&[cause], &key[..]].concat());
        let is_first = input.arrival == StepArrivalKind::First;
        let may_be_known = !is_first || self.duplicates == DuplicatePolicy::Drop;
        let is_known = may_be_known && input.has_own_time() && state.has_seen();
        // Drop a known reading, unless it is not marked as a redelivery. Then it may be a new
        // reading of a device whose clock has stopped, and still shows that the device is alive.
        if is_known && !is_first && input.arrival != StepArrivalKind::Unmarked {
            return Ok(StepOutput::Drop);
        }
        let mut change = self.check_silence(&key(SILENCE), input, state)?;
        match &self.raise {
            Some(_) if is_known => {}
            Some(raise) => {
                change = self
                    .check_condition(&key(CONDITION), raise, input, state)?
                    .or(change);
            }
            // An edit may have removed `raise`.
            None => state.delete(&key(CONDITION).0),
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
            if self.silent_after.is_some() && state.load(&key.0).is_some_and(|it| it.is_empty()) {
                let now = EventTime::from(now);
                key.emit(1, now, b"null", state);
                let value = [SILENT, &now.as_nanos().to_le_bytes()].concat();
                return state.save(&key.0, value.into(), Some(FORGET_SILENT_AFTER));
            }
        } else if let mut alarm @ ConditionAlarm {
            pending: Some((due, _)),
            ..
        } = ConditionAlarm::load(&key, state)
        {
            alarm.change_if_due(due, &key, state);
            return alarm.save(&key, (due, due), state);
        }
        state.delete(&key.0);
        Ok(())
    }

    fn longest_timer(&self, key: &[u8], value: &Bytes) -> Option<Duration> {
        (self.silent_after).filter(|_| key.first() == Some(&SILENCE) && value.is_empty())
    }

    fn raised_alarm(&self, key: &[u8], value: &[u8]) -> Option<RaisedAlarm> {
        let (cause, key) = key.split_first()?;
        let since = if *cause == SILENCE {
            let time = value.strip_prefix(SILENT)?.first_chunk();
            time.map(|it| EventTime::from_nanos(u64::from_le_bytes(*it)))
        } else {
            Some(
                ConditionAlarm::decode(value)
                    .ok()
                    .filter(ConditionAlarm::is_raised)?
                    .changed,
            )
        };
        Some(RaisedAlarm {
            key: StateKey::shown(key),
            cause: cause_name(*cause),
            since,
        })
    }
}

fn compile_condition(
    field: &'static str,
    expression: Option<Expression>,
) -> Result<Option<Program>, InvalidStep> {
    let program = expression.map(|it| Program::compile_condition(&it.0));
    program.transpose().map_err(|error| error.in_field(field))
}

const fn cause_name(cause: u8) -> &'static str {
    if cause == SILENCE {
        "silence"
    } else {
        "condition"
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
        time: EventTime,
        key: &AlarmKey,
        state: &mut dyn DurableState,
    ) -> Option<MessageId> {
        let (due, reading) = self.pending.take_if(|(due, _)| *due <= time)?;
        // A destination may sort the changes by their times, so these never fall.
        let changed = if due < self.changed {
            self.changed.after(Duration::from_millis(1))
        } else {
            due
        };
        (self.count, self.changed) = (self.count + 1, changed);
        Some(key.emit(self.count, self.changed, &reading, state))
    }

    fn load(key: &AlarmKey, state: &dyn DurableState) -> Self {
        let saved = state.load(&key.0);
        saved
            .and_then(|it| Self::decode(&it).ok())
            .unwrap_or_default()
    }

    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let current = bytes.strip_prefix(&VERSION);
        let mut from = ByteReader::new(current.unwrap_or(bytes));
        let count = from.varint()?;
        // Version 0.1.0 had milliseconds, and fewer fields.
        let unit = if current.is_some() { 1 } else { 1_000_000 };
        let mut time = || {
            from.varint()
                .map(|it| EventTime::from_nanos(it.saturating_mul(unit)))
        };
        let changed = time()?;
        let (newest, pending_until) = match current {
            Some(_) => (time()?, time()?),
            None => (changed, EventTime::from_nanos(u64::MAX)),
        };
        let due = time().ok();
        Ok(Self {
            count,
            changed,
            newest,
            pending_until,
            pending: due.map(|due| (due, from.rest().to_vec())),
        })
    }

    /// The times are those of the reading and of its arrival.
    fn save(
        &self,
        key: &AlarmKey,
        (time, arrival): (EventTime, EventTime),
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        let (mut out, mut timer) = (
            VERSION.to_vec(),
            (!self.is_raised()).then_some(FORGET_AFTER),
        );
        put_varint(&mut out, self.count);
        put_varint(&mut out, self.changed.as_nanos());
        put_varint(&mut out, self.newest.as_nanos());
        put_varint(&mut out, self.pending_until.as_nanos());
        if let Some((due, reading)) = &self.pending {
            put_varint(&mut out, due.as_nanos());
            out.extend(reading);
            timer = Some(due.since(time).min(self.pending_until.since(arrival)));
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
        time: EventTime,
        reading: &[u8],
        state: &mut dyn DurableState,
    ) -> MessageId {
        let (cause, key) = self.0.split_first().unwrap_or((&CONDITION, &[]));
        let cause = cause_name(*cause);
        let word = if change % 2 == 1 { "raised" } else { "cleared" };
        let (key, reading) = (
            String::from_utf8_lossy(key),
            String::from_utf8_lossy(reading),
        );
        let json = format!(
            r#"{{"key":{key},"state":"{word}","cause":"{cause}","time":"{time}","reading":{reading}}}"#
        );
        let id = state.result_id(&[&self.0[..], &change.to_le_bytes()].concat(), time);
        state.emit(id, Payload::new(json).at(time), None);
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
