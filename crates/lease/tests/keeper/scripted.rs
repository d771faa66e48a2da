//! A keeper, and a store whose behaviour the test sets.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_core::{BoxFuture, Name};
use bridge_lease::{
    AcquireError, FencingToken, LeaseClaim, LeaseKeeper, LeaseOwner, LeaseSettings, LeaseStore,
    LeaseStoreError, RenewError, Role,
};
use bridge_testkit::{TokioClock, wait_until};
use tokio::sync::Notify;

const TIMEOUT: Duration = Duration::from_secs(30);

/// The reaction of a [`ScriptedLeaseStore`] store to a request.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum StoreBehaviour {
    Grants,
    Fails,
    Panics,
    Lost,
    /// The store does not answer.
    Hangs,
}

#[derive(Debug)]
pub(crate) struct ScriptedLeaseStore {
    state: Mutex<(StoreBehaviour, FencingToken)>,
    hanging: Notify,
}

impl ScriptedLeaseStore {
    pub(crate) fn new(mood: StoreBehaviour) -> Arc<Self> {
        Arc::new(Self {
            state: Mutex::new((mood, 0)),
            hanging: Notify::new(),
        })
    }

    pub(crate) fn set(&self, mood: StoreBehaviour) {
        self.state.lock().unwrap().0 = mood;
    }

    /// Waits until a request hangs.
    pub(crate) async fn hanging(&self) {
        self.hanging.notified().await;
    }

    async fn mood(&self) -> Result<StoreBehaviour, LeaseStoreError> {
        let mood = self.state.lock().unwrap().0;
        if mood == StoreBehaviour::Hangs {
            self.hanging.notify_one();
            std::future::pending::<()>().await;
        }
        assert!(mood != StoreBehaviour::Panics, "as it was told");
        if mood == StoreBehaviour::Fails {
            return Err(LeaseStoreError::Unreachable {
                store: self.to_string(),
                why: "it is away".to_owned(),
            });
        }
        Ok(mood)
    }
}

impl fmt::Display for ScriptedLeaseStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a store that is told what to do")
    }
}

impl LeaseStore for ScriptedLeaseStore {
    fn acquire<'a>(
        &'a self,
        _: &'a LeaseClaim,
    ) -> BoxFuture<'a, Result<FencingToken, AcquireError>> {
        Box::pin(async {
            self.mood().await?;
            let mut state = self.state.lock().unwrap();
            state.1 += 1;
            Ok(state.1)
        })
    }

    fn renew<'a>(
        &'a self,
        _: &'a LeaseClaim,
        _: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        Box::pin(async {
            match self.mood().await? {
                StoreBehaviour::Lost => Err(RenewError::Lost),
                _ => Ok(()),
            }
        })
    }

    fn release<'a>(
        &'a self,
        _: &'a LeaseClaim,
        _: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        Box::pin(async {
            self.mood().await?;
            Ok(())
        })
    }
}

/// A keeper that renews its lease often.
pub(crate) fn keep(store: &Arc<ScriptedLeaseStore>) -> Arc<LeaseKeeper> {
    keep_for(store, [5_000, 100, 200].map(Duration::from_millis))
}

/// A keeper with the given `lease_ttl`, `renew_interval` and `step_down_grace`.
pub(crate) fn keep_for(
    store: &Arc<ScriptedLeaseStore>,
    [ttl, renew, grace]: [Duration; 3],
) -> Arc<LeaseKeeper> {
    LeaseKeeper::start(
        Arc::clone(store) as _,
        Name::parse("plant-7").unwrap(),
        LeaseOwner::new("bridge-0").unwrap(),
        LeaseSettings::new(ttl, renew, grace).unwrap(),
        Arc::new(TokioClock::new()),
    )
}

pub(crate) fn token(keeper: &LeaseKeeper) -> Option<FencingToken> {
    match keeper.role() {
        Role::Active { token } => Some(token),
        Role::Standby { .. } => None,
    }
}

pub(crate) async fn until(what: &str, condition: impl FnMut() -> bool) {
    wait_until(what, TIMEOUT, condition).await;
}
