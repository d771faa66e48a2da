mod check;
mod erase;

use std::fs;
use std::time::Duration;

use bridge_core::{ManualClock, Message, MessageIds, QoS, Topic};
use futures_executor::block_on;
use tempfile::TempDir;

use super::*;
use crate::{ArchivedMessage, TextSearch, TrailFolder};

const DAY: TrailRetention = TrailRetention {
    keep: Duration::from_secs(86_400),
    max_bytes: 1 << 30,
};

struct Site {
    folder: TempDir,
    clock: Arc<ManualClock>,
    ids: MessageIds,
    archive: Archive,
    _thread: TrailThread,
}

impl Site {
    fn new(limits: TrailRetention) -> Self {
        Self::in_folder(tempfile::tempdir().unwrap(), limits)
    }

    fn in_folder(folder: TempDir, limits: TrailRetention) -> Self {
        let clock = Arc::new(ManualClock::new(Timestamp::from_millis(1_800_000_000_000)));
        let storage = Arc::new(TrailFolder::new(folder.path()));
        let (archive, thread) = Archive::open(
            storage,
            limits,
            MemoryBudget::new(0),
            &Trail::default(),
            clock.clone(),
        )
        .unwrap();
        Self {
            folder,
            clock,
            ids: MessageIds::new([7; 10]),
            archive,
            _thread: thread,
        }
    }

    fn keep(&self, message: Message) -> StoredMessage {
        let (now, session) = (self.clock.wall(), Name::parse("plant").unwrap());
        let stored = StoredMessage::new(self.ids.next(now), session, now, message);
        self.archive
            .keep(&stored, &stored.session, ReceiveKind::Published);
        stored
    }

    /// Writes one block with these numbers, and lets the time pass.
    fn block(&self, numbers: std::ops::Range<u32>, then: Duration) {
        for number in numbers {
            self.keep(Message::new(Topic::parse("t").unwrap(), number.to_string()));
        }
        assert!(block_on(self.archive.flush()));
        self.clock.advance(then);
    }

    fn read(
        &self,
        query: &ArchiveQuery,
    ) -> (Vec<(crate::TrailPosition, ArchivedMessage)>, Vec<TrailGap>) {
        let (mut scan, mut messages, mut gaps) =
            (self.archive.scan(query).unwrap(), vec![], vec![]);
        while let Some(block) = scan.next_block().unwrap() {
            messages.extend(block.messages);
            gaps.extend(block.gap);
        }
        assert_eq!(scan.percent(), 100);
        (messages, gaps)
    }

    fn numbers(&self, query: &ArchiveQuery) -> Vec<u32> {
        let messages = self.read(query).0.into_iter();
        let number = |payload: &[u8]| str::from_utf8(payload).unwrap().parse().unwrap();
        messages
            .map(|(_, it)| number(&it.message.payload))
            .collect()
    }
}

fn oldest_first() -> ArchiveQuery {
    ArchiveQuery {
        oldest_first: true,
        ..ArchiveQuery::default()
    }
}

#[test]
fn a_message_reads_back_as_it_came_and_is_found_by_payload_topic_or_header() {
    let site = Site::new(DAY);
    let mut message = Message::new(Topic::parse("Boiler/ä").unwrap(), &b"\xff\0ORDER-4711"[..]);
    (message.qos, message.retain) = (QoS::ExactlyOnce, true);
    message.properties.correlation_data = Some("7".into());
    message.properties.user_properties.push("tenant", "acme");
    let stored = site.keep(message);
    site.block(47..48, Duration::ZERO);
    for (text, count) in [
        ("order-4711", 1),
        ("BOILER", 1),
        ("acme", 1),
        ("tenant", 0),
        ("1147", 0),
    ] {
        let text = Some(TextSearch::new(text));
        let (found, _) = site.read(&ArchiveQuery {
            text,
            ..oldest_first()
        });
        assert_eq!(found.len(), count, "{found:?}");
        for (_, it) in found {
            assert_eq!(
                (it.id, it.received, &it.message),
                (stored.id, stored.received, &stored.message)
            );
        }
    }
}

#[test]
fn a_scan_continues_at_any_message_in_both_directions_across_segments() {
    let site = Site::new(DAY);
    for block in 0..6 {
        site.block(block * 3..block * 3 + 3, Duration::from_secs(3_000));
    }
    for oldest_first in [true, false] {
        let query = ArchiveQuery {
            oldest_first,
            ..ArchiveQuery::default()
        };
        let mut all: Vec<_> = (0..18).collect();
        all.sort_by_key(|number| if oldest_first { *number } else { 18 - number });
        assert_eq!(site.numbers(&query), all);
        for (index, (at, _)) in site.read(&query).0.into_iter().enumerate() {
            let rest = ArchiveQuery {
                after: Some(at),
                ..query.clone()
            };
            assert_eq!(site.numbers(&rest), all[index + 1..]);
        }
    }
    let at = |seconds: u64| Some(Timestamp::from_millis(1_800_000_000_000 + seconds * 1_000));
    let period = ArchiveQuery {
        since: at(3_000),
        until: at(9_000),
        ..oldest_first()
    };
    assert_eq!(site.numbers(&period), [3, 4, 5, 6, 7, 8]);
}

#[test]
fn a_damaged_block_costs_that_block_and_is_reported() {
    let site = Site::new(DAY);
    let file = fs::read_dir(site.folder.path())
        .unwrap()
        .flatten()
        .map(|it| it.path());
    let file = file
        .into_iter()
        .find(|it| it.extension() == Some("trail".as_ref()))
        .unwrap();
    let mut ends = Vec::new();
    for block in 0..3 {
        site.block(block * 2..block * 2 + 2, Duration::from_secs(1));
        ends.push(fs::read(&file).unwrap().len());
    }
    let intact = fs::read(&file).unwrap();
    for place in ends[0]..ends[1] {
        let mut bytes = intact.clone();
        bytes[place] ^= 0x10;
        fs::write(&file, bytes).unwrap();
        assert_eq!(site.numbers(&oldest_first()), [0, 1, 4, 5], "at {place}");
        let (_, gaps) = site.read(&ArchiveQuery::default());
        assert!(
            matches!(
                gaps[..],
                [TrailGap {
                    cause: GapCause::Damaged(_),
                    ..
                }]
            ),
            "{gaps:?}"
        );
    }
}

#[test]
fn old_messages_are_deleted_and_the_archive_says_how_far_back_it_reaches() {
    let site = Site::new(DAY);
    for hour in 0..30 {
        site.block(hour..hour + 1, Duration::from_secs(3_600));
    }
    assert!(block_on(site.archive.flush()));
    let first = site.numbers(&oldest_first())[0];
    assert!((4..=6).contains(&first), "{first}");
    let age = site.clock.wall().since(site.archive.begins().unwrap());
    assert!((24..=27).contains(&(age.as_secs() / 3_600)), "{age:?}");
    let (_, gaps) = site.archive.coverage(&oldest_first()).unwrap();
    assert_eq!(gaps[0].cause, GapCause::Retention);
}

#[test]
fn i34_while_the_storage_fails_messages_are_counted_and_later_reported_as_a_gap() {
    let site = Site::new(DAY);
    let away = site.folder.path().with_extension("away");
    fs::rename(site.folder.path(), &away).unwrap();
    fs::write(site.folder.path(), "").unwrap();
    for _ in 0..100 {
        site.keep(Message::new(
            Topic::parse("t").unwrap(),
            vec![b'0'; 100_000],
        ));
    }
    assert!(!block_on(site.archive.flush()) && site.archive.problem().is_some());
    fs::remove_file(site.folder.path()).unwrap();
    fs::rename(&away, site.folder.path()).unwrap();
    assert!(block_on(site.archive.flush()));
    let ((kept, gaps), lost) = (site.read(&oldest_first()), site.archive.lost());
    assert!(lost > 70, "{lost}");
    assert_eq!(kept.len() as u64 + lost, 100);
    let reported = gaps.iter().map(|gap| {
        if let GapCause::Lost(count) = gap.cause {
            count
        } else {
            0
        }
    });
    assert_eq!(reported.sum::<u64>(), lost);
}
