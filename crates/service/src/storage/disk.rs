//! The disk budget: how much of the volume with the data folder the journal, the trail and the
//! archive may take (I34). For the design see `docs/dev/design-storage.md#the-disk-budget`.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::BindingKey;
use bridge_queue::{Journal, JournalBudget};
use bridge_runtime::{ConditionType, Symptom};
use bridge_trail::Trail;
use bytesize::ByteSize;
use parking_lot::Mutex;

use super::{ARCHIVE, TRAIL};
use crate::config::Config;
use crate::telemetry::metrics::Samples;
use crate::telemetry::polled::Polled;

/// Shorter than the time between two checks of the conditions, each of which asks for the result.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A disk is nearly full if less than a tenth is free, and less than this. A tenth of a large disk
/// is a lot of space.
const ENOUGH_BYTES: u64 = 5_000_000_000;
/// A smaller budget has no room for messages. If the volume has less, writes fail (I14).
const MIN_BUDGET: u64 = 8 << 20;
/// The trail keeps at least this much.
const MIN_TRAIL_BYTES: u64 = 1 << 20;
/// The trail leaves the journal a sixteenth of the budget to grow into, but no more than this.
const MAX_MARGIN: u64 = 64 << 20;
/// The trail follows a lower budget after this time, because deleted records do not come back.
const TRAIL_SHRINK_DELAY: Duration = Duration::from_secs(60);
/// Stands for the free space of a file system that does not tell its size.
const UNKNOWN_BYTES: u64 = 1 << 50;

/// The disk budget at one moment, with the measurements that it follows from. All values are bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct DiskBudget {
    limit: Option<u64>,
    free: u64,
    size: u64,
    journal: u64,
    trail: u64,
    archive: u64,
}

/// What the budget is divided between.
#[derive(Debug)]
pub(super) struct DiskUsers {
    journal: Arc<Journal>,
    pub(super) bindings: Vec<BindingKey>,
    pub(super) trail: Trail,
    /// `trail.max_bytes`.
    max_trail_bytes: u64,
    /// `archive.max_bytes`.
    max_archive_bytes: u64,
    recent: RecentBudgets,
}

/// The budgets in bytes that were measured within [`TRAIL_SHRINK_DELAY`].
#[derive(Debug, Default)]
struct RecentBudgets(Vec<(Instant, u64)>);

// === impl DiskBudget ===

impl DiskBudget {
    /// Measures the volume of the data folder, which need not exist yet. This call blocks the thread.
    /// `None` if the volume cannot be asked.
    pub fn measure(config: &Config) -> Option<Self> {
        Self::of_folder(&config.data_dir, config.disk_limit, recording(config))
    }

    /// A trail or an archive that is off cannot give way, so its files count as those of another program.
    fn of_folder(
        data_dir: &Path,
        limit: Option<u64>,
        [has_trail, has_archive]: [bool; 2],
    ) -> Option<Self> {
        let existing = data_dir.ancestors().find(|folder| folder.exists());
        let volume = rustix::fs::statvfs(existing.unwrap_or(Path::new("."))).ok()?;
        let bytes = |blocks: u64| blocks.saturating_mul(volume.f_frsize);
        Some(Self {
            limit,
            free: bytes(volume.f_bavail),
            size: bytes(volume.f_blocks),
            journal: taken_by(&data_dir.join("journal")) + taken_by(&data_dir.join("reserve")),
            trail: taken_by(&data_dir.join(TRAIL)) * u64::from(has_trail),
            archive: taken_by(&data_dir.join(ARCHIVE)) * u64::from(has_archive),
        })
    }

    /// Measures now, which blocks the thread, and then again and again. `users` get their parts of each
    /// result. The result is `None` as long as the volume has never answered.
    pub(super) fn polled(
        config: &Config,
        users: Option<Arc<Mutex<DiskUsers>>>,
    ) -> Polled<Option<Self>> {
        let (folder, limit) = (config.data_dir.clone(), config.disk_limit);
        let recording = recording(config);
        let measure = move || {
            let budget = Self::of_folder(&folder, limit, recording)?;
            if let Some(users) = &users {
                (users.lock()).divide(budget);
            }
            Some(Some(budget))
        };
        Polled::new(POLL_INTERVAL, measure).measured()
    }

    /// The whole budget: nine tenths of what other files leave of the volume, or else the limit.
    pub fn bytes(&self) -> u64 {
        let limit = self.limit.unwrap_or(u64::MAX);
        (self.available() / 10 * 9).min(limit).max(MIN_BUDGET)
    }

    /// What other files leave of the volume.
    const fn available(&self) -> u64 {
        let free = if self.size > 0 {
            self.free
        } else {
            UNKNOWN_BYTES
        };
        free.saturating_add(self.used())
    }

    /// What the journal, the trail and the archive take.
    pub const fn used(&self) -> u64 {
        self.journal + self.trail + self.archive
    }

    /// About how much more the messages of all bindings may take.
    pub fn room_for_messages(&self) -> u64 {
        let all = self.for_journal().for_messages();
        all.saturating_sub(self.journal)
    }

    /// The journal may take all but the smallest trail, and the file that the trail writes beyond it.
    pub(super) fn for_journal(&self) -> JournalBudget {
        JournalBudget(self.bytes() - self.smallest_trail() / 8 * 9)
    }

    /// The trail gets what the journal leaves of the `highest` recent budget, minus a margin. So the
    /// journal finds free space until the next measurement.
    fn for_trail(&self, highest: u64) -> u64 {
        let margin = (self.bytes() / 16).min(MAX_MARGIN);
        let both = highest.min(self.available());
        (both.saturating_sub(self.journal + margin)).max(self.smallest_trail())
    }

    /// The archive gets what the trail leaves of its part, minus a file of the trail and one of its
    /// own, which they write beyond their limits. So it gives way to both the journal and the trail.
    fn for_archive(&self, highest: u64) -> u64 {
        let shared = self.for_trail(highest);
        shared.saturating_sub(self.trail + shared / 12)
    }

    fn smallest_trail(&self) -> u64 {
        (self.bytes() / 32).max(MIN_TRAIL_BYTES)
    }

    pub(super) fn symptom(self) -> Option<Symptom> {
        let Self { free, size, .. } = self;
        (free < ENOUGH_BYTES.min(size / 10)).then(|| {
            let summary = "the disk with the data folder is nearly full";
            Symptom::new(ConditionType::StoreNearlyFull, summary).because(format!(
                "{} of {} are free",
                ByteSize(free),
                ByteSize(size)
            ))
        })
    }

    pub(super) fn volume_metrics(self, samples: &mut Samples) {
        let help = "Bytes that are free for the bridge on the disk with the data folder.";
        samples.gauge("bridge_journal_free_bytes", help, &[], self.free);
        let help = "Size of the disk with the data folder in bytes.";
        samples.gauge("bridge_journal_disk_bytes", help, &[], self.size);
    }
}

/// The space of a file, or of the files in a folder. What cannot be read counts as the file of
/// another program, which makes the budget smaller.
fn taken_by(path: &Path) -> u64 {
    let blocks = |file: fs::Metadata| file.blocks().saturating_mul(512);
    match fs::read_dir(path) {
        Ok(files) => files
            .flatten()
            .flat_map(|it| it.metadata())
            .map(blocks)
            .sum(),
        Err(_) => fs::metadata(path).map_or(0, blocks),
    }
}

// === impl DiskUsers ===

impl DiskUsers {
    pub(super) fn new(journal: Arc<Journal>, config: &Config) -> Self {
        Self {
            journal,
            bindings: bindings_of(config),
            trail: Trail::default(),
            max_trail_bytes: config.trail.map_or(0, |trail| trail.max_bytes),
            max_archive_bytes: config.archive.map_or(0, |archive| archive.max_bytes),
            recent: RecentBudgets::default(),
        }
    }

    /// Gives the journal, the trail and the archive their parts of the budget.
    pub(super) fn divide(&mut self, budget: DiskBudget) {
        let volume = budget.available().saturating_sub(budget.smallest_trail());
        self.journal
            .set_budget(budget.for_journal(), volume, &self.bindings);
        let highest = self.recent.add(budget.bytes(), Instant::now());
        self.trail
            .set_max_bytes(budget.for_trail(highest).min(self.max_trail_bytes));
        (self.trail.archive())
            .set_max_bytes(budget.for_archive(highest).min(self.max_archive_bytes));
    }
}

// === impl RecentBudgets ===

impl RecentBudgets {
    /// Adds a measurement, and returns the highest recent budget.
    fn add(&mut self, bytes: u64, now: Instant) -> u64 {
        self.0.retain(|(at, _)| now < *at + TRAIL_SHRINK_DELAY);
        self.0.push((now, bytes));
        self.0.iter().map(|it| it.1).fold(bytes, u64::max)
    }
}

/// Whether the trail and the archive are on.
const fn recording(config: &Config) -> [bool; 2] {
    [config.trail.is_some(), config.archive.is_some()]
}

pub(super) fn bindings_of(config: &Config) -> Vec<BindingKey> {
    config
        .bindings()
        .map(|it| it.spec.queue_key.clone())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn i34_the_budget_does_not_change_with_our_files_and_gives_way_to_those_of_others() {
        let budget = |limit, others, journal| {
            let (size, trail) = (200 * MIB, 10 * MIB);
            let free = size - others * MIB - journal * MIB - trail;
            let budget = DiskBudget {
                limit,
                free,
                size,
                journal: journal * MIB,
                trail,
                archive: 0,
            };
            assert!(budget.for_journal().0 + budget.smallest_trail() < budget.bytes());
            (budget.bytes() / MIB, budget.for_trail(budget.bytes()) / MIB)
        };
        assert_eq!(budget(None, 0, 0), (180, 168));
        assert_eq!(budget(None, 0, 160), (180, 8));
        assert_eq!(budget(None, 100, 0), (90, 84));
        assert_eq!(budget(Some(50 * MIB), 100, 10), (50, 36));
        assert_eq!(budget(Some(500 * MIB), 100, 10), (90, 74));
    }

    #[test]
    fn i34_the_archive_gives_way_to_the_journal_and_to_the_trail() {
        let archive = |journal: u64, trail: u64| {
            let budget = DiskBudget {
                limit: Some(160 * MIB),
                free: 1_000 * MIB,
                size: 2_000 * MIB,
                journal: journal * MIB,
                trail: trail * MIB,
                archive: 50 * MIB,
            };
            budget.for_archive(budget.bytes()) / MIB
        };
        assert_eq!(
            [
                archive(0, 0),
                archive(90, 0),
                archive(90, 30),
                archive(150, 5)
            ],
            [137, 55, 25, 0]
        );
    }

    #[test]
    fn a_volume_that_is_full_for_a_moment_costs_the_trail_only_the_margin() {
        let full = DiskBudget {
            limit: None,
            free: 0,
            size: 32_000 * MIB,
            journal: 3_000 * MIB,
            trail: 1_000 * MIB,
            archive: 0,
        };
        let (mut recent, start) = (RecentBudgets::default(), Instant::now());
        // Another program writes 50 MiB a second for 20 seconds.
        let mut trail = Vec::new();
        for second in 0..=80_u64 {
            let free = 20_u64.saturating_sub(second) * 50 * MIB;
            let budget = DiskBudget { free, ..full };
            let highest = recent.add(budget.bytes(), start + Duration::from_secs(second));
            trail.push(budget.for_trail(highest) / MIB);
        }
        assert_eq!([trail[20], trail[59], trail[80]], [936, 936, 536]);
    }

    #[test]
    fn only_the_journal_and_a_trail_that_is_on_count_as_used() {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path().join("data");
        let used = |has_trail| {
            DiskBudget::of_folder(&data, None, [has_trail, false])
                .unwrap()
                .used()
        };
        assert_eq!(used(true), 0);
        fs::create_dir_all(data.join(TRAIL)).unwrap();
        fs::create_dir_all(data.join("journal")).unwrap();
        for file in ["journal/1.log", "trail/1.trail", "other"] {
            fs::write(data.join(file), [1; 8_192]).unwrap();
        }
        assert_eq!([true, false].map(used), [16_384, 8_192]);
    }
}
