//! Connections to a PostgreSQL database, for the lease, for the queue that replicas share, and for
//! tables as destinations.
//!
//! [`PostgresSettings`] reads the URL, and refuses what would send a password to a server that
//! nobody has verified. A [`Connector`] finds the host that accepts writes, and refuses a former
//! primary. A [`Connection`] changes settings only for one transaction, so a pooler may give the
//! connection to the server to another client afterwards. If one connection to a host falls silent,
//! all are closed. [`PostgresState`] keeps what a bridge knows about itself.

#[cfg(feature = "client")]
mod connect;
#[cfg(feature = "client")]
mod connection;
#[cfg(feature = "client")]
mod error;
#[cfg(feature = "client")]
mod heartbeat;
#[cfg(feature = "client")]
mod pool;
mod section;
#[cfg(feature = "client")]
mod settings;
#[cfg(feature = "client")]
mod socket;
#[cfg(feature = "client")]
mod state;
#[cfg(feature = "client")]
mod timeline;
#[cfg(not(feature = "client"))]
mod without_client;

#[cfg(feature = "client")]
pub use connect::{Connector, Prepare};
#[cfg(feature = "client")]
pub use connection::{Connection, SqlParameter, TableRights};
#[cfg(feature = "client")]
pub use error::{ConnectError, cause};
#[cfg(feature = "client")]
pub use pool::QueryPool;
pub use section::DatabaseSection;
#[cfg(feature = "client")]
pub use settings::{InvalidPostgresUrl, PostgresSettings};
#[cfg(feature = "client")]
pub use state::PostgresState;
#[cfg(not(feature = "client"))]
pub use without_client::PostgresSettings;
