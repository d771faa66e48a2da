//! The results of inspecting a journal: see [`crate::JournalSnapshot`].

use std::path::PathBuf;

use bridge_core::{BindingKey, Quantity, Seq, StoreError, Timestamp, View};

use crate::open::report::RecoveryReport;

pub(crate) mod snapshot;
pub(crate) mod store;

/// The content of a journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Inspection {
    /// Its segment files, in order.
    pub segments: Vec<SegmentInfo>,
    /// Every binding with at least one message, by name.
    pub bindings: Vec<BindingInfo>,
    /// The records that were read, and the damage. While a bridge runs, the end of the last segment
    /// may look damaged.
    pub report: RecoveryReport,
    /// The files that were set aside at earlier starts, by name.
    pub quarantine: Vec<QuarantineFile>,
}

/// One file of a journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SegmentInfo {
    /// The path of the file.
    pub file: PathBuf,
    /// The number of its first record.
    pub first_seq: u64,
    /// The length in bytes.
    pub bytes: u64,
    /// About how many of its bytes are still needed.
    pub needed_bytes: u64,
}

/// The messages of one binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BindingInfo {
    /// The binding.
    pub binding: BindingKey,
    /// Its queue.
    pub queue: ViewInfo,
    /// Its deferred messages.
    pub deferred: ViewInfo,
    /// The earliest first refusal among its deferred messages. The time limit for retries counts
    /// from there.
    pub first_refusal: Option<Timestamp>,
    /// Its dead letters.
    pub dead_letters: ViewInfo,
}

/// The content of one view of a binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ViewInfo {
    /// The number of entries and bytes.
    pub quantity: Quantity,
    /// When the oldest message was received.
    pub oldest: Option<Timestamp>,
}

/// A file with damaged or incomplete data that was set aside.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuarantineFile {
    /// The path of the file.
    pub file: PathBuf,
    /// The length in bytes.
    pub bytes: u64,
}

/// The result of reading every entry of a journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verification {
    /// The content of the journal.
    pub inspection: Inspection,
    /// How many entries could be read completely.
    pub readable: u64,
    /// The entries that cannot be read.
    pub unreadable: Vec<CorruptEntry>,
    /// How many entries disappeared during the check, because a running bridge moved or settled
    /// them and deleted their segment.
    pub moved: u64,
}

/// An entry that cannot be read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CorruptEntry {
    /// The binding of the entry.
    pub binding: BindingKey,
    /// The view that contains the entry.
    pub view: View,
    /// The number of the entry.
    pub seq: Seq,
    /// Why it cannot be read.
    pub error: StoreError,
}

impl Verification {
    /// Whether the journal has no damage.
    pub fn is_clean(&self) -> bool {
        self.unreadable.is_empty() && self.inspection.report.is_clean()
    }
}
