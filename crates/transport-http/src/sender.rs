//! Sends each message as one request.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bridge_core::{Answer, BoxFuture, Outgoing, Refusal, Unanswered};
use bridge_transport_kit::{Fault, Sender, Settings, Slot};
use bytes::Bytes;
use hyper::header::{AUTHORIZATION, HeaderValue};
use hyper::{Request, StatusCode};
use jiff::Timestamp;

use crate::connection::HttpConnection;
use crate::login::Authorization;
use crate::{request, response};

pub(crate) struct HttpSender {
    settings: Arc<Settings>,
    authorization: Authorization,
    /// Whether the latest message got a 401 although its token was new. Then the next 401 is not a
    /// reason to ask for another token.
    renewed_in_vain: AtomicBool,
    idle: Mutex<Vec<HttpConnection>>,
}

impl HttpSender {
    /// Checks that the server accepts connections, and gets a token.
    pub(crate) async fn connect(settings: Arc<Settings>) -> Result<Self, Fault> {
        let sender = Self {
            settings,
            authorization: Authorization::default(),
            renewed_in_vain: AtomicBool::new(false),
            idle: Mutex::default(),
        };
        sender.open().await?;
        sender.authorization.get(&sender.settings, None).await?;
        Ok(sender)
    }

    async fn open(&self) -> Result<HttpConnection, Fault> {
        let settings = &self.settings;
        HttpConnection::open(settings, &settings.url, settings.tls.as_ref()).await
    }

    fn idle(&self) -> MutexGuard<'_, Vec<HttpConnection>> {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.retain(HttpConnection::is_reusable);
        idle
    }

    /// Sends a message. After a 401 it is sent once more if there is a newer token, because the
    /// server may have revoked the old one.
    async fn deliver(&self, outgoing: &Outgoing) -> Result<Answer, Fault> {
        let login = self.authorization.get(&self.settings, None).await?;
        let (mut answer, mut unauthorized) = self.attempt(outgoing, login.clone()).await?;
        if unauthorized && !self.renewed_in_vain.load(Ordering::Relaxed) {
            let renewed = self
                .authorization
                .get(&self.settings, login.as_ref())
                .await?;
            if renewed != login {
                (answer, unauthorized) = self.attempt(outgoing, renewed).await?;
            }
        }
        self.renewed_in_vain.store(unauthorized, Ordering::Relaxed);
        Ok(answer)
    }

    /// Sends one request. Also returns whether its status was 401.
    async fn attempt(
        &self,
        outgoing: &Outgoing,
        login: Option<HeaderValue>,
    ) -> Result<(Answer, bool), Fault> {
        let mut request = match request::of(&self.settings, outgoing) {
            Ok(request) => request,
            Err(why) => return Ok((Answer::Refused(Refusal::Rejected, why.to_string()), false)),
        };
        request
            .headers_mut()
            .extend(login.map(|login| (AUTHORIZATION, login)));
        let reused = self.idle().pop();
        let (mut connection, is_new) = match reused {
            Some(connection) => (connection, false),
            None => (self.open().await?, true),
        };
        let fault = match connection.exchange(&self.settings, request).await {
            Ok(response) => {
                self.idle().push(connection);
                let answer = response::answer(&response, Timestamp::now())?;
                return Ok((answer, response.status() == StatusCode::UNAUTHORIZED));
            }
            Err(fault) => fault,
        };
        drop(connection);
        self.idle().clear();
        if !is_new {
            // A server may close a connection between two requests at any time.
            return Ok((Answer::Unanswered(Unanswered::Interrupted), false));
        }
        // Either the server is away, or it fails on this message. Only the second spends an attempt.
        self.ask_without_message().await?;
        Ok((response::failed(fault.to_string()), false))
    }

    /// Succeeds if the server answers a request that carries no message.
    async fn ask_without_message(&self) -> Result<(), Fault> {
        let request = Request::head(self.settings.url.path.expose())
            .body(Bytes::new())
            .map_err(Fault::away)?;
        let response = self.open().await?.exchange(&self.settings, request).await?;
        response::answer(&response, Timestamp::now()).map(drop)
    }
}

impl Sender for HttpSender {
    fn send<'a>(&'a self, batch: &'a mut [Slot]) -> BoxFuture<'a, Result<(), Fault>> {
        Box::pin(async move {
            for slot in batch {
                slot.answer = Some(self.deliver(&slot.outgoing).await?);
            }
            Ok(())
        })
    }
}
