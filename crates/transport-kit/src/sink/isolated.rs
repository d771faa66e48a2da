//! The messages that may end a connection, and are therefore sent on one of their own (I37).
//!
//! Each lost connection makes the batches smaller. So a message that causes the loss is soon alone in its call.

use std::collections::HashMap;
use std::time::Duration;

use bridge_core::{Answer, Outgoing, Reason, Topic};

use crate::BatchSlot;

/// With this many keys, all are forgotten. With `order_by: ""`, a key may never return.
const MAX_KEYS: usize = 1_024;
/// If a message gets no connection of its own, it fails when the shared one has ended on it this often in a row.
const MAX_CLOSES: u8 = 4;
/// Such a message waits for this long before each further attempt, so that the other keys can use the connection.
const PAUSE: Duration = Duration::from_secs(1);

/// The keys of such messages, for one binding.
#[derive(Debug, Default)]
pub(super) struct IsolatedKeys(HashMap<Topic, Isolation>);

/// Which messages of a key are isolated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Isolation {
    /// The shared connection has ended this often while the message was alone in its call.
    NextMessage { closes: u8 },
    /// A message has failed on its own connection too.
    Retries,
}

impl IsolatedKeys {
    pub(super) fn contains(&self, outgoing: &Outgoing) -> bool {
        match self.0.get(outgoing.key()) {
            Some(Isolation::NextMessage { .. }) => true,
            Some(Isolation::Retries) => outgoing.is_retry(),
            None => false,
        }
    }

    /// How long a message of this key waits before it is sent. Only one that has had no connection of its own
    /// can have ended the shared one twice.
    pub(super) fn pause(&self, key: &Topic) -> Duration {
        match self.0.get(key) {
            Some(Isolation::NextMessage { closes: 2.. }) => PAUSE,
            _ => Duration::ZERO,
        }
    }

    /// The shared connection has ended during a call with only this message.
    pub(super) fn closed_on(&mut self, slot: &mut BatchSlot, why: &str) {
        if slot.answer.is_some() {
            return self.tried(slot);
        }
        if self.0.len() >= MAX_KEYS {
            self.0.clear();
        }
        let key = slot.outgoing.key().clone();
        let closes = match self.0.get(&key) {
            Some(Isolation::NextMessage { closes }) => closes + 1,
            Some(Isolation::Retries) | None => 1,
        };
        if closes < MAX_CLOSES {
            self.0.insert(key, Isolation::NextMessage { closes });
        } else {
            self.0.insert(key, Isolation::Retries);
            slot.answer = Some(failure(why));
        }
    }

    /// The call with this isolated message has ended without a close of the shared connection.
    pub(super) fn tried(&mut self, slot: &BatchSlot) {
        let key = slot.outgoing.key();
        if matches!(slot.answer, Some(Answer::Failed { .. })) {
            self.0.insert(key.clone(), Isolation::Retries);
        } else if slot.answer.is_some() {
            self.0.remove(key);
        }
    }
}

/// The answer for a message on which connections end for the reason `why`.
pub(super) fn failure(why: &str) -> Answer {
    Answer::Failed {
        reason: Reason::DestinationFailed,
        detail: Some(format!("the connection ends on this message: {why}")),
    }
}
