//! The messages that the reader has acknowledged without delivering them, until the trail has them.

use std::collections::VecDeque;

use bridge_core::{DiscardReason, DiscardedMessage, Message, Timestamp, Topic};
use bridge_mqtt::UnusableMessage;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

/// How many may wait. When there are more, the oldest one is only counted.
const MAX_WAITING: usize = 4096;

#[derive(Debug, Default)]
pub(super) struct DiscardQueue {
    waiting: Mutex<VecDeque<DiscardedMessage>>,
    added: Notify,
}

impl DiscardQueue {
    fn lock(&self) -> MutexGuard<'_, VecDeque<DiscardedMessage>> {
        self.waiting.lock()
    }

    pub(super) fn push(&self, why: &UnusableMessage, received: Timestamp) {
        let (reason, topic, size) = match why {
            UnusableMessage::InvalidTopic => (DiscardReason::InvalidTopic, None, 0),
            UnusableMessage::InvalidProperties => (DiscardReason::InvalidProperties, None, 0),
            UnusableMessage::TooLarge { topic, size } => {
                (DiscardReason::TooLarge, Topic::parse(topic).ok(), *size)
            }
        };
        self.add(reason, topic, size as u64, received);
    }

    /// Adds a second copy of a message.
    pub(super) fn push_copy(&self, message: Message, received: Timestamp) {
        let size = message.payload.len() as u64;
        self.add(
            DiscardReason::OverlapCopy,
            Some(message.topic),
            size,
            received,
        );
    }

    fn add(&self, reason: DiscardReason, topic: Option<Topic>, size: u64, received: Timestamp) {
        let mut waiting = self.lock();
        let oldest = (waiting.len() >= MAX_WAITING).then(|| waiting.pop_front());
        waiting.push_back(DiscardedMessage {
            topic,
            size,
            received,
            reason,
            unreported: oldest.flatten().map_or(0, |oldest| oldest.unreported + 1),
        });
        self.added.notify_one();
    }

    pub(super) async fn next(&self) -> DiscardedMessage {
        loop {
            if let Some(next) = self.lock().pop_front() {
                return next;
            }
            self.added.notified().await;
        }
    }
}
