//! What the steps make of archived messages. For the design see `docs/dev/design-operators.md#redrive-and-resend`.
//!
//! The bridge does not keep what it has sent, only its digest. So the present steps run on the original, and a
//! result with the digest of the trail is what was sent.

use std::time::{Duration, Instant};

use bridge_core::{
    BindingKey, Bytes, ClockHistory, Durability, Message, MessageId, StepId, StoredMessage,
    Timestamp,
};
use bridge_runtime::{BindingSpec, RouteSpec, StepFailure, StepResult, StepTrial};
use bridge_trail::ArchivedMessage;
use tokio::task::spawn_blocking;

use super::MessageFilter;
use crate::{Control, ControlError};

/// Longer than any timer of a step.
pub const FOR_EVER: Duration = Duration::from_secs(10 * 366 * 24 * 60 * 60);
/// How long one call runs steps, and how many bytes of results it keeps (I34).
const TIME_BUDGET: Duration = Duration::from_secs(2);
const MAX_RESULT_BYTES: usize = 2 << 20;
/// What a result costs apart from its payload.
const RESULT_OVERHEAD: usize = 64;

/// What the present steps of one binding make of an original, if they have seen no other message.
#[derive(Debug, Clone)]
pub struct StepPreview {
    /// The binding.
    pub binding: BindingKey,
    /// The steps that change the message, in their order.
    pub changed_by: Vec<StepId>,
    /// The payloads of the results.
    pub payloads: Vec<Bytes>,
    /// The error of the step that fails.
    pub failure: Option<StepFailure>,
    /// Whether the same steps would have given these results when the original arrived. This is not so if
    /// a step depends on earlier messages, or if the call had no time or room left for the results.
    pub is_exact: bool,
}

/// What the first steps of a binding make of one message, if no other one comes.
#[derive(Debug)]
pub struct SingleTrial {
    /// The steps after the message.
    pub trial: StepTrial,
    /// Their results, also those of their timers.
    pub results: Vec<StepResult>,
}

impl Control {
    /// For each original, the previews of the bindings that take it and match `filter`. The running steps do
    /// not notice this.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Failed`] if a step panics.
    pub async fn preview_steps(
        &self,
        filter: &MessageFilter,
        originals: Vec<ArchivedMessage>,
    ) -> Result<Vec<Vec<StepPreview>>, ControlError> {
        let (shared, which) = (self.running()?, filter.which.clone());
        let turn = shared.searching_content.clone().lock_owned().await;
        let previews = spawn_blocking(move || {
            let (_turn, topology) = (turn, shared.runtime.topology.current());
            let (began, mut room) = (Instant::now(), MAX_RESULT_BYTES);
            let of_original = |original: &ArchivedMessage| {
                let routes = topology
                    .routes
                    .iter()
                    .filter(|it| it.takes_archived(original));
                let bindings = routes.flat_map(|route| {
                    let bindings = route.keys().zip(&route.bindings);
                    bindings.map(move |(key, binding)| (key, route, binding))
                });
                let bindings = bindings.filter(|(key, ..)| which.matches_binding(key));
                let preview = |(key, route, binding): (_, &RouteSpec, &BindingSpec)| {
                    let mut preview = StepPreview::unknown(key);
                    if began.elapsed() < TIME_BUDGET {
                        let mut states = route.steps_of(binding).map(|it| it.step.durability());
                        preview.is_exact = states
                            .all(|it| matches!(it, Durability::Volatile | Durability::Optional));
                        preview.run(route, binding, original, &which.clock);
                        preview.fit_into(&mut room);
                    }
                    preview
                };
                bindings.map(preview).collect()
            };
            originals.iter().map(of_original).collect()
        });
        previews
            .await
            .map_err(|failure| ControlError::Failed(failure.to_string()))
    }
}

impl SingleTrial {
    /// Runs the first `count` steps on a message that arrives at the given time.
    pub fn of(
        route: &RouteSpec,
        binding: &BindingSpec,
        count: usize,
        (message, now): &(Message, Timestamp),
    ) -> Self {
        let stored = StoredMessage::new(
            MessageId::new(*now, [0; 10]),
            route.source.clone(),
            *now,
            message.clone(),
        );
        let mut trial = first_steps(route, binding, count);
        let results = [
            trial.advance_to(*now),
            trial.receive(stored),
            trial.advance_to(now.after(FOR_EVER)),
        ]
        .concat();
        Self { trial, results }
    }
}

impl StepPreview {
    const fn unknown(binding: BindingKey) -> Self {
        Self {
            binding,
            changed_by: Vec::new(),
            payloads: Vec::new(),
            failure: None,
            is_exact: false,
        }
    }

    /// Runs the first step, then the first two, and so on, to see which ones make a difference.
    fn run(
        &mut self,
        route: &RouteSpec,
        binding: &BindingSpec,
        original: &ArchivedMessage,
        clock: &ClockHistory,
    ) {
        let (id, source) = (original.id, route.source.clone());
        let received = clock.arrival(id, original.received).time;
        let stored = StoredMessage::new(id, source, received, original.message.clone());
        let mut before = vec![original.message.clone()];
        for (index, step) in route.steps_of(binding).enumerate() {
            let mut after: Vec<Message> = Vec::new();
            for result in first_steps(route, binding, index + 1).receive(stored.clone()) {
                match result {
                    Ok(stored) => after.push(stored.message),
                    Err(failure) => self.failure = Some(failure),
                }
            }
            self.changed_by.extend((after != before).then_some(step.id));
            before = after;
        }
        self.payloads = before.into_iter().map(|it| it.payload).collect();
    }

    /// Keeps the first results that fit.
    fn fit_into(&mut self, room: &mut usize) {
        let fitting = self.payloads.iter().map_while(|payload| {
            *room = room.checked_sub(payload.len() + RESULT_OVERHEAD)?;
            Some(())
        });
        let fitting = fitting.count();
        self.is_exact &= fitting == self.payloads.len();
        self.payloads.truncate(fitting);
    }
}

/// The first `count` steps of a binding, with an empty state. Those of the route come first.
fn first_steps(route: &RouteSpec, binding: &BindingSpec, count: usize) -> StepTrial {
    let (mut route, mut binding) = (route.clone(), binding.clone());
    binding
        .steps
        .truncate(count.saturating_sub(route.steps.len()));
    route.steps.truncate(count);
    StepTrial::new(&route, &binding)
}
