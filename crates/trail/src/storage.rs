//! The contract between the trail and the place where its bytes are kept: a folder or a database.
//!
//! A trail consists of segments. A segment is a sequence of bytes that only grows, and the storage
//! does not look into it. Only in the archive can a block be replaced, by one of the same length.
//! The segments of one writer form a chain. A folder has one chain. A
//! database has one for each process that has written to it.

use std::collections::BTreeMap;
use std::time::Duration;
use std::{fmt, io};

use bridge_core::Timestamp;

use crate::summary::SegmentSummary;

/// Keeps the segments of a trail. All methods block the thread. `Display` names the place.
///
/// A method returns [`io::ErrorKind::NotFound`] if its segment does not exist any more.
pub trait TrailStorage: Send + Sync + fmt::Debug + fmt::Display {
    /// Lists the segments of all chains.
    ///
    /// # Errors
    /// The storage cannot be read.
    fn catalog(&self) -> io::Result<TrailCatalog>;

    /// Replaces the content of `into` with bytes of a segment that begin at the position `at`: at
    /// least `length` bytes, unless the segment ends before. Missing bytes in the middle are zeros.
    ///
    /// # Errors
    /// The storage cannot be read.
    fn read(&self, number: u64, at: u64, length: usize, into: &mut Vec<u8>) -> io::Result<()>;

    /// Durably begins a segment of this writer's chain.
    ///
    /// # Errors
    /// Returns [`io::ErrorKind::AlreadyExists`] if a segment of any chain has this number.
    fn create(&self, number: u64, header: &[u8], summary: &SegmentSummary) -> io::Result<()>;

    /// Durably writes `bytes` at the end of a segment; `summary` includes them. After an error, the
    /// writer repeats the same call, so the bytes may be there already.
    ///
    /// # Errors
    /// The storage cannot be written.
    fn append(&self, number: u64, bytes: &[u8], summary: &SegmentSummary) -> io::Result<()>;

    /// Notes the summary of a segment that grows no more. `ends_run` says that no segment of this
    /// process follows.
    ///
    /// # Errors
    /// The storage cannot be written.
    fn finish(&self, number: u64, summary: &SegmentSummary, ends_run: bool) -> io::Result<()>;

    /// Deletes a segment, if it exists. `until` is the time of its last record if it had any, for
    /// [`TrailCatalog::deleted_until`].
    ///
    /// # Errors
    /// The storage cannot be written.
    fn delete(&self, number: u64, until: Option<Timestamp>) -> io::Result<()>;

    /// Durably replaces blocks of a segment, also while its writer appends to it. After an error or
    /// a crash, and [`TrailStorage::recover`], each block is the old one or the new one.
    ///
    /// # Errors
    /// The storage cannot be written, or somebody else has replaced one of the blocks.
    fn replace(&self, number: u64, blocks: &[BlockReplacement]) -> io::Result<()>;

    /// The [overflow](BlockReplacement::overflow) of the block at the position `at`; empty if there is none.
    ///
    /// # Errors
    /// The storage cannot be read.
    fn overflow(&self, number: u64, at: u64) -> io::Result<Vec<u8>>;

    /// Completes a [`TrailStorage::replace`] that was interrupted. Nobody else may call either now.
    ///
    /// # Errors
    /// The storage cannot be written.
    fn recover(&self) -> io::Result<()> {
        Ok(())
    }

    /// Sets some space aside, so that a deletion can be recorded on a full disk. It may be less than
    /// intended, or nothing.
    fn take_reserve(&self) {}

    /// Frees this space. Returns whether there was any.
    fn release_reserve(&self) -> bool {
        false
    }

    /// Names a segment for people.
    fn describe(&self, number: u64) -> String;

    /// The name of the chain that this process writes.
    fn chain(&self) -> &str;

    /// Whether several replicas write to this storage.
    fn is_shared(&self) -> bool {
        false
    }

    /// Tells the other replicas that this one has written all records that are older than `age`.
    /// `number` is its current segment.
    ///
    /// # Errors
    /// The storage cannot be written.
    fn heartbeat(&self, number: u64, age: Duration) -> io::Result<()> {
        let _ = (number, age);
        Ok(())
    }
}

/// New bytes for one block. They have the length of the old ones.
#[derive(Debug, Clone)]
pub struct BlockReplacement {
    /// The position of the block in its segment.
    pub at: u64,
    /// The first bytes of the old block. They contain its checksum.
    pub old_prefix: Vec<u8>,
    /// The new block.
    pub bytes: Vec<u8>,
    /// What does not fit into the block; mostly empty. The storage keeps it until the segment is
    /// deleted. A block that has had an overflow always gets a new one.
    pub overflow: Vec<u8>,
}

/// The segments that a trail should have. The catalog lets a search skip segments and name missing
/// ones. It is not a part of the chain, so it proves nothing.
#[derive(Debug, Clone, Default)]
pub struct TrailCatalog {
    /// The segments of all chains, in the order of their numbers.
    pub segments: Vec<TrailSegment>,
    /// The retention has deleted records up to this time.
    pub deleted_until: Option<Timestamp>,
    /// Up to this time, some replica kept its trail in its data folder, or kept none.
    pub local_until: Option<Timestamp>,
}

/// One entry of a [`TrailCatalog`].
#[derive(Debug, Clone, Default)]
pub struct TrailSegment {
    /// The time of its beginning in milliseconds, or a higher number if the clock was set back. No
    /// other segment of the trail has this number.
    pub number: u64,
    /// The name of its chain; empty in a folder.
    pub chain: String,
    /// The number of bytes that can be read.
    pub length: u64,
    /// Whether somebody other than the retention has deleted it.
    pub is_missing: bool,
    /// Whether the bridge ran without a trail after it.
    pub precedes_trail_off: bool,
    /// What it contains, if the catalog knows this.
    pub summary: Option<SegmentSummary>,
    /// The state of its writer, in a storage that replicas share.
    pub writer: Option<ReplicaProgress>,
}

/// How far a replica has written its records. Times are those of the storage's clock.
#[derive(Debug, Clone)]
pub struct ReplicaProgress {
    /// The name of the replica, for people.
    pub replica: String,
    /// All earlier records are in the storage.
    pub written: Timestamp,
    /// How long ago that was.
    pub age: Duration,
    /// Whether the replica has stopped properly.
    pub has_ended: bool,
    /// If the replica is known to be gone: it did not run after this time.
    pub gone: Option<Timestamp>,
}

impl TrailCatalog {
    /// The segments of each chain, the oldest first. No chain is empty.
    pub(crate) fn chains(&self) -> Vec<Vec<&TrailSegment>> {
        let mut chains = BTreeMap::<&str, Vec<_>>::new();
        for segment in &self.segments {
            chains.entry(&segment.chain).or_default().push(segment);
        }
        chains.into_values().collect()
    }
}
