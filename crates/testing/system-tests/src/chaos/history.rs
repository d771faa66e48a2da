//! Everything that the judge may know. Times count from the first message.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::time::Duration;

use crate::chaos::plan::TimedFault;
use crate::chaos::profile::{Node, name};

/// The topic that [`FaultKind::Deny`](crate::chaos::FaultKind::Deny) denies, before any prefix.
pub(crate) const DENIED_TOPIC: &str = "data/plant/secret";

/// What was observed in a run.
#[derive(Debug, Default)]
pub(crate) struct RunHistory {
    /// The faults, with the times at which they really began and ended.
    pub(crate) faults: Vec<TimedFault>,
    /// What happened at each server.
    pub(crate) servers: BTreeMap<Node, ServerHistory>,
    /// What the bridges said about themselves, about once a second.
    pub(crate) statuses: Vec<StatusSample>,
    /// The dead letters after the faults. Then the operator has redriven them.
    pub(crate) dead_letters: Vec<ExportedLetter>,
    /// The binding, as `route/binding`, and the [`digest`] of each delivery in the trail.
    pub(crate) trail: BTreeSet<(String, String)>,
    /// Each time from the confirmation of a pause until the order to resume.
    pub(crate) pauses: Vec<Range<Duration>>,
    /// When new messages arrived without delay again.
    pub(crate) recovered: Option<Duration>,
    /// Other failures that an operator has seen, such as a crash.
    pub(crate) incidents: Vec<String>,
}

/// What the clients of one server have seen.
#[derive(Debug, Default)]
pub(crate) struct ServerHistory {
    /// The index of a message is its number.
    pub(crate) published: Vec<PublishRecord>,
    pub(crate) receipts: Vec<ObservedMessage>,
    /// The numbers that the plain subscriber got, if there is one.
    pub(crate) reference: Option<BTreeSet<usize>>,
    /// What has passed the line between an MQTT source and the bridge, by the number of the message.
    pub(crate) transfers: BTreeMap<usize, SourceTransfer>,
    /// The retained payload of each topic at the end.
    pub(crate) retained: BTreeMap<String, String>,
}

/// A message that a publisher has sent. It is never sent again.
#[derive(Debug, Clone)]
pub(crate) struct PublishRecord {
    pub(crate) at: Duration,
    pub(crate) topic: String,
    pub(crate) payload: String,
    pub(crate) retain: bool,
    /// A message without an acknowledgement may arrive or not.
    pub(crate) acknowledged: bool,
}

/// A message with QoS 1 or 2 on the line from its source to the bridge.
#[derive(Debug, Clone, Default)]
pub(crate) struct SourceTransfer {
    /// Each time at which the message has passed the line.
    pub(crate) sent: Vec<Duration>,
    /// When the first acknowledgement of the bridge has passed the line.
    pub(crate) acknowledged: Option<Duration>,
    /// The same without the [second session](super::profile::SECOND_SOURCE), which feeds only the route that moves.
    pub(crate) acknowledged_by_first_session: Option<Duration>,
}

/// A message that a receiver got.
#[derive(Debug, Clone)]
pub(crate) struct ObservedMessage {
    /// Known only for a subscriber. Other servers are read afterwards.
    pub(crate) at: Option<Duration>,
    pub(crate) topic: String,
    pub(crate) payload: String,
}

/// The conditions of a bridge at one time.
#[derive(Debug, Clone)]
pub(crate) struct StatusSample {
    pub(crate) at: Duration,
    pub(crate) bridge: Node,
    /// The type of each condition, and the time until the attempt that it announces.
    pub(crate) conditions: Vec<(String, Duration)>,
}

/// A dead letter, as the admin API exports it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ExportedLetter {
    pub(crate) route: String,
    pub(crate) binding: String,
    pub(crate) reason: String,
    pub(crate) number: Option<usize>,
}

impl RunHistory {
    pub(crate) fn server(&mut self, node: Node) -> &mut ServerHistory {
        self.servers.entry(node).or_default()
    }

    pub(crate) fn end_of_faults(&self) -> Duration {
        self.faults
            .iter()
            .map(|fault| fault.end)
            .max()
            .unwrap_or_default()
    }

    /// The waits that conditions of this type have announced: when, and until when.
    pub(crate) fn waits(&self, kind: &str) -> impl Iterator<Item = (Duration, Duration)> {
        self.statuses.iter().flat_map(move |status| {
            let conditions = status
                .conditions
                .iter()
                .filter(move |(other, _)| other == kind);
            conditions.map(|(_, wait)| (status.at, status.at + *wait))
        })
    }
}

/// One line for each observation, in the order of time.
impl fmt::Display for RunHistory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines: Vec<_> = self
            .faults
            .iter()
            .map(|it| (it.start, format!("fault {it}")))
            .collect();
        for status in self
            .statuses
            .iter()
            .filter(|status| !status.conditions.is_empty())
        {
            let text = format!("{} reports {:.1?}", name(&status.bridge), status.conditions);
            lines.push((status.at, text));
        }
        let end = self.statuses.last().map_or_default(|status| status.at);
        for (node, server) in &self.servers {
            let node = name(node);
            for (number, sent) in server.published.iter().enumerate() {
                let remark = match &server.reference {
                    _ if !sent.acknowledged => ", not acknowledged",
                    Some(got) if !got.contains(&number) => ", missed by the plain subscriber",
                    _ => "",
                };
                lines.push((
                    sent.at,
                    format!("{node} publishes {} {number}{remark}", sent.topic),
                ));
            }
            for (number, transfer) in &server.transfers {
                let sent = |at: &Duration| (*at, format!("{node} sends {number} to the bridge"));
                lines.extend(transfer.sent.iter().map(sent));
                let acknowledged = |at| (at, format!("the bridge acknowledges {number} to {node}"));
                lines.extend(transfer.acknowledged.map(acknowledged));
            }
            for ObservedMessage { at, topic, payload } in &server.receipts {
                lines.push((
                    at.unwrap_or(end),
                    format!("{node} receives {topic} {payload:.40}"),
                ));
            }
        }
        lines.extend(
            self.dead_letters
                .iter()
                .map(|letter| (end, format!("{letter:?}"))),
        );
        lines.sort_by_key(|(at, _)| *at);
        lines
            .iter()
            .try_for_each(|(at, text)| writeln!(f, "{:8.3} {text}", at.as_secs_f64()))
    }
}

/// The payload of message `number`, with this many bytes of padding.
pub(crate) fn payload(number: usize, padding: usize) -> String {
    let mut rng = bridge_testkit::SeededRng::new(number as u64);
    // Random letters, so that a large message stays large in a bundle.
    let letter = |_| char::from(b'a' + u8::try_from(rng.below(26)).unwrap());
    let padding: String = (0..padding).map(letter).collect();
    format!(r#"{{"n":{number},"pad":"{padding}"}}"#)
}

/// The number in a [`payload`], also after the steps.
pub(crate) fn number_in(payload: &str) -> Option<usize> {
    payload
        .split_once(r#""n":"#)?
        .1
        .split_once(',')?
        .0
        .parse()
        .ok()
}

/// The start of `b3sum`, by which the trail names a payload.
pub(crate) fn digest(payload: &str) -> String {
    blake3::hash(payload.as_bytes()).to_hex()[..16].to_owned()
}
