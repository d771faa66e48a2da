//! Finds the originals of messages that a resend selects by their state.

use std::collections::{BTreeSet, HashMap};
use std::iter::from_fn;
use std::sync::Arc;

use bridge_core::{BindingKey, MessageId, Timestamp};
use bridge_trail::{GapCause, TrailGap, TrailQuery};

use super::Resend;
use super::reader::{NOT_FOUND, ResendBatch};
use crate::scan::{DeadLetterReader, ReadOrder};
use crate::{
    Control, ControlError, ControlShared, DeadLetter, DeadLetterFilter, FindCursor, FoundPage,
    MessageFilter, MessageLocation, MessageState, Selection,
};

/// The most originals that a job has in memory, at about 30 bytes each.
const MAX_ORIGINALS: usize = 500_000;
const PAGE_SIZE: usize = 10_000;
/// How many ids one search in the trail has.
const IDS_PER_SEARCH: usize = 200;

/// Collects the ids of originals.
struct OriginalIds<'a> {
    control: Control,
    binding: &'a BindingKey,
    selection: &'a MessageFilter,
    /// Later messages are results of the job itself.
    started: Timestamp,
    counted_at: Option<Timestamp>,
    originals: BTreeSet<MessageId>,
    /// Dead letters that were redriven, and may have been redriven from an earlier one themselves.
    redriven: BTreeSet<MessageId>,
}

/// The ids of the originals that `resend` is limited to; `None` if it has no such limit. `report` gets
/// what could not be read.
pub(super) async fn originals(
    shared: &Arc<ControlShared>,
    binding: &BindingKey,
    resend: &Resend,
    started: Timestamp,
    report: &mut ResendBatch,
) -> Result<Option<BTreeSet<MessageId>>, ControlError> {
    let mut ids = OriginalIds {
        control: Control::of(shared),
        binding,
        selection: &resend.filter,
        started,
        counted_at: resend.counted_at,
        originals: BTreeSet::new(),
        redriven: BTreeSet::new(),
    };
    let all = DeadLetterFilter {
        reason: resend.filter.given_up.reason,
        ..DeadLetterFilter::default()
    };
    let filter = match (&resend.dead_letters, resend.filter.state) {
        (Some(Selection::Matching { filter, .. } | Selection::All(filter)), _) => Some(filter),
        (None, Some(MessageState::DeadLetter)) => Some(&all),
        (Some(Selection::Ids(entries)), _) => {
            for entry in entries.iter().filter(|it| it.binding == resend.binding) {
                match shared.dead_letter(entry).await? {
                    Some(letter) => ids.add_letter(&letter)?,
                    None => report.failed.push((NOT_FOUND, 1)),
                }
            }
            None
        }
        (None, Some(state)) => {
            ids.add_all_in(state, report).await?;
            None
        }
        (None, None) => return Ok(None),
    };
    let mut reader = DeadLetterReader::new(ReadOrder::OldestFirst, binding.clone());
    while let Some(filter) = filter.filter(|_| !reader.is_at_end) {
        for entry in reader.read(shared, filter).await? {
            match entry.letter {
                Ok(Some(letter)) => ids.add_letter(&letter)?,
                // Somebody has just redriven or deleted it.
                Ok(None) => {}
                Err(_) => report.failed.push((NOT_FOUND, 1)),
            }
        }
    }
    ids.follow_redrives().await?;
    Ok(Some(ids.originals))
}

impl OriginalIds<'_> {
    /// Whether the count has seen a message that has been in its state `since` then.
    fn was_counted(&self, since: Timestamp) -> bool {
        self.counted_at.is_none_or(|at| since <= at)
    }

    fn add_letter(&mut self, letter: &DeadLetter) -> Result<(), ControlError> {
        let facts = Some((
            letter.id.seq,
            letter.id.tag,
            Some(&letter.info),
            Some(letter.stored.id),
        ));
        if !self.selection.matches_entry(self.binding, facts)
            || !self.was_counted(letter.info.last_refusal)
        {
            return Ok(());
        }
        let stored = &letter.stored;
        let cause = stored.cause.map(|cause| cause.id);
        let original = stored
            .original_id()
            .or(cause.filter(|_| stored.redrives() == 1));
        self.add(stored.id, original, cause)
    }

    fn add(
        &mut self,
        id: MessageId,
        original: Option<MessageId>,
        cause: Option<MessageId>,
    ) -> Result<(), ControlError> {
        match (original, cause) {
            _ if self.selection.which.clock.arrival_of(id).for_comparison() > self.started => {}
            (None, Some(cause)) => self.redriven.extend([cause]),
            _ => self.add_original(original.unwrap_or(id)),
        }
        let fits = self.originals.len() + self.redriven.len() <= MAX_ORIGINALS;
        fits.then_some(())
            .ok_or(ControlError::TooManyOriginals(MAX_ORIGINALS))
    }

    fn add_original(&mut self, id: MessageId) {
        if self
            .selection
            .which
            .matches_message(id, id.created_at(), [None; 2])
        {
            self.originals.insert(id);
        }
    }

    async fn add_all_in(
        &mut self,
        state: MessageState,
        report: &mut ResendBatch,
    ) -> Result<(), ControlError> {
        let mut filter = self.filter(Vec::new());
        (filter.which.since, filter.state) = (self.selection.which.since, Some(state));
        let mut cursor = None;
        loop {
            let page = self.page(&filter, cursor.as_ref()).await?;
            let is_loss = |gap: &&TrailGap| {
                !matches!(gap.cause, GapCause::Stopped | GapCause::BeforeBeginning)
            };
            for gap in page.trail_gaps.iter().filter(is_loss) {
                // Each page names the gaps again, and old records are always deleted.
                match gap.to_string() {
                    why if report.notes.contains(&why) => {}
                    why if gap.cause == GapCause::Retention && filter.which.since.is_none() => {
                        report.notes.push(why);
                    }
                    why => report.add_incomplete(why),
                }
            }
            for found in page.messages {
                let since = match &found.place {
                    MessageLocation::Left { ended, .. } => *ended,
                    MessageLocation::Deferred { info, .. } => info.first_refusal,
                    _ => found.received,
                };
                if self.was_counted(since) {
                    self.add(found.id, found.original, found.cause)?;
                }
            }
            cursor = page.next;
            if cursor.is_none() {
                return Ok(());
            }
        }
    }

    /// A redriven message knows only its previous id. The trail knows the ids before that.
    async fn follow_redrives(&mut self) -> Result<(), ControlError> {
        let mut followed = BTreeSet::new();
        while !self.redriven.is_empty() {
            let ids = from_fn(|| self.redriven.pop_last())
                .take(IDS_PER_SEARCH)
                .collect();
            let (filter, mut causes, mut cursor) = (self.filter(ids), HashMap::new(), None);
            loop {
                let page = self.page(&filter, cursor.as_ref()).await?;
                causes.extend(
                    page.messages
                        .iter()
                        .filter_map(|it| Some((it.id, it.cause?))),
                );
                cursor = page.next;
                if cursor.is_none() {
                    break;
                }
            }
            for id in filter.which.ids {
                // An imported dead letter could name any cause, also itself.
                match causes.remove(&id).filter(|_| followed.insert(id)) {
                    Some(cause) => self.redriven.extend([cause]),
                    None => self.add_original(id),
                }
            }
        }
        Ok(())
    }

    fn filter(&self, ids: Vec<MessageId>) -> MessageFilter {
        MessageFilter {
            which: TrailQuery {
                route: Some(self.binding.route.clone()),
                binding: Some(self.binding.binding.clone()),
                ids,
                clock: self.selection.which.clock.clone(),
                ..TrailQuery::default()
            },
            ..MessageFilter::default()
        }
    }

    async fn page(
        &self,
        filter: &MessageFilter,
        cursor: Option<&FindCursor>,
    ) -> Result<FoundPage, ControlError> {
        let mut page = self.control.locate(filter, PAGE_SIZE, cursor).await?;
        match page.trail_problem.take().or(page.store_problem.take()) {
            Some(problem) => Err(ControlError::Failed(problem)),
            None => Ok(page),
        }
    }
}
