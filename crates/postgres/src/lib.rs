//! Connections to a PostgreSQL database, for the lease and for the queue that replicas share.
//!
//! [`PostgresSettings`] reads the URL, and refuses what would send a password to a server that
//! nobody has verified. A [`Connector`] finds the host that accepts writes.

mod connect;
mod section;
mod settings;

pub use connect::{ConnectError, Connection, Connector, Prepare, cause};
pub use section::DatabaseSection;
pub use settings::{DatabasePassword, InvalidPostgresUrl, PostgresSettings};
