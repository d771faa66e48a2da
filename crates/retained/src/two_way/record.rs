//! How the [record](TwoWayState) of a two-way topic changes, and what it says about a replay. For
//! the design see `docs/dev/design-mqtt.md#two-way-routes`.
//!
//! The bridge records a payload before it publishes it. So the record names each message of the bridge that
//! the broker can have, whenever the process ends.
//!
//! With `ordered_by`, a topic is **contested** once a retained message of it was forwarded from this broker
//! to the other one. That message may have replaced a newer one there. So on such a topic, the bridge's own
//! messages have to go back too, and `pending` only says which echo comes last.

use std::sync::Arc;

use bridge_core::{
    BindingKey, OfferState, RetainedDigest, RetainedKey, RetainedOrigin, TopicFilter, TwoWayState,
};

/// A retained message on a topic of a two-way route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TwoWayValue {
    /// Its topic.
    pub key: RetainedKey,
    /// Its payload.
    pub payload: RetainedDigest,
    /// Whether a route brings this topic to a broker that can write it too.
    pub has_partner: bool,
    /// A digest of the bindings that get the messages of this topic.
    pub audience: u32,
    /// Whether this broker decides the order.
    pub is_ordered: bool,
}

/// What a record says about a stored retained message of the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Provenance {
    /// The bridge has published it, and it is the latest one that the bridge has offered.
    Own,
    /// The bridge has offered a newer one since. Even a restore leaves it out.
    Outdated,
    /// A client has published it, and the bindings have it.
    Forwarded,
    /// The bindings may need it.
    Unknown,
}

/// Why a broker sends its retained messages.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum ReplayCause {
    /// The broker may have the subscription already, so new messages may come before the replays.
    #[default]
    Renewal,
    /// The subscription is new. New messages come before its replays only on these filters, which the broker had.
    NewSubscription(Arc<[TopicFilter]>),
    /// A comparison has asked for them, after the backlog. These other bindings get the changed messages.
    Comparison(Arc<[BindingKey]>),
}

/// No replay of the payload before an accepted one can come any more.
pub fn forget_replaced(state: &mut TwoWayState) {
    if state.offer.is_accepted() {
        (state.payload, state.offer) = (state.pending.take(), OfferState::Closed);
    }
}

/// An empty message has come from a broker that may have removed its retain flag. If the broker lacks the topic
/// later, that is no proof of a loss.
pub fn may_have_deleted(state: &mut TwoWayState) {
    let is_echo = state.pending.or(state.payload) == Some(RetainedDigest::of(&[]));
    state.is_written |= state.payload.is_some() && !is_echo;
}

/// Whether the records of a topic at both brokers show two messages that have replaced each other.
pub fn has_crossed(mut one: TwoWayState, mut other: TwoWayState) -> bool {
    forget_replaced(&mut one);
    forget_replaced(&mut other);
    (one.origin, other.origin) == (RetainedOrigin::Bridge, RetainedOrigin::Bridge)
        && one.payload != other.payload
}

/// The history to which the next offer adds its payload.
fn known_history(state: TwoWayState) -> u32 {
    match (state.history, state.origin, state.pending) {
        (0, RetainedOrigin::Client | RetainedOrigin::Forwarded, None) => {
            state.payload.map_or(0, history_bits)
        }
        // The record is from version 0.3.0, so the bridge may have offered any payload.
        (0, ..) => u32::MAX,
        (history, ..) => history,
    }
}

const fn history_bits(payload: RetainedDigest) -> u32 {
    let digest = payload.number();
    1 << (digest % 32) | 1 << (digest / 32 % 32)
}

impl TwoWayValue {
    /// The bridge is about to publish this message. Returns the number for [`Self::answered`].
    pub fn offered(self, state: &mut TwoWayState) -> u8 {
        state.predates_bridge = false;
        state.history = if state.is_contested {
            0
        } else {
            known_history(*state) | history_bits(self.payload)
        };
        if self.is_accepted(*state) {
            return state.number;
        }
        let is_first = state.offer == OfferState::Closed;
        forget_replaced(state);
        let is_repeat = self.provenance(*state) == Provenance::Own
            && (state.pending.is_none() || state.offer != OfferState::Closed);
        if !(is_repeat || state.is_contested) {
            state.offer = if is_first {
                OfferState::Open
            } else {
                OfferState::SeveralOpen
            };
            state.pending = Some(self.payload);
            state.number = state.number.wrapping_add(1);
        }
        state.number
    }

    /// The broker has answered the offer with this `number`. A refused payload stays pending, because it
    /// shows that the message of the broker is outdated.
    pub fn answered(self, state: &mut TwoWayState, number: u8, is_accepted: bool) {
        if self.is_accepted(*state) {
            return;
        }
        forget_replaced(state);
        let is_latest = state.number == number && state.pending == Some(self.payload);
        if state.is_contested {
            // No echo follows a refusal.
            state
                .pending
                .take_if(|it| *it == self.payload && !is_accepted);
            return;
        }
        if is_latest && is_accepted && state.origin == RetainedOrigin::Bridge {
            // The next process may get a replay of the payload before, so the record keeps it for now.
            state.offer = match state.offer {
                OfferState::SeveralOpen => OfferState::SeveralAccepted,
                _ => OfferState::Accepted,
            };
            return;
        }
        if is_latest {
            state.offer = OfferState::Closed;
            state.pending.take_if(|_| is_accepted);
        }
        if is_accepted {
            self.set_own(state);
        }
    }

    /// The broker has sent this message, and it goes to the bindings. `contests` says that it goes to the
    /// other broker of an ordered route. Returns the number for [`Self::settled`].
    pub fn arrived(self, state: &mut TwoWayState, contests: bool) -> u8 {
        forget_replaced(state);
        let (is_known, is_pending) = (self.is(state.payload), self.is(state.pending));
        if state.is_contested {
            state.pending.take_if(|_| is_pending);
        } else if contests || !(is_known || is_pending) {
            (state.pending, state.offer) = (None, OfferState::Closed);
        }
        state.is_contested |= contests;
        if is_pending && !state.is_contested {
            self.set_own(state);
        } else if !is_known || (state.is_contested && state.origin == RetainedOrigin::Bridge) {
            (state.payload, state.origin) = (Some(self.payload), RetainedOrigin::Client);
            state.history = 0;
            state.number = state.number.wrapping_add(1);
        }
        state.number
    }

    /// This is the last replay of its topic. If it has the latest payload, the record need not explain the earlier
    /// ones any more, so a client's message cannot be mistaken for one of them.
    pub fn replayed_last(self, state: &mut TwoWayState) {
        if self.is_accepted(*state) {
            forget_replaced(state);
        }
    }

    /// The broker has sent this replay, which the record does not explain. A comparison decides about it.
    pub fn seen(self, state: &mut TwoWayState) {
        state.predates_bridge |= state.payload.is_none() && state.pending.is_none();
        // An older save can only have a message that the broker has had before.
        state.is_written |= self.is_new_to(*state);
        // An open offer is about to replace it.
        if !matches!(state.offer, OfferState::Open | OfferState::SeveralOpen) {
            self.arrived(state, false);
            state.receivers = self.audience;
        }
    }

    /// Whether a message that may be a replay, and that the record does not explain, is left to a comparison.
    /// Otherwise it crosses as a new message.
    pub fn is_left_to_comparison(self, state: TwoWayState, cause: &ReplayCause) -> bool {
        if !self.has_partner {
            return false;
        }
        if self.is(state.payload)
            && (state.origin == RetainedOrigin::Forwarded || !state.is_written)
        {
            return true;
        }
        match cause {
            _ if state.is_written || self.is_new_to(state) => false,
            ReplayCause::NewSubscription(_) => true,
            // The broker has a message on this topic, so its replay comes before any new one.
            ReplayCause::Comparison(_) => state.origin == RetainedOrigin::Bridge,
            ReplayCause::Renewal => false,
        }
    }

    /// All bindings have stored or delivered this message. A later one with the same payload may still be lost.
    pub fn settled(self, state: &mut TwoWayState, number: u8) {
        if !self.is(state.payload) || state.number != number {
            return;
        }
        if state.origin != RetainedOrigin::Bridge {
            (state.origin, state.receivers) = (RetainedOrigin::Forwarded, self.audience);
            state.predates_bridge = false;
        }
    }

    /// What `state` says about this message, if it is a replay.
    pub fn provenance(self, state: TwoWayState) -> Provenance {
        let is_known = self.is(state.payload);
        let is_own = is_known && state.origin == RetainedOrigin::Bridge;
        if !state.is_contested {
            if self.is(state.pending) {
                return Provenance::Own;
            }
            let is_replaced = match state.offer {
                OfferState::Closed => is_own && state.pending.is_some(),
                OfferState::Open | OfferState::Accepted => is_known,
                // Only the history has the payloads before the latest one.
                OfferState::SeveralOpen | OfferState::SeveralAccepted => !self.is_new_to(state),
            };
            if is_replaced {
                return Provenance::Outdated;
            }
            if is_own {
                return Provenance::Own;
            }
        }
        let is_forwarded =
            (state.origin, state.receivers) == (RetainedOrigin::Forwarded, self.audience);
        if is_known && is_forwarded {
            Provenance::Forwarded
        } else {
            Provenance::Unknown
        }
    }

    /// Whether the other broker needs this echo of a contested topic. It does not if a newer echo follows,
    /// or if the last forwarded message had the same payload.
    pub fn is_needed_echo(self, state: TwoWayState) -> bool {
        state.pending.is_none_or(|latest| latest == self.payload)
            && self.provenance(state) != Provenance::Forwarded
    }

    /// Whether the broker has certainly not had this payload since a client last wrote the topic.
    const fn is_new_to(self, state: TwoWayState) -> bool {
        let bits = history_bits(self.payload);
        state.history != 0 && state.history & bits != bits
    }

    /// Whether the broker has accepted this payload, and may still send an older replay.
    fn is_accepted(self, state: TwoWayState) -> bool {
        state.offer.is_accepted() && self.is(state.pending) && !state.is_contested
    }

    fn is(self, payload: Option<RetainedDigest>) -> bool {
        payload == Some(self.payload)
    }

    const fn set_own(self, state: &mut TwoWayState) {
        state.payload = Some(self.payload);
        state.origin = RetainedOrigin::Bridge;
    }
}
