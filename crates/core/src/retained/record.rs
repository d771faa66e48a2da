//! What the bridge records about the retained message of one topic at one session. For the design
//! see `docs/dev/design-mqtt.md#retained-messages`.

use std::num::NonZeroU64;

use crate::{BindingKey, QueueId, Timestamp, Topic};

/// The sequence numbers of one millisecond.
const NUMBERS_PER_MILLISECOND: u64 = 1024;

/// The flags of a stored [`TwoWayState`].
const CONTESTED: u8 = 1;
const HIDDEN: u8 = 2;
/// `is_written` differs from [`TwoWayState::seems_written`]. So a record of version 0.3.0 gets that guess.
const WRITTEN_OTHERWISE: u8 = 4;
/// `history` is stored in the place of `receivers`, which only the message of a client has.
const HAS_HISTORY: u8 = 8;
const PREDATES_BRIDGE: u8 = 16;

/// Names a topic at a session. Both parts are digests, so all keys have the same size.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct RetainedKey {
    /// The digest of the id of the session.
    pub session: u32,
    /// The digest of the topic at the broker of this session.
    pub topic: u64,
}

/// The digest of the payload of a retained message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetainedDigest(NonZeroU64);

/// Orders the changes of all records. It rises with each change, and it is never behind the wall
/// clock, so the changes of different replicas have an order too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct RecordSequence(pub u64);

/// The record of one retained topic at one session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RetainedRecord {
    /// The number of its latest change.
    pub sequence: RecordSequence,
    /// When the bridge received the newest retained message that this broker has accepted. It is
    /// zero if that is not known.
    pub received: Timestamp,
    /// What a two-way route knows about the topic. A [`OneWayState`] is stored in the same place.
    pub two_way: TwoWayState,
}

/// Which retained message a broker has on a topic of a two-way route, and who has published it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct TwoWayState {
    /// The latest payload that the broker has sent or accepted.
    pub payload: Option<RetainedDigest>,
    /// Who has published `payload`.
    pub origin: RetainedOrigin,
    /// A digest of the receivers that have `payload`. Zero stands for all receivers.
    pub receivers: u32,
    /// The latest payload that the bridge has offered here, until the broker accepts it.
    pub pending: Option<RetainedDigest>,
    /// What has become of `pending`.
    pub offer: OfferState,
    /// Counts the offers and the messages of clients, so that an answer or a settlement can be matched with
    /// the latest one. It wraps.
    pub number: u8,
    /// With `ordered_by`: a client at this broker has written the topic too.
    pub is_contested: bool,
    /// A client at this broker has published a message while the bridge listened.
    pub is_written: bool,
    /// The broker has accepted a repair, and has not shown the topic since. Its access rules may hide it.
    pub is_hidden: bool,
    /// The bridge has found a message here, and no message of the topic has crossed since.
    pub predates_bridge: bool,
    /// A Bloom filter of the latest payload of a client, and of those that the bridge has offered since. It is zero
    /// until the first of these offers.
    pub history: u32,
}

/// Which retained message of a one-way topic the bindings have got from their source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct OneWayState {
    /// The latest payload, unless the bindings may have another one.
    pub payload: Option<RetainedDigest>,
    /// A digest of these bindings.
    pub receivers: u32,
    /// Counts the messages, so that a settlement can be matched with the latest one. It wraps.
    pub number: u8,
    /// Whether all bindings have stored or delivered the message.
    pub is_settled: bool,
}

/// Who has published a retained message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum RetainedOrigin {
    /// A client of the broker. The bindings do not have the message yet.
    #[default]
    Client,
    /// A client of the broker. The bindings have stored or delivered the message.
    Forwarded,
    /// The bridge.
    Bridge,
    /// The state is a [`OneWayState`] that has not settled.
    OneWayOpen,
    /// The state is a [`OneWayState`] that has settled.
    OneWaySettled,
}

/// What has become of the latest retained message that the bridge has offered to a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum OfferState {
    /// The broker has answered it, or has sent a retained message since.
    #[default]
    Closed,
    /// It has no answer yet.
    Open,
    /// It has no answer yet. An earlier offer with another payload has none either, or is `Accepted`.
    SeveralOpen,
    /// The broker has accepted it, but may still send a replay of the payload before.
    Accepted,
    /// The broker has accepted it, but may still send a replay of any of several payloads before.
    SeveralAccepted,
}

// === impl OfferState ===

impl OfferState {
    /// Whether the broker has accepted the offer, and may still send an older replay.
    pub const fn is_accepted(self) -> bool {
        matches!(self, Self::Accepted | Self::SeveralAccepted)
    }
}

// === impl RetainedKey ===

impl RetainedKey {
    /// The key of `topic` at the session with this id.
    pub fn new(session_id: &str, topic: &Topic) -> Self {
        Self::in_session(Self::session_digest(session_id), topic)
    }

    /// The key of `topic` at the session with this [digest](Self::session_digest).
    pub fn in_session(session: u32, topic: &Topic) -> Self {
        let topic = digest_of(topic.as_str().as_bytes());
        Self { session, topic }
    }

    /// The key of `topic` at the destination of a queue.
    pub fn of_queue(queue: &BindingKey, topic: &Topic) -> Self {
        match QueueId::session_of(queue) {
            Some(session) => Self::new(session, topic),
            None => Self::new(&queue.to_string(), topic),
        }
    }

    /// The value of [`Self::session`] for the session with this id. It is never zero.
    pub fn session_digest(session_id: &str) -> u32 {
        short_digest_of(session_id.as_bytes())
    }
}

/// A digest that is the same in every process and every version.
pub fn digest_of(bytes: &[u8]) -> u64 {
    let digest = blake3::hash(bytes);
    u64::from_le_bytes(digest.as_bytes().first_chunk().copied().unwrap_or_default())
}

/// Like [`digest_of`], for the few names of a configuration. It is never zero.
pub fn short_digest_of(bytes: &[u8]) -> u32 {
    u32::try_from(digest_of(bytes) >> 32).unwrap_or(1).max(1)
}

// === impl RetainedDigest ===

impl RetainedDigest {
    /// The digest of `payload`.
    pub fn of(payload: &[u8]) -> Self {
        Self::from_number(digest_of(payload)).unwrap_or(Self(NonZeroU64::MIN))
    }

    /// The number to store.
    pub const fn number(self) -> u64 {
        self.0.get()
    }

    /// The digest that was stored as `number`; `None` for zero.
    pub fn from_number(number: u64) -> Option<Self> {
        NonZeroU64::new(number).map(Self)
    }
}

// === impl RecordSequence ===

impl RecordSequence {
    /// The first number of the time `at`.
    pub const fn at(at: Timestamp) -> Self {
        Self(at.as_millis().saturating_mul(NUMBERS_PER_MILLISECOND))
    }

    /// The change with this number was made at this time, or earlier.
    pub const fn time(self) -> Timestamp {
        Timestamp::from_millis(self.0 / NUMBERS_PER_MILLISECOND)
    }

    pub(super) fn next(self, now: Timestamp) -> Self {
        Self(self.0.saturating_add(1)).max(Self::at(now))
    }
}

// === impl RetainedRecord ===

impl RetainedRecord {
    /// Combines two records of one topic: the later time, and the later state. A time after `now` is from
    /// a wrong clock, and does not count against another one.
    #[must_use]
    pub fn merged(self, other: Self, now: Timestamp) -> Self {
        let is_outdated = self.received < other.received || self.received > now;
        let later = std::cmp::max_by_key(other, self, |record| record.sequence);
        Self {
            received: if is_outdated { other } else { self }.received,
            ..later
        }
    }
}

// === impl TwoWayState ===

impl TwoWayState {
    /// Whether a two-way route needs this state.
    pub fn is_two_way(self) -> bool {
        self != Self::default() && self.to_one_way().is_none()
    }

    pub(super) const fn to_one_way(self) -> Option<OneWayState> {
        let is_settled = match self.origin {
            RetainedOrigin::OneWayOpen => false,
            RetainedOrigin::OneWaySettled => true,
            RetainedOrigin::Client | RetainedOrigin::Forwarded | RetainedOrigin::Bridge => {
                return None;
            }
        };
        Some(OneWayState {
            payload: self.payload,
            receivers: self.receivers,
            number: self.number,
            is_settled,
        })
    }

    pub(super) fn of_one_way(state: OneWayState) -> Self {
        let origin = if state.is_settled {
            RetainedOrigin::OneWaySettled
        } else {
            RetainedOrigin::OneWayOpen
        };
        Self {
            payload: state.payload,
            origin,
            receivers: state.receivers,
            number: state.number,
            ..Self::default()
        }
    }

    /// The stored form: `payload` and `pending` with 8 bytes each, `receivers` with 4, and then one byte
    /// for each of `origin`, `offer`, `number` and the flags. Numbers are little-endian.
    pub fn to_bytes(self) -> [u8; 24] {
        let number = |digest: Option<RetainedDigest>| digest.map_or(0, RetainedDigest::number);
        let flags = (u8::from(self.is_contested) * CONTESTED)
            | (u8::from(self.is_hidden) * HIDDEN)
            | (u8::from(self.predates_bridge) * PREDATES_BRIDGE)
            | (u8::from(self.history != 0) * HAS_HISTORY)
            | (u8::from(self.is_written != self.seems_written()) * WRITTEN_OTHERWISE);
        let small = [self.origin as u8, self.offer as u8, self.number, flags];
        let mut bytes = [0; 24];
        bytes[..8].copy_from_slice(&number(self.payload).to_le_bytes());
        bytes[8..16].copy_from_slice(&number(self.pending).to_le_bytes());
        let word = if self.history == 0 {
            self.receivers
        } else {
            self.history
        };
        bytes[16..20].copy_from_slice(&word.to_le_bytes());
        bytes[20..].copy_from_slice(&small);
        bytes
    }

    /// The state that was stored as `bytes`; `None` if they are no such state.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (payload, bytes) = bytes.split_first_chunk()?;
        let (pending, bytes) = bytes.split_first_chunk()?;
        let (word, bytes) = bytes.split_first_chunk()?;
        let [origin, offer, number, flags] = bytes.try_into().ok()?;
        let origins = [
            RetainedOrigin::Client,
            RetainedOrigin::Forwarded,
            RetainedOrigin::Bridge,
            RetainedOrigin::OneWayOpen,
            RetainedOrigin::OneWaySettled,
        ];
        let offers = [
            OfferState::Closed,
            OfferState::Open,
            OfferState::SeveralOpen,
            OfferState::Accepted,
            OfferState::SeveralAccepted,
        ];
        let (receivers, history) = match flags & HAS_HISTORY {
            0 => (u32::from_le_bytes(*word), 0),
            _ => (0, u32::from_le_bytes(*word)),
        };
        let mut state = Self {
            payload: RetainedDigest::from_number(u64::from_le_bytes(*payload)),
            origin: *origins.get(usize::from(origin))?,
            receivers,
            pending: RetainedDigest::from_number(u64::from_le_bytes(*pending)),
            offer: *offers.get(usize::from(offer))?,
            number,
            is_contested: flags & CONTESTED != 0,
            is_written: false,
            is_hidden: flags & HIDDEN != 0,
            predates_bridge: flags & PREDATES_BRIDGE != 0,
            history,
        };
        state.is_written = state.seems_written() != (flags & WRITTEN_OTHERWISE != 0);
        Some(state)
    }

    /// Whether the other fields suggest that a client has written the topic.
    const fn seems_written(self) -> bool {
        let is_from_client = matches!(
            self.origin,
            RetainedOrigin::Client | RetainedOrigin::Forwarded
        );
        self.is_contested || (is_from_client && self.payload.is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_is_read_as_it_was_stored() {
        let state = TwoWayState {
            payload: Some(RetainedDigest::of(b"on")),
            origin: RetainedOrigin::Bridge,
            receivers: 7,
            pending: Some(RetainedDigest::of(b"")),
            offer: OfferState::SeveralOpen,
            number: 200,
            is_contested: true,
            is_written: false,
            is_hidden: true,
            predates_bridge: true,
            history: 0,
        };
        let copied = TwoWayState {
            receivers: 0,
            history: 9,
            ..state
        };
        for state in [state, copied, TwoWayState::default()] {
            assert_eq!(TwoWayState::from_bytes(&state.to_bytes()), Some(state));
        }
        assert_eq!(TwoWayState::from_bytes(&[9; 24]), None);
    }

    #[test]
    fn the_queues_of_one_session_have_the_same_key() {
        let topic = Topic::parse("a").unwrap();
        let queue = QueueId {
            binding: "route/out".parse().unwrap(),
            session: crate::Name::parse("cloud").unwrap(),
            bridge: crate::Name::parse("bridge").unwrap(),
        };
        let key = RetainedKey::of_queue(&queue.key(), &topic);
        assert_eq!(key, RetainedKey::new("cloud", &topic));
        // The digests are stored, so they must never change. This is BLAKE3 of "a".
        assert_eq!(key.topic.to_le_bytes()[..4], [0x17, 0x76, 0x2f, 0xdd]);
    }

    #[test]
    fn a_record_of_version_0_3_names_the_broker_of_a_client_as_a_writer() {
        for (origin, flags, is_written) in [(0, 0, true), (1, 0, true), (2, 0, false), (2, 1, true)]
        {
            let mut bytes = [0; 24];
            (bytes[0], bytes[20], bytes[23]) = (7, origin, flags);
            let state = TwoWayState::from_bytes(&bytes).unwrap();
            assert_eq!((state.is_written, state.to_bytes()), (is_written, bytes));
        }
    }
}
