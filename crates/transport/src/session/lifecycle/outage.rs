//! Keeps the reason why a session has no connection, for operators.

use std::time::Duration;

use bridge_core::Outage;

use super::SessionLifecycle;
use crate::Endpoint;

const WAITING_FOR_LEASE: &str = "waiting for the lease";

impl SessionLifecycle {
    /// Records why there is no connection. `delay` is the time until the next attempt.
    pub(super) fn record_outage(&self, address: &Endpoint, reason: &str, delay: Duration) {
        let (now, address) = (self.clock.wall(), address.to_string());
        // Some reasons begin with the address.
        let reason = match reason.strip_prefix(&format!("{address}: ")) {
            Some(rest) => rest,
            None => reason,
        };
        let reason = reason.to_owned();
        self.counters.change_outage(|outage| {
            let since = outage.as_ref().map_or(now, |outage| outage.since);
            *outage = Some(Outage {
                since,
                address,
                reason,
                next_attempt: Some(now.after(delay)),
            });
        });
    }

    /// Records that an attempt to connect begins.
    pub(crate) fn record_attempt(&self) {
        self.counters.change_outage(|outage| {
            if let Some(outage) = outage {
                if outage.reason == WAITING_FOR_LEASE {
                    "connecting after the lease was granted".clone_into(&mut outage.reason);
                }
                outage.next_attempt = None;
            }
        });
    }

    /// Records that the session waits for its lease.
    pub(crate) fn record_waiting_for_lease(&self) {
        self.counters.change_outage(|outage| {
            if let Some(outage) = outage {
                WAITING_FOR_LEASE.clone_into(&mut outage.reason);
                outage.next_attempt = None;
            }
        });
    }
}
