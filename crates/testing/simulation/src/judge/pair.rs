//! Checks two replicas: an exclusive pair, or one with a spare.

use std::collections::BTreeSet;
use tokio::time::Instant;

use super::{Finding, Judge, Places, Times, conditions, excuse_for_drops, few, places};
use crate::bridge::{Bridge, READER, SPARE};
use crate::broker::Arrival;
use crate::plan::{Plan, SOURCE, Trouble};
use crate::surroundings::Surroundings;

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
        findings.push(Finding::new(
            "I18",
            format!("life {life} wrote to a broker after {at:?} without holding the lease"),
        ));
    }
    for (host, broker) in &around.brokers {
        if plan.silences(host) {
            // The broker learns late that a connection has ended.
            continue;
        }
        if let Some((_, client)) = broker.with_record(|record| record.doubled.first().cloned()) {
            findings.push(Finding::new(
                "I18",
                format!("{client} was connected twice at {host}"),
            ));
        }
    }
    findings.extend(sent_after_adoption(plan, around, times));
    let shown = conditions::shown_by(pair);
    findings.extend(conditions::every_condition_has_a_cause(plan, &shown, times));
    let source = &around.brokers[SOURCE];
    let given: Vec<_> = source.with_record(|record| record.acknowledged.keys().copied().collect());
    for binding in &plan.bindings {
        let mut nowhere = given.clone();
        nowhere.retain(|number| !around.database.was_deleted(&super::key(binding), *number));
        let (mut dropped, mut arrived) = (0, BTreeSet::new());
        let mut both = Places::default();
        for bridge in pair {
            let places = places(bridge, around, binding).await;
            nowhere.retain(|number| !places.has(*number));
            dropped += bridge.dropped(binding.name);
            arrived.clone_from(&places.arrived);
            both.add(places);
        }
        let mut judge = Judge::new(plan, around, binding, both, times, &mut findings);
        judge.every_standstill_has_a_condition(&shown);
        judge.nothing_comes_twice(pair);
        judge.nothing_stays_at_the_source();
        nowhere.retain(|number| !judge.is_lost_by_the_source(*number));
        if plan.shared {
            judge.nothing_waits();
            // New messages do not wait for those that a spare has adopted.
            if plan.pair {
                judge.retained_values_are_the_newest(dropped);
                judge.order_holds(dropped);
            }
        }
        if !nowhere.is_empty() {
            let seen = format!(
                "binding {}: the source was acknowledged {}, but these messages are nowhere; \
                 {dropped} were dropped because of a policy",
                binding.name,
                few(&nowhere)
            );
            let excuse = excuse_for_drops(plan, nowhere.len(), dropped);
            findings.push(Finding::new("I07", seen).unless(excuse));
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
            findings.push(Finding::new(
                "I11",
                format!("binding {}: neither replica works", binding.name),
            ));
        }
    }
    findings
}

/// I18: once the spare sends from the queue of a halted process, that process sends nothing more on
/// the connections that it had. The exception is the connection of an ephemeral source, which the
/// bridge keeps because the session would end with it. That one may carry messages that were never in
/// the lost queue.
fn sent_after_adoption(plan: &Plan, around: &Surroundings, times: Times) -> Option<Finding> {
    let halt = plan
        .faults
        .iter()
        .find(|one| one.trouble == Trouble::Halt)?;
    let halted = times.begun + halt.at;
    let brokers = around.brokers.values();
    let arrivals = brokers.flat_map(|broker| broker.with_record(|record| record.arrivals.clone()));
    let (spare, first): (Vec<_>, Vec<_>) = arrivals.partition(|one| one.client.starts_with(SPARE));
    let adopted = spare.iter().map(|arrival| arrival.at).min()?;
    let was_adopted = |arrival: &Arrival| {
        let mut sent = spare.iter();
        let is_same = |one: &&Arrival| one.topic == arrival.topic && one.number == arrival.number;
        // Each copy that its source has sent again since then explains one arrival.
        let is_between = |at: &Instant| (adopted..=arrival.at).contains(at);
        let copies = around.brokers.values().map(|broker| {
            broker.with_record(|record| {
                let times = arrival.number.and_then(|number| record.sent.get(&number));
                times
                    .into_iter()
                    .flatten()
                    .filter(|at| is_between(at))
                    .count()
            })
        });
        let arrivals = first
            .iter()
            .filter(is_same)
            .filter(|one| is_between(&one.at));
        sent.any(|one| is_same(&one)) && arrivals.count() > copies.sum()
    };
    let is_kept = |arrival: &Arrival| plan.ephemeral && arrival.client == READER;
    let late = first.iter().find(|arrival| {
        arrival.connected < halted
            && adopted < arrival.at
            && (!is_kept(arrival) || was_adopted(arrival))
    })?;
    let at = late.at.saturating_duration_since(times.begun);
    Some(Finding::new(
        "I18",
        format!(
            "{} published after {at:?}, when its queue had been adopted",
            late.client
        ),
    ))
}
