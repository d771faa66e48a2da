//! The trail on a real disk.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bridge_core::{
    BindingKey, ManualClock, MessageId, Name, Reason, Timestamp, Topic, TopicFilter, TopicSearch,
};
use futures_executor::block_on;

use super::*;

mod actions;
mod gaps;
mod keys;
mod timeline;

const START: u64 = 1_764_486_000_000;
const LIMITS: TrailRetention = TrailRetention {
    keep: Duration::from_secs(7 * 24 * 3_600),
    max_bytes: 1 << 30,
};

fn storage(folder: &Path) -> Arc<dyn TrailStorage> {
    Arc::new(TrailFolder::new(folder))
}

fn file(folder: &Path, number: u64) -> PathBuf {
    TrailFolder::new(folder).path(number)
}

fn numbers(folder: &Path) -> Vec<u64> {
    let segments = storage(folder).catalog().unwrap().segments;
    segments.iter().map(|segment| segment.number).collect()
}

fn message() -> Message {
    Message::new(Topic::parse("t").unwrap(), "")
}

fn search(folder: &Path, query: &TrailQuery) -> SearchResult {
    let trail = Trail::reading(storage(folder), true);
    trail.search(query, 1_000).unwrap()
}

fn topics(filter: &str) -> TopicSearch {
    TopicFilter::parse(filter).unwrap().into()
}

/// The record of message `n`, which arrived `n` milliseconds after the start.
fn record(n: u64, topic: &str, outcome: MessageOutcome) -> TrailRecord {
    let name = |text: &str| Name::parse(text).unwrap();
    let received = Timestamp::from_millis(START + n);
    let mut rest = [7; 10];
    rest[6..].copy_from_slice(&u32::try_from(n).unwrap().to_be_bytes());
    TrailRecord {
        id: MessageId::new(received, rest),
        cause: None,
        original: None,
        is_resent: false,
        clock_period: None,
        message_path: MessagePath {
            binding: Some(BindingKey::new(name("telemetry"), name("cloud"))),
            session: name("plant"),
            topic: Topic::parse(topic).unwrap(),
            sent_to: Topic::parse(&format!("plants/7/{topic}")).ok(),
        },
        ended: received.after(Duration::from_millis(1)),
        took: Duration::from_micros(400 + n % 100),
        outcome,
        entry: None,
        size: 20,
        digest: PayloadDigest::of(&n.to_le_bytes()),
        key: None,
    }
}

/// Writes a trail with these records, a hundred in each block.
fn write(folder: &Path, records: impl IntoIterator<Item = TrailRecord>, limits: TrailRetention) {
    let records: Vec<TrailRecord> = records.into_iter().collect();
    let mut writer = TrailWriter::open(
        storage(folder),
        limits,
        AuditOptions::default(),
        records[0].received(),
    )
    .unwrap();
    for block in records.chunks(100) {
        writer
            .write(block.to_vec(), 0, block.last().unwrap().ended)
            .unwrap();
    }
}

fn find(folder: &Path, filter: &str) -> Vec<u64> {
    let query = TrailQuery {
        topics: topics(filter),
        ..TrailQuery::default()
    };
    let found = Trail::reading(storage(folder), false)
        .search(&query, 1_000)
        .unwrap();
    let times = found
        .records
        .iter()
        .map(|(_, record)| record.received().as_millis() - START);
    times.collect()
}

#[test]
fn i30_what_was_recorded_is_found_at_once_and_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let clock: Arc<dyn Clock> = Arc::new(ManualClock::new(Timestamp::from_millis(START)));
    for n in 0..3 {
        let (trail, keeper) = Trail::open(
            storage(folder.path()),
            LIMITS,
            AuditOptions::default(),
            clock.clone(),
        )
        .unwrap();
        trail.record(&message(), || {
            record(n, "sensors/1", MessageOutcome::Delivered)
        });
        block_on(trail.flush());
        assert_eq!(find(folder.path(), "sensors/+").len() as u64, n + 1);
        trail.record(&message(), || {
            record(n, "other", MessageOutcome::DeadLetter(Reason::Expired))
        });
        drop(keeper);
        assert_eq!(find(folder.path(), "plants/+/other").len() as u64, n + 1);
    }
    let verified = verify(&*storage(folder.path()), &VerifyOptions::default()).unwrap();
    assert_eq!((verified.records, verified.problems), (6, Vec::new()));
}

#[test]
fn a_search_returns_the_latest_first_and_goes_on_where_it_ended() {
    let folder = tempfile::tempdir().unwrap();
    let all = (0..1_000).map(|n| {
        record(
            n,
            if n % 10 == 0 { "rare" } else { "t" },
            MessageOutcome::Delivered,
        )
    });
    write(folder.path(), all, LIMITS);
    let expected: Vec<u64> = (0..100).rev().map(|n| n * 10).collect();
    assert_eq!(find(folder.path(), "rare"), expected);

    let mut query = TrailQuery {
        topics: topics("rare"),
        since: Some(Timestamp::from_millis(START + 300)),
        until: Some(Timestamp::from_millis(START + 700)),
        ..TrailQuery::default()
    };
    let mut times = Vec::new();
    loop {
        let found = Trail::reading(storage(folder.path()), false)
            .search(&query, 7)
            .unwrap();
        times.extend(
            found
                .records
                .iter()
                .map(|(_, r)| r.received().as_millis() - START),
        );
        query.before = found.next.map(|at| at.to_string().parse().unwrap());
        if found.next.is_none() {
            break;
        }
    }
    assert_eq!(times, (30..70).rev().map(|n| n * 10).collect::<Vec<u64>>());
}

#[test]
fn a_message_is_found_by_its_id_and_so_is_what_was_redriven_from_it() {
    let folder = tempfile::tempdir().unwrap();
    let mut records: Vec<TrailRecord> = (0..500)
        .map(|n| record(n, "t", MessageOutcome::Delivered))
        .collect();
    records[7].outcome = MessageOutcome::DeadLetter(Reason::Expired);
    records[400].cause = Some(records[7].id);
    let query = TrailQuery {
        ids: vec![records[7].id],
        ..TrailQuery::default()
    };
    write(folder.path(), records.clone(), LIMITS);
    let found = Trail::reading(storage(folder.path()), false)
        .search(&query, 10)
        .unwrap();
    let found: Vec<TrailRecord> = found
        .records
        .into_iter()
        .map(|(_, record)| record)
        .collect();
    assert_eq!(found, [records[400].clone(), records[7].clone()]);
}

#[test]
fn a_changed_and_a_removed_block_are_named() {
    let folder = tempfile::tempdir().unwrap();
    write(
        folder.path(),
        (0..1_000).map(|n| record(n, "t", MessageOutcome::Delivered)),
        LIMITS,
    );
    let path = file(folder.path(), numbers(folder.path())[0]);
    let sound = fs::read(&path).unwrap();
    let verified = verify(&*storage(folder.path()), &VerifyOptions::default()).unwrap();
    assert_eq!((verified.records, verified.problems.len()), (1_000, 0));
    let chain = verified.chain;
    assert!(
        verify(
            &*storage(folder.path()),
            &VerifyOptions {
                contains: Some(chain),
                ..VerifyOptions::default()
            }
        )
        .unwrap()
        .has_expected_chain
    );

    let files = storage(folder.path());
    let listed = files.catalog().unwrap().segments;
    let mut blocks = segment::BlockReader::open(&*files, &listed[0]).unwrap();
    let places: Vec<u64> = std::iter::from_fn(|| match blocks.next().unwrap() {
        segment::NextBlock::Block { at, .. } => Some(at),
        _ => None,
    })
    .collect();
    let place = |n: usize| usize::try_from(places[n]).unwrap();

    let mut changed = sound.clone();
    changed[place(4) + 60] ^= 1;
    fs::write(&path, &changed).unwrap();
    let problems = verify(&*storage(folder.path()), &VerifyOptions::default())
        .unwrap()
        .problems;
    assert_eq!(
        (problems[0].at, problems[0].kind),
        (places[4], IntegrityErrorKind::Changed)
    );
    assert_eq!(
        find(folder.path(), "t").len(),
        900,
        "the rest is still found"
    );

    // Records after a changed length are still found. The change is not mistaken for a block that
    // was cut short by a kill.
    let hide: [fn(&mut [u8]); 2] = [|front| front[1] ^= 1, |front| front.fill(0)];
    for hide in hide {
        let mut hidden = sound.clone();
        hide(&mut hidden[place(4)..place(4) + 44]);
        fs::write(&path, &hidden).unwrap();
        let verified = verify(&*storage(folder.path()), &VerifyOptions::default()).unwrap();
        assert_eq!(verified.problems[0].at, places[4]);
        let mut seen = 0;
        let damaged = visit(&*storage(folder.path()), |_| {
            seen += 1;
            true
        });
        assert_eq!((damaged.unwrap(), seen), (1, 900));
    }

    // A renamed file is reported as changed, and its records are still found.
    fs::write(&path, &sound).unwrap();
    let other = file(folder.path(), START + 1);
    fs::rename(&path, &other).unwrap();
    let problems = verify(&*storage(folder.path()), &VerifyOptions::default())
        .unwrap()
        .problems;
    let kinds: Vec<_> = problems.iter().map(|problem| problem.kind).collect();
    assert_eq!(
        kinds,
        [IntegrityErrorKind::FileMissing, IntegrityErrorKind::Changed]
    );
    assert_eq!(find(folder.path(), "t").len(), 1_000);
    fs::rename(&other, &path).unwrap();

    let removed = [&sound[..place(4)], &sound[place(5)..]].concat();
    fs::write(&path, &removed).unwrap();
    let problems = verify(&*storage(folder.path()), &VerifyOptions::default())
        .unwrap()
        .problems;
    assert_eq!(
        (problems.len(), problems[0].kind),
        (1, IntegrityErrorKind::Gap)
    );
    assert_eq!(problems[0].at, places[4]);
}

#[test]
fn the_oldest_records_go_when_the_trail_is_too_large_or_too_old() {
    let folder = tempfile::tempdir().unwrap();
    let small = TrailRetention {
        max_bytes: 50_000,
        ..LIMITS
    };
    write(
        folder.path(),
        (0..10_000).map(|n| record(n, "t", MessageOutcome::Delivered)),
        small,
    );
    let size: u64 = fs::read_dir(folder.path())
        .unwrap()
        .map(Result::unwrap)
        .filter(|file| file.path().extension().is_some())
        .map(|file| file.metadata().unwrap().len())
        .sum();
    assert!((40_000..=50_000).contains(&size), "{size}");
    let left = verify(&*storage(folder.path()), &VerifyOptions::default()).unwrap();
    assert!(left.problems.is_empty(), "{:?}", left.problems);
    let newest = START + 9_999 + 1;
    assert_eq!(left.span.unwrap().1.as_millis(), newest);

    let short = TrailRetention {
        keep: Duration::from_secs(16),
        ..LIMITS
    };
    // Each record is in a file of its own. A file is deleted when its records are too old.
    for n in [30_000, 50_000, 60_000] {
        write(
            folder.path(),
            [record(n, "t", MessageOutcome::Delivered)],
            short,
        );
    }
    assert_eq!(
        verify(&*storage(folder.path()), &VerifyOptions::default())
            .unwrap()
            .records,
        2
    );
}

#[test]
fn a_failed_write_is_repeated_and_harms_nothing_before_it() {
    let folder = tempfile::tempdir().unwrap();
    let inner = folder.path().join("trail");
    write(&inner, [record(0, "t", MessageOutcome::Delivered)], LIMITS);
    let clock: Arc<dyn Clock> = Arc::new(ManualClock::new(Timestamp::from_millis(START + 50)));
    let (trail, keeper) =
        Trail::open(storage(&inner), LIMITS, AuditOptions::default(), clock).unwrap();
    let aside = folder.path().join("aside");
    fs::rename(&inner, &aside).unwrap();
    // The current file is deleted, and no other one can be created.
    let current = *numbers(&aside).last().unwrap();
    fs::remove_file(file(&aside, current)).unwrap();
    fs::write(&inner, "no folder").unwrap();
    trail.record(&message(), || record(1, "t", MessageOutcome::Delivered));
    assert!(!block_on(trail.flush()));
    assert!(trail.problem().is_some());
    fs::remove_file(&inner).unwrap();
    fs::rename(&aside, &inner).unwrap();
    trail.record(&message(), || record(2, "t", MessageOutcome::Delivered));
    // The first attempt finds out that the file is gone.
    assert!(block_on(trail.flush()) || block_on(trail.flush()));
    assert_eq!(trail.problem(), None);
    drop(keeper);
    assert_eq!(find(&inner, "t"), [2, 1, 0]);
    let verified = verify(&*storage(&inner), &VerifyOptions::default()).unwrap();
    assert_eq!((verified.lost, verified.problems), (0, Vec::new()));
}

#[test]
fn a_file_whose_only_block_was_changed_is_kept_and_named() {
    for is_length in [true, false] {
        let folder = tempfile::tempdir().unwrap();
        let run = |n| {
            write(
                folder.path(),
                [record(n, "t", MessageOutcome::Delivered)],
                LIMITS,
            );
        };
        run(0);
        let path = file(folder.path(), START);
        let mut changed = fs::read(&path).unwrap();
        let last = changed.len() - 1;
        changed[if is_length { segment::HEADER } else { last }] ^= 1;
        fs::write(&path, &changed).unwrap();
        run(1_000);
        assert_eq!(fs::read(&path).unwrap(), changed);
        let problems = verify(&*storage(folder.path()), &VerifyOptions::default())
            .unwrap()
            .problems;
        let kinds: Vec<_> = problems.iter().map(|problem| problem.kind).collect();
        assert_eq!(kinds, [IntegrityErrorKind::Changed]);
    }
}

#[test]
fn a_search_says_when_nothing_was_recorded_and_why() {
    let folder = tempfile::tempdir().unwrap();
    let open = |millis| {
        let clock: Arc<dyn Clock> = Arc::new(ManualClock::new(Timestamp::from_millis(millis)));
        Trail::open(
            storage(folder.path()),
            LIMITS,
            AuditOptions::default(),
            clock,
        )
        .unwrap()
    };
    let gaps = |is_written, query: &TrailQuery| {
        let found = Trail::reading(storage(folder.path()), is_written).search(query, 10);
        let gaps = found.unwrap().gaps.into_iter();
        let millis = |at: Timestamp| at.as_millis().cast_signed() - START.cast_signed();
        gaps.map(|gap| {
            (
                millis(gap.from),
                gap.to.map(millis),
                gap.cause == GapCause::Killed,
            )
        })
        .collect::<Vec<_>>()
    };
    let all = TrailQuery::default();
    // Dropping a writer leaves the same files as a kill.
    let killed = |millis| {
        let now = Timestamp::from_millis(millis);
        drop(
            TrailWriter::open(storage(folder.path()), LIMITS, AuditOptions::default(), now)
                .unwrap(),
        );
    };
    killed(START - 9);
    assert_eq!(gaps(false, &all), [(-9, None, true)]);
    let (trail, keeper) = open(START);
    trail.record(&message(), || record(0, "t", MessageOutcome::Delivered));
    drop(keeper);
    let first = (-9, Some(0), true);
    assert_eq!(gaps(false, &all), [(0, None, false), first]);

    // A run without messages leaves no file.
    let (_, keeper) = open(START + 1_000);
    drop(keeper);
    assert_eq!(gaps(false, &all), [(0, None, false), first]);

    killed(START + 2_000);
    let (trail, keeper) = open(START + 3_000);
    assert_eq!(gaps(true, &all), [(0, Some(3_000), true), first]);
    trail.record(&message(), || record(3_001, "t", MessageOutcome::Delivered));
    drop(keeper);
    assert_eq!(find(folder.path(), "t"), [3_001, 0]);
    let later = TrailQuery {
        since: Some(Timestamp::from_millis(START + 3_001)),
        ..TrailQuery::default()
    };
    assert_eq!(gaps(true, &later), []);
}

#[test]
fn files_with_other_names_are_left_alone() {
    let folder = tempfile::tempdir().unwrap();
    let run = |n| {
        write(
            folder.path(),
            [record(n, "t", MessageOutcome::Delivered)],
            LIMITS,
        );
    };
    run(0);
    let path = file(folder.path(), START);
    for name in ["7.trail", "18446744073709551615.trail", "notes.txt"] {
        fs::copy(&path, folder.path().join(name)).unwrap();
    }
    fs::create_dir(file(folder.path(), 9)).unwrap();
    run(1);
    assert_eq!(find(folder.path(), "t"), [1, 0]);
    assert_eq!(
        verify(&*storage(folder.path()), &VerifyOptions::default())
            .unwrap()
            .problems,
        []
    );
    assert!(folder.path().join("7.trail").exists());
}

#[test]
fn a_trail_that_somebody_deletes_goes_on_in_a_new_file() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path().join("trail");
    let clock: Arc<dyn Clock> = Arc::new(ManualClock::new(Timestamp::from_millis(START)));
    let (trail, _keeper) =
        Trail::open(storage(&folder), LIMITS, AuditOptions::default(), clock).unwrap();
    for n in 0..2 {
        trail.record(&message(), || record(n, "t", MessageOutcome::Delivered));
        block_on(trail.flush());
        assert_eq!(find(&folder, "t"), [n]);
        fs::remove_dir_all(&folder).unwrap();
    }
    trail.record(&message(), || record(2, "t", MessageOutcome::Delivered));
    block_on(trail.flush());
    let current = file(&folder, *numbers(&folder).last().unwrap());
    fs::File::create(&current).unwrap();
    trail.record(&message(), || record(3, "t", MessageOutcome::Delivered));
    block_on(trail.flush());
    assert_eq!(find(&folder, "t"), [3], "the file was emptied");
}
