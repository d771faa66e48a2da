//! Processes the answers of the destination. Only this file counts attempts and gives messages up
//! (I19).

use std::sync::Arc;

use bridge_core::{
    Acknowledgement, Answer, DeadLetterInfo, Disposition, NotAdmitted, Path, Placement, Reason,
    Topic, Unanswered, Usage, Verdict,
};
use bridge_trail::{DropPolicy, Outcome};
use tracing::{info, warn};

use super::doubt::{Doubt, Finding, Stood};
use super::entry::{Entry, Offer, State};
use super::lines::Deferred;
use super::{Blocked, Effect, Fate, Lane, Place, Terms};
use crate::held::HeadHeld;
use crate::settlement::Token;
use crate::{DeliveryMode, OnExpired};

impl Lane {
    /// Processes the answer of the destination to an offer.
    pub(crate) fn answered(&mut self, place: Place, answer: Answer) {
        let Some(entry) = self.entries.get(&place) else {
            return;
        };
        let State::Offered(offer) = entry.state else {
            return;
        };
        self.alone.take_if(|(alone, _)| *alone == place);
        let size = entry.message.message.size();
        let (verdict, reason, words) = match answer {
            Answer::Accepted => return self.accepted(place, size, Outcome::Delivered),
            Answer::Answered {
                by: Acknowledgement::Written,
                ..
            } => return self.accepted(place, size, Outcome::Sent),
            Answer::Answered {
                by,
                code,
                reason_string,
            } => (Verdict::of(by, code), Reason::Broker(code), reason_string),
            Answer::Refused(refusal, words) => {
                (refusal.into(), Reason::Refused(refusal), Some(words))
            }
            Answer::Unanswered(how) => return self.unanswered(place, offer, how),
            Answer::Failed { reason, detail } => {
                self.share.end(None);
                return self.failed(place, offer, reason, detail);
            }
        };
        if verdict == Verdict::Accepted {
            return self.accepted(place, size, Outcome::Delivered);
        }
        self.share.end(None);
        let path = match place {
            Place::Stored(_) => Path::Replay,
            Place::Aside(_) | Place::Arrived(_) => Path::Live,
        };
        if let Some(past) = self.entries.get_mut(&place).and_then(|e| e.past.as_mut()) {
            past.doubt = None;
        }
        if verdict != Verdict::RefusedForNow {
            self.refused = self
                .topic_at(place)
                .map(|topic| (topic, reason, self.now.monotonic));
        }
        match verdict.disposition(path) {
            // Accepted messages are handled above.
            Disposition::Delivered => {}
            Disposition::DeadLetter => self.give_up(place, reason, words),
            Disposition::Defer => self.refused_by_policy(place, reason, words),
            Disposition::Keep => self.refused_for_now(place, offer, reason, words),
        }
    }

    /// An offer did not reach the destination.
    pub(crate) fn not_admitted(&mut self, place: Place, why: &NotAdmitted) {
        self.share.end(None);
        self.alone.take_if(|(alone, _)| *alone == place);
        match why {
            NotAdmitted::LinkDown => {
                self.head_failed = true;
                self.put_back(place);
            }
            NotAdmitted::Refused(refusal) => {
                self.give_up(place, refusal.reason(), Some(refusal.to_string()));
            }
        }
    }

    // === accepted ===

    fn accepted(&mut self, place: Place, size: u64, outcome: Outcome) {
        self.share.end(Some(size));
        self.refused = None;
        self.head_is_done(place);
        let Some(entry) = self.entries.get(&place) else {
            return;
        };
        let metrics = &self.terms.metrics;
        let age = self.ages.age(entry.message.id.given_at());
        metrics.delivered(age, self.queued(place, entry));
        match place {
            Place::Stored(_) if entry.deferred => metrics.deferred_recovered.inc(),
            Place::Stored(_) => metrics.replayed.inc(),
            Place::Aside(_) | Place::Arrived(_) => metrics.published.inc(),
        }
        self.record(place, entry, outcome, None);
        self.watchers.tell(entry.message.id, Fate::Delivered);
        let now = self.now.monotonic;
        self.announced.accepted(&entry.message.message.topic, now);
        let topic = entry.topic.clone();
        if let (true, Some(topic), Place::Stored(seq)) = (entry.deferred, &topic, place) {
            self.lines.accepted(topic, seq);
        }
        match topic {
            Some(topic) if entry.retained && !entry.overtaken => self.is_retained(place, &topic),
            _ => self.end(place),
        }
    }

    /// The destination has a new retained message of `topic`. Older ones that have not settled are
    /// sent later without their retain flag. The new message settles after them, so that after a
    /// crash all are sent again in their order (I08).
    fn is_retained(&mut self, place: Place, topic: &Topic) {
        let by = match place {
            Place::Stored(seq) => Some(seq),
            Place::Aside(_) | Place::Arrived(_) => None,
        };
        for (seq, info) in self.lines.overtake(topic, by) {
            self.notes.add(seq, topic, info);
        }
        for (_, older) in self.entries.range_mut(..place) {
            older.overtaken |= older.retained && older.topic.as_ref() == Some(topic);
        }
        self.turn_to(place, State::Accepted);
        if !self.has_an_older_value(place, topic) {
            self.end(place);
        }
    }

    fn has_an_older_value(&self, place: Place, topic: &Topic) -> bool {
        let same = |entry: &Entry| {
            let open = !matches!(entry.state, State::Accepted);
            open && entry.retained && entry.topic.as_ref() == Some(topic)
        };
        self.notes.has(topic) || self.entries.range(..place).any(|(_, entry)| same(entry))
    }

    /// Settles accepted messages that do not have to wait for an older retained message any more.
    pub(super) fn settle_accepted(&mut self) {
        if self.index.accepted == 0 {
            return;
        }
        let accepted = |(place, entry): (&Place, &Entry)| {
            let is = matches!(entry.state, State::Accepted);
            is.then(|| Some((*place, entry.topic.clone()?)))?
        };
        for (place, topic) in self.entries.iter().filter_map(accepted).collect::<Vec<_>>() {
            if !self.has_an_older_value(place, &topic) {
                self.end(place);
            } else if self.stopping && self.index.offered == 0 {
                // The message stays with its source or in the queue, and is sent again after the
                // older one.
                if self.is_left_behind() && !matches!(place, Place::Stored(_)) {
                    self.turn_to(place, State::leaving(Placement::Queue));
                } else {
                    drop(self.remove(place));
                }
            }
        }
    }

    // === no verdict ===

    fn unanswered(&mut self, place: Place, offer: Offer, how: Unanswered) {
        if how != Unanswered::NeverSent {
            self.terms.metrics.unanswered.inc();
        }
        self.head_failed = true;
        let unexplained = how == Unanswered::MayHaveBeenSent;
        if unexplained {
            self.share.be_careful();
        }
        self.share.end(None);
        let entry = self.entries.get(&place);
        let doubted = entry.and_then(Entry::doubt).is_some();
        let is_old_value = entry.is_some_and(|entry| entry.overtaken && !entry.deferred);
        let holds_up_the_newer = matches!(place, Place::Stored(_)) && is_old_value;
        if how == Unanswered::TimedOut && doubted && holds_up_the_newer {
            // The destination has accepted a newer message, but its source is not acknowledged
            // until this message has settled. If the source waits for that, it sends nothing else.
            // So no other message can show that this one is at fault.
            let why =
                "the broker accepts a newer message of this topic, but does not answer this one";
            return self.refused_by_policy(place, Reason::SuspectedRefusal, Some(why.to_owned()));
        }
        if (unexplained && offer.alone) || (how == Unanswered::TimedOut && doubted) {
            return self.ended_the_connection(place, offer);
        }
        if how == Unanswered::TimedOut
            && let Some(entry) = self.entries.get_mut(&place)
        {
            // The message keeps its place, and is sent alone next time.
            entry.past().doubt = Some(Doubt::default());
        }
        self.put_back(place);
    }

    /// The connection ended while this message was sent alone, or because it was never answered.
    fn ended_the_connection(&mut self, place: Place, offer: Offer) {
        let now = self.now.monotonic;
        let accepted = self.share.accepted();
        self.last_strike = (accepted, now);
        let Some(entry) = self.entries.get_mut(&place) else {
            return;
        };
        let oversized = self.share.is_oversized(entry.message.message.size());
        let (deferred, topic) = (entry.deferred, entry.topic.clone());
        let costly = deferred && topic.is_some_and(|topic| self.lines.ends_connection(&topic, now));
        let stood = Stood {
            before: offer.at.saturating_sub(self.connected),
            after: now.saturating_sub(offer.at),
        };
        let interval = self.terms.spec.deferral.retry_interval;
        let stood = oversized || stood.until_offered(interval);
        let doubt: &mut Doubt = entry.past().doubt.get_or_insert_default();
        let finding = doubt.ended(accepted, stood);
        let Terms {
            backoff, random, ..
        } = &*self.terms;
        doubt.rest(now, interval, |tries| backoff.delay(tries, random()));
        match finding {
            Finding::Guilty if oversized => {
                // The message is at fault, not its topic. So later messages of the topic do not
                // have to wait behind it.
                let why = "the connection ends whenever this message is sent; it is far larger \
                           than any message that the broker has accepted";
                self.give_up(place, Reason::SuspectedRefusal, Some(why.to_owned()));
            }
            Finding::Strike if !costly => self.put_back(place),
            Finding::Nothing => self.put_back(place),
            Finding::Guilty | Finding::Strike => {
                let why = "the connection ends whenever this message is sent";
                self.refused_by_policy(place, Reason::SuspectedRefusal, Some(why.to_owned()));
            }
        }
    }

    /// Puts a message back into its place, so that it is offered again, unless something else has
    /// become of it.
    pub(super) fn put_back(&mut self, place: Place) {
        // Messages that the search has found behind this one may have to wait for it now.
        self.reading.stop_search();
        let Some(entry) = self.entries.get(&place) else {
            return;
        };
        if !matches!(entry.state, State::Ready | State::Offered(_)) {
            return;
        }
        if !entry.deferred {
            return self.turn_to(place, State::Ready);
        }
        if let (Some(entry), Place::Stored(seq)) = (self.remove(place), place)
            && let Some(topic) = &entry.topic
        {
            self.lines
                .unanswered(topic, seq, entry.past, self.now.monotonic);
        }
    }

    /// The destination failed on a message without a verdict. The message is offered again, in its
    /// place, as often as `max_attempts` allows.
    fn failed(&mut self, place: Place, offer: Offer, reason: Reason, detail: Option<String>) {
        let wall = self.now.wall;
        let Some(entry) = self.entries.get_mut(&place) else {
            return;
        };
        let deferred = entry.deferred;
        let past = entry.past();
        if past.failures == 0 {
            past.first_failure = wall;
        }
        past.failures = past.failures.saturating_add(1);
        let failures = past.failures;
        if failures >= self.terms.spec.max_attempts.get() {
            let last = detail.map_or_else(|| reason.to_string(), |d| format!("{reason}: {d}"));
            return self.give_up(place, Reason::RetriesExhausted, Some(last));
        }
        let topic = &entry.message.message.topic;
        if let Some(unnamed) = self.announced.refused(topic, reason, self.now.monotonic) {
            warn!(
                event = "attempt_failed",
                binding = %self.terms.key,
                %topic,
                unnamed = (unnamed > 0).then_some(unnamed),
                reason_string = detail,
                max_attempts = self.terms.spec.max_attempts,
                "the destination has failed on a message; retrying, and later messages wait"
            );
        }
        if !deferred {
            self.block(place, offer, failures, reason, detail);
        }
        self.put_back(place);
    }

    fn refused_for_now(
        &mut self,
        place: Place,
        offer: Offer,
        reason: Reason,
        words: Option<String>,
    ) {
        let Some(entry) = self.entries.get(&place) else {
            return;
        };
        let topic = &entry.message.message.topic;
        if let Some(unnamed) = self.announced.refused(topic, reason, self.now.monotonic) {
            warn!(
                event = "refused_for_now",
                binding = %self.terms.key,
                %topic,
                reason = %reason,
                unnamed = (unnamed > 0).then_some(unnamed),
                "the broker refuses a message for now; retrying"
            );
        }
        // If a deferred message exceeds a quota, the first message of the queue does not have to
        // wait for that.
        if !entry.deferred {
            let held = self.blocked.as_ref();
            let times = held.map_or(0, |blocked| blocked.held.times);
            self.block(place, offer, times.saturating_add(1), reason, words);
        }
        self.put_back(place);
    }

    /// Keeps the message, and offers nothing before the back-off for this number of failures is
    /// over. Refusals of other messages that were sent at the same time do not count, because those
    /// messages were not sent again.
    fn block(
        &mut self,
        place: Place,
        offer: Offer,
        failures: u32,
        reason: Reason,
        words: Option<String>,
    ) {
        self.head_failed = true;
        let Some(entry) = self.entries.get(&place) else {
            return;
        };
        if offer.round != self.round && self.blocked.is_some() {
            return;
        }
        self.round = self.round.wrapping_add(1);
        let id = entry.message.id;
        let delay = self.back_off(failures);
        let now = self.now;
        let before = self.blocked.take();
        let before = before.as_ref().map(|blocked| &*blocked.held);
        let next = now.wall.after(delay);
        let held = HeadHeld::with_refusal(before, reason, words, now.wall, next);
        self.blocked = Some(Blocked {
            id,
            held: Arc::new(held),
            until: now.monotonic + delay,
        });
    }

    /// A message that is not deferred has left its place. If it was the first message, nothing is
    /// blocked any more.
    pub(super) fn head_is_done(&mut self, place: Place) {
        if !self.head_failed && self.blocked.is_none() {
            return;
        }
        let Some(entry) = self.entries.get(&place).filter(|entry| !entry.deferred) else {
            return;
        };
        let id = entry.message.id;
        if self
            .blocked
            .as_ref()
            .is_some_and(|blocked| blocked.id == id)
        {
            self.blocked = None;
        }
        let open = |entry: &Entry| {
            let waits = matches!(entry.state, State::Ready | State::Offered(_));
            waits && !entry.deferred
        };
        if !self.entries.range(..place).any(|(_, older)| open(older)) {
            self.head_failed = self.blocked.is_some();
        }
    }

    // === refused ===

    pub(super) fn expired(&mut self, place: Place) {
        if self.terms.spec.on_expired == OnExpired::DeadLetter {
            return self.give_up(place, Reason::Expired, None);
        }
        self.leaves_its_line(place);
        self.drop_message(place, DropPolicy::Expired);
    }

    fn leaves_its_line(&mut self, place: Place) -> Option<Deferred> {
        let entry = self.entries.get(&place).filter(|entry| entry.deferred)?;
        match (&entry.topic, place) {
            (Some(topic), Place::Stored(seq)) => self.lines.remove(topic, seq),
            _ => None,
        }
    }

    /// The broker refused the message because of its access rules, or closed the connection on it.
    /// A queued message is deferred, or given up if its window is over. A message on the live path
    /// is given up.
    fn refused_by_policy(&mut self, place: Place, reason: Reason, words: Option<String>) {
        let now = self.now;
        let Some(entry) = self.entries.get_mut(&place) else {
            return;
        };
        let Place::Stored(seq) = place else {
            if reason == Reason::SuspectedRefusal {
                // Each further message of the topic would end as many connections.
                if let Some(topic) = self.topic_at(place) {
                    self.lines.close_on(&topic, reason, now.monotonic);
                }
            }
            return self.give_up(place, reason, words);
        };
        if entry.deferred {
            let Some(topic) = entry.topic.clone() else {
                return;
            };
            let first = self
                .lines
                .get(&topic, seq)
                .map(|known| known.info.first_refusal);
            if first.is_none_or(|first| self.is_over(first)) {
                return self.give_up(place, reason, words);
            }
            let past = self
                .entries
                .get_mut(&place)
                .and_then(|entry| entry.past.take());
            let said = (reason, now.wall);
            self.watchers.refused(&topic);
            if let Some(info) = self.lines.refused(&topic, seq, said, past, now.monotonic) {
                self.turn_to(place, State::to_deferred(info));
            }
            return;
        }
        let size = entry.message.message.size();
        if !self.lines.have_room(size) {
            self.terms.metrics.deferred_overflow.inc();
            return self.give_up(place, reason, words);
        }
        let past = entry.past.take();
        let info = bridge_core::DeferInfo {
            reason,
            first_refusal: now.wall,
            last_refusal: now.wall,
            attempts: past.map_or(0, |past| past.failures).saturating_add(1),
            overtaken: entry.overtaken,
        };
        let (id, source_topic) = (entry.message.id, entry.message.message.topic.clone());
        let Some(topic) = self.topic_at(place) else {
            return;
        };
        if let Some(unnamed) = self.announced.refused(&source_topic, reason, now.monotonic) {
            warn!(
                event = "deferred",
                binding = %self.terms.key,
                topic = %source_topic,
                reason = %reason,
                unnamed = (unnamed > 0).then_some(unnamed),
                reason_string = words,
                message_id = %id,
                window = ?self.terms.spec.deferral.window,
                "a message was refused; the bridge retries it until its window is over, and later \
                 messages of its topic wait behind it; further refusals of this topic with the \
                 same reason are only counted"
            );
        }
        self.head_is_done(place);
        let message = Deferred {
            size,
            info: info.clone(),
            at_rest: false,
            past: None,
        };
        self.lines.add(&topic, seq, message, now.monotonic);
        if let Some(entry) = self.entries.get_mut(&place) {
            entry.topic = Some(topic);
        }
        self.turn_to(place, State::to_deferred(info));
    }

    /// Gives up a message: it becomes a dead letter, and the messages behind it are sent (I02).
    pub(super) fn give_up(&mut self, place: Place, reason: Reason, words: Option<String>) {
        let now = self.now.wall;
        self.head_is_done(place);
        let deferred = self.leaves_its_line(place).map(|known| known.info);
        let Some(entry) = self.entries.get_mut(&place) else {
            return;
        };
        let past = entry.past.take().filter(|past| past.failures > 0);
        let failures = past.as_ref().map_or(0, |past| past.failures);
        let earlier = deferred.as_ref().map_or(0, |info| info.attempts);
        // The last failure is already counted, but a refusal is not.
        let offered = matches!(entry.state, State::Offered(_));
        let this = u32::from(offered && reason != Reason::RetriesExhausted);
        let first = deferred.map(|info| info.first_refusal);
        let info = DeadLetterInfo {
            reason,
            reason_string: words,
            first_refusal: first.or(past.map(|past| past.first_failure)).unwrap_or(now),
            last_refusal: now,
            attempts: failures.saturating_add(earlier).saturating_add(this),
        };
        let message = &entry.message.message;
        if reason == Reason::GivenUpByOperator {
            info!(
                event = "given_up",
                binding = %self.terms.key,
                topic = %message.topic,
                message_id = %entry.message.id,
                "an operator has given up a waiting message; it is now a dead letter"
            );
        } else if let Some(unnamed) =
            self.announced
                .refused(&message.topic, reason, self.now.monotonic)
        {
            warn!(
                event = "refused",
                binding = %self.terms.key,
                topic = %message.topic,
                reason = %info.reason,
                unnamed = (unnamed > 0).then_some(unnamed),
                reason_string = info.reason_string,
                message_id = %entry.message.id,
                "a message cannot be delivered and is kept as a dead letter; further messages of \
                 this topic with the same reason are only counted"
            );
        }
        if !matches!(place, Place::Stored(_)) {
            self.terms.metrics.refused.inc();
        }
        self.turn_to(place, State::leaving(Placement::DeadLetter(info)));
    }

    // === left with the source ===

    /// Leaves messages with their source if the binding never queues and has held them as long as
    /// it may. During a stop, it leaves those that cannot be sent.
    pub(super) fn leave_held_messages(&mut self) {
        while let Some(place) = self.next_in_memory() {
            let token = self
                .entries
                .get(&place)
                .and_then(|entry| entry.token.as_ref());
            if !token.is_some_and(Token::is_left_behind) {
                break;
            }
            self.leave(place);
        }
        let DeliveryMode::DirectHold { send_retry_budget } = self.terms.mode else {
            return;
        };
        let cannot_go = !self.link.is_up() || self.paused.is_some();
        let at_a_stop = self.stopping && !self.is_left_behind() && cannot_go;
        // Later messages are left together with an earlier one. Otherwise they would overtake it.
        let mut over = false;
        while let Some(place) = self.next_in_memory() {
            let Some(entry) = self.entries.get(&place) else {
                return;
            };
            let shared = entry.token.as_ref().is_some_and(Token::is_shared);
            let waited = self.now.monotonic.saturating_sub(entry.given);
            // The source would not deliver the message to a removed binding again.
            let redelivers = self.terms.redelivers && self.removed.is_none();
            over |= waited >= send_retry_budget && redelivers;
            over &= cannot_go || self.is_blocked();
            // A message that may end the connection is not left, because the evidence against it
            // would be lost. A message that has failed is not left either, because it would never
            // reach `max_attempts`.
            let may_leave = !shared && entry.doubt().is_none() && !entry.has_failed();
            if !(at_a_stop || (over && may_leave)) {
                return;
            }
            let token = self.leave(place);
            // During a stop, the source is about to be closed. It keeps every message that is not
            // acknowledged.
            if let Some(token) = token.filter(|_| !at_a_stop) {
                self.effects.push_back(Effect::Leave(token));
            }
        }
    }

    /// Leaves messages that wait for room in the queue, beginning with the first one that has no
    /// room. The ones behind it are left too, because they would overtake it.
    pub(super) fn leave_without_room(&mut self, usage: &dyn Fn() -> Usage) {
        let leaving = self.index.leaving.range(Place::Aside(0)..);
        let ready = self.index.ready.range(Place::Arrived(0)..);
        let waiting: Vec<Place> = leaving.chain(ready).copied().collect();
        let has_room = |place: &&Place| self.has_room_for(**place, usage);
        let goes = waiting.iter().take_while(has_room).count();
        for place in waiting.into_iter().skip(goes) {
            self.leave(place);
        }
    }

    /// During a stop, nobody makes room for dead letters. The ones that are only in memory are left
    /// with their source.
    pub(super) fn leave_dead_letters(&mut self) {
        let waits = self.index.dead_ready.range(Place::Aside(0)..);
        for place in waits.copied().collect::<Vec<_>>() {
            self.leave(place);
        }
    }

    /// Removes a message that is only in memory, without settling it.
    fn leave(&mut self, place: Place) -> Option<Token> {
        self.head_is_done(place);
        let entry = self.remove(place)?;
        self.terms.metrics.left.inc();
        entry.token
    }
}
