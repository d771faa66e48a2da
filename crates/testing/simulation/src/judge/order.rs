//! Checks the order in which messages arrived, and whether any arrived twice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_runtime::OnFull;
use bridge_testkit::{Exception, ProtocolLevel, RawPublish};
use tokio::time::Instant;

use super::{Judge, excuse_for_duplicates, excuse_for_source_loss};
use crate::broker::{Arrival, BrokerRefusal, NOT_AUTHORIZED, QUOTA_EXCEEDED, number_of};
use crate::plan::{SOURCE, Trouble};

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
                // A message that clears a retained value has no number, so nobody can check what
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
                (self.repeats(&mapped, there), Exception::RetainedAfterKill),
                (self.forgets(), Exception::RetainedRestoreInterrupted),
                (has_wrong_times, Exception::ClockWasSet),
                (
                    plan.has(|trouble| *trouble == Trouble::Redrive),
                    Exception::RetainedAfterRedrive,
                ),
            ]);
            self.find_unless(
                excuse,
                "I08",
                format_args!(
                    "{topic} has the retained value {there:?}, but {number} is the newest"
                ),
            );
        }
    }

    /// Whether `on_full` may have dropped some of the `dropped` messages.
    fn drops(&self, dropped: u64) -> bool {
        self.binding.on_full != OnFull::Backpressure && dropped > 0
    }

    /// Whether a message arrived at `topic` twice, and a process was killed. The process had not
    /// yet saved that the message was delivered.
    fn repeats(&self, topic: &str, number: Option<u64>) -> bool {
        let mut faults = self.plan.faults.iter();
        let dies =
            faults.any(|fault| matches!(fault.trouble, Trouble::Kill | Trouble::PowerCut(_)));
        let broker = &self.around.brokers[self.binding.host];
        dies && broker.with_record(|record| {
            let arrivals = record.arrivals.iter();
            let same =
                arrivals.filter(|arrival| arrival.topic == topic && arrival.number == number);
            same.count() > 1
        })
    }

    /// Whether the destination has lost its retained messages in a restart.
    pub(super) fn forgets(&self) -> bool {
        let forgotten = Trouble::Restart(self.binding.host, false);
        let mut faults = self.plan.faults.iter();
        faults.any(|fault| fault.trouble == forgotten)
    }

    /// I08: messages arrive in order. If a message is sent again after a lost connection, only its
    /// first arrival counts.
    ///
    /// If the queue is in a database, this also holds for an exclusive pair: the standby continues
    /// where the active replica has stopped.
    pub(super) fn order_holds(&mut self, dropped: u64) {
        let plan = self.plan;
        let topics_wait = self.excuse_for_waiting_topics();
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
            // remain on disk. Then the source sends the whole batch again.
            let is_torn = plan.has(|trouble| matches!(trouble, Trouble::PowerCut(_)))
                && self.arrivals[index..]
                    .iter()
                    .any(|later| later.number == Some(newer));
            let has_expired = self.expires(number).is_some_and(|end| end <= arrival.at);
            // A replay is the first arrival of a value that the source had dropped.
            let is_replay = plan.source_limit < 100
                && self
                    .histories
                    .get(&number)
                    .is_some_and(|history| history.publish.retain);
            let of_topic = self
                .arrivals
                .iter()
                .filter(|other| other.topic == arrival.topic);
            let excuse = excuse_for_refusals(of_topic)
                .or(topics_wait.filter(|_| !is_late_in_topic))
                .or(Exception::first_of([
                    (is_replay, Exception::OrderRetainedReplay),
                    (
                        is_torn || has_expired || self.drops(dropped),
                        Exception::OrderRedelivered,
                    ),
                    (
                        self.was_adopted(number, arrival.at),
                        Exception::OrderAfterTakeover,
                    ),
                    (
                        plan.has(|trouble| *trouble == Trouble::Redrive),
                        Exception::OrderRedriven,
                    ),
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

    /// Why a topic may have waited while others went on.
    fn excuse_for_waiting_topics(&self) -> Option<Exception> {
        let has_qos_2 = |one: &RawPublish| self.binding.qos.unwrap_or(one.qos) == 2;
        let retains = self
            .plan
            .messages
            .iter()
            .any(|(_, one)| one.retain && has_qos_2(one));
        self.around.brokers[self.binding.host].with_record(|record| {
            excuse_for_refusals(record.arrivals.iter()).or(Exception::first_of([
                (!record.ended.is_empty(), Exception::OrderSuspectedRefusal),
                (retains, Exception::OrderRetainedQos2),
            ]))
        })
    }

    /// Whether the queue of a process may have been adopted with this message. The next process
    /// sends new messages at once, and adopts the queue when the lease of the dead process has ended.
    /// So new messages can arrive before those that were in the queue.
    fn was_adopted(&self, number: u64, arrived: Instant) -> bool {
        let received = self
            .histories
            .get(&number)
            .map_or(Duration::MAX, |history| {
                history.published - self.times.begun
            });
        let mut faults = self.plan.faults.iter();
        self.plan.shared
            && !self.plan.pair
            && faults.any(|fault| {
                matches!(fault.trouble, Trouble::Kill | Trouble::Stop)
                    && received < fault.at + LONGEST_END
                    && arrived > self.times.begun + fault.at
            })
    }

    /// I09: a message arrives twice only if a connection or a process has ended.
    pub(super) fn nothing_comes_twice(&mut self) {
        let excuse = (!self.connections_stand()).then(|| excuse_for_duplicates(self.plan));
        let mut seen = BTreeSet::new();
        let taken = self
            .arrivals
            .iter()
            .filter(|arrival| arrival.refusal.is_none());
        let mut twice: Vec<_> = taken
            .filter_map(|arrival| Some((arrival.number?, arrival.at)))
            .collect();
        twice.retain(|(number, _)| !seen.insert(*number));
        for (number, at) in twice {
            let at = at.saturating_duration_since(self.times.begun);
            self.find_unless(
                excuse,
                "I09",
                format_args!("{number} arrived again after {at:?}"),
            );
        }
    }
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
