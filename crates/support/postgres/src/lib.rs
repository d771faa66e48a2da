//! Connections to a PostgreSQL database, for the lease, for the queue that replicas share, and for
//! tables as destinations.
//!
//! [`PostgresSettings`] reads the URL, and refuses what would send a password to a server that
//! nobody has verified. A [`Connector`] finds the host that accepts writes, and refuses a former
//! primary. A [`Connection`] changes settings only for one transaction, so a pooler may give the
//! connection to the server to another client afterwards. [`PostgresState`] keeps what a bridge
//! knows about itself.

mod connect;
mod connection;
mod error;
mod section;
mod settings;
mod state;
mod timeline;

pub use connect::{Connector, Prepare};
pub use connection::{Connection, SqlParameter, TableRights};
pub use error::{ConnectError, cause};
pub use section::DatabaseSection;
pub use settings::{DatabasePassword, InvalidPostgresUrl, PostgresSettings};
pub use state::PostgresState;
