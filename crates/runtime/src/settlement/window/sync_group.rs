//! Tells the writers of the durable steps when the messages of a source are synced, so that their state shares that
//! delay.

use std::time::Duration;

use bridge_core::Clock;
use tokio::sync::watch;
use tokio::time::sleep;

use super::SyncDelay;

/// Follows the groups of one source. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct SyncGroupTracker {
    due: Option<Duration>,
    /// Exists only if somebody waits for the present group.
    waiters: Option<watch::Sender<Duration>>,
}

/// The end of one group of messages.
#[derive(Debug, Clone)]
pub(crate) struct SyncGroupEnd(watch::Receiver<Duration>);

impl SyncGroupTracker {
    /// A message has arrived.
    pub(crate) fn follow(&mut self, delay: SyncDelay, now: Duration) {
        match delay {
            SyncDelay::Unchanged => {}
            SyncDelay::End => *self = Self::default(),
            SyncDelay::Begin(delay) => (self.due, self.waiters) = (Some(now + delay), None),
            SyncDelay::Reschedule(delay) => {
                self.due = Some(now + delay);
                self.waiters.as_ref().map(|it| it.send_replace(now + delay));
            }
        }
    }

    /// The end of the group of the latest message; `None` if that message must not wait.
    pub(crate) fn end(&mut self) -> Option<SyncGroupEnd> {
        let due = self.due?;
        let waiters = self.waiters.get_or_insert_with(|| watch::Sender::new(due));
        Some(SyncGroupEnd(waiters.subscribe()))
    }
}

impl SyncGroupEnd {
    /// Completes when the group is full, or its time is over.
    pub(crate) async fn reached(mut self, clock: &dyn Clock) {
        loop {
            let left = self.0.borrow_and_update().saturating_sub(clock.monotonic());
            if left.is_zero() {
                return;
            }
            tokio::select! {
                biased;
                changed = self.0.changed() => if changed.is_err() { return },
                () = sleep(left) => return,
            }
        }
    }
}
