//! Accepts the connections of a source: a limited number, each with deadlines.

use std::io::ErrorKind;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, TopicFilter};
use bridge_transport_kit::keys::server_config;
use bridge_transport_kit::{LinkFault, Receiver, RefusedFilters, SessionSettings, SourceInbox};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{interval, sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_util::either::Either;
use tracing::{debug, warn};

use crate::endpoint::HttpEndpoint;
use crate::login::READ_AGAIN;

/// Further connections wait, so that the journal and the other sessions can still open files.
const CONNECTIONS: usize = 512;
/// How long a TLS handshake and the head of a request may take, and how long a connection may be idle.
const HEAD: Duration = Duration::from_secs(15);
/// After this time, the running request is the last one of its connection, and gets the same time
/// to finish.
const LIFETIME: Duration = Duration::from_secs(300);
/// How long a client may still send after its last answer.
const LINGER: Duration = Duration::from_secs(1);

pub(crate) struct HttpListener {
    pub(crate) settings: Arc<SessionSettings>,
    pub(crate) filters: Vec<TopicFilter>,
}

impl HttpListener {
    async fn bind(&self) -> std::io::Result<TcpListener> {
        let address = &self.settings.url.address;
        TcpListener::bind((address.host.as_str(), address.port)).await
    }

    async fn acceptor(&self) -> Result<Option<TlsAcceptor>, LinkFault> {
        match &self.settings.tls {
            Some(tls) => Ok(Some(Arc::new(tls.read(server_config).await?).into())),
            None => Ok(None),
        }
    }

    async fn listen(&self, inbox: &SourceInbox) -> Result<(), LinkFault> {
        let mut acceptor = self.acceptor().await?;
        let listener = self.bind().await.map_err(|error| cannot_listen(&error))?;
        let endpoint = Arc::new(HttpEndpoint::new(
            self.settings.clone(),
            self.filters.clone(),
            inbox.clone(),
        ));
        inbox.subscribed(&Vec::new());
        let (session, mut connections) = (&self.settings.name, JoinSet::new());
        let (mut renewal, mut renewal_fails) = (interval(READ_AGAIN), false);
        loop {
            tokio::select! {
                () = inbox.closed() => break,
                Some(ended) = connections.join_next() => if !matches!(ended, Ok(Ok(()))) {
                    debug!(event = "connection_ended", %session, ?ended);
                },
                _ = renewal.tick() => match self.acceptor().await {
                    Ok(renewed) => (acceptor, renewal_fails) = (renewed, false),
                    Err(error) => if !std::mem::replace(&mut renewal_fails, true) {
                        warn!(event = "session_keys_not_renewed", %session, %error, "the old certificate stays in use");
                    },
                },
                accepted = listener.accept(), if connections.len() < CONNECTIONS => match accepted {
                    Ok((stream, _)) => {
                        connections.spawn(serve(stream, acceptor.clone(), endpoint.clone()));
                    }
                    Err(error) => {
                        warn!(event = "accept_failed", %session, %error, "a connection could not be accepted");
                        sleep(LINGER).await;
                    }
                },
            }
        }
        drop(listener);
        // Every request has its answer now. A client that does not read it has to send again.
        let _ = timeout(LINGER, connections.join_all()).await;
        Ok(())
    }
}

impl Receiver for HttpListener {
    fn run<'a>(&'a mut self, inbox: &'a SourceInbox) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.listen(inbox))
    }

    fn probe(&mut self) -> BoxFuture<'_, Result<RefusedFilters, LinkFault>> {
        Box::pin(async {
            self.acceptor().await?;
            match self.bind().await {
                // The running bridge may have the port.
                Err(error) if error.kind() != ErrorKind::AddrInUse => Err(cannot_listen(&error)),
                _ => Ok(Vec::new()),
            }
        })
    }
}

fn cannot_listen(error: &std::io::Error) -> LinkFault {
    LinkFault::Away(format!(
        "cannot listen: {error}; the URL of an HTTP source is a free address of this machine"
    ))
}

async fn serve(
    stream: TcpStream,
    acceptor: Option<TlsAcceptor>,
    endpoint: Arc<HttpEndpoint>,
) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let mut stream = match acceptor {
        Some(acceptor) => Either::Left(timeout(HEAD, acceptor.accept(stream)).await??),
        None => Either::Right(stream),
    };
    {
        let mut builder = http1::Builder::new();
        builder
            .timer(TokioTimer::new())
            .header_read_timeout(HEAD)
            .max_buf_size(64 * 1024)
            .half_close(true);
        let service = service_fn(|request| endpoint.answer(request));
        let mut connection = pin!(builder.serve_connection(TokioIo::new(&mut stream), service));
        let ended = tokio::select! {
            ended = &mut connection => ended,
            _ = timeout(LIFETIME, endpoint.inbox.closed()) => {
                connection.as_mut().graceful_shutdown();
                timeout(LIFETIME, connection).await?
            }
        };
        ended.map_err(std::io::Error::other)?;
    }
    // A close with an unread body resets the connection, and the client would not see its 413.
    timeout(LINGER, tokio::io::copy(&mut stream, &mut tokio::io::sink())).await??;
    Ok(())
}
