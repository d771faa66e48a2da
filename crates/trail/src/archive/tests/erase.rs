use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use proptest::prelude::*;

use super::*;
use crate::{BlockReplacement, TrailPosition};

fn erase(archive: &Archive, mut selects: impl FnMut(&ArchivedMessage) -> bool) -> ErasedPart {
    let mut sum = ErasedPart::default();
    let mut add = |part: ErasedPart| {
        sum.erased += part.erased;
        sum.damaged += part.damaged;
        ControlFlow::Continue(())
    };
    (archive.erase(&ArchiveQuery::default(), false, &mut selects, &mut add)).unwrap();
    sum
}

fn segments(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(folder).unwrap().map(|it| it.unwrap().path());
    let paths = paths.filter(|path| path.extension() == Some("trail".as_ref()));
    paths
        .map(|it| (it.clone(), fs::read(it).unwrap()))
        .collect()
}

/// The files of all overflows.
fn overflows(folder: &Path) -> Vec<PathBuf> {
    let paths = |folder| fs::read_dir(folder).unwrap().map(|it| it.unwrap().path());
    let folders = paths(folder.to_owned()).filter(|path| path.is_dir());
    folders.flat_map(paths).collect()
}

/// Whether the files have this text, as it is or in any frame of Zstandard.
fn has_text(folder: &Path, text: &str) -> bool {
    let has = |bytes: &[u8]| memchr::memmem::find(bytes, text.as_bytes()).is_some();
    let overflows = overflows(folder)
        .into_iter()
        .map(|it| fs::read(it).unwrap());
    segments(folder).into_values().chain(overflows).any(|file| {
        let mut frames = memchr::memmem::find_iter(&file, &[0x28, 0xb5, 0x2f, 0xfd]);
        has(&file)
            || frames.any(|at| {
                let length = zstd_safe::find_frame_compressed_size(&file[at..]).unwrap();
                let mut bytes = Vec::with_capacity(4 << 20);
                zstd_safe::decompress(&mut bytes, &file[at..at + length]).unwrap();
                has(&bytes)
            })
    })
}

fn order(customer: u32, number: u32) -> Message {
    let topic = Topic::parse(&format!("orders/topic-of-{customer}.")).unwrap();
    let payload = format!(r#"{{"name":"name-of-{customer}.","order":{number}}}"#);
    let mut message = Message::new(topic, payload);
    if number.is_multiple_of(3) {
        let header = format!("header-of-{customer}.");
        message.properties.user_properties.push("customer", &header);
    }
    message
}

fn is_of(customer: u32) -> impl Fn(&ArchivedMessage) -> bool {
    move |it| it.message.topic == order(customer, 0).topic
}

fn all(site: &Site) -> Vec<(TrailPosition, ArchivedMessage)> {
    let (messages, gaps) = site.read(&oldest_first());
    assert_eq!(gaps, []);
    messages
}

#[test]
fn an_erased_message_is_in_no_block_and_all_others_keep_their_positions() {
    let site = Site::new(DAY);
    // Blocks that are stored as they are and compressed ones, in closed segments and the open one.
    for size in [1, 2, 7, 40, 3_000, 1, 500] {
        for number in 0..size {
            site.keep(order(number % 7, number));
        }
        site.block(0..0, Duration::from_secs(2_000));
    }
    let mut expected = all(&site);
    for customer in [0, 4] {
        let texts = ["topic", "name", "header"].map(|it| format!("{it}-of-{customer}."));
        assert!(texts.iter().all(|it| has_text(site.folder.path(), it)));
        let before = expected.len();
        expected.retain(|(_, it)| !is_of(customer)(it));
        let erased = erase(&site.archive, is_of(customer));
        assert_eq!(erased.erased, (before - expected.len()) as u64);
        assert_eq!(all(&site), expected);
        assert!(!texts.iter().any(|it| has_text(site.folder.path(), it)));
    }
    site.block(0..2, Duration::ZERO);
    assert_eq!(all(&site).len(), expected.len() + 2, "the writer goes on");
}

#[test]
fn a_scan_that_began_before_an_erasure_sees_no_damage() {
    let site = Site::new(DAY);
    for block in 0..60 {
        for customer in 0..9 {
            site.keep(order(customer, block));
        }
        site.block(0..0, Duration::from_secs(1));
    }
    for oldest_first in [true, false] {
        let query = ArchiveQuery {
            oldest_first,
            ..ArchiveQuery::default()
        };
        let mut scan = site.archive.scan(&query).unwrap();
        for turn in 0..4 {
            for _ in 0..15 {
                assert_eq!(scan.next_block().unwrap().unwrap().gap, None);
            }
            let erased = erase(&site.archive, is_of(turn + 4 * u32::from(oldest_first)));
            assert_eq!(erased.erased, 60);
        }
    }
}

#[test]
fn a_kill_at_any_byte_of_an_erasure_leaves_the_old_block_or_the_new_one() {
    let site = Site::new(DAY);
    site.block(0..3, Duration::ZERO);
    let start = segments(site.folder.path()).pop_first().unwrap().1.len();
    site.block(3..6, Duration::ZERO);
    let (path, old) = segments(site.folder.path()).pop_first().unwrap();
    erase(&site.archive, |it| *it.message.payload == *b"4");
    let new = fs::read(&path).unwrap();
    let block = BlockReplacement {
        at: start as u64,
        old_prefix: Vec::new(),
        overflow: Vec::new(),
        bytes: new[start..].to_vec(),
    };
    let storage = TrailFolder::new(site.folder.path());
    let number = storage.catalog().unwrap().segments[0].number;
    storage.prepare(number, &[block]).unwrap();
    let prepared = fs::read(site.folder.path().join("replacement")).unwrap();

    let after_kill = |replacement: &[u8], segment: &[u8]| {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("replacement"), replacement).unwrap();
        fs::write(folder.path().join(path.file_name().unwrap()), segment).unwrap();
        let site = Site::in_folder(folder, DAY);
        assert!(!site.folder.path().join("replacement").exists());
        site.numbers(&oldest_first())
    };
    for length in 0..prepared.len() {
        assert_eq!(after_kill(&prepared[..length], &old), [0, 1, 2, 3, 4, 5]);
    }
    for written in start..=new.len() {
        let torn = [&new[..written], &old[written..]].concat();
        assert_eq!(after_kill(&prepared, &torn), [0, 1, 2, 3, 5], "{written}");
    }
}

#[test]
fn a_damaged_block_is_counted_and_stays_as_it_is() {
    let site = Site::new(DAY);
    site.block(0..3, Duration::ZERO);
    let (path, mut damaged) = segments(site.folder.path()).pop_first().unwrap();
    *damaged.last_mut().unwrap() ^= 1;
    fs::write(&path, &damaged).unwrap();
    site.block(3..6, Duration::ZERO);
    let erased = erase(&site.archive, |_| true);
    assert_eq!((erased.erased, erased.damaged), (3, 1));
    assert!(fs::read(&path).unwrap().starts_with(&damaged));
}

#[test]
fn a_short_reading_is_erased_from_a_burst_of_any_size_on_one_topic() {
    let site = Site::new(DAY);
    for size in (1..40).chain([100, 1_000, 8_000]) {
        for number in 0..size {
            let reading = format!("{}.{}", 10 + number * 7 % 19, number * 3 % 10);
            site.keep(Message::new(Topic::parse("t").unwrap(), reading));
        }
        site.block(0..0, Duration::from_secs(1));
    }
    let mut expected = all(&site);
    for reading in ["17.3", "24.6"] {
        assert!(has_text(site.folder.path(), reading));
        erase(&site.archive, |it| it.message.payload == reading);
        expected.retain(|(_, it)| it.message.payload != reading);
        assert_eq!(all(&site), expected);
        assert!(!has_text(site.folder.path(), reading));
    }
}

#[test]
fn a_block_that_grows_has_an_overflow_which_is_erased_from_and_deleted_with_its_segment() {
    let site = Site::new(DAY);
    for _ in 0..2_000 {
        site.keep(order(1, 1));
    }
    site.block(0..0, Duration::ZERO);
    let mut expected = all(&site);
    // All messages are the same and came in one millisecond, so they take no room, but their marks do.
    for below in [64, 128] {
        let selects = |it: &ArchivedMessage| blake3::hash(&it.id.to_bytes()).as_bytes()[0] < below;
        erase(&site.archive, selects);
        expected.retain(|(_, it)| !selects(it));
        assert_eq!(all(&site), expected);
    }
    // On a busy machine, the writer makes several blocks of these messages.
    let overflow = overflows(site.folder.path()).pop().unwrap();
    let intact = fs::read(&overflow).unwrap();
    fs::write(&overflow, &intact[1..]).unwrap();
    assert!(matches!(
        site.read(&oldest_first()).1[0].cause,
        GapCause::Damaged(_)
    ));
    assert_eq!(erase(&site.archive, |_| true).damaged, 1);
    fs::write(&overflow, intact).unwrap();
    erase(&site.archive, |_| true);
    assert!(all(&site).is_empty() && !has_text(site.folder.path(), "name-of-1."));

    for hour in 0..30 {
        site.block(hour..hour + 1, Duration::from_secs(3_600));
    }
    assert!(!overflow.parent().unwrap().exists());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn any_erasure_leaves_exactly_the_other_messages(
        messages in prop::collection::vec((prop::collection::vec(any::<u8>(), 0..40), 0..3_u8), 1..60),
    ) {
        let site = Site::new(DAY);
        let mut turns = BTreeMap::new();
        for ((payload, turn), number) in messages.into_iter().zip(0..) {
            let message = Message { payload: payload.into(), ..order(number, number) };
            turns.insert(site.keep(message).id, turn);
        }
        site.block(0..0, Duration::ZERO);
        let mut expected = all(&site);
        for turn in 0..2 {
            erase(&site.archive, |it| turns[&it.id] == turn);
            expected.retain(|(_, it)| turns[&it.id] != turn);
            prop_assert_eq!(&all(&site), &expected);
        }
    }
}
