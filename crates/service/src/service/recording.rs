//! Opens the trail and the archive.

use std::io;
use std::sync::Arc;

use bridge_core::Clock;
use bridge_trail::{Archive, AuditOptions, SigningKey, Trail, TrailFolder, TrailThread};
use tokio::task::spawn_blocking;
use tracing::{error, warn};

use crate::config::Config;
use crate::error::ServiceError;
use crate::storage::shared::Replica;
use crate::storage::{ARCHIVE, OpenStore, TRAIL};

/// Opens the trail with its archive. The threads write until they are dropped, in their order.
pub(super) async fn open(
    config: &Config,
    store: &dyn OpenStore,
    clock: &Arc<dyn Clock>,
) -> Result<(Trail, Vec<TrailThread>), ServiceError> {
    // The trail ends last, because it records the last block of the archive.
    let (trail, trail_thread) = open_trail(config, store, clock).await?;
    let (archive, archive_thread) = open_archive(config, store, &trail, clock).await?;
    Ok((
        trail.with_archive(archive),
        archive_thread.into_iter().chain(trail_thread).collect(),
    ))
}

/// Opens the trail. If this fails, the bridge runs without a trail, unless an auditor relies on it.
async fn open_trail(
    config: &Config,
    store: &dyn OpenStore,
    clock: &Arc<dyn Clock>,
) -> Result<(Trail, Option<TrailThread>), ServiceError> {
    let Some(limits) = config.trail else {
        let path = config.data_dir.join(TRAIL);
        // Without an old trail no other thread runs, so a simulated start is the same each time.
        if path.exists()
            && let Err(error) = spawn_blocking(move || TrailFolder::new(path).mark_off()).await?
        {
            warn!(
                event = "trail_failed",
                %error,
                "cannot note in the old trail that it is off: later searches will not name this gap"
            );
        }
        return Ok((Trail::default(), None));
    };
    let signing_key = match config.audit.signing_key.clone() {
        Some(path) => {
            let read = move || SigningKey::read(&path).map_err(ServiceError::SigningKey);
            Some(spawn_blocking(read).await??)
        }
        None => None,
    };
    let is_required = signing_key.is_some() || config.audit.refuses_unrecorded;
    let audit = AuditOptions {
        signing_key,
        data_dir: Some(config.data_dir.clone()),
        refuses_unrecorded: config.audit.refuses_unrecorded,
    };
    let folder = || Arc::new(TrailFolder::new(config.data_dir.join(TRAIL))) as _;
    let storage = store
        .replica()
        .and_then(Replica::trail)
        .unwrap_or_else(folder);
    let (inner, clock) = (storage.clone(), clock.clone());
    let opened = spawn_blocking(move || Trail::open(inner, limits, audit, clock));
    match opened.await.map_err(io::Error::other).flatten() {
        Ok((trail, keeper)) => {
            trail.limit_memory(config.memory);
            Ok((trail, Some(keeper)))
        }
        Err(error) if is_required => Err(ServiceError::Trail(error)),
        Err(error) => {
            error!(
                event = "trail_failed",
                trail = %storage,
                %error,
                "cannot open the trail: the bridge does not record what becomes of messages until \
                 the next start"
            );
            Ok((Trail::failed(&error), None))
        }
    }
}

/// Opens the archive. If this fails, the bridge runs without one, which is a condition.
async fn open_archive(
    config: &Config,
    store: &dyn OpenStore,
    trail: &Trail,
    clock: &Arc<dyn Clock>,
) -> Result<(Archive, Option<TrailThread>), ServiceError> {
    let path = config.data_dir.join(ARCHIVE);
    let folder = TrailFolder::new(&path);
    let Some(limits) = config.archive else {
        if path.exists() {
            let marked = spawn_blocking(move || folder.mark_off()).await?;
            warn!(
                event = "archive_left",
                folder = %path.display(),
                error = marked.err().map(tracing::field::display),
                "the archive is off, so its old messages are neither searched nor deleted: delete \
                 this folder if you do not need them"
            );
        }
        return Ok((Archive::default(), None));
    };
    let shared = store.replica().and_then(Replica::archive);
    let (storage, memory, clock) = (
        shared.unwrap_or(Arc::new(folder)),
        config.memory,
        clock.clone(),
    );
    let trail = trail.clone();
    Ok(
        match spawn_blocking(move || Archive::open(storage, limits, memory, &trail, clock)).await? {
            Ok((archive, thread)) => (archive, Some(thread)),
            Err(error) => (Archive::failed(&error), None),
        },
    )
}
