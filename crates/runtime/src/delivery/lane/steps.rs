//! Runs the steps on a message of the queue that has not been through them: a redriven failure, or
//! a test message.
//!
//! The results join the end of the queue. The original leaves the queue when they are stored, so a
//! crash loses nothing (I21).

use std::sync::Arc;

use bridge_core::{MessageId, Placement, Quantity, Reason, StepArrivalKind, StoredMessage};
use bridge_trail::DropPolicy;

use super::{Lane, LaneEffect, UsageFn};
use crate::delivery::order::{
    DeliveryState, EntryGroup, EntryHandle, EntryOrigin, LaneEntry, StorageState,
};
use crate::delivery::policy::memory_of;
use crate::steps::{StepPass, StepRun};

impl Lane {
    /// Counts and records what the steps have done with a message that has arrived.
    pub(crate) fn report_steps(
        &mut self,
        original: &Arc<StoredMessage>,
        run: &StepRun,
        new_id: &dyn Fn() -> MessageId,
    ) {
        self.reporter.steps_ran(original, run, new_id, &self.time);
    }

    /// Replaces a message by the results of the steps, unless too many results wait for the store.
    pub(super) fn run_steps(&mut self, handle: EntryHandle, usage: UsageFn<'_>) {
        let writing = memory_of(self.entries.quantity(EntryGroup::Writing));
        // An earlier message still takes room in the queue until its step results are stored. If
        // room or memory is short, wait for those writes.
        let size = self.entries.get(handle).map_or(0, LaneEntry::size);
        let is_busy = self.entries.has(EntryGroup::Done)
            && writing > 0
            && (writing > self.memory.limit(self.can_send()) / 2
                || !self.queue_has_room(size, usage));
        let Some(entry) = self.entries.get(handle).filter(|_| !is_busy) else {
            return;
        };
        let (original, seq, config) = (entry.message.clone(), entry.seq(), self.config.clone());
        self.effects.push_back(LaneEffect::StepsRan);
        let mut run = match &config.steps {
            Some(steps) => StepPass::new(
                (
                    &original,
                    config.clock.arrival(original.id, original.received),
                ),
                &config.memory.steps,
                self.now(),
                StepArrivalKind::Redriven,
            )
            .run(steps, false),
            None => StepRun::new(&original),
        };
        let period = original.id.clock_period();
        let new_id =
            || MessageId::new(original.arrived(), rand::random()).with_clock_period(period);
        let messages = run.messages(&original, &new_id);
        if let Some(why) = self.obstacle(&original, &messages, usage) {
            return self.give_up(handle, Reason::StepFailed, Some(why));
        }
        let first_drop = run.counts.iter_mut().find(|counts| counts.dropped > 0);
        if let Some(counts) = first_drop.filter(|_| messages.is_empty()) {
            // The ledger has already counted the original as received. So count this drop in the
            // ledger, and not in the counter of the step (I24).
            counts.dropped -= 1;
            self.drop_message(handle, DropPolicy::Step(counts.step));
        }
        (self.reporter).step_drops(&original, &run, false, &new_id, &self.time);
        if let Some(failure) = run.failure {
            return self.give_up(handle, Reason::StepFailed, Some(failure));
        }
        let Some(last) = messages.len().checked_sub(1) else {
            return;
        };
        self.unschedule(handle);
        self.entries.set_delivery(handle, DeliveryState::Done);
        config.metrics.received.inc_by(last as u64);
        for (index, message) in messages.into_iter().enumerate() {
            let number = self.entries.next_number();
            let entry = LaneEntry {
                origin: EntryOrigin::Operator,
                // The store writes in order, so all results are stored when the last one is. Only
                // then is the original removed.
                replaces: seq.filter(|_| index == last),
                ..self.new_entry(message.clone(), StorageState::Writing(number))
            };
            self.writer.requested();
            let put = LaneEffect::Put(self.entries.insert(entry), message, Placement::Queue);
            self.effects.push_back(put);
        }
    }

    /// Why the queue cannot take `messages` in place of `original` (I13).
    fn obstacle(
        &self,
        original: &StoredMessage,
        messages: &[Arc<StoredMessage>],
        usage: UsageFn<'_>,
    ) -> Option<String> {
        let (last, others) = messages.split_last()?;
        if self.writer.has_failed() {
            return Some("the store has failed before it had the results of the steps".to_owned());
        }
        let bounds = self.bounds(usage()).without(original.message.size());
        let before = Quantity {
            entries: others.len() as u64,
            bytes: others.iter().map(|other| other.message.size()).sum(),
        };
        (!bounds.fit_queue(before, last.message.size())).then(|| {
            format!(
                "the queue has no room for the {} results of the steps; redrive when it is shorter",
                messages.len()
            )
        })
    }

    /// Called when a message has been stored or dropped. If it is the last result of the steps, the
    /// original message is removed from the queue.
    pub(super) fn end_original(&mut self, handle: EntryHandle) {
        let seq = self.entries.get(handle).and_then(|entry| entry.replaces);
        let original = seq.and_then(|seq| self.entries.find_stored(seq));
        if let Some(original) = original
            && let Some(DeliveryState::Done) = self.entries.get(original).map(|it| &it.delivery)
        {
            self.settle(original);
        }
    }
}
