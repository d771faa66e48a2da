//! Tests of the journal on a simulated disk that tears writes, fills up and loses data. A simple
//! model says what the journal has to keep.

#![allow(
    clippy::cast_possible_truncation,
    reason = "tests run on 64 bits, and their numbers are small"
)]

mod conformance;
mod damage;
mod faults;
mod format;
mod missing;
mod pipeline;
mod random;
mod retained;
mod scrub;
mod space;
mod steps;
mod strays;
mod sweep;
mod uncommitted_tail;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BindingKey, DeadLetterInfo, DeferInfo, DeliveryStore, Message, MessageId, MessageStage, Name,
    Placement, PutTarget, ReadLimit, Reason, ReasonCode, Seq, Store, StoreError, StoredEntry,
    StoredMessage, Timestamp, Topic, View,
};
use futures_executor::block_on;

use crate::disk::FolderLayout;
use crate::disk::head::HeadFile;
use crate::testing::sim::SimDisk;
use crate::{Journal, JournalOptions, OpenError, RecoveryReport};

const ALL: ReadLimit = ReadLimit {
    entries: usize::MAX,
    bytes: u64::MAX,
};

fn folder() -> PathBuf {
    PathBuf::from("/data")
}

/// Options with small segments and small batches, so that a few messages fill several segments, and
/// several batches are in progress at once.
fn small() -> JournalOptions {
    JournalOptions {
        segment_bytes: 16 << 10,
        batch_records: 4,
        batch_bytes: 4 << 10,
        settle_delay: Duration::from_millis(1),
        reserve_bytes: 16 << 10,
        slack_bytes: 16 << 10,
        ..JournalOptions::default()
    }
}

fn try_open(disk: &SimDisk) -> Result<(Journal, RecoveryReport), OpenError> {
    Journal::open_on(Arc::new(disk.clone()), &folder(), small())
}

fn open(disk: &SimDisk) -> (Journal, RecoveryReport) {
    try_open(disk).unwrap()
}

fn key(number: usize) -> BindingKey {
    format!("route/binding-{number}").parse().unwrap()
}

fn id(number: u64) -> MessageId {
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&number.to_be_bytes());
    MessageId::from_bytes(bytes)
}

fn number_of(id: MessageId) -> u64 {
    u64::from_be_bytes(*id.to_bytes().first_chunk().unwrap())
}

fn message_of(number: u64, payload: Vec<u8>) -> Arc<StoredMessage> {
    Arc::new(StoredMessage {
        id: id(number),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: Name::parse("plant").unwrap(),
        received: Timestamp::from_millis(number),
        message: Message::new(Topic::parse("t").unwrap(), payload),
    })
}

fn message(number: u64) -> Arc<StoredMessage> {
    message_of(number, vec![number as u8; 100])
}

fn queue(number: usize) -> PutTarget {
    PutTarget {
        binding: key(number),
        placement: Placement::Queue,
    }
}

fn try_put(journal: &Journal, number: u64) -> Result<Seq, StoreError> {
    block_on(journal.put(message(number), vec![queue(0)]))
}

fn put(journal: &Journal, number: u64) -> Seq {
    try_put(journal, number).unwrap()
}

fn given_up() -> DeadLetterInfo {
    DeadLetterInfo {
        reason: Reason::Broker(ReasonCode::new(0x99)),
        reason_string: Some("no".to_owned()),
        first_refusal: Timestamp::from_millis(1),
        last_refusal: Timestamp::from_millis(2),
        attempts: 3,
    }
}

fn refused() -> DeferInfo {
    DeferInfo {
        reason: Reason::Broker(ReasonCode::NOT_AUTHORIZED),
        first_refusal: Timestamp::from_millis(5),
        last_refusal: Timestamp::from_millis(6),
        attempts: 1,
        overtaken: false,
    }
}

fn read(journal: &Journal, binding: usize, view: View) -> Vec<StoredEntry> {
    block_on(journal.read(&key(binding), view, None, ALL)).unwrap()
}

fn number(stored_entry: &StoredEntry) -> u64 {
    number_of(stored_entry.message.as_ref().unwrap().id)
}

/// The numbers of the messages in a view, in order.
fn numbers(journal: &Journal, binding: usize, view: View) -> Vec<u64> {
    read(journal, binding, view).iter().map(number).collect()
}

/// Waits until the head names the newest segment. The journal updates the head when it has nothing
/// else to do. After this, its syncs do not disturb a test that counts them.
fn until_noted(disk: &SimDisk) {
    let newest = || segments(disk).into_keys().next_back();
    let layout = FolderLayout::new(&folder());
    let noted = || HeadFile::read(disk, &layout).map(|head| layout.segment(head.segment));
    let end = std::time::Instant::now() + Duration::from_secs(20);
    while newest() != noted() {
        assert!(std::time::Instant::now() < end, "the head was not updated");
        std::thread::yield_now();
    }
}

/// The segments of a disk, in order.
fn segments(disk: &SimDisk) -> BTreeMap<PathBuf, Vec<u8>> {
    let folder = folder().join("journal");
    let mut files = disk.files();
    files.retain(|path, _| path.parent() == Some(Path::new(&folder)) && path.extension().is_some());
    files
}
