//! The events that a broker records for the judge of a world.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::BrokerRefusal;

/// The past events of a broker.
#[derive(Debug, Clone, Default)]
pub struct Record {
    /// For each power cut, the messages that were neither saved nor acknowledged.
    pub lost_in_power_cuts: Vec<Vec<u64>>,
    /// The messages that clients have published here, in order. A repeated QoS 2 message is listed
    /// only once.
    pub arrivals: Vec<Arrival>,
    /// How many PUBLISH packets the broker has sent.
    pub publishes: usize,
    /// Each time that the broker has sent a message.
    pub sent: BTreeMap<u64, Vec<Instant>>,
    /// The same in more detail.
    pub transfers: BTreeMap<u64, Vec<Transfer>>,
    /// The subscriptions that a message has matched when it was published: client ids and filters.
    pub matched: BTreeMap<u64, Vec<(String, String)>>,
    /// How often a subscription has caused the replay of a retained message.
    pub replayed: BTreeMap<u64, usize>,
    /// When a client connected, and its client id.
    pub clients: Vec<(Instant, String)>,
    /// When a client first acknowledged a message, or when it was sent with QoS 0. The broker does
    /// not send these messages again.
    pub acknowledged: BTreeMap<u64, Instant>,
    /// The lost messages that did not fit into the queue of a connected client.
    pub overflowed: Vec<u64>,
    /// When each connection began, by its number.
    pub opened: BTreeMap<u64, Instant>,
    /// The process that opened each connection, and the client id, by the number of the connection.
    pub processes: BTreeMap<u64, (u32, String)>,
    /// The client ids that got a new session, once for each time.
    pub new_sessions: Vec<String>,
    /// When each of these sessions began.
    pub sessions_begun: Vec<Instant>,
    /// When each connection ended, by its number.
    pub ended: BTreeMap<u64, Instant>,
    /// The messages that the broker has lost before a client acknowledged them, and the reason.
    pub lost: BTreeMap<u64, LossCause>,
    /// When a client connected while another one with the same client id was connected.
    pub doubled: Vec<(Instant, String)>,
    /// When the broker disconnected a client that was silent for too long.
    pub silent: Vec<(Instant, String)>,
    /// When a client closed a working connection.
    pub left: Vec<(Instant, String)>,
    /// The changes of the retained messages, in order.
    pub retained: Vec<(Instant, RetainedChange)>,
    /// When a return to the last save has undone a change of the retained message of a topic.
    pub reverted: Vec<(Instant, String)>,
}

/// A change of the retained messages of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RetainedChange {
    /// A topic has got a retained message, or has lost it.
    Set {
        /// The topic at this broker.
        topic: String,
        /// The number of the message; `None` for a deletion.
        number: Option<u64>,
        /// Whether a bridge has published it, and not the publisher of the plan.
        by_bridge: bool,
    },
    /// The broker has restarted without its data.
    Emptied,
}

impl Record {
    /// Why the broker has lost this message, if no client has acknowledged any copy of it.
    /// A replay with QoS 0 is in `acknowledged` too, but no client answers it.
    pub(crate) fn unacknowledged_loss(&self, number: u64) -> Option<LossCause> {
        let mut transfers = self.transfers.get(&number).into_iter().flatten();
        let cause = self.lost.get(&number).copied();
        cause.filter(|_| transfers.all(|one| one.acknowledged.is_none()))
    }
}

/// One PUBLISH of the broker.
#[derive(Debug, Clone)]
pub struct Transfer {
    /// The client id of its connection.
    pub client: String,
    /// The number of its connection.
    pub connection: u64,
    /// When it was sent.
    pub sent: Instant,
    /// When its acknowledgement arrived.
    pub acknowledged: Option<Instant>,
}

/// Why a broker has lost a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LossCause {
    /// No session had subscribed, or the session ended.
    NoSession,
    /// The queue of the session was full.
    QueueFull,
    /// The message had QoS 0, and the client was away.
    Qos0,
    /// Its expiry interval ended at the broker.
    Expired,
}

/// One PUBLISH of a client.
#[derive(Debug, Clone)]
pub struct Arrival {
    /// When it arrived.
    pub at: Instant,
    /// When its answer was due.
    pub answered: Instant,
    /// The number of its connection.
    pub connection: u64,
    /// The client id of its connection.
    pub client: String,
    /// When its connection began.
    pub connected: Instant,
    /// Its Message Expiry Interval.
    pub expiry: Option<Duration>,
    /// Its topic.
    pub topic: String,
    /// Its payload.
    pub payload: bytes::Bytes,
    /// Its retain flag.
    pub retain: bool,
    /// The number of the message. A message that clears a retained message has none.
    pub number: Option<u64>,
    /// How it was refused, if it was.
    pub refusal: Option<BrokerRefusal>,
}

impl Arrival {
    /// The reason code of the answer, if the broker answers.
    pub const fn code(&self) -> Option<u8> {
        match self.refusal {
            None | Some(BrokerRefusal::Silently) => Some(0),
            Some(BrokerRefusal::Code(code) | BrokerRefusal::CodeThenClose(code)) => Some(code),
            Some(BrokerRefusal::Close | BrokerRefusal::NoAnswer) => None,
        }
    }
}
