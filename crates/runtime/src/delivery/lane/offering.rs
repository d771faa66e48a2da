//! Decides which message is offered next, and offers it.
//!
//! Keys that have waited and are due go first, then the queue, then messages that are only in memory.
//! A probe goes in between when the [policy](crate::delivery::policy::Blame::diagnostic_offers) allows it.

use std::time::Duration;

use bridge_core::{
    DeliveryPath, LinkState, Message, Outgoing, QoS, Reason, Seq, StoredMessage, Topic,
};
use bridge_trail::DropPolicy;

use super::prefetcher::{PARKED_PAGE, READ_AHEAD, is_below};
use super::replacing::NewestEntries;
use super::verdict::TOO_LARGE;
use super::{Lane, LaneEffect, UsageFn};
use crate::CatchUpOrder;
use crate::delivery::order::{
    DeliveryState, EntryGroup, EntryHandle, EntryOrigin, KeyClass, KeyGate, LaneEntry, Offer,
    OfferKind, Scheduled, SendOrder,
};
use crate::delivery::policy::{DiagnosticContext, OfferAttempt};
use crate::route::mapping::MappingError;

/// Nothing is offered while this many refused messages wait for the store.
const MAX_UNSAVED: u64 = 1_024;
/// A message that has waited longer than this is part of a backlog. The rate of `catch_up` applies
/// to it, and a stop leaves it in the queue.
const BACKLOG_AGE: Duration = Duration::from_secs(5);
/// This many keys may always wait after a fault. Beyond that, a new key is offered only if there is
/// memory to park it, because with `order_by: ""` each message is a key (I34).
const GUARANTEED_KEYS: usize = 100;

/// The message whose turn it is.
enum Candidate {
    InOrder(EntryHandle),
    Parked(Scheduled),
}

/// What happens to the message whose turn it is.
enum Admission {
    Offer,
    /// It waits with its key, which gets this gate if there is one.
    Park(Option<KeyGate>),
    /// It seems too large, and waits for the next retry of such messages.
    ParkOversized,
    /// Older messages of its key are deferred.
    Defer(Reason),
    /// It becomes a dead letter without an offer: its retry window is over, and the broker would
    /// close the connection on it.
    GiveUp(Reason, &'static str),
}

impl Lane {
    /// Offers the next message, if there is one. Messages before it may be parked, deferred or
    /// dropped instead.
    pub(super) fn offer_next(&mut self, offers: bool, usage: UsageFn<'_>) {
        if self.qos0.is_draining() && !self.entries.has(EntryGroup::InFlight) {
            self.qos0.drained(self.now());
        }
        if !self.with_blame(|blame, cx| blame.may_choose(cx)) {
            return;
        }
        loop {
            let chosen = offers.then(|| self.choose()).flatten();
            let (handle, scheduled) = match chosen.filter(|it| self.is_sent_now(it)) {
                Some(Candidate::InOrder(handle)) => (Some(handle), None),
                Some(Candidate::Parked(next)) => (self.load(&next.key, next.position), Some(next)),
                None => (None, None),
            };
            let entry = handle.and_then(|handle| self.entries.get(handle));
            let needs = entry.map(|entry| (entry.size(), self.memory_use()));
            let has_memory = needs.is_none_or(|(size, used)| self.memory.reserve_offer(size, used));
            let scheduled = scheduled.filter(|_| has_memory);
            let is_probe = scheduled.as_ref().is_some_and(|next| next.kind.is_probe());
            self.blame.chosen(is_probe, self.now());
            let Some((handle, entry)) = handle.zip(entry).filter(|_| has_memory) else {
                return;
            };
            if entry.seq().is_some() && self.config.needs_steps(&entry.message) {
                return self.run_steps(handle, usage);
            }
            if self.takes_turn_or_is_replaced(handle) && self.may_drop(handle, DropPolicy::Replaced)
            {
                self.drop_message(handle, DropPolicy::Replaced);
                continue;
            }
            let Some(outgoing) = self.map(handle) else {
                continue;
            };
            let Some(entry) = self.entries.get(handle) else {
                continue;
            };
            match self.admission(entry, &outgoing.message, scheduled.as_ref()) {
                Admission::Offer => return self.offer(handle, outgoing, scheduled),
                Admission::Park(None) => self.park(handle),
                Admission::Park(Some(gate)) => {
                    let key = entry.key().clone();
                    self.park(handle);
                    self.scheduler.set_gate(&key, gate);
                }
                Admission::ParkOversized => {
                    self.scheduler.oversized.retry_at(self.next_retry());
                    self.park(handle);
                }
                Admission::Defer(reason) => self.defer_behind(handle, reason),
                Admission::GiveUp(reason, why) => {
                    self.give_up(handle, reason, Some(why.to_owned()));
                }
            }
        }
    }

    // === choosing changes nothing ===

    fn choose(&self) -> Option<Candidate> {
        if !self.may_offer() {
            return None;
        }
        if self.blame.prefers_queue(self.now())
            && let Some(next) = self.next_in_order()
        {
            return Some(Candidate::InOrder(next));
        }
        if let Some(next) = self.next_parked() {
            match self.parked_message(next.position) {
                Some(message)
                    if !self.is_paced(message)
                        || self.deferrals.contains(&next.key, next.position) =>
                {
                    return Some(Candidate::Parked(next));
                }
                // The payload is being read.
                None if !next.kind.is_probe() => return None,
                _ => {}
            }
        }
        let waits = self.entries.has(EntryGroup::Retrying) && !self.config.orders_by_key();
        let next = self.next_in_order().filter(|_| !waits);
        next.map(Candidate::InOrder)
    }

    /// A paused lane sends only the messages whose QoS 2 exchanges have begun.
    fn is_sent_now(&self, candidate: &Candidate) -> bool {
        self.lifecycle.paused().is_none()
            || match candidate {
                Candidate::InOrder(handle) => self.has_begun(*handle),
                Candidate::Parked(next) => matches!(
                    (next.position, self.parked_message(next.position)),
                    (SendOrder::Stored(seq), Some(message)) if self.must_finish(seq, message)
                ),
            }
    }

    /// Whether `entry` is offered as `message`, or has to wait with its key. `scheduled` is set if the
    /// entry was parked.
    fn admission(
        &self,
        entry: &LaneEntry,
        message: &Message,
        scheduled: Option<&Scheduled>,
    ) -> Admission {
        if scheduled.is_some_and(|next| next.class == KeyClass::Oversized) {
            return match self.scheduler.oversized.given_up() {
                Some((_, at)) if !self.was_overdue(entry, at) => Admission::ParkOversized,
                Some((size, _)) if entry.size() >= size => {
                    Admission::GiveUp(Reason::SuspectedTooLarge, TOO_LARGE)
                }
                _ => Admission::Offer,
            };
        }
        let (key, gate) = (entry.key(), self.scheduler.gate(entry.key()));
        let passes_deferred = entry.is_live() && !self.config.orders_by_key();
        let is_behind_others = scheduled.is_none() && self.scheduler.holds(key, passes_deferred);
        // A live message may pass the deferred messages of its key. It must not become a probe
        // then, because that would overwrite the gate with their retry time.
        let may_probe = scheduled.map_or(gate.is_none(), |next| !next.kind.is_probe());
        match (self.scheduler.refusal(key), gate) {
            _ if is_behind_others && self.scheduler.spilled(key).is_some() => Admission::Park(None),
            (Some(refusal), _) if entry.origin == EntryOrigin::Queue => {
                Admission::Defer(refusal.reason)
            }
            _ if is_behind_others => Admission::Park(None),
            (Some(refusal), Some(KeyGate::GiveUp(at))) if self.was_overdue(entry, at) => {
                let why = "not sent: the broker closes the connection on messages of this topic";
                Admission::GiveUp(refusal.reason, why)
            }
            (_, Some(KeyGate::GiveUp(_))) => {
                Admission::Park(Some(KeyGate::Until(self.next_retry())))
            }
            _ if may_probe && self.needs_probe(key, &entry.message) => {
                Admission::Park(Some(KeyGate::Untried))
            }
            _ => match self.entries.competing_value(entry, message) {
                Some(other) => Admission::Park(Some(KeyGate::Answer(other))),
                None => Admission::Offer,
            },
        }
    }

    fn may_offer(&self) -> bool {
        let in_flight = self.entries.quantity(EntryGroup::InFlight);
        let unsaved = [EntryGroup::GivenUp, EntryGroup::DeadLetterMove]
            .map(|group| self.entries.quantity(group).entries);
        let max = self.config.spec.max_in_flight;
        let is_held_up = self.lifecycle.is_restarting()
            || (self.config.orders_by_key() && self.recalls_at_stop())
            || self.is_restoring()
            || self.qos0.is_draining()
            || self.newest.as_ref().is_some_and(NewestEntries::is_scanning);
        (self.can_send() || (self.finishes_in_pause() && self.window.retry_at() <= self.now()))
            && self.window.has_room(in_flight, self.entries.oldest_offer(), max, self.now())
            && !is_held_up
            && unsaved.iter().sum::<u64>() + self.deferrals.pending() < MAX_UNSAVED
            // Unanswered messages of an earlier connection have to be offered first.
            && (in_flight.entries == 0 || self.link.is_unchanged())
    }

    /// Whether a further message could be offered before any answer, after [`Lane::next`] has returned
    /// `None`.
    pub(crate) fn could_offer_more(&self) -> bool {
        self.may_offer()
            && self.blame.has_room()
            && !self.lifecycle.is_stopping()
            // The queue is reported as blocked until its first message has an answer, so that
            // message should not wait for a full bundle (I12).
            && !self.head.has_failed()
            && self.next_in_order().is_none()
            // A parked message may be waiting for the answer to a message in the current bundle, so
            // the bundle should be sent now.
            && !self.entries.has(EntryGroup::Parked)
            && self.scheduler.oldest_stored().is_none()
    }

    /// The oldest waiting message, if it may be sent now.
    fn next_in_order(&self) -> Option<EntryHandle> {
        let groups = [
            EntryGroup::LiveFirst,
            EntryGroup::Prefetched,
            EntryGroup::Arrived,
        ];
        // A new message that has to be stored first must not hold up the queue: the queue may be full.
        let may_pass =
            |entry: &LaneEntry| entry.seq().is_some() || !self.config.stores_first(&entry.message);
        let (handle, entry) = groups.into_iter().find_map(|group| {
            let first = self.entries.first(group);
            first.filter(|(_, it)| {
                group != EntryGroup::LiveFirst || may_pass(it) || !self.has_queue()
            })
        })?;
        let may_go = match entry.seq() {
            _ if self.lifecycle.is_removed() || !self.prefetcher.knows_deferrals() => false,
            Some(_) if self.lifecycle.is_stopping() => self.sends_at_stop(&entry.message),
            Some(_) => !self.is_paced(&entry.message),
            None => self.config.sends_unstored() && !self.config.stores_first(&entry.message),
        };
        let would_park = || {
            self.scheduler.gate(entry.key()).is_some()
                || self.needs_probe(entry.key(), &entry.message)
                || (self.config.orders_by_key() && self.scheduler.key_count() >= GUARANTEED_KEYS)
        };
        let is_next = entry.live_first || self.prefetcher.reaches(entry.seq());
        (may_go && is_next && (self.can_park() || !would_park())).then_some(handle)
    }

    /// Whether a stopping lane still sends this stored message. During the grace period it sends
    /// recent messages, which were stored only so that their source could be acknowledged early. A
    /// backlog stays in the queue.
    fn sends_at_stop(&self, message: &StoredMessage) -> bool {
        self.is_in_grace() && !self.is_late(message)
    }

    /// Whether a stopping lane has to read more of the queue, because the unread part may contain
    /// recent messages that it still sends.
    pub(super) fn reads_at_stop(&self) -> bool {
        let next = self.entries.first(EntryGroup::Prefetched);
        self.is_in_grace()
            && self.can_send()
            && self.prefetcher.is_behind()
            && next.is_none_or(|(_, entry)| self.sends_at_stop(&entry.message))
    }

    /// Whether the sink has to give back the messages that it has not sent yet, and has to get those
    /// confirmed that it has written.
    pub(crate) fn take_recall(&mut self) -> bool {
        let is_held = self.window.take_recall();
        let recalls = self.entries.has(EntryGroup::InFlight)
            && (is_held
                || self.lifecycle.paused().is_some()
                || self.lifecycle.is_restarting()
                || self.recalls_at_stop());
        recalls || self.awaits_confirmations()
    }

    /// Whether the lane is stopping, and its oldest message in flight should stay in the queue. The
    /// sink then gives back its unsent messages. A lane that orders by key offers nothing
    /// meanwhile, because each new offer would be recalled too.
    fn recalls_at_stop(&self) -> bool {
        self.lifecycle.is_stopping()
            && (self.entries.first(EntryGroup::InFlight))
                .is_some_and(|(_, it)| it.seq().is_some() && !self.sends_at_stop(&it.message))
    }

    fn is_in_grace(&self) -> bool {
        self.config.sends_unstored()
            && !self.lifecycle.is_removed()
            && self.lifecycle.is_in_grace(self.now())
    }

    /// The parked message that is due.
    pub(super) fn next_parked(&self) -> Option<Scheduled> {
        if self.scheduler.is_empty() || self.lifecycle.is_stopping() {
            return None;
        }
        let is_due = |next: &Scheduled| next.at <= self.now();
        let safe = self.scheduler.first(KeyClass::Safe).filter(is_due);
        // Prefer a probe whose payload is in memory. When the lane requests its turn to send alone,
        // another probe can become due whose payload has to be read first. If the lane switched to
        // that probe, it would request and release the turn in a busy loop.
        let needs_read =
            |next: &Scheduled| next.kind.is_probe() && self.parked_message(next.position).is_none();
        let due = self.diagnostic_offers().into_iter().filter(is_due);
        match due.min_by_key(needs_read) {
            // A bypass goes first, because it is allowed only for a short time after the failure.
            Some(offer) if offer.kind == OfferKind::Bypass => Some(offer),
            offer => safe.or(offer),
        }
    }

    /// See [`Blame::diagnostic_offers`](crate::delivery::policy::Blame::diagnostic_offers).
    pub(super) fn diagnostic_offers(&self) -> Vec<Scheduled> {
        if self.scheduler.is_empty() {
            return Vec::new();
        }
        let others_wait = |class| {
            // The unread part of the queue may have messages that show whether the connection works.
            let unread = class != KeyClass::Untried
                && self.prefetcher.is_behind()
                && self.prefetcher.knows_deferrals()
                && self.can_park();
            unread || self.next_in_order().is_some()
        };
        self.blame.diagnostic_offers(&DiagnosticContext {
            settings: &self.settings,
            now: self.now(),
            link: &self.link,
            entries: &self.entries,
            scheduler: &self.scheduler,
            others_wait: &others_wait,
        })
    }

    fn needs_probe(&self, key: &Topic, stored: &StoredMessage) -> bool {
        // A message of QoS 0 has no answer, so a probe would show nothing.
        let is_answered =
            self.config.spec.qos_of(&stored.message) != QoS::AtMostOnce || self.raises_qos(stored);
        is_answered && self.blame.needs_probe(key, stored.message.size())
    }

    /// Whether a message of the queue has to wait because of the rate of `catch_up`.
    fn is_paced(&self, message: &StoredMessage) -> bool {
        self.now() < self.window.paced_until() && self.is_late(message)
    }

    fn is_late(&self, message: &StoredMessage) -> bool {
        self.time.age(message.arrived()) > BACKLOG_AGE
    }

    /// Whether a message that arrives is sent before the queue. A retained message is not, because
    /// the newest retained message of a topic has to reach the broker last.
    pub(super) fn passes_the_queue(&self, stored: &StoredMessage) -> bool {
        let spec = &self.config.spec;
        spec.catch_up.order == CatchUpOrder::LiveFirst
            && self.config.sends_unstored()
            && self.can_send()
            && (self.prefetcher.is_behind() || self.entries.has(EntryGroup::Prefetched))
            && !spec.retain.apply(&stored.message)
            && is_below(
                self.entries.quantity(EntryGroup::LiveFirst),
                self.page(READ_AHEAD),
            )
    }

    // === offering ===

    /// Converts a message for the destination. If that is impossible, the message is dropped or
    /// becomes a dead letter, and the result is `None`.
    fn map(&mut self, handle: EntryHandle) -> Option<Outgoing> {
        let (entry, LinkState::Up { limits, .. }) = (self.entries.get(handle)?, self.link.get())
        else {
            return None;
        };
        let stored = &entry.message;
        if self.config.spec.drops_in_outage(stored) && self.link.had_outage_after(entry.since) {
            self.drop_message(handle, DropPolicy::Qos0);
            return None;
        }
        let mut outgoing = self.config.outgoing(entry, &limits, &self.time);
        if self.has_begun(handle) {
            if matches!(outgoing, Err(MappingError::Expired)) {
                self.reporter.must_finish(DropPolicy::Expired, &self.time);
            }
            outgoing = self.config.outgoing_again(entry, &limits, &self.time);
        }
        if let Ok(outgoing) = &mut outgoing {
            outgoing.entry = entry.seq().and_then(|seq| self.entry_key(seq, stored));
            if self.raises_qos(stored) {
                outgoing.message.qos = QoS::AtLeastOnce;
            }
        }
        let is_from_operator = stored.cause.is_some();
        let marked = outgoing.and_then(|mut outgoing| {
            self.mark(&mut outgoing.message, is_from_operator, &limits)?;
            Ok(outgoing)
        });
        match marked {
            Ok(outgoing) => return Some(outgoing),
            Err(MappingError::Expired) => self.expire(handle),
            Err(MappingError::Refused(reason)) => self.give_up(handle, reason, None),
            Err(MappingError::Explained(reason, why)) => self.give_up(handle, reason, Some(why)),
        }
        None
    }

    /// Lets a message wait with its key. Only a few stored messages stay in memory meanwhile.
    pub(super) fn park(&mut self, handle: EntryHandle) {
        self.join_queue(handle);
        let Some(entry) = self.entries.get(handle) else {
            return;
        };
        let key = entry.key();
        let stays = if let Some((seq, deferral)) = self.deferrals.of(entry) {
            self.scheduler
                .park_deferred(key, seq, deferral.info.reason, true);
            self.deferrals.set_failures(key, seq, entry.failures);
            false
        } else if let Some(seq) = entry.seq().filter(|seq| self.may_spill(entry, *seq))
            && self.scheduler.spill(key, seq, self.max_parked_per_key())
        {
            false
        } else {
            self.scheduler.park(key, entry.position(), entry.size());
            let parked = self.entries.quantity(EntryGroup::Parked);
            let has_room = is_below(parked, self.page(PARKED_PAGE));
            match entry.seq().zip(entry.failures) {
                Some((seq, failures))
                    if !(has_room || entry.retain.offered || self.blame.needs_entry(handle)) =>
                {
                    self.scheduler.keep_failures(seq, failures);
                    false
                }
                _ => has_room || !entry.is_evictable(),
            }
        };
        if stays {
            self.entries.set_delivery(handle, DeliveryState::Parked);
        } else {
            self.entries.remove(handle);
        }
    }

    /// Whether a message may be spilled: the scheduler then remembers only a range of the queue
    /// that contains it. The lane must have seen all older messages. MQTT bindings never spill,
    /// because an accepted retained message has to mark each older message of its topic as
    /// overtaken.
    fn may_spill(&self, entry: &LaneEntry, seq: Seq) -> bool {
        let next = self.entries.first(EntryGroup::Prefetched);
        self.config.orders_by_key()
            && entry.is_evictable()
            && self.prefetcher.reaches(Some(seq))
            && self.writer.reserved().entries == 0
            && next.is_none_or(|(_, next)| next.seq() >= Some(seq))
    }

    /// Offers a message, unless the policy lets it wait.
    fn offer(&mut self, handle: EntryHandle, mut outgoing: Outgoing, scheduled: Option<Scheduled>) {
        let (now, message) = (self.now(), &mut outgoing.message);
        let Some(entry) = self.entries.get(handle).filter(|_| self.blame.admit(now)) else {
            return;
        };
        let path = if entry.is_live() {
            DeliveryPath::Live
        } else {
            DeliveryPath::Queue
        };
        let offer = Offer {
            was_parked: scheduled.is_some(),
            // Bundles are sent with QoS 1, so a later message cannot overtake them during a QoS 2
            // exchange.
            exactly_once: message.qos == QoS::ExactlyOnce && self.config.spec.bundling().is_none(),
            ..Offer::new(now, path, OfferKind::Pipelined, self.window.round())
        };
        let (mut attempt, mut overtaken) = (OfferAttempt::new(handle, entry, offer), false);
        attempt.evidence = None;
        if let Some(mut next) = scheduled {
            if next.kind == OfferKind::Retry && self.is_last_attempt(entry) {
                // This is the last attempt with this message, so the next message of its key does
                // not have to wait for the answer.
                next.kind = OfferKind::Pipelined;
            }
            attempt.offer.kind = next.kind;
            let inherited = self
                .scheduler
                .take_inherited_failures(&next.key, self.time.now().wall);
            attempt.failures = match (attempt.failures, inherited) {
                (Some(own), Some(inherited)) => Some(own.with_inherited(inherited)),
                (own, inherited) => own.or(inherited),
            };
            attempt.evidence =
                self.scheduler
                    .offered(&next, handle, now, self.settings.retry_interval);
            overtaken = self.scheduler.remove(&next.key, next.position)
                || (self.deferrals.of(entry)).is_some_and(|(_, deferral)| deferral.info.overtaken)
                // Other messages wait while a newer retained message of their topic is in flight.
                // An oversized message does not wait, so it loses its retain flag instead.
                || (next.kind == OfferKind::Oversized
                    && self.entries.competing_value(entry, message).is_some());
        }
        if let Some(rate) = self.config.spec.catch_up.rate
            && entry.origin == EntryOrigin::Queue
            && self.is_late(&entry.message)
        {
            self.window.pace(rate, now);
        }
        (self.config).annotate(&entry.message, message, self.link.get());
        outgoing.dispatch = entry.order_key.clone().map(|key| {
            let is_retry = attempt.offer.kind != OfferKind::Pipelined;
            let mut dispatch = self.config.dispatch(key, message, is_retry);
            let in_flight = self.entries.quantity(EntryGroup::InFlight).entries;
            dispatch.fills_window = dispatch.batch.is_some()
                && (in_flight + 1 >= self.config.spec.max_in_flight.get().into()
                    || self.head.has_failed()
                    || self.memory.is_filled_by(attempt.size, self.memory_use()));
            dispatch
        });
        self.window.offered(now);
        self.link.offered();
        self.with_blame(|blame, cx| blame.offered(&mut attempt, cx));
        self.entries.update(handle, |entry| {
            entry.delivery = DeliveryState::InFlight(attempt.offer);
            (entry.failures, entry.evidence) = (attempt.failures, attempt.evidence);
            entry.retain.offered |= message.retain;
            entry.retain.overtaken |= overtaken;
            message.retain &= !entry.retain.overtaken;
        });
        self.effects.push_back(LaneEffect::Offer(handle, outgoing));
    }

    /// Whether the destination already has a newer retained message than this one, which is about
    /// to be offered. That can happen if another replica has sent one, or if this message was
    /// redriven. This message then has to be sent without its retain flag. `in_store` asks the
    /// store, and `at_session` asks the other bindings of the session, and is told whether the message is live.
    pub(crate) fn is_overtaken(
        &mut self,
        handle: EntryHandle,
        in_store: impl FnOnce(&Topic, &StoredMessage) -> bool,
        at_session: impl FnOnce(&StoredMessage, bool) -> bool,
    ) -> bool {
        // Ask the store only about stored messages. A message that has just arrived is the newest
        // of its topic, even if the clocks of the replicas differ.
        let stored = self.entries.get(handle).filter(|it| !it.is_live());
        let has_newer = stored.is_some_and(|entry| {
            in_store(entry.key(), &entry.message)
                // The store learns of a retained message only when that message settles, so check
                // the entries in memory too.
                || (entry.message.cause.is_some() && self.entries.has_newer_value(entry))
        });
        let overtaken = self.entries.update(handle, |entry| {
            entry.retain.overtaken |= has_newer || at_session(&entry.message, entry.is_live());
            entry.retain.overtaken
        });
        overtaken == Some(true)
    }
}
