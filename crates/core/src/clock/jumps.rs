//! Corrects timestamps that were taken while the wall clock was behind.

use super::Timestamp;

/// How many jumps are remembered. Beyond this, the smallest one is forgotten.
const MAX_JUMPS: usize = 64;

/// The forward jumps of a wall clock that were not taken back, the oldest first.
///
/// A correction only makes a timestamp later, because a message that expires too late does less
/// harm than one that expires too early.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClockJumps(Vec<(Timestamp, Timestamp)>);

impl ClockJumps {
    /// Records that the clock showed `to` when it would have shown `from` without a jump. A jump
    /// backwards takes back as much of the latest forward jumps.
    pub fn record(&mut self, from: Timestamp, to: Timestamp) {
        if to > from {
            self.0.push((from, to));
        }
        let mut back = from.since(to);
        for (from, to) in self.0.iter_mut().rev() {
            let size = to.since(*from);
            *to = from.after(size.saturating_sub(back));
            back = back.saturating_sub(size);
        }
        self.0.retain(|(from, to)| to > from);
        let sizes = self.0.iter().map(|(from, to)| to.since(*from));
        if let Some((_, smallest)) = sizes.zip(0_usize..).min()
            && self.0.len() > MAX_JUMPS
        {
            self.0.remove(smallest);
        }
    }

    /// The time that a correct clock would have shown when this one showed `then`. If it has shown
    /// `then` more than once, for example at each boot, the latest time counts.
    pub fn correct(&self, then: Timestamp) -> Timestamp {
        self.0.iter().fold(then, |latest, &(from, to)| {
            let before_jump = [then, latest].into_iter().filter(|time| *time <= from);
            before_jump.fold(latest, |latest, time| {
                latest.max(time.after(to.since(from)))
            })
        })
    }

    /// Each jump as `(from, to)`. Recording them in this order gives the same value.
    pub fn as_slice(&self) -> &[(Timestamp, Timestamp)] {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn corrected(history: &[(u64, u64)], then: u64) -> u64 {
        let mut jumps = ClockJumps::default();
        for &(from, to) in history {
            jumps.record(Timestamp::from_millis(from), Timestamp::from_millis(to));
        }
        assert!(jumps.as_slice().len() <= MAX_JUMPS);
        jumps.correct(Timestamp::from_millis(then)).as_millis()
    }

    #[test]
    fn a_timestamp_moves_with_each_jump_after_it() {
        let history = [(94, 100), (105, 107)];
        assert_eq!(
            [93, 103, 108].map(|then| corrected(&history, then)),
            [101, 105, 108]
        );
    }

    #[test]
    fn a_jump_backwards_takes_back_forward_jumps_and_makes_nothing_older() {
        assert_eq!(corrected(&[(100, 9_000), (9_001, 101)], 99), 99);
        assert_eq!(corrected(&[(94, 100), (105, 106), (110, 107)], 94), 98);
        assert_eq!(corrected(&[(100, 50)], 60), 60);
    }

    #[test]
    fn a_time_that_the_clock_shows_at_each_boot_belongs_to_the_latest_jump() {
        assert_eq!(corrected(&[(2, 100), (2, 200)], 1), 199);
        assert_eq!(corrected(&[(2, 100), (2, 200)], 150), 150);
    }

    #[test]
    fn many_small_jumps_do_not_displace_a_large_one() {
        let mut history = vec![(2, 1_000)];
        history.extend((200..300).map(|n| (10 * n, 10 * n + 1)));
        assert!(corrected(&history, 2) >= 1_000);
    }
}
