//! Learns the largest bundle that a broker accepts, if the broker does not announce it.
//!
//! Some brokers refuse a large packet by closing the connection, and a line that breaks looks the same. So
//! a lost bundle halves the size only for a moment. Then each accepted bundle doubles it. Each time that
//! this costs a connection again, the limit holds twice as long.

use std::time::Duration;

use bridge_core::{Answer, Unanswered, Verdict};

use super::PACKET_TOO_LARGE;

/// How long a guessed limit holds at first.
const MIN_LIFETIME: Duration = Duration::from_secs(2);
/// How long a limit holds after 0x95, or after many lost connections.
const MAX_LIFETIME: Duration = Duration::from_secs(600);

/// What the answers of a broker show about the largest payload that it accepts. Sizes are bytes.
#[derive(Debug, Default)]
pub(super) struct SizeLimit {
    largest_accepted: u64,
    assumed: Option<AssumedLimit>,
}

#[derive(Debug, Clone, Copy)]
struct AssumedLimit {
    bytes: u64,
    /// The size of the bundle that was lost or refused.
    failed: u64,
    lifetime: Duration,
    /// The lifetime begins with the first accepted bundle, at this monotonic time.
    since: Option<Duration>,
}

impl SizeLimit {
    pub(super) fn bytes(&self) -> u64 {
        self.assumed.map_or(u64::MAX, |limit| limit.bytes)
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
            Answer::Answered { code, .. } if count > 1 && *code == PACKET_TOO_LARGE => {
                self.shrink(size, MAX_LIFETIME);
                return true;
            }
            Answer::Unanswered(Unanswered::MayHaveBeenSent | Unanswered::TimedOut) if count > 1 => {
                self.lost(size, now);
            }
            _ => {}
        }
        false
    }

    fn accepted(&mut self, size: u64, now: Duration) {
        self.largest_accepted = self.largest_accepted.max(size);
        self.assumed.take_if(|limit| size >= limit.failed);
        if let Some(limit) = &mut self.assumed {
            limit.since.get_or_insert(now);
            if limit.has_expired(now) {
                limit.bytes = limit.bytes.saturating_mul(2);
            }
        }
    }

    fn lost(&mut self, size: u64, now: Duration) {
        if size <= self.largest_accepted {
            // Probably the line, which may explain the earlier losses too. If it happens again, the broker
            // may have a new limit.
            self.largest_accepted /= 2;
            if let Some(limit) = &mut self.assumed {
                limit.lifetime = MIN_LIFETIME;
            }
            return;
        }
        let lifetime = match self.assumed {
            Some(limit) if limit.has_expired(now) => MAX_LIFETIME.min(limit.lifetime * 2),
            Some(limit) => limit.lifetime,
            None => MIN_LIFETIME,
        };
        self.shrink(size, lifetime);
    }

    fn shrink(&mut self, failed: u64, lifetime: Duration) {
        self.largest_accepted *= u64::from(self.largest_accepted < failed);
        self.assumed = Some(AssumedLimit {
            bytes: self.largest_accepted.max(failed / 2),
            failed,
            lifetime,
            since: None,
        });
    }
}

impl AssumedLimit {
    fn has_expired(&self, now: Duration) -> bool {
        self.since.is_some_and(|since| now >= since + self.lifetime)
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
    fn a_broker_that_closes_above_a_size_costs_a_connection_in_ten_minutes() {
        for cuts in [0, 20] {
            let sizes = sizes(|number, size| number < cuts || size > 3_000);
            let lost = |from: usize| sizes[from..].iter().filter(|size| **size > 3_000).count();
            assert!(lost(0) <= 20 && lost(3_600) <= 3, "{cuts}: {}", lost(0));
            assert!(sizes[60..].iter().all(|size| *size >= 1_500), "{cuts}");
        }
    }
}
