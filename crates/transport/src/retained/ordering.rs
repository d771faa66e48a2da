//! `ordered_by`: this broker decides the order of the retained messages of a two-way route (decision 55).
//!
//! The broker also sends the session's own messages back to it. The session recognises these echoes
//! by a user property, the mark, and drops them. But a topic is **contested** once a retained
//! message of it was forwarded from this broker to the other one. That message may have replaced a
//! newer one there, so retained echoes of this topic are forwarded too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bridge_core::{BindingKey, FilterTrie, Message, RetainedReplay, Topic};

use crate::DesiredSubscriptions;
use crate::retained::echoes::digest_of;

/// The name of the user property with the mark.
const MARK: &str = "bridge-echo";
/// With this many contested topics, all topics count as contested.
pub(crate) const MAX_CONTESTED: usize = 5_000;

/// The order of one session. Topics and payloads are digests.
#[derive(Debug, Default)]
pub(crate) struct BrokerOrder {
    /// The client id of the session.
    identity: String,
    /// Whether each subscription is two-way. Empty if the session has never had an ordered one.
    two_way: FilterTrie<bool>,
    /// Stays set when `ordered_by` is removed, because the broker gets No Local a little later.
    marks: bool,
    ordered: FilterTrie<()>,
    bindings: Arc<[BindingKey]>,
    contested: BTreeMap<u64, LatestPayloads>,
    /// The contested topics of earlier processes are known.
    is_complete: bool,
}

/// The latest retained messages of a contested topic on this connection.
#[derive(Debug, Default)]
struct LatestPayloads {
    published: Option<u64>,
    forwarded: Option<u64>,
}

impl BrokerOrder {
    pub(crate) fn new(identity: String) -> Self {
        Self {
            identity,
            ..Self::default()
        }
    }

    pub(crate) fn set_wanted(&mut self, wanted: &DesiredSubscriptions) {
        self.marks |= !wanted.ordered.is_empty();
        let all = wanted.subscriptions.iter().filter(|_| self.marks);
        let all = all.map(|it| (&it.filter, wanted.is_two_way(it)));
        // The broker may still have the subscription of a retired route.
        let retired = wanted.retired.iter().filter(|_| self.marks);
        let retired = retired
            .filter(|it| self.two_way.overlapping(it).contains(&true))
            .map(|it| (it, true));
        self.two_way = all.chain(retired).collect();
        self.ordered = wanted.ordered.iter().map(|filter| (filter, ())).collect();
        self.bindings = Arc::clone(&wanted.ordered_bindings);
        self.forget_payloads();
    }

    /// The latest messages may not have arrived, for example because a connection has ended.
    pub(crate) fn forget_payloads(&mut self) {
        self.contested
            .values_mut()
            .for_each(|latest| *latest = LatestPayloads::default());
    }

    /// Marks a message that is to be published, unless a route wants to get it back.
    pub(crate) fn mark(&self, message: &mut Message) {
        if self.marks && self.two_way.matching(&message.topic).iter().min() == Some(&true) {
            let mark = self.mark_of(message);
            message.properties.user_properties.push(MARK, &mark);
        }
    }

    /// Removes the mark of any bridge from a received message. Returns whether it is an echo.
    pub(crate) fn unmark(&self, message: &mut Message) -> bool {
        let mark = message.properties.user_properties.get(MARK);
        let is_echo = mark.is_some_and(|mark| mark == self.mark_of(message));
        message
            .properties
            .user_properties
            .remove(|name| name == MARK);
        is_echo
    }

    /// The mark covers the content, because a client may copy the properties into its response.
    fn mark_of(&self, message: &Message) -> String {
        let (topic, payload) = (message.topic.as_str(), digest_of(&message.payload));
        let text = format!("{}\0{topic}\0{payload}", self.identity);
        format!("{:016x}", digest_of(text.as_bytes()))
    }

    /// Whether the broker orders this message.
    pub(crate) fn orders(&self, message: &Message) -> bool {
        message.retain && !self.ordered.matching(&message.topic).is_empty()
    }

    /// Records a message just before it is sent.
    pub(crate) fn publishing(&mut self, message: &Message) {
        if self.orders(message)
            && let Some(latest) = self.contested.get_mut(&key(&message.topic))
        {
            latest.published = Some(digest_of(&message.payload));
        }
    }

    /// The receivers of an echo that the other broker needs; `None` if the echo is dropped.
    pub(crate) fn receivers_of(&self, echo: &Message) -> Option<RetainedReplay> {
        self.orders(echo).then_some(())?;
        let payload = digest_of(&echo.payload);
        let is_needed = match self.contested.get(&key(&echo.topic)) {
            // The echo is not needed if a newer echo will follow, or if the last forwarded message
            // had the same payload.
            Some(latest) => {
                latest.published.is_none_or(|newest| newest == payload)
                    && latest.forwarded != Some(payload)
            }
            None => !self.is_complete || self.contested.len() >= MAX_CONTESTED,
        };
        is_needed.then(|| RetainedReplay {
            bindings: Some(Arc::clone(&self.bindings)),
            qos: echo.qos,
        })
    }

    /// Records a message that goes to the routes. Returns whether its topic has become contested.
    pub(crate) fn forwarding(
        &mut self,
        message: &Message,
        replay: Option<&RetainedReplay>,
    ) -> bool {
        let receivers = replay.and_then(|it| it.bindings.as_deref());
        let crosses = |keys: &[BindingKey]| keys.iter().any(|key| self.bindings.contains(key));
        if !self.orders(message) || !receivers.is_none_or(crosses) {
            return false;
        }
        let (topic, before) = (key(&message.topic), self.contested.len());
        if before < MAX_CONTESTED || self.contested.contains_key(&topic) {
            // A route may skip a replay that is not meant for certain bindings.
            let is_certain = replay.is_none() || receivers.is_some();
            self.contested.entry(topic).or_default().forwarded =
                is_certain.then(|| digest_of(&message.payload));
        }
        self.contested.len() > before
    }

    pub(crate) fn contested(&self) -> BTreeSet<u64> {
        self.contested.keys().copied().collect()
    }

    /// Adds the contested topics of earlier processes.
    pub(crate) fn restore(&mut self, topics: BTreeSet<u64>) {
        for topic in topics {
            self.contested.entry(topic).or_default();
        }
        self.is_complete = true;
    }

    /// Whether all topics count as contested until [`Self::restore`] is called.
    pub(crate) const fn needs_restore(&self) -> bool {
        self.marks && !self.is_complete
    }

    /// Another replica may have used the session.
    pub(crate) const fn mark_outdated(&mut self) {
        self.is_complete = false;
    }
}

fn key(topic: &Topic) -> u64 {
    digest_of(topic.as_str().as_bytes())
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use bridge_core::{Name, QoS, Subscription, TopicFilter};

    use super::*;

    fn order(identity: &str, contested: BTreeSet<u64>) -> BrokerOrder {
        let (filter, name) = (
            TopicFilter::parse("#").unwrap(),
            Name::parse("back").unwrap(),
        );
        let mut order = BrokerOrder::new(identity.to_owned());
        order.set_wanted(&DesiredSubscriptions {
            ordered: [filter.clone()].into(),
            ordered_bindings: [BindingKey::new(name.clone(), name)].into(),
            subscriptions: vec![Subscription {
                filter,
                qos: QoS::AtLeastOnce,
                no_local: false,
            }],
            ..DesiredSubscriptions::default()
        });
        order.restore(contested);
        order
    }

    fn value(payload: &'static str) -> Message {
        let mut message = Message::new(Topic::parse("a").unwrap(), payload);
        message.retain = true;
        message
    }

    #[test]
    fn a_copied_mark_or_that_of_another_bridge_makes_no_echo() {
        let [own, other] = ["own", "other"].map(|name| order(name, BTreeSet::new()));
        let (mut request, mut response) = (value("request"), value("response"));
        own.mark(&mut request);
        response.properties = request.properties.clone();
        assert!(!own.unmark(&mut response) && !other.unmark(&mut request.clone()));
        assert!(own.unmark(&mut request));
        assert_eq!([request, response], [value("request"), value("response")]);
    }

    #[test]
    fn without_a_complete_record_every_topic_is_contested() {
        let mut empty = order("own", BTreeSet::new());
        assert!(empty.receivers_of(&value("on")).is_none());
        empty.mark_outdated();
        for order in [empty, order("own", (0..).take(MAX_CONTESTED).collect())] {
            assert!(order.receivers_of(&value("on")).is_some());
        }
    }

    #[test]
    fn i08_both_brokers_end_equal_in_any_interleaving() {
        for seed in 0..3_000_u32 {
            let mut bridge = order("own", BTreeSet::new());
            let (mut plant, mut hub) = (value(""), value(""));
            let [mut up, mut sent, mut echoed, mut down] = [const { VecDeque::new() }; 4];
            let steps = *blake3::hash(&seed.to_le_bytes()).as_bytes();
            for step in steps.into_iter().chain((0..4).cycle().take(160)) {
                let written = value(["", "on", "off"][usize::from(step / 7 % 3)]);
                match step % 7 {
                    0 => sent.extend(up.pop_front().map(|mut message| {
                        bridge.mark(&mut message);
                        bridge.publishing(&message);
                        message
                    })),
                    1 => echoed.extend(sent.pop_front().inspect(|it| hub.clone_from(it))),
                    2 => down.extend(echoed.pop_front().and_then(|mut message| {
                        if bridge.unmark(&mut message) {
                            bridge.receivers_of(&message)?;
                        }
                        bridge.forwarding(&message, None);
                        Some(message)
                    })),
                    3 => plant = down.pop_front().unwrap_or(plant),
                    4 => {
                        plant = written.clone();
                        up.push_back(written);
                    }
                    5 => sent.push_front(written),
                    _ => bridge = order("own", bridge.contested()),
                }
            }
            assert_eq!(plant.payload, hub.payload, "seed {seed}");
        }
    }
}
