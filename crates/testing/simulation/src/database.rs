//! The simulated database with the queues that replicas share.
//!
//! [`SimDatabase`] has the tables as maps. It carries out one transaction at a time, and a
//! transaction changes everything or nothing. A transaction that was sent goes on if its process
//! is halted or killed.

mod tables;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bridge_core::{
    BindingKey, BoxFuture, DeadLetterSelector, MemoryState, MessageId, MoveResult, PeerReplica,
    QueueId, ReadFrom, ReadLimit, Reason, Seq, StateStore, StoreError, StoredEntry,
};
use bridge_queue_postgres::{
    BlockIndex, CommitResult, DeadLetterTotals, OpenedQueues, OtherOwner, QueueDatabase,
    QueueOwner, RetainedUpdates, TransactionBatch, TransactionError,
};
use bridge_testkit::SeededRng;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, oneshot};
use tokio::time::sleep;

pub use self::tables::QueueMove;
use self::tables::Tables;
use crate::network::state::{StateHost, StateLine};
use crate::network::{Reach, Uplink};
use crate::trace::Trace;

/// How long a process waits for a database that does not answer.
const ANSWER: Duration = Duration::from_secs(30);
/// How long a transaction may go on after its answer was lost, in milliseconds.
const LONGEST_COMMIT: u64 = 4_000;

/// The database that all processes of a world share.
#[derive(Debug)]
pub struct SimDatabase {
    trace: Arc<Trace>,
    tables: Mutex<Tables>,
    documents: Arc<MemoryState>,
    /// Held by the transaction that is carried out.
    writing: tokio::sync::Mutex<()>,
    access: Mutex<Access>,
    transactions: AtomicU64,
    /// The members whose queues another process has asked to adopt, in order.
    adoptions: Mutex<Vec<String>>,
    adoption_began: Notify,
    /// The longest way of a request or an answer, in microseconds.
    longest_way: u64,
}

/// How well the database can be reached.
#[derive(Debug)]
struct Access {
    chance: SeededRng,
    reach: Reach,
    loses_answers: bool,
}

impl SimDatabase {
    /// An empty database. Its random delays come from `seed`.
    pub fn new(trace: Arc<Trace>, seed: u64, longest_round_trip: Duration) -> Self {
        Self {
            trace,
            tables: Mutex::default(),
            documents: Arc::default(),
            writing: tokio::sync::Mutex::default(),
            access: Mutex::new(Access {
                chance: SeededRng::new(seed),
                reach: Reach::Open,
                loses_answers: false,
            }),
            transactions: AtomicU64::new(0),
            adoptions: Mutex::default(),
            adoption_began: Notify::new(),
            longest_way: u64::try_from(longest_round_trip.as_micros() / 2).unwrap_or(u64::MAX),
        }
    }

    fn tables(&self) -> MutexGuard<'_, Tables> {
        self.tables.lock()
    }

    fn access(&self) -> MutexGuard<'_, Access> {
        self.access.lock()
    }

    /// Sets what happens to requests from now on.
    pub fn set_reach(&self, reach: Reach) {
        self.access().reach = reach;
    }

    /// From now on, half of the answers to transactions are lost, or none. Half of these
    /// transactions take place.
    pub fn lose_answers(&self, lost: bool) {
        self.access().loses_answers = lost;
    }

    /// How many processes and pairs have a queue that nobody has adopted.
    pub fn owners(&self) -> usize {
        self.tables().others("").len()
    }

    /// Whether an operator has deleted the dead letter of the message with this number.
    pub fn was_deleted(&self, binding: &BindingKey, number: u64) -> bool {
        self.tables().deleted.iter().any(|(key, stored)| {
            QueueId::of(key).is_some_and(|id| id.binding == *binding)
                && crate::broker::number_of(&stored.message.payload) == Some(number)
        })
    }

    /// The numbers of the messages that are queued, deferred or dead letters, at any owner.
    pub fn stored(&self) -> Vec<u64> {
        let tables = self.tables();
        let payloads = tables.stored().map(|it| &it.message.payload);
        payloads
            .filter_map(|payload| crate::broker::number_of(payload))
            .collect()
    }

    /// The numbers of the dead letters.
    pub fn dead_letters(&self) -> Vec<u64> {
        let tables = self.tables();
        let numbers =
            (tables.dead_messages()).map(|it| crate::broker::number_of(&it.message.payload));
        numbers.flatten().collect()
    }

    /// The adoptions and transfers that have moved messages between members.
    pub fn moves(&self) -> Vec<QueueMove> {
        self.tables().moves.clone()
    }

    /// Waits until a process sends the transaction that adopts a queue of `member`.
    pub async fn adoption_of(&self, member: &str) {
        let before = self.adoptions.lock().len();
        while !self.adoptions.lock()[before..]
            .iter()
            .any(|it| it == member)
        {
            self.adoption_began.notified().await;
        }
    }

    /// How many transactions have been begun to change queues.
    pub fn transactions(&self) -> u64 {
        self.transactions.load(Ordering::Relaxed)
    }

    fn way(&self) -> Duration {
        Duration::from_micros(self.access().chance.below(self.longest_way))
    }

    /// Returns `None` if the answer to a transaction arrives. Otherwise, returns whether the
    /// transaction takes place, and after which time.
    fn loses(&self) -> Option<(bool, Duration)> {
        let Access {
            chance,
            loses_answers,
            ..
        } = &mut *self.access();
        (*loses_answers && chance.below(2) == 0).then(|| {
            let after = Duration::from_millis(chance.below(LONGEST_COMMIT));
            (chance.below(2) == 0, after)
        })
    }

    async fn carry_out<T>(
        &self,
        work: impl FnOnce(&mut Tables) -> Option<T>,
        answer: oneshot::Sender<Result<T, TransactionError<T>>>,
    ) {
        sleep(self.way()).await;
        let _alone = self.writing.lock().await;
        if !self.access().loses_answers {
            // A copy for each transaction would be slow with a long queue.
            let _ = answer.send(work(&mut self.tables()).ok_or(TransactionError::NotOwner));
            return;
        }
        let mut tables = self.tables().clone();
        let Some(result) = work(&mut tables) else {
            let _ = answer.send(Err(TransactionError::NotOwner));
            return;
        };
        let Some((takes_place, after)) = self.loses() else {
            *self.tables() = tables;
            let _ = answer.send(Ok(result));
            return;
        };
        self.trace.note(
            "database",
            format_args!("loses an answer; the transaction takes place: {takes_place}"),
        );
        let error = failure("the connection was lost during the commit");
        let _ = answer.send(Err(TransactionError::InDoubt(error, result)));
        sleep(after).await;
        if takes_place {
            *self.tables() = tables;
        }
    }
}

fn failure(error: &str) -> StoreError {
    StoreError::Io {
        action: "write to",
        place: "the simulated database".to_owned(),
        error: error.to_owned(),
    }
}

/// The connection of one process to the database.
#[derive(Debug)]
pub struct DatabaseLine {
    /// The database.
    pub database: Arc<SimDatabase>,
    /// The network of the process.
    pub uplink: Arc<Uplink>,
}

impl fmt::Display for DatabaseLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the simulated database")
    }
}

impl StateHost for DatabaseLine {
    fn admit(&self, _: bool) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(self.connect())
    }
}

impl DatabaseLine {
    /// The documents that the replicas share.
    pub fn state(self: &Arc<Self>) -> Arc<dyn StateStore> {
        Arc::new(StateLine {
            documents: self.database.documents.clone(),
            host: self.clone(),
            uplink: self.uplink.clone(),
        })
    }

    /// Waits until a dead process would get an answer, which is never.
    async fn lives(&self) {
        if self.uplink.is_dead() {
            std::future::pending::<()>().await;
        }
    }

    async fn connect(&self) -> Result<(), StoreError> {
        self.lives().await;
        let reach = self.database.access().reach;
        match self.uplink.database_fault().unwrap_or(reach) {
            Reach::Open => Ok(()),
            Reach::Refused => {
                sleep(self.database.way()).await;
                Err(failure("the connection is refused"))
            }
            Reach::Silent => {
                sleep(ANSWER).await;
                Err(StoreError::Unanswered { after: ANSWER })
            }
        }
    }

    async fn query<T>(&self, read: impl FnOnce(&Tables) -> T) -> Result<T, StoreError> {
        self.connect().await?;
        sleep(self.database.way()).await;
        let result = read(&self.database.tables());
        sleep(self.database.way()).await;
        self.lives().await;
        Ok(result)
    }

    /// Carries out `work` if `owner` still owns its queues.
    async fn transaction<T: Send + 'static>(
        &self,
        owner: &QueueOwner,
        work: impl FnOnce(&mut Tables) -> T + Send + 'static,
    ) -> Result<T, TransactionError<T>> {
        let owner = owner.clone();
        self.database.transactions.fetch_add(1, Ordering::Relaxed);
        self.send(move |tables| tables.owns(&owner).then(|| work(tables)))
            .await
    }

    async fn send<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Tables) -> Option<T> + Send + 'static,
    ) -> Result<T, TransactionError<T>> {
        self.connect().await.map_err(TransactionError::Failed)?;
        let database = self.database.clone();
        let (answer, answered) = oneshot::channel();
        tokio::spawn(async move { database.carry_out(work, answer).await });
        let result = answered.await.expect("an answer to a transaction");
        sleep(self.database.way()).await;
        self.lives().await;
        result
    }
}

impl QueueDatabase for DatabaseLine {
    fn exchange_state<'a>(
        &'a self,
        _: &'a QueueOwner,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Vec<PeerReplica>, StoreError>> {
        unreachable!("only the admin API asks this, and a world has none")
    }

    fn redrive_for<'a>(
        &'a self,
        to: &'a QueueOwner,
        binding: &'a BindingKey,
        letter: Seq,
        id: MessageId,
    ) -> BoxFuture<'a, Result<MoveResult, StoreError>> {
        let (to, key) = (to.clone(), (binding.clone(), letter.get()));
        Box::pin(async move {
            let sent = self.send(move |tables| Some(tables.redrive_for(&to, &key, id)));
            let seq = sent
                .await
                .map_err(TransactionError::into_error)?
                .map(Seq::new);
            Ok(seq.map_or(MoveResult::NotFound, |seq| MoveResult::Done { seq }))
        })
    }

    fn open<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<OpenedQueues, TransactionError>> {
        let new = owner.clone();
        Box::pin(async {
            let opened = self.send(move |tables| tables.open(&new)).await;
            opened.map_err(TransactionError::plain)
        })
    }

    fn adopt<'a>(
        &'a self,
        owner: &'a QueueOwner,
        from: &'a str,
    ) -> BoxFuture<'a, Result<OpenedQueues, TransactionError<OpenedQueues>>> {
        let member = self.database.tables().member_of(from);
        self.database.adoptions.lock().extend(member);
        self.database.adoption_began.notify_waiters();
        let (to, from) = (owner.name.clone(), from.to_owned());
        Box::pin(self.transaction(owner, move |tables| tables.adopt(&to, &from)))
    }

    fn has<'a>(
        &'a self,
        owner: &'a QueueOwner,
        adopted: &'a OpenedQueues,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        Box::pin(self.query(|tables| tables.has(&owner.name, adopted)))
    }

    fn load(&self, block: u64) -> BoxFuture<'_, Result<BlockIndex, StoreError>> {
        Box::pin(async move {
            let content = self.query(|tables| tables.load(block)).await?;
            content.ok_or_else(|| failure("there is no such block"))
        })
    }

    fn new_block<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<u64, TransactionError>> {
        let name = owner.name.clone();
        Box::pin(async {
            let made = self.transaction(owner, move |tables| tables.new_block(name));
            made.await.map_err(TransactionError::plain)
        })
    }

    fn drop_block<'a>(
        &'a self,
        owner: &'a QueueOwner,
        block: u64,
    ) -> BoxFuture<'a, Result<(), TransactionError>> {
        Box::pin(self.transaction(owner, move |tables| tables.drop_block(block)))
    }

    fn scrub<'a>(&'a self, _: &'a QueueOwner) -> BoxFuture<'a, Result<(), StoreError>> {
        // No entry changes, and no world looks at the rows of messages that have left.
        Box::pin(std::future::ready(Ok(())))
    }

    fn commit<'a>(
        &'a self,
        owner: &'a QueueOwner,
        batch: &'a TransactionBatch,
    ) -> BoxFuture<'a, Result<CommitResult, TransactionError<CommitResult>>> {
        let (name, batch) = (owner.name.clone(), batch.clone());
        self.database.trace.note(
            "database",
            format_args!(
                "batch {} of {name}: new {:?}, moved {:?}, redriven {:?}, deleted {:?}, done {:?} \
                 and {:?}",
                batch.number,
                batch.new.iter().map(|new| new.number).collect::<Vec<_>>(),
                batch.moved.iter().map(|e| e.number).collect::<Vec<_>>(),
                batch.redriven.iter().map(|r| r.from).collect::<Vec<_>>(),
                batch.deleted.iter().map(|(_, n)| n).collect::<Vec<_>>(),
                batch
                    .done
                    .iter()
                    .map(|d| d.first..=d.last)
                    .collect::<Vec<_>>(),
                batch.done_kept.iter().map(|(_, n)| n).collect::<Vec<_>>(),
            ),
        );
        Box::pin(self.transaction(owner, move |tables| tables.commit(&name, batch)))
    }

    fn last_batch<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<u64, TransactionError>> {
        let owner = owner.clone();
        Box::pin(async {
            // The fencing asks this all the time, so it does not count as a write.
            let read = self
                .send(move |tables| tables.owns(&owner).then(|| tables.last_batch(&owner.name)));
            read.await.map_err(TransactionError::plain)
        })
    }

    fn leave<'a>(&'a self, owner: &'a QueueOwner) -> BoxFuture<'a, Result<(), TransactionError>> {
        let name = owner.name.clone();
        Box::pin(self.transaction(owner, move |tables| tables.leave(&name)))
    }

    fn others<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<Vec<OtherOwner>, StoreError>> {
        Box::pin(self.query(|tables| tables.others(&owner.name)))
    }

    fn read<'a>(
        &'a self,
        _: &'a QueueOwner,
        binding: &'a BindingKey,
        entries: &'a [(u64, bool)],
    ) -> BoxFuture<'a, Result<Vec<StoredEntry>, StoreError>> {
        Box::pin(self.query(|tables| tables.read(binding, entries)))
    }

    fn dead_letters<'a>(
        &'a self,
        _: &'a QueueOwner,
        binding: &'a BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> BoxFuture<'a, Result<Vec<StoredEntry>, StoreError>> {
        Box::pin(self.query(move |tables| tables.dead_letters(binding, which, from, limit)))
    }

    fn count<'a>(
        &'a self,
        _: &'a QueueOwner,
        binding: &'a BindingKey,
        which: DeadLetterSelector,
    ) -> BoxFuture<'a, Result<u64, StoreError>> {
        Box::pin(self.query(move |tables| tables.chosen(binding, which).count() as u64))
    }

    fn reasons<'a>(
        &'a self,
        _: &'a QueueOwner,
        binding: &'a BindingKey,
    ) -> BoxFuture<'a, Result<Vec<(Reason, u64)>, StoreError>> {
        Box::pin(self.query(move |tables| {
            let all = tables.chosen(binding, DeadLetterSelector::ALL);
            let infos = all.filter_map(|(_, kept)| kept.dead_letter());
            infos.map(|info| (info.reason, 1)).collect()
        }))
    }

    fn totals<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<Vec<(BindingKey, DeadLetterTotals)>, StoreError>> {
        Box::pin(self.query(|tables| tables.totals(&owner.name)))
    }

    fn retained_at<'a>(
        &'a self,
        _: &'a QueueOwner,
        key: bridge_core::RetainedKey,
    ) -> BoxFuture<'a, Result<Option<bridge_core::Timestamp>, StoreError>> {
        Box::pin(self.query(move |tables| tables.retained_at(key)))
    }

    fn retained<'a>(
        &'a self,
        _: &'a QueueOwner,
        _: Option<u64>,
        limit: u64,
    ) -> BoxFuture<'a, Result<RetainedUpdates, StoreError>> {
        Box::pin(self.query(move |tables| tables.retained(limit)))
    }
}
