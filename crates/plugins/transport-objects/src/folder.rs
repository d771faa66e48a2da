//! Stores objects as files. A file gets its name only when it is complete and synced.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bridge_core::{Answer, Refusal};
use bridge_transport_kit::{LinkFault, SessionSettings};
use rustix::fs::Access;
use tokio::sync::{OnceCell, Semaphore};
use uuid::Uuid;

use crate::object::Object;
use crate::sender::{ObjectStorage, PARALLEL_OBJECTS};

/// The checked fields of a session.
#[derive(Debug)]
pub(crate) struct FolderSettings {
    root: PathBuf,
    /// A thread keeps its permit after a timeout, so a disk that hangs cannot take all threads.
    threads: Arc<Semaphore>,
    /// Set after leftover temporary files are deleted. A check must not do this, so the first write does.
    /// It happens only once, because it makes a write of another bridge with the same names fail.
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
            for entry in fs::read_dir(root)? {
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
        // Another bridge may have the same ids and the same host name.
        let temporary = self
            .root
            .join(format!("{}{}", self.temporary, Uuid::now_v7()));
        let (root, folder) = (self.root.clone(), self.root.join(folder.as_ref()));
        let store = move || {
            let written = create_durably(&root).and_then(|()| write(&temporary, &object.content));
            let written = written.map_err(|error| fault(&root, &error));
            let answer =
                written.and_then(
                    |()| match publish(&temporary, &root, &folder, &object.name) {
                        Ok(()) => Ok(Answer::Accepted),
                        Err(error) => answer(&folder, &error),
                    },
                );
            if answer != Ok(Answer::Accepted) {
                // Otherwise the next start deletes it.
                let _ = fs::remove_file(&temporary);
            }
            answer
        };
        self.on_disk(store).await?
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

fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = File::create_new(path)?;
    file.write_all(content)?;
    file.sync_all()
}

fn publish(temporary: &Path, root: &Path, folder: &Path, name: &str) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    fs::rename(temporary, folder.join(name))?;
    // Another write may have created a level, and not synced it yet.
    let mut levels = folder.ancestors().take_while(|path| path.starts_with(root));
    levels.try_for_each(|level| File::open(level)?.sync_all())
}

/// Creates `folder` and its parents, so that they survive a power cut.
fn create_durably(folder: &Path) -> io::Result<()> {
    let missing = folder.ancestors().take_while(|path| !path.is_dir()).count();
    fs::create_dir_all(folder)?;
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
