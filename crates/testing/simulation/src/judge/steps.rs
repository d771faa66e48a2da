//! Checks a world with steps: no change is lost, and nothing arrives that the steps should stop.

use std::collections::{BTreeMap, BTreeSet};

use bridge_core::Reason;
use bridge_testkit::{BindingLedger, Exception};

use super::{Finding, Places, excuse_for_drops, excuse_for_source_loss, few, places};
use crate::bridge::Bridge;
use crate::broker::number_of;
use crate::plan::{BINDINGS, Binding, FILTERED, PARTS, Plan, SOURCE, Trouble};
use crate::surroundings::Surroundings;

/// Messages of one topic that follow each other and have the same value.
struct ValueRun {
    value: u8,
    numbers: Vec<u64>,
    /// A retained message is no repeat of one without the retain flag.
    retained: BTreeSet<u64>,
}

/// Checks all bindings when the world has become quiet.
pub async fn judge_steps(plan: &Plan, bridges: &[Bridge], around: &Surroundings) -> Vec<Finding> {
    let mut findings = Vec::new();
    let runs = runs_by_topic(plan);
    let (acknowledged, lost, sent) = around.brokers[SOURCE]
        .with_record(|it| (it.acknowledged.clone(), it.lost.clone(), it.sent.clone()));
    let is_acknowledged = |run: &ValueRun| run.numbers.iter().any(|n| acknowledged.contains_key(n));
    // A message that the source has lost can still come as a retained message, but after later ones.
    let came_in_order = |n: &u64| acknowledged.contains_key(n) && !lost.contains_key(n);
    // A message that was lost or sent twice may reach the steps out of its order, and then stands for a later one.
    let is_irregular = |n: &u64| lost.contains_key(n) || sent.get(n).is_some_and(|at| at.len() > 1);
    let (undelivered, all_dropped) = undelivered(plan, bridges, around).await;
    for binding in &plan.bindings {
        let mut find = |excuse, promise, what: &str, numbers: &[u64]| {
            let seen = format!("binding {}: {what}: {}", binding.name, few(numbers));
            findings.extend(
                (!numbers.is_empty()).then_some(Finding::new(promise, seen).unless(excuse)),
            );
        };
        let (mut all, mut dropped) = (Places::default(), 0);
        for bridge in bridges {
            all.add(places(bridge, around, binding).await);
            dropped += bridge.dropped(binding.name);
        }
        let was_deleted = |n| around.database.was_deleted(&super::key(binding), n);
        let has = |n: u64| all.has(n) || was_deleted(n);
        let is_settled = |n: &u64| match binding.name {
            // The original is somewhere as long as the steps have not replaced it.
            name if name == BINDINGS[0] => has(*n) || PARTS.iter().all(|part| has(n + part)),
            _ => has(*n) || is_filtered(binding, *n),
        };
        let (mut missing, mut repeated) = (Vec::new(), Vec::new());
        for runs in runs.values() {
            for (index, run) in runs.iter().enumerate() {
                let mut same = runs[..index]
                    .iter()
                    .filter(|other| other.value == run.value);
                let before = runs[..index].last();
                let is_change = before.is_none_or(|it| it.numbers.iter().any(came_in_order))
                    && !same.any(|other| other.numbers.iter().any(is_irregular));
                if is_change && is_acknowledged(run) && !run.numbers.iter().any(is_settled) {
                    match excuse_for_replays(plan, around, run) {
                        None => missing.push(run.numbers[0]),
                        excuse => find(excuse, "I07", "a change is lost", &run.numbers),
                    }
                }
                let mut latest = run.numbers[0];
                for &n in &run.numbers[1..] {
                    if !(has(n) || has(n + PARTS[0])) {
                        continue;
                    }
                    let adds_flag = run.retained.contains(&n) && !run.retained.contains(&latest);
                    if !adds_flag && !undelivered.contains(&latest) {
                        repeated.push(n);
                    }
                    latest = n;
                }
            }
        }
        let excuse = excuse_for_drops(plan, missing.len(), dropped);
        find(excuse, "I07", "acknowledged changes are nowhere", &missing);
        let forgets = |trouble: &Trouble| {
            matches!(trouble, Trouble::Redrive | Trouble::BindingChanges(_))
                || trouble.ends_the_process()
                || bridges.len() > 1
        };
        // A step that has lost its state passes one repeat of each topic. A fault can cause that when
        // it begins and when it ends. A message out of its order passes, and so does the next one.
        let losses = 2 * plan
            .faults
            .iter()
            .filter(|one| forgets(&one.trouble))
            .count();
        let resent: usize = sent.values().map(|at| at.len() - 1).sum();
        let allowed = losses * runs.len() + 2 * (resent + lost.len()) + all_dropped;
        let excuse = (repeated.len() <= allowed).then_some(Exception::DuplicateAfterSteps);
        find(excuse, "I24", "on_change has passed repeats", &repeated);
        let is_stopped =
            |n: &&u64| is_filtered(binding, **n) || (binding.name == BINDINGS[0] && **n < PARTS[0]);
        let wrong: Vec<_> = all.taken.iter().filter(is_stopped).copied().collect();
        find(None, "I21", "messages have passed by the steps", &wrong);
        let failed = all
            .dead
            .iter()
            .filter(|(_, why)| **why == Reason::StepFailed);
        let innocent = failed.filter(|(n, _)| binding.name != BINDINGS[0] || **n % 10 != 3);
        let innocent: Vec<_> = innocent.map(|(n, _)| *n).collect();
        find(
            None,
            "I22",
            "the steps have failed without a cause",
            &innocent,
        );
        if let [bridge] = bridges {
            let waiting: Vec<_> = all.queued.union(&all.deferred).copied().collect();
            find(None, "I11", "messages still wait", &waiting);
            let metrics = bridge.metrics().expect("a bridge that runs");
            let ledger = BindingLedger::of(&metrics, binding.route, binding.name);
            if !ledger.balances() {
                find(
                    None,
                    "I24",
                    &format!("{ledger}; in progress"),
                    &[ledger.in_progress],
                );
            }
            let is_kept = |n: &&u64| !acknowledged.contains_key(n) && !lost.contains_key(n);
            let published = runs.values().flatten().flat_map(|run| &run.numbers);
            let kept = published.filter(is_kept);
            find(
                None,
                "I11",
                "messages are still at the source",
                &kept.copied().collect::<Vec<_>>(),
            );
        }
    }
    findings
}

/// The excuse for a missing change that the source had lost, and then only replayed with QoS 0.
/// As in a world without steps, there is none while it is still the retained message of its topic.
fn excuse_for_replays(plan: &Plan, around: &Surroundings, run: &ValueRun) -> Option<Exception> {
    let source = &around.brokers[SOURCE];
    let retained = source.retained();
    let mut current = retained.values().filter_map(|one| number_of(&one.payload));
    if current.any(|number| run.numbers.contains(&number)) {
        return None;
    }
    let causes: Option<Vec<_>> = source.with_record(|record| {
        let numbers = run.numbers.iter();
        numbers.map(|n| record.unacknowledged_loss(*n)).collect()
    });
    Some(excuse_for_source_loss(plan, *causes?.first()?))
}

fn is_filtered(binding: &Binding, number: u64) -> bool {
    binding.name == BINDINGS[1] && number.is_multiple_of(FILTERED)
}

fn runs_by_topic(plan: &Plan) -> BTreeMap<&str, Vec<ValueRun>> {
    let mut all = BTreeMap::<_, Vec<ValueRun>>::new();
    for (_, publish) in &plan.messages {
        let value = publish.payload.split(|byte| *byte == b' ').nth(1);
        let (Some(number), Some(&[value])) = (number_of(&publish.payload), value) else {
            continue;
        };
        let runs = all.entry(publish.topic.as_str()).or_default();
        let retained = publish.retain.then_some(number);
        match runs.last_mut().filter(|run| run.value == value) {
            Some(run) => {
                run.numbers.push(number);
                run.retained.extend(retained);
            }
            None => runs.push(ValueRun {
                value,
                numbers: vec![number],
                retained: retained.into_iter().collect(),
            }),
        }
    }
    all
}

/// The messages that a broker has refused or that are dead letters, and how many a policy has dropped. The next
/// equal message passes `on_change` after each of them (I44).
async fn undelivered(
    plan: &Plan,
    bridges: &[Bridge],
    around: &Surroundings,
) -> (BTreeSet<u64>, usize) {
    let (mut numbers, mut dropped) = (Vec::new(), 0);
    for binding in &plan.bindings {
        for bridge in bridges {
            numbers.extend(places(bridge, around, binding).await.dead.into_keys());
            dropped += bridge.dropped(binding.name);
        }
    }
    for broker in around.brokers.values() {
        broker.with_record(|record| {
            let refused = record.arrivals.iter().filter(|it| it.refusal.is_some());
            numbers.extend(refused.filter_map(|it| it.number));
        });
    }
    let originals = PARTS.iter().chain(&[0]).flat_map(|part| {
        let numbers = numbers.iter();
        numbers.filter_map(move |number| number.checked_sub(*part))
    });
    (originals.collect(), usize::try_from(dropped).unwrap())
}
