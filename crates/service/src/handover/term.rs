//! Keeps the exclusive sessions from connecting until the record of the last holder of the lease is
//! compared with the configuration.

use std::future::pending;
use std::sync::Arc;

use bridge_core::{BoxFuture, Permission, Permit};
use tokio::sync::watch;

/// The permit of the lease, for one term at a time.
#[derive(Debug)]
pub(super) struct TermPermit {
    lease: Arc<dyn Permit>,
    /// The token of the term in which the sessions may connect.
    admitted: watch::Sender<Option<u64>>,
}

impl TermPermit {
    pub(super) fn new(lease: Arc<dyn Permit>) -> Self {
        Self {
            lease,
            admitted: watch::Sender::new(None),
        }
    }

    pub(super) fn admit(&self, token: Option<u64>) {
        if *self.admitted.borrow() != token {
            self.admitted.send_replace(token);
        }
    }

    /// The token of the current term, if this replica holds the lease.
    pub(super) fn token(&self) -> Option<u64> {
        token_of(self.lease.now())
    }

    /// Completes when [`Self::token`] differs from `seen`.
    pub(super) async fn token_changed(&self, seen: Option<u64>) {
        let mut permission = self.lease.now();
        while token_of(permission) == seen {
            let next = self.lease.changed(permission).await;
            if std::mem::replace(&mut permission, next) == next {
                // Nobody renews the permit any more.
                pending::<()>().await;
            }
        }
    }
}

impl Permit for TermPermit {
    fn now(&self) -> Permission {
        let permission = self.lease.now();
        if token_of(permission) == *self.admitted.borrow() {
            permission
        } else {
            Permission::Withheld
        }
    }

    fn changed(&self, seen: Permission) -> BoxFuture<'_, Permission> {
        Box::pin(async move {
            let mut admitted = self.admitted.subscribe();
            loop {
                let before = self.lease.now();
                if self.now() != seen {
                    return self.now();
                }
                tokio::select! {
                    biased;
                    _ = admitted.changed() => {}
                    after = self.lease.changed(before) => if after == before {
                        return self.now();
                    },
                }
            }
        })
    }

    fn is_exclusive(&self) -> bool {
        self.lease.is_exclusive()
    }
}

const fn token_of(permission: Permission) -> Option<u64> {
    match permission {
        Permission::Granted { token, .. } => Some(token),
        Permission::Withheld => None,
    }
}
