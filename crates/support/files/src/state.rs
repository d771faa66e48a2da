//! The documents of a [`StateStore`] as files in a folder.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use bridge_core::{BoxFuture, StateStore, StoreError};
use rustix::fs::{CWD, RenameFlags, renameat_with};

/// The file whose space lets a document change on a full disk.
const SPARE: &str = ".spare";
/// Its smallest length, which is one block of most file systems.
const SPARE_BYTES: usize = 4_096;

/// A folder with one file for each document. Several processes may use it at once.
#[derive(Debug, Clone)]
pub struct StateFolder {
    path: PathBuf,
    /// Whether a missing parent folder is created too.
    creates_parent: bool,
}

impl StateFolder {
    /// The folder `state` in a data folder.
    pub fn of_data_dir(data_dir: &Path) -> Self {
        Self {
            path: data_dir.join("state"),
            creates_parent: true,
        }
    }

    /// The folder is created with the first document. Its parent has to exist: it may be a volume that
    /// is not mounted at the moment.
    pub const fn new(folder: PathBuf) -> Self {
        Self {
            path: folder,
            creates_parent: false,
        }
    }

    /// Like [`StateStore::load`], but blocks.
    ///
    /// # Errors
    /// The file cannot be read.
    pub(crate) fn read(&self, name: &str) -> Result<Option<String>, StoreError> {
        read(&self.path.join(name)).map_err(|error| self.error("read", name, &error))
    }

    fn write(&self, name: &str, old: Option<&str>, new: Option<&str>) -> io::Result<bool> {
        // Topic filters may reveal confidential facts about a plant, so other users may not read them.
        let mut builder = fs::DirBuilder::new();
        if !self.path.is_dir() {
            let created = builder
                .recursive(self.creates_parent)
                .mode(0o750)
                .create(&self.path);
            // Another process may have been faster.
            created.or_else(|error| {
                if self.path.is_dir() {
                    Ok(())
                } else {
                    Err(error)
                }
            })?;
        }
        let mut options = File::options();
        options.write(true).create(true).truncate(true).mode(0o640);
        let lock = options.open(self.path.join(".lock"))?;
        lock.lock()?;
        let path = self.path.join(name);
        if read(&path)?.as_deref() != old {
            return Ok(false);
        }
        if let Some(new) = new {
            self.replace_file(&path, new.as_bytes())?;
        } else if old.is_some() {
            fs::remove_file(path)?;
        }
        for folder in self.path.ancestors().take(2).filter(|it| it.is_dir()) {
            File::open(folder)?.sync_all()?;
        }
        Ok(true)
    }

    /// Replaces a file atomically. On a full disk, the content is written into the [`SPARE`] file, and the
    /// old file becomes the next spare one.
    fn replace_file(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        let spare = self.path.join(SPARE);
        match crate::replace::replace(path, content) {
            Err(error) if is_full(&error) && path.exists() && spare.exists() => {
                let mut file = File::options().write(true).open(&spare)?;
                file.write_all(content)?;
                file.set_len(content.len() as u64)?;
                file.sync_all()?;
                Ok(renameat_with(
                    CWD,
                    &spare,
                    CWD,
                    path,
                    RenameFlags::EXCHANGE,
                )?)
            }
            // A longer document needs a longer spare file. Without one, only a full disk is a problem.
            Ok(()) if fs::metadata(&spare).map_or(0, |it| it.len()) < 2 * content.len() as u64 => {
                drop(crate::replace::replace(
                    &spare,
                    &vec![0; SPARE_BYTES.max(4 * content.len())],
                ));
                Ok(())
            }
            result => result,
        }
    }

    fn error(&self, action: &'static str, name: &str, error: &io::Error) -> StoreError {
        StoreError::Io {
            action,
            place: self.path.join(name).display().to_string(),
            error: error.to_string(),
        }
    }
}

impl StateStore for StateFolder {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        let (folder, name) = (self.clone(), name.to_owned());
        Box::pin(unblock(move || folder.read(&name)))
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        let (folder, name) = (self.clone(), name.to_owned());
        let (old, new) = (old.map(str::to_owned), new.map(str::to_owned));
        Box::pin(unblock(move || {
            let written = folder.write(&name, old.as_deref(), new.as_deref());
            written.map_err(|error| folder.error("write", &name, &error))
        }))
    }
}

fn is_full(error: &io::Error) -> bool {
    use io::ErrorKind::{QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded)
}

/// Damaged bytes become replacement characters, so that the document can still be replaced.
fn read(path: &Path) -> io::Result<Option<String>> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Runs `work` in a thread of its own. Documents change rarely, and this crate has no runtime.
async fn unblock<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> Result<T, StoreError> {
    let (done, result) = futures_channel::oneshot::channel();
    // If the thread does not start, the sender is dropped.
    drop(std::thread::Builder::new().spawn(move || drop(done.send(work()))));
    result.await.unwrap_or(Err(StoreError::Closed))
}

#[cfg(test)]
mod tests {
    use futures_executor::block_on;

    use super::*;

    #[test]
    fn the_folder_of_a_lease_is_not_created_again_if_it_is_away() {
        let folder = tempfile::tempdir().unwrap();
        let state = StateFolder::new(folder.path().join("away/lease.state"));
        assert!(block_on(state.replace("a", None, Some("1"))).is_err());
        assert!(!folder.path().join("away").exists());
    }

    #[test]
    fn a_document_is_only_replaced_if_nobody_else_has_changed_it() {
        let folder = tempfile::tempdir().unwrap();
        let state = StateFolder::of_data_dir(folder.path());
        let replace = |old, new| block_on(state.replace("a", old, new)).unwrap();
        assert!(replace(None, Some("1")));
        assert!(!replace(None, Some("2")));
        assert!(replace(Some("1"), Some("3")));
        assert_eq!(block_on(state.load("a")).unwrap().as_deref(), Some("3"));
        assert!(replace(Some("3"), None));
        assert_eq!(state.read("a").unwrap(), None);
    }
}
