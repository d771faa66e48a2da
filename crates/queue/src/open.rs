//! Opens a journal: reads its folder, repairs and reports damage, and continues the last segment.

use std::path::Path;
use std::sync::Arc;

use crate::disk::lock::FolderLock;
use crate::disk::{FileSystem, FolderLayout, RealFileSystem};
use crate::options::io_error;
use crate::shared::JournalShared;
use crate::write::RecoveredJournal;
use crate::write::active::ActiveSegment;
use crate::{JournalOptions, OpenError, RecoveryReport};

pub(crate) mod repair;
pub(crate) mod report;
pub(crate) mod salvage;
pub(crate) mod scan;

/// Locks `folder` for a bridge that keeps its queue elsewhere. Creates the folder if it does not
/// exist.
///
/// # Errors
///
/// - [`OpenError::NotCreated`] if the folder cannot be created.
/// - [`OpenError::Locked`] if another process uses the folder.
/// - [`OpenError::Io`] if the lock file cannot be opened.
pub fn lock_folder(folder: &Path) -> Result<LockedFolder, OpenError> {
    lock(&RealFileSystem::default(), folder).map(LockedFolder)
}

/// A locked folder. The lock ends with this value.
#[derive(Debug)]
pub struct LockedFolder(#[expect(dead_code, reason = "it is held, not read")] FolderLock);

fn lock(disk: &dyn FileSystem, folder: &Path) -> Result<FolderLock, OpenError> {
    disk.create_folder(folder)
        .map_err(|source| OpenError::NotCreated {
            place: folder.to_owned(),
            source,
        })?;
    FolderLock::take(disk, &FolderLayout::new(folder).lock())
}

/// Locks `folder`, reads the journal in it, and repairs it. Creates the folder if it does not
/// exist.
pub(crate) fn open(
    disk: Arc<dyn FileSystem>,
    folder: &Path,
    options: JournalOptions,
) -> Result<(RecoveredJournal, FolderLock, RecoveryReport), OpenError> {
    let options = options.checked();
    let layout = FolderLayout::new(folder);
    let journal = layout.journal();
    let lock = lock(&*disk, folder)?;
    disk.create_folder(&journal)
        .and_then(|()| disk.sync_folder(folder))
        .map_err(|source| io_error("create", &journal, source))?;
    let mut found = scan::scan(&*disk, &layout)?;
    let report = repair::repair(&*disk, &layout, &mut found)?;
    let active = found
        .tail
        .as_ref()
        .map(|tail| {
            ActiveSegment::resume(&*disk, &layout, tail)
                .map_err(|source| io_error("open", &layout.segment(tail.first_seq), source))
        })
        .transpose()?;
    let opened = RecoveredJournal {
        shared: Arc::new(JournalShared::new(
            found.index,
            found.exchanges,
            disk,
            layout,
            options,
        )),
        active,
        next_seq: found.next_seq,
        is_outdated: found.is_outdated,
    };
    Ok((opened, lock, report))
}
