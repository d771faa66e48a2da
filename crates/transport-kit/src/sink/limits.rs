//! How many calls a binding may have at a time, and how large they may be.

use bridge_core::{AdaptiveLimit, LimitGrowth};

const FIRST_CALLS: u64 = 4;
const MAX_CALLS: u64 = 256;
/// From this size on, only the setting `batch` limits a batch.
const MAX_BYTES: u64 = 64 << 20;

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
        let by_a_quarter = LimitGrowth {
            percent: 25,
            increment: 1_024,
            ..LimitGrowth::BY_ONE
        };
        let mut limits = Self {
            calls: AdaptiveLimit::new(MAX_CALLS, LimitGrowth::BY_ONE),
            round: 0,
            bytes: AdaptiveLimit::new(MAX_BYTES, by_a_quarter),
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
        configured.min(self.bytes.reduced().unwrap_or(u64::MAX))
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

    /// The link has failed during a call that may have had `configured` bytes.
    pub(super) fn link_failed(&mut self, configured: u64) {
        let bytes = self.bytes.reduced().unwrap_or(configured);
        self.bytes.reduce(bytes / 4);
    }

    /// A call has ended in time, without a fault of the link.
    pub(super) fn ended_in_time(&mut self) {
        self.bytes.grow(self.bytes.get());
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
        (0..7).for_each(|_| limits.ended_in_time());
        assert_eq!(limits.bytes(400_000), 400_000);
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
