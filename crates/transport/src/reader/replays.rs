//! Tells the retained values that a SUBSCRIBE has caused from live messages: the pure part of
//! decision 35. In doubt a message counts as live, because a duplicate is better than a loss.
//!
//! Only on MQTT 3.1.1 without the bridge bit does the retain flag mark a replay, and only behind its
//! SUBACK. At Mosquitto the reader can also ask with [`RetainHandling::AtQos0`](bridge_mqtt::RetainHandling) and sends a ping:
//!
//! ```text
//!   SUBACK ─► the values with QoS 0 ─► PINGRESP ─► on 3.1.1, the values again with QoS 1
//! ```

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BindingKey, FilterTrie, Message, QoS, RetainedReplay, Subscription, TopicFilter,
};
use bridge_mqtt::Protocol;

use super::second_copies::SecondCopies;
use crate::retained_echoes::RetainedDigest;

/// Mosquitto queues so many messages for a client by default, and drops further ones.
pub(super) const USUAL_QUEUE_LIMIT: u64 = 1_000;
/// How many topics of one replay are remembered. Repetitions of further ones are forwarded.
const MAX_TOPICS: usize = 100_000;
/// A replay is over when no value has arrived for this long.
const END_AFTER: Duration = Duration::from_secs(10);

/// The bindings that get a replay, as in [`RetainedReplay::bindings`].
pub(super) type Receivers = Option<Arc<[BindingKey]>>;

/// The replays of one session, over all its connections. All instants are times of the same
/// monotonic clock.
#[derive(Debug)]
pub(super) struct ReplayTracker {
    protocol: Protocol,
    /// Whether the broker clears the retain flag of the live messages that it sends at once.
    flag_is_proof: bool,
    digests: RandomState,
    /// The replays that begin with the next SUBACK.
    requested: Vec<FilterReplay>,
    /// The latest replays of each filter, the oldest first.
    latest: Vec<FilterReplay>,
    /// Their indexes; `None` from a change of the list until the next retained message.
    places: Option<FilterTrie<usize>>,
    /// The latest message with QoS 1 or 2 was a replay with receivers, so more of it may follow.
    ends_with_replay: bool,
    /// A message that no SUBSCRIBE of this connection explains had the retain flag, and more of them
    /// may wait at the broker.
    has_stray_flags: bool,
    /// How many messages have had the retain flag, counting each SUBACK of a replay as one, since the
    /// broker was last known to be drained. Only counted if the flag marks replays.
    undrained: u64,
    /// How many live messages with QoS 1 or 2 have arrived on this connection since the queue of the
    /// broker was last known to be empty.
    backlog: u64,
}

/// The values that one SUBSCRIBE has caused for one filter.
#[derive(Debug)]
struct FilterReplay {
    subscription: Subscription,
    receivers: Receivers,
    phase: ReplayPhase,
    /// This replay was requested because the broker may have dropped values of the previous one.
    completes: bool,
    /// A message with the retain flag belongs to this replay. That ends with the connection: aedes
    /// keeps the flag on the messages that it queues.
    owns_flag: bool,
    /// The receivers may not get all values.
    is_partial: bool,
    /// The SUBSCRIBE has asked for the values with QoS 0.
    is_doubled: bool,
    /// Values have arrived with QoS 0, before the PINGRESP.
    is_marked: bool,
    /// No binding has got the values, and live messages may wait before their second copies.
    is_behind_backlog: bool,
    progress: ReplayProgress,
    /// When the latest value arrived, or the SUBACK.
    last_at: Duration,
    /// When the latest replay of this filter for all bindings began.
    sent_to_all: Option<Duration>,
    /// The digests of topics and payloads that the receivers have got.
    forwarded: HashMap<u64, u64>,
    /// The topics that have arrived with QoS 0.
    once: HashSet<u64>,
    second_copies: SecondCopies,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ReplayPhase {
    /// The values arrive with the QoS of the subscription, and nothing marks the last one.
    Unmarked,
    /// Like `Unmarked`, and there are so many that the broker may have dropped others.
    MaybeCut,
    /// The values arrive with QoS 0, until the PINGRESP.
    AtQos0,
    /// The PINGRESP has arrived. Second copies may follow.
    Repeating,
    Over,
}

/// How many values of a replay have arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct ReplayProgress {
    /// All values.
    pub(super) arrived: u64,
    /// The values that the receivers had not got yet.
    pub(super) new: u64,
}

impl ReplayTracker {
    pub(super) fn new(protocol: Protocol, bridge_bit: bool) -> Self {
        Self {
            protocol,
            flag_is_proof: protocol == Protocol::V311 && !bridge_bit,
            digests: RandomState::new(),
            requested: Vec::new(),
            latest: Vec::new(),
            places: None,
            ends_with_replay: false,
            has_stray_flags: false,
            undrained: 0,
            backlog: 0,
        }
    }

    /// Forgets the filters that the session does not have any more.
    pub(super) fn set_wanted(&mut self, wanted: &[Subscription]) {
        self.places = None;
        self.latest.retain(|replay| {
            let mut wanted = wanted.iter();
            wanted.any(|asked| asked.filter == replay.subscription.filter)
        });
    }

    /// A SUBSCRIBE is about to be sent, for which the broker sends its values to `receivers`.
    pub(super) fn request(&mut self, asked: &Subscription, receivers: Receivers, at_qos0: bool) {
        self.requested.push(FilterReplay {
            subscription: asked.clone(),
            receivers,
            phase: if at_qos0 {
                ReplayPhase::AtQos0
            } else {
                ReplayPhase::Unmarked
            },
            owns_flag: self.flag_is_proof,
            is_marked: false,
            is_doubled: at_qos0,
            is_behind_backlog: false,
            completes: false,
            is_partial: false,
            progress: ReplayProgress::default(),
            last_at: Duration::ZERO,
            sent_to_all: None,
            forwarded: HashMap::new(),
            once: HashSet::new(),
            second_copies: SecondCopies::default(),
        });
    }

    /// The reader may drop values of the requested replays as echoes, so they replace no restore.
    pub(super) fn mark_as_partial(&mut self) {
        for replay in &mut self.requested {
            replay.is_partial = true;
        }
    }

    /// A SUBACK has arrived. `had_messages` says whether messages came before it on this connection.
    pub(super) fn subscribed(&mut self, had_messages: bool, now: Duration) {
        for mut replay in std::mem::take(&mut self.requested) {
            if replay.is_unneeded() && had_messages && self.ends_with_replay {
                // The broker still sends an interrupted replay. Its values cannot be told from those
                // of the new replay, so all bindings get both.
                replay.receivers = None;
            } else if replay.receivers.is_some() && !replay.is_unneeded() && self.ends_with_replay {
                // The same for a request, whose receivers may be bindings that skip replays.
                replay.owns_flag &= replay.phase == ReplayPhase::AtQos0;
            }
            replay.owns_flag &= replay.is_doubled || !self.has_stray_flags;
            self.undrained += u64::from(self.flag_is_proof);
            self.follow(&mut replay);
            if replay.receivers.is_none() && !replay.completes && !replay.is_partial {
                replay.sent_to_all = Some(now);
            }
            replay.last_at = now;
            self.latest.push(replay);
            self.places = None;
        }
    }

    /// Copies the state of the earlier replays of a filter to a `new` replay, and removes old replays.
    /// The latest marked and the latest unmarked replay stay: the broker may still send their values.
    fn follow(&mut self, new: &mut FilterReplay) {
        let filter = new.subscription.filter.clone();
        let Some(previous) = self.of(&filter) else {
            return;
        };
        new.sent_to_all = previous.sent_to_all;
        let mut kept = Vec::new();
        self.latest.reverse();
        self.latest.retain_mut(|before| {
            if before.subscription.filter != filter {
                return true;
            }
            let is_same = new.receivers == before.receivers;
            if before.phase == ReplayPhase::MaybeCut && (is_same || new.receivers.is_none()) {
                new.completes = is_same && new.is_doubled;
                if new.completes {
                    new.forwarded = std::mem::take(&mut before.forwarded);
                }
                before.end();
            }
            kept.push(before.is_marked);
            kept.iter().filter(|it| **it == before.is_marked).count() == 1
        });
        self.latest.reverse();
    }

    /// Grows while the broker sends values that only their flag marks; 0 if none are due.
    pub(super) const fn undrained(&self) -> u64 {
        self.undrained
    }

    /// The broker has all acknowledgements and sends no further values.
    pub(super) const fn drained(&mut self) {
        (self.ends_with_replay, self.has_stray_flags, self.undrained) = (false, false, 0);
    }

    /// A PINGRESP has arrived. If it comes before the SUBACK, as with aedes, nothing marks the values.
    pub(super) fn ping_answered(&mut self) {
        for replay in self.latest.iter_mut().chain(&mut self.requested) {
            replay.end_qos0(ReplayPhase::Repeating, self.backlog);
        }
    }

    /// A connection begins. The broker may still have second copies, however long it was away.
    pub(super) fn connected(&mut self, now: Duration) {
        for replay in &mut self.latest {
            if replay.second_copies.resume() {
                replay.last_at = now;
            }
        }
    }

    /// The connection has ended. Values with QoS 0 are lost with it, so an unfinished request for
    /// dropped values has to be repeated.
    pub(super) fn disconnected(&mut self, now: Duration) {
        self.requested.clear();
        for replay in &mut self.latest {
            replay.expire(now);
            replay.owns_flag = false;
            let next = if replay.completes {
                ReplayPhase::MaybeCut
            } else {
                ReplayPhase::Repeating
            };
            replay.end_qos0(next, self.backlog);
        }
        (self.backlog, self.has_stray_flags) = (0, false);
    }

    /// Records a message that has arrived. Returns who gets it, if it is known to be a replay.
    pub(super) fn classify(
        &mut self,
        message: &Message,
        dup: bool,
        now: Duration,
    ) -> Option<RetainedReplay> {
        let replay = message.retain.then(|| self.retained(message, dup, now));
        let replay = replay.flatten();
        self.undrained += u64::from(self.flag_is_proof && message.retain);
        if message.qos != QoS::AtMostOnce {
            let is_needed =
                |it: &RetainedReplay| !it.bindings.as_deref().is_some_and(<[_]>::is_empty);
            self.ends_with_replay = replay.as_ref().is_some_and(is_needed);
            self.has_stray_flags |= self.flag_is_proof && message.retain && replay.is_none();
            if replay.is_none() {
                self.backlog += 1;
            } else if self.awaits_ping() {
                // The broker has sent a second copy at once, so no message waited before it.
                self.backlog = 0;
            }
        }
        replay
    }

    fn retained(&mut self, message: &Message, dup: bool, now: Duration) -> Option<RetainedReplay> {
        let topic = self.digests.hash_one(&message.topic);
        let value = RetainedDigest(topic, self.digests.hash_one(&message.payload));
        let to = |bindings, qos| Some(RetainedReplay { bindings, qos });
        let nobody = to(Some(Arc::default()), message.qos);
        let repeats = self.protocol == Protocol::V311;
        let places = self.places.get_or_insert_with(|| {
            let filters = self.latest.iter().map(|replay| &replay.subscription.filter);
            filters.zip(0..).collect()
        });
        let mut matching = at_indexes(&mut self.latest, &places.matching(&message.topic));
        for replay in &mut matching {
            replay.expire(now);
            replay.check_backlog(self.backlog);
        }
        let (latest, others) = matching.split_last_mut()?;
        let flag_is_proof = latest.owns_flag;
        let is_marked = latest.phase == ReplayPhase::AtQos0 && message.qos == QoS::AtMostOnce;
        if is_marked && !latest.once.contains(&topic) {
            let is_new = latest.arrived_at_qos0(value, repeats, now);
            // One request may fetch several filters that overlap.
            let has_got = |other: &&mut FilterReplay| {
                let both = other.receivers.as_ref().zip(latest.receivers.as_ref());
                both.is_some_and(|(a, b)| Arc::ptr_eq(a, b)) && other.has_forwarded(value)
            };
            if !is_new || others.iter().any(has_got) {
                return nobody;
            }
            latest.progress.new += 1;
            let qos = latest.subscription.qos.min(QoS::AtLeastOnce);
            return to(latest.receivers.clone(), qos);
        }
        if (flag_is_proof || message.qos == QoS::AtMostOnce) && latest.is_late_copy(value, now) {
            return nobody;
        }
        // A marked replay is complete at its PINGRESP, so later values belong to an unmarked replay.
        let unmarked = others.iter().rev().find(|other| !other.is_marked);
        let owner = unmarked.filter(|_| latest.is_marked).unwrap_or(latest);
        let receivers = owner.receivers.clone();
        let is_replay = is_marked || flag_is_proof;
        let mut all = matching.iter_mut();
        if repeats && all.any(|replay| replay.is_repetition(value, is_replay, dup, now)) {
            return nobody;
        }
        // A message without a payload clears a value, and is never part of a replay.
        for replay in matching.into_iter().filter(|_| !message.payload.is_empty()) {
            replay.arrived_unmarked(value, now);
        }
        to(receivers, message.qos).filter(|_| flag_is_proof)
    }

    fn of(&self, filter: &TopicFilter) -> Option<&FilterReplay> {
        let mut latest = self.latest.iter().rev();
        latest.find(|replay| replay.subscription.filter == *filter)
    }

    /// How many values have arrived for the latest replay of `filter`.
    pub(super) fn progress(&self, filter: &TopicFilter) -> ReplayProgress {
        self.of(filter).map(|it| it.progress).unwrap_or_default()
    }

    /// Whether the latest replay of `filter` lacks topics that the previous replay had.
    pub(super) fn has_gaps(&self, filter: &TopicFilter) -> bool {
        self.of(filter)
            .is_some_and(|it| it.is_marked && it.forwarded.len() > it.once.len())
    }

    /// Whether the latest replay of `filter` knows any value.
    pub(super) fn knows_values(&self, filter: &TopicFilter) -> bool {
        self.of(filter).is_some_and(|it| !it.forwarded.is_empty())
    }

    /// Whether values of the latest replay of `filter` have arrived with QoS 0, before the PINGRESP.
    pub(super) fn was_marked(&self, filter: &TopicFilter) -> bool {
        self.of(filter).is_some_and(|it| it.is_marked)
    }

    /// Whether values are arriving with QoS 0, and the PINGRESP behind them is missing.
    pub(super) fn awaits_ping(&self) -> bool {
        let mut latest = self.latest.iter();
        latest.any(|replay| replay.phase == ReplayPhase::AtQos0)
    }

    /// Whether all bindings have got the values of `filter` after `since`.
    pub(super) fn is_sent_since(&self, filter: &TopicFilter, since: Duration) -> bool {
        let sent = self.of(filter).and_then(|replay| replay.sent_to_all);
        sent.is_some_and(|at| at >= since)
    }

    /// A filter of which the broker may have dropped values, who gets them, and when its latest value
    /// arrived.
    pub(super) fn maybe_cut(&self) -> Option<(&TopicFilter, &Receivers, Duration)> {
        let mut latest = self.latest.iter();
        let cut = latest.find(|replay| replay.phase == ReplayPhase::MaybeCut)?;
        Some((&cut.subscription.filter, &cut.receivers, cut.last_at))
    }

    /// Expects no more values for `filter`, and does not ask for further ones.
    pub(super) fn give_up(&mut self, filter: &TopicFilter) {
        for replay in &mut self.latest {
            if replay.subscription.filter == *filter {
                replay.end();
            }
        }
    }
}

impl FilterReplay {
    fn is_unneeded(&self) -> bool {
        self.receivers.as_deref().is_some_and(<[_]>::is_empty)
    }

    /// No more values arrive with QoS 0.
    fn end_qos0(&mut self, next: ReplayPhase, backlog: u64) {
        if self.phase == ReplayPhase::AtQos0 {
            (self.phase, self.is_behind_backlog) = (next, backlog > 0 && self.is_unneeded());
            self.second_copies.first_copies_ended();
        }
    }

    /// Stops expecting second copies behind a backlog. Live messages may look like them, and the real
    /// copies cannot take their place if the full queue of the broker has dropped them.
    ///
    /// On a two-way route a repeated value can replace a newer one. There the copies are expected as
    /// long as the queue has room for the `backlog`, a live message for each value, and the copies.
    fn check_backlog(&mut self, backlog: u64) {
        let fits = backlog + 2 * self.once.len() as u64 <= USUAL_QUEUE_LIMIT;
        if self.is_behind_backlog && !(self.subscription.no_local && fits) {
            self.second_copies.give_up();
        }
    }

    fn expire(&mut self, now: Duration) {
        let can_end = matches!(self.phase, ReplayPhase::Unmarked | ReplayPhase::Repeating);
        if can_end && now.saturating_sub(self.last_at) > END_AFTER {
            self.end();
        }
    }

    fn end(&mut self) {
        self.phase = ReplayPhase::Over;
        (self.forwarded, self.once, self.second_copies) = Default::default();
    }

    fn has_forwarded(&self, RetainedDigest(topic, payload): RetainedDigest) -> bool {
        self.forwarded.get(&topic) == Some(&payload)
    }

    /// Returns whether the receivers have not got this value yet.
    fn arrived_at_qos0(&mut self, value: RetainedDigest, repeats: bool, now: Duration) -> bool {
        let is_new = !self.has_forwarded(value);
        self.is_marked = true;
        (self.progress.arrived, self.last_at) = (self.progress.arrived + 1, now);
        if self.once.len() < MAX_TOPICS {
            let RetainedDigest(topic, payload) = value;
            self.once.insert(topic);
            self.forwarded.insert(topic, payload);
            if repeats && self.subscription.qos != QoS::AtMostOnce {
                self.second_copies.expect(value);
            }
        }
        is_new
    }

    /// Whether a request for dropped values brings an already forwarded value after the PINGRESP. Some
    /// brokers send the values in the background.
    fn is_late_copy(&mut self, value: RetainedDigest, now: Duration) -> bool {
        let is_first = self.completes
            && self.phase == ReplayPhase::Repeating
            && self.once.len() < MAX_TOPICS
            && self.once.insert(value.0);
        if is_first {
            self.last_at = now;
        }
        is_first && self.has_forwarded(value)
    }

    /// Whether this is the second copy of a value that has arrived with QoS 0.
    fn is_repetition(
        &mut self,
        value: RetainedDigest,
        is_replay: bool,
        dup: bool,
        now: Duration,
    ) -> bool {
        let copies = &mut self.second_copies;
        let is_copy = (dup && copies.was_taken(value)) || copies.take(value, is_replay);
        if is_copy {
            self.last_at = now;
        }
        is_copy
    }

    /// Records a retained message that is forwarded and is not part of a replay with QoS 0.
    fn arrived_unmarked(&mut self, RetainedDigest(topic, payload): RetainedDigest, now: Duration) {
        if self.phase == ReplayPhase::Over {
            return;
        }
        if self.forwarded.len() >= MAX_TOPICS {
            // A broker that has sent so many values has no limit that matters.
            if self.phase != ReplayPhase::AtQos0 {
                self.end();
            }
        } else if self.forwarded.insert(topic, payload).is_none() {
            (self.progress.new, self.last_at) = (self.progress.new + 1, now);
            self.progress.arrived += 1;
        }
        if self.phase == ReplayPhase::Unmarked
            && !self.is_unneeded()
            && self.progress.arrived >= USUAL_QUEUE_LIMIT
        {
            self.phase = ReplayPhase::MaybeCut;
        }
    }
}

/// The elements at these indexes, which ascend.
fn at_indexes<'a, T>(all: &'a mut [T], indexes: &[usize]) -> Vec<&'a mut T> {
    let (mut rest, mut next) = (all.iter_mut(), 0);
    let skip_to = |index: &usize| rest.nth(index - std::mem::replace(&mut next, index + 1));
    indexes.iter().filter_map(skip_to).collect()
}

#[cfg(test)]
mod tests;
