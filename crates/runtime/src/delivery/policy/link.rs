//! What a lane knows about the connection to its destination.

use std::time::Duration;

use bridge_core::LinkState;

/// The link of a lane.
#[derive(Debug)]
pub(crate) struct LinkTracker {
    link: LinkState,
    /// When the latest connection began, on the monotonic clock.
    up_since: Duration,
    /// Whether the link had several connections when it was last up.
    has_several_connections: bool,
    /// When the latest outage ended, on the monotonic clock. An overload is no outage.
    outage_ended: Duration,
    /// The connection of the latest offer, and when it began.
    offered_on: (LinkState, Duration),
}

/// Why there is a new connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reconnected {
    AfterOutage,
    /// The broker has closed the connection because of a refusal.
    AfterRefusal,
}

impl LinkTracker {
    pub(crate) const fn new() -> Self {
        Self {
            link: LinkState::Down,
            up_since: Duration::ZERO,
            has_several_connections: false,
            outage_ended: Duration::ZERO,
            offered_on: (LinkState::Down, Duration::ZERO),
        }
    }

    pub(crate) const fn get(&self) -> LinkState {
        self.link
    }

    pub(crate) const fn has_several_connections(&self) -> bool {
        self.has_several_connections
    }

    pub(crate) const fn up_since(&self) -> Duration {
        self.up_since
    }

    /// Whether a message that came at the monotonic time `since` has waited through an outage. The
    /// time of a stored message is rounded down to milliseconds.
    pub(crate) fn had_outage_after(&self, since: Duration) -> bool {
        since + Duration::from_millis(2) < self.outage_ended
    }

    /// Whether the latest offer was made on the present connection.
    pub(crate) fn is_unchanged(&self) -> bool {
        self.offered_on.0 == self.link
    }

    /// When the connection of the latest offer began.
    pub(crate) const fn offered_on_since(&self) -> Duration {
        self.offered_on.1
    }

    pub(crate) const fn offered(&mut self) {
        self.offered_on = (self.link, self.up_since);
    }

    /// The link has changed. Returns `None` unless there is a new connection.
    pub(crate) fn changed(&mut self, link: LinkState, now: Duration) -> Option<Reconnected> {
        let before = std::mem::replace(&mut self.link, link);
        let LinkState::Up {
            after_refusal,
            idle_for,
            limits,
            ..
        } = link
        else {
            return None;
        };
        self.has_several_connections = limits.connections > 1;
        self.up_since = now.saturating_sub(idle_for);
        if before != LinkState::Overloaded {
            self.outage_ended = now;
        }
        match before {
            LinkState::Overloaded => None,
            _ if after_refusal => Some(Reconnected::AfterRefusal),
            _ => Some(Reconnected::AfterOutage),
        }
    }
}
