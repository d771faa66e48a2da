//! The messages that the intake has taken from its source, and not yet given to their bindings.

use std::collections::VecDeque;
use std::time::Duration;

use bridge_core::{Clock, Delivery, SequencePosition, Topic};
use tokio::task::consume_budget;
use tokio_util::sync::CancellationToken;

use super::bundles::OpenBundle;
use super::resequencer::{Resequencer, SequencedMessage};

/// A message on its way to its bindings.
#[derive(Debug)]
pub(super) struct TakenMessage {
    pub(super) delivery: Delivery,
    /// The topic of the bundle in which it has come.
    pub(super) bundle_topic: Option<Topic>,
    /// Whether it has been through the resequencer.
    pub(super) is_in_order: bool,
}

/// All messages between the source and the bindings.
#[derive(Debug, Default)]
pub(super) struct TakenMessages {
    pub(super) bundle: Option<OpenBundle>,
    /// Messages that were ready at once.
    pub(super) run: VecDeque<Delivery>,
    /// How many messages the run had at first.
    pub(super) run_length: usize,
    pub(super) resequencer: Resequencer<TakenMessage>,
}

impl TakenMessage {
    /// A message that has not come in a bundle.
    pub(super) const fn plain(delivery: Delivery) -> Self {
        Self {
            delivery,
            bundle_topic: None,
            is_in_order: false,
        }
    }

    /// The topic that decides which routes get it.
    pub(super) fn routed_topic(&self) -> &Topic {
        let own = &self.delivery.message.topic;
        self.bundle_topic.as_ref().unwrap_or(own)
    }
}

impl TakenMessages {
    /// The next message of the resequencer, of the open bundle, or else of the run. Other tasks get their turn between the
    /// messages of a bundle, and after a whole run.
    pub(super) async fn next(&mut self) -> Option<TakenMessage> {
        if let Some(SequencedMessage {
            mut message,
            received,
            ..
        }) = self.resequencer.pop()
        {
            message.delivery.received = received;
            message.is_in_order = true;
            return Some(message);
        }
        if let Some(bundle) = &mut self.bundle
            && let Some(delivery) = bundle.next()
        {
            consume_budget().await;
            return Some(TakenMessage {
                bundle_topic: Some(bundle.topic.clone()),
                ..TakenMessage::plain(delivery)
            });
        }
        self.bundle = None;
        if self.run.is_empty() {
            for _ in 0..std::mem::take(&mut self.run_length) {
                consume_budget().await;
            }
        }
        self.run.pop_front().map(TakenMessage::plain)
    }

    /// Keeps a numbered message until [`Self::next`] returns it.
    pub(super) fn put_in_order(
        &mut self,
        message: TakenMessage,
        position: SequencePosition,
        now: Duration,
    ) {
        let numbered = SequencedMessage {
            received: message.delivery.received,
            bytes: message.delivery.message.size(),
            message,
            position,
        };
        self.resequencer.push(numbered, now);
    }

    /// Lets the numbered messages go on whose wait is over, and all of them after a `stop`.
    pub(super) fn end_waits(&mut self, clock: &dyn Clock, stop: &CancellationToken) {
        if self.resequencer.deadline().is_some() {
            let now = if stop.is_cancelled() {
                Duration::MAX
            } else {
                clock.monotonic()
            };
            self.resequencer.expire(now);
        }
    }
}
