//! Finds the originals of messages that a resend selects by their state.

use std::collections::BTreeSet;
use std::sync::Arc;

use bridge_core::{BindingKey, MessageId, Timestamp};
use bridge_trail::TrailQuery;

use super::Resend;
use crate::control::scan::{DeadLetterReader, ReadOrder};
use crate::control::{
    Control, ControlError, ControlShared, DeadLetter, DeadLetterFilter, MessageFilter,
    MessageState, Selection,
};

/// The most originals that a job has in memory, at about 30 bytes each.
const MAX_ORIGINALS: usize = 500_000;
const PAGE_SIZE: usize = 10_000;

/// The ids of the originals that `resend` is limited to; `None` if it has no such limit. Messages
/// from `started` on are results of the job itself, and do not count.
pub(super) async fn originals(
    shared: &Arc<ControlShared>,
    binding: &BindingKey,
    resend: &Resend,
    started: Timestamp,
) -> Result<Option<BTreeSet<MessageId>>, ControlError> {
    let mut ids = BTreeSet::new();
    let mut add = |id: MessageId, original: Option<MessageId>, cause: Option<MessageId>| {
        ids.extend((id.created_at() <= started).then(|| original.or(cause).unwrap_or(id)));
        let fits = ids.len() <= MAX_ORIGINALS;
        fits.then_some(())
            .ok_or(ControlError::TooManyOriginals(MAX_ORIGINALS))
    };
    let mut add_letter = |DeadLetter { stored, .. }| {
        add(
            stored.id,
            stored.original_id(),
            stored.cause.map(|cause| cause.id),
        )
    };
    let all = DeadLetterFilter::default();
    let filter = match (&resend.dead_letters, resend.filter.state) {
        (Some(Selection::Matching { filter, .. }), _) => filter,
        (None, Some(MessageState::DeadLetter)) => &all,
        (Some(Selection::Ids(entries)), _) => {
            for entry in entries.iter().filter(|it| it.binding == resend.binding) {
                shared
                    .dead_letter(entry)
                    .await?
                    .map(&mut add_letter)
                    .transpose()?;
            }
            return Ok(Some(ids));
        }
        (None, Some(state)) => {
            let filter = MessageFilter {
                which: TrailQuery {
                    route: Some(binding.route.clone()),
                    binding: Some(binding.binding.clone()),
                    since: resend.filter.which.since,
                    ..TrailQuery::default()
                },
                state: Some(state),
                ..MessageFilter::default()
            };
            let (control, mut cursor) = (Control::of(shared), None);
            loop {
                let page = control.locate(&filter, PAGE_SIZE, cursor.as_ref()).await?;
                if let Some(problem) = page.trail_problem.or(page.store_problem) {
                    return Err(ControlError::Failed(problem));
                }
                for found in page.messages {
                    add(found.id, found.original, found.cause)?;
                }
                cursor = page.next;
                if cursor.is_none() {
                    return Ok(Some(ids));
                }
            }
        }
        (None, None) => return Ok(None),
    };
    let mut reader = DeadLetterReader::new(ReadOrder::OldestFirst, binding.clone());
    while !reader.is_at_end {
        let entries = reader.read(&*shared.store, filter).await?.into_iter();
        entries
            .filter_map(|entry| entry.letter.ok()?)
            .try_for_each(&mut add_letter)?;
    }
    Ok(Some(ids))
}
