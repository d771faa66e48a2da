//! Applies the [rules](super::rules) to the messages of one session.
//!
//! No Local does not apply to the retained messages that a broker sends for a new subscription. So
//! the broker would return the retained messages that the bridge has published there, and they
//! could replace newer ones at the other broker. For the design see
//! `docs/dev/design-mqtt.md#two-way-routes`.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use bridge_core::{
    Acknowledge, BindingKey, Clock, FilterTrie, Message, OfferState, OneWayState, Receipt,
    RecordSequence, RetainedDigest, RetainedKey, RetainedOrigin, RetainedRecords, RetainedReplay,
    Timestamp, TopicFilter, TwoWayState, short_digest_of,
};

use super::marks::EchoMarks;
use super::rules::{Provenance, TwoWayValue, forget_replaced};
use super::window::{ReplayRule, ReplayWindow};
use crate::DesiredSubscriptions;

/// The two-way topics of one session.
#[derive(Debug)]
pub(crate) struct TwoWayTopics {
    records: SessionRecords,
    /// The digests of the audiences of the two-way subscriptions.
    audiences: FilterTrie<u32>,
    /// The digests of the [partners](DesiredSubscriptions::partners).
    partners: FilterTrie<u32>,
    ordered: FilterTrie<()>,
    ordered_bindings: Arc<[BindingKey]>,
    marks: EchoMarks,
    window: ReplayWindow,
    /// Another replica uses the session too, and this one does not see its records.
    has_foreign_records: bool,
    /// The changes of the records up to this one are from before this process began to use the session.
    started: RecordSequence,
    /// The latest change of the records when the latest fetch was sent.
    fetch_sent: RecordSequence,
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
    },
    /// On the subscription of a fetch.
    Fetched(RetainedReplay, ReplayRule),
}

/// What happens to a message from the broker.
#[derive(Debug)]
pub(crate) enum ForwardDecision {
    /// It is the echo of a message that the session has published, and is dropped.
    Echo,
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

// === impl TwoWayTopics ===

impl TwoWayTopics {
    pub(crate) fn new(records: SessionRecords, client_id: String, is_exclusive: bool) -> Self {
        Self {
            has_foreign_records: is_exclusive && !records.all.is_shared(),
            records,
            audiences: FilterTrie::default(),
            partners: FilterTrie::default(),
            ordered: FilterTrie::default(),
            ordered_bindings: Arc::default(),
            marks: EchoMarks::new(client_id),
            window: ReplayWindow::default(),
            started: RecordSequence::default(),
            fetch_sent: RecordSequence::default(),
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
        let partners = wanted.partners.iter();
        self.partners = partners.map(|(filter, it)| (filter, digest(it))).collect();
        self.ordered = wanted.ordered.iter().map(|filter| (filter, ())).collect();
        self.ordered_bindings = Arc::clone(&wanted.ordered_bindings);
        self.marks.set_wanted(wanted);
        if wanted.has_two_way() {
            self.records.all.request_reserve();
        }
    }

    /// This process begins to use the session, and has read the records.
    pub(crate) fn start(&mut self) {
        // The replica that had the session may still write the changes that it has made until now.
        let before =
            Timestamp::from_millis(self.records.clock.wall().as_millis().saturating_sub(1));
        self.started = self.records.all.latest().max(RecordSequence::at(before));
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

    /// The SUBSCRIBE of a fetch is being sent.
    pub(crate) fn begin_fetch(&mut self) {
        self.fetch_sent = self.records.all.latest();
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
        let Some(value) = self.value(message) else {
            self.records.forget(message);
            return match arrival {
                ArrivalPath::Fetched(replay, _) => ForwardDecision::Forward(Some(replay), None),
                ArrivalPath::Regular { .. } if is_marked => ForwardDecision::Echo,
                ArrivalPath::Regular { replay, .. } => ForwardDecision::Forward(replay, None),
            };
        };
        match arrival {
            ArrivalPath::Fetched(replay, rule) => {
                let provenance = self.provenance_of_fetched(value);
                self.pass(message, value, Some(replay), provenance, &rule)
            }
            ArrivalPath::Regular {
                replay,
                is_repeated,
            } => self.receive_regular(message, value, replay, [is_marked, is_repeated]),
        }
    }

    fn receive_regular(
        &mut self,
        message: &Message,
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
                self.forward(value, replay)
            };
        };
        let provenance = match value.provenance(expected.earlier.unwrap_or(present)) {
            Provenance::Own if value.provenance(present) != Provenance::Own => Provenance::Outdated,
            Provenance::Outdated if self.is_abandoned(value) => Provenance::Own,
            provenance => provenance,
        };
        // A replay has the mark too. It is needed only in a restore, or by a new partner.
        let is_needed = expected.earlier.is_none()
            && (expected.rule.own_receivers.is_some() || present.origin == RetainedOrigin::Bridge);
        if is_marked && provenance == Provenance::Unknown && !is_needed {
            return self.receive_echo(message, value);
        }
        self.window.arrived(&expected, value);
        self.pass(message, value, replay, provenance, &expected.rule)
    }

    fn receive_echo(&mut self, echo: &Message, value: TwoWayValue) -> ForwardDecision {
        if !(self.is_contested(value) && value.is_needed_echo(self.records.state(value.key))) {
            return ForwardDecision::Echo;
        }
        let bindings = Some(Arc::clone(&self.ordered_bindings));
        let replay = RetainedReplay::new(bindings, echo.qos);
        ForwardDecision::Forward(Some(replay), Some(self.record_arrival(value, true)))
    }

    /// A fetched message is certainly a replay, so it can be outdated even if the record does not name its payload.
    fn provenance_of_fetched(&self, value: TwoWayValue) -> Provenance {
        let record = self.records.all.get(value.key).unwrap_or_default();
        let mut state = record.two_way;
        if record.sequence <= self.fetch_sent {
            forget_replaced(&mut state);
        }
        let is_abandoned = self.is_abandoned(value);
        let is_replaced = match state.offer {
            OfferState::Open | OfferState::SeveralOpen => !is_abandoned,
            OfferState::Accepted | OfferState::SeveralAccepted => true,
            OfferState::Closed => {
                state.origin == RetainedOrigin::Bridge
                    && state.payload != Some(value.payload)
                    && record.sequence > self.fetch_sent
            }
        };
        match value.provenance(state) {
            Provenance::Unknown if is_replaced && !state.is_contested => Provenance::Outdated,
            Provenance::Outdated if is_abandoned => Provenance::Own,
            provenance => provenance,
        }
    }

    /// Whether an earlier process has offered a message of this topic, which may never be published. A restore
    /// has waited for the messages on their way here, so it needs the one that the broker has.
    fn is_abandoned(&self, value: TwoWayValue) -> bool {
        self.records.all.get(value.key).is_some_and(|record| {
            matches!(
                record.two_way.offer,
                OfferState::Open | OfferState::SeveralOpen
            ) && record.sequence <= self.started
        })
    }

    /// Decides about a message that is a replay, or may be one.
    fn pass(
        &mut self,
        message: &Message,
        value: TwoWayValue,
        replay: Option<RetainedReplay>,
        provenance: Provenance,
        rule: &ReplayRule,
    ) -> ForwardDecision {
        let bindings = match provenance {
            Provenance::Own => rule.own_receivers.clone().unwrap_or_default(),
            Provenance::Outdated => Arc::default(),
            Provenance::Forwarded if rule.skips_forwarded => Arc::default(),
            Provenance::Forwarded | Provenance::Unknown => return self.forward(value, replay),
        };
        let qos = replay.map_or(message.qos, |replay| replay.qos);
        let replay = RetainedReplay::new(Some(bindings), qos);
        if self.contests(value, Some(&replay)) {
            self.record_arrival(value, true);
        }
        ForwardDecision::Known(replay)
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
        let (audiences, partners) = (
            self.audiences.matching(topic),
            self.partners.matching(topic),
        );
        let sum = |digests: &[u32]| digests.iter().fold(0, |sum, it| it.wrapping_add(sum));
        (audiences.len() + partners.len() > 0).then(|| TwoWayValue {
            key: RetainedKey::in_session(self.records.session, topic),
            payload: RetainedDigest::of(&message.payload),
            partners: sum(&partners),
            audience: sum(&audiences),
            is_ordered: !self.ordered.matching(topic).is_empty(),
        })
    }
}

// === impl SessionRecords ===

impl SessionRecords {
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
