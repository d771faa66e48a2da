//! Simple steps, and a fixture whose route has them.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bridge_core::{
    Durability, Message, Payload, Step, StepError, StepId, StepInput, StepOutput, StepState,
};
use bridge_runtime::{DeliveryMode, RouteSpec, StepSpec};
use futures_util::future::LocalBoxFuture;

use crate::{Fixture, Setup, wait_until};

/// Steps that take the payload as text.
#[derive(Debug)]
pub enum TextStep {
    /// Drops the payloads that begin with `-`, and counts its calls.
    Positive(Arc<AtomicU64>),
    /// Fails on the payloads that begin with `x`, and panics on `!`.
    Fussy,
    /// Splits the payload at its commas.
    Split,
    /// Drops a payload that equals the last one of its topic.
    Changed,
    /// Saves the payload under itself, and drops the message. `many` saves one MiB for each new key until that fails.
    Saved,
    /// Emits the payload as a result, which it may correct later if this is `true`.
    Emit(bool),
}

impl Step for TextStep {
    fn durability(&self) -> Durability {
        match self {
            Self::Saved | Self::Emit(_) => Durability::Results,
            _ => Durability::Volatile,
        }
    }

    fn revises_results(&self) -> bool {
        matches!(self, Self::Emit(true))
    }

    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let (bytes, key) = (input.payload.bytes(), input.topic.as_str().as_bytes());
        let text = str::from_utf8(bytes).unwrap();
        Ok(match self {
            Self::Positive(calls) => {
                calls.fetch_add(1, Ordering::Relaxed);
                if text.starts_with('-') {
                    return Ok(StepOutput::Drop);
                }
                StepOutput::Pass
            }
            Self::Fussy if text.starts_with('x') => return Err(StepError::new("not a number")),
            Self::Fussy if text == "!" => unreachable!("a defect of the step"),
            Self::Saved if text == "many" => {
                let state = state.durable()?;
                let mut keys = 0_u64..;
                return keys
                    .try_for_each(|key| {
                        state.save(&key.to_le_bytes(), vec![0; 1 << 20].into(), None)
                    })
                    .map(|()| StepOutput::Drop);
            }
            Self::Saved => {
                state.durable()?.save(bytes, bytes.clone(), None)?;
                StepOutput::Drop
            }
            Self::Emit(_) => {
                let state = state.durable()?;
                let id = state.result_id(bytes, input.time());
                state.emit(id, input.payload.clone(), None);
                StepOutput::Merge(id)
            }
            Self::Fussy => StepOutput::Pass,
            Self::Split => {
                let parts = text.split(',').map(|part| Payload::new(part.to_owned()));
                StepOutput::Replace(parts.collect())
            }
            Self::Changed
                if state
                    .recall(key)
                    .is_some_and(|last| last.value == bytes && !last.is_undelivered) =>
            {
                StepOutput::Drop
            }
            Self::Changed => {
                state.remember(key, bytes.clone());
                StepOutput::Pass
            }
        })
    }
}

/// These steps for a binding, or for a route.
pub fn specs(of_binding: bool, steps: impl IntoIterator<Item = TextStep>) -> Vec<StepSpec> {
    let spec = |(position, step): (u8, TextStep)| {
        let kind = format!("{step:?}").to_lowercase();
        StepSpec {
            id: StepId::new(of_binding, position, kind.split('(').next().unwrap()),
            settings: serde_json::Value::Null,
            shown: Arc::default(),
            step: Arc::new(step),
        }
    };
    (1..).zip(steps).map(spec).collect()
}

/// [`TextStep::Positive`] with a counter that nobody reads.
pub fn positive() -> TextStep {
    TextStep::Positive(Arc::default())
}

/// Starts a route with these steps, and with `own` at its last binding.
pub fn start(setup: Setup, route: Vec<TextStep>, own: Vec<TextStep>) -> (Fixture, RouteSpec) {
    let mut spec = setup.route();
    spec.steps = specs(false, route);
    spec.bindings.last_mut().unwrap().steps = specs(true, own);
    let mut fixture = setup.start();
    fixture.reload(&spec);
    (fixture, spec)
}

/// The settings for a route with `store_and_forward`.
pub fn stores() -> Setup {
    Setup::new(DeliveryMode::StoreAndForward)
}

/// Delivers these payloads with the topic `t`. An empty one is retained.
pub fn arrive(fixture: &Fixture, payloads: &[&str]) {
    for payload in payloads {
        fixture.source.arrive_with("t", |message| {
            message.payload = (*payload).to_owned().into();
            message.retain = payload.is_empty();
        });
    }
}

/// Waits until a destination has as many messages as `expected`, and compares them.
pub fn gets<'a>(fixture: &'a Fixture, n: usize, expected: &'a [&str]) -> LocalBoxFuture<'a, ()> {
    Box::pin(async move {
        let sink = &fixture.sinks[n];
        wait_until("the messages", || sink.messages().len() >= expected.len()).await;
        let messages = sink.messages();
        let payloads = messages
            .iter()
            .map(|it| str::from_utf8(&it.payload).unwrap());
        assert_eq!(payloads.collect::<Vec<_>>(), expected, "binding {n}");
        let has_headers = |it: &Message| !it.properties.user_properties.is_empty();
        assert!(!messages.iter().any(has_headers), "{messages:?}");
    })
}
