//! Decides which message is offered next.
//!
//! Deferred messages that are due go first, then the queue, then messages that have just arrived. A
//! message that may end the connection is sent alone. Before its next attempt, messages of other
//! topics go first until one of them is accepted: that shows that the connection works (I06).

use std::time::Duration;

use bridge_core::{
    Link, Message, Outgoing, QoS, Reason, Seq, StoredMessage, Timestamp, Topic, Usage,
};

use super::doubt::Doubt;
use super::entry::{Entry, Offer, State};
use super::lines::{Deferred, Due};
use super::{ALONE, Effect, Lane, Place};
use crate::DeliveryMode;
use crate::mapping::{self, Unfit};

/// If more stored messages than this are being moved or should be moved, the lane offers no more
/// from the store.
const MOST_MOVING: usize = 1_024;
/// If the connection ends on this many different messages in a row, the lane assumes an outage.
const OUTAGE: usize = 3;

/// Room for the annotations, and for the parts of a packet that [`Message::size`] leaves out. A
/// message with less room below the largest packet that the broker accepts is sent without
/// annotations.
const FOR_ANNOTATIONS: u64 = 1_024;

/// Whether a message can be sent to the destination now.
enum Fit {
    Goes(Outgoing),
    /// The message was dropped or moved instead.
    Done,
    /// The message has to wait for the answer to another one.
    Waits,
}

impl Lane {
    pub(super) fn next_offer(&mut self, usage: &dyn Fn() -> Usage) -> Option<Effect> {
        self.let_others_go();
        if self.turn.is_some() && self.index.offered > 0 {
            // A message is being sent alone, or waits until the others are answered.
            return None;
        }
        loop {
            let candidate = if self.may_offer() {
                self.candidate(usage)
            } else {
                None
            };
            match candidate {
                Some((_, true)) if self.turn.is_none() => self.turn = Some(self.share.turn()),
                Some((_, true)) => {}
                _ => self.turn = None,
            }
            let (place, _) = candidate?;
            match self.fit(place) {
                Fit::Goes(outgoing) => {
                    let alone = self.share.begin()?;
                    return Some(self.offered(place, outgoing, alone));
                }
                Fit::Done => {}
                Fit::Waits => return None,
            }
        }
    }

    /// Ends the wait for the answer to a message that is sent alone, so that others may be sent.
    fn let_others_go(&mut self) {
        let over = |(_, until): &(Place, Duration)| *until <= self.now.monotonic;
        let Some((place, _)) = self.alone.take_if(|alone| over(alone)) else {
            return;
        };
        self.turn = None;
        self.share.let_others_go();
        if let Some(State::Offered(offer)) = self.entries.get_mut(&place).map(|e| &mut e.state) {
            offer.alone = false;
        }
    }

    /// Whether any message may be offered now.
    fn may_offer(&self) -> bool {
        let Link::Up { epoch, .. } = self.link else {
            return false;
        };
        self.paused.is_none()
            && (self.owns || !self.has_a_queue() && self.lines.are_empty())
            && !self.changing
            && !self.is_blocked()
            && self.reading.knows_the_lines()
            && self.index.offered < usize::from(self.terms.spec.max_in_flight.get())
            // Messages from an earlier connection are offered first, as soon as their answers are
            // known.
            && (self.index.offered == 0 || self.epoch == epoch)
    }

    /// Whether the first message was refused for now, and its retry is not due yet.
    pub(super) fn is_blocked(&self) -> bool {
        let blocked = self.blocked.as_ref();
        blocked.is_some_and(|blocked| self.now.monotonic < blocked.until)
    }

    /// The next message to offer, and whether it has to be sent alone.
    fn candidate(&mut self, usage: &dyn Fn() -> Usage) -> Option<(Place, bool)> {
        if !self.stopping && self.index.moving < MOST_MOVING {
            let now = self.now.monotonic;
            if self.index.ready_deferred.is_empty()
                && let Some(due) = self.lines.next(now)
            {
                self.take_deferred(due);
            }
            if let Some(first) = self.index.ready_deferred.first() {
                let doubt = self.entries.get(first).and_then(Entry::doubt);
                return Some((*first, doubt.is_some()));
            }
            if self.index.offered_deferred > 0 || self.lines.are_due(now) {
                return None;
            }
        }
        self.next_ready(usage)
    }

    /// The next message in order that may be offered, and whether it has to be sent alone.
    fn next_ready(&mut self, usage: &dyn Fn() -> Usage) -> Option<(Place, bool)> {
        if let Some(place) = self.before_the_queue(usage) {
            return Some((place, false));
        }
        if self.waits_for_its_turn() {
            return None;
        }
        // Topics with an older message that waits. None of their messages may overtake it.
        let mut passed: Vec<Topic> = Vec::new();
        let mut doubted = None;
        let mut live = None;
        for place in &self.index.ready {
            let reachable = match place {
                Place::Stored(seq) => {
                    let moving = self.index.moving;
                    !self.stopping && moving < MOST_MOVING && self.reading.reaches(*seq)
                }
                Place::Aside(_) => false,
                // The store may not have answered yet for an older message of the same topic.
                Place::Arrived(_) if !passed.is_empty() => {
                    self.index.queueing_in_line == 0 && self.reading.has_looked_everywhere()
                }
                Place::Arrived(_) => *live.get_or_insert_with(|| self.offers_arrivals(usage)),
            };
            let entry = self.entries.get(place).filter(|_| reachable);
            let Some(entry) = entry else { continue };
            let waits = |doubt: &Doubt| doubt.lacks_others(self.share.accepted());
            let alone = entry.doubt().is_some();
            if passed.is_empty() && !entry.doubt().is_some_and(waits) {
                return Some((*place, alone));
            }
            let topic = self.topic_of(&entry.message);
            if passed.contains(&topic) {
                continue;
            }
            match entry.doubt().filter(|doubt| waits(doubt)) {
                Some(doubt) => {
                    passed.push(topic);
                    doubted.get_or_insert((*place, doubt.due(self.connected)));
                }
                None => return Some((*place, alone)),
            }
        }
        let (place, not_before) = doubted?;
        // Look for messages of other topics further back in the queue, unless the connection itself
        // seems to fail.
        if passed.len() < OUTAGE && self.reading.search(passed) {
            return None;
        }
        (self.now.monotonic >= not_before).then_some((place, true))
    }

    /// Whether messages that have just arrived are offered. All older messages have to be offered
    /// first, and new messages must not go through the queue.
    fn offers_arrivals(&self, usage: &dyn Fn() -> Usage) -> bool {
        !self.reading.is_behind() && self.index.queueing_in_line == 0 && !self.is_storing(usage)
    }

    /// Loads a deferred message that is due, if its payload has been read.
    fn take_deferred(&mut self, due: Due) {
        let place = Place::Stored(due.seq);
        // If it is still being sent, wait for the answer. An attempt that would prove nothing would
        // only cost a connection.
        if self.entries.contains_key(&place) || (due.costly && !self.says_something()) {
            return;
        }
        let Some(message) = self.reading.fetched.remove(&due.seq) else {
            return;
        };
        let known = self.lines.get(&due.topic, due.seq);
        let info = known.map(|known| &known.info);
        let over = info.is_some_and(|info| self.is_over(info.first_refusal));
        let mut entry = Entry::new(message, None, self.now.monotonic);
        entry.overtaken = info.is_some_and(|info| info.overtaken);
        entry.deferred = true;
        entry.past = self.lines.offered(&due, over, self.now.monotonic);
        if due.costly && entry.doubt().is_none() {
            let doubt = Doubt::of_a_known_topic(self.last_strike.0);
            entry.past().doubt = Some(doubt);
        }
        entry.topic = Some(due.topic);
        self.insert(place, entry);
    }

    /// Whether an attempt with a costly line would prove anything: other messages were accepted
    /// since the last one, or there have been none for a whole interval.
    fn says_something(&self) -> bool {
        let (accepted, at) = self.last_strike;
        self.share.accepted() != accepted || self.now.monotonic >= self.next_quiet_trial(at)
    }

    fn next_quiet_trial(&self, last: Duration) -> Duration {
        last.saturating_add(self.terms.spec.deferral.retry_interval)
    }

    /// Whether the window of a message that was first refused at `then` is over.
    pub(super) fn is_over(&self, then: bridge_core::Timestamp) -> bool {
        self.ages.age_of_refusal(then) >= self.terms.spec.deferral.window
    }

    /// Prepares a message for the destination.
    fn fit(&mut self, place: Place) -> Fit {
        let (Some(entry), Link::Up { limits, .. }) = (self.entries.get(&place), self.link) else {
            return Fit::Done;
        };
        let stored = &entry.message;
        let max_age = self.terms.spec.queue.max_age;
        // A redriven message has a new id, so its age counts from the redrive. For a deferred
        // message, its window decides how long it may wait.
        let max_age = max_age.filter(|_| !entry.deferred);
        if max_age.is_some_and(|most| self.ages.age(stored.id.given_at()) > most) {
            self.expired(place);
            return Fit::Done;
        }
        let now = stored.received.after(self.ages.age(stored.received));
        let (key, spec) = (&self.terms.key, &self.terms.spec);
        let outgoing = match mapping::outgoing(stored, &key.route, spec, &limits, now) {
            Ok(outgoing) => outgoing,
            Err(Unfit::Expired) => {
                self.expired(place);
                return Fit::Done;
            }
            Err(Unfit::Refused(reason)) => {
                self.give_up(place, reason, None);
                return Fit::Done;
            }
        };
        let (message, monotonic) = (&outgoing.message, self.now.monotonic);
        match place {
            Place::Stored(seq)
                if !entry.deferred && self.lines.must_line_up(&message.topic, monotonic) =>
            {
                self.line_up(place, seq, &message.topic);
                Fit::Done
            }
            Place::Arrived(_) if self.lines.ends_connection(&message.topic, monotonic) => {
                self.spare_the_connection(place, &message.topic);
                Fit::Done
            }
            // A new retained message waits behind the queue, because the newest value of a topic
            // has to arrive last.
            Place::Arrived(_)
                if message.retain && self.sends_live_first() && self.has_a_queue() =>
            {
                self.set_aside(place);
                Fit::Done
            }
            _ if self.waits_for_an_exact_one(message) => Fit::Waits,
            _ => Fit::Goes(outgoing),
        }
    }

    /// Whether an older retained message of the same topic is being sent with QoS 2. The broker
    /// retains that one only when the exchange has finished, so it could replace this newer one.
    fn waits_for_an_exact_one(&self, message: &Message) -> bool {
        let same = |entry: &Entry| {
            let exact = matches!(entry.state, State::Offered(Offer { exact: true, .. }));
            exact && entry.topic.as_ref() == Some(&message.topic)
        };
        self.index.offered_exact > 0
            && message.retain
            && message.qos != QoS::ExactlyOnce
            && self.entries.values().any(same)
    }

    /// Moves a queued message behind the deferred messages of its topic.
    fn line_up(&mut self, place: Place, seq: Seq, topic: &Topic) {
        let now = self.now;
        let Some(mut info) = self.lines.lining_up(topic, now.wall) else {
            return;
        };
        self.head_is_done(place);
        let Some(entry) = self.entries.get_mut(&place) else {
            return;
        };
        let size = entry.message.message.size();
        if !self.lines.have_room(size) {
            self.terms.metrics.deferred_overflow.inc();
            let why = "older messages of its topic are deferred, and there is no room for more";
            self.give_up(place, info.reason, Some(why.to_owned()));
            return;
        }
        info.overtaken = entry.overtaken;
        entry.topic = Some(topic.clone());
        let (redriven, past) = (entry.message.cause.is_some(), entry.past.take());
        self.watchers.line_up(entry.message.id, topic);
        let message = Deferred {
            size,
            info: info.clone(),
            at_rest: false,
            past,
        };
        self.lines.add(topic, seq, message, now.monotonic);
        if redriven {
            self.lines.retry_now(topic);
        }
        self.turn_to(place, State::to_deferred(info));
    }

    /// Does not offer a new message whose topic ends connections. The message goes through the
    /// queue and joins the line of its topic. A binding that never queues gives it up.
    fn spare_the_connection(&mut self, place: Place, topic: &Topic) {
        if let DeliveryMode::DirectHold { .. } = self.terms.mode {
            let known = self.lines.lining_up(topic, self.now.wall);
            let reason = known.map_or(Reason::SuspectedRefusal, |info| info.reason);
            let why = "not sent: the broker closes the connection on messages of this topic";
            self.give_up(place, reason, Some(why.to_owned()));
        } else {
            self.set_aside(place);
        }
    }

    /// Puts a new message into the queue, independently of the order of other new messages.
    fn set_aside(&mut self, place: Place) {
        if let Some(mut entry) = self.remove(place) {
            entry.state = State::leaving(bridge_core::Placement::Queue);
            let aside = Place::Aside(self.number());
            self.insert(aside, entry);
        }
    }

    fn offered(&mut self, place: Place, mut outgoing: Outgoing, alone: bool) -> Effect {
        let message = &mut outgoing.message;
        let mut largest = None;
        if let Link::Up { epoch, limits, .. } = self.link {
            self.epoch = epoch;
            largest = limits.maximum_packet_size;
        }
        if let Some(entry) = self.entries.get_mut(&place) {
            let has_room = |most| message.size() + FOR_ANNOTATIONS <= u64::from(most);
            if let Some(annotate) = self.terms.annotate
                && largest.is_none_or(has_room)
            {
                let pairs = &mut message.properties.user_properties;
                annotate(&entry.message, &self.terms.key, pairs);
            }
            entry.sent_to = Some(message.topic.clone());
            if message.retain {
                entry.retained = true;
                entry.topic.clone_from(&entry.sent_to);
                message.retain = !entry.overtaken;
            }
        }
        self.reading.stop_search();
        self.count_late(place);
        self.alone = alone.then(|| (place, self.now.monotonic + ALONE));
        self.turn_to(
            place,
            State::Offered(Offer {
                at: self.now.monotonic,
                round: self.round,
                alone,
                exact: message.retain && message.qos == QoS::ExactlyOnce,
            }),
        );
        Effect::Offer(place, outgoing)
    }

    /// Whether another replica has sent a newer retained message than this one, which is about to be
    /// offered. Then it has to be sent without its retain flag.
    pub(crate) fn is_overtaken(
        &mut self,
        place: Place,
        newer: impl Fn(&Topic, Timestamp) -> bool,
    ) -> bool {
        let entry = self.entries.get_mut(&place);
        // A message that has just come is the newest, whatever the clocks of the replicas say.
        let Some(entry) = entry.filter(|_| matches!(place, Place::Stored(_))) else {
            return false;
        };
        let StoredMessage {
            message, received, ..
        } = &*entry.message;
        entry.overtaken |= newer(&message.topic, *received);
        entry.overtaken
    }

    /// When offers that wait for a time are due.
    pub(super) fn next_offer_at(&self) -> impl Iterator<Item = Duration> {
        let sends = self.link.is_up() && self.paused.is_none();
        let doubts = self.index.ready.iter().take(OUTAGE + 1);
        let doubts = doubts.filter_map(|place| self.entries.get(place)?.doubt());
        let lines = self.lines.next_at();
        let quiet = lines.map(|_| self.next_quiet_trial(self.last_strike.1));
        let times = doubts
            .map(|doubt| doubt.due(self.connected))
            .chain(lines)
            .chain(quiet);
        let blocked = self.blocked.as_ref().map(|blocked| blocked.until);
        let alone = self.alone.map(|(_, until)| until);
        let late = self.terms.spec.catch_up.rate.map(|_| self.next_late);
        let times = times.chain(blocked).chain(alone).chain(late);
        times.filter(move |_| sends)
    }
}
