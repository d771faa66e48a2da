//! Which offsets may be committed. A commit covers all earlier records of its partition, so it waits
//! for the oldest record that has not settled (I07).

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use bridge_core::Topic;
use bridge_transport_kit::SettleState;

use crate::position::ReadPosition;

/// The positions behind the records of one partition that cannot be committed yet, the oldest first.
type Uncommitted = VecDeque<(ReadPosition, Arc<SettleState>)>;

#[derive(Debug, Default)]
pub(crate) struct Offsets(HashMap<(Topic, i32), Uncommitted>);

impl Offsets {
    pub(crate) fn add(
        &mut self,
        topic: Topic,
        partition: i32,
        next: ReadPosition,
        progress: Arc<SettleState>,
    ) {
        let records = self.0.entry((topic, partition)).or_default();
        if records.len() == records.capacity() {
            // Behind a record that is held for hours, only the last of each settled run matters.
            let mut all = Vec::from(std::mem::take(records));
            all.dedup_by(|later, earlier| {
                let both = earlier.1.is_settled() && later.1.is_settled();
                if both {
                    earlier.0 = later.0;
                }
                both
            });
            all.reserve(all.len());
            *records = all.into();
        }
        records.push_back((next, progress));
    }

    /// Removes the settled records at the front of each partition. Returns for each of these
    /// partitions the position at which reading would continue.
    pub(crate) fn take_settled(&mut self) -> impl Iterator<Item = (&Topic, i32, ReadPosition)> {
        self.0
            .iter_mut()
            .filter_map(|((topic, partition), records)| {
                let settled = records
                    .iter()
                    .take_while(|(_, progress)| progress.is_settled())
                    .count();
                let (last, _) = records.drain(..settled).next_back()?;
                Some((topic, *partition, last))
            })
    }

    /// Forgets a partition. Its next owner reads the records that have not settled.
    pub(crate) fn revoke(&mut self, topic: &str, partition: i32) {
        let records = Topic::parse(topic)
            .ok()
            .and_then(|topic| self.0.remove(&(topic, partition)));
        for (_, progress) in records.into_iter().flatten() {
            progress.withdraw();
        }
    }
}
