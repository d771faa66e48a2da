//! What a lane does for the messages that have to arrive exactly once (I39).
//!
//! Such a message is stored before its first offer, because the store ties the packet id to its entry. MQTT
//! cannot abort an exchange, so a message whose exchange has begun is never dropped.

use std::time::Duration;

use bridge_core::{EntryKey, Seq, SourceExchange, StoredMessage};
use bridge_trail::DropPolicy;

use super::Lane;
use crate::delivery::order::{DeliveryState, EntryGroup, EntryHandle, LaneEntry};

/// A stored message that waits longer than this for its first offer is part of the queue.
const MAX_LIVE_WAIT: Duration = Duration::from_secs(1);

impl Lane {
    /// Whether the message is stored before it is sent, and could be sent now. Then its sync must not be delayed.
    pub(crate) fn awaits_own_sync(&self, message: &StoredMessage) -> bool {
        self.config.stores_first(message) && self.can_send()
    }

    /// Whether the lane has a message of this exchange that is not stored yet.
    pub(crate) fn is_storing(&self, exchange: SourceExchange) -> bool {
        let mut unstored = self.entries.all().filter(|entry| entry.seq().is_none());
        !self.has_stored(exchange) && unstored.any(|it| it.message.exchange == Some(exchange))
    }

    /// Whether the message of this exchange was stored for this binding.
    pub(crate) fn has_stored(&self, exchange: SourceExchange) -> bool {
        self.config.exchanges.is_stored(exchange, self.queue)
    }

    /// The name of a stored message in the records of the exchanges, if it is sent with QoS 2.
    pub(super) fn entry_key(&self, seq: Seq, message: &StoredMessage) -> Option<EntryKey> {
        (self.config.keeps_qos2(message)).then(|| self.queue.entry(seq))
    }

    /// Whether the destination may have this stored message, so that its exchange has to be finished.
    pub(super) fn must_finish(&self, seq: Seq, message: &StoredMessage) -> bool {
        let key = self.entry_key(seq, message);
        key.is_some_and(|it| !self.lifecycle.is_removed() && self.config.exchanges.has_begun(it))
    }

    /// [`Self::must_finish`] for an entry in memory.
    pub(super) fn has_begun(&self, handle: EntryHandle) -> bool {
        let entry = self.entries.get(handle);
        entry.is_some_and(|it| {
            it.seq()
                .is_some_and(|seq| self.must_finish(seq, &it.message))
        })
    }

    /// Whether `policy` may drop this entry. If not, the log says so.
    pub(super) fn may_drop(&mut self, handle: EntryHandle, policy: DropPolicy) -> bool {
        let has_begun = self.has_begun(handle);
        if has_begun {
            self.reporter.must_finish(policy, &self.time);
        }
        !has_begun
    }

    /// Whether a lost connection or an earlier process has left exchanges that the lane has to continue.
    pub(super) fn has_interrupted(&self) -> bool {
        self.config.exchanges.has_interrupted(self.queue)
    }

    /// Whether a paused lane still sends. Its interrupted exchanges take places in the window of the session.
    pub(super) fn finishes_in_pause(&self) -> bool {
        self.lifecycle.paused().is_some() && self.link.get().is_up() && self.has_interrupted()
    }

    /// Whether the first offer of a message that is being stored will be live all the same (I04).
    pub(super) fn stays_live(&self, entry: &LaneEntry) -> bool {
        self.awaits_own_sync(&entry.message)
            && self.config.sends_unstored()
            && matches!(entry.delivery, DeliveryState::Waiting)
            && (entry.live_first || !self.has_queue())
    }

    /// Lets such messages join the queue if they cannot be sent soon.
    pub(super) fn review_live(&mut self) {
        for group in [EntryGroup::LiveFirst, EntryGroup::Prefetched] {
            let is_late =
                |it: &LaneEntry| !self.can_send() || self.now() > it.since + MAX_LIVE_WAIT;
            let first = self.entries.first(group);
            if first.is_some_and(|(_, it)| it.is_new() && it.seq().is_some() && is_late(it)) {
                let handles: Vec<_> = self.entries.of(group).map(|(handle, _)| handle).collect();
                for handle in handles {
                    self.join_queue(handle);
                }
            }
        }
    }
}
