//! The queue that replicas share in PostgreSQL, as an entry of the registry.

use std::path::PathBuf;
use std::sync::Arc;

use bridge_config::{Cursor, Schema};
use bridge_core::BoxFuture;
use bridge_lease::{LeaseTimes, PostgresLease};
use bridge_postgres::DatabaseSection;
use bridge_queue::{BindingInfo, JournalSnapshot, lock_folder};
use bridge_queue_postgres::PostgresDatabase;
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::task::spawn_blocking;
use tracing::warn;

use super::disk::DiskSpace;
use super::shared::{Replica, SharedDatabase};
use super::{OpenStore, StoreContext, StoreProvider};
use crate::config::lease_owner;
use crate::config::store::{SharedQueue, StoreSettings};
use crate::error::ServiceError;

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
}

impl StoreProvider for PostgresProvider {
    fn name(&self) -> &'static str {
        "postgres"
    }

    fn schema(&self) -> Schema {
        Schema::of::<PostgresSection>()
    }

    fn read(&self, section: &Cursor<'_>) -> Option<StoreSettings> {
        let fields: PostgresSection = section.parse()?;
        let (database, lease) = (fields.database.check(section), fields.times.check(section));
        Some(StoreSettings::new(SharedQueue {
            instance_id: lease_owner(section)?,
            database: database?,
            lease: lease?,
        }))
    }

    fn open<'a>(
        &'a self,
        context: &'a StoreContext<'a>,
    ) -> BoxFuture<'a, Result<Arc<dyn OpenStore>, ServiceError>> {
        Box::pin(async move {
            let queue = context.config.shared_queue();
            let queue = queue.ok_or(ServiceError::StoreSettings(self.name()))?;
            // The trail is in this folder also without a journal.
            let folder = context.config.data_dir.clone();
            let locking = spawn_blocking(move || match lock_folder(&folder) {
                Ok(lock) => Ok((lock, DiskSpace::of(folder))),
                Err(source) => Err(ServiceError::DataDir { folder, source }),
            });
            let (lock, disk) = locking.await??;
            let (settings, clock) = (&queue.database, context.clock);
            let others = PostgresLease::new(settings.clone(), clock.clone());
            let database = SharedDatabase {
                queues: Arc::new(PostgresDatabase::new(settings.clone())),
                own_lease: &|beside| {
                    Arc::new(PostgresLease::new_lease(
                        settings.clone(),
                        clock.clone(),
                        beside,
                    ))
                },
                other_lease: Box::new(move || Arc::new(others.with_same_connection())),
            };
            let replica = Replica::new(context, queue, database)?;
            warn_of_journal(context.config.data_dir.clone());
            Ok(Arc::new(replica.with_folder(lock, disk)) as _)
        })
    }
}

/// Reads the journal in the background, and logs how many messages are still in it.
fn warn_of_journal(data_dir: PathBuf) {
    if !JournalSnapshot::exists(&data_dir) {
        return;
    }
    spawn_blocking(move || {
        let snapshot = match JournalSnapshot::of(&data_dir) {
            Ok(snapshot) => snapshot,
            Err(failure) => {
                warn!(
                    event = "journal_left",
                    error = %failure,
                    data_dir = %data_dir.display(),
                    "there still is a journal, but it cannot be read"
                );
                return;
            }
        };
        let bindings = snapshot.inspection().bindings;
        let left = bindings.iter().map(|binding| {
            let BindingInfo {
                queue,
                deferred,
                dead_letters,
                ..
            } = binding;
            [queue, deferred, dead_letters].map(|view| view.quantity.entries)
        });
        let left: u64 = left.flatten().sum();
        if left > 0 {
            warn!(
                event = "journal_left",
                messages = left,
                data_dir = %data_dir.display(),
                "messages were left in the journal and are not sent: stop the bridge, and move them \
                 with `mqtt-bridge queue move --to postgres`"
            );
        }
    });
}
