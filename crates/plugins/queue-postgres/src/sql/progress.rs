//! Notices a database that went back in time. For the design see
//! `docs/dev/design-replicas.md#when-the-database-fails`.
//!
//! Each time that a process opens queues, it inserts a row into `bridge_progress`. Each of its
//! transactions counts itself there, and the process remembers the count after the commit. A lower
//! count in the database means that commits are lost. The row stays when another replica takes the
//! queues over, so a loss is noticed also then.

use std::collections::HashMap;
use std::time::Duration;

use bridge_core::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Error, Row};
use tracing::error;
use uuid::Uuid;

use super::{SqlParameter, message, signed, unsigned};
use crate::database::{LostCommits, QueueOwner};

/// How long the row of a former owner stays after its last transaction.
const RETENTION: Duration = Duration::from_secs(30 * 86_400);

const COLUMNS: &str = "id, commits, messages, written";

/// A row of `bridge_progress`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct CommitCount {
    id: Uuid,
    commits: u64,
    /// How many messages these commits have stored.
    messages: u64,
    /// When the latest of them began, on the clock of the database.
    written: Timestamp,
}

/// What the database has confirmed to one owner.
#[derive(Debug, Clone, Copy)]
pub(super) struct ConfirmedCommits {
    latest: CommitCount,
    opened: Timestamp,
    is_lost: bool,
}

/// What the database has confirmed to this process, and what it has lost of that.
#[derive(Debug, Default)]
pub(super) struct CommitTracker(Mutex<TrackedOwners>);

#[derive(Debug, Default)]
struct TrackedOwners {
    owners: HashMap<String, ConfirmedCommits>,
    lost: Option<LostCommits>,
}

impl CommitTracker {
    fn tracked(&self) -> MutexGuard<'_, TrackedOwners> {
        self.0.lock()
    }

    /// Call this before the database is asked. Otherwise a commit of another task could seem lost.
    pub(super) fn confirmed(&self, owner: &QueueOwner) -> Option<ConfirmedCommits> {
        self.tracked().owners.get(&owner.name).copied()
    }

    pub(super) fn lost(&self) -> Option<LostCommits> {
        self.tracked().lost
    }

    /// The transaction that has opened the queues of `owner` is committed.
    pub(super) fn opened(&self, owner: &QueueOwner, latest: CommitCount) {
        let confirmed = ConfirmedCommits {
            latest,
            opened: latest.written,
            is_lost: false,
        };
        self.tracked().owners.insert(owner.name.clone(), confirmed);
    }

    /// The database has committed `count`.
    pub(super) fn confirm(&self, owner: &QueueOwner, count: CommitCount) {
        if let Some(ConfirmedCommits { latest, .. }) = self.tracked().owners.get_mut(&owner.name)
            && latest.id == count.id
            && latest.commits < count.commits
        {
            *latest = count;
        }
    }

    /// Whether the database, which has the row `found`, still has all that it has confirmed. If not,
    /// this is reported once.
    pub(super) fn is_complete(
        &self,
        owner: &QueueOwner,
        confirmed: &ConfirmedCommits,
        found: Option<CommitCount>,
    ) -> bool {
        let latest = confirmed.latest;
        if !confirmed.is_lost && found.is_some_and(|found| found.commits >= latest.commits) {
            return true;
        }
        let mut tracked = self.tracked();
        let current = tracked.owners.get_mut(&owner.name);
        let current = current.filter(|current| current.latest.id == latest.id);
        if current.is_none_or(|current| std::mem::replace(&mut current.is_lost, true)) {
            return false;
        }
        let kept = found.map_or(0, |found| found.messages);
        let lost = LostCommits {
            times: 1,
            messages: latest.messages.saturating_sub(kept),
            from: found.map_or(confirmed.opened, |found| found.written),
            until: latest.written,
        };
        error!(
            event = "database_went_back",
            messages = lost.messages,
            from = %lost.from,
            until = %lost.until,
            "the database has lost what this replica wrote in this time, as after a failover to a \
             standby that was behind, or a restored backup: messages that were stored then are \
             lost unless they were delivered, and others may be sent again; delivery goes on"
        );
        tracked.lost = Some(tracked.lost.map_or(lost, |earlier| earlier.and(lost)));
        false
    }
}

impl ConfirmedCommits {
    /// Whether the row may have been deleted because of its age, when the database has the row `new`.
    pub(super) fn may_have_expired(&self, new: &CommitCount) -> bool {
        new.written.since(self.latest.written) >= RETENTION
    }

    /// Reads the row. If this `waits`, a transaction that is being committed ends first.
    pub(super) async fn read(
        &self,
        client: &Client,
        waits: bool,
    ) -> Result<Option<CommitCount>, Error> {
        let lock = if waits { "FOR UPDATE" } else { "" };
        let query = format!("SELECT {COLUMNS} FROM bridge_progress WHERE id = $1 {lock}");
        let id: [SqlParameter<'_>; 1] = [(&self.latest.id, Type::UUID)];
        let row = client.query_typed_opt(&query, &id).await?;
        row.as_ref().map(commit_count).transpose()
    }

    /// Counts a transaction that stores this many messages, and returns the new row. Returns `None`
    /// if the row is behind what was confirmed.
    pub(super) async fn count(
        &self,
        client: &Client,
        messages: u64,
    ) -> Result<Option<CommitCount>, Error> {
        let statement = format!(
            "UPDATE bridge_progress \
                SET commits = commits + 1, messages = messages + $3, written = now() \
              WHERE id = $1 AND commits >= $2 RETURNING {COLUMNS}"
        );
        let parameters: [SqlParameter<'_>; 3] = [
            (&self.latest.id, Type::UUID),
            (&signed(self.latest.commits), Type::INT8),
            (&signed(messages), Type::INT8),
        ];
        let row = client.query_typed_opt(&statement, &parameters).await?;
        row.as_ref().map(commit_count).transpose()
    }
}

/// Inserts the row for queues that `owner` opens, and deletes the rows that nobody needs any more.
pub(super) async fn insert(client: &Client, owner: &QueueOwner) -> Result<CommitCount, Error> {
    let statement = format!(
        "WITH expired AS ( \
             DELETE FROM bridge_progress WHERE id IN ( \
                 SELECT id FROM bridge_progress WHERE written < now() - make_interval(secs => $3) \
                    AND (owner, token) NOT IN (SELECT name, token FROM bridge_owner) \
                    FOR UPDATE SKIP LOCKED)) \
         INSERT INTO bridge_progress (owner, token) VALUES ($1, $2) RETURNING {COLUMNS}"
    );
    let parameters: [SqlParameter<'_>; 3] = [
        (&owner.name, Type::TEXT),
        (&signed(owner.token), Type::INT8),
        (&RETENTION.as_secs_f64(), Type::FLOAT8),
    ];
    commit_count(&client.query_typed_one(&statement, &parameters).await?)
}

fn commit_count(row: &Row) -> Result<CommitCount, Error> {
    Ok(CommitCount {
        id: row.try_get(0)?,
        commits: unsigned(row.try_get(1)?),
        messages: unsigned(row.try_get(2)?),
        written: message::timestamp(row.try_get(3)?),
    })
}
