//! Gives `lapin` a stream that the bridge has opened, with the TLS settings and the proxy of the session.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use async_rs::Tokio;
use async_rs::traits::Reactor;
use bridge_transport_kit::MaybeTlsStream;
use bytes::BytesMut;
use futures_util::Stream;
use futures_util::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::compat::Compat;

use crate::frames::FrameRepair;

/// How many bytes may still be read. AMQP limits only the number of unacknowledged messages, and
/// `lapin` buffers all that arrive. So this is the only limit for their bytes (I34).
#[derive(Debug)]
pub(crate) struct ReadBudget {
    bytes: AtomicUsize,
    reader: AtomicWaker,
}

/// When bytes, an error or the end of the stream have last arrived.
pub(crate) type LastRead = Arc<Mutex<Instant>>;

pub(crate) struct LimitedStream {
    stream: MaybeTlsStream,
    budget: Arc<ReadBudget>,
    last_read: LastRead,
    frames: FrameRepair,
    /// The bytes that are read and repaired.
    ready: BytesMut,
}

/// The timers of Tokio, with [`LimitedStream`] as the type of a connection. It opens none itself.
#[derive(Debug, Clone)]
pub(crate) struct SessionReactor(pub(crate) Tokio);

// === impl ReadBudget ===

impl ReadBudget {
    pub(crate) const UNLIMITED: usize = usize::MAX;

    pub(crate) const fn new() -> Self {
        Self {
            bytes: AtomicUsize::new(Self::UNLIMITED),
            reader: AtomicWaker::new(),
        }
    }

    pub(crate) fn set(&self, bytes: usize) {
        if self.bytes.swap(bytes, Ordering::SeqCst) == 0 {
            self.reader.wake();
        }
    }
}

// === impl LimitedStream ===

impl LimitedStream {
    pub(crate) fn new(
        stream: MaybeTlsStream,
        frames: FrameRepair,
        budget: Arc<ReadBudget>,
        last_read: LastRead,
    ) -> Self {
        Self {
            stream,
            budget,
            last_read,
            frames,
            ready: BytesMut::new(),
        }
    }
}

impl AsyncRead for LimitedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self {
            stream,
            budget,
            last_read,
            frames,
            ready,
        } = &mut *self;
        while ready.is_empty() {
            budget.reader.register(cx.waker());
            let allowed = budget.bytes.load(Ordering::SeqCst);
            if allowed == 0 {
                return Poll::Pending;
            }
            // The free part of `buf` serves as the buffer.
            let mut part = ReadBuf::new(buf.initialize_unfilled_to(allowed.min(buf.remaining())));
            let read = ready!(Pin::new(&mut *stream).poll_read(cx, &mut part));
            *last_read.lock() = Instant::now();
            read?;
            if part.filled().is_empty() {
                break;
            }
            frames
                .push(part.filled(), ready)
                .map_err(io::Error::other)?;
            if allowed != ReadBudget::UNLIMITED {
                // This fails if there is a new budget, which then stays.
                let (left, order) = (allowed - part.filled().len(), Ordering::SeqCst);
                let _ = budget.bytes.compare_exchange(allowed, left, order, order);
            }
        }
        buf.put_slice(&ready.split_to(ready.len().min(buf.remaining())));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for LimitedStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

// === impl SessionReactor ===

impl Reactor for SessionReactor {
    type TcpStream = Compat<LimitedStream>;
    type Sleep = <Tokio as Reactor>::Sleep;

    fn register<H>(
        &self,
        _: H,
    ) -> io::Result<impl futures_util::AsyncRead + futures_util::AsyncWrite + Send + Unpin + 'static>
    {
        Err::<Self::TcpStream, _>(io::ErrorKind::Unsupported.into())
    }

    fn sleep(&self, duration: Duration) -> Self::Sleep {
        self.0.sleep(duration)
    }

    fn interval(&self, period: Duration) -> impl Stream<Item = Instant> + Send + 'static {
        self.0.interval(period)
    }

    fn tcp_connect_addr(
        &self,
        _: SocketAddr,
    ) -> impl Future<Output = io::Result<Self::TcpStream>> + Send + 'static {
        std::future::ready(Err(io::ErrorKind::Unsupported.into()))
    }
}
