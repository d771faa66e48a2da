//! Keeps an older retained message of one queue from replacing a newer one of another queue (I44). For the design
//! see `docs/dev/design-delivery.md#the-order-of-retained-messages`.
//!
//! Messages are compared by their times of arrival, in a form that does not fall when the clock is set back. In doubt,
//! a message keeps its retain flag.

use std::collections::HashMap;
use std::hash::BuildHasher as _;

use bridge_core::{
    BindingKey, ClockHistory, MessageId, RetainedKey, RetainedRecords, StoredMessage, Timestamp,
};
use foldhash::fast::RandomState;

use crate::arrival_order::MAX_SHIFT;

/// The topics in each of the two tables. This many just fit into 8,192 slots, which take 0.5 MB.
const TOPICS_PER_TABLE: usize = 7_168;

/// The latest retained message that was offered to each topic of a destination. The [`RetainedRecords`] learn of
/// a message only when it has settled, and they do not say which queue had it.
///
/// When the young table is full, it replaces the old one.
#[derive(Debug, Default)]
pub struct RetainedOffers {
    young: HashMap<RetainedKey, QueueOffer, RandomState>,
    old: HashMap<RetainedKey, QueueOffer, RandomState>,
}

/// A retained message that a queue sends.
#[derive(Debug, Clone, Copy)]
pub struct QueueOffer {
    /// A digest of the key of the queue.
    queue: u64,
    /// Names the period of the clock that has shown `received`.
    id: MessageId,
    received: Timestamp,
}

/// What says which of two messages is the newer one.
#[derive(Debug, Clone, Copy)]
pub struct ArrivalOrder<'a> {
    /// The records of the destinations.
    pub records: &'a RetainedRecords,
    /// The changes of the wall clock.
    pub history: &'a ClockHistory,
    /// What the wall clock shows.
    pub now: Timestamp,
}

// === impl RetainedOffers ===

impl RetainedOffers {
    fn get(&self, key: RetainedKey) -> Option<QueueOffer> {
        self.young.get(&key).or_else(|| self.old.get(&key)).copied()
    }

    /// Whether no offer is recorded.
    pub fn is_empty(&self) -> bool {
        self.young.is_empty()
    }

    /// Records the offer of a retained message. Returns whether the message has to be sent without its retain flag,
    /// because another queue has offered a newer one.
    ///
    /// `is_shared` says that other queues write to this destination too. A message that `is_live` has just arrived,
    /// so it is newer than the records, even if the clocks of the replicas differ.
    pub fn is_overtaken(
        &mut self,
        (key, offer): (RetainedKey, QueueOffer),
        is_shared: bool,
        is_live: bool,
        order: ArrivalOrder<'_>,
    ) -> bool {
        let records = order.records;
        if is_shared {
            records.set_mark(shared_key(key), 1, order.now);
        }
        let is_overtaken = match self.get(key) {
            Some(latest) => order.is_overtaken_by(offer, latest),
            // The other queue may have been removed before this process began.
            None => {
                !is_live && records.mark(shared_key(key)) != 0 && order.has_newer_record(key, offer)
            }
        };
        if is_shared && !is_overtaken {
            self.note(key, offer, order);
        }
        is_overtaken
    }

    /// Records a message that is sent with its retain flag.
    fn note(&mut self, key: RetainedKey, offer: QueueOffer, order: ArrivalOrder<'_>) {
        order.note_despite_clock(key, offer);
        // A queue offers its older messages again after a lost connection.
        if self
            .get(key)
            .is_some_and(|latest| order.is_before(offer, latest))
        {
            return;
        }
        if self.young.len() >= TOPICS_PER_TABLE {
            self.old = std::mem::take(&mut self.young);
        }
        self.young.insert(key, offer);
    }
}

// === impl QueueOffer ===

impl QueueOffer {
    /// The offer of `stored` by `queue`.
    pub fn new(queue: &BindingKey, stored: &StoredMessage) -> Self {
        Self {
            queue: foldhash::quality::FixedState::default().hash_one(queue),
            id: stored.cause.map_or(stored.id, |cause| cause.id),
            received: stored.received,
        }
    }
}

// === impl ArrivalOrder ===

impl ArrivalOrder<'_> {
    /// Whether `latest` is a newer message of another queue. A queue keeps its own messages in order.
    fn is_overtaken_by(self, offer: QueueOffer, latest: QueueOffer) -> bool {
        offer.queue != latest.queue && self.is_before(offer, latest)
    }

    /// Whether the records have a newer message of the topic.
    fn has_newer_record(self, key: RetainedKey, offer: QueueOffer) -> bool {
        [key, second_key(key)].into_iter().any(|key| {
            // A record does not say in which period of the clock it was made, so take its earliest meaning.
            let spans = self
                .records
                .received(key)
                .map(|it| self.history.possible_spans((it, it)));
            let earliest = spans.into_iter().flatten().map(|(time, _)| time).min();
            earliest.is_some_and(|it| self.is_later(it, offer))
        })
    }

    fn is_before(self, offer: QueueOffer, other: QueueOffer) -> bool {
        self.is_later(self.time_of(other), offer)
    }

    /// A time in the future is from a wrong clock, and does not count.
    fn is_later(self, time: Timestamp, offer: QueueOffer) -> bool {
        self.time_of(offer) < time && time <= self.history.ordered(self.now)
    }

    /// The ordered time does not fall, except after a clock was far ahead. The corrected time is earlier then.
    fn time_of(self, offer: QueueOffer) -> Timestamp {
        let arrival = self.history.arrival(offer.id, offer.received);
        arrival.ordered.min(arrival.for_comparison())
    }

    /// The record of a topic has the highest time that the clock has shown. After the clock was set back, this does
    /// not describe the newest message, so the topic gets a second record.
    fn note_despite_clock(self, key: RetainedKey, offer: QueueOffer) {
        let time = self.time_of(offer);
        let is_ahead = |recorded: Timestamp| recorded > self.now.after(MAX_SHIFT);
        if time > offer.received || self.records.received(key).is_some_and(is_ahead) {
            self.records.note(second_key(key), time, self.now);
        }
    }
}

/// The mark that several queues have written to the destination of `key`.
const fn shared_key(key: RetainedKey) -> RetainedKey {
    RetainedKey {
        session: !key.session,
        topic: 0,
    }
}

const fn second_key(key: RetainedKey) -> RetainedKey {
    RetainedKey {
        session: !key.session,
        topic: key.topic,
    }
}

#[cfg(test)]
mod tests;
