//! Decides when the counter of one broker is read, and whether its rise can concern the bridge.
//!
//! The broker has one counter for all clients. So a rise counts only while messages of the bridge are *at
//! risk*: at a source during an absence, a hold-up or a backlog, and at a destination during a backlog.
//! Times are monotonic.

use std::time::Duration;

/// How often the counter of a broker on this machine is read. Mosquitto updates it as often.
pub(super) const LOCAL_INTERVAL: Duration = Duration::from_secs(10);
/// How often another broker is asked during a risk. Mosquitto before 2.0.16 hides the value after a minute.
const RISK_INTERVAL: Duration = Duration::from_secs(30);
/// How often a source on another machine is asked otherwise, so that old drops do not count for the next risk.
const IDLE_INTERVAL: Duration = Duration::from_mins(15);
/// The counter shows a drop at most this much later.
const LAG: Duration = Duration::from_secs(11);
/// A destination has a backlog if the send window fills again and again for this many messages.
const MIN_BACKLOG: u64 = 100;
/// A backlog has ended if the send window has not been full for this time.
const BACKLOG_GAP: Duration = Duration::from_secs(2);

/// The dropped messages that may be those of the bridge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Rise {
    pub(super) at_source: u64,
    pub(super) at_destination: u64,
}

/// What the session knows of one counter.
#[derive(Debug, Default)]
pub(super) struct Readings {
    value: Option<u64>,
    /// `value` is an assumed 0, and the real one may still arrive.
    is_assumed: bool,
    asked_at: Option<Duration>,
    /// The latest time of each risk, until a reading has covered it.
    source_risk: Option<Duration>,
    destination_risk: Option<Duration>,
    baseline: Baseline,
    /// When the send window was last full, and the number of published messages when it began to fill.
    full_window: Option<(Duration, u64)>,
}

/// A destination is read at the beginning of a backlog, because only later drops can be its messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Baseline {
    #[default]
    Known,
    Needed,
    Requested,
}

impl Readings {
    /// The latest value, if there is one.
    pub(super) const fn value(&self) -> Option<u64> {
        self.value
    }

    /// Takes the latest value of an earlier process.
    pub(super) const fn restore(&mut self, value: Option<u64>) {
        self.value = value;
    }

    /// Messages wait at the broker for the bridge, or have waited until now.
    pub(super) const fn source_at_risk(&mut self, now: Duration) {
        self.source_risk = Some(now);
    }

    /// The send window is full, after `published` messages in all. Returns whether a backlog begins, so that
    /// the counter has to be read at once.
    pub(super) fn window_filled(&mut self, published: u64, now: Duration) -> bool {
        let first = match self.full_window {
            Some((latest, first)) if now < latest + BACKLOG_GAP => first,
            _ => published,
        };
        self.full_window = Some((now, first));
        if published.saturating_sub(first) < MIN_BACKLOG {
            return false;
        }
        let begins = self.destination_risk.replace(now).is_none();
        if begins {
            self.baseline = Baseline::Needed;
        }
        begins
    }

    /// Whether the counter has to be read now.
    pub(super) fn is_due(&self, is_source: bool, is_local: bool, now: Duration) -> bool {
        let is_at_risk = self.source_risk.is_some() || self.destination_risk.is_some();
        if !is_source && !is_at_risk {
            return false;
        }
        let interval = if self.baseline == Baseline::Needed {
            Duration::ZERO
        } else if is_local {
            LOCAL_INTERVAL
        } else if is_at_risk {
            RISK_INTERVAL
        } else {
            IDLE_INTERVAL
        };
        self.asked_at.is_none_or(|at| now >= at + interval)
    }

    /// A request is sent.
    pub(super) fn asked(&mut self, now: Duration) {
        self.asked_at = Some(now);
        if self.baseline == Baseline::Needed {
            self.baseline = Baseline::Requested;
        }
    }

    /// The broker has granted the request. Mosquitto before 2.0.16 sends no value unless it has just changed,
    /// so its first visible value is all that may have been dropped.
    pub(super) const fn granted(&mut self) {
        if self.value.is_none() {
            self.value = Some(0);
            self.is_assumed = true;
        }
    }

    /// The latest request has brought `value`, or nothing.
    pub(super) fn read(&mut self, value: Option<u64>) -> Rise {
        let before = if self.is_assumed { None } else { self.value };
        let dropped = match (before, value) {
            // A broker that has restarted counts from zero.
            (Some(before), Some(value)) => value.checked_sub(before).unwrap_or(value),
            _ => 0,
        };
        let mut rise = Rise::default();
        if self.source_risk.is_some() {
            rise.at_source = dropped;
        }
        if self.destination_risk.is_some() && self.baseline == Baseline::Known {
            rise.at_destination = dropped;
        }
        self.value = value.or(self.value);
        self.is_assumed = false;
        self.baseline = Baseline::Known;
        let asked_at = self.asked_at.unwrap_or_default();
        self.source_risk.take_if(|at| *at + LAG <= asked_at);
        self.destination_risk.take_if(|at| *at + LAG <= asked_at);
        rise
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(second: u64) -> Duration {
        Duration::from_secs(second)
    }

    /// The rises at the source and at the destination.
    fn poll(readings: &mut Readings, second: u64, value: Option<u64>) -> (u64, u64) {
        readings.asked(at(second));
        readings.granted();
        let rise = readings.read(value);
        (rise.at_source, rise.at_destination)
    }

    #[test]
    fn i43_a_rise_counts_at_a_source_until_a_reading_has_covered_the_risk() {
        let mut readings = Readings::default();
        readings.source_at_risk(at(0));
        assert_eq!(poll(&mut readings, 0, Some(50)), (0, 0), "the first value");
        assert_eq!(poll(&mut readings, 10, Some(55)), (5, 0));
        assert_eq!(
            poll(&mut readings, 20, Some(57)),
            (2, 0),
            "the counter lags"
        );
        assert_eq!(poll(&mut readings, 30, Some(90)), (0, 0), "other clients");
        readings.source_at_risk(at(35));
        assert_eq!(poll(&mut readings, 40, Some(3)), (3, 0), "a restart");
    }

    #[test]
    fn i43_a_counter_that_was_hidden_counts_from_zero() {
        let mut readings = Readings::default();
        assert_eq!(poll(&mut readings, 0, None), (0, 0));
        readings.source_at_risk(at(100));
        assert_eq!(poll(&mut readings, 100, Some(500)), (500, 0));
    }

    #[test]
    fn i43_a_destination_is_read_only_around_a_backlog_and_earlier_drops_do_not_count() {
        let mut readings = Readings::default();
        poll(&mut readings, 0, Some(1));
        for burst in 1..100 {
            assert!(!readings.window_filled(burst * 50, at(burst * 10)));
        }
        assert!(!readings.is_due(false, true, at(1_000)));
        assert!(!readings.window_filled(5_000, at(1_000)));
        assert!(readings.window_filled(5_100, at(1_000)));
        assert!(readings.is_due(false, false, at(1_000)));
        assert_eq!(poll(&mut readings, 1_000, Some(40)), (0, 0));
        assert!(!readings.window_filled(7_000, at(1_001)));
        assert!(!readings.is_due(false, false, at(1_020)));
        assert_eq!(poll(&mut readings, 1_030, Some(901)), (0, 861));
        assert!(!readings.is_due(false, true, at(100_000)));
    }
}
