//! The records of retained topics outlast a power cut, a full disk and an upgrade.

use bridge_core::{RetainedDigest, RetainedKey, RetainedRecords, RetainedStore as _};

use super::*;

const NOW: Timestamp = Timestamp::from_millis(1);

fn topic(topic: u64) -> RetainedKey {
    RetainedKey { session: 1, topic }
}

fn records(journal: &Journal) -> &RetainedRecords {
    journal.records().unwrap()
}

fn change(journal: &Journal, number: u64, payload: u64) {
    let payload = RetainedDigest::from_number(payload);
    records(journal).update(topic(number), NOW, |state| state.pending = payload);
}

fn save(journal: &Journal) {
    let (saved, until_saved) = std::sync::mpsc::channel();
    records(journal).when_saved(move || saved.send(()).unwrap());
    until_saved.recv().unwrap();
}

/// The payloads of the first topics after a power cut.
fn after_power_cut<const N: usize>(disk: &SimDisk) -> [Option<RetainedDigest>; N] {
    let (journal, _) = open(&disk.after_power_cut(1));
    std::array::from_fn(|number| records(&journal).get(topic(number as u64))?.two_way.pending)
}

#[test]
fn i08_a_saved_record_survives_a_power_cut_and_its_file_stays_small() {
    let disk = SimDisk::new(1);
    let (journal, _) = open(&disk);
    for round in 1..=300 {
        (0..100).for_each(|number| change(&journal, number, round));
        save(&journal);
    }
    assert_eq!(
        after_power_cut(&disk),
        [RetainedDigest::from_number(300); 100]
    );
    assert!(disk.used() < 600_000, "{} bytes", disk.used());
}

#[test]
fn i08_after_a_power_cut_a_two_way_record_is_not_older_than_the_queue() {
    let disk = SimDisk::new(1);
    let (journal, _) = open(&disk);
    for payload in 1..20 {
        change(&journal, 0, payload);
        put(&journal, payload);
        assert!(!records(&journal).has_unsaved());
        assert_eq!(
            after_power_cut(&disk),
            [RetainedDigest::from_number(payload)]
        );
    }
    // A one-way route causes no such sync.
    records(&journal).note(topic(1), NOW, NOW);
    put(&journal, 20);
    assert!(records(&journal).has_unsaved());
}

#[test]
fn i14_records_of_two_way_routes_are_saved_on_a_full_disk_also_after_a_restart() {
    let disk = SimDisk::new(1);
    let (journal, _) = open(&disk);
    records(&journal).request_reserve();
    change(&journal, 0, 1);
    save(&journal);
    drop(journal);
    disk.set_capacity(Some(disk.used()));
    let (journal, _) = open(&disk);
    records(&journal).request_reserve();
    for number in 0..1_000 {
        change(&journal, number, 2);
        // One-way routes do not use up the reserve.
        (0..10).for_each(|other| records(&journal).note(topic(5_000 + other), NOW, NOW));
        save(&journal);
    }
    assert_eq!(
        after_power_cut(&disk),
        [RetainedDigest::from_number(2); 1_000]
    );
    // When the reserve is used up, nobody waits for ever.
    for payload in 3..10 {
        (0..1_000).for_each(|number| change(&journal, number, payload));
        save(&journal);
    }
    assert!(records(&journal).has_unsaved());
}

#[test]
fn i08_the_times_that_a_full_disk_had_no_room_for_are_saved_later() {
    let disk = SimDisk::new(1);
    let (journal, _) = open(&disk);
    records(&journal).request_reserve();
    change(&journal, 0, 1);
    save(&journal);
    disk.set_capacity(Some(disk.used()));
    // These changes take so much of the reserve that the file has to grow.
    (0..4_000).for_each(|number| change(&journal, number, 2));
    save(&journal);
    records(&journal).note(topic(5_000), NOW, NOW);
    save(&journal);
    let has_time = |disk: &SimDisk| records(&open(disk).0).get(topic(5_000)).is_some();
    assert!(!has_time(&disk.after_power_cut(1)));
    disk.set_capacity(None);
    drop(journal);
    assert!(has_time(&disk));
}

#[test]
fn i08_the_retained_times_of_version_0_2_are_taken_over() {
    let (disk, old_file) = (SimDisk::new(1), folder().join("retained"));
    drop(open(&disk));
    let name = Topic::parse("t").unwrap();
    let digest = crate::shared::retained::key_of_0_2(&key(0), &name).topic;
    let mut entry = [digest.to_le_bytes(), 5_u64.to_le_bytes()].concat();
    entry.extend(crc32c::crc32c(&entry).to_le_bytes());
    disk.put(&old_file, entry);
    for _ in 0..2 {
        let (journal, _) = open(&disk);
        let redriven = |number| StoredMessage::clone(&message(number)).redriven(id(9));
        let has_newer = [4, 5].map(|it| journal.has_newer(&key(0), &name, &redriven(it)));
        assert_eq!(has_newer, [true, false]);
        change(&journal, 0, 1);
        save(&journal);
        assert!(!disk.files().contains_key(&old_file));
    }
}
