//! The bytes that wait to be written to the socket.

use std::collections::VecDeque;
use std::io::IoSlice;

use bytes::{Buf, Bytes, BytesMut};

/// Payloads of at least this size are written without a copy.
const ZERO_COPY_THRESHOLD: usize = 4096;

/// Bytes to write, in order. A large payload is a separate piece that shares its memory with the
/// message; everything else is collected in one buffer.
#[derive(Debug, Default)]
pub struct OutputBuffer {
    chunks: VecDeque<Bytes>,
    last: BytesMut,
    /// The total length of `chunks`.
    length: usize,
}

impl OutputBuffer {
    /// Whether there is nothing to write.
    pub fn is_empty(&self) -> bool {
        self.length == 0 && self.last.is_empty()
    }

    /// How many bytes there are to write.
    pub fn len(&self) -> usize {
        self.length + self.last.len()
    }

    /// Points `slices` at the next bytes, and returns how many slices are used.
    pub fn slices<'a>(&'a self, slices: &mut [IoSlice<'a>]) -> usize {
        let last = Some(&self.last[..]).filter(|last| !last.is_empty());
        let chunks = self.chunks.iter().map(|piece| &piece[..]).chain(last);
        let mut used = 0;
        for (slice, piece) in slices.iter_mut().zip(chunks) {
            *slice = IoSlice::new(piece);
            used += 1;
        }
        used
    }

    /// Removes the first `written` bytes, which have been written.
    pub fn advance(&mut self, mut written: usize) {
        while let Some(piece) = self.chunks.front_mut() {
            let step = written.min(piece.len());
            piece.advance(step);
            (written, self.length) = (written - step, self.length - step);
            if !piece.is_empty() {
                return;
            }
            self.chunks.pop_front();
        }
        if written >= self.last.len() {
            // Keeps the memory for the next packets.
            self.last.clear();
        } else {
            self.last.advance(written);
        }
    }

    /// Removes all bytes.
    pub fn clear(&mut self) {
        self.advance(self.len());
    }

    pub(crate) fn gather(&mut self) -> &mut BytesMut {
        &mut self.last
    }

    pub(crate) fn payload(&mut self, payload: &Bytes) {
        if payload.len() < ZERO_COPY_THRESHOLD {
            return self.last.extend_from_slice(payload);
        }
        let before = self.last.split().freeze();
        self.length += before.len() + payload.len();
        self.chunks.extend([before, payload.clone()]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_the_same_however_they_are_written() {
        let large = Bytes::from(vec![7; ZERO_COPY_THRESHOLD + 1]);
        for step in [1, 3, 4096, 10_000] {
            let mut output = OutputBuffer::default();
            output.gather().extend_from_slice(b"abc");
            output.payload(&large);
            output.gather().extend_from_slice(b"de");
            output.payload(&Bytes::from_static(b"f"));
            let expected = [b"abc", &large[..], b"def"].concat();
            assert_eq!(output.len(), expected.len());
            let mut written = Vec::new();
            while !output.is_empty() {
                let mut slices = [IoSlice::new(&[]); 3];
                let used = output.slices(&mut slices);
                let next: Vec<u8> = slices[..used].iter().flat_map(|s| s.to_vec()).collect();
                let step = step.min(next.len());
                written.extend_from_slice(&next[..step]);
                output.advance(step);
            }
            assert!(written == expected, "in steps of {step}");
        }
    }
}
