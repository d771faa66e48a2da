//! I09: each duplicate needs a cause in the history of its own message. So a lost connection, a stop
//! or a kill can repeat only the messages that were unacknowledged at that moment.
//!
//! I39: these causes excuse no duplicate of QoS 2, if brokers and store keep their state.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_testkit::Exception;
use tokio::time::Instant;

use super::{AT_ONCE, Finding, SOON, Times, faults_at, store_may_fail};
use crate::bridge::Bridge;
use crate::broker::{Arrival, Record, number_of};
use crate::plan::{Plan, Trouble};

/// How long the bridge may take to record in its store that a message was delivered.
pub(super) const RECORDED: Duration = Duration::from_secs(2);

/// One copy of a message that a destination has accepted.
#[derive(Debug)]
pub(super) struct AcceptedCopy {
    pub(super) number: u64,
    /// When the destination answered.
    pub(super) answered: Instant,
    /// Whether the bridge may not have got the answer.
    pub(super) is_unconfirmed: bool,
    /// Whether an older message of its topic came after it. If this one is retained, the bridge
    /// repeats it, so that it stays the value of the topic.
    pub(super) is_overwritten: bool,
}

/// Whether a stop began while a slow destination had not answered this message. A binding does not
/// wait for such an answer, even if the connection stays open for another binding.
pub(super) fn is_answered_during_a_stop(plan: &Plan, begun: Instant, arrival: &Arrival) -> bool {
    let mut stops = plan.faults.iter().filter(|it| it.trouble == Trouble::Stop);
    arrival.answered > arrival.at + AT_ONCE
        && stops.any(|stop| (arrival.at..arrival.answered).contains(&(begun + stop.at)))
}

/// Explains the duplicates of a world.
pub(super) struct DuplicateJudge<'a> {
    plan: &'a Plan,
    begun: Instant,
    kills: Vec<Instant>,
    stops: Vec<Instant>,
}

impl<'a> DuplicateJudge<'a> {
    pub(super) fn new(plan: &'a Plan, bridges: &[Bridge], times: Times) -> Self {
        let kills: Vec<_> = bridges.iter().flat_map(Bridge::kills).copied().collect();
        let ends = bridges.iter().flat_map(Bridge::ends).copied();
        Self {
            plan,
            begun: times.begun,
            stops: ends.filter(|end| !kills.contains(end)).collect(),
            kills,
        }
    }

    /// The copies of a binding that the broker at `host` has accepted.
    pub(super) fn copies_at(
        &self,
        host: &str,
        broker: &Record,
        binding: &str,
    ) -> Vec<AcceptedCopy> {
        let prefix = format!("{binding}/");
        let arrivals = broker.arrivals.iter();
        let arrivals: Vec<_> = arrivals
            .filter(|one| one.topic.starts_with(&prefix))
            .collect();
        let copy = |(index, arrival): (usize, &&Arrival)| {
            let mut later = arrivals[index + 1..].iter();
            Some(AcceptedCopy {
                number: arrival.number.filter(|_| arrival.refusal.is_none())?,
                answered: arrival.answered,
                is_unconfirmed: self.answer_may_be_lost(host, broker, arrival),
                is_overwritten: arrival.retain
                    && later.any(|one| one.topic == arrival.topic && one.number < arrival.number),
            })
        };
        arrivals.iter().enumerate().filter_map(copy).collect()
    }

    /// One finding for each copy after the first. `source` is the broker at which they were published.
    pub(super) fn judge(
        &self,
        binding: &str,
        copies: &[AcceptedCopy],
        source: &Record,
    ) -> Vec<Finding> {
        let mut by_number = BTreeMap::<_, Vec<_>>::new();
        for copy in copies {
            by_number.entry(copy.number).or_default().push(copy);
        }
        let mut findings = Vec::new();
        for (number, copies) in by_number {
            // A broker sends a message again only if it is unacknowledged, or as a retained message.
            let resent = source.sent.get(&number).map_or(0, |sent| sent.len() - 1);
            let replayed = source.replayed.get(&number).copied().unwrap_or(0);
            let mut from_source = (0..resent).map(|index| {
                if index < replayed {
                    Exception::DuplicateRetainedReplay
                } else {
                    Exception::DuplicateFromSource
                }
            });
            let is_once = self.is_promised_once(binding, number);
            for (before, again) in copies.iter().zip(&copies[1..]) {
                let [first, second] = [before, again].map(|copy| copy.answered - self.begun);
                let seen = format!(
                    "binding {binding}: {number} was accepted after {first:?}, and again after {second:?}"
                );
                if is_once {
                    let excuse = (from_source.next())
                        .filter(|it| *it == Exception::DuplicateRetainedReplay)
                        .or_else(|| self.excuse_despite_qos2(before));
                    findings.push(Finding::new("I39", seen).unless(excuse));
                    continue;
                }
                let excuse = self
                    .excuse_for_repeating(before)
                    .or_else(|| from_source.next());
                findings.push(Finding::new("I09", seen).unless(excuse));
            }
        }
        findings
    }

    /// Whether the conditions of I39 hold for the message with this number at this binding.
    fn is_promised_once(&self, binding: &str, number: u64) -> bool {
        let plan = self.plan;
        let loses_state = plan.has(|trouble| {
            matches!(
                trouble,
                Trouble::Restart(_, false)
                    | Trouble::Ungranted(_)
                    | Trouble::TakenOver(_)
                    | Trouble::PowerCut(true)
            )
        });
        let mut bindings = plan.bindings.iter();
        let is_promised = !bindings.any(|it| it.name == binding && it.qos == Some(1))
            && !plan.ephemeral
            && plan.pair == plan.shared
            && plan.connections.is_none()
            && plan.server.is_none()
            && !loses_state;
        let back = plan.way_back.iter().flat_map(|it| &it.messages);
        let mut messages = plan.messages.iter().chain(back).map(|(_, it)| it);
        is_promised && messages.any(|it| it.qos == 2 && number_of(&it.payload) == Some(number))
    }

    fn excuse_despite_qos2(&self, copy: &AcceptedCopy) -> Option<Exception> {
        let plan = self.plan;
        let is_full = plan.has(|trouble| *trouble == Trouble::DiskFull);
        Exception::first_of([
            (
                is_full && (plan.pair || plan.has(Trouble::ends_the_process)),
                Exception::DuplicateOnFullDisk,
            ),
            (copy.is_overwritten, Exception::DuplicateRetainedExchange),
        ])
    }

    /// Why the bridge may send a message again although this copy was accepted.
    fn excuse_for_repeating(&self, copy: &AcceptedCopy) -> Option<Exception> {
        let ends_soon = |ends: &[Instant]| {
            let soon = copy.answered + RECORDED + 2 * self.plan.longest_sync;
            ends.iter().any(|end| (copy.answered..soon).contains(end))
        };
        let is_open = copy.is_unconfirmed || copy.is_overwritten;
        Exception::first_of([
            (
                ends_soon(&self.kills) || self.record_may_be_lost(copy.answered),
                Exception::DuplicateAfterKill,
            ),
            (
                is_open && ends_soon(&self.stops),
                Exception::DuplicateAfterStop,
            ),
            (is_open, Exception::DuplicateAfterLostConnection),
        ])
    }

    /// Whether the connection ended or the lane was replaced before the answer reached the bridge.
    fn answer_may_be_lost(&self, host: &str, broker: &Record, arrival: &Arrival) -> bool {
        let due = arrival.answered + AT_ONCE;
        let faults = || faults_at(self.plan, due - self.begun, due - arrival.at);
        let is_held_up = faults().any(|trouble| trouble.silences(host));
        let is_late = is_held_up || arrival.answered > arrival.at + AT_ONCE;
        let ended = broker.ended.get(&arrival.connection);
        ended.is_some_and(|ended| *ended <= due || is_held_up)
            || is_late && faults().any(|trouble| matches!(trouble, Trouble::BindingChanges(_)))
            || is_answered_during_a_stop(self.plan, self.begun, arrival)
    }

    /// Whether the store may not know of a delivery at this time when another process reads it.
    fn record_may_be_lost(&self, answered: Instant) -> bool {
        let plan = self.plan;
        let after = answered - self.begun;
        let due = after + RECORDED + 2 * plan.longest_sync;
        let has_lease = plan.shared || plan.pair;
        let mut ends = self.kills.iter().chain(&self.stops);
        let may_change_hands = has_lease || ends.any(|end| *end >= answered);
        let is_halted = faults_at(plan, due, SOON).any(|trouble| *trouble == Trouble::Halt);
        // The bit that changes may be in the record of any earlier delivery.
        let is_damaged = plan.has(|trouble| *trouble == Trouble::PowerCut(true));
        may_change_hands && (store_may_fail(plan, due) || is_halted || is_damaged)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i09_a_kill_or_a_stop_excuses_only_what_was_unacknowledged() {
        let plan = Plan {
            faults: Vec::new(),
            messages: Vec::new(),
            ..Plan::of(0)
        };
        let begun = Instant::now();
        let at = |seconds| begun + Duration::from_secs(seconds);
        let judge = DuplicateJudge {
            plan: &plan,
            begun,
            kills: vec![at(20)],
            stops: vec![at(40)],
        };
        let excuse = |second, is_unconfirmed, transfers| {
            let copies = [second, 60].map(|second| AcceptedCopy {
                number: 7,
                answered: at(second),
                is_unconfirmed,
                is_overwritten: false,
            });
            let sent = BTreeMap::from([(7, vec![begun; transfers])]);
            let source = Record {
                sent,
                ..Record::default()
            };
            judge.judge("one", &copies, &source)[0].excuse
        };
        assert_eq!(excuse(10, false, 1), None, "long before the kill");
        assert_eq!(excuse(39, false, 1), None, "answered before the stop");
        assert_eq!(excuse(19, false, 1), Some(Exception::DuplicateAfterKill));
        assert_eq!(excuse(39, true, 1), Some(Exception::DuplicateAfterStop));
        assert_eq!(excuse(10, false, 2), Some(Exception::DuplicateFromSource));
    }
}
