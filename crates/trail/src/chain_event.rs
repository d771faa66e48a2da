//! The events in the chain: what operators did, what retention deleted, and the timeline of the bridge. Each is one JSON object.

use std::collections::{BTreeMap, BTreeSet};

use bridge_core::{EntryId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::timeline::{Incident, MessageCounts, RecordedTime};

/// The content of an event block.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ChainEvent {
    Action(OperatorAction),
    Retention(RetentionRecord),
    /// Gives the first checkpoint of a run a block to name.
    Start {},
    /// All records of one condition have the same `id` within their chain.
    Incident {
        id: u64,
        incident: Incident<RecordedTime>,
    },
    /// The counts of the minute in which `at` lies. `previous` is the position of the previous minute in the segment,
    /// or 0. The block itself names the previous event that is no minute, so other readers skip the minutes.
    Minute {
        at: RecordedTime,
        counts: MessageCounts,
        previous: u64,
    },
}

/// Something that an operator did. The trail has it in parts: the first is written before the action
/// begins, and the last has `ended`. Each part can be read alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OperatorAction {
    /// The id that all parts share. Ids sort by time.
    pub id: String,
    /// The number of this part, from 0.
    pub part: u32,
    /// When the action began.
    #[serde(with = "millis")]
    pub at: Timestamp,
    /// Who did it.
    pub actor: Actor,
    /// A verb, such as `delete`.
    pub action: String,
    /// What the action is about, such as a binding or a filter.
    pub what: String,
    /// The entries that it concerned.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<ActionEntries>,
    /// `None` if the action still runs, or if the process died before its end was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<ActionEnd>,
}

/// Who did something.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Actor {
    /// The name of a token or of a user of the operating system, or what caused a reload.
    pub name: String,
    /// How the name is known, such as the fingerprint of the token.
    pub via: String,
    /// The role of the token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The address that the request came from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<String>,
    /// Whether a command worked on the data folder. Then the bridge has not checked the name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub offline: bool,
}

/// How an action ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionEnd {
    /// When it ended.
    #[serde(with = "millis")]
    pub at: Timestamp,
    /// The result in words.
    pub outcome: String,
}

/// Entries of one binding with the same outcome.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionEntries {
    /// When the outcome was known.
    #[serde(with = "millis")]
    pub at: Timestamp,
    /// The outcome as the admin API names it, or `requested` before the action begins.
    pub outcome: String,
    /// The beginning of their ids, such as `telemetry~cloud`.
    pub binding: String,
    /// The numbers of the entries.
    pub numbers: Vec<u64>,
    /// The tag of each of them. Version 0.2.0 has recorded none.
    #[serde(default)]
    pub tags: Vec<u32>,
}

/// Says that retention deletes a segment. It is written before the segment is deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionRecord {
    /// The name of the chain.
    pub chain: String,
    /// The number of the segment.
    pub segment: u64,
    /// The hash of its last block.
    pub hash: String,
    /// The number of its records.
    pub records: u64,
    /// When its last block was written.
    #[serde(with = "millis")]
    pub until: Timestamp,
    /// Whether the bridge has a key that has not signed the segment. Then somebody may have planted
    /// it, and the record explains nothing to a check with a key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unsigned: bool,
    /// The `keep` that was in use.
    pub keep_seconds: u64,
    /// The `max_bytes` that was in use.
    pub max_bytes: u64,
}

impl ChainEvent {
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        // Serializing texts and numbers cannot fail.
        serde_json::to_vec(self).unwrap_or_default()
    }

    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes).ok()
    }
}

impl OperatorAction {
    /// Joins the parts of each action, and returns the actions, the newest first. A part that is
    /// there twice counts once.
    pub(crate) fn join(parts: impl IntoIterator<Item = Self>) -> Vec<Self> {
        let (mut seen, mut actions) = (BTreeSet::new(), BTreeMap::<_, Self>::new());
        for part in parts {
            // A file of an offline command must not add to an action that the bridge has recorded.
            let key = (part.id.clone(), part.actor.offline);
            if !seen.insert((key.clone(), part.part)) {
                continue;
            }
            if let Some(action) = actions.get_mut(&key) {
                action.entries.extend(part.entries);
                action.ended = action.ended.take().or(part.ended);
            } else {
                actions.insert(key, part);
            }
        }
        actions.into_values().rev().collect()
    }

    /// The groups that contain the entry with this id.
    pub fn groups_of<'a>(&'a self, entry: &'a EntryId) -> impl Iterator<Item = &'a ActionEntries> {
        let binding = ActionEntries::binding_of(entry);
        self.entries.iter().filter(move |group| {
            let is_named = |(number, tag): (u64, Option<u32>)| {
                number == entry.seq.get() && tag.is_none_or(|tag| tag == entry.tag)
            };
            group.binding == binding && group.entries().any(is_named)
        })
    }
}

impl ActionEntries {
    /// The field `binding` of a group with this entry.
    pub fn binding_of(entry: &EntryId) -> String {
        format!("{}~{}", entry.binding.route, entry.binding.binding)
    }

    /// The ids of the entries, as they were written when the action was recorded.
    pub fn ids(&self) -> impl Iterator<Item = String> {
        self.entries().map(|(number, tag)| match tag {
            Some(tag) => format!("{}~{number}~{tag:08x}", self.binding),
            None => format!("{}~{number}", self.binding),
        })
    }

    fn entries(&self) -> impl Iterator<Item = (u64, Option<u32>)> {
        let numbers = self.numbers.iter().enumerate();
        numbers.map(|(at, number)| (*number, self.tags.get(at).copied()))
    }
}

/// A time as milliseconds since 1970.
mod millis {
    use bridge_core::Timestamp;
    use serde::{Deserialize as _, Deserializer, Serializer};

    #[expect(
        clippy::trivially_copy_pass_by_ref,
        reason = "serde needs this signature"
    )]
    pub(super) fn serialize<S: Serializer>(at: &Timestamp, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_u64(at.as_millis())
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Timestamp, D::Error> {
        u64::deserialize(from).map(Timestamp::from_millis)
    }
}
