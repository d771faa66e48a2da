//! Which records a search returns, and the positions at which it continues.

use std::fmt;
use std::str::FromStr;

use bridge_core::codec::DecodeError;
use bridge_core::{BindingKey, ClockHistory, MessageId, Name, Timestamp, TopicSearch};

use crate::block::records::RecordBlock;
use crate::gap::{GapCause, TrailGap};
use crate::key;
use crate::record::{MessagePath, OutcomeKind, PayloadDigest, TrailRecord};

/// Selects records. Every field narrows the search. The default selects all records.
#[derive(Debug, Clone, Default)]
pub struct TrailQuery {
    /// Only messages of these topics, at the source or at the destination.
    pub topics: TopicSearch,
    /// Only messages with these ids, and those that steps, a redrive or a resend have made from them.
    pub ids: Vec<MessageId>,
    /// Only messages with this key.
    pub key: Option<String>,
    /// Only messages whose payload has this digest.
    pub digest: Option<PayloadDigest>,
    /// Only bindings of this route.
    pub route: Option<Name>,
    /// Only bindings of this name.
    pub binding: Option<Name>,
    /// The names that these bindings had before they were renamed. Their records match too.
    pub former_names: Vec<BindingKey>,
    /// Only messages that the bridge received at this time or later.
    pub since: Option<Timestamp>,
    /// Only messages that the bridge received before this time.
    pub until: Option<Timestamp>,
    /// Corrects the times of arrival before they are compared with `since` and `until`.
    pub clock: ClockHistory,
    /// Only messages with this outcome.
    pub end: Option<OutcomeKind>,
    /// Only records before this position.
    pub before: Option<TrailPosition>,
    /// Only records at this position or after it.
    pub from: TrailPosition,
}

impl TrailQuery {
    /// Whether the query matches messages of `binding`.
    pub fn matches_binding(&self, binding: &BindingKey) -> bool {
        let is = |wanted: &Option<Name>, name| wanted.as_ref().is_none_or(|wanted| wanted == name);
        is(&self.route, &binding.route) && is(&self.binding, &binding.binding)
    }

    /// Like [`Self::matches_binding`], for the name that a binding had at the time of a record.
    pub fn matches_recorded_binding(&self, binding: &BindingKey) -> bool {
        self.matches_binding(binding) || self.former_names.contains(binding)
    }

    /// Whether the query matches a message that has this id, arrived at `received`, and was made from
    /// `earlier` ones: its cause and its original.
    pub fn matches_message(
        &self,
        id: MessageId,
        received: Timestamp,
        earlier: [Option<MessageId>; 2],
    ) -> bool {
        self.matches_ids(id, earlier) && self.matches_time(|| self.clock.arrival(id, received).time)
    }

    fn matches_ids(&self, id: MessageId, earlier: [Option<MessageId>; 2]) -> bool {
        let is_wanted = |id| self.ids.contains(&id);
        self.ids.is_empty() || is_wanted(id) || earlier.into_iter().flatten().any(is_wanted)
    }

    fn matches_time(&self, received: impl Fn() -> Timestamp) -> bool {
        self.since.is_none_or(|since| received() >= since)
            && self.until.is_none_or(|until| received() < until)
    }

    /// Whether the query matches a message with this key.
    pub fn matches_key(&self, key: Option<&str>) -> bool {
        self.wanted_key().is_none_or(|wanted| key == Some(wanted))
    }

    /// The key as the trail has recorded it.
    pub(crate) fn wanted_key(&self) -> Option<&str> {
        self.key.as_deref().map(key::shortened)
    }

    /// Whether the query may match messages whose records are missing because of `gap`.
    pub(crate) fn overlaps_gap(&self, gap: &TrailGap) -> bool {
        // A message that left the bridge in a gap may have been received long before it.
        let is_later = self.until.is_some_and(|until| gap.from >= until);
        let is_earlier = gap
            .to
            .zip(self.begins())
            .is_some_and(|(to, since)| to < since);
        !(is_earlier || is_later && gap.cause == GapCause::Stopped)
    }

    pub(crate) fn matches_path(&self, path: &MessagePath) -> bool {
        let is_wanted = match &path.binding {
            Some(binding) => self.matches_recorded_binding(binding),
            None => self.route.is_none() && self.binding.is_none(),
        };
        is_wanted
            && self
                .topics
                .matches_either(&path.topic, path.sent_to.as_ref())
    }

    pub(crate) fn matches(&self, record: &TrailRecord) -> bool {
        self.matches_ids(record.id, [record.cause, record.original])
            && self.matches_time(|| record.true_times(&self.clock).0)
            && self.matches_key(record.key.as_deref())
            && self.digest.is_none_or(|digest| digest == record.digest)
            && self.end.is_none_or(|end| end == record.outcome.end())
    }

    /// The query matches no message that was received before this time.
    pub fn begins(&self) -> Option<Timestamp> {
        let first = self
            .ids
            .iter()
            .map(|id| id.created_at().min(self.clock.arrival_of(*id).time));
        self.since.max(first.min())
    }

    /// Whether records between these times can match. The time of an id is not used: if the clock
    /// was set back, a message is redriven before the time at which it was received.
    pub(crate) fn overlaps(&self, span: (Timestamp, Timestamp)) -> bool {
        overlaps(span, (self.since, self.until), &self.clock)
    }

    /// Whether records between these times can have one of the ids themselves.
    pub(crate) fn may_have_id(&self, (earliest, latest): (Timestamp, Timestamp)) -> bool {
        let mut times = self.ids.iter().map(|id| id.created_at());
        self.ids.is_empty() || times.any(|time| (earliest..=latest).contains(&time))
    }

    /// Whether a block can contain a matching record.
    pub(crate) fn may_be_in(&self, records: &RecordBlock<'_>) -> Result<bool, DecodeError> {
        let block = records.summary;
        let span = (block.earliest, block.latest);
        let may_match = self.overlaps(span)
            && (self.may_have_id(span) || records.redriven > 0)
            && match self.end {
                None => true,
                Some(OutcomeKind::Delivered) => block.failed < block.records as u64,
                Some(_) => block.failed > 0,
            }
            && self.digest.is_none_or(|digest| records.has_digest(digest));
        match self.wanted_key() {
            Some(key) if may_match => records.has_key(key),
            _ => Ok(may_match),
        }
    }
}

/// Whether a message with a stored time within `span` can have arrived at `since` or later, and before `until`.
pub(crate) fn overlaps(
    span: (Timestamp, Timestamp),
    (since, until): (Option<Timestamp>, Option<Timestamp>),
    clock: &ClockHistory,
) -> bool {
    let overlaps = |(earliest, latest)| {
        since.is_none_or(|since| latest >= since) && until.is_none_or(|until| earliest < until)
    };
    overlaps(span) || clock.possible_spans(span).into_iter().any(overlaps)
}

/// The position of a record in the trail. It does not change while the record exists. Positions
/// order the records of all chains by the time at which they were written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct TrailPosition {
    pub(crate) stamp: u64,
    pub(crate) segment: u64,
    pub(crate) block: u64,
    pub(crate) record: usize,
}

impl fmt::Display for TrailPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            stamp,
            segment,
            block,
            record,
        } = self;
        write!(f, "{stamp}-{segment}-{block}-{record}")
    }
}

/// The text is not a [`TrailPosition`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid position in the trail: use a position that a search has returned")]
pub struct InvalidTrailPosition;

impl FromStr for TrailPosition {
    type Err = InvalidTrailPosition;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut numbers = text.split('-').map(str::parse::<u64>);
        let mut next = || {
            numbers
                .next()
                .and_then(Result::ok)
                .ok_or(InvalidTrailPosition)
        };
        let (stamp, segment, block, record) = (next()?, next()?, next()?, next()?);
        let record = usize::try_from(record).map_err(|_| InvalidTrailPosition)?;
        Ok(Self {
            stamp,
            segment,
            block,
            record,
        })
    }
}
