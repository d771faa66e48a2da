//! A store in memory that implements only the contract of [`Store`], for tests of code that uses a
//! store.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard};

use bridge_core::{
    BindingKey, DeadLetterInfo, DeadLetterSelector, DeferInfo, DeliveryStore, Move, MoveResult,
    Placement, PutTarget, Quantity, ReadFrom, ReadLimit, Reason, Seq, Store, StoreError,
    StoreFuture, StoreUsage, StoredEntry, StoredMessage, View,
};

/// Keeps everything until it is dropped, and answers at once.
#[derive(Debug, Default)]
pub struct MemoryStore(Mutex<MemoryStoreState>);

#[derive(Debug, Default)]
struct MemoryStoreState {
    last: u64,
    bindings: HashMap<BindingKey, BindingViews>,
    /// The error with which puts and moves fail at the moment.
    failing: Option<StoreError>,
}

#[derive(Debug, Default)]
struct BindingViews {
    queue: BTreeMap<Seq, Arc<StoredMessage>>,
    deferred: BTreeMap<Seq, (Arc<StoredMessage>, DeferInfo)>,
    dead: BTreeMap<Seq, (Arc<StoredMessage>, DeadLetterInfo)>,
    /// Whether a put has failed and `resume` was not called since.
    behind: bool,
}

impl MemoryStore {
    /// An empty store.
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes puts and moves fail with `error`, or work again.
    pub fn set_failing(&self, error: Option<StoreError>) {
        self.inner().failing = error;
    }

    fn inner(&self) -> MutexGuard<'_, MemoryStoreState> {
        self.0.lock().unwrap()
    }
}

impl MemoryStoreState {
    fn next(&mut self) -> Seq {
        self.last += 1;
        Seq::new(self.last)
    }

    fn stored_entry(&self, binding: &BindingKey, view: View) -> Vec<StoredEntry> {
        let views = self.bindings.get(binding);
        views.map_or_else(Vec::new, |views| views.stored_entry(view))
    }

    /// The dead letters that match `which`.
    fn matching(&self, binding: &BindingKey, which: DeadLetterSelector) -> Vec<StoredEntry> {
        let mut all = self.stored_entry(binding, View::DeadLetters);
        let taken = |stored_entry: &StoredEntry| {
            stored_entry
                .dead_letter
                .as_ref()
                .is_some_and(|i| which.matches(i))
        };
        all.retain(taken);
        all
    }

    fn put(&mut self, message: &Arc<StoredMessage>, to: &[PutTarget]) -> Result<Seq, StoreError> {
        let behind = to.iter().any(|to| {
            let views = self.bindings.get(&to.binding);
            views.is_some_and(|views| views.behind)
        });
        let failure = if behind {
            Some(StoreError::Behind)
        } else {
            self.failing.clone()
        };
        if let Some(failure) = failure {
            for to in to {
                self.bindings.entry(to.binding.clone()).or_default().behind = true;
            }
            return Err(failure);
        }
        let seq = self.next();
        for PutTarget { binding, placement } in to {
            let views = self.bindings.entry(binding.clone()).or_default();
            match placement {
                Placement::Queue => drop(views.queue.insert(seq, message.clone())),
                Placement::Deferred(info) => {
                    let deferred = (message.clone(), info.clone());
                    views.deferred.insert(seq, deferred);
                }
                Placement::DeadLetter(info) => {
                    let dead = (message.clone(), info.clone());
                    views.dead.insert(seq, dead);
                }
            }
        }
        Ok(seq)
    }

    fn change(&mut self, change: Move) -> Result<MoveResult, StoreError> {
        if let Some(failure) = &self.failing {
            return Err(failure.clone());
        }
        let next = self.next();
        let (Move::Defer { binding, seq, .. }
        | Move::DeadLetter { binding, seq, .. }
        | Move::Redrive { binding, seq, .. }
        | Move::Delete { binding, seq }) = &change;
        let seq = *seq;
        let Some(views) = self.bindings.get_mut(binding) else {
            return Ok(MoveResult::NotFound);
        };
        let found = match &change {
            Move::Defer { .. } | Move::DeadLetter { .. } => {
                let deferred = views.deferred.remove(&seq).map(|(message, _)| message);
                deferred.or_else(|| views.queue.remove(&seq))
            }
            Move::Redrive { .. } | Move::Delete { .. } => {
                views.dead.remove(&seq).map(|(message, _)| message)
            }
        };
        let Some(message) = found else {
            return Ok(MoveResult::NotFound);
        };
        let mut now = seq;
        match change {
            Move::Defer { info, .. } => drop(views.deferred.insert(seq, (message, info))),
            Move::DeadLetter { info, .. } => drop(views.dead.insert(seq, (message, info))),
            Move::Redrive { id, .. } => {
                now = next;
                let redriven = StoredMessage::clone(&message).redriven(id);
                views.queue.insert(now, Arc::new(redriven));
            }
            Move::Delete { .. } => {}
        }
        Ok(MoveResult::Done { seq: now })
    }
}

impl BindingViews {
    fn usage(&self) -> StoreUsage {
        let queue = self.queue.values();
        let deferred = self.deferred.values();
        let dead = self.dead.values();
        StoreUsage {
            queue: quantity(queue.map(|stored| stored.message.size())),
            deferred: quantity(deferred.map(|(stored, _)| stored.message.size())),
            dead_letters: quantity(dead.map(|(stored, info)| stored.message.size() + info.size())),
            oldest: self.queue.values().next().map(|message| message.received),
            first: self.queue.keys().next().copied(),
            ..StoreUsage::default()
        }
    }

    fn stored_entry(&self, view: View) -> Vec<StoredEntry> {
        let seat = |seq: &Seq, message: &Arc<StoredMessage>| StoredEntry {
            seq: *seq,
            message: Ok(message.clone()),
            deferred: None,
            dead_letter: None,
            replica: None,
        };
        match view {
            View::Queue => self.queue.iter().map(|(seq, m)| seat(seq, m)).collect(),
            View::Deferred => {
                let deferred = self.deferred.iter();
                let with = |(seq, (message, info)): (&Seq, &(_, DeferInfo))| StoredEntry {
                    deferred: Some(info.clone()),
                    ..seat(seq, message)
                };
                deferred.map(with).collect()
            }
            View::DeadLetters => {
                let dead = self.dead.iter();
                let with = |(seq, (message, info)): (&Seq, &(_, DeadLetterInfo))| StoredEntry {
                    dead_letter: Some(info.clone()),
                    ..seat(seq, message)
                };
                dead.map(with).collect()
            }
        }
    }
}

fn quantity(sizes: impl Iterator<Item = u64>) -> Quantity {
    sizes.fold(Quantity::default(), |sum, size| Quantity {
        entries: sum.entries + 1,
        bytes: sum.bytes + size,
    })
}

/// As many entries as fit, but at least one.
fn page(all: Vec<StoredEntry>, limit: ReadLimit) -> Vec<StoredEntry> {
    let mut room = limit.bytes;
    let mut page: Vec<StoredEntry> = Vec::new();
    for stored_entry in all {
        if !page.is_empty() && (page.len() >= limit.entries || stored_entry.size() > room) {
            break;
        }
        room = room.saturating_sub(stored_entry.size());
        page.push(stored_entry);
    }
    page
}

fn ready<T: Send + 'static>(result: Result<T, StoreError>) -> StoreFuture<T> {
    Box::pin(std::future::ready(result))
}

impl DeliveryStore for MemoryStore {
    fn put(&self, message: Arc<StoredMessage>, to: Vec<PutTarget>) -> StoreFuture<Seq> {
        ready(self.inner().put(&message, &to))
    }

    fn resume(&self, binding: &BindingKey) {
        if let Some(views) = self.inner().bindings.get_mut(binding) {
            views.behind = false;
        }
    }

    fn settle(&self, binding: &BindingKey, done: &[Seq]) {
        if let Some(views) = self.inner().bindings.get_mut(binding) {
            for seq in done {
                views.queue.remove(seq);
                views.deferred.remove(seq);
            }
        }
    }

    fn apply(&self, change: Move) -> StoreFuture<MoveResult> {
        ready(self.inner().change(change))
    }

    fn read(
        &self,
        binding: &BindingKey,
        view: View,
        after: Option<Seq>,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        let mut all = self.inner().stored_entry(binding, view);
        all.retain(|stored_entry| Some(stored_entry.seq) > after);
        ready(Ok(page(all, limit)))
    }

    fn usage(&self, binding: &BindingKey) -> StoreUsage {
        let inner = self.inner();
        let views = inner.bindings.get(binding);
        views.map_or_else(StoreUsage::default, BindingViews::usage)
    }

    fn flush(&self) -> StoreFuture<()> {
        ready(Ok(()))
    }
}

impl Store for MemoryStore {
    fn read_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        let mut all = self.inner().matching(binding, which);
        match from {
            ReadFrom::After(after) => all.retain(|stored_entry| Some(stored_entry.seq) > after),
            ReadFrom::Before(before) => {
                all.retain(|stored_entry| before.is_none_or(|before| stored_entry.seq < before));
                all.reverse();
            }
        }
        ready(Ok(page(all, limit)))
    }

    fn count_dead_letters_by_reason(
        &self,
        binding: &BindingKey,
    ) -> StoreFuture<Vec<(Reason, u64)>> {
        let all = self.inner().matching(binding, DeadLetterSelector::ALL);
        let infos = all.into_iter().filter_map(|entry| entry.dead_letter);
        ready(Ok(infos.map(|info| (info.reason, 1)).collect()))
    }

    fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> StoreFuture<u64> {
        ready(Ok(self.inner().matching(binding, which).len() as u64))
    }

    fn bindings(&self) -> Vec<BindingKey> {
        let inner = self.inner();
        let waiting = inner
            .bindings
            .iter()
            .filter(|(_, views)| views.queue.len() + views.deferred.len() + views.dead.len() > 0);
        waiting.map(|(key, _)| key.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store_conformance::StoreUnderTest;

    impl StoreUnderTest for MemoryStore {
        fn store(&self) -> &dyn Store {
            self
        }

        fn set_failing(&mut self, failing: bool) -> bool {
            let full = StoreError::Full {
                place: "memory".to_owned(),
            };
            MemoryStore::set_failing(self, failing.then_some(full));
            true
        }
    }

    crate::store_conformance_tests!(MemoryStore::new());
}
