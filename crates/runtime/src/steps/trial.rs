//! Runs the steps and the templates of one binding without a bridge: for `tests`, `explain` and a resend.

mod resend;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    ArrivalTime, ConnectionLimits, DeviceFault, MemoryBudget, MessageId, Outgoing, QoS, Reason,
    StepArrivalKind, StoredMessage, Timestamp,
};

pub use self::resend::ResendTrial;
use super::{BindingSteps, EmittedResult, RouteState, RouteSteps, StepMemory, StepPass, StepRun};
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

    fn within(route: &RouteSpec, binding: &BindingSpec, budget: MemoryBudget) -> Self {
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

    /// Runs the steps on a message that arrives at its time `received`.
    pub fn receive(&mut self, stored: StoredMessage) -> Vec<StepResult> {
        let (mut waiting, mut results) = (VecDeque::from([stored]), Vec::new());
        while let Some(stored) = waiting.pop_front() {
            let (run, emitted) =
                self.run((&stored, stored.received.into()), StepArrivalKind::First);
            results.extend(results_of(&stored, run));
            waiting.extend(
                emitted
                    .into_iter()
                    .map(|it| Arc::unwrap_or_clone(it.stored)),
            );
        }
        results
    }

    /// Runs the steps on one message, and not on the results that they emit.
    fn run(
        &self,
        (stored, received): (&StoredMessage, ArrivalTime),
        arrival: StepArrivalKind,
    ) -> (StepRun, Vec<EmittedResult>) {
        let now = Duration::from_millis(received.estimate.unwrap_or(received.time).as_millis());
        let mut pass = StepPass::new((stored, received), &self.memory, now, arrival);
        let run = pass.run(&self.steps, true);
        if let Some(state) = &self.steps.route.state {
            state.table.lock().forget_changes();
        }
        (run, pass.emitted)
    }

    /// Lets the time pass until `until`, and returns the results of the timers that expire. The first call
    /// sets the clock.
    pub fn advance_to(&mut self, until: Timestamp) -> Vec<StepResult> {
        let mut results = Vec::new();
        while let Some(emitted) = self.next_timer(until) {
            for result in emitted {
                results.extend(self.receive(Arc::unwrap_or_clone(result.stored)));
            }
        }
        results
    }

    /// Lets the time pass until the next timer expires, and runs it; `None` if `until` comes first.
    fn next_timer(&mut self, until: Timestamp) -> Option<Vec<EmittedResult>> {
        let (route, now) = (&self.steps.route, self.now.get_or_insert(until));
        let mut table = route.state.as_ref()?.table.lock();
        let (before, end) = (table.clock(), table.clock() + until.since(*now));
        let passed = table
            .first_deadline(end)
            .unwrap_or(end)
            .saturating_sub(before);
        table.advance(passed);
        drop(table);
        *now = now.after(passed);
        route.run_timer(before + passed, *now)
    }

    /// The devices whose times the step `time` has taken for wrong.
    pub fn wrong_clocks(&self) -> Vec<String> {
        self.steps
            .route
            .device_faults
            .devices(DeviceFault::WrongClock)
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
            connections: 1,
            maximum_packet_size: None,
            maximum_qos: QoS::ExactlyOnce,
            retain_available: true,
        };
        let route = &self.steps.route.spec.name;
        let outgoing = mapping::outgoing(
            (stored, stored.received.into()),
            None,
            route,
            &self.binding,
            &limits,
            stored.received,
        );
        outgoing.map_err(|error| match error {
            MappingError::Expired => (Reason::Expired, String::new()),
            MappingError::Refused(reason) => (reason, String::new()),
            MappingError::Explained(reason, detail) => (reason, detail),
        })
    }
}

/// The messages that go on, or the failure.
fn results_of(stored: &StoredMessage, run: StepRun) -> impl Iterator<Item = StepResult> + use<> {
    let messages = run.messages(stored, &|| MessageId::new(stored.received, rand::random()));
    let messages = messages.into_iter().map(|it| Ok(Arc::unwrap_or_clone(it)));
    messages.chain(run.failure.map(StepFailure).map(Err))
}
