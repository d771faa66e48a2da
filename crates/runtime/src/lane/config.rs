//! The settings of a lane.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Backoff, BindingKey, Seq, StoredMessage, Timestamp, Topic};
use bridge_trail::{MessageOutcome, MessagePath, PayloadDigest, Trail, TrailRecord};

use crate::memory::RuntimeMemory;
use crate::metrics::BindingMetrics;
use crate::steps::BindingSteps;
use crate::tap::{TapEventKind, TapRecord, Taps};
use crate::{Annotate, BindingSpec, DeliveryMode};

/// The first delay after a refusal for now. Most quotas are counted per second.
const FIRST_OVERLOAD_DELAY: Duration = Duration::from_millis(100);

/// The settings, metrics and back-off of a lane.
#[derive(Debug, Clone)]
pub(crate) struct LaneConfig {
    pub(crate) key: BindingKey,
    pub(crate) spec: BindingSpec,
    pub(crate) mode: DeliveryMode,
    /// `None` if the route has no steps at all, or is not known.
    pub(crate) steps: Option<BindingSteps>,
    pub(crate) metrics: BindingMetrics,
    /// The delays between retries.
    pub(crate) backoff: Backoff,
    /// Whether the source redelivers messages that are not acknowledged.
    pub(crate) redelivers: bool,
    /// The random numbers for the delays.
    pub(crate) random: fn() -> u32,
    /// Records what became of each message.
    pub(crate) trail: Trail,
    /// The open taps, which show messages as they pass.
    pub(crate) taps: Taps,
    /// Changes the user properties of each message that is sent.
    pub(crate) annotate: Option<Annotate>,
    pub(crate) memory: Arc<RuntimeMemory>,
}

impl LaneConfig {
    /// The topic of a message at the destination, if it is valid.
    pub(super) fn destination_topic(&self, message: &StoredMessage) -> Option<Topic> {
        crate::mapping::topic(message, &self.key.route, &self.spec)
    }

    /// Whether the destination keeps only the order of each key, and not that of all messages.
    pub(super) const fn orders_by_key(&self) -> bool {
        self.spec.envelope.order_by.is_some()
    }

    /// The result of `order_by`, if the binding has it.
    pub(super) fn order_key(&self, message: &StoredMessage) -> Option<Topic> {
        crate::mapping::order_key(message, &self.key.route, &self.spec)
    }

    /// The key of a message: see [`LaneEntry::key`](super::entry::LaneEntry::key).
    pub(super) fn key_of(&self, message: &StoredMessage) -> Topic {
        self.order_key(message)
            .unwrap_or_else(|| self.sent_to(message))
    }

    /// The topic of a message at the destination, or else its own.
    fn sent_to(&self, message: &StoredMessage) -> Topic {
        self.destination_topic(message)
            .unwrap_or_else(|| message.message.topic.clone())
    }

    pub(super) const fn is_direct_hold(&self) -> bool {
        self.send_retry_budget().is_some()
    }

    /// Set for `direct_hold`: how long a message is held before it is left with the source.
    pub(super) const fn send_retry_budget(&self) -> Option<Duration> {
        match self.mode {
            DeliveryMode::DirectHold { send_retry_budget } => Some(send_retry_budget),
            DeliveryMode::StoreAndForward | DeliveryMode::Outbox => None,
        }
    }

    /// The back-off after this many failures in a row.
    pub(super) fn delay(&self, failures: u32) -> Duration {
        self.backoff.delay(failures, (self.random)())
    }

    /// The back-off after this many refusals for now in a row.
    pub(super) fn overload_delay(&self, refusals: u32) -> Duration {
        let shorter = Backoff::try_new(FIRST_OVERLOAD_DELAY, self.backoff.max_delay());
        shorter
            .unwrap_or(self.backoff)
            .delay(refusals, (self.random)())
    }

    /// Shows a message to the open taps. `queued` is the time that it waited in the queue.
    pub(crate) fn show(
        &self,
        stored: &Arc<StoredMessage>,
        at: Timestamp,
        (took, queued): (Duration, Option<Duration>),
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

    /// Records what became of a message, when, and how long the binding had it. `sent_to` is the
    /// topic at the destination, if the message was offered.
    pub(crate) fn record(
        &self,
        stored: &StoredMessage,
        sent_to: Option<Topic>,
        (outcome, entry, ended): (MessageOutcome, Option<Seq>, Timestamp),
        took: Duration,
    ) {
        self.trail.record(&stored.message, || {
            let message_path = MessagePath {
                binding: Some(self.key.clone()),
                session: stored.session.clone(),
                topic: stored.message.topic.clone(),
                sent_to: Some(sent_to.unwrap_or_else(|| self.sent_to(stored))),
            };
            TrailRecord {
                id: stored.id,
                cause: stored.cause.map(|cause| cause.id),
                message_path,
                ended,
                took,
                outcome,
                entry,
                size: stored.message.payload.len() as u64,
                // The trail sets these two.
                digest: PayloadDigest::default(),
                key: None,
            }
        });
    }
}
