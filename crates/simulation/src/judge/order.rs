//! Checks the order in which messages arrived, and whether any arrived twice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_runtime::{DeliveryMode, OnFull};
use bridge_testkit::ProtocolLevel;
use tokio::time::Instant;

use super::Judge;
use crate::broker::number_of;
use crate::plan::{SOURCE, Trouble};

/// How long a process may go on after a kill or a stop has begun.
const LONGEST_END: Duration = Duration::from_secs(40);

impl Judge<'_> {
    /// I08: for each topic, the destination retains the newest of the retained messages that it has
    /// accepted.
    pub(super) fn retained_values_are_the_newest(&mut self, dropped: u64) {
        let mut faults = self.plan.faults.iter();
        if self.plan.source_protocol == ProtocolLevel::V311
            || faults.any(|fault| fault.trouble == Trouble::Redrive)
        {
            // The source does not pass the retain flag on, or an operator has redriven an older
            // message.
            return;
        }
        let set_back = |trouble: &Trouble| matches!(trouble, Trouble::Jump(by) if *by < 0);
        if self.plan.shared && self.plan.has(set_back) && self.plan.has(Trouble::ends_the_process) {
            // Replicas compare the times of arrival, so the book asks for synchronised clocks.
            return;
        }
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
        if self.binding.on_full != OnFull::Backpressure && dropped > 0 {
            // The newest message may have been sent again and then dropped because of the policy.
            return;
        }
        let source = &self.around.brokers[SOURCE];
        let lost = source.with_record(|record| record.lost.clone());
        let broker = &self.around.brokers[self.binding.host];
        let retained = broker.retained();
        for (topic, number) in newest {
            let mapped = format!("{}/{topic}", self.binding.name);
            if lost.contains_key(&number) {
                // The destination has received the message, but the process died before it could
                // send the PUBREL.
                continue;
            }
            // If the connection ended between the acceptance and a later refusal, the message may
            // be retained or not.
            let refused = self.places.dead.contains_key(&number);
            if refused || self.places.silenced.contains(&mapped) {
                continue;
            }
            let there = retained.get(&mapped);
            let there = there.and_then(|publish| number_of(&publish.payload));
            if there != Some(number) && !self.forgets() && !self.repeats(&mapped, there) {
                self.find(
                    "I08",
                    format_args!(
                        "{topic} has the retained value {there:?}, but {number} is the newest"
                    ),
                );
            }
        }
    }

    /// Whether a message arrived at `topic` twice, and a process was killed. The process had not
    /// yet saved that the message was delivered. The book describes this in its guarantees.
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

    /// I08: messages of a topic arrive in order, if the destination refuses none of them. If a
    /// message is sent again after a lost connection, only its first arrival counts. Messages of
    /// different topics arrive in order too, unless a topic had a reason to wait.
    ///
    /// If the queue is in a database, this also holds for an exclusive pair: the standby continues
    /// where the active replica has stopped.
    pub(super) fn order_holds(&mut self, dropped: u64) {
        let held = matches!(self.plan.mode, DeliveryMode::DirectHold { .. });
        let mut faults = self.plan.faults.iter();
        if held || faults.any(|fault| fault.trouble == Trouble::Redrive) {
            return;
        }
        if self.binding.on_full != OnFull::Backpressure && dropped > 0 {
            // A dropped message is sent again if its source did not receive the acknowledgement.
            return;
        }
        let prefix = format!("{}/", self.binding.name);
        let broker = &self.around.brokers[self.binding.host];
        // A new subscription delivers a retained message again. This may be its first arrival, if
        // the source had dropped it before.
        let mut late = BTreeSet::new();
        if self.plan.source_limit < 100 {
            let retained = self
                .plan
                .messages
                .iter()
                .filter(|(_, publish)| publish.retain);
            late.extend(retained.filter_map(|(_, publish)| number_of(&publish.payload)));
        }
        // If the power is cut during the write of a batch, only the later part of the batch may
        // remain on disk. Then the source sends the whole batch again.
        let mut faults = self.plan.faults.iter();
        let torn = faults.any(|fault| matches!(fault.trouble, Trouble::PowerCut(_)));
        let (mut seen, mut newest) = (BTreeSet::new(), BTreeMap::new());
        let mut refused = BTreeSet::new();
        let mut turned = Vec::new();
        broker.with_record(|record| {
            let topics_wait = !record.ended.is_empty()
                || record.arrivals.iter().any(|one| one.refusal.is_some())
                || self.plan.messages.iter().any(|(_, one)| one.retain);
            let arrivals = record.arrivals.iter();
            for arrival in arrivals.filter(|arrival| arrival.topic.starts_with(&prefix)) {
                if arrival.refusal.is_some() {
                    refused.insert(arrival.topic.clone());
                }
                if torn {
                    turned.retain(|(_, _, newer)| Some(*newer) != arrival.number);
                }
                if let Some(number) = arrival.number
                    && seen.insert(number)
                {
                    let key = topics_wait.then(|| arrival.topic.clone());
                    let newest = newest.entry(key).or_insert(number);
                    // A message that expired in the queue is sent again if its source did not
                    // receive the acknowledgement.
                    let expired = self.expires(number).is_some_and(|end| end <= arrival.at);
                    if number < *newest
                        && !late.contains(&number)
                        && !expired
                        && !self.was_adopted(number, arrival.at)
                    {
                        turned.push((arrival.topic.clone(), number, *newest));
                    }
                    *newest = number.max(*newest);
                }
            }
        });
        turned.retain(|(topic, ..)| !refused.contains(topic));
        if let Some((topic, number, newer)) = turned.first() {
            self.find(
                "I08",
                format_args!("{number} arrived after {newer} at {topic}"),
            );
        }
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
        let held = matches!(self.plan.mode, DeliveryMode::DirectHold { .. });
        if held || !self.connections_stand() {
            return;
        }
        let prefix = format!("{}/", self.binding.name);
        let mut seen = BTreeSet::new();
        let twice = self.around.brokers[self.binding.host].with_record(|record| {
            let arrivals = record.arrivals.iter();
            let mut taken = arrivals
                .filter(|arrival| arrival.topic.starts_with(&prefix) && arrival.refusal.is_none());
            taken.find_map(|arrival| {
                let number = arrival.number?;
                (!seen.insert(number)).then_some((number, arrival.at))
            })
        });
        if let Some((number, at)) = twice {
            let at = at.saturating_duration_since(self.times.begun);
            self.find(
                "I09",
                format_args!("{number} arrived again after {at:?}, without a reason"),
            );
        }
    }
}
