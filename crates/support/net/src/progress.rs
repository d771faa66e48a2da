//! A timeout that runs only while no bytes move on a connection. For the design see
//! `docs/dev/design-mqtt.md#deadlines`.

use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, timeout};

/// No byte has moved for this time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("no answer within {0:?}")]
pub struct IdleTimeout(pub Duration);

/// When a stream was last read or written.
#[derive(Debug, Clone)]
pub struct Activity(Arc<Mutex<Instant>>);

/// A stream that reports to an [`Activity`].
#[derive(Debug)]
pub struct MonitoredStream<S> {
    stream: S,
    activity: Activity,
    counts_reads: bool,
}

impl Activity {
    /// Begins to watch `stream`.
    pub fn watch<S>(stream: S) -> (Self, MonitoredStream<S>) {
        let activity = Self(Arc::new(Mutex::new(Instant::now())));
        (
            activity.clone(),
            MonitoredStream {
                stream,
                activity,
                counts_reads: true,
            },
        )
    }

    /// Waits for `answer`, until no byte has moved for the time `limit`.
    ///
    /// # Errors
    /// If that time has passed.
    pub async fn with_timeout<T>(
        &self,
        limit: Duration,
        answer: impl Future<Output = T>,
    ) -> Result<T, IdleTimeout> {
        let (mut answer, mut left) = (pin!(answer), limit);
        while !left.is_zero() {
            if let Ok(answer) = timeout(left, &mut answer).await {
                return Ok(answer);
            }
            left = limit.saturating_sub(self.idle());
        }
        Err(IdleTimeout(limit))
    }

    /// For how long no byte has moved.
    pub fn idle(&self) -> Duration {
        self.latest().elapsed()
    }

    fn latest(&self) -> MutexGuard<'_, Instant> {
        self.0.lock()
    }
}

impl<S: Unpin> MonitoredStream<S> {
    /// Reports only writes, so that a peer cannot extend a timeout by sending single bytes.
    #[must_use]
    pub(crate) const fn writes_only(mut self) -> Self {
        self.counts_reads = false;
        self
    }

    fn record<T>(&mut self, poll: impl FnOnce(Pin<&mut S>) -> Poll<T>) -> Poll<T> {
        let result = poll(Pin::new(&mut self.stream));
        if result.is_ready() {
            *self.activity.latest() = Instant::now();
        }
        result
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for MonitoredStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.counts_reads {
            return Pin::new(&mut self.stream).poll_read(cx, buf);
        }
        self.record(|stream| stream.poll_read(cx, buf))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for MonitoredStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.record(|stream| stream.poll_write(cx, buf))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.record(|stream| stream.poll_write_vectored(cx, bufs))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
