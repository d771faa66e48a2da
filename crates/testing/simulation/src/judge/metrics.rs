//! Compares the metrics of the bridge with what the brokers and the store have seen.

use bridge_runtime::{OnExpired, OnFull};
use bridge_testkit::{BindingLedger, Exception, ScrapedMetrics};

use super::{AT_ONCE, Judge};
use crate::bridge::Bridge;
use crate::plan::{Bottleneck, SOURCE, Trouble};

impl Judge<'_> {
    /// I12, I13: while faults last, the bounds hold, and a queue is blocked if its destination is
    /// away, but not if its destination is only slow.
    pub(super) fn gauges_are_true(&mut self, bridge: &Bridge) {
        let Self { plan, binding, .. } = *self;
        // An adopted queue is added as a whole, and after a crash delivered messages are back.
        let restarts = bridge.lives() > 1;
        let may_exceed = restarts
            && (plan.shared || !bridge.kills().is_empty() || plan.has(Trouble::affects_the_store));
        let only_slow = plan.bottleneck.is_some_and(Bottleneck::only_delays) && !restarts;
        for (at, metrics) in bridge.samples() {
            let gauge = |name| metrics.whole(name, &binding.labels()).unwrap_or(0);
            let after = *at - self.times.begun;
            for (name, limit) in [
                ("bridge_queue_depth", binding.max_entries),
                ("bridge_queue_deferred", binding.max_deferred),
                ("bridge_dead_letters", binding.max_dead_letters),
            ] {
                let value = gauge(name);
                if value > limit {
                    self.find_unless(
                        may_exceed.then_some(Exception::LimitAfterRestart),
                        "I13",
                        format_args!("{name} is {value} of {limit} after {after:?}"),
                    );
                }
            }
            let away = self.around.brokers[binding.host].with_record(|record| {
                let mut opened = record.opened.iter().filter(|(_, opened)| *opened <= at);
                opened.all(|(number, _)| {
                    record
                        .ended
                        .get(number)
                        .is_some_and(|end| *end + AT_ONCE < *at)
                })
            });
            let waits = gauge("bridge_queue_depth") > 0;
            let paused = gauge("bridge_binding_paused") > 0;
            let blocked = gauge("bridge_queue_blocked");
            let wrong = match blocked {
                0 => waits && away && !paused && !plan.silences(binding.host),
                _ => !waits || only_slow,
            };
            if wrong {
                self.find(
                    "I12",
                    format_args!("bridge_queue_blocked is {blocked} after {after:?}"),
                );
            }
        }
    }

    /// I13: a policy drops messages only if it is configured and its bound can be reached.
    pub(super) fn drops_have_a_cause(&mut self, metrics: &ScrapedMetrics) {
        let Self { plan, binding, .. } = *self;
        let full = |policy| binding.on_full == policy && plan.may_fill(binding);
        let emptied = plan.has(|trouble| matches!(trouble, Trouble::Delete | Trouble::Redrive));
        let limit = binding.max_dead_letters;
        let kept = BindingLedger::of(metrics, binding.route, binding.name).dead_letters;
        for (policy, possible) in [
            ("drop_oldest", full(OnFull::DropOldest)),
            ("drop_newest", full(OnFull::DropNewest)),
            ("expired", binding.on_expired == OnExpired::Drop),
            (
                "dead_letters_full",
                kept >= limit
                    || emptied && limit < plan.count()
                    || plan.disk_budget.is_some() && (kept > 0 || emptied),
            ),
        ] {
            let labels = [("binding", binding.name), ("policy", policy)];
            let dropped = metrics.whole("bridge_dropped_total", &labels).unwrap_or(0);
            if dropped > 0 && !possible {
                self.find(
                    "I13",
                    format_args!("{policy} dropped {dropped} without a cause"),
                );
            }
        }
    }

    /// I24: the ledger of a process that has run all the time counts neither more nor less than what
    /// has happened.
    pub(super) fn the_ledger_is_true(&mut self, ledger: &BindingLedger) {
        let accepted = self.arrivals.iter().filter(|one| one.code() == Some(0));
        let certain = !self.plan.silences(self.binding.host);
        let heard = accepted
            .clone()
            .filter(|one| certain && self.heard(one).is_some());
        let histories = self.histories.values();
        let acknowledged = histories.filter(|history| history.acknowledged.is_some());
        let sent = self.around.brokers[SOURCE].with_record(|record| record.publishes);
        let stored = ledger.queued + ledger.deferred + ledger.dead_letters;
        for (what, counted, least, most) in [
            ("received", ledger.received, acknowledged.count(), sent),
            (
                "delivered",
                ledger.delivered,
                heard.count(),
                accepted.count(),
            ),
            ("stored", stored, self.places.entries, self.places.entries),
        ] {
            if !(least as u64..=most as u64).contains(&counted) {
                self.find(
                    "I24",
                    format_args!("{counted} count as {what}, but {least} to {most} are"),
                );
            }
        }
    }
}
