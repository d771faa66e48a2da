//! A connection to a destination, with the timeouts of its session.

use std::sync::Arc;
use std::time::Duration;

use bridge_net::credentials::{Credentials, Login};
use bridge_net::http::{HttpConnection, read_body};
use bridge_transport_kit::LinkFault;
use bytes::Bytes;
use hyper::{Request, Response};
use tokio::time::Instant;

use crate::settings::HttpSettings;

/// The rest of a longer body is not read.
const LONGEST_BODY: usize = 64 * 1024;
/// A connection that was idle for longer is not used again: a firewall may have forgotten it.
const LONGEST_IDLE: Duration = Duration::from_secs(30);

pub(crate) struct PooledConnection {
    connection: HttpConnection,
    credentials: Arc<Credentials>,
    /// When the latest response was read to its end.
    idle_since: Option<Instant>,
}

impl PooledConnection {
    pub(crate) async fn open(
        settings: &HttpSettings,
        login: &Login,
        credentials: &Arc<Credentials>,
    ) -> Result<Self, LinkFault> {
        let stream = settings
            .dial_at(&settings.url.address, login, credentials)
            .await?;
        Ok(Self {
            connection: HttpConnection::to(settings.dial_target(), stream).await?,
            credentials: credentials.clone(),
            idle_since: None,
        })
    }

    /// Whether the connection can carry another request.
    pub(crate) fn is_reusable(&self) -> bool {
        !self.connection.is_closed()
            && self
                .idle_since
                .is_some_and(|since| since.elapsed() < LONGEST_IDLE)
    }

    /// Whether the connection has the client certificate of `credentials`, and trusts what they trust.
    pub(crate) fn fits(&self, credentials: &Credentials) -> bool {
        self.credentials.has_same_connection(credentials)
    }

    /// Whether the body of the latest response was read to its end.
    pub(crate) const fn has_whole_body(&self) -> bool {
        self.idle_since.is_some()
    }

    /// Sends a request. If the body of the response breaks off, its status still counts.
    pub(crate) async fn exchange(
        &mut self,
        settings: &HttpSettings,
        request: Request<Bytes>,
    ) -> Result<Response<Vec<u8>>, LinkFault> {
        self.exchange_up_to(LONGEST_BODY, settings, request).await
    }

    /// Like [`Self::exchange`], for a response with up to `longest_body` bytes.
    pub(crate) async fn exchange_up_to(
        &mut self,
        longest_body: usize,
        settings: &HttpSettings,
        request: Request<Bytes>,
    ) -> Result<Response<Vec<u8>>, LinkFault> {
        let limit = settings.answer_timeout_for(request.body().len() as u64);
        let (head, mut body) = self.connection.send(request, limit).await?.into_parts();
        let mut bytes = Vec::new();
        let read = settings
            .with_timeout(read_body(&mut body, &mut bytes, longest_body))
            .await;
        self.idle_since = matches!(read, Ok(Ok(()))).then(Instant::now);
        Ok(Response::from_parts(head, bytes))
    }
}
