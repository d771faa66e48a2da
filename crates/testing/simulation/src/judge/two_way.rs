//! Checks a two-way route. If a topic has one writer, the truth is what that writer has published last. With two,
//! the brokers only have to agree.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use bridge_runtime::ConditionType;
use bridge_testkit::codec::RawPublish;
use bridge_testkit::{Exception, ProtocolLevel};
use tokio::time::Instant;

use super::{Finding, Times, faults_at};
use crate::bridge::Bridge;
use crate::broker::{OverlapCopies, Record, RetainedChange, number_of};
use crate::plan::{CLOUD, DESTINATIONS, Fault, Plan, SOURCE, Trouble, TwoWayEdit, TwoWaySetup};
use crate::surroundings::Surroundings;

/// The bridge has subscribed this long after it has connected.
const START_DELAY: Duration = Duration::from_secs(3);
/// A message of the writer needs at most this long to stop a repair, unless a fault holds it up.
const ROUND_TRIP: Duration = Duration::from_millis(200);
/// The bridge uses its store again within this time after a fault.
const STORE_DELAY: Duration = Duration::from_secs(30);

/// One topic, and the records of the two brokers.
struct TwoWayJudge<'a> {
    plan: &'a Plan,
    begun: Instant,
    /// The broker of the writer.
    writer: BrokerSide,
    other: BrokerSide,
    /// At the end, the condition `retained_differs` names the topic, or has no room for its name.
    is_reported: bool,
}

struct BrokerSide {
    host: &'static str,
    /// The topic at this broker.
    topic: String,
    record: Record,
    /// The retained message at the end.
    retained: Option<u64>,
}

/// A retained message: when it was published, and its number. A deletion has no number.
type RetainedWrite = (Instant, Option<u64>);

/// Checks the promises of a two-way route when the world has become quiet.
pub fn judge_two_way(
    plan: &Plan,
    bridges: &[Bridge],
    around: &Surroundings,
    times: Times,
) -> Vec<Finding> {
    let (setup, file) = (plan.two_way.unwrap(), bridges[0].two_way_file().unwrap());
    let topics: BTreeSet<_> = plan.messages.iter().map(|(_, it)| &it.topic).collect();
    let mut findings = Vec::new();
    let conditions = bridges.iter().flat_map(Bridge::present_conditions);
    let conditions = conditions.filter(|it| it.kind == ConditionType::RetainedDiffers);
    let reported: String = conditions.filter_map(|it| it.cause).collect();
    for topic in topics.into_iter().filter(|topic| file.takes(topic)) {
        let side = |host| {
            let (broker, topic) = (&around.brokers[host], setup.topic_at(host, topic));
            let retained = broker.retained().remove(&topic);
            BrokerSide {
                host,
                topic,
                record: broker.with_record(Record::clone),
                retained: retained.and_then(|it| number_of(&it.payload)),
            }
        };
        let writer = TwoWaySetup::writer_of(topic);
        let judge = TwoWayJudge {
            plan,
            begun: times.begun,
            writer: side(writer),
            other: side(if writer == SOURCE { CLOUD } else { SOURCE }),
            is_reported: reported.contains(&setup.topic_at(SOURCE, topic))
                || reported.contains(" more"),
        };
        findings.extend(judge.published_messages_cross(topic));
        let is_different = judge.writer.retained != judge.other.retained;
        if !is_different && reported.contains(&setup.topic_at(SOURCE, topic)) {
            findings.push(Finding::new(
                "I44",
                format!("{topic} is equal, but is reported"),
            ));
        }
        if TwoWaySetup::is_shared(topic) {
            findings.extend(judge.two_writers_agree());
            continue;
        }
        let mut set_backs = judge.the_writer_is_never_set_back();
        let last = judge.writer.last_write();
        let is_lasting = |at: &Instant| last.is_some_and(|(written, _)| written <= *at);
        let is_repaired = last.is_some_and(|(written, truth)| {
            truth == judge.writer.retained || judge.writer.emptied().any(|at| at >= written)
        });
        if setup.is_ordered {
            // With `ordered_by`, an echo may replace a newer message for a moment.
            set_backs.retain(|(at, _)| is_lasting(at) && !is_repaired);
        }
        // The brokers may differ from then until the next retained message.
        let mut lasting = set_backs.iter().filter(|(at, _)| is_lasting(at));
        let consequence = lasting.find_map(|(_, it)| it.excuse);
        findings.extend(set_backs.into_iter().map(|(_, finding)| finding));
        findings.extend(judge.both_end_with_the_same_message());
        if file.has_second_route() && writer == SOURCE && consequence.is_none() {
            findings.extend(judge.a_third_broker_has_the_message(&side(DESTINATIONS[1])));
        }
    }
    for (host, sessions) in [SOURCE, CLOUD].map(|it| (it, around.brokers[it].unacknowledged())) {
        let client_id = around.brokers[host].with_record(|it| it.clients.last().cloned());
        let waiting = client_id.and_then(|(_, id)| sessions.get(&id).cloned());
        if let Some(numbers) = waiting.filter(|it| !it.is_empty()) {
            findings.push(Finding::new("I11", format!("{numbers:?} stay at {host}")));
        }
    }
    findings
}

impl BrokerSide {
    /// The latest retained message that the writer has published here.
    fn last_write(&self) -> Option<RetainedWrite> {
        let mut changes = self.record.retained.iter().rev();
        changes.find_map(|(at, change)| match change {
            RetainedChange::Set {
                topic,
                number,
                by_bridge: false,
            } if *topic == self.topic => Some((*at, *number)),
            _ => None,
        })
    }

    /// Whether this broker has refused a message of the topic since `time`.
    fn has_refused_since(&self, time: Instant) -> bool {
        let mut arrivals = self.record.arrivals.iter();
        arrivals.any(|it| it.topic == self.topic && it.at >= time && it.refusal.is_some())
    }

    /// When the first connection after `time` began, and when it ended.
    fn next_connection(&self, time: Instant) -> Option<(Instant, Option<Instant>)> {
        let (number, at) = self.record.opened.iter().find(|(_, at)| **at >= time)?;
        Some((*at, self.record.ended.get(number).copied()))
    }

    /// When the broker has lost a change of the topic, by a return to its last save.
    fn reverted(&self) -> impl Iterator<Item = Instant> {
        let reverted = self.record.reverted.iter();
        reverted.filter_map(|(at, topic)| (*topic == self.topic).then_some(*at))
    }

    /// The excuse if that has happened before `until`.
    fn excuse_for_older_save(&self, until: Instant) -> Option<Exception> {
        (self.reverted().any(|at| at <= until)).then_some(Exception::RetainedOlderSave)
    }

    /// When the broker has restarted without its data.
    fn emptied(&self) -> impl Iterator<Item = Instant> {
        let changes = self.record.retained.iter();
        changes.filter_map(|(at, change)| (*change == RetainedChange::Emptied).then_some(*at))
    }
}

impl TwoWayJudge<'_> {
    /// I08: at the broker of the writer, the bridge replaces no message of that writer with another one.
    fn the_writer_is_never_set_back(&self) -> Vec<(Instant, Finding)> {
        let (mut findings, mut latest) = (Vec::new(), None);
        for (at, change) in &self.writer.record.retained {
            match change {
                RetainedChange::Emptied => latest = None,
                RetainedChange::Set { topic, .. } if *topic != self.writer.topic => {}
                RetainedChange::Set {
                    number,
                    by_bridge: false,
                    ..
                } => latest = Some((*at, *number)),
                RetainedChange::Set { topic, number, .. } => {
                    let Some(write @ (_, truth)) = latest.filter(|(_, truth)| truth != number)
                    else {
                        continue;
                    };
                    let (host, after) = (self.writer.host, *at - self.begun);
                    let seen = format!(
                        "after {after:?}, the bridge has set {topic} at {host} back from {truth:?} to {number:?}"
                    );
                    let excuse = self.excuse_for_set_back(write, *at);
                    findings.push((*at, Finding::new("I08", seen).unless(excuse)));
                }
            }
        }
        findings
    }

    /// The excuse if the bridge has replaced a message of the writer at the time `at`.
    fn excuse_for_set_back(
        &self,
        (written, truth): RetainedWrite,
        at: Instant,
    ) -> Option<Exception> {
        // The broker of the writer may have lost that message itself.
        let is_lost = (self.writer.reverted()).any(|it| (written..=at).contains(&it));
        let is_ambiguous = self.has_unmarked_replays(&self.other)
            && self.other.excuse_for_older_save(at).is_some();
        let is_held_up = |time| {
            let mut faults = self.faults_at(time, Duration::ZERO);
            faults.any(|it| it.silences(self.writer.host))
        };
        let has_crossed =
            at <= written + ROUND_TRIP || is_held_up(written) || is_held_up(at - ROUND_TRIP);
        let missed = self.excuse_for_missed_deletion(written..at);
        (missed.filter(|_| truth.is_none())).or(Exception::first_of([
            (is_lost || is_ambiguous, Exception::RetainedOlderSave),
            (has_crossed, Exception::RetainedDuringRestore),
        ]))
    }

    /// Whether the replays of a broker look like new messages: on MQTT 3.1.1, or without subscription identifiers.
    fn has_unmarked_replays(&self, side: &BrokerSide) -> bool {
        let protocol = if side.host == SOURCE {
            self.plan.source_protocol
        } else {
            self.plan.protocols[0]
        };
        let overlap = self.plan.two_way.map(|it| it.overlap);
        protocol == ProtocolLevel::V311 || overlap == Some(OverlapCopies::Unmarked)
    }

    /// The faults that last at `time`, or have ended at most `slack` before it.
    fn faults_at(&self, time: Instant, slack: Duration) -> impl Iterator<Item = &Trouble> {
        faults_at(self.plan, time.saturating_duration_since(self.begun), slack)
    }

    fn store_fails_at(&self, time: Instant) -> bool {
        (self.faults_at(time, STORE_DELAY)).any(Trouble::affects_the_store)
    }

    /// The excuse if the bridge had no subscription for a deletion, or has lost it with its session. The
    /// deletion was published at the start of `time`.
    fn excuse_for_missed_deletion(&self, time: Range<Instant>) -> Option<Exception> {
        let mut arrivals = self.other.record.arrivals.iter();
        let latest = arrivals.rfind(|it| {
            it.retain
                && it.topic == self.other.topic
                && time.contains(&it.at)
                && it.refusal.is_none()
        });
        if latest.is_some_and(|it| it.number.is_none()) {
            return None;
        }
        self.excuse_for_gap(time)
    }

    /// The same for any message.
    fn excuse_for_gap(&self, time: Range<Instant>) -> Option<Exception> {
        let is_retired = |it: &Trouble| {
            matches!(
                it,
                Trouble::TwoWayEdit(TwoWayEdit::Retire | TwoWayEdit::NewClientIds)
            )
        };
        let since = time.start - START_DELAY;
        let reconnects = self.writer.next_connection(since).is_some();
        let is_unsubscribed = |emptied| {
            let next = self.writer.next_connection(emptied);
            emptied < time.end && next.is_some_and(|(at, _)| at >= since)
        };
        // A route stays retired until a process has read the next file, and has recorded its filters.
        let is_delayed = reconnects || self.store_fails_at(time.start);
        let may_be_retired = self.faults_at(time.start, START_DELAY).any(is_retired)
            || (is_delayed && self.plan.has(is_retired));
        let is_qos_0 =
            |(at, it): &(Duration, RawPublish)| self.begun + *at == time.start && it.qos == 0;
        Exception::first_of([
            (
                reconnects && self.plan.messages.iter().any(is_qos_0),
                Exception::LostQos0,
            ),
            (
                self.plan.ephemeral && reconnects,
                Exception::EphemeralSession,
            ),
            (may_be_retired, Exception::RetiredBacklog),
            (
                self.writer.emptied().any(is_unsubscribed),
                Exception::SourceLostData,
            ),
        ])
    }

    /// The excuse if the bridge has replaced the writer's message `number` with an older one that was
    /// already on its way. It does not forward a message that it is about to replace.
    fn excuse_for_replacing(&self, number: u64) -> Option<Exception> {
        let changes = self.writer.record.retained.iter();
        let writes = changes.filter_map(|(at, change)| match change {
            RetainedChange::Set { topic, number, .. } if *topic == self.writer.topic => {
                Some((*at, *number))
            }
            _ => None,
        });
        let mut writes = writes.skip_while(|(_, other)| *other != Some(number));
        let (write, next) = writes.next().zip(writes.next())?;
        let is_older = next.1.is_some_and(|other| other < number);
        self.excuse_for_set_back(write, next.0).filter(|_| is_older)
    }

    /// I44: both brokers end with the same retained message. If they cannot, a condition names the topic.
    fn both_end_with_the_same_message(&self) -> Option<Finding> {
        let (writer, other) = (&self.writer, &self.other);
        let (written, truth) = writer
            .last_write()
            .filter(|_| writer.retained != other.retained)?;
        let missed = self.excuse_for_missed_deletion(written..Instant::now());
        // A restore cannot bring a message that its source has refused, and it must not bring an older one.
        let was_refused =
            writer.emptied().any(|at| at >= written) && other.has_refused_since(written);
        let is_lost = writer.retained.is_none() && writer.reverted().next().is_some();
        let excuse = missed.filter(|_| truth.is_none()).or(Exception::first_of([
            (is_lost, Exception::RetainedOlderSave),
            (was_refused, Exception::RetainedRestoreInterrupted),
        ]));
        let seen = format!(
            "{} ends with {:?} at {}, but with {:?} at {}; reported: {}",
            writer.topic,
            writer.retained,
            writer.host,
            other.retained,
            other.host,
            self.is_reported
        );
        Some(Finding::new("I08", seen).unless(excuse.filter(|_| self.is_reported)))
    }

    /// I44: the brokers of a topic with two writers end with the same retained message. A condition may name it
    /// instead, if a broker may have deleted it, or if the bridge has never carried a message of it.
    fn two_writers_agree(&self) -> Option<Finding> {
        let sides = [&self.writer, &self.other];
        let has_carried = |side: &BrokerSide| {
            let mut arrivals = side.record.arrivals.iter();
            arrivals.any(|it| it.retain && it.topic == side.topic)
        };
        let is_unknown =
            sides.iter().any(|it| it.retained.is_none()) || !sides.into_iter().all(has_carried);
        if self.writer.retained == self.other.retained || (is_unknown && self.is_reported) {
            return None;
        }
        let (topic, values) = (&self.writer.topic, sides.map(|it| (it.host, it.retained)));
        let seen = format!(
            "{topic} ends with {values:?}; reported: {}",
            self.is_reported
        );
        // Only a redrive repeats a refused message. Its dead letter ends with the process if the store fails, and
        // an ephemeral session does not bring the message again.
        let is_refused = |from: &BrokerSide, to: &BrokerSide| {
            let write = from.last_write();
            write.is_some_and(|(at, _)| to.has_refused_since(at) && self.store_fails_at(at))
        };
        let is_refused =
            is_refused(&self.writer, &self.other) || is_refused(&self.other, &self.writer);
        let dies = self
            .plan
            .has(|it| matches!(it, Trouble::Kill | Trouble::PowerCut(_)));
        let is_lost = self.plan.ephemeral && is_refused && dies && self.is_reported;
        Some(Finding::new("I44", seen).unless(is_lost.then_some(Exception::EphemeralSession)))
    }

    /// I08: a one-way route of the same session brings the last message of the writer to its destination.
    fn a_third_broker_has_the_message(&self, third: &BrokerSide) -> Option<Finding> {
        let (_, truth) = self.writer.last_write()?;
        let is_missing = truth.is_some() && truth != third.retained;
        let seen = format!(
            "{} ends with {:?} at {}, and not {truth:?}",
            third.topic, third.retained, third.host
        );
        // That route gets no messages that the bridge has restored.
        let excuse = self.writer.excuse_for_older_save(Instant::now());
        // After an orderly end of its connection, the bridge has no reason for a repair.
        let is_unseen = |fault: &&Fault| {
            let mut faults = self.faults_at(self.begun + fault.at, Duration::ZERO);
            fault.trouble == Trouble::OlderSave(third.host) && faults.any(|it| *it == Trouble::Stop)
        };
        let unseen = self.plan.faults.iter().find(is_unseen);
        let excuse = excuse.or(unseen.and(third.excuse_for_older_save(Instant::now())));
        (is_missing && self.writer.emptied().count() == 0)
            .then(|| Finding::new("I08", seen).unless(excuse))
    }

    /// I07: a message that the bridge has got as a new one and has acknowledged reaches the other broker. Without the
    /// retain flag, it never comes back.
    fn published_messages_cross(&self, topic: &str) -> Vec<Finding> {
        let record = &self.writer.record;
        let mut findings = Vec::new();
        for (at, message) in self
            .plan
            .messages
            .iter()
            .filter(|(_, it)| it.topic == topic)
        {
            let Some(number) = number_of(&message.payload) else {
                continue;
            };
            let has_got = |side: &BrokerSide| {
                let mut arrivals = side.record.arrivals.iter();
                arrivals.any(|it| it.number == Some(number) && it.refusal.is_none())
            };
            let is_published = record.matched.get(&number).is_some_and(|it| !it.is_empty());
            let mut transfers = record.transfers.get(&number).into_iter().flatten();
            if is_published
                && transfers.any(|it| it.acknowledged.is_some())
                && !has_got(&self.other)
            {
                let seen = format!(
                    "{number} was acknowledged, but has not reached {}",
                    self.other.host
                );
                // There, the bridge also acknowledges the replay of a message that it has missed.
                let gap = self.excuse_for_gap(self.begun + *at..Instant::now());
                let is_replay = message.retain && self.has_unmarked_replays(&self.writer);
                let excuse = self
                    .excuse_for_replacing(number)
                    .or(gap.filter(|_| is_replay));
                findings.push(Finding::new("I07", seen).unless(excuse));
            }
            if !message.retain && has_got(&self.writer) {
                let seen = format!("{number} has come back to {}", self.writer.host);
                findings.push(Finding::new("I07", seen));
            }
        }
        findings
    }
}
