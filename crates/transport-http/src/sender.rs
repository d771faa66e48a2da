//! Sends each message as one request.

use std::collections::HashSet;
use std::hash::BuildHasher as _;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bridge_core::{Answer, BoxFuture, Outgoing, Refusal, Unanswered};
use bridge_transport_kit::{BatchSlot, LinkFault, Sender};
use bytes::Bytes;
use hyper::header::{AUTHORIZATION, HeaderValue};
use hyper::{Method, StatusCode};
use jiff::Timestamp;
use tokio::time::Instant;

use crate::connection::PooledConnection;
use crate::login::{Authorization, READ_AGAIN};
use crate::settings::HttpSettings;
use crate::{request, response};

/// How many messages without a response are remembered.
const MAX_UNANSWERED: usize = 1_024;

pub(crate) struct HttpSender {
    settings: Arc<HttpSettings>,
    authorization: Authorization,
    /// When a new token last got a 401. For a while, further ones are no reason to renew it.
    renewed_in_vain: Mutex<Option<Instant>>,
    idle: Mutex<Vec<PooledConnection>>,
    /// The digests of the messages whose latest request got no response. An outage ends the sender,
    /// and with it this list.
    unanswered: Mutex<HashSet<u64>>,
}

impl HttpSender {
    /// Checks that the server accepts connections, and gets a token.
    pub(crate) async fn connect(settings: Arc<HttpSettings>) -> Result<Self, LinkFault> {
        let sender = Self {
            settings,
            authorization: Authorization::default(),
            renewed_in_vain: Mutex::default(),
            idle: Mutex::default(),
            unanswered: Mutex::default(),
        };
        sender.open().await?;
        sender.authorization.get(&sender.settings, None).await?;
        Ok(sender)
    }

    async fn open(&self) -> Result<PooledConnection, LinkFault> {
        PooledConnection::open(&self.settings, self.settings.dial_target()).await
    }

    fn idle(&self) -> MutexGuard<'_, Vec<PooledConnection>> {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.retain(PooledConnection::is_reusable);
        idle
    }

    /// Sends a message. After a 401 it is sent once more if there is a newer token, because the
    /// server may have revoked the old one.
    async fn deliver(&self, outgoing: &Outgoing) -> Result<Answer, LinkFault> {
        let login = self.authorization.get(&self.settings, None).await?;
        let (answer, unauthorized) = self.attempt(outgoing, login.clone()).await?;
        let in_vain = || {
            self.renewed_in_vain
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
        };
        if !unauthorized || in_vain().is_some_and(|at| at.elapsed() < READ_AGAIN) {
            return Ok(answer);
        }
        let renewed = self
            .authorization
            .get(&self.settings, login.as_ref())
            .await?;
        if renewed == login {
            return Ok(answer);
        }
        let (answer, unauthorized) = self.attempt(outgoing, renewed).await?;
        *in_vain() = unauthorized.then(Instant::now);
        Ok(answer)
    }

    /// Sends one request. Also returns whether its status was 401.
    async fn attempt(
        &self,
        outgoing: &Outgoing,
        login: Option<HeaderValue>,
    ) -> Result<(Answer, bool), LinkFault> {
        let mut request = match request::of(&self.settings, outgoing) {
            Ok(request) => request,
            Err(why) => return Ok((Answer::Refused(Refusal::Rejected, why.to_string()), false)),
        };
        request
            .headers_mut()
            .extend(login.clone().map(|login| (AUTHORIZATION, login)));
        let reused = self.idle().pop();
        let (mut connection, is_new) = match reused {
            Some(connection) => (connection, false),
            None => (self.open().await?, true),
        };
        let fault = match connection.exchange(&self.settings, request).await {
            Ok(mut response) => {
                self.set_unanswered(outgoing, false);
                response::hide_secrets(&mut response, &self.settings, login.as_ref());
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
        // Either the server is unavailable, or it fails on this message. Only the second spends an attempt.
        self.ask_without_message(login).await?;
        // One failure proves nothing: the server may have been halted or restarted until just now.
        // So a failure counts only between two answers of the server.
        if !self.set_unanswered(outgoing, true) {
            return Ok((Answer::Unanswered(Unanswered::Interrupted), false));
        }
        Ok((response::failed(fault.to_string()), false))
    }

    /// Remembers whether the request for a message got no response. Returns the previous value.
    fn set_unanswered(&self, outgoing: &Outgoing, unanswered: bool) -> bool {
        let mut known = self
            .unanswered
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if known.len() > MAX_UNANSWERED {
            known.clear();
        }
        if known.is_empty() && !unanswered {
            return false;
        }
        let message = &outgoing.message;
        let digest = known.hasher().hash_one((&message.topic, &message.payload));
        if unanswered {
            !known.insert(digest)
        } else {
            known.remove(&digest)
        }
    }

    /// Succeeds if the server answers a request that carries no message.
    async fn ask_without_message(&self, login: Option<HeaderValue>) -> Result<(), LinkFault> {
        let mut request = request::of_session(&self.settings)
            .method(Method::HEAD)
            .uri(self.settings.url.path.expose())
            .body(Bytes::new())
            .map_err(LinkFault::unavailable)?;
        request
            .headers_mut()
            .extend(login.map(|login| (AUTHORIZATION, login)));
        let response = self.open().await?.exchange(&self.settings, request).await?;
        response::answer(&response, Timestamp::now()).map(drop)
    }
}

impl Sender for HttpSender {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async move {
            for slot in batch {
                slot.answer = Some(self.deliver(&slot.outgoing).await?);
            }
            Ok(())
        })
    }
}
