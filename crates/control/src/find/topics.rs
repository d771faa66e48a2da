//! Groups the messages of a search by their topic, to show which device has fallen silent.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;

use bridge_core::{MessageId, Timestamp, Topic};
use bridge_trail::TrailQuery;
use tokio::sync::OwnedMutexGuard;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::cursor::FindCursor;
use super::{FoundPage, MessageFilter, MessageState};
use crate::{Control, ControlError};

/// The memory for the topics of one pass, in bytes (I34). A search with more topics reads its messages several times.
const MAX_TABLE_BYTES: usize = 12 << 20;
/// What a topic costs in the table apart from its text, also while the table grows.
const TOPIC_OVERHEAD: usize = 100;
/// How many waiting messages are read at once.
const PAGE_SIZE: usize = 1_000;

/// The messages of one topic.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicActivity {
    /// When the latest one was received.
    pub last_received: Timestamp,
    /// Their topic at the source.
    pub topic: String,
    /// The id of the latest one.
    pub last_id: MessageId,
    /// How many there are. A message counts once for each of its bindings.
    pub count: u64,
}

/// The result of [`Control::count_topics`].
#[derive(Debug, Clone, Default)]
pub struct SilentTopics {
    /// The topics that have been silent for the longest time, in this order.
    pub topics: Vec<TopicActivity>,
    /// The number of all topics.
    pub total: u64,
    /// What the search could not see. It has no messages.
    pub coverage: FoundPage,
}

/// The topics of one pass: those whose hash is `part` modulo `parts`.
struct TopicTable {
    hasher: RandomState,
    part: u64,
    parts: u64,
    topics: HashMap<Box<str>, (u64, Timestamp, MessageId)>,
    /// The bytes that are left; `None` if the topics do not fit.
    room: Option<usize>,
}

impl Control {
    /// Counts the messages of `filter` for each topic, and returns the `most` topics whose latest message is the
    /// oldest. What a redrive, a resend or the timer of a step has made does not count, because no device has sent
    /// it then. `filter` must not select by content.
    ///
    /// # Errors
    ///
    /// As for [`Self::find`], and [`ControlError::Failed`] if the trail cannot be read.
    pub async fn count_topics(
        &self,
        filter: &MessageFilter,
        most: usize,
    ) -> Result<SilentTopics, ControlError> {
        let turn = Arc::new(self.running()?.searching_content.clone().lock_owned().await);
        let (hasher, mut found) = (RandomState::new(), SilentTopics::default());
        // A part that does not fit is divided in two.
        let mut left = vec![(0, 1)];
        while let Some((part, parts)) = left.pop() {
            let table = TopicTable::new(hasher.clone(), (part, parts), MAX_TABLE_BYTES);
            let table = self
                .fill(table, filter, turn.clone(), &mut found.coverage)
                .await?;
            if table.room.is_some() {
                table.add_to(&mut found, most);
            } else {
                left.extend([(part, 2 * parts), (part + parts, 2 * parts)]);
            }
        }
        Ok(found)
    }

    async fn fill(
        &self,
        mut table: TopicTable,
        filter: &MessageFilter,
        turn: Arc<OwnedMutexGuard<()>>,
        coverage: &mut FoundPage,
    ) -> Result<TopicTable, ControlError> {
        *coverage = FoundPage::default();
        let shared = self.running()?;
        // Only the store knows which dead letters are still there. Otherwise the trail has them too.
        let is_of_store = filter.names_entries() || filter.state == Some(MessageState::DeadLetter);
        let end = filter.state.map(MessageState::end);
        let reads_trail = !is_of_store && end != Some(None) && !shared.runtime.trail.is_off();
        let mut cursor = Some(FindCursor::default());
        while let Some(from) = cursor.take().filter(|_| table.room.is_some()) {
            let mut page = self.locate_stored(filter, PAGE_SIZE, Some(&from)).await?;
            for found in std::mem::take(&mut page.messages) {
                let is_in_trail = reads_trail
                    && found.place.state() == MessageState::DeadLetter
                    && page.trail_begins.is_some_and(|it| it <= found.received);
                if !is_in_trail && !found.is_emitted && (found.cause.is_none() || is_of_store) {
                    table.add(&found.topic, found.received, found.id);
                }
            }
            cursor = page.next.take();
            coverage.damaged += page.damaged;
            coverage.store_problem = page.store_problem.or(coverage.store_problem.take());
            (coverage.trail_is_off, coverage.trail_begins) = (page.trail_is_off, page.trail_begins);
        }
        if !reads_trail || table.room.is_none() {
            return Ok(table);
        }
        coverage.trail_is_late = !shared.flush_trail().await;
        let query = TrailQuery {
            end: end.flatten(),
            ..filter.which.clone()
        };
        // After the client has disconnected, the thread ends at its next message. It keeps the turn until then.
        let (trail, abandoned) = (shared.runtime.trail.clone(), CancellationToken::new());
        let _guard = abandoned.clone().drop_guard();
        let read = spawn_blocking(move || {
            let _turn = turn;
            let damaged = trail.visit(&query, |record| {
                if record.cause.is_none() && !record.is_resent && !record.is_emitted() {
                    let (received, _) = record.true_times(&query.clock);
                    let id = record.original.unwrap_or(record.id);
                    table.add(&record.message_path.topic, received, id);
                }
                table.room.is_some() && !abandoned.is_cancelled()
            })?;
            Ok::<_, std::io::Error>((table, damaged, trail.gaps(query.since, query.until)?))
        });
        let failed = |why: String| ControlError::Failed(format!("the trail cannot be read: {why}"));
        let read = read.await.map_err(|it| failed(it.to_string()))?;
        let (table, damaged, missing) = read.map_err(|it| failed(it.to_string()))?;
        coverage.damaged += damaged;
        coverage.trail_is_incomplete = missing.is_incomplete;
        coverage.trail_gaps = missing.gaps;
        Ok(table)
    }
}

impl TopicTable {
    fn new(hasher: RandomState, (part, parts): (u64, u64), bytes: usize) -> Self {
        Self {
            hasher,
            part,
            parts,
            topics: HashMap::new(),
            room: Some(bytes),
        }
    }

    fn add(&mut self, topic: &Topic, received: Timestamp, id: MessageId) {
        let topic = topic.as_str();
        if let Some((count, last_received, last_id)) = self.topics.get_mut(topic) {
            *count += 1;
            (*last_received, *last_id) = (received, id).max((*last_received, *last_id));
        } else if self.hasher.hash_one(topic) % self.parts == self.part {
            self.room = (self.room).and_then(|it| it.checked_sub(topic.len() + TOPIC_OVERHEAD));
            self.topics
                .extend(self.room.map(|_| (topic.into(), (1, received, id))));
        }
    }

    /// Adds these topics to those of the other parts, and keeps the `most` that are silent for the longest time.
    fn add_to(self, found: &mut SilentTopics, most: usize) {
        found.total += self.topics.len() as u64;
        let shorten = |topics: &mut Vec<TopicActivity>| {
            topics.sort_unstable();
            topics.truncate(most);
        };
        for (topic, (count, last_received, last_id)) in self.topics {
            found.topics.push(TopicActivity {
                last_received,
                topic: topic.into(),
                last_id,
                count,
            });
            if found.topics.len() > 2 * most {
                shorten(&mut found.topics);
            }
        }
        shorten(&mut found.topics);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_many_topics_together_give_the_same_result_as_one_table() {
        let hasher = RandomState::new();
        let table = |part, bytes| {
            let mut table = TopicTable::new(hasher.clone(), part, bytes);
            for number in 0..3_000 {
                let received = Timestamp::from_millis(number * 7 % 3_001);
                let topic = Topic::parse(&format!("t/{}", number % 1_000)).unwrap();
                table.add(&topic, received, MessageId::new(received, [0; 10]));
            }
            table
        };
        assert_eq!(table((0, 1), 50_000).room, None);
        let (mut whole, mut in_parts) = (SilentTopics::default(), SilentTopics::default());
        table((0, 1), usize::MAX).add_to(&mut whole, 10);
        for part in [(0, 4), (2, 4), (1, 2)] {
            table(part, 80_000).add_to(&mut in_parts, 10);
        }
        assert_eq!((in_parts.total, &in_parts.topics), (1_000, &whole.topics));
        assert!(whole.topics.len() == 10 && whole.topics.iter().all(|it| it.count == 3));
    }
}
