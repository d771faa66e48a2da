//! The trail covers the archive. The forger in these tests knows the format, and lacks only the key.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use super::*;
use crate::segment::{self, BlockReader, HEADER, NextBlock};
use crate::{
    AuditOptions, IntegrityErrorKind as Kind, SigningKey, VerifyOptions, VerifyReport, verify,
};

/// A data folder with a signed trail.
struct Gateway {
    folder: TempDir,
    key: SigningKey,
    clock: Arc<ManualClock>,
    limits: TrailRetention,
    trail_limits: TrailRetention,
}

/// The fields are dropped in this order.
struct Run {
    archive: Archive,
    trail: Trail,
    clock: Arc<ManualClock>,
    _threads: [TrailThread; 2],
}

impl Gateway {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let key = folder.path().join("key");
        fs::write(&key, SigningKey::generate().unwrap().0).unwrap();
        Self {
            key: SigningKey::read(&key).unwrap(),
            clock: Arc::new(ManualClock::new(Timestamp::from_millis(1_800_000_000_000))),
            folder,
            limits: DAY,
            trail_limits: DAY,
        }
    }

    /// With three blocks of two messages.
    fn with_messages(prefix: &str) -> Self {
        let gateway = Self::new();
        let run = gateway.start();
        for block in 0..3 {
            run.write(&[&format!("{prefix}{block}a"), &format!("{prefix}{block}b")]);
        }
        drop(run);
        gateway
    }

    fn storage(&self, name: &str) -> Arc<TrailFolder> {
        Arc::new(TrailFolder::new(self.folder.path().join(name)))
    }

    fn opener(&self) -> Arc<TrailOpener> {
        let (storage, key, clock) = (self.storage("trail"), self.key.clone(), self.clock.clone());
        let limits = self.trail_limits;
        Arc::new(move || {
            let audit = AuditOptions {
                signing_key: Some(key.clone()),
                ..AuditOptions::default()
            };
            Trail::open(storage.clone(), limits, audit, clock.clone())
        })
    }

    fn open_archive(&self, trail: &Trail) -> (Archive, TrailThread) {
        let (memory, clock) = (MemoryBudget::new(0), self.clock.clone());
        Archive::open(self.storage("archive"), self.limits, memory, trail, clock).unwrap()
    }

    fn start(&self) -> Run {
        let (trail, second) = self.opener()().unwrap();
        let (archive, first) = self.open_archive(&trail);
        Run {
            archive,
            trail,
            clock: self.clock.clone(),
            _threads: [first, second],
        }
    }

    fn verify(&self) -> (VerifyReport, Vec<Kind>) {
        let options = VerifyOptions {
            keys: vec![self.key.public()],
            archive: Some(self.storage("archive")),
            ..VerifyOptions::default()
        };
        let report = verify(&*self.storage("trail"), &options).unwrap();
        let kinds = report.problems.iter().map(|it| it.kind).collect();
        (report, kinds)
    }

    /// The numbers of verified, erased and unverified blocks of an archive without problems.
    fn counts(&self) -> (u64, u64, u64) {
        let (report, _) = self.verify();
        assert_eq!(report.problems, []);
        let archive = report.archive.unwrap();
        (archive.verified, archive.erased_blocks, archive.unverified)
    }

    fn first_file(&self) -> PathBuf {
        let storage = self.storage("archive");
        storage.path(storage.catalog().unwrap().segments[0].number)
    }

    /// Changes a text in the first file, with correct checksums. With `rechains`, the hashes are correct too.
    fn forge(&self, old: &str, new: &str, rechains: bool) {
        let storage = self.storage("archive");
        let first = storage.catalog().unwrap().segments.remove(0);
        let mut reader = BlockReader::open(&*storage, &first).unwrap();
        let mut before = reader.header.as_ref().unwrap().before;
        let mut bytes = fs::read(self.first_file()).unwrap()[..HEADER].to_vec();
        while let NextBlock::Block { chain, .. } = reader.next().unwrap() {
            let mut body = reader.body().to_vec();
            if let Some(at) = memchr::memmem::find(&body, old.as_bytes()) {
                body[at..at + new.len()].copy_from_slice(new.as_bytes());
            }
            let chained = segment::frame(before, &body).unwrap();
            before = chained.1;
            let kept = reader.replacement(chain, (body, Vec::new())).unwrap();
            bytes.extend(if rechains { chained.0 } else { kept.bytes });
        }
        fs::write(self.first_file(), bytes).unwrap();
    }
}

impl Run {
    fn write(&self, payloads: &[&str]) {
        write(&self.archive, &self.clock, payloads);
    }

    /// The payloads that a resend would read, and the number of blocks that it leaves out as forged.
    fn read(&self, reads_unverified: bool) -> (String, usize) {
        let (query, written) = (oldest_first(), self.archive.snapshot().unwrap());
        assert!(block_on(self.archive.flush()) && block_on(self.trail.flush()));
        let scan = (self.archive).checked_scan(written, &query, &self.trail, |_| reads_unverified);
        let (mut scan, mut payloads, mut forged) = (scan.unwrap().0, Vec::new(), 0);
        while let Some(block) = scan.next_block().unwrap() {
            let messages = block.messages.into_iter();
            payloads.extend(messages.map(|(_, it)| it.message.payload));
            forged += usize::from(matches!(
                block.gap.map(|it| it.cause),
                Some(GapCause::Forged(_))
            ));
        }
        (String::from_utf8(payloads.join(&b' ')).unwrap(), forged)
    }
}

fn write(archive: &Archive, clock: &ManualClock, payloads: &[&str]) {
    let (ids, session) = (MessageIds::new([7; 10]), Name::parse("plant").unwrap());
    for payload in payloads {
        let message = Message::new(Topic::parse("t").unwrap(), (*payload).to_owned());
        let stored = StoredMessage::new(
            ids.next(clock.wall()),
            session.clone(),
            clock.wall(),
            message,
        );
        archive.keep(&stored, &session, ReceiveKind::Published);
    }
    assert!(block_on(archive.flush()));
    clock.advance(Duration::from_secs(1));
}

fn erase(archive: &Archive, payload: &str) -> io::Result<()> {
    let mut selects = |it: &ArchivedMessage| it.message.payload == payload.as_bytes();
    archive.erase(&ArchiveQuery::default(), false, &mut selects, &mut |_| {
        ControlFlow::Continue(())
    })
}

fn replace_folder(from: &Path, to: &Path) {
    fs::remove_dir_all(to).unwrap();
    fs::rename(from, to).unwrap();
}

#[test]
fn every_block_of_a_bridge_that_stopped_properly_is_verified() {
    let gateway = Gateway::with_messages("m");
    assert_eq!(gateway.counts(), (3, 0, 0));
    let run = gateway.start();
    run.write(&["new"]);
    assert_eq!(
        run.read(false),
        ("m0a m0b m1a m1b m2a m2b new".to_owned(), 0)
    );
}

#[test]
fn a_changed_message_is_noticed_and_never_read_whether_or_not_the_chain_is_computed_anew() {
    for (rechains, kind, left) in [
        (false, Kind::ArchiveChanged, ("m0a m0b m2a m2b", 1)),
        (true, Kind::ArchiveReplaced, ("", 3)),
    ] {
        let gateway = Gateway::with_messages("m");
        gateway.forge("m1a", "EVE", rechains);
        assert_eq!(gateway.verify().1, [kind]);
        let (payloads, forged) = gateway.start().read(true);
        assert_eq!((&*payloads, forged), left);
    }
}

#[test]
fn an_archive_that_is_swapped_for_another_one_is_noticed() {
    // The files of both have the same names.
    let (gateway, other) = (Gateway::with_messages("m"), Gateway::with_messages("x"));
    let archive = |it: &Gateway| it.folder.path().join("archive");
    replace_folder(&archive(&other), &archive(&gateway));
    assert_eq!(gateway.verify().1, [Kind::ArchiveReplaced]);
    assert_eq!(gateway.start().read(true), (String::new(), 3));
    let later = Gateway::new();
    later.clock.advance(Duration::from_secs(60));
    later.start().write(&["x"]);
    replace_folder(&archive(&later), &archive(&gateway));
    let (report, kinds) = gateway.verify();
    assert_eq!(
        (kinds, report.archive.unwrap().unverified),
        (vec![Kind::FileMissing], 1)
    );
    assert_eq!(gateway.start().read(false), (String::new(), 1));
}

#[test]
fn a_removed_end_and_a_block_behind_the_end_are_noticed() {
    let gateway = Gateway::with_messages("m");
    let whole = fs::read(gateway.first_file()).unwrap();
    fs::write(gateway.first_file(), &whole[..whole.len() - 60]).unwrap();
    assert_eq!(gateway.verify().1, [Kind::ArchiveShortened]);
    fs::write(
        gateway.first_file(),
        [&whole[..], &whole[HEADER..]].concat(),
    )
    .unwrap();
    let (report, kinds) = gateway.verify();
    assert!(!kinds.is_empty() && kinds.iter().all(|it| *it == Kind::ArchiveChanged));
    assert_eq!(report.archive.unwrap().verified, 3);
}

#[test]
fn a_recorded_erasure_is_no_forgery_also_offline_and_twice_in_one_block() {
    let gateway = Gateway::with_messages("m");
    erase(&gateway.start().archive, "m1a").unwrap();
    assert_eq!(gateway.counts(), (3, 1, 0));
    let offline = Archive::reading(gateway.storage("archive"), false);
    let offline = offline.with_closed_trail(gateway.opener());
    for payload in ["m1b", "m2b"] {
        erase(&offline, payload).unwrap();
    }
    assert_eq!(gateway.counts(), (3, 2, 0));
    assert_eq!(gateway.start().read(false), ("m0a m0b m2a".to_owned(), 0));
}

#[test]
fn an_erasure_without_a_record_is_noticed_and_one_with_a_record_hides_no_forgery() {
    let gateway = Gateway::with_messages("m");
    erase(&Archive::reading(gateway.storage("archive"), false), "m1a").unwrap();
    assert_eq!(gateway.verify().1, [Kind::ArchiveChanged]);
    let gateway = Gateway::with_messages("m");
    gateway.forge("m1a", "EVE", false);
    erase(&gateway.start().archive, "m1b").unwrap();
    assert_eq!(gateway.verify().1, [Kind::ArchiveChanged]);
    assert!(!gateway.start().read(true).0.contains("EVE"));
}

#[test]
fn nothing_is_erased_while_the_trail_cannot_record_it() {
    let gateway = Gateway::with_messages("m");
    let (archive, thread) = gateway.open_archive(&Trail::failed(&io::Error::other("no disk")));
    let error = erase(&archive, "m1a").unwrap_err().to_string();
    assert!(
        error.contains("the trail cannot record the erasure"),
        "{error}"
    );
    drop(thread);
    assert_eq!(gateway.counts(), (3, 0, 0));
}

#[test]
fn a_block_without_a_record_is_unverified_and_is_read_only_on_request() {
    let gateway = Gateway::new();
    let (archive, thread) = gateway.open_archive(&Trail::default());
    write(&archive, &gateway.clock, &["old"]);
    drop(thread);
    gateway.start().write(&["new"]);
    assert_eq!(gateway.counts(), (1, 0, 1));
    let run = gateway.start();
    assert_eq!(run.read(false), ("new".to_owned(), 1));
    assert_eq!(run.read(true), ("old new".to_owned(), 0));
    drop(run);
    let mut bytes = fs::read(gateway.first_file()).unwrap();
    bytes[HEADER + 50] ^= 1;
    fs::write(gateway.first_file(), bytes).unwrap();
    assert_eq!(gateway.verify().1, [Kind::Changed]);
}

#[test]
fn a_file_that_the_retention_deletes_is_not_missed_and_any_other_one_is() {
    let mut gateway = Gateway::with_messages("m");
    gateway.clock.advance(Duration::from_secs(3_600));
    gateway.limits.keep = Duration::from_secs(600);
    gateway.start().write(&["new"]);
    assert_eq!(gateway.counts(), (1, 0, 0));
    fs::remove_file(gateway.first_file()).unwrap();
    assert_eq!(gateway.verify().1, [Kind::FileMissing]);
}

#[test]
fn an_old_copy_with_the_erased_message_is_not_verified() {
    let gateway = Gateway::with_messages("m");
    let old = fs::read(gateway.first_file()).unwrap();
    erase(&gateway.start().archive, "m1a").unwrap();
    fs::write(gateway.first_file(), old).unwrap();
    assert_eq!(gateway.counts(), (2, 0, 1));
    assert!(!gateway.start().read(false).0.contains("m1a"));
    erase(&gateway.start().archive, "m1a").unwrap();
    assert_eq!(gateway.counts(), (3, 1, 0));
}

#[test]
fn a_signature_does_not_count_for_another_block_that_was_read_in_its_place() {
    let gateway = Gateway::with_messages("m");
    let (storage, keys) = (gateway.storage("trail"), [gateway.key.public()]);
    let segment = storage.catalog().unwrap().segments.remove(0);
    let mut reader = BlockReader::open(&*storage, &segment).unwrap();
    let last = reader.last_block().unwrap().unwrap();
    for (chain, is_signed) in [(last.hash, true), (last.before.extend(b"forged"), false)] {
        let found = reader.is_signed(last.at, last.before, chain, &keys);
        assert_eq!(found.unwrap(), Some(is_signed));
    }
}

#[test]
fn a_file_that_is_older_than_the_trail_is_still_covered_by_its_later_seals() {
    let mut gateway = Gateway::new();
    gateway.trail_limits.keep = Duration::from_secs(160);
    let run = gateway.start();
    for number in 0..6 {
        run.write(&[&format!("m{number}a")]);
        assert!(block_on(run.trail.flush()));
        gateway.clock.advance(Duration::from_secs(100));
    }
    drop(run);
    assert!(gateway.verify().0.retention.is_some());
    assert_eq!(gateway.counts(), (6, 0, 0));
    gateway.forge("m5a", "EVE", false);
    assert_eq!(gateway.verify().1, [Kind::ArchiveChanged]);
    fs::remove_file(gateway.first_file()).unwrap();
    assert_eq!(gateway.verify().1, [Kind::FileMissing]);
}
