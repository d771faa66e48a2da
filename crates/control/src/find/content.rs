//! Searching for what messages say.
//!
//! ```text
//!   archive ─► some originals ─► their outcomes, by id ─┐
//!      ▲                                                │
//!      └────────────────────────────────────────────────┘
//!   end of the archive ─► the payloads of waiting messages and dead letters
//! ```
//!
//! Each page is short, so a client can show the progress, and cancels by not asking for the next one.

use std::collections::HashMap;
use std::io;
use std::iter::successors;
use std::time::{Duration, Instant};

use bridge_core::Timestamp;
use bridge_runtime::RouteSpec;
use bridge_trail::{
    ArchiveQuery, ArchivedMessage, GapCause, PayloadDigest, TrailGap, TrailPosition, TrailQuery,
};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::cursor::{ContentPosition, ContentStage, FindCursor, SearchProgress};
use super::trail::SEARCH_LOCK_TIMEOUT;
use super::{ContentFilter, FoundMessage, FoundPage, MessageFilter};
use crate::{Control, ControlError, ControlShared};

/// How long one page reads the archive.
const TIME_BUDGET: Duration = Duration::from_secs(1);
/// The most originals of one page. The cursor has their ids.
const MAX_ORIGINALS: usize = 50;
/// A page ends early when its originals have this many bytes (I34).
const MAX_ORIGINAL_BYTES: u64 = 1 << 20;
/// The trail and the archive of one start of the bridge begin within this time.
const SAME_START: Duration = Duration::from_secs(5);

/// What one page of a search by content has found in the archive, and what it could not search.
#[derive(Debug, Clone, Default)]
pub struct ArchiveSearch {
    /// The matching originals, the newest first. This page and the next ones have their outcomes.
    pub originals: Vec<ArchivedMessage>,
    /// How many archived messages the page has searched.
    pub searched: u64,
    /// How much of the archive is searched, from 0 to 100; `None` if the page has not read it.
    pub percent: Option<u8>,
    /// Whether the bridge has no archive.
    pub is_off: bool,
    /// When the archive begins; only the first page says this.
    pub begins: Option<Timestamp>,
    /// What the archive lacks.
    pub gaps: Vec<TrailGap>,
    /// Whether the latest messages may be missing, because they are not written yet.
    pub is_late: bool,
    /// Why the archive could not be searched.
    pub problem: Option<String>,
    /// On how many messages the condition has failed, and its first error.
    pub failures: Option<(u64, String)>,
}

/// The routes that have a binding of a selection.
#[derive(Debug)]
pub(crate) struct NamedRoutes<'a> {
    pub(crate) all: Vec<&'a RouteSpec>,
    /// Whether the selection names a route or a binding.
    is_narrowed: bool,
}

// === impl NamedRoutes ===

impl<'a> NamedRoutes<'a> {
    pub(crate) fn of(routes: &'a [RouteSpec], which: &TrailQuery) -> Self {
        let is_named = |route: &&RouteSpec| route.keys().any(|key| which.matches_binding(&key));
        Self {
            all: routes.iter().filter(is_named).collect(),
            is_narrowed: which.route.is_some() || which.binding.is_some(),
        }
    }

    /// Whether the configuration lacks the route. Then the archive cannot say which messages that route took.
    const fn are_unknown(&self) -> bool {
        self.all.is_empty()
    }

    /// Whether the selection names no route, or one that takes `original`.
    pub(crate) fn may_take(&self, original: &ArchivedMessage) -> bool {
        !self.is_narrowed || self.all.iter().any(|route| route.takes_archived(original))
    }
}

// === impl MessageFilter ===

impl MessageFilter {
    /// Whether the filter selects all originals of its binding that have arrived in its period.
    pub(crate) fn selects_only_by_time(&self) -> bool {
        let which = &self.which;
        which.topics.is_empty()
            && which.ids.is_empty()
            && which.key.is_none()
            && which.digest.is_none()
            && self.content.is_empty()
    }

    /// The part of the filter that a scan of the archive checks. [`selects_original`] checks the rest.
    pub(crate) fn archive_query(&self) -> ArchiveQuery {
        let clock = self.which.clock.clone();
        let times = self
            .which
            .ids
            .iter()
            .flat_map(|id| [id.created_at(), clock.arrival_of(*id).time]);
        let after_last = times.max().map(|last| last.after(Duration::from_millis(1)));
        // An original has arrived before its dead letter was given up.
        let ends = [self.which.until, self.given_up.until, after_last];
        ArchiveQuery {
            since: self.which.begins(),
            until: ends.into_iter().flatten().min(),
            clock,
            text: self.content.text_in_bytes(),
            ..ArchiveQuery::default()
        }
    }
}

/// Whether `filter` selects a message that its scan has found. `routes` say where its key is.
pub(crate) fn selects_original<'a>(
    filter: &MessageFilter,
    routes: impl IntoIterator<Item = &'a RouteSpec>,
    original: &ArchivedMessage,
) -> bool {
    let (which, message) = (&filter.which, &original.message);
    let has_key = |route: &RouteSpec| {
        let key = route
            .trail_key
            .as_ref()
            .filter(|_| route.takes_archived(original));
        key.is_some_and(|key| which.matches_key(key.of(message).as_deref()))
    };
    which.matches_message(original.id, original.id.created_at(), [None; 2])
        && which.topics.matches_either(&message.topic, None)
        && (which.key.is_none() || routes.into_iter().any(has_key))
        && (which.digest).is_none_or(|digest| digest == PayloadDigest::of(&message.payload))
        && filter.content.matches_original(
            original,
            which.clock.arrival(original.id, original.received),
        )
}

// === impl Control ===

impl Control {
    /// Runs in a thread of its own, because an expression may take milliseconds for each message.
    pub(super) async fn find_by_content(
        &self,
        filter: &MessageFilter,
        limit: usize,
        cursor: Option<&FindCursor>,
    ) -> Result<FoundPage, ControlError> {
        let turn = self.running()?.searching_content.clone().lock_owned();
        let turn = timeout(SEARCH_LOCK_TIMEOUT, turn).await;
        let turn = turn.map_err(|_| {
            ControlError::Archive("other searches take too long; try again".to_owned())
        })?;
        let (control, filter, from) = (self.clone(), filter.clone(), cursor.cloned());
        let page = spawn_blocking(move || {
            let _turn = turn;
            control.content_page(
                &Handle::current(),
                &filter,
                limit.max(1),
                from.unwrap_or_default(),
            )
        });
        page.await
            .map_err(|failure| ControlError::Failed(failure.to_string()))?
    }

    /// This call blocks the thread.
    fn content_page(
        &self,
        runtime: &Handle,
        filter: &MessageFilter,
        limit: usize,
        mut from: FindCursor,
    ) -> Result<FoundPage, ControlError> {
        let shared = self.running()?;
        let (mut at, mut search) = (
            from.content.take().unwrap_or_default(),
            ArchiveSearch::default(),
        );
        if at.stage == ContentStage::Archive {
            shared.search_archive(runtime, filter, limit, &mut at, &mut search);
        }
        // A stop does not wait for a search.
        let locate = |filter: &MessageFilter, from: &FindCursor| {
            let page =
                shared
                    .runtime
                    .stopping
                    .run_until_cancelled(self.locate(filter, limit, Some(from)));
            runtime.block_on(page).ok_or(ControlError::Stopping)?
        };
        let mut page = match at.stage {
            ContentStage::Archive => FoundPage::default(),
            ContentStage::Outcomes => {
                let outcomes = MessageFilter {
                    which: TrailQuery {
                        ids: at.originals.clone(),
                        route: filter.which.route.clone(),
                        binding: filter.which.binding.clone(),
                        former_names: filter.which.former_names.clone(),
                        clock: filter.which.clock.clone(),
                        ..TrailQuery::default()
                    },
                    content: ContentFilter::default(),
                    ..filter.clone()
                };
                let mut page = locate(&outcomes, &from)?;
                name_originals(&mut page.messages);
                page
            }
            ContentStage::Waiting => {
                from.left = SearchProgress::End;
                locate(filter, &from)?
            }
        };
        search.failures = filter.content.take_failures();
        let next_stage = match (&page.next, at.stage, &at.archive) {
            (Some(_), stage, _) => Some(stage),
            (None, ContentStage::Waiting, _) => None,
            (None, _, SearchProgress::End) => Some(ContentStage::Waiting),
            (None, ..) => Some(ContentStage::Archive),
        };
        page.next = next_stage.map(|stage| FindCursor {
            content: Some(ContentPosition { stage, ..at }),
            ..page.next.take().unwrap_or_default()
        });
        page.archive = Some(search);
        Ok(page)
    }
}

// === impl ControlShared ===

impl ControlShared {
    /// When the archive begins, and its gaps in the period of `query`. This call blocks the thread.
    pub(crate) fn archive_gaps(
        &self,
        query: &ArchiveQuery,
    ) -> io::Result<(Option<Timestamp>, Vec<TrailGap>)> {
        let trail = &self.runtime.trail;
        let (begins, mut gaps) = trail.archive().coverage(query)?;
        // Nothing is missing before the beginning only if the trail shows that no message has come before it.
        let before = TrailQuery {
            since: query.since,
            until: begins,
            clock: query.clock.clone(),
            ..TrailQuery::default()
        };
        let covers_it =
            (trail.begins().zip(begins)).is_some_and(|(ran, kept)| ran.since(kept) < SAME_START);
        let is_early = gaps
            .iter()
            .any(|gap| gap.cause == GapCause::BeforeBeginning);
        if is_early && covers_it {
            // A result of a step has not come from a source, and its time may be that of a wrong clock.
            let mut has_come = false;
            trail.visit(&before, |record| {
                has_come = !record.is_emitted();
                !has_come
            })?;
            gaps.retain(|gap| has_come || gap.cause != GapCause::BeforeBeginning);
        }
        Ok((begins, gaps))
    }

    /// Reads the archive from `at` for one page, and moves `at` on. This call blocks the thread.
    fn search_archive(
        &self,
        runtime: &Handle,
        filter: &MessageFilter,
        limit: usize,
        at: &mut ContentPosition,
        search: &mut ArchiveSearch,
    ) {
        let archive = self.runtime.trail.archive();
        let mut query = filter.archive_query();
        if archive.is_off() {
            search.problem = archive.problem();
            search.is_off = search.problem.is_none();
        }
        let mut read = || match at.archive {
            SearchProgress::End => Ok(None),
            _ if archive.is_off() => Ok(None),
            SearchProgress::Start => {
                search.is_late = !runtime.block_on(self.flush_archive());
                (search.begins, search.gaps) = archive.coverage(&query)?;
                self.scan_archive(&query, filter, limit, search)
            }
            SearchProgress::After(position) => {
                query.after = Some(position);
                self.scan_archive(&query, filter, limit, search)
            }
        };
        // The waiting messages are searched anyway.
        let end = read().unwrap_or_else(|error| {
            search.problem = Some(error.to_string());
            None
        });
        at.archive = end.map_or(SearchProgress::End, SearchProgress::After);
        if !search.originals.is_empty() {
            at.originals = search.originals.iter().map(|it| it.id).collect();
            at.stage = ContentStage::Outcomes;
        } else if end.is_none() {
            at.stage = ContentStage::Waiting;
        }
    }

    /// Returns where the next page continues; `None` at the end of the archive.
    fn scan_archive(
        &self,
        query: &ArchiveQuery,
        filter: &MessageFilter,
        limit: usize,
        search: &mut ArchiveSearch,
    ) -> io::Result<Option<TrailPosition>> {
        let topology = self.runtime.topology.current();
        let routes = NamedRoutes::of(&topology.routes, &filter.which);
        let (began, mut bytes) = (Instant::now(), 0);
        let mut scan = self.runtime.trail.archive().scan(query)?;
        while let Some(block) = scan.next_block()? {
            (search.searched, search.percent) =
                (search.searched + block.count, Some(scan.percent()));
            search.gaps.extend(block.gap);
            for (position, original) in block.messages {
                if (routes.are_unknown() || routes.may_take(&original))
                    && selects_original(filter, routes.all.iter().copied(), &original)
                {
                    bytes += original.message.size();
                    search.originals.push(original);
                }
                if search.originals.len() >= limit.min(MAX_ORIGINALS)
                    || bytes >= MAX_ORIGINAL_BYTES
                    || began.elapsed() >= TIME_BUDGET
                {
                    return Ok(Some(position));
                }
            }
            if began.elapsed() >= TIME_BUDGET {
                return Ok(Some(block.end));
            }
        }
        search.percent = Some(100);
        Ok(None)
    }
}

/// Names the original of each message that was only redriven, by the causes of the others.
fn name_originals(messages: &mut [FoundMessage]) {
    let causes: HashMap<_, _> = messages
        .iter()
        .filter_map(|it| Some((it.id, it.cause?)))
        .collect();
    for message in messages.iter_mut().filter(|it| it.original.is_none()) {
        let earlier = successors(message.cause, |id| causes.get(id).copied());
        message.original = earlier.take(causes.len()).last();
    }
}
