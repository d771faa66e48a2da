//! Whether a message that has arrived with QoS 0 is published with QoS 1 (I43).
//!
//! With QoS 1, the bridge sees a refusal, and repeats the message after a lost connection. But only one
//! send window of messages is answered in each round trip. If more arrive, the queue grows without end.
//! The lane then falls back to QoS 0, for as long as that carries clearly more messages.
//!
//! ```text
//!                the window is full, and                all messages in
//!                the backlog does not shrink            flight are answered
//!   Acknowledged ───────────────────────────► Draining ───────────────────► Fallback
//!        ▲                                                                     │
//!        └───── the window could carry the present rate, or the time is over ──┘
//! ```

use std::time::Duration;

/// Rates are measured over this time.
const PERIOD: Duration = Duration::from_secs(1);
/// A backlog has to last this many periods. So a single burst keeps its QoS 1, however large it is.
const MIN_PERIODS: u32 = 3;
/// The fallback lasts while it carries this many percent of the rate of the window.
const MIN_GAIN_PERCENT: u64 = 125;
/// A fallback ends after this time, because the window may have been slow only for a moment. If it is needed
/// again at once, it lasts twice as long.
const MIN_LENGTH: Duration = Duration::from_secs(10);
const MAX_LENGTH: Duration = Duration::from_secs(320);

/// The choice between QoS 1 and QoS 0 on one connection. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct Qos0Fallback {
    mode: QosMode,
    /// How long the latest fallback may last, and when that time ends.
    length: Duration,
    ends_at: Duration,
}

#[derive(Debug, Default)]
enum QosMode {
    /// The messages get QoS 1, and none waits.
    #[default]
    Acknowledged,
    /// The messages get QoS 1, and some have waited all the time.
    Backlog(Backlog),
    /// Nothing is offered until the messages in flight are answered. After a lost connection, they would
    /// otherwise be repeated behind newer messages of QoS 0.
    Draining {
        /// How many messages the window has carried in a period.
        window_rate: u64,
    },
    /// The messages keep their QoS 0.
    Fallback {
        window_rate: u64,
        /// How many messages were sent since `until` was set.
        sent: u64,
        until: Duration,
    },
}

/// What has happened since the lane has last had no waiting message.
#[derive(Debug, Default)]
struct Backlog {
    periods: u32,
    period_began: Duration,
    /// The messages that have arrived, minus those that were accepted.
    growth: i64,
    /// The highest `growth` at the end of a period.
    peak: i64,
    /// The messages that were accepted in this period, and how many of them have arrived with QoS 0.
    accepted: u64,
    raised: u64,
    /// Whether a message was accepted since the last review. A silent broker proves nothing about the window.
    was_answered: bool,
}

impl Qos0Fallback {
    /// Whether messages of QoS 0 keep that QoS at present.
    pub(crate) fn is_active(&self, now: Duration) -> bool {
        matches!(self.mode, QosMode::Fallback { until, .. } if now < until)
    }

    /// Whether offers wait for the answers to the messages in flight.
    pub(crate) const fn is_draining(&self) -> bool {
        matches!(self.mode, QosMode::Draining { .. })
    }

    /// Whether [`Self::review`] has anything to do.
    pub(crate) const fn needs_review(&self) -> bool {
        matches!(self.mode, QosMode::Backlog(_))
    }

    pub(crate) const fn arrived(&mut self) {
        if let QosMode::Backlog(backlog) = &mut self.mode {
            backlog.growth += 1;
        }
    }

    /// The destination has taken a message. `is_raised` says that its QoS is 0, and that the binding would
    /// raise it.
    pub(crate) fn accepted(&mut self, is_raised: bool, now: Duration) {
        match &mut self.mode {
            QosMode::Backlog(backlog) => {
                backlog.growth -= 1;
                backlog.accepted += 1;
                backlog.raised += u64::from(is_raised);
                backlog.was_answered = true;
            }
            QosMode::Fallback {
                window_rate,
                sent,
                until,
            } if now < *until => {
                *sent += 1;
                if *sent * 100 >= *window_rate * MIN_GAIN_PERCENT {
                    *sent = 0;
                    *until = self.ends_at.min(now + PERIOD);
                }
            }
            QosMode::Acknowledged | QosMode::Fallback { .. } if is_raised => {
                self.mode = QosMode::Backlog(Backlog {
                    period_began: now,
                    ..Backlog::default()
                });
            }
            QosMode::Acknowledged | QosMode::Draining { .. } | QosMode::Fallback { .. } => {}
        }
    }

    /// No message is in flight.
    pub(crate) fn drained(&mut self, now: Duration) {
        if let QosMode::Draining { window_rate } = self.mode {
            self.length = if now < self.ends_at + MIN_LENGTH {
                (2 * self.length).clamp(MIN_LENGTH, MAX_LENGTH)
            } else {
                MIN_LENGTH
            };
            self.ends_at = now + self.length;
            self.mode = QosMode::Fallback {
                window_rate,
                sent: 0,
                until: now + PERIOD,
            };
        }
    }

    /// Looks at the lane after it has offered all that it can. If the fallback begins, returns how many
    /// messages the window carries in a second.
    pub(crate) fn review(
        &mut self,
        has_backlog: bool,
        is_window_full: impl FnOnce() -> bool,
        now: Duration,
    ) -> Option<u64> {
        let QosMode::Backlog(backlog) = &mut self.mode else {
            return None;
        };
        if !has_backlog {
            self.mode = QosMode::Acknowledged;
            return None;
        }
        let window_rate = backlog.end_period(now)?;
        if !is_window_full() {
            return None;
        }
        self.mode = QosMode::Draining { window_rate };
        Some(window_rate)
    }
}

impl Backlog {
    /// Ends the period if it is over. Returns its rate per second, if the lane does not keep up and QoS 0
    /// could help.
    fn end_period(&mut self, now: Duration) -> Option<u64> {
        let took = now.saturating_sub(self.period_began);
        if !std::mem::take(&mut self.was_answered) || took < PERIOD {
            return None;
        }
        let accepted = std::mem::take(&mut self.accepted);
        let raised = std::mem::take(&mut self.raised);
        self.period_began = now;
        self.periods = self.periods.saturating_add(1);
        // A full queue does not grow, so a backlog that hardly shrinks counts too.
        let is_at_peak = self.growth.saturating_add_unsigned(accepted / 10) >= self.peak;
        self.peak = self.peak.max(self.growth);
        let could_gain = accepted * 100 >= (accepted - raised) * MIN_GAIN_PERCENT;
        let rate = u128::from(accepted) * PERIOD.as_millis() / took.as_millis();
        let is_behind = self.periods >= MIN_PERIODS && is_at_peak && could_gain;
        is_behind.then(|| u64::try_from(rate).unwrap_or(u64::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of new messages in each round trip.
    type Load = fn(u64) -> u64;

    /// A line with a round trip of 100 ms and a window of 20, so 200 answers a second.
    #[derive(Default)]
    struct LongLine {
        fallback: Qos0Fallback,
        now: Duration,
        waiting: u64,
        /// How many places of the window the broker leaves unanswered in each round trip.
        slowdown: u64,
        /// How many messages have gone with QoS 0.
        unanswered: u64,
    }

    impl LongLine {
        /// Runs for `seconds`. `arrivals` has the number of new messages in each round trip.
        fn run(&mut self, seconds: u64, mut arrivals: impl FnMut(u64) -> u64) {
            for round in 0..seconds * 10 {
                self.now += Duration::from_millis(100);
                for _ in 0..arrivals(round) {
                    self.waiting += 1;
                    self.fallback.arrived();
                }
                self.fallback.drained(self.now);
                let sent = if self.fallback.is_active(self.now) {
                    self.unanswered += self.waiting;
                    self.waiting
                } else {
                    self.waiting.min(20 - self.slowdown)
                };
                self.waiting -= sent;
                for _ in 0..sent {
                    self.fallback.accepted(true, self.now);
                }
                self.fallback.review(self.waiting > 0, || true, self.now);
            }
        }
    }

    #[test]
    fn i43_traffic_that_the_window_carries_keeps_its_verdicts() {
        let loads: [(&str, Load); 4] = [
            ("steady", |_| 17),
            ("a burst each second", |round| {
                150 * u64::from(round % 10 == 0)
            }),
            ("a burst each minute", |round| {
                10_000 * u64::from(round % 600 == 0)
            }),
            ("a backlog", |round| 10 + 5_000 * u64::from(round == 0)),
        ];
        for (name, arrivals) in loads {
            let mut line = LongLine::default();
            line.run(600, arrivals);
            assert_eq!((line.unanswered, line.waiting), (0, 0), "{name}");
        }
    }

    #[test]
    fn i43_no_load_above_the_window_lets_the_queue_grow_without_end() {
        // Each load has the most messages that may wait.
        let loads: [(Load, u64); 5] = [
            (|_| 21, 100),
            (|_| 30, 500),
            (|_| 1_000, 40_000),
            (|round| 1_000 * u64::from(round % 30 == 0), 2_000),
            (|round| 20_000 * u64::from(round % 600 == 0), 30_000),
        ];
        for (number, (arrivals, most)) in loads.into_iter().enumerate() {
            let mut line = LongLine::default();
            for second in 0..1_200 {
                line.run(1, |round| arrivals(second * 10 + round));
                assert!(line.waiting <= most, "load {number}: {}", line.waiting);
            }
        }
    }

    #[test]
    fn i43_the_verdicts_return_a_second_after_the_load_has_fallen() {
        let mut line = LongLine::default();
        line.run(10, |_| 100);
        assert!(line.fallback.is_active(line.now));
        line.run(2, |_| 15);
        let before = line.unanswered;
        line.run(60, |_| 15);
        assert_eq!(line.unanswered, before);
    }

    #[test]
    fn i43_the_verdicts_return_after_a_broker_was_slow_for_a_moment() {
        let mut line = LongLine {
            slowdown: 18,
            ..LongLine::default()
        };
        line.run(5, |_| 10);
        assert!(line.fallback.is_active(line.now));
        line.slowdown = 0;
        line.run(10, |_| 10);
        let before = line.unanswered;
        line.run(60, |_| 10);
        assert_eq!(line.unanswered, before);
    }

    #[test]
    fn i43_a_backlog_that_qos_0_would_not_shorten_keeps_its_verdicts() {
        // Answers in a second, how many of them are for QoS 0, and whether the window is full.
        for (answers, raised, is_full) in [(0, 0, true), (200, 200, false), (200, 30, true)] {
            let mut fallback = Qos0Fallback::default();
            fallback.accepted(true, Duration::ZERO);
            for now in (1..60).map(Duration::from_secs) {
                (0..1_000).for_each(|_| fallback.arrived());
                (0..answers).for_each(|number| fallback.accepted(number < raised, now));
                assert_eq!(fallback.review(true, || is_full, now), None, "{answers}");
            }
        }
    }
}
