//! Callers that wait for the outcome of a message.
//!
//! Only messages with a waiting caller are remembered, and only until the caller is told (I20).

use std::collections::HashMap;

use bridge_core::{MessageId, Reason, Seq, Topic};
use bridge_trail::DropPolicy;
use tokio::sync::oneshot;

/// What became of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WatchResult {
    /// The destination accepted it.
    Delivered,
    /// It is a dead letter with this number and this message id.
    Dead(Seq, MessageId, Reason),
    /// It is deferred: the broker refused it, or an older message of its topic.
    Deferred,
    /// A policy dropped it.
    Dropped(DropPolicy),
}

/// Receives what becomes of a message, or an error if this will never be known.
pub type WatchReceiver = oneshot::Receiver<WatchResult>;

/// The callers that wait for one message.
#[derive(Debug, Default)]
struct Watcher {
    senders: Vec<oneshot::Sender<WatchResult>>,
    /// The topic of the deferred messages that the message waits behind.
    behind: Option<Topic>,
}

impl Watcher {
    fn notify(self, result: WatchResult) {
        for sender in self.senders {
            // The caller may have stopped waiting.
            let _ = sender.send(result);
        }
    }
}

/// The waiting callers of all messages.
#[derive(Debug, Default)]
pub(super) struct Watchers {
    by_id: HashMap<MessageId, Watcher>,
    /// At this number of messages, the ones without waiting callers are removed.
    prune_at: usize,
}

impl Watchers {
    pub(super) fn watch(&mut self, id: MessageId) -> WatchReceiver {
        let waits = |sender: &oneshot::Sender<WatchResult>| !sender.is_closed();
        // Remove messages without waiting callers when there are twice as many as remained the last
        // time.
        if self.by_id.len() >= self.prune_at {
            self.by_id
                .retain(|_, watcher| watcher.senders.iter().any(waits));
            self.prune_at = 2 * self.by_id.len() + 16;
        }
        let (sender, result) = oneshot::channel();
        let watcher = self.by_id.entry(id).or_default();
        watcher.senders.retain(waits);
        watcher.senders.push(sender);
        result
    }

    pub(super) fn notify(&mut self, id: MessageId, result: WatchResult) {
        if !self.by_id.is_empty()
            && let Some(watcher) = self.by_id.remove(&id)
        {
            watcher.notify(result);
        }
    }

    /// Forgets a message: its callers receive an error.
    pub(super) fn forget(&mut self, id: MessageId) {
        self.by_id.remove(&id);
    }

    /// The message waits behind the deferred messages of `topic`. Its callers get a result only
    /// after those messages have been retried.
    pub(super) fn defer_behind(&mut self, id: MessageId, topic: &Topic) {
        if let Some(watcher) = self.by_id.get_mut(&id) {
            watcher.behind = Some(topic.clone());
        }
    }

    /// The message is deferred now.
    pub(super) fn deferred(&mut self, id: MessageId) {
        if self
            .by_id
            .get(&id)
            .is_some_and(|watcher| watcher.behind.is_none())
        {
            self.notify(id, WatchResult::Deferred);
        }
    }

    /// A deferred message of `topic` was refused again.
    pub(super) fn refused(&mut self, topic: &Topic) {
        let behind = |watcher: &Watcher| watcher.behind.as_ref() == Some(topic);
        for (_, watcher) in self.by_id.extract_if(|_, watcher| behind(watcher)) {
            watcher.notify(WatchResult::Deferred);
        }
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::Timestamp;

    use super::*;

    #[test]
    fn everybody_who_waits_for_a_message_is_told_what_became_of_it() {
        let mut watchers = Watchers::default();
        let id = MessageId::new(Timestamp::from_millis(1), [0; 10]);
        let mut waiting = [watchers.watch(id), watchers.watch(id)];
        watchers.notify(id, WatchResult::Delivered);
        for result in &mut waiting {
            assert_eq!(result.try_recv(), Ok(WatchResult::Delivered));
        }
    }
}
