//! Checks the worlds whose destination takes batches and parallel requests.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_testkit::Exception;

use super::duplicates::AcceptedCopy;
use super::order::was_adopted;
use super::{DuplicateJudge, Finding, Times, few, places};
use crate::bridge::Bridge;
use crate::broker::number_of;
use crate::plan::{Plan, SOURCE, ServerFault, Trouble};
use crate::server::StoredRow;
use crate::surroundings::Surroundings;

/// How late a message may be if the bridge keeps up.
const KEEPS_UP: Duration = Duration::from_secs(2);
/// How many messages of a key a bypass can blame, if the server recovers just then.
const BYPASSED: usize = 4;

/// Each good message arrives, in the order of its key, and each bad one is a dead letter.
pub async fn judge_server(
    plan: &Plan,
    bridge: &Bridge,
    around: &Surroundings,
    times: Times,
) -> Vec<Finding> {
    let record = around.server.as_ref().expect("a server").record();
    let violations = record.violations.into_iter().take(3);
    let mut findings: Vec<_> = violations.map(|seen| Finding::new("I08", seen)).collect();
    let numbered = plan
        .messages
        .iter()
        .map(|(at, publish)| (number_of(&publish.payload).unwrap(), (*at, publish)));
    let published: BTreeMap<_, _> = numbered.collect();
    let is_bad = |number: &u64| {
        published
            .get(number)
            .is_some_and(|(_, it)| !it.payload.ends_with(b"good"))
    };
    let duplicates = DuplicateJudge::new(plan, std::slice::from_ref(bridge), times);
    for binding in &plan.bindings {
        let rows = record.stored.iter();
        let rows = rows.filter(|row| row.binding.as_str() == binding.name);
        let copies = rows.clone().map(|row| AcceptedCopy {
            number: row.number,
            answered: row.at,
            is_unconfirmed: !row.is_confirmed,
            is_overwritten: false,
        });
        let copies: Vec<_> = copies.collect();
        let source = &around.brokers[SOURCE];
        findings
            .extend(source.with_record(|source| duplicates.judge(binding.name, &copies, source)));
        let mut find = |excuse, promise, numbers: Vec<u64>, what: &str| {
            let seen = format!("binding {}: {} {what}", binding.name, few(&numbers));
            findings.extend(
                (!numbers.is_empty()).then_some(Finding::new(promise, seen).unless(excuse)),
            );
        };
        let (mut arrived, mut newest) = (BTreeSet::new(), BTreeMap::new());
        let (mut passed, mut adopted, mut late) = (Vec::new(), Vec::new(), Vec::new());
        for StoredRow {
            key, number, at, ..
        } in rows
        {
            if !arrived.insert(*number) {
                continue;
            }
            if newest.insert(key, *number) > Some(*number) {
                let since = published.get(number).map_or(Duration::MAX, |it| it.0);
                if was_adopted(plan, since, *at - times.begun) {
                    adopted.push(*number);
                } else {
                    passed.push(*number);
                }
            }
            let is_late = published
                .get(number)
                .is_some_and(|it| *at > times.begun + it.0 + KEEPS_UP);
            let is_due = plan.server.is_some_and(|it| it.keeps_up) && key.as_str() != "t/0";
            late.extend((is_late && is_due).then_some(*number));
        }
        let overtaken = "arrived after newer messages of their keys";
        find(None, "I08", passed, overtaken);
        find(
            Some(Exception::OrderAfterTakeover),
            "I08",
            adopted,
            overtaken,
        );
        find(
            None,
            "I35",
            late,
            "arrived late, although their keys had no fault",
        );
        let places = places(bridge, around, binding).await;
        let all = published.keys().copied().chain(plan.witnesses());
        let open =
            all.filter(|number| !arrived.contains(number) && !places.dead.contains_key(number));
        let (waiting, lost) = open.partition(|number| places.has(*number));
        find(None, "I11", waiting, "still wait");
        find(None, "I07", lost, "are nowhere");
        let blamed: Vec<_> = places
            .dead
            .keys()
            .copied()
            .filter(|number| !is_bad(number))
            .collect();
        let is_long_failure = |fault: &&crate::plan::Fault| {
            fault.trouble == Trouble::Server(ServerFault::Failing)
                && fault.lasts > Duration::from_secs(1)
        };
        let bypassed = BYPASSED * plan.faults.iter().filter(is_long_failure).count();
        let excuse = (blamed.len() <= bypassed).then_some(Exception::DeadLetterDuringFailure);
        find(
            excuse,
            "I35",
            blamed,
            "are dead letters, although they are good",
        );
    }
    findings
}
