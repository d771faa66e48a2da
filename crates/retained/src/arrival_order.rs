//! Gives the retained messages of one topic different times of arrival.
//!
//! The time of arrival decides whether a redriven message is still the newest retained message of
//! its topic. It is counted in milliseconds, and several messages can arrive within one.

use std::collections::HashMap;
use std::time::Duration;

use bridge_core::{Timestamp, Topic};

/// How far a time is moved at most, if a topic has more than one retained message in each
/// millisecond.
pub const MAX_SHIFT: Duration = Duration::from_secs(1);

/// The latest times that were given out.
#[derive(Debug, Default)]
pub struct RetainedOrder {
    /// Only topics whose time is not before `now`.
    latest: HashMap<Topic, Timestamp>,
    now: Timestamp,
}

impl RetainedOrder {
    /// The time of arrival for a retained message: `received`, or a little later.
    pub fn stamp(&mut self, topic: &Topic, received: Timestamp) -> Timestamp {
        let limit = received.after(MAX_SHIFT);
        if std::mem::replace(&mut self.now, received) != received {
            self.latest.retain(|_, at| (received..=limit).contains(at));
        }
        let next = |at: &mut Timestamp| *at = at.after(Duration::from_millis(1)).min(limit);
        let latest = self.latest.entry(topic.clone()).and_modify(next);
        *latest.or_insert(received)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retained_messages_of_one_topic_in_one_millisecond_get_rising_times() {
        let mut order = RetainedOrder::default();
        let arrivals = [("a", 5), ("a", 5), ("b", 5), ("a", 5), ("a", 6), ("a", 20)];
        let times = arrivals.map(|(topic, at)| {
            let topic = Topic::parse(topic).unwrap();
            order.stamp(&topic, Timestamp::from_millis(at)).as_millis()
        });
        assert_eq!(times, [5, 6, 5, 7, 8, 20]);
        assert_eq!(order.latest.len(), 1, "past times are forgotten");
    }
}
