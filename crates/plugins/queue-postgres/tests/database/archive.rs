//! Erasing from the archive that replicas share.

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Clock as _, MemoryBudget, Message, MessageId, Name, StoredMessage, SystemClock, Topic,
};
use bridge_net::keys::Password;
use bridge_postgres::PostgresSettings;
use bridge_queue_postgres::PostgresTrail;
use bridge_testkit::Postgres;
use bridge_trail::{
    Archive, ArchiveQuery, ArchivedMessage, ReceiveKind, Trail, TrailRetention, TrailThread,
};
use futures_executor::block_on;
use tokio::runtime::Runtime;

fn replica(server: &Postgres, name: &str) -> (Archive, TrailThread) {
    let settings = PostgresSettings::parse(&server.url()).unwrap();
    let settings = settings.with_password(Password::File(server.password_file()));
    let storage = PostgresTrail::archive(settings, "plant").unwrap();
    let limits = TrailRetention {
        keep: Duration::from_secs(86_400),
        max_bytes: 1 << 30,
    };
    let storage = Arc::new(storage.written_by(name, name, None));
    let clock = Arc::new(SystemClock::new());
    Archive::open(
        storage,
        limits,
        MemoryBudget::default(),
        &Trail::default(),
        clock,
    )
    .unwrap()
}

/// Writes one block. A few messages are not compressed.
fn write(archive: &Archive, payloads: &[&'static str]) {
    let now = SystemClock::new().wall();
    for payload in payloads {
        let session = Name::parse("s").unwrap();
        let message = Message::new(Topic::parse("t").unwrap(), *payload);
        let stored = StoredMessage::new(MessageId::new(now, [1; 10]), session, now, message);
        archive.keep(&stored, &stored.session, ReceiveKind::Published);
    }
    assert!(block_on(archive.flush()));
}

fn erase(archive: &Archive, mut selects: impl FnMut(&[u8]) -> bool) -> io::Result<()> {
    let mut selects = |it: &ArchivedMessage| selects(&it.message.payload);
    let mut go_on = |_| ControlFlow::Continue(());
    archive.erase(&ArchiveQuery::default(), false, &mut selects, &mut go_on)
}

fn payloads(archive: &Archive) -> Vec<String> {
    let (query, mut all) = (ArchiveQuery::default(), Vec::new());
    let mut scan = archive.scan(&query).unwrap();
    while let Some(block) = scan.next_block().unwrap() {
        assert_eq!(block.gap, None);
        let messages = block.messages.iter().map(|(_, it)| &it.message.payload);
        all.extend(messages.map(|it| String::from_utf8_lossy(it).into_owned()));
    }
    all.sort();
    all
}

#[test]
fn a_replica_erases_from_the_open_segments_of_all_and_brings_back_nothing_that_another_has_erased()
{
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let rows_with = |text: &str| {
        let query = format!(
            "SELECT count(*) FROM bridge_trail_block WHERE position('{text}' IN bytes) > 0"
        );
        runtime.block_on(server.sql(&query)).trim().to_owned()
    };
    let ((one, _first), (other, _second)) = (replica(&server, "one"), replica(&server, "other"));
    write(&one, &["Ada Lovelace", "Niklaus Wirth"]);
    write(&other, &["Ada Lovelace", "Grace Hopper", "Ken Thompson"]);
    assert_eq!(rows_with("Ada Lovelace"), "2");
    erase(&one, |it| it == b"Ada Lovelace").unwrap();
    assert_eq!(rows_with("Ada Lovelace"), "0");
    write(&other, &["Tony Hoare"]);

    // The other replica replaces the block after this one has read it.
    let raced = erase(&one, |it| {
        let is_selected = it == b"Ken Thompson";
        if is_selected {
            erase(&other, |it| it == b"Grace Hopper").unwrap();
        }
        is_selected
    });
    assert!(raced.unwrap_err().to_string().contains("another replica"));
    erase(&one, |it| it == b"Ken Thompson").unwrap();
    assert_eq!(
        [rows_with("Grace Hopper"), rows_with("Ken Thompson")],
        ["0", "0"]
    );
    assert_eq!(payloads(&other), ["Niklaus Wirth", "Tony Hoare"]);

    // These messages take no room, but the marks of erased ones do.
    write(&other, &["again"; 1_000]);
    let mut left = 1_000;
    for _ in 0..2 {
        let mut number = 0_u32;
        let selects = |it: &[u8]| {
            number += 1;
            let is_selected = it == b"again" && number.is_multiple_of(3);
            left -= usize::from(is_selected);
            is_selected
        };
        erase(&one, selects).unwrap();
        assert_eq!(payloads(&other).len(), left + 2);
        let overflows = "SELECT count(*) FROM bridge_trail_block WHERE position < 0";
        assert_eq!(runtime.block_on(server.sql(overflows)).trim(), "1");
    }
    erase(&one, |it| it == b"again").unwrap();
    write(&other, &["Barbara Liskov"]);
    assert_eq!(
        (rows_with("again").as_str(), payloads(&one).len()),
        ("0", 3)
    );
}
