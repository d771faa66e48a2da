//! Remembers the latest retained messages with which a session has changed its broker (I44). For the design see
//! `docs/dev/design-mqtt.md#reading-back`.
//!
//! A broker that returns to its last save loses the newest changes. So if it still has these messages, it has
//! the older ones too.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use bridge_core::{Message, QoS, Topic, digest_of};

/// So many messages are read back. With only one, a switch that is back in its saved state would hide a loss.
const MAX_WRITES: usize = 8;
/// Beside the newest message, only so many bytes are read back, because nothing is published meanwhile.
const MAX_FURTHER_BYTES: usize = 8 << 10;
/// A larger payload is not read back.
const MAX_PAYLOAD_BYTES: usize = 256 << 10;
/// When so many topics are known, all are forgotten. The next message of each then counts as a change.
const MAX_TOPICS: usize = 50_000;
/// A message is not read back if it expires within this time.
const EXPIRY_MARGIN: Duration = Duration::from_secs(10);

/// The retained messages that one session has sent. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct RecentWrites {
    /// The latest message of each topic, by the digest of the topic.
    topics: HashMap<u64, LatestWrite>,
    /// The accepted changes of different topics, the newest last.
    accepted: VecDeque<RetainedWrite>,
    /// Counts the writes.
    number: u64,
    /// The writes up to this number say nothing about the later ones.
    cleared_at: u64,
}

/// A retained message that changes its topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RetainedWrite {
    pub(crate) topic: Topic,
    /// The digest of the payload.
    pub(crate) payload: u64,
    pub(crate) sent_at: Duration,
    bytes: usize,
    expires_at: Duration,
    number: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LatestWrite {
    /// The number of a write that the broker has not accepted yet.
    Open(u64),
    /// The digest of the payload.
    Accepted(u64),
}

impl RecentWrites {
    /// A retained message is being sent. If it is returned, give it to [`Self::accepted`] after its answer.
    pub(crate) fn sending(&mut self, message: &Message, now: Duration) -> Option<RetainedWrite> {
        let topic = topic_digest(&message.topic);
        let payload = digest_of(&message.payload);
        if self.topics.get(&topic) == Some(&LatestWrite::Accepted(payload)) {
            return None;
        }
        if self.topics.len() >= MAX_TOPICS {
            self.topics.clear();
        }
        self.number += 1;
        self.topics.insert(topic, LatestWrite::Open(self.number));
        self.accepted.retain(|it| it.topic != message.topic);
        let bytes = message.payload.len();
        if message.qos == QoS::AtMostOnce || bytes > MAX_PAYLOAD_BYTES {
            // The broker may lose only this message, so the earlier ones show nothing.
            self.take();
            return None;
        }
        if bytes == 0 {
            // A lost deletion cannot be repaired, because the source has no message to send.
            return None;
        }
        let expires_at = match message.properties.message_expiry {
            Some(seconds) => now + Duration::from_secs(seconds.into()),
            None => Duration::MAX,
        };
        Some(RetainedWrite {
            topic: message.topic.clone(),
            payload,
            sent_at: now,
            bytes,
            expires_at,
            number: self.number,
        })
    }

    /// The broker has accepted a message.
    pub(crate) fn accepted(&mut self, write: RetainedWrite) {
        let Some(latest) = self.topics.get_mut(&topic_digest(&write.topic)) else {
            return;
        };
        if *latest != LatestWrite::Open(write.number) {
            return;
        }
        *latest = LatestWrite::Accepted(write.payload);
        if write.number > self.cleared_at {
            if self.accepted.len() >= MAX_WRITES {
                self.accepted.pop_front();
            }
            self.accepted.push_back(write);
        }
    }

    /// The messages to read back, the newest first.
    pub(crate) fn to_read(&self, now: Duration) -> Vec<RetainedWrite> {
        let (mut chosen, mut further_bytes) = (Vec::new(), 0);
        for write in self.accepted.iter().rev() {
            if write.expires_at < now + EXPIRY_MARGIN {
                continue;
            }
            if !chosen.is_empty() {
                further_bytes += write.bytes;
            }
            if further_bytes > MAX_FURTHER_BYTES {
                break;
            }
            chosen.push(write.clone());
        }
        chosen
    }

    /// Removes the accepted changes, and returns them for [`Self::put_back`].
    pub(crate) fn take(&mut self) -> VecDeque<RetainedWrite> {
        self.cleared_at = self.number;
        std::mem::take(&mut self.accepted)
    }

    /// The broker still has these changes, and nothing was sent since they were taken.
    pub(crate) fn put_back(&mut self, writes: VecDeque<RetainedWrite>) {
        self.accepted = writes;
    }

    /// The broker may have lost any message, so sending it again is a change.
    pub(crate) fn forget_topics(&mut self) {
        self.topics = HashMap::new();
    }
}

fn topic_digest(topic: &Topic) -> u64 {
    digest_of(topic.as_str().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The topics to read back after these events. `a1` sends the payload `1` to the topic `a`, and `+` or `-`
    /// accepts or refuses the oldest open message. A `!` at the end means QoS 0, and a `?` that it expires.
    fn to_read(events: &str) -> String {
        let (mut writes, mut open) = (RecentWrites::default(), VecDeque::new());
        for event in events.split(' ') {
            if matches!(event, "+" | "-") {
                let write: Option<RetainedWrite> = open.pop_front().unwrap();
                if let (Some(write), "+") = (write, event) {
                    writes.accepted(write);
                }
                continue;
            }
            let (topic, payload) = event.trim_end_matches(['!', '?']).split_at(1);
            let mut message = Message::new(Topic::parse(topic).unwrap(), payload.to_owned());
            message.qos = if event.ends_with('!') {
                QoS::AtMostOnce
            } else {
                QoS::AtLeastOnce
            };
            message.properties.message_expiry = event.ends_with('?').then_some(60);
            open.push_back(writes.sending(&message, Duration::ZERO));
        }
        let chosen = writes.to_read(Duration::from_secs(60));
        chosen.iter().map(|it| it.topic.as_str()).collect()
    }

    #[test]
    fn i44_the_newest_accepted_changes_are_read_back() {
        for (events, topics) in [
            ("a1 + b1 +", "ba"),
            ("a1 + b1 + a2 +", "ab"),
            ("a1 + b1 + a1 +", "ba"),
            ("a1 + b1 + a2", "b"),
            ("a1 + b1 + a2 -", "b"),
            ("a1 a2 a1 +", ""),
            ("a1 - b1 + a1 +", "ab"),
            ("a1 + b1 + a +", "b"),
            ("a1 + b1? +", "a"),
            ("a1 + b1!", ""),
            ("a1 b1! +", ""),
            ("a1! b1 + +", "b"),
            ("a1 + b1 + c1 + d1 + e1 + f1 + g1 + h1 + i1 +", "ihgfedcb"),
        ] {
            assert_eq!(to_read(events), topics, "{events}");
        }
    }
}
