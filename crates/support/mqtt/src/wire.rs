//! Reads and writes the data types of MQTT: MQTT 5 §1.5.

use bytes::{BufMut, BytesMut};

/// The longest text or binary data, MQTT 5 §1.5.4 and §1.5.6.
pub(crate) const MAX_TEXT: usize = 65_535;

/// The part of a packet that has not been read yet. Each method reads from the front, and returns
/// `None` if there are not enough bytes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PacketReader<'a>(pub(crate) &'a [u8]);

impl<'a> PacketReader<'a> {
    pub(crate) fn take(&mut self, bytes: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(bytes)?;
        self.0 = rest;
        Some(taken)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*taken)
    }

    pub(crate) fn u8(&mut self) -> Option<u8> {
        self.array::<1>().map(|[byte]| byte)
    }

    pub(crate) fn u16(&mut self) -> Option<u16> {
        self.array().map(u16::from_be_bytes)
    }

    pub(crate) fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_be_bytes)
    }

    /// A text or binary data that follows its length.
    pub(crate) fn text(&mut self) -> Option<&'a [u8]> {
        let length = self.u16()?;
        self.take(usize::from(length))
    }

    /// The bytes that follow their length, which is a variable byte integer.
    pub(crate) fn section(&mut self) -> Option<&'a [u8]> {
        let length = self.length()?;
        self.take(length)
    }

    /// A variable byte integer, MQTT 5 §1.5.5.
    pub(crate) fn length(&mut self) -> Option<usize> {
        let (value, bytes) = read_length(self.0).ok().flatten()?;
        self.take(bytes)?;
        Some(value)
    }
}

/// A variable byte integer of more than four bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OverlongVarInt;

/// The variable byte integer at the front of `bytes`, and how many bytes it has; `None` if it is
/// incomplete.
pub(crate) fn read_length(bytes: &[u8]) -> Result<Option<(usize, usize)>, OverlongVarInt> {
    let mut value = 0;
    for (at, byte) in bytes.iter().take(4).enumerate() {
        value |= usize::from(byte & 0x7F) << (7 * at);
        if byte & 0x80 == 0 {
            return Ok(Some((value, at + 1)));
        }
    }
    if bytes.len() < 4 {
        Ok(None)
    } else {
        Err(OverlongVarInt)
    }
}

/// The number of bytes of a variable byte integer.
pub(crate) const fn length_size(value: usize) -> usize {
    match value {
        0..=127 => 1,
        128..=16_383 => 2,
        16_384..=2_097_151 => 3,
        _ => 4,
    }
}

pub(crate) fn put_length(out: &mut BytesMut, mut value: usize) {
    loop {
        let digit = u8::try_from(value & 0x7F).unwrap_or_default();
        value >>= 7;
        if value == 0 {
            return out.put_u8(digit);
        }
        out.put_u8(digit | 0x80);
    }
}

/// The caller has to make sure that the text is not too long: see `encode::fits`.
pub(crate) fn put_text(out: &mut BytesMut, text: &[u8]) {
    let text = text.get(..MAX_TEXT).unwrap_or(text);
    out.put_u16(u16::try_from(text.len()).unwrap_or(u16::MAX));
    out.put_slice(text);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_length_reads_back_and_has_the_computed_size() {
        for value in [
            0,
            1,
            127,
            128,
            16_383,
            16_384,
            2_097_151,
            2_097_152,
            268_435_455,
        ] {
            let mut out = BytesMut::new();
            put_length(&mut out, value);
            assert_eq!(out.len(), length_size(value), "{value}");
            assert_eq!(read_length(&out), Ok(Some((value, out.len()))));
            assert_eq!(read_length(&out[..out.len() - 1]), Ok(None));
        }
        assert_eq!(
            read_length(&[0x80, 0x80, 0x80, 0x80, 1]),
            Err(OverlongVarInt)
        );
    }
}
