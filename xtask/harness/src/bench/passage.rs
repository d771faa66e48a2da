//! A buffer for packets that are read, changed in place, and written.

use std::io::{ErrorKind, Read, Write};

use anyhow::{Result, bail, ensure};

use super::client::write_some;

/// The size of the buffer: larger than the largest packet of the benchmark.
const CAPACITY: usize = 2 << 20;

/// A buffer between two sockets, or between a socket and `io::sink()`.
///
/// ```text
///  0        written            ready               read      CAPACITY
///  | written | to be written    | not admitted yet  | free    |
/// ```
#[derive(Debug)]
pub(super) struct Passage {
    bytes: Vec<u8>,
    written: usize,
    ready: usize,
    read: usize,
}

impl Passage {
    pub(super) fn new() -> Self {
        Self {
            bytes: vec![0; CAPACITY],
            written: 0,
            ready: 0,
            read: 0,
        }
    }

    /// Whether everything that was admitted has been written.
    pub(super) const fn is_clear(&self) -> bool {
        self.written == self.ready
    }

    /// Reads once. Call this only if [`Self::is_clear`].
    pub(super) fn fill(&mut self, mut from: impl Read) -> Result<()> {
        debug_assert!(
            self.is_clear(),
            "bytes that are not written yet would be lost"
        );
        // This is usually only the beginning of one packet.
        self.bytes.copy_within(self.ready..self.read, 0);
        self.read -= self.ready;
        (self.written, self.ready) = (0, 0);
        let free = self.bytes.get_mut(self.read..).unwrap_or_default();
        match from.read(free) {
            Ok(0) => bail!("the connection has ended"),
            Ok(count) => self.read += count,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// Calls `change` with each complete packet: its first byte, and the bytes after its length.
    /// `change` can modify them. Stops before the first packet for which `change` returns false.
    pub(super) fn admit(
        &mut self,
        mut change: impl FnMut(&mut u8, &mut [u8]) -> Result<bool>,
    ) -> Result<()> {
        while let Some(rest) = self.bytes.get_mut(self.ready..self.read)
            && let Some((header, length)) = header(rest)?
            && let Some(packet) = rest.get_mut(..header + length)
            && let Some((head, body)) = packet.split_at_mut_checked(header)
            && let Some(first) = head.first_mut()
        {
            if !change(first, body)? {
                break;
            }
            self.ready += header + length;
        }
        Ok(())
    }

    /// Writes as much as the socket accepts without blocking.
    pub(super) fn flush(&mut self, to: impl Write) -> Result<()> {
        let admitted = self.bytes.get(self.written..self.ready);
        self.written += write_some(to, admitted.unwrap_or_default())?;
        Ok(())
    }
}

/// The length of the fixed header, and the length of the rest (MQTT 5 §2.1.4). `None` if the header
/// is not complete.
fn header(bytes: &[u8]) -> Result<Option<(usize, usize)>> {
    let mut length = 0;
    for (index, byte) in bytes.iter().enumerate().skip(1) {
        ensure!(index <= 4, "a packet's length has more than four bytes");
        length |= usize::from(byte & 0x7F) << (7 * (index - 1));
        if byte & 0x80 == 0 {
            return Ok(Some((index + 1, length)));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_is_as_long_as_its_length_needs() {
        for (bytes, expected) in [
            (&[][..], None),
            (&[0x30], None),
            (&[0x30, 0x80], None),
            (&[0x40, 2], Some((2, 2))),
            (&[0x30, 0x80, 0x01, 9], Some((3, 128))),
            (&[0x30, 0xFF, 0xFF, 0xFF, 0x7F], Some((5, (1 << 28) - 1))),
        ] {
            assert_eq!(header(bytes).unwrap(), expected, "{bytes:02x?}");
        }
        header(&[0x30, 0x80, 0x80, 0x80, 0x80, 1]).unwrap_err();
    }

    #[test]
    fn packets_are_changed_in_place_and_the_beginning_of_one_waits_for_its_rest() {
        let mut passage = Passage::new();
        let mut written = Vec::new();
        for part in [&[0x40, 2, 0, 7, 0x40, 2, 0, 8, 0x40][..], &[2, 0, 9]] {
            passage.fill(part).unwrap();
            let add = |_: &mut u8, body: &mut [u8]| {
                body[1] += 10;
                Ok(true)
            };
            passage.admit(add).unwrap();
            assert!(!passage.is_clear());
            passage.flush(&mut written).unwrap();
            assert!(passage.is_clear());
        }
        assert_eq!(written, [0x40, 2, 0, 17, 0x40, 2, 0, 18, 0x40, 2, 0, 19]);
    }

    #[test]
    fn a_packet_that_is_not_admitted_stays_in_the_buffer() {
        let mut passage = Passage::new();
        passage.fill(&[0xC0, 0, 0xD0, 0][..]).unwrap();
        let mut written = Vec::new();
        for (allowed, expected) in [(0xC0, &[0xC0, 0][..]), (0xD0, &[0xC0, 0, 0xD0, 0])] {
            passage.admit(|first, _| Ok(*first == allowed)).unwrap();
            passage.flush(&mut written).unwrap();
            assert_eq!(written, expected);
        }
    }
}
