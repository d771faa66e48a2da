//! Checks an exclusive pair.

use std::collections::BTreeSet;

use super::{Finding, Judge, Places, Times, few, places};
use crate::bridge::Bridge;
use crate::plan::{Plan, SOURCE, Trouble};
use crate::world::Surroundings;

/// Checks an exclusive pair: only one replica is active at a time, no message is lost, and one of
/// the replicas works at the end.
///
/// If each replica has a journal, the messages in its queue wait until it has the lease again. If
/// the queue is in a database, it belongs to the active replica. Then messages also arrive in order,
/// and none waits at the end.
pub async fn judge_pair(
    plan: &Plan,
    pair: &[Bridge],
    around: &Surroundings,
    times: Times,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some((life, at)) = around.leases.unleased_write() {
        let at = at.saturating_duration_since(times.begun);
        findings.push(Finding {
            promise: "I18",
            seen: format!("life {life} wrote to a broker after {at:?} without holding the lease"),
        });
    }
    for (host, broker) in &around.brokers {
        if plan.silences(host) {
            // The broker learns late that a connection has ended.
            continue;
        }
        if let Some((_, client)) = broker.with_record(|record| record.doubled.first().cloned()) {
            findings.push(Finding {
                promise: "I18",
                seen: format!("{client} was connected twice at {host}"),
            });
        }
    }
    let source = &around.brokers[SOURCE];
    let given: Vec<_> = source.with_record(|record| record.acknowledged.keys().copied().collect());
    for binding in &plan.bindings {
        let mut nowhere = given.clone();
        let (mut dropped, mut arrived) = (0, BTreeSet::new());
        let mut both = Places::default();
        for bridge in pair {
            let places = places(bridge, around, binding).await;
            nowhere.retain(|number| !places.has(*number));
            dropped += bridge.dropped(binding.name);
            arrived.clone_from(&places.arrived);
            both.add(places);
        }
        if plan.shared {
            let mut judge = Judge::new(plan, around, binding, both, times, &mut findings);
            judge.nothing_waits();
            judge.retained_values_are_the_newest(dropped);
            judge.order_holds(dropped);
        }
        if nowhere.len() as u64 > dropped {
            let seen = format!(
                "binding {}: the source was acknowledged {}, but these messages are nowhere; \
                 {dropped} were dropped because of a policy",
                binding.name,
                few(&nowhere)
            );
            findings.push(Finding {
                promise: "I07",
                seen,
            });
        }
        let last = plan.witnesses().end - 1;
        let mut faults = plan.faults.iter();
        let refuses = faults.any(|fault| {
            matches!(
                fault.trouble,
                Trouble::Denied(..) | Trouble::DeniedForGood(..)
            )
        });
        if !refuses && !arrived.contains(&last) {
            findings.push(Finding {
                promise: "I11",
                seen: format!("binding {}: neither replica works", binding.name),
            });
        }
    }
    findings
}
