//! Lets a pause hold for both replicas of a pair without a shared queue. For the design see
//! `docs/dev/design-replicas.md#the-lease`.
//!
//! The pauses are kept beside the lease. Each replica reads them regularly, and once more before its
//! exclusive sessions connect.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, Permission, Permit, StoreError};
use bridge_runtime::QueueRecorder;
use bridge_runtime::operator::RuntimeHandle;
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::warn;

use super::lease::{term, term_changed};

/// How often the pauses are read.
const INTERVAL: Duration = Duration::from_secs(2);
/// The longest interval while the store does not answer. Each read of a volume that hangs keeps a thread.
const MAX_INTERVAL: Duration = Duration::from_secs(60);

/// The permit of the lease. It is withheld until this replica has tried to read the pauses in this term.
#[derive(Debug)]
pub(crate) struct PausesPermit {
    lease: Arc<dyn Permit>,
    read_in_term: watch::Sender<Option<u64>>,
}

impl PausesPermit {
    pub(crate) fn new(lease: Arc<dyn Permit>) -> Self {
        Self {
            lease,
            read_in_term: watch::Sender::new(None),
        }
    }

    /// Lets the bindings follow the pauses, for ever. If these cannot be read, the last known ones hold.
    pub(crate) async fn follow(
        self: Arc<Self>,
        recorder: Arc<QueueRecorder>,
        runtime: Arc<RuntimeHandle>,
    ) {
        let (mut interval, mut was_failing) = (INTERVAL, false);
        loop {
            let term = term(Some(&self.lease));
            let reading = async {
                let read = recorder.share_pauses(term.is_some()).await;
                runtime.follow_pauses();
                self.read_in_term.send_replace(term);
                read
            };
            // A read that has begun on standby must not delay a takeover.
            let read = tokio::select! {
                read = reading => read,
                () = term_changed(Some(&self.lease), term) => continue,
            };
            if let Some(error) = read.as_ref().err().filter(|_| !was_failing) {
                warn!(
                    event = "pauses_unavailable",
                    %error,
                    "cannot read or write the pauses beside the lease; retrying; until then, this replica keeps the pauses that it knows"
                );
            }
            was_failing = read.is_err();
            interval = match read {
                Err(StoreError::Unanswered { .. }) => MAX_INTERVAL.min(interval * 2),
                _ => INTERVAL,
            };
            drop(timeout(interval, term_changed(Some(&self.lease), term)).await);
        }
    }
}

impl Permit for PausesPermit {
    fn now(&self) -> Permission {
        match self.lease.now() {
            Permission::Granted { token, .. } if *self.read_in_term.borrow() != Some(token) => {
                Permission::Withheld
            }
            permission => permission,
        }
    }

    fn changed(&self, seen: Permission) -> BoxFuture<'_, Permission> {
        Box::pin(async move {
            let mut read_in_term = self.read_in_term.subscribe();
            loop {
                let (of_lease, now) = (self.lease.now(), self.now());
                if now != seen {
                    return now;
                }
                tokio::select! {
                    _ = self.lease.changed(of_lease) => {}
                    _ = read_in_term.changed() => {}
                }
            }
        })
    }
}
