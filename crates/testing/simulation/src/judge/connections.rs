//! Checks the effects of refusals and outages.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_core::Reason;
use bridge_runtime::{DeliveryMode, OnFull};
use bridge_testkit::{Exception, ProtocolLevel};

use super::{AT_ONCE, FOUND_OUT, Judge, SOON};
use crate::broker::{BrokerRefusal, NOT_AUTHORIZED, Which, number_of};
use crate::plan::{Binding, DESTINATIONS, SOURCE, Trouble};

/// The longest time without a delivery on a line that is cut again and again.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

impl Judge<'_> {
    /// Whether no fault ends a connection: all refusals have reason codes, and every answer comes
    /// in time.
    fn connections_stand(&self) -> bool {
        self.plan.faults.iter().all(|fault| match &fault.trouble {
            Trouble::Denied(_, rule) | Trouble::DeniedForGood(_, rule) => {
                matches!(
                    rule.refusal,
                    BrokerRefusal::Code(_) | BrokerRefusal::Silently
                ) && self.protocol() == ProtocolLevel::V5
            }
            Trouble::Slow(_, delay) => *delay < Duration::from_secs(5),
            Trouble::Jump(_)
            | Trouble::Throttled(..)
            | Trouble::RateLimit(..)
            | Trouble::DiskFull
            | Trouble::SyncsFail(_)
            | Trouble::DatabaseAway(_)
            | Trouble::AnswersLost
            | Trouble::Paused(_)
            | Trouble::BindingChanges(_)
            | Trouble::Redrive
            | Trouble::Delete => true,
            _ => false,
        })
    }

    pub(super) fn protocol(&self) -> ProtocolLevel {
        self.protocol_at(self.binding.host)
    }

    fn protocol_at(&self, host: &str) -> ProtocolLevel {
        let at = DESTINATIONS.iter().position(|it| *it == host);
        self.plan.protocols[at.unwrap_or(0)]
    }

    /// I01: the bridge does not close a connection because of a refusal.
    pub(super) fn refusals_cost_no_connection(&mut self) {
        if !self.connections_stand() {
            return;
        }
        for host in [self.binding.host, SOURCE] {
            let left = self.around.brokers[host].with_record(|record| record.left.clone());
            if let Some((at, client)) = left.first() {
                let at = at.saturating_duration_since(self.times.begun);
                self.find(
                    "I01",
                    format_args!("{client} disconnected from {host} after {at:?} without a reason"),
                );
            }
        }
    }

    /// I02: if the only faults are refusals of single topics with a reason code, no message is
    /// delayed, except behind a deferred message of its topic.
    pub(super) fn refusals_cost_one_message(&mut self) {
        let mut faults = self.plan.faults.iter();
        let only_codes = faults.all(|fault| match &fault.trouble {
            Trouble::Denied(_, rule) | Trouble::DeniedForGood(_, rule) => {
                matches!(
                    (&rule.which, rule.refusal),
                    (Which::Topic(_), BrokerRefusal::Code(_))
                )
            }
            _ => false,
        });
        let live = self.plan.mode == DeliveryMode::StoreAndForward;
        if !live
            || !only_codes
            || self.protocol() != ProtocolLevel::V5
            || self.plan.bottleneck.is_some()
        {
            return;
        }
        let denied = self
            .arrivals
            .iter()
            .filter(|one| one.code() == Some(NOT_AUTHORIZED));
        let denied: BTreeSet<_> = denied.map(|one| &one.topic).collect();
        let delays = self.histories.iter().filter_map(|(number, history)| {
            let offer = history.offers.last()?;
            (!denied.contains(&offer.topic)).then(|| (offer.at - history.published, *number))
        });
        let slowest = delays.max();
        if let Some((delay, number)) = slowest
            && delay > AT_ONCE
        {
            self.find(
                "I02",
                format_args!("{number} arrived after {delay:?}, although only others were refused"),
            );
        }
    }

    /// I17, I36: closes without a reason are only a suspicion, so they cause no growing delay. If the
    /// only faults are cuts, the destination gets a message every few seconds while messages wait.
    pub(super) fn cuts_cause_no_long_pause(&mut self) {
        let plan = self.plan;
        let is_narrow = |host| plan.link(host).bandwidth.is_some();
        if plan.has(|trouble| !matches!(trouble, Trouble::Cut(_)))
            || plan.bottleneck.is_some()
            || [SOURCE, self.binding.host].into_iter().any(is_narrow)
        {
            return;
        }
        let mut deliveries: Vec<_> = (self.histories.iter())
            .filter_map(|(number, it)| Some((it.accepted()?.at, it.published, *number)))
            .collect();
        deliveries.sort_unstable();
        let mut previous = self.times.begun;
        let pauses = deliveries.into_iter().map(|(came, published, number)| {
            let since = std::mem::replace(&mut previous, came).max(published);
            (came.saturating_duration_since(since), number)
        });
        if let Some((pause, number)) = pauses.max()
            && pause > LONGEST_PAUSE
        {
            self.find(
                "I17",
                format_args!("nothing arrived for {pause:?} before {number}, although connections were only cut"),
            );
        }
    }

    /// I28: the bridge sends pings in time, however busy it is.
    pub(super) fn the_bridge_is_never_silent(&mut self) {
        for host in [SOURCE, self.binding.host] {
            if self.plan.silences(host) {
                continue;
            }
            let silent = self.around.brokers[host].with_record(|record| record.silent.clone());
            if let Some((at, client)) = silent.first() {
                let at = at.saturating_duration_since(self.times.begun);
                self.find(
                    "I28",
                    format_args!("{client} sent no ping to {host} by {at:?}"),
                );
            }
        }
    }

    /// I06, I11: messages of topics that are not refused arrive soon. If there were other faults
    /// than refusals, the time counts from the end of the faults.
    pub(super) fn what_is_permitted_flows(&mut self) {
        let (plan, binding) = (self.plan, self.binding);
        if plan.link(binding.host).bandwidth.is_some() {
            // The line decides how long the queue takes.
            return;
        }
        let mut faults = plan.faults.iter();
        let only_refusals = faults.all(|fault| match &fault.trouble {
            Trouble::Denied(_, rule) | Trouble::DeniedForGood(_, rule) => {
                matches!(rule.which, Which::Topic(_))
            }
            Trouble::Ungranted(_) => true,
            _ => false,
        });
        let mut refused = BTreeSet::new();
        let mut first = BTreeMap::new();
        let prefix = format!("{}/", binding.name);
        self.around.brokers[binding.host].with_record(|record| {
            for arrival in &record.arrivals {
                if arrival.topic.starts_with(&prefix) {
                    if let Some(number) = arrival.number {
                        first.entry(number).or_insert(arrival.at);
                    }
                    if arrival.refusal.is_some() {
                        refused.insert(arrival.topic.clone());
                    }
                }
            }
        });
        let soon = if self.another_holds_the_source() {
            FOUND_OUT
        } else {
            SOON
        };
        let stored = self.around.brokers[SOURCE].with_record(|record| record.acknowledged.clone());
        let mut late = Vec::new();
        for (at, publish) in &plan.messages {
            let Some(number) = number_of(&publish.payload) else {
                continue;
            };
            let mut since = self.times.begun + *at;
            if !only_refusals {
                since = since.max(self.times.mended);
            }
            let Some(&came) = first.get(&number) else {
                continue;
            };
            let delay = came.saturating_duration_since(since);
            if delay <= SOON || refused.contains(&format!("{prefix}{}", publish.topic)) {
                continue;
            }
            // Only a stored message can show that the broker accepts other topics.
            if let Some(stored) = stored.get(&number)
                && self.may_hold_the_source(binding)
            {
                since = (*stored).clamp(since, since + FOUND_OUT.saturating_sub(soon));
            }
            let excuse = (came <= since + soon).then_some(Exception::DelaySuspectedRefusal);
            late.push((excuse, number, delay));
        }
        let promise = if only_refusals { "I06" } else { "I11" };
        for (excuse, number, delay) in late {
            let seen =
                format_args!("{number} arrived after {delay:?}, although nothing held it up");
            self.find_unless(excuse, promise, seen);
        }
    }

    /// Whether the queue of this binding may be full of messages that end the connection. With
    /// back-pressure, the source then has to wait until the bridge has found this out.
    fn may_hold_the_source(&self, binding: &Binding) -> bool {
        let plan = self.plan;
        let fills_up = binding.on_full == OnFull::Backpressure
            && (binding.max_entries < plan.messages.len() as u64 || plan.disk_budget.is_some());
        let closes = plan.has(|trouble| match trouble {
            Trouble::Denied(host, rule) | Trouble::DeniedForGood(host, rule) => {
                // MQTT 3.1.1 has no reason codes, so only the close is left.
                let is_bare = match rule.refusal {
                    BrokerRefusal::CodeThenClose(_) => {
                        self.protocol_at(host) == ProtocolLevel::V311
                    }
                    refusal => refusal == BrokerRefusal::Close,
                };
                *host == binding.host && is_bare
            }
            _ => false,
        });
        fills_up && closes
    }

    fn another_holds_the_source(&self) -> bool {
        let mut all = self.plan.bindings.iter();
        all.any(|other| other.name != self.binding.name && self.may_hold_the_source(other))
    }

    /// I06: if the broker refuses nothing, no message is given up, however long an outage lasts.
    pub(super) fn outages_condemn_nobody(&mut self) {
        let broker = &self.around.brokers[self.binding.host];
        let refused = broker.with_record(|record| {
            record
                .arrivals
                .iter()
                .any(|arrival| arrival.refusal.is_some())
        });
        let mut dead = self.places.dead.clone();
        dead.retain(|_, reason| !matches!(reason, Reason::Expired | Reason::PacketTooLarge));
        if !refused && !dead.is_empty() {
            let dead = format!("{dead:?}");
            self.find(
                "I06",
                format_args!("the broker refused nothing, but these were given up: {dead}"),
            );
        }
    }
}
