//! A TCP stream that one task reads, and that several tasks can write or reset.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::{Mutex, watch};

/// The shared stream. The socket is closed when the last handle is dropped. The halves of a tokio
/// stream send a FIN earlier, which would prevent a RST.
#[derive(Debug, Clone)]
pub(crate) struct SharedSocket(Arc<SharedSocketState>);

#[derive(Debug)]
struct SharedSocketState {
    stream: TcpStream,
    /// Locked during a whole write, so that two writes never mix.
    writing: Mutex<()>,
    ended: watch::Sender<bool>,
}

impl SharedSocket {
    pub(crate) fn new(stream: TcpStream) -> io::Result<Self> {
        // Otherwise an answer would wait for the delayed acknowledgement of the peer.
        stream.set_nodelay(true)?;
        Ok(Self(Arc::new(SharedSocketState {
            stream,
            writing: Mutex::default(),
            ended: watch::Sender::new(false),
        })))
    }

    /// Writes all of `bytes`.
    pub(crate) async fn write_all(&self, mut bytes: &[u8]) -> io::Result<()> {
        let _writing = self.0.writing.lock().await;
        while !bytes.is_empty() {
            let written = self.write_some(bytes).await?;
            bytes = &bytes[written..];
        }
        Ok(())
    }

    /// Writes some of `bytes` as soon as there is space. There must be no other writer.
    pub(crate) async fn write_some(&self, bytes: &[u8]) -> io::Result<usize> {
        loop {
            self.0.stream.writable().await?;
            match self.0.stream.try_write(bytes) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                other => return other,
            }
        }
    }

    /// Sends a FIN. Data from the peer can still be read.
    pub(crate) fn finish(&self) {
        // This fails only on a closed socket, which is fine.
        let _ = rustix::net::shutdown(&self.0.stream, rustix::net::Shutdown::Write);
    }

    /// Makes the later close send a RST instead of a FIN.
    pub(crate) fn close_with_reset(&self) {
        // This fails only on a closed socket, which is fine.
        let _ = self.0.stream.set_zero_linger();
    }

    /// Makes all calls of [`SharedSocket::ended`] return.
    pub(crate) fn end(&self) {
        self.0.ended.send_replace(true);
    }

    /// Waits for [`SharedSocket::end`].
    pub(crate) async fn ended(&self) {
        // The sender lives as long as `self`.
        let _ = self.0.ended.subscribe().wait_for(|ended| *ended).await;
    }
}

impl AsyncRead for SharedSocket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            ready!(self.0.stream.poll_read_ready(context))?;
            match self.0.stream.try_read(into.initialize_unfilled()) {
                Ok(read) => {
                    into.advance(read);
                    return Poll::Ready(Ok(()));
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
    }
}
