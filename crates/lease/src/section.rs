//! The section `lease` of the configuration file.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::{FilePath, duration};
use bridge_config::{Cursor, Schema};
use bridge_core::{Clock, Name};
use bridge_postgres::{DatabaseSection, PostgresSettings};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{FileLease, LeaseSettings, LeaseStore};

/// The checked settings of the lease of all exclusive sessions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseConfig {
    /// Where the lease is stored.
    pub store: LeaseLocation,
    /// The name of the lease in the store.
    pub name: Name,
    /// The name of this replica, which shows people who holds the lease.
    pub instance_id: String,
    /// How long the lease lasts, and how often it is renewed.
    pub settings: LeaseSettings,
}

/// Where a lease is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LeaseLocation {
    /// A file that replicas share.
    File(PathBuf),
    /// A table in PostgreSQL.
    Postgres(Box<PostgresSettings>),
    /// A `Lease` object in Kubernetes.
    #[cfg(feature = "kubernetes")]
    Kubernetes {
        /// `None` is the namespace of the pod or of the kubeconfig.
        namespace: Option<String>,
    },
}

impl LeaseLocation {
    /// The store at this location. This function does not read or connect yet.
    pub fn open(&self, clock: Arc<dyn Clock>) -> Arc<dyn LeaseStore> {
        match self {
            Self::File(path) => Arc::new(FileLease::new(path, clock)),
            #[cfg(feature = "postgres")]
            Self::Postgres(database) => {
                Arc::new(crate::PostgresLease::new((**database).clone(), clock))
            }
            #[cfg(not(feature = "postgres"))]
            Self::Postgres(database) => match **database {},
            #[cfg(feature = "kubernetes")]
            Self::Kubernetes { namespace } => {
                Arc::new(crate::KubernetesLease::new(namespace.clone(), None, clock))
            }
        }
    }

    /// The database, if the lease is in PostgreSQL.
    pub fn database(&self) -> Option<&PostgresSettings> {
        let Self::Postgres(database) = self else {
            return None;
        };
        Some(database)
    }
}

/// The lease for exclusive sessions. There is one lease for all of them: a replica connects all or
/// none.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct LeaseSection {
    /// Where the lease is stored.
    store: LeaseStoreKind,
    /// The path of the file, for `store: file`; its folder must exist; the bridge also creates
    /// `<path>.lock` there.
    path: Option<FilePath>,
    #[serde(flatten)]
    database: DatabaseSection,
    /// The namespace of the Lease object, for `store: kubernetes`; the default is the namespace of
    /// the pod.
    namespace: Option<String>,
    /// The name of the lease: the same for all replicas of a bridge, and different for every other
    /// bridge; the default is the `id` of the bridge.
    name: Option<String>,
    #[serde(flatten)]
    times: LeaseTimes,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum LeaseStoreKind {
    /// A file, for replicas on one host, or on hosts that share a volume; the volume must support
    /// locks between hosts.
    File,
    /// A table in PostgreSQL.
    Postgres,
    /// A Lease object of Kubernetes, for pods.
    Kubernetes,
}

/// The field from which the times of a lease follow.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct LeaseTimes {
    /// How long the lease lasts without a renewal; after a crash, another replica takes over after
    /// about this time.
    #[schemars(transform = duration("1s", "10m"), extend("default" = "15s"))]
    lease_ttl: Duration,
}

impl LeaseSection {
    /// Checks the section. `bridge` is the id of the bridge; both names are `None` if they are wrong.
    pub fn check(
        self,
        section: &Cursor<'_>,
        bridge: Option<&Name>,
        instance_id: Option<String>,
    ) -> Option<LeaseConfig> {
        let name = self
            .name
            .map_or(bridge.cloned(), |name| section.at("name").name(&name));
        let store = match self.store {
            LeaseStoreKind::Kubernetes => {
                for field in Schema::of::<DatabaseSection>().fields().chain(["path"]) {
                    section.no_effect(field, "the lease is in Kubernetes");
                }
                kubernetes(section, self.namespace, name.as_ref())
            }
            LeaseStoreKind::Postgres => {
                section.no_effect("path", "the lease is in PostgreSQL");
                section.no_effect("namespace", "the lease is in PostgreSQL");
                let database = self.database.check(section);
                database.map(|database| LeaseLocation::Postgres(Box::new(database)))
            }
            LeaseStoreKind::File => {
                for name in Schema::of::<DatabaseSection>()
                    .fields()
                    .chain(["namespace"])
                {
                    section.no_effect(name, "the lease is in a file");
                }
                let field = section.at("path");
                match self.path {
                    Some(path) if matches!(path.inspect(Path::is_dir), Ok(true)) => field.reject(
                        format_args!("`{}` is a folder, not a file", field.shown()),
                        "name a file in it, for example `bridge.lease`",
                    ),
                    Some(FilePath(path)) => Some(LeaseLocation::File(path)),
                    None => section.missing::<Self, _>("path"),
                }
            }
        };
        Some(LeaseConfig {
            settings: self.times.settings(),
            store: store?,
            name: name?,
            instance_id: instance_id?,
        })
    }
}

impl LeaseTimes {
    /// All times.
    pub fn settings(&self) -> LeaseSettings {
        LeaseSettings::of_ttl(self.lease_ttl)
    }
}

/// Checks that Kubernetes accepts the names.
#[cfg(feature = "kubernetes")]
fn kubernetes(
    section: &Cursor<'_>,
    namespace: Option<String>,
    name: Option<&Name>,
) -> Option<LeaseLocation> {
    let is_accepted = |field: &str, text: &str, longest: usize| {
        let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        let is_valid = (1..=longest).contains(&text.len())
            && text.chars().all(is_allowed)
            && text.trim_matches('-') == text;
        if !is_valid {
            let place = if section.has(field) { field } else { "store" };
            section.at(place).error(
                format_args!("Kubernetes does not accept `{text}` as the {field} of the lease"),
                &format!(
                    "set `lease.{field}` to at most {longest} lower-case letters and digits, with \
                     `-` only between them"
                ),
            );
        }
        is_valid
    };
    let has_name = name.is_some_and(|name| is_accepted("name", name.as_str(), 64));
    let has_namespace =
        (namespace.as_deref()).is_none_or(|text| is_accepted("namespace", text, 63));
    (has_name && has_namespace).then_some(LeaseLocation::Kubernetes { namespace })
}

#[cfg(not(feature = "kubernetes"))]
fn kubernetes(section: &Cursor<'_>, _: Option<String>, _: Option<&Name>) -> Option<LeaseLocation> {
    section.at("store").reject(
        "this program was built without the lease in Kubernetes",
        &bridge_config::feature_remedy("kubernetes"),
    )
}
