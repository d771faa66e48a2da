//! Decides about one topic whose retained messages were fetched from both brokers. The first rule that fits counts.

#[cfg(test)]
mod tests;

use std::cmp::Ordering;

use bridge_core::{OfferState, RetainedDigest, RetainedOrigin, TwoWayState};

use super::record::forget_replaced;
use super::scope::{Counterpart, PairScope};
use super::side::{BySide, PairSide};

/// What the record says about the message that a broker has. A later one is more likely the newest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Freshness {
    /// The broker has refused a newer message.
    Refused,
    /// A newer message was on its way when a process ended.
    Superseded,
    /// The bridge has published it.
    Copied,
    /// A client has published it, and the bridge has forwarded it.
    Forwarded,
    /// The bridge has not forwarded it.
    Changed,
}

/// One topic at one broker.
#[derive(Debug, Clone, Copy)]
pub(super) struct TopicAtBroker {
    /// `None` if the broker has no retained message.
    pub(super) value: Option<RetainedDigest>,
    record: TwoWayState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TopicDecision {
    /// Both brokers have the same message.
    Equal,
    /// The message of this side replaces that of the other one.
    CopyFrom(PairSide),
    /// This side has missed a deletion that the bridge has recorded.
    DeleteAt(PairSide),
    /// Nothing shows which message is right, so the operator has to choose.
    Report,
    /// The difference is expected.
    Leave,
}

// === impl TopicAtBroker ===

impl TopicAtBroker {
    pub(super) fn new(value: Option<RetainedDigest>, mut record: TwoWayState) -> Self {
        forget_replaced(&mut record);
        Self { value, record }
    }

    /// The message that the broker has had when the bridge last knew.
    pub(super) fn recorded_value(self) -> Option<RetainedDigest> {
        self.record.payload.filter(|it| *it != deletion())
    }

    pub(super) fn freshness(self) -> Freshness {
        let value = Some(self.value.unwrap_or_else(deletion));
        if self.offered().is_some() && self.offered() != value {
            return match self.record.offer {
                OfferState::Closed => Freshness::Refused,
                OfferState::Open if self.value.is_some() && self.record.payload != value => {
                    Freshness::Changed
                }
                _ => Freshness::Superseded,
            };
        }
        if self.offered() == value {
            return Freshness::Copied;
        }
        match self.record.origin {
            RetainedOrigin::Bridge if self.record.payload == value => Freshness::Copied,
            RetainedOrigin::Forwarded if self.record.payload == value => Freshness::Forwarded,
            _ => Freshness::Changed,
        }
    }

    pub(super) const fn is_written(self) -> bool {
        self.record.is_written
    }

    /// The latest message of the bridge that the broker has not accepted.
    fn offered(self) -> Option<RetainedDigest> {
        if self.record.is_contested {
            return None;
        }
        self.record.pending
    }

    fn is_deleted(self) -> bool {
        self.record.payload == Some(deletion())
    }

    /// Whether a client here may have deleted the message while the bridge did not listen.
    fn may_be_deleted(self) -> bool {
        let has_client = self.record.is_written || self.record.origin != RetainedOrigin::Bridge;
        has_client && self.recorded_value().is_some()
    }
}

fn deletion() -> RetainedDigest {
    RetainedDigest::of(&[])
}

pub(super) fn decide(
    topic: &BySide<TopicAtBroker>,
    counterpart: Counterpart,
    scope: &PairScope,
) -> TopicDecision {
    let has = |freshness| topic.iter().any(|it| it.freshness() == freshness);
    if counterpart.is_comparable && topic[PairSide::From].value == topic[PairSide::To].value {
        return TopicDecision::Equal;
    }
    if let Some(lacking) = topic.only(|it| it.value.is_none())
        && !topic[lacking].is_deleted()
    {
        return fill(topic, lacking, counterpart, scope);
    }
    if !counterpart.is_comparable && !has(Freshness::Changed) {
        return TopicDecision::Leave;
    }
    let Some(winner) = winner(topic, counterpart) else {
        return TopicDecision::Report;
    };
    let loser = winner.other();
    if has_refused(topic, loser) {
        TopicDecision::Report
    } else if topic[winner].value.is_some() {
        TopicDecision::CopyFrom(winner)
    } else {
        TopicDecision::DeleteAt(loser)
    }
}

/// One broker lacks the topic, and no deletion is recorded.
fn fill(
    topic: &BySide<TopicAtBroker>,
    lacking: PairSide,
    counterpart: Counterpart,
    scope: &PairScope,
) -> TopicDecision {
    let (broker, source) = (scope.brokers[lacking], topic[lacking.other()]);
    let copy = TopicDecision::CopyFrom(lacking.other());
    if !counterpart.is_fetched && source.freshness() <= Freshness::Copied {
        // Like No Local: a message of the bridge does not leave this broker again under another topic.
        return TopicDecision::Leave;
    }
    if source.freshness() == Freshness::Refused || has_refused(topic, lacking) {
        // The newest message is a dead letter. Neither an older one nor a copy may take its place.
        return TopicDecision::Report;
    }
    if broker.is_cut_off {
        // The broker may have the topic all the same.
        return TopicDecision::Report;
    }
    if broker.has_lost_session && broker.restores {
        return copy;
    }
    let is_changed = source.freshness() == Freshness::Changed;
    // A repair that has come from this broker does not make it a writer.
    let record = topic[lacking].record;
    let has_only_copied = !(record.is_written || record.predates_bridge);
    if topic[lacking].may_be_deleted() && !(source.is_written() && (is_changed || has_only_copied))
    {
        return if broker.restores {
            TopicDecision::Report
        } else {
            TopicDecision::Leave
        };
    }
    let is_lost = counterpart.is_comparable && broker.restores && !topic[lacking].record.is_hidden;
    if is_changed || is_lost || scope.is_edited {
        copy
    } else {
        TopicDecision::Leave
    }
}

fn winner(topic: &BySide<TopicAtBroker>, counterpart: Counterpart) -> Option<PairSide> {
    if let Some(writer) = topic.only(|it| it.is_written()) {
        if topic[writer.other()].record.predates_bridge {
            // The writer has written before this route led here, so its message may be the older one.
            return counterpart.ordered_by;
        }
        // A repair has replaced the latest message of the writer, which has reached the other broker.
        let has_crossed = topic.iter().all(|it| it.freshness() == Freshness::Copied);
        return Some(if has_crossed { writer.other() } else { writer });
    }
    let freshness = |side| topic[side].freshness();
    match freshness(PairSide::From).cmp(&freshness(PairSide::To)) {
        Ordering::Greater => Some(PairSide::From),
        Ordering::Less => Some(PairSide::To),
        Ordering::Equal if counterpart.ordered_by.is_some() => counterpart.ordered_by,
        Ordering::Equal if topic.iter().all(|it| it.is_written()) => Some(PairSide::To),
        Ordering::Equal => None,
    }
}

/// Whether `side` has already refused the message of the other side. A repair would only double its dead letter.
fn has_refused(topic: &BySide<TopicAtBroker>, side: PairSide) -> bool {
    let repair = topic[side.other()].value.unwrap_or_else(deletion);
    topic[side].freshness() == Freshness::Refused && topic[side].offered() == Some(repair)
}
