//! The segment that is being written. It is created durably and grows by whole batches. If its data
//! cannot be made durable, the journal abandons it and begins a new one.

use std::io;
use std::path::Path;
use std::sync::Arc;

use bridge_core::StoreError;

use crate::disk::{DiskFile, FileSystem, FolderLayout, OpenMode, is_full};
use crate::format::frame::{self, RecordKind};
use crate::format::record::encode_seqs;
use crate::format::segment::{FRAMES_AT, Salt, SegmentHeader};

/// The result of an append.
#[derive(Debug)]
pub(crate) enum AppendResult {
    Done,
    /// The file was cut back to its old length and can still be used.
    Truncated(StoreError),
    /// The end of the file is unknown and must not be trusted: a new segment has to begin.
    Sealed(StoreError),
}

/// The segment that is being written.
#[derive(Debug)]
pub(crate) struct ActiveSegment {
    pub(crate) appender: Arc<SegmentAppender>,
    pub(crate) salt: Salt,
    /// The position of the next batch, after those that are still being written.
    pub(crate) len: u64,
    /// The length of its first frame, which has the older segments and all QoS 2 exchanges; 0 if it is not known.
    first_frame: u64,
}

/// The file of a segment, for appending. Its owner appends one batch after the other, and never
/// appends after a failed one.
#[derive(Debug)]
pub(crate) struct SegmentAppender {
    file: Arc<dyn DiskFile>,
    layout: FolderLayout,
    first_seq: u64,
}

/// The next segment. Its beginning is durable, but its file has a temporary name. So it can be
/// written while the disk still handles the last batch of the segment before.
#[derive(Debug)]
pub(crate) struct PreparedSegment {
    file: Arc<dyn DiskFile>,
    header: SegmentHeader,
    /// The list of the older segments in it.
    older: Vec<u64>,
    exchanges: Vec<u8>,
    len: u64,
}

/// The end of the last segment.
#[derive(Debug, Clone)]
pub(crate) struct SegmentTail {
    pub(crate) first_seq: u64,
    pub(crate) salt: Salt,
    pub(crate) len: u64,
}

impl PreparedSegment {
    /// Writes the beginning of a segment. Its first frame has the number `first_seq` and lists the
    /// `older` segments.
    pub(crate) fn prepare(
        disk: &dyn FileSystem,
        layout: &FolderLayout,
        first_seq: u64,
        older: Vec<u64>,
        exchanges: Vec<u8>,
    ) -> io::Result<Self> {
        let header = SegmentHeader {
            first_seq,
            salt: Salt::random(),
        };
        let mut bytes = header.encode_area();
        frame::append(
            &mut bytes,
            &header.salt,
            first_seq,
            RecordKind::Segments,
            true,
            |out| {
                encode_seqs(out, &older);
                out.extend(&exchanges);
            },
        );
        let path = layout.next();
        let file = match disk.create(&path) {
            // The old file was made for another number, or by an earlier process.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                disk.remove(&path)?;
                disk.create(&path)?
            }
            created => created?,
        };
        file.write_at(&bytes, 0)?;
        file.sync()?;
        Ok(Self {
            file,
            header,
            older,
            exchanges,
            len: bytes.len() as u64,
        })
    }

    /// Whether this segment fits the current number, list of segments and exchanges.
    pub(crate) fn is_for(&self, first_seq: u64, older: &[u64], exchanges: &[u8]) -> bool {
        self.header.first_seq == first_seq && self.older == older && self.exchanges == exchanges
    }

    /// Gives the file the name of a segment, and makes this durable.
    pub(crate) fn begin(
        self,
        disk: &dyn FileSystem,
        layout: &FolderLayout,
    ) -> io::Result<ActiveSegment> {
        let SegmentHeader { first_seq, salt } = self.header;
        let path = layout.segment(first_seq);
        disk.rename(&layout.next(), &path)?;
        if let Err(error) = disk.sync_folder(&layout.journal()) {
            // If this removal fails too, the next attempt replaces the file.
            let _ = disk.remove(&path);
            return Err(error);
        }
        Ok(ActiveSegment {
            appender: SegmentAppender::new(self.file, layout, first_seq),
            salt,
            len: self.len,
            first_frame: self.len.saturating_sub(FRAMES_AT as u64),
        })
    }
}

impl ActiveSegment {
    /// Continues the last segment of a journal that was read and repaired.
    pub(crate) fn resume(
        disk: &dyn FileSystem,
        layout: &FolderLayout,
        tail: &SegmentTail,
    ) -> io::Result<Self> {
        let file = disk.open(&layout.segment(tail.first_seq), OpenMode::Write)?;
        Ok(Self {
            appender: SegmentAppender::new(file, layout, tail.first_seq),
            salt: tail.salt,
            len: tail.len,
            first_frame: 0,
        })
    }

    /// Whether the next batch belongs into this segment, if segments should have `limit` bytes.
    ///
    /// Compaction may copy a segment to free an eighth of it. It cannot free the first frame, which each segment
    /// repeats. So a segment grows to nine times that frame; otherwise compaction would never end.
    pub(crate) fn has_room(&self, limit: u64) -> bool {
        self.len < limit.max(self.first_frame.saturating_mul(9))
    }
}

impl SegmentAppender {
    fn new(file: Arc<dyn DiskFile>, layout: &FolderLayout, first_seq: u64) -> Arc<Self> {
        Arc::new(Self {
            file,
            layout: layout.clone(),
            first_seq,
        })
    }

    /// Writes a batch at `end`, which is the end of the file, and makes it durable.
    pub(crate) fn append(&self, bytes: &[u8], end: u64) -> AppendResult {
        if bytes.is_empty() {
            return AppendResult::Done;
        }
        match self.write(bytes, end) {
            AppendResult::Done => self.sync(),
            failed => failed,
        }
    }

    /// Writes a batch at `end`, which is the end of the file. The batch is not durable yet.
    pub(crate) fn write(&self, bytes: &[u8], end: u64) -> AppendResult {
        let Err(error) = self.file.write_at(bytes, end) else {
            return AppendResult::Done;
        };
        let error = store_error(&self.layout, self.first_seq, "write", &error);
        match self.file.truncate(end) {
            Ok(()) => AppendResult::Truncated(error),
            Err(_) => AppendResult::Sealed(error),
        }
    }

    /// Makes the written data durable.
    pub(crate) fn sync(&self) -> AppendResult {
        let Err(error) = self.file.sync() else {
            return AppendResult::Done;
        };
        // Do not retry the sync: the operating system may have dropped the data and marked it as
        // clean, and would then report success.
        AppendResult::Sealed(store_error(&self.layout, self.first_seq, "sync", &error))
    }
}

pub(super) fn store_error(
    layout: &FolderLayout,
    first_seq: u64,
    action: &'static str,
    error: &io::Error,
) -> StoreError {
    error_at(layout, &layout.segment(first_seq), action, error)
}

/// Converts an error of the file at `place` into an answer for the callers.
pub(crate) fn error_at(
    layout: &FolderLayout,
    place: &Path,
    action: &'static str,
    error: &io::Error,
) -> StoreError {
    if is_full(error) {
        return full(layout);
    }
    StoreError::Io {
        action,
        place: place.display().to_string(),
        error: error.to_string(),
    }
}

/// The error for a full disk.
fn full(layout: &FolderLayout) -> StoreError {
    StoreError::Full {
        place: layout.root().display().to_string(),
    }
}
