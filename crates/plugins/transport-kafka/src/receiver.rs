//! Consumes records as a member of a group, on a thread of its own.

use std::collections::{BTreeSet, HashMap};
use std::error::Error;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bridge_core::{BoxFuture, Message, Topic, TopicFilter};
use bridge_transport_kit::{
    LinkFault, Receiver, RefusedFilters, SavedPosition, SourceInbox, StartPosition,
    UnknownPosition, headers,
};
use parking_lot::{Mutex, MutexGuard};
use rdkafka::client::OAuthToken;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext, Rebalance};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode as Code};
use rdkafka::message::{BorrowedMessage, Headers as _};
use rdkafka::{ClientConfig, ClientContext, Message as _, Offset, TopicPartitionList};
use tracing::{debug, error, warn};

use crate::access::unreadable;
use crate::client::{self, ClientErrors, blocking, drop_elsewhere, topic_error};
use crate::offsets::Offsets;
use crate::position::{GroupPositions, ReadPosition, TopicPositions};
use crate::{KEY, KafkaSettings, TIMESTAMP, TOMBSTONE, login};

/// The longest wait for a record, and the time between two updates of the offsets.
const ROUND: Duration = Duration::from_millis(50);
/// The time between two looks at a full inbox.
const FULL: Duration = Duration::from_micros(500);
/// After this time with a full inbox, the partitions are paused. A member has to poll to stay in its
/// group, but a pause discards the records that were fetched ahead.
const PAUSE_AFTER: Duration = Duration::from_secs(2);
/// The shortest and the longest time between two requests for the topics.
const CHECK: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(10));
/// How often the positions are offered to the store, which writes them less often.
const SAVE_CHECK: Duration = Duration::from_secs(1);
const SESSION_TIMEOUT: &str = "session.timeout.ms";

type GroupConsumer = BaseConsumer<GroupContext>;

#[derive(Clone)]
pub(crate) struct KafkaReceiver {
    settings: Arc<KafkaSettings>,
    topics: Vec<TopicFilter>,
    /// After a join that has timed out, the source is down until a join succeeds (I32).
    join_failed: Arc<AtomicBool>,
    saved: Arc<tokio::sync::Mutex<SavedPosition<TopicPositions>>>,
    /// What the next consumer knows of its group.
    positions: Arc<GroupPositions>,
}

struct GroupContext {
    errors: ClientErrors,
    offsets: Mutex<Offsets>,
    positions: Arc<GroupPositions>,
    /// Since when the consumer waits for an assignment. An empty one also ends the wait.
    joining_since: Mutex<Option<Instant>>,
    /// The warnings of librdkafka that it did not find an offset, until the consumer counts them.
    resets: Mutex<Vec<String>>,
    /// The error of the latest commit, so that it is logged once.
    commit_error: Mutex<Option<KafkaError>>,
}

impl KafkaReceiver {
    pub(crate) fn new(settings: Arc<KafkaSettings>, topics: &[TopicFilter]) -> Self {
        let start = settings.options.consumer.start;
        let group = settings.options.consumer.name(&settings);
        Self {
            saved: Arc::new(SavedPosition::new(&settings, &group).into()),
            positions: Arc::new(GroupPositions::new(TopicPositions::new(), start)),
            settings,
            topics: topics.to_vec(),
            join_failed: Arc::default(),
        }
    }

    /// Runs `work` with a new consumer and its settings.
    async fn with_consumer<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self, &GroupConsumer, &ClientConfig) -> Result<T, LinkFault> + Send + 'static,
    ) -> Result<T, LinkFault> {
        let group = self.settings.options.consumer.name(&self.settings);
        let role = [
            ("group.id", group.as_str()),
            ("auto.offset.reset", "earliest"),
            // librdkafka commits the offsets that `store_settled` gives it: at this interval, before
            // it gives a partition away, and when it closes.
            ("enable.auto.offset.store", "false"),
            ("auto.commit.interval.ms", "200"),
            // For this time, nobody reads the partitions of a replica that was killed. The default is 45 s.
            (SESSION_TIMEOUT, "10000"),
            ("topic.metadata.refresh.interval.ms", "10000"),
            ("fetch.queue.backoff.ms", "10"),
            ("queued.max.messages.kbytes", "16384"),
        ];
        let errors = login::log_in(self.settings.clone()).await?;
        let (mut config, receiver) = (client::config(&errors, &role), self.clone());
        // A response has to cross a narrow line within `socket.timeout.ms`. Larger records arrive too.
        if config.get("fetch.max.bytes").is_none() && config.get("message.max.bytes").is_none() {
            config.set("fetch.max.bytes", "2097152");
        }
        let done = blocking(move || {
            let consumer = receiver.new_consumer(&config, errors)?;
            let result = work(&receiver, &consumer, &config);
            if result.is_err() {
                drop_elsewhere(consumer);
            }
            result
        });
        done.await?
    }

    fn new_consumer(
        &self,
        config: &ClientConfig,
        errors: ClientErrors,
    ) -> Result<GroupConsumer, LinkFault> {
        let context = GroupContext {
            errors,
            offsets: Mutex::default(),
            positions: self.positions.clone(),
            joining_since: Mutex::new(Some(Instant::now())),
            resets: Mutex::default(),
            commit_error: Mutex::default(),
        };
        let consumer: GroupConsumer = config
            .create_with_context(context)
            .map_err(LinkFault::unavailable)?;
        if consumer.context().errors.has_token() {
            consumer.poll(ROUND);
        }
        Ok(consumer)
    }

    /// Consumes, and keeps a copy of the positions in the store of the bridge.
    async fn receive(&mut self, inbox: &SourceInbox) -> Result<(), LinkFault> {
        inbox.expect_unmarked_redeliveries();
        let mut saved = self.saved.clone().lock_owned().await;
        self.positions = Arc::new(match saved.get(inbox).await {
            Ok(known) => GroupPositions::new(
                known.unwrap_or_default(),
                self.settings.options.consumer.start,
            ),
            Err(UnknownPosition) => {
                GroupPositions::new(TopicPositions::new(), StartPosition::Earliest)
            }
        });
        let of_thread = inbox.clone();
        let mut consuming = pin!(self.with_consumer(move |receiver, consumer, config| {
            let errors = consumer.context().errors.clone();
            let metadata_client =
                receiver.new_consumer(config.clone().remove("group.id"), errors)?;
            let result = receiver.consume(consumer, &metadata_client, config, &of_thread);
            drop_elsewhere(metadata_client);
            result
        }));
        loop {
            let ended = tokio::time::timeout(SAVE_CHECK, &mut consuming).await;
            let positions = self.positions.all();
            if !positions.is_empty() {
                saved.set(inbox, positions).await;
            }
            if let Ok(result) = ended {
                return result;
            }
        }
    }

    /// Asks the cluster for each topic.
    fn refused(&self, consumer: &GroupConsumer) -> KafkaResult<RefusedFilters> {
        let mut refused = Vec::new();
        for topic in &self.topics {
            let error = topic_error(
                consumer.client(),
                topic.as_str(),
                consumer.context().errors.timeout(),
            )?;
            refused.extend(error.map(|code| (topic.clone(), code.to_string())));
        }
        Ok(refused)
    }

    /// Tries to read the topics that are not `missing`. See [`unreadable`] for the result.
    fn forbidden(
        &self,
        (config, context): (&ClientConfig, &GroupContext),
        missing: &RefusedFilters,
        before: &RefusedFilters,
    ) -> Result<(RefusedFilters, bool), LinkFault> {
        let exists = |topic: &&TopicFilter| missing.iter().all(|(known, _)| known != *topic);
        let topics: Vec<_> = self.topics.iter().filter(exists).collect();
        let timeout = self.settings.connect_timeout / 3;
        unreadable(config, &context.errors, &topics, before, timeout)
            .map_err(LinkFault::unavailable)
    }

    /// Like `refused`, before the consumer has subscribed.
    fn first_contact(&self, consumer: &GroupConsumer) -> Result<RefusedFilters, LinkFault> {
        self.refused(consumer).map_err(|error| {
            // The errors of the connections arrive only by polling.
            let until = Instant::now() + ROUND;
            while Instant::now() < until {
                consumer.poll(ROUND);
            }
            consumer.context().errors.explain(&error)
        })
    }

    /// Reports which topics are read, or fails if joining the group takes too long. librdkafka reports
    /// no error then, for example while the broker waits for a group leader that is gone.
    fn report(
        &self,
        context: &GroupContext,
        config: &ClientConfig,
        inbox: &SourceInbox,
        refused: &RefusedFilters,
    ) -> Result<(), LinkFault> {
        // A rebalance waits this long for a member that was killed.
        let session = config.get(SESSION_TIMEOUT).and_then(|it| it.parse().ok());
        let timeout = Duration::from_millis(session.unwrap_or(0)) + self.settings.answer_timeout;
        match &mut *context.joining_since.lock() {
            // Without a topic, librdkafka does not join.
            Some(since) if refused.len() == self.topics.len() => *since = Instant::now(),
            Some(since) if since.elapsed() >= timeout => {
                self.join_failed.store(true, Ordering::Relaxed);
                return Err(LinkFault::unavailable(format!(
                    "the consumer group has not finished its rebalance within {timeout:?}; check its \
                     coordinator and its other members"
                )));
            }
            Some(_) if self.join_failed.load(Ordering::Relaxed) => return Ok(()),
            Some(_) => {}
            None => self.join_failed.store(false, Ordering::Relaxed),
        }
        inbox.subscribed(refused);
        Ok(())
    }

    /// The `metadata_client` asks for the topics. A request of the `consumer` would wait behind
    /// records, and time out on a narrow line.
    fn consume(
        &self,
        consumer: &GroupConsumer,
        metadata_client: &GroupConsumer,
        config: &ClientConfig,
        inbox: &SourceInbox,
    ) -> Result<(), LinkFault> {
        let context = consumer.context();
        let mut refused = self.first_contact(consumer)?;
        self.report(context, config, inbox, &refused)?;
        let (mut forbidden, mut is_unanswered) = (Vec::new(), false);
        let topics: Vec<_> = self.topics.iter().map(TopicFilter::as_str).collect();
        consumer
            .subscribe(&topics)
            .map_err(LinkFault::unavailable)?;
        let [mut stored, mut checked, mut had_room] = [Instant::now(); 3];
        let (mut paused, mut logged, mut was_denied) = (false, None, false);
        // The partitions that were reset, each with the first offset that is not counted as lost.
        let mut gaps = HashMap::new();
        while !inbox.is_closed() {
            let now = Instant::now();
            if now - stored >= ROUND {
                context.store_settled(consumer);
                // Its errors and log lines wait in memory until it is polled.
                metadata_client.poll(Duration::ZERO);
                self.report(context, config, inbox, &refused)?;
                stored = now;
            }
            if now - checked >= CHECK.1
                || (now - checked >= CHECK.0 && (context.errors.take_unchecked() || was_denied))
            {
                // The first request may be on a connection that has just broken.
                let missing = self
                    .refused(metadata_client)
                    .or_else(|_| self.refused(metadata_client));
                let missing = missing.map_err(|error| context.errors.explain(&error))?;
                // librdkafka reports a denied fetch only once.
                if std::mem::take(&mut was_denied) || is_unanswered || !forbidden.is_empty() {
                    (forbidden, is_unanswered) =
                        self.forbidden((config, context), &missing, &forbidden)?;
                }
                refused = [missing.as_slice(), &forbidden].concat();
                checked = Instant::now();
            }
            if inbox.room() > 0 {
                had_room = now;
                if std::mem::take(&mut paused) {
                    consumer
                        .assignment()
                        .and_then(|all| consumer.resume(&all))
                        .map_err(LinkFault::unavailable)?;
                }
            } else if now - had_room < PAUSE_AFTER {
                std::thread::park_timeout(FULL);
                continue;
            }
            let polled = consumer.poll(ROUND);
            for detail in context.take_resets() {
                error!(event = "offset_reset", session = %self.settings.name, detail, "Kafka does not have the next record any more, so records may be lost; raise the retention of the topic");
                inbox.count_deleted(1);
                gaps.extend(
                    reset_position(&detail)
                        .map(|(partition, at)| (partition, at.saturating_add(1))),
                );
            }
            match polled {
                Some(Ok(record)) => {
                    if !gaps.is_empty()
                        && let Some(from) =
                            gaps.remove(&(record.topic().to_owned(), record.partition()))
                    {
                        inbox.count_deleted(
                            record.offset().saturating_sub(from).try_into().unwrap_or(0),
                        );
                    }
                    if had_room != now {
                        consumer
                            .assignment()
                            .and_then(|all| consumer.pause(&all))
                            .map_err(LinkFault::unavailable)?;
                        paused = true;
                    }
                    let topic = Topic::parse(record.topic()).map_err(LinkFault::unavailable)?;
                    let progress = inbox.put(message(topic.clone(), &record), false);
                    let next = ReadPosition {
                        offset: record.offset().saturating_add(1),
                        timestamp: record.timestamp().to_millis().unwrap_or(0).max(0),
                        is_behind_record: true,
                    };
                    context
                        .offsets()
                        .add(topic, record.partition(), next, progress);
                }
                Some(Err(error)) if ends_the_membership(&error) => {
                    return Err(context.errors.explain(&error));
                }
                Some(Err(KafkaError::MessageConsumption(Code::TopicAuthorizationFailed))) => {
                    was_denied = true;
                }
                Some(Err(error)) if !is_checked(&error) && logged.as_ref() != Some(&error) => {
                    warn!(event = "consume_failed", session = %self.settings.name, reason = %context.errors.explain(&error), "some records cannot be read; retrying");
                    logged = Some(error);
                }
                Some(Err(_)) | None => {}
            }
        }
        context.store_settled(consumer);
        Ok(())
    }
}

impl Receiver for KafkaReceiver {
    fn run<'a>(&'a mut self, inbox: &'a SourceInbox) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.receive(inbox))
    }

    fn probe(&mut self) -> BoxFuture<'_, Result<RefusedFilters, LinkFault>> {
        Box::pin(self.with_consumer(|receiver, consumer, config| {
            let missing = receiver.first_contact(consumer)?;
            let (forbidden, _) =
                receiver.forbidden((config, consumer.context()), &missing, &Vec::new())?;
            Ok([missing, forbidden].concat())
        }))
    }
}

impl GroupContext {
    fn offsets(&self) -> MutexGuard<'_, Offsets> {
        self.offsets.lock()
    }

    fn take_resets(&self) -> Vec<String> {
        std::mem::take(&mut self.resets.lock())
    }

    /// Gives librdkafka the offsets for its next commit.
    fn store_settled(&self, consumer: &GroupConsumer) {
        for (topic, partition, next) in self.offsets().take_settled() {
            self.positions.set(topic.as_str(), partition, next);
            let mut list = TopicPartitionList::new();
            let added =
                list.add_partition_offset(topic.as_str(), partition, Offset::Offset(next.offset));
            // This fails if another member has the partition now. That member reads the records again.
            if let Err(error) = added.and_then(|()| consumer.store_offsets(&list)) {
                debug!(event = "offset_not_stored", %topic, partition, %error);
            }
        }
    }
}

impl ClientContext for GroupContext {
    const ENABLE_REFRESH_OAUTH_TOKEN: bool = true;

    fn generate_oauth_token(&self, config: Option<&str>) -> Result<OAuthToken, Box<dyn Error>> {
        self.errors.generate_oauth_token(config)
    }

    fn log(&self, level: RDKafkaLogLevel, facility: &str, detail: &str) {
        if facility == "OFFSET" && matches!(level, RDKafkaLogLevel::Warning) {
            let mut resets = self.resets.lock();
            resets.push(detail.to_owned());
        } else {
            self.errors.log(level, facility, detail);
        }
    }

    fn error(&self, error: KafkaError, reason: &str) {
        self.errors.error(error, reason);
    }
}

impl ConsumerContext for GroupContext {
    fn pre_rebalance(&self, consumer: &GroupConsumer, rebalance: &Rebalance<'_>) {
        *self.joining_since.lock() =
            (!matches!(rebalance, Rebalance::Assign(_))).then(Instant::now);
        if let Rebalance::Assign(partitions) = rebalance {
            let topics: BTreeSet<_> = partitions
                .to_topic_map()
                .into_keys()
                .map(|(topic, _)| topic)
                .collect();
            // After a failure, the consumer begins at the oldest record of that topic, which loses nothing.
            let commit = |topic: &String| {
                self.positions
                    .commit_missing(consumer, topic, self.errors.timeout())
            };
            let mut errors: Vec<_> = topics.iter().filter_map(|it| commit(it).err()).collect();
            self.commit_callback(errors.pop().map_or(Ok(()), Err), partitions);
        }
        let Rebalance::Revoke(partitions) = rebalance else {
            return;
        };
        self.store_settled(consumer);
        for partition in partitions.elements() {
            self.offsets()
                .revoke(partition.topic(), partition.partition());
        }
        // A partition would still be paused when it returns to this member.
        if let Err(error) = consumer.resume(partitions) {
            debug!(event = "partitions_not_resumed", %error);
        }
    }

    fn commit_callback(&self, result: KafkaResult<()>, _: &TopicPartitionList) {
        let error = result
            .err()
            .filter(|error| error.rdkafka_error_code() != Some(Code::NoOffset));
        let mut before = self.commit_error.lock();
        if let Some(error) = error.as_ref().filter(|_| *before != error) {
            warn!(event = "commit_failed", session = %self.errors.settings.name, %error, "offsets could not be committed; their records may be read again");
        }
        *before = error;
    }
}

/// The partition and the offset in `topic [3]: offset reset (at offset 17 …`. librdkafka reports them
/// only in its log. With another text, the whole gap counts as one record.
fn reset_position(detail: &str) -> Option<((String, i32), i64)> {
    let (place, rest) = detail.split_once("]: offset reset (at offset ")?;
    let (topic, partition) = place.rsplit_once(" [")?;
    let topic = topic.rsplit(' ').next()?.to_owned();
    let offset = rest.split([' ', ',']).next()?.parse().ok()?;
    Some(((topic, partition.parse().ok()?), offset))
}

/// Whether this consumer cannot read any topic.
fn ends_the_membership(error: &KafkaError) -> bool {
    matches!(error, KafkaError::MessageConsumptionFatal(_))
        || matches!(
            error.rdkafka_error_code(),
            Some(
                Code::GroupAuthorizationFailed
                    | Code::InvalidGroupId
                    | Code::InvalidSessionTimeout
                    | Code::InconsistentGroupProtocol
                    | Code::GroupMaxSizeReached
            )
        )
}

/// Whether the next request for the topics reports this error, if it lasts.
fn is_checked(error: &KafkaError) -> bool {
    matches!(
        error.rdkafka_error_code(),
        Some(
            Code::AllBrokersDown
                | Code::BrokerTransportFailure
                | Code::Resolve
                | Code::UnknownTopicOrPartition
        )
    )
}

fn message(topic: Topic, record: &BorrowedMessage<'_>) -> Message {
    let mut message = Message::new(topic, record.payload().unwrap_or_default().to_vec());
    let properties = &mut message.properties;
    if let Some(all) = record.headers() {
        for index in 0..all.count() {
            // The library panics on a name that is not UTF-8. This must not stop the partition.
            match catch_unwind(AssertUnwindSafe(|| all.try_get(index))) {
                Ok(Some(header)) => headers::add(
                    properties,
                    header.key.as_bytes(),
                    header.value.unwrap_or_default(),
                ),
                Ok(None) | Err(_) => {
                    headers::set(properties, "kafka-unreadable-header", index.to_string());
                }
            }
        }
    }
    // Another bridge may have written these headers for an earlier record.
    let is_ours =
        |name: &str| name.eq_ignore_ascii_case(KEY) || name.eq_ignore_ascii_case(TIMESTAMP);
    properties.user_properties.remove(is_ours);
    match record.key() {
        Some([]) => headers::set(properties, KEY, headers::to_base64(&[])),
        Some(key) => headers::set(properties, KEY, headers::to_text(key)),
        None => {}
    }
    if let Some(time) = record.timestamp().to_millis() {
        headers::set(properties, TIMESTAMP, time.to_string());
    }
    if record.payload().is_none() {
        headers::set(properties, TOMBSTONE, "true");
    }
    headers::set(
        properties,
        "kafka-partition",
        record.partition().to_string(),
    );
    headers::set(properties, "kafka-offset", record.offset().to_string());
    message
}
