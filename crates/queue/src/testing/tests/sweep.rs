//! Simulates a power cut after every single write and sync of many runs.

use std::collections::{BTreeMap, BTreeSet};

use super::random::{BINDINGS, Model, Places, VIEWS};
use super::*;
use crate::disk::{FileSystem, FolderLayout};
use crate::testing::sim::{DiskOp, DiskRerun, PowerCutMode, SimRng};
use crate::{JournalSnapshot, LockHolder};

type At = (usize, u64);
/// The view of each message, as a number.
type Found = BTreeMap<At, u8>;
type Files = BTreeMap<PathBuf, Vec<u8>>;

/// The state of the model between two bursts of requests.
#[derive(Debug, Default)]
struct Moment {
    /// The number of disk operations until then.
    operations: usize,
    places: BTreeMap<At, Places>,
    /// The puts of the last burst: each is stored at all its places or at none.
    together: Vec<Vec<At>>,
    /// The redrives of the last burst: either the old or the new message exists.
    either: Vec<(usize, u64, u64)>,
}

impl Moment {
    fn of(model: &Model, disk: &SimDisk) -> Self {
        Self {
            operations: disk.recorded(),
            places: model.places.clone(),
            together: model.asked_together.clone(),
            either: model.asked_either.clone(),
        }
    }
}

/// Runs a journal twice. Returns the operations of its disk, and what the model knew at which time.
fn run(seed: u64, scrubs: bool) -> (Vec<DiskOp>, Vec<Moment>) {
    let mut random = SimRng::new(seed);
    let disk = SimDisk::default();
    disk.record();
    let mut model = Model::default();
    let mut moments = vec![Moment::default()];
    let options = JournalOptions {
        // In half of the runs, settles are written only together with something else.
        settle_delay: Duration::from_millis(1 + 3_600_000 * (seed % 2)),
        ..small()
    };
    for _ in 0..2 {
        let journal = Journal::open_on(Arc::new(disk.clone()), &folder(), options);
        let (journal, _) = journal.unwrap();
        let mut scrub = None;
        for burst in 0..16 {
            // A scrub runs beside four bursts, and has to end before the next one begins.
            if scrubs && burst % 4 == 3 {
                let earlier = scrub.take().map(block_on);
                assert_eq!(earlier.unwrap_or(Ok(Vec::new())), Ok(Vec::new()));
                scrub = Some(journal.scrub());
            }
            model.burst(&journal, &mut random);
            moments.push(Moment::of(&model, &disk));
        }
        journal.close();
        model.closed();
        moments.push(Moment::of(&model, &disk));
    }
    (disk.recording(), moments)
}

/// Repairs the folder if necessary, and returns where each message is.
fn found(disk: &SimDisk, what: &str) -> Found {
    let shared: Arc<dyn FileSystem> = Arc::new(disk.clone());
    let look = || JournalSnapshot::on(shared.clone(), &folder(), LockHolder::Nobody).unwrap();
    let mut snapshot = look();
    if !snapshot.inspection().report.damage.is_empty() {
        let layout = FolderLayout::new(&folder());
        let mut scan = crate::open::scan::scan(disk, &layout).unwrap();
        let report = crate::open::repair::repair(disk, &layout, &mut scan).unwrap();
        assert!(report.is_clean(), "{what}: {report:?}");
        assert_eq!(report.lost_records(), 0, "{what}");
        snapshot = look();
        assert!(snapshot.inspection().report.is_clean(), "{what}: repaired");
    }
    let mut found = Found::new();
    for binding in 0..BINDINGS {
        for (place, view) in VIEWS.into_iter().enumerate() {
            for seq in snapshot.entries(&key(binding), view) {
                let stored_entry = snapshot.read(&key(binding), seq).unwrap();
                let at = (binding, number(&stored_entry));
                let payload = &stored_entry.message.as_ref().unwrap().message.payload;
                let whole = |byte: &u8| payload.first() == Some(byte);
                assert!(payload.iter().all(whole), "{what}: {at:?} is not whole");
                assert_eq!(stored_entry.deferred.is_some(), view == View::Deferred);
                assert_eq!(
                    stored_entry.dead_letter.is_some(),
                    view == View::DeadLetters
                );
                let twice = found.insert(at, place as u8);
                assert_eq!(twice, None, "{what}: i09: {at:?} is in two views");
            }
        }
    }
    found
}

/// Compares the content of the journal with the model before and after the interrupted burst.
fn check(found: &Found, before: &Moment, after: &Moment, what: &str) {
    let nowhere: Places = [None].into();
    let all: BTreeSet<&At> = before.places.keys().chain(after.places.keys()).collect();
    for at in all {
        let place = found.get(at).copied();
        let may = |moment: &Moment| {
            let places = moment.places.get(at).unwrap_or(&nowhere);
            places.contains(&place)
        };
        assert!(
            may(before) || may(after),
            "{what}: {at:?} is {place:?}, not {:?} or {:?}",
            before.places.get(at),
            after.places.get(at)
        );
    }
    for at in found.keys() {
        assert!(after.places.contains_key(at), "{what}: {at:?} was invented");
    }
    for group in &after.together {
        let there = group.iter().filter(|at| found.contains_key(at)).count();
        assert!(
            there == 0 || there == group.len(),
            "{what}: i09: {group:?} in part"
        );
    }
    for (binding, old, new) in &after.either {
        let there = [*old, *new].map(|number| found.contains_key(&(*binding, number)));
        assert!(there[0] != there[1], "{what}: i21: {old}, {new}: {there:?}");
    }
}

#[test]
fn i07_a_power_cut_behind_every_single_write_and_sync_loses_nothing_that_was_acknowledged() {
    sweep(2, false);
}

#[test]
fn a_power_cut_behind_every_single_write_and_sync_of_a_scrub_changes_no_entry() {
    sweep(2, true);
}

#[test]
#[ignore = "long suite: it takes 9 runs"]
fn i07_a_power_cut_behind_every_single_write_and_sync_loses_nothing_that_was_acknowledged_in_9_runs()
 {
    sweep(9, false);
    sweep(9, true);
}

/// In each run, the power fails at every possible point.
fn sweep(runs: u64, scrubs: bool) {
    let mut points = 0;
    for seed in 0..runs {
        let (operations, moments) = run(seed, scrubs);
        let mut rerun = DiskRerun::default();
        // Many operations do not change the result of a power cut, so reuse the last one.
        let mut latest: [Option<(Files, Found)>; 3] = Default::default();
        for (number, operation) in operations.iter().enumerate() {
            rerun.perform(operation);
            let done = number + 1;
            let next = moments.partition_point(|moment| moment.operations <= done);
            let before = &moments[next - 1];
            let after = moments.get(next).unwrap_or(before);
            let torn = PowerCutMode::Torn(seed ^ (done as u64) << 20);
            for (kind, cut) in [PowerCutMode::Nothing, PowerCutMode::Everything, torn]
                .into_iter()
                .enumerate()
            {
                let what = format!("seed {seed}, operation {done}, {cut:?}");
                let disk = rerun.after(cut);
                let files = disk.files();
                let same = latest[kind].take().filter(|(before, _)| *before == files);
                let (files, found) = same.unwrap_or_else(|| (files, found(&disk, &what)));
                check(&found, before, after, &what);
                latest[kind] = Some((files, found));
                points += 1;
            }
        }
    }
    assert!(points > runs * 4_000 / 9, "only {points} points");
}
