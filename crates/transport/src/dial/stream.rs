//! The stream of MQTT bytes to a broker, over all layers.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};

use bridge_net::dial::DialError;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::client::TlsStream;
use tokio_tungstenite::tungstenite::handshake::client::Request;

use super::EndpointFault;
use super::socket::{Socket, SocketHandle};
use super::websocket::Framed;
use crate::Duplex;

/// A connection to a broker.
///
/// When it is dropped, it sends the closing messages of TLS and WebSocket, if this is possible
/// without waiting.
#[derive(Debug)]
pub(crate) struct BrokerStream {
    layers: Layers,
    /// Nothing has arrived yet.
    silent: bool,
    /// The count of the socket at the last [`BrokerStream::take_received`].
    received: u64,
}

#[derive(Debug)]
enum Layers {
    Bare(Channel),
    Framed(Box<Framed<Channel>>),
    /// The layers are being changed.
    None,
}

impl BrokerStream {
    pub(super) const fn plain(socket: Socket) -> Self {
        Self::over(Layers::Bare(Channel::Plain {
            socket,
            silent: true,
        }))
    }

    pub(super) fn encrypted(stream: TlsStream<Socket>) -> Self {
        Self::over(Layers::Bare(Channel::Tls(Box::new(stream))))
    }

    const fn over(layers: Layers) -> Self {
        Self {
            layers,
            received: 0,
            silent: true,
        }
    }

    /// Opens a WebSocket over this stream.
    pub(super) async fn within_websocket(
        mut self,
        request: Request,
        max_packet_size: u32,
    ) -> Result<Self, EndpointFault> {
        if let Layers::Bare(channel) = std::mem::replace(&mut self.layers, Layers::None) {
            let framed = Framed::open(channel, request, max_packet_size).await?;
            self.layers = Layers::Framed(Box::new(framed));
        }
        Ok(self)
    }

    /// A second handle to the socket.
    pub(crate) fn hold(&self) -> io::Result<SocketHandle> {
        match &self.layers {
            Layers::Bare(channel) => channel.socket().hold(),
            Layers::Framed(framed) => framed.get_ref().socket().hold(),
            Layers::None => Err(io::ErrorKind::NotConnected.into()),
        }
    }

    /// Whether bytes of the broker have arrived since the last call, even if they cannot be read
    /// yet. WebSocket pings do not count: a gateway sends them also when its broker hangs.
    pub(crate) fn take_received(&mut self) -> bool {
        let (total, pinged) = match &mut self.layers {
            Layers::Bare(channel) => (channel.socket().received(), false),
            Layers::Framed(framed) => (framed.get_ref().socket().received(), framed.take_pinged()),
            Layers::None => return false,
        };
        std::mem::replace(&mut self.received, total) < total && !pinged
    }

    /// How many bytes had been read from the socket at the last [`BrokerStream::take_received`].
    pub(crate) const fn received(&self) -> u64 {
        self.received
    }

    fn top(&mut self) -> io::Result<Pin<&mut dyn Duplex>> {
        match &mut self.layers {
            Layers::Bare(channel) => Ok(Pin::new(channel)),
            Layers::Framed(framed) => Ok(Pin::new(framed.as_mut())),
            Layers::None => Err(io::ErrorKind::NotConnected.into()),
        }
    }
}

impl Drop for BrokerStream {
    fn drop(&mut self) {
        let mut cx = Context::from_waker(Waker::noop());
        let channel = match &mut self.layers {
            Layers::Bare(channel) => channel,
            Layers::Framed(framed) => {
                framed.send_close_frame(&mut cx);
                framed.get_mut()
            }
            Layers::None => return,
        };
        if let Channel::Tls(stream) = channel {
            // If the closing message cannot be sent at once, it is dropped. `SocketHandle` waits
            // for the broker.
            let _ = Pin::new(stream.as_mut()).poll_shutdown(&mut cx);
        }
    }
}

impl AsyncRead for BrokerStream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let before = buf.filled().len();
        ready!(this.top()?.poll_read(cx, buf))?;
        if this.silent {
            let first = buf.filled().get(before..).unwrap_or_default();
            this.silent = first.is_empty();
            // A broker never begins like this: its first packet is a CONNACK.
            if begins(first, b"HTTP/") {
                return Poll::Ready(Err(invalid(EndpointFault::SpeaksHttp)));
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for BrokerStream {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().top()?.poll_write(cx, buf)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().top()?.poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        matches!(self.layers, Layers::Bare(_))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().top()?.poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().top()?.poll_shutdown(cx)
    }
}

/// The socket, plain or encrypted.
#[derive(Debug)]
enum Channel {
    Plain {
        socket: Socket,
        /// Nothing has arrived yet.
        silent: bool,
    },
    Tls(Box<TlsStream<Socket>>),
}

impl Channel {
    fn socket(&self) -> &Socket {
        match self {
            Self::Plain { socket, .. } => socket,
            Self::Tls(stream) => stream.get_ref().0,
        }
    }
}

/// Whether the received bytes match the beginning of `other`.
fn begins(first: &[u8], other: &[u8]) -> bool {
    !first.is_empty() && other.iter().zip(first).all(|(other, first)| other == first)
}

/// Replaces a TLS error by a text that says what to do. Other errors stay as they are.
fn explained(error: io::Error) -> io::Error {
    match DialError::of_tls(&error) {
        Some(explained) => invalid(explained.into()),
        None => error,
    }
}

fn invalid(fault: EndpointFault) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, fault)
}

impl AsyncRead for Channel {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain { socket, silent } => {
                let before = buf.filled().len();
                ready!(Pin::new(socket).poll_read(cx, buf))?;
                if *silent {
                    let first = buf.filled().get(before..).unwrap_or_default();
                    *silent = first.is_empty();
                    // These bytes begin a TLS alert (RFC 8446 §5.1). Neither MQTT nor HTTP begins
                    // with them.
                    if begins(first, &[0x15, 0x03]) {
                        return Poll::Ready(Err(invalid(EndpointFault::SpeaksTls)));
                    }
                }
                Poll::Ready(Ok(()))
            }
            Self::Tls(stream) => match ready!(Pin::new(stream.as_mut()).poll_read(cx, buf)) {
                // Many brokers close the connection without the closing message of TLS. This is
                // safe: an MQTT packet contains its length, so a truncated packet is detected.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Poll::Ready(Ok(())),
                result => Poll::Ready(result.map_err(explained)),
            },
        }
    }
}

impl AsyncWrite for Channel {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain { socket, .. } => Pin::new(socket).poll_write(cx, buf),
            Self::Tls(stream) => Pin::new(stream.as_mut())
                .poll_write(cx, buf)
                .map_err(explained),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain { socket, .. } => Pin::new(socket).poll_write_vectored(cx, bufs),
            Self::Tls(stream) => Pin::new(stream.as_mut())
                .poll_write_vectored(cx, bufs)
                .map_err(explained),
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain { socket, .. } => Pin::new(socket).poll_flush(cx),
            Self::Tls(stream) => Pin::new(stream.as_mut()).poll_flush(cx).map_err(explained),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain { socket, .. } => Pin::new(socket).poll_shutdown(cx),
            Self::Tls(stream) => Pin::new(stream.as_mut()).poll_shutdown(cx),
        }
    }
}
