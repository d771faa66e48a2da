//! Finds the retained messages in the archive that a resend must not replace (I08).
//!
//! A binding knows the values that it has sent itself. It does not know those of other bindings, those
//! that a route has read from the destination, or a deletion from before its time.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::time::{Duration, Instant};

use bridge_core::{StoredMessage, Timestamp, Topic};
use bridge_trail::{Archive, ArchiveQuery, ArchivedMessage};

use bridge_runtime::{BindingSpec, RouteSpec};

/// How often a job reads what the archive has got in the meantime.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// With more topics, every value counts as replaced. Each takes about 20 bytes.
const MAX_TOPICS: usize = 400_000;

/// When each topic of one destination has last changed its value.
#[derive(Debug, Default)]
pub(super) struct LatestValues {
    /// By the hash of the topic.
    times: HashMap<u64, Timestamp>,
    hasher: RandomState,
    /// Continues behind what was read.
    query: ArchiveQuery,
    read_at: Option<Instant>,
}

impl LatestValues {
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
        let latest = topic.and_then(|topic| self.times.get(&self.hasher.hash_one(&topic)));
        self.times.len() >= MAX_TOPICS || latest.is_some_and(|at| *at > stored.received)
    }

    fn add(&mut self, route: &RouteSpec, archived: &ArchivedMessage, target: &BindingSpec) {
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

    fn set(&mut self, topic: &Topic, at: Timestamp) {
        if self.times.len() < MAX_TOPICS {
            let latest = self.times.entry(self.hasher.hash_one(topic)).or_insert(at);
            *latest = at.max(*latest);
        }
    }
}
