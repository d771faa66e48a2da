//! Checks a world whose configuration has changed against the rules of `docs/src/changes.md` (I33).
//! Names change in such a world, so the judge follows each topic from the publisher to each receiver.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use bridge_runtime::ConditionType;
use bridge_testkit::{Exception, ProtocolLevel};
use tokio::time::Instant;

use super::timeline::Timeline;
use super::{Finding, Times, few};
use crate::bridge::{Bridge, ReloadAnswer};
use crate::broker::{Arrival, Record, Transfer, number_of};
use crate::operator::Operator;
use crate::plan::{DESTINATIONS, Layout, LayoutQueue, LayoutRoute, Plan, SOURCE, TOPICS, Trouble};
use crate::surroundings::Surroundings;

/// How many messages a change or a fault may repeat at a receiver, in addition to those in flight.
const REPEATS: usize = 20;
/// How long a process may need to show a condition.
const CONDITION_DELAY: Duration = Duration::from_secs(6);
/// The conditions for things that the file does not claim.
const LEFT_BEHIND: [ConditionType; 2] = [
    ConditionType::QueueOrphaned,
    ConditionType::SessionLeftBehind,
];

struct ChangeJudge<'a> {
    plan: &'a Plan,
    operator: &'a Operator<'a>,
    bridges: &'a [Bridge],
    timeline: Timeline<'a>,
    begun: Instant,
    source: Record,
}

/// The messages of one topic on their way to one receiver.
struct TopicJudge<'a> {
    world: &'a ChangeJudge<'a>,
    receiver: &'a str,
    topic: &'a str,
    /// When each message was published, and its retain flag.
    published: BTreeMap<u64, (Instant, bool)>,
    arrivals: Vec<&'a Arrival>,
}

/// Checks the world after the operator has followed all advice.
pub fn judge_changes(
    plan: &Plan,
    operator: &Operator<'_>,
    bridges: &[Bridge],
    around: &Surroundings,
    times: Times,
) -> Vec<Finding> {
    let world = ChangeJudge {
        plan,
        operator,
        bridges,
        timeline: Timeline::new(operator, &around.network.connects()),
        begun: times.begun,
        source: around.brokers[SOURCE].with_record(Record::clone),
    };
    let mut findings = world.nothing_is_left(around);
    findings.extend(world.declared_changes_need_no_repair(times.mended));
    findings.extend(world.refusals_are_right());
    findings.extend(world.client_ids_are_in_the_file(around));
    findings.extend(world.unrouted_messages_are_a_condition());
    let destinations = DESTINATIONS.map(|host| &around.brokers[host]);
    let arrivals = destinations
        .map(|one| one.with_record(|record| record.arrivals.clone()))
        .concat();
    let retained: BTreeMap<_, _> = destinations.iter().flat_map(|one| one.retained()).collect();
    let bindings = operator
        .versions
        .iter()
        .flat_map(|one| one.layout.bindings());
    for receiver in bindings.map(|one| &one.receiver).collect::<BTreeSet<_>>() {
        let mut repeats = 0;
        for topic in TOPICS {
            let there = format!("{receiver}/{topic}");
            let messages = plan.messages.iter().filter(|(_, one)| one.topic == topic);
            let published = messages.filter_map(|(at, one)| {
                Some((number_of(&one.payload)?, (times.begun + *at, one.retain)))
            });
            let judge = TopicJudge {
                world: &world,
                receiver,
                topic,
                published: published.collect(),
                arrivals: arrivals.iter().filter(|one| one.topic == there).collect(),
            };
            findings.extend(judge.nothing_is_lost());
            findings.extend(judge.nothing_is_misdelivered());
            findings.extend(judge.the_last_file_is_in_force());
            findings.extend(judge.order_holds());
            let value = retained.get(&there).and_then(|one| number_of(&one.payload));
            findings.extend(judge.the_value_is_the_newest(value));
            repeats += judge.count_repeats(&mut findings);
        }
        findings.extend(world.repeats_are_few(receiver, repeats));
    }
    findings
}

impl ChangeJudge<'_> {
    fn transfers(&self, number: u64) -> impl Iterator<Item = &Transfer> {
        self.source.transfers.get(&number).into_iter().flatten()
    }

    /// The files by which the bridge may have routed a message that the source has sent.
    fn files_for(&self, transfer: &Transfer) -> impl Iterator<Item = &Layout> {
        let closed = self.source.ended.get(&transfer.connection).copied();
        let end = transfer
            .acknowledged
            .or(closed)
            .unwrap_or_else(Instant::now);
        self.timeline.files(transfer.sent..end)
    }

    fn process_has_ended(&self, time: Range<Instant>) -> bool {
        self.bridges
            .iter()
            .flat_map(Bridge::ends)
            .any(|end| time.contains(end))
    }

    /// When a replica has shown such a condition.
    fn times_of(&self, kind: ConditionType) -> BTreeSet<Instant> {
        let all = self.bridges.iter().flat_map(Bridge::conditions);
        let shown = all.filter(|(_, all)| all.iter().any(|one| one.kind == kind));
        shown.map(|(at, _)| at).collect()
    }

    /// Nothing is left behind if each edit is declared, once all replicas have the same file.
    fn declared_changes_need_no_repair(&self, mended: Instant) -> Option<Finding> {
        let is_shown =
            |kind: &ConditionType| self.times_of(*kind).last() > Some(&(mended + CONDITION_DELAY));
        let kind = LEFT_BEHIND.into_iter().find(is_shown)?;
        let is_declared = self.operator.versions.iter().all(|one| one.is_declared);
        is_declared.then(|| Finding::new("I33", format!("declared edits have caused {kind:?}")))
    }

    /// Rules 3, 4 and 6: everything becomes `removable`, or has a condition whose advice recovers it.
    fn nothing_is_left(&self, around: &Surroundings) -> Vec<Finding> {
        let (last, mut seen) = (self.operator.layout(), Vec::new());
        if last.is_in_transition() {
            seen.push("a retired part or an old session never becomes removable".to_owned());
        }
        for bridge in self.bridges {
            let store = bridge.store().expect("a running process");
            let queues = store.bindings().into_iter();
            let queues =
                queues.filter(|key| store.usage(key) != bridge_core::StoreUsage::default());
            seen.extend(queues.map(|key| format!("messages are left in the queue {key}")));
            let conditions = bridge
                .present_conditions()
                .into_iter()
                .filter(|one| LEFT_BEHIND.contains(&one.kind));
            seen.extend(
                conditions.map(|one| format!("its advice does not end this condition: {one}")),
            );
        }
        let mut findings: Vec<_> = seen
            .into_iter()
            .map(|seen| Finding::new("I33", seen))
            .collect();
        for (client_id, left) in around.brokers[SOURCE].unacknowledged() {
            if !left.is_empty() && !last.removed.contains(&client_id) {
                let seen = format!("the source still has these for {client_id}: {}", few(&left));
                findings.push(Finding::new("I33", seen));
            }
        }
        findings
    }

    /// Rule 5: a reload is refused if it removes a binding that is not retired, and not if it removes nothing
    /// and doubles no backlog.
    fn refusals_are_right(&self) -> impl Iterator<Item = Finding> {
        self.operator.deployments.iter().filter_map(|one| {
            let [old, new] = [one.version - 1, one.version].map(|at| &self.operator.versions[at]);
            let mut bindings = old.layout.active().flat_map(LayoutRoute::active);
            let is_wrong = match one.reload? {
                ReloadAnswer::Applied => bindings.any(|one| !new.layout.claims(one.queue())),
                ReloadAnswer::Refused => {
                    new.is_declared && !new.is_cleaned_up && !new.layout.doubles_a_backlog()
                }
                ReloadAnswer::Missing => false,
            };
            let seen = format!(
                "the answer to the reload of version {} is {:?}",
                one.version, one.reload?
            );
            is_wrong.then(|| Finding::new("I33", seen))
        })
    }

    fn client_ids_are_in_the_file(&self, around: &Surroundings) -> Option<Finding> {
        around.brokers.iter().find_map(|(host, broker)| {
            let clients = broker.with_record(|record| record.clients.clone());
            let (at, client_id) = clients.into_iter().find(|(at, client_id)| {
                let mut sessions = self.timeline.files(*at..*at).flat_map(Layout::sessions);
                !sessions.any(|one| one.host == *host && one.client_id == *client_id)
            })?;
            let seen = format!(
                "after {:?}, {client_id} connects to {host}, but is not in the file",
                at - self.begun
            );
            Some(Finding::new("I33", seen))
        })
    }

    fn unrouted_messages_are_a_condition(&self) -> Option<Finding> {
        let kind = ConditionType::MessagesUnrouted;
        let mut shown = self.times_of(kind);
        let stops = self.bridges.iter().flat_map(Bridge::conditions_at_stops);
        shown.extend(
            stops
                .filter(|(_, all)| all.iter().any(|it| it.kind == kind))
                .map(|(at, _)| *at),
        );
        // The bridge skips a replay that no route has asked for.
        let mut messages = self.plan.messages.iter().filter(|(_, one)| !one.retain);
        messages.find_map(|(_, publish)| {
            let number = number_of(&publish.payload)?;
            let is_silent = |transfer: &Transfer| {
                let Some(at) = transfer.acknowledged else {
                    return false;
                };
                let time = transfer.sent..at + CONDITION_DELAY;
                self.files_for(transfer)
                    .all(|file| file.takers(&transfer.client, &publish.topic).is_empty())
                    && shown.range(time.clone()).next().is_none()
                    && !self.process_has_ended(time)
            };
            let seen = || format!("no route takes {number}, and no condition says so");
            self.transfers(number)
                .any(is_silent)
                .then(|| Finding::new("I33", seen()))
        })
    }

    /// I09: each change and each fault repeats only a few messages.
    fn repeats_are_few(&self, receiver: &str, repeats: usize) -> Option<Finding> {
        let in_flight = self.plan.receive_maximum + self.plan.changes.as_ref()?.max_in_flight;
        let faults = self.plan.faults.iter();
        let faults = faults
            .filter(|one| !matches!(one.trouble, Trouble::Throttled(..) | Trouble::Change(_)));
        let allowed =
            (faults.count() + self.operator.deployments.len()) * (usize::from(in_flight) + REPEATS);
        let seen =
            format!("{receiver} gets {repeats} repeats, but changes and faults explain {allowed}");
        let excuse = (repeats <= allowed).then(|| excuse_for_duplicates(self.plan));
        (repeats > 0).then(|| Finding::new("I09", seen).unless(excuse))
    }
}

impl<'a> TopicJudge<'a> {
    fn finding(&self, promise: &'static str, seen: impl std::fmt::Display) -> Finding {
        Finding::new(promise, format!("{}/{}: {seen}", self.receiver, self.topic))
    }

    fn arrivals_of(&self, number: u64) -> impl Iterator<Item = Instant> {
        self.arrivals
            .iter()
            .filter(move |one| one.number == Some(number))
            .map(|one| one.at)
    }

    /// The queues to the receiver into which a file puts a message that comes for this client id.
    fn queues(&self, file: &'a Layout, client_id: &str) -> Vec<LayoutQueue<'a>> {
        let routes = file.takers(client_id, self.topic).into_iter();
        routes
            .filter_map(|route| Some(route.binding_to(self.receiver)?.queue()))
            .collect()
    }

    /// The source sessions and queues through which a message may have reached the receiver.
    fn paths(&self, number: u64) -> BTreeSet<(&'a str, LayoutQueue<'a>)> {
        let paths = self.world.transfers(number).flat_map(|transfer| {
            let queues = self
                .world
                .files_for(transfer)
                .flat_map(|file| self.queues(file, &transfer.client));
            queues.map(|queue| (transfer.client.as_str(), queue))
        });
        paths.collect()
    }

    /// Whether a message may have waited with a replica that has ended or lost its lease. Only an
    /// exclusive pair with a shared queue, and a single process with a journal, send it first.
    fn was_taken_over(&self, number: u64) -> bool {
        let (plan, sent) = (self.world.plan, self.world.transfers(number).next());
        let time = sent.zip(self.arrivals_of(number).last());
        plan.pair != plan.shared
            && (time
                .is_some_and(|(first, arrived)| self.world.process_has_ended(first.sent..arrived))
                || plan.has(|trouble| *trouble == Trouble::LeaseAway))
    }

    /// Whether a message first came while the file had no binding from its session to the receiver, and
    /// came again through that session because it was not acknowledged.
    fn is_routed_by_its_repeat(&self, number: u64) -> bool {
        let mut firsts = BTreeMap::new();
        self.world.transfers(number).any(|transfer| {
            let first = *firsts.entry(&transfer.client).or_insert(transfer);
            let has_queue = |file| !self.queues(file, &first.client).is_empty();
            first.acknowledged.is_none()
                && first.sent < transfer.sent
                && !self.world.files_for(first).all(has_queue)
                && self.world.files_for(transfer).any(has_queue)
        })
    }

    /// A message arrives if the file had a route for it when it was published. A new route has to
    /// subscribe first. From then on, no declared change leaves a gap.
    fn nothing_is_lost(&self) -> Vec<Finding> {
        let (world, timeline) = (self.world, &self.world.timeline);
        let (mut findings, mut is_subscribed, mut before) = (Vec::new(), true, world.begun);
        for (&number, &(at, _)) in &self.published {
            let routes = |time| {
                timeline
                    .files(time)
                    .map(|file| file.route_for(self.receiver, self.topic))
            };
            let matched = world
                .source
                .matched
                .get(&number)
                .map_or(&[][..], Vec::as_slice);
            is_subscribed &= routes(before..at).all(|route| route.is_some())
                && !timeline.has_undeclared(before..at);
            is_subscribed |= routes(at..at).all(|route| {
                matched.iter().any(|(client_id, filter)| {
                    route.is_some_and(|one| {
                        one.source.client_id == *client_id && one.filters.contains(&filter.as_str())
                    })
                })
            });
            before = at;
            if self.arrivals_of(number).next().is_some()
                || routes(at..at).any(|route| route.is_none())
            {
                continue;
            }
            let taken = |client_id| {
                world
                    .transfers(number)
                    .filter(move |one| one.client == client_id && one.acknowledged.is_some())
            };
            let was_routed = matched.iter().any(|(client_id, _)| {
                // A process recognises a redelivery of a message that it has stored, and does not route it again.
                let is_of_same_process = |one: &&Transfer| {
                    let mut later = taken(client_id.as_str()).filter(|it| one.sent <= it.sent);
                    one.client == *client_id
                        && later.any(|it| !world.process_has_ended(one.sent..it.sent))
                };
                let mut files = (world.transfers(number).filter(is_of_same_process))
                    .flat_map(|one| world.files_for(one))
                    .peekable();
                files.peek().is_some() && files.all(|file| !self.queues(file, client_id).is_empty())
            });
            let left = matched.iter().map(|(id, _)| {
                taken(id.as_str())
                    .find_map(|one| one.acknowledged)
                    .unwrap_or_else(Instant::now)
            });
            let at_source = at..left.max().unwrap_or(at);
            let excuse = Exception::first_of([
                (
                    timeline
                        .files(at_source.clone())
                        .chain(timeline.skipped_files(at_source.clone()))
                        .any(|file| self.is_retired(file)),
                    Exception::RetiredBacklog,
                ),
                (
                    timeline.has_undeclared(at_source),
                    Exception::UndeclaredChange,
                ),
            ]);
            if was_routed || is_subscribed {
                findings.push(
                    self.finding("I33", format_args!("{number} is lost"))
                        .unless(excuse.filter(|_| !was_routed)),
                );
            }
        }
        findings
    }

    /// Rule 3: the binding is retired, or its route is, and another route takes the topic.
    fn is_retired(&self, file: &'a Layout) -> bool {
        let mut routes = file.routes.iter().filter(|route| route.matches(self.topic));
        routes.any(|route| {
            route
                .bindings
                .iter()
                .any(|one| one.receiver == self.receiver)
                && route
                    .sources()
                    .any(|source| self.queues(file, &source.client_id).is_empty())
        })
    }

    /// Rules 2 and 3: a receiver gets only the messages that one of its bindings has taken, and only
    /// through its session.
    fn nothing_is_misdelivered(&self) -> Option<Finding> {
        let wrong = self.arrivals.iter().find(|arrival| {
            let mut bindings = self
                .world
                .operator
                .versions
                .iter()
                .flat_map(|one| one.layout.bindings());
            !bindings
                .any(|one| one.receiver == self.receiver && one.sink.client_id == arrival.client)
                || arrival
                    .number
                    .is_none_or(|number| self.paths(number).is_empty())
        })?;
        let seen = format!(
            "{:?} comes from {}, but is not for this receiver",
            wrong.number, wrong.client
        );
        Some(self.finding("I33", seen))
    }

    /// In the end, a message arrives once if the last file has a route for it, and otherwise not at all.
    fn the_last_file_is_in_force(&self) -> Option<Finding> {
        let (plan, last) = (self.world.plan, self.world.operator.layout());
        let number = plan
            .witnesses()
            .rfind(|one| plan.witness_topic(*one) == self.topic)?;
        let expected = usize::from(last.route_for(self.receiver, self.topic).is_some());
        let count = self.arrivals_of(number).count();
        let seen = format!("in the end, a message arrives {count} times, not {expected}");
        (count != expected).then(|| self.finding("I33", seen))
    }

    /// Rule 7: order holds within one queue and one source session. Only the first arrival counts.
    fn order_holds(&self) -> Vec<Finding> {
        let (mut seen, mut findings) = (BTreeSet::new(), Vec::new());
        let numbers = || self.arrivals.iter().filter_map(|one| one.number);
        let paths: BTreeMap<_, _> = numbers()
            .map(|number| (number, self.paths(number)))
            .collect();
        for number in numbers() {
            if !seen.insert(number) || seen.last() == Some(&number) {
                continue;
            }
            let on_its_path =
                |newer: &&u64| paths[&number].len() == 1 && paths[newer] == paths[&number];
            let newer: Vec<_> = seen.range(number + 1..).filter(on_its_path).collect();
            let is_replayed = |number: &u64| self.world.source.replayed.contains_key(number);
            let excuse = Exception::first_of([
                (newer.is_empty(), Exception::OrderAcrossChange),
                (
                    is_replayed(&number) || newer.iter().all(|one| is_replayed(one)),
                    Exception::OrderRetainedReplay,
                ),
                (self.was_taken_over(number), Exception::OrderAfterTakeover),
                (
                    self.is_routed_by_its_repeat(number),
                    Exception::OrderRedelivered,
                ),
            ]);
            findings.push(
                self.finding("I08", format_args!("{number} arrives after {}", few(newer)))
                    .unless(excuse),
            );
        }
        findings
    }

    /// I08: if the last file has a route for the topic, the destination retains the newest value that it has got.
    fn the_value_is_the_newest(&self, there: Option<u64>) -> Option<Finding> {
        let world = self.world;
        world
            .operator
            .layout()
            .route_for(self.receiver, self.topic)?;
        let mut published = self.published.iter();
        let (&newest, _) = published.rfind(|(number, (_, retain))| {
            *retain && self.arrivals_of(**number).next().is_some()
        })?;
        let has_other_path =
            there.is_some_and(|old| (&self.paths(old) | &self.paths(newest)).len() > 1);
        let excuse = Exception::first_of([
            (
                world.plan.source_protocol == ProtocolLevel::V311,
                Exception::RetainedWithoutFlag,
            ),
            (
                has_other_path && world.timeline.has_undeclared(world.begun..Instant::now()),
                Exception::UndeclaredChange,
            ),
            (
                !world.plan.shared && there.is_some_and(|old| self.was_taken_over(old)),
                Exception::RetainedAfterTakeover,
            ),
        ]);
        let seen = format!("retains {there:?}, but {newest} is the newest value");
        (there != Some(newest)).then(|| self.finding("I08", seen).unless(excuse))
    }

    /// Excuses the copies that the source has made for an old session, an old filter or a replay.
    /// Returns the number of other repeats.
    fn count_repeats(&self, findings: &mut Vec<Finding>) -> usize {
        let (world, mut others) = (self.world, 0);
        for (&number, &(at, _)) in &self.published {
            let Some(last) = self.arrivals_of(number).skip(1).last() else {
                continue;
            };
            let matched = world.source.matched.get(&number).into_iter().flatten();
            let changed = matched.filter(|(client_id, filter)| {
                self.paths(number).iter().any(|path| path.0 != client_id)
                    || world.timeline.files(at..last).any(|file| {
                        !file.active().any(|one| {
                            one.source.client_id == *client_id
                                && one.filters.contains(&filter.as_str())
                        })
                    })
            });
            // A restart or a forced reload has applied a file whose routes double a backlog.
            let doubled = world.transfers(number).map(|transfer| {
                let files = world
                    .files_for(transfer)
                    .filter(|it| it.doubles_a_backlog());
                let queues = files.map(|file| self.queues(file, &transfer.client).len());
                queues.max().unwrap_or(0).saturating_sub(1)
            });
            let changed = changed.count() + doubled.sum::<usize>();
            let replays = 0..world.source.replayed.get(&number).copied().unwrap_or(0);
            let mut excuses = replays
                .map(|_| Exception::DuplicateRetainedReplay)
                .chain((0..changed).map(|_| Exception::DuplicateDuringChange));
            for _ in self.arrivals_of(number).skip(1) {
                match excuses.next() {
                    None => others += 1,
                    excuse => findings.push(
                        self.finding("I09", format_args!("{number} comes again"))
                            .unless(excuse),
                    ),
                }
            }
        }
        others
    }
}

/// The excuse for a duplicate in a plan in which a connection or a process ends.
fn excuse_for_duplicates(plan: &Plan) -> Exception {
    let is_abrupt = |trouble: &Trouble| {
        matches!(
            trouble,
            Trouble::Kill | Trouble::PowerCut(_) | Trouble::Halt | Trouble::LeaseAway
        )
    };
    let is_orderly = |trouble: &Trouble| {
        matches!(
            trouble,
            Trouble::Stop
                | Trouble::Change(_)
                | Trouble::SessionChanges(_)
                | Trouble::BindingChanges(_)
        )
    };
    match () {
        () if plan.has(is_abrupt) => Exception::DuplicateAfterKill,
        () if plan.has(is_orderly) => Exception::DuplicateAfterStop,
        () => Exception::DuplicateAfterLostConnection,
    }
}
