//! Keeps track of received QoS 1 and 2 messages by packet id: which acknowledgements the broker
//! still has to get, and which messages are recognised when the broker repeats them.
//!
//! A broker that resumes a session repeats all unacknowledged messages, with DUP and the same
//! packet id (MQTT 5 §4.4). A message that the bridge is still processing, or has settled since,
//! need not be handed out again: the acknowledgement that was too late for the old connection is
//! sent on the new one. The packet id cannot refer to another message, because the broker must not
//! reuse it before it gets the acknowledgement (§2.2.1).
//!
//! ```text
//!               settled              sent, in order
//!     Open ──────────────▶ (decided) ─────────────────▶ Acknowledged
//!      │ ▲                                              │
//!      │ └──────── repeated: due on this connection ────┤ only while older ones
//!      ▼  connection ends                               ▼ are still missing
//!     Open, Settled, Left                         (was it read?)
//! ```
//!
//! The broker may not have read an acknowledgement that was sent; then it repeats the message too.
//! But if it has read the acknowledgement, it may have given the packet id to another message with
//! the same content (§4.3.2). Two conditions tell the cases apart. First, a new message follows all
//! messages that we have received, because they came in one stream and are repeated in the same
//! order (§4.6): so it is not new while older unacknowledged messages are still missing. This alone
//! is not enough, because a shared subscription promises no order. Second, if the broker uses
//! packet ids in turn, a new message cannot have this id as long as more other ids come first than
//! can be in flight. The message is only recognised if both conditions hold.
//!
//! A message that is not recognised is handed out again. Then the later repeats of its topic are
//! handed out too, if they have QoS 1 or are retained. Otherwise the destination would end with the
//! older message, as its retained message or in a table of latest values (I44). The price is
//! duplicates: if a broker repeats thousands of messages of a few topics, all of them can follow.

use std::collections::{HashMap, VecDeque};

use bridge_core::QoS;

/// How far the packet id of the next message may be ahead of the newest one. Some ids belong to
/// messages that were sent but never arrived. If a broker sends more than it may, many such
/// messages fit into the buffers between the two programs.
const MAX_ID_DISTANCE: u16 = 4096;

/// A broker has at most one message to repeat for each packet id.
const MAX_REPEATS: usize = u16::MAX as usize;

/// A QoS 1 or 2 message that has just arrived.
#[derive(Debug, Clone, Copy)]
pub(crate) struct InboundPublish {
    pub(crate) packet_id: u16,
    pub(crate) qos: QoS,
    /// The broker has marked the message as sent before.
    pub(crate) dup: bool,
    /// A digest of the parts that make two messages equal.
    pub(crate) content: u64,
    /// A digest of the topic, if the message has `dup` and has to keep its place in that topic: it has QoS 1 or
    /// the retain flag.
    pub(crate) topic: Option<u64>,
    /// It is the repeat of a QoS 2 message whose PUBREC was sent. Such a message is no longer tracked here.
    pub(crate) was_answered: bool,
}

/// What to do with a message that has arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ArrivalKind {
    /// Hand the message out.
    New(AckTicket),
    /// The message was already handed out and not left. The broker gets its acknowledgement on this
    /// connection: at once, or when the ticket that was handed out is settled.
    Duplicate,
    /// The broker has already sent the message on this connection and has no acknowledgement yet.
    /// It must not do that (MQTT 5 §4.4), and it only gets one acknowledgement.
    Repeated,
}

/// Identifies one message that was handed out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AckTicket {
    packet_id: u16,
    number: u64,
}

/// A ticket fits into a number, for the first 2^48 messages of a process: 30 years at 300,000 a second.
impl From<AckTicket> for u64 {
    fn from(ticket: AckTicket) -> Self {
        ticket.number << 16 | Self::from(ticket.packet_id)
    }
}

impl From<u64> for AckTicket {
    fn from(number: u64) -> Self {
        let [.., high, low] = number.to_be_bytes();
        Self {
            packet_id: u16::from_be_bytes([high, low]),
            number: number >> 16,
        }
    }
}

/// What the receiver has done with a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AckDecision {
    /// The message is settled.
    Settled,
    /// The message is left with the broker, which has to send it again.
    Left,
}

/// Whether a message needs an acknowledgement on the current connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AckScope {
    /// It does.
    CurrentConnection,
    /// It does not: it arrived on an earlier connection, and the broker has not repeated it.
    NotNeeded,
}

/// The received messages, over all connections of one reader.
///
/// There is at most one entry for each of the 65,535 packet ids.
#[derive(Debug)]
pub(crate) struct InboundState {
    tracked: TrackedMessages,
    /// The messages that need an acknowledgement on this connection, in order of arrival.
    queue: VecDeque<AckSlot>,
    /// The number of the first slot in `queue`. Numbers continue over all connections.
    front: u64,
    /// The number of the first slot of this connection.
    connection_start: u64,
    /// How many unacknowledged messages of earlier connections the broker has not repeated yet.
    awaited: usize,
    /// So far the broker has only repeated messages on this connection, and has sent no new ones.
    catching_up: bool,
    /// The number with which the latest repeated message first arrived.
    latest: u64,
    /// The topics of the messages that were handed out again, each with the `connection_start`
    /// of that time. They outlast a connection that ends before the broker has repeated everything.
    repeated: HashMap<u64, u64>,
    ids: PacketIdTracker,
}

/// The index is the packet id. Most brokers use ids in turn, so neighbours are used together.
#[derive(Debug, Default)]
struct TrackedMessages(Vec<Option<TrackedMessage>>);

#[derive(Debug, Clone, Copy)]
struct TrackedMessage {
    content: u64,
    /// The number of its first arrival, which its ticket has.
    first: u64,
    /// The number of its latest arrival.
    last: u64,
    state: AckState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum AckState {
    Open,
    Settled,
    Left,
    Acknowledged,
}

#[derive(Debug)]
struct AckSlot {
    packet_id: u16,
    qos: QoS,
    decision: Option<AckDecision>,
}

/// How the broker chooses packet ids.
#[derive(Debug)]
struct PacketIdTracker {
    /// The packet id of the newest message.
    newest: u16,
    /// For how many messages the ids have been rising, so how many different ids were used in turn.
    /// The value is limited to the number of ids that are certainly different.
    rising_for: u16,
    /// How many more ids the broker may have used for messages that have not arrived yet.
    in_flight: u16,
}

// === impl Receiving ===

impl InboundState {
    /// `receive_maximum` is how many unacknowledged messages the broker may have.
    pub(crate) fn new(receive_maximum: u16) -> Self {
        Self {
            tracked: TrackedMessages::default(),
            queue: VecDeque::new(),
            front: 0,
            connection_start: 0,
            awaited: 0,
            catching_up: false,
            latest: 0,
            repeated: HashMap::new(),
            ids: PacketIdTracker {
                newest: 0,
                rising_for: 0,
                // The messages that may be open, and the same number again for skipped ids.
                in_flight: receive_maximum.saturating_mul(2),
            },
        }
    }

    /// A connection begins; the last one has ended. `resumed` says that the broker continues the
    /// last session. If it does not, packet ids of earlier connections have no meaning any more.
    pub(crate) fn begin(&mut self, resumed: bool) {
        self.end();
        if !resumed {
            self.tracked = TrackedMessages::default();
            self.ids.rising_for = 0;
            self.repeated.clear();
        }
        let open = |known: &&TrackedMessage| known.state != AckState::Acknowledged;
        self.awaited = self.tracked.values().filter(open).count();
        self.catching_up = true;
        self.latest = 0;
    }

    /// The connection has ended: no acknowledgement is due until the next one begins.
    pub(crate) fn end(&mut self) {
        let next = self.next();
        if !std::mem::replace(&mut self.catching_up, true) {
            // The broker has sent new messages, so it has repeated everything that it still had. It
            // may reuse the packet ids of all other messages.
            for slot in &mut self.tracked.0 {
                slot.take_if(|known| known.last < self.connection_start);
            }
            self.repeated.clear();
        }
        for slot in self.queue.drain(..) {
            if let Some(known) = self.tracked.slot(slot.packet_id) {
                known.state = match slot.decision {
                    None => AckState::Open,
                    Some(decision) => decision.into(),
                };
            }
        }
        (self.front, self.connection_start) = (next, next);
    }

    /// Whether a message of an earlier connection was left with the broker, which has not repeated
    /// it yet.
    pub(crate) fn any_left(&self) -> bool {
        let left = |known: &TrackedMessage| {
            known.state == AckState::Left && known.last < self.connection_start
        };
        self.tracked.values().any(left)
    }

    /// Records a message that has arrived, and says what to do with it.
    pub(crate) fn arrived(&mut self, incoming: InboundPublish) -> ArrivalKind {
        let InboundPublish {
            packet_id,
            qos,
            dup,
            content,
            topic,
            was_answered,
        } = incoming;
        let number = self.next();
        let mut known_before = was_answered;
        if let Some(known) = *self.tracked.slot(packet_id) {
            let open = known.state != AckState::Acknowledged;
            if known.last >= self.connection_start {
                if open {
                    return ArrivalKind::Repeated;
                }
            } else {
                let same = dup && known.content == content;
                let recognised = same
                    && !self.is_overtaken(topic, known.last)
                    && self.is_duplicate(packet_id, known);
                self.awaited = self.awaited.saturating_sub(usize::from(open));
                if recognised {
                    self.latest = known.first;
                    *self.tracked.slot(packet_id) = Some(TrackedMessage {
                        last: number,
                        state: AckState::Open,
                        ..known
                    });
                    self.queue.push_back(AckSlot {
                        packet_id,
                        qos,
                        decision: (known.state != AckState::Open).then_some(AckDecision::Settled),
                    });
                    return ArrivalKind::Duplicate;
                }
                known_before |= same;
            }
        }
        // Also if we have forgotten the message: after two restarts, Mosquitto repeats released ones.
        if let Some(topic) = topic
            && self.repeated.len() < MAX_REPEATS
        {
            self.repeated.insert(topic, self.connection_start);
        }
        self.catching_up &= known_before;
        if !known_before {
            self.ids.newest(packet_id);
            // Ids are used in a circle: this old id will soon be used for a new message, so it must
            // no longer be recognised.
            let far = packet_id.wrapping_add(MAX_ID_DISTANCE);
            if let Some(slot) = self.tracked.0.get_mut(usize::from(far)) {
                slot.take_if(|known| known.state == AckState::Acknowledged);
            }
        }
        *self.tracked.slot(packet_id) = Some(TrackedMessage {
            content,
            first: number,
            last: number,
            state: AckState::Open,
        });
        self.queue.push_back(AckSlot {
            packet_id,
            qos,
            decision: None,
        });
        ArrivalKind::New(AckTicket { packet_id, number })
    }

    /// Records that a message is settled or left. A message that arrived on an earlier connection
    /// and was not repeated gets no acknowledgement: the current connection does not know its
    /// packet id.
    pub(crate) fn settle(&mut self, ticket: AckTicket, decision: AckDecision) -> AckScope {
        let number = if ticket.number >= self.connection_start {
            ticket.number
        } else {
            match self.tracked.slot(ticket.packet_id) {
                Some(known)
                    if known.first == ticket.number && known.last >= self.connection_start =>
                {
                    known.last
                }
                Some(known) if known.first == ticket.number => {
                    known.state = decision.into();
                    return AckScope::NotNeeded;
                }
                _ => return AckScope::NotNeeded,
            }
        };
        let index = number.checked_sub(self.front);
        let index = index.and_then(|index| usize::try_from(index).ok());
        match index.and_then(|index| self.queue.get_mut(index)) {
            Some(slot) => {
                slot.decision = Some(decision);
                AckScope::CurrentConnection
            }
            None => AckScope::NotNeeded,
        }
    }

    /// Sends the acknowledgements of all settled messages up to the first open one. Messages that
    /// were left are skipped: they are not acknowledged on this connection, and the order of the
    /// others stays the same.
    pub(crate) fn send_due_acks(&mut self, mut send: impl FnMut(u16, QoS)) {
        while let Some(AckSlot {
            packet_id,
            qos,
            decision: Some(decision),
        }) = self.queue.front()
        {
            let (packet_id, qos, decision) = (*packet_id, *qos, *decision);
            if decision == AckDecision::Settled {
                send(packet_id, qos);
            }
            let slot = self.tracked.slot(packet_id);
            if let Some(known) = slot {
                match (decision, qos) {
                    (AckDecision::Left, _) => known.state = AckState::Left,
                    // `Client::releasing` keeps the packet id until the PUBREL arrives.
                    (AckDecision::Settled, QoS::ExactlyOnce) => *slot = None,
                    (AckDecision::Settled, _) => known.state = AckState::Acknowledged,
                }
            }
            self.queue.pop_front();
            self.front += 1;
        }
    }

    /// Whether a message of this connection still needs an acknowledgement.
    pub(crate) fn has_pending_acks(&self) -> bool {
        !self.queue.is_empty()
    }

    /// The numbers of the messages that need an acknowledgement on this connection.
    pub(crate) fn pending_acks(&self) -> std::ops::Range<u64> {
        self.front..self.next()
    }

    /// Whether a repeat has to be handed out again, because an older one of its topic was.
    /// `last` is the number of its latest arrival, or the `connection_start` of that arrival.
    pub(crate) fn is_overtaken(&self, topic: Option<u64>, last: u64) -> bool {
        let start = topic.and_then(|topic| self.repeated.get(&topic));
        start.is_some_and(|&start| start > last || start == self.connection_start)
    }

    /// The number of the first message of this connection.
    pub(crate) const fn connection_start(&self) -> u64 {
        self.connection_start
    }

    /// Whether a repeated message of an earlier connection is recognised, so that it need not be
    /// handed out again.
    fn is_duplicate(&self, packet_id: u16, known: TrackedMessage) -> bool {
        match known.state {
            AckState::Open | AckState::Settled => true,
            AckState::Left => false,
            AckState::Acknowledged => {
                self.awaited > 0
                    && self.catching_up
                    && known.first >= self.latest
                    && self.ids.are_past(packet_id)
            }
        }
    }

    /// The number of the next message.
    fn next(&self) -> u64 {
        self.front + self.queue.len() as u64
    }
}

impl From<AckDecision> for AckState {
    fn from(decision: AckDecision) -> Self {
        match decision {
            AckDecision::Settled => Self::Settled,
            AckDecision::Left => Self::Left,
        }
    }
}

// === impl TrackedMessages ===

impl TrackedMessages {
    #[expect(
        clippy::indexing_slicing,
        reason = "the table has just grown to this id"
    )]
    fn slot(&mut self, packet_id: u16) -> &mut Option<TrackedMessage> {
        let at = usize::from(packet_id);
        if at >= self.0.len() {
            self.0.resize((at + 1).next_power_of_two(), None);
        }
        &mut self.0[at]
    }

    fn values(&self) -> impl Iterator<Item = &TrackedMessage> {
        self.0.iter().flatten()
    }
}

// === impl Ids ===

impl PacketIdTracker {
    /// Records the packet id of a new message.
    fn newest(&mut self, packet_id: u16) {
        let ahead = packet_id.wrapping_sub(self.newest);
        self.rising_for = if (1..=MAX_ID_DISTANCE).contains(&ahead) {
            // When the ids start again from 1, at most `MAX_ID_DISTANCE` ids were skipped.
            self.rising_for
                .saturating_add(1)
                .min(u16::MAX - MAX_ID_DISTANCE)
        } else {
            0
        };
        self.newest = packet_id;
    }

    /// Whether the next new messages cannot have this packet id, because the broker uses ids in
    /// turn and more other ids come first than can be in flight. A broker that always takes the
    /// lowest free id never has ids that rise for long enough.
    fn are_past(&self, packet_id: u16) -> bool {
        let since = self.newest.wrapping_sub(packet_id);
        self.rising_for.saturating_sub(since) > self.in_flight
            && packet_id.wrapping_sub(self.newest) > MAX_ID_DISTANCE
    }
}

#[cfg(test)]
mod tests;
