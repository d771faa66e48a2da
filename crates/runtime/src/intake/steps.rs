//! Gives a message to bindings that have steps.

use std::rc::Rc;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bridge_core::{Acknowledge, MessageStage, Reason, Receipt, StepArrivalKind, StoredMessage};
use bridge_trail::Trail;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::route_table::RouteTable;
use super::{Intake, UNSETTLED_PARTS};
use crate::delivery::binding;
use crate::delivery::binding::RunningBinding;
use crate::memory::{ENTRY_OVERHEAD, RuntimeMemory};
use crate::settlement::window::SyncGroupEnd;
use crate::settlement::{self, SettlementToken, Urgency};
use crate::steps::{
    BindingSteps, EmittedResult, PendingMessage, RouteState, StepPass, StepRun, TIME_SLICE,
};
use crate::telemetry::ages::ClockReading;
use crate::telemetry::tap::TapEventKind;

/// The memory and the time that steps or a bundle have used. The intake reserves this memory, and
/// yields to other tasks, before it takes the next message.
#[derive(Debug, Default)]
pub(super) struct StepDebt {
    /// How many parts of memory the new messages still need, and where to put the permit for them.
    memory: Vec<(u32, Arc<OnceLock<OwnedSemaphorePermit>>)>,
    /// How long the intake has worked since other tasks had a turn.
    pub(super) busy: Duration,
    pub(super) has_dropped: bool,
}

/// A message for the steps.
#[derive(Clone, Copy)]
pub(super) struct StepArrival<'a> {
    pub(super) stored: &'a Arc<StoredMessage>,
    pub(super) kind: StepArrivalKind,
    /// A binding has asked for this retained message again.
    pub(super) is_requested: bool,
    pub(super) urgency: &'a Urgency,
    /// Set if its changes of the durable state may wait for a common sync.
    pub(super) sync_group: Option<&'a SyncGroupEnd>,
}

/// Acknowledges a received message when all messages that the steps have made of it have settled.
#[derive(Debug)]
struct StepOutputs {
    /// Their part of the acknowledgement. If a step has dropped the message as a repeat, further
    /// parts wait for the earlier messages that it repeats.
    token: Option<SettlementToken>,
    remembered: Option<Arc<PendingMessage>>,
    received: Arc<StoredMessage>,
    runtime: Arc<RuntimeMemory>,
    _memory: Arc<OnceLock<OwnedSemaphorePermit>>,
}

impl StepDebt {
    /// Whether the memory that it lacks is free.
    pub(super) fn fits(&self, unsettled: &Semaphore) -> bool {
        let parts = self.memory.iter().map(|(parts, _)| *parts as usize);
        parts.sum::<usize>() <= unsettled.available_permits()
    }

    pub(super) fn is_due(&self) -> bool {
        self.has_dropped || self.busy >= TIME_SLICE || !self.memory.is_empty()
    }
}

impl StepOutputs {
    fn forget(&mut self) {
        if let Some(message) = self.remembered.take() {
            self.runtime.steps.note_left(&self.received.message);
            message.end(false);
        }
    }
}

impl Acknowledge for StepOutputs {
    fn settled(mut self: Box<Self>) {
        self.token
            .take()
            .into_iter()
            .for_each(SettlementToken::settled);
        self.remembered.take().inspect(|message| message.end(true));
    }

    fn leave(mut self: Box<Self>) {
        // The state has to forget the message before the source can deliver it again.
        self.forget();
        self.token
            .take()
            .into_iter()
            .for_each(SettlementToken::leave);
    }
}

impl Drop for StepOutputs {
    fn drop(&mut self) {
        self.forget();
    }
}

impl Intake {
    /// Runs the steps on a message of the source, and on the results that they emit.
    pub(super) fn receive_through_steps(
        &self,
        routes: &RouteTable,
        arrival: StepArrival<'_>,
        bindings: &[Arc<RunningBinding>],
        source: (Receipt, OwnedSemaphorePermit),
        debt: &mut StepDebt,
    ) {
        let states = bindings
            .iter()
            .filter_map(|it| routes.steps_of(it)?.route.state.as_ref());
        let _lock = states
            .clone()
            .next()
            .map(|_| self.memory.steps.state_lock.lock());
        // The lease has moved, and another thread has unloaded the state since the intake checked
        // it. Leave the message with the source.
        if states.clone().any(|state| !state.is_loaded()) {
            return source.0.leave();
        }
        for state in states {
            self.dispatch_unsent(routes, state, debt);
        }
        let emitted = self.dispatch_through_steps(routes, arrival, bindings, source, debt);
        self.postpone_results(emitted);
    }

    /// Keeps new results until their state is written. Hold the `state_lock`.
    pub(super) fn postpone_results(&self, results: Vec<EmittedResult>) {
        for result in results {
            result.state.postpone(&result, self.clock.monotonic());
        }
    }

    /// Sends the results that were postponed, have not settled before a restart, or were left.
    /// Hold the `state_lock`.
    pub(super) fn dispatch_unsent(
        &self,
        routes: &RouteTable,
        state: &Arc<RouteState>,
        debt: &mut StepDebt,
    ) {
        for (result, receipt, kind) in state.take_unsent(&self.session) {
            self.dispatch_result(routes, (result, receipt), kind, debt);
        }
    }

    fn dispatch_result(
        &self,
        routes: &RouteTable,
        (result, receipt): (EmittedResult, Receipt),
        kind: StepArrivalKind,
        debt: &mut StepDebt,
    ) {
        let bindings = routes.bindings_of(&result);
        let share = self.unsettled.clone().try_acquire_many_owned(0).ok();
        // Without its binding, the result stays in the state.
        let Some(share) = share.filter(|_| !bindings.is_empty()) else {
            return;
        };
        let urgency = if self.is_short_of_memory() {
            &Urgency::SourceWaits
        } else {
            &Urgency::None
        };
        let arrival = StepArrival {
            stored: &result.stored,
            kind,
            is_requested: false,
            urgency,
            sync_group: None,
        };
        let emitted =
            self.dispatch_through_steps(routes, arrival, &bindings, (receipt, share), debt);
        self.postpone_results(emitted);
    }

    /// Runs the steps, and gives each binding its messages. Returns the emitted results.
    fn dispatch_through_steps(
        &self,
        routes: &RouteTable,
        StepArrival {
            stored,
            kind,
            is_requested,
            urgency,
            sync_group,
        }: StepArrival<'_>,
        bindings: &[Arc<RunningBinding>],
        (acknowledge, mut share): (Receipt, OwnedSemaphorePermit),
        debt: &mut StepDebt,
    ) -> Vec<EmittedResult> {
        let began = self.clock.monotonic();
        let clock = self.clock.history();
        let mut received = clock.arrival(stored.id, stored.received);
        if stored.emitted_by().is_some() {
            // The id of a result names no period of the clock.
            received.estimate = clock.now().and_then(|now| now.estimate);
        }
        let mut pass = StepPass::new((stored, received), &self.memory.steps, began, kind);
        pass.state.recognise(&stored.message);
        let new_id =
            || (self.ids.next(stored.arrived())).with_clock_period(stored.id.clock_period());
        let all: Vec<_> = bindings.iter().map(|it| routes.steps_of(it)).collect();
        // Bindings with the same results share their messages, and so their records (I09).
        let mut groups: Vec<(StepRun, Vec<Arc<RunningBinding>>)> = Vec::new();
        let mut failures = Vec::new();
        for (binding, steps) in bindings.iter().zip(&all) {
            let mut run = match steps {
                Some(steps) => pass.run(steps, !is_requested && has_whole_route(&all, steps)),
                None => pass.unchanged.clone(),
            };
            if run.relies_on_clock {
                clock.note_use(stored.id, &binding.key());
            } else if let Some(lead) = run.doubted_lead {
                clock.note_lead(stored.id, &binding.key(), lead);
            }
            if self.taps.are_open() && run.original.is_some() {
                let event = TapEventKind::BeforeSteps;
                binding
                    .config()
                    .show(stored, stored.received, Duration::ZERO, None, event);
            }
            if !run.counts.is_empty() {
                debt.has_dropped = true;
                let mut lane = binding.lane();
                lane.report_steps(stored, &run, &new_id);
                if matches!(urgency, Urgency::SourceWaits) {
                    // Acknowledgements are sent in order, so dropped messages fill the source's
                    // window while an earlier message is unsettled. Store the earlier messages now
                    // (I31).
                    lane.write_arrivals();
                    binding.wake.notify_one();
                }
            }
            let is_same = |other: &StepRun| Rc::ptr_eq(&other.payloads, &run.payloads);
            let group = groups.iter_mut().find(|(other, _)| is_same(other));
            match (run.failure.take(), group) {
                (Some(failure), _) => failures.push((binding, failure, run.original)),
                (None, Some((_, group))) => group.push(binding.clone()),
                (None, None) => groups.push((run, vec![binding.clone()])),
            }
        }
        debt.busy += self.clock.monotonic().saturating_sub(began);

        // An emitted result need not wait until its changes of the state are written. It is removed
        // from the state in the same record as these changes, or in a later one.
        pass.changed.retain(|_| stored.emitted_by().is_none());
        let (mut outputs, mut count, mut bytes) =
            (Vec::new(), failures.len() + pass.changed.len(), 0);
        for (run, group) in &groups {
            for message in run.messages(stored, &new_id) {
                count += group.len();
                bytes += message.message.size() + group.len() as u64 * ENTRY_OVERHEAD;
                outputs.push((message, group));
            }
        }
        let memory = Arc::<OnceLock<_>>::default();
        let needed = bytes.saturating_mul(UNSETTLED_PARTS.into()) / self.memory.unsettled();
        let needed = needed.min(UNSETTLED_PARTS.into());
        if let Ok(lacking @ 1..) = u32::try_from(needed.saturating_sub(share.num_permits() as u64))
        {
            debt.memory.push((lacking, memory.clone()));
        }
        // Splitting off zero permits cannot fail. The bindings use the empty permit to see whether
        // the source has ended.
        let Some(empty) = share.split(0) else {
            return pass.emitted;
        };
        let followed = &pass.state.followed;
        let mut whole = settlement::tokens(acknowledge, share, followed.len() + 1, &Urgency::None);
        let end = StepOutputs {
            token: whole.pop(),
            remembered: pass.state.own.take(),
            received: stored.clone(),
            runtime: self.memory.clone(),
            _memory: memory,
        };
        for (message, token) in followed.iter().zip(whole) {
            message.follow(token);
        }
        let mut tokens = settlement::tokens(Receipt::new(end), empty, count, urgency).into_iter();
        for (state, token) in pass.changed.iter().zip(tokens.by_ref()) {
            state.settle_after_write(token, sync_group);
        }
        let now = ClockReading::of(&*self.clock);
        for (message, group) in outputs {
            routes.note_moved_value(&message, group);
            binding::dispatch(&message, group, tokens.by_ref().take(group.len()), now);
        }
        for ((binding, failure, reference), token) in failures.into_iter().zip(tokens) {
            let mut original = StoredMessage::clone(stored);
            original.stage = MessageStage::BeforeSteps;
            original.original = original.original.or(reference);
            binding.arrive_failed(&Arc::new(original), token, Reason::StepFailed, failure);
        }
        pass.emitted
    }

    /// Waits for the memory of the messages that the steps have made (I34) and for the trail (I30),
    /// and lets other tasks run.
    pub(super) async fn pay(&self, debt: &mut StepDebt) {
        for (parts, place) in std::mem::take(&mut debt.memory) {
            if let Ok(permit) = self.unsettled.clone().acquire_many_owned(parts).await {
                place.get_or_init(|| permit);
            }
        }
        while self.trail.is_behind() {
            tokio::time::sleep(Trail::BEHIND_CHECK).await;
        }
        debt.has_dropped = false;
        if debt.busy >= TIME_SLICE {
            debt.busy = Duration::ZERO;
            tokio::task::yield_now().await;
        }
    }
}

/// Whether the message goes to every binding that the route of `steps` feeds. A fetched message may
/// not.
fn has_whole_route(all: &[Option<&BindingSteps>], steps: &BindingSteps) -> bool {
    let same = (all.iter().flatten()).filter(|other| Arc::ptr_eq(&other.route, &steps.route));
    let route = &steps.route.spec;
    same.count() == route.bindings.iter().filter(|it| route.feeds(it)).count()
}
