//! Finds the bindings for a retained message and for a replay. For the design see
//! `docs/dev/design-mqtt.md#retained-messages`.

use std::sync::Arc;

use bridge_core::{
    Message, Name, RecordSequence, RetainedKey, RetainedReplay, StoredMessage, Timestamp, Topic,
};
use bridge_retained::RetainedOrder;

use super::RouteTable;
use crate::delivery::binding::RunningBinding;
use crate::route::loop_mark::remove_marks;

impl RouteTable {
    /// Applies the rules for retained messages to a message that has arrived, and removes the bindings that do not
    /// get it. Returns whether it is a replay that counts as skipped.
    pub(in crate::intake) fn apply_retained_rules(
        &self,
        stored: &mut StoredMessage,
        replay: Option<&RetainedReplay>,
        bindings: &mut Vec<Arc<RunningBinding>>,
        order: &mut RetainedOrder,
    ) -> bool {
        let mut is_skipped = false;
        if let Some(replay) = replay {
            stored.message.qos = replay.qos;
            // A retained message that returns to a broker without its data has not gone round in a loop.
            remove_marks(&mut stored.message.properties.user_properties);
            is_skipped = self.keep_receivers(replay, &stored.message.topic, bindings);
        }
        self.clear_outdated_retain_flag(&mut stored.message, bindings);
        if !bindings.is_empty() && (stored.message.retain || self.retains_always) {
            stored.received = order.stamp(&stored.message.topic, stored.received);
        }
        if let Some(since) = replay.and_then(|it| it.written_since) {
            self.keep_writers(since, stored, bindings);
            is_skipped |= bindings.is_empty();
        }
        is_skipped
    }

    /// While a route moves, clears the retain flag of a message from the old session if the new
    /// session has already delivered a retained message of its topic (I08).
    fn clear_outdated_retain_flag(&self, message: &mut Message, bindings: &[Arc<RunningBinding>]) {
        if !self.has_moves || !message.retain {
            return;
        }
        let is_outdated = |binding: &Arc<RunningBinding>| {
            let new = self
                .new_session(binding)
                .filter(|new| **new != self.session);
            let key = new.map(|new| moved_key(new, binding, &message.topic));
            key.is_some_and(|key| self.moved_values.get(key).is_some())
        };
        message.retain = !bindings.iter().all(is_outdated);
    }

    /// Notes a retained message of the new session of a move. Call this only for the `bindings` that get it: a
    /// message that a step has dropped replaces no older one.
    pub(in crate::intake) fn note_moved_value(
        &self,
        stored: &StoredMessage,
        bindings: &[Arc<RunningBinding>],
    ) {
        if !self.has_moves || !stored.message.retain {
            return;
        }
        for binding in bindings
            .iter()
            .filter(|it| self.new_session(it) == Some(&self.session))
        {
            let key = moved_key(&self.session, binding, &stored.message.topic);
            (self.moved_values).note(key, stored.received, stored.received);
        }
    }

    /// The session to which the route of `binding` moves, if it does.
    fn new_session(&self, binding: &RunningBinding) -> Option<&Name> {
        let route = self.route_of(binding)?;
        route.moved_from.is_some().then_some(&route.source)
    }

    /// Removes the bindings that have not written the topic of `stored` since `since`. A binding stays if
    /// its steps may change that topic.
    fn keep_writers(
        &self,
        since: Timestamp,
        stored: &StoredMessage,
        bindings: &mut Vec<Arc<RunningBinding>>,
    ) {
        bindings.retain(|binding| {
            let records = &binding.store.retained;
            let config = binding.config();
            let topic = config.spec.destination_topic(stored, &config.key.route);
            let key = topic.map(|topic| RetainedKey::of_queue(&binding.queue_key, &topic));
            let record = key.and_then(|key| records.get(key));
            let changed = record.map_or_else(|| records.usage().forgotten, |it| it.sequence);
            let is_unknown = self.steps_of(binding).is_some() && config.spec.topic.reads_message();
            changed >= RecordSequence::at(since) || is_unknown
        });
    }

    /// Removes the bindings that do not get a replay. Returns whether it counts as skipped.
    fn keep_receivers(
        &self,
        replay: &RetainedReplay,
        topic: &Topic,
        bindings: &mut Vec<Arc<RunningBinding>>,
    ) -> bool {
        if !replay.crosses {
            bindings.retain(|binding| {
                let mut filters = self.crossing.get(&binding.queue_key).into_iter().flatten();
                !filters.any(|filter| filter.matches(topic))
            });
        }
        if let Some(requested) = &replay.bindings {
            bindings.retain(|binding| requested.contains(&binding.key()));
            return bindings.is_empty();
        }
        let before = bindings.len();
        bindings.retain(|binding| {
            self.route_of(binding)
                .is_none_or(|route| route.replays_to(&binding.config().spec))
        });
        bindings.len() < before || bindings.is_empty()
    }
}

/// The key of a topic that `binding` has got from the new session of a move.
fn moved_key(new_session: &Name, binding: &RunningBinding, topic: &Topic) -> RetainedKey {
    RetainedKey::new(&format!("{new_session} {}", binding.queue_key), topic)
}
