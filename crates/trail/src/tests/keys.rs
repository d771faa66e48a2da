//! Searching by key and by digest.

use super::*;

fn by_key(key: &str) -> TrailQuery {
    TrailQuery {
        key: Some(key.to_owned()),
        ..TrailQuery::default()
    }
}

#[test]
fn each_record_has_the_digest_and_the_key_of_its_payload_whichever_thread_reads_it() {
    let folder = tempfile::tempdir().unwrap();
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(START)));
    let audit = AuditOptions::default();
    let (plain, _thread) = Trail::open(storage(folder.path()), LIMITS, audit, clock).unwrap();
    plain.limit_memory(bridge_core::MemoryBudget::new(0));
    let keyed = plain.with_key(Some(TrailKey::parse(".id").unwrap()));
    let mut expected = std::collections::HashMap::new();
    // The last size is more than may wait for the writer thread.
    let sizes = [0, 100, 2_000, 300_000, 600_000, 10, 3 << 20];
    for (n, size) in (0..28).zip(sizes.into_iter().cycle()) {
        let mut message = message();
        message.payload = format!(r#"{{"id": {n}}}{}"#, " ".repeat(size)).into();
        let record = record(n, "t", MessageOutcome::Delivered);
        let (trail, key) = if n % 2 == 0 {
            (&keyed, Some(n.to_string()))
        } else {
            (&plain, None)
        };
        expected.insert(record.id, (PayloadDigest::of(&message.payload), key));
        trail.record(&message, || record);
    }
    assert!(block_on(plain.flush()));
    let found = plain.search(&TrailQuery::default(), 100).unwrap();
    let found = found
        .records
        .into_iter()
        .map(|(_, it)| (it.id, (it.digest, it.key)));
    assert_eq!(expected, found.collect());
}

#[test]
fn a_message_is_found_by_its_key_and_by_its_payload() {
    let folder = tempfile::tempdir().unwrap();
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(START)));
    let (trail, _thread) = Trail::open(
        storage(folder.path()),
        LIMITS,
        AuditOptions::default(),
        clock,
    )
    .unwrap();
    let long = "x".repeat(300);
    let mut message = message();
    message.payload = r#"{"order": {"id": 4711}}"#.into();
    message.properties.user_properties = vec![("id".to_owned(), long.clone())].into();
    for (n, setting) in [(0, ".order.id"), (1, "id"), (2, "other")] {
        let trail = trail.with_key(TrailKey::parse(setting).ok());
        trail.record(&message, || record(n, "t", MessageOutcome::Delivered));
    }
    trail.record(&super::message(), || {
        record(3, "t", MessageOutcome::Delivered)
    });
    assert!(block_on(trail.flush()));
    let times = |query: &TrailQuery| -> Vec<u64> {
        let found = search(folder.path(), query).records.into_iter();
        found
            .map(|(_, it)| it.received().as_millis() - START)
            .collect()
    };
    assert_eq!(times(&by_key("4711")), [0]);
    assert_eq!(times(&by_key(&long)), [1]);
    assert!(times(&by_key("471")).is_empty());
    let by_digest = TrailQuery {
        digest: Some(PayloadDigest::of(&message.payload)),
        ..TrailQuery::default()
    };
    assert_eq!(times(&by_digest), [2, 1, 0]);
}

#[test]
fn a_search_by_key_reads_no_records_of_a_file_without_the_key() {
    let folder = tempfile::tempdir().unwrap();
    let all = (0..3_000).map(|n| TrailRecord {
        key: Some(format!("ORDER-{n}")),
        ..record(n, "t", MessageOutcome::Delivered)
    });
    let small = TrailRetention {
        max_bytes: 200_000,
        ..LIMITS
    };
    write(folder.path(), all, small);
    assert!(numbers(folder.path()).len() > 2);
    for n in (0..3_000).step_by(97) {
        let found = search(folder.path(), &by_key(&format!("ORDER-{n}")));
        assert_eq!(found.records.len(), 1, "{n}");
    }
    // A search that reads the records of the first file meets this damage.
    let path = file(folder.path(), START);
    let mut bytes = fs::read(&path).unwrap();
    bytes[200] ^= 1;
    fs::write(&path, bytes).unwrap();
    let damaged = |key| search(folder.path(), &by_key(key)).damaged;
    assert_eq!((damaged("ORDER-1"), damaged("ORDER-2999")), (1, 0));
}

#[test]
fn a_payload_may_begin_with_a_byte_order_mark() {
    let pointer = bridge_core::JsonPath::parse(".id").unwrap();
    let key = key::in_payload(&pointer, "\u{feff}{\"id\":7}".as_bytes());
    assert_eq!(key.as_deref(), Some("7"));
}
