//! A stream that one task reads, and that several tasks can write or reset.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWriteExt, ReadBuf};
use tokio::sync::{Mutex, watch};

use crate::network::Stream;

/// The shared stream. The socket is closed when the last handle is dropped. The halves of a tokio
/// stream send a FIN earlier, which would prevent a RST.
#[derive(Debug, Clone)]
pub(crate) struct SharedSocket(Arc<SharedSocketState>);

#[derive(Debug)]
struct SharedSocketState {
    stream: Stream,
    /// Locked during a whole write, so that two writes never mix.
    writing: Mutex<()>,
    ended: watch::Sender<bool>,
}

impl SharedSocket {
    pub(crate) fn new(stream: Stream) -> Self {
        Self(Arc::new(SharedSocketState {
            stream,
            writing: Mutex::default(),
            ended: watch::Sender::new(false),
        }))
    }

    /// Writes all of `bytes`.
    pub(crate) async fn write_all(&self, bytes: &[u8]) -> io::Result<()> {
        let _writing = self.0.writing.lock().await;
        (&self.0.stream).write_all(bytes).await
    }

    /// Writes some of `bytes` as soon as there is space. There must be no other writer.
    pub(crate) async fn write_some(&self, bytes: &[u8]) -> io::Result<usize> {
        (&self.0.stream).write(bytes).await
    }

    /// Sends a FIN. Data from the peer can still be read.
    pub(crate) fn finish(&self) {
        self.0.stream.finish();
    }

    /// Makes the later close send a RST instead of a FIN.
    pub(crate) fn close_with_reset(&self) {
        self.0.stream.close_with_reset();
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
        Pin::new(&mut &self.0.stream).poll_read(context, into)
    }
}
