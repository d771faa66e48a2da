//! One record: what became of one message at one binding.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use bridge_core::{
    BindingKey, ClockHistory, DiscardReason, MessageId, Name, Reason, Seq, StepId, StoredMessage,
    Timestamp, Topic,
};
use data_encoding::HEXLOWER;

/// What became of one message at one binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrailRecord {
    /// The id of the message.
    pub id: MessageId,
    /// The id that the message had as a dead letter, or in the archive if it was resent.
    pub cause: Option<MessageId>,
    /// The id of the received message that it was made from, if that is another id. A result that a step has
    /// emitted has its own id here.
    pub original: Option<MessageId>,
    /// Whether a resend has made it.
    pub is_resent: bool,
    /// The binding, the session and the topics of the message.
    pub message_path: MessagePath,
    /// When the message left the binding.
    pub ended: Timestamp,
    /// The period of the clock at that time, for a result of a step. The ids of other messages name their period.
    pub clock_period: Option<u32>,
    /// How long the binding had the message, in whole microseconds.
    pub took: Duration,
    /// What became of the message.
    pub outcome: MessageOutcome,
    /// The number of the entry at the binding, if the message became a dead letter.
    pub entry: Option<Seq>,
    /// The length of the payload in bytes.
    pub size: u64,
    /// The digest of the payload; the default if the bridge never had the payload.
    pub digest: PayloadDigest,
    /// The value by which people know the message, if its route has a `trail_key`.
    pub key: Option<String>,
}

impl TrailRecord {
    /// The record of a message at a binding, with its topic at the destination. The trail adds the
    /// digest, and the key unless the original has one.
    pub fn of(
        stored: &StoredMessage,
        (binding, sent_to): (BindingKey, Option<Topic>),
        outcome: MessageOutcome,
        (ended, took): (Timestamp, Duration),
    ) -> Self {
        let original = stored.original.as_deref();
        Self {
            id: stored.id,
            cause: stored.cause.map(|cause| cause.id),
            original: match (stored.emitted_by(), stored.cause) {
                (Some(_), None) => Some(stored.id),
                _ => stored.original_id().filter(|id| *id != stored.id),
            },
            is_resent: original.is_some_and(|it| it.is_resent),
            message_path: MessagePath {
                binding: Some(binding),
                session: stored.session.clone(),
                topic: stored.message.topic.clone(),
                sent_to,
            },
            ended,
            clock_period: None,
            took,
            outcome,
            entry: None,
            size: stored.message.payload.len() as u64,
            digest: PayloadDigest::default(),
            key: original.and_then(|it| it.key.clone()),
        }
    }

    /// Whether a step has emitted the message. Then its id has the time of a device.
    pub fn is_emitted(&self) -> bool {
        self.original == Some(self.id)
    }

    /// When the bridge received or emitted the message.
    pub fn received(&self) -> Timestamp {
        if !self.is_emitted() {
            return self.id.created_at();
        }
        self.began(self.ended)
    }

    /// [`Self::received`] and [`Self::ended`], with the corrections of the `clock`.
    pub fn true_times(&self, clock: &ClockHistory) -> (Timestamp, Timestamp) {
        let id = self
            .clock_period
            .map_or(self.id, |it| self.id.with_clock_period(it));
        let ended = clock.arrival(id, self.ended).time;
        if self.is_emitted() {
            return (self.began(ended), ended);
        }
        (clock.arrival_of(self.id).time, ended)
    }

    fn began(&self, ended: Timestamp) -> Timestamp {
        let took = u64::try_from(self.took.as_millis()).unwrap_or(u64::MAX);
        Timestamp::from_millis(ended.as_millis().saturating_sub(took))
    }
}

/// The binding, the session and the topics of a message. Many messages have the same path.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct MessagePath {
    /// The binding; `None` if no binding had the message.
    pub binding: Option<BindingKey>,
    /// The session that received the message.
    pub session: Name,
    /// The topic at the source.
    pub topic: Topic,
    /// The topic at the destination; `None` if no binding had the message.
    pub sent_to: Option<Topic>,
}

/// What became of a message at a binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum MessageOutcome {
    /// The destination accepted it.
    Delivered,
    /// It was sent with QoS 0, which has no verdict, and the broker has read it.
    Sent,
    /// It became a dead letter.
    DeadLetter(Reason),
    /// A policy of the configuration dropped it.
    Dropped(DropPolicy),
    /// A step has made it a part of the result with this id.
    Merged(MessageId),
    /// The bridge acknowledged it, but gave it to no binding.
    Discarded(DiscardReason),
}

/// An [`MessageOutcome`] without its reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutcomeKind {
    /// [`MessageOutcome::Delivered`] or [`MessageOutcome::Sent`]
    Delivered,
    /// [`MessageOutcome::DeadLetter`]
    DeadLetter,
    /// [`MessageOutcome::Merged`]
    Merged,
    /// [`MessageOutcome::Dropped`] or [`MessageOutcome::Discarded`]
    Dropped,
}

impl MessageOutcome {
    /// The outcome without its reason.
    pub(crate) const fn end(self) -> OutcomeKind {
        match self {
            Self::Delivered | Self::Sent => OutcomeKind::Delivered,
            Self::DeadLetter(_) => OutcomeKind::DeadLetter,
            Self::Merged(_) => OutcomeKind::Merged,
            Self::Dropped(_) | Self::Discarded(_) => OutcomeKind::Dropped,
        }
    }
}

/// The policy that has dropped a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DropPolicy {
    /// The queue was full, and `on_full` is `drop_oldest`.
    Oldest,
    /// The queue was full, and `on_full` is `drop_newest`.
    Newest,
    /// The message expired, and `on_expired` is `drop`.
    Expired,
    /// The store cannot hold a message of that size.
    TooLarge,
    /// The dead letters were full.
    DeadLettersFull,
    /// The message had QoS 0, the destination was not connected, and `queue.qos0` is `drop`.
    Qos0,
    /// An operator has deleted the message while it waited.
    Purged,
    /// The destination already had this message, or a newer one.
    Skipped,
    /// A newer message of the same key has arrived, and `queue.keep` is `newest`.
    Replaced,
    /// The message was sent with QoS 0, and the connection ended before the broker had confirmed it.
    Unconfirmed,
    /// The destination keeps nothing, and had no subscriber for the message.
    NoSubscriber,
    /// This step has dropped the message.
    Step(StepId),
}

impl DropPolicy {
    const ALL: [Self; 11] = [
        Self::Oldest,
        Self::Newest,
        Self::Expired,
        Self::TooLarge,
        Self::DeadLettersFull,
        Self::Qos0,
        Self::Purged,
        Self::Skipped,
        Self::Replaced,
        Self::Unconfirmed,
        Self::NoSubscriber,
    ];

    /// The name in metrics. The API and the trail use `Display`, which also says which step it was.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Oldest => "drop_oldest",
            Self::Newest => "drop_newest",
            Self::Expired => "expired",
            Self::TooLarge => "too_large_for_store",
            Self::DeadLettersFull => "dead_letters_full",
            Self::Qos0 => "drop_qos0",
            Self::Purged => "purged",
            Self::Skipped => "skipped",
            Self::Replaced => "replaced",
            Self::Unconfirmed => "unconfirmed",
            Self::NoSubscriber => "no_subscriber",
            Self::Step(_) => "step",
        }
    }

    /// The reason in words.
    pub fn why(self) -> Cow<'static, str> {
        Cow::Borrowed(match self {
            Self::Step(step) => return format!("the step {step} did not let it pass").into(),
            Self::Oldest => "the queue was full, and on_full is drop_oldest",
            Self::Newest => "the queue was full, and on_full is drop_newest",
            Self::Skipped => {
                "the destination has skipped it, because it has this message or a newer one"
            }
            Self::NoSubscriber => "the destination keeps nothing, and had no subscriber",
            Self::Expired => "the message had expired",
            Self::TooLarge => "the message was too large for the journal",
            Self::DeadLettersFull => "there was no room for more dead letters",
            Self::Qos0 => "the destination was not connected, and queue.qos0 is drop",
            Self::Purged => "an operator has deleted it",
            Self::Replaced => "a newer message has replaced it, because queue.keep is newest",
            Self::Unconfirmed => {
                "unconfirmed: it was sent with QoS 0 and may be lost, because the connection ended \
                 before the broker had confirmed it"
            }
        })
    }
}

impl fmt::Display for DropPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Step(step) => step.fmt(f),
            other => f.write_str(other.as_str()),
        }
    }
}

const DEAD_LETTER: &str = "dead_letter:";
const MERGED: &str = "merged:";
const DROPPED: &str = "dropped:";

impl fmt::Display for MessageOutcome {
    /// `delivered`, `sent`, `dead_letter:<reason>`, `merged:<id>` or `dropped:<policy>`. The trail
    /// stores this text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Delivered => f.write_str("delivered"),
            Self::Sent => f.write_str("sent"),
            Self::DeadLetter(reason) => write!(f, "{DEAD_LETTER}{reason}"),
            Self::Merged(result) => write!(f, "{MERGED}{result}"),
            Self::Dropped(policy) => write!(f, "{DROPPED}{policy}"),
            Self::Discarded(reason) => write!(f, "{DROPPED}{}", reason.as_str()),
        }
    }
}

/// The text is not the name of an outcome.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("no such outcome: {0:?}")]
pub struct UnknownOutcome(String);

impl FromStr for MessageOutcome {
    type Err = UnknownOutcome;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let outcome = if let Some(reason) = text.strip_prefix(DEAD_LETTER) {
            reason.parse().ok().map(Self::DeadLetter)
        } else if let Some(result) = text.strip_prefix(MERGED) {
            result.parse().ok().map(Self::Merged)
        } else if let Some(limit) = text.strip_prefix(DROPPED) {
            let policy = DropPolicy::ALL.into_iter().find(|l| l.as_str() == limit);
            let policy = policy.or_else(|| StepId::parse(limit).map(DropPolicy::Step));
            let reason = DiscardReason::ALL.into_iter().find(|r| r.as_str() == limit);
            policy.map(Self::Dropped).or(reason.map(Self::Discarded))
        } else {
            match text {
                "delivered" => Some(Self::Delivered),
                "sent" => Some(Self::Sent),
                _ => None,
            }
        };
        outcome.ok_or_else(|| UnknownOutcome(text.to_owned()))
    }
}

/// The first eight bytes of the BLAKE3 digest of a payload. They show whether a payload is the one
/// that was sent.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct PayloadDigest(pub [u8; 8]);

impl PayloadDigest {
    /// The digest of `payload`.
    pub fn of(payload: &[u8]) -> Self {
        let whole = blake3::hash(payload);
        Self(whole.as_bytes().first_chunk().copied().unwrap_or_default())
    }
}

/// The text is not a [`PayloadDigest`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a digest has 16 to 64 hexadecimal digits, as `b3sum` prints them")]
pub struct InvalidPayloadDigest;

impl FromStr for PayloadDigest {
    type Err = InvalidPayloadDigest;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_valid = text.len() <= 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let start = text.get(..16).filter(|_| is_valid);
        let number = start.and_then(|start| u64::from_str_radix(start, 16).ok());
        Ok(Self(number.ok_or(InvalidPayloadDigest)?.to_be_bytes()))
    }
}

impl fmt::Display for PayloadDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        HEXLOWER.encode_write(&self.0, f)
    }
}

impl fmt::Debug for PayloadDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::ReasonCode;

    use super::*;

    #[test]
    fn every_outcome_reads_back() {
        let dropped = DropPolicy::ALL.map(MessageOutcome::Dropped);
        let dead = [
            Reason::Expired,
            Reason::Broker(ReasonCode::NOT_AUTHORIZED),
            Reason::Broker(ReasonCode::new(0xf0)),
        ];
        let others = dead.map(MessageOutcome::DeadLetter);
        for outcome in dropped
            .into_iter()
            .chain(others)
            .chain([MessageOutcome::Dropped(DropPolicy::Step(StepId::new(
                false, 1, "filter",
            )))])
            .chain([MessageOutcome::Merged(MessageId::from_bytes([7; 16]))])
            .chain(DiscardReason::ALL.map(MessageOutcome::Discarded))
            .chain([MessageOutcome::Delivered, MessageOutcome::Sent])
        {
            assert_eq!(outcome.to_string().parse(), Ok(outcome));
        }
        assert!("lost".parse::<MessageOutcome>().is_err());
    }

    #[test]
    fn a_digest_is_what_b3sum_begins_with() {
        assert_eq!(PayloadDigest::of(b"abc").to_string(), "6437b3ac38465133");
        assert_eq!(
            "6437B3AC38465133ffb6".parse(),
            Ok(PayloadDigest::of(b"abc"))
        );
        assert!("6437b3ac3846513".parse::<PayloadDigest>().is_err());
    }
}
