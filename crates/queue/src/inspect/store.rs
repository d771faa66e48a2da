//! A read-only store over a snapshot, for searches in a data folder.

use std::future::ready;
use std::sync::Arc;

use bridge_core::{
    BindingKey, DeadLetterSelector, DeliveryStore, Move, MoveResult, PutTarget, ReadFrom,
    ReadLimit, Seq, Store, StoreError, StoreFuture, StoreUsage, StoredEntry, StoredMessage, View,
};
use parking_lot::{Mutex, MutexGuard};

use super::snapshot::JournalSnapshot;

/// A store with the content of a snapshot. It refuses all changes.
#[derive(Debug)]
pub struct ReadOnlyStore(Mutex<JournalSnapshot>);

impl ReadOnlyStore {
    /// The store over `snapshot`.
    pub const fn new(snapshot: JournalSnapshot) -> Self {
        Self(Mutex::new(snapshot))
    }

    fn lock(&self) -> MutexGuard<'_, JournalSnapshot> {
        self.0.lock()
    }
}

fn refused<T: Send + 'static>() -> StoreFuture<T> {
    Box::pin(ready(Err(StoreError::Closed)))
}

impl DeliveryStore for ReadOnlyStore {
    fn put(&self, _: Arc<StoredMessage>, _: Vec<PutTarget>) -> StoreFuture<Seq> {
        refused()
    }

    fn resume(&self, _: &BindingKey) {}

    fn settle(&self, _: &BindingKey, _: &[Seq]) {}

    fn apply(&self, _: Move) -> StoreFuture<MoveResult> {
        refused()
    }

    fn read(
        &self,
        binding: &BindingKey,
        view: View,
        after: Option<Seq>,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        let page = self.lock().page(binding, view, after, limit);
        Box::pin(ready(Ok(page)))
    }

    fn usage(&self, binding: &BindingKey) -> StoreUsage {
        self.lock().usage(binding)
    }

    fn flush(&self) -> StoreFuture<()> {
        Box::pin(ready(Ok(())))
    }
}

impl Store for ReadOnlyStore {
    fn read_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        let page = self.lock().dead_letters(binding, which, from, limit);
        Box::pin(ready(Ok(page)))
    }

    fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> StoreFuture<u64> {
        let count = self.lock().count_dead_letters(binding, &which);
        Box::pin(ready(Ok(count)))
    }

    fn bindings(&self) -> Vec<BindingKey> {
        self.lock().bindings()
    }
}
