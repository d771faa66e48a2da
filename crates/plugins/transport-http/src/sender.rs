//! Sends each message, or each batch, as one request.

use std::sync::Arc;

use bridge_core::{Answer, BoxFuture, Outgoing, Refusal};
use bridge_transport_kit::{BatchParts, BatchSlot, LinkFault, Sender};
use bytes::Bytes;
use hyper::header::{AUTHORIZATION, HeaderValue};
use hyper::{Method, StatusCode};
use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use crate::connection::PooledConnection;
use crate::login::Authorization;
use crate::on_body::RequestContent;
use crate::renewal::READ_AGAIN;
use crate::response::RequestAnswer;
use crate::settings::HttpSettings;
use crate::signature::HmacKey;
use crate::{body, on_body, request, response, secrets};

pub(crate) struct HttpSender {
    settings: Arc<HttpSettings>,
    authorization: Authorization,
    hmac_key: HmacKey,
    /// When a new token last got a 401. For a while, further ones are no reason to renew it.
    new_token_refused_at: Mutex<Option<Instant>>,
    idle: Mutex<Vec<PooledConnection>>,
    /// Each request with a message has a clone while it waits for its response.
    running: Arc<()>,
}

impl HttpSender {
    /// Checks that the server accepts connections, and gets a token.
    pub(crate) async fn connect(settings: Arc<HttpSettings>) -> Result<Self, LinkFault> {
        let sender = Self {
            settings,
            authorization: Authorization::default(),
            hmac_key: HmacKey::default(),
            new_token_refused_at: Mutex::default(),
            idle: Mutex::default(),
            running: Arc::default(),
        };
        sender.open().await?;
        sender.authorization.get(&sender.settings, None).await?;
        if let Some(signature) = &sender.settings.options.signature {
            sender.hmac_key.get(signature).await?;
        }
        Ok(sender)
    }

    async fn open(&self) -> Result<PooledConnection, LinkFault> {
        PooledConnection::open(&self.settings, self.settings.dial_target()).await
    }

    fn idle(&self) -> MutexGuard<'_, Vec<PooledConnection>> {
        let mut idle = self.idle.lock();
        idle.retain(PooledConnection::is_reusable);
        idle
    }

    /// Sends a request. After a 401 it is sent once more if there is a newer token,
    /// because the server may have revoked the old one.
    async fn deliver(
        &self,
        outgoing: &Outgoing,
        content: RequestContent,
    ) -> Result<RequestAnswer, LinkFault> {
        let login = self.authorization.get(&self.settings, None).await?;
        let (answer, unauthorized) = self.attempt(outgoing, content, login.clone()).await?;
        let refused_at = || self.new_token_refused_at.lock();
        if !unauthorized || refused_at().is_some_and(|at| at.elapsed() < READ_AGAIN) {
            return Ok(answer);
        }
        let renewed = self
            .authorization
            .get(&self.settings, login.as_ref())
            .await?;
        if renewed == login {
            return Ok(answer);
        }
        let (answer, unauthorized) = self.attempt(outgoing, content, renewed).await?;
        *refused_at() = unauthorized.then(Instant::now);
        Ok(answer)
    }

    /// Sends one request. Also returns whether its status was 401.
    async fn attempt(
        &self,
        outgoing: &Outgoing,
        content: RequestContent,
        login: Option<HeaderValue>,
    ) -> Result<(RequestAnswer, bool), LinkFault> {
        let whole = |answer| (RequestAnswer::Whole(answer), false);
        let mut request = match request::of(&self.settings, outgoing) {
            Ok(request) => request,
            Err(why) => return Ok(whole(Answer::Refused(Refusal::Rejected, why.to_string()))),
        };
        request
            .headers_mut()
            .extend(login.clone().map(|login| (AUTHORIZATION, login)));
        if let Some(signature) = &self.settings.options.signature {
            self.hmac_key
                .sign(&self.settings.name, signature, &mut request)
                .await?;
        }
        let reused = self.idle().pop();
        let mut connection = match reused {
            Some(connection) => connection,
            None => match self.open().await {
                Ok(connection) => connection,
                Err(fault) => return self.without_connection(fault).map(whole),
            },
        };
        let running = Arc::clone(&self.running);
        let rule = response::body_rule(outgoing);
        let exchanged = if rule.is_some() {
            (connection.exchange_up_to(on_body::LONGEST_BODY, &self.settings, request)).await
        } else {
            connection.exchange(&self.settings, request).await
        };
        drop(running);
        let failed = match exchanged {
            Ok(response) => {
                let (status, has_whole_body) = (response.status(), connection.has_whole_body());
                let configured = response::configured_meaning(outgoing, status.as_u16());
                self.idle().push(connection);
                let hide = &|text: &str| secrets::hide(text, &self.settings, login.as_ref());
                let answer = response::answer(&response, outgoing, Timestamp::now(), hide);
                if let Some(rule) =
                    rule.filter(|_| answer == Answer::Accepted && status.is_success())
                {
                    let (response, request) = ((response, has_whole_body), (outgoing, content));
                    let answer = response::answer_of_body(rule, response, request, hide);
                    return Ok((answer, false));
                }
                if !response::is_of_a_gateway(status.as_u16())
                    || !matches!(answer, Answer::Failed { .. })
                    || configured.is_some()
                {
                    return Ok((
                        RequestAnswer::Whole(answer),
                        status == StatusCode::UNAUTHORIZED,
                    ));
                }
                answer
            }
            Err(fault) => {
                drop(connection);
                if !outgoing.is_retry() {
                    // A firewall or a restart has probably ended these connections too.
                    self.idle().clear();
                }
                response::failed(fault.to_string())
            }
        };
        // Either the server is unavailable, or it fails on this message.
        let status = match self.ask_without_message(login).await {
            Ok(status) => status,
            Err(fault) => return self.without_connection(fault).map(whole),
        };
        if response::is_of_a_gateway(status.as_u16()) || status == StatusCode::SERVICE_UNAVAILABLE {
            return Ok(whole(Answer::Unavailable(format!("HTTP {status}"))));
        }
        Ok(whole(failed))
    }

    /// A new connection has failed. While others carry requests, the server may only limit their
    /// number. If it is away, the last of them reports that.
    fn without_connection(&self, fault: LinkFault) -> Result<Answer, LinkFault> {
        if Arc::strong_count(&self.running) == 1 {
            return Err(fault);
        }
        Ok(Answer::Overloaded {
            detail: format!("the server takes no further connection: {fault}"),
            retry_after: None,
        })
    }

    /// The status of a request that carries no message.
    async fn ask_without_message(
        &self,
        login: Option<HeaderValue>,
    ) -> Result<StatusCode, LinkFault> {
        let mut request = request::of_session(&self.settings)
            .method(Method::HEAD)
            .uri(self.settings.url.path.expose())
            .body(Bytes::new())
            .map_err(LinkFault::unavailable)?;
        request
            .headers_mut()
            .extend(login.map(|login| (AUTHORIZATION, login)));
        let response = self.open().await?.exchange(&self.settings, request).await?;
        Ok(response.status())
    }
}

impl Sender for HttpSender {
    /// Any status shows that the server speaks HTTP. Only a message can test its path.
    fn probe<'a>(&'a self, _: &'a Outgoing) -> BoxFuture<'a, Result<Option<String>, LinkFault>> {
        Box::pin(async {
            let request = hyper::Request::head("/");
            let request = request.body(Bytes::new()).map_err(LinkFault::unavailable)?;
            let answer = self.open().await?.exchange(&self.settings, request).await;
            answer.map(|_| None).map_err(|fault| {
                LinkFault::Unavailable(format!(
                    "the server does not answer an HTTP request: {fault}"
                ))
            })
        })
    }

    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async move {
            for slot in &mut *batch {
                slot.answer =
                    body::unfit(&slot.outgoing).map(|why| Answer::Refused(Refusal::Rejected, why));
            }
            let mut parts = BatchParts::new(batch);
            while let Some(part) = parts.next_part()
                && let [first, others @ ..] = part.as_slice()
            {
                let merged = body::merged(first, others)?;
                let request = merged.as_ref().unwrap_or(first);
                match self.deliver(request, body::content(&part)).await? {
                    RequestAnswer::Whole(answer) => parts.answer(answer),
                    RequestAnswer::AcceptedExcept(mut own) => parts.accept(|at| own.remove(&at)),
                }
            }
            Ok(())
        })
    }
}
