//! The transactions that the store needs from a database. Each call is one transaction.
//! [`PostgresDatabase`](crate::sql::PostgresDatabase) is the real database; the simulator has one
//! in memory.

use std::fmt;
use std::sync::Arc;

use bridge_core::{
    BindingKey, BoxFuture, DeadLetterSelector, MessageId, MoveResult, PeerReplica, Placement,
    Quantity, ReadFrom, ReadLimit, Reason, RetainedEntry, RetainedKey, Seq, StoreError,
    StoredEntry, StoredMessage, Timestamp, UnsavedRecords,
};

use crate::note::OwnerNote;

/// The name of a process that writes its trail to the database ends with this. So the others know
/// from its row in `bridge_owner` whether its records are missing.
pub const TRAIL_WRITER_SUFFIX: &str = "-trail";

/// See [`OtherOwner::as_transfer`].
const TRANSFER_PREFIX: &str = "for:";

/// A block has 2²⁰ numbers. The messages of one block are in one table, which is dropped as a whole.
const BLOCK_BITS: u32 = 20;

/// The block that the message with this number was put into.
pub const fn block_of(number: u64) -> u64 {
    number >> BLOCK_BITS
}

/// The numbers of a block.
pub(crate) const fn numbers_of(block: u64) -> std::ops::Range<u64> {
    block << BLOCK_BITS..(block + 1) << BLOCK_BITS
}

/// The owner of a set of queues. Only one process at a time may change them or send their messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueueOwner {
    /// The name of the lease that the owner holds.
    pub name: String,
    /// The bridge. Its replicas see the same dead letters, and take over the queues of one another.
    pub bridge: String,
    /// The name of the replica, for people.
    pub replica: String,
    /// Whether these queues always belong to the holder of the same lease. Other queues belong to
    /// one process, and another replica takes them over when the process is gone.
    pub exclusive: bool,
    /// The number of the term that has opened the queues. A later term ends the right to write.
    pub token: u64,
}

/// Another owner of queues of the same bridge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherOwner {
    /// See [`QueueOwner::name`].
    pub name: String,
    /// See [`QueueOwner::replica`].
    pub replica: String,
    /// The latest note that it has written.
    pub note: OwnerNote,
}

impl OtherOwner {
    /// If this owner only has the messages of a [`BacklogTransfer`]: the owner that is to adopt them, and
    /// the member that has received them.
    pub fn as_transfer(&self) -> Option<(&str, &str)> {
        self.name.strip_prefix(TRANSFER_PREFIX)?.split_once('/')
    }

    /// The name of the owner that keeps the messages of `member` until this one adopts them. No lease
    /// can have this name.
    pub(crate) fn transfer_name(&self, member: &str) -> String {
        format!("{TRANSFER_PREFIX}{}/{member}", self.name)
    }
}

/// Why a transaction did not take place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TransactionError<T = ()> {
    /// Another process owns the queues now, or the database has lost transactions of this owner.
    /// Either way, the queues have to be opened again.
    NotOwner,
    /// Nothing was changed.
    Failed(StoreError),
    /// The connection was lost during the commit, so the transaction may have taken place.
    /// [`QueueDatabase::last_batch`] shows whether it has. The second field is the result in that
    /// case.
    InDoubt(StoreError, T),
}

impl<T> TransactionError<T> {
    /// Without the result.
    pub fn plain(self) -> TransactionError {
        match self {
            Self::NotOwner => TransactionError::NotOwner,
            Self::Failed(error) => TransactionError::Failed(error),
            Self::InDoubt(error, _) => TransactionError::InDoubt(error, ()),
        }
    }

    /// The error for callers of the store.
    pub fn into_error(self) -> StoreError {
        match self {
            Self::NotOwner => StoreError::Closed,
            Self::Failed(error) | Self::InDoubt(error, _) => error,
        }
    }
}

/// Commits of this process that the database has lost, because it went back in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LostCommits {
    /// How often a loss was noticed since the start. The other fields describe the latest one.
    pub times: u64,
    /// How many messages the commits had stored. Some of them may have been delivered.
    pub messages: u64,
    /// The time of the last commit that the database still has.
    pub from: Timestamp,
    /// The time of the last lost commit.
    pub until: Timestamp,
}

impl LostCommits {
    /// Adds a loss that was noticed later. Each owner of a process notices the same loss.
    #[cfg(feature = "sql")]
    pub(crate) fn and(self, later: Self) -> Self {
        let times = self.times + later.times;
        if later.from > self.until {
            return Self { times, ..later };
        }
        Self {
            times,
            messages: self.messages + later.messages,
            from: self.from.min(later.from),
            until: self.until.max(later.until),
        }
    }
}

/// The records of retained topics that any replica has written.
#[derive(Debug, Clone, Default)]
pub struct RetainedUpdates {
    /// The records, the latest change first.
    pub entries: Vec<RetainedEntry>,
    /// Pass this as `since` to the next call. It is the number of a transaction.
    pub next: u64,
}

/// Everything that one transaction changes. It changes no entry twice.
#[derive(Debug, Clone, Default)]
pub struct TransactionBatch {
    /// Its number. The database remembers the latest one of each owner.
    pub number: u64,
    /// New messages. All are in one block.
    pub new: Vec<NewMessage>,
    /// Entries that move, and deferred messages with new refusal details.
    pub moved: Vec<MovedEntry>,
    /// Dead letters that go to the end of the queue.
    pub redriven: Vec<RedrivenDeadLetter>,
    /// Dead letters to delete.
    pub deleted: Vec<(BindingKey, u64)>,
    /// Settled entries of blocks.
    pub done: Vec<SettledRange>,
    /// Settled entries that leave the table of kept messages.
    pub done_kept: Vec<(BindingKey, u64)>,
    /// The changed records of retained topics. The database [merges](bridge_core::RetainedRecord::merged)
    /// them with its own.
    pub retained: UnsavedRecords,
    /// All unfinished QoS 2 exchanges of the owner after this batch, if they have changed: see
    /// [`Exchanges::snapshot`](bridge_core::Exchanges::snapshot).
    pub exchanges: Option<Vec<u8>>,
    /// Entries that go to another replica.
    pub transfer: Option<BacklogTransfer>,
    /// The new note of the owner.
    pub note: Option<OwnerNote>,
}

/// Entries of the queue and deferred messages that go to another replica. They become kept messages
/// of an owner without a lease, which that replica adopts.
#[derive(Debug, Clone)]
pub struct BacklogTransfer {
    /// The owner without a lease. The transaction makes it if it is missing.
    pub to: QueueOwner,
    /// The binding.
    pub binding: BindingKey,
    /// The numbers, each with whether the message is a kept one already. The batch also settles the
    /// others in their blocks.
    pub entries: Vec<(u64, bool)>,
}

/// A new message, and the bindings in whose queue it waits.
#[derive(Debug, Clone)]
pub struct NewMessage {
    /// Its number.
    pub number: u64,
    /// The message.
    pub message: Arc<StoredMessage>,
    /// The bindings.
    pub queues: Vec<BindingKey>,
}

/// An entry with its new place.
#[derive(Debug, Clone)]
pub struct MovedEntry {
    /// The binding.
    pub binding: BindingKey,
    /// The number of the message.
    pub number: u64,
    /// Whether it is among the kept messages already. Otherwise it leaves its block.
    pub kept: bool,
    /// Where it goes. Only the last entries of a block stay in the queue.
    pub to: Placement,
}

/// A dead letter that becomes a new message.
#[derive(Debug, Clone)]
pub struct RedrivenDeadLetter {
    /// The binding.
    pub binding: BindingKey,
    /// The number of the dead letter.
    pub from: u64,
    /// The number of the new message.
    pub number: u64,
    /// The id of the new message.
    pub id: MessageId,
}

/// The entries of a binding from one number to another have left their block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettledRange {
    /// The binding.
    pub binding: BindingKey,
    /// The first number.
    pub first: u64,
    /// The last number, which is in the same block.
    pub last: u64,
}

/// What became of the dead letters of a batch; `None` if there was no such dead letter.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CommitResult {
    /// In the order of [`TransactionBatch::redriven`].
    pub redriven: Vec<Option<RemovedDeadLetter>>,
    /// In the order of [`TransactionBatch::deleted`].
    pub deleted: Vec<Option<RemovedDeadLetter>>,
}

/// A dead letter that is not one any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RemovedDeadLetter {
    /// The size of the message.
    pub size: u32,
    /// The size of the broker's reason string.
    pub more: u32,
    /// When the message was received.
    pub received: Timestamp,
    /// Whether it belonged to the owner, and not to another replica.
    pub own: bool,
}

/// The dead letters of one binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct DeadLetterTotals {
    /// The dead letters of the owner, and those of earlier owners of the same replica. One owner also
    /// counts the dead letters of replicas that do not run.
    pub own: Quantity,
    /// The part of `own` that is from replicas that do not run.
    pub adopted: Quantity,
    /// How many there are in all replicas.
    pub all: u64,
}

/// The content of the queues that an owner has opened, or has adopted from another owner.
#[derive(Debug, Clone, Default)]
pub struct OpenedQueues {
    /// The number of the latest batch.
    pub batch: u64,
    /// The blocks, in order. [`QueueDatabase::load`] reads each of them.
    pub blocks: Vec<u64>,
    /// Kept messages that are in the queue or deferred.
    pub kept: Vec<KeptEntry>,
    /// Whether the adoption has moved only a page of kept messages, and has to be repeated.
    pub has_more: bool,
    /// The latest [`TransactionBatch::exchanges`]. An adoption has none.
    pub exchanges: Vec<u8>,
}

/// A kept message in the queue or among the deferred ones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptEntry {
    /// The binding.
    pub binding: BindingKey,
    /// The number.
    pub number: u64,
    /// Whether it is deferred. Otherwise it is in the queue.
    pub deferred: bool,
    /// When the message was received.
    pub received: Timestamp,
    /// Its size.
    pub size: u32,
}

/// The messages of a block without their content.
#[derive(Debug, Clone, Default)]
pub struct BlockIndex {
    /// Each combination of bindings that messages of this block have.
    pub bindings: Vec<Vec<BindingKey>>,
    /// The messages, in order.
    pub messages: Vec<BlockIndexEntry>,
    /// Entries that have left the block.
    pub done: Vec<SettledRange>,
}

/// A message of a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockIndexEntry {
    /// Its number.
    pub number: u64,
    /// When it was received.
    pub received: Timestamp,
    /// Its size.
    pub size: u32,
    /// The index of its bindings in [`BlockIndex::bindings`].
    pub bindings: u32,
}

/// The transactions of the store.
pub trait QueueDatabase: Send + Sync + fmt::Debug + fmt::Display {
    /// Opens the queues of `owner`. An earlier term cannot write from then on.
    fn open<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<OpenedQueues, TransactionError>>;

    /// What the database has lost of the commits of this process.
    fn lost_commits(&self) -> Option<LostCommits> {
        None
    }

    /// Gives the queues of the owner `from`, whose lease the caller holds, to `owner`. From the first
    /// call on, `from` cannot write. Kept messages move in pages, because the writer of `owner` waits
    /// for each call. The last call moves the blocks, and forgets `from`.
    fn adopt<'a>(
        &'a self,
        owner: &'a QueueOwner,
        from: &'a str,
    ) -> BoxFuture<'a, Result<OpenedQueues, TransactionError<OpenedQueues>>>;

    /// Whether an adoption with an unknown result has given its blocks and messages to `owner`.
    fn has<'a>(
        &'a self,
        owner: &'a QueueOwner,
        adopted: &'a OpenedQueues,
    ) -> BoxFuture<'a, Result<bool, StoreError>>;

    /// Lists the messages of a block.
    fn load(&self, block: u64) -> BoxFuture<'_, Result<BlockIndex, StoreError>>;

    /// Makes an empty block.
    fn new_block<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<u64, TransactionError>>;

    /// Drops a block with everything that is left in it.
    fn drop_block<'a>(
        &'a self,
        owner: &'a QueueOwner,
        block: u64,
    ) -> BoxFuture<'a, Result<(), TransactionError>>;

    /// Deletes the messages that no binding has any more from the blocks of all owners of this
    /// bridge. It takes several transactions, and needs no lease: nobody reads these rows again.
    fn scrub<'a>(&'a self, owner: &'a QueueOwner) -> BoxFuture<'a, Result<(), StoreError>>;

    /// Carries out a batch.
    fn commit<'a>(
        &'a self,
        owner: &'a QueueOwner,
        batch: &'a TransactionBatch,
    ) -> BoxFuture<'a, Result<CommitResult, TransactionError<CommitResult>>>;

    /// The number of the latest batch of `owner`. Waits for a batch that is being committed.
    fn last_batch<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<u64, TransactionError>>;

    /// Forgets an owner that has nothing left.
    fn leave<'a>(&'a self, owner: &'a QueueOwner) -> BoxFuture<'a, Result<(), TransactionError>>;

    /// The other owners of this bridge, in the order of their names.
    fn others<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<Vec<OtherOwner>, StoreError>>;

    /// Reads entries of the queue or the deferred messages, in any order. Each number comes with
    /// whether the message is a kept one. Leaves out those that are not there any more.
    fn read<'a>(
        &'a self,
        owner: &'a QueueOwner,
        binding: &'a BindingKey,
        entries: &'a [(u64, bool)],
    ) -> BoxFuture<'a, Result<Vec<StoredEntry>, StoreError>>;

    /// Reads dead letters of a binding, from all replicas of the bridge.
    fn dead_letters<'a>(
        &'a self,
        owner: &'a QueueOwner,
        binding: &'a BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> BoxFuture<'a, Result<Vec<StoredEntry>, StoreError>>;

    /// Counts dead letters of a binding.
    fn count<'a>(
        &'a self,
        owner: &'a QueueOwner,
        binding: &'a BindingKey,
        which: DeadLetterSelector,
    ) -> BoxFuture<'a, Result<u64, StoreError>>;

    /// How many dead letters of a binding have each reason.
    fn reasons<'a>(
        &'a self,
        owner: &'a QueueOwner,
        binding: &'a BindingKey,
    ) -> BoxFuture<'a, Result<Vec<(Reason, u64)>, StoreError>>;

    /// The dead letters of each binding.
    fn totals<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<Vec<(BindingKey, DeadLetterTotals)>, StoreError>>;

    /// The records of the retained topics. With `since`, only those that were written after an earlier
    /// call. At most the `limit` records that have changed last.
    fn retained<'a>(
        &'a self,
        owner: &'a QueueOwner,
        since: Option<u64>,
        limit: u64,
    ) -> BoxFuture<'a, Result<RetainedUpdates, StoreError>>;

    /// When the newest retained message of one topic was received, if there is one.
    fn retained_at<'a>(
        &'a self,
        owner: &'a QueueOwner,
        key: RetainedKey,
    ) -> BoxFuture<'a, Result<Option<Timestamp>, StoreError>>;

    /// Shows the JSON text `shown` to the other replicas of the bridge, and reads what they show.
    fn exchange_state<'a>(
        &'a self,
        owner: &'a QueueOwner,
        shown: &'a str,
    ) -> BoxFuture<'a, Result<Vec<PeerReplica>, StoreError>>;

    /// Redrives a dead letter into a queue that another replica owns. The message goes to the owner
    /// `to`, which this makes, and which nobody has a lease of: the other replica adopts it.
    fn redrive_for<'a>(
        &'a self,
        to: &'a QueueOwner,
        binding: &'a BindingKey,
        letter: Seq,
        id: MessageId,
    ) -> BoxFuture<'a, Result<MoveResult, StoreError>>;
}
