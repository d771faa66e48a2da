//! Finds the topics that a user may describe, but not read (I27).
//!
//! The metadata of such a topic has no error, and the error of a consumer does not name its topic.
//! So a consumer that joins no group and commits nothing fetches the last record of each topic.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::TopicFilter;
use bridge_transport_kit::RefusedFilters;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode as Code};
use rdkafka::{ClientConfig, Offset, TopicPartitionList};

use crate::client::{ClientErrors, drop_elsewhere};

const ROUND: Duration = Duration::from_millis(10);

/// The topics whose fetch is refused, and whether a topic has no answer within `timeout`. Such a topic
/// stays as it was `before`. Fails if the user may not use the group. This blocks.
pub(crate) fn unreadable(
    config: &ClientConfig,
    errors: &ClientErrors,
    topics: &[&TopicFilter],
    before: &RefusedFilters,
    timeout: Duration,
) -> KafkaResult<(RefusedFilters, bool)> {
    let mut config = config.clone();
    config
        .set("enable.auto.commit", "false")
        .set("enable.partition.eof", "true")
        .set("fetch.wait.max.ms", "10")
        .set("max.partition.fetch.bytes", "1024")
        .remove("group.instance.id");
    let consumer = Arc::new(config.create_with_context(errors.apart())?);
    let found = fetch_ends(&consumer, topics, before, Instant::now() + timeout);
    drop_elsewhere(consumer);
    found
}

fn fetch_ends(
    consumer: &Arc<BaseConsumer<ClientErrors>>,
    topics: &[&TopicFilter],
    before: &RefusedFilters,
    deadline: Instant,
) -> KafkaResult<(RefusedFilters, bool)> {
    let (mut ends, mut open, mut refused) = (TopicPartitionList::new(), Vec::new(), Vec::new());
    for &topic in topics {
        ends.add_partition_offset(topic.as_str(), 0, Offset::OffsetTail(1))?;
        let queue = consumer.split_partition_queue(topic.as_str(), 0);
        open.extend(queue.map(|queue| (topic, queue)));
    }
    consumer.assign(&ends)?;
    while !open.is_empty() && Instant::now() < deadline {
        if let Some(Err(error)) = consumer.poll(ROUND)
            && error.rdkafka_error_code() == Some(Code::GroupAuthorizationFailed)
        {
            return Err(error);
        }
        open.retain(|(topic, queue)| match queue.poll(Duration::ZERO) {
            Some(Ok(_) | Err(KafkaError::PartitionEOF(_))) => false,
            Some(Err(KafkaError::MessageConsumption(code @ Code::TopicAuthorizationFailed))) => {
                refused.push((
                    (*topic).clone(),
                    format!("{code}; the user needs the right Read"),
                ));
                false
            }
            Some(Err(_)) | None => true,
        });
    }
    let is_open = |known: &TopicFilter| open.iter().any(|(topic, _)| *topic == known);
    refused.extend(before.iter().filter(|(known, _)| is_open(known)).cloned());
    Ok((refused, !open.is_empty()))
}
