//! The bridge's own events as a source. For the design see `docs/dev/design-operators.md#events`.
//!
//! | topic | message |
//! |---|---|
//! | `status` | retained JSON: the state of the whole bridge |
//! | `conditions/<severity>/<type>` | JSON: a condition has begun or ended |
//! | `sessions/<session>` | retained: `1` while the session is connected, else `0` |
//! | `dead-letters/<route>/<binding>/<topic>` | a copy of a new dead letter, with the reason in its headers |
//!
//! Events wait only in memory until a binding has them, so they need no disk.

mod announcer;
mod record;
mod status;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bridge_core::escape::escape;
use bridge_core::{
    Acknowledge, BindingKey, Clock, DeadLetterInfo, Delivery, EntryId, Envelope, Message, Name,
    QoS, Receipt, RetainedReplay, Seq, Sink, StoredMessage, Topic, TopicFilter,
};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{Notify, watch};

use self::announcer::{Announcement, Announcer, ConditionEvent};
pub(crate) use self::status::StatusFacts;
use self::status::StatusSchedule;
use super::condition::{Condition, ConditionKey};

/// Every event matches one of these filters.
pub const EVENT_FILTERS: [&str; 4] = [
    STATUS_EVENT,
    "conditions/+/+",
    "sessions/+",
    "dead-letters/+/+/#",
];
/// The topic of the status.
pub(crate) const STATUS_EVENT: &str = "status";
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

/// The settings of a source of events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventSettings {
    /// The name of its session.
    pub session: Name,
    /// The id of that session.
    pub session_id: Name,
    /// The name of the bridge.
    pub bridge: Name,
    /// The name of this replica.
    pub replica: String,
    /// The longest time between two statuses.
    pub status_interval: Duration,
    /// For how long a condition has to hold before its beginning is an event, and to be absent before its end is.
    pub announce_after: Duration,
}

/// Delivers the events that match its filters, each at most once.
#[derive(Debug)]
pub struct EventSource {
    settings: EventSettings,
    clock: Arc<dyn Clock>,
    inbox: Mutex<EventInbox>,
    changed: Notify,
    /// This lock is taken before that of the inbox.
    published: Mutex<PublishedState>,
    announcements_changed: watch::Sender<()>,
}

/// Forgets an announcement when the event for its end has settled.
#[derive(Debug)]
struct EndReceipt(Weak<EventSource>, Announcement);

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

/// What a source has last published.
#[derive(Debug)]
struct PublishedState {
    conditions: Announcer,
    /// The announcements whose end is published, and has not settled.
    ending: Vec<Announcement>,
    status: StatusSchedule,
    /// A standby may be unable to send, so it takes over no announcements of other replicas.
    is_standby: bool,
    sessions: BTreeMap<Name, bool>,
    /// The bindings that have the states of the sessions, each with its connection at that time.
    receivers: BTreeMap<BindingKey, Option<SinkConnection>>,
}

// === impl EventHub ===

impl EventHub {
    /// Whether `session` is a source of events.
    pub fn is_source(&self, session: &Name) -> bool {
        self.sources()
            .iter()
            .any(|source| source.session() == session)
    }

    /// Opens a source.
    pub fn open(&self, settings: EventSettings, clock: Arc<dyn Clock>) -> Arc<EventSource> {
        let (bridge, replica) = (settings.bridge.clone(), settings.replica.clone());
        let published = PublishedState {
            conditions: Announcer::new(bridge, replica, settings.announce_after, clock.monotonic()),
            ending: Vec::new(),
            status: StatusSchedule::default(),
            is_standby: false,
            sessions: BTreeMap::new(),
            receivers: BTreeMap::new(),
        };
        let source = Arc::new(EventSource {
            settings,
            clock,
            inbox: Mutex::default(),
            changed: Notify::new(),
            published: Mutex::new(published),
            announcements_changed: watch::Sender::default(),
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
        (stored, envelope): (&StoredMessage, &Envelope),
        sent_to: Option<&Topic>,
        info: &DeadLetterInfo,
    ) {
        let sources = self.sources();
        if sources.iter().any(|it| *it.session() == stored.session) {
            return;
        }
        for source in sources {
            let topic = format!("{DEAD_LETTER_EVENTS}/{binding}/{}", stored.message.topic);
            source.publish(&topic, (None, Receipt::NONE), 0, |topic| {
                let mut message = Message::new(topic, stored.message.payload.clone());
                let (own, properties) = (&stored.message.properties, &mut message.properties);
                properties.payload_format = own.payload_format;
                properties.content_type.clone_from(&own.content_type);
                properties.user_properties.clone_from(&own.user_properties);
                envelope.remove_unlisted(&mut properties.user_properties);
                let id = EntryId::new(binding, seq, stored.id).to_string();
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
        &self.settings.session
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
    pub(crate) fn set_conditions(
        self: &Arc<Self>,
        present: &BTreeMap<ConditionKey, Condition>,
        is_standby: bool,
    ) {
        let mut published = self.published.lock();
        published.is_standby = is_standby;
        for event in published.conditions.update(present, self.clock.monotonic()) {
            let (topic, payload, receipt) = match event {
                ConditionEvent::Began { topic, payload } => (topic, payload, Receipt::NONE),
                ConditionEvent::Ended(it) if self.wants(&it.topic) => {
                    published.ending.push(it.clone());
                    let receipt = Receipt::new(EndReceipt(Arc::downgrade(self), it.clone()));
                    (it.topic, it.end, receipt)
                }
                ConditionEvent::Ended(it) => (it.topic, it.end, Receipt::NONE),
            };
            let message = |topic| json_message(topic, &payload);
            self.publish(&topic, (None, receipt), STATE_RESERVE, message);
            self.announcements_changed.send_replace(());
        }
    }

    /// Publishes the status, if it is due for one of the `ready` bindings. These can send it at once. `all`
    /// is the number of bindings whose routes take the status.
    pub(crate) fn set_status(
        &self,
        facts: &StatusFacts<'_>,
        ready: BTreeMap<BindingKey, Option<SinkConnection>>,
        all: usize,
    ) {
        let (schedule, settings) = (&mut self.published.lock().status, &self.settings);
        let due = schedule.due(
            facts,
            ready,
            settings.status_interval,
            self.clock.monotonic(),
        );
        if due.is_empty() {
            return;
        }
        // A lost status needs no repetition: each new connection gets the present one.
        let qos = QoS::AtMostOnce;
        let replay = (due.len() < all).then(|| RetainedReplay::new(Some(due.into()), qos));
        let payload = schedule.payload(facts, settings, self.clock.wall());
        let message = |topic| Message {
            qos,
            retain: true,
            ..json_message(topic, &payload)
        };
        self.publish(
            STATUS_EVENT,
            (replay, Receipt::NONE),
            STATE_RESERVE,
            message,
        );
    }

    fn inherit(&self, announcements: &[Announcement]) {
        self.published.lock().conditions.inherit(announcements);
    }

    /// The announcements that a route has taken, and whose end has not settled.
    fn unfinished_announcements(&self) -> Vec<Announcement> {
        let published = self.published.lock();
        let all = published.conditions.open().chain(&published.ending);
        all.filter(|it| self.wants(&it.topic)).cloned().collect()
    }

    fn wants(&self, topic: &str) -> bool {
        let filters = &self.inbox.lock().filters;
        Topic::parse(topic).is_ok_and(|topic| filters.iter().any(|it| it.matches(&topic)))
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
            let replay = is_known.then(|| RetainedReplay::new(Some(new.clone()), QoS::AtLeastOnce));
            self.publish(
                &format!("sessions/{name}"),
                (replay, Receipt::NONE),
                STATE_RESERVE,
                |topic| Message {
                    retain: true,
                    ..Message::new(topic, if *is_connected { "1" } else { "0" })
                },
            );
        }
        (published.sessions, published.receivers) = (states, receivers);
    }

    /// Adds an event if a filter matches. It may exceed the limit by `reserve` bytes.
    fn publish(
        &self,
        topic: &str,
        (replay, acknowledge): (Option<RetainedReplay>, Receipt),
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
            exchange: None,
            acknowledge,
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

impl Acknowledge for EndReceipt {
    fn settled(self: Box<Self>) {
        if let Some(source) = self.0.upgrade() {
            source.published.lock().ending.retain(|it| *it != self.1);
            source.announcements_changed.send_replace(());
        }
    }

    /// The announcement stays in the record, so the next process publishes its end.
    fn leave(self: Box<Self>) {}
}

fn json_message(topic: Topic, payload: &Value) -> Message {
    let mut message = Message::new(topic, payload.to_string());
    message.properties.content_type = Some("application/json".to_owned());
    message
}

impl PartialEq for SinkConnection {
    fn eq(&self, other: &Self) -> bool {
        self.epoch == other.epoch && Weak::ptr_eq(&self.sink, &other.sink)
    }
}
