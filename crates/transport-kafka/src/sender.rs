//! Produces records.
//!
//! librdkafka repeats a request after a lost connection or a new leader, and Kafka recognises the
//! repeat. Only after `answer_timeout` do the messages go back to their lanes.

use std::borrow::Cow;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bridge_core::{Answer, BoxFuture, Outgoing, Refusal, TemplateValue};
use bridge_transport_kit::{BatchSlot, LinkFault, ProbeOptions, Sender, headers};
use rdkafka::error::RDKafkaErrorCode as Code;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::metadata::Metadata;
use rdkafka::producer::{FutureProducer, FutureRecord, Producer as _};
use tokio::time::{Instant, sleep, timeout_at};

use crate::client::{self, ClientErrors, blocking, drop_elsewhere};
use crate::{KafkaSettings, NAME_RULE, is_topic_name, milliseconds, partition_number};

const PRODUCER: [(&str, &str); 6] = [
    ("acks", "all"),
    ("enable.idempotence", "true"),
    ("message.timeout.ms", "0"),
    // The same key has the same partition as with the Java client.
    ("partitioner", "murmur2_random"),
    // All messages wait for this time when a topic is unknown, because the cluster may be creating it.
    // The default is 30 s.
    ("topic.metadata.propagation.max.ms", "2000"),
    // For this time, a topic stays refused after somebody has created or allowed it. The default is 5 min.
    ("topic.metadata.refresh.interval.ms", "5000"),
];

type KafkaProducer = FutureProducer<ClientErrors>;

pub(crate) struct KafkaSender {
    errors: ClientErrors,
    /// `None` after a fault: the old producer must not send messages that are back in their lanes.
    producer: Mutex<Option<KafkaProducer>>,
}

impl KafkaSender {
    pub(crate) async fn connect(settings: Arc<KafkaSettings>) -> Result<Self, LinkFault> {
        let sender = Self {
            errors: ClientErrors::new(settings),
            producer: Mutex::default(),
        };
        sender.ask_cluster(|_| ()).await?;
        Ok(sender)
    }

    fn current(&self) -> MutexGuard<'_, Option<KafkaProducer>> {
        self.producer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn producer(&self) -> Result<KafkaProducer, LinkFault> {
        if let Some(producer) = &*self.current() {
            return Ok(producer.clone());
        }
        let (config, errors) = (
            client::config(&self.errors.settings, &PRODUCER).await?,
            self.errors.clone(),
        );
        let producer = blocking(move || config.create_with_context(errors))
            .await?
            .map_err(LinkFault::unavailable)?;
        Ok(self.current().get_or_insert(producer).clone())
    }

    fn end_producer(&self) {
        if let Some(producer) = self.current().take() {
            producer.purge(
                rdkafka::producer::PurgeConfig::default()
                    .queue()
                    .inflight()
                    .non_blocking(),
            );
            drop_elsewhere(producer);
        }
    }

    /// Succeeds if a broker answers. Naming a topic in the request could create it.
    async fn ask_cluster<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Metadata) -> T + Send + 'static,
    ) -> Result<T, LinkFault> {
        let (producer, timeout) = (self.producer().await?, self.errors.timeout());
        let answered = blocking(move || {
            producer
                .client()
                .fetch_metadata(None, timeout)
                .map(|all| read(&all))
        });
        answered.await?.map_err(|error| self.errors.explain(&error))
    }

    /// Why the cluster would refuse the topic or the partition.
    async fn why_missing(&self, test: &Outgoing) -> Result<Option<String>, LinkFault> {
        let (name, partition) = (
            test.message.topic.to_string(),
            test.parameter("partition").and_then(partition_number),
        );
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

    /// Kafka refuses all records that were sent together to one partition if one of them is bad.
    /// So refused records are sent again in halves, until each bad one is alone (I02).
    async fn send_all(&self, batch: &mut [BatchSlot]) -> Result<(), LinkFault> {
        for slot in &mut *batch {
            slot.answer =
                impossible(&slot.outgoing).map(|why| Answer::Refused(Refusal::Rejected, why));
        }
        let mut groups: Vec<Vec<&mut BatchSlot>> = vec![batch.iter_mut().collect()];
        while let Some(mut group) = groups.pop() {
            let mut refusal = self.produce(&mut group).await;
            if matches!(refusal, Err(LinkFault::Unavailable(_))) {
                // Some brokers do not accept a producer any more after they have refused a batch.
                self.end_producer();
                refusal = self.produce(&mut group).await;
            }
            let Some(refusal) = refusal? else { continue };
            group.retain(|slot| slot.answer.is_none());
            if !refusal.is_final() {
                for slot in group {
                    slot.answer = Some(refusal.clone());
                }
                break;
            }
            if let [slot] = group.as_mut_slice() {
                slot.answer = Some(refusal);
            } else {
                groups.push(group.split_off(group.len() / 2));
                groups.push(group);
            }
        }
        Ok(())
    }

    /// Produces the records that have no answer yet, and waits for their answers. A refusal that may
    /// be the fault of another record is returned, and its slots stay without an answer.
    async fn produce(&self, slots: &mut Vec<&mut BatchSlot>) -> Result<Option<Answer>, LinkFault> {
        let producer = self.producer().await?;
        slots.retain(|slot| slot.answer.is_none());
        // After a timeout the next batch is smaller, but a record cannot be divided.
        let largest = slots.iter().map(|slot| slot.outgoing.message.size()).max();
        let timeout = self
            .errors
            .settings
            .answer_timeout_for(largest.unwrap_or(0));
        let deadline = Instant::now() + timeout;
        // The records are prepared first, so that they all reach librdkafka within `linger.ms`.
        let keys: Vec<_> = slots.iter().map(|slot| key(&slot.outgoing)).collect();
        let records: Vec<_> = slots
            .iter()
            .zip(&keys)
            .map(|(slot, key)| record(&slot.outgoing, key.as_deref()))
            .collect();
        let reports: Vec<_> = records
            .into_iter()
            .map(|record| producer.send_result(record).map_err(|(error, _)| error))
            .collect();
        let (mut uncertain, mut fault, mut stuck) = (None, None, None);
        for (slot, report) in slots.iter_mut().zip(reports) {
            let (error, was_sent) = match report {
                Err(error) => (error, false),
                Ok(report) => match timeout_at(deadline, report).await {
                    Ok(Ok(Ok(_))) => {
                        slot.answer = Some(Answer::Accepted);
                        continue;
                    }
                    Ok(Ok(Err((error, _)))) => (error, true),
                    Ok(Err(_)) | Err(_) => {
                        stuck.get_or_insert_with(|| slot.outgoing.message.topic.clone());
                        continue;
                    }
                },
            };
            match answer(error.rdkafka_error_code().unwrap_or(Code::Fail)) {
                Ok(answer @ Answer::Refused(Refusal::Forbidden | Refusal::NotFound, _)) => {
                    slot.answer = Some(answer);
                }
                Ok(answer) if was_sent => uncertain = Some(answer),
                Ok(answer) => slot.answer = Some(answer),
                Err(new) => fault = fault.or(Some(new)),
            }
        }
        if let Some((_, words)) = producer.client().fatal_error() {
            return Err(LinkFault::Unavailable(words));
        }
        if let Some(topic) = stuck {
            self.ask_cluster(|_| ()).await?;
            let words = format!(
                "the cluster has not stored records of `{topic}` within {timeout:?}; check its disks, leaders and in-sync replicas"
            );
            self.end_producer();
            return Ok(Some(Answer::Unavailable(words)));
        }
        fault.map_or(Ok(uncertain), Err)
    }
}

impl Sender for KafkaSender {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async {
            self.send_all(batch)
                .await
                .inspect_err(|_| self.end_producer())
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

impl Drop for KafkaSender {
    fn drop(&mut self) {
        self.end_producer();
    }
}

/// Why no cluster can accept the message (I05).
fn impossible(outgoing: &Outgoing) -> Option<String> {
    if !is_topic_name(outgoing.message.topic.as_str()) {
        return Some(format!("not sent: {NAME_RULE}"));
    }
    let timestamp = outgoing.parameter("timestamp");
    if timestamp.is_some_and(|text| !text.is_empty() && milliseconds(text).is_none()) {
        return Some(
            "not sent: `timestamp` gives neither milliseconds since 1970 nor a time in RFC 3339"
                .to_owned(),
        );
    }
    let partition = outgoing
        .parameter("partition")
        .filter(|text| !text.is_empty())?;
    partition_number(partition)
        .is_none()
        .then(|| format!("not sent: `{partition}` is not the number of a partition"))
}

/// An empty text means no key. A key of zero bytes arrives here in base64.
fn key(outgoing: &Outgoing) -> Option<Cow<'_, [u8]>> {
    match outgoing.value("key")? {
        value if value.as_bytes().is_empty() => None,
        TemplateValue::Text(text) => Some(headers::to_bytes(text)),
        value => Some(value.as_bytes().into()),
    }
}

fn record<'a>(outgoing: &'a Outgoing, key: Option<&'a [u8]>) -> FutureRecord<'a, [u8], [u8]> {
    let message = &outgoing.message;
    let (mut all, mut is_tombstone) = (OwnedHeaders::new(), false);
    for (key, value) in headers::of(&message.properties) {
        is_tombstone |= key == crate::TOMBSTONE && message.payload.is_empty();
        all = all.insert(Header {
            key,
            value: Some(&*value),
        });
    }
    FutureRecord {
        topic: message.topic.as_str(),
        partition: outgoing.parameter("partition").and_then(partition_number),
        payload: (!is_tombstone).then_some(&message.payload),
        key,
        timestamp: outgoing.parameter("timestamp").and_then(milliseconds),
        headers: Some(all),
    }
}

/// What the error of a record means. Only its code decides this (I01).
fn answer(code: Code) -> Result<Answer, LinkFault> {
    let words = code.to_string();
    let refusal = match code {
        Code::TopicAuthorizationFailed => Refusal::Forbidden,
        Code::UnknownTopic | Code::UnknownPartition | Code::UnknownTopicOrPartition => {
            Refusal::NotFound
        }
        Code::MessageSizeTooLarge | Code::MessageBatchTooLarge => Refusal::TooLarge,
        Code::InvalidRecord
        | Code::InvalidMessage
        | Code::InvalidMessageSize
        | Code::InvalidTimestamp
        | Code::InvalidTopic
        | Code::PolicyViolation
        | Code::UnsupportedForMessageFormat => Refusal::Rejected,
        // These are about one partition, so the other topics go on (I35).
        Code::KafkaStorageError | Code::NotEnoughReplicas | Code::NotEnoughReplicasAfterAppend => {
            return Ok(Answer::Unavailable(words));
        }
        Code::QueueFull | Code::ThrottlingQuotaExceeded => {
            return Err(LinkFault::Overloaded {
                words,
                retry_after: None,
            });
        }
        _ => return Err(LinkFault::Unavailable(words)),
    };
    Ok(Answer::Refused(refusal, words))
}
