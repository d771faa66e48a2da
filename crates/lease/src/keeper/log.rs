//! The log messages of a keeper: each fact is logged once.

use std::time::Duration;

use bridge_core::Name;
use tracing::{error, info, warn};

use super::Role;
use crate::LeaseOwner;
use crate::state::LeaseResponse;
use crate::store::{AcquireError, LeaseStoreError, RenewError};

/// Remembers what has been logged.
#[derive(Debug)]
pub(super) struct KeeperLog {
    lease: String,
    owner: String,
    logged_role: Option<LoggedRole>,
    stepping_down: bool,
    failing: bool,
    /// The user of the lease logs what happens.
    silent: bool,
}

/// A role without the values that change all the time.
#[derive(Debug, PartialEq)]
enum LoggedRole {
    Active(u64),
    Standby(Option<u64>),
}

impl KeeperLog {
    pub(super) fn new(lease: &Name, owner: &LeaseOwner, silent: bool) -> Self {
        Self {
            lease: lease.to_string(),
            owner: owner.to_string(),
            logged_role: None,
            stepping_down: false,
            failing: false,
            silent,
        }
    }

    /// Logs a change of the role.
    pub(super) fn role(&mut self, role: &Role, stepping_down: bool) {
        if self.silent {
            return;
        }
        let (lease, owner) = (&self.lease, &self.owner);
        if stepping_down && !self.stepping_down {
            warn!(
                event = "lease_not_renewed",
                lease, owner, "the lease was not renewed in time: closing the exclusive sessions"
            );
        }
        self.stepping_down = stepping_down;
        let now = match role {
            Role::Active { token } => LoggedRole::Active(*token),
            Role::Standby { holder } => {
                LoggedRole::Standby(holder.as_ref().map(|holder| holder.token))
            }
        };
        if self.logged_role.as_ref() == Some(&now) {
            return;
        }
        let was_active = matches!(self.logged_role, Some(LoggedRole::Active(_)));
        match role {
            Role::Active { token } => {
                info!(
                    event = "lease_acquired",
                    lease, owner, token, "this replica is active"
                );
            }
            Role::Standby { holder: None } if was_active => {
                warn!(
                    event = "lease_lost",
                    lease, owner, "this replica has lost the lease and is on standby"
                );
            }
            Role::Standby {
                holder: Some(holder),
            } => {
                info!(
                    event = "lease_held_by_another", lease, owner, %holder,
                    "this replica is on standby"
                );
            }
            // The holder is unknown. The next answer of the store is logged, or its failure.
            Role::Standby { holder: None } => return,
        }
        self.logged_role = Some(now);
    }

    /// Logs the first failure of the store, and when it works again.
    pub(super) fn outcome(&mut self, outcome: &LeaseResponse) {
        if self.silent {
            return;
        }
        let failure = match outcome {
            LeaseResponse::Acquired(Err(AcquireError::Store(failure)))
            | LeaseResponse::Renewed(Err(RenewError::Store(failure))) => Some(failure),
            LeaseResponse::Acquired(_) | LeaseResponse::Renewed(_) => None,
        };
        let Self { lease, owner, .. } = &*self;
        match failure {
            Some(failure) if !self.failing => match failure {
                LeaseStoreError::Unusable { .. } => {
                    error!(
                        event = "lease_store_failed", lease, owner, %failure,
                        "the store of the lease does not work; retrying"
                    );
                }
                LeaseStoreError::Unreachable { .. } | LeaseStoreError::TimedOut { .. } => {
                    warn!(
                        event = "lease_store_failed", lease, owner, %failure,
                        "the store of the lease does not work; retrying"
                    );
                }
            },
            None if self.failing => {
                info!(
                    event = "lease_store_recovered",
                    lease, owner, "the store of the lease answers again"
                );
            }
            Some(_) | None => {}
        }
        self.failing = failure.is_some();
    }

    /// Logs the result of giving the lease back.
    pub(super) fn released(&self, released: &Result<(), RenewError>, ttl: Duration) {
        let Self { lease, owner, .. } = self;
        match released {
            _ if self.silent => {}
            Ok(()) => info!(
                event = "lease_released",
                lease, owner, "gave the lease back: another replica can become active"
            ),
            Err(RenewError::Lost) => {
                info!(
                    event = "lease_released",
                    lease, owner, "the lease was already lost: nothing to give back"
                );
            }
            Err(RenewError::Store(failure)) => {
                warn!(
                    event = "lease_not_released", lease, owner, %failure,
                    "the lease was not given back: another replica can become active after {ttl:?}"
                );
            }
        }
    }
}
