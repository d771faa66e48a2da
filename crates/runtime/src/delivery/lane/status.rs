//! The state of a binding, for status requests and for the log.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{LinkState, StoreError, StoreUsage, Timestamp};

use super::replacing::NewestEntries;
use super::reporter::LaneActivity;
use super::store_writer::RETRY_SLACK;
use super::{Lane, LanePhase, UsageFn};
use crate::StepCounts;
use crate::delivery::order::{DeliveryState, EntryGroup, EntryOrigin, FaultKind, LaneEntry};
use crate::delivery::policy::BindingHold;
use crate::delivery::refusals::Refusals;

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
    pub(crate) held: Option<Arc<Refusals>>,
    /// Set while the destination takes none of the messages, although it is connected (I35).
    pub(crate) hold: Option<BindingHold>,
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
    pub(crate) activity: LaneActivity,
    pub(crate) steps: Vec<StepCounts>,
    /// Whether messages that are not deferred wait for a verdict.
    pub(crate) has_waiting: bool,
    /// How many messages are offered, and have no answer yet.
    pub(crate) in_flight: u64,
    /// Whether a message of the queue has waited long.
    pub(crate) is_slow: bool,
    /// Whether the session searches for messages on which the broker closes the connection.
    pub(crate) is_probing: bool,
    /// For how long the source has waited for the oldest acknowledgement.
    pub(crate) unacknowledged_for: Option<Duration>,
    /// Whether a message has to be written, and the queue has no room for it.
    pub(crate) waits_for_room: bool,
    /// Why the memory budget keeps the binding from sending, if it does.
    pub(crate) lacks_memory: Option<&'static str>,
    /// Whether `queue.keep: newest` has no memory for some keys.
    pub(crate) has_too_many_keys: bool,
    pub(crate) are_dead_letters_full: bool,
    /// Whether a request to the store has no answer yet.
    pub(crate) awaits_store: bool,
    /// Why the store has failed, as long as the lane retries.
    pub(crate) store_failure: Option<StoreError>,
}

/// Whether a binding reaches its destination, at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeliveryProgress {
    /// When the binding has last delivered a message, on the monotonic clock.
    pub last_delivered: Option<Duration>,
    /// Whether messages are in flight.
    pub awaits_answers: bool,
    /// The state of the way to the destination.
    pub path: Reachability,
}

/// The state of the way from a binding to its destination.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reachability {
    /// The binding sends, and waits for no answer.
    Open,
    /// The destination is connected. It has not answered a message yet, or it takes none.
    Unresponsive,
    /// There is no connection.
    Down,
    /// The binding is paused, or one message holds it up. Another replica would do no better.
    Halted,
}

impl LaneStatus {
    /// Whether the first message of the queue could not be published (I12).
    pub(crate) const fn is_blocked(&self, usage: &StoreUsage) -> bool {
        usage.queue.entries > 0 && self.head_failed && self.paused.is_none()
    }
}

impl Lane {
    pub(crate) fn phase(&self) -> LanePhase {
        let halted = match self.link.get() {
            _ if self.lifecycle.paused().is_some() => LanePhase::Paused,
            LinkState::Overloaded => LanePhase::Overloaded,
            LinkState::Down => LanePhase::LinkDown,
            LinkState::Up { .. }
                if self
                    .hold()
                    .is_some_and(|hold| hold.kind == FaultKind::Overload) =>
            {
                return LanePhase::Overloaded;
            }
            LinkState::Up { .. } if self.hold().is_some() => return LanePhase::Blocked,
            LinkState::Up { .. } if self.head.is_blocked(self.now()) => LanePhase::Blocked,
            LinkState::Up { .. } => {
                let sends_queue = !self.config.sends_unstored()
                    || self.has_queue()
                    || self.is_slow()
                    || self.deferrals.pending() > 0
                    || !self.prefetcher.knows_deferrals()
                    || self
                        .entries
                        .first(EntryGroup::Writing)
                        .is_some_and(|(_, entry)| entry.is_unsent());
                return if sends_queue {
                    LanePhase::SendingQueue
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

    pub(crate) fn progress(&self) -> DeliveryProgress {
        let phase = self.phase();
        let linger = self.config.spec.envelope.linger();
        let (last_delivered, oldest) = (
            self.reporter.activity().last_delivered,
            self.entries.oldest_offer(),
        );
        // If a later message was delivered, only this one has no answer.
        let is_unanswered =
            oldest.is_some_and(|at| at + linger < self.now() && last_delivered < Some(at));
        let takes_none = is_unanswered || phase == LanePhase::Overloaded || self.hold().is_some();
        DeliveryProgress {
            last_delivered,
            awaits_answers: oldest.is_some(),
            path: match phase {
                LanePhase::Paused => Reachability::Halted,
                LanePhase::LinkDown => Reachability::Down,
                _ if takes_none => Reachability::Unresponsive,
                _ if phase.sends() => Reachability::Open,
                _ => Reachability::Halted,
            },
        }
    }

    pub(crate) fn status(&self, usage: UsageFn<'_>) -> LaneStatus {
        let entries = self.entries.all();
        let count = |counts: fn(&LaneEntry) -> bool| {
            entries.clone().filter(|entry| counts(entry)).count() as u64
        };
        let given_up = |entry: &LaneEntry| match &entry.delivery {
            DeliveryState::GivenUp { info, .. } => Some(info.last_refusal),
            _ => None,
        };
        let cannot_write = self.writer.has_failed() || self.reporter.are_dead_letters_full();
        // A disk that hangs returns no error, so a dead letter that has waited long for its write
        // counts too.
        let is_held = |since: &Timestamp| {
            cannot_write || self.time.now().wall.since(*since) > STORE_HANG_TIMEOUT
        };
        let held_dead_letters = entries.clone().filter_map(given_up).filter(is_held);
        let waits = |entry: &LaneEntry| {
            entry.origin != EntryOrigin::Deferred && (entry.is_unsent() || entry.offer().is_some())
        };
        let unacknowledged = entries.clone().filter(|entry| entry.token.is_some());
        let flushing = self.writer.flushing_since();
        let unacknowledged = unacknowledged
            .map(|entry| entry.since)
            .chain(flushing)
            .min();
        let unwritten = self.entries.first(EntryGroup::Unwritten);
        LaneStatus {
            phase: self.phase(),
            head_failed: self.head.has_failed() || !self.link.get().is_up(),
            held: self.head.held().cloned(),
            hold: self.hold().cloned(),
            open: count(|entry| entry.seq().is_none() || !entry.is_unsent())
                + self.deferrals.pending()
                + self.unconfirmed.quantity().entries,
            held_dead_letters: held_dead_letters.clone().count() as u64,
            held_dead_letters_since: held_dead_letters.min(),
            counted: count(|entry| entry.failures.is_some() && entry.deferred_seq().is_none())
                + (self.deferrals.failed() + self.scheduler.failed()) as u64,
            paused: self.lifecycle.paused(),
            activity: self.reporter.activity().clone(),
            steps: self.reporter.step_counts(),
            has_waiting: self.has_queue() || entries.clone().any(waits),
            in_flight: self.entries.quantity(EntryGroup::InFlight).entries,
            is_slow: self.is_slow(),
            is_probing: self.blame.is_probing(),
            unacknowledged_for: unacknowledged.map(|since| self.now().saturating_sub(since)),
            waits_for_room: unwritten.is_some_and(|(_, entry)| {
                self.is_write_due(entry) && !self.queue_has_room(entry.size(), usage)
            }),
            lacks_memory: self.lacks_memory(),
            has_too_many_keys: self.newest.as_ref().is_some_and(NewestEntries::is_full),
            are_dead_letters_full: self.reporter.are_dead_letters_full(),
            awaits_store: !self.writer.is_idle()
                || self.prefetcher.is_reading()
                || flushing.is_some(),
            store_failure: self.store_failure().cloned(),
        }
    }

    fn lacks_memory(&self) -> Option<&'static str> {
        if self.memory.needs_overdraft() {
            Some("the unanswered messages of other bindings use the memory (limits.memory)")
        } else if self.awaits_deferred() {
            Some("the destination has refused so many messages in a row that no more are deferred")
        } else {
            let cause = "an earlier run has deferred more messages than fit into limits.memory; \
                         they are sent before the queue";
            self.prefetcher.excess().map(|_| cause)
        }
    }

    fn hold(&self) -> Option<&BindingHold> {
        let waits = self.scheduler.has_parked() || self.entries.has(EntryGroup::InFlight);
        self.blame.hold(&self.time).filter(|_| waits)
    }

    /// The latest failure of the store, as long as the lane retries the request. The lane may have
    /// stopped retrying, for example because the destination has accepted the message meanwhile.
    fn store_failure(&self) -> Option<&StoreError> {
        let activity = self.reporter.activity();
        let retries = |is_open: bool, at: Duration| is_open || self.now() < at + RETRY_SLACK;
        let write = (activity.write_failure.as_ref())
            .filter(|_| retries(!self.writer.is_idle(), self.writer.retry_at()));
        let read = (activity.read_failure.as_ref())
            .filter(|_| retries(self.prefetcher.is_reading(), self.prefetcher.retry_at()));
        write.or(read)
    }

    /// Whether a message of the queue has waited long for its offer or for its answer.
    fn is_slow(&self) -> bool {
        let linger = self.config.spec.envelope.linger();
        let oldest =
            [EntryGroup::InFlight, EntryGroup::Prefetched].map(|group| self.entries.first(group));
        oldest.into_iter().flatten().any(|(_, entry)| {
            entry.seq().is_some()
                && entry.origin != EntryOrigin::Deferred
                && self.time.age(entry.message.arrived()) > SLOW_AFTER + linger
        })
    }

    /// Logs a change of the phase.
    pub(crate) fn log_phase(&mut self) {
        let (is_slow, now) = (self.is_slow(), self.now());
        match self.phase() {
            // A broker at its quota refuses several times a second, so this is not logged.
            LanePhase::Blocked
                if self
                    .head
                    .held()
                    .is_some_and(|held| held.next_attempt.since(held.since) < SLOW_AFTER / 2) => {}
            // A broker that refuses by closing ends the connection often, so this is not logged.
            LanePhase::LinkDown if !is_slow && self.blame.is_probing() => {}
            LanePhase::SendingQueue if is_slow => self.reporter.slow(now),
            phase => self.reporter.phase(phase, now),
        }
    }
}
