//! The periods about which the trail cannot answer, and why.

use std::fmt;

use bridge_core::Timestamp;

/// A period whose records are missing, or may be.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrailGap {
    /// When the period begins.
    pub from: Timestamp,
    /// When it ends; `None` if it has not.
    pub to: Option<Timestamp>,
    /// Why records are missing.
    pub cause: GapCause,
}

/// Why the trail has a gap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GapCause {
    /// The bridge was stopped properly. Records are missing only if it ran without a trail.
    Stopped,
    /// The bridge ran with `trail: off`.
    Off,
    /// The bridge was killed, so the records of its last second are missing.
    Killed,
    /// This replica did not stop properly, and has not written since the gap began.
    SilentReplica(String),
    /// Somebody has deleted the segment with this name, or a part of it.
    Deleted(String),
    /// The retention has deleted the records.
    Retention,
    /// The search asks for a time before the first record.
    BeforeBeginning,
    /// Replicas did not write their records to the database.
    NotShared,
    /// A block of the segment with this name is damaged.
    Damaged(String),
    /// A block of the segment of the archive with this name is not what the trail has recorded.
    Forged(String),
    /// So many entries could not be written.
    Lost(u64),
}

impl TrailGap {
    /// The gap in words, if it is a gap of the archive.
    pub fn in_archive(&self) -> String {
        let (from, to) = (self.from, self.to.unwrap_or(self.from));
        match self.cause {
            GapCause::Off => format!("the bridge ran without an archive after {from}"),
            GapCause::Killed => format!(
                "the bridge was killed after {from}: the archive may lack the messages of its last second"
            ),
            GapCause::Retention => format!(
                "the archive has deleted the messages up to {to}, because of archive.keep, archive.max_bytes or the disk budget"
            ),
            GapCause::BeforeBeginning => format!("the archive begins at {to}"),
            _ => format!("in the archive, {self}"),
        }
    }

    /// The gap in words, for a reader of the counts of each minute. They are written at the end of their minute.
    pub fn in_history(&self) -> String {
        let from = self.from;
        match &self.cause {
            GapCause::Killed => format!(
                "the bridge was killed after {from}: the counts of the minute of the kill are too low, because they were not written yet"
            ),
            GapCause::SilentReplica(replica) => format!(
                "replica {replica} was killed or cannot write to the database after {from}: its counts since the last full minute may be missing"
            ),
            _ => self.to_string(),
        }
    }

    /// Everything up to `to` is missing.
    pub(crate) fn until(to: Timestamp, cause: GapCause) -> Self {
        Self {
            from: Timestamp::default(),
            to: Some(to),
            cause,
        }
    }
}

impl fmt::Display for TrailGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (from, to) = (self.from, self.to.unwrap_or(self.from));
        let period = match self.to {
            Some(to) => format!("between {from} and {to}"),
            None => format!("after {from}"),
        };
        match &self.cause {
            GapCause::Stopped => write!(
                f,
                "nothing was recorded {period}: the bridge did not run, had no messages, had its \
                 trail turned off, or was restored from an earlier backup"
            ),
            GapCause::Off => write!(
                f,
                "the bridge ran with `trail: off` {period}: what it did then is missing"
            ),
            GapCause::Killed => write!(
                f,
                "the bridge was killed {period}: what it did in its last second may be missing"
            ),
            GapCause::SilentReplica(replica) => write!(
                f,
                "replica {replica} was killed or cannot write to the database: what it did \
                 {period} may be missing"
            ),
            GapCause::Deleted(segment) => write!(
                f,
                "records {period} are missing, because somebody has deleted or shortened {segment}"
            ),
            GapCause::Damaged(segment) => write!(
                f,
                "a block of {segment} is damaged: the messages that it got {period} are missing"
            ),
            GapCause::Forged(segment) => write!(
                f,
                "a block of {segment} is not what the bridge wrote, or a delete has just changed it: its messages {period} are left out; \
                 run `mqtt-bridge trail verify`"
            ),
            GapCause::Lost(count) => write!(
                f,
                "{count} messages that arrived {period} are missing, because the disk or the database was too slow, failed, or had no room"
            ),
            GapCause::Retention => write!(
                f,
                "records up to {to} were deleted because of trail.keep or trail.max_bytes"
            ),
            GapCause::BeforeBeginning => write!(
                f,
                "the trail begins at {to}: messages that left the bridge earlier cannot be found"
            ),
            GapCause::NotShared => write!(
                f,
                "until {to}, not all replicas wrote their trail to the database: search the data \
                 folder of each one with `mqtt-bridge find --data-dir FOLDER`"
            ),
        }
    }
}
