//! The messages of one subscription: a state machine that gets the time as an argument.
//!
//! ```text
//!              take                     settle
//!   ready ───────────────► in flight ───────────► (gone)
//!     ▲                     │      │
//!     │ delay over     left │      │ stale, or the source is closed
//!     └───────── resting ◄──┘      └─────────────► ready
//!                           │      │
//!                           └──────┴─ after max_deliveries, unless owned ─► native dead letter
//! ```
//!
//! All data about a message is in its entry, and is removed together with the message.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Expiry, Message, QoS, Quantity, Timestamp};

use crate::memory_broker::MemoryBrokerOptions;

/// A message that this transport itself has given up, because no runtime owns the subscription.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NativeDeadLetter {
    /// The message.
    pub message: Message,
    /// When it was published.
    pub received: Timestamp,
    /// How often its delivery failed.
    pub failures: u32,
}

/// The state of a subscription.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SubscriptionStats {
    /// Whether a runtime owns the subscription: then the runtime counts attempts and writes dead
    /// letters.
    pub owned: bool,
    /// The messages of the subscription, in flight or not.
    pub held: Quantity,
    /// How many of the messages are in flight.
    pub in_flight: u64,
    /// Native dead letters that are kept.
    pub dead_letters: u64,
    /// Messages that failed too often, and for which there was no room among the native dead
    /// letters.
    pub discarded: u64,
    /// Messages that have expired.
    pub expired: u64,
    /// QoS 0 messages that arrived when there was no room.
    pub dropped: u64,
}

/// The result of a sweep.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SweepResult {
    /// Messages that can now be delivered again.
    pub redelivered: u64,
    /// Stale messages of owned subscriptions. The owner still has them, so they are not delivered
    /// again.
    pub held: u64,
    /// Messages that failed too often.
    pub dead_lettered: u64,
}

/// Identifies one delivery. Each delivery of a message has a new tag, and the old one is no
/// longer valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct DeliveryTag(pub(crate) u64);

/// Identifies one source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ConsumerId(pub(crate) u64);

#[derive(Debug, Clone, Copy)]
enum EntryState {
    Ready,
    Delayed {
        until: Duration,
    },
    InFlight {
        until: Duration,
        tag: DeliveryTag,
        consumer: ConsumerId,
    },
}

#[derive(Debug)]
struct BacklogEntry {
    message: Arc<Message>,
    received: Timestamp,
    state: EntryState,
    redelivered: bool,
    /// How often the delivery failed; stays 0 if the subscription is owned.
    failures: u32,
}

/// A message to deliver.
#[derive(Debug)]
pub(crate) struct DeliveredMessage {
    pub(crate) message: Arc<Message>,
    pub(crate) received: Timestamp,
    pub(crate) redelivered: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Backlog {
    entries: BTreeMap<u64, BacklogEntry>,
    ready: BTreeSet<u64>,
    delayed: BTreeSet<(Duration, u64)>,
    in_flight: BTreeSet<(Duration, u64)>,
    dead_letters: VecDeque<NativeDeadLetter>,
    dead_bytes: u64,
    stats: SubscriptionStats,
}

impl Backlog {
    pub(crate) fn stats(&self) -> SubscriptionStats {
        SubscriptionStats {
            in_flight: self.in_flight.len() as u64,
            dead_letters: self.dead_letters.len() as u64,
            ..self.stats
        }
    }

    /// The subscription is owned from now on: its owner counts, so the counts here are reset (I19).
    pub(crate) fn own(&mut self) {
        self.stats.owned = true;
        for entry in self.entries.values_mut() {
            entry.failures = 0;
        }
    }

    pub(crate) const fn has_room(&self, size: u64, options: &MemoryBrokerOptions) -> bool {
        options.waiting.have_room(self.stats.held, size)
    }

    /// Adds a message. The caller checks first that there is room.
    pub(crate) fn push(&mut self, number: u64, message: Arc<Message>, received: Timestamp) {
        self.stats.held.entries += 1;
        self.stats.held.bytes += message.size();
        self.ready.insert(number);
        let entry = BacklogEntry {
            message,
            received,
            state: EntryState::Ready,
            redelivered: false,
            failures: 0,
        };
        self.entries.insert(number, entry);
    }

    pub(crate) fn drop_one(&mut self) {
        self.stats.dropped += 1;
    }

    /// The oldest message that can be delivered. Expired messages are removed, unless the
    /// subscription is owned.
    pub(crate) fn first_ready(&mut self, wall: Timestamp) -> Option<u64> {
        loop {
            let number = *self.ready.first()?;
            let entry = self.entries.get(&number)?;
            let over = entry.message.expiry_left(entry.received, wall) == Expiry::Expired;
            if self.stats.owned || !over {
                return Some(number);
            }
            self.stats.expired += 1;
            self.remove(number);
        }
    }

    pub(crate) fn qos_of(&self, number: u64) -> Option<QoS> {
        self.entries.get(&number).map(|entry| entry.message.qos)
    }

    /// Delivers the message `number`, which must be ready. A QoS 0 message is removed immediately.
    pub(crate) fn take(
        &mut self,
        number: u64,
        qos: QoS,
        by: (ConsumerId, DeliveryTag),
        until: Duration,
    ) -> Option<DeliveredMessage> {
        let entry = self.entries.get_mut(&number)?;
        let taken = DeliveredMessage {
            message: entry.message.clone(),
            received: entry.received,
            redelivered: std::mem::replace(&mut entry.redelivered, true),
        };
        if qos == QoS::AtMostOnce {
            self.remove(number);
        } else {
            let (consumer, tag) = by;
            self.put(
                number,
                EntryState::InFlight {
                    until,
                    tag,
                    consumer,
                },
            );
        }
        Some(taken)
    }

    /// The source that has the message `number`, if `tag` is still valid.
    fn holder(&self, number: u64, tag: DeliveryTag) -> Option<ConsumerId> {
        match self.entries.get(&number)?.state {
            EntryState::InFlight {
                tag: current,
                consumer,
                ..
            } if current == tag => Some(consumer),
            _ => None,
        }
    }

    /// Removes a settled message. Returns the source whose window has a free place now.
    pub(crate) fn settle(&mut self, number: u64, tag: DeliveryTag) -> Option<ConsumerId> {
        let holder = self.holder(number, tag)?;
        self.remove(number);
        Some(holder)
    }

    /// The message was left: it is delivered again after a delay, or becomes a native dead letter.
    /// Returns the source whose window has a free place now.
    pub(crate) fn leave(
        &mut self,
        number: u64,
        tag: DeliveryTag,
        now: Duration,
        options: &MemoryBrokerOptions,
    ) -> Option<ConsumerId> {
        let holder = self.holder(number, tag)?;
        if !self.is_given_up(number, options) {
            let until = now.saturating_add(options.redelivery_delay);
            self.put(number, EntryState::Delayed { until });
        }
        Some(holder)
    }

    /// Makes the unsettled messages of `consumer` ready for another source. This does not count as
    /// a failed delivery.
    pub(crate) fn release(&mut self, consumer: ConsumerId) {
        let of_this = |number: &u64| {
            let place = self.entries.get(number).map(|entry| entry.state);
            matches!(place, Some(EntryState::InFlight { consumer: held, .. }) if held == consumer)
        };
        let numbers = self.in_flight.iter().map(|(_, number)| *number);
        for number in numbers.filter(of_this).collect::<Vec<_>>() {
            self.put(number, EntryState::Ready);
        }
    }

    /// Handles all messages whose time is over. Returns the sources whose windows have free places
    /// now.
    pub(crate) fn sweep(
        &mut self,
        now: Duration,
        options: &MemoryBrokerOptions,
    ) -> (SweepResult, Vec<ConsumerId>) {
        let mut swept = SweepResult::default();
        let mut freed = Vec::new();
        while let Some((until, number)) = self.delayed.first().copied()
            && until <= now
        {
            self.put(number, EntryState::Ready);
            swept.redelivered += 1;
        }
        while let Some((until, number)) = self.in_flight.first().copied()
            && until <= now
        {
            let place = self.entries.get(&number).map(|entry| entry.state);
            let Some(EntryState::InFlight { tag, consumer, .. }) = place else {
                break;
            };
            if self.stats.owned {
                // The owner still has the message, because its right to acknowledge exists.
                // Delivering it again would duplicate it. When the right is dropped, the message
                // returns by itself.
                let until = now.saturating_add(options.stale_after.max(MIN_SWEEP_INTERVAL));
                self.put(
                    number,
                    EntryState::InFlight {
                        until,
                        tag,
                        consumer,
                    },
                );
                swept.held += 1;
                continue;
            }
            freed.push(consumer);
            if self.is_given_up(number, options) {
                swept.dead_lettered += 1;
            } else {
                self.put(number, EntryState::Ready);
                swept.redelivered += 1;
            }
        }
        (swept, freed)
    }

    /// When the next sweep is due.
    pub(crate) fn next_sweep(&self) -> Option<Duration> {
        let delayed = self.delayed.first().map(|(until, _)| *until);
        let in_flight = self.in_flight.first().map(|(until, _)| *until);
        delayed.into_iter().chain(in_flight).min()
    }

    pub(crate) fn dead_letters(&self) -> impl Iterator<Item = &NativeDeadLetter> {
        self.dead_letters.iter()
    }

    /// Counts a failed delivery, and gives up the message after `max_deliveries`. Does nothing if
    /// the subscription is owned.
    fn is_given_up(&mut self, number: u64, options: &MemoryBrokerOptions) -> bool {
        if self.stats.owned {
            return false;
        }
        let Some(entry) = self.entries.get_mut(&number) else {
            return false;
        };
        entry.failures = entry.failures.saturating_add(1);
        if entry.failures < options.max_deliveries.get() {
            return false;
        }
        let letter = NativeDeadLetter {
            message: (*entry.message).clone(),
            received: entry.received,
            failures: entry.failures,
        };
        self.remove(number);
        let size = letter.message.size();
        let kept = Quantity {
            entries: self.dead_letters.len() as u64,
            bytes: self.dead_bytes,
        };
        if options.dead_letters.have_room(kept, size) {
            self.dead_bytes += size;
            self.dead_letters.push_back(letter);
        } else {
            self.stats.discarded += 1;
        }
        true
    }

    fn put(&mut self, number: u64, place: EntryState) {
        self.unlink(number);
        match place {
            EntryState::Ready => drop(self.ready.insert(number)),
            EntryState::Delayed { until } => drop(self.delayed.insert((until, number))),
            EntryState::InFlight { until, .. } => drop(self.in_flight.insert((until, number))),
        }
        if let Some(entry) = self.entries.get_mut(&number) {
            entry.state = place;
        }
    }

    /// Removes the number from the set of its current state.
    fn unlink(&mut self, number: u64) {
        match self.entries.get(&number).map(|entry| entry.state) {
            Some(EntryState::Ready) => drop(self.ready.remove(&number)),
            Some(EntryState::Delayed { until }) => drop(self.delayed.remove(&(until, number))),
            Some(EntryState::InFlight { until, .. }) => {
                self.in_flight.remove(&(until, number));
            }
            None => {}
        }
    }

    fn remove(&mut self, number: u64) {
        self.unlink(number);
        if let Some(entry) = self.entries.remove(&number) {
            self.stats.held.entries -= 1;
            self.stats.held.bytes -= entry.message.size();
        }
    }
}

/// The shortest time before a sweep checks an owned message again. Without it, a sweep would never
/// end if `stale_after` is zero.
const MIN_SWEEP_INTERVAL: Duration = Duration::from_millis(1);

#[cfg(test)]
mod tests;
