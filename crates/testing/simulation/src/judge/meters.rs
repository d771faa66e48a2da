//! Checks a world with meters: the last result of each window, each alarm and each name is right (I38).

use std::collections::{BTreeMap, BTreeSet};

use bridge_runtime::ConditionType;
use bridge_testkit::Exception;
use bridge_testkit::readings::{
    self, MeterReading, SparkplugNode, alarm_changes, differences, final_numbers, millis_of,
};
use serde_json::Value;

use super::Finding;
use crate::bridge::Bridge;
use crate::plan::meters::{
    ALARM_LIMITS, LOCAL_METER, MeterJob, NODE, ORDERLY_METERS, WINDOW_MILLIS,
};
use crate::plan::{Plan, SOURCE, Trouble};
use crate::surroundings::Surroundings;

/// One published reading.
#[derive(Clone)]
struct Published {
    number: u64,
    /// `None` if the clock of its device is wrong.
    millis: Option<i64>,
    fields: Value,
}

impl Published {
    /// The reading with the number in `field`, if its time is right.
    #[expect(clippy::cast_possible_truncation, reason = "the values are small")]
    fn reading(&self, field: &str) -> Option<MeterReading> {
        Some(MeterReading {
            millis: self.millis?,
            thousandths: (self.fields[field].as_f64()? * 1_000.0).round() as i64,
        })
    }
}

/// Checks all bindings when the world has become quiet.
pub fn judge_meters(plan: &Plan, bridges: &[Bridge], around: &Surroundings) -> Vec<Finding> {
    let setup = plan.meters.as_ref().expect("a world with meters");
    let mut meters = BTreeMap::<&str, Vec<Published>>::new();
    for (_, publish) in &plan.messages {
        let (number, json) = publish.text().split_once(' ').unwrap_or_default();
        if let Ok(fields @ Value::Object(_)) = serde_json::from_str(json) {
            meters.entry(&publish.topic).or_default().push(Published {
                number: number.parse().unwrap(),
                millis: fields["u"].as_i64(),
                fields,
            });
        }
    }
    let (sent, lost) =
        around.brokers[SOURCE].with_record(|it| (it.sent.clone(), it.lost_in_power_cuts.clone()));
    let is_undisturbed = !plan.has(|trouble| trouble.host().is_none_or(|host| host == SOURCE));
    // An hour that the clocks show twice is outside of I38, if the step has lost what it remembers.
    meters.retain(|topic, _| is_undisturbed || *topic != LOCAL_METER);
    let mut findings = Vec::new();
    for binding in &plan.bindings {
        let arrivals = |topic: &str| -> Vec<Value> {
            let topic = format!("{}/{topic}", binding.name);
            around.brokers[binding.host].with_record(|record| {
                let own = record.arrivals.iter().filter(|it| it.topic == topic);
                own.map(|it| serde_json::from_slice(&it.payload).unwrap())
                    .collect()
            })
        };
        let results = |topic: &str| first_copies(arrivals(topic));
        let job = setup.job_of(binding.name);
        let mut find = |topic: &str, problems: Vec<String>, excuse| {
            let seen = |problem| format!("{job:?} of {topic} at {}: {problem}", binding.name);
            let first = problems.into_iter().next();
            findings.extend(first.map(|problem| Finding::new("I38", seen(problem)).unless(excuse)));
        };
        if job == MeterJob::Sparkplug {
            let results = results(&format!("{NODE}NDATA/plc"));
            find(NODE, wrong_names(plan, &results, is_undisturbed), None);
        }
        let has_results = !matches!(job, MeterJob::Forward | MeterJob::Sparkplug);
        for (topic, published) in meters.iter().filter(|_| has_results) {
            let possible = possibly_counted(published, &lost, |number| sent.contains_key(&number));
            let results = results(topic);
            let problems = possible.iter().map(|published| match job {
                MeterJob::Limit => wrong_alarms(topic, published, &results),
                // The timers of a retired route end with it.
                MeterJob::Silence => wrong_silences(&results, !setup.retires),
                _ => wrong_windows(job, published, &results, |number| {
                    sent.get(&number).map_or(0, Vec::len)
                }),
            });
            let problems = problems.min_by_key(Vec::len).unwrap_or_default();
            // If the power is cut during the write of a batch, only its later part may remain on disk. Then all its
            // changes come again, and these copies have to be right.
            let is_right_in_the_end = job == MeterJob::Limit
                && plan.has(|it| matches!(it, Trouble::PowerCut(_) | Trouble::GatewayPowerCut(_)))
                && (possible.iter())
                    .any(|it| wrong_alarms(topic, it, &last_copies(arrivals(topic))).is_empty());
            let is_right_without_lost_readings = |counted: &Vec<Published>| {
                let mut changes = arrivals(topic);
                changes.retain(|change| {
                    let is_cause = |it: &Published| it.fields == change["reading"];
                    counted.iter().any(is_cause) || !published.iter().any(is_cause)
                });
                let copies = [first_copies(changes.clone()), last_copies(changes)];
                (copies.iter()).any(|it| wrong_alarms(topic, counted, it).is_empty())
            };
            let has_lost_a_cause = job == MeterJob::Limit
                && plan.has(Trouble::affects_the_store)
                && possible.len() > 1
                && possible.iter().any(is_right_without_lost_readings);
            let excuse = Exception::first_of([
                (is_right_in_the_end, Exception::OrderRedelivered),
                (has_lost_a_cause, Exception::AlarmOfLostReading),
            ]);
            find(topic, problems, excuse);
        }
    }
    for bridge in bridges.iter().filter(|_| setup.retires) {
        let mut conditions = bridge.present_conditions().into_iter();
        // Readings with a wrong time stay as dead letters.
        let retiring = conditions.find(|it| {
            it.kind == ConditionType::Retiring && !it.to_string().contains("dead letters")
        });
        findings.extend(retiring.map(|it| Finding::new("I33", format!("in the end: {it}"))));
    }
    findings
}

/// Each list of readings that the bridge may have counted. Of the readings that the source has `lost` in a power
/// cut, the bridge may have stored the first few, if they were sent.
fn possibly_counted(
    published: &[Published],
    lost: &[Vec<u64>],
    was_sent: impl Fn(u64) -> bool,
) -> Vec<Vec<Published>> {
    let mut possible = vec![published.to_vec()];
    for lost in lost {
        let own = published
            .iter()
            .map(|it| it.number)
            .filter(|it| lost.contains(it));
        let own: Vec<_> = own.collect();
        let most = own.iter().take_while(|it| was_sent(**it)).count();
        let without = |(all, stored): (&Vec<Published>, usize)| {
            let counted = all.iter().filter(|it| !own[stored..].contains(&it.number));
            counted.cloned().collect()
        };
        let choices = possible
            .iter()
            .flat_map(|all| (0..=most).map(move |stored| (all, stored)));
        possible = choices.map(without).collect();
    }
    possible
}

/// A result may arrive twice.
fn first_copies(mut results: Vec<Value>) -> Vec<Value> {
    let mut seen = BTreeSet::new();
    results.retain(|it| seen.insert(it.to_string()));
    results
}

fn last_copies(mut results: Vec<Value>) -> Vec<Value> {
    results.reverse();
    first_copies(results).into_iter().rev().collect()
}

/// `transfers` says how often the source has sent a number.
fn wrong_windows(
    job: MeterJob,
    published: &[Published],
    results: &[Value],
    transfers: impl Fn(u64) -> usize,
) -> Vec<String> {
    let field = if job == MeterJob::Increase { "w" } else { "v" };
    let all: Vec<_> = (published.iter().filter_map(|it| it.reading(field))).collect();
    let (mut expected, fields): (_, &[&str]) = match job {
        MeterJob::Increase => (readings::increases(&all, WINDOW_MILLIS), &["increase"]),
        MeterJob::Level => (readings::means_over_time(&all, WINDOW_MILLIS), &["mean"]),
        _ => (
            readings::sums(&all, WINDOW_MILLIS),
            &["count", "sum", "min", "max"],
        ),
    };
    let mut got = final_numbers(results, fields);
    // Nobody can tell the redelivery of a reading from that of its equal twin.
    for pair in published.windows(2).filter(|_| job == MeterJob::Sums) {
        if pair[0].number == pair[1].number && transfers(pair[0].number) > 2 {
            let start = pair[0].millis.unwrap_or(0) / WINDOW_MILLIS * WINDOW_MILLIS;
            let _ = (expected.remove(&start), got.remove(&start));
        }
    }
    differences(&expected, &got)
}

fn wrong_alarms(topic: &str, published: &[Published], results: &[Value]) -> Vec<String> {
    let (above, below) = (ALARM_LIMITS.0 * 1_000, ALARM_LIMITS.1 * 1_000);
    let is_raise = |result: &Value| result["state"] == "raised";
    if topic.starts_with(ORDERLY_METERS) {
        let all: Vec<_> = published.iter().filter_map(|it| it.reading("v")).collect();
        let changes = alarm_changes(&all, above, below).into_iter();
        let states = [true, false].into_iter().cycle();
        let expected: Vec<_> = states.zip(changes.map(|it| it.millis)).collect();
        let got = results
            .iter()
            .map(|it| (is_raise(it), millis_of(&it["time"])));
        let got: Vec<_> = got.collect();
        let at = (0..got.len().max(expected.len())).find(|at| got.get(*at) != expected.get(*at));
        let describe = |at| {
            format!(
                "change {at} is {:?}, not {:?}",
                got.get(at),
                expected.get(at)
            )
        };
        return at.map(describe).into_iter().collect();
    }
    let is_hot = |it: &&Published| it.reading("v").is_none_or(|it| it.thousandths > above);
    let mut problems = Vec::new();
    for result in results.iter().filter(|it| !is_raise(it)) {
        let time = Some(millis_of(&result["time"]));
        let mut earlier = published
            .iter()
            .take_while(|it| it.fields != result["reading"]);
        if let Some(newer) = earlier.find(|it| is_hot(it) && it.millis > time) {
            problems.push(format!("{result} has cleared the newer {}", newer.fields));
        }
    }
    let newest = published.iter().max_by_key(|it| it.millis);
    let hot = published.last().into_iter().chain(newest).find(is_hot);
    if let Some(hot) = hot.filter(|_| !results.last().is_some_and(is_raise)) {
        problems.push(format!("no alarm is raised after {}", hot.fields));
    }
    problems
}

/// Each meter falls silent once: after its last reading.
fn wrong_silences(results: &[Value], is_due: bool) -> Vec<String> {
    let states: Vec<_> = results.iter().map(|it| it["state"].as_str()).collect();
    let is_right = states == [Some("raised")] || (states.is_empty() && !is_due);
    Vec::from_iter((!is_right).then(|| format!("the changes are {states:?}")))
}

/// A value has its right name or none. Without a fault, none is missing.
fn wrong_names(plan: &Plan, results: &[Value], is_complete: bool) -> Vec<String> {
    let (mut names, mut has_birth) = (BTreeMap::new(), false);
    for (_, publish) in plan
        .messages
        .iter()
        .filter(|it| it.1.topic.starts_with(NODE))
    {
        let mut words = publish.text().split(' ').map(|it| it.parse().unwrap());
        let (value, births): (u64, u64) = (words.next().unwrap(), words.next().unwrap());
        has_birth |= publish.topic.contains("NBIRTH");
        if has_birth && publish.topic.contains("NDATA") {
            names.insert(value, SparkplugNode { births }.name_of(value));
        }
    }
    let right = |result: &Value| names.get(&result["value"].as_u64()?).map(String::as_str);
    let wrong = results.iter().filter(|it| it["name"].as_str() != right(it));
    let mut problems: Vec<_> = wrong
        .map(|it| format!("{it} should be named {:?}", right(it)))
        .collect();
    // A result with QoS 0 is dropped as `unconfirmed` if the connection to its destination ends.
    let has_qos0 = (plan.messages.iter()).any(|it| it.1.topic.starts_with(NODE) && it.1.qos == 0);
    let is_complete = is_complete && (!has_qos0 || plan.faults.is_empty());
    // A plan that was made smaller has gaps in `seq`.
    let is_whole = plan
        .messages
        .iter()
        .filter(|it| it.1.topic.starts_with(NODE));
    if is_complete && is_whole.count() == 100 && results.len() != names.len() {
        problems.push(format!("{} of {} values", results.len(), names.len()));
    }
    problems
}
