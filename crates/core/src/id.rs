//! Names that the operator chooses, and ids that the bridge assigns.

use std::borrow::Borrow;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use uuid::Uuid;

use crate::Timestamp;

/// The name of a session, a route or a binding: a key of the configuration.
///
/// 1 to 64 characters of `A–Z a–z 0–9 _ -`, beginning with a letter or a digit, so that a name
/// needs no quoting in a metric label, a URL path or a log line. Cheap to clone.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Name(Arc<str>);

/// Why a text is not a [`Name`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidName {
    /// The text is empty.
    #[error("a name must not be empty")]
    Empty,
    /// More than 64 characters.
    #[error("a name has at most 64 characters, this one has {0}")]
    TooLong(usize),
    /// A character outside the allowed set.
    #[error(
        "a name may only contain letters, digits, `-` and `_`, and must begin with a letter or \
         digit; found {0:?}"
    )]
    Character(char),
}

impl Name {
    /// Parses and checks a name.
    ///
    /// # Errors
    ///
    /// Fails if `text` is empty, is longer than 64 bytes, does not begin with an ASCII letter or
    /// digit, or contains anything but these, `-` and `_`.
    pub fn parse(text: &str) -> Result<Self, InvalidName> {
        let first = text.chars().next().ok_or(InvalidName::Empty)?;
        if !first.is_ascii_alphanumeric() {
            return Err(InvalidName::Character(first));
        }
        if let Some(bad) = text
            .chars()
            .find(|c| !(c.is_ascii_alphanumeric() || *c == '-' || *c == '_'))
        {
            return Err(InvalidName::Character(bad));
        }
        if text.len() > 64 {
            return Err(InvalidName::TooLong(text.len()));
        }
        Ok(Self(text.into()))
    }

    /// Parses the second part of a [`BindingKey`]: a name, or `binding@session@bridge` of a [`QueueId`].
    ///
    /// # Errors
    ///
    /// Fails if a part is not a name.
    pub fn parse_binding(text: &str) -> Result<Self, InvalidName> {
        if text.matches('@').count() != 2 {
            return Self::parse(text);
        }
        text.split('@')
            .try_for_each(|part| Self::parse(part).map(drop))?;
        Ok(Self(text.into()))
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Name {
    type Err = InvalidName;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::parse(text)
    }
}

impl Borrow<str> for Name {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", &*self.0)
    }
}

/// One destination of one route: the unit of queueing, ordering, dead-lettering and redrive.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct BindingKey {
    /// The route's name.
    pub route: Name,
    /// The binding's name within the route.
    pub binding: Name,
}

impl BindingKey {
    /// The key of `binding` in `route`.
    pub fn new(route: Name, binding: Name) -> Self {
        Self { route, binding }
    }
}

impl fmt::Display for BindingKey {
    /// `route/binding`: neither name can contain a slash.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.route, self.binding)
    }
}

impl FromStr for BindingKey {
    type Err = InvalidName;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (route, binding) = text.split_once('/').ok_or(InvalidName::Empty)?;
        Ok(Self::new(
            Name::parse(route)?,
            Name::parse_binding(binding)?,
        ))
    }
}

/// The recipient for which messages are stored. A queue is sent only by a binding that has all three
/// ids (I33).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueueId {
    /// The id of the binding.
    pub binding: BindingKey,
    /// The id of the session that the binding publishes to.
    pub session: Name,
    /// The id of the bridge.
    pub bridge: Name,
}

impl QueueId {
    /// The most bytes that [`Self::key`] may have as text.
    pub const MAX_LENGTH: usize = 255;

    /// The key of the queue in a store: `route/binding@session@bridge`.
    pub fn key(&self) -> BindingKey {
        let name = format!("{}@{}@{}", self.binding.binding, self.session, self.bridge);
        BindingKey::new(self.binding.route.clone(), Name(name.into()))
    }

    /// The ids in a key; `None` if it is only `route/binding`.
    pub fn of(key: &BindingKey) -> Option<Self> {
        let mut parts = key
            .binding
            .as_str()
            .split('@')
            .map(|part| Name(part.into()));
        Some(Self {
            binding: BindingKey::new(key.route.clone(), parts.next()?),
            session: parts.next()?,
            bridge: parts.next()?,
        })
    }

    /// The id of the session in a key; `None` if it is only `route/binding`.
    pub fn session_of(key: &BindingKey) -> Option<&str> {
        key.binding.as_str().split('@').nth(1)
    }

    /// The id of the binding in a key of either form.
    pub fn binding_of(key: &BindingKey) -> BindingKey {
        Self::of(key).map_or_else(|| key.clone(), |id| id.binding)
    }
}

/// A text that is not a [`MessageId`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a message id has 32 hexadecimal digits, as in 019ad4a2-5614-7707-8707-070707070707")]
pub struct InvalidMessageId;

/// The id of a message, which never changes: a UUID v7, so ids sort by the time that the clock has shown at their
/// arrival.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct MessageId(Uuid);

impl MessageId {
    /// The highest value of [`Self::clock_period`].
    pub const MAX_CLOCK_PERIOD: u32 = 0xff_ffff;

    /// A new id for a message that arrived at `now`; `random` fills the bits after the timestamp.
    pub fn new(now: Timestamp, random: [u8; 10]) -> Self {
        Self(uuid::Builder::from_unix_timestamp_millis(now.as_millis(), &random).into_uuid())
    }

    /// The id that was stored as these sixteen bytes.
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(Uuid::from_bytes(bytes))
    }

    /// The sixteen bytes, big endian.
    pub const fn to_bytes(self) -> [u8; 16] {
        self.0.into_bytes()
    }

    /// 32 bits that tell this id from most others, and are never 0.
    pub const fn tag(self) -> u32 {
        let [.., a, b, c, d, n0, n1, n2, n3] = self.to_bytes();
        // The ids of one source differ only in their time and in their last four bytes.
        let tag = u32::from_be_bytes([a, b, c, d]) ^ u32::from_be_bytes([n0, n1, n2, n3]);
        if tag == 0 { 1 } else { tag }
    }

    /// Names the period of the [`ClockHistory`](crate::ClockHistory) in which the message has arrived. These
    /// are three of the random bytes, so an id without a period has some number that no history knows.
    pub const fn clock_period(self) -> u32 {
        let [.., a, b, c, _, _, _, _] = self.to_bytes();
        u32::from_be_bytes([0, a, b, c])
    }

    /// The same id with another [`Self::clock_period`].
    #[must_use]
    pub const fn with_clock_period(self, period: u32) -> Self {
        let mut bytes = self.to_bytes();
        [_, bytes[9], bytes[10], bytes[11]] = period.to_be_bytes();
        Self::from_bytes(bytes)
    }

    /// When the id was assigned.
    pub fn created_at(self) -> Timestamp {
        // The first six bytes are the milliseconds.
        Timestamp::from_millis(self.0.as_u64_pair().0 >> 16)
    }
}

impl FromStr for MessageId {
    type Err = InvalidMessageId;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Uuid::parse_str(text)
            .map(Self)
            .map_err(|_| InvalidMessageId)
    }
}

impl fmt::Display for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Assigns ids to the messages of one source. The ids differ only in the timestamp and in the last
/// four bytes, so many ids together compress well.
#[derive(Debug)]
pub struct MessageIds {
    origin: [u8; 6],
    count: AtomicU32,
}

#[expect(
    clippy::many_single_char_names,
    reason = "the bytes of an id, in their order"
)]
impl MessageIds {
    /// Starts at a `random` value, so that no two sources assign the same id.
    pub const fn new(random: [u8; 10]) -> Self {
        let [a, b, c, d, e, f, n0, n1, n2, n3] = random;
        Self {
            origin: [a, b, c, d, e, f],
            count: AtomicU32::new(u32::from_be_bytes([n0, n1, n2, n3])),
        }
    }

    /// The id of the next message, which arrived at `now`.
    pub fn next(&self, now: Timestamp) -> MessageId {
        let [a, b, c, d, e, f] = self.origin;
        let count = self.count.fetch_add(1, Ordering::Relaxed);
        let [n0, n1, n2, n3] = count.to_be_bytes();
        MessageId::new(now, [a, b, c, d, e, f, n0, n1, n2, n3])
    }
}

/// The sequence number that a store gives to a record: 1 for the first, then counting up in the
/// order in which the store admitted them.
///
/// Together with a [`BindingKey`] it identifies one entry for as long as the entry exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Seq(u64);

impl Seq {
    /// The sequence number `number`.
    pub const fn new(number: u64) -> Self {
        Self(number)
    }

    /// The plain number.
    pub const fn get(self) -> u64 {
        self.0
    }
}

impl fmt::Display for Seq {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_key_of_a_queue_has_exactly_three_ids() {
        let key: BindingKey = "all/out@cloud@plant-7".parse().unwrap();
        let id = QueueId::of(&key).unwrap();
        assert_eq!((id.session.as_str(), id.key()), ("cloud", key));
        assert_eq!(QueueId::of(&id.binding), None);
        for wrong in ["a/b@c", "a/b@@d", "a/b@c@d@e", "a@b@c/d"] {
            assert!(wrong.parse::<BindingKey>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_ids_of_a_source_are_numbered() {
        let ids = MessageIds::new([0xff; 10]);
        let now = Timestamp::from_millis(1_000);
        let [first, second] = [(); 2].map(|()| ids.next(now).to_bytes());
        assert_eq!(first[..12], second[..12]);
        assert_eq!((&first[12..], &second[12..]), (&[0xff; 4][..], &[0; 4][..]));
    }

    #[test]
    fn a_name_is_checked_at_the_edge() {
        assert_eq!(Name::parse("plant-7").unwrap().as_str(), "plant-7");
        assert_eq!(Name::parse(""), Err(InvalidName::Empty));
        assert_eq!(Name::parse("-a"), Err(InvalidName::Character('-')));
        assert_eq!(Name::parse("a b"), Err(InvalidName::Character(' ')));
        assert_eq!(Name::parse("ä"), Err(InvalidName::Character('ä')));
        assert_eq!(Name::parse(&"a".repeat(65)), Err(InvalidName::TooLong(65)));
    }

    #[test]
    fn ids_sort_by_arrival_and_survive_bytes_and_text() {
        let early = MessageId::new(Timestamp::from_millis(1_000), [0xff; 10]);
        let late = MessageId::new(Timestamp::from_millis(1_001), [0; 10]);
        assert!(early < late);
        assert_eq!(MessageId::from_bytes(early.to_bytes()), early);
        assert_eq!(early.to_string().parse::<MessageId>().unwrap(), early);
    }

    #[test]
    fn a_binding_key_reads_back_what_it_prints() {
        let key = BindingKey::new(Name::parse("a").unwrap(), Name::parse("b").unwrap());
        assert_eq!(key.to_string().parse::<BindingKey>().unwrap(), key);
        assert!("nothing".parse::<BindingKey>().is_err());
    }
}
