//! A stream that stays open while the client still sends.
//!
//! The bridge may answer a request before its whole body has arrived, for example if the body is
//! too large, or if another import is running. If a socket is closed with unread data, the client
//! gets a reset, and if it is still sending, it never sees the answer (RFC 9112 §9.6). So for a
//! while, the stream reads and ignores what still arrives. If a part of the body is missing, the
//! stream waits for it.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

/// How many times the stream reads before other tasks get a turn.
const IN_ONE_GO: usize = 64;

/// Whether a part of the body of the latest request has not arrived yet.
#[derive(Debug, Clone, Default)]
pub(super) struct BodyOutstanding(Arc<AtomicBool>);

impl BodyOutstanding {
    /// Wraps the body of the next request, to notice when all of it has arrived.
    pub(super) fn of(&self, body: Incoming) -> RequestBody {
        self.note(!body.is_end_stream());
        RequestBody {
            body,
            outstanding: self.clone(),
        }
    }

    fn note(&self, more: bool) {
        self.0.store(more, Ordering::Relaxed);
    }

    fn get(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// The body of a request. It notes when all of it has arrived.
#[derive(Debug)]
pub struct RequestBody {
    body: Incoming,
    outstanding: BodyOutstanding,
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        if frame.is_none() || self.body.is_end_stream() {
            self.outstanding.note(false);
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// The stream, which waits before it closes.
#[derive(Debug)]
pub(super) struct Lingering<S> {
    stream: S,
    outstanding: BodyOutstanding,
    timeout: Duration,
    /// Whether the client has been told that no more data follows.
    closed: bool,
    /// The end of the wait. Set while the client still sends, or is about to.
    over: Option<Pin<Box<Sleep>>>,
}

impl<S> Lingering<S> {
    pub(super) const fn new(stream: S, outstanding: BodyOutstanding, timeout: Duration) -> Self {
        Self {
            stream,
            outstanding,
            timeout,
            closed: false,
            over: None,
        }
    }
}

impl<S: AsyncRead + Unpin> Lingering<S> {
    /// Ends when no more data arrives. This is at once if there is no unread data and the whole
    /// body has arrived.
    fn poll_silence(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let mut scrap = [0; 8 * 1024];
        for _ in 0..IN_ONE_GO {
            let mut buffer = ReadBuf::new(&mut scrap);
            match Pin::new(&mut self.stream).poll_read(cx, &mut buffer) {
                Poll::Ready(Ok(())) if !buffer.filled().is_empty() => {}
                Poll::Ready(_) => return Poll::Ready(()),
                Poll::Pending if self.over.is_none() => return Poll::Ready(()),
                Poll::Pending => {
                    if let Some(over) = &mut self.over {
                        ready!(over.as_mut().poll(cx));
                    }
                    return Poll::Ready(());
                }
            }
            let timeout = self.timeout;
            let over = self.over.get_or_insert_with(|| Box::pin(sleep(timeout)));
            if over.as_mut().poll(cx).is_ready() {
                return Poll::Ready(());
            }
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Lingering<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for Lingering<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.closed {
            ready!(Pin::new(&mut self.stream).poll_shutdown(cx))?;
            self.closed = true;
            if self.outstanding.get() {
                self.over = Some(Box::pin(sleep(self.timeout)));
            }
        }
        ready!(self.poll_silence(cx));
        Poll::Ready(Ok(()))
    }
}
