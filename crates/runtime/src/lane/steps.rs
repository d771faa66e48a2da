//! Runs the steps on a message of the queue that has not been through them: a redriven failure, or
//! a test message.
//!
//! The results join the end of the queue. The original leaves the queue when they are stored, so a
//! crash loses nothing (I21).

use std::sync::Arc;

use bridge_core::{MessageId, Placement, Quantity, Reason, StoredMessage};
use bridge_trail::DropPolicy;

use super::buffering::memory_of;
use super::entries::{EntryGroup, EntryHandle};
use super::entry::{DeliveryState, EntryOrigin, LaneEntry, StorageState};
use super::{Lane, LaneEffect, UsageFn};
use crate::steps::{self, StepPass, StepRun};

impl Lane {
    /// Counts and records what the steps have done with a message that has arrived.
    pub(crate) fn report_steps(
        &mut self,
        original: &Arc<StoredMessage>,
        run: &StepRun,
        new_id: &dyn Fn() -> MessageId,
    ) {
        self.reporter.passed_steps(run, &self.time);
        self.report_drops(original, run, run.payloads.is_empty(), new_id);
    }

    /// The first record has the id of the original if `keeps_id`.
    fn report_drops(
        &mut self,
        original: &Arc<StoredMessage>,
        run: &StepRun,
        mut keeps_id: bool,
        new_id: &dyn Fn() -> MessageId,
    ) {
        self.reporter.count_steps(&run.counts);
        for step in run.drops() {
            let mut dropped = original.clone();
            if !std::mem::take(&mut keeps_id) {
                Arc::make_mut(&mut dropped).id = new_id();
            }
            self.reporter.dropped_by_step(&dropped, step, &self.time);
        }
    }

    pub(super) fn awaits_steps(&self, handle: EntryHandle) -> bool {
        let entry = self.entries.get(handle);
        entry.is_some_and(|it| it.seq().is_some() && steps::is_pending(&it.message.message))
    }

    /// Replaces a message by the results of the steps, unless too many results wait for the store.
    pub(super) fn run_steps(&mut self, handle: EntryHandle, usage: UsageFn<'_>) {
        let writing = memory_of(self.entries.quantity(EntryGroup::Writing));
        // An earlier original keeps its place in the queue until its results are stored.
        let size = self.entries.get(handle).map_or(0, LaneEntry::size);
        let is_busy = self.entries.has(EntryGroup::Done)
            && writing > 0
            && (writing > self.memory_limit() / 2 || !self.queue_has_room(size, usage));
        let Some(entry) = self.entries.get(handle).filter(|_| !is_busy) else {
            return;
        };
        let (original, seq, config) = (entry.message.clone(), entry.seq(), self.config.clone());
        self.effects.push_back(LaneEffect::StepsRan);
        let mut run = match &config.steps {
            Some(steps) => {
                StepPass::new(&original, &config.memory.steps, self.now()).run(steps, false)
            }
            None => StepRun::new(&original.message),
        };
        let new_id = || MessageId::new(original.id.created_at(), rand::random());
        let messages = run.messages(&original, &new_id);
        if let Some(why) = self.obstacle(&original, &messages, usage) {
            return self.give_up(handle, Reason::StepFailed, Some(why));
        }
        let first_drop = run.counts.iter_mut().find(|counts| counts.dropped > 0);
        if let Some(counts) = first_drop.filter(|_| messages.is_empty()) {
            // The ledger has the original already, so it counts this drop (I24).
            counts.dropped -= 1;
            self.drop_message(handle, DropPolicy::Step(counts.step));
        }
        self.report_drops(&original, &run, false, &new_id);
        if let Some(failure) = run.failure {
            return self.give_up(handle, Reason::StepFailed, Some(failure));
        }
        let Some(last) = messages.len().checked_sub(1) else {
            return;
        };
        self.withdraw(handle);
        self.entries.set_delivery(handle, DeliveryState::Done);
        config.metrics.received.inc_by(last as u64);
        for (index, message) in messages.into_iter().enumerate() {
            let number = self.entries.next_number();
            let entry = LaneEntry {
                origin: EntryOrigin::Operator,
                // The store writes in order, so the last result stands for all.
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
        let (mut usage, freed) = (usage(), Quantity::one(original.message.size()));
        usage.queue.entries = usage.queue.entries.saturating_sub(1);
        usage.queue.bytes = usage.queue.bytes.saturating_sub(freed.bytes);
        if let Some(room) = &mut usage.room {
            room.queue.entries = room.queue.entries.saturating_add(1);
            room.queue.bytes = room.queue.bytes.saturating_add(freed.on_disk().bytes);
        }
        let before = Quantity {
            entries: others.len() as u64,
            bytes: others.iter().map(|other| other.message.size()).sum(),
        };
        (!self.fits_queue(before, last.message.size(), &usage)).then(|| {
            format!(
                "the queue has no room for the {} results of the steps; redrive when it is shorter",
                messages.len()
            )
        })
    }

    /// Whether the store is writing the first result of an original, which has the same `id`.
    pub(super) fn is_writing_result(&self, id: MessageId) -> bool {
        let done = self.entries.of(EntryGroup::Done).map(|(_, entry)| entry);
        let mut originals = done.take_while(|entry| entry.seq().is_some());
        self.entries.is_writing(id) && originals.any(|entry| entry.message.id == id)
    }

    /// A message is stored or dropped. If it is the last result of the steps, their original ends.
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
