//! The files of a lease: reads the record, and replaces it in one step.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};
use uuid::Uuid;

use super::record::MAX_RECORD_BYTES;

/// File mode: the user of the bridge reads and writes, its group reads.
const MODE: u32 = 0o640;

/// The paths of the record and of its lock file.
#[derive(Debug, Clone)]
pub(super) struct LeaseFiles {
    record: PathBuf,
    lock: PathBuf,
}

/// The outcome of an attempt to replace the record.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ReplaceResult {
    Done,
    /// Another process holds the lock at the moment.
    Busy,
    /// The record was no longer as expected.
    Changed,
}

/// Which step failed, and at which file.
#[derive(Debug)]
pub(super) struct LeaseFileError {
    pub(super) step: &'static str,
    pub(super) path: PathBuf,
    pub(super) error: io::Error,
}

fn failing(step: &'static str, path: &Path) -> impl FnOnce(io::Error) -> LeaseFileError {
    let path = path.to_owned();
    move |error| LeaseFileError { step, path, error }
}

impl LeaseFiles {
    pub(super) fn new(record: PathBuf) -> Self {
        let lock = beside(&record, ".lock");
        Self { record, lock }
    }

    pub(super) fn record(&self) -> &Path {
        &self.record
    }

    pub(super) fn lock(&self) -> &Path {
        &self.lock
    }

    pub(super) fn folder(&self) -> &Path {
        match self.record.parent() {
            Some(folder) if !folder.as_os_str().is_empty() => folder,
            _ => Path::new("."),
        }
    }

    /// The bytes of the record, at most one more than [`MAX_RECORD_BYTES`]; `None` if there is no
    /// record.
    pub(super) fn read(&self) -> Result<Option<Vec<u8>>, LeaseFileError> {
        let mut bytes = Vec::new();
        let limit = u64::try_from(MAX_RECORD_BYTES)
            .unwrap_or(u64::MAX)
            .saturating_add(1);
        match File::open(&self.record).and_then(|file| file.take(limit).read_to_end(&mut bytes)) {
            Ok(_) => Ok(Some(bytes)),
            // If the folder is missing, a volume may be unmounted: the record may still exist.
            Err(error) if error.kind() == io::ErrorKind::NotFound && self.folder().is_dir() => {
                Ok(None)
            }
            Err(error) => Err(failing("read", &self.record)(error)),
        }
    }

    /// Creates the lock file. Returns whether it was missing: then there never was a lease.
    pub(super) fn create_lock_file(&self) -> Result<bool, LeaseFileError> {
        let created = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(MODE)
            .open(&self.lock);
        match created {
            Ok(_) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
            Err(error) => Err(failing("create", &self.lock)(error)),
        }
    }

    /// Replaces the record with `text` if the record is still as `expected`. After a crash at any
    /// moment, the file holds either the old or the new record as a whole.
    ///
    /// The slow steps are done without the lock. A process that is halted while it holds the lock
    /// keeps all others from the lease until it is killed, so it holds the lock as briefly as
    /// possible.
    pub(super) fn replace(
        &self,
        expected: Option<&[u8]>,
        text: &str,
        who: Uuid,
    ) -> Result<ReplaceResult, LeaseFileError> {
        let fresh = beside(&self.record, &format!(".{who}.new"));
        let replaced = write_whole(&fresh, text)
            .and_then(|()| self.swap(expected, &fresh))
            .inspect_err(|_| drop(fs::remove_file(&fresh)))?;
        if replaced != ReplaceResult::Done {
            return match fs::remove_file(&fresh) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    Err(failing("remove", &fresh)(error))
                }
                Ok(()) | Err(_) => Ok(replaced),
            };
        }
        let folder = self.folder();
        let synced = File::open(folder).and_then(|folder| folder.sync_all());
        synced.map_err(failing("sync", folder))?;
        Ok(ReplaceResult::Done)
    }

    fn swap(&self, expected: Option<&[u8]>, fresh: &Path) -> Result<ReplaceResult, LeaseFileError> {
        let lock = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(false)
            .mode(MODE)
            .open(&self.lock)
            .map_err(failing("open", &self.lock))?;
        match flock(&lock, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {}
            Err(rustix::io::Errno::WOULDBLOCK) => return Ok(ReplaceResult::Busy),
            Err(error) => return Err(failing("lock", &self.lock)(error.into())),
        }
        if self.read()?.as_deref() != expected {
            return Ok(ReplaceResult::Changed);
        }
        match fs::rename(fresh, &self.record) {
            Ok(()) => Ok(ReplaceResult::Done),
            // Another process has removed the file in `remove_temporary_files`, because its own term has just
            // begun.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(ReplaceResult::Changed),
            Err(error) => Err(failing("replace", &self.record)(error)),
        }
    }

    /// Removes the temporary files of processes that were killed while they wrote.
    pub(super) fn remove_temporary_files(&self) {
        let Some(name) = self.record.file_name().and_then(|name| name.to_str()) else {
            return;
        };
        // A file that cannot be removed costs a few bytes; the next term tries again.
        for entry in fs::read_dir(self.folder()).into_iter().flatten().flatten() {
            let left = entry.file_name();
            let left = left.to_str().and_then(|left| left.strip_prefix(name));
            let boot = left.and_then(|rest| rest.strip_prefix('.')?.strip_suffix(".new"));
            if boot.is_some_and(|boot| Uuid::try_parse(boot).is_ok()) {
                let _ = fs::remove_file(entry.path());
            }
        }
    }
}

fn write_whole(path: &Path, text: &str) -> Result<(), LeaseFileError> {
    let file = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(MODE)
        .open(path);
    let mut file = file.map_err(failing("create", path))?;
    file.write_all(text.as_bytes())
        .and_then(|()| file.sync_all())
        .map_err(failing("write", path))
}

fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}
