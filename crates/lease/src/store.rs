//! The contract of a store for leases.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, Name, StateStore};

use crate::LeaseOwner;

/// A request for a lease: which lease, for which owner, and for how long.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseClaim {
    /// The lease. Replicas that must not be active together ask for the same lease.
    pub name: Name,
    /// The owner that asks.
    pub owner: LeaseOwner,
    /// How long the lease is held, from the moment at which the store has received the request.
    pub ttl: Duration,
}

/// The number of a term. A term is the time for which one owner holds the lease; each term
/// has a greater number than the one before, also if the owner is the same.
pub type FencingToken = u64;

/// The holder of a lease, as far as a store can tell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CurrentHolder {
    /// The owner.
    pub owner: LeaseOwner,
    /// The number of its term.
    pub token: FencingToken,
    /// The time after which another owner can take the lease, unless it is renewed.
    pub remaining: Duration,
}

impl fmt::Display for CurrentHolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            owner,
            token,
            remaining,
        } = self;
        write!(
            f,
            "held by {owner} with token {token}; runs out in {:.1} s unless it is renewed",
            remaining.as_secs_f64()
        )
    }
}

/// Why a lease was not acquired.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AcquireError {
    /// Another owner holds the lease.
    #[error("{0}")]
    Held(CurrentHolder),
    /// The store failed, so the state of the lease is unknown.
    #[error(transparent)]
    Store(#[from] LeaseStoreError),
}

/// Why a lease was not renewed or released.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RenewError {
    /// The store says that this term has ended. Another owner may hold the lease.
    #[error("the lease is lost: another replica may hold it")]
    Lost,
    /// The store failed, so the state of the lease is unknown.
    #[error(transparent)]
    Store(#[from] LeaseStoreError),
}

/// The store did not answer, or could not carry out the request. It is unknown whether the request
/// has taken effect. The caller may retry after any of these failures.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LeaseStoreError {
    /// The store may work again without help.
    #[error("cannot use the lease in {store}: {why}")]
    Unreachable {
        /// The name of the store.
        store: String,
        /// What went wrong.
        why: String,
    },
    /// A person has to correct something.
    #[error("cannot use the lease in {store}: {why}; {remedy}")]
    Unusable {
        /// The name of the store.
        store: String,
        /// What is wrong.
        why: String,
        /// What the person has to do.
        remedy: String,
    },
    /// The store did not answer in time.
    #[error("no answer within {after:?} from the lease in {store}")]
    TimedOut {
        /// The name of the store.
        store: String,
        /// How long the caller waited.
        after: Duration,
    },
}

/// The place that stores leases for all replicas.
///
/// ```text
///            acquire: token 7                    acquire: token 8
///   free ───────────────────────► held ─ renew ─┐ ───────────────► held by another
///     ▲                            │ ▲──────────┘   (after the ttl)
///     └──────────── release ───────┘
/// ```
///
/// An implementation promises:
/// - **One holder.** After a call of [`LeaseStore::acquire`] or [`LeaseStore::renew`], no other
///   owner acquires the lease for `ttl`, unless it is released. The time counts from the start of
///   the call. So a holder that measures the `ttl` on its own clock from before the call stops in
///   time.
/// - **Each term has its own token**, greater than all earlier ones, also across restarts of the
///   store. An owner that acquires a lease which it already holds gets a new token too. So if a
///   request was given up and takes effect late, it can only end its own term.
/// - **Takeover.** A lease that is not renewed can be acquired soon after its `ttl`, and a released
///   lease at once. An owner can acquire a lease that it already holds at once.
/// - **A dropped future** is a request with an unknown outcome: it may take effect later.
/// - **No endless wait.** The caller sets a deadline. A request that has passed its deadline does
///   not block the next call when the store works again.
///
/// The `Display` output names the store in logs, without secrets.
pub trait LeaseStore: Send + Sync + fmt::Debug + fmt::Display {
    /// Acquires the lease and begins a new term.
    fn acquire<'a>(
        &'a self,
        claim: &'a LeaseClaim,
    ) -> BoxFuture<'a, Result<FencingToken, AcquireError>>;

    /// Extends a term to `ttl` from the call.
    fn renew<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>>;

    /// Ends a term, so that another owner can acquire the lease at once.
    fn release<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>>;

    /// Ends a term of a lease that nobody needs any more, and deletes the lease if the store can.
    fn delete<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        self.release(claim, token)
    }

    /// Tries whether this process could use the lease `name`, and changes nothing; `None` if the
    /// store cannot do that.
    fn probe<'a>(&'a self, name: &'a Name) -> Option<BoxFuture<'a, Result<(), LeaseStoreError>>> {
        let _ = name;
        None
    }

    /// The documents that belong to the lease `name`, and that its next holder finds; `None` if the
    /// store cannot keep any.
    fn state(&self, name: &Name) -> Option<Arc<dyn StateStore>> {
        let _ = name;
        None
    }

    /// Deletes a lease that nobody holds or needs any more, if the store can.
    fn delete_released<'a>(&'a self, name: &'a Name) -> BoxFuture<'a, Result<(), LeaseStoreError>> {
        let _ = name;
        Box::pin(async { Ok(()) })
    }
}
