//! The head: a small file that says which records are durable. With it, the bridge notices missing
//! segments that no later segment lists.
//!
//! The journal writes the head soon after a new segment begins, and when it closes. The head names
//! only durable records: if a record that it names is not there, that record was lost. The head is
//! optional: a journal without it, or with an unreadable one, opens all the same.

use std::io;

use crate::disk::{FileSystem, FolderLayout, OpenMode};
use bridge_core::codec::{ByteReader, DecodeError};

pub(crate) const MAGIC: [u8; 8] = *b"BRDGHEAD";
pub(crate) const VERSION: u16 = 1;
/// The head remembers at most this many reported losses. Further losses are reported again at each
/// start.
const MAX_REPORTED_LOSSES: usize = 4096;

/// The content of the head.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct HeadFile {
    /// The number with which the newest segment begins.
    pub(crate) segment: u64,
    /// Every record below this number was durable.
    pub(crate) next: u64,
    /// The first numbers of the missing pieces that were already reported.
    pub(crate) reported: Vec<u64>,
}

impl HeadFile {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        out.extend_from_slice(&MAGIC);
        out.extend_from_slice(&VERSION.to_le_bytes());
        out.extend_from_slice(&self.segment.to_le_bytes());
        out.extend_from_slice(&self.next.to_le_bytes());
        let reported = self
            .reported
            .get(..MAX_REPORTED_LOSSES)
            .unwrap_or(&self.reported);
        crate::format::record::encode_seqs(&mut out, reported);
        let crc = crc32c::crc32c(&out);
        out.extend_from_slice(&crc.to_le_bytes());
        out
    }

    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let (covered, crc) = bytes
            .split_last_chunk::<4>()
            .ok_or(DecodeError("they end too early"))?;
        if crc32c::crc32c(covered).to_le_bytes() != *crc {
            return Err(DecodeError("the checksum is wrong"));
        }
        let mut reader = ByteReader::new(covered);
        if reader.array()? != MAGIC || reader.u16()? != VERSION {
            return Err(DecodeError("the head has an unknown type or version"));
        }
        let head = Self {
            segment: reader.u64()?,
            next: reader.u64()?,
            reported: crate::format::record::decode_seqs(&mut reader)?,
        };
        if reader.is_empty() {
            Ok(head)
        } else {
            Err(DecodeError("the head has extra bytes at its end"))
        }
    }

    /// Reads the head; `None` if it is missing or unreadable.
    pub(crate) fn read(disk: &dyn FileSystem, layout: &FolderLayout) -> Option<Self> {
        let read = || -> io::Result<Vec<u8>> {
            let file = disk.open(&layout.head(), OpenMode::Read)?;
            let len = usize::try_from(file.len()?).map_err(io::Error::other)?;
            let mut bytes = vec![0; len.min(8 * MAX_REPORTED_LOSSES + 64)];
            file.read_at(&mut bytes, 0)?;
            Ok(bytes)
        };
        // An unreadable head counts as a missing one.
        Self::decode(&read().ok()?).ok()
    }

    /// Replaces the head on disk. After a crash, either the old or the new one is there as a whole.
    pub(crate) fn write(&self, disk: &dyn FileSystem, layout: &FolderLayout) -> io::Result<()> {
        super::replace_file(disk, &layout.head(), |file| {
            file.write_at(&self.encode(), 0)
        })
        .map(drop)
    }

    /// Writes a head that says: the newest segment begins with the record `segment`, and every
    /// record below `next` is durable.
    pub(crate) fn update(disk: &dyn FileSystem, layout: &FolderLayout, segment: u64, next: u64) {
        let old = Self::read(disk, layout).unwrap_or_default();
        if (old.segment, old.next) != (segment, next) {
            // Keep the reported losses: they stay missing in the older segments.
            let reported = old.reported;
            Self {
                segment,
                next,
                reported,
            }
            .write_or_log(disk, layout);
        }
    }

    /// Writes the head. If this fails, it only logs the failure, because the old head is still
    /// true.
    pub(crate) fn write_or_log(&self, disk: &dyn FileSystem, layout: &FolderLayout) {
        if let Err(error) = self.write(disk, layout) {
            tracing::debug!(
                event = "journal_head_not_written",
                error = %error,
                "cannot update the head file; a loss of the newest segments may not be noticed"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::testing::sim::SimDisk;

    #[test]
    fn a_head_reads_back_and_a_damaged_one_says_nothing() {
        let disk = SimDisk::default();
        let layout = FolderLayout::new(Path::new("/data"));
        disk.create_folder(layout.root()).unwrap();
        assert_eq!(HeadFile::read(&disk, &layout), None);
        let head = HeadFile {
            segment: 7,
            next: 99,
            reported: vec![3, 4],
        };
        head.write(&disk, &layout).unwrap();
        assert_eq!(HeadFile::read(&disk, &layout), Some(head.clone()));
        let bytes = head.encode();
        for at in 0..bytes.len() {
            let mut bad = bytes.clone();
            bad[at] ^= 4;
            disk.put(&layout.head(), bad);
            assert_eq!(HeadFile::read(&disk, &layout), None, "byte {at}");
            disk.put(&layout.head(), bytes[..at].to_vec());
            assert_eq!(HeadFile::read(&disk, &layout), None, "cut to {at}");
        }
    }
}
