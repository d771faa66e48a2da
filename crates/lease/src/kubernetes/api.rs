//! Reads and writes `Lease` objects, and explains why a request has failed.

use std::error::Error;
use std::fmt;
use std::iter::successors;
use std::path::{Path, PathBuf};

use bridge_core::Name;
use k8s_openapi::api::coordination::v1::Lease as LeaseObject;
use kube::api::{ObjectMeta, PostParams};
use kube::config::Kubeconfig;
use kube::core::Status;
use kube::{Api, Client, Config};
use parking_lot::{Mutex, MutexGuard};

use crate::LeaseStoreError;

const STATE_SUFFIX: &str = ".state";
const LOGIN_REMEDY: &str = "in a pod, set serviceAccountName and automountServiceAccountToken: true; \
                            elsewhere, set KUBECONFIG to a file with a valid login";

/// The `Lease` objects of one namespace.
pub(super) struct LeaseApi {
    namespace: Option<String>,
    kubeconfig: Option<PathBuf>,
    /// A request takes the client, and puts it back if it succeeds. So after a failed or dropped
    /// request, the next one has a new connection and reads the token and the certificates again.
    idle: Mutex<Option<Api<LeaseObject>>>,
}

/// Whether a write takes effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum WriteMode {
    Store,
    DryRun,
}

impl LeaseApi {
    pub(super) const fn new(namespace: Option<String>, kubeconfig: Option<PathBuf>) -> Self {
        Self {
            namespace,
            kubeconfig,
            idle: Mutex::new(None),
        }
    }

    pub(super) fn with_own_connection(&self) -> Self {
        Self::new(self.namespace.clone(), self.kubeconfig.clone())
    }

    /// The latest version of the object; `None` if it does not exist.
    pub(super) async fn get(&self, name: &str) -> Result<Option<LeaseObject>, LeaseStoreError> {
        let api = self.take_client().await?;
        let object = api.get_opt(name).await;
        let object = object.map_err(|error| self.failure(&api, "get", name, &error))?;
        *self.idle() = Some(api);
        Ok(object)
    }

    /// Replaces an object that was read, or creates a new one. Returns `false` if somebody else
    /// has changed, created or deleted it meanwhile.
    ///
    /// PUT also creates a `Lease`. Unlike POST, it has the name in its URL, so a Role can limit the
    /// verb `create` to this name.
    pub(super) async fn put(
        &self,
        object: &LeaseObject,
        mode: WriteMode,
    ) -> Result<bool, LeaseStoreError> {
        let name = object.metadata.name.as_deref().unwrap_or_default();
        let is_new = object.metadata.resource_version.is_none();
        let parameters = PostParams {
            dry_run: mode == WriteMode::DryRun,
            field_manager: Some("mqtt-bridge".to_owned()),
        };
        let api = self.take_client().await?;
        let is_written = match api.replace(name, &parameters, object).await {
            Ok(_) => true,
            Err(kube::Error::Api(status)) if is_conflict(&status, is_new) => false,
            Err(error) => {
                let verb = if is_new { "create" } else { "update" };
                return Err(self.failure(&api, verb, name, &error));
            }
        };
        *self.idle() = Some(api);
        Ok(is_written)
    }

    fn idle(&self) -> MutexGuard<'_, Option<Api<LeaseObject>>> {
        self.idle.lock()
    }

    async fn take_client(&self) -> Result<Api<LeaseObject>, LeaseStoreError> {
        if let Some(api) = self.idle().take() {
            return Ok(api);
        }
        let (namespace, kubeconfig) = (self.namespace.clone(), self.kubeconfig.clone());
        // This reads files, and may run the login program of a kubeconfig.
        let client = tokio::task::spawn_blocking(move || client(namespace, kubeconfig.as_deref()));
        let client = client.await.unwrap_or_else(|panic| Err(panic.into()));
        client.map_err(|error| {
            let why = format!("cannot log in to the API server: {}", causes(&*error));
            self.unusable(why, LOGIN_REMEDY)
        })
    }

    fn failure(
        &self,
        api: &Api<LeaseObject>,
        verb: &str,
        name: &str,
        error: &kube::Error,
    ) -> LeaseStoreError {
        let namespace = api.namespace().unwrap_or_default();
        let failed = format!("cannot {verb} the Lease {namespace}/{name}");
        let kube::Error::Api(status) = error else {
            return self.unreachable(format!("{failed}: {}", causes(error)));
        };
        let why = format!("{failed}: {} (HTTP {})", status.message, status.code);
        let lease = name.strip_suffix(STATE_SUFFIX).unwrap_or(name);
        match status.code {
            401 => self.unusable(why, LOGIN_REMEDY),
            403 => self.unusable(
                why,
                format!(
                    "bind a Role to the service account of the bridge that allows get, update and \
                     create on leases.coordination.k8s.io for the names {lease} and \
                     {lease}{STATE_SUFFIX} in the namespace {namespace}"
                ),
            ),
            404 => self.unusable(why, "create the namespace, or correct lease.namespace"),
            400 | 413 | 422 => self.unusable(why, "check the admission policies of the cluster"),
            _ => self.unreachable(why),
        }
    }

    pub(super) fn unreachable(&self, why: String) -> LeaseStoreError {
        let store = self.to_string();
        LeaseStoreError::Unreachable { store, why }
    }

    pub(super) fn unusable(
        &self,
        why: impl Into<String>,
        remedy: impl Into<String>,
    ) -> LeaseStoreError {
        LeaseStoreError::Unusable {
            store: self.to_string(),
            why: why.into(),
            remedy: remedy.into(),
        }
    }
}

impl fmt::Display for LeaseApi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.namespace {
            Some(namespace) => write!(f, "Kubernetes (namespace {namespace})"),
            None => f.write_str("Kubernetes"),
        }
    }
}

impl fmt::Debug for LeaseApi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The name of the object with the documents of a lease. No lease has it, because of its dot.
pub(super) fn state_name(lease: &Name) -> String {
    format!("{lease}{STATE_SUFFIX}")
}

/// An empty object that is not stored yet.
pub(super) fn new_object(name: &str) -> LeaseObject {
    let label = ("app.kubernetes.io/name".to_owned(), "bridge".to_owned());
    LeaseObject {
        metadata: ObjectMeta {
            name: Some(name.to_owned()),
            labels: Some([label].into()),
            ..ObjectMeta::default()
        },
        spec: None,
    }
}

/// Unlike `Config::infer`, this never uses the cluster in `~/.kube/config` unasked, and does not
/// hide a broken kubeconfig.
fn client(
    namespace: Option<String>,
    kubeconfig: Option<&Path>,
) -> Result<Api<LeaseObject>, Box<dyn Error + Send + Sync>> {
    let kubeconfig = match kubeconfig {
        Some(path) => Some(Kubeconfig::read_from(path)?),
        None => Kubeconfig::from_env()?,
    };
    let mut config = match kubeconfig {
        Some(kubeconfig) => Config::try_from(kubeconfig)?,
        None => Config::incluster()?,
    };
    // The keeper of the lease decides when to retry.
    config.default_retry = false;
    // `HTTPS_PROXY` is meant for the destinations.
    config.proxy_url = None;
    let namespace = namespace.unwrap_or_else(|| config.default_namespace.trim().to_owned());
    Ok(Api::namespaced(Client::try_from(config)?, &namespace))
}

/// If a new object exists already, the server answers that the update lacks a `resourceVersion`.
fn is_conflict(status: &Status, is_new: bool) -> bool {
    let mut causes = status.details.iter().flat_map(|details| &details.causes);
    status.code == 409 || is_new && causes.any(|cause| cause.field == "metadata.resourceVersion")
}

/// The text of an error with its causes. Many errors repeat their cause, so this skips repeats.
fn causes(error: &(dyn Error + 'static)) -> String {
    let causes = successors(error.source(), |&error| error.source());
    causes.fold(error.to_string(), |text, cause| {
        let cause = cause.to_string();
        if text.contains(&cause) {
            text
        } else {
            format!("{text}: {cause}")
        }
    })
}
