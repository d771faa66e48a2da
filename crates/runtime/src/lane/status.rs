//! The state of a binding, for status requests and for the log.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{LinkState, Timestamp};

use super::entries::EntryGroup;
use super::entry::{DeliveryState, EntryOrigin, LaneEntry};
use super::{Lane, LanePhase, UsageFn};
use crate::DeliveryMode;
use crate::head_refusals::HeadRefusals;

/// If the store has not answered after this time, the disk hangs and is not only slow.
const STORE_HANG_TIMEOUT: Duration = Duration::from_secs(60);
/// The destination is too slow if a message has waited this long in the queue.
const SLOW_AFTER: Duration = Duration::from_secs(1);

/// The state of a binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LaneStatus {
    pub(crate) phase: LanePhase,
    /// Whether the latest attempt to publish the first message of the queue failed (I12).
    pub(crate) head_failed: bool,
    /// The refusals, if the first message was refused.
    pub(crate) held: Option<Arc<HeadRefusals>>,
    /// Messages of the binding that have not settled, and messages of the queue that are being
    /// sent.
    pub(crate) open: u64,
    /// Messages that were given up, but cannot be stored as dead letters yet.
    pub(crate) held_dead_letters: u64,
    /// When the first of them was given up.
    pub(crate) held_dead_letters_since: Option<Timestamp>,
    /// Messages that have failed without a verdict.
    pub(crate) counted: u64,
    /// Since when an operator has paused the binding.
    pub(crate) paused: Option<Timestamp>,
}

impl Lane {
    pub(crate) fn phase(&self) -> LanePhase {
        let halted = match self.link.get() {
            _ if self.lifecycle.paused().is_some() => LanePhase::Paused,
            LinkState::Overloaded => LanePhase::Overloaded,
            LinkState::Down => LanePhase::LinkDown,
            LinkState::Up { .. } if self.head.is_blocked(self.now()) => LanePhase::Blocked,
            LinkState::Up { .. } => {
                let replays = self.config.mode == DeliveryMode::Outbox
                    || self.has_queue()
                    || self.is_slow()
                    || self.deferrals.pending() > 0
                    || !self.prefetcher.knows_deferrals()
                    || self
                        .entries
                        .first(EntryGroup::Writing)
                        .is_some_and(|(_, entry)| entry.is_unsent());
                return if replays {
                    LanePhase::Replaying
                } else {
                    LanePhase::Live
                };
            }
        };
        if self.entries.has(EntryGroup::InFlight) && !self.can_send() {
            LanePhase::Recalling
        } else {
            halted
        }
    }

    pub(crate) fn status(&self) -> LaneStatus {
        let entries = self.entries.all();
        let count = |counts: fn(&LaneEntry) -> bool| {
            entries.clone().filter(|entry| counts(entry)).count() as u64
        };
        let given_up = |entry: &LaneEntry| match &entry.delivery {
            DeliveryState::GivenUp { info, .. } => Some(info.last_refusal),
            _ => None,
        };
        let cannot_write = self.writer.has_failed() || self.reporter.are_dead_letters_full();
        // A disk that hangs reports no failure.
        let is_held = |since: &Timestamp| {
            cannot_write || self.time.now().wall.since(*since) > STORE_HANG_TIMEOUT
        };
        let held_dead_letters = entries.clone().filter_map(given_up).filter(is_held);
        LaneStatus {
            phase: self.phase(),
            head_failed: self.head.has_failed() || !self.link.get().is_up(),
            held: self.head.held().cloned(),
            open: count(|entry| entry.seq().is_none() || !entry.is_unsent())
                + self.deferrals.pending(),
            held_dead_letters: held_dead_letters.clone().count() as u64,
            held_dead_letters_since: held_dead_letters.min(),
            counted: count(|entry| entry.failures.is_some() && entry.deferred_seq().is_none())
                + self.deferrals.failed() as u64,
            paused: self.lifecycle.paused(),
        }
    }

    /// Whether a message of the queue has waited long for its offer or for its answer.
    fn is_slow(&self) -> bool {
        let oldest =
            [EntryGroup::InFlight, EntryGroup::Prefetched].map(|group| self.entries.first(group));
        oldest.into_iter().flatten().any(|(_, entry)| {
            entry.seq().is_some()
                && entry.origin != EntryOrigin::Deferred
                && self.time.age(entry.message.id.created_at()) > SLOW_AFTER
        })
    }

    /// Logs a change of the phase.
    pub(crate) fn log_phase(&mut self, usage: UsageFn<'_>) {
        let is_slow = self.is_slow();
        match self.phase() {
            // A broker at its quota refuses several times a second, so this is not logged.
            LanePhase::Blocked
                if self
                    .head
                    .held()
                    .is_some_and(|held| held.next_attempt.since(held.since) < SLOW_AFTER / 2) => {}
            // A broker that refuses by closing ends the connection often, so this is not logged.
            LanePhase::LinkDown
                if !is_slow && self.session.detector(|detector| detector.is_probing()) => {}
            LanePhase::Replaying if is_slow => self.reporter.slow(),
            phase => self.reporter.phase(phase, usage),
        }
    }
}
