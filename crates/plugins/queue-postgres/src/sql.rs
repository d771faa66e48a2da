//! The tables in PostgreSQL: see [`migrations`].

mod changes;
mod durability;
mod message;
mod migrations;
mod peers;
mod progress;
mod replicas;
mod retained;
mod schema;
mod scrub;
mod trail;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Once};
use std::time::{Duration, SystemTime};

use bridge_core::{
    BindingKey, BoxFuture, DeadLetterSelector, MessageId, MoveResult, PeerReplica, Quantity,
    ReadFrom, ReadLimit, Reason, RetainedKey, Seq, StoreError, StoredEntry,
};
use bridge_postgres::{
    ConnectError, Connection, Connector, PostgresSettings, Prepare, QueryPool, SqlParameter, cause,
};
use futures_util::TryStreamExt as _;
use futures_util::future::{join, try_join5};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Error, Row};
use tracing::{error, warn};

use self::changes::REFUSAL_COLUMNS;
use self::message::SELECT_COLUMNS;
pub use self::peers::PeerSelection;
use self::progress::{CommitCount, CommitTracker};
use self::schema::SchemaSetup;
pub use self::trail::PostgresTrail;
use crate::database::{
    BlockIndex, BlockIndexEntry, CommitResult, DeadLetterTotals, KeptEntry, LostCommits,
    OpenedQueues, OtherOwner, QueueDatabase, QueueOwner, RetainedUpdates, SettledRange,
    TransactionBatch, TransactionError, block_of, numbers_of,
};
use crate::note::OwnerNote;

/// How long a server may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a server may take to answer. After a timeout, the next connection may go to another
/// server.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// How many requests may run at a time, beside those of the writers.
const MAX_CONCURRENT_QUERIES: usize = 3;
/// How many messages of a block are listed at once.
const LIST_PAGE_SIZE: i64 = 50_000;
/// How many kept messages one transaction adopts.
const ADOPT_PAGE_SIZE: u32 = 10_000;

/// Begins each transaction. There is no `statement_timeout`: it could end the wait for a synchronous
/// standby, and the server would report success all the same.
const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '10s'";

/// After the database went back in time, this many numbers of blocks are left out. Other replicas
/// may have used them.
const SKIPPED_BLOCKS: u64 = 1_024;

/// The queue in a PostgreSQL database.
pub struct PostgresDatabase {
    connector: Connector,
    /// The writer of a store needs no permit, so that no query delays it.
    pool: QueryPool,
    /// Redrives for another replica all lock the same row, so they are made one at a time.
    redriving: Semaphore,
    /// Whether the tables are known to exist.
    ready: AtomicBool,
    /// Logs the weak settings of the server only once.
    durability_warning: Once,
    /// The owners whose damaged note has been logged.
    damaged_notes: Mutex<BTreeSet<String>>,
    commits: CommitTracker,
    /// The highest block that this process has made or loaded.
    highest_block: AtomicU64,
}

impl PostgresDatabase {
    /// For the database with these settings. It makes the tables when it first connects.
    pub fn new(settings: PostgresSettings) -> Self {
        Self {
            connector: Connector::new(settings),
            pool: QueryPool::new(MAX_CONCURRENT_QUERIES),
            redriving: Semaphore::const_new(1),
            ready: AtomicBool::new(false),
            durability_warning: Once::new(),
            damaged_notes: Mutex::default(),
            commits: CommitTracker::default(),
            highest_block: AtomicU64::new(0),
        }
    }

    /// The connections, for other requests of this process to the same database.
    pub fn pool(&self) -> QueryPool {
        self.pool.clone()
    }

    /// Logs in, and checks the version of the tables and the rights of the user. Changes nothing.
    /// Returns a warning if the settings of the server can lose a commit.
    ///
    /// # Errors
    /// The database cannot be reached, or a replica could not use it.
    pub async fn check(
        settings: PostgresSettings,
        within: Duration,
    ) -> Result<Option<String>, ConnectError> {
        schema::check(&Connector::new(settings).connect(within, &()).await?).await
    }

    async fn connection(&self) -> Result<Connection, StoreError> {
        let is_ready = self.ready.load(Ordering::Relaxed);
        // Only `SchemaSetup` makes the tables, so a connection of another user of the pool would not do.
        if is_ready && let Some(connection) = self.pool.take() {
            return Ok(connection);
        }
        let setup: &dyn Prepare = if is_ready { &() } else { &SchemaSetup };
        let connecting = self.connector.connect(CONNECT_TIMEOUT, setup);
        let connected = timeout(RESPONSE_TIMEOUT, connecting).await;
        let connected = connected.unwrap_or(Err(ConnectError::TimedOut {
            after: RESPONSE_TIMEOUT,
        }));
        let connection = connected.map_err(|failure| self.error("connect to", failure))?;
        self.ready.store(true, Ordering::Relaxed);
        Ok(connection)
    }

    /// Makes sure that an owner can work: it has the rights, and the tables that a restored database
    /// may lack.
    async fn prepare_for_owner(&self) -> Result<(), StoreError> {
        let connection = self.connection().await?;
        let prepared = timeout(RESPONSE_TIMEOUT, schema::prepare_for_owner(&connection)).await;
        let prepared = prepared.map_err(|_| self.unanswered("use"))?;
        if let Some(warning) = prepared.map_err(|failure| self.error("use", failure))? {
            self.durability_warning.call_once(|| {
                warn!(event = "database_not_durable", database = %self, "{warning}");
            });
        }
        self.pool.put(connection);
        Ok(())
    }

    /// Without a note that can be read, all messages count as those of the owner's own member. The log keeps the
    /// text of a damaged note, because its row is deleted when the queues are adopted. It has only names and counts.
    fn read_note(&self, owner: &str, text: &str) -> OwnerNote {
        serde_json::from_str(text).unwrap_or_else(|error| {
            if self.damaged_notes.lock().insert(owner.to_owned()) {
                error!(
                    event = "owner_note_damaged",
                    owner,
                    note = text,
                    %error,
                    "cannot read for which members a queue holds messages; none is lost, but all count \
                     for the limits of one member"
                );
            }
            OwnerNote::default()
        })
    }

    fn error(&self, action: &'static str, error: impl fmt::Display) -> StoreError {
        StoreError::Io {
            action,
            place: self.to_string(),
            error: error.to_string(),
        }
    }

    fn unanswered(&self, action: &'static str) -> StoreError {
        self.error(
            action,
            ConnectError::TimedOut {
                after: RESPONSE_TIMEOUT,
            },
        )
    }

    fn failure(&self, action: &'static str, error: &Error) -> StoreError {
        if error.code() == Some(&SqlState::DISK_FULL) {
            return StoreError::Full {
                place: self.to_string(),
            };
        }
        self.error(action, cause(error))
    }

    /// Runs `work` in a transaction whose result the caller need not know after a failure.
    async fn query<T>(
        &self,
        work: impl AsyncFnOnce(Arc<Connection>) -> Result<T, Error>,
    ) -> Result<T, StoreError> {
        self.query_after(BEGIN, work).await
    }

    /// Like [`Self::query`], in a transaction that the statements `begin` begin.
    async fn query_after<T>(
        &self,
        begin: &str,
        work: impl AsyncFnOnce(Arc<Connection>) -> Result<T, Error>,
    ) -> Result<T, StoreError> {
        let _permit = self.pool.permit().await;
        let connection = Arc::new(self.connection().await?);
        let working = async {
            let (started, result) = join(connection.begin(begin), work(connection.clone())).await;
            let result = started.and(result)?;
            connection.batch_execute("COMMIT").await.map(|()| result)
        };
        let result = timeout(RESPONSE_TIMEOUT, working).await;
        let result = result.map_err(|_| self.unanswered("read from"))?;
        let result = result.map_err(|error| self.failure("read from", &error))?;
        let is_primary = connection.check_timeline();
        is_primary.map_err(|failure| self.error("read from", failure))?;
        if let Ok(connection) = Arc::try_unwrap(connection) {
            self.pool.put(connection);
        }
        Ok(result)
    }

    /// Whether the database still has all commits of `owner`. If this `waits`, a transaction that is
    /// being committed ends first. After `false`, the transaction of `connection` may be aborted.
    async fn has_commits(
        &self,
        connection: &Connection,
        owner: &QueueOwner,
        waits: bool,
    ) -> Result<bool, Error> {
        let Some(confirmed) = self.commits.confirmed(owner) else {
            return Ok(true);
        };
        let found = match confirmed.read(connection, waits).await {
            // Opening the queues finds out why.
            Err(error) if is_missing_table(&error) => return Ok(false),
            found => found?,
        };
        // A former primary lacks commits too, but they are not lost. The caller refuses its answer.
        if connection.check_timeline().is_err() {
            return Ok(true);
        }
        let is_complete = self.commits.is_complete(owner, &confirmed, found);
        if let Some(found) = found.filter(|_| is_complete) {
            self.commits.confirm(owner, found);
        }
        Ok(is_complete)
    }

    /// Runs `work` in a transaction that changes the queues of `owner`, if they are still as this
    /// process knows them. The statements of a `batch` are sent without waiting for this check.
    async fn change<T>(
        &self,
        owner: &QueueOwner,
        batch: Option<&TransactionBatch>,
        work: impl AsyncFnOnce(Arc<Connection>) -> Result<T, Error>,
    ) -> Result<T, TransactionError<T>> {
        let confirmed = self.commits.confirmed(owner);
        let messages = batch.map_or(0, |batch| batch.new.len() as u64);
        let mut count = None;
        let counted = &mut count;
        let changed = self.transaction(async move |connection: Arc<Connection>| {
            let counting = async {
                let Some(confirmed) = confirmed else {
                    return Ok(true);
                };
                *counted = confirmed.count(&connection, messages).await?;
                Ok(counted.is_some())
            };
            let locking = lock_owner(&connection, owner, batch.map(|batch| batch.number));
            let checking = async {
                match join(counting, locking).await {
                    (Ok(true), owns) => owns,
                    (Err(error), _) if !is_missing_table(&error) => Err(error),
                    _ => Ok(false),
                }
            };
            if batch.is_some() {
                // In other queues the statements may fail, so the check comes first.
                let (owns, result) = join(checking, work(connection.clone())).await;
                owns?.then_some(result).transpose()
            } else if checking.await? {
                work(connection.clone()).await.map(Some)
            } else {
                Ok(None)
            }
        });
        let changed = changed.await;
        match (&changed, count) {
            (Ok(_), Some(count)) => self.commits.confirm(owner, count),
            // This reports what is lost. If it fails, the next opening of the queues does.
            (Err(TransactionError::NotOwner), None) => drop(self.last_batch(owner).await),
            _ => {}
        }
        changed
    }

    /// Runs `work` in a transaction. `work` returns `None` if its owner has lost its queues.
    async fn transaction<T>(
        &self,
        work: impl AsyncFnOnce(Arc<Connection>) -> Result<Option<T>, Error>,
    ) -> Result<T, TransactionError<T>> {
        let connection = self.connection().await.map_err(TransactionError::Failed)?;
        let connection = Arc::new(connection);
        let working = join(connection.begin(BEGIN), work(connection.clone()));
        let worked = timeout(RESPONSE_TIMEOUT, working).await;
        let worked = worked.map(|(begun, worked)| begun.and(worked));
        if let Err(failure) = connection.check_timeline() {
            return Err(TransactionError::Failed(self.error("write to", failure)));
        }
        let unanswered = || self.unanswered("write to");
        let refused = match worked {
            Ok(Ok(Some(result))) => {
                let committed = timeout(RESPONSE_TIMEOUT, connection.batch_execute("COMMIT")).await;
                let failure = match committed {
                    Ok(Ok(())) => {
                        if let Ok(connection) = Arc::try_unwrap(connection) {
                            self.pool.put(connection);
                        }
                        return Ok(result);
                    }
                    // The transaction may have been committed although the server reports an error:
                    // for example if the server was stopped while it waited for its standby.
                    Ok(Err(error)) => self.failure("write to", &error),
                    Err(_) => unanswered(),
                };
                return Err(TransactionError::InDoubt(failure, result));
            }
            Ok(Ok(None)) => TransactionError::NotOwner,
            Ok(Err(error)) => TransactionError::Failed(self.failure("write to", &error)),
            // Nothing was committed, and the server ends the transaction with the connection.
            Err(_) => return Err(TransactionError::Failed(unanswered())),
        };
        if timeout(RESPONSE_TIMEOUT, connection.batch_execute("ROLLBACK"))
            .await
            .is_ok_and(|ended| ended.is_ok())
            && let Ok(connection) = Arc::try_unwrap(connection)
        {
            self.pool.put(connection);
        }
        Err(refused)
    }
}

impl fmt::Display for PostgresDatabase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self.connector.settings(), f)
    }
}

impl fmt::Debug for PostgresDatabase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Sql({self})")
    }
}

fn one<'a, T: tokio_postgres::types::FromSql<'a>>(
    rows: &'a [Row],
    column: usize,
) -> Result<Option<T>, Error> {
    rows.first().map(|row| row.try_get(column)).transpose()
}

fn is_missing_table(error: &Error) -> bool {
    error.code() == Some(&SqlState::UNDEFINED_TABLE)
}

/// Whether the server has found damaged data.
fn is_corruption(error: &Error) -> bool {
    let code = error.code();
    code.is_some_and(|code| code.code().starts_with("XX"))
}

fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

fn unsigned(number: i64) -> u64 {
    u64::try_from(number).unwrap_or_default()
}

fn size_of(size: i32) -> u32 {
    u32::try_from(size).unwrap_or_default()
}

/// The table of a block.
fn table(block: u64) -> String {
    format!("bridge_message_{block}")
}

/// The numbers of entries by their blocks; `None` has those of the kept messages.
fn by_block(entries: &[(u64, bool)]) -> BTreeMap<Option<u64>, Vec<i64>> {
    let mut by_block: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (number, kept) in entries {
        let block = (!kept).then(|| block_of(*number));
        by_block.entry(block).or_default().push(signed(*number));
    }
    by_block
}

/// Locks the row of the owner, and remembers the number of the batch. Returns whether the queues
/// still belong to the owner.
async fn lock_owner(
    client: &Client,
    owner: &QueueOwner,
    batch: Option<u64>,
) -> Result<bool, Error> {
    let (token, batch) = (signed(owner.token), batch.map(signed));
    let rows = client
        .query_typed(
            "UPDATE bridge_owner SET batch = coalesce($3, batch) WHERE name = $1 AND token = $2 \
         RETURNING true",
            &[
                (&owner.name, Type::TEXT),
                (&token, Type::INT8),
                (&batch, Type::INT8),
            ],
        )
        .await?;
    Ok(!rows.is_empty())
}

/// The binding with this name. The bridge writes only valid names.
fn key(name: &str) -> Option<BindingKey> {
    static WARNED: Once = Once::new();
    let key = name.parse().inspect_err(|error| {
        WARNED.call_once(|| {
            warn!(
                event = "row_ignored",
                binding = name,
                %error,
                "rows of the shared queue have an invalid name of a binding, and are ignored"
            );
        });
    });
    key.ok()
}

/// The bindings of a text with their names.
fn keys(names: &str) -> Vec<BindingKey> {
    let names = names.split(' ').filter(|name| !name.is_empty());
    names.filter_map(key).collect()
}

/// Reads the rows of a statement one by one, because a row takes several times the memory of its entry.
async fn kept(
    connection: &Connection,
    statement: &str,
    parameters: &[SqlParameter<'_>],
) -> Result<Vec<KeptEntry>, Error> {
    let rows = connection.query_typed_raw(statement, parameters.to_vec());
    let (mut rows, mut all) = (std::pin::pin!(rows.await?), Vec::new());
    let mut known: HashMap<String, Option<BindingKey>> = HashMap::new();
    while let Some(row) = rows.try_next().await? {
        let (binding, place): (&str, &str) = (row.try_get("binding")?, row.try_get("place")?);
        if place == "dead_letter" {
            continue;
        }
        let binding = known
            .entry(binding.to_owned())
            .or_insert_with(|| key(binding));
        let Some(binding) = binding.clone() else {
            continue;
        };
        all.push(KeptEntry {
            binding,
            number: unsigned(row.try_get("number")?),
            deferred: place == "deferred",
            received: message::timestamp(row.try_get("received")?),
            size: size_of(row.try_get("size")?),
        });
    }
    Ok(all)
}

/// The transaction of [`QueueDatabase::adopt`].
async fn adopt_page(
    connection: &Connection,
    owner: &QueueOwner,
    from: &str,
) -> Result<OpenedQueues, Error> {
    let names: [SqlParameter<'_>; 3] = [
        (&from, Type::TEXT),
        (&owner.name, Type::TEXT),
        (&owner.replica, Type::TEXT),
    ];
    // This waits for a transaction of the other owner, and prevents its later ones.
    let fence = "UPDATE bridge_owner SET token = 0 WHERE name = $1";
    connection.query_typed(fence, &names).await?;
    // Other plans would read the rows of all earlier pages again.
    let index_only = "SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off";
    connection.batch_execute(index_only).await?;
    let update = format!(
        "UPDATE bridge_kept SET owner = $2, replica = $3 WHERE ctid = ANY (ARRAY( \
                SELECT ctid FROM bridge_kept WHERE owner = $1 AND place <> 'dead_letter' \
                 LIMIT {ADOPT_PAGE_SIZE} FOR UPDATE)) \
         RETURNING binding, number, place, received, size"
    );
    let mut adopted = OpenedQueues {
        kept: kept(connection, &update, &names).await?,
        ..OpenedQueues::default()
    };
    let rest = "SELECT FROM bridge_kept WHERE owner = $1 AND place <> 'dead_letter' LIMIT 1";
    adopted.has_more = !connection.query_typed(rest, &names).await?.is_empty();
    if !adopted.has_more {
        let last = "WITH forgotten AS (DELETE FROM bridge_owner WHERE name = $1) \
                    UPDATE bridge_block SET owner = $2 WHERE owner = $1 RETURNING block";
        adopted.blocks = blocks(&connection.query_typed(last, &names).await?)?;
    }
    Ok(adopted)
}

fn blocks(rows: &[Row]) -> Result<Vec<u64>, Error> {
    let blocks = rows.iter().map(|row| row.try_get(0).map(unsigned));
    let mut blocks: Vec<u64> = blocks.collect::<Result<_, _>>()?;
    blocks.sort_unstable();
    Ok(blocks)
}

/// The dead letters that a caller asks for.
struct DeadLetterCondition<'a> {
    bridge: &'a str,
    binding: String,
    reason: Option<String>,
    since: Option<SystemTime>,
    until: Option<SystemTime>,
}

impl<'a> DeadLetterCondition<'a> {
    /// Uses the parameters from `$1` to `$5`.
    const CONDITION: &'static str = "\
        bridge = $1 AND binding = $2 AND place = 'dead_letter' \
        AND ($3::text IS NULL OR reason = $3) \
        AND ($4::timestamptz IS NULL OR last_refusal >= $4) \
        AND ($5::timestamptz IS NULL OR last_refusal < $5)";

    fn new(owner: &'a QueueOwner, binding: &BindingKey, which: DeadLetterSelector) -> Self {
        Self {
            bridge: &owner.bridge,
            binding: binding.to_string(),
            reason: which.reason.map(|reason| reason.as_str().into_owned()),
            since: which.since.map(message::time),
            until: which.until.map(message::time),
        }
    }

    fn parameters(&self) -> [SqlParameter<'_>; 5] {
        [
            (&self.bridge, Type::TEXT),
            (&self.binding, Type::TEXT),
            (&self.reason, Type::TEXT),
            (&self.since, Type::TIMESTAMPTZ),
            (&self.until, Type::TIMESTAMPTZ),
        ]
    }
}

impl QueueDatabase for PostgresDatabase {
    fn exchange_state<'a>(
        &'a self,
        owner: &'a QueueOwner,
        shown: &'a str,
    ) -> BoxFuture<'a, Result<Vec<PeerReplica>, StoreError>> {
        Box::pin(self.exchange_status(owner, shown))
    }

    fn redrive_for<'a>(
        &'a self,
        to: &'a QueueOwner,
        binding: &'a BindingKey,
        letter: Seq,
        id: MessageId,
    ) -> BoxFuture<'a, Result<MoveResult, StoreError>> {
        Box::pin(self.redrive_to(to, binding, letter, id))
    }

    fn open<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<OpenedQueues, TransactionError>> {
        Box::pin(async move {
            let prepared = self.prepare_for_owner().await;
            prepared.map_err(TransactionError::Failed)?;
            let opened = self.transaction(async |connection: Arc<Connection>| {
                self.open_queues(&connection, owner).await
            });
            // If the answer was lost, the caller opens the queues again, which does no harm.
            let (opened, count) = opened.await.map_err(TransactionError::plain)?;
            self.commits.opened(owner, count);
            Ok(opened)
        })
    }

    fn lost_commits(&self) -> Option<LostCommits> {
        self.commits.lost()
    }

    fn adopt<'a>(
        &'a self,
        owner: &'a QueueOwner,
        from: &'a str,
    ) -> BoxFuture<'a, Result<OpenedQueues, TransactionError<OpenedQueues>>> {
        Box::pin(async move {
            let _permit = self.pool.permit().await;
            let adopt =
                async |connection: Arc<Connection>| adopt_page(&connection, owner, from).await;
            self.change(owner, None, adopt).await
        })
    }

    fn has<'a>(
        &'a self,
        owner: &'a QueueOwner,
        adopted: &'a OpenedQueues,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        Box::pin(async move {
            let rows = self.query(async |connection: Arc<Connection>| {
                if let Some(block) = adopted.blocks.first() {
                    let query = "SELECT FROM bridge_block WHERE owner = $1 AND block = $2";
                    let key: [SqlParameter<'_>; 2] =
                        [(&owner.name, Type::TEXT), (&signed(*block), Type::INT8)];
                    return connection.query_typed(query, &key).await.map(Some);
                }
                let Some(kept) = adopted.kept.first() else {
                    return Ok(None);
                };
                let query = "SELECT FROM bridge_kept \
                              WHERE owner = $1 AND bridge = $2 AND binding = $3 AND number = $4";
                let key: [SqlParameter<'_>; 4] = [
                    (&owner.name, Type::TEXT),
                    (&owner.bridge, Type::TEXT),
                    (&kept.binding.to_string(), Type::TEXT),
                    (&signed(kept.number), Type::INT8),
                ];
                connection.query_typed(query, &key).await.map(Some)
            });
            Ok(rows.await?.is_none_or(|rows| !rows.is_empty()))
        })
    }

    fn load(&self, block: u64) -> BoxFuture<'_, Result<BlockIndex, StoreError>> {
        Box::pin(async move {
            self.highest_block.fetch_max(block, Ordering::Relaxed);
            let mut content = BlockIndex::default();
            let rows = self.query(async move |connection: Arc<Connection>| {
                let block: [SqlParameter<'_>; 1] = [(&signed(block), Type::INT8)];
                let query = "SELECT binding, first, last FROM bridge_done WHERE block = $1";
                connection.query_typed(query, &block).await
            });
            for row in rows.await? {
                let read = || {
                    let binding: &str = row.try_get(0)?;
                    Ok((binding, row.try_get(1)?, row.try_get(2)?))
                };
                let read: Result<(&str, i64, i64), Error> = read();
                let (binding, first, last) =
                    read.map_err(|error| self.failure("read from", &error))?;
                if let Some(binding) = key(binding) {
                    content.done.push(SettledRange {
                        binding,
                        first: unsigned(first),
                        last: unsigned(last),
                    });
                }
            }
            let statement = format!(
                "SELECT number, received, size, array_to_string(bindings, ' ') FROM {} \
                  WHERE number >= $1 ORDER BY number LIMIT {LIST_PAGE_SIZE}",
                table(block)
            );
            let (mut from, mut known) = (numbers_of(block).start, HashMap::new());
            loop {
                let statement = &statement;
                let rows = self.query(async move |connection: Arc<Connection>| {
                    let from: [SqlParameter<'_>; 1] = [(&signed(from), Type::INT8)];
                    connection.query_typed(statement, &from).await
                });
                let rows = rows.await?;
                for row in &rows {
                    let listed = block_index_entry(row, &mut known, &mut content.bindings);
                    let listed = listed.map_err(|error| self.failure("read from", &error))?;
                    from = listed.number + 1;
                    content.messages.push(listed);
                }
                if (rows.len() as u64) < unsigned(LIST_PAGE_SIZE) {
                    return Ok(content);
                }
            }
        })
    }

    fn new_block<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<u64, TransactionError>> {
        Box::pin(async move {
            let made = self.change(owner, None, async |connection: Arc<Connection>| {
                let insert = "INSERT INTO bridge_block (owner) VALUES ($1) RETURNING block";
                let name: [SqlParameter<'_>; 1] = [(&owner.name, Type::TEXT)];
                let block = unsigned(
                    connection
                        .query_typed_one(insert, &name)
                        .await?
                        .try_get(0)?,
                );
                self.highest_block.fetch_max(block, Ordering::Relaxed);
                let (table, numbers) = (table(block), numbers_of(block));
                // Attaching the table as a partition does not block other replicas. Creating it as
                // a partition would.
                let statement = format!(
                    "CREATE TABLE {table} (LIKE bridge_message INCLUDING ALL) \
                       WITH (autovacuum_enabled = false); \
                     ALTER TABLE bridge_message ATTACH PARTITION {table} \
                       FOR VALUES FROM ({}) TO ({})",
                    numbers.start, numbers.end
                );
                connection.batch_execute(&statement).await?;
                Ok(block)
            });
            // A block that was made without an answer stays empty, and is dropped with its owner.
            made.await.map_err(TransactionError::plain)
        })
    }

    fn drop_block<'a>(
        &'a self,
        owner: &'a QueueOwner,
        block: u64,
    ) -> BoxFuture<'a, Result<(), TransactionError>> {
        Box::pin(
            self.change(owner, None, async move |connection: Arc<Connection>| {
                let key: [SqlParameter<'_>; 2] =
                    [(&owner.name, Type::TEXT), (&signed(block), Type::INT8)];
                let own = "DELETE FROM bridge_block WHERE owner = $1 AND block = $2 RETURNING true";
                if connection.query_typed(own, &key).await?.is_empty() {
                    return Ok(());
                }
                // Dropping a partition locks the parent table for a moment. If a reader holds that
                // lock, wait only briefly, because all other queries would queue behind this one.
                let statement = format!(
                    "SET LOCAL lock_timeout = '500ms'; DROP TABLE IF EXISTS {}; \
                 DELETE FROM bridge_done WHERE block = {block}",
                    table(block)
                );
                connection.batch_execute(&statement).await?;
                Ok(())
            }),
        )
    }

    fn scrub<'a>(&'a self, owner: &'a QueueOwner) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(self.scrub_blocks(&owner.bridge))
    }

    fn commit<'a>(
        &'a self,
        owner: &'a QueueOwner,
        batch: &'a TransactionBatch,
    ) -> BoxFuture<'a, Result<CommitResult, TransactionError<CommitResult>>> {
        Box::pin(self.change(
            owner,
            Some(batch),
            async move |connection: Arc<Connection>| {
                // The statements are sent together, in this order.
                let retained = retained::write(&connection, &owner.bridge, &batch.retained.entries);
                let work = try_join5(
                    changes::put(&connection, &batch.new),
                    changes::moved(&connection, owner, &batch.moved),
                    changes::redriven(&connection, owner, &batch.redriven),
                    changes::deleted(&connection, owner, batch),
                    changes::done(&connection, &batch.done),
                );
                let note = changes::note(&connection, owner, batch.note.as_ref());
                let transfer = changes::transfer(&connection, batch.transfer.as_ref());
                let exchanges = changes::exchanges(&connection, owner, batch.exchanges.as_deref());
                let (((), (), redriven, deleted, ()), ..) =
                    try_join5(work, retained, note, transfer, exchanges).await?;
                Ok(CommitResult { redriven, deleted })
            },
        ))
    }

    fn last_batch<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<u64, TransactionError>> {
        Box::pin(async move {
            let token = signed(owner.token);
            let rows = self.query(async |connection: Arc<Connection>| {
                if !self.has_commits(&connection, owner, true).await? {
                    return Ok(Vec::new());
                }
                // An UPDATE waits for the lock of a transaction that is being committed.
                connection
                    .query_typed(
                        "UPDATE bridge_owner SET batch = batch WHERE name = $1 AND token = $2 \
                         RETURNING batch",
                        &[(&owner.name, Type::TEXT), (&token, Type::INT8)],
                    )
                    .await
            });
            let rows = rows.await.map_err(TransactionError::Failed)?;
            let batch = one(&rows, 0)
                .map_err(|e| TransactionError::Failed(self.failure("read from", &e)))?;
            batch.map(unsigned).ok_or(TransactionError::NotOwner)
        })
    }

    fn leave<'a>(&'a self, owner: &'a QueueOwner) -> BoxFuture<'a, Result<(), TransactionError>> {
        Box::pin(
            self.change(owner, None, async move |connection: Arc<Connection>| {
                connection
                    .query_typed(
                        "DELETE FROM bridge_owner WHERE name = $1 \
                        AND NOT EXISTS (SELECT FROM bridge_block WHERE owner = $1) \
                        AND NOT EXISTS (SELECT FROM bridge_kept \
                                         WHERE owner = $1 AND place <> 'dead_letter')",
                        &[(&owner.name, Type::TEXT)],
                    )
                    .await?;
                Ok(())
            }),
        )
    }

    fn others<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<Vec<OtherOwner>, StoreError>> {
        Box::pin(self.query(async move |connection: Arc<Connection>| {
            let rows = connection
                .query_typed(
                    // The column `note` may be missing until the queues are opened.
                    "SELECT name, replica, to_json(bridge_owner) ->> 'note' FROM bridge_owner \
                      WHERE bridge = $1 AND name <> $2 ORDER BY name",
                    &[(&owner.bridge, Type::TEXT), (&owner.name, Type::TEXT)],
                )
                .await?;
            let other = |row: &Row| {
                let name: String = row.try_get(0)?;
                let note: Option<&str> = row.try_get(2)?;
                Ok(OtherOwner {
                    note: note.map_or_default(|text| self.read_note(&name, text)),
                    name,
                    replica: row.try_get(1)?,
                })
            };
            rows.iter().map(other).collect()
        }))
    }

    fn read<'a>(
        &'a self,
        owner: &'a QueueOwner,
        binding: &'a BindingKey,
        entries: &'a [(u64, bool)],
    ) -> BoxFuture<'a, Result<Vec<StoredEntry>, StoreError>> {
        Box::pin(async move {
            let mut all = Vec::with_capacity(entries.len());
            for (block, numbers) in by_block(entries) {
                let binding = binding.to_string();
                let (from, why) = match block {
                    Some(block) => (table(block), String::new()),
                    None => (
                        "bridge_kept".to_owned(),
                        format!("replica, {REFUSAL_COLUMNS},"),
                    ),
                };
                let statement = format!(
                    "SELECT number, {why} {SELECT_COLUMNS} FROM {from} WHERE number = ANY ($1) {}",
                    if block.is_none() {
                        "AND bridge = $2 AND binding = $3"
                    } else {
                        ""
                    }
                );
                // If a row is damaged, the others are found by halves.
                let mut parts = vec![numbers];
                while let Some(numbers) = parts.pop() {
                    let rows = self.query(async |connection: Arc<Connection>| {
                        let parameters: [SqlParameter<'_>; 3] = [
                            (&numbers, Type::INT8_ARRAY),
                            (&owner.bridge, Type::TEXT),
                            (&binding, Type::TEXT),
                        ];
                        let (is_complete, rows) = join(
                            self.has_commits(&connection, owner, false),
                            connection.query_typed(&statement, &parameters),
                        )
                        .await;
                        match (is_complete?, rows) {
                            (false, _) => Ok((false, None)),
                            (true, Err(error)) if is_corruption(&error) => Ok((true, None)),
                            (true, rows) => Ok((true, Some(rows?))),
                        }
                    });
                    let (is_complete, rows) = rows.await?;
                    if !is_complete {
                        // Other messages may have these numbers now.
                        return Err(self.error("read from", "the queue has to be opened again"));
                    }
                    if let Some(rows) = rows {
                        self.add(&mut all, &rows, block.is_none())?;
                    } else if numbers.len() > 1 {
                        let (one, other) = numbers.split_at(numbers.len() / 2);
                        parts.extend([one.to_vec(), other.to_vec()]);
                    }
                }
            }
            Ok(all)
        })
    }

    fn dead_letters<'a>(
        &'a self,
        owner: &'a QueueOwner,
        binding: &'a BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> BoxFuture<'a, Result<Vec<StoredEntry>, StoreError>> {
        Box::pin(async move {
            let chosen = DeadLetterCondition::new(owner, binding, which);
            let (seq, side, order) = match from {
                ReadFrom::After(seq) => (seq, ">", "ASC"),
                ReadFrom::Before(seq) => (seq, "<", "DESC"),
            };
            let seq = seq.map(|seq| signed(seq.get()));
            // At least one, and as many as fit.
            let statement = format!(
                "WITH page AS ( \
                     SELECT number, row_number() OVER side AS at, \
                            sum(size::bigint + coalesce(octet_length(reason_string), 0)) \
                                OVER side AS total \
                       FROM bridge_kept WHERE {} AND ($6::bigint IS NULL OR number {side} $6) \
                     WINDOW side AS (ORDER BY number {order}) ORDER BY number {order} LIMIT $7) \
                 SELECT number, replica, {REFUSAL_COLUMNS}, {SELECT_COLUMNS} FROM bridge_kept \
                  WHERE bridge = $1 AND binding = $2 AND number = ANY ( \
                        ARRAY(SELECT number FROM page WHERE at = 1 OR total <= $8)) \
                  ORDER BY number {order}",
                DeadLetterCondition::CONDITION
            );
            let entries = signed(limit.entries.max(1) as u64);
            let bytes = signed(limit.bytes);
            let rows = self.query(async |connection: Arc<Connection>| {
                let mut parameters = chosen.parameters().to_vec();
                parameters.extend([
                    (&seq as &(dyn ToSql + Sync), Type::INT8),
                    (&entries, Type::INT8),
                    (&bytes, Type::INT8),
                ]);
                connection.query_typed(&statement, &parameters).await
            });
            let mut all = Vec::new();
            self.add(&mut all, &rows.await?, true)?;
            Ok(all)
        })
    }

    fn count<'a>(
        &'a self,
        owner: &'a QueueOwner,
        binding: &'a BindingKey,
        which: DeadLetterSelector,
    ) -> BoxFuture<'a, Result<u64, StoreError>> {
        Box::pin(async move {
            let chosen = DeadLetterCondition::new(owner, binding, which);
            let count: Option<i64> = self
                .query(async |connection: Arc<Connection>| {
                    let statement = format!(
                        "SELECT count(*) FROM bridge_kept WHERE {}",
                        DeadLetterCondition::CONDITION
                    );
                    let parameters = chosen.parameters();
                    one(&connection.query_typed(&statement, &parameters).await?, 0)
                })
                .await?;
            Ok(count.map_or_default(unsigned))
        })
    }

    fn reasons<'a>(
        &'a self,
        owner: &'a QueueOwner,
        binding: &'a BindingKey,
    ) -> BoxFuture<'a, Result<Vec<(Reason, u64)>, StoreError>> {
        Box::pin(self.query(async move |connection: Arc<Connection>| {
            let chosen = DeadLetterCondition::new(owner, binding, DeadLetterSelector::ALL);
            let statement = format!(
                "SELECT reason, count(*) FROM bridge_kept WHERE {} GROUP BY reason",
                DeadLetterCondition::CONDITION
            );
            let mut counts = Vec::new();
            for row in connection
                .query_typed(&statement, &chosen.parameters())
                .await?
            {
                // A row whose reason cannot be read belongs to no reason.
                let name: Option<&str> = row.try_get(0)?;
                if let Some(Ok(reason)) = name.map(str::parse) {
                    counts.push((reason, unsigned(row.try_get(1)?)));
                }
            }
            Ok(counts)
        }))
    }

    fn totals<'a>(
        &'a self,
        owner: &'a QueueOwner,
    ) -> BoxFuture<'a, Result<Vec<(BindingKey, DeadLetterTotals)>, StoreError>> {
        Box::pin(self.query(async move |connection: Arc<Connection>| {
            let rows = connection
                .query_typed(
                    // The dead letters of an owner that no longer exists count at the latest owner of
                    // the same replica, or else at the first running owner.
                    "WITH running AS (SELECT replica, max(name) AS name FROM bridge_owner \
                                       WHERE bridge = $1 AND NOT exclusive AND token > 0 \
                                       GROUP BY replica), \
                          first AS (SELECT min(name) AS name FROM running), \
                          letter AS (SELECT binding, \
                                            size::bigint + coalesce(octet_length(reason_string), 0) \
                                                AS size, \
                                            owner = $2 OR coalesce(running.name, first.name) = $2 \
                                                AND owner NOT IN (SELECT name FROM bridge_owner) AS own, \
                                            owner <> $2 AND running.name IS NULL AS adopted \
                                       FROM bridge_kept LEFT JOIN running USING (replica) CROSS JOIN first \
                                      WHERE bridge = $1 AND place = 'dead_letter') \
                     SELECT binding, count(*), count(*) FILTER (WHERE own), \
                            coalesce(sum(size) FILTER (WHERE own), 0)::bigint, \
                            count(*) FILTER (WHERE own AND adopted), \
                            coalesce(sum(size) FILTER (WHERE own AND adopted), 0)::bigint \
                       FROM letter GROUP BY binding",
                    &[(&owner.bridge, Type::TEXT), (&owner.name, Type::TEXT)],
                )
                .await?;
            let mut totals = Vec::new();
            for row in rows {
                let binding: &str = row.try_get(0)?;
                let total = DeadLetterTotals {
                    own: Quantity {
                        entries: unsigned(row.try_get(2)?),
                        bytes: unsigned(row.try_get(3)?),
                    },
                    adopted: Quantity {
                        entries: unsigned(row.try_get(4)?),
                        bytes: unsigned(row.try_get(5)?),
                    },
                    all: unsigned(row.try_get(1)?),
                };
                totals.extend(key(binding).map(|binding| (binding, total)));
            }
            Ok(totals)
        }))
    }

    fn retained_at<'a>(
        &'a self,
        owner: &'a QueueOwner,
        key: RetainedKey,
    ) -> BoxFuture<'a, Result<Option<bridge_core::Timestamp>, StoreError>> {
        Box::pin(self.query(async move |connection: Arc<Connection>| {
            retained::received(&connection, &owner.bridge, key).await
        }))
    }

    fn retained<'a>(
        &'a self,
        owner: &'a QueueOwner,
        since: Option<u64>,
        limit: u64,
    ) -> BoxFuture<'a, Result<RetainedUpdates, StoreError>> {
        Box::pin(self.query(async move |connection: Arc<Connection>| {
            retained::read(&connection, &owner.bridge, since, limit).await
        }))
    }
}

impl PostgresDatabase {
    /// The transaction of [`QueueDatabase::open`]; `None` if a later term has opened the queues.
    async fn open_queues(
        &self,
        connection: &Connection,
        owner: &QueueOwner,
    ) -> Result<Option<(OpenedQueues, CommitCount)>, Error> {
        let count = progress::insert(connection, owner).await?;
        let earlier = self.commits.confirmed(owner);
        if earlier.is_some_and(|earlier| !earlier.may_have_expired(&count))
            && !self.has_commits(connection, owner, true).await?
        {
            // The sequence has gone back too, and bindings may still know the lost numbers.
            let skip = "SELECT setval(blocks, greatest(nextval(blocks), $1) + $2) \
                          FROM pg_get_serial_sequence('bridge_block', 'block') AS blocks";
            let highest = signed(self.highest_block.load(Ordering::Relaxed));
            let numbers: [SqlParameter<'_>; 2] = [
                (&highest, Type::INT8),
                (&signed(SKIPPED_BLOCKS), Type::INT8),
            ];
            connection.query_typed(skip, &numbers).await?;
        }
        let rows = connection
            .query_typed(
                "INSERT INTO bridge_owner AS own (name, bridge, replica, exclusive, token) \
                 VALUES ($1, $2, $3, $4, $5) \
                 ON CONFLICT (name) DO UPDATE \
                    SET bridge = excluded.bridge, replica = excluded.replica, \
                        token = excluded.token \
                  WHERE own.token <= excluded.token RETURNING batch, coalesce(exchanges, '')",
                &[
                    (&owner.name, Type::TEXT),
                    (&owner.bridge, Type::TEXT),
                    (&owner.replica, Type::TEXT),
                    (&owner.exclusive, Type::BOOL),
                    (&signed(owner.token), Type::INT8),
                ],
            )
            .await?;
        let Some(batch) = one(&rows, 0)?.map(unsigned) else {
            return Ok(None);
        };
        let name: [SqlParameter<'_>; 1] = [(&owner.name, Type::TEXT)];
        let query = "SELECT block FROM bridge_block WHERE owner = $1";
        let blocks = blocks(&connection.query_typed(query, &name).await?)?;
        let query = "SELECT binding, number, place, received, size FROM bridge_kept \
                      WHERE owner = $1 AND place <> 'dead_letter'";
        let kept = kept(connection, query, &name).await?;
        Ok(Some((
            OpenedQueues {
                batch,
                blocks,
                kept,
                has_more: false,
                exchanges: one(&rows, 1)?.unwrap_or_default(),
            },
            count,
        )))
    }

    fn add(&self, all: &mut Vec<StoredEntry>, rows: &[Row], kept: bool) -> Result<(), StoreError> {
        let place = self.to_string();
        for row in rows {
            let stored_entry = message::decode_entry(row, kept, &place);
            all.push(stored_entry.map_err(|error| self.failure("read from", &error))?);
        }
        Ok(())
    }
}

/// A message of a block. `known` has the index of each combination of bindings.
fn block_index_entry(
    row: &Row,
    known: &mut HashMap<String, u32>,
    bindings: &mut Vec<Vec<BindingKey>>,
) -> Result<BlockIndexEntry, Error> {
    let names: &str = row.try_get(3)?;
    let at = if let Some(at) = known.get(names) {
        *at
    } else {
        let at = u32::try_from(bindings.len()).unwrap_or(u32::MAX);
        bindings.push(keys(names));
        known.insert(names.to_owned(), at);
        at
    };
    Ok(BlockIndexEntry {
        number: unsigned(row.try_get(0)?),
        received: message::timestamp(row.try_get(1)?),
        size: size_of(row.try_get(2)?),
        bindings: at,
    })
}
