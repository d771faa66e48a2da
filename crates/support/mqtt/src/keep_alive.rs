//! Decides when to send a PINGREQ to the broker, and when to consider the broker dead: MQTT 5
//! §3.1.2.10.

use std::time::Duration;

/// Tracks how long each side has been silent. All instants are times of the same monotonic clock.
#[derive(Debug, Clone)]
pub(crate) struct KeepAlive {
    /// How long either side may be silent; [`Duration::MAX`] means no limit.
    interval: Duration,
    /// When we last sent something.
    last_sent: Duration,
    /// When we last received something.
    last_received: Duration,
    /// When the PINGREQ was sent, if nothing has arrived since.
    ping_sent_at: Option<Duration>,
}

/// The result of a keep-alive check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeepAliveStatus {
    /// Nothing to do until this instant.
    Alive(Duration),
    /// The broker has been silent for this long and has not answered the PINGREQ.
    Dead(Duration),
    /// The broker is alive and has read the oldest message, but has not answered it in time.
    Overdue,
}

/// How the traffic on a connection changes the times of the keep-alive.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PingDeadline {
    /// When to send a PINGREQ at the latest.
    pub(crate) at: Duration,
    /// How long the broker may take for its answer at most.
    pub(crate) timeout: Duration,
    /// Additional time for the bytes that have to cross the line before the broker can answer.
    pub(crate) transfer: Duration,
    /// When the socket last took some of these bytes.
    pub(crate) last_write: Duration,
}

impl PingDeadline {
    /// Only the keep-alive applies.
    pub(crate) const IDLE: Self = Self {
        at: Duration::MAX,
        timeout: Duration::MAX,
        transfer: Duration::ZERO,
        last_write: Duration::ZERO,
    };
}

impl KeepAlive {
    /// `seconds` is the keep-alive; 0 switches it off.
    pub(crate) fn new(seconds: u16, now: Duration) -> Self {
        Self {
            interval: interval(seconds),
            last_sent: now,
            last_received: now,
            ping_sent_at: None,
        }
    }

    /// Applies the keep-alive that the broker requests, if it is shorter than ours. If the broker
    /// switches the keep-alive off, ours stays on, because we still need to notice a dead broker.
    pub(crate) fn apply_server_keep_alive(&mut self, seconds: u16) {
        self.interval = self.interval.min(interval(seconds));
    }

    pub(crate) const fn interval(&self) -> Duration {
        self.interval
    }

    pub(crate) const fn sent(&mut self, now: Duration) {
        self.last_sent = now;
    }

    pub(crate) const fn received(&mut self, now: Duration) {
        self.last_received = now;
        self.ping_sent_at = None;
    }

    pub(crate) const fn last_received(&self) -> Duration {
        self.last_received
    }

    /// Whether a PINGREQ is due, and when to check again. Without `listen` nothing is read from the
    /// socket: then the broker only seems silent, but we still have to send in time.
    pub(crate) fn check(
        &mut self,
        now: Duration,
        listen: bool,
        probe: PingDeadline,
    ) -> (bool, KeepAliveStatus) {
        if !listen {
            self.received(now);
        }
        if self.ping_sent_at.is_some() && now >= self.due(probe) {
            return (
                false,
                KeepAliveStatus::Dead(now.saturating_sub(self.last_received)),
            );
        }
        let ping = now
            >= self
                .last_sent
                .saturating_add(self.interval)
                .min(self.due(probe));
        if ping {
            self.last_sent = now;
            self.ping_sent_at.get_or_insert(now);
        }
        let next = self
            .last_sent
            .saturating_add(self.interval)
            .min(self.due(probe));
        (ping, KeepAliveStatus::Alive(next))
    }

    /// When a silent broker gets a PINGREQ, or is dead if it has got one.
    fn due(&self, probe: PingDeadline) -> Duration {
        match self.ping_sent_at {
            None => self
                .last_received
                .saturating_add(self.interval)
                .min(probe.at),
            Some(asked) => asked
                .max(probe.last_write)
                .saturating_add(probe.transfer)
                .saturating_add(probe.timeout.min(self.interval)),
        }
    }
}

fn interval(seconds: u16) -> Duration {
    match seconds {
        0 => Duration::MAX,
        seconds => Duration::from_secs(seconds.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_silent_broker_gets_one_ping_and_is_dead_after_one_interval_without_an_answer() {
        let mut keep_alive = KeepAlive::new(30, Duration::ZERO);
        assert_eq!(
            keep_alive.check(SECOND * 29, true, PingDeadline::IDLE),
            (false, KeepAliveStatus::Alive(SECOND * 30))
        );
        assert_eq!(
            keep_alive.check(SECOND * 30, true, PingDeadline::IDLE),
            (true, KeepAliveStatus::Alive(SECOND * 60))
        );
        assert_eq!(
            keep_alive.check(SECOND * 60, true, PingDeadline::IDLE),
            (false, KeepAliveStatus::Dead(SECOND * 60))
        );
        keep_alive.received(SECOND * 60);
        assert_eq!(
            keep_alive.check(SECOND * 60, true, PingDeadline::IDLE),
            (true, KeepAliveStatus::Alive(SECOND * 90))
        );
    }

    #[test]
    fn a_client_that_only_sends_still_notices_a_dead_broker() {
        let mut keep_alive = KeepAlive::new(30, Duration::ZERO);
        let mut asked = 0;
        for second in 0..59 {
            keep_alive.sent(SECOND * second);
            asked += u32::from(
                keep_alive
                    .check(SECOND * second, true, PingDeadline::IDLE)
                    .0,
            );
        }
        assert_eq!(asked, 1);
        assert!(matches!(
            keep_alive.check(SECOND * 60, true, PingDeadline::IDLE),
            (_, KeepAliveStatus::Dead(_))
        ));
    }

    #[test]
    fn without_a_keep_alive_there_are_no_pings_until_the_broker_requests_one() {
        let mut keep_alive = KeepAlive::new(0, SECOND);
        keep_alive.apply_server_keep_alive(0);
        let year = SECOND * 31_536_000;
        assert_eq!(
            keep_alive.check(year, true, PingDeadline::IDLE),
            (false, KeepAliveStatus::Alive(Duration::MAX))
        );
        keep_alive.apply_server_keep_alive(30);
        let (ping, _) = keep_alive.check(year, true, PingDeadline::IDLE);
        assert!(ping);
    }

    #[test]
    fn i28_pings_leave_in_time_while_nothing_is_read_and_silence_means_nothing_then() {
        let mut keep_alive = KeepAlive::new(10, Duration::ZERO);
        let mut asked = 0;
        for second in 0..=100 {
            let (ping, pulse) = keep_alive.check(SECOND * second, false, PingDeadline::IDLE);
            asked += u32::from(ping);
            assert!(matches!(pulse, KeepAliveStatus::Alive(_)));
        }
        assert_eq!(asked, 10);
    }
}
