//! When a message that is only in memory is written to the queue (I31).

use std::time::Duration;

use crate::DeliveryMode;
use crate::delivery::order::{Deferrals, DeliveryState, LaneEntries, LaneEntry, SendOrder};

/// Messages are written when the oldest one has made no progress for this time. A source with a
/// queue of 1,000 messages survives this pause at up to 20,000 messages per second.
const MAX_STALL: Duration = Duration::from_millis(50);
/// Messages are written when the oldest one is this old, whatever progress there is.
const MAX_UNWRITTEN_AGE: Duration = Duration::from_secs(1);

/// The writes of one lane. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct WritePolicy {
    /// When the destination last accepted a message that was the oldest unwritten one.
    progress_at: Duration,
    /// Messages with an arrival number up to this one are written at once, because the source waits
    /// for their acknowledgements.
    write_through: u64,
}

/// What the time of a write depends on.
#[derive(Debug)]
pub(crate) struct WriteContext<'a> {
    pub(crate) mode: DeliveryMode,
    pub(crate) entries: &'a LaneEntries,
    pub(crate) deferrals: &'a Deferrals,
    /// Whether it is clear that a new message is not sent soon.
    pub(crate) is_halted: bool,
}

impl WritePolicy {
    /// The source waits, so the messages up to this arrival are written at once.
    pub(crate) const fn write_through(&mut self, arrival: u64) {
        self.write_through = arrival;
    }

    /// The destination has accepted the oldest unwritten message, so the source can send another one.
    pub(crate) const fn progress(&mut self, now: Duration) {
        self.progress_at = now;
    }

    /// When `entry` is written; `None` if it needs no write at present.
    pub(crate) fn due_at(&self, entry: &LaneEntry, cx: &WriteContext<'_>) -> Option<Duration> {
        match entry.delivery {
            _ if cx.mode == DeliveryMode::Outbox => Some(Duration::ZERO),
            DeliveryState::Parked => Some(Duration::ZERO),
            DeliveryState::Retained => {
                (cx.entries.has_older_value(entry, cx.deferrals)).then_some(Duration::ZERO)
            }
            _ if cx.is_halted || entry.position() <= SendOrder::Memory(self.write_through) => {
                Some(Duration::ZERO)
            }
            _ => {
                let oldest = cx.entries.oldest_active().filter(|_| !entry.live_first);
                let oldest = oldest.map_or(entry.since, |it| it.since.min(entry.since));
                Some((oldest.max(self.progress_at) + MAX_STALL).min(oldest + MAX_UNWRITTEN_AGE))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DeliveryMode::{Outbox, StoreAndForward};
    use crate::delivery::policy::fixture::{arrived, at};

    /// When a message that has come at 100 ms is written, in milliseconds.
    fn due(policy: &WritePolicy, mode: DeliveryMode, is_halted: bool) -> Option<u128> {
        let mut entries = LaneEntries::default();
        let handle = arrived(&mut entries, "a", at(100));
        let cx = WriteContext {
            mode,
            entries: &entries,
            deferrals: &Deferrals::default(),
            is_halted,
        };
        let due = policy.due_at(entries.get(handle).unwrap(), &cx);
        due.map(|at| at.as_millis())
    }

    #[test]
    fn the_time_of_a_write_depends_on_the_delivery_mode() {
        let policy = WritePolicy::default();
        let modes = [Outbox, StoreAndForward];
        let due = |is_halted| modes.map(|mode| due(&policy, mode, is_halted));
        assert_eq!(due(false), [Some(0), Some(150)]);
        assert_eq!(due(true), [Some(0), Some(0)]);
    }

    #[test]
    fn i31_progress_delays_a_write_for_a_second_at_most_and_not_while_the_source_waits() {
        let mut policy = WritePolicy::default();
        policy.progress(at(500).monotonic);
        assert_eq!(due(&policy, StoreAndForward, false), Some(550));
        policy.progress(at(5_000).monotonic);
        assert_eq!(due(&policy, StoreAndForward, false), Some(1_100));
        policy.write_through(1);
        assert_eq!(due(&policy, StoreAndForward, false), Some(0));
    }
}
