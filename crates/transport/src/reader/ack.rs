//! The right to acknowledge one message.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bridge_core::Acknowledge;
use bridge_mqtt::{AckDecision, AckScope, AckTicket};
use tokio::sync::Notify;

use crate::connection::SharedClient;
use crate::stats::Counters;

/// Sends acknowledgements to the broker.
///
/// Each acknowledgement belongs to one connection. If it is given after this connection has ended,
/// it is dropped, unless the broker has repeated the message on the current connection: then it is
/// sent there.
#[derive(Debug)]
pub(super) struct AckSender {
    pub(super) line: Arc<SharedClient>,
    pub(super) counters: Arc<Counters>,
    /// Notified when a message of the current connection is left with the broker.
    pub(super) left: Notify,
    /// The messages that have settled while an [`AckDelay`] exists.
    pub(super) delayed: Mutex<Option<Vec<AckTicket>>>,
}

/// Delays the acknowledgements until it is dropped.
#[derive(Debug)]
pub(super) struct AckDelay<'a>(&'a AckSender);

impl Drop for AckDelay<'_> {
    fn drop(&mut self) {
        self.0.end_delay();
    }
}

impl AckSender {
    pub(super) fn delay(&self) -> AckDelay<'_> {
        self.delayed().get_or_insert_default();
        AckDelay(self)
    }

    /// Sends the acknowledgements that were delayed.
    pub(super) fn end_delay(&self) {
        let delayed = self.delayed().take();
        for ticket in delayed.into_iter().flatten() {
            self.settle(ticket, AckDecision::Settled);
        }
    }

    fn delayed(&self) -> MutexGuard<'_, Option<Vec<AckTicket>>> {
        self.delayed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Leaves a message with the broker, without asking for a reconnect.
    pub(super) fn skip(&self, ticket: AckTicket) {
        self.line
            .with_client(|client, now| client.settle(ticket, AckDecision::Left, now));
        self.counters.left.add(1);
    }

    fn settle(&self, ticket: AckTicket, given: AckDecision) {
        if let (AckDecision::Settled, Some(delayed)) = (given, &mut *self.delayed()) {
            return delayed.push(ticket);
        }
        let concern = self
            .line
            .with_client(|client, now| client.settle(ticket, given, now));
        match (concern, given) {
            (AckScope::CurrentConnection, AckDecision::Left) => {
                self.counters.left.add(1);
                self.left.notify_one();
            }
            (AckScope::NotNeeded, AckDecision::Settled) => {
                self.counters.late_acknowledgements.add(1);
            }
            (AckScope::CurrentConnection, AckDecision::Settled)
            | (AckScope::NotNeeded, AckDecision::Left) => {}
        }
        self.line.notify_ack();
    }
}

/// The right to acknowledge one message; empty for a QoS 0 message.
#[derive(Debug)]
pub(super) struct AckHandle(Option<(Arc<AckSender>, AckTicket)>);

impl AckHandle {
    pub(super) fn new(acks: &Arc<AckSender>, ticket: Option<AckTicket>) -> Self {
        Self(ticket.map(|ticket| (Arc::clone(acks), ticket)))
    }

    #[cfg(test)]
    pub(super) const fn for_qos_0() -> Self {
        Self(None)
    }

    fn settle(&mut self, given: AckDecision) {
        if let Some((acks, ticket)) = self.0.take() {
            acks.settle(ticket, given);
        }
    }
}

impl Acknowledge for AckHandle {
    fn settled(mut self: Box<Self>) {
        self.settle(AckDecision::Settled);
    }

    fn leave(mut self: Box<Self>) {
        self.settle(AckDecision::Left);
    }
}

impl Drop for AckHandle {
    fn drop(&mut self) {
        self.settle(AckDecision::Left);
    }
}
