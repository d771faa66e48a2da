//! How many calls a binding may have at a time, and how large they may be.

use std::time::Duration;

use bridge_core::{AdaptiveLimit, LimitGrowth};
use tokio::time::Instant;

use crate::transport::SizeEvidence;

const FIRST_CALLS: u64 = 4;
const MAX_CALLS: u64 = 256;
/// From this size on, only the setting `batch` limits a batch.
const MAX_BYTES: u64 = 64 << 20;
/// How the size of a batch grows again after it was too large. Each attempt that fails costs a
/// timeout and perhaps duplicates, so the attempts become rare.
const SIZE_GROWTH: LimitGrowth = LimitGrowth {
    percent: 25,
    increment: 1_024,
    interval: Duration::from_secs(1),
    min_cooldown: Duration::from_secs(10),
    max_cooldown: Duration::from_secs(600),
};

/// The limits that one binding has learnt.
#[derive(Debug)]
pub(super) struct CallLimits {
    /// Like the congestion window of TCP, it doubles with each round trip until the first overload.
    /// From then on it halves with each overload, and grows by one with each round trip.
    calls: AdaptiveLimit,
    /// Counts the reductions of `calls`. A call that began before the latest one changes nothing.
    round: u32,
    /// Reduced after a fault of the link: a slow line, or a server that is almost full, may accept a
    /// smaller batch.
    bytes: AdaptiveLimit,
    /// The bytes that the server has accepted after a larger request had failed. The limit counts its
    /// times from the instant.
    accepted_bytes: Option<(AdaptiveLimit, Instant)>,
    /// The size of a request that has timed out once, until one that is as large works.
    timed_out_once: Option<u64>,
    /// The messages in a batch of suspects. It is one after a bad message, and doubles with each
    /// accepted batch, because many devices may be corrected at once.
    suspects: AdaptiveLimit,
}

/// The state of a binding when a call began.
#[derive(Debug, Clone, Copy)]
pub(super) struct CallStart {
    round: u32,
    /// Its running calls, with this one.
    calls: u64,
}

impl Default for CallLimits {
    fn default() -> Self {
        let mut limits = Self {
            calls: AdaptiveLimit::new(MAX_CALLS, LimitGrowth::BY_ONE),
            round: 0,
            bytes: AdaptiveLimit::new(MAX_BYTES, SIZE_GROWTH),
            accepted_bytes: None,
            timed_out_once: None,
            suspects: AdaptiveLimit::new(u16::MAX.into(), LimitGrowth::BY_ONE),
        };
        limits.reconnected();
        limits
    }
}

impl CallLimits {
    pub(super) fn calls(&self) -> usize {
        usize::try_from(self.calls.get()).unwrap_or(usize::MAX)
    }

    /// The most bytes in a batch, if the binding has `configured` this many.
    pub(super) fn bytes(&self, configured: u64) -> u64 {
        let accepted = (self.accepted_bytes.as_ref()).map(|(limit, _)| limit.get());
        let learnt = accepted.into_iter().chain(self.bytes.reduced());
        learnt.fold(configured, u64::min)
    }

    /// Whether a batch of suspects is full with this many messages.
    pub(super) const fn is_full_of_suspects(&self, messages: usize) -> bool {
        messages as u64 >= self.suspects.get()
    }

    /// A call begins beside the `running` ones.
    pub(super) const fn begin(&self, running: usize) -> CallStart {
        CallStart {
            round: self.round,
            calls: running as u64 + 1,
        }
    }

    pub(super) fn succeeded(&mut self, start: CallStart) {
        if start.round == self.round {
            self.calls.grow(start.calls);
        }
    }

    pub(super) fn overloaded(&mut self, start: CallStart) {
        if start.round == self.round {
            self.calls.reduce(self.calls.get() / 2);
            self.round = self.round.wrapping_add(1);
        }
    }

    /// An outage says little about the capacity of the server.
    pub(super) fn reconnected(&mut self) {
        self.calls.restart(FIRST_CALLS);
    }

    /// The link has failed during a call with this many bytes.
    pub(super) fn link_failed(&mut self, bytes: u64) {
        self.bytes.reduce(self.bytes.get().min(bytes / 4));
    }

    /// A request was too large or has timed out. One timeout alone sets no limit: a firewall or a
    /// restart of the server can cause it.
    pub(super) fn too_large(&mut self, evidence: SizeEvidence, now: Instant) {
        let is_second = self.timed_out_once.take().is_some();
        if !(evidence.is_stated || evidence.is_repeated || is_second) {
            self.timed_out_once = Some(evidence.accepted_bytes.saturating_mul(3) / 2);
            return;
        }
        let new = || (AdaptiveLimit::new(MAX_BYTES, SIZE_GROWTH), now);
        let (limit, _) = self.accepted_bytes.get_or_insert_with(new);
        limit.reduce(limit.get().min(evidence.accepted_bytes));
    }

    /// A call with `bytes` of the `configured` ones has ended in time, without a fault of the link.
    pub(super) fn ended_in_time(&mut self, bytes: u64, configured: u64, now: Instant) {
        self.bytes.grow(self.bytes.get());
        self.timed_out_once.take_if(|size| bytes >= *size);
        self.accepted_bytes.take_if(|(limit, origin)| {
            limit.succeeded(now.duration_since(*origin));
            limit.get() >= configured.min(MAX_BYTES)
        });
    }

    pub(super) fn batch_failed(&mut self) {
        self.suspects.restart(1);
    }

    /// This many messages of a batch of suspects were accepted.
    pub(super) fn suspects_accepted(&mut self, messages: usize) {
        self.suspects.grow(messages as u64);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses all calls for one round trip, and returns the next limit.
    fn round_trip(limits: &mut CallLimits, answer: fn(&mut CallLimits, CallStart)) -> usize {
        let starts: Vec<_> = (0..limits.calls()).map(|n| limits.begin(n)).collect();
        for start in starts {
            answer(limits, start);
        }
        limits.calls()
    }

    #[test]
    fn the_calls_double_until_an_overload_halves_them_once_and_then_grow_by_one() {
        let (mut limits, ok) = (CallLimits::default(), CallLimits::succeeded);
        let answers = [ok, ok, ok, CallLimits::overloaded, ok, ok];
        let calls = answers.map(|answer| round_trip(&mut limits, answer));
        assert_eq!(calls, [8, 16, 32, 16, 17, 18]);
    }

    #[test]
    fn calls_that_began_before_an_overload_do_not_undo_the_reduction() {
        let mut limits = CallLimits::default();
        let full = limits.begin(3);
        limits.overloaded(full);
        (0..3).for_each(|_| limits.succeeded(full));
        assert_eq!(limits.calls(), 2);
    }

    #[test]
    fn i36_batches_shrink_with_a_fault_of_the_link_and_recover() {
        let mut limits = CallLimits::default();
        limits.link_failed(400_000);
        assert_eq!(limits.bytes(400_000), 100_000);
        (0..7).for_each(|_| limits.ended_in_time(0, 400_000, Instant::now()));
        assert_eq!(limits.bytes(400_000), 400_000);
    }

    const fn evidence(accepted_bytes: u64, is_stated: bool) -> SizeEvidence {
        SizeEvidence {
            accepted_bytes,
            is_stated,
            is_repeated: false,
        }
    }

    #[test]
    fn i36_only_two_timeouts_without_a_success_of_their_size_set_a_limit() {
        let (mut limits, now) = (CallLimits::default(), Instant::now());
        for (between, limit) in [(2_000, 9_000), (2_000, 9_000), (500, 9_000), (500, 1_000)] {
            limits.too_large(evidence(1_000, false), now);
            limits.ended_in_time(between, 9_000, now);
            assert_eq!(limits.bytes(9_000), limit);
        }
    }

    #[test]
    fn i36_a_size_limit_is_kept_while_larger_batches_fail_and_forgotten_when_they_work() {
        let (mut limits, began) = (CallLimits::default(), Instant::now());
        let mut failures_in_hour = |hour: u64, server_takes: u64| {
            let tenths = hour * 36_000..(hour + 1) * 36_000;
            let times = tenths.map(|tenth| began + Duration::from_millis(100 * tenth));
            let failures = times.filter(|now| {
                let fails = limits.bytes(400_000) > server_takes;
                if fails {
                    limits.too_large(evidence(server_takes * 3 / 4, true), *now);
                } else {
                    limits.ended_in_time(0, 400_000, *now);
                }
                fails
            });
            failures.count()
        };
        assert!(failures_in_hour(0, 10_000) <= 12);
        assert!(failures_in_hour(1, 10_000) <= 6);
        assert_eq!(failures_in_hour(2, 400_000), 0);
        assert!(limits.accepted_bytes.is_none());
    }

    #[test]
    fn a_batch_of_suspects_has_one_message_after_a_bad_one_and_then_doubles() {
        let mut limits = CallLimits::default();
        limits.batch_failed();
        for messages in [1, 2, 4] {
            assert!(limits.is_full_of_suspects(messages));
            assert!(!limits.is_full_of_suspects(messages - 1));
            limits.suspects_accepted(messages);
        }
    }
}
