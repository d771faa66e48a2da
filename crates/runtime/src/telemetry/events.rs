//! The bridge's own events as a source. For the design see `docs/adr/0062-events-are-a-source.md`.
//!
//! | topic | message |
//! |---|---|
//! | `conditions/<severity>/<type>` | JSON: a condition has begun or ended |
//! | `sessions/<session>` | retained: `1` while the session is connected, else `0` |
//! | `dead-letters/<route>/<binding>/<topic>` | a copy of a new dead letter, with the reason in its headers |
//!
//! Events wait only in memory until a binding has them, so they need no disk.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Weak};

use bridge_core::escape::escape;
use bridge_core::{
    BindingKey, Clock, DeadLetterInfo, Delivery, Message, Name, QoS, Receipt, RetainedReplay, Seq,
    Sink, StoredMessage, Topic, TopicFilter,
};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::Notify;

use super::condition::{Condition, ConditionKey};

/// Every event matches one of these filters.
pub const EVENT_FILTERS: [&str; 3] = ["conditions/+/+", "sessions/+", "dead-letters/+/+/#"];
/// The first level of the topic of a dead letter.
pub const DEAD_LETTER_EVENTS: &str = "dead-letters";

/// The memory of a waiting event beside its message, in bytes.
const EVENT_OVERHEAD: u64 = 256;
/// Conditions and states may exceed the limit by this many bytes, so that a flood of dead letters
/// does not displace them.
const STATE_RESERVE: u64 = 256 << 10;

/// The open sources of events. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct EventHub(Arc<Mutex<Vec<Weak<EventSource>>>>);

/// Delivers the events that match its filters, each at most once.
#[derive(Debug)]
pub struct EventSource {
    session: Name,
    bridge: Name,
    replica: String,
    clock: Arc<dyn Clock>,
    inbox: Mutex<EventInbox>,
    changed: Notify,
    published: Mutex<PublishedState>,
}

/// One connection of a destination.
#[derive(Debug)]
pub(crate) struct SinkConnection {
    pub(crate) sink: Weak<dyn Sink>,
    pub(crate) epoch: u64,
}

#[derive(Debug, Default)]
struct EventInbox {
    filters: Vec<TopicFilter>,
    waiting: VecDeque<Delivery>,
    bytes: u64,
    max_bytes: u64,
    /// How many events had no room.
    lost: u64,
    is_closed: bool,
}

/// The conditions and the states of sessions that a source has last published.
#[derive(Debug, Default)]
struct PublishedState {
    conditions: BTreeMap<ConditionKey, Condition>,
    sessions: BTreeMap<Name, bool>,
    /// The bindings that have the states of the sessions, each with its connection at that time.
    receivers: BTreeMap<BindingKey, Option<SinkConnection>>,
}

// === impl EventHub ===

impl EventHub {
    /// Opens a source for the session `session`. Its conditions name `bridge` and `replica`.
    pub fn open(
        &self,
        session: Name,
        (bridge, replica): (Name, String),
        clock: Arc<dyn Clock>,
    ) -> Arc<EventSource> {
        let source = Arc::new(EventSource {
            session,
            bridge,
            replica,
            clock,
            inbox: Mutex::default(),
            changed: Notify::new(),
            published: Mutex::default(),
        });
        let mut open = self.0.lock();
        open.retain(|source| source.strong_count() > 0);
        open.push(Arc::downgrade(&source));
        source
    }

    pub(crate) fn sources(&self) -> Vec<Arc<EventSource>> {
        self.0.lock().iter().filter_map(Weak::upgrade).collect()
    }

    /// Publishes a copy of a new dead letter, unless that message was an event itself.
    pub(crate) fn dead_letter(
        &self,
        (binding, seq): (&BindingKey, Seq),
        stored: &StoredMessage,
        sent_to: Option<&Topic>,
        info: &DeadLetterInfo,
    ) {
        let sources = self.sources();
        if sources.iter().any(|it| it.session == stored.session) {
            return;
        }
        for source in sources {
            let topic = format!("{DEAD_LETTER_EVENTS}/{binding}/{}", stored.message.topic);
            source.publish(&topic, None, 0, |topic| {
                let mut message = Message::new(topic, stored.message.payload.clone());
                let (own, properties) = (&stored.message.properties, &mut message.properties);
                properties.payload_format = own.payload_format;
                properties.content_type.clone_from(&own.content_type);
                properties.user_properties.clone_from(&own.user_properties);
                let id = format!("{}~{}~{seq}", binding.route, binding.binding);
                let detail = info.reason_string.as_deref().map(|text| {
                    // A text of MQTT has at most 65,535 bytes.
                    escape(&text.chars().take(1_000).collect::<String>())
                });
                for (name, value) in [
                    ("bridge-dead-letter", Some(id)),
                    ("bridge-reason", Some(info.reason.to_string())),
                    ("bridge-reason-string", detail),
                    ("bridge-destination", sent_to.map(Topic::to_string)),
                ] {
                    properties.user_properties.remove(|other| other == name);
                    value.inspect(|value| properties.user_properties.push(name, value));
                }
                message
            });
        }
    }
}

// === impl EventSource ===

impl EventSource {
    /// The name of its session.
    pub const fn session(&self) -> &Name {
        &self.session
    }

    /// Replaces the filters. After a change, the next check publishes the states of the sessions again.
    pub fn subscribe(&self, filters: &[TopicFilter]) {
        let before = std::mem::replace(&mut self.inbox.lock().filters, filters.to_vec());
        if before != filters {
            self.published.lock().receivers.clear();
        }
    }

    /// How many events were lost since the start, because the routes did not take them in time.
    pub fn lost(&self) -> u64 {
        self.inbox.lock().lost
    }

    /// Publishes the conditions that have begun, have become more severe, or have ended.
    pub(crate) fn set_conditions(&self, mut present: BTreeMap<ConditionKey, Condition>) {
        let mut published = self.published.lock();
        for (key, condition) in &mut present {
            match published.conditions.remove(key) {
                // The end has the topic of the latest beginning.
                Some(known) if known.severity <= condition.severity => *condition = known,
                _ => self.publish_condition(condition, true),
            }
        }
        for ended in std::mem::replace(&mut published.conditions, present).values() {
            self.publish_condition(ended, false);
        }
    }

    /// Publishes the states that have changed. Those of the `receivers` that are new, or have a new
    /// connection, get the other states too.
    pub(crate) fn set_sessions(
        &self,
        states: BTreeMap<Name, bool>,
        receivers: BTreeMap<BindingKey, Option<SinkConnection>>,
    ) {
        let mut published = self.published.lock();
        let new = receivers
            .iter()
            .filter(|(key, it)| published.receivers.get(key) != Some(it));
        let new: Arc<[_]> = new.map(|(key, _)| key.clone()).collect();
        for (name, is_connected) in &states {
            let is_known = published.sessions.get(name) == Some(is_connected);
            if is_known && new.is_empty() {
                continue;
            }
            let replay = is_known.then(|| RetainedReplay {
                bindings: Some(new.clone()),
                qos: QoS::AtLeastOnce,
            });
            self.publish(
                &format!("sessions/{name}"),
                replay,
                STATE_RESERVE,
                |topic| Message {
                    retain: true,
                    ..Message::new(topic, if *is_connected { "1" } else { "0" })
                },
            );
        }
        (published.sessions, published.receivers) = (states, receivers);
    }

    fn publish_condition(&self, condition: &Condition, has_begun: bool) {
        let (kind, severity) = (condition.kind, condition.severity.as_str());
        let (state, text) = if has_begun {
            ("began", format!("{}: {severity}: {condition}", self.bridge))
        } else {
            (
                "ended",
                format!("{}: this has ended: {}", self.bridge, condition.summary),
            )
        };
        let payload = json!({
            "state": state,
            "type": kind.as_str(),
            "severity": severity,
            "text": text,
            "summary": condition.summary,
            "cause": condition.cause,
            "remedy": kind.remedy(),
            "since": condition.since.to_string(),
            "sessions": condition.sessions.iter().map(Name::as_str).collect::<Vec<_>>(),
            "bindings": condition.bindings.iter().map(BindingKey::to_string).collect::<Vec<_>>(),
            "bridge": self.bridge.as_str(),
            "replica": self.replica,
        });
        self.publish(
            &format!("conditions/{severity}/{kind}"),
            None,
            STATE_RESERVE,
            |topic| {
                let mut message = Message::new(topic, payload.to_string());
                message.properties.content_type = Some("application/json".to_owned());
                message
            },
        );
    }

    /// Adds an event if a filter matches. It may exceed the limit by `reserve` bytes.
    fn publish(
        &self,
        topic: &str,
        replay: Option<RetainedReplay>,
        reserve: u64,
        message: impl FnOnce(Topic) -> Message,
    ) {
        let mut inbox = self.inbox.lock();
        // A topic may have become too long.
        let topic = Topic::parse(topic).ok();
        let is_wanted = |topic| inbox.filters.iter().any(|filter| filter.matches(topic));
        if inbox.is_closed || !topic.as_ref().is_none_or(is_wanted) {
            return;
        }
        let Some(topic) = topic.filter(|_| inbox.bytes <= inbox.max_bytes + reserve) else {
            inbox.lost += 1;
            return;
        };
        let message = message(topic);
        inbox.bytes += message.size() + EVENT_OVERHEAD;
        inbox.waiting.push_back(Delivery {
            message,
            received: self.clock.wall(),
            redelivered: false,
            replay,
            acknowledge: Receipt::NONE,
        });
        self.changed.notify_one();
    }

    /// Lets at most `bytes` of events wait for [`Self::next`]. One event may exceed the limit.
    pub fn limit_memory(&self, bytes: u64) {
        self.inbox.lock().max_bytes = bytes;
    }

    /// The next event; `None` when the source is closed and empty. Only one caller at a time.
    pub async fn next(&self) -> Option<Delivery> {
        loop {
            {
                let mut inbox = self.inbox.lock();
                let next = inbox.waiting.pop_front();
                if let Some(delivery) = &next {
                    inbox.bytes -= delivery.message.size() + EVENT_OVERHEAD;
                }
                if next.is_some() || inbox.is_closed {
                    return next;
                }
            }
            self.changed.notified().await;
        }
    }

    /// Takes no further events.
    pub fn close(&self) {
        self.inbox.lock().is_closed = true;
        self.changed.notify_one();
    }
}

impl PartialEq for SinkConnection {
    fn eq(&self, other: &Self) -> bool {
        self.epoch == other.epoch && Weak::ptr_eq(&self.sink, &other.sink)
    }
}
