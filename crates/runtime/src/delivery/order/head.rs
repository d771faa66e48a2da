//! Whether the first message of the queue could be sent, and why not (I12).

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{MessageId, Reason};

use crate::delivery::refusals::Refusals;
use crate::telemetry::ages::ClockReading;

/// The latest attempt with the first message.
#[derive(Debug, Default)]
pub(crate) struct HeadStatus {
    failed: bool,
    /// The message that was refused for now, and why.
    held: Option<(MessageId, Arc<Refusals>)>,
    /// When that message is retried, on the monotonic clock.
    retry_at: Duration,
}

impl HeadStatus {
    pub(crate) const fn has_failed(&self) -> bool {
        self.failed
    }

    pub(crate) fn held(&self) -> Option<&Arc<Refusals>> {
        self.held.as_ref().map(|(_, held)| held)
    }

    /// Whether the message was refused for now, and its retry is not due yet.
    pub(crate) fn is_blocked(&self, now: Duration) -> bool {
        self.held.is_some() && now < self.retry_at
    }

    pub(crate) const fn set_failed(&mut self, failed: bool) {
        self.failed = failed || self.held.is_some();
    }

    pub(crate) fn refused(
        &mut self,
        id: MessageId,
        reason: Reason,
        reason_string: Option<String>,
        now: ClockReading,
        retry_at: Duration,
    ) {
        let next = now.wall.after(retry_at.saturating_sub(now.monotonic));
        let before = self.held().map(Arc::as_ref);
        let held = Refusals::with_refusal(before, reason, reason_string, now.wall, next);
        (self.failed, self.held, self.retry_at) = (true, Some((id, Arc::new(held))), retry_at);
    }

    pub(crate) const fn retry_now(&mut self) {
        self.retry_at = Duration::ZERO;
    }

    /// A message has left the queue. Returns whether it was the one that was refused.
    pub(crate) fn left(&mut self, id: MessageId) -> bool {
        self.held.take_if(|(held, _)| *held == id).is_some()
    }
}
