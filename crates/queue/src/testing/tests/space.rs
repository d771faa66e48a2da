//! Tests that disk space is freed: unneeded segments are deleted, and the rest of mostly unneeded
//! ones is copied forward.

use std::time::Instant;

use bridge_core::{DeadLetterSelector, DeliveryStore, Move, ReadFrom};

use super::steps::Life;
use super::*;

fn settle_all_but(journal: &Journal, seqs: &[(u64, Seq)], kept: impl Fn(u64) -> bool) {
    for (number, seq) in seqs {
        if !kept(*number) {
            journal.settle(&key(0), &[*seq]);
        }
    }
    block_on(journal.flush()).unwrap();
}

fn burst(journal: &Journal, numbers: std::ops::Range<u64>) -> Vec<(u64, Seq)> {
    let pending: Vec<_> = numbers
        .map(|number| (number, journal.put(message(number), vec![queue(0)])))
        .collect();
    let done = pending.into_iter();
    done.map(|(number, pending)| (number, block_on(pending).unwrap()))
        .collect()
}

/// Waits until the writer has finished compaction. It does this between batches, and a second after
/// a failure.
fn until_small(journal: &Journal, segments: u64) {
    let end = Instant::now() + Duration::from_secs(20);
    while journal.stats().segments > segments {
        assert!(Instant::now() < end, "still {:?}", journal.stats());
        block_on(journal.flush()).unwrap();
    }
}

#[test]
fn a_drained_backlog_leaves_one_segment() {
    let disk = SimDisk::default();
    let (journal, _) = open(&disk);
    let seqs = burst(&journal, 0..2_000);
    assert!(journal.stats().segments > 10);
    settle_all_but(&journal, &seqs, |_| false);
    until_small(&journal, 1);
    let stats = journal.stats();
    assert!(stats.copied_bytes < stats.written_bytes / 10, "{stats:?}");
    drop(journal);
    assert_eq!(segments(&disk).len(), 1);
    let (journal, report) = open(&disk);
    assert_eq!(report.damage, []);
    assert_eq!(journal.bindings(), []);
}

#[test]
fn a_few_remaining_messages_do_not_keep_whole_segments_on_disk() {
    let disk = SimDisk::default();
    let (mut journal, _) = open(&disk);
    let dead = |number: u64| number.is_multiple_of(50);
    let late = |number: u64| number % 50 == 1;
    for round in 0..8_u64 {
        let seqs = burst(&journal, round * 500..(round + 1) * 500);
        for (number, seq) in &seqs {
            let (binding, seq) = (key(0), *seq);
            let change = if dead(*number) {
                let info = given_up();
                Move::DeadLetter { binding, seq, info }
            } else if late(*number) {
                let info = refused();
                Move::Defer { binding, seq, info }
            } else {
                continue;
            };
            block_on(journal.apply(change)).unwrap();
        }
        settle_all_but(&journal, &seqs, |number| dead(number) || late(number));
        if round == 4 {
            drop(journal);
            journal = open(&disk).0;
        }
    }
    until_small(&journal, 10);
    let stats = journal.stats();
    assert!(stats.copied_bytes > 0);
    assert!(
        stats.copied_bytes < stats.written_bytes / 2,
        "{stats:?}: more copied than written"
    );
    let check = |journal: &Journal| {
        let expected = |keep: fn(u64) -> bool| (0..4_000).filter(|n| keep(*n)).collect::<Vec<_>>();
        assert_eq!(numbers(journal, 0, View::DeadLetters), expected(dead));
        assert_eq!(numbers(journal, 0, View::Deferred), expected(late));
        assert_eq!(numbers(journal, 0, View::Queue), [0; 0]);
        let whole = read(journal, 0, View::DeadLetters)
            .into_iter()
            .all(|stored_entry| stored_entry.dead_letter == Some(given_up()));
        assert!(whole, "each dead letter still has its reason");
    };
    check(&journal);
    drop(journal);
    let (journal, report) = open(&disk);
    assert_eq!(report.damage, []);
    check(&journal);
}

/// A deferred message is in the first segment, and the record of its refusal is in the second, of
/// which nothing else is needed. The message is settled while the disk is busy, so only the memory
/// knows about it, and the second segment is not needed any more. If this segment were deleted
/// before the settle is on disk, the message would be back in the queue after a power cut, as if it
/// had never been refused.
#[test]
fn i09_a_segment_is_deleted_only_after_its_settles_are_durable() {
    let disk = SimDisk::default();
    let options = JournalOptions {
        // Settles are written only together with something else.
        settle_delay: Duration::from_secs(3_600),
        settle_count: usize::MAX,
        ..small()
    };
    let journal = Journal::open_on(Arc::new(disk.clone()), &folder(), options);
    let (journal, _) = journal.unwrap();
    let fill = |from: u64, segments_then: usize| {
        let mut seqs = Vec::new();
        while segments(&disk).len() < segments_then {
            let number = from + seqs.len() as u64;
            seqs.push(put(&journal, number));
        }
        seqs
    };
    let stays = put(&journal, 0);
    let deferred = put(&journal, 1);
    // The last message of `fill` begins a new segment.
    let first_of_second = fill(10, 2).pop().unwrap();
    let moved = journal.apply(Move::Defer {
        binding: key(0),
        seq: deferred,
        info: refused(),
    });
    block_on(moved).unwrap();
    let mut done = fill(1_000, 3);
    // The last message is in the third segment.
    done.pop();
    done.push(first_of_second);
    journal.settle(&key(0), &done);
    block_on(journal.flush()).unwrap();
    let second = segments(&disk).into_keys().nth(1).unwrap();

    disk.close_gate();
    let pending = journal.put(message(5_000), vec![queue(0)]);
    disk.until_one_waits();
    journal.settle(&key(0), &[deferred]);
    disk.open_gate();
    block_on(pending).unwrap();
    let end = std::time::Instant::now() + Duration::from_secs(30);
    while segments(&disk).contains_key(&second) {
        assert!(std::time::Instant::now() < end, "it is not unlinked");
        std::thread::yield_now();
    }
    for seed in 0..20 {
        let disk = disk.after_power_cut(seed);
        let (journal, report) = open(&disk);
        assert!(report.is_clean(), "{report:?}");
        let queue = numbers(&journal, 0, View::Queue);
        assert!(queue.contains(&0) && queue.contains(&5_000), "{stays:?}");
        assert!(!queue.contains(&1), "seed {seed}: back in the queue");
    }
}

#[test]
fn compaction_is_retried_even_if_nothing_is_written() {
    let disk = SimDisk::default();
    let options = JournalOptions {
        slack_bytes: 0,
        ..small()
    };
    let (journal, _) = Journal::open_on(Arc::new(disk.clone()), &folder(), options).unwrap();
    let seqs = burst(&journal, 0..200);
    let (first, _) = segments(&disk).into_iter().next().unwrap();
    disk.make_unreadable(Some(first.clone()));
    settle_all_but(&journal, &seqs, |number| number == 0);
    until_small(&journal, 2);
    assert!(segments(&disk).contains_key(&first));
    disk.make_unreadable(None);
    let end = Instant::now() + Duration::from_secs(20);
    while segments(&disk).contains_key(&first) {
        assert!(Instant::now() < end, "it is not tried again");
        std::thread::park_timeout(Duration::from_millis(5));
    }
    assert_eq!(numbers(&journal, 0, View::Queue), [0]);
}

/// A reader stops at an empty page, so a page must not be empty while there are more entries.
#[test]
fn a_page_is_empty_only_at_the_end_even_if_entries_are_removed_during_the_read() {
    let reads = [
        (ReadFrom::After(None), 0),
        (ReadFrom::Before(None), 1),
        (ReadFrom::After(None), 0),
    ];
    for (number, (from, gone)) in reads.into_iter().enumerate() {
        let disk = SimDisk::default();
        let options = JournalOptions {
            // With this, nothing is copied to another segment during the test.
            slack_bytes: 1 << 20,
            ..small()
        };
        let journal = Journal::open_on(Arc::new(disk.clone()), &folder(), options);
        let journal = Arc::new(journal.unwrap().0);
        // There is one dead letter in each of two segments, and a third segment is being written.
        let mut dead = Vec::new();
        let mut done = Vec::new();
        let mut of_one = BTreeMap::new();
        for segment in 0..2 {
            let to = PutTarget {
                binding: key(0),
                placement: Placement::DeadLetter(given_up()),
            };
            dead.push(block_on(journal.put(message(segment), vec![to])).unwrap());
            let there = segments(&disk).into_keys();
            of_one.insert(segment, there.last().unwrap());
            let before = journal.stats().segments;
            while journal.stats().segments == before {
                done.push(put(&journal, 100));
            }
        }
        journal.settle(&key(0), &done);
        block_on(journal.flush()).unwrap();
        let path = of_one[&gone].clone();
        let deleted = {
            let (journal, disk, path) = (Arc::downgrade(&journal), disk.clone(), path.clone());
            let (binding, seq) = (key(0), dead[gone as usize]);
            move || {
                let journal = journal.upgrade().unwrap();
                block_on(journal.apply(Move::Delete { binding, seq })).unwrap();
                let gone = || !segments(&disk).contains_key(&path);
                assert!((0..2_000).any(|_| block_on(journal.flush()).is_ok() && gone()));
            }
        };
        disk.on_open(&path, deleted);
        let limit = ReadLimit { entries: 1, ..ALL };
        let page = if number == 2 {
            block_on(journal.read(&key(0), View::DeadLetters, None, limit))
        } else {
            block_on(journal.read_dead_letters(&key(0), DeadLetterSelector::ALL, from, limit))
        };
        let left = dead[1 - gone as usize];
        let found: Vec<Seq> = page
            .unwrap()
            .iter()
            .map(|stored_entry| stored_entry.seq)
            .collect();
        assert_eq!(found, [left], "{from:?}");
    }
}

/// While messages keep coming, unneeded segments stay for a while, but only as long as there is
/// space.
#[test]
fn i14_a_full_disk_is_reported_only_after_unneeded_segments_are_deleted() {
    let disk = SimDisk::default();
    disk.set_capacity(Some(150_000));
    let options = JournalOptions {
        slack_bytes: 1 << 30,
        ..small()
    };
    let (mut life, _) = Life::with(&disk, options);
    let mut open = std::collections::VecDeque::new();
    for number in 0..3_000 {
        open.push_back(life.journal.put(message(number), vec![queue(0)]));
        if open.len() > 20 {
            let seq = life.hear_at_once(open.pop_front().unwrap()).unwrap();
            life.journal.settle(&key(0), &[seq]);
        }
    }
}

const BUDGET: u64 = 8 << 20;

/// A journal with the default sizes and two bindings, on a disk that is as large as its budget.
fn with_budget(disk: &SimDisk) -> Life {
    disk.set_capacity(Some(BUDGET));
    let (life, _) = Life::with(disk, JournalOptions::default());
    let budget = crate::JournalBudget(BUDGET);
    life.journal.set_budget(budget, BUDGET, &[key(0), key(1)]);
    life
}

#[test]
fn i34_the_files_stay_within_the_budget_however_the_messages_of_two_bindings_are_mixed() {
    for others in [0, 1, 4] {
        let mut life = with_budget(&SimDisk::default());
        let mut waiting = std::collections::VecDeque::new();
        let size = bridge_core::Quantity::one(4_001);
        for number in 0..4_000 {
            while !life.journal.usage(&key(0)).queue_takes(size) {
                let oldest = waiting.pop_front().unwrap();
                life.journal.settle(&key(0), &[oldest]);
            }
            let message = message_of(number, vec![0; 4_000]);
            let stored = life.journal.put(message.clone(), vec![queue(0)]);
            waiting.push_back(life.hear_at_once(stored).unwrap());
            if number % 4 < others {
                let stored = life.journal.put(message, vec![queue(1)]);
                let seq = life.hear_at_once(stored).unwrap();
                life.journal.settle(&key(1), &[seq]);
            }
        }
        let stats = life.journal.stats();
        assert_eq!(stats.write_failures, 0, "{stats:?}");
        assert!(stats.needed_bytes > BUDGET * 2 / 5, "{stats:?}");
        assert!(
            stats.copied_bytes * 3 <= stats.written_bytes * 2,
            "{stats:?}"
        );
        assert!(others > 0 || stats.copied_bytes < BUDGET / 4, "{stats:?}");
    }
}

#[test]
fn deleted_dead_letters_give_their_space_back_also_on_a_full_disk() {
    let disk = SimDisk::default();
    let mut life = with_budget(&disk);
    let mut dead = Vec::new();
    let dead_letter = PutTarget {
        binding: key(1),
        placement: Placement::DeadLetter(given_up()),
    };
    // Two of five messages are dead letters, in every segment. No segment is mostly unneeded.
    for number in 0..BUDGET {
        let is_dead = number % 5 < 2;
        let to = if is_dead {
            dead_letter.clone()
        } else {
            queue(0)
        };
        let stored = life.journal.put(message(number), vec![to]);
        match life.hear(stored) {
            Ok(seq) => dead.extend(is_dead.then_some(seq)),
            Err(StoreError::Full { .. }) => break,
            Err(error) => panic!("{error}"),
        }
    }
    let (before, queued) = (life.journal.stats(), life.journal.usage(&key(0)).queue);
    let deletes = dead.into_iter().map(|seq| {
        let binding = key(1);
        life.journal.apply(Move::Delete { binding, seq })
    });
    for deleted in deletes.collect::<Vec<_>>() {
        life.hear(deleted).unwrap();
    }
    let after = life.journal.stats();
    assert!(after.bytes < before.bytes * 3 / 4, "{before:?}, {after:?}");
    drop(life);
    assert_eq!(with_budget(&disk).journal.usage(&key(0)).queue, queued);
}
