//! Acknowledges messages to the broker.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bridge_core::{AcknowledgeMany, Receipt};
use bridge_mqtt::{AckDecision, AckScope, AckTicket};
use futures_util::FutureExt as _;
use parking_lot::{Mutex, MutexGuard};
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
    /// Notified when a message has found no room, and stays with the broker.
    pub(super) overflowed: Notify,
    /// A message was left with the broker, and the next connection has not begun yet.
    leaving: AtomicBool,
    /// The messages that have settled while an [`AckDelay`] exists.
    delayed: Mutex<Option<Vec<u64>>>,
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
    pub(super) fn new(line: Arc<SharedClient>, counters: Arc<Counters>) -> Self {
        Self {
            line,
            counters,
            left: Notify::new(),
            overflowed: Notify::new(),
            leaving: AtomicBool::new(false),
            delayed: Mutex::default(),
        }
    }

    /// A connection begins. A message that was left on an earlier one is no reason to end it.
    pub(super) fn connected(&self) {
        let _ = self.left.notified().now_or_never();
        let _ = self.overflowed.notified().now_or_never();
        self.leaving.store(false, Ordering::Relaxed);
    }

    /// From now on, this connection leaves all messages with the broker.
    pub(super) fn begin_leaving(&self) {
        self.leaving.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_leaving(&self) -> bool {
        self.leaving.load(Ordering::Relaxed)
    }

    pub(super) fn delay(&self) -> AckDelay<'_> {
        self.delayed().get_or_insert_default();
        AckDelay(self)
    }

    /// Sends the acknowledgements that were delayed.
    pub(super) fn end_delay(&self) {
        let delayed = self.delayed().take();
        if let Some(tickets) = delayed {
            self.settled(&tickets);
        }
    }

    fn delayed(&self) -> MutexGuard<'_, Option<Vec<u64>>> {
        self.delayed.lock()
    }

    /// Leaves a message with the broker, without asking for a reconnect.
    pub(super) fn skip(&self, ticket: AckTicket) {
        self.line
            .with_client(|client, now| client.settle(ticket, AckDecision::Left, now));
        self.counters.left.add(1);
    }

    /// The right to acknowledge a message. A QoS 0 message has no ticket.
    pub(super) fn receipt(self: &Arc<Self>, ticket: Option<AckTicket>) -> Receipt {
        ticket.map_or(Receipt::NONE, |it| Receipt::ticket(self.clone(), it.into()))
    }
}

impl AcknowledgeMany for AckSender {
    fn settled(&self, tickets: &[u64]) {
        if let Some(delayed) = &mut *self.delayed() {
            return delayed.extend(tickets);
        }
        let late = self.line.with_client(|client, now| {
            let settle = |ticket: &u64| client.settle((*ticket).into(), AckDecision::Settled, now);
            let scopes = tickets.iter().map(settle);
            scopes.filter(|it| *it == AckScope::NotNeeded).count()
        });
        self.counters.late_acknowledgements.add(late as u64);
        self.line.notify_ack();
    }

    fn leave(&self, ticket: u64) {
        let scope = (self.line)
            .with_client(|client, now| client.settle(ticket.into(), AckDecision::Left, now));
        if scope == AckScope::CurrentConnection {
            self.counters.left.add(1);
            self.left.notify_one();
        }
        self.line.notify_ack();
    }
}
