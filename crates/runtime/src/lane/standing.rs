//! The state of a binding, for status requests and for the log.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Link, Placement, Timestamp, Usage};
use tracing::{debug, info};

use super::entry::{Entry, State};
use super::{Lane, Place, WAKE_UP};
use crate::DeliveryMode;
use crate::held::HeadHeld;

/// If the store has not answered after this time, the disk hangs and is not only slow.
const SLOWEST_STORE: Duration = Duration::from_secs(60);

/// What a binding currently does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// There is no connection. New messages are queued.
    LinkDown,
    /// The destination accepts no messages for now. New messages are queued.
    Overloaded,
    /// The binding sends messages from the queue.
    Replaying,
    /// The queue is empty. New messages are sent as soon as they arrive.
    Live,
    /// The binding stops sending, and waits for the answers to messages that it has sent.
    Recalling,
    /// The first message of the queue was refused for now, and waits for its retry.
    Blocked,
    /// An operator has paused the binding. New messages are queued.
    Paused,
}

impl Phase {
    /// The name of the phase in the API and in logs.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::LinkDown => "link_down",
            Self::Overloaded => "overloaded",
            Self::Replaying => "replaying",
            Self::Live => "live",
            Self::Recalling => "recalling",
            Self::Blocked => "blocked",
            Self::Paused => "paused",
        }
    }

    /// Whether messages of the queue are being sent.
    pub(crate) const fn sends(self) -> bool {
        matches!(self, Self::Replaying | Self::Live)
    }
}

/// The state of a binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Standing {
    pub(crate) phase: Phase,
    /// Whether the latest attempt to publish the first message of the queue failed (I12).
    pub(crate) head_failed: bool,
    /// The refusals, if the first message was refused.
    pub(crate) held: Option<Arc<HeadHeld>>,
    /// Messages of the binding that have not settled, and messages of the queue that are being
    /// sent.
    pub(crate) open: u64,
    /// Messages that were given up, but cannot be stored as dead letters yet.
    pub(crate) unburied: u64,
    /// When the first of them was given up.
    pub(crate) unburied_since: Option<Timestamp>,
    /// Messages that have failed without a verdict.
    pub(crate) counted: u64,
    /// Since when an operator has paused the binding.
    pub(crate) paused: Option<Timestamp>,
}

impl Lane {
    pub(crate) fn phase(&self) -> Phase {
        let halted = if self.paused.is_some() {
            Phase::Paused
        } else if self.link == Link::Overloaded {
            Phase::Overloaded
        } else if !self.link.is_up() {
            Phase::LinkDown
        } else if self.is_blocked() {
            Phase::Blocked
        } else {
            let idle = self.index.queued == 0
                && !self.reading.is_behind()
                && self.reading.knows_the_lines()
                && self.index.queueing == 0
                && self.index.deferring == 0
                && self.index.leaving.is_empty();
            return if idle && self.terms.mode != DeliveryMode::Outbox {
                Phase::Live
            } else {
                Phase::Replaying
            };
        };
        if self.index.offered > 0 {
            Phase::Recalling
        } else {
            halted
        }
    }

    pub(crate) fn standing(&self) -> Standing {
        let open = |(place, entry): &(&Place, &Entry)| {
            let waits = matches!(place, Place::Stored(_)) && matches!(entry.state, State::Ready);
            !waits
        };
        let given_up = |entry: &Entry| match &entry.state {
            State::Leaving { to, .. } => match &**to {
                Placement::DeadLetter(info) => Some(info.last_refusal),
                Placement::Queue | Placement::Deferred(_) => None,
            },
            State::Ready | State::Offered(_) | State::Accepted => None,
        };
        // A disk that hangs reports no failure.
        let is_held = |since: &Timestamp| {
            self.holds_dead_letters() || self.now.wall.since(*since) > SLOWEST_STORE
        };
        let unburied = self.entries.values().filter_map(given_up);
        let unburied = unburied.filter(is_held);
        let failed = |entry: &&Entry| entry.has_failed();
        let counted = self.entries.values().filter(failed).count() + self.lines.failed();
        Standing {
            phase: self.phase(),
            head_failed: self.head_failed || !self.link.is_up(),
            held: self.blocked.as_ref().map(|blocked| blocked.held.clone()),
            open: self.entries.iter().filter(open).count() as u64,
            unburied: unburied.clone().count() as u64,
            unburied_since: unburied.min(),
            counted: counted as u64,
            paused: self.paused,
        }
    }

    /// Notices when the destination is too slow for a source that other bindings read from too.
    pub(crate) fn keep_pace(&mut self) {
        let queues = self.terms.mode == DeliveryMode::StoreAndForward;
        if !self.slow && queues && self.phase().sends() && self.has_waited_for_others() {
            self.slow = true;
            self.logged_held = true;
            info!(
                event = "binding_slow",
                binding = %self.terms.key,
                "the destination is too slow: new messages go through the queue, so that they do \
                 not hold up the other bindings of the source"
            );
        }
    }

    /// Logs a change of the phase.
    pub(crate) fn tell(&mut self, usage: &dyn Fn() -> Usage) {
        let phase = self.phase();
        if phase == self.logged_phase {
            return;
        }
        match phase {
            Phase::LinkDown | Phase::Blocked | Phase::Paused => {
                if !std::mem::replace(&mut self.logged_held, true) {
                    info!(
                        event = "binding_held",
                        binding = %self.terms.key,
                        state = phase.as_str(),
                        depth = usage().queue.entries,
                        "nothing is sent; new messages wait"
                    );
                }
            }
            Phase::Live => {
                self.slow = false;
                if std::mem::take(&mut self.logged_held) {
                    info!(
                        event = "binding_live",
                        binding = %self.terms.key,
                        "new messages are sent as soon as they arrive"
                    );
                }
            }
            // The session logs an overload, which may return every second.
            Phase::Replaying | Phase::Recalling | Phase::Overloaded => debug!(
                event = "binding_state",
                binding = %self.terms.key,
                state = phase.as_str(),
            ),
        }
        self.logged_phase = phase;
    }

    /// When to call [`Lane::next`] again if no event comes. Times up to `asked` are omitted,
    /// because `next` has already handled them.
    pub(crate) fn wakes_at(&self, asked: Duration) -> Duration {
        let times = self.next_store_at().chain(self.next_offer_at());
        let times = times.chain(self.next_read_at());
        let next = times.filter(|at| *at > asked).min();
        next.map_or(asked + WAKE_UP, |at| at.min(asked + WAKE_UP))
    }
}
