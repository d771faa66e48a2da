//! Checks the messages that share their connections with those of the other direction.

use std::collections::{BTreeMap, BTreeSet};

use super::{Finding, SOON, Times, few, places};
use crate::bridge::Bridge;
use crate::broker::number_of;
use crate::plan::{BACK, Plan, SOURCE, Trouble};
use crate::world::Surroundings;

/// Every message of the way back that its broker has not lost arrives, in order, and soon. Refusals
/// and full queues of the other direction do not hold it up.
pub async fn judge_way_back(
    plan: &Plan,
    bridges: &[Bridge],
    around: &Surroundings,
    times: Times,
) -> Vec<Finding> {
    let has_route = |host| plan.bindings.iter().any(|binding| binding.host == host);
    let Some(back) = plan.way_back.as_ref().filter(|back| has_route(back.host)) else {
        return Vec::new();
    };
    let mut findings = Vec::new();
    let mut find = |promise, seen| {
        let seen = format!("binding {BACK}: {seen}");
        findings.push(Finding { promise, seen });
    };
    let (mut waiting, mut damaged) = (BTreeSet::new(), 0);
    for bridge in bridges {
        let places = places(bridge, around, &back.binding).await;
        if !places.dead.is_empty() {
            find(
                "I06",
                format!(
                    "nothing was refused, but these were given up: {:?}",
                    places.dead
                ),
            );
        }
        waiting.extend(places.queued.into_iter().chain(places.deferred));
        damaged += bridge.dropped(BACK);
    }
    // With a journal for each replica, a standby keeps its queue until it is active again.
    let has_one_queue = !plan.pair || plan.shared;
    if has_one_queue && !waiting.is_empty() {
        find("I11", format!("{} still wait", few(&waiting)));
    }
    let mut arrived = BTreeMap::new();
    let mut newest = BTreeMap::new();
    let arrivals = around.brokers[SOURCE].with_record(|record| record.arrivals.clone());
    // If the power is cut during the write of a batch, only its later part may remain on disk. Then the
    // broker sends the whole batch again.
    let is_torn = plan.has(|trouble| matches!(trouble, Trouble::PowerCut(_)));
    for (index, arrival) in arrivals.iter().enumerate() {
        let Some(number) = arrival
            .number
            .filter(|number| !arrived.contains_key(number))
        else {
            continue;
        };
        arrived.insert(number, arrival.at);
        let before = newest.insert(&arrival.topic, number);
        let comes_again =
            |newer: &u64| arrivals[index..].iter().any(|it| it.number == Some(*newer));
        let before = before.filter(|newer| !(is_torn && comes_again(newer)));
        // New messages do not wait for those of a process that has ended without a successor.
        let keeps_order = has_one_queue && (plan.pair || !plan.shared) && damaged == 0;
        if let Some(before) = before.filter(|before| keeps_order && *before > number) {
            find("I08", format!("{number} arrived after {before}"));
        }
    }
    let (lost, acknowledged) = around.brokers[back.host]
        .with_record(|record| (record.lost.clone(), record.acknowledged.clone()));
    let only_refusals = !plan.has(|trouble| {
        !matches!(
            trouble,
            Trouble::Denied(..) | Trouble::DeniedForGood(..) | Trouble::Paused(_)
        )
    });
    let (mut nowhere, mut stuck, mut late) = (Vec::new(), Vec::new(), Vec::new());
    for (at, publish) in &back.messages {
        let Some(number) = number_of(&publish.payload) else {
            continue;
        };
        let since = if only_refusals {
            times.begun + *at
        } else {
            times.mended
        };
        match arrived.get(&number) {
            Some(came) if *came > since + SOON && has_one_queue => late.push(number),
            None if waiting.contains(&number) => {}
            None if acknowledged.contains_key(&number) => nowhere.push(number),
            None if !lost.contains_key(&number) => stuck.push(number),
            _ => {}
        }
    }
    if nowhere.len() as u64 > damaged {
        find(
            "I07",
            format!("{} were acknowledged, but are nowhere", few(&nowhere)),
        );
    }
    if !stuck.is_empty() {
        find("I11", format!("{} are still at their broker", few(&stuck)));
    }
    if !late.is_empty() {
        find(
            "I06",
            format!("{} arrived late, although nothing held them up", few(&late)),
        );
    }
    findings
}
