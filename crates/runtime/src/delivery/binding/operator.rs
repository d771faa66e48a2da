//! What an operator does with a binding: pausing it, and adding messages that do not come from the
//! source.
//!
//! A redrive or a test message is refused if the queue has no room for it. It never displaces a
//! waiting message and never exceeds the bounds (I13).

use std::sync::Arc;

use bridge_core::{DeadLetterInfo, MessageId, Placement, PutTarget, Quantity, Seq, StoredMessage};

use super::{RunningBinding, put};
use crate::delivery::lane::WatchReceiver;
use crate::settlement::SettlementToken;

/// Why a binding does not take a message from an operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum InjectError {
    /// There is no room for it, or other messages wait for room.
    Full,
    /// The store fails now.
    StoreFails,
}

impl RunningBinding {
    /// Pauses or resumes sending. Returns whether this changes anything.
    pub(crate) fn pause(&self, paused: bool) -> bool {
        let new = self
            .lock()
            .lifecycle()
            .pause(paused.then(|| self.clock.wall()));
        self.wake.notify_one();
        new
    }

    /// Whether the queue is being sent, so that it becomes shorter without help.
    pub(crate) fn is_sending(&self) -> bool {
        self.lock().phase().sends()
    }

    /// Watches a message that is about to be stored, to learn what becomes of it.
    pub(crate) fn watch(&self, id: MessageId) -> WatchReceiver {
        self.lock().watch(id)
    }

    /// Reserves room in the queue for a redrive of `size` bytes. Returns whether there was room.
    pub(crate) fn reserve(&self, size: u64) -> bool {
        self.lock().reserve(size, &|| self.usage())
    }

    /// A redrive has ended. `moved` is the number of the message, if it is in the queue now.
    pub(crate) fn redriven(&self, size: u64, moved: Option<Seq>) {
        self.lock().redriven(size, moved);
        self.wake.notify_one();
    }

    /// Whether one more message of `size` bytes fits into the queue, with half of the bounds left
    /// for messages that arrive.
    pub(crate) fn leaves_room(&self, size: u64) -> bool {
        let (lane, usage) = (self.lock(), self.usage());
        lane.has_room_for_operator(size, &|| usage) && lane.bounds(usage).leave_half(size)
    }

    /// Stores a dead letter that was exported earlier.
    pub(crate) fn import(
        self: &Arc<Self>,
        message: &Arc<StoredMessage>,
        token: SettlementToken,
        info: DeadLetterInfo,
    ) -> Result<(), InjectError> {
        let size = message.message.size();
        let mut lane = self.lane();
        if !lane
            .bounds(self.usage())
            .fit_dead_letters(Quantity::default(), size)
        {
            return Err(InjectError::Full);
        }
        if self.has_ended() || lane.store_fails_or_waits() {
            return Err(InjectError::StoreFails);
        }
        lane.config().metrics.imported.inc();
        let handle = lane.add(message, token, Some(info.clone()));
        let placement = Placement::DeadLetter(info);
        let to = PutTarget {
            binding: self.key(),
            placement,
        };
        put(message, vec![to], &[(self.clone(), handle)]);
        Ok(())
    }
}

/// Puts one test message into the queues of `to`, as one record, if each queue has room for it.
pub(crate) fn inject(
    message: &Arc<StoredMessage>,
    to: Vec<(Arc<RunningBinding>, SettlementToken)>,
) -> Result<(), InjectError> {
    let (bindings, tokens): (Vec<_>, Vec<_>) = to.into_iter().unzip();
    // As with a message that arrives, all locks are held until the put is made, so that every queue
    // has the same order.
    let mut lanes = Vec::with_capacity(bindings.len());
    for binding in &bindings {
        let lane = binding.lane();
        if binding.has_ended() || lane.store_fails_or_waits() {
            return Err(InjectError::StoreFails);
        }
        if !lane.has_room_for_operator(message.message.size(), &|| binding.usage()) {
            return Err(InjectError::Full);
        }
        lanes.push(lane);
    }
    let (mut parts, mut destinations) = (Vec::new(), Vec::new());
    for ((binding, lane), token) in bindings.iter().zip(&mut lanes).zip(tokens) {
        lane.config().metrics.injected.inc();
        let handle = lane.add(message, token, None);
        parts.push((binding.clone(), handle));
        destinations.push(PutTarget {
            binding: binding.key(),
            placement: Placement::Queue,
        });
    }
    put(message, destinations, &parts);
    Ok(())
}
