//! Remembers the latest retained messages with which a session has changed its broker (I44). For the design see
//! `docs/dev/design-mqtt.md#reading-back`.
//!
//! A broker that returns to its last save loses the newest changes. So if it still has a change that no earlier save
//! can have had, it has the older ones too. Such a change is a *proof*.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use bridge_core::{Message, QoS, Topic, digest_of};

/// At most so many messages are read back.
const MAX_WRITES: usize = 32;
/// So many proofs suffice. One alone may have a payload that its topic had before the session can remember.
const ENOUGH_PROOFS: usize = 3;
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
pub struct RecentWrites {
    /// By the digest of the topic.
    topics: HashMap<u64, WrittenTopic>,
    /// The accepted changes of different topics, the newest last.
    accepted: VecDeque<RetainedWrite>,
    /// Counts the writes.
    number: u64,
    /// The latest write that is not in `accepted`, although no later one has replaced it.
    unread: Option<u64>,
}

/// The messages to read back.
#[derive(Debug, Default)]
pub struct ReadPlan {
    /// The newest first.
    pub writes: Vec<RetainedWrite>,
    /// The number of the latest write that is not read.
    unread: Option<u64>,
}

/// What the retained messages at a broker have shown, at the beginning of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadBackResult {
    /// The broker has kept its messages.
    Kept,
    /// The broker has them, but an earlier save may have had them too.
    Unproven,
    /// It lacks some, and nothing shows how far the loss reaches back.
    Lost,
    /// The broker has some of them. The oldest other one was sent at this time.
    LostSince(Duration),
    /// The session could not read them.
    Unknown,
}

/// A retained message that changes its topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetainedWrite {
    /// Its topic.
    pub topic: Topic,
    /// The digest of the payload.
    pub payload: u64,
    /// The time of the monotonic clock.
    pub sent_at: Duration,
    /// As far as the session remembers, the topic has never had this payload.
    is_proof: bool,
    bytes: usize,
    expires_at: Duration,
    number: u64,
}

#[derive(Debug, Clone, Copy)]
struct WrittenTopic {
    latest: LatestWrite,
    /// One byte of the digest of each of the last payloads, the newest last. So a switch that returns to an earlier
    /// state is recognised.
    history: [u8; 8],
    /// The topic has had a message before this session wrote it.
    is_older: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LatestWrite {
    /// The number of a write that the broker has not accepted yet.
    Open(u64),
    /// The digest of the payload.
    Accepted(u64),
}

// === impl RecentWrites ===

impl RecentWrites {
    /// With `has_earlier`, the writes of an earlier process count as unread.
    pub fn new(has_earlier: bool) -> Self {
        Self {
            unread: has_earlier.then_some(0),
            ..Self::default()
        }
    }

    /// A retained message is being sent. If it is returned, give it to [`Self::accepted`] after its answer.
    /// `is_recorded` says whether the topic may have had an earlier message.
    pub fn sending(
        &mut self,
        message: &Message,
        now: Duration,
        is_recorded: impl FnOnce() -> bool,
    ) -> Option<RetainedWrite> {
        let topic = topic_digest(&message.topic);
        let payload = digest_of(&message.payload);
        let known = self.topics.get(&topic).copied();
        if known.is_some_and(|it| it.latest == LatestWrite::Accepted(payload)) {
            return None;
        }
        if self.topics.len() >= MAX_TOPICS {
            self.topics.clear();
        }
        self.number += 1;
        let [mark, ..] = payload.to_le_bytes();
        let is_older = known.map_or_else(is_recorded, |it| it.is_older);
        let is_proof = known.map_or(!is_older, |it| it.is_new_payload(mark));
        let mut history = known.map_or([mark; 8], |it| it.history);
        history[0] = mark;
        history.rotate_left(1);
        let latest = LatestWrite::Open(self.number);
        let written = WrittenTopic {
            latest,
            history,
            is_older,
        };
        self.topics.insert(topic, written);
        self.accepted.retain(|it| it.topic != message.topic);
        let bytes = message.payload.len();
        if message.qos == QoS::AtMostOnce || bytes > MAX_PAYLOAD_BYTES {
            self.unread = Some(self.number);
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
            is_proof,
            bytes,
            expires_at,
            number: self.number,
        })
    }

    /// The broker has accepted a message.
    pub fn accepted(&mut self, write: RetainedWrite) {
        let Some(WrittenTopic { latest, .. }) = self.topics.get_mut(&topic_digest(&write.topic))
        else {
            return;
        };
        if *latest != LatestWrite::Open(write.number) {
            return;
        }
        *latest = LatestWrite::Accepted(write.payload);
        if self.accepted.len() >= MAX_WRITES {
            let oldest = self.accepted.pop_front();
            self.unread = self.unread.max(oldest.map(|it| it.number));
        }
        self.accepted.push_back(write);
    }

    /// The messages to read back now.
    pub fn to_read(&self, now: Duration) -> ReadPlan {
        let (mut writes, mut unread, mut further_bytes) = (Vec::new(), self.unread, 0);
        for write in self.accepted.iter().rev() {
            if write.expires_at < now + EXPIRY_MARGIN {
                continue;
            }
            let bytes = if writes.is_empty() { 0 } else { write.bytes };
            if further_bytes + bytes > MAX_FURTHER_BYTES {
                unread = unread.max(Some(write.number));
            } else {
                further_bytes += bytes;
                writes.push(write.clone());
            }
        }
        ReadPlan { writes, unread }
    }

    /// Removes the accepted changes, and returns them for [`Self::put_back`].
    pub fn take(&mut self) -> VecDeque<RetainedWrite> {
        std::mem::take(&mut self.accepted)
    }

    /// The broker still has these changes, and nothing was sent since they were taken.
    pub fn put_back(&mut self, writes: VecDeque<RetainedWrite>) {
        self.accepted = writes;
    }

    /// The broker may have lost any message, so sending it again is a change.
    pub fn forget_topics(&mut self) {
        self.topics = HashMap::new();
        if self.number > 0 {
            self.unread = Some(self.number);
        }
    }
}

// === impl WrittenTopic ===

impl WrittenTopic {
    /// Whether the topic has not had the payload with this byte of a digest.
    fn is_new_payload(&self, mark: u8) -> bool {
        // The second payload may be the other state of a switch, which an earlier process has written.
        let [oldest, ..] = self.history;
        let may_be_switch = self.is_older && self.history.iter().all(|it| *it == oldest);
        !may_be_switch && !self.history.contains(&mark)
    }
}

// === impl ReadPlan ===

impl ReadPlan {
    /// The writes to read first, and the other ones. If the broker has all of the first, it has kept its messages.
    pub fn split(&self) -> (&[RetainedWrite], &[RetainedWrite]) {
        let is_proof = |it: &RetainedWrite| it.is_proof && Some(it.number) > self.unread;
        let mut proofs = (1..).zip(&self.writes).filter(|(_, it)| is_proof(it));
        match proofs.nth(ENOUGH_PROOFS - 1) {
            Some((count, _)) => self.writes.split_at(count),
            None => (&self.writes, &[]),
        }
    }

    /// What follows if the broker has just those writes for which `is_kept` holds.
    pub fn result(&self, is_kept: impl Fn(&RetainedWrite) -> bool) -> ReadBackResult {
        let Some(oldest_lost) = self.writes.iter().rfind(|it| !is_kept(it)) else {
            let mut proofs = self.writes.iter().filter(|it| it.is_proof);
            if self.unread.is_none() || proofs.any(|it| Some(it.number) > self.unread) {
                return ReadBackResult::Kept;
            }
            return ReadBackResult::Unproven;
        };
        let is_older_proof = |it: &RetainedWrite| it.is_proof && it.number < oldest_lost.number;
        let is_all_read = self.unread.is_none() && self.writes.iter().any(&is_kept);
        // Another client may have changed these topics. But without a proof, the loss may reach back to any time.
        if is_all_read || self.writes.iter().any(is_older_proof) {
            ReadBackResult::LostSince(oldest_lost.sent_at)
        } else {
            ReadBackResult::Lost
        }
    }
}

fn topic_digest(topic: &Topic) -> u64 {
    digest_of(topic.as_str().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The plan after these events, one in each second. `a1` sends the payload `1` to the topic `a`, and `+` or `-`
    /// accepts or refuses the oldest open message. A `!` at the end means QoS 0, a `?` that it expires, and a `*`
    /// that it is large. An earlier process has written the topic `r`.
    fn plan(events: &str) -> ReadPlan {
        let (mut writes, mut open) = (RecentWrites::default(), VecDeque::new());
        for (event, second) in events.split_whitespace().zip(0..) {
            if matches!(event, "+" | "-") {
                let write: Option<RetainedWrite> = open.pop_front().unwrap();
                if let (Some(write), "+") = (write, event) {
                    writes.accepted(write);
                }
                continue;
            }
            let text = event.trim_end_matches(['!', '?', '*']);
            let topic = text.trim_end_matches(char::is_numeric);
            let size = if event.ends_with('*') { 9_000 } else { 1 };
            let payload = text[topic.len()..].repeat(size);
            let mut message = Message::new(Topic::parse(topic).unwrap(), payload);
            message.qos = if event.ends_with('!') {
                QoS::AtMostOnce
            } else {
                QoS::AtLeastOnce
            };
            message.properties.message_expiry = event.ends_with('?').then_some(60);
            let now = Duration::from_secs(second);
            open.push_back(writes.sending(&message, now, || topic == "r"));
        }
        writes.to_read(Duration::from_secs(60))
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
            ("a1 + b1!", "a"),
            ("a1 + b1* + c1 +", "ca"),
        ] {
            let writes = plan(events).writes;
            let read: String = writes.iter().map(|it| it.topic.as_str()).collect();
            assert_eq!(read, topics, "{events}");
        }
    }

    #[test]
    fn i44_the_newest_three_proofs_are_read_first() {
        for (events, first, others) in [
            ("a1 + b1 +", "ba", ""),
            ("a1 + b1 + c1 + d1 + e1 +", "edc", "ba"),
            ("a1 + b1 + c1 + d1 + r1 + e1 + e2 + e1 +", "erdcb", "a"),
            ("a1 + b1 + c1 + d1! + e1 +", "ecba", ""),
        ] {
            let topics = |writes: &[RetainedWrite]| -> String {
                writes.iter().map(|it| it.topic.as_str()).collect()
            };
            let plan = plan(events);
            let (newest, older) = plan.split();
            assert_eq!([topics(newest), topics(older)], [first, others], "{events}");
        }
    }

    #[test]
    fn i44_only_a_payload_that_is_new_to_its_topic_speaks_for_the_unread_writes() {
        use ReadBackResult::{Kept, Lost, LostSince, Unproven};
        let door = |n| format!("{0}1 + {0}2 + {0}1 + ", "d".repeat(n));
        let doors: String = (1..=MAX_WRITES).map(door).collect();
        let since = |second| LostSince(Duration::from_secs(second));
        for (events, lost, result) in [
            ("a1 + b1 + b2 + b1 +", "", Kept),
            ("a1 + b1 + b2 + b1 +", "a", since(0)),
            ("a1 + b1 +", "b", since(2)),
            ("a1 + b1 +", "ab", Lost),
            ("a1! + b1 +", "", Kept),
            ("a1! + r1 +", "", Unproven),
            ("a1! + r1 + r2 +", "", Unproven),
            ("a1! + r1 + r2 + r3 +", "", Kept),
            ("a1! + r1 + b1 +", "b", Lost),
            ("b1 + a1! +", "", Unproven),
            ("a1* + b1 + b2 + b1 +", "", Unproven),
            (&format!("a1 + {doors}"), "", Unproven),
            (&format!("a1 + {doors} b1 +"), "", Kept),
            (&format!("a1 + {doors} b1 +"), "b", Lost),
        ] {
            let is_kept = |it: &RetainedWrite| !lost.contains(it.topic.as_str());
            assert_eq!(
                plan(events).result(is_kept),
                result,
                "{events} without {lost}"
            );
        }
    }
}
