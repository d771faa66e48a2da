//! A segment: one file of the journal, with its name and its header.
//!
//! The header is stored twice, at offsets 0 and 4096, and the frames begin at 8192. Without the
//! salt in the header, no frame can be recognised, so one damaged page must not destroy it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use bridge_core::codec::ByteReader;

/// The first bytes of every segment.
pub(crate) const MAGIC: [u8; 8] = *b"BRDGJRNL";
/// The version that this code writes, and the newest that it can read.
pub(crate) const VERSION: u16 = 6;
/// The length of one copy of the header.
pub(crate) const HEADER: usize = 38;
/// The offset of the second copy of the header.
pub(crate) const SECOND_HEADER_AT: usize = 4096;
/// The offset of the first frame.
pub(crate) const FRAMES_AT: usize = 8192;

/// A random value that makes the checksums of a segment unique, so that no payload can contain a
/// valid frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Salt {
    bytes: [u8; 16],
    seed: u32,
}

impl Salt {
    pub(crate) fn new(bytes: [u8; 16]) -> Self {
        Self {
            bytes,
            seed: crc32c::crc32c(&bytes),
        }
    }

    pub(crate) fn random() -> Self {
        Self::new(rand::random())
    }

    pub(crate) const fn seed(&self) -> u32 {
        self.seed
    }
}

/// The header of a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentHeader {
    pub(crate) first_seq: u64,
    pub(crate) salt: Salt,
}

/// Why a file has no usable header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HeaderError {
    /// The header is valid, but this code does not know its version.
    Version(u16),
    /// Both copies are damaged.
    Damaged,
}

impl SegmentHeader {
    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(HEADER);
        out.extend_from_slice(&MAGIC);
        out.extend_from_slice(&VERSION.to_le_bytes());
        out.extend_from_slice(&self.first_seq.to_le_bytes());
        out.extend_from_slice(&self.salt.bytes);
        let crc = crc32c::crc32c(&out);
        out.extend_from_slice(&crc.to_le_bytes());
        out
    }

    /// Both copies of the header with the space around them: the first bytes of a new segment.
    pub(crate) fn encode_area(&self) -> Vec<u8> {
        let mut area = self.encode();
        let copy = area.clone();
        area.resize(SECOND_HEADER_AT, 0);
        area.extend_from_slice(&copy);
        area.resize(FRAMES_AT, 0);
        area
    }

    /// Whether a segment that has this header and begins with `bytes` has an older [`VERSION`].
    pub(crate) fn is_outdated_in(&self, bytes: &[u8]) -> bool {
        let current = self.encode();
        let second = bytes.get(SECOND_HEADER_AT..).unwrap_or_default();
        !bytes.starts_with(&current) && !second.starts_with(&current)
    }

    fn decode(bytes: &[u8]) -> Result<Self, HeaderError> {
        let header = bytes.get(..HEADER).ok_or(HeaderError::Damaged)?;
        Self::decode_fields(header)
            .map_err(|_| HeaderError::Damaged)
            .flatten()
    }

    fn decode_fields(
        header: &[u8],
    ) -> Result<Result<Self, HeaderError>, bridge_core::codec::DecodeError> {
        let mut reader = ByteReader::new(header);
        let magic: [u8; 8] = reader.array()?;
        let version = reader.u16()?;
        let first_seq = reader.u64()?;
        let salt: [u8; 16] = reader.array()?;
        let crc = reader.u32()?;
        let covered = header.get(..HEADER - 4).unwrap_or_default();
        if magic != MAGIC || crc32c::crc32c(covered) != crc {
            return Ok(Err(HeaderError::Damaged));
        }
        if !(1..=VERSION).contains(&version) {
            return Ok(Err(HeaderError::Version(version)));
        }
        Ok(Ok(Self {
            first_seq,
            salt: Salt::new(salt),
        }))
    }

    /// Reads the header of a segment from the first valid copy. Also returns whether both copies
    /// are valid.
    pub(crate) fn find(bytes: &[u8]) -> Result<(Self, bool), HeaderError> {
        let first = Self::decode(bytes);
        let second = Self::decode(bytes.get(SECOND_HEADER_AT..).unwrap_or_default());
        match (first, second) {
            (Ok(header), second) => Ok((header, second == Ok(header))),
            (Err(_), Ok(header)) => Ok((header, false)),
            (Err(HeaderError::Version(version)), _) | (_, Err(HeaderError::Version(version))) => {
                Err(HeaderError::Version(version))
            }
            (Err(HeaderError::Damaged), Err(HeaderError::Damaged)) => Err(HeaderError::Damaged),
        }
    }
}

/// The path of the segment whose first frame has the number `first_seq`.
pub(crate) fn path(folder: &Path, first_seq: u64) -> PathBuf {
    folder.join(format!("{first_seq:016x}.log"))
}

/// The suffix of a segment file while it is being renamed. It may occur several times.
const RENAMING: &str = ".misnamed";

/// A temporary name for renaming the file at `path`, different from all in `taken`.
pub(crate) fn temporary_path(path: &Path, taken: &BTreeSet<PathBuf>) -> PathBuf {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let mut name = stem.trim_end_matches(RENAMING).to_owned();
    loop {
        name.push_str(RENAMING);
        let aside = path.with_file_name(&name);
        if !taken.contains(&aside) {
            return aside;
        }
    }
}

/// The number in the name of a segment file, also of one that is being renamed; `None` if the file
/// is not a segment.
pub(crate) fn seq_of_name(name: &str) -> Option<u64> {
    let plain = name.trim_end_matches(RENAMING);
    let digits = if plain.len() < name.len() {
        plain
    } else {
        name.strip_suffix(".log")?
    };
    (digits.len() == 16
        && digits
            .bytes()
            .all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f')))
    .then(|| u64::from_str_radix(digits, 16).ok())
    .flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_survives_the_loss_of_either_page() {
        let header = SegmentHeader {
            first_seq: 42,
            salt: Salt::new([7; 16]),
        };
        let area = header.encode_area();
        assert_eq!(area.len(), FRAMES_AT);
        assert_eq!(SegmentHeader::find(&area), Ok((header, true)));
        for page in [0, SECOND_HEADER_AT] {
            let mut bad = area.clone();
            bad[page..page + 4096].fill(0);
            assert_eq!(SegmentHeader::find(&bad), Ok((header, false)));
        }
        for at in (0..HEADER).chain(SECOND_HEADER_AT..SECOND_HEADER_AT + HEADER) {
            let mut bad = area.clone();
            bad[at] ^= 0x10;
            assert_eq!(SegmentHeader::find(&bad), Ok((header, false)), "byte {at}");
        }
        assert_eq!(SegmentHeader::find(&[]), Err(HeaderError::Damaged));
    }

    #[test]
    fn a_newer_format_is_distinguished_from_damage() {
        let header = SegmentHeader {
            first_seq: 1,
            salt: Salt::new([7; 16]),
        };
        let mut newer = header.encode();
        newer[8..10].copy_from_slice(&9_u16.to_le_bytes());
        let crc = crc32c::crc32c(&newer[..HEADER - 4]);
        newer[HEADER - 4..].copy_from_slice(&crc.to_le_bytes());
        assert_eq!(SegmentHeader::find(&newer), Err(HeaderError::Version(9)));
    }

    #[test]
    fn a_name_reads_back() {
        let path = path(Path::new("/j"), 0xabc);
        let name = path.file_name().unwrap().to_str().unwrap();
        assert_eq!(seq_of_name(name), Some(0xabc));
        assert_eq!(seq_of_name("0000000000000abc.misnamed"), Some(0xabc));
        assert_eq!(seq_of_name("0000000000000abc"), None);
        assert_eq!(seq_of_name("reserve"), None);
        assert_eq!(seq_of_name("00000000000000zz.log"), None);
    }
}
