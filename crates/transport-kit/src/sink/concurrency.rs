//! How many calls a binding may have at a time. Like the congestion window of TCP, the limit doubles
//! with each round trip until the first overload. From then on it halves with each overload, and grows
//! by one with each round trip.

const INITIAL: usize = 4;
const MAX: usize = 256;

#[derive(Debug)]
pub(super) struct ConcurrencyLimit {
    limit: usize,
    /// Below this, the limit doubles.
    threshold: usize,
    /// The successful calls since the limit has grown.
    successes: usize,
    /// Counts the reductions. The calls that began in one round cause only one.
    round: u32,
}

impl Default for ConcurrencyLimit {
    fn default() -> Self {
        Self {
            limit: INITIAL,
            threshold: MAX,
            successes: 0,
            round: 0,
        }
    }
}

impl ConcurrencyLimit {
    pub(super) const fn get(&self) -> usize {
        self.limit
    }

    pub(super) const fn round(&self) -> u32 {
        self.round
    }

    /// One of `running` calls has succeeded. A limit that is hardly used does not grow.
    pub(super) fn succeeded(&mut self, running: usize) {
        self.successes += usize::from(2 * running >= self.limit);
        let needed = if self.limit < self.threshold {
            1
        } else {
            self.limit
        };
        if self.successes >= needed {
            (self.limit, self.successes) = (MAX.min(self.limit + 1), 0);
        }
    }

    /// A call that began in `round` has met an overload.
    pub(super) fn overloaded(&mut self, round: u32) {
        if round == self.round {
            self.threshold = (self.limit / 2).max(1);
            (self.limit, self.successes) = (self.threshold, 0);
            self.round = round.wrapping_add(1);
        }
    }

    /// The connection was lost. An outage says little about the capacity of the server.
    pub(super) fn restart(&mut self) {
        self.limit = self.limit.min(INITIAL);
    }
}
