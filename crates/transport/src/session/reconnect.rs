//! Decides when to reconnect: the pure part of reconnecting, and of I17.
//!
//! | [cause](crate::connection::close_cause) | delay |
//! |---|---|
//! | the line broke | a moment for the first two closes, then the back-off |
//! | a refusal | a moment; the back-off if the broker accepts nothing on three connections |
//! | a takeover | none for the first in a row, then 1 s, doubling up to 64 s |
//! | a suspected collision | 1 to 1.5 s, however often it repeats |
//!
//! A connection that was open for [`STABLE_AFTER`] ends a row. A source drops messages while it waits.
//! So a session that subscribes waits at most a second, unless the broker has stated a reason (I36).
//! Only attempts that each cost a TLS handshake slow down, after a minute (I37).

use std::time::Duration;

use bridge_core::Backoff;

use crate::connection::close_cause::{CloseCause, STABLE_AFTER, SUSPICIOUS_CLOSES};

/// After this time, a connection resets the back-off even if it carried no message. So a broker
/// that accepts connections and closes them soon does not get requests too often.
pub(crate) const LASTING_AFTER: Duration = Duration::from_secs(10);
/// The shortest delay before reconnecting to a broker that was available until now.
const MIN_RECONNECT_DELAY: Duration = Duration::from_millis(5);
/// How many connections in a row may end because of refusals, without any accepted message, before
/// the back-off begins.
const REFUSALS: u32 = 3;
/// How many connections in a row may end within this time before the delay grows to
/// [`SHORT_LIVED_DELAY`]. A broker that denies a hundred topics closes some hundreds of connections
/// until all of them are found.
const SHORT_LIVED: (u32, Duration) = (1_000, Duration::from_millis(30));
/// The delay before each further connection.
const SHORT_LIVED_DELAY: Duration = Duration::from_millis(250);
/// The shortest delay after a suspected collision. A random part of up to one half is added, so
/// that the session is connected again within two seconds.
const SUSPECTED_COLLISION_DELAY: Duration = Duration::from_secs(1);
/// The delay after the second takeover in a row.
const MIN_TAKEOVER_DELAY: Duration = Duration::from_secs(1);
const MAX_TAKEOVER_DELAY: Duration = Duration::from_secs(64);
/// A random part of up to one fifth is subtracted from the delay, so that two clients do not
/// reconnect at the same moments.
const JITTER_DIVISOR: u32 = 5;
/// After this time, a takeover counts as a new event. Before, it belongs to the same collision,
/// which repeats each time the other client reconnects.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(300);

/// If attempts that cost a TLS handshake have failed for this time, each is followed by
/// [`HANDSHAKE_DELAY`]. One handshake each second would cost 160 MB a day.
const HANDSHAKES_SLOW_AFTER: Duration = Duration::from_secs(60);
const HANDSHAKE_DELAY: Duration = Duration::from_secs(10);

/// A connection that ended although the session wanted to keep it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LostConnection {
    pub(crate) cause: CloseCause,
    /// How long the connection was open.
    pub(crate) uptime: Duration,
    /// The broker accepted a message or sent one.
    pub(crate) made_progress: bool,
}

/// The history of a session's connections that matters for the next attempt. All instants are times
/// of [`bridge_core::Clock::monotonic`].
#[derive(Debug, Clone)]
pub(crate) struct ReconnectPolicy {
    backoff: Backoff,
    subscribes: bool,
    /// Failed attempts and lost connections since the last useful connection.
    failures: u32,
    /// Connections that ended because of a refusal since the last useful connection. An earlier
    /// outage does not matter.
    refused: u32,
    /// How often the line broke since the last refusal, failed attempt or stable connection.
    breaks: u32,
    /// Lost connections since the last stable one.
    losses: u32,
    /// How many of the latest lost connections in a row were short.
    short_lived: u32,
    /// The takeovers that the broker has reported since the last stable connection.
    taken_over: u32,
    latest_takeover: Option<Duration>,
    /// The first and the latest of the failed attempts in a row that have cost a TLS handshake.
    handshakes: Option<(Duration, Duration)>,
}

impl ReconnectPolicy {
    pub(crate) const fn new(backoff: Backoff) -> Self {
        Self {
            backoff,
            subscribes: false,
            failures: 0,
            refused: 0,
            breaks: 0,
            losses: 0,
            short_lived: 0,
            taken_over: 0,
            latest_takeover: None,
            handshakes: None,
        }
    }

    /// Sets whether the session subscribes, or a source waits for it.
    pub(crate) const fn subscribing(mut self, subscribes: bool) -> Self {
        self.subscribes = subscribes;
        self
    }

    /// Records a failed attempt and returns the delay before the next one. Only a complete round of
    /// `all` brokers counts as a failure.
    pub(crate) fn failed(&mut self, all: bool, random: u32) -> Duration {
        if std::mem::take(&mut self.breaks) > 0 {
            // The broker is not available, which explains why it closed the connections: these were
            // no failures.
            self.failures = 0;
        }
        self.failures = self.failures.saturating_add(u32::from(all));
        self.backoff.delay(self.failures, random)
    }

    /// Like [`Self::failed`], for an attempt that nobody has refused.
    pub(crate) fn unreachable(&mut self, all: bool, random: u32) -> Duration {
        let delay = self.failed(all, random);
        self.cap_for_source(delay, random)
    }

    /// Records that a failed attempt has cost a TLS handshake. Returns the shortest delay before the next
    /// one. The `reconnect` setting is the limit.
    pub(crate) fn spent_handshake(&mut self, now: Duration) -> Duration {
        let row = (self.handshakes).filter(|(_, latest)| now < *latest + HANDSHAKES_SLOW_AFTER);
        let first = row.map_or(now, |(first, _)| first);
        self.handshakes = Some((first, now));
        let is_slow = now.saturating_sub(first) >= HANDSHAKES_SLOW_AFTER;
        HANDSHAKE_DELAY.min(self.backoff.max_delay()) * u32::from(is_slow)
    }

    /// If the session subscribes, limits `delay` to a second, or to a longer `reconnect.min`.
    fn cap_for_source(&mut self, delay: Duration, random: u32) -> Duration {
        let second = Backoff::default().delay(1, random);
        let longest = self.backoff.delay(1, random).max(second);
        if !self.subscribes || delay <= longest {
            return delay;
        }
        // The back-off must not grow meanwhile, or one refusal after an outage would cost a minute.
        self.failures = self.failures.saturating_sub(1);
        longest
    }

    /// Records that the session itself closed a connection after the time `uptime`. This is no
    /// failure.
    pub(crate) const fn closed(&mut self, uptime: Duration) {
        self.record_uptime(uptime);
    }

    const fn record_uptime(&mut self, uptime: Duration) {
        self.handshakes = None;
        if uptime.as_millis() >= LASTING_AFTER.as_millis() {
            (self.failures, self.refused) = (0, 0);
        }
        if uptime.as_millis() >= STABLE_AFTER.as_millis() {
            (self.losses, self.taken_over, self.breaks) = (0, 0, 0);
        }
    }

    /// Records a lost connection. Returns the delay before the next attempt.
    pub(crate) fn lost(&mut self, lost: LostConnection, now: Duration, random: u32) -> Duration {
        self.record_uptime(lost.uptime);
        if lost.made_progress {
            (self.failures, self.refused) = (0, 0);
        }
        // Neither a refusal (I06) nor a guess (I36) lengthens the back-off.
        let is_failure = !lost.cause.is_refusal() && lost.cause != CloseCause::SuspectedCollision;
        self.failures = self.failures.saturating_add(is_failure.into());
        self.losses = self.losses.saturating_add(1);
        let (many, short) = SHORT_LIVED;
        self.short_lived = if lost.uptime < short {
            self.short_lived.saturating_add(1)
        } else {
            0
        };
        let was_there = lost.made_progress || lost.uptime >= LASTING_AFTER;
        let backoff = if was_there && self.losses == 1 {
            short_delay(random)
        } else {
            self.backoff.delay(self.failures, random)
        };
        let delay = match lost.cause {
            CloseCause::Takeover => return self.taken_over(backoff, now, random),
            CloseCause::Stated => {
                self.breaks = 0;
                return backoff;
            }
            CloseCause::LineBroke => {
                self.breaks = self.breaks.saturating_add(1).min(SUSPICIOUS_CLOSES);
                if self.breaks < SUSPICIOUS_CLOSES && self.taken_over == 0 {
                    short_delay(random)
                } else {
                    backoff
                }
            }
            CloseCause::SuspectedCollision => {
                self.breaks = SUSPICIOUS_CLOSES;
                return self.suspected_collision_delay(random);
            }
            CloseCause::RefusedMessage | CloseCause::RefusedRequest | CloseCause::RefusedFilter => {
                (self.refused, self.breaks) = (self.refused.saturating_add(1), 0);
                match self.refused.saturating_sub(REFUSALS) {
                    0 if self.short_lived > many => SHORT_LIVED_DELAY,
                    0 => short_delay(random),
                    more => self.backoff.delay(more, random),
                }
            }
        };
        self.cap_for_source(delay, random)
    }

    /// This delay never grows, because a line that breaks again and again looks the same (I17). A
    /// session that subscribes gets the shortest one (I36). The `reconnect` setting is the limit.
    fn suspected_collision_delay(&self, random: u32) -> Duration {
        let mut delay = SUSPECTED_COLLISION_DELAY;
        if !self.subscribes {
            delay += (delay / 2).mul_f64(f64::from(random) / f64::from(u32::MAX));
        }
        delay
            .min(self.backoff.max_delay())
            .max(self.backoff.delay(1, random))
    }

    fn taken_over(&mut self, backoff: Duration, now: Duration, random: u32) -> Duration {
        self.taken_over = self.taken_over.saturating_add(1);
        let before = self.latest_takeover.replace(now);
        let goes_on = before.is_some_and(|before| now.saturating_sub(before) < FORGOTTEN_AFTER);
        match self.taken_over {
            // The other client has reconnected after its delay. Leave the session to it for a
            // while.
            1 if goes_on => self.backoff.delay(1, random),
            1 => Duration::ZERO,
            row => takeover_delay(row, random).max(backoff),
        }
    }

    /// The number of takeovers in a row that the broker has reported.
    pub(crate) const fn takeovers_in_a_row(&self) -> u32 {
        self.taken_over
    }
}

/// A short random delay, so that not all sessions reconnect at the same moment to a broker that
/// restarts.
fn short_delay(random: u32) -> Duration {
    MIN_RECONNECT_DELAY + (MIN_RECONNECT_DELAY * 3).mul_f64(f64::from(random) / f64::from(u32::MAX))
}

/// The delay after the takeover with the number `row` in a row.
fn takeover_delay(row: u32, random: u32) -> Duration {
    let Some(doublings) = row.checked_sub(2) else {
        return Duration::ZERO;
    };
    let step = MIN_TAKEOVER_DELAY
        .saturating_mul(1 << doublings.min(16))
        .min(MAX_TAKEOVER_DELAY);
    let off = (step / JITTER_DIVISOR).mul_f64(f64::from(random) / f64::from(u32::MAX));
    step.saturating_sub(off).max(MIN_TAKEOVER_DELAY)
}

#[cfg(test)]
mod tests;
