//! Decides who is to blame for an answer without a verdict: the message, its address or the
//! destination (I35). MQTT brokers never give these answers.
//!
//! The key of the message always waits, and the [breaker](super::breaker) says when the whole binding
//! does. For the design see `docs/adr/0044-blame-needs-evidence.md`.

use std::time::Duration;

use bridge_core::Reason;

use super::Lane;
use super::breaker::{BindingHold, BypassedMessage, FaultKind};
use super::entries::{EntryGroup, EntryHandle};
use super::entry::{DeliveryState, EntryOrigin, FailedAttempts, LaneEntry, Offer, OfferKind};
use super::scheduler::{KeyClass, KeyGate, Scheduled};
use super::verdict::Attempt;
use crate::refusals::Refusals;

/// The longest pause that a destination can ask for.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(3_600);
/// A message is bypassed only after so many failures in a row, also if `max_attempts` is lower.
const MIN_FAILURES_TO_BYPASS: u32 = 3;

/// An answer after which a message is offered again.
struct DestinationFault {
    reason: Reason,
    words: Option<String>,
    kind: FaultKind,
    retry_after: Option<Duration>,
}

impl DestinationFault {
    const fn new(kind: FaultKind, reason: Reason, words: Option<String>) -> Self {
        Self {
            reason,
            words,
            kind,
            retry_after: None,
        }
    }
}

impl Lane {
    // === the address or the destination ===

    /// The address of the message is missing or forbidden. If it comes from the message, the key is
    /// deferred. Otherwise the binding waits, unless it turns out that other messages are accepted.
    pub(super) fn address_refused(&mut self, attempt: &Attempt, reason: Reason, words: String) {
        let Some(entry) = self.entries.get(attempt.handle) else {
            return;
        };
        let (is_stored, is_deferred) = (entry.seq().is_some(), entry.deferred_seq().is_some());
        let (spec, holds_source) = (&self.config.spec, self.config.is_direct_hold());
        let max_attempts = spec.max_attempts.get();
        if !is_deferred && (spec.envelope.fixed_address || holds_source) {
            let failures = self.count_failure(attempt, FaultKind::Address);
            if failures.is_none_or(|failures| failures.refused < max_attempts) {
                return self.wait_for_address(
                    attempt,
                    DestinationFault::new(FaultKind::Address, reason, Some(words)),
                );
            }
        }
        if is_stored || holds_source {
            self.refused_by_policy(attempt, reason, Some(words));
        } else {
            // Only a stored message can be deferred, and a parked one is written at once.
            self.step_aside(attempt.handle);
            let delay = |n| self.config.overload_delay(n);
            self.scheduler
                .back_off(&attempt.key, self.now(), false, delay);
        }
        self.destination_works();
    }

    pub(super) fn address_unavailable(&mut self, attempt: &Attempt, words: String) {
        self.breaker.count(&attempt.key);
        self.wait_for_address(
            attempt,
            DestinationFault::new(FaultKind::Address, Reason::DestinationFailed, Some(words)),
        );
    }

    pub(super) fn overloaded(
        &mut self,
        attempt: &Attempt,
        words: String,
        retry_after: Option<Duration>,
    ) {
        self.breaker.count(&attempt.key);
        let fault = DestinationFault {
            retry_after: retry_after.map(|asked| asked.min(MAX_RETRY_AFTER)),
            ..DestinationFault::new(FaultKind::Overload, Reason::DestinationFailed, Some(words))
        };
        self.wait_for_address(attempt, fault);
    }

    fn wait_for_address(&mut self, attempt: &Attempt, fault: DestinationFault) {
        if let Some(entry) = self.entries.get(attempt.handle) {
            self.reporter.address_unavailable(
                entry,
                fault.reason,
                fault.words.as_deref(),
                &self.time,
            );
        }
        self.wait(attempt, fault);
    }

    /// The destination has given a verdict, so the binding does not wait any more.
    pub(super) fn destination_works(&mut self) {
        let (was_open, not_before) = (self.breaker.close(), self.breaker.not_before());
        if was_open {
            self.scheduler.retry_all_by(KeyClass::Safe, Duration::ZERO);
        }
        if was_open || not_before > self.now() {
            self.window.pause(not_before);
        }
    }

    // === the message, perhaps ===

    /// The destination has failed on a message without a verdict.
    pub(super) fn failed(&mut self, attempt: &Attempt, reason: Reason, detail: Option<String>) {
        let (&Attempt { handle, offer, .. }, now) = (attempt, self.now());
        let (max_attempts, window) = (
            self.config.spec.max_attempts.get(),
            self.config.spec.deferral.window,
        );
        if offer.kind == OfferKind::Bypass {
            self.breaker.bypass_failed(&offer, window, now);
        }
        let failures = self.count_failure(attempt, FaultKind::Failure);
        let Some((failures, entry)) = failures.zip(self.entries.get(handle)) else {
            return self.wait(
                attempt,
                DestinationFault::new(FaultKind::Failure, reason, detail),
            );
        };
        let words = detail
            .as_ref()
            .map_or_else(|| reason.to_string(), |d| format!("{reason}: {d}"));
        let is_exhausted = failures.spent.saturating_add(failures.unproven) >= max_attempts;
        let is_overdue = is_exhausted
            && failures.count >= max_attempts
            && offer.kind != OfferKind::Bypass
            && self.time.age_of_refusal(failures.since) >= window;
        let holds_source = self.config.is_direct_hold();
        if failures.spent >= max_attempts
            || (is_overdue && self.breaker.gives_up(holds_source, window, now))
        {
            if failures.spent > 0 {
                // A key that has failed for the whole window spends only one attempt on each further message.
                let is_over = self.time.age_of_refusal(failures.since) >= window;
                let spent = if is_over { max_attempts - 1 } else { 0 };
                let next = failures.of_next_message(spent, self.time.now().wall);
                self.scheduler.inherit_failures(&attempt.key, next);
            }
            return self.give_up(handle, Reason::RetriesExhausted, Some(words));
        }
        self.reporter
            .attempt_failed(entry, reason, detail.as_deref(), &self.time);
        let id = entry.message.id;
        let is_bypassed = is_exhausted
            && failures.unproven >= MIN_FAILURES_TO_BYPASS
            && self
                .scheduler
                .next_after(&attempt.key, entry.position())
                .is_some()
            && self
                .breaker
                .bypass(BypassedMessage { handle, id, words }, &offer, now);
        self.wait(
            attempt,
            DestinationFault::new(FaultKind::Failure, reason, detail),
        );
        if is_bypassed {
            self.window.resume();
        }
    }

    /// Returns all failures of the message; `None` if it only shares the fate of an older one.
    fn count_failure(&mut self, attempt: &Attempt, kind: FaultKind) -> Option<FailedAttempts> {
        if self.is_waiting(attempt) {
            return None;
        }
        let (number, now) = (self.breaker.count(&attempt.key), self.time.now().wall);
        self.entries.update(attempt.handle, |entry| {
            let failures = entry.failures.get_or_insert(FailedAttempts::new(0, now));
            failures.add(number, kind, attempt.offer.others_accepted, now);
            *failures
        })
    }

    /// The message that passes the failing ones of its key, if that is due.
    pub(super) fn next_bypass(&self) -> Option<Scheduled> {
        let last = self.bypassed_entry(self.breaker.last_bypassed(self.now())?)?;
        matches!(self.scheduler.gate(last.key())?, KeyGate::Until(_)).then_some(())?;
        Some(Scheduled {
            key: last.key().clone(),
            position: self.scheduler.next_after(last.key(), last.position())?,
            class: KeyClass::Safe,
            at: Duration::ZERO,
            kind: OfferKind::Bypass,
        })
    }

    /// If this accepted offer has passed older messages of its key, they are given up. Sending them
    /// again would break the order.
    pub(super) fn blame_bypassed(&mut self, offer: &Offer) {
        if offer.kind != OfferKind::Bypass {
            return;
        }
        for message in self.breaker.take_bypassed() {
            if self.bypassed_entry(&message).is_some() {
                self.give_up(
                    message.handle,
                    Reason::RetriesExhausted,
                    Some(message.words),
                );
            }
        }
    }

    /// An operator or a policy may have removed the message meanwhile.
    fn bypassed_entry(&self, message: &BypassedMessage) -> Option<&LaneEntry> {
        self.entries.get(message.handle).filter(|entry| {
            entry.message.id == message.id && matches!(entry.delivery, DeliveryState::Parked)
        })
    }

    // === waiting ===

    /// Whether a message that was in flight at the same time has let the key wait.
    fn is_waiting(&self, attempt: &Attempt) -> bool {
        matches!(self.scheduler.gate(&attempt.key), Some(KeyGate::Until(at)) if at > self.now())
    }

    /// Lets the key of a message wait, and the binding if the breaker says so.
    fn wait(&mut self, attempt: &Attempt, fault: DestinationFault) {
        let Some(entry) = self.entries.get(attempt.handle) else {
            return;
        };
        let (id, origin, failures) = (entry.message.id, entry.origin, entry.failures);
        let (now, is_waiting) = (self.time.now(), self.is_waiting(attempt));
        self.step_aside(attempt.handle);
        if is_waiting {
            return;
        }
        let delay = |n| {
            let delay = self
                .config
                .overload_delay(failures.map_or(n, |it| n.max(it.count)));
            delay.max(fault.retry_after.unwrap_or_default())
        };
        let retry_at = self
            .scheduler
            .back_off(&attempt.key, now.monotonic, false, delay);
        let hold = BindingHold {
            refusals: Refusals::with_refusal(
                self.breaker.hold().map(|hold| &hold.refusals),
                fault.reason,
                fault.words.clone(),
                now.wall,
                now.wall.after(retry_at.saturating_sub(now.monotonic)),
            ),
            kind: fault.kind,
        };
        let is_new = attempt.offer.kind == OfferKind::Pipelined;
        let asked = fault.retry_after.map(|asked| now.monotonic + asked);
        let first_probe = now.monotonic + self.config.overload_delay(1);
        if let Some(until) = self.breaker.key_waits(hold, is_new, asked, first_probe) {
            self.window.pause(until);
        }
        // A passing fault of another key does not hide the message that waits for long.
        let is_head = attempt.offer.kind == OfferKind::Retry || self.head.held().is_none();
        if is_head && origin != EntryOrigin::Deferred {
            self.head
                .refused(id, fault.reason, fault.words, now, retry_at);
        }
    }

    /// The sink has given a message back. It waits for another offer, in its old position.
    pub(super) fn recalled(&mut self, handle: EntryHandle) {
        let waits = self.entries.get(handle).is_some_and(|entry| {
            entry.deferred_seq().is_some() || self.scheduler.gate(entry.key()).is_some()
        });
        if waits {
            self.step_aside(handle);
        } else {
            self.put_back(handle);
        }
    }

    /// The sink has enough messages of the key. Further ones wait for the answer to the newest.
    pub(super) fn key_busy(&mut self, Attempt { handle, key, .. }: &Attempt) {
        let position = self.entries.get(*handle).map(LaneEntry::position);
        self.step_aside(*handle);
        if self.scheduler.gate(key) != Some(KeyGate::Open)
            && self.scheduler.gate(key) != Some(KeyGate::Answer(*handle))
        {
            return;
        }
        let mut in_flight = self.entries.of(EntryGroup::InFlight).rev();
        let newest = in_flight.find(|(_, it)| it.key() == key && Some(it.position()) < position);
        let gate = newest.map_or_else(
            || KeyGate::Until(self.now() + self.config.overload_delay(1)),
            |(newest, _)| KeyGate::Answer(newest),
        );
        self.scheduler.set_gate(key, gate);
    }
}
