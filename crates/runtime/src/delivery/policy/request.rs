//! Finds the cause of failures at a destination that answers each request separately, and keeps
//! only the order within each key (I35).
//!
//! After a fault, the key of the message always waits. The [breaker](super::breaker) decides
//! whether the whole binding waits too. For the design see `docs/dev/design-delivery.md#when-a-request-fails`.

use std::time::Duration;

use bridge_core::{Reason, Unanswered};

use super::breaker::{BindingHold, BypassedMessage, CircuitBreaker};
use super::{
    Blame, BlameContext, BlameDecision, DestinationFault, DiagnosticContext, KeyBackOff,
    OfferAttempt,
};
use crate::delivery::order::{
    EntryHandle, FailedAttempts, FaultKind, KeyClass, KeyGate, Offer, OfferKind, Scheduled,
};
use crate::delivery::refusals::Refusals;
use crate::telemetry::ages::AgeTracker;

/// The longest pause that a destination can ask for.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(3_600);
/// A message is bypassed only after this many failures in a row, even if `max_attempts` is lower.
const MIN_FAILURES_TO_BYPASS: u32 = 3;
/// The binding is reported as blocked only when faults have lasted this long. Usually the first
/// retry or the next message is accepted before that.
const MIN_HOLD: Duration = Duration::from_secs(1);
/// An accepted message proves for this long that the destination works. Within this time, a key
/// whose retry window is over needs no further proof to give up a failing message.
const EVIDENCE_LASTS: Duration = Duration::from_secs(10);

/// The faults of one binding.
#[derive(Debug, Default)]
pub(crate) struct RequestBlame {
    breaker: CircuitBreaker,
    /// The end of [`EVIDENCE_LASTS`], on the monotonic clock.
    evidence_until: Duration,
}

impl RequestBlame {
    /// The address of the message is missing or forbidden. If the address depends on the message,
    /// the key is deferred. If all messages have the same address, the binding waits, unless it
    /// turns out that other messages are accepted.
    fn address_refused(
        &mut self,
        attempt: &mut OfferAttempt,
        fault: &DestinationFault,
        cx: &mut BlameContext<'_>,
    ) -> BlameDecision {
        let settings = cx.settings;
        if !attempt.is_deferred && settings.fixed_address {
            let failures = self.count_failure(attempt, FaultKind::Address, cx);
            if failures.is_none_or(|failures| failures.refused < settings.max_attempts) {
                return self.wait(attempt, fault, cx);
            }
        }
        if attempt.is_stored() {
            return BlameDecision::Defer(fault.reason, fault.detail.clone());
        }
        let delay = |n| settings.overload_delay(n);
        BlameDecision::DeferWhenStored(KeyBackOff {
            until: cx.scheduler.retry_time(&attempt.key, cx.now(), delay),
            in_bursts: false,
        })
    }

    /// The destination has failed on a message, which may be the cause.
    fn failed(
        &mut self,
        attempt: &mut OfferAttempt,
        fault: &DestinationFault,
        cx: &mut BlameContext<'_>,
    ) -> BlameDecision {
        let (offer, now) = (attempt.offer, cx.now());
        let (max_attempts, window) = (cx.settings.max_attempts, cx.settings.retry_window);
        if offer.kind == OfferKind::Bypass {
            self.breaker.bypass_failed(&offer, window, now);
        }
        let Some(failures) = self.count_failure(attempt, FaultKind::Failure, cx) else {
            return self.wait(attempt, fault, cx);
        };
        let detail = match &fault.detail {
            Some(detail) => format!("{}: {detail}", fault.reason),
            None => fault.reason.to_string(),
        };
        let is_exhausted = failures.spent.saturating_add(failures.unproven) >= max_attempts;
        let is_over = cx.time.age_of_refusal(failures.since) >= window;
        let is_overdue = is_exhausted
            && failures.count >= max_attempts
            && offer.kind != OfferKind::Bypass
            && is_over;
        if failures.count == 1 && failures.spent == 0 && !is_over {
            // A healthy key has begun to fail, so the destination may be at fault now.
            self.evidence_until = Duration::ZERO;
        }
        let is_last_attempt = is_over && failures.spent.saturating_add(1) >= max_attempts;
        let is_proved =
            failures.spent >= max_attempts || (is_last_attempt && now < self.evidence_until);
        if is_proved || (is_overdue && self.breaker.gives_up(window, now)) {
            if failures.spent > 0 || is_proved {
                // If the key has failed for the whole retry window, each further message of it gets
                // only one attempt.
                let spent = if is_over { max_attempts - 1 } else { 0 };
                let next = failures.of_next_message(spent, cx.time.now().wall);
                cx.scheduler.inherit_failures(&attempt.key, next);
            }
            return BlameDecision::GiveUp(Reason::RetriesExhausted, detail);
        }
        let (handle, id) = (attempt.handle, attempt.id);
        let is_bypassed = is_exhausted
            && failures.unproven >= MIN_FAILURES_TO_BYPASS
            && (cx.scheduler.next_after(&attempt.key, attempt.position)).is_some()
            && (self.breaker).bypass(BypassedMessage { handle, id, detail }, &offer, now);
        let decision = self.wait(attempt, fault, cx);
        if is_bypassed {
            cx.window.resume();
        }
        decision
    }

    /// Counts a failure, and returns all failures of the message. Counts nothing and returns `None`
    /// if the key already waits because an older message has failed.
    fn count_failure(
        &mut self,
        attempt: &mut OfferAttempt,
        kind: FaultKind,
        cx: &BlameContext<'_>,
    ) -> Option<FailedAttempts> {
        if cx.scheduler.waits_after(&attempt.key, cx.now()) {
            return None;
        }
        let (number, now) = (self.breaker.count(&attempt.key), cx.time.now().wall);
        let failures = attempt.failures.get_or_insert(FailedAttempts::new(0, now));
        failures.add(number, kind, attempt.offer.others_accepted, now);
        Some(*failures)
    }

    /// Lets the key of a message wait, and the binding if the breaker says so.
    fn wait(
        &mut self,
        attempt: &OfferAttempt,
        fault: &DestinationFault,
        cx: &mut BlameContext<'_>,
    ) -> BlameDecision {
        let (now, settings) = (cx.time.now(), cx.settings);
        let asked = fault.retry_after.map(|asked| asked.min(MAX_RETRY_AFTER));
        let delay = |n: u32| {
            let failures = attempt.failures.map_or(n, |it| n.max(it.count));
            settings
                .overload_delay(failures)
                .max(asked.unwrap_or_default())
        };
        let until = cx.scheduler.retry_time(&attempt.key, now.monotonic, delay);
        let in_bursts = false;
        let key = Some(KeyBackOff { until, in_bursts });
        if cx.scheduler.waits_after(&attempt.key, now.monotonic) {
            return BlameDecision::Retry { key, at: None };
        }
        let hold = BindingHold {
            refusals: Refusals::with_refusal(
                self.breaker.hold().map(|hold| &hold.refusals),
                fault.reason,
                fault.detail.clone(),
                now.wall,
                now.wall.after(until.saturating_sub(now.monotonic)),
            ),
            kind: fault.kind,
        };
        let is_new = attempt.offer.kind == OfferKind::Pipelined;
        let asked = asked.map(|asked| now.monotonic + asked);
        let first_probe = now.monotonic + settings.overload_delay(1);
        if let Some(until) = self.breaker.key_waits(hold, is_new, asked, first_probe) {
            cx.window.pause_and_recall(until);
        }
        let at = Some(until);
        BlameDecision::Retry { key, at }
    }

    /// The destination has given a verdict, so the binding does not wait any more.
    fn destination_works(&mut self, cx: &mut BlameContext<'_>) {
        let (was_open, not_before) = (self.breaker.close(), self.breaker.not_before());
        if was_open {
            cx.scheduler.retry_all_by(KeyClass::Safe, Duration::ZERO);
        }
        if was_open || not_before > cx.now() {
            cx.window.pause(not_before);
        }
    }

    /// The message that passes the failing ones of its key, if that is due.
    fn next_bypass(&self, cx: &DiagnosticContext<'_>) -> Option<Scheduled> {
        let last = self.breaker.last_bypassed(cx.now)?.entry(cx.entries)?;
        matches!(cx.scheduler.gate(last.key())?, KeyGate::Until(_)).then_some(())?;
        Some(Scheduled {
            key: last.key().clone(),
            position: cx.scheduler.next_after(last.key(), last.position())?,
            class: KeyClass::Safe,
            at: Duration::ZERO,
            kind: OfferKind::Bypass,
        })
    }
}

impl Blame for RequestBlame {
    /// This policy creates no probes. The scheduler has some only if messages were deferred before
    /// a restart, when the binding still used an ordered connection.
    fn diagnostic_offers(&self, cx: &DiagnosticContext<'_>) -> Vec<Scheduled> {
        let bypass = self.next_bypass(cx).into_iter();
        bypass.chain(cx.scheduler.probes()).collect()
    }

    fn prefers_queue(&self, now: Duration) -> bool {
        self.breaker.prefers_queue(now)
    }

    fn needs_entry(&self, handle: EntryHandle) -> bool {
        self.breaker.bypasses(handle)
    }

    fn offered(&mut self, attempt: &mut OfferAttempt, cx: &mut BlameContext<'_>) {
        let offer = &mut attempt.offer;
        offer.faults = self.breaker.faults();
        offer.others_accepted =
            (attempt.failures).is_some_and(|it| self.breaker.has_accepted_after(it.latest));
        if let Some(at) = (self.breaker).offered(offer, |n| cx.settings.overload_delay(n)) {
            cx.window.pause(at);
        }
    }

    fn accepted(&mut self, attempt: &OfferAttempt, _is_proof: bool, cx: &mut BlameContext<'_>) {
        self.breaker.accepted(&attempt.offer);
        self.evidence_until = cx.now() + EVIDENCE_LASTS;
        self.destination_works(cx);
    }

    /// The lane gives these messages up. A later message of their key was accepted, so sending them
    /// again would break the order.
    fn take_bypassed(&mut self, offer: &Offer) -> Vec<BypassedMessage> {
        match offer.kind {
            OfferKind::Bypass => self.breaker.take_bypassed(),
            _ => Vec::new(),
        }
    }

    fn refused(&mut self, _: &OfferAttempt, _: Reason, cx: &mut BlameContext<'_>) {
        self.destination_works(cx);
    }

    fn fault(
        &mut self,
        attempt: &mut OfferAttempt,
        fault: &DestinationFault,
        cx: &mut BlameContext<'_>,
    ) -> BlameDecision {
        match fault.kind {
            FaultKind::Failure => self.failed(attempt, fault, cx),
            _ if fault.refuses_address() => self.address_refused(attempt, fault, cx),
            FaultKind::Address | FaultKind::Overload => {
                self.breaker.count(&attempt.key);
                self.wait(attempt, fault, cx)
            }
        }
    }

    fn unanswered(
        &mut self,
        _: &mut OfferAttempt,
        _: Unanswered,
        _: &mut BlameContext<'_>,
    ) -> BlameDecision {
        BlameDecision::Requeue
    }

    fn ended(&mut self, attempt: &OfferAttempt) {
        self.breaker.answered(&attempt.offer);
    }

    fn hold(&self, time: &AgeTracker) -> Option<&BindingHold> {
        self.breaker.hold().filter(|hold| {
            let lasts = time.now().wall.since(hold.refusals.since) >= MIN_HOLD;
            let is_repeated = lasts && hold.refusals.times > 1;
            match hold.kind {
                FaultKind::Overload => true,
                FaultKind::Address => is_repeated,
                FaultKind::Failure => is_repeated && !self.breaker.has_one_failing_key(),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::Refusal;

    use super::*;
    use crate::delivery::policy::fixture::BlameFixture;

    const FAILED: DestinationFault =
        DestinationFault::new(FaultKind::Failure, Reason::DestinationFailed, None);
    const MISSING: DestinationFault =
        DestinationFault::new(FaultKind::Address, Reason::Refused(Refusal::NotFound), None);

    fn fixture() -> BlameFixture<RequestBlame> {
        BlameFixture::new(RequestBlame::default())
    }

    /// After how many failures a message is given up, if at all. It has three attempts.
    fn failures_until_given_up(others_are_accepted: bool) -> Option<u32> {
        let (mut fixture, mut failures) = (fixture(), None);
        (1..50).find(|_| {
            let mut attempt = fixture.offer_after("bad", OfferKind::Retry, failures);
            let decision = fixture.fault(&mut attempt, &FAILED);
            failures = attempt.failures;
            if others_are_accepted {
                fixture.accept("good");
            }
            matches!(decision, BlameDecision::GiveUp(..))
        })
    }

    #[test]
    fn i35_a_failure_spends_an_attempt_only_if_other_messages_are_accepted() {
        assert_eq!(failures_until_given_up(true), Some(3));
        assert_eq!(failures_until_given_up(false), None);
    }

    #[test]
    fn i35_the_third_failing_key_pauses_the_binding_and_a_verdict_ends_the_pause() {
        let mut fixture = fixture();
        let pauses = ["a", "b", "c"].map(|key| {
            let mut attempt = fixture.offer(key, OfferKind::Pipelined);
            fixture.fault(&mut attempt, &FAILED);
            fixture.window.take_recall() && !fixture.window.retry_at().is_zero()
        });
        assert_eq!(pauses, [false, false, true]);
        fixture.accept("d");
        assert!(fixture.window.retry_at().is_zero());
    }

    #[test]
    fn i35_a_missing_address_is_the_fault_of_the_key_only_if_it_comes_from_the_message() {
        let decide = |fixed_address| {
            let mut fixture = fixture();
            fixture.settings.fixed_address = fixed_address;
            let mut attempt = fixture.offer("a", OfferKind::Pipelined);
            fixture.fault(&mut attempt, &MISSING)
        };
        assert!(matches!(decide(false), BlameDecision::DeferWhenStored(_)));
        assert!(matches!(decide(true), BlameDecision::Retry { .. }));
    }

    #[test]
    fn a_destination_can_ask_for_a_pause_of_an_hour_at_most() {
        let mut fixture = fixture();
        let fault = DestinationFault {
            retry_after: Some(Duration::MAX),
            ..DestinationFault::new(FaultKind::Overload, Reason::DestinationFailed, None)
        };
        let mut attempt = fixture.offer("a", OfferKind::Pipelined);
        fixture.fault(&mut attempt, &fault);
        assert_eq!(fixture.window.retry_at(), MAX_RETRY_AFTER);
    }
}
