//! What an operator does with a binding: pausing it, and adding messages that do not come from the
//! source.
//!
//! A redrive or a test message is refused if the queue has no room for it. It never displaces a
//! waiting message and never exceeds the bounds (I13).

use std::sync::Arc;

use bridge_core::{
    Acknowledge, DeadLetterInfo, DeferInfo, DeliveryStore as _, MessageId, Placement, PutTarget,
    Quantity, Receipt, Seq, StoredEntry, StoredMessage, Timestamp,
};
use bridge_trail::DropPolicy;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::{RunningBinding, in_one_order, put};
use crate::delivery::lane::{DeliveryProgress, WatchReceiver};
use crate::settlement::{self, SettlementToken, Urgency};

/// Why a binding does not take a message from an operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InjectError {
    /// There is no room for it, or other messages wait for room.
    Full,
    /// The store fails now.
    StoreFails,
}

/// Why a waiting message does not become a dead letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GiveUpError {
    /// There is no room for another dead letter.
    DeadLettersFull,
    /// The message is in flight, its QoS 2 exchange has begun, or the store is moving it.
    BeingSent,
}

/// Lets an operator drop waiting messages. The messages must be read from the store while this
/// guard exists. A binding must have only one such guard at a time.
#[derive(Debug)]
pub struct BindingPurge(Arc<RunningBinding>);

impl BindingPurge {
    /// Begins a purge. Call this before reading the messages from the store.
    pub fn begin(binding: Arc<RunningBinding>) -> Self {
        binding.lock().begin_purge();
        Self(binding)
    }

    /// Drops an entry of the queue or of the deferred messages, and returns whether it was dropped.
    /// If not, the message is in flight or has moved, and a later read shows where it is.
    pub fn drop_entry(&self, entry: &StoredEntry) -> bool {
        let binding = &self.0;
        let mut lane = binding.lane();
        let is_dropped = !binding.has_ended()
            && if let Ok(message) = &entry.message {
                lane.purge_waiting(entry.seq, message, entry.deferred.as_ref())
            } else {
                // The lane never loads an unreadable entry, so only the store has to remove it.
                lane.config().metrics.dropped_queued(DropPolicy::Purged);
                true
            };
        if is_dropped {
            // The worker also removes the entry from the store, but perhaps only after the caller's
            // next flush. Remove it here, so that the flush includes it.
            binding.store.settle(&binding.queue_key, &[entry.seq]);
        }
        is_dropped
    }
}

impl Drop for BindingPurge {
    fn drop(&mut self) {
        self.0.lock().end_purge();
        self.0.wake();
    }
}

/// Signals that a message of an operator is stored.
#[derive(Debug)]
struct StoredSignal(oneshot::Sender<()>);

impl Acknowledge for StoredSignal {
    fn settled(self: Box<Self>) {
        // The caller may have disconnected.
        let _ = self.0.send(());
    }

    fn leave(self: Box<Self>) {}
}

impl RunningBinding {
    /// Lets the worker look for work, for example because an operator has made room.
    pub fn wake(&self) {
        self.wake.notify_one();
    }

    /// Whether steps run before the binding gets a message.
    pub fn has_steps(&self) -> bool {
        self.steps().is_some()
    }

    /// Whether the expiry interval of a message is over. `expiry` is in seconds.
    pub fn has_expired(&self, received: Timestamp, expiry: Option<u32>) -> bool {
        self.lane().time().has_expired(received, expiry)
    }

    /// The undelivered messages that are only in memory, and whether each is in flight.
    pub fn in_memory(&self) -> Vec<(Arc<StoredMessage>, bool)> {
        self.lock().in_memory().collect()
    }

    /// Whether a stored message was sent and has no answer yet.
    pub fn is_in_flight(&self, seq: Seq) -> bool {
        self.lock().entries().is_in_flight(seq)
    }

    /// When the first deferred message with the key of `message` is retried.
    pub fn next_try(&self, message: &StoredMessage) -> Option<Timestamp> {
        self.lane().next_try(message)
    }

    /// Retries a stored message at once, or the messages that it waits behind.
    pub fn try_now(&self, seq: Seq, message: &StoredMessage) {
        self.lane().try_now(seq, message);
        self.wake();
    }

    /// Begins to turn a stored message into a dead letter.
    ///
    /// # Errors
    /// The message stays where it is.
    pub fn give_up(
        &self,
        seq: Seq,
        message: &Arc<StoredMessage>,
        deferred: Option<&DeferInfo>,
    ) -> Result<(), GiveUpError> {
        let mut lane = self.lane();
        let (bounds, size) = (lane.bounds(self.usage()), message.message.size());
        if !bounds.fit_dead_letters(Quantity::default(), size) {
            return Err(GiveUpError::DeadLettersFull);
        }
        if !lane.give_up_waiting(seq, message, deferred) {
            return Err(GiveUpError::BeingSent);
        }
        self.wake();
        Ok(())
    }

    /// Pauses or resumes sending. Returns whether this changes anything.
    pub(crate) fn pause(&self, paused: bool) -> bool {
        let new = self
            .lock()
            .lifecycle()
            .pause(paused.then(|| self.clock.wall()));
        self.wake.notify_one();
        new
    }

    /// Whether the binding is sending, so that its queue gets shorter without an operator's action.
    pub fn is_sending(&self) -> bool {
        self.lock().phase().sends()
    }

    /// Whether the binding reaches its destination.
    pub fn progress(&self) -> DeliveryProgress {
        self.lane().progress()
    }

    /// Watches a message that is about to be stored, to learn what becomes of it.
    pub fn watch(&self, id: MessageId) -> WatchReceiver {
        self.lock().watch(id)
    }

    /// Reserves room in the queue for a redrive of `size` bytes. Returns whether there was room.
    pub fn reserve(&self, size: u64) -> bool {
        self.lock().reserve(size, &|| self.usage())
    }

    /// A redrive has ended. `moved` is the number of the message, if it is in the queue now.
    pub fn redriven(&self, size: u64, moved: Option<Seq>) {
        self.lock().redriven(size, moved);
        self.wake.notify_one();
    }

    /// Whether one more message of `size` bytes fits into the queue, with half of the bounds left
    /// for messages that arrive.
    pub fn leaves_room(&self, size: u64) -> bool {
        let (lane, usage) = (self.lock(), self.usage());
        lane.has_room_for_operator(size, &|| usage) && lane.bounds(usage).leave_half(size)
    }

    /// Stores a dead letter that was exported earlier. `share` is released when it is stored.
    ///
    /// # Errors
    /// Nothing is stored.
    pub fn import(
        self: &Arc<Self>,
        message: &Arc<StoredMessage>,
        share: OwnedSemaphorePermit,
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
        // The caller watches the message itself, so nobody waits for this signal.
        let (receipt, _) = stored_signal();
        let token = SettlementToken::whole(receipt, share, Urgency::None);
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

/// A receipt for a message that has no source, and the signal that this message is stored.
fn stored_signal() -> (Receipt, oneshot::Receiver<()>) {
    let (sender, is_stored) = oneshot::channel();
    (Receipt::new(StoredSignal(sender)), is_stored)
}

/// Puts one message of an operator into the queues of `bindings`, as one record. Returns the signal
/// that it is stored; `share` is released then.
///
/// # Errors
/// One of the bindings cannot take the message. Nothing is stored.
pub fn inject(
    message: &Arc<StoredMessage>,
    mut bindings: Vec<Arc<RunningBinding>>,
    share: OwnedSemaphorePermit,
) -> Result<oneshot::Receiver<()>, InjectError> {
    in_one_order(&mut bindings);
    let (receipt, is_stored) = stored_signal();
    let tokens = settlement::tokens(receipt, share, bindings.len(), &Urgency::None);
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
    if let Some(binding) = bindings.first() {
        // The message may carry the session name of a source whose writes are delayed to share one
        // disk sync. Turn that delay off. Otherwise a resend would wait for it after each window of
        // messages.
        (binding.store.store.resources()).delay_puts(&message.session, None);
    }
    put(message, destinations, &parts);
    Ok(is_stored)
}
