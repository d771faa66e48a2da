//! A scrub removes settled and deleted messages from the files. `sweep.rs` cuts the power
//! meanwhile.

use bridge_core::Move;

use super::*;

const SECRET: &[u8] = b"the address of a customer";

fn has_secret(disk: &SimDisk) -> bool {
    let has = |bytes: &Vec<u8>| bytes.windows(SECRET.len()).any(|part| part == SECRET);
    disk.files().values().any(has)
}

/// Several segments of waiting messages. The secret was among the first ones, and has left.
fn with_a_settled_secret() -> (SimDisk, Journal) {
    let disk = SimDisk::default();
    let (journal, _) = open(&disk);
    put(&journal, 0);
    let secret = journal.put(message_of(1_000, SECRET.to_vec()), vec![queue(0)]);
    let secret = block_on(secret).unwrap();
    for number in 1..400 {
        put(&journal, number);
    }
    journal.settle(&key(0), &[secret]);
    block_on(journal.flush()).unwrap();
    assert!(has_secret(&disk));
    (disk, journal)
}

fn assert_all_wait(journal: &Journal) {
    assert_eq!(
        numbers(journal, 0, View::Queue),
        (0..400).collect::<Vec<_>>()
    );
}

#[test]
fn a_scrub_copies_only_the_segments_with_a_message_that_has_left_and_outlasts_a_power_cut() {
    let (disk, journal) = with_a_settled_secret();
    let before = segments(&disk);
    assert!(before.len() > 3);
    assert_eq!(block_on(journal.scrub()), Ok(Vec::new()));
    let after = segments(&disk);
    let gone = before.keys().filter(|path| !after.contains_key(*path));
    assert!(gone.eq(before.keys().take(1)), "{:?}", after.keys());
    for seed in 0..8 {
        let disk = disk.after_power_cut(seed);
        assert!(!has_secret(&disk));
        assert_all_wait(&open(&disk).0);
    }
}

#[test]
fn a_scrub_removes_the_reason_of_a_deleted_dead_letter_from_a_later_segment() {
    let (disk, journal) = with_a_settled_secret();
    let (binding, seq) = (key(0), put(&journal, 400));
    block_on(journal.scrub()).unwrap();
    let info = DeadLetterInfo {
        reason_string: Some(String::from_utf8(SECRET.to_vec()).unwrap()),
        ..given_up()
    };
    let letter = Move::DeadLetter {
        binding: key(0),
        seq,
        info,
    };
    block_on(journal.apply(letter)).unwrap();
    block_on(journal.apply(Move::Delete { binding, seq })).unwrap();
    assert!(has_secret(&disk));
    block_on(journal.scrub()).unwrap();
    assert!(!has_secret(&disk));
    assert_all_wait(&journal);
}

#[test]
fn a_scrub_that_the_disk_stops_fails_and_succeeds_after_a_restart() {
    let faults: [fn(&SimDisk); 3] = [
        |disk| disk.set_capacity(Some(0)),
        |disk| disk.fail_removes(u32::MAX),
        |disk| disk.make_unreadable(segments(disk).into_keys().next()),
    ];
    for fault in faults {
        let (disk, journal) = with_a_settled_secret();
        fault(&disk);
        assert!(block_on(journal.scrub()).is_err() && has_secret(&disk));
        drop(journal);
        let disk = disk.copy();
        let (journal, _) = open(&disk);
        assert_eq!(block_on(journal.scrub()), Ok(Vec::new()));
        assert!(!has_secret(&disk));
        assert_all_wait(&journal);
    }
}

#[test]
fn a_scrub_names_the_quarantine_if_it_has_a_file() {
    let (disk, journal) = with_a_settled_secret();
    drop(journal);
    let (path, mut bytes) = segments(&disk).pop_first().unwrap();
    let at = bytes.windows(SECRET.len()).position(|part| part == SECRET);
    bytes[at.unwrap() - 1] ^= 1;
    disk.put(&path, bytes);
    let (journal, _) = open(&disk);
    let remains = block_on(journal.scrub()).unwrap();
    assert!(remains.concat().contains("`quarantine`"), "{remains:?}");
    assert!(has_secret(&disk));
    let has = |bytes: &Vec<u8>| bytes.windows(SECRET.len()).any(|part| part == SECRET);
    assert!(!segments(&disk).values().any(has));
}
