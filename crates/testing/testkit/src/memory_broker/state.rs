//! The state of the broker: its subscriptions and their messages. It does no I/O and has no task;
//! it gets the time as an argument.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Message, Name, QoS, Quantity, Subscription, Timestamp, Topic, TopicFilter};

use crate::memory_broker::MemoryBrokerOptions;
use crate::memory_broker::backlog::{
    Backlog, ConsumerId, DeliveredMessage, DeliveryTag, NativeDeadLetter, SubscriptionStats,
    SweepResult,
};

/// The receiver of a subscription: one client, or any source of a share group.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Recipient {
    Client(Name),
    Group(String),
}

/// Identifies a subscription.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SubscriptionKey {
    pub(crate) stream: String,
    pub(crate) recipient: Recipient,
}

impl SubscriptionKey {
    /// The key of the subscription of `client` to `stream`. The share group comes from `group` or
    /// from the filter.
    pub(crate) fn new(client: &Name, stream: &TopicFilter, group: Option<&str>) -> Self {
        let reader = match group.or(stream.share_group()) {
            Some(group) => Recipient::Group(group.to_owned()),
            None => Recipient::Client(client.clone()),
        };
        Self {
            stream: stream.pattern().to_owned(),
            recipient: reader,
        }
    }
}

#[derive(Debug)]
struct SubscriptionState {
    filter: TopicFilter,
    qos: QoS,
    no_local: bool,
    backlog: Backlog,
}

#[derive(Debug)]
struct AttachedConsumer {
    client: Name,
    keys: Vec<SubscriptionKey>,
    in_flight: u64,
}

#[derive(Debug)]
struct RetainedMessage {
    message: Arc<Message>,
    received: Timestamp,
}

/// The times at which a call is made.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CallTime {
    pub(crate) wall: Timestamp,
    pub(crate) monotonic: Duration,
}

/// The result of a publish.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemoryPublishResult {
    /// This many subscriptions have matched the message.
    To(usize),
    /// A subscription or the store of retained messages has no room. No subscription gets the
    /// message.
    NoRoom,
}

/// The next step of a source.
#[derive(Debug)]
pub(crate) enum ConsumerStep {
    Deliver {
        key: SubscriptionKey,
        number: u64,
        ticket: DeliveryTag,
        qos: QoS,
        taken: DeliveredMessage,
    },
    /// There is no message. Check again at the given time, if any.
    Wait(Option<Duration>),
    /// The source is closed, or another source of the client has replaced it.
    Closed,
}

#[derive(Debug)]
pub(crate) struct MemoryBrokerState {
    options: MemoryBrokerOptions,
    streams: BTreeMap<SubscriptionKey, SubscriptionState>,
    attached: BTreeMap<ConsumerId, AttachedConsumer>,
    retained: BTreeMap<Topic, RetainedMessage>,
    retained_bytes: u64,
    not_retained: u64,
    next: u64,
}

impl MemoryBrokerState {
    pub(crate) const fn new(options: MemoryBrokerOptions) -> Self {
        Self {
            options,
            streams: BTreeMap::new(),
            attached: BTreeMap::new(),
            retained: BTreeMap::new(),
            retained_bytes: 0,
            not_retained: 0,
            next: 0,
        }
    }

    pub(crate) const fn options(&self) -> &MemoryBrokerOptions {
        &self.options
    }

    pub(crate) const fn not_retained(&self) -> u64 {
        self.not_retained
    }

    fn number(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    /// Adds a message to every subscription that matches it, or to none.
    pub(crate) fn publish(
        &mut self,
        from: &Name,
        message: Message,
        wall: Timestamp,
    ) -> MemoryPublishResult {
        let size = message.size();
        let mut keep = message.retain && self.options.retained.is_some();
        if keep && !message.payload.is_empty() && !self.has_room_to_retain(&message.topic, size) {
            if message.qos > QoS::AtMostOnce {
                return MemoryPublishResult::NoRoom;
            }
            keep = false;
            self.not_retained += 1;
        }
        let targets = self.targets(from, &message.topic);
        let full = |key: &SubscriptionKey| {
            let stream = self.streams.get(key);
            stream.is_some_and(|s| !s.backlog.has_room(size, &self.options))
        };
        if message.qos > QoS::AtMostOnce && targets.iter().any(full) {
            return MemoryPublishResult::NoRoom;
        }
        let number = self.number();
        let message = Arc::new(message);
        for key in &targets {
            let Some(stream) = self.streams.get_mut(key) else {
                continue;
            };
            if stream.backlog.has_room(size, &self.options) {
                stream.backlog.push(number, message.clone(), wall);
            } else {
                stream.backlog.drop_one();
            }
        }
        if keep {
            self.retain(message, wall);
        }
        MemoryPublishResult::To(targets.len())
    }

    /// The subscriptions that get a message: one for each client, and all share groups.
    fn targets(&self, from: &Name, topic: &Topic) -> Vec<SubscriptionKey> {
        let mut of_client: BTreeMap<&Name, (&SubscriptionKey, QoS)> = BTreeMap::new();
        let mut targets = Vec::new();
        for (key, stream) in &self.streams {
            if !stream.filter.matches(topic) {
                continue;
            }
            match &key.recipient {
                Recipient::Group(_) => targets.push(key.clone()),
                Recipient::Client(client) if stream.no_local && client == from => {}
                Recipient::Client(client) => {
                    let best = of_client.entry(client).or_insert((key, stream.qos));
                    if stream.qos > best.1 {
                        *best = (key, stream.qos);
                    }
                }
            }
        }
        targets.extend(of_client.into_values().map(|(key, _)| key.clone()));
        targets
    }

    fn has_room_to_retain(&self, topic: &Topic, size: u64) -> bool {
        let earlier = self.retained.get(topic).map(|old| old.message.size());
        let kept = Quantity {
            entries: self.retained.len() as u64 - u64::from(earlier.is_some()),
            bytes: self.retained_bytes - earlier.unwrap_or_default(),
        };
        let bounds = self.options.retained;
        bounds.is_some_and(|bounds| bounds.have_room(kept, size))
    }

    fn retain(&mut self, message: Arc<Message>, received: Timestamp) {
        let earlier = if message.payload.is_empty() {
            self.retained.remove(&message.topic)
        } else {
            self.retained_bytes += message.size();
            let topic = message.topic.clone();
            self.retained
                .insert(topic, RetainedMessage { message, received })
        };
        self.retained_bytes -= earlier.map_or(0, |old| old.message.size());
    }

    /// Attaches a source of `client`, and closes an earlier source of the same client. The messages
    /// of its subscriptions are kept.
    pub(crate) fn attach(&mut self, client: Name, subscriptions: &[Subscription]) -> ConsumerId {
        let earlier = self.attached.iter().find(|(_, one)| one.client == client);
        if let Some(earlier) = earlier.map(|(consumer, _)| *consumer) {
            self.detach(earlier);
        }
        let mut keys = Vec::new();
        for asked in subscriptions {
            let key = SubscriptionKey::new(&client, &asked.filter, None);
            // QoS 2 messages are delivered with QoS 1: the two steps of QoS 2 have no benefit
            // within one process.
            let qos = asked.qos.min(QoS::AtLeastOnce);
            if let Some(stream) = self.streams.get_mut(&key) {
                stream.qos = stream.qos.max(qos);
                stream.no_local = asked.no_local;
            } else {
                self.subscribe(key.clone(), asked, qos);
            }
            if !keys.contains(&key) {
                keys.push(key);
            }
        }
        let consumer = ConsumerId(self.number());
        let attached = AttachedConsumer {
            client,
            keys,
            in_flight: 0,
        };
        self.attached.insert(consumer, attached);
        consumer
    }

    fn subscribe(&mut self, key: SubscriptionKey, asked: &Subscription, qos: QoS) {
        let mut backlog = Backlog::default();
        // A shared subscription gets no retained messages: MQTT 5 §4.8.2.
        if matches!(key.recipient, Recipient::Client(_)) {
            for (topic, retained) in &self.retained {
                let room = backlog.has_room(retained.message.size(), &self.options);
                if asked.filter.matches(topic) && room {
                    self.next += 1;
                    backlog.push(self.next, retained.message.clone(), retained.received);
                }
            }
        }
        let stream = SubscriptionState {
            filter: asked.filter.clone(),
            qos,
            no_local: asked.no_local,
            backlog,
        };
        self.streams.insert(key, stream);
    }

    /// Closes a source. Its unsettled messages are ready for the next source of the client or of
    /// the group.
    pub(crate) fn detach(&mut self, consumer: ConsumerId) {
        let Some(attached) = self.attached.remove(&consumer) else {
            return;
        };
        for key in &attached.keys {
            if let Some(stream) = self.streams.get_mut(key) {
                stream.backlog.release(consumer);
            }
        }
    }

    /// Closes a source and ends its subscriptions. The subscription of a share group ends with its
    /// last attached source.
    pub(crate) fn end(&mut self, consumer: ConsumerId) {
        let keys = self.attached.get(&consumer).map(|one| one.keys.clone());
        self.detach(consumer);
        for key in keys.unwrap_or_default() {
            if !self.attached.values().any(|one| one.keys.contains(&key)) {
                self.streams.remove(&key);
            }
        }
    }

    /// Marks the subscriptions of `consumer` to `stream` as owned. Returns whether there is such a
    /// subscription.
    pub(crate) fn own(
        &mut self,
        consumer: ConsumerId,
        stream: &TopicFilter,
        group: Option<&str>,
    ) -> bool {
        let Some(attached) = self.attached.get(&consumer) else {
            return false;
        };
        let wanted = SubscriptionKey::new(&attached.client, stream, group);
        let mut found = false;
        for key in attached
            .keys
            .iter()
            .filter(|k| k.recipient == wanted.recipient)
        {
            // The source may have a wider filter than the owner names, or several narrower ones.
            if let Some(mine) = self.streams.get_mut(key)
                && (mine.filter.covers(stream) || stream.covers(&mine.filter))
            {
                mine.backlog.own();
                found = true;
            }
        }
        found
    }

    /// The next step for `consumer`: it gets the oldest message of all its subscriptions.
    pub(crate) fn step(&mut self, consumer: ConsumerId, now: CallTime) -> ConsumerStep {
        let Some(attached) = self.attached.get(&consumer) else {
            return ConsumerStep::Closed;
        };
        let keys = attached.keys.clone();
        self.sweep_some(&keys, now.monotonic);
        let window = u64::from(self.options.max_in_flight.get());
        let in_flight = self.attached.get(&consumer).map_or(0, |one| one.in_flight);
        let mut oldest: Option<(u64, &SubscriptionKey)> = None;
        for key in keys.iter().filter(|_| in_flight < window) {
            let ready = self.streams.get_mut(key);
            let ready = ready.and_then(|stream| stream.backlog.first_ready(now.wall));
            if let Some(number) = ready
                && oldest.is_none_or(|(first, _)| number < first)
            {
                oldest = Some((number, key));
            }
        }
        let delivered = oldest.and_then(|(number, key)| self.deliver(consumer, number, key, now));
        delivered.unwrap_or_else(|| ConsumerStep::Wait(self.next_sweep(&keys)))
    }

    fn deliver(
        &mut self,
        consumer: ConsumerId,
        number: u64,
        key: &SubscriptionKey,
        now: CallTime,
    ) -> Option<ConsumerStep> {
        let ticket = DeliveryTag(self.number());
        let stream = self.streams.get_mut(key)?;
        let (mine, until) = (stream.qos, now.monotonic + self.options.stale_after);
        let qos = stream.backlog.qos_of(number)?.min(mine);
        let taken = stream
            .backlog
            .take(number, qos, (consumer, ticket), until)?;
        if qos > QoS::AtMostOnce
            && let Some(attached) = self.attached.get_mut(&consumer)
        {
            attached.in_flight += 1;
        }
        let key = key.clone();
        Some(ConsumerStep::Deliver {
            key,
            number,
            ticket,
            qos,
            taken,
        })
    }

    fn next_sweep(&self, keys: &[SubscriptionKey]) -> Option<Duration> {
        let streams = keys.iter().filter_map(|key| self.streams.get(key));
        streams
            .filter_map(|stream| stream.backlog.next_sweep())
            .min()
    }

    pub(crate) fn settle(&mut self, key: &SubscriptionKey, number: u64, ticket: DeliveryTag) {
        let stream = self.streams.get_mut(key);
        let holder = stream.and_then(|stream| stream.backlog.settle(number, ticket));
        self.freed(holder);
    }

    pub(crate) fn leave(
        &mut self,
        key: &SubscriptionKey,
        number: u64,
        ticket: DeliveryTag,
        now: Duration,
    ) {
        let stream = self.streams.get_mut(key);
        let holder =
            stream.and_then(|stream| stream.backlog.leave(number, ticket, now, &self.options));
        self.freed(holder);
    }

    pub(crate) fn sweep(&mut self, now: Duration) -> SweepResult {
        let keys: Vec<SubscriptionKey> = self.streams.keys().cloned().collect();
        self.sweep_some(&keys, now)
    }

    fn sweep_some(&mut self, keys: &[SubscriptionKey], now: Duration) -> SweepResult {
        let mut sum = SweepResult::default();
        for key in keys {
            let Some(stream) = self.streams.get_mut(key) else {
                continue;
            };
            let (swept, freed) = stream.backlog.sweep(now, &self.options);
            sum.redelivered += swept.redelivered;
            sum.held += swept.held;
            sum.dead_lettered += swept.dead_lettered;
            self.freed(freed);
        }
        sum
    }

    fn freed(&mut self, holders: impl IntoIterator<Item = ConsumerId>) {
        for holder in holders {
            if let Some(attached) = self.attached.get_mut(&holder) {
                attached.in_flight = attached.in_flight.saturating_sub(1);
            }
        }
    }

    pub(crate) fn is_attached(&self, consumer: ConsumerId) -> bool {
        self.attached.contains_key(&consumer)
    }

    pub(crate) fn stats(&self, key: &SubscriptionKey) -> Option<SubscriptionStats> {
        let stream = self.streams.get(key)?;
        Some(stream.backlog.stats())
    }

    pub(crate) fn dead_letters(&self, key: &SubscriptionKey) -> Vec<NativeDeadLetter> {
        let stream = self.streams.get(key);
        let letters = stream.into_iter().flat_map(|s| s.backlog.dead_letters());
        letters.cloned().collect()
    }
}
