//! The deferred messages that seem too large for the broker (I36).
//!
//! This is a guess: a network that fails during each long transfer has the same effect. So these
//! messages get the retry window of I10, and other messages of their keys do not wait for them. The
//! broker may close the connection on a retry, so only the oldest message is retried, once in
//! `deferred.retry_interval`.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_core::{Seq, Topic};

/// The memory for a message here, without the text of its key.
const ENTRY_BYTES: u64 = 100;

/// The oversized messages, the oldest first. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct OversizedMessages {
    /// The key of each message, and whether the store has finished deferring it.
    messages: BTreeMap<Seq, (Topic, bool)>,
    memory: u64,
    retry_at: Duration,
    /// The size of the message that was just given up, and the time of its last refusal.
    given_up: Option<(u64, Duration)>,
}

impl OversizedMessages {
    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub(crate) fn contains(&self, seq: Seq) -> bool {
        self.messages.contains_key(&seq)
    }

    /// The memory in bytes.
    pub(crate) const fn memory(&self) -> u64 {
        self.memory
    }

    /// The oldest message, and the time of its retry.
    pub(crate) fn first(&self) -> Option<(Seq, &Topic, Duration)> {
        let (seq, (key, saved)) = self.messages.first_key_value()?;
        saved.then_some((*seq, key, self.retry_at))
    }

    /// The size of the message that was just given up, and the time of its last refusal. Other
    /// messages of at least this size become dead letters without a retry, if their retry window
    /// was over at that time.
    pub(crate) const fn given_up(&self) -> Option<(u64, Duration)> {
        self.given_up
    }

    pub(crate) fn insert(&mut self, seq: Seq, key: &Topic, saved: bool) {
        if self.messages.insert(seq, (key.clone(), saved)).is_none() {
            self.memory += ENTRY_BYTES + key.as_str().len() as u64;
        }
    }

    /// Returns whether the message was here.
    pub(crate) fn remove(&mut self, seq: Seq) -> bool {
        let Some((key, _)) = self.messages.remove(&seq) else {
            return false;
        };
        self.memory -= ENTRY_BYTES + key.as_str().len() as u64;
        true
    }

    /// Sets the time of the next retry.
    pub(crate) const fn retry_at(&mut self, at: Duration) {
        (self.retry_at, self.given_up) = (at, None);
    }

    /// A message is about to be deferred. If it is the only one, its wait for a retry begins now.
    pub(crate) fn begin_wait(&mut self, now: Duration) {
        if self.is_empty() {
            self.retry_at(self.retry_at.max(now));
        }
    }

    /// Retries at `at`, if the messages would wait longer.
    pub(crate) fn retry_by(&mut self, at: Duration) {
        self.retry_at = self.retry_at.min(at);
    }

    /// The broker has refused a message of `size` bytes after its window.
    pub(crate) const fn give_up_from(&mut self, size: u64, now: Duration) {
        (self.retry_at, self.given_up) = (now, Some((size, now)));
    }
}
