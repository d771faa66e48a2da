//! The step `dedupe`, which passes one copy of a message in a span of time.

use std::time::Duration;

use bridge_config::types::{Expression, duration};
use bridge_core::{InvalidStep, Remembered, Step, StepError, StepInput, StepOutput, StepState};
use bytes::Bytes;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::key::StateKey;

/// The key for the retained message of a topic begins with this byte, with which no [`StateKey`] begins.
const RETAINED_PREFIX: u8 = 0xfe;

/// Drops further copies of a message.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct DedupeSettings {
    /// A jq expression for what all copies have in common, such as `.id` or `[$topic, .seq]`. The
    /// default is the topic with the payload.
    pub id: Option<Expression>,
    /// How long after the first copy a further one is dropped.
    #[schemars(transform = duration("1ms", "365d"), extend("default" = "10m"))]
    pub within: Duration,
}

/// Drops further copies of a message, but no retained message that changes its topic (I44).
#[derive(Debug)]
pub struct Dedupe {
    id: StateKey,
    within: Duration,
}

// === impl Dedupe ===

impl Dedupe {
    /// # Errors
    /// `id` does not compile.
    pub fn new(settings: DedupeSettings) -> Result<Self, InvalidStep> {
        Ok(Self {
            id: StateKey::new("id", settings.id)?,
            within: settings.within,
        })
    }
}

impl Step for Dedupe {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let mut id = self.id.of(input)?;
        if self.id.is_topic() {
            let digest = blake3::hash(input.payload.bytes());
            id.to_mut().extend(digest.as_bytes());
        }
        let output = pass_first(&id, self.within, state);
        if !input.is_retained {
            return Ok(output);
        }
        let key = [&[RETAINED_PREFIX], input.topic.as_str().as_bytes()].concat();
        let digest = blake3::hash(input.payload.bytes());
        let is_unchanged =
            |last: Remembered| last.value == digest.as_slice() && !last.is_undelivered;
        if matches!(output, StepOutput::Drop) && state.recall(&key).is_some_and(is_unchanged) {
            return Ok(StepOutput::Drop);
        }
        state.remember(&key, Bytes::copy_from_slice(digest.as_slice()));
        Ok(StepOutput::Pass)
    }
}

fn pass_first(key: &[u8], interval: Duration, state: &mut dyn StepState) -> StepOutput {
    if state.recall(key).is_some_and(|last| last.age < interval) {
        return StepOutput::Drop;
    }
    state.remember(key, Bytes::new());
    StepOutput::Pass
}
