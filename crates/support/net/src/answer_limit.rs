//! Limits the size of a server's answer, for libraries that would read one without end (I34).

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// How many bytes may arrive on a connection after its latest write. Clones share the limit.
#[derive(Debug, Clone)]
pub struct AnswerLimit(Arc<LimitState>);

/// The server has sent more than this many bytes as one answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the server has sent an answer of more than {0} bytes")]
pub struct AnswerTooLarge(pub usize);

/// A stream whose reads fail when they exceed an [`AnswerLimit`].
#[derive(Debug)]
pub struct BoundedStream<S> {
    stream: S,
    limit: AnswerLimit,
}

#[derive(Debug, Default)]
struct LimitState {
    limit: AtomicUsize,
    read: AtomicUsize,
    is_exceeded: AtomicBool,
}

impl AnswerLimit {
    /// Limits each answer on `stream` to `bytes`.
    pub fn apply<S>(stream: S, bytes: usize) -> (Self, BoundedStream<S>) {
        let limit = Self(Arc::default());
        limit.begin(bytes);
        (limit.clone(), BoundedStream { stream, limit })
    }

    /// A new answer begins. This one and all later ones may have `bytes`.
    pub fn begin(&self, bytes: usize) {
        self.0.limit.store(bytes, Relaxed);
        self.0.read.store(0, Relaxed);
    }

    /// The error of the stream, if an answer was too large. A library may not pass it on.
    pub fn exceeded(&self) -> Option<AnswerTooLarge> {
        let is_exceeded = self.0.is_exceeded.load(Relaxed);
        is_exceeded.then(|| AnswerTooLarge(self.0.limit.load(Relaxed)))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for BoundedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let state = &self.limit.0;
        if state.read.load(Relaxed) > state.limit.load(Relaxed) {
            state.is_exceeded.store(true, Relaxed);
        }
        if let Some(error) = self.limit.exceeded() {
            return Poll::Ready(Err(io::Error::new(io::ErrorKind::InvalidData, error)));
        }
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        (self.limit.0.read).fetch_add(buf.filled().len() - before, Relaxed);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for BoundedStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write(cx, buf));
        self.limit.0.read.store(0, Relaxed);
        Poll::Ready(written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
