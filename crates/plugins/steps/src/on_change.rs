//! The step `on_change`, also known as report by exception.

use std::time::Duration;

use bridge_config::types::{Expression, duration};
use bridge_core::{
    InvalidStep, JsonPath, PathLevel, Step, StepError, StepInput, StepOutput, StepState,
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::guard;
use crate::jq::Program;
use crate::json::payload_value;
use crate::key::{StateKey, ValueFingerprint, compile_field};

/// The state of a key is a digest of this length, and then each number for the deadband as an `f64`.
const DIGEST_BYTES: usize = 16;

/// Passes a message only if it differs from the last one that passed with its key.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
pub struct OnChangeSettings {
    /// A jq expression for what has a value of its own, such as `.device`. The default is the topic.
    pub key: Option<Expression>,
    /// A jq expression for what is compared, such as `.temp`. The default is the whole payload.
    pub value: Option<Expression>,
    /// A number has changed only if it differs by more than this from the last one that passed.
    #[schemars(range(min = 0))]
    pub deadband: Option<f64>,
    /// Fields of the value that are not compared, such as `.ts` or `.meta.seq`; in a list, they are
    /// left out of each item.
    #[serde(default)]
    pub ignore: Vec<String>,
    /// A message without a change passes if the last one passed at least this long ago.
    #[schemars(transform = duration("1ms", "365d"))]
    pub heartbeat: Option<Duration>,
}

/// Passes a message only if it differs from the last one that passed with its key.
#[derive(Debug)]
pub struct OnChange {
    key: StateKey,
    value: Option<Program>,
    deadband: Option<f64>,
    ignore: Vec<JsonPath>,
    heartbeat: Option<Duration>,
}

impl OnChange {
    /// # Errors
    /// An expression does not compile, or `ignore` has something else than a field.
    pub fn new(settings: OnChangeSettings) -> Result<Self, InvalidStep> {
        Ok(Self {
            key: StateKey::new("key", settings.key)?,
            value: compile_field("value", settings.value)?,
            deadband: settings.deadband,
            ignore: settings
                .ignore
                .iter()
                .map(|text| ignored_field(text))
                .collect::<Result<_, _>>()?,
            heartbeat: settings.heartbeat,
        })
    }

    fn state_of(&self, input: &StepInput<'_>) -> Result<Vec<u8>, StepError> {
        let digest = |bytes: &[u8]| {
            let hash = <[u8; 32]>::from(blake3::hash(bytes));
            hash.into_iter().take(DIGEST_BYTES)
        };
        if self.value.is_none() && self.deadband.is_none() && self.ignore.is_empty() {
            return Ok(digest(input.payload.bytes()).collect());
        }
        guard::run(input, || {
            let value = match &self.value {
                Some(program) => program.output(input)?,
                None => payload_value(input.payload)?,
            };
            let ignored: Vec<_> = self.ignore.iter().map(JsonPath::levels).collect();
            let mut fingerprint = ValueFingerprint {
                shape: Vec::new(),
                numbers: self.deadband.map(|_| Vec::new()),
            };
            fingerprint.add(&value, &ignored);
            let numbers = fingerprint.numbers.into_iter().flatten();
            let numbers = numbers.flat_map(f64::to_le_bytes);
            Ok(digest(&fingerprint.shape).chain(numbers).collect())
        })
    }

    fn has_changed(&self, last: &[u8], new: &[u8]) -> bool {
        fn numbers(state: &[u8]) -> impl Iterator<Item = f64> {
            let (numbers, _) = state.get(DIGEST_BYTES..).unwrap_or_default().as_chunks();
            numbers.iter().copied().map(f64::from_le_bytes)
        }
        // In binary, 20.6 - 20.1 is a little more than 0.5.
        let deadband = self.deadband.unwrap_or(0.0) * (1.0 + 1e-9);
        last.get(..DIGEST_BYTES) != new.get(..DIGEST_BYTES)
            || numbers(last)
                .zip(numbers(new))
                .any(|(last, new)| (new - last).abs() > deadband)
    }
}

impl Step for OnChange {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let (key, new) = (self.key.of(input)?, self.state_of(input)?);
        if let Some(last) = state.recall(&key)
            && !last.is_undelivered
            && self.heartbeat.is_none_or(|heartbeat| last.age < heartbeat)
            && !self.has_changed(&last.value, &new)
        {
            return Ok(StepOutput::Drop);
        }
        state.remember(&key, new.into_boxed_slice().into());
        Ok(StepOutput::Pass)
    }
}

fn ignored_field(text: &str) -> Result<JsonPath, InvalidStep> {
    let invalid = |message: String, remedy| InvalidStep::new(message, remedy).in_field("ignore");
    let path = JsonPath::parse(text).map_err(|error| invalid(error.to_string(), ""))?;
    if path
        .levels()
        .iter()
        .any(|it| matches!(it, PathLevel::Index(_)))
    {
        let remedy = "leave out the index: `.items.ts` ignores `ts` in each item";
        return Err(invalid(
            format!("`{text}` names one item of a list"),
            remedy,
        ));
    }
    Ok(path)
}
