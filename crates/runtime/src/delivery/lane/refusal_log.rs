//! Limits the log messages about refused topics: the log names a topic once for each reason, and
//! again if the refusal returns. Counters show how many messages were refused (I26).

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use bridge_core::{Reason, Topic};

/// A binding remembers at least this many of the latest refused topics, if it has the memory. If an
/// older one is refused again, the log names it again.
const MIN_REMEMBERED_TOPICS: usize = 4_096;
/// The memory for each of these topics, in both maps.
const TOPIC_BYTES: u64 = 384;
/// The log names at most this many topics a minute. Any client may choose topics, and each message
/// may have a new one.
const MAX_LOGGED_PER_MINUTE: u32 = 30;
/// A refusal is over when the broker accepts a message of the topic this long after the last
/// refusal. If it accepts one earlier, the broker accepts some messages of the topic and refuses
/// others.
const RESOLVED_AFTER: Duration = Duration::from_secs(10);

/// Why messages of a topic were refused, with the time of the latest refusal for each reason.
type TopicRefusals = Vec<(Reason, Duration)>;

/// The refusals that the log has named for a binding. All times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct RefusalLog {
    /// Indexed by the hash of the topic, because topics may be long.
    recent: HashMap<u64, TopicRefusals>,
    /// The previous `recent`. It is replaced when `recent` is full.
    older: HashMap<u64, TopicRefusals>,
    hasher: RandomState,
    /// When the current minute began, and how many topics the log has named in it.
    minute: (Duration, u32),
    suppressed: u64,
    max_recent: usize,
}

impl RefusalLog {
    /// A log that uses at most `memory` bytes.
    pub(crate) fn new(memory: u64) -> Self {
        let fitting = usize::try_from(memory / TOPIC_BYTES).unwrap_or(usize::MAX);
        Self {
            max_recent: fitting.min(MIN_REMEMBERED_TOPICS),
            ..Self::default()
        }
    }

    /// Records a refusal. Returns `Some` if it should be logged, with the number of refusals that
    /// the rate limit has suppressed since the last logged one.
    pub(crate) fn refused(&mut self, topic: &Topic, reason: Reason, now: Duration) -> Option<u64> {
        let topic = self.hasher.hash_one(topic);
        let is_known = self.recent.contains_key(&topic) || self.older.contains_key(&topic);
        let known = is_known.then(|| self.refusals_of(topic));
        if let Some((_, at)) = known
            .into_iter()
            .flatten()
            .find(|(known, _)| *known == reason)
        {
            *at = now;
            return None;
        }
        let (began, named) = &mut self.minute;
        if now.saturating_sub(*began) >= Duration::from_secs(60) {
            (*began, *named) = (now, 0);
        }
        if *named >= MAX_LOGGED_PER_MINUTE {
            // The log names the topic later, if it is refused again.
            self.suppressed += 1;
            return None;
        }
        *named += 1;
        self.refusals_of(topic).push((reason, now));
        Some(std::mem::take(&mut self.suppressed))
    }

    /// The broker has accepted a message of the topic.
    pub(crate) fn accepted(&mut self, topic: &Topic, now: Duration) {
        if self.recent.is_empty() && self.older.is_empty() {
            return;
        }
        let topic = &self.hasher.hash_one(topic);
        for topics in [&mut self.recent, &mut self.older] {
            if let Some(refusals) = topics.get_mut(topic) {
                refusals.retain(|(_, at)| now.saturating_sub(*at) < RESOLVED_AFTER);
                if refusals.is_empty() {
                    topics.remove(topic);
                }
            }
        }
    }

    fn refusals_of(&mut self, topic: u64) -> &mut TopicRefusals {
        if !self.recent.contains_key(&topic) {
            if self.recent.len() >= self.max_recent {
                self.older = std::mem::take(&mut self.recent);
            }
            let known = self.older.remove(&topic).unwrap_or_default();
            self.recent.insert(topic, known);
        }
        self.recent.entry(topic).or_default()
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::ReasonCode;

    use super::*;

    const DENIED: Reason = Reason::Broker(ReasonCode::NOT_AUTHORIZED);

    fn topic(n: usize) -> Topic {
        Topic::parse(&format!("t/{n}")).unwrap()
    }

    #[test]
    fn i26_a_topic_is_named_once_per_reason() {
        let (mut announced, now) = (RefusalLog::new(u64::MAX), Duration::ZERO);
        assert_eq!(announced.refused(&topic(0), DENIED, now), Some(0));
        assert_eq!(announced.refused(&topic(0), DENIED, now), None);
        assert_eq!(announced.refused(&topic(0), Reason::Expired, now), Some(0));
    }

    #[test]
    fn a_refusal_that_returns_is_named_again() {
        let mut announced = RefusalLog::new(u64::MAX);
        let second = Duration::from_secs;
        assert_eq!(announced.refused(&topic(0), DENIED, second(0)), Some(0));
        assert_eq!(announced.refused(&topic(0), DENIED, second(50)), None);
        announced.accepted(&topic(0), second(51));
        assert_eq!(announced.refused(&topic(0), DENIED, second(52)), None);
        announced.accepted(&topic(0), second(62));
        assert_eq!(announced.refused(&topic(0), DENIED, second(63)), Some(0));
    }

    #[test]
    fn many_refused_topics_do_not_suppress_the_log_permanently() {
        let mut announced = RefusalLog::new(u64::MAX);
        let mut named = 0;
        for minute in 0..10 {
            let now = Duration::from_secs(60 * minute);
            for n in 0..3 * MIN_REMEMBERED_TOPICS {
                named += u32::from(announced.refused(&topic(n), DENIED, now).is_some());
            }
        }
        assert_eq!(named, 10 * MAX_LOGGED_PER_MINUTE);
        assert!(announced.recent.len() + announced.older.len() <= 2 * MIN_REMEMBERED_TOPICS);
        let later = Duration::from_secs(600);
        let unnamed = announced.refused(&topic(usize::MAX), DENIED, later);
        assert!(unnamed.is_some_and(|unnamed| unnamed > 0));
    }
}
