//! Compares the results of `aggregate` and `alarm` with those of plain functions (I38).

use std::collections::BTreeSet;

use bridge_testkit::readings::{
    MeterReading, WindowNumbers, alarm_changes, differences, final_numbers, increases,
    means_over_time, millis_of, sums,
};
use serde_json::Value;

use crate::chaos::history::RunHistory;
use crate::chaos::meters::{METERS, PREFIX, WINDOW_MILLIS, count_of, has_false_count, reading};
use crate::chaos::plan::{ChaosPlan, FaultKind};
use crate::chaos::profile::Node;
use crate::chaos::profile::Profile;

/// The results that differ from those of the readings that the bridge has acknowledged.
pub(super) fn wrong_results(plan: &ChaosPlan, history: &RunHistory) -> Vec<String> {
    let mut problems = Vec::new();
    for meter in (0..METERS).filter(|_| plan.profile.has_meters()) {
        let transfers = history.servers[&Node::Plant].transfers.iter();
        let own = transfers.filter(|(number, _)| *number % 10 == meter);
        // The source has lost the others, and the bridge may or may not have counted them.
        let (taken, doubtful): (Vec<_>, Vec<_>) =
            own.partition(|(_, it)| it.acknowledged.is_some());
        let false_counts = taken
            .iter()
            .filter(|(number, _)| plan.profile == Profile::Gateway && has_false_count(**number));
        let false_counts: Vec<_> = false_counts.map(|(number, _)| reading(**number)).collect();
        let [taken, doubtful] = [taken, doubtful].map(|all| {
            all.into_iter()
                .map(|(number, _)| reading(*number))
                .collect::<Vec<_>>()
        });
        let results = |binding: &str| -> Vec<Value> {
            let topic = format!("{PREFIX}{binding}/data/plant/{meter}");
            let (receipts, mut seen) = (&history.servers[&Node::Cloud].receipts, BTreeSet::new());
            let first =
                (receipts.iter()).filter(|it| it.topic == topic && seen.insert(&it.payload));
            first
                .map(|it| serde_json::from_str(&it.payload).unwrap())
                .collect()
        };
        let mut compare =
            |binding, right: &dyn Fn(&[MeterReading], i64) -> WindowNumbers, fields: &[&str]| {
                let mut expected = right(&taken, WINDOW_MILLIS);
                let mut got = final_numbers(&results(binding), fields);
                for maybe in &doubtful {
                    // The windows of a counter or a level depend on the readings around them.
                    let times = || taken.iter().map(|it| it.millis);
                    let previous = times().filter(|it| *it < maybe.millis).max();
                    let next = times().filter(|it| *it > maybe.millis).min();
                    let changed = previous.unwrap_or(maybe.millis) - WINDOW_MILLIS
                        ..=next.unwrap_or(maybe.millis);
                    expected.retain(|start, _| !changed.contains(start));
                    got.retain(|start, _| !changed.contains(start));
                }
                let different = differences(&expected, &got).into_iter();
                problems.extend(different.map(|it| format!("{binding} of meter {meter}: {it}")));
            };
        compare("sample", &sums, &["count", "sum", "min", "max"]);
        let of_counts = |readings: &[MeterReading], length| {
            let good = readings.iter().filter(|it| !false_counts.contains(it));
            increases(&good.copied().map(count_of).collect::<Vec<_>>(), length)
        };
        compare("counter", &of_counts, &["increase"]);
        compare("level", &means_over_time, &["mean"]);
        let has_moved = history.faults.iter().any(|it| it.kind == FaultKind::Move);
        if meter % 2 == 0 && doubtful.is_empty() && !has_moved {
            let changes = alarm_changes(&taken, 90_000, 10_000).into_iter();
            let expected: Vec<_> = changes.map(|it| it.millis).collect();
            let mut got: Vec<_> = results("alarm")
                .iter()
                .map(|it| millis_of(&it["time"]))
                .collect();
            // The order of a binding is judged with the plain messages.
            got.sort_unstable();
            if got != expected {
                problems.push(format!(
                    "the alarm of meter {meter} changes at {got:?}, not at {expected:?}"
                ));
            }
        }
    }
    problems
}
