//! Counts and times the messages from the publisher to the receiver.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_runtime::{DeliveryMode, OnFull};
use bridge_testkit::{BindingLedger, Exception, RawPublish};
use tokio::time::Instant;

use super::{AT_ONCE, Finding, Judge, store_may_fail};
use crate::bridge::Bridge;
use crate::broker::{DEFAULT_WINDOW, Record, number_of};
use crate::plan::{Bottleneck, CONGESTED, Plan, SOURCE, Trouble};

/// How long the source may have to wait for an acknowledgement.
const ACKNOWLEDGED: Duration = Duration::from_secs(5);
/// The highest p99 of the latency at a healthy destination.
const HEALTHY: Duration = Duration::from_millis(250);
/// The highest p99 of the latency of permitted messages at a broker that refuses others by closing.
const BESIDE_CLOSES: Duration = Duration::from_secs(15);

/// I31: while the bridge is connected and has room, the source neither waits nor drops a message.
pub(super) fn the_source_never_waits(plan: &Plan, source: &Record, begun: Instant) -> Vec<Finding> {
    let fills_up = plan.bindings.iter().any(|binding| {
        // No policy drops a message that is in flight.
        let cannot_drop =
            binding.max_entries <= u64::from(binding.max_in_flight) || plan.disk_budget.is_some();
        (binding.on_full == OnFull::Backpressure || cannot_drop) && plan.may_fill(binding)
    });
    let finding = |at: Instant, seen| {
        let may_wait = fills_up || store_may_fail(plan, at - begun);
        Finding::new("I31", seen).unless(may_wait.then_some(Exception::SourceWaits))
    };
    let disturbed = plan.has(|trouble| {
        trouble.ends_the_process() || *trouble == Trouble::Halt || trouble.host() == Some(SOURCE)
    });
    // With a window of one message, a burst can be faster than the disk.
    let keeps_up = plan.bottleneck.is_some() || !disturbed && plan.receive_maximum > 1;
    let judge = |(at, publish): &(Duration, RawPublish)| {
        let (number, published) = (number_of(&publish.payload)?, begun + *at);
        if keeps_up && source.overflowed.contains(&number) {
            let seen =
                format!("the source dropped {number} while the bridge was connected and had room");
            return Some(finding(published, seen));
        }
        let sent = *source.sent.get(&number)?.first().filter(|_| !disturbed)?;
        // A fetch may send the message again later. That copy counts as acknowledged when it is sent.
        let first = source.transfers.get(&number)?.first()?.acknowledged;
        let acknowledged = first.or_else(|| source.acknowledged.get(&number).copied())?;
        let (queued, in_flight) = (sent - published, acknowledged - sent);
        if keeps_up && queued > AT_ONCE {
            Some(finding(
                sent,
                format!("{number} waited at the source for {queued:?}"),
            ))
        } else if in_flight > ACKNOWLEDGED.max(3 * plan.longest_sync) {
            Some(finding(
                acknowledged,
                format!("{number} was acknowledged after {in_flight:?}"),
            ))
        } else {
            None
        }
    };
    plan.messages.iter().filter_map(judge).collect()
}

impl Judge<'_> {
    /// Checks what is particular to the bottleneck of a world under load.
    pub(super) fn the_bottleneck_costs_no_more_than_it_must(&mut self, bridge: &Bridge) {
        let Some(bottleneck) = self.plan.bottleneck.filter(|_| bridge.lives() == 1) else {
            return;
        };
        self.the_surplus_is_stored(bridge);
        let outbox = self.plan.mode == DeliveryMode::Outbox;
        // With `outbox`, a message is written and read before it is sent.
        let healthy = HEALTHY + self.plan.longest_sync * 4 * u32::from(outbox);
        match bottleneck {
            Bottleneck::HalfOpenSource => {}
            Bottleneck::None => {
                self.p99_is_below("I31", healthy);
                let stored = bridge.writes();
                if (stored > 0) != outbox {
                    self.find(
                        "I31",
                        format_args!("{stored} writes with a healthy destination"),
                    );
                }
            }
            _ if self.binding.host != CONGESTED => self.p99_is_below("I31", healthy),
            Bottleneck::ClosesAtSize | Bottleneck::ClosesAtTopics => {
                self.p99_is_below("I06", BESIDE_CLOSES);
            }
            Bottleneck::RateLimit => self.the_window_shrinks(),
            _ => {}
        }
    }

    /// I31: only the newest messages are just in memory. With QoS 0, the source would not notice
    /// more of them until the memory is used up.
    fn the_surplus_is_stored(&mut self, bridge: &Bridge) {
        let soon = HEALTHY + self.plan.longest_sync * 3;
        for (at, metrics) in bridge.samples() {
            let ledger = BindingLedger::of(metrics, self.binding.route, self.binding.name);
            // A message of QoS 0 has left the bridge before the ledger counts it as delivered.
            let is_qos_0 = self.binding.qos.is_none() && self.plan.messages[0].1.qos == 0;
            let arrived = self.arrivals.iter().filter(|it| is_qos_0 && it.at <= *at);
            let delivered = ledger.delivered.max(arrived.count() as u64);
            let safe = delivered + ledger.queued + ledger.deferred + ledger.dead_letters;
            let sent = self.histories.values().filter_map(|one| one.sent_once);
            let due = sent.filter(|sent| *sent + soon < *at).count() as u64;
            if safe < due {
                self.find(
                    "I31",
                    format_args!("{} messages wait in memory", due - safe),
                );
            }
        }
    }

    fn p99_is_below(&mut self, promise: &'static str, limit: Duration) {
        let latencies = self
            .histories
            .values()
            .filter_map(|history| Some(history.accepted()?.at - history.published));
        let mut latencies: Vec<_> = latencies.collect();
        latencies.sort_unstable();
        if let Some(p99) = latencies.get(latencies.len() * 99 / 100)
            && *p99 > limit
        {
            self.find(promise, format_args!("the p99 of the latency is {p99:?}"));
        }
    }

    /// I03, I08: a rate limit causes few repeats, and at most one window arrives out of order.
    fn the_window_shrinks(&mut self) {
        let (publishes, messages) = (self.arrivals.len(), self.histories.len());
        if publishes > 2 * messages {
            self.find(
                "I03",
                format_args!("{publishes} publishes for {messages} messages"),
            );
        }
        let (mut newest, mut late) = (BTreeMap::new(), 0);
        for arrival in self.arrivals.iter().filter(|one| one.refusal.is_none()) {
            let newest = newest.entry(&arrival.topic).or_insert(arrival.number);
            late += u16::from(arrival.number < *newest);
            *newest = arrival.number.max(*newest);
        }
        if late > DEFAULT_WINDOW {
            self.find(
                "I08",
                format_args!("{late} messages arrived after newer ones"),
            );
        }
    }
}
