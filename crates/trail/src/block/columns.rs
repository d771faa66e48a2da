//! The encodings that the blocks of the trail and of the archive share.

use std::borrow::Cow;
use std::collections::HashMap;

use bridge_core::MessageId;
use bridge_core::codec::{ByteReader, DecodeError, put_varint};
use foldhash::fast::RandomState;

/// The highest length of a column: one payload of the largest size, behind the others of its block.
/// A damaged length must not cause a larger allocation.
const MAX_COLUMN_BYTES: u64 = 272 << 20;
/// It is fast, and for our columns nearly as small as the best level.
pub(super) const ZSTD_LEVEL: i32 = 1;
/// The first bytes of Zstandard data (RFC 8878 §3.1.1). No valid Deflate data begins with them.
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// Compressed bytes, and their original length.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct CompressedBytes<'a> {
    length: usize,
    bytes: &'a [u8],
}

/// Appends the length, the compressed length, and the bytes. If compression saves little, the
/// bytes are stored as they are, because they can be read faster.
pub(super) fn pack(out: &mut Vec<u8>, bytes: &[u8]) {
    let packed = zstd(bytes, ZSTD_LEVEL).filter(|it| it.len() < bytes.len() / 4 * 3);
    put_column(out, bytes, packed.as_deref().unwrap_or(bytes));
}

/// The shortest form of a column with this level of Zstandard, however little it saves.
pub(super) fn pack_tightly(bytes: &[u8], level: i32) -> Vec<u8> {
    let packed = zstd(bytes, level).filter(|it| it.len() < bytes.len());
    let mut out = Vec::new();
    put_column(&mut out, bytes, packed.as_deref().unwrap_or(bytes));
    out
}

fn zstd(bytes: &[u8], level: i32) -> Option<Vec<u8>> {
    let mut packed = Vec::with_capacity(zstd_safe::compress_bound(bytes.len()));
    let written = zstd_safe::compress(&mut packed, bytes, level);
    written.ok().map(|_| packed)
}

fn put_column(out: &mut Vec<u8>, bytes: &[u8], packed: &[u8]) {
    put_varint(out, bytes.len() as u64);
    put_varint(out, packed.len() as u64);
    out.extend_from_slice(packed);
}

impl<'a> CompressedBytes<'a> {
    pub(super) fn read(reader: &mut ByteReader<'a>) -> Result<Self, DecodeError> {
        let too_long = DecodeError("a column is too long");
        let mut length = || match reader.varint()? {
            length if length > MAX_COLUMN_BYTES => Err(too_long),
            length => usize::try_from(length).map_err(|_| too_long),
        };
        let (length, packed) = (length()?, length()?);
        let bytes = reader.bytes(packed)?;
        Ok(Self { length, bytes })
    }

    pub(super) fn unpack(&self) -> Result<Cow<'a, [u8]>, DecodeError> {
        if self.length == self.bytes.len() {
            return Ok(Cow::Borrowed(self.bytes));
        }
        let bytes = if self.bytes.starts_with(&ZSTD_MAGIC) {
            let mut bytes = Vec::with_capacity(self.length);
            let written = zstd_safe::decompress(&mut bytes, self.bytes);
            written.ok().map(|_| bytes)
        } else {
            // Version 0.1.0 has compressed the trail with Deflate.
            miniz_oxide::inflate::decompress_to_vec_with_limit(self.bytes, self.length).ok()
        };
        bytes
            .map(Cow::Owned)
            .ok_or(DecodeError("a column does not decompress"))
    }
}

/// Compresses message ids. The bridge numbers the messages of a source, so their ids differ only in
/// the last four bytes. The six bytes before them are written once in a block.
#[derive(Debug, Default)]
pub(super) struct IdCompressor {
    numbers: HashMap<[u8; 6], usize, RandomState>,
    /// The latest message number of each source.
    latest: Vec<([u8; 6], u32)>,
}

#[expect(
    clippy::many_single_char_names,
    reason = "the bytes of an id, in their order"
)]
impl IdCompressor {
    /// About how much memory it takes, in bytes.
    pub(super) const fn bytes(&self) -> usize {
        self.latest.len() * 48
    }

    pub(super) fn write(&mut self, out: &mut Vec<u8>, id: MessageId) {
        let [_, _, _, _, _, _, a, b, c, d, e, f, n0, n1, n2, n3] = id.to_bytes();
        let (origin, count) = ([a, b, c, d, e, f], u32::from_be_bytes([n0, n1, n2, n3]));
        let known = self.latest.len();
        let number = *self.numbers.entry(origin).or_insert(known);
        put_varint(out, number as u64);
        if number == known {
            out.extend_from_slice(&origin);
            self.latest.push((origin, 0));
        }
        if let Some((_, latest)) = self.latest.get_mut(number) {
            put_difference(out, u64::from(count), u64::from(*latest));
            *latest = count;
        }
    }

    /// Reads the next id, which has the time `millis`.
    pub(super) fn read(
        &mut self,
        reader: &mut ByteReader<'_>,
        millis: u64,
    ) -> Result<MessageId, DecodeError> {
        let number = usize::try_from(reader.varint()?).unwrap_or(usize::MAX);
        if number == self.latest.len() {
            self.latest.push((reader.array()?, 0));
        }
        let (origin, latest) = self.latest.get_mut(number).ok_or(DecodeError(
            "an id refers to a source that the block does not have",
        ))?;
        let count = read_difference(reader, u64::from(*latest))?;
        *latest =
            u32::try_from(count).map_err(|_| DecodeError("the number of an id is too large"))?;
        let ([a, b, c, d, e, f], [n0, n1, n2, n3]) = (*origin, latest.to_be_bytes());
        let [_, _, m0, m1, m2, m3, m4, m5] = millis.to_be_bytes();
        Ok(MessageId::from_bytes([
            m0, m1, m2, m3, m4, m5, a, b, c, d, e, f, n0, n1, n2, n3,
        ]))
    }
}

/// Appends the difference between `value` and `from`, which may be negative. A small difference
/// takes one byte.
pub(super) fn put_difference(out: &mut Vec<u8>, value: u64, from: u64) {
    let difference = value.wrapping_sub(from).cast_signed();
    put_varint(
        out,
        ((difference << 1) ^ (difference >> 63)).cast_unsigned(),
    );
}

pub(super) fn read_difference(reader: &mut ByteReader<'_>, from: u64) -> Result<u64, DecodeError> {
    let zigzag = reader.varint()?;
    let difference = (zigzag >> 1) ^ (zigzag & 1).wrapping_neg();
    Ok(from.wrapping_add(difference))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_reads_back_from_zstandard_and_from_the_deflate_of_version_0_1() {
        let column = b"sensors/boiler".repeat(100);
        let (mut new, mut old) = (Vec::new(), Vec::new());
        pack(&mut new, &column);
        put_column(
            &mut old,
            &column,
            &miniz_oxide::deflate::compress_to_vec(&column, 3),
        );
        for packed in [new, old] {
            assert!(packed.len() < 100);
            let read = CompressedBytes::read(&mut ByteReader::new(&packed)).unwrap();
            assert_eq!(read.unpack().unwrap(), column);
        }
    }
}
