//! The result of opening a journal, for the log, the metrics and `journal verify`.

use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};

use crate::open::salvage::DamagedRecord;

/// What the journal found when it was opened.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RecoveryReport {
    /// How many segments were read.
    pub segments: usize,
    /// How many records were read.
    pub records: u64,
    /// All damage, in the order of the segments.
    pub damage: Vec<Damage>,
}

impl RecoveryReport {
    /// Whether there is no damage except an incomplete last batch, which a crash can leave.
    pub fn is_clean(&self) -> bool {
        self.damage.iter().all(Damage::is_harmless)
    }

    /// How many pieces of damage are reported for the first time.
    pub fn new_damage(&self) -> u64 {
        let new = |damage: &&Damage| !damage.is_harmless() && !damage.known;
        self.damage.iter().filter(new).count() as u64
    }

    /// The minimum number of lost records that are reported for the first time. Records of a torn
    /// batch do not count, because their writes were never acknowledged.
    pub fn lost_records(&self) -> u64 {
        self.damage
            .iter()
            .filter(|damage| damage.kind != DamageKind::TornBatch && !damage.known)
            .map(|damage| damage.lost_records)
            .fold(0, u64::saturating_add)
    }
}

/// One piece of damage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    /// The kind of damage.
    pub kind: DamageKind,
    /// The file of the segment.
    pub segment: PathBuf,
    /// The offset in the file.
    pub offset: u64,
    /// The length in bytes.
    pub bytes: u64,
    /// How many records are missing because of it, according to the gap in their numbers.
    pub lost_records: u64,
    /// The number of the first missing record.
    pub first_lost: Option<u64>,
    /// Whether more records may be missing: nothing is left that says how many there were.
    pub uncertain: bool,
    /// What the damaged bytes may have been.
    pub salvaged: Vec<DamagedRecord>,
    /// The file in the quarantine, if the bytes were set aside.
    pub quarantine: Option<PathBuf>,
    /// Whether an earlier start has already reported this damage. The bytes stay in their segment
    /// until the segment is deleted.
    pub known: bool,
}

impl Damage {
    pub(crate) fn found(kind: DamageKind, segment: &Path, range: Range<u64>) -> Self {
        Self {
            kind,
            segment: segment.to_owned(),
            offset: range.start,
            bytes: range.end.saturating_sub(range.start),
            lost_records: 0,
            first_lost: None,
            uncertain: false,
            salvaged: Vec::new(),
            quarantine: None,
            known: false,
        }
    }

    /// Adds the number of missing records and the first one. `uncertain` means that there may be
    /// more.
    pub(crate) fn losing(self, first: u64, lost_records: u64, uncertain: bool) -> Self {
        Self {
            lost_records,
            first_lost: (lost_records > 0).then_some(first),
            uncertain: uncertain && lost_records > 0,
            ..self
        }
    }

    /// Whether this is only an incomplete last batch, which a crash can leave.
    pub const fn is_harmless(&self) -> bool {
        use DamageKind::{Abandoned, TornBatch, TornTail};
        matches!(self.kind, TornTail | TornBatch | Abandoned)
    }
}

/// The kinds of damage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DamageKind {
    /// An incomplete record at the end of the last segment: it was being written when the power
    /// failed. Nothing of it was acknowledged. The bytes are set aside and cut off.
    TornTail,
    /// Bytes in the last batch of the last segment that are not a record. A later part of the batch
    /// reached the disk before the power failed, but this part did not. The bytes are set aside.
    /// Nothing of the batch was acknowledged. However, if the disk damaged this batch later, that
    /// looks the same.
    TornBatch,
    /// Bytes at the end of a segment after a failed write. Nothing of them was acknowledged.
    Abandoned,
    /// Bytes between or after records that are not records. They are set aside.
    Records,
    /// A record with a valid checksum, but with content that this version does not understand. It
    /// is set aside.
    Unreadable,
    /// Both copies of the header of a segment are damaged, so none of its records can be
    /// recognised.
    Header,
    /// One of the two copies of the header is damaged. Nothing is lost.
    HeaderCopy,
    /// The name of a segment differs from the number in its header. The segment is used all the
    /// same.
    Misnamed,
    /// A segment that the journal does not list, for example from another folder or an old backup.
    /// It is set aside without being read.
    Stray,
    /// A segment is missing. Before the journal deletes a segment that is not needed any more, it
    /// records this; so such a segment is never reported as missing.
    Missing,
}

impl DamageKind {
    /// The name in `snake_case`, for programs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::TornTail => "torn_tail",
            Self::TornBatch => "torn_batch",
            Self::Abandoned => "abandoned_tail",
            Self::Records => "damaged_records",
            Self::Unreadable => "unreadable_record",
            Self::Header => "damaged_header",
            Self::HeaderCopy => "damaged_header_copy",
            Self::Misnamed => "misnamed_segment",
            Self::Stray => "stray_segment",
            Self::Missing => "missing_segment",
        }
    }
}

impl fmt::Display for DamageKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::TornTail => "torn tail",
            Self::TornBatch => "torn batch",
            Self::Abandoned => "abandoned tail",
            Self::Records => "damaged records",
            Self::Unreadable => "unreadable record",
            Self::Header => "damaged header",
            Self::HeaderCopy => "damaged copy of a header",
            Self::Misnamed => "misnamed segment",
            Self::Stray => "stray segment",
            Self::Missing => "missing segment",
        })
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}", self.kind, self.segment.display())?;
        if self.bytes > 0 {
            write!(f, " at {}+{}", self.offset, self.bytes)?;
        }
        if self.lost_records > 0 {
            let bound = if self.uncertain { "at least " } else { "" };
            let plural = if self.lost_records == 1 { "" } else { "s" };
            write!(f, ", {bound}{} record{plural} lost", self.lost_records)?;
        }
        if let Some(first) = self.first_lost {
            write!(f, " from number {first} on")?;
        }
        if let Some(place) = &self.quarantine {
            write!(f, ", set aside in {}", place.display())?;
        }
        Ok(())
    }
}
