//! Keepers that compete for one lease in a real store, while the store is disturbed.
//!
//! With a file they run in simulated time, which stands still while a request works on the file.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{BoxFuture, Clock, Name, Permission, Permit as _};
use bridge_lease::{
    AcquireError, FencingToken, LeaseClaim, LeaseKeeper, LeaseOwner, LeaseSettings, LeaseStore,
    RenewError, Role,
};
use bridge_testkit::{Postgres, TokioClock, wait_for, wait_until};
use tokio::time::Instant;

use super::contract::LeaseBackend;
use super::file::FileBackend;
use super::postgres::PostgresBackend;

const TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) fn settings() -> LeaseSettings {
    let [ttl, renew, grace] = [800, 200, 200].map(Duration::from_millis);
    LeaseSettings::new(ttl, renew, grace).unwrap()
}

/// A connection to a store that the test can cut for a single replica.
#[derive(Debug)]
struct PartitionedStore {
    store: Arc<dyn LeaseStore>,
    cut: Arc<AtomicBool>,
}

impl std::fmt::Display for PartitionedStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.store.fmt(f)
    }
}

impl PartitionedStore {
    /// A cut line lets nothing through and reports no error.
    async fn pass(&self) {
        if self.cut.load(Ordering::Relaxed) {
            std::future::pending::<()>().await;
        }
    }
}

impl LeaseStore for PartitionedStore {
    fn acquire<'a>(
        &'a self,
        claim: &'a LeaseClaim,
    ) -> BoxFuture<'a, Result<FencingToken, AcquireError>> {
        Box::pin(async move {
            self.pass().await;
            self.store.acquire(claim).await
        })
    }

    fn renew<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        Box::pin(async move {
            self.pass().await;
            let renewed = self.store.renew(claim, token).await;
            self.pass().await;
            renewed
        })
    }

    fn release<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        Box::pin(async move {
            self.pass().await;
            self.store.release(claim, token).await
        })
    }
}

/// Several replicas with the same clock, and a witness that checks all of them all the time.
pub(crate) struct Rivals {
    clock: Arc<dyn Clock>,
    keepers: Vec<Arc<LeaseKeeper>>,
    cuts: Vec<Arc<AtomicBool>>,
    witness: tokio::task::JoinHandle<u64>,
    done: Arc<AtomicBool>,
}

impl Rivals {
    pub(crate) fn start(place: &dyn LeaseBackend, count: usize, settings: LeaseSettings) -> Self {
        let clock: Arc<dyn Clock> = Arc::new(TokioClock::new());
        let cuts: Vec<_> = (0..count).map(|_| Arc::<AtomicBool>::default()).collect();
        let keepers: Vec<_> = cuts
            .iter()
            .map(|cut| {
                let line = PartitionedStore {
                    store: place.open(Arc::clone(&clock)),
                    cut: Arc::clone(cut),
                };
                let owner = LeaseOwner::new("copied").unwrap();
                let name = Name::parse("plant-7").unwrap();
                LeaseKeeper::start(Arc::new(line), name, owner, settings, Arc::clone(&clock))
            })
            .collect();
        let done = Arc::<AtomicBool>::default();
        let witness = tokio::spawn(witness(
            Arc::clone(&clock),
            keepers.clone(),
            Arc::clone(&done),
        ));
        Self {
            clock,
            keepers,
            cuts,
            witness,
            done,
        }
    }

    pub(crate) fn active(&self) -> Option<usize> {
        self.keepers
            .iter()
            .position(|keeper| keeper.now().to_connect(self.clock.monotonic()).is_some())
    }

    pub(crate) async fn one_is_active(&self) -> usize {
        wait_for("one is active", TIMEOUT, async || self.active()).await
    }

    /// Ends the test. Returns how many times the witness has looked; at most one replica was
    /// permitted to write each time.
    pub(crate) async fn end(self) -> u64 {
        for keeper in &self.keepers {
            keeper.release().await;
            assert_eq!(keeper.now(), Permission::Withheld);
        }
        self.done.store(true, Ordering::Relaxed);
        self.witness.await.unwrap()
    }
}

async fn witness(
    clock: Arc<dyn Clock>,
    keepers: Vec<Arc<LeaseKeeper>>,
    done: Arc<AtomicBool>,
) -> u64 {
    let permitted = || -> Vec<FencingToken> {
        let now = clock.monotonic();
        keepers
            .iter()
            .filter_map(|keeper| match keeper.now() {
                Permission::Granted { token, fence, .. } if now < fence => Some(token),
                Permission::Granted { .. } | Permission::Withheld => None,
            })
            .collect()
    };
    let (mut looks, mut latest) = (0, 0);
    while !done.load(Ordering::Relaxed) {
        let mut tokens = permitted();
        if tokens.len() > 1 {
            // The lease may have been handed over between the looks at two keepers: look again.
            tokens = permitted();
        }
        assert!(tokens.len() < 2, "two may write: {tokens:?}");
        if let Some(token) = tokens.first() {
            assert!(*token >= latest, "{token} writes after {latest}");
            latest = *token;
        }
        looks += 1;
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    looks
}

#[tokio::test(start_paused = true)]
async fn i18_a_replica_that_loses_the_store_steps_down_before_another_is_active() {
    let folder = FileBackend::new();
    let settings = LeaseSettings::default();
    let rivals = Rivals::start(&folder, 3, settings);
    for _ in 0..3 {
        let first = rivals.one_is_active().await;
        let cut = Instant::now();
        rivals.cuts[first].store(true, Ordering::Relaxed);
        let second = wait_for("another is active", TIMEOUT, async || {
            let is_active = |n: &usize| matches!(rivals.keepers[*n].role(), Role::Active { .. });
            rivals.active().filter(|n| *n != first).filter(is_active)
        })
        .await;
        let took = cut.elapsed();
        assert!(
            took < settings.lease_ttl() + Duration::from_secs(5),
            "{took:?}"
        );
        rivals.cuts[first].store(false, Ordering::Relaxed);
        wait_until("it knows who has it", TIMEOUT, || {
            let Role::Standby {
                holder: Some(holder),
            } = rivals.keepers[first].role()
            else {
                return false;
            };
            let token = holder.token;
            rivals.keepers[second].role() == Role::Active { token }
        })
        .await;
        assert!(rivals.keepers[first].stats().lost >= 1);
        assert!(rivals.keepers[first].stats().renew_failures >= 1);
    }
    assert!(rivals.end().await > 100);
}

#[tokio::test(start_paused = true)]
async fn a_graceful_stop_hands_the_lease_over_at_once() {
    let folder = FileBackend::new();
    let rivals = Rivals::start(&folder, 2, LeaseSettings::default());
    let first = rivals.one_is_active().await;
    let other = Arc::clone(&rivals.keepers[1 - first]);
    let released = Instant::now();
    rivals.keepers[first].release().await;
    wait_until("the other is active", TIMEOUT, || {
        matches!(other.role(), Role::Active { .. })
    })
    .await;
    let took = released.elapsed();
    assert!(took < LeaseSettings::default().lease_ttl() / 4, "{took:?}");
    assert_eq!(
        rivals.keepers[first].stats().lost,
        0,
        "a release is no loss"
    );
    rivals.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_graceful_stop_does_not_wait_for_an_unavailable_store() {
    let folder = FileBackend::new();
    let rivals = Rivals::start(&folder, 2, settings());
    let first = rivals.one_is_active().await;
    for cut in &rivals.cuts {
        cut.store(true, Ordering::Relaxed);
    }
    for keeper in [&rivals.keepers[first], &rivals.keepers[1 - first]] {
        let stopped = Instant::now();
        keeper.release().await;
        let took = stopped.elapsed();
        // Time for the request in flight and for the release.
        assert!(
            took < settings().step_down_grace() + Duration::from_millis(10),
            "{took:?}"
        );
        keeper.release().await;
    }
    rivals.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_change_of_the_permission_wakes_those_who_wait() {
    let folder = FileBackend::new();
    let rivals = Rivals::start(&folder, 1, LeaseSettings::default());
    let keeper = Arc::clone(&rivals.keepers[0]);
    let granted = keeper.changed(Permission::Withheld).await;
    assert!(matches!(granted, Permission::Granted { .. }));
    let renewed = keeper.changed(granted).await;
    assert!(
        matches!(renewed, Permission::Granted { .. }),
        "it is renewed"
    );
    assert_ne!(renewed, granted);
    rivals.end().await;
    assert_eq!(keeper.changed(renewed).await, Permission::Withheld);
    assert_eq!(keeper.role(), Role::Standby { holder: None });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits until real leases run out"]
async fn i18_a_database_that_stops_crashes_or_hangs_never_makes_two_active() {
    let mut server = Postgres::start().await;
    let rivals = Rivals::start(&PostgresBackend::of(&server), 3, settings());
    let ttl = settings().lease_ttl();
    for round in 0..9 {
        let active = rivals.one_is_active().await;
        // The outage of the last round may have used up most of the lease.
        let keeper = &rivals.keepers[active];
        let (Role::Active { token }, Permission::Granted { until, .. }) =
            (keeper.role(), keeper.now())
        else {
            continue;
        };
        match round % 3 {
            0 => server.stop().await,
            1 => server.kill().await,
            _ => server.pause(),
        }
        let long = round >= 3;
        if long {
            // The database is away for longer than the lease lasts, so no replica stays active.
            let gone = Instant::now();
            wait_until("all step down", TIMEOUT, || rivals.active().is_none()).await;
            let took = gone.elapsed();
            assert!(took < ttl + Duration::from_secs(5), "after {took:?}");
        }
        match round % 3 {
            2 => server.resume(),
            _ => server.restart().await,
        }
        let next = rivals.one_is_active().await;
        let role = rivals.keepers[next].role();
        if rivals.clock.monotonic() < until {
            assert_eq!(
                next, active,
                "the database was back before the lease ran out, but another replica is active"
            );
            assert_eq!(role, Role::Active { token });
        }
    }
    assert!(rivals.end().await > 100);
}
