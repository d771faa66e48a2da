//! Runs steps one after the other, with their state in a map and a clock that the test moves.

use std::cell::Cell;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::Expression;
use bridge_core::{
    Payload, Remembered, Step, StepArrivalKind, StepInput, StepOutput, StepState, Timestamp, Topic,
    UserProperties,
};
use bridge_steps::{Filter, Split, Transform};
use bytes::Bytes;

#[derive(Default)]
pub(crate) struct TestChain {
    steps: Vec<(Arc<dyn Step>, MapState)>,
    pub(crate) headers: UserProperties,
    pub(crate) is_retained: bool,
    /// The fuel that the last message took.
    pub(crate) work: u64,
}

#[derive(Default)]
struct MapState(HashMap<Vec<u8>, Remembered>);

pub(crate) fn jq(source: &str) -> Expression {
    Expression(source.into())
}

pub(crate) fn filter(source: &str) -> TestChain {
    TestChain::of(Filter::new(jq(source)).unwrap())
}

pub(crate) fn transform(source: &str) -> TestChain {
    TestChain::of(Transform::new(jq(source)).unwrap())
}

pub(crate) fn split(source: &str) -> TestChain {
    TestChain::of(Split::new(jq(source)).unwrap())
}

impl TestChain {
    pub(crate) fn of(step: impl Step + 'static) -> Self {
        Self::of_shared(Arc::new(step))
    }

    pub(crate) fn of_shared(step: Arc<dyn Step>) -> Self {
        let mut chain = Self::default();
        chain.steps.push((step, MapState::default()));
        chain
    }

    pub(crate) fn then(mut self, next: Self) -> Self {
        self.steps.extend(next.steps);
        self
    }

    pub(crate) fn wait(&mut self, seconds: u64) {
        for (_, state) in &mut self.steps {
            for remembered in state.0.values_mut() {
                remembered.age += Duration::from_secs(seconds);
            }
        }
    }

    /// None of the messages that have passed has been delivered.
    pub(crate) fn lose_all(&mut self) {
        for (_, state) in &mut self.steps {
            for remembered in state.0.values_mut() {
                remembered.is_undelivered = true;
            }
        }
    }

    pub(crate) fn passes(&mut self, topic: &str, payload: impl AsRef<[u8]>) -> bool {
        !self.run_on(topic, payload.as_ref()).unwrap().is_empty()
    }

    /// The payloads that come out, or the error.
    pub(crate) fn run(&mut self, payload: impl AsRef<[u8]>) -> Result<Vec<String>, String> {
        self.run_on("sensors/boiler", payload.as_ref())
    }

    fn run_on(&mut self, topic: &str, payload: &[u8]) -> Result<Vec<String>, String> {
        let budget = bridge_core::work_budget(payload.len());
        let (topic, work) = (Topic::parse(topic).unwrap(), Cell::new(budget));
        let mut payloads = vec![Payload::new(Bytes::copy_from_slice(payload))];
        for (step, state) in &mut self.steps {
            for payload in std::mem::take(&mut payloads) {
                let input = StepInput {
                    topic: &topic,
                    headers: &self.headers,
                    received: Timestamp::from_millis(1_800_000_000_123).into(),
                    arrival: StepArrivalKind::First,
                    payload: &payload,
                    is_revision: false,
                    is_retained: self.is_retained,
                    work_left: &work,
                };
                let output = step.apply(&input, state);
                self.work = budget - work.get();
                match output.map_err(|error| error.to_string())? {
                    StepOutput::Pass => payloads.push(payload),
                    StepOutput::Drop | StepOutput::Merge(_) => {}
                    StepOutput::Replace(new) => payloads.extend(new),
                }
            }
        }
        let text = |payload: &Payload| String::from_utf8_lossy(payload.bytes()).into_owned();
        Ok(payloads.iter().map(text).collect())
    }
}

impl StepState for MapState {
    fn recall(&mut self, key: &[u8]) -> Option<Remembered> {
        self.0.get(key).cloned()
    }

    fn remember(&mut self, key: &[u8], value: Bytes) {
        let remembered = Remembered {
            value,
            age: Duration::ZERO,
            is_undelivered: false,
        };
        self.0.insert(key.to_vec(), remembered);
    }
}
