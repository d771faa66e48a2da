//! Checks whether the bridge has kept its promises in a world.
//!
//! The judge stands outside: it counts from the publisher to the receiver. It checks a promise in
//! both directions, what has to happen and what must not happen. It excuses a broken promise only by
//! naming an [`Exception`]. A check is skipped where its promise does not apply, and where the
//! records of the brokers cannot decide it: for example, whether an answer has reached the bridge.

mod changes;
mod conditions;
mod connections;
mod duplicates;
mod group;
mod history;
mod load;
mod meters;
mod metrics;
mod order;
mod pair;
mod server;
mod states;
mod steps;
mod timeline;
mod two_way;
mod verdicts;
mod way_back;
mod whereabouts;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use bridge_core::{BindingKey, ReadLimit, Reason, View};
use bridge_testkit::Exception;
use tokio::time::Instant;

use crate::bridge::{Bridge, DRAIN};
use crate::broker::{Arrival, BrokerRefusal, LossCause, number_of};
use crate::plan::{Binding, Fault, Plan, SOURCE, Trouble};
use crate::surroundings::Surroundings;
pub use changes::judge_changes;
use duplicates::DuplicateJudge;
pub use group::judge_group;
use history::MessageHistory;
pub use meters::judge_meters;
pub use pair::judge_pair;
pub use server::judge_server;
pub use states::judge_states;
pub use steps::judge_steps;
pub use two_way::judge_two_way;
pub use way_back::judge_way_back;

/// How long a message may take if nothing holds it up. A session can wait up to a minute before it
/// reconnects.
const SOON: Duration = Duration::from_secs(90);
/// How long a message may take if there are no faults at all: two network delays, and the time
/// until the source may send it.
const AT_ONCE: Duration = Duration::from_secs(1);
/// How long the bridge may need to find out that a broker closes the connection because of a topic,
/// if no other message is accepted.
const FOUND_OUT: Duration = Duration::from_secs(600);

/// A promise that the bridge did not keep.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// The number of the promise in the list of invariants.
    pub promise: &'static str,
    /// What the judge has seen.
    pub seen: String,
    /// The entry on the page of guarantees that allows this.
    pub excuse: Option<Exception>,
}

impl Finding {
    /// A finding without an excuse.
    pub const fn new(promise: &'static str, seen: String) -> Self {
        Self {
            promise,
            seen,
            excuse: None,
        }
    }

    fn unless(self, excuse: Option<Exception>) -> Self {
        Self { excuse, ..self }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.promise, self.seen)
    }
}

/// The times that the judge needs.
#[derive(Debug, Clone, Copy)]
pub struct Times {
    /// When the plan began.
    pub begun: Instant,
    /// When the last fault ended.
    pub mended: Instant,
}

/// The places of a binding's messages. Messages are listed by their numbers.
#[derive(Debug, Default)]
struct Places {
    /// Accepted by the destination, including messages that it then silently dropped.
    taken: BTreeSet<u64>,
    /// Accepted by the destination, and not dropped.
    arrived: BTreeSet<u64>,
    /// Topics of which the destination has silently dropped messages.
    silenced: BTreeSet<String>,
    queued: BTreeSet<u64>,
    deferred: BTreeSet<u64>,
    /// Dead letters with their reasons.
    dead: BTreeMap<u64, Reason>,
    /// How many entries the store has, including those without a number.
    entries: usize,
    /// Messages of which the store has several entries.
    doubled: BTreeSet<u64>,
}

/// Checks all promises when the world has become quiet.
pub async fn judge(
    plan: &Plan,
    bridge: &Bridge,
    around: &Surroundings,
    times: Times,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some(report) = bridge.unexplained_damage() {
        findings.push(Finding::new(
            "I14",
            format!("the journal reports damage, but the disk is intact: {report}"),
        ));
    }
    let source = &around.brokers[SOURCE];
    findings.extend(
        source.with_record(|record| load::the_source_never_waits(plan, record, times.begun)),
    );
    let shown = conditions::shown_by(std::slice::from_ref(bridge));
    findings.extend(conditions::every_condition_has_a_cause(plan, &shown, times));
    for binding in &plan.bindings {
        let places = places(bridge, around, binding).await;
        let mut judge = Judge::new(plan, around, binding, places, times, &mut findings);
        judge.nothing_is_lost(bridge);
        judge.nothing_stays_at_the_source();
        judge.nothing_stays(bridge);
        judge.bounds_hold(bridge);
        judge.retained_values_are_the_newest(bridge.dropped(binding.name));
        judge.order_holds(bridge.dropped(binding.name));
        judge.outages_condemn_nobody();
        judge.what_is_permitted_flows();
        judge.refusals_cost_no_connection();
        judge.cuts_cause_no_long_pause();
        judge.refusals_cost_one_message();
        judge.nothing_comes_twice(std::slice::from_ref(bridge));
        judge.the_bridge_is_never_silent();
        judge.nothing_expires_early(bridge);
        judge.nothing_is_stored_twice();
        judge.every_verdict_is_followed(bridge);
        judge.gauges_are_true(bridge);
        judge.every_standstill_has_a_condition(&shown);
        judge.the_bottleneck_costs_no_more_than_it_must(bridge);
    }
    findings
}

/// I39 for messages with equal payloads: each destination gets as many as were published.
pub fn judge_count(plan: &Plan, around: &Surroundings) -> Vec<Finding> {
    let finding = |binding: &Binding| {
        let prefix = format!("{}/", binding.name);
        let is_counted = |it: &&Arrival| it.topic.starts_with(&prefix) && it.number == Some(0);
        let arrived = around.brokers[binding.host]
            .with_record(|record| record.arrivals.iter().filter(is_counted).count());
        let (name, published) = (binding.name, plan.messages.len());
        let seen = format!("binding {name}: {arrived} of {published} equal messages have arrived");
        (arrived != published).then(|| Finding::new("I39", seen))
    };
    plan.bindings.iter().filter_map(finding).collect()
}

/// The excuse for `missing` acknowledged messages, if the bridge has counted that it `dropped` as many.
fn excuse_for_drops(plan: &Plan, missing: usize, dropped: u64) -> Option<Exception> {
    let exception = if plan.has(|trouble| *trouble == Trouble::PowerCut(true)) {
        Exception::DamagedDisk
    } else {
        Exception::DroppedByPolicy
    };
    (missing as u64 <= dropped).then_some(exception)
}

/// The excuse for a message that its source has lost. [`load`] checks whether the bridge has let
/// the queue of the source overflow.
const fn excuse_for_source_loss(plan: &Plan, cause: LossCause) -> Exception {
    match cause {
        LossCause::NoSession if plan.ephemeral => Exception::EphemeralSession,
        LossCause::NoSession => Exception::SourceLostData,
        LossCause::QueueFull => Exception::SourceQueueOverflow,
        LossCause::Qos0 => Exception::LostQos0,
        LossCause::Expired => Exception::DroppedByPolicy,
    }
}

/// The faults that last at a time of the plan, or have ended at most `slack` before it.
fn faults_at(plan: &Plan, after: Duration, slack: Duration) -> impl Iterator<Item = &Trouble> {
    // Each end of a process can delay the following turns of the plan.
    let ends = plan
        .faults
        .iter()
        .filter(|fault| fault.trouble.ends_the_process());
    let slack = slack + ends.map(|_| DRAIN).sum::<Duration>();
    let lasting = plan
        .faults
        .iter()
        .filter(move |Fault { at, lasts, trouble }| {
            *at <= after
                && (after <= *at + *lasts + slack || matches!(trouble, Trouble::DeniedForGood(..)))
        });
    lasting.map(|fault| &fault.trouble)
}

/// Whether writes may fail or hang at a time of the plan.
fn store_may_fail(plan: &Plan, after: Duration) -> bool {
    // A sync fails when it is made, which may be long after the fault has begun.
    let fails_later = |one: &Fault| matches!(one.trouble, Trouble::SyncsFail(_)) && one.at <= after;
    faults_at(plan, after, SOON).any(Trouble::affects_the_store)
        || plan.faults.iter().any(fails_later)
}

/// The first of some numbers, and how many more there are.
fn few<'a>(numbers: impl IntoIterator<Item = &'a u64>) -> String {
    let numbers: Vec<_> = numbers.into_iter().map(u64::to_string).collect();
    match numbers.get(..10) {
        Some(first) if numbers.len() > 12 => {
            format!("{} and {} more", first.join(", "), numbers.len() - 10)
        }
        _ => numbers.join(", "),
    }
}

impl Places {
    /// Adds the messages of another replica.
    fn add(&mut self, other: Self) {
        self.taken.extend(other.taken);
        self.arrived.extend(other.arrived);
        self.silenced.extend(other.silenced);
        self.queued.extend(other.queued);
        self.deferred.extend(other.deferred);
        self.dead.extend(other.dead);
    }

    fn has(&self, number: u64) -> bool {
        self.taken.contains(&number)
            || self.queued.contains(&number)
            || self.deferred.contains(&number)
            || self.dead.contains_key(&number)
    }
}

async fn places(bridge: &Bridge, around: &Surroundings, binding: &Binding) -> Places {
    let mut places = Places::default();
    if let Some(broker) = around.brokers.get(binding.host) {
        let prefix = format!("{}/", binding.name);
        broker.with_record(|record| {
            let arrivals = record.arrivals.iter();
            for arrival in arrivals.filter(|arrival| arrival.topic.starts_with(&prefix)) {
                match arrival.refusal {
                    None => places.arrived.extend(arrival.number),
                    Some(BrokerRefusal::Silently) => {
                        places.silenced.insert(arrival.topic.clone());
                    }
                    Some(_) => {}
                }
                if arrival.refusal.is_none_or(|refusal| !refusal.is_seen()) {
                    places.taken.extend(arrival.number);
                }
            }
        });
    }
    let all = ReadLimit {
        entries: usize::MAX,
        bytes: u64::MAX,
    };
    let Some(store) = bridge.store() else {
        return places;
    };
    let mut stored = BTreeSet::new();
    for view in [View::Queue, View::Deferred, View::DeadLetters] {
        let entries = store.read(&key(binding), view, None, all).await;
        for entry in entries.expect("a store that can be read") {
            let message = entry.message.expect("an entry that can be read");
            places.entries += 1;
            let payload = &message.message.payload;
            let Some(number) = number_of(payload) else {
                continue;
            };
            if !stored.insert(number) {
                places.doubled.insert(number);
            }
            match view {
                View::Queue => drop(places.queued.insert(number)),
                View::Deferred => drop(places.deferred.insert(number)),
                View::DeadLetters => {
                    let info = entry.dead_letter.expect("the reason of a dead letter");
                    places.dead.insert(number, info.reason);
                }
            }
        }
    }
    places
}

fn key(binding: &Binding) -> BindingKey {
    crate::bridge::key(binding.route, binding.name)
}

struct Judge<'a> {
    plan: &'a Plan,
    around: &'a Surroundings,
    binding: &'a Binding,
    places: Places,
    /// What the destination has received from this binding, in order.
    arrivals: Vec<Arrival>,
    histories: BTreeMap<u64, MessageHistory<'a>>,
    times: Times,
    findings: &'a mut Vec<Finding>,
}

impl<'a> Judge<'a> {
    fn new(
        plan: &'a Plan,
        around: &'a Surroundings,
        binding: &'a Binding,
        places: Places,
        times: Times,
        findings: &'a mut Vec<Finding>,
    ) -> Self {
        let prefix = format!("{}/", binding.name);
        let mut arrivals =
            around.brokers[binding.host].with_record(|record| record.arrivals.clone());
        arrivals.retain(|arrival| arrival.topic.starts_with(&prefix));
        let histories = around.brokers[SOURCE].with_record(|source| {
            MessageHistory::all(plan, binding, source, &arrivals, times.begun)
        });
        Self {
            plan,
            around,
            binding,
            places,
            arrivals,
            histories,
            times,
            findings,
        }
    }

    fn find(&mut self, promise: &'static str, seen: impl fmt::Display) {
        self.find_unless(None, promise, seen);
    }

    fn find_unless(
        &mut self,
        excuse: Option<Exception>,
        promise: &'static str,
        seen: impl fmt::Display,
    ) {
        let seen = format!("binding {}: {seen}", self.binding.name);
        self.findings
            .push(Finding::new(promise, seen).unless(excuse));
    }
}
