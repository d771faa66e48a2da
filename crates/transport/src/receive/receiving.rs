//! Turns received messages into deliveries, and decides whether the connection is read.
//!
//! A source is held back by withholding acknowledgements. If the broker fills the inbox anyway, the
//! connection is not read. But the answers to published messages arrive between the messages of the
//! broker. So when an answer is late, the connection is read without room: QoS 0 messages are dropped,
//! and the others stay with the broker, which sends them again on the next connection.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Context;
use std::time::Duration;

use bridge_core::{Delivery, Message, QoS, Receipt, RetainedReplay, SourceState};
use bridge_mqtt::{AckTicket, ConnectionParams, Publish, UnusableMessage};
use futures_util::future::FutureExt;
use tokio::time::{Sleep, sleep};
use tracing::{error, warn};

use super::ReaderShared;
use super::values::fetched::FIRST_FETCH_IDENTIFIER;
use super::values::fetching::{FetchedAckHandle, log_incomplete};
use super::values::known_values::ValueAckHandle;
use crate::connection::MessageHandler;
use crate::publish::WriterHandler;

/// How long a full inbox may delay the answer to a published message.
const ANSWER_DELAY: Duration = Duration::from_secs(1);

/// The receiver of one connection. It is dropped when the connection has ended.
pub(super) struct DeliveryHandler {
    shared: Arc<ReaderShared>,
    writer: WriterHandler,
    /// How many messages had arrived when the broker accepted the connection.
    received_before: Option<u64>,
    /// Runs while a full inbox delays an answer, with the number of answers at its start.
    answer_delay: Option<(Pin<Box<Sleep>>, u64)>,
    /// The bytes of the latest read have no room in the inbox.
    overflows: bool,
    has_sent_connect: bool,
    has_seen_identifier: bool,
    logged_overflow: bool,
    logged_invalid_topic: bool,
    logged_invalid_properties: bool,
    logged_too_large: bool,
}

impl DeliveryHandler {
    pub(super) const fn new(shared: Arc<ReaderShared>, writer: WriterHandler) -> Self {
        Self {
            shared,
            writer,
            received_before: None,
            answer_delay: None,
            overflows: false,
            has_sent_connect: false,
            has_seen_identifier: false,
            logged_overflow: false,
            logged_invalid_topic: false,
            logged_invalid_properties: false,
            logged_too_large: false,
        }
    }

    /// Whether the full inbox has delayed an answer for too long. After the first time, each answer
    /// counts as late until the inbox is empty.
    fn is_answer_late(&mut self, cx: &mut Context<'_>) -> bool {
        let shared = &self.shared;
        // A message of QoS 0 counts as answered when it is written, but only its confirmation is progress.
        let unconfirmed = shared.acks.line.unconfirmed_qos0();
        let answers = shared.counters.answered.get().saturating_sub(unconfirmed);
        let waits = shared.writer.role.publishes() && shared.acks.line.awaits_answer();
        self.answer_delay
            .take_if(|(timer, before)| !timer.is_elapsed() && (!waits || *before != answers));
        if !waits {
            return false;
        }
        let start = || (Box::pin(sleep(ANSWER_DELAY)), answers);
        let (timer, _) = self.answer_delay.get_or_insert_with(start);
        timer.as_mut().poll(cx).is_ready()
    }

    /// Handles a message for which there is no room.
    fn overflow(&mut self, ticket: Option<AckTicket>) {
        let shared = &self.shared;
        let Some(ticket) = ticket else {
            // This may be a retained message of the running fetch, which then has to be repeated.
            drop(FetchedAckHandle(shared.retained.lock().unsettled.clone()));
            return shared.counters.dropped_qos0.add(1);
        };
        let is_kept = shared.session_expiry().is_some();
        if is_kept {
            shared.acks.skip(ticket);
            shared.leaving.store(true, Ordering::Relaxed);
            shared.overflowed.notify_one();
        } else {
            shared.acks.receipt(Some(ticket)).settled();
            shared.counters.dropped_overflow.add(1);
        }
        if !std::mem::replace(&mut self.logged_overflow, true) {
            warn!(
                event = "source_overflow",
                session = %shared.config.name,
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

    /// Whether the bridge has this message anyway, from an overlapping subscription.
    fn is_copy(&self, message: &Message, identifiers: &[u32]) -> bool {
        !identifiers.is_empty() && self.shared.overlaps().is_copy(message, identifiers)
    }

    /// Counts a second copy of a message, and gives it to the trail (I30).
    fn discard_copy(&self, message: Message) {
        let shared = &self.shared;
        shared.counters.overlap_copies.add(1);
        shared.discards.push_copy(message, shared.clock.wall());
    }

    /// Whether a message without identifiers is a copy for a fetch that is ending. Each live
    /// subscription has an identifier, which the broker has to send (MQTT 5 §3.3.4). A broker that has
    /// not sent one yet may never do so.
    fn is_late_fetch_copy(&self, message: &Message) -> bool {
        self.has_seen_identifier
            && message.qos == QoS::AtMostOnce
            && !message.retain
            && self.shared.retained.lock().is_unsubscribing
    }

    /// The bindings that get a message of a fetch; `None` if the message is not forwarded.
    fn classify_fetched(&self, message: &Message, identifier: u32) -> Option<RetainedReplay> {
        let shared = &self.shared;
        let mut state = shared.retained.lock();
        let (mut replay, fetch) = state.fetched(message, identifier)?;
        let skips_known = !fetch.skips_known.matching(&message.topic).is_empty();
        let takes_own = fetch.takes_own;
        drop(state);
        if shared.writer.retained_echoes().is_replaced(message) {
            replay.bindings = Some(Arc::default());
            return Some(replay);
        }
        let is_own = shared.writer.retained_echoes().is_own(message);
        let is_known = shared.writer.retained_echoes().is_known(message);
        if (is_own && !takes_own) || (is_known && skips_known) {
            // This fetch skips a message, so a restore still needs a fetch of its own.
            shared.retained.lock().sent_to_all.clear();
            replay.bindings = Some(Arc::default());
        }
        Some(replay)
    }

    /// Who gets a message of a live subscription, if it is a replay.
    fn classify_live(&self, message: &Message, dup: bool) -> Option<RetainedReplay> {
        let (shared, now) = (&self.shared, self.shared.clock.monotonic());
        let mut state = shared.retained.lock();
        let replay = state.live(message, now);
        if !message.retain {
            return None;
        }
        if let Some(filter) = state.tracker.take_at_limit() {
            log_incomplete(shared, Some(&filter));
        }
        let may_be_replay = !state.can_fetch || state.tracker.place_of(&message.topic).is_some();
        drop(state);
        // A retained message of a two-way route is not sent back to the broker that it came from.
        // It counts as a skipped replay.
        let mut echoes = shared.writer.retained_echoes();
        if echoes.is_echo(message, dup, now) && may_be_replay {
            return Some(RetainedReplay {
                bindings: Some(echoes.receivers_of(message)),
                qos: message.qos,
            });
        }
        replay
    }

    /// Counts a message that was acknowledged but cannot be used, and logs the first one of each
    /// kind.
    fn discard(&mut self, why: &UnusableMessage) {
        let (config, counters) = (&self.shared.config, &self.shared.counters);
        self.shared.discards.push(why, self.shared.clock.wall());
        match why {
            UnusableMessage::InvalidTopic => {
                counters.invalid_topics.add(1);
                if !std::mem::replace(&mut self.logged_invalid_topic, true) {
                    warn!(
                        event = "invalid_topic_received",
                        session = %config.name,
                        broker = %config.brokers,
                        "the broker sent a message with an invalid topic; such messages are \
                         acknowledged, counted and dropped"
                    );
                }
            }
            UnusableMessage::InvalidProperties => {
                counters.invalid_properties.add(1);
                if !std::mem::replace(&mut self.logged_invalid_properties, true) {
                    warn!(
                        event = "invalid_properties_received",
                        session = %config.name,
                        broker = %config.brokers,
                        "the broker sent a message with an invalid text in its properties; such \
                         messages are acknowledged, counted and dropped"
                    );
                }
            }
            UnusableMessage::TooLarge { topic, size } => {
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
    }
}

impl MessageHandler for DeliveryHandler {
    const READS: bool = true;

    fn connecting(&mut self) {
        self.has_sent_connect = true;
    }

    fn connected(&mut self, params: &ConnectionParams) {
        // A message that was left on an earlier connection is no reason to end this one.
        let _ = self.shared.acks.left.notified().now_or_never();
        let _ = self.shared.overflowed.notified().now_or_never();
        self.shared.leaving.store(false, Ordering::Relaxed);
        let (connack, now) = (&params.connack, self.shared.clock.monotonic());
        let retained = &self.shared.retained;
        retained.connected(connack, params.repeats_all);
        // On MQTT 3.1.1, each SUBSCRIBE brings the retained messages.
        let always_replays = !self.shared.wanted.borrow().always_replayed.is_empty()
            || (self.shared.config.bridge_bit && retained.lock().broker_subscriptions.is_empty());
        self.shared
            .overlaps()
            .connected(connack.subscription_ids_available, connack.session_present);
        let mut echoes = self.shared.writer.retained_echoes();
        echoes.connected(connack.session_present, now);
        if connack.session_present && always_replays {
            echoes.expect_replays();
        }
        drop(echoes);
        self.writer.connected(params);
        self.received_before = Some(self.shared.acks.line.received_count());
        if params.repeats_all {
            // The broker sends them again, in order with the messages that were left, and with
            // acknowledgements that it accepts.
            self.shared.inbox.forget_acknowledgeable();
            // This process does not know the message rate yet. Assume that it is high, so that a
            // dead connection is noticed before the broker's queue overflows.
            let line = &self.shared.acks.line;
            line.with_client(bridge_mqtt::Client::assume_busy);
        }
        self.shared.state.set(SourceState::Connected);
    }

    fn has_room(&mut self, cx: &mut Context<'_>) -> bool {
        let (now, timeout) = (
            self.shared.clock.monotonic(),
            self.shared.config.keep_alive / 2,
        );
        self.overflows = false;
        if self.received_before.is_none() {
            // The CONNACK needs no room. Only one small read of messages can arrive with it.
            return true;
        }
        if self.shared.inbox.has_room(cx, now, timeout) {
            self.answer_delay.take_if(|_| self.shared.inbox.is_empty());
            return true;
        }
        if !self.is_answer_late(cx) {
            return false;
        }
        let inbox = &self.shared.inbox;
        if inbox.has_reserve(now) {
            return true;
        }
        // An ephemeral session loses the messages that find no room. So it reads on only if the
        // inbox has been full for the whole timeout.
        let is_stalled = inbox
            .full_since()
            .is_some_and(|since| now >= since + timeout);
        self.overflows = self.shared.session_expiry().is_some() || is_stalled;
        self.overflows
    }

    fn message(&mut self, mut publish: Publish, ticket: Option<AckTicket>) {
        if self.shared.closed.is_cancelled() {
            // The connection only publishes now.
            if let Some(ticket) = ticket {
                self.shared.acks.skip(ticket);
            }
            return;
        }
        if self.overflows {
            return self.overflow(ticket);
        }
        if self.shared.leaving.load(Ordering::Relaxed)
            && let Some(ticket) = ticket
        {
            // This message would overtake the one that was left. The broker sends both again, in
            // order.
            return self.shared.acks.skip(ticket);
        }
        let mut receipt = self.shared.acks.receipt(ticket);
        let mut message = match publish.content {
            Ok(message) => message,
            Err(why) => {
                receipt.settled();
                return self.discard(&why);
            }
        };
        if publish.subscription_ids.is_empty()
            && self.shared.drop_counter.take(&self.shared, &message)
        {
            return receipt.settled();
        }
        if publish.subscription_ids.is_empty() && self.is_late_fetch_copy(&message) {
            return self.discard_copy(message);
        }
        self.has_seen_identifier |= !publish.subscription_ids.is_empty();
        let is_own = self.shared.writer.order().unmark(&mut message);
        // Without a fetch, the replay of a retained message that the bridge itself has published
        // looks like an echo. A restore needs this message, so check whether it belongs to a
        // replay.
        let replays = || self.shared.retained.lock().tracker.arrived();
        let replays_before = is_own.then(replays);
        let is_restored =
            || replays_before != Some(replays()) && !self.shared.retained.lock().skips_own_values;
        let identifiers = &mut publish.subscription_ids;
        let fetch = identifiers.iter().copied().max();
        identifiers.retain(|identifier| *identifier < FIRST_FETCH_IDENTIFIER);
        if self.is_copy(&message, identifiers) {
            self.discard_copy(message);
            return receipt.settled();
        }
        let replay =
            match fetch.filter(|_| identifiers.is_empty() && message.qos == QoS::AtMostOnce) {
                Some(identifier) => {
                    let Some(replay) = self.classify_fetched(&message, identifier) else {
                        return;
                    };
                    receipt = Receipt::new(FetchedAckHandle(
                        self.shared.retained.lock().unsettled.clone(),
                    ));
                    Some(replay)
                }
                None => self.classify_live(&message, publish.dup),
            };
        if message.retain
            && replay.as_ref().is_none_or(|it| it.bindings.is_none())
            && let Some(digest) = self.shared.writer.retained_echoes().digest(&message)
        {
            receipt = Receipt::new(ValueAckHandle {
                acknowledge: receipt,
                writer: Arc::clone(&self.shared.writer),
                digest,
            });
        }
        let counters = &self.shared.counters;
        let replay = if is_own && replay.is_none() && !is_restored() {
            let Some(receivers) = self.shared.writer.order().receivers_of(&message) else {
                counters.echoes.add(1);
                return receipt.settled();
            };
            Some(receivers)
        } else {
            replay
        };
        let writer = &self.shared.writer;
        if message.retain && writer.order().forwarding(&message, replay.as_ref()) {
            receipt = self.shared.unsaved_topics.add(receipt);
        }
        counters.received.add(1);
        counters.redelivered.add(publish.dup.into());
        let added = self.shared.inbox.push(Delivery {
            message,
            received: self.shared.clock.wall(),
            redelivered: publish.dup,
            replay,
            acknowledge: receipt,
        });
        counters.dropped_qos0.add((!added).into());
    }

    fn request_answered(&mut self) {
        let shared = &self.shared;
        shared.writer.retained_echoes().request_answered();
        let had_messages = self.received_before != Some(shared.acks.line.received_count());
        shared
            .retained
            .lock()
            .tracker
            .begin(had_messages, shared.clock.monotonic());
    }
}

impl Drop for DeliveryHandler {
    fn drop(&mut self) {
        self.shared.state.set(SourceState::Down);
        let now = self.shared.clock.monotonic();
        self.shared.retained.disconnected();
        if self.received_before.is_some() {
            self.shared.writer.retained_echoes().disconnected(now);
        } else if self.has_sent_connect {
            // The broker may have begun a new session, although its CONNACK has not arrived.
            let mut retained = self.shared.retained.lock();
            retained.broker_subscriptions.clear();
            retained.subscriptions_at_stop.clear();
        }
    }
}
