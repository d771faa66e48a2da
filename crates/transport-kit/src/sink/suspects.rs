//! The keys whose messages have recently made a batch fail (I35).
//!
//! Finding one bad message among 1,000 takes about 20 requests. A device that has sent one usually
//! sends more, so its messages get batches of their own until enough of them are accepted in a row.

use std::collections::HashMap;
use std::hash::BuildHasher as _;

use bridge_core::Topic;
use foldhash::quality::RandomState;

/// After this many accepted messages in a row, a key shares batches again.
pub(super) const CLEARED_AFTER: u8 = 16;
/// With this many keys, all are forgotten. With `order_by: ""`, no key ever returns.
const MAX_KEYS: usize = 4_096;

/// The suspect keys of one binding.
#[derive(Debug, Default)]
pub(super) struct SuspectKeys {
    /// For the hash of each key: its accepted messages since the latest bad one.
    accepted: HashMap<u64, u8, RandomState>,
    hasher: RandomState,
}

impl SuspectKeys {
    pub(super) fn contains(&self, key: &Topic) -> bool {
        !self.accepted.is_empty() && self.accepted.contains_key(&self.hasher.hash_one(key))
    }

    /// A message of `key` has made a request fail.
    pub(super) fn add(&mut self, key: &Topic) {
        if self.accepted.len() >= MAX_KEYS {
            self.accepted.clear();
        }
        self.accepted.insert(self.hasher.hash_one(key), 0);
    }

    /// A message of a suspect key was accepted. Returns whether the key is still a suspect.
    pub(super) fn accepted(&mut self, key: &Topic) -> bool {
        let hash = self.hasher.hash_one(key);
        let count = self.accepted.remove(&hash).map(|count| count + 1);
        let count = count.filter(|count| *count < CLEARED_AFTER);
        self.accepted.extend(count.map(|count| (hash, count)));
        count.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_cleared_only_by_a_row_of_accepted_messages() {
        let (mut suspects, key) = (SuspectKeys::default(), Topic::parse("a").unwrap());
        for _ in 0..2 {
            suspects.add(&key);
            assert!((1..CLEARED_AFTER).all(|_| suspects.accepted(&key)));
        }
        assert!(!suspects.accepted(&key) && !suspects.contains(&key));
    }

    #[test]
    fn i34_the_number_of_suspects_has_a_limit() {
        let mut suspects = SuspectKeys::default();
        for number in 0..3 * MAX_KEYS {
            suspects.add(&number.to_string().parse().unwrap());
        }
        assert!(suspects.accepted.len() <= MAX_KEYS);
    }
}
