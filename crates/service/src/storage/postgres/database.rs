//! Connects the service to the database of the shared queue.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use bridge_core::{
    BindingKey, BoxFuture, PeerPage, PeerQueues, ReadLimit, Seq, StateStore, StoreError,
};
use bridge_lease::PostgresLease;
use bridge_postgres::{ConnectError, PostgresState};
use bridge_queue::{BindingInfo, JournalSnapshot, lock_folder};
use bridge_queue_postgres::{PeerSelection, PostgresDatabase, PostgresTrail};
use bridge_trail::{TrailFolder, TrailStorage};
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tracing::warn;

use super::DatabaseCheck;
use crate::config::Config;
use crate::config::store::SharedQueue;
use crate::error::ServiceError;
use crate::storage::disk::DiskBudget;
use crate::storage::shared::{Replica, SharedDatabase};
use crate::storage::{OpenStore, StoreContext, TRAIL};

/// How long a start waits for the database to say whether it is the first one.
const FIRST_START_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn open(
    context: &StoreContext<'_>,
    queue: &SharedQueue,
) -> Result<Arc<dyn OpenStore>, ServiceError> {
    // The folder has other files also without a journal.
    let (config, folder) = (context.config.clone(), context.config.data_dir.clone());
    let locking = spawn_blocking(move || match lock_folder(&folder) {
        Ok(lock) => Ok((lock, DiskBudget::polled(&config, None))),
        Err(source) => Err(ServiceError::DataDir { folder, source }),
    });
    let (lock, disk) = locking.await??;
    let local = TrailFolder::new(context.config.data_dir.join(TRAIL));
    let local_until = spawn_blocking(move || local.last_written()).await?;
    let local_until = local_until.unwrap_or_else(|error| {
        warn!(
            event = "trail_failed",
            %error,
            "cannot read the old trail in the data folder: searches will not name it"
        );
        None
    });
    let (settings, clock) = (&queue.database, context.clock);
    let queues = Arc::new(PostgresDatabase::new(settings.clone()));
    let others = PostgresLease::new(settings.clone(), clock.clone()).in_pool(queues.pool());
    let state = PostgresState::of_bridge(settings.clone(), &context.config.bridge_id);
    let bridge = context.config.bridge_id.as_str();
    let trail = context
        .config
        .trail
        .map(|_| PostgresTrail::new(settings.clone(), bridge));
    let trail = trail.transpose()?;
    let archive = context
        .config
        .archive
        .map(|_| PostgresTrail::archive(settings.clone(), bridge));
    let archive = archive.transpose()?;
    let database = SharedDatabase {
        queues: queues.clone(),
        state: Arc::new(state.in_pool(queues.pool())),
        own_lease: &|beside| {
            Arc::new(PostgresLease::new_lease(
                settings.clone(),
                clock.clone(),
                beside,
            ))
        },
        other_lease: Box::new(move || Arc::new(others.with_same_pool())),
    };
    let replica = Replica::new(context, queue, database)?;
    let trail = trail.map(|trail| {
        Arc::new(trail.written_by(replica.name(), &queue.instance_id, local_until)) as _
    });
    let archive = archive
        .map(|archive| Arc::new(archive.written_by(replica.name(), &queue.instance_id, None)) as _);
    let peers = PostgresPeers {
        database: queues,
        bridge: bridge.to_owned(),
        own_queues: Some(Box::new(replica.own_queues())),
    };
    let replica = replica.with_search(Arc::new(peers), trail, archive);
    warn_of_journal(context.config.data_dir.clone());
    Ok(Arc::new(replica.with_folder(lock, disk)) as _)
}

/// Tries the database of the shared queue or of the lease for at most `limit`; `None` if the
/// configuration has neither.
pub async fn check_database(config: &Config, limit: Duration) -> Option<DatabaseCheck> {
    let queue = config.shared_queue().map(|queue| &queue.database);
    let lease = config.lease.as_ref().and_then(|it| it.store.database());
    let database = queue.or(lease)?;
    let checking = async {
        match queue {
            Some(_) => PostgresDatabase::check(database.clone(), limit).await,
            None => PostgresLease::check(database.clone(), limit)
                .await
                .map(|()| None),
        }
    };
    let connected = timeout(limit, checking).await;
    let connected = connected.unwrap_or(Err(ConnectError::TimedOut { after: limit }));
    Some(DatabaseCheck {
        place: database.to_string(),
        why_not: connected.as_ref().err().map(ToString::to_string),
        warning: connected.ok().flatten(),
    })
}

/// The trail in the database of the shared queue, for reading; `None` without a shared queue.
///
/// # Errors
/// Its thread cannot be started.
pub fn shared_trail(config: &Config) -> io::Result<Option<Arc<dyn TrailStorage>>> {
    let Some(queue) = config.shared_queue() else {
        return Ok(None);
    };
    let trail = PostgresTrail::new(queue.database.clone(), config.bridge_id.as_str())?;
    Ok(Some(Arc::new(trail)))
}

/// The same for the archive.
///
/// # Errors
/// Its thread cannot be started.
pub fn shared_archive(config: &Config) -> io::Result<Option<Arc<dyn TrailStorage>>> {
    let open = |queue: &SharedQueue| {
        let archive = PostgresTrail::archive(queue.database.clone(), config.bridge_id.as_str())?;
        Ok(Arc::new(archive) as _)
    };
    config.shared_queue().map(open).transpose()
}

/// The documents of the bridge in the database of the shared queue, for commands without a running
/// bridge; `None` without a shared queue. Loading a document needs only the right to read.
pub(crate) fn shared_state(config: &Config) -> Option<Arc<dyn StateStore>> {
    let settings = config.shared_queue()?.database.clone();
    Some(Arc::new(PostgresState::of_bridge(
        settings,
        &config.bridge_id,
    )))
}

/// Whether the database of the shared queue knows this bridge, or cannot say so now. A replica with a new data
/// folder may belong to a bridge that has run for years.
pub(crate) async fn may_have_run_in_database(config: &Config) -> bool {
    let Some(queue) = config.shared_queue() else {
        return false;
    };
    let database = PostgresDatabase::new(queue.database.clone());
    let asking = database.knows_bridge(config.bridge_id.as_str());
    // The store reports a database that does not answer.
    !matches!(timeout(FIRST_START_TIMEOUT, asking).await, Ok(Ok(false)))
}

/// All messages in the shared queue, with the dead letters, for a search without a running bridge;
/// `None` without a shared queue.
pub fn shared_messages(config: &Config) -> Option<Arc<dyn PeerQueues>> {
    let database = PostgresDatabase::new(config.shared_queue()?.database.clone());
    Some(Arc::new(PostgresPeers {
        database: Arc::new(database),
        bridge: config.bridge_id.to_string(),
        own_queues: None,
    }))
}

/// The messages of all replicas in the database.
struct PostgresPeers {
    database: Arc<PostgresDatabase>,
    bridge: String,
    /// The owners whose queues the store reads; `None` if there is no store, which would also read
    /// the dead letters.
    own_queues: Option<Box<dyn Fn() -> Vec<String> + Send + Sync>>,
}

impl PostgresPeers {
    fn read_except(
        &self,
        except: Vec<String>,
        from: Seq,
        limit: ReadLimit,
    ) -> BoxFuture<'_, Result<PeerPage, StoreError>> {
        let which = PeerSelection {
            bridge: self.bridge.clone(),
            except,
            dead_letters: self.own_queues.is_none(),
        };
        Box::pin(async move { self.database.read_peers(&which, from, limit).await })
    }
}

impl PeerQueues for PostgresPeers {
    fn read(&self, from: Seq, limit: ReadLimit) -> BoxFuture<'_, Result<PeerPage, StoreError>> {
        let own = self.own_queues.iter().flat_map(|own| own());
        self.read_except(own.collect(), from, limit)
    }

    fn read_all(&self, from: Seq, limit: ReadLimit) -> BoxFuture<'_, Result<PeerPage, StoreError>> {
        self.read_except(Vec::new(), from, limit)
    }

    fn with_dead_letters(&self) -> BoxFuture<'_, Result<Vec<BindingKey>, StoreError>> {
        Box::pin(self.database.with_dead_letters(&self.bridge))
    }
}

impl fmt::Debug for PostgresPeers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PostgresPeers({})", self.database)
    }
}

/// Reads the journal in the background, and logs how many messages are still in it.
fn warn_of_journal(data_dir: PathBuf) {
    if !JournalSnapshot::exists(&data_dir) {
        return;
    }
    spawn_blocking(move || {
        let snapshot = match JournalSnapshot::of(&data_dir) {
            Ok(snapshot) => snapshot,
            Err(failure) => {
                warn!(
                    event = "journal_left",
                    error = %failure,
                    data_dir = %data_dir.display(),
                    "there still is a journal, but it cannot be read"
                );
                return;
            }
        };
        let bindings = snapshot.inspection().bindings;
        let left = bindings.iter().map(|binding| {
            let BindingInfo {
                queue,
                deferred,
                dead_letters,
                ..
            } = binding;
            [queue, deferred, dead_letters].map(|view| view.quantity.entries)
        });
        let left: u64 = left.flatten().sum();
        if left > 0 {
            warn!(
                event = "journal_left",
                messages = left,
                data_dir = %data_dir.display(),
                "messages were left in the journal and are not sent: run the bridge without `store` \
                 until they are delivered, and export the dead letters"
            );
        }
    });
}
