//! A simulated broker with sessions, retained messages, and all the ways in which real brokers
//! refuse messages.
//!
//! It uses the codec of the testkit, which shares no code with the codec of the bridge.

mod connection;
mod policy;
mod record;
mod session;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bridge_testkit::codec::{RawProperty, RawPublish};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::network::{End, SimHost};
use crate::trace::Trace;
pub use policy::{BrokerRefusal, OverlapCopies, Policy, Quota, Rule, Which};
pub use record::{Arrival, LossCause, Record, RetainedChange, Transfer};
use session::BrokerSession;

/// `max_inflight_messages` of Mosquitto: its window if a client announces none, and its Receive
/// Maximum.
pub const DEFAULT_WINDOW: u16 = 20;
/// The reason code "not authorized".
pub const NOT_AUTHORIZED: u8 = 0x87;
/// The reason code "quota exceeded".
pub const QUOTA_EXCEEDED: u8 = 0x97;

/// A broker. Its name is also the name of its host.
#[derive(Debug)]
pub struct SimBroker {
    name: &'static str,
    trace: Arc<Trace>,
    state: Mutex<SimBrokerState>,
    /// Notified at each CONNECT.
    connected: Notify,
}

/// How often a broker saves its retained messages, in the worlds where that matters.
pub const SAVE_INTERVAL: Duration = Duration::from_secs(20);

/// A retained message, with the time at which it was published.
type SimRetained = (Instant, RawPublish);

#[derive(Debug)]
struct SimBrokerState {
    policy: Policy,
    sessions: BTreeMap<String, BrokerSession>,
    /// The retained messages by topic.
    retained: BTreeMap<String, SimRetained>,
    /// The recent changes of `retained`, each with the message that it has replaced.
    replaced: VecDeque<(Instant, String, Option<SimRetained>)>,
    /// For each `$share` filter, the client id that has got its latest message.
    turns: BTreeMap<String, String>,
    /// The number of connections so far.
    connections: u64,
    record: Record,
}

impl SimBroker {
    /// A new broker without connections.
    pub fn new(name: &'static str, trace: Arc<Trace>, policy: Policy) -> Arc<Self> {
        Arc::new(Self {
            name,
            trace,
            state: Mutex::new(SimBrokerState {
                policy,
                sessions: BTreeMap::new(),
                retained: BTreeMap::new(),
                replaced: VecDeque::new(),
                turns: BTreeMap::new(),
                connections: 0,
                record: Record::default(),
            }),
            connected: Notify::new(),
        })
    }

    fn state(&self) -> MutexGuard<'_, SimBrokerState> {
        self.state.lock()
    }

    /// Changes the policy of the broker.
    pub fn set_policy(&self, change: impl FnOnce(&mut Policy)) {
        change(&mut self.state().policy);
    }

    /// Reads the record of past events.
    pub fn with_record<T>(&self, ask: impl FnOnce(&Record) -> T) -> T {
        ask(&self.state().record)
    }

    /// The retained messages by topic, including expired ones.
    pub fn retained(&self) -> BTreeMap<String, RawPublish> {
        let state = self.state();
        let retained = state.retained.iter();
        retained
            .map(|(topic, (_, publish))| (topic.clone(), publish.clone()))
            .collect()
    }

    /// The messages that each session still has for its client, by client id.
    pub fn unacknowledged(&self) -> BTreeMap<String, Vec<u64>> {
        let state = self.state();
        let sessions = state.sessions.iter();
        sessions
            .map(|(id, session)| (id.clone(), session.unacknowledged().collect()))
            .collect()
    }

    /// The filters of a session, if the broker has it and would keep it for `time` without a client.
    pub fn filters_kept_for(&self, client_id: &str, time: Duration) -> Option<Vec<String>> {
        let state = self.state();
        let session = state.sessions.get(client_id)?;
        (session.expiry >= time).then(|| session.filters.keys().cloned().collect())
    }

    /// Waits for the next CONNECT with this client id.
    pub async fn connection_of(&self, client_id: &str) {
        let before = self.with_record(|record| record.clients.len());
        let has_come = |it: &Record| it.clients[before..].iter().any(|(_, id)| id == client_id);
        while !self.with_record(has_come) {
            self.connected.notified().await;
        }
    }

    /// Publishes a message directly at this broker, without the simulated network.
    pub fn publish(&self, publish: &RawPublish) {
        self.state().distribute(publish);
    }

    /// Another client takes over every session, and disconnects at once.
    pub fn take_over(&self) {
        for session in self.state().sessions.values_mut() {
            session.disconnect();
        }
    }

    /// Restarts the broker with its sessions, and with the retained messages that it had a
    /// [`SAVE_INTERVAL`] ago. The caller cuts the connections in the network.
    pub fn return_to_save(&self) {
        self.restart(true);
        let mut state = self.state();
        for (at, topic, before) in std::mem::take(&mut state.replaced).into_iter().rev() {
            if at.elapsed() < SAVE_INTERVAL {
                state.record.reverted.push((Instant::now(), topic.clone()));
                state.retained.remove(&topic);
                state.retained.extend(before.map(|it| (topic, it)));
            }
        }
    }

    /// Saves the messages of each session, for [`Self::return_to_saved_queues`].
    pub fn save_queues(&self) {
        self.state()
            .sessions
            .values_mut()
            .for_each(BrokerSession::save);
    }

    /// Restarts the broker with the messages of its last save. The caller cuts the connections in the network.
    pub fn return_to_saved_queues(&self) {
        self.restart(true);
        let SimBrokerState {
            sessions, record, ..
        } = &mut *self.state();
        let lost = sessions
            .values_mut()
            .flat_map(BrokerSession::return_to_save);
        record.lost_in_power_cuts.push(lost.collect());
    }

    /// Restarts the broker process. Without `keeping`, it loses its sessions and retained messages.
    /// The caller cuts the connections in the network.
    pub fn restart(&self, keeping: bool) {
        let mut state = self.state();
        let SimBrokerState {
            sessions, record, ..
        } = &mut *state;
        for session in sessions.values_mut() {
            session.disconnect();
        }
        if !keeping {
            for (_, session) in std::mem::take(sessions) {
                session.end(record);
            }
            state.retained.clear();
            state.replaced.clear();
            let emptied = (Instant::now(), RetainedChange::Emptied);
            state.record.retained.push(emptied);
        }
    }
}

impl SimHost for SimBroker {
    fn accept(self: Arc<Self>, end: End) {
        tokio::spawn(connection::serve(self, end));
    }
}

impl SimBrokerState {
    /// Retains a message if necessary, and adds it to every session with a matching subscription.
    fn distribute(&mut self, publish: &RawPublish) {
        self.retain(publish, false);
        let now = Instant::now();
        let mut wanted = self.share(publish, now);
        for (id, session) in &mut self.sessions {
            if let Some(number) = number_of(&publish.payload) {
                let filters = session
                    .filters
                    .keys()
                    .filter(|one| matches(one, &publish.topic));
                let matched = self.record.matched.entry(number).or_default();
                matched.extend(filters.map(|filter| (id.clone(), filter.clone())));
            }
            wanted |= session.offer(publish, false, &self.policy, now, &mut self.record);
        }
        if !wanted && let Some(number) = number_of(&publish.payload) {
            self.record.lost.insert(number, LossCause::NoSession);
        }
    }

    /// Gives a message to one member of each group with a matching `$share` filter. The members take
    /// turns, also those that are offline, as in Mosquitto. Returns whether there is such a group.
    fn share(&mut self, publish: &RawPublish, now: Instant) -> bool {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (id, session) in &self.sessions {
            for filter in session.filters.keys() {
                let shared = filter
                    .strip_prefix("$share/")
                    .and_then(|it| it.split_once('/'));
                if shared.is_some_and(|(_, pattern)| matches(pattern, &publish.topic)) {
                    groups.entry(filter.clone()).or_default().push(id.clone());
                }
            }
        }
        for (filter, members) in &groups {
            let turn = self.turns.entry(filter.clone()).or_default();
            let next = members.iter().find(|id| **id > *turn);
            turn.clone_from(next.unwrap_or(&members[0]));
            if let Some(number) = number_of(&publish.payload) {
                let matched = self.record.matched.entry(number).or_default();
                matched.push((turn.clone(), filter.clone()));
            }
            let session = self.sessions.get_mut(turn).expect("a member");
            let subscription = [session.filters[filter]];
            session.add(publish, &subscription, &self.policy, now, &mut self.record);
        }
        !groups.is_empty()
    }

    /// Retains a message of the client `from` if necessary, and gives it to the subscribers.
    fn accept(&mut self, publish: &RawPublish, from: &str) {
        self.retain(publish, true);
        let (now, publish) = (
            Instant::now(),
            &RawPublish {
                dup: false,
                ..publish.clone()
            },
        );
        for (id, session) in &mut self.sessions {
            session.offer(publish, id == from, &self.policy, now, &mut self.record);
        }
    }

    fn retain(&mut self, publish: &RawPublish, by_bridge: bool) {
        if !publish.retain {
            return;
        }
        let change = RetainedChange::Set {
            topic: publish.topic.clone(),
            number: number_of(&publish.payload),
            by_bridge,
        };
        self.record.retained.push((Instant::now(), change));
        let (topic, now) = (publish.topic.clone(), Instant::now());
        let before = if publish.payload.is_empty() {
            self.retained.remove(&topic)
        } else {
            self.retained.insert(topic.clone(), (now, publish.clone()))
        };
        while (self.replaced.front()).is_some_and(|(at, ..)| *at + SAVE_INTERVAL <= now) {
            self.replaced.pop_front();
        }
        self.replaced.push_back((now, topic, before));
    }
}

/// The number at the beginning of a payload.
pub fn number_of(payload: &[u8]) -> Option<u64> {
    let digits = payload.split(|byte| *byte == b' ').next()?;
    std::str::from_utf8(digits).ok()?.parse().ok()
}

/// The Message Expiry Interval of a message.
pub fn expiry_of(publish: &RawPublish) -> Option<Duration> {
    let mut properties = publish.properties.iter();
    properties.find_map(|property| match property {
        RawProperty::MessageExpiry(seconds) => Some(Duration::from_secs((*seconds).into())),
        _ => None,
    })
}

/// Whether a topic filter matches a topic (MQTT 5 §4.7).
pub(crate) fn matches(filter: &str, topic: &str) -> bool {
    let mut levels = topic.split('/');
    for wanted in filter.split('/') {
        match (wanted, levels.next()) {
            ("#", _) => return true,
            ("+", Some(_)) => {}
            (wanted, Some(level)) if wanted == level => {}
            _ => return false,
        }
    }
    levels.next().is_none()
}
