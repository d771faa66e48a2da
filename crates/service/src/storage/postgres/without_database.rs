//! Stands in for `database.rs` in a program without PostgreSQL. Such a program refuses each file with
//! a database, so every function finds none.
#![allow(
    clippy::missing_errors_doc,
    clippy::unnecessary_wraps,
    clippy::unused_async,
    reason = "the signatures are those of `database.rs`"
)]

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{PeerQueues, StateStore};
use bridge_trail::TrailStorage;

use super::DatabaseCheck;
use crate::config::Config;
use crate::config::store::SharedQueue;
use crate::error::ServiceError;
use crate::storage::{OpenStore, StoreContext};

pub(super) async fn open(
    _: &StoreContext<'_>,
    queue: &SharedQueue,
) -> Result<Arc<dyn OpenStore>, ServiceError> {
    match queue.database {}
}

/// There is no database to try.
pub async fn check_database(_: &Config, _: Duration) -> Option<DatabaseCheck> {
    None
}

/// There is no trail in a database.
pub fn shared_trail(_: &Config) -> io::Result<Option<Arc<dyn TrailStorage>>> {
    Ok(None)
}

/// There is no archive in a database.
pub fn shared_archive(_: &Config) -> io::Result<Option<Arc<dyn TrailStorage>>> {
    Ok(None)
}

pub(crate) async fn may_have_run_in_database(_: &Config) -> bool {
    false
}

pub(crate) fn shared_state(_: &Config) -> Option<Arc<dyn StateStore>> {
    None
}

/// There are no messages in a database.
pub fn shared_messages(_: &Config) -> Option<Arc<dyn PeerQueues>> {
    None
}
