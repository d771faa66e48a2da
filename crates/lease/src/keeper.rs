//! The task that keeps a lease: it carries out the decisions of [`LeaseState`].

mod log;

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, Clock, Name, Permission, Permit, process_task};
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinError, JoinSet};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::log::KeeperLog;
use crate::state::{LeaseRequest, LeaseResponse, LeaseState};
use crate::store::{AcquireError, LeaseClaim, LeaseStore, LeaseStoreError, RenewError};
use crate::{LeaseOwner, LeaseSettings, LeaseStats, Role};

/// The longest time for giving the lease back, however long `step_down_grace` is.
const MAX_RELEASE_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, PartialEq)]
struct KeeperStatus {
    permission: Permission,
    role: Role,
    stats: LeaseStats,
    failure: Option<LeaseStoreError>,
    has_answered: bool,
}

/// Acquires a lease as soon as it is free, renews it in time, and tells the sessions what they may
/// do.
///
/// The task ends with [`LeaseKeeper::release`], or when the keeper is dropped. After a drop, the
/// lease stays held until it runs out.
#[derive(Debug)]
pub struct LeaseKeeper {
    status: watch::Receiver<KeeperStatus>,
    stop: CancellationToken,
    task: AbortHandle,
    clock: Arc<dyn Clock>,
}

impl LeaseKeeper {
    /// Starts to keep the lease `name` for `owner`. The sessions that ask this keeper have to use
    /// the same clock.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    pub fn start(
        store: Arc<dyn LeaseStore>,
        name: Name,
        owner: LeaseOwner,
        settings: LeaseSettings,
        clock: Arc<dyn Clock>,
    ) -> Arc<Self> {
        Self::begin(store, name, owner, settings, clock, false)
    }

    /// Like [`Self::start`], for a lease that does not guard sessions. It logs nothing.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    pub fn start_without_logging(
        store: Arc<dyn LeaseStore>,
        name: Name,
        owner: LeaseOwner,
        settings: LeaseSettings,
        clock: Arc<dyn Clock>,
    ) -> Arc<Self> {
        Self::begin(store, name, owner, settings, clock, true)
    }

    fn begin(
        store: Arc<dyn LeaseStore>,
        name: Name,
        owner: LeaseOwner,
        settings: LeaseSettings,
        clock: Arc<dyn Clock>,
        silent: bool,
    ) -> Arc<Self> {
        let state = LeaseState::new(settings, clock.monotonic());
        let (status, watched) = watch::channel(status_of(&state));
        let stop = CancellationToken::new();
        let keeping = KeeperTask {
            log: KeeperLog::new(&name, &owner, silent),
            claim: LeaseClaim {
                name,
                owner,
                ttl: settings.lease_ttl(),
            },
            store,
            settings,
            clock: Arc::clone(&clock),
            state,
            status,
            stop: stop.clone(),
            give_up_at: None,
        };
        let task = tokio::spawn(process_task(clock.clone(), keeping.run())).abort_handle();
        Arc::new(Self {
            status: watched,
            stop,
            task,
            clock,
        })
    }

    /// The current role of this replica.
    pub fn role(&self) -> Role {
        let role = self.status.borrow().role.clone();
        // The task has panicked. Its last role is out of date, because nobody renews the lease any
        // more.
        if self.task.is_finished() {
            return Role::Standby { holder: None };
        }
        role
    }

    /// The error of the store at the latest request, if there was one.
    pub fn failure(&self) -> Option<LeaseStoreError> {
        self.status.borrow().failure.clone()
    }

    /// Whether the store has granted the lease, or named its holder, at least once.
    pub fn has_answered(&self) -> bool {
        self.status.borrow().has_answered
    }

    /// The counters.
    pub fn stats(&self) -> LeaseStats {
        self.status.borrow().stats
    }

    /// Gives the lease back, so that another replica can become active at once. This keeper never
    /// becomes active again. Call this after the exclusive sessions have closed.
    ///
    /// Waits until the store has confirmed the release, but at most for `step_down_grace` or 5 s,
    /// whichever is shorter. Without a confirmation, the lease runs out by itself.
    pub async fn release(&self) {
        self.stop.cancel();
        let mut status = self.status.clone();
        // The channel closes when the task has ended.
        while status.changed().await.is_ok() {}
    }

    /// Whether the task has ended and the last permission has run out. Until then the sessions can
    /// still disconnect properly.
    fn has_expired(&self, permission: Permission) -> bool {
        let Permission::Granted { fence, .. } = permission else {
            return false;
        };
        self.task.is_finished() && self.clock.monotonic() >= fence
    }
}

impl Permit for LeaseKeeper {
    fn now(&self) -> Permission {
        let permission = self.status.borrow().permission;
        if self.has_expired(permission) {
            return Permission::Withheld;
        }
        permission
    }

    fn changed(&self, seen: Permission) -> BoxFuture<'_, Permission> {
        let mut status = self.status.clone();
        Box::pin(async move {
            let changed = status.wait_for(|status| status.permission != seen).await;
            let changed = changed.map(|status| status.permission);
            match (changed, seen) {
                (Ok(permission), _) if !self.has_expired(permission) => permission,
                // The task has ended, so the last permission runs out by itself. Wait for that
                // moment: if this returned earlier, the caller would see an unchanged permission
                // and ask again at once.
                (_, Permission::Granted { fence, .. }) => {
                    sleep_until(&*self.clock, fence).await;
                    Permission::Withheld
                }
                (_, Permission::Withheld) => std::future::pending().await,
            }
        })
    }
}

impl Drop for LeaseKeeper {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn status_of(state: &LeaseState) -> KeeperStatus {
    KeeperStatus {
        permission: state.permission(),
        role: state.role(),
        stats: state.stats(),
        failure: state.failure(),
        has_answered: state.has_answered(),
    }
}

/// The state of the task.
struct KeeperTask {
    store: Arc<dyn LeaseStore>,
    claim: LeaseClaim,
    settings: LeaseSettings,
    clock: Arc<dyn Clock>,
    state: LeaseState,
    status: watch::Sender<KeeperStatus>,
    stop: CancellationToken,
    log: KeeperLog,
    /// When the task gives up its requests after a stop; set when the stop begins.
    give_up_at: Option<Instant>,
}

impl KeeperTask {
    async fn run(mut self) {
        while !self.stop.is_cancelled() {
            let order = self.state.next(self.clock.monotonic());
            self.publish();
            match order {
                Some(order) => self.request(order.request, order.timeout).await,
                None => self.pause().await,
            }
        }
        self.release_lease().await;
    }

    /// Sends a request to the store. Updates the role while the store does not answer.
    async fn request(&mut self, request: LeaseRequest, timeout: Duration) {
        let (store, claim) = (Arc::clone(&self.store), self.claim.clone());
        // In a separate task, so that a panic in the store is a failed request and does not end the
        // keeper.
        let mut asked = JoinSet::new();
        let sending = send_request(store, claim, request, timeout);
        asked.spawn(process_task(self.clock.clone(), sending));
        let outcome = loop {
            tokio::select! {
                Some(outcome) = asked.join_next() => break outcome,
                () = self.stop.cancelled() => {
                    // A lease that is granted in this time is still given back; a later one runs
                    // out by itself. Half of the time is reserved for the release.
                    let half = self.give_up_at() - self.release_timeout() / 2;
                    match tokio::time::timeout_at(half, asked.join_next()).await {
                        Ok(Some(outcome)) => break outcome,
                        Ok(None) | Err(_) => return,
                    }
                }
                () = sleep_until(&*self.clock, self.state.wake_at()) => {}
            }
            self.state.advance(self.clock.monotonic());
            self.publish();
        };
        let outcome = outcome.unwrap_or_else(|error| self.ended_by_panic(request, &error));
        self.log.outcome(&outcome);
        let now = self.clock.monotonic();
        self.state.answered(outcome, now, jitter());
        self.publish();
    }

    fn ended_by_panic(&self, request: LeaseRequest, error: &JoinError) -> LeaseResponse {
        let failure = LeaseStoreError::Unusable {
            store: self.store.to_string(),
            why: format!("a bug in the bridge ended the request: {error}"),
            remedy: "please report it".to_owned(),
        };
        match request {
            LeaseRequest::Acquire => LeaseResponse::Acquired(Err(failure.into())),
            LeaseRequest::Renew(_) => LeaseResponse::Renewed(Err(failure.into())),
        }
    }

    async fn pause(&self) {
        tokio::select! {
            () = self.stop.cancelled() => {}
            () = sleep_until(&*self.clock, self.state.wake_at()) => {}
        }
    }

    /// How long a stop may take.
    fn release_timeout(&self) -> Duration {
        self.settings.step_down_grace().min(MAX_RELEASE_TIMEOUT)
    }

    /// The moment at which a stop gives up. The first call starts the time.
    fn give_up_at(&mut self) -> Instant {
        let release_timeout = self.release_timeout();
        *self
            .give_up_at
            .get_or_insert_with(|| Instant::now() + release_timeout)
    }

    fn publish(&mut self) {
        let status = status_of(&self.state);
        self.log.role(&status.role, self.state.is_stepping_down());
        self.status.send_if_modified(|current| {
            let modified = *current != status;
            *current = status;
            modified
        });
    }

    async fn release_lease(mut self) {
        let token = self.state.token();
        self.state.end();
        // Publish this before the store is told: after that, another replica may be active.
        self.status
            .send_modify(|status| *status = status_of(&self.state));
        let Some(token) = token else {
            return;
        };
        let (began, give_up_at) = (Instant::now(), self.give_up_at());
        let release = self.store.release(&self.claim, token);
        let released = tokio::time::timeout_at(give_up_at, release).await;
        let after = give_up_at.saturating_duration_since(began);
        let released = released.unwrap_or_else(|_| Err(timed_out(&*self.store, after).into()));
        self.log.released(&released, self.settings.lease_ttl());
    }
}

async fn send_request(
    store: Arc<dyn LeaseStore>,
    claim: LeaseClaim,
    request: LeaseRequest,
    timeout: Duration,
) -> LeaseResponse {
    let late = || timed_out(&*store, timeout);
    match request {
        LeaseRequest::Acquire => {
            let result = tokio::time::timeout(timeout, store.acquire(&claim)).await;
            LeaseResponse::Acquired(result.unwrap_or_else(|_| Err(AcquireError::Store(late()))))
        }
        LeaseRequest::Renew(token) => {
            let result = tokio::time::timeout(timeout, store.renew(&claim, token)).await;
            LeaseResponse::Renewed(result.unwrap_or_else(|_| Err(RenewError::Store(late()))))
        }
    }
}

fn timed_out(store: &dyn LeaseStore, after: Duration) -> LeaseStoreError {
    LeaseStoreError::TimedOut {
        store: store.to_string(),
        after,
    }
}

/// Sleeps until `wake_at`, and looks at `clock` every second: the timers of the runtime stop while
/// the machine is suspended, but this clock does not.
async fn sleep_until(clock: &dyn Clock, wake_at: Duration) {
    const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(1);
    loop {
        let left = wake_at.saturating_sub(clock.monotonic());
        if left.is_zero() {
            return;
        }
        tokio::time::sleep(left.min(CLOCK_CHECK_INTERVAL)).await;
    }
}

fn jitter() -> f64 {
    rand::random_range(0.9..1.1)
}
