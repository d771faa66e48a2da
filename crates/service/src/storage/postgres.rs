//! The queue that replicas share in PostgreSQL, as an entry of the registry.

#[cfg_attr(not(feature = "postgres"), path = "postgres/without_database.rs")]
mod database;

use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::duration;
use bridge_config::{Cursor, Schema};
use bridge_core::{BoxFuture, PluginSettings};
use bridge_lease::LeaseTimes;
use bridge_postgres::DatabaseSection;
use schemars::JsonSchema;
use serde::Deserialize;

pub use self::database::{check_database, shared_archive, shared_messages, shared_trail};
pub(crate) use self::database::{may_have_run_in_database, shared_state};
use super::{OpenStore, StoreContext, StoreProvider};
use crate::config::lease_owner;
use crate::config::store::SharedQueue;
use crate::error::ServiceError;

/// The result of [`check_database`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatabaseCheck {
    /// The database, without its password.
    pub place: String,
    /// Why the bridge cannot use it; `None` if it can.
    pub why_not: Option<String>,
    /// The settings with which the database can lose messages of the shared queue, and the remedy.
    pub warning: Option<String>,
}

/// The store of a configuration with `store.postgres`.
#[derive(Debug)]
pub(crate) struct PostgresProvider;

/// Messages wait in a PostgreSQL database that all replicas share; if a replica does not return,
/// another one sends its messages. The database also has the leases, so a section `lease` is not
/// needed.
#[derive(Deserialize, JsonSchema)]
struct PostgresSection {
    #[serde(flatten)]
    database: DatabaseSection,
    #[serde(flatten)]
    times: LeaseTimes,
    /// How long a member of a `$share` group may be away before another member ends its
    /// subscriptions and receives the messages that the broker has kept for it.
    #[schemars(transform = duration("15s", "7d"), extend("default" = "30s"))]
    member_timeout: Duration,
}

impl StoreProvider for PostgresProvider {
    fn name(&self) -> &'static str {
        "postgres"
    }

    fn schema(&self) -> Schema {
        Schema::of::<PostgresSection>()
    }

    fn read(&self, section: &Cursor<'_>) -> Option<PluginSettings> {
        let fields: PostgresSection = section.parse()?;
        let database = fields.database.check(section);
        Some(PluginSettings::new(SharedQueue {
            instance_id: lease_owner(section)?,
            database: database?,
            lease: fields.times.settings(),
            member_timeout: fields.member_timeout,
        }))
    }

    fn open<'a>(
        &'a self,
        context: &'a StoreContext<'a>,
    ) -> BoxFuture<'a, Result<Arc<dyn OpenStore>, ServiceError>> {
        Box::pin(async move {
            let queue = context.config.shared_queue();
            let queue = queue.ok_or(ServiceError::StoreSettings(self.name()))?;
            database::open(context, queue).await
        })
    }
}
