//! Takes one copy of a message that matches several subscriptions. For the design see
//! `docs/dev/design-mqtt.md#subscriptions`.
//!
//! A broker may send such a message once for each subscription, or once in all. Each copy has the
//! identifiers of the subscriptions for which it is sent (MQTT 5 §3.3.4). Overlapping subscriptions
//! have a fixed order, and a copy is redundant if an earlier subscription gets the message too.
//!
//! A persistent session may hold messages from the time of another configuration. So an identifier
//! is a checksum of the filter and of the earlier filters that the broker had granted at that time.
//! It always means the same, and a copy with an unknown identifier, or with none, is taken.
//!
//! Some brokers send one copy, but name only one subscription in it. There, a redundant copy is the
//! only one. So the order counts only when the broker has been seen to send several copies. Until
//! then, a copy is dropped only if it directly follows an equal one with another identifier, and
//! only as long as no redundant copy has come alone.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::num::NonZeroU32;

use bridge_core::{FilterTrie, Message, Properties, QoS, Subscription, Topic, TopicFilter};

use crate::receive::values::fetched::FIRST_FETCH_IDENTIFIER;

/// The largest subscription identifier, MQTT 5 §3.8.2.1.2.
const MAX_IDENTIFIER: u32 = 268_435_455;

/// The number of messages in a row that must arrive in several copies. Fewer could be equal messages
/// of a broker that names one subscription at random.
const ENOUGH_EVIDENCE: u8 = 128;

/// The overlapping subscriptions of a session, and their identifiers.
#[derive(Debug, Default)]
pub(in crate::receive) struct Overlaps {
    /// The wanted subscriptions that overlap, in their order, each with the earlier ones that make
    /// its copies redundant.
    ranked: Vec<(Subscription, Vec<TopicFilter>)>,
    /// For each identifier, the earlier filters. Old identifiers stay, for messages that wait.
    earlier: HashMap<u32, Vec<TopicFilter>>,
    /// Whether the broker of this connection supports identifiers.
    available: bool,
    /// The filters that were reported, because the broker does not support identifiers.
    unidentified: String,
    /// The wanted subscriptions that the broker has granted on this connection.
    granted: HashMap<TopicFilter, (Subscription, Option<NonZeroU32>)>,
    evidence: CopyEvidence,
}

/// What the received messages say about the broker.
#[derive(Debug, Default)]
struct CopyEvidence {
    /// For each identifier, how many of its redundant copies in a row have arrived beside another
    /// copy. A broker may send copies of their own only for some subscriptions, such as shared ones.
    in_a_row: HashMap<u32, u8>,
    /// A copy that was redundant by its identifier has arrived alone.
    has_doubt: bool,
    /// Whether a message has arrived since the connection began or the filters changed. The other
    /// copy of the first one may have arrived before that.
    is_past_first: bool,
    /// The latest message, if it had one known identifier.
    latest: Option<ReceivedCopies>,
}

/// The copies of one message that have arrived in a row.
#[derive(Debug)]
struct ReceivedCopies {
    digest: blake3::Hash,
    properties: Properties,
    identifiers: Vec<u32>,
    /// Whether the first copy was redundant by its identifier.
    was_redundant: bool,
    /// Whether the broker may have a reason to send only one copy.
    may_be_alone: bool,
    /// The highest QoS of the copies that were taken.
    qos: QoS,
}

impl Overlaps {
    /// A connection begins. A broker that has not `resumed` the session may be another one.
    pub(in crate::receive) fn connected(&mut self, identifiers_available: bool, resumed: bool) {
        self.available = identifiers_available;
        self.granted.clear();
        self.evidence.forget_latest();
        if !resumed {
            self.evidence = CopyEvidence::default();
        }
    }

    /// Sets the subscriptions that the session should have. The broker may still have the `stale`
    /// filters.
    pub(in crate::receive) fn set_wanted(
        &mut self,
        wanted: &[Subscription],
        stale: &[TopicFilter],
    ) {
        self.granted.retain(|_, (known, _)| wanted.contains(known));
        let mut sorted: Vec<_> = wanted.iter().collect();
        // The copy with the highest QoS is taken. Replicas have to agree on the order.
        sorted.sort_by_key(|asked| {
            let is_shared = asked.filter.share_group().is_some();
            (Reverse(asked.qos), is_shared, asked.no_local, &asked.filter)
        });
        let places: FilterTrie<usize> = sorted.iter().map(|asked| &asked.filter).zip(0..).collect();
        let overlap = |a: &Subscription, b: &Subscription| a != b && a.filter.overlaps(&b.filter);
        let overlaps = |asked: &&Subscription| {
            // A subscription that overlaps a stale one needs an identifier too. If the broker sent
            // one copy for both with only the stale identifier, that copy could be dropped as
            // redundant.
            if self.available && stale.iter().any(|old| old.overlaps(&asked.filter)) {
                true
            } else {
                let mut others = places.overlapping(&asked.filter).into_iter();
                others.any(|place| sorted.get(place).is_some_and(|other| overlap(asked, other)))
            }
        };
        let overlapping: Vec<_> = sorted.iter().copied().filter(overlaps).collect();
        let before = std::mem::take(&mut self.ranked);
        for (rank, &asked) in overlapping.iter().enumerate() {
            let earlier = overlapping.iter().take(rank);
            let earlier = earlier.filter(|first| overlap(first, asked) && replaces(first, asked));
            let earlier: Vec<_> = earlier.map(|first| first.filter.clone()).collect();
            // Messages that have waited at the broker arrive before the reader has subscribed.
            self.register(&asked.filter, earlier.clone());
            self.ranked.push((asked.clone(), earlier));
        }
        if self.ranked != before {
            // A new filter may bring an equal message, which must not count as a copy of the latest
            // one.
            self.evidence.forget_latest();
        }
    }

    /// The filters that overlap, if the broker cannot tell their copies apart and the last call has
    /// not returned the same ones.
    pub(in crate::receive) fn newly_unidentified(&mut self) -> Option<&str> {
        let ranked = self.ranked.iter().filter(|_| !self.available);
        let filters: Vec<_> = ranked.map(|(asked, _)| asked.filter.as_str()).collect();
        let before = std::mem::replace(&mut self.unidentified, filters.join(", "));
        (!filters.is_empty() && before != self.unidentified).then_some(&self.unidentified)
    }

    /// The place of a subscription in the order in which to subscribe; `None` if it needs no
    /// identifier.
    pub(in crate::receive) fn rank(&self, subscription: &Subscription) -> Option<usize> {
        let mut ranked = self.ranked.iter();
        let rank = ranked.position(|(asked, _)| asked == subscription);
        rank.filter(|_| self.available)
    }

    /// The identifier with which to subscribe now.
    pub(in crate::receive) fn identifier(
        &mut self,
        subscription: &Subscription,
    ) -> Option<NonZeroU32> {
        let (_, earlier) = self.ranked.get(self.rank(subscription)?)?;
        // Count only earlier subscriptions that were granted with an identifier. Otherwise a single
        // copy for both subscriptions would look redundant.
        let is_granted = |filter: &&TopicFilter| {
            let granted = self.granted.get(*filter);
            granted.is_some_and(|(_, identifier)| identifier.is_some())
        };
        let earlier = earlier.iter().filter(is_granted).cloned().collect();
        Some(self.register(&subscription.filter, earlier))
    }

    fn register(&mut self, filter: &TopicFilter, earlier: Vec<TopicFilter>) -> NonZeroU32 {
        let filters = std::iter::once(filter).chain(&earlier);
        let text: Vec<_> = filters.map(TopicFilter::as_str).collect();
        let checksum = crc32c::crc32c(text.join("\0").as_bytes());
        // The first identifier and the last ones are reserved.
        let offset = (checksum % MAX_IDENTIFIER).clamp(1, FIRST_FETCH_IDENTIFIER - 2);
        let identifier = NonZeroU32::MIN.saturating_add(offset);
        // If two checksums collide, keep only the earlier filters that both have in common.
        self.earlier
            .entry(identifier.get())
            .and_modify(|known| known.retain(|filter| earlier.contains(filter)))
            .or_insert(earlier);
        identifier
    }

    /// Records the answer of the broker to a subscription.
    pub(in crate::receive) fn answered(
        &mut self,
        subscription: &Subscription,
        identifier: Option<NonZeroU32>,
        is_granted: bool,
    ) {
        let filter = subscription.filter.clone();
        if is_granted {
            self.granted
                .insert(filter, (subscription.clone(), identifier));
        } else {
            self.granted.remove(&filter);
        }
    }

    /// The first granted subscription that needs another identifier, because the subscriptions
    /// before it have changed.
    pub(in crate::receive) fn outdated(&mut self) -> Option<Subscription> {
        let mut granted: Vec<_> = self.granted.values().cloned().collect();
        granted.sort_by_cached_key(|(asked, _)| (self.rank(asked), asked.filter.clone()));
        let mut granted = granted.into_iter();
        let outdated = granted.find(|(asked, sent)| self.identifier(asked) != *sent);
        outdated.map(|(asked, _)| asked)
    }

    /// Whether the reader takes another copy of this message, before or after this one.
    pub(in crate::receive) fn is_copy(&mut self, message: &Message, identifiers: &[u32]) -> bool {
        let is_redundant = self.is_redundant(&message.topic, identifiers);
        let identifier = match *identifiers {
            [identifier] if self.earlier.contains_key(&identifier) => Some(identifier),
            _ => None,
        };
        self.evidence.is_copy(message, identifier, is_redundant)
    }

    /// Whether an earlier subscription gets this message too.
    fn is_redundant(&self, topic: &Topic, identifiers: &[u32]) -> bool {
        let has_earlier = |identifier| {
            let mut earlier = self.earlier.get(identifier).into_iter().flatten();
            earlier.any(|filter| filter.matches(topic))
        };
        !identifiers.is_empty() && identifiers.iter().all(has_earlier)
    }
}

impl CopyEvidence {
    fn forget_latest(&mut self) {
        (self.latest, self.is_past_first) = (None, false);
    }

    /// `identifier` is set if the message has one known identifier, and no other.
    fn is_copy(&mut self, message: &Message, identifier: Option<u32>, is_redundant: bool) -> bool {
        let count = identifier.and_then(|identifier| self.in_a_row.get(&identifier));
        if is_redundant && count.is_some_and(|count| *count >= ENOUGH_EVIDENCE) {
            return true;
        }
        let copy = identifier.map(|identifier| (identifier, digest(message)));
        if let Some(((identifier, digest), latest)) = copy.zip(self.latest.as_mut())
            && latest.digest == digest
            && latest.properties == lasting_properties(message)
            && !latest.identifiers.contains(&identifier)
            && (latest.was_redundant || is_redundant)
        {
            let first = latest.lone_identifier();
            for paired in first.into_iter().chain(is_redundant.then_some(identifier)) {
                let count = self.in_a_row.entry(paired).or_default();
                *count = count.saturating_add(1);
            }
            latest.identifiers.push(identifier);
            // A copy with QoS 0 may still be lost, so a later copy with a higher QoS is taken too.
            let is_safer = latest.qos == QoS::AtMostOnce && message.qos != QoS::AtMostOnce;
            latest.qos = latest.qos.max(message.qos);
            return !is_safer && !self.has_doubt;
        }
        let previous = self.latest.take().filter(|it| !it.may_be_alone);
        if let Some(alone) = previous.and_then(|it| it.lone_identifier()) {
            self.in_a_row.remove(&alone);
            self.has_doubt = true;
        }
        let is_first = !std::mem::replace(&mut self.is_past_first, true);
        self.latest = copy.map(|(identifier, digest)| ReceivedCopies {
            digest,
            properties: lasting_properties(message),
            identifiers: vec![identifier],
            was_redundant: is_redundant,
            // A SUBSCRIBE brings the retained messages of only one filter.
            may_be_alone: is_first || message.retain,
            qos: message.qos,
        });
        false
    }
}

impl ReceivedCopies {
    /// The identifier of the only copy so far, if that is redundant.
    fn lone_identifier(&self) -> Option<u32> {
        match *self.identifiers {
            [identifier] if self.was_redundant => Some(identifier),
            _ => None,
        }
    }
}

/// The same value for all copies of a message.
fn digest(message: &Message) -> blake3::Hash {
    let mut hasher = blake3::Hasher::new();
    // No topic has a NUL.
    hasher.update(message.topic.as_str().as_bytes());
    hasher.update(&[0, message.retain.into()]);
    hasher.update(&message.payload).finalize()
}

/// The properties that all copies of a message have. A broker changes only the expiry (MQTT 5 §3.3.2.3).
fn lasting_properties(message: &Message) -> Properties {
    Properties {
        message_expiry: None,
        ..message.properties.clone()
    }
}

/// Whether `first` gets each message that matches both subscriptions and that `second` gets.
fn replaces(first: &Subscription, second: &Subscription) -> bool {
    let group = first.filter.share_group();
    (second.no_local || !first.no_local)
        && (group.is_none() || group == second.filter.share_group())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    const FILTERS: [&str; 4] = ["a/+/+", "+/b/+", "+/+/c", "+/+/d"];
    const TOPICS: [&str; 5] = ["a/b/c", "a/b/d", "a/x/c", "x/b/c", "a/x/x"];

    /// The QoS and the identifiers of each copy of a message.
    type Copies = Vec<(QoS, Vec<u32>)>;

    /// The subscriptions that a broker keeps, and the copies of each message that it has sent.
    #[derive(Default)]
    struct Broker {
        subscriptions: BTreeMap<TopicFilter, (QoS, Option<NonZeroU32>)>,
        sent: Vec<(Topic, Copies)>,
    }

    impl Broker {
        /// Sends each topic in both ways: once for each subscription, and once in all.
        fn publish(&mut self) {
            for topic in TOPICS.map(|topic| Topic::parse(topic).unwrap()) {
                let matching = self.subscriptions.iter().filter(|(f, _)| f.matches(&topic));
                let each: Vec<(QoS, Vec<u32>)> = matching
                    .map(|(_, (qos, id))| (*qos, id.iter().map(|id| id.get()).collect()))
                    .collect();
                if let Some(qos) = each.iter().map(|(qos, _)| *qos).max() {
                    let all = each.iter().flat_map(|(_, ids)| ids.clone()).collect();
                    self.sent.push((topic.clone(), vec![(qos, all)]));
                    self.sent.push((topic, each));
                }
            }
        }

        fn subscribe(&mut self, overlaps: &mut Overlaps, asked: &Subscription, grants: bool) {
            let identifier = overlaps.identifier(asked);
            if grants {
                let subscription = (asked.qos, identifier);
                self.subscriptions
                    .insert(asked.filter.clone(), subscription);
            }
            overlaps.answered(asked, identifier, grants);
            self.publish();
        }

        fn refresh(&mut self, overlaps: &mut Overlaps) {
            while let Some(asked) = overlaps.outdated() {
                self.subscribe(overlaps, &asked, true);
            }
        }
    }

    fn taken(overlaps: &Overlaps, (topic, copies): &(Topic, Vec<(QoS, Vec<u32>)>)) -> Vec<QoS> {
        let copies = copies.iter();
        let taken = copies.filter(|(_, ids)| !overlaps.is_redundant(topic, ids));
        taken.map(|(qos, _)| *qos).collect()
    }

    #[test]
    fn no_change_of_subscriptions_loses_a_message_and_afterwards_one_copy_is_taken() {
        for seed in 0..500 {
            let mut random = StdRng::seed_from_u64(seed);
            let (mut broker, mut overlaps) = (Broker::default(), Overlaps::default());
            overlaps.connected(true, false);
            for _ in 0..6 {
                let wanted: Vec<_> = FILTERS
                    .iter()
                    .filter_map(|filter| {
                        Some(Subscription {
                            filter: TopicFilter::parse(filter).unwrap(),
                            qos: QoS::from_u8(random.random_range(0..4))?,
                            no_local: false,
                        })
                    })
                    .collect();
                if random.random() {
                    // A restart.
                    overlaps = Overlaps::default();
                    overlaps.connected(true, false);
                }
                let is_wanted = |filter: &TopicFilter| wanted.iter().any(|w| w.filter == *filter);
                let stale = broker
                    .subscriptions
                    .keys()
                    .filter(|filter| !is_wanted(filter));
                overlaps.set_wanted(&wanted, &stale.cloned().collect::<Vec<_>>());
                broker.refresh(&mut overlaps);
                let mut open = wanted.clone();
                open.retain(|asked| !overlaps.granted.contains_key(&asked.filter));
                open.sort_by_key(|asked| overlaps.rank(asked));
                for asked in &open {
                    let is_known = broker.subscriptions.contains_key(&asked.filter);
                    broker.subscribe(&mut overlaps, asked, is_known || random.random_bool(0.8));
                }
                broker.refresh(&mut overlaps);
                broker.subscriptions.retain(|filter, _| is_wanted(filter));
                for message in &broker.sent {
                    let lost = taken(&overlaps, message).is_empty();
                    assert!(!lost, "seed {seed}: {message:?} is lost");
                }
                let before = broker.sent.len();
                broker.publish();
                for message in &broker.sent[before..] {
                    let highest = message.1.iter().map(|(qos, _)| *qos).max().unwrap();
                    assert_eq!(taken(&overlaps, message), [highest], "seed {seed}");
                }
            }
        }
    }

    /// Three subscriptions that all match `a/b/c`, and their identifiers in the order of their ranks.
    fn three_subscriptions() -> (Overlaps, Vec<u32>) {
        let wanted = ["+/+/c", "+/b/+", "a/+/+"].map(|filter| Subscription {
            filter: TopicFilter::parse(filter).unwrap(),
            qos: QoS::AtLeastOnce,
            no_local: false,
        });
        let mut overlaps = Overlaps::default();
        overlaps.connected(true, false);
        overlaps.set_wanted(&wanted, &[]);
        let identifiers = wanted.iter().map(|asked| {
            let identifier = overlaps.identifier(asked);
            overlaps.answered(asked, identifier, true);
            identifier.unwrap().get()
        });
        let identifiers = identifiers.collect();
        (overlaps, identifiers)
    }

    fn message(qos: QoS) -> Message {
        let mut message = Message::new(Topic::parse("a/b/c").unwrap(), "ON");
        message.qos = qos;
        message
    }

    #[test]
    fn i36_the_only_copy_of_a_message_is_taken_whichever_identifier_it_has() {
        for named in 0..3 {
            let (mut overlaps, identifiers) = three_subscriptions();
            for _ in 0..40 {
                assert!(!overlaps.is_copy(&message(QoS::AtLeastOnce), &[identifiers[named]]));
            }
        }
    }

    #[test]
    fn a_broker_that_names_one_subscription_at_random_is_soon_found_out() {
        let mut lost = 0;
        for seed in 0..100 {
            let mut random = StdRng::seed_from_u64(seed);
            let (mut overlaps, identifiers) = three_subscriptions();
            for number in 0..1_000 {
                let named = identifiers[random.random_range(0..2)];
                let is_lost = overlaps.is_copy(&message(QoS::AtLeastOnce), &[named]);
                assert!(
                    !is_lost || number < 100,
                    "seed {seed} loses message {number}"
                );
                lost += u32::from(is_lost);
            }
        }
        assert!(lost < 400, "{lost} of 100,000 equal messages are lost");
    }

    #[test]
    fn i36_copies_for_one_subscription_are_no_evidence_for_another_one() {
        let (mut overlaps, identifiers) = three_subscriptions();
        let mut is_copy = |rank: usize, payload: String| {
            let mut message = message(QoS::AtLeastOnce);
            message.payload = payload.into();
            overlaps.is_copy(&message, &[identifiers[rank]])
        };
        for number in 0..300 {
            assert!(!is_copy(0, format!("twice {number}")));
            assert!(is_copy(2, format!("twice {number}")));
        }
        assert!((0..100).all(|number| !is_copy(1, format!("once {number}"))));
    }

    #[test]
    fn one_copy_is_taken_from_the_first_message_on_in_whatever_order_the_copies_come() {
        for order in [
            [0, 1, 2],
            [0, 2, 1],
            [1, 0, 2],
            [1, 2, 0],
            [2, 0, 1],
            [2, 1, 0],
        ] {
            let (mut overlaps, identifiers) = three_subscriptions();
            for number in 0..300 {
                let is_taken = |rank: &&usize| {
                    !overlaps.is_copy(&message(QoS::AtLeastOnce), &[identifiers[**rank]])
                };
                let taken = order.iter().filter(is_taken).count();
                assert_eq!(taken, 1, "message {number} of {order:?}");
            }
        }
    }

    #[test]
    fn i36_a_message_with_other_properties_is_no_copy_unless_only_its_expiry_differs() {
        let mut changed = [(); 3].map(|()| message(QoS::AtLeastOnce));
        changed[0].properties.correlation_data = Some("request-2".into());
        changed[1].properties.user_properties.push("number", "2");
        changed[2].properties.message_expiry = Some(59);
        for (second, is_copy) in changed.iter().zip([false, false, true]) {
            let (mut overlaps, identifiers) = three_subscriptions();
            assert!(!overlaps.is_copy(&message(QoS::AtLeastOnce), &[identifiers[0]]));
            assert_eq!(overlaps.is_copy(second, &[identifiers[1]]), is_copy);
        }
    }

    #[test]
    fn i07_a_copy_of_qos_0_does_not_stand_in_for_one_of_qos_1() {
        let (mut overlaps, identifiers) = three_subscriptions();
        assert!(!overlaps.is_copy(&message(QoS::AtMostOnce), &[identifiers[1]]));
        assert!(!overlaps.is_copy(&message(QoS::AtLeastOnce), &[identifiers[0]]));
    }

    #[test]
    fn a_subscription_that_may_miss_a_message_makes_no_copy_redundant() {
        let topic = Topic::parse("a/b").unwrap();
        for (first, no_local, second, redundant) in [
            ("a/+", false, "+/b", true),
            ("a/+", true, "+/b", false),
            ("a/b", false, "$share/g/a/b", true),
            ("$share/g/a/+", false, "+/b", false),
            ("$share/g/a/+", false, "$share/g/+/b", true),
            ("$share/g/a/+", false, "$share/h/+/b", false),
        ] {
            let wanted = [
                (first, QoS::ExactlyOnce, no_local),
                (second, QoS::AtLeastOnce, false),
            ];
            let wanted = wanted.map(|(filter, qos, no_local)| Subscription {
                filter: TopicFilter::parse(filter).unwrap(),
                qos,
                no_local,
            });
            let mut overlaps = Overlaps::default();
            overlaps.connected(true, false);
            overlaps.set_wanted(&wanted, &[]);
            let identifier = overlaps.identifier(&wanted[0]);
            overlaps.answered(&wanted[0], identifier, true);
            let copy = [overlaps.identifier(&wanted[1]).unwrap().get()];
            assert_eq!(overlaps.is_redundant(&topic, &copy), redundant, "{first}");
        }
    }
}
