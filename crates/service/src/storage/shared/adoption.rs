//! Takes over the queues of other replicas.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::Name;
use bridge_lease::{AcquireError, LeaseClaim, LeaseSettings, LeaseStore, LeaseStoreError};
use bridge_queue_postgres::SharedStore;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

/// Takes over the queues of replicas that do not return.
pub(super) struct Adopter {
    pub(super) own: Arc<SharedStore>,
    /// The queues of the exclusive sessions.
    pub(super) pair: Option<Arc<SharedStore>>,
    /// The owner of dead letters that a replica on standby has redriven.
    pub(super) redriven: String,
    pub(super) claim: LeaseClaim,
    pub(super) times: LeaseSettings,
    /// Makes one of `leases`.
    pub(super) other_lease: Box<dyn Fn() -> Arc<dyn LeaseStore> + Send + Sync>,
    /// The leases of the other replicas. Each is observed for some time before it counts as free.
    pub(super) leases: HashMap<String, Arc<dyn LeaseStore>>,
}

impl Adopter {
    pub(super) async fn run(mut self) {
        self.own.opened().await;
        loop {
            // If the database does not answer for long, nobody can renew a lease. So when it is back,
            // all of them are observed from the beginning. The store logs the failure.
            if self.look_around().await.is_none() {
                self.leases.clear();
            }
            sleep(self.times.renew_interval()).await;
        }
    }

    /// The longest time that a question to the database may take.
    fn request_timeout(&self) -> Duration {
        self.times.lease_ttl() / 4
    }

    /// Takes over the queues of all replicas whose leases have ended. Returns `None` if the database
    /// did not answer.
    async fn look_around(&mut self) -> Option<()> {
        let others = timeout(self.request_timeout(), self.own.others()).await;
        let others = others.ok()?.ok()?;
        self.leases.retain(|name, _| others.contains(name));
        for name in others {
            if name == self.redriven {
                self.take_redriven().await;
            } else if !self.is_of_the_pair(&name) {
                self.look_at(name).await?;
            }
        }
        Some(())
    }

    /// Whether this is the owner of the queues of the exclusive sessions. They belong to the holder
    /// of the lease of these sessions.
    fn is_of_the_pair(&self, name: &str) -> bool {
        let pair = self.pair.as_ref();
        pair.is_some_and(|pair| pair.name() == name)
    }

    /// Takes over what was redriven on standby. Nobody has the lease of this owner.
    async fn take_redriven(&self) {
        let store = match &self.pair {
            None => &self.own,
            Some(pair) if pair.is_open() => pair,
            // The active replica does this.
            Some(_) => return,
        };
        if let Err(failure) = store.adopt(&self.redriven).await {
            warn!(event = "queue_not_adopted", from = self.redriven, %failure);
        }
    }

    /// Takes over the queues of one replica if its lease has ended. Returns `None` if the database
    /// did not answer.
    async fn look_at(&mut self, name: String) -> Option<()> {
        let Ok(lease_name) = Name::parse(&name) else {
            return Some(());
        };
        let request_timeout = self.request_timeout();
        let claim = LeaseClaim {
            name: lease_name,
            ..self.claim.clone()
        };
        let lease = self.leases.entry(name.clone());
        let lease = lease.or_insert_with(&self.other_lease);
        let token = match timeout(request_timeout, lease.acquire(&claim)).await.ok()? {
            Ok(token) => token,
            Err(
                AcquireError::Held(_) | AcquireError::Store(LeaseStoreError::Unreachable { .. }),
            ) => {
                return Some(());
            }
            Err(failure) => {
                warn!(event = "queue_not_adopted", from = name, %failure);
                return Some(());
            }
        };
        if let Some(pair) = self.pair.as_ref().filter(|pair| pair.is_open()) {
            // A binding may have messages in both stores: see `ReplicaQueues::holding`.
            pair.follow().await;
        }
        match self.own.adopt(&name).await {
            Ok(messages) => {
                if messages > 0 {
                    info!(
                        event = "queue_adopted",
                        from = name,
                        messages,
                        "a replica has ended: its waiting messages are sent from here"
                    );
                }
                // If this fails, an unused row stays.
                let _ = lease.delete(&claim, token).await;
            }
            Err(failure) => warn!(event = "queue_not_adopted", from = name, %failure),
        }
        Some(())
    }
}
