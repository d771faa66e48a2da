//! Searching messages that have left the bridge: the records of the trail.

use std::io;
use std::time::{Duration, Instant};

use bridge_core::{ClockHistory, Timestamp};
use bridge_trail::{
    PayloadDigest, SearchResult, Trail, TrailGap, TrailPosition, TrailQuery, TrailRecord,
};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::SearchGap;
use super::cursor::{FindCursor, LateRecords, SearchProgress};
use super::{
    FoundMessage, MessageFilter, MessageLocation, MessageState, SearchBatch, TIME_BUDGET, facts_of,
};
use crate::{ControlError, ControlShared, EntryId};

/// How long a search waits until the latest records are written.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
/// The same for the records of other replicas, which write once a second, and how often it looks.
const REPLICAS_TIMEOUT: Duration = Duration::from_secs(2);
const REPLICAS_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a search waits until no other search reads the trail.
pub(super) const SEARCH_LOCK_TIMEOUT: Duration = Duration::from_secs(10);

/// What a search knows about the trail, apart from the records.
#[derive(Default)]
pub(super) struct TrailState {
    pub(super) begins: Option<Timestamp>,
    pub(super) gaps: Vec<TrailGap>,
    pub(super) is_incomplete: bool,
    pub(super) is_late: bool,
    /// The position of the next record, if that record could match the search.
    pub(super) end: Option<TrailPosition>,
    /// Why the trail could not be searched.
    pub(super) problem: Option<String>,
    /// Why a shared store could not be read. It is not asked again for this page.
    pub(super) store_problem: Option<String>,
}

impl ControlShared {
    /// Finds messages that have left the bridge: at least `enough`, unless there are fewer or the
    /// time is over.
    pub(super) async fn find_in_trail(
        &self,
        filter: &MessageFilter,
        enough: usize,
        from: &FindCursor,
        trail: &mut TrailState,
    ) -> Result<SearchBatch<TrailPosition>, ControlError> {
        let mut batch = SearchBatch::empty();
        let end = filter.state.map(MessageState::end);
        if from.left == SearchProgress::End || end == Some(None) || !filter.entries.is_empty() {
            let reading = self.runtime.trail.clone();
            trail.begins = spawn_blocking(move || reading.begins())
                .await
                .unwrap_or_default();
            return Ok(batch);
        }
        // Later pages are about earlier records. A slow storage must not hold up the search.
        if from.left == SearchProgress::Start {
            trail.is_late = !self.flush_trail().await;
        }
        let mut query = TrailQuery {
            end: end.flatten(),
            before: match from.left {
                SearchProgress::After(position) => Some(position),
                SearchProgress::Start | SearchProgress::End => None,
            },
            from: match from.late {
                LateRecords::Now(from) => from,
                LateRecords::None | LateRecords::Later(_) => TrailPosition::default(),
            },
            ..filter.which.clone()
        };
        let began = self.runtime.clock.monotonic();
        loop {
            let found = match self
                .search_trail(query.clone(), enough.saturating_mul(2))
                .await
            {
                Ok(found) => found,
                Err(problem) => {
                    // The waiting messages are shown anyway.
                    trail.problem = Some(problem.to_string());
                    return Ok(batch);
                }
            };
            trail.begins = found.begins;
            trail.end.get_or_insert(found.end);
            for gap in found.gaps {
                if !trail.gaps.contains(&gap) {
                    trail.gaps.push(gap);
                }
            }
            trail.is_incomplete |= found.is_incomplete;
            batch.damaged += found.damaged;
            batch.next = found
                .next
                .map_or(SearchProgress::End, SearchProgress::After);
            for (at, record) in found.records {
                let message = self.recorded(filter, record, trail).await?;
                batch.found.extend(message.map(|message| (message, at)));
            }
            query.before = found.next;
            if found.next.is_none()
                || batch.found.len() >= enough
                || self.runtime.clock.monotonic() >= began + TIME_BUDGET
            {
                return Ok(batch);
            }
        }
    }

    /// Waits until the trail has the records that all replicas have made so far. Returns `false` if this takes too long.
    pub(crate) async fn flush_trail(&self) -> bool {
        let written = tokio::join!(
            timeout(FLUSH_TIMEOUT, self.runtime.trail.flush()),
            timeout(
                REPLICAS_TIMEOUT,
                self.replicas_have_written(Trail::replicas_have_written)
            ),
        );
        written == (Ok(true), Ok(true))
    }

    /// Waits until the archive has the messages that all replicas have received so far. Returns
    /// `false` if this takes too long.
    pub(crate) async fn flush_archive(&self) -> bool {
        let ask = |trail: &Trail, since| trail.archive().replicas_have_written(since);
        let written = tokio::join!(
            timeout(FLUSH_TIMEOUT, self.runtime.trail.archive().flush()),
            timeout(REPLICAS_TIMEOUT, self.replicas_have_written(ask)),
        );
        written == (Ok(true), Ok(true))
    }

    /// Waits until `ask` says that the other replicas have written what they have now. Returns
    /// `false` if the storage cannot be read.
    async fn replicas_have_written(&self, ask: fn(&Trail, Instant) -> io::Result<bool>) -> bool {
        let since = Instant::now();
        while self.runtime.trail.is_shared() {
            let trail = self.runtime.trail.clone();
            match spawn_blocking(move || ask(&trail, since)).await {
                Ok(Ok(true)) => break,
                Ok(Ok(false)) => sleep(REPLICAS_POLL_INTERVAL).await,
                _ => return false,
            }
        }
        true
    }

    pub(crate) async fn search_trail(
        &self,
        query: TrailQuery,
        most: usize,
    ) -> Result<SearchResult, SearchGap> {
        // Only one search reads the trail at a time, because a search may read a gigabyte. This
        // also holds after its client has disconnected.
        let turn = timeout(SEARCH_LOCK_TIMEOUT, self.searching.clone().lock_owned()).await;
        let turn = turn.map_err(|_| SearchGap::Busy)?;
        let trail = self.runtime.trail.clone();
        let searched = spawn_blocking(move || {
            let _turn = turn;
            trail.search(&query, most)
        });
        Ok(searched.await??)
    }

    /// The message of a record; `None` for a dead letter that the search of the store already
    /// finds, and for a former one if the search is for dead letters.
    async fn recorded(
        &self,
        filter: &MessageFilter,
        record: TrailRecord,
        trail: &mut TrailState,
    ) -> Result<Option<FoundMessage>, ControlError> {
        let (entry, mut found) = (record.entry, left(record, &filter.which.clock));
        let Some((seq, binding)) = entry.zip(found.binding.clone()) else {
            return Ok((!filter.names_entries()).then_some(found));
        };
        let id = EntryId::new(&binding, seq, found.id);
        let answer = match trail.store_problem.take() {
            Some(problem) => Err(problem),
            None => {
                (self.ask_store(self.dead_letter_entry(&id)).await?).map_err(|gap| gap.to_string())
            }
        };
        let dead_letter = match answer {
            Ok(dead_letter) => dead_letter,
            Err(problem) => {
                trail.store_problem = Some(problem);
                // With its entry, the message would be shown as a dead letter that is gone.
                if let MessageLocation::Left { dead_letter, .. } = &mut found.place {
                    *dead_letter = None;
                }
                return Ok((!filter.names_entries()).then_some(found));
            }
        };
        if let Some(stored_entry) = dead_letter {
            let facts = Some(facts_of(&stored_entry));
            if !filter.matches_entry(&id.binding, facts) {
                return Ok(None);
            }
            if let Ok(stored) = &stored_entry.message
                && self.matches(
                    filter,
                    &id.binding,
                    (stored, facts),
                    self.sent_to(&id.binding, stored).as_ref(),
                )
            {
                return Ok(None);
            }
            // The search of the store does not find this dead letter: only the trail knows its
            // topic at the destination, its key, or its earlier id.
            found.place = self.location_of(stored_entry, id, None, None);
        } else if filter.state == Some(MessageState::DeadLetter) || filter.names_entries() {
            // It was redriven or deleted later.
            return Ok(None);
        }
        Ok(Some(found))
    }
}

fn left(record: TrailRecord, clock: &ClockHistory) -> FoundMessage {
    let entry = record.message_path.binding.clone().zip(record.entry);
    let (received, ended) = record.true_times(clock);
    FoundMessage {
        id: record.id,
        cause: record.cause,
        original: record.original.filter(|_| !record.is_emitted()),
        is_resent: record.is_resent,
        is_emitted: record.is_emitted(),
        received,
        binding: record.message_path.binding,
        session: record.message_path.session,
        topic: record.message_path.topic,
        sent_to: record.message_path.sent_to,
        key: record.key,
        size: record.size,
        digest: Some(record.digest).filter(|it| *it != PayloadDigest::default()),
        place: MessageLocation::Left {
            ended,
            took: record.took,
            outcome: record.outcome,
            digest: record.digest,
            dead_letter: entry.map(|(binding, seq)| EntryId::new(&binding, seq, record.id)),
        },
        stored: None,
    }
}
