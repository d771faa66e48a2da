//! Remembers which retained messages are the newest while a route moves or a binding is retired.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, Hash};

use bridge_core::Timestamp;
use parking_lot::Mutex;

/// The most topics that are remembered; they take about 2 MiB. For further topics, a later fetch of
/// the retained messages corrects the destination.
const MAX_TOPICS: usize = 100_000;

/// When the newest retained message was received, by a hash of its `place`: the session and the
/// topic, and during a move also the queue.
#[derive(Debug, Default)]
pub(crate) struct NewestValues(Mutex<HashMap<u64, Timestamp>>);

impl NewestValues {
    pub(crate) fn insert(&self, place: impl Hash, received: Timestamp) {
        let mut values = self.0.lock();
        let key = values.hasher().hash_one(place);
        if values.len() < MAX_TOPICS {
            values.insert(key, received);
        }
    }

    pub(crate) fn get(&self, place: impl Hash) -> Option<Timestamp> {
        let values = self.0.lock();
        values.get(&values.hasher().hash_one(place)).copied()
    }

    pub(crate) fn clear(&self) {
        *self.0.lock() = HashMap::new();
    }
}
