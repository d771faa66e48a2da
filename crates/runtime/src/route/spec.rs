//! The checked settings of a route. All doubtful values of the configuration have been rejected
//! before.

use std::fmt;
use std::num::{NonZeroU8, NonZeroU16, NonZeroU32};
use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::rate;
use bridge_core::mqtt_header::HeaderPolicy;
use bridge_core::{
    AckPacket, BatchLimits, BindingKey, Bytes, Durability, Envelope, Message, MessageStage, Name,
    OrderBy, QoS, Quantity, QueueId, ReasonCode, Step, StepId, StoredMessage, Subscription,
    Template, TemplateContext, Topic, TopicFilter, Verdict, bundle,
};
use bridge_trail::{ArchivedMessage, ReceiveKind, TrailKey};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::route::response_topic::ResponseTopic;

/// One route: what it reads from its source, and where it sends it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RouteSpec {
    /// The route's name.
    pub name: Name,
    /// The session that the route reads from.
    pub source: Name,
    /// The id of that session, if it is not its name.
    pub source_id: Option<Name>,
    /// The session that the route has read from before. It only delivers its backlog.
    pub moved_from: Option<Name>,
    /// The route has no subscription any more, and only takes the backlog of its source.
    pub retired: bool,
    /// The subscriptions. A message that matches several of them is taken once.
    pub subscriptions: Vec<Subscription>,
    /// Topics that the route does not take, although a subscription matches.
    pub except: Vec<TopicFilter>,
    /// If there are any, the subscriptions deliver bundles. The route takes those messages from them that
    /// match one of these filters, and none of `except`.
    pub unpack: Vec<TopicFilter>,
    /// What happens to the retained messages that the source sends after a subscription.
    pub retained_replays: ReplayPolicy,
    /// For both directions of a two-way route: the session whose broker orders the retained messages.
    pub ordered_by: Option<Name>,
    /// When the source is acknowledged.
    pub mode: DeliveryMode,
    /// The route is silent, which is a condition, if it receives nothing for this long.
    pub expect_every: Option<Duration>,
    /// Where its messages have the key by which the trail finds them.
    pub trail_key: Option<TrailKey>,
    /// Whether the archive keeps its messages.
    pub archive: ArchivePolicy,
    /// What is done to each message, before the steps of the bindings.
    pub steps: Vec<StepSpec>,
    /// The destinations; at least one.
    pub bindings: Vec<BindingSpec>,
}

/// Whether the archive keeps the messages of a route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ArchivePolicy {
    /// The messages are not archived.
    Off,
    /// The messages are archived because of a setting of the route.
    Route,
    /// The messages are archived because of the setting for the whole bridge. If all routes of a
    /// session have this policy, the archive also keeps the messages that none of them takes.
    Bridge,
}

/// One step of the configuration.
#[derive(Clone)]
pub struct StepSpec {
    /// Its name in metrics and in the trail.
    pub id: StepId,
    /// Its settings. Two steps with the same id, settings and files are equal.
    pub settings: serde_json::Value,
    /// Its expression, or its settings as JSON, for people: variables are not expanded, and secrets are masked.
    pub shown: Arc<str>,
    /// The step.
    pub step: Arc<dyn Step>,
}

/// A step whose state survives a restart.
#[derive(Debug, Clone)]
pub struct DurableStep {
    /// The step.
    pub spec: StepSpec,
    /// The index of its binding; `None` for a step of the route.
    pub binding: Option<usize>,
    /// The index of the step in its list.
    pub index: usize,
    /// Its kind with a digest of its [`Step::state_name`], and no position.
    pub(crate) stable_id: StepId,
    /// Names its state within the route: the id of its binding, its stable id, and NUL.
    pub name: Bytes,
}

/// The key of a queue of step state has these in place of a binding and of a session.
const STATE_QUEUE: (&str, &str) = ("steps", "step-state");

/// Whether `key` is that of a queue that has the state of steps, and no messages.
pub fn is_state_queue(key: &BindingKey) -> bool {
    QueueId::of(key)
        .is_some_and(|id| (id.binding.binding.as_str(), id.session.as_str()) == STATE_QUEUE)
}

/// Each session whose backlog two of `routes` send to one place, with the retired route and the one that
/// moves.
pub fn doubled_backlogs(routes: &[RouteSpec]) -> impl Iterator<Item = (&Name, [&RouteSpec; 2])> {
    let moving = routes.iter().filter(|it| it.moved_from.is_some());
    moving.flat_map(move |moving| {
        let all = routes.iter();
        all.filter_map(move |it| Some((it.doubled_backlog(moving)?, [it, moving])))
    })
}

impl RouteSpec {
    /// The steps of the route and of its bindings whose state survives a restart.
    pub fn durable_steps(&self) -> Vec<DurableStep> {
        let of_bindings = self.bindings.iter().enumerate();
        let of_bindings = of_bindings.map(|(at, binding)| (Some((at, binding)), &binding.steps));
        let mut all = Vec::new();
        for (binding, steps) in [(None, &self.steps)].into_iter().chain(of_bindings) {
            let durable = steps.iter().enumerate();
            for (index, spec) in
                durable.filter(|(_, it)| it.step.durability() != Durability::Volatile)
            {
                let kind = spec.id.kind();
                let holds_messages = spec.step.holds_messages();
                let mut name = spec.step.state_name().to_owned();
                if holds_messages {
                    // Such a step has no `id`, so its order tells it from an equal one.
                    let is_equal =
                        |it: &&StepSpec| it.id.kind() == kind && it.step.state_name() == name;
                    let earlier = steps.iter().take(index).filter(is_equal).count();
                    name.push_str(&"\0".repeat(earlier));
                }
                let digest = blake3::hash(name.as_bytes()).to_hex();
                let digest = digest.get(..8).filter(|_| !name.is_empty());
                let kind = digest.map_or(kind.to_owned(), |digest| format!("{kind:.11}-{digest}"));
                let stable_id = StepId::of_state(binding.is_some(), holds_messages, &kind);
                let owner = binding.map(|(_, it)| QueueId::binding_of(&it.queue_key).to_string());
                all.push(DurableStep {
                    spec: spec.clone(),
                    binding: binding.map(|(at, _)| at),
                    index,
                    stable_id,
                    name: format!("{}:{stable_id}\0", owner.unwrap_or_default()).into(),
                });
            }
        }
        all
    }

    /// The queue for the state of its durable steps, if it has any. Its key uses the route name
    /// from the id of the first binding, so it stays the same when the route is renamed.
    pub fn state_queue(&self) -> Option<BindingKey> {
        let mut steps = self
            .bindings
            .iter()
            .flat_map(|binding| self.steps_of(binding));
        steps.find(|it| it.step.durability() != Durability::Volatile)?;
        let (first, name) = (&self.bindings.first()?.queue_key, |text| {
            Name::parse(text).ok()
        });
        let id = QueueId {
            binding: BindingKey::new(first.route.clone(), name(STATE_QUEUE.0)?),
            session: name(STATE_QUEUE.1)?,
            bridge: QueueId::of(first).map_or_else(|| first.route.clone(), |id| id.bridge),
        };
        Some(id.key())
    }

    /// The keys of its bindings, in their order.
    pub fn keys(&self) -> impl Iterator<Item = BindingKey> {
        let bindings = self.bindings.iter();
        bindings.map(|binding| BindingKey::new(self.name.clone(), binding.name.clone()))
    }

    /// The sessions from which the route gets messages.
    pub fn sources(&self) -> impl Iterator<Item = &Name> {
        [&self.source].into_iter().chain(&self.moved_from)
    }

    /// Whether the route takes a message of the archive.
    pub fn takes_archived(&self, archived: &ArchivedMessage) -> bool {
        let id = self.source_id.as_ref().unwrap_or(&self.source);
        (archived.session == *id || self.moved_from.as_ref() == Some(&archived.session))
            && (archived.kind == ReceiveKind::Unpacked) != self.unpack.is_empty()
            && self.matches(&archived.message.topic)
    }

    /// Whether the route subscribes with this session.
    pub fn subscribes_at(&self, session: &Name) -> bool {
        !self.retired && self.source == *session
    }

    /// Whether the route takes only the backlog of this session.
    pub fn drains(&self, session: &Name) -> bool {
        self.sources().any(|source| source == session) && !self.subscribes_at(session)
    }

    /// The session whose backlog this retired route and `other` would both send to one place, because
    /// `other` moves away from that session.
    fn doubled_backlog<'a>(&self, other: &'a Self) -> Option<&'a Name> {
        let old = other.moved_from.as_ref()?;
        let has_same_place = |own: &BindingSpec| {
            let mut fed = other.bindings.iter().filter(|it| other.feeds(it));
            self.feeds(own) && fed.any(|it| (&it.sink, &it.topic) == (&own.sink, &own.topic))
        };
        let doubles = self.retired
            && self.name != other.name
            && self.sources().any(|it| it == old)
            && (self.subscriptions.iter()).any(|it| other.overlaps(&it.filter))
            && self.bindings.iter().any(has_same_place);
        doubles.then_some(old)
    }

    /// Whether the route has a `$share` filter.
    pub fn is_shared(&self) -> bool {
        let mut filters = self.subscriptions.iter().map(|it| &it.filter);
        filters.any(|filter| filter.share_group().is_some())
    }

    /// Whether `binding` gets the messages that the route takes.
    pub(crate) fn feeds(&self, binding: &BindingSpec) -> bool {
        !binding.retired || self.bindings.iter().all(|other| other.retired)
    }

    /// Whether one of its subscriptions has a topic in common with `filter`.
    pub fn overlaps(&self, filter: &TopicFilter) -> bool {
        self.subscriptions
            .iter()
            .any(|asked| asked.filter.overlaps(filter))
    }

    /// The steps that a message for `binding` of this route goes through, in their order.
    pub fn steps_of<'a>(&'a self, binding: &'a BindingSpec) -> impl Iterator<Item = &'a StepSpec> {
        self.steps.iter().chain(&binding.steps)
    }

    /// Whether the route or one of its bindings has a step.
    pub fn has_steps(&self) -> bool {
        (self.bindings.iter()).any(|binding| self.steps_of(binding).next().is_some())
    }

    /// Whether a binding that gets new messages retains them, also if they lack the retain flag.
    pub fn retains_always(&self) -> bool {
        let mut fed = self.bindings.iter().filter(|binding| self.feeds(binding));
        fed.any(|binding| binding.retain == RetainPolicy::Always)
    }

    /// Whether `binding` gets the retained messages that the source sends after a subscription.
    pub fn replays_to(&self, binding: &BindingSpec) -> bool {
        match self.retained_replays {
            ReplayPolicy::Auto => binding.keeps_state(),
            ReplayPolicy::Forward | ReplayPolicy::Always => true,
            ReplayPolicy::Skip => false,
        }
    }

    /// Whether one of its bindings gets these messages.
    pub fn takes_replays(&self) -> bool {
        self.bindings.iter().any(|binding| self.replays_to(binding))
    }

    /// Whether each retained message of the source is also the newest message of its topic at `binding`. Otherwise
    /// a fetch could put an older message there.
    pub fn mirrors_to(&self, binding: &BindingSpec) -> bool {
        let filters: Vec<_> = self.subscriptions.iter().map(|it| &it.filter).collect();
        self.replays_to(binding)
            && binding.retain != RetainPolicy::Always
            && binding.topic.tells_apart(&filters)
    }

    /// Whether the route fetches the retained messages that have changed while its source was not connected. A
    /// route of QoS 2 does not, because a fetch after a crash could repeat a message.
    pub fn catches_up(&self) -> bool {
        self.retained_replays == ReplayPolicy::Auto
            && self.bindings.iter().any(|binding| self.mirrors_to(binding))
            && !self.has_qos_2()
            && !self.is_shared()
            && !self.is_two_way()
    }

    /// Whether the route only copies states, so that a replay which looks like a new message does no harm.
    pub fn only_mirrors(&self) -> bool {
        let counts = |it: &StepSpec| it.step.durability() == Durability::Results;
        let mirrors = |it: &BindingSpec| self.mirrors_to(it) && !self.steps_of(it).any(counts);
        self.catches_up() && self.bindings.iter().all(mirrors)
    }

    pub(crate) fn has_qos_2(&self) -> bool {
        (self.subscriptions.iter()).any(|it| it.qos == QoS::ExactlyOnce)
    }

    /// Whether the session of the route also publishes to the topics that the route reads.
    pub fn is_two_way(&self) -> bool {
        self.subscriptions.iter().any(|asked| asked.no_local)
    }

    /// Whether one of its bindings does not get these messages.
    pub fn skips_replays(&self) -> bool {
        !self.bindings.iter().all(|binding| self.replays_to(binding))
    }

    /// The response topics that `binding` of this route carries, for requests that go the other way.
    pub fn response_topics(&self, binding: &BindingSpec) -> impl Iterator<Item = ResponseTopic> {
        self.filters().flat_map(|filter| {
            ResponseTopic::of(
                &self.source,
                &self.name,
                filter,
                &self.except,
                &binding.topic,
            )
        })
    }

    /// The filters of the messages that its steps and bindings get.
    pub fn filters(&self) -> impl Iterator<Item = &TopicFilter> {
        let subscribed = self.subscriptions.iter().filter(|_| self.unpack.is_empty());
        subscribed.map(|asked| &asked.filter).chain(&self.unpack)
    }

    /// Whether its steps and bindings get messages of this topic.
    pub fn matches(&self, topic: &Topic) -> bool {
        let matches = |filter: &TopicFilter| filter.matches(topic);
        self.filters().any(matches) && !self.except.iter().any(matches)
    }
}

/// What a route does with the retained messages that its source sends after a subscription.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReplayPolicy {
    /// A destination that keeps a state gets them, such as a broker or a table with `upsert`. One that takes
    /// each message for an event does not. After each new connection, the bridge fetches those that have changed.
    #[default]
    Auto,
    /// Each destination gets them, for a new filter or a new binding.
    Forward,
    /// Each destination gets all of them with each connection.
    Always,
    /// They are left out. Retained messages that are published later are forwarded.
    Skip,
}

/// One destination of a route.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BindingSpec {
    /// The binding's name within its route.
    pub name: Name,
    /// The key of its queue in the store: see [`QueueId::key`](bridge_core::QueueId::key).
    pub queue_key: BindingKey,
    /// The binding takes nothing new, and only delivers its queue.
    pub retired: bool,
    /// The session that the binding publishes to.
    pub sink: Name,
    /// What is done to each message, after the steps of the route.
    pub steps: Vec<StepSpec>,
    /// The template for the topic at the destination.
    pub topic: Template,
    /// The QoS to publish with; `None` keeps the message's own.
    pub qos: Option<QoS>,
    /// How the binding sets the retain flag.
    pub retain: RetainPolicy,
    /// How many messages of this binding may be unanswered at a time. The window of the session is
    /// a limit too. With 1, messages keep their order even if a connection is lost.
    pub max_in_flight: NonZeroU16,
    /// How many messages may wait.
    pub queue: QueueBounds,
    /// How messages are deferred if the broker refuses them because of its access rules.
    pub deferral: DeferralSpec,
    /// How many dead letters are kept.
    pub dead_letters: DeadLetterBounds,
    /// How often a message may fail without a verdict before it is given up (I19). MQTT brokers
    /// always give a verdict, but other destinations may fail without one.
    pub max_attempts: NonZeroU32,
    /// What happens to a message whose expiry interval ends while it waits.
    pub on_expired: OnExpired,
    /// How waiting messages are sent after an outage.
    pub catch_up: CatchUp,
    /// How often a message may pass bindings with this limit. With `None`, the messages carry no
    /// count.
    pub max_hops: Option<NonZeroU8>,
    /// What the binding adds to each message.
    pub envelope: Envelope,
    /// The response topics that a route carries back from the destination to the source. The first
    /// one that fits is used.
    pub response_topics: Arc<[ResponseTopic]>,
}

impl BindingSpec {
    /// The id of the destination session. A rename does not change it.
    pub fn sink_id(&self) -> Name {
        QueueId::of(&self.queue_key).map_or_else(|| self.sink.clone(), |id| id.session)
    }

    /// Whether the destination keeps the last message of a topic, or passes the retain flag on to a broker.
    fn keeps_state(&self) -> bool {
        self.retain == RetainPolicy::Always || self.envelope.upserts || self.passes_retain_flag()
    }

    /// Whether the retain flag of a message reaches a broker, directly or through another bridge.
    pub fn passes_retain_flag(&self) -> bool {
        self.retain == RetainPolicy::Keep || self.envelope.mqtt_header == HeaderPolicy::Add
    }

    /// Says that `max_in_flight` limits a backlog, and what would help.
    pub fn describe_window(&self) -> String {
        let window = self.max_in_flight;
        let few_keys = match self.envelope.order_by {
            Some(_) => ", and use `batch` if there are few topics or keys",
            None => "",
        };
        format!(
            "the binding may have {window} unanswered messages; raise its `max_in_flight`{few_keys}"
        )
    }

    /// The rate of `catch_up` per second, and the same words for this limit.
    pub fn catch_up_limit(&self) -> Option<(u64, String)> {
        let rate = self.catch_up.rate?;
        let text = format!("waiting messages are sent at {rate} per second (catch_up.rate)");
        Some((rate.get().into(), text))
    }

    /// If the binding sends bundles: their topic, which has no placeholders, and their limits.
    pub fn bundling(&self) -> Option<(&Template, BatchLimits)> {
        let limits = self.envelope.batch?;
        Some((self.envelope.parameter(bundle::TOPIC_PARAMETER)?, limits))
    }

    /// The meaning of a broker's answer for a message of this binding. A bundle without a subscriber is
    /// refused for now: the broker has discarded it, and the bridge that unpacks it may start later.
    pub(crate) fn verdict_of(&self, by: AckPacket, code: ReasonCode) -> Verdict {
        if code == ReasonCode::NO_MATCHING_SUBSCRIBERS && self.bundling().is_some() {
            return Verdict::RefusedForNow;
        }
        Verdict::of(by, code)
    }

    /// The QoS to publish `message` with. A retained message needs an acknowledgement: if it were lost,
    /// the destination would keep an old value (I08). A bundle has its own acknowledgement.
    pub(crate) fn qos_of(&self, message: &Message) -> QoS {
        match self.qos {
            Some(qos) => qos,
            None if self.retain.apply(message) && self.bundling().is_none() => {
                message.qos.max(QoS::AtLeastOnce)
            }
            None => message.qos,
        }
    }

    /// Whether `queue.qos0` drops this message in an outage. A retained message stays, or the
    /// destination would keep an old value (I08). A redriven message stays too (I21).
    pub fn drops_in_outage(&self, stored: &StoredMessage) -> bool {
        let message = &stored.message;
        self.queue.qos0 == Qos0Policy::Drop
            && message.qos == QoS::AtMostOnce
            && !(message.retain || self.retain.apply(message))
            && stored.cause.is_none()
    }

    /// The key by which a message replaces older ones, with `queue.keep: newest`. `None` for a redriven or
    /// resent message, which is old and must not be lost (I21).
    pub fn replacement_key(&self, stored: &StoredMessage, route: &Name) -> Option<ReplacementKey> {
        let is_resent = || stored.original.as_ref().is_some_and(|it| it.is_resent);
        if self.queue.keep == KeepPolicy::All
            || stored.stage != MessageStage::Ready
            || stored.cause.is_some()
            || is_resent()
        {
            return None;
        }
        let key = match &self.envelope.order_by {
            None => self.destination_topic(stored, route)?.as_str().into(),
            Some(OrderBy::Topic) => stored.message.topic.as_str().into(),
            Some(OrderBy::Template(template)) => {
                let text = template.render(&TemplateContext::of(stored, route)).ok();
                text.filter(|it| !it.is_empty())?.into()
            }
            Some(OrderBy::Nothing) => return None,
        };
        let is_retained = self.retain.apply(&stored.message);
        Some(ReplacementKey { key, is_retained })
    }

    /// The template for the topics that the destination sees.
    pub fn published_topic(&self) -> &Template {
        self.bundling().map_or(&self.topic, |(topic, _)| topic)
    }
}

/// How waiting messages are sent after an outage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
pub struct CatchUp {
    /// How many messages per second are sent of those that have waited for more than a few seconds;
    /// no limit if left out.
    #[schemars(transform = rate("1/s", "1000000/s"))]
    pub rate: Option<NonZeroU32>,
    /// Which messages go first while the queue is long.
    #[schemars(extend("default" = "oldest_first"))]
    pub order: CatchUpOrder,
}

/// Which messages are sent first while the queue is long.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CatchUpOrder {
    /// New messages are sent after the waiting ones.
    #[default]
    OldestFirst,
    /// New messages are sent at once, and waiting ones in between. A new retained message waits
    /// behind the queue, because the newest value of a topic has to arrive last.
    LiveFirst,
}

/// When the source of a route is acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeliveryMode {
    /// When each destination has accepted the message, or it is on disk for that destination.
    StoreAndForward,
    /// When the message is on disk for each destination.
    Outbox,
}

/// How a binding sets the retain flag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum RetainPolicy {
    /// As the message arrived.
    #[default]
    Keep,
    /// Always set.
    Always,
    /// Never set.
    Never,
}

impl RetainPolicy {
    /// The flag to publish `message` with.
    pub const fn apply(self, message: &Message) -> bool {
        match self {
            Self::Keep => message.retain,
            Self::Always => true,
            Self::Never => false,
        }
    }
}

/// The result of [`BindingSpec::replacement_key`].
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ReplacementKey {
    pub(crate) key: Arc<str>,
    /// A message without the retain flag replaces no retained one, or the destination would keep an old
    /// value (I08).
    is_retained: bool,
}

impl ReplacementKey {
    /// The key of the messages that differ only in their retain flag.
    pub(crate) fn with_other_flag(&self) -> Self {
        Self {
            key: self.key.clone(),
            is_retained: !self.is_retained,
        }
    }
}

/// How many messages may wait in a binding's queue, and what happens if it is full (I13). A limit of
/// `u64::MAX` leaves only the budgets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QueueBounds {
    /// The highest number of messages.
    pub max_entries: u64,
    /// The highest number of bytes, by [`Quantity::on_disk`].
    pub max_bytes: u64,
    /// What happens when the queue is full.
    pub on_full: OnFull,
    /// Messages that have waited longer in the bridge expire.
    pub max_age: Option<Duration>,
    /// What happens to a message of QoS 0 while the destination is not connected.
    pub qos0: Qos0Policy,
    /// Which of the waiting messages of one key are kept.
    pub keep: KeepPolicy,
}

impl QueueBounds {
    /// Whether one more message of `size` bytes fits in beside `waiting`. An empty queue accepts
    /// even a message that is larger than the bound, because otherwise that message could never be
    /// sent.
    pub(crate) const fn have_room(&self, waiting: &Quantity, size: u64) -> bool {
        have_room(self.max_entries, self.max_bytes, waiting, size)
    }

    /// Like [`Self::have_room`], but with half of the bounds left for other messages. An empty
    /// queue accepts any message.
    pub(crate) const fn leave_room(&self, waiting: &Quantity, size: u64) -> bool {
        have_room(self.max_entries / 2, self.max_bytes / 2, waiting, size)
    }
}

const fn have_room(max_entries: u64, max_bytes: u64, kept: &Quantity, size: u64) -> bool {
    let bytes = (kept.on_disk().bytes).saturating_add(Quantity::one(size).on_disk().bytes);
    kept.entries == 0 || (kept.entries < max_entries && bytes <= max_bytes)
}

/// How messages are deferred that are refused as not authorized (I10), and how many (I13). If there
/// is no room, a message becomes a dead letter at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeferralSpec {
    /// How long a message may be deferred, counted from the first refusal. The first attempt after
    /// this time is the last one.
    pub window: Duration,
    /// The shortest time between two attempts with deferred messages. A new connection allows an
    /// attempt at once.
    pub retry_interval: Duration,
    /// The highest number of messages.
    pub max_entries: u64,
    /// The highest number of bytes, by [`Quantity::on_disk`].
    pub max_bytes: u64,
}

impl DeferralSpec {
    /// Whether one more message of `size` bytes fits in beside `deferred`.
    pub(crate) const fn have_room(&self, deferred: &Quantity, size: u64) -> bool {
        have_room(self.max_entries, self.max_bytes, deferred, size)
    }
}

/// How many dead letters a binding keeps, and what happens if there is no room for more (I13).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeadLetterBounds {
    /// The highest number of dead letters.
    pub max_entries: u64,
    /// The highest number of bytes, by [`Quantity::on_disk`].
    pub max_bytes: u64,
    /// What happens if there is no room for more.
    pub on_full: OnDeadLettersFull,
}

impl DeadLetterBounds {
    pub(crate) const fn limit(&self) -> Quantity {
        Quantity {
            entries: self.max_entries,
            bytes: self.max_bytes,
        }
    }

    /// Whether one more dead letter of `size` bytes fits in beside `kept`.
    pub(crate) const fn have_room(&self, kept: &Quantity, size: u64) -> bool {
        have_room(self.max_entries, self.max_bytes, kept, size)
    }
}

/// What happens to a new dead letter if there is no room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OnDeadLettersFull {
    /// The commonest reason gives up its newest dead letter, which is counted. So a flood of one failure
    /// does not push out a rare one.
    #[default]
    DiscardCommonest,
    /// The new one is dropped and counted, whatever its reason.
    DiscardNewest,
    /// The new one is held in memory, and its source is not acknowledged, until there is room.
    Hold,
}

impl OnDeadLettersFull {
    /// The value in the configuration file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::DiscardCommonest => "discard_commonest",
            Self::DiscardNewest => "discard_newest",
            Self::Hold => "hold",
        }
    }
}

/// What happens to a new message if the queue is full.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OnFull {
    /// Nothing more is received from the source until there is room.
    #[default]
    Backpressure,
    /// The oldest message that is not being sent is dropped and counted.
    DropOldest,
    /// The new message is dropped and counted.
    DropNewest,
}

/// Whether messages of QoS 0 outlast an outage of the destination.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Qos0Policy {
    /// It waits like every other message.
    #[default]
    Keep,
    /// It is dropped and counted, also if it already waits when the connection ends.
    Drop,
}

/// Whether a message replaces the waiting one of its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum KeepPolicy {
    /// Each message is sent.
    #[default]
    All,
    /// A waiting message is dropped and counted when a newer one of its key arrives: for states and
    /// pictures.
    Newest,
}

/// What happens to a message whose expiry interval ends while it waits (I08).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OnExpired {
    /// It is dropped and counted.
    #[default]
    Drop,
    /// It becomes a dead letter with the reason `expired`.
    DeadLetter,
}

impl PartialEq for StepSpec {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
            && self.settings == other.settings
            && self.step.files_digest() == other.step.files_digest()
    }
}

impl Eq for StepSpec {}

impl fmt::Debug for StepSpec {
    /// Only the id, because the settings may contain the value of a variable.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i13_a_queue_is_bounded_in_entries_and_bytes() {
        let bounds = QueueBounds {
            max_entries: 3,
            max_bytes: 100
                + Quantity {
                    entries: 3,
                    bytes: 0,
                }
                .on_disk()
                .bytes,
            on_full: OnFull::Backpressure,
            max_age: None,
            qos0: Qos0Policy::Keep,
            keep: KeepPolicy::All,
        };
        for (entries, bytes, size, room) in [
            (0, 0, 10, true),
            (2, 20, 80, true),
            (2, 20, 81, false),
            (3, 30, 1, false),
            (0, 0, 1_000, true),
            (1, 1_000, 1, false),
            (1, u64::MAX, 1, false),
        ] {
            let waiting = Quantity { entries, bytes };
            assert_eq!(
                bounds.have_room(&waiting, size),
                room,
                "{waiting:?} + {size}"
            );
        }
    }
}
