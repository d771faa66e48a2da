//! One client's session at a broker.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bridge_testkit::codec::{RawAck, RawAckKind, RawPacket, RawProperty, RawPublish};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::{LossCause, OverlapCopies, Policy, Record, matches, number_of};

/// Options of a subscription (MQTT 5 §3.8.3.1).
pub(super) const NO_LOCAL: u8 = 0x04;
pub(super) const RETAIN_AS_PUBLISHED: u8 = 0x08;

/// The state that a broker keeps for a client.
#[derive(Debug)]
pub(super) struct BrokerSession {
    /// The options and the identifier of each subscription.
    pub(super) filters: BTreeMap<String, (u8, Option<u32>)>,
    /// Messages that were not sent yet, with the time since which they wait.
    waiting: VecDeque<(Instant, RawPublish)>,
    /// Messages that were sent but not completely acknowledged, in the order of sending.
    open: VecDeque<OpenExchange>,
    /// The unacknowledged messages at the last save.
    saved: Vec<RawPublish>,
    last_id: u16,
    /// QoS 2 messages from the client for which it has not sent a PUBREL yet.
    pub(super) unreleased: BTreeMap<u16, Option<RawPublish>>,
    /// How long the session is kept after its connection has ended.
    pub(super) expiry: Duration,
    /// The number of the current connection, and the signal that wakes it.
    pub(super) connection: Option<(u64, Arc<Notify>)>,
    /// Since when the session has no connection.
    pub(super) alone_since: Option<Instant>,
    pub(super) receive_maximum: u16,
}

#[derive(Debug)]
struct OpenExchange {
    publish: RawPublish,
    stage: InFlightStage,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum InFlightStage {
    /// Has to be sent on this connection.
    Unsent,
    /// Was sent, and waits for an answer.
    Sent,
    /// The client has received a QoS 2 message. The PUBREL has to be sent on this connection.
    Received,
    /// The PUBREL was sent.
    Released,
}

impl BrokerSession {
    pub(super) fn new() -> Self {
        Self {
            filters: BTreeMap::new(),
            waiting: VecDeque::new(),
            open: VecDeque::new(),
            saved: Vec::new(),
            last_id: 0,
            unreleased: BTreeMap::new(),
            expiry: Duration::ZERO,
            connection: None,
            alone_since: None,
            receive_maximum: u16::MAX,
        }
    }

    /// Disconnects the current client from the session.
    pub(super) fn disconnect(&mut self) {
        if let Some((_, wake)) = self.connection.take() {
            wake.notify_one();
            self.alone_since = Some(Instant::now());
        }
    }

    /// Whether the session has expired.
    pub(super) fn is_over(&self) -> bool {
        self.alone_since
            .is_some_and(|since| since.elapsed() >= self.expiry)
    }

    /// The numbers of the messages that the client has not acknowledged.
    pub(super) fn unacknowledged(&self) -> impl Iterator<Item = u64> {
        self.messages()
            .filter_map(|publish| number_of(&publish.payload))
    }

    fn messages(&self) -> impl Iterator<Item = &RawPublish> {
        let unanswered = |open: &&OpenExchange| {
            matches!(open.stage, InFlightStage::Unsent | InFlightStage::Sent)
        };
        let open = self
            .open
            .iter()
            .filter(unanswered)
            .map(|open| &open.publish);
        open.chain(self.waiting.iter().map(|(_, publish)| publish))
    }

    pub(super) fn save(&mut self) {
        self.saved = self.messages().cloned().collect();
    }

    /// Forgets which of the saved messages were sent. Returns the numbers of the later messages that are lost.
    pub(super) fn return_to_save(&mut self) -> Vec<u64> {
        let is_saved =
            |number: &u64| (self.saved.iter()).any(|it| number_of(&it.payload) == Some(*number));
        let lost = self.unacknowledged().filter(|it| !is_saved(it)).collect();
        let as_new = |it: &RawPublish| {
            (
                Instant::now(),
                RawPublish {
                    dup: false,
                    ..it.clone()
                },
            )
        };
        self.waiting = self.saved.iter().map(as_new).collect();
        self.open.clear();
        lost
    }

    /// Ends the session. Its unacknowledged messages are lost.
    pub(super) fn end(self, record: &mut Record) {
        for number in self.unacknowledged() {
            record.lost.insert(number, LossCause::NoSession);
        }
    }

    /// Adds a message to the session if a subscription matches. Returns whether one does. If the
    /// message `is_own`, the client of this session has published it.
    pub(super) fn offer(
        &mut self,
        publish: &RawPublish,
        is_own: bool,
        policy: &Policy,
        now: Instant,
        record: &mut Record,
    ) -> bool {
        let filters = self.filters.iter();
        let fitting = filters.filter(|(filter, (options, _))| {
            matches(filter, &publish.topic) && !(is_own && options & NO_LOCAL != 0)
        });
        let fitting: Vec<_> = fitting.map(|(_, subscription)| *subscription).collect();
        let per_copy = match policy.overlap {
            OverlapCopies::Unmarked | OverlapCopies::One => usize::MAX,
            OverlapCopies::Each => 1,
        };
        for subscriptions in fitting.chunks(per_copy) {
            self.add(publish, subscriptions, policy, now, record);
        }
        !fitting.is_empty()
    }

    /// Adds one copy of a message for these subscriptions.
    pub(super) fn add(
        &mut self,
        publish: &RawPublish,
        subscriptions: &[(u8, Option<u32>)],
        policy: &Policy,
        now: Instant,
        record: &mut Record,
    ) {
        let mut publish = publish.clone();
        let identifiers = subscriptions.iter().filter_map(|(_, id)| *id);
        publish
            .properties
            .extend(identifiers.map(RawProperty::SubscriptionId));
        let options = subscriptions.iter().fold(0, |all, (one, _)| all | one);
        let number = number_of(&publish.payload);
        if self.waiting.len() >= policy.queue_limit {
            if let Some(number) = number {
                record.lost.insert(number, LossCause::QueueFull);
                if self.connection.is_some() {
                    record.overflowed.push(number);
                }
            }
            return;
        }
        let retain = publish.retain && options & RETAIN_AS_PUBLISHED != 0;
        let qos = publish.qos.min(options & 0x03);
        if qos == 0 && self.connection.is_none() {
            if let Some(number) = number {
                record.lost.insert(number, LossCause::Qos0);
            }
            return;
        }
        let copy = RawPublish {
            qos,
            retain,
            ..publish
        };
        self.waiting.push_back((now, copy));
        self.wake();
    }

    /// Adds a retained message for a client that has just subscribed.
    pub(super) fn add_retained(
        &mut self,
        since: Instant,
        publish: &RawPublish,
        (options, identifier): (u8, Option<u32>),
    ) {
        let mut copy = RawPublish {
            qos: publish.qos.min(options & 0x03),
            retain: true,
            ..publish.clone()
        };
        copy.properties
            .extend(identifier.map(RawProperty::SubscriptionId));
        self.waiting.push_back((since, copy));
        self.wake();
    }

    fn wake(&self) {
        if let Some((_, wake)) = &self.connection {
            wake.notify_one();
        }
    }

    /// The client has reconnected, so unfinished messages are sent again, in their order.
    pub(super) fn resume(&mut self) {
        for open in &mut self.open {
            open.stage = match open.stage {
                InFlightStage::Unsent | InFlightStage::Sent => InFlightStage::Unsent,
                InFlightStage::Received | InFlightStage::Released => InFlightStage::Received,
            };
            open.publish.dup = true;
        }
    }

    /// The next packet to send, if the client may receive one.
    pub(super) fn next(&mut self, last_id: u16, record: &mut Record) -> Option<RawPacket> {
        for open in &mut self.open {
            match open.stage {
                InFlightStage::Unsent => {
                    open.stage = InFlightStage::Sent;
                    return Some(RawPacket::Publish(open.publish.clone()));
                }
                InFlightStage::Received => {
                    open.stage = InFlightStage::Released;
                    return Some(RawPacket::Ack(RawAck::new(
                        RawAckKind::PubRel,
                        open.publish.id,
                        0,
                    )));
                }
                InFlightStage::Sent | InFlightStage::Released => {}
            }
        }
        while self.open.len() < usize::from(self.receive_maximum.min(last_id)) {
            let (since, mut publish) = self.waiting.pop_front()?;
            if !age(&mut publish, since.elapsed()) {
                if let Some(number) = number_of(&publish.payload) {
                    record.lost.insert(number, LossCause::Expired);
                }
                continue;
            }
            if publish.qos > 0 {
                publish.id = self.free_id(last_id);
                self.open.push_back(OpenExchange {
                    publish: publish.clone(),
                    stage: InFlightStage::Sent,
                });
            }
            return Some(RawPacket::Publish(publish));
        }
        None
    }

    fn free_id(&mut self, highest: u16) -> u16 {
        loop {
            self.last_id = self.last_id % highest + 1;
            let taken = |open: &OpenExchange| open.publish.id == self.last_id;
            if !self.open.iter().any(taken) {
                return self.last_id;
            }
        }
    }

    /// Handles an acknowledgement. Returns the number of the message if it is acknowledged now.
    pub(super) fn answered(&mut self, ack: &RawAck) -> Option<u64> {
        let at = self
            .open
            .iter()
            .position(|open| open.publish.id == ack.id)?;
        let open = self.open.get_mut(at)?;
        let number = number_of(&open.publish.payload);
        match (ack.kind, open.publish.qos, open.stage) {
            (RawAckKind::PubAck, 1, InFlightStage::Sent) => {
                self.open.remove(at);
                number
            }
            (RawAckKind::PubRec, 2, InFlightStage::Sent) => {
                open.stage = InFlightStage::Received;
                number
            }
            (RawAckKind::PubComp, 2, _) => {
                self.open.remove(at);
                None
            }
            _ => None,
        }
    }
}

/// Subtracts the waiting time from the expiry interval of a message. Returns whether the message is
/// still valid.
fn age(publish: &mut RawPublish, waited: Duration) -> bool {
    for property in &mut publish.properties {
        if let RawProperty::MessageExpiry(seconds) = property {
            let waited = u32::try_from(waited.as_secs()).unwrap_or(u32::MAX);
            if *seconds <= waited {
                return false;
            }
            *seconds -= waited;
        }
    }
    true
}
