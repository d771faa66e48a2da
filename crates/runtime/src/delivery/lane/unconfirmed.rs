//! The messages of QoS 0 that are written, and that the broker has not confirmed yet.
//!
//! Such a message has left the queue, because it is never sent twice. Only its report waits: it counts as
//! delivered if the broker has read it, and as `unconfirmed` if the connection ends before.

use std::collections::BTreeMap;
use std::sync::Arc;

use bridge_core::{Quantity, StoredMessage};
use bridge_trail::{DropPolicy, MessageOutcome};

use super::Lane;
use super::reporter::OutcomeTimes;
use crate::delivery::order::{DeliveryState, LaneEntry};
use crate::telemetry::ages::AgeTracker;

/// The messages by the numbers of their confirmations, each with its times when it was written.
#[derive(Debug, Default)]
pub(super) struct UnconfirmedMessages {
    messages: BTreeMap<u64, (LaneEntry, OutcomeTimes)>,
    bytes: u64,
}

impl UnconfirmedMessages {
    pub(super) fn insert(&mut self, number: u64, entry: &LaneEntry, time: &AgeTracker) {
        let copy = LaneEntry {
            origin: entry.origin,
            delivery: entry
                .offer()
                .map_or(DeliveryState::Done, DeliveryState::InFlight),
            ..LaneEntry::new(
                entry.message.clone(),
                entry.topic.clone(),
                entry.storage,
                entry.since,
            )
        };
        self.bytes += copy.size();
        (self.messages).insert(number, (copy, OutcomeTimes::of(entry, time)));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub(super) fn quantity(&self) -> Quantity {
        Quantity {
            entries: self.messages.len() as u64,
            bytes: self.bytes,
        }
    }

    pub(super) fn messages(&self) -> impl Iterator<Item = &Arc<StoredMessage>> {
        self.messages.values().map(|(entry, _)| &entry.message)
    }
}

impl Lane {
    /// Processes the confirmation for an [`Answer::AwaitsConfirmation`](bridge_core::Answer::AwaitsConfirmation).
    pub(crate) fn confirmed(&mut self, number: u64, was_read: bool) {
        let Some((entry, times)) = self.unconfirmed.messages.remove(&number) else {
            return;
        };
        self.unconfirmed.bytes -= entry.size();
        if was_read {
            self.reporter.delivered(&entry, MessageOutcome::Sent, times);
        } else {
            (self.reporter).dropped(&entry, DropPolicy::Unconfirmed, &self.time);
        }
    }

    /// The lane has ended, so no further confirmation arrives.
    pub(crate) fn abandon_unconfirmed(&mut self) {
        while let Some(number) = self.unconfirmed.messages.keys().next() {
            self.confirmed(*number, false);
        }
    }

    /// Whether the lane cannot go on, or cannot end, without the confirmations.
    pub(super) fn awaits_confirmations(&self) -> bool {
        !self.unconfirmed.is_empty()
            && (self.lifecycle.is_stopping()
                || self.lifecycle.is_restarting()
                || self.memory.is_short(self.memory_use()))
    }
}
