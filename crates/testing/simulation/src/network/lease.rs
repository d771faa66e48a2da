//! The simulated store of the leases: one of an exclusive pair, and one for each process that has
//! queues in the simulated database.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{BoxFuture, MemoryState, Name, StateStore, StoreError};
use bridge_lease::{
    AcquireError, CurrentHolder, FencingToken, LeaseClaim, LeaseOwner, LeaseStore, LeaseStoreError,
    RenewError,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep};

use crate::network::Uplink;
use crate::network::state::{StateHost, StateLine};

/// The name of the lease of an exclusive pair.
pub const PAIR: &str = "pair";
/// The network delay of a request, in each direction.
const DELAY: Duration = Duration::from_millis(3);

/// The leases that all processes share.
#[derive(Debug, Default)]
pub struct SimLeases {
    state: Mutex<LeaseTable>,
    away: AtomicBool,
}

#[derive(Debug, Default)]
struct LeaseTable {
    /// The latest token of all leases.
    latest: FencingToken,
    held: BTreeMap<Name, HeldLease>,
    /// The documents that belong to each lease.
    documents: BTreeMap<Name, Arc<MemoryState>>,
    /// The first process that wrote to a broker without the lease of the pair, and when.
    unleased_write: Option<(u32, Instant)>,
}

#[derive(Debug)]
struct HeldLease {
    owner: LeaseOwner,
    /// The number of the owner's process.
    life: u32,
    token: FencingToken,
    until: Instant,
}

impl SimLeases {
    /// Makes the lease store unreachable, or reachable again.
    pub fn set_away(&self, away: bool) {
        self.away.store(away, Ordering::Relaxed);
    }

    fn state(&self) -> MutexGuard<'_, LeaseTable> {
        self.state.lock()
    }

    /// Checks that a process that writes to a broker holds the lease of the pair.
    pub fn watch(&self, life: u32) {
        let (mut state, now) = (self.state(), Instant::now());
        let held = state.held.iter().find(|(name, _)| name.as_str() == PAIR);
        if !held.is_some_and(|(_, held)| held.life == life && now < held.until) {
            state.unleased_write.get_or_insert((life, now));
        }
    }

    /// The first process that wrote to a broker without the lease of the pair, and when.
    pub fn unleased_write(&self) -> Option<(u32, Instant)> {
        self.state().unleased_write
    }
}

impl StateHost for SimLeases {
    fn admit(&self, _: bool) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async {
            sleep(DELAY).await;
            if self.away.load(Ordering::Relaxed) {
                return Err(StoreError::Io {
                    action: "reach",
                    place: "the simulated lease".to_owned(),
                    error: "the connection is refused".to_owned(),
                });
            }
            Ok(())
        })
    }
}

/// The connection of one process to the lease store.
#[derive(Debug)]
pub struct LeaseLine {
    /// The leases.
    pub leases: Arc<SimLeases>,
    /// The network of the process.
    pub uplink: Arc<Uplink>,
}

impl fmt::Display for LeaseLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the simulated lease")
    }
}

impl LeaseLine {
    async fn ask<T>(
        &self,
        answer: impl FnOnce(&mut LeaseTable) -> T,
    ) -> Result<T, LeaseStoreError> {
        sleep(DELAY).await;
        if self.uplink.is_dead() {
            return std::future::pending().await;
        }
        if self.leases.away.load(Ordering::Relaxed) || self.uplink.database_fault().is_some() {
            return Err(LeaseStoreError::Unreachable {
                store: self.to_string(),
                why: "it cannot be reached".to_owned(),
            });
        }
        let answer = {
            let mut state = self.leases.state();
            state.held.retain(|_, held| Instant::now() < held.until);
            answer(&mut state)
        };
        sleep(DELAY).await;
        Ok(answer)
    }
}

impl LeaseStore for LeaseLine {
    fn state(&self, name: &Name) -> Option<Arc<dyn StateStore>> {
        let mut table = self.leases.state();
        Some(Arc::new(StateLine {
            documents: table.documents.entry(name.clone()).or_default().clone(),
            host: self.leases.clone(),
            uplink: self.uplink.clone(),
        }))
    }

    fn acquire<'a>(
        &'a self,
        claim: &'a LeaseClaim,
    ) -> BoxFuture<'a, Result<FencingToken, AcquireError>> {
        let acquired = self.ask(|state| match state.held.get(&claim.name) {
            Some(held) if held.owner != claim.owner => Err(AcquireError::Held(CurrentHolder {
                owner: held.owner.clone(),
                token: held.token,
                remaining: held.until.saturating_duration_since(Instant::now()),
            })),
            _ => {
                state.latest += 1;
                let held = HeldLease {
                    owner: claim.owner.clone(),
                    life: self.uplink.life,
                    token: state.latest,
                    until: Instant::now() + claim.ttl,
                };
                state.held.insert(claim.name.clone(), held);
                Ok(state.latest)
            }
        });
        Box::pin(async { acquired.await? })
    }

    fn renew<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        let renewed = self.ask(move |state| match state.held.get_mut(&claim.name) {
            Some(held) if held.token == token => {
                held.until = Instant::now() + claim.ttl;
                Ok(())
            }
            _ => Err(RenewError::Lost),
        });
        Box::pin(async { renewed.await? })
    }

    fn release<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        let released = self.ask(move |state| match state.held.get(&claim.name) {
            Some(held) if held.token == token => {
                state.held.remove(&claim.name);
                Ok(())
            }
            _ => Err(RenewError::Lost),
        });
        Box::pin(async { released.await? })
    }
}
