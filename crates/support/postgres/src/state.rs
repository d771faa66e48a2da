//! The documents of a [`StateStore`] in the table `bridge_state`.
//!
//! The first change creates the table. The version of the other tables stays, so replicas of an
//! older program keep working.

use std::time::Duration;

use bridge_core::{BoxFuture, Name, StateStore, StoreError};
use tokio_postgres::Row;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;

use crate::connect::Connector;
use crate::connection::{Connection, SqlParameter};
use crate::error::{ConnectError, cause};
use crate::pool::QueryPool;
use crate::settings::PostgresSettings;

/// How long the hosts may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '10s'";
/// Only one replica at a time creates the table. The number is the text `state` in ASCII.
const LOCK_SCHEMA: &str = "SELECT pg_advisory_xact_lock(x'7374617465'::bigint)";
const CREATE_TABLE: &str = "CREATE TABLE bridge_state \
    (scope text, name text, document text NOT NULL, PRIMARY KEY (scope, name))";
/// The row of a document.
const ROW: &str = "scope = $1 AND name = $2";

/// The documents of one bridge, or of one lease.
#[derive(Debug)]
pub struct PostgresState {
    connector: Connector,
    scope: String,
    pool: QueryPool,
}

impl PostgresState {
    /// The documents of the replicas that share the queue of `bridge`. This does not connect yet.
    pub fn of_bridge(settings: PostgresSettings, bridge: &Name) -> Self {
        Self::new(settings, format!("bridge/{bridge}"))
    }

    /// The documents of the holders of `lease`. This does not connect yet.
    pub fn of_lease(settings: PostgresSettings, lease: &Name) -> Self {
        Self::new(settings, format!("lease/{lease}"))
    }

    fn new(settings: PostgresSettings, scope: String) -> Self {
        Self {
            connector: Connector::new(settings),
            scope,
            pool: QueryPool::new(1),
        }
    }

    /// Uses the connections of `pool`, and none of its own.
    pub fn in_pool(self, pool: QueryPool) -> Self {
        Self { pool, ..self }
    }

    /// Runs a statement whose parameters are the scope and `texts`. Without the table, there are no
    /// rows, unless the statement `inserts`.
    async fn run(
        &self,
        statement: &str,
        texts: &[&str],
        inserts: bool,
    ) -> Result<Vec<Row>, ConnectError> {
        let mut parameters: Vec<SqlParameter<'_>> = vec![(&self.scope, Type::TEXT)];
        parameters.extend(texts.iter().map(|text| (text as _, Type::TEXT)));
        let _permit = self.pool.permit().await;
        let connection = match self.pool.take() {
            Some(connection) => connection,
            None => self.connector.connect(CONNECT_TIMEOUT, &()).await?,
        };
        let mut rows = connection.run(BEGIN, statement, &parameters).await;
        if matches!(&rows, Err(error) if error.code() == Some(&SqlState::UNDEFINED_TABLE)) {
            rows = if inserts {
                create_table(&connection).await.map_err(explained)?;
                connection.run(BEGIN, statement, &parameters).await
            } else {
                Ok(Vec::new())
            };
        }
        let rows = rows.map_err(explained)?;
        connection.check_timeline()?;
        self.pool.put(connection);
        Ok(rows)
    }

    fn error(&self, action: &'static str, name: &str, error: &ConnectError) -> StoreError {
        StoreError::Io {
            action,
            place: format!("the document {name} in {}", self.connector.settings()),
            error: error.to_string(),
        }
    }
}

impl StateStore for PostgresState {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        Box::pin(async move {
            let loaded = async {
                let query = format!("SELECT document FROM bridge_state WHERE {ROW}");
                let rows = self.run(&query, &[name], false).await?;
                Ok(rows.first().map(|row| row.try_get(0)).transpose()?)
            };
            loaded.await.map_err(|e| self.error("read", name, &e))
        })
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        Box::pin(async move {
            let statement = match (old, new) {
                (None, None) => return Ok(self.load(name).await?.is_none()),
                (None, Some(_)) => {
                    "INSERT INTO bridge_state VALUES ($1, $2, $3) ON CONFLICT DO NOTHING".to_owned()
                }
                (Some(_), None) => {
                    format!("DELETE FROM bridge_state WHERE {ROW} AND document = $3")
                }
                (Some(_), Some(_)) => {
                    format!("UPDATE bridge_state SET document = $4 WHERE {ROW} AND document = $3")
                }
            };
            let statement = format!("{statement} RETURNING true");
            let texts: Vec<_> = [Some(name), old, new].into_iter().flatten().collect();
            let rows = self.run(&statement, &texts, old.is_none()).await;
            Ok(!rows.map_err(|e| self.error("write", name, &e))?.is_empty())
        })
    }
}

async fn create_table(connection: &Connection) -> Result<(), tokio_postgres::Error> {
    connection.begin(BEGIN).await?;
    connection.batch_execute(LOCK_SCHEMA).await?;
    if !connection.has_table("bridge_state").await? {
        connection.batch_execute(CREATE_TABLE).await?;
    }
    connection.batch_execute("COMMIT").await
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn explained(error: tokio_postgres::Error) -> ConnectError {
    if error.code() != Some(&SqlState::INSUFFICIENT_PRIVILEGE) {
        return ConnectError::of(&error);
    }
    ConnectError::Unusable {
        why: cause(&error),
        remedy: format!(
            "grant SELECT, INSERT, UPDATE and DELETE on the table bridge_state to the bridge's \
             user; if this user may not create tables, create the table beforehand: {CREATE_TABLE}"
        ),
    }
}
