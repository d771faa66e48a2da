//! What a lane knows about the connection to its destination.

use std::time::Duration;

use bridge_core::{LinkState, Reason, Topic};

use super::entry::SendOrder;

/// If the connection ends within this time after a refusal, the refusal is taken as the reason.
const AFTER_A_REFUSAL: Duration = Duration::from_secs(2);

/// A refusal with a reason code: the key, the reason and the monotonic time.
pub(super) type RecentRefusal = (Topic, Reason, Duration);

/// The link of a lane.
#[derive(Debug)]
pub(super) struct LinkTracker {
    link: LinkState,
    /// When the latest connection began, on the monotonic clock.
    up_since: Duration,
    /// When the latest outage ended, on the monotonic clock. An overload is no outage.
    outage_ended: Duration,
    /// The connection of the latest offer, and when it began.
    offered_on: (LinkState, Duration),
    /// The latest refusal, if no message was accepted since.
    refusal: Option<RecentRefusal>,
    /// The latest accepted message.
    accepted: Option<SendOrder>,
}

/// Why there is a new connection.
#[derive(Debug)]
pub(super) enum Reconnected {
    AfterOutage,
    /// The broker has closed the connection because of a refusal; maybe this one.
    AfterRefusal(Option<RecentRefusal>),
}

impl LinkTracker {
    pub(super) const fn new() -> Self {
        Self {
            link: LinkState::Down,
            up_since: Duration::ZERO,
            outage_ended: Duration::ZERO,
            offered_on: (LinkState::Down, Duration::ZERO),
            refusal: None,
            accepted: None,
        }
    }

    pub(super) const fn get(&self) -> LinkState {
        self.link
    }

    pub(super) const fn up_since(&self) -> Duration {
        self.up_since
    }

    /// Whether a message that came at the monotonic time `since` has waited through an outage. The
    /// time of a stored message is rounded down to milliseconds.
    pub(super) fn had_outage_after(&self, since: Duration) -> bool {
        since + Duration::from_millis(2) < self.outage_ended
    }

    /// Whether the latest offer was made on the present connection.
    pub(super) fn is_unchanged(&self) -> bool {
        self.offered_on.0 == self.link
    }

    /// When the connection of the latest offer began.
    pub(super) const fn offered_on_since(&self) -> Duration {
        self.offered_on.1
    }

    pub(super) const fn offered(&mut self) {
        self.offered_on = (self.link, self.up_since);
    }

    pub(super) fn refused(&mut self, refusal: RecentRefusal) {
        self.refusal = Some(refusal);
    }

    pub(super) fn accepted(&mut self, position: SendOrder) {
        (self.refusal, self.accepted) = (None, Some(position));
    }

    /// Whether the latest accepted message is newer than the one at `position`.
    pub(super) fn has_accepted_after(&self, position: SendOrder) -> bool {
        self.accepted > Some(position)
    }

    /// The link has changed. Returns `None` unless there is a new connection.
    pub(super) fn changed(&mut self, link: LinkState, now: Duration) -> Option<Reconnected> {
        let before = std::mem::replace(&mut self.link, link);
        if before.is_up() {
            self.refusal
                .take_if(|(.., at)| now.saturating_sub(*at) >= AFTER_A_REFUSAL);
        }
        let LinkState::Up {
            after_refusal,
            idle_for,
            ..
        } = link
        else {
            return None;
        };
        self.up_since = now.saturating_sub(idle_for);
        if before != LinkState::Overloaded {
            self.outage_ended = now;
        }
        let refusal = self.refusal.take();
        match before {
            LinkState::Overloaded => None,
            _ if after_refusal => Some(Reconnected::AfterRefusal(refusal)),
            _ => Some(Reconnected::AfterOutage),
        }
    }
}
