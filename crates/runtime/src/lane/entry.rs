//! One message at a binding: its place, its state, and what is known about it.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{DeferInfo, Placement, Quantity, Seq, StoredMessage, Timestamp, Topic};

use super::doubt::Doubt;
use crate::settlement::Token;

/// Where a message is. The order of places is the order of sending: first messages in the store,
/// then messages that an operator adds to the end of the queue, then messages that have just
/// arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Place {
    /// In the store under this number, queued or deferred.
    Stored(Seq),
    /// Only in memory, on its own way to the end of the queue or to the dead letters. An operator
    /// has added it, or its topic ends connections. New messages do not wait for it.
    Aside(u64),
    /// Only in memory. Its source is not acknowledged yet.
    Arrived(u64),
}

/// A message that the lane has in memory.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(super) message: Arc<StoredMessage>,
    pub(super) state: State,
    /// This binding's part of the acknowledgement; `None` for a message in the store.
    pub(super) token: Option<Token>,
    /// When the binding got the message, on the monotonic clock.
    pub(super) given: Duration,
    /// Whether an operator has added the message, and not a source.
    pub(super) by_hand: bool,
    /// Whether the message is among the deferred messages of the store.
    pub(super) deferred: bool,
    /// The destination topic that decides its order. Set when the message was deferred or offered
    /// as a retained message.
    pub(super) topic: Option<Topic>,
    /// The destination topic of its latest offer, for the trail.
    pub(super) sent_to: Option<Topic>,
    /// Whether it was offered as a retained message.
    pub(super) retained: bool,
    /// Whether the destination already has a newer retained message of this topic. Then this one is
    /// sent without the retain flag.
    pub(super) overtaken: bool,
    /// Earlier failures of the message. Most messages have none.
    pub(super) past: Option<Box<Past>>,
}

/// Earlier failures of a message.
#[derive(Debug, Default)]
pub(super) struct Past {
    /// How often it failed without a verdict (I19), and when it first did.
    pub(super) failures: u32,
    pub(super) first_failure: Timestamp,
    pub(super) doubt: Option<Doubt>,
}

/// What currently happens to a message.
#[derive(Debug)]
pub(crate) enum State {
    /// Nothing: it may be offered, or stored if it is only in memory.
    Ready,
    /// It was offered and has no answer yet.
    Offered(Offer),
    /// The destination has accepted it. It settles when older retained messages of its topic have
    /// settled. If the bridge is killed before, all of them are sent again, in their order.
    Accepted,
    /// It moves to another place in the store. `asked` says whether the store has already been
    /// asked.
    Leaving { to: Box<Placement>, asked: bool },
}

/// How a message was offered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Offer {
    /// When, on the monotonic clock.
    pub(super) at: Duration,
    /// The round of the lane at the time of the offer.
    pub(super) round: u32,
    /// Whether it was the only message of its session that was being sent.
    pub(super) alone: bool,
    /// Whether it is retained and has QoS 2. The broker retains such a message only when the
    /// exchange has finished, but a later message of QoS 1 at once.
    pub(super) exact: bool,
}

impl Entry {
    pub(super) fn new(message: Arc<StoredMessage>, token: Option<Token>, given: Duration) -> Self {
        Self {
            message,
            state: State::Ready,
            token,
            given,
            by_hand: false,
            deferred: false,
            topic: None,
            sent_to: None,
            retained: false,
            overtaken: false,
            past: None,
        }
    }

    pub(super) fn past(&mut self) -> &mut Past {
        self.past.get_or_insert_default()
    }

    pub(super) fn doubt(&self) -> Option<&Doubt> {
        self.past.as_ref()?.doubt.as_ref()
    }

    /// Whether the destination has failed on the message without a verdict.
    pub(super) fn has_failed(&self) -> bool {
        self.past.as_ref().is_some_and(|past| past.failures > 0)
    }

    /// Takes over what is known about `other`, an entry of the same message.
    pub(super) fn remember(&mut self, other: Self) {
        self.past = self.past.take().or(other.past);
        self.topic = self.topic.take().or(other.topic);
        self.retained |= other.retained;
        self.overtaken |= other.overtaken;
    }

    /// Whether something is known about the message that is not in the store.
    pub(super) const fn has_a_past(&self) -> bool {
        self.past.is_some() || self.retained
    }
}

/// The entries by state, with their numbers. So nobody has to search through all entries.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Index {
    pub(super) ready: std::collections::BTreeSet<Place>,
    /// Ready messages that are deferred.
    pub(super) ready_deferred: std::collections::BTreeSet<Place>,
    /// Messages that should be queued or deferred, before the store is asked.
    pub(super) leaving: std::collections::BTreeSet<Place>,
    /// Messages that should become dead letters, before the store is asked.
    pub(super) dead_ready: std::collections::BTreeSet<Place>,
    pub(super) offered: usize,
    /// Offered messages that are only in memory.
    pub(super) offered_live: usize,
    pub(super) offered_deferred: usize,
    pub(super) offered_exact: usize,
    pub(super) accepted: usize,
    /// Requests that the store has not answered yet.
    pub(super) asked: usize,
    /// Requests to put a message into the queue.
    pub(super) queueing: usize,
    /// Such requests for messages that have just arrived. Later messages are offered after them.
    pub(super) queueing_in_line: usize,
    /// Stored messages on their way to the dead letters. The store does not count them as dead
    /// letters yet.
    pub(super) dead_asked: Quantity,
    /// Entries of the queue that are being sent or should be sent.
    pub(super) queued: usize,
    /// Entries of the queue that should be sent.
    pub(super) ahead: Quantity,
    /// Entries of the queue that should be deferred.
    pub(super) deferring: usize,
    /// Entries of the store that are being moved or should be moved.
    pub(super) moving: usize,
}

impl Index {
    /// Adds an entry to the index, or removes it.
    pub(super) fn count(&mut self, place: Place, entry: &Entry, there: bool) {
        let set = |set: &mut std::collections::BTreeSet<Place>| {
            if there {
                set.insert(place);
            } else {
                set.remove(&place);
            }
        };
        let add = |number: &mut usize, counts: bool| {
            if counts {
                *number = if there {
                    *number + 1
                } else {
                    number.saturating_sub(1)
                };
            }
        };
        let stored = matches!(place, Place::Stored(_));
        let arrived = matches!(place, Place::Arrived(_));
        match &entry.state {
            State::Ready if entry.deferred => set(&mut self.ready_deferred),
            State::Ready => {
                set(&mut self.ready);
                add(&mut self.queued, stored);
                if stored {
                    count(&mut self.ahead, entry.message.message.size(), there);
                }
            }
            State::Offered(offer) => {
                add(&mut self.offered, true);
                add(&mut self.offered_live, arrived);
                add(&mut self.offered_deferred, entry.deferred);
                add(&mut self.offered_exact, offer.exact);
                add(&mut self.queued, stored && !entry.deferred);
            }
            State::Accepted => add(&mut self.accepted, true),
            State::Leaving { to, asked } => {
                add(&mut self.moving, stored);
                let defers = matches!(**to, Placement::Deferred(_)) && !entry.deferred;
                add(&mut self.deferring, defers);
                let dead = matches!(**to, Placement::DeadLetter(_));
                match (asked, dead) {
                    (false, true) => set(&mut self.dead_ready),
                    (false, false) => set(&mut self.leaving),
                    (true, _) => add(&mut self.asked, true),
                }
                let queues = *asked && **to == Placement::Queue;
                add(&mut self.queueing, queues);
                add(&mut self.queueing_in_line, queues && arrived);
                if *asked && dead && stored {
                    count(&mut self.dead_asked, entry.dead_size(), there);
                }
            }
        }
    }
}

fn count(quantity: &mut Quantity, size: u64, there: bool) {
    let Quantity { entries, bytes } = quantity;
    if there {
        (*entries, *bytes) = (*entries + 1, *bytes + size);
    } else {
        (*entries, *bytes) = (entries.saturating_sub(1), bytes.saturating_sub(size));
    }
}

impl Entry {
    /// The size of the message as a dead letter.
    pub(super) fn dead_size(&self) -> u64 {
        let info = match &self.state {
            State::Leaving { to, .. } => match &**to {
                Placement::DeadLetter(info) => info.size(),
                Placement::Queue | Placement::Deferred(_) => 0,
            },
            State::Ready | State::Offered(_) | State::Accepted => 0,
        };
        self.message.message.size() + info
    }
}

impl State {
    pub(super) fn to_deferred(info: DeferInfo) -> Self {
        Self::leaving(Placement::Deferred(info))
    }

    /// The state of a message that should go to `to`, before the store is asked.
    pub(super) fn leaving(to: Placement) -> Self {
        let (to, asked) = (Box::new(to), false);
        Self::Leaving { to, asked }
    }
}
