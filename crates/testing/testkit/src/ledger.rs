//! The ledger of a binding, calculated only from its metrics.

use std::fmt;
use std::ops::AddAssign;
use std::time::Duration;

use tokio::time::Instant;

use crate::process::{BridgeProcess, ScrapedMetrics};
use crate::wait::pause;

/// Where the messages of one binding are, according to `/metrics`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the fields' names are those of the metrics")]
pub struct BindingLedger {
    pub received: u64,
    /// Negative if other replicas have taken over messages of this one.
    pub carried_over: i64,
    pub injected: u64,
    pub imported: u64,
    pub delivered: u64,
    pub queued: u64,
    pub deferred: u64,
    pub dead_letters: u64,
    pub dropped: u64,
    pub left: u64,
    pub deleted: u64,
    pub in_progress: u64,
}

impl BindingLedger {
    /// Reads the ledger of one binding.
    ///
    /// # Panics
    /// If a metric is missing that always exists.
    pub fn of(metrics: &ScrapedMetrics, route: &str, binding: &str) -> Self {
        let labels = [("route", route), ("binding", binding)];
        let there = |name: &str| {
            let value = metrics.whole(name, &labels);
            value.unwrap_or_else(|| panic!("no metric {name} of {route}/{binding}"))
        };
        Self {
            received: there("bridge_received_total"),
            carried_over: metrics
                .signed("bridge_carried_over", &labels)
                .expect("the metric bridge_carried_over"),
            injected: there("bridge_injected_total"),
            imported: there("bridge_dead_letters_imported_total"),
            delivered: there("bridge_delivered_total"),
            queued: there("bridge_queue_depth"),
            deferred: there("bridge_queue_deferred"),
            dead_letters: there("bridge_dead_letters"),
            // This metric has one series for each policy that has dropped something.
            dropped: metrics.whole("bridge_dropped_total", &labels).unwrap_or(0),
            left: there("bridge_left_at_source_total"),
            deleted: there("bridge_dead_letters_deleted_total"),
            in_progress: there("bridge_in_progress"),
        }
    }

    /// Waits until the ledger of one binding balances and `condition` is true. While the bridge is
    /// busy, the metrics do not all show the same moment.
    ///
    /// # Panics
    /// If this does not happen in time; the message contains the ledger.
    pub async fn until(
        bridge: &BridgeProcess,
        binding: (&str, &str),
        what: &str,
        deadline: Duration,
        condition: impl Fn(&Self) -> bool,
    ) -> Self {
        Self::wait(bridge, binding, what, (deadline, deadline), &condition).await
    }

    /// Like [`Self::until`], but `timeout` begins again whenever the binding receives or delivers a
    /// message. So a large backlog may take longer on a busy machine, up to ten times as long.
    ///
    /// # Panics
    /// If this does not happen in time; the message contains the ledger.
    pub async fn until_or_stalled(
        bridge: &BridgeProcess,
        binding: (&str, &str),
        what: &str,
        timeout: Duration,
        condition: impl Fn(&Self) -> bool,
    ) -> Self {
        Self::wait(bridge, binding, what, (timeout, 10 * timeout), &condition).await
    }

    async fn wait(
        bridge: &BridgeProcess,
        (route, binding): (&str, &str),
        what: &str,
        (without_progress, in_all): (Duration, Duration),
        condition: &impl Fn(&Self) -> bool,
    ) -> Self {
        let begun = Instant::now();
        let (mut moved, mut moved_at) = (0, begun);
        loop {
            let ledger = Self::of(&bridge.metrics().await, route, binding);
            if ledger.balances() && condition(&ledger) {
                return ledger;
            }
            if ledger.received + ledger.delivered != moved {
                (moved, moved_at) = (ledger.received + ledger.delivered, Instant::now());
            }
            assert!(
                moved_at.elapsed() < without_progress && begun.elapsed() < in_all,
                "after {:?} the ledger does not balance, or not yet: {what}\n{ledger}",
                begun.elapsed()
            );
            pause(begun).await;
        }
    }

    /// Whether every message is in exactly one place. This works only while nothing is in progress,
    /// because a message in progress has no place yet.
    pub fn balances(&self) -> bool {
        let came =
            (self.received + self.injected + self.imported).checked_add_signed(self.carried_over);
        let went = self.delivered
            + self.queued
            + self.deferred
            + self.dead_letters
            + self.dropped
            + self.left
            + self.deleted;
        self.is_quiet() && came == Some(went)
    }

    /// Whether nothing is in progress.
    const fn is_quiet(&self) -> bool {
        self.in_progress == 0
    }

    /// Whether nothing is in progress and no message is queued or deferred.
    pub fn is_drained(&self) -> bool {
        self.is_quiet() && self.queued + self.deferred == 0
    }
}

/// Adds the ledger of another replica.
impl AddAssign for BindingLedger {
    fn add_assign(&mut self, other: Self) {
        self.received += other.received;
        self.carried_over += other.carried_over;
        self.injected += other.injected;
        self.imported += other.imported;
        self.delivered += other.delivered;
        self.queued += other.queued;
        self.deferred += other.deferred;
        self.dead_letters += other.dead_letters;
        self.dropped += other.dropped;
        self.left += other.left;
        self.deleted += other.deleted;
        self.in_progress += other.in_progress;
    }
}

impl fmt::Display for BindingLedger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "received {} + carried over {} + injected {} + imported {} = delivered {} + queued {} + deferred {} + \
             dead letters {} + dropped {} + left {} + deleted {} (in progress {})",
            self.received,
            self.carried_over,
            self.injected,
            self.imported,
            self.delivered,
            self.queued,
            self.deferred,
            self.dead_letters,
            self.dropped,
            self.left,
            self.deleted,
            self.in_progress,
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ledger(delivered: u32, in_progress: u32) -> BindingLedger {
        let text = format!(
            "bridge_received_total{{route=\"r\",binding=\"b\"}} 3\n\
             bridge_carried_over{{route=\"r\",binding=\"b\"}} 2\n\
             bridge_injected_total{{route=\"r\",binding=\"b\"}} 1\n\
             bridge_dead_letters_imported_total{{route=\"r\",binding=\"b\"}} 2\n\
             bridge_delivered_total{{route=\"r\",binding=\"b\"}} {delivered}\n\
             bridge_queue_depth{{route=\"r\",binding=\"b\"}} 1\n\
             bridge_queue_deferred{{route=\"r\",binding=\"b\"}} 0\n\
             bridge_dead_letters{{route=\"r\",binding=\"b\"}} 1\n\
             bridge_dropped_total{{route=\"r\",binding=\"b\",policy=\"drop_oldest\"}} 1\n\
             bridge_dropped_total{{route=\"r\",binding=\"b\",policy=\"expired\"}} 1\n\
             bridge_left_at_source_total{{route=\"r\",binding=\"b\"}} 0\n\
             bridge_dead_letters_deleted_total{{route=\"r\",binding=\"b\"}} 1\n\
             bridge_in_progress{{route=\"r\",binding=\"b\"}} {in_progress}\n"
        );
        BindingLedger::of(&ScrapedMetrics::parse(&text).unwrap(), "r", "b")
    }

    #[test]
    fn i24_a_ledger_balances_when_every_message_is_somewhere() {
        assert!(ledger(3, 0).balances());
        assert!(!ledger(2, 0).balances(), "one is nowhere");
        assert!(!ledger(4, 0).balances(), "one is in two places");
        assert!(!ledger(3, 1).balances(), "not a quiet moment");
    }
}
