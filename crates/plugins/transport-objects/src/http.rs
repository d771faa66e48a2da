//! The HTTP client that `object_store` uses. It has the TLS settings, the proxy and the timeouts of
//! the session. For the design see `docs/dev/design-transports.md#the-network`.

use std::sync::Arc;
use std::time::Duration;

use bridge_net::credentials::{Credentials, Login};
use bridge_net::dial::DialTarget;
use bridge_net::http::{HttpConnection, read_body};
use bridge_net::url::HttpUrl;
use bridge_transport_kit::{Address, LinkFault, SessionSettings};
use http_body_util::BodyExt as _;
use hyper::{Request, Uri};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};

/// The bridge reads only errors and credentials.
const MAX_RESPONSE_BYTES: usize = 1 << 20;
/// The metadata service is local, so it answers quickly or does not exist.
const METADATA_TIMEOUT: Duration = Duration::from_secs(1);

/// Opens a connection for each request. Objects are few and large.
#[derive(Debug, Clone)]
pub(crate) struct SessionClient {
    pub(crate) settings: Arc<SessionSettings>,
    /// The server of the bucket, unless it is AWS.
    pub(crate) endpoint: Option<Address>,
    pub(crate) login: Login,
    /// The credentials with which the bucket was opened.
    pub(crate) credentials: Arc<Credentials>,
}

impl SessionClient {
    async fn request(&self, request: HttpRequest) -> Result<HttpResponse, LinkFault> {
        let (mut head, body) = request.into_parts();
        let body = body.collect().await.map_err(LinkFault::unavailable)?;
        let url = HttpUrl::parse(&head.uri.to_string()).map_err(LinkFault::unavailable)?;
        head.uri = Uri::try_from(url.path.expose()).map_err(LinkFault::unavailable)?;
        let request = Request::from_parts(head, body.to_bytes());
        let settings = &self.settings;
        let limit = settings.answer_timeout_for(request.body().len() as u64);
        let (target, source) = (self.target(&url), self.login.source());
        let stream = if (target.tls, target.proxy) == (source.tls.as_ref(), source.proxy.as_ref()) {
            // Each request has a new connection, which has to trust what the files say now.
            let credentials = self.login.with_current_trust(&self.credentials).await?;
            settings
                .dialer
                .dial_with(target, &self.login, &credentials)
                .await?
        } else {
            settings.dialer.dial(target).await?
        };
        let mut connection = HttpConnection::to(target, stream).await?;
        let (head, mut body) = connection.send(request, limit).await?.into_parts();
        let mut bytes = Vec::new();
        let reading = read_body(&mut body, &mut bytes, MAX_RESPONSE_BYTES);
        settings.with_timeout(reading).await??;
        Ok(HttpResponse::from_parts(head, bytes.into()))
    }

    /// `object_store` also asks other servers, for credentials.
    fn target<'a>(&'a self, url: &'a HttpUrl) -> DialTarget<'a> {
        let session = self.settings.dial_target();
        let is_endpoint = self.endpoint.as_ref().map(|it| *it == url.address);
        let tls = match (&url.tls, is_endpoint) {
            (None, Some(true)) => None,
            (None, _) => return url.target(METADATA_TIMEOUT),
            (Some(default), Some(false)) => Some(default),
            (Some(default), _) => session.tls.or(Some(default)),
        };
        DialTarget {
            address: &url.address,
            tls,
            ..session
        }
    }
}

#[async_trait::async_trait]
impl HttpService for SessionClient {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let response = self.request(request).await;
        response.map_err(|fault| HttpError::new(HttpErrorKind::Unknown, fault))
    }
}

impl HttpConnector for SessionClient {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}
