//! The lock of a data folder: only one process may work in it. A second process gets an error that
//! names the first.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt};
use std::path::Path;
use std::time::Duration;

use rustix::fs::{FlockOperation, flock};

use crate::OpenError;
use crate::disk::{
    FILE_MODE, FileSystem, LockGuard, OpenMode, RealFileSystem, is_full, open_plain,
};
use crate::options::io_error;

/// How many times a start tries to get the lock, with a pause in between: a process that only
/// checks who holds the folder also locks it for an instant. This counts attempts and not time, so
/// that a pause of the whole machine does not use them up.
const LOCK_ATTEMPTS: u32 = 100;
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(1);

const UNNAMED: &str = "an unknown process";

/// The process that works in a data folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LockHolder {
    /// No process works in the folder.
    Nobody,
    /// The process with this description, which it wrote into the lock file.
    Process(String),
    /// Unknown, for this reason.
    Unknown(String),
}

/// The lock of an open journal. The operating system releases it when the process ends.
#[derive(Debug)]
pub(crate) struct FolderLock {
    _lock: Box<dyn LockGuard>,
}

impl FolderLock {
    pub(crate) fn take(disk: &dyn FileSystem, path: &Path) -> Result<Self, OpenError> {
        let failed = |source: io::Error| match source.kind() {
            io::ErrorKind::WouldBlock => OpenError::Locked {
                place: path.to_owned(),
                holder: name_at(disk, path),
            },
            _ => io_error("lock", path, source),
        };
        let lock = disk.lock(path).map_err(failed)?;
        match write_name(disk, path) {
            // The name is only for people. A full disk must not keep the bridge from starting.
            Err(error) if !is_full(&error) => Err(failed(error)),
            _ => Ok(Self { _lock: lock }),
        }
    }
}

/// Writes into the lock file which process holds it.
fn write_name(disk: &dyn FileSystem, path: &Path) -> io::Result<()> {
    let host = hostname::get().map_or_else(
        |_| "an unnamed host".to_owned(),
        |name| name.to_string_lossy().into_owned(),
    );
    let holder = format!("process {} on {host}\n", std::process::id());
    let file = match disk.open(path, OpenMode::Write) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => disk.create(path)?,
        opened => opened?,
    };
    // This overwrites the old name, which needs no new space.
    file.write_at(holder.as_bytes(), 0)?;
    file.truncate(holder.len() as u64)
}

/// Locks both the lock file and its folder. So if somebody deletes the lock file, a second process
/// still cannot start.
#[derive(Debug)]
pub(crate) struct Locks {
    _file: Option<File>,
    _folder: Option<File>,
}

impl LockGuard for Locks {}

impl Locks {
    pub(crate) fn take(path: &Path) -> io::Result<Self> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(false);
        options.mode(FILE_MODE);
        let file = match open_plain(&mut options, path) {
            // A full disk has no space for a new lock file: lock only the folder.
            Err(error) if is_full(&error) => None,
            opened => Some(opened?),
        };
        if let Some(file) = &file {
            lock(file)?;
        }
        let parent = path.parent().unwrap_or(Path::new("."));
        let folder = File::open(parent).and_then(|folder| {
            lock(&folder)?;
            Ok(folder)
        });
        match folder {
            // Some network file systems cannot lock folders: lock only the file.
            Err(error) if file.is_none() || error.kind() == io::ErrorKind::WouldBlock => Err(error),
            folder => Ok(Self {
                _file: file,
                _folder: folder.ok(),
            }),
        }
    }
}

/// Checks that the journal exists and belongs to the current user, because only the owner may write
/// its files.
pub(crate) fn check_usable(path: &Path, folder: &Path) -> Result<(), OpenError> {
    let file = std::fs::symlink_metadata(path).map_err(|source| match source.kind() {
        // If the folder itself is missing, the error below says so.
        std::io::ErrorKind::NotFound if folder.is_dir() => OpenError::NoJournal {
            place: folder.to_owned(),
        },
        _ => OpenError::Io {
            action: "look into",
            place: folder.to_owned(),
            source,
        },
    })?;
    let own = rustix::process::geteuid().as_raw();
    if file.uid() == own {
        return Ok(());
    }
    Err(OpenError::WrongOwner {
        place: path.to_owned(),
        owner: file.uid(),
        own,
    })
}

fn lock(file: &File) -> rustix::io::Result<()> {
    let attempt = || flock(file, FlockOperation::NonBlockingLockExclusive);
    for _ in 1..LOCK_ATTEMPTS {
        match attempt() {
            Err(rustix::io::Errno::WOULDBLOCK) => std::thread::park_timeout(LOCK_RETRY_DELAY),
            result => return result,
        }
    }
    attempt()
}

/// Reads the name of the holder from the lock file at `path`.
fn name_at(disk: &dyn FileSystem, path: &Path) -> String {
    let read = || -> io::Result<String> {
        let file = disk.open(path, OpenMode::Read)?;
        let mut name = vec![0; usize::try_from(file.len()?.min(512)).unwrap_or(512)];
        file.read_at(&mut name, 0)?;
        String::from_utf8(name).map_err(io::Error::other)
    };
    // The name is only for people: without it, the folder still counts as locked.
    let name = read().unwrap_or_default();
    let name = name.trim();
    if name.is_empty() { UNNAMED } else { name }.to_owned()
}

/// Returns which process holds the folder of the lock file at `path`. This takes a shared lock for
/// an instant, which also works in a read-only folder.
pub(crate) fn holder(path: &Path) -> LockHolder {
    let look = |file: &File| flock(file, FlockOperation::NonBlockingLockShared);
    let file = match open_plain(OpenOptions::new().read(true), path) {
        Ok(file) => Some(file),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
        Err(error) => return LockHolder::Unknown(error.to_string()),
    };
    // If folders cannot be locked, check only the lock file.
    let folder = path.parent().and_then(|folder| File::open(folder).ok());
    let of_folder = folder.as_ref().map_or(Ok(()), look);
    match [file.as_ref().map_or(Ok(()), look), of_folder] {
        [Err(rustix::io::Errno::WOULDBLOCK), _] | [_, Err(rustix::io::Errno::WOULDBLOCK)] => {
            LockHolder::Process(name_at(&RealFileSystem::default(), path))
        }
        [Err(errno), _] => LockHolder::Unknown(errno.to_string()),
        [Ok(()), _] => LockHolder::Nobody,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn take(path: &Path) -> Result<FolderLock, OpenError> {
        FolderLock::take(&RealFileSystem::default(), path)
    }

    #[test]
    fn a_second_process_is_told_who_holds_the_folder() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        let first = take(&path).unwrap();
        let second = take(&path).unwrap_err().to_string();
        let holder = format!("process {} on", std::process::id());
        assert!(second.contains(&holder), "{second}");
        drop(first);
        take(&path).unwrap();
    }

    #[test]
    fn a_missing_journal_or_one_of_another_user_is_not_usable() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        let usable = |folder: &Path| super::check_usable(&folder.join("lock"), folder);
        let nowhere = usable(&folder.path().join("nowhere"));
        assert!(matches!(nowhere, Err(OpenError::Io { .. })), "{nowhere:?}");
        let empty = usable(folder.path());
        assert!(
            matches!(empty, Err(OpenError::NoJournal { .. })),
            "{empty:?}"
        );
        drop(take(&path).unwrap());
        usable(folder.path()).unwrap();
        // Root can change the owner of a file; other users can test with a file of root.
        let others = if rustix::process::geteuid().is_root() {
            std::os::unix::fs::chown(&path, Some(4711), None).unwrap();
            usable(folder.path())
        } else {
            super::check_usable(Path::new("/etc/passwd"), Path::new("/etc"))
        };
        assert!(
            matches!(others, Err(OpenError::WrongOwner { .. })),
            "{others:?}"
        );
    }

    #[test]
    fn checking_the_lock_holder_does_not_keep_the_lock() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        assert_eq!(holder(&path), LockHolder::Nobody);
        assert!(!path.exists());
        let first = take(&path).unwrap();
        let LockHolder::Process(name) = holder(&path) else {
            panic!("it is held");
        };
        assert!(name.contains(&std::process::id().to_string()), "{name}");
        drop(first);
        assert_eq!(
            holder(&path),
            LockHolder::Nobody,
            "a name that is left says nothing"
        );
    }

    #[test]
    fn a_start_waits_for_a_process_that_only_checks_the_lock() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        drop(take(&path).unwrap());
        let looking = std::sync::atomic::AtomicBool::new(true);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                while looking.load(std::sync::atomic::Ordering::Relaxed) {
                    assert!(!matches!(holder(&path), LockHolder::Unknown(_)));
                }
            });
            for _ in 0..200 {
                drop(take(&path).unwrap());
            }
            looking.store(false, std::sync::atomic::Ordering::Relaxed);
        });
    }

    #[test]
    fn a_lock_file_that_is_deleted_lets_no_second_process_in() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        let _first = take(&path).unwrap();
        std::fs::remove_file(&path).unwrap();
        assert!(matches!(holder(&path), LockHolder::Process(_)));
        let second = take(&path);
        assert!(
            matches!(second, Err(OpenError::Locked { .. })),
            "{second:?}"
        );
    }
}
