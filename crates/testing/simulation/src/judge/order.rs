//! Checks the order in which messages arrived, and whether any arrived twice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_runtime::OnFull;
use bridge_testkit::{Exception, ProtocolLevel, RawPublish};

use super::{DuplicateJudge, Judge, SOON, excuse_for_source_loss, faults_at};
use crate::bridge::Bridge;
use crate::broker::{Arrival, BrokerRefusal, NOT_AUTHORIZED, QUOTA_EXCEEDED, number_of};
use crate::plan::{Plan, SOURCE, Trouble};

/// How long a process may go on after a kill or a stop has begun.
const LONGEST_END: Duration = Duration::from_secs(40);

impl Judge<'_> {
    /// I08: for each topic, the destination retains the newest of the retained messages that it has
    /// accepted.
    pub(super) fn retained_values_are_the_newest(&mut self, dropped: u64) {
        let mut newest = BTreeMap::new();
        for (_, publish) in &self.plan.messages {
            match number_of(&publish.payload) {
                _ if !publish.retain => {}
                Some(number) if self.places.arrived.contains(&number) => {
                    newest.insert(publish.topic.clone(), number);
                }
                Some(_) => {}
                // A message that clears a retained message has no number, so nobody can check what
                // became of it.
                None => drop(newest.remove(&publish.topic)),
            }
        }
        let plan = self.plan;
        let set_back = |trouble: &Trouble| matches!(trouble, Trouble::Jump(by) if *by < 0);
        // Replicas compare the times of arrival.
        let has_wrong_times =
            plan.shared && plan.has(set_back) && plan.has(Trouble::ends_the_process);
        let source = &self.around.brokers[SOURCE];
        let lost = source.with_record(|record| record.lost.clone());
        let broker = &self.around.brokers[self.binding.host];
        let retained = broker.retained();
        for (topic, number) in newest {
            let mapped = format!("{}/{topic}", self.binding.name);
            let there = retained.get(&mapped);
            let there = there.and_then(|publish| number_of(&publish.payload));
            // If the connection ended between the acceptance and a later refusal, the message may
            // be retained or not.
            if there == Some(number) || self.places.dead.contains_key(&number) {
                continue;
            }
            let at_source = lost
                .get(&number)
                .map(|cause| excuse_for_source_loss(plan, *cause));
            let excuse = Exception::first_of([
                (
                    plan.source_protocol == ProtocolLevel::V311,
                    Exception::RetainedWithoutFlag,
                ),
                (
                    self.places.silenced.contains(&mapped),
                    Exception::DroppedByDestination,
                ),
                // The destination has received the message, but the process died before it could
                // send the PUBREL.
                (
                    at_source.is_some(),
                    at_source.unwrap_or(Exception::SourceLostData),
                ),
                // The newest message may have been sent again and then dropped.
                (self.drops(dropped), Exception::DroppedByPolicy),
                (
                    self.repeats_after_store_failure(&mapped, there),
                    Exception::RetainedAfterStoreFailure,
                ),
                (
                    self.cannot_restore(&topic, number),
                    Exception::RetainedRestoreInterrupted,
                ),
                (has_wrong_times, Exception::ClockWasSet),
                (
                    self.arrivals
                        .iter()
                        .any(|one| one.number == there && self.follows_a_redrive(one)),
                    Exception::RetainedAfterRedrive,
                ),
            ]);
            self.find_unless(
                excuse,
                "I08",
                format_args!(
                    "{topic} has the retained message {there:?}, but {number} is the newest"
                ),
            );
        }
    }

    /// Whether `on_full` may have dropped some of the `dropped` messages.
    fn drops(&self, dropped: u64) -> bool {
        self.binding.on_full != OnFull::Backpressure && dropped > 0
    }

    /// Whether a message arrived at `topic` twice, in a world in which the store fails and a process dies.
    fn repeats_after_store_failure(&self, topic: &str, number: Option<u64>) -> bool {
        let dies = self
            .plan
            .has(|it| matches!(it, Trouble::Kill | Trouble::PowerCut(_)));
        let broker = &self.around.brokers[self.binding.host];
        dies && self.plan.has(Trouble::affects_the_store)
            && broker.with_record(|record| {
                let arrivals = record.arrivals.iter();
                let same = arrivals.filter(|it| it.topic == topic && it.number == number);
                same.count() > 1
            })
    }

    /// Whether the destination has lost its retained messages in a restart, and the bridge could not
    /// fetch this value again: the source no longer has it, or another fault was in the way.
    fn cannot_restore(&self, topic: &str, number: u64) -> bool {
        let at_source = self.around.brokers[SOURCE].retained();
        let is_gone = at_source.get(topic).and_then(|one| number_of(&one.payload)) != Some(number)
            || self.expires(number).is_some();
        let forgotten = Trouble::Restart(self.binding.host, false);
        let mut faults = self.plan.faults.iter();
        faults.any(|fault| {
            fault.trouble == forgotten
                && (is_gone || faults_at(self.plan, fault.at + SOON, 2 * SOON).count() > 1)
        })
    }

    /// I08: messages arrive in order. If a message is sent again after a lost connection, only its
    /// first arrival counts.
    ///
    /// If the queue is in a database, this also holds for an exclusive pair: the standby continues
    /// where the active replica has stopped.
    pub(super) fn order_holds(&mut self, dropped: u64) {
        let plan = self.plan;
        let (mut seen, mut newest, mut newest_by_topic) = (BTreeSet::new(), 0, BTreeMap::new());
        let mut late = Vec::new();
        for (index, arrival) in self.arrivals.iter().enumerate() {
            let Some(number) = arrival.number.filter(|number| seen.insert(*number)) else {
                continue;
            };
            let of_topic = newest_by_topic.entry(&arrival.topic).or_insert(number);
            let is_late_in_topic = number < *of_topic;
            let newer = if is_late_in_topic { *of_topic } else { newest };
            (*of_topic, newest) = (number.max(*of_topic), number.max(newest));
            if newer <= number {
                continue;
            }
            // If the power is cut during the write of a batch, only the later part of the batch may
            // remain on disk. Then the source sends the whole batch again, and the bridge leaves out the
            // messages of QoS 2 that it has.
            let comes_again = |later: &Arrival| later.number == Some(newer);
            let is_torn = plan.has(|trouble| matches!(trouble, Trouble::PowerCut(_)))
                && (self.arrivals[index..].iter().any(comes_again)
                    || (self.histories.get(&newer))
                        .is_some_and(|it| it.publish.qos == 2 && it.sent_once.is_none()));
            let has_expired = self.expires(number).is_some_and(|end| end <= arrival.at);
            // A replay is the first arrival of a value that the source had dropped.
            let source = &self.around.brokers[SOURCE];
            let is_replay = (plan.source_limit < 100
                || source.with_record(|record| record.lost.contains_key(&number)))
                && self
                    .histories
                    .get(&number)
                    .is_some_and(|history| history.publish.retain);
            let history = self.histories.get(&number);
            let is_redelivered = history.is_some_and(|history| history.sent_once.is_none());
            let published = history.map_or(Duration::MAX, |one| one.published - self.times.begun);
            let topics_wait = self.excuse_for_waiting_topics(arrival, published);
            let of_topic = self
                .arrivals
                .iter()
                .filter(|other| other.topic == arrival.topic);
            let excuse = excuse_for_refusals(of_topic)
                .or(topics_wait.filter(|_| !is_late_in_topic))
                .or(Exception::first_of([
                    (
                        plan.connections > Some(1) && !is_late_in_topic,
                        Exception::OrderByKey,
                    ),
                    (is_replay, Exception::OrderRetainedReplay),
                    (
                        is_redelivered && (is_torn || has_expired || self.drops(dropped)),
                        Exception::OrderRedelivered,
                    ),
                    (
                        was_adopted(plan, published, arrival.at - self.times.begun),
                        Exception::OrderAfterTakeover,
                    ),
                    (self.follows_a_redrive(arrival), Exception::OrderRedriven),
                ]));
            late.push((
                excuse,
                format!("{number} arrived after {newer} at {}", arrival.topic),
            ));
        }
        for (excuse, seen) in late {
            self.find_unless(excuse, "I08", seen);
        }
    }

    /// Why the topic of a message may have waited while others went on.
    fn excuse_for_waiting_topics(
        &self,
        arrival: &Arrival,
        published: Duration,
    ) -> Option<Exception> {
        let has_qos_2 = |one: &RawPublish| self.binding.qos.unwrap_or(one.qos) == 2;
        let retains = self
            .plan
            .messages
            .iter()
            .any(|(_, one)| one.retain && has_qos_2(one));
        self.around.brokers[self.binding.host].with_record(|record| {
            // After a lost connection, the bridge suspects the messages that were unanswered.
            let follows_a_loss = record.opened.values().any(|at| *at < arrival.connected)
                && published < arrival.connected - self.times.begun + SOON;
            let earlier = record.arrivals.iter().filter(|one| one.at <= arrival.at);
            excuse_for_refusals(earlier).or(Exception::first_of([
                (follows_a_loss, Exception::OrderSuspectedRefusal),
                (retains, Exception::OrderRetainedQos2),
            ]))
        })
    }

    /// Whether an operator has redriven dead letters before this arrival.
    fn follows_a_redrive(&self, arrival: &Arrival) -> bool {
        let mut faults = self.plan.faults.iter();
        faults.any(|one| one.trouble == Trouble::Redrive && self.times.begun + one.at <= arrival.at)
    }

    /// I09: a message arrives again only if it was unacknowledged when a connection or a process ended.
    pub(super) fn nothing_comes_twice(&mut self, bridges: &[Bridge]) {
        let (name, host) = (self.binding.name, self.binding.host);
        let (judge, brokers) = (
            DuplicateJudge::new(self.plan, bridges, self.times),
            &self.around.brokers,
        );
        let copies = brokers[host].with_record(|record| judge.copies_at(host, record, name));
        let findings = brokers[SOURCE].with_record(|source| judge.judge(name, &copies, source));
        self.findings.extend(findings);
    }
}

/// Whether the queue of a process may have been adopted with a message that was published and has
/// arrived at these times of the plan. The next process sends new messages at once, and adopts the
/// queue when the lease of the dead process has ended. So new messages can arrive before those that
/// were in the queue.
pub(super) fn was_adopted(plan: &Plan, published: Duration, arrived: Duration) -> bool {
    let mut faults = plan.faults.iter();
    plan.shared
        && !plan.pair
        && faults.any(|fault| {
            matches!(fault.trouble, Trouble::Kill | Trouble::Stop)
                && published < fault.at + LONGEST_END
                && arrived > fault.at
        })
}

/// Why the refusals among `arrivals` can change the order.
fn excuse_for_refusals<'a>(mut arrivals: impl Iterator<Item = &'a Arrival>) -> Option<Exception> {
    arrivals.find_map(|arrival| match arrival.refusal? {
        BrokerRefusal::Code(NOT_AUTHORIZED) => Some(Exception::OrderDeferred),
        BrokerRefusal::Code(QUOTA_EXCEEDED) => Some(Exception::OrderRefusedForNow),
        BrokerRefusal::Close | BrokerRefusal::CodeThenClose(_) | BrokerRefusal::NoAnswer => {
            Some(Exception::OrderSuspectedRefusal)
        }
        BrokerRefusal::Code(_) | BrokerRefusal::Silently => None,
    })
}
