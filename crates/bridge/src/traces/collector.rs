//! Posts spans to the collector, over one connection for as long as it lasts.

use std::time::Duration;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_util::task::AbortOnDropHandle;

use super::settings::Settings;
use crate::client::tls;

/// How long the collector may take for one request, as OpenTelemetry has it.
const PATIENCE: Duration = Duration::from_secs(10);
/// The largest answer that is read. It says nothing that the bridge needs.
const LARGEST: usize = 64 << 10;
/// The longest wait that the collector may ask for.
const LONGEST: Duration = Duration::from_secs(300);

/// The collector.
pub(super) struct Collector {
    pub(super) settings: Settings,
    tls: Option<TlsConnector>,
    connection: Option<Connection>,
}

struct Connection {
    requests: SendRequest<Full<Bytes>>,
    _task: AbortOnDropHandle<()>,
}

/// What the collector has made of spans.
pub(super) enum Posted {
    Accepted,
    /// The same request may succeed, but not before this time has passed.
    Later(StatusCode, Duration),
    /// It will not take them later either.
    Refused(StatusCode),
}

impl Collector {
    pub(super) fn new(settings: Settings) -> anyhow::Result<Self> {
        let encrypted = settings.place.encrypted;
        Ok(Self {
            tls: encrypted.then(|| tls(None)).transpose()?,
            settings,
            connection: None,
        })
    }

    /// Sends spans. An error says that the same request may succeed later.
    pub(super) async fn post(&mut self, spans: Bytes) -> anyhow::Result<Posted> {
        let posted = timeout(PATIENCE, self.exchange(spans)).await;
        posted.unwrap_or_else(|_| bail!("no answer within {PATIENCE:?}"))
    }

    async fn exchange(&mut self, spans: Bytes) -> anyhow::Result<Posted> {
        let mut connection = match self.connection.take() {
            Some(connection) if !connection.requests.is_closed() => connection,
            _ => self.connect().await?,
        };
        connection.requests.ready().await?;
        let response = connection.requests.send_request(self.request(spans)?);
        let response = response.await.context("the connection ended")?;
        let status = response.status();
        let after = retry_after(response.headers());
        let body = Limited::new(response.into_body(), LARGEST);
        if body.collect().await.is_ok() {
            self.connection = Some(connection);
        }
        match status.as_u16() {
            200..=299 => Ok(Posted::Accepted),
            // https://opentelemetry.io/docs/specs/otlp/#retryable-response-codes
            429 | 502 | 503 | 504 => Ok(Posted::Later(status, after)),
            _ => Ok(Posted::Refused(status)),
        }
    }

    fn request(&self, spans: Bytes) -> anyhow::Result<Request<Full<Bytes>>> {
        let Settings {
            place,
            path,
            headers,
            ..
        } = &self.settings;
        let mut request = Request::new(Full::new(spans));
        *request.method_mut() = Method::POST;
        *request.uri_mut() = path.parse()?;
        request.headers_mut().clone_from(headers);
        let json = HeaderValue::from_static("application/json");
        request.headers_mut().insert(header::CONTENT_TYPE, json);
        let host = HeaderValue::try_from(place.authority())?;
        request.headers_mut().insert(header::HOST, host);
        Ok(request)
    }

    async fn connect(&self) -> anyhow::Result<Connection> {
        let place = &self.settings.place;
        let stream = TcpStream::connect((place.server_name(), place.port())).await?;
        let Some(tls) = &self.tls else {
            return speak(stream).await;
        };
        let name = ServerName::try_from(place.server_name().to_owned())?;
        speak(tls.connect(name, stream).await?).await
    }
}

/// How long the collector asks to wait. Only seconds count, and not a date.
fn retry_after(headers: &HeaderMap) -> Duration {
    let value = headers.get(header::RETRY_AFTER);
    let seconds = value.and_then(|value| value.to_str().ok()?.parse().ok());
    Duration::from_secs(seconds.unwrap_or(0)).min(LONGEST)
}

async fn speak(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
) -> anyhow::Result<Connection> {
    let (requests, connection) = handshake(TokioIo::new(stream)).await?;
    let task = tokio::spawn(async move {
        // The request that fails says why.
        let _ = connection.await;
    });
    Ok(Connection {
        requests,
        _task: AbortOnDropHandle::new(task),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_collector_says_how_long_to_wait_but_not_for_hours() {
        for (value, seconds) in [
            ("7", 7),
            ("86400", 300),
            ("-1", 0),
            ("Wed, 21 Oct 2026 07:28:00 GMT", 0),
        ] {
            let value = HeaderValue::from_static(value);
            let mut headers = HeaderMap::new();
            headers.insert(header::RETRY_AFTER, value);
            assert_eq!(retry_after(&headers), Duration::from_secs(seconds));
        }
        assert_eq!(retry_after(&HeaderMap::new()), Duration::ZERO);
    }
}
