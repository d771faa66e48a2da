//! The messages that the reader has acknowledged without delivering them, until the trail has them.

use std::collections::VecDeque;

use bridge_core::{DiscardReason, DiscardedMessage, Message, Timestamp, Topic};
use bridge_mqtt::UnusableMessage;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

/// How many may wait. When there are more, the oldest one is only counted.
const MAX_WAITING: usize = 4096;
/// The same limit for the bytes of their topics (I34).
const MAX_TOPIC_BYTES: usize = 4 << 20;

#[derive(Debug, Default)]
pub(super) struct DiscardQueue {
    waiting: Mutex<WaitingDiscards>,
    added: Notify,
}

#[derive(Debug, Default)]
struct WaitingDiscards {
    messages: VecDeque<DiscardedMessage>,
    /// The length of their topics.
    bytes: usize,
}

impl WaitingDiscards {
    fn pop(&mut self) -> Option<DiscardedMessage> {
        let oldest = self.messages.pop_front()?;
        self.bytes -= topic_bytes(oldest.topic.as_ref());
        Some(oldest)
    }
}

fn topic_bytes(topic: Option<&Topic>) -> usize {
    topic.map_or(0, |topic| topic.as_str().len())
}

impl DiscardQueue {
    fn lock(&self) -> MutexGuard<'_, WaitingDiscards> {
        self.waiting.lock()
    }

    pub(super) fn push(&self, why: &UnusableMessage, received: Timestamp) {
        let UnusableMessage::TooLarge { topic, size } = why;
        let topic = Topic::parse(topic).ok();
        self.add(DiscardReason::TooLarge, topic, *size as u64, received);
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
        let (mut unreported, bytes) = (0, topic_bytes(topic.as_ref()));
        while (waiting.messages.len() >= MAX_WAITING || waiting.bytes + bytes > MAX_TOPIC_BYTES)
            && let Some(oldest) = waiting.pop()
        {
            unreported += oldest.unreported + 1;
        }
        waiting.bytes += bytes;
        waiting.messages.push_back(DiscardedMessage {
            topic,
            size,
            received,
            reason,
            unreported,
        });
        self.added.notify_one();
    }

    pub(super) async fn next(&self) -> DiscardedMessage {
        loop {
            if let Some(next) = self.lock().pop() {
                return next;
            }
            self.added.notified().await;
        }
    }
}
