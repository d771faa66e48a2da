//! Accepts connections: a limited number at a time, each with deadlines, and with TLS if there is a
//! certificate.
//!
//! A listener must not use up the file descriptors and the memory that the journal and the sessions
//! need. So a connection is closed if it sends its request too slowly, does not read its answer, or
//! lasts too long. If there are too many connections, one that waits for its client is closed to
//! make room for the next: see `slots.rs`.

mod linger;
mod slots;
mod stall;

use std::error::Error;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::body::{Body, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tokio_util::either::Either;
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use self::linger::{BodyOutstanding, Lingering};
use self::slots::{ResponseBody, Slots};
use self::stall::Stalling;
use crate::keys::ServerCertificate;

pub use self::linger::RequestBody;
pub use self::slots::ConnectionSlot;

/// How many connections may wait to be accepted. The operating system ignores further ones, and
/// their clients try again only after a second or more.
const BACKLOG: i32 = 4096;

/// How long the listener pauses after the operating system could not accept a connection.
const PAUSE: Duration = Duration::from_millis(200);

/// How long a client may continue to send after its answer. Then the connection is closed.
const LINGER: Duration = Duration::from_secs(5);

/// The limits of the connections.
#[derive(Debug, Clone, Copy)]
pub struct ServerLimits {
    /// The largest number of connections. Further ones have to wait.
    pub connections: usize,
    /// How long a connection may wait for its client before it is closed in favour of a new one. So
    /// idle clients lose at most `connections` connections in this time.
    pub evict_after: Duration,
    /// How long a TLS handshake may take, and then the head of a request. Also how long a
    /// connection may be idle between two requests.
    pub head: Duration,
    /// How long a client may leave an answer unread.
    pub stall: Duration,
    /// After this time, the running request is the last one of the connection.
    pub lifetime: Duration,
    /// How long the last request may take.
    pub last_request: Duration,
    /// How long running requests may take after a stop.
    pub grace: Duration,
    /// The largest head of a request in bytes, 8 KiB or more. A larger one is answered with 431.
    pub head_size: usize,
    /// Whether a request goes on if its client has closed its own direction of the connection.
    pub half_close: bool,
}

/// Calls `handler` for each request, with the address of its client, until `stop` is cancelled. If
/// the handler fails, the connection is closed. Each request has its [`ConnectionSlot`] as an
/// extension.
pub async fn serve<H, F, B, E>(
    listener: TcpListener,
    certificate: Option<Arc<ServerCertificate>>,
    limits: ServerLimits,
    stop: CancellationToken,
    handler: H,
) where
    H: Fn(Request<RequestBody>, SocketAddr) -> F + Clone + Send + 'static,
    F: Future<Output = Result<Response<B>, E>> + Send + 'static,
    B: Body<Data: Send, Error: Into<Box<dyn Error + Send + Sync>>> + Send + Unpin + 'static,
    E: Into<Box<dyn Error + Send + Sync>> + 'static,
{
    let local = listener.local_addr().ok();
    // A second `listen` only changes the backlog.
    if let Err(error) = SockRef::from(&listener).listen(BACKLOG) {
        let address = local.map(tracing::field::display);
        debug!(event = "backlog_not_set", address, %error);
    }
    serve_clients(listener, local, certificate, limits, stop, handler).await;
}

/// Where clients come from. Tests in simulated time connect in memory.
trait Listener: Send {
    type Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static;

    /// The next connection, with the address of its client.
    fn next_client(
        &mut self,
    ) -> impl Future<Output = io::Result<(Self::Stream, SocketAddr)>> + Send;
}

impl Listener for TcpListener {
    type Stream = TcpStream;

    async fn next_client(&mut self) -> io::Result<(TcpStream, SocketAddr)> {
        let (stream, peer) = self.accept().await?;
        // An answer is written at once, so nothing is gained by waiting for more data.
        let _ = stream.set_nodelay(true);
        Ok((stream, peer))
    }
}

/// Like [`serve`], for any listener. `local` is its address.
async fn serve_clients<H, F, B, E>(
    mut listener: impl Listener,
    local: Option<SocketAddr>,
    certificate: Option<Arc<ServerCertificate>>,
    limits: ServerLimits,
    stop: CancellationToken,
    handler: H,
) where
    H: Fn(Request<RequestBody>, SocketAddr) -> F + Clone + Send + 'static,
    F: Future<Output = Result<Response<B>, E>> + Send + 'static,
    B: Body<Data: Send, Error: Into<Box<dyn Error + Send + Sync>>> + Send + Unpin + 'static,
    E: Into<Box<dyn Error + Send + Sync>> + 'static,
{
    let address = local.map(tracing::field::display);
    let mut slots = Slots::new(local, limits.connections, limits.evict_after);
    loop {
        let accepted = tokio::select! {
            () = stop.cancelled() => break,
            true = slots.join_next() => continue,
            accepted = listener.next_client() => accepted,
        };
        match accepted {
            Ok((stream, peer)) => {
                if stop.run_until_cancelled(slots.make_room()).await.is_none() {
                    break;
                }
                let (certificate, stop) = (certificate.clone(), stop.clone());
                slots.spawn(peer.ip(), |slot| {
                    exchange(
                        stream,
                        peer,
                        slot,
                        certificate,
                        limits,
                        stop,
                        handler.clone(),
                    )
                });
            }
            Err(error) => {
                warn!(event = "accept_failed", address, %error, "a connection could not be accepted");
                sleep(PAUSE).await;
            }
        }
    }
    drop(listener);
    let ended = timeout(limits.grace, async { while slots.join_next().await {} });
    if ended.await.is_err() {
        warn!(
            event = "requests_cut_off",
            address,
            connections = slots.len(),
            "some requests did not end in time and were cut off"
        );
        slots.shutdown().await;
    }
}

/// Exchanges requests and answers until one side closes the connection.
async fn exchange<H, F, B, E>(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    peer: SocketAddr,
    slot: ConnectionSlot,
    certificate: Option<Arc<ServerCertificate>>,
    limits: ServerLimits,
    stop: CancellationToken,
    handler: H,
) where
    H: Fn(Request<RequestBody>, SocketAddr) -> F,
    F: Future<Output = Result<Response<B>, E>>,
    B: Body<Error: Into<Box<dyn Error + Send + Sync>>> + Unpin + 'static,
    E: Into<Box<dyn Error + Send + Sync>>,
{
    let (stream, outdated) = match certificate.map(|certificate| certificate.acceptor()) {
        None => (Either::Left(stream), CancellationToken::new()),
        Some(None) => {
            return debug!(event = "handshake_failed", %peer, error = "no usable `ca_file`");
        }
        Some(Some((acceptor, outdated))) => {
            match timeout(limits.head, acceptor.accept(stream)).await {
                Ok(Ok(stream)) => (Either::Right(stream), outdated),
                Ok(Err(error)) => return debug!(event = "handshake_failed", %peer, %error),
                Err(_) => return debug!(event = "handshake_failed", %peer, error = "too slow"),
            }
        }
    };
    let outstanding = BodyOutstanding::default();
    let stream = Lingering::new(
        Stalling::new(stream, limits.stall, slot.clone()),
        outstanding.clone(),
        LINGER,
    );
    let service = service_fn(move |mut request: Request<Incoming>| {
        let slot = slot.clone();
        slot.begin_request(request.body().is_end_stream());
        request.extensions_mut().insert(slot.clone());
        let response = handler(request.map(|body| outstanding.of(body)), peer);
        async move {
            let response = response.await?;
            Ok::<_, E>(response.map(|body| ResponseBody::new(body, slot)))
        }
    });
    let mut builder = http1::Builder::new();
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(limits.head)
        .max_buf_size(limits.head_size)
        .half_close(limits.half_close);
    let mut connection = std::pin::pin!(builder.serve_connection(TokioIo::new(stream), service));
    let ended = tokio::select! {
        ended = connection.as_mut() => ended,
        _ = timeout(limits.lifetime, outdated.run_until_cancelled(stop.cancelled())) => {
            connection.as_mut().graceful_shutdown();
            let Ok(ended) = timeout(limits.last_request.max(limits.grace), connection).await else {
                return debug!(event = "connection_cut_off", %peer);
            };
            ended
        }
    };
    if let Err(error) = ended {
        debug!(event = "connection_ended", %peer, %error);
    }
}

#[cfg(test)]
mod tests;
