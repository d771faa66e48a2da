//! Tests of a start after a killed process or on a full disk: which data the journal trusts, and
//! what must not prevent the start.

use bridge_core::DeliveryStore;

use super::steps::Life;
use super::*;
use crate::disk::FolderLayout;

/// Options with which all unneeded space is freed at once.
fn without_slack() -> JournalOptions {
    JournalOptions {
        slack_bytes: 0,
        ..small()
    }
}

/// A journal in which nine of ten messages are settled, so that compaction copies the others
/// forward.
fn with_little_alive(disk: &SimDisk) -> (Life, Vec<u64>) {
    let (mut life, _) = Life::with(disk, without_slack());
    let mut done = Vec::new();
    for number in 0..300 {
        let put = life.journal.put(message(number), vec![queue(0)]);
        let seq = life.hear(put).unwrap();
        if number % 10 != 0 {
            done.push(seq);
        }
    }
    life.journal.settle(&key(0), &done);
    drop(life.journal.flush());
    (life, (0..300).step_by(10).collect())
}

/// A sync fails, and the process is killed. The next process finds all data in the memory of the
/// operating system, copies some of it, and deletes the old segments. Then the power fails.
#[test]
fn what_a_failed_sync_left_is_written_again_before_it_is_trusted() {
    let mut failures = 0;
    for syncs in 0..6 {
        for seed in 0..4 {
            let disk = SimDisk::new(seed);
            let (mut life, kept) = with_little_alive(&disk);
            disk.fail_syncs_after(syncs, 1);
            if !life.fails_to_write() {
                continue;
            }
            failures += 1;
            drop(life);
            let (mut life, _) = Life::with(&disk, without_slack());
            life.settle_down();
            drop(life);
            disk.cut_power();
            let (mut life, report) = Life::with(&disk, without_slack());
            let what = format!("sync {syncs}, seed {seed}");
            assert!(report.is_clean(), "{what}: {report:?}");
            let left = life.numbers(View::Queue);
            for number in &kept {
                assert!(left.contains(number), "{what}: {number} is lost");
            }
        }
    }
    assert!(failures >= 12, "only {failures} failures");
}

/// A process begins a segment, and is killed before the name of the segment is durable. The next
/// process stores a message in this segment. Then the power fails.
#[test]
fn i07_the_name_of_a_segment_is_durable_before_anything_in_it_is_trusted() {
    for seed in 0..20 {
        let disk = SimDisk::new(seed);
        let (mut life, _) = Life::with(&disk, small());
        disk.fail_folder_syncs(1);
        disk.fail_removes(1);
        let put = life.journal.put(message(1), vec![queue(0)]);
        life.hear(put).unwrap_err();
        drop(life);
        assert_eq!(segments(&disk).len(), 1, "as if it had been killed there");
        let (mut life, _) = Life::with(&disk, small());
        let put = life.journal.put(message(2), vec![queue(0)]);
        life.hear(put).unwrap();
        drop(life);
        disk.cut_power();
        let (mut life, report) = Life::with(&disk, small());
        assert!(report.is_clean(), "{report:?}");
        assert_eq!(life.numbers(View::Queue), [2], "seed {seed}");
    }
}

/// There is no quarantine folder and no lock file, and the disk has no space for them.
#[test]
fn a_damaged_journal_opens_on_a_full_disk_and_loses_nothing_more() {
    type Damage = fn(&mut Vec<u8>);
    let damages: [(&str, Damage); 4] = [
        ("a byte in a record", |bytes| bytes[9_000] ^= 1),
        ("both headers", |bytes| bytes[..8_192].fill(0)),
        ("a file that was cut off", |bytes| bytes.truncate(9_000)),
        ("the last byte", |bytes| *bytes.last_mut().unwrap() ^= 1),
    ];
    for (what, damage) in damages {
        for segment in 0..4 {
            let disk = SimDisk::default();
            let (journal, _) = open(&disk);
            let mut total = 0;
            while segments(&disk).len() < 4 {
                put(&journal, total);
                total += 1;
            }
            for number in 0..10 {
                put(&journal, total + number);
            }
            drop(journal);
            let (path, mut bytes) = segments(&disk).into_iter().nth(segment).unwrap();
            damage(&mut bytes);
            disk.put(&path, bytes.clone());
            disk.take(&FolderLayout::new(&folder()).lock());
            disk.set_capacity(Some(disk.used()));
            let what = format!("{what} in segment {segment}");

            let (journal, report) = try_open(&disk).unwrap_or_else(|e| panic!("{what}: {e}"));
            assert_eq!(report.new_damage(), 1, "{what}: {report:?}");
            let whole = disk.files().into_values().any(|there| there == bytes);
            assert!(whole, "{what}: the damaged bytes are nowhere");
            let left = read(&journal, 0, View::Queue);
            assert!(left.len() as u64 > total / 2, "{what}: {}", left.len());
            // The journal can be drained.
            let done: Vec<Seq> = left.iter().map(|stored_entry| stored_entry.seq).collect();
            journal.settle(&key(0), &done);
            block_on(journal.flush()).unwrap();
            disk.set_capacity(None);
            put(&journal, 1_000);
            drop(journal);
            let (journal, _) = open(&disk);
            assert_eq!(numbers(&journal, 0, View::Queue), [1_000], "{what}");
        }
    }
}

#[test]
fn i14_a_lock_file_that_has_no_room_does_not_keep_a_journal_from_opening() {
    let disk = SimDisk::default();
    let (journal, _) = open(&disk);
    put(&journal, 1);
    drop(journal);
    disk.take(&FolderLayout::new(&folder()).lock());
    disk.set_capacity(Some(disk.used()));
    let (journal, report) = open(&disk);
    assert_eq!(report.damage, []);
    assert_eq!(numbers(&journal, 0, View::Queue), [1]);
}
