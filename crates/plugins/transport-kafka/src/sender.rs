//! Produces records. For the design see `docs/dev/design-transports.md#kafka`.
//!
//! A call has the records of one topic. Healthy topics share one producer, and their calls follow each
//! other without waiting. A refused batch stops that producer; the other topics go on with a new one.
//! The topic of that batch then uses an isolated producer, and sends smaller parts one at a time.
//!
//! librdkafka repeats a request after a lost connection or a new leader, and Kafka recognises the
//! repeat. Only after `answer_timeout` do the messages go back to their lanes.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Answer, BoxFuture, Outgoing, Refusal, Unanswered};
use bridge_transport_kit::{BatchSlot, LinkFault, ProbeOptions, Sender};
use parking_lot::Mutex;
use rdkafka::error::RDKafkaErrorCode as Code;
use rdkafka::metadata::Metadata;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::{Instant, sleep};

use crate::client::{ClientErrors, blocking};
use crate::producer::{KafkaProducer, KeyState, PendingReports};
use crate::turn::{TopicTurn, TopicTurns};
use crate::{KafkaSettings, login, record};

/// How many throttled topics can be served at a time. Each producer has its own threads.
const ISOLATED: usize = 8;
/// How long a check waits for the cluster to refuse a new producer. librdkafka does not report a success.
const PRODUCER_ID_TIME: Duration = Duration::from_secs(2);

pub(crate) struct KafkaSender {
    errors: ClientErrors,
    shared: tokio::sync::Mutex<Option<Arc<KafkaProducer>>>,
    /// The isolated producers that no call uses at the moment.
    idle: Mutex<Vec<Arc<KafkaProducer>>>,
    isolated: Semaphore,
    turns: TopicTurns,
    /// Set when a check has seen that the cluster accepts the producer.
    has_producer_id: OnceCell<()>,
}

/// Records of a call that a producer has.
struct SentPart {
    producer: Arc<KafkaProducer>,
    /// The indexes of their slots.
    slots: Vec<usize>,
    reports: Arc<PendingReports>,
}

/// What a call does after the reports of a part.
enum AfterPart {
    /// It sends the records that have no answer.
    GoOn,
    /// The producer has stopped for this reason, and no record of the part was refused.
    Stopped(String),
    /// The topic takes nothing at present. All other records get this answer.
    Blocked(Answer),
}

impl KafkaSender {
    pub(crate) async fn connect(settings: Arc<KafkaSettings>) -> Result<Self, LinkFault> {
        let sender = Self {
            errors: login::log_in(settings).await?,
            shared: tokio::sync::Mutex::default(),
            idle: Mutex::default(),
            isolated: Semaphore::new(ISOLATED),
            turns: TopicTurns::default(),
            has_producer_id: OnceCell::new(),
        };
        sender.ask_cluster(|_| ()).await?;
        Ok(sender)
    }

    async fn shared_producer(&self) -> Result<Arc<KafkaProducer>, LinkFault> {
        let mut shared = self.shared.lock().await;
        match shared.take().filter(|producer| producer.is_usable()) {
            Some(producer) => Ok(shared.insert(producer).clone()),
            None => Ok(shared
                .insert(KafkaProducer::new(self.errors.clone(), false).await?)
                .clone()),
        }
    }

    /// Succeeds if a broker answers. Naming a topic in the request could create it.
    async fn ask_cluster<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Metadata) -> T + Send + 'static,
    ) -> Result<T, LinkFault> {
        let (producer, timeout) = (self.shared_producer().await?, self.errors.timeout());
        let answered = blocking(move || {
            producer
                .client()
                .fetch_metadata(None, timeout)
                .map(|all| read(&all))
        });
        answered.await?.map_err(|error| self.errors.explain(&error))
    }

    /// Returns the answer for the later calls of the topic, if these must not send.
    async fn send_in_turn(
        &self,
        batch: &mut [BatchSlot],
        turn: &mut TopicTurn<'_>,
    ) -> Result<Option<Answer>, LinkFault> {
        let mut sent = None;
        if turn.may_follow().await && turn.limit().is_none() {
            // A new producer has confirmed no key, so these records cannot pass those in an old one.
            let (producer, open) = (self.shared_producer().await?, open_slots(batch));
            let states = producer.admits(messages(batch, &open));
            if states.iter().all(|state| *state == KeyState::Confirmed) {
                sent = Some(produce(producer, batch, open, Some(turn)));
            }
        }
        if let Some(answer) = turn.earlier_calls().await {
            if let Some(part) = sent {
                let reports = part.producer.wait(&part.reports, Instant::now()).await;
                for (index, _) in part
                    .slots
                    .iter()
                    .zip(reports)
                    .filter(|(_, report)| *report == Some(Ok(())))
                {
                    set_answer(batch, *index, Answer::Accepted);
                }
            }
            return Ok(Some(answer));
        }
        let mut is_isolated = false;
        if let Some(part) = sent {
            match self.judge(&part, batch, turn, false).await? {
                AfterPart::Blocked(answer) => return Ok(Some(answer)),
                after => is_isolated = matches!(after, AfterPart::Stopped(_)),
            }
        }
        while batch.iter().any(|slot| slot.answer.is_none()) {
            is_isolated |= turn.limit().is_some();
            let after = if is_isolated {
                self.send_isolated(batch, turn).await?
            } else {
                self.send_shared(batch, turn).await?
            };
            match after {
                AfterPart::GoOn => {}
                AfterPart::Stopped(detail) if is_isolated => {
                    return Err(LinkFault::Unavailable(detail));
                }
                // Probably another topic was to blame.
                AfterPart::Stopped(_) => is_isolated = true,
                AfterPart::Blocked(answer) => return Ok(Some(answer)),
            }
        }
        Ok(None)
    }

    /// Sends the open records that the shared producer admits.
    async fn send_shared(
        &self,
        batch: &mut [BatchSlot],
        turn: &mut TopicTurn<'_>,
    ) -> Result<AfterPart, LinkFault> {
        let (producer, open) = (self.shared_producer().await?, open_slots(batch));
        let states = producer.admits(messages(batch, &open));
        let with = |wanted: fn(KeyState) -> bool| -> Vec<usize> {
            let chosen = open
                .iter()
                .zip(&states)
                .filter(|(_, state)| wanted(**state));
            chosen.map(|(index, _)| *index).collect()
        };
        let (admitted, mut first) = (
            with(|state| state != KeyState::Waiting),
            with(|state| state == KeyState::First),
        );
        let is_all = admitted.len() == open.len();
        let part = produce(producer, batch, admitted, is_all.then_some(&mut *turn));
        let after = self.judge(&part, batch, turn, false).await?;
        first.retain(|index| {
            batch
                .get(*index)
                .is_some_and(|slot| slot.answer == Some(Answer::Accepted))
        });
        part.producer.confirm(messages(batch, &first));
        Ok(after)
    }

    /// Sends the first open records, up to the limit of the topic, with a producer of their own.
    async fn send_isolated(
        &self,
        batch: &mut [BatchSlot],
        turn: &TopicTurn<'_>,
    ) -> Result<AfterPart, LinkFault> {
        let _permit = self
            .isolated
            .acquire()
            .await
            .map_err(LinkFault::unavailable)?;
        let idle = self.idle.lock().pop();
        let producer = match idle {
            Some(producer) => producer,
            None => KafkaProducer::new(self.errors.clone(), true).await?,
        };
        let (mut open, mut bytes, limit) = (open_slots(batch), 0, turn.limit().unwrap_or(u64::MAX));
        let fitting = messages(batch, &open).take_while(|outgoing| {
            bytes += outgoing.message.size();
            bytes <= limit
        });
        let count = fitting.count().max(1);
        open.truncate(count);
        let part = produce(producer, batch, open, None);
        let after = self.judge(&part, batch, turn, true).await?;
        self.idle
            .lock()
            .extend(Some(part.producer).filter(|producer| producer.is_usable()));
        Ok(after)
    }

    /// Waits for the reports of a part, and writes the answers. Kafka refuses a whole batch if one of
    /// its records is bad. So a refusal is a verdict only for a record that was alone in an isolated
    /// producer (I02).
    async fn judge(
        &self,
        part: &SentPart,
        batch: &mut [BatchSlot],
        turn: &TopicTurn<'_>,
        is_isolated: bool,
    ) -> Result<AfterPart, LinkFault> {
        let sizes = || messages(batch, &part.slots).map(|outgoing| outgoing.message.size());
        let (bytes, largest) = (sizes().sum::<u64>(), sizes().max().unwrap_or(0));
        // After a timeout the next part is smaller, but a record cannot be divided.
        let (began, timeout) = (
            Instant::now(),
            self.errors.settings.answer_timeout_for(largest),
        );
        let reports = part.producer.wait(&part.reports, began + timeout).await;
        let (mut refusal, mut blocked, mut fault, mut is_stuck) = (None, None, None, false);
        for (&index, report) in part.slots.iter().zip(reports) {
            match report {
                _ if batch.get(index).is_none_or(|slot| slot.answer.is_some()) => {}
                None => is_stuck = true,
                Some(Ok(())) => set_answer(batch, index, Answer::Accepted),
                Some(Err(Code::PurgeQueue | Code::PurgeInflight | Code::Fatal)) => {}
                Some(Err(code)) => match answer(code) {
                    Ok(answer) if code == Code::UnknownPartition => {
                        set_answer(batch, index, answer);
                    }
                    Ok(answer) if answer.is_final() => refusal = Some(answer),
                    Ok(answer) => blocked = Some(answer),
                    Err(new) => fault = Some(new),
                },
            }
        }
        let stopped = part.producer.stopped();
        if is_stuck {
            part.producer.retire();
            turn.reduce(bytes / 4, false);
            self.ask_cluster(|_| ()).await?;
            return Ok(AfterPart::Blocked(Answer::Unavailable(format!(
                "the cluster has not stored records of `{}` within {timeout:?}; check its disks, leaders and in-sync replicas",
                turn.topic
            ))));
        }
        if let Some(answer) = blocked {
            if stopped.is_some() {
                turn.reduce(turn.limit().unwrap_or(bytes), false);
            }
            return Ok(AfterPart::Blocked(answer));
        }
        if let Some(answer) = refusal {
            let is_alone = is_isolated && part.slots.len() == 1;
            if let Some(index) = part.slots.first().filter(|_| is_alone) {
                set_answer(batch, *index, answer);
                turn.reduce(bytes.max(4 << 10), false);
            } else {
                turn.reduce(bytes / 2, true);
            }
            return Ok(AfterPart::GoOn);
        }
        let is_open = |index: &usize| batch.get(*index).is_some_and(|slot| slot.answer.is_none());
        if !part.slots.iter().any(is_open) {
            if began.elapsed() < timeout / 4 {
                turn.grow();
            }
            return Ok(AfterPart::GoOn);
        }
        match (stopped, fault) {
            (Some(detail), _) => Ok(AfterPart::Stopped(detail)),
            (None, fault) => {
                Err(fault.unwrap_or_else(|| LinkFault::unavailable("the records were purged")))
            }
        }
    }

    /// Fails if the cluster refuses an idempotent producer. librdkafka asks for its id by itself.
    async fn check_producer_id(&self) -> Result<(), LinkFault> {
        let producer = self.shared_producer().await?;
        sleep(PRODUCER_ID_TIME).await;
        producer
            .stopped()
            .map_or(Ok(()), |why| Err(LinkFault::Unavailable(why)))
    }

    /// Why the cluster would refuse the topic or the partition.
    async fn why_missing(&self, test: &Outgoing) -> Result<Option<String>, LinkFault> {
        (self
            .has_producer_id
            .get_or_try_init(|| self.check_producer_id()))
        .await?;
        let (name, partition) = (test.message.topic.to_string(), record::partition(test));
        if name.contains(ProbeOptions::LEVEL) {
            return Ok(None);
        }
        self.ask_cluster(move |all| {
            let Some(topic) = all.topics().iter().find(|topic| topic.name() == name) else {
                return Some(
                    "the topic does not exist, or the user may not describe it".to_owned(),
                );
            };
            let exists = |number| topic.partitions().iter().any(|known| known.id() == number);
            let missing = partition.filter(|number| !exists(*number))?;
            Some(format!("the topic has no partition {missing}"))
        })
        .await
    }
}

impl Sender for KafkaSender {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async {
            let Some(first) = batch.first() else {
                return Ok(());
            };
            let mut turn = self.turns.join(&first.outgoing.message.topic);
            for slot in &mut *batch {
                let why = record::impossible(&slot.outgoing);
                slot.answer = why.map(|why| Answer::Refused(Refusal::Rejected, why));
            }
            let result = self.send_in_turn(batch, &mut turn).await;
            let interrupted = Some(Answer::Unanswered(Unanswered::Interrupted));
            let rest = result.clone().unwrap_or(interrupted);
            for slot in batch.iter_mut().filter(|slot| slot.answer.is_none()) {
                slot.answer.clone_from(&rest);
            }
            if result.is_err()
                && let Some(producer) = self.shared.lock().await.take()
            {
                // The session may keep this sender, but its messages go back to their lanes.
                producer.retire();
            }
            turn.end(rest);
            result.map(drop)
        })
    }

    fn probe<'a>(&'a self, test: &'a Outgoing) -> BoxFuture<'a, Result<Option<String>, LinkFault>> {
        Box::pin(self.why_missing(test))
    }

    fn lost(&self) -> BoxFuture<'_, LinkFault> {
        Box::pin(async {
            loop {
                sleep(Duration::from_secs(1)).await;
                // The first request may be on the connection that has just broken.
                if self.errors.take_unchecked()
                    && self.ask_cluster(|_| ()).await.is_err()
                    && let Err(fault) = self.ask_cluster(|_| ()).await
                {
                    return fault;
                }
            }
        })
    }
}

/// Hands records to a producer. `turn` is set if they are the last ones of their call.
fn produce(
    producer: Arc<KafkaProducer>,
    batch: &mut [BatchSlot],
    slots: Vec<usize>,
    turn: Option<&mut TopicTurn<'_>>,
) -> SentPart {
    let (reports, refused) = producer.produce(&messages(batch, &slots).collect::<Vec<_>>());
    let mut has_all = true;
    for (position, code) in refused {
        // librdkafka has looked at this record alone.
        match (answer(code), slots.get(position)) {
            (Ok(answer), Some(index)) if answer.is_final() => set_answer(batch, *index, answer),
            _ => has_all = false,
        }
    }
    if let Some(turn) = turn.filter(|_| has_all) {
        turn.handed_over();
    }
    SentPart {
        producer,
        slots,
        reports,
    }
}

/// The indexes of the slots without an answer.
fn open_slots(batch: &[BatchSlot]) -> Vec<usize> {
    let open = batch
        .iter()
        .enumerate()
        .filter(|(_, slot)| slot.answer.is_none());
    open.map(|(index, _)| index).collect()
}

fn messages<'a>(batch: &'a [BatchSlot], slots: &'a [usize]) -> impl Iterator<Item = &'a Outgoing> {
    slots
        .iter()
        .filter_map(|index| Some(&batch.get(*index)?.outgoing))
}

fn set_answer(batch: &mut [BatchSlot], index: usize, answer: Answer) {
    if let Some(slot) = batch.get_mut(index) {
        slot.answer = Some(answer);
    }
}

/// What the error of a record means. Only its code decides this (I01).
fn answer(code: Code) -> Result<Answer, LinkFault> {
    let detail = code.to_string();
    let refusal = match code {
        Code::TopicAuthorizationFailed => Refusal::Forbidden,
        // With the last two codes, the topic takes no record at all (I35).
        Code::UnknownTopic
        | Code::UnknownPartition
        | Code::UnknownTopicOrPartition
        | Code::InvalidTopic
        | Code::UnsupportedForMessageFormat => Refusal::NotFound,
        Code::MessageSizeTooLarge | Code::MessageBatchTooLarge => Refusal::TooLarge,
        Code::InvalidRecord
        | Code::InvalidMessage
        | Code::InvalidMessageSize
        | Code::InvalidTimestamp
        | Code::PolicyViolation => Refusal::Rejected,
        // These are about one partition, so the other topics go on (I35).
        Code::KafkaStorageError | Code::NotEnoughReplicas | Code::NotEnoughReplicasAfterAppend => {
            return Ok(Answer::Unavailable(detail));
        }
        Code::QueueFull | Code::ThrottlingQuotaExceeded => {
            return Err(LinkFault::Overloaded {
                detail,
                retry_after: None,
            });
        }
        _ => return Err(LinkFault::Unavailable(detail)),
    };
    Ok(Answer::Refused(refusal, detail))
}
