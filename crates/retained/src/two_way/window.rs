//! Follows the replays that a regular subscription brings on two-way topics.
//!
//! These replays look like new messages. But each SUBSCRIBE brings at most one for each topic, and it has
//! the message that the broker had at that time. So only that many messages are compared with the record, as
//! it was at that time. The window is open from a SUBSCRIBE until its replays have passed.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bridge_core::{BindingKey, FilterTrie, Topic, TopicFilter, TwoWayState};

use super::record::{Provenance, ReplayCause, TwoWayValue};

/// For how many topics the earlier record is kept. For further ones, the present record counts.
const MAX_EARLIER: usize = 50_000;

/// Which of the known retained messages the bindings get from a SUBSCRIBE.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReplayRule {
    /// Whether the messages are left out that the bindings have got before.
    pub skips_forwarded: bool,
    /// The bindings that get the bridge's own messages, in a restore or a resync.
    pub own_receivers: Option<Arc<[BindingKey]>>,
    /// Whether an operator has asked for them, so that they cross a two-way route.
    pub is_resync: bool,
    /// Why the SUBSCRIBE is sent.
    pub cause: ReplayCause,
}

/// The replays that may still come.
#[derive(Debug, Default)]
pub struct ReplayWindow {
    /// One rule for each requested filter, the oldest first.
    requests: Vec<ReplayRule>,
    /// The indexes of the requests.
    filters: FilterTrie<usize>,
    /// The latest message of each topic that has taken the place of a replay.
    arrived: HashMap<u64, ArrivedReplay>,
    /// The record of a topic before a change, with the number of requests at that time.
    earlier: BTreeMap<(u64, usize), TwoWayState>,
}

/// The replay that a message may be.
#[derive(Debug, Clone)]
pub struct ExpectedReplay {
    request: usize,
    /// No later request can bring a replay of the topic.
    pub is_last: bool,
    /// What the bindings get.
    pub rule: ReplayRule,
    /// The record at the time of the request, if the bridge has changed it since.
    pub earlier: Option<TwoWayState>,
}

#[derive(Debug, Clone, Copy)]
struct ArrivedReplay {
    request: u32,
    /// See [`short_payload`].
    payload: u32,
}

impl ReplayWindow {
    /// A SUBSCRIBE for `filter` is being sent.
    pub fn expect(&mut self, filter: &TopicFilter, rule: ReplayRule) {
        self.filters.insert(filter, self.requests.len());
        self.requests.push(rule);
    }

    /// The replays so far have most likely arrived. So an unexplained message is a new one from now on.
    pub fn end_causes(&mut self) {
        for rule in &mut self.requests {
            rule.cause = ReplayCause::Renewal;
        }
    }

    /// Whether a replay may come, or may come again after a crash.
    pub fn is_open(&self) -> bool {
        !self.requests.is_empty()
    }

    /// The bridge is about to change the record of `topic`, because it publishes.
    pub fn keep_earlier(&mut self, topic: u64, state: TwoWayState) {
        if self.is_open() && self.earlier.len() < MAX_EARLIER {
            let key = (topic, self.requests.len());
            self.earlier.entry(key).or_insert(state);
        }
    }

    /// The replay that `value` may be, if one has not come yet. That is the oldest one whose record explains
    /// `value`, because a SUBSCRIBE may bring none. A repeated message may be the last replay again, or a
    /// further one that an earlier process has asked for.
    pub fn next(
        &self,
        topic: &Topic,
        value: TwoWayValue,
        present: TwoWayState,
        is_repeated: bool,
    ) -> Option<ExpectedReplay> {
        let first = self.arrived.get(&value.key.topic).map_or(0, |last| {
            let is_own = matches!(
                value.provenance(present),
                Provenance::Own | Provenance::Outdated
            );
            let is_same = is_repeated && (last.payload == short_payload(value) || is_own);
            last.request as usize + usize::from(!is_same)
        });
        let mut open = self.filters.matching(topic);
        open.retain(|request| *request >= first);
        let earlier = |request: usize| {
            let later = (value.key.topic, request + 1)..=(value.key.topic, usize::MAX);
            self.earlier.range(later).next().map(|(_, state)| *state)
        };
        let explains = |request: &&usize| {
            value.provenance(earlier(**request).unwrap_or(present)) != Provenance::Unknown
        };
        let request = *open.iter().find(explains).or(open.first())?;
        open.retain(|later| *later >= request);
        // This may be the only replay for all of these requests, so each of them gets what it asks for.
        let rules = open.iter().filter_map(|it| self.requests.get(*it));
        let cause = match &self.requests.get(request)?.cause {
            ReplayCause::NewSubscription(old) if old.iter().any(|it| it.matches(topic)) => {
                ReplayCause::Renewal
            }
            cause => cause.clone(),
        };
        let rule = ReplayRule {
            cause,
            is_resync: rules.clone().any(|it| it.is_resync),
            skips_forwarded: rules.clone().all(|it| it.skips_forwarded),
            own_receivers: rules.rev().find_map(|it| it.own_receivers.clone()),
        };
        Some(ExpectedReplay {
            request,
            is_last: open.len() == 1 && !is_repeated,
            rule,
            earlier: earlier(request),
        })
    }

    /// `value` has come in the place of this replay.
    pub fn arrived(&mut self, replay: &ExpectedReplay, value: TwoWayValue) {
        let request = u32::try_from(replay.request).unwrap_or(u32::MAX);
        let payload = short_payload(value);
        self.arrived
            .insert(value.key.topic, ArrivedReplay { request, payload });
    }

    /// A client has written `topic`. So its earlier records explain no later message.
    pub fn forget_earlier(&mut self, topic: u64) {
        while let Some((&key, _)) = self.earlier.range((topic, 0)..=(topic, usize::MAX)).next() {
            self.earlier.remove(&key);
        }
    }
}

/// Half of the digest of the payload, to save memory.
const fn short_payload(value: TwoWayValue) -> u32 {
    (value.payload.number() >> 32) as u32
}
