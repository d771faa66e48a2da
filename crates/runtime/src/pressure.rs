//! Notices that a source waits for destinations, so that its messages have to be written (I31).
//!
//! A source sends only one window of messages beyond the oldest that is not acknowledged. The window
//! is unknown and can be small, so the age of messages is not enough: with a window of 20 and answers
//! after 40 ms, no message gets old, but the source is held to 500 messages per second. All bindings
//! of a source share its window, so no single lane can see this.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bridge_core::Clock;

/// The smallest default window of a broker (RabbitMQ). A larger one is never assumed, because
/// Mosquitto sometimes sends more than its window.
const MAX_ASSUMED_WINDOW: u64 = 10;
/// The window is measured again after this time, because it can shrink with a new connection.
const WINDOW_LIFETIME: Duration = Duration::from_secs(10);
/// Messages are written when the window has been full for this much longer than it has had room.
const MAX_WAIT: Duration = Duration::from_millis(50);
/// Storing a message takes about this long. The store cannot help a source that waits less.
const WRITE_COST: Duration = Duration::from_micros(100);
/// For how long messages are written at once. Then the destinations get another chance.
const WRITE_PERIOD: Duration = Duration::from_secs(2);

/// The pressure of one source session.
#[derive(Debug)]
pub(crate) struct SourcePressure {
    clock: Arc<dyn Clock>,
    meter: Mutex<WaitMeter>,
}

/// Exists while a message waits in memory for a destination, and keeps a place in the window.
#[derive(Debug)]
pub(crate) struct WindowSlot {
    pressure: Arc<SourcePressure>,
    number: u64,
}

/// Measures for how long the window of a source may have been full. Times are monotonic.
#[derive(Debug, Default)]
struct WaitMeter {
    /// The numbers of the messages that keep a place.
    held: BTreeSet<u64>,
    arrivals: u64,
    /// The most places that were used at once, and since when this is measured.
    window: u64,
    window_since: Duration,
    /// The time with a full window, minus the time with room, up to `measured_at`.
    waited: Duration,
    measured_at: Duration,
    write_until: Duration,
}

// === impl SourcePressure ===

impl SourcePressure {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        let meter = Mutex::default();
        Arc::new(Self { clock, meter })
    }

    /// A message has arrived that the source wants acknowledged. Returns its place in the window;
    /// `None` if the source waits, so that the message has to be written at once.
    pub(crate) fn arrive(self: &Arc<Self>) -> Option<WindowSlot> {
        let number = self.meter().arrive(self.clock.monotonic())?;
        let pressure = self.clone();
        Some(WindowSlot { pressure, number })
    }

    fn meter(&self) -> MutexGuard<'_, WaitMeter> {
        self.meter.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for WindowSlot {
    fn drop(&mut self) {
        let now = self.pressure.clock.monotonic();
        self.pressure.meter().release(self.number, now);
    }
}

// === impl WaitMeter ===

impl WaitMeter {
    fn arrive(&mut self, now: Duration) -> Option<u64> {
        self.measure(now);
        self.waited = self.waited.saturating_sub(WRITE_COST);
        if self.waited > MAX_WAIT {
            (self.waited, self.write_until) = (Duration::ZERO, now + WRITE_PERIOD);
        }
        if now < self.write_until {
            return None;
        }
        self.arrivals += 1;
        self.held.insert(self.arrivals);
        if now >= self.window_since + WINDOW_LIFETIME {
            (self.window, self.window_since) = (0, now);
        }
        self.window = self.used().clamp(self.window, MAX_ASSUMED_WINDOW);
        Some(self.arrivals)
    }

    fn release(&mut self, number: u64, now: Duration) {
        self.measure(now);
        self.held.remove(&number);
    }

    /// Acknowledgements leave in order, so all messages from the oldest held one on use a place.
    fn used(&self) -> u64 {
        self.held
            .first()
            .map_or(0, |oldest| self.arrivals + 1 - oldest)
    }

    fn measure(&mut self, now: Duration) {
        let passed = now.saturating_sub(self.measured_at);
        self.measured_at += passed;
        self.waited = if self.used() >= self.window.max(1) {
            self.waited + passed
        } else {
            self.waited.saturating_sub(passed)
        };
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    /// A source with a window publishes at a rate, and each message is answered after `micros`.
    /// Returns how many messages wait at the source when the writing begins, within 30 s.
    fn backlog_at_first_write(window: usize, rate: u32, micros: u64) -> Option<u128> {
        let (mut meter, mut now) = (WaitMeter::default(), Duration::ZERO);
        let mut in_flight = VecDeque::new();
        let interval = Duration::from_secs(1) / rate;
        for sent in 0..30 * rate {
            now = now.max(interval * sent);
            while let Some(&(number, answered)) = in_flight.front()
                && (answered <= now || in_flight.len() == window)
            {
                now = now.max(answered);
                meter.release(number, answered);
                in_flight.pop_front();
            }
            let Some(number) = meter.arrive(now) else {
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
