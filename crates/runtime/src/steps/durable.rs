//! The state that the steps of one route keep across restarts. For the design see
//! `docs/dev/design-steps.md#durable-state`.

mod held;
mod result;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bridge_core::quantity::show_size;
use bridge_core::{
    Acknowledge, BindingKey, Bytes, Durability, DurableState, EventTime, MessageId, Name, Payload,
    RaisedAlarm, Receipt, ResultBasis, StepArrivalKind, StepError, Topic,
};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tracing::warn;

pub(super) use self::held::HeldMessage;
pub(super) use self::result::Emission;
pub(crate) use self::result::EmittedResult;
use super::table::{DurableTable, SavedValue, TableKey};
use crate::RouteSpec;
use crate::route::spec::DurableStep;
use crate::settlement::SettlementToken;
use crate::settlement::window::SyncGroupEnd;

/// The key of a result that has not settled begins with this, and with the number of the result.
const RESULT: &[u8] = b"\0";
/// The suffix of the key of a postponed result. Later steps have not seen this result, so after a restart they get
/// it as a new one.
const POSTPONED: &[u8] = b"p";
/// The length of the key of a result without [`POSTPONED`].
const RESULT_KEY_BYTES: usize = RESULT.len() + size_of::<u64>();
/// How long an urgent result waits for the write of its state.
pub(crate) const MAX_WRITE_WAIT: Duration = Duration::from_secs(1);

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
    pub(crate) table: Mutex<DurableTable>,
    /// The messages that settle when the changes so far are written.
    pub(super) unwritten: Mutex<Vec<SettlementToken>>,
    /// The group of the first one of these messages, if their write may wait for its end.
    pub(super) sync_group: Mutex<Option<SyncGroupEnd>>,
    /// This lock is taken before that of the table.
    results: Mutex<ResultLedger>,
    /// Each step of the route, and whether its timers run.
    steps: Mutex<Vec<(DurableStep, bool)>>,
    /// How many keys belong to steps that the route does not have.
    pub(crate) orphaned: AtomicU64,
    /// How many messages have failed because the budget had no room for their state.
    pub(crate) refused: AtomicU64,
    /// Whether the log has said that an optional state has found no room.
    has_logged_no_room: AtomicBool,
    /// When the latest result was emitted, in milliseconds since 1970.
    pub(super) latest_result: AtomicU64,
    /// Whether the table has been loaded from the store. Messages have to wait until then.
    pub(super) is_loaded: watch::Sender<bool>,
    /// Wakes the writer.
    pub(super) changed: Notify,
    /// Tells the writer not to wait for the end of its sync group.
    pub(super) urgent: Notify,
    /// Tells the writer that the store may have a newer state.
    pub(crate) outdated: Notify,
    /// Another replica may change the state, so a copy of it would be out of date.
    pub(crate) has_lost_lease: AtomicBool,
    /// The monotonic time since which the writer waits for the store, and the last error.
    pub(crate) waiting: Mutex<Option<(Duration, Option<String>)>>,
}

/// The results in the table. Each stays there until all its bindings have settled it.
#[derive(Debug, Default)]
struct ResultLedger {
    /// Increases when the table is replaced, so that a receipt for an old table does not change the
    /// new one.
    generation: u64,
    next_number: u64,
    /// The postponed results that are in no write yet.
    postponed: Vec<TableKey>,
    /// The urgent results that no binding has got yet, each with the monotonic time of its emission.
    urgent: BTreeMap<TableKey, Duration>,
    /// The results that are due, and that no binding has: they were postponed, loaded, or left.
    unsent: BTreeSet<TableKey>,
}

#[derive(Debug)]
struct ResultReceipt {
    state: Arc<RouteState>,
    generation: u64,
    key: TableKey,
    is_settled: bool,
}

/// The durable state as one step sees it for one message. The table has its changes after
/// [`Self::commit`].
pub(super) struct StateTransaction {
    state: Arc<RouteState>,
    step: Bytes,
    topic: Topic,
    /// The digest of the message, if the step should recognise it when it comes again.
    digest: Option<u64>,
    /// The message, if the step may hold it back.
    message: Option<HeldMessage>,
    /// Each key with its value and its timer; `None` if it is deleted.
    changes: BTreeMap<TableKey, Option<(SavedValue, Option<Duration>)>>,
    /// How many more bytes the changes may take.
    room: u64,
    /// Whether the message fails if there is no room.
    is_needed: bool,
    emitted: Vec<Emission>,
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
            table: Mutex::new(DurableTable::new(budget.used.clone())),
            budget,
            unwritten: Mutex::default(),
            sync_group: Mutex::default(),
            results: Mutex::default(),
            orphaned: AtomicU64::default(),
            refused: AtomicU64::default(),
            has_logged_no_room: AtomicBool::default(),
            latest_result: AtomicU64::default(),
            steps: Mutex::default(),
            is_loaded: watch::Sender::default(),
            changed: Notify::new(),
            urgent: Notify::new(),
            outdated: Notify::new(),
            has_lost_lease: AtomicBool::default(),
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

    pub(super) fn empty_table(&self) -> DurableTable {
        DurableTable::new(self.budget.used.clone())
    }

    /// Replaces the table. `None` forgets it, and leaves the unwritten messages with their source.
    pub(super) fn replace_table(&self, loaded: Option<DurableTable>) {
        let is_loaded = loaded.is_some();
        let (table, mut results) = (
            loaded.unwrap_or_else(|| self.empty_table()),
            self.results.lock(),
        );
        let keys = table.iter().map(|(key, _)| key);
        results.unsent = keys
            .filter(|key| key.starts_with(RESULT))
            .cloned()
            .collect();
        results.postponed.clear();
        results.urgent.clear();
        let last = (results.unsent.last())
            .and_then(|key| key.strip_prefix(RESULT)?.first_chunk().copied());
        results.next_number = last.map_or(0, |last| u64::from_be_bytes(last).saturating_add(1));
        results.generation += 1;
        *self.table.lock() = table;
        drop(results);
        self.follow_steps();
        self.is_loaded.send_replace(is_loaded);
        let unwritten = std::mem::take(&mut *self.unwritten.lock());
        drop(unwritten);
    }

    /// Says which `steps` the route has from now on. The state of a removed step is deleted, because a reload
    /// needs a confirmation for that (I33).
    pub(crate) fn set_steps(&self, route: &RouteSpec, steps: &[DurableStep]) {
        let is_fed = |at| route.bindings.get(at).is_some_and(|it| route.feeds(it));
        let new = steps
            .iter()
            .map(|step| (step.clone(), step.binding.is_none_or(is_fed)));
        let before = std::mem::replace(&mut *self.steps.lock(), new.collect());
        for (old, _) in before
            .iter()
            .filter(|(old, _)| steps.iter().all(|it| it.name != old.name))
        {
            let keys = self.table.lock().delete_all(&old.name);
            if keys > 0 && old.spec.step.durability() != Durability::Optional {
                warn!(event = "step_state_deleted", route = %route.name, keys, "the route no longer has a step, so its state is deleted");
            }
            self.changed.notify_one();
        }
        self.follow_steps();
    }

    fn follow_steps(&self) {
        let steps = self.steps.lock().clone();
        let step = |key: &[u8]| steps.iter().find(|(it, _)| key.starts_with(&it.name));
        let mut table = self.table.lock();
        table.limit_timers(|key, value| {
            let (step, _) = step(key)?;
            (step.spec.step).longest_timer(key.strip_prefix(&*step.name)?, value)
        });
        table.select_timers(|key| step(key).is_some_and(|(_, has_timers)| *has_timers));
        let orphaned = table
            .iter()
            .filter(|(key, _)| !key.starts_with(RESULT) && step(key).is_none());
        self.orphaned
            .store(orphaned.count() as u64, Ordering::Relaxed);
    }

    /// Whether the retired binding with this `queue` has yet to get results from the steps.
    pub(crate) fn owes_results(self: &Arc<Self>, route: &RouteSpec, queue: &BindingKey) -> bool {
        let mut steps = route.durable_steps();
        steps.retain(
            |step| match step.binding.and_then(|at| route.bindings.get(at)) {
                Some(binding) => binding.queue_key == *queue,
                // The steps of the route itself go on until the whole route is retired.
                None => route.retired,
            },
        );
        let is_of_step = |key: &[u8]| steps.iter().any(|step| key.starts_with(&step.name));
        // Check the keys before the results. Keys turn into results, so the other order could miss
        // both.
        let has_keys = self.table.lock().iter().any(|(key, _)| is_of_step(key));
        has_keys
            || self.has_result(route, |_, result| {
                let owner = result.queue.as_ref();
                owner.map_or(route.retired, |it| it == queue)
            })
    }

    /// Whether a postponed result is `chosen`.
    pub(super) fn has_postponed(
        self: &Arc<Self>,
        route: &RouteSpec,
        chosen: impl Fn(&EmittedResult) -> bool,
    ) -> bool {
        self.has_result(route, |key, result| {
            key.len() > RESULT_KEY_BYTES && chosen(result)
        })
    }

    fn has_result(
        self: &Arc<Self>,
        route: &RouteSpec,
        chosen: impl Fn(&[u8], &EmittedResult) -> bool,
    ) -> bool {
        let table = self.table.lock();
        let mut results = table.iter().filter(|(key, _)| key.starts_with(RESULT));
        results.any(|(key, saved)| {
            let result = EmittedResult::of_saved(saved, self, &route.source);
            result.is_some_and(|result| chosen(key, &result))
        })
    }

    /// The alarms of the steps of `route` that are raised now.
    pub(crate) fn raised_alarms(&self, route: &RouteSpec) -> Vec<RaisedAlarm> {
        let (steps, table) = (route.durable_steps(), self.table.lock());
        let alarm = |(key, saved): (&TableKey, &SavedValue)| {
            let mut steps = steps.iter();
            steps.find_map(|it| {
                (it.spec.step).raised_alarm(key.strip_prefix(&*it.name)?, &saved.value)
            })
        };
        table.iter().filter_map(alarm).collect()
    }

    /// Settles `token` when the changes so far are on disk. That may wait for the end of its `group`.
    pub(crate) fn settle_after_write(
        &self,
        mut token: SettlementToken,
        group: Option<&SyncGroupEnd>,
    ) {
        // The message waits for no destination, so it is no reason to store other messages sooner.
        token.release_window();
        let mut unwritten = self.unwritten.lock();
        if unwritten.is_empty() {
            *self.sync_group.lock() = group.cloned();
        }
        unwritten.push(token);
        self.changed.notify_one();
    }

    /// Keeps a result in the table. [`Self::take_unsent`] returns it when the changes so far are on disk. Otherwise
    /// a power cut could take back a revision that a destination has, or an alarm that nobody would ever clear (I38).
    /// A released message does not wait, because a newer one of its key could overtake it meanwhile (I44).
    pub(crate) fn postpone(&self, result: &EmittedResult, now: Duration) {
        let mut results = self.results.lock();
        let key: TableKey = [RESULT, &results.next_number.to_be_bytes(), POSTPONED]
            .concat()
            .into();
        results.next_number += 1;
        self.table.lock().set(key.clone(), result.to_saved(), None);
        self.changed.notify_one();
        if result.is_released() {
            results.unsent.insert(key);
            return;
        }
        if result.is_urgent {
            results.urgent.insert(key.clone(), now);
            self.urgent.notify_one();
        }
        results.postponed.push(key);
    }

    /// Whether an urgent result has yet to go to its bindings.
    pub(crate) fn has_urgent(&self) -> bool {
        !self.results.lock().urgent.is_empty()
    }

    /// Lets the urgent results go without their write, if the store fails or they have waited for too long.
    pub(crate) fn release_overdue(&self, now: Duration) {
        let is_failing = matches!(*self.waiting.lock(), Some((_, Some(_))));
        let results = &mut *self.results.lock();
        for (key, since) in &results.urgent {
            if is_failing || now.saturating_sub(*since) >= MAX_WRITE_WAIT {
                results.unsent.insert(key.clone());
            }
        }
    }

    /// The results that wait for the next write. Give them to [`Self::release`] after it.
    pub(super) fn take_postponed(&self) -> Vec<TableKey> {
        std::mem::take(&mut self.results.lock().postponed)
    }

    pub(super) fn release(&self, written: Vec<TableKey>) {
        self.results.lock().unsent.extend(written);
    }

    /// The results that no binding has, in their order. They stay in the table until their receipts are settled.
    /// Hold the `state_lock` until the later steps have seen them.
    pub(crate) fn take_unsent(
        self: &Arc<Self>,
        session: &Name,
    ) -> Vec<(EmittedResult, Receipt, StepArrivalKind)> {
        let mut results = self.results.lock();
        let unsent = std::mem::take(&mut results.unsent);
        for key in &unsent {
            results.urgent.remove(key);
        }
        let take = |mut key: TableKey| {
            let (mut table, mut kind) = (self.table.lock(), StepArrivalKind::Repeated);
            // An overdue result is released again after its write. It has lost its suffix by then.
            let saved = table.get(&key)?.clone();
            let result = EmittedResult::of_saved(&saved, self, session)?;
            if let Some((plain, POSTPONED)) = key.split_at_checked(RESULT_KEY_BYTES) {
                table.delete(&key);
                (key, kind) = (plain.into(), StepArrivalKind::First);
                table.set(key.clone(), saved, None);
            }
            Some((result, self.receipt(results.generation, key), kind))
        };
        unsent.into_iter().filter_map(take).collect()
    }

    fn receipt(self: &Arc<Self>, generation: u64, key: TableKey) -> Receipt {
        Receipt::new(ResultReceipt {
            state: self.clone(),
            generation,
            key,
            is_settled: false,
        })
    }
}

// === impl ResultReceipt ===

impl Acknowledge for ResultReceipt {
    fn settled(mut self: Box<Self>) {
        self.is_settled = true;
    }

    fn leave(self: Box<Self>) {}
}

impl Drop for ResultReceipt {
    fn drop(&mut self) {
        let mut results = self.state.results.lock();
        if results.generation != self.generation {
            return;
        }
        if self.is_settled {
            self.state.table.lock().delete(&self.key);
            self.state.changed.notify_one();
        } else {
            results.unsent.insert(self.key.clone());
        }
    }
}

// === impl StateTransaction ===

impl StateTransaction {
    pub(super) fn new(state: &Arc<RouteState>, step: &DurableStep, topic: &Topic) -> Self {
        // One route may not use the whole budget: a quarter stays free for the other routes.
        let (StateBudget { used, max_bytes }, own) = (&state.budget, state.table.lock().bytes());
        let left = max_bytes.saturating_sub(used.load(Ordering::Relaxed).saturating_sub(own));
        // An optional state leaves most of the budget to the steps that need it.
        let is_needed = step.spec.step.durability() != Durability::Optional;
        let quarters = if is_needed { 3 } else { 1 };
        Self {
            state: state.clone(),
            step: step.name.clone(),
            topic: topic.clone(),
            digest: None,
            message: None,
            changes: BTreeMap::new(),
            room: (left / 4 * quarters).saturating_sub(own),
            is_needed,
            emitted: Vec::new(),
        }
    }

    /// The changes belong to the message with this digest: see [`DurableState::has_seen`].
    pub(super) const fn of_message(mut self, digest: Option<u64>) -> Self {
        self.digest = digest;
        self
    }

    /// Lets the step hold this message back.
    pub(super) fn offer_message(&mut self, message: HeldMessage) {
        self.message = Some(message);
    }

    /// Removes the memory limit. This is for timers, which have no message that could become a dead
    /// letter if the limit is reached.
    pub(super) const fn without_limit(mut self) -> Self {
        self.room = u64::MAX;
        self
    }

    /// Returns whether the table has to be written, and the emitted results.
    pub(super) fn commit(self) -> (bool, Vec<Emission>) {
        let (mut table, mut is_changed) = (self.state.table.lock(), !self.emitted.is_empty());
        // A message that only restarts a timer may need no write, but the step has still seen it.
        // Its digest goes into the next record, at the latest with the expiry of that timer.
        // Otherwise its redelivery would clear an alarm for a device that is still silent.
        let starts_timer = (self.changes.values().flatten()).any(|(_, timer)| timer.is_some());
        for (key, change) in self.changes {
            is_changed |= match change {
                Some((saved, timer)) => table.set(key, saved, timer),
                None => table.delete(&key),
            };
        }
        if let Some(digest) = self.digest.filter(|_| is_changed || starts_timer) {
            table.add_seen(&self.step, digest);
        }
        (is_changed, self.emitted)
    }

    fn key(&self, key: &[u8]) -> TableKey {
        [&self.step[..], key].concat().into()
    }

    fn get<T>(&self, key: &[u8], read: impl FnOnce(&SavedValue) -> T) -> Option<T> {
        match self.changes.get(key) {
            Some(changed) => changed.as_ref().map(|(saved, _)| read(saved)),
            None => self.state.table.lock().get(key).map(read),
        }
    }
}

impl DurableState for StateTransaction {
    fn load(&self, key: &[u8]) -> Option<Bytes> {
        self.get(&self.key(key), |saved| saved.value.clone())
    }

    fn has_seen(&self) -> bool {
        let has = |digest| self.state.table.lock().has_seen(&self.step, digest);
        self.digest.is_some_and(has)
    }

    fn save(&mut self, key: &[u8], value: Bytes, timer: Option<Duration>) -> Result<(), StepError> {
        // A slice could keep a large buffer alive.
        let (key, value) = (self.key(key), Bytes::copy_from_slice(&value));
        let saved = SavedValue {
            value,
            topic: self.topic.clone(),
        };
        let before = self.get(&key, |old| old.size(&key)).unwrap_or(0);
        let room = self
            .room
            .saturating_add(before)
            .checked_sub(saved.size(&key));
        self.room = room.ok_or_else(|| {
            if self.is_needed {
                self.state.refused.fetch_add(1, Ordering::Relaxed);
            } else if !(self.state.has_logged_no_room).swap(true, Ordering::Relaxed) {
                warn!(event = "step_state_not_saved", topic = %self.topic, "a step has no room for more durable state, so it keeps the rest only in memory, and may forget it; raise `limits.memory`");
            }
            StepError::new(format_args!(
                "the steps of this route have used their part of the {} for durable state; raise `limits.memory`, or use fewer keys",
                show_size(self.state.budget.max_bytes)
            ))
        })?;
        self.changes.insert(key, Some((saved, timer)));
        Ok(())
    }

    fn delete(&mut self, key: &[u8]) {
        self.changes.insert(self.key(key), None);
    }

    fn result_id(&self, name: &[u8], time: EventTime) -> MessageId {
        let mut hasher = blake3::Hasher::new();
        let queue = self.state.queue.to_string();
        hasher
            .update(queue.as_bytes())
            .update(&self.step)
            .update(name);
        let digest = hasher.finalize();
        MessageId::new(
            time.to_parts().0,
            digest.as_bytes().first_chunk().copied().unwrap_or_default(),
        )
    }

    fn emit(&mut self, id: MessageId, payload: Payload, basis: Option<ResultBasis>) {
        self.emitted.push(Emission::Result(id, payload, basis));
    }

    fn encode_message(&self, payload: &Payload) -> Option<Vec<u8>> {
        Some(self.message.as_ref()?.with_payload(payload).encode())
    }

    fn release_message(&mut self, encoded: &[u8]) {
        if let Some(held) = HeldMessage::decode(encoded, &self.topic) {
            self.emitted.push(Emission::Released(Box::new(held)));
        } else {
            warn!(event = "step_state_damaged", topic = %self.topic, "cannot read a message that a step has held back, so it is lost");
        }
    }
}
