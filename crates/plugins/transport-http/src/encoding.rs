//! The `Content-Encoding` of a request to a source, or of a response (RFC 9110 §8.4).

use std::io::{self, Read};

use bytes::Bytes;
use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use hyper::HeaderMap;
use hyper::header::CONTENT_ENCODING;

#[derive(Debug, Clone, Copy)]
pub(crate) enum ContentCoding {
    Gzip,
    Deflate,
}

/// The body has another coding, or several.
pub(crate) struct UnknownCoding;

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
        let is_zlib = body.first_chunk().is_some_and(|head: &[u8; 2]| {
            head[0] & 0x0f == 8 && u16::from_be_bytes(*head).is_multiple_of(31)
        });
        let decoder: Box<dyn Read> = match self {
            Self::Gzip => Box::new(MultiGzDecoder::new(body)),
            Self::Deflate if is_zlib => Box::new(ZlibDecoder::new(body)),
            // Some clients leave out the header of zlib (RFC 9110 §8.4.1.2).
            Self::Deflate => Box::new(DeflateDecoder::new(body)),
        };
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
}
