//! Serves the routes of the admin API or of the monitor.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use bridge_net::http::ServerLimits;
use bridge_net::keys::{ClientCertificate, ServerCertificate, Tls};
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use crate::error::{FileError, StartError};

/// How long a local client may take to begin a request. A silent one would keep its place for ever.
const LOCAL_HEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// Where a certificate and its key are, in PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsFiles {
    /// The certificate, followed by the intermediate certificates.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
}

impl TlsFiles {
    pub(crate) fn open(&self) -> Result<ServerCertificate, FileError> {
        let Self { certificate, key } = self.clone();
        Ok(ServerCertificate::read(Tls {
            client: Some(ClientCertificate { certificate, key }),
            ..Tls::default()
        })?)
    }
}

/// The other end of a connection. Every request has this as an extension.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Peer {
    /// The address.
    pub(crate) address: SocketAddr,
    /// Whether the connection is encrypted.
    pub(crate) encrypted: bool,
}

/// Binds `address`. `field` is the field of the configuration that contains it.
pub(crate) async fn bind(
    address: SocketAddr,
    field: &'static str,
) -> Result<TcpListener, StartError> {
    let failed = |error| StartError::Listen {
        field,
        address,
        error,
    };
    TcpListener::bind(address).await.map_err(failed)
}

/// Cancelled when the listener stops. Every request has this as an extension.
#[derive(Debug, Clone)]
pub(crate) struct ShutdownToken(pub(crate) CancellationToken);

/// Answers until `stop` is cancelled, and then until running requests have ended.
pub(crate) async fn serve(
    listener: TcpListener,
    certificate: Option<Arc<ServerCertificate>>,
    routes: Router,
    limits: ServerLimits,
    stop: CancellationToken,
) {
    let routes = TowerToHyperService::new(routes);
    let (encrypted, stops) = (certificate.is_some(), ShutdownToken(stop.clone()));
    let serving = bridge_net::http::serve(
        listener,
        certificate,
        limits,
        stop,
        move |mut request, address| {
            request.extensions_mut().insert(Peer { address, encrypted });
            request.extensions_mut().insert(stops.clone());
            routes.call(request)
        },
    );
    serving.await;
}

/// Answers a client on this machine, without deadlines. After `stop`, its running request is the last.
pub(crate) async fn answer(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    routes: Router,
    stop: CancellationToken,
) {
    let routes = TowerToHyperService::new(routes);
    let handler = service_fn(|mut request: Request<Incoming>| {
        request.extensions_mut().insert(ShutdownToken(stop.clone()));
        routes.call(request)
    });
    let mut builder = http1::Builder::new();
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(LOCAL_HEAD_TIMEOUT);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), handler));
    let ended = if let Some(ended) = stop.run_until_cancelled(connection.as_mut()).await {
        ended
    } else {
        connection.as_mut().graceful_shutdown();
        connection.await
    };
    if let Err(failure) = ended {
        debug!(event = "connection_ended", error = %failure);
    }
}
