//! The step `sample`: one message of a key in each interval, and the last state at the end (I44).
//!
//! ```text
//!  arrives   1  2  3      4  3                  5
//!  interval  ├─────────┼─────────┤              ├─────────
//!  sent      1         3                        5
//! ```
//!
//! The memory has the last message that has passed at once. A key gets durable state only when a message is held
//! back, so a topic that is slow or constant costs no write.

use std::time::Duration;

use bridge_config::types::{Expression, duration};
use bridge_core::codec::ByteReader;
use bridge_core::{
    Durability, DurableState, EventTime, InvalidStep, Remembered, Step, StepArrivalKind, StepError,
    StepInput, StepOutput, StepState, Timestamp,
};
use bytes::Bytes;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::key::StateKey;

/// The beginning of the BLAKE3 digest of a payload and its retain flag.
type Digest = [u8; 16];

/// Passes one message of each key in an interval, and ends with the last one.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct SampleSettings {
    /// After a message has passed, those with its key wait for this time. Then only the last one is sent, if it differs.
    #[schemars(transform = duration("1ms", "365d"))]
    pub every: Duration,
    /// A jq expression for what is sampled on its own, such as `.device`. The default is the topic.
    pub key: Option<Expression>,
}

/// The step `sample`: passes one message of each key in an interval, and ends with the last one.
#[derive(Debug)]
pub struct Sampler {
    key: StateKey,
    /// The text of `key`.
    state_name: String,
    every: Duration,
}

/// The durable state of one key.
struct Interval {
    start: EventTime,
    /// The message that was sent at the start.
    sent: Digest,
    /// The message to send at the end.
    last: Option<LastMessage>,
}

struct LastMessage {
    digest: Digest,
    is_retained: bool,
    /// From [`DurableState::encode_message`].
    encoded: Vec<u8>,
}

// === impl Sampler ===

impl Sampler {
    /// # Errors
    /// `key` does not compile.
    pub fn new(settings: SampleSettings) -> Result<Self, InvalidStep> {
        Ok(Self {
            state_name: settings.key.as_ref().map_or_default(|it| it.0.clone()),
            key: StateKey::new("key", settings.key)?,
            every: settings.every,
        })
    }

    /// Whether `time` is less than one interval away from its start. Own times can be out of order.
    fn is_within(&self, interval: &Interval, time: EventTime) -> bool {
        time.since(interval.start).max(interval.start.since(time)) < self.every
    }

    /// Makes `input` the last message of the interval. Returns `None` if the state cannot keep it.
    fn hold(
        &self,
        (key, digest): (&[u8], Digest),
        input: &StepInput<'_>,
        mut interval: Interval,
        state: &mut dyn StepState,
    ) -> Option<()> {
        let state = state.durable().ok()?;
        interval.last = Some(LastMessage {
            digest,
            is_retained: input.is_retained,
            encoded: state.encode_message(input.payload)?,
        });
        self.save(key, &interval, input.time(), state).ok()
    }

    /// Saves `interval` with a timer for its end.
    fn save(
        &self,
        key: &[u8],
        interval: &Interval,
        now: EventTime,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        let left = self.every.saturating_sub(now.since(interval.start));
        state.save(key, interval.encode(), Some(left))
    }

    /// Decides about a message that comes within `interval`, which began with `passed` or after it.
    fn thin(
        &self,
        (key, digest): (&[u8], Digest),
        input: &StepInput<'_>,
        (mut interval, passed): (Interval, &Remembered),
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        if interval.outranks(input) {
            return Ok(StepOutput::Drop);
        }
        if digest == interval.sent && !passed.is_undelivered {
            if interval.last.take().is_some() {
                let state = state.durable()?;
                // The state may be above its limit after a reload.
                if self.save(key, &interval, input.time(), state).is_err() {
                    state.delete(key);
                }
            }
            return Ok(StepOutput::Drop);
        }
        if self.hold((key, digest), input, interval, state).is_some() || !input.is_retained {
            return Ok(StepOutput::Drop);
        }
        // Otherwise the destination could keep an older retained message for ever.
        if let Ok(state) = state.durable() {
            state.delete(key);
        }
        Ok(pass(key, digest, state))
    }
}

impl Step for Sampler {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let key = &*self.key.of(input)?;
        let digest = digest_of(input);
        if input.arrival == StepArrivalKind::Redriven {
            // It is older than the message that is held back.
            return Ok(pass(key, digest, state));
        }
        let saved = state.durable().ok().and_then(|it| Interval::load(key, it));
        if let Some(passed) = state.recall(key) {
            let is_running = |it: &Interval| self.is_within(it, input.time());
            if passed.age < self.every || saved.as_ref().is_some_and(is_running) {
                let interval = saved.unwrap_or_else(|| Interval::after(&passed, input.time()));
                return self.thin((key, digest), input, (interval, &passed), state);
            }
        }
        // No older message may follow the one that passes now.
        if let Some(interval) = saved.filter(|it| !it.outranks(input)) {
            // A replay may be for only some bindings. The others still need the last state.
            let is_needed = input.arrival == StepArrivalKind::Replayed && interval.last.is_some();
            if !is_needed || self.hold((key, digest), input, interval, state).is_none() {
                state.durable()?.delete(key);
            }
        }
        Ok(pass(key, digest, state))
    }

    fn durability(&self) -> Durability {
        Durability::Optional
    }

    fn holds_messages(&self) -> bool {
        true
    }

    fn state_name(&self) -> &str {
        &self.state_name
    }

    fn on_timer(
        &self,
        key: &[u8],
        _: Timestamp,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        let Some(Interval {
            start,
            last: Some(last),
            ..
        }) = Interval::load(key, state)
        else {
            state.delete(key);
            return Ok(());
        };
        state.release_message(&last.encoded);
        let next = Interval {
            start: start.after(self.every),
            sent: last.digest,
            last: None,
        };
        state.save(key, next.encode(), Some(self.every))
    }

    fn on_end(&self, key: &[u8], state: &mut dyn DurableState) -> Result<(), StepError> {
        if let Some(last) = Interval::load(key, state).and_then(|it| it.last) {
            state.release_message(&last.encoded);
        }
        Ok(())
    }

    fn longest_timer(&self, _: &[u8], _: &Bytes) -> Option<Duration> {
        Some(self.every)
    }
}

// === impl Interval ===

impl Interval {
    /// The interval that has begun with the message `passed`.
    fn after(passed: &Remembered, now: EventTime) -> Self {
        Self {
            start: now.before(passed.age),
            sent: passed.value.first_chunk().copied().unwrap_or_default(),
            last: None,
        }
    }

    /// Whether the last message is the state of its topic, which `input` cannot replace because it is not retained.
    fn outranks(&self, input: &StepInput<'_>) -> bool {
        !input.is_retained && self.last.as_ref().is_some_and(|it| it.is_retained)
    }

    fn encode(&self) -> Bytes {
        let mut value = self.start.as_nanos().to_le_bytes().to_vec();
        value.extend(self.sent);
        if let Some(last) = &self.last {
            value.extend(last.digest);
            value.push(last.is_retained.into());
            value.extend(&last.encoded);
        }
        value.into()
    }

    fn load(key: &[u8], state: &dyn DurableState) -> Option<Self> {
        let value = state.load(key)?;
        let mut from = ByteReader::new(&value);
        let mut interval = Self {
            start: EventTime::from_nanos(u64::from_le_bytes(from.array().ok()?)),
            sent: from.array().ok()?,
            last: None,
        };
        if !from.is_empty() {
            interval.last = Some(LastMessage {
                digest: from.array().ok()?,
                is_retained: from.u8().ok()? != 0,
                encoded: from.rest().to_vec(),
            });
        }
        Some(interval)
    }
}

/// Lets the message pass, and begins an interval.
fn pass(key: &[u8], digest: Digest, state: &mut dyn StepState) -> StepOutput {
    state.remember(key, Bytes::copy_from_slice(&digest));
    StepOutput::Pass
}

fn digest_of(input: &StepInput<'_>) -> Digest {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&[input.is_retained.into()]);
    let digest = hasher.update(input.payload.bytes()).finalize();
    digest.as_bytes().first_chunk().copied().unwrap_or_default()
}
