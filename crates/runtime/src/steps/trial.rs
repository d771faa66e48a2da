//! Runs the steps and the templates of one binding without a bridge: for `tests`, `explain` and a resend.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    ConnectionLimits, Durability, MemoryBudget, MessageId, Outgoing, QoS, Reason, StepArrivalKind,
    StoredMessage, Timestamp,
};

use super::{BindingSteps, RouteState, RouteSteps, StepMemory, StepPass};
use crate::route::mapping::{self, MappingError};
use crate::{BindingSpec, RouteSpec};

/// The steps of one binding, with a state of their own. They run the code of the live path.
#[derive(Debug)]
pub struct StepTrial {
    steps: BindingSteps,
    binding: BindingSpec,
    memory: StepMemory,
    /// The time up to which the timers have run.
    now: Option<Timestamp>,
}

/// A message for the binding, or the error of the step that has made a dead letter.
pub type StepResult = Result<StoredMessage, StepFailure>;

/// A step has failed on a message. The text names the step, and is the reason of the dead letter.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, thiserror::Error)]
#[error("{0}")]
pub struct StepFailure(String);

impl StepTrial {
    /// The steps of `route` and of its `binding`, with an empty state.
    pub fn new(route: &RouteSpec, binding: &BindingSpec) -> Self {
        Self::within(route, binding, MemoryBudget::default())
    }

    pub(crate) fn within(route: &RouteSpec, binding: &BindingSpec, budget: MemoryBudget) -> Self {
        let memory = StepMemory::new(budget);
        let state = route
            .state_queue()
            .map(|queue| RouteState::new(queue, memory.durable.clone()));
        let spec = RouteSpec {
            bindings: vec![binding.clone()],
            ..route.clone()
        };
        let route = Arc::new(RouteSteps::of(spec, state));
        let steps = BindingSteps { route, index: 0 };
        Self {
            steps,
            binding: binding.clone(),
            memory,
            now: None,
        }
    }

    /// Copies the state of the `live` steps that is for [lookups](Durability::Lookup).
    pub(crate) fn copy_lookups(&self, live: &RouteState) {
        let route = &self.steps.route;
        let lookups =
            (route.durable.iter()).filter(|it| it.spec.step.durability() == Durability::Lookup);
        let Some(state) = &route.state else { return };
        for step in lookups {
            let (live, mut own) = (live.table.lock(), state.table.lock());
            for (key, saved) in live.iter().filter(|(key, _)| key.starts_with(&step.name)) {
                own.set(key.clone(), Some(saved.clone()));
            }
        }
    }

    /// Runs the steps on a message that arrives at its time `received`.
    pub fn receive(&mut self, stored: StoredMessage) -> Vec<StepResult> {
        let (mut waiting, mut results) = (VecDeque::from([stored]), Vec::new());
        while let Some(stored) = waiting.pop_front() {
            let now = Duration::from_millis(stored.received.as_millis());
            let mut pass = StepPass::new(&stored, &self.memory, now, StepArrivalKind::First);
            let run = pass.run(&self.steps, true);
            let messages =
                run.messages(&stored, &|| MessageId::new(stored.received, rand::random()));
            results.extend(messages.into_iter().map(|it| Ok(Arc::unwrap_or_clone(it))));
            results.extend(run.failure.map(StepFailure).map(Err));
            waiting.extend(
                pass.emitted
                    .into_iter()
                    .map(|it| Arc::unwrap_or_clone(it.stored)),
            );
        }
        if let Some(state) = &self.steps.route.state {
            state.table.lock().forget_changes();
        }
        results
    }

    /// Lets the time pass until `until`, and returns the results of the timers that expire. The first call
    /// sets the clock.
    pub fn advance_to(&mut self, until: Timestamp) -> Vec<StepResult> {
        let (route, mut results) = (self.steps.route.clone(), Vec::new());
        let mut now = *self.now.get_or_insert(until);
        while let Some(state) = &route.state {
            let mut table = state.table.lock();
            let (before, end) = (table.clock(), table.clock() + until.since(now));
            let deadline = table.first_deadline(end);
            let passed = deadline.unwrap_or(end).saturating_sub(before);
            table.advance(passed);
            drop(table);
            now = now.after(passed);
            let Some(emitted) = route.run_timer(before + passed, now) else {
                break;
            };
            for result in emitted {
                results.extend(self.receive(Arc::unwrap_or_clone(result.stored)));
            }
        }
        self.now = Some(now);
        results
    }

    /// `text` without the secrets of the headers and parameters of the binding.
    pub fn without_secrets(&self, text: &str) -> String {
        bridge_core::secrets::mask(
            text,
            self.binding.envelope.secrets.iter().map(String::as_str),
        )
    }

    /// What the binding would send for a result.
    ///
    /// # Errors
    /// The reason of the dead letter that it would become, with its text.
    pub fn outgoing(&self, stored: &StoredMessage) -> Result<Outgoing, (Reason, String)> {
        let limits = ConnectionLimits {
            window: u16::MAX,
            maximum_packet_size: None,
            maximum_qos: QoS::ExactlyOnce,
            retain_available: true,
        };
        let route = &self.steps.route.spec.name;
        let outgoing =
            mapping::outgoing(stored, None, route, &self.binding, &limits, stored.received);
        outgoing.map_err(|error| match error {
            MappingError::Expired => (Reason::Expired, String::new()),
            MappingError::Refused(reason) => (reason, String::new()),
            MappingError::Template(reason, detail) => (reason, detail),
        })
    }
}
