//! Decides which broker of the list is next: the pure part of `connector`.

use std::time::Duration;

/// The choice among several brokers, which are numbered by their position in the list. All instants
/// are times of [`bridge_core::Clock::monotonic`].
#[derive(Debug, Clone)]
pub(crate) struct Failover {
    count: usize,
    fail_back: Option<Duration>,
    at: usize,
    /// How many brokers were tried since the last connection or the last complete round.
    tried: usize,
    /// When the session connected to the current broker, or when the preferred broker was last
    /// found to be unavailable.
    connected_at: Option<Duration>,
}

impl Failover {
    /// Begins with the first broker, which is the preferred one.
    pub(crate) const fn new(count: usize, fail_back: Option<Duration>) -> Self {
        Self {
            count,
            fail_back,
            at: 0,
            tried: 0,
            connected_at: None,
        }
    }

    /// The broker of the current connection, or of the next attempt.
    pub(crate) const fn at(&self) -> usize {
        self.at
    }

    /// Records that the session is connected.
    pub(crate) const fn connected(&mut self, now: Duration) {
        self.tried = 0;
        self.connected_at = Some(now);
    }

    /// Changes to the next broker. Returns whether all brokers have been tried.
    pub(crate) const fn next(&mut self) -> bool {
        self.connected_at = None;
        self.at = if self.at + 1 < self.count {
            self.at + 1
        } else {
            0
        };
        self.tried += 1;
        let all = self.tried >= self.count;
        if all {
            self.tried = 0;
        }
        all
    }

    /// When to try the preferred broker again; `None` if it is in use, or if no `fail_back` is
    /// configured.
    pub(crate) fn next_failback_check(&self) -> Option<Duration> {
        if self.at == 0 {
            return None;
        }
        Some(self.connected_at?.saturating_add(self.fail_back?))
    }

    /// Records that the preferred broker is still not available.
    pub(crate) const fn preferred_unavailable(&mut self, now: Duration) {
        self.connected_at = Some(now);
    }

    /// The preferred broker is available again: it is used next.
    pub(crate) const fn fail_back_now(&mut self) {
        self.at = 0;
        self.tried = 0;
        self.connected_at = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    #[test]
    fn the_next_broker_is_used_when_one_is_of_no_use_and_the_first_after_the_last() {
        let mut failover = Failover::new(3, None);
        let mut tried = Vec::new();
        for _ in 0..4 {
            let at = failover.at();
            tried.push((at, failover.next()));
        }
        assert_eq!(tried, [(0, false), (1, false), (2, true), (0, false)]);
    }

    #[test]
    fn each_connection_starts_a_new_round() {
        let mut failover = Failover::new(3, None);
        failover.next();
        failover.next();
        failover.connected(MINUTE);
        assert_eq!(failover.at(), 2, "the broker of the connection");
        assert!(!failover.next(), "the first of a round");
        assert!(!failover.next());
        assert!(failover.next(), "the third and last");
    }

    #[test]
    fn one_broker_alone_is_a_whole_round() {
        let mut failover = Failover::new(1, Some(MINUTE));
        failover.connected(MINUTE);
        assert_eq!(failover.next_failback_check(), None);
        assert!(failover.next());
        assert_eq!(failover.at(), 0);
    }

    #[test]
    fn the_first_is_looked_for_again_when_asked_to() {
        let mut failover = Failover::new(2, Some(MINUTE));
        failover.connected(MINUTE);
        assert_eq!(failover.next_failback_check(), None, "it is the first");
        failover.next();
        assert_eq!(
            failover.next_failback_check(),
            None,
            "there is no connection"
        );
        failover.connected(MINUTE * 5);
        assert_eq!(failover.next_failback_check(), Some(MINUTE * 6));
        failover.preferred_unavailable(MINUTE * 6);
        assert_eq!(failover.next_failback_check(), Some(MINUTE * 7));
        failover.fail_back_now();
        assert_eq!((failover.at(), failover.next_failback_check()), (0, None));
    }

    #[test]
    fn without_fail_back_the_preferred_broker_is_not_tried_again() {
        let mut failover = Failover::new(2, None);
        failover.next();
        failover.connected(MINUTE);
        assert_eq!(failover.next_failback_check(), None);
    }
}
