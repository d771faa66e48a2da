//! Limits the bytes that the broker has not read yet (I40). For the design see
//! `docs/dev/design-mqtt.md#the-window-in-bytes`.
//!
//! A message that is written cannot be passed. So a connection takes only as many bytes as its line
//! carries in one round trip and [`TARGET_DELAY`]. That time is the *horizon*, and these bytes are the
//! *window*. Each answer measures the rate of the line, and so the size of the window.
//!
//! A large message has no answer until all of it has arrived. So between two answers, the bytes are
//! assumed to leave at the measured rate. The next message is then written before the line is idle.

mod round_trip;

use std::time::Duration;

use self::round_trip::RoundTrip;

/// How long bytes may wait for the line. A lost packet adds a round trip, and I40 allows about a second.
const TARGET_DELAY: Duration = Duration::from_millis(800);
/// A full window opens again when there is room for the bytes of this time, so that small messages share
/// their packets.
const BATCH_TIME: Duration = Duration::from_millis(400);
/// If the line has run empty while messages waited, it is faster than was measured. TCP then starts slowly
/// again, and would seem as slow the next time. So for this time, large messages are sent one batch earlier.
const SPEED_UP_FOR: Duration = Duration::from_secs(5);
/// The lowest rate that is assumed, in bytes per second: 32 kbit/s. A new connection begins with it.
const MIN_RATE: u64 = 4_000;
/// A few bytes can be answered quickly by chance. So the window is at most this many times as large as
/// the bytes that a measurement covers.
const MAX_GROWTH: u64 = 8;
/// How long a measured window stays valid.
const VALID_FOR: Duration = Duration::from_secs(60);

/// The window of one connection. Sizes are bytes, and instants are times of the same monotonic clock.
#[derive(Debug)]
pub(crate) struct ByteWindow {
    size: u64,
    sized_at: Duration,
    round_trip: RoundTrip,
    /// The largest size since the round trip was measured.
    peak_size: u64,
    /// Whether the bytes of the latest answer had to wait for the line.
    is_queueing: bool,
    /// The total numbers of bytes that were sent, and that the broker has read.
    sent: u64,
    confirmed: u64,
    last_message_at: Duration,
    /// Since when the oldest unconfirmed bytes are the next ones to cross the line.
    crossing_since: Duration,
    /// An estimate of the bytes that were still on their way at the time `estimated_at`.
    in_flight: u64,
    estimated_at: Duration,
    /// Whether the window has been full since the latest message was sent.
    was_full: bool,
    /// The value of `sent` behind the latest message that was as large as a batch.
    large_message_end: u64,
    /// Until when large messages are sent earlier: see [`SPEED_UP_FOR`].
    speeds_up_until: Duration,
    /// Where the measurement of the latest late answer began, until the answers come in time again.
    before_late: Option<MeasurementStart>,
}

/// A measurement of the rate covers the bytes that were confirmed since then.
#[derive(Debug, Clone, Copy)]
struct MeasurementStart {
    confirmed: u64,
    at: Duration,
}

/// Why messages wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bottleneck {
    /// The line is full.
    Line,
    /// The line has room, but the answers come late.
    Answers,
}

/// The state of a window when a request was sent.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WindowMark {
    /// When the request was sent.
    pub(crate) at: Duration,
    last_message_at: Duration,
    sent: u64,
    start: MeasurementStart,
    before_late: Option<MeasurementStart>,
}

impl Default for ByteWindow {
    fn default() -> Self {
        Self::new(Duration::ZERO, Duration::ZERO)
    }
}

impl ByteWindow {
    pub(crate) fn new(round_trip: Duration, now: Duration) -> Self {
        Self {
            size: min_size(round_trip + TARGET_DELAY),
            sized_at: now,
            round_trip: RoundTrip::new(round_trip, now),
            peak_size: 0,
            is_queueing: false,
            sent: 0,
            confirmed: 0,
            last_message_at: now,
            crossing_since: now,
            in_flight: 0,
            estimated_at: now,
            was_full: false,
            large_message_end: 0,
            speeds_up_until: now,
            before_late: None,
        }
    }

    // === sending ===

    pub(crate) fn sent(&mut self, bytes: u64, now: Duration) {
        if self.is_empty() {
            self.crossing_since = now;
        }
        if bytes > 0 {
            let time_for = self.time_for_bytes();
            self.round_trip.sent(self.sent, || now + time_for(bytes));
            if bytes >= self.bytes_in(BATCH_TIME) {
                self.large_message_end = self.sent + bytes;
            }
            self.last_message_at = now;
            (self.in_flight, self.estimated_at) = (self.in_flight_at(now) + bytes, now);
            (self.sent, self.was_full) = (self.sent + bytes, self.in_flight >= self.size);
        }
    }

    /// Marks a request behind all bytes that were sent.
    pub(crate) const fn mark(&self, now: Duration) -> WindowMark {
        WindowMark {
            at: now,
            last_message_at: self.last_message_at,
            sent: self.sent,
            start: MeasurementStart {
                confirmed: self.confirmed,
                at: self.crossing_since,
            },
            before_late: self.before_late,
        }
    }

    /// Whether a PINGREQ has to be sent now, to measure the round trip.
    pub(crate) fn begins_measurement(&mut self, now: Duration) -> bool {
        self.round_trip.begins_ping(self.is_empty(), now)
    }

    /// How many bytes may be sent now. The last message may exceed them.
    pub(crate) fn room(&self, now: Duration) -> u64 {
        if now < self.opens_at() || self.round_trip.is_draining() {
            return 0;
        }
        self.size.saturating_sub(self.in_flight_at(now)).max(1)
    }

    /// When bytes may be sent again, if no answer arrives before. The time may have passed.
    pub(crate) fn opens_at(&self) -> Duration {
        let paused_until = self.round_trip.paused_until(self.is_empty());
        if !self.was_full {
            return paused_until;
        }
        let allowed = if self.large_message_end <= self.confirmed {
            self.size - self.bytes_in(BATCH_TIME)
        } else if self.estimated_at < self.speeds_up_until {
            self.size + self.bytes_in(BATCH_TIME)
        } else {
            self.size
        };
        match self.in_flight.saturating_sub(allowed) {
            0 => paused_until,
            excess => (self.estimated_at + self.time_for(excess)).max(paused_until),
        }
    }

    // === answers ===

    /// The broker has read everything up to the request `mark`.
    pub(crate) fn confirmed(&mut self, mark: WindowMark, now: Duration) {
        let delay = now.saturating_sub(mark.at);
        if self.round_trip.answered(mark, self.time_for_bytes(), now) {
            self.peak_size = 0;
        }
        self.is_queueing = delay > self.round_trip.get() + BATCH_TIME / 2;
        let since = |it: MeasurementStart| (mark.sent - it.confirmed, now.saturating_sub(it.at));
        let (bytes, took) = since(mark.start);
        // On a long line, the horizon is little more than the round trip, and would allow only slow growth.
        let doubled = 2 * self.round_trip.get() * u32::from(!self.is_queueing);
        let mut measured = scale(bytes, self.horizon().max(doubled), took).min(bytes * MAX_GROWTH);
        // Bytes that have waited for a lost packet are confirmed in a burst, and the line seems faster than
        // it is. So the window grows only as far as a measurement allows that includes the wait.
        if let Some((bytes, took)) = mark.before_late.map(since) {
            measured = measured.min(scale(bytes, self.horizon(), took).max(self.size));
        }
        if mark.sent == self.sent {
            self.before_late = None;
        } else if delay > self.horizon() {
            self.before_late = Some(mark.start);
        } else if mark.before_late.is_some() {
            self.before_late = None;
        }
        // A quick answer to few bytes does not show that the line could not carry more. Neither does a late
        // one, if far more bytes are behind it: a single lost packet may have delayed it.
        let may_shrink = (delay > self.horizon() || now >= self.sized_at + VALID_FOR)
            && bytes >= (self.sent - mark.sent) / 4;
        if may_shrink || measured >= self.size {
            (self.size, self.sized_at) = (measured.max(min_size(self.horizon())), now);
        }
        if self.was_full && mark.sent == self.sent {
            self.speeds_up_until = now + SPEED_UP_FOR;
        }
        (self.confirmed, self.crossing_since) = (mark.sent, now);
        (self.in_flight, self.estimated_at) = (self.sent - self.confirmed, now);
        self.was_full |= self.in_flight >= self.size;
        self.peak_size = self.peak_size.max(self.size);
        if self.bottleneck() == Some(Bottleneck::Line) {
            let has_collapsed = self.size <= min_size(self.horizon()).max(self.peak_size / 3);
            if self.round_trip.is_doubtful(has_collapsed, now) {
                self.round_trip.drain(now + self.time_for(self.in_flight));
            }
        }
    }

    /// The shortest time in which the broker has answered the CONNECT or a request.
    pub(crate) const fn shortest_round_trip(&self) -> Duration {
        self.round_trip.shortest()
    }

    /// Since when the bytes before `oldest`, the oldest unanswered request, cross the line, and how many
    /// they are.
    pub(crate) fn crossing(&self, oldest: WindowMark) -> (Duration, u64) {
        (
            self.crossing_since.max(oldest.at),
            oldest.sent - self.confirmed,
        )
    }

    /// When the answer to `oldest` is overdue. It can be behind the messages of the broker, so the time
    /// counts at the earliest from `last_received`.
    pub(crate) fn overdue_at(&self, oldest: WindowMark, last_received: Duration) -> Duration {
        let (since, bytes) = self.crossing(oldest);
        (since + self.time_for(bytes)).max(last_received) + self.horizon()
    }

    /// What limits the rate, if the latest answer was slower than a round trip.
    pub(crate) const fn bottleneck(&self) -> Option<Bottleneck> {
        match (self.is_queueing, self.was_full) {
            (false, _) => None,
            (true, true) => Some(Bottleneck::Line),
            (true, false) => Some(Bottleneck::Answers),
        }
    }

    // === the rate ===

    /// How long the line needs for `bytes`. A window that was never filled makes this too long.
    pub(crate) fn time_for(&self, bytes: u64) -> Duration {
        self.time_for_bytes()(bytes)
    }

    /// [`Self::time_for`] at the present rate.
    fn time_for_bytes(&self) -> impl FnOnce(u64) -> Duration + use<> {
        let (horizon, size) = (self.horizon(), self.size);
        move |bytes| {
            let micros = (horizon.as_micros() * u128::from(bytes)).div_ceil(size.into());
            Duration::from_micros(micros.try_into().unwrap_or(u64::MAX))
        }
    }

    fn bytes_in(&self, time: Duration) -> u64 {
        scale(self.size, time, self.horizon())
    }

    fn in_flight_at(&self, now: Duration) -> u64 {
        if now <= self.estimated_at {
            return self.in_flight;
        }
        (self.in_flight).saturating_sub(self.bytes_in(now.saturating_sub(self.estimated_at)))
    }

    fn horizon(&self) -> Duration {
        self.round_trip.get() + TARGET_DELAY
    }

    const fn is_empty(&self) -> bool {
        self.sent == self.confirmed
    }
}

/// How long a line with the [lowest rate](MIN_RATE) needs for `bytes`.
pub(crate) const fn time_on_slowest_line(bytes: u64) -> Duration {
    Duration::from_micros(bytes.saturating_mul(1_000_000) / MIN_RATE)
}

fn min_size(horizon: Duration) -> u64 {
    scale(MIN_RATE, horizon, Duration::from_secs(1))
}

/// How many bytes a line carries in `time`, if it carries `bytes` in `took`.
fn scale(bytes: u64, time: Duration, took: Duration) -> u64 {
    let scaled = u128::from(bytes) * time.as_micros() / took.as_micros().max(1);
    scaled.try_into().unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i40_answers_that_come_in_a_burst_after_a_lost_packet_do_not_widen_the_window() {
        let millis = Duration::from_millis;
        let mut window = ByteWindow::new(millis(200), Duration::ZERO);
        let send = |window: &mut ByteWindow, bytes, at| {
            window.sent(bytes, millis(at));
            window.mark(millis(at))
        };
        // The line carries 4,000 bytes a second.
        let (first, second) = (send(&mut window, 1_000, 0), send(&mut window, 8_000, 0));
        window.confirmed(first, millis(2_200));
        let third = send(&mut window, 100, 2_200);
        window.confirmed(second, millis(2_450));
        window.confirmed(third, millis(2_500));
        assert_eq!(window.size, 4_000);
    }
}
