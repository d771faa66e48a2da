//! One HTTP/1.1 connection to a server.

use std::error::Error as _;
use std::time::Duration;

use bridge_transport_kit::keys::Tls;
use bridge_transport_kit::{Activity, LinkFault, SessionSettings, Url};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{HOST, HeaderValue, USER_AGENT};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

/// The rest of a longer body is not read.
const LONGEST_BODY: usize = 64 * 1024;
/// A connection that was idle for longer is not used again: a firewall may have forgotten it.
const LONGEST_IDLE: Duration = Duration::from_secs(30);
const AGENT: HeaderValue = HeaderValue::from_static(concat!("bridge/", env!("CARGO_PKG_VERSION")));

pub(crate) struct HttpConnection {
    requests: SendRequest<Full<Bytes>>,
    host: HeaderValue,
    activity: Activity,
    /// When the latest response was read to its end.
    idle_since: Option<Instant>,
    _task: AbortOnDropHandle<hyper::Result<()>>,
}

impl HttpConnection {
    pub(crate) async fn open(
        settings: &SessionSettings,
        url: &Url,
        tls: Option<&Tls>,
    ) -> Result<Self, LinkFault> {
        let stream = settings.connect_in_time(url.address.dial(tls)).await?;
        let (activity, stream) = Activity::watch(stream);
        let (requests, connection) = handshake(TokioIo::new(stream.writes_only()))
            .await
            .map_err(LinkFault::away)?;
        let address = url.address.to_string();
        let host = address
            .strip_suffix(&format!(":{}", url.scheme.port))
            .unwrap_or(&address);
        Ok(Self {
            requests,
            activity,
            host: host.try_into().map_err(LinkFault::away)?,
            idle_since: None,
            _task: AbortOnDropHandle::new(tokio::spawn(connection)),
        })
    }

    /// Whether the connection can carry another request.
    pub(crate) fn is_reusable(&self) -> bool {
        !self.requests.is_closed()
            && self
                .idle_since
                .is_some_and(|since| since.elapsed() < LONGEST_IDLE)
    }

    /// Sends a request. If the body of the response breaks off, its status still counts.
    pub(crate) async fn exchange(
        &mut self,
        settings: &SessionSettings,
        mut request: Request<Bytes>,
    ) -> Result<Response<Vec<u8>>, LinkFault> {
        for (name, value) in [(HOST, self.host.clone()), (USER_AGENT, AGENT)] {
            if !request.headers().contains_key(&name) {
                request
                    .headers_mut()
                    .try_insert(name, value)
                    .map_err(LinkFault::away)?;
            }
        }
        let limit = settings.answer_timeout_for(request.body().len() as u64);
        let response = self.activity.in_time(limit, async {
            self.requests.ready().await?;
            self.requests.send_request(request.map(Full::new)).await
        });
        let response = response.await?.map_err(|error| match error.source() {
            Some(cause) => LinkFault::Away(format!("{error}: {cause}")),
            None => LinkFault::away(error),
        })?;
        let (head, mut frames) = response.into_parts();
        let mut body = Vec::new();
        let complete = settings.in_time(async {
            while let Some(frame) = frames.frame().await {
                body.extend_from_slice(&frame.ok()?.into_data().unwrap_or_default());
                if body.len() > LONGEST_BODY {
                    return None;
                }
            }
            Some(Instant::now())
        });
        self.idle_since = complete.await.ok().flatten();
        Ok(Response::from_parts(head, body))
    }
}
