//! The time for an answer if none of our bytes wait for the line.
//!
//! Late answers mean either a full line or a longer round trip. Only a packet that waits behind none of our
//! bytes can tell which. So a measurement drains the line, and then sends a ping and a message. The ping
//! shows the round trip of the line, which the traffic of another program can lengthen. The message also
//! shows the time that the broker needs to store it.
//!
//! Each step waits for the answers of the step before. A broker with Nagle's algorithm holds an answer back
//! until TCP has acknowledged the previous one, and that acknowledgement would wait behind our bytes.

use std::time::Duration;

use super::{BATCH_TIME, TARGET_DELAY, WindowMark};

/// The round trip is measured if all answers have been late for this time, or this long after it has grown.
const CHECK_AFTER: Duration = Duration::from_secs(3);
/// The shortest time between two measurements that find no longer round trip.
const VALID_FOR: Duration = Duration::from_secs(60);
/// Large messages always have late answers, and each measurement delays the other bindings. So while the rate
/// has not collapsed, the round trip is first measured after the first of these times, and then only rarely.
const ROUTINE_CHECKS: (Duration, Duration) = (Duration::from_secs(120), Duration::from_secs(600));
/// Round trips that differ by less than this count as equal.
const TOLERANCE: Duration = Duration::from_millis(100);
/// How much longer than expected a measurement waits for an answer.
const MAX_PAUSE: Duration = Duration::from_secs(5);

/// The round trip of one connection. Instants are times of the same monotonic clock.
#[derive(Debug)]
pub(super) struct RoundTrip {
    present: Duration,
    shortest: Duration,
    valid_until: Duration,
    routine_check_at: Duration,
    step: MeasurementStep,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum MeasurementStep {
    NotNeeded,
    /// Nothing is sent until the broker has read everything, at most until this time.
    Draining(Duration),
    /// The ping was sent at this time. Nothing is sent until its answer, at most for [`MAX_PAUSE`].
    Pinging(Duration),
    /// The ping has this round trip. The next message follows.
    Pinged(Duration),
    /// That message was sent behind `after` bytes. Nothing is sent until its answer, at most `until` then.
    Publishing {
        ping: Duration,
        until: Duration,
        after: u64,
    },
}

impl RoundTrip {
    /// `of_connect` is the time in which the broker has answered the CONNECT.
    pub(super) fn new(of_connect: Duration, now: Duration) -> Self {
        Self {
            present: of_connect,
            shortest: of_connect,
            // A broker may need longer for a message than for the CONNECT.
            valid_until: now + CHECK_AFTER,
            routine_check_at: now + ROUTINE_CHECKS.0,
            step: MeasurementStep::NotNeeded,
        }
    }

    pub(super) const fn get(&self) -> Duration {
        self.present
    }

    pub(super) const fn shortest(&self) -> Duration {
        self.shortest
    }

    /// Up to this round trip, the window is large enough to keep the line busy.
    fn usual(&self) -> Duration {
        self.shortest + BATCH_TIME
    }

    /// Whether a full line should be drained for a measurement. `has_collapsed` is about its rate.
    pub(super) fn is_doubtful(&self, has_collapsed: bool, now: Duration) -> bool {
        self.step == MeasurementStep::NotNeeded
            && now >= self.valid_until
            && (has_collapsed || now >= self.routine_check_at || self.present > self.usual())
    }

    /// Begins a measurement. The line should be empty at the time `empty_at`.
    pub(super) fn drain(&mut self, empty_at: Duration) {
        self.step = MeasurementStep::Draining(empty_at + MAX_PAUSE);
    }

    pub(super) const fn is_draining(&self) -> bool {
        matches!(self.step, MeasurementStep::Draining(_))
    }

    /// Until when no message may be sent. `is_empty` says that the broker has read all messages.
    pub(super) fn paused_until(&self, is_empty: bool) -> Duration {
        match self.step {
            MeasurementStep::Draining(until) if !is_empty => until,
            MeasurementStep::Pinging(at) => at + MAX_PAUSE,
            MeasurementStep::Publishing { until, .. } => until,
            _ => Duration::ZERO,
        }
    }

    /// Whether the ping has to be sent now.
    pub(super) fn begins_ping(&mut self, is_empty: bool, now: Duration) -> bool {
        let MeasurementStep::Draining(until) = self.step else {
            return false;
        };
        if is_empty {
            self.step = MeasurementStep::Pinging(now);
        } else if now >= until {
            // The answers are probably behind a download.
            (self.step, self.valid_until) = (MeasurementStep::NotNeeded, now + VALID_FOR);
        }
        is_empty
    }

    /// A message is sent behind `after` bytes. `answered_at` says when its answer should be there.
    pub(super) fn sent(&mut self, after: u64, answered_at: impl FnOnce() -> Duration) {
        if let MeasurementStep::Pinged(ping) = self.step {
            let until = answered_at() + MAX_PAUSE;
            self.step = MeasurementStep::Publishing { ping, until, after };
        }
    }

    /// The request `mark` has its answer. `time_for` says how long the line needs for some bytes. Returns
    /// whether this ends a measurement.
    pub(super) fn answered(
        &mut self,
        mark: WindowMark,
        time_for: impl FnOnce(u64) -> Duration,
        now: Duration,
    ) -> bool {
        let delay = now.saturating_sub(mark.at);
        self.shortest = self.shortest.min(delay);
        match self.step {
            MeasurementStep::Pinging(at) if mark.at >= at => {
                self.step = MeasurementStep::Pinged(delay);
            }
            MeasurementStep::Publishing { ping, after, .. } if mark.sent > after => {
                // The measured rate can be a little too high, and the round trip must not grow by that.
                let transfer = time_for(mark.sent - after) * 9 / 8;
                // A gap of the line may have delayed only the ping.
                self.measured(delay.saturating_sub(transfer).max(ping.min(delay)), now);
                return true;
            }
            _ if mark.sent > 0 => {
                // The answer to a later ping would not include the time for storing the message.
                let delay = now.saturating_sub(mark.last_message_at);
                self.present = self.present.min(delay);
                // While answers come in time, the window is large enough. But only a measurement can show
                // that a round trip which has grown is short again.
                if delay + TOLERANCE <= self.present + TARGET_DELAY && self.present <= self.usual()
                {
                    self.valid_until = self.valid_until.max(now + CHECK_AFTER);
                }
            }
            _ => {}
        }
        false
    }

    fn measured(&mut self, round_trip: Duration, now: Duration) {
        let has_grown = round_trip > self.usual().max(self.present + TOLERANCE);
        if has_grown || round_trip < self.present {
            self.present = round_trip;
        }
        self.valid_until = now + if has_grown { CHECK_AFTER } else { VALID_FOR };
        self.routine_check_at = now + ROUTINE_CHECKS.1;
        self.step = MeasurementStep::NotNeeded;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::window::ByteWindow;

    #[test]
    fn a_gap_that_delays_only_the_ping_does_not_lengthen_the_round_trip() {
        let (usual, gap) = (Duration::from_millis(300), Duration::from_secs(8));
        let mut window = ByteWindow::new(usual, Duration::ZERO);
        window.round_trip.drain(Duration::ZERO);
        assert!(window.begins_measurement(Duration::ZERO));
        window.confirmed(window.mark(Duration::ZERO), gap);
        window.sent(100, gap);
        window.confirmed(window.mark(gap), gap + usual);
        assert_eq!(window.round_trip.step, MeasurementStep::NotNeeded);
        assert_eq!(window.round_trip.get(), usual);
    }
}
