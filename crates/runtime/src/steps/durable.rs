//! The state that the steps of one route keep across restarts. For the design see
//! `docs/adr/0064-durable-steps.md`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bridge_core::quantity::show_size;
use bridge_core::{
    Acknowledge, BindingKey, Bytes, DurableState, MessageId, Payload, Receipt, StepError,
    Timestamp, Topic,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, oneshot, watch};
use tracing::warn;

use super::table::{SavedValue, StateTable, TableKey};
use crate::route::spec::DurableStep;
use crate::settlement::SettlementToken;

/// The memory that the durable state of all routes shares (I34).
#[derive(Debug, Clone)]
pub(crate) struct StateBudget {
    pub(crate) used: Arc<AtomicU64>,
    pub(super) max_bytes: u64,
}

/// The durable state of one route. It outlasts a reload.
#[derive(Debug)]
pub(crate) struct RouteState {
    /// The queue that has its records.
    pub(crate) queue: BindingKey,
    budget: StateBudget,
    pub(crate) table: Mutex<StateTable>,
    pub(super) batch: Mutex<StateBatch>,
    /// The names of the steps of the route.
    steps: Mutex<Vec<Bytes>>,
    /// Whether the table has what the store has. No message may pass before.
    pub(super) is_loaded: watch::Sender<bool>,
    /// Wakes the writer.
    pub(super) changed: Notify,
    /// Tells the writer that the store may have a newer state.
    pub(crate) outdated: Notify,
    /// The monotonic time since which the writer waits for the store, and the last error.
    pub(crate) waiting: Mutex<Option<(Duration, Option<String>)>>,
}

/// What belongs to the changes of a table that are not written yet.
#[derive(Debug, Default)]
pub(super) struct StateBatch {
    /// The messages that have made the changes. They settle after the write.
    pub(super) messages: Vec<SettlementToken>,
    /// The results that the steps have emitted. They have to settle before the write.
    pub(super) results: Vec<oneshot::Receiver<()>>,
}

/// Tells a batch that a result has settled.
#[derive(Debug)]
struct ResultReceipt(oneshot::Sender<()>);

/// The durable state as one step sees it for one message. The table has its changes after
/// [`Self::commit`].
pub(super) struct StateTransaction {
    state: Arc<RouteState>,
    step: Bytes,
    topic: Topic,
    changes: BTreeMap<TableKey, Option<SavedValue>>,
    /// How many more bytes the changes may take.
    room: u64,
    emitted: Vec<(MessageId, Payload)>,
}

// === impl StateBudget ===

impl StateBudget {
    pub(crate) fn new(max_bytes: u64) -> Self {
        let used = Arc::default();
        Self { used, max_bytes }
    }
}

// === impl RouteState ===

impl RouteState {
    pub(crate) fn new(queue: BindingKey, budget: StateBudget) -> Arc<Self> {
        Arc::new(Self {
            queue,
            table: Mutex::new(StateTable::new(budget.used.clone())),
            budget,
            batch: Mutex::default(),
            steps: Mutex::default(),
            is_loaded: watch::Sender::default(),
            changed: Notify::new(),
            outdated: Notify::new(),
            waiting: Mutex::default(),
        })
    }

    pub(crate) fn is_loaded(&self) -> bool {
        *self.is_loaded.borrow()
    }

    pub(crate) async fn loaded(&self) {
        // The sender is a field of `self`, so the channel stays open.
        let _ = self.is_loaded.subscribe().wait_for(|it| *it).await;
    }

    pub(super) fn empty_table(&self) -> StateTable {
        StateTable::new(self.budget.used.clone())
    }

    /// Says which steps the route has from now on.
    pub(crate) fn set_steps(&self, steps: &[DurableStep]) {
        *self.steps.lock() = steps.iter().map(|step| step.name.clone()).collect();
        self.delete_other_steps(self.table.lock());
    }

    pub(super) fn delete_other_steps(&self, mut table: MutexGuard<'_, StateTable>) {
        let steps = self.steps.lock();
        let keys = table.retain(|key| steps.iter().any(|name| key.starts_with(name)));
        if keys > 0 {
            warn!(
                event = "step_state_deleted",
                route = %self.queue.route,
                keys,
                "the route no longer has a step, so its open windows, alarms or births are deleted"
            );
            self.changed.notify_one();
        }
    }

    /// Settles `token` when the changes so far are on disk.
    pub(crate) fn settle_after_write(&self, token: SettlementToken) {
        self.batch.lock().messages.push(token);
        self.changed.notify_one();
    }

    /// The receipt for a result. The changes so far are written only after it has settled.
    pub(crate) fn receipt_for_result(&self) -> Receipt {
        let (settled, result) = oneshot::channel();
        self.batch.lock().results.push(result);
        self.changed.notify_one();
        Receipt::new(ResultReceipt(settled))
    }
}

impl Acknowledge for ResultReceipt {
    fn settled(self: Box<Self>) {
        // Without a receiver, the batch was given up.
        let _ = self.0.send(());
    }

    fn leave(self: Box<Self>) {}
}

// === impl StateTransaction ===

impl StateTransaction {
    pub(super) fn new(state: &Arc<RouteState>, step: &DurableStep, topic: &Topic) -> Self {
        let StateBudget { used, max_bytes } = &state.budget;
        Self {
            state: state.clone(),
            step: step.name.clone(),
            topic: topic.clone(),
            changes: BTreeMap::new(),
            room: max_bytes.saturating_sub(used.load(Ordering::Relaxed)),
            emitted: Vec::new(),
        }
    }

    /// For a timer: no dead letter could keep what it fails to save.
    pub(super) const fn without_limit(mut self) -> Self {
        self.room = u64::MAX;
        self
    }

    /// Returns whether the table has to be written, and the emitted results.
    pub(super) fn commit(self) -> (bool, Vec<(MessageId, Payload)>) {
        let (mut table, mut is_changed) = (self.state.table.lock(), !self.emitted.is_empty());
        for (key, saved) in self.changes {
            is_changed |= table.set(key, saved);
        }
        (is_changed, self.emitted)
    }

    fn key(&self, key: &[u8]) -> TableKey {
        [&self.step[..], key].concat().into()
    }

    fn get<T>(&self, key: &[u8], read: impl FnOnce(&SavedValue) -> T) -> Option<T> {
        match self.changes.get(key) {
            Some(changed) => changed.as_ref().map(read),
            None => self.state.table.lock().get(key).map(read),
        }
    }
}

impl DurableState for StateTransaction {
    fn load(&self, key: &[u8]) -> Option<Bytes> {
        self.get(&self.key(key), |saved| saved.value.clone())
    }

    fn save(&mut self, key: &[u8], value: Bytes, timer: Option<Duration>) -> Result<(), StepError> {
        // A slice could keep a large buffer alive.
        let (key, value) = (self.key(key), Bytes::copy_from_slice(&value));
        let saved = SavedValue {
            value,
            topic: self.topic.clone(),
            timer,
        };
        let before = self.get(&key, |old| old.size(&key)).unwrap_or(0);
        let room = self
            .room
            .saturating_add(before)
            .checked_sub(saved.size(&key));
        self.room = room.ok_or_else(|| {
            StepError::new(format_args!(
                "the durable state of all steps has reached its {}; raise `limits.memory`, or use fewer keys",
                show_size(self.state.budget.max_bytes)
            ))
        })?;
        self.changes.insert(key, Some(saved));
        Ok(())
    }

    fn delete(&mut self, key: &[u8]) {
        self.changes.insert(self.key(key), None);
    }

    fn result_id(&self, name: &[u8], time: Timestamp) -> MessageId {
        let mut hasher = blake3::Hasher::new();
        let queue = self.state.queue.to_string();
        hasher
            .update(queue.as_bytes())
            .update(&self.step)
            .update(name);
        let digest = hasher.finalize();
        MessageId::new(
            time,
            digest.as_bytes().first_chunk().copied().unwrap_or_default(),
        )
    }

    fn emit(&mut self, id: MessageId, payload: Payload) {
        self.emitted.push((id, payload));
    }
}
