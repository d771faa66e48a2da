//! A test with a real full disk: a small file system in memory, mounted for one process.
//!
//! This needs a separate mount namespace, which root and some other users may create.
//! `src/testing/tests/faults.rs` tests the same on a simulated disk.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{
    BindingKey, DeliveryStore, Message, MessageId, MessageStage, Name, Placement, PutTarget,
    ReadLimit, Seq, StateStore as _, StoreError, StoredMessage, Timestamp, Topic, View,
};
use bridge_queue::{Journal, JournalOptions};
use futures_executor::block_on;

const FOLDER: &str = "BRIDGE_QUEUE_FULL_DISK_TEST_FOLDER";
const THIS: &str = "full_disk::i14_a_disk_that_is_really_full_is_back_pressure_and_drains";
const DONE: &str = "the full disk was drained";

fn key() -> BindingKey {
    "route/binding".parse().unwrap()
}

fn options() -> JournalOptions {
    JournalOptions {
        segment_bytes: 256 << 10,
        slack_bytes: 256 << 10,
        reserve_bytes: 256 << 10,
        ..JournalOptions::default()
    }
}

fn try_put(journal: &Journal, number: u64) -> Result<Seq, StoreError> {
    let stored = StoredMessage {
        id: MessageId::new(Timestamp::from_millis(number), [0; 10]),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: Name::parse("plant").unwrap(),
        received: Timestamp::from_millis(number),
        message: Message::new(Topic::parse("t").unwrap(), vec![7; 1000]),
    };
    let to = PutTarget {
        binding: key(),
        placement: Placement::Queue,
    };
    block_on(journal.put(Arc::new(stored), vec![to]))
}

/// Stores messages until the disk is full.
fn fill(journal: &Journal) -> Vec<Seq> {
    let mut stored = Vec::new();
    loop {
        match try_put(journal, stored.len() as u64) {
            Ok(seq) => stored.push(seq),
            Err(StoreError::Full { .. }) => return stored,
            Err(error) => panic!("not full, but: {error}"),
        }
    }
}

fn waiting(journal: &Journal) -> Vec<Seq> {
    let limit = ReadLimit {
        entries: usize::MAX,
        bytes: u64::MAX,
    };
    let page = block_on(journal.read(&key(), View::Queue, None, limit)).unwrap();
    let whole = |stored_entry: &bridge_core::StoredEntry| stored_entry.message.is_ok();
    assert!(page.iter().all(whole), "something cannot be read");
    page.into_iter()
        .map(|stored_entry| stored_entry.seq)
        .collect()
}

fn open(folder: &Path) -> Journal {
    let (journal, report) = Journal::open(folder, options()).unwrap();
    assert!(report.is_clean(), "{report:?}");
    assert_eq!(report.lost_records(), 0);
    journal
}

/// The work of the process in the namespace, in a folder on a file system of 4 MiB.
fn work(folder: &Path) {
    let state = bridge_files::StateFolder::of_data_dir(folder);
    assert!(block_on(state.replace("document", None, Some("0"))).unwrap());
    let journal = open(&folder.join("data"));
    let stored = fill(&journal);
    assert!(stored.len() > 1_000, "only {} messages", stored.len());
    assert!(journal.stats().full);
    assert_eq!(try_put(&journal, 0), Err(StoreError::Behind), "its turn");
    // No acknowledged message is lost, and the journal opens on the full disk.
    drop(journal);
    let journal = open(&folder.join("data"));
    assert_eq!(waiting(&journal), stored);
    // The journal can be drained, and then takes messages again.
    let (half, rest) = stored.split_at(stored.len() / 2);
    journal.settle(&key(), half);
    block_on(journal.flush()).unwrap();
    let end = Instant::now() + Duration::from_secs(20);
    let again = loop {
        journal.resume(&key());
        let again = fill(&journal);
        if again.len() > 100 {
            break again;
        }
        assert!(Instant::now() < end, "no space came back by draining");
    };
    journal.resume(&key());
    // Another file fills the disk while the journal is drained. The journal has to notice when
    // there is space again.
    let mut other = std::fs::File::create(folder.join("other")).unwrap();
    journal.settle(&key(), rest);
    block_on(journal.flush()).unwrap();
    let end = Instant::now() + Duration::from_secs(20);
    let mut taken = 0;
    let filled = loop {
        match other.write(&[0; 4096]) {
            Ok(written) => taken += written as u64,
            // The space is freed in the background, so it may take a moment.
            Err(error) if taken < 2 * options().reserve_bytes && Instant::now() < end => {
                assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
                std::thread::yield_now();
            }
            Err(error) => break error,
        }
    };
    assert_eq!(filled.kind(), std::io::ErrorKind::StorageFull);
    assert!(taken >= 2 * options().reserve_bytes, "only {taken} bytes");
    // A document of the state folder can still change, again and again.
    for (old, new) in [("0", "longer"), ("longer", "2"), ("2", "3")] {
        while other.write(&[0; 4096]).is_ok() {}
        assert!(block_on(state.replace("document", Some(old), Some(new))).unwrap());
    }
    fill(&journal);
    journal.resume(&key());
    assert!(matches!(try_put(&journal, 1), Err(StoreError::Full { .. })));
    drop(other);
    std::fs::remove_file(folder.join("other")).unwrap();
    journal.resume(&key());
    let last = try_put(&journal, 2).unwrap();
    assert!(!journal.stats().full);
    let all = waiting(&journal);
    assert_eq!(all.last(), Some(&last));
    assert!(again.iter().all(|seq| all.contains(seq)));
    drop(journal);
    assert_eq!(waiting(&open(&folder.join("data"))), all);
    println!("{DONE}");
}

#[test]
fn i14_a_disk_that_is_really_full_is_back_pressure_and_drains() {
    if let Some(folder) = std::env::var_os(FOLDER) {
        return work(Path::new(&folder));
    }
    let folder = tempfile::tempdir().unwrap();
    let mount = "mount -t tmpfs -o size=4m tmpfs \"$0\" || exit 77; exec \"$@\"";
    let attempts: [&[&str]; 2] = [&["--mount"], &["--mount", "--user", "--map-root-user"]];
    for namespace in attempts {
        // The mount disappears when this process ends.
        let output = Command::new("unshare")
            .args(namespace)
            .args(["sh", "-c", mount])
            .arg(folder.path())
            .arg(std::env::current_exe().unwrap())
            .args(["--exact", "--nocapture", THIS])
            .env(FOLDER, folder.path())
            .stdin(Stdio::null())
            .output();
        let Ok(output) = output else { break };
        let said = String::from_utf8_lossy(&output.stdout).into_owned();
        let complained = String::from_utf8_lossy(&output.stderr).into_owned();
        if output.status.success() {
            assert!(said.contains(DONE), "the process did nothing: {said}");
            return;
        }
        // If the test has begun in the namespace, this is a real failure.
        let began = said.contains("running 1 test");
        assert!(!began, "{said}\n{complained}");
    }
    panic!("this machine does not allow to mount a file system");
}
