//! How much a lane may have in flight, and how fast it may send.
//!
//! The window shrinks when the destination refuses messages for now, and grows with success. A
//! reduced window is sent in bursts: all at once, and the next burst after the last answer. A broker
//! at its quota then refuses the end of a burst, and no message passes a refused one.

use std::num::{NonZeroU16, NonZeroU32};
use std::time::Duration;

use bridge_core::{AdaptiveLimit, LimitGrowth, Quantity, Topic};

/// A reduced window grows by a quarter after this time without a refusal.
const GROWTH_INTERVAL: Duration = Duration::from_millis(250);
const GROWTH: LimitGrowth = LimitGrowth {
    percent: 25,
    increment: 1,
    interval: GROWTH_INTERVAL,
    min_cooldown: GROWTH_INTERVAL,
    max_cooldown: GROWTH_INTERVAL,
};
/// The next burst waits at most this long for a single missing answer, because the broker may never
/// send it.
const BURST_TIMEOUT: Duration = Duration::from_secs(2);
/// Timers fire late. Messages that were due within this time may be sent together, so that the rate
/// of `catch_up` is reached.
const TIMER_SLACK: Duration = Duration::from_millis(20);

/// The send window of a lane. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct SendWindow {
    reduced: Option<ReducedWindow>,
    round: u32,
    /// See [`Self::take_others_flow`].
    others_flow: bool,
    /// Nothing is offered before this time.
    retry_at: Duration,
    /// See [`Self::pause_and_recall`].
    recalls: bool,
    /// When the rate of `catch_up` allows the next message.
    paced_until: Duration,
}

#[derive(Debug)]
struct ReducedWindow {
    messages: AdaptiveLimit,
    /// How many rounds were refused since the last accepted message.
    refusals: u32,
    /// The key of the latest refusal, and the time for [`SendWindow::refused_for`].
    key: Topic,
    since: Duration,
    /// When the latest burst was sent.
    burst_at: Option<Duration>,
}

impl SendWindow {
    /// Whether one more message may be offered. `oldest` is when the oldest message in flight was
    /// offered.
    pub(crate) fn has_room(
        &self,
        in_flight: Quantity,
        oldest: Option<Duration>,
        max: NonZeroU16,
        now: Duration,
    ) -> bool {
        let fits_burst = |reduced: &ReducedWindow| {
            let is_late = self.burst_deadline(oldest).is_some_and(|at| at <= now);
            let awaited = in_flight.entries.saturating_sub(is_late.into());
            awaited == 0 || (reduced.burst_at == Some(now) && awaited < reduced.messages.get())
        };
        self.retry_at <= now
            && in_flight.entries < max.get().into()
            && self.reduced.as_ref().is_none_or(fits_burst)
    }

    /// When a reduced window stops waiting for the message that was offered at `oldest`.
    pub(crate) fn burst_deadline(&self, oldest: Option<Duration>) -> Option<Duration> {
        self.reduced
            .as_ref()
            .and(oldest)
            .map(|at| at + BURST_TIMEOUT)
    }

    /// The number of the current round. Each pause begins a new round. The refusals of messages
    /// from one round count as one refusal.
    pub(crate) const fn round(&self) -> u32 {
        self.round
    }

    pub(crate) const fn retry_at(&self) -> Duration {
        self.retry_at
    }

    /// For how long the destination has refused every message, or again and again the same key.
    pub(crate) fn refused_for(&self, now: Duration) -> Duration {
        self.reduced
            .as_ref()
            .map_or(Duration::ZERO, |reduced| now.saturating_sub(reduced.since))
    }

    pub(crate) const fn offered(&mut self, now: Duration) {
        if let Some(reduced) = &mut self.reduced {
            reduced.burst_at = Some(now);
        }
    }

    /// The destination has accepted a message that was offered in `round`.
    pub(crate) fn accepted(&mut self, round: u32, max: NonZeroU16, now: Duration) {
        let Some(reduced) = self.reduced.as_mut().filter(|_| round == self.round) else {
            return;
        };
        reduced.refusals = 0;
        reduced.messages.succeeded(now);
        self.reduced
            .take_if(|reduced| reduced.messages.get() > max.get().into());
    }

    /// The destination has accepted a message of a key that does not wait.
    pub(crate) fn accepted_in_order(&mut self, key: &Topic) {
        self.others_flow |= !self.was_reduced_by(key);
    }

    /// Whether the window has last shrunk because of this key.
    pub(crate) fn was_reduced_by(&self, key: &Topic) -> bool {
        self.reduced
            .as_ref()
            .is_some_and(|reduced| reduced.key == *key)
    }

    /// Whether other keys than the refused ones were accepted since the last call.
    pub(crate) const fn take_others_flow(&mut self) -> bool {
        std::mem::replace(&mut self.others_flow, false)
    }

    /// The destination is overloaded. Returns how many rounds in a row it has refused.
    pub(crate) fn shrink(&mut self, key: &Topic, now: Duration) -> u32 {
        let before = self.reduced.as_ref();
        let refusals = before.map_or(0, |before| before.refusals).saturating_add(1);
        let continued = before.filter(|before| before.refusals > 0 || before.key == *key);
        let mut messages = AdaptiveLimit::new(u64::MAX, GROWTH);
        messages.reduce(before.map_or(1, |before| before.messages.get() / 2));
        self.reduced = Some(ReducedWindow {
            refusals,
            key: key.clone(),
            since: continued.map_or(now, |before| before.since),
            messages,
            burst_at: None,
        });
        refusals
    }

    /// Ends the round. The next one begins at `retry_at`.
    pub(crate) const fn pause(&mut self, retry_at: Duration) {
        (self.round, self.retry_at) = (self.round.wrapping_add(1), retry_at);
    }

    /// Like [`Self::pause`], and the sink has to give back the messages that it has not sent yet.
    pub(crate) const fn pause_and_recall(&mut self, retry_at: Duration) {
        self.pause(retry_at);
        self.recalls = true;
    }

    pub(crate) const fn take_recall(&mut self) -> bool {
        std::mem::replace(&mut self.recalls, false)
    }

    pub(crate) const fn resume(&mut self) {
        self.retry_at = Duration::ZERO;
    }

    pub(crate) const fn paced_until(&self) -> Duration {
        self.paced_until
    }

    /// Counts a message that is sent at `rate` per second.
    pub(crate) fn pace(&mut self, rate: NonZeroU32, now: Duration) {
        let earliest = now.saturating_sub(TIMER_SLACK);
        self.paced_until = self.paced_until.max(earliest) + Duration::from_secs(1) / rate.get();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAX: NonZeroU16 = NonZeroU16::new(100).unwrap();

    /// Sends as many messages as the window allows.
    fn fill(window: &mut SendWindow, now: Duration) -> u64 {
        let mut in_flight = Quantity::default();
        while window.has_room(in_flight, Some(now), MAX, now) {
            window.offered(now);
            in_flight += Quantity {
                entries: 1,
                bytes: 1,
            };
        }
        in_flight.entries
    }

    #[test]
    fn the_window_shrinks_on_overload_and_grows_with_success() {
        let (mut window, mut now) = (SendWindow::default(), Duration::ZERO);
        let mut succeed = |window: &mut SendWindow, intervals| {
            for _ in 0..intervals {
                now += GROWTH_INTERVAL;
                window.accepted(window.round(), MAX, now);
            }
            fill(window, now)
        };
        let key = Topic::parse("t").unwrap();
        window.shrink(&key, Duration::ZERO);
        assert_eq!(succeed(&mut window, 1), 1);
        assert_eq!(succeed(&mut window, 5), 8);
        window.shrink(&key, Duration::ZERO);
        assert_eq!(succeed(&mut window, 0), 4);
        assert_eq!(succeed(&mut window, 20), 100);
    }
}
