//! One message at a binding. Its durability and its delivery are independent of each other.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{DeadLetterInfo, DeliveryPath, Seq, StoredMessage, Timestamp, Topic};

use crate::delivery::poison::PoisonEvidence;
use crate::settlement::SettlementToken;

/// The position of a message in the order of sending. Messages are stored in the order of their
/// arrival, so storing a message does not change the order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SendOrder {
    /// The sequence number in the store.
    Stored(Seq),
    /// The number of the arrival.
    Memory(u64),
}

/// Whether a message would survive a crash.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StorageState {
    /// It is only in memory. The value is the number of its arrival.
    Memory(u64),
    /// The store is writing it to the queue.
    Writing(u64),
    /// It is queued or deferred.
    Stored(Seq),
}

/// How far the delivery of a message has come.
#[derive(Debug)]
pub(crate) enum DeliveryState {
    /// It waits for its turn.
    Waiting,
    /// Its key waits in the [scheduler](super::scheduler).
    Parked,
    /// It was offered and has no answer yet.
    InFlight(Offer),
    /// The destination has retained it. It settles after older retained messages of its topic, so
    /// that after a crash they are sent again in their order (I08).
    Retained,
    /// It only waits for a write, and then leaves the queue. Either it was delivered or dropped
    /// during its own write, or the step results that replace it are being written.
    Done,
    /// It becomes a dead letter. `requested` says whether the store is writing the dead letter.
    GivenUp {
        info: Box<DeadLetterInfo>,
        requested: bool,
    },
}

/// How a message was offered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Offer {
    /// When, on the monotonic clock.
    pub(crate) at: Duration,
    /// The path at that moment. A write during the offer does not change it (I04, I10).
    pub(crate) path: DeliveryPath,
    pub(crate) kind: OfferKind,
    /// The [round](crate::delivery::policy::SendWindow::round) of the window.
    pub(crate) round: u32,
    /// How many faults the binding has had so far.
    pub(crate) faults: u32,
    /// Whether the destination has accepted another message since the latest failure of this one.
    pub(crate) others_accepted: bool,
    /// Whether its key has waited in the scheduler.
    pub(crate) was_parked: bool,
    /// Whether it has QoS 2.
    pub(crate) exactly_once: bool,
    /// The store has refused the message as too large during this offer.
    pub(crate) unstorable: bool,
}

/// The purpose of an offer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OfferKind {
    /// A normal offer. Later messages of the key do not wait for its answer.
    Pipelined,
    /// Tests whether the destination accepts the key again.
    Retry,
    /// Tests whether the broker closes the connection on the message. It is sent alone.
    Probe,
    /// Tests whether the broker accepts a smaller message than the suspect before it. It is sent
    /// alone.
    SizeProbe,
    /// Tests whether the broker accepts a [message that seemed too large](super::oversized). It is
    /// sent alone.
    Oversized,
    /// The first messages of a key keep failing. Tests whether the destination accepts the next
    /// message of that key.
    Bypass,
}

/// The kind of problem that an answer without a verdict reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FaultKind {
    /// The address is missing, forbidden or unavailable, or the login has failed.
    Address,
    Overload,
    /// The message may be the cause.
    Failure,
}

/// Where a message comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EntryOrigin {
    /// From the source. It has not had to wait in the queue, although it may be stored there.
    Source,
    /// From an operator. It is stored before anything else happens to it.
    Operator,
    /// From the queue.
    Queue,
    /// From the deferred messages.
    Deferred,
}

/// What the lane knows about the retain flag of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct RetainState {
    /// It was offered as a retained message.
    pub(crate) offered: bool,
    /// The destination has a newer retained message, so the message is sent without the retain
    /// flag.
    pub(crate) overtaken: bool,
}

/// How often the destination has failed on a message without a verdict (I19).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FailedAttempts {
    pub(crate) count: u32,
    pub(crate) first: Timestamp,
    /// The failures that count toward `max_attempts`, because the destination has accepted other
    /// messages meanwhile.
    pub(crate) spent: u32,
    /// Like `spent`, for refusals of the address. They lead to a deferral, not to a dead letter.
    pub(crate) refused: u32,
    /// The kind of the latest failure.
    kind: FaultKind,
    /// When the failures of this kind began, with this message or an older one of its key.
    pub(crate) since: Timestamp,
    /// The failures of this kind since the last counted one. No other message was accepted in
    /// between, so the destination may be at fault.
    pub(crate) unproven: u32,
    /// The number of the latest failure among the faults of the binding.
    pub(crate) latest: NonZeroU32,
}

/// A message that the lane has in memory.
#[derive(Debug)]
pub(crate) struct LaneEntry {
    pub(crate) message: Arc<StoredMessage>,
    /// The topic at the destination; `None` if the template gives no valid topic.
    pub(crate) topic: Option<Topic>,
    /// The result of `order_by`, if the binding has it.
    pub(crate) order_key: Option<Topic>,
    pub(crate) storage: StorageState,
    pub(crate) delivery: DeliveryState,
    pub(crate) origin: EntryOrigin,
    /// This binding's part of the acknowledgement, until the message is stored or done.
    pub(crate) token: Option<SettlementToken>,
    /// When the binding got the message, on the monotonic clock.
    pub(crate) since: Duration,
    /// Whether it is sent before the queue (`catch_up.order: live_first`).
    pub(crate) live_first: bool,
    pub(crate) retain: RetainState,
    pub(crate) failures: Option<FailedAttempts>,
    /// The evidence against its key, while it is in flight as a probe.
    pub(crate) evidence: Option<Box<PoisonEvidence>>,
    /// Set on the last result of the steps: the original message, which leaves the queue when this
    /// result is stored.
    pub(crate) replaces: Option<Seq>,
}

// === impl Offer ===

impl Offer {
    pub(crate) const fn new(at: Duration, path: DeliveryPath, kind: OfferKind, round: u32) -> Self {
        Self {
            at,
            path,
            kind,
            round,
            faults: 0,
            others_accepted: false,
            was_parked: false,
            exactly_once: false,
            unstorable: false,
        }
    }
}

// === impl OfferKind ===

impl OfferKind {
    pub(crate) const fn is_probe(self) -> bool {
        matches!(self, Self::Probe | Self::SizeProbe | Self::Oversized)
    }
}

// === impl FailedAttempts ===

impl FailedAttempts {
    pub(crate) const fn new(count: u32, first: Timestamp) -> Self {
        Self {
            count,
            first,
            spent: 0,
            refused: 0,
            kind: FaultKind::Failure,
            since: first,
            unproven: 0,
            latest: NonZeroU32::MAX,
        }
    }

    /// The failures with which the next message of the key begins, after this one is given up.
    pub(crate) const fn of_next_message(self, spent: u32, now: Timestamp) -> Self {
        Self {
            spent,
            since: self.since,
            latest: self.latest,
            ..Self::new(0, now)
        }
    }

    /// Combines the message's own failures with those that it inherits from its key.
    pub(crate) fn with_inherited(self, inherited: Self) -> Self {
        if self.kind != inherited.kind {
            return self;
        }
        Self {
            spent: self.spent.max(inherited.spent),
            since: self.since.min(inherited.since),
            ..self
        }
    }

    /// Adds a failure. It counts against the message only if other messages were accepted since the
    /// previous failure. The previous failure then counts too, if it has the same kind and was not
    /// counted yet (I35).
    pub(crate) fn add(
        &mut self,
        number: NonZeroU32,
        kind: FaultKind,
        others_accepted: bool,
        now: Timestamp,
    ) {
        (self.count, self.latest) = (self.count.saturating_add(1), number);
        if kind != self.kind {
            (self.kind, self.since, self.unproven) = (kind, now, 0);
        }
        if others_accepted {
            let counter = if kind == FaultKind::Address {
                &mut self.refused
            } else {
                &mut self.spent
            };
            *counter = counter.saturating_add(1 + self.unproven.min(1));
            self.unproven = 0;
        } else {
            self.unproven = self.unproven.saturating_add(1);
        }
    }
}

// === impl LaneEntry ===

impl LaneEntry {
    /// A message of the queue that waits for its turn.
    pub(crate) fn new(
        message: Arc<StoredMessage>,
        topic: Option<Topic>,
        storage: StorageState,
        since: Duration,
    ) -> Self {
        Self {
            message,
            topic,
            order_key: None,
            storage,
            delivery: DeliveryState::Waiting,
            origin: EntryOrigin::Queue,
            token: None,
            since,
            live_first: false,
            retain: RetainState::default(),
            failures: None,
            evidence: None,
            replaces: None,
        }
    }

    /// Messages with the same key keep their order (I08). The key is the result of `order_by`, or
    /// else the topic at the destination.
    pub(crate) fn key(&self) -> &Topic {
        let key = self.order_key.as_ref().or(self.topic.as_ref());
        key.unwrap_or(&self.message.message.topic)
    }

    pub(crate) const fn position(&self) -> SendOrder {
        match self.storage {
            StorageState::Memory(number) | StorageState::Writing(number) => {
                SendOrder::Memory(number)
            }
            StorageState::Stored(seq) => SendOrder::Stored(seq),
        }
    }

    pub(crate) const fn seq(&self) -> Option<Seq> {
        match self.storage {
            StorageState::Stored(seq) => Some(seq),
            StorageState::Memory(_) | StorageState::Writing(_) => None,
        }
    }

    /// The sequence number, if the message is deferred.
    pub(crate) fn deferred_seq(&self) -> Option<Seq> {
        self.seq().filter(|_| self.origin == EntryOrigin::Deferred)
    }

    pub(crate) const fn offer(&self) -> Option<Offer> {
        match self.delivery {
            DeliveryState::InFlight(offer) => Some(offer),
            _ => None,
        }
    }

    /// Whether the message waits for an offer.
    pub(crate) const fn is_unsent(&self) -> bool {
        matches!(
            self.delivery,
            DeliveryState::Waiting | DeliveryState::Parked
        )
    }

    /// Whether the message has never waited in the store.
    pub(crate) const fn is_new(&self) -> bool {
        matches!(self.origin, EntryOrigin::Source | EntryOrigin::Operator)
    }

    /// Whether an offer of the message takes the live path. That holds also if it is stored only for QoS 2.
    pub(crate) const fn is_live(&self) -> bool {
        self.seq().is_none() || matches!(self.origin, EntryOrigin::Source)
    }

    /// The store is asked to put the message into the queue.
    pub(crate) fn begin_write(&mut self) {
        if let StorageState::Memory(number) = self.storage {
            self.storage = StorageState::Writing(number);
        }
        if let Some(token) = &mut self.token {
            token.release_window();
        }
    }

    /// The size in bytes, as the limits of the store count it.
    pub(crate) fn size(&self) -> u64 {
        let reason = match &self.delivery {
            DeliveryState::GivenUp { info, .. } => info.size(),
            _ => 0,
        };
        self.message.message.size() + reason
    }

    /// Whether the entry can be removed from memory, and be read again without any loss.
    pub(crate) fn is_evictable(&self) -> bool {
        self.seq().is_some() && self.failures.is_none() && self.retain == RetainState::default()
    }
}
