//! Posts the requests of `opentelemetry-otlp` to the collector, over one connection for as long as it lasts.
//!
//! The retries are here, because those of the library end after some seconds, and its errors do not say why a request failed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_net::TcpDialer;
use bridge_net::http::{HttpConnection, HttpError, read_body};
use bridge_net::url::HttpUrl;
use bytes::Bytes;
use hyper::header::{self, HeaderMap};
use hyper::{Request, Response};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::settings::OtlpSettings;

/// How long the collector may take for one request, as OpenTelemetry has it.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The largest answer that is read. It says nothing that the bridge needs.
const LARGEST: usize = 64 << 10;
/// The longest wait that the collector may ask for.
const LONGEST: Duration = Duration::from_secs(300);
/// Delays before the same spans are sent again.
const RETRY: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(15));

/// The collector.
#[derive(Debug)]
pub(super) struct Collector {
    url: HttpUrl,
    headers: HeaderMap,
    dialer: TcpDialer,
    connection: Mutex<Option<HttpConnection>>,
    /// Whether the log says last that the collector takes no spans.
    fails: AtomicBool,
    stop: CancellationToken,
}

#[async_trait::async_trait]
impl opentelemetry_http::HttpClient for Collector {
    /// Sends spans until the collector accepts or refuses them, or until the stop.
    async fn send_bytes(
        &self,
        mut request: Request<Bytes>,
    ) -> Result<Response<Bytes>, opentelemetry_http::HttpError> {
        *request.uri_mut() = self.url.path.expose().parse()?;
        request.headers_mut().extend(self.headers.clone());
        let mut delay = RETRY.0;
        loop {
            let (problem, after) = match timeout(TIMEOUT, self.post(request.clone())).await {
                // https://opentelemetry.io/docs/specs/otlp/#retryable-response-codes
                Ok(Ok(response)) if matches!(response.status().as_u16(), 429 | 502..=504) => (
                    format!("the collector answers {}", response.status()),
                    retry_after(response.headers()),
                ),
                Ok(Ok(response)) => {
                    self.log(response.status());
                    return Ok(response);
                }
                Ok(Err(error)) => (error.to_string(), Duration::ZERO),
                Err(_) => (format!("no answer within {TIMEOUT:?}"), Duration::ZERO),
            };
            if !self.fails.swap(true, Ordering::Relaxed) {
                warn!(
                    event = "traces_failed",
                    problem,
                    "cannot export traces: the bridge tries again, and drops spans when too many wait; messages are not affected"
                );
            }
            if self.stop.is_cancelled() {
                return Err(problem.into());
            }
            self.stop.run_until_cancelled(sleep(delay.max(after))).await;
            delay = (delay * 2).min(RETRY.1);
        }
    }
}

impl Collector {
    pub(super) fn new(settings: &OtlpSettings, stop: CancellationToken) -> Self {
        Self {
            url: settings.url.clone(),
            headers: settings.headers.clone(),
            dialer: TcpDialer::default(),
            connection: Mutex::default(),
            fails: AtomicBool::new(false),
            stop,
        }
    }

    async fn post(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let idle = self.connection().take();
        let mut connection = match idle {
            Some(connection) if !connection.is_closed() => connection,
            _ => HttpConnection::open(&self.dialer, self.url.target(TIMEOUT)).await?,
        };
        let (mut response, mut body) = (connection.send(request, TIMEOUT).await?, Vec::new());
        if read_body(response.body_mut(), &mut body, LARGEST)
            .await
            .is_ok()
        {
            *self.connection() = Some(connection);
        }
        Ok(response.map(|_| body.into()))
    }

    /// Logs a final answer, if it differs from the one before.
    fn log(&self, status: hyper::StatusCode) {
        let refused = !status.is_success();
        match (self.fails.swap(refused, Ordering::Relaxed), refused) {
            (true, false) => info!(
                event = "traces_recovered",
                "the collector takes spans again"
            ),
            (false, true) => warn!(
                event = "traces_failed",
                %status,
                "the collector refuses traces: the bridge drops their spans; messages are not affected"
            ),
            _ => {}
        }
    }

    fn connection(&self) -> MutexGuard<'_, Option<HttpConnection>> {
        self.connection.lock()
    }
}

/// How long the collector asks to wait. Only seconds count, and not a date.
fn retry_after(headers: &HeaderMap) -> Duration {
    let value = headers.get(header::RETRY_AFTER);
    let seconds = value.and_then(|value| value.to_str().ok()?.parse().ok());
    Duration::from_secs(seconds.unwrap_or(0)).min(LONGEST)
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;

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
