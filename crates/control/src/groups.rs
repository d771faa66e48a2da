//! Counting dead letters by binding, reason and topic.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, MessageId, Reason, StoreError, Timestamp, Topic};
use tokio::time::Instant;

use crate::scan::{DeadLetterReader, ReadOrder};
use crate::{Control, ControlError, ControlShared, DeadLetter, DeadLetterFilter};

/// How long a call reads dead letters for their topics.
const TIME_BUDGET: Duration = Duration::from_secs(1);
/// The memory for the topics of one group, in bytes. Further topics count as others.
const MAX_TOPIC_BYTES: usize = 256 << 10;
/// How many topics a group names.
const NAMED_TOPICS: usize = 5;

/// The dead letters of one binding that have the same reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetterGroup {
    /// The binding.
    pub binding: BindingKey,
    /// The reason.
    pub reason: Reason,
    /// How many there are.
    pub count: u64,
    /// How many of them were read. The other fields are about these, which are the newest.
    pub read: u64,
    /// The most frequent topics at the source, each with its count.
    pub topics: Vec<(Topic, u64)>,
    /// When the first and the last original of those arrived that are results of steps.
    pub step_originals: Option<(Timestamp, Timestamp)>,
}

/// Dead letters by binding and reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetterGroups {
    /// The largest group first.
    pub groups: Vec<DeadLetterGroup>,
    /// Whether the groups have every dead letter that matches the filter.
    pub is_complete: bool,
}

/// A group while its dead letters are read.
#[derive(Debug, Default)]
struct GroupCounter {
    read: u64,
    topics: BTreeMap<Topic, u64>,
    topic_bytes: usize,
    step_originals: Option<(Timestamp, Timestamp)>,
}

impl GroupCounter {
    fn add(&mut self, letter: &DeadLetter) {
        self.read += 1;
        let topic = &letter.stored.message.topic;
        if let Some(count) = self.topics.get_mut(topic) {
            *count += 1;
        } else if self.topic_bytes < MAX_TOPIC_BYTES {
            self.topic_bytes += topic.as_str().len() + size_of::<(Topic, u64)>();
            self.topics.insert(topic.clone(), 1);
        }
        if let Some(at) = letter.step_original().map(MessageId::created_at) {
            let (first, last) = self.step_originals.unwrap_or((at, at));
            self.step_originals = Some((first.min(at), last.max(at)));
        }
    }

    fn finish(self, binding: BindingKey, reason: Reason, count: Option<u64>) -> DeadLetterGroup {
        let mut topics = Vec::from_iter(self.topics);
        topics.sort_by_key(|(_, count)| Reverse(*count));
        topics.truncate(NAMED_TOPICS);
        DeadLetterGroup {
            binding,
            reason,
            count: count.unwrap_or_default().max(self.read),
            read: self.read,
            topics,
            step_originals: self.step_originals,
        }
    }
}

impl Control {
    /// Groups the dead letters that match `filter`. This reads messages for about a second; the
    /// counts are exact also if there are more, unless the filter asks for a topic or an id.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the store cannot be read.
    pub async fn groups(
        &self,
        filter: &DeadLetterFilter,
    ) -> Result<DeadLetterGroups, ControlError> {
        let shared = self.running()?;
        let bindings = shared.bindings(filter).await?;
        // Each known reason gets its share of the time, so that a large group hides no small one.
        let mut parts = BTreeMap::new();
        for binding in &bindings {
            let known = shared
                .runtime
                .store
                .dead_letter_reasons(binding)
                .into_iter();
            let mut reasons: Vec<_> = known.map(|(reason, _)| Some(reason)).collect();
            if reasons.is_empty() || filter.reason.is_some() {
                reasons = vec![filter.reason];
            }
            for reason in reasons {
                parts.insert((binding, reason.map(|it| it.as_str())), reason);
            }
        }
        let share = TIME_BUDGET / u32::try_from(parts.len().max(1)).unwrap_or(u32::MAX);
        let (mut groups, mut has_read_all) = (Vec::new(), true);
        for ((binding, _), reason) in parts {
            let filter = DeadLetterFilter {
                reason,
                ..filter.clone()
            };
            has_read_all &= shared
                .add_groups(binding, &filter, share, &mut groups)
                .await?;
        }
        groups.sort_by_key(|group| Reverse(group.count));
        let counted: u64 = groups.iter().map(|group| group.count).sum();
        let is_complete = has_read_all
            || !filter.reads_messages() && counted >= shared.count(&bindings, filter).await?;
        Ok(DeadLetterGroups {
            groups,
            is_complete,
        })
    }
}

impl ControlShared {
    /// Reads dead letters of one binding for the time `within`. Returns whether these were all.
    async fn add_groups(
        self: &Arc<Self>,
        binding: &BindingKey,
        filter: &DeadLetterFilter,
        within: Duration,
        groups: &mut Vec<DeadLetterGroup>,
    ) -> Result<bool, StoreError> {
        let (began, mut counters) = (Instant::now(), BTreeMap::new());
        let mut reader = DeadLetterReader::new(ReadOrder::NewestFirst, binding.clone());
        loop {
            let entries = reader.read(self, filter).await?.into_iter();
            for letter in entries.filter_map(|entry| entry.letter.ok()?) {
                let reason = letter.info.reason;
                let new = || (reason, GroupCounter::default());
                counters
                    .entry(reason.as_str())
                    .or_insert_with(new)
                    .1
                    .add(&letter);
            }
            if reader.is_at_end || began.elapsed() >= within {
                break;
            }
        }
        for (reason, counter) in counters.into_values() {
            let mut count = None;
            if !reader.is_at_end && !filter.reads_messages() {
                let mut which = filter.given_up();
                which.reason = Some(reason);
                count = Some(
                    self.runtime
                        .store
                        .count_dead_letters(binding, which)
                        .await?,
                );
            }
            groups.push(counter.finish(binding.clone(), reason, count));
        }
        Ok(reader.is_at_end)
    }
}
