//! A circuit breaker: decides when faults of a destination pause the whole binding (I35).
//!
//! A single fault pauses only the key of its message. If several keys fail and no message is
//! accepted in between, the destination is at fault. Then the breaker is *open*: the binding sends
//! single messages, with pauses, until one gets a verdict.

use std::num::NonZeroU32;
use std::time::Duration;

use bridge_core::{MessageId, Topic};

use crate::delivery::order::{
    DeliveryState, EntryHandle, FaultKind, LaneEntries, LaneEntry, Offer, OfferKind,
};
use crate::delivery::refusals::Refusals;

/// The breaker opens when this many keys have begun to wait.
const OPENS_AT: u32 = 3;
/// The longest pause of an open breaker. A healthy key may be among the failing ones.
const MAX_PAUSE: Duration = Duration::from_secs(1);
/// A bypass follows the failure before it within this time, or not at all. Otherwise the destination
/// may have recovered in between, and the wrong message would be blamed.
const BYPASS_DEADLINE: Duration = Duration::from_millis(250);
/// After a failed bypass, the next one waits this many times as long as the failed request took.
/// This makes it unlikely that the destination recovers exactly during a bypass.
const BYPASS_PAUSE: u32 = 100;
/// How many messages of a key can be bypassed together.
const MAX_BYPASSED: usize = 4;

/// The faults of one binding. Times are monotonic.
#[derive(Debug, Default)]
pub(super) struct CircuitBreaker {
    faults: u32,
    /// The value of `faults` when the newest of the accepted messages was offered.
    accepted: u32,
    hold: Option<BindingHold>,
    /// How many keys have begun to wait since the latest verdict.
    new_keys: u32,
    /// The number of offers since the breaker opened.
    probes: u32,
    /// The key of the first fault since the latest verdict, and whether all later faults had the
    /// same key.
    failing: Option<(Topic, bool)>,
    /// The destination has asked for a pause until this time.
    not_before: Duration,
    bypass: Option<Bypass>,
    next_bypass: Duration,
    /// When a message was last given up without evidence.
    gave_up_at: Option<Duration>,
}

/// A series of faults with no verdict in between. It begins when a key starts to wait.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BindingHold {
    pub(crate) refusals: Refusals,
    /// The kind of the latest fault.
    pub(crate) kind: FaultKind,
}

/// The first messages of a key have failed too often, and no other key shows whether the destination
/// works. So the message behind them is offered. If it is accepted, they are at fault.
#[derive(Debug)]
struct Bypass {
    failed: Vec<BypassedMessage>,
    /// `None` while the message behind them is in flight.
    deadline: Option<Duration>,
}

#[derive(Debug)]
pub(crate) struct BypassedMessage {
    pub(crate) handle: EntryHandle,
    pub(super) id: MessageId,
    /// Its latest failure.
    pub(crate) detail: String,
}

impl BypassedMessage {
    /// `None` if an operator or a bound has removed the message meanwhile.
    pub(crate) fn entry<'a>(&self, entries: &'a LaneEntries) -> Option<&'a LaneEntry> {
        entries.get(self.handle).filter(|entry| {
            entry.message.id == self.id && matches!(entry.delivery, DeliveryState::Parked)
        })
    }
}

impl CircuitBreaker {
    /// The number of faults so far. Each offer records it, which shows later whether the offer was
    /// made before or after a fault.
    pub(super) const fn faults(&self) -> u32 {
        self.faults
    }

    /// Whether a message was accepted that was offered after the fault with this number.
    pub(super) const fn has_accepted_after(&self, fault: NonZeroU32) -> bool {
        self.accepted >= fault.get()
    }

    pub(super) const fn hold(&self) -> Option<&BindingHold> {
        self.hold.as_ref()
    }

    /// Whether all faults since the latest verdict had the same key.
    pub(super) fn has_one_failing_key(&self) -> bool {
        self.failing.as_ref().is_some_and(|(_, is_only)| *is_only)
    }

    const fn is_open(&self) -> bool {
        self.new_keys >= OPENS_AT
    }

    /// Whether the next offer should use a key that has not failed yet. Every second offer of an
    /// open breaker does, because each waiting key may have a fault of its own.
    pub(super) fn prefers_queue(&self, now: Duration) -> bool {
        self.is_open() && self.probes % 2 == 1 && self.last_bypassed(now).is_none()
    }

    pub(super) const fn not_before(&self) -> Duration {
        self.not_before
    }

    // === events ===

    /// Counts a fault of `key`, and returns its number.
    pub(super) fn count(&mut self, key: &Topic) -> NonZeroU32 {
        let (first, is_only) = self.failing.get_or_insert_with(|| (key.clone(), true));
        *is_only &= first == key;
        let number = NonZeroU32::MIN.saturating_add(self.faults);
        self.faults = number.get();
        number
    }

    /// Records that a key has to wait. `is_new` is false if it was already waiting. `asked` is the
    /// end of a pause that the destination asks for. If the whole binding has to wait, returns
    /// until when.
    pub(super) fn key_waits(
        &mut self,
        hold: BindingHold,
        is_new: bool,
        asked: Option<Duration>,
        first_probe: Duration,
    ) -> Option<Duration> {
        // Another fault of a key that is already failing is no evidence against the destination,
        // unless other keys fail too.
        if !is_new && self.hold.is_none() {
            return None;
        }
        self.hold = Some(hold);
        self.new_keys = self.new_keys.saturating_add(is_new.into());
        let opens = is_new && self.new_keys == OPENS_AT;
        let asked = asked.filter(|_| is_new || self.is_open());
        self.not_before = self.not_before.max(asked.unwrap_or_default());
        (opens || asked.is_some()).then_some(first_probe.max(self.not_before))
    }

    /// Returns when the next offer may follow, if it has to wait. `delay` gives the back-off.
    pub(super) fn offered(
        &mut self,
        offer: &Offer,
        delay: impl Fn(u32) -> Duration,
    ) -> Option<Duration> {
        if let Some(bypass) = self
            .bypass
            .as_mut()
            .filter(|_| offer.kind == OfferKind::Bypass)
        {
            bypass.deadline = None;
        }
        self.is_open().then(|| {
            self.probes = self.probes.saturating_add(1);
            offer.at + delay(self.probes).min(MAX_PAUSE)
        })
    }

    pub(super) fn accepted(&mut self, offer: &Offer) {
        self.accepted = self.accepted.max(offer.faults);
        if offer.faults == self.faults {
            // A message that was sent after the latest fault was accepted, so forget the pause that
            // the destination asked for. An operator may have forced this retry during the pause.
            self.not_before = Duration::ZERO;
        }
    }

    /// The destination has given a verdict. Returns whether the breaker was open.
    pub(super) fn close(&mut self) -> bool {
        let was_open = self.is_open();
        (self.hold, self.failing, self.new_keys, self.probes) = (None, None, 0, 0);
        was_open
    }

    /// An offer has ended, in whatever way.
    pub(super) fn answered(&mut self, offer: &Offer) {
        if offer.kind == OfferKind::Bypass {
            self.bypass.take_if(|bypass| bypass.deadline.is_none());
        }
    }

    // === a message that always fails, without evidence from other keys ===

    /// Whether a message may be given up although nothing shows that it is at fault: only once in
    /// each `window`, and only if no other key fails.
    pub(super) fn gives_up(&mut self, window: Duration, now: Duration) -> bool {
        let gives_up =
            self.has_one_failing_key() && self.gave_up_at.is_none_or(|at| now >= at + window);
        if gives_up {
            // Reset `failing`, so that a different key can count as the only failing key next.
            (self.gave_up_at, self.failing) = (Some(now), None);
        }
        gives_up
    }

    /// A message that was offered as a bypass has failed too.
    pub(super) fn bypass_failed(&mut self, offer: &Offer, window: Duration, now: Duration) {
        let pause = now.saturating_sub(offer.at).saturating_mul(BYPASS_PAUSE);
        self.next_bypass = self.next_bypass.max(now) + pause.min(window);
    }

    /// Lets the next message of a key pass the one that has failed in `offer`, if that is allowed now.
    pub(super) fn bypass(
        &mut self,
        message: BypassedMessage,
        offer: &Offer,
        now: Duration,
    ) -> bool {
        self.bypass
            .take_if(|bypass| bypass.deadline.is_some_and(|at| at < now));
        let deadline = Some(now + BYPASS_DEADLINE);
        match &mut self.bypass {
            Some(bypass)
                if offer.kind == OfferKind::Bypass && bypass.failed.len() < MAX_BYPASSED =>
            {
                bypass.failed.push(message);
                bypass.deadline = deadline;
            }
            None if now >= self.next_bypass && now >= self.not_before => {
                let failed = vec![message];
                self.bypass = Some(Bypass { failed, deadline });
            }
            _ => return false,
        }
        true
    }

    /// If a bypass is due, the last of the failing messages. The bypass offers the next message of
    /// the same key.
    pub(super) fn last_bypassed(&self, now: Duration) -> Option<&BypassedMessage> {
        let bypass = self.bypass.as_ref()?;
        bypass
            .failed
            .last()
            .filter(|_| Some(now) <= bypass.deadline)
    }

    pub(super) fn bypasses(&self, handle: EntryHandle) -> bool {
        let mut failed = self.bypass.iter().flat_map(|bypass| &bypass.failed);
        failed.any(|message| message.handle == handle)
    }

    pub(super) fn take_bypassed(&mut self) -> Vec<BypassedMessage> {
        self.bypass.take().map_or_else(Vec::new, |it| it.failed)
    }
}
