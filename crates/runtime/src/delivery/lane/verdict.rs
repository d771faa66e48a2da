//! Processes the answers of the destination: carries out its verdicts, and the decisions of the
//! [policy](crate::delivery::policy::Blame) where there is none. Only this file gives messages up (I19).

use std::time::Duration;

use bridge_core::secrets::mask;
use bridge_core::{
    AckPacket, AdmissionError, Answer, DeadLetterInfo, DeferInfo, Disposition, Reason, Refusal,
    Topic, Unanswered, Verdict, View,
};
use bridge_trail::{DropPolicy, MessageOutcome};

use super::prefetcher::DeferredExcess;
use super::reporter::OutcomeTimes;
use super::{Lane, LaneEffect};
use crate::OnExpired;
use crate::delivery::order::{
    Deferral, DeferralChange, DeliveryState, EntryGroup, EntryHandle, EntryOrigin, FaultKind,
    KeyGate, KeyRefusal, LaneEntry, OfferKind, SendOrder, StorageState,
};
use crate::delivery::policy::{BlameDecision, DestinationFault, OfferAttempt};

/// The first pause of a key whose address is missing or forbidden.
const MIN_ADDRESS_RETRY: Duration = Duration::from_secs(1);
/// The text for [`Reason::SuspectedTooLarge`].
pub(crate) const TOO_LARGE: &str = "a guess: the connection ends whenever a message of this size is \
    sent; raise the size limit of the broker, or `keep_alive` of the session if the line needs longer \
    than that for the message";

/// What happens to the key of a message that is requeued.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum KeyWait {
    /// The key waits only if it was already waiting.
    Unchanged,
    /// Like `Unchanged`, but the key of a deferred message waits until its next retry.
    UntilRetry,
    /// The key waits from now on. The caller sets its gate.
    Begins,
}

impl Lane {
    /// Processes the answer of the destination to an offer, or the reason why the offer did not
    /// reach it.
    pub(crate) fn answered(
        &mut self,
        handle: EntryHandle,
        mut answer: Result<Answer, AdmissionError>,
    ) {
        let Some((entry, offer)) =
            (self.entries.get(handle)).and_then(|it| Some((it, it.offer()?)))
        else {
            return;
        };
        let attempt = &mut OfferAttempt::new(handle, entry, offer);
        let secrets = &self.config.spec.envelope.secrets;
        if let Some(detail) = answer.as_mut().ok().and_then(Answer::detail_mut)
            && !secrets.is_empty()
        {
            *detail = mask(detail, secrets.iter().map(String::as_str));
        }
        let failed =
            |kind, detail| DestinationFault::new(kind, Reason::DestinationFailed, Some(detail));
        match answer {
            Ok(Answer::Skipped) => {
                self.accepted(attempt, MessageOutcome::Dropped(DropPolicy::Skipped), None);
            }
            Ok(Answer::NoSubscriber) => {
                let outcome = MessageOutcome::Dropped(DropPolicy::NoSubscriber);
                self.accepted(attempt, outcome, None);
            }
            Ok(Answer::Accepted) => self.accepted(attempt, MessageOutcome::Delivered, None),
            Ok(Answer::Answered {
                by: AckPacket::Written,
                ..
            }) => self.accepted(attempt, MessageOutcome::Sent, None),
            Ok(Answer::AwaitsConfirmation(number)) => {
                self.accepted(attempt, MessageOutcome::Sent, Some(number));
            }
            Ok(Answer::Answered {
                by,
                code,
                reason_string,
            }) => {
                let verdict = self.config.spec.verdict_of(by, code);
                self.apply_verdict(attempt, verdict, Reason::Broker(code), reason_string);
            }
            Ok(Answer::Refused(refusal @ (Refusal::Forbidden | Refusal::NotFound), detail)) => {
                let (kind, reason) = (FaultKind::Address, Reason::Refused(refusal));
                self.fault(attempt, DestinationFault::new(kind, reason, Some(detail)));
            }
            Ok(Answer::Refused(refusal, detail)) => {
                self.apply_verdict(
                    attempt,
                    refusal.into(),
                    Reason::Refused(refusal),
                    Some(detail),
                );
            }
            Ok(Answer::Unavailable(detail)) => {
                self.fault(attempt, failed(FaultKind::Address, detail));
            }
            Ok(Answer::Overloaded {
                detail,
                retry_after,
            }) => {
                let mut fault = failed(FaultKind::Overload, detail);
                fault.retry_after = retry_after;
                self.fault(attempt, fault);
            }
            Ok(Answer::Failed { reason, detail }) => {
                self.fault(
                    attempt,
                    DestinationFault::new(FaultKind::Failure, reason, detail),
                );
            }
            Ok(Answer::Unanswered(Unanswered::Recalled)) => {
                self.carry_out(attempt, BlameDecision::Requeue);
            }
            Ok(Answer::Unanswered(how)) => self.unanswered(attempt, how),
            Err(AdmissionError::Unavailable) => self.unanswered(attempt, Unanswered::NeverSent),
            Err(AdmissionError::KeyBusy) => self.key_busy(attempt),
            Err(AdmissionError::Refused(why)) => {
                self.give_up(handle, why.reason(), Some(why.to_string()));
            }
        }
        self.scheduler.answered(&attempt.key, handle, false);
        self.blame.ended(attempt);
    }

    fn apply_verdict(
        &mut self,
        attempt: &mut OfferAttempt,
        verdict: Verdict,
        reason: Reason,
        reason_string: Option<String>,
    ) {
        let disposition = verdict.disposition(attempt.offer.path);
        if disposition != Disposition::Delivered {
            // The broker has answered, so the message is no suspect any more.
            attempt.evidence = None;
        }
        match disposition {
            Disposition::Delivered => {
                return self.accepted(attempt, MessageOutcome::Delivered, None);
            }
            Disposition::Keep => {
                let fault = DestinationFault::new(FaultKind::Overload, reason, reason_string);
                return self.fault(attempt, fault);
            }
            Disposition::DeadLetter => {
                self.give_up(attempt.handle, reason, reason_string);
                self.keep_deferring(attempt);
            }
            Disposition::Defer => {
                self.carry_out(attempt, BlameDecision::Defer(reason, reason_string));
            }
        }
        self.with_blame(|blame, cx| blame.refused(attempt, reason, cx));
    }

    // === accepted ===

    /// With a `confirmation`, the outcome is reported only when that has arrived.
    fn accepted(
        &mut self,
        attempt: &mut OfferAttempt,
        outcome: MessageOutcome,
        confirmation: Option<u64>,
    ) {
        let (handle, now) = (attempt.handle, self.now());
        attempt.was_suspected = matches!(
            self.unschedule(handle).map(|deferral| deferral.info.reason),
            Some(Reason::SuspectedRefusal | Reason::SuspectedTooLarge)
        );
        // Give up the bypassed messages before the policy learns of the acceptance. Giving up can
        // end the pause of the send window, and the policy may have to set that pause again.
        for blamed in self.blame.take_bypassed(&attempt.offer) {
            if blamed.entry(&self.entries).is_some() {
                self.give_up(blamed.handle, Reason::RetriesExhausted, Some(blamed.detail));
            }
        }
        self.deferrals.accepted(self.time.now().wall);
        let is_proof = outcome != MessageOutcome::Sent;
        self.with_blame(|blame, cx| blame.accepted(attempt, is_proof, cx));
        let (OfferAttempt { key, offer, .. }, Some(entry)) = (&*attempt, self.entries.get(handle))
        else {
            return;
        };
        (self.window).accepted(offer.round, self.config.spec.max_in_flight, now);
        self.qos0
            .accepted(self.would_raise_qos(&entry.message), now);
        if !offer.was_parked {
            self.window.accepted_in_order(key);
        }
        if (self.entries.first(EntryGroup::Unwritten)).is_some_and(|(first, _)| first == handle) {
            self.writes.progress(now);
        }
        self.reporter.accepted(entry, outcome, &self.time);
        match (outcome, confirmation) {
            (MessageOutcome::Dropped(policy), _) => {
                self.reporter.dropped(entry, policy, &self.time);
            }
            (_, Some(number)) => self.unconfirmed.insert(number, entry, &self.time),
            (_, None) => {
                self.reporter
                    .delivered(entry, outcome, OutcomeTimes::of(entry, &self.time));
            }
        }
        self.scheduler.answered(key, handle, true);
        let is_retained = entry.retain.offered && !entry.retain.overtaken;
        self.note_accepted(handle, offer);
        if is_retained {
            self.retained(handle);
        } else {
            self.settle(handle);
        }
    }

    /// The destination has accepted a retained message. Older messages of its key are sent without
    /// their retain flag from now on (I08).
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
                // The older message was delivered too, and can settle now. After a crash, only the
                // newest retained message has to be sent again.
                self.settle(older);
            }
        }
    }

    /// Settles the delivered retained messages. A message has to wait as long as an older message
    /// of its topic could be sent again after a crash and replace it at the broker.
    pub(super) fn settle_retained(&mut self) {
        let ends = self.lifecycle.is_stopping() && !self.lifecycle.is_removed();
        let ends = ends && !self.entries.has(EntryGroup::InFlight) && self.writer.is_idle();
        let retained = self
            .entries
            .of(EntryGroup::Retained)
            .map(|(handle, entry)| {
                let waits = matches!(entry.storage, StorageState::Writing(_))
                    || self.entries.has_older_value(entry, &self.deferrals);
                (handle, waits)
            });
        for (handle, waits) in retained.collect::<Vec<_>>() {
            if !waits {
                self.settle(handle);
            } else if ends {
                // The lane stops. The message stays with its source or in the queue, so the next
                // start sends it again after the older message.
                self.entries.remove(handle);
            }
        }
    }

    // === no verdict ===

    fn fault(&mut self, attempt: &mut OfferAttempt, fault: DestinationFault) {
        let decision = self.with_blame(|blame, cx| blame.fault(attempt, &fault, cx));
        let BlameDecision::Retry { at, .. } = decision else {
            let is_refusal = !matches!(decision, BlameDecision::GiveUp(..));
            self.carry_out(attempt, decision);
            if is_refusal {
                self.with_blame(|blame, cx| blame.refused(attempt, fault.reason, cx));
            }
            return;
        };
        if let Some(entry) = self.entries.get(attempt.handle) {
            self.reporter.retrying(entry, &fault, &self.time);
        }
        self.carry_out(attempt, decision);
        // The status shows one refused message. With `order_by`, several keys can fail at the same
        // time. A message that fails for the first time must not replace the one in the status,
        // which may have been failing for a long time.
        let is_head = !self.config.orders_by_key()
            || attempt.offer.kind == OfferKind::Retry
            || self.head.held().is_none();
        if let Some(at) = at.filter(|_| is_head && !attempt.is_deferred) {
            (self.head).refused(attempt.id, fault.reason, fault.detail, self.time.now(), at);
        }
    }

    fn unanswered(&mut self, attempt: &mut OfferAttempt, how: Unanswered) {
        if !matches!(how, Unanswered::NeverSent | Unanswered::TooSlow) {
            self.config.metrics.unanswered.inc();
        }
        if !attempt.is_deferred {
            self.head.set_failed(true);
        }
        let decision = self.with_blame(|blame, cx| blame.unanswered(attempt, how, cx));
        self.carry_out(attempt, decision);
    }

    fn carry_out(&mut self, attempt: &OfferAttempt, decision: BlameDecision) {
        let (handle, key) = (attempt.handle, &attempt.key);
        self.entries.update(handle, |entry| {
            (entry.failures, entry.evidence) = (attempt.failures, attempt.evidence.clone());
        });
        match decision {
            BlameDecision::Requeue => self.requeue(handle, KeyWait::Unchanged),
            BlameDecision::RequeueUntilRetry | BlameDecision::Retry { key: None, .. } => {
                self.requeue(handle, KeyWait::UntilRetry);
            }
            BlameDecision::Retry {
                key: Some(pause), ..
            }
            | BlameDecision::DeferWhenStored(pause) => {
                self.requeue(handle, KeyWait::Begins);
                self.scheduler.back_off(key, pause.until, pause.in_bursts);
            }
            BlameDecision::Defer(reason, detail) => self.refused_by_policy(attempt, reason, detail),
            BlameDecision::DeferOversized => self.seems_too_large(handle),
            BlameDecision::GiveUp(reason, detail) => self.give_up(handle, reason, Some(detail)),
        }
    }

    /// The sink takes no more messages of this key for now. The key waits for the answer to its
    /// newest message in flight.
    fn key_busy(&mut self, attempt: &OfferAttempt) {
        let (handle, key) = (attempt.handle, &attempt.key);
        self.requeue(handle, KeyWait::Begins);
        if ![KeyGate::Open, KeyGate::Answer(handle)]
            .map(Some)
            .contains(&self.scheduler.gate(key))
        {
            return;
        }
        let mut in_flight = self.entries.of(EntryGroup::InFlight).rev();
        let newest = in_flight.find(|(_, it)| it.key() == key && it.position() < attempt.position);
        let gate = newest.map_or_else(
            || KeyGate::Until(self.now() + self.settings.overload_delay(1)),
            |(newest, _)| KeyGate::Answer(newest),
        );
        self.scheduler.set_gate(key, gate);
    }

    /// Defers a message that seems too large for the broker, or gives it up if its retry window is
    /// over. Other messages of its key do not wait for it (I36).
    fn seems_too_large(&mut self, handle: EntryHandle) {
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
            self.requeue(handle, KeyWait::Unchanged);
        }
    }

    /// Lets a message that was offered wait again, in its old position. It is parked if its key waits.
    fn requeue(&mut self, handle: EntryHandle, wait: KeyWait) {
        self.join_queue(handle);
        self.note_waiting(handle, View::Queue);
        let evidence = self.entries.update(handle, |entry| entry.evidence.take());
        let Some((entry, evidence)) = self.entries.get(handle).zip(evidence) else {
            return;
        };
        if (entry.offer()).is_some_and(|offer| offer.kind == OfferKind::Oversized) {
            // Only the oversized message waits; the other messages of its key go on.
            return self.park(handle);
        }
        let (key, is_deferred) = (entry.key().clone(), entry.deferred_seq().is_some());
        let key_waits = wait == KeyWait::Begins
            || is_deferred
            || evidence.is_some()
            || self.scheduler.gate(&key).is_some();
        if key_waits {
            // Parked messages are sent first, so the older ones of the key have to be parked too.
            for older in self.entries.older_waiting(handle) {
                self.park(older);
            }
            self.park(handle);
        } else {
            self.entries.update(handle, |entry| {
                (entry.delivery, entry.live_first) = (DeliveryState::Waiting, false);
            });
        }
        if is_deferred && wait == KeyWait::UntilRetry {
            // A reconnect can start the retry before this time.
            let gate = KeyGate::Until(self.next_retry());
            self.scheduler.set_gate(&key, gate);
        }
        if let Some(evidence) = evidence {
            self.scheduler.suspect(&key, evidence);
        }
    }

    // === refused ===

    /// The broker refused the message because of its access rules, or closes the connection on its
    /// topic. The message gets a second chance until its window is over (I10).
    fn refused_by_policy(
        &mut self,
        attempt: &OfferAttempt,
        reason: Reason,
        reason_string: Option<String>,
    ) {
        let (
            &OfferAttempt {
                handle, ref key, ..
            },
            now,
        ) = (attempt, self.now());
        let Some(entry) = self.entries.get(handle) else {
            return;
        };
        let suspected = reason == Reason::SuspectedRefusal;
        let evidence = entry.evidence.clone();
        if self.was_overdue(entry, now) && !self.is_last_attempt(entry) {
            self.deferrals.restart_window(entry, self.time.now().wall);
        }
        if self.was_overdue(entry, now) {
            if self.prefetcher.excess() == Some(DeferredExcess::Overflows) {
                self.config.metrics.deferred_overflow.inc();
            }
            self.give_up(handle, reason, reason_string);
            // Give up the other overdue messages of the key without an offer. The exception is a
            // suspected refusal of a topic that the broker has accepted before: then only this
            // message may be at fault.
            if self.scheduler.closes(key) && !(suspected && self.blame.forget(key)) {
                self.scheduler.set_gate(key, KeyGate::GiveUp(now));
            }
        } else {
            if entry.seq().is_some() {
                self.defer(handle, reason, reason_string);
            } else {
                // It is deferred as soon as it is stored.
                self.requeue(handle, KeyWait::Unchanged);
            }
            self.refuse_key(key, reason, suspected);
        }
        if let Some(evidence) = evidence {
            self.scheduler.suspect(key, evidence);
        }
    }

    /// Called when a live message has passed the deferred messages of its key and was refused. If
    /// the key was waiting for this answer, restores the retry time of the deferred messages (I10).
    fn keep_deferring(
        &mut self,
        OfferAttempt {
            handle, key, offer, ..
        }: &OfferAttempt,
    ) {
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
            // An address is often missing only during a deployment, and there is no reconnect that
            // shows when it is back. So retry soon at first, and then less often.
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

    /// Whether a deferred entry is given up if its address is refused now. If the destination has accepted
    /// nothing during the window, the fault is not one of this message, and the window begins again (I35).
    pub(super) fn is_last_attempt(&self, entry: &LaneEntry) -> bool {
        self.was_overdue(entry, self.now())
            && (!self.config.spec.envelope.has_address_per_key
                || self.deferrals.has_accepted_during_window(entry)
                || self.prefetcher.excess() == Some(DeferredExcess::Overflows))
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
            // An operator who redrives a message expects that the cause is fixed, so retry the key
            // at once.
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
        let has_room = || {
            bounds.have_room(
                &self.deferrals.quantity().saturating_sub(self.adopted),
                size,
            ) && self
                .keys
                .can_defer(entry.key(), &self.scheduler, &self.deferrals)
        };
        if before.is_none() && !has_room() {
            self.config.metrics.deferred_overflow.inc();
            return self.give_up(handle, reason, reason_string);
        }
        let overtaken = self
            .scheduler
            .park_deferred(entry.key(), seq, reason, before.is_some());
        self.join_queue(handle);
        self.leave_queue(handle);
        self.note_waiting(handle, View::Deferred);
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
            if offered {
                self.reporter
                    .note_deferral(reason, reason_string.as_deref(), &self.time);
            }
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

    /// Gives up a message: it becomes a dead letter, and the messages behind it are sent (I02).
    pub(super) fn give_up(
        &mut self,
        handle: EntryHandle,
        reason: Reason,
        reason_string: Option<String>,
    ) {
        let deferred = self.unschedule(handle).map(|deferral| deferral.info);
        let now = self.time.now().wall;
        self.entries.update(handle, |entry| {
            let failures = entry.failures.take();
            // Count the current offer as an attempt. With `RetriesExhausted`, `failures` already
            // includes it.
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
        self.unschedule(handle);
        if let Some(entry) = self.entries.get(handle) {
            self.reporter.dropped(entry, policy, &self.time);
        }
        self.settle(handle);
    }

    /// Removes a message from the scheduler, because it is not offered again. Returns its deferral, if it had one.
    pub(super) fn unschedule(&mut self, handle: EntryHandle) -> Option<Deferral> {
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
        self.note_leaving(handle);
        let Some(entry) = self.entries.remove(handle) else {
            return;
        };
        let seq = entry.seq();
        if let DeliveryState::Retained = entry.delivery {
            // This effect comes before `Settle`, so that the store can save the time of the
            // retained message together with its removal.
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
