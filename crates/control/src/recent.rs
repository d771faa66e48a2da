//! A map that remembers only the latest entries.

use std::collections::{HashMap, VecDeque};
use std::hash::Hash;

/// How many entries are remembered.
const CAPACITY: usize = 65_536;

/// The latest values by their keys. The oldest ones are removed.
#[derive(Debug)]
pub(crate) struct RecentMap<K, V> {
    by_key: HashMap<K, V>,
    in_order: VecDeque<K>,
}

impl<K, V> Default for RecentMap<K, V> {
    fn default() -> Self {
        Self {
            by_key: HashMap::new(),
            in_order: VecDeque::new(),
        }
    }
}

impl<K: Clone + Eq + Hash, V> RecentMap<K, V> {
    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.by_key.get(key)
    }

    pub(crate) fn insert(&mut self, key: K, value: V) {
        if self.by_key.insert(key.clone(), value).is_none() {
            self.in_order.push_back(key);
        }
        if self.in_order.len() > CAPACITY
            && let Some(oldest) = self.in_order.pop_front()
        {
            self.by_key.remove(&oldest);
        }
    }
}
