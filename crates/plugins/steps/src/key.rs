//! What the steps with state compare: the key of a message, and the fingerprint of a value.

use std::borrow::Cow;

use bridge_config::types::Expression;
use bridge_core::{InvalidStep, PathLevel, StepError, StepInput};
use jaq_json::Val;
use jaq_std::ValT as _;

use crate::failure::Failure;
use crate::guard::{self, charge, charge_bytes};
use crate::jq::{MAX_EXACT, Program, number_cost, sorted_fields};
use crate::json;

/// The longest key that is kept in full.
const MAX_KEY_BYTES: usize = 1024;

/// The key under which a step remembers a message: the topic, or the output of an expression.
#[derive(Debug)]
pub(crate) struct StateKey {
    field: &'static str,
    program: Option<Program>,
}

/// A value in a form that is equal for equal values, whatever their spelling and their order of fields.
#[derive(Default)]
pub(crate) struct ValueFingerprint {
    /// Everything but what is in `numbers`.
    pub(crate) shape: Vec<u8>,
    /// If this is `Some`, it takes the numbers, so that they can be compared with a deadband.
    pub(crate) numbers: Option<Vec<f64>>,
}

/// Compiles the expression in the setting `field`, if it is set.
pub(crate) fn compile_field(
    field: &'static str,
    expression: Option<Expression>,
) -> Result<Option<Program>, InvalidStep> {
    expression.map(|it| compile(field, &it)).transpose()
}

/// Compiles the expression in the setting `field`.
pub(crate) fn compile(
    field: &'static str,
    expression: &Expression,
) -> Result<Program, InvalidStep> {
    Program::compile(&expression.0).map_err(|error| error.in_field(field))
}

// === impl StateKey ===

impl StateKey {
    pub(crate) fn new(field: &'static str, key: Option<Expression>) -> Result<Self, InvalidStep> {
        let program = compile_field(field, key)?;
        Ok(Self { field, program })
    }

    pub(crate) const fn is_topic(&self) -> bool {
        self.program.is_none()
    }

    pub(crate) fn of<'a>(&self, input: &StepInput<'a>) -> Result<Cow<'a, [u8]>, StepError> {
        let Some(program) = &self.program else {
            return Ok(input.topic.as_str().as_bytes().into());
        };
        guard::run(input, || {
            let key = match self.output(program, input)? {
                // So `$topic` gives the same key as no expression.
                Val::TStr(text) => text.to_vec(),
                value => {
                    // No text begins with this byte.
                    let mut fingerprint = ValueFingerprint::default();
                    fingerprint.shape.push(0xff);
                    fingerprint.add(&value, &[]);
                    fingerprint.shape
                }
            };
            charge_bytes(key.len());
            Ok(key.into())
        })
    }

    /// The key as JSON, for a step that shows it in its results.
    pub(crate) fn json(&self, input: &StepInput<'_>) -> Result<Vec<u8>, StepError> {
        guard::run(input, || {
            let key = json::to_vec(&match &self.program {
                Some(program) => self.output(program, input)?,
                None => Val::utf8_str(input.topic.as_str().to_owned()),
            });
            (key.len() <= MAX_KEY_BYTES)
                .then_some(key)
                .ok_or(Failure::KeyTooLong(self.field))
        })
    }

    /// The key for people, from its [JSON](Self::json): a text has no quotes.
    pub(crate) fn shown(json: &[u8]) -> String {
        serde_json::from_slice(json).unwrap_or_else(|_| String::from_utf8_lossy(json).into_owned())
    }

    /// All messages without the field would have one key, so `null` is a failure.
    fn output(&self, program: &Program, input: &StepInput<'_>) -> Result<Val, Failure> {
        match program.output(input)? {
            Val::Null => Err(Failure::NullKey(self.field)),
            Val::Arr(parts) if parts.contains(&Val::Null) => Err(Failure::NullKey(self.field)),
            key => Ok(key),
        }
    }
}

// === impl ValueFingerprint ===

impl ValueFingerprint {
    /// Adds `value` without the fields in `ignored`, such as `.ts` or `.meta.seq`. In an array they are
    /// left out of each item.
    pub(crate) fn add(&mut self, value: &Val, ignored: &[&[PathLevel]]) {
        charge(2);
        match value {
            Val::Arr(items) => {
                self.shape.push(b'[');
                for item in items.iter() {
                    self.add(item, ignored);
                }
                self.shape.push(b']');
            }
            Val::Obj(fields) => {
                self.shape.push(b'{');
                for (name, field) in sorted_fields(fields) {
                    charge(ignored.len());
                    let bytes = name.as_bytes().unwrap_or_default();
                    let inner = ignored.iter().filter_map(|path| match path {
                        [PathLevel::Field(first), rest @ ..] if first.as_bytes() == bytes => {
                            Some(rest)
                        }
                        _ => None,
                    });
                    let inner: Vec<_> = inner.collect();
                    if !inner.iter().any(|rest| rest.is_empty()) {
                        self.add(name, &[]);
                        self.add(field, &inner);
                    }
                }
                self.shape.push(b'}');
            }
            Val::Num(number) => {
                charge(number_cost(number));
                // A large integer, such as an id, is compared by its digits.
                let float = value.as_f64().filter(|float| float.abs() < MAX_EXACT);
                match (float, &mut self.numbers) {
                    (Some(float), Some(numbers)) => numbers.push(float),
                    (Some(float), None) => {
                        // Adding 0.0 turns -0.0 into 0.0.
                        self.shape.push(b'#');
                        self.shape.extend((float + 0.0).to_le_bytes());
                    }
                    _ => json::write(value, &mut self.shape),
                }
                self.shape.push(b',');
            }
            _ => json::write(value, &mut self.shape),
        }
    }
}
