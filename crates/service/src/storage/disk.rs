//! The space on the disk with the data folder.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;

use crate::metrics::Samples;

/// The latest measurement of a disk.
#[derive(Debug, Default)]
pub(super) struct DiskSpace {
    folder: PathBuf,
    free_bytes: AtomicU64,
    size_bytes: AtomicU64,
    /// Whether a thread waits for the disk.
    is_busy: AtomicBool,
}

impl DiskSpace {
    /// Measures the disk of a folder that was just used, so that the disk is known to respond.
    pub(super) fn of(folder: PathBuf) -> Arc<Self> {
        let disk = Self {
            folder,
            ..Self::default()
        };
        disk.measure();
        Arc::new(disk)
    }

    /// If the disk cannot be asked, the values stay.
    fn measure(&self) {
        if let Ok(disk) = rustix::fs::statvfs(&self.folder) {
            let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize);
            self.free_bytes
                .store(bytes(disk.f_bavail), Ordering::SeqCst);
            self.size_bytes
                .store(bytes(disk.f_blocks), Ordering::SeqCst);
        }
    }

    /// Adds the latest values, and measures again for the next call. A disk that does not respond
    /// would stop the caller, so a thread of its own asks it.
    pub(super) fn metrics(self: &Arc<Self>, samples: &mut Samples) {
        samples.gauge(
            "bridge_journal_free_bytes",
            "Bytes that are free for the bridge on the disk with the data folder.",
            &[],
            self.free_bytes.load(Ordering::SeqCst),
        );
        samples.gauge(
            "bridge_journal_disk_bytes",
            "Size of the disk with the data folder in bytes.",
            &[],
            self.size_bytes.load(Ordering::SeqCst),
        );
        if self.is_busy.swap(true, Ordering::SeqCst) {
            return;
        }
        let disk = self.clone();
        let thread = thread::Builder::new().name("disk-space".to_owned());
        let started = thread.spawn(move || {
            disk.measure();
            disk.is_busy.store(false, Ordering::SeqCst);
        });
        if started.is_err() {
            self.is_busy.store(false, Ordering::SeqCst);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_metrics_say_how_much_space_is_left() {
        let folder = tempfile::tempdir().unwrap();
        let disk = DiskSpace::of(folder.path().to_owned());
        let size = || disk.size_bytes.load(Ordering::SeqCst);
        let (free, before) = (disk.free_bytes.load(Ordering::SeqCst), size());
        assert!((1..=before).contains(&free), "{free} of {before}");
        folder.close().unwrap();
        disk.measure();
        assert_eq!(size(), before);
    }
}
