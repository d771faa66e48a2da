//! Which messages a broker refuses, and how.

use std::time::Duration;

use bridge_testkit::ProtocolLevel;
use bridge_testkit::codec::RawPublish;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{DEFAULT_WINDOW, QUOTA_EXCEEDED, number_of};

/// How a broker treats its clients.
#[derive(Debug, Clone)]
pub struct Policy {
    /// The rules for refused messages. The first matching rule decides.
    pub rules: Vec<Rule>,
    /// How long the broker takes to answer a PUBLISH.
    pub answers_after: Duration,
    /// The shortest time between two answers on a connection.
    pub answer_interval: Duration,
    /// Its rate limit.
    pub quota: Option<Quota>,
    /// The Maximum Packet Size that it announces.
    pub max_packet_size: Option<u32>,
    /// How many messages it keeps for a client that is disconnected or slow.
    pub queue_limit: usize,
    /// How many unanswered messages it accepts from a client.
    pub receive_maximum: u16,
    /// Its highest packet id.
    pub last_packet_id: u16,
    /// Whether it retains a QoS 2 message only when the exchange has finished, as Mosquitto does.
    pub retains_at_release: bool,
    /// Topic filters that it refuses. If the flag is set, it closes the connection instead of
    /// sending a reason code.
    pub ungranted: Vec<(String, bool)>,
    /// What it sends if several subscriptions of a session match a message.
    pub overlap: OverlapCopies,
}

/// What a broker sends if several subscriptions of a session match a message (MQTT 5 §3.3.4).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum OverlapCopies {
    /// One copy without subscription identifiers.
    Unmarked,
    /// One copy with the identifiers of all subscriptions.
    One,
    /// One copy for each subscription, as Mosquitto 2.0 does.
    Each,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            rules: Vec::new(),
            answers_after: Duration::ZERO,
            answer_interval: Duration::ZERO,
            quota: None,
            max_packet_size: None,
            queue_limit: 100_000,
            receive_maximum: DEFAULT_WINDOW,
            last_packet_id: u16::MAX,
            retains_at_release: true,
            ungranted: Vec::new(),
            overlap: OverlapCopies::One,
        }
    }
}

/// A rate limit: a token bucket that holds the tokens of one second.
#[derive(Debug, Clone, Copy)]
pub struct Quota {
    /// The time between two tokens.
    interval: Duration,
    /// When the bucket is full again.
    full_at: Instant,
}

impl Quota {
    /// A quota of this many messages.
    pub fn new(per_second: u32) -> Self {
        Self {
            interval: Duration::from_secs(1) / per_second,
            full_at: Instant::now(),
        }
    }

    /// Counts a message. Returns whether it is above the quota.
    fn exceeds(&mut self) -> bool {
        let now = Instant::now();
        let empty = self.full_at >= now + Duration::from_secs(1);
        if !empty {
            self.full_at = self.full_at.max(now) + self.interval;
        }
        empty
    }
}

/// Which messages are refused, and how.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    /// The messages.
    pub which: Which,
    /// The way to refuse them.
    pub refusal: BrokerRefusal,
}

/// Selects messages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Which {
    /// Every message.
    All,
    /// Messages whose topic ends with this level.
    Topic(String),
    /// The message with this number.
    Number(u64),
}

/// How a broker refuses a message. `docs/src/interoperability.md` lists which broker uses which
/// way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BrokerRefusal {
    /// With a reason code. The connection stays open.
    Code(u8),
    /// With a reason code, after which the broker closes the connection.
    CodeThenClose(u8),
    /// The broker closes the connection without a reason code.
    Close,
    /// The broker acknowledges the message and drops it. No client can notice that.
    Silently,
    /// The broker never answers this message, but handles the others.
    NoAnswer,
}

impl BrokerRefusal {
    /// Whether a client can notice that the message was refused.
    pub const fn is_seen(self) -> bool {
        !matches!(self, Self::Silently)
    }
}

impl Policy {
    /// How a message is refused, if a rule matches. MQTT 3.1.1 has no reason codes for this, so the
    /// broker acknowledges the message and drops it.
    pub(super) fn refusal(
        &mut self,
        publish: &RawPublish,
        protocol: ProtocolLevel,
    ) -> Option<BrokerRefusal> {
        if self.quota.as_mut().is_some_and(Quota::exceeds) {
            return Some(BrokerRefusal::Code(QUOTA_EXCEEDED));
        }
        let rule = self.rules.iter().find(|rule| match &rule.which {
            Which::All => true,
            Which::Topic(level) => publish.topic.rsplit('/').next() == Some(level),
            Which::Number(number) => number_of(&publish.payload) == Some(*number),
        });
        rule.map(|rule| match (protocol, rule.refusal) {
            (ProtocolLevel::V311, BrokerRefusal::Code(_)) => BrokerRefusal::Silently,
            (ProtocolLevel::V311, BrokerRefusal::CodeThenClose(_)) => BrokerRefusal::Close,
            (_, refusal) => refusal,
        })
    }
}
