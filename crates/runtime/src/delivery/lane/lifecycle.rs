//! Whether a lane is running, paused, stopping, removed or restarting.

use std::time::Duration;

use bridge_core::Timestamp;

/// A stop sends stored messages for this long, and waits as long again for their answers. Nothing is
/// read from the source meanwhile, and a source drops messages that wait too long.
const STOP_GRACE: Duration = Duration::from_secs(1);

/// The flags that restrict the normal work of a lane.
#[derive(Debug, Default)]
pub(crate) struct LaneLifecycle {
    /// Since when an operator has paused the binding.
    paused: Option<Timestamp>,
    /// Nothing more arrives, and a backlog stays in the store.
    stopping: bool,
    /// When the service began to stop, on the monotonic clock.
    stopped_at: Option<Duration>,
    /// The binding was removed from the configuration.
    is_removed: bool,
    /// New settings are pending. They take effect when no message is in flight, so the lane begins
    /// no new offer or read.
    restarting: bool,
}

impl LaneLifecycle {
    /// Pauses sending since a time, or resumes it. Returns whether this changes anything.
    pub(crate) const fn pause(&mut self, since: Option<Timestamp>) -> bool {
        let is_new = self.paused.is_some() != since.is_some();
        if is_new {
            self.paused = since;
        }
        is_new
    }

    /// The service stops. Pending settings take effect at the next start.
    pub(crate) fn stop(&mut self, now: Duration) {
        self.stopped_at.get_or_insert(now);
        (self.stopping, self.restarting) = (true, false);
    }

    /// The binding was removed from the configuration, and nothing more arrives.
    pub(crate) const fn mark_removed(&mut self) {
        (self.is_removed, self.stopping) = (true, true);
        // An operator cannot resume a binding that is not in the configuration.
        self.paused = None;
    }

    /// Marks the binding as present in the configuration. Returns whether it was marked as removed.
    pub(crate) const fn mark_configured(&mut self) -> bool {
        let returns = std::mem::replace(&mut self.is_removed, false);
        if returns {
            self.stopping = false;
        }
        returns
    }

    pub(crate) const fn set_restarting(&mut self, restarting: bool) {
        self.restarting = restarting;
    }

    pub(super) const fn paused(&self) -> Option<Timestamp> {
        self.paused
    }

    pub(super) const fn is_stopping(&self) -> bool {
        self.stopping
    }

    /// Whether a stop has begun so recently that it still sends stored messages.
    pub(super) fn is_in_grace(&self, now: Duration) -> bool {
        self.stopped_at.is_some_and(|at| now < at + STOP_GRACE)
    }

    /// Until when a stopping lane waits for the answers to stored messages. The wait counts from
    /// the oldest unanswered offer (`oldest`) if that was before the stop. So a destination that
    /// stopped answering long ago does not delay the stop.
    pub(super) fn stop_deadline(&self, oldest: Option<Duration>) -> Option<Duration> {
        let at = self.stopped_at?;
        Some(oldest.map_or(at, |oldest| oldest.min(at)) + 2 * STOP_GRACE)
    }

    pub(super) const fn is_restarting(&self) -> bool {
        self.restarting
    }

    /// Whether the binding was removed and sends nothing more. Then all messages in memory are
    /// stored, also beyond the bounds, because the source would not deliver them to this binding
    /// again.
    pub(super) const fn is_removed(&self) -> bool {
        self.is_removed
    }
}
