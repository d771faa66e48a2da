//! Moving dead letters: back into the queue, or out of the store.
//!
//! Each call to the store is made under one short lock, so entries enter the queue in the order in
//! which the calls were made. If two calls want the same entry, the second one waits for the
//! outcome of the first (I21). Each move is finished by a task of its own, also when nobody waits
//! for it any more (I23).

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;

use bridge_core::{BoxFuture, MessageId, Move, MoveResult, StoreFuture, StoredMessage, Timestamp};
use bridge_runtime::operator::RunningBinding;
use futures_util::future::{self, FutureExt, join_all};
use parking_lot::MutexGuard;

use crate::recent::RecentMap;
use crate::{Control, ControlShared, EntryId, EntryOutcome};

/// What to do with a dead letter.
#[derive(Debug, Clone, Copy)]
pub(crate) enum DeadLetterAction {
    /// Put it back into the queue, with a new message id. `facts` is `None` if the store had no such
    /// entry a moment ago.
    Redrive {
        message_id: MessageId,
        facts: Option<MessageFacts>,
    },
    /// Change nothing; the outcome says what a redrive would do.
    DryRun { facts: Option<MessageFacts> },
    /// `exists` is false if the store had no such entry a moment ago. The store knows only numbers, and
    /// this number may belong to another message.
    Delete { exists: bool },
}

/// What decides whether a message can return to the queue. The default is for a message that cannot
/// be read.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct MessageFacts {
    pub(crate) size: u64,
    received: Timestamp,
    /// The period of the clock to which `received` belongs.
    clock_period: u32,
    /// The expiry interval in seconds.
    expiry: Option<u32>,
}

impl MessageFacts {
    pub(crate) fn of(stored: &StoredMessage) -> Self {
        Self {
            size: stored.message.size(),
            received: stored.received,
            clock_period: stored.id.clock_period(),
            expiry: stored.message.properties.message_expiry,
        }
    }
}

impl DeadLetterAction {
    /// The new `id` keeps the period of the old one, so that a correction of the clock still applies to the message.
    pub(crate) fn redrive(id: MessageId, facts: Option<MessageFacts>) -> Self {
        let message_id = facts.map_or(id, |it| id.with_clock_period(it.clock_period));
        Self::Redrive { message_id, facts }
    }
}

/// The running moves, and the latest redrives.
#[derive(Debug, Default)]
pub(crate) struct MoveTracker {
    /// Moves that the store has not answered yet.
    in_flight: BTreeMap<EntryId, future::Shared<BoxFuture<'static, EntryOutcome>>>,
    /// The latest redrives, with the new ids of the messages.
    redriven: RecentMap<EntryId, MessageId>,
}

impl MoveTracker {
    /// Whether the entry is being moved, or was redriven.
    pub(crate) fn contains(&self, letter: &EntryId) -> bool {
        self.in_flight.contains_key(letter) || self.redriven.get(letter).is_some()
    }
}

impl Control {
    /// The new id of the message, if this process has redriven the dead letter lately.
    pub fn redriven_as(&self, letter: &EntryId) -> Option<MessageId> {
        self.running().ok()?.moves().redriven.get(letter).copied()
    }
}

impl ControlShared {
    pub(crate) fn moves(&self) -> MutexGuard<'_, MoveTracker> {
        self.moves.lock()
    }

    /// Begins a move, and returns the future of its outcome. If this call is dropped before it
    /// returns, no move has begun.
    pub(crate) async fn begin_move(
        self: &Arc<Self>,
        letter: &EntryId,
        change: DeadLetterAction,
    ) -> BoxFuture<'static, EntryOutcome> {
        loop {
            let in_flight: Vec<_> = {
                let mut moves = self.moves();
                match self.request_move(&mut moves, letter, change) {
                    Ok(outcome) => return outcome,
                    Err(EntryOutcome::QueueFull) => {}
                    Err(outcome) => return ready(outcome).boxed(),
                }
                let here = |other: &EntryId| other.binding == letter.binding;
                let in_flight = moves.in_flight.iter().filter(|(other, _)| here(other));
                in_flight.map(|(_, outcome)| outcome.clone()).collect()
            };
            if in_flight.is_empty() {
                return ready(EntryOutcome::QueueFull).boxed();
            }
            // A finished redrive counts twice until its task has ended: once in the queue, and once
            // as reserved room. So wait for the running moves, and then try again.
            join_all(in_flight).await;
        }
    }

    /// Asks the store for a move. Returns an error if the outcome is known without the store.
    fn request_move(
        self: &Arc<Self>,
        moves: &mut MoveTracker,
        letter: &EntryId,
        change: DeadLetterAction,
    ) -> Result<BoxFuture<'static, EntryOutcome>, EntryOutcome> {
        if let Some(message_id) = moves.redriven.get(letter).copied() {
            return Err(EntryOutcome::AlreadyRedriven { message_id });
        }
        if let Some(first) = moves.in_flight.get(letter) {
            let (shared, first, letter) = (self.clone(), first.clone(), letter.clone());
            return Ok(async move {
                match first.await {
                    EntryOutcome::Deleted => EntryOutcome::NotFound,
                    EntryOutcome::Unanswered => EntryOutcome::Unanswered,
                    _ => shared.begin_move(&letter, change).await.await,
                }
            }
            .boxed());
        }
        if self.runtime.stopping.is_cancelled() {
            return Err(EntryOutcome::Stopping);
        }
        let served = self.runtime.topology.binding(&letter.binding);
        let EntryId { binding, seq, .. } = letter.clone();
        let wanted = match change {
            DeadLetterAction::Redrive { facts, .. } | DeadLetterAction::DryRun { facts } => {
                let facts = facts.ok_or(EntryOutcome::NotFound)?;
                let served = served.as_ref().ok_or(EntryOutcome::BindingNotFound)?;
                // In the queue, `on_expired` could drop the message, and nothing would be left.
                if served.has_expired(facts.received, facts.expiry) {
                    return Err(EntryOutcome::Expired);
                }
                if !served.reserve(facts.size) {
                    return Err(EntryOutcome::QueueFull);
                }
                let DeadLetterAction::Redrive { message_id: id, .. } = change else {
                    served.redriven(facts.size, None);
                    return Err(EntryOutcome::WouldMove);
                };
                Move::Redrive { binding, seq, id }
            }
            DeadLetterAction::Delete { exists: false } => return Err(EntryOutcome::NotFound),
            DeadLetterAction::Delete { exists: true } => Move::Delete { binding, seq },
        };
        let answer = self.runtime.store.apply(wanted);
        let concluded = self
            .clone()
            .finish_move(letter.clone(), change, served, answer);
        let outcome = self.runtime.tasks.spawn(concluded);
        let outcome = outcome.map(|outcome| outcome.unwrap_or(EntryOutcome::Unanswered));
        let outcome = outcome.boxed().shared();
        moves.in_flight.insert(letter.clone(), outcome.clone());
        Ok(outcome.boxed())
    }

    /// Waits for the answer of the store. Then updates the binding, the counters and the list of
    /// moves.
    async fn finish_move(
        self: Arc<Self>,
        letter: EntryId,
        change: DeadLetterAction,
        binding: Option<Arc<RunningBinding>>,
        answer: StoreFuture<MoveResult>,
    ) -> EntryOutcome {
        let answer = tokio::select! {
            biased;
            answer = answer => answer,
            // The move stays in the list, so that another call for the same entry gets the same
            // outcome.
            () = self.runtime.given_up.cancelled() => return EntryOutcome::Unanswered,
        };
        if let (DeadLetterAction::Redrive { facts, .. }, Some(binding)) = (change, &binding) {
            let moved = match answer {
                Ok(MoveResult::Done { seq }) => Some(seq),
                _ => None,
            };
            binding.redriven(facts.unwrap_or_default().size, moved);
        }
        let mut moves = self.moves();
        moves.in_flight.remove(&letter);
        match (answer, change) {
            (Ok(MoveResult::Done { seq }), DeadLetterAction::Redrive { message_id, .. }) => {
                let outcome = EntryOutcome::Moved {
                    message_id,
                    seq,
                    verdict: None,
                    waits: None,
                };
                self.runtime
                    .count_redrive(&letter.binding, outcome.as_str());
                moves.redriven.insert(letter, message_id);
                outcome
            }
            (Ok(MoveResult::Done { .. }), _) => {
                self.runtime.count_deleted(&letter.binding);
                if let Some(binding) = binding {
                    // There may be room now for a message that the binding holds.
                    binding.wake();
                }
                EntryOutcome::Deleted
            }
            (Ok(MoveResult::NotFound), _) => EntryOutcome::NotFound,
            (Err(failure), _) => failure.into(),
        }
    }
}
