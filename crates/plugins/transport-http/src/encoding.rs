//! The `Content-Encoding` of a request to a source, or of a response (RFC 9110 §8.4).

use std::io::{self, BufRead, BufReader, Read};

use bytes::Bytes;
use flate2::bufread::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use hyper::HeaderMap;
use hyper::header::CONTENT_ENCODING;

/// The most bytes that one step of a [`StepDecoder`] reads, and the most that it returns.
const STEP_INPUT: usize = 4 << 10;
const STEP_OUTPUT: usize = 16 << 10;
/// The bytes that a [`StepDecoder`] needs: its two buffers, and the window and tables of deflate.
pub(crate) const DECODER_MEMORY: u64 = 64 << 10;

#[derive(Debug, Clone, Copy)]
pub(crate) enum ContentCoding {
    Gzip,
    Deflate,
}

/// The body has another coding, or several.
pub(crate) struct UnknownCoding;

/// Decodes a body in short steps. A limit for the output alone would not keep a step short, because
/// any amount of input can decode to nothing.
pub(crate) struct StepDecoder<'a> {
    decoder: Box<dyn Read + Send + 'a>,
    output: Vec<u8>,
}

/// Interrupts its reader with [`io::ErrorKind::WouldBlock`] after each read.
struct PausingInput<'a> {
    rest: &'a [u8],
    pauses: bool,
}

// === impl ContentCoding ===

impl ContentCoding {
    /// Removes the header, because the message has the decoded body. `None` if the body is not encoded.
    pub(crate) fn take_from(headers: &mut HeaderMap) -> Result<Option<Self>, UnknownCoding> {
        let values = headers.get_all(CONTENT_ENCODING).iter();
        let names = values.flat_map(|value| value.as_bytes().split(|byte| *byte == b','));
        let names = names.map(|name| name.trim_ascii().to_ascii_lowercase());
        let names: Vec<_> = names
            .filter(|name| !name.is_empty() && name != b"identity")
            .collect();
        headers.remove(CONTENT_ENCODING);
        match names.as_slice() {
            [] => Ok(None),
            [name] if name == b"gzip" || name == b"x-gzip" => Ok(Some(Self::Gzip)),
            [name] if name == b"deflate" => Ok(Some(Self::Deflate)),
            _ => Err(UnknownCoding),
        }
    }

    /// Fails with [`io::ErrorKind::FileTooLarge`] if the result has more than `limit` bytes.
    pub(crate) fn decode(self, body: &[u8], limit: u64) -> io::Result<Bytes> {
        let decoder = self.decoder(body, body);
        let mut payload = Vec::new();
        if decoder
            .take(limit.saturating_add(1))
            .read_to_end(&mut payload)? as u64
            > limit
        {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        Ok(payload.into_boxed_slice().into())
    }

    pub(crate) fn in_steps(self, body: &[u8]) -> StepDecoder<'_> {
        let input = PausingInput {
            rest: body,
            pauses: false,
        };
        StepDecoder {
            decoder: self.decoder(body, BufReader::with_capacity(STEP_INPUT, input)),
            output: vec![0; STEP_OUTPUT],
        }
    }

    /// The decoder for `body`, which it reads from `input`.
    fn decoder<'a>(
        self,
        body: &[u8],
        input: impl BufRead + Send + 'a,
    ) -> Box<dyn Read + Send + 'a> {
        let is_zlib = body.first_chunk().is_some_and(|head: &[u8; 2]| {
            head[0] & 0x0f == 8 && u16::from_be_bytes(*head).is_multiple_of(31)
        });
        match self {
            Self::Gzip => Box::new(MultiGzDecoder::new(input)),
            Self::Deflate if is_zlib => Box::new(ZlibDecoder::new(input)),
            // Some clients leave out the header of zlib (RFC 9110 §8.4.1.2).
            Self::Deflate => Box::new(DeflateDecoder::new(input)),
        }
    }
}

// === impl StepDecoder ===

impl StepDecoder<'_> {
    /// The next part of the decoded body, which may be empty. `None` at the end.
    pub(crate) fn step(&mut self) -> io::Result<Option<&[u8]>> {
        match self.decoder.read(&mut self.output) {
            Ok(0) => Ok(None),
            Ok(length) => Ok(self.output.get(..length)),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(Some(&[])),
            Err(error) => Err(error),
        }
    }
}

// === impl PausingInput ===

impl Read for PausingInput<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.pauses && !self.rest.is_empty() {
            self.pauses = false;
            return Err(io::ErrorKind::WouldBlock.into());
        }
        self.pauses = true;
        self.rest.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::bufread::{DeflateEncoder, GzEncoder, ZlibEncoder};

    use super::*;

    fn encoded(mut encoder: impl Read) -> Vec<u8> {
        let mut body = Vec::new();
        encoder.read_to_end(&mut body).unwrap();
        body
    }

    fn steps(coding: ContentCoding, body: &[u8]) -> io::Result<Vec<Vec<u8>>> {
        let mut decoder = coding.in_steps(body);
        let mut parts = Vec::new();
        while let Some(part) = decoder.step()? {
            parts.push(part.to_vec());
        }
        Ok(parts)
    }

    #[test]
    fn i28_input_that_decodes_to_nothing_is_read_in_short_steps() {
        let member = |text: &[u8]| encoded(GzEncoder::new(text, Compression::fast()));
        // With an odd length for each pair, a pause falls on each byte of a member.
        let mut pair = member(b"").repeat(2);
        pair[3] = 8; // FNAME (RFC 1952 §2.3.1)
        pair.insert(10, 0);
        let body = [pair.repeat(4_096), member(b"end")].concat();
        let parts = steps(ContentCoding::Gzip, &body).unwrap();
        assert_eq!(parts.concat(), b"end");
        assert!(parts.len() >= body.len() / 4_096, "{}", parts.len());
    }

    #[test]
    fn the_steps_give_the_whole_body_and_notice_a_missing_end() {
        let text: Vec<u8> = (0..50_000_u32).flat_map(u32::to_le_bytes).collect();
        let level = Compression::fast();
        let gzip = encoded(GzEncoder::new(&text[..], level));
        assert!(steps(ContentCoding::Gzip, &gzip[..gzip.len() - 1]).is_err());
        for (coding, body) in [
            (ContentCoding::Gzip, gzip),
            (
                ContentCoding::Deflate,
                encoded(ZlibEncoder::new(&text[..], level)),
            ),
            (
                ContentCoding::Deflate,
                encoded(DeflateEncoder::new(&text[..], level)),
            ),
        ] {
            assert_eq!(steps(coding, &body).unwrap().concat(), text, "{coding:?}");
        }
    }
}
