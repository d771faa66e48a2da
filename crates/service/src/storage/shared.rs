//! The queues of this process in the database that replicas share.
//!
//! The messages of exclusive sessions are in queues that belong to the holder of their lease: a
//! standby continues where the active replica has stopped. All other messages are in queues of this
//! process, which has a lease of its own. If the process does not return, another replica takes
//! them over. If it returns after all, or the database goes back in time, the queues are opened
//! again under the running routes. For the design see
//! `docs/dev/design-replicas.md#the-queue-in-postgresql`.

mod adoption;
mod fencing;
mod queues;
mod transfer;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{
    BindingKey, BoxFuture, Clock, Name, PeerQueues, Permit, Replicas, RetainedStore as _,
    StateStore, Store, StoreError, process_task,
};
use bridge_lease::{LeaseClaim, LeaseKeeper, LeaseOwner as Holder, LeaseStore, LeaseStoreError};
use bridge_queue::LockedFolder;
use bridge_queue_postgres::{
    LostCommits, Ownership, QueueDatabase, QueueOwner, SharedStore, TRAIL_WRITER_SUFFIX,
};
use bridge_runtime::operator::RuntimeHandle;
use bridge_runtime::{ConditionType, QueueNames, RouteSpec, ServiceFacts, Symptom};
use bridge_trail::TrailStorage;
use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;
use uuid::{NoContext, Uuid};

use self::adoption::Adopter;
use self::fencing::FencingGuard;
use self::queues::ReplicaQueues;
use self::transfer::TransferTask;
use super::disk::DiskBudget;
use super::{OpenStore, StoreContext};
use crate::config::Config;
use crate::config::store::SharedQueue;
use crate::error::ServiceError;
use crate::telemetry::metrics::Samples;
use crate::telemetry::polled::Polled;

/// How long a stop waits for the database.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// The connections to the database that replicas share.
pub struct SharedDatabase<'a> {
    /// The tables with the messages.
    pub queues: Arc<dyn QueueDatabase>,
    /// The documents that all replicas of the bridge share.
    pub state: Arc<dyn StateStore>,
    /// Makes the store for the lease of this process, which has a new name. It gets the lease of the
    /// exclusive sessions, if there is one.
    pub own_lease: &'a dyn Fn(Option<LeaseClaim>) -> Arc<dyn LeaseStore>,
    /// Makes a store that watches the lease of one other replica.
    pub other_lease: Box<dyn Fn() -> Arc<dyn LeaseStore> + Send + Sync>,
}

/// The part of this process in a queue that replicas share.
#[derive(Debug)]
pub struct Replica {
    queues: Arc<ReplicaQueues>,
    state: Arc<dyn StateStore>,
    ownership: tokio::sync::Mutex<Vec<watch::Receiver<Ownership>>>,
    /// Renews the lease of this process.
    keeper: Arc<LeaseKeeper>,
    /// The store of that lease, and its name.
    lease: (Arc<dyn LeaseStore>, Name),
    fencing: Arc<FencingGuard>,
    clock: Arc<dyn Clock>,
    adopting: AbortOnDropHandle<()>,
    /// See [`Adopter::is_leaving`].
    is_leaving: Arc<AtomicBool>,
    /// The queues of other replicas that nobody sends.
    unattended: watch::Receiver<Vec<Symptom>>,
    _renewing_fence: AbortOnDropHandle<()>,
    lock: Mutex<Option<LockedFolder>>,
    disk: Option<Polled<Option<DiskBudget>>>,
    peers: Option<Arc<dyn PeerQueues>>,
    trail: Option<Arc<dyn TrailStorage>>,
    archive: Option<Arc<dyn TrailStorage>>,
}

/// What another replica has done to a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StoreChange {
    /// The queues have more messages now, or other ones.
    MoreMessages,
    /// The store has ended by itself, which is a defect.
    Closed,
}

impl Replica {
    /// Prepares the queues, and begins to ask for their leases.
    ///
    /// # Errors
    /// The name of the replica cannot be the owner of a lease.
    pub fn new(
        context: &StoreContext<'_>,
        queue: &SharedQueue,
        database: SharedDatabase<'_>,
    ) -> Result<Self, ServiceError> {
        let StoreContext { config, clock, .. } = *context;
        let holder = Holder::new(queue.instance_id.as_str())?;
        let name = unique_name(&**clock, config.trail.is_some());
        let exclusive_permit = (context.lease)();
        let lease = (database.own_lease)(config.lease.as_ref().map(|lease| LeaseClaim {
            name: lease.name.clone(),
            owner: holder.clone(),
            ttl: lease.settings.lease_ttl(),
        }));
        let keeper = LeaseKeeper::start_without_logging(
            lease.clone(),
            name.clone(),
            holder.clone(),
            queue.lease,
            clock.clone(),
        );
        let owner = |name: String, exclusive| QueueOwner {
            name,
            bridge: config.bridge_id.to_string(),
            replica: queue.instance_id.clone(),
            exclusive,
            token: 0,
        };
        let store = |owner, permit: Arc<dyn Permit>| {
            let (database, clock) = (database.queues.clone(), clock.clone());
            SharedStore::new(database, owner, permit, clock)
        };
        let own = store(owner(name.to_string(), false), keeper.clone());
        if let Some(records) = own.records() {
            records.set_limit(config.memory.retained_records());
        }
        let pair = exclusive_permit.map(|permit| {
            let mut pair = store(owner(config.bridge_id.to_string(), true), permit);
            pair.share_retained(&own);
            Arc::new(pair)
        });
        let queues = Arc::new(ReplicaQueues {
            owner: owner(name.to_string(), false),
            own: Arc::new(own),
            pair,
            exclusive: RwLock::new(exclusive(config, &BTreeSet::new())),
            names: RwLock::default(),
            // No lease can have this name.
            redriven: owner(format!("{}/redriven", config.bridge_id), false),
            database: database.queues.clone(),
        });
        let (symptoms, unattended) = watch::channel(Vec::new());
        let is_leaving = Arc::<AtomicBool>::default();
        let adopter = Adopter {
            is_leaving: is_leaving.clone(),
            symptoms,
            own: queues.own.clone(),
            pair: queues.pair.clone(),
            redriven: queues.redriven.name.clone(),
            claim: LeaseClaim {
                name: name.clone(),
                owner: holder,
                ttl: queue.lease.lease_ttl(),
            },
            times: queue.lease,
            other_lease: database.other_lease,
            leases: HashMap::new(),
            unreachable: HashMap::new(),
        };
        let fencing = Arc::new(FencingGuard::new(queue.lease, clock.clone()));
        let (guard, stores) = (
            fencing.clone(),
            queues.stores().cloned().collect::<Vec<_>>(),
        );
        let renewing = async move { guard.keep_asking(|| count_losses(stores.clone())).await };
        let ownership = queues.stores().map(|store| store.ownership()).collect();
        Ok(Self {
            ownership: tokio::sync::Mutex::new(ownership),
            queues,
            state: database.state,
            keeper,
            lease: (lease, name),
            fencing,
            clock: clock.clone(),
            adopting: AbortOnDropHandle::new(tokio::spawn(process_task(
                clock.clone(),
                adopter.run(),
            ))),
            _renewing_fence: AbortOnDropHandle::new(tokio::spawn(process_task(
                clock.clone(),
                renewing,
            ))),
            is_leaving,
            unattended,
            lock: Mutex::default(),
            disk: None,
            peers: None,
            trail: None,
            archive: None,
        })
    }

    /// Called when the names or the queues of the bindings may have changed.
    pub(crate) fn use_names(&self, names: Arc<QueueNames>) {
        *self.queues.names.write() = names;
    }

    /// Called once, when the routes run.
    pub(crate) fn begin(&self) {
        self.queues.stores().for_each(|store| store.keep_open());
    }

    /// Moves backlogs between this replica and the other members of its groups. Never returns.
    pub(crate) fn transfers(
        &self,
        runtime: Arc<RuntimeHandle>,
    ) -> impl Future<Output = ()> + use<> {
        let (store, member) = (self.queues.own.clone(), self.queues.owner.replica.clone());
        TransferTask::new(store, member, runtime, self.is_leaving.clone()).run()
    }

    /// Exclusive sessions connect when their queues are open.
    pub(crate) fn exclusive_permit(&self) -> Option<Arc<dyn Permit>> {
        self.queues.pair.as_ref().map(|pair| pair.permit())
    }

    /// The permit for publishing in sessions that are not exclusive.
    pub(crate) fn publish_permit(&self) -> Arc<dyn Permit> {
        self.fencing.clone()
    }

    /// The next change that another replica causes. No change is missed if the future is dropped.
    pub(crate) fn changed(&self) -> BoxFuture<'_, StoreChange> {
        Box::pin(async {
            let mut all = self.ownership.lock().await;
            let stores = all.iter_mut().zip(self.queues.stores());
            let changed = stores.map(|(ownership, store)| {
                // The own queues are soon open again, perhaps with the same messages. Until then,
                // the bindings go on waiting for them, so that new messages do not overtake.
                let is_own = Arc::ptr_eq(store, &self.queues.own);
                Box::pin(async move {
                    loop {
                        // A store that is gone changes no more.
                        if ownership.changed().await.is_err() {
                            std::future::pending::<()>().await;
                        }
                        let now = *ownership.borrow();
                        if !(is_own && now == Ownership::Waiting) {
                            return now;
                        }
                    }
                })
            });
            match futures_util::future::select_all(changed).await.0 {
                Ownership::Closed => StoreChange::Closed,
                Ownership::Waiting | Ownership::Owned => StoreChange::MoreMessages,
            }
        })
    }

    /// The sessions that put new messages behind the waiting ones may connect only after the
    /// bindings know of these.
    pub(crate) fn notify_new_messages(&self, read_again: &dyn Fn()) {
        let stores = self.queues.stores();
        let epochs: Vec<_> = stores.map(|store| (store, store.epoch())).collect();
        let was_stale = self.queues.is_stale();
        read_again();
        for (store, epoch) in epochs {
            store.announced(epoch);
        }
        if was_stale {
            // A binding that has just started again may not have been allowed to send yet.
            read_again();
        }
    }

    /// Called before [`Self::notify_new_messages`]. The routes whose source another replica may have
    /// read meanwhile: their messages that are only in memory are left to the source.
    pub(crate) fn superseded_routes(&self) -> BTreeSet<Name> {
        let pair = self.queues.pair.as_ref();
        if !pair.is_some_and(|pair| pair.is_stale()) {
            return BTreeSet::new();
        }
        self.queues.exclusive.read().clone()
    }

    /// Whether the store has been usable at least once. Until then, the bridge is not ready.
    pub(crate) fn has_opened(&self) -> bool {
        self.queues.own.epoch() > 0
    }

    /// The messages that have come to each binding from other replicas since the last call, minus
    /// those that other replicas have taken.
    pub(crate) fn take_carried_over(&self) -> BTreeMap<BindingKey, i64> {
        let mut all = BTreeMap::new();
        for (binding, more) in self
            .queues
            .stores()
            .flat_map(|store| store.take_carried_over())
        {
            *all.entry(binding).or_default() += more;
        }
        all
    }

    /// The replicas that share this store.
    pub(crate) fn replicas(&self) -> Arc<dyn Replicas> {
        self.queues.clone()
    }

    /// The messages that wait at those replicas.
    pub(crate) fn peers(&self) -> Option<Arc<dyn PeerQueues>> {
        self.peers.clone()
    }

    /// Where the trail is kept, if not in the data folder.
    pub(crate) fn trail(&self) -> Option<Arc<dyn TrailStorage>> {
        self.trail.clone()
    }

    /// The same for the archive.
    pub(crate) fn archive(&self) -> Option<Arc<dyn TrailStorage>> {
        self.archive.clone()
    }

    /// Lets other replicas take over what waits. Called after the last flush, before the lease is
    /// given back.
    pub(crate) fn hand_over(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            self.adopting.abort();
            let closing = async {
                for store in self.queues.stores() {
                    store.close().await;
                }
            };
            if timeout(CLOSE_TIMEOUT, closing).await.is_err() {
                warn!(
                    event = "database_not_closed",
                    "the database with the queue does not answer; some messages may be sent again"
                );
            }
            self.keeper.release().await;
            // If nothing waits here, nobody needs the lease any more.
            if self.queues.own.is_empty() {
                let (lease, name) = &self.lease;
                let deleted = timeout(CLOSE_TIMEOUT, lease.delete_released(name)).await;
                match deleted {
                    Ok(Ok(())) => {}
                    Ok(Err(failure)) => adoption::log_unused_lease(name, &failure),
                    Err(late) => adoption::log_unused_lease(name, &late),
                }
            }
        })
    }

    /// The name of this process in the database.
    #[cfg_attr(not(feature = "postgres"), expect(dead_code))]
    pub(super) fn name(&self) -> &str {
        &self.queues.owner.name
    }

    /// Returns a function that names the owners whose queues this process reads at the moment.
    #[cfg_attr(not(feature = "postgres"), expect(dead_code))]
    pub(super) fn own_queues(&self) -> impl Fn() -> Vec<String> + Send + Sync + use<> {
        let queues = self.queues.clone();
        move || {
            let is_active = queues.pair.as_ref().is_some_and(|pair| pair.is_open());
            let exclusive = is_active.then(|| queues.owner.bridge.clone());
            exclusive
                .into_iter()
                .chain([queues.owner.name.clone()])
                .collect()
        }
    }

    /// Lets searches find the messages of all replicas.
    #[cfg_attr(not(feature = "postgres"), expect(dead_code))]
    pub(super) fn with_search(
        mut self,
        peers: Arc<dyn PeerQueues>,
        trail: Option<Arc<dyn TrailStorage>>,
        archive: Option<Arc<dyn TrailStorage>>,
    ) -> Self {
        (self.peers, self.trail, self.archive) = (Some(peers), trail, archive);
        self
    }

    /// Keeps the lock of the data folder until the store is closed.
    #[cfg_attr(not(feature = "postgres"), expect(dead_code))]
    pub(super) fn with_folder(
        mut self,
        lock: LockedFolder,
        disk: Polled<Option<DiskBudget>>,
    ) -> Self {
        (self.lock, self.disk) = (Mutex::new(Some(lock)), Some(disk));
        self
    }
}

impl OpenStore for Replica {
    fn replica(&self) -> Option<&Self> {
        Some(self)
    }

    fn store(&self) -> Arc<dyn Store> {
        self.queues.clone()
    }

    fn state(&self) -> Option<Arc<dyn StateStore>> {
        Some(self.state.clone())
    }

    fn reconfigure(&self, config: &Config) {
        self.is_leaving.store(config.is_leaving, Ordering::Relaxed);
        // A route may read from an exclusive session now, or not any more. Then its next messages go to
        // the other store, and have to follow the earlier ones.
        let mut routes = self.queues.exclusive.write();
        let new = exclusive(config, &routes);
        if std::mem::replace(&mut *routes, new.clone()) == new {
            return;
        }
        drop(routes);
        let open = self.queues.stores().filter(|store| store.is_open());
        let open: Vec<_> = open.cloned().collect();
        for store in &open {
            store.end_block();
        }
        tokio::spawn(process_task(self.clock.clone(), async move {
            // Earlier messages that are still being stored get their numbers only now. A route may
            // have moved in either direction.
            for store in open.iter().chain(open.first()) {
                store.follow().await;
            }
            if let Some(store) = open.first() {
                store.notify_new_entries();
            }
        }));
    }

    fn metrics(&self, samples: &mut Samples) {
        if let Some(disk) = self.disk.as_ref().and_then(Polled::get) {
            disk.volume_metrics(samples);
        }
    }

    fn add_facts(&self, facts: &mut ServiceFacts) {
        // A replica that has just become active does not see the queues of the pair yet.
        let pair = self.queues.pair.as_ref();
        let is_taking_over = facts.standby.is_empty() && pair.is_some_and(|pair| !pair.is_open());
        facts.is_store_unread = !self.has_opened() || is_taking_over;
        let stores = || self.queues.stores();
        // The queues cannot tell why they have no lease.
        let refusal = self.keeper.failure();
        let refusal = refusal.filter(|failure| matches!(failure, LeaseStoreError::Unusable { .. }));
        if let Some(refusal) = refusal {
            let symptom = Symptom::of_store(&StoreError::Closed);
            facts.symptoms.push(symptom.because(refusal));
        } else if let Some((since, failure)) = stores().find_map(|store| store.outage()) {
            facts
                .symptoms
                .push(Symptom::of_store(&failure).since(since));
        } else {
            facts.symptoms.extend_from_slice(&self.unattended.borrow());
            let failure = stores().find_map(|store| store.drop_failure());
            facts.symptoms.extend(failure.map(|failure| {
                let summary = "the space of delivered messages is not freed";
                Symptom::new(ConditionType::StoreNearlyFull, summary).because(failure)
            }));
        }
        let lost = self.queues.database.lost_commits();
        facts.symptoms.extend(lost.map(went_back));
        facts
            .symptoms
            .extend(self.disk.as_ref().and_then(|disk| disk.get()?.symptom()));
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        *self.lock.lock() = None;
        Box::pin(async {})
    }
}

/// A name that no other process has had. Later names sort behind earlier ones.
#[expect(clippy::expect_used, reason = "hexadecimal digits are valid in a name")]
fn unique_name(clock: &dyn Clock, has_trail: bool) -> Name {
    let now = Duration::from_millis(clock.wall().as_millis());
    let now = uuid::Timestamp::from_unix(NoContext, now.as_secs(), now.subsec_nanos());
    let suffix = if has_trail { TRAIL_WRITER_SUFFIX } else { "" };
    Name::parse(&format!("replica-{}{suffix}", Uuid::new_v7(now).simple())).expect("a valid name")
}

async fn count_losses(stores: Vec<Arc<SharedStore>>) -> u64 {
    let mut losses = 0;
    for store in stores {
        losses += store.count_losses().await;
    }
    losses
}

/// The condition of a database that went back in time.
fn went_back(lost: LostCommits) -> Symptom {
    let cause = format!(
        "it has lost what this replica wrote from {} to {}; of the {} messages that were stored \
         in this time, those that still waited are lost",
        lost.from, lost.until, lost.messages
    );
    let symptom = Symptom::new(
        ConditionType::StoreDamaged,
        "the database went back in time",
    );
    symptom.because(cause).counted(lost.times)
}

/// The routes whose source is an exclusive session, by their names and ids. A route that was one
/// `before` and is removed still counts, because its bindings may not have stored all messages yet.
fn exclusive(config: &Config, before: &BTreeSet<Name>) -> BTreeSet<Name> {
    let mut all = before.clone();
    let mut set = |name: &Name, route: &RouteSpec| {
        if config.is_exclusive(&route.source) {
            all.insert(name.clone());
        } else {
            all.remove(name);
        }
    };
    for route in &config.routes {
        for binding in &route.bindings {
            set(&binding.queue_key.route, route);
        }
    }
    // The name of one route may be the id of another.
    for route in &config.routes {
        set(&route.name, route);
    }
    all
}
