//! Checks the messages that share their connections with those of the other direction.

use std::collections::{BTreeMap, BTreeSet};

use bridge_testkit::Exception;

use super::{
    DuplicateJudge, Finding, SOON, Times, excuse_for_drops, excuse_for_source_loss, few, places,
};
use crate::bridge::Bridge;
use crate::broker::number_of;
use crate::plan::{BACK, Plan, SOURCE, Trouble};
use crate::surroundings::Surroundings;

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
    let duplicates = DuplicateJudge::new(plan, bridges, times);
    let copies =
        around.brokers[SOURCE].with_record(|record| duplicates.copies_at(SOURCE, record, BACK));
    let mut findings =
        around.brokers[back.host].with_record(|record| duplicates.judge(BACK, &copies, record));
    let mut find = |excuse, promise, seen| {
        let seen = format!("binding {BACK}: {seen}");
        findings.push(Finding::new(promise, seen).unless(excuse));
    };
    let (mut waiting, mut damaged) = (BTreeSet::new(), 0);
    for bridge in bridges {
        let places = places(bridge, around, &back.binding).await;
        if !places.dead.is_empty() {
            find(
                None,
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
    let may_wait = (!has_one_queue).then_some(Exception::OrderAfterTakeover);
    if !waiting.is_empty() {
        find(may_wait, "I11", format!("{} still wait", few(&waiting)));
    }
    let mut arrived = BTreeMap::new();
    let mut newest = BTreeMap::new();
    let arrivals = around.brokers[SOURCE].with_record(|record| record.arrivals.clone());
    // If the power is cut during the write of a batch, only its later part may remain on disk. Then the
    // broker sends the whole batch again.
    let is_torn = plan.has(|trouble| matches!(trouble, Trouble::PowerCut(_)));
    let is_left_out_as_repeat = |number: u64| {
        let mut messages = back.messages.iter();
        messages.any(|(_, it)| it.qos == 2 && number_of(&it.payload) == Some(number))
            && around.brokers[back.host]
                .with_record(|record| record.sent.get(&number).is_some_and(|it| it.len() > 1))
    };
    for (index, arrival) in arrivals.iter().enumerate() {
        let Some(number) = arrival
            .number
            .filter(|number| !arrived.contains_key(number))
        else {
            continue;
        };
        arrived.insert(number, arrival.at);
        let before = newest.insert(&arrival.topic, number);
        let comes_again = |newer: &u64| {
            arrivals[index..].iter().any(|it| it.number == Some(*newer))
                || is_left_out_as_repeat(*newer)
        };
        if let Some(before) = before.filter(|before| *before > number) {
            let excuse = Exception::first_of([
                (is_torn && comes_again(&before), Exception::OrderRedelivered),
                (
                    !has_one_queue || plan.shared && !plan.pair,
                    Exception::OrderAfterTakeover,
                ),
                (damaged > 0, Exception::DamagedDisk),
            ]);
            find(excuse, "I08", format!("{number} arrived after {before}"));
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
            Some(came) if *came > since + SOON => late.push(number),
            None if waiting.contains(&number) => {}
            None if acknowledged.contains_key(&number) => nowhere.push(number),
            None => match lost.get(&number) {
                Some(cause) => {
                    let excuse = excuse_for_source_loss(plan, *cause);
                    find(Some(excuse), "I07", format!("{number} is lost"));
                }
                None => stuck.push(number),
            },
            Some(_) => {}
        }
    }
    if !nowhere.is_empty() {
        find(
            excuse_for_drops(plan, nowhere.len(), damaged),
            "I07",
            format!("{} were acknowledged, but are nowhere", few(&nowhere)),
        );
    }
    if !stuck.is_empty() {
        find(
            None,
            "I11",
            format!("{} are still at their broker", few(&stuck)),
        );
    }
    if !late.is_empty() {
        find(
            may_wait,
            "I06",
            format!("{} arrived late, although nothing held them up", few(&late)),
        );
    }
    findings
}
