//! The ids of dead letters, and what is known about each.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use bridge_core::{
    BindingKey, DeadLetterInfo, InvalidName, MessageId, Name, QoS, RedriveOrigin, Seq, StoreError,
    StoredEntry, StoredMessage, Timestamp, Topic,
};

use bridge_runtime::BindingSpec;

/// The id of one entry of the store: a message at one binding. It stays the same while the message
/// waits in the queue, is deferred, and is a dead letter.
///
/// The same message may be at several bindings, so the id of the message does not identify an
/// entry. Numbers are never reused, so an id never refers to another entry later. As text, an id is
/// `route~binding~number`, which needs no escaping in a URL.
///
/// ```
/// use bridge_control::EntryId;
///
/// let id: EntryId = "telemetry~cloud~4711".parse()?;
/// assert_eq!(id.binding.to_string(), "telemetry/cloud");
/// assert_eq!(id.to_string(), "telemetry~cloud~4711");
/// # Ok::<(), bridge_control::InvalidEntryId>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct EntryId {
    /// The binding.
    pub binding: BindingKey,
    /// The number of the entry.
    pub seq: Seq,
}

/// The text is not the id of an entry.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidEntryId {
    /// The text does not have three parts.
    #[error("an entry is named `route~binding~number`, as in telemetry~cloud~4711")]
    Parts,
    /// The route or the binding is not a valid name.
    #[error("the id of an entry names its route and its binding")]
    Name(#[from] InvalidName),
    /// The number is missing or not written in the usual way.
    #[error("the id of an entry ends with a number of 1 or more without leading zeros")]
    Number,
}

impl fmt::Display for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let BindingKey { route, binding } = &self.binding;
        write!(f, "{route}~{binding}~{}", self.seq)
    }
}

impl FromStr for EntryId {
    type Err = InvalidEntryId;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.split('~');
        let (Some(route), Some(binding), Some(number), None) =
            (parts.next(), parts.next(), parts.next(), parts.next())
        else {
            return Err(InvalidEntryId::Parts);
        };
        Ok(Self {
            binding: BindingKey::new(Name::parse(route)?, Name::parse_binding(binding)?),
            seq: Seq::new(number_of(number).ok_or(InvalidEntryId::Number)?),
        })
    }
}

/// Parses a number. Only one text is valid for each number, so that ids can be compared as text.
pub(crate) fn number_of(text: &str) -> Option<u64> {
    let plain = text.bytes().all(|byte| byte.is_ascii_digit()) && !text.starts_with('0');
    plain.then(|| text.parse().ok())?
}

/// A complete dead letter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetter {
    /// Its id.
    pub id: EntryId,
    /// The message, as the bridge received it.
    pub stored: Arc<StoredMessage>,
    /// Why it was given up.
    pub info: DeadLetterInfo,
    /// The replica that has given it up, if replicas share the store.
    pub replica: Option<String>,
}

/// A dead letter without its payload and properties.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetterSummary {
    /// Its id.
    pub id: EntryId,
    /// The id of its message.
    pub message_id: MessageId,
    /// The earlier dead letter, if the message was redriven or imported.
    pub cause: Option<RedriveOrigin>,
    /// The received message, if the dead letter is a result of steps.
    pub original: Option<MessageId>,
    /// Why it was given up.
    pub info: DeadLetterInfo,
    /// The replica that has given it up, if replicas share the store.
    pub replica: Option<String>,
    /// The session that received the message.
    pub session: Name,
    /// When the message was received.
    pub received: Timestamp,
    /// The topic of the message at the source.
    pub topic: Topic,
    /// The topic of the message at the destination, if the configuration has the binding.
    pub sent_to: Option<Topic>,
    /// The QoS of the message.
    pub qos: QoS,
    /// The retain flag of the message.
    pub retain: bool,
    /// The length of the payload in bytes.
    pub payload_bytes: u64,
    /// Whether the configuration has the binding. Otherwise the dead letter cannot be redriven.
    pub configured: bool,
}

impl DeadLetter {
    /// Returns an error if the entry cannot be read.
    pub(crate) fn of(binding: &BindingKey, entry: StoredEntry) -> Result<Self, StoreError> {
        let stored = entry.message?;
        let id = EntryId {
            binding: binding.clone(),
            seq: entry.seq,
        };
        match entry.dead_letter {
            Some(info) => Ok(Self {
                id,
                stored,
                info,
                replica: entry.replica,
            }),
            // The store has lost the reason, so the entry counts as damaged.
            None => Err(StoreError::Damaged {
                seq: entry.seq,
                place: "the store".to_owned(),
            }),
        }
    }

    /// The id of the received message, if this is a result of steps. A redrive would then send the
    /// same result again.
    pub(crate) fn step_original(&self) -> Option<MessageId> {
        self.stored
            .original_id()
            .filter(|_| self.stored.stage.is_ready())
    }

    /// The part that a list shows. `binding` is the binding in the running configuration, if it is
    /// there.
    pub fn summary(&self, binding: Option<&BindingSpec>) -> DeadLetterSummary {
        let stored = &self.stored;
        let route = &self.id.binding.route;
        let message = &stored.message;
        DeadLetterSummary {
            id: self.id.clone(),
            message_id: stored.id,
            cause: stored.cause,
            original: self.step_original(),
            info: self.info.clone(),
            replica: self.replica.clone(),
            session: stored.session.clone(),
            received: stored.received,
            topic: message.topic.clone(),
            sent_to: binding.and_then(|spec| spec.destination_topic(stored, route)),
            qos: message.qos,
            retain: message.retain,
            payload_bytes: message.payload.len() as u64,
            configured: binding.is_some(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_reads_back_what_it_prints_and_nothing_else() {
        let id: EntryId = "a-1~b_2~18446744073709551615".parse().unwrap();
        assert_eq!(id.to_string().parse(), Ok(id));
        for (text, error) in [
            ("", InvalidEntryId::Parts),
            ("a~b", InvalidEntryId::Parts),
            ("a~b~1~2", InvalidEntryId::Parts),
            ("~b~1", InvalidEntryId::Name(InvalidName::Empty)),
            ("a/~b~1", InvalidEntryId::Name(InvalidName::Character('/'))),
            ("a~b~", InvalidEntryId::Number),
            ("a~b~0", InvalidEntryId::Number),
            ("a~b~01", InvalidEntryId::Number),
            ("a~b~+1", InvalidEntryId::Number),
            ("a~b~18446744073709551616", InvalidEntryId::Number),
        ] {
            assert_eq!(text.parse::<EntryId>(), Err(error), "{text}");
        }
    }
}
