//! One HTTP/1.1 connection to a server.

use std::error::Error as _;
use std::io;
use std::time::Duration;

use bridge_core::BoxFuture;
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{HOST, HeaderValue, USER_AGENT};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_util::task::AbortOnDropHandle;

use crate::dial::{DialError, DialTarget, MaybeTlsStream};
use crate::{Activity, IdleTimeout};

const AGENT: HeaderValue = HeaderValue::from_static(concat!("bridge/", env!("CARGO_PKG_VERSION")));

/// A connection that carries one request at a time. Dropping it also ends the body of a response.
#[derive(Debug)]
pub struct HttpConnection {
    requests: SendRequest<Full<Bytes>>,
    host: String,
    activity: Activity,
    _task: AbortOnDropHandle<hyper::Result<()>>,
}

/// Why a request has no complete response.
#[derive(Debug, thiserror::Error)]
pub enum HttpError {
    /// There is no connection, or the server has refused the client certificate.
    #[error(transparent)]
    Dial(#[from] DialError),
    /// The request cannot be sent.
    #[error(transparent)]
    Request(#[from] hyper::http::Error),
    /// The request made no progress, or its response did not begin in time.
    #[error(transparent)]
    Timeout(#[from] IdleTimeout),
    /// The connection has ended, or the server does not speak HTTP.
    #[error("{}", with_cause(.0))]
    Connection(hyper::Error),
    /// The body has more than this many bytes.
    #[error("the answer has more than {0} bytes")]
    TooLarge(usize),
}

impl HttpConnection {
    /// Speaks HTTP over a stream that was opened to `target`.
    ///
    /// # Errors
    /// If the stream has failed.
    pub async fn to(target: DialTarget<'_>, stream: MaybeTlsStream) -> Result<Self, HttpError> {
        let address = target.address.to_string();
        let default_port = if target.tls.is_some() { ":443" } else { ":80" };
        Self::over(
            stream,
            address.strip_suffix(default_port).unwrap_or(&address),
        )
        .await
    }

    /// Speaks HTTP over a stream that is already open. `host` is for the header `Host`.
    ///
    /// # Errors
    /// If the stream has failed.
    pub async fn over(
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        host: &str,
    ) -> Result<Self, HttpError> {
        let (activity, stream) = Activity::watch(stream);
        let (requests, connection) = handshake(TokioIo::new(stream.writes_only())).await?;
        Ok(Self {
            requests,
            host: host.to_owned(),
            activity,
            _task: AbortOnDropHandle::new(tokio::spawn(connection)),
        })
    }

    /// Whether the connection has ended.
    pub fn is_closed(&self) -> bool {
        self.requests.is_closed()
    }

    /// Sends a request, and returns the head of the response. `Host` and `User-Agent` are added if
    /// they are missing. The `timeout` begins again whenever bytes are written. For the design see
    /// `docs/dev/design-mqtt.md#deadlines`.
    ///
    /// # Errors
    /// If the timeout passes, the connection ends, or the response is not HTTP.
    pub fn send(
        &mut self,
        mut request: Request<Bytes>,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Response<Incoming>, HttpError>> {
        Box::pin(async move {
            let host = HeaderValue::try_from(&self.host).map_err(hyper::http::Error::from)?;
            for (name, value) in [(HOST, host), (USER_AGENT, AGENT)] {
                if !request.headers().contains_key(&name) {
                    let added = request.headers_mut().try_insert(name, value);
                    added.map_err(hyper::http::Error::from)?;
                }
            }
            let response = self.activity.with_timeout(timeout, async {
                self.requests.ready().await?;
                self.requests.send_request(request.map(Full::new)).await
            });
            Ok(response.await??)
        })
    }
}

impl From<hyper::Error> for HttpError {
    fn from(error: hyper::Error) -> Self {
        let cause = error
            .source()
            .and_then(|cause| cause.downcast_ref::<io::Error>());
        cause
            .and_then(DialError::of_tls)
            .map_or(Self::Connection(error), Self::Dial)
    }
}

fn with_cause(error: &hyper::Error) -> String {
    match error.source() {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

/// Appends a body to `bytes`, which keeps the received part also after an error. The caller limits
/// the time.
///
/// # Errors
/// If the connection ends before the body, or if `bytes` grows beyond `limit`.
pub async fn read_body(
    body: &mut Incoming,
    bytes: &mut Vec<u8>,
    limit: usize,
) -> Result<(), HttpError> {
    while let Some(frame) = body.frame().await {
        bytes.extend_from_slice(&frame?.into_data().unwrap_or_default());
        if bytes.len() > limit {
            return Err(HttpError::TooLarge(limit));
        }
    }
    Ok(())
}
