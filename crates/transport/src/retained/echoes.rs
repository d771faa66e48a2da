//! Keeps the retained messages of two-way routes from going back to the broker that they came from.
//!
//! No Local does not apply to the retained messages that a broker sends for a new subscription. So
//! in each new session the broker would return the retained messages that the bridge has published
//! there, and they could replace newer retained messages at the other broker. A replay is not taken
//! if it has the retained message that the session last knew at this broker (decision 33).
//!
//! After an edit of the routes, new receivers need the known retained messages too. Then the session
//! leaves out only those that the bridge itself has published (decision 87).

use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use bridge_core::{FilterTrie, Message, Subscription};

use crate::DesiredSubscriptions;

/// How many topics are remembered. The replays of further topics are taken.
const MAX_TOPICS: usize = 100_000;
/// How many replays of one topic are expected at most.
const MAX_EXPECTED: usize = 8;
/// A broker does not mark its replays. They count as over when it has answered no subscription and
/// has replayed no known topic for this long.
const REPLAYS_END_AFTER: Duration = Duration::from_secs(2);

/// The retained messages of one session on the topics of its two-way subscriptions. Topics and
/// payloads are digests.
#[derive(Debug, Default)]
pub(crate) struct RetainedEchoes {
    filters: FilterTrie<()>,
    /// The filters of retired routes. The session may still publish a backlog on their topics.
    retired: FilterTrie<()>,
    /// The [partners](DesiredSubscriptions::partners) that have the bridge's own retained messages.
    partners: BTreeSet<u64>,
    known: HashMap<u64, KnownValue>,
    /// The values at each SUBSCRIBE whose replays have not arrived yet, the oldest first.
    expected: HashMap<u64, Vec<ExpectedValue>>,
    /// The filters for which [`Self::expect_own`] was called.
    requested: FilterTrie<()>,
    /// A subscription of this session was [renewed](Self::renewing).
    has_renewed: bool,
    /// The latest payloads that were published since the latest fetch began.
    published_since: HashMap<u64, u64>,
    /// The replays that have arrived. The broker repeats one if its acknowledgement was lost.
    arrived: HashMap<u64, u64>,
    /// If the broker may replay each retained message twice: the topics whose second replay has
    /// arrived.
    repeated: Option<HashSet<u64>>,
    /// `None` until the broker has answered a SUBSCRIBE in this session.
    replays_end: Option<Duration>,
}

#[derive(Debug, Clone, Copy, Default)]
struct KnownValue {
    /// The latest payload that the broker has sent or accepted.
    payload: Option<u64>,
    /// A payload that was published and not answered. It is published again, and then replaces
    /// whatever the broker has.
    unanswered: Option<u64>,
    /// The latest payload that the bridge has published here, or has settled for the other broker.
    crossed: Option<u64>,
    /// The payload that the bridge has published here, until the broker sends another one.
    own: Option<u64>,
}

/// What a session remembers across a restart.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct SavedValues {
    /// The partners at the time of the save.
    pub(crate) partners: BTreeSet<u64>,
    /// The retained messages that the bridge has published at this broker.
    pub(crate) own: Vec<RetainedDigest>,
    /// The retained messages of other clients that the bridge has forwarded or queued.
    pub(crate) forwarded: Vec<RetainedDigest>,
}

/// The topic and the payload of a retained message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RetainedDigest(pub(crate) u64, pub(crate) u64);

/// A digest that is the same in every process.
pub(crate) fn digest_of(bytes: &[u8]) -> u64 {
    let mut digest = [0; 8];
    let mut output = blake3::Hasher::new().update(bytes).finalize_xof();
    output.fill(&mut digest);
    u64::from_le_bytes(digest)
}

/// What one replay of a topic may bring.
#[derive(Debug, Clone, Copy)]
struct ExpectedValue {
    payloads: [Option<u64>; 2],
    /// See [`KnownValue::unanswered`]. The replay may then have any payload.
    unanswered: Option<u64>,
    /// The replay comes only if the topic matches [`RetainedEchoes::requested`].
    needs_request: bool,
}

impl KnownValue {
    /// The broker has sent `payload`. Returns whether it had that one before.
    fn arrived(&mut self, payload: u64) -> bool {
        self.own.take_if(|own| *own != payload);
        self.payload.replace(payload) == Some(payload)
    }
}

impl ExpectedValue {
    fn explains(&self, payload: u64) -> bool {
        self.payloads.contains(&Some(payload)) || self.unanswered.is_some()
    }
}

impl RetainedEchoes {
    /// Sets the subscriptions of the session.
    pub(crate) fn set_wanted(&mut self, wanted: &DesiredSubscriptions) {
        let two_way = wanted
            .subscriptions
            .iter()
            .filter(|it| wanted.is_two_way(it));
        self.filters = two_way.map(|asked| (&asked.filter, ())).collect();
        let partners = wanted.partners.iter().map(|it| digest_of(it.as_bytes()));
        let partners: BTreeSet<_> = partners.collect();
        if !partners.is_subset(&self.partners) {
            // A new partner needs all retained messages, whoever has published them.
            if !self.partners.is_empty() {
                self.known.values_mut().for_each(|known| known.own = None);
            }
            self.partners = partners;
        }
        let retired = wanted.retired.iter().filter(|_| !self.partners.is_empty());
        self.retired = retired.map(|filter| (filter, ())).collect();
    }

    /// A connection begins. A resumed session only brings the replays that the last connection has
    /// left.
    pub(crate) fn connected(&mut self, session_present: bool, now: Duration) {
        self.replays_end = self.replays_end.and(Some(now + REPLAYS_END_AFTER));
        if !session_present {
            self.take_all();
            self.has_renewed = false;
            self.expect_replays();
        }
    }

    /// The next SUBSCRIBE makes the broker send its retained messages, behind the rest of earlier
    /// replays.
    pub(crate) fn expect_replays(&mut self) {
        for (topic, value) in &self.known {
            let values = self.expected.entry(*topic).or_default();
            values.drain(..values.len().saturating_sub(MAX_EXPECTED - 1));
            values.reserve_exact(1);
            values.push(ExpectedValue {
                payloads: [value.payload, value.unanswered],
                unanswered: value.unanswered,
                needs_request: false,
            });
        }
        (self.repeated, self.replays_end) = (None, None);
    }

    /// The SUBSCRIBE for `request` makes the broker send its retained messages, of which the bridge's
    /// own ones must not go back.
    pub(crate) fn expect_own(&mut self, request: &[Subscription], now: Duration) {
        let is_two_way = |it: &Subscription| !self.filters.overlapping(&it.filter).is_empty();
        if !request.iter().any(is_two_way) {
            return;
        }
        if self.have_replays_ended(now) {
            self.take_all();
        }
        for asked in request {
            self.requested.insert(&asked.filter, ());
        }
        for (topic, value) in &self.known {
            let Some(own) = value.own else { continue };
            let values = self.expected.entry(*topic).or_default();
            if !values.iter().any(|it| it.explains(own)) {
                values.drain(..values.len().saturating_sub(MAX_EXPECTED - 1));
                values.reserve_exact(1);
                values.push(ExpectedValue {
                    payloads: [Some(own), value.unanswered],
                    unanswered: None,
                    needs_request: true,
                });
            }
            self.replays_end = None;
        }
    }

    /// A subscription is renewed in place of a fetch. The session may have published since it has
    /// connected, so the broker replays these retained messages too.
    pub(crate) fn renewing(&mut self, now: Duration) {
        // The first subscription of such a session asks for no retained messages.
        if !std::mem::replace(&mut self.has_renewed, true) || self.have_replays_ended(now) {
            self.take_all();
        }
        self.expect_replays();
    }

    /// A connection has ended.
    pub(crate) fn disconnected(&mut self, now: Duration) {
        if self.have_replays_ended(now) {
            self.take_all();
        }
    }

    fn have_replays_ended(&self, now: Duration) -> bool {
        self.replays_end.is_some_and(|end| now >= end)
    }

    /// The broker has answered a SUBSCRIBE.
    pub(crate) fn subscribed(&mut self, now: Duration) {
        self.replays_end = Some(now + REPLAYS_END_AFTER);
    }

    /// A second subscription with the same topics may bring the retained messages too.
    pub(crate) fn expect_twice(&mut self) {
        self.repeated.get_or_insert_default();
    }

    /// Whether a replay may still be taken for an echo.
    pub(crate) fn expects_echoes(&self) -> bool {
        !self.expected.is_empty() || (self.repeated.is_some() && !self.arrived.is_empty())
    }

    /// The session asks for the retained messages on purpose, so all of them are taken.
    pub(crate) fn take_all(&mut self) {
        self.expected.clear();
        self.arrived.clear();
        self.requested = FilterTrie::default();
    }

    /// The SUBSCRIBE of a fetch is about to be sent.
    pub(crate) fn fetching(&mut self) {
        self.published_since.clear();
    }

    /// Whether the session has published another retained message since it has asked for this one.
    /// Even a restore must leave it out, or it would replace the newer one at the other broker.
    pub(crate) fn is_replaced(&self, value: &Message) -> bool {
        self.digest(value)
            .is_some_and(|RetainedDigest(topic, payload)| {
                let newer = self.published_since.get(&topic);
                newer.is_some_and(|newer| *newer != payload)
            })
    }

    /// Records a message that is being published.
    pub(crate) fn published(&mut self, message: &Message) -> Option<RetainedDigest> {
        let digest = self.digest(message);
        let digest @ RetainedDigest(topic, payload) =
            digest.or_else(|| digest_within(&self.retired, message))?;
        self.entry(topic)?.unanswered = Some(payload);
        self.published_since.insert(topic, payload);
        Some(digest)
    }

    /// Records the answer to a published message.
    pub(crate) fn answered(&mut self, digest: RetainedDigest, is_accepted: bool) {
        let RetainedDigest(topic, payload) = digest;
        if !is_accepted && self.published_since.get(&topic) == Some(&payload) {
            self.published_since.remove(&topic);
        }
        if let Some(known) = self.known.get_mut(&topic) {
            known.unanswered.take_if(|latest| *latest == payload);
            if is_accepted {
                known.payload = Some(payload);
                known.crossed = Some(payload);
                known.own = Some(payload);
            }
        }
    }

    /// Records a message that has arrived. Returns whether it is the replay of a known retained
    /// message.
    pub(crate) fn is_echo(&mut self, message: &Message, dup: bool, now: Duration) -> bool {
        let Some(RetainedDigest(topic, payload)) = self.digest(message) else {
            if let Some(RetainedDigest(topic, payload)) = digest_within(&self.retired, message)
                && let Some(known) = self.known.get_mut(&topic)
            {
                known.arrived(payload);
            }
            return false;
        };
        if self.have_replays_ended(now) {
            self.take_all();
        }
        if self.arrived.get(&topic) == Some(&payload)
            && (dup || self.repeated.as_mut().is_some_and(|it| it.insert(topic)))
        {
            self.replays_end = Some(now + REPLAYS_END_AFTER);
            return true;
        }
        self.arrived.remove(&topic);
        if let Some(values) = self.expected.get_mut(&topic)
            && self.requested.matching(&message.topic).is_empty()
        {
            values.retain(|it| !it.needs_request);
        }
        if let Some(expected) = self.take_expected(topic, payload) {
            self.replays_end = Some(now + REPLAYS_END_AFTER);
            if let Some(known) = self.known.get_mut(&topic) {
                // The message may have expired. If it is published again, it is recorded again.
                known
                    .unanswered
                    .take_if(|latest| Some(*latest) == expected.unanswered);
            }
            if expected.explains(payload) {
                self.arrived.insert(topic, payload);
                return true;
            }
        }
        if let Some(known) = self.entry(topic) {
            known.arrived(payload);
        }
        false
    }

    /// The oldest expected value that explains `payload`, or else the oldest one. The replays of the
    /// values before it have not come.
    fn take_expected(&mut self, topic: u64, payload: u64) -> Option<ExpectedValue> {
        let mut values = self.expected.remove(&topic).filter(|it| !it.is_empty())?;
        let at = values.iter().position(|value| value.explains(payload));
        let value = values.drain(..=at.unwrap_or_default()).next_back();
        // This replay has shown what the broker had in place of the unanswered message.
        let unanswered = value.and_then(|value| value.unanswered);
        for later in &mut values {
            if later
                .unanswered
                .take_if(|it| Some(*it) == unanswered)
                .is_some()
            {
                later.payloads = [Some(payload), unanswered];
            }
        }
        if !values.is_empty() {
            self.expected.insert(topic, values);
        }
        value
    }

    /// Whether the bridge itself has published a fetched message.
    pub(crate) fn is_own(&self, message: &Message) -> bool {
        let Some(RetainedDigest(topic, payload)) = self.digest(message) else {
            return false;
        };
        let known = self.known.get(&topic);
        known.is_some_and(|known| [known.own, known.unanswered].contains(&Some(payload)))
    }

    /// Records a fetched message. Returns whether it has crossed before, or is about to be
    /// replaced.
    pub(crate) fn is_known(&mut self, message: &Message) -> bool {
        let Some(RetainedDigest(topic, payload)) = self.digest(message) else {
            return false;
        };
        self.expected.remove(&topic);
        self.entry(topic).is_some_and(|known| {
            let is_unchanged = known.arrived(payload);
            // The message may have expired. If it is published again, it is recorded again.
            known.unanswered.take().is_some() || (is_unchanged && known.crossed == Some(payload))
        })
    }

    /// Records that all bindings have stored or delivered a message that has arrived.
    pub(crate) fn settled(&mut self, RetainedDigest(topic, payload): RetainedDigest) {
        if let Some(known) = self.known.get_mut(&topic) {
            known.crossed = Some(payload);
        }
    }

    /// What outlasts the process. A message stays in these lists while a newer one of its topic is
    /// unanswered, because its replay would otherwise replace the newer one.
    pub(crate) fn to_save(&self) -> SavedValues {
        let (cleared, mut saved) = (digest_of(&[]), SavedValues::default());
        saved.partners.clone_from(&self.partners);
        for (topic, known) in &self.known {
            let (list, payload) = if known.own.is_some() {
                (&mut saved.own, known.own)
            } else {
                let is_current = known.payload == known.crossed;
                (&mut saved.forwarded, known.crossed.filter(|_| is_current))
            };
            let payload = payload.filter(|payload| *payload != cleared);
            list.extend(payload.map(|payload| RetainedDigest(*topic, payload)));
        }
        saved
    }

    /// Takes what an earlier process has saved. Call [`Self::set_wanted`] afterwards. Unless the routes
    /// `are_same`, some receivers lack these retained messages.
    pub(crate) fn restore(&mut self, saved: SavedValues, are_same: bool) {
        self.partners = saved.partners;
        let own = saved.own.into_iter().map(|it| (it, true));
        let forwarded = saved.forwarded.into_iter().filter(|_| are_same);
        for (RetainedDigest(topic, payload), is_own) in own.chain(forwarded.map(|it| (it, false))) {
            if let Some(known) = self.entry(topic) {
                known.payload = are_same.then_some(payload);
                known.crossed = known.payload;
                known.own = is_own.then_some(payload);
            }
        }
    }

    /// The digest of a retained message on a two-way topic; `None` for other messages.
    pub(crate) fn digest(&self, message: &Message) -> Option<RetainedDigest> {
        digest_within(&self.filters, message)
    }

    fn entry(&mut self, topic: u64) -> Option<&mut KnownValue> {
        let has_room = self.known.len() < MAX_TOPICS || self.known.contains_key(&topic);
        has_room.then(|| self.known.entry(topic).or_default())
    }
}

/// The digest of a retained message that matches one of `filters`.
fn digest_within(filters: &FilterTrie<()>, message: &Message) -> Option<RetainedDigest> {
    (message.retain && !filters.matching(&message.topic).is_empty()).then(|| {
        let topic = digest_of(message.topic.as_str().as_bytes());
        RetainedDigest(topic, digest_of(&message.payload))
    })
}

#[cfg(test)]
mod tests {
    use bridge_core::{QoS, Topic, TopicFilter};

    use super::*;

    const NOW: Duration = Duration::from_secs(100);

    fn value(payload: &'static str) -> Message {
        let mut message = Message::new(Topic::parse("a/1").unwrap(), payload);
        message.retain = true;
        message
    }

    fn two_way(filter: &str, partner: &str) -> DesiredSubscriptions {
        DesiredSubscriptions {
            partners: [partner.to_owned()].into(),
            ..vec![Subscription {
                filter: TopicFilter::parse(filter).unwrap(),
                qos: QoS::AtLeastOnce,
                no_local: true,
            }]
            .into()
        }
    }

    /// A session that has published `on`, and is connected again.
    fn reconnected(answer: Option<bool>, session_present: bool) -> RetainedEchoes {
        let mut echoes = RetainedEchoes::default();
        echoes.set_wanted(&two_way("a/#", "plant"));
        let digest = echoes.published(&value("on")).unwrap();
        if let Some(is_accepted) = answer {
            echoes.answered(digest, is_accepted);
        }
        echoes.connected(session_present, NOW);
        echoes.subscribed(NOW);
        echoes
    }

    #[test]
    fn only_the_first_replay_of_a_known_value_is_an_echo() {
        let mut echoes = reconnected(Some(true), false);
        assert!(echoes.is_echo(&value("on"), false, NOW));
        assert!(!echoes.is_echo(&value("on"), false, NOW), "a live message");
        let late = NOW + REPLAYS_END_AFTER;
        assert!(!reconnected(Some(true), false).is_echo(&value("on"), false, late));
        assert!(!reconnected(Some(true), false).is_echo(&value("off"), false, NOW));
        assert!(!reconnected(Some(true), true).is_echo(&value("on"), false, NOW));
        assert!(!reconnected(Some(false), false).is_echo(&value("on"), false, NOW));
    }

    #[test]
    fn live_messages_in_place_of_a_replay_lose_only_one_repeat_of_the_value() {
        let mut echoes = reconnected(Some(true), false);
        let dropped = ["on", "on", "off", "on"].map(|it| echoes.is_echo(&value(it), false, NOW));
        assert_eq!(dropped, [true, false, false, false]);
    }

    #[test]
    fn i08_the_replays_of_a_new_session_are_still_expected_after_a_cut() {
        let later = NOW * 2;
        for (cut_at, is_expected) in [(NOW, true), (NOW + REPLAYS_END_AFTER, false)] {
            let mut echoes = reconnected(Some(true), false);
            echoes.disconnected(cut_at);
            echoes.connected(true, later);
            assert_eq!(echoes.is_echo(&value("on"), false, later), is_expected);
            assert_eq!(echoes.is_echo(&value("on"), true, later), is_expected);
            assert!(!echoes.is_echo(&value("on"), false, later));
        }
    }

    fn accept(echoes: &mut RetainedEchoes, payload: &'static str) {
        let digest = echoes.published(&value(payload)).unwrap();
        echoes.answered(digest, true);
    }

    #[test]
    fn i08_each_subscribe_brings_a_replay_of_the_value_of_its_time() {
        let mut echoes = reconnected(Some(true), false);
        accept(&mut echoes, "off");
        echoes.disconnected(NOW);
        echoes.connected(true, NOW);
        echoes.expect_replays();
        let dropped = ["on", "off", "off"].map(|it| echoes.is_echo(&value(it), false, NOW));
        assert_eq!(dropped, [true, true, false]);
    }

    #[test]
    fn i08_a_renewed_subscription_replays_what_was_published_on_this_connection() {
        let mut echoes = reconnected(Some(true), false);
        accept(&mut echoes, "off");
        echoes.renewing(NOW);
        accept(&mut echoes, "newest");
        let dropped = ["off", "on"].map(|it| echoes.is_echo(&value(it), false, NOW));
        assert_eq!(dropped, [true, false]);
    }

    #[test]
    fn i08_a_value_that_is_published_during_a_fetch_beats_the_fetched_one() {
        let mut echoes = reconnected(Some(true), true);
        echoes.fetching();
        assert!(!echoes.is_replaced(&value("foreign")));
        accept(&mut echoes, "off");
        assert!(echoes.is_replaced(&value("on")) && !echoes.is_replaced(&value("off")));
    }

    #[test]
    fn a_subscribe_that_never_arrived_costs_no_live_value() {
        let mut echoes = reconnected(None, false);
        echoes.expect_replays();
        let dropped = ["older", "live"].map(|it| echoes.is_echo(&value(it), false, NOW));
        assert_eq!(dropped, [true, false]);
    }

    #[test]
    fn only_a_value_that_is_accepted_or_settled_outlives_the_process() {
        let saved = |echoes: &RetainedEchoes| (echoes.to_save().own, echoes.to_save().forwarded);
        assert_eq!(saved(&reconnected(None, true)), (vec![], vec![]));
        assert_eq!(saved(&reconnected(Some(false), true)), (vec![], vec![]));
        let mut echoes = reconnected(Some(true), true);
        let [on, off] = ["on", "off"].map(|payload| echoes.digest(&value(payload)).unwrap());
        assert_eq!(saved(&echoes), (vec![on], vec![]));
        echoes.is_echo(&value("off"), false, NOW);
        assert_eq!(saved(&echoes), (vec![], vec![]));
        echoes.settled(off);
        assert_eq!(saved(&echoes), (vec![], vec![off]));
        echoes.published(&value("on"));
        assert_eq!(
            saved(&echoes),
            (vec![], vec![off]),
            "the broker may still have it"
        );
    }

    #[test]
    fn i08_an_own_value_outlasts_an_edit_of_the_filters_but_not_a_new_partner() {
        for (partner, is_own) in [("plant", true), ("another plant", false)] {
            let mut echoes = RetainedEchoes::default();
            echoes.restore(reconnected(Some(true), true).to_save(), false);
            let wanted = two_way("#", partner);
            echoes.set_wanted(&wanted);
            assert_eq!(echoes.is_own(&value("on")), is_own);
            assert!(!echoes.is_own(&value("off")));
            echoes.expect_own(&wanted.subscriptions, NOW);
            echoes.subscribed(NOW);
            let dropped = ["on", "on"].map(|it| echoes.is_echo(&value(it), false, NOW));
            assert_eq!(dropped, [is_own, false]);
        }
    }

    #[test]
    fn i07_a_subscribe_for_other_topics_costs_no_live_repeat_of_an_own_value() {
        let mut echoes = reconnected(Some(true), true);
        echoes.set_wanted(&two_way("+/#", "plant"));
        echoes.expect_own(&two_way("b/#", "plant").subscriptions, NOW);
        assert!(!echoes.is_echo(&value("on"), false, NOW));
    }

    #[test]
    fn i08_the_backlog_of_a_retired_route_is_recorded_in_both_directions() {
        let mut echoes = reconnected(Some(true), true);
        let retired = DesiredSubscriptions {
            retired: vec![TopicFilter::parse("a/#").unwrap()],
            ..DesiredSubscriptions::default()
        };
        echoes.set_wanted(&retired);
        accept(&mut echoes, "off");
        echoes.set_wanted(&two_way("a/#", "plant"));
        assert!(echoes.is_own(&value("off")));
        echoes.set_wanted(&retired);
        echoes.is_echo(&value("foreign"), false, NOW);
        echoes.set_wanted(&two_way("a/#", "plant"));
        assert!(!echoes.is_own(&value("off")));
    }

    #[test]
    fn a_replay_does_not_go_back_while_a_newer_value_is_unanswered() {
        let mut echoes = reconnected(None, false);
        assert!(echoes.is_echo(&value("older"), false, NOW));
        echoes.connected(false, NOW);
        assert!(
            !echoes.is_echo(&value("older"), false, NOW),
            "it was not published again"
        );
    }
}
