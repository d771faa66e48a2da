//! Searching for messages: where they are, and what became of them.
//!
//! Waiting messages are in the store. Messages that have left the bridge are in the trail. A page
//! has room for both, so that many waiting messages never hide a delivered one.

mod content;
mod content_filter;
mod cursor;
mod location;
mod parts;
mod peers;
mod steps;
mod topics;
mod trail;

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BindingKey, DeadLetterInfo, DeadLetterSelector, MessageId, Name, QueueId, ReadLimit, Seq,
    StoreError, StoredEntry, StoredMessage, Timestamp, Topic, View,
};
use bridge_runtime::{Condition, ConditionType, Severity};
use bridge_trail::{PayloadDigest, TrailGap, TrailQuery};
use tokio::time::{Instant, timeout};

pub use self::content::ArchiveSearch;
pub(crate) use self::content::{NamedRoutes, selects_original};
pub use self::content_filter::ContentFilter;
pub(crate) use self::content_filter::{SplitOriginal, is_as_received};
pub use self::cursor::{FindCursor, InvalidCursor};
use self::cursor::{LateRecords, SearchProgress, StorePosition, WaitingPosition};
pub use self::location::{MessageLocation, MessageState, UnknownState};
pub(crate) use self::parts::StepSubject;
pub use self::steps::{FOR_EVER, SingleTrial, StepPreview};
pub use self::topics::{SilentTopics, TopicActivity};
use self::trail::TrailState;
use crate::{Control, ControlError, ControlShared, EntryId, MAX_PAGE_BYTES};

/// How long one page may read waiting messages, and how long it may look for more messages that
/// have left.
const TIME_BUDGET: Duration = Duration::from_millis(300);
/// How long a page waits for a shared store. Then it says that waiting messages are missing.
const SHARED_STORE_TIMEOUT: Duration = Duration::from_secs(8);
/// How much is read from a view at once.
const READ_LIMIT: ReadLimit = ReadLimit {
    entries: 1_024,
    bytes: 4 << 20,
};
const VIEWS: [View; 3] = [View::Queue, View::Deferred, View::DeadLetters];

/// Selects messages, for a search and for every command that acts on them. The default selects all.
#[derive(Debug, Clone, Default)]
pub struct MessageFilter {
    /// Filters by topic, id, key, digest, binding and time of arrival.
    pub which: TrailQuery,
    /// Filters by state.
    pub state: Option<MessageState>,
    /// Only dead letters with this reason, that were given up in this period.
    pub given_up: DeadLetterSelector,
    /// Only these entries of the store, unless the list is empty.
    pub entries: Vec<EntryId>,
    /// Filters by what a message says.
    pub content: ContentFilter,
    /// Whether to return [`FoundMessage::stored`]. A page then ends early if the messages are large.
    pub with_payloads: bool,
}

/// One message at one binding.
#[derive(Debug, Clone)]
pub struct FoundMessage {
    /// The id of the message.
    pub id: MessageId,
    /// The id that the message had as a dead letter, or in the archive if it was resent.
    pub cause: Option<MessageId>,
    /// The id of the received message that it was made from, if that is another id.
    pub original: Option<MessageId>,
    /// Whether a resend has made it.
    pub is_resent: bool,
    /// Whether a step has emitted it, as the result of a window or as an alarm.
    pub is_emitted: bool,
    /// The binding; `None` if no binding had the message.
    pub binding: Option<BindingKey>,
    /// The session that received the message.
    pub session: Name,
    /// When the message was received, or redriven.
    pub received: Timestamp,
    /// The topic at the source.
    pub topic: Topic,
    /// The topic at the destination, if it is known.
    pub sent_to: Option<Topic>,
    /// The value that the `trail_key` of its route names.
    pub key: Option<String>,
    /// The length of the payload in bytes.
    pub size: u64,
    /// The digest of the payload; `None` if the bridge never had it, or if the message waits for its steps.
    pub digest: Option<PayloadDigest>,
    /// Where the message is.
    pub place: MessageLocation,
    /// The whole message, if it waits or is a dead letter, and the filter asks for payloads.
    pub stored: Option<Arc<StoredMessage>>,
}

/// A page of search results: first the waiting messages, in their order, then the messages that
/// have left, the latest first.
#[derive(Debug, Clone, Default)]
pub struct FoundPage {
    /// The messages.
    pub messages: Vec<FoundMessage>,
    /// Where the next page begins; `None` at the end. A page that is short or empty can have a next
    /// page.
    pub next: Option<FindCursor>,
    /// How far back the trail goes; `None` when nothing is recorded.
    pub trail_begins: Option<Timestamp>,
    /// Whether the bridge has no trail.
    pub trail_is_off: bool,
    /// Whether all replicas write to the trail.
    pub trail_is_shared: bool,
    /// The periods about which the trail cannot answer, the latest first.
    pub trail_gaps: Vec<TrailGap>,
    /// Whether records are missing because they could not be written.
    pub trail_is_incomplete: bool,
    /// Whether the latest records may be missing, because they are not written yet.
    pub trail_is_late: bool,
    /// Why the trail could not be searched.
    pub trail_problem: Option<String>,
    /// Why the waiting messages of a shared store could not be searched.
    pub store_problem: Option<String>,
    /// Whether the search is by key, and messages wait for a route that the configuration does not
    /// have, so that their keys are not known.
    pub has_unknown_keys: bool,
    /// The number of damaged entries and blocks that the search skipped.
    pub damaged: u64,
    /// What a search by content has found in the archive.
    pub archive: Option<ArchiveSearch>,
}

/// The number and the tag of an entry of the store, and why and when it was given up if it is a
/// dead letter. The id of its message is missing if the entry is damaged.
pub(crate) type EntryFacts<'a> = (Seq, u32, Option<&'a DeadLetterInfo>, Option<MessageId>);

pub(crate) fn facts_of(entry: &StoredEntry) -> EntryFacts<'_> {
    (
        entry.seq,
        EntryId::tag_of(entry),
        entry.dead_letter.as_ref(),
        entry.message.as_ref().ok().map(|it| it.id),
    )
}

impl FoundMessage {
    /// Adds the whole message, if `filter` asks for it.
    fn with_payload(mut self, filter: &MessageFilter, stored: &Arc<StoredMessage>) -> Self {
        self.stored = filter.with_payloads.then(|| stored.clone());
        self
    }
}

impl MessageFilter {
    /// Whether the filter selects only entries of the store: by their ids, or as dead letters.
    pub fn names_entries(&self) -> bool {
        self.given_up != DeadLetterSelector::ALL || !self.entries.is_empty()
    }

    /// The part of `given_up` that a store can check. A store knows no correction of the clock.
    pub(crate) fn given_up_in_store(&self) -> DeadLetterSelector {
        let mut selector = self.given_up;
        if self.which.clock.has_corrections() {
            (selector.since, selector.until) = (None, None);
        }
        selector
    }

    /// Checks `given_up` and `entries`. `entry` is `None` for a message that is not in the store.
    pub(crate) fn matches_entry(
        &self,
        binding: &BindingKey,
        entry: Option<EntryFacts<'_>>,
    ) -> bool {
        let Some((seq, tag, letter, message)) = entry else {
            return !self.names_entries();
        };
        let is_named = |id: &EntryId| (id.seq, id.tag, &id.binding) == (seq, tag, binding);
        let is_selected = |letter: &DeadLetterInfo| {
            let shown = letter.last_refusal;
            let time = message.map_or(shown, |id| self.which.clock.arrival(id, shown).time);
            self.given_up.matches_reason(letter.reason) && self.given_up.matches_time(time)
        };
        (self.given_up == DeadLetterSelector::ALL || letter.is_some_and(is_selected))
            && (self.entries.is_empty() || self.entries.iter().any(is_named))
    }

    fn includes_view(&self, view: View) -> bool {
        self.state.is_none_or(|state| {
            state
                == match view {
                    View::Queue => MessageState::Queued,
                    View::Deferred => MessageState::Deferred,
                    View::DeadLetters => MessageState::DeadLetter,
                }
        })
    }
}

impl Control {
    /// The first names of the renamed bindings that `query` selects: see [`TrailQuery::former_names`]. A name that
    /// another binding has now is left out.
    pub fn former_names(&self, query: &TrailQuery) -> Vec<BindingKey> {
        let Ok(shared) = self.running() else {
            return Vec::new();
        };
        let topology = shared.runtime.topology.current();
        let bindings = (topology.routes.iter()).flat_map(|route| route.keys().zip(&route.bindings));
        let selected = bindings.filter(|(key, _)| query.matches_binding(key));
        let ids = selected.map(|(_, spec)| QueueId::binding_of(&spec.queue_key));
        ids.filter(|id| !topology.bindings.contains_key(id))
            .collect()
    }

    /// One page of the messages that match `filter`. A search for an id follows the message through
    /// all its redrives. A search by content finds originals in the archive with what became of them,
    /// and then waiting messages.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the journal cannot be read. A trail or a shared store that cannot be searched is reported in
    /// [`FoundPage::trail_problem`] and [`FoundPage::store_problem`].
    pub async fn find(
        &self,
        filter: &MessageFilter,
        limit: usize,
        cursor: Option<&FindCursor>,
    ) -> Result<FoundPage, ControlError> {
        if filter.content.is_empty() {
            self.locate(filter, limit, cursor).await
        } else {
            self.find_by_content(filter, limit, cursor).await
        }
    }

    /// One page of the messages that wait, or that the trail knows.
    pub(crate) async fn locate(
        &self,
        filter: &MessageFilter,
        limit: usize,
        cursor: Option<&FindCursor>,
    ) -> Result<FoundPage, ControlError> {
        let mut filter = filter.clone();
        loop {
            let page = self.page(&filter, limit, cursor).await?;
            let ids = &mut filter.which.ids;
            let known = ids.len();
            if known > 0 {
                // Only a dead letter that is gone can be the cause of another message.
                let left = page.messages.iter().filter(|found| {
                    found.place.state() == MessageState::DeadLetter && found.place.entry().is_none()
                });
                let mut found: Vec<_> = left.map(|found| found.id).collect();
                found.retain(|id| !ids.contains(id));
                ids.append(&mut found);
            }
            if ids.len() == known {
                return Ok(page);
            }
        }
    }

    /// One page of the waiting messages and the dead letters. The trail is not read.
    pub(crate) async fn locate_stored(
        &self,
        filter: &MessageFilter,
        limit: usize,
        cursor: Option<&FindCursor>,
    ) -> Result<FoundPage, ControlError> {
        let from = FindCursor {
            left: SearchProgress::End,
            ..cursor.cloned().unwrap_or_default()
        };
        let mut page = self.locate(filter, limit, Some(&from)).await?;
        page.next.take_if(|it| it.waiting == SearchProgress::End);
        Ok(page)
    }

    async fn page(
        &self,
        filter: &MessageFilter,
        limit: usize,
        cursor: Option<&FindCursor>,
    ) -> Result<FoundPage, ControlError> {
        let shared = self.running()?;
        let limit = limit.max(1);
        let half = limit.div_ceil(2);
        let from = cursor.cloned().unwrap_or_default();
        // Waiting messages are read first. If one of them is delivered in the meantime, the search
        // then finds it in the trail.
        let waiting = shared.find_waiting(filter, limit, &from.waiting);
        let mut trail = TrailState::default();
        let mut waiting = match shared.ask_store(waiting).await? {
            Ok(waiting) => waiting,
            Err(problem) => {
                trail.store_problem = Some(problem.to_string());
                let mut batch = SearchBatch::empty();
                if let SearchProgress::Start | SearchProgress::After(WaitingPosition::Memory(..)) =
                    from.waiting
                {
                    batch.found = shared.find_in_memory(filter, &from.waiting, &shared.obstacles());
                }
                batch
            }
        };
        let mut left = shared
            .find_in_trail(filter, half, &from, &mut trail)
            .await?;
        // Each part gets half of the page, and the room that the other part does not need.
        let most = half.max(limit.saturating_sub(left.found.len()));
        waiting.truncate(most, &from.waiting);
        left.truncate(limit.saturating_sub(waiting.found.len()), &from.left);
        let begins = from.left == SearchProgress::Start && left.next != SearchProgress::Start;
        let next = FindCursor {
            late: match trail.end {
                Some(end) if begins && waiting.next != SearchProgress::End => {
                    LateRecords::Later(end)
                }
                _ => from.late,
            },
            waiting: waiting.next,
            left: left.next,
            content: None,
        };
        // If a message has moved while the page was read, it is shown at its new place.
        let key = |found: &FoundMessage| (found.id, found.binding.clone());
        let mut seen: HashSet<_> = left.found.iter().map(|(found, _)| key(found)).collect();
        let waiting_found = waiting.found.into_iter().rev();
        let mut messages: Vec<_> = waiting_found
            .map(|(found, _)| found)
            .filter(|found| seen.insert(key(found)))
            .collect();
        messages.reverse();
        messages.extend(left.found.into_iter().map(|(found, _)| found));
        Ok(FoundPage {
            messages,
            next: next.next_page(),
            trail_begins: trail.begins,
            trail_is_off: shared.runtime.trail.is_off(),
            trail_is_shared: shared.runtime.trail.is_shared(),
            trail_gaps: trail.gaps,
            trail_is_incomplete: trail.is_incomplete || shared.runtime.trail.has_unreported_loss(),
            trail_is_late: trail.is_late,
            trail_problem: trail.problem,
            store_problem: trail.store_problem,
            has_unknown_keys: filter.which.key.is_some() && shared.has_unknown_route(filter),
            damaged: waiting.damaged + left.damaged,
            archive: None,
        })
    }
}

/// What one part of a search has found. Each message comes with the position after it.
struct SearchBatch<T> {
    found: Vec<(FoundMessage, T)>,
    next: SearchProgress<T>,
    damaged: u64,
}

impl<T: Clone> SearchBatch<T> {
    const fn empty() -> Self {
        Self {
            found: Vec::new(),
            next: SearchProgress::End,
            damaged: 0,
        }
    }

    /// How many of the messages fit into a page with their topics and payloads. The first one always does.
    fn fitting(&self) -> usize {
        let mut bytes = 0;
        let fitting = self.found.iter().take_while(|(found, _)| {
            let is_first = bytes == 0;
            bytes += found.topic.as_str().len();
            bytes += found
                .stored
                .as_ref()
                .map_or(0, |it| it.message.payload.len());
            is_first || bytes <= MAX_PAGE_BYTES
        });
        fitting.count()
    }

    /// Leaves the messages that do not fit to the next page.
    fn truncate(&mut self, most: usize, from: &SearchProgress<T>) {
        let most = most.min(self.fitting());
        if self.found.len() > most {
            self.found.truncate(most);
            let last = self
                .found
                .last()
                .map(|(_, at)| SearchProgress::After(at.clone()));
            self.next = last.unwrap_or_else(|| from.clone());
        }
    }
}

/// Why a search leaves out the shared store or the trail.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SearchGap {
    #[error(transparent)]
    Store(StoreError),
    #[error("the database does not answer")]
    Unanswered,
    #[error("other searches take too long; try again")]
    Busy,
    #[error(transparent)]
    Trail(#[from] std::io::Error),
    #[error(transparent)]
    Panic(#[from] tokio::task::JoinError),
}

impl ControlShared {
    /// Waits for a request to the store. The inner error says why a shared store has not answered;
    /// the search then goes on without it.
    async fn ask_store<T>(
        &self,
        request: impl Future<Output = Result<T, impl Into<ControlError>>>,
    ) -> Result<Result<T, SearchGap>, ControlError> {
        let request = async { request.await.map_err(Into::into) };
        if self.peers.get().is_none() {
            return request.await.map(Ok);
        }
        match timeout(SHARED_STORE_TIMEOUT, request).await {
            Ok(Err(ControlError::Store(error))) => Ok(Err(SearchGap::Store(error))),
            Ok(answer) => answer.map(Ok),
            Err(_) => Ok(Err(SearchGap::Unanswered)),
        }
    }

    /// The topic of a message at the destination, if the configuration has the binding.
    pub(crate) fn sent_to(&self, binding: &BindingKey, stored: &StoredMessage) -> Option<Topic> {
        let config = self
            .runtime
            .topology
            .current()
            .bindings
            .get(binding)?
            .config();
        config.spec.destination_topic(stored, &binding.route)
    }

    /// The key of the original, or else that of the message, if the configuration has the route and
    /// gives it a `trail_key`.
    fn key(&self, binding: &BindingKey, stored: &StoredMessage) -> Option<String> {
        if let Some(key) = stored.original.as_ref().and_then(|it| it.key.clone()) {
            return Some(key);
        }
        let topology = self.runtime.topology.current();
        let route = topology.routes.iter().find(|it| it.name == binding.route)?;
        route.trail_key.as_ref()?.of(&stored.message)
    }

    /// Whether the store has messages for `filter` whose route is not in the configuration.
    pub(crate) fn has_unknown_route(&self, filter: &MessageFilter) -> bool {
        let topology = self.runtime.topology.current();
        self.runtime.store.bindings().iter().any(|key| {
            filter.which.matches_binding(key)
                && !topology.routes.iter().any(|route| route.name == key.route)
                && (self.runtime.store.has_dead_letters(key) || {
                    let usage = self.runtime.store.usage(key);
                    usage.queue.entries + usage.deferred.entries > 0
                })
        })
    }

    /// Whether a waiting message matches `filter`. Its payload is read only if the rest matches.
    pub(crate) fn matches(
        &self,
        filter: &MessageFilter,
        binding: &BindingKey,
        (stored, entry): (&StoredMessage, Option<EntryFacts<'_>>),
        sent_to: Option<&Topic>,
    ) -> bool {
        let (which, message) = (&filter.which, &stored.message);
        which.matches_message(
            stored.id,
            stored.arrived(),
            [stored.cause.map(|cause| cause.id), stored.original_id()],
        ) && filter.matches_entry(binding, entry)
            && which.topics.matches_either(&message.topic, sent_to)
            && (which.key.is_none() || which.matches_key(self.key(binding, stored).as_deref()))
            && which
                .digest
                .is_none_or(|digest| digest == PayloadDigest::of(&message.payload))
            && filter.content.matches_stored(
                binding,
                stored,
                which.clock.arrival(stored.id, stored.received),
            )
    }

    /// A waiting message as a search shows it.
    pub(crate) fn found(
        &self,
        binding: &BindingKey,
        stored: &StoredMessage,
        sent_to: Option<Topic>,
        mut place: MessageLocation,
    ) -> FoundMessage {
        let clock = self.runtime.clock.history();
        if let MessageLocation::DeadLetter { info, .. } = &mut place {
            for time in [&mut info.first_refusal, &mut info.last_refusal] {
                *time = clock.arrival(stored.id, *time).time;
            }
        }
        FoundMessage {
            id: stored.id,
            cause: stored.cause.map(|cause| cause.id),
            original: stored.original_id().filter(|id| *id != stored.id),
            is_resent: stored.original.as_ref().is_some_and(|it| it.is_resent),
            is_emitted: stored.emitted_by().is_some(),
            binding: Some(binding.clone()),
            session: stored.session.clone(),
            received: clock.arrival(stored.id, stored.arrived()).time,
            topic: stored.message.topic.clone(),
            sent_to,
            key: self.key(binding, stored),
            size: stored.message.payload.len() as u64,
            digest: (stored.stage.is_ready()).then(|| PayloadDigest::of(&stored.message.payload)),
            place,
            stored: None,
        }
    }

    /// All messages with one of these ids, and those that were made from them.
    pub(crate) async fn all_with_ids(
        self: &Arc<Self>,
        ids: &[MessageId],
    ) -> Result<Vec<FoundMessage>, ControlError> {
        let (control, mut by_id) = (Control::of(self), MessageFilter::default());
        by_id.which.ids = ids.to_vec();
        let (mut all, mut cursor) = (Vec::new(), None);
        loop {
            let page = control.locate(&by_id, 1_000, cursor.as_ref()).await?;
            all.extend(page.messages);
            cursor = page.next;
            if cursor.is_none() {
                return Ok(all);
            }
        }
    }

    /// For each binding, the most severe condition that delays its messages.
    pub(crate) fn obstacles(&self) -> BTreeMap<BindingKey, Arc<Condition>> {
        let mut obstacles = BTreeMap::new();
        let conditions = self
            .runtime
            .is_delivering
            .then(|| self.runtime.status.status().conditions);
        let conditions = conditions.into_iter().flatten().rev();
        let topology = self.runtime.topology.current();
        for condition in conditions.map(Arc::new) {
            // A session with one connection is down as a source and as a destination.
            let is_own_destination = |key| {
                let binding = topology.bindings.get(key);
                binding.is_some_and(|one| condition.sessions.contains(&one.config().spec.sink))
            };
            let delayed = condition.bindings.iter().filter(|key| {
                condition.kind.delays_messages()
                    || (condition.kind == ConditionType::SourceDown && is_own_destination(*key))
            });
            obstacles.extend(delayed.map(|binding| (binding.clone(), condition.clone())));
        }
        obstacles
    }

    async fn find_waiting(
        &self,
        filter: &MessageFilter,
        most: usize,
        from: &SearchProgress<WaitingPosition>,
    ) -> Result<SearchBatch<WaitingPosition>, ControlError> {
        let mut batch = SearchBatch::empty();
        let obstacles = self.obstacles();
        let start = match from {
            SearchProgress::End => return Ok(batch),
            SearchProgress::After(WaitingPosition::Stored(stored)) => Some(stored),
            SearchProgress::After(WaitingPosition::Peer(..)) => None,
            SearchProgress::Start | SearchProgress::After(WaitingPosition::Memory(..)) => {
                batch.found = self.find_in_memory(filter, from, &obstacles);
                if batch.found.len() >= most {
                    batch.found.truncate(most);
                    let last = batch
                        .found
                        .last()
                        .map(|(_, at)| SearchProgress::After(at.clone()));
                    batch.next = last.unwrap_or_default();
                    return Ok(batch);
                }
                None
            }
        };
        // Waiting messages become dead letters. In this order, the search misses none that does meanwhile.
        if start.is_none() {
            self.find_at_peers(filter, most, from, &mut batch).await?;
            if batch.next != SearchProgress::End {
                return Ok(batch);
            }
        }
        let (mut bindings, views) = match self.running_peers() {
            Some(_) => (
                self.all_with_dead_letters().await?,
                &[View::DeadLetters][..],
            ),
            None => (self.runtime.store.bindings(), &VIEWS[..]),
        };
        bindings.retain(|key| filter.which.matches_binding(key));
        bindings.sort();
        let began = Instant::now();
        for view in views
            .iter()
            .copied()
            .filter(|view| filter.includes_view(*view))
        {
            for binding in &bindings {
                let mut reached = match start {
                    Some(start) if start.is_behind(view, binding) => continue,
                    Some(start) if start.view == view && start.id.binding == *binding => {
                        start.clone()
                    }
                    _ => StorePosition::beginning(view, binding),
                };
                loop {
                    let page = self
                        .runtime
                        .store
                        .read(binding, view, reached.after(), READ_LIMIT);
                    let page = page.await?;
                    if page.is_empty() {
                        break;
                    }
                    for stored_entry in page {
                        reached.pass(&stored_entry);
                        match self.found_entry(
                            filter,
                            &reached,
                            stored_entry,
                            obstacles.get(binding),
                        ) {
                            Ok(Some(found)) => {
                                batch
                                    .found
                                    .push((found, WaitingPosition::Stored(reached.clone())));
                            }
                            Ok(None) => {}
                            Err(_) => batch.damaged += 1,
                        }
                    }
                    if batch.found.len() >= most.min(batch.fitting() + 1)
                        || began.elapsed() >= TIME_BUDGET
                    {
                        batch.next = SearchProgress::After(WaitingPosition::Stored(reached));
                        return Ok(batch);
                    }
                }
            }
        }
        Ok(batch)
    }

    /// Searches messages that are in memory: their sources are not acknowledged yet.
    fn find_in_memory(
        &self,
        filter: &MessageFilter,
        from: &SearchProgress<WaitingPosition>,
        obstacles: &BTreeMap<BindingKey, Arc<Condition>>,
    ) -> Vec<(FoundMessage, WaitingPosition)> {
        let mut found = Vec::new();
        let state = filter.state.unwrap_or(MessageState::InProgress);
        if state != MessageState::InProgress {
            return found;
        }
        let topology = self.runtime.topology.current();
        let bindings = topology.bindings.values().chain(&topology.removed);
        let mut bindings: Vec<_> = bindings.collect();
        bindings.retain(|binding| filter.which.matches_binding(&binding.key()));
        bindings.sort_by_key(|binding| binding.key());
        for binding in bindings {
            let key = &binding.key();
            let mut messages = binding.in_memory();
            if let SearchProgress::After(WaitingPosition::Memory(reached, id)) = from {
                messages.retain(|(stored, _)| (key, stored.id) > (reached, *id));
            }
            if messages.is_empty() {
                continue;
            }
            messages.sort_by_key(|(stored, _)| stored.id);
            for (stored, in_flight) in messages {
                let sent_to = self.sent_to(key, &stored);
                if self.matches(filter, key, (&stored, None), sent_to.as_ref()) {
                    let obstacle = obstacles.get(key).cloned();
                    let place = MessageLocation::InProgress {
                        in_flight,
                        obstacle,
                    };
                    let message = self.found(key, &stored, sent_to, place);
                    let message = message.with_payload(filter, &stored);
                    found.push((message, WaitingPosition::Memory(key.clone(), stored.id)));
                }
            }
        }
        found
    }

    /// Converts an entry of the store, if it matches `filter`.
    fn found_entry(
        &self,
        filter: &MessageFilter,
        reached: &StorePosition,
        stored_entry: StoredEntry,
        obstacle: Option<&Arc<Condition>>,
    ) -> Result<Option<FoundMessage>, ControlError> {
        let key = &reached.id.binding;
        let stored = stored_entry.message.clone()?;
        let sent_to = self.sent_to(key, &stored);
        let entry = Some(facts_of(&stored_entry));
        if !self.matches(filter, key, (&stored, entry), sent_to.as_ref()) {
            return Ok(None);
        }
        let (id, ahead) = (reached.id.clone(), Some(reached.before()));
        let place = self.location_of(stored_entry, id, ahead, obstacle.cloned());
        let found = self.found(key, &stored, sent_to, place);
        Ok(Some(found.with_payload(filter, &stored)))
    }

    /// Where an entry of the store is. `ahead` is the number of entries before it.
    pub(crate) fn location_of(
        &self,
        stored_entry: StoredEntry,
        entry: EntryId,
        ahead: Option<u64>,
        obstacle: Option<Arc<Condition>>,
    ) -> MessageLocation {
        let message = stored_entry.message.as_ref().ok();
        match (stored_entry.deferred, stored_entry.dead_letter) {
            (_, Some(info)) => MessageLocation::DeadLetter { id: entry, info },
            (Some(info), None) => {
                let topology = self.runtime.topology.current();
                let served = topology.bindings.get(&entry.binding);
                let window = served.map(|binding| binding.config().spec.deferral.window);
                let next_try = served.zip(message);
                let next_try = next_try.and_then(|(binding, it)| binding.next_try(it));
                let is_stopped = obstacle
                    .as_ref()
                    .is_some_and(|one| one.severity != Severity::Info);
                MessageLocation::Deferred {
                    entry,
                    until: window.map(|window| info.first_refusal.after(window)),
                    next_try: next_try.filter(|_| !is_stopped),
                    info,
                    obstacle,
                }
            }
            (None, None) => {
                let topology = self.runtime.topology.current();
                let binding = topology.bindings.get(&entry.binding);
                MessageLocation::Queued {
                    in_flight: binding.is_some_and(|it| it.is_in_flight(stored_entry.seq)),
                    joins: (binding.zip(message))
                        .is_some_and(|(binding, message)| binding.next_try(message).is_some()),
                    entry,
                    ahead,
                    obstacle,
                }
            }
        }
    }
}
