//! When a lane may ask the store to write.
//!
//! If the store fails, it gets only one request at a time, with a growing delay and without a limit
//! of attempts (I20).

use std::time::Duration;

use bridge_core::{Quantity, StoreUsage};

/// The longest delay before a failed store is tried again. The disk is local, and a source waits.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(2);
/// A retry begins within this time after it is due.
pub(super) const RETRY_SLACK: Duration = Duration::from_secs(1);

/// The write requests of a lane. Times are monotonic.
#[derive(Debug, Default)]
pub(super) struct StoreWriter {
    in_flight: u64,
    /// A request has failed, and other requests have no answer yet.
    failing: bool,
    /// The number of failures in a row.
    failures: u32,
    retry_at: Duration,
    /// Messages with an arrival number up to this one are left with the source instead of being
    /// written.
    superseded: Option<u64>,
    /// Room in the queue that is reserved for running redrives.
    reserved: Quantity,
    /// The number of dead letters that the binding may reach while the disk budget has no room for
    /// them. It counts all messages that were stored when the room ran out.
    promised_dead_letters: Option<u64>,
    /// How many acknowledgements wait for a flush, and when that wait began or a flush last
    /// completed.
    flushes: (u64, Duration),
    /// Before this time, the oldest message is not read only to see whether it has expired.
    next_expiry_check: Duration,
}

impl StoreWriter {
    /// Whether the store may get another request.
    pub(super) fn is_ready(&self, now: Duration) -> bool {
        !self.failing && (self.failures == 0 || (self.is_idle() && self.retry_at <= now))
    }

    pub(super) const fn is_idle(&self) -> bool {
        self.in_flight == 0
    }

    pub(super) const fn has_failed(&self) -> bool {
        self.failing || self.failures > 0
    }

    pub(super) const fn retry_at(&self) -> Duration {
        self.retry_at
    }

    /// When the lane forgets its failed writes if no retry has begun, for example because the
    /// destination has accepted the message meanwhile.
    pub(super) fn failures_end_at(&self) -> Option<Duration> {
        (self.failures > 0 && self.is_idle()).then(|| self.retry_at + RETRY_SLACK)
    }

    pub(super) const fn end_failures(&mut self) {
        self.failures = 0;
    }

    pub(super) const fn next_expiry_check(&self) -> Duration {
        self.next_expiry_check
    }

    pub(super) const fn check_expiry_at(&mut self, at: Duration) {
        self.next_expiry_check = at;
    }

    /// Whether a stored message may become a dead letter even if the disk budget has no room for
    /// dead letters. A stored message already has its disk space, so this is allowed for as many
    /// messages as were stored when the room ran out. It is not allowed for more, because a
    /// destination that refuses all messages would then fill the disk. `moving` are the dead
    /// letters that are being written, and `size` is the size of the next one.
    pub(super) fn keeps_its_space(
        &mut self,
        mut moving: Quantity,
        size: u64,
        usage: &StoreUsage,
    ) -> bool {
        moving += Quantity::one(size);
        let is_full = (usage.room).is_some_and(|it| it.dead_letters.bytes < moving.on_disk().bytes);
        let kept = usage.dead_letters.entries;
        let stored = kept + usage.queue.entries + usage.deferred.entries;
        let promised = self.promised_dead_letters.unwrap_or(stored).min(stored);
        self.promised_dead_letters = is_full.then_some(promised);
        kept + moving.entries <= promised
    }

    pub(super) const fn supersede(&mut self, arrival: u64) {
        self.superseded = Some(arrival);
    }

    pub(super) const fn superseded(&self) -> Option<u64> {
        self.superseded
    }

    pub(super) const fn end_superseded(&mut self) {
        self.superseded = None;
    }

    pub(super) const fn requested(&mut self) {
        self.in_flight += 1;
    }

    /// The store has answered a request. `delay` gives the back-off for a number of failures in a
    /// row. Returns whether the store has to be resumed. That is the case when a request has failed
    /// and no other request is pending.
    pub(super) fn answered(
        &mut self,
        failed: bool,
        now: Duration,
        delay: impl Fn(u32) -> Duration,
    ) -> bool {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.failing |= failed;
        if !failed {
            self.failures = 0;
        }
        let resumes = self.failing && self.is_idle();
        if resumes {
            (self.failing, self.failures) = (false, self.failures.saturating_add(1));
            self.retry_at = now + delay(self.failures).min(MAX_RETRY_DELAY);
        }
        resumes
    }

    /// An acknowledgement waits until the store has flushed.
    pub(super) const fn flush_began(&mut self, now: Duration) {
        let (count, since) = self.flushes;
        self.flushes = (count + 1, if count == 0 { now } else { since });
    }

    pub(super) const fn flush_ended(&mut self, now: Duration) {
        self.flushes = (self.flushes.0.saturating_sub(1), now);
    }

    pub(super) fn flushing_since(&self) -> Option<Duration> {
        (self.flushes.0 > 0).then_some(self.flushes.1)
    }

    pub(super) const fn reserved(&self) -> Quantity {
        self.reserved
    }

    pub(super) fn reserve(&mut self, bytes: u64) {
        self.reserved += Quantity { entries: 1, bytes };
    }

    pub(super) const fn release(&mut self, bytes: u64) {
        self.reserved.entries = self.reserved.entries.saturating_sub(1);
        self.reserved.bytes = self.reserved.bytes.saturating_sub(bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_that_has_failed_for_long_is_tried_again_within_two_seconds() {
        let (mut writer, now) = (StoreWriter::default(), Duration::from_secs(100));
        writer.requested();
        writer.answered(true, now, |_| Duration::from_secs(60));
        assert!(!writer.is_ready(now) && writer.is_ready(now + Duration::from_secs(2)));
    }
}
