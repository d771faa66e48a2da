//! Runs the steps of a route and of its bindings on one message. For the design see
//! `docs/dev/design-steps.md#where-steps-run`.

mod device_faults;
mod durable;
mod state;
mod table;
mod trial;
mod writer;

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::secrets::quote;
use bridge_core::{
    ArrivalTime, DeviceFault, Durability, DurableState as _, EventTime, MAX_PART_BYTES, MAX_PARTS,
    MessageId, MessageStage, Name, OriginalRef, Payload, Step, StepArrivalKind, StepError, StepId,
    StepInput, StepOutput, StoredMessage, Timestamp, Topic, work_budget,
};
use bridge_trail::{DropPolicy, MessageOutcome};
use tracing::error;

use self::device_faults::DeviceFaults;
pub(crate) use self::durable::RouteState;
use self::durable::{Emission, HeldMessage, StateTransaction};
pub(crate) use self::durable::{EmittedResult, MAX_WRITE_WAIT};
pub(crate) use self::state::{PendingMessage, StateAccess, StepMemory};
pub use self::trial::{ResendTrial, StepFailure, StepResult, StepTrial};
pub(crate) use self::writer::StateWriter;
use crate::{BindingSpec, DurableStep, RetainPolicy, RouteSpec, StepSpec};

/// A receiver takes messages with the same value of this header for copies of one message.
const IDEMPOTENCY_HEADER: &str = "idempotency-key";
/// A task that has run steps for this long lets other tasks run.
pub(crate) const TIME_SLICE: Duration = Duration::from_millis(2);

/// What the steps have made of one message so far.
#[derive(Debug, Clone)]
pub(crate) struct StepRun {
    /// The payloads that go on. Steps that change nothing keep the pointer.
    pub(crate) payloads: Rc<[Payload]>,
    /// What each step has done, unless it has let all messages go on. After a failure, this is the
    /// only entry.
    pub(crate) counts: Vec<StepCounts>,
    /// The id of the step that has failed, and its error. Then no payload goes on.
    pub(crate) failure: Option<String>,
    /// Names the received message, if the steps have changed it or have failed on it.
    pub(crate) original: Option<Arc<OriginalRef>>,
    /// The results that have taken in the merged messages.
    merged: Vec<MessageId>,
    /// How far the latest own time of these is ahead of their arrival.
    lead: Duration,
    /// Whether a wrong clock of the bridge would spoil what the steps have made of the message.
    pub(crate) relies_on_clock: bool,
    /// How far an own time was ahead of the clock, if that clock was known to be behind.
    pub(crate) doubted_lead: Option<Duration>,
    /// See [`StepInput::is_revision`].
    is_revision: bool,
    /// See [`StepInput::is_retained`].
    is_retained: bool,
    work_left: u64,
}

/// What one step has done with the messages of one binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StepCounts {
    /// The step.
    pub step: StepId,
    /// The messages that it has dropped.
    pub dropped: u64,
    /// The messages that it has made a part of a result.
    pub merged: u64,
    /// The further parts of splits, and the results that it has emitted.
    pub added: u64,
    /// The messages that it has failed on.
    pub failed: u64,
}

/// A route that has steps, or whose bindings have some.
#[derive(Debug)]
pub(crate) struct RouteSteps {
    pub(crate) spec: RouteSpec,
    /// Names the state of the steps. A changed route gets a new one, because its bindings may not
    /// have got the messages that the steps remember.
    generation: u64,
    durable: Vec<DurableStep>,
    /// Set if there are durable steps.
    pub(crate) state: Option<Arc<RouteState>>,
    pub(crate) device_faults: DeviceFaults,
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
    received: ArrivalTime,
    pub(crate) state: StateAccess<'a>,
    /// The message before the first step.
    pub(crate) unchanged: StepRun,
    /// The results of the steps of each route, by its generation.
    routes: Vec<(u64, StepRun)>,
    arrival: StepArrivalKind,
    /// The durable states that the message has changed.
    pub(crate) changed: Vec<Arc<RouteState>>,
    pub(crate) emitted: Vec<EmittedResult>,
}

// === impl StepRun ===

impl StepRun {
    pub(crate) fn new(stored: &StoredMessage) -> Self {
        let mut payload = Payload::new(stored.message.payload.clone());
        payload.time = stored.own_time();
        Self {
            payloads: Rc::new([payload]),
            counts: Vec::new(),
            failure: None,
            original: None,
            merged: Vec::new(),
            lead: Duration::ZERO,
            relies_on_clock: false,
            doubted_lead: None,
            is_revision: false,
            is_retained: stored.message.retain,
            work_left: work_budget(stored.message.payload.len()),
        }
    }

    /// Records the own times that nothing has checked, because the clock was known to be behind.
    fn note_own_times(&mut self, shown: EventTime) {
        let times = self.payloads.iter().filter_map(|it| it.time);
        for time in times.filter(|time| *time != shown) {
            self.relies_on_clock |= time < Timestamp::EARLIEST_VALID.into();
            self.doubted_lead = self.doubted_lead.max(Some(time.since(shown)));
        }
    }

    /// No message goes on, and only the failure counts.
    fn fail(&mut self, step: StepId, error: &StepError) {
        let counts = StepCounts {
            failed: 1,
            ..StepCounts::new(step)
        };
        (self.payloads, self.counts, self.merged) = (Rc::new([]), vec![counts], Vec::new());
        self.failure = Some(format!("{step}: {error}"));
    }

    fn apply(
        &mut self,
        step: &dyn Step,
        (stored, received, arrival): (&StoredMessage, ArrivalTime, StepArrivalKind),
        state: &mut StateAccess<'_>,
        counts: &mut StepCounts,
    ) -> Result<(), StepError> {
        let (message, work) = (&stored.message, Cell::new(self.work_left));
        // Each new message has the topic and the properties of the original.
        let envelope = message.size() - message.payload.len() as u64;
        let (mut next, mut bytes, mut is_changed) = (Vec::new(), 0, false);
        for payload in self.payloads.iter() {
            let input = StepInput {
                topic: &message.topic,
                headers: &message.properties.user_properties,
                received,
                arrival,
                payload,
                is_revision: self.is_revision,
                is_retained: self.is_retained,
                work_left: &work,
            };
            state.own_time = payload.time;
            self.relies_on_clock |= step.outputs_arrival(&input);
            let output = without_panic(|| step.apply(&input, state))?;
            state.decided(matches!(output, StepOutput::Drop));
            is_changed |= !matches!(output, StepOutput::Pass);
            match output {
                StepOutput::Pass => next.push(payload.clone()),
                StepOutput::Drop => counts.dropped += 1,
                StepOutput::Merge(_) if arrival == StepArrivalKind::Redriven => {
                    return Err(StepError::new("a redriven message cannot be merged"));
                }
                StepOutput::Merge(result) => {
                    counts.merged += 1;
                    self.merged.push(result);
                    let arrived = received.estimate.unwrap_or(received.time);
                    self.lead = self.lead.max(input.time().since(arrived.into()));
                }
                StepOutput::Replace(mut new) => {
                    for part in &mut new {
                        part.inherit(payload);
                    }
                    let added = (new.len() as u64).checked_sub(1);
                    counts.added += added.ok_or_else(|| StepError::new("there is no output"))?;
                    let sizes = new.iter().map(|it| envelope + it.bytes().len() as u64);
                    bytes += sizes.sum::<u64>();
                    next.extend(new);
                }
            }
            if next.len() > MAX_PARTS || bytes > MAX_PART_BYTES {
                return Err(StepError::new(format_args!(
                    "the steps may make at most {MAX_PARTS} messages and {} MiB of one message",
                    MAX_PART_BYTES >> 20
                )));
            }
        }
        self.work_left = work.get();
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
            // If only the first parts were stored, the repeat of the source has to bring the others.
            stored.exchange.take_if(|_| self.payloads.len() > 1);
            stored.original = stored.original.or_else(|| self.original.clone());
            if payload.time != stored.own_time()
                && let Some(original) = &mut stored.original
            {
                Arc::make_mut(original).time = payload.time;
            }
            if index > 0 {
                let is_result = original.emitted_by().is_some() && original.cause.is_none();
                stored.id = if is_result {
                    id_of_part(original.id, index)
                } else {
                    new_id()
                };
                renew_idempotency_key(&mut stored);
            }
            payload.write_to(&mut stored.message, stored.received);
            Arc::new(stored)
        };
        self.payloads.iter().enumerate().map(message).collect()
    }

    /// The outcome of each message that was dropped or merged.
    pub(crate) fn outcomes(&self) -> impl Iterator<Item = MessageOutcome> {
        let dropped = |counts: &StepCounts| {
            let outcome = MessageOutcome::Dropped(DropPolicy::Step(counts.step));
            (0..counts.dropped).map(move |_| outcome)
        };
        let merged = self.merged.iter().copied().map(MessageOutcome::Merged);
        self.counts.iter().flat_map(dropped).chain(merged)
    }
}

impl StepCounts {
    pub(crate) const fn new(step: StepId) -> Self {
        Self {
            step,
            dropped: 0,
            merged: 0,
            added: 0,
            failed: 0,
        }
    }
}

// === impl RouteSteps ===

impl RouteSteps {
    /// The steps of `route`, with the memory of `before` if the route has not changed.
    pub(crate) fn new(
        route: &RouteSpec,
        before: Option<BindingSteps>,
        state: Option<Arc<RouteState>>,
    ) -> Option<Arc<Self>> {
        let before = before.map(|steps| steps.route);
        (before.filter(|it| it.spec == *route)).or_else(|| {
            route
                .has_steps()
                .then(|| Arc::new(Self::of(route.clone(), state)))
        })
    }

    fn of(spec: RouteSpec, state: Option<Arc<RouteState>>) -> Self {
        let (durable, generation) = (spec.durable_steps(), rand::random());
        state
            .as_ref()
            .inspect(|state| state.set_steps(&spec, &durable));
        Self {
            spec,
            generation,
            durable,
            state,
            device_faults: DeviceFaults::default(),
        }
    }

    /// A message that has passed these steps will not be delivered.
    pub(crate) fn note_undelivered(&self, memory: &StepMemory, stored: &StoredMessage) {
        memory.note_undelivered(self.generation, &stored.message.topic, stored.received);
    }

    /// Runs the first timer that expires at `until` on the clock of the state, and returns its results.
    /// `None` if there is no such timer.
    pub(crate) fn run_timer(&self, until: Duration, now: Timestamp) -> Option<Vec<EmittedResult>> {
        let state = self.state.as_ref()?;
        let (key, topic) = state.table.lock().expire(until)?;
        state.changed.notify_one();
        let mut steps = self.durable.iter();
        let Some((step, key)) =
            steps.find_map(|step| Some((step, key.strip_prefix(&step.name[..])?)))
        else {
            return Some(Vec::new());
        };
        let expire = |changes: &mut StateTransaction| step.spec.step.on_timer(key, now, changes);
        Some(self.call_without_message(state, step, (&topic, now), expire))
    }

    /// Ends up to `most` keys of the first step that gets no more messages and still has some. Returns their
    /// results; `None` if there is no such step, or if postponed results have yet to reach it.
    /// If the route `is_drained`, no step gets messages any more.
    pub(crate) fn end_keys(
        &self,
        is_drained: bool,
        most: usize,
        now: Timestamp,
    ) -> Option<Vec<EmittedResult>> {
        let (state, spec) = (self.state.as_ref()?, &self.spec);
        let is_unfed = |at| spec.bindings.get(at).is_some_and(|it| !spec.feeds(it));
        let mut ended =
            (self.durable.iter()).filter(|it| is_drained || it.binding.is_some_and(is_unfed));
        let (step, keys) = ended.find_map(|step| {
            let table = state.table.lock();
            let own = table.iter().filter_map(|(key, saved)| {
                Some((key.strip_prefix(&*step.name)?.to_vec(), saved.topic.clone()))
            });
            Some((step, own.take(most).collect::<Vec<_>>())).filter(|(_, keys)| !keys.is_empty())
        })?;
        // An alarm behind an `aggregate` has to see the last windows before it ends.
        let binding = step.binding.and_then(|at| spec.bindings.get(at));
        let reaches_step = |result: &EmittedResult| {
            let is_on_its_way = result.queue.as_ref().map_or(is_drained, |queue| {
                binding.is_some_and(|it| it.queue_key == *queue)
            });
            is_on_its_way && result.stored.emitted_by() != Some(step.stable_id)
        };
        if state.has_postponed(spec, reaches_step) {
            return None;
        }
        state.changed.notify_one();
        let end = |(key, topic): (Vec<u8>, Topic)| {
            let end = |changes: &mut StateTransaction| step.spec.step.on_end(&key, changes);
            let results = self.call_without_message(state, step, (&topic, now), end);
            let mut deletion = StateTransaction::new(state, step, &topic);
            deletion.delete(&key);
            deletion.commit();
            results
        };
        Some(keys.into_iter().flat_map(end).collect())
    }

    /// Lets `call` change the state of `step`, and returns what it has emitted.
    fn call_without_message(
        &self,
        state: &Arc<RouteState>,
        step: &DurableStep,
        (topic, now): (&Topic, Timestamp),
        call: impl FnOnce(&mut StateTransaction) -> Result<(), StepError>,
    ) -> Vec<EmittedResult> {
        let mut transaction = StateTransaction::new(state, step, topic).without_limit();
        if let Err(error) = without_panic(|| call(&mut transaction)) {
            error!(event = "step_timer_failed", route = %self.spec.name, step = %step.spec.id, %topic, error = quote(error), "a timer of a step has failed, so its result is missing");
            return Vec::new();
        }
        let results = transaction.commit().1.into_iter();
        let result = |result| self.result(state, step, result, (&self.spec.source, topic, now));
        results.map(result).collect()
    }

    fn result(
        &self,
        state: &Arc<RouteState>,
        step: &DurableStep,
        result: Emission,
        (session, topic, now): (&Name, &Topic, Timestamp),
    ) -> EmittedResult {
        // The times of results must not decrease. A reading may have been received before a timer
        // emitted a result, but be processed after it. Its correction must not look older than that
        // result.
        let latest = state
            .latest_result
            .fetch_max(now.as_millis(), Ordering::Relaxed);
        let origin = (session, topic, now.max(Timestamp::from_millis(latest)));
        let binding = step.binding.and_then(|at| self.spec.bindings.get(at));
        let queue = binding.map(|it| it.queue_key.clone());
        EmittedResult {
            is_urgent: !step.spec.step.revises_results(),
            ..EmittedResult::new((state, queue, step.stable_id), result, origin)
        }
    }
}

// === impl StepPass ===

impl<'a> StepPass<'a> {
    pub(crate) fn new(
        (stored, received): (&'a StoredMessage, ArrivalTime),
        memory: &'a StepMemory,
        now: Duration,
        arrival: StepArrivalKind,
    ) -> Self {
        let mut state = StateAccess::new(memory, &stored.message.topic, now);
        state.is_retained = stored.message.retain;
        state.received = stored.received;
        Self {
            stored,
            received,
            state,
            unchanged: StepRun::new(stored),
            routes: Vec::new(),
            arrival,
            changed: Vec::new(),
            emitted: Vec::new(),
        }
    }

    /// Runs the steps of one binding. The steps of its route run only for the first of its bindings.
    ///
    /// `uses_state` is false for a message that is out of order, or that does not go to all
    /// bindings of the route. The steps then treat this message as new, and also the next message
    /// of its key.
    pub(crate) fn run(&mut self, steps: &BindingSteps, uses_state: bool) -> StepRun {
        let (route, stored) = (&*steps.route, self.stored);
        let Some(binding) = route.spec.bindings.get(steps.index) else {
            return self.unchanged.clone();
        };
        if let Some(run) = self.clear(route, binding) {
            self.discard_held(route, steps.index);
            return run;
        }
        self.state.set_bypass(!uses_state);
        let known = self.routes.iter().find(|(it, _)| *it == route.generation);
        let known = known.map(|(_, run)| run.clone());
        let run = known.unwrap_or_else(|| {
            let mut run = self.unchanged.clone();
            run.is_retained |= route.spec.retains_always();
            let run = self.through(run, route, None, &route.spec.steps);
            self.routes.push((route.generation, run.clone()));
            run
        });
        let mut run = self.through(run, route, Some(steps.index), &binding.steps);
        // A message that is simply dropped keeps its id and its payload.
        let is_changed = match &*run.payloads {
            [] => run.failure.is_some() || run.outcomes().nth(1).is_some(),
            _ => !Rc::ptr_eq(&run.payloads, &self.unchanged.payloads),
        };
        run.original = is_changed.then(|| {
            let key = route.spec.trail_key.as_ref();
            let id = stored.cause.map_or(stored.id, |cause| cause.id);
            Arc::new(OriginalRef {
                key: key.and_then(|key| key.of(&stored.message)),
                ..OriginalRef::of(id)
            })
        });
        run
    }

    /// Runs the `steps` of `route`, or of its `binding` with this index.
    fn through(
        &mut self,
        mut run: StepRun,
        route: &RouteSteps,
        binding: Option<usize>,
        steps: &[StepSpec],
    ) -> StepRun {
        let own = route.durable.iter().filter(|step| step.binding == binding);
        let first = match self.stored.emitted_by() {
            Some(id) if id.is_of_binding() == binding.is_some() => {
                let Some(emitter) = own.clone().find(|step| step.stable_id == id) else {
                    run.fail(
                        id,
                        &StepError::new(
                            "this message is a result of a step that is no longer there",
                        ),
                    );
                    return run;
                };
                let added = (self.arrival != StepArrivalKind::Redriven).into();
                run.counts.push(StepCounts {
                    added,
                    ..StepCounts::new(emitter.spec.id)
                });
                run.is_revision = emitter.spec.step.revises_results();
                emitter.index + 1
            }
            Some(id) if id.is_of_binding() => steps.len(),
            _ => 0,
        };
        for (index, spec) in steps.iter().enumerate().skip(first) {
            let scope = (route.generation, binding.map_or(0, |at| at + 1));
            self.state.select(scope, index);
            let durable = route
                .state
                .as_ref()
                .zip(own.clone().find(|step| step.index == index));
            let durability = spec.step.durability();
            let is_lookup = durability == Durability::Lookup;
            self.state.transaction = durable.map(|(state, step)| {
                // Prefer the reading's own time for the digest, because a redelivery has a
                // different time of arrival.
                let (mut times, arrival) = (
                    run.payloads.iter().filter_map(|it| it.time),
                    self.received.time.into(),
                );
                let time = times
                    .clone()
                    .find(|time| *time != arrival)
                    .or_else(|| times.next());
                let recognises = is_lookup || (time.is_some() && durability == Durability::Results);
                let digest = recognises.then(|| digest(self.stored, time));
                let mut transaction =
                    StateTransaction::new(state, step, &self.stored.message.topic)
                        .of_message(digest);
                if spec.step.holds_messages() {
                    transaction
                        .offer_message(HeldMessage::new(self.stored, run.payloads.len() > 1));
                }
                transaction
            });
            let mut counts = StepCounts::new(spec.id);
            let applied = run.apply(
                &*spec.step,
                (self.stored, self.received, self.arrival),
                &mut self.state,
                &mut counts,
            );
            for (fault, device) in self.state.faults.drain(..) {
                run.relies_on_clock |= fault == DeviceFault::WrongClock;
                (route.device_faults).add(fault, &device, (self.stored.id, self.state.now));
            }
            if self.received.is_clock_behind() {
                run.note_own_times(self.received.time.into());
            }
            // A redrive may reach only one of the bindings that share a state. An optional state does not mind.
            let is_redriven = self.arrival == StepArrivalKind::Redriven;
            let is_kept = (!is_redriven || durability == Durability::Optional)
                && (applied.is_ok() || is_lookup);
            if let Some((state, step)) = durable.filter(|_| is_kept) {
                self.commit(route, state, step);
                if is_redriven {
                    state.changed.notify_one();
                }
            }
            if let Err(error) = applied {
                run.fail(spec.id, &error);
                break;
            }
            run.counts
                .extend((counts != StepCounts::new(spec.id)).then_some(counts));
        }
        run
    }

    fn commit(&mut self, route: &RouteSteps, state: &Arc<RouteState>, step: &DurableStep) {
        let committed = self.state.transaction.take().map(StateTransaction::commit);
        let ((is_changed, results), stored) = (committed.unwrap_or_default(), self.stored);
        // A redelivery waits for the write of the state even if it changes nothing. The changes of
        // its first delivery may not be on disk yet. And a crash must not bring back a held message
        // after a newer one was acknowledged.
        if is_changed || self.arrival != StepArrivalKind::First || step.spec.step.holds_messages() {
            self.wait_for_write(state);
        }
        let origin = (
            &stored.session,
            &stored.message.topic,
            self.received.for_comparison(),
        );
        self.emitted.extend(
            results
                .into_iter()
                .map(|result| route.result(state, step, result, origin)),
        );
    }

    fn wait_for_write(&mut self, state: &Arc<RouteState>) {
        if !self.changed.iter().any(|known| Arc::ptr_eq(known, state)) {
            self.changed.push(state.clone());
        }
    }

    /// The message deletes the retained message of its topic, so no older one may follow it to the binding with
    /// this index (I44).
    fn discard_held(&mut self, route: &RouteSteps, binding: usize) {
        let Some(state) = &route.state else { return };
        // Such a deletion is older than the held messages.
        if self.arrival == StepArrivalKind::Redriven || self.stored.emitted_by().is_some() {
            return;
        }
        for step in &route.durable {
            if step.spec.step.holds_messages() && step.binding.is_none_or(|it| it == binding) {
                state
                    .table
                    .lock()
                    .delete_topic(&step.name, &self.stored.message.topic);
                self.wait_for_write(state);
            }
        }
    }

    /// Handles an empty retained message, which deletes the retained message of its topic; returns
    /// `None` for other messages. The steps forget the earlier messages of the topic. The message
    /// skips the steps. It is dropped if the binding never retains, or if a step sends results in
    /// place of messages.
    fn clear(&self, route: &RouteSteps, binding: &BindingSpec) -> Option<StepRun> {
        let message = &self.stored.message;
        (message.payload.is_empty() && (message.retain || binding.retain.apply(message)))
            .then_some(())?;
        self.state.clear_topic(route.generation);
        let mut run = self.unchanged.clone();
        let drops = |it: &&StepSpec| {
            binding.retain == RetainPolicy::Never || it.step.durability() == Durability::Results
        };
        if let Some(spec) = route.spec.steps_of(binding).find(drops) {
            run.payloads = Rc::new([]);
            run.counts.push(StepCounts {
                dropped: 1,
                ..StepCounts::new(spec.id)
            });
        }
        Some(run)
    }
}

/// [`Step::outputs_arrival`] for a message that has passed its steps.
pub(crate) fn outputs_arrival(step: &dyn Step, stored: &StoredMessage) -> bool {
    let mut payload = Payload::new(stored.message.payload.clone());
    payload.time = stored.own_time();
    step.outputs_arrival(&StepInput {
        topic: &stored.message.topic,
        headers: &stored.message.properties.user_properties,
        received: stored.received.into(),
        arrival: StepArrivalKind::First,
        payload: &payload,
        is_revision: false,
        is_retained: stored.message.retain,
        work_left: &Cell::new(0),
    })
}

/// Names a reading, so that it is recognised when it comes again. Headers may differ then, and a broker reuses
/// its packet ids.
fn digest(stored: &StoredMessage, time: Option<EventTime>) -> u64 {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&time.unwrap_or_default().as_nanos().to_le_bytes());
    // NUL separates topic and payload, because no topic contains it.
    hasher.update(stored.message.topic.as_str().as_bytes());
    let digest = hasher
        .update(&[0])
        .update(&stored.message.payload)
        .finalize();
    u64::from_le_bytes(digest.as_bytes().first_chunk().copied().unwrap_or_default())
}

fn without_panic<T>(call: impl FnOnce() -> Result<T, StepError>) -> Result<T, StepError> {
    catch_unwind(AssertUnwindSafe(call)).map_err(|_| StepError::new("the step has panicked"))?
}

/// The id of a further part of a result, which is as stable as that of the result.
fn id_of_part(result: MessageId, index: usize) -> MessageId {
    MessageId::from_bytes((u128::from_be_bytes(result.to_bytes()) ^ index as u128).to_be_bytes())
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
