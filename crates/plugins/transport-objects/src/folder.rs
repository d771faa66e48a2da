//! Stores objects as files. A file gets its name only when it is complete and synced.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bridge_core::{Answer, Refusal};
use bridge_transport_kit::{LinkFault, SessionSettings};
use rustix::fs::Access;
use tokio::sync::{OnceCell, Semaphore};
use uuid::Uuid;

use crate::object::Object;
use crate::sender::{ObjectStorage, PARALLEL_OBJECTS};

/// The modes of the data folder and its files: nobody outside the group may read payloads.
const FOLDER_MODE: u32 = 0o750;
const FILE_MODE: u32 = 0o640;

/// How often an object is written before the loss of its temporary file is a fault.
const WRITE_ATTEMPTS: usize = 3;

/// The checked fields of a session.
#[derive(Debug)]
pub(crate) struct FolderSettings {
    root: PathBuf,
    /// A thread keeps its permit after a timeout, so a disk that hangs cannot take all threads.
    threads: Arc<Semaphore>,
    /// Set after leftover temporary files are deleted. A check must not do this, so the first write does.
    /// It happens only once, because another process with the same names then has to repeat its write.
    cleaned: Arc<OnceCell<()>>,
}

impl FolderSettings {
    pub(crate) fn new(root: PathBuf) -> Self {
        let threads = Arc::new(Semaphore::new(2 * PARALLEL_OBJECTS));
        Self {
            root,
            threads,
            cleaned: Arc::default(),
        }
    }
}

impl PartialEq for FolderSettings {
    fn eq(&self, other: &Self) -> bool {
        self.root == other.root
    }
}

pub(crate) struct Folder {
    threads: Arc<Semaphore>,
    settings: Arc<SessionSettings>,
    root: PathBuf,
    /// The beginning of the names of the temporary files of this session and replica, in `root`.
    temporary: String,
    cleaned: Arc<OnceCell<()>>,
}

impl Folder {
    /// Creates nothing.
    pub(crate) async fn open(
        folder: &FolderSettings,
        settings: Arc<SessionSettings>,
    ) -> Result<Self, LinkFault> {
        let instance = settings.instance.replace('/', "_");
        let folder = Self {
            temporary: format!(".{}.{}.{instance}.tmp.", settings.bridge, settings.id),
            root: folder.root.clone(),
            threads: folder.threads.clone(),
            settings,
            cleaned: folder.cleaned.clone(),
        };
        match folder.probe(object_store::path::Path::default()).await? {
            Some(reason) => Err(LinkFault::Unavailable(reason)),
            None => Ok(folder),
        }
    }

    /// Runs `work` in a thread, because a disk may hang.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, LinkFault> {
        let permit = self.threads.clone().try_acquire_owned();
        let hangs =
            |_| LinkFault::Unavailable(format!("the disk of {} hangs", self.root.display()));
        let permit = permit.map_err(hangs)?;
        let done = tokio::task::spawn_blocking(move || (work(), permit).0);
        let done = self.settings.with_timeout(done).await?;
        done.map_err(LinkFault::unavailable)
    }

    async fn clean(&self) -> Result<(), LinkFault> {
        let (root, prefix) = (self.root.clone(), self.temporary.clone());
        let clean = move || {
            create_durably(&root)?;
            // List them first, so that the file of a repeated write is not among them.
            let entries: Vec<_> = fs::read_dir(root)?.collect();
            for entry in entries {
                let entry = entry?;
                if entry.file_name().to_string_lossy().starts_with(&prefix) {
                    match fs::remove_file(entry.path()) {
                        // Another bridge has given the file its name meanwhile.
                        Err(error) if error.kind() == ErrorKind::NotFound => {}
                        removed => removed?,
                    }
                }
            }
            Ok(())
        };
        let cleaned = self.on_disk(clean).await?;
        cleaned.map_err(|error| fault(&self.root, &error))
    }
}

impl ObjectStorage for Folder {
    async fn put(
        &self,
        folder: object_store::path::Path,
        object: Object,
    ) -> Result<Answer, LinkFault> {
        self.cleaned.get_or_try_init(|| self.clean()).await?;
        let (root, folder) = (self.root.clone(), self.root.join(folder.as_ref()));
        let prefix = self.temporary.clone();
        self.on_disk(move || {
            let write = |path: &Path| write(path, &object.content);
            store(&root, &prefix, &folder, &object.name, write)
        })
        .await?
    }

    async fn probe(&self, folder: object_store::path::Path) -> Result<Option<String>, LinkFault> {
        // With a slash at its end, the path of a file would not exist.
        let folder: PathBuf = self.root.join(folder.as_ref()).components().collect();
        self.on_disk(move || {
            let nearest = folder.ancestors().find(|path| path.exists())?;
            let allowed = if nearest.is_dir() {
                let access = Access::WRITE_OK | Access::EXEC_OK;
                rustix::fs::access(nearest, access).map_err(io::Error::from)
            } else {
                Err(ErrorKind::NotADirectory.into())
            };
            allowed.err().map(|error| describe(nearest, &error))
        })
        .await
    }
}

/// Writes a temporary file in `root` whose name begins with `prefix`, and moves it to `name` in `folder`.
///
/// Another process can have the same prefix, such as `check --connect --publish` beside a running
/// bridge. Before its first write it deletes this file as a leftover, so the file is written again.
fn store(
    root: &Path,
    prefix: &str,
    folder: &Path,
    name: &str,
    mut write: impl FnMut(&Path) -> io::Result<()>,
) -> Result<Answer, LinkFault> {
    let mut attempts = 0;
    loop {
        attempts += 1;
        let temporary = root.join(format!("{prefix}{}", Uuid::now_v7()));
        let failure = match create_durably(root).and_then(|()| write(&temporary)) {
            Err(error) => Err(fault(root, &error)),
            Ok(()) => match publish(&temporary, root, folder, name) {
                Ok(()) => return Ok(Answer::Accepted),
                Err(error) => {
                    let was_deleted = error.kind() == ErrorKind::NotFound && !temporary.exists();
                    if was_deleted && attempts < WRITE_ATTEMPTS {
                        continue;
                    }
                    answer(folder, &error)
                }
            },
        };
        // Otherwise the next start deletes it.
        let _ = fs::remove_file(&temporary);
        return failure;
    }
}

fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut options = File::options();
    let mut file = options
        .write(true)
        .create_new(true)
        .mode(FILE_MODE)
        .open(path)?;
    file.write_all(content)?;
    file.sync_all()
}

fn publish(temporary: &Path, root: &Path, folder: &Path, name: &str) -> io::Result<()> {
    create_folders(folder)?;
    fs::rename(temporary, folder.join(name))?;
    // Another write may have created a level, and not synced it yet.
    let mut levels = folder.ancestors().take_while(|path| path.starts_with(root));
    levels.try_for_each(|level| File::open(level)?.sync_all())
}

fn create_folders(folder: &Path) -> io::Result<()> {
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true).mode(FOLDER_MODE).create(folder)
}

/// Creates `folder` and its parents, so that they survive a power cut.
fn create_durably(folder: &Path) -> io::Result<()> {
    let missing = folder.ancestors().take_while(|path| !path.is_dir()).count();
    create_folders(folder)?;
    let mut changed = folder.ancestors().skip(1).take(missing);
    changed.try_for_each(|parent| File::open(parent)?.sync_all())
}

/// What an error below the root means. Other folders may work.
fn answer(folder: &Path, error: &io::Error) -> Result<Answer, LinkFault> {
    let refusal = match error.kind() {
        ErrorKind::InvalidFilename => Refusal::Rejected,
        ErrorKind::PermissionDenied | ErrorKind::CrossesDevices => Refusal::Forbidden,
        ErrorKind::NotADirectory | ErrorKind::AlreadyExists => Refusal::NotFound,
        _ => return Err(fault(folder, error)),
    };
    Ok(Answer::Refused(refusal, describe(folder, error)))
}

fn fault(folder: &Path, error: &io::Error) -> LinkFault {
    let detail = describe(folder, error);
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => LinkFault::Overloaded {
            detail,
            retry_after: None,
        },
        _ => LinkFault::Unavailable(detail),
    }
}

fn describe(folder: &Path, error: &io::Error) -> String {
    format!("{error}: cannot write to {}", folder.display())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stores the object `day/one` while another process deletes its first temporary files.
    fn store_with_deletions(root: &Path, mut deletions: usize) -> Result<Answer, LinkFault> {
        store(root, ".tmp.", &root.join("day"), "one", |path| {
            write(path, b"reading")?;
            if deletions > 0 {
                deletions -= 1;
                fs::remove_file(path)?;
            }
            Ok(())
        })
    }

    #[test]
    fn an_object_is_stored_although_another_process_deletes_its_temporary_file() {
        let root = tempfile::tempdir().unwrap();
        assert_eq!(store_with_deletions(root.path(), 1), Ok(Answer::Accepted));
        assert_eq!(fs::read(root.path().join("day/one")).unwrap(), b"reading");
        assert_eq!(fs::read_dir(root.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_folder_that_loses_every_temporary_file_is_unavailable() {
        let root = tempfile::tempdir().unwrap();
        let stored = store_with_deletions(root.path(), usize::MAX);
        assert!(matches!(stored, Err(LinkFault::Unavailable(_))));
    }
}
