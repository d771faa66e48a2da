//! Turns received messages into deliveries, and decides whether the connection is read.
//!
//! A source is held back by withholding acknowledgements. If the broker fills the inbox anyway, the
//! connection is not read. But the answers to published messages arrive between the messages of the
//! broker. So when an answer is late, the connection is read without room: QoS 0 messages are dropped,
//! and the others stay with the broker, which sends them again on the next connection.

use std::pin::Pin;
use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

use bridge_core::{Clock, Delivery, Message, QoS, Receipt, RetainedReplay};
use bridge_mqtt::{AckTicket, ConnectionParams, Publish, UnusableMessage};
use tokio::time::{Sleep, sleep};
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::ack::AckSender;
use super::discards::DiscardQueue;
use super::inbox::Inbox;
use super::subscriber::{ReceivedMessage, SubscriberEvent};
use super::subscriptions::SubscriberShell;
use super::values::fetched::is_only_fetched;
use crate::connection::MessageHandler;
use crate::publish::{WriterHandler, WriterShared};
use crate::retained::echoes::{ArrivalPath, ForwardDecision};
use crate::retained::one_way::OneWayDecision;

/// How long a full inbox may delay the answer to a published message.
const ANSWER_DELAY: Duration = Duration::from_secs(1);
/// That delay begins again after this many replays. They end by themselves, and a fetch would have to be repeated if
/// one of them were dropped.
const REPLAYS_AS_PROGRESS: u64 = 100;

/// Where the received messages of a session go.
#[derive(Debug)]
pub(super) struct Reception {
    pub(super) inbox: Inbox,
    pub(super) discards: DiscardQueue,
    pub(super) clock: Arc<dyn Clock>,
    /// Cancelled when the reader is closed. The connection may still publish.
    pub(super) closed: CancellationToken,
    /// Whether the broker keeps the session.
    pub(super) is_kept: bool,
}

impl Reception {
    /// Ends the reading side.
    pub(super) fn close(&self) {
        self.closed.cancel();
        self.inbox.close();
        if self.is_kept {
            // The broker keeps these messages and sends them again.
            self.inbox.forget_acknowledgeable();
        }
    }
}

/// The receiver of one connection. It is dropped when the connection has ended.
pub(super) struct DeliveryHandler {
    reception: Arc<Reception>,
    subscriptions: Arc<SubscriberShell>,
    acks: Arc<AckSender>,
    session: Arc<WriterShared>,
    writer: WriterHandler,
    /// How many messages had arrived when the broker accepted the connection.
    received_before: Option<u64>,
    /// Runs while a full inbox delays an answer, with the numbers of answers and of taken replays at its start.
    answer_delay: Option<(Pin<Box<Sleep>>, u64, u64)>,
    /// The bytes of the latest read have no room in the inbox.
    overflows: bool,
    has_sent_connect: bool,
    logged_overflow: bool,
    logged_too_large: bool,
}

impl DeliveryHandler {
    pub(super) fn new(
        reception: Arc<Reception>,
        subscriptions: Arc<SubscriberShell>,
        acks: Arc<AckSender>,
        writer: WriterHandler,
    ) -> Self {
        Self {
            reception,
            subscriptions,
            acks,
            session: Arc::clone(writer.session()),
            writer,
            received_before: None,
            answer_delay: None,
            overflows: false,
            has_sent_connect: false,
            logged_overflow: false,
            logged_too_large: false,
        }
    }

    /// Whether the full inbox has delayed an answer for too long. After the first time, each answer
    /// counts as late until the inbox is empty.
    fn is_answer_late(&mut self, cx: &mut Context<'_>) -> bool {
        // A message of QoS 0 counts as answered when it is written, but only its confirmation is progress.
        let unconfirmed = self.acks.line.unconfirmed_qos0();
        let answers = self
            .session
            .counters
            .answered
            .get()
            .saturating_sub(unconfirmed);
        let waits = self.session.role.publishes() && self.acks.line.awaits_answer();
        let replays = self.reception.inbox.replays_taken();
        self.answer_delay
            .take_if(|(timer, answers_before, replays_before)| {
                replays >= *replays_before + REPLAYS_AS_PROGRESS
                    || (!timer.is_elapsed() && (!waits || *answers_before != answers))
            });
        if !waits {
            return false;
        }
        let start = || (Box::pin(sleep(ANSWER_DELAY)), answers, replays);
        let (timer, ..) = self.answer_delay.get_or_insert_with(start);
        timer.as_mut().poll(cx).is_ready()
    }

    /// Handles a message for which there is no room.
    fn overflow(&mut self, publish: &Publish, ticket: Option<AckTicket>) {
        let Some(ticket) = ticket else {
            // This may be a retained message of the running fetch, which then has to be repeated.
            let fetch = self.subscriptions.subscriber().dropped();
            let is_fetched = fetch.is_some() && is_only_fetched(&publish.subscription_ids);
            drop(fetch.map(|fetch| self.subscriptions.receipt(fetch)));
            return self.count_dropped_qos0(is_fetched);
        };
        let is_kept = self.reception.is_kept;
        if is_kept {
            self.acks.skip(ticket);
            self.acks.begin_leaving();
            self.acks.overflowed.notify_one();
        } else {
            self.acks.receipt(Some(ticket)).settled();
            self.session.counters.dropped_overflow.add(1);
        }
        if !std::mem::replace(&mut self.logged_overflow, true) {
            warn!(
                event = "source_overflow",
                session = %self.session.config.name,
                lost = !is_kept,
                "the broker sends more messages than the bridge has room for, and its answers to \
                 published messages are behind them: {}",
                if is_kept {
                    "these messages stay with the broker; the session reconnects to get them when \
                     there is room"
                } else {
                    "these messages are lost, because the session is ephemeral; use a persistent \
                     session, or set publisher_client_id"
                }
            );
        }
    }

    /// A message of a running fetch is not lost, because that fetch then counts as incomplete.
    fn count_dropped_qos0(&self, is_fetched: bool) {
        let counters = &self.session.counters;
        if is_fetched {
            counters.dropped_replays.add(1);
        } else {
            counters.dropped_qos0.add(1);
        }
    }

    /// Counts a second copy of a message, and gives it to the trail (I30).
    fn discard_copy(&self, message: Message) {
        self.session.counters.overlap_copies.add(1);
        (self.reception.discards).push_copy(message, self.reception.clock.wall());
    }

    /// Applies the rules for retained messages and for echoes. Returns who gets the message if it is a replay, and
    /// its receipt; `None` if no route needs it.
    fn pass(
        &self,
        message: &mut Message,
        arrival: ArrivalPath,
        mut receipt: Receipt,
    ) -> Option<(Option<RetainedReplay>, Receipt)> {
        let decision = self.subscriptions.one_way().receive(message, &arrival);
        match decision {
            OneWayDecision::Unchanged => {
                self.subscriptions.subscriber().known_replay();
                receipt.settled();
                return None;
            }
            OneWayDecision::Replay(replay) => return Some((Some(replay), receipt)),
            OneWayDecision::Forward(Some(record)) => receipt = record.follow(receipt),
            OneWayDecision::Forward(None) => {}
        }
        let passage = self.session.two_way().receive(message, arrival);
        match passage {
            ForwardDecision::Echo => {
                self.session.counters.echoes.add(1);
                receipt.settled();
                None
            }
            ForwardDecision::Compared => {
                self.subscriptions.subscriber().known_replay();
                receipt.settled();
                None
            }
            ForwardDecision::Known(replay) => {
                self.subscriptions.subscriber().known_replay();
                Some((Some(replay), receipt))
            }
            ForwardDecision::Forward(replay, None) => Some((replay, receipt)),
            ForwardDecision::Forward(replay, Some(value)) => {
                let comes_again = self.reception.is_kept && message.qos != QoS::AtMostOnce;
                Some((replay, value.follow(receipt, comes_again)))
            }
        }
    }

    /// Counts a message that was acknowledged but cannot be used, and logs the first one.
    fn discard(&mut self, why: &UnusableMessage) {
        let (config, counters) = (&self.session.config, &self.session.counters);
        self.reception
            .discards
            .push(why, self.reception.clock.wall());
        let UnusableMessage::TooLarge { topic, size } = why;
        counters.too_large.add(1);
        if !std::mem::replace(&mut self.logged_too_large, true) {
            error!(
                event = "too_large_message_received",
                session = %config.name,
                broker = %config.brokers,
                topic,
                size,
                maximum = config.max_packet_size,
                "a message is larger than max_packet_size, and is lost: such messages \
                 are acknowledged and counted, but not forwarded; raise \
                 max_packet_size to forward them"
            );
        }
    }
}

impl MessageHandler for DeliveryHandler {
    const READS: bool = true;

    fn connecting(&mut self) {
        self.has_sent_connect = true;
    }

    fn connected(&mut self, params: &ConnectionParams) {
        self.acks.connected();
        let has_records = !self.session.two_way().records().is_empty();
        let has_records = has_records || self.subscriptions.one_way().has_records();
        self.session.two_way().connected();
        self.writer.connected(params);
        self.received_before = Some(self.acks.line.received_count());
        if params.repeats_all {
            // The broker sends them again, in order with the messages that were left, and with
            // acknowledgements that it accepts.
            self.reception.inbox.forget_acknowledgeable();
            // This process does not know the message rate yet. Assume that it is high, so that a
            // dead connection is noticed before the broker's queue overflows.
            let line = &self.acks.line;
            line.with_client(bridge_mqtt::Client::assume_busy);
        }
        self.subscriptions.handle(SubscriberEvent::Connected {
            connack: params.connack.clone(),
            repeats_all: params.repeats_all,
            has_records,
        });
    }

    fn has_room(&mut self, cx: &mut Context<'_>) -> bool {
        let (now, timeout) = (
            self.reception.clock.monotonic(),
            self.session.config.keep_alive / 2,
        );
        self.overflows = false;
        if self.received_before.is_none() {
            // The CONNACK needs no room. Only one small read of messages can arrive with it.
            return true;
        }
        if self.reception.inbox.has_room(cx, now, timeout) {
            self.answer_delay
                .take_if(|_| self.reception.inbox.is_empty());
            return true;
        }
        if !self.is_answer_late(cx) {
            return false;
        }
        let inbox = &self.reception.inbox;
        if inbox.has_reserve(now) {
            return true;
        }
        // An ephemeral session loses the messages that find no room. So it reads on only if the
        // inbox has been full for the whole timeout.
        let is_stalled = inbox
            .full_since()
            .is_some_and(|since| now >= since + timeout);
        self.overflows = self.reception.is_kept || is_stalled;
        self.overflows
    }

    fn message(&mut self, mut publish: Publish, ticket: Option<AckTicket>) {
        let filters = || self.subscriptions.wanted().filters();
        if let Ok(message) = &publish.content
            && publish.subscription_ids.is_empty()
            && self.session.drops.take(message, filters)
        {
            return;
        }
        if self.reception.closed.is_cancelled() {
            // The connection only publishes now.
            if let Some(ticket) = ticket {
                self.acks.skip(ticket);
            }
            return;
        }
        if self.overflows {
            return self.overflow(&publish, ticket);
        }
        if self.acks.is_leaving()
            && let Some(ticket) = ticket
        {
            // This message would overtake the one that was left. The broker sends both again, in
            // order.
            return self.acks.skip(ticket);
        }
        let mut receipt = self.acks.receipt(ticket);
        let mut message = match publish.content {
            Ok(message) => message,
            Err(why) => {
                receipt.settled();
                return self.discard(&why);
            }
        };
        let (identifiers, now) = (&mut publish.subscription_ids, self.acks.line.now());
        let received =
            (self.subscriptions.subscriber()).receive(&message, identifiers, publish.dup, now);
        let is_fetched = matches!(received, ReceivedMessage::Taken(_, Some(_)));
        let arrival = match received {
            ReceivedMessage::Copy => {
                self.discard_copy(message);
                return receipt.settled();
            }
            ReceivedMessage::Unneeded => return,
            ReceivedMessage::Taken(arrival, None) => arrival,
            ReceivedMessage::Taken(arrival, Some(fetch)) => {
                receipt = self.subscriptions.receipt(fetch);
                arrival
            }
        };
        let Some((replay, receipt)) = self.pass(&mut message, arrival, receipt) else {
            return;
        };
        let counters = &self.session.counters;
        counters.received.add(1);
        counters.received_published.add(replay.is_none().into());
        counters.redelivered.add(publish.dup.into());
        let exchange = (publish.qos == QoS::ExactlyOnce)
            .then(|| self.acks.line.source_exchange(publish.packet_id));
        let added = self.reception.inbox.push(Delivery {
            message,
            received: self.reception.clock.wall(),
            redelivered: publish.dup,
            replay,
            exchange: exchange.flatten(),
            acknowledge: receipt,
        });
        if !added {
            self.count_dropped_qos0(is_fetched);
        }
    }

    fn request_answered(&mut self) {
        let line = &self.acks.line;
        let had_messages = self.received_before != Some(line.received_count());
        (self.subscriptions.subscriber()).answer_arriving(had_messages, line.now());
    }
}

impl Drop for DeliveryHandler {
    fn drop(&mut self) {
        let is_uncertain = self.has_sent_connect && self.received_before.is_none();
        self.session.two_way().disconnected(is_uncertain);
        self.subscriptions
            .handle(SubscriberEvent::Disconnected { is_uncertain });
    }
}
