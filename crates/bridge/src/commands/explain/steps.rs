//! What each step of a binding makes of the message of `mqtt-bridge explain --payload`.

use std::time::Duration;

use bridge_config::ColorMode;
use bridge_core::{Message, MessageId, MessageStage, StepId, StoredMessage, Timestamp};
use bridge_runtime::{BindingSpec, RouteSpec, StepRun, StepTrial};
use serde_json::{Value, json};

use crate::output;

/// One step of a binding.
pub(super) struct StepResult {
    step: StepId,
    /// The payloads after this step, or its error; `None` if no message has reached it.
    outputs: Option<Result<Vec<String>, String>>,
    is_unchanged: bool,
}

impl StepResult {
    /// All steps of `binding`. Steps with state take the message for their first one.
    pub(super) fn all(
        route: &RouteSpec,
        binding: &BindingSpec,
        message: Option<&(Message, Timestamp)>,
    ) -> Vec<Self> {
        let after = |count| {
            let (message, received) = message?.clone();
            let stored = StoredMessage {
                id: MessageId::new(received, [0; 10]),
                cause: None,
                original: None,
                stage: MessageStage::Ready,
                session: route.source.clone(),
                received,
                message,
            };
            let trial = StepTrial::default();
            Some(outputs(trial.run(
                route,
                binding,
                count,
                &stored,
                Duration::ZERO,
            )))
        };
        let steps = route.steps_of(binding).enumerate();
        let results = steps.map(|(index, spec)| {
            let before = after(index).filter(|it| it.as_ref().is_ok_and(|all| !all.is_empty()));
            let outputs = before.as_ref().and_then(|_| after(index + 1));
            Self {
                step: spec.id,
                is_unchanged: before == outputs,
                outputs,
            }
        });
        results.collect()
    }

    /// The lines for people.
    pub(super) fn render(&self, paint: ColorMode) -> Vec<String> {
        let step = self.step;
        match &self.outputs {
            None => vec![format!("step {step}")],
            Some(_) if self.is_unchanged => vec![format!("step {step}: passes")],
            Some(Err(failure)) => {
                let why = paint.red(&output::escape(failure));
                vec![format!("step {why}; the message becomes a dead letter")]
            }
            Some(Ok(payloads)) if payloads.is_empty() => {
                vec![format!("step {step}: {}", paint.red("drops it"))]
            }
            Some(Ok(payloads)) => (payloads.iter())
                .map(|it| format!("step {step}: gives {}", paint.green(&output::escape(it))))
                .collect(),
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let outputs = self.outputs.as_ref();
        json!({
            "step": self.step.to_string(),
            "payloads": outputs.and_then(|it| it.as_ref().ok()),
            "error": outputs.and_then(|it| it.as_ref().err()),
        })
    }
}

fn outputs(run: StepRun) -> Result<Vec<String>, String> {
    let payloads = run.payloads.iter();
    let texts = payloads.map(|it| String::from_utf8_lossy(it.bytes()).into_owned());
    run.failure.map_or_else(|| Ok(texts.collect()), Err)
}
