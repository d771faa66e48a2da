//! Finds the cause of failures on a connection that carries all messages in their order, such as
//! MQTT (I06, I36).
//!
//! If the connection ends, the [detector](crate::delivery::poison) of the session searches for the message that has
//! caused that. If the broker refuses a message for now, the whole lane waits at first, and then only
//! the key.

use std::time::Duration;

use bridge_core::{Reason, Topic, Unanswered};

use super::{
    Blame, BlameContext, BlameDecision, DestinationFault, DiagnosticContext, KeyBackOff,
    OfferAttempt, Reconnected,
};
use crate::delivery::order::{EntryHandle, KeyClass, KeyGate, OfferKind, Scheduled, Scheduler};
use crate::delivery::poison::{PoisonCause, PoisonDetector, Strike, StrikeKind};
use crate::delivery::session::SessionShare;

/// A message that is refused for now blocks the other keys for about this long. After that only its
/// own key waits, because the broker's quota may apply only to that topic.
const MAX_HEAD_OF_LINE_WAIT: Duration = Duration::from_secs(3);
/// If the connection ends within this time after a refusal, the refusal is taken as the reason.
const AFTER_A_REFUSAL: Duration = Duration::from_secs(2);
/// The refusals that say nothing about the other messages of a topic: the size, the payload format, the
/// retain flag and the QoS (MQTT 5 §2.4).
const MESSAGE_CODES: [u8; 4] = [0x95, 0x99, 0x9A, 0x9B];
/// The retry of an oversized message waits for a connection of this age, but at most for one more
/// `deferred.retry_interval`.
const OVERSIZED_MIN_UPTIME: Duration = Duration::from_secs(10);

/// The policy of one lane. All lanes of a session share one `PoisonDetector`. Times are monotonic.
#[derive(Debug)]
pub(crate) struct ConnectionBlame {
    session: SessionShare,
    /// Whether the admitted message is the only one of its session in flight.
    is_admitted_alone: bool,
    isolated: Option<IsolatedOffer>,
    /// The latest refusal and its time, if no message was accepted since.
    refusal: Option<(Topic, Reason, Duration)>,
}

/// A message that is sent alone.
#[derive(Debug)]
struct IsolatedOffer {
    handle: EntryHandle,
    key: Topic,
    kind: OfferKind,
    /// Until when the other messages wait for its answer.
    until: Duration,
}

impl ConnectionBlame {
    pub(crate) const fn new(session: SessionShare) -> Self {
        Self {
            session,
            is_admitted_alone: false,
            isolated: None,
            refusal: None,
        }
    }

    fn is_alone(&self, attempt: &OfferAttempt) -> bool {
        (self.isolated.as_ref()).is_some_and(|it| it.handle == attempt.handle)
    }

    /// A suspect is in flight beside other messages, and may never be answered. Its key does not wait
    /// for the answer, if the broker has accepted that key before.
    fn release_key(&self, key: &Topic, kind: OfferKind, scheduler: &mut Scheduler) {
        if !matches!(kind, OfferKind::SizeProbe | OfferKind::Oversized)
            && (self.session).detector(|detector| detector.last_accepted(key).is_some())
            && scheduler.refusal(key).is_none()
        {
            scheduler.set_gate(key, KeyGate::Open);
        }
    }

    fn strike(
        &self,
        attempt: &mut OfferAttempt,
        kind: StrikeKind,
        cx: &BlameContext<'_>,
    ) -> BlameDecision {
        let strike = Strike {
            topic: &attempt.key,
            size: attempt.size,
            kind,
            connected_at: cx.link.offered_on_since(),
            sent_at: attempt.offer.at,
            now: cx.now(),
            retry_interval: cx.settings.retry_interval,
            retry_window: cx.settings.retry_window,
        };
        let evidence = attempt.evidence.get_or_insert_default();
        let cause = self.session.detector(|detector| {
            let cause = detector.strike(evidence, &strike, |n| cx.settings.delay(n));
            if cx.link.get().is_up() && !cx.link.is_unchanged() {
                // The reconnect was reported before this answer, when the detector did not know of
                // the lost probe yet. So report it again.
                detector.reconnected(cx.link.up_since());
            }
            cause
        });
        // The queue waits for this message, so no other message can show that the connection works.
        // Count the close as a refusal without that evidence.
        let blocks_queue = kind == StrikeKind::KnownTopic && cx.queue_waits;
        match cause.or(blocks_queue.then_some(PoisonCause::Topic)) {
            None => BlameDecision::RequeueUntilRetry,
            Some(PoisonCause::Topic) => {
                let why = "a guess: the connection ends whenever this message is sent";
                BlameDecision::Defer(Reason::SuspectedRefusal, Some(why.to_owned()))
            }
            Some(PoisonCause::Size) => BlameDecision::DeferOversized,
            // The message was retried from the queue for its whole retry window, so it is not
            // deferred.
            Some(PoisonCause::Message) => {
                let why =
                    "the broker accepts later messages of this topic, but never answers this one";
                BlameDecision::GiveUp(Reason::SuspectedRefusal, why.to_owned())
            }
        }
    }
}

impl Blame for ConnectionBlame {
    fn diagnostic_offers(&self, cx: &DiagnosticContext<'_>) -> Vec<Scheduled> {
        let plan = |probe: Scheduled| {
            let busy = self.session.turn_deadline().is_none() && (cx.others_wait)(probe.class);
            (self.session).detector(|detector| plan_probe(probe, detector, busy, cx))
        };
        cx.scheduler.probes().filter_map(plan).collect()
    }

    fn needs_probe(&self, key: &Topic, size: u64) -> bool {
        (self.session).detector(|detector| detector.needs_probe(key, size))
    }

    fn has_room(&self) -> bool {
        self.isolated.is_none() && self.session.has_room()
    }

    fn deadline(&self, now: Duration) -> Option<Duration> {
        let isolation = self.isolated.as_ref().map(|it| it.until);
        let deadlines = isolation.into_iter().chain(self.session.turn_deadline());
        deadlines.filter(|at| *at > now).min()
    }

    /// Lets other messages go on if a message that is sent alone gets no answer.
    fn may_choose(&mut self, cx: &mut BlameContext<'_>) -> bool {
        if let Some(isolated) = self.isolated.take_if(|it| it.until <= cx.now()) {
            self.session.end_isolation();
            self.release_key(&isolated.key, isolated.kind, cx.scheduler);
        }
        self.isolated.is_none()
    }

    fn chosen(&mut self, is_probe: bool, now: Duration) {
        if is_probe {
            self.session.request_turn(now);
        } else {
            self.session.release_turn();
        }
    }

    fn admit(&mut self, now: Duration) -> bool {
        let alone = self.session.begin(now);
        self.is_admitted_alone = alone == Some(true);
        alone.is_some()
    }

    fn offered(&mut self, attempt: &mut OfferAttempt, cx: &mut BlameContext<'_>) {
        let kind = attempt.offer.kind;
        if self.is_admitted_alone {
            // A broker that refuses by closing the connection does so at once. Allow 2 s, plus the
            // time to send the message (at most 64 kB of it) at 64 kbit/s.
            let timeout = Duration::from_millis(2_000 + attempt.size.min(64_000) / 8);
            self.isolated = Some(IsolatedOffer {
                handle: attempt.handle,
                key: attempt.key.clone(),
                kind,
                until: attempt.offer.at + timeout,
            });
        } else if kind == OfferKind::Probe {
            self.release_key(&attempt.key, kind, cx.scheduler);
        }
    }

    fn accepted(&mut self, attempt: &OfferAttempt, is_proof: bool, cx: &mut BlameContext<'_>) {
        let OfferAttempt { key, offer, .. } = attempt;
        if attempt.was_suspected && offer.kind.is_probe() {
            self.session.detector(PoisonDetector::was_wrong);
            cx.scheduler.retry_suspected(cx.now());
        }
        (self.session).accepted(is_proof.then_some((key, attempt.size)));
        // While the broker closes one connection, the others still answer the messages that they have.
        (self.refusal).take_if(|(.., at)| !cx.link.has_several_connections() || offer.at > *at);
        match (offer.kind, &attempt.evidence) {
            (OfferKind::SizeProbe, Some(evidence)) => cx.scheduler.suspect(key, evidence.clone()),
            (OfferKind::Probe, evidence) => {
                (self.session).detector(|detector| detector.probe_answered(evidence.is_some()));
            }
            _ => {}
        }
    }

    fn refused(&mut self, attempt: &OfferAttempt, reason: Reason, cx: &mut BlameContext<'_>) {
        self.refusal = Some((attempt.key.clone(), reason, cx.now()));
        if attempt.offer.kind.is_probe() {
            (self.session).detector(|detector| detector.probe_answered(false));
        }
    }

    fn fault(
        &mut self,
        attempt: &mut OfferAttempt,
        fault: &DestinationFault,
        cx: &mut BlameContext<'_>,
    ) -> BlameDecision {
        if fault.refuses_address() {
            return BlameDecision::Defer(fault.reason, fault.detail.clone());
        }
        let (key, offer, now, settings) = (&attempt.key, attempt.offer, cx.now(), cx.settings);
        let window = &mut *cx.window;
        if fault.refuses_bundles() {
            // No other key could pass, so the whole lane waits and keeps its order.
            if offer.round == window.round() {
                let refusals = window.shrink(key, now);
                window.pause(now + settings.overload_delay(refusals));
            }
            let at = Some(window.retry_at());
            return BlameDecision::Retry { key: None, at };
        }
        // A refusal says nothing about the other keys if its key already waits, or if the key is
        // refused again and again while others are accepted.
        let is_repeated = offer.was_parked
            || (window.was_reduced_by(key) && window.refused_for(now) >= MAX_HEAD_OF_LINE_WAIT);
        let only_the_key = offer.kind != OfferKind::Pipelined
            || matches!(cx.scheduler.gate(key), Some(KeyGate::Until(_)))
            || (window.take_others_flow() && is_repeated);
        let refusals =
            (!only_the_key && offer.round == window.round()).then(|| window.shrink(key, now));
        // If a key is already parked, the order between keys is already lost. Blocking the whole
        // lane would not preserve it.
        let has_waited = window.refused_for(now) >= MAX_HEAD_OF_LINE_WAIT
            || cx.scheduler.oldest_stored().is_some();
        let steps_aside = offer.was_parked || has_waited;
        let pause =
            refusals.map(|n| now + settings.overload_delay(if steps_aside { 1 } else { n }));
        if let Some(until) = pause {
            window.pause(until);
        }
        let key = steps_aside.then(|| KeyBackOff {
            until: (cx.scheduler).retry_time(key, now, |n| settings.overload_delay(n)),
            in_bursts: true,
        });
        let at = pause.max(key.map(|key| key.until));
        BlameDecision::Retry { key, at }
    }

    fn unanswered(
        &mut self,
        attempt: &mut OfferAttempt,
        how: Unanswered,
        cx: &mut BlameContext<'_>,
    ) -> BlameDecision {
        if how == Unanswered::TooSlow {
            if attempt.is_stored() {
                return BlameDecision::DeferOversized;
            }
            return BlameDecision::DeferWhenStored(KeyBackOff {
                until: cx.now() + cx.settings.overload_delay(1),
                in_bursts: false,
            });
        }
        let (alone, kind) = (self.is_alone(attempt), attempt.offer.kind);
        let closed = how == Unanswered::MayHaveBeenSent;
        if closed && !(alone && kind.is_probe()) {
            self.session.slow_start();
        }
        let timed_out = how == Unanswered::TimedOut;
        let is_known = cx.scheduler.closes(&attempt.key);
        let strike = match kind {
            _ if !(timed_out || (closed && alone)) => return BlameDecision::RequeueUntilRetry,
            OfferKind::SizeProbe => StrikeKind::SizeProbe,
            OfferKind::Oversized => StrikeKind::KnownSize,
            OfferKind::Probe if is_known => StrikeKind::KnownTopic,
            OfferKind::Probe if timed_out => StrikeKind::TimedOut,
            OfferKind::Probe => StrikeKind::Probe,
            _ if timed_out => {
                // The first timeout is no strike. The message is sent alone next time.
                attempt.evidence = Some(Box::default());
                return BlameDecision::RequeueUntilRetry;
            }
            _ => StrikeKind::Unplanned,
        };
        self.strike(attempt, strike, cx)
    }

    fn forget(&mut self, key: &Topic) -> bool {
        self.session.detector(|detector| detector.forget(key))
    }

    fn ended(&mut self, attempt: &OfferAttempt) {
        let alone = self.isolated.take_if(|it| it.handle == attempt.handle);
        (self.session).end(alone.is_some() && attempt.offer.kind.is_probe());
    }

    fn link_changed(
        &mut self,
        was_up: bool,
        reconnected: Option<Reconnected>,
        cx: &mut BlameContext<'_>,
    ) -> Option<(Topic, Reason)> {
        let now = cx.now();
        (self.refusal).take_if(|(.., at)| was_up && now.saturating_sub(*at) >= AFTER_A_REFUSAL);
        let refusal = self.refusal.take_if(|_| cx.link.get().is_up());
        let cause = refusal.filter(|_| reconnected == Some(Reconnected::AfterRefusal));
        reconnected?;
        self.session.detector(|detector| {
            if let Some((.., at)) = cause {
                detector.connection_spent(at);
            }
            detector.reconnected(cx.link.up_since());
        });
        let (key, reason, _) = cause?;
        let is_about_message =
            matches!(reason, Reason::Broker(code) if MESSAGE_CODES.contains(&code.get()));
        (!is_about_message).then_some((key, reason))
    }

    fn is_probing(&self) -> bool {
        self.session.detector(|detector| detector.is_probing())
    }
}

/// When a probe may be sent, and with which message. `busy` says that other messages could be sent.
fn plan_probe(
    mut probe: Scheduled,
    detector: &PoisonDetector,
    busy: bool,
    cx: &DiagnosticContext<'_>,
) -> Option<Scheduled> {
    if busy && !detector.connection_works() {
        return None;
    }
    let (up_since, retry_interval) = (cx.link.up_since(), cx.settings.retry_interval);
    let at = match (probe.class, cx.scheduler.evidence(&probe.key)) {
        (KeyClass::Oversized, _) => {
            let latest = probe.at.saturating_add(retry_interval);
            (up_since + OVERSIZED_MIN_UPTIME).clamp(probe.at, latest)
        }
        (KeyClass::Closing, _) => probe.at.max(detector.next_retry_at(retry_interval)),
        (KeyClass::Suspect, _) if detector.blames_line() => {
            probe.at = Duration::ZERO;
            probe.kind = OfferKind::Retry;
            return Some(probe);
        }
        (KeyClass::Suspect, Some(evidence)) if !detector.is_conclusive(evidence) => {
            let at = probe.at.max(up_since + evidence.min_uptime());
            let size = detector
                .size_to_probe(evidence)
                .filter(|_| at.max(detector.next_probe_at(busy)) <= cx.now);
            if let Some(smaller) =
                size.and_then(|size| cx.scheduler.first_smaller(&probe.key, size))
            {
                (probe.position, probe.kind) = (smaller, OfferKind::SizeProbe);
            }
            at
        }
        (KeyClass::Untried, _) if !detector.is_probing() => {
            probe.kind = OfferKind::Retry;
            return Some(probe);
        }
        _ => Duration::ZERO,
    };
    probe.at = at.max(detector.next_probe_at(busy));
    Some(probe)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bridge_core::ReasonCode;

    use super::*;
    use crate::delivery::order::FaultKind;
    use crate::delivery::poison::PoisonEvidence;
    use crate::delivery::policy::fixture::BlameFixture;
    use crate::delivery::session::SinkSession;

    fn fixture() -> BlameFixture<ConnectionBlame> {
        let share = Arc::new(SinkSession::default()).join(Arc::default());
        BlameFixture::new(ConnectionBlame::new(share))
    }

    /// Sends a probe of the key `bad`, on which the broker closes. Returns the decision.
    fn probe(
        fixture: &mut BlameFixture<ConnectionBlame>,
        evidence: &mut Option<Box<PoisonEvidence>>,
    ) -> BlameDecision {
        fixture.blame.chosen(true, Duration::ZERO);
        let mut attempt = fixture.offer("bad", OfferKind::Probe);
        attempt.evidence = evidence.take();
        let decision = fixture.unanswered(&mut attempt, Unanswered::MayHaveBeenSent);
        *evidence = attempt.evidence;
        decision
    }

    #[test]
    fn i06_a_key_is_blamed_at_the_third_close_if_others_are_accepted_in_between() {
        let (mut fixture, mut evidence) = (fixture(), None);
        let decisions = [(); 3].map(|()| {
            fixture.accept("good");
            probe(&mut fixture, &mut evidence)
        });
        assert!(matches!(
            decisions,
            [
                BlameDecision::RequeueUntilRetry,
                BlameDecision::RequeueUntilRetry,
                BlameDecision::Defer(Reason::SuspectedRefusal, _)
            ]
        ));
    }

    #[test]
    fn i06_an_outage_alone_blames_no_message() {
        let (mut fixture, mut evidence) = (fixture(), None);
        fixture.accept("good");
        for _ in 0..100 {
            assert_eq!(
                probe(&mut fixture, &mut evidence),
                BlameDecision::RequeueUntilRetry
            );
        }
    }

    #[test]
    fn i06_others_wait_two_seconds_for_a_message_that_is_sent_alone() {
        let mut fixture = fixture();
        fixture.blame.chosen(true, Duration::ZERO);
        fixture.offer("bad", OfferKind::Probe);
        for (millis, may_choose) in [(1_900, false), (2_100, true)] {
            fixture.advance_to(millis);
            assert_eq!(fixture.with(Blame::may_choose), may_choose);
        }
    }

    #[test]
    fn i06_a_key_over_its_quota_stops_blocking_other_keys_after_three_seconds() {
        let quota = Reason::Broker(ReasonCode::new(0x97));
        let fault = DestinationFault::new(FaultKind::Overload, quota, None);
        let mut fixture = fixture();
        let decisions = [0, 2_900, 3_000].map(|millis| {
            fixture.advance_to(millis);
            let mut attempt = fixture.offer("a", OfferKind::Pipelined);
            let decision = fixture.fault(&mut attempt, &fault);
            matches!(decision, BlameDecision::Retry { key: Some(_), .. })
        });
        assert_eq!(decisions, [false, false, true]);
    }

    #[test]
    fn i08_bundles_without_a_subscriber_wait_together_and_ever_longer() {
        let nobody = Reason::Broker(ReasonCode::NO_MATCHING_SUBSCRIBERS);
        let fault = DestinationFault::new(FaultKind::Overload, nobody, None);
        let mut fixture = fixture();
        let (mut now, mut attempts) = (Duration::ZERO, 0);
        while now < Duration::from_hours(1) {
            fixture.advance_to(u64::try_from(now.as_millis()).unwrap());
            let mut attempt = fixture.offer("a", OfferKind::Pipelined);
            let decision = fixture.fault(&mut attempt, &fault);
            let BlameDecision::Retry { key: None, at } = decision else {
                panic!("{decision:?} after {now:?}");
            };
            now = at.unwrap();
            attempts += 1;
            assert!(attempts < 300, "{attempts} attempts within {now:?}");
        }
    }
}
