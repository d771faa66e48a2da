//! A lease in a `Lease` object of Kubernetes. For the design see
//! `docs/dev/design-replicas.md#the-lease-in-kubernetes`.
//!
//! Each change reads the object, and writes it back with its `resourceVersion`. The API server
//! refuses the write if the object has changed in between. No time in the object decides anything:
//! a process that wants the lease watches the term with its own monotonic clock.
//!
//! An object without a term is not free, because it may replace a deleted object whose holder is
//! still active. So the store creates a missing object at once, and watches it for one `ttl`.

mod api;
mod documents;
mod term;

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, Clock, Name, StateStore};
use k8s_openapi::api::coordination::v1::Lease as LeaseObject;
use parking_lot::Mutex;

use self::api::{LeaseApi, WriteMode};
use self::documents::LeaseDocuments;
use self::term::StoredTerm;
use crate::observation::ObservedValue;
use crate::store::{
    AcquireError, FencingToken, LeaseClaim, LeaseStore, LeaseStoreError, RenewError,
};

/// A lease that is stored in the API server of Kubernetes.
///
/// It uses two `Lease` objects: `<name>`, and `<name>.state` for [`LeaseStore::state`]. It needs the
/// verbs `get`, `update` and `create` for these two names.
#[derive(Debug)]
pub struct KubernetesLease {
    api: LeaseApi,
    clock: Arc<dyn Clock>,
    /// The term, or the `resourceVersion` of an object without a term.
    observed: Mutex<ObservedValue<Result<StoredTerm, Option<String>>>>,
}

impl KubernetesLease {
    /// The leases in `namespace`; the default is the namespace of the pod or of the kubeconfig.
    ///
    /// The server and the login come from the file `kubeconfig`, else from the variable
    /// `KUBECONFIG`, else from the service account of the pod. This function reads nothing yet.
    pub fn new(
        namespace: Option<String>,
        kubeconfig: Option<PathBuf>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            api: LeaseApi::new(namespace, kubeconfig),
            clock,
            observed: Mutex::new(ObservedValue::new()),
        }
    }

    /// Reads both objects of the lease `name`, and writes them as a dry run.
    async fn dry_run(&self, name: &Name) -> Result<(), LeaseStoreError> {
        for name in [name.to_string(), api::state_name(name)] {
            let object = self.api.get(&name).await?;
            let object = object.unwrap_or_else(|| api::new_object(&name));
            self.term_of(&object)?;
            // A conflict with a running bridge also shows that the request is allowed.
            self.api.put(&object, WriteMode::DryRun).await?;
        }
        Ok(())
    }

    async fn begin_term(&self, claim: &LeaseClaim) -> Result<FencingToken, AcquireError> {
        let name = claim.name.as_str();
        loop {
            let Some(mut object) = self.api.get(name).await? else {
                let empty = api::new_object(name);
                self.api.put(&empty, WriteMode::Store).await?;
                continue;
            };
            let last = self.term_of(&object)?;
            let unchanged = self.observe(&object, last.as_ref());
            match &last {
                Some(last) => last.check_free(&claim.owner, unchanged)?,
                None if unchanged < claim.ttl => return Err(self.too_new(claim).into()),
                None => {}
            }
            let token = self.next_token(&object, last.as_ref())?;
            StoredTerm::first(claim, token).write_to(&mut object, self.clock.wall());
            if self.api.put(&object, WriteMode::Store).await? {
                return Ok(token);
            }
        }
    }

    /// Renews or releases the term `token`.
    async fn change_term(
        &self,
        claim: &LeaseClaim,
        token: FencingToken,
        held: bool,
    ) -> Result<(), RenewError> {
        loop {
            let object = self.api.get(claim.name.as_str()).await?;
            let mut object = object.ok_or(RenewError::Lost)?;
            let ours = |term: &StoredTerm| term.held && term.owner == claim.owner;
            let term = self.term_of(&object)?.filter(ours);
            let term = term.filter(|term| term.token == token);
            let term = term.ok_or(RenewError::Lost)?;
            let changed = StoredTerm {
                renewals: term.renewals.saturating_add(1),
                ttl: claim.ttl,
                held,
                ..term
            };
            changed.write_to(&mut object, self.clock.wall());
            if self.api.put(&object, WriteMode::Store).await? {
                return Ok(());
            }
        }
    }

    fn term_of(&self, object: &LeaseObject) -> Result<Option<StoredTerm>, LeaseStoreError> {
        StoredTerm::read_from(object).map_err(|error| {
            let name = object.metadata.name.as_deref().unwrap_or_default();
            self.api.unusable(
                format!("the Lease {name} {error}"),
                format!(
                    "if another program uses this Lease, set another lease.name; otherwise run \
                     `kubectl delete lease {name}`"
                ),
            )
        })
    }

    /// Returns for how long this process has seen the same term, or the same object without one.
    fn observe(&self, object: &LeaseObject, term: Option<&StoredTerm>) -> Duration {
        let version = || object.metadata.resource_version.clone();
        let seen = term.cloned().ok_or_else(version);
        let mut observed = self.observed.lock();
        observed.unchanged_for(seen, self.clock.monotonic())
    }

    /// The `resourceVersion` rises with every write in the cluster, so the token also rises after
    /// the object was deleted.
    fn next_token(
        &self,
        object: &LeaseObject,
        last: Option<&StoredTerm>,
    ) -> Result<FencingToken, LeaseStoreError> {
        let version = object.metadata.resource_version.as_deref();
        let version = version.unwrap_or_default();
        let number: FencingToken = version.parse().map_err(|_| {
            self.api.unusable(
                format!("the resourceVersion {version:?} is not a number"),
                "use another store for the lease in this cluster",
            )
        })?;
        Ok(last.map_or(number, |last| number.max(last.token.saturating_add(1))))
    }

    fn too_new(&self, claim: &LeaseClaim) -> LeaseStoreError {
        let LeaseClaim { name, ttl, .. } = claim;
        self.api.unreachable(format!(
            "the Lease {name} is new; a replica gets it after lease_ttl ({ttl:?}), because it may \
             replace a deleted Lease whose holder is still active"
        ))
    }
}

impl fmt::Display for KubernetesLease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.api.fmt(f)
    }
}

impl LeaseStore for KubernetesLease {
    fn acquire<'a>(
        &'a self,
        claim: &'a LeaseClaim,
    ) -> BoxFuture<'a, Result<FencingToken, AcquireError>> {
        Box::pin(self.begin_term(claim))
    }

    fn renew<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        Box::pin(self.change_term(claim, token, true))
    }

    fn release<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        Box::pin(self.change_term(claim, token, false))
    }

    fn probe<'a>(&'a self, name: &'a Name) -> Option<BoxFuture<'a, Result<(), LeaseStoreError>>> {
        Some(Box::pin(self.dry_run(name)))
    }

    fn state(&self, name: &Name) -> Option<Arc<dyn StateStore>> {
        let api = self.api.with_own_connection();
        Some(Arc::new(LeaseDocuments::new(api, name)))
    }
}
