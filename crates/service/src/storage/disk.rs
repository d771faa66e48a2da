//! The space on the disk with the data folder.

use std::path::PathBuf;
use std::time::Duration;

use bridge_runtime::{ConditionType, Symptom};
use bytesize::ByteSize;

use crate::metrics::Samples;
use crate::polled::Polled;

const POLL_INTERVAL: Duration = Duration::from_millis(1_500);
/// A disk is nearly full if less than a tenth is free, and less than this. A tenth of a large disk
/// is a lot of space.
const ENOUGH_BYTES: u64 = 5_000_000_000;

/// The free bytes and the size of a disk.
#[derive(Debug)]
pub(super) struct DiskSpace(Polled<(u64, u64)>);

impl DiskSpace {
    /// Measures the disk of a folder that was just used, so that the disk is known to respond.
    pub(super) fn of(folder: PathBuf) -> Self {
        let measure = move || {
            let disk = rustix::fs::statvfs(&folder).ok()?;
            let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize);
            Some((bytes(disk.f_bavail), bytes(disk.f_blocks)))
        };
        Self(Polled::new(POLL_INTERVAL, measure).measured())
    }

    /// `None` if the file system does not tell its size.
    pub(super) fn free_bytes(&self) -> Option<u64> {
        let (free, size) = self.0.get();
        (size > 0).then_some(free)
    }

    pub(super) fn symptom(&self) -> Option<Symptom> {
        let (free, size) = self.0.get();
        (free < ENOUGH_BYTES.min(size / 10)).then(|| {
            let summary = "the disk with the data folder is nearly full";
            Symptom::new(ConditionType::StoreNearlyFull, summary).because(format!(
                "{} of {} are free",
                ByteSize(free),
                ByteSize(size)
            ))
        })
    }

    pub(super) fn metrics(&self, samples: &mut Samples) {
        let (free, size) = self.0.get();
        samples.gauge(
            "bridge_journal_free_bytes",
            "Bytes that are free for the bridge on the disk with the data folder.",
            &[],
            free,
        );
        samples.gauge(
            "bridge_journal_disk_bytes",
            "Size of the disk with the data folder in bytes.",
            &[],
            size,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_measurement_stays_if_the_disk_cannot_be_asked() {
        let folder = tempfile::tempdir().unwrap();
        let disk = DiskSpace::of(folder.path().to_owned());
        let (free, size) = disk.0.get();
        assert!((1..=size).contains(&free), "{free} of {size}");
        folder.close().unwrap();
        assert_eq!(disk.0.measured().get().1, size);
    }
}
