//! A lease in a PostgreSQL table, for replicas that share nothing else.
//!
//! When a replica looks at a lease for the first time, the clock of the database decides whether
//! the lease has run out. After that, the replica relies on its own monotonic clock. If it sees a
//! renewal, the lease is held for one `ttl` from then; if it sees no renewal for one `ttl`, the
//! lease is free. So it does no harm when somebody sets the clock of the database.
//!
//! If the row of a lease is missing, somebody may have deleted it while a holder still relies on
//! it. So the store waits for one `ttl` before it writes a new row. Only the replica that creates
//! the table knows that there never was a lease, and writes the row together with the table. A
//! process that uses several leases writes the rows that others need too.
//!
//! If the database goes back in time, the row may show an earlier term. Then the store also waits
//! for one `ttl`, and the next token is still greater than all that were lost.

mod session;
mod statements;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use bridge_core::{BoxFuture, Clock, Name, StateStore};
use bridge_postgres::{
    ConnectError, Connection, Connector, PostgresSettings, PostgresState, QueryPool,
};
use parking_lot::{Mutex, MutexGuard};
use tokio_postgres::Row;
use tokio_postgres::types::{ToSql, Type};
use tracing::warn;
use uuid::Uuid;

use crate::LeaseOwner;
use crate::observation::ObservedValue;
use crate::store::{
    AcquireError, CurrentHolder, FencingToken, LeaseClaim, LeaseStore, LeaseStoreError, RenewError,
};

/// The leases in the table `bridge_lease` of one database. The store creates the table if it is
/// missing.
///
/// The store keeps one connection. It opens a new one if the connection is broken, or after a
/// request was given up.
pub struct PostgresLease {
    connector: Arc<Connector>,
    clock: Arc<dyn Clock>,
    pool: QueryPool,
    observed: Mutex<ObservedRow>,
    /// A lease that nobody has held yet if the first connection of this store creates the table.
    beside: Mutex<Option<LeaseClaim>>,
    /// Whether the lease has the name of this process. Others hold it only while they adopt its
    /// queues, which the row of their owner protects.
    is_own: bool,
    /// The highest token that the row has had.
    highest_token: AtomicI64,
}

/// The row as it was last seen.
#[derive(Debug)]
struct ObservedRow {
    /// Token and renewals identify a version of the row; `None` if the row was missing.
    version: ObservedValue<Option<(i64, i64)>>,
    /// How long this version has to stay unchanged before the lease is free.
    needed: Duration,
}

/// The result of the last read of the row.
struct RowCheck {
    /// Whether the store has never looked before.
    first: bool,
    version: Option<(i64, i64)>,
    /// Whether this version has been unchanged for long enough.
    is_stale: bool,
}

impl PostgresLease {
    /// Creates the store without connecting.
    pub fn new(settings: PostgresSettings, clock: Arc<dyn Clock>) -> Self {
        Self {
            connector: Arc::new(Connector::new(settings)),
            clock,
            pool: QueryPool::new(1),
            observed: Mutex::new(ObservedRow {
                version: ObservedValue::new(),
                needed: Duration::ZERO,
            }),
            beside: Mutex::default(),
            is_own: false,
            highest_token: AtomicI64::new(0),
        }
    }

    /// Uses the connections of `pool`. Requests may then wait for others, so this is only for a lease
    /// that is not renewed.
    pub fn in_pool(self, pool: QueryPool) -> Self {
        Self { pool, ..self }
    }

    /// For another lease in the same database, with the same pool. It does not rely on the clock of the
    /// database: a lease that its holder has not given back is observed for its whole `ttl` first.
    pub fn with_same_pool(&self) -> Self {
        let lease = Self {
            connector: self.connector.clone(),
            clock: self.clock.clone(),
            pool: self.pool.clone(),
            observed: Mutex::new(ObservedRow {
                version: ObservedValue::new(),
                needed: Duration::ZERO,
            }),
            beside: Mutex::default(),
            is_own: false,
            highest_token: AtomicI64::new(0),
        };
        // No lease has this version.
        lease.observe(Some((-1, -1)), Duration::MAX);
        lease
    }

    /// For a lease that only this process can have held, because its name is new. So its row can be
    /// written at once, also after a replica that has adopted its queues has deleted the row.
    ///
    /// `beside` is another lease that the process waits for. If this store creates the table, that
    /// lease is free at once too.
    pub fn new_lease(
        settings: PostgresSettings,
        clock: Arc<dyn Clock>,
        beside: Option<LeaseClaim>,
    ) -> Self {
        let mut lease = Self::new(settings, clock);
        lease.beside = Mutex::new(beside);
        lease.is_own = true;
        lease.observe(None, Duration::ZERO);
        lease
    }

    /// Logs in, and asks whether the user has the rights that a lease needs. Changes nothing.
    ///
    /// # Errors
    /// The database cannot be reached, or a right is missing.
    pub async fn check(settings: PostgresSettings, within: Duration) -> Result<(), ConnectError> {
        session::check(&Connector::new(settings), within).await
    }

    /// Deletes the row of a lease that nobody holds, and that nobody needs any more.
    ///
    /// # Errors
    ///
    /// Fails if the database is unreachable or the statement fails. It is not an error if the lease
    /// is held or has no row.
    pub async fn clear(&self, name: &Name) -> Result<(), LeaseStoreError> {
        let name = name.as_str();
        let parameters: [(&(dyn ToSql + Sync), Type); 1] = [(&name, Type::TEXT)];
        let ttl = Duration::from_secs(15);
        self.rows(ttl, None, statements::CLEAR, &parameters).await?;
        Ok(())
    }

    /// Deletes the row of a lease that the caller holds, and that nobody needs any more.
    ///
    /// # Errors
    ///
    /// Returns [`RenewError::Lost`] if the caller does not hold the lease with `token` any more,
    /// or [`RenewError::Store`] if the database is unreachable or the statement fails.
    pub async fn forget(&self, claim: &LeaseClaim, token: FencingToken) -> Result<(), RenewError> {
        self.change(claim, statements::FORGET, token, false).await
    }

    async fn connection(
        &self,
        ttl: Duration,
        first: Option<&LeaseClaim>,
    ) -> Result<Connection, LeaseStoreError> {
        if let Some(connection) = self.pool.take() {
            return Ok(connection);
        }
        let beside = self.beside().clone();
        let first = first.or(beside.as_ref());
        let connection = session::open(&self.connector, ttl, first).await?;
        // If the table is missing later, somebody has dropped it, perhaps under a holder.
        *self.beside() = None;
        Ok(connection)
    }

    fn beside(&self) -> MutexGuard<'_, Option<LeaseClaim>> {
        self.beside.lock()
    }

    async fn rows(
        &self,
        ttl: Duration,
        first: Option<&LeaseClaim>,
        statement: &str,
        parameters: &[(&(dyn ToSql + Sync), Type)],
    ) -> Result<Vec<Row>, LeaseStoreError> {
        let _permit = self.pool.permit().await;
        let connection = self.connection(ttl, first).await?;
        let begin = session::begin(ttl);
        let rows = connection.run(&begin, statement, parameters).await;
        // After an error, use a new connection: this server may no longer be the primary.
        let rows = rows.map_err(|error| self.failure(&error))?;
        let is_primary = connection.check_timeline();
        is_primary.map_err(|failure| session::failure_at(self.to_string(), failure))?;
        self.pool.put(connection);
        Ok(rows)
    }

    /// Runs a statement that changes one row, or no row if the term has ended.
    async fn change(
        &self,
        claim: &LeaseClaim,
        statement: &str,
        token: FencingToken,
        with_ttl: bool,
    ) -> Result<(), RenewError> {
        let (boot, ttl_ms) = (claim.owner.boot().to_string(), millis(claim.ttl));
        let Ok(token) = i64::try_from(token) else {
            return Err(RenewError::Lost);
        };
        let name = claim.name.as_str();
        let mut parameters: Vec<(&(dyn ToSql + Sync), Type)> = vec![
            (&name, Type::TEXT),
            (&boot, Type::TEXT),
            (&token, Type::INT8),
        ];
        if with_ttl {
            parameters.push((&ttl_ms, Type::INT8));
        }
        let statement = format!("{statement} RETURNING token");
        let rows = self.rows(claim.ttl, None, &statement, &parameters).await?;
        if rows.is_empty() {
            return Err(RenewError::Lost);
        }
        Ok(())
    }

    async fn take(&self, claim: &LeaseClaim) -> Result<FencingToken, AcquireError> {
        loop {
            if let Some(token) = self.try_take(claim).await? {
                return Ok(token);
            }
        }
    }

    /// Returns `None` if another replica has just inserted the row. The next look sees this row.
    async fn try_take(&self, claim: &LeaseClaim) -> Result<Option<FencingToken>, AcquireError> {
        let RowCheck {
            first,
            version,
            is_stale: quiet,
        } = self.last_check();
        let may_make = self.is_own || (version.is_none() && quiet);
        let highest = self.highest_token.load(Ordering::Relaxed);
        let (token, renewals) = version.unzip();
        // If the row was missing at the last look, pass -1, a token that no row has.
        let token = token.or((!first).then_some(-1));
        let (name, boot) = (claim.name.as_str(), claim.owner.boot().to_string());
        let (instance, ttl_ms) = (claim.owner.instance(), millis(claim.ttl));
        let parameters: [(&(dyn ToSql + Sync), Type); 9] = [
            (&name, Type::TEXT),
            (&instance, Type::TEXT),
            (&boot, Type::TEXT),
            (&ttl_ms, Type::INT8),
            (&token, Type::INT8),
            (&renewals, Type::INT8),
            (&quiet, Type::BOOL),
            (&may_make, Type::BOOL),
            (&highest, Type::INT8),
        ];
        let rows = self
            .rows(
                claim.ttl,
                first.then_some(claim),
                statements::ACQUIRE,
                &parameters,
            )
            .await?;
        let row = rows
            .first()
            .ok_or_else(|| self.unexpected_row("the answer is empty"))?;
        let acquired: Option<i64> = self.column(row, "acquired")?;
        if let Some(token) = acquired {
            self.observe(Some((token, 0)), claim.ttl);
            self.remember_token(token);
            let token =
                u64::try_from(token).map_err(|_| self.unexpected_row("the token is negative"))?;
            return Ok(Some(token));
        }
        let seen: Option<i64> = self.column(row, "token")?;
        if seen.is_none() && may_make {
            return Ok(None);
        }
        Err(self.held(claim, row)?)
    }

    /// Returns whether the row has had a higher token before.
    fn remember_token(&self, token: i64) -> bool {
        !self.is_own && self.highest_token.fetch_max(token, Ordering::Relaxed) > token
    }

    /// The version from the last look, and whether it has been unchanged for long enough.
    fn last_check(&self) -> RowCheck {
        let seen = self.observed.lock();
        let last = seen.version.last(self.clock.monotonic());
        RowCheck {
            first: last.is_none(),
            version: last.and_then(|(version, _)| *version),
            is_stale: last.is_some_and(|(_, unchanged)| unchanged >= seen.needed),
        }
    }

    /// Remembers a new version, and how long it has to stay unchanged.
    fn observe(&self, version: Option<(i64, i64)>, needed: Duration) {
        let mut seen = self.observed.lock();
        seen.version.unchanged_for(version, self.clock.monotonic());
        seen.needed = needed;
    }

    /// Reads the holder from a row of another owner, and remembers the version of the row.
    fn held(&self, claim: &LeaseClaim, row: &Row) -> Result<AcquireError, LeaseStoreError> {
        let token: Option<i64> = self.column(row, "token")?;
        let now = self.clock.monotonic();
        let mut seen = self.observed.lock();
        let first_look = seen.version.last(now).is_none();
        let Some(token) = token else {
            if !seen.version.is(&None) {
                seen.needed = claim.ttl;
            }
            let unchanged = seen.version.unchanged_for(None, now);
            return Ok(AcquireError::Store(LeaseStoreError::Unreachable {
                store: self.to_string(),
                why: format!(
                    "the lease is new, or its row was deleted; this replica waits {:.1} s more, \
                     in case another one still holds the lease",
                    seen.needed.saturating_sub(unchanged).as_secs_f64()
                ),
            }));
        };
        let renewals: i64 = self.column(row, "renewals")?;
        let ttl = from_millis(self.column(row, "ttl_ms")?);
        let version = Some((token, renewals));
        if !seen.version.is(&version) {
            if self.remember_token(token) {
                warn!(
                    event = "lease_went_back",
                    lease = %claim.name,
                    store = %self,
                    "the database shows an earlier term of the lease, as after a failover to a \
                     standby that was behind; the lease is free if nobody renews it for lease_ttl"
                );
            }
            // At the first read, only the clock of the database can tell.
            seen.needed = if first_look {
                from_millis(self.column(row, "remaining_ms")?).min(ttl)
            } else {
                ttl
            };
        }
        let unchanged = seen.version.unchanged_for(version, now);
        let remaining = seen.needed.saturating_sub(unchanged);
        let boot: String = self.column(row, "boot")?;
        let boot =
            Uuid::try_parse(&boot).map_err(|_| self.unexpected_row("the boot id is not a UUID"))?;
        let owner = LeaseOwner::of(self.column(row, "owner")?, boot);
        Ok(AcquireError::Held(CurrentHolder {
            owner: owner.map_err(|error| self.unexpected_row(&error.to_string()))?,
            token: u64::try_from(token)
                .map_err(|_| self.unexpected_row("the token is negative"))?,
            remaining,
        }))
    }

    fn column<'a, T: tokio_postgres::types::FromSql<'a>>(
        &self,
        row: &'a Row,
        name: &str,
    ) -> Result<T, LeaseStoreError> {
        row.try_get(name).map_err(|error| self.failure(&error))
    }

    fn failure(&self, error: &tokio_postgres::Error) -> LeaseStoreError {
        session::failure(&self.to_string(), error)
    }

    fn unexpected_row(&self, why: &str) -> LeaseStoreError {
        LeaseStoreError::Unusable {
            store: self.to_string(),
            why: format!("the row of the lease is damaged: {why}"),
            remedy: "delete the row; a replica can get the lease again after lease_ttl".to_owned(),
        }
    }
}

impl fmt::Display for PostgresLease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self.connector.settings(), f)
    }
}

impl fmt::Debug for PostgresLease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PostgresLease")
            .field("settings", self.connector.settings())
            .finish_non_exhaustive()
    }
}

impl LeaseStore for PostgresLease {
    fn acquire<'a>(
        &'a self,
        claim: &'a LeaseClaim,
    ) -> BoxFuture<'a, Result<FencingToken, AcquireError>> {
        Box::pin(self.take(claim))
    }

    fn renew<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        Box::pin(self.change(claim, statements::RENEW, token, true))
    }

    fn release<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        Box::pin(self.change(claim, statements::RELEASE, token, false))
    }

    fn delete<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        Box::pin(self.forget(claim, token))
    }

    fn state(&self, name: &Name) -> Option<Arc<dyn StateStore>> {
        let settings = self.connector.settings().clone();
        Some(Arc::new(PostgresState::of_lease(settings, name)))
    }

    fn delete_released<'a>(&'a self, name: &'a Name) -> BoxFuture<'a, Result<(), LeaseStoreError>> {
        Box::pin(self.clear(name))
    }
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

fn from_millis(millis: i64) -> Duration {
    Duration::from_millis(u64::try_from(millis).unwrap_or_default())
}
