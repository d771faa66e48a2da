//! Finds out which subscription has brought a message. These calls come for each message, so they are no
//! events and have no effects.

use std::time::Duration;

use bridge_core::{Message, QoS, TopicFilter};

use super::fetching::{FetchJob, log_incomplete};
use super::{FetchId, ReplayProgress, SubscriberMachine};
use crate::receive::values::fetched::FIRST_FETCH_IDENTIFIER;
use crate::retained::echoes::ArrivalPath;

/// What a message from the broker is.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::receive) enum ReceivedMessage {
    /// The bridge has this message anyway, from an overlapping subscription.
    Copy,
    /// A fetch has brought it, and nobody needs it.
    Unneeded,
    /// The routes may get the message. The id names the fetch that waits for its settlement.
    Taken(ArrivalPath, Option<FetchId>),
}

impl SubscriberMachine {
    /// Records a message with these subscription identifiers. `is_repeated` is its DUP flag.
    pub(in crate::receive) fn receive(
        &mut self,
        message: &Message,
        identifiers: &mut Vec<u32>,
        is_repeated: bool,
        now: Duration,
    ) -> ReceivedMessage {
        if identifiers.is_empty() && self.is_late_fetch_copy(message) {
            return ReceivedMessage::Copy;
        }
        self.connection.has_seen_identifier |= !identifiers.is_empty();
        let highest = identifiers.iter().copied().max();
        identifiers.retain(|identifier| *identifier < FIRST_FETCH_IDENTIFIER);
        if !identifiers.is_empty() && self.overlaps.is_copy(message, identifiers) {
            return ReceivedMessage::Copy;
        }
        if let Some(fetch) =
            highest.filter(|_| identifiers.is_empty() && message.qos == QoS::AtMostOnce)
        {
            let arrival = self.fetches.value(fetch, message);
            return arrival.map_or(ReceivedMessage::Unneeded, |(replay, rule)| {
                ReceivedMessage::Taken(ArrivalPath::Fetched(replay, rule), self.count_unsettled())
            });
        }
        self.fetches.note_published(message, now);
        let replay = self.tracker.classify(message, now);
        if let Some(filter) = self.tracker.take_at_limit() {
            log_incomplete(&self.config.name, Some(&filter));
        }
        let mut if_unchanged = self.tracker.take_if_unchanged();
        if is_repeated {
            // It may belong to a restore of an earlier connection.
            if_unchanged = None;
        }
        let arrival = ArrivalPath::Regular {
            replay,
            is_repeated,
            if_unchanged,
        };
        ReceivedMessage::Taken(arrival, None)
    }

    /// The records have explained a replay, so it has not gone to all bindings.
    pub(in crate::receive) fn known_replay(&mut self) {
        // A restore needs a fetch of its own.
        self.sent_to_all.clear();
        self.replays = self.replays.map(|_| ReplayProgress::Arriving);
    }

    /// A QoS 0 message was dropped before it was looked at. It may belong to the running fetch, which then
    /// has to learn that it is left.
    pub(in crate::receive) fn dropped(&mut self) -> Option<FetchId> {
        self.count_unsettled()
    }

    /// The answer to a request is being read, and its replays may follow in the same read. `had_messages`
    /// says whether this connection has had messages.
    pub(in crate::receive) fn answer_arriving(&mut self, had_messages: bool, now: Duration) {
        self.tracker.begin(had_messages, now);
    }

    /// How many retained messages the latest fetch has brought.
    pub(in crate::receive) fn fetched_values(&self) -> u64 {
        self.fetches.values()
    }

    /// The filters whose replays look like new messages.
    pub(in crate::receive) fn unrecognised_replays(&self) -> Vec<TopicFilter> {
        let filters = self.tracker.unrecognised();
        (filters.filter(|_| !self.tracker.flag_is_proof()).cloned()).collect()
    }

    /// Whether a message without identifiers is a copy for a fetch that is ending. Each regular
    /// subscription has an identifier, which the broker has to send (MQTT 5 §3.3.4). A broker that has
    /// not sent one yet may never do so.
    fn is_late_fetch_copy(&self, message: &Message) -> bool {
        self.connection.has_seen_identifier
            && message.qos == QoS::AtMostOnce
            && !message.retain
            && (self.connection.job.as_ref()).is_some_and(FetchJob::is_unsubscribing)
    }
}
