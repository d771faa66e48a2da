//! When the newest retained message of each topic was received, by any replica (I08).

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use bridge_core::{BindingKey, MemoryBudget, StoredMessage, Timestamp, Topic};

/// The memory for one topic, in a hash map that has just grown.
const TOPIC_BYTES: u64 = 40;

/// Stands for a topic at a binding. It has the same size, however long the topic is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct TopicDigest(u64);

/// The times of as many topics as the budget allows. The oldest ones are forgotten first.
#[derive(Debug, Default)]
pub(crate) struct NewestValues {
    times: HashMap<TopicDigest, Timestamp>,
    /// The latest time of a topic that is not in `times`.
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

impl NewestValues {
    pub(crate) const fn max_topics(&self) -> u64 {
        self.budget.retained_topics() / TOPIC_BYTES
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

    /// Whether the topic has a newer value than `message`. If the topic may have been forgotten, the
    /// answer is yes for a redriven message. Any other message is most likely the newest value.
    ///
    /// A time after `now` is from a replica whose clock was wrong, and does not count.
    pub(crate) fn has_newer(
        &self,
        topic: TopicDigest,
        message: &StoredMessage,
        now: Timestamp,
    ) -> bool {
        let newest = self.times.get(&topic).copied();
        let newest = newest.or(message.cause.map(|_| self.forgotten));
        newest.is_some_and(|newest| message.received < newest && newest <= now)
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::{Message, MessageId, Name};

    use super::*;

    #[test]
    fn i34_the_oldest_topics_are_forgotten_and_a_redrive_does_not_replace_their_values() {
        let mut newest = NewestValues {
            budget: MemoryBudget::new(0),
            ..NewestValues::default()
        };
        let (last, at) = (3 * newest.max_topics(), Timestamp::from_millis);
        for number in 10..=last {
            *newest.time_of(TopicDigest(number)) = at(number);
            assert!(newest.times.len() as u64 <= newest.max_topics());
        }
        let queued = StoredMessage {
            id: MessageId::new(at(5), [0; 10]),
            cause: None,
            session: Name::parse("s").unwrap(),
            received: at(5),
            message: Message::new(Topic::parse("t").unwrap(), "x"),
        };
        let redriven = queued.clone().redriven(queued.id);
        let has_newer = |number, message| newest.has_newer(TopicDigest(number), message, at(last));
        assert!(has_newer(last, &queued) && has_newer(10, &redriven) && !has_newer(10, &queued));
    }
}
