//! The file in which a session saves the retained messages of its two-way routes.

use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

use bridge_core::BoxFuture;

/// The file of one session. A program that embeds this crate can keep it on a disk of its own.
pub trait ValuesFile: fmt::Debug + Send + Sync {
    /// Its path. Two files with the same path are equal.
    fn path(&self) -> &Path;

    /// Its content; `None` if it does not exist.
    fn read(&self) -> BoxFuture<'_, io::Result<Option<Vec<u8>>>>;

    /// Replaces the file atomically and durably. Without `content`, or if that cannot be written, the
    /// file is removed, so that no outdated one stays.
    fn write(&self, content: Option<Vec<u8>>) -> BoxFuture<'_, io::Result<()>>;
}

impl PartialEq for dyn ValuesFile {
    fn eq(&self, other: &Self) -> bool {
        self.path() == other.path()
    }
}

impl Eq for dyn ValuesFile {}

/// A file of the operating system.
impl ValuesFile for PathBuf {
    fn path(&self) -> &Path {
        self
    }

    fn read(&self) -> BoxFuture<'_, io::Result<Option<Vec<u8>>>> {
        let path = self.clone();
        Box::pin(unblock(move || unless_missing(fs::read(path))))
    }

    fn write(&self, content: Option<Vec<u8>>) -> BoxFuture<'_, io::Result<()>> {
        let path = self.clone();
        Box::pin(unblock(move || {
            let remove = || unless_missing(fs::remove_file(&path)).map(drop);
            match content {
                Some(bytes) => replace(&path, &bytes).or_else(|error| remove().and(Err(error))),
                None => remove(),
            }
        }))
    }
}

fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    path.parent().map_or(Ok(()), bridge_files::create_folder)?;
    bridge_files::replace(path, bytes)
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

async fn unblock<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let result = tokio::task::spawn_blocking(work).await;
    result.map_err(io::Error::other).flatten()
}
