//! The disk budget: how much of the volume with the data folder the journal and the trail may take
//! (I34). For the design see `docs/adr/0042-one-disk-budget-and-late-syncs.md`.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bridge_core::BindingKey;
use bridge_queue::{Journal, JournalBudget};
use bridge_runtime::{ConditionType, QueueNames, RouteSpec, ServiceFacts, Symptom};
use bridge_trail::Trail;
use bytesize::ByteSize;

use super::TRAIL;
use crate::config::Config;
use crate::metrics::Samples;
use crate::polled::Polled;

/// Shorter than the time between two checks of the conditions, each of which asks for the result.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A disk is nearly full if less than a tenth is free, and less than this. A tenth of a large disk
/// is a lot of space.
const ENOUGH_BYTES: u64 = 5_000_000_000;
/// A smaller budget has no room for messages. If the volume has less, writes fail (I14).
const MIN_BUDGET: u64 = 8 << 20;
/// The trail keeps at least this much.
const MIN_TRAIL_BYTES: u64 = 1 << 20;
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
}

/// The latest measurement of the volume with the data folder.
#[derive(Debug)]
pub(super) struct DiskSpace(Polled<DiskBudget>);

/// Gives the journal and the trail their parts of the budget after each measurement.
#[derive(Debug)]
pub(super) struct DividedDisk {
    space: DiskSpace,
    users: Arc<Mutex<DiskUsers>>,
}

/// What the budget is divided between.
#[derive(Debug)]
pub(super) struct DiskUsers {
    journal: Arc<Journal>,
    pub(super) bindings: Vec<BindingKey>,
    pub(super) names: Arc<QueueNames>,
    pub(super) trail: Trail,
    /// `trail.max_bytes`.
    max_trail_bytes: u64,
}

// === impl DiskBudget ===

impl DiskBudget {
    /// Measures the volume of `data_dir`, which need not exist yet. `limit` is `limits.disk`. This call
    /// blocks the thread. `None` if the volume cannot be asked.
    pub fn measure(data_dir: &Path, limit: Option<u64>) -> Option<Self> {
        let existing = data_dir.ancestors().find(|folder| folder.exists());
        let volume = rustix::fs::statvfs(existing.unwrap_or(Path::new("."))).ok()?;
        let bytes = |blocks: u64| blocks.saturating_mul(volume.f_frsize);
        Some(Self {
            limit,
            free: bytes(volume.f_bavail),
            size: bytes(volume.f_blocks),
            journal: taken_by(&data_dir.join("journal")) + taken_by(&data_dir.join("reserve")),
            trail: taken_by(&data_dir.join(TRAIL)),
        })
    }

    /// The whole budget: nine tenths of what other files leave of the volume, or else the limit.
    pub fn bytes(&self) -> u64 {
        let free = if self.size > 0 {
            self.free
        } else {
            UNKNOWN_BYTES
        };
        let of_volume = free.saturating_add(self.used()) / 10 * 9;
        let limit = self.limit.unwrap_or(u64::MAX);
        of_volume.min(limit).max(MIN_BUDGET)
    }

    /// What the journal and the trail take.
    pub const fn used(&self) -> u64 {
        self.journal + self.trail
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

    /// The trail gets half of what the journal leaves, so that the journal always finds free space.
    fn for_trail(&self) -> u64 {
        (self.bytes().saturating_sub(self.journal) / 2).max(self.smallest_trail())
    }

    fn smallest_trail(&self) -> u64 {
        (self.bytes() / 32).max(MIN_TRAIL_BYTES)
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

// === impl DiskSpace ===

impl DiskSpace {
    /// Measures the disk of a folder that was just used, so that the disk is known to respond.
    pub(super) fn of(folder: PathBuf) -> Self {
        Self::polled(move || DiskBudget::measure(&folder, None))
    }

    fn polled(measure: impl Fn() -> Option<DiskBudget> + Send + Sync + 'static) -> Self {
        Self(Polled::new(POLL_INTERVAL, measure).measured())
    }

    pub(super) fn symptom(&self) -> Option<Symptom> {
        let DiskBudget { free, size, .. } = self.0.get();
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
        let DiskBudget { free, size, .. } = self.0.get();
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

// === impl DividedDisk ===

impl DividedDisk {
    /// Measures the disk of a journal that was just opened. This call blocks the thread.
    pub(super) fn new(journal: Arc<Journal>, config: &Config) -> Self {
        let users = Arc::new(Mutex::new(DiskUsers {
            journal,
            bindings: bindings_of(config),
            names: Arc::default(),
            trail: Trail::default(),
            max_trail_bytes: config.trail.map_or(0, |trail| trail.max_bytes),
        }));
        let (folder, limit, told) = (config.data_dir.clone(), config.limits.disk, users.clone());
        let space = DiskSpace::polled(move || {
            let budget = DiskBudget::measure(&folder, limit)?;
            let users = told.lock().unwrap_or_else(PoisonError::into_inner);
            users.divide(budget);
            Some(budget)
        });
        Self { space, users }
    }

    /// Changes what the budget is divided between.
    pub(super) fn change(&self, change: impl FnOnce(&mut DiskUsers)) {
        let mut users = self.users.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut users);
        if let Some(budget) = self.budget() {
            users.divide(budget);
        }
    }

    /// `None` if the volume has never answered.
    fn budget(&self) -> Option<DiskBudget> {
        Some(self.space.0.get()).filter(|budget| *budget != DiskBudget::default())
    }

    pub(super) fn add_facts(&self, facts: &mut ServiceFacts) {
        let budget = self.budget();
        facts.budgets.disk = budget.map(|budget| budget.bytes());
        facts.budgets.disk_used = budget.map(|budget| budget.used());
        facts.symptoms.extend(self.space.symptom());
    }

    pub(super) fn metrics(&self, samples: &mut Samples) {
        self.space.metrics(samples);
        if let Some(budget) = self.budget() {
            let help = "Bytes that the journal and the trail may take together.";
            samples.gauge("bridge_disk_budget_bytes", help, &[], budget.bytes());
            let help = "Bytes that the journal and the trail take together.";
            samples.gauge("bridge_disk_used_bytes", help, &[], budget.used());
        }
    }
}

impl DiskUsers {
    fn divide(&self, budget: DiskBudget) {
        // New messages of a renamed binding are stored under its first name.
        let names = self.bindings.iter();
        let names = names.filter_map(|key| self.names.of(key).first().cloned());
        self.journal
            .set_budget(budget.for_journal(), &names.collect::<Vec<_>>());
        self.trail
            .set_max_bytes(budget.for_trail().min(self.max_trail_bytes));
    }
}

pub(super) fn bindings_of(config: &Config) -> Vec<BindingKey> {
    config.routes.iter().flat_map(RouteSpec::keys).collect()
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
            };
            assert!(budget.for_journal().0 + budget.smallest_trail() < budget.bytes());
            (budget.bytes() / MIB, budget.for_trail() / MIB)
        };
        assert_eq!(budget(None, 0, 0), (180, 90));
        assert_eq!(budget(None, 0, 160), (180, 10));
        assert_eq!(budget(None, 100, 0), (90, 45));
        assert_eq!(budget(Some(50 * MIB), 100, 10), (50, 20));
        assert_eq!(budget(Some(500 * MIB), 100, 10), (90, 40));
    }

    #[test]
    fn only_the_journal_and_the_trail_count_as_used() {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path().join("data");
        assert_eq!(DiskBudget::measure(&data, None).unwrap().used(), 0);
        fs::create_dir_all(data.join("journal")).unwrap();
        for file in ["journal/1.log", "other"] {
            fs::write(data.join(file), [1; 8_192]).unwrap();
        }
        assert_eq!(DiskBudget::measure(&data, None).unwrap().used(), 8_192);
    }
}
