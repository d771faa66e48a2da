//! A search is complete, or says what it could not search.

use super::*;

const DAY: u64 = 86_400_000;

/// One run that begins and ends properly, with message `n`.
fn run(folder: &Path, n: u64) -> TrailRecord {
    let record = record(n, "t", MessageOutcome::Delivered);
    let mut writer = TrailWriter::open(
        storage(folder),
        LIMITS,
        AuditOptions::default(),
        record.received(),
    )
    .unwrap();
    writer.write(vec![record.clone()], 0, record.ended).unwrap();
    writer.end(0, record.ended).unwrap();
    record
}

fn since(n: u64) -> TrailQuery {
    TrailQuery {
        since: Some(Timestamp::from_millis(START + n)),
        ..TrailQuery::default()
    }
}

fn records(found: SearchResult) -> Vec<TrailRecord> {
    found.records.into_iter().map(|(_, it)| it).collect()
}

/// The gaps in which records are missing for certain, or may be.
fn losses(folder: &Path, query: &TrailQuery) -> Vec<TrailGap> {
    let mut gaps = search(folder, query).gaps;
    gaps.retain(|gap| gap.cause != GapCause::Stopped);
    gaps
}

#[test]
fn a_start_with_a_wrong_clock_hides_no_message() {
    for wrong in [DAY, 3 * DAY] {
        for has_catalog in [true, false] {
            let folder = tempfile::tempdir().unwrap();
            let all = [2 * DAY, 2 * DAY + 1_000, wrong, 2 * DAY + 2_000];
            let all = all.map(|n| run(folder.path(), n));
            if !has_catalog {
                fs::remove_file(folder.path().join("catalog")).unwrap();
            }
            for record in &all {
                let by_id = TrailQuery {
                    ids: vec![record.id],
                    ..TrailQuery::default()
                };
                let found = records(search(folder.path(), &by_id));
                assert_eq!(found, std::slice::from_ref(record));
                let n = record.received().as_millis() - START;
                assert!(records(search(folder.path(), &since(n))).contains(record));
            }
        }
    }
}

#[test]
fn a_message_that_was_redriven_while_the_clock_was_behind_is_found_by_its_first_id() {
    let folder = tempfile::tempdir().unwrap();
    let first = run(folder.path(), DAY);
    let mut redriven = record(0, "t", MessageOutcome::Delivered);
    redriven.cause = Some(first.id);
    write(folder.path(), [redriven.clone()], LIMITS);
    run(folder.path(), DAY + 9);
    let by_id = TrailQuery {
        ids: vec![first.id],
        ..TrailQuery::default()
    };
    assert_eq!(records(search(folder.path(), &by_id)), [redriven, first]);
}

#[test]
fn a_deleted_or_shortened_file_is_a_named_gap_also_after_a_restart() {
    let harms: [fn(&Path); 3] = [
        |path| fs::remove_file(path).unwrap(),
        |path| fs::write(path, "").unwrap(),
        |path| fs::write(path, &fs::read(path).unwrap()[..segment::HEADER]).unwrap(),
    ];
    for (harm, at) in harms.iter().flat_map(|it| [(it, 0), (it, 1), (it, 2)]) {
        let folder = tempfile::tempdir().unwrap();
        let all = [0, 1_000, 2_000].map(|n| run(folder.path(), n));
        assert_eq!(losses(folder.path(), &TrailQuery::default()), []);
        let path = file(folder.path(), numbers(folder.path())[at]);
        harm(&path);
        let expected = [TrailGap {
            from: all[at].received(),
            to: Some(all[at].ended),
            cause: GapCause::Deleted(path.display().to_string()),
        }];
        assert_eq!(losses(folder.path(), &TrailQuery::default()), expected);
        run(folder.path(), 3_000);
        assert_eq!(losses(folder.path(), &TrailQuery::default()), expected);
        assert_eq!(find(folder.path(), "t").len(), 3);
        assert_eq!(losses(folder.path(), &since(2_500)), []);
        assert_eq!(visit(&*storage(folder.path()), |_| true).unwrap(), 1);
    }
}

#[test]
fn the_chain_shows_a_deleted_file_that_the_catalog_does_not_list() {
    let folder = tempfile::tempdir().unwrap();
    let all = [0, 1_000, 2_000].map(|n| run(folder.path(), n));
    fs::remove_file(file(folder.path(), START + 1_000)).unwrap();
    fs::write(folder.path().join("catalog"), "damaged").unwrap();
    let gaps = losses(folder.path(), &TrailQuery::default());
    let periods: Vec<_> = gaps.iter().map(|gap| (gap.from, gap.to)).collect();
    assert_eq!(periods, [(all[0].ended, Some(all[2].received()))]);
}

#[test]
fn i30_a_time_before_the_trail_and_its_retention_is_a_gap() {
    let folder = tempfile::tempdir().unwrap();
    let first = run(folder.path(), 1_000);
    let before = TrailGap::until(first.received(), GapCause::BeforeBeginning);
    assert_eq!(losses(folder.path(), &since(0)), [before]);
    run(folder.path(), 8 * DAY);
    let deleted = TrailGap::until(first.ended, GapCause::Retention);
    assert_eq!(losses(folder.path(), &since(0)), [deleted]);
    assert_eq!(losses(folder.path(), &since(DAY)), []);
}

#[test]
fn i30_the_record_of_an_older_message_does_not_move_the_beginning_of_the_trail() {
    let folder = tempfile::tempdir().unwrap();
    let [imported, first] = [1_000, DAY].map(|n| record(n, "t", MessageOutcome::Delivered));
    let (begun, now) = (first.received(), first.ended);
    let options = AuditOptions::default();
    let mut writer = TrailWriter::open(storage(folder.path()), LIMITS, options, begun).unwrap();
    writer.write(vec![first], 0, now).unwrap();
    writer.write(vec![imported], 0, now).unwrap();
    writer.end(0, now).unwrap();
    run(folder.path(), DAY + 1_000);
    let before = TrailGap::until(begun, GapCause::BeforeBeginning);
    assert_eq!(losses(folder.path(), &since(2_000)), [before]);
}

#[test]
fn events_are_durable_in_the_chain_and_read_back_in_order() {
    let folder = tempfile::tempdir().unwrap();
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(START)));
    let mut written = Vec::new();
    for _ in 0..2 {
        let (trail, _thread) = Trail::open(
            storage(folder.path()),
            LIMITS,
            AuditOptions::default(),
            clock.clone(),
        )
        .unwrap();
        for n in 0..3 {
            clock.advance(Duration::from_secs(1));
            trail.record(&message(), || record(n, "t", MessageOutcome::Delivered));
            written.push(format!("event {}", written.len()).into_bytes());
            block_on(trail.record_event(written.last().unwrap().clone())).unwrap();
            let events = events::read(&*storage(folder.path()), None).unwrap();
            assert_eq!(events, (written.clone(), 0));
        }
    }
    let trail = Trail::reading(storage(folder.path()), false);
    let since = Some(Timestamp::from_millis(START + 3_000));
    assert_eq!(
        events::read(&*storage(folder.path()), since)
            .unwrap()
            .0
            .len(),
        4
    );
    assert!(block_on(trail.record_event(Vec::new())).is_err());
    let verified = verify(&*storage(folder.path()), &VerifyOptions::default()).unwrap();
    assert_eq!((verified.records, verified.problems), (6, Vec::new()));
}
