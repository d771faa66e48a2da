//! The store that replicas share: the queue, the deferred messages and the dead letters of each
//! binding in PostgreSQL.
//!
//! ```text
//! put, apply, flush ──► requests ──► writer ──► batch: one transaction ──► index, answers
//! settle ─► index (at once) ─► with the next batch ┘
//! read ─► index ─► one query for known numbers
//! ```
//!
//! The queue belongs to one process at a time. Every transaction checks this in the row of the
//! owner, which it locks. New messages are only appended. Their table is dropped when none of its
//! messages is left.
//!
//! The trail of all replicas is in the same database: see [`PostgresTrail`].
//!
//! The chapter `docs/src/scale-out.md` of the book says how to use it, and `sql/migrations` has the tables.

mod database;
mod note;
#[cfg(feature = "sql")]
mod sql;
mod state;
mod store;

pub use database::*;
pub use note::{MemberShares, OwnerNote, SendState};
#[cfg(feature = "sql")]
pub use sql::{PeerSelection, PostgresDatabase, PostgresTrail};
pub use store::{Ownership, SharedStore};
