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
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, FilterTrie, Message, Subscription};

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
    /// The bindings that still get the expected replays, because a restore or a resync is for them.
    receivers: Arc<[BindingKey]>,
    /// The SUBSCRIBE for these bindings has no answer yet. What arrives is live, and all routes need it.
    awaits_answer: bool,
    /// A subscription of this session was [renewed](Self::renewing).
    has_renewed: bool,
    /// The latest payloads that were published since the session last asked for retained messages.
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
    /// A payload that an earlier process has published without getting an answer. It may never be
    /// published again, so it explains only itself.
    maybe_own: Option<u64>,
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
    /// The latest retained messages that the bridge has published here without an answer.
    pub(crate) unanswered: Vec<RetainedDigest>,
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
    /// The latest payload that the bridge has published here without getting an answer.
    fn unconfirmed(&self) -> Option<u64> {
        self.unanswered.or(self.maybe_own)
    }

    /// The broker has sent `payload`. Returns whether it had that one before.
    fn arrived(&mut self, payload: u64) -> bool {
        self.own = [self.own, self.maybe_own.take()]
            .contains(&Some(payload))
            .then_some(payload);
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
        let is_retired = two_way.clone().next().is_none();
        self.filters = two_way.map(|asked| (&asked.filter, ())).collect();
        let partners = wanted.partners.iter().map(|it| digest_of(it.as_bytes()));
        let partners: BTreeSet<_> = partners.collect();
        // The partners of retired routes count only if the session knows no others.
        if self.partners.is_empty() || !(is_retired || partners.is_subset(&self.partners)) {
            // A new partner needs all retained messages, whoever has published them.
            if !self.partners.is_empty() {
                for known in self.known.values_mut() {
                    (known.own, known.maybe_own) = (None, None);
                }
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
                payloads: [value.payload, value.unconfirmed()],
                unanswered: value.unanswered,
                needs_request: false,
            });
        }
        (self.repeated, self.replays_end) = (None, None);
        self.receivers = Arc::default();
    }

    /// The SUBSCRIBE for `request` makes the broker send its retained messages, of which the bridge's
    /// own ones must not go back. Only `receivers` get them.
    pub(crate) fn expect_own(
        &mut self,
        request: &[Subscription],
        receivers: Arc<[BindingKey]>,
        now: Duration,
    ) {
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
        self.awaits_answer = !receivers.is_empty();
        self.receivers = receivers;
        // A broker replays no deletion.
        let cleared = digest_of(&[]);
        for (topic, value) in &self.known {
            let payloads =
                [value.own, value.unconfirmed()].map(|it| it.filter(|it| *it != cleared));
            if payloads == [None; 2] {
                continue;
            }
            let values = self.expected.entry(*topic).or_default();
            let is_expected = |own: &u64| values.iter().any(|it| it.explains(*own));
            if !payloads.iter().flatten().all(is_expected) {
                values.drain(..values.len().saturating_sub(MAX_EXPECTED - 1));
                values.reserve_exact(1);
                values.push(ExpectedValue {
                    payloads,
                    unanswered: None,
                    needs_request: true,
                });
            }
            self.replays_end = None;
        }
    }

    /// The bindings that get a message although it [is an echo](Self::is_echo).
    pub(crate) fn receivers_of(&self, echo: &Message) -> Arc<[BindingKey]> {
        if self.is_replaced(echo) {
            return Arc::default();
        }
        Arc::clone(&self.receivers)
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
        if self.awaits_answer || self.have_replays_ended(now) {
            self.take_all();
        }
    }

    fn have_replays_ended(&self, now: Duration) -> bool {
        self.replays_end.is_some_and(|end| now >= end)
    }

    /// The answer to a request is being read. The replays may follow in the same read.
    pub(crate) const fn request_answered(&mut self) {
        self.awaits_answer = false;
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
        (self.receivers, self.awaits_answer) = (Arc::default(), false);
    }

    /// A SUBSCRIBE that asks for retained messages is about to be sent.
    pub(crate) fn requesting(&mut self) {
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
                (known.own, known.maybe_own) = (Some(payload), None);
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
        if !self.awaits_answer
            && let Some(expected) = self.take_expected(topic, payload)
        {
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
        known.is_some_and(|known| [known.own, known.unconfirmed()].contains(&Some(payload)))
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

    /// What outlasts the process.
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
            let digest = |payload| RetainedDigest(*topic, payload);
            list.extend(payload.map(digest));
            let unanswered = known.unconfirmed().filter(|payload| *payload != cleared);
            saved.unanswered.extend(unanswered.map(digest));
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
        for RetainedDigest(topic, payload) in saved.unanswered {
            if let Some(known) = self.entry(topic) {
                known.maybe_own = Some(payload);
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
        echoes.requesting();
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
            echoes.expect_own(&wanted.subscriptions, Arc::default(), NOW);
            echoes.subscribed(NOW);
            let dropped = ["on", "on"].map(|it| echoes.is_echo(&value(it), false, NOW));
            assert_eq!(dropped, [is_own, false]);
        }
    }

    #[test]
    fn i08_an_own_value_of_a_restore_goes_only_to_its_bindings_and_not_after_a_newer_one() {
        let name = bridge_core::Name::parse("copy").unwrap();
        let receivers: Arc<[_]> = [BindingKey::new(name.clone(), name)].into();
        let mut echoes = reconnected(Some(true), true);
        echoes.requesting();
        echoes.expect_own(
            &two_way("a/#", "plant").subscriptions,
            receivers.clone(),
            NOW,
        );
        assert!(!echoes.is_echo(&value("on"), false, NOW), "it is live");
        echoes.request_answered();
        assert!(echoes.is_echo(&value("on"), false, NOW));
        assert_eq!(echoes.receivers_of(&value("on")), receivers);
        accept(&mut echoes, "off");
        assert!(echoes.receivers_of(&value("on")).is_empty());
    }

    #[test]
    fn i07_an_unanswered_value_of_an_earlier_process_explains_only_itself() {
        for (payload, is_own) in [("on", true), ("foreign", false)] {
            let mut echoes = RetainedEchoes::default();
            echoes.restore(reconnected(None, true).to_save(), true);
            echoes.set_wanted(&two_way("a/#", "plant"));
            assert_eq!(echoes.is_own(&value(payload)), is_own);
            echoes.expect_replays();
            assert_eq!(echoes.is_echo(&value(payload), false, NOW), is_own);
        }
    }

    #[test]
    fn i07_a_resync_that_is_cut_off_costs_no_later_live_value() {
        let name = bridge_core::Name::parse("copy").unwrap();
        let receivers = [BindingKey::new(name.clone(), name)].into();
        let mut echoes = reconnected(Some(true), true);
        echoes.expect_own(&two_way("a/#", "plant").subscriptions, receivers, NOW);
        echoes.disconnected(NOW);
        echoes.connected(true, NOW);
        echoes.request_answered();
        assert!(!echoes.is_echo(&value("on"), false, NOW * 100));
    }

    #[test]
    fn i07_no_replay_of_a_deletion_is_expected() {
        let mut echoes = reconnected(Some(true), true);
        echoes.published(&value(""));
        assert_eq!(echoes.to_save().unanswered, []);
        accept(&mut echoes, "");
        echoes.expect_own(&two_way("a/#", "plant").subscriptions, Arc::default(), NOW);
        assert!(!echoes.is_echo(&value(""), false, NOW));
    }

    #[test]
    fn i08_the_partner_of_a_route_that_was_retired_long_ago_is_not_new() {
        let mut echoes = reconnected(Some(true), true);
        echoes.set_wanted(&DesiredSubscriptions {
            partners: ["plant".to_owned(), "old plant".to_owned()].into(),
            ..DesiredSubscriptions::default()
        });
        echoes.set_wanted(&two_way("a/#", "plant"));
        assert!(echoes.is_own(&value("on")));
    }

    #[test]
    fn i07_a_subscribe_for_other_topics_costs_no_live_repeat_of_an_own_value() {
        let mut echoes = reconnected(Some(true), true);
        echoes.set_wanted(&two_way("+/#", "plant"));
        echoes.expect_own(&two_way("b/#", "plant").subscriptions, Arc::default(), NOW);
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
