//! Callers that wait to hear what becomes of a message.
//!
//! Only messages with a waiting caller are remembered, and only until the caller is told (I20).

use std::collections::HashMap;

use bridge_core::{MessageId, Reason, Seq, Topic};
use bridge_trail::DropPolicy;
use tokio::sync::oneshot;

/// What became of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    /// The destination accepted it.
    Delivered,
    /// It is a dead letter with this number.
    Dead(Seq, Reason),
    /// It is deferred: the broker refused it, or an older message of its topic.
    Deferred,
    /// A policy dropped it.
    Dropped(DropPolicy),
}

/// Receives what becomes of a message, or an error if this will never be known.
pub(crate) type Watched = oneshot::Receiver<Fate>;

/// The callers that wait for one message.
#[derive(Debug, Default)]
struct Watcher {
    tell: Vec<oneshot::Sender<Fate>>,
    /// The topic of the deferred messages that the message waits behind.
    behind: Option<Topic>,
}

impl Watcher {
    fn tell(self, came: Fate) {
        for tell in self.tell {
            // The caller may have stopped waiting.
            let _ = tell.send(came);
        }
    }
}

/// The waiting callers of all messages.
#[derive(Debug, Default)]
pub(super) struct Watchers {
    by_id: HashMap<MessageId, Watcher>,
    /// At this number of messages, the ones without waiting callers are removed.
    most: usize,
}

impl Watchers {
    pub(super) fn watch(&mut self, id: MessageId) -> Watched {
        let waits = |tell: &oneshot::Sender<Fate>| !tell.is_closed();
        // Remove messages without waiting callers when there are twice as many as remained the last
        // time.
        if self.by_id.len() >= self.most {
            self.by_id
                .retain(|_, watcher| watcher.tell.iter().any(waits));
            self.most = 2 * self.by_id.len() + 16;
        }
        let (tell, came) = oneshot::channel();
        let watcher = self.by_id.entry(id).or_default();
        watcher.tell.retain(waits);
        watcher.tell.push(tell);
        came
    }

    pub(super) fn tell(&mut self, id: MessageId, came: Fate) {
        if !self.by_id.is_empty()
            && let Some(watcher) = self.by_id.remove(&id)
        {
            watcher.tell(came);
        }
    }

    /// Forgets a message: its callers receive an error.
    pub(super) fn forget(&mut self, id: MessageId) {
        self.by_id.remove(&id);
    }

    /// The message waits behind the deferred messages of `topic`, so their result decides.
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
            self.tell(id, Fate::Deferred);
        }
    }

    /// A deferred message of `topic` was refused again.
    pub(super) fn refused(&mut self, topic: &Topic) {
        let behind = |watcher: &Watcher| watcher.behind.as_ref() == Some(topic);
        for (_, watcher) in self.by_id.extract_if(|_, watcher| behind(watcher)) {
            watcher.tell(Fate::Deferred);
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
        watchers.tell(id, Fate::Delivered);
        for came in &mut waiting {
            assert_eq!(came.try_recv(), Ok(Fate::Delivered));
        }
    }
}
