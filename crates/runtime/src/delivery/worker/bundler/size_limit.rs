//! Learns the largest bundle that a broker accepts, if the broker does not announce it.
//!
//! Some brokers refuse a large packet by closing the connection, which looks the same as a network
//! failure. So a lost bundle halves the limit only for a short time. After that, each accepted
//! bundle doubles the limit. Each time that a larger bundle is lost again, the reduced limit lasts
//! twice as long.

use std::time::Duration;

use bridge_core::{AdaptiveLimit, Answer, LimitGrowth, Unanswered, Verdict};

use super::PACKET_TOO_LARGE;

/// How long a guessed limit holds at first.
const MIN_LIFETIME: Duration = Duration::from_secs(2);
/// How long a limit holds after 0x95, or after many lost connections.
const MAX_LIFETIME: Duration = Duration::from_secs(600);

const GROWTH: LimitGrowth = LimitGrowth {
    percent: 100,
    increment: 0,
    interval: Duration::ZERO,
    min_cooldown: MIN_LIFETIME,
    max_cooldown: MAX_LIFETIME,
};

/// What the answers of a broker show about the largest payload that it accepts. Sizes are bytes.
#[derive(Debug, Default)]
pub(super) struct SizeLimit {
    largest_accepted: u64,
    /// The size of the bundle that was lost or refused, and the limit that follows from it.
    assumed: Option<(u64, AdaptiveLimit)>,
}

impl SizeLimit {
    pub(super) fn bytes(&self) -> u64 {
        (self.assumed.as_ref()).map_or(u64::MAX, |(_, limit)| limit.get())
    }

    /// Notes the answer to a bundle with `count` messages. Returns whether they have to be sent again in
    /// smaller bundles.
    pub(super) fn learn(
        &mut self,
        count: usize,
        size: u64,
        answer: &Answer,
        now: Duration,
    ) -> bool {
        match answer {
            Answer::Answered { by, code, .. } if Verdict::of(*by, *code) == Verdict::Accepted => {
                self.accepted(size, now);
            }
            Answer::Answered {
                code: PACKET_TOO_LARGE,
                ..
            }
            | Answer::Unanswered(Unanswered::TooSlow)
                if count > 1 =>
            {
                self.shrink(size).set_cooldown(MAX_LIFETIME);
                return true;
            }
            Answer::Unanswered(Unanswered::MayHaveBeenSent | Unanswered::TimedOut) if count > 1 => {
                self.lost(size);
            }
            _ => {}
        }
        false
    }

    fn accepted(&mut self, size: u64, now: Duration) {
        self.largest_accepted = self.largest_accepted.max(size);
        self.assumed.take_if(|(failed, _)| size >= *failed);
        if let Some((_, limit)) = &mut self.assumed {
            limit.succeeded(now);
        }
    }

    fn lost(&mut self, size: u64) {
        if size > self.largest_accepted {
            self.shrink(size);
            return;
        }
        // The broker has accepted this size before, so the network is the likely cause, perhaps of
        // the earlier losses too. But the broker may have a new limit. Halve `largest_accepted`, so
        // that repeated losses do reduce the size.
        self.largest_accepted /= 2;
        if let Some((_, limit)) = &mut self.assumed {
            limit.set_cooldown(MIN_LIFETIME);
        }
    }

    fn shrink(&mut self, size: u64) -> &mut AdaptiveLimit {
        self.largest_accepted *= u64::from(self.largest_accepted < size);
        let new = || (size, AdaptiveLimit::new(u64::MAX, GROWTH));
        let (failed, limit) = self.assumed.get_or_insert_with(new);
        *failed = size;
        limit.reduce(self.largest_accepted.max(size / 2));
        limit
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::{AckPacket, ReasonCode};

    use super::*;

    const MESSAGE: u64 = 100;
    const FULL: u64 = 100 * MESSAGE;

    /// Sends two bundles a second for an hour, and returns their sizes. `is_lost` gets the number and the
    /// size of each.
    fn sizes(is_lost: impl Fn(u32, u64) -> bool) -> Vec<u64> {
        let mut limit = SizeLimit::default();
        let send = |number| {
            let count = limit.bytes().clamp(MESSAGE, FULL) / MESSAGE;
            let size = count * MESSAGE;
            let answer = if is_lost(number, size) {
                Answer::Unanswered(Unanswered::MayHaveBeenSent)
            } else {
                Answer::Answered {
                    by: AckPacket::PubAck,
                    code: ReasonCode::SUCCESS,
                    reason_string: None,
                }
            };
            let now = Duration::from_millis(500) * number;
            limit.learn(count.try_into().unwrap(), size, &answer, now);
            size
        };
        (0..7_200).map(send).collect()
    }

    #[test]
    fn bundles_are_full_within_ten_seconds_after_the_last_cut() {
        for period in 1..60 {
            let sizes = sizes(|number, _| number < 600 && number % period == 0);
            assert!(sizes[620..].iter().all(|size| *size == FULL), "{period}");
        }
    }

    #[test]
    fn an_unannounced_size_limit_closes_one_connection_in_ten_minutes() {
        for cuts in [0, 20] {
            let sizes = sizes(|number, size| number < cuts || size > 3_000);
            let lost = |from: usize| sizes[from..].iter().filter(|size| **size > 3_000).count();
            assert!(lost(0) <= 20 && lost(3_600) <= 3, "{cuts}: {}", lost(0));
            assert!(sizes[60..].iter().all(|size| *size >= 1_500), "{cuts}");
        }
    }
}
