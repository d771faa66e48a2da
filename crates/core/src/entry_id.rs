//! The id with which an operator names one entry of a store.

use std::fmt;
use std::str::FromStr;

use crate::{BindingKey, InvalidName, MessageId, Name, Seq, StoredEntry};

/// The id of one entry of a store: a message at one binding. It stays the same while the message
/// waits in the queue, is deferred, and is a dead letter.
///
/// Each store counts its entries from 1, so the same number exists in the stores of other replicas,
/// in a new data folder, and again after a backup was restored. The tag tells these apart (I41).
/// As text, an id is `route~binding~number~tag`, which needs no escaping in a URL.
///
/// ```
/// use bridge_core::EntryId;
///
/// let id: EntryId = "telemetry~cloud~4711~9c1f03ab".parse()?;
/// assert_eq!(id.binding.to_string(), "telemetry/cloud");
/// assert_eq!(id.to_string(), "telemetry~cloud~4711~9c1f03ab");
/// # Ok::<(), bridge_core::InvalidEntryId>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct EntryId {
    /// The binding.
    pub binding: BindingKey,
    /// The number of the entry.
    pub seq: Seq,
    /// The [tag](MessageId::tag) of its message; 0 if the message cannot be read.
    pub tag: u32,
}

/// The text is not the id of an entry.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidEntryId {
    /// The text does not have four parts.
    #[error("an entry is named `route~binding~number~tag`, as in telemetry~cloud~4711~9c1f03ab")]
    Parts,
    /// The route or the binding is not a valid name.
    #[error("an entry id names its route and its binding")]
    Name(#[from] InvalidName),
    /// The number is missing or not written in the usual way.
    #[error("the number in an entry id is 1 or more, without leading zeros")]
    Number,
    /// The tag is not written in the usual way.
    #[error("an entry id ends with eight hexadecimal digits in lower case")]
    Tag,
}

impl EntryId {
    /// The id of the entry `seq` of `binding`, which holds the message `message`.
    pub fn new(binding: &BindingKey, seq: Seq, message: MessageId) -> Self {
        Self {
            binding: binding.clone(),
            seq,
            tag: message.tag(),
        }
    }

    /// The id of an entry that was read from the store of `binding`.
    pub fn of(binding: &BindingKey, entry: &StoredEntry) -> Self {
        Self {
            binding: binding.clone(),
            seq: entry.seq,
            tag: Self::tag_of(entry),
        }
    }

    /// The tag in the id of `entry`.
    pub fn tag_of(entry: &StoredEntry) -> u32 {
        entry.message.as_ref().map_or(0, |it| it.id.tag())
    }

    /// Whether `entry`, which is at the binding of this id, may be the entry that this id names. That is
    /// not known for an entry that cannot be read, so such an entry needs only the right number.
    pub fn may_name(&self, entry: &StoredEntry) -> bool {
        entry.seq == self.seq && (entry.message.is_err() || Self::tag_of(entry) == self.tag)
    }
}

impl fmt::Display for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let BindingKey { route, binding } = &self.binding;
        write!(f, "{route}~{binding}~{}~{:08x}", self.seq, self.tag)
    }
}

impl FromStr for EntryId {
    type Err = InvalidEntryId;

    /// Only one text is valid for each id, so that ids can be compared as text.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let [route, binding, number, digits] = text.split('~').collect::<Vec<_>>()[..] else {
            return Err(InvalidEntryId::Parts);
        };
        let binding = BindingKey::new(Name::parse(route)?, Name::parse_binding(binding)?);
        let seq = number.parse().ok().map(Seq::new);
        let seq = seq.filter(|seq| seq.get() > 0 && seq.to_string() == number);
        let seq = seq.ok_or(InvalidEntryId::Number)?;
        let tag = u32::from_str_radix(digits, 16).ok();
        let tag = tag.filter(|tag| format!("{tag:08x}") == digits);
        Ok(Self {
            binding,
            seq,
            tag: tag.ok_or(InvalidEntryId::Tag)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_reads_back_what_it_prints_and_nothing_else() {
        let id: EntryId = "a-1~b_2~18446744073709551615~0000abcd".parse().unwrap();
        assert_eq!(id.to_string().parse(), Ok(id));
        for (text, error) in [
            ("", InvalidEntryId::Parts),
            ("a~b", InvalidEntryId::Parts),
            ("a~b~1~9c1f03ab~2", InvalidEntryId::Parts),
            ("a~b~1", InvalidEntryId::Parts),
            ("~b~1~9c1f03ab", InvalidEntryId::Name(InvalidName::Empty)),
            (
                "a/~b~1~9c1f03ab",
                InvalidEntryId::Name(InvalidName::Character('/')),
            ),
            ("a~b~~9c1f03ab", InvalidEntryId::Number),
            ("a~b~0~9c1f03ab", InvalidEntryId::Number),
            ("a~b~01~9c1f03ab", InvalidEntryId::Number),
            ("a~b~+1~9c1f03ab", InvalidEntryId::Number),
            ("a~b~18446744073709551616~9c1f03ab", InvalidEntryId::Number),
            ("a~b~1~9c1f03a", InvalidEntryId::Tag),
            ("a~b~1~9C1F03AB", InvalidEntryId::Tag),
            ("a~b~1~+c1f03ab", InvalidEntryId::Tag),
        ] {
            assert_eq!(text.parse::<EntryId>(), Err(error), "{text}");
        }
    }
}
