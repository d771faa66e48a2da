//! The socket below every connection: TCP, Unix, or a stream that an embedding program opened.

use std::os::fd::{AsFd, OwnedFd};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{fmt, io};

use rustix::net::sockopt::set_socket_linger;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::net::{TcpStream, UnixStream};
use tokio::time::timeout;

use super::{EndpointFault, TcpCounts};
use crate::Duplex;
use crate::dial::gate::ConnectionPermit;
use crate::stats::Counters;

/// A connected socket that counts the bytes that arrive. TLS and WebSocket show nothing of a record
/// or frame until it is complete.
///
/// The socket also enforces the fence of an exclusive session (I18). It is below all buffers, so
/// nothing leaves the process that is not permitted at the moment of the system call.
#[derive(Debug)]
pub(crate) struct Socket {
    io: Io,
    pass: ConnectionPermit,
    received: u64,
    /// Those of the session.
    counters: Arc<Counters>,
}

pub(super) enum Io {
    Tcp(TcpStream),
    Unix(UnixStream),
    Embedded(Box<dyn Duplex>),
}

impl fmt::Debug for Io {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(stream) => stream.fmt(f),
            Self::Unix(stream) => stream.fmt(f),
            Self::Embedded(_) => f.write_str("Embedded"),
        }
    }
}

impl Io {
    pub(super) async fn unix(path: &Path) -> Result<Self, EndpointFault> {
        let stream = UnixStream::connect(path).await;
        stream
            .map(Self::Unix)
            .map_err(|source| EndpointFault::Unix {
                path: path.to_owned(),
                source,
            })
    }
}

impl Socket {
    pub(super) const fn new(io: Io, pass: ConnectionPermit, counters: Arc<Counters>) -> Self {
        Self {
            io,
            pass,
            received: 0,
            counters,
        }
    }

    /// A second handle to the socket; see [`SocketHandle`].
    pub(super) fn hold(&self) -> io::Result<SocketHandle> {
        Ok(match &self.io {
            Io::Tcp(stream) => SocketHandle::Tcp(stream.as_fd().try_clone_to_owned()?),
            Io::Unix(stream) => SocketHandle::Unix(stream.as_fd().try_clone_to_owned()?),
            Io::Embedded(_) => SocketHandle::Embedded,
        })
    }

    fn io(&mut self) -> Pin<&mut dyn Duplex> {
        match &mut self.io {
            Io::Tcp(stream) => Pin::new(stream),
            Io::Unix(stream) => Pin::new(stream),
            Io::Embedded(line) => Pin::new(line),
        }
    }

    /// Refuses a write that is not permitted.
    fn fence(&self) -> io::Result<()> {
        if self.pass.may_write() {
            return Ok(());
        }
        Err(io::Error::new(
            io::ErrorKind::PermissionDenied,
            EndpointFault::Fenced,
        ))
    }

    /// How many bytes have been read.
    pub(super) const fn received(&self) -> u64 {
        self.received
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let (this, before) = (self.get_mut(), buf.filled().len());
        ready!(this.io().poll_read(cx, buf))?;
        let read = (buf.filled().len() - before) as u64;
        this.received += read;
        this.counters.received_bytes.add(read);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.fence()?;
        let written = ready!(this.io().poll_write(cx, buf))?;
        this.counters.sent_bytes.add(written as u64);
        Poll::Ready(Ok(written))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.fence()?;
        let written = ready!(this.io().poll_write_vectored(cx, bufs))?;
        this.counters.sent_bytes.add(written as u64);
        Poll::Ready(Ok(written))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().io().poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().io().poll_shutdown(cx)
    }
}

/// A second handle that keeps a socket open after its connection, until the broker has read the
/// DISCONNECT.
#[derive(Debug)]
pub(crate) enum SocketHandle {
    /// A TCP socket.
    Tcp(OwnedFd),
    /// A Unix socket.
    Unix(OwnedFd),
    /// A stream of an embedding program, which closes it itself.
    Embedded,
}

impl SocketHandle {
    /// `None` if this is no TCP socket, or if the system does not tell its counts.
    pub(crate) fn tcp_counts(&self) -> Option<TcpCounts> {
        match self {
            Self::Tcp(socket) => TcpCounts::of(socket),
            Self::Unix(_) | Self::Embedded => None,
        }
    }

    /// Whether TCP acknowledges received bytes at once. Linux soon forgets this, so call it before each read.
    pub(crate) fn set_quick_acknowledgements(&self, are_quick: bool) {
        #[cfg(target_os = "linux")]
        if let Self::Tcp(socket) = self {
            // The connection works without the option too.
            let _ = rustix::net::sockopt::set_tcp_quickack(socket, are_quick);
        }
    }

    /// Closes the connection without waiting until the broker has read everything.
    pub(crate) fn close_unread(self, pass: &ConnectionPermit) {
        // The operating system would continue to send its buffer. If this contains a CONNECT that
        // arrives when another replica is connected, the broker would disconnect that replica
        // (I18).
        if pass.is_exclusive() {
            self.cut();
        }
    }

    /// Closes the connection when the broker has read everything, or after the time `within`.
    pub(crate) async fn close_when_read(self, within: Duration, pass: &ConnectionPermit) {
        // An error also means that the connection is over. The timeout ends a broker that never
        // stops sending.
        if timeout(within, self.closed_by_broker()).await.is_err() {
            self.close_unread(pass);
        }
    }

    /// Closes the connection at once: data in the buffer of the operating system is not sent.
    pub(crate) fn cut(self) {
        // A Unix socket has no unsent data.
        if let Self::Tcp(socket) = self {
            // The option takes effect when the last handle to the socket is closed. It fails if the
            // socket is already disconnected.
            let _ = set_socket_linger(&socket, Some(Duration::ZERO));
        }
    }

    /// Waits until the broker has closed its side, which means that it has read everything.
    ///
    /// Closing a socket with unread data resets the connection. A broker whose connection is reset
    /// forgets the data that it has not read: acknowledgements and the DISCONNECT. So all data is
    /// read here and ignored, encrypted or not.
    async fn closed_by_broker(&self) -> io::Result<()> {
        match self {
            Self::Tcp(socket) => {
                read_to_end(TcpStream::from_std(socket.try_clone()?.into())?).await
            }
            Self::Unix(socket) => {
                read_to_end(UnixStream::from_std(socket.try_clone()?.into())?).await
            }
            Self::Embedded => Ok(()),
        }
    }
}

async fn read_to_end(mut socket: impl AsyncRead + Unpin) -> io::Result<()> {
    let mut unread = vec![0; 64 * 1024];
    while socket.read(&mut unread).await? > 0 {}
    Ok(())
}
