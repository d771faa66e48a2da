//! Takes over the queues of other replicas.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{Name, StoreError};
use bridge_lease::{
    AcquireError, LeaseClaim, LeaseSettings, LeaseStore, LeaseStoreError, RenewError,
};
use bridge_queue_postgres::SharedStore;
use bridge_runtime::{ConditionType, Symptom};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

/// A database that has not answered for this long is a condition.
const MAX_SILENCE: Duration = Duration::from_secs(3);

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
    /// Since when each of these leases, or that of this replica, cannot be used, although the
    /// database answers.
    pub(super) unreachable: HashMap<String, Instant>,
    /// A replica that leaves its group takes over nothing, because it is about to be removed.
    pub(super) is_leaving: Arc<AtomicBool>,
    /// What the latest look around has found.
    pub(super) symptoms: watch::Sender<Vec<Symptom>>,
}

/// Why the queues of another replica are left without an owner.
#[derive(Debug, thiserror::Error)]
enum AdoptionError {
    #[error("{0} has not renewed its lease")]
    Overdue(String),
    #[error(transparent)]
    Lease(#[from] AcquireError),
    #[error(transparent)]
    LeaseStore(#[from] LeaseStoreError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl Adopter {
    pub(super) async fn run(mut self) {
        let mut first_failure = None;
        loop {
            let (asked, was_open) = (Instant::now(), self.own.is_open());
            let symptoms = match self.look_around().await {
                Ok(symptoms) => {
                    first_failure = None;
                    symptoms
                }
                Err(failure) => {
                    // If the database does not answer for long, nobody can renew a lease. So when it
                    // is back, all of them are observed from the beginning.
                    self.leases.clear();
                    self.unreachable.clear();
                    // The store notices the failure only when it has something to write.
                    let lasts = first_failure.get_or_insert(asked).elapsed() >= MAX_SILENCE;
                    Vec::from_iter(lasts.then(|| Symptom::of_store(&failure)))
                }
            };
            self.symptoms.send_replace(symptoms);
            tokio::select! {
                biased;
                () = sleep(self.times.renew_interval()) => {}
                () = self.own.opened(), if !was_open => {}
            }
        }
    }

    /// The longest time that a question to the database may take.
    fn request_timeout(&self) -> Duration {
        self.times.lease_ttl() / 4
    }

    /// Takes over the queues of all replicas whose leases have ended. Returns the symptoms of queues
    /// that nobody sends.
    async fn look_around(&mut self) -> Result<Vec<Symptom>, StoreError> {
        let after = self.request_timeout();
        let unanswered = || StoreError::Unanswered { after };
        let others = timeout(after, self.own.others()).await;
        let others = others.unwrap_or_else(|_| Err(unanswered()))?;
        let others: BTreeMap<_, _> = others.into_iter().map(|it| (it.name, it.replica)).collect();
        if !self.own.is_open() {
            let since = self.unreachable.entry(self.own.name());
            let lasts = since.or_insert_with(Instant::now).elapsed() >= MAX_SILENCE;
            let summary = "this replica cannot open its queue, or take over others";
            let symptom = Symptom::new(ConditionType::StoreFailing, summary)
                .because("the database answers, but this replica does not have its lease yet");
            return Ok(Vec::from_iter(lasts.then_some(symptom)));
        }
        self.leases.retain(|name, _| others.contains_key(name));
        self.unreachable.retain(|name, _| others.contains_key(name));
        let mut symptoms = Vec::new();
        for (name, replica) in others {
            // The replicas that stay also take the redriven messages.
            if self.is_leaving.load(Ordering::Relaxed) {
                break;
            }
            let problem = if name == self.redriven {
                self.take_redriven().await.err().map(AdoptionError::from)
            } else if self.is_of_the_pair(&name) {
                None
            } else {
                self.look_at(name, &replica)
                    .await
                    .ok_or_else(unanswered)?
                    .err()
            };
            let summary = "the queue of another replica waits to be taken over";
            let symptom = Symptom::new(ConditionType::QueueUnattended, summary);
            symptoms.extend(problem.map(|cause| symptom.because(cause)));
        }
        Ok(symptoms)
    }

    /// Whether this is the owner of the queues of the exclusive sessions. They belong to the holder
    /// of the lease of these sessions.
    fn is_of_the_pair(&self, name: &str) -> bool {
        let pair = self.pair.as_ref();
        pair.is_some_and(|pair| pair.name() == name)
    }

    /// Takes over what was redriven on standby. Nobody has the lease of this owner.
    async fn take_redriven(&self) -> Result<(), StoreError> {
        let store = match &self.pair {
            None => &self.own,
            Some(pair) if pair.is_open() => pair,
            // The active replica does this.
            Some(_) => return Ok(()),
        };
        store.adopt(&self.redriven).await.map(drop)
    }

    /// Takes over the queues of one replica if its lease has ended. Returns `None` if the database
    /// did not answer, and the cause for an operator if the queues are left without an owner.
    async fn look_at(&mut self, name: String, replica: &str) -> Option<Result<(), AdoptionError>> {
        // The owner of a transfer has no lease. `TransferTask` adopts it.
        let Ok(lease_name) = Name::parse(&name) else {
            return Some(Ok(()));
        };
        let request_timeout = self.request_timeout();
        let claim = LeaseClaim {
            name: lease_name,
            ..self.claim.clone()
        };
        let lease = self.leases.entry(name.clone());
        let lease = lease.or_insert_with(&self.other_lease);
        let acquired = timeout(request_timeout, lease.acquire(&claim)).await.ok()?;
        let failing_since = self.unreachable.remove(&name);
        let token = match acquired {
            Ok(token) => token,
            Err(AcquireError::Held(holder)) if self.times.is_overdue(&holder) => {
                return Some(Err(AdoptionError::Overdue(
                    holder.owner.instance().to_owned(),
                )));
            }
            Err(AcquireError::Held(_)) => return Some(Ok(())),
            // A missing row is written after one lease.
            Err(AcquireError::Store(failure @ LeaseStoreError::Unreachable { .. })) => {
                let since = failing_since.unwrap_or_else(Instant::now);
                self.unreachable.insert(name, since);
                let lasts = since.elapsed() > 2 * self.times.lease_ttl();
                return Some(if lasts {
                    Err(AdoptionError::from(failure))
                } else {
                    Ok(())
                });
            }
            Err(failure) => return Some(Err(AdoptionError::from(failure))),
        };
        if let Some(pair) = self.pair.as_ref().filter(|pair| pair.is_open()) {
            // A binding may have messages in both stores: see `ReplicaQueues::holding`.
            pair.follow().await;
        }
        // Many pages take time, and a second replica would get some of them out of their order.
        let renewing = async {
            loop {
                sleep(self.times.renew_interval()).await;
                // The adoption is safe without the lease, and reports a database that fails.
                drop(timeout(request_timeout, lease.renew(&claim, token)).await);
            }
        };
        let adopted = tokio::select! {
            biased;
            adopted = self.own.adopt(&name) => adopted,
            never = renewing => never,
        };
        match adopted {
            Ok(messages) => {
                if messages > 0 {
                    info!(
                        event = "queue_adopted",
                        from = replica,
                        messages,
                        "a replica has ended: its waiting messages are sent from here"
                    );
                }
                match timeout(request_timeout, lease.delete(&claim, token)).await {
                    // If its replica has returned, the lease is in use again.
                    Ok(Ok(()) | Err(RenewError::Lost)) => {}
                    Ok(Err(failure)) => log_unused_lease(&claim.name, &failure),
                    Err(late) => log_unused_lease(&claim.name, &late),
                }
            }
            Err(failure) => return Some(Err(AdoptionError::from(failure))),
        }
        Some(Ok(()))
    }
}

pub(super) fn log_unused_lease(lease: &Name, error: &dyn std::fmt::Display) {
    warn!(
        event = "lease_not_deleted",
        %lease,
        %error,
        "the lease of a replica that has ended stays in the table bridge_lease, and is not used"
    );
}
