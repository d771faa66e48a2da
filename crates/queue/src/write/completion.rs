//! Completes a batch: applies its effects to the index and answers the callers.

use bridge_core::{Placement, Quantity, QueueDigest, StoreError, View};
use tracing::warn;

use crate::index::effect::IndexChange;
use crate::index::{EntryView, SlotId};
use crate::shared::{JournalState, MoveKind, PutRequest, PutSlot, WriteRequest};
use crate::write::JournalWriter;
use crate::write::batch::WriteBatch;
use crate::write::draft::WriteOutcome;

impl JournalWriter {
    /// Applies a durable batch to the index, and answers its requests.
    pub(crate) fn succeed(&mut self, batch: WriteBatch) {
        let WriteBatch {
            mut requests,
            mut outcomes,
            mut draft,
            ..
        } = batch;
        let mut state = self.shared.lock();
        let exchanges = &self.shared.exchanges;
        for effect in draft.effects.drain(..) {
            if let IndexChange::End { slot, range, .. } = &effect
                && let Some(queue) = state.index.key(*slot)
            {
                exchanges.mark_removed(queue, [range.start..=range.end]);
            }
            effect.apply(&mut state.index);
        }
        for request in &requests {
            if let WriteRequest::Put(put) = request
                && let Some(exchange) = put.message.exchange
            {
                for place in &put.places {
                    exchanges.mark_stored(exchange, QueueDigest::of_name(&place.name));
                }
            }
            state.done(request);
            if request.takes_space() {
                state.stats.full = false;
            }
        }
        drop(state);
        exchanges.mark_saved(draft.exchanges_through);
        for (request, outcome) in requests.drain(..).zip(outcomes.drain(..)) {
            // The caller may have stopped waiting. The request is carried out all the same.
            match (request, outcome) {
                (WriteRequest::Put(put), WriteOutcome::Put(seq)) => drop(put.answer.send(Ok(seq))),
                (WriteRequest::Move { answer, .. }, WriteOutcome::Moved(moved)) => {
                    drop(answer.send(moved));
                }
                (WriteRequest::Flush(answer), _) => drop(answer.send(Ok(()))),
                _ => {}
            }
        }
        self.recycle_buffer(draft.bytes);
    }

    /// Answers requests that failed.
    pub(crate) fn fail(&mut self, batch: Vec<WriteRequest>, error: &StoreError) {
        let mut state = self.shared.lock();
        if matches!(error, StoreError::Full { .. }) && !state.stats.full {
            state.stats.full = true;
            self.compaction.may_be_due = true;
            warn!(
                event = "journal_full",
                error = %error,
                "the disk is full; messages stay at their source brokers until there is space"
            );
        }
        for request in &batch {
            match request {
                WriteRequest::Put(put) => state.put_failed(put),
                request => state.done(request),
            }
            if let WriteRequest::Settle { slot, seq } = request {
                state.settle_at_once(*slot, *seq);
            }
        }
        drop(state);
        if let (StoreError::Full { .. }, Some(waker)) = (error, self.shared.on_full.get()) {
            waker.wake_by_ref();
        }
        for request in batch {
            let failed = error.clone();
            match request {
                WriteRequest::Put(put) => drop(put.answer.send(Err(failed))),
                WriteRequest::Move { answer, .. } => drop(answer.send(Err(failed))),
                WriteRequest::Flush(answer) => drop(answer.send(Err(failed))),
                WriteRequest::Settle { .. } => {}
            }
        }
    }
}

impl WriteRequest {
    pub(crate) const fn takes_space(&self) -> bool {
        matches!(
            self,
            Self::Put(_)
                | Self::Move {
                    change: MoveKind::Redrive(_),
                    ..
                }
        )
    }
}

impl JournalState {
    /// Whether an earlier put for one of the places has failed, and `resume` was not called since.
    pub(crate) fn is_behind(&mut self, places: &[PutSlot]) -> bool {
        places
            .iter()
            .any(|place| self.pending(place.slot).failed >= Some(place.epoch))
    }

    /// Removes a failed put from the pending requests, and refuses the puts behind it until
    /// `resume` is called.
    pub(crate) fn put_failed(&mut self, put: &PutRequest) {
        self.put_ended(put);
        for place in &put.places {
            let traffic = self.pending(place.slot);
            traffic.failed = traffic.failed.max(Some(place.epoch));
        }
    }

    fn put_ended(&mut self, put: &PutRequest) {
        let size = put.message.message.size();
        for place in &put.places {
            let view = EntryView::of(&place.placement).view();
            (self.index.space).subtract(place.slot, view, Quantity::one(size).on_disk().bytes);
            let traffic = self.pending(place.slot);
            if place.placement == Placement::Queue {
                traffic.received.pop_front();
            }
            let quantity = traffic.quantity(&place.placement);
            quantity.entries = quantity.entries.saturating_sub(1);
            quantity.bytes = quantity.bytes.saturating_sub(size);
        }
    }

    /// Removes a request from the pending requests.
    fn done(&mut self, request: &WriteRequest) {
        match request {
            WriteRequest::Put(put) => self.put_ended(put),
            WriteRequest::Move { slot, seq, .. } | WriteRequest::Settle { slot, seq } => {
                let moving = &mut self.pending(*slot).moving;
                if let Some(count) = moving.get_mut(seq) {
                    *count -= 1;
                    if *count == 0 {
                        moving.remove(seq);
                    }
                }
            }
            WriteRequest::Flush(_) => {}
        }
    }

    /// Removes an entry from the queue or the deferred messages. The settle is written to disk
    /// later.
    pub(crate) fn settle_at_once(&mut self, slot: SlotId, seq: u64) {
        if matches!(
            self.index.view_of(slot, seq),
            Some(View::Queue | View::Deferred)
        ) && self.index.remove(slot, seq).is_some()
        {
            self.settle_later(slot, seq);
        }
    }
}
