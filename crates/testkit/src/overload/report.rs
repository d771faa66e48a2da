//! The result of a run, and the checks that it has to pass.

use std::time::Duration;

use super::{DestinationFault, Overload};
use crate::{ArrivalCounts, BindingLedger, ScrapedMetrics};

/// The result of [`Overload::run`].
#[derive(Debug)]
pub struct OverloadReport {
    pub(super) settings: Overload,
    /// How many messages were published for the destination with the fault.
    pub published: u64,
    /// The messages that arrived there.
    pub tally: ArrivalCounts,
    /// How many messages were published for the healthy route.
    pub healthy_published: u64,
    /// The messages that arrived there.
    pub healthy: ArrivalCounts,
    /// The 99th percentile of their latency, from the publisher to the subscriber.
    pub healthy_p99: Option<Duration>,
    /// How many messages were in the queue when the fault ended.
    pub backlog: u64,
    /// The longest lag of the publisher behind its schedule. It shows a machine that is too busy.
    pub publisher_lag: Duration,
    /// How many records the bridge wrote to the journal.
    pub journal_records: u64,
    /// The ledger of the binding with the fault, at the end.
    pub ledger: BindingLedger,
    /// The log of the bridge.
    pub log: String,
    /// The metrics of the bridge at the end, as text.
    pub metrics: String,
}

impl OverloadReport {
    /// How many messages did not arrive at the destination with the fault.
    pub fn lost(&self) -> u64 {
        self.published - self.tally.distinct()
    }

    /// The checks that have failed. The p99 of the healthy route has to be below `max_p99`.
    pub fn failures(&self, max_p99: Duration) -> Vec<String> {
        // MQTT does not repeat QoS 0 that was written to a dead connection. The bridge has to count
        // these messages, and to take every message from the source.
        let fault = self.settings.fault;
        let unconfirmed = ScrapedMetrics::parse(&self.metrics)
            .unwrap()
            .whole("bridge_session_unconfirmed_qos0_total", &[])
            .filter(|_| matches!(fault, DestinationFault::HalfOpen | DestinationFault::Halted))
            .unwrap_or(0);
        let not_received = self.published.saturating_sub(self.ledger.received);
        let lost_later = self.lost().saturating_sub(not_received);
        let both = |count: fn(&ArrivalCounts) -> u64| count(&self.tally) + count(&self.healthy);
        let mut failures: Vec<_> = [
            (not_received, "lost at the source"),
            (
                lost_later.saturating_sub(unconfirmed),
                "received but missing",
            ),
            (self.ledger.queued, "still queued"),
            (
                self.healthy_published - self.healthy.distinct(),
                "lost on the healthy route",
            ),
            (both(ArrivalCounts::out_of_order_in_topic), "out of order"),
            (both(ArrivalCounts::damaged), "damaged"),
        ]
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{count} {what}"))
        .collect();
        if self.backlog == 0 && matches!(fault, DestinationFault::Slow | DestinationFault::Halted) {
            failures.push("the surplus was not in the queue".to_owned());
        }
        if let Some(p99) = self.healthy_p99.filter(|p99| *p99 >= max_p99) {
            failures.push(format!("the healthy route has a p99 of {p99:.1?}"));
        }
        failures
    }
}
