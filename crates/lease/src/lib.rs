//! The lease of the exclusive sessions.
//!
//! Only the replica that holds the lease may connect the exclusive sessions. [`LeaseStore`] is the
//! contract of a place that stores leases; [`FileLease`], [`PostgresLease`] and, with the feature
//! `kubernetes`, `KubernetesLease` implement it. A
//! [`LeaseKeeper`] acquires the lease, renews it and gives it back. It is also the
//! [`Permit`](bridge_core::Permit) that an exclusive session asks before it connects and before
//! each write (I18).
//!
//! This crate does not know any sessions. The transport closes them before `until`, and writes
//! nothing from the `fence` on.
//!
//! ```
//! use std::sync::Arc;
//! use bridge_core::{Clock, Name, Permission, Permit, SystemClock};
//! use bridge_lease::{FileLease, LeaseKeeper, LeaseSettings, LeaseOwner};
//!
//! # let folder = tempfile::tempdir()?;
//! # let path = folder.path().join("lease");
//! # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
//! let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
//! let store = Arc::new(FileLease::new(path, Arc::clone(&clock)));
//! let (name, owner) = (Name::parse("plant-7")?, LeaseOwner::new("bridge-0")?);
//! let keeper = LeaseKeeper::start(store, name, owner, LeaseSettings::default(), Arc::clone(&clock));
//!
//! let permission = keeper.changed(Permission::Withheld).await;
//! assert!(permission.to_connect(clock.monotonic()).is_some());
//! // … and after the sessions have closed:
//! keeper.release().await;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! # })?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod file;
mod keeper;
#[cfg(feature = "kubernetes")]
mod kubernetes;
mod observation;
mod owner;
#[cfg(feature = "postgres")]
mod postgres;
mod section;
mod settings;
mod state;
mod store;

pub use file::FileLease;
pub use keeper::LeaseKeeper;
#[cfg(feature = "kubernetes")]
pub use kubernetes::KubernetesLease;
pub use owner::{InvalidOwner, LeaseOwner};
#[cfg(feature = "postgres")]
pub use postgres::PostgresLease;
pub use section::{LeaseConfig, LeaseLocation, LeaseSection, LeaseTimes};
pub use settings::LeaseSettings;
pub use state::{LeaseStats, Role};
pub use store::{
    AcquireError, CurrentHolder, FencingToken, LeaseClaim, LeaseStore, LeaseStoreError, RenewError,
};
