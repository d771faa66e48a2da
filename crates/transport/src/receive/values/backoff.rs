//! Slows down fetches that fail, and gives up on a broker that does not allow them.

use std::time::Duration;

/// How often in a row a fetch may fail in the same way. The network may have caused a single
/// failure.
const MAX_FAILURES: u8 = 2;
/// The delay before an interrupted fetch is retried grows by this step, up to the longest one.
const RETRY_STEP: Duration = Duration::from_millis(500);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(4);
/// How long a connection has to last before a fetch, by the number of connections that have ended
/// during a fetch. Network failures are unlikely to hit all three attempts, so after them the fetch
/// counts as denied.
const DELAYS_AFTER_CLOSES: [Duration; 3] = [
    Duration::ZERO,
    Duration::from_secs(1),
    Duration::from_secs(5),
];
/// After this time, a fetch that counts as denied gets one more attempt.
const DENIED_FOR: Duration = Duration::from_secs(600);

/// The failures of the fetches of one session, over all connections.
#[derive(Debug, Default)]
pub(in crate::receive) struct FetchBackoff {
    /// How many connections in a row have ended on a fetch that was not granted.
    closes: usize,
    /// A fetch that counted as denied has got its further attempt.
    was_retried: bool,
    /// How many connections in a row have ended on the UNSUBSCRIBE of a fetch.
    unsubscribe_closes: u8,
    /// When the latest fetch was requested.
    requested_at: Duration,
    /// How many fetches in a row have lost their PINGRESP.
    stalls: u8,
    /// How many fetches in a row have ended amid their retained messages.
    interruptions: u32,
    /// How many QoS 0 messages the reader had dropped when a fetch was last incomplete.
    dropped_qos0: u64,
}

impl FetchBackoff {
    /// How long the next fetch waits, because earlier ones have ended with their connections.
    pub(in crate::receive) fn next_delay(&mut self, now: Duration) -> Duration {
        if now >= self.requested_at + DENIED_FOR {
            self.was_retried |= self.closes >= DELAYS_AFTER_CLOSES.len();
            self.closes = self.closes.min(DELAYS_AFTER_CLOSES.len() - 1);
        }
        let after_closes = DELAYS_AFTER_CLOSES.get(self.closes).copied();
        let after_interruptions = RETRY_STEP * self.interruptions.saturating_sub(1);
        (after_closes.unwrap_or_default()).max(after_interruptions.min(MAX_RETRY_DELAY))
    }

    /// Whether a fetch may use subscriptions of its own.
    pub(in crate::receive) const fn may_subscribe(&self) -> bool {
        self.closes < DELAYS_AFTER_CLOSES.len() && !self.has_given_up()
    }

    /// Whether the fetch counts as denied, although a line that broke again and again may have been the cause.
    pub(in crate::receive) const fn is_denial_in_doubt(&self) -> bool {
        self.closes >= DELAYS_AFTER_CLOSES.len() && !self.was_retried
    }

    /// Whether the broker loses a part of its retained messages each time.
    pub(in crate::receive) const fn has_given_up(&self) -> bool {
        self.stalls >= MAX_FAILURES
    }

    /// The SUBSCRIBE of a fetch is sent. It counts as the end of a connection until [`Self::survived`].
    pub(in crate::receive) const fn requested(&mut self, now: Duration) {
        (self.closes, self.requested_at) = (self.closes + 1, now);
    }

    pub(in crate::receive) const fn requested_at(&self) -> Duration {
        self.requested_at
    }

    /// The broker has kept the connection open after the SUBSCRIBE.
    pub(in crate::receive) const fn survived(&mut self) {
        self.closes = 0;
        self.was_retried = false;
    }

    /// Counts an attempt to end the subscriptions of a fetch. Returns `false` if the broker has closed the
    /// connection on the last ones: it must not do so for ever.
    pub(in crate::receive) const fn try_unsubscribe(&mut self) -> bool {
        let may_try = self.unsubscribe_closes < MAX_FAILURES;
        self.unsubscribe_closes = if may_try {
            self.unsubscribe_closes + 1
        } else {
            0
        };
        may_try
    }

    pub(in crate::receive) const fn unsubscribed(&mut self) {
        self.unsubscribe_closes = 0;
    }

    pub(in crate::receive) const fn stalled(&mut self) {
        self.stalls = self.stalls.saturating_add(1);
    }

    /// Somebody has asked for a fetch. The limit of the broker may have been raised.
    pub(in crate::receive) fn allow_one_more(&mut self) {
        self.stalls = self.stalls.min(MAX_FAILURES - 1);
    }

    pub(in crate::receive) const fn interrupted(&mut self) {
        self.interruptions = self.interruptions.saturating_add(1);
    }

    pub(in crate::receive) const fn completed(&mut self, values: u64) {
        self.interruptions = 0;
        if values > 0 {
            self.stalls = 0;
        }
    }

    /// Whether the inbox had no room for a fetch, and not for the first time. A reconnect would only
    /// repeat that. `dropped` is the number of all dropped QoS 0 messages.
    pub(in crate::receive) fn overflows_again(&mut self, dropped: u64) -> bool {
        (1..dropped).contains(&std::mem::replace(&mut self.dropped_qos0, dropped))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i36_three_closes_deny_a_fetch_only_if_a_later_attempt_fails_too() {
        let mut backoff = FetchBackoff::default();
        for _ in DELAYS_AFTER_CLOSES {
            backoff.requested(Duration::ZERO);
        }
        assert!(!backoff.may_subscribe() && backoff.is_denial_in_doubt());
        backoff.next_delay(DENIED_FOR);
        assert!(backoff.may_subscribe());
        backoff.requested(DENIED_FOR);
        assert!(!backoff.may_subscribe() && !backoff.is_denial_in_doubt());
    }
}
