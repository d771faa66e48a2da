//! One producer of librdkafka, and the reports of its records.
//!
//! When Kafka refuses a batch, librdkafka would go on with the next batch of the partition, and so
//! change the order. With `enable.gapless.guarantee` it stops for good instead, and Kafka refuses the
//! batches in flight because of the gap in their sequence numbers.

use std::collections::HashSet;
use std::error::Error;
use std::hash::BuildHasher as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::Outgoing;
use bridge_transport_kit::LinkFault;
use foldhash::quality::RandomState;
use parking_lot::Mutex;
use rdkafka::ClientContext;
use rdkafka::client::OAuthToken;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::{KafkaError, RDKafkaErrorCode as Code};
use rdkafka::producer::{
    DeliveryResult, Producer as _, ProducerContext, PurgeConfig, ThreadedProducer,
};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use crate::client::{self, ClientErrors, blocking, drop_elsewhere};
use crate::record;

const PRODUCER: [(&str, &str); 7] = [
    ("acks", "all"),
    ("enable.idempotence", "true"),
    ("enable.gapless.guarantee", "true"),
    ("message.timeout.ms", "0"),
    // The same key has the same partition as with the Java client.
    ("partitioner", "murmur2_random"),
    // The messages of an unknown topic wait for this time, because the cluster may be creating it.
    // The default is 30 s.
    ("topic.metadata.propagation.max.ms", "2000"),
    // For this time, a topic stays refused after somebody has created or allowed it. The default is 5 min.
    ("topic.metadata.refresh.interval.ms", "5000"),
];
/// How many confirmed keys a producer remembers.
const MAX_KEYS: usize = 100_000;
/// A producer is replaced after this many topics (I34). librdkafka forgets no topic, not even a missing
/// one, and asks for all of them at each refresh. A publisher may choose their names.
const MAX_TOPICS: usize = 5_000;
/// How often a waiting call looks whether the producer has stopped.
const STOP_CHECK: Duration = Duration::from_millis(20);

/// What became of a record; `None` while this is not known.
pub(crate) type RecordReport = Option<Result<(), Code>>;

pub(crate) struct KafkaProducer {
    client: ThreadedProducer<ReportContext>,
    /// Dropped after `client`. Then a thread of its own waits for the end of librdkafka.
    _last_handle: DroppedElsewhere,
    /// No further call may use this producer. Its records are purged when its last call has ended.
    is_retired: AtomicBool,
    /// The digests of the keys of which Kafka has stored a record of this producer.
    confirmed: Mutex<HashSet<u64, RandomState>>,
    /// The digests of all topics that librdkafka knows.
    topics: Mutex<HashSet<u64>>,
    hasher: RandomState,
}

/// Collects the reports of the records of one call of [`KafkaProducer::produce`].
pub(crate) struct PendingReports {
    /// The reports, and how many are missing.
    state: Mutex<(Vec<RecordReport>, usize)>,
    complete: Notify,
}

struct ReportContext(ClientErrors);

struct DroppedElsewhere(Option<ThreadedProducer<ReportContext>>);

impl KafkaProducer {
    /// A producer that `is_isolated` serves one call at a time, and has one request in flight.
    pub(crate) async fn new(
        errors: ClientErrors,
        is_isolated: bool,
    ) -> Result<Arc<Self>, LinkFault> {
        let mut config = client::config(&errors, &PRODUCER);
        if is_isolated {
            config
                .remove("max.in.flight.requests.per.connection")
                .set("max.in.flight", "1");
        }
        let client = blocking(move || config.create_with_context(ReportContext(errors))).await?;
        let client: ThreadedProducer<_> = client.map_err(LinkFault::unavailable)?;
        Ok(Arc::new(Self {
            _last_handle: DroppedElsewhere(Some(client.clone())),
            client,
            is_retired: AtomicBool::new(false),
            confirmed: Mutex::default(),
            topics: Mutex::default(),
            hasher: RandomState::default(),
        }))
    }

    pub(crate) fn client(&self) -> &rdkafka::client::Client<impl ClientContext> {
        self.client.client()
    }

    /// Why the producer has stopped, if it has.
    pub(crate) fn stopped(&self) -> Option<String> {
        Some(match self.client().fatal_error()? {
            (Code::ClusterAuthorizationFailed, detail) => {
                format!("{detail}; the user needs the right IdempotentWrite on the cluster")
            }
            (_, detail) => detail,
        })
    }

    pub(crate) fn retire(&self) {
        self.is_retired.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_usable(&self) -> bool {
        !self.is_retired.load(Ordering::Relaxed) && self.stopped().is_none()
    }

    /// Says for each message whether it may be produced now. Kafka accepts any sequence number in the
    /// first batch that a partition stores, so it would not notice that it has refused an earlier one.
    /// Therefore only the first record of a key is sent until the key is [confirmed](Self::confirm).
    pub(crate) fn admits<'a>(&self, messages: impl Iterator<Item = &'a Outgoing>) -> Vec<KeyState> {
        let (confirmed, mut seen) = (self.confirmed.lock(), HashSet::new());
        let state = |outgoing| match self.digest(outgoing) {
            digest if confirmed.contains(&digest) => KeyState::Confirmed,
            digest if seen.insert(digest) => KeyState::First,
            _ => KeyState::Waiting,
        };
        messages.map(state).collect()
    }

    /// Kafka has stored these messages.
    pub(crate) fn confirm<'a>(&self, messages: impl Iterator<Item = &'a Outgoing>) {
        let mut confirmed = self.confirmed.lock();
        if confirmed.len() >= MAX_KEYS {
            confirmed.clear();
        }
        confirmed.extend(messages.map(|outgoing| self.digest(outgoing)));
    }

    /// Equal for messages that are certain to have the same partition, and for those without a key.
    fn digest(&self, outgoing: &Outgoing) -> u64 {
        let partition = record::partition(outgoing);
        let key = record::key(outgoing).filter(|_| partition.is_none());
        self.hasher
            .hash_one((&outgoing.message.topic, partition, key))
    }

    /// Hands messages of one topic to librdkafka. Also returns those that it refuses at once, by their index.
    pub(crate) fn produce(
        &self,
        messages: &[&Outgoing],
    ) -> (Arc<PendingReports>, Vec<(usize, Code)>) {
        let reports = Arc::new(PendingReports {
            state: Mutex::new((vec![None; messages.len()], messages.len())),
            complete: Notify::new(),
        });
        if let Some(first) = messages.first() {
            let mut topics = self.topics.lock();
            topics.insert(self.hasher.hash_one(&first.message.topic));
            if topics.len() >= MAX_TOPICS {
                self.retire();
            }
        }
        let mut refused: Vec<(usize, Code)> = Vec::new();
        for (index, outgoing) in messages.iter().enumerate() {
            // Room or the topic may return in the middle of the call, and later records must not pass.
            let before = refused.last().map(|(_, code)| *code);
            let code = if let Some(code) = before.filter(|code| stops_the_topic(*code)) {
                code
            } else {
                let key = record::key(outgoing);
                let record =
                    record::of(outgoing, key.as_deref(), Box::new((reports.clone(), index)));
                let Err((error, _)) = self.client.send(record) else {
                    continue;
                };
                code_of(&error)
            };
            reports.set(index, Err(code));
            refused.push((index, code));
        }
        (reports, refused)
    }

    /// Waits until each record has its report, or until the deadline.
    pub(crate) async fn wait(
        &self,
        reports: &PendingReports,
        deadline: Instant,
    ) -> Vec<RecordReport> {
        while reports.state.lock().1 > 0 && Instant::now() < deadline {
            let until = deadline.min(Instant::now() + STOP_CHECK);
            if timeout_at(until, reports.complete.notified())
                .await
                .is_err()
                && self.stopped().is_some()
            {
                // Batches that were in flight return to the queue, and would stay there.
                self.client
                    .purge(PurgeConfig::default().queue().non_blocking());
            }
        }
        reports.state.lock().0.clone()
    }
}

/// Whether a record can be overtaken by a later one of its key: see [`KafkaProducer::admits`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyState {
    Confirmed,
    /// The first record of a key that is not confirmed.
    First,
    /// A later record of such a key.
    Waiting,
}

impl Drop for KafkaProducer {
    fn drop(&mut self) {
        // The messages are back in their lanes, so they must not be sent from here.
        self.client
            .purge(PurgeConfig::default().queue().inflight().non_blocking());
    }
}

impl Drop for DroppedElsewhere {
    fn drop(&mut self) {
        drop_elsewhere(self.0.take());
    }
}

impl PendingReports {
    fn set(&self, index: usize, result: Result<(), Code>) {
        let (reports, missing) = &mut *self.state.lock();
        if let Some(report) = reports.get_mut(index).filter(|report| report.is_none()) {
            *report = Some(result);
            *missing -= 1;
        }
        if *missing == 0 {
            self.complete.notify_one();
        }
    }
}

impl ClientContext for ReportContext {
    const ENABLE_REFRESH_OAUTH_TOKEN: bool = true;

    fn generate_oauth_token(&self, config: Option<&str>) -> Result<OAuthToken, Box<dyn Error>> {
        self.0.generate_oauth_token(config)
    }

    fn log(&self, level: RDKafkaLogLevel, facility: &str, detail: &str) {
        self.0.log(level, facility, detail);
    }

    fn error(&self, error: KafkaError, reason: &str) {
        // A refused batch says nothing about the connections.
        if error.rdkafka_error_code() != Some(Code::Fatal) {
            self.0.error(error, reason);
        }
    }
}

impl ProducerContext for ReportContext {
    type DeliveryOpaque = Box<(Arc<PendingReports>, usize)>;

    fn delivery(&self, result: &DeliveryResult<'_>, record: Self::DeliveryOpaque) {
        let result = result
            .as_ref()
            .map(drop)
            .map_err(|(error, _)| code_of(error));
        record.0.set(record.1, result);
    }
}

/// Whether librdkafka would refuse any record of the topic with this code.
const fn stops_the_topic(code: Code) -> bool {
    matches!(
        code,
        Code::QueueFull
            | Code::TopicAuthorizationFailed
            | Code::UnknownTopic
            | Code::UnknownTopicOrPartition
    )
}

fn code_of(error: &KafkaError) -> Code {
    error.rdkafka_error_code().unwrap_or(Code::Fail)
}
