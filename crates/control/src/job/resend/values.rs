//! Finds the retained messages in the archive that a resend must not replace (I08).
//!
//! The records of the store have the values that the destination has accepted. They lack those that a
//! route has read from the destination, a deletion from before the time of a binding, and everything from
//! before the records began.

use std::io;
use std::time::{Duration, Instant};

use bridge_core::{RetainedKey, RetainedRecords, StoredMessage, Timestamp, Topic};
use bridge_trail::{Archive, ArchiveQuery, ArchivedMessage};

use bridge_runtime::{BindingSpec, RouteSpec};

/// How often a job reads what the archive has got in the meantime.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// When each topic of one destination has last changed its value.
#[derive(Debug, Default)]
pub(super) struct LatestValues {
    /// Records that only this job has.
    times: RetainedRecords,
    /// Continues behind what was read.
    query: ArchiveQuery,
    read_at: Option<Instant>,
}

impl LatestValues {
    /// Remembers at most `limit` topics.
    pub(super) fn new(limit: u64) -> Self {
        Self {
            times: RetainedRecords::new(limit),
            ..Self::default()
        }
    }

    /// Reads the archive from `since` on, or from where the last call ended. This call blocks the thread.
    pub(super) fn refresh(
        &mut self,
        archive: &Archive,
        since: Timestamp,
        routes: &[RouteSpec],
        target: &BindingSpec,
    ) -> io::Result<()> {
        if self
            .read_at
            .is_some_and(|at| at.elapsed() < REFRESH_INTERVAL)
        {
            return Ok(());
        }
        self.query.since.get_or_insert(since);
        self.query.oldest_first = true;
        let query = self.query.clone();
        let mut scan = archive.scan(&query)?;
        while let Some(block) = scan.next_block()? {
            for (_, archived) in &block.messages {
                for route in routes.iter().filter(|route| route.takes_archived(archived)) {
                    self.add(route, archived, target);
                }
            }
            self.query.after = Some(block.end);
        }
        self.read_at = Some(Instant::now());
        Ok(())
    }

    /// Whether the destination has, or had, a later value for the topic of `stored`.
    pub(super) fn has_newer(
        &self,
        stored: &StoredMessage,
        route: &RouteSpec,
        target: &BindingSpec,
    ) -> bool {
        let topic = target.destination_topic(stored, &route.name);
        let key = topic.map(|topic| RetainedKey::in_session(0, &topic));
        key.is_some_and(|key| self.times.has_newer(key, stored.received))
    }

    fn add(&self, route: &RouteSpec, archived: &ArchivedMessage, target: &BindingSpec) {
        let (message, received) = (&archived.message, archived.received);
        if route.source == target.sink && message.retain {
            self.set(&message.topic, received);
        }
        for binding in &route.bindings {
            let is_known = binding.queue_key == target.queue_key && !message.payload.is_empty();
            if binding.sink == target.sink && binding.retain.apply(message) && !is_known {
                let stored = StoredMessage::new(
                    archived.id,
                    route.source.clone(),
                    received,
                    message.clone(),
                );
                if let Some(topic) = binding.destination_topic(&stored, &route.name) {
                    self.set(&topic, received);
                }
            }
        }
    }

    fn set(&self, topic: &Topic, at: Timestamp) {
        self.times.note(RetainedKey::in_session(0, topic), at, at);
    }
}
