//! The store as the runtime uses it.

mod adoption;
pub(crate) mod outage;
pub(crate) mod writer;

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::task::Wake;
use std::time::Duration;

use bridge_core::{
    BindingKey, BoxFuture, Clock, DeadLetterSelector, DeliveryStore, Exchanges, Move, MoveResult,
    Permission, Permit, PutTarget, QueueOwnership, ReadFrom, ReadLimit, Reason, RetainedKey,
    RetainedRecords, RetainedStore, Seq, Store, StoreError, StoreFuture, StoreResources,
    StoreUsage, StoredEntry, StoredMessage, Timestamp, Topic, View, process_task,
};
use futures_channel::oneshot;
use parking_lot::{Mutex, MutexGuard};
use tokio::runtime::Handle;
use tokio::sync::{Notify, Semaphore, watch};

use crate::database::{OpenedQueues, QueueDatabase, QueueOwner, TransactionError};
use crate::state::{QueueState, StoreRequest, waiting_in};
use crate::store::outage::{DatabaseOutage, watch};
use crate::store::writer::BatchWriter;

/// The largest message that the store accepts.
const MAX_MESSAGE_BYTES: u64 = 256 << 20;

/// How many entries are added to the index at a time.
const LOAD_CHUNK: usize = 10_000;

/// Whether the queues belong to this process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ownership {
    /// The process does not have the lease, the database is unavailable, or the queues were lost and
    /// are not open again yet.
    Waiting,
    /// The queues belong to this process. This value is sent again whenever the bindings have to
    /// look for more messages.
    Owned,
    /// The store has ended.
    Closed,
}

/// Keeps the messages of each binding in a database that replicas share.
///
/// The queue and the deferred messages belong to one process at a time, which holds a lease. The
/// dead letters belong to all replicas of the bridge.
pub struct SharedStore {
    shared: Arc<StoreShared>,
    retained: Arc<RetainedRecords>,
    exchanges: Arc<Exchanges>,
    handle: Handle,
    /// Lets one adoption run at a time.
    adopting: Semaphore,
}

pub(crate) struct StoreShared {
    state: Mutex<QueueState>,
    pub(crate) database: Arc<dyn QueueDatabase>,
    pub(crate) permit: Arc<dyn Permit>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) ownership: watch::Sender<Ownership>,
    /// The owner since the queues were opened.
    owner: Mutex<QueueOwner>,
    /// The latest lease token for which the database has confirmed that this process owns the
    /// queues.
    known_for: watch::Sender<Option<u64>>,
    /// See [`SharedStore::epoch`].
    pub(crate) epoch: watch::Sender<u64>,
    /// The epoch whose messages the bindings know.
    announced: watch::Sender<u64>,
    /// The latest epoch in which another task than the writer has found the queues lost.
    pub(crate) lost_in: AtomicU64,
    /// Held while queues are opened or adopted, so that the index gets all blocks of the owner.
    pub(crate) loading: Semaphore,
    /// Why tables cannot be dropped, and how often this has failed in a row.
    pub(crate) drop_failure: Mutex<Option<(StoreError, u32)>>,
    pub(crate) wake: Notify,
    pub(crate) closing: watch::Sender<bool>,
    /// What is wrong with the database, until it works again.
    pub(crate) failing: Mutex<Option<DatabaseOutage>>,
}

impl SharedStore {
    /// Prepares the store for the queues of `owner`, which need the `permit`.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    pub fn new(
        database: Arc<dyn QueueDatabase>,
        owner: QueueOwner,
        permit: Arc<dyn Permit>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let mut state = QueueState::of_member(owner.replica.clone());
        state.writes_retained = true;
        let (retained, exchanges) = (state.retained.clone(), state.exchanges.clone());
        let shared = Arc::new(StoreShared {
            state: Mutex::new(state),
            database,
            permit,
            clock,
            ownership: watch::Sender::new(Ownership::Waiting),
            owner: Mutex::new(owner),
            known_for: watch::Sender::new(None),
            epoch: watch::Sender::new(0),
            announced: watch::Sender::new(0),
            lost_in: AtomicU64::new(0),
            loading: Semaphore::new(1),
            drop_failure: Mutex::default(),
            wake: Notify::new(),
            closing: watch::Sender::new(false),
            failing: Mutex::default(),
        });
        let waker = Arc::new(WriterWaker(Arc::downgrade(&shared)));
        exchanges.attach(waker.clone().into(), true);
        retained.attach(waker.into(), true);
        Self {
            shared,
            retained,
            exchanges,
            handle: Handle::current(),
            adopting: Semaphore::new(1),
        }
    }

    /// Lets the store use the records of retained topics that `other` has, because a process has them
    /// only once. Call this before the queues are opened.
    pub fn share_retained(&mut self, other: &Self) {
        self.retained = other.retained.clone();
        let mut state = self.shared.state();
        (state.retained, state.writes_retained) = (other.retained.clone(), false);
    }

    /// Opens the queues as soon as the permit allows it and the database answers. Until then, they
    /// look empty, and requests wait. Call this once. If the queues are lost, the store ends.
    pub fn begin(&self) {
        self.spawn(false);
    }

    /// Like [`Self::begin`]. But if the queues are lost, the store forgets them, and opens them again
    /// with what the database has then.
    pub fn keep_open(&self) {
        self.spawn(true);
    }

    fn spawn(&self, reopens: bool) {
        let writer = BatchWriter::new(self.shared.clone(), reopens);
        let clock = &self.shared.clock;
        self.handle.spawn(process_task(clock.clone(), writer.run()));
        let watching = watch(self.shared.clone());
        self.handle.spawn(process_task(clock.clone(), watching));
    }

    /// How many messages have come to each binding since the last call from earlier runs or other
    /// owners, minus those that other replicas have taken.
    pub fn take_carried_over(&self) -> BTreeMap<BindingKey, i64> {
        self.shared.state().take_carried_over()
    }

    /// The name of the owner.
    pub fn name(&self) -> String {
        self.shared.owner().name
    }

    /// Whether the queues belong to this process, and every change of that.
    pub fn ownership(&self) -> watch::Receiver<Ownership> {
        self.shared.ownership.subscribe()
    }

    /// Whether the queues belong to this process.
    pub fn is_open(&self) -> bool {
        matches!(*self.shared.ownership.borrow(), Ownership::Owned)
    }

    /// Since when the database cannot be used, and why; `None` while it works.
    pub fn outage(&self) -> Option<(Timestamp, StoreError)> {
        self.shared.outage()
    }

    /// Why the space of delivered messages is not freed. One failure may be a reader with a lock.
    pub fn drop_failure(&self) -> Option<StoreError> {
        let failure = self.shared.drop_failure.lock();
        let failure = failure.clone();
        failure.and_then(|(failure, times)| (times > 1).then_some(failure))
    }

    /// How often the queues were opened or lost. It is odd while they are open.
    pub fn epoch(&self) -> u64 {
        self.shared.epoch()
    }

    /// Whether bindings may still have entries of queues that were lost. They must not send them.
    pub fn is_stale(&self) -> bool {
        self.shared.is_stale()
    }

    /// Waits until the queues belong to this process.
    pub async fn opened(&self) {
        let mut ownership = self.ownership();
        let _ = ownership
            .wait_for(|ownership| matches!(ownership, Ownership::Owned))
            .await;
    }

    /// Asks the database whether the queues are lost, and waits until it answers. If they are lost,
    /// this also waits until the bindings send nothing of them any more. Returns how often they were
    /// lost.
    pub async fn count_losses(&self) -> u64 {
        let (shared, epoch) = (&self.shared, self.epoch());
        let mut is_lost = false;
        while self.is_open() && shared.epoch() == epoch && !is_lost {
            match shared.database.last_batch(&shared.owner()).await {
                Ok(_) => break,
                Err(TransactionError::NotOwner) => is_lost = true,
                // Perhaps only this connection was broken. The task `watch` reports an outage.
                Err(_) => tokio::time::sleep(RETRY_DELAY / 4).await,
            }
        }
        if is_lost {
            shared.lost_in.fetch_max(epoch, Ordering::SeqCst);
            shared.wake.notify_one();
            // `self` has the senders, so the channels stay open.
            drop(shared.epoch.subscribe().wait_for(|now| *now > epoch).await);
        }
        // Messages of exclusive sessions that are only in memory have to be left first.
        let mut announced = shared.announced.subscribe();
        while shared.owner().exclusive && shared.is_stale() {
            drop(announced.changed().await);
        }
        shared.epoch() / 2
    }

    /// Lets all later messages follow those that are in the database now. A binding that has read a
    /// message would not look for lower numbers any more. Messages that have lower numbers already are
    /// in the queue when this ends: [`Self::notify_new_entries`] lets the bindings find them.
    pub async fn follow(&self) {
        let shared = &self.shared;
        self.end_block();
        while let Err(failure) = shared.flush().await {
            if failure == StoreError::Closed || !self.is_open() {
                return;
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Sends [`Ownership::Owned`] again, so that every binding reads its queue from the beginning.
    pub fn notify_new_entries(&self) {
        self.shared.ownership.send_modify(|_| {});
    }

    /// Ends the active block, so that later messages get higher numbers than all messages in the
    /// database.
    pub fn end_block(&self) {
        let now = self.shared.clock.monotonic();
        self.shared.state().end_block(now);
    }

    /// Call this when the bindings know of the messages that wait in this [`Self::epoch`].
    pub fn announced(&self, epoch: u64) {
        self.shared.announced.send_replace(epoch);
    }

    /// A permit for sessions that must not be connected before the queues are open and
    /// [`Self::announced`] was called: otherwise new messages would overtake the waiting ones.
    pub fn permit(&self) -> Arc<dyn Permit> {
        Arc::new(OpenQueuesPermit(self.shared.clone()))
    }

    /// Whether this owner has no waiting messages.
    pub fn is_empty(&self) -> bool {
        self.shared.state().blocks_if_empty().is_some()
    }

    /// Whether an entry waits here.
    pub fn has_entry(&self, binding: &BindingKey, seq: Seq) -> bool {
        self.shared.state().place(binding, seq.get()).is_some()
    }

    /// Writes everything, and forgets this owner if nothing is left. Call this before the lease is
    /// given back. Later requests fail.
    pub async fn close(&self) {
        self.set_send_states(BTreeMap::new());
        self.shared.closing.send_replace(true);
        self.shared.wake.notify_one();
        let mut ownership = self.ownership();
        let _ = ownership
            .wait_for(|ownership| *ownership == Ownership::Closed)
            .await;
    }

    /// Runs a read in a task, because the caller may not be in a runtime.
    fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, StoreError>> + Send + 'static,
    ) -> StoreFuture<T> {
        let (answer, result) = oneshot::channel();
        let work = async move { drop(answer.send(work.await)) };
        self.handle
            .spawn(process_task(self.shared.clock.clone(), work));
        answered(result)
    }
}

/// Wakes the writer of a store, as long as the store exists.
struct WriterWaker(Weak<StoreShared>);

impl Wake for WriterWaker {
    fn wake(self: Arc<Self>) {
        if let Some(shared) = self.0.upgrade() {
            shared.wake.notify_one();
        }
    }
}

impl StoreShared {
    pub(crate) fn retained(&self) -> Arc<RetainedRecords> {
        self.state().retained.clone()
    }

    /// A time in the future is from a replica whose clock was wrong, and does not count.
    fn is_newer(&self, newest: Option<Timestamp>, received: Timestamp) -> bool {
        newest.is_some_and(|newest| received < newest && newest <= self.clock.wall())
    }

    fn submit<T: Send + 'static>(
        &self,
        make: impl FnOnce(oneshot::Sender<Result<T, StoreError>>, &mut QueueState),
    ) -> StoreFuture<T> {
        let (answer, result) = oneshot::channel();
        // The code that sets this then fails all waiting requests.
        let mut state = self.state();
        if *self.ownership.borrow() == Ownership::Closed {
            return ready(Err(StoreError::Closed));
        }
        make(answer, &mut state);
        drop(state);
        self.wake.notify_one();
        answered(result)
    }

    fn flush(&self) -> StoreFuture<()> {
        self.submit(|answer, state| state.submit(StoreRequest::Flush(answer)))
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock()
    }

    pub(crate) fn epoch(&self) -> u64 {
        *self.epoch.borrow()
    }

    fn is_announced(&self) -> bool {
        let announced = *self.announced.borrow();
        announced == self.epoch()
    }

    fn is_stale(&self) -> bool {
        self.epoch() > 1 && !self.is_announced()
    }

    /// The error for requests while another process has the lease or the queues.
    pub(crate) fn without_queues(&self) -> StoreError {
        StoreError::Io {
            action: "write to",
            place: self.database.to_string(),
            error: "this replica does not have the lease of the queue".to_owned(),
        }
    }

    pub(crate) fn owner(&self) -> QueueOwner {
        self.owner.lock().clone()
    }

    /// The queues were opened by the term `token`.
    pub(crate) fn opened_by(&self, token: u64) {
        let mut owner = self.owner.lock();
        owner.token = token;
    }

    /// The queues still belong to this process in the term `token`.
    pub(crate) fn is_known_for(&self, token: Option<u64>) {
        self.known_for.send_replace(token);
    }

    pub(crate) fn known_for(&self) -> Option<u64> {
        *self.known_for.borrow()
    }

    /// Loads opened or adopted queues into the index. They belong to this owner already, so this
    /// retries until it succeeds. Returns how many messages wait in them, or `None` if the queues
    /// were lost meanwhile.
    pub(crate) async fn load(&self, opened: OpenedQueues) -> Option<u64> {
        while let Err(failure) = self.refresh_retained().await {
            self.record_failure(&failure);
            if *self.closing.borrow() {
                break;
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
        let mut waiting = opened.kept.len() as u64;
        for block in opened.blocks {
            let content = loop {
                match self.database.load(block).await {
                    Ok(content) => break content,
                    Err(_) if *self.closing.borrow() => return Some(waiting),
                    Err(failure) => {
                        self.record_failure(&failure);
                        tokio::time::sleep(RETRY_DELAY).await;
                        let owns = self.database.last_batch(&self.owner()).await;
                        if owns == Err(TransactionError::NotOwner) {
                            return None;
                        }
                    }
                }
            };
            let count = waiting_in(&content).count();
            waiting += count as u64;
            let now = self.clock.monotonic();
            self.state().add_block(block, count as u64, now);
            // In parts, because every binding needs the state meanwhile.
            let mut entries = waiting_in(&content);
            for _ in 0..count.div_ceil(LOAD_CHUNK) {
                let part: Vec<_> = entries.by_ref().take(LOAD_CHUNK).collect();
                self.state().load(&part);
                tokio::task::yield_now().await;
            }
        }
        for part in opened.kept.chunks(LOAD_CHUNK) {
            self.state().load_kept(part);
            tokio::task::yield_now().await;
        }
        Some(waiting)
    }

    pub(crate) fn may_send(&self) -> bool {
        let now = self.clock.monotonic();
        let known = self.known_for();
        known.is_some_and(|token| self.permit.now().may_write(token, now))
    }

    async fn read(
        &self,
        binding: BindingKey,
        view: View,
        mut after: Option<Seq>,
        limit: ReadLimit,
    ) -> Result<Vec<StoredEntry>, StoreError> {
        loop {
            let page = self.state().page(&binding, view, after, limit);
            let Some((last, _)) = page.last().copied() else {
                return Ok(Vec::new());
            };
            let found = self.database.read(&self.owner(), &binding, &page).await?;
            let mut found: HashMap<u64, StoredEntry> = found
                .into_iter()
                .map(|stored_entry| (stored_entry.seq.get(), stored_entry))
                .collect();
            let mut stored_entry = Vec::with_capacity(page.len());
            let mut again = false;
            let state = self.state();
            for (number, kept) in page {
                match (found.remove(&number), state.place(&binding, number)) {
                    (Some(entry), Some(_)) => stored_entry.push(entry),
                    // It has settled or moved in the meantime.
                    (_, None) => {}
                    (None, Some(now)) if now != kept => again = true,
                    (None, Some(_)) => stored_entry.push(missing(number, &*self.database)),
                }
            }
            drop(state);
            if !again && !stored_entry.is_empty() {
                return Ok(stored_entry);
            }
            if !again {
                after = Some(Seq::new(last));
            }
        }
    }
}

fn missing(number: u64, database: &dyn QueueDatabase) -> StoredEntry {
    let seq = Seq::new(number);
    StoredEntry {
        seq,
        message: Err(StoreError::Damaged {
            seq,
            place: database.to_string(),
        }),
        deferred: None,
        dead_letter: None,
        replica: None,
    }
}

impl fmt::Debug for SharedStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SharedStore({})", self.shared.database)
    }
}

impl fmt::Debug for StoreShared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Shared({})", self.database)
    }
}

impl Drop for SharedStore {
    fn drop(&mut self) {
        self.shared.closing.send_replace(true);
        self.shared.wake.notify_one();
    }
}

fn answered<T: Send + 'static>(answer: oneshot::Receiver<Result<T, StoreError>>) -> StoreFuture<T> {
    Box::pin(async move { answer.await.unwrap_or(Err(StoreError::Closed)) })
}

fn ready<T: Send + 'static>(result: Result<T, StoreError>) -> StoreFuture<T> {
    Box::pin(std::future::ready(result))
}

impl DeliveryStore for SharedStore {
    fn put(&self, message: Arc<StoredMessage>, to: Vec<PutTarget>) -> StoreFuture<Seq> {
        let size = message.message.size();
        if size > MAX_MESSAGE_BYTES {
            return ready(Err(StoreError::TooLarge {
                size,
                maximum: MAX_MESSAGE_BYTES,
            }));
        }
        self.shared
            .submit(|answer, state| state.put(message, to, answer))
    }

    fn resume(&self, binding: &BindingKey) {
        self.shared.state().resume(binding);
    }

    fn settle(&self, binding: &BindingKey, done: &[Seq]) {
        if self.shared.state().settle(binding, done) {
            self.shared.wake.notify_one();
        }
    }

    fn apply(&self, change: Move) -> StoreFuture<MoveResult> {
        self.shared
            .submit(|answer, state| state.submit(StoreRequest::Move(change, answer)))
    }

    fn read(
        &self,
        binding: &BindingKey,
        view: View,
        after: Option<Seq>,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        if view == View::DeadLetters {
            let from = ReadFrom::After(after);
            return self.read_dead_letters(binding, DeadLetterSelector::ALL, from, limit);
        }
        let (shared, binding) = (self.shared.clone(), binding.clone());
        self.run(async move { shared.read(binding, view, after, limit).await })
    }

    fn usage(&self, binding: &BindingKey) -> StoreUsage {
        self.shared.state().usage(binding)
    }

    fn flush(&self) -> StoreFuture<()> {
        self.shared.flush()
    }

    fn retained_store(&self) -> &dyn RetainedStore {
        self
    }

    fn exchanges(&self) -> Option<&Arc<Exchanges>> {
        Some(&self.exchanges)
    }

    fn queue_ownership(&self) -> &dyn QueueOwnership {
        self
    }

    fn resources(&self) -> &dyn StoreResources {
        self
    }
}

impl RetainedStore for SharedStore {
    fn records(&self) -> Option<&Arc<RetainedRecords>> {
        Some(&self.retained)
    }

    fn retained(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        received: Timestamp,
        now: Timestamp,
    ) -> Option<StoreFuture<()>> {
        let key = RetainedKey::of_queue(binding, topic);
        self.retained.note(key, received, now);
        let (shared, losses) = (self.shared.clone(), self.epoch() / 2);
        let written = self.flush();
        Some(self.run(async move {
            let mut written = written.await;
            while !matches!(written, Ok(()) | Err(StoreError::Closed)) {
                // Another replica may keep the queues of the exclusive sessions for good.
                if shared.epoch() / 2 != losses && shared.owner().exclusive {
                    break;
                }
                tokio::time::sleep(RETRY_DELAY).await;
                written = shared.flush().await;
            }
            written
        }))
    }

    fn has_newer(&self, binding: &BindingKey, topic: &Topic, message: &StoredMessage) -> bool {
        let newest = (self.retained).received(RetainedKey::of_queue(binding, topic));
        self.shared.is_newer(newest, message.received)
    }

    fn look_up_newer(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        message: &StoredMessage,
    ) -> Option<StoreFuture<bool>> {
        let received = message.received;
        if !self.retained.may_lack_newer(received) {
            return None;
        }
        let (shared, key) = (self.shared.clone(), RetainedKey::of_queue(binding, topic));
        Some(self.run(async move {
            let owner = shared.owner();
            match shared.database.retained_at(&owner, key).await {
                Ok(newest) => Ok(shared.is_newer(newest, received)),
                Err(failure) => {
                    shared.record_failure(&failure);
                    // The binding asks again at once.
                    tokio::time::sleep(RETRY_DELAY).await;
                    Err(failure)
                }
            }
        }))
    }
}

impl QueueOwnership for SharedStore {
    fn may_send(&self, _: &BindingKey) -> bool {
        self.shared.may_send()
    }
}

impl StoreResources for SharedStore {
    fn indexed_entries(&self) -> u64 {
        self.shared.state().own_entries()
    }
}

impl Store for SharedStore {
    fn read_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        let (shared, binding) = (self.shared.clone(), binding.clone());
        self.run(async move {
            let (database, owner) = (&shared.database, shared.owner());
            database
                .dead_letters(&owner, &binding, which, from, limit)
                .await
        })
    }

    fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> StoreFuture<u64> {
        let (shared, binding) = (self.shared.clone(), binding.clone());
        self.run(async move {
            let (database, owner) = (&shared.database, shared.owner());
            database.count(&owner, &binding, which).await
        })
    }

    fn count_dead_letters_by_reason(
        &self,
        binding: &BindingKey,
    ) -> StoreFuture<Vec<(Reason, u64)>> {
        let (shared, binding) = (self.shared.clone(), binding.clone());
        self.run(async move { shared.database.reasons(&shared.owner(), &binding).await })
    }

    fn has_dead_letters(&self, binding: &BindingKey) -> bool {
        self.shared.state().has_dead_letters(binding)
    }

    fn bindings(&self) -> Vec<BindingKey> {
        self.shared.state().bindings()
    }

    fn scrub(&self) -> StoreFuture<Vec<String>> {
        let shared = self.shared.clone();
        self.run(async move {
            shared.database.scrub(&shared.owner()).await?;
            Ok(vec![
                "PostgreSQL's own files: the deleted rows until a VACUUM FULL, its write-ahead log \
                 and its backups"
                    .to_owned(),
            ])
        })
    }
}

/// The permit of the lease. It is withheld until this process owns the queues and the bindings know
/// of the waiting messages.
struct OpenQueuesPermit(Arc<StoreShared>);

impl fmt::Debug for OpenQueuesPermit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0.permit, f)
    }
}

impl Permit for OpenQueuesPermit {
    fn now(&self) -> Permission {
        match self.0.permit.now() {
            permission @ Permission::Granted { token, .. }
                if self.0.known_for() == Some(token) && self.0.is_announced() =>
            {
                permission
            }
            _ => Permission::Withheld,
        }
    }

    fn changed(&self, seen: Permission) -> BoxFuture<'_, Permission> {
        Box::pin(async move {
            let mut known_for = self.0.known_for.subscribe();
            let mut announced = self.0.announced.subscribe();
            loop {
                let inner = self.0.permit.now();
                let now = self.now();
                if now != seen {
                    return now;
                }
                tokio::select! {
                    _ = self.0.permit.changed(inner) => {}
                    _ = known_for.changed() => {}
                    _ = announced.changed() => {}
                }
            }
        })
    }
}

/// The pause before a query is retried.
pub(crate) const RETRY_DELAY: Duration = Duration::from_secs(1);

/// How long the numbers of dead letters of other replicas may be out of date, at least.
pub(crate) const COUNT_INTERVAL: Duration = Duration::from_secs(2);
