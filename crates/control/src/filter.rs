//! The filter that all lists, redrives and deletes of dead letters use.

use bridge_core::{
    BindingKey, DeadLetterInfo, DeadLetterSelector, MessageId, Name, Reason, StoredMessage,
    Timestamp, TopicSearch,
};

use crate::{EntryId, MessageFilter};

/// For how many entries one call returns results. A job takes any number.
pub const MAX_PER_CALL: usize = 10_000;

/// Selects dead letters. The empty filter selects all.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DeadLetterFilter {
    /// Only dead letters of this route.
    pub route: Option<Name>,
    /// Only dead letters of bindings with this name.
    pub binding: Option<Name>,
    /// Only dead letters whose reason has this name. A `packet_too_large` of the broker and one of
    /// the bridge count as the same reason.
    pub reason: Option<Reason>,
    /// Only dead letters of these topics, as they were at the source.
    pub topics: TopicSearch,
    /// Only messages that were given up at this time or later.
    pub since: Option<Timestamp>,
    /// Only messages that were given up before this time.
    pub until: Option<Timestamp>,
    /// Only the dead letters of the message with this id.
    pub message_id: Option<MessageId>,
    /// Only dead letters that this search finds.
    pub search: Option<Box<DeadLetterSearch>>,
}

/// Which dead letters a call selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selection {
    /// These entries, at most [`MAX_PER_CALL`].
    Ids(Vec<EntryId>),
    /// The oldest `limit` entries that match the filter, at most [`MAX_PER_CALL`].
    Matching {
        /// The filter.
        filter: DeadLetterFilter,
        /// The highest number of entries.
        limit: usize,
    },
    /// All entries that match the filter.
    All(DeadLetterFilter),
}

/// The part of a selection that is checked as in a search: ids, keys and what a message says.
#[derive(Debug, Clone)]
pub struct DeadLetterSearch {
    /// The search.
    pub filter: MessageFilter,
    /// The search in words. Two searches with the same words are equal.
    pub about: String,
}

impl Selection {
    /// The filter, unless the entries are named.
    pub const fn filter(&self) -> Option<&DeadLetterFilter> {
        match self {
            Self::Ids(_) => None,
            Self::Matching { filter, .. } | Self::All(filter) => Some(filter),
        }
    }

    /// How many ids a call has to keep in memory.
    pub(crate) fn most_ids(&self) -> usize {
        match self {
            Self::Ids(ids) => ids.len(),
            Self::Matching { limit, .. } => *limit,
            Self::All(_) => MAX_PER_CALL,
        }
    }

    /// On how many dead letters the expression has failed since the last call.
    pub(crate) fn take_expression_failures(&self) -> u64 {
        self.filter()
            .and_then(DeadLetterFilter::take_expression_failures)
            .unwrap_or(0)
    }
}

impl PartialEq for DeadLetterSearch {
    fn eq(&self, other: &Self) -> bool {
        self.about == other.about
    }
}

impl Eq for DeadLetterSearch {}

impl DeadLetterFilter {
    /// Whether the filter can match any dead letter of `key`.
    pub fn matches_binding(&self, key: &BindingKey) -> bool {
        let is = |wanted: &Option<Name>, name| wanted.as_ref().is_none_or(|wanted| wanted == name);
        is(&self.route, &key.route) && is(&self.binding, &key.binding)
    }

    /// The part of the filter that a store can check without reading the messages.
    pub(crate) const fn given_up(&self) -> DeadLetterSelector {
        DeadLetterSelector {
            reason: self.reason,
            since: self.since,
            until: self.until,
        }
    }

    /// Whether the messages have to be read to check the filter.
    pub(crate) const fn reads_messages(&self) -> bool {
        !self.topics.is_empty() || self.message_id.is_some() || self.search.is_some()
    }

    /// On how many dead letters the expression has failed since the last call; `None` if on none. A clone shares this count.
    pub fn take_expression_failures(&self) -> Option<u64> {
        Some(self.search.as_ref()?.filter.content.take_failures()?.0)
    }

    /// Whether the filter matches all dead letters.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether the filter matches the dead letter of `stored`. The caller checks the binding
    /// and `search`.
    pub(crate) fn matches(&self, stored: &StoredMessage, info: &DeadLetterInfo) -> bool {
        self.message_id.is_none_or(|id| id == stored.id)
            && self.given_up().matches(info)
            && self.topics.matches_either(&stored.message.topic, None)
    }
}
