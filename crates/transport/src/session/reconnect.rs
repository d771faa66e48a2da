//! Decides when to reconnect, and whether a lost connection means that another client has the same
//! client id: the pure part of reconnecting, and of I17.
//!
//! A broker keeps one connection for each client id. If two clients with the same client id both
//! reconnect immediately, they disconnect each other again and again. So the delay doubles with
//! each takeover in a row; the first one has no delay. A connection that was open for
//! [`STABLE_AFTER`] ends the row.
//!
//! A broker reports a takeover with 0x8E, or it only closes the connection: on MQTT 3.1.1, in
//! Mosquitto before 2.0.13, and if its last packet is lost with the connection. So the delay also
//! grows if connections are repeatedly closed without a reason soon after they began. This is
//! reported as a suspected takeover, unless something else explains the end: an attempt that failed
//! in between, because then the broker itself comes and goes; a [refusal][LossHint::Refusal]; or
//! [work][LossHint::Work] that was in progress when the connection was cut. The first attempt
//! follows after a moment, when a broker that restarts is usually still unavailable. On a busy line
//! every close has such an explanation, so [`collision`](super::collision) checks them afterwards.
//!
//! ```text
//!                                 0x8E        closed without reason    a refusal, or during work
//!   first in a row                nothing     a moment                 a moment
//!   second                        1 s         a moment                 a moment, or 1 s
//!   third                         2 s         2 s, suspected           the same
//!   …                             … 64 s      … the longest back-off
//! ```
//!
//! A source drops messages while it waits. So a session that subscribes waits at most a second after
//! a close without a reason, and while its broker cannot be reached.

use std::time::Duration;

use bridge_core::Backoff;

/// After this time, a connection shows that no other client wants the same client id.
pub(crate) const STABLE_AFTER: Duration = Duration::from_secs(30);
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
/// The delay after the second takeover in a row.
const MIN_TAKEOVER_DELAY: Duration = Duration::from_secs(1);
const MAX_TAKEOVER_DELAY: Duration = Duration::from_secs(64);
/// A random part of up to one fifth is subtracted from the delay, so that two clients do not
/// reconnect at the same moments.
const JITTER_DIVISOR: u32 = 5;
/// How many closes in a row without a reason are suspicious.
const SUSPICIOUS_CLOSES: u32 = 3;
/// Like [`SUSPICIOUS_CLOSES`], if the broker has reported a takeover in the same row.
const SUSPICIOUS_AFTER_TAKEOVER: u32 = 2;
/// After this time, a takeover counts as a new event. Before, it belongs to the same collision,
/// which repeats each time the other client reconnects.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(300);

/// A connection that ended although the session wanted to keep it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LostConnection {
    /// How the connection ended.
    pub(crate) end: LossKind,
    /// How long the connection was open.
    pub(crate) uptime: Duration,
    /// The broker accepted a message or sent one.
    pub(crate) made_progress: bool,
}

/// How a connection ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LossKind {
    /// The broker said 0x8E.
    TakenOver,
    /// The connection was closed or cut without a reason.
    Unexplained(LossHint),
    /// The connection ended in another way.
    Otherwise,
}

/// A hint at why the connection ended, if the broker gave no reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum LossHint {
    /// Nothing.
    #[default]
    Nothing,
    /// The broker had just refused something, or had only one request to answer: some brokers
    /// refuse by closing the connection (I06).
    Refusal,
    /// Answers had arrived, and more requests were in flight: this usually means a cut connection,
    /// and rarely a takeover.
    Work,
    /// A long row of connections has ended like this one, and no refusal explains them.
    Collision,
}

/// Whether the end of a connection means that another client has the same client id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TakeoverFinding {
    /// Nothing.
    Nothing,
    /// The broker has reported another client.
    Takeover {
        /// The number of takeovers in a row, including suspected ones.
        row: u32,
    },
    /// There seems to be another client.
    Suspected {
        /// The number of takeovers in a row, including suspected ones.
        row: u32,
    },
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
    /// How many of the latest lost connections in a row ended because of a refusal.
    refusals_in_a_row: u32,
    /// Lost connections since the last stable one.
    losses: u32,
    /// How many of the latest lost connections in a row were short.
    short_lived: u32,
    taken_over: u32,
    unexplained: u32,
    latest_takeover: Option<Duration>,
}

impl ReconnectPolicy {
    pub(crate) const fn new(backoff: Backoff) -> Self {
        Self {
            backoff,
            subscribes: false,
            failures: 0,
            refused: 0,
            refusals_in_a_row: 0,
            losses: 0,
            short_lived: 0,
            taken_over: 0,
            unexplained: 0,
            latest_takeover: None,
        }
    }

    /// Sets whether the session subscribes.
    pub(crate) const fn subscribing(mut self, subscribes: bool) -> Self {
        self.subscribes = subscribes;
        self
    }

    /// Records a failed attempt and returns the delay before the next one. Only a complete round of
    /// `all` brokers counts as a failure.
    pub(crate) fn failed(&mut self, all: bool, random: u32) -> Duration {
        if std::mem::take(&mut self.unexplained) > 0 {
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
        if uptime.as_millis() >= LASTING_AFTER.as_millis() {
            (self.failures, self.refused) = (0, 0);
        }
        if uptime.as_millis() >= STABLE_AFTER.as_millis() {
            (self.losses, self.taken_over, self.unexplained) = (0, 0, 0);
        }
    }

    /// Records a lost connection. Returns what it means and the delay before the next attempt.
    pub(crate) fn lost(
        &mut self,
        lost: LostConnection,
        now: Duration,
        random: u32,
    ) -> (TakeoverFinding, Duration) {
        self.record_uptime(lost.uptime);
        if lost.made_progress {
            (self.failures, self.refused) = (0, 0);
        }
        self.failures = self.failures.saturating_add(1);
        self.losses = self.losses.saturating_add(1);
        let (many, short) = SHORT_LIVED;
        self.short_lived = if lost.uptime < short {
            self.short_lived.saturating_add(1)
        } else {
            0
        };
        self.refusals_in_a_row = match lost.end {
            LossKind::Unexplained(LossHint::Refusal) => self.refusals_in_a_row.saturating_add(1),
            _ => 0,
        };
        if self.refusals_in_a_row >= REFUSALS && self.unexplained < SUSPICIOUS_CLOSES {
            // A single close among refusals was a refusal too: the broker was slow to close.
            self.unexplained = 0;
        }
        let was_there = lost.made_progress || lost.uptime >= LASTING_AFTER;
        let backoff = if was_there && self.losses == 1 {
            short_delay(random)
        } else {
            self.backoff.delay(self.failures, random)
        };
        let (finding, delay) = match lost.end {
            LossKind::TakenOver => self.taken_over(backoff, now, random),
            LossKind::Unexplained(LossHint::Refusal) => {
                self.refused = self.refused.saturating_add(1);
                let delay = match self.refused.saturating_sub(REFUSALS) {
                    0 if self.short_lived > many => SHORT_LIVED_DELAY,
                    0 => short_delay(random),
                    more => self.backoff.delay(more, random),
                };
                let finding = if self.short_lived == many {
                    TakeoverFinding::Suspected { row: many }
                } else {
                    TakeoverFinding::Nothing
                };
                (finding, delay)
            }
            LossKind::Unexplained(LossHint::Nothing) if lost.uptime < STABLE_AFTER => {
                self.unexplained = self.unexplained.saturating_add(1);
                self.suspect(backoff, random)
            }
            LossKind::Unexplained(LossHint::Collision) => {
                self.unexplained = self.unexplained.saturating_add(1).max(SUSPICIOUS_CLOSES);
                self.suspect(backoff, random)
            }
            LossKind::Unexplained(LossHint::Nothing | LossHint::Work) => {
                (TakeoverFinding::Nothing, backoff)
            }
            LossKind::Otherwise => {
                self.unexplained = 0;
                (TakeoverFinding::Nothing, backoff)
            }
        };
        match lost.end {
            LossKind::Unexplained(_) => (finding, self.cap_for_source(delay, random)),
            LossKind::TakenOver | LossKind::Otherwise => (finding, delay),
        }
    }

    fn taken_over(
        &mut self,
        backoff: Duration,
        now: Duration,
        random: u32,
    ) -> (TakeoverFinding, Duration) {
        if self.taken_over == 0 && (self.subscribes || self.unexplained < SUSPICIOUS_CLOSES) {
            self.unexplained = 0;
        }
        self.taken_over = self.taken_over.saturating_add(1);
        let before = self.latest_takeover.replace(now);
        let goes_on = before.is_some_and(|before| now.saturating_sub(before) < FORGOTTEN_AFTER);
        let row = self.takeovers_in_a_row();
        let delay = match row {
            // The other client has reconnected after its delay. Leave the session to it for a
            // while.
            1 if goes_on => self.backoff.delay(1, random),
            1 => Duration::ZERO,
            _ => takeover_delay(row, random).max(backoff),
        };
        (TakeoverFinding::Takeover { row }, delay)
    }

    fn suspect(&self, backoff: Duration, random: u32) -> (TakeoverFinding, Duration) {
        let (enough, before, longest) = if self.taken_over > 0 {
            (SUSPICIOUS_AFTER_TAKEOVER, backoff, MAX_TAKEOVER_DELAY)
        } else {
            // For a mere suspicion, the delay never exceeds the longest back-off of the session.
            (
                SUSPICIOUS_CLOSES,
                short_delay(random),
                self.backoff.max_delay(),
            )
        };
        if self.unexplained < enough {
            return (TakeoverFinding::Nothing, before);
        }
        let row = self.takeovers_in_a_row();
        let delay = takeover_delay(row, random).min(longest).max(backoff);
        (TakeoverFinding::Suspected { row }, delay)
    }

    const fn takeovers_in_a_row(&self) -> u32 {
        self.taken_over.saturating_add(self.unexplained)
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
