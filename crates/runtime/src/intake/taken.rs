//! The messages that the intake has taken from its source, and not yet given to their bindings.

use std::collections::VecDeque;
use std::time::Duration;

use bridge_core::{Delivery, SequencePosition, Topic};
use tokio::task::consume_budget;

use super::bundles::OpenBundle;
use super::resequencer::{Numbered, Resequencer};

/// A message on its way to its bindings.
#[derive(Debug)]
pub(super) struct TakenMessage {
    pub(super) delivery: Delivery,
    /// The topic of the bundle in which it has come.
    pub(super) bundle_topic: Option<Topic>,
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
        }
    }

    /// The topic that decides which routes get it.
    pub(super) fn routed_topic(&self) -> &Topic {
        let own = &self.delivery.message.topic;
        self.bundle_topic.as_ref().unwrap_or(own)
    }
}

impl TakenMessages {
    /// The next message of the open bundle, or else of the run. Other tasks get their turn between the
    /// messages of a bundle, and after a whole run.
    pub(super) async fn next(&mut self) -> Option<TakenMessage> {
        if let Some(bundle) = &mut self.bundle
            && let Some(delivery) = bundle.next()
        {
            consume_budget().await;
            return Some(TakenMessage {
                delivery,
                bundle_topic: Some(bundle.topic.clone()),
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

    /// Keeps a numbered message until [`Self::next_in_order`] returns it.
    pub(super) fn put_in_order(
        &mut self,
        message: TakenMessage,
        position: SequencePosition,
        now: Duration,
    ) {
        let numbered = Numbered {
            received: message.delivery.received,
            bytes: message.delivery.message.size(),
            message,
            position,
        };
        self.resequencer.push(numbered, now);
    }

    /// The next numbered message that need not wait any longer.
    pub(super) fn next_in_order(&mut self) -> Option<TakenMessage> {
        let mut numbered = self.resequencer.pop()?;
        numbered.message.delivery.received = numbered.received;
        Some(numbered.message)
    }
}
