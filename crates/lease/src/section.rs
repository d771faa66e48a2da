//! The section `lease` of the configuration file.

use std::path::Path;
use std::path::PathBuf;
use std::time::Duration;

use bridge_config::types::{FilePath, duration};
use bridge_config::{Cursor, Schema};
use bridge_core::Name;
use bridge_postgres::{DatabaseSection, PostgresSettings};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::LeaseSettings;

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
}

/// The times of a lease, before they are checked against each other.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct LeaseTimes {
    /// How long the lease lasts without a renewal; after a crash, another replica takes over after
    /// about this time.
    #[schemars(transform = duration("100ms", "10m"), extend("default" = "15s"))]
    lease_ttl: Duration,
    /// How often the bridge renews the lease; two of these and one `step_down_grace` must fit into
    /// `lease_ttl`.
    #[schemars(transform = duration("100ms", "10m"), extend("default" = "4s"))]
    renew_interval: Duration,
    /// If the bridge cannot renew the lease, it begins to close the sessions this long before the
    /// lease ends.
    #[schemars(transform = duration("100ms", "10m"), extend("default" = "3s"))]
    step_down_grace: Duration,
}

impl LeaseSection {
    /// Checks the section. `bridge` is the id of the bridge; both names are `None` if they are wrong.
    pub fn check(
        self,
        section: &Cursor<'_>,
        bridge: Option<&Name>,
        instance_id: Option<String>,
    ) -> Option<LeaseConfig> {
        let store = match self.store {
            LeaseStoreKind::Postgres => {
                section.no_effect("path", "the lease is in PostgreSQL");
                let database = self.database.check(section);
                database.map(|database| LeaseLocation::Postgres(Box::new(database)))
            }
            LeaseStoreKind::File => {
                for name in Schema::of::<DatabaseSection>().fields() {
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
        let name = self
            .name
            .map_or(bridge.cloned(), |name| section.at("name").name(&name));
        Some(LeaseConfig {
            settings: self.times.check(section)?,
            store: store?,
            name: name?,
            instance_id: instance_id?,
        })
    }
}

impl LeaseTimes {
    /// Checks the times, which are in `section`.
    pub fn check(&self, section: &Cursor<'_>) -> Option<LeaseSettings> {
        if !Schema::of::<Self>()
            .fields()
            .all(|name| section.at(name).is_valid())
        {
            return None;
        }
        let settings =
            LeaseSettings::new(self.lease_ttl, self.renew_interval, self.step_down_grace);
        section.accept(settings, "")
    }
}
