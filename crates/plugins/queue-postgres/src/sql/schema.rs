//! Makes the tables, and checks that the bridge can use them.

use bridge_core::BoxFuture;
use bridge_postgres::{ConnectError, Connection, Prepare, TableRights, cause};
use tokio_postgres::Error;
use tokio_postgres::error::SqlState;

use super::migrations::{LATEST, migrate};
use super::{BEGIN, durability, one};

/// Only one replica at a time makes the tables. The number is the text `queue` in ASCII.
const LOCK_SCHEMA: &str = "SELECT pg_advisory_xact_lock(x'7175657565'::bigint)";

const ALL: TableRights = TableRights::Of("SELECT, INSERT, UPDATE, DELETE");
/// What a replica needs, beside the right to create tables.
const RIGHTS: [(&str, TableRights); 11] = [
    ("bridge_schema", TableRights::Of("SELECT, UPDATE")),
    ("bridge_message", TableRights::Owner),
    ("bridge_done", TableRights::Owner),
    ("bridge_block", ALL),
    ("bridge_kept", ALL),
    ("bridge_lease", TableRights::Of("SELECT, INSERT, UPDATE")),
    ("bridge_owner", ALL),
    ("bridge_progress", ALL),
    ("bridge_replica", ALL),
    ("bridge_retained_record", ALL),
    ("bridge_state", ALL),
];
/// The rights for the trail. A replica starts without them.
const TRAIL_RIGHTS: [(&str, TableRights); 3] = [
    ("bridge_trail", ALL),
    ("bridge_trail_block", ALL),
    ("bridge_trail_segment", ALL),
];

/// Makes the tables if they are missing.
pub(super) struct SchemaSetup;

impl Prepare for SchemaSetup {
    fn prepare<'a>(&'a self, client: &'a Connection) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(create(client, false))
    }
}

/// Checks the rights of a replica and the version of the tables. Changes nothing. Returns the
/// [warning](durability::warning) about the settings of the server.
pub(super) async fn check(client: &Connection) -> Result<Option<String>, ConnectError> {
    client.check_rights(&RIGHTS, true).await?;
    client.check_rights(&TRAIL_RIGHTS, true).await?;
    if client.has_table("bridge_schema").await? {
        check_version(version(client).await?)?;
    }
    Ok(durability::warning(client).await?)
}

/// Checks the rights of a replica, and makes all tables that it needs. Returns the same warning as [`check`].
pub(super) async fn prepare_for_owner(client: &Connection) -> Result<Option<String>, ConnectError> {
    // An idle connection may be silent, which only the beginning of a transaction notices.
    client.begin(BEGIN).await?;
    client.check_rights(&RIGHTS, true).await?;
    let warning = durability::warning(client).await?;
    client.batch_execute("COMMIT").await?;
    create(client, true).await?;
    Ok(warning)
}

/// Only an owner migrates existing tables: a reader needs only those of the first migration, and may lack the
/// right. All migrations are one transaction, so another replica sees all of them or none.
async fn create(client: &Connection, for_owner: bool) -> Result<(), ConnectError> {
    let made = async {
        client.begin(BEGIN).await?;
        client.batch_execute(LOCK_SCHEMA).await?;
        let version = if client.has_table("bridge_schema").await? {
            version(client).await?
        } else {
            migrate(client, 0, LATEST).await?;
            Some(LATEST)
        };
        if let Some(present @ 1..=LATEST) = version {
            migrate(client, present, if for_owner { LATEST } else { 1 }).await?;
        }
        client.batch_execute("COMMIT").await?;
        Ok::<_, Error>(version)
    };
    match made.await {
        Ok(version) => check_version(version),
        Err(error)
            if error.code() == Some(&SqlState::INSUFFICIENT_PRIVILEGE)
                || error.code() == Some(&SqlState::INVALID_SCHEMA_NAME) =>
        {
            Err(ConnectError::Unusable {
                why: cause(&error),
                remedy: "the bridge makes and drops tables while it runs: GRANT CREATE ON SCHEMA \
                         public TO the user of the bridge, or give it a schema of its own"
                    .to_owned(),
            })
        }
        Err(error) => Err(ConnectError::of(&error)),
    }
}

async fn version(client: &Connection) -> Result<Option<i32>, Error> {
    let query = "SELECT version FROM bridge_schema";
    one(&client.query_typed(query, &[]).await?, 0)
}

fn check_version(version: Option<i32>) -> Result<(), ConnectError> {
    if matches!(version, Some(1..=LATEST)) {
        return Ok(());
    }
    Err(ConnectError::Unusable {
        why: format!(
            "the tables of the queue have version {}, and this program knows version {LATEST}",
            version.unwrap_or_default()
        ),
        remedy: "use the program that made them, or a newer one".to_owned(),
    })
}
