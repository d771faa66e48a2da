//! Reads frames from a socket.

use std::io;

use bytes::BytesMut;
use tokio::io::{AsyncRead, AsyncReadExt};

use crate::codec::{MalformedPacket, RawFrame};

/// Splits the received bytes into frames. Reading can be cancelled at any await without losing
/// data.
#[derive(Debug)]
pub(crate) struct FrameReader<R> {
    inner: R,
    buffer: BytesMut,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    pub(crate) fn new(inner: R) -> Self {
        Self {
            inner,
            buffer: BytesMut::with_capacity(64 * 1024),
        }
    }

    /// The next frame; `None` if the stream has ended between two frames.
    pub(crate) async fn next(&mut self) -> io::Result<Option<RawFrame>> {
        loop {
            if let Some(frame) = self.buffered()? {
                return Ok(Some(frame));
            }
            if !self.fill().await? {
                return if self.buffer.is_empty() {
                    Ok(None)
                } else {
                    Err(io::ErrorKind::UnexpectedEof.into())
                };
            }
        }
    }

    /// Reads once. Returns false at the end of the stream.
    pub(crate) async fn fill(&mut self) -> io::Result<bool> {
        if self.buffer.capacity() - self.buffer.len() < 4 * 1024 {
            self.buffer.reserve(64 * 1024);
        }
        Ok(self.inner.read_buf(&mut self.buffer).await? > 0)
    }

    /// The next frame from the buffer, without reading.
    pub(crate) fn buffered(&mut self) -> Result<Option<RawFrame>, MalformedPacket> {
        RawFrame::take(&mut self.buffer)
    }
}
