//! The store of the lease of a pair. A test can take it away.

use std::path::{Path, PathBuf};
use std::time::Duration;

use bridge_testkit::{ApiServer, Postgres};
use tempfile::TempDir;

pub(crate) enum Store {
    File(TempDir),
    Postgres(Box<Postgres>),
    /// With the kubeconfig of the replicas.
    #[cfg_attr(
        not(feature = "kubernetes"),
        allow(dead_code, reason = "its test needs the feature")
    )]
    Kubernetes(Box<ApiServer>, PathBuf),
}

/// How the store is away.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Away {
    /// The database is stopped. For a file, its folder is moved away.
    Gone,
    /// The database is halted, and does not answer. For a file, this is the same as `Gone`.
    Silent,
}

impl Store {
    pub(crate) fn file() -> Self {
        let folder = tempfile::Builder::new().prefix("bridge-lease-").tempdir();
        let folder = folder.unwrap();
        std::fs::create_dir(folder.path().join("shared")).unwrap();
        Self::File(folder)
    }

    pub(crate) async fn postgres() -> Self {
        Self::Postgres(Box::new(Postgres::start().await))
    }

    /// The replicas have only the rights that the Helm chart grants.
    #[cfg(feature = "kubernetes")]
    pub(crate) async fn kubernetes() -> Self {
        let server = ApiServer::start().await;
        let kubeconfig = server.install_pair("plant", "test").await;
        Self::Kubernetes(Box::new(server), kubeconfig)
    }

    /// The value of `KUBECONFIG` for the replicas.
    pub(crate) fn kubeconfig(&self) -> &Path {
        match self {
            Self::Kubernetes(_, kubeconfig) => kubeconfig,
            Self::File(_) | Self::Postgres(_) => Path::new(""),
        }
    }

    /// The `lease` section of the configuration, for a lease that lasts `ttl`.
    pub(crate) fn config(&self, ttl: Duration) -> String {
        let store = match self {
            Self::File(folder) => {
                let path = folder.path().join("shared/bridge.lease");
                format!("store: file, path: \"{}\"", path.display())
            }
            Self::Postgres(server) => format!(
                "store: postgres, url: \"{}\", password_file: \"{}\"",
                server.url(),
                server.password_file().display()
            ),
            Self::Kubernetes(..) => "store: kubernetes".to_owned(),
        };
        // The deadline of a renewal follows from this time, and an API server needs two requests.
        let ttl = ttl.as_secs().max(if matches!(self, Self::Kubernetes(..)) {
            8
        } else {
            0
        });
        format!("lease: {{ {store}, lease_ttl: {ttl}s }}")
    }

    /// What a replica that starts now answers with 200. It is not ready before it has reached the store.
    pub(crate) fn ready_path(&self) -> &'static str {
        match self {
            Self::File(folder) if folder.path().join("away").exists() => "/readyz?level=live",
            _ => "/readyz",
        }
    }

    /// Takes the store away from both replicas.
    pub(crate) async fn take_away(&mut self, how: Away) {
        match (self, how) {
            (Self::File(folder), _) => {
                let at = |name: &str| folder.path().join(name);
                std::fs::rename(at("shared"), at("away")).unwrap();
            }
            (Self::Postgres(server), Away::Gone) => server.kill().await,
            (Self::Postgres(server), Away::Silent) => server.pause(),
            (Self::Kubernetes(server, _), Away::Gone) => server.kill().await,
            (Self::Kubernetes(server, _), Away::Silent) => server.pause(),
        }
    }

    /// Brings the store back.
    pub(crate) async fn bring_back(&mut self, how: Away) {
        match (self, how) {
            (Self::File(folder), _) => {
                let at = |name: &str| folder.path().join(name);
                std::fs::rename(at("away"), at("shared")).unwrap();
            }
            (Self::Postgres(server), Away::Gone) => server.restart().await,
            (Self::Postgres(server), Away::Silent) => server.resume(),
            (Self::Kubernetes(server, _), Away::Gone) => server.restart().await,
            (Self::Kubernetes(server, _), Away::Silent) => server.resume(),
        }
    }
}
