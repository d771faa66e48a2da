//! Checks where every message is at the end.

use bridge_core::Reason;
use bridge_runtime::{DeliveryMode, OnFull};
use bridge_testkit::{BindingLedger, Exception};
use tokio::time::Instant;

use super::{Judge, excuse_for_drops, excuse_for_source_loss, few, key};
use crate::bridge::{Bridge, WINDOW};
use crate::broker::{BrokerRefusal, Which, number_of};
use crate::plan::{ROUTES, SOURCE, Trouble};

impl Judge<'_> {
    /// I07, I09: every acknowledged message is at the destination, in the store, or was dropped by
    /// a policy that counts it.
    pub(super) fn nothing_is_lost(&mut self, bridge: &Bridge) {
        let source = &self.around.brokers[SOURCE];
        let (lost, acknowledged) =
            source.with_record(|record| (record.lost.clone(), record.acknowledged.clone()));
        let mut missing: Vec<_> = self.numbers().collect();
        missing.retain(|number| !self.places.arrived.contains(number));
        let mut given = Vec::new();
        for number in missing {
            let excuse = match lost.get(&number) {
                _ if self.places.taken.contains(&number) => Exception::DroppedByDestination,
                _ if self.places.has(number) => continue,
                _ if self.around.database.was_deleted(&key(self.binding), number) => {
                    Exception::DroppedByPolicy
                }
                _ if acknowledged.contains_key(&number) && !self.was_only_a_value(number) => {
                    given.push(number);
                    continue;
                }
                Some(cause) => excuse_for_source_loss(self.plan, *cause),
                None => continue,
            };
            self.find_unless(Some(excuse), "I07", format_args!("{number} is lost"));
        }
        let dropped = bridge.dropped(self.binding.name);
        if !given.is_empty() {
            self.find_unless(
                excuse_for_drops(self.plan, given.len(), dropped),
                "I07",
                format_args!(
                    "the source was acknowledged {}, but these messages are nowhere; \
                     {dropped} were dropped because of a policy",
                    few(&given)
                ),
            );
        }
    }

    /// I11: the source has got rid of all its messages.
    pub(super) fn nothing_stays_at_the_source(&mut self) {
        let mut kept: Vec<_> = self.numbers().collect();
        self.around.brokers[SOURCE].with_record(|source| {
            kept.retain(|number| {
                !source.acknowledged.contains_key(number) && !source.lost.contains_key(number)
            });
        });
        if !kept.is_empty() {
            let kept = few(&kept);
            self.find(
                "I11",
                format_args!("{kept} are still at the source, although it can be reached"),
            );
        }
    }

    /// Whether the source has lost a message that it counts as acknowledged. Such a loss needs an excuse.
    pub(super) fn is_lost_by_the_source(&mut self, number: u64) -> bool {
        let source = &self.around.brokers[SOURCE];
        let cause = source.with_record(|record| record.lost.get(&number).copied());
        let cause = cause.filter(|_| self.was_only_a_value(number));
        if let Some(cause) = cause {
            let excuse = excuse_for_source_loss(self.plan, cause);
            self.find_unless(Some(excuse), "I07", format_args!("{number} is lost"));
        }
        cause.is_some()
    }

    /// Whether the source had lost this retained message, and sent it only as a value with QoS 0, which
    /// nobody acknowledges. The binding need not have such a copy if the source has got a newer value
    /// since, or if it was fetched for another destination.
    fn was_only_a_value(&self, number: u64) -> bool {
        let Some(history) = self.histories.get(&number) else {
            return false;
        };
        let source = &self.around.brokers[SOURCE];
        let is_unacknowledged = source.with_record(|it| it.unacknowledged_loss(number).is_some());
        let values = source.retained();
        let value = values.get(&history.publish.topic);
        let is_replaced = value.and_then(|one| number_of(&one.payload)) != Some(number);
        history.publish.retain
            && is_unacknowledged
            && (is_replaced || self.was_restored_elsewhere(number))
    }

    /// Whether only other destinations have lost their values, and one has received this value afterwards.
    fn was_restored_elsewhere(&self, number: u64) -> bool {
        let mut emptied = self.plan.faults.iter().filter_map(|it| match it.trouble {
            Trouble::Restart(host, false) if host != SOURCE => Some((host, it.at)),
            _ => None,
        });
        emptied.clone().all(|(host, _)| host != self.binding.host)
            && emptied.any(|(host, at)| {
                let arrivals = self.around.brokers[host].with_record(|it| it.arrivals.clone());
                let mut later = arrivals.iter().filter(|it| it.at > self.times.begun + at);
                later.any(|it| it.number == Some(number))
            })
    }

    /// The numbers of the messages for this binding, including the witnesses.
    fn numbers(&self) -> impl Iterator<Item = u64> {
        let witnesses = self.plan.witnesses();
        let witnesses = witnesses.filter(|_| self.binding.route == ROUTES[0]);
        self.histories.keys().copied().chain(witnesses)
    }

    /// I09, I21: a message that the source has sent once has at most one entry in the store.
    pub(super) fn nothing_is_stored_twice(&mut self) {
        let once = |number: &&u64| {
            self.histories
                .get(number)
                .is_some_and(|one| one.sent_once.is_some())
        };
        let doubled = few(self.places.doubled.iter().filter(once));
        if !doubled.is_empty() {
            self.find("I09", format_args!("{doubled} are stored twice"));
        }
    }

    /// I13: the bridge does not keep more messages than its bounds allow.
    pub(super) fn bounds_hold(&mut self, bridge: &Bridge) {
        // In a database, the bounds are for each process. A process that adopts the messages of
        // another one drops none of them.
        let owners = if self.plan.shared { bridge.lives() } else { 1 };
        let (binding, places) = (self.binding, &self.places);
        let kept = [
            ("deferred", places.deferred.len(), binding.max_deferred),
            ("dead letters", places.dead.len(), binding.max_dead_letters),
        ];
        for (what, kept, most) in kept {
            if kept as u64 > most {
                self.find_unless(
                    (kept as u64 <= most * u64::from(owners))
                        .then_some(Exception::LimitAfterRestart),
                    "I13",
                    format_args!("{kept} are {what}, but the limit is {most}"),
                );
            }
        }
    }

    /// I11, I12, I20, I24: no message waits or is unsettled, no count is left over, and the ledger
    /// balances.
    pub(super) fn nothing_stays(&mut self, bridge: &Bridge) {
        let (Some(status), Some(metrics)) = (bridge.status(), bridge.metrics()) else {
            self.find("I11", "the bridge does not run");
            return;
        };
        let status = status.bindings.into_iter();
        let mut status = status.filter(|status| status.key == key(self.binding));
        // An outbox binding stays in the state `replaying`, because every message goes through its
        // queue.
        let outbox = self.plan.mode == DeliveryMode::Outbox;
        if let Some(status) = status.next()
            && (status.open > 0
                || !(status.state == "live" || outbox && status.state == "replaying"))
        {
            let (state, open) = (status.state, status.open);
            self.find(
                "I11",
                format_args!(
                    "it is {state} with {open} unsettled messages, long after all faults have ended"
                ),
            );
        }
        self.nothing_waits();
        let labels = self.binding.labels();
        for gauge in ["bridge_counted_attempts", "bridge_in_progress"] {
            let left = metrics.whole(gauge, &labels).unwrap_or(0);
            if left > 0 {
                self.find("I20", format_args!("{gauge} is {left}"));
            }
        }
        if metrics.whole("bridge_queue_blocked", &labels) != Some(0)
            && self.places.queued.is_empty()
        {
            self.find("I12", "the queue is blocked although it is empty");
        }
        let ledger = BindingLedger::of(&metrics, self.binding.route, self.binding.name);
        if ledger.in_progress == 0 && !ledger.balances() {
            self.find("I24", format_args!("the ledger does not balance: {ledger}"));
        }
        self.drops_have_a_cause(&metrics);
        if bridge.lives() == 1 {
            self.the_ledger_is_true(&ledger);
        }
    }

    /// I11: no message is left in the queue or deferred.
    pub(super) fn nothing_waits(&mut self) {
        if !self.places.queued.is_empty() {
            let left = format!("{} are in the queue", few(&self.places.queued));
            self.find(
                "I11",
                format_args!("{left}, long after all faults have ended"),
            );
        }
        for number in self.places.deferred.clone() {
            self.find_unless(
                self.costs_a_connection(number)
                    .then_some(Exception::DelaySuspectedRefusal),
                "I11",
                format_args!("{number} is deferred, long after all faults have ended"),
            );
        }
    }

    /// Whether the broker closes the connection because of messages with this topic, or did so
    /// before it began to refuse them in another way. The bridge tries such messages one by one,
    /// every two minutes.
    pub(super) fn costs_a_connection(&self, number: u64) -> bool {
        let message = self.histories.get(&number).map(|history| history.publish);
        let level = message.and_then(|publish| publish.topic.rsplit('/').next());
        let denied = |closing: bool| {
            self.plan.faults.iter().any(|fault| match &fault.trouble {
                Trouble::Denied(..) if !closing => false,
                Trouble::Denied(host, rule) | Trouble::DeniedForGood(host, rule) => {
                    let closes = matches!(rule.refusal, BrokerRefusal::Close | BrokerRefusal::CodeThenClose(_));
                    *host == self.binding.host
                        && (closes || !closing)
                        && matches!(&rule.which, Which::Topic(topic) if Some(topic.as_str()) == level)
                }
                _ => false,
            })
        };
        denied(true) && denied(false)
    }

    /// I08: no message expires before its expiry interval is over, even if the wall clock jumps.
    pub(super) fn nothing_expires_early(&mut self, bridge: &Bridge) {
        let full = self.binding.on_full != OnFull::Backpressure
            || self.binding.max_dead_letters < 1000
            || self.plan.disk_budget.is_some();
        let mut faults = self.plan.faults.iter();
        let others =
            |trouble: &Trouble| matches!(trouble, Trouble::Delete | Trouble::PowerCut(true));
        if full || faults.any(|fault| others(&fault.trouble)) {
            // Something else may have dropped the message.
            return;
        }
        let places = &self.places;
        let source = &self.around.brokers[SOURCE];
        let lost = source.with_record(|record| record.lost.clone());
        let early = self.plan.messages.iter().find_map(|(_, publish)| {
            let number = number_of(&publish.payload)?;
            let ends = self.expires(number)?;
            let in_time = ends > self.times.mended + 2 * WINDOW;
            let dropped = bridge.dropped(self.binding.name) > 0
                && !lost.contains_key(&number)
                && !places.taken.contains(&number)
                && !places.deferred.contains(&number)
                && !places.dead.contains_key(&number);
            let given_up = places
                .dead
                .get(&number)
                .is_some_and(|reason| *reason == Reason::Expired);
            let in_time = in_time && !self.costs_a_connection(number);
            (in_time && (dropped || given_up)).then_some((number, ends))
        });
        if let Some((number, ends)) = early {
            let ends = ends - self.times.begun;
            self.find_unless(
                self.ages_by_the_wall_clock()
                    .then_some(Exception::ClockWasSet),
                "I08",
                format_args!("{number} expired, although it is valid until {ends:?}"),
            );
        }
    }

    /// Whether a process has ended and somebody has set the clock. After a restart, the age of a
    /// message can only be calculated from the wall clock.
    fn ages_by_the_wall_clock(&self) -> bool {
        self.plan.has(|trouble| matches!(trouble, Trouble::Jump(_)))
            && self.plan.has(Trouble::ends_the_process)
    }

    /// When the expiry interval of a message ends.
    pub(super) fn expires(&self, number: u64) -> Option<Instant> {
        self.histories.get(&number)?.expires()
    }
}
