//! Turns received messages into deliveries.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Context;

use bridge_core::{Acknowledge as _, Delivery, SourceState};
use bridge_mqtt::{AckTicket, ConnectionParams, Publish, UnusableMessage};
use futures_util::future::FutureExt;
use tracing::{error, warn};

use super::ReaderShared;
use super::ack::AckHandle;
use crate::connection::MessageHandler;

/// The receiver of one connection. It is dropped when the connection has ended.
pub(super) struct DeliveryHandler {
    shared: Arc<ReaderShared>,
    logged_invalid_topic: bool,
    logged_invalid_properties: bool,
    logged_too_large: bool,
}

impl DeliveryHandler {
    pub(super) const fn new(shared: Arc<ReaderShared>) -> Self {
        Self {
            shared,
            logged_invalid_topic: false,
            logged_invalid_properties: false,
            logged_too_large: false,
        }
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

    fn connected(&mut self, params: &ConnectionParams) {
        // A message that was left on an earlier connection is no reason to end this one.
        let _ = self.shared.acks.left.notified().now_or_never();
        self.shared.leaving.store(false, Ordering::Relaxed);
        if params.repeats_all {
            // The broker sends them again, in order with the messages that were left, and with
            // acknowledgements that it accepts.
            self.shared.inbox.forget_acknowledgeable();
        }
        self.shared.state.set(SourceState::Connected);
    }

    fn has_room(&mut self, cx: &mut Context<'_>) -> bool {
        let shared = &self.shared;
        let timeout = shared.config.keep_alive / 2;
        shared.inbox.has_room(cx, shared.clock.monotonic(), timeout)
    }

    fn message(&mut self, publish: Publish, ticket: Option<AckTicket>) {
        let owed = ticket.is_some();
        let receipt = Box::new(AckHandle::new(&self.shared.acks, ticket));
        if owed && self.shared.leaving.load(Ordering::Relaxed) {
            // This message would overtake the one that was left. The broker sends both again, in
            // order.
            return receipt.leave();
        }
        let message = match publish.content {
            Ok(message) => message,
            Err(why) => {
                receipt.settled();
                return self.discard(&why);
            }
        };
        let counters = &self.shared.counters;
        counters.received.add(1);
        counters.redelivered.add(publish.dup.into());
        let added = self.shared.inbox.push(Delivery {
            message,
            received: self.shared.clock.wall(),
            redelivered: publish.dup,
            acknowledge: receipt,
        });
        counters.dropped_qos0.add((!added).into());
    }
}

impl Drop for DeliveryHandler {
    fn drop(&mut self) {
        self.shared.state.set(SourceState::Down);
    }
}
