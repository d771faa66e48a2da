//! Tells a file that was replaced as a whole from one that was written in place, and so may be incomplete.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

#[cfg(target_os = "linux")]
use super::creation::CreationWatch;

/// What a path leads to. A link is followed: Kubernetes replaces the link when a `ConfigMap` changes.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct FileState<T> {
    /// The content, or something that changes with it.
    pub(super) content: T,
    /// The number of the inode, and when it was created: file systems use a number again.
    inode: Option<(u64, Option<SystemTime>)>,
    /// The path without links.
    target: Option<PathBuf>,
}

/// Follows one file from poll to poll.
pub(super) struct FileWatch<T> {
    #[cfg(target_os = "linux")]
    creations: Option<CreationWatch>,
    before: Option<FileState<T>>,
    /// Whether the latest change was written in place.
    pub(super) is_in_place: bool,
}

impl<T> FileState<T> {
    /// This blocks.
    pub(super) fn read(path: &Path, content: impl FnOnce(&Path) -> T) -> Self {
        let inode = fs::metadata(path).ok();
        let inode = inode.map(|it| (it.ino(), creation_time(path)));
        Self {
            content: content(path),
            inode,
            target: path.canonicalize().ok(),
        }
    }
}

impl<T: Clone + PartialEq> FileWatch<T> {
    #[cfg_attr(not(target_os = "linux"), expect(unused_variables))]
    pub(super) fn new(path: &Path, before: Option<FileState<T>>) -> Self {
        Self {
            #[cfg(target_os = "linux")]
            creations: CreationWatch::new(path),
            before,
            is_in_place: false,
        }
    }

    /// Takes the present state, and returns whether it is the same as at the poll before.
    pub(super) fn poll(&mut self, now: &FileState<T>) -> bool {
        let before = self.before.replace(now.clone());
        let before = before.as_ref();
        let has_new_inode = now.inode.is_some() && before.is_none_or(|it| it.inode != now.inode);
        // Without a watch, only a swapped link shows that a new file is complete.
        let may_be_created = before.is_none_or(|it| it.target.is_none() || it.target == now.target);
        #[cfg(target_os = "linux")]
        let may_be_created =
            (self.creations.as_mut()).map_or(may_be_created, |it| it.poll(has_new_inode));
        let is_stable = before == Some(now);
        if !is_stable {
            self.is_in_place = now.inode.is_some() && (may_be_created || !has_new_inode);
        }
        is_stable
    }
}

/// When the file was created, if its file system records that. The packages are built with musl, and
/// there `Metadata::created` always fails.
#[cfg(target_os = "linux")]
fn creation_time(path: &Path) -> Option<SystemTime> {
    use rustix::fs::{AtFlags, CWD, StatxFlags, statx};

    let status = statx(CWD, path, AtFlags::empty(), StatxFlags::BTIME).ok()?;
    if status.stx_mask & StatxFlags::BTIME.bits() == 0 {
        return None;
    }
    let seconds = u64::try_from(status.stx_btime.tv_sec).ok()?;
    SystemTime::UNIX_EPOCH.checked_add(std::time::Duration::new(seconds, status.stx_btime.tv_nsec))
}

#[cfg(not(target_os = "linux"))]
fn creation_time(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).ok()?.created().ok()
}

#[cfg(all(test, not(target_env = "musl")))]
mod tests {
    use super::*;

    #[test]
    fn the_creation_time_is_the_one_that_the_standard_library_reads_with_glibc() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let expected = fs::metadata(file.path()).unwrap().created().ok();
        assert_eq!(creation_time(file.path()), expected);
    }
}
