//! Where a member begins to read a partition for which its group has no offset (I37).
//!
//! Kafka forgets a group that has had no member for a week, and also the offsets in a deleted topic. The bridge
//! keeps a copy of them. The library does not tell a new topic from the old one with its name, so the copy also
//! has a timestamp: no record with a later one is skipped.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use bridge_transport_kit::StartPosition;
use parking_lot::Mutex;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _, ConsumerContext};
use rdkafka::error::KafkaResult;
use rdkafka::metadata::MetadataTopic;
use rdkafka::{Offset, TopicPartitionList};
use serde::{Deserialize, Serialize};

/// How far a partition is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReadPosition {
    /// The offset of the next record.
    pub(crate) offset: i64,
    /// In milliseconds since 1970: the timestamp of the record before it, or else when the position was taken.
    pub(crate) timestamp: i64,
    /// Whether the bridge has read that record.
    pub(crate) is_behind_record: bool,
}

/// The positions by topic and partition.
pub(crate) type TopicPositions = BTreeMap<String, BTreeMap<i32, ReadPosition>>;

/// The bridge's copy of the offsets of its group.
#[derive(Debug)]
pub(crate) struct GroupPositions {
    known: Mutex<TopicPositions>,
    /// Where a topic begins that was never read.
    start: StartPosition,
}

impl ReadPosition {
    /// The offset at which reading goes on in a partition with these `offsets`; `None` means the oldest record.
    /// `first_since` is the offset of its first record that is not older than this position.
    fn resume_at(self, first_since: Option<i64>, offsets: Range<i64>) -> Option<i64> {
        match first_since {
            // No record can be skipped. librdkafka reports those that are deleted.
            _ if offsets.start >= self.offset => Some(self.offset),
            Some(first) if first < self.offset => Some(first),
            _ if self.is_behind_record => None,
            Some(_) => Some(self.offset),
            None => Some(self.offset).filter(|offset| *offset == offsets.end),
        }
    }
}

impl GroupPositions {
    pub(crate) const fn new(known: TopicPositions, start: StartPosition) -> Self {
        Self {
            known: Mutex::new(known),
            start,
        }
    }

    pub(crate) fn all(&self) -> TopicPositions {
        self.known.lock().clone()
    }

    pub(crate) fn set(&self, topic: &str, partition: i32, position: ReadPosition) {
        let mut known = self.known.lock();
        let partitions = known.entry(topic.to_owned()).or_default();
        partitions.insert(partition, position);
    }

    /// Commits offsets for the partitions of `topic` that have none: from the copy, or else as `start` says.
    /// With `auto.offset.reset=latest`, each restart before the first commit would skip more records. This blocks.
    pub(crate) fn commit_missing<C: ConsumerContext>(
        &self,
        consumer: &BaseConsumer<C>,
        topic: &str,
        timeout: Duration,
    ) -> KafkaResult<()> {
        let mut all = TopicPartitionList::new();
        let metadata = consumer.fetch_metadata(Some(topic), timeout)?;
        for partition in metadata.topics().iter().flat_map(MetadataTopic::partitions) {
            all.add_partition_offset(topic, partition.id(), Offset::End)?;
        }
        let committed = offsets(&consumer.committed_offsets(all.clone(), timeout)?)?;
        let copy = self.known.lock().get(topic).cloned().unwrap_or_default();
        let (mut since, mut beginnings) = (TopicPartitionList::new(), BTreeMap::new());
        for (partition, position) in copy.iter().filter(|it| !committed.contains_key(it.0)) {
            if all.find_partition(topic, *partition).is_some() {
                since.add_partition_offset(
                    topic,
                    *partition,
                    Offset::Offset(position.timestamp),
                )?;
            }
        }
        if since.count() > 0 {
            let first_since = offsets(&consumer.offsets_for_times(since, timeout)?)?;
            let mut oldest = all.clone();
            oldest.set_all_offsets(Offset::Beginning)?;
            let oldest = offsets(&consumer.offsets_for_times(oldest, timeout)?)?;
            for (partition, end) in offsets(&consumer.offsets_for_times(all, timeout)?)? {
                let position = copy
                    .get(&partition)
                    .filter(|_| !committed.contains_key(&partition));
                let first = first_since.get(&partition).copied();
                let start = oldest.get(&partition).copied().unwrap_or(0);
                let offset = position.and_then(|it| it.resume_at(first, start..end));
                beginnings.extend(offset.map(|offset| (partition, offset)));
            }
        } else if copy.is_empty() && committed.is_empty() && self.start == StartPosition::Latest {
            beginnings = offsets(&consumer.offsets_for_times(all, timeout)?)?;
        }
        if !beginnings.is_empty() {
            let mut list = TopicPartitionList::new();
            for (partition, offset) in &beginnings {
                list.add_partition_offset(topic, *partition, Offset::Offset(*offset))?;
            }
            consumer.commit(&list, CommitMode::Sync)?;
        }
        let timestamp = jiff::Timestamp::now().as_millisecond();
        for (partition, offset) in committed.into_iter().chain(beginnings) {
            // Another member may have read further.
            if copy
                .get(&partition)
                .is_none_or(|known| known.offset < offset)
            {
                self.set(
                    topic,
                    partition,
                    ReadPosition {
                        offset,
                        timestamp,
                        is_behind_record: false,
                    },
                );
            }
        }
        Ok(())
    }
}

/// The partitions of one topic that have an offset in this answer.
fn offsets(answer: &TopicPartitionList) -> KafkaResult<BTreeMap<i32, i64>> {
    let mut offsets = BTreeMap::new();
    for partition in answer.elements() {
        partition.error()?;
        if let Offset::Offset(offset) = partition.offset() {
            offsets.insert(partition.partition(), offset);
        }
    }
    Ok(offsets)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i37_a_copied_position_counts_only_as_far_as_the_partition_confirms_it() {
        for (case, is_behind_record, first_since, offsets, expected) in [
            ("its record is there", true, Some(49), 0..80, Some(49)),
            ("its record is deleted", true, Some(60), 60..80, Some(50)),
            ("a new topic", true, Some(0), 0..80, Some(0)),
            (
                "a new topic that begins with old records",
                true,
                Some(70),
                0..80,
                None,
            ),
            ("a new topic with only old records", true, None, 0..50, None),
            (
                "records have followed the start",
                false,
                Some(50),
                0..80,
                Some(50),
            ),
            (
                "nothing has followed the start",
                false,
                None,
                0..50,
                Some(50),
            ),
            (
                "only old records have followed the start",
                false,
                None,
                0..80,
                None,
            ),
        ] {
            let position = ReadPosition {
                offset: 50,
                timestamp: 0,
                is_behind_record,
            };
            assert_eq!(position.resume_at(first_since, offsets), expected, "{case}");
        }
    }
}
