//! A file that reserves space. When the disk is full, the journal deletes this file, so that it can
//! still record what was delivered or moved. It reserves the space again before it takes the next
//! message.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::{FileSystem, OpenMode};

#[derive(Debug)]
pub(crate) struct SpaceReserve {
    disk: Arc<dyn FileSystem>,
    path: PathBuf,
    bytes: u64,
    held: bool,
}

impl SpaceReserve {
    /// Reserves the space. If this fails, `take` tries again later and returns the error.
    pub(crate) fn new(disk: Arc<dyn FileSystem>, path: PathBuf, bytes: u64) -> Self {
        let mut reserve = Self {
            disk,
            path,
            bytes,
            held: false,
        };
        let there = reserve
            .disk
            .open(&reserve.path, OpenMode::Read)
            .and_then(|file| file.len());
        reserve.held = there.is_ok_and(|len| len == bytes);
        let _ = reserve.take();
        reserve
    }

    /// Reserves the space, unless it is already reserved.
    pub(crate) fn take(&mut self) -> io::Result<()> {
        if self.is_held() {
            return Ok(());
        }
        // A file with another length was made with other options, or is incomplete.
        let _ = self.disk.remove(&self.path);
        let taken = self
            .disk
            .create(&self.path)
            .and_then(|file| file.allocate(self.bytes));
        self.held = taken.is_ok();
        if !self.held {
            let _ = self.disk.remove(&self.path);
        }
        taken
    }

    /// Whether the space is reserved.
    pub(crate) const fn is_held(&self) -> bool {
        self.held || self.bytes == 0
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Gives the space back to the file system.
    pub(crate) fn release(&mut self) {
        self.held = false;
        let _ = self.disk.remove(&self.path);
    }
}
