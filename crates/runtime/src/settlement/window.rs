//! Decides when the messages of a source are written and synced, so that it does not wait (I31).
//! For the design see `docs/dev/design-delivery.md#when-a-message-is-written`.
//!
//! A source sends only one window of messages beyond the oldest that is not acknowledged. The
//! window is unknown and can be small, so the age of messages is not enough: with a window of 20
//! and answers after 40 ms, no message gets old, but the source is limited to 500 messages per
//! second. All bindings of a source share its window, so no single lane can see this.

mod estimate;
mod sync_group;
mod sync_pacer;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock, Message, QoS, SourceWindow};
use parking_lot::{Mutex, MutexGuard};

use self::estimate::WindowEstimate;
pub(crate) use self::sync_group::{SyncGroupEnd, SyncGroupTracker};
pub(crate) use self::sync_pacer::SyncDelay;
use self::sync_pacer::SyncPacer;
use crate::settlement::Urgency;

/// Messages are written when the window has been full for this much longer than it has had room.
const MAX_WAIT: Duration = Duration::from_millis(50);
/// A single pause of the destination counts at most this much toward `MAX_WAIT`. One pause does not
/// show that the destination is slow, and the lane stores its messages during a pause anyway.
const MAX_PAUSE: Duration = Duration::from_millis(30);
/// Storing a message takes about this long. If the source waits less than this for an
/// acknowledgement, storing would not make it faster.
const WRITE_COST: Duration = Duration::from_micros(100);
/// A large message takes longer: 500 MB a second. This is a guess. With a faster disk, a source may wait
/// for a destination that takes more than that.
const WRITE_NANOS_PER_BYTE: u64 = 2;
/// For how long new messages are written at once. After that, the bridge tests again whether the
/// destinations are fast enough.
const WRITE_PERIOD: Duration = Duration::from_secs(2);

/// The window of one source session.
#[derive(Debug, Default)]
pub(crate) struct WindowTracker {
    estimate: WindowEstimate,
    syncs: SyncPacer,
    meter: Arc<Mutex<WaitMeter>>,
}

/// Exists while a message waits in memory for a destination, and keeps a place in the window.
#[derive(Debug)]
pub(crate) struct WindowSlot {
    clock: Arc<dyn Clock>,
    meter: Arc<Mutex<WaitMeter>>,
    number: u64,
}

/// Measures for how long the window of a source may have been full. Times are monotonic.
#[derive(Debug, Default)]
struct WaitMeter {
    /// The numbers of the messages that keep a place, sorted.
    held: VecDeque<u64>,
    arrivals: u64,
    full_at: u64,
    /// The time with a full window, minus the time with room, up to `measured_at`.
    waited: Duration,
    measured_at: Duration,
    write_until: Duration,
}

// === impl WindowTracker ===

impl WindowTracker {
    /// Returns how soon a new message has to be written, and the result of [`SyncPacer::arrive`].
    /// If the intake `lacks_memory`, the source waits as it does with a full window.
    /// `is_urgent` says that more than the acknowledgement waits for the sync.
    pub(crate) fn arrive(
        &mut self,
        message: &Message,
        (source, lacks_memory): (SourceWindow, bool),
        is_urgent: impl Fn() -> bool,
        (clock, now): (&Arc<dyn Clock>, Duration),
    ) -> (Urgency, SyncDelay) {
        let bytes = message.size();
        let (places, urgency) = if message.qos == QoS::AtMostOnce {
            self.estimate.observe(source, now);
            // A QoS 0 message takes no place in the source's window, so the meter does not count
            // it.
            (
                0,
                if lacks_memory {
                    Urgency::SourceWaits
                } else {
                    Urgency::None
                },
            )
        } else {
            let mut meter = lock(&self.meter);
            let number = meter.arrive(bytes, source, &mut self.estimate, now);
            if lacks_memory {
                meter.full_at = 1;
            }
            drop(meter);
            let holds = |number| {
                let (clock, meter) = (clock.clone(), self.meter.clone());
                let slot = Arc::new(WindowSlot {
                    clock,
                    meter,
                    number,
                });
                Urgency::HoldsWindow { _slot: slot }
            };
            (1, number.map_or(Urgency::SourceWaits, holds))
        };
        let size = (places, bytes);
        let delay = self.syncs.arrive(size, &self.estimate, is_urgent, now);
        (urgency, delay)
    }
}

impl Drop for WindowSlot {
    fn drop(&mut self) {
        lock(&self.meter).release(self.number, || self.clock.monotonic());
    }
}

fn lock(meter: &Mutex<WaitMeter>) -> MutexGuard<'_, WaitMeter> {
    meter.lock()
}

// === impl WaitMeter ===

impl WaitMeter {
    /// Returns the number of the message; `None` if it has to be written at once.
    fn arrive(
        &mut self,
        bytes: u64,
        mut source: SourceWindow,
        window: &mut WindowEstimate,
        now: Duration,
    ) -> Option<u64> {
        self.measure(self.is_full(), now);
        source.in_use = source.in_use.max(self.used() + 1);
        window.observe(source, now);
        self.full_at = window.full_at();
        let cost = WRITE_COST + Duration::from_nanos(bytes.saturating_mul(WRITE_NANOS_PER_BYTE));
        self.waited = self.waited.saturating_sub(cost);
        if self.waited > MAX_WAIT {
            (self.waited, self.write_until) = (Duration::ZERO, now + WRITE_PERIOD);
        }
        if now < self.write_until {
            return None;
        }
        self.arrivals += 1;
        self.held.push_back(self.arrivals);
        Some(self.arrivals)
    }

    /// Reads the clock only if the window gets room.
    fn release(&mut self, number: u64, now: impl FnOnce() -> Duration) {
        let was_full = self.is_full();
        if self.held.front() == Some(&number) {
            self.held.pop_front();
        } else if let Ok(at) = self.held.binary_search(&number) {
            self.held.remove(at);
        }
        if was_full && !self.is_full() {
            self.measure(was_full, now());
        }
    }

    fn is_full(&self) -> bool {
        self.used() >= self.full_at.max(1)
    }

    /// How much of the window is in use. Acknowledgements are sent in order, so this counts all
    /// messages since the oldest one that waits in memory.
    fn used(&self) -> u64 {
        let oldest = self.held.front();
        oldest.map_or(0, |oldest| self.arrivals + 1 - oldest)
    }

    fn measure(&mut self, was_full: bool, now: Duration) {
        let passed = now.saturating_sub(self.measured_at);
        self.measured_at += passed;
        self.waited = if was_full {
            self.waited + passed.min(MAX_PAUSE)
        } else {
            self.waited.saturating_sub(passed)
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A source with a window publishes at a rate, and each message is answered after `micros`.
    /// Returns how many messages wait at the source when the writing begins, within 30 s.
    fn backlog_at_first_write(window: usize, rate: u32, micros: u64) -> Option<u128> {
        let (mut meter, mut now) = (WaitMeter::default(), Duration::ZERO);
        let (mut in_flight, mut estimate) = (VecDeque::new(), WindowEstimate::default());
        let interval = Duration::from_secs(1) / rate;
        for sent in 0..30 * rate {
            now = now.max(interval * sent);
            while let Some(&(number, answered)) = in_flight.front()
                && (answered <= now || in_flight.len() == window)
            {
                now = now.max(answered);
                meter.release(number, || answered);
                in_flight.pop_front();
            }
            let Some(number) = meter.arrive(0, SourceWindow::default(), &mut estimate, now) else {
                return Some(now.as_nanos() / interval.as_nanos() - u128::from(sent));
            };
            in_flight.push_back((number, now + Duration::from_micros(micros)));
        }
        None
    }

    #[test]
    fn i31_a_source_that_waits_is_noticed_before_its_queue_overflows_whatever_its_window() {
        for case in [
            (1, 100, 20_000),
            (1, 1_000, 2_000),
            (20, 1_000, 40_000),
            (20, 5_000, 5_000),
            (256, 8_000, 45_000),
        ] {
            let backlog = backlog_at_first_write(case.0, case.1, case.2);
            assert!(
                backlog.is_some_and(|backlog| backlog < 500),
                "{case:?}: {backlog:?}"
            );
        }
    }

    #[test]
    fn a_single_pause_of_a_fast_destination_is_no_reason_to_write_later_messages() {
        let (mut meter, mut estimate) = (WaitMeter::default(), WindowEstimate::default());
        let mut now = Duration::ZERO;
        for burst in 0..1_000 {
            let mut arrive = |_| meter.arrive(0, SourceWindow::default(), &mut estimate, now);
            let numbers: Option<Vec<_>> = (0..20).map(&mut arrive).collect();
            now += Duration::from_millis(if burst % 100 == 0 { 80 } else { 1 });
            for number in numbers.expect("a message is written") {
                meter.release(number, || now);
            }
        }
    }

    /// Whether writing begins while the memory has room for only two messages of 1 MB, and the
    /// destination takes one in this time.
    fn writes_when_memory_is_short(interval: Duration) -> bool {
        let clock = Arc::new(bridge_core::ManualClock::new(
            bridge_core::Timestamp::default(),
        ));
        let (shared, mut tracker): (Arc<dyn Clock>, _) = (clock.clone(), WindowTracker::default());
        let message = Message::new("t".parse().unwrap(), vec![0; 1_000_000]);
        let source = SourceWindow {
            messages: 1_000,
            is_declared: true,
            ..SourceWindow::default()
        };
        let mut held = VecDeque::new();
        (0..100).any(|_| {
            let time = (&shared, shared.monotonic());
            held.push_front(tracker.arrive(&message, (source, true), || true, time).0);
            held.truncate(2);
            clock.advance(interval);
            matches!(held[0], Urgency::SourceWaits)
        })
    }

    #[test]
    fn i31_a_source_that_waits_for_memory_gets_writes_unless_the_destination_is_as_fast_as_a_disk()
    {
        assert!(writes_when_memory_is_short(Duration::from_millis(10)));
        assert!(!writes_when_memory_is_short(Duration::from_millis(1)));
    }

    #[test]
    fn nothing_is_written_for_a_destination_that_keeps_up() {
        for case in [
            (20, 100, 1_000),
            (20, 1_000, 300),
            (20, 1, 40_000),
            (20, 100, 21_000),
            (256, 20_000, 5_000),
        ] {
            assert_eq!(
                backlog_at_first_write(case.0, case.1, case.2),
                None,
                "{case:?}"
            );
        }
    }
}
