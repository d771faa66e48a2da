//! Tells a file that was created under its name from one that was renamed to it. Both have a new
//! inode, but only the second one is certainly complete. Vim and git save in the first way.

use std::ffi::OsString;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};

/// Watches the folder of one file.
#[derive(Debug)]
pub(super) struct CreationWatch {
    events: OwnedFd,
    name: OsString,
    was_created: bool,
}

impl CreationWatch {
    /// `None` if the system cannot watch the folder.
    pub(super) fn new(path: &Path) -> Option<Self> {
        let path = path.canonicalize().ok()?;
        let events = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC).ok()?;
        inotify::add_watch(
            &events,
            path.parent()?,
            WatchFlags::CREATE | WatchFlags::MOVED_TO,
        )
        .ok()?;
        Some(Self {
            events,
            name: path.file_name()?.to_owned(),
            was_created: false,
        })
    }

    /// Reads the events, and returns whether the present file was created under its name. Each creation
    /// counts for one call with `has_new_inode`.
    pub(super) fn poll(&mut self, has_new_inode: bool) -> bool {
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let mut events = inotify::Reader::new(&self.events, &mut buffer);
        while let Ok(event) = events.next() {
            if event
                .file_name()
                .is_some_and(|it| it.to_bytes() == self.name.as_bytes())
            {
                self.was_created = event.events().contains(ReadFlags::CREATE);
            }
        }
        has_new_inode && std::mem::take(&mut self.was_created)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_file_that_an_editor_creates_anew_is_not_taken_for_a_renamed_one() {
        let folder = tempfile::tempdir().unwrap();
        let [path, backup] = ["a.yaml", "a.yaml~"].map(|name| folder.path().join(name));
        fs::write(&path, "old").unwrap();
        let mut watch = CreationWatch::new(&path).unwrap();
        fs::rename(&path, &backup).unwrap();
        fs::write(&path, "half").unwrap();
        assert!(!watch.poll(false) && watch.poll(true));
        fs::rename(&backup, &path).unwrap();
        assert!(!watch.poll(true));
    }
}
