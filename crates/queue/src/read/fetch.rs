//! Reads frames by their location and checks them. Frames that are close together are read at once.

use std::io;
use std::sync::Arc;

use bridge_core::{Placement, Seq, StoreError, StoredEntry, StoredMessage, Timestamp};

use crate::disk::{DiskFile, FileSystem, FolderLayout, OpenMode};
use crate::format::frame;
use crate::format::record::{JournalRecord, MessageHead, decode_message};
use crate::format::segment::Salt;
use crate::index::JournalIndex;
use crate::index::entry::FrameLocation;

/// The number of files that stay open for reading.
const OPEN_FILES: usize = 16;
/// Frames within this many bytes are read at once.
const READ_AHEAD_BYTES: u32 = 256 << 10;

/// A location with the data that is needed to read it without the index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FrameAddress {
    pub(crate) location: FrameLocation,
    first_seq: u64,
    salt: Salt,
}

impl FrameAddress {
    /// Returns `None` if the segment does not exist any more.
    pub(crate) fn of(index: &JournalIndex, location: FrameLocation) -> Option<Self> {
        let segment = index.segments.get(location.segment)?;
        Some(Self {
            location,
            first_seq: segment.first_seq,
            salt: segment.salt,
        })
    }
}

/// Why a frame could not be fetched.
#[derive(Debug)]
pub(crate) enum FetchError {
    /// The segment was deleted: its entries were copied or settled.
    Gone,
    Io(io::Error),
    Damaged,
}

impl FetchError {
    pub(crate) fn into_store_error(
        self,
        layout: &FolderLayout,
        seq: u64,
        address: Option<FrameAddress>,
    ) -> StoreError {
        let place = address.map_or_else(
            || layout.journal(),
            |address| layout.segment(address.first_seq),
        );
        let place = place.display().to_string();
        match self {
            Self::Io(error) => StoreError::Io {
                action: "read",
                place,
                error: error.to_string(),
            },
            Self::Gone | Self::Damaged => StoreError::Damaged {
                seq: Seq::new(seq),
                place,
            },
        }
    }
}

/// Reads frames and keeps a few files open.
#[derive(Debug)]
pub(crate) struct FrameFetcher {
    disk: Arc<dyn FileSystem>,
    layout: FolderLayout,
    /// The open files by segment, the most recently used last.
    open: Vec<(u32, Arc<dyn DiskFile>)>,
    span: Option<ReadAheadBuffer>,
}

/// Bytes that were read at once.
#[derive(Debug)]
struct ReadAheadBuffer {
    segment: u32,
    offset: u32,
    bytes: Vec<u8>,
}

impl FrameFetcher {
    pub(crate) fn new(disk: Arc<dyn FileSystem>, layout: FolderLayout) -> Self {
        Self {
            disk,
            layout,
            open: Vec::new(),
            span: None,
        }
    }

    /// A second fetcher for the same journal.
    pub(crate) fn fork(&self) -> Self {
        Self::new(self.disk.clone(), self.layout.clone())
    }

    /// Reads `first` and the frames close after it at once. `rest` are the locations that are
    /// fetched next.
    pub(crate) fn read_ahead(
        &mut self,
        first: FrameAddress,
        rest: impl Iterator<Item = FrameLocation>,
    ) {
        let start = first.location;
        let end_of = |location: FrameLocation| location.offset.checked_add(location.len);
        let covered = self
            .span
            .as_ref()
            .is_some_and(|span| span.slice(start).is_some());
        let Some(mut end) = end_of(start).filter(|_| !covered) else {
            return;
        };
        for next in rest {
            let near = next.segment == start.segment && next.offset >= end;
            let Some(next_end) =
                end_of(next).filter(|next_end| near && next_end - start.offset <= READ_AHEAD_BYTES)
            else {
                break;
            };
            end = next_end;
        }
        self.span = None;
        let Ok(len) = usize::try_from(end - start.offset) else {
            return;
        };
        let mut bytes = vec![0; len];
        // Ignore an error here: fetching the frame itself will return it.
        let read = self.file(&first).and_then(|file| {
            file.read_at(&mut bytes, u64::from(start.offset))
                .map_err(FetchError::Io)
        });
        if read.is_ok() {
            self.span = Some(ReadAheadBuffer {
                segment: start.segment,
                offset: start.offset,
                bytes,
            });
        }
    }

    /// Drops the bytes that were read ahead, because they may be out of date after a write.
    pub(crate) fn clear_read_ahead(&mut self) {
        self.span = None;
    }

    /// Reads the frame at `address` and passes it to `read`.
    pub(crate) fn frame<T>(
        &mut self,
        address: FrameAddress,
        read: impl Fn(&frame::JournalFrame<'_>) -> Option<T>,
    ) -> Result<T, FetchError> {
        let sound = |bytes: &[u8]| {
            let frame = frame::parse(bytes, &address.salt)?;
            (u32::try_from(frame.len) == Ok(address.location.len)).then(|| read(&frame))?
        };
        let ahead = self
            .span
            .as_ref()
            .and_then(|span| span.slice(address.location));
        if let Some(value) = ahead.and_then(&sound) {
            return Ok(value);
        }
        let len = usize::try_from(address.location.len).map_err(|_| FetchError::Damaged)?;
        let mut bytes = vec![0; len];
        let file = self.file(&address)?;
        match file.read_at(&mut bytes, u64::from(address.location.offset)) {
            Ok(()) => sound(&bytes).ok_or(FetchError::Damaged),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(FetchError::Damaged),
            Err(error) => Err(FetchError::Io(error)),
        }
    }

    /// Reads one entry of `binding`, with its refusal details if it has any.
    pub(crate) fn entry(
        &mut self,
        binding: &str,
        seq: u64,
        message: FrameAddress,
        reason: Option<FrameAddress>,
    ) -> Result<StoredEntry, FetchError> {
        let message = self.frame(message, message_in)?;
        let reason = reason
            .map(|address| self.frame(address, |frame| reason_in(frame, binding)))
            .transpose()?;
        let (deferred, dead_letter) = match reason {
            None | Some(Placement::Queue) => (None, None),
            Some(Placement::Deferred(info)) => (Some(info), None),
            Some(Placement::DeadLetter(info)) => (None, Some(info)),
        };
        Ok(StoredEntry {
            seq: Seq::new(seq),
            message: Ok(Arc::new(message)),
            deferred,
            dead_letter,
            replica: None,
        })
    }

    fn file(&mut self, address: &FrameAddress) -> Result<Arc<dyn DiskFile>, FetchError> {
        let id = address.location.segment;
        if let Some(at) = self.open.iter().position(|(open, _)| *open == id) {
            let entry = self.open.remove(at);
            let file = entry.1.clone();
            self.open.push(entry);
            return Ok(file);
        }
        let path = self.layout.segment(address.first_seq);
        let file = self.disk.open(&path, OpenMode::Read).map_err(|error| {
            if error.kind() == io::ErrorKind::NotFound {
                FetchError::Gone
            } else {
                FetchError::Io(error)
            }
        })?;
        if self.open.len() >= OPEN_FILES {
            self.open.remove(0);
        }
        self.open.push((id, file.clone()));
        Ok(file)
    }

    /// Closes the files of deleted segments, because their space is freed only then.
    pub(crate) fn close_all_but(&mut self, exists: impl Fn(u32) -> bool) {
        self.open.retain(|(id, _)| exists(*id));
    }
}

impl ReadAheadBuffer {
    fn slice(&self, location: FrameLocation) -> Option<&[u8]> {
        let start = location.offset.checked_sub(self.offset)?;
        let start = usize::try_from(start).ok()?;
        let end = start.checked_add(usize::try_from(location.len).ok()?)?;
        (location.segment == self.segment).then(|| self.bytes.get(start..end))?
    }
}

/// The message in a frame.
pub(crate) fn message_in(frame: &frame::JournalFrame<'_>) -> Option<StoredMessage> {
    match JournalRecord::decode(frame).ok()? {
        JournalRecord::Put { message, .. } | JournalRecord::Redrive { message, .. } => {
            decode_message(message).ok()
        }
        _ => None,
    }
}

/// When the message in a frame was received.
pub(crate) fn received_in(frame: &frame::JournalFrame<'_>) -> Option<Timestamp> {
    match JournalRecord::decode(frame).ok()? {
        JournalRecord::Put { message, .. } | JournalRecord::Redrive { message, .. } => {
            Some(MessageHead::decode(message).ok()?.received)
        }
        _ => None,
    }
}

/// The refusal details of the entry of `binding`, if the frame contains them.
pub(crate) fn reason_in(frame: &frame::JournalFrame<'_>, binding: &str) -> Option<Placement> {
    match JournalRecord::decode(frame).ok()? {
        JournalRecord::Defer { info, .. } => Some(Placement::Deferred(info)),
        JournalRecord::DeadLetter { info, .. } => Some(Placement::DeadLetter(info)),
        JournalRecord::Put { places, .. } => {
            let (_, placement) = places.into_iter().find(|(name, _)| *name == binding)?;
            (placement != Placement::Queue).then_some(placement)
        }
        _ => None,
    }
}

/// An entry that cannot be read.
pub(crate) const fn unreadable(seq: u64, error: StoreError) -> StoredEntry {
    StoredEntry {
        seq: Seq::new(seq),
        message: Err(error),
        deferred: None,
        dead_letter: None,
        replica: None,
    }
}
