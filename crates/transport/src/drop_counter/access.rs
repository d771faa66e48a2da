//! Decides whether one broker may be asked for its counter.
//!
//! Some brokers refuse a subscription by closing the connection. So the first request, the *trial*, is the
//! first thing on a new connection, when a close costs nothing. A line that breaks for a moment looks
//! like such a refusal (I36), and access rules change. So after a day, the next connection repeats the trial.

use std::time::Duration;

use bridge_core::Timestamp;
use serde::{Deserialize, Serialize};

/// How long a refusal is believed.
const RETRY_AFTER: Duration = Duration::from_hours(24);
/// The back-off after two requests in a row that were not granted. Each further one makes it four times as long.
const MIN_BACKOFF: Duration = Duration::from_secs(40);
const MAX_BACKOFF: Duration = Duration::from_hours(1);
/// After a broker has granted the subscription, only this many closes in a row are a refusal.
const REFUSING_CLOSES: u32 = 3;

/// What a broker has said to the subscription. This is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(tag = "access", rename_all = "snake_case")]
pub(super) enum Access {
    #[default]
    Untried,
    Granted,
    /// With a code or a close, at this time in milliseconds since 1970.
    Refused {
        at: u64,
    },
}

/// The requests to one broker.
#[derive(Debug, Default)]
pub(super) struct Requests {
    pub(super) access: Access,
    /// How many requests in a row were not granted, and the monotonic time of the latest.
    ungranted: u32,
    latest: Duration,
    /// How many of them have ended with a close.
    closes: u32,
    /// When the broker has closed the latest connection during a request, until the next attempt to connect.
    closed_at: Option<Timestamp>,
}

impl Requests {
    /// Whether a new connection begins with a trial.
    pub(super) fn needs_trial(&self, wall: Timestamp) -> bool {
        match self.access {
            Access::Untried => true,
            Access::Refused { at } => {
                // The clock may have been set back.
                Duration::from_millis(wall.as_millis().abs_diff(at)) >= RETRY_AFTER
            }
            Access::Granted => false,
        }
    }

    /// One request without an answer causes no back-off, because the network may have failed.
    pub(super) fn is_backing_off(&self, now: Duration) -> bool {
        let Some(steps) = self.ungranted.checked_sub(2) else {
            return false;
        };
        let backoff = MIN_BACKOFF.saturating_mul(4_u32.saturating_pow(steps));
        now < self.latest + backoff.min(MAX_BACKOFF)
    }

    pub(super) const fn asked(&mut self, now: Duration) {
        self.ungranted = self.ungranted.saturating_add(1);
        self.latest = now;
    }

    pub(super) const fn granted(&mut self) {
        self.access = Access::Granted;
        self.ungranted = 0;
        self.closes = 0;
    }

    pub(super) const fn refused(&mut self, wall: Timestamp) {
        self.access = Access::Refused {
            at: wall.as_millis(),
        };
    }

    /// The broker has closed the connection during a request.
    pub(super) const fn closed(&mut self, wall: Timestamp) {
        self.closed_at = Some(wall);
    }

    /// An attempt to connect has failed. So the broker or the line has gone away, which explains a close.
    pub(super) const fn unreachable(&mut self) {
        self.closed_at = None;
    }

    /// The broker has accepted a connection. Returns whether the close of the previous one was a refusal.
    pub(super) fn connected(&mut self) -> bool {
        let Some(closed_at) = self.closed_at.take() else {
            return false;
        };
        self.closes = self.closes.saturating_add(1);
        let is_refusal = self.access != Access::Granted || self.closes >= REFUSING_CLOSES;
        if is_refusal {
            self.refused(closed_at);
        }
        is_refusal
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MONDAY: Timestamp = Timestamp::from_millis(1_800_000_000_000);

    fn close_and_reconnect(requests: &mut Requests) -> bool {
        requests.closed(MONDAY);
        requests.connected()
    }

    #[test]
    fn i36_a_close_at_the_start_of_an_outage_is_no_refusal() {
        let mut requests = Requests::default();
        requests.closed(MONDAY);
        requests.unreachable();
        assert!(!requests.connected());
        assert!(requests.needs_trial(MONDAY));
    }

    #[test]
    fn i36_a_close_at_the_trial_is_believed_for_a_day() {
        let mut requests = Requests::default();
        assert!(requests.needs_trial(MONDAY));
        assert!(close_and_reconnect(&mut requests));
        assert!(!requests.needs_trial(MONDAY.after(RETRY_AFTER / 2)));
        assert!(requests.needs_trial(MONDAY.after(RETRY_AFTER)));
    }

    #[test]
    fn a_broker_that_has_granted_the_counter_is_left_alone_after_three_closes_in_a_row() {
        let mut requests = Requests::default();
        for _ in 0..3 {
            requests.granted();
            close_and_reconnect(&mut requests);
            close_and_reconnect(&mut requests);
            assert_eq!(requests.access, Access::Granted);
        }
        close_and_reconnect(&mut requests);
        assert!(matches!(requests.access, Access::Refused { .. }));
    }

    #[test]
    fn a_broker_that_grants_nothing_is_soon_asked_only_once_an_hour() {
        let (mut requests, mut times) = (Requests::default(), Vec::new());
        for second in (0..11_000).step_by(10) {
            let now = Duration::from_secs(second);
            if !requests.is_backing_off(now) {
                requests.asked(now);
                times.push(second);
            }
        }
        assert_eq!(times, [0, 10, 50, 210, 850, 3_410, 7_010, 10_610]);
    }
}
