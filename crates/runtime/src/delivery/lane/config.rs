//! The settings of a lane.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Backoff, BindingKey, ClockHistory, ConnectionLimits, Dispatch, Envelope, Exchanges, LinkState,
    Message, MessageStage, Outgoing, QoS, Reason, Seq, StoredEntry, StoredMessage, Timestamp,
    Topic,
};
use bridge_trail::{DropPolicy, MessageOutcome, Trail, TrailRecord};

use crate::delivery::order::{EntryOrigin, LaneEntry};
use crate::delivery::policy::PolicySettings;
use crate::memory::RuntimeMemory;
use crate::route::mapping;
use crate::route::mapping::MappingError;
use crate::steps::{BindingSteps, outputs_arrival};
use crate::telemetry::ages::AgeTracker;
use crate::telemetry::events::EventHub;
use crate::telemetry::metrics::BindingMetrics;
use crate::telemetry::tap::{TapEventKind, TapRecord, Taps};
use crate::{Annotate, BindingSpec, DeliveryMode, RouteSpec};

/// Room for the annotations, and for the parts of a packet that [`Message::size`] leaves out. A
/// message with less room below the largest packet that the broker accepts is sent without
/// annotations.
const ANNOTATION_HEADROOM: u64 = 1_024;

/// The settings, metrics and back-off of a lane.
#[derive(Debug, Clone)]
pub struct LaneConfig {
    pub(crate) key: BindingKey,
    /// What the configuration says about the binding.
    pub spec: BindingSpec,
    /// The route of the binding; `None` if the lane sends nothing.
    pub(crate) route: Option<Arc<RouteSpec>>,
    pub(crate) mode: DeliveryMode,
    /// `None` if the route has no steps at all, or is not known.
    pub(crate) steps: Option<BindingSteps>,
    pub(crate) metrics: BindingMetrics,
    /// The delays between retries.
    pub(crate) backoff: Backoff,
    /// The random numbers for the delays.
    pub(crate) random: fn() -> u32,
    /// Records what became of each message.
    pub(crate) trail: Trail,
    /// The open taps, which show messages as they pass.
    pub(crate) taps: Taps,
    /// The sources of the bridge's own events.
    pub(crate) events: EventHub,
    /// Changes the user properties of each message that is sent.
    pub(crate) annotate: Option<Annotate>,
    pub(crate) memory: Arc<RuntimeMemory>,
    pub(crate) exchanges: Arc<Exchanges>,
    /// Corrects the times of arrival.
    pub(crate) clock: ClockHistory,
}

impl LaneConfig {
    /// The topic of a message at the destination, if it is valid.
    pub(super) fn destination_topic(&self, message: &StoredMessage) -> Option<Topic> {
        self.spec.destination_topic(message, &self.key.route)
    }

    /// Whether the destination keeps only the order of each key, and not that of all messages.
    pub(super) const fn orders_by_key(&self) -> bool {
        self.spec.envelope.order_by.is_some()
    }

    /// Whether a message of the queue has to go through the steps before it is offered.
    pub(super) fn needs_steps(&self, stored: &StoredMessage) -> bool {
        let takes_it = |route: &Arc<RouteSpec>| route.matches(&stored.message.topic);
        match stored.stage {
            MessageStage::BeforeSteps => true,
            MessageStage::Unrouted => self.route.as_ref().is_some_and(takes_it),
            MessageStage::Ready | MessageStage::InvalidBundle => false,
        }
    }

    /// Whether a message may be sent before it is stored.
    pub(super) fn sends_unstored(&self) -> bool {
        self.mode == DeliveryMode::StoreAndForward
    }

    /// Whether the message arrives with QoS 2, and leaves with it as a packet of MQTT.
    pub(super) fn keeps_qos2(&self, stored: &StoredMessage) -> bool {
        stored.message.qos == QoS::ExactlyOnce
            && self.spec.qos_of(&stored.message) == QoS::ExactlyOnce
            && !self.orders_by_key()
            && self.spec.bundling().is_none()
    }

    /// Whether a new message is stored before its first offer, so that it arrives exactly once (I39).
    pub(super) fn stores_first(&self, stored: &StoredMessage) -> bool {
        stored.exchange.is_some() && self.keeps_qos2(stored)
    }

    /// The result of `order_by`, if the binding has it.
    pub(super) fn order_key(&self, message: &StoredMessage) -> Option<Topic> {
        mapping::order_key(message, &self.key.route, &self.spec)
    }

    /// The key of a message: see [`LaneEntry::key`].
    pub(super) fn key_of(&self, message: &StoredMessage) -> Topic {
        self.order_key(message)
            .unwrap_or_else(|| self.sent_to(message))
    }

    /// The topic of a message at the destination. If that is not valid, its topic at the source.
    fn sent_to(&self, message: &StoredMessage) -> Topic {
        self.destination_topic(message)
            .unwrap_or_else(|| message.message.topic.clone())
    }

    pub(super) fn policy_settings(&self) -> PolicySettings {
        PolicySettings {
            max_attempts: self.spec.max_attempts.get(),
            retry_window: self.spec.deferral.window,
            retry_interval: self.spec.deferral.retry_interval,
            fixed_address: self.spec.envelope.fixed_address,
            backoff: self.backoff,
            random: self.random,
        }
    }

    /// Whether a message that came at `arrived` has waited longer than `queue.max_age`.
    pub(super) fn exceeds_max_age(&self, arrived: Timestamp, time: &AgeTracker) -> bool {
        (self.spec.queue.max_age).is_some_and(|most| time.age(arrived) > most)
    }

    /// Converts a message for the destination.
    pub(super) fn outgoing(
        &self,
        entry: &LaneEntry,
        limits: &ConnectionLimits,
        time: &AgeTracker,
    ) -> Result<Outgoing, MappingError> {
        let stored = &entry.message;
        // `queue.max_age` does not apply to a deferred message; `deferred.window` limits its wait.
        let until_max_age = (self.spec.queue.max_age)
            .filter(|_| entry.origin != EntryOrigin::Deferred)
            .map(|most| {
                most.checked_sub(time.age(stored.arrived()))
                    .ok_or(MappingError::Expired)
            })
            .transpose()?;
        let now = stored.received.after(time.age(stored.received));
        let mut outgoing = self.map(entry, limits, now)?;
        outgoing.expires_in = outgoing.expires_in.into_iter().chain(until_max_age).min();
        Ok(outgoing)
    }

    /// Converts a message whose QoS 2 exchange has begun, so that it has to be sent even if it has expired.
    pub(super) fn outgoing_again(
        &self,
        entry: &LaneEntry,
        limits: &ConnectionLimits,
        time: &AgeTracker,
    ) -> Result<Outgoing, MappingError> {
        let stored = &entry.message;
        let seconds = stored.message.properties.message_expiry.unwrap_or(0);
        let age = time
            .age(stored.received)
            .min(Duration::from_secs(seconds.saturating_sub(1).into()));
        let mut outgoing = self.map(entry, limits, stored.received.after(age))?;
        outgoing.expires_in = None;
        Ok(outgoing)
    }

    fn map(
        &self,
        entry: &LaneEntry,
        limits: &ConnectionLimits,
        now: Timestamp,
    ) -> Result<Outgoing, MappingError> {
        let stored = &*entry.message;
        let received = self.clock.arrival(stored.id, stored.received);
        if received.is_corrected && self.has_arrival_in_payload(stored) {
            let why = "not sent: a step has put the time of arrival into this message, and the clock was corrected since; \
                       the bridge makes it again if the archive has its original, and a redrive sends it as it is";
            return Err(MappingError::Explained(
                Reason::ClockCorrected,
                why.to_owned(),
            ));
        }
        let Envelope {
            headers,
            parameters,
            ..
        } = &self.spec.envelope;
        let mut templates =
            (headers.iter().chain(parameters).map(|(_, it)| it)).chain([&self.spec.topic]);
        if !received.is_corrected && templates.any(|it| it.shows_arrival(stored)) {
            self.clock.note_use(stored.id, &self.key);
        }
        // The topic may have the time of arrival in it.
        let topic = entry.topic.clone().filter(|_| !received.is_corrected);
        mapping::outgoing(
            (stored, received),
            topic,
            &self.key.route,
            &self.spec,
            limits,
            now,
        )
    }

    /// Whether a step may have written the time of arrival into the payload of `stored`, which has not been redriven.
    fn has_arrival_in_payload(&self, stored: &StoredMessage) -> bool {
        let is_changed = stored.original.is_some() && stored.emitted_by().is_none();
        let Some(route) = &self.route else {
            return false;
        };
        is_changed
            && stored.cause.is_none()
            && route
                .steps_of(&self.spec)
                .any(|it| outputs_arrival(&*it.step, stored))
    }

    /// Adds the annotations to a message that is about to be sent, if its packet has room for them.
    pub(super) fn annotate(&self, stored: &StoredMessage, message: &mut Message, link: LinkState) {
        if let (Some(annotate), LinkState::Up { limits, .. }) = (self.annotate, link)
            && (limits.maximum_packet_size)
                .is_none_or(|most| message.size() + ANNOTATION_HEADROOM <= most.into())
        {
            annotate(stored, &self.key, &mut message.properties.user_properties);
        }
    }

    /// How the sink sends a message with this key.
    pub(super) fn dispatch(&self, key: Topic, message: &Message, is_retry: bool) -> Dispatch {
        let (envelope, sent) = (&self.spec.envelope, &message.properties.user_properties);
        let headers = envelope.headers.iter().filter(|_| envelope.batch.is_some());
        let value = |(name, _): &(String, _)| sent.get(name).unwrap_or_default().to_owned();
        Dispatch {
            binding: self.key.clone(),
            key,
            batch: envelope.batch,
            headers: headers.map(value).collect(),
            is_retry,
            fills_window: false,
        }
    }

    /// Shows a message to the open taps. `queued` is the time that it waited in the queue.
    pub(crate) fn show(
        &self,
        stored: &Arc<StoredMessage>,
        at: Timestamp,
        took: Duration,
        queued: Option<Duration>,
        event: TapEventKind,
    ) {
        self.taps.show(&TapRecord {
            at,
            stored: stored.clone(),
            binding: self.key.clone(),
            sent_to: self.sent_to(stored),
            size: stored.message.payload.len() as u64,
            took,
            queued,
            event,
            left_out: 0,
        });
    }

    /// Counts and records a dead letter that was deleted to make room for one of a rarer reason.
    pub(crate) fn record_evicted(&self, entry: &StoredEntry, now: Timestamp) {
        let policy = DropPolicy::DeadLettersFull;
        self.metrics.dropped_queued(policy);
        if let Ok(stored) = &entry.message {
            let (outcome, took) = (MessageOutcome::Dropped(policy), now.since(stored.arrived()));
            self.record(stored, None, outcome, Some(entry.seq), now, took);
        }
    }

    /// Records what became of a message, when, and how long the binding had it. `sent_to` is the
    /// topic at the destination, if the message was offered.
    pub(crate) fn record(
        &self,
        stored: &StoredMessage,
        sent_to: Option<Topic>,
        outcome: MessageOutcome,
        entry: Option<Seq>,
        ended: Timestamp,
        took: Duration,
    ) {
        if let Some(steps) = &self.steps
            && is_undelivered(outcome)
        {
            steps.route.note_undelivered(&self.memory.steps, stored);
        }
        self.trail.record(&stored.message, || {
            let sent_to = sent_to.unwrap_or_else(|| self.sent_to(stored));
            TrailRecord {
                entry,
                clock_period: stored.emitted_by().map(|_| self.clock.period_at(ended)),
                ..TrailRecord::of(
                    stored,
                    (self.key.clone(), Some(sent_to)),
                    outcome,
                    (ended, took),
                )
            }
        });
    }
}

/// Whether the destination lacks a message that the steps have passed, and nothing has taken its place.
const fn is_undelivered(outcome: MessageOutcome) -> bool {
    match outcome {
        MessageOutcome::Dropped(
            DropPolicy::Step(_) | DropPolicy::Skipped | DropPolicy::Replaced,
        )
        | MessageOutcome::Delivered
        | MessageOutcome::Sent
        | MessageOutcome::Merged(_) => false,
        MessageOutcome::DeadLetter(_)
        | MessageOutcome::Dropped(_)
        | MessageOutcome::Discarded(_) => true,
    }
}
