//! Turns the waiting messages of a removed binding into dead letters, if `on_removed` says so.

use bridge_core::{
    DeadLetterInfo, Move, MoveResult, ReadLimit, Reason, Seq, Store as _, StoreError, StoredEntry,
    View,
};
use bridge_trail::MessageOutcome;
use futures_util::future::join_all;
use tracing::{error, info};

use crate::binding::RunningBinding;
use crate::tap::TapEventKind;

/// How much is read and moved at a time.
const PAGE_LIMIT: ReadLimit = ReadLimit {
    entries: 256,
    bytes: 4 << 20,
};

/// Moves all waiting messages. Stops if the store fails, or if the binding is added to the
/// configuration again.
pub(super) async fn dead_letter_all(binding: &RunningBinding) {
    let mut moved = 0;
    for view in [View::Queue, View::Deferred] {
        let mut after = None;
        while binding.dead_letters_its_queue() {
            match dead_letter_page(binding, view, after).await {
                Ok((_, None)) => break,
                Ok((count, last)) => {
                    moved += count;
                    after = last;
                }
                Err(failure) => {
                    error!(
                        event = "removed_binding_kept",
                        binding = %binding.key(),
                        error = %failure,
                        moved,
                        "the store failed while the messages of a removed binding became dead \
                         letters: the others stay in its queue"
                    );
                    return;
                }
            }
        }
    }
    info!(
        event = "removed_binding_dead_lettered",
        binding = %binding.key(),
        moved,
        "the waiting messages of a removed binding are dead letters now"
    );
}

/// Moves a page of entries after `after`. Returns their number, and the last one.
async fn dead_letter_page(
    binding: &RunningBinding,
    view: View,
    after: Option<Seq>,
) -> Result<(usize, Option<Seq>), StoreError> {
    let page = binding
        .store
        .read(&binding.key(), view, after, PAGE_LIMIT)
        .await?;
    let last = page.last().map(|entry| entry.seq);
    let now = binding.clock.wall();
    let moves = page.iter().map(|StoredEntry { seq, deferred, .. }| {
        let refused = deferred.as_ref();
        let info = DeadLetterInfo {
            reason: Reason::BindingRemoved,
            reason_string: None,
            first_refusal: refused.map_or(now, |info| info.first_refusal),
            last_refusal: now,
            attempts: refused.map_or(0, |info| info.attempts),
        };
        binding.store.apply(Move::DeadLetter {
            binding: binding.key(),
            seq: *seq,
            info,
        })
    });
    let done = join_all(moves).await;
    let config = binding.config();
    let mut failure = None;
    for (entry, moved) in page.iter().zip(done) {
        match moved {
            Ok(MoveResult::NotFound) => continue,
            Ok(_) => {}
            // The other moves of this page may have succeeded.
            Err(error) => {
                failure = Some(error);
                continue;
            }
        }
        config.metrics.dead_lettered(Reason::BindingRemoved);
        if let Ok(stored) = &entry.message {
            let outcome = MessageOutcome::DeadLetter(Reason::BindingRemoved);
            let end = (outcome, Some(entry.seq), now);
            let took = now.since(stored.id.created_at());
            if config.taps.are_open() {
                config.show(
                    stored,
                    now,
                    (took, Some(took)),
                    TapEventKind::Ended(outcome),
                );
            }
            config.record(stored, None, end, took);
        }
    }
    match failure {
        Some(failure) => Err(failure),
        None => Ok((page.len(), last)),
    }
}
