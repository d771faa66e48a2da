//! Data folders with hostile files, made from the bytes of a fuzzer. Opening such a folder must not
//! panic, and must not take too much memory or time. A message that is stored afterwards must be
//! there.
//!
//! Random bytes never pass a checksum. So besides raw files there are segments with valid headers
//! and checksums, but hostile records.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bridge_core::{
    BindingKey, DeliveryStore, Message, MessageId, MessageStage, Name, Placement, PutTarget,
    StoredMessage, Timestamp, Topic, View,
};

use crate::disk::head::HeadFile;
use crate::disk::{FileSystem, FolderLayout};
use crate::format::frame::{self, RecordKind};
use crate::format::segment::{Salt, SegmentHeader};
use crate::testing::sim::SimDisk;
use crate::{Journal, JournalOptions, JournalSnapshot, LockHolder, OpenError};

/// Creates a folder from `input`, opens it, stores a message, and reads it again.
pub fn open(input: &[u8]) {
    let disk = folder_of(input);
    let shared: Arc<dyn FileSystem> = Arc::new(disk.clone());
    let root = root();
    match JournalSnapshot::on(shared.clone(), &root, LockHolder::Nobody) {
        Err(OpenError::NewerFormat { .. }) => return,
        snapshot => drop(snapshot.expect("it can be looked into").verify()),
    }
    let options = JournalOptions {
        segment_bytes: 16 << 10,
        reserve_bytes: 1 << 10,
        slack_bytes: 16 << 10,
        ..JournalOptions::default()
    };
    let again = || Journal::open_on(shared.clone(), &root, options);
    let (journal, first) = match again() {
        Err(OpenError::NewerFormat { .. }) => return,
        // On a working disk, there is no other reason to refuse.
        opened => opened.expect("it opens"),
    };
    let key = BindingKey::new(name("hostile"), name("probe"));
    let before = journal.usage(&key).queue.entries;
    // `close` waits for the answer.
    drop(journal.put(
        probe(),
        vec![PutTarget {
            binding: key.clone(),
            placement: Placement::Queue,
        }],
    ));
    journal.close();
    let full = journal.stats().write_failures > 0;
    drop(journal);
    let (journal, report) = again().expect("it was opened before");
    assert_eq!(report.lost_records(), 0, "{first:?} and then {report:?}");
    let after = journal.usage(&key).queue.entries;
    assert!(full || after == before + 1, "{before} and then {after}");
    journal.close();
    let mut snapshot = JournalSnapshot::on(shared, &root, LockHolder::Nobody).expect("as before");
    let newest = snapshot.entries(&key, View::Queue).pop();
    if !full {
        let newest = snapshot.read(&key, newest.expect("it is there"));
        let message = newest.expect("it is there").message;
        assert_eq!(message.expect("it is whole"), probe());
    }
}

fn root() -> PathBuf {
    PathBuf::from("/data")
}

fn name(text: &str) -> Name {
    Name::parse(text).expect("a name")
}

fn probe() -> Arc<StoredMessage> {
    Arc::new(StoredMessage {
        id: MessageId::from_bytes([9; 16]),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: name("probe"),
        received: Timestamp::from_millis(1),
        message: Message::new(Topic::parse("probe").expect("a topic"), vec![1, 2, 3]),
    })
}

/// Reads values from the bytes of a fuzzer. After the end, all values are zero.
struct FuzzInput<'a>(&'a [u8]);

impl<'a> FuzzInput<'a> {
    fn byte(&mut self) -> u8 {
        let (first, rest) = self.0.split_first().unwrap_or((&0, &[]));
        self.0 = rest;
        *first
    }

    fn short(&mut self) -> usize {
        usize::from(u16::from_le_bytes([self.byte(), self.byte()]))
    }

    fn bytes(&mut self, len: usize) -> &'a [u8] {
        let (head, tail) = self.0.split_at(len.min(self.0.len()));
        self.0 = tail;
        head
    }
}

fn folder_of(input: &[u8]) -> SimDisk {
    let disk = SimDisk::default();
    let layout = FolderLayout::new(&root());
    let mut input = FuzzInput(input);
    let mut last = Vec::new();
    for _ in 0..32 {
        if input.0.is_empty() {
            break;
        }
        let what = input.byte();
        let place = input.byte();
        let path = place_of(&layout, place);
        match what % 4 {
            0 => {
                let len = input.short();
                last = input.bytes(len).to_vec();
            }
            1 => last = segment(&mut input, u64::from(place >> 3) * 16 + 1),
            2 => {
                let keep = input.short();
                last.truncate(keep);
            }
            _ => {
                let head = HeadFile {
                    segment: input.short() as u64,
                    next: input.short() as u64,
                    reported: vec![input.short() as u64],
                };
                disk.put(&layout.head(), head.encode());
                continue;
            }
        }
        disk.put(&path, last.clone());
    }
    disk
}

fn place_of(layout: &FolderLayout, place: u8) -> PathBuf {
    let first_seq = u64::from(place >> 3) * 16 + 1;
    let segment = layout.segment(first_seq);
    match place & 7 {
        0 => layout.head(),
        1 => segment.with_extension("misnamed"),
        2 => layout.quarantine().join("a.bad"),
        3 => layout.reserve(),
        _ => segment,
    }
}

/// A segment with a valid header and valid checksums.
fn segment(input: &mut FuzzInput<'_>, first_seq: u64) -> Vec<u8> {
    let salt = Salt::new([7; 16]);
    let mut bytes = SegmentHeader { first_seq, salt }.encode_area();
    let mut seq = first_seq;
    for _ in 0..input.byte() {
        if input.0.is_empty() {
            break;
        }
        let kind = input.byte();
        let (named, _) = RecordKind::ALL[usize::from(kind & 0x7f) % RecordKind::ALL.len()];
        seq = seq.saturating_add(u64::from(input.byte() >> 6));
        let len = input.short();
        let body = input.bytes(len).to_vec();
        frame::append(&mut bytes, &salt, seq, named, kind & 0x80 != 0, |out| {
            out.extend_from_slice(&body);
        });
        seq = seq.saturating_add(1);
    }
    bytes
}

/// Inputs that create the folder of a real journal, file by file and as a whole.
pub fn seeds() -> Vec<Vec<u8>> {
    let disk = SimDisk::default();
    let options = JournalOptions {
        segment_bytes: 16 << 10,
        reserve_bytes: 1 << 10,
        ..JournalOptions::default()
    };
    let shared: Arc<dyn FileSystem> = Arc::new(disk.clone());
    let (journal, _) = Journal::open_on(shared, &root(), options).expect("an empty folder");
    for number in 0..40_u8 {
        let key = |binding| BindingKey::new(name("route"), name(binding));
        let to = ["a", "b"].map(|binding| PutTarget {
            binding: key(binding),
            placement: Placement::Queue,
        });
        let message = StoredMessage {
            id: MessageId::from_bytes([number; 16]),
            message: Message::new(Topic::parse("t").expect("a topic"), vec![number; 300]),
            ..(*probe()).clone()
        };
        drop(journal.put(Arc::new(message), to.to_vec()));
    }
    journal.close();
    let mut whole = Vec::new();
    let mut seeds = Vec::new();
    let layout = FolderLayout::new(&root());
    for (path, bytes) in disk.files() {
        if path.parent() != Some(Path::new(&layout.journal())) {
            continue;
        }
        let first_seq = path.file_stem().and_then(|stem| stem.to_str());
        let first_seq = first_seq.and_then(|stem| u64::from_str_radix(stem, 16).ok());
        let place = (first_seq.unwrap_or(1) / 16).min(31) as u8;
        let mut seed = vec![0, place << 3 | 4];
        seed.extend_from_slice(&u16::try_from(bytes.len()).unwrap_or(u16::MAX).to_le_bytes());
        seed.extend_from_slice(&bytes[..bytes.len().min(usize::from(u16::MAX))]);
        whole.extend_from_slice(&seed);
        seeds.push(seed);
        // The frames of this segment again, as hostile records with valid checksums.
        if let Ok((header, _)) = SegmentHeader::find(&bytes) {
            let mut framed = vec![1, place << 3 | 4, 255];
            let mut at = crate::format::segment::FRAMES_AT;
            while let Some(frame) = bytes.get(at..).and_then(|b| frame::parse(b, &header.salt)) {
                let kind = RecordKind::ALL
                    .iter()
                    .position(|(kind, _)| *kind == frame.kind);
                framed.push(kind.unwrap_or_default() as u8 | if frame.first { 0x80 } else { 0 });
                framed.push(0);
                framed
                    .extend_from_slice(&u16::try_from(frame.body.len()).unwrap_or(0).to_le_bytes());
                framed.extend_from_slice(frame.body);
                at += frame.len;
            }
            seeds.push(framed);
        }
    }
    seeds.push(whole);
    seeds
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;
    use crate::testing::sim::SimRng;

    fn quickly(input: &[u8]) {
        let start = Instant::now();
        open(input);
        let took = start.elapsed();
        assert!(took < Duration::from_secs(20), "{took:?} for {input:?}");
    }

    #[test]
    fn i25_folders_of_hostile_files_open_without_a_panic() {
        hostile_folders(100, open);
    }

    #[test]
    fn i25_noise_behind_right_checksums_opens_without_a_panic() {
        noise(200, open);
    }

    #[test]
    #[ignore = "long suite: it measures how long 1,400 folders take to open"]
    fn i25_hostile_files_and_noise_open_quickly() {
        hostile_folders(600, quickly);
        noise(800, quickly);
    }

    fn hostile_folders(count: u32, check: fn(&[u8])) {
        let seeds = seeds();
        let mut random = SimRng::new(25);
        for seed in &seeds {
            check(seed);
        }
        for _ in 0..count {
            let mut input = seeds[random.below(seeds.len() as u64) as usize].clone();
            for _ in 0..=random.below(8) {
                let from = random.below(input.len() as u64) as usize;
                let to = input.len().min(from + random.below(64) as usize);
                match random.below(5) {
                    0 => input[from] = random.below(256) as u8,
                    1 => input[from..to].fill(0xff),
                    2 => drop(input.drain(from..to)),
                    3 => {
                        let other = &seeds[random.below(seeds.len() as u64) as usize];
                        let part = &other[..other.len().min(to - from)];
                        input.splice(from..from, part.iter().copied());
                    }
                    _ => input[from..to].reverse(),
                }
                if input.is_empty() {
                    break;
                }
            }
            check(&input);
        }
    }

    fn noise(count: u32, check: fn(&[u8])) {
        let mut random = SimRng::new(26);
        for _ in 0..count {
            let mut input = Vec::new();
            for _ in 0..=random.below(4) {
                input.extend([random.below(4) as u8, random.below(256) as u8]);
                input.push(1 + random.below(12) as u8);
                for _ in 0..12 {
                    let len = random.below(40);
                    input.extend([
                        random.below(256) as u8,
                        random.below(80) as u8,
                        len as u8,
                        0,
                    ]);
                    // Small numbers are more likely to be valid counts and lengths.
                    let most = if random.one_in(2) { 4 } else { 256 };
                    input.extend((0..len).map(|_| random.below(most) as u8));
                }
            }
            check(&input);
        }
    }
}
