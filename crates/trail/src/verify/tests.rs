//! Manipulates a signed trail, and compares what `verify` says with the table in the book.

use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::*;
use crate::audit::AuditOptions;
use crate::block::{BlockEncoder, TrailBlock};
use crate::folder::TrailFolder;
use crate::signing::SigningKey;
use crate::storage::TrailCatalog;
use crate::summary::SegmentSummary;
use crate::writer::{TrailRetention, TrailWriter};

const BOOK: &str = include_str!("../../../../docs/src/audit.md");
const HOUR: u64 = 3_600_000;
const LIMITS: TrailRetention = TrailRetention {
    keep: Duration::from_secs(24 * 3_600),
    max_bytes: 1 << 30,
};

/// A trail of three runs, at the hours 1, 2 and 3. Each has a file with three events and its end.
struct Scene {
    folder: tempfile::TempDir,
    key: SigningKey,
    public: VerifyingKey,
    /// From the end of the third run.
    checkpoint: Option<Checkpoint>,
}

/// The header and the bodies of the blocks of a file.
type FileParts = (Vec<u8>, Vec<Vec<u8>>);

fn pair() -> (SigningKey, VerifyingKey) {
    let (private, public) = SigningKey::generate().unwrap();
    let private = SigningKey::parse(private.as_bytes()).unwrap();
    (private, VerifyingKey::parse(public.as_bytes()).unwrap())
}

impl Scene {
    fn new() -> Self {
        let (key, public) = pair();
        let mut scene = Self {
            folder: tempfile::tempdir().unwrap(),
            key,
            public,
            checkpoint: None,
        };
        scene.checkpoint = [1, 2, 3].map(|hour| scene.run(hour * HOUR))[2].take();
        scene
    }

    fn storage(&self) -> TrailFolder {
        TrailFolder::new(self.folder.path())
    }

    fn run(&self, at: u64) -> Option<Checkpoint> {
        let audit = AuditOptions {
            signing_key: Some(self.key.clone()),
            ..AuditOptions::default()
        };
        let (storage, now) = (Arc::new(self.storage()), Timestamp::from_millis(at));
        let mut writer = TrailWriter::open(storage, LIMITS, audit, now).unwrap();
        for text in ["deleted by alice", "paused by bob", "read by eve"] {
            writer.write_event(text.into(), now).unwrap();
        }
        let checkpoint = writer.head.clone().map(|head| head.signed(&self.key));
        writer.end(0, now).unwrap();
        checkpoint
    }

    fn file(&self, hour: u64) -> PathBuf {
        self.storage().path(hour * HOUR)
    }

    /// The bridge makes a new catalog from the files.
    fn delete_catalog(&self) {
        fs::remove_file(self.folder.path().join("catalog")).unwrap();
    }

    fn delete(&self, hours: &[u64]) {
        for hour in hours {
            fs::remove_file(self.file(*hour)).unwrap();
        }
        self.delete_catalog();
    }

    fn parts(&self, hour: u64) -> FileParts {
        let bytes = fs::read(self.file(hour)).unwrap();
        let (header, mut rest) = bytes.split_at(HEADER);
        let mut bodies = Vec::new();
        while let Some(length) = rest.first_chunk() {
            let (block, behind) = rest.split_at(44 + u32::from_le_bytes(*length) as usize);
            bodies.push(block[44..].to_vec());
            rest = behind;
        }
        (header.to_vec(), bodies)
    }

    /// Changes the blocks of the files from `first` on, and computes all hashes and checksums anew.
    fn forge(&self, first: u64, change: impl Fn(u64, &mut Vec<Vec<u8>>)) {
        let mut chain = ChainHash(self.parts(first).0[16..48].try_into().unwrap());
        for hour in first..=3 {
            let (mut bytes, mut bodies) = self.parts(hour);
            bytes[16..48].copy_from_slice(&chain.0);
            let sum = crc32c::crc32c(&bytes[..HEADER - 4]);
            bytes[HEADER - 4..].copy_from_slice(&sum.to_le_bytes());
            change(hour, &mut bodies);
            for body in bodies {
                let block;
                (block, chain) = segment::frame(chain, &body).unwrap();
                bytes.extend(block);
            }
            fs::write(self.file(hour), bytes).unwrap();
        }
        self.delete_catalog();
    }

    fn verify(&self, has_key: bool, checkpoints: Vec<Checkpoint>) -> VerifyReport {
        let options = VerifyOptions {
            keys: Vec::from_iter(has_key.then(|| self.public.clone())),
            checkpoints,
            ..VerifyOptions::default()
        };
        verify(&self.storage(), &options).unwrap()
    }

    /// The three cells of a row of the table.
    fn answers(&self) -> [String; 3] {
        let checkpoint = Vec::from_iter(self.checkpoint.clone());
        [(false, Vec::new()), (true, Vec::new()), (true, checkpoint)]
            .map(|(has_key, checkpoints)| words(&self.verify(has_key, checkpoints)))
    }
}

fn words(report: &VerifyReport) -> String {
    use IntegrityErrorKind as Kind;
    let mut kinds: Vec<_> = report.problems.iter().map(|problem| problem.kind).collect();
    kinds.sort();
    kinds.dedup();
    let word = |kind: &Kind| match kind {
        Kind::Changed => "changed",
        Kind::Gap => "gap",
        Kind::BeginningMissing => "beginning missing",
        Kind::BeginningNotSigned => "beginning not signed",
        Kind::FileMissing => "file missing",
        Kind::CatalogDiffers => "catalog differs",
        Kind::NotSigned => "not signed",
        Kind::WrongSignature => "wrong signature",
        Kind::CheckpointMissing => "checkpoint missing",
        Kind::CheckpointNotSigned => "checkpoint not signed",
        Kind::CheckpointsTooOld => "checkpoint too old",
        Kind::ArchiveChanged | Kind::ArchiveReplaced | Kind::ArchiveShortened => "archive",
    };
    match kinds.iter().map(word).collect::<Vec<_>>().join(", ") {
        words if words.is_empty() => "passes".to_owned(),
        words => words,
    }
}

fn blame_carol(body: &mut [u8]) {
    let at = body.windows(5).position(|word| word == b"alice").unwrap();
    body[at..at + 5].copy_from_slice(b"carol");
}

fn cut_tail(scene: &Scene) {
    scene.forge(3, |_, bodies| bodies.truncate(1));
}

/// Adds an oldest file whose block is from a distant future, and which the catalog calls old.
fn plant_expired_file(scene: &Scene) {
    let (storage, start) = (scene.storage(), ChainHash::default());
    let now = Timestamp::from_millis(1_000_000 * HOUR);
    let body = BlockEncoder { now, after: 0 }.event(0, b"planted");
    let block = segment::frame(start, &body).unwrap().0;
    fs::write(
        storage.path(1),
        [segment::header(1, start, None), block].concat(),
    )
    .unwrap();
    let summary = segment::empty_summary(1, start);
    storage.finish(1, &summary, true).unwrap();
}

/// The hour at which the retention deletes the first file, and only this one.
const A_DAY_LATER: u64 = 25 * HOUR + HOUR / 2;

fn manipulate(scene: &mut Scene, change: &str) {
    match change {
        "nothing" => {}
        "retention deletes the first file" => {
            scene.run(A_DAY_LATER);
            assert!(!scene.file(1).exists() && scene.file(2).exists());
        }
        "a byte is changed" => {
            let mut bytes = fs::read(scene.file(2)).unwrap();
            blame_carol(&mut bytes);
            fs::write(scene.file(2), bytes).unwrap();
        }
        "the first file is deleted" => scene.delete(&[1]),
        "the first file that retention has left is deleted" => {
            scene.run(A_DAY_LATER);
            scene.delete(&[2]);
        }
        "retention deletes a planted copy of the last file, then all files are deleted" => {
            fs::copy(scene.file(3), scene.storage().path(1)).unwrap();
            let summary = segment::empty_summary(1, ChainHash::default());
            scene.storage().finish(1, &summary, true).unwrap();
            scene.run(25 * HOUR - 1);
            scene.delete(&[1, 2, 3]);
        }
        "a middle file is deleted" => scene.delete(&[2]),
        "the last file is deleted, but still in the catalog" => {
            fs::remove_file(scene.file(3)).unwrap();
        }
        "the last file is deleted" => scene.delete(&[3]),
        "the last blocks are cut off" => cut_tail(scene),
        "the last blocks are cut off, and the bridge runs on" => {
            cut_tail(scene);
            scene.run(4 * HOUR);
        }
        "the same, and retention deletes a planted file with a late time" => {
            cut_tail(scene);
            plant_expired_file(scene);
            scene.run(25 * HOUR - 1);
            assert!(!scene.storage().path(1).exists() && scene.file(1).exists());
        }
        "a block is forged, and the chain is computed anew" => scene.forge(2, |hour, bodies| {
            if hour == 2 {
                blame_carol(&mut bodies[0]);
            }
        }),
        "the same without signatures, and the bridge runs on" => {
            scene.forge(2, |_, bodies| {
                blame_carol(&mut bodies[0]);
                for body in bodies {
                    *body = TrailBlock::split_signature(body).0.to_vec();
                    body[0] &= 0x7f;
                }
            });
            scene.run(4 * HOUR);
        }
        "the first file is deleted, with a forged retention record" => {
            let now = Timestamp::from_millis(3 * HOUR);
            let record = ChainEvent::Retention(RetentionRecord {
                chain: String::new(),
                segment: HOUR,
                hash: ChainHash(scene.parts(2).0[16..48].try_into().unwrap()).to_string(),
                records: 0,
                until: Timestamp::from_millis(HOUR),
                unsigned: false,
                keep_seconds: 3_600,
                max_bytes: 1 << 30,
            });
            let body = BlockEncoder { now, after: 0 }.event(0, &record.to_bytes());
            fs::remove_file(scene.file(1)).unwrap();
            scene.forge(3, |_, bodies| bodies.push(body.clone()));
        }
        "the catalog is changed, so that `actions` skips a file" => {
            let storage = scene.storage();
            let mut summary = storage.catalog().unwrap().segments[1].summary.unwrap();
            summary.last_event = 0;
            storage.finish(2 * HOUR, &summary, true).unwrap();
        }
        "the whole trail is replaced, signed with another key" => {
            scene.folder = Scene::new().folder;
        }
        "the whole trail is replaced by an older copy" => {
            let copy = tempfile::tempdir().unwrap();
            for file in fs::read_dir(scene.folder.path())
                .unwrap()
                .map(Result::unwrap)
            {
                fs::copy(file.path(), copy.path().join(file.file_name())).unwrap();
            }
            scene.checkpoint = scene.run(4 * HOUR);
            scene.folder = copy;
        }
        "the whole trail is deleted" => scene.delete(&[1, 2, 3]),
        "nothing, but the auditor has the wrong key" => scene.public = pair().1,
        other => panic!("the test does not know the row {other:?} of the book"),
    }
}

#[test]
fn verify_says_of_each_manipulation_what_the_book_says() {
    let lines = BOOK
        .lines()
        .skip_while(|line| !line.starts_with("| change |"));
    let rows: Vec<_> = lines.skip(2).take_while(|line| !line.is_empty()).collect();
    assert!(rows.len() >= 18, "{rows:?}");
    let actual = rows.iter().map(|row| {
        let change = row.split('|').nth(1).unwrap().trim();
        let mut scene = Scene::new();
        manipulate(&mut scene, change);
        format!("| {change} | {} |", scene.answers().join(" | "))
    });
    let wrong = actual.zip(&rows).filter(|(actual, row)| actual != *row);
    let wrong: Vec<_> = wrong.collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn checkpoints_from_before_the_retention_are_skipped_but_prove_nothing() {
    let scene = Scene::new();
    let (old, new) = (scene.checkpoint.clone(), scene.run(100 * HOUR));
    let (old, new) = (old.unwrap(), new.unwrap());
    let junk = Checkpoint {
        segment: 1,
        ..new.clone()
    };
    let report = scene.verify(true, vec![old.clone(), new, junk]);
    assert_eq!(
        (report.expired_checkpoints, report.foreign_checkpoints),
        (1, 1)
    );
    assert_eq!((words(&report).as_str(), report.checkpoints), ("passes", 1));
    assert_eq!(report.retention.unwrap().until.as_millis(), 3 * HOUR);
    assert_eq!(words(&scene.verify(true, vec![old])), "checkpoint too old");
}

#[test]
fn a_forged_catalog_does_not_make_the_retention_vouch_for_a_deleted_file() {
    let scene = Scene::new();
    let storage = scene.storage();
    let segments = storage.catalog().unwrap().segments;
    let mut summary = segments[0].summary.unwrap();
    summary.chain = segments[1].summary.unwrap().chain;
    storage.finish(HOUR, &summary, true).unwrap();
    storage.delete(2 * HOUR, None).unwrap();
    scene.run(A_DAY_LATER);
    assert_eq!(scene.answers(), ["beginning missing"; 3]);
}

#[test]
fn a_planted_file_does_not_make_the_retention_vouch_for_a_later_deletion() {
    let scene = Scene::new();
    plant_expired_file(&scene);
    scene.run(25 * HOUR - 1);
    scene.delete(&[1, 2]);
    assert_eq!(scene.answers()[1..], ["beginning missing"; 2]);
}

#[test]
fn an_unsigned_beginning_is_named_until_the_retention_has_deleted_a_signed_file() {
    let scene = Scene::new();
    scene.delete(&[1, 2, 3]);
    let now = Timestamp::from_millis(HOUR);
    let mut writer = TrailWriter::open(
        Arc::new(scene.storage()),
        LIMITS,
        AuditOptions::default(),
        now,
    )
    .unwrap();
    writer.write_event(b"an event".into(), now).unwrap();
    writer.end(0, now).unwrap();
    scene.run(2 * HOUR);
    let report = scene.verify(true, Vec::new());
    assert_eq!(words(&report), "not signed");
    assert_eq!(report.signed_since.unwrap().as_millis(), 2 * HOUR);
    scene.run(A_DAY_LATER);
    assert_eq!(scene.answers()[..2], ["passes", "beginning not signed"]);
    scene.run(A_DAY_LATER + HOUR);
    assert_eq!(words(&scene.verify(true, Vec::new())), "passes");
}

#[test]
fn a_segment_that_cannot_be_read_is_a_problem_and_is_deleted_at_the_next_attempt() {
    let scene = Scene::new();
    let storage = Arc::new(TwoChainStorage {
        folder: scene.storage(),
        chain: "b",
        chains: Arc::new(Mutex::new([1, 2, 3].map(|hour| (hour * HOUR, "a")).into())),
        unreadable: Some(HOUR),
        is_full: false,
    });
    let now = Timestamp::from_millis(A_DAY_LATER);
    let mut writer = TrailWriter::open(storage, LIMITS, AuditOptions::default(), now).unwrap();
    writer.maintain(now).unwrap();
    assert!(writer.retention_problem.is_some() && scene.file(1).exists());
    writer.maintain(now.after(Duration::from_secs(60))).unwrap();
    assert!(writer.retention_problem.is_none() && !scene.file(1).exists());
}

#[test]
fn a_deletion_on_a_full_disk_is_recorded_first() {
    let scene = Scene::new();
    let storage = Arc::new(TwoChainStorage {
        folder: scene.storage(),
        chain: "",
        chains: Arc::new(Mutex::new([1, 2, 3].map(|hour| (hour * HOUR, "")).into())),
        unreadable: None,
        is_full: true,
    });
    let now = Timestamp::from_millis(A_DAY_LATER);
    // The process is killed right after the deletion.
    drop(TrailWriter::open(storage, LIMITS, AuditOptions::default(), now).unwrap());
    assert!(!scene.file(1).exists());
    assert_eq!(words(&scene.verify(false, Vec::new())), "passes");
}

#[test]
fn a_changed_header_is_not_signed() {
    let scene = Scene::new();
    let mut bytes = fs::read(scene.file(2)).unwrap();
    // Whether the run before it was killed.
    bytes[HEADER - 5] ^= 1;
    let sum = crc32c::crc32c(&bytes[..HEADER - 4]);
    bytes[HEADER - 4..HEADER].copy_from_slice(&sum.to_le_bytes());
    fs::write(scene.file(2), bytes).unwrap();
    assert_eq!(
        scene.answers(),
        ["passes", "wrong signature", "wrong signature"]
    );
}

/// A folder that several processes write, each with its own chain, like a database.
#[derive(Debug, Clone)]
struct TwoChainStorage {
    folder: TrailFolder,
    chain: &'static str,
    chains: Arc<Mutex<HashMap<u64, &'static str>>>,
    unreadable: Option<u64>,
    /// Whether the space of the reserve is all that the disk has.
    is_full: bool,
}

impl fmt::Display for TwoChainStorage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.folder.fmt(f)
    }
}

impl TrailStorage for TwoChainStorage {
    fn catalog(&self) -> io::Result<TrailCatalog> {
        let mut catalog = self.folder.catalog()?;
        for segment in &mut catalog.segments {
            segment.chain = self.chains.lock().unwrap()[&segment.number].to_owned();
        }
        Ok(catalog)
    }
    fn read(&self, number: u64, at: u64, length: usize, into: &mut Vec<u8>) -> io::Result<()> {
        if self.unreadable == Some(number) {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        self.folder.read(number, at, length, into)
    }
    fn create(&self, number: u64, header: &[u8], summary: &SegmentSummary) -> io::Result<()> {
        self.chains.lock().unwrap().insert(number, self.chain);
        self.folder.create(number, header, summary)
    }
    fn append(&self, number: u64, bytes: &[u8], summary: &SegmentSummary) -> io::Result<()> {
        if self.is_full && self.folder.path(0).with_file_name("reserve").exists() {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.folder.append(number, bytes, summary)
    }
    fn replace(&self, _: u64, _: &[crate::BlockReplacement]) -> io::Result<()> {
        unreachable!("the trail is never rewritten")
    }
    fn overflow(&self, _: u64, _: u64) -> io::Result<Vec<u8>> {
        unreachable!("the trail is never rewritten")
    }
    fn release_reserve(&self) -> bool {
        self.folder.release_reserve()
    }
    fn finish(&self, number: u64, summary: &SegmentSummary, ends_run: bool) -> io::Result<()> {
        self.folder.finish(number, summary, ends_run)
    }
    fn delete(&self, number: u64, until: Option<Timestamp>) -> io::Result<()> {
        self.folder.delete(number, until)
    }
    fn describe(&self, number: u64) -> String {
        self.folder.describe(number)
    }
    fn chain(&self) -> &str {
        self.chain
    }
    fn is_shared(&self) -> bool {
        !self.chain.is_empty()
    }
}

#[test]
fn the_retention_of_one_replica_explains_the_beginning_of_the_chain_of_another() {
    let folder = tempfile::tempdir().unwrap();
    let mut storage = TwoChainStorage {
        folder: TrailFolder::new(folder.path()),
        chain: "",
        chains: Arc::default(),
        unreadable: None,
        is_full: false,
    };
    // The record of b is deleted by c, while a still has the segment that it explains.
    for (chain, hours, segments) in [("a", &[1, 3, 40][..], 3), ("b", &[28], 3), ("c", &[53], 3)] {
        storage.chain = chain;
        let mut times = hours
            .iter()
            .map(|hour| Timestamp::from_millis(hour * HOUR))
            .peekable();
        let mut now = *times.peek().unwrap();
        let mut writer = TrailWriter::open(
            Arc::new(storage.clone()),
            LIMITS,
            AuditOptions::default(),
            now,
        )
        .unwrap();
        for time in times {
            now = time;
            writer.write_event(b"an event".into(), now).unwrap();
        }
        writer.end(0, now).unwrap();
        assert_eq!(
            storage.catalog().unwrap().segments.len(),
            segments,
            "{chain}"
        );
        let report = verify(&storage, &VerifyOptions::default()).unwrap();
        assert_eq!(words(&report), "passes", "{chain}");
    }
    let first = storage.catalog().unwrap().segments[0].number;
    storage.delete(first, None).unwrap();
    let report = verify(&storage, &VerifyOptions::default()).unwrap();
    assert_eq!(words(&report), "beginning missing");
}
