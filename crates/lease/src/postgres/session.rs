//! A connection to the database, ready for requests.

use std::time::Duration;

use bridge_core::BoxFuture;
use bridge_postgres::{ConnectError, Connection, Connector, Prepare, TableRights, cause};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;

use super::{millis, statements};
use crate::store::{LeaseClaim, LeaseStoreError};

/// Connects, and creates the table if it is missing. If this call creates the table, it also
/// inserts the lease `first`, which is free.
pub(super) async fn open(
    connector: &Connector,
    ttl: Duration,
    first: Option<&LeaseClaim>,
) -> Result<Connection, LeaseStoreError> {
    let session = LeaseSessionSetup { ttl, first };
    let connection = connector.connect(ttl / 3, &session).await;
    connection.map_err(|failure| failure_at(connector.settings().to_string(), failure))
}

/// Begins each transaction.
///
/// The server ends statements that the bridge has given up, so that they do not wait for ever. But
/// the limit must not be shorter than the time for which the bridge waits for the answer. If a
/// statement is cancelled while it waits for a synchronous standby, the server reports success,
/// although the standby may not have the change.
pub(super) fn begin(ttl: Duration) -> String {
    format!(
        "BEGIN ISOLATION LEVEL READ COMMITTED; \
         SET LOCAL lock_timeout = {}; SET LOCAL statement_timeout = {}",
        (ttl / 3).as_millis().max(1),
        ttl.as_millis().max(1),
    )
}

/// Tries the login and the rights, and changes nothing.
pub(super) async fn check(connector: &Connector, within: Duration) -> Result<(), ConnectError> {
    let connection = connector.connect(within, &()).await?;
    let tables = [
        ("bridge_lease", TableRights::Of("SELECT, INSERT, UPDATE")),
        (
            "bridge_state",
            TableRights::Of("SELECT, INSERT, UPDATE, DELETE"),
        ),
    ];
    connection.check_rights(&tables, false).await
}

struct LeaseSessionSetup<'a> {
    ttl: Duration,
    first: Option<&'a LeaseClaim>,
}

impl Prepare for LeaseSessionSetup<'_> {
    fn prepare<'a>(&'a self, client: &'a Connection) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let created = create_table(client, self.ttl, self.first).await;
            created.map_err(|error| explained(&error))
        })
    }
}

/// If several replicas do this at the same time, one of them creates the table, and the others find
/// it complete. If a step fails or is given up, the connection closes, which also ends the
/// transaction and releases the lock.
async fn create_table(
    client: &Connection,
    ttl: Duration,
    first: Option<&LeaseClaim>,
) -> Result<(), tokio_postgres::Error> {
    if client.has_table("bridge_lease").await? {
        return Ok(());
    }
    client.begin(&begin(ttl)).await?;
    client.batch_execute(statements::LOCK_SCHEMA).await?;
    if !client.has_table("bridge_lease").await? {
        client.batch_execute(statements::CREATE_TABLE).await?;
        if let Some(claim) = first {
            insert_free_lease(client, claim).await?;
        }
    }
    client.batch_execute("COMMIT").await
}

async fn insert_free_lease(
    client: &Client,
    claim: &LeaseClaim,
) -> Result<(), tokio_postgres::Error> {
    let (name, boot) = (claim.name.as_str(), claim.owner.boot().to_string());
    let (instance, ttl_ms) = (claim.owner.instance(), millis(claim.ttl));
    client
        .query_typed(
            statements::INSERT_FREE,
            &[
                (&name, Type::TEXT),
                (&instance, Type::TEXT),
                (&boot, Type::TEXT),
                (&ttl_ms, Type::INT8),
            ],
        )
        .await?;
    Ok(())
}

/// Translates an error of the database into a failure with a remedy.
pub(super) fn failure(store: &str, error: &tokio_postgres::Error) -> LeaseStoreError {
    failure_at(store.to_owned(), explained(error))
}

pub(super) fn failure_at(store: String, failure: ConnectError) -> LeaseStoreError {
    match failure {
        ConnectError::Unreachable { why } => LeaseStoreError::Unreachable { store, why },
        ConnectError::Unusable { why, remedy } => LeaseStoreError::Unusable { store, why, remedy },
        ConnectError::TimedOut { after } => LeaseStoreError::TimedOut { store, after },
    }
}

fn explained(error: &tokio_postgres::Error) -> ConnectError {
    let remedy = match error.code() {
        Some(code) if *code == SqlState::INSUFFICIENT_PRIVILEGE => format!(
            "grant SELECT, INSERT and UPDATE on the table bridge_lease to the bridge's user; \
             if this user may not create tables, create the table beforehand: {}",
            statements::CREATE_TABLE
        ),
        Some(code)
            if *code == SqlState::UNDEFINED_COLUMN || *code == SqlState::DATATYPE_MISMATCH =>
        {
            "another program uses a table bridge_lease: give the bridge its own schema".to_owned()
        }
        _ => return ConnectError::of(error),
    };
    let why = cause(error);
    ConnectError::Unusable { why, remedy }
}
