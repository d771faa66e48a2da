//! The two stores of a replica as one: its own queues, and those of the exclusive sessions.

use std::collections::BTreeSet;
use std::sync::Arc;

use bridge_core::{
    BindingKey, BoxFuture, DeadLetterSelector, DeliveryStore, Exchanges, Move, MoveResult, Name,
    PeerReplica, PutTarget, QueueOwnership, ReadFrom, ReadLimit, Reason, Replicas, RetainedRecords,
    RetainedStore, Seq, Store, StoreError, StoreFuture, StoreResources, StoreUsage, StoredEntry,
    StoredMessage, Timestamp, Topic, View,
};
use bridge_queue_postgres::{QueueDatabase, QueueOwner, SharedStore};
use bridge_runtime::{QueueNames, merge_pages};
use futures_util::future::try_join_all;
use parking_lot::RwLock;

/// The queues of this process.
#[derive(Debug)]
pub(super) struct ReplicaQueues {
    pub(super) database: Arc<dyn QueueDatabase>,
    /// The owner of `own`.
    pub(super) owner: QueueOwner,
    pub(super) own: Arc<SharedStore>,
    /// The queues of the exclusive sessions, if there are any.
    pub(super) pair: Option<Arc<SharedStore>>,
    /// The routes that read from exclusive sessions.
    pub(super) exclusive: RwLock<BTreeSet<Name>>,
    /// A queue belongs to the store of the route that sends it.
    pub(super) names: RwLock<Arc<QueueNames>>,
    /// The owner of dead letters that were redriven on standby: the active replica adopts them.
    pub(super) redriven: QueueOwner,
}

impl ReplicaQueues {
    pub(super) fn stores(&self) -> impl Iterator<Item = &Arc<SharedStore>> {
        self.pair.iter().chain([&self.own])
    }

    /// Whether bindings may still have entries of queues that were lost.
    pub(super) fn is_stale(&self) -> bool {
        self.stores().any(|store| store.is_stale())
    }

    /// Whether new messages of a binding go to the active replica, which is another one.
    fn is_on_standby(&self, binding: &BindingKey) -> bool {
        let pair = self.pair.as_deref();
        pair.is_some_and(|pair| !pair.is_open() && std::ptr::eq(self.of(binding), pair))
    }

    /// The store for new messages of a binding.
    fn of(&self, binding: &BindingKey) -> &SharedStore {
        let exclusive = self.exclusive.read();
        let names = self.names.read();
        match &self.pair {
            Some(pair) if exclusive.contains(names.route(binding)) => pair,
            _ => &self.own,
        }
    }

    /// The stores in which messages of a binding wait. There are two if the session of the route was
    /// or is exclusive, but not both.
    fn holding(&self, binding: &BindingKey) -> impl Iterator<Item = &Arc<SharedStore>> {
        self.stores().filter(|store| {
            let StoreUsage {
                queue, deferred, ..
            } = store.usage(binding);
            queue.entries + deferred.entries > 0
        })
    }
}

impl DeliveryStore for ReplicaQueues {
    fn put(&self, message: Arc<StoredMessage>, to: Vec<PutTarget>) -> StoreFuture<Seq> {
        // All bindings of a message read from the same session.
        let store = to.first().map_or(&*self.own, |to| self.of(&to.binding));
        store.put(message, to)
    }

    fn resume(&self, binding: &BindingKey) {
        self.stores().for_each(|store| store.resume(binding));
    }

    fn settle(&self, binding: &BindingKey, done: &[Seq]) {
        // Each ignores what it does not have.
        self.stores().for_each(|store| store.settle(binding, done));
    }

    fn apply(&self, change: Move) -> StoreFuture<MoveResult> {
        match change {
            Move::Defer {
                ref binding, seq, ..
            }
            | Move::DeadLetter {
                ref binding, seq, ..
            } => {
                let mut stores = self.stores();
                let store = stores.find(|store| store.has_entry(binding, seq));
                let store = store.map_or_else(|| self.of(binding), |store| &**store);
                store.apply(change)
            }
            Move::Redrive { binding, seq, id } if self.is_on_standby(&binding) => {
                let (database, to) = (self.database.clone(), self.redriven.clone());
                Box::pin(async move { database.redrive_for(&to, &binding, seq, id).await })
            }
            // All replicas have the same dead letters.
            Move::Delete { ref binding, .. } if self.is_on_standby(binding) => {
                self.own.apply(change)
            }
            Move::Redrive { ref binding, .. } | Move::Delete { ref binding, .. } => {
                self.of(binding).apply(change)
            }
        }
    }

    fn read(
        &self,
        binding: &BindingKey,
        view: View,
        after: Option<Seq>,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        if view == View::DeadLetters {
            return self.own.read(binding, view, after, limit);
        }
        let holding = self.holding(binding);
        let mut pages: Vec<_> = holding
            .map(|store| store.read(binding, view, after, limit))
            .collect();
        match (pages.pop(), pages.is_empty()) {
            (None, _) => self.of(binding).read(binding, view, after, limit),
            (Some(page), true) => page,
            (Some(page), false) => {
                pages.push(page);
                Box::pin(async move {
                    Ok(merge_pages(
                        try_join_all(pages).await?,
                        ReadFrom::After(after),
                    ))
                })
            }
        }
    }

    fn usage(&self, binding: &BindingKey) -> StoreUsage {
        let mut all = StoreUsage::default();
        for usage in self.stores().map(|store| store.usage(binding)) {
            all += usage;
        }
        all
    }

    fn flush(&self) -> StoreFuture<()> {
        // On standby there is nothing to write.
        let open = self.stores().filter(|store| store.is_open());
        let all: Vec<_> = open.map(|store| store.flush()).collect();
        Box::pin(async move {
            for flushed in all {
                flushed.await?;
            }
            Ok(())
        })
    }

    fn retained_store(&self) -> &dyn RetainedStore {
        self
    }

    /// Only the exclusive sessions have one owner that outlasts a process.
    fn exchanges(&self) -> Option<&Arc<Exchanges>> {
        self.pair.as_ref()?.exchanges()
    }

    fn queue_ownership(&self) -> &dyn QueueOwnership {
        self
    }

    fn resources(&self) -> &dyn StoreResources {
        self
    }
}

impl RetainedStore for ReplicaQueues {
    /// Both stores have the same records.
    fn records(&self) -> Option<&Arc<RetainedRecords>> {
        self.own.records()
    }

    fn retained(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        received: Timestamp,
        now: Timestamp,
    ) -> Option<StoreFuture<()>> {
        // On standby, only messages of this process are sent.
        let store = if self.is_on_standby(binding) {
            &self.own
        } else {
            self.of(binding)
        };
        store.retained(binding, topic, received, now)
    }

    fn has_newer(&self, binding: &BindingKey, topic: &Topic, message: &StoredMessage) -> bool {
        self.own.has_newer(binding, topic, message)
    }

    fn look_up_newer(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        message: &StoredMessage,
    ) -> Option<StoreFuture<bool>> {
        self.own.look_up_newer(binding, topic, message)
    }
}

impl QueueOwnership for ReplicaQueues {
    fn may_send(&self, binding: &BindingKey) -> bool {
        let mut holding = self.holding(binding);
        holding.all(|store| store.queue_ownership().may_send(binding)) && !self.is_stale()
    }

    fn sends(&self, binding: &BindingKey) -> bool {
        !self.is_on_standby(binding)
    }
}

impl StoreResources for ReplicaQueues {
    fn indexed_entries(&self) -> u64 {
        self.stores()
            .map(|store| store.resources().indexed_entries())
            .sum()
    }
}

impl Store for ReplicaQueues {
    fn read_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        self.own.read_dead_letters(binding, which, from, limit)
    }

    fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> StoreFuture<u64> {
        self.own.count_dead_letters(binding, which)
    }

    fn count_dead_letters_by_reason(
        &self,
        binding: &BindingKey,
    ) -> StoreFuture<Vec<(Reason, u64)>> {
        self.own.count_dead_letters_by_reason(binding)
    }

    fn has_dead_letters(&self, binding: &BindingKey) -> bool {
        // A store knows of its own dead letters at once, and of the others after its next count.
        self.stores().any(|store| store.has_dead_letters(binding))
    }

    fn bindings(&self) -> Vec<BindingKey> {
        let all: BTreeSet<_> = self.stores().flat_map(|store| store.bindings()).collect();
        all.into_iter().collect()
    }

    fn scrub(&self) -> StoreFuture<Vec<String>> {
        // This reaches the tables of all owners.
        self.own.scrub()
    }
}

impl Replicas for ReplicaQueues {
    fn exchange_state<'a>(
        &'a self,
        shown: &'a str,
    ) -> BoxFuture<'a, Result<Vec<PeerReplica>, StoreError>> {
        self.database.exchange_state(&self.owner, shown)
    }
}
