//! Runs the steps of a route and of its bindings on one message. For the design see
//! `docs/adr/0048-steps-run-before-the-store.md`.

mod state;

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Message, MessageId, MessageStage, OriginalRef, Payload, PayloadFormat, Step, StepError, StepId,
    StepInput, StepOutput, StoredMessage,
};

pub(crate) use self::state::{PendingMessage, StateAccess, StepMemory};
use crate::{BindingSpec, RouteSpec, StepSpec};

/// A receiver takes messages with the same value of this header for copies of one message.
const IDEMPOTENCY_HEADER: &str = "idempotency-key";
/// The most messages that the steps may make of one message, for one binding.
const MAX_MESSAGES: usize = 1_000;
/// The most bytes of these messages together.
const MAX_BYTES: u64 = 16 << 20;
/// A task that has run steps for this long lets other tasks run.
pub(crate) const TIME_SLICE: Duration = Duration::from_millis(2);

/// What the steps have made of one message so far.
#[derive(Debug, Clone)]
pub struct StepRun {
    /// The payloads that go on. Steps that change nothing keep the pointer.
    pub payloads: Rc<[Payload]>,
    /// What each step has done, unless it has let all messages go on. After a failure, this is the
    /// only entry.
    pub counts: Vec<StepCounts>,
    /// The id of the step that has failed, and its error. Then no payload goes on.
    pub failure: Option<String>,
    /// Names the received message, if the steps have changed it or have failed on it.
    pub(crate) original: Option<Arc<OriginalRef>>,
    work: u64,
}

/// What one step has done with the messages of one binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StepCounts {
    /// The step.
    pub step: StepId,
    /// The messages that it has dropped.
    pub dropped: u64,
    /// How many more messages it has made than it got.
    pub added: u64,
    /// The messages that it has failed on.
    pub failed: u64,
}

/// Runs steps without a bridge, with a state of its own.
#[derive(Debug)]
pub struct StepTrial(StepMemory);

/// A route that has steps, or whose bindings have some.
#[derive(Debug)]
pub(crate) struct RouteSteps {
    pub(crate) spec: RouteSpec,
    /// Names the state of the steps. A changed route gets a new one, because its bindings may not
    /// have got the messages that the steps remember.
    generation: u64,
}

/// The steps that the messages of one binding go through.
#[derive(Debug, Clone)]
pub(crate) struct BindingSteps {
    pub(crate) route: Arc<RouteSteps>,
    /// The position of the binding in its route.
    pub(crate) index: usize,
}

/// One message on its way through the steps of several bindings.
pub(crate) struct StepPass<'a> {
    stored: &'a StoredMessage,
    pub(crate) state: StateAccess<'a>,
    /// The message before the first step.
    pub(crate) unchanged: StepRun,
    /// The results of the steps of each route, by its generation.
    routes: Vec<(u64, StepRun)>,
}

// === impl StepRun ===

impl StepRun {
    pub(crate) fn new(message: &Message) -> Self {
        Self {
            payloads: Rc::new([Payload::new(message.payload.clone())]),
            counts: Vec::new(),
            failure: None,
            original: None,
            work: 0,
        }
    }

    /// Runs `steps`. Their state has the name `scope`.
    fn through(
        mut self,
        steps: &[StepSpec],
        scope: (u64, usize),
        stored: &StoredMessage,
        state: &mut StateAccess<'_>,
    ) -> Self {
        for (position, spec) in steps.iter().enumerate() {
            state.select(scope, position);
            let mut counts = StepCounts::new(spec.id);
            if let Err(error) = self.apply(&*spec.step, stored, state, &mut counts) {
                counts = StepCounts::new(spec.id);
                counts.failed = 1;
                (self.payloads, self.counts) = (Rc::new([]), Vec::new());
                self.failure = Some(format!("{}: {error}", spec.id));
            }
            if counts != StepCounts::new(spec.id) {
                self.counts.push(counts);
            }
        }
        self
    }

    fn apply(
        &mut self,
        step: &dyn Step,
        stored: &StoredMessage,
        state: &mut StateAccess<'_>,
        counts: &mut StepCounts,
    ) -> Result<(), StepError> {
        let (message, work) = (&stored.message, Cell::new(self.work));
        // Each new message has the topic and the properties of the original.
        let envelope = message.size() - message.payload.len() as u64;
        let (mut next, mut bytes, mut is_changed) = (Vec::new(), 0, false);
        for payload in self.payloads.iter() {
            let input = StepInput {
                topic: &message.topic,
                headers: &message.properties.user_properties,
                received: stored.received,
                payload,
                work: &work,
            };
            let output = catch_unwind(AssertUnwindSafe(|| step.apply(&input, state)));
            let output = output.map_err(|_| StepError::new("the step has panicked"))??;
            state.decided(matches!(output, StepOutput::Drop));
            is_changed |= !matches!(output, StepOutput::Pass);
            match output {
                StepOutput::Pass => next.push(payload.clone()),
                StepOutput::Drop => counts.dropped += 1,
                StepOutput::Replace(new) => {
                    let added = (new.len() as u64).checked_sub(1);
                    counts.added += added.ok_or_else(|| StepError::new("there is no output"))?;
                    let sizes = new.iter().map(|it| envelope + it.bytes().len() as u64);
                    bytes += sizes.sum::<u64>();
                    next.extend(new);
                }
            }
            if next.len() > MAX_MESSAGES || bytes > MAX_BYTES {
                return Err(StepError::new(format_args!(
                    "the steps may make at most {MAX_MESSAGES} messages and {} MiB of one message",
                    MAX_BYTES >> 20
                )));
            }
        }
        self.work = work.get();
        if is_changed {
            self.payloads = next.into();
        }
        Ok(())
    }

    /// The messages that go on. The first one keeps the id of `original`.
    pub(crate) fn messages(
        &self,
        original: &StoredMessage,
        new_id: &dyn Fn() -> MessageId,
    ) -> Vec<Arc<StoredMessage>> {
        let message = |(index, payload): (usize, &Payload)| {
            let mut stored = original.clone();
            stored.stage = MessageStage::Ready;
            stored.original = stored.original.or_else(|| self.original.clone());
            if index > 0 {
                stored.id = new_id();
                renew_idempotency_key(&mut stored);
            }
            let (message, bytes) = (&mut stored.message, payload.bytes());
            message.payload = bytes.clone();
            // A broker may refuse a payload that is not what its format says (MQTT 5 §3.3.2.3.2).
            (message.properties.payload_format)
                .take_if(|it| *it == PayloadFormat::Utf8 && str::from_utf8(bytes).is_err());
            Arc::new(stored)
        };
        self.payloads.iter().enumerate().map(message).collect()
    }

    /// The step for each message that was dropped.
    pub(crate) fn drops(&self) -> impl Iterator<Item = StepId> {
        (self.counts.iter()).flat_map(|counts| (0..counts.dropped).map(|_| counts.step))
    }
}

impl StepCounts {
    pub(crate) const fn new(step: StepId) -> Self {
        Self {
            step,
            dropped: 0,
            added: 0,
            failed: 0,
        }
    }
}

// === impl StepTrial ===

impl Default for StepTrial {
    fn default() -> Self {
        Self(StepMemory::new(MAX_BYTES))
    }
}

impl StepTrial {
    /// A trial whose state is no larger than that of the live steps.
    pub(crate) fn beside(live: &StepMemory) -> Self {
        Self(StepMemory::new(live.max_bytes.min(MAX_BYTES)))
    }

    /// Runs the first `count` steps that a message for `binding` goes through. The message arrives
    /// at the time `now`. Use one trial for one binding.
    pub fn run(
        &self,
        route: &RouteSpec,
        binding: &BindingSpec,
        count: usize,
        stored: &StoredMessage,
        now: Duration,
    ) -> StepRun {
        let mut pass = StepPass::new(stored, &self.0, now);
        let steps = route.steps_of(binding).take(count).cloned();
        if pass.clears(binding, 0) {
            return pass.unchanged;
        }
        let steps: Vec<_> = steps.collect();
        (pass.unchanged).through(&steps, (0, 0), stored, &mut pass.state)
    }
}

// === impl RouteSteps ===

impl RouteSteps {
    /// The steps of `route`, with the state of `before` if the route has not changed.
    pub(crate) fn new(route: &RouteSpec, before: Option<BindingSteps>) -> Option<Arc<Self>> {
        let before = before.map(|steps| steps.route);
        before.filter(|it| it.spec == *route).or_else(|| {
            route.has_steps().then(|| {
                let (spec, generation) = (route.clone(), rand::random());
                Arc::new(Self { spec, generation })
            })
        })
    }
}

// === impl StepPass ===

impl<'a> StepPass<'a> {
    pub(crate) fn new(stored: &'a StoredMessage, memory: &'a StepMemory, now: Duration) -> Self {
        let mut state = StateAccess::new(memory, &stored.message.topic, now);
        state.is_retained = stored.message.retain;
        Self {
            stored,
            state,
            unchanged: StepRun::new(&stored.message),
            routes: Vec::new(),
        }
    }

    /// Runs the steps of one binding. The steps of its route run only for the first of its bindings.
    ///
    /// `uses_state` is false for a message that is not simply the next one for all bindings of the
    /// route. The steps take it for new, and also the next message of its key.
    pub(crate) fn run(&mut self, steps: &BindingSteps, uses_state: bool) -> StepRun {
        let RouteSteps { spec, generation } = &*steps.route;
        let binding = spec.bindings.get(steps.index);
        let Some(binding) = binding.filter(|binding| !self.clears(binding, *generation)) else {
            return self.unchanged.clone();
        };
        let (stored, state) = (self.stored, &mut self.state);
        state.set_bypass(!uses_state);
        let known = self.routes.iter().find(|(route, _)| route == generation);
        let known = known.map(|(_, run)| run.clone());
        let run = known.unwrap_or_else(|| {
            let run =
                (self.unchanged.clone()).through(&spec.steps, (*generation, 0), stored, state);
            self.routes.push((*generation, run.clone()));
            run
        });
        let scope = (*generation, steps.index + 1);
        let mut run = run.through(&binding.steps, scope, stored, state);
        // A message that is simply dropped keeps its id and its payload.
        let is_changed = match &*run.payloads {
            [] => run.failure.is_some() || run.drops().nth(1).is_some(),
            _ => !Rc::ptr_eq(&run.payloads, &self.unchanged.payloads),
        };
        run.original = is_changed.then(|| {
            let key = spec.trail_key.as_ref();
            Arc::new(OriginalRef {
                id: stored.cause.map_or(stored.id, |cause| cause.id),
                key: key.and_then(|key| key.of(&stored.message)),
                is_resent: false,
            })
        });
        run
    }

    /// Whether the message clears a retained value. Then it passes all steps, and they forget the
    /// earlier messages of its topic.
    fn clears(&self, binding: &BindingSpec, generation: u64) -> bool {
        let message = &self.stored.message;
        let clears =
            message.payload.is_empty() && (message.retain || binding.retain.apply(message));
        if clears {
            self.state.clear_topic(generation);
        }
        clears
    }
}

/// Replaces the idempotency key of a further result of a split by its id. The position of the result
/// would not do, because it depends on what the steps remember.
fn renew_idempotency_key(stored: &mut StoredMessage) {
    let is_key = |name: &str| name.eq_ignore_ascii_case(IDEMPOTENCY_HEADER);
    let headers = &mut stored.message.properties.user_properties;
    if headers.iter().any(|(name, _)| is_key(name)) {
        headers.remove(is_key);
        headers.push(IDEMPOTENCY_HEADER, &stored.id.to_string());
    }
}
