//! Sends each message, or each batch, as one request.

use std::sync::Arc;

use bridge_core::{Answer, BoxFuture, Outgoing, Refusal};
use bridge_transport_kit::credentials::{CredentialSource, Credentials, Login, LoginError};
use bridge_transport_kit::keys::KeyError;
use bridge_transport_kit::{BatchParts, BatchSlot, LinkFault, Sender};
use bytes::Bytes;
use hyper::header::{AUTHORIZATION, HeaderValue};
use hyper::{Method, StatusCode};
use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};

use crate::connection::PooledConnection;
use crate::login::authorization;
use crate::on_body::RequestContent;
use crate::response::RequestAnswer;
use crate::settings::HttpSettings;
use crate::{body, on_body, request, response, secrets};

pub(crate) struct HttpSender {
    settings: Arc<HttpSettings>,
    login: Login,
    /// The secret of the signature. It is renewed, and falls back, like a password.
    signing: Login,
    idle: Mutex<Vec<PooledConnection>>,
    /// Each request with a message has a clone while it waits for its response.
    running: Arc<()>,
}

/// A request that does not show that its credentials are accepted.
#[derive(Debug, thiserror::Error)]
enum Unaccepted {
    /// The answer for the messages, with the status if there was a response.
    #[error("HTTP {}", .1.unwrap_or_default())]
    Answer(RequestAnswer, Option<StatusCode>),
    /// The answer to a request during a rotation. nginx refuses a client certificate with this status, and many
    /// applications refuse a signature with it. The other credentials show whether the message is the cause.
    #[error("HTTP 400 Bad Request")]
    BadRequest(RequestAnswer),
    /// The connection has failed.
    #[error(transparent)]
    Fault(#[from] LinkFault),
    /// There are no usable credentials.
    #[error(transparent)]
    Keys(#[from] KeyError),
}

impl LoginError for Unaccepted {
    /// Many servers answer a wrong key with 403.
    fn may_be_refusal(&self) -> bool {
        match self {
            Self::Answer(_, status) => matches!(
                *status,
                Some(StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN)
            ),
            Self::BadRequest(_) => true,
            Self::Fault(fault) => fault.may_be_refusal(),
            Self::Keys(_) => false,
        }
    }
}

impl HttpSender {
    /// Checks that the server accepts connections, and gets a token.
    pub(crate) async fn connect(settings: Arc<HttpSettings>) -> Result<Self, LinkFault> {
        let signature = settings.options.signature.as_ref();
        let signing = CredentialSource {
            secret: signature.and_then(|it| Some(it.secret()?.into())),
            ..CredentialSource::default()
        };
        let sender = Self {
            login: settings.login(settings.options.secret()),
            signing: settings.credentials.login("signature", signing),
            settings: settings.clone(),
            idle: Mutex::default(),
            running: Arc::default(),
        };
        sender.open_any().await?;
        if let Some((signature, secret)) = signature.zip(sender.signing.current().await?.secret()) {
            signature.usable_key(secret)?;
        }
        Ok(sender)
    }

    async fn open(&self, credentials: &Arc<Credentials>) -> Result<PooledConnection, LinkFault> {
        PooledConnection::open(&self.settings, &self.login, credentials).await
    }

    /// Opens a connection with the first credentials that get one. That does not show that they are accepted.
    async fn open_any(&self) -> Result<PooledConnection, LinkFault> {
        self.login.reload().await;
        let mut attempts = self.login.attempts().await?;
        loop {
            match self.open(attempts.current()).await {
                Err(fault) if attempts.failed(&fault) => {}
                opened => return opened,
            }
        }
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
        let used = Mutex::new(Vec::new());
        let with_each = || {
            self.login.with_fallback(|credentials| {
                used.lock().push(credentials.clone());
                self.signing.with_fallback(move |signing| {
                    self.attempt(outgoing, content, credentials.clone(), signing)
                })
            })
        };
        let mut result = with_each().await;
        if let Err(Unaccepted::Answer(_, Some(StatusCode::UNAUTHORIZED))) = result {
            let renewed = self.login.current().await?;
            if !used.lock().contains(&renewed) {
                result = with_each().await;
            }
        }
        match result {
            Ok(answer) | Err(Unaccepted::Answer(answer, _) | Unaccepted::BadRequest(answer)) => {
                Ok(answer)
            }
            Err(Unaccepted::Fault(fault)) => {
                self.without_connection(fault).map(RequestAnswer::Whole)
            }
            Err(Unaccepted::Keys(error)) => Err(error.into()),
        }
    }

    /// Sends one request. It succeeds if the status is 2xx.
    async fn attempt(
        &self,
        outgoing: &Outgoing,
        content: RequestContent,
        credentials: Arc<Credentials>,
        signing: Arc<Credentials>,
    ) -> Result<RequestAnswer, Unaccepted> {
        let login = authorization(&self.settings.options, credentials.secret())?;
        let without_status = |answer| Err(Unaccepted::Answer(RequestAnswer::Whole(answer), None));
        let mut request = match request::of(&self.settings, outgoing) {
            Ok(request) => request,
            Err(why) => return without_status(Answer::Refused(Refusal::Rejected, why.to_string())),
        };
        request
            .headers_mut()
            .extend(login.clone().map(|login| (AUTHORIZATION, login)));
        if let Some((signature, secret)) = self
            .settings
            .options
            .signature
            .as_ref()
            .zip(signing.secret())
        {
            signature.sign_now(secret, &mut request)?;
        }
        let reused = {
            let mut idle = self.idle();
            let fitting = idle.iter().rposition(|it| it.fits(&credentials));
            fitting.map(|at| idle.remove(at))
        };
        let mut connection = match reused {
            Some(connection) => connection,
            None => self.open(&credentials).await?,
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
                    return Ok(answer);
                }
                if !response::is_of_a_gateway(status.as_u16())
                    || !matches!(answer, Answer::Failed { .. })
                    || configured.is_some()
                {
                    let answer = RequestAnswer::Whole(answer);
                    return if status.is_success() {
                        Ok(answer)
                    } else if status == StatusCode::BAD_REQUEST
                        && (self.login.has_fallback() || self.signing.has_fallback())
                    {
                        Err(Unaccepted::BadRequest(answer))
                    } else {
                        Err(Unaccepted::Answer(answer, Some(status)))
                    };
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
        let status = self.ask_without_message(login, &credentials).await?;
        if response::is_of_a_gateway(status.as_u16()) || status == StatusCode::SERVICE_UNAVAILABLE {
            return without_status(Answer::Unavailable(format!("HTTP {status}")));
        }
        without_status(failed)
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
        credentials: &Arc<Credentials>,
    ) -> Result<StatusCode, LinkFault> {
        let mut request = request::of_session(&self.settings)
            .method(Method::HEAD)
            .uri(self.settings.url.path.expose())
            .body(Bytes::new())
            .map_err(LinkFault::unavailable)?;
        request
            .headers_mut()
            .extend(login.map(|login| (AUTHORIZATION, login)));
        let response = self
            .open(credentials)
            .await?
            .exchange(&self.settings, request)
            .await?;
        Ok(response.status())
    }
}

impl Sender for HttpSender {
    /// Any status shows that the server speaks HTTP. Only a message can test its path.
    fn probe<'a>(&'a self, _: &'a Outgoing) -> BoxFuture<'a, Result<Option<String>, LinkFault>> {
        Box::pin(async {
            let request = hyper::Request::head("/");
            let request = request.body(Bytes::new()).map_err(LinkFault::unavailable)?;
            let answer = self
                .open_any()
                .await?
                .exchange(&self.settings, request)
                .await;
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
