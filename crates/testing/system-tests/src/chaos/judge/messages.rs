//! Judges what became of each message at each receiver.

mod duplicates;
mod losses;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_testkit::Exception;

use super::timing::PAST_EVENTS;
use super::{Anomaly, Judgement};
use crate::chaos::history::{
    DENIED_TOPIC, ExportedLetter, ObservedMessage, PublishRecord, RunHistory, SourceTransfer,
    digest, number_in,
};
use crate::chaos::meters;
use crate::chaos::plan::{ChaosPlan, FaultKind, TimedFault};
use crate::chaos::profile::{MessageFlow, Node, OPERATED_BINDING, Profile, name};

/// Two observations of one event may be this far apart on a busy machine.
const MARGIN: Duration = Duration::from_secs(2);
/// The most time between two saves of the broker of a gateway. With `autosave_interval 1`, Mosquitto needs two seconds.
const SAVE_INTERVAL: Duration = Duration::from_millis(2_200);
/// After a fault, the bridge may take this long to give up the connection that it has hit.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(25);
/// RabbitMQ gives up a silent connection within this time.
const RABBITMQ_TIMEOUT: Duration = Duration::from_secs(35);
/// The highest latency on a way that no fault touches.
const HEALTHY_LATENCY: Duration = Duration::from_secs(5);
/// The default of `receive_maximum`.
const SOURCE_WINDOW: u64 = 256;
/// The time to restore the retained messages of a destination, while no fault disturbs it.
const RESTORE: Duration = Duration::from_secs(15);
/// The time until each replica knows of a pause, while no fault disturbs it. They read it every 2 s.
const PAUSE_DELAY: Duration = Duration::from_secs(4);
/// Only the fault `large` makes a payload above this many bytes.
const LARGE: usize = 1_000;

/// Judges one flow.
struct FlowJudge<'a> {
    plan: &'a ChaosPlan,
    history: &'a RunHistory,
    flow: MessageFlow,
    published: &'a [PublishRecord],
    /// The faults of the nodes that the flow passes.
    faults: Vec<TimedFault>,
    /// The numbers in the order of their arrival.
    arrivals: Vec<(usize, &'a ObservedMessage)>,
    /// The first arrival of each number.
    first: BTreeMap<usize, &'a ObservedMessage>,
}

/// Which later messages have arrived before a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum PassedBy {
    None,
    OtherTopics,
    OwnTopic,
}

/// The highest numbers that have arrived so far.
#[derive(Default)]
struct Highest<'a> {
    overall: usize,
    by_topic: BTreeMap<&'a str, usize>,
}

impl<'a> Highest<'a> {
    /// Notes an arrival. A replayed value has a place only in the order of its own topic.
    fn add(&mut self, number: usize, topic: &'a str, is_replay: bool) -> PassedBy {
        let of_topic = self.by_topic.entry(topic).or_default();
        let passed = if number < *of_topic {
            PassedBy::OwnTopic
        } else if number < self.overall {
            PassedBy::OtherTopics
        } else {
            PassedBy::None
        };
        *of_topic = number.max(*of_topic);
        if !is_replay {
            self.overall = number.max(self.overall);
        }
        passed
    }
}

pub(super) fn check(plan: &ChaosPlan, history: &RunHistory, judgement: &mut Judgement) {
    let flows = plan.profile.flows().into_iter();
    let mut flows: Vec<_> = flows
        .map(|flow| FlowJudge::new(plan, history, flow))
        .collect();
    for (node, server) in &history.servers {
        let mut local = BTreeSet::new();
        for receipt in &server.receipts {
            let is_bundle = (plan.profile, *node, &*receipt.topic)
                == (Profile::Bundles, Node::Cloud, "bundles");
            let is_result = plan.profile.has_meters() && receipt.topic.starts_with(meters::PREFIX);
            if is_bundle || is_result || flows.iter_mut().any(|flow| flow.takes(*node, receipt)) {
                continue;
            }
            // A receiver also gets each message of the publisher beside it, once.
            let sent = number_in(&receipt.payload).and_then(|number| server.published.get(number));
            let sent =
                sent.filter(|sent| sent.topic == receipt.topic && sent.payload == receipt.payload);
            if sent.is_some_and(|sent| local.insert(&sent.payload)) {
                continue;
            }
            let is_replay = |sent| {
                flows
                    .iter()
                    .any(|flow| flow.flow.to == *node && flow.may_replay(sent, receipt))
            };
            let example = format!(
                "{} got {} {:.40} at {:.1?}",
                name(node),
                receipt.topic,
                receipt.payload,
                receipt.at
            );
            if sent.is_some_and(is_replay) {
                judgement.record(
                    Anomaly::Doubled,
                    Some(Exception::DuplicateRetainedReplay),
                    example,
                );
            } else {
                judgement.record(Anomaly::Misdelivered, None, example);
            }
        }
    }
    for flow in &flows {
        flow.check_losses(judgement);
        flow.check_duplicates(judgement);
        flow.check_order(judgement);
        flow.check_retained(judgement);
        flow.check_deliveries(judgement);
        flow.check_pauses(judgement);
    }
    for letter in &history.dead_letters {
        if !flows.iter().any(|flow| flow.was_refused(letter)) {
            judgement.record(Anomaly::DeadLettered, None, format_args!("{letter:?}"));
        }
    }
}

impl<'a> FlowJudge<'a> {
    fn new(plan: &'a ChaosPlan, history: &'a RunHistory, flow: MessageFlow) -> Self {
        let is_beside = |node| {
            plan.profile == Profile::FanOut
                && matches!(node, Node::Cloud | Node::Mirror)
                && node != flow.to
        };
        let is_of_another_binding = |kind: FaultKind| match kind {
            // The bundles pass the operated binding on their way.
            _ if plan.profile == Profile::Bundles => false,
            FaultKind::Move => flow.binding.0 != OPERATED_BINDING.0,
            FaultKind::Pause | FaultKind::Rename | FaultKind::Replace => {
                flow.binding != OPERATED_BINDING
            }
            _ => false,
        };
        Self {
            plan,
            history,
            flow,
            published: &history.servers[&flow.from].published,
            faults: history
                .faults
                .iter()
                .filter(|fault| !is_beside(fault.node) && !is_of_another_binding(fault.kind))
                .copied()
                .collect(),
            arrivals: Vec::new(),
            first: BTreeMap::new(),
        }
    }

    /// Takes `receipt` if it is exactly what this flow should bring to `node`.
    fn takes(&mut self, node: Node, receipt: &'a ObservedMessage) -> bool {
        let number = number_in(&receipt.payload).filter(|number| {
            let topic = self.published.get(*number).map(|sent| &*sent.topic);
            node == self.flow.to
                && topic.is_some()
                && topic == receipt.topic.strip_prefix(self.flow.prefix)
                && self.expected(*number).as_ref() == Some(&receipt.payload)
        });
        if let Some(number) = number {
            self.arrivals.push((number, receipt));
            self.first.entry(number).or_insert(receipt);
        }
        number.is_some()
    }

    fn check_order(&self, judgement: &mut Judgement) {
        let (mut highest, mut seen) = (Highest::default(), BTreeSet::new());
        let redriven: BTreeSet<_> = self
            .history
            .dead_letters
            .iter()
            .filter_map(|letter| letter.number)
            .collect();
        // For each change, the highest numbers among the messages that the bridge had taken before it.
        let changes = self.changes().map(|change| (change, Highest::default()));
        let mut changes: Vec<_> = changes.collect();
        for (number, receipt) in &self.arrivals {
            let sent = &self.published[*number];
            // The source has promised no place to a message that it has not acknowledged.
            if !seen.insert(number) || !sent.acknowledged {
                continue;
            }
            let may_be_replay = self.may_replay(sent, receipt);
            let may_catch_up = self.may_catch_up(sent, receipt);
            let passed = highest.add(*number, &sent.topic, may_be_replay || may_catch_up);
            // A change explains that newer messages pass the old queue. If messages of the old queue
            // pass each other, that needs an excuse of its own.
            let taken = self.transfer(*number).and_then(|it| it.acknowledged);
            let mut unexplained = passed;
            for (change, old_queue) in &mut changes {
                let is_older = taken.is_some_and(|at| at < change.start);
                let in_old_queue = if is_older && !may_be_replay {
                    old_queue.add(*number, &sent.topic, false)
                } else {
                    PassedBy::None
                };
                if sent.at <= change.end && receipt.at.is_none_or(|at| change.start <= at) {
                    unexplained = unexplained.min(in_old_queue);
                }
            }
            let is_late_in_topic = unexplained == PassedBy::OwnTopic;
            let was_cut = self.breaks().any(|fault| {
                sent.at <= fault.end + ANSWER_TIMEOUT
                    && receipt.at.is_none_or(|at| fault.start <= at)
            });
            let is_suspect = was_cut && (!is_late_in_topic || sent.payload.len() > LARGE);
            let excuse = match () {
                () if passed == PassedBy::None => continue,
                () if redriven.contains(number) => Some(Exception::OrderRedriven),
                () if self.is_denied(*number, receipt.at) => Some(Exception::OrderDeferred),
                () if may_be_replay => Some(Exception::OrderRetainedReplay),
                () if may_catch_up && passed == PassedBy::OtherTopics => {
                    Some(Exception::OrderRetainedReplay)
                }
                () if unexplained == PassedBy::None => Some(Exception::OrderAcrossChange),
                () if self.was_left_at_a_silent_consumer(sent, receipt) => {
                    Some(Exception::OrderRedelivered)
                }
                () if !self.plan.profile.is_mqtt(self.flow.to) => {
                    (!is_late_in_topic).then_some(Exception::OrderByKey)
                }
                () if self.plan.profile == Profile::Connections && !is_late_in_topic => {
                    Some(Exception::OrderByKey)
                }
                () if self.plan.profile.qos() == 2 && sent.retain && !is_late_in_topic => {
                    Some(Exception::OrderRetainedQos2)
                }
                () => is_suspect.then_some(Exception::OrderSuspectedRefusal),
            };
            judgement.record(
                Anomaly::Reordered,
                excuse,
                format_args!("{}, after {}", self.describe(*number), highest.overall),
            );
        }
    }

    /// Whether `fault` lets the source return to its last save.
    fn is_power_cut(&self, fault: &TimedFault) -> bool {
        (self.plan.profile, fault.kind, fault.node)
            == (Profile::Gateway, FaultKind::Kill, Node::Plant)
    }

    /// Whether RabbitMQ may have kept this message for a silent connection, and the bridge was restarted
    /// meanwhile. The new process does not know that it has to wait for the end of that connection.
    fn was_left_at_a_silent_consumer(
        &self,
        sent: &PublishRecord,
        receipt: &ObservedMessage,
    ) -> bool {
        let is_rabbitmq = (self.plan.profile, self.flow.from) == (Profile::Amqp, Node::Cloud);
        let mut silences = self.faults_of(FaultKind::HalfOpen, Node::Cloud);
        is_rabbitmq
            && silences.any(|silence| {
                let end = silence.start + RABBITMQ_TIMEOUT;
                let kinds = [FaultKind::Kill, FaultKind::Stop].into_iter();
                let mut restarts = kinds.flat_map(|kind| self.faults_of(kind, Node::Bridge));
                sent.at <= end
                    && receipt.at.is_none_or(|at| silence.start <= at)
                    && restarts.any(|it| silence.start <= it.start && it.end < end)
            })
    }

    /// The destination has to retain the newest value that has reached it. A value that never
    /// arrived is counted as lost.
    fn check_retained(&self, judgement: &mut Judgement) {
        let values = self
            .first
            .iter()
            .filter(|(number, _)| self.published[**number].retain);
        let newest: BTreeMap<_, _> = values
            .map(|(number, receipt)| (&receipt.topic, *number))
            .collect();
        let [source, destination] =
            [self.flow.from, self.flow.to].map(|node| &self.history.servers[&node].retained);
        for (topic, number) in newest {
            let sent = &self.published[number];
            let retained = destination
                .get(topic)
                .and_then(|payload| number_in(payload));
            let can_be_restored = source.get(&sent.topic) == Some(&sent.payload);
            if retained != Some(number) {
                // Nobody restores a value that the source no longer has, or for a route that skips replays.
                let is_gone = self.has(FaultKind::Kill, self.flow.to)
                    && (self.flow.skips_replays || !can_be_restored);
                let excuse = (is_gone || self.was_restore_interrupted(number))
                    .then_some(Exception::RetainedRestoreInterrupted);
                let example =
                    format_args!("{}, but {retained:?} is retained", self.describe(number));
                judgement.record(Anomaly::WrongRetainedValue, excuse, example);
            }
        }
    }

    /// Whether the destination was killed with this value, and the bridge or its new connection
    /// ended before the bridge had had the time to restore it.
    fn was_restore_interrupted(&self, number: usize) -> bool {
        let arrived = self.first[&number].at.unwrap_or_default();
        let mut faults = self.faults.clone();
        faults.sort_by_key(|fault| fault.start);
        let kills = faults
            .iter()
            .filter(|fault| (fault.kind, fault.node) == (FaultKind::Kill, self.flow.to));
        kills.filter(|kill| arrived <= kill.end).any(|kill| {
            let mut arrivals = self.arrivals.iter().filter_map(|(_, receipt)| receipt.at);
            let mut busy_until = arrivals.find(|at| kill.end < *at).unwrap_or(kill.end);
            let later = faults.iter().filter(|fault| kill.end < fault.end);
            let mut during_restore = later.take_while(|fault| {
                let is_during = fault.start <= busy_until + RESTORE + self.plan.slack;
                busy_until = busy_until.max(fault.end + lingers(fault));
                is_during
            });
            during_restore.any(|fault| {
                let is_line = fault.node == self.flow.to && fault.kind != FaultKind::Kill;
                interruptions(fault) > 0
                    && !fault.kind.is_edit()
                    && (fault.node.is_bridge() || is_line)
            })
        })
    }

    /// Each delivery is in the trail, and is prompt if no fault has touched the flow.
    fn check_deliveries(&self, judgement: &mut Judgement) {
        let (route, binding) = self.flow.binding;
        for (number, receipt) in &self.first {
            let sent = &self.published[*number];
            let due = sent.at + HEALTHY_LATENCY + self.plan.slack;
            if self.faults.is_empty() && receipt.at.is_some_and(|at| at > due) {
                judgement.record(Anomaly::Slow, None, self.describe(*number));
            }
            let is_recorded = |payload: &str| {
                self.history
                    .trail
                    .contains(&(format!("{route}/{binding}"), digest(payload)))
            };
            if is_recorded(&receipt.payload) || is_recorded(&sent.payload) {
                continue;
            }
            let excuse = self.faults.iter().find_map(|fault| match fault.kind {
                FaultKind::Kill | FaultKind::Stop if fault.node.is_bridge() => {
                    let since = self.unwritten_since(fault);
                    let margin = MARGIN + Duration::from_secs(1) + self.plan.slack;
                    // If the answer to the first copy was lost, the bridge records a later one.
                    let mut copies = self.arrivals.iter().filter(|(other, _)| other == number);
                    let again = copies.rfind(|(_, it)| it.at.is_some_and(|at| at <= fault.start));
                    let arrived = self.arrived_by(*number, again.map_or(receipt, |(_, it)| it));
                    let is_recent = arrived
                        .is_none_or(|at| since <= at + margin || self.may_end_later(at, fault));
                    // The trail is written at the very end of a stop.
                    let fails_meanwhile = self.faults.iter().any(|other| {
                        other.node == Node::Database
                            && interruptions(other) > 0
                            && (fault.start..fault.start + MARGIN).contains(&other.start)
                    });
                    let is_abrupt =
                        fault.kind == FaultKind::Kill || since < fault.start || fails_meanwhile;
                    (sent.at <= fault.end && is_recent && is_abrupt)
                        .then_some(Exception::TrailAfterKill)
                }
                FaultKind::DiskFull => {
                    (sent.at <= fault.end + MARGIN).then_some(Exception::TrailOnFullDisk)
                }
                _ => None,
            });
            judgement.record(Anomaly::NotInTrail, excuse, self.describe(*number));
        }
    }

    /// Whether the PUBCOMP for a message that has `arrived` was lost before `fault`. The bridge records such a
    /// message when it repeats the PUBREL, and the receiver does not see that.
    fn may_end_later(&self, arrived: Duration, fault: &TimedFault) -> bool {
        let cuts_the_answer = |other: &TimedFault| {
            other.node == self.flow.to
                && interruptions(other) > 0
                && other.start < fault.start
                && (other.start.saturating_sub(MARGIN)..other.end + MARGIN).contains(&arrived)
        };
        self.plan.profile.qos() == 2 && self.faults.iter().any(cuts_the_answer)
    }

    /// No message that is published during a pause arrives before its end, whichever replica is active.
    fn check_pauses(&self, judgement: &mut Judgement) {
        let pauses = self.history.pauses.iter();
        for pause in pauses.filter(|_| self.flow.binding == OPERATED_BINDING) {
            let mut since = pause.start;
            if self.plan.profile.has_replicas() {
                // The active replica may be the other one, which has to read the pause first.
                let delay = PAUSE_DELAY + self.plan.short_slack();
                let unread = self.faults.iter().filter(|it| {
                    let keeps_from_reading = it.node == Node::Database
                        || (it.node.is_bridge() && it.kind == FaultKind::Halt);
                    keeps_from_reading && it.start <= pause.start + delay
                });
                let ends = unread.map(|it| it.end + lingers(it));
                since = ends.fold(pause.start, Duration::max) + delay;
            }
            for (number, receipt) in &self.first {
                if since < self.published[*number].at && receipt.at.is_some_and(|at| at < pause.end)
                {
                    judgement.record(Anomaly::PauseIgnored, None, self.describe(*number));
                }
            }
        }
    }

    /// The edits during which the flow has an old and a new session or queue.
    fn changes(&self) -> impl Iterator<Item = &TimedFault> {
        let faults = self.faults.iter();
        faults.filter(|fault| matches!(fault.kind, FaultKind::Move | FaultKind::Replace))
    }

    fn was_refused(&self, letter: &ExportedLetter) -> bool {
        (&*letter.route, &*letter.binding) == self.flow.binding
            && letter.reason == "not_authorized"
            && letter
                .number
                .is_some_and(|number| self.is_denied(number, None))
    }

    /// Whether the ACL of the destination may have denied this message, or an older one of its
    /// topic, before it `arrived`.
    fn is_denied(&self, number: usize, arrived: Option<Duration>) -> bool {
        let denies = |fault: &TimedFault| {
            (fault.kind, fault.node) == (FaultKind::Deny, self.flow.to)
                && arrived.is_none_or(|at| fault.start <= at)
        };
        let sent = self.published.get(number);
        sent.is_some_and(|sent| sent.topic == DENIED_TOPIC) && self.faults.iter().any(denies)
    }

    /// Since when the bridge may have been unable to write to its store when `fault` begins.
    fn unwritten_since(&self, fault: &TimedFault) -> Duration {
        self.held_up_since(fault, |other| {
            other.node == Node::Database
                || other.node.is_bridge()
                    && matches!(other.kind, FaultKind::DiskFull | FaultKind::Halt)
        })
    }

    /// The start of `fault`, or of the earliest fault that `holds_up` the bridge until then.
    fn held_up_since(
        &self,
        fault: &TimedFault,
        holds_up: impl Fn(&TimedFault) -> bool,
    ) -> Duration {
        let is_open = |other: &TimedFault| {
            fault.start <= other.end + lingers(other) + MARGIN + self.plan.slack
        };
        let earlier = self.faults.iter().filter(|it| is_open(it) && holds_up(it));
        earlier.map(|it| it.start).fold(fault.start, Duration::min)
    }

    /// The latest time at which `receipt` can have arrived, if the judge knows one. A server that
    /// is read afterwards had the message when the bridge next had no fault and no condition.
    fn arrived_by(&self, number: usize, receipt: &ObservedMessage) -> Option<Duration> {
        receipt.at.or_else(|| {
            let taken = *self.transfer(number)?.sent.last()?;
            let is_disturbed = |at: Duration| {
                let mut faults = self.faults.iter();
                faults.any(|it| it.start <= at && at <= it.end + lingers(it) + HEALTHY_LATENCY)
            };
            let calm = self.history.statuses.iter().find(|status| {
                let mut conditions = status.conditions.iter();
                taken + HEALTHY_LATENCY <= status.at
                    && conditions.all(|(kind, _)| PAST_EVENTS.contains(&kind.as_str()))
                    && !is_disturbed(status.at)
            });
            calm.map(|status| status.at)
        })
    }

    /// What has passed the line from an MQTT source for this message.
    fn transfer(&self, number: usize) -> Option<&SourceTransfer> {
        self.history.servers[&self.flow.from].transfers.get(&number)
    }

    /// Whether the bridge may have asked for the retained messages before `receipt`: a broker had lost
    /// its data, or the flow had got a new session or queue.
    fn may_replay(&self, sent: &PublishRecord, receipt: &ObservedMessage) -> bool {
        let kills = self
            .faults
            .iter()
            .filter(|fault| fault.kind == FaultKind::Kill && self.plan.profile.is_mqtt(fault.node));
        let changes = self
            .changes()
            .filter(|change| sent.at <= change.end + MARGIN);
        let mut causes = kills.chain(changes);
        sent.retain
            && !self.flow.skips_replays
            && causes.any(|fault| receipt.at.is_none_or(|at| fault.start <= at))
    }

    fn catches_up(&self) -> bool {
        let profile = self.plan.profile;
        !self.flow.skips_replays && profile.is_mqtt(self.flow.from) && profile.qos() < 2
    }

    /// Whether the fetch after a gap may have brought this message.
    fn may_catch_up(&self, sent: &PublishRecord, receipt: &ObservedMessage) -> bool {
        let is_gap = |fault: &TimedFault| {
            interruptions(fault) > 0 && receipt.at.is_none_or(|at| fault.start <= at)
        };
        sent.retain && self.catches_up() && self.faults.iter().any(is_gap)
    }

    /// Whether the bridge may have sent a retained message again, because nothing shows that the destination has it.
    fn may_repair(&self, sent: &PublishRecord, receipt: &ObservedMessage) -> bool {
        let faults = self.faults.iter();
        let kills = faults.filter(|it| it.kind == FaultKind::Kill && it.node.is_bridge());
        let mut causes = kills.chain(self.breaks());
        sent.retain
            && self.catches_up()
            && causes.any(|fault| receipt.at.is_none_or(|at| fault.start <= at))
    }

    /// The faults that can break a connection to an MQTT destination of this flow.
    fn breaks(&self) -> impl Iterator<Item = &TimedFault> {
        let is_destination = |node| node != self.flow.from && self.plan.profile.is_mqtt(node);
        let faults = self.faults.iter();
        faults.filter(move |fault| is_destination(fault.node) && interruptions(fault) > 0)
    }

    fn faults_of(&self, kind: FaultKind, node: Node) -> impl Iterator<Item = &TimedFault> {
        let faults = self.faults.iter();
        faults.filter(move |fault| (fault.kind, fault.node) == (kind, node))
    }

    fn has(&self, kind: FaultKind, node: Node) -> bool {
        self.faults_of(kind, node).next().is_some()
    }

    fn expected(&self, number: usize) -> Option<String> {
        self.plan
            .profile
            .expected(number, &self.published[number].payload)
    }

    fn describe(&self, number: usize) -> String {
        let (sent, (route, binding)) = (&self.published[number], self.flow.binding);
        let arrived = self.first.get(&number).and_then(|receipt| receipt.at);
        let arrived = arrived.map_or_default(|at| format!(", arrived at {at:.1?}"));
        format!(
            "{route}/{binding}: message {number} on {}, published at {:.1?}{arrived}",
            sent.topic, sent.at
        )
    }
}

/// How often `fault` can end a connection.
fn interruptions(fault: &TimedFault) -> u64 {
    match fault.kind {
        FaultKind::Flap => {
            1 + u64::try_from(fault.length().as_millis()).unwrap() / u64::from(fault.amount)
        }
        // A client gives up a connection after 7 s at the earliest.
        FaultKind::Halt => 1 + fault.length().as_secs() / 7,
        FaultKind::Kill
        | FaultKind::Stop
        | FaultKind::Cut
        | FaultKind::HalfOpen
        | FaultKind::Refuse
        | FaultKind::Reload => 1,
        // These end no connection, but fetch the retained messages at their start and at their end.
        FaultKind::Move | FaultKind::Replace => 2,
        FaultKind::Narrow
        | FaultKind::OldClock
        | FaultKind::Large
        | FaultKind::Deny
        | FaultKind::DiskFull
        | FaultKind::Pause
        | FaultKind::Rename => 0,
    }
}

/// For how long `fault` has effects after its end.
const fn lingers(fault: &TimedFault) -> Duration {
    match fault.kind {
        FaultKind::HalfOpen | FaultKind::Reload => ANSWER_TIMEOUT,
        _ => MARGIN,
    }
}
