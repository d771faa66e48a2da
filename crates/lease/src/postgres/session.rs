//! A connection to the database, ready for requests.

use std::time::Duration;

use bridge_core::BoxFuture;
use bridge_postgres::{ConnectError, Connection, Connector, Prepare, cause};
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
    // The server ends statements that the bridge has given up, so that they do not wait for ever.
    // But the limit must not be shorter than the time for which the bridge waits for the answer. If
    // a statement is cancelled while it waits for a synchronous standby, the server reports
    // success, although the standby may not have the change.
    let settings = format!(
        "SET lock_timeout = {}; SET statement_timeout = {}; {}",
        (ttl / 3).as_millis().max(1),
        ttl.as_millis().max(1),
        statements::PREPARE_SESSION
    );
    let session = LeaseSessionSetup { settings, first };
    let connection = connector.connect(ttl / 3, &session).await;
    connection.map_err(|failure| failure_at(connector.settings().to_string(), failure))
}

struct LeaseSessionSetup<'a> {
    settings: String,
    first: Option<&'a LeaseClaim>,
}

impl Prepare for LeaseSessionSetup<'_> {
    fn prepare<'a>(&'a self, client: &'a Client) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let prepared = async {
                client.batch_execute(&self.settings).await?;
                create_table(client, self.first).await
            };
            prepared.await.map_err(|error| explained(&error))
        })
    }
}

/// If several replicas do this at the same time, one of them creates the table, and the others find
/// it complete. If a step fails or is given up, the connection closes, which also ends the
/// transaction and releases the lock.
async fn create_table(
    client: &Client,
    first: Option<&LeaseClaim>,
) -> Result<(), tokio_postgres::Error> {
    if has_table(client).await? {
        return Ok(());
    }
    // Take the lock outside of the transaction: a transaction would not notice that another replica
    // has just created the table.
    client.batch_execute(statements::LOCK_SCHEMA).await?;
    if !has_table(client).await? {
        client.batch_execute("BEGIN").await?;
        client.batch_execute(statements::CREATE_TABLE).await?;
        if let Some(claim) = first {
            insert_free_lease(client, claim).await?;
        }
        client.batch_execute("COMMIT").await?;
    }
    client.batch_execute(statements::UNLOCK_SCHEMA).await
}

async fn has_table(client: &Client) -> Result<bool, tokio_postgres::Error> {
    let rows = client.query_typed(statements::TABLE_EXISTS, &[]).await?;
    rows.first().map_or(Ok(false), |row| row.try_get(0))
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

fn failure_at(store: String, failure: ConnectError) -> LeaseStoreError {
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
