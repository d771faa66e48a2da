//! The database during a move: its leases, and the copy that no replica sees.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use bridge_core::{
    BindingKey, BoxFuture, Clock, Name, Permission, Permit, Store as _, StoreError, SystemClock,
};
use bridge_lease::{
    AcquireError, FencingToken, LeaseClaim, LeaseKeeper, LeaseOwner as Holder, LeaseStore as _,
    LeaseStoreError, PostgresLease,
};
use bridge_queue_postgres::{
    PostgresDatabase, QueueDatabase as _, QueueOwner, SharedStore, TransactionError,
};
use bridge_service::{Config, SharedQueue};
use tokio::time::{sleep, timeout};

use crate::output;

/// The pause between two attempts to acquire a lease.
const PACE: Duration = Duration::from_millis(500);
/// How long the end of the work on a copy may take.
const CLOSING: Duration = Duration::from_secs(10);
/// How many times this tries to drop a table. Each attempt waits half a second for others who read
/// the tables.
const DROPS: usize = 10;
/// Only this command uses a copy, so all its tenures have the same number.
const TOKEN: u64 = 1;

/// The queues and the dead letters of one bridge.
#[derive(Debug)]
pub(super) struct Database {
    sql: Arc<PostgresDatabase>,
    queue: SharedQueue,
    bridge: Name,
    /// This command, as an owner of leases.
    holder: Holder,
    /// The lease of the exclusive sessions, if the configuration has any.
    exclusive: Option<Arc<LeaseKeeper>>,
    clock: Arc<dyn Clock>,
}

/// The owners of a copy. They belong to bridges that do not exist, so no replica sees their
/// messages and dead letters.
#[derive(Debug)]
pub(super) struct StagingOwners {
    /// Has the messages of all sessions that are not exclusive.
    ordinary: QueueOwner,
    /// Has the messages of the exclusive sessions.
    exclusive: QueueOwner,
}

/// An open copy.
#[derive(Debug)]
pub(super) struct StagingStores {
    pub(super) ordinary: SharedStore,
    pub(super) exclusive: SharedStore,
}

impl StagingStores {
    /// Ends the work on the copy.
    pub(super) async fn close(&self) {
        let closing = async {
            self.ordinary.close().await;
            self.exclusive.close().await;
        };
        // Everything that counts is written already. So it does no harm if the database does not
        // answer.
        let _ = timeout(CLOSING, closing).await;
    }
}

impl Database {
    /// Prepares the database. If there are exclusive sessions, this acquires their lease, because
    /// its holder owns their queue.
    pub(super) async fn new(config: &Config, queue: &SharedQueue) -> anyhow::Result<Self> {
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
        let mut database = Self {
            sql: Arc::new(PostgresDatabase::new(queue.database.clone())),
            queue: queue.clone(),
            bridge: config.bridge_id.clone(),
            holder: Holder::new(queue.instance_id.as_str()).context("bridge.instance_id")?,
            exclusive: None,
            clock: clock.clone(),
        };
        // If the database cannot be used, this says so at once.
        database.sql.others(&database.visible()).await?;
        if config.lease.is_some() {
            let lease = PostgresLease::new(queue.database.clone(), clock.clone());
            let claim = database.claim(config.bridge_id.clone());
            acquire(&lease, &claim).await?;
            let LeaseClaim { name, owner, .. } = claim;
            let keeper = LeaseKeeper::start_without_logging(
                Arc::new(lease),
                name,
                owner,
                queue.lease,
                clock,
            );
            keeper.changed(Permission::Withheld).await;
            database.exclusive = Some(keeper);
        }
        Ok(database)
    }

    /// Gives the lease of the exclusive sessions back.
    pub(super) async fn release(&self) {
        if let Some(keeper) = &self.exclusive {
            keeper.release().await;
        }
    }

    /// The owners of the copy with this id.
    pub(super) fn hidden(&self, id: &str) -> StagingOwners {
        let owner = |name: String, exclusive| QueueOwner {
            bridge: name.clone(),
            name,
            replica: self.queue.instance_id.clone(),
            exclusive,
            token: TOKEN,
        };
        StagingOwners {
            ordinary: owner(format!("moving-{id}"), false),
            exclusive: owner(format!("moving-{id}-exclusive"), true),
        }
    }

    /// Opens a copy.
    pub(super) async fn open(&self, hidden: &StagingOwners) -> anyhow::Result<StagingStores> {
        Ok(StagingStores {
            ordinary: self.store(&hidden.ordinary).await?,
            exclusive: self.store(&hidden.exclusive).await?,
        })
    }

    async fn store(&self, owner: &QueueOwner) -> anyhow::Result<SharedStore> {
        // If the database cannot be used, this says so. The store would try again without end.
        self.begin(owner).await?;
        let store = SharedStore::new(
            self.sql.clone(),
            owner.clone(),
            Arc::new(AlwaysPermitted),
            self.clock.clone(),
        );
        store.begin();
        store.opened().await;
        Ok(store)
    }

    async fn begin(&self, owner: &QueueOwner) -> Result<(), StoreError> {
        let opened = self.sql.open(owner).await;
        opened.map(drop).map_err(TransactionError::into_error)
    }

    /// The bindings of each owner of a copy.
    pub(super) async fn bindings(
        &self,
        hidden: &StagingOwners,
        opened: &StagingStores,
    ) -> Result<[Vec<BindingKey>; 2], StoreError> {
        let bindings = async |owner: &QueueOwner, store: &SharedStore| {
            // The store may not know all dead letters yet.
            let dead_letters = self.sql.totals(owner).await?;
            let dead_letters = dead_letters.into_iter().map(|(binding, _)| binding);
            let all: BTreeSet<_> = store.bindings().into_iter().chain(dead_letters).collect();
            Ok::<Vec<BindingKey>, StoreError>(all.into_iter().collect())
        };
        Ok([
            bindings(&hidden.ordinary, &opened.ordinary).await?,
            bindings(&hidden.exclusive, &opened.exclusive).await?,
        ])
    }

    /// Takes everything that the bridge has. Fails if a replica runs.
    pub(super) async fn take(&self, hidden: &StagingOwners) -> anyhow::Result<()> {
        let StagingOwners {
            ordinary,
            exclusive,
        } = hidden;
        self.begin(ordinary).await?;
        self.begin(exclusive).await?;
        let lease = PostgresLease::new(self.queue.database.clone(), self.clock.clone());
        loop {
            let others = self.sql.others(&self.visible()).await?;
            if others.is_empty() {
                break;
            }
            // First all leases: if a replica runs, nothing has changed yet.
            let mut free = Vec::new();
            let mut without_lease = Vec::new();
            for other in others {
                // What a replica on standby has redriven has no lease, and its owner no valid name.
                let Ok(name) = Name::parse(&other) else {
                    without_lease.push(other);
                    continue;
                };
                let (lease, claim) = (lease.with_same_connection(), self.claim(name));
                let token = acquire(&lease, &claim).await?;
                free.push((lease, claim, token));
            }
            for (lease, claim, token) in free {
                self.adopt(ordinary, claim.name.as_str()).await?;
                // If this fails, an unused row stays.
                let _ = lease.forget(&claim, token).await;
            }
            for other in without_lease {
                self.adopt(exclusive, &other).await?;
            }
        }
        if self.exclusive.is_some() {
            self.adopt(exclusive, self.bridge.as_str()).await?;
        }
        let bridge = self.bridge.as_str();
        self.hand_over(ordinary, bridge, Some(&ordinary.bridge))
            .await?;
        self.hand_over(exclusive, bridge, Some(&exclusive.bridge))
            .await?;
        Ok(())
    }

    /// Gives a complete copy to the bridge. Replicas take it over like the queue of a replica that
    /// has stopped. This can be repeated.
    pub(super) async fn give(&self, hidden: &StagingOwners) -> anyhow::Result<()> {
        let StagingOwners {
            ordinary,
            exclusive,
        } = hidden;
        let bridge = self.bridge.as_str();
        let new_owner = match &self.exclusive {
            Some(keeper) => match keeper.now() {
                Permission::Granted { token, .. } => QueueOwner {
                    name: bridge.to_owned(),
                    bridge: bridge.to_owned(),
                    token,
                    ..exclusive.clone()
                },
                Permission::Withheld => bail!("the lease of the exclusive sessions was lost"),
            },
            // The configuration has no exclusive sessions any more.
            None => ordinary.clone(),
        };
        self.begin(ordinary).await?;
        self.begin(&new_owner).await?;
        self.hand_over(exclusive, &exclusive.bridge, Some(bridge))
            .await?;
        self.adopt(&new_owner, &exclusive.name).await?;
        // An owner without waiting messages is not needed.
        let left = self.sql.leave(ordinary).await;
        left.map_err(TransactionError::into_error)?;
        self.hand_over(ordinary, &ordinary.bridge, Some(bridge))
            .await?;
        let visible = self.sql.others(&self.visible()).await?;
        if visible.contains(&ordinary.name) {
            // A lease that was released is free at once. Without a lease, replicas wait for one
            // `lease_ttl` more.
            let claim = self.claim(Name::parse(&ordinary.name)?);
            let lease =
                PostgresLease::new_lease(self.queue.database.clone(), self.clock.clone(), None);
            if let Ok(token) = lease.acquire(&claim).await {
                let _ = lease.release(&claim, token).await;
            }
        }
        Ok(())
    }

    /// Deletes a copy. This can be repeated.
    pub(super) async fn delete(&self, hidden: &StagingOwners) -> Result<(), StoreError> {
        for owner in [&hidden.ordinary, &hidden.exclusive] {
            let opened = self
                .sql
                .open(owner)
                .await
                .map_err(TransactionError::into_error)?;
            for block in opened.blocks {
                let mut tries = 1;
                while let Err(refused) = self.sql.drop_block(owner, block).await {
                    if tries == DROPS {
                        return Err(refused.into_error());
                    }
                    tries += 1;
                }
            }
            self.hand_over(owner, &owner.bridge, None).await?;
        }
        Ok(())
    }

    async fn adopt(&self, owner: &QueueOwner, from: &str) -> Result<(), StoreError> {
        let adopted = self.sql.adopt(owner, from).await;
        adopted.map(drop).map_err(TransactionError::into_error)
    }

    async fn hand_over(
        &self,
        owner: &QueueOwner,
        from: &str,
        to: Option<&str>,
    ) -> Result<(), StoreError> {
        self.sql.hand_over(&owner.name, from, to).await
    }

    /// Sees the owners that replicas see, without that of the exclusive sessions if this command has
    /// their lease.
    fn visible(&self) -> QueueOwner {
        let name = self.exclusive.as_ref().map(|_| self.bridge.to_string());
        QueueOwner {
            name: name.unwrap_or_default(),
            bridge: self.bridge.to_string(),
            replica: self.queue.instance_id.clone(),
            exclusive: false,
            token: TOKEN,
        }
    }

    fn claim(&self, name: Name) -> LeaseClaim {
        LeaseClaim {
            name,
            owner: self.holder.clone(),
            ttl: self.queue.lease.lease_ttl(),
        }
    }
}

/// Acquires a lease. If its holder has ended without giving it back, this waits until it runs out.
/// Fails if the holder renews it.
async fn acquire(lease: &PostgresLease, claim: &LeaseClaim) -> anyhow::Result<FencingToken> {
    // A lease that nobody has held yet can be acquired after its `ttl`.
    let end = Instant::now() + 2 * claim.ttl;
    let mut remaining = None;
    loop {
        match lease.acquire(claim).await {
            Ok(token) => return Ok(token),
            Err(AcquireError::Held(holder)) => {
                let replica = output::escape(holder.owner.instance());
                match remaining.replace(holder.remaining) {
                    None => {
                        let text = format!("checking whether the replica {replica} still runs\n");
                        output::eprint(text)?;
                    }
                    Some(before) if holder.remaining > before => {
                        bail!("the replica {replica} runs; stop all replicas of this bridge first")
                    }
                    Some(_) => {}
                }
            }
            Err(AcquireError::Store(failure))
                if matches!(failure, LeaseStoreError::Unusable { .. }) || Instant::now() >= end =>
            {
                return Err(failure.into());
            }
            Err(AcquireError::Store(_)) => {}
        }
        sleep(PACE).await;
    }
}

/// Nobody else uses a copy, because the data folder is locked.
#[derive(Debug)]
struct AlwaysPermitted;

impl Permit for AlwaysPermitted {
    fn now(&self) -> Permission {
        Permission::Granted {
            token: TOKEN,
            until: Duration::MAX,
            fence: Duration::MAX,
        }
    }

    fn changed(&self, _: Permission) -> BoxFuture<'_, Permission> {
        Box::pin(std::future::pending())
    }
}
