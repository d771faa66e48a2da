//! Values in the order of sending.

use std::collections::VecDeque;

use super::entry::SendOrder;

/// A list keeps at least this much room when it shrinks.
const MIN_CAPACITY: usize = 32;

/// A sorted map. Most positions are inserted at the end and removed from the start, and neither
/// needs a search.
///
/// There are two lists, so that this is also true when a message is stored: it moves from the start
/// of `in_memory` to the end of `stored`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct OrderedMap<T> {
    /// Both are sorted by their numbers.
    stored: VecDeque<(u64, T)>,
    in_memory: VecDeque<(u64, T)>,
}

impl<T> Default for OrderedMap<T> {
    fn default() -> Self {
        Self {
            stored: VecDeque::new(),
            in_memory: VecDeque::new(),
        }
    }
}

impl<T> OrderedMap<T> {
    pub(super) fn len(&self) -> usize {
        self.stored.len() + self.in_memory.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(super) fn first(&self) -> Option<&T> {
        let (_, value) = self.stored.front().or_else(|| self.in_memory.front())?;
        Some(value)
    }

    pub(super) fn values(&self) -> impl DoubleEndedIterator<Item = &T> {
        let all = self.stored.iter().chain(&self.in_memory);
        all.map(|(_, value)| value)
    }

    pub(super) fn get(&self, position: SendOrder) -> Option<&T> {
        let (list, number) = match position {
            SendOrder::Stored(seq) => (&self.stored, seq.get()),
            SendOrder::Memory(number) => (&self.in_memory, number),
        };
        list.get(search(list, number).ok()?).map(|(_, value)| value)
    }

    /// Adds a value, or replaces the one at this position.
    pub(super) fn insert(&mut self, position: SendOrder, value: T) {
        let (list, number) = self.list_of(position);
        let at = search(list, number).inspect(|at| drop(list.remove(*at)));
        list.insert(at.unwrap_or_else(|at| at), (number, value));
    }

    pub(super) fn remove(&mut self, position: SendOrder) {
        let (list, number) = self.list_of(position);
        if let Ok(at) = search(list, number) {
            list.remove(at);
        }
        let needed = list.len().max(MIN_CAPACITY);
        if list.capacity() > 4 * needed {
            list.shrink_to(2 * needed);
        }
    }

    const fn list_of(&mut self, position: SendOrder) -> (&mut VecDeque<(u64, T)>, u64) {
        match position {
            SendOrder::Stored(seq) => (&mut self.stored, seq.get()),
            SendOrder::Memory(number) => (&mut self.in_memory, number),
        }
    }
}

/// Like a binary search, but tries both ends first.
fn search<T>(list: &VecDeque<(u64, T)>, number: u64) -> Result<usize, usize> {
    match list.front().zip(list.back()) {
        Some(((lowest, _), _)) if *lowest == number => Ok(0),
        Some((_, (highest, _))) if *highest < number => Err(list.len()),
        _ => list.binary_search_by_key(&number, |(number, _)| *number),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bridge_core::Seq;
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    #[test]
    fn the_map_behaves_like_a_b_tree_and_frees_unused_capacity() {
        let mut random = StdRng::seed_from_u64(1);
        let (mut map, mut model) = (OrderedMap::default(), BTreeMap::new());
        for step in 0..3_000 {
            let position = match (random.random(), random.random_range(0..400)) {
                (true, number) => SendOrder::Stored(Seq::new(number)),
                (false, number) => SendOrder::Memory(number),
            };
            assert_eq!(map.get(position), model.get(&position));
            if random.random_bool(0.7) {
                map.insert(position, step);
                model.insert(position, step);
            } else {
                map.remove(position);
                model.remove(&position);
            }
            assert_eq!(
                (map.len(), map.first()),
                (model.len(), model.values().next())
            );
        }
        assert!(map.values().eq(model.values()));
        for position in model.into_keys() {
            map.remove(position);
        }
        assert!(map.is_empty() && map.stored.capacity() <= 4 * MIN_CAPACITY);
    }
}
