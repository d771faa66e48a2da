//! Frames: how a record is stored in a segment, and how a frame is recognised.
//!
//! ```text
//! len u32 │ crc32c u32 │ seq u64 │ kind u8 │ body
//!         └ salted ───►└──────── len bytes ───────┘
//! ```
//!
//! The highest bit of `kind` marks the first frame of a batch. The frames of a batch are made
//! durable together.
//!
//! The checksum begins with the salt of the segment. So if a payload contains a valid frame of
//! another segment, it is not mistaken for a frame of this one. The checksum also covers the
//! length, so a damaged length is noticed before it is used.

use crate::format::segment::Salt;
use bridge_core::codec::ByteReader;

/// The bytes of a frame that `len` does not count.
pub(crate) const PREFIX: usize = 8;
/// The minimum of `len`: the number and the kind.
pub(crate) const MIN_LEN: usize = 9;
/// The bytes of a frame before its body.
pub(crate) const OVERHEAD: usize = PREFIX + MIN_LEN;

/// The kind of record in a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[repr(u8)]
pub(crate) enum RecordKind {
    /// A message and its places. Its entries have the number of the frame.
    Put = 1,
    /// Ranges of entries that a binding has delivered or dropped.
    Settle = 2,
    /// An entry was deferred, or refused again while deferred.
    Defer = 3,
    /// An entry has become a dead letter.
    DeadLetter = 4,
    /// A dead letter was put back at the end of the queue under a new id; the dead letter itself is
    /// deleted.
    Redrive = 5,
    /// A dead letter was deleted.
    Delete = 6,
    /// A message that was moved to this segment. Its entries keep their number.
    Copy = 7,
    /// The list of older segments at the time when this segment began; always the first frame.
    Segments = 8,
    /// Segments that are not needed any more.
    Retire = 9,
    /// Bytes that a power cut left in place of unacknowledged records.
    Gap = 10,
    /// Like `Put`, with the QoS 2 exchange in which the source has sent the message.
    Receive = 11,
    /// Changes of the unfinished QoS 2 exchanges.
    Exchanges = 12,
}

/// Set in the kind of the first frame of a batch.
pub(crate) const FIRST_OF_BATCH: u8 = 0x80;

impl RecordKind {
    /// All kinds, with their names in the chapter about the format.
    pub(crate) const ALL: [(Self, &'static str); 12] = [
        (Self::Put, "Put"),
        (Self::Settle, "Settle"),
        (Self::Defer, "Defer"),
        (Self::DeadLetter, "DeadLetter"),
        (Self::Redrive, "Redrive"),
        (Self::Delete, "Delete"),
        (Self::Copy, "Copy"),
        (Self::Segments, "Segments"),
        (Self::Retire, "Retire"),
        (Self::Gap, "Gap"),
        (Self::Receive, "Receive"),
        (Self::Exchanges, "Exchanges"),
    ];

    /// The kind, without the bit that marks the first frame of a batch.
    pub(crate) fn from_u8(byte: u8) -> Option<Self> {
        Self::ALL
            .into_iter()
            .map(|(kind, _)| kind)
            .find(|kind| *kind as u8 == byte & !FIRST_OF_BATCH)
    }
}

/// A frame with a valid checksum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct JournalFrame<'a> {
    pub(crate) seq: u64,
    pub(crate) kind: RecordKind,
    /// Whether the frame is the first of a batch.
    pub(crate) first: bool,
    pub(crate) body: &'a [u8],
    /// The length of the whole frame, including the prefix.
    pub(crate) len: usize,
}

/// Appends a frame; `write` appends its body. Returns the length of the frame.
pub(crate) fn append(
    out: &mut Vec<u8>,
    salt: &Salt,
    seq: u64,
    kind: RecordKind,
    first: bool,
    write: impl FnOnce(&mut Vec<u8>),
) -> usize {
    let start = out.len();
    out.extend_from_slice(&[0; PREFIX]);
    out.extend_from_slice(&seq.to_le_bytes());
    out.push(kind as u8 | if first { FIRST_OF_BATCH } else { 0 });
    write(out);
    let total = out.len() - start;
    // The store limits the size of a message, so a body is far smaller than 4 GiB.
    let len = u32::try_from(total - PREFIX)
        .unwrap_or(u32::MAX)
        .to_le_bytes();
    if let Some((prefix, covered)) = out
        .get_mut(start..)
        .and_then(|frame| frame.split_first_chunk_mut::<PREFIX>())
    {
        let crc = checksum(salt, len, covered).to_le_bytes();
        let [l0, l1, l2, l3] = len;
        let [c0, c1, c2, c3] = crc;
        *prefix = [l0, l1, l2, l3, c0, c1, c2, c3];
    }
    total
}

/// The bytes in front of a body that is already in the file. `len` is the length of the body and
/// `body` its CRC-32C. The frame does not begin a batch.
pub(crate) fn front(salt: &Salt, seq: u64, kind: RecordKind, len: usize, body: u32) -> Vec<u8> {
    let mut covered = seq.to_le_bytes().to_vec();
    covered.push(kind as u8);
    let claimed = u32::try_from(MIN_LEN + len).unwrap_or(u32::MAX);
    let claimed = claimed.to_le_bytes();
    let crc = crc32c::crc32c_combine(checksum(salt, claimed, &covered), body, len);
    [&claimed[..], &crc.to_le_bytes(), &covered].concat()
}

fn checksum(salt: &Salt, len: [u8; 4], covered: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c_append(salt.seed(), &len), covered)
}

/// The length of the frame at the start of `bytes`, including the prefix, as its length field
/// claims; `None` if the value is too small for a frame.
pub(crate) fn claimed_len(bytes: &[u8]) -> Option<usize> {
    let len = usize::try_from(ByteReader::new(bytes).u32().ok()?).ok()?;
    (len >= MIN_LEN).then(|| len.checked_add(PREFIX)).flatten()
}

/// The frame at the start of `bytes`, if it is complete and its checksum is right.
pub(crate) fn parse<'a>(bytes: &'a [u8], salt: &Salt) -> Option<JournalFrame<'a>> {
    let total = claimed_len(bytes)?;
    let mut reader = ByteReader::new(bytes.get(..total)?);
    let len: [u8; 4] = reader.array().ok()?;
    let crc = reader.u32().ok()?;
    if checksum(salt, len, reader.rest()) != crc {
        return None;
    }
    let seq = reader.u64().ok()?;
    let kind = reader.u8().ok()?;
    Some(JournalFrame {
        seq,
        kind: RecordKind::from_u8(kind)?,
        first: kind & FIRST_OF_BATCH != 0,
        body: reader.rest(),
        len: total,
    })
}

/// Reads the bytes as a frame, even if the checksum is wrong or the frame is incomplete.
pub(crate) fn parse_unchecked(bytes: &[u8]) -> Option<JournalFrame<'_>> {
    let len = claimed_len(bytes).unwrap_or(bytes.len()).min(bytes.len());
    let mut reader = ByteReader::new(bytes.get(PREFIX..len)?);
    let seq = reader.u64().ok()?;
    let kind = reader.u8().ok()?;
    Some(JournalFrame {
        seq,
        kind: RecordKind::from_u8(kind)?,
        first: kind & FIRST_OF_BATCH != 0,
        body: reader.rest(),
        len,
    })
}

/// How many bytes may be checksummed during the search for the next frame in a segment of `len`
/// bytes. A payload full of frame-like bytes makes the search slow; this limits the time.
pub(crate) fn resync_budget(len: usize) -> usize {
    len.saturating_mul(32)
}

/// Searches `bytes` for the next place where a frame with a number in `seqs` may begin. Returns its
/// offset and length. `rest` is the number of bytes from the start of `bytes` to the end of the
/// file.
pub(crate) fn next_candidate(
    bytes: &[u8],
    rest: usize,
    seqs: &std::ops::Range<u64>,
) -> Option<(usize, usize)> {
    const BLOCK: usize = 64;
    let mut at = 0;
    while let Some(here) = bytes.get(at..).filter(|here| here.len() >= OVERHEAD) {
        // Skip long holes quickly: no frame begins with this many zeros.
        if here.first_chunk() == Some(&[0; BLOCK]) {
            at += BLOCK - 4;
            continue;
        }
        if let Some(total) = claimed_len(here).filter(|total| *total <= rest - at) {
            let mut reader = ByteReader::new(here);
            let plausible = reader.bytes(PREFIX).is_ok()
                && reader.u64().is_ok_and(|seq| seqs.contains(&seq))
                && reader
                    .u8()
                    .is_ok_and(|kind| RecordKind::from_u8(kind).is_some());
            if plausible {
                return Some((at, total));
            }
        }
        at += 1;
    }
    None
}

/// Calculates the checksum of one frame that is read in pieces. The first piece contains the
/// prefix.
#[derive(Debug)]
pub(crate) struct FrameChecksum {
    seed: u32,
    /// The checksum in the frame, and the checksum of the bytes so far.
    sums: Option<(u32, u32)>,
}

impl FrameChecksum {
    pub(crate) const fn new(salt: &Salt) -> Self {
        let seed = salt.seed();
        Self { seed, sums: None }
    }

    pub(crate) fn add(&mut self, bytes: &[u8]) {
        self.sums = match self.sums {
            Some((claimed, sum)) => Some((claimed, crc32c::crc32c_append(sum, bytes))),
            None => bytes.split_first_chunk().map(|(prefix, covered)| {
                let [l0, l1, l2, l3, c0, c1, c2, c3]: [u8; PREFIX] = *prefix;
                let sum = crc32c::crc32c_append(self.seed, &[l0, l1, l2, l3]);
                let claimed = u32::from_le_bytes([c0, c1, c2, c3]);
                (claimed, crc32c::crc32c_append(sum, covered))
            }),
        };
    }

    pub(crate) fn is_valid(&self) -> bool {
        self.sums.is_some_and(|(claimed, sum)| claimed == sum)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn salt(byte: u8) -> Salt {
        Salt::new([byte; 16])
    }

    fn frame(salt: &Salt, seq: u64, body: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        let len = append(&mut out, salt, seq, RecordKind::Put, true, |out| {
            out.extend_from_slice(body);
        });
        assert_eq!(len, out.len());
        out
    }

    #[test]
    fn a_frame_reads_back() {
        let bytes = frame(&salt(1), 7, b"hello");
        let read = parse(&bytes, &salt(1)).unwrap();
        assert_eq!(
            (read.seq, read.kind, read.body),
            (7, RecordKind::Put, &b"hello"[..])
        );
        assert!(read.first);
        assert_eq!(read.len, OVERHEAD + 5);
    }

    #[test]
    fn a_header_written_before_an_existing_body_gives_a_valid_frame() {
        for body in [&b""[..], b"hello", &[7; 3000]] {
            let mut whole = Vec::new();
            append(&mut whole, &salt(1), 7, RecordKind::Gap, false, |out| {
                out.extend_from_slice(body);
            });
            let front = front(
                &salt(1),
                7,
                RecordKind::Gap,
                body.len(),
                crc32c::crc32c(body),
            );
            assert_eq!([&front, body].concat(), whole);
        }
    }

    #[test]
    fn every_flipped_bit_is_noticed() {
        let bytes = frame(&salt(1), 7, b"hello");
        for at in 0..bytes.len() {
            for bit in 0..8 {
                let mut bad = bytes.clone();
                bad[at] ^= 1 << bit;
                assert_eq!(parse(&bad, &salt(1)), None, "byte {at} bit {bit}");
            }
        }
    }

    #[test]
    fn a_frame_of_another_segment_is_rejected() {
        let bytes = frame(&salt(1), 7, b"hello");
        assert_eq!(parse(&bytes, &salt(2)), None);
    }
}
