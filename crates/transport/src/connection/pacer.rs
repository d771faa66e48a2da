//! Decides when the next packet may be sent, so that no second has more than a limit.
//!
//! Packets are spread evenly. A log of the latest packets keeps the limit exact, although timers
//! fire late and packets differ in size.

use std::collections::VecDeque;
use std::num::NonZeroU64;
use std::time::Duration;

/// The limit holds for each period of this length. It is longer than a second, because the network
/// delays some packets more than others, and the broker counts them when they arrive.
const PERIOD: Duration = Duration::from_millis(1_050);
/// Timers fire late. Packets that were due within this time may be sent together.
const TIMER_SLACK: Duration = Duration::from_millis(100);

/// Keeps to one limit per second. A packet costs 1, or its size. Times are monotonic.
#[derive(Debug)]
pub(super) struct Pacer {
    limit: NonZeroU64,
    /// When the packets of the latest period stop counting, and their costs.
    log: VecDeque<(Duration, u64)>,
    /// The sum of these costs.
    used: u64,
    /// When the next packet is due, if packets are spread evenly.
    next: Duration,
}

impl Pacer {
    pub(super) const fn new(limit: NonZeroU64) -> Self {
        Self {
            limit,
            log: VecDeque::new(),
            used: 0,
            next: Duration::ZERO,
        }
    }

    /// When a packet may be sent. A packet that exceeds the limit by itself is alone in its period.
    pub(super) fn due(&self, cost: u64) -> Duration {
        let (mut used, mut due) = (self.used, self.next);
        for (expiry, earlier) in &self.log {
            if used + cost <= self.limit.get() {
                break;
            }
            (used, due) = (used - earlier, due.max(*expiry));
        }
        due
    }

    /// Records a packet that is sent now.
    pub(super) fn sent(&mut self, cost: u64, now: Duration) {
        while let Some((expiry, earlier)) = self.log.front()
            && *expiry <= now
        {
            self.used -= earlier;
            self.log.pop_front();
        }
        self.log.push_back((now + PERIOD, cost));
        self.used += cost;
        let share = PERIOD.as_nanos() * u128::from(cost) / u128::from(self.limit.get());
        let share = Duration::from_nanos(u64::try_from(share).unwrap_or(u64::MAX));
        self.next = self.next.max(now.saturating_sub(TIMER_SLACK)) + share;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Sends packets with these costs for a minute, as fast as allowed. Every seventh timer fires
    /// `late`. Returns the time and the cost of each packet.
    fn send(limit: u64, costs: &[u64], late: Duration) -> Vec<(Duration, u64)> {
        let mut pacer = Pacer::new(NonZeroU64::new(limit).unwrap());
        let (mut now, mut sent) = (SECOND * 100, Vec::new());
        for (number, cost) in costs.iter().cycle().enumerate() {
            let due = pacer.due(*cost);
            if due > now {
                now = due + late * u32::from(number % 7 == 0);
            }
            if now >= SECOND * 160 {
                break;
            }
            pacer.sent(*cost, now);
            sent.push((now, *cost));
        }
        sent
    }

    /// The highest sum of costs within `period`.
    fn peak(sent: &[(Duration, u64)], period: Duration) -> u64 {
        let from = |first: usize| {
            let rest = sent[first..].iter();
            let within = rest.take_while(|(at, _)| *at < sent[first].0 + period);
            within.map(|(_, cost)| cost).sum()
        };
        (0..sent.len()).map(from).max().unwrap()
    }

    #[test]
    fn no_second_exceeds_the_limit_and_nine_tenths_of_it_are_used() {
        let cases: [(u64, &[u64]); 5] = [
            (1, &[1]),
            (10, &[1]),
            (100, &[1]),
            (100_000, &[2_000, 30, 700]),
            (512 << 10, &[128 << 10]),
        ];
        for (limit, costs) in cases {
            for late in [0, 1, 30].map(Duration::from_millis) {
                let sent = send(limit, costs, late);
                assert!(peak(&sent, PERIOD) <= limit, "{limit}, {late:?}");
                let total: u64 = sent.iter().map(|(_, cost)| cost).sum();
                assert!(total >= limit * 54, "{limit}, {late:?}: {total}");
            }
        }
    }

    #[test]
    fn packets_are_spread_over_the_second() {
        assert!(peak(&send(100, &[1], Duration::ZERO), SECOND / 10) <= 20);
    }

    #[test]
    fn a_packet_above_the_limit_is_sent_alone_and_the_average_holds() {
        let sent = send(1_000, &[10, 5_000], Duration::ZERO);
        assert_eq!(peak(&sent, PERIOD), 5_000);
        let total: u64 = sent.iter().map(|(_, cost)| cost).sum();
        assert!((45_000..=60_000).contains(&total), "{total}");
    }
}
