//! The steps that are one expression: `filter`, `transform` and `split`.

use std::cell::Cell;

use bridge_config::types::Expression;
use bridge_core::{
    InvalidStep, MAX_PARTS, OutputFormat, Payload, Step, StepArrivalKind, StepError, StepInput,
    StepOutput, StepState, Timestamp, Topic, UserProperties, work_budget,
};
use bytes::Bytes;
use jaq_json::Val;

use crate::failure::{Failure, MAX_BYTES};
use crate::jq::{Program, table_names};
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

/// An expression for a document that is no message, such as the response of a server. It has the
/// limits of a step.
#[derive(Debug)]
pub struct Query(Program);

/// Why a [`Query`] has no output.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct QueryError(Failure);

// === impl Filter ===

impl Filter {
    /// # Errors
    /// The expression does not compile.
    pub fn new(expression: Expression) -> Result<Self, InvalidStep> {
        Program::compile_condition(&expression.0).map(Self)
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
    fn outputs_arrival(&self, input: &StepInput<'_>) -> bool {
        self.0.reads_arrival(input)
    }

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
    fn outputs_arrival(&self, input: &StepInput<'_>) -> bool {
        self.0.reads_arrival(input)
    }

    fn splits(&self) -> bool {
        true
    }

    fn apply(&self, input: &StepInput<'_>, _: &mut dyn StepState) -> Result<StepOutput, StepError> {
        guard::run(input, || replace(self.0.outputs(input)?))
    }
}

// === impl Query ===

impl Query {
    /// The expression fails on a larger document.
    pub const MAX_INPUT_BYTES: usize = MAX_BYTES;

    /// # Errors
    /// The expression does not compile.
    pub fn new(expression: &str) -> Result<Self, InvalidStep> {
        if !table_names(expression).is_empty() {
            return Err(InvalidStep::new(
                "only steps and searches can read a table",
                "",
            ));
        }
        Program::compile(expression).map(Self)
    }

    /// The only output for `document`, as JSON. `$topic` is `topic`, and there are no `$headers`.
    ///
    /// # Errors
    /// The expression fails, exceeds a limit, or has no output or several.
    pub fn run(&self, topic: &Topic, document: Bytes) -> Result<Vec<u8>, QueryError> {
        let input = StepInput {
            topic,
            headers: &UserProperties::default(),
            received: Timestamp::default().into(),
            arrival: StepArrivalKind::First,
            is_revision: false,
            is_retained: false,
            work_left: &Cell::new(work_budget(document.len())),
            payload: &Payload::new(document),
        };
        let output = || Ok(json::to_vec(&self.0.output(&input)?));
        guard::run_with_failure(&input, output).map_err(QueryError)
    }
}

impl QueryError {
    /// Whether the expression may work on a smaller document.
    pub const fn is_too_large(&self) -> bool {
        matches!(self.0, Failure::PayloadTooLarge(_) | Failure::OutOfFuel)
    }
}

/// Makes payloads of the outputs: of a string its text, of anything else its JSON.
fn replace(outputs: impl IntoIterator<Item = Result<Val, Failure>>) -> Result<StepOutput, Failure> {
    let (mut payloads, mut bytes) = (Vec::new(), 0);
    for output in outputs {
        // A copy is as large as it counts. A slice would keep the whole buffer in memory.
        let payload = match output? {
            // The next step parses the text, as the destination would: `"21"` is then a number.
            Val::TStr(text) => {
                Payload::new(Bytes::copy_from_slice(&text)).in_format(OutputFormat::Other)
            }
            value => json::payload_of(value),
        };
        guard::charge_part(payload.bytes().len());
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
