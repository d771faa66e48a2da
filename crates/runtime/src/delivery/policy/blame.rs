//! Who is to blame for an answer without a verdict: the message, its key or the destination.
//!
//! An [ordered connection](super::connection) closes without a reason, so a message is blamed if the
//! connection closes repeatedly after it. [Requests](super::request) fail separately, so a message is
//! blamed if it fails while others are accepted. Only these two policies count attempts (I19).

use std::fmt;
use std::time::Duration;

use bridge_core::{MessageId, Reason, ReasonCode, Topic, Unanswered};

use super::breaker::{BindingHold, BypassedMessage};
use super::{LinkTracker, PolicySettings, Reconnected, SendWindow};
use crate::delivery::order::{
    EntryHandle, EntryOrigin, FailedAttempts, FaultKind, KeyClass, LaneEntries, LaneEntry, Offer,
    Scheduled, Scheduler, SendOrder,
};
use crate::delivery::poison::PoisonEvidence;
use crate::telemetry::ages::AgeTracker;

/// Decides for one lane what has caused a failure. The policy may pause keys and the send window,
/// but only the lane moves messages. Times are monotonic.
pub(crate) trait Blame: fmt::Debug + Send {
    // === what is sent next ===

    /// The probes and bypasses: parked messages whose offers would show who is at fault. They are in
    /// the order of their turns, and may not be due yet.
    fn diagnostic_offers(&self, cx: &DiagnosticContext<'_>) -> Vec<Scheduled>;

    /// Whether a message has to be parked, and be sent as a probe.
    fn needs_probe(&self, _key: &Topic, _size: u64) -> bool {
        false
    }

    /// Whether a key that does not wait goes before the waiting ones.
    fn prefers_queue(&self, _now: Duration) -> bool {
        false
    }

    /// Whether the entry of a parked message has to stay in memory.
    fn needs_entry(&self, _handle: EntryHandle) -> bool {
        false
    }

    /// Whether a further message could be sent beside those in flight.
    fn has_room(&self) -> bool {
        true
    }

    /// When the policy next stops waiting for an answer.
    fn deadline(&self, _now: Duration) -> Option<Duration> {
        None
    }

    // === sending ===

    /// Called before the lane chooses a message. Returns whether it may choose one.
    fn may_choose(&mut self, _cx: &mut BlameContext<'_>) -> bool {
        true
    }

    /// The lane has chosen its next step, which may be a probe.
    fn chosen(&mut self, _is_probe: bool, _now: Duration) {}

    /// Reserves a place for the chosen message. If there is none, the lane is woken later.
    fn admit(&mut self, _now: Duration) -> bool {
        true
    }

    /// The admitted message is sent. The policy may add facts to its offer.
    fn offered(&mut self, attempt: &mut OfferAttempt, cx: &mut BlameContext<'_>);

    // === answers ===

    /// The destination has accepted a message. `is_proof` is false for QoS 0, which has no
    /// acknowledgement.
    fn accepted(&mut self, attempt: &OfferAttempt, is_proof: bool, cx: &mut BlameContext<'_>);

    /// The messages that are at fault if this offer is accepted, because it has bypassed them.
    fn take_bypassed(&mut self, _offer: &Offer) -> Vec<BypassedMessage> {
        Vec::new()
    }

    /// The destination has refused a message, which is now deferred or given up.
    fn refused(&mut self, attempt: &OfferAttempt, reason: Reason, cx: &mut BlameContext<'_>);

    /// The destination has answered, but not with a verdict.
    fn fault(
        &mut self,
        attempt: &mut OfferAttempt,
        fault: &DestinationFault,
        cx: &mut BlameContext<'_>,
    ) -> BlameDecision;

    /// The destination will not answer.
    fn unanswered(
        &mut self,
        attempt: &mut OfferAttempt,
        how: Unanswered,
        cx: &mut BlameContext<'_>,
    ) -> BlameDecision;

    /// A message of a key is given up on suspicion. Forgets that the destination has accepted the key,
    /// and returns whether this was known.
    fn forget(&mut self, _key: &Topic) -> bool {
        false
    }

    /// Called last for each offer, whatever its result was.
    fn ended(&mut self, attempt: &OfferAttempt);

    /// The link has changed. Returns the key on whose refusal the broker has closed the connection.
    fn link_changed(
        &mut self,
        _was_up: bool,
        _reconnected: Option<Reconnected>,
        _cx: &mut BlameContext<'_>,
    ) -> Option<(Topic, Reason)> {
        None
    }

    // === for the status ===

    /// Set while the destination takes none of the messages, although it is connected (I35).
    fn hold(&self, _time: &AgeTracker) -> Option<&BindingHold> {
        None
    }

    /// Whether the session searches for messages on which the broker closes the connection.
    fn is_probing(&self) -> bool {
        false
    }
}

/// What a policy may look at, and what it may change.
#[derive(Debug)]
pub(crate) struct BlameContext<'a> {
    pub(crate) settings: &'a PolicySettings,
    pub(crate) time: &'a AgeTracker,
    pub(crate) link: &'a LinkTracker,
    /// Whether the queue waits until the deferred messages have left.
    pub(crate) queue_waits: bool,
    pub(crate) scheduler: &'a mut Scheduler,
    pub(crate) window: &'a mut SendWindow,
}

/// What [`Blame::diagnostic_offers`] may look at.
pub(crate) struct DiagnosticContext<'a> {
    pub(crate) settings: &'a PolicySettings,
    pub(crate) now: Duration,
    pub(crate) link: &'a LinkTracker,
    pub(crate) entries: &'a LaneEntries,
    pub(crate) scheduler: &'a Scheduler,
    /// Whether other messages could be sent in place of a probe of this class.
    pub(crate) others_wait: &'a dyn Fn(KeyClass) -> bool,
}

/// An offer of a message. The lane keeps the changes of `offer`, `failures` and `evidence`.
#[derive(Debug)]
pub(crate) struct OfferAttempt {
    pub(crate) handle: EntryHandle,
    pub(crate) id: MessageId,
    pub(crate) key: Topic,
    pub(crate) position: SendOrder,
    pub(crate) size: u64,
    pub(crate) is_deferred: bool,
    /// Whether the message was deferred because of a guess, and not because of an explicit refusal.
    pub(crate) was_suspected: bool,
    pub(crate) offer: Offer,
    pub(crate) failures: Option<FailedAttempts>,
    pub(crate) evidence: Option<Box<PoisonEvidence>>,
}

/// An answer without a verdict.
#[derive(Debug)]
pub(crate) struct DestinationFault {
    pub(crate) kind: FaultKind,
    pub(crate) reason: Reason,
    pub(crate) detail: Option<String>,
    /// The pause that the destination asks for.
    pub(crate) retry_after: Option<Duration>,
}

/// What the lane does with a message that has no verdict.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum BlameDecision {
    /// Nothing shows a fault yet. The message waits for another offer, in its old position.
    Requeue,
    /// Like `Requeue`, but a deferred message is not offered before its next retry.
    RequeueUntilRetry,
    /// The destination does not take the message now.
    Retry {
        /// Set if the message waits with its key, while the other keys go on.
        key: Option<KeyBackOff>,
        /// The time of the retry; `None` if the message only waits behind an older one.
        at: Option<Duration>,
    },
    /// The key is refused. The message is deferred, and retried until its retry window is over
    /// (I10).
    Defer(Reason, Option<String>),
    /// Like `Defer`, for a message that has to be stored first. It waits with its key meanwhile.
    DeferWhenStored(KeyBackOff),
    /// The size of the message seems to be refused.
    DeferOversized,
    GiveUp(Reason, String),
}

/// The pause of a key; see [`Scheduler::back_off`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct KeyBackOff {
    pub(crate) until: Duration,
    pub(crate) in_bursts: bool,
}

impl BlameContext<'_> {
    pub(super) fn now(&self) -> Duration {
        self.time.now().monotonic
    }
}

impl OfferAttempt {
    pub(crate) fn new(handle: EntryHandle, entry: &LaneEntry, offer: Offer) -> Self {
        Self {
            handle,
            id: entry.message.id,
            key: entry.key().clone(),
            position: entry.position(),
            size: entry.size(),
            is_deferred: entry.origin == EntryOrigin::Deferred,
            was_suspected: false,
            offer,
            failures: entry.failures,
            evidence: entry.evidence.clone(),
        }
    }

    pub(crate) const fn is_stored(&self) -> bool {
        matches!(self.position, SendOrder::Stored(_))
    }
}

impl DestinationFault {
    pub(crate) const fn new(kind: FaultKind, reason: Reason, detail: Option<String>) -> Self {
        Self {
            kind,
            reason,
            detail,
            retry_after: None,
        }
    }

    /// Whether nobody subscribes to the bundles of the binding. Only a bundle waits after this code.
    pub(crate) fn refuses_bundles(&self) -> bool {
        self.reason == Reason::Broker(ReasonCode::NO_MATCHING_SUBSCRIBERS)
    }

    /// Whether the address of the message is missing or forbidden.
    pub(crate) const fn refuses_address(&self) -> bool {
        matches!(
            (self.kind, self.reason),
            (FaultKind::Address, Reason::Refused(_))
        )
    }
}
