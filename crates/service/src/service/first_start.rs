//! Refuses the first start of a bridge whose file leaves a choice open (I43).
//!
//! A bridge that has run before starts all the same, and reports `choice_missing`. Its file may be
//! from an earlier version, and nobody may be watching the upgrade.

use std::io;
use std::path::Path;

use bridge_queue::JournalSnapshot;
use tokio::task::spawn_blocking;

use crate::config::Config;
use crate::error::ServiceError;
use crate::storage::TRAIL;
use crate::storage::postgres::may_have_run_in_database;

/// Call this before anything is stored. Otherwise the next start would not be the first one.
pub(super) async fn require_choices(config: &Config) -> Result<(), ServiceError> {
    if config.open_choices.is_empty() {
        return Ok(());
    }
    let folder = config.data_dir.clone();
    let has_data = spawn_blocking(move || has_data(&folder)).await??;
    if has_data || may_have_run_in_database(config).await {
        return Ok(());
    }
    Err(ServiceError::OpenChoices(config.open_choices.clone()))
}

/// A bridge with a store of another program has no journal, but it has a trail by default.
fn has_data(folder: &Path) -> io::Result<bool> {
    Ok(JournalSnapshot::exists(folder) || folder.join(TRAIL).try_exists()?)
}
