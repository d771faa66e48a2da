//! Decides which retained messages of a fetch are forwarded, without any I/O. For the design see
//! `docs/dev/design-mqtt.md#fetching`.
//!
//! Fetched messages have QoS 0, so they can overtake a backlog at the broker. An older message from
//! that backlog then replaces the fetched one at the destination, and the backlog may lack the
//! newest message. So such a fetch is repeated after the backlog, for the topics that published messages
//! have changed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroU32;
use std::time::Duration;

use bridge_core::{
    FetchPurpose, FilterTrie, Message, QoS, RetainedReplay, Subscription, Timestamp, TopicFilter,
    digest_of,
};
use bridge_retained::{ReplayCause, ReplayRule};

use super::replays::{END_AFTER, MAX_TOPICS, Receivers};

/// The identifier of a regular subscription that needs no other one. A broker may send one copy for
/// several subscriptions, and this copy must not look like that of a fetch.
pub(in crate::receive) const REGULAR_IDENTIFIER: NonZeroU32 = NonZeroU32::MIN;
/// The last 256 identifiers are for fetches.
pub(in crate::receive) const FIRST_FETCH_IDENTIFIER: u32 = 268_435_200;

/// Whether no regular subscription has brought the message with these subscription identifiers.
pub(in crate::receive) fn is_only_fetched(identifiers: &[u32]) -> bool {
    let lowest = identifiers.iter().min();
    lowest.is_some_and(|it| *it >= FIRST_FETCH_IDENTIFIER)
}

/// The fetches of a session that are not over.
#[derive(Debug, Default)]
pub(in crate::receive) struct Fetches {
    by_identifier: BTreeMap<u32, Fetch>,
    /// The number of the latest one.
    number: u8,
}

/// The retained messages of some subscriptions, for some bindings. Topics and payloads are digests.
#[derive(Debug, Default)]
pub(in crate::receive) struct Fetch {
    pub(in crate::receive) subscriptions: Vec<Subscription>,
    pub(in crate::receive) receivers: Receivers,
    /// The topics on which a retained message that has crossed a two-way route before is left out.
    pub(in crate::receive) skips_forwarded: FilterTrie<()>,
    /// `None` for the fetch of a new subscription or binding.
    pub(in crate::receive) purpose: Option<FetchPurpose>,
    /// See [`RetainedReplay::written_since`].
    pub(in crate::receive) written_since: Option<Timestamp>,
    /// Messages may have waited at the broker when it sent the retained messages.
    pub(in crate::receive) passed_backlog: bool,
    /// How many retained messages have arrived.
    pub(in crate::receive) values: u64,
    /// When the fetch ended. Some brokers still send retained messages afterwards.
    pub(in crate::receive) ended: Option<Duration>,
    /// The fetch takes no more messages.
    is_closed: bool,
    places: FilterTrie<usize>,
    /// The indexes of the subscriptions that have got a retained message.
    found: BTreeSet<usize>,
    fetched: HashMap<u64, u64>,
    published: HashMap<u64, u64>,
    /// A retained message was left out, because a different published one had arrived first.
    was_superseded: bool,
    /// In a repetition, the published messages to check.
    to_verify: Option<HashMap<u64, u64>>,
}

// === impl Fetches ===

impl Fetches {
    /// The subscription identifier of the latest fetch.
    pub(in crate::receive) fn identifier(&self) -> u32 {
        FIRST_FETCH_IDENTIFIER + u32::from(self.number)
    }

    pub(in crate::receive) fn latest(&mut self) -> &mut Fetch {
        self.by_identifier.entry(self.identifier()).or_default()
    }

    /// How many retained messages the latest fetch has brought.
    pub(in crate::receive) fn values(&self) -> u64 {
        (self.by_identifier.get(&self.identifier())).map_or(0, |fetch| fetch.values)
    }

    /// Adds a fetch. Earlier ones stay only if they still need their check.
    pub(in crate::receive) fn begin(&mut self, fetch: Fetch) {
        let is_replaced = |earlier: &Fetch| {
            !fetch.is_repetition()
                && earlier.subscriptions == fetch.subscriptions
                && earlier.receivers == fetch.receivers
                && earlier.written_since >= fetch.written_since
        };
        (self.by_identifier).retain(|_, it| it.needs_check() && !is_replaced(it));
        self.number = self.number.wrapping_add(1);
        *self.latest() = fetch;
    }

    /// A fetch that needs a check after the backlog, with its identifier.
    pub(in crate::receive) fn unchecked(&self) -> Option<(u32, &Fetch)> {
        let mut all = self.by_identifier.iter();
        all.find_map(|(identifier, it)| it.needs_check().then_some((*identifier, it)))
    }

    pub(in crate::receive) fn remove(&mut self, identifier: u32) {
        self.by_identifier.remove(&identifier);
    }

    /// The connection has ended. Returns whether that has happened amid the messages of a fetch.
    pub(in crate::receive) fn disconnected(&mut self) -> bool {
        let is_interrupted = |fetch: &Fetch| fetch.ended.is_none() && fetch.values > 0;
        let was_interrupted = self.by_identifier.values().any(is_interrupted);
        (self.by_identifier).retain(|_, fetch| fetch.ended.is_some() && fetch.needs_check());
        was_interrupted
    }

    /// Records a message of a regular subscription.
    pub(in crate::receive) fn note_published(&mut self, message: &Message, now: Duration) {
        // The latest fetch stays for the renewal that may follow it, but needs its topics no longer.
        for fetch in self.by_identifier.values_mut().filter(|it| !it.is_closed) {
            if fetch.is_over(now) {
                (fetch.fetched, fetch.published, fetch.to_verify) = Default::default();
                (fetch.is_closed, fetch.passed_backlog, fetch.was_superseded) =
                    (true, false, false);
            } else if message.retain {
                fetch.note_published(message);
            }
        }
    }

    /// Records a message of the fetch with this identifier. Returns who gets it, unless it is left out.
    pub(in crate::receive) fn value(
        &mut self,
        identifier: u32,
        message: &Message,
    ) -> Option<(RetainedReplay, ReplayRule)> {
        let fetch = self.by_identifier.get_mut(&identifier);
        let fetch = fetch.filter(|it| message.retain && !it.is_closed)?;
        let skips_forwarded = !fetch.skips_forwarded.matching(&message.topic).is_empty();
        Some((fetch.value(message)?, fetch.rule(skips_forwarded)))
    }
}

// === impl Fetch ===

impl Fetch {
    pub(in crate::receive) fn new(subscriptions: Vec<Subscription>, receivers: Receivers) -> Self {
        let places = subscriptions.iter().map(|it| &it.filter).zip(0..).collect();
        Self {
            subscriptions,
            receivers,
            places,
            ..Self::default()
        }
    }

    /// Records a retained message of a regular subscription.
    fn note_published(&mut self, message: &Message) {
        if !self.places.matching(&message.topic).is_empty() {
            remember(&mut self.published, digests(message));
        }
    }

    /// Records a fetched message. Returns who gets it, unless it is left out.
    fn value(&mut self, message: &Message) -> Option<RetainedReplay> {
        let places = self.places.matching(&message.topic);
        let matching = places.iter().filter_map(|at| self.subscriptions.get(*at));
        let qos = matching.map(|asked| asked.qos).max()?.min(QoS::AtLeastOnce);
        self.found.extend(places);
        let (topic, payload) = digests(message);
        if self.fetched.contains_key(&topic) {
            return None;
        }
        remember(&mut self.fetched, (topic, payload));
        self.values += 1;
        let differs = |all: &HashMap<_, _>| all.get(&topic).is_some_and(|it| *it != payload);
        let is_superseded = differs(&self.published);
        self.was_superseded |= is_superseded;
        (!is_superseded && self.to_verify.as_ref().is_none_or(differs)).then(|| RetainedReplay {
            written_since: self.written_since,
            ..RetainedReplay::new(self.receivers.clone(), qos)
        })
    }

    /// What the receivers get of the known retained messages of two-way topics.
    pub(in crate::receive) fn rule(&self, skips_forwarded: bool) -> ReplayRule {
        let mut rule = ReplayRule {
            skips_forwarded,
            ..ReplayRule::default()
        };
        match self.purpose {
            Some(FetchPurpose::Restore | FetchPurpose::Precaution | FetchPurpose::Resync) => {
                rule.own_receivers.clone_from(&self.receivers);
                rule.is_resync = self.purpose == Some(FetchPurpose::Resync);
            }
            Some(FetchPurpose::Compare) => {
                rule.skips_forwarded = true;
                rule.cause = ReplayCause::Comparison(self.receivers.clone().unwrap_or_default());
            }
            Some(FetchPurpose::AfterBacklog | FetchPurpose::CatchUp) | None => {}
        }
        rule
    }

    /// Whether each lost connection can cause this fetch.
    pub(in crate::receive) fn follows_each_gap(&self) -> bool {
        self.purpose
            .is_some_and(|it| it.is_routine() || it == FetchPurpose::Compare)
    }

    /// The subscriptions that have got no retained message.
    pub(in crate::receive) fn without_values(&self) -> impl Iterator<Item = &Subscription> {
        let all = self.subscriptions.iter().enumerate();
        all.filter_map(|(at, asked)| (!self.found.contains(&at)).then_some(asked))
    }

    pub(in crate::receive) const fn is_repetition(&self) -> bool {
        self.to_verify.is_some()
    }

    /// Whether an older published message may have replaced a fetched retained message.
    const fn needs_check(&self) -> bool {
        (self.passed_backlog || self.was_superseded) && self.values > 0 && !self.is_repetition()
    }

    fn is_over(&self, now: Duration) -> bool {
        !self.needs_check() && self.ended.is_some_and(|ended| now > ended + END_AFTER)
    }

    /// The fetch that checks the published messages that differ from the fetched ones, if there are any.
    pub(in crate::receive) fn repetition(&self, granted: &[Subscription]) -> Option<Self> {
        let published = self
            .published
            .iter()
            .map(|(topic, published)| (*topic, *published));
        let differing = published
            .filter(|(topic, published)| self.fetched.get(topic).is_some_and(|it| it != published));
        let to_verify: HashMap<_, _> = differing.collect();
        let found = self
            .found
            .iter()
            .filter_map(|at| self.subscriptions.get(*at));
        let found = found.filter(|asked| granted.contains(asked)).cloned();
        (!to_verify.is_empty()).then(|| Self {
            to_verify: Some(to_verify),
            skips_forwarded: self.skips_forwarded.clone(),
            purpose: self.purpose,
            written_since: self.written_since,
            ..Self::new(found.collect(), self.receivers.clone())
        })
    }
}

/// Other filters that match at least the topics of `filter`. A subscription with the same spelling
/// would replace the regular one (MQTT 5 §3.8.4).
pub(crate) fn respelled(filter: &TopicFilter) -> Option<Vec<TopicFilter>> {
    let texts = match filter.as_str().strip_suffix('#') {
        Some(stem) => [
            format!("{stem}+/#"),
            stem.strip_suffix('/').unwrap_or(stem).to_owned(),
        ],
        None => [format!("{filter}/#"), String::new()],
    };
    let texts = texts.iter().filter(|text| !text.is_empty());
    texts.map(|text| text.parse().ok()).collect()
}

fn digests(message: &Message) -> (u64, u64) {
    (
        digest_of(message.topic.as_str().as_bytes()),
        digest_of(&message.payload),
    )
}

fn remember(all: &mut HashMap<u64, u64>, (topic, payload): (u64, u64)) {
    if all.len() < MAX_TOPICS || all.contains_key(&topic) {
        all.insert(topic, payload);
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::Topic;

    use super::*;

    #[test]
    fn i08_a_published_message_wins_over_a_fetched_one_and_a_repetition_corrects_only_older_ones() {
        let value =
            |topic, payload: &'static str| Message::new(Topic::parse(topic).unwrap(), payload);
        let asked = [Subscription {
            filter: "+".parse().unwrap(),
            qos: QoS::AtLeastOnce,
            no_local: false,
        }];
        let mut fetch = Fetch::new(asked.to_vec(), None);
        fetch.note_published(&value("a", "newer"));
        let taken =
            ["a", "b", "b", "c", "c/wider"].map(|it| fetch.value(&value(it, "1")).is_some());
        assert_eq!(taken, [false, true, false, true, false]);
        fetch.note_published(&value("b", "older"));
        assert!(fetch.needs_check());

        let mut again = fetch.repetition(&asked).unwrap();
        let values = [value("a", "newer"), value("b", "1"), value("c", "1")];
        assert_eq!(
            values.map(|it| again.value(&it).is_some()),
            [false, true, false]
        );
        assert!(!again.needs_check());
    }
}
