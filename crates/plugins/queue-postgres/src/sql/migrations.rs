//! The numbered list of changes that lead from an empty database to the present tables.
//!
//! `bridge_schema.version` is the number of the latest migration that a database has got. A program refuses a
//! higher number than it knows. Never change a migration that was released: add one at the end.

use bridge_postgres::Connection;
use tokio_postgres::Error;

use super::retained;

/// Each migration, after the one with the number before it. The first one has the number 1.
const MIGRATIONS: [&[SchemaChange]; 4] = [
    // 1: version 0.1.0
    &[
        SchemaChange::Tables("bridge_schema", include_str!("migrations/1-queue.sql")),
        SchemaChange::Tables("bridge_trail", include_str!("migrations/1-trail.sql")),
    ],
    // 2: version 0.2.0 has the same tables, but other formats for the state of steps, the trail and the archive.
    &[],
    // 3: version 0.3.0
    &[
        SchemaChange::Tables("bridge_progress", include_str!("migrations/3-progress.sql")),
        SchemaChange::RetainedRecords,
        SchemaChange::Once(include_str!("migrations/3-owner.sql")),
    ],
    // 4: the same tables, but dead letters can have the reason and the stage `unrouted`.
    &[],
];

/// The number of the latest migration.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_possible_wrap,
    reason = "the list is short"
)]
pub(super) const LATEST: i32 = MIGRATIONS.len() as i32;

/// One part of a migration.
enum SchemaChange {
    /// Statements that run when the database gets the migration.
    Once(&'static str),
    /// The name of a table, and the statements that make it. They run whenever the table is missing, because
    /// the commands of 0.3.0 and earlier made only the tables that they read.
    Tables(&'static str, &'static str),
    /// Like [`Self::Tables`], for [`retained::create_table`].
    RetainedRecords,
}

/// Brings a database with the migrations up to `present` to the migration `target`. A database that is further
/// keeps its number. Call this within a transaction that has locked out the other replicas.
pub(super) async fn migrate(client: &Connection, present: i32, target: i32) -> Result<(), Error> {
    for (number, changes) in (1..=target).zip(MIGRATIONS) {
        for change in changes {
            match change {
                SchemaChange::Once(statements) => {
                    if number > present {
                        client.batch_execute(statements).await?;
                    }
                }
                SchemaChange::Tables(table, statements) => {
                    if !client.has_table(table).await? {
                        client.batch_execute(statements).await?;
                    }
                }
                SchemaChange::RetainedRecords => {
                    if !client.has_table("bridge_retained_record").await? {
                        retained::create_table(client).await?;
                    }
                }
            }
        }
    }
    if target > present {
        let raise = format!("UPDATE bridge_schema SET version = {target}");
        client.batch_execute(&raise).await?;
    }
    Ok(())
}
