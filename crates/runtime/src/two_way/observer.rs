//! Gives what one session sees to the comparison of its pair.

use std::sync::Arc;

use bridge_core::{
    BindingKey, Message, REPAIR_PROPERTY, RetainedDigest, RetainedKey, Topic, TopicFilter,
    TwoWayEvent, TwoWayObserver,
};
use bridge_retained::{BySide, ComparisonReason, Counterpart, PairSide, RepairChoice};

use super::{BrokerPair, MAX_NAMES};

/// With more suspects, the brokers are compared without a look at the records.
const MAX_SUSPECTS: usize = 10_000;

#[derive(Debug)]
pub(super) struct SideObserver {
    pub(super) pair: Arc<BrokerPair>,
    pub(super) side: PairSide,
}

impl SideObserver {
    /// `unseen` are the filters for which the other broker shows no messages.
    fn counterpart(&self, topic: &Topic, unseen: &[TopicFilter]) -> Option<Counterpart> {
        let brokers = &self.pair.brokers;
        let (own, other) = (&brokers[self.side], &brokers[self.side.other()]);
        let there = own.direction.crossing(topic)?;
        let back = other.direction.crossing(&there.topic).filter(|back| {
            back.topic == *topic && !unseen.iter().any(|it| it.matches(&there.topic))
        });
        Some(Counterpart {
            topic: RetainedKey::in_session(other.session, &there.topic).topic,
            is_fetched: back.is_some(),
            is_comparable: back.is_some_and(|back| !(back.has_steps || there.has_steps)),
            ordered_by: self.pair.ordered_by,
        })
    }
}

impl TwoWayObserver for SideObserver {
    fn notify(&self, event: TwoWayEvent) {
        let mut state = self.pair.state.lock();
        match event {
            TwoWayEvent::Connected {
                after_refusal,
                has_session,
            } => {
                state.is_interrupted = true;
                state.schedule.request(ComparisonReason::Gap);
                if !after_refusal {
                    state.interrupt_repairs(has_session);
                }
            }
            TwoWayEvent::Disconnected => state.is_interrupted = true,
            TwoWayEvent::Resynced => state.schedule.request(ComparisonReason::Difference),
        }
        self.pair.changed.notify_one();
    }

    fn replayed(
        &self,
        message: &mut Message,
        key: RetainedKey,
        payload: RetainedDigest,
    ) -> Option<Arc<[BindingKey]>> {
        let (side, state) = (self.side, &mut *self.pair.state.lock());
        let running = state.running.as_mut()?;
        let counterpart = self.counterpart(&message.topic, &running.unseen[side.other()])?;
        let topic = (side, key.topic);
        match running.comparison.replayed(topic, payload, counterpart)? {
            RepairChoice::Copy => {
                // Without this property, a repair is an ordinary message. The next comparison could not tell whether
                // the result of a step has arrived.
                if counterpart.is_comparable {
                    let pairs = &mut message.properties.user_properties;
                    pairs.push(REPAIR_PROPERTY, &running.id);
                }
                running.repairs[side.other()] += 1;
                return Some(self.pair.brokers[side].repairers.clone());
            }
            RepairChoice::Delete => {
                running.deletions.push((side, message.topic.clone()));
                running.repairs[side] += 1;
            }
            RepairChoice::CompareAgain => state.schedule.request(ComparisonReason::Difference),
            RepairChoice::Name if state.names >= MAX_NAMES => {}
            RepairChoice::Name => {
                *state.differing.get_mut(&topic)? = Some(message.topic.clone());
                state.names += 1;
            }
        }
        None
    }

    fn written(&self, topic: &Topic, key: RetainedKey, follows_bridge: bool) {
        let (pair, side) = (&self.pair, self.side);
        let Some(counterpart) = self.counterpart(topic, &[]) else {
            return;
        };
        let there = BrokerPair::key(&pair.brokers[side.other()], counterpart.topic);
        let is_written_there = (pair.records.get(there)).is_some_and(|it| it.two_way.is_written);
        let mut state = pair.state.lock();
        state.differing.remove(&(side, key.topic));
        state.differing.remove(&(side.other(), counterpart.topic));
        for earlier in &mut state.earlier {
            earlier.comparison.written(side, key.topic);
        }
        let mut follows_repair = false;
        if let Some(running) = &mut state.running {
            running.comparison.written(side, key.topic);
            follows_repair = follows_bridge && running.comparison.is_decided();
        }
        // With `ordered_by`, the echoes settle a conflict.
        if !(is_written_there || follows_repair) || pair.ordered_by.is_some() {
            return;
        }
        if follows_bridge {
            state.schedule.request(ComparisonReason::Alternation);
        }
        if state.suspects.len() < MAX_SUSPECTS {
            let topics = BySide::at(side, key.topic, counterpart.topic);
            state.suspects.insert(topics);
        } else {
            state.schedule.request(ComparisonReason::Difference);
        }
        pair.changed.notify_one();
    }

    fn permits(&self, comparison: &str, key: RetainedKey) -> bool {
        let state = self.pair.state.lock();
        let mut all = state.running.iter().chain(&state.earlier);
        all.any(|it| it.id == comparison && it.comparison.permits(self.side, key.topic))
    }
}
