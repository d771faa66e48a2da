//! Records what operators have done to queues: pauses and reassignments.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Document, QueueId, StateStore, StoreError, Stored};
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, watch};
use tokio::time::timeout;

use crate::RouteSpec;

static DOCUMENT: Document<QueueRecord> = Document::json("queues.json", 1);
/// The pauses in the store of the lease. This record has no reassigned queues.
static PAIR_DOCUMENT: Document<QueueRecord> = Document::json("pauses.json", 1);
/// How long a call waits for the store.
const STORE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a start waits for a local disk. Only the record knows which bindings are paused.
const DISK_TIMEOUT: Duration = Duration::from_secs(60);

/// The paused and the reassigned queues, by their keys in the store.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QueueRecord {
    paused: BTreeSet<String>,
    reassigned: BTreeMap<String, String>,
}

/// Reads and writes the [`QueueRecord`].
#[derive(Debug)]
pub struct QueueRecorder {
    state: Arc<dyn StateStore>,
    is_shared: bool,
    known: watch::Sender<QueueRecord>,
    /// The pauses and resumes of this process that the store does not have yet.
    unsaved_pauses: parking_lot::Mutex<BTreeMap<BindingKey, LocalPause>>,
    /// Locked during each call, so that an older result never replaces a newer one.
    calling: Mutex<()>,
    pair: Option<PairPauses>,
}

/// The pauses of replicas that share a lease but no queues. Each replica keeps a copy in its own
/// record, in case the store of the lease is unavailable at its start.
#[derive(Debug)]
struct PairPauses {
    state: Arc<dyn StateStore>,
    /// `None` until they have been read.
    known: parking_lot::Mutex<Option<BTreeSet<String>>>,
    /// Like [`QueueRecorder::calling`].
    calling: Mutex<()>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct LocalPause {
    paused: bool,
    /// Whether the change is saved. If not, it lasts only until the process ends.
    should_save: bool,
}

// === impl QueueRecord ===

impl QueueRecord {
    fn set_paused(&mut self, queue: &BindingKey, is_paused: bool) {
        self.paused.remove(&queue.to_string());
        self.paused.extend(is_paused.then(|| queue.to_string()));
    }

    /// Each reassigned queue, with the one to which it belongs.
    pub fn reassigned(&self) -> impl Iterator<Item = (BindingKey, BindingKey)> {
        let all = self.reassigned.iter();
        all.filter_map(|(from, to)| Some((from.parse().ok()?, to.parse().ok()?)))
    }

    /// Reassigns the queue `from` to the queue `to`, together with all queues that were reassigned
    /// to `from`.
    pub fn reassign(&mut self, from: &BindingKey, to: &BindingKey) {
        let (from, to) = (from.to_string(), to.to_string());
        self.reassigned.remove(&to);
        for owner in self.reassigned.values_mut().filter(|it| **it == from) {
            owner.clone_from(&to);
        }
        self.reassigned.insert(from, to);
    }

    /// Gives each binding the queue that has its ids, even if that queue was reassigned. Keys in
    /// `stored` that an older version wrote have no session id. Such a queue is reassigned to the
    /// binding with the same id, unless it has been reassigned before.
    fn claim(&mut self, routes: &[RouteSpec], stored: &[BindingKey]) {
        let old: BTreeSet<_> = stored
            .iter()
            .filter(|it| QueueId::of(it).is_none())
            .collect();
        for spec in routes.iter().flat_map(|route| &route.bindings) {
            let queue = spec.queue_key.to_string();
            if let Some(old) = old.get(&QueueId::binding_of(&spec.queue_key)) {
                self.reassigned
                    .entry(old.to_string())
                    .or_insert_with(|| queue.clone());
            }
            self.reassigned.remove(&queue);
        }
    }
}

// === impl QueueRecorder ===

impl QueueRecorder {
    /// A recorder that knows nothing yet. `is_shared` says that replicas share the queues.
    pub fn new(state: Arc<dyn StateStore>, is_shared: bool) -> Self {
        Self {
            state,
            is_shared,
            known: watch::Sender::default(),
            unsaved_pauses: parking_lot::Mutex::default(),
            calling: Mutex::default(),
            pair: None,
        }
    }

    /// Keeps the pauses in the store of a lease too, where the other replica reads them.
    pub fn with_pauses_in(self, lease_state: Option<Arc<dyn StateStore>>) -> Self {
        let pair = lease_state.map(|state| PairPauses {
            state,
            known: parking_lot::Mutex::default(),
            calling: Mutex::default(),
        });
        Self { pair, ..self }
    }

    /// Whether replicas share the record.
    pub const fn is_shared(&self) -> bool {
        self.is_shared
    }

    /// The store that has the record.
    pub const fn state(&self) -> &Arc<dyn StateStore> {
        &self.state
    }

    /// The store that the replica which takes over can read: that of the lease, if they share no queues.
    pub(crate) fn state_of_all_replicas(&self) -> &Arc<dyn StateStore> {
        self.pair.as_ref().map_or(&self.state, |pair| &pair.state)
    }

    /// The record as it was last read.
    pub fn record(&self) -> QueueRecord {
        self.known.borrow().clone()
    }

    /// Pauses or resumes `queue` if `wanted` is set, and then calls `apply` with whether it is
    /// paused. Both happen under one lock. The change takes effect in this process at once.
    pub(crate) fn with_pause<T>(
        &self,
        queue: &BindingKey,
        wanted: Option<bool>,
        apply: impl FnOnce(bool) -> T,
    ) -> T {
        let mut unsaved = self.unsaved_pauses.lock();
        unsaved.extend(wanted.map(|paused| {
            (
                queue.clone(),
                LocalPause {
                    paused,
                    should_save: false,
                },
            )
        }));
        let recorded = || self.recorded_pauses().contains(&queue.to_string());
        apply(unsaved.get(queue).map_or_else(recorded, |it| it.paused))
    }

    fn recorded_pauses(&self) -> BTreeSet<String> {
        let of_pair = self.pair.as_ref().and_then(|it| it.known.lock().clone());
        of_pair.unwrap_or_else(|| self.known.borrow().paused.clone())
    }

    fn pauses_to_save(&self) -> BTreeMap<BindingKey, LocalPause> {
        let mut pauses = self.unsaved_pauses.lock().clone();
        pauses.retain(|_, it| it.should_save);
        pauses
    }

    /// Writes the pauses of this process to the store of the lease, and reads those of the other replica.
    /// Does nothing without [`Self::with_pauses_in`]. If the store has no pauses yet, it gets those of
    /// the replica that `is_active`: version 0.1.0 has kept them only in the record of each replica.
    ///
    /// # Errors
    /// The store of the lease or of the record has failed, or has not answered.
    pub async fn share_pauses(&self, is_active: bool) -> Result<(), StoreError> {
        let Some(pair) = &self.pair else {
            return Ok(());
        };
        let sharing = async {
            let _one = pair.calling.lock().await;
            let pauses = self.pauses_to_save();
            let update = PAIR_DOCUMENT.update(&*pair.state, |stored| {
                let exists = matches!(stored, Stored::Found(_));
                let mut record = match stored {
                    Stored::Found(record) => record,
                    Stored::Missing | Stored::Unreadable => QueueRecord {
                        paused: self.recorded_pauses(),
                        ..QueueRecord::default()
                    },
                };
                for (queue, pause) in &pauses {
                    record.set_paused(queue, pause.paused);
                }
                // Keep the document even if it is empty. If it were missing, the next replica would
                // create it from its outdated pauses.
                let is_needed =
                    exists || !pauses.is_empty() || (is_active && !record.paused.is_empty());
                (is_needed.then(|| record.clone()), record.paused)
            });
            let of_pair = update.await?;
            let mut unsaved = self.unsaved_pauses.lock();
            *pair.known.lock() = Some(of_pair);
            unsaved.retain(|queue, pause| pauses.get(queue) != Some(pause));
            Ok(())
        };
        let after = STORE_TIMEOUT;
        let shared = timeout(after, sharing).await;
        shared.unwrap_or(Err(StoreError::Unanswered { after }))?;
        if self.recorded_pauses() == self.record().paused {
            return Ok(());
        }
        self.edit(&|record| record.paused = self.recorded_pauses())
            .await
    }

    /// Saves the pause of `queue`, or its end. If that fails, each later write tries it again.
    ///
    /// # Errors
    /// The record cannot be written.
    pub async fn save_pause(&self, queue: &BindingKey) -> Result<(), StoreError> {
        if let Some(pause) = self.unsaved_pauses.lock().get_mut(queue) {
            pause.should_save = true;
        }
        let own = self.edit(&|_| {}).await;
        self.share_pauses(false).await.and(own)
    }

    /// Reads the record and gives the bindings of `routes` their queues, but writes nothing.
    ///
    /// # Errors
    /// The store has failed or has not answered, or the record is unreadable.
    pub async fn read(
        &self,
        routes: &[RouteSpec],
        stored: &[BindingKey],
    ) -> Result<(), StoreError> {
        self.call(STORE_TIMEOUT, async {
            let mut record = match DOCUMENT.read(&*self.state).await? {
                Stored::Found(record) => record,
                Stored::Missing => QueueRecord::default(),
                Stored::Unreadable => {
                    return Err(StoreError::Io {
                        action: "read",
                        place: format!("the document {DOCUMENT}"),
                        error: "it is damaged, or a newer program has written it".to_owned(),
                    });
                }
            };
            record.claim(routes, stored);
            Ok(record)
        })
        .await
    }

    /// Like [`Self::read`], and saves the result without the entries that are of no use any more.
    ///
    /// # Errors
    /// The store has failed or has not answered. If only the write has failed, the record is known.
    pub async fn refresh(
        &self,
        routes: &[RouteSpec],
        stored: &[BindingKey],
    ) -> Result<(), StoreError> {
        let edit = |record: &mut QueueRecord| {
            record.claim(routes, stored);
            // Clean up only a record that is not shared. Other replicas may have other bindings and
            // other messages.
            if !self.is_shared {
                let specs = || routes.iter().flat_map(|route| &route.bindings);
                record
                    .paused
                    .retain(|queue| specs().any(|it| it.queue_key.to_string() == *queue));
                record
                    .reassigned
                    .retain(|from, _| from.parse().is_ok_and(|it| stored.contains(&it)));
            }
            self.known.send_replace(record.clone());
        };
        let limit = if self.is_shared {
            STORE_TIMEOUT
        } else {
            DISK_TIMEOUT
        };
        self.call(limit, self.update(&edit)).await
    }

    /// Changes the record, and saves it.
    ///
    /// # Errors
    /// The store has failed or has not answered.
    pub async fn edit(&self, edit: &(dyn Fn(&mut QueueRecord) + Sync)) -> Result<(), StoreError> {
        self.call(STORE_TIMEOUT, self.update(edit)).await
    }

    async fn update(
        &self,
        edit: &(dyn Fn(&mut QueueRecord) + Sync),
    ) -> Result<QueueRecord, StoreError> {
        let pauses = self.pauses_to_save();
        let update = DOCUMENT.update(&*self.state, |stored| {
            let mut record = stored.or_if_unreadable(|| self.record());
            for (queue, pause) in &pauses {
                record.set_paused(queue, pause.paused);
            }
            edit(&mut record);
            let is_needed = record != QueueRecord::default();
            (is_needed.then(|| record.clone()), record)
        });
        let record = update.await?;
        let mut unsaved = self.unsaved_pauses.lock();
        self.known.send_replace(record.clone());
        // With a lease, a pause counts as saved only when `share_pauses` has written it to the
        // store of the lease.
        if self.pair.is_none() {
            unsaved.retain(|queue, pause| pauses.get(queue) != Some(pause));
        }
        Ok(record)
    }

    async fn call(
        &self,
        after: Duration,
        call: impl Future<Output = Result<QueueRecord, StoreError>>,
    ) -> Result<(), StoreError> {
        let calling = async {
            let _one = self.calling.lock().await;
            self.known.send_replace(call.await?);
            Ok(())
        };
        timeout(after, calling)
            .await
            .unwrap_or(Err(StoreError::Unanswered { after }))
    }
}
