//! Gives a message to bindings that have steps.

use std::rc::Rc;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bridge_core::{Acknowledge, MessageStage, Reason, Receipt, StoredMessage};
use bridge_trail::Trail;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{Intake, UNSETTLED_PARTS};
use crate::delivery::binding;
use crate::delivery::binding::RunningBinding;
use crate::memory::{ENTRY_OVERHEAD, RuntimeMemory};
use crate::settlement::{self, SettlementToken, Urgency};
use crate::steps::{BindingSteps, PendingMessage, StepPass, StepRun, TIME_SLICE};
use crate::telemetry::ages::ClockReading;

/// What the intake has to make up for before its next message, because steps have run, or a bundle
/// was opened.
#[derive(Debug, Default)]
pub(super) struct StepDebt {
    /// The parts of memory that the new messages lack, and where the permit belongs.
    memory: Vec<(u32, Arc<OnceLock<OwnedSemaphorePermit>>)>,
    /// How long the intake has worked since other tasks had a turn.
    pub(super) busy: Duration,
    pub(super) has_dropped: bool,
}

/// The end of all messages that the steps have made of a received one.
#[derive(Debug)]
struct StepOutputs {
    /// Their part of the acknowledgement. The others belong to messages that this one repeats.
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

    fn is_shared(&self) -> bool {
        self.token.as_ref().is_some_and(SettlementToken::is_shared)
    }

    fn is_left(&self) -> bool {
        self.token.as_ref().is_some_and(SettlementToken::is_left)
    }
}

impl Drop for StepOutputs {
    fn drop(&mut self) {
        self.forget();
    }
}

impl Intake {
    /// Runs the steps, and gives each binding its results. `is_requested` says that a binding has
    /// asked for this retained value again.
    pub(super) fn dispatch_through_steps(
        &self,
        (stored, is_requested): (&Arc<StoredMessage>, bool),
        bindings: &[Arc<RunningBinding>],
        (acknowledge, mut share): (Receipt, OwnedSemaphorePermit),
        urgency: &Urgency,
        debt: &mut StepDebt,
    ) {
        let began = self.clock.monotonic();
        let mut pass = StepPass::new(stored, &self.memory.steps, began);
        pass.state.recognise(&stored.message);
        let new_id = || self.ids.next(stored.id.created_at());
        let all: Vec<_> = bindings.iter().map(|binding| binding.steps()).collect();
        // Bindings with the same results share their messages, and so their records (I09).
        let mut groups: Vec<(StepRun, Vec<Arc<RunningBinding>>)> = Vec::new();
        let mut failures = Vec::new();
        for (binding, steps) in bindings.iter().zip(&all) {
            let mut run = match steps {
                Some(steps) => pass.run(steps, !is_requested && has_whole_route(&all, steps)),
                None => pass.unchanged.clone(),
            };
            if !run.counts.is_empty() {
                debt.has_dropped = true;
                let mut lane = binding.lane();
                lane.report_steps(stored, &run, &new_id);
                if matches!(urgency, Urgency::SourceWaits) {
                    // Dropped messages fill the window of the source behind an unsettled one (I31).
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

        let (mut outputs, mut count, mut bytes) = (Vec::new(), failures.len(), 0);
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
        // An empty permit always exists. It shows the bindings whether the source has ended.
        let Some(empty) = share.split(0) else { return };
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
        let now = ClockReading::of(&*self.clock);
        for (message, group) in outputs {
            binding::dispatch(&message, group, tokens.by_ref().take(group.len()), now);
        }
        for ((binding, failure, reference), token) in failures.into_iter().zip(tokens) {
            let mut original = StoredMessage::clone(stored);
            (original.stage, original.original) = (MessageStage::BeforeSteps, reference);
            binding.arrive_failed(&Arc::new(original), token, Reason::StepFailed, failure);
        }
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

/// Whether the message goes to every binding that the route of `steps` feeds. A fetched value may not.
fn has_whole_route(all: &[Option<BindingSteps>], steps: &BindingSteps) -> bool {
    let same = (all.iter().flatten()).filter(|other| Arc::ptr_eq(&other.route, &steps.route));
    let route = &steps.route.spec;
    same.count() == route.bindings.iter().filter(|it| route.feeds(it)).count()
}
