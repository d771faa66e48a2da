//! What each step of a binding makes of the message of `mqtt-bridge explain --payload`.

use std::time::Duration;

use bridge_config::ColorMode;
use bridge_control::SingleTrial;
use bridge_core::{EventTime, Message, StepId, StoredMessage, Timestamp};
use bridge_runtime::{BindingSpec, RouteSpec, StepFailure};
use serde_json::{Value, json};

use crate::output;

/// One step of a binding.
pub(super) struct ExplainedStep {
    step: StepId,
    /// The messages after this step, or its error; `None` if no message has reached it.
    outputs: Option<Result<Vec<ShownMessage>, StepFailure>>,
    /// The messages before it.
    inputs: Vec<ShownMessage>,
    /// Whether this step has taken the time of the message for wrong.
    has_wrong_clock: bool,
}

#[derive(Clone, PartialEq)]
struct ShownMessage {
    payload: String,
    time: Option<EventTime>,
    /// How long after the message a timer has made it.
    delay: Duration,
}

impl ExplainedStep {
    /// All steps of `binding`. Steps with state take the message for their first one.
    pub(super) fn all(
        route: &RouteSpec,
        binding: &BindingSpec,
        message: Option<&(Message, Timestamp)>,
    ) -> Vec<Self> {
        let after = |count| {
            let message = message?;
            let output = |stored: StoredMessage| ShownMessage {
                payload: String::from_utf8_lossy(&stored.message.payload).into_owned(),
                time: stored.own_time(),
                delay: stored.received.since(message.1),
            };
            let results = SingleTrial::of(route, binding, count, message)
                .results
                .into_iter();
            Some(
                results
                    .map(|it| it.map(output))
                    .collect::<Result<Vec<_>, _>>(),
            )
        };
        let is_wrong = |count| {
            message.is_some_and(|it| {
                !SingleTrial::of(route, binding, count, it)
                    .trial
                    .wrong_clocks()
                    .is_empty()
            })
        };
        let outcomes = route.steps_of(binding).enumerate().map(|(index, spec)| {
            let inputs = after(index).and_then(Result::ok).unwrap_or_default();
            Self {
                step: spec.id,
                outputs: inputs.first().and_then(|_| after(index + 1)),
                inputs,
                has_wrong_clock: is_wrong(index + 1) && !is_wrong(index),
            }
        });
        outcomes.collect()
    }

    /// The lines for people.
    pub(super) fn render(&self, paint: ColorMode) -> Vec<String> {
        let step = self.step;
        let line = |output: &ShownMessage| {
            let is_known = |same: &dyn Fn(&ShownMessage) -> bool| self.inputs.iter().any(same);
            let payload = paint.green(&output::escape(&output.payload));
            match output
                .time
                .filter(|_| !is_known(&|it| it.time == output.time))
            {
                Some(time) if is_known(&|it| it.payload == output.payload) => {
                    format!("step {step}: the time is {time}")
                }
                _ if is_known(&|it| it.delay == output.delay) => {
                    format!("step {step}: gives {payload}")
                }
                _ => format!(
                    "step {step}: after {} without another message, gives {payload}",
                    output::format::age(output.delay)
                ),
            }
        };
        match &self.outputs {
            None => vec![format!("step {step}")],
            Some(Ok(_)) if self.has_wrong_clock => vec![format!(
                "step {step}: {}: the time is older than `max_age`, or more than ten minutes ahead; the reading gets the time of its arrival",
                paint.red("wrong clock")
            )],
            Some(Ok(outputs)) if *outputs == self.inputs => vec![format!("step {step}: passes")],
            Some(Err(failure)) => {
                let why = paint.red(&output::escape(&failure.to_string()));
                vec![format!("step {why}; the message becomes a dead letter")]
            }
            Some(Ok(outputs)) if outputs.is_empty() => {
                vec![format!("step {step}: {}", paint.red("drops it"))]
            }
            Some(Ok(outputs)) => outputs.iter().map(line).collect(),
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let outputs = self.outputs.as_ref();
        let payloads = outputs.and_then(|it| it.as_ref().ok());
        json!({
            "step": self.step.to_string(),
            "payloads": payloads.map(|all| all.iter().map(|it| it.payload.as_str()).collect::<Value>()),
            "error": outputs.and_then(|it| it.as_ref().err()),
        })
    }
}
