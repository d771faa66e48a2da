//! One connection and its transactions.
//!
//! A pooler such as PgBouncer gives the connection to the server to another client after each
//! transaction, and may lead the next transaction to another server. So settings and locks last only
//! for a transaction, and each transaction asks for the timeline.

use std::ops::Deref;
use std::sync::Once;

use futures_util::future::{join, join3};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_postgres::tls::TlsStream;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Config, Error, Row, SimpleQueryMessage};
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, warn};

use crate::error::{ConnectError, cause};
use crate::heartbeat::{Generation, GenerationTag, PingGuard};
use crate::timeline::{self, KnownTimelines, Timeline};

/// The settings of every transaction. A stricter `synchronous_commit` of the server stays.
///
/// If a machine fails between the statements of a transaction and its COMMIT, the server may notice
/// this after hours. Until then, the transaction would keep its locks. So the server ends it.
const SETTINGS: &str = "\
    SET LOCAL idle_in_transaction_session_timeout = '5s'; \
    SELECT set_config('synchronous_commit', 'on', true) \
     WHERE current_setting('synchronous_commit') IN ('off', 'local')";

/// The table with the name `$1` in the search path. Unlike `to_regclass`, this also finds a table
/// that another client has created while the transaction waited for a lock.
const TABLE: &str = "pg_class WHERE relname = $1 AND relnamespace IN \
                     (SELECT oid FROM pg_namespace WHERE nspname = ANY (current_schemas(false)))";

/// The first key of the advisory lock that marks a transaction. The second key is the tag of its
/// generation. The lock is shared, so nobody waits for it.
const GENERATION_LOCK: i32 = i32::from_be_bytes(*b"mqtt");

/// Has a row for each connection of the generations `$2`, and ends those that wait for their client.
///
/// The server has no timeout for a statement that has only partly arrived, and idle connections count
/// towards its `max_connections`. A commit that waits for a standby must go on, or the next reader
/// would take it for replicated. The lock finds a transaction also if a pooler hides the name.
const END_ABANDONED: &str = "\
    SELECT CASE wait_event_type WHEN 'Client' THEN pg_terminate_backend(pid) END \
      FROM pg_stat_activity \
     WHERE usename = session_user AND pid <> pg_backend_pid() \
       AND (split_part(application_name, ' #', 2) = ANY ($2::text[]) \
            OR pid IN (SELECT pid FROM pg_locks \
                        WHERE locktype = 'advisory' AND objsubid = 2 \
                          AND classid = $1::oid AND objid = ANY ($2::oid[])))";

/// Adds `tag` to the `application_name` of a connection, so that [`END_ABANDONED`] finds it. The
/// server keeps only 63 bytes of a name.
pub(crate) fn tagged(mut config: Config, tag: GenerationTag) -> Config {
    let name = config.get_application_name().unwrap_or_default();
    let name = name.replace(|c: char| c == '#' || !c.is_ascii(), "?");
    config.application_name(format!("{name:.51} #{tag}"));
    config
}

/// A parameter of a statement.
pub type SqlParameter<'a> = (&'a (dyn ToSql + Sync), Type);

/// What the bridge has to be allowed to do with a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TableRights {
    /// These privileges, as in `GRANT`.
    Of(&'static str),
    /// What only the owner may do.
    Owner,
}

/// A connection. Dropping it closes it and ends the request in flight.
#[derive(Debug)]
pub struct Connection {
    client: Client,
    driver: AbortOnDropHandle<()>,
    /// `None` if nothing notices that this connection is silent.
    generation: Option<Generation>,
    /// `None` if the server does not tell its timeline.
    known: Option<KnownTimelines>,
    /// The timeline at the latest transaction.
    timeline: Mutex<Option<Timeline>>,
}

impl Connection {
    pub(crate) const fn client(&self) -> &Client {
        &self.client
    }

    pub(crate) fn new<S, T>(
        (client, connection): (Client, tokio_postgres::Connection<S, T>),
    ) -> Self
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
        T: TlsStream + Unpin + Send + 'static,
    {
        let driver = tokio::spawn(async move {
            // A request in flight fails with its own error.
            if let Err(error) = connection.await {
                debug!(
                    error = cause(&error),
                    "the connection to the database ended"
                );
            }
        });
        Self {
            client,
            driver: AbortOnDropHandle::new(driver),
            generation: None,
            known: None,
            timeline: Mutex::default(),
        }
    }

    /// Lets the connection close when `generation` ends. It keeps `pings` while it is open.
    pub(crate) fn in_generation(self, generation: Generation, pings: PingGuard) -> Self {
        let (driver, own) = (self.driver, generation.clone());
        let driver = tokio::spawn(async move {
            tokio::select! {
                _ = driver => {}
                () = own.ended() => {}
            }
            drop(pings);
        });
        Self {
            driver: AbortOnDropHandle::new(driver),
            generation: Some(generation),
            ..self
        }
    }

    /// See [`crate::heartbeat::PingTarget::ping`].
    pub(crate) async fn ping(&self, abandoned: &[GenerationTag]) -> Result<bool, Error> {
        if abandoned.is_empty() || self.known.is_none() {
            return self.run("BEGIN", "SELECT 1", &[]).await.map(|_| false);
        }
        let parameters: [SqlParameter<'_>; 2] = [
            (&GENERATION_LOCK, Type::INT4),
            (&abandoned, Type::INT4_ARRAY),
        ];
        match self.run("BEGIN", END_ABANDONED, &parameters).await {
            Err(error) if is_unavailable_feature(&error) => {
                debug!(error = cause(&error), "cannot end abandoned transactions");
                Ok(false)
            }
            rows => Ok(!rows?.is_empty()),
        }
    }

    /// Marks the transaction with its generation, and asks for the timeline.
    fn mark_and_ask_timeline(&self) -> String {
        let tag = self.generation.as_ref().map(Generation::tag);
        let mark = tag
            .map(|tag| format!("SELECT pg_advisory_xact_lock_shared({GENERATION_LOCK}, {tag});"));
        format!("{} {}", mark.unwrap_or_default(), timeline::QUERY)
    }

    /// Begins a transaction with the statements `begin`, of which the first one is a `BEGIN`.
    /// Call [`Self::check_timeline`] before anything of the transaction is relied on.
    ///
    /// # Errors
    /// A statement or the connection has failed.
    pub async fn begin(&self, begin: &str) -> Result<(), Error> {
        let query = self.known.as_ref().map(|_| self.mark_and_ask_timeline());
        let (first, others) = begin.split_once(';').unwrap_or((begin, ""));
        let others = format!("{others}; {SETTINGS}; {}", query.unwrap_or_default());
        // The server answers the `BEGIN` at once, also if a later statement waits for a lock.
        let first = async {
            let request = self.batch_execute(first);
            match &self.generation {
                Some(generation) => generation.expect_quick(request).await,
                None => request.await,
            }
        };
        let (started, answer) = join(first, self.simple_query(&others)).await;
        self.remember(read_timeline(&started.and(answer)?));
        Ok(())
    }

    /// Runs one statement in a transaction, in one round trip. See [`Self::begin`].
    ///
    /// # Errors
    /// A statement or the connection has failed.
    pub async fn run(
        &self,
        begin: &str,
        statement: &str,
        parameters: &[SqlParameter<'_>],
    ) -> Result<Vec<Row>, Error> {
        // After an error, COMMIT rolls the transaction back.
        let (started, rows, committed) = join3(
            self.begin(begin),
            self.query_typed(statement, parameters),
            self.batch_execute("COMMIT"),
        )
        .await;
        let rows = started.and(rows)?;
        committed.map(|()| rows)
    }

    /// Checks the server of the latest transaction.
    ///
    /// # Errors
    /// It is a former primary: another server is on a newer timeline.
    pub fn check_timeline(&self) -> Result<(), ConnectError> {
        let timeline = *self.timeline.lock();
        let known = self.known.as_ref().zip(timeline);
        known.map_or(Ok(()), |(known, timeline)| known.check(timeline))
    }

    /// Whether the connection is open, and does not lead to a former primary.
    pub fn is_usable(&self) -> bool {
        !self.is_closed() && self.check_timeline().is_ok()
    }

    /// Whether the search path has this table.
    ///
    /// # Errors
    /// The connection has failed.
    pub async fn has_table(&self, name: &str) -> Result<bool, Error> {
        let query = format!("SELECT FROM {TABLE}");
        let rows = self.query_typed(&query, &[(&name, Type::TEXT)]).await?;
        Ok(!rows.is_empty())
    }

    /// Checks that the user has these rights on `tables`. It also needs the right to create tables
    /// if one of them is missing, or if the caller `creates_tables`.
    ///
    /// # Errors
    /// A right is missing, or the connection has failed.
    pub async fn check_rights(
        &self,
        tables: &[(&str, TableRights)],
        mut creates_tables: bool,
    ) -> Result<(), ConnectError> {
        let user = "SELECT quote_ident(current_user), quote_ident(current_schema()), \
                           coalesce(has_schema_privilege(current_schema(), 'CREATE'), false)";
        let row = self.query_typed_one(user, &[]).await?;
        let (user, schema): (&str, Option<&str>) = (row.try_get(0)?, row.try_get(1)?);
        let query = format!(
            "SELECT CASE $2 WHEN '' THEN pg_has_role(relowner, 'USAGE') \
                    ELSE (SELECT bool_and(has_table_privilege(pg_class.oid, one)) \
                            FROM unnest(string_to_array($2, ', ')) AS one) END FROM {TABLE}"
        );
        for (table, rights) in tables {
            let privileges = match rights {
                TableRights::Of(privileges) => privileges,
                TableRights::Owner => "",
            };
            let parameters: [SqlParameter<'_>; 2] =
                [(table, Type::TEXT), (&privileges, Type::TEXT)];
            let rows = self.query_typed(&query, &parameters).await?;
            let (why, remedy) = match (rows.first().map(|row| row.try_get(0)).transpose()?, rights)
            {
                (None, _) => {
                    creates_tables = true;
                    continue;
                }
                (Some(true), _) => continue,
                (Some(false), TableRights::Of(_)) => (
                    format!("the user {user} lacks a right on the table {table}"),
                    format!("GRANT {privileges} ON {table} TO {user}"),
                ),
                (Some(false), TableRights::Owner) => (
                    format!("the user {user} does not own the table {table}"),
                    "all replicas need the same user".to_owned(),
                ),
            };
            return Err(ConnectError::Unusable { why, remedy });
        }
        if creates_tables && !row.try_get::<_, bool>(2)? {
            return Err(ConnectError::Unusable {
                why: format!("the user {user} may not create tables"),
                remedy: format!(
                    "GRANT USAGE, CREATE ON SCHEMA {} TO {user}, or give it a schema of its own",
                    schema.unwrap_or("public")
                ),
            });
        }
        Ok(())
    }

    pub(crate) async fn ask_timeline(&self) -> Result<Option<Timeline>, Error> {
        let query = self.mark_and_ask_timeline();
        Ok(read_timeline(&self.simple_query(&query).await?))
    }

    /// From now on, the timeline of the server is compared with `known`.
    pub(crate) async fn track_timeline(&mut self, known: &KnownTimelines) -> Result<(), Error> {
        static WARNED: Once = Once::new();
        match self.ask_timeline().await {
            Ok(timeline) => {
                self.known = Some(known.clone());
                self.remember(timeline);
            }
            Err(error) if is_unavailable_feature(&error) => WARNED.call_once(|| {
                warn!(
                    event = "timeline_unknown",
                    error = cause(&error),
                    "the database does not tell its timeline, so a former primary is not refused"
                );
            }),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn remember(&self, timeline: Option<Timeline>) {
        if let Some((known, timeline)) = self.known.as_ref().zip(timeline) {
            known.add(timeline);
            *self.timeline.lock() = Some(timeline);
        }
    }
}

impl Deref for Connection {
    type Target = Client;

    fn deref(&self) -> &Client {
        &self.client
    }
}

fn is_of_class(error: &Error, classes: &[&str]) -> bool {
    let code = error.code().map_or("", |code| code.code());
    classes.iter().any(|class| code.starts_with(class))
}

/// Some hosted services do not have the functions about the server, or forbid them. The classes
/// are "feature not supported", "access rule violation" and "not in prerequisite state".
pub(crate) fn is_unavailable_feature(error: &Error) -> bool {
    is_of_class(error, &["0A", "42", "55"])
}

/// The timeline in the last row of an answer; `None` if this row is from another query.
fn read_timeline(answer: &[SimpleQueryMessage]) -> Option<Timeline> {
    let row = answer.iter().rev().find_map(|message| match message {
        SimpleQueryMessage::Row(row) => Some(row),
        _ => None,
    })?;
    let number = |column: usize| row.try_get(column).ok()??.parse().ok();
    Some(Timeline {
        cluster: number(0)?,
        number: number(1)?,
    })
}
