//! The entries of the views in memory: 32 bytes each.

use bridge_core::Timestamp;

/// The location of a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct FrameLocation {
    /// The number of the segment in the table of segments.
    pub(crate) segment: u32,
    pub(crate) offset: u32,
    /// The length of the whole frame.
    pub(crate) len: u32,
}

/// One message at one binding, as read from a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct IndexEntry {
    pub(crate) seq: u64,
    pub(crate) received: Timestamp,
    pub(crate) location: FrameLocation,
    /// The size by `Message::size`.
    pub(crate) size: u32,
}

/// The number of an entry, and the location of its message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EntryLocation {
    pub(crate) seq: u64,
    pub(crate) location: FrameLocation,
}

/// The data of an entry in the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct QueuedEntry {
    pub(crate) received: Timestamp,
    pub(crate) location: FrameLocation,
    pub(crate) size: u32,
}

/// The data of an entry that is deferred or a dead letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RefusedEntry {
    pub(crate) location: FrameLocation,
    /// The location of its refusal details.
    pub(crate) info: FrameLocation,
    /// The size by `Message::size`; for a dead letter plus `DeadLetterInfo::size`.
    pub(crate) size: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_takes_32_bytes_in_every_view() {
        assert_eq!(size_of::<(u32, QueuedEntry)>(), 32);
        assert_eq!(size_of::<(u32, RefusedEntry)>(), 32);
    }
}
