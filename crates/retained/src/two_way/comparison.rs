//! One comparison of the retained messages of two brokers.
//!
//! ```text
//!   first fetch of both: digests ─► decide ─► second fetch of a winning side: its chosen messages are the repairs
//! ```
//!
//! No payload is kept in between, so the memory does not depend on the size of the messages.

use std::collections::{BTreeMap, BTreeSet};

use bridge_core::{
    RetainedDigest, RetainedKey, RetainedOrigin, RetainedRecords, Timestamp, TwoWayState,
};

use super::rule::{Freshness, TopicAtBroker, TopicDecision, decide};
use super::scope::{Counterpart, PairScope};
use super::side::{BySide, PairSide};

/// So many written topics of one broker are remembered, in about 2 MB.
const MAX_WRITTEN: usize = 100_000;

/// A running comparison. Topics are digests, each at its own side.
#[derive(Debug, Default)]
pub struct Comparison {
    is_decided: bool,
    fetched: BySide<BTreeMap<u64, (RetainedDigest, Counterpart)>>,
    /// The topics that a client has written since the comparison began. Their messages cross by themselves.
    written: BySide<BTreeSet<u64>>,
    /// There were more than [`MAX_WRITTEN`], so all topics count as written.
    is_outdated: bool,
    chosen: BySide<BTreeMap<u64, (RetainedDigest, RepairChoice)>>,
}

/// What happens to a message of the second fetch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RepairChoice {
    /// It goes to the other broker.
    Copy,
    /// Its topic is deleted at this broker.
    Delete,
    /// Its topic is named in a condition.
    Name,
    /// The topic has changed since the first fetch, without a new message. Only another comparison can decide.
    CompareAgain,
}

/// What a comparison has found, beside its repairs.
#[derive(Debug, Default)]
pub struct ComparisonResult {
    /// The topics that stay different, each at a side that has a message.
    pub differing: BTreeSet<(PairSide, u64)>,
    /// How many repairs each side gets for topics that it has had and lacks.
    pub restored: BySide<u64>,
    /// How many changes at a side without a known writer are replaced.
    pub overruled: u64,
    /// These topics are missing although their broker has kept its session. It may only hide them from the bridge.
    pub perhaps_hidden: Vec<RetainedKey>,
}

impl Comparison {
    /// A client has published a retained message, or one for this topic is deferred.
    pub fn written(&mut self, side: PairSide, topic: u64) {
        if self.written[side].len() >= MAX_WRITTEN {
            (self.written, self.is_outdated) = (BySide::default(), true);
        }
        if !self.is_outdated {
            self.written[side].insert(topic);
        }
    }

    /// The first fetch begins. The replays so far came from other fetches, and may be out of date.
    pub fn begin_fetch(&mut self) {
        self.fetched = BySide::default();
    }

    /// No further replay is for this comparison. Returns whether it has missed repairs, so that another one is needed.
    pub fn end_fetches(&mut self) -> bool {
        self.fetched = BySide::default();
        let left = std::mem::take(&mut self.chosen);
        let is_missed = |side: PairSide| left[side].keys().any(|it| self.permits(side, *it));
        self.is_outdated || PairSide::BOTH.into_iter().any(is_missed)
    }

    /// Whether a repair may still be published to `topic`.
    pub fn permits(&self, side: PairSide, topic: u64) -> bool {
        !(self.is_outdated || self.written[side].contains(&topic))
    }

    /// Whether the repairs are chosen.
    pub const fn is_decided(&self) -> bool {
        self.is_decided
    }

    /// Whether `side` needs the second fetch.
    pub fn has_chosen(&self, side: PairSide) -> bool {
        !self.chosen[side].is_empty()
    }

    /// A broker has sent a retained message that it has stored. Returns what to do with it, if anything.
    pub fn replayed(
        &mut self,
        (side, topic): (PairSide, u64),
        payload: RetainedDigest,
        counterpart: Counterpart,
    ) -> Option<RepairChoice> {
        if !self.is_decided {
            self.fetched[side].insert(topic, (payload, counterpart));
            return None;
        }
        let (expected, choice) = self.chosen[side].remove(&topic)?;
        if self.is_written(side, topic, counterpart) {
            return None;
        }
        Some(if payload == expected {
            choice
        } else {
            RepairChoice::CompareAgain
        })
    }

    /// Ends the first fetch: chooses the repairs, and records the topics that are equal. `is_named` says whether the
    /// name of a differing topic is known already.
    pub fn decide(
        &mut self,
        scope: &PairScope,
        records: &RetainedRecords,
        now: Timestamp,
        is_named: impl Fn(PairSide, u64) -> bool,
    ) -> ComparisonResult {
        self.is_decided = true;
        let mut result = ComparisonResult::default();
        for side in PairSide::BOTH {
            while let Some((topic, (payload, counterpart))) = self.fetched[side].pop_first() {
                let mut other = None;
                if counterpart.is_fetched {
                    other = self.fetched[side.other()].remove(&counterpart.topic);
                }
                if self.is_written(side, topic, counterpart) {
                    continue;
                }
                let topics = BySide::at(side, topic, counterpart.topic);
                let values = BySide::at(side, Some(payload), other.map(|(payload, _)| payload));
                let pair = TopicPair {
                    keys: BySide::new(|side| RetainedKey {
                        session: scope.brokers[side].session,
                        topic: topics[side],
                    }),
                    records,
                    now,
                };
                let found = pair.at_brokers(values, scope);
                let decision = decide(&found, counterpart, scope);
                pair.record(&found, decision, scope, &mut result);
                let (at, choice) = match decision {
                    TopicDecision::CopyFrom(winner) => (winner, RepairChoice::Copy),
                    TopicDecision::DeleteAt(loser) => (loser, RepairChoice::Delete),
                    TopicDecision::Report => {
                        result.differing.insert((side, topic));
                        if is_named(side, topic) {
                            continue;
                        }
                        (side, RepairChoice::Name)
                    }
                    TopicDecision::Equal | TopicDecision::Leave => continue,
                };
                if let Some(payload) = values[at] {
                    self.chosen[at].insert(topics[at], (payload, choice));
                }
            }
        }
        result
    }

    fn is_written(&self, side: PairSide, topic: u64, counterpart: Counterpart) -> bool {
        !(self.permits(side, topic) && self.permits(side.other(), counterpart.topic))
    }
}

/// The records of one topic at both brokers.
struct TopicPair<'a> {
    keys: BySide<RetainedKey>,
    records: &'a RetainedRecords,
    now: Timestamp,
}

impl TopicPair<'_> {
    fn at_brokers(
        &self,
        values: BySide<Option<RetainedDigest>>,
        scope: &PairScope,
    ) -> BySide<TopicAtBroker> {
        BySide::new(|side| {
            let record = self.records.get(self.keys[side]).unwrap_or_default();
            let mut topic = TopicAtBroker::new(values[side], record.two_way);
            let broker = scope.brokers[side];
            if broker.may_be_incomplete && !broker.has_lost_session {
                topic.value = topic.value.or_else(|| topic.recorded_value());
            }
            topic
        })
    }

    fn record(
        &self,
        found: &BySide<TopicAtBroker>,
        decision: TopicDecision,
        scope: &PairScope,
        result: &mut ComparisonResult,
    ) {
        match decision {
            TopicDecision::Equal => {
                for side in PairSide::BOTH {
                    self.update(side, |state| agree(state, found[side].value));
                }
            }
            TopicDecision::CopyFrom(winner) => {
                let (loser, is_changed) = (
                    winner.other(),
                    found[winner].freshness() == Freshness::Changed,
                );
                if found[loser].value.is_some() {
                    let is_overruled = found[loser].freshness() == Freshness::Changed;
                    result.overruled += u64::from(is_overruled && !found[loser].is_written());
                    if is_changed && !is_overruled {
                        self.update(winner, |state| state.is_written = true);
                    }
                } else if found[loser].recorded_value().is_some() {
                    result.restored[loser] += 1;
                    if !is_changed && !scope.brokers[loser].has_lost_session {
                        result.perhaps_hidden.push(self.keys[loser]);
                    }
                }
            }
            TopicDecision::DeleteAt(_) | TopicDecision::Report | TopicDecision::Leave => {}
        }
    }

    fn update(&self, side: PairSide, change: impl FnOnce(&mut TwoWayState)) {
        self.records.update(self.keys[side], self.now, change);
    }
}

/// Both brokers have `value`, so it is no change any more.
fn agree(state: &mut TwoWayState, value: Option<RetainedDigest>) {
    state.is_hidden = false;
    state.predates_bridge = false;
    if state.payload == value && state.origin == RetainedOrigin::Client {
        state.origin = RetainedOrigin::Forwarded;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_written_topics_end_all_repairs_and_ask_for_another_comparison() {
        let mut comparison = Comparison::default();
        for topic in 0..MAX_WRITTEN as u64 {
            comparison.written(PairSide::From, topic);
        }
        assert!(comparison.permits(PairSide::To, 0));
        assert!(!comparison.end_fetches());
        comparison.written(PairSide::From, u64::MAX);
        assert!(!comparison.permits(PairSide::To, 0));
        assert!(comparison.written[PairSide::From].is_empty());
        assert!(comparison.end_fetches());
    }

    #[test]
    fn a_repair_that_the_second_fetch_has_not_brought_asks_for_another_comparison() {
        let mut comparison = Comparison::default();
        let repair = (RetainedDigest::of(b"on"), RepairChoice::Copy);
        comparison.chosen[PairSide::From].insert(1, repair);
        assert!(comparison.end_fetches());
        assert!(!comparison.has_chosen(PairSide::From));
    }
}
