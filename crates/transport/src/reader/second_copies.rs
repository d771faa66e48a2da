//! Recognises the second copies of retained values on MQTT 3.1.1.
//!
//! A SUBSCRIBE that names a filter twice brings each value twice: at once with QoS 0, and then through
//! the broker's queue. There the copies are in their first order, without a gap:
//!
//! ```text
//!   live messages that already waited ─► the second copies ─► later live messages
//! ```
//!
//! A live message may have the same payload as a copy. If it is taken for the copy, the copy is
//! forwarded in its place. That fails if a full queue has dropped the copy, so the caller
//! [gives up](SecondCopies::give_up) after an outage, when the queue is most likely full.

use std::collections::{HashMap, VecDeque};

use crate::retained_echoes::RetainedDigest;

/// The second copies that one replay still expects.
#[derive(Debug, Default)]
pub(super) struct SecondCopies {
    /// The payload of each topic.
    due: HashMap<u64, u64>,
    /// The same for the copies that have arrived.
    taken: HashMap<u64, u64>,
    /// The topics, in the order of their first copies.
    order: VecDeque<u64>,
    /// How many copies have arrived in a row; `None` while first copies arrive.
    in_a_row: Option<u32>,
}

impl SecondCopies {
    /// The first copy of a value has arrived.
    pub(super) fn expect(&mut self, RetainedDigest(topic, payload): RetainedDigest) {
        self.due.insert(topic, payload);
        self.order.push_back(topic);
    }

    /// All first copies have arrived.
    pub(super) const fn first_copies_ended(&mut self) {
        self.in_a_row = Some(0);
    }

    /// A new connection begins with the messages whose acknowledgements were lost, which are not in
    /// the order. Returns whether copies are due.
    pub(super) fn resume(&mut self) -> bool {
        self.in_a_row = Some(0);
        !self.order.is_empty()
    }

    /// Whether this copy has already arrived.
    pub(super) fn was_taken(&self, RetainedDigest(topic, payload): RetainedDigest) -> bool {
        self.taken.get(&topic) == Some(&payload)
    }

    /// From now on, only a message that is certainly a replay can be a copy.
    pub(super) fn give_up(&mut self) {
        self.order.clear();
    }

    /// Whether a retained message is an expected copy. Unless the message `is_replay` for certain,
    /// it has to be the next one in the order.
    pub(super) fn take(&mut self, value: RetainedDigest, is_replay: bool) -> bool {
        let RetainedDigest(topic, payload) = value;
        let is_due = |topic| self.due.contains_key(topic);
        let next = self.order.iter().position(is_due);
        self.order.drain(..next.unwrap_or(self.order.len()));
        let is_next = is_replay || self.order.front() == Some(&topic);
        let is_copy = is_next && self.due.get(&topic) == Some(&payload);
        if is_copy {
            self.taken.extend(self.due.remove_entry(&topic));
        } else {
            // The broker has the acknowledgement of the copy, or repeats the copy before this message.
            self.taken.remove(&topic);
        }
        match &mut self.in_a_row {
            Some(count) if is_copy => *count = count.saturating_add(1),
            _ if is_replay => {}
            // A single match may have been a live message, so the copies may still come.
            Some(count @ ..=1) => *count = 0,
            Some(_) => self.give_up(),
            None => {}
        }
        is_copy
    }
}
