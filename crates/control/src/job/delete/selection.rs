//! Decides which entries and which archived messages a delete takes. It does no I/O.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Message, MessageId, Step, StoredMessage, Timestamp, View};
use bridge_runtime::{ArchivePolicy, RouteSpec};
use bridge_trail::{ArchiveQuery, ArchivedMessage, TrailGap};

use super::parts::{PartMatch, StoredParts};
use crate::find::{EntryFacts, SplitOriginal, is_as_received, selects_original};
use crate::{ControlError, ControlShared, MessageFilter, MessageState};

/// The most ids that a job keeps in each of its sets, at about 30 bytes each.
pub(super) const MAX_IDS: usize = 500_000;

#[derive(Debug)]
pub(super) struct DeleteSelection {
    pub(super) filter: MessageFilter,
    /// Whether the job changes the archive at all.
    pub(super) uses_archive: bool,
    /// The archived messages that the filter selects, if [`Self::follows_matches`].
    pub(super) matches: BTreeSet<MessageId>,
    /// The parts of these messages, if a step splits them.
    pub(super) parts: StoredParts,
    /// When the archive begins, and its gaps, if [`Self::searches_archive`].
    pub(super) coverage: (Option<Timestamp>, Vec<TrailGap>),
    /// The filter without the parts that look at a payload; `None` if it has no such parts.
    without_content: Option<MessageFilter>,
    /// The filter for what the bridge has made itself. An expression for the messages of the user may well fail on that.
    without_failures: MessageFilter,
}

/// Why the selection cannot say whether an entry is about the selected messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Undecided {
    /// The entry cannot be read.
    Damaged,
    /// Steps have changed it, so it is decided only if the archive has this original.
    UnlessArchived(MessageId),
    /// It is a part of this original, as that had it. An earlier delete may have erased the original for another part.
    PlainPart(MessageId),
    /// Steps have changed it, and its route has no archive that the job reads.
    NotArchived,
    /// It is an event, or a result of `aggregate` or `alarm`. It has no original, but may quote a message.
    MadeByBridge,
}

/// Names the archived message behind a stored one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Original {
    Id(MessageId),
    /// A message that was redriven twice has lost its first id, but is still as it came: its time of
    /// receipt, and a hash of its topic and payload.
    Unchanged(Timestamp, u64),
}

#[derive(Debug, Default)]
pub(super) struct Originals(BTreeSet<Original>);

/// The originals that decide about stored messages, if the archive has them.
#[derive(Debug, Default)]
pub(super) struct RequiredOriginals {
    /// See [`Undecided::UnlessArchived`].
    pub(super) of_changed: Originals,
    /// See [`Undecided::PlainPart`].
    pub(super) of_plain_parts: Originals,
}

// === impl DeleteSelection ===

impl DeleteSelection {
    pub(super) fn new(mut filter: MessageFilter, uses_archive: bool) -> Self {
        filter.content = filter.content.with_doubts();
        let mut rest = filter.clone();
        let has_digest = rest.which.digest.take().is_some();
        let has_content = !std::mem::take(&mut rest.content).is_empty();
        Self {
            without_failures: MessageFilter {
                content: filter.content.with_own_failures(),
                ..filter.clone()
            },
            filter,
            uses_archive,
            matches: BTreeSet::new(),
            parts: StoredParts::default(),
            coverage: (None, Vec::new()),
            without_content: (has_digest || has_content).then_some(rest),
        }
    }

    /// Why an entry that is not selected may still be about the selected messages.
    pub(super) fn undecided(
        &self,
        shared: &ControlShared,
        binding: &BindingKey,
        message @ (stored, _): (&StoredMessage, Option<EntryFacts<'_>>),
    ) -> Option<Undecided> {
        if !self.follows_matches() || !self.selects_everywhere() {
            return None;
        }
        if is_made_by_bridge(shared, stored) {
            return Some(Undecided::MadeByBridge);
        }
        // If a step has failed, the message is still as it came.
        let original = stored.original_id().filter(|_| stored.stage.is_ready())?;
        if !shared.matches(self.without_content.as_ref()?, binding, message, None) {
            return None;
        }
        if !self.has_originals(shared, binding) {
            return Some(Undecided::NotArchived);
        }
        let steps = steps_of(shared, binding);
        if self.was_archived(original)
            && steps.iter().all(|it| it.decodes() || it.splits())
            && splits(&steps)
        {
            return Some(Undecided::PlainPart(original));
        }
        Some(Undecided::UnlessArchived(original))
    }

    /// Whether the job reads an archive that should have the originals of `binding`.
    fn has_originals(&self, shared: &ControlShared, binding: &BindingKey) -> bool {
        let topology = shared.runtime.topology.current();
        let route = topology.routes.iter().find(|it| it.name == binding.route);
        self.uses_archive && route.is_none_or(|it| it.archive != ArchivePolicy::Off)
    }

    /// Whether the archive has this original, unless a delete has erased it.
    fn was_archived(&self, original: MessageId) -> bool {
        let (at, (begins, gaps)) = (original.created_at(), &self.coverage);
        let covers = |gap: &TrailGap| gap.from <= at && gap.to.is_none_or(|to| at <= to);
        begins.is_some_and(|it| it <= at) && !gaps.iter().any(covers)
    }

    /// A scan that skips no message without the text, because the job reports those that it cannot read.
    pub(super) fn archive_query(&self) -> ArchiveQuery {
        ArchiveQuery {
            text: None,
            ..self.filter.archive_query()
        }
    }

    /// The parts of an original, for each binding that splits it.
    pub(super) fn split(&self, it: &ArchivedMessage) -> Vec<SplitOriginal> {
        let at = self.filter.which.clock.arrival(it.id, it.received);
        self.filter.content.split(it, at)
    }

    /// Whether a selected entry goes only because its list matches, or is such a list itself.
    pub(super) fn has_other_data(
        &self,
        shared: &ControlShared,
        binding: &BindingKey,
        message @ (stored, _): (&StoredMessage, Option<EntryFacts<'_>>),
    ) -> bool {
        if self.filter.content.is_empty() || is_made_by_bridge(shared, stored) {
            return false;
        }
        let (original, is_split) = (
            self.match_behind(stored),
            splits(&steps_of(shared, binding)),
        );
        if is_as_received(stored) || !is_split {
            return is_split
                || original.is_some_and(|id| self.parts.with_other_parts.contains(&id));
        }
        match original.and_then(|id| self.parts.get(id, stored)) {
            Some(known) => known == PartMatch::Some,
            None => !shared.matches(&self.without_failures, binding, message, None),
        }
    }

    /// Whether the filter itself selects archived messages. The archive knows no bindings and no
    /// states, so a filter with these would select too much there.
    pub(super) fn searches_archive(&self) -> bool {
        self.uses_archive && self.selects_everywhere()
    }

    /// Whether the filter names no place and no state.
    fn selects_everywhere(&self) -> bool {
        // Each further field of the filter needs a decision here, and in `needs_no_message`.
        let MessageFilter {
            which,
            state,
            given_up: _,
            entries: _,
            content: _,
            with_payloads: _,
        } = &self.filter;
        which.route.is_none()
            && which.binding.is_none()
            && state.is_none()
            && !self.filter.names_entries()
    }

    /// Whether the filter looks at something that steps can change. Then an entry is also selected if
    /// its original is.
    pub(super) fn follows_matches(&self) -> bool {
        let which = &self.filter.which;
        !(self.filter.content.is_empty()
            && which.topics.is_empty()
            && which.key.is_none()
            && which.digest.is_none())
    }

    /// Whether the filter selects an entry without reading its message.
    pub(super) fn needs_no_message(&self) -> bool {
        let which = &self.filter.which;
        !self.follows_matches()
            && which.ids.is_empty()
            && which.since.is_none()
            && which.until.is_none()
    }

    pub(super) fn includes(&self, view: View) -> bool {
        let state = match view {
            View::Queue => MessageState::Queued,
            View::Deferred => MessageState::Deferred,
            View::DeadLetters => MessageState::DeadLetter,
        };
        self.filter.state.is_none_or(|wanted| wanted == state)
    }

    pub(super) fn selects_archived(&self, routes: &[RouteSpec], it: &ArchivedMessage) -> bool {
        self.searches_archive() && selects_original(&self.filter, routes, it)
    }

    /// A topic is the one at the source. The archive has no other, so a topic at the destination would
    /// delete waiting messages, and leave the delivered ones.
    pub(super) fn selects(
        &self,
        shared: &ControlShared,
        binding: &BindingKey,
        message: (&StoredMessage, Option<EntryFacts<'_>>),
    ) -> bool {
        if is_made_by_bridge(shared, message.0) {
            // Otherwise the job does not name these entries, so it has to report a failure on them.
            let filter = if self.selects_everywhere() {
                &self.without_failures
            } else {
                &self.filter
            };
            return shared.matches(filter, binding, message, None);
        }
        let stored = message.0;
        if (self.match_behind(stored))
            .is_some_and(|id| self.parts.get(id, stored) != Some(PartMatch::None))
        {
            return true;
        }
        // If steps have changed the message, its original decides. An expression for that may well fail on the result.
        let is_changed = stored.stage.is_ready() && stored.original_id().is_some();
        let filter = if is_changed && self.searches_archive() && self.has_originals(shared, binding)
        {
            &self.without_failures
        } else {
            &self.filter
        };
        shared.matches(filter, binding, message, None)
    }

    /// The match in the archive that `stored` is, or was made from.
    pub(super) fn match_behind(&self, stored: &StoredMessage) -> Option<MessageId> {
        Original::id_of(stored).filter(|id| self.selects_id(*id))
    }

    /// Whether the filter selects the archived message with this id.
    fn selects_id(&self, id: MessageId) -> bool {
        if self.follows_matches() {
            return self.matches.contains(&id);
        }
        self.searches_archive()
            && (self.filter.which).matches_message(id, id.created_at(), [None; 2])
    }

    /// The original of a selected entry, unless the filter is known to select it too.
    pub(super) fn further_original(&self, stored: &StoredMessage) -> Option<Original> {
        (self.uses_archive && self.match_behind(stored).is_none()).then(|| Original::of(stored))
    }
}

// === impl Original ===

impl Original {
    fn of(stored: &StoredMessage) -> Self {
        let unchanged = || Self::unchanged(stored.received, &stored.message);
        Self::id_of(stored).map_or_else(unchanged, Self::Id)
    }

    fn id_of(stored: &StoredMessage) -> Option<MessageId> {
        stored.original_id().or(match stored.cause {
            None => Some(stored.id),
            Some(cause) => (cause.redrives <= 1).then_some(cause.id),
        })
    }

    fn unchanged(received: Timestamp, message: &Message) -> Self {
        let mut hasher = DefaultHasher::new();
        (message.topic.as_str(), &*message.payload).hash(&mut hasher);
        Self::Unchanged(received, hasher.finish())
    }
}

// === impl Originals ===

impl Originals {
    pub(super) fn add(&mut self, original: Original) -> Result<(), ControlError> {
        self.0.insert(original);
        check_size(self.0.len())
    }

    pub(super) fn remove(&mut self, id: MessageId) {
        self.0.remove(&Original::Id(id));
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    pub(super) fn has(&self, original: Original) -> bool {
        self.0.contains(&original)
    }

    pub(super) fn contains(&self, it: &ArchivedMessage) -> bool {
        self.has(Original::Id(it.id))
            || matches!(self.0.last(), Some(Original::Unchanged(..)))
                && self.has(Original::unchanged(it.received, &it.message))
    }

    /// The part of the archive that has them; `None` if there are none.
    pub(super) fn period(&self) -> Option<ArchiveQuery> {
        Some(match (self.0.first()?, self.0.last()?) {
            (Original::Id(first), Original::Id(last)) => ArchiveQuery {
                since: Some(first.created_at()),
                until: Some(last.created_at().after(Duration::from_millis(1))),
                ..ArchiveQuery::default()
            },
            _ => ArchiveQuery::default(),
        })
    }
}

/// The steps of a binding; none if the configuration lacks it.
fn steps_of(shared: &ControlShared, key: &BindingKey) -> Vec<Arc<dyn Step>> {
    let topology = shared.runtime.topology.current();
    let routes = topology.routes.iter().filter(|it| it.name == key.route);
    let steps = routes.flat_map(|route| {
        let bindings = route.bindings.iter().filter(|it| it.name == key.binding);
        bindings.flat_map(|binding| route.steps_of(binding))
    });
    steps.map(|it| it.step.clone()).collect()
}

fn splits(steps: &[Arc<dyn Step>]) -> bool {
    steps.iter().any(|step| step.splits())
}

fn is_made_by_bridge(shared: &ControlShared, stored: &StoredMessage) -> bool {
    stored.emitted_by().is_some() || shared.runtime.status.events().is_source(&stored.session)
}

pub(super) const fn check_size(ids: usize) -> Result<(), ControlError> {
    if ids > MAX_IDS {
        return Err(ControlError::TooManyToDelete(MAX_IDS));
    }
    Ok(())
}
