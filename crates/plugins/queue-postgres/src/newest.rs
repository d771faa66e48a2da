//! When the newest retained message of each topic was received, by any replica (I08).

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use bridge_core::{BindingKey, MemoryBudget, Timestamp, Topic};

/// The memory for one topic, in a hash map that has just grown.
const TOPIC_BYTES: u64 = 40;

/// Stands for a topic at a binding. It has the same size, however long the topic is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct TopicDigest(u64);

/// The times of as many topics as the budget allows. The oldest ones are forgotten first, and
/// the database is asked for them.
#[derive(Debug, Default)]
pub(crate) struct NewestValueCache {
    times: HashMap<TopicDigest, Timestamp>,
    /// The latest time that was removed from `times`.
    forgotten: Timestamp,
    pub(crate) budget: MemoryBudget,
}

impl TopicDigest {
    /// The digest of `topic` at `binding`, within this process.
    pub fn of(binding: &BindingKey, topic: &Topic) -> Self {
        let mut hasher = DefaultHasher::new();
        (binding, topic).hash(&mut hasher);
        Self(hasher.finish())
    }
}

impl NewestValueCache {
    pub(crate) fn max_topics(&self) -> u64 {
        (self.budget.retained_topics() / TOPIC_BYTES).max(1)
    }

    /// The time of a topic, which the caller sets.
    pub(crate) fn time_of(&mut self, topic: TopicDigest) -> &mut Timestamp {
        if self.times.len() as u64 >= self.max_topics() && !self.times.contains_key(&topic) {
            let mut times: Vec<_> = self.times.values().copied().collect();
            let (_, &mut median, _) = times.select_nth_unstable(self.times.len() / 2);
            self.times.retain(|_, at| *at > median);
            self.forget_up_to(median);
        }
        self.times.entry(topic).or_default()
    }

    /// Topics whose newest value was received at `time` or earlier may be missing.
    pub(crate) fn forget_up_to(&mut self, time: Timestamp) {
        self.forgotten = self.forgotten.max(time);
    }

    /// The time of a topic, unless it is forgotten.
    pub(crate) fn get(&self, topic: TopicDigest) -> Option<Timestamp> {
        self.times.get(&topic).copied()
    }

    /// Whether a value that was received after `received` may be forgotten.
    pub(crate) fn may_lack_newer(&self, received: Timestamp) -> bool {
        received < self.forgotten
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i34_the_oldest_topics_are_forgotten() {
        let mut newest = NewestValueCache {
            budget: MemoryBudget::new(0),
            ..NewestValueCache::default()
        };
        let (last, at) = (3 * newest.max_topics(), Timestamp::from_millis);
        for number in 10..=last {
            *newest.time_of(TopicDigest(number)) = at(number);
            assert!(newest.times.len() as u64 <= newest.max_topics());
        }
        for number in 10..=last {
            let is_known = newest.get(TopicDigest(number)).is_some();
            assert_ne!(is_known, newest.may_lack_newer(at(number - 1)));
        }
    }
}
