//! Checks a two-way route. Each topic has one writer, so the truth is what that writer has published last.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use bridge_testkit::Exception;
use tokio::time::Instant;

use super::{Finding, Times, faults_at};
use crate::bridge::Bridge;
use crate::broker::{Arrival, Record, RetainedChange, number_of};
use crate::plan::{CLOUD, DESTINATIONS, Fault, Plan, SOURCE, Trouble, TwoWayEdit, TwoWaySetup};
use crate::surroundings::Surroundings;

/// The bridge has subscribed, and has recorded the need for a restore, this long after it has connected.
const START_DELAY: Duration = Duration::from_secs(3);
/// A message of the writer needs at most this long to stop a restore, unless a fault holds it up.
const RESTORE_DELAY: Duration = Duration::from_millis(200);
/// The bridge uses its store again within this time after a fault.
const STORE_DELAY: Duration = Duration::from_secs(30);

/// One topic, and the records of the two brokers.
struct TwoWayJudge<'a> {
    plan: &'a Plan,
    begun: Instant,
    /// The broker of the writer.
    writer: BrokerSide,
    other: BrokerSide,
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
        };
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
        findings.extend(judge.both_end_with_the_same_message(consequence));
        findings.extend(judge.published_messages_cross(topic));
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

    /// Each time that a bridge has published the retained message `number` here.
    fn arrivals_of(&self, number: Option<u64>) -> impl Iterator<Item = &Arrival> {
        let arrivals = self.record.arrivals.iter();
        arrivals.filter(move |it| it.retain && it.topic == self.topic && it.number == number)
    }

    /// Whether this broker lacked `number` at the time `until`, and had refused a message of the topic.
    fn has_refused(&self, number: Option<u64>, until: Instant) -> bool {
        let arrivals = self.record.arrivals.iter();
        let mut arrivals = arrivals.filter(|it| it.topic == self.topic && it.at <= until);
        let is_accepted = |it: &Arrival| it.number == number && it.refusal.is_none();
        (arrivals.clone().any(|it| it.refusal.is_some())) && !arrivals.any(is_accepted)
    }

    /// Whether the bridge has had a reason for a restore at this broker.
    fn has_lost_a_session(&self, until: Instant) -> bool {
        let second = self.record.sessions_begun.get(1);
        second.is_some_and(|at| *at <= until)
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
                    let excuse = self.excuse_for_set_back(write, (*at, *number));
                    findings.push((*at, Finding::new("I08", seen).unless(excuse)));
                }
            }
        }
        findings
    }

    /// The excuse if the bridge has replaced the first of these messages with the second one.
    fn excuse_for_set_back(
        &self,
        (written, truth): RetainedWrite,
        (at, number): RetainedWrite,
    ) -> Option<Exception> {
        let may_restore = self.writer.has_lost_a_session(at);
        let sent = number.and_then(|number| self.other.record.sent.get(&number));
        let sent: Vec<_> = sent
            .into_iter()
            .flatten()
            .copied()
            .filter(|it| *it <= at)
            .collect();
        let missed = self.excuse_for_missed_deletion(written..at);
        let is_ordered = self.plan.two_way.is_some_and(|it| it.is_ordered);
        // The broker of the writer may have lost that message itself.
        let is_lost = self
            .writer
            .reverted()
            .any(|it| (written..=at).contains(&it));
        missed
            .filter(|_| (may_restore || is_ordered) && truth.is_none())
            .or(is_lost.then_some(Exception::RetainedOlderSave))
            .or(self.other.excuse_for_older_save(at))
            .or((may_restore
                && (self.was_fetched_before(written, &sent)
                    || self.was_restoring(number, written)))
            .then_some(Exception::RetainedDuringRestore))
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
        let mut arrivals = self.other.arrivals_of(None);
        if arrivals.any(|it| time.contains(&it.at) && it.refusal.is_none()) {
            return None;
        }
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
        Exception::first_of([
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

    /// Whether a restore had fetched a message when the writer published at `written`. The other broker has
    /// `sent` that message at these times.
    fn was_fetched_before(&self, written: Instant, sent: &[Instant]) -> bool {
        // After a real loss, an earlier restore may still wait in the queue. It waits in memory while the
        // store fails.
        let may_wait = |at: &&Instant| {
            self.writer.emptied().any(|emptied| emptied <= **at)
                || self
                    .faults_at(**at, Duration::ZERO)
                    .any(Trouble::affects_the_store)
        };
        let is_held_up =
            |it: &Trouble| it.silences(SOURCE) || it.silences(CLOUD) || it.affects_the_store();
        let mut fetches = sent.iter().filter(may_wait).chain(sent.last());
        fetches.any(|at| {
            *at <= written + RESTORE_DELAY || self.faults_at(*at, Duration::ZERO).any(is_held_up)
        })
    }

    /// Whether a restore of `number` may have waited in the queue when the writer published at `written`. The
    /// bridge had sent it before, and the broker has refused it, or the process has ended soon after.
    fn was_restoring(&self, number: Option<u64>, written: Instant) -> bool {
        let mut earlier = self.writer.arrivals_of(number);
        let is_cut_off = |at: Instant| {
            let mut ends = self
                .plan
                .faults
                .iter()
                .filter(|it| it.trouble.ends_the_process());
            ends.any(|it| (at..at + STORE_DELAY).contains(&(self.begun + it.at)))
        };
        earlier.any(|it| it.at <= written && (it.refusal.is_some() || is_cut_off(it.at)))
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
        self.excuse_for_set_back(write, next).filter(|_| is_older)
    }

    /// Whether a broker has lost its data after `written`, and the bridge could not notice or record that.
    fn has_missed_a_loss(&self, written: Instant) -> bool {
        [&self.writer, &self.other].into_iter().any(|side| {
            let losses = side.emptied().filter(|at| *at >= written);
            let mut connections = losses.filter_map(|at| side.next_connection(at));
            connections.any(|(begun, ended)| {
                let is_unsaved = |end| end <= begun + START_DELAY || self.store_fails_at(end);
                self.plan.ephemeral || ended.is_some_and(is_unsaved)
            })
        })
    }

    /// I08: the other broker ends with the retained message of the writer's broker.
    fn both_end_with_the_same_message(&self, consequence: Option<Exception>) -> Option<Finding> {
        let (writer, other) = (&self.writer, &self.other);
        let (written, truth) = writer
            .last_write()
            .filter(|_| writer.retained != other.retained)?;
        let missed = self.excuse_for_missed_deletion(written..Instant::now());
        let is_unnoticed = self.has_missed_a_loss(written);
        let mut losses = writer.emptied().filter(|at| *at >= written);
        // The restore cannot bring a message that its source has refused, and it must not bring an older one.
        let was_refused =
            writer.retained.is_none() && losses.any(|at| other.has_refused(truth, at));
        let older_save = |side: &BrokerSide| side.excuse_for_older_save(Instant::now());
        let excuse = consequence
            .or(older_save(writer).or(older_save(other)))
            .or(missed.filter(|_| truth.is_none()))
            .or((is_unnoticed || was_refused).then_some(Exception::RetainedRestoreInterrupted));
        let seen = format!(
            "{} ends with {:?} at {}, but with {:?} at {}",
            writer.topic, writer.retained, writer.host, other.retained, other.host
        );
        Some(Finding::new("I08", seen).unless(excuse))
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
        let messages = self.plan.messages.iter().map(|(_, it)| it);
        let record = &self.writer.record;
        let mut findings = Vec::new();
        for message in messages.filter(|it| it.topic == topic) {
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
                let excuse = self.excuse_for_replacing(number);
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
