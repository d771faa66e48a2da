//! The steps that are one expression: `filter`, `transform` and `split`.

use bridge_config::types::Expression;
use bridge_core::{InvalidStep, Payload, Step, StepError, StepInput, StepOutput, StepState};
use bytes::Bytes;
use jaq_json::Val;

use crate::failure::{Failure, MAX_BYTES, MAX_PARTS};
use crate::jq::Program;
use crate::{guard, json};

/// Passes a message if the expression gives `true`, and drops it if the expression gives `false`.
#[derive(Debug)]
pub struct Filter(Program);

/// Replaces the payload with the only output of the expression.
#[derive(Debug)]
pub struct Transform(Program);

/// Makes one message of each output of the expression.
#[derive(Debug)]
pub struct Split(Program);

// === impl Filter ===

impl Filter {
    /// # Errors
    /// The expression does not compile.
    pub fn new(expression: Expression) -> Result<Self, InvalidStep> {
        Program::compile(&expression.0).map(Self)
    }
}

impl Step for Filter {
    fn apply(&self, input: &StepInput<'_>, _: &mut dyn StepState) -> Result<StepOutput, StepError> {
        let passes = guard::run(input, || self.0.holds(input))?;
        Ok(if passes {
            StepOutput::Pass
        } else {
            StepOutput::Drop
        })
    }
}

// === impl Transform ===

impl Transform {
    /// # Errors
    /// The expression does not compile.
    pub fn new(expression: Expression) -> Result<Self, InvalidStep> {
        Program::compile(&expression.0).map(Self)
    }
}

impl Step for Transform {
    fn apply(&self, input: &StepInput<'_>, _: &mut dyn StepState) -> Result<StepOutput, StepError> {
        guard::run(input, || replace([self.0.output(input)]))
    }
}

// === impl Split ===

impl Split {
    /// # Errors
    /// The expression does not compile.
    pub fn new(expression: Expression) -> Result<Self, InvalidStep> {
        Program::compile(&expression.0).map(Self)
    }
}

impl Step for Split {
    fn apply(&self, input: &StepInput<'_>, _: &mut dyn StepState) -> Result<StepOutput, StepError> {
        guard::run(input, || replace(self.0.outputs(input)?))
    }
}

/// Makes payloads of the outputs: of a string its text, of anything else its JSON.
fn replace(outputs: impl IntoIterator<Item = Result<Val, Failure>>) -> Result<StepOutput, Failure> {
    let (mut payloads, mut bytes) = (Vec::new(), 0);
    for output in outputs {
        // A copy is as large as it counts. A slice would keep the whole buffer in memory.
        let payload = match output? {
            // The next step parses the text, as the destination would: `"21"` is then a number.
            Val::TStr(text) => Payload::new(Bytes::copy_from_slice(&text)),
            value => Payload::with_parsed(Bytes::copy_from_slice(&json::to_vec(&value)), value),
        };
        guard::charge_bytes(payload.bytes().len());
        bytes += payload.bytes().len();
        if bytes > MAX_BYTES {
            return Err(Failure::OutputTooLarge);
        }
        if payloads.len() == MAX_PARTS {
            return Err(Failure::TooManyParts);
        }
        payloads.push(payload);
    }
    if payloads.is_empty() {
        return Err(Failure::NoOutput);
    }
    Ok(StepOutput::Replace(payloads))
}
