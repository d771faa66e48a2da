//! Follows the retained messages that arrive on a regular subscription, where no
//! [fetch](super::fetched) is possible.
//!
//! Only on MQTT 3.1.1 without the bridge bit does the retain flag tell them from published messages. In
//! doubt a message counts as published, because a duplicate is better than a loss.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BindingKey, FilterTrie, Message, QoS, RetainedReplay, Topic, TopicFilter, digest_of,
};
use bridge_retained::USUAL_QUEUE_LIMIT;

/// How many topics of one replay are remembered.
pub(in crate::receive) const MAX_TOPICS: usize = 100_000;
/// A replay is over when no retained message has arrived for this long.
pub(in crate::receive) const END_AFTER: Duration = Duration::from_secs(10);

/// The bindings that get a replay, as in [`RetainedReplay::bindings`].
pub(in crate::receive) type Receivers = Option<Arc<[BindingKey]>>;

/// The replays of one session, over all its connections.
#[derive(Debug, Default)]
pub(in crate::receive) struct ReplayTracker {
    /// Whether the broker clears the retain flag of the published messages that it sends at once.
    flag_is_proof: bool,
    /// The replays that have not begun yet, each with [`FilterReplay::if_unchanged`].
    requested: Vec<(TopicFilter, Receivers, Option<RetainedReplay>)>,
    /// The latest replay of each filter, the oldest first.
    latest: Vec<FilterReplay>,
    /// Their indexes; `None` from a change of the list until the next retained message.
    places: Option<FilterTrie<usize>>,
    /// The latest message with QoS 1 or 2 was a replay with receivers, so more of it may follow.
    ends_with_replay: bool,
    /// A message that no SUBSCRIBE of this connection explains had the retain flag, and more of them
    /// may wait at the broker.
    has_stray_flags: bool,
    /// How many retained messages have arrived in all replays.
    arrived: u64,
    /// [`FilterReplay::if_unchanged`], if the latest message is the first one of its topic.
    if_unchanged: Option<RetainedReplay>,
    /// A filter whose replay has just reached [`USUAL_QUEUE_LIMIT`].
    at_limit: Option<TopicFilter>,
}

/// The retained messages that one SUBSCRIBE has caused for one filter.
#[derive(Debug)]
struct FilterReplay {
    filter: TopicFilter,
    receivers: Receivers,
    /// A message with the retain flag belongs to this replay. That ends with the connection: aedes
    /// keeps the flag on the messages that it queues.
    owns_flag: bool,
    /// The first message of each topic counts as this replay if the bindings have it already.
    if_unchanged: Option<RetainedReplay>,
    /// The digests of the topics that have arrived, until the replay is over.
    topics: HashSet<u64>,
    values: u64,
    /// When the latest retained message arrived, or the replay began.
    last_at: Duration,
}

impl ReplayTracker {
    pub(in crate::receive) fn new(flag_is_proof: bool) -> Self {
        Self {
            flag_is_proof,
            ..Self::default()
        }
    }

    pub(in crate::receive) const fn flag_is_proof(&self) -> bool {
        self.flag_is_proof
    }

    pub(in crate::receive) const fn set_flag_is_proof(&mut self, flag_is_proof: bool) {
        self.flag_is_proof = flag_is_proof;
    }

    /// The replay that the message of the last [`Self::classify`] is, if the bindings have it already.
    pub(in crate::receive) const fn take_if_unchanged(&mut self) -> Option<RetainedReplay> {
        self.if_unchanged.take()
    }

    pub(in crate::receive) const fn arrived(&self) -> u64 {
        self.arrived
    }

    /// Forgets the replays of some filters.
    pub(in crate::receive) fn forget(&mut self, is_forgotten: impl Fn(&TopicFilter) -> bool) {
        self.places = None;
        self.latest.retain(|replay| !is_forgotten(&replay.filter));
    }

    /// A SUBSCRIBE is about to be sent, for which the broker sends its retained messages to
    /// `receivers`.
    pub(in crate::receive) fn request(
        &mut self,
        filter: &TopicFilter,
        receivers: Receivers,
        if_unchanged: Option<RetainedReplay>,
    ) {
        self.requested
            .push((filter.clone(), receivers, if_unchanged));
    }

    /// The requested replays begin. `had_messages` says whether this connection has had messages.
    pub(in crate::receive) fn begin(&mut self, had_messages: bool, now: Duration) {
        for (filter, mut receivers, if_unchanged) in std::mem::take(&mut self.requested) {
            let mut owns_flag = self.flag_is_proof && !self.has_stray_flags;
            // The rest of an earlier replay cannot be told from this one, so all bindings get both.
            match receivers.as_deref().filter(|_| self.ends_with_replay) {
                Some([]) if had_messages => receivers = None,
                Some([_, ..]) => owns_flag = false,
                _ => {}
            }
            self.forget(|earlier| *earlier == filter);
            self.latest.push(FilterReplay {
                filter,
                receivers,
                owns_flag,
                if_unchanged,
                topics: HashSet::new(),
                values: 0,
                last_at: now,
            });
        }
    }

    /// The broker has all acknowledgements and sends no further retained messages.
    pub(in crate::receive) const fn drained(&mut self) {
        (self.ends_with_replay, self.has_stray_flags) = (false, false);
    }

    pub(in crate::receive) fn disconnected(&mut self) {
        self.requested.clear();
        self.has_stray_flags = false;
        for replay in &mut self.latest {
            (replay.owns_flag, replay.if_unchanged) = (false, None);
        }
    }

    /// Records a message that has arrived. Returns who gets it, if it is known to be a replay.
    pub(in crate::receive) fn classify(
        &mut self,
        message: &Message,
        now: Duration,
    ) -> Option<RetainedReplay> {
        let replay = message
            .retain
            .then(|| self.retained(message, now))
            .flatten();
        if message.qos != QoS::AtMostOnce {
            self.ends_with_replay = replay
                .as_ref()
                .is_some_and(|it| is_needed(it.bindings.as_deref()));
            self.has_stray_flags |= message.retain && replay.is_none();
        }
        replay
    }

    fn retained(&mut self, message: &Message, now: Duration) -> Option<RetainedReplay> {
        let place = self.place_of(&message.topic)?;
        let replay = self.latest.get_mut(place)?;
        if now > replay.last_at + END_AFTER || replay.topics.len() >= MAX_TOPICS {
            (replay.topics, replay.last_at) = Default::default();
        } else if !message.payload.is_empty()
            && replay
                .topics
                .insert(digest_of(message.topic.as_str().as_bytes()))
        {
            (replay.values, replay.last_at) = (replay.values + 1, now);
            self.arrived += 1;
            self.if_unchanged.clone_from(&replay.if_unchanged);
            if replay.values == USUAL_QUEUE_LIMIT && is_needed(replay.receivers.as_deref()) {
                self.at_limit = Some(replay.filter.clone());
            }
        }
        (replay.owns_flag).then(|| RetainedReplay::new(replay.receivers.clone(), message.qos))
    }

    /// The index of the latest replay that can bring `topic`.
    fn place_of(&mut self, topic: &Topic) -> Option<usize> {
        let filters = self.latest.iter().map(|replay| &replay.filter);
        let places = self
            .places
            .get_or_insert_with(|| filters.zip(0..).collect());
        places.matching(topic).pop()
    }

    /// A filter of which the broker may have dropped retained messages. It is returned once.
    pub(in crate::receive) const fn take_at_limit(&mut self) -> Option<TopicFilter> {
        self.at_limit.take()
    }

    /// The filters whose latest replay has brought retained messages that look like new messages.
    pub(in crate::receive) fn unrecognised(&self) -> impl Iterator<Item = &TopicFilter> {
        let unmarked = self
            .latest
            .iter()
            .filter(|it| !it.owns_flag && it.values > 0);
        unmarked.map(|replay| &replay.filter)
    }
}

fn is_needed(receivers: Option<&[BindingKey]>) -> bool {
    !receivers.is_some_and(<[_]>::is_empty)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::ZERO;

    fn subscribe(tracker: &mut ReplayTracker, receivers: Receivers) {
        tracker.request(&"a/#".parse().unwrap(), receivers, None);
        tracker.begin(true, NOW);
    }

    fn value(tracker: &mut ReplayTracker) -> Option<RetainedReplay> {
        let mut message = Message::new(Topic::parse("a/1").unwrap(), "x");
        (message.retain, message.qos) = (true, QoS::AtLeastOnce);
        tracker.classify(&message, NOW)
    }

    #[test]
    fn the_rest_of_an_interrupted_replay_is_not_dropped() {
        let mut tracker = ReplayTracker::new(true);
        subscribe(&mut tracker, None);
        value(&mut tracker);
        tracker.disconnected();
        subscribe(&mut tracker, Some(Arc::default()));
        assert_eq!(value(&mut tracker).unwrap().bindings, None);
    }

    #[test]
    fn the_flag_proves_nothing_while_queued_messages_have_it() {
        let mut tracker = ReplayTracker::new(true);
        assert_eq!(value(&mut tracker), None);
        subscribe(&mut tracker, Some(Arc::default()));
        assert_eq!(value(&mut tracker), None);
        tracker.drained();
        subscribe(&mut tracker, Some(Arc::default()));
        assert!(value(&mut tracker).is_some());
    }
}
