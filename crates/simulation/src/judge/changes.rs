//! Checks a world whose configuration has changed (I33, I08). Names change in such a world, so the
//! judge follows each topic from the publisher to each final receiver.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use bridge_core::{BindingKey, ReadLimit, Store, StoredEntry, View};
use bridge_runtime::{ConditionType, OnRemoved};
use bridge_testkit::ProtocolLevel;
use tokio::time::Instant;

use super::{Finding, SOON, Times, few};
use crate::bridge::Bridge;
use crate::broker::{Arrival, Record, matches, number_of};
use crate::plan::{
    Activation, BINDINGS, DESTINATIONS, Edit, Fault, Layout, Plan, SOURCE, TOPICS, Trouble, stem,
};
use crate::world::Surroundings;

/// How many messages a change or a fault may repeat at a receiver, in addition to those in flight.
const REPEATS: usize = 20;
/// How long a handover may take if the source has no backlog.
const OVERLAP: Duration = Duration::from_secs(5);
/// A new session waits 5 s for an old one that delivers. The source sees a little less of this time.
const LONG_BACKLOG: Duration = Duration::from_secs(4);
/// The longest pause of a session that delivers a backlog.
const BACKLOG_PAUSE: Duration = Duration::from_secs(1);
/// How long the bridge may need to record its filters after the database has returned.
const RECORD_RETRY: Duration = Duration::from_secs(20);
/// How long a process may need from its start until it has recorded its configuration.
const START: Duration = Duration::from_millis(100);

/// What the stores of all replicas have for one receiver at the end.
#[derive(Debug, Default)]
struct Leftover {
    /// Waiting messages, and whether their replica shows a condition for them.
    waiting: BTreeMap<u64, bool>,
    dead: BTreeSet<u64>,
}

struct ReceiverJudge<'a> {
    plan: &'a Plan,
    /// The faults of the plan, with the times at which they really began and ended.
    happened: &'a [Fault],
    layouts: &'a [Layout],
    bridges: &'a [Bridge],
    times: Times,
    source: &'a Record,
    /// The messages that sessions at the source still have.
    at_source: &'a BTreeSet<u64>,
    receiver: &'static str,
    arrivals: Vec<Arrival>,
    /// When each message has arrived first.
    arrived: BTreeMap<u64, Instant>,
    findings: &'a mut Vec<Finding>,
}

/// Checks all receivers when the world has become quiet.
pub async fn judge_changes(
    plan: &Plan,
    happened: &[Fault],
    bridges: &[Bridge],
    around: &Surroundings,
    times: Times,
) -> Vec<Finding> {
    let (layouts, mut findings) = (plan.layouts(), Vec::new());
    let sessions = around.brokers[SOURCE].unacknowledged();
    let at_source = sessions.values().flatten().copied().collect();
    for receiver in BINDINGS {
        let leftover = leftover(bridges, receiver).await;
        let destinations = DESTINATIONS.map(|host| &around.brokers[host]);
        let arrivals = destinations.map(|one| one.with_record(|record| record.arrivals.clone()));
        let mut arrivals = arrivals.concat();
        arrivals.retain(|arrival| arrival.topic.starts_with(&format!("{receiver}/")));
        let retained = destinations.iter().flat_map(|broker| broker.retained());
        let retained = retained.filter_map(|(topic, one)| Some((topic, number_of(&one.payload)?)));
        let retained = retained.collect();
        let newest_first = arrivals.iter().rev();
        let arrived = newest_first.filter_map(|one| Some((one.number?, one.at)));
        let arrived = arrived.collect();
        around.brokers[SOURCE].with_record(|source| {
            let mut judge = ReceiverJudge {
                plan,
                happened,
                layouts: &layouts,
                bridges,
                times,
                source,
                at_source: &at_source,
                receiver,
                arrivals,
                arrived,
                findings: &mut findings,
            };
            judge.nothing_is_lost(&leftover);
            judge.nothing_is_stranded(&leftover);
            judge.the_last_version_is_in_force(&leftover);
            judge.repeats_are_few();
            judge.order_holds();
            judge.retained_values_are_the_newest(&retained, &leftover);
        });
    }
    findings
}

/// A store may return fewer entries than it was asked for.
async fn entries(store: &dyn Store, key: &BindingKey, view: View) -> Vec<StoredEntry> {
    let limit = ReadLimit {
        entries: usize::MAX,
        bytes: u64::MAX,
    };
    let mut all: Vec<StoredEntry> = Vec::new();
    loop {
        let page = store
            .read(key, view, all.last().map(|entry| entry.seq), limit)
            .await;
        let page = page.expect("a store that can be read");
        if page.is_empty() {
            return all;
        }
        all.extend(page);
    }
}

async fn leftover(bridges: &[Bridge], receiver: &str) -> Leftover {
    let is_ours = |key: &BindingKey| stem(key.binding.as_str()) == receiver;
    let mut leftover = Leftover::default();
    for bridge in bridges {
        let store = bridge.store().expect("a running process");
        let conditions = bridge.status().expect("a running process").conditions;
        let is_reported = conditions.iter().any(|condition| {
            let kinds = [
                ConditionType::BindingRemoved,
                ConditionType::QueueUnattended,
            ];
            kinds.contains(&condition.kind) && condition.bindings.iter().any(is_ours)
        });
        for key in store.bindings().into_iter().filter(is_ours) {
            for view in [View::Queue, View::Deferred, View::DeadLetters] {
                for entry in entries(&*store, &key, view).await {
                    let message = entry.message.expect("an entry that can be read");
                    let number = number_of(&message.message.payload).expect("a number");
                    if view == View::DeadLetters {
                        leftover.dead.insert(number);
                    } else {
                        leftover.waiting.insert(number, is_reported);
                    }
                }
            }
        }
    }
    leftover
}

impl ReceiverJudge<'_> {
    fn find(&mut self, promise: &'static str, seen: impl fmt::Display) {
        let seen = format!("receiver {}: {seen}", self.receiver);
        self.findings.push(Finding::new(promise, seen));
    }

    /// The messages of a topic: their numbers, when they were published, and their retain flags.
    fn published(&self, topic: &str) -> impl Iterator<Item = (u64, Instant, bool)> {
        let messages = self.plan.messages.iter();
        let messages = messages.filter(move |(_, publish)| publish.topic == topic);
        messages.filter_map(|(at, one)| {
            Some((number_of(&one.payload)?, self.times.begun + *at, one.retain))
        })
    }

    /// From when no replica has used an older version than this one.
    fn rolled_out(&self, version: usize) -> Option<Instant> {
        let bridges = self.bridges.iter();
        bridges.map(|one| one.configured()[version]).max()
    }

    /// When a process with this version has ended, and the other replica has taken over with an older one.
    fn rollbacks(&self, version: usize, by: Activation) -> impl Iterator<Item = Instant> {
        let rolled_out = self.rolled_out(version);
        let has_reloaded = matches!(by, Activation::KilledReload(_));
        self.bridges.iter().flat_map(move |one| {
            let since = one.configured()[version];
            let ends = one.ends().iter().copied();
            ends.filter(move |end| since < *end || (since == *end && has_reloaded))
                .filter(move |end| {
                    let mut connections = self.source.opened.values();
                    connections.any(|at| end < at && Some(*at) < rolled_out)
                })
        })
    }

    /// The messages that every version takes from their publication until they leave the source.
    ///
    /// If an earlier version did not take the topic, the bridge first has to subscribe, and faults
    /// can delay that. So the duty begins with the first live message that arrives.
    fn owed(&self, topic: &str) -> BTreeSet<u64> {
        let takes = |layout: &Layout| layout.route_for(self.receiver, topic).is_some();
        let versions: Vec<_> = self.layouts.iter().map(takes).enumerate().collect();
        let mut owed = BTreeSet::new();
        for span in versions.chunk_by(|a, b| a.1 == b.1).filter(|one| one[0].1) {
            let (first, last) = (span[0].0, span[span.len() - 1].0);
            let rolled_out = self.rolled_out(first);
            let end = self.plan.rollouts().nth(last);
            let end = end.map(|(at, _)| self.times.begun + at);
            let messages = self.published(topic).skip_while(|(number, at, retain)| {
                let is_live = rolled_out < Some(*at) && !retain;
                first > 0 && !(is_live && self.arrived.contains_key(number))
            });
            let messages = messages.filter(|(number, at, _)| {
                let left = self.source.released.get(number).unwrap_or(at);
                end.is_none_or(|end| *left < end && !self.at_source.contains(number))
            });
            owed.extend(messages.map(|(number, ..)| number));
        }
        owed
    }

    /// Whether a binding of the receiver was removed with this policy. With `for_good`, it must also
    /// not have returned under the name that it had.
    fn was_removed(&self, policy: OnRemoved, for_good: bool) -> bool {
        let nexts = self.layouts.iter().skip(1).map(Some).chain([None]);
        self.layouts.iter().zip(nexts).any(|(layout, next)| {
            layout.routes.iter().enumerate().any(|(index, route)| {
                let stays = next.is_none_or(|next| next.routes[index].name.now != route.name.now);
                let mut bindings = route.bindings.iter();
                (stays || !for_good)
                    && bindings.any(|one| {
                        one.is_removed && one.receiver == self.receiver && one.on_removed == policy
                    })
            })
        })
    }

    /// Whether a binding was to drain, but a process has ended and its session was not in the file.
    /// The record of the bridge has no credentials, so the next process cannot connect.
    fn drain_has_no_session(&self) -> bool {
        let last = &self.layouts[self.layouts.len() - 1];
        let mut bindings = last.routes.iter().flat_map(|route| &route.bindings);
        self.bridges
            .iter()
            .any(|bridge| !bridge.ends().is_empty() || self.plan.pair)
            && bindings.any(|one| {
                let session = &last.sessions[one.sink];
                (one.receiver, one.on_removed) == (self.receiver, OnRemoved::Drain)
                    && one.is_removed
                    && !last.present_sessions().any(|present| present == session)
            })
    }

    /// Like [`Self::drain_has_no_session`], for a session that has got another name since the removal,
    /// or since the last record.
    fn drain_session_was_renamed(&self) -> bool {
        let last = &self.layouts[self.layouts.len() - 1];
        let former_name = |route: usize| {
            self.layouts.iter().rev().find_map(|layout| {
                let mut bindings = layout.routes.get(route)?.present();
                let binding = bindings.find(|one| one.receiver == self.receiver)?;
                Some(layout.sessions[binding.sink].name.now.clone())
            })
        };
        let has_ended = self.bridges.iter().any(|one| !one.ends().is_empty());
        (has_ended || self.plan.pair)
            && last.routes.iter().enumerate().any(|(index, route)| {
                route.bindings.iter().any(|one| {
                    (one.receiver, one.on_removed) == (self.receiver, OnRemoved::Drain)
                        && one.is_removed
                        && (self.has_unrecorded_session_rename()
                            || former_name(index)
                                .is_some_and(|it| it != last.sessions[one.sink].name.now))
                })
            })
    }

    /// I33: a message that the old and the new configuration take arrives, or is still stored.
    fn nothing_is_lost(&mut self, leftover: &Leftover) {
        let owed = TOPICS.iter().flat_map(|topic| self.owed(topic));
        let missing = owed.filter(|number| {
            !self.arrived.contains_key(number)
                && !leftover.waiting.contains_key(number)
                && !leftover.dead.contains(number)
        });
        let (left, lost): (BTreeSet<_>, _) = missing.partition(|one| self.at_source.contains(one));
        if !lost.is_empty() {
            self.find(
                "I33",
                format_args!("these messages are lost: {}", few(&lost)),
            );
        }
        if !left.is_empty() {
            let seen = format!("these messages are left at the source: {}", few(&left));
            self.find("I33", seen);
        }
    }

    /// I33: messages stay in a store only because of `on_removed`, or in the journal of a standby. A
    /// condition names those that wait.
    fn nothing_is_stranded(&mut self, leftover: &Leftover) {
        let waiting = &leftover.waiting;
        let silent: Vec<_> = waiting.keys().filter(|one| !waiting[one]).collect();
        let may_wait = self.was_removed(OnRemoved::Keep, true)
            || self.drain_has_no_session()
            || self.drain_session_was_renamed()
            || self.has_unrecorded_rename()
            || self.has_two_journals();
        if !silent.is_empty() {
            let seen = format!("no condition says that these wait: {}", few(silent));
            self.find("I33", seen);
        } else if !waiting.is_empty() && !may_wait {
            let seen = format!("no binding sends these messages: {}", few(waiting.keys()));
            self.find("I33", seen);
        }
        let may_be_dead =
            self.was_removed(OnRemoved::DeadLetter, false) || self.has_unrecorded_rename();
        if !leftover.dead.is_empty() && !may_be_dead {
            let seen = format!("dead letters without a reason: {}", few(&leftover.dead));
            self.find("I33", seen);
        }
    }

    /// I33: long after the last change, a message arrives once if the last version takes it, and
    /// otherwise not at all.
    fn the_last_version_is_in_force(&mut self, leftover: &Leftover) {
        let last = &self.layouts[self.layouts.len() - 1];
        for number in self.plan.witnesses().rev().take(TOPICS.len()) {
            let topic = self.plan.witness_topic(number);
            let expected = usize::from(last.route_for(self.receiver, topic).is_some());
            let arrivals = self.arrivals.iter();
            let count = arrivals.filter(|one| one.number == Some(number)).count();
            let count = count + usize::from(leftover.dead.contains(&number));
            if !(expected..=expected * (1 + self.unrecorded_filters(topic))).contains(&count) {
                let seen = format!("in the end, {topic} arrives {count} times, not {expected}");
                return self.find("I33", seen);
            }
        }
    }

    /// Whether the database or the lease was away at this time, and a process has ended before it could
    /// record what it did then.
    fn is_forgotten(&self, at: Instant) -> bool {
        let is_outage =
            |trouble: &Trouble| matches!(trouble, Trouble::DatabaseAway(_) | Trouble::LeaseAway);
        self.ended_during(is_outage, at)
    }

    /// Whether such an outage had begun at this time, and a process has ended before it could try
    /// again after the outage.
    fn ended_during(&self, is_outage: impl Fn(&Trouble) -> bool, at: Instant) -> bool {
        self.happened.iter().any(|fault| {
            let begun = self.times.begun + fault.at;
            let mut ends = self.bridges.iter().flat_map(Bridge::ends);
            is_outage(&fault.trouble)
                && begun <= at
                && ends.any(|end| (at..begun + fault.lasts + RECORD_RETRY).contains(end))
        })
    }

    /// How many subscriptions for a topic the bridge cannot know.
    fn unrecorded_filters(&self, topic: &str) -> usize {
        let subscribed = self.source.subscribed.iter();
        subscribed
            .filter(|(at, filter)| matches(filter, topic) && self.is_forgotten(*at))
            .count()
    }

    fn has_unrecorded_rename(&self) -> bool {
        self.unrecorded_rename().is_some()
    }

    /// Whether this message came before the bridge forgot a rename, and arrived after that.
    fn waited_across_a_lost_rename(&self, number: u64, arrived: Instant) -> bool {
        let received = self.source.sent.get(&number).map(|times| times[0]);
        self.unrecorded_rename().is_some_and(|hiding| {
            let begun = self.times.begun + hiding.at;
            received <= Some(begun + hiding.lasts + START) && begun < arrived
        })
    }

    /// The change by which the file lost what shows a rename before it could be recorded: its
    /// `renamed_from`, or the destination by which it is recognised. The old binding then counts as removed.
    fn unrecorded_rename(&self) -> Option<&Fault> {
        let changes = self.edits();
        changes
            .clone()
            .enumerate()
            .find_map(|(index, (change, edit))| {
                let (Edit::RenameBinding(how) | Edit::RenameRoute(how)) = edit else {
                    return None;
                };
                let hiding = changes.clone().skip(index + 1).find(|(_, edit)| {
                    how.declared || matches!(edit, Edit::RenameBinding(next) if next.declared)
                });
                Some(hiding?.0).filter(|next| self.is_unrecorded_at(change, next.at))
            })
    }

    /// Whether the rename of a session could not be recorded before a binding was removed.
    fn has_unrecorded_session_rename(&self) -> bool {
        self.edits().enumerate().any(|(index, (change, edit))| {
            let mut later = self.edits().skip(index + 1);
            matches!(edit, Edit::RenameSession { .. })
                && later.any(|(next, edit)| {
                    matches!(edit, Edit::Remove) && self.is_unrecorded_at(change, next.at)
                })
        })
    }

    /// The changes of the file, in their order.
    fn edits(&self) -> impl Iterator<Item = (&Fault, Edit)> + Clone {
        self.happened.iter().filter_map(|one| match one.trouble {
            Trouble::Change(rollout) => Some((one, rollout.edit)),
            _ => None,
        })
    }

    /// Whether no process may have been able to record a change until `next`.
    fn is_unrecorded_at(&self, change: &Fault, next: Duration) -> bool {
        // A process runs with the new file when the change ends, at the latest.
        let given = self.times.begun + change.at;
        let recorded = given + change.lasts + START;
        let mut ends = self.bridges.iter().flat_map(Bridge::ends);
        let had_no_time = ends.any(|end| (self.times.begun + next..=recorded).contains(end));
        let is_still_away = self.happened.iter().any(|fault| {
            matches!(fault.trouble, Trouble::DatabaseAway(_))
                && (fault.at..fault.at + fault.lasts + RECORD_RETRY).contains(&next)
        });
        had_no_time || (is_still_away && (self.is_forgotten(given) || self.is_forgotten(recorded)))
    }

    /// I09: each change and each fault repeats only a few messages.
    fn repeats_are_few(&mut self) {
        let setup = self.plan.changes.as_ref().expect("a world with changes");
        let in_flight = usize::from(self.plan.receive_maximum + setup.max_in_flight);
        let faults = self.plan.faults.iter();
        let causes = faults.map(|fault| match fault.trouble {
            Trouble::Change(_) => self.bridges.len(),
            Trouble::Throttled(..) => 0,
            _ => 1,
        });
        // A delivery that the database never heard of is repeated by the next process.
        let is_database = |trouble: &Trouble| matches!(trouble, Trouble::DatabaseAway(_));
        let unrecorded = (self.arrived.values())
            .filter(|at| self.plan.shared && self.ended_during(is_database, **at))
            .count();
        let allowed = causes.sum::<usize>() * (in_flight + REPEATS)
            + self.copied_by_the_source()
            + unrecorded;
        let repeats = self.arrivals.len() - self.arrived.len();
        if repeats > allowed {
            let seen = format!("{repeats} repeats, but changes and faults explain {allowed}");
            self.find("I09", seen);
        }
    }

    /// The messages that were at the source between a change of the subscriptions and the end of the
    /// backlog that followed it.
    fn backlog_of_changes(&self) -> BTreeSet<u64> {
        let subscriptions = |layout: &Layout| -> BTreeSet<_> {
            let routes = layout.present();
            routes
                .map(|one| (layout.sessions[one.source].client_id.clone(), one.filters))
                .collect()
        };
        let messages = TOPICS.iter().flat_map(|topic| self.published(topic));
        let mut messages: Vec<_> = messages.collect();
        messages.sort_by_key(|(_, at, _)| *at);
        let (released, mut backlog) = (&self.source.released, BTreeSet::new());
        let changes = self.layouts.windows(2).zip(self.plan.rollouts());
        for (index, (pair, (begun, _))) in changes.enumerate() {
            // A renamed binding looks new until the bridge has read its record, and a new binding
            // gets the backlog of a removed one.
            let is_recorded = !self.is_forgotten(self.times.begun + begun);
            if subscriptions(&pair[0]) == subscriptions(&pair[1]) && is_recorded {
                continue;
            }
            let rolled_out = self.rolled_out(index + 1);
            let served = released.values().filter(|at| Some(**at) >= rolled_out);
            let Some(mut end) = served.min().map(|at| *at + OVERLAP) else {
                continue;
            };
            // Both sessions keep their subscriptions until the change is recorded.
            for fault in self.happened {
                let away = self.times.begun + fault.at;
                if matches!(fault.trouble, Trouble::DatabaseAway(_) | Trouble::LeaseAway)
                    && Some(away) <= rolled_out
                    && begun <= fault.at + fault.lasts
                {
                    end = end.max(away + fault.lasts + OVERLAP);
                }
            }
            for &(number, at, retain) in &messages {
                if at > end {
                    break;
                }
                let left = *released.get(&number).unwrap_or(&at);
                if left >= self.times.begun + begun {
                    backlog.insert(number);
                }
                // The replay of a retained value is no backlog.
                let first = self.source.acknowledged.get(&number);
                end = end.max(*first.filter(|_| retain).unwrap_or(&left));
            }
        }
        backlog
    }

    /// The repeats of such messages that the source had for several sessions or filters. The bridge
    /// cannot know that they are the same (decisions 33 and 38).
    fn copied_by_the_source(&self) -> usize {
        let mut counts = BTreeMap::<u64, usize>::new();
        for number in self.arrivals.iter().filter_map(|one| one.number) {
            *counts.entry(number).or_default() += 1;
        }
        let mut numbers = self.backlog_of_changes();
        let topics = TOPICS
            .iter()
            .filter(|topic| self.unrecorded_filters(topic) > 0);
        numbers.extend(topics.flat_map(|topic| self.published(topic).map(|one| one.0)));
        let copies = numbers
            .into_iter()
            .filter_map(|n| counts.get(&n).min(self.source.copies.get(&n)));
        copies.map(|count| count - 1).sum()
    }

    const fn has_two_journals(&self) -> bool {
        self.plan.pair && !self.plan.shared
    }

    /// Whether another process may have sent newer messages while this one waited in the queue of an
    /// ended process or of a standby. Each replica keeps only its own order.
    fn changed_hands(&self, number: u64, arrived: Instant) -> bool {
        let received = self.source.sent.get(&number).map(|times| times[0]);
        let mut ends = self.bridges.iter().flat_map(Bridge::ends);
        self.plan.pair != self.plan.shared
            && (ends.any(|end| received <= Some(*end) && *end < arrived)
                || self.plan.has(|trouble| *trouble == Trouble::LeaseAway))
    }

    /// When the plan gives the topic to another client id.
    fn moves(&self, topic: &str) -> Vec<Duration> {
        let client_id = |layout: &Layout| {
            let route = &layout.routes[layout.route_for(self.receiver, topic)?];
            Some(layout.sessions[route.source].client_id.clone())
        };
        let changes = self.layouts.windows(2).zip(self.plan.rollouts());
        let moves = changes.filter(|(pair, _)| client_id(&pair[0]) != client_id(&pair[1]));
        moves.map(|(_, (at, _))| at).collect()
    }

    /// Whether the topic moved to another client id, and the old session could not be read while this
    /// message waited in it. The new session waits only a short time for the old one, so that it
    /// never stops for good.
    fn old_session_was_away(&self, topic: &str, number: u64, arrived: Instant) -> bool {
        let received = self.source.sent.get(&number).and_then(|times| times.last());
        let received = received.map_or(arrived, |last| arrived.min(*last)) - self.times.begun;
        self.moves(topic).first().is_some_and(|&moved| {
            self.plan.faults.iter().any(|fault| {
                let is_outage = matches!(
                    fault.trouble,
                    Trouble::Refused(SOURCE) | Trouble::DatabaseAway(_) | Trouble::LeaseAway
                );
                let end = fault.at + fault.lasts;
                is_outage && moved <= received && end <= received && moved <= end + SOON
            })
        })
    }

    /// Whether the topic moved to another client id, and the old session held this message back until
    /// the database returned, because its process had started without the record.
    fn waited_for_the_record(&self, topic: &str, number: u64, arrived: Instant) -> bool {
        let left = self.source.released.get(&number);
        let left = left.map_or(arrived, |left| arrived.min(*left));
        self.moves(topic).first().is_some_and(|&moved| {
            self.plan.faults.iter().any(|fault| {
                let end = fault.at + fault.lasts;
                let mut ends = self.bridges.iter().flat_map(Bridge::ends);
                matches!(fault.trouble, Trouble::DatabaseAway(_))
                    && moved <= end + SOON
                    && self.times.begun + end <= left
                    && ends.any(|ended| *ended <= self.times.begun + end)
            })
        })
    }

    /// When a message was published, and when the source last sent it before it `arrived`.
    fn at_source(&self, topic: &str, number: u64, arrived: Instant) -> Option<(Instant, Instant)> {
        let (_, published, _) = self.published(topic).find(|one| one.0 == number)?;
        let sent = self.source.sent.get(&number)?.iter().copied();
        Some((published, sent.filter(|at| *at <= arrived).max()?))
    }

    /// Whether the topic moved to another client id, and another move came before the old session had
    /// delivered this message.
    fn handover_was_interrupted(&self, topic: &str, number: u64, arrived: Instant) -> bool {
        let moves = self.moves(topic).into_iter();
        let moves: Vec<_> = moves.map(|at| self.times.begun + at).collect();
        let Some((published, received)) = self.at_source(topic, number, arrived) else {
            return false;
        };
        let is_older_than_subscription = |since: Instant| {
            let mut all = self.source.subscribed.iter();
            !all.any(|(at, filter)| matches(filter, topic) && (since..published).contains(at))
        };
        let others = (1..).zip(self.plan.rollouts()).filter(|(_, (_, rollout))| {
            matches!(rollout.edit, Edit::Move | Edit::RenameSession { .. })
        });
        let others = others.flat_map(|(version, (at, rollout))| {
            self.rollbacks(version, rollout.by)
                .chain([self.times.begun + at])
        });
        let others: Vec<_> = others.chain(moves.iter().copied()).collect();
        let is_interrupted = |own: &Instant| {
            let overlaps = |at: &Instant| at != own && *own < *at + SOON && *at <= received;
            others.iter().any(overlaps) && is_older_than_subscription(*own)
        };
        moves.iter().any(is_interrupted)
    }

    /// Whether the topic moved to another client id, and the source delivered the backlog with this
    /// message for so long that the new session had to go on, or the broker would drop messages.
    fn old_backlog_was_long(&self, topic: &str, number: u64, arrived: Instant) -> bool {
        let (moves, times) = (self.moves(topic), self.at_source(topic, number, arrived));
        let Some((first_move, (published, received))) = moves.first().zip(times) else {
            return false;
        };
        let waited = published.max(self.times.begun + *first_move)..=received;
        let sent = self.source.sent.values().flatten().copied();
        let mut sent: Vec<_> = sent.filter(|at| waited.contains(at)).collect();
        sent.sort_unstable();
        sent.chunk_by(|a, b| *b - *a <= BACKLOG_PAUSE)
            .any(|run| run[run.len() - 1] - run[0] >= LONG_BACKLOG)
    }

    /// Whether this message may have waited in the kept queue of a removed binding while another route
    /// had its topic, and has arrived after the return of that binding.
    fn was_kept(&self, topic: &str, number: u64, arrived: Instant) -> bool {
        let Some(received) = self.source.sent.get(&number).map(|times| times[0]) else {
            return false;
        };
        let route_for = |layout: &Layout| layout.route_for(self.receiver, topic);
        let is_kept = |layout: &Layout, route: usize| {
            layout.routes[route].bindings.iter().any(|one| {
                let session = &layout.sessions[one.sink];
                let has_session = layout.present_sessions().any(|present| present == session);
                let stays = one.on_removed == OnRemoved::Keep
                    || (one.on_removed == OnRemoved::Drain && !has_session);
                one.is_removed && one.receiver == self.receiver && stays
            })
        };
        // Each version with the time at which the next one begins.
        let mut versions = self.layouts.iter().zip(self.plan.rollouts()).enumerate();
        versions.any(|(version, (layout, (next, _)))| {
            let earlier = self.layouts[..version].iter().enumerate();
            let earlier = earlier.filter(|(index, _)| Some(received) <= self.left_by(*index));
            let mut routes = earlier.filter_map(|(_, one)| route_for(one));
            self.times.begun + next <= arrived
                && route_for(layout).is_some()
                && routes.any(|route| is_kept(layout, route))
        })
    }

    /// When no process receives messages with this version any more, which must not be the last one.
    fn left_by(&self, version: usize) -> Option<Instant> {
        self.rolled_out(version + 1).map(|at| at + OVERLAP)
    }

    /// I08: the messages of a topic arrive in order. Only the first arrival of each one counts.
    /// A receiver that newly takes a topic may get its retained value and its backlog late.
    fn order_holds(&mut self) {
        let (mut seen, mut newest) = (BTreeSet::new(), BTreeMap::new());
        let mut late = self.arrivals.iter().filter_map(|arrival| {
            let number = arrival.number.filter(|number| seen.insert(*number))?;
            let newest = newest.entry(&arrival.topic).or_insert(number);
            *newest = number.max(*newest);
            let (_, topic) = arrival.topic.split_once('/')?;
            (number < *newest
                && self.owed(topic).contains(&number)
                && !self.changed_hands(number, arrival.at)
                && !self.was_kept(topic, number, arrival.at)
                && !self.waited_across_a_lost_rename(number, arrival.at)
                && !self.handover_was_interrupted(topic, number, arrival.at)
                && !self.old_backlog_was_long(topic, number, arrival.at)
                && !self.waited_for_the_record(topic, number, arrival.at)
                && !self.old_session_was_away(topic, number, arrival.at))
            .then(|| format!("{number} arrived after {newest} at {}", arrival.topic))
        });
        if let Some(first) = late.next() {
            let more = late.count();
            self.find("I08", format_args!("{first}, and {more} more came late"));
        }
    }

    /// Whether `old` has arrived as a repeat, from an ended process or from an old session that was
    /// away or too slow, and a removal has kept the repeat of `newest` from following it.
    fn repeats_were_cut_off(
        &self,
        topic: &str,
        (old, newest): (u64, u64),
        leftover: &Leftover,
    ) -> bool {
        let last = &self.layouts[self.layouts.len() - 1];
        let is_stored = leftover.waiting.contains_key(&newest) || leftover.dead.contains(&newest);
        let is_unrouted =
            last.route_for(self.receiver, topic).is_none() && !self.owed(topic).contains(&newest);
        let arrivals = self.arrivals.iter().filter(|one| one.number == Some(old));
        let now = Instant::now();
        (arrivals.count() > 1
            || self.changed_hands(old, now)
            || self.old_backlog_was_long(topic, old, now)
            || self.old_session_was_away(topic, old, now))
            && (is_stored || is_unrouted)
    }

    /// I08: the destination retains the newest of the retained messages that have arrived.
    fn retained_values_are_the_newest(
        &mut self,
        retained: &BTreeMap<String, u64>,
        leftover: &Leftover,
    ) {
        if self.plan.source_protocol == ProtocolLevel::V311 {
            // The source does not pass the retain flag on.
            return;
        }
        for topic in TOPICS {
            let arrived = self.published(topic).filter_map(|(number, _, retain)| {
                (retain && self.arrived.contains_key(&number)).then_some(number)
            });
            let newest = arrived.last();
            let there = retained.get(&format!("{}/{topic}", self.receiver)).copied();
            // Only replicas that share a queue know of each other's values, and only through the database.
            let mut sent = self.arrivals.iter().filter(|one| one.number == newest);
            let is_unrecorded = sent.all(|one| self.is_forgotten(one.at));
            let is_unknown = (self.has_two_journals() || is_unrecorded)
                && there.is_some_and(|old| self.changed_hands(old, Instant::now()));
            let values = there.zip(newest);
            let is_cut_off = |values| self.repeats_were_cut_off(topic, values, leftover);
            let is_unknown = is_unknown
                || there.is_some_and(|old| {
                    let mut arrivals = self.arrivals.iter().filter(|one| one.number == Some(old));
                    arrivals.any(|one| self.was_kept(topic, old, one.at))
                });
            if there != newest && !values.is_some_and(is_cut_off) && !is_unknown {
                let seen = format!("{topic} retains {there:?}, but {newest:?} is the newest");
                self.find("I08", seen);
            }
        }
    }
}
