//! Ports and connections, on 127.0.0.1 or in memory.
//!
//! A paused clock advances whenever all tasks wait, also if bytes are still on their way through
//! the operating system. So a test in simulated time needs connections in memory.
//!
//! Only [`ScriptedBroker::in_memory`](crate::ScriptedBroker::in_memory) chooses the memory. A proxy
//! or a front is where its upstream port is, and a client finds a port in both places.

mod memory;

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

pub(crate) use memory::MemoryPort;
pub use memory::MemoryStream;

use crate::port::{self, PortLease};

/// The port of a server. No other server gets it while this value exists.
#[derive(Debug)]
pub(crate) enum ServerPort {
    Tcp(PortLease),
    Memory(MemoryPort),
}

/// A port to connect to.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Upstream {
    Tcp(u16),
    Memory(u16),
}

/// Accepts connections. When it is dropped, new connections are refused.
#[derive(Debug)]
pub(crate) enum Listener {
    Tcp(TcpListener),
    Memory(mpsc::Receiver<MemoryStream>),
}

/// One end of a connection. A shared reference can read and write, with one task for each direction.
#[derive(Debug)]
pub(crate) enum Stream {
    Tcp(TcpStream),
    Memory(MemoryStream),
}

// === impl ServerPort ===

impl ServerPort {
    /// A free port for a server in front of `upstream`.
    pub(crate) fn in_front_of(upstream: Upstream) -> Self {
        match upstream {
            Upstream::Tcp(_) => Self::Tcp(PortLease::take()),
            Upstream::Memory(_) => Self::Memory(MemoryPort::take()),
        }
    }

    pub(crate) const fn number(&self) -> u16 {
        match self {
            Self::Tcp(lease) => lease.port(),
            Self::Memory(port) => port.number(),
        }
    }

    pub(crate) async fn listen(&self) -> Listener {
        match self {
            Self::Tcp(lease) => Listener::Tcp(port::listen(lease).await),
            Self::Memory(port) => Listener::Memory(port.listen()),
        }
    }
}

// === impl Upstream ===

impl Upstream {
    /// The port in memory with this number if there is one, and otherwise that of 127.0.0.1.
    pub(crate) fn find(port: u16) -> Self {
        if MemoryPort::is_taken(port) {
            Self::Memory(port)
        } else {
            Self::Tcp(port)
        }
    }

    pub(crate) async fn connect(self) -> io::Result<Stream> {
        match self {
            Self::Tcp(port) => TcpStream::connect(("127.0.0.1", port))
                .await
                .map(Stream::tcp),
            Self::Memory(port) => MemoryStream::connect(port).map(Stream::Memory),
        }
    }
}

// === impl Listener ===

impl Listener {
    pub(crate) async fn accept(&mut self) -> io::Result<Stream> {
        match self {
            Self::Tcp(listener) => Ok(Stream::tcp(listener.accept().await?.0)),
            Self::Memory(waiting) => match waiting.recv().await {
                Some(stream) => Ok(Stream::Memory(stream)),
                // The server has given up its port, and its task is about to end.
                None => std::future::pending().await,
            },
        }
    }
}

// === impl Stream ===

impl Stream {
    fn tcp(stream: TcpStream) -> Self {
        // Otherwise an answer would wait for the delayed acknowledgement of the peer. This fails only
        // on a closed socket, and the next read reports that.
        let _ = stream.set_nodelay(true);
        Self::Tcp(stream)
    }

    /// Sends a FIN. Data from the peer can still be read.
    pub(crate) fn finish(&self) {
        match self {
            Self::Tcp(stream) => {
                // This fails only on a closed socket, which is fine.
                let _ = rustix::net::shutdown(stream, rustix::net::Shutdown::Write);
            }
            Self::Memory(stream) => stream.finish(),
        }
    }

    /// Makes the later close send a RST instead of a FIN.
    pub(crate) fn close_with_reset(&self) {
        match self {
            Self::Tcp(stream) => {
                // This fails only on a closed socket, which is fine.
                let _ = stream.set_zero_linger();
            }
            Self::Memory(stream) => stream.close_with_reset(),
        }
    }
}

impl AsyncRead for &Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match *self {
            Stream::Memory(stream) => stream.poll_receive(context, into),
            Stream::Tcp(stream) => loop {
                ready!(stream.poll_read_ready(context))?;
                match stream.try_read_buf(into) {
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                    read => return Poll::Ready(read.map(drop)),
                }
            },
        }
    }
}

impl AsyncWrite for &Stream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    /// After a failed handshake, TLS writes only once. Its alert is in the last slice.
    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match *self {
            Stream::Memory(stream) => stream.poll_send(context, slices),
            Stream::Tcp(stream) => loop {
                ready!(stream.poll_write_ready(context))?;
                match stream.try_write_vectored(slices) {
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                    written => return Poll::Ready(written),
                }
            },
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.finish();
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Client and server of a connection on TCP, and of one in memory.
    async fn connections() -> Vec<(Stream, Stream)> {
        let mut connections = Vec::new();
        for place in [Upstream::Tcp(0), Upstream::Memory(0)] {
            let port = ServerPort::in_front_of(place);
            let mut listener = port.listen().await;
            let client = Upstream::find(port.number()).connect().await.unwrap();
            connections.push((client, listener.accept().await.unwrap()));
        }
        connections
    }

    /// What the peer has sent, and the error at its end.
    async fn rest(mut stream: &Stream) -> (Vec<u8>, Option<io::ErrorKind>) {
        let mut bytes = Vec::new();
        let end = stream.read_to_end(&mut bytes).await;
        (bytes, end.err().map(|error| error.kind()))
    }

    #[tokio::test]
    async fn a_close_ends_the_stream_behind_its_bytes_and_then_writes_fail() {
        for (client, server) in connections().await {
            (&server).write_all(b"last").await.unwrap();
            drop(server);
            assert_eq!(rest(&client).await, (b"last".to_vec(), None));
            (&client).write_all(b"x").await.unwrap();
            while (&client).write_all(b"x").await.is_ok() {}
        }
    }

    #[tokio::test]
    async fn a_close_with_unread_bytes_is_a_reset_behind_its_bytes() {
        for (client, server) in connections().await {
            (&client).write_all(b"ab").await.unwrap();
            (&server).read_u8().await.unwrap();
            (&server).write_all(b"last").await.unwrap();
            drop(server);
            let reset = Some(io::ErrorKind::ConnectionReset);
            assert_eq!(rest(&client).await, (b"last".to_vec(), reset));
        }
    }

    #[tokio::test]
    async fn an_end_that_has_finished_still_reads() {
        for (client, server) in connections().await {
            server.finish();
            assert_eq!(rest(&client).await, (Vec::new(), None));
            (&client).write_all(b"late").await.unwrap();
            drop(client);
            assert_eq!(rest(&server).await, (b"late".to_vec(), None));
        }
    }
}
