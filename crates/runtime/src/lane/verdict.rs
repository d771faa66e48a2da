//! Processes the answers of the destination. Only this file and [`faults`](super::faults) count
//! attempts and give messages up (I19).

use std::time::Duration;

use bridge_core::secrets::mask;
use bridge_core::{
    AckPacket, AdmissionError, Answer, DeadLetterInfo, DeferInfo, Disposition, Reason, Refusal,
    Topic, Unanswered, Verdict,
};
use bridge_trail::{DropPolicy, MessageOutcome};

use super::deferrals::{Deferral, DeferralChange};
use super::entries::{EntryGroup, EntryHandle};
use super::entry::{
    DeliveryState, EntryOrigin, LaneEntry, Offer, OfferKind, SendOrder, StorageState,
};
use super::prefetcher::DeferredExcess;
use super::scheduler::{KeyGate, KeyRefusal};
use super::{Lane, LaneEffect};
use crate::OnExpired;
use crate::poison::{PoisonCause, PoisonDetector, PoisonEvidence, Strike, StrikeKind};

/// A message that is refused for now holds up the other keys for about this long. Then only its own
/// key waits, because the quota may be one for its topic.
const MAX_HEAD_OF_LINE_WAIT: Duration = Duration::from_secs(3);
/// The first pause of a key whose address is missing or forbidden.
const MIN_ADDRESS_RETRY: Duration = Duration::from_secs(1);
/// The text for [`Reason::SuspectedTooLarge`].
pub(super) const TOO_LARGE: &str = "a guess: the connection ends whenever a message of this size is \
    sent, and the broker has accepted only smaller ones; a line that breaks during each long transfer \
    looks the same";

/// An offer that has ended.
pub(super) struct Attempt {
    pub(super) handle: EntryHandle,
    pub(super) key: Topic,
    pub(super) offer: Offer,
}

impl Lane {
    /// Processes the answer of the destination to an offer, or the reason why the offer did not
    /// reach it.
    pub(crate) fn answered(
        &mut self,
        handle: EntryHandle,
        mut answer: Result<Answer, AdmissionError>,
    ) {
        let entry = self.entries.get(handle);
        let Some((key, offer)) =
            entry.and_then(|entry| Some((entry.key().clone(), entry.offer()?)))
        else {
            return;
        };
        let secrets = &self.config.spec.envelope.secrets;
        if let Some(words) = answer.as_mut().ok().and_then(Answer::words_mut)
            && !secrets.is_empty()
        {
            *words = mask(words, secrets.iter().map(String::as_str));
        }
        let attempt = Attempt { handle, key, offer };
        match answer {
            Ok(Answer::Accepted) => self.accepted(&attempt, MessageOutcome::Delivered),
            Ok(Answer::Answered {
                by: AckPacket::Written,
                ..
            }) => self.accepted(&attempt, MessageOutcome::Sent),
            Ok(Answer::Answered {
                by,
                code,
                reason_string,
            }) => {
                self.apply_verdict(
                    &attempt,
                    Verdict::of(by, code),
                    Reason::Broker(code),
                    reason_string,
                );
            }
            Ok(Answer::Refused(refusal @ (Refusal::Forbidden | Refusal::NotFound), words)) => {
                self.address_refused(&attempt, Reason::Refused(refusal), words);
            }
            Ok(Answer::Unavailable(words)) => self.address_unavailable(&attempt, words),
            Ok(Answer::Overloaded { words, retry_after }) => {
                self.overloaded(&attempt, words, retry_after);
            }
            Ok(Answer::Unanswered(Unanswered::Recalled)) => self.recalled(handle),
            Err(AdmissionError::KeyBusy) => self.key_busy(&attempt),
            Ok(Answer::Refused(refusal, reason_string)) => {
                self.apply_verdict(
                    &attempt,
                    refusal.into(),
                    Reason::Refused(refusal),
                    Some(reason_string),
                );
                self.destination_works();
            }
            Ok(Answer::Failed { reason, detail }) => self.failed(&attempt, reason, detail),
            Ok(Answer::Unanswered(how)) => self.unanswered(&attempt, how),
            Err(AdmissionError::LinkDown) => self.unanswered(&attempt, Unanswered::NeverSent),
            Err(AdmissionError::Refused(why)) => {
                self.give_up(handle, why.reason(), Some(why.to_string()));
            }
        }
        self.breaker.answered(&offer);
        self.scheduler.answered(&attempt.key, handle, false);
        self.session.end(offer.alone && offer.kind.is_probe());
    }

    fn apply_verdict(
        &mut self,
        attempt: &Attempt,
        verdict: Verdict,
        reason: Reason,
        reason_string: Option<String>,
    ) {
        let disposition = verdict.disposition(attempt.offer.path);
        if disposition != Disposition::Delivered {
            // The broker has answered, so the message is no suspect any more.
            self.entries
                .update(attempt.handle, |entry| entry.evidence = None);
        }
        match disposition {
            Disposition::Delivered => return self.accepted(attempt, MessageOutcome::Delivered),
            Disposition::Keep => return self.refused_for_now(attempt, reason, reason_string),
            Disposition::DeadLetter => {
                self.give_up(attempt.handle, reason, reason_string);
                self.keep_deferring(attempt);
            }
            Disposition::Defer => self.refused_by_policy(attempt, reason, reason_string),
        }
        self.link.refused((attempt.key.clone(), reason, self.now()));
        if attempt.offer.kind.is_probe() {
            self.session
                .detector(|detector| detector.probe_answered(false));
        }
    }

    // === accepted ===

    fn accepted(&mut self, attempt: &Attempt, outcome: MessageOutcome) {
        let (
            &Attempt {
                handle,
                ref key,
                offer,
            },
            now,
        ) = (attempt, self.now());
        let deferred_as = self.withdraw(handle).map(|deferral| deferral.info.reason);
        if let Some(Reason::SuspectedRefusal | Reason::SuspectedTooLarge) = deferred_as
            && offer.kind.is_probe()
        {
            self.session.detector(PoisonDetector::was_wrong);
            self.scheduler.retry_suspected(now);
        }
        self.blame_bypassed(&offer);
        self.breaker.accepted(&offer);
        self.destination_works();
        let Some(entry) = self.entries.get(handle) else {
            return;
        };
        self.session
            .accepted((outcome == MessageOutcome::Delivered).then(|| (key, entry.size())));
        self.link.accepted(entry.position());
        self.window
            .accepted(offer.round, self.config.spec.max_in_flight, now);
        if !offer.was_parked {
            self.window.accepted_in_order(key);
        }
        if self
            .entries
            .first(EntryGroup::Unwritten)
            .is_some_and(|(first, _)| first == handle)
        {
            self.writer.progress(now);
        }
        self.reporter.delivered(entry, outcome, &self.time);
        match (offer.kind, &entry.evidence) {
            (OfferKind::SizeProbe, Some(evidence)) => self.scheduler.suspect(key, evidence.clone()),
            (OfferKind::Probe, evidence) => self
                .session
                .detector(|detector| detector.probe_answered(evidence.is_some())),
            _ => {}
        }
        self.scheduler.answered(key, handle, true);
        if entry.retain.offered && !entry.retain.overtaken {
            self.retained(handle);
        } else {
            self.settle(handle);
        }
    }

    /// The destination has a new retained value. Older messages of its key are sent without their
    /// retain flag from now on (I08).
    fn retained(&mut self, handle: EntryHandle) {
        self.entries.set_delivery(handle, DeliveryState::Retained);
        let Some(entry) = self.entries.get(handle) else {
            return;
        };
        self.deferrals.overtake(entry.key(), entry.position());
        self.scheduler.overtake(entry.key(), entry.position());
        let older = self.entries.older_retained(entry).rev();
        let older = older.take_while(|(_, older)| !older.retain.overtaken);
        for older in older.map(|(handle, _)| handle).collect::<Vec<_>>() {
            let was_retained = self.entries.update(older, |older| {
                older.retain.overtaken = true;
                matches!(older.delivery, DeliveryState::Retained)
            });
            if was_retained == Some(true) {
                // After a crash, only the newest value has to be sent again.
                self.settle(older);
            }
        }
    }

    /// Settles the retained messages that no older value could replace after a crash.
    pub(super) fn settle_retained(&mut self) {
        let ends = self.lifecycle.is_stopping() && !self.lifecycle.is_removed();
        let ends = ends && !self.entries.has(EntryGroup::InFlight) && self.writer.is_idle();
        let retained = self
            .entries
            .of(EntryGroup::Retained)
            .map(|(handle, entry)| {
                let waits = matches!(entry.storage, StorageState::Writing(_))
                    || self.has_older_value(entry);
                (handle, waits)
            });
        for (handle, waits) in retained.collect::<Vec<_>>() {
            if !waits {
                self.settle(handle);
            } else if ends {
                // It stays with its source or in the queue, and is sent again after the older one.
                self.entries.remove(handle);
            }
        }
    }

    pub(super) fn has_older_value(&self, entry: &LaneEntry) -> bool {
        self.deferrals.is_pending(entry.key(), None)
            || self.entries.older_retained(entry).next().is_some()
    }

    // === no verdict ===

    fn unanswered(&mut self, attempt: &Attempt, how: Unanswered) {
        let Some(entry) = self.entries.get(attempt.handle) else {
            return;
        };
        if how != Unanswered::NeverSent {
            self.config.metrics.unanswered.inc();
        }
        if entry.origin != EntryOrigin::Deferred {
            self.head.set_failed(true);
        }
        if self.config.orders_by_key() {
            return self.recalled(attempt.handle);
        }
        let Offer { alone, kind, .. } = attempt.offer;
        let closed = how == Unanswered::MayHaveBeenSent;
        if closed && !(alone && kind.is_probe()) {
            self.session.slow_start();
        }
        let timed_out = how == Unanswered::TimedOut;
        let is_known = self
            .scheduler
            .refusal(&attempt.key)
            .is_some_and(|known| known.closes);
        let strike = match kind {
            _ if !(timed_out || (closed && alone)) => return self.put_back(attempt.handle),
            OfferKind::SizeProbe => StrikeKind::SizeProbe,
            OfferKind::Oversized => StrikeKind::KnownSize,
            OfferKind::Probe if is_known => StrikeKind::KnownTopic,
            OfferKind::Probe if timed_out => StrikeKind::TimedOut,
            OfferKind::Probe => StrikeKind::Probe,
            _ if timed_out => {
                // The first timeout is no strike. The message is sent alone next time.
                // A source that waits for it may send nothing more that could serve as evidence.
                let skipped =
                    self.config.is_direct_hold() && self.link.has_accepted_after(entry.position());
                self.entries.update(attempt.handle, |entry| {
                    entry.evidence = Some(Box::new(PoisonEvidence::timed_out(skipped)));
                });
                return self.put_back(attempt.handle);
            }
            _ => StrikeKind::Unplanned,
        };
        self.strike(attempt, strike);
    }

    fn strike(&mut self, attempt: &Attempt, kind: StrikeKind) {
        let (now, config) = (self.now(), &self.config);
        let culprit = self.entries.update(attempt.handle, |entry| {
            let strike = Strike {
                topic: &attempt.key,
                size: entry.size(),
                kind,
                holds_source: config.is_direct_hold(),
                connected_at: self.link.offered_on_since(),
                sent_at: attempt.offer.at,
                now,
                retry_interval: config.spec.deferral.retry_interval,
                retry_window: config.spec.deferral.window,
            };
            let evidence = entry.evidence.get_or_insert_default();
            self.session
                .detector(|detector| detector.strike(evidence, &strike, |n| config.delay(n)))
        });
        if self.link.get().is_up() && !self.link.is_unchanged() {
            // The lane has seen the next connection before this answer.
            self.session
                .detector(|detector| detector.reconnected(self.link.up_since()));
        }
        // No other message could show that the connection works, because the queue waits for this one.
        let blocks_queue = kind == StrikeKind::KnownTopic && self.prefetcher.excess().is_some();
        match culprit
            .flatten()
            .or(blocks_queue.then_some(PoisonCause::Topic))
        {
            None => self.put_back(attempt.handle),
            Some(PoisonCause::Topic) => {
                let why = "a guess: the connection ends whenever this message is sent".to_owned();
                self.refused_by_policy(attempt, Reason::SuspectedRefusal, Some(why));
            }
            Some(PoisonCause::Size) => self.seems_too_large(attempt),
            // The retry window of the message has passed in the queue.
            Some(PoisonCause::Message) => {
                let why =
                    "the broker accepts later messages of this topic, but never answers this one";
                self.give_up(
                    attempt.handle,
                    Reason::SuspectedRefusal,
                    Some(why.to_owned()),
                );
            }
        }
    }

    /// Defers a message [apart from its key](super::oversized), until its window is over (I36).
    fn seems_too_large(&mut self, &Attempt { handle, .. }: &Attempt) {
        let (Some(entry), now) = (self.entries.get(handle), self.now()) else {
            return;
        };
        let (reason, why) = (Reason::SuspectedTooLarge, Some(TOO_LARGE.to_owned()));
        if self.was_overdue(entry, now) {
            self.scheduler.oversized.give_up_from(entry.size(), now);
            self.give_up(handle, reason, why);
        } else if entry.seq().is_some() {
            self.scheduler.oversized.begin_wait(now);
            self.defer(handle, reason, why);
        } else {
            // Only a stored message can be deferred.
            self.put_back(handle);
        }
    }

    /// Lets a message wait for another offer, in its old position.
    pub(super) fn put_back(&mut self, handle: EntryHandle) {
        let offer = self.entries.get(handle).and_then(LaneEntry::offer);
        if offer.is_some_and(|offer| offer.kind == OfferKind::Oversized) {
            return self.park(handle);
        }
        self.join_queue(handle);
        let Some((key, deferred, evidence)) = self.entries.update(handle, |entry| {
            (entry.delivery, entry.live_first) = (DeliveryState::Waiting, false);
            (
                entry.key().clone(),
                entry.deferred_seq().is_some(),
                entry.evidence.take(),
            )
        }) else {
            return;
        };
        if deferred || evidence.is_some() || self.scheduler.gate(&key).is_some() {
            self.park(handle);
        }
        if deferred {
            // A new connection makes it due earlier.
            self.scheduler
                .set_gate(&key, KeyGate::Until(self.next_retry()));
        }
        if let Some(evidence) = evidence {
            self.scheduler.suspect(&key, evidence);
        }
    }

    /// Lets a message that was offered wait with its key.
    pub(super) fn step_aside(&mut self, handle: EntryHandle) {
        self.join_queue(handle);
        // Parked messages are sent first, so older ones that were put back have to wait there too.
        for older in self.entries.older_waiting(handle) {
            self.park(older);
        }
        self.park(handle);
    }

    // === refused ===

    fn refused_for_now(
        &mut self,
        attempt: &Attempt,
        reason: Reason,
        reason_string: Option<String>,
    ) {
        let &Attempt {
            handle,
            ref key,
            offer,
        } = attempt;
        let Some(entry) = self.entries.get(handle) else {
            return;
        };
        let (now, id, origin) = (self.now(), entry.message.id, entry.origin);
        self.reporter.refused_for_now(entry, reason, &self.time);
        // A refusal says nothing about the other keys if its key already waits, or if the key is
        // refused again and again while others are accepted.
        let is_repeated = offer.was_parked
            || (self.window.was_reduced_by(key)
                && self.window.refused_for(now) >= MAX_HEAD_OF_LINE_WAIT);
        let only_the_key = offer.kind != OfferKind::Pipelined
            || matches!(self.scheduler.gate(key), Some(KeyGate::Until(_)))
            || (self.window.take_others_flow() && is_repeated && !self.config.is_direct_hold());
        let refusals = (!only_the_key && offer.round == self.window.round())
            .then(|| self.window.shrink(key, now));
        // If another key already waits, the keys have no common order any more.
        let has_waited = self.window.refused_for(now) >= MAX_HEAD_OF_LINE_WAIT
            || self.scheduler.oldest_stored().is_some();
        let steps_aside = offer.was_parked || (has_waited && !self.config.is_direct_hold());
        let mut retry_at =
            refusals.map(|n| now + self.config.overload_delay(if steps_aside { 1 } else { n }));
        if let Some(at) = retry_at {
            self.window.pause(at);
        }
        if steps_aside {
            self.step_aside(handle);
            let at = self
                .scheduler
                .back_off(key, now, true, |n| self.config.overload_delay(n));
            retry_at = retry_at.max(Some(at));
        } else {
            self.put_back(handle);
        }
        if let Some(at) = retry_at.filter(|_| origin != EntryOrigin::Deferred) {
            self.head
                .refused(id, reason, reason_string, self.time.now(), at);
        }
    }

    /// The broker refused the message because of its access rules, or closes the connection on its
    /// topic. The message gets a second chance until its window is over (I10).
    pub(super) fn refused_by_policy(
        &mut self,
        attempt: &Attempt,
        reason: Reason,
        reason_string: Option<String>,
    ) {
        let (
            &Attempt {
                handle, ref key, ..
            },
            now,
        ) = (attempt, self.now());
        let Some(entry) = self.entries.get(handle) else {
            return;
        };
        let suspected = reason == Reason::SuspectedRefusal;
        let evidence = entry.evidence.clone();
        if self.was_overdue(entry, now) {
            if self.prefetcher.excess() == Some(DeferredExcess::Overflows) {
                self.config.metrics.deferred_overflow.inc();
            }
            self.give_up(handle, reason, reason_string);
            // If the broker has accepted the topic before, only this message may be at fault.
            if self
                .scheduler
                .refusal(key)
                .is_some_and(|known| known.closes)
                && !(suspected && self.session.detector(|detector| detector.forget(key)))
            {
                self.scheduler.set_gate(key, KeyGate::GiveUp(now));
            }
        } else {
            if entry.seq().is_some() {
                self.defer(handle, reason, reason_string);
            } else if self.config.is_direct_hold() && !suspected {
                self.give_up(handle, reason, reason_string);
            } else {
                // It is deferred as soon as it is stored.
                self.put_back(handle);
            }
            self.refuse_key(key, reason, suspected);
        }
        if let Some(evidence) = evidence {
            self.scheduler.suspect(key, evidence);
        }
    }

    /// A live message has passed deferred ones and was refused. If its key has waited for that answer,
    /// the deferred ones are still retried at their old time (I10).
    fn keep_deferring(&mut self, Attempt { handle, key, offer }: &Attempt) {
        if !offer.was_parked
            && self.scheduler.gate(key) == Some(KeyGate::Answer(*handle))
            && let Some((refusal, first)) =
                self.scheduler.refusal(key).zip(self.deferrals.first(key))
        {
            let waited = self.time.age_of_refusal(first.info.last_refusal);
            self.refuse_key_until(key, refusal, self.next_retry().saturating_sub(waited));
        }
    }

    /// Lets a key wait for its next retry. Its messages from the queue are deferred meanwhile.
    pub(super) fn refuse_key(&mut self, key: &Topic, reason: Reason, closes: bool) {
        let mut retry_at = self.next_retry();
        if self.config.orders_by_key()
            && let Some(first) = self.deferrals.first(key)
        {
            // An address is often missing only during a deployment, and no reconnect tells its end.
            let age = self.time.age_of_refusal(first.info.first_refusal);
            retry_at = retry_at.min(self.now() + MIN_ADDRESS_RETRY.max(age / 2));
        }
        self.refuse_key_until(key, KeyRefusal { reason, closes }, retry_at);
    }

    fn refuse_key_until(&mut self, key: &Topic, refusal: KeyRefusal, retry_at: Duration) {
        for position in self.scheduler.refuse(key, refusal, retry_at) {
            if let Some(handle) = self.entries.find(EntryGroup::Parked, position) {
                self.entries.set_delivery(handle, DeliveryState::Waiting);
            }
        }
    }

    /// Whether an entry is deferred, and its window was over at the monotonic time `at`. The window
    /// ends early if the deferred messages overflow.
    pub(super) fn was_overdue(&self, entry: &LaneEntry, at: Duration) -> bool {
        self.deferrals.of(entry).is_some_and(|(_, deferral)| {
            let age = self.time.age_of_refusal(deferral.info.first_refusal);
            age.saturating_sub(self.now().saturating_sub(at)) >= self.config.spec.deferral.window
                || self.prefetcher.excess() == Some(DeferredExcess::Overflows)
        })
    }

    /// Defers a message of the queue behind older ones of its key, without an offer.
    pub(super) fn defer_behind(&mut self, handle: EntryHandle, reason: Reason) {
        let Some(entry) = self.entries.get(handle) else {
            return;
        };
        let (key, redriven) = (entry.key().clone(), entry.message.cause.is_some());
        self.reporter
            .watchers()
            .defer_behind(entry.message.id, &key);
        let why = "older messages of its topic are deferred, and there is no room for more";
        self.defer(handle, reason, Some(why.to_owned()));
        if redriven {
            // The operator expects the key to work now.
            self.scheduler.retry_by(&key, Duration::ZERO);
        }
    }

    /// Moves a stored message to the deferred ones, or records another refusal of it. Without room
    /// there, it becomes a dead letter with `reason_string`.
    fn defer(&mut self, handle: EntryHandle, reason: Reason, reason_string: Option<String>) {
        let Some((entry, seq)) = self
            .entries
            .get(handle)
            .and_then(|entry| Some((entry, entry.seq()?)))
        else {
            return;
        };
        let before = self
            .deferrals
            .of(entry)
            .map(|(_, deferral)| deferral.info.clone());
        let (size, wall) = (entry.size(), self.time.now().wall);
        let bounds = &self.config.spec.deferral;
        let has_room =
            || bounds.have_room(&self.deferrals.quantity(), size) && self.can_defer(entry.key());
        if before.is_none() && !has_room() {
            self.config.metrics.deferred_overflow.inc();
            return self.give_up(handle, reason, reason_string);
        }
        let overtaken = self
            .scheduler
            .park_deferred(entry.key(), seq, reason, before.is_some());
        self.join_queue(handle);
        self.leave_queue(handle);
        let Some(entry) = self.entries.remove(handle) else {
            return;
        };
        let offered = entry.offer().is_some();
        let mut info = before.clone().unwrap_or(DeferInfo {
            reason,
            first_refusal: wall,
            last_refusal: wall,
            attempts: 0,
            overtaken: overtaken || entry.retain.overtaken,
        });
        (info.reason, info.last_refusal) = (reason, wall);
        info.attempts = info.attempts.saturating_add(offered.into());
        let change = if before.is_some() {
            self.reporter.watchers().refused(entry.key());
            DeferralChange::Refused(entry.message.clone())
        } else {
            if offered {
                self.reporter
                    .deferring(&entry, reason, reason_string.as_deref(), &self.time);
            } else {
                self.reporter.deferring_behind(reason, &self.time);
            }
            DeferralChange::New(entry.message.clone())
        };
        let failures = entry.failures;
        self.deferrals.insert(
            entry.key(),
            seq,
            Deferral {
                size,
                info,
                failures,
            },
            Some(change),
        );
    }

    // === the end of a message ===

    pub(super) fn expire(&mut self, handle: EntryHandle) {
        match self.config.spec.on_expired {
            OnExpired::DeadLetter => self.give_up(handle, Reason::Expired, None),
            OnExpired::Drop => self.drop_message(handle, DropPolicy::Expired),
        }
    }

    pub(super) fn give_up_unsent(&mut self, handle: EntryHandle, reason: Reason) {
        let why = "not sent: the broker closes the connection on messages of this topic";
        self.give_up(handle, reason, Some(why.to_owned()));
    }

    /// Gives up a message: it becomes a dead letter, and the messages behind it are sent (I02).
    pub(super) fn give_up(
        &mut self,
        handle: EntryHandle,
        reason: Reason,
        reason_string: Option<String>,
    ) {
        let deferred = self.withdraw(handle).map(|deferral| deferral.info);
        let now = self.time.now().wall;
        self.entries.update(handle, |entry| {
            let failures = entry.failures.take();
            // The last failure is already counted, but a refusal is not.
            let this = u32::from(entry.offer().is_some() && reason != Reason::RetriesExhausted);
            let earlier = deferred.as_ref().map_or(0, |info| info.attempts);
            let first = deferred
                .map(|info| info.first_refusal)
                .or(failures.map(|failures| failures.first));
            let info = Box::new(DeadLetterInfo {
                reason,
                reason_string,
                first_refusal: first.unwrap_or(now),
                last_refusal: now,
                attempts: failures
                    .map_or(0, |failures| failures.count)
                    .saturating_add(earlier)
                    .saturating_add(this),
            });
            self.reporter.given_up(entry, &info, &self.time);
            let requested = false;
            entry.delivery = DeliveryState::GivenUp { info, requested };
        });
    }

    /// Drops a message because of a policy.
    pub(super) fn drop_message(&mut self, handle: EntryHandle, policy: DropPolicy) {
        self.end_original(handle);
        self.withdraw(handle);
        if let Some(entry) = self.entries.get(handle) {
            self.reporter.dropped(entry, policy, &self.time);
        }
        self.settle(handle);
    }

    /// A message is not offered again. Returns its deferral, if it had one.
    pub(super) fn withdraw(&mut self, handle: EntryHandle) -> Option<Deferral> {
        self.leave_queue(handle);
        let entry = self.entries.get(handle)?;
        if let DeliveryState::Parked = entry.delivery {
            self.scheduler.remove(entry.key(), entry.position());
        }
        self.deferrals.remove(entry.key(), entry.deferred_seq()?)
    }

    /// If a message that leaves the queue was its first one, the queue is not blocked any more.
    fn leave_queue(&mut self, handle: EntryHandle) {
        let entry = self.entries.get(handle).filter(|_| self.head.has_failed());
        let Some(entry) = entry.filter(|entry| entry.origin != EntryOrigin::Deferred) else {
            return;
        };
        if self.head.left(entry.message.id) {
            self.window.resume();
        }
        let active = self
            .entries
            .oldest_active()
            .filter(|oldest| oldest.origin != EntryOrigin::Deferred);
        let parked = self
            .scheduler
            .oldest_stored()
            .map(|(seq, _)| SendOrder::Stored(seq));
        if active
            .map(LaneEntry::position)
            .into_iter()
            .chain(parked)
            .all(|oldest| oldest >= entry.position())
        {
            self.head.set_failed(false);
        }
    }

    /// Ends a message that was delivered or dropped: acknowledges it, and removes it from the store.
    pub(super) fn settle(&mut self, handle: EntryHandle) {
        if let Some(StorageState::Writing(_)) = self.entries.get(handle).map(|entry| entry.storage)
        {
            self.entries.update(handle, |entry| {
                entry.delivery = DeliveryState::Done;
                self.effects
                    .extend(entry.token.take().map(LaneEffect::Acknowledge));
            });
            return;
        }
        let Some(entry) = self.entries.remove(handle) else {
            return;
        };
        let seq = entry.seq();
        if let DeliveryState::Retained = entry.delivery {
            // This comes before the settle, so that the store learns both together.
            let value = (entry.key().clone(), entry.message.received);
            self.effects
                .push_back(LaneEffect::Retained(value, entry.token));
        } else {
            self.effects
                .extend(entry.token.map(LaneEffect::Acknowledge));
        }
        let Some(seq) = seq else { return };
        self.prefetcher.removed(seq);
        match self.effects.back_mut() {
            Some(LaneEffect::Settle { done, retained }) => {
                done.push(seq);
                *retained |= entry.retain.offered;
            }
            _ => self.effects.push_back(LaneEffect::Settle {
                done: vec![seq],
                retained: entry.retain.offered,
            }),
        }
    }
}
