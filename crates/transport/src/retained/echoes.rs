//! Applies the [rules](TwoWayValue) to the messages of one session.
//!
//! No Local does not apply to the retained messages that a broker sends for a new subscription. So
//! the broker would return the retained messages that the bridge has published there, and they
//! could replace newer ones at the other broker. For the design see
//! `docs/dev/design-mqtt.md#two-way-routes`.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use bridge_core::{
    Acknowledge, BindingKey, Clock, FilterTrie, Message, Name, OfferState, OneWayState, QoS,
    Receipt, RetainedDigest, RetainedKey, RetainedOrigin, RetainedRecords, RetainedReplay, Topic,
    TopicFilter, TwoWayEvent, TwoWayState, short_digest_of,
};
use bridge_mqtt::ConnAck;
use bridge_retained::{
    MissingSessions, Provenance, ReplayCause, ReplayRule, ReplayWindow, TwoWayValue,
    forget_replaced, may_have_deleted,
};
use bridge_transport_kit::SessionState;

use super::marks::EchoMarks;
use super::observers::{Observers, Repair};
use crate::DesiredSubscriptions;

/// The two-way topics of one session.
#[derive(Debug)]
pub(crate) struct TwoWayTopics {
    records: SessionRecords,
    /// The digests of the audiences of the two-way subscriptions.
    audiences: FilterTrie<u32>,
    /// See [`DesiredSubscriptions::paired`].
    paired: FilterTrie<()>,
    ordered: FilterTrie<()>,
    ordered_bindings: Arc<[BindingKey]>,
    marks: EchoMarks,
    window: ReplayWindow,
    /// Another replica uses the session too, and this one does not see its records.
    has_foreign_records: bool,
    /// The broker of the latest connection.
    endpoint: Option<String>,
    /// The broker may remove the retain flag of new messages, as on MQTT 3.1.1.
    pub(crate) may_lack_flags: bool,
    /// Whether the session has a two-way route.
    is_used: bool,
    pub(crate) observers: Observers,
}

/// The records of one session.
#[derive(Debug, Clone)]
pub(crate) struct SessionRecords {
    pub(crate) all: Arc<RetainedRecords>,
    /// See [`RetainedKey::session`].
    pub(crate) session: u32,
    pub(crate) clock: Arc<dyn Clock>,
}

/// A retained message that the session is about to publish.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RetainedOffer {
    value: TwoWayValue,
    number: u8,
}

/// How a message has come from the broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ArrivalPath {
    /// On a regular subscription. It may be a replay all the same.
    Regular {
        /// Set if the retain flag proves that it is a replay.
        replay: Option<RetainedReplay>,
        /// Whether the broker has set DUP.
        is_repeated: bool,
        /// It is the first message of its topic behind a SUBSCRIBE. It is this replay if the bindings have it already.
        if_unchanged: Option<RetainedReplay>,
    },
    /// On the subscription of a fetch.
    Fetched(RetainedReplay, ReplayRule),
}

/// What happens to a message from the broker.
#[derive(Debug)]
pub(crate) enum ForwardDecision {
    /// It is the echo of a message that the session has published, and is dropped.
    Echo,
    /// A comparison has asked for it, and no binding needs it.
    Compared,
    /// It is the replay of a known message, and only these bindings get it. There may be none.
    Known(RetainedReplay),
    /// It goes to the routes. The record of a two-way topic has to learn when it has settled.
    Forward(Option<RetainedReplay>, Option<ForwardedValue>),
}

/// A retained message of a two-way topic that goes to all bindings.
#[derive(Debug)]
pub(crate) struct ForwardedValue {
    records: SessionRecords,
    value: TwoWayValue,
    number: u8,
}

/// The right to acknowledge a [`ForwardedValue`].
#[derive(Debug)]
struct RecordedReceipt {
    forwarded: ForwardedValue,
    receipt: Receipt,
    waits_for_save: bool,
}

// === impl ArrivalPath ===

impl ArrivalPath {
    /// The replay that a message of this `qos` is, if all bindings have it already and its record has a say in that.
    pub(super) fn requested_replay(&self, qos: QoS) -> Option<RetainedReplay> {
        match self {
            Self::Fetched(replay, _) if replay.written_since.is_some() => Some(replay.clone()),
            Self::Fetched(..) => None,
            Self::Regular { if_unchanged, .. } => {
                (if_unchanged.clone()).map(|replay| RetainedReplay { qos, ..replay })
            }
        }
    }
}

// === impl TwoWayTopics ===

impl TwoWayTopics {
    pub(crate) fn new(records: SessionRecords, client_id: String, is_exclusive: bool) -> Self {
        Self {
            has_foreign_records: is_exclusive && !records.all.is_shared(),
            records,
            audiences: FilterTrie::default(),
            paired: FilterTrie::default(),
            ordered: FilterTrie::default(),
            ordered_bindings: Arc::default(),
            marks: EchoMarks::new(client_id),
            window: ReplayWindow::default(),
            endpoint: None,
            may_lack_flags: false,
            is_used: false,
            observers: Observers::default(),
        }
    }

    pub(crate) const fn records(&self) -> &SessionRecords {
        &self.records
    }

    /// Sets the subscriptions of the session.
    pub(crate) fn set_wanted(&mut self, wanted: &DesiredSubscriptions) {
        let digest = |text: &str| short_digest_of(text.as_bytes());
        let two_way = (wanted.subscriptions.iter()).filter(|it| wanted.is_two_way(it));
        let audience = |filter: &TopicFilter| digest(&wanted.audience(filter.as_str()));
        self.audiences = (two_way.map(|it| (&it.filter, audience(&it.filter)))).collect();
        self.paired = wanted.paired.iter().map(|filter| (filter, ())).collect();
        self.ordered = wanted.ordered.iter().map(|filter| (filter, ())).collect();
        self.ordered_bindings = Arc::clone(&wanted.ordered_bindings);
        self.marks.set_wanted(wanted);
        self.is_used = wanted.has_two_way();
        if self.is_used {
            self.records.all.request_reserve();
        }
    }

    /// A connection is about to subscribe and to publish.
    pub(crate) fn began(&mut self, endpoint: &str, connack: &ConnAck, follows_refusal: bool) {
        let before = self.endpoint.replace(endpoint.to_owned());
        let has_session = connack.session_present && before.is_none_or(|it| it == endpoint);
        if self.is_used {
            let now = self.records.clock.wall();
            self.records.missing_sessions().connected(has_session, now);
        }
        let after_refusal = has_session && follows_refusal;
        if after_refusal {
            // The lane repeats the other unanswered messages. A comparison must not repeat the refused one.
            let SessionRecords { all, session, .. } = &self.records;
            for key in all.find(*session, |it| it.two_way.offer == OfferState::Open) {
                self.records
                    .update(key, |state| state.offer = OfferState::Closed);
            }
        }
        self.observers.notify(TwoWayEvent::Connected {
            after_refusal,
            has_session,
        });
    }

    /// A connection has ended, or an attempt. `is_unanswered` says that its CONNECT has had no CONNACK.
    pub(crate) fn disconnected(&self, is_unanswered: bool) {
        if is_unanswered {
            let now = self.records.clock.wall();
            self.records.missing_sessions().unanswered(now);
        }
        self.observers.notify(TwoWayEvent::Disconnected);
    }

    /// A connection begins. The messages of the last one may not have arrived, so no echo of them is expected.
    pub(crate) fn connected(&self) {
        let SessionRecords { all, session, .. } = &self.records;
        if !self.ordered_bindings.is_empty() {
            let awaits_echo = |state: TwoWayState| state.is_contested && state.pending.is_some();
            for key in all.find(*session, |it| awaits_echo(it.two_way)) {
                self.records.update(key, |state| state.pending = None);
            }
        }
    }

    /// A regular subscription for `filter` is being requested, and brings the retained messages.
    pub(crate) fn expect_replays(&mut self, filter: &TopicFilter, rule: ReplayRule) {
        self.window.expect(filter, rule);
    }

    /// All expected replays have come.
    pub(crate) fn end_replays(&mut self) {
        self.window = ReplayWindow::default();
        let SessionRecords { all, session, .. } = &self.records;
        for key in all.find(*session, |it| it.two_way.offer.is_accepted()) {
            self.records.update(key, forget_replaced);
        }
    }

    /// See [`ReplayWindow::end_causes`].
    pub(crate) fn end_causes(&mut self) {
        self.window.end_causes();
    }

    /// Whether the comparison of a repair still holds, so that it may be published to `topic`. Only a two-way topic
    /// has repairs: on another one, the property comes from a sender.
    pub(crate) fn permits(&self, repair: &Repair, topic: &Topic) -> bool {
        let is_one_way =
            self.audiences.matching(topic).is_empty() && self.paired.matching(topic).is_empty();
        let key = RetainedKey::in_session(self.records.session, topic);
        is_one_way || self.observers.permit(repair, key)
    }

    /// Marks and records a message. A recorded one may be published when its record is saved.
    pub(crate) fn offer(&mut self, message: &mut Message) -> Option<RetainedOffer> {
        self.marks.mark(message);
        let value = self.value(message)?;
        let is_contested = self.is_contested(value);
        let number = self.change(value, |state| {
            if state.is_contested != is_contested {
                forget_replaced(state);
                (state.pending, state.offer) = (None, OfferState::Closed);
            }
            state.is_contested = is_contested;
            value.offered(state)
        });
        Some(RetainedOffer { value, number })
    }

    /// The message is being sent.
    pub(crate) fn sending(&mut self, RetainedOffer { value, .. }: RetainedOffer) {
        if value.is_ordered {
            let last_echo = |state: &mut TwoWayState| {
                if state.is_contested {
                    state.pending = Some(value.payload);
                }
            };
            self.change(value, last_echo);
        }
    }

    /// Records the answer to a message.
    pub(crate) fn answered(&mut self, offer: RetainedOffer, is_accepted: bool) {
        let RetainedOffer { value, number } = offer;
        let has_replays = self.window.is_open();
        self.change(value, |state| {
            value.answered(state, number, is_accepted);
            if !has_replays {
                forget_replaced(state);
            }
        });
    }

    /// Removes the mark of a message from the broker, records it, and decides who gets it.
    pub(crate) fn receive(
        &mut self,
        message: &mut Message,
        arrival: ArrivalPath,
    ) -> ForwardDecision {
        let is_marked = self.marks.unmark(message);
        // Only a comparison of this process may call a message a repair.
        Repair::take_from(message);
        let Some(value) = self.value(message) else {
            self.records.forget(message);
            if self.may_lack_flags && self.is_used && message.payload.is_empty() {
                let key = RetainedKey::in_session(self.records.session, &message.topic);
                self.records.update(key, may_have_deleted);
            }
            return match arrival {
                ArrivalPath::Fetched(replay, _) => ForwardDecision::Forward(Some(replay), None),
                ArrivalPath::Regular { .. } if is_marked => ForwardDecision::Echo,
                ArrivalPath::Regular { replay, .. } => ForwardDecision::Forward(replay, None),
            };
        };
        match arrival {
            ArrivalPath::Fetched(replay, rule) => {
                let provenance = value.provenance(self.records.state(value.key));
                self.pass(message, value, Some(replay), provenance, &rule)
            }
            ArrivalPath::Regular {
                replay,
                is_repeated,
                ..
            } => self.receive_regular(message, value, replay, [is_marked, is_repeated]),
        }
    }

    fn receive_regular(
        &mut self,
        message: &mut Message,
        value: TwoWayValue,
        replay: Option<RetainedReplay>,
        [is_marked, is_repeated]: [bool; 2],
    ) -> ForwardDecision {
        let present = self.records.state(value.key);
        // A broker replays no deletion.
        let expected = self
            .window
            .next(&message.topic, value, present, is_repeated);
        let Some(expected) = expected.filter(|_| !message.payload.is_empty()) else {
            return if is_marked {
                self.receive_echo(message, value)
            } else {
                self.forward_new(message, value, replay)
            };
        };
        let (rule, state) = (&expected.rule, expected.earlier.unwrap_or(present));
        let provenance = match value.provenance(state) {
            Provenance::Own if value.provenance(present) != Provenance::Own => Provenance::Outdated,
            provenance => provenance,
        };
        // A replay has the mark too. It is needed only if somebody has asked for it.
        let is_asked_for = expected.earlier.is_none()
            && (rule.own_receivers.is_some() || matches!(rule.cause, ReplayCause::Comparison(_)));
        if is_marked && provenance == Provenance::Unknown && !is_asked_for {
            return self.receive_echo(message, value);
        }
        self.window.arrived(&expected, value);
        if expected.is_last {
            self.records.update(value.key, |it| value.replayed_last(it));
        }
        let is_replay = provenance != Provenance::Unknown
            || is_marked
            || replay.is_some()
            || rule.is_resync
            || value.is_left_to_comparison(state, &rule.cause);
        if is_replay {
            self.pass(message, value, replay, provenance, rule)
        } else {
            self.forward_new(message, value, replay)
        }
    }

    fn receive_echo(&mut self, echo: &Message, value: TwoWayValue) -> ForwardDecision {
        if !(self.is_contested(value) && value.is_needed_echo(self.records.state(value.key))) {
            return ForwardDecision::Echo;
        }
        self.observers.written(&echo.topic, value.key, false);
        let replay = crossing(Some(Arc::clone(&self.ordered_bindings)), echo.qos);
        ForwardDecision::Forward(Some(replay), Some(self.record_arrival(value, true)))
    }

    /// Decides about a replay.
    fn pass(
        &mut self,
        message: &mut Message,
        value: TwoWayValue,
        replay: Option<RetainedReplay>,
        provenance: Provenance,
        rule: &ReplayRule,
    ) -> ForwardDecision {
        let qos = replay.as_ref().map_or(message.qos, |replay| replay.qos);
        if let Some(bindings) = self.observers.replayed(message, value) {
            // Its settlement makes it a forwarded message, although only these bindings get it.
            let forwarded = self.record_arrival(value, value.is_ordered);
            return ForwardDecision::Forward(Some(crossing(Some(bindings), qos)), Some(forwarded));
        }
        let bindings = match (provenance, &rule.cause) {
            (Provenance::Own, _) => Some(rule.own_receivers.clone().unwrap_or_default()),
            (Provenance::Outdated, _) => Some(Arc::default()),
            (Provenance::Forwarded, _) if rule.skips_forwarded => Some(Arc::default()),
            _ if !value.has_partner => return self.forward(value, replay),
            (_, ReplayCause::Comparison(bindings)) => Some(Arc::clone(bindings)),
            _ if rule.is_resync => {
                let replay = crossing(rule.own_receivers.clone(), qos);
                let forwarded = self.record_arrival(value, self.contests(value, Some(&replay)));
                return ForwardDecision::Forward(Some(replay), Some(forwarded));
            }
            _ => replay.as_ref().and_then(|it| it.bindings.clone()),
        };
        if provenance == Provenance::Unknown {
            self.records.update(value.key, |state| value.seen(state));
        }
        if matches!(rule.cause, ReplayCause::Comparison(_)) && bindings.as_deref() == Some(&[]) {
            return ForwardDecision::Compared;
        }
        let replay = RetainedReplay {
            bindings,
            qos,
            written_since: replay.and_then(|it| it.written_since),
            crosses: rule.is_resync,
        };
        if rule.is_resync && self.contests(value, Some(&replay)) {
            self.record_arrival(value, true);
        }
        ForwardDecision::Known(replay)
    }

    /// A client has published this message, or the session has to assume that.
    fn forward_new(
        &mut self,
        message: &Message,
        value: TwoWayValue,
        replay: Option<RetainedReplay>,
    ) -> ForwardDecision {
        let follows_bridge = self.records.update(value.key, |state| {
            state.is_written = true;
            state.origin == RetainedOrigin::Bridge || state.pending.is_some()
        });
        // An older message that is redriven to this broker must not replace this one.
        let now = self.records.clock.wall();
        self.records.all.note(value.key, now, now);
        self.observers
            .written(&message.topic, value.key, follows_bridge);
        self.forward(value, replay)
    }

    fn forward(&mut self, value: TwoWayValue, replay: Option<RetainedReplay>) -> ForwardDecision {
        let contests = self.contests(value, replay.as_ref());
        self.window.forget_earlier(value.key.topic);
        let forwarded = self.record_arrival(value, contests);
        let is_for_all = replay.as_ref().is_none_or(|it| it.bindings.is_none());
        ForwardDecision::Forward(replay, is_for_all.then_some(forwarded))
    }

    fn record_arrival(&self, value: TwoWayValue, contests: bool) -> ForwardedValue {
        ForwardedValue {
            number: self
                .records
                .update(value.key, |state| value.arrived(state, contests)),
            records: self.records.clone(),
            value,
        }
    }

    /// Whether a message goes to the other broker of an ordered route.
    fn contests(&self, value: TwoWayValue, replay: Option<&RetainedReplay>) -> bool {
        let crosses = |keys: &[_]| keys.iter().any(|key| self.ordered_bindings.contains(key));
        let receivers = replay.and_then(|it| it.bindings.as_deref());
        value.is_ordered && receivers.is_none_or(crosses)
    }

    /// If the record may be missing, the topic counts as contested. That only causes duplicates.
    fn is_contested(&self, value: TwoWayValue) -> bool {
        let all = &self.records.all;
        let is_recorded = || match all.get(value.key) {
            Some(record) => record.two_way.is_contested,
            None => all.has_forgotten(),
        };
        value.is_ordered && (self.has_foreign_records || is_recorded())
    }

    /// Changes a record because the bridge publishes.
    fn change<T>(&mut self, value: TwoWayValue, change: impl FnOnce(&mut TwoWayState) -> T) -> T {
        self.records.update(value.key, |state| {
            self.window.keep_earlier(value.key.topic, *state);
            change(state)
        })
    }

    /// `None` unless `message` is a retained message on a two-way topic.
    fn value(&self, message: &Message) -> Option<TwoWayValue> {
        let topic = message.retain.then_some(&message.topic)?;
        let audiences = self.audiences.matching(topic);
        let has_partner = !self.paired.matching(topic).is_empty();
        (has_partner || !audiences.is_empty()).then(|| TwoWayValue {
            key: RetainedKey::in_session(self.records.session, topic),
            payload: RetainedDigest::of(&message.payload),
            has_partner,
            audience: audiences.iter().fold(0, |sum, it| it.wrapping_add(sum)),
            is_ordered: !self.ordered.matching(topic).is_empty(),
        })
    }
}

/// A replay that may cross a two-way route.
fn crossing(bindings: Option<Arc<[BindingKey]>>, qos: QoS) -> RetainedReplay {
    RetainedReplay {
        crosses: true,
        ..RetainedReplay::new(bindings, qos)
    }
}

// === impl SessionRecords ===

impl SessionRecords {
    /// The records of the session with this `name`.
    pub(crate) fn of(state: &SessionState, name: &Name, clock: Arc<dyn Clock>) -> Self {
        Self {
            all: Arc::clone(&state.retained),
            session: RetainedKey::session_digest(state.id.as_ref().unwrap_or(name).as_str()),
            clock,
        }
    }

    pub(crate) fn missing_sessions(&self) -> MissingSessions {
        MissingSessions::new(Arc::clone(&self.all), self.session)
    }

    /// Whether the session has no record.
    pub(crate) fn is_empty(&self) -> bool {
        !self.all.any(self.session, |_| true)
    }

    /// Whether the message may be published without a wait for [`RetainedRecords::saved`].
    pub(crate) fn is_saved(&self, offer: RetainedOffer) -> bool {
        self.all.is_saved(offer.value.key)
    }

    pub(super) fn update<T>(
        &self,
        key: RetainedKey,
        change: impl FnOnce(&mut TwoWayState) -> T,
    ) -> T {
        self.all.update(key, self.clock.wall(), change)
    }

    pub(super) fn update_one_way<T>(
        &self,
        key: RetainedKey,
        change: impl FnOnce(&mut OneWayState) -> T,
    ) -> T {
        self.all.update_one_way(key, self.clock.wall(), change)
    }

    fn state(&self, key: RetainedKey) -> TwoWayState {
        self.all.get(key).unwrap_or_default().two_way
    }

    /// A retained message has come on a topic that is not two-way now. The state from an earlier
    /// configuration would be wrong if the topic becomes two-way again.
    fn forget(&self, message: &Message) {
        if message.retain && !self.is_empty() {
            let key = RetainedKey::in_session(self.session, &message.topic);
            self.update(key, |state| *state = TwoWayState::default());
        }
    }
}

// === impl ForwardedValue ===

impl ForwardedValue {
    /// Lets the record learn when the message has settled. With `waits_for_save`, the broker gets its
    /// acknowledgement only when the arrival is saved. After a crash before that, it sends the message again.
    pub(crate) fn follow(self, receipt: Receipt, waits_for_save: bool) -> Receipt {
        Receipt::new(RecordedReceipt {
            forwarded: self,
            receipt,
            waits_for_save,
        })
    }
}

impl Acknowledge for RecordedReceipt {
    fn settled(self: Box<Self>) {
        let (
            ForwardedValue {
                records,
                value,
                number,
            },
            receipt,
        ) = (self.forwarded, self.receipt);
        let waits = self.waits_for_save && !records.all.is_saved(value.key);
        records.update(value.key, |state| value.settled(state, number));
        if waits {
            records.all.when_saved(|| receipt.settled());
        } else {
            receipt.settled();
        }
    }

    fn leave(self: Box<Self>) {
        self.receipt.leave();
    }
}
